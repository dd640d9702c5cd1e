//! The checks on the writes of a restricted caller.
//!
//! A write is checked twice. When it is made, it is checked against the state that the element had before the
//! transaction. At the end of the statement the new state is checked, so that `CREATE (c:Case) SET c.owner = 'ana'` is
//! judged as a whole. Whether a write is refused never depends on the value of a hidden property. Where hidden data stands
//! in its way, as a duplicate or as a relationship of a deleted node, the error is always [`GraphError::HiddenConflict`].

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;

use super::{Result, Transaction, Writing};
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, NodeId, Version};
use crate::read::{GraphRead, place};
use crate::schema::catalog::ReadCatalog;
use crate::store::blocks::Space;
use crate::store::encoding::record::ElementState;
use crate::valid_time::timeline::shown;
use crate::visibility::Visibility;
use crate::visibility::resolved::{Resolved, WriteRights};

/// The restrictions of a transaction.
pub(super) struct Guard {
    pub visibility: Arc<Visibility>,
    /// By space. They are resolved anew whenever the transaction has made a name.
    rights: Mutex<Option<Arc<[WriteRights; 2]>>>,
}

impl Guard {
    pub fn forget_names(&self) {
        *self.rights.lock() = None;
    }
}

/// A stored element that a restricted caller is about to change.
pub(super) struct Guarded {
    element: ElementId,
    /// The states that it has at any valid time.
    states: Vec<ElementState>,
    rights: Arc<[WriteRights; 2]>,
    names: ReadCatalog,
}

fn all_meet(states: &[ElementState], predicate: &Resolved) -> Result<bool> {
    states
        .iter()
        .try_fold(true, |all, state| Ok(all && predicate.holds(state)?))
}

fn states_of(state: &ElementState) -> Vec<ElementState> {
    match state.has_timeline() {
        true => Vec::from_iter(
            state
                .at_any_time()
                .into_iter()
                .map(|state| state.into_owned()),
        ),
        false => vec![state.clone()],
    }
}

fn kind_of(element: ElementId) -> &'static str {
    match element {
        ElementId::Node(_) => "node",
        ElementId::Relationship(_) => "relationship",
    }
}

/// The keys whose values differ between two states.
fn changed_keys(before: &ElementState, after: &ElementState) -> BTreeSet<KeyId> {
    let both = [before, after]
        .into_iter()
        .flat_map(|state| shown(state.properties()));
    let differs = |key: &KeyId| match (before.property(*key), after.property(*key)) {
        (Some(before), Some(after)) => !before.same(after),
        _ => true,
    };
    both.map(|(key, _)| *key).filter(differs).collect()
}

impl Guarded {
    fn rights(&self) -> &WriteRights {
        &self.rights[place(self.element).0 as usize]
    }

    /// Refuses an action unless a predicate holds. `action` is given the kind of the element.
    fn require(&self, predicate: &Resolved, action: impl FnOnce(&str) -> String) -> Result<()> {
        match all_meet(&self.states, predicate)? {
            true => Ok(()),
            false => Err(GraphError::Denied(action(kind_of(self.element)).into())),
        }
    }

    fn name(&self, key: KeyId) -> Arc<str> {
        self.names.key_name(key).unwrap_or_default()
    }

    pub fn is_hidden(&self, key: KeyId) -> Result<bool> {
        Ok(!all_meet(&self.states, self.rights().seen.read.of(key))?)
    }

    /// Refuses to write properties that are hidden or protected, even if the write would change nothing.
    pub fn check_keys(&self, keys: impl IntoIterator<Item = KeyId>) -> Result<()> {
        let rights = self.rights();
        for key in keys {
            let action =
                |kind: &str| format!("set the property `{}` of this {kind}", self.name(key));
            self.require(rights.seen.read.of(key), action)?;
            self.require(rights.set_property.of(key), action)?;
        }
        Ok(())
    }

    pub fn check_deletion(&self) -> Result<()> {
        self.require(&self.rights().delete, |kind| format!("delete this {kind}"))
    }

