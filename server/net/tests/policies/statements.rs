//! The statements that make policies, and what users see and may change under them.

use super::{ALL, ALLOWED, DENIALS, NAMES, User, server};
use crate::fixture::run;

#[test]
fn denials_hide_from_their_role_until_they_are_revoked() {
    let (fixture, mut root) = server();
    let mut ana = User::of(&fixture, "ana");
    assert_eq!(ana.sees(NAMES), ALL);
    root.does(&DENIALS);
    root.does(&DENIALS);
    assert_eq!(ana.sees(NAMES), ALLOWED);
    assert_eq!(
        ana.sees("MATCH (p:Person) RETURN p.passport, COUNT { (p)--() }"),
        "null, 1"
    );
    assert_eq!(ana.sees(&format!("AS OF VERSION 1 {NAMES}")), ALLOWED);
    assert_eq!(User::of(&fixture, "aud").sees(NAMES), ALL);
    assert_eq!(
        User::of(&fixture, "root").with("purpose", "x").sees(NAMES),
        ALL
    );
    let mut acting = User::of(&fixture, "root");
    acting.extra.impersonated = Some("ana".to_owned());
    assert_eq!(acting.sees(NAMES), ALLOWED);

    assert_eq!(
        root.sees("SHOW ROLE analyst PRIVILEGES YIELD access, action, resource, graph, segment RETURN * ORDER BY segment"),
        "DENIED, traverse, graph, g, FOR (n:Account) WHERE n.region <> 'EU'; DENIED, traverse, graph, g, NODE(Informant); \
         DENIED, read, property(passport), g, NODE(Person)"
    );
    assert!(!ana.sees("SHOW USER PRIVILEGES").contains("Informant"));
    ana.is_refused("SHOW POLICIES", "Forbidden");
    let (made, revoked) = (
        root.sees("SHOW ROLE analyst PRIVILEGES AS COMMANDS"),
        root.sees("SHOW ROLE analyst PRIVILEGES AS REVOKE COMMANDS"),
    );
    root.does(&Vec::from_iter(revoked.split("; ")));
    assert_eq!(
        (ana.sees(NAMES), root.sees("SHOW POLICIES")),
        (ALL.to_owned(), String::new())
    );
    root.does(&Vec::from_iter(made.split("; ")));
    assert_eq!(ana.sees(NAMES), ALLOWED);
}

#[test]
fn revoking_a_whole_graph_removes_its_denial_unless_only_the_grant_is_named() {
    let (fixture, mut root) = server();
    let mut ana = User::of(&fixture, "ana");
    root.does(&[
        "DENY MATCH {*} ON GRAPH * TO analyst",
        "REVOKE GRANT MATCH {*} ON GRAPH * FROM analyst",
    ]);
    assert_eq!(ana.sees(NAMES), "");
    root.does(&[
        "REVOKE MATCH {*} ON GRAPH * FROM analyst",
        "DENY WRITE ON GRAPH g TO analyst",
    ]);
    assert_eq!(ana.sees(NAMES), ALL);
    ana.is_refused("CREATE ()", "Forbidden");
    root.does(&["REVOKE DENY WRITE ON GRAPH g FROM analyst"]);
    ana.does(&["CREATE ()"]);
}

