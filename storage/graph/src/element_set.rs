//! Sets of nodes and relationships that take about a bit for each where ids lie close together.

use std::iter::{Chain, Map};

use roaring::{RoaringTreemap, treemap};

use crate::ids::{ElementId, NodeId, RelationshipId};
use crate::read::place;

/// Some elements. They come in ascending order: nodes by id, then relationships by id.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ElementSet([RoaringTreemap; 2]);

/// The elements of a set, given the ids of each kind.
pub type Elements<Ids> = Chain<Map<Ids, fn(u64) -> ElementId>, Map<Ids, fn(u64) -> ElementId>>;

fn elements<Ids: Iterator<Item = u64>>([nodes, relationships]: [Ids; 2]) -> Elements<Ids> {
    let node: fn(u64) -> ElementId = |id| NodeId(id).into();
    let relationship: fn(u64) -> ElementId = |id| RelationshipId(id).into();
    nodes.map(node).chain(relationships.map(relationship))
}

impl ElementSet {
    /// Adds an element. Returns whether it is new.
    pub fn insert(&mut self, element: ElementId) -> bool {
        let (space, id) = place(element);
        self.0[space as usize].insert(id)
    }

    /// Removes an element, if it has it.
    pub fn remove(&mut self, element: ElementId) {
        let (space, id) = place(element);
        self.0[space as usize].remove(id);
    }

    /// Adds the elements of another set.
    pub fn add(&mut self, other: &Self) {
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own |= other;
        }
    }

    /// Whether it has an element.
    #[must_use]
    pub fn contains(&self, element: ElementId) -> bool {
        let (space, id) = place(element);
        self.0[space as usize].contains(id)
    }

    /// The numbers of its nodes and of its relationships.
    #[must_use]
    pub fn counts(&self) -> [usize; 2] {
        self.0.each_ref().map(|ids| ids.len() as usize)
    }

    /// The number of its elements.
    #[must_use]
    pub fn len(&self) -> usize {
        self.counts().iter().sum()
    }

    /// Whether it has no elements.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.iter().all(RoaringTreemap::is_empty)
    }

    /// About how much memory it takes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.0.iter().map(RoaringTreemap::serialized_size).sum()
    }

    /// Its elements.
    pub fn iter(&self) -> Elements<treemap::Iter<'_>> {
        elements(self.0.each_ref().map(RoaringTreemap::iter))
    }

    /// Its nodes.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.0[0].iter().map(NodeId)
    }

    /// Its relationships.
    pub fn relationships(&self) -> impl Iterator<Item = RelationshipId> {
        self.0[1].iter().map(RelationshipId)
    }
}

impl IntoIterator for ElementSet {
    type Item = ElementId;
    type IntoIter = Elements<treemap::IntoIter>;

    fn into_iter(self) -> Self::IntoIter {
        elements(self.0.map(RoaringTreemap::into_iter))
    }
}

impl<'s> IntoIterator for &'s ElementSet {
    type Item = ElementId;
    type IntoIter = Elements<treemap::Iter<'s>>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl Extend<ElementId> for ElementSet {
    fn extend<T: IntoIterator<Item = ElementId>>(&mut self, elements: T) {
        for element in elements {
            self.insert(element);
        }
    }
}

impl FromIterator<ElementId> for ElementSet {
    fn from_iter<T: IntoIterator<Item = ElementId>>(elements: T) -> Self {
        let mut set = Self::default();
        set.extend(elements);
        set
    }
}
