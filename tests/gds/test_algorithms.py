"""Each algorithm in each mode, on native and Cypher projections, against NetworkX."""
import dataclasses
import itertools
import statistics
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import networkx
import pytest

from tests.harness.assertions import assert_equal

from . import graphs
from .connections import assert_close, client, is_close, rows

GRAPHS = {"Karate": graphs.karate, "Village": graphs.villages, "Page": graphs.links}
# How far modularity may fall below the median of NetworkX's runs. Label propagation varies much more with the order of nodes.
LOUVAIN_MARGIN = 0.02
PROPAGATION_MARGIN = 0.1
SEEDS = range(15)
# GDS gives distributions with five significant digits.
DISTRIBUTION_TOLERANCE = 1e-4
CONVERGED = {"max_iterations": 500, "tolerance": 1e-12}
SOURCE = 0

NUMBERS = itertools.count()
Values = dict[int, Any]
Pairs = dict[tuple[int, int], float]


@dataclasses.dataclass(frozen=True)
class Case:
    """A projection, and the weight with which algorithms run on it."""

    gds: Any
    stored: graphs.Stored
    projection: Any
    weight: str | None

    @property
    def graph(self) -> Any:
        return self.stored.graph

    def run(self, mode: Callable[..., Any], **settings: Any) -> Any:
        return mode(self.projection, **settings, **({"relationship_weight_property": self.weight} if self.weight else {}))

    def stream(self, algorithm: Any, column: str, **settings: Any) -> Values:
        return self.stored.by_key(self.run(algorithm.stream, **settings), column)

    def node_modes(self, algorithm: Any, column: str, **settings: Any) -> Iterator[tuple[Values, Any]]:
        """The values and the summary of `stream` with `stats`, of `mutate`, and of `write`."""
        yield self.stream(algorithm, column, **settings), self.run(algorithm.stats, **settings)
        name = f"result{next(NUMBERS)}"
        written = f"MATCH (n) WHERE n.{name} IS NOT NULL RETURN id(n) AS id, n.{name} AS value"
        summary = self.run(algorithm.mutate, mutate_property=name, **settings)
        assert_equal(summary.node_properties_written, len(self.graph))
        assert not rows(self.stored.driver, written), "mutate writes to the graph"
        yield self.stored.by_key(self.gds.graph.node_properties.stream(self.projection, name), name), summary
        summary = self.run(algorithm.write, write_property=name, **settings)
        assert_equal(summary.node_properties_written, len(self.graph))
        yield {self.stored.keys[row["id"]]: row["value"] for row in rows(self.stored.driver, written)}, summary

    def mutated_pairs(self, algorithm: Any, key: str, **settings: Any) -> Pairs:
        """The relationships that `mutate` adds. Later runs on the projection would follow them, so this comes last."""
        summary = self.run(algorithm.mutate, mutate_relationship_type="FOUND", **settings)
        frame = self.gds.graph.relationships.stream(self.projection, relationship_types=["FOUND"], relationship_properties=[key])
        assert_equal(summary.relationships_written, len(frame))
        assert not rows(self.stored.driver, "MATCH ()-[r:FOUND]->() RETURN r"), "mutate writes to the graph"
        return self.stored.by_pair(frame, "sourceNodeId", "targetNodeId", key)

    def written_pairs(self, algorithm: Any, **settings: Any) -> dict[tuple[int, int], Any]:
        """The properties of the relationships that `write` creates."""
        name = f"FOUND{next(NUMBERS)}"
        summary = self.run(algorithm.write, write_relationship_type=name, **settings)
        found = rows(self.stored.driver, f"MATCH (a)-[r:{name}]->(b) RETURN a.key AS a, b.key AS b, properties(r) AS fields")
        pairs = {(row["a"], row["b"]): row["fields"] for row in found}
        assert_equal((summary.relationships_written, len(pairs)), (len(found), len(found)))
        return pairs

    def weight_of(self, source: int, target: int) -> float:
        return float(self.graph[source][target][self.weight]) if self.weight else 1.0

    def undirected(self) -> Any:
        """Mutual relationships become one, with the sum of their weights as its `weight`."""
        graph = networkx.empty_graph(self.graph.nodes)
        for ends in self.graph.edges:
            graph.add_edge(*ends, weight=self.weight_of(*ends) + graph.get_edge_data(*ends, {"weight": 0})["weight"])
        return graph


