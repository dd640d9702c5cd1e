//! The best row of each group, as people ask for it: `ORDER BY`, and then `head(collect(…))`.
//!
//! A row that comes behind another of its group changes neither the groups, nor their order, nor their first values. So the sort
//! leaves out those that it knows of: each group competes for one place in a table, by its hash and the first key of the order.
//! One that loses its place to another group keeps all its rows. Where only the first groups are [wanted], no row is kept that comes behind
//! the winners of as many places: its group is beyond the limit, or has a better row.

mod group_limit;

use std::hint::select_unpredictable;

use smallvec::SmallVec;

use super::ordering::ranks;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::{cannot_fail, used};
use crate::exec::hash::key_hasher::KeyHasher;
use crate::exec::hash::key_table::are_alike;
use crate::exec::vector::Vector;
use crate::functions::Aggregator;
use crate::plan::operator::{AggregateCall, SortKey};
use crate::plan::{Expression, Operator, Step};
use crate::rules::Rule;

/// Fewer rows are sorted as quickly.
const ROWS_MIN: usize = 32;

/// To leave out no more than this part of the rows is not worth a copy of the others.
const LEFT_OUT_PART: usize = 4;

/// Of some rows with the values of their first key, those that are not known to come behind another of their group, ascending. None
/// unless the next operator takes nothing but the first row of each group, and some are worth leaving out.
pub(crate) fn candidates(
    rows: &Batch,
    (key, values): (&SortKey, &Vector),
    next: &[Step],
    context: &mut Context<'_>,
) -> Option<Vec<u32>> {
    let groups = group_columns(&next.first()?.operator, rows, context)?;
    let ranks = ranks(values, rows.rows, key.descending)?;
    let wanted = group_limit::groups(key, next, rows, context);
    let found = match &groups[..] {
        [Vector::Nodes { ids, .. }] => {
            // Ids that follow one another spread best as they are.
            let hashes = ids.iter().map(|id| (id.0 ^ id.0 >> 16) as usize);
            compete(hashes, ranks, wanted, |one, other| ids[one] == ids[other])
        }
        _ => {
            let hashes = KeyHasher::default().of_rows(&groups, rows.rows);
            compete(
                hashes.iter().map(|hash| *hash as usize),
                ranks,
                wanted,
                |one, other| groups.iter().all(|column| are_alike(column, one, other)),
            )
        }
    };
    (found.len() < rows.rows - rows.rows / LEFT_OUT_PART
        && context.rules.applies(Rule::Top1PerGroup))
    .then_some(found)
}

/// The columns that tell the groups of some rows apart, if an operator takes nothing but the first row of each.
fn group_columns<'b>(
    next: &Operator,
    rows: &'b Batch,
    context: &Context<'_>,
) -> Option<SmallVec<&'b Vector, 4>> {
    let Operator::Aggregate {
        keys, aggregates, ..
    } = next
    else {
        return None;
    };
    let keys = keys.iter().map(|(_, key)| key);
    let takes_firsts = rows.rows >= context.rules.threshold(ROWS_MIN, 2)
        && context.rules.allows(Rule::Top1PerGroup)
        && keys.clone().all(|key| cannot_fail(key, rows, context))
        && aggregates
            .iter()
            .all(|call| takes_first(call, rows, context));
    let columns = keys.flat_map(used).map(|slot| rows.column(slot));
    let varying = columns.filter(|column| !matches!(column, Vector::Constant(_) | Vector::Absent));
    takes_firsts.then(|| varying.collect())
}

/// Whether a call has no use for any row of a group but the first.
fn takes_first(call: &AggregateCall, rows: &Batch, context: &Context<'_>) -> bool {
    let [argument] = &call.arguments[..] else {
        return false;
    };
    // `collect` passes over nulls.
    let is_known = || match argument {
        Expression::List(_) | Expression::Map(_) => true,
        Expression::Slot(slot) => rows.column(*slot).count_known(rows.rows) == rows.rows,
        _ => false,
    };
    cannot_fail(argument, rows, context)
        && (call.aggregator == Aggregator::First || call.items_read == Some(1) && is_known())
}

/// The candidates by the hash and the rank of each row, and by whether two are of one group. Who wins cannot be foreseen, so nothing
/// branches on it.
#[inline(never)]
fn compete(
    hashes: impl Iterator<Item = usize> + Clone,
    mut ranks: Vec<u64>,
    wanted: Option<usize>,
    are_of_one_group: impl Fn(usize, usize) -> bool,
) -> Vec<u32> {
    let count = ranks.len();
    // A place that nobody has yet has a row behind the last, to which none loses.
    ranks.push(u64::MAX);
    let mut table = vec![count as u32; count.next_power_of_two()];
    let mask = table.len() - 1;
    for (row, (hash, rank)) in hashes.clone().zip(&ranks).enumerate() {
        let best = &mut table[hash & mask];
        *best = select_unpredictable(*rank <= ranks[*best as usize], row as u32, *best);
    }
    let last = wanted
        .filter(|wanted| (1..count).contains(wanted))
        .map_or(u64::MAX, |wanted| {
            let mut best = Vec::from_iter(table.iter().map(|row| ranks[*row as usize]));
            *best.select_nth_unstable(wanted - 1).1
        });
    let (mut rows, mut kept) = (vec![0; count], 0);
    for (row, (hash, rank)) in hashes.zip(&ranks).enumerate() {
        let best = table[hash & mask] as usize;
        rows[kept] = row as u32;
        let may_be_best = (ranks[best] == *rank) | !are_of_one_group(best, row);
        kept += usize::from(may_be_best & (*rank <= last));
    }
    rows.truncate(kept);
    rows
}
