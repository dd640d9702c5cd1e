//! Labels that a walk asks of the nodes that it reaches, where all relationships of its types end at such nodes.
//!
//! The store finds that out batch by batch, for about as long as the tests of a batch take, so that a small query wastes little.

use retrograph_graph::ids::{Direction, TypeId};
use retrograph_graph::{EndCheck, EndLabel};
use smallvec::SmallVec;

use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::caches::{address, view_of};
use crate::exec::context::Context;
use crate::plan::expression::LabelToken;
use crate::plan::operator::Walk;
use crate::rules::Rule;

/// The ends of a smaller batch are tested.
const ROWS_MIN: usize = 256;

/// So many rows of a batch tell how many ends all have.
const SAMPLED_ROWS: usize = 8;

/// A sample mostly misses the hubs, so all may have so many times more.
const SKEW: u64 = 3;

/// Those of a row are counted no further.
const ENDS_PER_ROW_MAX: u64 = 256;

/// Whether the labels are known to be there for the rows of a batch.
#[inline]
pub(super) fn are_implied(
    walk: &Walk,
    types: &[TypeId],
    labels: &[LabelToken],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<bool, QueryError> {
    let is_due = batch.rows >= context.rules.threshold(ROWS_MIN, 1)
        && context.rules.allows(Rule::LabelCheckElimination);
    let wanted = is_due.then(|| wanted(walk, labels, context));
    let Some(wanted) = wanted.flatten() else {
        return Ok(false);
    };
    let (view, key) = (view_of(context), address(walk));
    let mut check = match context.memo().end_checks.remove(&key) {
        Some((of, check)) if of == view => check,
        _ => EndCheck::default(),
    };
    let more = match check.is_over() {
        true => 0,
        false => ends_expected(walk, types, batch, context)?,
    };
    let are_there = context
        .read()
        .check_ends(&mut check, types, &wanted, more)?;
    context.memo().end_checks.insert(key, (view, check));
    if are_there {
        context.rules.note(Rule::LabelCheckElimination);
    }
    Ok(are_there)
}

/// About how many ends a batch has, and one more for each row, whose list is read for them.
fn ends_expected(
    walk: &Walk,
    types: &[TypeId],
    batch: &Batch,
    context: &Context<'_>,
) -> Result<u64, QueryError> {
    let (starts, step, mut ends) = (
        batch.column(walk.from),
        batch.rows.div_ceil(SAMPLED_ROWS),
        0,
    );
    for row in (0..batch.rows).step_by(step) {
        if let Ok(Some(node)) = starts.node_at(row) {
            let degree =
                context
                    .read()
                    .degree_within(node.id, walk.direction, types, ENDS_PER_ROW_MAX)?;
            ends += degree.unwrap_or(ENDS_PER_ROW_MAX);
        }
    }
    Ok(SKEW * ends * step as u64 + batch.rows as u64)
}

/// None if the graph lacks one of the labels.
fn wanted(
    walk: &Walk,
    labels: &[LabelToken],
    context: &Context<'_>,
) -> Option<SmallVec<EndLabel, 4>> {
    let is_reached = |end: &Direction| walk.direction != Some(*end);
    let ends = Direction::ALL.into_iter().filter(is_reached);
    let each = ends.flat_map(|end| labels.iter().map(move |label| (end, label)));
    each.map(|(end, label)| Some((end, context.label_in(context.view, label)?)))
        .collect()
}
