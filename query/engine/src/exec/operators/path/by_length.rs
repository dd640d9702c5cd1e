//! Trails between two nodes, shortest first.
//!
//! Where only a whole path can tell whether it is wanted, the shortest one that is has to be found by trying them:
//! all trails of one length, then those of the next. That takes exponential time in the worst case, so each step
//! counts as work, by which the query can be cancelled. A trail is followed only as long as it can still reach
//! the end in the steps that are left. How far nodes are from the end is explored from there: in a small
//! neighbourhood for all of them, in a large one half of the way, so that paths a little longer than the
//! shortest are found at the price of a search from both sides.

use hashbrown::hash_map::Entry;
use hashbrown::{HashMap, HashSet};
use retrograph_graph::ids::{NodeId, RelationshipId};

use super::bidirectional::Adjacent;
use super::neighbours::Step;
use crate::base::error::QueryError;
use crate::exec::context::Context;

/// As long as fewer nodes are equally far from the end, those beyond are explored too.
const FRONTIER_FREE: usize = 1024;

/// Says whether a trail is wanted.
type Filter<'j> = dyn FnMut(&[RelationshipId], &mut Context<'_>) -> Result<bool, QueryError> + 'j;

/// Whether a step can be part of a trail of the length looked for.
enum Reach {
    May,
    /// Of a longer one, perhaps.
    Later,
    Never,
}

/// A search from one node to another.
pub(crate) struct ByLength<'a> {
    adjacent: &'a dyn Adjacent,
    /// The steps from nodes, those of one node side by side.
    steps: Vec<Step>,
    steps_of: HashMap<NodeId, (usize, usize), foldhash::fast::RandomState>,
    /// The least number of steps from nodes to the end, as far as they are explored.
    distance: HashMap<NodeId, u32, foldhash::fast::RandomState>,
    frontier: Vec<NodeId>,
    depth: u32,
}

impl<'a> ByLength<'a> {
    pub(crate) fn new(end: NodeId, adjacent: &'a dyn Adjacent) -> Self {
        Self {
            adjacent,
            steps: Vec::new(),
            steps_of: HashMap::default(),
            distance: HashMap::from_iter([(end, 0)]),
            frontier: vec![end],
            depth: 0,
        }
    }

    /// The steps of all walks from a node to the end, each once.
    pub(crate) fn between(
        &mut self,
        start: NodeId,
        context: &mut Context<'_>,
    ) -> Result<Vec<Step>, QueryError> {
        self.explore(u32::MAX, context)?;
        let mut seen: HashSet<NodeId, foldhash::fast::RandomState> = HashSet::default();
        seen.insert(start);
        let mut open = vec![start];
        let mut between = Vec::new();
        while let Some(node) = open.pop() {
            let (first, end) = self.steps_from(node, context)?;
            context.tick(1 + end - first)?;
            for step in &self.steps[first..end] {
                if self.distance.contains_key(&step.0) {
                    between.push(*step);
                    if seen.insert(step.0) {
                        open.push(step.0);
                    }
                }
            }
            self.check_memory(2 * between.len() + 2 * seen.len(), context)?;
        }
        Ok(between)
    }

    /// The first trail from a node that is wanted, or all wanted ones of its length; and whether there may be longer
    /// ones.
    pub(crate) fn search(
        &mut self,
        start: NodeId,
        lengths: std::ops::RangeInclusive<u32>,
        wants_all: bool,
        context: &mut Context<'_>,
        filter: &mut Filter<'_>,
    ) -> Result<(Vec<Vec<RelationshipId>>, bool), QueryError> {
        for length in lengths {
            self.explore(length, context)?;
            let mut found = Vec::new();
            let goes_on = self.of_length(length, start, wants_all, &mut found, context, filter)?;
            if !found.is_empty() || !goes_on {
                return Ok((found, goes_on));
            }
        }
        Ok((Vec::new(), true))
    }

    /// Explores from the end what a search for trails of some length needs.
    fn explore(&mut self, length: u32, context: &mut Context<'_>) -> Result<(), QueryError> {
        let mut steps = Vec::new();
        while !self.frontier.is_empty()
            && self.depth < length
            && (self.depth < length.div_ceil(2) || self.frontier.len() < FRONTIER_FREE)
        {
            self.depth += 1;
            for node in std::mem::take(&mut self.frontier) {
                steps.clear();
                self.adjacent.of(node, true, &mut steps, context)?;
                for (neighbour, _) in &steps {
                    if let Entry::Vacant(place) = self.distance.entry(*neighbour) {
                        place.insert(self.depth);
                        self.frontier.push(*neighbour);
                    }
                }
            }
            self.check_memory(0, context)?;
        }
        Ok(())
    }

    fn reach(&self, node: NodeId, steps_left: u32) -> Reach {
        match self.distance.get(&node) {
            Some(distance) if *distance <= steps_left => Reach::May,
            Some(_) => Reach::Later,
            None if self.frontier.is_empty() => Reach::Never,
            None if steps_left > self.depth => Reach::May,
            None => Reach::Later,
        }
    }

    /// Judges the trails of one length; gives whether there may be longer ones.
    fn of_length(
        &mut self,
        length: u32,
        start: NodeId,
        wants_all: bool,
        found: &mut Vec<Vec<RelationshipId>>,
        context: &mut Context<'_>,
        filter: &mut Filter<'_>,
    ) -> Result<bool, QueryError> {
        let mut goes_on = false;
        let mut path: Vec<RelationshipId> = Vec::new();
        // For each node passed, the steps that are still to be tried.
        let mut open = vec![self.steps_from(start, context)?];
        while let Some((next, end)) = open.last_mut() {
            if next == end {
                open.pop();
                path.pop();
                continue;
            }
            let (node, id) = self.steps[*next];
            *next += 1;
            context.tick(1)?;
            if path.contains(&id) {
                continue;
            }
            let steps_left = length - 1 - path.len() as u32;
            match self.reach(node, steps_left) {
                Reach::Never => continue,
                Reach::Later => {
                    goes_on = true;
                    continue;
                }
                Reach::May => {}
            }
            path.push(id);
            if steps_left > 0 {
                open.push(self.steps_from(node, context)?);
                continue;
            }
            goes_on = true;
            if filter(&path, context)? {
                found.push(path.clone());
                if !wants_all {
                    return Ok(true);
                }
                self.check_memory(found.len() * path.len(), context)?;
            }
            path.pop();
        }
        Ok(goes_on)
    }

    /// Where the steps from a node lie.
    fn steps_from(
        &mut self,
        node: NodeId,
        context: &mut Context<'_>,
    ) -> Result<(usize, usize), QueryError> {
        if let Some(known) = self.steps_of.get(&node) {
            return Ok(*known);
        }
        let begin = self.steps.len();
        self.adjacent.of(node, false, &mut self.steps, context)?;
        let steps = (begin, self.steps.len());
        self.steps_of.insert(node, steps);
        self.check_memory(0, context)?;
        Ok(steps)
    }

    fn check_memory(&self, held: usize, context: &Context<'_>) -> Result<(), QueryError> {
        let bytes = self.steps.capacity() * size_of::<Step>()
            + self.steps_of.capacity() * size_of::<(NodeId, (usize, usize))>()
            + self.distance.capacity() * size_of::<(NodeId, u32)>()
            + held * size_of::<RelationshipId>();
        context.charge_at_least("ShortestPath", bytes)
    }
}
