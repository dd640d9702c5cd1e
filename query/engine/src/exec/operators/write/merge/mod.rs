//! MERGE: finds a pattern for each row, or makes it.
//!
//! A row finds what the rows before it made. So a batch is done in [`batching`] of rows that cannot find each other's elements, or
//! ask for the very same. The first rows of each kind are looked for, what is missing is made at once, and the updates follow in the
//! order of the rows.

mod batching;
mod on_create;

use std::mem::{replace, take};
use std::ops::Range;

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::{NodeRef, RelationshipRef, Value};
use smallvec::SmallVec;

use self::batching::Runs;
use super::create::{Maker, make};
use super::{element_in, update};
use crate::base::error::QueryError;
use crate::exec::batch::{All, BATCH_ROWS_MAX, Batch};
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::operators::temporal::time_clause::Moment;
use crate::exec::pipeline::{Flow, Rest, State, run_nested};
use crate::exec::vector::Vector;
use crate::plan::operator::{Creation, Update};
use crate::plan::purity::is_local;
use crate::plan::{Expression, Operator, Pipeline, Slot};

/// A MERGE.
pub(crate) struct Merge<'p> {
    pub(crate) find: &'p Pipeline,
    pub(crate) create: &'p Creation,
    pub(crate) on_match: &'p [Update],
    pub(crate) on_create: &'p [Update],
}

/// Rows of a batch by their numbers.
type Rows = SmallVec<u32, 4>;

/// The matches of some rows of a batch: those that were found, then those that were made.
#[derive(Default)]
struct Matches {
    elements: Batch,
    /// The row that each is for, ascending.
    found: Rows,
    made: Rows,
    /// Whether those that were made have the properties of ON CREATE.
    are_preset: bool,
}

/// Rows that get the same updates, each with the place of a match.
#[derive(Default)]
struct Part {
    rows: Rows,
    matches: Rows,
    is_made: bool,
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
    let (runs, mut done) = (Runs::of(merge, batch, context), Batch::default());
    for run in runs.all() {
        let firsts = Rows::from_iter(run.clone().filter(|row| runs.first_like(*row) == *row));
        // What is made has the values that were looked for, also where a subquery computes them.
        let outer = replace(&mut context.sees_own_clause, true);
        let matches = merge.matches(&firsts, batch, states, clause, context);
        context.sees_own_clause = outer;
        let matches = matches?;
        let on_create = match matches.are_preset {
            true => &[],
            false => merge.on_create,
        };
        let has_updates = !merge.on_match.is_empty() || !on_create.is_empty();
        let mut finish = |part: Part| {
            let mut rows = part.rows_of(batch, &matches.elements, merge);
            let updates = if part.is_made {
                on_create
            } else {
                merge.on_match
            };
            update(updates, clause, &rows, context)?;
            rows.retain(live);
            let is_found = |row: usize| (part.matches[row] as usize) < matches.found.len();
            merge.show_ended(&mut rows, is_found, live, context)?;
            done.extend(rows);
            // All rows are merged even if no more are wanted.
            if done.rows >= BATCH_ROWS_MAX {
                rest.push(context, take(&mut done))?;
            }
            Ok::<(), QueryError>(())
        };
        let mut part = Part::default();
        for row in run {
            let first = runs.first_like(row);
            let (places, is_made) = matches.of(first);
            let is_made = is_made && first == row && has_updates;
            for place in places {
                let is_apart = part.is_made != is_made && !part.rows.is_empty();
                if is_apart || part.rows.len() == BATCH_ROWS_MAX {
                    finish(take(&mut part))?;
                }
                part.rows.push(row);
                part.matches.push(place as u32);
                part.is_made = is_made;
            }
        }
        finish(part)?;
    }
    rest.push(context, done)
}

