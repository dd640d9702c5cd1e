"""Checks escrow and erasure from outside, through the command line and with third-party cryptography: make custody"""
