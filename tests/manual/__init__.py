"""Runs the examples of the manual: make docs-commands"""
