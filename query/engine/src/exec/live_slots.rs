//! The slots that are needed behind a step.
//!
//! Each step needs what the next one does and some more. So the sets of a pipeline share one table, and a long plan takes memory by
//! its length, not by the square of that.

use std::sync::Arc;

use hashbrown::HashMap;

use crate::plan::slots::Uses;
use crate::plan::{Operator, Slot, Step};

/// A set of slots that can be asked, but not gone through.
#[derive(Clone, Default)]
pub(crate) struct Live {
    /// A bit for each of the first 64 slots, which are all that most plans have.
    first: u64,
    /// A table of the others, and how many of its slots are in this set.
    others: Option<(Arc<Added>, usize)>,
}

/// Slots that were added to a set.
struct Added {
    to: Live,
    /// For each, how many were added before it.
    ranks: HashMap<Slot, usize, foldhash::fast::RandomState>,
}

fn bit(slot: Slot) -> Option<u64> {
    1_u64.checked_shl(slot.0.into())
}

impl Live {
    /// The set of these slots.
    pub(crate) fn of(slots: &[Slot]) -> Self {
        Self::default().with(slots.iter().copied())
    }

    /// This set and some more slots.
    pub(crate) fn with(&self, slots: impl IntoIterator<Item = Slot>) -> Self {
        self.growing([slots]).pop().unwrap_or_default()
    }

    /// This set after each of some additions.
    fn growing(&self, additions: impl IntoIterator<Item: IntoIterator<Item = Slot>>) -> Vec<Self> {
        let (mut first, mut ranks, mut sizes) = (self.first, HashMap::default(), Vec::new());
        for slots in additions {
            for slot in slots {
                let rank = ranks.len();
                match bit(slot) {
                    Some(bit) => first |= bit,
                    None => _ = ranks.entry(slot).or_insert(rank),
                }
            }
            sizes.push((first, ranks.len()));
        }
        let added = Arc::new(Added {
            to: self.clone(),
            ranks,
        });
        let sets = sizes.into_iter().map(|(first, count)| Self {
            first,
            others: match count {
                0 => self.others.clone(),
                _ => Some((Arc::clone(&added), count)),
            },
        });
        sets.collect()
    }

    #[inline]
    pub(crate) fn contains(&self, slot: &Slot) -> bool {
        bit(*slot).map_or_else(|| self.is_among_others(slot), |bit| self.first & bit != 0)
    }

    fn is_among_others(&self, slot: &Slot) -> bool {
        self.others.as_ref().is_some_and(|(added, count)| {
            added.ranks.get(slot).is_some_and(|rank| rank < count) || added.to.is_among_others(slot)
        })
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.first == 0 && self.others.is_none()
    }
}

/// For each step the slots that are needed behind it, given those needed at the end.
pub(crate) fn live_after(steps: &[Step], end: &Live) -> Vec<Live> {
    let is_aggregate = |step: &Step| matches!(step.operator, Operator::Aggregate { .. });
    let reads = |step: &Step| {
        let mut uses = Uses::default();
        uses.operator(&step.operator);
        uses.carried()
    };
    let (mut sets, none) = (vec![end.clone()], Live::default());
    for part in steps.split_inclusive(is_aggregate).rev() {
        // What is neither key nor aggregate comes from the row that entered the pipeline.
        let behind = if part.last().is_some_and(is_aggregate) {
            &none
        } else {
            end
        };
        sets.extend(behind.growing(part.iter().rev().map(reads)));
    }
    // The last is what the first step needs.
    sets.pop();
    sets.reverse();
    sets
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_set_has_what_was_added_up_to_it() {
        let additions = [
            vec![],
            vec![64],
            vec![63, 900],
            vec![],
            vec![64, 0, u16::MAX],
            vec![70],
        ];
        let additions = additions.map(|slots| Vec::from_iter(slots.into_iter().map(Slot)));
        for mut expected in [vec![], vec![Slot(1), Slot(70)]] {
            let sets = Live::of(&expected).growing(additions.clone());
            assert_eq!(sets.len(), additions.len());
            for (set, added) in sets.iter().zip(&additions) {
                expected.extend(added);
                assert_eq!(set.is_empty(), expected.is_empty());
                assert!(
                    (0..=u16::MAX)
                        .map(Slot)
                        .all(|slot| set.contains(&slot) == expected.contains(&slot))
                );
            }
        }
    }
}