def normalised(scores: Values) -> Values:
    total = sum(scores.values())
    return {node: score / total for node, score in scores.items()}


def groups(values: Values) -> set[frozenset[int]]:
    return {frozenset(group) for group in networkx.utils.groups(values).values()}


def check_distribution(distribution: dict[str, float], values: Iterable[float]) -> None:
    ordered = sorted(values)
    expected = {"min": ordered[0], "max": ordered[-1], "mean": statistics.fmean(ordered)}
    assert_close({key: distribution[key] for key in expected}, expected, DISTRIBUTION_TOLERANCE)
    for key, share in {"p50": 0.5, "p90": 0.9}.items():
        place = int(share * len(ordered))
        assert any(is_close(distribution[key], value, DISTRIBUTION_TOLERANCE) for value in ordered[place - 1 : place + 1]), (
            f"{key} of {ordered} is not {distribution[key]}"
        )


def page_rank(case: Case) -> None:
    expected = networkx.pagerank(case.graph, weight=case.weight, max_iter=500, tol=1e-13)
    for scores, summary in case.node_modes(case.gds.page_rank, "score", **CONVERGED):
        assert_close(normalised(scores), expected)
        assert summary.did_converge and 1 < summary.ran_iterations < CONVERGED["max_iterations"], summary
        check_distribution(summary.centrality_distribution, scores.values())
    # Without normalisation, the scores solve the equation of GDS.
    arcs = case.graph.to_directed()
    leaving = arcs.out_degree(weight=case.weight)
    passed = {to: sum(scores[node] * case.weight_of(node, to) / leaving[node] for node in arcs.pred[to]) for to in arcs}
    assert_close(scores, {node: 0.15 + 0.85 * rank for node, rank in passed.items()})


def personal_page_rank(case: Case) -> None:
    sources = [SOURCE, 13]
    settings = {"damping_factor": 0.7, "source_nodes": [case.stored.ids[key] for key in sources], "scaler": "L1Norm"}
    expected = networkx.pagerank(case.graph, 0.7, dict.fromkeys(sources, 1), weight=case.weight, max_iter=500, tol=1e-13)
    assert_close(case.stream(case.gds.page_rank, "score", **settings, **CONVERGED), expected)


def betweenness(case: Case) -> None:
    expected = networkx.betweenness_centrality(case.graph, normalized=False, weight=case.weight)
    for scores, summary in case.node_modes(case.gds.betweenness_centrality, "score"):
        assert_close(scores, expected)
        check_distribution(summary.centrality_distribution, expected.values())


def degree(case: Case) -> None:
    arcs = case.graph.to_directed()
    for scores, summary in case.node_modes(case.gds.degree_centrality, "score"):
        assert_close(scores, dict(arcs.out_degree(weight=case.weight)))
        check_distribution(summary.centrality_distribution, scores.values())
    if case.graph.is_directed():
        for orientation, expected in {"REVERSE": arcs.in_degree, "UNDIRECTED": arcs.degree}.items():
            scores = case.stream(case.gds.degree_centrality, "score", orientation=orientation)
            assert_close(scores, dict(expected(weight=case.weight)))


