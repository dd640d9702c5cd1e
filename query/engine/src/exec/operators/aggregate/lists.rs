//! `collect` of all groups. The items lie in one column as they came, and are dealt out to lists at the end.

use smallvec::SmallVec;

use super::rows::Rows;
use crate::exec::growing_vector::Column;
use crate::functions::list;

/// See the module.
#[derive(Default)]
pub(super) struct Lists {
    items: Column,
    /// The group of each item, if there are keys.
    groups: Vec<u32>,
    /// How many items each group has.
    lengths: Vec<usize>,
}

impl Lists {
    /// Has so many groups from now on: none, or no fewer than before.
    pub(super) fn resize(&mut self, groups: usize) {
        self.lengths.resize(groups, 0);
        if groups == 0 {
            (self.items, self.groups) = Default::default();
        }
    }

    pub(super) fn length(&self, group: usize) -> usize {
        self.lengths[group]
    }

    /// Gives items to the groups that have fewer than are wanted; returns the bytes of these.
    pub(super) fn add(&mut self, rows: Rows<'_>, wanted: usize) -> usize {
        let (first, mut kept) = (
            self.items.len(),
            SmallVec::<u32, 32>::with_capacity(rows.count),
        );
        for (row, group) in rows.known() {
            if self.lengths[group] < wanted {
                self.lengths[group] += 1;
                kept.push(row as u32);
            }
        }
        if let Some(groups) = rows.groups {
            self.groups
                .extend(kept.iter().map(|row| groups[*row as usize]));
        }
        self.items.extend(rows.argument, &kept);
        // Whoever reads a list passes each item, shared or not.
        self.items.bytes_from(first, |_, _| false)
    }

    /// Appends the items of others, whose groups have these numbers here.
    pub(super) fn merge(&mut self, other: Self, numbers: &[u32]) {
        self.items.append(other.items);
        self.groups
            .extend(other.groups.iter().map(|group| numbers[*group as usize]));
        for (more, group) in other.lengths.into_iter().zip(numbers) {
            self.lengths[*group as usize] += more;
        }
    }

    /// Takes out the list of each group.
    pub(super) fn finish(&mut self) -> Column {
        let mut items = std::mem::take(&mut self.items);
        if let [length] = self.lengths[..] {
            return Column::from_iter([list((0..length).map(|item| items.take(item)))]);
        }
        // Where the next item of each group goes in the order of the lists; at last where the group ends.
        let (places, mut order) = (&mut self.lengths, vec![0; items.len()]);
        places
            .iter_mut()
            .fold(0, |start, place| start + std::mem::replace(place, start));
        for (item, group) in std::mem::take(&mut self.groups).into_iter().enumerate() {
            order[places[group as usize]] = item;
            places[group as usize] += 1;
        }
        let mut start = 0;
        let lists = places.iter().map(|&end| {
            list(
                order[std::mem::replace(&mut start, end)..end]
                    .iter()
                    .map(|item| items.take(*item)),
            )
        });
        lists.collect()
    }
}
