//! The rows of a view, and how they are brought to a state of the graph.

mod changes;
mod chunks;
mod groups;
mod runner;
mod sum;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use retrograph_engine::materialized::{Chunk, ViewRows};
use retrograph_engine::{Parameters, QueryError};
use retrograph_graph::GraphError;
use retrograph_graph::ids::NodeId;
use retrograph_graph::value::Value;

use self::changes::{Changes, Timetable};
use self::chunks::Chunks;
use self::groups::Groups;
pub(crate) use self::runner::{Moment, Runner};
use crate::quota::{Charge, OverCap, Quota};
use crate::rewriting::definition::Definition;
use crate::rewriting::grouping::{Grouping, NODES, RELATIONSHIPS, STARTS};
use crate::rewriting::rewrite::Rows;

/// After so many rows, a build compares its size with the cap.
const ROWS_PER_CHECK: usize = 1_024;

/// A scan of all rows is faster than gathering more than one in so many.
const GATHER_SHARE: usize = 8;

/// Why a view has no rows.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error(transparent)]
    OverCap(#[from] OverCap),
    #[error("its query reads the clock")]
    Clock,
    #[error(
        "its query reads a personal property, whose values an erasure can take away at any time"
    )]
    Personal,
    #[error(
        "a grouping key has values that are equal but not the same, such as 1 and 1.0; convert the key to one type"
    )]
    MixedKeys,
    #[error("a sum {0}")]
    Sum(&'static str),
    #[error("its query fails: {0}")]
    Query(#[from] QueryError),
}

impl From<GraphError> for Failure {
    fn from(error: GraphError) -> Self {
        Self::Query(error.into())
    }
}

enum Table {
    Maintained(Box<Groups>),
    Recomputed(Chunks),
}

impl Table {
    const fn chunks(&self) -> &Chunks {
        match self {
            Self::Maintained(groups) => &groups.chunks,
            Self::Recomputed(chunks) => chunks,
        }
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Maintained(groups) => groups.bytes(),
            Self::Recomputed(chunks) => chunks.bytes(),
        }
    }
}

/// The rows of a view at one moment.
pub(crate) struct Stored {
    pub moment: Moment,
    table: Table,
    timetable: Timetable,
    charge: Charge,
    /// How long the query of the last build took.
    pub cost: Duration,
}

impl Stored {
    pub fn build(
        definition: &Definition,
        quota: &Arc<Quota>,
        runner: &Runner<'_>,
        moment: Moment,
    ) -> Result<Self, Failure> {
        let mut table = match definition.incremental() {
            Some(grouping) => Table::Maintained(Box::new(Groups::new(grouping))),
            None => Table::Recomputed(Chunks::default()),
        };
        let (mut charge, mut pending, mut storing) =
            (Charge::new(quota), Vec::<Vec<Value>>::new(), Duration::ZERO);
        let mut store = |pending: &mut Vec<Vec<Value>>| {
            let began = Instant::now();
            for row in pending.drain(..) {
                match &mut table {
                    Table::Maintained(groups) => groups.add(&row, 1)?,
                    Table::Recomputed(chunks) => chunks.push(row),
                }
            }
            storing += began.elapsed();
            Ok(charge.resize(table.bytes())?)
        };
        let began = Instant::now();
        runner.run(
            &moment,
            &definition.filling(),
            &Parameters::new(),
            &mut |row| {
                pending.push(row.to_vec());
                if pending.len() < ROWS_PER_CHECK {
                    Ok(())
                } else {
                    store(&mut pending)
                }
            },
        )?;
        store(&mut pending)?;
        let cost = began.elapsed().saturating_sub(storing);
        if let Table::Maintained(groups) = &mut table {
            groups.settle_all()?;
        }
        let mut stored = Self {
            timetable: Timetable::of(&moment.read(runner.graph)?)?,
            moment,
            table,
            charge,
            cost,
        };
        stored.check_cap()?;
        Ok(stored)
    }

    pub fn rows(&self) -> usize {
        self.table.chunks().len()
    }

    pub const fn bytes(&self) -> usize {
        self.charge.bytes()
    }

    /// Charges the present size. The cap may have been lowered since the last time.
    pub fn check_cap(&mut self) -> Result<(), OverCap> {
        self.charge
            .resize(self.table.bytes() + self.timetable.bytes())
    }

