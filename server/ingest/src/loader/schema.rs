//! Constraints and indexes: statements that the engine runs, each in a commit that is a step of the job.

use std::sync::Arc;

use retrograph_cypher::ast::{IndexKind, SchemaCommand, StatementBody};
use retrograph_engine::{
    Collected, Engine, EngineSettings, Parameters, QueryError, RunOptions, schema_statements,
};
use retrograph_graph::Graph;
use retrograph_graph::commit::Committed;
use retrograph_graph::ids::SystemTime;

use super::{LoadError, Loader, Observer, Part, rejected};
use crate::events::ItemRef;
use crate::watermark::Watermark;
use crate::writer::{Batch, Writer};

/// What came of a statement.
enum Made {
    /// It has run, and made so many.
    New(Committed, u64),
    /// It is there already.
    Before,
    Refused(String),
}

impl Loader<'_> {
    /// Gives the commit.
    pub(super) fn load_schema(
        &mut self,
        item: ItemRef<'_>,
        statement: &str,
        time: Option<SystemTime>,
        part: Part,
        observer: &mut dyn Observer,
    ) -> Result<Option<Committed>, LoadError> {
        self.ahead.settle()?;
        self.end_bulk(observer)?;
        self.digest.add(Ok(item));
        self.events += 1;
        match self.make(statement, time, part)? {
            Made::New(committed, count) => {
                self.report.schema_created += count;
                return Ok(Some(committed));
            }
            Made::Before => {}
            Made::Refused(reason) => self.reject(rejected(item, reason), observer)?,
        }
        let empty = Batch::new(Writer::begin(self.graph));
        self.commit(empty, time, part, Vec::new())
    }

    fn make(
        &mut self,
        statement: &str,
        time: Option<SystemTime>,
        part: Part,
    ) -> Result<Made, LoadError> {
        let shown = shortened(statement);
        let parsed = match retrograph_cypher::parse(statement) {
            Ok(parsed) => parsed,
            Err(error) => return Ok(Made::Refused(format!("`{shown}`: {error}"))),
        };
        // A file of data must not be able to run anything else.
        match parsed.body {
            // Every graph has its lookup indexes from the start.
            StatementBody::Schema(SchemaCommand::CreateIndex(index))
                if index.kind == IndexKind::Lookup =>
            {
                return Ok(Made::Before);
            }
            StatementBody::Schema(
                SchemaCommand::CreateConstraint(_) | SchemaCommand::CreateIndex(_),
            ) => {}
            _ => {
                return Ok(Made::Refused(format!(
                    "`{shown}` makes neither a constraint nor an index"
                )));
            }
        }
        let watermark = Watermark {
            late: part.late,
            state: self.state_after(part),
            ..Watermark::default()
        };
        let options = RunOptions {
            commit: self.info(time, watermark)?,
            spares_past: true,
            ..RunOptions::default()
        };
        let engine = self
            .engine
            .get_or_insert_with(|| Engine::new(EngineSettings::default()));
        let run = |graph: &Arc<Graph>, options: &RunOptions| {
            let (parameters, mut rows) = (Parameters::default(), Collected::default());
            engine.run(graph, statement, &parameters, options, &mut rows)
        };
        let error = match run(self.graph, &options) {
            Ok(summary) => {
                let version = self.graph.latest();
                let time = self.graph.version_time(version)?;
                let count = summary.counters.constraints_added + summary.counters.indexes_added;
                return Ok(Made::New(Committed { version, time }, count));
            }
            Err(QueryError::Commit(error)) => return Err(error.into()),
            Err(error) => error,
        };
        // However it is spelt, what it makes in an empty graph is what a graph has that has it already.
        let empty = Graph::in_memory()?;
        let there = schema_statements(&self.graph.read_latest());
        let is_there = run(&empty, &RunOptions::default()).is_ok()
            && schema_statements(&empty.read_latest())
                .iter()
                .all(|made| there.contains(made));
        Ok(match is_there {
            true => Made::Before,
            false => Made::Refused(format!("`{shown}`: {error}")),
        })
    }
}

/// A statement for a message. It may be a whole file of something else.
fn shortened(statement: &str) -> String {
    const CHARACTERS_MAX: usize = 200;
    match statement.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}…", &statement[..end]),
        None => statement.to_owned(),
    }
}
