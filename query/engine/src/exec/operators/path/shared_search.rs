//! Shortest paths for rows that [have an end in common](crate::optimize::path::shared_search).
//!
//! Each is searched for from both ends, and the tree of an end that comes again is kept. It grows by a level once the searches from
//! the other ends have done as much work as that takes. So all rows together cost little more than one search from that end, or than
//! their own searches if these are cheaper.
//!
//! What is kept differs from run to run, as threads share the rows. The paths do not: they come in the order of their steps from the
//! start on, by the ids of node and relationship, and one path is the first of all. Receipts rely on that, so a change is a new
//! [edition](crate::Edition).

use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use retrograph_graph::ids::{Direction, NodeId, RelationshipId};
use smallvec::SmallVec;

use super::bidirectional::{Adjacent, Demand, ways};
use super::distances::LOOKUP_STEPS;
use super::neighbours::Step;
use crate::base::error::QueryError;
use crate::exec::caches::{View, view_of};
use crate::exec::context::Context;

/// So many of the last nodes are remembered for either end.
const ENDS_MAX: usize = 16;

/// The tree of an end is kept from the row on in which it comes for that time.
const KEPT_FROM: u64 = 3;

/// What a step takes in a tree at most: that to a new node, with the room in table and frontier.
const STEP_BYTES: usize = 96;

/// The sides, as places in pairs.
const FORWARD: usize = 0;
const BACKWARD: usize = 1;

type ByNode<T> = HashMap<NodeId, T, foldhash::fast::RandomState>;

/// How a node was reached.
#[derive(Default)]
struct Reached {
    depth: u32,
    /// How many were reached before it.
    rank: u32,
    /// The nodes before it and the relationships from there; just one for one path.
    parents: SmallVec<Step, 1>,
}

/// The nodes within some steps of a root. Empty until it has begun.
#[derive(Default)]
struct Tree {
    reached: ByNode<Reached>,
    /// How many parents they have together.
    steps: usize,
    frontier: Vec<NodeId>,
    depth: u32,
    /// The work of its next level, once that is known.
    price: Option<u64>,
    /// If it is kept: the work of other trees that it has not made up for.
    credit: Option<u64>,
}

impl Tree {
    fn begin(&mut self, root: NodeId) {
        clear(&mut self.reached);
        self.reached.insert(root, Reached::default());
        self.frontier.clear();
        self.frontier.push(root);
        (self.steps, self.depth, self.price) = (0, 0, None);
    }

    /// Forward the first way to a node is the least, as the steps come in order. Backward the least parent leads on from it.
    #[inline]
    fn reach(&mut self, node: NodeId, parent: Step, side: usize, wants_all: bool) {
        let (depth, rank) = (self.depth, self.reached.len() as u32);
        let parents = match self.reached.entry(node) {
            Entry::Vacant(place) => {
                self.frontier.push(node);
                let parents = SmallVec::new();
                &mut place
                    .insert(Reached {
                        depth,
                        rank,
                        parents,
                    })
                    .parents
            }
            Entry::Occupied(known) if known.get().depth == depth => &mut known.into_mut().parents,
            Entry::Occupied(_) => return,
        };
        match &mut parents[..] {
            [only] if !wants_all && side == BACKWARD => *only = parent.min(*only),
            [_] if !wants_all => {}
            _ => {
                parents.push(parent);
                self.steps += 1;
            }
        }
    }

    /// Goes one level further. Unless it is kept, it leaves out what cannot be on a path once it has met the other tree.
    fn advance(
        &mut self,
        side: usize,
        other: &Self,
        wanted: Demand<'_>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let (mut steps, mut has_met) = (Vec::new(), false);
        let takes_first = side == FORWARD && !wanted.all;
        (self.depth, self.price) = (self.depth + 1, None);
        for node in std::mem::take(&mut self.frontier) {
            (wanted.adjacent).of(node, side == BACKWARD, &mut steps, context)?;
            if takes_first {
                steps.sort_unstable();
            }
            for (next, id) in steps.drain(..) {
                let meets = self.credit.is_none() && other.reached.contains_key(&next);
                if meets || !has_met {
                    self.reach(next, (node, id), side, wanted.all);
                }
                has_met |= meets;
            }
            if has_met && takes_first {
                break;
            }
            let bytes = self.reached.len() * size_of::<(NodeId, Reached)>();
            context.charge_at_least("ShortestPath", bytes)?;
        }
        Ok(())
    }

