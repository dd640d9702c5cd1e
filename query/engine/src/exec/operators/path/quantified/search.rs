//! Searches for some of the paths between two nodes: the shortest ones.
//!
//! The [`Product`] graph is explored as far as need be. The way by which an end was first reached is a shortest walk to it; if
//! it is the only one wanted and breaks no restriction, that is all. Otherwise paths are enumerated best first, up to a length
//! that grows until there are enough: a partial path is followed only as long as it can still reach the end, and in the order of
//! the least length it can come to. The price of a restriction such as TRAIL is paid only where shortest walks break it.
//!
//! What is left out lies on no path of the length in question, so it has no bearing on which paths are chosen, or on their order.

use hashbrown::HashMap;
use retrograph_graph::ids::NodeId;

use super::machine::Machine;
use super::product::{Aim, Buckets, NONE, Product};
use super::{Found, may_follow};
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::operators::path::distances::Distances;
use crate::exec::operators::path::neighbours::Step;
use crate::exec::operators::scan::node_filters::passing;
use crate::exec::pipeline::Flow;
use crate::plan::path_program::{Restriction, Select};
use crate::plan::{Expression, Slot};

/// A product graph of so many edges costs little to be explored again.
const EDGES_FEW: usize = 32;

/// One with more than this part of all relationships is explored only once more.
const EDGES_PART_MAX: u64 = 32;

/// What is searched for in one row.
pub(super) struct Task<'t, 'q> {
    pub(super) machine: &'t Machine<'q>,
    pub(super) row: usize,
    pub(super) start: NodeId,
    pub(super) select: Select,
    pub(super) restriction: Restriction,
    /// Whether no condition is on whole paths: what leads on from a place then does not depend on the
    /// way to it.
    pub(super) counts_every_path: bool,
}

/// Takes a whole path, tests it and hands it on; says whether it counts.
pub(super) type Visitor<'j> =
    dyn FnMut(Found<'_>, &mut Context<'_>) -> Result<Visited, QueryError> + 'j;

/// What became of a whole path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Visited {
    /// It counts.
    Counts,
    /// It does not meet what whole paths must.
    Fails,
    /// No more rows are wanted.
    Stop,
}

/// Searches for the paths to one node.
///
/// Where the graph branches, most steps cannot lead there within a length. So it is explored anew for one length after the other, for as
/// long as that leaves out much.
pub(super) fn to_one(
    task: &Task<'_, '_>,
    end: NodeId,
    distances: &mut Distances,
    context: &mut Context<'_>,
    visit: &mut Visitor<'_>,
) -> Result<Flow, QueryError> {
    let types = task.machine.types();
    let steps = task.machine.widest(&types);
    distances.aim_at(Some(end), steps, context);
    let edges_max = (context.read().relationship_ids_end() / EDGES_PART_MAX) as usize;
    let (mut choice, mut length_max) = (Choice::new(task), 1);
    loop {
        length_max = steps.max.min(length_max);
        let aim = Aim {
            end,
            length_max,
            distances,
            steps,
        };
        let mut product = Product::new(task.machine, task.row, task.start, Some(aim));
        while product.ends.is_empty() && product.explore(context)? {}
        if let Some(&end) = product.ends.first()
            && let Some(flow) = choice.make(&mut product, end, context, visit)?
        {
            return Ok(flow);
        }
        length_max = match product.cut {
            0 => return Ok(Flow::More),
            cut if product.edges.len() <= EDGES_FEW + cut.min(edges_max) => {
                length_max.saturating_add(1 + length_max / 8)
            }
            _ => steps.max,
        };
    }
}

/// Searches for the paths to all nodes, nearest first, but for those that some filters on a slot will refuse.
pub(super) fn to_all(
    task: &Task<'_, '_>,
    (slot, filters): (Slot, &[&Expression]),
    context: &mut Context<'_>,
    visit: &mut Visitor<'_>,
) -> Result<Flow, QueryError> {
    let mut product = Product::new(task.machine, task.row, task.start, None);
    let mut done = 0;
    while done < product.ends.len() || product.explore(context)? {
        let ends = product.ends[done..].to_vec();
        done += ends.len();
        let nodes = Vec::from_iter(ends.iter().map(|end| product.vertices[*end as usize].node));
        let wanted = passing(slot, nodes.clone(), filters.iter().copied(), context)?;
        let mut wanted = wanted.as_ref().unwrap_or(&nodes).iter().peekable();
        for (end, node) in ends.into_iter().zip(&nodes) {
            if wanted.next_if_eq(&node).is_some()
                && Choice::new(task).make(&mut product, end, context, visit)? == Some(Flow::Stop)
            {
                return Ok(Flow::Stop);
            }
        }
    }
    Ok(Flow::More)
}

/// A partial path: the one before it and the edge that was added. The first has none.
#[derive(Clone, Copy, Default)]
struct Partial {
    before: u32,
    edge: u32,
    at: u32,
    length: u32,
}

/// The edges of the partial path with a number.
fn way_of(partials: &[Partial], mut number: u32, way: &mut Vec<u32>) {
    way.clear();
    while number != 0 {
        way.push(partials[number as usize].edge);
        number = partials[number as usize].before;
    }
    way.reverse();
}

/// The choice among the paths to one end. Its methods give a flow once it is made.
struct Choice<'t, 'q> {
    task: &'t Task<'t, 'q>,
    /// How many paths, or groups, are wanted; and those that have counted.
    wanted: u64,
    counted: u64,
    /// The length of the last path that has counted.
    group: Option<u32>,
    /// Up to which length all paths have been visited.
    visited: Option<u32>,
}

