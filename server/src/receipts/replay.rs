//! Replay: the query of a receipt once more, over the state that it read or another one.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_engine::functions::Ending;
use retrograph_engine::{AsOf, Control, Output, QueryError, RowSink, RunOptions, Views};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, GraphError};
use retrograph_ledger::Hash;
use retrograph_receipt::{Opening, Plan, RowOrder, RowProof, Statement};
use sha2::{Digest as _, Sha256};

use super::rows::HashedRows;
use super::values::{read_parameters, read_pins};
use crate::database::Database;

/// What came of a replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The same rows.
    Identical,
    /// Other rows.
    Differs,
    /// The query does not repeat, or it ended early; it was not run.
    NotReplayable,
}

/// A row of one answer that the other lacks.
#[derive(Clone, Debug, PartialEq)]
pub struct Difference {
    /// Whether it is new, not gone.
    pub is_added: bool,
    /// Its values.
    pub row: Vec<Output>,
}

/// A query that was run again.
#[derive(Clone, Debug)]
pub struct Replay {
    /// What came of it, over the state that the receipt names.
    pub verdict: Verdict,
    /// The columns.
    pub columns: Vec<Arc<str>>,
    /// How the answer over another state differs, if one was asked for: rows that are gone, then new ones.
    pub differences: Vec<Difference>,
}

