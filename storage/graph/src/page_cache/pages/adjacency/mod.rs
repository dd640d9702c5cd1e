//! Adjacency pages: the relationships of a block of nodes in one direction, by type, in arrays.
//!
//! One page holds every type, because one pass over the rows of the block gives them all. The directions lie apart, so
//! that one which nobody follows takes no memory that is short. For each type there are the starts of the lists of all
//! nodes, and the lists themselves one after another, sorted by neighbour and relationship. Where the types are many, a node
//! has one list for all of them.

mod by_type;
mod fetched;
mod hubs;
mod lists;
mod rows;

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::sync::{Arc, OnceLock};

use self::by_type::ByType;
pub(crate) use self::fetched::{FETCHED_TOGETHER, Fetched, Paged};
use self::hubs::Hubs;
use self::lists::{Lists, Past};
pub(crate) use self::rows::{AdjacencyRows, starts};
use crate::ids::{NodeId, RelationshipId, TypeId};
use crate::page_cache::arrays::ids::{
    Ids, Life, PAIR_BYTES, Types, calm, joined_pairs, split_pairs,
};
use crate::page_cache::delta::Delta;
use crate::page_cache::directory::{Absorb, Page};
use crate::page_cache::spill::Span;
use crate::store::blocks::BLOCK_IDS;

/// So many types of a page have lists of their own. Their starts take room, and a look for each node, whether it has that type or not.
const TYPES_APART_MAX: usize = 16;

/// Going through so many changes of a page takes about as long as counting a list that has some.
const CHANGES_PER_LIST: usize = 32;

/// For so many nodes it is worth a look whether any of their page has a loop.
const LOOPS_SOUGHT_MIN: usize = 1_024;

/// A relationship that came or went, as seen from one of its ends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AdjacencyChange {
    pub type_id: TypeId,
    pub neighbour: NodeId,
    pub relationship: RelationshipId,
    pub is_there: bool,
}

/// The relationships of the nodes of a block.
#[derive(Default)]
pub(crate) struct AdjacencyPage {
    lists: ByType,
    /// The number of the node of the first list: 0, but for [a page of one node](Self::of_node).
    first: u64,
    delta: Arc<Delta<AdjacencyChange>>,
    hubs: Arc<Hubs>,
    /// Whether the lists have a relationship of a node with itself, once that is known.
    has_loops: OnceLock<bool>,
}

impl Page for AdjacencyPage {
    type Change = AdjacencyChange;

    const CHANGES_ARE_SCATTERED: bool = true;

    fn delta(&self) -> &Arc<Delta<AdjacencyChange>> {
        &self.delta
    }

    fn bytes(&self) -> usize {
        let of = |lists: &Lists| {
            lists.starts.len() * 4
                + lists.types.bytes()
                + lists.neighbours.bytes()
                + lists.relationships.bytes()
                + lists.past.as_deref().map_or(0, Past::bytes)
                + size_of::<Lists>()
        };
        self.lists.iter().map(of).sum()
    }

    fn rows(&self) -> usize {
        self.lists.iter().map(|lists| lists.neighbours.len()).sum()
    }

    fn split(&self, arrays: &mut Vec<u8>) -> Option<Self> {
        self.with_lists(0, |lists| {
            Some((
                lists.types.clone(),
                lists.starts.clone(),
                split_pairs(lists.ids(), arrays)?,
            ))
        })
    }

    fn joined(&self, mut arrays: &[u8]) -> Option<Self> {
        self.with_lists(0, |lists| {
            let pairs = arrays.split_off(..lists.spilled_bytes())?;
            Some((
                lists.types.clone(),
                lists.starts.clone(),
                joined_pairs(lists.ids(), pairs)?,
            ))
        })
    }
}

impl Absorb for AdjacencyPage {
    fn absorb(&self, version: u64, delta: Arc<Delta<Self::Change>>) -> Option<Self> {
        let lists = self
            .changed_apart(version)
            .unwrap_or_else(|| self.at(version).0.lists);
        Some(Self {
            lists,
            first: 0,
            hubs: Arc::default(),
            has_loops: OnceLock::new(),
            delta,
        })
    }
}

type Row = (TypeId, NodeId, RelationshipId);

/// A part of the relationships of a node that has changes.
enum Piece<'p> {
    Base(&'p Lists, TypeId, Range<usize>),
    New(Row),
}

/// Whether a type is among some, or none is given.
#[inline(always)]
fn is_wanted(types: &[TypeId], type_id: TypeId) -> bool {
    match types {
        [] => true,
        [only] => *only == type_id,
        _ => types.contains(&type_id),
    }
}

