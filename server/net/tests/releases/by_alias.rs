//! Releases of graphs that are only read.

use retrograph_bolt::message::request::Request;

use super::{DOUBLE, FORCE, GRAPHS, ROLLBACK, TOTAL, server, start};
use crate::fixture::run;
use crate::fixture::user::User;

#[test]
fn a_release_is_promoted_and_rolled_back_by_its_alias() {
    let (fixture, mut root, mut ana) = server();
    assert_eq!(root.sees(&start(DOUBLE)), "rehearsed");
    assert_eq!(ana.sees(TOTAL), "2100");
    assert!(
        User::of(&fixture, "ana")
            .on("shop-r1")
            .tries(TOTAL)
            .is_err()
    );
    root.is_refused(&start(DOUBLE), "promote or remove it");
    root.is_refused("CALL release.promote('shop')", "has not been checked");
    ana.is_refused(FORCE, "needs the action `admin`");

    assert_eq!(root.sees(FORCE), "promoted, alias");
    assert_eq!(ana.sees(TOTAL), "4200");
    assert_eq!(
        ana.sees("CALL flag.list() YIELD name, enabled"),
        "prices, true"
    );
    assert_eq!(root.sees(GRAPHS), "blue; g; shop-r1");
    User::of(&fixture, "root")
        .on("blue")
        .is_refused("CREATE (:Item)", "has taken the place");

    assert_eq!(root.sees(ROLLBACK), "rolled back");
    assert_eq!(ana.sees(TOTAL), "2100");
    assert_eq!(
        ana.sees("CALL flag.list() YIELD name, enabled"),
        "prices, false"
    );
    ana.does(&["CREATE (:Item {price: 1})"]);
}

#[test]
fn a_switch_never_loses_a_commit() {
    let (_fixture, mut root, mut ana) = server();
    root.does(&[&start(DOUBLE), FORCE]);
    ana.does(&["CREATE (:Item {price: 1})"]);
    root.is_refused(ROLLBACK, "would lose 1 commit");
    root.does(&["CALL release.rollback('shop', {way: 'in-place'})"]);
    assert_eq!(ana.sees(TOTAL), "2101");

    root.does(&[&start(DOUBLE)]);
    ana.does(&["CREATE (:Item {price: 1})"]);
    root.is_refused(
        "CALL release.promote('shop', {force: 'trial', way: 'alias'})",
        "would lose 1 commit",
    );
    assert_eq!(root.sees(FORCE), "promoted, in-place");
    assert_eq!(ana.sees(TOTAL), "4204");
}

#[test]
fn a_transaction_that_spans_the_switch_is_told_to_try_again() {
    let (_fixture, mut root, mut ana) = server();
    root.does(&[&start(DOUBLE)]);
    ana.client.begin(ana.extra.clone());
    ana.client
        .outcome(run("CREATE (:Item {price: 1})"))
        .unwrap();
    assert_eq!(root.sees(FORCE), "promoted, alias");
    ana.client.send(&[Request::Commit]);
    assert!(ana.client.failure().contains("TransientError"));
    ana.client.reset();
    assert_eq!(ana.sees(TOTAL), "4200");
}

#[test]
fn policies_and_views_go_with_the_candidate() {
    let (_fixture, mut root, mut ana) = server();
    root.does(&[
        "DENY TRAVERSE ON GRAPH blue FOR (i:Item) WHERE i.id > 10 TO clerk",
        "CREATE MATERIALIZED VIEW items AS MATCH (i:Item) RETURN i.price, count(*)",
        &start("DENY TRAVERSE ON GRAPH shop FOR (i:Item) WHERE i.id < 10 TO clerk"),
    ]);
    assert_eq!(ana.sees(TOTAL), "550");
    assert_eq!(root.sees(FORCE), "promoted, alias");
    assert_eq!(ana.sees(TOTAL), "100");
    assert_eq!(root.sees("SHOW VIEWS YIELD name"), "items");
    root.does(&[ROLLBACK]);
    assert_eq!(ana.sees(TOTAL), "550");
}

#[test]
fn a_change_that_is_wrong_leaves_nothing_behind() {
    let (_fixture, mut root, mut ana) = server();
    for (change, reason) in [
        (
            format!("{DOUBLE};\nRETURN 1 / 0"),
            "line 2 of the change has failed",
        ),
        ("MATCH (".to_owned(), "line 1 of the change"),
        ("DROP DATABASE g".to_owned(), "changes one graph"),
        (
            "DENY READ {price} ON GRAPH g TO clerk".to_owned(),
            "must name that graph",
        ),
        (
            "CALL role.grant('clerk', 'g', ['read'])".to_owned(),
            "changes one graph",
        ),
    ] {
        root.is_refused(&start(&change), reason);
        assert_eq!(root.sees(GRAPHS), "blue; g");
    }
    assert_eq!(ana.sees(TOTAL), "2100");
    root.does(&[&start(DOUBLE), "CALL release.remove('shop')"]);
    assert_eq!(root.sees(GRAPHS), "blue; g");
}

#[test]
fn a_graph_that_an_interrupted_switch_has_frozen_takes_commits_again() {
    let (fixture, mut root, mut ana) = server();
    root.sees(&start(DOUBLE));
    let interrupt = "MATCH (r:Release), (g:Graph {name: 'blue'}) SET r.state = 'promoting', r.way = 'alias', g.frozen = 'a switch'";
    let by = retrograph_graph::CommitInfo::default();
    fixture
        .database
        .change_records(&by, |records| records.run(interrupt, []))
        .unwrap();
    retrograph_release::thaw_abandoned(&fixture.database).unwrap();
    assert_eq!(root.sees("CALL release.list() YIELD state"), "rehearsed");
    root.on("blue").sees("CREATE (:Note)");
    assert_eq!(ana.sees(TOTAL), "2100");
}
