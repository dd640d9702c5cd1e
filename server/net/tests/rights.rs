//! Every procedure that a server has is held to what it declares.

use retrograph_bolt::message::request::{Extra, Mode};
use retrograph_bolt::{Value, Version};

use crate::fixture::{Client, Fixture, ask_users, basic, run, run_with, shown};

const FORBIDDEN: &str = "Neo.ClientError.Security.Forbidden";
const ACCESS_MODE: &str = "Neo.ClientError.Statement.AccessMode";
const PASSWORD: &str = "correct horse";

/// The procedures outside of APOC, GDS and `db.*` that change nothing, but for records of what was read. A new procedure of the server
/// is either declared as a change or added here.
#[rustfmt::skip]
const READING: &[&str] = &[
    "apiKey.list", "approval.list", "flag.history", "flag.list", "privacy.budgets", "privacy.query", "privacy.releases",
    "psi.checklist", "psi.offers", "psi.receipt", "psi.runs",
    "audit.changes", "audit.failedLogins", "audit.inventory", "backup.create", "backup.jobs", "graph.receiptKeys",
    "graph.blame", "graph.blameCandidates", "graph.changes", "graph.commitReceipt", "graph.commits",
    "graph.committed", "graph.compare", "graph.diff", "graph.explainChange", "graph.history", "graph.jobs", "graph.manifest",
    "graph.proveProperty", "graph.proveRow", "graph.receipt", "graph.receiptKey", "graph.receiptKeyNotes", "graph.receiptPolicies",
    "graph.receiptToken", "graph.receipts", "graph.recordKinds", "graph.recordStep", "graph.replay", "graph.residency", "graph.retention", "graph.retentionCuts",
     "graph.verify", "graph.versions", "policy.list", "policy.privileges", "policy.why", "user.attributes",
    "role.list", "role.members", "server.load", "server.slowQueries", "tenant.list", "user.current", "user.grants", "user.list",
    "job.list", "job.manifest", "copilot.ask", "copilot.check", "copilot.list", "view.list", "view.suggest",
    "release.list", "restore.outdated", "access.export", "usage.forecast", "usage.gaps", "usage.hintEffect", "usage.hints", "usage.jobs", "usage.movements",
    "usage.records", "usage.totals", "usage.why",
];

fn server() -> Fixture {
    let fixture = Fixture::with_database(|database, options| {
        let users = [("admin", "admin"), ("reader", "reader")];
        ask_users(database, options, PASSWORD, &users);
    });
    logged_in(&fixture, "admin").query("CREATE (:Secret {v: 1})");
    fixture
}

fn logged_in(fixture: &Fixture, user: &str) -> Client {
    let mut client = shown(fixture, Version::new(5, 8), basic(user, PASSWORD));
    client.success();
    client
}

fn on(database: &str, mode: Mode) -> Extra {
    Extra {
        database: Some(database.to_owned()),
        mode,
        ..Extra::default()
    }
}

/// A procedure as it is listed.
struct Listed {
    name: String,
    is_read: bool,
    is_for_administrators: bool,
    /// A statement that calls it with nulls.
    call: String,
}

fn procedures(client: &mut Client) -> Vec<Listed> {
    let text = "SHOW PROCEDURES YIELD name, mode, admin, signature";
    let listed = |row: Vec<Value>| {
        let [Value::String(name), mode, admin, Value::String(signature)] = &row[..] else {
            panic!("{row:?}");
        };
        let (parameters, _) = signature.split_once(") :: (").unwrap();
        let required = parameters.split('[').next().unwrap().matches("::").count();
        Listed {
            call: format!("CALL {name}({})", vec!["null"; required].join(", ")),
            name: name.clone(),
            is_read: *mode != Value::from("WRITE"),
            is_for_administrators: *admin == Value::Bool(true),
        }
    };
    client.query(text).0.into_iter().map(listed).collect()
}

