//! Breadth-first search from both ends of a path.
//!
//! The side with the smaller frontier goes one level further until a node is known to both. The
//! levels are complete, so the first level on which the sides meet gives the length, and every
//! shortest path passes exactly one of the nodes met there. Each node keeps the steps by which it was
//! first reached (all of them for allShortestPaths). A small frontier may have a hub, so it waits if the other one has fewer relationships.

use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use retrograph_graph::ids::{Direction, NodeId, RelationshipId, TypeId};
use smallvec::SmallVec;

use super::neighbours::Step;
use crate::base::error::QueryError;
use crate::exec::context::Context;

/// A frontier with so many relationships is weighed against the other one. Which of several shortest paths is found depends on
/// it, so a change is a new [edition](crate::Edition).
const WEIGHED_FROM: u64 = 4_096;

/// So many steps wait to be entered as reached. The last level is the largest, and of it only the step that meets the other side is needed.
const WAITING_STEPS: usize = 1_024;

/// Finds the steps from a node, along the path or against it.
pub(crate) trait Adjacent {
    /// Their direction along the path, and their types; `None` if there can be none.
    fn followed(&self) -> Option<(Option<Direction>, &[TypeId])>;

    /// Appends them to `steps`.
    fn of(
        &self,
        node: NodeId,
        is_backward: bool,
        steps: &mut Vec<Step>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError>;
}

/// What is searched for.
#[derive(Clone, Copy)]
pub(crate) struct Demand<'a> {
    /// How many relationships at most.
    pub(crate) max: u32,
    /// All shortest paths, or one.
    pub(crate) all: bool,
    pub(super) adjacent: &'a dyn Adjacent,
}

/// How a node was reached from one side.
struct Reached {
    depth: u32,
    /// The nodes before it and the relationships from there.
    parents: SmallVec<Step, 1>,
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
        let frontier = std::mem::take(&mut self.frontier);
        self.depth += 1;
        let (mut steps, mut origins) = (Vec::new(), Vec::new());
        for (at, &node) in frontier.iter().enumerate() {
            adjacent.of(node, is_backward, &mut steps, context)?;
            if !wants_all
                && let Some(&step) = steps[origins.len()..]
                    .iter()
                    .find(|step| other.reached.contains_key(&step.0))
            {
                self.reach(node, step, false);
                return Ok(vec![step.0]);
            }
            origins.resize(steps.len(), node);
            if steps.len() >= WAITING_STEPS || at + 1 == frontier.len() {
                self.reached.reserve(steps.len().min(WAITING_STEPS));
                for (origin, step) in origins.drain(..).zip(steps.drain(..)) {
                    self.reach(origin, step, wants_all);
                }
                context.charge_at_least(
                    "ShortestPath",
                    self.reached.len() * size_of::<(NodeId, Reached)>(),
                )?;
            }
        }
        Ok(self
            .frontier
            .iter()
            .copied()
            .filter(|node| wants_all && other.reached.contains_key(node))
            .collect())
    }

    #[inline]
    fn reach(&mut self, origin: NodeId, (node, id): Step, wants_all: bool) {
        match self.reached.entry(node) {
            Entry::Vacant(place) => {
                place.insert(Reached {
                    depth: self.depth,
                    parents: SmallVec::inline([(origin, id)]),
                });
                self.frontier.push(node);
            }
            Entry::Occupied(mut known) if wants_all && known.get().depth == self.depth => {
                known.get_mut().parents.push((origin, id))
            }
            Entry::Occupied(_) => {}
        }
    }

    /// The relationships of each way that was kept from the origin of this side to a node, from the node backwards.
    fn ways(&self, node: NodeId) -> impl Iterator<Item = Vec<RelationshipId>> {
        ways(node, |node| Some(&self.reached.get(&node)?.parents[..]))
    }
}

/// The relationships of all ways from a node to one without steps, in the order of the steps. None from a node that is unknown.
pub(crate) fn ways<'s>(
    start: NodeId,
    steps_of: impl Fn(NodeId) -> Option<&'s [Step]>,
) -> impl Iterator<Item = Vec<RelationshipId>> {
    // For each node of the last way, its steps from the one that was taken on.
    let (mut taken, mut next) = (SmallVec::<&[Step], 8>::new(), Some(start));
    std::iter::from_fn(move || {
        while next.is_none() {
            if let [_, others @ ..] = taken.pop()?
                && let Some((node, _)) = others.first()
            {
                next = Some(*node);
                taken.push(others);
            }
        }
        while let Some(node) = next.take()
            && let steps @ [(node, _), ..] = steps_of(node)?
        {
            next = Some(*node);
            taken.push(steps);
        }
        Some(taken.iter().map(|steps| steps[0].1).collect())
    })
}

/// A search from both sides; it keeps its memory from one pair of nodes to the next.
#[derive(Default)]
pub(crate) struct BidirectionalSearch {
    forward: Side,
    backward: Side,
}

impl BidirectionalSearch {
    /// The shortest paths between two nodes. They are put together as they are drawn: a grid has more than any memory holds.
    pub(crate) fn search<'s>(
        &'s mut self,
        (from, to): (NodeId, NodeId),
        wanted: Demand<'_>,
        context: &mut Context<'_>,
    ) -> Result<impl Iterator<Item = Vec<RelationshipId>> + use<'s>, QueryError> {
        let (max, wants_all, adjacent) = (wanted.max, wanted.all, wanted.adjacent);
        let (forward, backward) = (&mut self.forward, &mut self.backward);
        let followed = adjacent.followed();
        forward.begin(from);
        backward.begin(to);
        let mut met = Vec::from_iter((from == to).then_some(from));
        while met.is_empty()
            && forward.depth + backward.depth < max
            && !forward.frontier.is_empty()
            && !backward.frontier.is_empty()
        {
            met = match goes_forward([&forward.frontier, &backward.frontier], followed, context)? {
                true => forward.advance(backward, false, wants_all, adjacent, context)?,
                false => backward.advance(forward, true, wants_all, adjacent, context)?,
            };
        }
        let (forward, backward) = (&*forward, &*backward);
        let begins = met
            .into_iter()
            .flat_map(|node| forward.ways(node).map(move |begin| (node, begin)));
        Ok(begins.flat_map(|(node, begin)| {
            backward
                .ways(node)
                .map(move |end| begin.iter().rev().copied().chain(end).collect())
        }))
    }
}

/// Whether the first of the two frontiers is to go further: the smaller one, unless that is far heavier by the relationships that are followed.
fn goes_forward(
    frontiers: [&[NodeId]; 2],
    followed: Option<(Option<Direction>, &[TypeId])>,
    context: &Context<'_>,
) -> Result<bool, QueryError> {
    let smaller = usize::from(frontiers[0].len() > frontiers[1].len());
    let Some((along, types)) = followed else {
        return Ok(smaller == 0);
    };
    let weight = |side: usize| {
        let (direction, mut degrees) = ([along, along.map(Direction::reverse)][side], Vec::new());
        context
            .read()
            .degrees(frontiers[side], direction, types, &mut degrees)?;
        Ok::<u64, QueryError>(degrees.iter().sum())
    };
    let (own, other) = (weight(smaller)?, 1 - smaller);
    let waits =
        own >= WEIGHED_FROM.max(2 * frontiers[other].len() as u64) && own > 2 * weight(other)?;
    Ok((smaller == 0) != waits)
}
