//! Searches for the shortest paths, and for one path to each end.

use rand::prelude::*;
use retrograph_engine::{QueryError, RunOptions};

use crate::shortcuts::Runner;

/// Nodes between which relationships of two types are drawn, loops and parallel ones too.
fn random_graph(nodes: u32, links: u64) -> Runner {
    let mut random = StdRng::seed_from_u64(links);
    let links = Vec::from_iter(
        (0..links).map(|_| [nodes, nodes, 2].map(|end| random.random_range(0..end))),
    );
    Runner::new(&[
        &format!("UNWIND range(0, {nodes} - 1) AS i CREATE (:N {{i: i}})"),
        &format!(
            "UNWIND {links:?} AS link MATCH (a {{i: link[0]}}), (b {{i: link[1]}}) CREATE (a)-[:$(['R', 'S'][link[2]])]->(b)"
        ),
    ])
}

#[test]
fn the_shortest_paths_are_the_first_of_all() {
    for links in 8..24 {
        let runner = random_graph(12, links);
        for walk in [
            "--{1,5}",
            "--{2,5}",
            "-->{0,7}",
            "(()--()-->()){1,2}()--{0,1}",
        ] {
            let lengths = |found: &str, kept: &str| {
                runner.rows(&format!(
                    "{found} WITH a, b, length(p) AS n ORDER BY n
                     WITH a, b, collect(n) AS lengths, collect(DISTINCT n) AS kinds RETURN a.i, b.i, {kept} ORDER BY a.i, b.i"
                ))
            };
            for (search, kept) in [
                ("ANY SHORTEST", "lengths[..1]"),
                ("SHORTEST 4", "lengths[..4]"),
                ("ALL SHORTEST", "[n IN lengths WHERE n = kinds[0]]"),
                ("SHORTEST 3 GROUPS", "[n IN lengths WHERE n IN kinds[..3]]"),
            ] {
                let expected = lengths(&format!("MATCH p = (a){walk}(b)"), kept);
                let found = ["(a)", "(a), (b)"].map(|bound| {
                    let found = format!("MATCH {bound} MATCH p = {search} (a){walk}(b)");
                    assert_eq!(lengths(&found, "lengths"), expected, "{links}: {found}");
                    runner.rows(&format!(
                        "{found} RETURN a.i, b.i, collect(p) ORDER BY a.i, b.i"
                    ))
                });
                // What a search to one end leaves out does not change its choice.
                assert!(
                    search.starts_with('A') || found[0] == found[1],
                    "{links}: {search} {walk}"
                );
            }
        }
    }
}

#[test]
fn a_group_is_whole_where_shorter_paths_do_not_count() {
    let runner = Runner::new(&[
        "CREATE (a:A)-[:R]->(b:B), (a)-[:R]->()-[:R]->(y)-[:R]->(b), (a)-[:R]->(y), (a)-[:R]->()-[:R]->()-[:R]->(b)",
    ]);
    for search in ["ALL SHORTEST", "SHORTEST 2 GROUPS", "SHORTEST 9"] {
        let text = format!(
            "MATCH (a:A), (b:B) MATCH p = {search} ((a)-[r]->+(b) WHERE size(r) > 2) RETURN p"
        );
        assert_eq!(runner.rows(&text).len(), 2, "{search}");
    }
}

#[test]
fn a_search_passes_no_more_of_the_graph_than_it_needs() {
    let runner = random_graph(2_000, 20_000);
    for rest in [
        "MATCH (b:N {i: 2}) MATCH p = SHORTEST 3 (a)-->+(b) RETURN p",
        "MATCH (b:N {i: 2}) MATCH p = ALL SHORTEST (a)-[:R]->()-->+(b) RETURN p",
        "MATCH p = ANY SHORTEST (a)--+(a) RETURN p",
        "MATCH p = ALL SHORTEST (a)-->+(b) RETURN p LIMIT 5",
    ] {
        let (rows, passed) = runner.search(&format!("MATCH (a:N {{i: 1}}) {rest}"));
        assert!(!rows.is_empty() && passed < 8_000, "{rest}: {passed}");
    }
}

