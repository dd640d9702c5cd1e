//! Aliases, releases and the flags that follow them. `make releases` tests them on a cluster under load.

mod aliases;
mod by_alias;
mod flags;
mod in_place;
mod scorecard;

use std::time::Duration;

use retrograph_net::http::ConsoleOptions;

use crate::fixture::user::{PASSWORD, User};
use crate::fixture::{Fixture, ask_users};

const ITEMS: &str = "UNWIND range(1, 20) AS id CREATE (:Item {id: id, price: 10 * id})";
const TOTAL: &str = "MATCH (i:Item) RETURN sum(i.price)";
const DOUBLE: &str = "MATCH (i:Item) SET i.price = 2 * i.price";
const FORCE: &str =
    "CALL release.promote('shop', {force: 'trial'}) YIELD state, way RETURN state, way";
const ROLLBACK: &str = "CALL release.rollback('shop') YIELD state RETURN state";
const GRAPHS: &str = "SHOW DATABASES YIELD name WHERE name <> 'system' RETURN name ORDER BY name";

/// A server whose graph `blue` has [`ITEMS`] and the alias `shop`, with the administrator and `ana`, who is a `clerk` there.
fn server() -> (Fixture, User, User) {
    let fixture = Fixture::with_database(|database, options| {
        ask_users(
            database,
            options,
            PASSWORD,
            &[("root", "admin"), ("ana", "reader")],
        );
        let hour = Duration::from_secs(3_600);
        options.http.listen = Some("127.0.0.1:0".parse().unwrap());
        options.http.console = Some(ConsoleOptions {
            transaction_idle: hour,
            transactions_max: 4,
            session_idle: hour,
            session_lifetime: hour,
        });
    });
    let mut root = User::of(&fixture, "root");
    root.does(&[
        "CREATE DATABASE blue",
        "CREATE ALIAS shop FOR DATABASE blue",
        "CREATE ROLE clerk",
        "CALL role.grant('clerk', 'blue', ['read', 'write'])",
        "REVOKE ROLE reader FROM ana",
        "GRANT ROLE clerk TO ana",
    ]);
    let mut root = root.on("shop");
    root.does(&[ITEMS]);
    let ana = User::of(&fixture, "ana").on("shop");
    (fixture, root, ana)
}

/// The statement that starts a release of `shop` with the flag `prices`.
fn start(change: &str) -> String {
    format!("CALL release.start('shop', {change:?}, {{flag: 'prices'}}) YIELD state RETURN state")
}
