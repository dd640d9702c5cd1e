//! Approvals and flags.

use retrograph_bolt::Value;
use retrograph_engine::{Collected, Parameters, RunOptions};

use super::{User, server};
use crate::fixture::Fixture;

/// Changes `system` behind the server's back, as the passing of time would.
fn age(fixture: &Fixture, text: &str) {
    let (database, options) = (&fixture.database, RunOptions::default());
    database
        .engine()
        .run(
            database.system_graph(),
            text,
            &Parameters::new(),
            &options,
            &mut Collected::default(),
        )
        .unwrap();
}

#[test]
fn an_approval_needs_a_second_person_of_another_role_and_is_used_once() {
    let (fixture, mut root) = server("{}");
    let [mut ana, mut ben, mut aud] =
        ["ana", "ben", "aud"].map(|name| User::of(&fixture, name).on("system"));
    ana.is_refused(
        "CALL approval.request('export', 'analyst', 'case 12')",
        "another role",
    );
    ana.is_refused(
        "CALL approval.request('export', 'nobody', 'case 12')",
        "no role",
    );
    ana.is_refused(
        "CALL approval.request('export', 'auditor', ' ')",
        "not blank",
    );
    let id = ana.text("CALL approval.request('export', 'auditor', 'case 12')");
    let [approve, refuse, use_up] =
        ["approve", "refuse", "use"].map(|verb| format!("CALL approval.{verb}('{id}')"));
    ana.is_refused(&use_up, "is pending");
    root.rows("GRANT ROLE auditor TO ana");
    ana.is_refused(&approve, "second person");
    ben.is_refused(&approve, "no approval");
    assert_eq!(ben.rows("CALL approval.list()").len(), 0);
    root.is_refused(&approve, "no approval");
    root.extra.impersonated = Some("aud".to_owned());
    root.is_refused(&approve, "for another user");
    assert!(matches!(&aud.rows(&approve)[0][1], Value::Bytes(receipt) if !receipt.is_empty()));
    aud.is_refused(&refuse, "is approved");
    aud.is_refused(&use_up, "no approval");
    ana.rows(&use_up);
    ana.is_refused(&use_up, "is used");
}

#[test]
fn a_request_expires_and_is_not_for_another_tenant() {
    let (fixture, mut root) = server("{}");
    let [mut ana, mut aud] = ["ana", "aud"].map(|name| User::of(&fixture, name).on("system"));
    let [pending, approved] =
        [0, 1].map(|_| ana.text("CALL approval.request('export', 'auditor', 'case 12', 1)"));
    aud.rows(&format!("CALL approval.approve('{approved}')"));
    for text in [
        "CALL tenant.create('other')",
        "CALL tenant.assignUser('other', 'rita')",
        "GRANT ROLE auditor TO rita",
    ] {
        root.rows(text);
    }
    User::of(&fixture, "rita").on("system").is_refused(
        &format!("CALL approval.approve('{pending}')"),
        "no approval",
    );
    age(
        &fixture,
        "MATCH (a:Approval) SET a.expires = a.expires - 86400000000",
    );
    aud.is_refused(&format!("CALL approval.approve('{pending}')"), "is expired");
    ana.is_refused(&format!("CALL approval.use('{approved}')"), "is expired");
}

#[test]
fn a_flag_has_a_reason_an_end_and_a_history() {
    let (fixture, mut root) = server("{}");
    root.rows("CALL tenant.create('other')");
    root.is_refused("CALL flag.set('nobody', 'psi', true, 'trial')", "no tenant");
    root.is_refused(
        "CALL flag.set('main', 'psi', true, 'trial', '2020-01-01')",
        "in the future",
    );
    root.rows("CALL flag.set('main', 'psi', false, 'not reviewed')");
    root.rows("CALL flag.set('main', 'psi', true, 'trial', datetime() + duration('P1D'))");
    root.rows("CALL flag.set('other', 'psi', true, 'partner')");
    let mut ana = User::of(&fixture, "ana");
    ana.is_refused("CALL flag.set('main', 'psi', true, 'mine')", "not granted");
    let mut settings = |procedure: &str| {
        Vec::from_iter(
            ana.rows(&format!("CALL {procedure}()"))
                .iter()
                .map(|row| [row[2].clone(), row[4].clone()]),
        )
    };
    assert_eq!(settings("flag.list"), [[true.into(), "trial".into()]]);
    age(
        &fixture,
        "MATCH (f:Flag) SET f.until = f.until - 86400000000",
    );
    assert_eq!(settings("flag.list"), [[false.into(), "trial".into()]]);
    assert_eq!(
        settings("flag.history"),
        [
            [true.into(), "trial".into()],
            [false.into(), "not reviewed".into()]
        ]
    );
    assert_eq!(root.rows("CALL flag.list()").len(), 2);
}