    fn price(
        &mut self,
        side: usize,
        adjacent: &dyn Adjacent,
        context: &Context<'_>,
    ) -> Result<u64, QueryError> {
        if let Some(price) = self.price {
            return Ok(price);
        }
        let mut degrees = Vec::new();
        if let Some((along, types)) = adjacent.followed() {
            let direction = [along, along.map(Direction::reverse)][side];
            (context.read()).degrees(&self.frontier, direction, types, &mut degrees)?;
        }
        let price = degrees.iter().map(|degree| LOOKUP_STEPS + degree).sum();
        Ok(*self.price.insert(price))
    }

    /// What is left to pay of a price. Credit counts only if there is room for the steps that may come.
    fn due(&self, price: u64, wanted: Demand<'_>, context: &Context<'_>) -> u64 {
        let has_room = |_: &u64| {
            let more = match wanted.all {
                true => price,
                false => price.min(context.read().estimate_nodes(None)),
            };
            more as usize <= context.memo_room() / STEP_BYTES
        };
        let credit = self.credit.filter(has_room);
        price.saturating_sub(credit.unwrap_or(0))
    }
}

/// Clearing takes time by the room of a table, which one large search must not leave to all later ones.
fn clear<T>(table: &mut ByNode<T>) {
    let room = 4 * table.len().max(16);
    table.clear();
    table.shrink_to(room);
}

/// The nodes at which the paths pass from one tree to the other. That of the side `new` has only its root.
fn meet(
    trees: &mut [&mut Tree; 2],
    new: usize,
    wanted: Demand<'_>,
    context: &mut Context<'_>,
) -> Result<SmallVec<NodeId, 1>, QueryError> {
    loop {
        let frontier = trees[new].frontier.iter().copied();
        let met = frontier.filter_map(|node| {
            let depth = trees[1 - new].reached.get(&node)?.depth + trees[new].depth;
            (depth <= wanted.max).then_some(node)
        });
        let rank = |node: &NodeId| trees[FORWARD].reached.get(node).map(|it| it.rank);
        let met = match wanted.all {
            true => SmallVec::from_iter(met),
            false => SmallVec::from_iter(met.min_by_key(rank)),
        };
        let [forward, backward] = trees;
        if !met.is_empty()
            || forward.depth + backward.depth >= wanted.max
            || forward.frontier.is_empty()
            || backward.frontier.is_empty()
        {
            return Ok(met);
        }
        let prices = [
            forward.price(FORWARD, wanted.adjacent, context)?,
            backward.price(BACKWARD, wanted.adjacent, context)?,
        ];
        let is_forward = forward.due(prices[FORWARD], wanted, context)
            <= backward.due(prices[BACKWARD], wanted, context);
        let (side, tree, other) = match is_forward {
            true => (FORWARD, forward, backward),
            false => (BACKWARD, backward, forward),
        };
        tree.advance(side, other, wanted, context)?;
        tree.credit = (tree.credit).map(|credit| credit.saturating_sub(prices[side]));
        other.credit = other.credit.map(|credit| credit + prices[side]);
    }
}

/// The paths of a row: for each of their nodes the steps that lead on, in order.
#[derive(Default)]
struct Paths(ByNode<SmallVec<Step, 1>>);

