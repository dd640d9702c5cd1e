//! The lists of the nodes of a block, one after another.

use std::ops::Range;

use super::AdjacencyChange;
use crate::ids::{NodeId, RelationshipId, TypeId};
use crate::image::ids::{Ids, Life, PAIR_BYTES};
use crate::image::stages::{Change, Stages};
use crate::key_list::partition;

/// The relationships of one type.
pub(super) struct Lists {
    pub type_id: TypeId,
    /// Where the list of each node starts; one more than there are nodes.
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

    pub fn spilled_bytes(&self) -> usize {
        self.starts
            .last()
            .map_or(0, |end| *end as usize * PAIR_BYTES)
    }

    pub fn range(&self, local: usize) -> Range<usize> {
        match self.starts.get(local..local + 2) {
            Some(&[start, end]) => start as usize..end as usize,
            _ => 0..0,
        }
    }

    /// Adds the lengths of the lists of nodes, from one on, to their counts.
    pub fn add_degrees(&self, first: usize, version: u64, counts: &mut [u64]) {
        let Some(past) = &self.past else {
            let starts = self.starts[first..].iter().zip(&self.starts[first + 1..]);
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

    /// Lists of the present after changes, which are in the order of the lists and each of another relationship. What lies
    /// between two of them is copied at once.
    pub fn changed(&self, changes: &[(u64, AdjacencyChange)]) -> Self {
        let row = |at: usize| self.ids().map(|ids| ids.get(at));
        let copy = |range: Range<usize>, columns: &mut [Vec<u64>; 2]| {
            for (ids, column) in self.ids().into_iter().zip(columns) {
                ids.extend(range.clone(), |id| id, column);
            }
        };
        let rows = self.neighbours.len();
        let mut columns = [(); 2].map(|()| Vec::with_capacity(rows + changes.len()));
        let (mut copied, mut growth) = (0, vec![0; self.starts.len()]);
        for (local, change) in changes {
            let (list, ids) = (
                self.range(*local as usize),
                [change.neighbour.0, change.relationship.0],
            );
            let at = list.start + partition(list.len(), |at| row(list.start + at) < ids);
            let was_there = at < list.end && row(at) == ids;
            copy(copied..at, &mut columns);
            copied = at + usize::from(was_there);
            if change.is_there {
                columns[0].push(ids[0]);
                columns[1].push(ids[1]);
            }
            growth[*local as usize + 1] += i32::from(change.is_there) - i32::from(was_there);
        }
        copy(copied..rows, &mut columns);
        let starts = self
            .starts
            .iter()
            .zip(growth)
            .scan(0, |grown, (start, growth)| {
                *grown += growth;
                Some(start.wrapping_add_signed(*grown))
            });
        let [neighbours, relationships] = columns.map(|ids| Ids::new(&ids));
        Self {
            type_id: self.type_id,
            starts: starts.collect(),
            neighbours,
            relationships,
            past: None,
        }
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
