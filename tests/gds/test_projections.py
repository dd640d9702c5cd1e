"""What a projection holds: the present, a past moment, or what a policy leaves to a user."""
import contextlib
from typing import Any

import neo4j
import networkx
import pytest

from tests.harness.assertions import assert_equal
from tests.harness.program import Server

from . import graphs
from .connections import DATABASE, assert_close, client, connected, refused, rows
from .test_algorithms import CONVERGED, normalised

ANALYST = "ana:correct horse"
ABSENT = "does not exist"
# The two leaders of the karate club, whose absence changes every score.
LEADERS = [0, 33]


def check_holds(gds: Any, stored: graphs.Stored, projection: Any, graph: Any) -> None:
    """The projection has exactly the nodes, relationships and weights of a graph, and algorithms see no others."""
    arcs = graph.to_directed()
    assert_equal((projection.node_count(), projection.relationship_count()), (len(arcs), arcs.size()))
    frame = gds.graph.relationships.stream(projection, relationship_properties=["weight"])
    assert_close(stored.by_pair(frame, "sourceNodeId", "targetNodeId", "weight"), networkx.get_edge_attributes(arcs, "weight"))
    scores = stored.by_key(gds.page_rank.stream(projection, relationship_weight_property="weight", **CONVERGED), "score")
    assert_close(normalised(scores), networkx.pagerank(graph, max_iter=500, tol=1e-13))


def test_the_catalog(driver: neo4j.Driver, subtests: pytest.Subtests) -> None:
    stored, gds = graphs.store(driver, "Page", graphs.links()), client(driver)
    with subtests.test("a projection is listed and described until it is dropped"):
        with stored.native(gds, "pages") as projection:
            assert_equal([info.graph_name for info in gds.graph.list()], ["pages"])
            assert_equal((projection.node_labels(), projection.relationship_types()), (["Page"], ["LINK"]))
            assert_equal(projection.relationship_properties(), {"LINK": ["weight"]})
            assert_close({"density": projection.density()}, {"density": networkx.density(stored.graph)})
            assert_equal(projection.degree_distribution()["max"], max(degree for _, degree in stored.graph.out_degree))
            assert gds.graph.exists("pages") and projection.size_in_bytes() > 0
            with refused("already exists"):
                stored.native(gds, "pages")
        assert not gds.graph.exists("pages") and not gds.graph.list()
        with refused(ABSENT):
            rows(driver, "CALL gds.pageRank.stream('pages')")
    with subtests.test("a reversed projection"):
        turned = {"LINK": {"orientation": "REVERSE", "properties": "weight"}}
        with gds.graph.project.native("turned", "Page", turned) as projection:
            check_holds(gds, stored, projection, stored.graph.reverse())
    with subtests.test("a projection of two queries"):
        nodes = "MATCH (n:Page) RETURN id(n) AS id"
        links = "MATCH (a:Page)-[r:LINK]->(b) RETURN id(a) AS source, id(b) AS target, r.weight AS weight"
        rows(driver, "CALL gds.graph.project.cypher('queried', $nodes, $links)", nodes=nodes, links=links)
        with gds.graph.get("queried") as projection:
            check_holds(gds, stored, projection, stored.graph)
    with subtests.test("mutated properties are written later"), stored.native(gds, "later") as projection:
        gds.degree_centrality.mutate(projection, "links")
        assert_equal(gds.graph.node_properties.write(projection, ["links"]).properties_written, len(stored.graph))
        written = rows(driver, "MATCH (n:Page) RETURN n.key AS key, n.links AS links")
        assert_close({row["key"]: row["links"] for row in written}, dict(stored.graph.out_degree))
    with subtests.test("mutated relationships are dropped again"), stored.native(gds, "alike") as projection:
        added = gds.node_similarity.mutate(projection, "SIMILAR", "score").relationships_written
        assert added and projection.relationship_count() == stored.graph.size() + added
        assert_equal(gds.graph.relationships.drop(projection, "SIMILAR").deleted_relationships, added)
        check_holds(gds, stored, projection, stored.graph)
    with subtests.test("a shortest path is a path of the graph"), stored.native(gds, "routes"):
        search = """CALL gds.allShortestPaths.dijkstra.stream('routes', {sourceNode: $id, relationshipWeightProperty: 'weight'})
            YIELD path RETURN last(nodes(path)).key AS key, reduce(sum = 0, r IN relationships(path) | sum + r.weight) AS cost"""
        costs = {row["key"]: row["cost"] for row in rows(driver, search, id=stored.ids[0])}
        assert_close(costs, networkx.shortest_path_length(stored.graph, 0, weight="weight"))
    with subtests.test("ids lead to nodes, and back"):
        assert_equal(gds.util.find_node_id(["Page"], {"key": 7}), stored.ids[7])
        assert_equal(gds.util.as_node(stored.ids[7])["key"], 7)
        assert_equal([node["key"] for node in gds.util.as_nodes([stored.ids[7], stored.ids[3]])], [7, 3])
    with subtests.test("an algorithm that is missing names an alternative"), refused(r"gds\.louvain"):
        rows(driver, "CALL gds.leiden.stream('pages')")


