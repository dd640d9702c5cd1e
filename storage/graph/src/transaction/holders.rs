//! Unique values where times were stated: a value may have many *holders*, but no two at one instant.
//!
//! A value is the start of a row of a rule, all but its element.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};

use super::valid::Latest;
use super::{Result, Transaction};
use crate::ids::{ElementId, IndexId, Version};
use crate::schema::index::RuleDefinition;
use crate::store::rows::{Key, prefix_end};
use crate::valid_time::timeline::{Held, Period};

/// An element is compared with each other holder while there are no more.
const HOLDERS_FEW: usize = 4;

/// What one check has found out.
#[derive(Default)]
pub(super) struct Holders {
    /// The values with many holders that it has come to. From the second time on, each has those of them that have it beside another.
    overlaps: HashMap<Key, Option<HashSet<ElementId>>>,
    /// For rules, whether any of their rows has ever ended.
    have_ended: HashMap<IndexId, bool>,
}

/// Whether an element has a value with some properties.
fn has(
    rule: &RuleDefinition,
    value: &[u8],
    (element, like): (ElementId, &Latest),
    held: &Held,
) -> bool {
    held.as_ref().is_some_and(|held| {
        let rows = rule.rows_of_state(element, &like.state().with(held.to_vec()));
        rows.iter().any(|row| row[..row.len() - 8] == *value)
    })
}

impl Transaction {
    /// Another element that has a value while the transaction says that one has it.
    pub(super) fn holder_beside(
        &self,
        rule: &RuleDefinition,
        value: &[u8],
        element: ElementId,
        known: &mut Holders,
    ) -> Result<Option<ElementId>> {
        if let Some(overlaps) = known.overlaps.get_mut(value) {
            let overlapping = match overlaps {
                Some(overlapping) => overlapping,
                None => overlaps.insert(self.overlapping(rule, value)?),
            };
            if !overlapping.contains(&element) {
                return Ok(None);
            }
        }
        let has_ended = match known.have_ended.entry(rule.id) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(place) => {
                let stored = self.state.replica.stored(self.state.view);
                *place.insert(stored.has_ended_rows(&rule.set())?)
            }
        };
        let first = match has_ended {
            true => self.speaks_since(element)?,
            false => None,
        };
        let holders = self.holders(rule, value, first)?;
        if holders.len() > HOLDERS_FEW {
            known.overlaps.entry(Key::from(value)).or_default();
        }
        for other in holders {
            if other != element && self.have_at_once(rule, value, element, other)? {
                return Ok(Some(other));
            }
        }
        Ok(None)
    }

    /// The versions since which other elements may have had a value at a time of which the transaction speaks; `None` if
    /// it speaks of none before its view.
    fn speaks_since(&self, element: ElementId) -> Result<Option<Version>> {
        let held = self.said(element)?.into_iter();
        let first = held.filter(|(_, held)| held.is_some());
        let Some(first) = first.map(|(piece, _)| piece.from).min() else {
            return Ok(None);
        };
        let version = self.state.replica.version_or_zero(first)?;
        Ok((version == Version(0) || version < self.state.view).then_some(version))
    }

    /// The elements that may have had a value since a version, or in the view, ascending.
    fn holders(
        &self,
        rule: &RuleDefinition,
        value: &[u8],
        first: Option<Version>,
    ) -> Result<Vec<ElementId>> {
        let (set, end, mut holders) = (rule.set(), prefix_end(value), Vec::new());
        let (lower, upper) = (&value[set.prefix.len()..], &end[set.prefix.len()..]);
        let (replica, view) = (&self.state.replica, self.state.view);
        if let Some(first) = first {
            (replica.stored(view)).set_since(first, &set, lower, Some(upper), &mut |rest| {
                holders.push(rule.element_of(rest)?);
                Ok(())
            })?;
        } else {
            replica.having(rule, value, view, |holder| {
                holders.push(holder);
                false
            })?;
        }
        let overlay = self.state.overlay.read();
        for candidate in overlay.values.range(Key::from(value)..end) {
            holders.push(rule.element_of(&candidate)?);
        }
        holders.sort_unstable();
        holders.dedup();
        Ok(holders)
    }

    /// Whether two elements have a value at the same instant, of which the transaction speaks for the first.
    fn have_at_once(
        &self,
        rule: &RuleDefinition,
        value: &[u8],
        element: ElementId,
        other: ElementId,
    ) -> Result<bool> {
        let (Some(of_element), Some(of_other)) = (self.latest(element)?, self.latest(other)?)
        else {
            return Ok(false);
        };
        let draft = of_other.draft()?;
        for (piece, held) in self.said(element)? {
            let is_had = |(_, held)| has(rule, value, (other, &of_other), held);
            if has(rule, value, (element, &of_element), &held)
                && self.held(other, &draft, piece)?.within(piece).any(is_had)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The holders of a value that have it at some instant beside another.
    fn overlapping(&self, rule: &RuleDefinition, value: &[u8]) -> Result<HashSet<ElementId>> {
        let mut periods = Vec::new();
        for holder in self.holders(rule, value, Some(Version(0)))? {
            if let Some(latest) = self.latest(holder)? {
                let steps = self.held(holder, &latest.draft()?, Period::ALWAYS)?;
                let own = steps
                    .pieces()
                    .filter(|(_, held)| has(rule, value, (holder, &latest), held));
                periods.extend(own.map(|(period, _)| (period, holder)));
            }
        }
        periods.sort_unstable_by_key(|(period, _)| period.from);
        // Of the periods so far, the one that ends last.
        let (mut overlapping, mut last) = (HashSet::new(), None::<(Period, ElementId)>);
        for (period, holder) in periods {
            if let Some((before, other)) = last.filter(|(last, _)| last.contains(period.from)) {
                overlapping.extend([holder, other]);
                if before.meet(&period) == Some(period) {
                    continue;
                }
            }
            last = Some((period, holder));
        }
        Ok(overlapping)
    }
}
