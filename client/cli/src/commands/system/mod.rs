//! The commands that call procedures on the graph `system` of a server, and what they share.

pub mod approval;
pub mod flag;
#[cfg(feature = "psi")]
pub mod psi;
pub mod tenant;

use crate::failure::Failure;
use crate::options::{ListingArguments, ServerArguments};
use crate::query;
use crate::query::QueryArguments;
use crate::remote::{Locate, Place, served};

const SYSTEM: &str = "system";

/// Prints the rows of a procedure without arguments.
fn list(locate: Locate<'_>, procedure: &str, arguments: &ListingArguments) -> Result<(), Failure> {
    list_rows(locate, format!("CALL {procedure}()"), arguments)
}

/// Prints the rows of a statement that changes nothing.
fn list_rows(
    locate: Locate<'_>,
    text: String,
    arguments: &ListingArguments,
) -> Result<(), Failure> {
    let query = QueryArguments {
        graph: Some(SYSTEM.to_owned()),
        text: Some(text),
        only_looks: true,
        output: arguments.output,
        ..QueryArguments::default()
    };
    query::run(&Place::There(served(locate, &arguments.server)?), query)
}

/// Runs a statement that changes something.
fn change(locate: Locate<'_>, text: String, server: &ServerArguments) -> Result<(), Failure> {
    let query = QueryArguments {
        graph: Some(SYSTEM.to_owned()),
        text: Some(text),
        ..QueryArguments::default()
    };
    query::run(&Place::There(served(locate, server)?), query)
}