def test_the_past(driver: neo4j.Driver, subtests: pytest.Subtests) -> None:
    stored, gds = graphs.store(driver, "Member", graphs.karate()), client(driver)
    moment = rows(driver, "RETURN toString(datetime()) AS now")[0]["now"]
    earlier, _ = stored.native(gds, "earlier")
    rows(driver, "MATCH (n:Member) WHERE n.key IN $keys DETACH DELETE n", keys=LEADERS)
    rows(driver, "MATCH (:Member {key: 1})-[r:LINK]->(:Member {key: 2}) SET r.weight = 40")
    rows(driver, "MATCH (a:Member {key: 4}), (b:Member {key: 25}) CREATE (a)-[:LINK {weight: 9}]->(b)")
    present = stored.graph.copy()
    present.remove_nodes_from(LEADERS)
    present.add_weighted_edges_from([(1, 2, 40), (4, 25, 9)])

    with subtests.test("a projection does not follow later commits"), earlier:
        check_holds(gds, stored, earlier, stored.graph)
    with subtests.test("a projection of the present"), stored.native(gds, "present") as projection:
        check_holds(gds, stored, projection, present)
    with (
        subtests.test("a Cypher projection after AS OF"),
        stored.cypher(gds, "past", "AS OF datetime($moment)", moment=moment) as projection,
    ):
        check_holds(gds, stored, projection, stored.graph)
    with subtests.test("a native projection after AS OF, whose results go to the nodes that remain"):
        project = "CALL gds.graph.project('then', 'Member', {LINK: {orientation: 'UNDIRECTED', properties: 'weight'}})"
        rows(driver, f"AS OF datetime($moment) {project}", moment=moment)
        with gds.graph.get("then") as projection:
            check_holds(gds, stored, projection, stored.graph)
            assert_equal(gds.degree_centrality.write(projection, "friends").node_properties_written, len(present))
        written = rows(driver, "MATCH (n:Member) RETURN n.key AS key, n.friends AS friends")
        assert_close({row["key"]: row["friends"] for row in written}, dict(stored.graph.degree(present)))
    with subtests.test("a projection through a database name with an instant"):
        past = client(driver, f"{DATABASE}@{moment}")
        with stored.native(past, "named") as projection:
            check_holds(past, stored, projection, stored.graph)
            with refused("(?i)past|read-only"):
                past.degree_centrality.write(projection, "late")


