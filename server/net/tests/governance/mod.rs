//! Access as code, the usage record and what follows from it. `make governance` tests them with a forge and a mail server.

mod access;
mod impact;
mod insights;
mod record;

use std::time::Duration;

use crate::fixture::user::{PASSWORD, User};
use crate::fixture::{Fixture, ask_users};

/// A server with the administrator, and `ana`, `ben` and `aud` without roles.
fn server() -> (Fixture, User) {
    let fixture = Fixture::with_database(|database, options| {
        ask_users(
            database,
            options,
            PASSWORD,
            &[
                ("root", "admin"),
                ("ana", "reader"),
                ("ben", "reader"),
                ("aud", "reader"),
            ],
        );
        options.extensions = crate::fixture::extensions(Duration::from_millis(50));
    });
    let mut root = User::of(&fixture, "root");
    root.does(&["REVOKE ROLE reader FROM ana, ben, aud"]);
    (fixture, root)
}

/// A text as a literal.
fn quoted(text: &str) -> String {
    format!("{text:?}")
}

fn exported(root: &mut User) -> String {
    root.sees("CALL access.export()")
}

fn apply(file: &str) -> String {
    format!("CALL access.apply({}) YIELD changes", quoted(file))
}

/// An expression over the columns of the plan for a file.
fn planned(root: &mut User, file: &str, expression: &str) -> String {
    root.sees(&format!("CALL access.plan({}) YIELD plan, changes, impact, coverage, newUsers, obstacle RETURN {expression}", quoted(file)))
}
