"""Checks the registry of jobs on a cluster: make jobs"""
