//! Export, plan and apply.

use super::{apply, exported, planned, quoted, server};
use crate::fixture::user::User;

const MODEL: &str = "CALL privacy.declare('g', {unit: 'Person', rowsPerUnit: 1})";

/// One rule of each kind, and more.
const RULES: [&str; 22] = [
    "CALL tenant.create('acme')",
    "CALL tenant.create('small')",
    "CALL tenant.assignGraph('acme', 'port')",
    "CALL tenant.shareQuota('small', 'acme')",
    "CALL tenant.setLimits('acme', {unitsPerSecond: 500, weight: 2})",
    "CALL tenant.setLimits('main', {rows: 100000})",
    "CALL tenant.grant('acme', 'g', ['read'])",
    "CREATE ROLE analyst",
    "CREATE ROLE empty",
    "CALL role.grant('analyst', 'g', ['read', 'private'])",
    "DENY READ {passport, `odd key`} ON GRAPH g NODES Person TO analyst",
    "DENY TRAVERSE ON GRAPH * FOR (a:Account) WHERE a.region IN ['U\\'S', 'X'] TO analyst",
    "GRANT TRAVERSE ON GRAPH port FOR ()-[r:PAID]-() WHERE r.at < datetime('2026-01-01T00:00Z') TO analyst",
    "CALL tenant.assignUser('acme', 'ana')",
    "GRANT ROLE analyst, auditor TO ana",
    "CALL user.setLimits('ana', {concurrent: 2})",
    "CALL user.setAttributes('ana', {level: 2, teams: ['a', 'b'], since: datetime('2026-01-01T10:00+02:00')})",
    "CREATE POLICY closed ON GRAPH g AS 'forbid (principal in Role::\"analyst\", action, resource)\n when { resource.labels.contains(\"Secret\") };'",
    "CALL privacy.setBudget('g', 'tenant', 'acme', {epsilon: 1.5, delta: 1e-6, k: 5})",
    "CALL privacy.setBudget('g', 'analyst', 'ana', {epsilon: 0.5, period: 'week'})",
    "CALL flag.set('acme', 'psi', true, 'trial', datetime('2999-01-01T00:00Z'))",
    "CALL flag.set('acme', 'v2', 25, 'trial')",
];

fn prepared(root: &mut User) {
    root.does(&["CREATE DATABASE port", MODEL]);
}

#[test]
fn an_export_makes_another_server_equal_and_the_first_export_makes_it_empty_again() {
    let ((_one, mut one), (_other, mut other)) = (server(), server());
    prepared(&mut one);
    prepared(&mut other);
    let empty = exported(&mut other);
    one.does(&RULES);
    let file = exported(&mut one);
    assert_eq!(planned(&mut one, &file, "size(changes)"), "0");
    assert_eq!(
        planned(&mut other, &file, "size(changes), obstacle"),
        "27, null"
    );
    assert_eq!(other.sees(&apply(&file)), "27");
    assert_eq!(exported(&mut other), file);
    for listing in [
        "SHOW PRIVILEGES AS COMMANDS",
        "CALL tenant.list()",
        "SHOW BUDGETS YIELD name, epsilon, k",
        "CALL role.list()",
    ] {
        let [one, other] = [&mut one, &mut other].map(|root| {
            std::collections::BTreeSet::from_iter(root.sees(listing).split("; ").map(str::to_owned))
        });
        assert_eq!(one, other, "{listing}");
    }
    assert_eq!(
        planned(&mut other, &file.replace('\n', "\r\n"), "size(changes)"),
        "0"
    );
    other.does(&[&apply(&empty)]);
    assert_eq!(exported(&mut other), empty);
}

