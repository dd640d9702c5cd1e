//! Releases of graphs that are written.

use super::{DOUBLE, FORCE, GRAPHS, ROLLBACK, TOTAL, server, start};

const RULES: &str = "SHOW INDEXES YIELD name WHERE name STARTS WITH 'by' RETURN name ORDER BY name";

#[test]
fn data_schema_and_policies_are_changed_and_undone_around_the_commits_of_clients() {
    let (_fixture, mut root, mut ana) = server();
    let change = format!(
        "{DOUBLE}; DROP INDEX by_price; CREATE CONSTRAINT by_id FOR (i:Item) REQUIRE i.id IS UNIQUE; \
         DENY TRAVERSE ON GRAPH shop FOR (i:Item) WHERE i.price > 100 TO clerk"
    );
    root.does(&[
        "CREATE INDEX by_price FOR (i:Item) ON (i.price)",
        &start(&change),
    ]);
    ana.does(&["CREATE (:Item {id: 21, price: 1})"]);
    assert_eq!(root.sees(FORCE), "promoted, in-place");
    assert_eq!(
        [
            root.sees(TOTAL),
            ana.sees(TOTAL),
            root.sees(RULES),
            root.sees(GRAPHS)
        ],
        ["4202", "302", "by_id", "blue; g"]
    );

    ana.does(&["CREATE (:Item {id: 22, price: 5})"]);
    assert_eq!(root.sees(ROLLBACK), "rolled back");
    assert_eq!([ana.sees(TOTAL), root.sees(RULES)], ["2106", "by_price"]);
}

#[test]
fn a_change_that_fails_only_in_the_live_graph_is_undone() {
    let (_fixture, mut root, mut ana) = server();
    root.does(&[&start(&format!(
        "{DOUBLE}; CREATE CONSTRAINT by_id FOR (i:Item) REQUIRE i.id IS UNIQUE"
    ))]);
    ana.does(&["CREATE (:Item {id: 1, price: 1})"]);
    root.is_refused(FORCE, "the graph is as it was");
    assert_eq!([ana.sees(TOTAL), root.sees(RULES)], ["2101", ""]);
    assert_eq!(root.sees("CALL release.list() YIELD state"), "rehearsed");
}

#[test]
fn a_rollback_does_not_overwrite_what_a_client_has_written() {
    let (_fixture, mut root, mut ana) = server();
    root.does(&[
        &start(DOUBLE),
        "CALL release.promote('shop', {force: 'trial', way: 'in-place'})",
    ]);
    ana.does(&["MATCH (i:Item {id: 1}) SET i.price = 21"]);
    root.is_refused(ROLLBACK, "nothing was changed");
    assert_eq!(ana.sees(TOTAL), "4201");
    assert_eq!(root.sees("CALL release.list() YIELD state"), "promoted");
}

#[test]
fn consecutive_queries_are_one_commit_unless_one_commits_by_itself() {
    let (_fixture, mut root, _) = server();
    let change = "CREATE (:Note); MATCH (n:Note) SET n.transactions = 'apoc.periodic.iterate'; CREATE (:Note); \
        MATCH (n:Note) CALL (n) { SET n.seen = true } IN TRANSACTIONS OF 1 ROW";
    root.does(&[&start(change), FORCE]);
    assert_eq!(
        root.sees("CALL graph.versions() YIELD version RETURN max(version)"),
        "4"
    );
}
