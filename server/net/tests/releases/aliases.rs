//! The statements about aliases.

use super::{TOTAL, server};
use crate::fixture::user::User;

#[test]
fn an_alias_follows_its_target_and_has_the_rights_of_the_target() {
    let (_fixture, mut root, mut ana) = server();
    assert_eq!(ana.sees(TOTAL), "2100");
    root.does(&[
        "CREATE DATABASE green",
        "ALTER ALIAS shop SET DATABASE TARGET green",
    ]);
    assert_eq!(root.sees(TOTAL), "0");
    ana.is_refused(TOTAL, "the action `read`");
    assert_eq!(
        root.sees("SHOW ALIASES FOR DATABASE YIELD name, database"),
        "shop, green"
    );
    root.does(&[
        "CREATE OR REPLACE ALIAS shop FOR DATABASE blue",
        "CREATE ALIAS shop IF NOT EXISTS FOR DATABASE green",
    ]);
    assert_eq!(ana.sees(TOTAL), "2100");
    ana.is_refused("DROP ALIAS shop FOR DATABASE", "needs the action `admin`");
    let mut root = root.on("g");
    root.does(&[
        "DROP ALIAS shop FOR DATABASE",
        "DROP ALIAS shop IF EXISTS FOR DATABASE",
    ]);
    assert!(ana.tries(TOTAL).is_err());
}

#[test]
fn aliases_and_graphs_share_their_names() {
    let (_fixture, mut root, _) = server();
    for text in [
        "CREATE ALIAS shop FOR DATABASE g",
        "CREATE ALIAS g FOR DATABASE blue",
        "CREATE ALIAS system FOR DATABASE blue",
        "CREATE ALIAS other FOR DATABASE shop",
        "CREATE ALIAS other FOR DATABASE missing",
        "ALTER ALIAS missing SET DATABASE TARGET blue",
        "CREATE DATABASE shop",
        "DROP DATABASE blue",
        "DROP DATABASE shop",
    ] {
        assert!(root.tries(text).is_err(), "{text}");
    }
    assert_eq!(
        root.sees("SHOW ALIASES FOR DATABASE YIELD name, database"),
        "shop, blue"
    );
    assert_eq!(root.sees(TOTAL), "2100");
}

#[test]
fn no_read_fails_while_an_alias_is_switched() {
    let (fixture, mut root, _) = server();
    root.does(&["CREATE DATABASE green"]);
    let mut reader = User::of(&fixture, "root").on("shop");
    std::thread::scope(|scope| {
        let switching = scope.spawn(move || {
            for target in ["green", "blue"].repeat(10) {
                root.does(&[&format!("ALTER ALIAS shop SET DATABASE TARGET {target}")]);
            }
        });
        while !switching.is_finished() {
            assert!(["0", "2100"].contains(&reader.sees(TOTAL).as_str()));
        }
    });
}
