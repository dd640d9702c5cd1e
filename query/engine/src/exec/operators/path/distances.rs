//! How far nodes are from the one at which paths have to end, so that a search leaves out the steps that cannot lead there.
//!
//! They are found breadth first from that end, and only with a part of the work that searches have done: so little is lost
//! where the end is the worse side to begin at. They are kept while rows have the same end. Conditions on steps are not asked,
//! which makes no distance too long.
//!
//! Where the end is not bound but filtered, they are to the nearest node that passes. Those are scanned for, once searches have
//! done more work than that.

use std::collections::VecDeque;

use hashbrown::HashMap;
use retrograph_graph::ids::{Direction, LabelId, NodeId, TypeId};
use retrograph_graph::{ScanCursor, ViewStamp};

use crate::base::error::QueryError;
use crate::exec::batch::BATCH_ROWS_MAX;
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::hash::id_set::IdSet;
use crate::exec::operators::scan::node_filters::passing;
use crate::plan::operator::Walk;
use crate::plan::{Expression, Slot};
use crate::rules::Rule;

/// A step from the end is taken for so many of a search.
const STEP_PRICE: u64 = 4;

/// Looking for the relationships of a node takes about as long as so many steps.
pub(super) const LOOKUP_STEPS: u64 = 8;

/// A search of fewer steps is left alone.
const STEPS_MIN: u64 = 32;

/// Filters that pass more than this part of the nodes leave out too little.
const ENDS_PART_MAX: u64 = 8;

/// What a node takes in table and queue.
const NODE_BYTES: usize = 64;

/// The steps that a pattern may take.
#[derive(Clone, Copy)]
pub(crate) struct Steps<'t> {
    pub(crate) direction: Option<Direction>,
    /// Empty for all.
    pub(crate) types: &'t [TypeId],
    /// How many at most.
    pub(crate) max: u32,
}

/// See the module.
#[derive(Default)]
pub(crate) struct Distances {
    /// To which node they are, by steps in which direction, and in which view.
    aim: Option<(Option<NodeId>, Option<Direction>, ViewStamp)>,
    /// Where an end goes that is not bound, and what it must meet; and whether those that do are still unknown.
    filters: Option<(Slot, Vec<Expression>)>,
    lacks_ends: bool,
    known: HashMap<NodeId, u32, foldhash::fast::RandomState>,
    /// The nodes whose neighbours are not known yet, nearest first.
    open: VecDeque<(NodeId, u32)>,
    /// The steps of searches that have not been made use of, and how many the next node is known to take.
    credit: u64,
    price: u64,
    /// The start of the last pair that was to be connected, and the nodes that its search came to.
    last_start: Option<NodeId>,
    seen: IdSet,
    charged: usize,
}

impl Distances {
    /// Lends those of a walk, if its end is bound or has filters.
    pub(crate) fn lend<'a, T>(
        walk: &Walk,
        filters: &[&Expression],
        context: &mut Context<'a>,
        work: impl FnOnce(Option<&mut Self>, &mut Context<'a>) -> T,
    ) -> T {
        if !walk.into && filters.is_empty() || !context.rules.allows(Rule::DistancePruning) {
            return work(None, context);
        }
        let mut distances = context
            .memo()
            .distances
            .remove(&address(walk))
            .unwrap_or_else(|| Self {
                filters: (!walk.into)
                    .then(|| (walk.to, filters.iter().copied().cloned().collect())),
                ..Self::default()
            });
        let done = work(Some(&mut distances), context);
        context.memo().distances.insert(address(walk), distances);
        done
    }

    /// Turns to an end, or to those of the filters.
    pub(super) fn aim_at(
        &mut self,
        end: Option<NodeId>,
        steps: Steps<'_>,
        context: &mut Context<'_>,
    ) {
        let aim = Some((end, steps.direction, context.read().stamp()));
        if self.aim != aim {
            context.resize_memo(&mut self.charged, 0);
            (self.aim, self.credit, self.price) = (aim, 0, context.rules.threshold(STEPS_MIN, 0));
            self.begin_at(end.as_slice());
            self.lacks_ends = end.is_none();
        }
    }

    fn begin_at(&mut self, ends: &[NodeId]) {
        self.open = ends.iter().map(|end| (*end, 0)).collect();
        self.known = self.open.iter().copied().collect();
    }

    /// The label that the first filter demands.
    fn label(&self) -> Option<LabelId> {
        match self.filters.as_ref()?.1.first()? {
            Expression::HasLabels(of, labels) if matches!(**of, Expression::Slot(_)) => {
                labels.first()?.id
            }
            _ => None,
        }
    }