impl Paths {
    /// Becomes those through some nodes that two trees have.
    fn trace(&mut self, trees: &[&mut Tree; 2], met: &[NodeId]) {
        clear(&mut self.0);
        self.0
            .extend(met.iter().map(|node| (*node, SmallVec::new())));
        for (side, tree) in trees.iter().enumerate() {
            let mut open = SmallVec::<NodeId, 8>::from(met);
            while let Some(node) = open.pop() {
                for &(parent, id) in tree.reached.get(&node).map_or(&[][..], |it| &it.parents) {
                    if self.0.try_insert(parent, SmallVec::new()).is_ok() {
                        open.push(parent);
                    }
                    let [from, to] = [[parent, node], [node, parent]][side];
                    self.0.entry(from).or_default().push((to, id));
                }
            }
        }
        self.0.values_mut().for_each(|steps| steps.sort_unstable());
    }
}

/// A node at which paths have begun, or ended.
#[derive(Default)]
struct End {
    node: Option<NodeId>,
    /// In how many rows, and the number of the last.
    rows: u64,
    last_row: u64,
    tree: Tree,
    charged: usize,
}

impl End {
    fn forget(&mut self, context: &mut Context<'_>) {
        if self.charged > 0 {
            context.resize_memo(&mut self.charged, 0);
        }
        *self = Self::default();
    }
}

/// See the module.
#[derive(Default)]
pub(crate) struct SharedEnds {
    view: Option<View>,
    rows: u64,
    ends: [[End; ENDS_MAX]; 2],
    /// The trees that are not kept.
    trees: [Tree; 2],
    paths: Paths,
}

impl SharedEnds {
    /// The shortest paths from one node to another. All rows have to allow the same steps.
    pub(crate) fn search<'s>(
        &'s mut self,
        nodes: [NodeId; 2],
        wanted: Demand<'_>,
        context: &mut Context<'_>,
    ) -> Result<impl Iterator<Item = Vec<RelationshipId>> + use<'s>, QueryError> {
        context.tick(1)?;
        let view = view_of(context);
        if self.view.replace(view) != Some(view) {
            let ends = self.ends.iter_mut().flatten();
            ends.for_each(|end| end.forget(context));
        }
        self.rows += 1;
        let places = [FORWARD, BACKWARD].map(|side| self.note(side, nodes[side], context));
        let rows = [FORWARD, BACKWARD].map(|side| self.ends[side][places[side]].rows);
        let side = usize::from(rows[BACKWARD] >= rows[FORWARD]);
        let (end, new) = (&mut self.ends[side][places[side]], 1 - side);
        let mut trees = self.trees.each_mut();
        trees[new].begin(nodes[new]);
        if end.rows < KEPT_FROM {
            trees[side].begin(nodes[side]);
        } else {
            if end.tree.credit.is_none() {
                end.tree.credit = Some(0);
                end.tree.begin(nodes[side]);
            }
            trees[side] = &mut end.tree;
        }
        let met = meet(&mut trees, new, wanted, context);
        self.paths.trace(&trees, met.as_deref().unwrap_or_default());
        let bytes = end.tree.steps * STEP_BYTES;
        // An error leaves a level half done.
        if met.is_err() || bytes != end.charged && !context.resize_memo(&mut end.charged, bytes) {
            end.forget(context);
        }
        let Paths(steps) = &self.paths;
        met.map(|_| ways(nodes[FORWARD], |node| Some(&steps.get(&node)?[..])))
    }

    /// Counts a row for an end, and gives its place. A new one takes that of the one that has not come for longest.
    fn note(&mut self, side: usize, node: NodeId, context: &mut Context<'_>) -> usize {
        let ends = &mut self.ends[side];
        let known = ends.iter().position(|end| end.node == Some(node));
        let place = known.unwrap_or_else(|| {
            let oldest = (0..ENDS_MAX).min_by_key(|place| ends[*place].last_row);
            let oldest = oldest.unwrap_or(0);
            ends[oldest].forget(context);
            oldest
        });
        let end = &mut ends[place];
        (end.node, end.rows, end.last_row) = (Some(node), end.rows + 1, self.rows);
        place
    }
}