def test_a_policy(server: Server, driver: neo4j.Driver, subtests: pytest.Subtests) -> None:
    stored, owner = graphs.store(driver, "Person", graphs.karate()), client(driver)
    rows(driver, "MATCH (n:Person) SET n.salary = 1000 + n.key")
    user, password = ANALYST.split(":")
    for statement in (
        f"CREATE USER {user} SET PASSWORD '{password}' CHANGE NOT REQUIRED",
        "CREATE ROLE analyst",
        f"GRANT ROLES reader, analyst TO {user}",
    ):
        rows(driver, statement)
    visible = stored.graph.copy()
    visible.remove_nodes_from(LEADERS)
    visible.remove_edges_from([(one, other) for one, other, weight in visible.edges(data="weight") if weight == 5])

    with connected(server, ANALYST) as restricted, contextlib.closing(client(restricted)) as gds:
        with subtests.test("a reader projects everything until there is a policy"):
            check_holds(gds, stored, stored.native(gds, "before").graph, stored.graph)
        moment = rows(driver, "RETURN toString(datetime()) AS now")[0]["now"]
        rows(driver, f"DENY TRAVERSE ON GRAPH {DATABASE} FOR (n:Person) WHERE n.key IN {LEADERS} TO analyst")
        rows(driver, f"DENY TRAVERSE ON GRAPH {DATABASE} FOR ()-[r:LINK]-() WHERE r.weight = 5 TO analyst")
        rows(driver, f"DENY READ {{salary}} ON GRAPH {DATABASE} NODES Person TO analyst")
        with subtests.test("a new policy ends the user's projections"), refused(ABSENT):
            rows(restricted, "CALL gds.degree.stream('before')")
        for project in (stored.native, stored.cypher):
            with subtests.test(f"a {project.__name__} projection under a policy"), project(gds, "seen") as projection:
                check_holds(gds, stored, projection, visible)
        with (
            subtests.test("a policy covers the time before it"),
            stored.cypher(gds, "past", "AS OF datetime($moment)", moment=moment) as projection,
        ):
            check_holds(gds, stored, projection, visible)
        with subtests.test("an estimate counts nothing hidden"):
            assert_equal(gds.graph.project.estimate("Person", "LINK").node_count, len(visible))
        with subtests.test("a denied property is not projected"):
            salaries = {"salary": {"defaultValue": -1}}
            for who, expected in ((owner, {key: 1000 + key for key in stored.graph}), (gds, dict.fromkeys(visible, -1))):
                with who.graph.project.native("paid", "Person", "LINK", node_properties=salaries) as projection:
                    assert_equal(stored.by_key(who.graph.node_properties.stream(projection, "salary"), "salary"), expected)
        with subtests.test("an id does not lead to a hidden node"):
            ids = [stored.ids[LEADERS[0]], stored.ids[1]]
            found = rows(restricted, "UNWIND $ids AS id RETURN gds.util.asNode(id).key AS key", ids=ids)
            assert_equal(found, [{"key": None}, {"key": 1}])
        with subtests.test("a projection belongs to one user"), stored.native(owner, "whole") as projection:
            assert not gds.graph.exists("whole") and not gds.graph.list()
            for statement in ("CALL gds.degree.stream('whole')", "CALL gds.graph.drop('whole')"):
                with refused(ABSENT):
                    rows(restricted, statement)
            check_holds(owner, stored, projection, stored.graph)
        with subtests.test("a reader mutates, but does not write"), stored.native(gds, "own") as projection:
            assert_equal(gds.degree_centrality.mutate(projection, "stray").node_properties_written, len(visible))
            with refused("`write`.*not granted"):
                gds.degree_centrality.write(projection, "stray")
            assert_equal(rows(driver, "MATCH (n) RETURN count(n.stray) AS written"), [{"written": 0}])
        with subtests.test("a commit that hides a node ends the user's projections"):
            stored.native(gds, "earlier")
            rows(driver, "MATCH (n:Person {key: 1}) SET n.key = $hidden", hidden=LEADERS[0])
            with refused(ABSENT):
                rows(restricted, "CALL gds.degree.stream('earlier')")
