//! Facts that differ by the id of an element alone, a bit for each.
//!
//! A scan reads millions of them, and a walk reads the same ones time and again. They become ranges of keys only when
//! somebody is certified.

use foldhash::HashMap;

use super::{ADJACENCY, ELEMENT, INDEX, NODE_EXISTS, RANGES_MAX, RELATIONSHIP_EXISTS, fact};
use crate::ids::{Direction, ElementId, LabelId, NodeId, RelationshipId, TypeId};
use crate::store::rows::{
    AdjacencyKey, Key, adjacency_prefix, adjacency_type_prefix, label_key, label_prefix,
    prefix_end, read_element_key,
};

/// A kind of fact of which each id has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum IdFact {
    NodeRecord,
    RelationshipRecord,
    NodeExists,
    RelationshipExists(TypeId),
    HasLabel(LabelId),
    /// The relationships of a node: of one type, or all.
    Adjacency(Direction, Option<TypeId>),
}

impl IdFact {
    /// The fact and the id that a key belongs to, if there are such.
    pub fn of(key: &[u8]) -> Option<(Self, u64)> {
        let id = |bytes: &[u8]| bytes.try_into().ok().map(u64::from_be_bytes);
        let token = |bytes: &[u8]| bytes.first_chunk().copied().map(u32::from_be_bytes);
        Some(match key {
            [ELEMENT, rest @ ..] => match read_element_key(rest).ok()? {
                ElementId::Node(id) => (Self::NodeRecord, id.0),
                ElementId::Relationship(id) => (Self::RelationshipRecord, id.0),
            },
            [NODE_EXISTS, rest @ ..] => (Self::NodeExists, id(rest)?),
            [RELATIONSHIP_EXISTS, rest @ ..] => (
                Self::RelationshipExists(TypeId(token(rest)?)),
                id(&rest[4..])?,
            ),
            [ADJACENCY, rest @ ..] => {
                let row = AdjacencyKey::read(rest).ok()?;
                (
                    Self::Adjacency(row.direction, Some(row.type_id)),
                    row.node.0,
                )
            }
            [INDEX, rest @ ..] => {
                let label = LabelId(token(rest.get(1..)?)?);
                (
                    Self::HasLabel(label),
                    id(rest.strip_prefix(&label_prefix(label)[..])?)?,
                )
            }
            _ => return None,
        })
    }

    /// The key of the fact of an id, or the start of its keys.
    fn key(self, id: u64) -> Key {
        let node = NodeId(id);
        match self {
            Self::NodeRecord => fact::element(node.into()),
            Self::RelationshipRecord => fact::element(RelationshipId(id).into()),
            Self::NodeExists => fact::node(node),
            Self::RelationshipExists(of) => fact::relationship(of, RelationshipId(id)),
            Self::HasLabel(label) => fact::index(&label_key(label, node)),
            Self::Adjacency(direction, None) => fact::adjacency(&adjacency_prefix(node, direction)),
            Self::Adjacency(direction, Some(of)) => {
                fact::adjacency(&adjacency_type_prefix(node, direction, of))
            }
        }
    }

    /// The bits of a word at which its ranges begin, and those at which they end. Ids that follow one another share a
    /// range, unless other facts lie between theirs.
    const fn runs(self, bits: u64) -> (u64, u64) {
        match self {
            Self::Adjacency(..) => (bits, bits),
            _ => (bits & !(bits << 1), bits & !(bits >> 1)),
        }
    }
}

/// So many words are only listed. Most transactions read fewer, and are certified against nobody.
const LISTED_MAX: usize = 8_192;

/// A kind of fact, the id over 64, and the bits of these ids, which are not zero.
type Word = ((IdFact, u64), u64);

/// An array has no more words than this, nor than [`ARRAY_PER_WORD`] for each word that came.
const ARRAY_MAX: usize = 2 * RANGES_MAX;

/// So many words of an array take the memory of one that is listed or hashed.
const ARRAY_PER_WORD: usize = size_of::<Word>() / size_of::<u64>();

