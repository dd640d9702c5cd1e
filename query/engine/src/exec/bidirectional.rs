//! Breadth-first search from both ends of a path.
//!
//! The side with the smaller frontier goes one level further until a node is known to both. The
//! levels are complete, so the first level on which the sides meet gives the length, and every
//! shortest path passes exactly one of the nodes met there. Each node keeps the steps by which it was
//! first reached (all of them for allShortestPaths).

use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use retrograph_graph::ids::{NodeId, RelationshipId};
use smallvec::SmallVec;

use super::context::Context;
use super::trail::Step;
use crate::base::error::QueryError;

/// Finds the steps from a node, along the path or against it.
pub(crate) trait Adjacent {
    /// Appends them to `steps`.
    fn of(
        &self,
        node: NodeId,
        is_backward: bool,
        steps: &mut Vec<Step>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError>;
}

/// How a node was reached from one side.
struct Reached {
    depth: u32,
    /// The nodes before it and the relationships from there.
    parents: SmallVec<[Step; 1]>,
}

/// The search from one side.
#[derive(Default)]
struct Side {
    reached: HashMap<NodeId, Reached, foldhash::fast::RandomState>,
    frontier: Vec<NodeId>,
    depth: u32,
}

impl Side {
    fn begin(&mut self, node: NodeId) {
        self.reached.clear();
        self.frontier.clear();
        self.frontier.push(node);
        self.depth = 0;
        self.reached.insert(
            node,
            Reached {
                depth: 0,
                parents: SmallVec::new(),
            },
        );
    }

    /// Goes one level further; the new frontier is what was reached. Returns those of its nodes that the other side knows;
    /// if one path is wanted, it stops at the first.
    fn advance(
        &mut self,
        other: &Self,
        is_backward: bool,
        wants_all: bool,
        adjacent: &dyn Adjacent,
        context: &mut Context<'_>,
    ) -> Result<Vec<NodeId>, QueryError> {
        let mut met = Vec::new();
        let frontier = std::mem::take(&mut self.frontier);
        self.depth += 1;
        let depth = self.depth;
        let mut steps = Vec::new();
        for node in frontier {
            steps.clear();
            adjacent.of(node, is_backward, &mut steps, context)?;
            for &(neighbour, id) in &steps {
                match self.reached.entry(neighbour) {
                    Entry::Vacant(place) => {
                        let parents = SmallVec::from_buf([(node, id)]);
                        place.insert(Reached { depth, parents });
                        self.frontier.push(neighbour);
                        met.extend(other.reached.contains_key(&neighbour).then_some(neighbour));
                    }
                    Entry::Occupied(mut known) if wants_all && known.get().depth == depth => {
                        known.get_mut().parents.push((node, id));
                    }
                    Entry::Occupied(_) => {}
                }
            }
            if !wants_all && !met.is_empty() {
                met.truncate(1);
                break;
            }
        }
        let bytes = self.reached.len() * (size_of::<Reached>() + size_of::<NodeId>());
        context.charge_at_least("ShortestPath", bytes)?;
        Ok(met)
    }

    /// The relationships of all (or one of the) ways from the origin of this side to a node, from
    /// the node backwards.
    fn ways(&self, node: NodeId, wants_all: bool) -> Vec<Vec<RelationshipId>> {
        let mut done = Vec::new();
        let mut open = vec![(node, Vec::new())];
        while let Some((node, way)) = open.pop() {
            let Some(reached) = self.reached.get(&node) else {
                continue;
            };
            if reached.depth == 0 {
                done.push(way);
                continue;
            }
            let count = if wants_all { reached.parents.len() } else { 1 };
            for &(parent, id) in reached.parents.iter().take(count).rev() {
                let mut way = way.clone();
                way.push(id);
                open.push((parent, way));
            }
        }
        done
    }
}

/// A search from both sides; it keeps its memory from one pair of nodes to the next.
#[derive(Default)]
pub(crate) struct BidirectionalSearch {
    forward: Side,
    backward: Side,
}

impl BidirectionalSearch {
    /// One of the shortest paths between two different nodes, or all of them, of at most `max`
    /// relationships.
    pub(crate) fn search(
        &mut self,
        (from, to): (NodeId, NodeId),
        max: u32,
        wants_all: bool,
        adjacent: &dyn Adjacent,
        context: &mut Context<'_>,
    ) -> Result<Vec<Vec<RelationshipId>>, QueryError> {
        self.forward.begin(from);
        self.backward.begin(to);
        meet(
            max,
            wants_all,
            adjacent,
            &mut self.forward,
            &mut self.backward,
            context,
        )
    }
}

fn meet(
    max: u32,
    all: bool,
    adjacent: &dyn Adjacent,
    forward: &mut Side,
    backward: &mut Side,
    context: &mut Context<'_>,
) -> Result<Vec<Vec<RelationshipId>>, QueryError> {
    while forward.depth + backward.depth < max
        && !forward.frontier.is_empty()
        && !backward.frontier.is_empty()
    {
        let met = match forward.frontier.len() <= backward.frontier.len() {
            true => forward.advance(backward, false, all, adjacent, context)?,
            false => backward.advance(forward, true, all, adjacent, context)?,
        };
        if met.is_empty() {
            continue;
        }
        let mut paths = Vec::new();
        for node in met {
            let ends = backward.ways(node, all);
            for mut begin in forward.ways(node, all) {
                begin.reverse();
                for end in &ends {
                    context.tick(1)?;
                    paths.push(begin.iter().chain(end).copied().collect());
                }
            }
        }
        return Ok(paths);
    }
    Ok(Vec::new())
}
