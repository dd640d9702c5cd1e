"""Checks what copies of a graph get from it, on one server and on three members: make copies"""