    /// Moves the rows to an earlier or a later moment, and says whether they are there now. They stay where they were if there are
    /// more than `changes_max` changes to look at, or if the view would have to be computed again.
    ///
    /// # Errors
    /// The rows are no longer those of any moment.
    pub fn move_to(
        &mut self,
        definition: &Definition,
        runner: &Runner<'_>,
        to: &Moment,
        changes_max: usize,
    ) -> Result<bool, Failure> {
        let Some(timed) = self.timetable.between(&self.moment, to) else {
            return Ok(false);
        };
        if self.moment.version != to.version || !timed.is_empty() {
            let (Some(grouping), Table::Maintained(groups)) =
                (definition.incremental(), &mut self.table)
            else {
                return Ok(false);
            };
            let found = Changes::between(
                grouping,
                runner.graph,
                [&self.moment, to],
                timed,
                changes_max,
            );
            let Ok(Some(changes)) = found else {
                return Ok(false);
            };
            let contributions = |moment| changed_matches(grouping, runner, moment, &changes);
            let (Ok(before), Ok(after)) = (contributions(&self.moment), contributions(to)) else {
                // A build finds out whether the failure is one of the view's own query.
                return Ok(false);
            };
            groups.exchange(&before, &after)?;
            self.timetable
                .follow(&to.read(runner.graph)?, &changes.touched)?;
        }
        self.moment = to.clone();
        Ok(true)
    }

    /// Whether it is worth finding the rows of a few nodes, instead of reading all.
    pub fn has_index(&self) -> bool {
        matches!(self.table, Table::Maintained(_)) && self.table.chunks().all().len() > 1
    }

    /// The rows for a query: all, or those that have one of some nodes in a column. `None` if sums cannot be merged exactly.
    pub fn select(
        &self,
        rows: Rows,
        anchor: Option<(usize, &BTreeSet<NodeId>)>,
    ) -> Option<ViewRows> {
        let (mut chunks, mut cost): (Vec<Arc<Chunk>>, _) =
            (self.table.chunks().all().to_vec(), self.cost);
        if let Table::Maintained(groups) = &self.table {
            let places = anchor.and_then(|(column, nodes)| {
                groups.places_of(column, nodes, self.rows() / GATHER_SHARE)
            });
            if let Some(places) = &places {
                chunks = Chunks::from_iter(places.iter().map(|place| groups.chunks.row(*place)))
                    .all()
                    .to_vec();
                cost = cost.mul_f64(places.len() as f64 / self.rows().max(1) as f64);
            }
            if rows == Rows::Merged {
                chunks.extend_from_slice(groups.remainders(places.as_deref())?.all());
            }
        }
        Some(ViewRows {
            chunks,
            are_repeated: rows == Rows::Repeated,
            cost,
        })
    }
}

/// The contributions at one moment of the matches that have a changed element.
fn changed_matches(
    grouping: &Grouping,
    runner: &Runner<'_>,
    moment: &Moment,
    changes: &Changes,
) -> Result<Vec<Vec<Value>>, Failure> {
    let [nodes, relationships] = changes
        .existing(&moment.read(runner.graph)?)?
        .map(Value::list);
    let mut parameters = Parameters::from([
        (NODES.to_owned(), nodes.clone()),
        (RELATIONSHIPS.to_owned(), relationships.clone()),
    ]);
    let (mut found, mut bytes) = (Vec::new(), 0);
    for place in 0..grouping.pattern.variables().len() {
        let starts = if place < grouping.pattern.relationships.len() {
            &relationships
        } else {
            &nodes
        };
        if matches!(starts, Value::List(all) if all.is_empty()) {
            continue;
        }
        parameters.insert(STARTS.to_owned(), starts.clone());
        runner.run(
            moment,
            &grouping.changed_matches(place),
            &parameters,
            &mut |row| {
                bytes += size_of::<Vec<Value>>() + chunks::bytes_of(row);
                if bytes > runner.memory_bytes_max {
                    return Err(QueryError::OutOfMemory {
                        operator: "MaterializedView",
                        limit_bytes: runner.memory_bytes_max,
                    }
                    .into());
                }
                found.push(row.to_vec());
                Ok(())
            },
        )?;
    }
    Ok(found)
}
