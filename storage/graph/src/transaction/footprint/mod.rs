//! What a transaction read and what commits wrote, as ranges and keys of one space of bytes.
//!
//! A key is a letter for the kind of fact and then the key of the row that holds it, so a scan of
//! rows is a range here. Existence is a fact of its own: a property change does not disturb one who
//! only counted nodes. A commit is certified against every commit after its view: if one of their
//! keys lies in one of its ranges, it is refused.

mod by_id;

use std::sync::{Arc, LazyLock, OnceLock};

pub(crate) use self::by_id::IdFact;
use crate::ids::{Direction, ElementId, LabelId, NodeId, RelationshipId, TypeId};
use crate::store::key_list::{KeyList, order, partition};
use crate::store::rows::meta::TokenKind;
use crate::store::rows::{
    KEY_BYTES_IN_PLACE, Key, element_key, label_prefix, prefix_end, read_element_key,
};

/// A footprint of more ranges than this is coalesced, at the price of false conflicts.
const RANGES_MAX: usize = 1 << 16;

/// What a key of an element or of adjacency takes in a list, on average.
const KEY_BYTES: usize = 30;

const ELEMENT: u8 = b'e';
const NODE_EXISTS: u8 = b'n';
const RELATIONSHIP_EXISTS: u8 = b'r';
const ADJACENCY: u8 = b'a';
const INDEX: u8 = b'i';
const UNLABELLED: u8 = b'u';
const TOKEN: u8 = b't';
const SCHEMA: u8 = b's';

/// Keys of facts.
pub(crate) mod fact {
    use super::*;

    #[inline]
    fn key(letter: u8, rest: &[u8]) -> Key {
        joined(letter, rest, &[])
    }

    /// Made in place where it fits: a key is made for each element that a transaction reads.
    #[inline]
    fn joined(letter: u8, start: &[u8], end: &[u8]) -> Key {
        let (middle, length) = (1 + start.len(), 1 + start.len() + end.len());
        let mut bytes = [letter; KEY_BYTES_IN_PLACE];
        if length > bytes.len() {
            return [&[letter], start, end].concat().into();
        }
        bytes[1..middle].copy_from_slice(start);
        bytes[middle..length].copy_from_slice(end);
        Key::inline_with_length(bytes, length)
    }

    /// The record of an element.
    pub fn element(element: ElementId) -> Key {
        key(ELEMENT, &element_key(element))
    }

    /// The records of all nodes.
    pub fn all_node_records() -> (Key, Key) {
        let prefix = key(ELEMENT, &element_key(NodeId(0).into())[..1]);
        let end = prefix_end(&prefix);
        (prefix, end)
    }

    /// The records of all relationships.
    pub fn all_relationship_records() -> (Key, Key) {
        let prefix = key(ELEMENT, &element_key(RelationshipId(0).into())[..1]);
        let end = prefix_end(&prefix);
        (prefix, end)
    }

    /// That a node exists or does not.
    pub fn node(id: NodeId) -> Key {
        key(NODE_EXISTS, &id.0.to_be_bytes())
    }

    /// The node of whose existence a fact is.
    pub fn read_node(key: &[u8]) -> Option<NodeId> {
        let id = key.strip_prefix(&[NODE_EXISTS])?.try_into().ok()?;
        Some(NodeId(u64::from_be_bytes(id)))
    }

    /// The label or property row that a fact is.
    pub fn read_index(key: &[u8]) -> Option<&[u8]> {
        key.strip_prefix(&[INDEX])
    }

    /// That a relationship of a type exists or does not.
    pub fn relationship(type_id: TypeId, id: RelationshipId) -> Key {
        let mut key = key(RELATIONSHIP_EXISTS, &type_id.0.to_be_bytes());
        key.extend_from_slice_copy(&id.0.to_be_bytes());
        key
    }

    /// All relationships of a type, or of all types.
    pub fn relationships(type_id: Option<TypeId>) -> (Key, Key) {
        let prefix = match type_id {
            Some(type_id) => key(RELATIONSHIP_EXISTS, &type_id.0.to_be_bytes()),
            None => key(RELATIONSHIP_EXISTS, &[]),
        };
        let end = prefix_end(&prefix);
        (prefix, end)
    }

