//! How far nodes are from the one at which paths have to end, so that a search leaves out the steps that cannot lead there.
//!
//! They are found breadth first from that end, and only with a part of the work that searches have done: so little is lost
//! where the end is the worse side to begin at. They are kept while rows have the same end. Conditions on steps are not asked,
//! which makes no distance too long.

use std::collections::VecDeque;

use hashbrown::HashMap;
use retrograph_graph::ViewStamp;
use retrograph_graph::ids::{Direction, NodeId, TypeId};

use super::context::Context;
use super::id_set::IdSet;
use super::memo::address;
use crate::base::error::QueryError;
use crate::plan::operator::Walk;

/// A step from the end is taken for so many of a search.
const STEP_PRICE: u64 = 4;

/// Looking for the relationships of a node takes about as long as so many steps.
const LOOKUP_STEPS: u64 = 8;

/// A search of fewer steps is left alone.
const STEPS_MIN: u64 = 32;

/// What a node takes in table and queue.
const NODE_BYTES: usize = 64;

/// The steps that a pattern may take.
#[derive(Clone, Copy)]
pub(super) struct Steps<'t> {
    pub(super) direction: Option<Direction>,
    /// Empty for all.
    pub(super) types: &'t [TypeId],
    /// How many at most.
    pub(super) max: u32,
}

/// See the module.
#[derive(Default)]
pub(super) struct Distances {
    /// To which node they are, by steps in which direction, and in which view.
    aim: Option<(NodeId, Option<Direction>, ViewStamp)>,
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
    /// Lends those of a walk, if its end is bound.
    pub(super) fn lend<'a, T>(
        walk: &Walk,
        context: &mut Context<'a>,
        work: impl FnOnce(Option<&mut Self>, &mut Context<'a>) -> T,
    ) -> T {
        if !walk.into {
            return work(None, context);
        }
        let mut distances = context
            .memo()
            .distances
            .remove(&address(walk))
            .unwrap_or_default();
        let done = work(Some(&mut distances), context);
        context.memo().distances.insert(address(walk), distances);
        done
    }

    /// Turns to an end.
    pub(super) fn aim_at(&mut self, end: NodeId, steps: Steps<'_>, context: &mut Context<'_>) {
        let aim = Some((end, steps.direction, context.read().stamp()));
        if self.aim != aim {
            context.resize_memo(&mut self.charged, 0);
            (self.aim, self.credit, self.price) = (aim, 0, STEPS_MIN);
            self.known = HashMap::from_iter([(end, 0)]);
            self.open = VecDeque::from([(end, 0)]);
        }
    }

    /// Whether the end may be reached from a node by so many steps.
    pub(super) fn may_reach(&self, node: NodeId, left: u32) -> bool {
        self.open.front().is_some_and(|(_, radius)| *radius < left) || self.does_reach(node, left)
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
        self.aim_at(end, steps, context);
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
    pub(super) fn grow(
        &mut self,
        passed: usize,
        steps: Steps<'_>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        self.credit += LOOKUP_STEPS + passed as u64;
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
            self.price = (LOOKUP_STEPS + degree) * STEP_PRICE;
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
            self.open.pop_front();
            (self.credit, self.price) = (credit, 0);
            context.pass(degree as usize)?;
        }
        Ok(())
    }
}
