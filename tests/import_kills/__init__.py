"""Kills and resumes a large import."""
