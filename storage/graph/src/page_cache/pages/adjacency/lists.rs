//! The lists of the nodes of a block, one after another.

use std::ops::Range;

use super::{AdjacencyChange, Row};
use crate::ids::{NodeId, RelationshipId, TypeId};
use crate::page_cache::arrays::ids::{Ids, Life, PAIR_BYTES, Types};
use crate::page_cache::arrays::stages::{Change, Stages};
use crate::store::key_list::partition;

/// The relationships of one type, or of all; those of a node in order of type, neighbour and relationship.
#[derive(Default)]
pub(super) struct Lists {
    pub types: Types,
    /// Where the list of each node starts, and where the last one ends. Nodes behind that have none.
    pub starts: Box<[u32]>,
    pub neighbours: Ids,
    pub relationships: Ids,
    /// In a page of an interval.
    pub past: Option<Box<Past>>,
}

/// When the relationships of some lists were there.
pub(super) struct Past {
    /// The first version of the page.
    pub from: u64,
    /// From and up to when each was there, counted from that version on.
    pub spans: Box<[[u32; 2]]>,
    /// How many each node had.
    degrees: Stages<Vec<u32>>,
}

impl Past {
    pub fn new(locals: &[u16], lives: &[Life], stretch: &Range<u64>) -> Self {
        let within = |version: u64| version.clamp(stretch.start, stretch.end);
        let mut steps = Vec::new();
        for (local, life) in locals.iter().zip(lives) {
            steps.push((*local, within(life.from), 1));
            steps.extend((life.to < stretch.end).then_some((*local, life.to, -1)));
        }
        steps.sort_unstable();
        let mut changes = Vec::new();
        for of_node in steps.chunk_by(|one, next| one.0 == next.0) {
            let mut value = 0_u32;
            for of_version in of_node.chunk_by(|one, next| one.1 == next.1) {
                let (local, version, _) = of_version[0];
                value = value.wrapping_add_signed(of_version.iter().map(|step| step.2).sum());
                changes.push(Change {
                    version,
                    local,
                    value,
                });
            }
        }
        let counted = |version| (within(version) - stretch.start) as u32;
        let spans = lives.iter().map(|life| [life.from, life.to].map(counted));
        Self {
            from: stretch.start,
            spans: spans.collect(),
            degrees: Stages::new(changes, <[u32]>::to_vec),
        }
    }

    pub fn bytes(&self) -> usize {
        size_of_val::<[[u32; 2]]>(&self.spans) + self.degrees.bytes(|degrees| 4 * degrees.len())
    }
}

impl Lists {
    pub const fn ids(&self) -> [&Ids; 2] {
        [&self.neighbours, &self.relationships]
    }

    /// How many relationships they have, be these spilled.
    pub fn entries(&self) -> usize {
        self.starts.last().map_or(0, |end| *end as usize)
    }

    pub fn spilled_bytes(&self) -> usize {
        self.entries() * PAIR_BYTES
    }

    /// The list of a node, type by type, as far as it is wanted. They must be lists that may have such types.
    #[inline]
    pub fn runs(
        &self,
        local: usize,
        wanted: &[TypeId],
    ) -> impl Iterator<Item = (TypeId, Range<usize>)> {
        let mut list = self.range(local);
        std::iter::from_fn(move || match &self.types {
            _ if list.is_empty() => None,
            Types::One(type_id) => Some((*type_id, std::mem::take(&mut list))),
            Types::Each(types) => next_run(types, wanted, &mut list),
        })
    }

    #[inline]
    pub fn range(&self, local: usize) -> Range<usize> {
        match self.starts.get(local..local + 2) {
            Some(&[start, end]) => start as usize..end as usize,
            _ => 0..0,
        }
    }

    /// Adds how many relationships of some types nodes have, from one on, to their counts.
    pub fn add_degrees(&self, first: usize, wanted: &[TypeId], version: u64, counts: &mut [u64]) {
        if wanted.is_empty() || matches!(self.types, Types::One(_)) {
            return self.add_lengths(first, version, counts);
        }
        for (local, count) in (first..).zip(counts) {
            for (_, run) in self.runs(local, wanted) {
                match self.past {
                    None => *count += run.len() as u64,
                    Some(_) => self.each(run, version, |_, _| *count += 1),
                }
            }
        }
    }

    fn add_lengths(&self, first: usize, version: u64, counts: &mut [u64]) {
        let Some(past) = &self.past else {
            let from = |first: usize| self.starts.get(first..).unwrap_or_default();
            let starts = from(first).iter().zip(from(first + 1));
            for (count, (start, end)) in counts.iter_mut().zip(starts) {
                *count += u64::from(end - start);
            }
            return;
        };
        let Some(stage) = past.degrees.at(version) else {
            return;
        };
        if let [count] = counts {
            *count += stage.entry(first).map_or(0, |at| stage.entries[at].into());
            return;
        }
        let locals = first..first + counts.len();
        let base = locals.start.min(stage.width)..locals.end.min(stage.width);
        let mut degrees = stage.entries[base].to_vec();
        degrees.resize(counts.len(), 0);
        stage.each_change(locals, |local, at| {
            degrees[local - first] = stage.entries[at]
        });
        for (count, degree) in counts.iter_mut().zip(degrees) {
            *count += u64::from(degree);
        }
    }

