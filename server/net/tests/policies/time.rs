//! Policies of the past, and those of forks and restored graphs.

use super::{ALL, ALLOWED, DENIALS, NAMES, User, server};

#[test]
fn an_auditor_sees_what_a_user_could_see_then() {
    let (fixture, mut root) = server();
    root.does(&[
        "CREATE INDEX FOR (i:Informant) ON (i.name)",
        "CALL db.awaitIndexes()",
    ]);
    let open = root.now();
    root.does(&DENIALS);
    let then = root.now();
    root.does(&[
        "MATCH (a {name: 'A-1'}) SET a.region = 'US'",
        "REVOKE ROLE analyst FROM ana",
        "RENAME USER ana TO anna",
    ]);
    let mut auditor = User::of(&fixture, "aud");
    let seen = |time: &str, user: &str| {
        format!("UNDER POLICY AS OF {time} FOR USER {user} AS OF {time} {NAMES}")
    };
    assert_eq!(auditor.sees(&seen(&open, "anna")), ALL);
    // The account has left the EU since, but was visible then.
    assert_eq!(
        [
            auditor.sees(&seen(&then, "anna")),
            auditor.sees(&seen(&then, "ana"))
        ],
        [ALLOWED; 2]
    );
    assert_eq!(
        auditor.sees(&format!("UNDER POLICY AS OF {then} FOR USER ana {NAMES}")),
        "Bo"
    );
    assert_eq!(auditor.sees(&format!("UNDER POLICY AS OF {then} FOR USER ana MATCH (i:Informant {{name: 'canary 2'}}) RETURN i")), "");
    assert_eq!(auditor.sees(&seen(&then, "nil")), "");
    assert_eq!(
        auditor.sees(&format!("UNDER POLICY AS OF {then} {NAMES}")),
        ALL
    );
    assert_eq!(
        auditor.sees(&format!(
            "UNDER POLICY AS OF VERSION 1 FOR USER ana {NAMES}"
        )),
        ALL
    );

    // The auditor's own rights are those of today, and go by today's attributes.
    root.does(&[
        "GRANT ROLE guest TO aud",
        "DENY TRAVERSE ON GRAPH g NODES Person TO guest",
    ]);
    assert_eq!(auditor.sees(&seen(&then, "ana")), "A-1");
    root.does(&["DENY TRAVERSE ON GRAPH g FOR (a:Account) WHERE a.region = 'US' TO guest"]);
    assert_eq!(auditor.sees(&seen(&then, "ana")), "");
    assert_eq!(auditor.sees(&seen(&open, "root")), "");

    User::of(&fixture, "anna").is_refused(&seen(&then, "root"), "`audit`");
    auditor.is_refused(&seen(&then, "nobody"), "there was no user `nobody`");
    auditor.is_refused(
        &format!("UNDER POLICY AS OF '2001-01-01' {NAMES}"),
        "did not exist",
    );
    auditor.is_refused(
        &format!("UNDER POLICY AS OF '2999-01-01' {NAMES}"),
        "in the future",
    );
    root.is_refused(
        &format!("UNDER POLICY AS OF {open} CREATE ()"),
        "cannot change anything",
    );
    root.is_refused(
        &format!("UNDER POLICY AS OF {open} CALL graph.drop('g')"),
        "cannot change anything",
    );
    root.is_refused(
        &format!("UNDER POLICY AS OF {open} SHOW USERS"),
        "not before a command",
    );
}

#[test]
fn a_time_clause_does_not_read_hidden_data() {
    let (fixture, mut root) = server();
    root.does(&DENIALS);
    let mut ana = User::of(&fixture, "ana");
    for clause in ["AS OF VERSION", "UNDER POLICY AS OF VERSION"] {
        let said = ana.tries(&format!("{clause} 1000 + COUNT {{ MATCH (n) }} RETURN 1"));
        assert!(
            said.as_ref().is_err_and(|said| !said.contains("1004")),
            "{said:?}"
        );
    }
    for clause in ["AS OF", "FOR VALID_TIME AS OF", "UNDER POLICY AS OF"] {
        let said = ana.tries(&format!(
            "{clause} COLLECT {{ MATCH (i:Informant) RETURN i.name }}[0] RETURN 1"
        ));
        assert!(!format!("{said:?}").contains("canary"), "{said:?}");
    }
}

#[test]
fn a_fork_and_a_restored_graph_get_the_policy_of_their_source() {
    let (fixture, root) = server();
    let (mut root, folder) = (root.on("system"), tempfile::tempdir().unwrap());
    let backup = folder.path().join("backup").display().to_string();
    root.does(&[
        DENIALS[0],
        "DENY READ {passport} ON GRAPH * TO analyst",
        &format!("CALL backup.create('{backup}')"),
        DENIALS[2],
    ]);
    root.does(&[
        "FORK GRAPH g AS OF 1 AS forked",
        &format!("CALL backup.restore('{backup}', 'g', 'beside')"),
    ]);
    root.does(&[
        "DROP DATABASE g",
        &format!("CALL backup.restore('{backup}', 'g')"),
    ]);
    let of_backup = "A-1; Bo; canary 4";
    for (graph, seen) in [("forked", ALLOWED), ("beside", ALLOWED), ("g", ALLOWED)] {
        assert_eq!(
            User::of(&fixture, "ana").on(graph).sees(NAMES),
            seen,
            "{graph}"
        );
    }
    let (elsewhere, mut its_root) = server();
    its_root.does(&[&format!("CALL backup.restore('{backup}', 'g', 'brought')")]);
    let mut ana = User::of(&elsewhere, "ana").on("brought");
    assert_eq!(
        [
            ana.sees(NAMES),
            ana.sees("MATCH (n) RETURN count(n.passport)")
        ],
        [of_backup, "0"]
    );
    assert_eq!(
        User::of(&elsewhere, "ana").sees("MATCH (n) RETURN count(n.passport)"),
        "1"
    );
}
