"""Checks cited answers through Neo4j's driver, and the MCP server through the official SDK: make copilot"""
