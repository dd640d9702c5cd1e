//! What the elements of a block had through time, laid out so that a whole block is read at any version.
//!
//! Time is cut into *stages*. A stage has one array of entries: first the *base*, what each element had when the stage
//! began, by its number; then what changed within the stage, ordered by element and version. A reader copies the base
//! and puts the changes up to its version over it. A stage ends before it has half as many changes as there are
//! elements, so a read costs no more for a long history, and a change takes room for three entries at most.
//!
//! A page of one moment is a single stage without changes.

use std::ops::Range;

use super::ids::{Life, calm};
use super::mask::{Mask, is_set};

/// However few the elements are, a stage has room for so many changes.
const CHANGES_MIN: usize = 64;

/// What an element has from a version on; the default where it has nothing.
pub(crate) struct Change<V> {
    pub version: u64,
    pub local: u16,
    pub value: V,
}

/// The changes within a stretch of versions that follow from when elements had which value.
///
/// A value that was found twice, because it ended meanwhile, counts once; one that `is_same` as the one before it is no
/// change.
pub(crate) fn changes<V: Clone + Default>(
    mut entries: Vec<((u16, V), Life)>,
    stretch: &Range<u64>,
    is_same: impl Fn(&V, &V) -> bool,
) -> Vec<Change<V>> {
    entries.sort_unstable_by_key(|((local, _), life)| (*local, *life));
    entries.dedup_by_key(|((local, _), life)| (*local, life.from));
    let mut changes: Vec<Change<V>> = Vec::with_capacity(entries.len());
    let mut entries = entries.into_iter().peekable();
    while let Some(((local, value), mut life)) = entries.next() {
        let follows = |((next, _), its): &((u16, V), Life), to| *next == local && its.from == to;
        while let Some((_, next)) =
            entries.next_if(|next| follows(next, life.to) && is_same(&next.0.1, &value))
        {
            life.to = next.to;
        }
        let mut push = |version, value| {
            changes.push(Change {
                version,
                local,
                value,
            });
        };
        push(life.from.max(stretch.start), value);
        if life.to < stretch.end && !entries.peek().is_some_and(|next| follows(next, life.to)) {
            push(life.to, V::default());
        }
    }
    changes
}

/// See the module. `T` holds the entries of a stage.
#[derive(Default)]
#[repr(C)]
pub(crate) struct Stages<T> {
    last: Stage<T>,
    /// Ascending. Before the first of all no element has anything.
    earlier: Box<[Stage<T>]>,
}

/// What every read looks at comes first, side by side.
#[derive(Default)]
#[repr(C)]
struct Stage<T> {
    from: u64,
    /// The entries of the base. Elements of greater numbers had nothing when it began.
    width: usize,
    changes: Option<Box<Changes>>,
    entries: T,
}

/// Whose the entries behind the base are.
struct Changes {
    changed: Mask,
    locals: Box<[u16]>,
    /// How many versions after the beginning of the stage each came.
    after: Box<[u32]>,
}

impl<T: Default> Stages<T> {
    /// One stage for all versions, with entries for so many elements.
    pub fn constant(width: usize, entries: T) -> Self {
        let last = Stage {
            width,
            entries,
            ..Stage::default()
        };
        Self {
            last,
            earlier: Box::default(),
        }
    }

    /// The stages of some changes, of which an element has one in a version at most, all within 2³² versions. `make`
    /// takes the entries of a stage.
    pub fn new<V: Clone + Default>(mut changes: Vec<Change<V>>, make: impl Fn(&[V]) -> T) -> Self {
        changes.sort_unstable_by_key(|change| (change.version, change.local));
        let elements = changes.iter().map(|change| usize::from(change.local) + 1);
        let elements = elements.max().unwrap_or_default();
        let room = CHANGES_MIN.max(elements / 2);
        let mut stages = Vec::new();
        let mut now: Vec<V> = Vec::new();
        let mut rest = &changes[..];
        while let Some(first) = rest.first() {
            let from = first.version;
            let (begun, later) = rest.split_at(rest.partition_point(|it| it.version == from));
            apply(begun, &mut now);
            let (within, later) = later.split_at(stage_length(later, now.len(), elements, room));
            stages.push(Stage::new(from, &now, within, &make));
            apply(within, &mut now);
            rest = later;
        }
        Self {
            last: stages.pop().unwrap_or_default(),
            earlier: stages.into(),
        }
    }
}