#[test]
fn grants_on_elements_open_only_these() {
    let (fixture, mut root) = server();
    let mut nil = User::of(&fixture, "nil");
    nil.is_refused(NAMES, "Forbidden");
    root.does(&["GRANT TRAVERSE ON GRAPH g NODES Account TO guest"]);
    assert_eq!(nil.sees("MATCH (n) RETURN count(n), count(n.name)"), "2, 0");
    root.does(&["GRANT READ {name, region} ON GRAPH g FOR (a {region: 'EU'}) TO guest"]);
    assert_eq!(nil.sees(NAMES), "A-1; null");
    nil.is_refused(&format!("AS OF VERSION 1 {NAMES}"), "read-past");
    nil.is_refused("MATCH (a) SET a.name = 'x'", "`write`");
    root.does(&["GRANT SET PROPERTY {name} ON GRAPH g NODES Account TO guest"]);
    nil.does(&["MATCH (a {region: 'EU'}) SET a.name = 'A-2'"]);
    for text in [
        "MATCH (a {region: 'EU'}) SET a.note = 1",
        "CREATE (:Account)",
        "MATCH (a) DETACH DELETE a",
    ] {
        nil.is_refused(text, "Forbidden");
    }
    root.does(&[
        "CALL tenant.create('acme')",
        "CALL tenant.assignUser('acme', 'nil')",
    ]);
    nil.is_refused(NAMES, "Forbidden");
    root.does(&["CALL tenant.grant('acme', 'g', ['read'])"]);
    assert_eq!(nil.sees(NAMES), "A-2; null");
    nil.is_refused("MATCH (a {region: 'EU'}) SET a.name = 'A-3'", "Forbidden");
}

