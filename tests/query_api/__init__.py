"""Checks the HTTP Query API: make query-api, make query-api-neo4j"""
