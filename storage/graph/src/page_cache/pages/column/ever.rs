//! The elements of a column page that pass a test at some version of a range.

use std::ops::Range;

use super::ColumnPage;
use crate::page_cache::arrays::mask::{Mask, bits};
use crate::page_cache::arrays::values::Entries;
use crate::value::Value;
use crate::value::condition::Condition;

impl ColumnPage {
    /// Those that meet a condition.
    pub fn ever_meeting(&self, condition: &Condition, versions: &Range<u64>) -> Mask {
        let of_stage = |entries: &Entries, _| entries.meeting(condition);
        let base = self.stages.ever(versions, of_stage);
        self.with_delta(base, versions, |value| condition.holds(value))
    }

    /// Those that have a string which passes a test.
    pub fn ever_with_text(&self, test: impl Fn(&str) -> bool, versions: &Range<u64>) -> Mask {
        let passes = |value: &Value| matches!(value, Value::String(text) if test(text));
        let base = self.stages.ever(versions, |entries, count| {
            let kept = Vec::from_iter(entries.values.kept().iter().map(passes));
            bits(&Vec::from_iter(0..count), |entry| {
                let place = entries.values.place(*entry);
                !entries.is_null(*entry) && place.is_some_and(|place| kept[place])
            })
        });
        self.with_delta(base, versions, passes)
    }

    /// What the changes make of those that pass in the base.
    fn with_delta(
        &self,
        mut mask: Mask,
        versions: &Range<u64>,
        passes: impl Fn(&Value) -> bool,
    ) -> Mask {
        for (local, version, value) in self.delta.dated(versions.end - 1) {
            let has_passed = version > versions.start && mask.contains(local as usize);
            mask.set(local as usize, has_passed || passes(value));
        }
        mask
    }
}