/// A query cannot be run again.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplayError {
    /// What was asked is not known.
    #[error("the opening of the receipt is not kept here: give it")]
    NoOpening,
    /// The opening has parameters or a plan that no program of ours wrote.
    #[error("the opening cannot be read")]
    Opening,
    /// Nothing gives the same answer again.
    #[error("the query does not repeat, or it ended early")]
    Once,
    /// The version gives another answer than the receipt states.
    #[error(
        "the version gives another answer than the receipt states, so that none of it can be proven"
    )]
    OtherAnswer,
    /// The version is not kept any more.
    #[error("pruned: the version of the answer is not kept any more")]
    Pruned(#[source] GraphError),
    /// The query failed.
    #[error(transparent)]
    Query(#[from] QueryError),
}

/// Rows by their bytes, each with how often it came.
type Counted = BTreeMap<Vec<u8>, (u64, Vec<Output>)>;

/// What a query answered.
struct Answer {
    root: Hash,
    columns: Vec<Arc<str>>,
    rows: Counted,
}

#[derive(Default)]
struct Columns(Vec<Arc<str>>);

impl RowSink for Columns {
    fn columns(&mut self, columns: &[Arc<str>]) -> Result<(), QueryError> {
        self.0 = columns.to_vec();
        Ok(())
    }

    fn row(&mut self, _: &[Value], _: &Views) -> Result<Control, QueryError> {
        Ok(Control::Continue)
    }
}

impl Database {
    /// Runs the query of a receipt again over the state that it names; and over another version, or the latest if there
    /// is none so late, to tell the rows that differ.
    ///
    /// # Errors
    /// The version is not kept any more, or the query fails.
    pub fn replay(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        against: Option<Version>,
    ) -> Result<Replay, ReplayError> {
        self.replay_until(graph, statement, opening, against, &Ending::default())
    }

    /// The same for a procedure, whose query may be ended.
    pub(super) fn replay_until(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        against: Option<Version>,
        ending: &Ending,
    ) -> Result<Replay, ReplayError> {
        if !may_repeat(statement) {
            return Ok(Replay {
                verdict: Verdict::NotReplayable,
                columns: Vec::new(),
                differences: Vec::new(),
            });
        }
        let then = Version(statement.version);
        graph.read_at(then).map_err(ReplayError::Pruned)?;
        let valid_at = statement.valid_time.map(SystemTime);
        let is_compared = against.is_some();
        let again = self.ask_again(
            graph,
            (statement, opening),
            (then, valid_at),
            ending,
            is_compared,
        )?;
        let verdict = match again.root == statement.answer {
            true => Verdict::Identical,
            false => Verdict::Differs,
        };
        let mut differences = Vec::new();
        if let Some(version) = against.map(|version| version.min(graph.latest())) {
            let other =
                self.ask_again(graph, (statement, opening), (version, None), ending, true)?;
            differences.extend(missing(&again.rows, &other.rows, false));
            differences.extend(missing(&other.rows, &again.rows, true));
        }
        Ok(Replay {
            verdict,
            columns: again.columns,
            differences,
        })
    }

    /// The proof that one row was in the answer of a receipt, without the others; `None` if the answer has fewer rows.
    /// Rows are counted from 1, in the order in which the query gives them.
    ///
    /// # Errors
    /// As for [`Self::replay`], or the version gives another answer than the receipt states.
    pub fn prove_row(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        number: u64,
    ) -> Result<Option<RowProof>, ReplayError> {
        self.prove_row_until(graph, statement, opening, number, &Ending::default())
    }

    /// The same for a procedure, whose query may be ended.
    pub(super) fn prove_row_until(
        &self,
        graph: &Arc<Graph>,
        statement: &Statement,
        opening: &Opening,
        number: u64,
        ending: &Ending,
    ) -> Result<Option<RowProof>, ReplayError> {
        if !may_repeat(statement) {
            return Err(ReplayError::Once);
        }
        let then = Version(statement.version);
        graph.read_at(then).map_err(ReplayError::Pruned)?;
        let (mut at, mut wanted, mut equal) = (0, None, 0);
        let mut rows: Vec<[u8; 32]> = Vec::new();
        let mut keep = |bytes: &[u8], _: &[Output]| {
            at += 1;
            if at <= number {
                // Equal rows are told apart by how many came before.
                rows.push(Sha256::digest(bytes).into());
            }
            if at == number {
                equal = rows.iter().filter(|row| Some(*row) == rows.last()).count() - 1;
                wanted = Some(bytes.to_vec());
            }
        };
        let mut columns = Columns::default();
        let hashed = HashedRows::new(&mut columns, &opening.secret).in_order(statement.order);
        let mut hashed = hashed.keeping(&mut keep);
        let moment = (then, statement.valid_time.map(SystemTime));
        self.run_again(graph, (statement, opening), moment, ending, &mut hashed)?;
        let tree = hashed.into_tree().ok_or(ReplayError::Opening)?;
        if tree.root().root != statement.answer {
            return Err(ReplayError::OtherAnswer);
        }
        let which = match statement.order {
            RowOrder::Total => number,
            RowOrder::None => equal as u64,
        };
        Ok(wanted.and_then(|row| tree.prove(&row, which)))
    }

    /// Runs the query of an opening again over a version.
    fn run_again(
        &self,
        graph: &Arc<Graph>,
        (statement, opening): (&Statement, &Opening),
        (version, valid_at): (Version, Option<SystemTime>),
        ending: &Ending,
        rows: &mut HashedRows<'_>,
    ) -> Result<(), ReplayError> {
        let parameters = read_parameters(&opening.parameters).ok_or(ReplayError::Opening)?;
        let pins = match &opening.pins {
            None => None,
            Some(pins) => Some(read_pins(pins).ok_or(ReplayError::Opening)?),
        };
        let (now, answers) = pins.unzip();
        let options = RunOptions {
            as_of: Some(AsOf::Version(version)),
            valid_at,
            now,
            answers: answers.map(Arc::new),
            is_anew: true,
            drops_failing_rows: version.0 == statement.version,
            is_read_only: true,
            cancel: ending.cancel.clone(),
            timeout: ending.timeout,
            commit: CommitInfo {
                actor: Arc::clone(&opening.principal),
                ..CommitInfo::default()
            },
            ..RunOptions::default()
        };
        self.engine()
            .run(graph, &opening.text, &parameters, &options, rows)?;
        Ok(())
    }

    fn ask_again(
        &self,
        graph: &Arc<Graph>,
        (statement, opening): (&Statement, &Opening),
        moment: (Version, Option<SystemTime>),
        ending: &Ending,
        keeps_rows: bool,
    ) -> Result<Answer, ReplayError> {
        let mut counted = Counted::new();
        let mut keep = |bytes: &[u8], row: &[Output]| {
            let entry = counted.entry(bytes.to_vec());
            entry.or_insert_with(|| (0, row.to_vec())).0 += 1;
        };
        let mut columns = Columns::default();
        let mut rows = HashedRows::new(&mut columns, &opening.secret).in_order(statement.order);
        if keeps_rows {
            rows = rows.keeping(&mut keep);
        }
        self.run_again(graph, (statement, opening), moment, ending, &mut rows)?;
        let root = rows.end().rows.root(&opening.secret, statement.order).root;
        Ok(Answer {
            root,
            columns: columns.0,
            rows: counted,
        })
    }
}

/// Whether a query may run again. One that does not repeat may write, or call a procedure that does something.
fn may_repeat(statement: &Statement) -> bool {
    statement.plan != Plan::NotReplayable && statement.is_complete
}

/// The rows of one answer that another has less often.
fn missing(of: &Counted, other: &Counted, is_added: bool) -> Vec<Difference> {
    let mut missing = Vec::new();
    for (bytes, (count, row)) in of {
        let there = other.get(bytes).map_or(0, |(count, _)| *count);
        let difference = || Difference {
            is_added,
            row: row.clone(),
        };
        missing.extend((there..*count).map(|_| difference()));
    }
    missing
}