/// Of these the ends are found breadth first.
const WALKS: [&str; 5] = [
    "-[*0..5]-",
    "-[*..5]-",
    "((x)--(y) WHERE x.i < y.i + 4){1,5}",
    "((x)-->(y) WHERE y.i <> 3){0,7}",
    "((x)-[:R]->(y)<-[:S]-() WHERE x.i <> y.i){1,4}",
];

/// A query by which duplicates are dropped, and the same where they are counted as well. With SKIP they name their planner.
fn spellings(found: &str, value: &str) -> [String; 2] {
    ["", ", count(*) AS trails"].map(|counted| {
        format!(
            "{found} WITH a, b, {value} AS value{counted} RETURN a.i, b.i, value ORDER BY a.i, b.i SKIP 0"
        )
    })
}

#[test]
fn one_trail_to_each_end_answers_as_all_do() {
    let others = [
        "-[*2..4]-",
        "<-[*3..6]-",
        "(()--()--()){1,2}",
        "((x)-[:R]->()-[:S]->(y) WHERE (x.i + y.i) % 3 > 0){1,3}",
    ];
    for links in 6..30 {
        let runner = random_graph(12, links);
        for walk in WALKS.iter().chain(&others) {
            for before in [
                "MATCH p = (a)",
                "MATCH (a), (b) OPTIONAL MATCH p = (a)",
                "MATCH (b) MATCH p = (a)-[:R]->()",
            ] {
                for value in [
                    "min(b.i)",
                    "min(length(p))",
                    "[min(length(p)), max(length(p))]",
                ] {
                    let [one, all] = spellings(&format!("{before}{walk}(b)"), value);
                    assert_eq!(runner.rows(&one), runner.rows(&all), "{links}: {one}");
                }
            }
        }
    }
}

#[test]
fn a_long_walk_between_known_nodes_exists_where_its_trails_are_counted() {
    for links in 6..14 {
        let runner = random_graph(8, links);
        for walk in [
            "-[*2..]->",
            "-[*2..]-",
            "<-[:R*3..]-",
            "-[*2..8]-",
            "-[:S]->()-[*2..]-",
        ] {
            for (ends, end) in [("(a), (b)", "b"), ("(a) WITH a, a AS b", "a")] {
                let [exists, counted] = [("EXISTS", ""), ("COUNT", "> 0")].map(|(form, test)| {
                    runner.rows(&format!(
                        "MATCH {ends} RETURN a.i, b.i, {form} {{ (a){walk}({end}) }} {test} ORDER BY a.i, b.i"
                    ))
                });
                assert_eq!(exists, counted, "{links}: {walk} to {end}");
            }
        }
    }
}

#[test]
fn a_long_walk_to_an_end_that_few_lead_to_leaves_the_rest_of_the_graph_alone() {
    let runner = random_graph(1_000, 10_000);
    runner.rows(
        "MATCH (n:N {i: 0}) CREATE (n)<-[:R {w: 1}]-(:Start)-[:R {w: 1}]->()-[:R {w: 1}]->(:End), (:End)
         WITH count(*) AS made MATCH (:N)-[r]->() SET r.w = 1",
    );
    for (walk, ends) in [("*2..", 1), ("*6..", 0), ("*2.. {w: 1}", 1)] {
        let (rows, passed) = runner.search(&format!(
            "MATCH (a:Start), (b:End) WITH a, b SKIP 0 WHERE EXISTS {{ (a)-[{walk}]->(b) }} RETURN count(b)"
        ));
        assert_eq!(rows, runner.rows(&format!("RETURN {ends}")), "{walk}");
        assert!(passed < 2_000, "{walk}: {passed}");
    }
}

