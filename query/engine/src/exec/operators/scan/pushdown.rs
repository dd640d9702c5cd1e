//! What a scan does by itself: comparisons of properties of what it finds with values, tests of the labels of ends, and
//! [aggregations of properties](super::block_aggregation).
//!
//! The store makes them on the arrays of a whole block, and what is left goes on behind the filters. A scan begins as usual
//! and turns to this once its batches are full, so that a LIMIT wastes little. Where the store cannot, it goes on as usual.
//! The plan is the same either way, and so are the rows that PROFILE counts.

use retrograph_graph::ids::{Direction, LabelId, TypeId};
use retrograph_graph::{Filter, Selection};
use smallvec::SmallVec;

use super::block_aggregation::BlockAggregation;
use super::block_filters::Filters;
use super::relationships::RelationshipScan;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::morsels::Part;
use crate::exec::pipeline::{Flow, Kind, Rest, State};
use crate::exec::row_expander::{RowExpander, node_vector, relationship_vector};
use crate::plan::{Operator, Slot};
use crate::rules::Rule;

/// The filters behind a scan, as far as it can apply them.
pub(super) struct Pushdown {
    /// Where the scan puts what it finds.
    slot: Slot,
    /// One for each of the first steps behind it; known once they are needed.
    conditions: Option<Vec<Filter>>,
    /// The step behind these and the labels of ends, if it takes whole blocks.
    aggregation: Option<BlockAggregation>,
}

impl Pushdown {
    pub(crate) const fn on(slot: Slot) -> Self {
        Self {
            slot,
            conditions: None,
            aggregation: None,
        }
    }

    /// Whether it may be quicker than ranges of nodes, which give their columns in batches that fit the nearest cache.
    pub(super) fn beats_ranges(&self) -> bool {
        self.conditions.as_ref().is_none_or(|all| !all.is_empty())
            || self
                .aggregation
                .as_ref()
                .is_some_and(BlockAggregation::takes_sums)
    }

