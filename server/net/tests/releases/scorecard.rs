//! What a check finds in recorded traffic.

use super::{DOUBLE, TOTAL, server, start};

/// The verdict on a change after some requests, with the measures that do not pass. Latency is not judged.
fn judged(change: &str, requests: usize, request: &str) -> String {
    let (_fixture, mut root, ana) = server();
    let mut ana = ana.with("receipt", true);
    ana.does(&vec![request; requests]);
    root.does(&[&start(change)]);
    let before = root.sees(TOTAL);
    let verdict = root.sees(
        "CALL release.check('shop', {minimum: 10, slowdown: 1e9}) YIELD verdict, measures \
         RETURN verdict, [it IN measures WHERE it.verdict <> 'pass' AND it.measure <> 'latency' | it.measure]",
    );
    assert_eq!(root.sees(TOTAL), before);
    verdict
}

#[test]
fn equal_forks_pass_if_there_is_enough_traffic() {
    assert_eq!(judged("CREATE (:Note)", 10, TOTAL), "pass, []");
    assert_eq!(
        judged("CREATE (:Note)", 9, TOTAL),
        "inconclusive, [requests]"
    );
}

#[test]
fn each_kind_of_regression_fails() {
    for (change, request, measure) in [
        (DOUBLE, TOTAL, "differing answers"),
        ("MATCH (i:Item) SET i.price = 'dear'", TOTAL, "errors"),
        (
            "REVOKE MATCH {*} ON GRAPH shop FROM clerk",
            TOTAL,
            "policy denials",
        ),
        (
            "UNWIND range(1, 200) AS id CREATE (:Item)",
            TOTAL,
            "rows scanned",
        ),
    ] {
        assert_eq!(
            judged(change, 10, request),
            format!("fail, [{measure}]"),
            "{change}"
        );
    }
}

#[test]
fn writes_are_tried_and_rolled_back() {
    let write = "MERGE (i:Item {id: 1}) SET i.price = i.price + 1 REMOVE i.name RETURN i.id";
    assert_eq!(judged("CREATE (:Note)", 10, write), "pass, []");
    let stricter = "MATCH (i:Item) SET i.name = 'n' + i.id; CREATE CONSTRAINT FOR (i:Item) REQUIRE i.name IS NOT NULL";
    assert_eq!(judged(stricter, 10, write), "fail, [errors]");
}
