//! The commands that call procedures on the graph `system` of a server, and what they share.

pub mod approval;
#[cfg(feature = "psi")]
pub mod psi;
pub mod tenant;

use super::query;
use crate::args::{ListingArguments, QueryArguments, ServerArguments};
use crate::failure::{Failure, Kind};
use crate::remote::Place;
use crate::remote::login::Server;

const SYSTEM: &str = "system";

/// Tells where a server is.
pub(super) type Locate<'l> = &'l dyn Fn(&ServerArguments) -> Place;

pub(super) fn served(locate: Locate<'_>, arguments: &ServerArguments) -> Result<Server, Failure> {
    match locate(arguments) {
        Place::Here(_) => Err(Failure::of(
            Kind::Usage,
            "this command needs a running server whose users log in; start one, or name it with --server",
        )),
        Place::There(server) => Ok(server),
    }
}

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