#[test]
fn one_trail_to_each_end_is_less_work_but_for_receipts_of_the_edition_before() {
    let runner = random_graph(20, 120);
    let lengths = WALKS.map(|walk| (walk, "min(length(p))"));
    for (walk, value) in lengths
        .into_iter()
        .chain([WALKS[3], "-[*2..7]->"].map(|walk| (walk, "min(b.i)")))
    {
        let texts = spellings(
            &format!("MATCH (a:N {{i: 11}}) MATCH p = (a){walk}(b)"),
            value,
        );
        let [one, all] = texts.each_ref().map(|text| runner.profile(text).1);
        assert!(one * 5 < all, "{walk}: {one} and {all}");
    }
}

#[test]
fn what_a_search_has_reached_counts_as_memory() {
    let runner = random_graph(2_000, 20_000);
    let options = RunOptions {
        memory_bytes_max: Some(8_000),
        ..RunOptions::default()
    };
    for walk in ["-[*]->", WALKS[3]] {
        let ran = runner.run(
            &format!("MATCH (:N {{i: 1}}){walk}(b) RETURN max(b.i)"),
            &options,
        );
        assert!(matches!(ran, Err(QueryError::OutOfMemory { .. })), "{walk}");
    }
}

#[test]
fn a_choice_among_paths_is_made_again_by_the_plan_that_a_receipt_names() {
    for path in [
        "ANY SHORTEST (a)-->+(b)",
        "SHORTEST 2 (a)-->+(b)",
        "ANY (a)-->+(b)",
        "shortestPath((a)-[*]->(b))",
    ] {
        // From its end the search comes to other paths first.
        let runner = Runner::new(&[
            "CREATE (a:A), (b:B), (x), (y), (z), (u), (v), (w),
             (a)-[:R]->(x)-[:R]->(w)-[:R]->(b), (a)-[:R]->(y)-[:R]->(v)-[:R]->(b), (a)-[:R]->(z)-[:R]->(u)-[:R]->(b)",
        ]);
        let text = format!("MATCH p = {path} WHERE a:A AND b:B RETURN p");
        let (rows, summary) = runner.run(&text, &RunOptions::default()).unwrap();
        runner.rows("UNWIND range(1, 5000) AS i CREATE (:A)");
        let options = RunOptions {
            answers: Some(summary.answers.expect(path)),
            ..RunOptions::default()
        };
        assert_eq!(runner.run(&text, &options).unwrap().0, rows, "{path}");
    }
}

#[test]
fn the_first_of_countless_shortest_paths_come_at_once() {
    let runner = Runner::new(&[
        "UNWIND range(0, 80) AS i CREATE (:N {i: i})",
        "MATCH (a:N), (b:N {i: a.i + 1}) CREATE (a)-[:R]->(b), (a)-[:R]->(b)",
    ]);
    for search in [
        "allShortestPaths((a)-[*]->(b))",
        "allShortestPaths((a)-[*]->(b)) WHERE length(p) % 2 = 0",
        "ALL SHORTEST (a)-->+(b)",
    ] {
        for (end, count) in [(80, 100), (6, 64)] {
            let text = format!(
                "MATCH (a {{i: 0}}), (b {{i: {end}}}) MATCH p = {search} WITH p LIMIT 100 RETURN count(DISTINCT p)"
            );
            assert_eq!(runner.rows(&text), runner.rows(&format!("RETURN {count}")));
        }
    }
}

#[test]
fn a_shortest_path_through_a_hub_passes_few_of_its_relationships() {
    let runner = Runner::new(&[
        "CREATE (:A)-[:R]->(hub)-[:R]->()-[:R]->()-[:R]->(:B) FOREACH (i IN range(1, 5000) | CREATE ()-[:R]->(hub)-[:R]->())",
    ]);
    for search in [
        "shortestPath((a)-[*]->(b))",
        "allShortestPaths((b)-[:R*]-(a))",
        "ANY SHORTEST (a)-->+(b)",
        "ALL SHORTEST (b)<--+(a)",
    ] {
        let text = format!("MATCH (a:A), (b:B) MATCH p = {search} RETURN length(p) LIMIT 9");
        let (rows, now) = runner.search(&text);
        assert_eq!(rows, runner.rows("RETURN 4"));
        assert!(now < 20, "{text}: {now}");
    }
}
