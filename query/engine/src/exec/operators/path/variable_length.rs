//! Variable-length expand.
//!
//! Cypher's variable-length patterns match *trails*: walks that use no relationship twice. In
//! general they are enumerated depth first. Where only the distinct end nodes matter
//! (`count(DISTINCT b)`), a breadth-first search gives them at a cost linear in the graph instead: a
//! shortest walk is a trail, so every node within `max` steps is the end of one. The start itself is
//! an end only if a closed trail leads back to it, which for undirected patterns is a question of
//! cycles: see [`Reach`]. With a least length above 1 this argument fails and the trails are
//! enumerated. Where their end is bound or filtered, its [`Distances`] tell which steps are in vain.

use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use retrograph_graph::ids::{NodeId, RelationshipId};
use smallvec::SmallVec;

use super::breadth_first::{FirstTrails, Search};
use super::distances::{Distances, Steps};
use super::neighbours::{Neighbours, Step};
use super::pruning::Pruning;
use super::read_ahead::{NODES_MAX, ReadAhead};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::hash::id_set::IdSet;
use crate::exec::hash::stack_set::StackSet;
use crate::exec::live_slots::Live;
use crate::exec::operators::expand::node_of;
use crate::exec::operators::scan::node_filters::filters_on;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::{Added, RowExpander};
use crate::exec::vector::Vector;
use crate::exec::vector::trails::TrailBuilder;
use crate::plan::Slot;
use crate::plan::operator::{Each, Walk};
use crate::rules::Rule;

/// Up to this depth trails read the lists of several nodes ahead. Each depth holds its own.
const DEPTH_READ_AHEAD_MAX: usize = 16;

/// How many relationships a variable-length pattern may have.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Range {
    pub(crate) min: u32,
    pub(crate) max: u32,
}

impl Range {
    /// Whether a length lies within.
    pub(crate) fn contains(&self, length: usize) -> bool {
        length >= self.min as usize && length <= self.max as usize
    }
}

/// A variable-length pattern.
pub(crate) struct Trails<'p> {
    pub(crate) walk: &'p Walk,
    pub(crate) relationships: Option<Slot>,
    pub(crate) is_reversed: bool,
    pub(crate) range: Range,
    pub(crate) each: &'p [Each],
    pub(crate) only_ends: bool,
}

/// Variable-length expand.
pub(crate) fn expand(
    trails: &Trails<'_>,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let walk = trails.walk;
    let relationships = trails.relationships.filter(|slot| live.contains(slot));
    let mut expander = RowExpander::new(batch, live, context.view, Vec::new());
    if !walk.into {
        expander.added.push(Added::Nodes(walk.to, Vec::new()));
    }
    if let Some(slot) = relationships {
        expander
            .added
            .push(Added::Trails(slot, TrailBuilder::new(trails.is_reversed)));
    }
    let filters = match trails.only_ends && trails.range.min <= 1 {
        true => Vec::new(),
        false => filters_on(walk.to, rest.steps()),
    };
    let walked = Distances::lend(walk, &filters, context, |distances, context| {
        walk_rows(
            trails,
            relationships.is_none(),
            distances,
            batch,
            &mut expander,
            context,
            rest,
        )
    });
    expander.end(walked, context, rest)
}

