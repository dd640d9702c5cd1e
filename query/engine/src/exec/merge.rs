//! MERGE: finds a pattern for each row, or makes it.
//!
//! A row finds what the rows before it made. So a batch is done in [`runs`] of rows that cannot find each other's elements:
//! all of a run are looked for at once, what is missing is made at once, and the updates follow in the order of the rows.

mod runs;

use std::mem::{replace, take};

use super::batch::{All, BATCH_ROWS_MAX, Batch, all_rows};
use super::context::Context;
use super::create::{Maker, make};
use super::live::Live;
use super::pipeline::{Flow, Rest, State, run_nested};
use super::write::update;
use crate::base::error::QueryError;
use crate::plan::Pipeline;
use crate::plan::operator::{Creation, Update};

/// A MERGE.
pub(crate) struct Merge<'p> {
    pub(crate) find: &'p Pipeline,
    pub(crate) create: &'p Creation,
    pub(crate) on_match: &'p [Update],
    pub(crate) on_create: &'p [Update],
}

/// What was found for a run, or what was made.
#[derive(Default)]
struct Merged {
    rows: Batch,
    /// For each of them the row of the run that it is for.
    origins: Vec<u32>,
}

/// Merges for each row of a batch.
pub(crate) fn merge(
    merge: &Merge<'_>,
    states: &mut [State],
    clause: u16,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let mut done = Batch::default();
    for rows in runs::of(merge, batch, context) {
        let first = rows.start as usize;
        let run = match rows.len() {
            1 => batch.row(first, &All),
            count => {
                let mut run = batch.gather_all(&Vec::from_iter(rows));
                run.tags = Some(all_rows(count));
                run
            }
        };
        // What is made has the values that were looked for, also where a subquery computes them.
        let outer = replace(&mut context.sees_own_clause, true);
        let outcome = find(merge.find, states, &run, context).and_then(|found| {
            let mut made = missing(run, &found);
            if made.rows.rows > 0 {
                make(merge.create, clause, Maker::Merge, &mut made.rows, context)?;
            }
            Ok((found, made))
        });
        context.sees_own_clause = outer;
        let (found, made) = outcome?;
        let sides = [(found, merge.on_match), (made, merge.on_create)];
        in_order(sides, |mut merged, updates| {
            update(updates, clause, &merged.rows, context)?;
            let origins = merged.origins.iter().map(|row| first + *row as usize);
            let tags = batch.tags.as_ref();
            merged.rows.tags = tags.map(|tags| origins.map(|row| tags[row]).collect());
            merged.rows.retain(live);
            done.extend(merged.rows);
            Ok(())
        })?;
        if done.rows >= BATCH_ROWS_MAX && rest.push(context, take(&mut done))? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    rest.push(context, done)
}

/// Looks for the pattern of each row of a run.
fn find(
    pattern: &Pipeline,
    states: &mut [State],
    run: &Batch,
    context: &mut Context<'_>,
) -> Result<Merged, QueryError> {
    let mut found = Merged::default();
    let mut keep = |_: &mut Context<'_>, mut rows: Batch| {
        let origins = rows.tags.take().unwrap_or_else(|| vec![0; rows.rows]);
        found.origins.extend(origins);
        if found.rows.rows == 0 {
            found.rows = rows;
        } else if rows.rows > 0 {
            found.rows.append(&rows, &All);
        }
        Ok(Flow::More)
    };
    // What is stated of a time is sought at its beginning.
    let since = context.stated.valid.map(|valid| valid.from);
    context.at_instant(since, |context| {
        run_nested(&pattern.steps, states, context, run.clone(), &mut keep)
    })?;
    Ok(found)
}

/// The rows of a run for which nothing was found.
fn missing(run: Batch, found: &Merged) -> Merged {
    let mut origins = all_rows(run.rows);
    origins.retain(|row| found.origins.binary_search(row).is_err());
    let rows = match origins.len() {
        0 => Batch::default(),
        count if count == run.rows => run,
        _ => run.gather_all(&origins),
    };
    Merged { rows, origins }
}

/// Visits what was found and what was made in the order of the run, as many rows of one kind at once as follow each other.
fn in_order(
    mut sides: [(Merged, &[Update]); 2],
    mut visit: impl FnMut(Merged, &[Update]) -> Result<(), QueryError>,
) -> Result<(), QueryError> {
    let mut visited = [0, 0];
    loop {
        let next = |side: usize| sides[side].0.origins.get(visited[side]).copied();
        let (side, until) = match (next(0), next(1)) {
            (None, None) => return Ok(()),
            (Some(found), Some(made)) => (usize::from(made < found), found.max(made)),
            (found, _) => (usize::from(found.is_none()), u32::MAX),
        };
        let (merged, updates) = &mut sides[side];
        let rows = visited[side]..merged.origins.partition_point(|row| *row < until);
        visited[side] = rows.end;
        let part = match rows.len() == merged.origins.len() {
            true => take(merged),
            false => Merged {
                origins: merged.origins[rows.clone()].to_vec(),
                rows: (merged.rows).gather_all(&Vec::from_iter(rows.start as u32..rows.end as u32)),
            },
        };
        visit(part, updates)?;
    }
}
