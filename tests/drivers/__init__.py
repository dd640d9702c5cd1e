"""Runs the programs of examples/ with real drivers: make drivers, make drivers-cluster, make drivers-others"""
