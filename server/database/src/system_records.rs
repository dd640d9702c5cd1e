//! Access to the graph `system` for features that keep their own records there.

use std::sync::Arc;

use retrograph_engine::{
    Control, OpenTransaction, Output, Parameters, QueryError, RowSink, RunOptions, RuntimeError,
    Views,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::{Map, Value};
use retrograph_graph::{CommitInfo, GraphRead};

use crate::database::Database;

/// How often a transaction is tried that conflicts with the changes of graphs and members.
const ATTEMPTS_MAX: usize = 10;

/// A map that a statement has returned as its only column. A missing field reads as empty or zero, so read a stored
/// record as a [`SystemRecord`](crate::SystemRecord).
#[derive(Clone, Debug)]
pub struct Record(Arc<Map>);

impl Record {
    /// A record that is not stored yet.
    pub fn of<'k>(fields: impl IntoIterator<Item = (&'k str, Value)>) -> Self {
        Self(Arc::new(
            fields
                .into_iter()
                .map(|(key, value)| (key.into(), value))
                .collect(),
        ))
    }

    /// All fields, as a map.
    #[must_use]
    pub fn fields(&self) -> Value {
        Value::Map(Arc::clone(&self.0))
    }

    /// A field, or null.
    #[must_use]
    pub fn value(&self, key: &str) -> Value {
        self.0.get(key).cloned().unwrap_or_default()
    }

    /// A string.
    #[must_use]
    pub fn text(&self, key: &str) -> Arc<str> {
        match self.value(key) {
            Value::String(text) => text,
            _ => "".into(),
        }
    }

    /// The strings of a list.
    #[must_use]
    pub fn texts(&self, key: &str) -> Vec<Arc<str>> {
        let text = |item: &Value| match item {
            Value::String(text) => Some(Arc::clone(text)),
            _ => None,
        };
        match self.value(key) {
            Value::List(items) => items.iter().filter_map(text).collect(),
            _ => Vec::new(),
        }
    }

    /// An integer, if there is one.
    #[must_use]
    pub fn optional_int(&self, key: &str) -> Option<i64> {
        match self.value(key) {
            Value::Int(int) => Some(int),
            _ => None,
        }
    }

    /// An integer that is not negative.
    #[must_use]
    pub fn count(&self, key: &str) -> u64 {
        self.optional_int(key).unwrap_or(0).max(0).cast_unsigned()
    }

    /// An instant that is stored as microseconds since 1970.
    #[must_use]
    pub fn time(&self, key: &str) -> Option<SystemTime> {
        self.optional_int(key).map(SystemTime)
    }

    /// The same as a datetime, or null.
    #[must_use]
    pub fn datetime(&self, key: &str) -> Value {
        self.time(key)
            .map_or(Value::Null, |time| Value::DateTime(time.datetime().into()))
    }

    /// A byte string, if there is one.
    #[must_use]
    pub fn bytes(&self, key: &str) -> Option<Arc<[u8]>> {
        match self.value(key) {
            Value::Bytes(bytes) => Some(bytes),
            _ => None,
        }
    }
}

#[derive(Default)]
struct Collected(Vec<Record>);

impl RowSink for Collected {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        if let [Value::Map(map)] = row {
            self.0.push(Record(Arc::clone(map)));
        }
        Ok(Control::Continue)
    }
}

/// A transaction on `system`.
pub struct Records<'d> {
    pub(crate) database: &'d Database,
    transaction: OpenTransaction,
}

impl Records<'_> {
    /// Runs a statement.
    ///
    /// # Errors
    /// The statement fails.
    pub fn run<const N: usize>(
        &self,
        text: &str,
        parameters: [(&str, Value); N],
    ) -> Result<Vec<Record>, QueryError> {
        self.run_with(
            text,
            &Parameters::from(parameters.map(|(name, value)| (name.to_owned(), value))),
        )
    }

    /// The same with any number of parameters.
    ///
    /// # Errors
    /// The statement fails.
    pub fn run_with(&self, text: &str, parameters: &Parameters) -> Result<Vec<Record>, QueryError> {
        let (engine, mut found) = (self.database.engine(), Collected::default());
        engine.run_in(
            &self.transaction,
            text,
            parameters,
            &RunOptions::default(),
            &mut found,
        )?;
        Ok(found.0)
    }

    /// The state of `system` with the changes of this transaction.
    #[must_use]
    pub fn state(&self) -> GraphRead {
        self.transaction.read()
    }

    /// The rows of a statement that has several columns.
    ///
    /// # Errors
    /// The statement fails.
    pub fn rows(&self, text: &str) -> Result<Vec<Vec<Output>>, QueryError> {
        let (engine, mut found) = (
            self.database.engine(),
            retrograph_engine::Collected::default(),
        );
        engine.run_in(
            &self.transaction,
            text,
            &Parameters::new(),
            &RunOptions::default(),
            &mut found,
        )?;
        Ok(found.rows)
    }
}

impl Database {
    fn begin_records(&self, options: RunOptions) -> Result<Records<'_>, QueryError> {
        Ok(Records {
            database: self,
            transaction: self.engine.begin(self.system.graph(), options)?,
        })
    }

    /// A read-only transaction on this member's copy of `system`.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn records(&self) -> Result<Records<'_>, QueryError> {
        self.begin_records(RunOptions {
            is_read_only: true,
            ..RunOptions::default()
        })
    }

    /// The records that a query finds in all versions of `system`. Each of its rows has to be a map.
    pub(crate) fn record_history(&self, query: &str) -> Result<Vec<Record>, QueryError> {
        let (text, mut found) = (format!("FOR SYSTEM_TIME ALL {query}"), Collected::default());
        self.engine.run(
            self.system.graph(),
            &text,
            &Parameters::new(),
            &RunOptions::default(),
            &mut found,
        )?;
        Ok(found.0)
    }

    /// A transaction on `system` in which a change is tried out. It is never committed.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn draft_records(&self) -> Result<Records<'_>, QueryError> {
        self.begin_records(RunOptions::default())
    }

    /// Runs `work` in a serializable transaction on `system`, and commits it durably unless `work` fails. Returns the version, too.
    ///
    /// # Errors
    /// This member does not lead `system`, `work` fails, or the commit does.
    pub fn change_records<T>(
        &self,
        by: &CommitInfo,
        work: impl Fn(&Records<'_>) -> Result<T, QueryError>,
    ) -> Result<(T, Version), QueryError> {
        if !self.leads() {
            let message = "this statement has to run on the member that leads the cluster: send it in write mode, \
                on a graph that this leader holds";
            return Err(RuntimeError::argument(message)
                .with_code(ErrorCode::Unavailable)
                .into());
        }
        self.commit_records(by, work)
    }

    /// The same for a caller that reports a lost leadership in its own words.
    pub(crate) fn commit_records<T>(
        &self,
        by: &CommitInfo,
        work: impl Fn(&Records<'_>) -> Result<T, QueryError>,
    ) -> Result<(T, Version), QueryError> {
        let mut attempts = 1;
        loop {
            let records = self.begin_records(RunOptions {
                commit: by.clone(),
                ..RunOptions::default()
            })?;
            let result = work(&records)?;
            match records.transaction.commit() {
                Err(QueryError::Commit(error))
                    if error.is_write_conflict() && attempts < ATTEMPTS_MAX =>
                {
                    attempts += 1
                }
                committed => return Ok((result, committed?.version)),
            }
        }
    }
}
