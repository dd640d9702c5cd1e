//! Filters that a scan applies by itself: comparisons of a property of what it finds with one value.
//!
//! The store makes them on the arrays of a whole block, and what is left goes on behind the filters. A scan begins as usual
//! and turns to this once its batches are full, so that a LIMIT wastes little. Where the store cannot, it goes on as usual.
//! The plan is the same either way, and so are the rows that PROFILE counts.

use std::cmp::Ordering;

use retrograph_graph::ids::{LabelId, TypeId};
use retrograph_graph::{Condition, ScanCursor};

use super::context::Context;
use super::expression::{eval_single, used};
use super::kept::is_steady;
use super::pipeline::{Flow, Rest};
use super::row_expander::{RowExpander, node_vector, relationship_vector};
use super::scan::known;
use super::scan_relationships::RelationshipScan;
use crate::base::error::QueryError;
use crate::plan::expression::Comparison;
use crate::plan::{Expression, Operator, Slot};

/// The filters behind a scan, as far as it can apply them.
pub(super) struct Pushdown {
    /// Where the scan puts what it finds.
    slot: Slot,
    /// One for each of the first steps behind it; known once they are needed.
    conditions: Option<Vec<Condition>>,
}

impl Pushdown {
    pub(super) const fn on(slot: Slot) -> Self {
        Self {
            slot,
            conditions: None,
        }
    }

    /// Pushes on the nodes of the next block of a label that pass the filters; none if they have to be drawn as usual.
    pub(super) fn nodes(
        &mut self,
        label: LabelId,
        (expander, row): (&RowExpander<'_>, u32),
        cursor: &mut ScanCursor,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Option<Flow>, QueryError> {
        let slot = self.slot;
        let Some(conditions) = self.conditions(expander, context, rest)? else {
            return Ok(None);
        };
        let Some(found) = context.read().select_label(label, conditions, cursor) else {
            return Ok(None);
        };
        let live = rest.live_behind(conditions.len());
        let mut batch = expander.repeated(row as usize, found.count(), live);
        if live.contains(&slot) {
            let mut ids = Vec::new();
            found.nodes(&mut ids);
            batch.set(slot, node_vector(ids, context.view));
        }
        context.tick(found.tested()[0])?;
        rest.push_past(found.tested(), context, batch).map(Some)
    }

    /// The same for the next block of relationships of some types, each in its direction.
    pub(super) fn relationships(
        &mut self,
        (scan, types): (&RelationshipScan, &[TypeId]),
        (expander, row): (&RowExpander<'_>, u32),
        cursor: &mut ScanCursor,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Option<Flow>, QueryError> {
        let Some(conditions) = self.conditions(expander, context, rest)? else {
            return Ok(None);
        };
        let read = context.read();
        let Some(found) = read.select_relationships(types, conditions, cursor) else {
            return Ok(None);
        };
        let live = rest.live_behind(conditions.len());
        let mut batch = expander.repeated(row as usize, found.count(), live);
        let needs_ends = live.contains(&scan.start) || live.contains(&scan.end);
        let (mut ids, mut starts, mut ends) = (Vec::new(), Vec::new(), Vec::new());
        if needs_ends || live.contains(&scan.relationship) {
            let both = needs_ends.then_some([&mut starts, &mut ends]);
            found.relationships(usize::MAX, &mut ids, both);
        }
        for (slot, vector) in [
            (scan.relationship, relationship_vector(ids, context.view)),
            (scan.end, node_vector(ends, context.view)),
            (scan.start, node_vector(starts, context.view)),
        ] {
            if live.contains(&slot) {
                batch.set(slot, vector);
            }
        }
        context.tick(found.tested()[0])?;
        rest.push_past(found.tested(), context, batch).map(Some)
    }

    /// The conditions, if there are any and it is their turn.
    fn conditions(
        &mut self,
        expander: &RowExpander<'_>,
        context: &mut Context<'_>,
        rest: &Rest<'_>,
    ) -> Result<Option<&[Condition]>, QueryError> {
        if !expander.is_between_full_batches() {
            return Ok(None);
        }
        if self.conditions.is_none() {
            let mut conditions = Vec::new();
            for step in rest.steps() {
                match self.condition(&step.operator, context)? {
                    Some(condition) => conditions.push(condition),
                    None => break,
                }
            }
            self.conditions = Some(conditions);
        }
        Ok(self.conditions.as_deref().filter(|all| !all.is_empty()))
    }

    fn condition(
        &self,
        operator: &Operator,
        context: &mut Context<'_>,
    ) -> Result<Option<Condition>, QueryError> {
        let Operator::Filter(Expression::Compare(comparison, left, right)) = operator else {
            return Ok(None);
        };
        let key_of = |expression: &Expression| match expression {
            Expression::Property(of, key) => match **of {
                Expression::Slot(slot) if slot == self.slot => context.key_in(context.view, key),
                _ => None,
            },
            _ => None,
        };
        let (key, comparison, value) = match (key_of(left), key_of(right)) {
            (Some(key), _) => (key, *comparison, right),
            (_, Some(key)) => (key, comparison.mirrored(), left),
            _ => return Ok(None),
        };
        let (side, or_equal) = match comparison {
            Comparison::Less => (Ordering::Less, false),
            Comparison::LessOrEqual => (Ordering::Less, true),
            Comparison::Equal => (Ordering::Equal, true),
            Comparison::GreaterOrEqual => (Ordering::Greater, true),
            Comparison::Greater => (Ordering::Greater, false),
            Comparison::NotEqual => return Ok(None),
        };
        if !used(value).is_empty() || !is_steady(value) {
            return Ok(None);
        }
        // What cannot be computed fails in the filter, if a row comes to it.
        let value = known(eval_single(value, context))?;
        Ok(value.map(|value| Condition {
            key,
            side,
            or_equal,
            value,
        }))
    }
}
