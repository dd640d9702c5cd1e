//! What a server writes into the usage record, and who may read it.

use std::time::{Duration, Instant};

use super::server;
use crate::fixture::user::User;

const TOTALS: &str = "CALL usage.totals('2000-01-01', '2999-01-01')";

#[track_caller]
fn comes_to(user: &mut User, text: &str, expected: &str) {
    let begun = Instant::now();
    while user.sees(text) != expected && begun.elapsed() < Duration::from_secs(60) {
        std::thread::sleep(Duration::from_millis(20));
    }
    assert_eq!(user.sees(text), expected);
}

#[test]
fn statements_and_denials_are_counted_for_their_tenant_and_told_to_no_other() {
    let (fixture, mut root) = server();
    root.does(&[
        "CREATE DATABASE port",
        "CALL tenant.create('acme')",
        "CALL tenant.assignGraph('acme', 'port')",
        "CALL tenant.assignUser('acme', 'ana')",
        "CALL tenant.assignUser('acme', 'aud')",
        "GRANT ROLE editor TO ana",
        "GRANT ROLE auditor TO aud",
        "CREATE POLICY fixed ON GRAPH port AS 'forbid (principal, action == Action::\"create\", resource);'",
        "CALL tenant.cap('acme', 100000, 60)",
    ]);
    let mut ana = User::of(&fixture, "ana").on("port");
    ana.does(&["RETURN 1", "RETURN 2"]);
    for text in [
        "RETURN 1 / 0",
        "CREATE INDEX FOR (n:N) ON (n.x)",
        "CREATE (:N)",
        TOTALS,
    ] {
        assert!(ana.tries(text).is_err(), "{text}");
    }
    assert!(ana.on("g").tries("RETURN 1").is_err());
    let own = format!(
        "{TOTALS} YIELD tenant, queries, failed, denials, overrides, bytes WHERE tenant = 'acme' RETURN queries, failed, keys(denials), overrides"
    );
    comes_to(
        &mut root,
        &own,
        "7, 1, [administration, policy fixed on port, read on g, schema on port], 1",
    );

    let mut auditor = User::of(&fixture, "aud").on("system");
    assert!(auditor.sees(TOTALS).starts_with("acme, ") && !auditor.sees(TOTALS).contains("main"));
    for text in [
        "usage.totals('2000-01-01', '2999-01-01', 'day', 'main')",
        "usage.forecast(14, 'main')",
        "usage.movements('2026-01-01', '2026-02-01')",
        "usage.why('2026-01-01')",
    ] {
        auditor.is_refused(&format!("CALL {text}"), "Forbidden");
    }
}

#[test]
fn the_record_is_no_graph_for_clients() {
    let (fixture, mut root) = server();
    comes_to(&mut root, &format!("{TOTALS} YIELD tenant"), "main");
    assert_eq!(
        root.sees("SHOW DATABASES YIELD name, default RETURN name, default ORDER BY name"),
        "g, true; system, false"
    );
    for text in [
        "DROP DATABASE `_usage`",
        "FORK GRAPH `_usage` AS copy",
        "CREATE ALIAS a FOR DATABASE `_usage`",
        "CREATE DATABASE `_usage`",
    ] {
        assert!(root.tries(text).is_err(), "{text}");
    }
    assert!(
        User::of(&fixture, "root")
            .on("_usage")
            .tries("MATCH (n) RETURN n")
            .is_err()
    );
    root.extra.database = None;
    assert_eq!(root.sees("RETURN 1"), "1");
}
