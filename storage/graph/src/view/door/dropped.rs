//! The rows of an index that has been dropped, rebuilt from the elements.
//!
//! A receipt of an earlier release may state an answer that depends on the order of an index. Its replay needs that order after the
//! index is gone.

use std::sync::Arc;

use super::GraphRead;
use crate::ids::{ElementId, IndexId};
use crate::read::{Among, RowsSought};
use crate::schema::index::RuleDefinition;
use crate::store::rows::Key;
use crate::view::Result;

/// The sorted rows of a dropped index, as far as a view shows them.
pub struct DroppedRows {
    rule: Arc<RuleDefinition>,
    /// The key of each row without the index's prefix. It ends with the id of the element.
    rows: Vec<(Key, ElementId)>,
}

impl GraphRead {
    /// Whether an index has been dropped, after it had rows for the version of this view.
    #[must_use]
    pub fn has_lost(&self, index: IndexId) -> bool {
        let is_lost = |rule: &Arc<RuleDefinition>| {
            rule.dropped.is_some() && rule.kind.has_rows() && rule.covers_from <= self.raw.rows
        };
        self.raw
            .with_catalog(|catalog| catalog.rule(index).is_some_and(is_lost))
    }

    /// Rebuilds the rows of an index. This reads all elements that the index is about.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn dropped_rows(&self, index: IndexId) -> Result<Option<DroppedRows>> {
        let Some(rule) = self
            .raw
            .with_catalog(|catalog| catalog.rule(index).cloned())
        else {
            return Ok(None);
        };
        let (mut rows, prefix_bytes) = (Vec::new(), rule.prefix().len());
        self.find(Among::of(&rule.targets[0]), |element| {
            let property = |key| {
                self.property(element, key)
                    .map(|value| (!value.is_null()).then_some(value))
            };
            let keys = rule.rows(element, property)?.into_iter();
            rows.extend(keys.map(|key| (Key::from(&key[prefix_bytes..]), element)));
            Ok(false)
        })?;
        rows.sort_unstable();
        Ok(Some(DroppedRows { rule, rows }))
    }
}

impl DroppedRows {
    /// The elements that a seek in the index gave, in its order.
    #[must_use]
    pub fn seek(&self, sought: &RowsSought<'_>) -> Vec<ElementId> {
        let place = |bound: &Key| self.rows.partition_point(|(key, _)| key < bound);
        let ranges = sought.ranges(&self.rule).into_iter();
        let rows = ranges.flat_map(|(lower, upper)| {
            self.rows
                .get(place(&lower)..place(&upper))
                .unwrap_or_default()
        });
        let rows = rows.filter(|(key, _)| sought.accepts(&key[..key.len() - size_of::<u64>()]));
        rows.map(|(_, element)| *element).collect()
    }

    /// About how much memory the rows take.
    #[must_use]
    pub fn bytes(&self) -> usize {
        size_of_val(&self.rows[..])
    }
}