fn apply<V: Clone + Default>(changes: &[Change<V>], now: &mut Vec<V>) {
    for change in changes {
        let local = usize::from(change.local);
        if now.len() <= local {
            now.resize(local + 1, V::default());
        }
        now[local] = change.value.clone();
    }
}

/// How many of the next changes belong to a stage whose base has `width` entries.
fn stage_length<V>(changes: &[Change<V>], width: usize, elements: usize, room: usize) -> usize {
    let mut length = 0;
    for of_version in changes.chunk_by(|one, next| one.version == next.version) {
        let longer = length + of_version.len();
        // What a block has once it is full, and in the end, is likely to be read for long.
        let is_last = |change: &Change<V>| usize::from(change.local) + 1 == elements;
        let fills = width < elements && of_version.last().is_some_and(is_last);
        let lasts = fills || longer == changes.len();
        if longer > room || lasts && longer > room / 8 {
            break;
        }
        length = longer;
    }
    length
}

impl<T> Stage<T> {
    fn new<V: Clone>(
        from: u64,
        base: &[V],
        within: &[Change<V>],
        make: impl Fn(&[V]) -> T,
    ) -> Self {
        let mut within: Vec<&Change<V>> = within.iter().collect();
        within.sort_by_key(|change| change.local);
        let mut changed = Mask::default();
        let mut entries = base.to_vec();
        for change in &within {
            changed.set(change.local.into(), true);
            entries.push(change.value.clone());
        }
        let changes = Changes {
            changed,
            locals: within.iter().map(|change| change.local).collect(),
            after: within.iter().map(|it| (it.version - from) as u32).collect(),
        };
        Self {
            from,
            width: base.len(),
            changes: (!within.is_empty()).then(|| Box::new(changes)),
            entries: make(&entries),
        }
    }

    /// As it is at a version from its beginning on.
    #[inline]
    fn at(&self, version: u64) -> StageAt<'_, T> {
        StageAt {
            entries: &self.entries,
            width: self.width,
            changes: self.changes.as_deref(),
            after: u32::try_from(version - self.from).unwrap_or(u32::MAX),
        }
    }
}

impl<T> Stages<T> {
    fn all(&self) -> impl Iterator<Item = &Stage<T>> {
        self.earlier.iter().chain([&self.last])
    }

    /// Bytes of memory, given those of the entries of a stage.
    pub fn bytes(&self, of_entries: impl Fn(&T) -> usize) -> usize {
        let of_changes = |changes: &Changes| size_of::<Changes>() + 6 * changes.locals.len();
        let of_stage = |stage: &Stage<T>| {
            of_entries(&stage.entries) + stage.changes.as_deref().map_or(0, of_changes)
        };
        size_of_val::<[Stage<T>]>(&self.earlier) + self.all().map(of_stage).sum::<usize>()
    }

    /// The stage of a page of one moment with other entries.
    pub fn with_entries(&self, make: impl FnOnce(&T) -> Option<T>) -> Option<Self> {
        debug_assert!(self.earlier.is_empty() && self.last.changes.is_none());
        let last = Stage {
            entries: make(&self.last.entries)?,
            changes: None,
            ..self.last
        };
        Some(Self {
            last,
            earlier: Box::default(),
        })
    }

    /// The entries of all stages.
    pub fn entries_mut(&mut self) -> impl Iterator<Item = &mut T> {
        let stages = self.earlier.iter_mut().chain([&mut self.last]);
        stages.map(|stage| &mut stage.entries)
    }

    /// The entries of the last base.
    pub const fn width(&self) -> usize {
        self.last.width
    }

