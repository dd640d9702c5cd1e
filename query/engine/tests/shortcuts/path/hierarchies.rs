//! Walks up and down trees.

use rand::prelude::*;

use crate::shortcuts::Runner;

const DOCUMENTS: u64 = 4_000;

/// Folders with five folders and ten documents each, and groups with three groups and twenty users. Each group reads a folder.
fn office() -> Runner {
    Runner::new(&[
        "CREATE CONSTRAINT FOR (n:Folder) REQUIRE n.k IS UNIQUE",
        "CREATE CONSTRAINT FOR (n:Group) REQUIRE n.k IS UNIQUE",
        "CREATE CONSTRAINT FOR (n:User) REQUIRE n.k IS UNIQUE",
        "CREATE CONSTRAINT FOR (n:Document) REQUIRE n.k IS UNIQUE",
        "UNWIND range(0, 399) AS k CREATE (:Folder {k: k})",
        "UNWIND range(0, 199) AS k MATCH (f:Folder {k: 399 - k}) CREATE (:Group {k: k})-[:READS]->(f)",
        "MATCH (f:Folder), (above:Folder {k: (f.k - 1) / 5}) WHERE f.k > 0 CREATE (f)-[:IN]->(above)",
        "MATCH (g:Group), (above:Group {k: (g.k - 1) / 3}) WHERE g.k > 0 CREATE (g)-[:MEMBER]->(above)",
        &format!(
            "UNWIND range(0, {DOCUMENTS} - 1) AS k MATCH (f:Folder {{k: k % 400}}), (g:Group {{k: k % 200}})
             CREATE (:Document {{k: k}})-[:IN]->(f), (:User {{k: k}})-[:MEMBER]->(g)"
        ),
    ])
}

#[test]
fn what_is_below_one_node_is_found_from_that_node() {
    let runner = office();
    for pattern in [
        "(:Folder {k: 20})<-[:IN*]-(d:Document)",
        "(d:Document)-[:IN*]->(:Folder {k: 20})",
        "(d:Document)-[:IN]->+(:Folder {k: 20})",
        "(d:Document)-[:IN*1..6]->(:Folder {k: 20})",
        "(:Folder {k: 20})<-[:IN*0..]-(d) WHERE NOT d:Folder",
        "(:Folder {k: 20}) ((x)<-[:IN]-(y) WHERE x.k <> y.k + 1)+ (d:Document)",
        "(d:Document) ((y)-[:IN]->(x) WHERE x.k <> y.k + 1)+ (:Folder {k: 20})",
    ] {
        for rest in ["", "SET d.isSeen = true"] {
            let text = format!("MATCH {pattern} {rest} RETURN count(d)");
            let plan = runner.plan(&text);
            assert!(!plan.contains("Scan"), "{plan}");
            let (rows, most) = runner.profile(&text);
            assert_eq!(rows, runner.rows("RETURN 60"), "{text}");
            assert!(most < 100, "{text}: {most}");
        }
    }
}

#[test]
fn what_is_above_few_nodes_is_found_from_these() {
    let runner = office();
    for pattern in [
        "(:Folder {k: 0})<-[:IN*]-(d:Document) WHERE d.k IN [398, 399]",
        "(d:Document)-[:IN*]->(:Folder {k: 0}) WHERE d.k IN [398, 399]",
        "(:Folder {k: 0}) (()<-[:IN]-(y) WHERE y.k >= 0)+ (d:Document) WHERE d.k IN [398, 399]",
    ] {
        let text = format!("MATCH {pattern} SET d.isSeen = true RETURN count(d)");
        let (rows, passed) = runner.search(&text);
        assert_eq!(rows, runner.rows("RETURN 2"), "{text}");
        assert!(passed < 50, "{text}: {passed}");
    }
    // It is the same path from either end.
    let [down, up] = [
        ("(f)<-[rs:IN*]-(d)", "nodes(p), rs"),
        ("(d)-[rs:IN*]->(f)", "reverse(nodes(p)), reverse(rs)"),
    ]
    .map(|(walk, columns)| {
        runner.search(&format!(
            "MATCH (f:Folder {{k: 0}}), (d:Document {{k: 399}}) MATCH p = {walk} RETURN {columns}"
        ))
    });
    assert_eq!((down.0.len(), &down), (1, &up));
}

#[test]
fn a_permission_is_checked_without_pairing_groups_and_folders() {
    let runner = office();
    let text = "MATCH (u:User {k: 199}), (d:Document)
        WHERE EXISTS { (u)-[:MEMBER*]->()-[:READS]->()<-[:IN*]-(d) } RETURN count(d)";
    // The user is in six groups, whose folders have no other folders.
    let (rows, most) = runner.profile(text);
    assert_eq!(rows, runner.rows("RETURN 60"));
    assert!(most < 6 * DOCUMENTS, "{most}");

    let text = "MATCH (:User {k: 199})-[:MEMBER*]->()-[:READS]->()<-[:IN*]-(d) SET d.isSeen = true RETURN count(d)";
    assert_eq!(runner.profile(text), (runner.rows("RETURN 60"), 60));
}

