//! Shortest paths of rows that have an end in common.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

/// Many paths are equally short, some relationships are parallel or loops, and the last nodes are reached by none.
const GRAPH: [&str; 4] = [
    "CREATE INDEX FOR (n:N) ON (n.i)",
    "UNWIND range(0, 299) AS i CREATE (:N {i: i})",
    "UNWIND range(0, 699) AS i MATCH (a:N {i: i * 7 % 290}), (b:N {i: i * i * 31 % 997 % 260}) CREATE (a)-[:K {w: i % 10}]->(b)",
    "MATCH (a)-[k:K {w: 3}]->(b) CREATE (a)-[:K {w: 4}]->(b), (b)-[:L {w: 0}]->(b)",
];

const ENDS: [&str; 5] = [
    "MATCH (a:N), (b:N {i: 31})",
    "MATCH (a:N {i: 7}), (b:N)",
    "MATCH (a:N), (b:N) WHERE b.i IN [0, 31, 124, 295]",
    "MATCH (a:N), (b:N) WHERE a.i % 40 = 1 AND b.i % 9 = 0",
    "UNWIND range(0, 99) AS i MATCH (a:N {i: i % 7}) UNWIND [i % 3, 3 * i] AS j MATCH (b:N {i: j})",
];

#[test]
fn rows_have_the_paths_of_single_searches() {
    let runner = Runner::new(&GRAPH);
    for ends in ENDS {
        for path in [
            "shortestPath((a)-[*0..]->(b))",
            "shortestPath((a)<-[:K*0..4]-(b))",
            "shortestPath((a)-[*0..]-(b))",
            "shortestPath((a)-[:Unknown*0..]-(b))",
            "shortestPath((a)-[*0..]->(b)) WHERE all(r IN relationships(p) WHERE r.w > 1)",
            "shortestPath((a)-[*0..]->(b)) WHERE all(r IN relationships(p) WHERE r.w <> a.i % 10)",
            "shortestPath((a)-[*0..]-(b)) WHERE all(n IN nodes(p) WHERE n.i > 5)",
            "shortestPath((a)-[*0..]->(b)) WHERE length(p) < a.i % 7",
            "shortestPath((a)-[*0..5]->(b)) WHERE length(p) > 3",
            "allShortestPaths((a)-[*0..6]->(b))",
        ] {
            let query = |ends: &str| {
                runner.rows(&format!(
                    "{ends} OPTIONAL MATCH p = {path}
                     RETURN a.i, b.i, length(p) AS length, count(p), min(last(nodes(p)) = b) ORDER BY a.i, b.i, length"
                ))
            };
            let paired = format!("{ends} UNWIND [[a, b]] AS pair WITH pair[0] AS a, pair[1] AS b");
            assert_eq!(query(ends), query(&paired), "{ends} {path}");
        }
    }
}

/// Threads and the memory that is left decide what is kept, and a receipt has to hold whatever they do.
#[test]
fn paths_come_in_the_order_of_their_ids_whatever_rows_came_before() {
    let runner = Runner::new(&GRAPH);
    let steps = "[i IN range(1, length(p)) | [id(nodes(p)[i]), id(relationships(p)[i - 1])]]";
    for ends in ENDS {
        for walk in ["(a)-[*0..]->(b)", "(a)<-[*0..]-(b)", "(a)-[*0..]-(b)"] {
            let [one, all] = ["shortestPath", "allShortestPaths"].map(|search| {
                format!("{ends} MATCH p = {search}({walk}) WITH a, b, {steps} AS steps")
            });
            let found = runner.rows(&format!(
                "{one} RETURN a.i, b.i, max(steps) ORDER BY a.i, b.i"
            ));
            // These are single searches.
            let paired = all.replace(
                " MATCH p",
                " UNWIND [[a, b]] AS pair WITH pair[0] AS a, pair[1] AS b MATCH p",
            );
            let least = runner.rows(&format!(
                "{paired} RETURN a.i, b.i, min(steps) ORDER BY a.i, b.i"
            ));
            assert!(!found.is_empty(), "{ends} {walk}");
            assert_eq!(found, least, "{ends} {walk}");
            let [drawn, sorted] = [
                format!("{all} WITH DISTINCT a, b, steps"),
                format!("{paired} WITH DISTINCT a, b, steps ORDER BY steps"),
            ]
            .map(|text| {
                runner.rows(&format!(
                    "{text} RETURN a.i, b.i, collect(steps) ORDER BY a.i, b.i"
                ))
            });
            assert_eq!(drawn, sorted, "{ends} {walk}");
        }
    }
}

#[test]
fn all_rows_together_pass_little_more_than_the_graph() {
    let runner = Runner::new(&GRAPH);
    for text in [
        "MATCH p = shortestPath((a:N)-[*]->(b:N {i: 31})) WHERE a <> b RETURN count(p)",
        "MATCH p = allShortestPaths((a:N)-[*]->(b:N {i: 31})) WHERE a <> b RETURN count(p)",
        "MATCH (a:N {i: 7}), (b:N) WHERE a.i < b.i MATCH p = shortestPath((a)-[*]->(b)) RETURN count(p)",
        "MATCH (a:N {i: 7}), (b:N) RETURN count(shortestPath((a)-[*0..]->(b)))",
        "MATCH (a:N) MATCH (b:N {i: 31}) CALL (a, b) { MATCH p = shortestPath((a)-[*0..]->(b)) RETURN p LIMIT 1 } RETURN count(p)",
    ] {
        let (_, passed) = runner.search(text);
        assert!(passed < 2 * 840, "{text}: {passed}");
    }
}

#[test]
fn what_is_kept_ends_with_the_view() {
    let runner = Runner::new(&[
        "UNWIND range(0, 40) AS i CREATE (:N {i: i})",
        "MATCH (a:N), (b:N) WHERE b.i = a.i + 1 CREATE (a)-[:K]->(b)",
    ]);
    // Each turn shortens the chain for the next.
    for commits in ["", "IN TRANSACTIONS OF 7 ROWS"] {
        runner.rows("MATCH ()-[s:S]->() DELETE s");
        let lengths = runner.rows(&format!(
            "MATCH (b:N {{i: 40}}) UNWIND range(0, 29) AS i MATCH (c:N {{i: 38 - i}}) CALL (b, c) {{
               MATCH (a:N {{i: 0}}) MATCH p = shortestPath((a)-[*]->(b)) CREATE (c)-[:S]->(b) RETURN length(p) AS length
             }} {commits} RETURN length ORDER BY length"
        ));
        let expected = runner.rows("UNWIND range(11, 40) AS length RETURN length");
        assert_eq!(lengths, expected, "{commits}");
    }
}

#[test]
fn without_room_for_trees_the_paths_are_the_same() {
    let runner = Runner::new(&[
        "UNWIND range(0, 19999) AS i CREATE (:N {i: i})",
        "MATCH (b:N) MATCH (a:N {i: b.i / 3}) CREATE (a)-[:K]->(b)",
    ]);
    let text = "MATCH (a:N {i: 0}), (b:N) MATCH p = shortestPath((a)-[*0..]->(b)) RETURN sum(length(p) * b.i)";
    let little = RunOptions {
        memory_bytes_max: Some(1 << 20),
        ..RunOptions::default()
    };
    assert_eq!(runner.run(text, &little).unwrap().0, runner.rows(text));
}
