//! Groups by a number: in an array where the numbers lie close together, else hashed.

use hashbrown::HashMap;

/// Stands where there is no group, or none is known.
pub(super) const NO_GROUP: u32 = u32::MAX;

/// The array is laid out after so many lookups by hash, and whenever these have doubled. It may always have so many places.
const LOOKUPS_MIN: usize = 512;

/// See the module. The array has up to `PLACES` for each group.
#[derive(Default)]
pub(super) struct NumberMap<const PLACES: usize> {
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
    pub(super) fn group(&mut self, number: i64, new: u32) -> u32 {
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

    #[inline(never)]
    fn by_hash(&mut self, number: i64, new: u32) -> u32 {
        let group = *self.hashed.entry(number).or_insert(new);
        self.lookups += 1;
        if self.lookups >= LOOKUPS_MIN && self.lookups.is_power_of_two() {
            self.list(LOOKUPS_MIN.max(new as usize * PLACES));
        }
        group
    }

    /// Puts all into the array, if so many places hold them.
    #[cold]
    fn list(&mut self, places_max: usize) {
        let ends = self
            .listed
            .len()
            .checked_sub(1)
            .map(|last| [self.first, self.first + last as i64]);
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
        let mut listed = vec![NO_GROUP; place(most) + 1];
        if let Some([first, last]) = ends {
            listed[place(first)..=place(last)].copy_from_slice(&self.listed);
        }
        for (number, group) in self.hashed.drain() {
            listed[place(number)] = group;
        }
        (self.first, self.listed) = (least, listed);
    }

    /// The bytes of the array.
    pub(super) fn bytes(&self) -> usize {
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
                assert_eq!(
                    map.group(number, new),
                    *expected.entry(number).or_insert(new)
                );
            }
            assert_eq!(map.bytes() > 0, is_listed, "{middle}");
        }
    }
}
