//! Adjacency pages from their rows.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use super::by_type::ByType;
use super::lists::{Lists, Past};
use super::{AdjacencyChange, AdjacencyPage, TYPES_APART_MAX};
use crate::ids::{NodeId, RelationshipId, TypeId};
use crate::page_cache::arrays::ids::{Ids, Life, Types};
use crate::page_cache::delta::Delta;

/// The rows of a page to be.
pub(crate) struct AdjacencyRows {
    lists: BTreeMap<TypeId, Rows>,
    /// The versions of a page of an interval.
    stretch: Option<Range<u64>>,
}

#[derive(Default)]
struct Rows {
    locals: Vec<u16>,
    neighbours: Vec<u64>,
    relationships: Vec<u64>,
    lives: Vec<Life>,
}

impl AdjacencyRows {
    pub fn new(stretch: Option<Range<u64>>) -> Self {
        Self {
            lists: BTreeMap::new(),
            stretch,
        }
    }

    /// Takes a row in. Without intervals they come in order.
    pub fn push(
        &mut self,
        local: usize,
        type_id: TypeId,
        neighbour: NodeId,
        relationship: RelationshipId,
        life: Life,
    ) {
        let rows = self.lists.entry(type_id).or_default();
        rows.locals.push(local as u16);
        rows.neighbours.push(neighbour.0);
        rows.relationships.push(relationship.0);
        if self.stretch.is_some() {
            rows.lives.push(life);
        }
    }

    pub fn finish(self, delta: Arc<Delta<AdjacencyChange>>) -> AdjacencyPage {
        let (mut by_type, stretch) = (self.lists, self.stretch.as_ref());
        if stretch.is_some() {
            by_type.values_mut().for_each(Rows::sort);
        }
        let lists = match by_type.len() {
            ..=TYPES_APART_MAX => by_type
                .into_iter()
                .map(|(type_id, rows)| rows.finish(Types::One(type_id), stretch))
                .collect(),
            _ => ByType::from_iter([together(by_type, stretch)]),
        };
        AdjacencyPage {
            lists,
            first: 0,
            hubs: Arc::default(),
            has_loops: OnceLock::new(),
            delta,
        }
    }
}

/// One list for each node, of all its types.
fn together(by_type: BTreeMap<TypeId, Rows>, stretch: Option<&Range<u64>>) -> Lists {
    let (mut all, mut types) = (Rows::default(), Vec::new());
    for (type_id, rows) in by_type {
        all.locals.extend(rows.locals);
        all.neighbours.extend(rows.neighbours);
        all.relationships.extend(rows.relationships);
        all.lives.extend(rows.lives);
        types.resize(all.locals.len(), type_id);
    }
    let (mut places, mut order) = (starts(&all.locals), vec![0; types.len()]);
    for (at, local) in all.locals.iter().enumerate() {
        let place = &mut places[usize::from(*local)];
        order[*place as usize] = at;
        *place += 1;
    }
    all.pick(&order);
    all.finish(
        Types::Each(order.iter().map(|at| types[*at]).collect()),
        stretch,
    )
}

impl Rows {
    fn finish(self, types: Types, stretch: Option<&Range<u64>>) -> Lists {
        Lists {
            types,
            starts: starts(&self.locals),
            neighbours: Ids::new(&self.neighbours),
            relationships: Ids::new(&self.relationships),
            past: stretch.map(|stretch| Box::new(Past::new(&self.locals, &self.lives, stretch))),
        }
    }

    fn pick(&mut self, kept: &[usize]) {
        self.locals = kept.iter().map(|at| self.locals[*at]).collect();
        self.neighbours = kept.iter().map(|at| self.neighbours[*at]).collect();
        self.relationships = kept.iter().map(|at| self.relationships[*at]).collect();
        self.lives = kept
            .iter()
            .map_while(|at| self.lives.get(*at).copied())
            .collect();
    }

    /// Puts rows in order; one that was found among the current rows and again among those that
    /// ended, because it ended in between, is kept once.
    fn sort(&mut self) {
        let key = |rows: &Self, at: usize| {
            (
                rows.locals[at],
                rows.neighbours[at],
                rows.relationships[at],
                rows.lives[at],
            )
        };
        let mut order: Vec<usize> = (0..self.locals.len()).collect();
        order.sort_unstable_by_key(|at| key(self, *at));
        order.dedup_by_key(|at| {
            let (local, neighbour, id, life) = key(self, *at);
            (local, neighbour, id, life.from)
        });
        self.pick(&order);
    }
}

/// Where the entries of each number start, up to the greatest, and where those end.
pub(crate) fn starts(locals: &[u16]) -> Box<[u32]> {
    let greatest = locals.iter().copied().max().unwrap_or_default();
    let mut starts = vec![0_u32; usize::from(greatest) + 2];
    for local in locals {
        starts[usize::from(*local) + 1] += 1;
    }
    for at in 1..starts.len() {
        starts[at] += starts[at - 1];
    }
    starts.into_boxed_slice()
}
