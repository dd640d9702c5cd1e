//! Counts the matches of a [branch of a pattern](crate::optimize::aggregate::count_pushdown).
//!
//! The branch runs once for each node at which it hangs, for many nodes together. The numbers are kept for later rows while the query
//! has room for them, so a tree-shaped pattern takes time by its relationships and not by its matches.

use retrograph_graph::ids::NodeId;

use super::Starts;
use crate::base::error::QueryError;
use crate::exec::batch::{All, Batch, all_rows};
use crate::exec::caches::{View, address, view_of};
use crate::exec::context::Context;
use crate::exec::hash::number_map::NumberMap;
use crate::exec::live_slots::Live;
use crate::exec::operators::subquery::batching::tags_of;
use crate::exec::pipeline::{Flow, State, begin, push, states_of};
use crate::exec::vector::Vector;
use crate::functions::overflow;
use crate::plan::count_matches::{CountMatches, Matches};

/// What the number of one node takes, with its entry in a hash table.
const NODE_BYTES: usize = 32;

/// The numbers of matches that are known in one view.
#[derive(Default)]
pub(crate) struct KnownCounts {
    view: Option<View>,
    places: NumberMap<64>,
    counts: Vec<i64>,
    charged: usize,
}

/// Fresh states for the pipelines of the step.
pub(crate) fn states(count: &CountMatches) -> Vec<Vec<State>> {
    let of = |part: &Matches| states_of(&part.pipeline, &Live::of(part.weight.as_slice()));
    count.parts().map(of).collect()
}

/// The number of matches of each row.
pub(crate) fn counts(
    count: &CountMatches,
    states: &mut [Vec<State>],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vec<i64>, QueryError> {
    let (key, view) = (address(count), Some(view_of(context)));
    let mut known = context.memo().counts.remove(&key).unwrap_or_default();
    if known.view != view {
        known.clear(context);
        known.view = view;
    }
    let found = known.of_rows(count, &mut states[0], batch, context);
    let bytes = known.counts.len() * NODE_BYTES + known.places.bytes();
    if found.is_err() || !context.resize_memoized(&mut known.charged, bytes) {
        known.clear(context);
    }
    context.memo().counts.insert(key, known);
    let mut counts = found?;
    if let Some(left_out) = &count.left_out {
        let entry = batch.part(0..batch.rows, &All);
        let own = count_each(left_out, &mut states[1], entry, context)?;
        counts
            .iter_mut()
            .zip(own)
            .for_each(|(all, own)| *all -= own);
    }
    if count.is_optional {
        counts.iter_mut().for_each(|count| *count = (*count).max(1));
    }
    Ok(counts)
}

impl KnownCounts {
    fn clear(&mut self, context: &mut Context<'_>) {
        context.resize_memoized(&mut self.charged, 0);
        *self = Self::default();
    }

    /// The number of all matches of each row. The branch runs for the nodes that are new.
    fn of_rows(
        &mut self,
        count: &CountMatches,
        states: &mut [State],
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Vec<i64>, QueryError> {
        let starts = Starts::of_all(batch.column(count.from), batch.rows)?;
        let mut new = Vec::<NodeId>::new();
        let places = Vec::from_iter(starts.nodes.iter().map(|node| {
            let next = (self.counts.len() + new.len()) as u32;
            let place = self.places.group(node.0.cast_signed(), next);
            if place == next {
                new.push(*node);
            }
            place
        }));
        if !new.is_empty() {
            let (mut entry, view) = (Batch::of_rows(new.len()), context.view);
            entry.set(count.from, Vector::Nodes { ids: new, view });
            self.counts
                .extend(count_each(&count.all, states, entry, context)?);
        }
        let mut counts = vec![0; batch.rows];
        for (at, place) in places.into_iter().enumerate() {
            counts[starts.row(at) as usize] = self.counts[place as usize];
        }
        Ok(counts)
    }
}

/// Runs a pipeline for all rows together, and gives the number of matches of each.
fn count_each(
    matches: &Matches,
    states: &mut [State],
    mut entry: Batch,
    context: &mut Context<'_>,
) -> Result<Vec<i64>, QueryError> {
    let (mut counts, mut has_overflowed) = (vec![0_i64; entry.rows], false);
    entry.tags = Some(all_rows(entry.rows));
    begin(states, &entry);
    let add = &mut |_: &mut Context<'_>, found: Batch| {
        let mut add = |tag: &u32, weight: i64| {
            let count = &mut counts[*tag as usize];
            let (sum, overflows) = count.overflowing_add(weight);
            (*count, has_overflowed) = (sum, has_overflowed | overflows);
        };
        let tags = tags_of(&found).iter();
        match matches.weight.map(|slot| found.column(slot)) {
            None => tags.for_each(|tag| add(tag, 1)),
            Some(Vector::Int { values, .. }) => {
                tags.zip(values).for_each(|(tag, weight)| add(tag, *weight))
            }
            Some(weights) => tags
                .enumerate()
                .for_each(|(row, tag)| add(tag, weights.integer_at(row))),
        }
        Ok(Flow::More)
    };
    push(&matches.pipeline.steps, states, context, entry, add)?;
    match has_overflowed {
        true => Err(overflow("count()")),
        false => Ok(counts),
    }
}
