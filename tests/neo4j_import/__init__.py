"""Copies a real Neo4j: make neo4j"""