impl<'t, 'q> Choice<'t, 'q> {
    fn new(task: &'t Task<'t, 'q>) -> Self {
        let wanted = match task.select {
            Select::Paths(count) | Select::Groups(count) => count,
            Select::All => u64::MAX,
        };
        Self {
            task,
            wanted,
            counted: 0,
            group: None,
            visited: None,
        }
    }

    /// Goes on with it for as long as the product graph has longer paths.
    fn make(
        &mut self,
        product: &mut Product<'_, '_>,
        end: u32,
        context: &mut Context<'_>,
        visit: &mut Visitor<'_>,
    ) -> Result<Option<Flow>, QueryError> {
        if self.visited.is_none() && self.task.select == Select::Paths(1) {
            let way = product.first_way(end);
            if self.is_allowed(product, &way)
                && let Some(flow) = self.offer(product, (&way, end), context, visit)?
            {
                return Ok(Some(flow));
            }
        }
        let shortest = product.vertices[end as usize].distance;
        loop {
            // The detour is doubled, as each round repeats the one before.
            let length_max = self.visited.map_or(shortest, |length| {
                length.saturating_add((length - shortest).max(1))
            });
            while product.length_known() < length_max {
                if !product.explore(context)? {
                    return Ok(None);
                }
            }
            if let Some(flow) = self.best_first(product, end, length_max, context, visit)? {
                return Ok(Some(flow));
            }
            self.visited = Some(length_max);
        }
    }

    /// Whether a way keeps to the restriction.
    fn is_allowed(&self, product: &Product<'_, '_>, way: &[u32]) -> bool {
        let mut path: Vec<Step> = Vec::new();
        product.passed(way).all(|passed| {
            let may = may_follow(self.task.restriction, self.task.start, &path, passed.steps);
            path.extend_from_slice(passed.steps);
            may
        })
    }

    /// Has a way to the end visited, and counts it.
    fn offer(
        &mut self,
        product: &Product<'_, '_>,
        (way, end): (&[u32], u32),
        context: &mut Context<'_>,
        visit: &mut Visitor<'_>,
    ) -> Result<Option<Flow>, QueryError> {
        let passed = Vec::from_iter(product.passed(way));
        let found = Found {
            start: self.task.start,
            end: product.vertices[end as usize].node,
            passed: &passed,
        };
        Ok(match (visit(found, context)?, self.task.select) {
            (Visited::Stop, _) => Some(Flow::Stop),
            (Visited::Fails, _) => None,
            (Visited::Counts, Select::Groups(_)) => {
                let length = passed.iter().map(|passed| passed.steps.len() as u32).sum();
                self.counted += u64::from(self.group.replace(length) != Some(length));
                None
            }
            (Visited::Counts, _) => {
                self.counted += 1;
                (self.counted == self.wanted).then_some(Flow::More)
            }
        })
    }

    /// Enumerates the paths up to a length, shortest first, and in no particular but always the same order among those of one length.
    fn best_first(
        &mut self,
        product: &mut Product<'_, '_>,
        end: u32,
        length_max: u32,
        context: &mut Context<'_>,
        visit: &mut Visitor<'_>,
    ) -> Result<Option<Flow>, QueryError> {
        let task = self.task;
        let mut is_all =
            product.measure(end, length_max, context)? && product.length_known() == NONE;
        let mut partials = vec![Partial::default()];
        // By the least length that a whole path can come to.
        let mut open = Buckets::of(0, product.vertices[0].left);
        let mut left_by: HashMap<u32, (u64, u32), foldhash::fast::RandomState> = HashMap::default();
        let (mut way, mut path) = (Vec::new(), Vec::<Step>::new());
        while let Some(number) = open.pop()
            && (self.counted < self.wanted || self.group == Some(open.length))
        {
            let Partial { at, length, .. } = partials[number as usize];
            way_of(&partials, number, &mut way);
            context.tick(1 + way.len())?;
            if at == end
                && Some(length) > self.visited
                && let Some(flow) = self.offer(product, (&way, end), context, visit)?
            {
                return Ok(Some(flow));
            }
            // Where everything may repeat, a vertex need not be left more often, or by more lengths, than are wanted.
            if task.counts_every_path && task.restriction == Restriction::Walk {
                let (times, longest) = left_by.entry(at).or_insert((0, NONE));
                match task.select {
                    Select::Groups(_) if *longest == length => {}
                    _ if *times >= self.wanted => continue,
                    _ => (*times, *longest) = (*times + 1, length),
                }
            }
            path.clear();
            path.extend(product.passed(&way).flat_map(|passed| passed.steps));
            for &edge in product.measured_from(at).iter().rev() {
                let explored = &product.edges[edge as usize];
                let left = product.vertices[explored.to as usize].left;
                if !may_follow(task.restriction, task.start, &path, &explored.steps) {
                    continue;
                }
                let length = length + explored.steps.len() as u32;
                if length + left > length_max {
                    is_all = false;
                    continue;
                }
                open.push(partials.len() as u32, length + left);
                partials.push(Partial {
                    before: number,
                    edge,
                    at: explored.to,
                    length,
                });
            }
            context.charge_at_least(
                "SearchPath",
                product.bytes() + partials.len() * (size_of::<Partial>() + size_of::<u32>()),
            )?;
        }
        Ok((is_all || self.counted == self.wanted).then_some(Flow::More))
    }
}
