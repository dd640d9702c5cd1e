"""Checks private set intersection with a client that uses another library: make psi"""
