"""Checks releases, aliases, flags, `upgrade plan` and `drill` as operators and their clients use them: make releases"""
