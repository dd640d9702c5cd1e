//! Receipts of restricted callers.

use super::{DENIALS, NAMES, User, server};
use crate::fixture::Fixture;

/// Asks for an answer with a receipt, and returns the id of that.
fn receipt(fixture: &Fixture, user: &str, text: &str) -> String {
    User::of(fixture, user).with("receipt", true).sees(text);
    let last = "CALL graph.receipts() YIELD id, purpose WHERE purpose IS NULL RETURN id ORDER BY id DESC LIMIT 1";
    User::of(fixture, "root").sees(last)
}

fn verdict(user: &mut User, id: &str) -> String {
    user.sees(&format!(
        "CALL graph.replay('{id}') YIELD verdict, reason RETURN coalesce(reason, verdict)"
    ))
}

#[test]
fn a_receipt_names_its_policies_and_replays_after_they_have_changed() {
    let (fixture, mut root) = server();
    root.does(&[
        DENIALS[2],
        r#"CREATE POLICY cleared ON GRAPH g AS '@attributes("level: Long") forbid (principal in Role::"analyst", action, resource)
           when { resource.labels.contains("Informant") && principal has level && principal.level < 2 };'"#,
        r#"CREATE POLICY of_others ON GRAPH g AS 'forbid (principal in Role::"guest", action, resource);'"#,
        "CALL user.setAttributes('ana', {level: 1})",
        "MATCH (a {name: 'A-1'}) SET a.region = 'US'",
    ]);
    let then = root.now();
    let ids = [
        receipt(&fixture, "ana", NAMES),
        // The account was in the EU at that version, and is hidden by its latest state.
        receipt(&fixture, "ana", &format!("AS OF VERSION 1 {NAMES}")),
        receipt(&fixture, "ana", "MATCH (n) RETURN n LIMIT 1"),
        receipt(
            &fixture,
            "aud",
            &format!("UNDER POLICY AS OF {then} FOR USER ana {NAMES}"),
        ),
    ];
    let mut ana = User::of(&fixture, "ana");
    let named =
        ana.sees("SHOW RECEIPTS YIELD policies RETURN DISTINCT [name IN policies | left(name, 9)]");
    assert_eq!(named, "[cleared, privilege]");
    let opening = ana.sees(&format!("CALL graph.receipt('{}') YIELD opening", ids[0]));
    assert!(
        opening.contains("cleared") && !opening.contains("Informant"),
        "{opening}"
    );

    root.does(&[
        "DROP POLICY cleared ON GRAPH g",
        "CALL user.setAttributes('ana', {level: 3})",
        "MATCH (a {name: 'A-1'}) SET a.region = 'EU'",
        "DENY READ {name} ON GRAPH g TO analyst",
    ]);
    for id in &ids {
        assert_eq!(verdict(&mut root, id), "identical");
    }
    assert_eq!(verdict(&mut ana, &ids[0]), "identical");
    ana.is_refused(&format!("CALL graph.replay('{}')", ids[3]), "`audit`");

    let folder = tempfile::tempdir().unwrap();
    let backup = folder.path().join("backup").display().to_string();
    root.does(&[&format!("CALL backup.create('{backup}')")]);
    let (_elsewhere, mut its_root) = server();
    its_root.does(&[&format!("CALL backup.restore('{backup}', 'g', 'brought')")]);
    let mut its_root = its_root.on("brought");
    for id in &ids {
        assert_eq!(verdict(&mut its_root, id), "identical");
    }
}

#[test]
fn rows_of_a_replay_are_shown_under_the_rights_of_today() {
    let (fixture, mut root) = server();
    let open = receipt(&fixture, "ana", NAMES);
    root.does(&DENIALS);
    let restricted = receipt(&fixture, "ana", NAMES);
    root.does(&[
        "MATCH (i:Informant) SET i.name = 'canary 9'",
        "CREATE ({name: 'new'})",
    ]);
    let mut ana = User::of(&fixture, "ana");
    let changes = |id: &str| {
        format!(
            "CALL graph.replay('{id}', {{against: 'now'}}) YIELD verdict, changes RETURN verdict, [it IN changes | it.row.`n.name`]"
        )
    };
    assert_eq!(
        [
            ana.sees(&changes(&open)),
            ana.sees(&changes(&restricted)),
            root.sees(&changes(&restricted))
        ],
        ["identical, [new]"; 3]
    );
    assert!(root.sees(&changes(&open)).contains("canary 9"));
    assert!(
        ana.sees(&format!("CALL graph.proveRow('{restricted}', 2)"))
            .contains("Bo")
    );
    ana.is_refused(
        &format!("CALL graph.proveRow('{open}', 3)"),
        "show you the whole answer",
    );

    root.does(&["GRANT ROLE analyst TO aud"]);
    let mut auditor = User::of(&fixture, "aud");
    auditor.is_refused("SHOW RECEIPTS", "receipts and jobs of others");
    auditor.is_refused(&changes(&open), "receipts and jobs of others");
    assert_eq!(auditor.sees(&format!("CALL graph.receipt('{open}')")), "");
}
