//! Hash joins.

use retrograph_engine::RunOptions;

use super::{Runner, most_rows};

const NODES: [&str; 3] = [
    "UNWIND range(0, 299) AS i CREATE (:N {i: i, k: i % 100, s: 'Name' + i % 150})",
    "UNWIND [7.0, '7', [7], [7.0], 0.0 / 0.0, -0.0, null] AS k CREATE (:N:Odd {i: -1, k: k, s: 1})",
    "MATCH (n:N) WHERE n.i % 9 = 0 SET n.k = n.k + 1",
];

/// A query with the conditions between `<<` and `>>` as they are, and hidden in an expression.
fn spellings(text: &str) -> [String; 2] {
    [("", ""), ("coalesce(", ", false)")]
        .map(|(open, close)| text.replace("<<", open).replace(">>", close))
}

#[test]
fn a_join_gives_the_rows_of_the_scan_in_their_order() {
    let runner = Runner::new(&NODES);
    for rest in [
        "MATCH (b:N) WHERE <<b.k = a.k>> RETURN id(a), id(b)",
        "MATCH (b) WHERE <<a.i < b.i AND a <> b AND a.k = b.k>> RETURN id(a), id(b)",
        "MATCH (b:N) WHERE <<b.i % 2 = a.i % 2 AND b.s = a.s>> RETURN id(a), id(b)",
        "MATCH (b:N) WHERE <<b.i >= 0 AND toLower(b.s) = 'name' + a.i>> RETURN id(a), id(b)",
        "OPTIONAL MATCH (b:N) WHERE <<b.k = a.i>> RETURN id(a), id(b)",
        "RETURN EXISTS { (b:N) WHERE <<b.k = a.i>> }",
        "CALL (a) { MATCH (b:N) WHERE <<b.k = a.i>> RETURN max(b.i) AS last } RETURN last",
        "CALL (a) { AS OF VERSION 1 MATCH (b:N) WHERE <<b.k = a.k>> RETURN b } RETURN id(a), b.i",
    ] {
        let [joined, scanned] =
            spellings(&format!("MATCH (a:N) {rest}")).map(|text| runner.profile(&text));
        assert_eq!(joined.0, scanned.0, "{rest}");
        assert!(
            !joined.0.is_empty() && joined.1 * 10 < scanned.1,
            "{rest}: {}",
            joined.1
        );
    }
}

#[test]
fn a_join_fails_where_the_scan_does() {
    let runner = Runner::new(&NODES);
    for (rest, is_answered) in [
        ("<<b.i = 200 / (200 - i)>> RETURN b.i", false),
        ("<<b.i = 200 / (200 - i)>> RETURN b.i LIMIT 150", true),
        (
            "<<b.i < 200 / (200 - i) AND b.s = 'Name' + i>> RETURN b.i",
            false,
        ),
        ("<<b.i = i AND toLower(b.s) = 'name' + i>> RETURN b.i", true),
        (
            "<<b.i = 200 - i AND toLower(b.s) = 'name' + i>> RETURN b.i",
            false,
        ),
    ] {
        let texts = spellings(&format!(
            "UNWIND range(0, 299) AS i MATCH (b:N) WHERE {rest}"
        ));
        let [joined, scanned] = texts.map(|text| {
            runner
                .run(&text, &RunOptions::default())
                .ok()
                .map(|(rows, _)| rows)
        });
        assert_eq!(joined, scanned, "{rest}");
        assert_eq!(joined.is_some(), is_answered, "{rest}");
    }
}

#[test]
fn a_join_sees_the_writes_that_a_seek_does() {
    let find = "MATCH (n:N {k: i * 7 % 130})";
    for write in [
        "MERGE (n:N {k: i % 170}) ON CREATE SET n.i = i ON MATCH SET n.i = n.i + 1".to_owned(),
        "MERGE (n:N {k: i % 170}) ON MATCH SET n.k = i * 7 % 170".to_owned(),
        "MERGE (n:N {k: i % 170}) SET n.k = i * 7 % 170".to_owned(),
        "FOREACH (k IN [i, i + 1] | MERGE (n:N {k: k % 170}) SET n.k = k * 7 % 170)".to_owned(),
        "MERGE (n:N {k: i % 170}) VALID FROM date('1990-01-01')".to_owned(),
        "MERGE (n:N {k: i % 70}) VALID FROM date({year: 1990 - i / 100})".to_owned(),
        format!("{find} SET n.k = i % 130"),
        format!("CALL (i) {{ {find} SET n.k = (n.i + i) % 130 }}"),
        format!("CALL (i) {{ {find} REMOVE n:N CREATE (:N {{i: n.i, k: (n.i + i) % 130}}) }}"),
        format!("CALL (i) {{ {find} CREATE (:N {{i: n.i, k: (n.i + i) % 130}}) DELETE n }}"),
        format!("CALL (i) {{ {find} SET n.k = (n.i + i) % 130 }} IN TRANSACTIONS OF 100 ROWS"),
    ] {
        let [joined, sought] = ["RETURN 1", "CREATE INDEX FOR (n:N) ON (n.k)"].map(|index| {
            let runner = Runner::new(&[index, NODES[0]]);
            let (_, most) = runner.profile(&format!("UNWIND range(0, 399) AS i {write}"));
            assert!(most < 20_000, "{write}: {most}");
            runner.rows("MATCH (n) RETURN n:N AS is, n.i, n.k ORDER BY is, n.i, n.k")
        });
        assert_eq!(joined, sought, "{write}");
    }
}

#[test]
fn without_memory_for_a_table_the_scan_goes_on() {
    let runner = Runner::new(&NODES);
    let text = "PROFILE MATCH (a:N) MATCH (b:N {k: a.k}) RETURN count(*)";
    let options = RunOptions {
        memory_bytes_max: Some(8_000),
        ..RunOptions::default()
    };
    let (rows, summary) = runner.run(text, &options).unwrap();
    assert_eq!((rows, most_rows(&summary)), (runner.rows(text), 307 * 307));
}

#[test]
fn duplicates_are_joined_though_an_index_has_their_order() {
    let runner = Runner::new(&["CREATE INDEX FOR (n:N) ON (n.i)", NODES[0]]);
    let (rows, most) =
        runner.profile("MATCH (a:N), (b:N) WHERE a.i < b.i AND a.s = b.s RETURN a.i");
    assert_eq!(rows.len(), 150);
    assert!(most < 5_000, "{most}");
}
