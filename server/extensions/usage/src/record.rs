//! The internal graph that holds the usage record.
//!
//! ```text
//! (:Run {key, hour, until, row})              `row` is a `RunHour` in JSON
//! (:Usage {key, hour, tenant, until, row})    `row` is a `TenantHour` in JSON
//! ```

use std::ops::Range;
use std::sync::Arc;

use retrograph_engine::{Collected, Control, Parameters, QueryError, RowSink, RunOptions, Views};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, Isolation};
use retrograph_server::Database;
use serde::de::DeserializeOwned;

use crate::{Batch, RunHour, TenantHour, UsageError};

const PURPOSE: &str = "usage";

const SCHEMA: [&str; 4] = [
    "CREATE CONSTRAINT run_key IF NOT EXISTS FOR (n:Run) REQUIRE n.key IS UNIQUE",
    "CREATE CONSTRAINT usage_key IF NOT EXISTS FOR (n:Usage) REQUIRE n.key IS UNIQUE",
    "CREATE INDEX run_hour IF NOT EXISTS FOR (n:Run) ON (n.hour)",
    "CREATE INDEX usage_hour IF NOT EXISTS FOR (n:Usage) ON (n.hour)",
];

const STORE: &str = "\
    CALL () { UNWIND $runs AS new MERGE (n:Run {key: new.key}) WITH n, new WHERE coalesce(n.until <= new.until, true) SET n = new } \
    CALL () { UNWIND $tenants AS new MERGE (n:Usage {key: new.key}) WITH n, new WHERE coalesce(n.until <= new.until, true) SET n = new }";

/// The usage record of a database. It is empty until the first batch is stored.
#[derive(Clone, Copy)]
pub struct UsageRecord<'d>(pub &'d Database);

/// Hands the text in the only column to a function.
struct Texts<F>(F);

impl<F: FnMut(&str) -> Result<(), UsageError>> RowSink for Texts<F> {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        if let [Value::String(text)] = row {
            (self.0)(text)?;
        }
        Ok(Control::Continue)
    }
}

impl UsageRecord<'_> {
    /// Whether anything was ever stored.
    #[must_use]
    pub fn exists(self) -> bool {
        self.0
            .internal_graph(PURPOSE)
            .is_ok_and(|graph| graph.is_some())
    }

    /// Its graph, which is created if it is missing.
    ///
    /// # Errors
    /// It cannot be opened or created.
    pub fn graph(self) -> Result<Arc<Graph>, UsageError> {
        Ok(self.0.internal_graph_or_new(PURPOSE)?)
    }

    /// Writes a batch in one commit. A row that is older than the stored one is passed over.
    ///
    /// # Errors
    /// This member does not lead, or the commit fails.
    pub fn store(self, batch: &Batch) -> Result<(), UsageError> {
        let node = |key: String, [hour, until]: [i64; 2], tenant: Value, row: String| {
            Value::map([
                ("key", Value::string(key)),
                ("hour", Value::Int(hour)),
                ("until", Value::Int(until)),
                ("tenant", tenant),
                ("row", Value::string(row)),
            ])
        };
        let runs = batch.runs.iter().map(|row| {
            Ok(node(
                row.key(),
                [row.hour, row.until],
                Value::Null,
                serde_json::to_string(row)?,
            ))
        });
        let tenants = batch.tenants.iter().map(|row| {
            Ok(node(
                row.key(),
                [row.hour, row.until],
                row.tenant.as_str().into(),
                serde_json::to_string(row)?,
            ))
        });
        let parameters = Parameters::from([
            (
                "runs".to_owned(),
                Value::List(runs.collect::<Result<_, UsageError>>()?),
            ),
            (
                "tenants".to_owned(),
                Value::List(tenants.collect::<Result<_, UsageError>>()?),
            ),
        ]);
        let options = RunOptions {
            // Members write different rows.
            isolation: Isolation::Snapshot,
            commit: CommitInfo {
                actor: "system".into(),
                ..CommitInfo::default()
            },
            ..RunOptions::default()
        };
        let graph = self.graph()?;
        let has_schema = graph
            .read_latest()
            .catalog()
            .rules()
            .iter()
            .any(|rule| &*rule.name == "usage_hour");
        for text in SCHEMA.into_iter().filter(|_| !has_schema).chain([STORE]) {
            self.0.engine().run(
                &graph,
                text,
                &parameters,
                &options,
                &mut Collected::default(),
            )?;
        }
        Ok(())
    }

    /// Hands over the figures of the hours that begin within a period, of one tenant or of all, in no particular order.
    ///
    /// # Errors
    /// The record cannot be read, or `each` fails.
    pub fn each_tenant_hour(
        self,
        period: Range<i64>,
        tenant: Option<&str>,
        each: impl FnMut(TenantHour) -> Result<(), QueryError>,
    ) -> Result<(), UsageError> {
        let text = "MATCH (n:Usage) WHERE n.hour >= $from AND n.hour < $to AND coalesce(n.tenant = $tenant, true) RETURN n.row";
        self.each(text, period, tenant, each)
    }

    /// What the members have counted of the hours that begin within a period, by time.
    ///
    /// # Errors
    /// The record cannot be read.
    pub fn runs(self, period: Range<i64>) -> Result<Vec<RunHour>, UsageError> {
        let (text, mut runs) = (
            "MATCH (n:Run) WHERE n.hour >= $from AND n.hour < $to RETURN n.row",
            Vec::<RunHour>::new(),
        );
        self.each(text, period, None, |run| {
            runs.push(run);
            Ok(())
        })?;
        runs.sort_by_key(|run| (run.since(), run.member));
        Ok(runs)
    }

    fn each<T: DeserializeOwned>(
        self,
        text: &str,
        period: Range<i64>,
        tenant: Option<&str>,
        mut each: impl FnMut(T) -> Result<(), QueryError>,
    ) -> Result<(), UsageError> {
        let Some(graph) = self.0.internal_graph(PURPOSE)? else {
            return Ok(());
        };
        let parameters = [
            ("from", Value::Int(period.start)),
            ("to", Value::Int(period.end)),
            ("tenant", tenant.map_or(Value::Null, Value::from)),
        ];
        let parameters = Parameters::from(parameters.map(|(name, value)| (name.to_owned(), value)));
        let options = RunOptions {
            is_read_only: true,
            ..RunOptions::default()
        };
        let mut sink = Texts(|row: &str| Ok(each(serde_json::from_str(row)?)?));
        self.0
            .engine()
            .run(&graph, text, &parameters, &options, &mut sink)?;
        Ok(())
    }
}
