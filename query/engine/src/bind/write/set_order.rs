//! Finds a SET in which an item may read what an earlier item writes.
//!
//! All values of a SET are computed first. Earlier releases ran the items from left to right, so their receipts of such a statement
//! have other semantics.

use std::collections::BTreeSet;

use crate::plan::Expression;
use crate::plan::operator::Update;
use crate::plan::purity::all_parts;

/// The properties that the items of one SET have written so far. Two variables may stand for one element, so they do not count.
#[derive(Default)]
pub(crate) struct Written {
    keys: BTreeSet<String>,
    /// Whether any property may have been written.
    has_any: bool,
}

impl Written {
    fn is_read_by(&self, value: &Expression) -> bool {
        let has_some = self.has_any || !self.keys.is_empty();
        !all_parts(value, &|part| match part {
            Expression::Property(_, key) => !self.has_any && !self.keys.contains(&*key.name),
            Expression::Index(..) | Expression::MapProjection(..) => !has_some,
            Expression::Call(function, _) if function.name == "properties" => !has_some,
            _ => true,
        })
    }

    /// Notes what an update writes, and returns whether it may read what was written before.
    pub(super) fn add(&mut self, update: &Update) -> bool {
        let is_read = match update {
            Update::Extend(_, Expression::Slot(_)) | Update::Replace(_, Expression::Slot(_)) => {
                self.has_any || !self.keys.is_empty()
            }
            Update::Property(.., value)
            | Update::Dynamic(.., value)
            | Update::Extend(_, value)
            | Update::Replace(_, value) => self.is_read_by(value),
            _ => false,
        };
        match update {
            Update::Property(_, key, _) => _ = self.keys.insert(key.name.to_string()),
            Update::Extend(_, Expression::Map(entries)) => self
                .keys
                .extend(entries.iter().map(|(key, _)| key.to_string())),
            Update::Dynamic(..) | Update::Extend(..) | Update::Replace(..) => self.has_any = true,
            _ => {}
        }
        is_read
    }
}
