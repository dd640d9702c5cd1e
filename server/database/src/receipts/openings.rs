//! The openings that a graph keeps. They are in no leaf, so they are checked against the commitments of their statements.

use std::sync::Arc;

use retrograph_graph::{Graph, GraphError};
use retrograph_receipt::{Opening, ReceiptId, Statement};

use super::attribution::Attribution;
use super::records::LAST_RECEIPT;
use super::replay::ReplayError;
use super::sealed::{SealedOpening, Withheld};

/// What a graph has of the opening of a statement.
#[derive(Clone, Debug)]
pub enum KeptOpening {
    /// The opening.
    Whole(Opening),
    /// Nothing, as it was very large and an earlier release has stated it.
    None,
    /// Only what an audit needs, as the rest cannot be opened.
    Withheld(Attribution, Withheld),
}

impl KeptOpening {
    /// Reads the bytes that are kept beside a statement.
    ///
    /// # Errors
    /// They are not the opening of that statement.
    pub fn read(graph: &Graph, statement: &Statement, kept: &[u8]) -> Result<Self, GraphError> {
        let opening = match SealedOpening::read(kept) {
            None if kept.is_empty() => return Ok(Self::None),
            None => Opening::decode(kept),
            Some(sealed) => match sealed.open(graph, statement) {
                Ok(opened) => Opening::decode(&opened),
                Err(reason) => {
                    return Ok(Self::Withheld(
                        Attribution::decode(sealed.attribution),
                        reason,
                    ));
                }
            },
        };
        let opening = opening
            .ok()
            .filter(|opening| opening.commitments() == statement.commitments);
        let detail = "the opening that is kept is not that of its statement";
        let changed = || GraphError::corrupt(format!("receipt {}", statement.id), detail);
        opening.map(Self::Whole).ok_or_else(changed)
    }

    /// The opening, if it can be read.
    #[must_use]
    pub const fn opening(&self) -> Option<&Opening> {
        match self {
            Self::Whole(opening) => Some(opening),
            Self::None | Self::Withheld(..) => None,
        }
    }

    /// Who asked, if that is known.
    #[must_use]
    pub const fn principal(&self) -> Option<&Arc<str>> {
        match self {
            Self::Whole(Opening { principal, .. })
            | Self::Withheld(Attribution { principal, .. }, _) => Some(principal),
            Self::None => None,
        }
    }

    /// What an audit needs, if that is known.
    pub(super) fn attribution(&self) -> Option<Attribution> {
        match self {
            Self::Whole(opening) => Some(Attribution::of(opening)),
            Self::Withheld(attribution, _) => Some(attribution.clone()),
            Self::None => None,
        }
    }

    /// The opening for a replay.
    ///
    /// # Errors
    /// It cannot be read.
    pub const fn for_replay(&self) -> Result<&Opening, ReplayError> {
        match self {
            Self::Whole(opening) => Ok(opening),
            Self::Withheld(_, Withheld::Erased) => Err(ReplayError::Erased),
            Self::Withheld(_, Withheld::Expired) => Err(ReplayError::Expired),
            Self::Withheld(_, Withheld::Locked) | Self::None => Err(ReplayError::NoOpening),
        }
    }
}

/// Checks that each receipt of a graph is kept under its id, and with its own opening. Returns how many have no opening
/// that can be read.
/// `go_on` is asked before each.
///
/// # Errors
/// One was changed, the store cannot be read, or `go_on` fails.
pub fn check_openings<E: From<GraphError>>(
    graph: &Graph,
    go_on: &dyn Fn() -> Result<(), E>,
) -> Result<u64, E> {
    let mut without = 0;
    graph.statements([[0; 16], LAST_RECEIPT], |stated| {
        go_on()?;
        let statement = Statement::decode(stated.public).ok();
        let misplaced = || {
            let what = format!("receipt {}", ReceiptId(stated.id));
            GraphError::corrupt(what, "its row holds another statement")
        };
        let statement = statement
            .filter(|it| it.id.0 == stated.id)
            .ok_or_else(misplaced)?;
        without += u64::from(
            KeptOpening::read(graph, &statement, stated.private)?
                .opening()
                .is_none(),
        );
        Ok::<_, E>(true)
    })?;
    Ok(without)
}
