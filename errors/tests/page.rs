//! The page `docs/reference/errors.md` is the table.
//!
//! `UPDATE_GOLDEN=1 cargo test -p retrograph-errors page::` writes it anew.

use std::fmt::Write as _;
use std::path::Path;

use retrograph_errors::{Class, ErrorCode, Retry};

const INTRODUCTION: &str = "\
# Errors

This page is generated from the table in `errors/src/code.rs`.

Programs should act on codes, which do not change. Messages are for people and may change. [Bolt](bolt.md#failures)
reports the Neo4j code and, from version 5.7 on, the GQL status. [gRPC](grpc.md#failures) reports its status with the
reason, and the [Rust client](rust-client.md#errors) gives the reason as `code`. For a mistake in a query,
[the command line](cli.md#query) also shows a tag that names the kind of mistake.

The column *again?* says whether a retry can help. *Yes* means that nothing took effect, and *look first* means that the
request may have taken effect. Drivers retry each `TransientError` and `NotALeader` by themselves.

";

fn page() -> String {
    let mut page = INTRODUCTION.to_owned();
    page.push_str("| reason | gRPC | Neo4j | GQL | again? | when, and what to do |\n");
    page.push_str("| --- | --- | --- | --- | --- | --- |\n");
    for code in ErrorCode::ALL {
        let again = match code.retry() {
            Retry::Never => "no",
            Retry::Safe => "yes",
            Retry::Unknown => "look first",
        };
        writeln!(
            page,
            "| `{}` | `{}` | `{}` | `{}` | {again} | {} {} |",
            code.reason(),
            code.grpc().name(),
            code.neo4j(),
            code.gql().status,
            code.occasion(),
            code.remedy(),
        )
        .expect("a string takes anything");
    }
    page
}

#[test]
fn the_page_is_the_table() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/errors.md");
    let page = page();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, &page).expect("the page can be written");
    }
    let written = std::fs::read_to_string(&path).expect("the page can be read");
    assert!(
        written == page,
        "docs/reference/errors.md is out of date; run UPDATE_GOLDEN=1 cargo test -p retrograph-errors page::"
    );
}

#[test]
fn codes_say_their_class() {
    for code in ErrorCode::ALL {
        let class = match code.class() {
            Class::ClientError => "Neo.ClientError.",
            Class::TransientError => "Neo.TransientError.",
            Class::DatabaseError => "Neo.DatabaseError.",
        };
        assert!(code.neo4j().starts_with(class), "{code:?}");
    }
}