    /// The entries of the last base and their number, if that says all at a version.
    #[inline(always)]
    pub fn constant_at(&self, version: u64) -> Option<(&T, usize)> {
        let last = &self.last;
        (last.from <= version && last.changes.is_none()).then_some((&last.entries, last.width))
    }

    /// The elements at a version; none if no element has anything yet.
    #[inline]
    pub fn at(&self, version: u64) -> Option<StageAt<'_, T>> {
        let stage = match self.last.from <= version {
            true => &self.last,
            false => {
                let begun = self.earlier.partition_point(|stage| stage.from <= version);
                &self.earlier[begun.checked_sub(1)?]
            }
        };
        Some(stage.at(version))
    }

    /// The elements that have an entry whose bit is set at some version of a range. `bits` takes the entries of a stage, and their number.
    pub fn ever(&self, versions: &Range<u64>, bits: impl Fn(&T, usize) -> Vec<u64>) -> Mask {
        let mut mask = Mask::default();
        let ends = self.all().skip(1).map(|next| next.from).chain([u64::MAX]);
        for (stage, end) in self.all().zip(ends) {
            let within = versions.start.max(stage.from)..versions.end.min(end);
            if within.is_empty() {
                continue;
            }
            let (locals, after) = match &stage.changes {
                Some(changes) => (&changes.locals[..], &changes.after[..]),
                None => Default::default(),
            };
            let bits = bits(&stage.entries, stage.width + locals.len());
            mask |= &stage.at(within.start).mask(&bits);
            for (entry, (local, after)) in (stage.width..).zip(locals.iter().zip(after)) {
                if is_set(&bits, entry) && within.contains(&(stage.from + u64::from(*after))) {
                    mask.set((*local).into(), true);
                }
            }
        }
        mask
    }

    /// The versions around one in which nothing changes.
    pub fn calm(&self, version: u64) -> Range<u64> {
        let own = self.all().take_while(|stage| stage.from <= version).last();
        let changes = own.into_iter().flat_map(|stage| {
            let after = stage.changes.iter().flat_map(|changes| &changes.after);
            after.map(|after| stage.from + u64::from(*after))
        });
        calm(self.all().map(|stage| stage.from).chain(changes), version)
    }
}

/// A stage as it is at one version.
pub(crate) struct StageAt<'s, T> {
    pub entries: &'s T,
    /// The entries of the base.
    pub width: usize,
    changes: Option<&'s Changes>,
    after: u32,
}

impl<T> StageAt<'_, T> {
    /// Whether the base says all at every version of the stage.
    pub const fn is_constant(&self) -> bool {
        self.changes.is_none()
    }

    /// Whether an element changes at some version of the stage.
    #[inline]
    pub fn changes_within(&self, local: usize) -> bool {
        self.changes.is_some_and(|it| it.changed.contains(local))
    }

    /// The entry of an element, if it has one.
    #[inline]
    pub fn entry(&self, local: usize) -> Option<usize> {
        self.changed(local)
            .or_else(|| (local < self.width).then_some(local))
    }

    /// The entry of an element that has changed since the stage began.
    #[inline]
    pub fn changed(&self, local: usize) -> Option<usize> {
        let changes = self.changes.filter(|it| it.changed.contains(local))?;
        let own = changes.of(local..local + 1);
        let made = changes.after[own.clone()].partition_point(|after| *after <= self.after);
        Some(self.width + own.start + made.checked_sub(1)?)
    }

    /// Visits number and entry for each change of some elements since the stage began; those of one element in order.
    #[inline]
    pub fn each_change(&self, locals: Range<usize>, mut visit: impl FnMut(usize, usize)) {
        let Some(changes) = self.changes else { return };
        let places = changes.of(locals);
        // Which have been made is not to be foreseen, so they are picked out without a branch.
        let mut made = [0_u16; 256];
        for first in places.clone().step_by(made.len()) {
            let mut count = 0;
            let after = &changes.after[first..places.end.min(first + made.len())];
            for (place, after) in (first..).zip(after) {
                made[count % 256] = place as u16;
                count += usize::from(*after <= self.after);
            }
            for place in made[..count].iter().map(|place| usize::from(*place)) {
                visit(changes.locals[place].into(), self.width + place);
            }
        }
    }

    /// The elements whose entries have their bit set.
    pub fn mask(&self, bits: &[u64]) -> Mask {
        let mut mask = Mask::of(bits, self.width);
        self.each_change(0..usize::MAX, |local, entry| {
            mask.set(local, is_set(bits, entry));
        });
        mask
    }
}

