//! Degrees: how many relationships nodes have, where nothing else of these is wanted.

use retrograph_graph::Expansion;
use retrograph_graph::ids::{NodeId, TypeId};

use super::end_labels::are_implied;
use super::{Starts, check_degrees};
use crate::base::error::QueryError;
use crate::exec::batch::{BATCH_ROWS_MAX, Batch};
use crate::exec::context::Context;
use crate::exec::expressions::elements::has_labels;
use crate::exec::expressions::kernels::{Selected, selected};
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::vector::Vector;
use crate::plan::expression::LabelToken;
use crate::plan::operator::{Used, Walk};

/// Rows without columns go on by so many: they take no memory, but a later step may compute something for each.
const COUNTED_ROWS_MAX: usize = 1 << 16;

/// When nothing of the rows is needed, their number is: the sum of degrees.
pub(super) fn count_only(
    walk: &Walk,
    types: &[TypeId],
    batch: &Batch,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let nodes = Starts::of_all(batch.column(walk.from), batch.rows)?.nodes;
    let mut degrees = Vec::with_capacity(nodes.len());
    context
        .read()
        .degrees(&nodes, walk.direction, types, &mut degrees)?;
    context.tick(batch.rows)?;
    let rows = degrees.iter().sum::<u64>();
    for done in (0..rows).step_by(COUNTED_ROWS_MAX) {
        let part = (rows - done).min(COUNTED_ROWS_MAX as u64);
        if rest.push(context, Batch::of_rows(part as usize))? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    Ok(Flow::More)
}

/// How many rows a walk makes of each row, where it excludes nothing, and ends at nodes with some labels.
pub(crate) fn degrees(
    walk: &Walk,
    labels: &[LabelToken],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vec<i64>, QueryError> {
    let Some(types) = context.types(&walk.types) else {
        return Ok(vec![0; batch.rows]);
    };
    let starts = Starts::of_all(batch.column(walk.from), batch.rows)?;
    let mut degrees = Vec::with_capacity(starts.nodes.len());
    if labels.is_empty() || are_implied(walk, &types, labels, batch, context)? {
        let read = context.read();
        read.degrees(&starts.nodes, walk.direction, &types, &mut degrees)?;
    } else {
        degrees = labelled(&starts.nodes, walk, &types, labels, context)?;
    }
    context.tick(batch.rows)?;
    let degrees = degrees.into_iter().map(u64::cast_signed);
    let Some(rows) = starts.rows else {
        return Ok(degrees.collect());
    };
    let mut counts = vec![0; batch.rows];
    for (row, degree) in rows.into_iter().zip(degrees) {
        counts[row as usize] = degree;
    }
    Ok(counts)
}

/// For each node, how many of its relationships end at one with some labels.
fn labelled(
    nodes: &[NodeId],
    walk: &Walk,
    types: &[TypeId],
    labels: &[LabelToken],
    context: &mut Context<'_>,
) -> Result<Vec<u64>, QueryError> {
    check_degrees(nodes, walk, types, context)?;
    let (mut degrees, mut done) = (vec![0; nodes.len()], 0);
    while done < nodes.len() {
        let (read, mut found) = (context.read(), Expansion::default());
        let (from, direction) = (&nodes[done..], walk.direction);
        let count = read.expand_batch(from, direction, types, false, BATCH_ROWS_MAX, &mut found)?;
        context.tick(count + found.len())?;
        let rows = with_labels(found.rows, found.neighbours, labels, context)?;
        for of_row in rows.chunk_by(PartialEq::eq) {
            degrees[done + of_row[0] as usize] += of_row.len() as u64;
        }
        done += count;
    }
    Ok(degrees)
}

/// Those of some rows whose nodes have some labels.
fn with_labels(
    rows: Vec<u32>,
    ids: Vec<NodeId>,
    labels: &[LabelToken],
    context: &mut Context<'_>,
) -> Result<Vec<u32>, QueryError> {
    if labels.is_empty() {
        return Ok(rows);
    }
    let nodes = Vector::Nodes {
        ids,
        view: context.view,
    };
    Ok(
        match selected(
            &has_labels(&nodes, labels, rows.len(), context)?,
            rows.len(),
        )? {
            Selected::All => rows,
            Selected::Some(kept) => kept.iter().map(|at| rows[*at as usize]).collect(),
        },
    )
}

/// Takes a relationship that rows have used off those of their degrees that have counted it.
pub(crate) fn take_off(
    degrees: &mut [i64],
    used: Used,
    (walk, labels): (&Walk, &[LabelToken]),
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    let nodes = |slot| Starts::of_all(batch.column(slot), batch.rows);
    // Each row has both ends.
    let (starts, near, far) = (
        nodes(walk.from)?,
        nodes(used.ends[0])?,
        nodes(used.ends[1])?,
    );
    let (mut rows, mut others) = (Vec::new(), Vec::new());
    for (at, from) in starts.nodes.iter().enumerate() {
        let row = starts.row(at);
        let (near, far) = (near.nodes[row as usize], far.nodes[row as usize]);
        if *from == near || used.is_either && *from == far {
            rows.push(row);
            others.push(if *from == near { far } else { near });
        }
    }
    for row in with_labels(rows, others, labels, context)? {
        degrees[row as usize] -= 1;
    }
    Ok(())
}

/// The rows whose degree is not 0. The others are taken out of the degrees, too.
pub(crate) fn without_zeros(degrees: &mut Vec<i64>, batch: Batch, live: &Live) -> Batch {
    if !degrees.contains(&0) {
        return batch;
    }
    // Which rows stay cannot be foreseen, so nothing branches on it.
    let (mut rows, mut kept) = (vec![0; batch.rows], 0);
    let (places, numbers) = (&mut rows[..degrees.len()], &mut degrees[..]);
    for row in 0..numbers.len() {
        let degree = numbers[row];
        (places[kept], numbers[kept]) = (row as u32, degree);
        kept += usize::from(degree > 0);
    }
    rows.truncate(kept);
    degrees.truncate(kept);
    batch.gather(&rows, live)
}