    fn check_change(&self, before: &ElementState, after: &ElementState) -> Result<()> {
        self.check_keys(changed_keys(before, after))?;
        if before.labels() != after.labels() {
            self.require(&self.rights().set_labels, |_| {
                "change the labels of this node".to_owned()
            })?;
        }
        self.check_reclassification(before, after)
    }

    fn check_reclassification(&self, before: &ElementState, after: &ElementState) -> Result<()> {
        let rights = self.rights();
        let differs =
            |label: &&_| before.labels().contains(label) != after.labels().contains(label);
        let attribute = match rights.labels_read.iter().find(differs) {
            Some(label) => Some(("label", self.names.label_name(*label).unwrap_or_default())),
            None => {
                let changed = changed_keys(before, after);
                let key = changed.intersection(&rights.keys_read).next();
                key.map(|key| ("property", self.name(*key)))
            }
        };
        attribute.map_or(Ok(()), |(what, name)| {
            self.require(&rights.reclassify, |kind| {
                format!(
                    "change the {what} `{name}` of this {kind}, because the policy itself reads it"
                )
            })
        })
    }

    /// Applies a change if it is allowed. Otherwise the state stays as it was.
    pub fn change(
        &self,
        state: &mut ElementState,
        change: impl FnOnce(&mut ElementState) -> bool,
    ) -> Result<bool> {
        let mut after = state.clone();
        if !change(&mut after) {
            return Ok(false);
        }
        self.check_change(state, &after)?;
        *state = after;
        Ok(true)
    }
}

impl Transaction {
    /// Restricts what the transaction reads and writes from now on, or lifts the restriction. Views that it gave out
    /// before stay as they are.
    pub fn restrict(&self, visibility: Option<Arc<Visibility>>) {
        let guard = visibility.map(|visibility| {
            Arc::new(Guard {
                visibility,
                rights: Mutex::default(),
            })
        });
        self.state.guard.store(guard);
    }

    /// The view with all own writes. Bind it with [`GraphRead::below`] to see only earlier ones.
    #[must_use]
    pub fn read(&self) -> GraphRead {
        let read = match &*self.state.guard.load() {
            None => GraphRead::new(self.raw_read()),
            Some(guard) => GraphRead::of_transaction(self.raw_read(), &guard.visibility),
        };
        match self.state.has_personal {
            true => read.traced(self.state.trace.load_full()),
            false => read,
        }
    }

    pub(super) fn is_restricted(&self) -> bool {
        self.state.guard.load().is_some()
    }

    /// Refuses a restricted caller something that cannot honour a policy.
    pub(super) fn refuse_if_restricted(&self, purpose: &'static str) -> Result<()> {
        match self.is_restricted() {
            true => Err(GraphError::Restricted(purpose)),
            false => Ok(()),
        }
    }

    /// A write for another period of valid time could change states that are hidden.
    pub(super) fn check_writing(&self, writing: &Writing) -> Result<()> {
        writing
            .valid
            .map_or(Ok(()), |_| self.refuse_if_restricted(VALID_TIME_WRITE))
    }

    /// The stored states of an element under the transaction's restrictions.
    fn guarded_as(&self, guard: &Guard, element: ElementId, state: &ElementState) -> Guarded {
        let names = self.raw_read().all_names();
        let resolve = || Space::ALL.map(|space| WriteRights::new(&guard.visibility, space, &names));
        let rights = Arc::clone(
            guard
                .rights
                .lock()
                .get_or_insert_with(|| Arc::new(resolve())),
        );
        Guarded {
            element,
            states: states_of(state),
            rights,
            names,
        }
    }

    /// The checks for a change of a stored element; `None` if the transaction is not restricted or has created it.
    ///
    /// # Errors
    /// The element is hidden, now or at another valid time.
    pub(super) fn guarded(&self, element: ElementId) -> Result<Option<Guarded>> {
        let Some(guard) = self.state.guard.load_full() else {
            return Ok(None);
        };
        let Some(state) = self.stored_state(element, self.state.view)? else {
            let is_new = self.raw_read().is_created_here(element);
            return if is_new {
                Ok(None)
            } else {
                Err(GraphError::NoSuchElement(element))
            };
        };
        if !self.read().shows(element, &[])? {
            return Err(GraphError::NoSuchElement(element));
        }
        let guarded = self.guarded_as(&guard, element, &state);
        match all_meet(&guarded.states, &guarded.rights().seen.traverse)? {
            true => Ok(Some(guarded)),
            false => Err(GraphError::HiddenConflict),
        }
    }

