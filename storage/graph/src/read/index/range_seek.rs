//! The elements that had a value at any time of a range, by an index.
//!
//! An index has no rows of the versions before it was complete. But an element either had its value of then all along, or is one of a set that
//! never grows: those whose value or label ended before. That set is found once, and is among the candidates for each value.

use std::sync::Arc;

use roaring::RoaringTreemap;

use crate::error::GraphError;
use crate::ids::{ElementId, IndexId, Version};
use crate::read::{RawRead, id_of};
use crate::schema::index::{RuleDefinition, Target};
use crate::store::encoding::record::RecordRef;
use crate::store::history::ALL_IDS;
use crate::store::kv::RowCursor;
use crate::store::rows::closed::closed_element_key;
use crate::store::rows::{VERSION_BYTES, prefix_end, read_element_key};
use crate::value::Value;
use crate::value::key::key_of;

impl RawRead {
    /// The elements that may have had one of some values in an index at some time since `first`, ascending; `None` if the index does not
    /// answer. For one on several properties each value is a list. `tick` is called on the way and may end it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn equal_since<E: From<GraphError>>(
        &self,
        first: Version,
        index: IndexId,
        values: &[Value],
        tick: &mut dyn FnMut() -> Result<(), E>,
    ) -> Result<Option<Vec<ElementId>>, E> {
        let usable = || {
            let rule = self.replica.catalog.load().rule(index).cloned();
            rule.filter(|rule| {
                rule.kind.has_rows() && rule.dropped.is_none() && rule.covers_from <= self.latest()
            })
        };
        let Some(rule) = usable() else {
            return Ok(None);
        };
        let (complete, mut found) = (rule.covers_from, Vec::new());
        if first.max(self.horizon()) < complete {
            let unindexed = self.at(complete)?.unindexed(&rule, tick)?;
            found.extend(unindexed.iter().map(|id| rule.space().element(id)));
        }
        let stored = self.replica.stored(self.rows.max(complete));
        let key = |value: &Value| match value {
            Value::List(values) if rule.keys.len() > 1 => values.iter().flat_map(key_of).collect(),
            value => key_of(value),
        };
        let mut keys = Vec::from_iter(values.iter().filter(|value| !value.is_null()).map(key));
        keys.sort_unstable();
        keys.dedup();
        for key in keys {
            tick()?;
            stored.set_since(
                first.max(complete),
                &rule.set(),
                &key,
                Some(&prefix_end(&key)),
                &mut |rest| {
                    found.push(rule.element_of(rest)?);
                    Ok(())
                },
            )?;
        }
        found.sort_unstable();
        found.dedup();
        // Dropping an index removes it from the catalog before its rows.
        Ok(usable().map(|_| found))
    }

    /// The elements that had other values than in this view, from which on an index has rows.
    fn unindexed<E: From<GraphError>>(
        &self,
        rule: &RuleDefinition,
        tick: &mut dyn FnMut() -> Result<(), E>,
    ) -> Result<Arc<RoaringTreemap>, E> {
        if let Some(known) = self.replica.unindexed.lock().get(&rule.id) {
            return Ok(Arc::clone(known));
        }
        let mut found = RoaringTreemap::new();
        let mut closed =
            self.replica
                .history()
                .versions_within(rule.space(), ALL_IDS, Version(0))?;
        // A label may have few of the nodes that ever changed.
        let mut of_label = match rule.targets[..] {
            [Target::Label(label)] => Some(self.nodes_since(Version(0), Some(label))?.into_iter()),
            _ => None,
        };
        while let Some(element) = match &mut of_label {
            Some(nodes) => nodes.next().map(ElementId::from),
            None => element_at(closed.as_ref())?,
        } {
            tick()?;
            if self.had_others(element, rule, closed.as_mut())? {
                found.insert(id_of(element));
            }
            closed.skip_to(&prefix_end(&closed_element_key(element, Version::MAX)));
        }
        let (found, catalog) = (Arc::new(found), self.replica.catalog.load());
        let mut known = self.replica.unindexed.lock();
        known.retain(|index, _| {
            catalog
                .rule(*index)
                .is_some_and(|rule| rule.dropped.is_none())
        });
        known.insert(rule.id, Arc::clone(&found));
        Ok(found)
    }

    /// Whether an element is one of them. The cursor over closed versions stands at its first, or before.
    fn had_others(
        &self,
        element: ElementId,
        rule: &RuleDefinition,
        closed: &mut dyn RowCursor,
    ) -> Result<bool, GraphError> {
        let [first, last] = [Version(0), self.rows].map(|to| closed_element_key(element, to));
        closed.skip_to(&first);
        while closed.valid() && closed.key() <= &last[..] {
            let then = RecordRef::parse(closed.value())?;
            if rule.is_about_record(&then)
                && !rule.rows_of_record(element, &then)?.is_empty()
                && self.record(element, |now| Ok(rule.has_same_rows(&then, now)?))? != Some(true)
            {
                return Ok(true);
            }
            closed.next();
        }
        closed.status()?;
        Ok(false)
    }
}

/// The element of the closed version at which a cursor stands.
fn element_at(closed: &dyn RowCursor) -> Result<Option<ElementId>, GraphError> {
    closed.status()?;
    let key = closed.valid().then(|| closed.key());
    let current = key.map(|key| {
        key.get(1..key.len().saturating_sub(VERSION_BYTES))
            .unwrap_or_default()
    });
    Ok(current.map(read_element_key).transpose()?)
}
