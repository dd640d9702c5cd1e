//! Personal properties where they meet indexes, transactions, policies, forks, imports and exports.

use std::sync::Arc;

use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph};

use crate::support::{DECLARE, Site, contains};

#[test]
fn a_declaration_needs_a_keyring_outside_the_data_directory() {
    let site = Site::bare();
    site.refuses(None, "g", DECLARE, "retrograph keyring create");
    assert!(
        site.configure("create", "data/keys")
            .unwrap_err()
            .contains("outside the data directory")
    );
    site.refuses(None, "g", DECLARE, "retrograph keyring create");
    site.configure("create", "keys").unwrap();
    assert!(
        site.configure("create", "other")
            .unwrap_err()
            .contains("has a keyring already")
    );
    site.owner("g", DECLARE);
    site.refuses(None, "system", DECLARE, "");
    assert_eq!(
        site.owner("g", "SHOW PERSONAL CONSTRAINTS YIELD name, type"),
        "email,NODE_PROPERTY_PERSONAL"
    );
}

#[test]
fn no_index_or_constraint_reads_a_sealed_value() {
    let site = Site::with_people();
    for rule in [
        "CREATE INDEX FOR (p:Person) ON (p.email)",
        "CREATE INDEX FOR (p:Person) ON (p.id, p.email)",
        "CREATE FULLTEXT INDEX f FOR (p:Company|Person) ON EACH [p.email]",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.email IS UNIQUE",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.email IS :: STRING",
    ] {
        site.refuses(None, "g", rule, "can have no index");
    }
    site.owner(
        "g",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.email IS NOT NULL",
    );
    site.refuses(
        None,
        "g",
        "MATCH (p:Person {id: 1}) REMOVE p.email",
        "Person.email",
    );
    // The same property of another label may be indexed, as long as no node has both.
    site.owner(
        "g",
        "CREATE CONSTRAINT company FOR (c:Company) REQUIRE c.email IS UNIQUE",
    );
    site.owner("g", "CREATE (:Company {email: 'office@example.org'})");
    site.refuses(
        None,
        "g",
        "MATCH (p:Person {id: 1}) SET p:Company",
        "`company` indexes",
    );
    site.refuses(
        None,
        "g",
        "CREATE (:Person:Company {email: 'both@example.org'})",
        "`company` indexes",
    );
    site.refuses(
        None,
        "g",
        "CREATE CONSTRAINT FOR (c:Company) REQUIRE c.email IS PERSONAL",
        "can have no index",
    );
    site.owner("g", "MATCH (p:Person {id: 1}) SET p:Customer");
    site.refuses(
        None,
        "g",
        "CREATE INDEX customer FOR (c:Customer) ON (c.email)",
        "`customer` indexes",
    );
}

#[test]
fn an_equality_is_a_seek_and_two_merges_of_one_value_conflict() {
    let site = Site::with_people();
    let (engine, graph) = (site.database.engine(), site.database.graph("g").unwrap());
    site.owner(
        "g",
        "UNWIND range(10, 2000) AS id CREATE (:Person {id: id, email: 'q' + id})",
    );
    let (none, options) = (Parameters::new(), RunOptions::default());
    let explained = engine.run(
        &graph,
        "EXPLAIN MATCH (p:Person {email: 'q77'}) RETURN p.id",
        &none,
        &options,
        &mut Collected::default(),
    );
    assert!(explained.unwrap().plan.unwrap().contains("Seek"));
    let merged = ["new", "new", "other"].map(|email| {
        let open = engine.begin(&graph, RunOptions::default()).unwrap();
        engine
            .run_in(
                &open,
                &format!("MERGE (:Person {{email: '{email}'}})"),
                &none,
                &options,
                &mut Collected::default(),
            )
            .unwrap();
        open
    });
    assert_eq!(
        merged.map(|open| open.commit().is_ok()),
        [true, false, true]
    );
}

