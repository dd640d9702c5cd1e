//! Digests of elements and of the rows that follow from them, by which copies of a graph are compared.
//!
//! Every member writes the same rows for the same entries. Where the digests of a stretch differ at the same version,
//! a copy has been damaged, or written by a program with a fault.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};

use sha2::{Digest as _, Sha256};

use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{ElementId, IndexId, LabelId, Version};
use crate::log::replica::Replica;
use crate::store::history::History;
use crate::store::kv::Family;
use crate::store::rows::closed::{
    SetRange, closed_adjacency_prefix, segment_offset, trailing_version,
};
use crate::store::rows::meta::TokenKind;
use crate::store::rows::{VERSION_BYTES, element_key, label_prefix, read_from};

type Result<T> = std::result::Result<T, GraphError>;

/// Where a stretch of elements or rows ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StretchEnd<K = ElementId> {
    /// After so many.
    Count(u64),
    /// Before this one.
    Before(K),
    /// With the last of its kind.
    Last,
}

/// Some elements of one kind, or some rows of one set, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stretch<K = ElementId> {
    /// How many there are.
    pub count: u64,
    /// The one that follows.
    pub next: Option<K>,
    /// Over their keys and records.
    pub digest: [u8; 32],
    /// The version of the last redaction. Digests can be compared only if this is the same.
    pub redacted_at: Version,
}

/// The rows by which a label or an index finds its elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IndexSet {
    /// Those of a label.
    Label(LabelId),
    /// Those of an index, or of a constraint that has one.
    Rule(IndexId),
}

/// A stretch that is being digested.
struct Digesting<K> {
    end: StretchEnd<K>,
    hasher: Sha256,
    count: u64,
    next: Option<K>,
}

impl<K> Digesting<K> {
    /// Adds an item, unless the stretch ends before it.
    fn add<Q>(&mut self, key: &Q, parts: &[&[u8]]) -> ControlFlow<()>
    where
        Q: ToOwned<Owned = K> + Ord + ?Sized,
        K: std::borrow::Borrow<Q>,
    {
        let is_over = match &self.end {
            StretchEnd::Count(most) => self.count == *most,
            StretchEnd::Before(end) => key >= end.borrow(),
            StretchEnd::Last => false,
        };
        if is_over {
            self.next = Some(key.to_owned());
            return ControlFlow::Break(());
        }
        self.count += 1;
        parts.iter().for_each(|part| self.hasher.update(part));
        ControlFlow::Continue(())
    }
}

fn length_of(bytes: &[u8]) -> [u8; 8] {
    (bytes.len() as u64).to_be_bytes()
}

impl Graph {
    /// The elements of the kind of `first` from it on, as they are stored on this member at a version.
    ///
    /// # Errors
    /// The version cannot be read, or a row is damaged.
    pub fn stretch(&self, version: Version, first: ElementId, end: StretchEnd) -> Result<Stretch> {
        self.digest(version, end, |replica, digesting| {
            replica
                .stored(version)
                .scan_elements(first, &mut |element, record| {
                    let bytes = record.bytes();
                    Ok(digesting.add(&element, &[&element_key(element), &length_of(bytes), bytes]))
                })
        })
    }

    /// The rows by which the nodes with some ids find their relationships at a version.
    ///
    /// # Errors
    /// The version is no longer hot, or a row is damaged.
    pub fn adjacency_stretch(
        &self,
        version: Version,
        nodes: Range<u64>,
    ) -> Result<Stretch<Vec<u8>>> {
        self.digest(version, StretchEnd::Last, |replica, digesting| {
            replica.pass_adjacency(version, &nodes, &mut |row| {
                let _ = digesting.add(row, &[row]);
            })
        })
    }

    /// The labels, and the indexes that can answer a version.
    #[must_use]
    pub fn index_sets(&self, version: Version) -> Vec<IndexSet> {
        let replica = self.replica();
        let catalog = replica.catalog.load();
        let labels = catalog
            .tokens_of(TokenKind::Label)
            .map(LabelId)
            .map(IndexSet::Label);
        let all = labels.chain(catalog.all_rules().map(|rule| IndexSet::Rule(rule.id)));
        all.filter(|set| replica.range_of(*set, version).is_some())
            .collect()
    }

    /// The rows of a label or an index at a version, from one on; none if the index is not complete, or has been dropped.
    ///
    /// # Errors
    /// The version cannot be read, or a row is damaged.
    pub fn index_stretch(
        &self,
        version: Version,
        set: IndexSet,
        first: &[u8],
        end: StretchEnd<Vec<u8>>,
    ) -> Result<Option<Stretch<Vec<u8>>>> {
        let Some(range) = self.replica().range_of(set, version) else {
            return Ok(None);
        };
        let stretch = self.digest(version, end, |replica, digesting| {
            replica
                .stored(version)
                .scan_set(&range, first, None, &mut |row| {
                    Ok(digesting.add(row, &[&length_of(row), row]))
                })
        })?;
        // An entry that drops the index removes the rows before it changes the catalog.
        let replica = self.replica();
        let _between_entries = replica.machine.lock();
        Ok(replica.range_of(set, version).map(|_| stretch))
    }