#[test]
fn a_wrong_file_is_refused_with_its_line_and_changes_nothing() {
    let (_fixture, mut root) = server();
    let before = exported(&mut root);
    for (lines, reason) in [
        ("[roles.a", "line 5"),
        ("[role.a]", "line 5: role: there is no such key"),
        (
            "[roles.a]\ngrants = { g = ['raed'] }",
            "line 6: roles.a.grants.g: a grant is a list",
        ),
        (
            "[roles.a]\nprivileges = [\n'DENY READ {x} ON GRAPH g TO first']",
            "line 7",
        ),
        (
            "[roles.admin]",
            "line 5: roles.admin: the role `admin` is built in",
        ),
        (
            "[users.ana]\nroles = ['missing']",
            "line 6: users.ana.roles.missing: it needs [roles.missing]",
        ),
        ("[tenants.a]\nlimits = { rows = 0 }", "line 6"),
        (
            "[tenants.a]\ngraphs = ['missing']",
            "line 6: tenants.a.graphs.missing: there is no graph",
        ),
        ("[policies.g]\np = 'forbid ('", "line 6"),
        (
            "[budgets.g.tenant]\nmain = { epsilon = 1 }",
            "line 6: budgets.g.tenant.main: graph `g` has no privacy model",
        ),
        ("[flags.main]\npsi = 50", "line 6"),
    ] {
        root.is_refused(
            &apply(&format!(
                "[users.root]\nroles = ['admin']\n[roles.first]\n\n{lines}\n"
            )),
            reason,
        );
    }
    root.is_refused(
        &apply("manages = ['users']"),
        "no user with a password would have the role `admin`",
    );
    assert_eq!(exported(&mut root), before);
}

#[test]
fn a_plan_is_applied_only_to_the_state_that_it_was_made_for() {
    let (fixture, mut root) = server();
    let file = "manages = ['roles']\n[roles.a]\n";
    let applying = |id: &str| format!("CALL access.apply({}, '{id}') YIELD changes", quoted(file));
    let stale = planned(&mut root, file, "plan");
    root.does(&["CREATE ROLE b"]);
    root.is_refused(&applying(&stale), "has changed since the plan");
    let fresh = planned(&mut root, file, "plan");
    User::of(&fixture, "ana")
        .on("system")
        .is_refused(&applying(&fresh), "Forbidden");
    assert_eq!(root.sees(&applying(&fresh)), "2");
}

#[test]
fn a_file_adopts_drift_with_its_comments_and_keeps_what_is_not_applied_yet() {
    let (_fixture, mut root) = server();
    let file = "manages = ['roles']\n\n# Who looks into cases.\n[roles.a]\ngrants = { g = ['read'] } # for now\n\n[roles.gone]\n";
    root.does(&[&apply(file), "DROP ROLE gone"]);
    for actions in ["'write'", "'read'", "'schema'"] {
        root.does(&[&format!("CALL role.grant('a', 'g', [{actions}])")]);
    }
    let ahead = format!("{file}\n[roles.later]\n");
    let changes = planned(
        &mut root,
        &ahead,
        "[it IN changes | [it.rule, it.isDrift, it.user, it.reverts]]",
    );
    assert_eq!(
        changes,
        "[[roles.gone, true, root, 1], [roles.later, false, null, 0], [roles.a.grants.g, true, root, 1]]"
    );
    let adopted = root.sees(&format!("CALL access.export({{file: {}}})", quoted(&ahead)));
    assert_eq!(
        adopted,
        ahead
            .replace("['read']", "[\"schema\"]")
            .replace("\n[roles.gone]\n", "")
    );
}

#[test]
fn a_file_names_a_graph_by_its_alias_so_that_a_release_is_no_drift() {
    let (_fixture, mut root) = server();
    root.does(&[
        "CREATE DATABASE blue",
        "CREATE ROLE a",
        "CALL role.grant('a', 'blue', ['read'])",
        "DENY READ {x} ON GRAPH blue TO a",
        "CREATE ALIAS shop FOR DATABASE blue",
    ]);
    let file = exported(&mut root);
    root.does(&[
        "CALL release.start('shop', 'CREATE (:N)')",
        "CALL release.promote('shop', {force: 'trial', way: 'alias'})",
    ]);
    assert_eq!(planned(&mut root, &file, "size(changes)"), "0");
}

#[test]
fn a_file_without_manages_leaves_the_sections_alone_that_it_does_not_have() {
    let (_fixture, mut root) = server();
    root.does(&["CALL tenant.create('acme')", &apply("[roles.clerk]\n")]);
    assert_eq!(
        root.sees("CALL tenant.list() YIELD name WHERE name = 'acme' RETURN name"),
        "acme"
    );
    assert_eq!(planned(&mut root, "", "size(changes)"), "0");
    assert!(exported(&mut root).contains("manages = ["));
}