impl AdjacencyPage {
    /// The lists at a version, if each type has its own, before and after.
    fn changed_apart(&self, version: u64) -> Option<ByType> {
        let mut changes: Vec<_> = self
            .delta
            .all(version)
            .map(|(local, change)| (local, *change))
            .collect();
        let row = |(local, of): &(u64, AdjacencyChange)| {
            (of.type_id, *local, of.neighbour, of.relationship)
        };
        // The newest change of a relationship counts.
        changes.reverse();
        changes.sort_by_key(row);
        changes.dedup_by_key(|change| row(change));
        let mut types = BTreeMap::<TypeId, (Option<&Lists>, &[_])>::new();
        for lists in &*self.lists {
            let Types::One(type_id) = lists.types else {
                return None;
            };
            types.entry(type_id).or_default().0 = Some(lists);
        }
        for of_type in changes.chunk_by(|one, next| one.1.type_id == next.1.type_id) {
            types.entry(of_type[0].1.type_id).or_default().1 = of_type;
        }
        let (none, are_few) = (Lists::default(), types.len() <= TYPES_APART_MAX);
        let lists = types
            .into_iter()
            .map(|(type_id, (lists, changes))| lists.unwrap_or(&none).changed(type_id, changes));
        are_few.then(|| lists.filter(|lists| lists.entries() > 0).collect())
    }

    /// A page of the present with the same delta, and other types, starts and ids for its lists.
    fn with_lists(
        &self,
        first: u64,
        mut make: impl FnMut(&Lists) -> Option<(Types, Box<[u32]>, [Ids; 2])>,
    ) -> Option<Self> {
        let lists = self.lists.iter().map(|lists| {
            let (types, starts, [neighbours, relationships]) = make(lists)?;
            Some(Lists {
                types,
                starts,
                neighbours,
                relationships,
                past: None,
            })
        });
        Some(Self {
            lists: lists.collect::<Option<_>>()?,
            first,
            delta: Arc::clone(&self.delta),
            hubs: Arc::clone(&self.hubs),
            has_loops: OnceLock::new(),
        })
    }

    /// Of a page that is spilled, that with the lists of one node. It is good for [`visit`](Self::visit) and
    /// [`count`](Self::count) of that node.
    pub(crate) fn of_node(&self, local: u64, span: &Span) -> Option<Self> {
        let mut offset = 0;
        self.with_lists(local, |lists| {
            let range = lists.range(local as usize);
            let bytes = offset + range.start * PAIR_BYTES..offset + range.end * PAIR_BYTES;
            offset += lists.spilled_bytes();
            let ids = span.read(bytes, |pairs| joined_pairs(lists.ids(), pairs))?;
            Some((
                lists.types.part(range.clone()),
                [0, range.len() as u32].into(),
                ids,
            ))
        })
    }

    /// Visits the relationships of a node, in order of type, neighbour and
    /// relationship; those to `other` only, if given.
    #[inline]
    pub fn visit(
        &self,
        local: u64,
        types: &[TypeId],
        other: Option<NodeId>,
        version: u64,
        mut f: impl FnMut(TypeId, NodeId, RelationshipId),
    ) {
        if self.delta.touches(local) {
            return self.pieces(local, types, other, version, |piece| match piece {
                Piece::Base(lists, type_id, run) => {
                    lists.each(run, version, |neighbour, id| f(type_id, neighbour, id))
                }
                Piece::New((type_id, neighbour, id)) => f(type_id, neighbour, id),
            });
        }
        self.visit_base(local, types, other, version, f);
    }

    /// Visits those that it has in any of some versions: at the first, or from a later one on.
    pub fn visit_within(
        &self,
        local: u64,
        types: &[TypeId],
        versions: Range<u64>,
        mut f: impl FnMut(NodeId, RelationshipId),
    ) {
        self.visit(local, types, None, versions.start, |_, neighbour, id| {
            f(neighbour, id)
        });
        let later = versions.start + 1..versions.end;
        for lists in self.lists.of(types) {
            let Some(past) = &lists.past else { continue };
            for at in lists.runs(local as usize, types).flat_map(|(_, run)| run) {
                if later.contains(&(past.from + u64::from(past.spans[at][0]))) {
                    f(
                        NodeId(lists.neighbours.get(at)),
                        RelationshipId(lists.relationships.get(at)),
                    );
                }
            }
        }
        for (version, change) in self.delta.of_place(local) {
            if change.is_there && later.contains(&version) && is_wanted(types, change.type_id) {
                f(change.neighbour, change.relationship);
            }
        }
    }

    #[inline]
    fn visit_base(
        &self,
        local: u64,
        types: &[TypeId],
        other: Option<NodeId>,
        version: u64,
        mut f: impl FnMut(TypeId, NodeId, RelationshipId),
    ) {
        for lists in self.lists.of(types) {
            for (type_id, mut run) in lists.runs((local - self.first) as usize, types) {
                if let Some(other) = other {
                    run = lists.narrow(run, other);
                }
                lists.each(run, version, |neighbour, id| f(type_id, neighbour, id));
            }
        }
    }

