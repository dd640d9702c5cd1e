//! Changes of the properties and labels of elements that exist, and their deletion.

use std::cell::OnceCell;
use std::sync::Arc;

use super::guard::Guarded;
use super::{Changed, Result, Transaction, Writing, check_storable};
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId};
use crate::store::encoding::record::{ElementState, normalize_properties, set_property};
use crate::valid_time::timeline::{Period, shown};
use crate::value::Value;

impl Transaction {
    /// Runs a write whose `change` a restricted caller has to be allowed to make, and seals its personal values.
    fn checked_change(
        &self,
        element: ElementId,
        guarded: Option<&Guarded>,
        change: impl Fn(&mut ElementState) -> bool,
        write: impl FnOnce(&dyn Fn(&mut ElementState) -> bool) -> Result<()>,
    ) -> Result<()> {
        let Some(guarded) = guarded else {
            return self.sealing(element, &change, write);
        };
        let refusal = OnceCell::new();
        let allowed = |state: &mut ElementState| {
            guarded.change(state, &change).unwrap_or_else(|error| {
                refusal.get_or_init(|| error);
                false
            })
        };
        self.sealing(element, &allowed, write)?;
        refusal.into_inner().map_or(Ok(()), Err)
    }

    /// Changes the state of an element that exists. `change` returns whether it changed anything.
    fn change(
        &self,
        writing: Writing,
        element: ElementId,
        changed: Changed,
        mut change: impl FnMut(&mut ElementState) -> bool,
    ) -> Result<()> {
        self.make_room()?;
        let mut overlay = self.state.overlay.write();
        self.note_base(&mut overlay, element)?;
        let latest = overlay.latest(element);
        if writing.valid.is_some() || latest.as_ref().is_some_and(|latest| latest.has_timeline()) {
            drop(overlay);
            let state = self.changed_at_times(element, writing.valid, &mut change)?;
            // States of the past are said again with today's labels, under today's rules.
            let changed = match writing.valid {
                Some(period) if period.from < self.state.began() => Changed::CONTENT,
                _ => changed,
            };
            return self.put_at_times(&writing, element, changed, state);
        }
        let Some(latest) = latest else {
            return Err(GraphError::NoSuchElement(element));
        };
        let mut state = ElementState::clone(&latest);
        if change(&mut state) {
            self.put(&mut overlay, element, &writing, changed, Some(state))?;
        }
        Ok(())
    }

    /// Changes the labels of a node, which hold as long as it does, whatever is said of times.
    fn change_labels(
        &self,
        writing: Writing,
        node: NodeId,
        change: impl Fn(&mut Vec<LabelId>) -> bool,
    ) -> Result<()> {
        let of_node = |state: &mut ElementState| match state {
            ElementState::Node { labels, .. } => change(labels),
            ElementState::Relationship { .. } => false,
        };
        self.check_writing(&writing)?;
        let element = node.into();
        self.checked_change(
            element,
            self.guarded(element)?.as_ref(),
            of_node,
            |change| match self.has_stated_times() {
                true => self.change_always(&writing, element, change),
                false => self.change(writing.clone(), element, Changed::CONTENT, change),
            },
        )?;
        if !(self.state.has_personal && self.has_timeline(element)?) {
            return Ok(());
        }
        // The states of all valid times were said again, and a new label may make their properties personal.
        let always = Writing {
            valid: Some(Period::ALWAYS),
            ..writing
        };
        self.sealing(element, &|_| false, |seal| {
            self.change(always, element, Changed::CONTENT, seal)
        })
    }

    /// Sets a property; null removes it.
    pub fn set_property(
        &self,
        writing: impl Into<Writing>,
        element: ElementId,
        key: KeyId,
        value: Value,
    ) -> Result<()> {
        self.set_properties(writing, element, &[(key, value)])
    }

