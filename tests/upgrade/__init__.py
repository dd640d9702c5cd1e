"""Rehearses a rolling upgrade: make upgrade"""
