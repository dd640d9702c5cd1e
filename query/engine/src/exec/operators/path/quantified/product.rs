//! The part of a product graph that a search has explored: breadth first from its start, a level at a time.

use std::collections::VecDeque;

use hashbrown::HashMap;
use retrograph_graph::ids::NodeId;

use super::Passed;
use super::machine::{Edge, Iteration, Machine, State};
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::operators::path::distances::{Distances, Steps};
use crate::exec::operators::path::neighbours::Step;

/// No edge, or no distance.
pub(super) const NONE: u32 = u32::MAX;

/// A state at a node. That of the start has the number 0.
pub(super) struct Vertex {
    pub(super) node: NodeId,
    state: State,
    /// The least number of relationships from the start.
    pub(super) distance: u32,
    /// The same to the end that was [measured](Product::measure) last.
    pub(super) left: u32,
    /// The edge by which it was reached first at that distance.
    parent: u32,
    /// The edges that leave it.
    out: std::ops::Range<u32>,
    /// The first and the last of those that lead to it. They are linked by the distance of where they come from.
    into: [u32; 2],
}

/// An edge between the vertices of two numbers.
pub(super) struct Explored {
    from: u32,
    pub(super) to: u32,
    pub(super) steps: Iteration,
    /// The next one to the same vertex.
    next: u32,
}

/// A node at which paths have to end within a length.
pub(super) struct Aim<'a> {
    pub(super) end: NodeId,
    pub(super) length_max: u32,
    pub(super) distances: &'a mut Distances,
    pub(super) steps: Steps<'a>,
}

/// Numbers by a length, of which only the least are taken out.
pub(super) struct Buckets {
    pub(super) length: u32,
    levels: VecDeque<Vec<u32>>,
}

impl Buckets {
    pub(super) fn of(number: u32, length: u32) -> Self {
        Self {
            length,
            levels: VecDeque::from([vec![number]]),
        }
    }

    pub(super) fn push(&mut self, number: u32, length: u32) {
        let place = (length - self.length) as usize;
        self.levels
            .resize_with(self.levels.len().max(place + 1), Vec::new);
        self.levels[place].push(number);
    }

    /// The last of those with the least length.
    pub(super) fn pop(&mut self) -> Option<u32> {
        while self.levels.front()?.is_empty() {
            self.leave_level();
        }
        self.levels[0].pop()
    }

    fn leave_level(&mut self) {
        self.levels.pop_front();
        self.length += 1;
    }
}

/// See the module.
pub(super) struct Product<'p, 'q> {
    machine: &'p Machine<'q>,
    row: usize,
    aim: Option<Aim<'p>>,
    numbers: HashMap<(NodeId, State), u32, foldhash::fast::RandomState>,
    pub(super) vertices: Vec<Vertex>,
    pub(super) edges: Vec<Explored>,
    /// The vertices of the last state, by distance and node.
    pub(super) ends: Vec<u32>,
    /// How many edges and vertices were left out that a longer path than those aimed at may take.
    pub(super) cut: usize,
    /// The vertices whose edges are not known yet, by distance.
    open: Buckets,
    /// The vertices that know what is left.
    measured: Vec<u32>,
    /// The edges of the walks that were measured, ascending.
    measured_edges: Vec<u32>,
    /// How many edges are linked.
    linked: u32,
    /// The bytes of steps that do not lie within an edge.
    spilled_bytes: usize,
}

impl<'p, 'q> Product<'p, 'q> {
    /// That of a row, with nothing but its start.
    pub(super) fn new(
        machine: &'p Machine<'q>,
        row: usize,
        start: NodeId,
        aim: Option<Aim<'p>>,
    ) -> Self {
        let mut product = Self {
            machine,
            row,
            aim,
            numbers: HashMap::default(),
            vertices: Vec::new(),
            edges: Vec::new(),
            ends: Vec::new(),
            cut: 0,
            open: Buckets::of(0, 0),
            measured: Vec::new(),
            measured_edges: Vec::new(),
            linked: 0,
            spilled_bytes: 0,
        };
        product.number(start, machine.first());
        product.vertices[0].distance = 0;
        product
    }

    /// The number of a vertex, which is added if it is new.
    fn number(&mut self, node: NodeId, state: State) -> u32 {
        *self.numbers.entry((node, state)).or_insert_with(|| {
            self.vertices.push(Vertex {
                node,
                state,
                distance: NONE,
                left: NONE,
                parent: NONE,
                out: 0..0,
                into: [NONE; 2],
            });
            self.vertices.len() as u32 - 1
        })
    }

    /// Its memory.
    pub(super) fn bytes(&self) -> usize {
        self.vertices.len() * (size_of::<Vertex>() + size_of::<(NodeId, State)>())
            + size_of_val(&self.edges[..])
            + self.spilled_bytes
    }

    /// Up to which length it has all paths, once a level is explored; [`NONE`] if there are no others.
    pub(super) fn length_known(&self) -> u32 {
        match &self.aim {
            _ if !self.open.levels.is_empty() => self.open.length - 1,
            Some(aim) if self.cut > 0 => aim.length_max,
            _ => NONE,
        }
    }

    /// The edges of the way by which a vertex was reached first.
    pub(super) fn first_way(&self, mut number: u32) -> Vec<u32> {
        let mut way = Vec::new();
        while number != 0 {
            let edge = self.vertices[number as usize].parent;
            way.push(edge);
            number = self.edges[edge as usize].from;
        }
        way.reverse();
        way
    }

