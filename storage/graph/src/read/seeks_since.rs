//! The nodes that had a value at any time of a range, by an index.
//!
//! An index has no rows of the versions before it was complete. But a node either had its value of then all along, or is one of a set that
//! never grows: those whose value or label ended before. That set is found once, and is among the candidates for each value.

use std::sync::Arc;

use roaring::RoaringTreemap;

use super::GraphRead;
use crate::encoding::record::RecordRef;
use crate::error::GraphError;
use crate::ids::{IndexId, KeyId, LabelId, NodeId, Version};
use crate::kv::{Family, RowCursor};
use crate::rows::closed::{closed_element_key, closed_kind_prefix};
use crate::rows::{prefix_end, read_trailing_node};
use crate::timeline::TIMELINE_KEY;
use crate::value::Value;
use crate::value::key::key_of;

impl GraphRead {
    /// The nodes that may have had one of some values in an index at some time since `first`, ascending; `None` if the index does not
    /// answer. `tick` is called on the way and may end it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn equal_since<E: From<GraphError>>(
        &self,
        first: Version,
        index: IndexId,
        values: &[Value],
        tick: &mut dyn FnMut() -> Result<(), E>,
    ) -> Result<Option<Vec<NodeId>>, E> {
        let usable = || {
            let rule = self.replica.catalog.load().rule(index).cloned();
            rule.filter(|rule| rule.dropped.is_none() && rule.covers_from <= self.latest())
        };
        let Some((on, rule)) = usable().and_then(|rule| Some((rule.one_property()?, rule))) else {
            return Ok(None);
        };
        let (complete, mut nodes) = (rule.covers_from, Vec::new());
        if first.max(self.horizon()) < complete {
            nodes.extend(
                self.at(complete)?
                    .unindexed(index, on, tick)?
                    .iter()
                    .map(NodeId),
            );
        }
        let stored = self.replica.stored(self.rows.max(complete));
        let mut keys = Vec::from_iter(values.iter().filter(|value| !value.is_null()).map(key_of));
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
                    nodes.push(read_trailing_node(rest)?);
                    Ok(())
                },
            )?;
        }
        nodes.sort_unstable();
        nodes.dedup();
        // Dropping an index removes it from the catalog before its rows.
        Ok(usable().map(|_| nodes))
    }

    /// The nodes that had other values than in this view, from which on an index has rows.
    fn unindexed<E: From<GraphError>>(
        &self,
        index: IndexId,
        on: (LabelId, KeyId),
        tick: &mut dyn FnMut() -> Result<(), E>,
    ) -> Result<Arc<RoaringTreemap>, E> {
        if let Some(known) = self.replica.unindexed.lock().get(&index) {
            return Ok(Arc::clone(known));
        }
        let (first, mut found) = (closed_kind_prefix(NodeId(0).into()), RoaringTreemap::new());
        let mut closed = self
            .replica
            .store
            .scan(Family::Closed, &first, &prefix_end(&first), false)
            .map_err(GraphError::from)?;
        for node in self.nodes_since(Version(0), Some(on.0))? {
            tick()?;
            found.extend(
                self.had_others(node, on, closed.as_mut())?
                    .then_some(node.0),
            );
        }
        let (found, catalog) = (Arc::new(found), self.replica.catalog.load());
        let mut known = self.replica.unindexed.lock();
        known.retain(|index, _| {
            catalog
                .rule(*index)
                .is_some_and(|rule| rule.dropped.is_none())
        });
        known.insert(index, Arc::clone(&found));
        Ok(found)
    }

    /// Whether a node is one of them. The cursor over closed versions stands at its first, or before.
    fn had_others(
        &self,
        node: NodeId,
        (label, key): (LabelId, KeyId),
        closed: &mut dyn RowCursor,
    ) -> Result<bool, GraphError> {
        let indexed = |record: &RecordRef<'_>| {
            let bytes = [
                record.property_bytes(key)?,
                record.property_bytes(TIMELINE_KEY)?,
            ];
            let has_any = record.has_label(label) && bytes != [None; 2];
            Ok::<_, GraphError>(has_any.then(|| bytes.map(|bytes| bytes.map(<[u8]>::to_vec))))
        };
        let [first, last] = [Version(0), self.rows].map(|to| closed_element_key(node.into(), to));
        closed.skip_to(&first);
        while closed.valid() && closed.key() <= &last[..] {
            let then = indexed(&RecordRef::parse(closed.value())?)?;
            if then.is_some() && then != self.record(node.into(), indexed)?.flatten() {
                return Ok(true);
            }
            closed.next();
        }
        closed.status()?;
        Ok(false)
    }
}
