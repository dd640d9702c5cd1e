//! Arrays of ids, in 32 bits each where they span no more.

use std::ops::Range;

use super::mask::Mask;
use crate::ids::{NodeId, TypeId};
use crate::prefetch::prefetch;

/// Ids, as distances from the least of them where that makes them narrow.
pub(crate) enum Ids {
    Narrow { base: u64, values: Box<[u32]> },
    Wide(Box<[u64]>),
}

impl Default for Ids {
    fn default() -> Self {
        Self::new(&[])
    }
}

impl Ids {
    pub fn new(ids: &[u64]) -> Self {
        let fit = |base: u64| ids.iter().fold(0, |bits, id| bits | (id - base)) <= u32::MAX.into();
        let base = match fit(0) {
            true => Some(0),
            false => ids.iter().copied().min().filter(|least| fit(*least)),
        };
        let Some(base) = base else {
            return Self::Wide(ids.into());
        };
        let values = ids.iter().map(|id| (id - base) as u32).collect();
        Self::Narrow { base, values }
    }

    #[inline]
    pub fn get(&self, at: usize) -> u64 {
        match self {
            Self::Narrow { base, values } => base + u64::from(values[at]),
            Self::Wide(values) => values[at],
        }
    }

    /// Whether an id is among some that ascend.
    #[inline]
    pub fn contains(&self, range: Range<usize>, id: u64) -> bool {
        match self {
            Self::Narrow { base, values } => values[range]
                .binary_search_by_key(&id, |own| base + u64::from(*own))
                .is_ok(),
            Self::Wide(values) => values[range].binary_search(&id).is_ok(),
        }
    }

    pub fn len(&self) -> usize {
        match self {
            Self::Narrow { values, .. } => values.len(),
            Self::Wide(values) => values.len(),
        }
    }

    pub fn bytes(&self) -> usize {
        match self {
            Self::Narrow { values, .. } => values.len() * 4,
            Self::Wide(values) => values.len() * 8,
        }
    }

    /// What is left when, at each of some ascending places, an id or nothing stands for those that are there.
    pub fn spliced(&self, splices: &[(Range<usize>, Option<u64>)]) -> Self {
        if let Self::Narrow { base, ref values } = *self
            && let Some(values) = spliced(values, splices, |id| {
                u32::try_from(id.checked_sub(base)?).ok()
            })
        {
            return Self::Narrow { base, values };
        }
        let mut ids = Vec::new();
        self.extend(0..self.len(), |id| id, &mut ids);
        Self::new(&spliced(&ids, splices, Some).unwrap_or_default())
    }

    /// Prefetches those at some places.
    #[inline]
    pub fn prefetch<const COUNT: usize>(&self, places: [usize; COUNT]) {
        match self {
            Self::Narrow { values, .. } => places.into_iter().for_each(|at| prefetch(values, at)),
            Self::Wide(values) => places.into_iter().for_each(|at| prefetch(values, at)),
        }
    }

    /// Appends the nodes at the first `limit` numbers of a mask.
    pub fn extend_by(&self, mask: &Mask, limit: usize, out: &mut Vec<NodeId>) {
        match self {
            Self::Narrow { base, values } => {
                mask.extend(limit, |at| NodeId(base + u64::from(values[at])), out);
            }
            Self::Wide(values) => mask.extend(limit, |at| NodeId(values[at]), out),
        }
    }

    /// Appends some of the ids.
    #[inline(always)]
    pub fn extend<T>(&self, range: Range<usize>, make: impl Fn(u64) -> T, out: &mut Vec<T>) {
        match self {
            _ if range.len() == 1 => out.push(make(self.get(range.start))),
            Self::Narrow { base, values } => {
                out.extend(values[range].iter().map(|id| make(base + u64::from(*id))));
            }
            Self::Wide(values) => out.extend(values[range].iter().map(|id| make(*id))),
        }
    }
}

/// As [`Ids::spliced`]; none if a new id does not fit.
fn spliced<T: Copy>(
    values: &[T],
    splices: &[(Range<usize>, Option<u64>)],
    fit: impl Fn(u64) -> Option<T>,
) -> Option<Box<[T]>> {
    let length = splices.iter().fold(values.len(), |length, (place, id)| {
        length - place.len() + usize::from(id.is_some())
    });
    let (mut all, mut copied) = (Vec::with_capacity(length), 0);
    for (place, id) in splices {
        all.extend_from_slice(&values[copied..place.start]);
        copied = place.end;
        if let Some(id) = id {
            all.push(fit(*id)?);
        }
    }
    all.extend_from_slice(&values[copied..]);
    Some(all.into())
}

/// The types of some relationships.
#[derive(Clone)]
pub(crate) enum Types {
    One(TypeId),
    Each(Box<[TypeId]>),
}

impl Default for Types {
    fn default() -> Self {
        Self::One(TypeId(0))
    }
}

impl Types {
    pub fn bytes(&self) -> usize {
        match self {
            Self::One(_) => 0,
            Self::Each(types) => size_of_val::<[TypeId]>(types),
        }
    }

    /// Those of some of the relationships.
    pub fn part(&self, range: Range<usize>) -> Self {
        match self {
            Self::One(type_id) => Self::One(*type_id),
            Self::Each(types) => Self::Each(types[range].into()),
        }
    }
}

/// The bytes of two ids that are spilled side by side.
pub(crate) const PAIR_BYTES: usize = 8;

