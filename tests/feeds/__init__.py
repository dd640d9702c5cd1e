"""Checks the reference adapters on public data, and `import singer` with a real tap and PostgreSQL: make feeds"""
