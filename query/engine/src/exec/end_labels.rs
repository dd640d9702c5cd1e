//! Labels that a walk asks of the nodes that it reaches, where all relationships of its types end at such nodes.
//!
//! The store finds that out batch by batch, for about as long as the tests of a batch take, so that a small query wastes little.

use retrograph_graph::ids::{Direction, TypeId};
use retrograph_graph::{EndCheck, EndLabel};
use smallvec::SmallVec;

use super::context::Context;
use super::memo::{address, view_of};
use crate::base::error::QueryError;
use crate::plan::expression::LabelToken;
use crate::plan::operator::Walk;

/// The ends of a smaller batch are tested.
const ROWS_MIN: usize = 256;

/// For each row the store may take as long as to test so many ends.
const ENDS_PER_ROW: u64 = 32;

/// Whether the labels are known to be there, for a batch of so many rows.
#[inline]
pub(super) fn are_implied(
    walk: &Walk,
    types: &[TypeId],
    labels: &[LabelToken],
    rows: usize,
    context: &mut Context<'_>,
) -> Result<bool, QueryError> {
    let wanted = (rows >= ROWS_MIN).then(|| wanted(walk, labels, context));
    let Some(wanted) = wanted.flatten() else {
        return Ok(false);
    };
    let (view, key) = (view_of(context), address(walk));
    let mut check = match context.memo().end_checks.remove(&key) {
        Some((of, check)) if of == view => check,
        _ => EndCheck::default(),
    };
    let (read, more) = (context.read(), rows as u64 * ENDS_PER_ROW);
    let are_there = read.check_ends(&mut check, types, &wanted, more)?;
    context.memo().end_checks.insert(key, (view, check));
    Ok(are_there)
}

/// None if the graph lacks one of the labels.
fn wanted(
    walk: &Walk,
    labels: &[LabelToken],
    context: &Context<'_>,
) -> Option<SmallVec<[EndLabel; 4]>> {
    let is_reached = |end: &Direction| walk.direction != Some(*end);
    let ends = Direction::ALL.into_iter().filter(is_reached);
    let each = ends.flat_map(|end| labels.iter().map(move |label| (end, label)));
    each.map(|(end, label)| Some((end, context.label_in(context.view, label)?)))
        .collect()
}