/// The words of one kind of fact: those of low ids in an array, once there have been many.
#[derive(Clone, Debug, Default)]
struct Words {
    array: Vec<u64>,
    hashed: HashMap<u64, u64>,
    came: usize,
}

impl Words {
    fn extend(&mut self, words: &[Word]) {
        self.came += words.len();
        let length_max = ARRAY_MAX.min(self.came.saturating_mul(ARRAY_PER_WORD));
        for &((_, word), bits) in words {
            let at = usize::try_from(word).unwrap_or(usize::MAX);
            if (self.array.len()..length_max).contains(&at) {
                self.array.resize(at + 1, 0);
            }
            match self.array.get_mut(at) {
                Some(own) => *own |= bits,
                None => *self.hashed.entry(word).or_default() |= bits,
            }
        }
    }

    /// The ids over 64 with their bits, some of them in pieces.
    fn all(&self) -> impl Iterator<Item = (u64, u64)> {
        let hashed = self.hashed.iter().map(|(word, bits)| (*word, *bits));
        let array = (0..).zip(self.array.iter().copied());
        hashed.chain(array.filter(|(_, bits)| *bits != 0))
    }

    /// How many listed words take as much memory.
    fn weight(&self) -> usize {
        self.hashed.len() + self.array.len() / ARRAY_PER_WORD
    }
}

/// See the module.
#[derive(Clone, Debug, Default)]
pub(super) struct IdFacts {
    /// The latest as they came, and the earlier ones.
    listed: Vec<Word>,
    earlier: HashMap<IdFact, Words>,
    /// That of all the earlier ones.
    weight: usize,
}

impl IdFacts {
    #[inline]
    pub fn insert(&mut self, fact: IdFact, word: u64, bits: u64) {
        if bits == 0 {
            return;
        }
        if self.listed.len() == LISTED_MAX {
            self.empty_list();
        }
        self.listed.push(((fact, word), bits));
    }

    #[inline(never)]
    fn empty_list(&mut self) {
        for alike in self.listed.chunk_by(are_of_one_fact) {
            let words = self.earlier.entry(alike[0].0.0).or_default();
            self.weight -= words.weight();
            words.extend(alike);
            self.weight += words.weight();
        }
        self.listed.clear();
    }

    /// All words, some of them in pieces.
    pub fn all(&self) -> impl Iterator<Item = Word> {
        let earlier = self
            .earlier
            .iter()
            .flat_map(|(fact, words)| words.all().map(|(word, bits)| ((*fact, word), bits)));
        earlier.chain(self.listed.iter().copied())
    }

    /// How many listed words take as much memory.
    pub const fn weight(&self) -> usize {
        self.weight + self.listed.len()
    }

    /// How many ranges it makes at most.
    pub fn range_count(&self) -> usize {
        self.all().map(range_count).sum()
    }

    /// About its bytes of memory. Tables and arrays may be half empty.
    pub fn size(&self) -> usize {
        (2 * self.weight + self.listed.capacity()) * size_of::<Word>()
            + self.earlier.capacity() * size_of::<Words>()
    }

    /// Visits the ranges, in no particular order. A kind that has more than a footprint holds gets one for each word.
    pub fn ranges(&self, mut visit: impl FnMut(&[u8], &[u8])) {
        let mut words = Vec::from_iter(self.all());
        words.sort_unstable_by_key(|(key, _)| *key);
        words.dedup_by(|next, before| {
            let is_same = next.0 == before.0;
            before.1 |= if is_same { next.1 } else { 0 };
            is_same
        });
        for alike in words.chunk_by(are_of_one_fact) {
            let is_exact = alike.iter().copied().map(range_count).sum::<usize>() <= RANGES_MAX;
            for &((fact, word), bits) in alike {
                let (mut firsts, mut lasts) = match is_exact {
                    true => fact.runs(bits),
                    false => (1 << bits.trailing_zeros(), 1 << bits.ilog2()),
                };
                let key = |bits: u64| fact.key(word * 64 + u64::from(bits.trailing_zeros()));
                while firsts != 0 {
                    visit(&key(firsts), &prefix_end(&key(lasts)));
                    firsts &= firsts - 1;
                    lasts &= lasts - 1;
                }
            }
        }
    }
}

