//! Bookmarks: what a later transaction has to see, as a string that clients carry around.
//!
//! `rg:<graph id>:<incarnation>:<version>`, the graph id in hexadecimal. Clients hand over the bookmarks
//! of all graphs they know; only those of the graph at hand concern a transaction. What was acknowledged
//! is applied where it was, so there is something to wait for on other members only. After a restore or a recovery the
//! graph is another incarnation, which takes the bookmarks of the versions that it has kept and refuses the others.

use std::fmt::Write;

use retrograph_bolt::Failure;
use retrograph_engine::{Consistency, RunOptions};
use retrograph_errors::ErrorCode;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;

const PREFIX: &str = "rg";
const BYTES_MAX: usize = 80;

/// The bookmark of a version.
pub fn of(graph: &Graph, version: Version) -> Option<String> {
    let identity = graph.identity()?;
    let id = u128::from_be_bytes(identity.graph);
    let (incarnation, mut text) = (identity.incarnation, String::with_capacity(BYTES_MAX));
    write!(text, "{PREFIX}:{id:032x}:{incarnation}:{version}").ok()?;
    Some(text)
}

/// The version below which the bookmark of a transaction must not fall.
///
/// Drivers replace their bookmarks by the one that they get. A bookmark of the version that a read of the past
/// was about would let the next read miss the client's own writes.
#[derive(Clone, Copy)]
pub struct Floor {
    /// The latest version that the client's bookmarks name.
    sent: Option<Version>,
    /// The latest version when the transaction began. A repeated commit names an earlier one.
    begun: Version,
}

impl Floor {
    /// The floor of a transaction that is about to begin.
    pub fn of(graph: &Graph, bookmarks: &[String]) -> Self {
        Self {
            sent: sent(graph, bookmarks),
            begun: graph.latest(),
        }
    }

    /// The bookmark after a statement about a version. An old state gives none unless the client sent one of this
    /// graph, so that the next read asks the majority.
    pub fn bookmark(
        self,
        graph: &Graph,
        version: Version,
        consistency: Consistency,
    ) -> Option<String> {
        let least = match consistency {
            Consistency::AsOf | Consistency::Local => self.sent?,
            Consistency::Linearizable | Consistency::Bookmark => {
                self.begun.max(self.sent.unwrap_or(self.begun))
            }
        };
        of(graph, version.max(least))
    }
}

/// What the state of a transaction with these options was sure to include.
pub fn consistency_of(options: &RunOptions) -> Consistency {
    match (options.as_of, &options.catch_up) {
        (Some(_), _) => Consistency::AsOf,
        (None, Some(copy)) => copy.consistency(),
        (None, None) => Consistency::Linearizable,
    }
}

/// The latest version of the graph that the bookmarks name.
fn sent(graph: &Graph, bookmarks: &[String]) -> Option<Version> {
    let meant = bookmarks.iter().map(|bookmark| meant(graph, bookmark));
    meant.filter_map(|version| version.ok()?).max()
}

/// The version that a bookmark stands for in this graph; none if it is of another graph.
fn meant(graph: &Graph, bookmark: &str) -> Result<Option<Version>, Failure> {
    let (id, incarnation, version) = parse(bookmark).ok_or_else(|| misspelt(bookmark))?;
    let (Some(identity), id) = (graph.identity(), id.to_be_bytes()) else {
        return Ok(None);
    };
    if (id, incarnation) == (identity.graph, identity.incarnation) {
        return Ok(Some(version));
    }
    let before = graph.predecessors();
    let why = match before.iter().find(|(of, _)| *of == (id, incarnation)) {
        Some((_, kept)) if version <= *kept => return Ok(Some(version)),
        Some((_, kept)) => format!("of which only versions up to {kept} were kept"),
        None if id == identity.graph || before.iter().any(|(of, _)| of.0 == id) => {
            "which this one does not come from".to_owned()
        }
        None => return Ok(None),
    };
    let message = format!(
        "`{bookmark}` names a version that was lost in a restore or a recovery: it is of incarnation \
         {incarnation}, {why}; the graph is now incarnation {}",
        identity.incarnation
    );
    Err(Failure::new(ErrorCode::InvalidBookmark, message))
}

/// Whether some bookmark is about the graph, and it has got as far as they all say.
pub fn is_reached(graph: &Graph, bookmarks: &[String]) -> bool {
    sent(graph, bookmarks).is_some_and(|version| version <= graph.latest())
}

/// Whether all of them are bookmarks, and none names a version that the graph has lost.
pub fn check_history(graph: &Graph, bookmarks: &[String]) -> Result<(), Failure> {
    bookmarks
        .iter()
        .try_for_each(|bookmark| meant(graph, bookmark).map(drop))
}

fn misspelt(bookmark: &str) -> Failure {
    let message = format!("`{bookmark}` is no bookmark of this server");
    Failure::new(ErrorCode::InvalidBookmark, message)
}

/// Whether the graph has got as far as the bookmarks say.
pub fn check(graph: &Graph, bookmarks: &[String]) -> Result<(), Failure> {
    let latest = graph.latest();
    for bookmark in bookmarks {
        if meant(graph, bookmark)?.is_some_and(|version| version > latest) {
            return Err(Failure::new(
                ErrorCode::BookmarkAhead,
                format!("`{bookmark}` is ahead of the graph, whose latest version is {latest}"),
            ));
        }
    }
    Ok(())
}

/// The version of the graph that a bookmark stands for. One of another graph is refused.
pub fn version_in(graph: &Graph, bookmark: &str) -> Result<Version, Failure> {
    check(graph, std::slice::from_ref(&bookmark.to_owned()))?;
    meant(graph, bookmark)?.ok_or_else(|| {
        Failure::new(
            ErrorCode::InvalidBookmark,
            format!("`{bookmark}` is of another graph"),
        )
    })
}

fn parse(bookmark: &str) -> Option<(u128, u64, Version)> {
    let mut parts = bookmark.split(':');
    if parts.next() != Some(PREFIX) {
        return None;
    }
    let id = parts.next().filter(|id| id.len() == 32)?;
    let id = u128::from_str_radix(id, 16).ok()?;
    let incarnation = parts.next()?.parse().ok()?;
    let version = parts.next()?.parse().ok()?;
    parts
        .next()
        .is_none()
        .then_some((id, incarnation, Version(version)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bookmarks_are_read_as_they_are_written() {
        let graph = Graph::in_memory().expect("in memory");
        let bookmark = of(&graph, Version(0)).expect("an identity");
        assert_eq!(check(&graph, std::slice::from_ref(&bookmark)), Ok(()));
        let ahead = of(&graph, Version(7)).expect("an identity");
        let failure = check(&graph, &[bookmark.clone(), ahead]).expect_err("ahead");
        assert_eq!(failure.code, ErrorCode::BookmarkAhead);
        // One of another graph says nothing about this one.
        let other = format!("rg:{:032x}:1:99", 7);
        assert_eq!(check(&graph, std::slice::from_ref(&other)), Ok(()));
        assert!(version_in(&graph, &other).is_err());
        assert_eq!(version_in(&graph, &bookmark), Ok(Version(0)));
        for bad in ["", "rg", "neo4j:1", "rg:00:1:1", &format!("{bookmark}:1")] {
            let failure = check(&graph, &[bad.to_owned()]).expect_err("bad");
            assert_eq!(failure.code, ErrorCode::InvalidBookmark, "{bad}");
        }
    }
}
