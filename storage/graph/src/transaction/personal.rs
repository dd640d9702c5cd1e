//! Seals the values of [personal properties](crate::personal) as a transaction writes them.
//!
//! The overlay never has such a value in plain, so nothing that is derived from it can.

use std::cell::{OnceCell, RefCell};
use std::ops::ControlFlow;
use std::sync::Arc;

use super::existing::GoOn;
use super::rules::{named, property_name};
use super::{OwnWrites, Result, SchemaChange, Transaction};
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, Version};
use crate::personal::lookup::Token;
use crate::personal::{Cipher, SubjectTrace, sealed_in};
use crate::read::place;
use crate::redaction::marker::marker;
use crate::schema::catalog::{Catalog, ReadCatalog};
use crate::schema::index::{RuleDefinition, RuleKind};
use crate::store::encoding::record::{ElementState, set_property};
use crate::store::rows::meta::CUSTODY_FORMAT;
use crate::store::rows::prefix_end;
use crate::value::{Sealed, Value};
use crate::{Period, Sequence};

/// Whether a rule keeps or tests values, which it cannot do with sealed ones.
pub(crate) const fn reads_values(rule: &RuleDefinition) -> bool {
    !matches!(rule.kind, RuleKind::Personal | RuleKind::Exists)
}

/// The refusal of a sealed value under a rule that reads it.
pub(crate) fn sealed_under(
    rule: &RuleDefinition,
    key: KeyId,
    element: ElementId,
    names: &ReadCatalog,
) -> GraphError {
    GraphError::Personal(format!(
        "{} would have a personal value of {}, which `{}` indexes or checks; drop that index or constraint, or keep the two labels apart",
        named(element),
        property_name(rule, names, key),
        rule.name
    ))
}

fn keys_in(state: &ElementState) -> impl Iterator<Item = u64> {
    sealed_in(state)
        .into_iter()
        .map(|(_, sealed)| sealed.key_id)
}

impl OwnWrites {
    /// The ids of the elements that the transaction has given a personal value.
    pub fn sealed_with(&self, token: Token) -> Vec<u64> {
        let all = self.state.sealed.lock();
        let rows = all.range(token.row()..prefix_end(&token.row()));
        rows.filter_map(|row| Some(u64::from_be_bytes(*row.last_chunk()?)))
            .collect()
    }
}

impl Transaction {
    /// Tells a trace whose personal values the transaction writes and reads from now on.
    pub fn trace(&self, trace: Option<Arc<SubjectTrace>>) {
        if self.state.has_personal {
            self.state.trace.store(trace);
        }
    }

