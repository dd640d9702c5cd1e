"""Reads a published ledger with tools of others: make tiles"""