    /// Refuses to replace an element with a copy of what the caller sees of it, if the policy may hide one of its properties.
    ///
    /// # Errors
    /// The policy hides a property of this element, whether or not the element has it.
    pub fn check_wholly_shown(&self, element: ElementId) -> Result<()> {
        let Some(guarded) = self.guarded(element)? else {
            return Ok(());
        };
        let action = |kind: &str| {
            format!(
                "replace this {kind}, because the properties that are hidden from you would be lost"
            )
        };
        guarded
            .rights()
            .seen
            .read
            .all()
            .try_for_each(|predicate| guarded.require(predicate, action))
    }

    fn stored_state(&self, element: ElementId, version: Version) -> Result<Option<ElementState>> {
        self.state
            .replica
            .record(element, version, |record| Ok(record.state()?))
    }

    /// A relationship cannot be created at a hidden node.
    pub(super) fn check_ends_are_shown(
        &self,
        mut ends: impl Iterator<Item = NodeId>,
    ) -> Result<()> {
        if !self.is_restricted() {
            return Ok(());
        }
        let read = self.read();
        ends.try_for_each(|node| match read.shows(node.into(), &[])? {
            true => Ok(()),
            false => Err(GraphError::NoSuchEnd(node)),
        })
    }

    /// Checks the states that were written since the last check.
    pub(super) fn check_new_states(&self) -> Result<()> {
        let Some(guard) = self.state.guard.load_full() else {
            return Ok(());
        };
        let elements = self.state.overlay.read().unchecked(false, false);
        for element in elements {
            let overlay = self.state.overlay.read();
            let states = overlay.written(element).and_then(|written| {
                let before = written.base.as_ref().map(|(_, state)| Arc::clone(state));
                Some((before, Arc::clone(written.latest()?)))
            });
            let Some((before, after)) = states else {
                continue;
            };
            drop(overlay);
            let new = self.guarded_as(&guard, element, &after);
            let rights = new.rights();
            match before {
                Some(before) => new.check_reclassification(&before, &after)?,
                None => {
                    new.require(&rights.create, |kind| format!("create this {kind}"))?;
                    new.check_keys(shown(after.properties()).iter().map(|(key, _)| *key))?;
                }
            }
            new.require(&rights.seen.traverse, |kind| {
                format!("write a {kind} that you could not see afterwards")
            })?;
        }
        Ok(())
    }

    /// Replaces the error of a failed constraint on an element if it would tell of hidden data.
    pub(super) fn concealed(&self, element: ElementId, error: GraphError) -> Result<GraphError> {
        let Some(guard) = self.state.guard.load_full() else {
            return Ok(error);
        };
        Ok(match error {
            GraphError::NodeStillConnected { node, .. } => {
                match self.relationships_within(node, None)?.first() {
                    Some(&relationship) => GraphError::NodeStillConnected { node, relationship },
                    None => GraphError::HiddenConflict,
                }
            }
            GraphError::OutsideNode { .. } => GraphError::HiddenConflict,
            error => {
                let Some(state) = self.stored_state(element, self.state.view)? else {
                    return Ok(error);
                };
                let guarded = self.guarded_as(&guard, element, &state);
                let keys = guarded
                    .states
                    .iter()
                    .flat_map(|state| shown(state.properties()));
                let hidden: Vec<bool> = keys
                    .map(|(key, _)| guarded.is_hidden(*key))
                    .collect::<Result<_>>()?;
                if hidden.contains(&true) {
                    GraphError::HiddenConflict
                } else {
                    error
                }
            }
        })
    }
}

/// What [`GraphError::Restricted`] calls a write that states valid times.
pub(super) const VALID_TIME_WRITE: &str = "a write with a period of valid time";
