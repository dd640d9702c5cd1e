"""The settings of a graph, as the documented listings show them."""

import re
from typing import Any

from tests.harness.program import Row

from .database import Database


def settings(database: Database, graph: str) -> dict[str, Any]:
    """All that a copy keeps."""

    def listed(procedure: str, *columns: str) -> list[Row]:
        names = ", ".join(columns)
        return database.read(f"CALL {procedure}() YIELD graph, {names} WHERE graph = $name RETURN {names}", name=graph)

    # The text of a privilege names its role, and also its graph.
    policies = [
        re.sub(r" ON GRAPH \S+", "", row["text"])
        for row in database.read("SHOW POLICIES YIELD graph, text")
        if row["graph"] == graph
    ]
    return {
        "tenant": [row["name"] for row in database.read("CALL tenant.list()") if graph in row["graphs"]],
        "residency": listed("graph.residency", "regions"),
        "retention": listed("graph.retention", "hot"),
        "text retention": listed("graph.textRetention", "period"),
        "receipts": listed("graph.receiptPolicies", "share", "required", "roles"),
        "policies": sorted(policies),
        "personal": database.read("SHOW PERSONAL CONSTRAINTS YIELD name, labelsOrTypes, properties", graph),
        "views": database.read("SHOW VIEWS YIELD name, query", graph),
        "questions": database.read("CALL copilot.list()", graph),
    }


def grantees(database: Database, graph: str) -> set[str]:
    """The roles and tenants that have a grant on this whole graph."""
    text = "MATCH (holder:Role|Tenant)-->(:Grant {graph: $name}) RETURN holder.name AS name ORDER BY name"
    return {row["name"] for row in database.read(text, name=graph)}