    /// Visits what [`visit`](Self::visit) does of a node with changes. What lies between two of them is one piece.
    fn pieces(
        &self,
        local: u64,
        types: &[TypeId],
        other: Option<NodeId>,
        version: u64,
        mut f: impl FnMut(Piece<'_>),
    ) {
        let changed = self.changed(local, types, other, version);
        let mut changed = changed.iter().peekable();
        for lists in self.lists.of(types) {
            for (type_id, mut run) in lists.runs((local - self.first) as usize, types) {
                if let Some(other) = other {
                    run = lists.narrow(run, other);
                }
                while let Some(&(row, is_there)) = changed.next_if(|(row, _)| row.0 <= type_id) {
                    if row.0 == type_id && !run.is_empty() {
                        let place = lists.place(run.clone(), row.1, row.2);
                        f(Piece::Base(lists, type_id, run.start..place.start));
                        run.start = place.end;
                    }
                    if is_there {
                        f(Piece::New(row));
                    }
                }
                f(Piece::Base(lists, type_id, run));
            }
        }
        changed
            .filter(|(_, is_there)| *is_there)
            .for_each(|(row, _)| f(Piece::New(*row)));
    }

    /// Whether a node has no changes, and all that [`Fetched`] has of it is wanted.
    #[inline(always)]
    pub fn is_plain(&self, local: u64, may_have_changes: bool) -> bool {
        self.lists.are_plain && !(may_have_changes && self.delta.touched().has(local))
    }

    /// Marks those of some nodes that are neighbours of one; none unless that is [plain](Self::is_plain).
    pub fn mark_neighbours(
        &self,
        local: u64,
        types: &[TypeId],
        others: &[NodeId],
        marks: &mut [bool],
    ) -> Option<()> {
        self.is_plain(local, true).then(|| {
            for lists in self.lists.of(types) {
                let list = lists.range((local - self.first) as usize);
                for (other, mark) in others.iter().zip(&mut *marks) {
                    *mark |= lists.neighbours.contains(list.clone(), other.0);
                }
            }
        })
    }

    /// Appends the neighbours of a node, and the relationships if there is a place
    /// for them. Returns how many.
    #[inline]
    pub fn append(
        &self,
        local: u64,
        types: &[TypeId],
        version: u64,
        neighbours: &mut Vec<NodeId>,
        mut relationships: Option<&mut Vec<RelationshipId>>,
    ) -> usize {
        let before = neighbours.len();
        if self.delta.touches(local) {
            self.pieces(local, types, None, version, |piece| match piece {
                Piece::Base(lists, _, run) => {
                    lists.neighbours.extend(run.clone(), NodeId, neighbours);
                    if let Some(relationships) = &mut relationships {
                        lists
                            .relationships
                            .extend(run, RelationshipId, relationships);
                    }
                }
                Piece::New((_, neighbour, id)) => {
                    neighbours.push(neighbour);
                    if let Some(relationships) = &mut relationships {
                        relationships.push(id);
                    }
                }
            });
            return neighbours.len() - before;
        }
        for lists in self.lists.of(types) {
            for (_, range) in lists.runs(local as usize, types) {
                match (&lists.past, &mut relationships) {
                    (None, Some(relationships)) => {
                        lists.neighbours.extend(range.clone(), NodeId, neighbours);
                        lists
                            .relationships
                            .extend(range, RelationshipId, relationships);
                    }
                    (None, None) => lists.neighbours.extend(range, NodeId, neighbours),
                    (Some(_), relationships) => lists.each(range, version, |neighbour, id| {
                        neighbours.push(neighbour);
                        if let Some(relationships) = relationships {
                            relationships.push(id);
                        }
                    }),
                }
            }
        }
        neighbours.len() - before
    }

    /// Sets the count of each node, from one on, to the number of relationships that [`visit`](Self::visit) would visit at
    /// the last of some versions. The first is that from which the page answers.
    pub fn count(
        &self,
        first: u64,
        types: &[TypeId],
        versions: RangeInclusive<u64>,
        counts: &mut [u64],
    ) {
        let (from, version) = versions.into_inner();
        counts.fill(0);
        for lists in self.lists.of(types) {
            lists.add_degrees((first - self.first) as usize, types, version, counts);
        }
        let recount = |local: u64, count: &mut u64| {
            *count = 0;
            let at = (local - self.first) as usize;
            self.lists.of(types).for_each(|lists| {
                lists.add_degrees(at, types, version, std::slice::from_mut(count))
            });
            *count = count.wrapping_add_signed(self.growth(local, types, from, version));
        };
        // Each node is asked whether it has changes, and its share of them have some.
        let changes = self.delta.len() as usize;
        let asked = counts.len() + counts.len() * changes * CHANGES_PER_LIST / BLOCK_IDS as usize;
        if asked <= changes {
            for (local, count) in (first..).zip(counts) {
                if self.delta.touches(local) {
                    recount(local, count);
                }
            }
            return;
        }
        // The base may have what changed up to its version, and has nothing of what came later.
        let mut unsure = Vec::new();
        for (local, changed, change) in self.delta.dated(version) {
            let count = local
                .checked_sub(first)
                .and_then(|at| counts.get_mut(at as usize));
            match count.filter(|_| is_wanted(types, change.type_id)) {
                None => {}
                Some(_) if changed <= from => unsure.push(local),
                Some(count) => *count = count.wrapping_add_signed(change.step()),
            }
        }
        unsure.sort_unstable();
        unsure.dedup();
        for local in unsure {
            recount(local, &mut counts[(local - first) as usize]);
        }
    }

    /// The same of one node that is [plain](Self::is_plain).
    #[inline]
    pub fn count_plain(&self, local: u64, types: &[TypeId]) -> u64 {
        let lengths = self
            .lists
            .of(types)
            .map(|lists| lists.range(local as usize).len());
        lengths.sum::<usize>() as u64
    }

    /// Takes the relationships of some of its nodes with themselves off their counts.
    pub fn take_off_loops(
        &self,
        nodes: &[NodeId],
        types: &[TypeId],
        version: u64,
        counts: &mut [u64],
    ) {
        let has_loops = || {
            let first = NodeId(nodes[0].0 - nodes[0].0 % BLOCK_IDS + self.first);
            self.lists.iter().any(|lists| lists.has_loops(first))
        };
        let has_none = match nodes.len() >= LOOPS_SOUGHT_MIN {
            true => !self.has_loops.get_or_init(has_loops),
            false => self.has_loops.get() == Some(&false),
        };
        for (node, count) in nodes.iter().zip(counts) {
            let local = node.0 % BLOCK_IDS;
            if !has_none || self.delta.touches(local) {
                self.visit(local, types, Some(*node), version, |_, _, _| *count -= 1);
            }
        }
    }

    /// The page of one moment, and the versions around it in which the base does not change.
    pub fn at(&self, version: u64) -> (Self, Range<u64>) {
        let mut rows = AdjacencyRows::new(None);
        let life = Life::ALWAYS;
        for local in 0..BLOCK_IDS {
            self.visit(local, &[], None, version, |type_id, neighbour, id| {
                rows.push(local as usize, type_id, neighbour, id, life);
            });
        }
        let pasts = self.lists.iter().filter_map(|lists| lists.past.as_deref());
        let edges = pasts.flat_map(|past| {
            let edges = past.spans.as_flattened().iter();
            edges.map(|edge| past.from + u64::from(*edge))
        });
        (rows.finish(Arc::default()), calm(edges, version))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;

    const LOCALS: &[u64] = &[0, 1, 9, BLOCK_IDS - 1];

    proptest! {
        #[test]
        fn a_page_that_absorbs_changes_has_what_they_leave(
            rounds in vec(vec((select(LOCALS), prop_oneof![0..3_u32, 0..40_u32], select(&[0, 5, 1_u64 << 40][..]), 0..2_u64, any::<bool>()), 0..40), 1..5),
        ) {
            let (mut page, mut expected) = (AdjacencyPage::default(), BTreeSet::new());
            for changes in rounds {
                for (local, type_id, neighbour, id, is_there) in changes {
                    let row @ (_, type_id, neighbour, relationship) = (local, TypeId(type_id), NodeId(neighbour), RelationshipId(id));
                    page.delta.append(local, 1, AdjacencyChange { type_id, neighbour, relationship, is_there });
                    if is_there { expected.insert(row) } else { expected.remove(&row) };
                }
                page = page.absorb(1, Arc::default()).unwrap();
                let mut found = Vec::new();
                for &local in LOCALS {
                    page.visit(local, &[], None, 1, |type_id, neighbour, id| found.push((local, type_id, neighbour, id)));
                }
                for (&local, types) in LOCALS.iter().zip([&[1][..], &[39, 0, 2, 0], &[50], &[7, 8, 9]]) {
                    let types = Vec::from_iter(types.iter().copied().map(TypeId));
                    let wanted = expected.iter().filter(|row| row.0 == local && types.contains(&row.1));
                    let (mut neighbours, mut count) = (Vec::new(), [0]);
                    page.append(local, &types, 1, &mut neighbours, None);
                    page.count(local, &types, 1..=1, &mut count);
                    prop_assert_eq!(count, [neighbours.len() as u64]);
                    prop_assert_eq!(neighbours, Vec::from_iter(wanted.map(|row| row.2)));
                }
                prop_assert_eq!(page.rows(), expected.len());
                prop_assert_eq!(found, Vec::from_iter(expected.clone()));
            }
        }
    }
}