impl Merge<'_> {
    /// The variables that it binds.
    fn slots(&self) -> impl Iterator<Item = Slot> {
        let nodes = self.create.nodes.iter().map(|node| node.slot);
        nodes.chain(self.create.relationships.iter().map(|it| it.slot))
    }

    /// Has what was found at an earlier instant, and was deleted since, be shown as it was then.
    fn recall(
        &self,
        found: &Batch,
        since: SystemTime,
        clause: u16,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let (transaction, writing) = context.writer(clause)?;
        for slot in self.slots().filter(|_| found.rows > 0) {
            let column = found.column(slot);
            let rows = (0..found.rows).filter(|_| !matches!(column, Vector::Absent));
            for element in rows.filter_map(|row| element_in(&column.get(row))) {
                transaction.recall(writing.sequence, element, since)?;
            }
        }
        Ok(())
    }

    /// Has the rest of the query read the elements that do not hold now as they were at the instant at which they were found.
    fn show_ended(
        &self,
        rows: &mut Batch,
        is_found: impl Fn(usize) -> bool,
        live: &Live,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let Some(valid) = context.stated.valid else {
            return Ok(());
        };
        let then = Moment {
            version: context.read().version(),
            valid: Some(valid.from),
            is_own: true,
        };
        for slot in self.slots().filter(|slot| live.contains(slot)) {
            if rows.column(slot).is_absent() {
                continue;
            }
            let shown = (0..rows.rows).map(|row| {
                Ok(match rows.get(slot, row) {
                    made if !is_found(row) => made,
                    Value::Node(node) if !context.read().node_exists(node.id)? => {
                        let view = context.view_at(then)?;
                        Value::Node(NodeRef { view, ..node })
                    }
                    Value::Relationship(of) if !context.read().relationship_exists(of.id)? => {
                        let view = context.view_at(then)?;
                        Value::Relationship(RelationshipRef { view, ..of })
                    }
                    present => present,
                })
            });
            let shown = shown.collect::<Result<_, QueryError>>()?;
            rows.set(slot, Vector::from_values(shown));
        }
        Ok(())
    }

    /// Whether a part of an expression has the same value before and after any rows are merged. An element that was found may be one
    /// that a row reads its values from. Updates other than of single properties and labels are not looked at: with these, each row
    /// is a [run](batching) by itself.
    fn leaves_unchanged(&self, part: &Expression) -> bool {
        match part {
            Expression::Literal(_) | Expression::Parameter(_) => true,
            Expression::Slot(slot) => self.slots().all(|own| own != *slot),
            // It names its variables without an expression for each.
            Expression::Path(_) => false,
            Expression::Property(_, read) => !self.on_match.iter().any(
                |update| matches!(update, Update::Property(_, key, _) if key.name == read.name),
            ),
            Expression::Call(function, _) if !function.is_deterministic => false,
            Expression::Call(function, _) if converts(function.name) => true,
            Expression::Call(_, arguments) if arguments.is_empty() => is_local(part),
            Expression::Arithmetic(..) | Expression::Coalesce(_) => true,
            _ => self.on_match.is_empty() && is_local(part),
        }
    }

    /// Finds or makes the pattern for some rows that cannot find each other's.
    fn matches(
        &self,
        rows: &[u32],
        batch: &Batch,
        states: &mut [State],
        clause: u16,
        context: &mut Context<'_>,
    ) -> Result<Matches, QueryError> {
        let mut matches = Matches::default();
        let together = if self.is_sought() { rows.len() } else { 1 };
        // What is stated of a time is sought at its beginning.
        let since = context.stated.valid.map(|valid| valid.from);
        if let Some(since) = since
            && since < context.writer(clause)?.0.began()
        {
            context.may_read_past()?;
        }
        context.at_instant(since, |context| {
            rows.chunks(together).try_for_each(|rows| {
                let mut entry = pick(batch, rows);
                entry.tags = (rows.len() > 1).then(|| rows.to_vec());
                let keep = &mut |_: &mut Context<'_>, mut found: Batch| {
                    match found.tags.take() {
                        Some(tags) => matches.found.extend(tags),
                        None => matches.found.extend((0..found.rows).map(|_| rows[0])),
                    }
                    matches.add(found, self);
                    Ok(Flow::More)
                };
                run_nested(&self.find.steps, states, context, entry, keep)
            })
        })?;
        if let Some(since) = since {
            self.recall(&matches.elements, since, clause, context)?;
        }
        let missing = rows
            .iter()
            .filter(|row| matches.found.binary_search(row).is_err());
        matches.made = missing.copied().collect();
        if !matches.made.is_empty() {
            let mut made = pick(batch, &matches.made);
            made.tags = None;
            let presets = self.presets(&made, context)?;
            matches.are_preset = !presets.is_empty();
            let maker = Maker::Merge(&presets);
            make(self.create, clause, maker, &mut made, context)?;
            matches.add(made, self);
        }
        Ok(matches)
    }

    /// Whether the pattern is found by an index or from a node. A scan is quicker for one row at a time.
    fn is_sought(&self) -> bool {
        self.find.steps.iter().all(|step| {
            matches!(
                step.operator,
                Operator::Argument
                    | Operator::SeekNodes { .. }
                    | Operator::SeekRows(_)
                    | Operator::Expand { .. }
                    | Operator::Filter(_)
            )
        })
    }
}

/// Whether a function makes a value of another without a look at the graph, as loaders do to the fields of a row.
fn converts(function: &str) -> bool {
    matches!(
        function,
        "toInteger" | "toFloat" | "toBoolean" | "toString" | "toLower" | "toUpper" | "trim"
    )
}

impl Matches {
    fn add(&mut self, more: Batch, merge: &Merge<'_>) {
        if self.elements.rows == 0 {
            self.elements = more;
        } else if more.rows > 0 {
            let slots = Live::default().with(merge.slots());
            self.elements.retain(&slots);
            self.elements.append(&more, &slots);
        }
    }

    /// The places of those of a row, and whether it was made.
    fn of(&self, row: u32) -> (Range<usize>, bool) {
        if let Ok(at) = self.made.binary_search(&row) {
            let place = self.found.len() + at;
            return (place..place + 1, true);
        }
        let first = self.found.partition_point(|own| *own < row);
        let count = self.found[first..]
            .iter()
            .take_while(|own| **own == row)
            .count();
        (first..first + count, false)
    }
}

impl Part {
    /// Its rows with the elements of their matches.
    fn rows_of(&self, batch: &Batch, elements: &Batch, merge: &Merge<'_>) -> Batch {
        let mut rows = pick(batch, &self.rows);
        for slot in merge.slots() {
            match (elements.column(slot), &self.matches[..]) {
                (Vector::Absent, _) => {}
                (column, [only]) => rows.set(slot, Vector::Constant(column.get(*only as usize))),
                (column, places) => rows.set(slot, column.gather(places)),
            }
        }
        rows
    }
}

/// Some rows of a batch with their tags. Steps are quickest with a single one as constants.
fn pick(batch: &Batch, rows: &[u32]) -> Batch {
    let [row] = rows else {
        return batch.gather_all(rows);
    };
    let mut one = batch.row(*row as usize, &All);
    one.tags = batch.tags.as_ref().map(|tags| vec![tags[*row as usize]]);
    one
}