fn walk_rows(
    trails: &Trails<'_>,
    are_ends_enough: bool,
    mut distances: Option<&mut Distances>,
    batch: &Batch,
    expander: &mut RowExpander<'_>,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let walk = trails.walk;
    let neighbours = Neighbours::new(walk, trails.each, batch, context)?;
    let by_reach = trails.only_ends && are_ends_enough && trails.range.min <= 1;
    // Whether one node is reached from another is then the same for all rows.
    let is_of_ends_alone = by_reach && trails.each.is_empty() && walk.distinct_from.is_empty();
    let mut reached = HashMap::<_, _, foldhash::fast::RandomState>::default();
    let steps = neighbours.types.as_ref().map(|types| Steps {
        direction: walk.direction,
        types,
        max: trails.range.max,
    });
    let is_same = |(_, column): &(Slot, Vector)| matches!(column, Vector::Constant(_));
    let are_rows_alike =
        batch.rows > 1 && batch.tags.is_none() && batch.columns(expander.live()).all(is_same);
    let mut reach = Reach {
        covered: (is_of_ends_alone && !walk.into && are_rows_alike).then(HashMap::default),
        ..Reach::default()
    };
    let (mut search, mut first) = (DepthFirst::default(), FirstTrails::default());
    if !are_ends_enough && context.rules.allows(Rule::PathPredicatePruning) {
        search.prunings = Pruning::of(trails, rest.steps());
    }
    for (row, number) in (0..batch.rows).zip(0u32..) {
        let Some(start) = node_of(batch.column(walk.from), row)? else {
            continue;
        };
        let target = if walk.into {
            match node_of(batch.column(walk.to), row)? {
                Some(target) => Some(target),
                None => continue,
            }
        } else {
            None
        };
        let mut guide = distances.as_deref_mut().zip(steps);
        if let Some(target) = target.filter(|_| is_of_ends_alone) {
            let is_reached = match (reached.entry((start, target)), guide) {
                (Entry::Occupied(known), _) => *known.get(),
                (Entry::Vacant(unknown), Some((distances, steps))) if start != target => {
                    *unknown.insert(distances.connect(start, target, steps, context)?)
                }
                (Entry::Vacant(unknown), _) => *unknown.insert(reach.finds(
                    target,
                    start,
                    row,
                    trails,
                    &neighbours,
                    context,
                )?),
            };
            expander.origins.extend(is_reached.then_some(number));
            match expander.flush_full(context, rest)? {
                Flow::More => continue,
                Flow::Stop => return Ok(Flow::Stop),
            }
        }
        if !neighbours.admits(start, row, context)? {
            continue;
        }
        if let (true, Some(target), Some((distances, steps))) = (by_reach, target, &mut guide)
            && trails.each.is_empty()
            && !distances.connect(start, target, *steps, context)?
        {
            continue;
        }
        let mut found = Found {
            expander,
            rest,
            number,
            target,
            guide,
        };
        let flow = match (by_reach, target) {
            (true, Some(target)) => {
                match reach.finds(target, start, row, trails, &neighbours, context)? {
                    true => found.end(target, context)?,
                    false => Flow::More,
                }
            }
            (true, None) => reach.run(
                start,
                row,
                trails,
                &neighbours,
                context,
                &mut |node, context| found.end(node, context),
            )?,
            _ if trails.only_ends && trails.range.min <= 1 => {
                let aim = target.zip(found.guide.take());
                let search = Search {
                    start,
                    aim: aim.map(|(end, (distances, steps))| (end, distances, steps)),
                    range: trails.range,
                    hops: 1,
                    is_directed: walk.direction.is_some(),
                    wants_trails: true,
                    repeat: &|node, steps, context| {
                        neighbours.of(node, row, walk.direction, steps, context)
                    },
                };
                first.run(search, context, &mut |end, trail, context| {
                    found.trail(end, trail, context)
                })?
            }
            _ => search.run(start, row, trails, &neighbours, context, &mut found)?,
        };
        if flow == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    Ok(Flow::More)
}

/// Receives a node that is reached.
type Emit<'e> = dyn FnMut(NodeId, &mut Context<'_>) -> Result<Flow, QueryError> + 'e;

/// Makes rows of what is found for one row.
struct Found<'f, 'b, 'r> {
    expander: &'f mut RowExpander<'b>,
    rest: &'f mut Rest<'r>,
    /// The number of that row.
    number: u32,
    /// The node at which trails have to end, if it is bound.
    target: Option<NodeId>,
    /// The distances to the ends, and by which steps.
    guide: Option<(&'f mut Distances, Steps<'f>)>,
}