def components(case: Case) -> None:
    """With weights, only the relationships above a threshold count."""
    threshold = 3.0 if case.weight else 0.0
    graph = networkx.empty_graph(case.graph.nodes)
    graph.add_edges_from(ends for ends in case.graph.edges if case.weight_of(*ends) > threshold)
    expected = set(map(frozenset, networkx.connected_components(graph)))
    for found, summary in case.node_modes(case.gds.wcc, "componentId", threshold=threshold):
        assert_equal(groups(found), expected)
        assert_equal(summary.component_count, len(expected))
        check_distribution(summary.component_distribution, map(len, expected))


def check_communities(graph: Any, found: Values, summary: Any, least: float) -> float:
    """Returns the modularity. NetworkX refuses groups that leave out a node."""
    modularity = float(networkx.community.modularity(graph, groups(found)))
    assert modularity >= least, f"the modularity is {modularity:.3f}, below {least:.3f}"
    assert_equal(summary.community_count, len(groups(found)))
    check_distribution(summary.community_distribution, map(len, groups(found)))
    return modularity


def median_modularity(graph: Any, method: Callable[..., Any]) -> float:
    runs = (list(method(graph, weight="weight", seed=seed)) for seed in SEEDS)
    return float(statistics.median(networkx.community.modularity(graph, run) for run in runs))


def louvain(case: Case) -> None:
    graph = case.undirected()
    least = median_modularity(graph, networkx.community.louvain_communities) - LOUVAIN_MARGIN
    for found, summary in case.node_modes(case.gds.louvain, "communityId"):
        modularity = check_communities(graph, found, summary, least)
        assert is_close(summary.modularity, modularity), f"NetworkX gives these groups {modularity}: {summary}"
        assert_equal((len(summary.modularities), summary.modularities[-1]), (summary.ran_levels, summary.modularity))


def label_propagation(case: Case) -> None:
    graph = case.undirected()
    least = median_modularity(graph, networkx.community.asyn_lpa_communities) - PROPAGATION_MARGIN
    for found, summary in case.node_modes(case.gds.label_propagation, "communityId", max_iterations=100):
        check_communities(graph, found, summary, least)
        assert summary.did_converge, summary


