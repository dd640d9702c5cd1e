//! What the procedures of the schema count by blocks is what patterns find.

use super::Runner;

/// Blocks of one kind of nodes and of relationships, and one whose relationships end at two kinds.
const GRAPH: [&str; 5] = [
    "UNWIND range(0, 8999) AS i CREATE (n:A {i: i})-[:R {i: i}]->(n)",
    "UNWIND range(0, 4999) AS i CREATE (:B:C {i: i})",
    "UNWIND range(0, 9) AS i CREATE ({i: i})",
    "MATCH (a:A {i: 0}), (b:B) CREATE (a)-[:S]->(b)",
    "MATCH (a:A {i: 1}), (n) WHERE n.i < 700 CREATE (a)-[:T]->(n)",
];

const CHANGES: [&str; 7] = [
    "RETURN 1",
    "MATCH (n:A {i: 5000}) SET n:C",
    "MATCH (n:A) WHERE n.i % 100 = 7 DETACH DELETE n",
    "MATCH (n:B) WHERE n.i < 4096 REMOVE n:C",
    "MATCH (a:A {i: 8000}), (b:B {i: 3}) CREATE (a)-[:R]->(b), (b)-[:U]->(:D)",
    "MATCH (n:B {i: 4500}) REMOVE n:B SET n:A",
    "MATCH ()-[r:S]->() DELETE r",
];

/// Each question by a procedure, and by a pattern.
const QUESTIONS: [[&str; 2]; 4] = [
    [
        "CALL db.schema.visualization() YIELD nodes UNWIND nodes AS n RETURN n.name AS label, n.count ORDER BY label",
        "MATCH (n) UNWIND labels(n) AS label RETURN label, count(*) ORDER BY label",
    ],
    [
        "CALL db.schema.visualization() YIELD relationships UNWIND relationships AS r \
         RETURN startNode(r).name AS a, type(r) AS t, endNode(r).name AS b, r.count ORDER BY a, t, b",
        "MATCH (m)-[r]->(n) UNWIND labels(m) AS a UNWIND labels(n) AS b RETURN a, type(r) AS t, b, count(*) ORDER BY a, t, b",
    ],
    [
        "CALL apoc.meta.nodeTypeProperties() YIELD propertyObservations AS seen RETURN sum(seen)",
        "MATCH (n) RETURN count(n.i)",
    ],
    [
        "CALL apoc.meta.relTypeProperties({sample: 7}) YIELD propertyObservations AS seen RETURN sum(seen)",
        "MATCH ()-[r:R]->() WITH r ORDER BY id(r) WITH collect(r) AS all \
         RETURN size([n IN range(1, size(all)) WHERE (n <= 1000 OR n % 7 = 0) AND all[n - 1].i IS NOT NULL])",
    ],
];

#[test]
fn the_shape_of_a_graph_follows_own_writes_commits_and_new_pages() {
    let runner = Runner::new(&GRAPH);
    for change in CHANGES {
        let own = runner.rows_behind(change, QUESTIONS.map(|[called, _]| called));
        let expected = QUESTIONS.map(|[_, matched]| runner.rows(matched));
        let called = || QUESTIONS.map(|[called, _]| runner.rows(called));
        assert_eq!(own, expected, "{change}");
        assert_eq!(called(), expected, "{change}");
        runner.graph.clear_images();
        runner.graph.warm().unwrap();
        assert_eq!(called(), expected, "{change}");
    }
}