fn are_of_one_fact(((one, _), _): &Word, ((other, _), _): &Word) -> bool {
    one == other
}

const fn range_count(((fact, _), bits): Word) -> usize {
    fact.runs(bits).0.count_ones() as usize
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::key_list::KeyList;
    use crate::transaction::footprint::{Footprint, WriteKeys};

    const FACTS: [IdFact; 8] = [
        IdFact::NodeRecord,
        IdFact::RelationshipRecord,
        IdFact::NodeExists,
        IdFact::HasLabel(LabelId(1)),
        IdFact::HasLabel(LabelId(2)),
        IdFact::Adjacency(Direction::Outgoing, Some(TypeId(1))),
        IdFact::Adjacency(Direction::Outgoing, Some(TypeId(2))),
        IdFact::Adjacency(Direction::Incoming, None),
    ];

    fn reading(fact: IdFact, ids: impl IntoIterator<Item = u64>) -> Footprint {
        let mut footprint = Footprint::default();
        footprint.ids(fact, ids);
        footprint.coalesce();
        footprint
    }

    fn has(footprint: &Footprint, fact: IdFact, id: u64) -> bool {
        let mut keys = KeyList::default();
        keys.push(&fact.key(id));
        WriteKeys::new(keys).touches(footprint)
    }

    #[test]
    fn ranges_hold_the_facts_that_were_read_and_no_others() {
        let ids = Vec::from_iter([300, 0, 2, 3, 255, 2, u64::MAX].into_iter().chain(63..130));
        for read in FACTS {
            let footprint = reading(read, ids.clone());
            for (written, id) in FACTS
                .into_iter()
                .flat_map(|fact| (0..320).map(move |id| (fact, id)))
            {
                let expected = written == read && ids.contains(&id);
                assert_eq!(
                    has(&footprint, written, id),
                    expected,
                    "{read:?} {written:?} {id}"
                );
            }
        }
    }

    #[test]
    fn what_is_read_again_and_again_stays_exact() {
        let (fact, mut footprint) = (FACTS[5], Footprint::default());
        let ids = || (0..640).filter(|id| id % 2 == 0);
        for round in 0..LISTED_MAX as u64 / 4 {
            footprint.ids(fact, ids().chain([1_000 + 2 * round]));
        }
        footprint.coalesce();
        assert_eq!(footprint.len(), ids().count() + LISTED_MAX / 4);
        assert!((0..640).all(|id| has(&footprint, fact, id) == (id % 2 == 0)));
    }

    #[test]
    fn low_and_high_ids_of_several_facts_stay_exact_in_any_order() {
        let (mut footprint, high) = (Footprint::default(), 64 * ARRAY_MAX as u64);
        let ids = |kind: u64| {
            (0..9_000).map(move |at| {
                [0, 3_000_000, high - 500][at % 3] + at as u64 * 7_919 % 1_000 * 6 + kind
            })
        };
        for _ in 0..5 {
            for (kind, fact) in (0..3).zip(FACTS) {
                footprint.ids(fact, ids(kind));
            }
        }
        assert!(footprint.size() < 8 << 20, "{}", footprint.size());
        footprint.coalesce();
        for (kind, fact) in (0..3).zip(FACTS) {
            assert!(
                ids(kind).all(|id| has(&footprint, fact, id) && !has(&footprint, fact, id + 1))
            );
        }
    }

    #[test]
    fn too_many_are_coarsened_and_none_is_lost() {
        for (fact, step) in [(FACTS[0], 3), (FACTS[0], 70), (FACTS[5], 1)] {
            let ids = (0..140_000).map(|at| at * step);
            let footprint = reading(fact, ids.clone());
            assert!(footprint.len() <= RANGES_MAX);
            assert!(ids.into_iter().all(|id| has(&footprint, fact, id)));
            assert!(!has(&footprint, fact, 140_000 * step));
        }
    }
}
