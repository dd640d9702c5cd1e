//! What steps and expressions keep for the rest of an execution, to spare later rows work. Any of it can be made again.

use std::sync::Arc;

use hashbrown::HashMap;
use retrograph_graph::ids::{IndexId, LabelId};
use retrograph_graph::value::{Map, Value, ViewNumber};
use retrograph_graph::{DroppedRows, EndCheck, ViewStamp};

use super::context::Context;
use super::expressions::in_list::Membership;
use super::memoize::{Memoize, Site};
use super::operators::expand::count_matches::KnownCounts;
use super::operators::expand::intersection::Sides;
use super::operators::expand::list_heads::Heads;
use super::operators::join::hubs::HubJoin;
use super::operators::join::nodes::NodeJoin;
use super::operators::join::patterns::PatternJoin;
use super::operators::path::distances::Distances;
use super::operators::path::shared_search::SharedEnds;
use super::operators::temporal::time_range::Narrowing;
use crate::base::error::QueryError;
use crate::plan::Slot;

/// By the [`address`] of a part of the plan.
type ByAddress<T, Key = usize> = HashMap<Key, T, foldhash::fast::RandomState>;

/// See the module.
#[derive(Default)]
pub(crate) struct Memo {
    /// For the steps behind a scan, and its label; none if it is no join.
    pub(super) node_joins: ByAddress<Option<Box<NodeJoin>>, (usize, Option<LabelId>)>,
    /// For an expand or a seek.
    pub(super) hub_joins: ByAddress<Box<HubJoin>>,
    /// For the first step of a pattern or subquery.
    pub(super) pattern_joins: ByAddress<Option<Box<PatternJoin>>>,
    pub(super) distances: ByAddress<Distances>,
    pub(super) shared_ends: ByAddress<Box<SharedEnds>>,
    /// For a walk, with the view that it is about.
    pub(super) end_checks: ByAddress<(View, EndCheck)>,
    /// For a walk that was stopped at hubs.
    pub(super) list_heads: ByAddress<Heads>,
    /// For a branch whose matches are counted.
    pub(super) counts: ByAddress<Box<KnownCounts>>,
    /// For a walk after which a cycle is closed.
    pub(super) intersections: ByAddress<Box<Sides>>,
    /// For a pattern over a range of time.
    pub(super) narrowings: ByAddress<Narrowing>,
    /// The rows of dropped indexes, with the view that they are of.
    dropped: ByAddress<(View, Arc<DroppedRows>), IndexId>,
    pub(super) lists: ByAddress<Membership>,
    pub(super) memoized: ByAddress<Box<Memoize>, Site>,
    /// The part of `bytes` that these take, with the counts and the intersections. Another thread can begin without them.
    pub(super) memoized_bytes: usize,
    /// The long list or map of a variable that was held back last, and its bytes.
    pub(super) sizes: ByAddress<(Value, usize), Slot>,
    /// The parameters of the last inner query.
    pub(super) given: Map,
    /// What all of it is charged.
    pub(super) bytes: usize,
}

impl Memo {
    /// Forgets what belongs to single steps.
    pub(super) fn clear(&mut self) {
        *self = Self {
            sizes: std::mem::take(&mut self.sizes),
            given: std::mem::take(&mut self.given),
            ..Self::default()
        };
    }
}

/// What names a part of a plan, which outlives the execution and stays in its place.
pub(super) fn address<T: ?Sized>(part: &T) -> usize {
    std::ptr::from_ref(part).addr()
}

/// The view that steps read with its stamp, and the stamp of the query's own, of which a variable may be.
pub(super) type View = (ViewNumber, [ViewStamp; 2]);

pub(super) fn view_of(context: &Context<'_>) -> View {
    (
        context.view,
        [context.view, 0].map(|view| context.read_in(view).stamp()),
    )
}

/// The rows of an index that the plan of a receipt names, if the index has been dropped since.
pub(super) fn dropped_rows(
    index: IndexId,
    context: &mut Context<'_>,
) -> Result<Option<Arc<DroppedRows>>, QueryError> {
    if !context.rules.is_recorded || !context.read().has_lost(index) {
        return Ok(None);
    }
    let view = view_of(context);
    if let Some((_, rows)) = context
        .memo()
        .dropped
        .get(&index)
        .filter(|(known, _)| *known == view)
    {
        return Ok(Some(Arc::clone(rows)));
    }
    let Some(rows) = context.read().dropped_rows(index)?.map(Arc::new) else {
        return Ok(None);
    };
    context.charge_at_least("IndexSeek", rows.bytes())?;
    context
        .memo()
        .dropped
        .insert(index, (view, Arc::clone(&rows)));
    Ok(Some(rows))
}