    /// Digests what `pass` adds, again if a redaction has come meanwhile.
    fn digest<K: Clone>(
        &self,
        version: Version,
        end: StretchEnd<K>,
        pass: impl Fn(&Replica, &mut Digesting<K>) -> Result<()>,
    ) -> Result<Stretch<K>> {
        let replica = self.replica();
        let latest = replica.latest();
        if version > latest {
            return Err(GraphError::FutureVersion { version, latest });
        }
        loop {
            let redacted_at = replica.redactions.last();
            let mut digesting = Digesting {
                end: end.clone(),
                hasher: Sha256::new(),
                count: 0,
                next: None,
            };
            pass(&replica, &mut digesting)?;
            if replica.settled_last_redaction() == redacted_at {
                return Ok(Stretch {
                    count: digesting.count,
                    next: digesting.next,
                    digest: digesting.hasher.finalize().into(),
                    redacted_at,
                });
            }
        }
    }
}

impl Replica {
    fn range_of(&self, set: IndexSet, version: Version) -> Option<SetRange> {
        match set {
            IndexSet::Label(label) => Some(SetRange::new(Family::Index, label_prefix(label))),
            IndexSet::Rule(id) => {
                let catalog = self.catalog.load();
                let rule = catalog.rule(id)?;
                (rule.kind.has_rows() && rule.is_online() && rule.covers_from <= version)
                    .then(|| rule.set())
            }
        }
    }

    /// Visits the rows of adjacency that some nodes had at a hot version, in the order of their keys.
    fn pass_adjacency(
        &self,
        version: Version,
        nodes: &Range<u64>,
        visit: &mut dyn FnMut(&[u8]),
    ) -> Result<()> {
        let bounds = [nodes.start, nodes.end].map(u64::to_be_bytes);
        let mut current = self
            .store
            .scan(Family::Adjacency, &bounds[0], &bounds[1], false)?;
        let [lower, upper] = bounds.map(|node| closed_adjacency_prefix(&node));
        let (mut closed, mut ended) = (
            History::hot(&*self.store).sets_between(&lower, &upper)?,
            BTreeSet::new(),
        );
        while closed.valid() {
            let key = closed.key();
            let offset = segment_offset(key).unwrap_or_default();
            // A marker ends with its segment, and a copy of a live row with a version that never comes.
            if let Some(rest) =
                key.get(offset + VERSION_BYTES..key.len().saturating_sub(VERSION_BYTES))
                && trailing_version(key).is_some_and(|to| version < to && to < Version::MAX)
                && read_from(closed.value())? <= version
            {
                ended.insert([&key[1..offset], rest].concat());
            }
            closed.next();
        }
        closed.status()?;
        let horizon = self.horizon().max(self.cold.tiers().boundary);
        if version < horizon {
            return Err(GraphError::BeforeHorizon { version, horizon });
        }
        let mut ended = ended.into_iter().peekable();
        while current.valid() {
            let key = current.key();
            while let Some(row) = ended.next_if(|row| **row < *key) {
                visit(&row);
            }
            // A row that ended between the opening of the two cursors is under both.
            if read_from(current.value())? <= version
                && ended.peek().is_none_or(|row| **row != *key)
            {
                visit(key);
            }
            current.next();
        }
        ended.for_each(|row| visit(&row));
        Ok(current.status()?)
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

    #[test]
    fn a_lost_or_added_row_of_adjacency_or_a_label_changes_a_digest_and_later_commits_do_not() {
        let (graph, at) = (Graph::in_memory().unwrap(), Sequence::default());
        let transaction = graph.begin(Isolation::Serializable);
        let (label, type_id) = (
            transaction.label_id("N").unwrap(),
            transaction.type_id("R").unwrap(),
        );
        let nodes = [(); 2].map(|()| transaction.create_node(at, &[label], vec![]).unwrap());
        let create = || {
            transaction
                .create_relationship(at, type_id, nodes[0], nodes[1], vec![])
                .unwrap()
        };
        let relationships = Vec::from_iter(std::iter::repeat_with(create).take(300));
        transaction.commit(CommitInfo::default()).unwrap();
        let digests = || {
            let [set] = graph.index_sets(Version(1))[..] else {
                panic!("there is one label")
            };
            let of_label = graph
                .index_stretch(Version(1), set, &[], StretchEnd::Last)
                .unwrap();
            [
                graph.adjacency_stretch(Version(1), 0..u64::MAX).unwrap(),
                of_label.unwrap(),
            ]
        };
        let before = digests();
        assert_eq!(before.each_ref().map(|it| it.count), [600, 2]);
        // So many deletions seal a segment.
        for relationship in &relationships[1..] {
            let transaction = graph.begin(Isolation::Serializable);
            transaction.delete_relationship(at, *relationship).unwrap();
            transaction.commit(CommitInfo::default()).unwrap();
        }
        assert_eq!(digests(), before);
        let store = &graph.replica().store;
        for (place, family) in [Family::Adjacency, Family::Index].into_iter().enumerate() {
            let rows = store.scan(family, &[], &[0xff], false).unwrap();
            let (key, value) = (rows.key().to_vec(), rows.value().to_vec());
            let mut stray = key.clone();
            *stray.last_mut().unwrap() ^= 0x80;
            for (lost, added) in [(&key, &stray), (&stray, &key)] {
                let mut batch = crate::store::kv::WriteBatch::new();
                batch.delete(family, lost);
                batch.put(family, added, &value);
                store.write(batch).unwrap();
                assert_eq!(digests()[place] == before[place], *added == key);
            }
        }
    }
}