    /// An adjacency row, or the start of some.
    pub fn adjacency(row: &[u8]) -> Key {
        key(ADJACENCY, row)
    }

    /// A label or property row, or the start of some.
    pub fn index(row: &[u8]) -> Key {
        key(INDEX, row)
    }

    /// The same of a row in two pieces.
    pub fn index_of(prefix: &[u8], rest: &[u8]) -> Key {
        joined(INDEX, prefix, rest)
    }

    /// All nodes of a label.
    pub fn label(label: LabelId) -> (Key, Key) {
        let prefix = index(&label_prefix(label));
        let end = prefix_end(&prefix);
        (prefix, end)
    }

    /// That a label is taken from some node that stays.
    pub fn unlabelled(label: LabelId) -> Key {
        key(UNLABELLED, &label.0.to_be_bytes())
    }

    /// What a name stands for.
    pub fn token(kind: TokenKind, name: &str) -> Key {
        let mut key = key(TOKEN, &[kind as u8]);
        key.extend_from_slice_copy(name.as_bytes());
        key
    }

    /// The indexes and constraints.
    pub fn schema() -> Key {
        key(SCHEMA, &[])
    }

    /// All facts there are.
    pub fn everything() -> (Key, Key) {
        (Key::new(), key(u8::MAX, &[]))
    }

    /// The facts that start with a key.
    pub fn starting_with(prefix: Key) -> (Key, Key) {
        let end = prefix_end(&prefix);
        (prefix, end)
    }
}

/// A fact in words, for the message of a conflict.
fn describe(key: &[u8]) -> String {
    let rest = key.get(1..).unwrap_or(&[]);
    match key.first() {
        Some(&ELEMENT) => match read_element_key(rest) {
            Ok(ElementId::Node(id)) => format!("node {id}"),
            Ok(ElementId::Relationship(id)) => format!("relationship {id}"),
            Err(_) => "an element".to_owned(),
        },
        Some(&NODE_EXISTS) => "the set of nodes".to_owned(),
        Some(&RELATIONSHIP_EXISTS) => "the set of relationships".to_owned(),
        Some(&ADJACENCY) => match rest.first_chunk::<8>() {
            Some(node) => format!("the relationships of node {}", u64::from_be_bytes(*node)),
            None => "relationships".to_owned(),
        },
        Some(&(INDEX | UNLABELLED)) => "a label or an indexed or unique property".to_owned(),
        Some(&TOKEN) => "a label, type or property name".to_owned(),
        Some(&SCHEMA) => "the schema".to_owned(),
        _ => "something".to_owned(),
    }
}

/// What one execution read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Footprint {
    /// Two keys for each range: from the first up to, not including, the second.
    bounds: KeyList,
    /// Keys that stand for all facts which start with them. Empty once it is coalesced, as is the next.
    prefixes: KeyList,
    by_id: by_id::IdFacts,
}

impl Footprint {
    /// Notes a fact of each of some ids.
    pub fn ids(&mut self, fact: IdFact, ids: impl IntoIterator<Item = u64>) {
        let (mut word, mut bits) = (0, 0);
        for id in ids {
            if id / 64 != word {
                self.word(fact, word, bits);
                (word, bits) = (id / 64, 0);
            }
            bits |= 1 << (id % 64);
        }
        self.word(fact, word, bits);
    }

    /// The same of the ids from 64 times `word` on whose bits are set.
    #[inline]
    pub fn word(&mut self, fact: IdFact, word: u64, bits: u64) {
        self.by_id.insert(fact, word, bits);
        if self.by_id.weight() >= 2 * RANGES_MAX {
            self.coalesce();
        }
    }

    pub fn point(&mut self, key: &[u8]) {
        self.note(key, key, &[0]);
    }

    /// Notes keys that were written. Those of elements, labels and adjacency take a bit each.
    pub fn add_keys(&mut self, keys: &KeyList) {
        for key in (0..keys.len()).map(|at| keys.get(at)) {
            match IdFact::of(key) {
                Some((fact, id)) => self.word(fact, id / 64, 1 << (id % 64)),
                None => self.point(key),
            }
        }
    }

    /// Notes the record of an element.
    pub fn record(&mut self, element: ElementId) {
        let (fact, id) = match element {
            ElementId::Node(id) => (IdFact::NodeRecord, id.0),
            ElementId::Relationship(id) => (IdFact::RelationshipRecord, id.0),
        };
        self.word(fact, id / 64, 1 << (id % 64));
    }

