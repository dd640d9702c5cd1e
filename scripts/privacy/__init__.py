"""As a package, this folder gives check.py another module name than scripts/lineage/check.py, which mypy needs."""
