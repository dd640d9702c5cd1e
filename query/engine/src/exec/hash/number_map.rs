//! Groups by a number: in an array where the numbers lie close together, else hashed.

use hashbrown::HashMap;

/// Stands where there is no group, or none is known.
pub(super) const NO_GROUP: u32 = u32::MAX;

/// The array is laid out after so many lookups by hash, and whenever these have doubled. It may always have so many places.
const LOOKUPS_MIN: usize = 512;

/// A table of so many numbers is not in the nearest cache of the processor.
const LARGE_MIN: usize = 2_048;

/// See the module. The array has up to `PLACES` for each group.
#[derive(Default)]
pub(crate) struct NumberMap<const PLACES: usize> {
    /// The number of the first place.
    first: i64,
    listed: Vec<u32>,
    /// Those outside of the array.
    hashed: HashMap<i64, u32, foldhash::fast::RandomState>,
    lookups: usize,
}

impl<const PLACES: usize> NumberMap<PLACES> {
    /// The group of a number. If it has none, it gets `new`, which is how many there are.
    #[inline(always)]
    pub(crate) fn group(&mut self, number: i64, new: u32) -> u32 {
        let place = usize::try_from(number.wrapping_sub(self.first).cast_unsigned()).ok();
        match place.and_then(|place| self.listed.get_mut(place)) {
            Some(group @ &mut NO_GROUP) => {
                *group = new;
                new
            }
            Some(group) => *group,
            None => self.by_hash(number, new),
        }
    }

    /// The groups that some numbers have so far, [`NO_GROUP`] for the new ones, if many are hashed. The loop is short, so that the
    /// processor waits for the memory of several at once.
    pub(crate) fn known(&mut self, numbers: &[i64], count: u32) -> Option<Vec<u32>> {
        if self.hashed.len() < LARGE_MIN {
            return None;
        }
        let group = |number| self.hashed.get(number).copied().unwrap_or(NO_GROUP);
        let groups = numbers.iter().map(group).collect();
        self.note_lookups(numbers.len(), count);
        Some(groups)
    }

    #[inline(never)]
    fn by_hash(&mut self, number: i64, new: u32) -> u32 {
        let group = *self.hashed.entry(number).or_insert(new);
        self.note_lookups(1, new);
        group
    }

    /// `count` is how many groups there are.
    fn note_lookups(&mut self, more: usize, count: u32) {
        let before = self.lookups;
        self.lookups += more;
        if self.lookups >= LOOKUPS_MIN && self.lookups.leading_zeros() < before.leading_zeros() {
            self.list(LOOKUPS_MIN.max(count as usize * PLACES));
        }
    }

    /// Puts all into the array, if so many places hold them. It has room for greater ones, as numbers often ascend.
    #[cold]
    fn list(&mut self, places_max: usize) {
        let last = self.listed.iter().rposition(|group| *group != NO_GROUP);
        let ends = last.map(|last| [self.first, self.first + last as i64]);
        let all = self
            .hashed
            .keys()
            .copied()
            .chain(ends.into_iter().flatten());
        let (least, most) = all.fold((i64::MAX, i64::MIN), |(least, most), number| {
            (least.min(number), most.max(number))
        });
        if most.abs_diff(least) >= places_max as u64 {
            return;
        }
        let place = |number: i64| number.abs_diff(least) as usize;
        let room = most.abs_diff(i64::MAX).min(2 * place(most) as u64) as usize;
        let mut listed = vec![NO_GROUP; places_max.min(place(most) + room + 1)];
        if let Some([first, last]) = ends {
            let used = &mut listed[place(first)..=place(last)];
            used.copy_from_slice(&self.listed[..used.len()]);
        }
        for (number, group) in self.hashed.drain() {
            listed[place(number)] = group;
        }
        (self.first, self.listed) = (least, listed);
    }

    /// The bytes of the array.
    pub(crate) fn bytes(&self) -> usize {
        size_of_val(&self.listed[..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_keep_their_groups_while_the_array_grows() {
        for (middle, step, is_listed) in [
            (0, 1, true),
            (i64::MAX - 900, 2, true),
            (i64::MIN + 900, 1, true),
            (7, 1 << 40, false),
        ] {
            let (mut map, mut expected) = (NumberMap::<4>::default(), HashMap::new());
            for at in 0..20_000_i64 {
                let number = middle
                    .wrapping_add((at * at % 10_007) % (at / 4 + 1) * step * (1 - at % 2 * 2));
                let new = expected.len() as u32;
                if let Some(known) = map.known(&[number], new) {
                    assert!(
                        [&NO_GROUP, expected.get(&number).unwrap_or(&NO_GROUP)]
                            .contains(&&known[0])
                    );
                }
                assert_eq!(
                    map.group(number, new),
                    *expected.entry(number).or_insert(new)
                );
            }
            assert_eq!(map.bytes() > 0, is_listed, "{middle}");
        }
    }
}
