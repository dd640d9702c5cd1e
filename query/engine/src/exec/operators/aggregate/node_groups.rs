//! The groups of nodes, where keys such as `a.name` depend on one node alone.
//!
//! Keys are then computed and looked up for the first row of each node. That is begun when there are many groups and some have
//! several rows, and given up when the keys turn out to be far fewer than the nodes.

use retrograph_graph::value::ViewNumber;
use smallvec::SmallVec;

use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::caches::{View, view_of};
use crate::exec::context::Context;
use crate::exec::expressions::{eval, used};
use crate::exec::hash::groups::Groups;
use crate::exec::hash::number_map::NumberMap;
use crate::exec::vector::Vector;
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Slot};
use crate::rules::Rule;

/// Fewer groups are found as quickly by their keys.
const GROUPS_MIN: usize = 256;

/// There is one row more for so many groups at least.
const GROUPS_PER_REPEAT_MAX: usize = 8;

/// So many nodes are remembered for each group.
const NODES_PER_GROUP_MAX: usize = 4;

/// See the module.
pub(super) enum NodeGroups {
    /// So many rows have come.
    Waiting(usize),
    Kept(Box<Known>),
    Unused,
}

/// The nodes so far.
pub(super) struct Known {
    slot: Slot,
    /// Their view, and what functions see.
    views: Option<(ViewNumber, View)>,
    /// Their places in `groups`.
    places: NumberMap<32>,
    groups: Vec<u32>,
}

impl Default for NodeGroups {
    fn default() -> Self {
        Self::Waiting(0)
    }
}

impl NodeGroups {
    /// The group of each row, unless it is to be found by its keys.
    pub(super) fn of_rows(
        &mut self,
        keys: &[(Slot, Expression)],
        groups: &mut Groups,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<u32>>, QueryError> {
        let count = groups.count();
        match self {
            Self::Waiting(rows)
                if count < context.rules.threshold(GROUPS_MIN, 0)
                    || !context.rules.allows(Rule::GroupByNode)
                    || context
                        .rules
                        .threshold(*rows <= count + count / GROUPS_PER_REPEAT_MAX, false) =>
            {
                *rows += batch.rows;
            }
            Self::Waiting(_) => {
                *self = Known::new(keys).map_or(Self::Unused, |known| Self::Kept(known.into()));
            }
            Self::Kept(known) if known.groups.len() > count * NODES_PER_GROUP_MAX => {
                *self = Self::Unused;
            }
            Self::Kept(_) | Self::Unused => {}
        }
        match self {
            Self::Kept(known) => {
                context.rules.note(Rule::GroupByNode);
                known.of_rows(keys, groups, batch, context)
            }
            _ => Ok(None),
        }
    }

    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Kept(known) => known.places.bytes() + known.groups.len() * 24,
            _ => 0,
        }
    }
}

impl Known {
    /// None yet, if the keys are computed of one variable.
    fn new(keys: &[(Slot, Expression)]) -> Option<Self> {
        let mut slots = keys.iter().flat_map(|(_, key)| used(key));
        let slot = slots.next()?;
        let is_computed = !matches!(keys, [(_, Expression::Slot(_))]);
        let is_of_one =
            slots.all(|other| other == slot) && keys.iter().all(|(_, key)| is_steady(key));
        (is_computed && is_of_one).then(|| Self {
            slot,
            views: None,
            places: NumberMap::default(),
            groups: Vec::new(),
        })
    }

    fn of_rows(
        &mut self,
        keys: &[(Slot, Expression)],
        groups: &mut Groups,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<u32>>, QueryError> {
        let Vector::Nodes { ids, view } = batch.column(self.slot) else {
            return Ok(None);
        };
        let views = (*view, view_of(context));
        if *self.views.get_or_insert(views) != views {
            return Ok(None);
        }
        let (mut new, mut next) = (Vec::new(), self.groups.len() as u32);
        let places = (0..).zip(ids).map(|(row, id)| {
            let place = self.places.group(id.0.cast_signed(), next);
            if place == next {
                new.push(row);
                next += 1;
            }
            place
        });
        let mut places: Vec<u32> = places.collect();
        if !new.is_empty() {
            let nodes = batch.gather(&new, &[self.slot]);
            let vectors = keys.iter().map(|(_, key)| eval(key, &nodes, context));
            let vectors = vectors.collect::<Result<SmallVec<_, 4>, _>>()?;
            self.groups.extend(groups.of_rows(&vectors, nodes.rows));
        }
        for place in &mut places {
            *place = self.groups[*place as usize];
        }
        Ok(Some(places))
    }
}
