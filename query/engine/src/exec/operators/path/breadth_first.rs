//! One of the shortest trails to each node that repetitions of some hops lead to, breadth first.
//!
//! To other nodes a shortest walk has to be a trail. A way back to the start may pass its first relationship again, if the
//! hop goes either way. So until there is one that does not, a node is left a second time when it is come to by another first
//! relationship.

use hashbrown::HashMap;
use retrograph_graph::ids::{NodeId, RelationshipId};

use super::distances::{Distances, Steps};
use super::neighbours::Step;
use super::variable_length::Range;
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::hash::id_set::IdSet;
use crate::exec::pipeline::Flow;

/// Appends the steps of all repetitions from a node, one repetition after the other.
type Repeat<'r> = dyn Fn(NodeId, &mut Vec<Step>, &mut Context<'_>) -> Result<(), QueryError> + 'r;

/// Takes an end, and the trail to it if that is wanted.
type Emit<'e> = dyn FnMut(NodeId, &[Step], &mut Context<'_>) -> Result<Flow, QueryError> + 'e;

/// What is searched for in one row.
pub(crate) struct Search<'s> {
    pub(crate) start: NodeId,
    /// The only end that is wanted, the distances to it, and by which steps.
    pub(super) aim: Option<(NodeId, &'s mut Distances, Steps<'s>)>,
    /// How many repetitions; 0 or 1 at least.
    pub(crate) range: Range,
    /// How many relationships each has.
    pub(crate) hops: usize,
    pub(crate) is_directed: bool,
    pub(super) wants_trails: bool,
    pub(crate) repeat: &'s Repeat<'s>,
}

/// A node that was come to.
#[derive(Clone, Copy)]
struct Arrival {
    node: NodeId,
    repetitions: u32,
    /// The number of the one before.
    before: usize,
    /// The first relationship of the way; none for the start.
    branch: Option<RelationshipId>,
}

/// The memory of searches.
#[derive(Default)]
pub(super) struct FirstTrails {
    arrivals: Vec<Arrival>,
    /// The last repetition of each but the first.
    steps: Vec<Step>,
    seen: IdSet,
    /// Those of the nodes that may be left a second time.
    branches: HashMap<NodeId, RelationshipId, foldhash::fast::RandomState>,
}

impl FirstTrails {
    /// Emits each end once, nearest first.
    pub(crate) fn run(
        &mut self,
        mut search: Search<'_>,
        context: &mut Context<'_>,
        emit: &mut Emit<'_>,
    ) -> Result<Flow, QueryError> {
        let Search {
            start, range, hops, ..
        } = search;
        let only = search.aim.as_mut().map(|(end, distances, steps)| {
            distances.aim_at(Some(*end), *steps, context);
            *end
        });
        let mut seeks_start = only.is_none_or(|end| end == start);
        if range.min == 0 && std::mem::take(&mut seeks_start) {
            let flow = emit(start, &[], context)?;
            if flow == Flow::Stop || only.is_some() {
                return Ok(flow);
            }
        }
        self.begin(start);
        let (mut at, mut found, mut trail) = (0, Vec::new(), Vec::new());
        while let Some(&from) = self.arrivals.get(at)
            && from.repetitions < range.max
        {
            found.clear();
            search.steps_from(from, &mut found, context)?;
            for steps in found.chunks_exact(hops) {
                let (node, last) = steps[hops - 1];
                let is_first = match node == start {
                    true => {
                        (search.is_directed || from.branch != Some(last))
                            && std::mem::take(&mut seeks_start)
                    }
                    false => self.arrive(at, steps, seeks_start && !search.is_directed),
                };
                if !is_first || only.is_some_and(|end| end != node) {
                    continue;
                }
                if search.wants_trails {
                    self.trail(at, steps, &mut trail);
                }
                let flow = emit(node, &trail, context)?;
                if flow == Flow::Stop || only.is_some() {
                    return Ok(flow);
                }
            }
            context.charge_at_least("ExpandPath", self.bytes())?;
            at += 1;
        }
        Ok(Flow::More)
    }

    fn begin(&mut self, node: NodeId) {
        self.arrivals.clear();
        self.steps.clear();
        self.seen.clear();
        self.branches = HashMap::default();
        self.arrivals.push(Arrival {
            node,
            repetitions: 0,
            before: 0,
            branch: None,
        });
    }

    /// Goes on from an arrival by the steps of a repetition; whether they lead to a new node.
    fn arrive(&mut self, before: usize, steps: &[Step], takes_second: bool) -> bool {
        let (from, (node, _)) = (self.arrivals[before], steps[steps.len() - 1]);
        let (is_first, branch) = (self.seen.insert(node.0), from.branch.unwrap_or(steps[0].1));
        match (is_first, takes_second) {
            (true, false) => {}
            (true, true) => _ = self.branches.insert(node, branch),
            (false, true)
                if self
                    .branches
                    .get(&node)
                    .is_some_and(|first| *first != branch) =>
            {
                _ = self.branches.remove(&node)
            }
            (false, _) => return false,
        }
        self.arrivals.push(Arrival {
            node,
            repetitions: from.repetitions + 1,
            before,
            branch: Some(branch),
        });
        self.steps.extend_from_slice(steps);
        is_first
    }

    /// The way to an arrival, and a last repetition.
    fn trail(&self, mut at: usize, last: &[Step], trail: &mut Vec<Step>) {
        trail.clear();
        trail.extend(last.iter().rev());
        while at > 0 {
            trail.extend(
                self.steps[(at - 1) * last.len()..at * last.len()]
                    .iter()
                    .rev(),
            );
            at = self.arrivals[at].before;
        }
        trail.reverse();
    }

    fn bytes(&self) -> usize {
        size_of_val(&self.arrivals[..])
            + size_of_val(&self.steps[..])
            + self.seen.bytes()
            + self.branches.allocation_size()
    }
}

impl Search<'_> {
    /// The repetitions from an arrival; none if the end is too far from there.
    fn steps_from(
        &mut self,
        from: Arrival,
        found: &mut Vec<Step>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let Some((_, distances, steps)) = &mut self.aim else {
            return (self.repeat)(from.node, found, context);
        };
        if distances.may_reach(from.node, steps.max - from.repetitions * self.hops as u32) {
            (self.repeat)(from.node, found, context)?;
            distances.grow(found.len(), *steps, context)?;
        }
        Ok(())
    }
}
