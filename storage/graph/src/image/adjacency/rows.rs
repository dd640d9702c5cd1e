//! Adjacency pages from their rows.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use super::lists::{Lists, Past};
use super::{AdjacencyChange, AdjacencyPage};
use crate::blocks::BLOCK_IDS;
use crate::ids::{NodeId, RelationshipId, TypeId};
use crate::image::delta::Delta;
use crate::image::ids::{Ids, Life};

/// The rows of a page to be.
pub(in crate::image) struct AdjacencyRows {
    lists: BTreeMap<TypeId, Rows>,
    /// The versions of a page of an interval.
    stretch: Option<Range<u64>>,
}

#[derive(Default)]
pub(super) struct Rows {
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
        let (lists, stretch) = (self.lists.into_iter(), self.stretch.as_ref());
        let lists = lists.map(|(type_id, rows)| rows.finish(type_id, stretch));
        AdjacencyPage {
            lists: lists.collect(),
            first: 0,
            delta,
        }
    }
}

impl Rows {
    pub fn finish(mut self, type_id: TypeId, stretch: Option<&Range<u64>>) -> Lists {
        let past = stretch.map(|stretch| {
            self.sort();
            Box::new(Past::new(&self.locals, &self.lives, stretch))
        });
        Lists {
            type_id,
            starts: starts(&self.locals),
            neighbours: Ids::new(&self.neighbours),
            relationships: Ids::new(&self.relationships),
            past,
        }
    }

    fn pick(&mut self, kept: &[usize]) {
        self.locals = kept.iter().map(|at| self.locals[*at]).collect();
        self.neighbours = kept.iter().map(|at| self.neighbours[*at]).collect();
        self.relationships = kept.iter().map(|at| self.relationships[*at]).collect();
        self.lives = kept.iter().map(|at| self.lives[*at]).collect();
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

/// Where the entries of each number start.
pub(in crate::image) fn starts(locals: &[u16]) -> Box<[u32]> {
    let mut starts = vec![0_u32; BLOCK_IDS as usize + 1];
    for local in locals {
        starts[usize::from(*local) + 1] += 1;
    }
    for at in 1..starts.len() {
        starts[at] += starts[at - 1];
    }
    starts.into_boxed_slice()
}