    /// What some edges pass.
    pub(super) fn passed<'w>(&'w self, way: &'w [u32]) -> impl Iterator<Item = Passed<'w>> {
        way.iter().map(|edge| {
            let edge = &self.edges[*edge as usize];
            Passed {
                segment: self.vertices[edge.from as usize].state.segment,
                steps: &edge.steps,
            }
        })
    }

    /// Finds the edges of all vertices of the next distance; false if there are none.
    pub(super) fn explore(&mut self, context: &mut Context<'_>) -> Result<bool, QueryError> {
        if self.open.levels.is_empty() {
            return Ok(false);
        }
        let (mut at, mut edges, ends_before) = (0, Vec::new(), self.ends.len());
        // Moving on to the next segment takes no relationship, so the level grows while it is done.
        while let Some(&number) = self.open.levels[0].get(at) {
            at += 1;
            let Vertex {
                node,
                state,
                distance,
                ..
            } = self.vertices[number as usize];
            if distance != self.open.length || !self.admits(node, state, distance) {
                continue;
            }
            if state == self.machine.last() {
                self.ends.push(number);
                continue;
            }
            self.machine
                .edges(node, state, self.row, &mut edges, context)?;
            if let Some(aim) = &mut self.aim {
                aim.distances.grow(edges.len(), aim.steps, context)?;
            }
            let first = self.edges.len() as u32;
            edges.drain(..).for_each(|edge| self.add(number, edge));
            self.vertices[number as usize].out = first..self.edges.len() as u32;
            context.charge_at_least("SearchPath", self.bytes())?;
        }
        self.ends[ends_before..].sort_unstable_by_key(|end| self.vertices[*end as usize].node);
        self.open.leave_level();
        Ok(true)
    }

    /// Whether a path that is aimed at may be in a state at a node after so many relationships.
    fn admits(&mut self, node: NodeId, state: State, length: u32) -> bool {
        let Some(aim) = &self.aim else {
            return true;
        };
        if state == self.machine.last() {
            return node == aim.end;
        }
        let ends_within = |max: u32| length <= max && aim.distances.may_reach(node, max - length);
        let is_admitted = ends_within(aim.length_max);
        self.cut += usize::from(!is_admitted && ends_within(aim.steps.max));
        is_admitted
    }

    /// Adds an edge that leaves a vertex of the level.
    fn add(&mut self, from: u32, Edge { node, state, steps }: Edge) {
        let distance = self.open.length + steps.len() as u32;
        if !self.admits(node, state, distance) {
            return;
        }
        let (to, edge) = (self.number(node, state), self.edges.len() as u32);
        let vertex = &mut self.vertices[to as usize];
        if distance < vertex.distance {
            (vertex.distance, vertex.parent) = (distance, edge);
            self.open.push(to, distance);
        }
        if steps.spilled() {
            self.spilled_bytes += steps.capacity() * size_of::<Step>();
        }
        self.edges.push(Explored {
            from,
            to,
            steps,
            next: NONE,
        });
    }

    /// Links the new edges to where they lead. A search that takes first ways never needs it.
    fn link(&mut self) {
        let new = self.linked..self.edges.len() as u32;
        self.linked = new.end;
        for edge in new {
            let [first, last] = &mut self.vertices[self.edges[edge as usize].to as usize].into;
            match std::mem::replace(last, edge) {
                NONE => *first = edge,
                before => self.edges[before as usize].next = edge,
            }
        }
    }

    /// The edges by which the walks that were measured leave a vertex.
    pub(super) fn measured_from(&self, number: u32) -> &[u32] {
        let (out, edges) = (&self.vertices[number as usize].out, &self.measured_edges);
        &edges[edges.partition_point(|edge| *edge < out.start)
            ..edges.partition_point(|edge| *edge < out.end)]
    }

    /// Tells the vertices on walks to an end, of up to a length, how many relationships are left. False if longer ones take other edges.
    pub(super) fn measure(
        &mut self,
        end: u32,
        length_max: u32,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        self.link();
        self.measured_edges.clear();
        for number in self.measured.drain(..) {
            self.vertices[number as usize].left = NONE;
        }
        self.vertices[end as usize].left = 0;
        let (mut open, mut is_all) = (Buckets::of(end, 0), true);
        while let Some(number) = open.pop() {
            let Vertex {
                left,
                state,
                into: [mut next, _],
                ..
            } = self.vertices[number as usize];
            if left != open.length {
                continue;
            }
            self.measured.push(number);
            while let Some(edge) = self.edges.get(next as usize) {
                context.tick(1)?;
                let own = std::mem::replace(&mut next, edge.next);
                let (from, further) = (
                    &mut self.vertices[edge.from as usize],
                    left + edge.steps.len() as u32,
                );
                if from.distance + further > length_max {
                    is_all = false;
                    // Within a segment all edges are equally long.
                    if state.count > 0 || from.distance + left > length_max {
                        break;
                    }
                    continue;
                }
                self.measured_edges.push(own);
                if further < from.left {
                    from.left = further;
                    open.push(edge.from, further);
                }
            }
        }
        self.measured_edges.sort_unstable();
        Ok(is_all)
    }
}
