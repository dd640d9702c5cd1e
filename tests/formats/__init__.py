"""Imports files that pyarrow, openpyxl, NetworkX and Python's own libraries write, and compares the graphs with them."""
