//! The steps that a search for paths may take from a node.

use std::iter::{once, zip};

use retrograph_graph::ids::{Direction, NodeId, RelationshipId, TypeId};
use smallvec::SmallVec;

use super::read_ahead::{List, ReadAhead};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::{eval, kernels, used};
use crate::exec::operators::expand::Exclusions;
use crate::exec::operators::expand::type_narrowing::narrowed;
use crate::exec::operators::scan::block_filters::Filters;
use crate::exec::row_expander::{node_vector, relationship_vector};
use crate::plan::Slot;
use crate::plan::operator::{Each, Walk};
use crate::plan::purity::is_movable_test;

/// Finds the relationships of nodes that a pattern allows.
pub(crate) struct Neighbours<'q> {
    /// None if no relationship can match, as none of the types exists or passes the tests.
    pub(crate) types: Option<Vec<TypeId>>,
    /// The same before the tests have narrowed them. A search weighs its ends by these, which decides among paths of one length.
    pub(super) planned_types: Option<Vec<TypeId>>,
    /// The tests with what they read of the row.
    each: SmallVec<(&'q Each, Vec<Slot>), 1>,
    exclusions: Exclusions<'q>,
    pub(crate) batch: &'q Batch,
}

/// A step: the node reached and the relationship that leads there.
pub(crate) type Step = (NodeId, RelationshipId);

impl<'q> Neighbours<'q> {
    pub(crate) fn new(
        walk: &Walk,
        each: &'q [Each],
        batch: &'q Batch,
        context: &mut Context<'_>,
    ) -> Result<Self, QueryError> {
        let planned_types = context.types(&walk.types);
        let mut types = planned_types.clone();
        for (at, own) in each.iter().enumerate() {
            if !own.is_node && each[..at].iter().all(|it| is_movable_test(&it.test)) {
                types = narrowed(types, once(&own.test), &Filters::on(own.item), context)?;
            }
        }
        let each = each.iter().map(|each| {
            let mut slots = used(&each.test);
            slots.retain(|used| *used != each.item);
            (each, slots)
        });
        Ok(Self {
            types,
            planned_types,
            each: each.collect(),
            exclusions: Exclusions::new(walk, batch),
            batch,
        })
    }

    /// Appends the steps from a node to `steps`.
    pub(crate) fn of(
        &self,
        node: NodeId,
        row: usize,
        direction: Option<Direction>,
        steps: &mut Vec<Step>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        self.between(node, None, row, direction, steps, context)
    }

    /// The same to one node only, if that is given.
    pub(super) fn between(
        &self,
        node: NodeId,
        other: Option<NodeId>,
        row: usize,
        direction: Option<Direction>,
        steps: &mut Vec<Step>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let Some(types) = &self.types else {
            return Ok(());
        };
        let before = steps.len();
        let add = |neighbour, id, _| steps.push((neighbour, id));
        match other {
            Some(other) => context
                .read()
                .expand_into(node, direction, types, other, add)?,
            None => context.read().expand(node, direction, types, add)?,
        }
        self.keep_allowed(row, steps, before, context)
    }

    /// The list of a node, if it is read together with those of later ones. Both directions are merged node by node anyway.
    pub(crate) fn listed<'l>(
        &self,
        ahead: &'l mut ReadAhead,
        (node, later): (NodeId, impl Iterator<Item = NodeId>),
        direction: Option<Direction>,
        context: &Context<'_>,
    ) -> Result<Option<List<'l>>, QueryError> {
        match direction.zip(self.types.as_deref()) {
            Some(wanted) => ahead.list(node, later, wanted, context.read()),
            None => Ok(None),
        }
    }

    /// Appends the steps of a list that has been read.
    pub(crate) fn among(
        &self,
        (neighbours, relationships): List<'_>,
        row: usize,
        steps: &mut Vec<Step>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let before = steps.len();
        steps.extend(zip(neighbours, relationships).map(|(node, id)| (*node, *id)));
        self.keep_allowed(row, steps, before, context)
    }

    /// Keeps those of the steps from a place on that a row may take.
    fn keep_allowed(
        &self,
        row: usize,
        steps: &mut Vec<Step>,
        before: usize,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        if steps.len() == before {
            return context.pass(0);
        }
        let excluded = self.exclusions.of(row);
        if !excluded.is_empty() {
            let used = steps.extract_if(before.., |(_, id)| excluded.contains(id));
            used.for_each(drop);
        }
        context.pass(steps.len() - before)?;
        for (each, slots) in &self.each {
            if steps.len() == before {
                break;
            }
            let mut inner = self.batch.row(row, slots);
            inner.rows = steps.len() - before;
            let (found, view) = (steps[before..].iter(), context.view);
            let looked_at = match each.is_node {
                true => node_vector(found.map(|(node, _)| *node).collect(), view),
                false => relationship_vector(found.map(|(_, id)| *id).collect(), view),
            };
            inner.set(each.item, looked_at);
            let keep = eval(&each.test, &inner, context)?;
            kernels::selected(&keep, inner.rows)?.retain_from(steps, before);
        }
        Ok(())
    }

    /// Whether a node may be on a walk; asked of those where walks begin.
    pub(crate) fn admits(
        &self,
        node: NodeId,
        row: usize,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        for (each, slots) in self.each.iter().filter(|(each, _)| each.is_node) {
            let mut inner = self.batch.row(row, slots);
            inner.set(each.item, node_vector(vec![node], context.view));
            let keep = eval(&each.test, &inner, context)?;
            if kernels::ternary(&keep, 0)? != Some(true) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