    /// Notes all relationships of a node.
    pub fn adjacency(&mut self, node: NodeId) {
        for direction in Direction::ALL {
            self.ids(IdFact::Adjacency(direction, None), [node.0]);
        }
    }

    /// A fact that another has too, in words. Both must be coalesced.
    pub fn conflict(&self, other: &Self) -> Option<String> {
        self.one_in(other).map(describe)
    }

    fn one_in<'f>(&'f self, other: &'f Self) -> Option<&'f [u8]> {
        if self.len() > other.len() {
            return other.one_in(self);
        }
        (0..self.len()).find_map(|at| {
            let (lower, upper) = self.get(at);
            let first = partition(other.len(), |at| other.get(at).1 <= lower);
            let start = (first < other.len()).then(|| other.get(first).0)?;
            (start < upper).then(|| start.max(lower))
        })
    }

    pub fn range(&mut self, lower: &[u8], upper: &[u8]) {
        self.note(lower, upper, &[]);
    }

    /// Notes the facts that start with the key that two pieces make.
    pub fn prefix(&mut self, start: &[u8], end: &[u8]) {
        self.prefixes.push_joined(start, end);
        self.keep_small();
    }

    /// Notes all that another has.
    pub fn add(&mut self, other: &Self) {
        for (lower, upper) in (0..other.len()).map(|at| other.get(at)) {
            self.range(lower, upper);
        }
        for at in 0..other.prefixes.len() {
            self.prefix(other.prefixes.get(at), &[]);
        }
        for ((fact, word), bits) in other.by_id.all() {
            self.word(fact, word, bits);
        }
    }

    /// Notes a range whose upper bound has two pieces.
    fn note(&mut self, lower: &[u8], upper: &[u8], rest: &[u8]) {
        let last = self.len().checked_sub(1).map(|last| self.get(last));
        if last.is_some_and(|last| last.0 == lower && last.1.strip_suffix(rest) == Some(upper)) {
            return;
        }
        self.bounds.push(lower);
        self.bounds.push_joined(upper, rest);
        self.keep_small();
    }

    fn keep_small(&mut self) {
        if self.len() + self.prefixes.len() >= 2 * RANGES_MAX {
            self.coalesce();
        }
    }

    const fn len(&self) -> usize {
        self.bounds.len() / 2
    }

    fn get(&self, at: usize) -> (&[u8], &[u8]) {
        (self.bounds.get(2 * at), self.bounds.get(2 * at + 1))
    }

    /// Bytes of memory, with prefixes counted as the ranges that they become.
    pub fn size(&self) -> usize {
        self.bounds.size() + 2 * self.prefixes.size() + self.by_id.size()
    }

    /// Sorts the ranges, joins those that overlap, and if there are still too many joins
    /// the closest neighbours of each kind.
    pub fn coalesce(&mut self) {
        self.coalesce_to(RANGES_MAX);
    }

    /// The same, down to so many ranges.
    pub fn coalesce_to(&mut self, ranges_max: usize) {
        *self = self.coalesced(ranges_max);
    }

    fn coalesced(&self, ranges_max: usize) -> Self {
        let mut all = self.bounds.clone();
        for prefix in (0..self.prefixes.len()).map(|at| self.prefixes.get(at)) {
            all.extend([prefix, &prefix_end(prefix)]);
        }
        self.by_id.ranges(|lower, upper| all.extend([lower, upper]));
        let order = order(all.len() / 2, |at| all.get(2 * at));
        let mut ranges: Vec<_> = order
            .map(|at| (all.get(2 * at), all.get(2 * at + 1)))
            .collect();
        ranges.dedup_by(|next, before| {
            let joins = next.0 <= before.1;
            if joins {
                before.1 = before.1.max(next.1);
            }
            joins
        });
        while ranges.len() > ranges_max {
            let before = ranges.len();
            let kinds = ranges.chunk_by(|one, next| one.0.first() == next.0.first());
            let mut joins = Vec::from_iter(kinds.flat_map(closest)).into_iter().skip(1);
            ranges.dedup_by(|next, before| {
                let joins = joins.next().unwrap_or_default();
                if joins {
                    before.1 = next.1;
                }
                joins
            });
            if ranges.len() == before {
                break;
            }
        }
        let mut bounds = all.empty_alike();
        bounds.extend(ranges.into_iter().flat_map(<[_; 2]>::from));
        bounds.shrink();
        Self {
            bounds,
            ..Self::default()
        }
    }
}

