//! What there is, checked against a constraint to be created.
//!
//! Every element that the constraint is about is looked at once, in the order of ids. Of unique values
//! only hashes are kept: the few elements whose hash has come before are compared with those before
//! them, in another pass. Whoever creates the constraint is asked all along whether to go on, and told
//! of the memory that is taken.

use std::hash::BuildHasher;
use std::ops::ControlFlow;
use std::sync::atomic::Ordering;

use foldhash::quality::RandomState;
use foldhash::{HashMap, HashSet};

use super::footprint::fact;
use super::rules::{check_alone, check_length, not_unique};
use super::{Result, Transaction};
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, RelationshipId};
use crate::schema::index::{RuleDefinition, Target};
use crate::store::encoding::record::RecordRef;
use crate::store::rows::Key;
use crate::valid_time::timeline::{Period, said_in};

/// Asked whether a check may go on, for each element once, with the bytes that it takes from now on.
pub type GoOn<'a> = &'a mut dyn FnMut(usize) -> bool;

/// What one unique value takes: its hash, and the room that a growing table leaves.
const BYTES_PER_VALUE: usize = 24;

/// Hashes of the values that have come by.
#[derive(Default)]
struct Hashes {
    seen: HashSet<u64>,
    hasher: RandomState,
}

impl Hashes {
    /// Whether a value, or another one of its hash, has come by.
    fn note(&mut self, value: &[u8], go_on: GoOn<'_>) -> Result<bool> {
        let is_new = self.seen.insert(self.hasher.hash_one(value));
        if is_new {
            ask(go_on, BYTES_PER_VALUE)?;
        }
        Ok(!is_new)
    }
}

fn ask(go_on: GoOn<'_>, bytes: usize) -> Result<()> {
    match go_on(bytes) {
        true => Ok(()),
        false => Err(GraphError::Interrupted),
    }
}

/// What is done with each element.
type Visit<'a> = &'a mut dyn FnMut(ElementId, &RecordRef<'_>, GoOn<'_>) -> Result<ControlFlow<()>>;

impl Transaction {
    /// Has the commit fail if another changes the elements of some labels or types.
    pub(super) fn require_elements(&self, targets: &[Target]) {
        for target in targets {
            match target {
                Target::Label(label) => {
                    self.require(fact::label(*label));
                    self.require(fact::all_node_records());
                }
                Target::Type(type_id) => {
                    self.require(fact::relationships(Some(*type_id)));
                    self.require(fact::all_relationship_records());
                }
            }
        }
    }

    /// Checks the elements there are against a rule to be.
    pub(super) fn check_existing_elements(
        &self,
        rule: &RuleDefinition,
        go_on: GoOn<'_>,
    ) -> Result<()> {
        self.require_elements(&rule.targets);
        if self.has_stated_times() {
            return self.check_existing_at_times(rule, go_on);
        }
        let names = || self.raw_read().catalog();
        let row_of = |element: ElementId, record: &RecordRef<'_>| -> Result<Option<Key>> {
            Ok(rule.rows_of_record(element, record)?.into_iter().next())
        };
        let mut hashes = Hashes::default();
        self.visit_elements(&rule.targets, go_on, &mut |element, record, go_on| {
            let values = rule.keys.iter().map(|key| record.property(*key));
            let values = values.collect::<std::result::Result<Vec<_>, _>>()?;
            let property = |key: KeyId| {
                let at = rule.keys.iter().position(|known| *known == key)?;
                values[at].clone()
            };
            check_alone(rule, element, &names, property)?;
            let row = match rule.kind.is_unique() {
                true => row_of(element, record)?,
                false => None,
            };
            if let Some(row) = row {
                check_length(rule, element, &names, &row)?;
                let of_value = &row[..row.len() - 8];
                if hashes.note(of_value, go_on)?
                    && let Some(existing) =
                        self.find_same(&rule.targets, element, of_value, go_on, &row_of)?
                {
                    return Err(not_unique(rule, element, existing, &names, property));
                }
            }
            Ok(ControlFlow::Continue(()))
        })
    }

    /// The same for each period that the current records speak of: a value may be had by one element after another.
    fn check_existing_at_times(&self, rule: &RuleDefinition, go_on: GoOn<'_>) -> Result<()> {
        let counted = match self.state.spares_past.load(Ordering::Relaxed) {
            true => Period::since(self.state.began()),
            false => Period::ALWAYS,
        };
        let names = || self.raw_read().catalog();
        let mut values = HashMap::<Key, Vec<(Period, ElementId)>>::default();
        self.visit_elements(&rule.targets, go_on, &mut |element, record, go_on| {
            for (piece, state) in said_in(record, self.state.replica.version_time(record.from())?)?
            {
                let (Some(piece), Some(state)) = (piece.meet(&counted), state) else {
                    continue;
                };
                let property = |key| state.property(key).cloned();
                check_alone(rule, element, &names, property)?;
                for row in rule
                    .rows_of_state(element, &state)
                    .into_iter()
                    .filter(|_| rule.kind.is_unique())
                {
                    check_length(rule, element, &names, &row)?;
                    let holders = values.entry(Key::from(&row[..row.len() - 8])).or_default();
                    let clash = holders
                        .iter()
                        .find(|(own, other)| *other != element && own.meet(&piece).is_some());
                    if let Some((_, other)) = clash {
                        return Err(not_unique(rule, element, *other, &names, property));
                    }
                    match holders.last_mut() {
                        Some((last, own)) if *own == element && last.to == Some(piece.from) => {
                            last.to = piece.to
                        }
                        _ => {
                            holders.push((piece, element));
                            ask(go_on, 4 * BYTES_PER_VALUE + row.len())?;
                        }
                    }
                }
            }
            Ok(ControlFlow::Continue(()))
        })
    }

    /// Another element whose row has the same value.
    fn find_same(
        &self,
        targets: &[Target],
        element: ElementId,
        of_value: &[u8],
        go_on: GoOn<'_>,
        row_of: &dyn Fn(ElementId, &RecordRef<'_>) -> Result<Option<Key>>,
    ) -> Result<Option<ElementId>> {
        let mut existing = None;
        self.visit_elements(targets, go_on, &mut |other, record, _| {
            if other != element
                && let Some(row) = row_of(other, record)?
                && row[..row.len() - 8] == *of_value
            {
                existing = Some(other);
                return Ok(ControlFlow::Break(()));
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(existing)
    }

    /// Visits the elements of the view with a label or of a type.
    pub(super) fn visit_elements(
        &self,
        targets: &[Target],
        go_on: GoOn<'_>,
        visit: Visit<'_>,
    ) -> Result<()> {
        let stored = self.state.replica.stored(self.state.view);
        let mut types = Vec::new();
        for target in targets {
            let label = match target {
                Target::Label(label) => *label,
                Target::Type(type_id) => {
                    types.push(*type_id);
                    continue;
                }
            };
            stored.scan_label(label, &mut |node, record| {
                ask(go_on, 0)?;
                visit(node, record, go_on)
            })?;
        }
        if types.is_empty() {
            return Ok(());
        }
        let first = RelationshipId(0);
        stored.scan_elements(first.into(), &mut |element, record| {
            let Some((found, ..)) = record.ends() else {
                return Ok(ControlFlow::Break(()));
            };
            ask(go_on, 0)?;
            let is_about = types.contains(&found);
            if is_about && visit(element, record, go_on)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
            Ok(ControlFlow::Continue(()))
        })
    }
}