    /// The same for several properties, as one change.
    pub fn set_properties(
        &self,
        writing: impl Into<Writing>,
        element: ElementId,
        properties: &[(KeyId, Value)],
    ) -> Result<()> {
        check_storable(properties)?;
        let (writing, keys) = (writing.into(), properties.iter().map(|(key, _)| *key));
        self.check_writing(&writing)?;
        let guarded = self.guarded(element)?;
        if let Some(guarded) = &guarded {
            guarded.check_keys(keys.clone())?;
        }
        let set = |state: &mut ElementState| {
            let mut is_changed = false;
            for (key, value) in properties {
                if !state
                    .property(*key)
                    .map_or(value.is_null(), |before| before.same(value))
                {
                    set_property(state.properties_mut(), *key, value.clone());
                    is_changed = true;
                }
            }
            is_changed
        };
        self.checked_change(element, guarded.as_ref(), set, |change| {
            self.change(writing, element, Changed::keys(keys), change)
        })
    }

    /// Gives an element exactly these properties. Those that are hidden from a restricted caller stay.
    pub fn replace_properties(
        &self,
        writing: impl Into<Writing>,
        element: ElementId,
        mut properties: Vec<(KeyId, Value)>,
    ) -> Result<()> {
        normalize_properties(&mut properties);
        check_storable(&properties)?;
        let writing = writing.into();
        self.check_writing(&writing)?;
        let guarded = self.guarded(element)?;
        if let Some(guarded) = &guarded {
            guarded.check_keys(properties.iter().map(|(key, _)| *key))?;
        }
        let replace = |state: &mut ElementState| {
            let before = std::mem::replace(state.properties_mut(), properties.clone());
            if let Some(guarded) = &guarded {
                for (key, value) in shown(&before)
                    .iter()
                    .filter(|(key, _)| guarded.is_hidden(*key).unwrap_or(true))
                {
                    set_property(state.properties_mut(), *key, value.clone());
                }
            }
            true
        };
        self.checked_change(element, guarded.as_ref(), replace, |change| {
            self.change(writing, element, Changed::CONTENT, change)
        })
    }

    /// Adds labels to a node.
    pub fn add_labels(
        &self,
        writing: impl Into<Writing>,
        node: NodeId,
        added: &[LabelId],
    ) -> Result<()> {
        self.change_labels(writing.into(), node, |labels| {
            let before = labels.len();
            labels.extend_from_slice(added);
            labels.sort_unstable();
            labels.dedup();
            labels.len() != before
        })
    }

    /// Removes labels from a node.
    pub fn remove_labels(
        &self,
        writing: impl Into<Writing>,
        node: NodeId,
        removed: &[LabelId],
    ) -> Result<()> {
        self.change_labels(writing.into(), node, |labels| {
            let before = labels.len();
            labels.retain(|label| !removed.contains(label));
            labels.len() != before
        })
    }

    /// Deletes a relationship. One deleted already stays so.
    pub fn delete_relationship(
        &self,
        writing: impl Into<Writing>,
        id: RelationshipId,
    ) -> Result<()> {
        self.delete(writing.into(), id.into())
    }

    /// Deletes a node. One deleted already stays so. Whether relationships are left is asked by
    /// [`check_statement`](Transaction::check_statement).
    pub fn delete_node(&self, writing: impl Into<Writing>, id: NodeId) -> Result<()> {
        self.delete(writing.into(), id.into())
    }

    fn delete(&self, writing: Writing, element: ElementId) -> Result<()> {
        self.check_writing(&writing)?;
        if let Some(guarded) = self.guarded(element)? {
            guarded.check_deletion()?;
        }
        self.make_room()?;
        let mut overlay = self.state.overlay.write();
        self.note_base(&mut overlay, element)?;
        let is_timed = |latest: &Arc<ElementState>| latest.has_timeline();
        let is_timed = overlay.written(element).map(|it| it.latest().map(is_timed));
        if writing.valid.is_some() || is_timed == Some(Some(true)) {
            drop(overlay);
            let deleted = self.deleted_at_times(element, writing.valid)?;
            return self.put_at_times(&writing, element, Changed::ENDS, deleted);
        }
        match is_timed {
            None => Err(GraphError::NoSuchElement(element)),
            Some(None) => Ok(()),
            Some(Some(_)) => self.put(&mut overlay, element, &writing, Changed::ENDS, None),
        }
    }
}
