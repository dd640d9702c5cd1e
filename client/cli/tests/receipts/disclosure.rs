//! Showing a part and no more.

use std::fs;

use crate::receipts::{asked, refuses_changes, run, verify};

#[test]
fn a_row_has_its_place_if_the_query_leaves_no_choice() {
    let retrograph = asked();
    for (order, has_place) in [("name DESC, size", true), ("name DESC", false)] {
        let text =
            format!("MATCH (p) RETURN p.name AS name, size(p.name) AS size ORDER BY {order}");
        retrograph
            .run(&["query", "g", &text, "--receipt", "s.cose"])
            .success();
        run(&retrograph, "disclose s.cose --row 3 --to row.proof").success();
        let shown = verify(&retrograph, "s.cose --row row.proof --output csv").success();
        assert!(shown.contains("Ada"), "{shown}");
        assert_eq!(shown.contains("place,3 of 3"), has_place, "{shown}");
        assert!(run(&retrograph, "replay s.cose").err.contains("identical"));
    }
}

#[test]
fn a_property_is_proven_without_the_rest_of_its_commit() {
    let retrograph = asked();
    let text = "MATCH (a {name: 'Ada'}), (b {name: 'Bob'}) SET a.name = 'Adele', a.secret = 'hidden' \
                CREATE (a)-[:KNOWS {since: 1843}]->(b)";
    retrograph.query(text).success();
    let disclose = |what: &str| {
        run(
            &retrograph,
            &format!("disclose --graph g --to p.proof {what}"),
        )
    };
    for (what, expected) in [
        (
            "--element r:0 --property since",
            ["version,2", "element,r:0", "value,1843"],
        ),
        (
            "--element n:0 --property name --as-of-version 1",
            ["version,1", "property,name", "Ada"],
        ),
        (
            "--element n:0 --property name",
            ["version,2", "property,name", "Adele"],
        ),
    ] {
        disclose(what).success();
        let shown = verify(&retrograph, "--property p.proof --output csv").success();
        assert!(expected.iter().all(|fact| shown.contains(fact)), "{shown}");
    }
    let proof = fs::read(retrograph.directory().join("p.proof")).expect("it was written");
    assert!(!String::from_utf8_lossy(&proof).contains("hidden"));
    refuses_changes(&retrograph, "--property ", "p.proof");
    for what in [
        "--element n:1 --property secret",
        "--element n:99 --property name",
        "--element n:0 --property nothing",
    ] {
        assert!(disclose(what).failure(1).contains("has no property"));
    }
    assert!(
        disclose("--element Ada --property name")
            .failure(1)
            .contains("no id of an element")
    );
}