#[test]
fn a_policy_can_hide_a_personal_property_but_not_depend_on_it() {
    let site = Site::with_people();
    for text in [
        "CREATE ROLE analyst",
        "CALL role.allow('analyst', 'g', ['read', 'write'])",
        "DENY READ {email} ON GRAPH g FOR (p:Person) WHERE p.id = 2 TO analyst",
    ] {
        site.user("root", text);
    }
    site.add_user("ana", &["analyst"]);
    let ask = |text| site.ask(Some("ana"), "g", text).unwrap();
    assert_eq!(
        ask("MATCH (p:Person) RETURN p.email ORDER BY p.id"),
        "p1@example.org;null;p3@example.org"
    );
    assert_eq!(
        ask("UNWIND [1, 2] AS id MATCH (p:Person {email: 'p' + id + '@example.org'}) RETURN p.id"),
        "1"
    );
    ask("MATCH (p:Person) SET p = {id: p.id} WITH p WHERE p.id = 1 SET p.email = 'changed'");
    assert_eq!(site.emails("g"), "changed;p2@example.org;null");
    assert!(!site.stores("g", "changed"));
    let denial = |key| {
        format!("DENY TRAVERSE ON GRAPH g FOR (p:Person) WHERE p.{key} = 'changed' TO analyst")
    };
    site.refuses(
        Some("root"),
        "system",
        &denial("email"),
        "cannot test a personal property",
    );
    site.user("root", &denial("town"));
    site.refuses(
        None,
        "g",
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.town IS PERSONAL",
        "tests it",
    );
    site.owner(
        "g",
        "CREATE CONSTRAINT FOR (o:Office) REQUIRE o.town IS PERSONAL",
    );
}

#[test]
fn existing_values_are_sealed_when_they_are_written_again_and_an_erasure_redacts_their_past() {
    let site = Site::new();
    site.owner("g", "CREATE (:Person {id: 1, email: 'old@example.org'})");
    site.owner("g", DECLARE);
    assert_eq!(
        site.owner(
            "g",
            "MATCH (p:Person {email: 'old@example.org'}) RETURN p.id"
        ),
        "1"
    );
    site.owner(
        "g",
        "MATCH (p:Person) CALL (p) { SET p.email = p.email } IN TRANSACTIONS",
    );
    let erased = site.user(
        "root",
        "CALL erasure.request('g', 'MATCH (p) RETURN p') YIELD state, erases, keeps",
    );
    assert_eq!(erased, "final,[email],[id]");
    assert_eq!(site.emails("g"), "null");
    assert_eq!(
        site.owner("g", "AS OF VERSION 1 MATCH (p) RETURN p.email"),
        "null"
    );
}

#[test]
fn nothing_that_brings_a_value_back_writes_it_in_plain_or_under_another_key() {
    let site = Site::with_people();
    site.owner("g", "MATCH (p:Person {id: 1}) REMOVE p.email");
    site.owner("g", "MATCH (p:Person {id: 2}) DELETE p");
    site.owner(
        "g",
        "MATCH (p:Person {id: 3}) REMOVE p:Person SET p = properties(p)",
    );
    site.owner("g", "MATCH (p {id: 3}) SET p:Person");
    site.owner("system", "CALL graph.fork('g', 'early', 2)");
    site.owner("g", "CALL graph.restoreAll(2) YIELD id RETURN count(id)");
    for graph in ["g", "early"] {
        assert_eq!(
            site.emails(graph),
            "p1@example.org;p2@example.org;p3@example.org"
        );
        assert!(!site.stores(graph, "@example.org"));
    }
    let graph = site.database.graph("g").unwrap();
    for id in 0..3 {
        assert_eq!(
            graph
                .subject(retrograph_graph::ids::NodeId(id).into())
                .unwrap()
                .keys
                .len(),
            1
        );
    }
    // The key of a value that only the fork has sealed is found through the element that both graphs share.
    site.owner("g", "CREATE (:Person {id: 4})");
    site.owner("system", "CALL graph.fork('g', 'late')");
    for graph in ["g", "late"] {
        site.owner(
            graph,
            "MATCH (p:Person {id: 4}) SET p.email = 'p4@example.org'",
        );
        site.owner(graph, "CREATE (:Person {id: 5, email: 'p5@example.org'})");
    }
    [2, 4, 5]
        .into_iter()
        .for_each(|id| assert_eq!(site.erase("g", id), "final,[]"));
    assert_eq!(site.emails("early"), "p1@example.org;null;p3@example.org");
    assert_eq!(
        site.emails("late"),
        "p1@example.org;null;p3@example.org;null;p5@example.org"
    );
}

