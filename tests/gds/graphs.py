"""Seeded graphs, each in NetworkX and on the server."""
import dataclasses
import random
from typing import Any

import neo4j
import networkx

from .connections import rows


def weighted(graph: Any, seed: int) -> Any:
    """Quarters add up exactly, so that paths of equal weight tie on both sides."""
    chance = random.Random(seed)
    for *_, data in graph.edges(data=True):
        data["weight"] = chance.randint(1, 20) / 4
    return graph


def karate() -> Any:
    """Zachary's karate club, whose weights are integers."""
    return networkx.karate_club_graph()


def villages() -> Any:
    """Undirected: four dense groups with few links between them, a triangle apart, and a node without relationships."""
    graph = networkx.planted_partition_graph(4, 10, 0.7, 0.03, seed=1)
    networkx.add_cycle(graph, [40, 41, 42])
    graph.add_node(43)
    return weighted(graph, 2)


def links() -> Any:
    """Directed: three groups with mutual links, two dead ends, a chain apart, and a node without relationships."""
    graph = networkx.planted_partition_graph(3, 12, 0.35, 0.02, seed=3, directed=True)
    graph.add_edges_from([(0, 36), (13, 36), (25, 37), (38, 39), (39, 40)])
    graph.add_node(41)
    return weighted(graph, 4)


@dataclasses.dataclass(frozen=True)
class Stored:
    """A graph on the server. Its nodes have a label and a `key`, its relationships the type `LINK` and a `weight`."""

    driver: neo4j.Driver
    label: str
    graph: Any
    ids: dict[int, int]
    keys: dict[int, int]

    def by_key(self, frame: Any, column: str) -> dict[int, Any]:
        """A column of a result that has one row for each node."""
        assert frame["nodeId"].is_unique, f"a node has several rows:\n{frame}"
        return {self.keys[node]: value for node, value in zip(frame["nodeId"], frame[column].tolist(), strict=True)}

    def by_pair(self, frame: Any, source: str, target: str, column: str) -> dict[tuple[int, int], Any]:
        """A column of a result that has at most one row for each pair of nodes."""
        found = {(self.keys[one], self.keys[other]): value for one, other, value in frame[[source, target, column]].values}
        assert len(found) == len(frame), f"a pair has several rows:\n{frame}"
        return found

    def native(self, gds: Any, name: str) -> Any:
        orientation = "NATURAL" if self.graph.is_directed() else "UNDIRECTED"
        return gds.graph.project.native(name, self.label, {"LINK": {"orientation": orientation, "properties": "weight"}})

    def cypher(self, gds: Any, name: str, prefix: str = "", **parameters: Any) -> Any:
        query = f"""{prefix}
            MATCH (source:{self.label}) OPTIONAL MATCH (source)-[r:LINK]->(target)
            RETURN gds.graph.project($name, source, target, {{
                sourceNodeLabels: labels(source), targetNodeLabels: labels(target),
                relationshipType: type(r), relationshipProperties: r {{.weight}}
            }}, {{undirectedRelationshipTypes: $undirected}})"""
        return gds.graph.project.cypher(query, name=name, undirected=[] if self.graph.is_directed() else ["LINK"], **parameters)


def store(driver: neo4j.Driver, label: str, graph: Any) -> Stored:
    """The nodes are created in a shuffled order, so that keys, ids and places in a projection all differ."""
    keys = random.Random(5).sample(list(graph), len(graph))
    created = rows(driver, f"UNWIND $keys AS key CREATE (n:{label} {{key: key}}) RETURN key, id(n) AS id", keys=keys)
    ids = {row["key"]: row["id"] for row in created}
    rows(
        driver,
        "UNWIND $edges AS edge MATCH (a) WHERE id(a) = edge[0] MATCH (b) WHERE id(b) = edge[1] "
        "CREATE (a)-[:LINK {weight: edge[2]}]->(b)",
        edges=[[ids[source], ids[target], weight] for source, target, weight in graph.edges(data="weight")],
    )
    return Stored(driver, label, graph, ids, {node: key for key, node in ids.items()})
