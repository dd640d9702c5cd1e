//! [`GraphRead`], the public view of a graph, which shows a restricted caller only what a
//! [`Visibility`](crate::visibility::Visibility) allows.
//!
//! The unfiltered reads are in [`crate::read`] and are private to this crate. Only the module `door` can reach them
//! through a view, because the fields of `GraphRead` are private to it. It offers filtered primitives, and
//! `GraphRead::unfiltered`, which gives raw access only where the policy hides nothing. The other modules here build on
//! these two, so a shortcut does not compile without a fallback for restricted callers.
//!
//! To add a read, put it beside `door` if you can. Whatever is added within `door` has to be reviewed for leaks.

mod commits;
mod door;
mod history;
mod names;
mod shortcuts;

pub use commits::Commits;
pub use door::{DroppedRows, GraphRead};
pub use shortcuts::{ASSUMED_NODES, ASSUMED_NODES_OF_LABEL};

type Result<T, E = crate::error::GraphError> = std::result::Result<T, E>;