impl Changes {
    /// The places of those of some elements.
    fn of(&self, locals: Range<usize>) -> Range<usize> {
        let before = |end: usize| self.locals.partition_point(|it| usize::from(*it) < end);
        before(locals.start)..before(locals.end)
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;
    use crate::page_cache::arrays::mask::bits;

    /// Lives of values that are not 0, with gaps between some, and some found twice.
    fn lives(random: &mut StdRng, elements: u16, end: u64) -> Vec<((u16, u8), Life)> {
        let longest = random.random_range(2..2 * end);
        let mut entries = Vec::new();
        for local in 0..elements {
            let mut from = u64::from(local / 100) + random.random_range(0..3);
            while from < end {
                let to = from + random.random_range(1..longest);
                let value = random.random_range(0..4);
                if value > 0 {
                    entries.push(((local, value), Life { from, to }));
                }
                if value == 3 {
                    entries.push(((local, value), Life { from, to: u64::MAX }));
                }
                from = to;
            }
        }
        entries
    }

    #[test]
    fn every_version_has_what_the_lives_say() {
        for seed in 0..24 {
            let mut random = StdRng::seed_from_u64(seed);
            let elements = [1, 70, 700, 4_096][seed as usize % 4];
            let stretch = random.random_range(0..20)..random.random_range(40..150);
            let mut entries = lives(&mut random, elements, stretch.end);
            entries.sort_by_key(|((local, _), life)| (*local, *life));
            let mut distinct = entries.clone();
            distinct.dedup_by_key(|((local, _), life)| (*local, life.from));
            let is_gone = |local, from| {
                distinct.iter().any(|((it, _), life)| {
                    (*it, life.from) == (local, from) && life.to <= stretch.start
                })
            };
            entries.retain(|((local, _), life)| {
                life.from > stretch.start || !is_gone(*local, life.from)
            });
            let changes = changes(entries, &stretch, u8::eq);
            let count = changes.len();
            let stages = Stages::new(changes, <[u8]>::to_vec);
            let held: usize = stages.all().map(|stage| stage.entries.len()).sum();
            assert!(held <= 3 * count + 3 * usize::from(elements), "{seed}");
            let mut before = Vec::new();
            for version in stretch.clone() {
                let mut expected = vec![0; 4_096];
                for ((local, value), _) in distinct.iter().filter(|(_, life)| life.holds(version)) {
                    expected[usize::from(*local)] = *value;
                }
                if version > stretch.start {
                    let is_calm = stages.calm(version).start < version;
                    assert!(!is_calm || expected == before, "{seed} {version}");
                    assert_eq!(is_calm, stages.calm(version - 1).end > version);
                }
                before.clone_from(&expected);
                let Some(at) = stages.at(version) else {
                    assert_eq!(expected, [0; 4_096]);
                    continue;
                };
                let value = |local| at.entry(local).map_or(0, |entry| at.entries[entry]);
                assert!((0..4_096).map(value).eq(expected.iter().copied()), "{seed}");
                let twos = at.mask(&bits(at.entries, |value| *value == 2));
                assert_eq!(twos, Mask::of(&bits(&expected, |value| *value == 2), 4_096));
                let mut copied = at.entries[..at.width].to_vec();
                copied.resize(4_096, 0);
                at.each_change(5..600, |local, entry| copied[local] = at.entries[entry]);
                assert_eq!(copied[5..600], expected[5..600]);
            }
        }
    }
}
