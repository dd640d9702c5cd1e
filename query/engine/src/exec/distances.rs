//! How far nodes are from the one at which trails have to end, so that a search leaves out the steps that cannot lead there.
//!
//! They are found breadth first from that end, and only with a part of the work that the search has done: so little is lost
//! where the end is the worse side to begin at. Conditions on steps are not asked, which makes no distance too long.

use std::collections::VecDeque;

use hashbrown::HashMap;
use retrograph_graph::ids::{Direction, NodeId, TypeId};

use super::context::Context;
use crate::base::error::QueryError;

/// A step from the end is taken for so many of the search.
const STEP_PRICE: u64 = 4;

/// A search of fewer steps is left alone.
const STEPS_MIN: u64 = 32;

/// What a node takes in table and queue.
const NODE_BYTES: usize = 64;

/// They take this part at most of the memory that the query has left.
const MEMORY_PART: usize = 4;

/// See the module.
#[derive(Default)]
pub(super) struct Distances {
    known: HashMap<NodeId, u32, foldhash::fast::RandomState>,
    /// The nodes whose neighbours are not known yet, nearest first.
    open: VecDeque<(NodeId, u32)>,
    /// The steps of the search that have not been made use of, and how many the next node is known to take.
    credit: u64,
    price: u64,
}

impl Distances {
    /// Turns to an end; what is known stays if it is the same.
    pub(super) fn aim_at(&mut self, end: NodeId) {
        if self.known.get(&end) != Some(&0) {
            *self = Self {
                price: STEPS_MIN,
                ..Self::default()
            };
            self.known.insert(end, 0);
            self.open.push_back((end, 0));
        }
    }

    /// Whether the end may be reached from a node by so many steps.
    pub(super) fn may_reach(&self, node: NodeId, steps: u32) -> bool {
        self.open.front().is_some_and(|(_, radius)| *radius < steps)
            || self
                .known
                .get(&node)
                .is_some_and(|distance| *distance <= steps)
    }

    /// Finds more, up to a radius, after so many steps of a search in a direction.
    pub(super) fn grow(
        &mut self,
        steps: usize,
        radius: u32,
        direction: Option<Direction>,
        types: &[TypeId],
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        self.credit += steps as u64;
        let direction = direction.map(Direction::reverse);
        while self.credit >= self.price
            && let Some(&(node, distance)) = self.open.front()
            && distance < radius
        {
            let mut degree = 1;
            for one in Direction::ALL
                .into_iter()
                .filter(|one| direction.is_none_or(|own| own == *one))
            {
                degree += context.read().degree(node, Some(one), types)?;
            }
            self.price = degree * STEP_PRICE;
            let Some(credit) = self.credit.checked_sub(self.price) else {
                break;
            };
            let bytes = (self.known.len() + degree as usize) * NODE_BYTES;
            if bytes > context.memory_left() / MEMORY_PART
                || context.charge_at_least("ExpandVariable", bytes).is_err()
            {
                self.price = u64::MAX;
                break;
            }
            context
                .read()
                .expand(node, direction, types, |next, _, _| {
                    if self.known.try_insert(next, distance + 1).is_ok() {
                        self.open.push_back((next, distance + 1));
                    }
                })?;
            self.open.pop_front();
            (self.credit, self.price) = (credit, 0);
            context.tick(degree as usize)?;
        }
        Ok(())
    }
}