impl Found<'_, '_, '_> {
    fn is_wanted(&self, end: NodeId) -> bool {
        self.target.is_none_or(|target| target == end)
    }

    /// Whether a trail that has come to a node by so many steps may still be wanted.
    fn may_go_on(&self, node: NodeId, length: usize) -> bool {
        self.guide
            .as_ref()
            .is_none_or(|(distances, steps)| distances.may_reach(node, steps.max - length as u32))
    }

    /// The end of a trail that has no relationships, or whose relationships are not needed.
    fn end(&mut self, node: NodeId, context: &mut Context<'_>) -> Result<Flow, QueryError> {
        if !self.is_wanted(node) {
            return Ok(Flow::More);
        }
        self.expander.origins.push(self.number);
        for added in &mut self.expander.added {
            match added {
                Added::Nodes(_, ids) => ids.push(node),
                Added::Trails(_, trails) => trails.push_empty(),
                Added::Relationships(..) | Added::Values(..) => {}
            }
        }
        self.expander.flush_full(context, self.rest)
    }

    /// One trail.
    fn trail(
        &mut self,
        end: NodeId,
        steps: &[Step],
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let Some((last, before)) = steps.split_last() else {
            return self.end(end, context);
        };
        let path: SmallVec<_, 8> = before.iter().map(|(_, id)| *id).collect();
        self.back_to(0);
        self.trails(&path, &[*last], context)
    }

    /// Notes that the next path has no more than so many first relationships of the last one.
    fn back_to(&mut self, length: usize) {
        if let Some(Added::Trails(_, trails)) = self.expander.added.last_mut() {
            trails.back_to(length);
        }
    }

    /// The trails that go on from a path by one of some steps, whose ends are wanted.
    fn trails(
        &mut self,
        path: &[RelationshipId],
        mut steps: &[Step],
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        while !steps.is_empty() {
            let (some, others) = steps.split_at(steps.len().min(self.expander.wanted()));
            steps = others;
            self.expander
                .origins
                .extend(std::iter::repeat_n(self.number, some.len()));
            for added in &mut self.expander.added {
                match added {
                    Added::Nodes(_, ids) => ids.extend(some.iter().map(|(node, _)| *node)),
                    Added::Trails(_, trails) => {
                        trails.extend(path, some.iter().map(|(_, id)| *id));
                        self.expander.items += some.len() * path.len();
                    }
                    Added::Relationships(..) | Added::Values(..) => {}
                }
            }
            if self.expander.flush_full(context, self.rest)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::More)
    }
}

/// Enumerates trails depth first. The steps still to be tried at each depth lie one after the other
/// in one vector.
#[derive(Default)]
struct DepthFirst {
    steps: Vec<Step>,
    /// For each depth the place in `steps` of the next step to try.
    frames: Vec<usize>,
    path: StackSet<RelationshipId>,
    prunings: Vec<Pruning>,
    /// For each of the first depths, but that of the start.
    ahead: Vec<ReadAhead>,
}

impl DepthFirst {
    fn run(
        &mut self,
        start: NodeId,
        row: usize,
        trails: &Trails<'_>,
        neighbours: &Neighbours<'_>,
        context: &mut Context<'_>,
        found: &mut Found<'_, '_, '_>,
    ) -> Result<Flow, QueryError> {
        let Range { min, max } = trails.range;
        self.steps.clear();
        self.frames.clear();
        self.path.truncate(0);
        found.back_to(0);
        if min == 0 && found.end(start, context)? == Flow::Stop {
            return Ok(Flow::Stop);
        }
        if max == 0 || min > max {
            return Ok(Flow::More);
        }
        if let Some((distances, steps)) = &mut found.guide {
            distances.aim_at(found.target, *steps, context);
        }
        let (mut node, direction) = (start, trails.walk.direction);
        loop {
            let begin = self.steps.len();
            self.frames.push(begin);
            let is_last = self.path.len() + 1 >= max as usize;
            let only = found.target.filter(|_| is_last);
            let depth = self.path.len();
            let list = match (only, depth) {
                (None, 1..=DEPTH_READ_AHEAD_MAX) => {
                    if self.ahead.len() < depth {
                        self.ahead.resize_with(depth, ReadAhead::default);
                    }
                    let beside = self.steps[self.frames[depth - 1]..].iter().rev();
                    let later = beside.take(NODES_MAX).map(|(node, _)| *node);
                    let later = later.filter(|node| found.may_go_on(*node, depth));
                    let ahead = &mut self.ahead[depth - 1];
                    neighbours.listed(ahead, (node, later), direction, context)?
                }
                _ => None,
            };
            match list {
                Some(list) => neighbours.among(list, row, &mut self.steps, context)?,
                None => neighbours.between(node, only, row, direction, &mut self.steps, context)?,
            }
            if let Some((distances, steps)) = &mut found.guide {
                distances.grow(self.steps.len() - begin, *steps, context)?;
            }
            context.charge_at_least("ExpandVariable", self.steps.len() * size_of::<Step>())?;
            for pruning in &self.prunings {
                pruning.apply(
                    (neighbours.batch, row),
                    &self.path,
                    (&mut self.steps, begin),
                    context,
                )?;
            }
            if !is_last {
                // Steps are taken from the end, and are to keep the store's order.
                self.steps[begin..].reverse();
            } else if self.last_steps(begin, found, context)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
            let Some(step) = self.next_step(found) else {
                return Ok(Flow::More);
            };
            node = step.0;
            if self.path.len() + 1 >= min as usize
                && found.is_wanted(node)
                && found.trails(&self.path, &[step], context)? == Flow::Stop
            {
                return Ok(Flow::Stop);
            }
            self.path.push(step.1);
        }
    }