    /// Pushes on the nodes of the next block of a label, or of all, that pass the filters; none if they have to be drawn as usual.
    pub(crate) fn nodes(
        &mut self,
        label: Option<LabelId>,
        (expander, row): (&RowExpander<'_>, u32),
        part: &mut Part<'_>,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Option<Flow>, QueryError> {
        let slot = self.slot;
        if !self.is_due(None, expander, context, rest)? {
            return Ok(None);
        }
        // A label may have few nodes in each block, or lie in ranges.
        let conditions = self.conditions.as_deref().unwrap_or_default();
        if conditions.is_empty()
            && (self.aggregation.as_ref()).is_none_or(BlockAggregation::is_sparse)
        {
            return Ok(None);
        }
        let Some(found) = context
            .read()
            .select_label(label, conditions, &mut part.cursor)
        else {
            return Ok(None);
        };
        if part.claim().is_some() || self.aggregate(&found, context, rest)? {
            return Ok(Some(Flow::More));
        }
        let live = rest
            .live_behind(found.tested().len())
            .unwrap_or(expander.live());
        let mut batch = expander.repeated(row as usize, found.count(), live);
        if live.contains(&slot) {
            let mut ids = Vec::new();
            found.nodes(&mut ids);
            batch.set(slot, node_vector(ids, context.view));
        }
        rest.push_past(found.tested(), context, batch).map(Some)
    }

    /// The same for the next block of relationships of some types, each in its direction.
    pub(crate) fn relationships(
        &mut self,
        (scan, types): (&RelationshipScan, &[TypeId]),
        (expander, row): (&RowExpander<'_>, u32),
        part: &mut Part<'_>,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Option<Flow>, QueryError> {
        if !self.is_due(Some(scan), expander, context, rest)? {
            return Ok(None);
        }
        let (read, conditions) = (
            context.read(),
            self.conditions.as_deref().unwrap_or_default(),
        );
        let Some(mut found) = read.select_relationships(types, conditions, &mut part.cursor) else {
            return Ok(None);
        };
        let may_filter = context.rules.allows(Rule::ScanFilterPushdown);
        for step in rest.steps()[found.tested().len()..]
            .iter()
            .take_while(|_| may_filter)
        {
            match labels_of_end(&step.operator, scan, context) {
                Some((end, labels)) if read.pass_labels_of_ends(&mut found, end, &labels) => {}
                _ => break,
            }
        }
        if part.claim().is_some() || self.aggregate(&found, context, rest)? {
            return Ok(Some(Flow::More));
        }
        let live = rest
            .live_behind(found.tested().len())
            .unwrap_or(expander.live());
        let mut batch = expander.repeated(row as usize, found.count(), live);
        let needs_ends = live.contains(&scan.start) || live.contains(&scan.end);
        let (mut ids, mut starts, mut ends) = (Vec::new(), Vec::new(), Vec::new());
        if needs_ends || live.contains(&scan.relationship) {
            let both = needs_ends.then_some([&mut starts, &mut ends]);
            found.relationships(usize::MAX, &mut ids, both);
        }
        for (slot, vector) in [
            (scan.relationship, relationship_vector(ids, context.view)),
            (scan.end, node_vector(ends, context.view)),
            (scan.start, node_vector(starts, context.view)),
        ] {
            if live.contains(&slot) {
                batch.set(slot, vector);
            }
        }
        rest.push_past(found.tested(), context, batch).map(Some)
    }

    /// Counts the work on a block, and gives it to the aggregation, if that takes it. Returns whether it did.
    fn aggregate(
        &mut self,
        found: &Selection,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<bool, QueryError> {
        let (rows, filters) = (found.count(), found.tested().len());
        context.tick(found.tested().first().copied().unwrap_or(rows))?;
        if filters > 0 {
            context.rules.note(Rule::ScanFilterPushdown);
        }
        // Labels may be left to test.
        let next = rest
            .steps()
            .get(filters)
            .zip(rest.states().get_mut(filters));
        let (
            Some(aggregation),
            Some((
                step,
                State {
                    kind: Kind::Aggregate(state),
                    ..
                },
            )),
            1..,
        ) = (&mut self.aggregation, next, rows)
        else {
            return Ok(false);
        };
        if !aggregation.push(found, (&step.operator, self.slot), state, context)? {
            // The other blocks are likely to have no pages either.
            self.aggregation = None;
            return Ok(false);
        }
        context.rules.note(Rule::ScanAggregatePushdown);
        let entered: SmallVec<_, 4> = found.tested().iter().copied().chain([rows]).collect();
        rest.push_past(&entered, context, Batch::default())?;
        Ok(true)
    }

    /// Whether it is time to go by blocks. If so, what is to be done for each is known.
    fn is_due(
        &mut self,
        scan: Option<&RelationshipScan>,
        expander: &RowExpander<'_>,
        context: &mut Context<'_>,
        rest: &Rest<'_>,
    ) -> Result<bool, QueryError> {
        if !context.rules.threshold(
            expander.is_between_full_batches(),
            expander.origins.is_empty(),
        ) {
            return Ok(false);
        }
        if self.conditions.is_none() {
            let (filters, mut conditions) = (Filters::on(self.slot), Vec::new());
            let may_filter = context.rules.allows(Rule::ScanFilterPushdown);
            for step in rest.steps().iter().take_while(|_| may_filter) {
                let Operator::Filter(test) = &step.operator else {
                    break;
                };
                match filters.of(test, context)? {
                    Some(condition) => conditions.push(condition),
                    None => break,
                }
            }
            let next = rest.steps()[conditions.len()..].iter().find(|step| {
                scan.is_none_or(|scan| labels_of_end(&step.operator, scan, context).is_none())
            });
            self.aggregation = next
                .filter(|_| context.rules.allows(Rule::ScanAggregatePushdown))
                .and_then(|step| BlockAggregation::of(&step.operator, self.slot, context));
            self.conditions = Some(conditions);
        }
        Ok(true)
    }
}

/// The end of what a scan finds and the labels that an operator asks of it, if it does nothing else.
fn labels_of_end(
    operator: &Operator,
    scan: &RelationshipScan,
    context: &Context<'_>,
) -> Option<(Direction, SmallVec<LabelId, 4>)> {
    let ends = Direction::ALL.into_iter().zip([scan.start, scan.end]);
    let mut asked = ends.filter_map(|(end, slot)| Some((end, operator.labels_of(slot)?)));
    let (end, labels) = asked.next()?;
    let labels = labels
        .iter()
        .map(|label| context.label_in(context.view, label));
    Some((end, labels.collect::<Option<_>>()?))
}
