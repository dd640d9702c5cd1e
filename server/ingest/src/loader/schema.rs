//! Constraints and indexes: statements that the engine runs, each in a commit that is a step of the job.

use retrograph_cypher::ast::{SchemaCommand, StatementBody};
use retrograph_engine::{
    Collected, Engine, EngineSettings, Parameters, QueryError, RunOptions, schema_statements,
};
use retrograph_graph::GraphError;
use retrograph_graph::commit::Committed;
use retrograph_graph::ids::SystemTime;

use super::{LoadError, Loader, Observer, Part, rejected};
use crate::events::ItemRef;
use crate::watermark::Watermark;
use crate::writer::{Batch, Writer};

/// What came of a statement.
enum Made {
    New(Committed),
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
            Made::New(committed) => {
                self.report.schema_created += 1;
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
        let parsed = match retrograph_cypher::parse(statement) {
            Ok(parsed) => parsed,
            Err(error) => return Ok(Made::Refused(format!("`{statement}`: {error}"))),
        };
        // A file of data must not be able to run anything else.
        match parsed.body {
            StatementBody::Schema(
                SchemaCommand::CreateConstraint(_) | SchemaCommand::CreateIndex(_),
            ) => {}
            _ => {
                return Ok(Made::Refused(format!(
                    "`{statement}` makes neither a constraint nor an index"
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
            ..RunOptions::default()
        };
        let engine = self
            .engine
            .get_or_insert_with(|| Engine::new(EngineSettings::default()));
        let ran = engine.run(
            self.graph,
            statement,
            &Parameters::default(),
            &options,
            &mut Collected::default(),
        );
        match ran {
            Ok(_) => {
                let version = self.graph.latest();
                let time = self.graph.version_time(version)?;
                Ok(Made::New(Committed { version, time }))
            }
            Err(QueryError::Commit(error)) => Err(error.into()),
            Err(QueryError::Graph(GraphError::SchemaExists { existing })) => {
                let there = schema_statements(&self.graph.read_latest());
                // Every graph has its lookup indexes from the start.
                let is_lookup = existing.ends_with("_lookup");
                match is_lookup || there.iter().any(|there| **there == *statement) {
                    true => Ok(Made::Before),
                    false => Ok(Made::Refused(format!(
                        "`{statement}`: there is `{existing}` already"
                    ))),
                }
            }
            Err(error) => Ok(Made::Refused(format!("`{statement}`: {error}"))),
        }
    }
}