    /// Takes all steps from one on together, as no trail goes on behind them. Most trails end so.
    fn last_steps(
        &mut self,
        begin: usize,
        found: &mut Found<'_, '_, '_>,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let mut end = begin;
        for at in begin..self.steps.len() {
            let step @ (node, id) = self.steps[at];
            self.steps[end] = step;
            end += usize::from(found.is_wanted(node) && !self.path.contains(&id));
        }
        let flow = found.trails(&self.path, &self.steps[begin..end], context);
        self.steps.truncate(begin);
        flow
    }

    /// The next step to try; the path is taken back to where it begins.
    fn next_step(&mut self, found: &mut Found<'_, '_, '_>) -> Option<Step> {
        loop {
            if self.steps.len() == *self.frames.last()? {
                self.frames.pop();
                self.path.truncate(self.path.len().saturating_sub(1));
                found.back_to(self.path.len());
                continue;
            }
            let step = self.steps.pop()?;
            if found.may_go_on(step.0, self.path.len() + 1) && !self.path.contains(&step.1) {
                return Some(step);
            }
        }
    }
}

/// Finds the nodes within reach breadth first.
///
/// Whether the start is reached again by a trail: directed walks that return have used no
/// relationship twice if they are shortest. Undirected ones might go there and back over the same
/// relationship. So each node remembers the *branch* it was reached by, the first relationship of
/// its path; a relationship between nodes of two branches closes a cycle through the start, and the
/// shortest cycle through it is found that way.
#[derive(Default)]
struct Reach {
    visited: IdSet,
    frontier: Vec<NodeId>,
    next: Vec<NodeId>,
    steps: Vec<Step>,
    ahead: ReadAhead,
    /// For undirected walks: depth and branch by node.
    branches: HashMap<NodeId, (u32, RelationshipId), foldhash::fast::RandomState>,
    /// Where it does not matter for which row an end is found: up to how many steps from a node earlier rows have found all.
    covered: Option<HashMap<NodeId, u32, foldhash::fast::RandomState>>,
}

impl Reach {
    /// Whether a node is within reach. The search ends there.
    fn finds(
        &mut self,
        target: NodeId,
        start: NodeId,
        row: usize,
        trails: &Trails<'_>,
        neighbours: &Neighbours<'_>,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let look = &mut |node, _: &mut Context<'_>| match node == target {
            true => Ok(Flow::Stop),
            false => Ok(Flow::More),
        };
        Ok(self.run(start, row, trails, neighbours, context, look)? == Flow::Stop)
    }

