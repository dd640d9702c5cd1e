//! What a tenant, an auditor or a user with one narrow right must not learn by a side way.

use crate::fixture::user::{PASSWORD, User};
use crate::fixture::{Fixture, ask_users};

/// The graph `g` with a secret, which belongs to `acme`. So do `ana` and the auditor `aud`, while `gus` audits `globex`, and `max`
/// reads in the default tenant.
fn server() -> (Fixture, User) {
    let fixture = Fixture::with_database(|database, options| {
        let users = [
            ("root", "admin"),
            ("ana", "editor"),
            ("aud", "auditor"),
            ("gus", "auditor"),
            ("max", "reader"),
        ];
        ask_users(database, options, PASSWORD, &users);
    });
    let mut root = User::of(&fixture, "root").on("g");
    root.does(&[
        "CREATE (:Person {id: 1, code: 'SECRET-1'}), (:Person {id: 2, code: 'SECRET-1'})",
        "CALL tenant.create('acme')",
        "CALL tenant.create('globex')",
        "CALL tenant.assignGraph('acme', 'g')",
        "CALL tenant.assignUser('acme', 'ana')",
        "CALL tenant.assignUser('acme', 'aud')",
        "CALL tenant.assignUser('globex', 'gus')",
    ]);
    (fixture, root)
}

#[test]
fn a_fork_and_a_restored_graph_stay_with_their_tenant() {
    let (fixture, mut root) = server();
    root.does(&[
        "CALL graph.fork('g', 'copy')",
        "CALL graph.fork('copy', 'second')",
    ]);
    for graph in ["copy", "second"] {
        assert_eq!(
            User::of(&fixture, "ana")
                .on(graph)
                .sees("MATCH (n) RETURN count(n)"),
            "2"
        );
        assert!(
            User::of(&fixture, "max")
                .on(graph)
                .tries("MATCH (n) RETURN n")
                .is_err()
        );
    }
}

#[test]
fn a_graph_that_is_shared_for_reading_is_not_open_to_the_auditors_of_the_other_tenant() {
    let (fixture, mut root) = server();
    root.does(&[
        "GRANT ROLE reader TO gus",
        "CALL tenant.grant('globex', 'g', ['read'])",
    ]);
    User::of(&fixture, "ana")
        .on("g")
        .with("receipt", true)
        .sees("RETURN 'my question'");
    let mut gus = User::of(&fixture, "gus").on("g");
    let asked =
        "CALL graph.receipts() YIELD query WHERE query CONTAINS 'my question' RETURN count(*)";
    assert_eq!(gus.sees(asked), "0");
    for text in [
        "CALL graph.verify('job')",
        "CALL graph.proveProperty('n:1', 'code')",
    ] {
        gus.is_refused(text, "audit");
    }
    root.does(&["CALL tenant.grant('globex', 'g', ['read', 'audit'])"]);
    assert_eq!(gus.sees(asked), "1");
}

#[test]
fn an_auditor_sees_the_changes_that_concern_their_tenant_whoever_made_them() {
    let (fixture, mut root) = server();
    root.does(&[
        "CREATE DATABASE h",
        "CALL tenant.assignGraph('globex', 'h')",
        "GRANT ROLE reader TO ana",
        "GRANT ROLE editor TO max",
        "CALL graph.fork('g', 'copy')",
        "DROP DATABASE copy",
    ]);
    let seen = |name, graph| {
        User::of(&fixture, name)
            .on(graph)
            .sees("CALL audit.changes(4) YIELD activity")
    };
    let (own, other) = (seen("aud", "g"), seen("gus", "h"));
    assert!(
        own.contains("`ana`") && own.contains("drop graph `copy`") && !own.contains("`max`"),
        "{own}"
    );
    root.does(&[
        "GRANT ROLE auditor TO max",
        "CREATE DATABASE m",
        "CALL graph.fork('g', 'third')",
    ]);
    let of_main = seen("max", "m");
    assert!(
        of_main.contains("`max`") && !of_main.contains("`third`"),
        "{of_main}"
    );
    assert!(
        other.contains("`gus`") && !other.contains("`ana`") && !other.contains("`copy`"),
        "{other}"
    );
}

#[test]
fn a_constraint_that_fails_shows_no_value_to_a_user_who_may_not_read() {
    let (fixture, mut root) = server();
    root.does(&[
        "CREATE ROLE designer",
        "CALL role.grant('designer', 'g', ['schema'])",
        "REVOKE ROLE editor FROM ana",
        "GRANT ROLE designer TO ana",
    ]);
    for rule in ["IS UNIQUE", "IS :: INTEGER"] {
        let text = format!("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.code {rule}");
        let refusal = User::of(&fixture, "ana").on("g").tries(&text).unwrap_err();
        assert!(
            !refusal.contains("SECRET") && !refusal.contains("Forbidden"),
            "{refusal}"
        );
        root.is_refused(&text, "SECRET-1");
    }
}

#[test]
fn refactoring_does_not_destroy_a_property_that_the_caller_cannot_see() {
    let (fixture, mut root) = server();
    root.does(&[
        "MATCH (a {id: 1}), (b {id: 2}) CREATE (b)-[:PAID {code: 'SECRET-2'}]->(a)",
        "CREATE ROLE blind",
        "GRANT ROLE blind TO ana",
        "DENY READ {code} ON GRAPH g TO blind",
    ]);
    for call in [
        "mergeNodes([a, b]) YIELD node",
        "setType(r, 'GAVE') YIELD output",
        "invert(r) YIELD output",
        "to(r, b) YIELD output",
        "rename.type('PAID', 'GAVE') YIELD total",
    ] {
        let text = format!("MATCH (a {{id: 1}})<-[r]-(b) CALL apoc.refactor.{call} RETURN 1");
        User::of(&fixture, "ana")
            .on("g")
            .is_refused(&text, "Forbidden");
        assert_eq!(
            root.sees("MATCH ()-[r]->() RETURN r.code"),
            "SECRET-2",
            "{call}"
        );
        assert_eq!(
            root.sees("MATCH (n) RETURN count(n) = count(n.code)"),
            "true",
            "{call}"
        );
    }
}

#[test]
fn a_tool_of_an_administrator_reads_one_graph_and_administers_nothing() {
    let (fixture, mut root) = server();
    root.does(&["CREATE DATABASE other"]);
    let mut tool = User::of(&fixture, "root").on("g").with("as_tool", true);
    assert_eq!(tool.sees("MATCH (n) RETURN count(n)"), "2");
    assert_eq!(tool.sees("SHOW DATABASES YIELD name"), "g");
    for text in [
        "DROP DATABASE other",
        "CREATE USER x SET PASSWORD 'long enough password'",
        "CALL graph.compare('g', 'other')",
        "CALL audit.changes()",
        "CALL apoc.cypher.doIt('CALL graph.drop(\"other\")', {})",
    ] {
        assert!(tool.tries(text).is_err(), "{text}");
    }
    assert_eq!(
        root.sees("SHOW DATABASES YIELD name WHERE name = 'other'"),
        "other"
    );
}

#[test]
fn a_tool_does_not_escape_the_policies_of_its_administrator() {
    let (fixture, mut root) = server();
    root.does(&[
        "CREATE ROLE blind",
        "DENY READ {code} ON GRAPH g TO blind",
        "GRANT ROLE admin, blind TO max",
    ]);
    let mut tool = User::of(&fixture, "max").on("g").with("as_tool", true);
    assert_eq!(
        tool.sees("MATCH (n) RETURN count(n), count(n.code)"),
        "2, 0"
    );
    tool.is_refused("CREATE DATABASE other", "a tool may not");
}
