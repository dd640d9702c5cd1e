"""Checks the noise and the budgets of private queries: make privacy"""
