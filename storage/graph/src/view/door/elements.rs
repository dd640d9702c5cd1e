//! Filtered reads by id. A hidden element does not exist, and a hidden property is absent.

use std::iter::repeat_n;
use std::sync::Arc;

use super::mask::{Id, Kept, Mask};
use super::{GraphRead, Keys};
use crate::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId};
use crate::read::elements::Source;
use crate::read::{Among, NodeData, RelationshipData, place};
use crate::store::blocks::Space;
use crate::value::Value;
use crate::value::column::Column;
use crate::view::Result;

impl GraphRead {
    /// Whether the policy lets the caller see an element with some of its properties, provided that it exists.
    #[inline]
    pub(crate) fn shows(&self, element: ElementId, keys: &[KeyId]) -> Result<bool> {
        match &self.mask {
            None => Ok(true),
            Some(mask) => mask.shows(&self.raw, element, keys),
        }
    }

    /// Reads a fact about an element, or gives the default for a hidden element.
    #[inline]
    fn if_shown<T: Default>(
        &self,
        element: impl Into<ElementId>,
        keys: &[KeyId],
        read: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        match self.shows(element.into(), keys)? {
            true => read(),
            false => Ok(T::default()),
        }
    }

    /// Whether a node exists.
    pub fn node_exists(&self, id: NodeId) -> Result<bool> {
        self.if_shown(id, &[], || self.raw.node_exists(id))
    }

    /// Whether a relationship exists.
    pub fn relationship_exists(&self, id: RelationshipId) -> Result<bool> {
        self.if_shown(id, &[], || self.raw.relationship_exists(id))
    }

    /// The labels of a node, ascending; `None` if it does not exist.
    pub fn labels_of(&self, id: NodeId) -> Result<Option<Vec<LabelId>>> {
        self.if_shown(id, &[], || self.raw.labels_of(id))
    }

    /// Whether a node exists and has a label.
    pub fn has_label(&self, id: NodeId, label: LabelId) -> Result<bool> {
        self.if_shown(id, &[], || self.raw.has_label(id, label))
    }

    /// The type, start and end of a relationship, also of one that holds only at other valid times; `None` if there is none.
    pub fn ends(&self, id: RelationshipId) -> Result<Option<(TypeId, NodeId, NodeId)>> {
        self.if_shown(id, &[], || self.raw.ends(id))
    }

    /// A property of an element; null if the element lacks it or does not exist.
    #[inline]
    pub fn property(&self, element: ElementId, key: KeyId) -> Result<Value> {
        self.if_shown(element, &[key], || {
            self.open(key, self.raw.property(element, key)?)
        })
    }

    /// A node; `None` if it does not exist.
    pub fn node(&self, id: NodeId) -> Result<Option<NodeData>> {
        let mut data = self.if_shown(id, &[], || self.raw.node(id))?;
        if let Some((data, mask)) = data.as_mut().zip(self.mask_of(Space::Nodes)) {
            self.hide_properties(mask, id.into(), &mut data.source)?;
        }
        if let Some(data) = &mut data {
            self.open_source(&mut data.source)?;
        }
        Ok(data)
    }

    /// A relationship; `None` if it does not exist.
    pub fn relationship(&self, id: RelationshipId) -> Result<Option<RelationshipData>> {
        let mut data = self.if_shown(id, &[], || self.raw.relationship(id))?;
        if let Some((data, mask)) = data.as_mut().zip(self.mask_of(Space::Relationships)) {
            self.hide_properties(mask, id.into(), &mut data.source)?;
        }
        if let Some(data) = &mut data {
            self.open_source(&mut data.source)?;
        }
        Ok(data)
    }

    fn hide_properties(&self, mask: &Mask, element: ElementId, source: &mut Source) -> Result<()> {
        let space = place(element).0;
        let read = &mask.rights(space).read;
        if read.hold_for(Among::all(space)) {
            return Ok(());
        }
        let (states, mut shown) = (mask.states(&self.raw, element)?, Vec::new());
        for (key, value) in source.properties()? {
            if states.meet(read.of(key))? {
                shown.push((key, value));
            }
        }
        *source = Source::Own(Arc::new(source.state()?.with(shown)));
        Ok(())
    }

    /// Takes `has` back for each node that does not exist or lacks a label. Only the nodes that have it are looked at.
    pub fn have_label(&self, ids: &[NodeId], label: LabelId, has: &mut [bool]) -> Result<()> {
        self.raw.have_label(ids, label, has)?;
        match &self.mask {
            Some(mask) => {
                let count = ids.len().min(has.len());
                let among = Among::Nodes(Some(label));
                mask.keep_nodes(&self.raw, among, &ids[..count], &mut has[..count])
            }
            None => Ok(()),
        }
    }

    /// Replaces a column by one property of nodes, with null where a node or the property is absent.
    pub fn node_properties(&self, ids: &[NodeId], key: KeyId, out: &mut Column) -> Result<()> {
        self.raw.node_properties(ids, key, out)?;
        self.hide_in_column(ids, key, out, Mask::keep_nodes)?;
        self.open_column(Space::Nodes, key, ids.len(), out)
    }

    /// Replaces a column by one property of relationships, with null where a relationship or the property is absent.
    pub fn relationship_properties(
        &self,
        ids: &[RelationshipId],
        key: KeyId,
        out: &mut Column,
    ) -> Result<()> {
        self.raw.relationship_properties(ids, key, out)?;
        self.hide_in_column(ids, key, out, Mask::keep_relationships)?;
        self.open_column(Space::Relationships, key, ids.len(), out)
    }

    #[inline]
    fn hide_in_column<T: Id>(
        &self,
        ids: &[T],
        key: KeyId,
        out: &mut Column,
        keep_visible: impl FnOnce(
            &Mask,
            &crate::read::RawRead,
            Among<'_>,
            &[T],
            &mut [bool],
        ) -> Result<()>,
    ) -> Result<()> {
        let among = Among::all(T::SPACE);
        let (Some(mask), false) = (&self.mask, self.hides_none(among, Keys::These(&[key]))) else {
            return Ok(());
        };
        let mut kept: Kept = repeat_n(true, ids.len()).collect();
        keep_visible(mask, &self.raw, among, ids, &mut kept)?;
        mask.keep_readable(&self.raw, (key, among), ids, &mut kept)?;
        // A dictionary also has the strings of elements that were not asked for.
        if kept.contains(&false) || matches!(out, Column::Dictionary { .. }) {
            let all = std::mem::take(out);
            for (row, is_kept) in kept.into_iter().enumerate() {
                out.push(if is_kept { all.get(row) } else { Value::Null });
            }
        }
        Ok(())
    }
}
