//! Digests of elements, by which copies of a graph are compared.
//!
//! Every member writes the same rows for the same entries. Where the digests of a stretch differ at the same version,
//! a copy has been damaged, or written by a program with a fault.

use std::ops::ControlFlow;

use sha2::{Digest as _, Sha256};

use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{ElementId, Version};
use crate::log::replica::Replica;
use crate::store::rows::element_key;

/// Where a stretch of elements ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StretchEnd {
    /// After so many.
    Count(u64),
    /// Before this one.
    Before(ElementId),
    /// With the last of its kind.
    Last,
}

/// Some elements of one kind, ascending by id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stretch {
    /// How many there are.
    pub count: u64,
    /// The one that follows.
    pub next: Option<ElementId>,
    /// Over their ids and records.
    pub digest: [u8; 32],
    /// The version of the last redaction. Digests can be compared only if this is the same.
    pub redacted_at: Version,
}

impl Graph {
    /// The elements of the kind of `first` from it on, as they are stored on this member at a version.
    ///
    /// # Errors
    /// The version cannot be read, or a row is damaged.
    pub fn stretch(
        &self,
        version: Version,
        first: ElementId,
        end: StretchEnd,
    ) -> Result<Stretch, GraphError> {
        let replica = self.replica();
        let latest = replica.latest();
        if version > latest {
            return Err(GraphError::FutureVersion { version, latest });
        }
        loop {
            let redacted_at = replica.redactions.last();
            let stretch = replica.stretch(version, first, end, redacted_at)?;
            if replica.settled_last_redaction() == redacted_at {
                return Ok(stretch);
            }
        }
    }
}

impl Replica {
    fn stretch(
        &self,
        version: Version,
        first: ElementId,
        end: StretchEnd,
        redacted_at: Version,
    ) -> Result<Stretch, GraphError> {
        let mut hasher = Sha256::new();
        let (mut count, mut next) = (0, None);
        self.stored(version)
            .scan_elements(first, &mut |element, record| {
                let is_over = match end {
                    StretchEnd::Count(most) => count == most,
                    StretchEnd::Before(end) => element >= end,
                    StretchEnd::Last => false,
                };
                if is_over {
                    next = Some(element);
                    return Ok(ControlFlow::Break(()));
                }
                count += 1;
                hasher.update(element_key(element));
                hasher.update((record.bytes().len() as u64).to_be_bytes());
                hasher.update(record.bytes());
                Ok(ControlFlow::Continue(()))
            })?;
        Ok(Stretch {
            count,
            next,
            digest: hasher.finalize().into(),
            redacted_at,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::NodeId;
    use crate::log::commit::CommitInfo;
    use crate::{Isolation, Sequence};

    const FIRST: ElementId = ElementId::Node(NodeId(0));

    #[test]
    fn a_version_keeps_its_digest_and_another_has_another() {
        let graph = Graph::in_memory().unwrap();
        let create = || {
            let transaction = graph.begin(Isolation::Serializable);
            let made = transaction.create_node(Sequence::default(), &[], vec![]);
            transaction.commit(CommitInfo::default()).unwrap();
            made.unwrap()
        };
        let first = create();
        let others: Vec<_> = (0..9).map(|_| create()).collect();
        let all = |version| graph.stretch(Version(version), FIRST, StretchEnd::Last);
        let whole = all(10).unwrap();
        assert_eq!((whole.count, whole.next), (10, None));
        let transaction = graph.begin(Isolation::Serializable);
        transaction.delete_node(Sequence::default(), first).unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        assert_eq!(all(10).unwrap(), whole, "the past is not changed");
        assert_ne!(all(11).unwrap().digest, whole.digest);
        assert_eq!(all(11).unwrap().count, 9);
        assert!(all(12).is_err(), "there is no such version");

        // In two parts nothing is left out.
        let begin = graph.stretch(Version(10), FIRST, StretchEnd::Count(4));
        let begin = begin.unwrap();
        assert_eq!(begin.next, Some(others[3].into()));
        let before = StretchEnd::Before(others[3].into());
        assert_eq!(graph.stretch(Version(10), FIRST, before).unwrap(), begin);
        let rest = graph.stretch(Version(10), others[3].into(), StretchEnd::Last);
        assert_eq!(rest.unwrap().count, 6);
    }
}
