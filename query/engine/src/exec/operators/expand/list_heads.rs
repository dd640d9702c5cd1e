//! The first relationships of the hubs at which a walk is stopped again and again, as by EXISTS or the LIMIT of a subquery.
//!
//! Lists are read whole. A later run that comes to such a hub is given its head first, which mostly is enough.

use std::ops::Range;
use std::sync::Arc;

use hashbrown::HashMap;
use retrograph_graph::Expansion;
use retrograph_graph::ids::{NodeId, RelationshipId, TypeId};

use crate::base::error::QueryError;
use crate::exec::caches::{View, address, view_of};
use crate::exec::context::Context;
use crate::plan::operator::Walk;
use crate::rules::Rule;

/// A head has so many relationships at most, of which so many go on first.
const HEAD_LENGTH: usize = 256;
const FIRST_LENGTH: usize = 16;

/// A hub has so many at least.
const HUB_LENGTH: usize = 64;

/// With so many heads for one walk, all are forgotten, and a hub has to have twice as many relationships.
const HEADS_MAX: usize = 512;

/// So many of the next nodes of a batch are looked for among the hubs.
const NODES_MAX: usize = 64;

/// Those of one walk.
pub(crate) struct Heads {
    view: View,
    types: Vec<TypeId>,
    hub_length: usize,
    by_node: HashMap<NodeId, Head, foldhash::fast::RandomState>,
    /// The bytes that are charged to the query.
    charged: usize,
}

impl Heads {
    /// Keeps the head of a hub, if the query has the memory for it.
    fn add(
        &mut self,
        (node, length): (NodeId, usize),
        walk: &Walk,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        if self.by_node.len() == HEADS_MAX {
            self.by_node.clear();
            self.hub_length *= 2;
            context.resize_memo(&mut self.charged, 0);
        }
        let length = length.min(HEAD_LENGTH);
        let bytes = self.charged + length * size_of::<(NodeId, RelationshipId)>();
        if !context.resize_memo(&mut self.charged, bytes) {
            return Ok(());
        }
        let mut head = Vec::with_capacity(length);
        let add = |neighbour, id, _| {
            head.extend((head.len() < HEAD_LENGTH).then_some((neighbour, id)));
        };
        context
            .read()
            .expand(node, walk.direction, &self.types, add)?;
        context.rules.note(Rule::ListHeads);
        self.by_node.insert(node, Head(head.into()));
        Ok(())
    }
}

#[derive(Clone)]
pub(super) struct Head(Arc<[(NodeId, RelationshipId)]>);

impl Head {
    /// Its relationships, the first few by themselves.
    pub(crate) fn parts(&self) -> impl Iterator<Item = Expansion> {
        let part = |part: Range<usize>| {
            let (neighbours, relationships) = self.0[part.clone()].iter().copied().unzip();
            Expansion {
                rows: vec![0; part.len()],
                neighbours,
                relationships,
            }
        };
        let first = FIRST_LENGTH.min(self.0.len());
        [0..first, first..self.0.len()].into_iter().map(part)
    }

    /// Takes it off the list of its node.
    pub(crate) fn skip(&self, list: &mut Expansion) {
        let count = self.0.len().min(list.len());
        list.rows.drain(..count);
        list.neighbours.drain(..count);
        list.relationships
            .drain(..count.min(list.relationships.len()));
    }
}

/// The place of the first of some nodes whose head is kept, and that head.
#[inline]
pub(super) fn first_head(
    (walk, types): (&Walk, &[TypeId]),
    nodes: &[NodeId],
    context: &mut Context<'_>,
) -> Option<(usize, Head)> {
    if context.memo_if_any()?.list_heads.is_empty() {
        return None;
    }
    let view = view_of(context);
    let heads = context.memo().list_heads.get(&address(walk));
    let heads = heads.filter(|it| it.view == view && it.types == types)?;
    let mut nodes = nodes.iter().take(NODES_MAX).enumerate();
    nodes.find_map(|(at, node)| Some((at, heads.by_node.get(node)?.clone())))
}

/// The node of the last of the lists of some nodes and its length, if that may be a hub.
#[inline]
pub(super) fn last_hub(nodes: &[NodeId], lists: &Expansion) -> Option<(NodeId, usize)> {
    let (rows, last) = (&lists.rows, lists.rows.last()?);
    (rows[rows.len().checked_sub(HUB_LENGTH)?] == *last).then(|| {
        let length = rows.len() - rows.partition_point(|row| row < last);
        (nodes[*last as usize], length)
    })
}

/// Notes that a walk was stopped with such a list. From the second time on in one view its head is kept.
pub(super) fn note_stop(
    (walk, types): (&Walk, &[TypeId]),
    (node, length): (NodeId, usize),
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    if !context.rules.allows(Rule::ListHeads) {
        return Ok(());
    }
    let view = view_of(context);
    let known = context.memo().list_heads.remove(&address(walk));
    let heads = match known {
        Some(mut heads) if heads.view == view && heads.types == types => {
            if length >= heads.hub_length && !heads.by_node.contains_key(&node) {
                heads.add((node, length), walk, context)?;
            }
            heads
        }
        outdated => {
            context.resize_memo(&mut outdated.map_or(0, |heads| heads.charged), 0);
            Heads {
                view,
                types: types.to_vec(),
                hub_length: HUB_LENGTH,
                by_node: HashMap::default(),
                charged: 0,
            }
        }
    };
    context.memo().list_heads.insert(address(walk), heads);
    Ok(())
}
