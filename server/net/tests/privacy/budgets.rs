//! Charging, alerts and appeals.

use retrograph_bolt::Value;
use retrograph_bolt::message::request::{Mode, Request};
use retrograph_errors::ErrorCode;

use super::{User, older, server};
use crate::fixture::{assert_tells, scrape};

#[test]
fn what_is_refused_or_only_explained_costs_nothing() {
    let (fixture, mut root) = server("{epsilon: 1}");
    let mut ana = User::of(&fixture, "ana");
    for (text, reason) in [
        (older(-1.0, 0), "from 0.001 to 10"),
        (older(1e300, 0), "from 0.001 to 10"),
        (
            "PRIVATE EPSILON 0.0 / 0.0 MATCH (p:Person) RETURN count(*)".to_owned(),
            "NaN",
        ),
        (
            "PRIVATE EPSILON $e MATCH (p:Person) RETURN count(*)".to_owned(),
            "$e",
        ),
        (
            "PRIVATE EPSILON 1 MATCH (a:Account) RETURN count(*)".to_owned(),
            "from its owner",
        ),
        (
            "PRIVATE EPSILON 1 DELTA 1e-9 MATCH (p:Person) RETURN p.name, count(*)".to_owned(),
            "δ = 0e0 left",
        ),
        (
            "PRIVATE K 10 MATCH (p:Person) RETURN count(*)".to_owned(),
            "protect less",
        ),
        (format!("PROFILE {}", older(1.0, 0)), "exact figures"),
        (
            format!("{} // {}", older(1.0, 0), "x".repeat(1 << 16)),
            "at most 65536 bytes",
        ),
    ] {
        ana.is_refused(&text, reason);
    }
    ana.rows(&format!("EXPLAIN {}", older(1.0, 0)));
    assert_eq!(root.spent(), 0.0);
}

#[test]
fn a_user_without_any_right_on_the_graph_sees_no_budget() {
    let (fixture, mut root) = server("{epsilon: 1}");
    root.rows("REVOKE ROLE analyst FROM ben");
    let listed = |name| {
        User::of(&fixture, name)
            .on("system")
            .rows("SHOW BUDGETS")
            .len()
    };
    assert_eq!((listed("ana"), listed("ben")), (1, 0));
}

#[test]
fn read_mode_and_a_rollback_do_not_avoid_the_charge() {
    let (fixture, mut root) = server("{epsilon: 1}");
    let mut ana = User::of(&fixture, "ana");
    ana.extra.mode = Mode::Read;
    ana.rows(&older(0.25, 0));
    for (age, mode) in [(1, Mode::Read), (2, Mode::Write)] {
        ana.extra.mode = mode;
        ana.client.begin(ana.extra.clone());
        ana.client.query(&older(0.25, age));
        ana.client.send(&[Request::Rollback]);
        ana.client.success();
    }
    assert_eq!(root.spent(), 0.75);
}

#[test]
fn analysts_who_race_cannot_overspend() {
    let (fixture, mut root) = server("{epsilon: 1.5}");
    root.rows("CALL privacy.setBudget('g', 'analyst', '*', {epsilon: 1})");
    let answered: usize = std::thread::scope(|scope| {
        let racing = Vec::from_iter((0..6).map(|racer| {
            let mut user = User::of(&fixture, ["ana", "ben"][racer as usize % 2]);
            scope.spawn(move || {
                (0..6)
                    .filter(|round| user.ask(&older(0.1, racer * 6 + round)).is_ok())
                    .count()
            })
        }));
        racing.into_iter().map(|racer| racer.join().unwrap()).sum()
    });
    assert_eq!((answered, root.spent()), (15, 1.5));
    assert_eq!(
        root.value(
            "SHOW BUDGETS YIELD scope, spent WHERE scope = 'analyst' RETURN max(spent) <= 1"
        ),
        Value::Bool(true)
    );
}

#[test]
fn alerts_are_raised_and_an_approved_appeal_is_used_once() {
    let (fixture, mut root) = server("{epsilon: 1, coolingDays: 30, approver: 'auditor'}");
    let (mut ana, mut aud) = (User::of(&fixture, "ana"), User::of(&fixture, "aud"));
    let state = "SHOW BUDGETS YIELD alert, state";
    for (epsilon, alert, expected) in [(0.4, Value::Null, "open"), (0.45, Value::Int(80), "open")] {
        ana.rows(&older(epsilon, 0));
        assert_eq!(root.rows(state), [[alert, expected.into()]]);
    }
    let failure = ana.is_refused(
        &older(0.5, 0),
        "has ε = 0.15 left, and the query costs ε = 0.5; it renews at 20",
    );
    assert!(
        failure.code == ErrorCode::PrivacyBudgetExceeded
            && failure.message.contains("role `auditor`"),
        "{failure:?}"
    );
    ana.rows(&older(0.15, 0));
    assert_eq!(root.rows(state), [[Value::Int(100), "cooling".into()]]);
    for level in [50, 80, 100] {
        assert_tells(
            &scrape(fixture.http[0]),
            &format!(
                "retrograph_privacy_budget_alerts_total{{graph=\"g\",scope=\"tenant\",holder=\"main\",level=\"{level}\"}} 1"
            ),
        );
    }
    let id = ana.text("CALL privacy.appeal('g', 0.75, 'case 12')");
    ana.is_refused(&older(0.5, 0), "cooling period");
    aud.rows(&format!("CALL approval.approve('{id}')"));
    ana.is_refused(&older(2.0, 0), "ε = 0.75 left");
    assert_eq!(
        aud.text("CALL approval.list()"),
        "approved",
        "an appeal that does not suffice stays unused"
    );
    ana.rows(&older(0.5, 0));
    assert_eq!(
        (aud.text("CALL approval.list()"), root.spent()),
        ("used".to_owned(), 1.5)
    );
    ana.is_refused(&older(0.5, 1), "ε = 0.25 left");
}

#[test]
fn each_user_sees_the_budgets_that_concern_them() {
    let (fixture, mut root) = server("{epsilon: 5}");
    root.rows("CALL privacy.setBudget('g', 'analyst', '*', {epsilon: 1})");
    User::of(&fixture, "ben").rows(&older(1.0, 0));
    root.rows("CALL tenant.create('other')");
    root.rows("CALL tenant.assignUser('other', 'rita')");
    for (user, names) in [
        ("ana", &["main", "ana"][..]),
        ("aud", &["main", "aud", "ben"]),
        ("root", &["main", "*", "ben"]),
        ("rita", &[]),
    ] {
        let rows = User::of(&fixture, user).on("system").rows("SHOW BUDGETS");
        assert_eq!(
            Vec::from_iter(rows.iter().map(|row| row[2].clone())),
            Vec::from_iter(names.iter().map(|name| Value::from(*name))),
            "{user}"
        );
    }
    root.rows("CALL privacy.setBudget('g', 'tenant', 'main', null)");
    User::of(&fixture, "ana").is_refused(&older(0.1, 0), "has no privacy budget");
    root.rows("CALL privacy.setBudget('g', 'tenant', 'main', {epsilon: 5, period: 'total'})");
    assert_eq!(root.spent(), 1.0);
}
