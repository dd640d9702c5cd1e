//! The values that a view has resolved from timelines.
//!
//! A property of an element whose values were corrected is found in its timeline, which takes about forty times as long as to copy it from
//! a page. A join reads the same elements again and again, so the view remembers such values.

use parking_lot::RwLock;

use crate::ids::{ElementId, KeyId};
use crate::read::{RawRead, Result};
use crate::value::Value;

/// A view remembers so many values, of at most so many bytes each. Others are resolved each time.
const VALUES_MAX: usize = 1 << 18;
const VALUE_BYTES_MAX: usize = 64;

/// Fewer values at a time are not worth a table.
const BATCH_MIN: usize = 16;

/// The clones of a view share it.
#[derive(Default)]
pub(crate) struct Resolved(RwLock<foldhash::HashMap<(ElementId, KeyId), Value>>);

impl RawRead {
    /// A property of some elements that the view may not show as they are stored.
    pub(crate) fn resolved_properties(
        &self,
        elements: &[ElementId],
        key: KeyId,
    ) -> Result<Vec<Value>> {
        // A transaction may change the values, and has to note each read.
        let Some(moment) = self
            .moment
            .as_ref()
            .filter(|_| self.own.is_none() && elements.len() >= BATCH_MIN)
        else {
            return elements
                .iter()
                .map(|element| self.property(*element, key))
                .collect();
        };
        let (mut values, mut missing) = (vec![Value::Null; elements.len()], Vec::new());
        let known = moment.resolved.0.read();
        for (at, element) in elements.iter().enumerate() {
            match known.get(&(*element, key)) {
                Some(value) => values[at] = value.clone(),
                None => missing.push(at),
            }
        }
        missing.sort_by_key(|at| elements[*at]);
        let room = VALUES_MAX.saturating_sub(known.len());
        drop(known);
        let mut new = Vec::new();
        for places in missing.chunk_by(|one, next| elements[*one] == elements[*next]) {
            let element = elements[places[0]];
            let value = self.property(element, key)?;
            places.iter().for_each(|at| values[*at] = value.clone());
            if new.len() < room && value.heap_bytes() <= VALUE_BYTES_MAX {
                new.push(((element, key), value));
            }
        }
        if !new.is_empty() {
            moment.resolved.0.write().extend(new);
        }
        Ok(values)
    }
}
