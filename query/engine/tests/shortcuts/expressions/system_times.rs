//! `system_from` and `system_to` of whole batches.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

const READS: [&str; 3] = [
    "MATCH (x:A) @ RETURN x.k, from, to",
    "MATCH (a:A)-[x]->() @ RETURN a.k, from, to",
    "MATCH (a:A)--(b) OPTIONAL MATCH (a)-[x {n: 1}]->() @ RETURN from, to",
];

/// For batches, and for each row by itself.
const TIMES: [&str; 2] = [
    "WITH *, system_from(x) AS from, system_to(x) AS to",
    "CALL (x) { WITH x LIMIT 1 RETURN system_from(x) AS from, system_to(x) AS to }",
];

/// Elements that each come of a commit of their own, and are changed in no order.
fn of_many_commits() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 699) AS k CALL (k) { CREATE (a:A {k: k})-[:R {n: k % 3}]->(:B) } IN TRANSACTIONS OF 1 ROW",
        "MATCH (a:A)-[r]->() WHERE a.k % 3 = 0 WITH * ORDER BY a.k * a.k % 701 CALL (a, r) { SET a.n = 1, r.n = 1 } IN TRANSACTIONS OF 1 ROW",
        "MATCH (a:A) WHERE a.k % 50 = 0 DETACH DELETE a",
    ])
}

#[test]
fn batches_have_the_times_of_their_elements() {
    let runner = of_many_commits();
    for write in [
        "RETURN 1",
        "MATCH (:A {k: 7})-[r]->() DELETE r VALID FROM date('2200-01-01')",
    ] {
        runner.rows(write);
        for time in ["", "AS OF VERSION 300", "AS OF VERSION 800"] {
            for read in READS {
                let [found, expected] =
                    TIMES.map(|times| runner.rows(&format!("{time} {}", read.replace('@', times))));
                assert!(found.len() >= 300 && found == expected, "{time} {read}");
            }
        }
        runner.graph.clear_images();
    }
    let reads = TIMES.map(|times| READS[0].replace('@', times));
    let write = "MATCH (a:A) WHERE a.k % 7 = 0 SET a.n = 2 CREATE (:A)";
    let [found, expected] = runner.rows_behind(write, reads.each_ref().map(String::as_str));
    assert!(found == expected);
}

#[test]
fn the_times_of_rows_and_elements_are_those_of_their_commits() {
    let runner = of_many_commits();
    let commits = runner.rows("CALL graph.versions(1, 700, null, true) YIELD time RETURN time");
    for text in [
        "AS OF VERSION 700 MATCH (a:A) RETURN system_from(a) ORDER BY a.k",
        "FOR SYSTEM_TIME BETWEEN 1 AND 700 MATCH (a:A) RETURN system_from() ORDER BY a.k",
    ] {
        assert!(runner.rows(text) == commits, "{text}");
    }
}

#[test]
fn a_scan_finds_a_page_once_and_reads_the_times_together() {
    let runner = of_many_commits();
    let text = "PROFILE MATCH (a:A) RETURN max(system_from(a))";
    for rows_max in [1_500, 300] {
        let steps = runner
            .run(text, &RunOptions::default())
            .unwrap()
            .1
            .profile
            .unwrap();
        let pages: u64 = steps.iter().map(|step| step.page_hits).sum();
        let rows: u64 = steps.iter().map(|step| step.store_reads).sum();
        assert!(pages < 20 && rows < rows_max, "{pages} pages, {rows} rows");
    }
}