/// For each of some ranges, whether the gap before it is in the narrower half. Blocks of other elements lie in the wide gaps.
fn closest(ranges: &[(&[u8], &[u8])]) -> Vec<bool> {
    let number = |key: &[u8]| {
        let (mut bytes, length) = ([0; 16], key.len().min(16));
        bytes[..length].copy_from_slice(&key[..length]);
        u128::from_be_bytes(bytes)
    };
    let width = |at: usize| number(ranges[at].0).saturating_sub(number(ranges[at - 1].1));
    let mut gaps = Vec::from_iter((1..ranges.len()).map(|at| (width(at), at)));
    let (half, mut joins) = (ranges.len() / 2, vec![false; ranges.len()]);
    if half > 0 {
        gaps.select_nth_unstable(half - 1);
    }
    gaps[..half].iter().for_each(|(_, at)| joins[*at] = true);
    joins
}

/// The footprint of a transaction that commits. Many are certified against nobody, so it is coalesced when it is asked for.
#[derive(Debug)]
pub(crate) struct ReadRanges {
    noted: Footprint,
    coalesced: OnceLock<Footprint>,
}

impl ReadRanges {
    pub const fn new(noted: Footprint) -> Self {
        Self {
            noted,
            coalesced: OnceLock::new(),
        }
    }

    /// The footprint, coalesced.
    pub fn get(&self) -> &Footprint {
        self.coalesced
            .get_or_init(|| self.noted.coalesced(RANGES_MAX))
    }

    /// Bytes of memory at most.
    pub fn size(&self) -> usize {
        let ranges = self.noted.by_id.range_count().min(RANGES_MAX);
        2 * (self.noted.size() + ranges * KEY_BYTES)
    }
}

/// The keys that one commit wrote. Many commits have nobody certified against them, so nothing is done ahead.
#[derive(Debug)]
pub(crate) struct WriteKeys {
    keys: LazyLock<KeyList, Box<dyn FnOnce() -> KeyList + Send>>,
    /// Their numbers in their order.
    order: OnceLock<Box<[usize]>>,
    /// Ranges that have further keys, which were too many to be listed. It is coalesced.
    unlisted: Option<Footprint>,
    size: usize,
}

impl WriteKeys {
    pub fn new(keys: KeyList) -> Self {
        Self::with_more(keys, 0, |_| {})
    }

    /// Some keys, and about so many more of elements and adjacency, which are appended when one is asked for.
    pub fn with_more(
        mut keys: KeyList,
        more: usize,
        append: impl FnOnce(&mut KeyList) + Send + 'static,
    ) -> Self {
        keys.shrink();
        Self {
            size: keys.size() + size_of::<usize>() * keys.len() + Self::size_of(more),
            keys: LazyLock::new(Box::new(move || {
                append(&mut keys);
                keys.shrink();
                keys
            })),
            order: OnceLock::new(),
            unlisted: None,
        }
    }

    /// These and the keys in some ranges.
    pub fn with_unlisted(mut self, mut ranges: Footprint) -> Self {
        ranges.coalesce();
        self.size += ranges.size();
        self.unlisted = Some(ranges);
        self
    }

    /// Whether [`iter`](Self::iter) gives all of them.
    pub const fn are_listed(&self) -> bool {
        self.unlisted.is_none()
    }

    /// Notes all of them in a footprint.
    pub fn add_to(&self, footprint: &mut Footprint) {
        footprint.add_keys(&self.keys);
        self.unlisted
            .iter()
            .for_each(|ranges| footprint.add(ranges));
    }

    /// About how many bytes so many keys take.
    pub const fn size_of(keys: usize) -> usize {
        keys * (KEY_BYTES + size_of::<usize>())
    }

    /// Bytes of memory, once they are listed and sorted.
    pub const fn size(&self) -> usize {
        self.size
    }