#[test]
fn what_changes_anything_is_refused_in_read_mode_and_in_the_past() {
    let fixture = server();
    let mut admin = logged_in(&fixture, "admin");
    let versions = || ["g", "system"].map(|name| fixture.database.graph(name).unwrap().latest());
    let (before, mut changing) = (versions(), 0);
    for Listed {
        name,
        is_read,
        call,
        ..
    } in procedures(&mut admin)
    {
        let is_of_engine = ["algo.", "apoc.", "db.", "dbms.", "gds.", "tx."]
            .iter()
            .any(|it| name.starts_with(it));
        if !is_of_engine {
            assert_eq!(is_read, READING.contains(&&*name), "{name}");
        }
        let in_read_mode = admin.outcome(run_with(&call, on("g", Mode::Read)));
        assert_eq!(
            in_read_mode == Err(ACCESS_MODE.to_owned()),
            !is_read,
            "{call}: {in_read_mode:?}"
        );
        if is_read {
            continue;
        }
        changing += 1;
        let on_system = admin.outcome(run_with(&call, on("system", Mode::Read)));
        assert_eq!(on_system, Err(ACCESS_MODE.to_owned()), "{call}");
        let (_, explained) = admin.query_with(&format!("EXPLAIN {call}"), on("g", Mode::Read));
        assert_ne!(explained["type"], Value::from("r"), "{call}");
        let in_past = admin.outcome(run(&format!("AS OF VERSION 1 {call}")));
        let code = in_past.expect_err(&call);
        assert!(
            code == ACCESS_MODE || code.ends_with("SyntaxError"),
            "{call}: {code}"
        );
    }
    assert!(changing > 60, "{changing}");
    for text in [
        "DROP DATABASE g",
        "CREATE DATABASE other",
        "CREATE USER ana SET PASSWORD 'correct horse'",
        "GRANT ROLE admin TO reader",
        "FORK GRAPH g AS copy",
        "TERMINATE TRANSACTIONS 'g-transaction-1'",
        "RETURN COUNT { CALL graph.drop('g') RETURN 1 }",
    ] {
        let outcome = admin.outcome(run_with(text, on("g", Mode::Read)));
        assert_eq!(outcome, Err(ACCESS_MODE.to_owned()), "{text}");
    }
    for text in [
        "AS OF VERSION 1 CALL graph.drop('g')",
        "CALL () { AS OF VERSION 1 CALL graph.drop('g') RETURN 1 AS one } RETURN one",
    ] {
        assert_eq!(
            admin.outcome(run(text)),
            Err(ACCESS_MODE.to_owned()),
            "{text}"
        );
    }
    assert_eq!(versions(), before);
    // What was read in the past may be acted upon in the present.
    admin.query("CALL () { AS OF VERSION 1 RETURN 'made' AS name } CALL graph.create(name)");
    assert!(fixture.database.graph("made").is_ok());
}

#[test]
fn a_reader_is_refused_all_that_needs_more_and_told_of_no_other_tenant() {
    let fixture = server();
    let mut admin = logged_in(&fixture, "admin");
    let all = procedures(&mut admin);
    for text in [
        "CALL graph.create('theirs')",
        "CALL tenant.create('acme')",
        "CALL tenant.assignGraph('acme', 'theirs')",
    ] {
        admin.query_with(text, on("g", Mode::Write));
    }
    let mut reader = logged_in(&fixture, "reader");
    for Listed {
        name,
        is_read,
        is_for_administrators,
        call,
    } in all
    {
        let outcome = reader.outcome(run_with(&call, on("g", Mode::Write)));
        let is_own_business = [
            "user.changePassword",
            "graph.cancelJob",
            "job.cancel",
            "privacy.appeal",
            "psi.begin",
            "psi.finish",
        ]
        .contains(&&*name)
            || name.starts_with("approval.");
        if is_for_administrators || !is_read && !is_own_business {
            assert_eq!(outcome, Err(FORBIDDEN.to_owned()), "{call}");
        }
        assert!(!format!("{outcome:?}").contains("theirs"), "{call}");
    }
    let policies = run_with(
        "CALL graph.receiptPolicies() YIELD graph",
        on("g", Mode::Read),
    );
    assert_eq!(reader.outcome(policies), Ok(vec![vec!["g".into()]]));
}

#[test]
fn a_query_that_a_procedure_runs_needs_its_own_rights() {
    let fixture = server();
    let mut admin = logged_in(&fixture, "admin");
    for text in [
        "CREATE ROLE present",
        "CALL role.grant('present', 'g', ['read'])",
        "REVOKE ROLE reader FROM reader",
        "GRANT ROLE present TO reader",
    ] {
        admin.query(text);
    }
    let mut reader = logged_in(&fixture, "reader");
    let within = |text: &str| run(&format!("CALL apoc.cypher.run(\"{text}\", {{}})"));
    assert!(reader.outcome(within("MATCH (s) RETURN s.v")).is_ok());
    for text in [
        "CALL () { AS OF VERSION 1 MATCH (s) RETURN s.v AS v } RETURN v",
        "CALL graph.changes(1) YIELD after RETURN after",
        "LOAD CSV FROM 'file:///a.csv' AS row RETURN row",
        "CALL apoc.load.json('file:///a.json') YIELD value RETURN value",
    ] {
        assert_eq!(
            reader.outcome(within(text)),
            Err(FORBIDDEN.to_owned()),
            "{text}"
        );
    }
}
