//! The total of a column page: what its integers add up to, kept from one sum to the next.
//!
//! A sum of most elements of a block is the total less the others. The total is brought to the version of each reader by the changes
//! in between, so a sum beside writes does not pass the whole delta again.

use parking_lot::Mutex;

use super::ColumnPage;
use crate::page_cache::arrays::mask::Mask;
use crate::value::Value;
use crate::value::column::IntegerSum;

/// To take off more elements than these takes longer than to add up the others.
const LEFT_OUT_MAX: usize = 32;

/// See the module.
pub(super) struct Total {
    version: u64,
    /// How many changes the delta has up to that version.
    changes: u32,
    /// The elements that have a value then.
    elements: Mask,
    sum: IntegerSum,
}

impl Total {
    /// That of the base of a page; none unless it has integers, and the same at all versions.
    fn new(page: &ColumnPage) -> Option<Self> {
        let (entries, width) = page.stages.constant_at(0)?;
        let mut elements = Mask::default();
        elements.set_all(0..width, true);
        elements.remove(entries.nulls.as_deref().unwrap_or_default());
        Some(Self {
            version: 0,
            changes: 0,
            sum: page.add_up(elements.clone(), 0)?,
            elements,
        })
    }

    /// Brings it to a later or earlier version. It stays as it is if a value there is no integer.
    fn move_to(&mut self, version: u64, page: &ColumnPage) -> Option<()> {
        let (changes, places) = page.delta.between(self.changes, version);
        if changes != self.changes {
            let mut changed = Mask::default();
            places.for_each(|local| changed.set(local as usize, true));
            let (before, _) = page.one_by_one(&changed, self.version)?;
            let (after, elements) = page.one_by_one(&changed, version)?;
            self.sum = self.sum - before + after;
            self.elements.remove(changed.words());
            self.elements |= &elements;
        }
        (self.version, self.changes) = (version, changes);
        Some(())
    }
}

impl ColumnPage {
    /// The sum of some elements by the total; none unless they are nearly all that have a value, and no other reader has it.
    pub(super) fn sum_by_total(&self, elements: &Mask, version: u64) -> Option<IntegerSum> {
        let kept = || Some(Box::new(Mutex::new(Total::new(self)?)));
        let mut total = self.total.get_or_init(kept).as_ref()?.try_lock()?;
        total.move_to(version, self)?;
        let (sum, mut others) = (total.sum, total.elements.clone());
        drop(total);
        others.remove(elements.words());
        match others.count() {
            0 => Some(sum),
            1..=LEFT_OUT_MAX => Some(sum - self.one_by_one(&others, version)?.0),
            _ => None,
        }
    }

    /// The sum of a few elements, and those of them that have a value; none unless these are integers.
    fn one_by_one(&self, elements: &Mask, version: u64) -> Option<(IntegerSum, Mask)> {
        let (mut sum, mut known) = (IntegerSum::default(), Mask::default());
        let are_integers = elements.all(|local| match self.value(local as u64, version) {
            Value::Int(number) => {
                sum = sum + number.into();
                known.set(local, true);
                true
            }
            other => other.is_null(),
        });
        are_integers.then_some((sum, known))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn a_total_follows_readers_of_any_versions() {
        let mut random = StdRng::seed_from_u64(16);
        let value = |random: &mut StdRng| match random.random_range(0..10) {
            0 => Value::Null,
            _ => Value::Int(random.random()),
        };
        let values = Vec::from_iter((0..300).map(|_| value(&mut random)));
        let page = ColumnPage::new(values, Arc::default());
        for latest in 1..400 {
            for _ in 0..random.random_range(0..4) {
                let local = random.random_range(0..320);
                page.delta.append(local, latest, value(&mut random));
            }
            let version = latest.saturating_sub([0, 1, 90][random.random_range(0..3)]);
            let mut elements = Mask::of(&[u64::MAX; 5], 320);
            for _ in 0..random.random_range(0..LEFT_OUT_MAX) {
                elements.set(random.random_range(0..320), false);
            }
            let found = page.sum_by_total(&elements, version).unwrap();
            assert_eq!(Some(found), page.add_up(elements, version), "{latest}");
        }
    }

    #[test]
    fn a_value_that_is_no_integer_spoils_only_the_sums_that_have_it() {
        let page = ColumnPage::new([1, 2, 4].map(Value::Int).into(), Arc::default());
        page.delta.append(0, 2, Value::Int(8));
        page.delta.append(1, 2, Value::Float(0.5));
        page.delta.append(1, 3, Value::Int(16));
        let sum = |word, version| Some(page.sum(Mask::of(&[word], 3), version)?.sum);
        let asked = [(7, 1), (7, 2), (5, 2), (7, 3), (7, 2), (7, 1)];
        assert_eq!(
            asked.map(|(word, version)| sum(word, version)),
            [Some(7), None, Some(12), Some(28), None, Some(7)]
        );
    }
}