    /// Those that are listed, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.keys.len()).map(|at| self.keys.get(at))
    }

    /// A key that lies in a footprint, which must be coalesced, in words.
    pub fn conflict(&self, footprint: &Footprint) -> Option<String> {
        self.one_in(footprint).map(describe)
    }

    /// Whether a key lies in a footprint, which must be coalesced.
    pub fn touches(&self, footprint: &Footprint) -> bool {
        self.one_in(footprint).is_some()
    }

    fn one_in<'k>(&'k self, footprint: &'k Footprint) -> Option<&'k [u8]> {
        let unlisted = || self.unlisted.as_ref()?.one_in(footprint);
        self.listed_in(footprint).or_else(unlisted)
    }

    fn listed_in(&self, footprint: &Footprint) -> Option<&[u8]> {
        let (keys, ranges) = (&self.keys, footprint.len());
        if ranges > keys.len() {
            return self.iter().find(|key| {
                let behind = partition(ranges, |at| footprint.get(at).0 <= *key);
                behind > 0 && *key < footprint.get(behind - 1).1
            });
        }
        let sorted = || order(keys.len(), |at| keys.get(at)).collect();
        (0..ranges).find_map(|range| {
            let (order, (lower, upper)) = (self.order.get_or_init(sorted), footprint.get(range));
            let first = order.get(order.partition_point(|at| keys.get(*at) < lower))?;
            Some(keys.get(*first)).filter(|key| *key < upper)
        })
    }
}

/// The write keys of a commit that others may conflict with.
#[derive(Clone, Debug)]
pub(crate) struct Recent {
    pub version: crate::ids::Version,
    pub keys: Arc<WriteKeys>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(ids: &[u64]) -> WriteKeys {
        let mut keys = KeyList::default();
        keys.extend(ids.iter().map(|id| fact::node(NodeId(*id))));
        WriteKeys::new(keys)
    }

    fn footprint(ranges: &[(u64, u64)]) -> Footprint {
        let mut footprint = Footprint::default();
        for (lower, upper) in ranges {
            footprint.range(&fact::node(NodeId(*lower)), &fact::node(NodeId(*upper)));
        }
        footprint.coalesce();
        footprint
    }

    #[test]
    fn overlap_is_found_both_ways_of_looking() {
        let many: Vec<_> = (0..50).map(|i| (i * 10, i * 10 + 2)).collect();
        for ranges in [&many[..], &[(100, 102)]] {
            for (ids, expected) in [
                (&[99, 102, 103][..], false),
                (&[101][..], true),
                (&[5, 101, 999][..], true),
                (&[][..], false),
            ] {
                let found = keys(ids).conflict(&footprint(ranges)).is_some();
                assert_eq!(found, expected, "{ids:?} {}", ranges.len());
            }
        }
    }

    #[test]
    fn the_facts_that_start_with_a_key_are_noted_whatever_its_last_bytes() {
        for id in [1, 0xfe, 0xff, 0x100, 0xffff] {
            let (mut footprint, mut part) = (Footprint::default(), Footprint::default());
            let key = fact::node(NodeId(id));
            part.prefix(&key[..3], &key[3..]);
            footprint.add(&part);
            footprint.coalesce();
            for other in id - 1..=id + 1 {
                let mut longer = KeyList::default();
                longer.push_joined(&fact::node(NodeId(other)), &[u8::MAX]);
                for written in [keys(&[other]), WriteKeys::new(longer)] {
                    assert_eq!(written.conflict(&footprint).is_some(), other == id);
                }
            }
        }
    }

    #[test]
    fn a_large_footprint_is_coarsened_and_loses_nothing() {
        let mut footprint = Footprint::default();
        for id in 0..200_000_u64 {
            footprint.point(&fact::node(NodeId(id * 3)));
        }
        footprint.coalesce();
        assert!(footprint.len() <= RANGES_MAX);
        for id in [0, 3, 299_997, 599_997] {
            assert!(keys(&[id]).conflict(&footprint).is_some(), "{id}");
        }
        assert!(keys(&[600_000]).conflict(&footprint).is_none());
    }

    #[test]
    fn ranges_join_where_they_overlap() {
        let joined = footprint(&[(5, 9), (1, 3), (2, 6), (20, 21)]);
        assert_eq!(joined.len(), 2);
        assert!(keys(&[8]).conflict(&joined).is_some());
        assert!(keys(&[9]).conflict(&joined).is_none());
    }
}