    /// Scans for the nodes that pass the filters, if that is paid for. If they are too many, or one fails, there will be no distances.
    fn find_ends(&mut self, context: &mut Context<'_>) -> Result<(), QueryError> {
        let label = self.label();
        let count = context.read().estimate_nodes(label);
        let most = context.read().estimate_nodes(None) / ENDS_PART_MAX;
        self.price = count * STEP_PRICE;
        let (Some(credit), Some((slot, filters))) =
            (self.credit.checked_sub(self.price), &self.filters)
        else {
            return Ok(());
        };
        self.price = u64::MAX;
        let (mut cursor, mut ends) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            let mut nodes = Vec::new();
            match label {
                Some(label) => {
                    context
                        .read()
                        .scan_label(label, &mut cursor, BATCH_ROWS_MAX, &mut nodes)?
                }
                None => context
                    .read()
                    .scan_nodes(&mut cursor, BATCH_ROWS_MAX, &mut nodes)?,
            }
            context.tick(nodes.len())?;
            match passing(*slot, nodes, filters, context)? {
                Some(more) if (ends.len() + more.len()) as u64 <= most => ends.extend(more),
                _ => return Ok(()),
            }
        }
        if context.resize_memo(&mut self.charged, ends.len() * NODE_BYTES) {
            self.begin_at(&ends);
            (self.lacks_ends, self.credit, self.price) = (false, credit, 0);
        }
        Ok(())
    }

    /// Whether the end may be reached from a node by so many steps.
    pub(super) fn may_reach(&self, node: NodeId, left: u32) -> bool {
        self.lacks_ends
            || self.open.front().is_some_and(|(_, radius)| *radius < left)
            || self.does_reach(node, left)
    }

    fn does_reach(&self, node: NodeId, left: u32) -> bool {
        self.known
            .get(&node)
            .is_some_and(|distance| *distance <= left)
    }

    /// Whether any steps lead from a node to another. The distances are to the one that rows have in common.
    pub(super) fn connect(
        &mut self,
        mut start: NodeId,
        mut end: NodeId,
        mut steps: Steps<'_>,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        if self.last_start.replace(start) == Some(start) && self.known.get(&end) != Some(&0) {
            (start, end, steps.direction) = (end, start, steps.direction.map(Direction::reverse));
        }
        self.aim_at(Some(end), steps, context);
        self.seen.clear();
        let mut open = VecDeque::from([(start, steps.max)]);
        let mut is_found = self.does_reach(start, steps.max);
        while !is_found && let Some((node, left)) = open.pop_front() {
            if left == 0 || !self.may_reach(node, left) {
                continue;
            }
            let mut passed = 0;
            context
                .read()
                .expand(node, steps.direction, steps.types, |next, _, _| {
                    passed += 1;
                    is_found |= self.does_reach(next, left - 1);
                    if !is_found && self.may_reach(next, left - 1) && self.seen.insert(next.0) {
                        open.push_back((next, left - 1));
                    }
                })?;
            context.pass(passed)?;
            context.charge_at_least(
                "ExpandVariable",
                self.seen.bytes() + open.len() * size_of::<(NodeId, u32)>(),
            )?;
            self.grow(passed, steps, context)?;
        }
        Ok(is_found)
    }

    /// Finds more of them, after a search has passed so many relationships of a node.
    pub(crate) fn grow(
        &mut self,
        passed: usize,
        steps: Steps<'_>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        self.credit += LOOKUP_STEPS + passed as u64;
        if self.lacks_ends && self.credit >= self.price {
            self.find_ends(context)?;
        }
        let direction = steps.direction.map(Direction::reverse);
        while self.credit >= self.price
            && let Some(&(node, distance)) = self.open.front()
            && distance < steps.max
        {
            let mut degree = 0;
            for one in direction
                .as_ref()
                .map_or(&Direction::ALL[..], std::slice::from_ref)
            {
                degree += context.read().degree(node, Some(*one), steps.types)?;
            }
            self.price = (LOOKUP_STEPS + degree) * context.rules.threshold(STEP_PRICE, 1);
            let Some(credit) = self.credit.checked_sub(self.price) else {
                break;
            };
            if !context.resize_memo(
                &mut self.charged,
                (self.known.len() + degree as usize) * NODE_BYTES,
            ) {
                self.price = u64::MAX;
                break;
            }
            context
                .read()
                .expand(node, direction, steps.types, |next, _, _| {
                    if self.known.try_insert(next, distance + 1).is_ok() {
                        self.open.push_back((next, distance + 1));
                    }
                })?;
            context.rules.note(Rule::DistancePruning);
            self.open.pop_front();
            (self.credit, self.price) = (credit, 0);
            context.pass(degree as usize)?;
        }
        Ok(())
    }
}