def triangles(case: Case) -> None:
    expected = networkx.triangles(case.undirected())
    for counts, summary in case.node_modes(case.gds.triangle_count, "triangleCount"):
        assert_equal(counts, expected)
        assert_equal((summary.global_triangle_count, summary.node_count), (sum(expected.values()) // 3, len(expected)))


def clustering(case: Case) -> None:
    expected = networkx.clustering(case.undirected())
    for found, summary in case.node_modes(case.gds.local_clustering_coefficient, "localClusteringCoefficient"):
        assert_close(found, expected)
        assert is_close(summary.average_clustering_coefficient, statistics.fmean(expected.values())), summary


def jaccard(case: Case) -> Pairs:
    """NetworkX has the coefficient without directions and weights only; the other cases follow the definition of GDS."""
    graph = case.graph
    pairs = list(itertools.permutations((node for node in graph if graph[node]), 2))
    if not graph.is_directed() and not case.weight:
        return {(one, other): value for one, other, value in networkx.jaccard_coefficient(graph, pairs) if value}
    found = {}
    for pair in pairs:
        reached = {*graph[pair[0]], *graph[pair[1]]}
        weights = [[case.weight_of(node, to) if to in graph[node] else 0.0 for node in pair] for to in reached]
        found[pair] = sum(map(min, weights)) / sum(map(max, weights))
    return {pair: value for pair, value in found.items() if value}


def node_similarity(case: Case) -> None:
    algorithm, every, expected = case.gds.node_similarity, len(case.graph), jaccard(case)

    def stream(**settings: Any) -> Pairs:
        return case.stored.by_pair(case.run(algorithm.stream, **settings), "node1", "node2", "similarity")

    def best(pairs: Pairs, node: int) -> list[float]:
        return sorted((round(value, 9) for (own, _), value in pairs.items() if own == node), reverse=True)

    assert_close(stream(top_k=every), expected)
    top = stream(top_k=3)
    assert_close(top, {pair: expected[pair] for pair in top})
    assert_equal([best(top, node) for node in case.graph], [best(expected, node)[:3] for node in case.graph])
    summary = case.run(algorithm.stats, top_k=every)
    assert_equal(summary.nodes_compared, len([node for node in case.graph if case.graph[node]]))
    assert_equal(summary.similarity_pairs, len(expected))
    check_distribution(summary.similarity_distribution, expected.values())
    settings = {"top_k": every, "similarity_cutoff": 0.2501}
    alike = {pair: value for pair, value in expected.items() if value >= settings["similarity_cutoff"]}
    written = case.written_pairs(algorithm, write_property="score", **settings)
    assert_close({pair: fields["score"] for pair, fields in written.items()}, alike)
    assert_close(case.mutated_pairs(algorithm, "score", mutate_property="score", **settings), alike)


def check_route(case: Case, ends: tuple[int, int], fields: Any) -> None:
    """The nodes lead from one end to the other along relationships, at the stated costs."""
    route = [case.stored.keys[node] for node in fields["nodeIds"]]
    costs = list(itertools.accumulate(itertools.starmap(case.weight_of, itertools.pairwise(route)), initial=0.0))
    assert networkx.is_path(case.graph, route), f"{route} is no path"
    assert_equal(((route[0], route[-1]), list(fields["costs"]), fields["totalCost"]), (ends, costs, costs[-1]))


def check_paths(case: Case, algorithm: Any, expected: Pairs, **settings: Any) -> None:
    settings["source_node"] = case.stored.ids[SOURCE]
    frame = case.run(algorithm.stream, **settings)
    assert_close(case.stored.by_pair(frame, "sourceNode", "targetNode", "totalCost"), expected)
    for row in frame.to_dict("records"):
        check_route(case, (SOURCE, case.stored.keys[row["targetNode"]]), row)
    written = case.written_pairs(algorithm, write_node_ids=True, write_costs=True, **settings)
    assert_close({ends: fields["totalCost"] for ends, fields in written.items()}, expected)
    for ends, fields in written.items():
        check_route(case, ends, fields)
    assert_close(case.mutated_pairs(algorithm, "totalCost", **settings), expected)


def distances(case: Case) -> Pairs:
    lengths = networkx.shortest_path_length(case.graph, SOURCE, weight=case.weight)
    return {(SOURCE, target): length for target, length in lengths.items()}


def paths_to_targets(case: Case) -> None:
    """The last node is out of reach, except in the karate club."""
    targets = [9, 26, max(case.graph)]
    expected = {ends: length for ends, length in distances(case).items() if ends[1] in targets}
    check_paths(case, case.gds.shortest_path.dijkstra, expected, target_nodes=[case.stored.ids[key] for key in targets])


def paths_to_all(case: Case) -> None:
    check_paths(case, case.gds.all_shortest_paths.dijkstra, distances(case))


def delta_stepping(case: Case) -> None:
    algorithm, source = case.gds.all_shortest_paths.delta, case.stored.ids[SOURCE]
    frame = case.run(algorithm.stream, source_node=source)
    assert_close(case.stored.by_pair(frame, "sourceNode", "targetNode", "totalCost"), distances(case))
    assert_equal(case.run(algorithm.stats, source_node=source, delta=3.0).configuration["delta"], 3.0)


def several_paths(case: Case) -> None:
    target, wanted, ids = 26, 5, case.stored.ids
    frame = case.run(case.gds.shortest_path.yens.stream, source_node=ids[SOURCE], target_node=ids[target], k=wanted)
    routes = itertools.islice(networkx.shortest_simple_paths(case.graph, SOURCE, target, case.weight), wanted)
    expected = [sum(itertools.starmap(case.weight_of, itertools.pairwise(route))) for route in routes]
    assert_equal((frame["totalCost"].tolist(), len(set(map(tuple, frame["nodeIds"])))), (expected, wanted))
    for row in frame.to_dict("records"):
        check_route(case, (SOURCE, target), row)


WITH_WEIGHTS = (
    page_rank, personal_page_rank, betweenness, degree, components, louvain, label_propagation, node_similarity,
    paths_to_targets, paths_to_all, delta_stepping, several_paths,
)  # fmt: skip
RUNS = [*itertools.product((None, "weight"), WITH_WEIGHTS), (None, triangles), (None, clustering)]


def test_conventions(driver: Any, subtests: pytest.Subtests) -> None:
    """Where GDS differs from NetworkX. The expected values follow from the definitions."""

    def stream(algorithm: str, column: str, arcs: list[tuple[int, int, int]], **settings: Any) -> Values:
        """Each arc is a source, a target and a weight."""
        name = f"Sketch{next(NUMBERS)}"
        create = f"MERGE (a:{name} {{key: arc[0]}}) MERGE (b:{name} {{key: arc[1]}}) CREATE (a)-[:TO {{weight: arc[2]}}]->(b)"
        rows(driver, f"UNWIND $arcs AS arc {create}", arcs=arcs)
        rows(driver, "CALL gds.graph.project($name, $name, 'TO', {relationshipProperties: 'weight'})", name=name)
        call = f"CALL gds.{algorithm}.stream($name, $settings) YIELD nodeId, {column}"
        found = rows(driver, f"{call} RETURN gds.util.asNode(nodeId).key AS key, {column}", name=name, settings=settings)
        rows(driver, "CALL gds.graph.drop($name)", name=name)
        return {row["key"]: row[column] for row in found}

    weighted = {"relationshipWeightProperty": "weight"}
    with subtests.test("betweenness counts parallel relationships as paths"):
        diamond = [(0, 1, 1), (0, 1, 1), (0, 2, 1), (1, 3, 1), (2, 3, 1)]
        for settings in ({}, weighted):
            assert_close(stream("betweenness", "score", diamond, **settings), {0: 0, 1: 2 / 3, 2: 1 / 3, 3: 0})
    with subtests.test("sampled betweenness is not scaled up"):
        # From any node of a ring of 5, the paths to the others pass 0 + 1 + 2 + 3 nodes.
        ring = [(node, (node + 1) % 5, 1) for node in range(5)]
        assert_equal(sum(stream("betweenness", "score", ring, samplingSize=2).values()), 2 * 6)
    with subtests.test("only a threshold makes wcc drop relationships"):
        chain = [(0, 1, 0), (1, 2, 1)]
        assert_equal(groups(stream("wcc", "componentId", chain, **weighted)), {frozenset({0, 1, 2})})
        assert_equal(groups(stream("wcc", "componentId", chain, **weighted, threshold=0)), {frozenset({0}), frozenset({1, 2})})
    with subtests.test("Louvain stops early for maxIterations and for tolerance"):
        club = [(one, other, 1) for one, other in networkx.karate_club_graph().edges]
        settled = groups(stream("louvain", "communityId", club, maxLevels=1))
        for limit in ({"maxIterations": 1}, {"tolerance": 1.0}):
            assert groups(stream("louvain", "communityId", club, maxLevels=1, **limit)) != settled, f"{limit} changes nothing"


@pytest.fixture(scope="module")
def gds(driver):
    with client(driver) as connection:
        yield connection


@pytest.fixture(scope="module", params=GRAPHS)
def stored(driver, request):
    return graphs.store(driver, request.param, GRAPHS[request.param]())


@pytest.mark.parametrize(("weight", "algorithm"), RUNS)
@pytest.mark.parametrize("kind", ["native", "cypher"])
def test_an_algorithm_agrees_with_networkx(gds, stored, kind, weight, algorithm):
    projection, made = getattr(stored, kind)(gds, stored.label)
    with projection:
        assert_equal((made.node_count, made.relationship_count), (len(stored.graph), stored.graph.to_directed().size()))
        algorithm(Case(gds, stored, projection, weight))
