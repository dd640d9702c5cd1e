"""Checks `gds.*` with Neo4j's `graphdatascience` client against NetworkX, and queries that read files over HTTPS."""