#[test]
fn a_bulk_load_seals_and_is_searched() {
    let site = Site::with_people();
    let graph = site.database.graph("g").unwrap();
    assert_eq!(
        site.owner("g", "MATCH (p:Person {email: 'loaded'}) RETURN count(p)"),
        "0"
    );
    let mut loader = graph.bulk().unwrap();
    let (label, keys) = (
        loader.label_id("Person"),
        ["id", "email"].map(|name| loader.key_id(name)),
    );
    loader
        .create_node(
            &[label],
            vec![(keys[0], Value::Int(9)), (keys[1], "loaded".into())],
        )
        .unwrap();
    loader.commit(CommitInfo::default()).unwrap();
    assert_eq!(
        site.owner("g", "MATCH (p:Person {email: 'loaded'}) RETURN p.id"),
        "9"
    );
    assert!(!site.stores("g", "loaded"));
    graph.verify().unwrap();
}

#[test]
fn exports_have_plain_values_and_declare_them_before_the_data() {
    let site = Site::with_people();
    site.erase("g", 2);
    let read = site.database.graph("g").unwrap().read_latest();
    for export in [
        retrograph_ingest::export::export_jsonl,
        retrograph_ingest::export::export_history,
        retrograph_ingest::export::export_times,
    ] {
        let mut out = Vec::new();
        assert_eq!(export(&read, &mut out).unwrap().schema, 1);
        assert!(contains(
            out.split(|byte| *byte == b'\n').next().unwrap(),
            "IS PERSONAL"
        ));
        assert!(
            contains(&out, "p1@example.org") && !contains(&out, "p2@") && !contains(&out, "sealed")
        );
    }
}

#[test]
fn the_salt_of_an_import_is_gone_after_an_erasure_in_the_family_only() {
    let site = Site::with_people();
    site.owner("system", "CALL graph.fork('g', 'fork')");
    site.database.create_graph("other").unwrap();
    site.owner("other", DECLARE);
    let salts = || {
        ["g", "fork", "other"]
            .map(|name| site.database.graph(name).unwrap())
            .each_ref()
            .map(|graph: &Arc<Graph>| graph.erasable_salt().unwrap().unwrap())
    };
    let before = salts();
    site.erase("fork", 1);
    assert_eq!(
        Vec::from_iter(
            before
                .iter()
                .zip(salts())
                .map(|(before, after)| *before == after)
        ),
        [false, false, true]
    );
}

#[test]
fn no_materialised_view_keeps_a_personal_value() {
    let site = Site::new();
    site.owner("g", DECLARE);
    let (emails, counts) = (
        "MATCH (p:Person) RETURN p.email",
        "MATCH (p:Person) RETURN p, count(*)",
    );
    site.owner("g", &format!("CREATE MATERIALIZED VIEW early AS {emails}"));
    site.owner("g", "CREATE (:Person {id: 1, email: 'ann@example.org'})");
    site.owner("g", &format!("CREATE MATERIALIZED VIEW people AS {counts}"));
    for query in [
        emails,
        "MATCH (p:Person {email: 'ann@example.org'}) RETURN p",
        "MATCH (p:Person) RETURN properties(p)",
    ] {
        site.refuses(
            None,
            "g",
            &format!("CREATE MATERIALIZED VIEW late AS {query}"),
            "personal property",
        );
    }
    assert_eq!(site.owner("g", emails), "ann@example.org");
    assert_eq!(
        site.owner(
            "g",
            "SHOW VIEWS YIELD state, hits WHERE (hits > 0) = (state = 'ready') RETURN state"
        ),
        "set aside;ready"
    );
    site.erase("g", 1);
    assert_eq!(site.owner("g", emails), "null");
}
