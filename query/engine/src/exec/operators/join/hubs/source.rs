//! What an expand or a seek finds from an *origin*, and what a write changes of that.

use retrograph_graph::ids::{Direction, ElementId, NodeId, RelationshipId, TypeId};
use retrograph_graph::value::Value;
use retrograph_graph::{GraphError, ScanCursor};

use crate::base::equivalent::Equivalent;
use crate::base::error::QueryError;
use crate::exec::batch::{BATCH_ROWS_MAX, Batch};
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::operators::scan::seek::Sought;
use crate::exec::row_expander::{node_vector, relationship_vector};
use crate::plan::Slot;
use crate::plan::operator::Walk;
use crate::plan::slots::SlotSet;

/// All that a step takes from its row.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Origin {
    /// The node that it walks from.
    Node(NodeId),
    /// That, and the one that it walks to.
    Pair(NodeId, NodeId),
    /// The value that it seeks.
    Value(Equivalent<Value>),
}

impl Origin {
    pub(crate) const fn of_value(value: Value) -> Self {
        Self::Value(Equivalent(value))
    }

    pub(super) fn heap_bytes(&self) -> usize {
        match self {
            Self::Value(Equivalent(value)) => value.heap_bytes(),
            _ => 0,
        }
    }
}

/// One thing that a step finds. They come in ascending order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Hit {
    type_id: TypeId,
    pub(crate) node: NodeId,
    /// Of a seek, this and the type are zero.
    pub(crate) relationship: RelationshipId,
}

impl Hit {
    pub(super) const LEAST: Self = Self::of_node(NodeId(0));

    const fn of_node(node: NodeId) -> Self {
        Self {
            type_id: TypeId(0),
            node,
            relationship: RelationshipId(0),
        }
    }
}

/// A step.
#[derive(Clone, Copy)]
pub(crate) enum Source<'p> {
    /// With the types that it has, and where its relationship goes.
    Walk(&'p Walk, &'p [TypeId], Option<Slot>),
    Seek(&'p Sought<'p>),
}

impl Source<'_> {
    /// What names it in the memo.
    pub(super) fn address(&self) -> usize {
        match self {
            Self::Walk(walk, ..) => address(*walk),
            Self::Seek(sought) => address(sought.key),
        }
    }

    /// Where it puts a node and a relationship.
    fn slots(&self) -> [Option<Slot>; 2] {
        match self {
            Self::Walk(walk, _, relationship) => [(!walk.into).then_some(walk.to), *relationship],
            Self::Seek(sought) => [Some(sought.node), None],
        }
    }

    /// The slots that it fills.
    pub(super) fn own(&self) -> SlotSet {
        self.slots().into_iter().flatten().collect()
    }

    /// Whether it finds nodes by way of relationships.
    pub(super) const fn walks_on(&self) -> bool {
        matches!(self, Self::Walk(walk, ..) if !walk.into)
    }

    /// Rows that have nothing but a hit each.
    pub(super) fn rows(&self, hits: &[Hit], context: &Context<'_>) -> Batch {
        let (mut rows, [node, relationship]) = (Batch::of_rows(hits.len()), self.slots());
        if let Some(slot) = node {
            let ids = hits.iter().map(|hit| hit.node);
            rows.set(slot, node_vector(ids.collect(), context.view));
        }
        if let Some(slot) = relationship {
            let ids = hits.iter().map(|hit| hit.relationship);
            rows.set(slot, relationship_vector(ids.collect(), context.view));
        }
        rows
    }

    /// All that it finds from an origin, unless that is more than so many, or its index does not answer.
    pub(super) fn hits(
        &self,
        origin: &Origin,
        most: usize,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Hit>>, QueryError> {
        let (read, mut hits) = (context.read(), Vec::new());
        let add = |node, relationship, type_id| {
            let hit = Hit {
                type_id,
                node,
                relationship,
            };
            hits.extend((hits.len() <= most).then_some(hit));
        };
        match (self, origin) {
            (Self::Walk(walk, types, _), Origin::Node(from)) => {
                read.expand(*from, walk.direction, types, add)?;
            }
            (Self::Walk(walk, types, _), Origin::Pair(from, to)) => {
                read.expand_into(*from, walk.direction, types, *to, add)?;
            }
            (Self::Seek(sought), Origin::Value(Equivalent(value))) => {
                let mut cursor = ScanCursor::default();
                while !cursor.is_done() && hits.len() <= most {
                    let (index, mut page) = (sought.index, Vec::new());
                    match read.seek_equal(index, value, &mut cursor, BATCH_ROWS_MAX, &mut page) {
                        Err(GraphError::IndexNotCovering { .. }) => return Ok(None),
                        found => found?,
                    }
                    hits.extend(page.into_iter().map(Hit::of_node));
                }
            }
            _ => return Ok(None),
        }
        context.tick(hits.len())?;
        Ok(Some(hits).filter(|hits| hits.len() <= most))
    }

    /// Those of some earlier hits that it still finds from an origin.
    pub(super) fn still_found(
        &self,
        origin: &Origin,
        hits: Vec<Hit>,
        context: &Context<'_>,
    ) -> Result<Vec<Hit>, QueryError> {
        let elements = Vec::from_iter(hits.iter().map(|hit| match self {
            Self::Walk(..) => ElementId::from(hit.relationship),
            Self::Seek(_) => hit.node.into(),
        }));
        let found = self.finding(&elements, context)?.into_iter();
        let mut hits =
            Vec::from_iter(found.filter_map(|(own, hit)| (own == *origin).then_some(hit)));
        // A loop is found both ways.
        hits.dedup();
        Ok(hits)
    }

    /// From where it finds each of some elements: a walk its relationships, a seek its nodes. No transaction is certified against
    /// this, since all hits of an origin have been read before it counts.
    pub(super) fn finding(
        &self,
        elements: &[ElementId],
        context: &Context<'_>,
    ) -> Result<Vec<(Origin, Hit)>, QueryError> {
        let (read, mut found) = (context.read().unnoted(), Vec::new());
        for element in elements {
            match (self, *element) {
                (Self::Walk(walk, types, _), ElementId::Relationship(id)) => {
                    if read.relationship_exists(id)?
                        && let Some(ends) = read.ends(id)?
                        && (types.is_empty() || types.contains(&ends.0))
                    {
                        found.extend(ways(walk, id, ends));
                    }
                }
                (Self::Seek(sought), ElementId::Node(node)) => {
                    let names = context.label(sought.label).zip(context.key(sought.key));
                    if let Some((label, key)) = names
                        && read.has_label(node, label)?
                    {
                        let value = read.property(*element, key)?;
                        found.push((Origin::of_value(value), Hit::of_node(node)));
                    }
                }
                _ => {}
            }
        }
        Ok(found)
    }
}

/// How a walk comes to a relationship with this type and these ends.
fn ways(
    walk: &Walk,
    relationship: RelationshipId,
    (type_id, start, end): (TypeId, NodeId, NodeId),
) -> impl Iterator<Item = (Origin, Hit)> {
    let ways = Direction::ALL.into_iter().zip([(start, end), (end, start)]);
    let ways = ways.filter(|(direction, _)| walk.direction.is_none_or(|own| own == *direction));
    ways.map(move |(_, (from, node))| {
        let origin = match walk.into {
            true => Origin::Pair(from, node),
            false => Origin::Node(from),
        };
        let hit = Hit {
            type_id,
            node,
            relationship,
        };
        (origin, hit)
    })
}