    fn run(
        &mut self,
        start: NodeId,
        row: usize,
        trails: &Trails<'_>,
        neighbours: &Neighbours<'_>,
        context: &mut Context<'_>,
        emit: &mut Emit<'_>,
    ) -> Result<Flow, QueryError> {
        let Range { min, max } = trails.range;
        let direction = trails.walk.direction;
        self.visited.clear();
        self.frontier.clear();
        self.branches.clear();
        self.frontier.push(start);
        self.visited.insert(start.0);
        // Whether the start has been emitted or need not be.
        let mut returned = min == 0;
        if min == 0 && emit(start, context)? == Flow::Stop {
            return Ok(Flow::Stop);
        }
        let (mut depth, mut passed) = (0, Vec::new());
        while depth < max && !self.frontier.is_empty() {
            depth += 1;
            self.next.clear();
            for at in 0..self.frontier.len() {
                let node = self.frontier[at];
                if let Some(covered) = &self.covered {
                    let left = if max == u32::MAX {
                        max
                    } else {
                        max - (depth - 1)
                    };
                    if covered.get(&node).is_some_and(|steps| *steps >= left) {
                        continue;
                    }
                    passed.push((node, depth - 1, left));
                }
                self.steps.clear();
                let is_new = |node: &NodeId| !self.covered.iter().any(|it| it.contains_key(node));
                let later = self.frontier[at + 1..].iter().take(NODES_MAX);
                let later = later.copied().filter(is_new);
                match neighbours.listed(&mut self.ahead, (node, later), direction, context)? {
                    Some(list) => neighbours.among(list, row, &mut self.steps, context)?,
                    None => neighbours.of(node, row, direction, &mut self.steps, context)?,
                }
                for step in 0..self.steps.len() {
                    let (neighbour, id) = self.steps[step];
                    if !returned && self.closes_cycle(start, node, depth, (neighbour, id), trails) {
                        returned = true;
                        if emit(start, context)? == Flow::Stop {
                            return Ok(Flow::Stop);
                        }
                    }
                    if self.visited.insert(neighbour.0) {
                        // No cycle that is short enough passes a node of the last depth.
                        if direction.is_none() && !returned && depth < max {
                            let branch = self.branches.get(&node).map_or(id, |(_, branch)| *branch);
                            self.branches.insert(neighbour, (depth, branch));
                        }
                        self.next.push(neighbour);
                        if emit(neighbour, context)? == Flow::Stop {
                            return Ok(Flow::Stop);
                        }
                    }
                }
            }
            std::mem::swap(&mut self.frontier, &mut self.next);
            context.charge_at_least("ExpandVariable", self.bytes() + size_of_val(&passed[..]))?;
        }
        if let Some(covered) = &mut self.covered {
            for (node, distance, left) in passed {
                // The start is no end yet, and others may come to it.
                let misses_start = !returned && (direction.is_none() || distance == 0);
                let steps = if misses_start {
                    left.min(distance.saturating_sub(1))
                } else {
                    left
                };
                let known = covered.entry(node).or_default();
                *known = steps.max(*known);
            }
        }
        Ok(Flow::More)
    }

    fn bytes(&self) -> usize {
        let covered = self.covered.as_ref().map_or(0, HashMap::allocation_size);
        self.visited.bytes()
            + (self.frontier.len() + self.next.len()) * size_of::<NodeId>()
            + self.branches.allocation_size()
            + covered
    }

    /// Whether a step from a node of depth `depth - 1` closes a trail through the start that is not
    /// longer than allowed.
    fn closes_cycle(
        &self,
        start: NodeId,
        node: NodeId,
        depth: u32,
        (neighbour, id): Step,
        trails: &Trails<'_>,
    ) -> bool {
        if trails.walk.direction.is_some() || node == neighbour {
            // A self-loop elsewhere closes nothing.
            return neighbour == start;
        }
        if neighbour == start || node == start {
            // A second relationship between the start and a neighbour of it.
            let other = if node == start { neighbour } else { node };
            return self
                .branches
                .get(&other)
                .is_some_and(|(other_depth, branch)| {
                    *branch != id && *other_depth < trails.range.max
                });
        }
        if depth >= trails.range.max {
            return false;
        }
        match (self.branches.get(&node), self.branches.get(&neighbour)) {
            (Some((_, branch)), Some((other_depth, other_branch))) => {
                branch != other_branch && depth + other_depth <= trails.range.max
            }
            _ => false,
        }
    }
}