/// Appends two arrays of one length, pair by pair, and gives them without their ids. `None` if one is wide.
pub(crate) fn split_pairs(both: [&Ids; 2], arrays: &mut Vec<u8>) -> Option<[Ids; 2]> {
    let [
        Ids::Narrow { values: left, .. },
        Ids::Narrow { values: right, .. },
    ] = both
    else {
        return None;
    };
    let pairs = left.iter().zip(right);
    let pairs = pairs.map(|(left, right)| u64::from(*left) | u64::from(*right) << 32);
    arrays.extend(pairs.flat_map(u64::to_ne_bytes));
    joined_pairs(both, &[])
}

/// Two arrays like these, of some pairs.
pub(crate) fn joined_pairs(both: [&Ids; 2], pairs: &[u8]) -> Option<[Ids; 2]> {
    let pairs = pairs.as_chunks::<PAIR_BYTES>().0.iter();
    let pairs = pairs.map(|pair| u64::from_ne_bytes(*pair));
    let like = |ids: &Ids, values| match *ids {
        Ids::Narrow { base, .. } => Some(Ids::Narrow { base, values }),
        Ids::Wide(_) => None,
    };
    Some([
        like(both[0], pairs.clone().map(|pair| pair as u32).collect())?,
        like(both[1], pairs.map(|pair| (pair >> 32) as u32).collect())?,
    ])
}

/// Among so many lives, or fewer, one is found by halving.
const FEW: usize = 32;

/// From when to when an entry of a page of an interval was in force.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Life {
    pub from: u64,
    pub to: u64,
}

/// Where the entries of each element start, and how long each entry holds.
pub(crate) type Intervals = (Box<[u32]>, Box<[Life]>);

impl Life {
    /// That of every entry in a page of one moment.
    pub const ALWAYS: Self = Self {
        from: 0,
        to: u64::MAX,
    };

    #[inline]
    pub const fn holds(self, version: u64) -> bool {
        self.from <= version && version < self.to
    }
}

/// The entry that was in force at a version, among those of one element, of which each ends before the next begins.
#[inline]
pub(crate) fn entry_at(lives: &[Life], of_element: Range<usize>, version: u64) -> Option<usize> {
    let begun = begun_by(&lives[of_element.clone()], version);
    let entry = of_element.start + begun.checked_sub(1)?;
    lives[entry].holds(version).then_some(entry)
}

/// How many lives have begun by a version. Where there are many, changes mostly come at a steady pace: so it is looked
/// first where the version would lie then, and from there on in growing steps.
fn begun_by(lives: &[Life], version: u64) -> usize {
    let has_begun = |life: &Life| life.from <= version;
    let (first, last) = match lives {
        [first, .., last] if lives.len() > FEW => (first.from, last.from),
        _ => return lives.partition_point(has_begun),
    };
    if version < first || version >= last {
        return if version < first { 0 } else { lives.len() };
    }
    let steady = (version - first).saturating_mul(lives.len() as u64 - 1) / (last - first);
    let guess = (steady as usize).min(lives.len() - 1);
    let (mut low, mut high, mut step) = (guess, guess, 4);
    while !has_begun(&lives[low]) {
        low = low.saturating_sub(step);
        step *= 2;
    }
    while lives.get(high).is_some_and(has_begun) {
        high = (high + step).min(lives.len());
        step *= 2;
    }
    low + lives[low..high].partition_point(has_begun)
}

/// The versions around one between two edges, at which something begins or ends.
pub(crate) fn calm(edges: impl Iterator<Item = u64>, version: u64) -> Range<u64> {
    edges.fold(0..u64::MAX, |calm, edge| match edge <= version {
        true => calm.start.max(edge)..calm.end,
        false => calm.start..calm.end.min(edge),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_narrow_while_they_fit() {
        let narrow = Ids::new(&[1 << 40, (1 << 40) + u64::from(u32::MAX), 5 + (1 << 40)]);
        assert!(matches!(narrow, Ids::Narrow { .. }));
        assert_eq!(
            (narrow.len(), narrow.get(2), narrow.bytes()),
            (3, 5 + (1 << 40), 12)
        );
        let wide = Ids::new(&[0, 1 << 32]);
        assert!(matches!(wide, Ids::Wide(_)));
        let mut out = Vec::new();
        wide.extend(0..2, |id| id, &mut out);
        narrow.extend(2..3, |id| id, &mut out);
        assert_eq!(out, [0, 1 << 32, 5 + (1 << 40)]);
    }

    #[test]
    fn an_entry_is_found_however_unevenly_changes_came() {
        let steady = (0..200).map(|at| 10 + 3 * at);
        let hurried = (0..200).map(|at: u64| 5 + at.pow(4));
        let slowing = (0..200).map(|at| 1_000_000 - 25 * (199 - at) * (199 - at));
        let few = 7..12;
        let all: [Vec<u64>; 4] = [
            steady.collect(),
            hurried.collect(),
            slowing.collect(),
            few.collect(),
        ];
        for starts in all {
            let ends = starts.iter().skip(1).copied().chain([u64::MAX]);
            let lives = starts.iter().zip(ends);
            let lives: Vec<_> = lives.map(|(from, to)| Life { from: *from, to }).collect();
            for start in starts
                .iter()
                .flat_map(|start| [start - 1, *start, start + 1])
            {
                let expected = lives.iter().position(|life| life.holds(start));
                assert_eq!(entry_at(&lives, 0..lives.len(), start), expected, "{start}");
            }
        }
    }

    #[test]
    fn a_calm_is_bounded_by_the_nearest_edges() {
        let around = |version| calm([3, 9, 5, 7, 12].into_iter(), version);
        assert_eq!(around(6), 5..7);
        assert_eq!(around(9), 9..12);
        assert_eq!(around(20), 12..u64::MAX);
        assert_eq!(around(1), 0..3);
    }
}
