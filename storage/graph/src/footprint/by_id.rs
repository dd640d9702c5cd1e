//! Facts that differ by the id of an element alone, a bit for each.
//!
//! A scan reads millions of them, and a walk reads the same ones time and again. They become ranges of keys only when
//! somebody is certified.

use std::collections::HashMap;

use super::{RANGES_MAX, fact};
use crate::ids::{Direction, LabelId, NodeId, RelationshipId, TypeId};
use crate::rows::{Key, adjacency_prefix, adjacency_type_prefix, label_key, prefix_end};

/// A kind of fact of which each id has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum IdFact {
    NodeRecord,
    RelationshipRecord,
    NodeExists,
    HasLabel(LabelId),
    /// The relationships of a node: of one type, or all.
    Adjacency(Direction, Option<TypeId>),
}

impl IdFact {
    /// The key of the fact of an id, or the start of its keys.
    fn key(self, id: u64) -> Key {
        let node = NodeId(id);
        match self {
            Self::NodeRecord => fact::element(node.into()),
            Self::RelationshipRecord => fact::element(RelationshipId(id).into()),
            Self::NodeExists => fact::node(node),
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

/// See the module.
#[derive(Clone, Debug, Default)]
pub(super) struct IdFacts {
    /// The latest as they came, and the earlier ones each once.
    listed: Vec<Word>,
    words: HashMap<(IdFact, u64), u64, foldhash::fast::RandomState>,
}

impl IdFacts {
    pub fn insert(&mut self, fact: IdFact, word: u64, bits: u64) {
        if bits == 0 {
            return;
        }
        if self.listed.len() == LISTED_MAX {
            for (key, bits) in self.listed.drain(..) {
                *self.words.entry(key).or_default() |= bits;
            }
        }
        self.listed.push(((fact, word), bits));
    }

    /// All words, some of them in pieces.
    fn all(&self) -> impl Iterator<Item = Word> {
        let earlier = self.words.iter().map(|(key, bits)| (*key, *bits));
        earlier.chain(self.listed.iter().copied())
    }

    /// How many words it has at most.
    pub fn word_count(&self) -> usize {
        self.words.len() + self.listed.len()
    }

    /// How many ranges it makes at most.
    pub fn range_count(&self) -> usize {
        self.all().map(range_count).sum()
    }

    /// Bytes of memory.
    pub fn size(&self) -> usize {
        (self.words.capacity() + self.listed.capacity()) * size_of::<Word>()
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
        for alike in words.chunk_by(|(one, _), (next, _)| one.0 == next.0) {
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

const fn range_count(((fact, _), bits): Word) -> usize {
    fact.runs(bits).0.count_ones() as usize
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::footprint::{Footprint, WriteKeys};
    use crate::key_list::KeyList;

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