    /// The keys of the sealed values in the last state of an element. A value stays sealed when its declaration no longer applies.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn sealed_keys(&self, element: ElementId) -> Result<Vec<KeyId>> {
        if !self.state.has_personal {
            return Ok(Vec::new());
        }
        let latest = self.latest(element)?;
        let sealed = latest.iter().flat_map(|it| sealed_in(it.state()));
        Ok(sealed.map(|(key, _)| key).collect())
    }

    /// Seals the values that an element has in plain although they are declared personal, at all valid times. Returns whether it
    /// has had any. Earlier versions keep their plain values.
    ///
    /// # Errors
    /// The store or the keyring cannot be read.
    pub fn seal_existing(&self, element: ElementId) -> Result<bool> {
        let (Some(latest), read) = (self.latest(element)?, self.raw_read()) else {
            return Ok(false);
        };
        let catalog = self.state.replica.catalog.load();
        let mut rules = catalog.rules_of(latest.state());
        rules.retain(|rule| rule.kind == RuleKind::Personal);
        let plain_in = |properties: &[(KeyId, Value)]| {
            let plain = properties
                .iter()
                .filter(|(_, it)| !matches!(it, Value::Sealed(_)));
            Vec::from_iter(
                plain
                    .filter(|(key, _)| rules.iter().any(|it| it.keys[0] == *key))
                    .cloned(),
            )
        };
        if !(latest.state().has_timeline() || read.has_times_since(element, Version(0))?) {
            let plain = plain_in(latest.state().properties());
            if !plain.is_empty() {
                self.set_properties(Sequence::default(), element, &plain)?;
            }
            return Ok(!plain.is_empty());
        }
        let holdings = read.holdings(element, Period::ALWAYS)?;
        let has_plain = holdings
            .iter()
            .any(|it| !plain_in(&it.properties).is_empty());
        if has_plain {
            self.hold(Sequence::default(), element, &holdings)?;
        }
        Ok(has_plain)
    }

    /// Runs a write whose `change` is followed by sealing. That also seals values from before their declaration.
    pub(super) fn sealing(
        &self,
        element: ElementId,
        change: &dyn Fn(&mut ElementState) -> bool,
        write: impl FnOnce(&dyn Fn(&mut ElementState) -> bool) -> Result<()>,
    ) -> Result<()> {
        if !self.state.has_personal {
            return write(change);
        }
        // The key may be named only by the state of another valid time.
        let latest = self
            .has_stated_times()
            .then(|| self.latest(element))
            .transpose()?
            .flatten();
        let subject = RefCell::new(Vec::from_iter(
            latest.iter().flat_map(|it| keys_in(it.state())),
        ));
        let failure = OnceCell::new();
        write(&|state| {
            let before = state.clone();
            change(state);
            if let Err(error) = self.seal(element, Some(&before), &mut subject.borrow_mut(), state)
            {
                failure.get_or_init(|| error);
                *state = before.clone();
            }
            *state != before
        })?;
        failure.into_inner().map_or(Ok(()), Err)
    }

    /// Seals the first state of an element.
    pub(super) fn seal_new(&self, element: ElementId, state: &mut ElementState) -> Result<()> {
        match self.state.has_personal {
            true => self.seal(element, None, &mut Vec::new(), state),
            false => Ok(()),
        }
    }

    /// Seals states that an element gets as a whole, under the key that it has or had last.
    pub(super) fn seal_anew<'s>(
        &self,
        element: ElementId,
        states: impl IntoIterator<Item = &'s mut ElementState>,
    ) -> Result<()> {
        let mut states = Vec::from_iter(states);
        self.restore_markers(element, &mut states);
        if !self.state.has_personal {
            return Ok(());
        }
        let last = self.latest(element)?;
        let mut subject = Vec::from_iter(last.iter().flat_map(|it| keys_in(it.state())));
        // Without its labels, so that every personal value is noted.
        let before = last.map(|last| ElementState::Node {
            labels: Vec::new(),
            properties: last.state().properties().to_vec(),
        });
        let mut states = states.into_iter();
        states.try_for_each(|state| self.seal(element, before.as_ref(), &mut subject, state))
    }

    /// Puts the markers of an element back into states that were read through a view. A policy may test a redacted property, and
    /// a constraint may demand it.
    fn restore_markers(&self, element: ElementId, states: &mut [&mut ElementState]) {
        for redaction in self.state.replica.redactions.of_element(element) {
            for state in &mut *states {
                for key in redaction.keys_of(element) {
                    if state.property(*key).is_none() {
                        set_property(state.properties_mut(), *key, marker());
                    }
                }
            }
        }
    }

    fn seal(
        &self,
        element: ElementId,
        before: Option<&ElementState>,
        subject: &mut Vec<u64>,
        state: &mut ElementState,
    ) -> Result<()> {
        let (replica, trace) = (&self.state.replica, self.state.trace.load());
        let cipher = Cipher {
            graph: &self.state.graph,
            trace: trace.as_deref(),
        };
        let (catalog, earlier) = (
            replica.catalog.load(),
            before.map(sealed_in).unwrap_or_default(),
        );
        subject.extend(earlier.iter().map(|(_, sealed)| sealed.key_id));
        subject.dedup();
        let rules = catalog.rules_of(state);
        let declared = || rules.iter().filter(|rule| rule.kind == RuleKind::Personal);
        for rule in declared() {
            let key = rule.keys[0];
            let is_known = |value: &Value| {
                before.is_some_and(|it| {
                    rule.is_about(it)
                        && it.property(key) == Some(value)
                        && matches!(value, Value::Sealed(_))
                })
            };
            if let Some(value) = state.property(key).filter(|value| !is_known(value)) {
                let token = replica
                    .lookups
                    .token(rule.id, &cipher.open(key, value.clone())?);
                let mut row = token.row();
                row.extend_from_slice_copy(&place(element).1.to_be_bytes());
                self.state.sealed.lock().insert(row, true);
            }
        }
        // A value that replaces a sealed one is sealed too, even if the node has lost its label.
        let kept = earlier
            .iter()
            .filter(|(key, sealed)| !sealed.is_tombstone() && is_declared(&catalog, *key));
        for key in declared()
            .map(|rule| rule.keys[0])
            .chain(kept.map(|(key, _)| *key))
        {
            if let Some(value) = state
                .property(key)
                .filter(|value| !matches!(value, Value::Sealed(_)))
            {
                let sealed = cipher.seal(subject, key, value)?;
                set_property(state.properties_mut(), key, sealed);
            }
        }
        let has_key = |state: &ElementState| {
            state
                .properties()
                .iter()
                .any(|(_, it)| matches!(it, Value::Sealed(sealed) if !sealed.is_marker()))
        };
        if let Some(((key, _), key_id)) = earlier
            .iter()
            .find(|(key, _)| state.property(*key).is_none())
            .zip(subject.first())
            && !has_key(state)
        {
            let tombstone = Sealed {
                key_id: *key_id,
                ciphertext: Vec::new(),
            };
            set_property(
                state.properties_mut(),
                *key,
                Value::Sealed(Arc::new(tombstone)),
            );
        }
        Ok(())
    }

    /// Refuses a state with a sealed value that one of its rules would read.
    pub(super) fn check_sealed(
        &self,
        catalog: &Catalog,
        element: ElementId,
        state: &ElementState,
    ) -> Result<()> {
        for (key, _) in sealed_in(state) {
            let mut rules = catalog.rules_of(state).into_iter();
            if let Some(rule) = rules.find(|rule| reads_values(rule) && rule.keys.contains(&key)) {
                return Err(sealed_under(rule, key, element, &self.raw_read().catalog()));
            }
        }
        Ok(())
    }

    /// Checks that a new rule and those that there are would not have an index or a constraint read a sealed value.
    pub(super) fn check_personal_rule(
        &self,
        rule: &RuleDefinition,
        pending: &[SchemaChange],
        go_on: GoOn<'_>,
    ) -> Result<()> {
        let (catalog, is_personal) = (
            self.state.replica.catalog.load_full(),
            rule.kind == RuleKind::Personal,
        );
        if is_personal {
            Cipher {
                graph: &self.state.graph,
                trace: None,
            }
            .new_key()?;
            if self.state.replica.format() < CUSTODY_FORMAT
                && !self.state.graph.can_apply(CUSTODY_FORMAT)
            {
                return Err(GraphError::Personal(format!(
                    "personal properties need storage format {CUSTODY_FORMAT}, which a member does not allow yet"
                )));
            }
        }
        let others = catalog
            .all_rules()
            .map(Arc::as_ref)
            .chain(pending.iter().filter_map(SchemaChange::created));
        let others = Vec::from_iter(others.filter(|other| {
            let (personal, reader) = if is_personal {
                (rule, *other)
            } else {
                (*other, rule)
            };
            personal.kind == RuleKind::Personal
                && reads_values(reader)
                && reader.dropped.is_none()
                && reader.space() == personal.space()
                && reader.keys.contains(&personal.keys[0])
        }));
        let is_live = |other: &&&RuleDefinition| other.dropped.is_none();
        if let Some(other) = others
            .iter()
            .filter(is_live)
            .find(|other| other.targets.iter().any(|it| rule.targets.contains(it)))
        {
            return Err(GraphError::Personal(format!(
                "`{}` and `{}` are on the same property, but a personal property can have no index and no constraint other than NOT NULL; it is searched by equality without an index",
                rule.name, other.name
            )));
        }
        if others.is_empty() {
            return Ok(());
        }
        self.require_elements(&rule.targets);
        self.visit_elements(&rule.targets, go_on, &mut |element, record, _| {
            let state = record.state()?;
            let found = match is_personal {
                true => {
                    let reader = others.iter().find(|other| other.is_about(&state));
                    reader
                        .map(|reader| (*reader, rule.keys[0]))
                        .filter(|(_, key)| state.property(*key).is_some())
                }
                false => sealed_in(&state)
                    .into_iter()
                    .find(|(key, _)| rule.keys.contains(key))
                    .map(|(key, _)| (rule, key)),
            };
            match found {
                Some((reader, key)) => Err(sealed_under(
                    reader,
                    key,
                    element,
                    &self.raw_read().all_names(),
                )),
                None => Ok(ControlFlow::Continue(())),
            }
        })
    }
}

/// Whether a property is personal for any label or type.
fn is_declared(catalog: &Catalog, key: KeyId) -> bool {
    catalog
        .personal_rules()
        .any(|rule| rule.dropped.is_none() && rule.keys[0] == key)
}
