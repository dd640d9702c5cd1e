//! A call of a procedure, and its result.

use std::sync::Arc;
use std::time::Instant;

use retrograph_engine::functions::{CallContext, Guard, Rows};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_extension::{Signature, UnderPolicy};
use retrograph_graph::value::Value;
use retrograph_server::Database;

use crate::catalog::{Catalog, Owner};
use crate::projection::Projection;
use crate::refused;

/// The names and types of parameters, or of columns.
pub(crate) type Fields<'f> = &'f [(&'static str, Type)];
use crate::writing::Writing;

/// A row, by the names of its columns. A column that it lacks is null.
pub(crate) type Row = Vec<(&'static str, Value)>;

/// What a procedure gives.
pub(crate) enum Answer {
    Rows(Vec<Row>),
    /// Rows with all their columns in order, which are made as they are wanted.
    Streamed(Rows),
    /// Something to write in the caller's transaction.
    Written(Box<Writing>),
}

pub(crate) struct Call<'a, 'c> {
    pub name: &'a str,
    pub context: &'a CallContext<'c>,
    pub database: &'a Database,
    pub catalog: &'a Catalog,
    pub arguments: &'a [Value],
    pub began: Instant,
}

pub(crate) struct Registry<'d> {
    pub host: &'d retrograph_extension::Registry<'d>,
    pub catalog: Arc<Catalog>,
}

impl Registry<'_> {
    /// Registers a procedure that only reads, and of whose parameters the first `required` must be given.
    pub fn add(
        &self,
        name: &str,
        description: &str,
        parameters: (Fields<'_>, usize),
        results: Fields<'_>,
        body: impl Fn(&Call<'_, '_>) -> Result<Answer, QueryError> + Send + Sync + 'static,
    ) {
        self.add_with(Needs::READ, name, description, parameters, results, body);
    }

    /// Registers a procedure that needs another right.
    pub fn add_with(
        &self,
        needs: Needs,
        name: &str,
        description: &str,
        (parameters, required): (Fields<'_>, usize),
        results: Fields<'_>,
        body: impl Fn(&Call<'_, '_>) -> Result<Answer, QueryError> + Send + Sync + 'static,
    ) {
        let signature = Signature::new(needs, name, description)
            .takes_all(parameters, required)
            .gives_all(results);
        let (catalog, name) = (Arc::clone(&self.catalog), name.to_owned());
        let columns: Arc<[&str]> = results.iter().map(|(name, _)| *name).collect();
        self.host
            .procedure(signature, UnderPolicy::Checked, move |call| {
                let answer = body(&Call {
                    name: &name,
                    context: call.context,
                    database: call.database,
                    catalog: &catalog,
                    arguments: call.arguments.values(),
                    began: Instant::now(),
                })?;
                match answer {
                    Answer::Rows(rows) => {
                        return Ok(rows.iter().map(|row| in_order(row, &columns)).collect());
                    }
                    Answer::Streamed(rows) => call.context.later = Some(rows),
                    Answer::Written(writing) => {
                        let (statement, row) = writing.into_statement();
                        let (mut row, columns, began) =
                            (Some(row), Arc::clone(&columns), Instant::now());
                        call.context.statement = Some(statement);
                        call.context.later = Some(Rows::found(0, move || {
                            let time = vec![("writeMillis", millis(began))];
                            Some(in_order(&[row.take()?(), time].concat(), &columns))
                        }));
                    }
                }
                Ok(Vec::new())
            });
    }
}

fn in_order(row: &Row, columns: &[&str]) -> Vec<Value> {
    columns
        .iter()
        .map(|column| {
            row.iter()
                .find(|(name, _)| name == column)
                .map_or(Value::Null, |(_, value)| value.clone())
        })
        .collect()
}

pub(crate) fn millis(since: Instant) -> Value {
    Value::Int(i64::try_from(since.elapsed().as_millis()).unwrap_or(i64::MAX))
}

pub(crate) const fn count(number: usize) -> Value {
    Value::Int(number as i64)
}

impl<'c> Call<'_, 'c> {
    /// An argument; null if it is left out.
    pub fn argument(&self, at: usize) -> &Value {
        self.arguments.get(at).unwrap_or(&Value::Null)
    }

    pub fn text(&self, at: usize, what: &str) -> Result<Arc<str>, QueryError> {
        match self.argument(at) {
            Value::String(text) if !text.trim().is_empty() => Ok(text.clone()),
            _ => Err(refused(format!(
                "{}() needs {what} as a string that is not empty",
                self.name
            ))),
        }
    }

    pub fn owner(&self) -> Result<Owner, QueryError> {
        Owner::of(self.context)
    }

    /// The projection that the first argument names.
    pub fn projection(&self) -> Result<Arc<Projection>, QueryError> {
        self.catalog
            .get(self, &self.text(0, "the name of a projection")?)
    }

    /// Holds what follows to the time and the memory of the query.
    pub fn watcher(&self) -> Guard<'c> {
        Guard::new(self.context)
    }
}