/// Each of the two nodes of a level leads to both of the next, so the trails double with each.
#[test]
fn whether_a_longer_way_leads_to_a_node_is_told_without_all_trails() {
    let runner = Runner::new(&[
        "UNWIND range(0, 31) AS i CREATE (:P {i: i})",
        "MATCH (a:P), (b:P) WHERE b.i / 2 = a.i / 2 + 1 CREATE (a)-[:NEEDS]->(b)",
        // So many lead to the end that the distances to it are of no use.
        "MATCH (a:P {i: 0}) CREATE (a)-[:NEEDS]->(b:End) FOREACH (i IN range(1, 50000) | CREATE ()-[:NEEDS]->(b))",
    ]);
    let text =
        "MATCH (a:P {i: 0})-[:NEEDS]->(b:End) WHERE NOT (a)-[:NEEDS*2..]->(b) RETURN collect(a.i)";
    let (rows, passed) = runner.search(text);
    assert_eq!(rows, runner.rows("RETURN [0]"));
    assert!(passed < 1_000, "{passed}");
}

#[test]
fn the_nodes_that_are_below_one_are_those_that_have_trails_to_it() {
    let runner = office();
    for (above, walk) in [(2, "*"), (20, "*0.."), (2, "*1..2"), (9999, "*")] {
        let pattern = format!("(d)-[:IN{walk}]->(:Folder {{k: {above}}})");
        let [together, counted] = [
            format!("EXISTS {{ {pattern} }}"),
            format!("COUNT {{ {pattern} }} > 0"),
        ]
        .map(|test| runner.rows(&format!("MATCH (d:Document|Folder) RETURN {test}")));
        assert_eq!(together, counted, "{pattern}");
    }
}

/// The searches of the first rows take too long to run together, and are given up in their midst.
#[test]
fn rows_that_are_far_from_a_node_are_asked_again_one_by_one() {
    let runner = Runner::new(&[
        "CREATE CONSTRAINT FOR (n:N) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 5999) AS i CREATE (:N {i: i})",
        "MATCH (a:N), (b:N {i: a.i + 1}) CREATE (a)-[:NEXT]->(b)",
    ]);
    let text = "MATCH (end:N {i: 5000}) WITH end SKIP 0 MATCH (a:N)
        RETURN sum(CASE WHEN EXISTS { (a)-[:NEXT*]->(end) } THEN 1 END), max(CASE WHEN EXISTS { (end)-[:NEXT*..300]->(a) } THEN a.i END)";
    assert_eq!(runner.rows(text), runner.rows("RETURN 5000, 5300"));
}

/// Nodes have no relationships, a few, or more than are read ahead; and some that the transaction has made or deleted.
#[test]
fn a_walk_gives_the_rows_of_single_steps_in_their_order() {
    for seed in 0..6 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut links = Vec::new();
        for from in 0..300 {
            let degree = [0, 0, 0, 1, 3, 9][random.random_range(0..6)];
            let degree = if from % 150 == 1 { 600 } else { degree };
            links.extend((0..degree).map(|_| [from, random.random_range(0..300)]));
        }
        let runner = Runner::new(&[
            "UNWIND range(0, 299) AS i CREATE (:N {i: i})",
            &format!(
                "UNWIND {links:?} AS link MATCH (a {{i: link[0]}}), (b {{i: link[1]}})
                 CREATE (a)-[:R {{w: (a.i + b.i) % 4}}]->(b)"
            ),
        ]);
        let start = "MATCH (a:N) WHERE a.i < 12 WITH a SKIP 0";
        let texts = [
            "MATCH (a)-[:R*3]->(b) RETURN a.i, b.i",
            "MATCH (a)-[:R]->()-[:R]->()-[:R]->(b) RETURN a.i, b.i",
            "MATCH (a)<-[:R*2 {w: 1}]-(b) RETURN a.i, b.i",
            "MATCH (a)<-[:R {w: 1}]-()<-[:R {w: 1}]-(b) RETURN a.i, b.i",
            "MATCH (a)-[:R*1..3]->(b) RETURN DISTINCT a.i, b.i ORDER BY a.i, b.i",
            "MATCH (a)-[:R*1..3]->(b) WITH a, b, count(*) AS trails RETURN a.i, b.i ORDER BY a.i, b.i",
        ]
        .map(|text| format!("{start} {text}"));
        let texts = texts.each_ref().map(String::as_str);
        let write =
            "MATCH (a)-[r {w: 2}]->(b) WHERE b.i % 5 = 0 DELETE r CREATE (b)-[:R {w: 1}]->(a)";
        for found in [
            texts.map(|text| runner.rows(text)),
            runner.rows_behind(write, texts),
        ] {
            for (pair, texts) in found.chunks(2).zip(texts.chunks(2)) {
                assert!(
                    !pair[0].is_empty() && pair[0] == pair[1],
                    "{seed}: {}",
                    texts[0]
                );
            }
        }
    }
}
