//! A pattern for rows that [need not be crossed](crate::optimize::aggregate::optional_factorization) with all of its matches.
//!
//! It runs for the first of the rows of a batch that are alike. The others follow that row's first match, and get a copy of it.

use std::iter::repeat_n;

use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::memoize::expressions::changes_at;
use crate::exec::pipeline::{Flow, Rest};
use crate::plan::Slot;

/// Rows are alike if they follow one another. `run` finds the matches of rows as usual.
pub(crate) fn in_succession(
    alike_in: &[Slot],
    introduced: &[Slot],
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
    run: impl FnOnce(&Batch, &mut Context<'_>, &mut Rest<'_>) -> Result<Flow, QueryError>,
) -> Result<Flow, QueryError> {
    let columns = Vec::from_iter(batch.columns(alike_in).map(|(_, column)| column));
    let mut starts = all_rows(batch.rows);
    starts.retain(|row| {
        let row = *row as usize;
        row == 0
            || changes_at(&columns, row)
            || (batch.tags.as_ref()).is_some_and(|tags| tags[row - 1] != tags[row])
    });
    if starts.len() == batch.rows {
        return run(batch, context, rest);
    }
    let mut firsts = batch.gather_all(&starts);
    firsts.tags = Some(all_rows(starts.len()));
    starts.push(batch.rows as u32);
    let mut last = None;
    let mut spread = |context: &mut Context<'_>, found: Batch| {
        let (mut rows, mut matches) = (Vec::new(), Vec::new());
        for (at, &tag) in (0..).zip(found.tags.iter().flatten()) {
            let start = starts[tag as usize];
            let end = match last.replace(tag) == Some(tag) {
                true => start + 1,
                false => starts[tag as usize + 1],
            };
            rows.extend(start..end);
            matches.extend(repeat_n(at, (end - start) as usize));
        }
        let mut all = batch.gather(&rows, live);
        for (slot, values) in found.columns(live) {
            if introduced.contains(slot) || batch.column(*slot).is_absent() {
                all.set(*slot, values.gather(&matches));
            }
        }
        rest.push(context, all)
    };
    run(&firsts, context, &mut Rest::new(&[], &mut [], &mut spread))
}