    /// Lists of one type and of the present after changes, which are in the order of the lists and each of another relationship. What lies
    /// between two of them is copied at once.
    pub fn changed(&self, type_id: TypeId, changes: &[(u64, AdjacencyChange)]) -> Self {
        let mut starts = self.starts.to_vec();
        let reach = changes.last().map_or(0, |(local, _)| *local as usize + 2);
        starts.resize(starts.len().max(reach), self.entries() as u32);
        let (mut neighbours, mut relationships) = (Vec::new(), Vec::new());
        let mut growth = vec![0; starts.len()];
        for (local, change) in changes {
            let list = starts[*local as usize] as usize..starts[*local as usize + 1] as usize;
            let place = self.place(list, change.neighbour, change.relationship);
            growth[*local as usize + 1] += i32::from(change.is_there) - place.len() as i32;
            neighbours.push((place.clone(), change.is_there.then_some(change.neighbour.0)));
            relationships.push((place, change.is_there.then_some(change.relationship.0)));
        }
        let starts = starts.iter().zip(growth).scan(0, |grown, (start, growth)| {
            *grown += growth;
            Some(start.wrapping_add_signed(*grown))
        });
        Self {
            types: Types::One(type_id),
            starts: starts.collect(),
            neighbours: self.neighbours.spliced(&neighbours),
            relationships: self.relationships.spliced(&relationships),
            past: None,
        }
    }

    /// Whether the list of a node has a relationship, of a type that they may have.
    pub fn contains(&self, local: usize, (type_id, neighbour, id): Row) -> bool {
        self.runs(local, &[type_id])
            .any(|(_, run)| !self.place(run, neighbour, id).is_empty())
    }

    /// Whether a list has its own node, if the first is of this one.
    pub fn has_loops(&self, first: NodeId) -> bool {
        let mut nodes = (0..self.starts.len()).zip(first.0..);
        nodes.any(|(local, node)| self.range(local).any(|at| self.neighbours.get(at) == node))
    }

    /// Where a run of one type has a relationship; if that is empty, where it would have it.
    #[inline]
    pub fn place(&self, run: Range<usize>, neighbour: NodeId, id: RelationshipId) -> Range<usize> {
        let order = |at: usize| {
            let by_neighbour = self.neighbours.get(at).cmp(&neighbour.0);
            by_neighbour.then_with(|| self.relationships.get(at).cmp(&id.0))
        };
        let at = run.start + partition(run.len(), |at| order(run.start + at).is_lt());
        at..at + usize::from(at < run.end && order(at).is_eq())
    }

    /// The part of a list that leads to one neighbour.
    pub fn narrow(&self, range: Range<usize>, other: NodeId) -> Range<usize> {
        let neighbour = |at: usize| self.neighbours.get(range.start + at);
        let start = partition(range.len(), |at| neighbour(at) < other.0);
        let count = (start..range.len())
            .take_while(|at| neighbour(*at) == other.0)
            .count();
        range.start + start..range.start + start + count
    }

    #[inline]
    pub fn each(
        &self,
        range: Range<usize>,
        version: u64,
        mut f: impl FnMut(NodeId, RelationshipId),
    ) {
        if let Some(past) = &self.past {
            // Which were there is not to be foreseen, so they are picked out without a branch.
            let now = (version - past.from) as u32;
            let mut there = [(0, 0); 32];
            for first in range.clone().step_by(there.len()) {
                let mut count = 0;
                let spans = &past.spans[first..range.end.min(first + there.len())];
                for (at, [from, to]) in (first..).zip(spans) {
                    there[count % 32] = (self.neighbours.get(at), self.relationships.get(at));
                    count += usize::from((*from <= now) & (now < *to));
                }
                for (neighbour, id) in &there[..count] {
                    f(NodeId(*neighbour), RelationshipId(*id));
                }
            }
            return;
        }
        if let (
            Ids::Narrow {
                base: nodes,
                values: neighbours,
            },
            Ids::Narrow {
                base: first,
                values: relationships,
            },
        ) = (&self.neighbours, &self.relationships)
        {
            let both = neighbours[range.clone()].iter().zip(&relationships[range]);
            for (neighbour, id) in both {
                f(
                    NodeId(nodes + u64::from(*neighbour)),
                    RelationshipId(first + u64::from(*id)),
                );
            }
            return;
        }
        for at in range {
            f(
                NodeId(self.neighbours.get(at)),
                RelationshipId(self.relationships.get(at)),
            );
        }
    }
}

/// Takes the next wanted type off the front of a list.
fn next_run(
    types: &[TypeId],
    wanted: &[TypeId],
    list: &mut Range<usize>,
) -> Option<(TypeId, Range<usize>)> {
    loop {
        let rest = &types[list.clone()];
        let first = *rest.first()?;
        let type_id = match wanted {
            [] => first,
            _ => *wanted.iter().filter(|type_id| **type_id >= first).min()?,
        };
        let start = if type_id == first {
            0
        } else {
            rest.partition_point(|own| *own < type_id)
        };
        let run = list.start + start..list.start + rest.partition_point(|own| *own <= type_id);
        list.start = run.end;
        if !run.is_empty() {
            return Some((type_id, run));
        }
    }
}