#[test]
fn cedar_reads_attributes_the_purpose_the_time_and_the_region() {
    let (fixture, mut root) = server();
    fixture.database.run_in_region("eu").unwrap();
    let mut ana = User::of(&fixture, "ana");
    let mut hides_unless = |condition: &str| {
        root.does(&[&format!(
            r#"CREATE OR REPLACE POLICY p ON GRAPH g AS '@properties("region: String") @attributes("regions: Set<String>")
               forbid (principal in Role::"analyst", action, resource) unless {{ {condition} }};'"#
        )]);
    };
    hides_unless(r#"context has purpose && context.purpose == "audit""#);
    assert_eq!(ana.sees(NAMES), "");
    assert_eq!(
        User::of(&fixture, "ana")
            .with("purpose", "audit")
            .sees(NAMES),
        ALL
    );
    for (condition, seen) in [
        (r#"context has region && context.region == "eu""#, ALL),
        (r#"context.time < datetime("2020-01-01")"#, ""),
        (
            r#"context.time > datetime("2020-01-01") && principal.tenant == "main""#,
            ALL,
        ),
        (
            "resource has region && principal has regions && principal.regions.contains(resource.region)",
            "",
        ),
    ] {
        hides_unless(condition);
        assert_eq!(ana.sees(NAMES), seen, "{condition}");
    }
    root.does(&["CALL user.setAttributes('ana', {regions: ['EU', 'UK']})"]);
    assert_eq!(ana.sees(NAMES), "A-1");
    root.does(&["CALL user.setAttributes('ana', {regions: 'EU'})"]);
    ana.is_refused(NAMES, "is not of the type Set<String>");
    root.is_refused(
        "CALL user.setAttributes('ana', {regions: 1.5})",
        "has to be a string",
    );
}

#[test]
fn a_wrong_policy_is_refused_and_the_old_one_stays() {
    let (fixture, mut root) = server();
    root.does(&[r#"CREATE POLICY p ON GRAPH g AS 'forbid (principal in Role::"analyst", action, resource);'"#]);
    for (text, reason) in [
        (
            "ALTER POLICY p ON GRAPH g AS 'forbid (principal, action);'",
            "line 1, column",
        ),
        (
            "ALTER POLICY p ON GRAPH g AS 'forbid (principal, action, resource) when { resource has x };'",
            "line 1, column 58",
        ),
        (
            r#"ALTER POLICY p ON GRAPH g AS 'forbid (principal in Role::"anaylst", action, resource);'"#,
            "no role `anaylst`",
        ),
        (
            "ALTER POLICY q ON GRAPH g AS 'permit (principal, action, resource);'",
            "no policy `q`",
        ),
        (
            "CREATE POLICY p ON GRAPH g AS 'permit (principal, action, resource);'",
            "already",
        ),
        (
            "CREATE POLICY p ON GRAPH h AS 'permit (principal, action, resource);'",
            "no graph `h`",
        ),
        (
            "CREATE POLICY p ON GRAPH system AS 'forbid (principal, action, resource);'",
            "no graph `system`",
        ),
        ("DENY TRAVERSE ON GRAPH h TO analyst", "no graph `h`"),
        ("DENY TRAVERSE ON GRAPH g TO admin", "built in"),
        (
            "DENY TRAVERSE ON GRAPH g FOR (n) WHERE n.a = 1 AND n.b = 2 TO analyst",
            "exactly one property",
        ),
        (
            "DENY TRAVERSE ON GRAPH g FOR (n) WHERE n.a = 1.5 TO analyst",
            "privileges compare",
        ),
        ("DENY SCHEMA ON GRAPH g TO analyst", "only granted"),
        (
            "RENAME ROLE analyst TO other",
            "the policy `p` names `analyst`",
        ),
    ] {
        root.is_refused(text, reason);
    }
    root.does(&[
        "CREATE POLICY p IF NOT EXISTS ON GRAPH g AS 'permit (principal, action, resource);'",
        "DROP POLICY q IF EXISTS ON GRAPH g",
    ]);
    assert_eq!(User::of(&fixture, "ana").sees(NAMES), "");
}

#[test]
fn no_policy_locks_out_an_administrator() {
    let (fixture, mut root) = server();
    root.does(&["CREATE POLICY all ON GRAPH * AS 'forbid (principal, action, resource);'"]);
    assert_eq!(root.sees(NAMES), "");
    assert!(root.sees("SHOW POLICIES").contains("forbid"));
    root.does(&[r#"ALTER POLICY all ON GRAPH * AS '@attributes("a: Long") forbid (principal, action, resource) when { principal has a };'"#]);
    root.does(&["CALL user.setAttributes('root', {a: 'text'})"]);
    root.is_refused(NAMES, "on the graph `system`");
    User::of(&fixture, "root")
        .on("system")
        .does(&["DROP POLICY all ON GRAPH *"]);
    assert_eq!(root.sees(NAMES), ALL);
}

#[test]
fn privileges_follow_their_role_and_their_graph() {
    let (fixture, mut root) = server();
    root.does(&DENIALS);
    root.does(&[
        "RENAME ROLE analyst TO clerk",
        "CREATE ROLE copy AS COPY OF clerk",
        "GRANT ROLE copy TO aud",
    ]);
    let mut ana = User::of(&fixture, "ana");
    assert_eq!(
        [ana.sees(NAMES), User::of(&fixture, "aud").sees(NAMES)],
        [ALLOWED; 2]
    );
    // An open transaction keeps its graph, whatever becomes of the name.
    ana.client.begin(ana.extra.clone());
    let mut root = root.on("system");
    root.does(&["CALL graph.rename('g', 'h')", "CREATE DATABASE g"]);
    assert_eq!(ana.client.outcome(run(NAMES)).unwrap().len(), 2);
    assert_eq!(User::of(&fixture, "ana").on("h").sees(NAMES), ALLOWED);
    root.does(&[
        "DROP ROLE copy",
        "CREATE ROLE copy",
        "GRANT ROLE copy TO aud",
    ]);
    assert_eq!(User::of(&fixture, "aud").on("h").sees(NAMES), ALL);
    root.does(&["DROP DATABASE h"]);
    assert_eq!(root.sees("SHOW POLICIES"), "");
}

#[test]
fn why_names_the_rule_that_hides_an_element() {
    let (_fixture, mut root) = server();
    root.does(&DENIALS);
    let mut why = |pattern: &str, user: &str| {
        root.sees(&format!("MATCH {pattern} CALL policy.why(elementId(x), {user}) YIELD user, property, visible, rules RETURN user, property, visible, rules"))
    };
    assert_eq!(
        why("(x:Informant)", "null"),
        format!(
            "ana, null, false, [{}]; aud, null, true, []; nil, null, false, []; root, null, true, []",
            DENIALS[0]
        )
    );
    assert_eq!(
        why("(x {name: 'Bo'})", "'ana'"),
        format!(
            "ana, null, true, []; ana, passport, false, [{}]",
            DENIALS[1]
        )
    );
    assert_eq!(
        why("()-[x:TIPS_OFF]->()", "'ana'"),
        format!("ana, null, false, [{}]", DENIALS[0])
    );
}
