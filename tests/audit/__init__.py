"""Checks separate duties, the audit trail and where secrets stay, from outside: make audit"""
