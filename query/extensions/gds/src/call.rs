//! A call of a procedure, and its result.

use std::sync::Arc;
use std::time::Instant;

use retrograph_engine::functions::{CallContext, Guard, Procedure, Rows};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::value::{Map, Value};
use retrograph_server::Database;

use crate::catalog::{Catalog, Owner};
use crate::projection::Projection;
use crate::refused;

/// The names and types of parameters, or of columns.
pub(crate) type Fields<'f> = &'f [(&'static str, Type)];

/// A row, by the names of its columns. A column that it lacks is null.
pub(crate) type Row = Vec<(&'static str, Value)>;

/// What a procedure gives.
pub(crate) enum Answer {
    Rows(Vec<Row>),
    /// Rows with all their columns in order, which are made as they are wanted.
    Streamed(Rows),
    /// A statement to run in the caller's transaction, its variables, and the row that follows.
    Written(String, Map, Row),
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
    pub database: &'d Arc<Database>,
    pub catalog: Arc<Catalog>,
}

impl Registry<'_> {
    /// Registers a procedure of whose parameters the first `required` must be given.
    pub fn add(
        &self,
        name: &str,
        description: &str,
        (parameters, required): (Fields<'_>, usize),
        results: Fields<'_>,
        body: impl Fn(&Call<'_, '_>) -> Result<Answer, QueryError> + Send + Sync + 'static,
    ) {
        let owned = |fields: Fields<'_>| {
            fields
                .iter()
                .map(|(name, ty)| ((*name).to_owned(), ty.clone()))
                .collect()
        };
        let (weak, catalog, own_name) = (
            Arc::downgrade(self.database),
            Arc::clone(&self.catalog),
            name.to_owned(),
        );
        let columns: Arc<[&str]> = results.iter().map(|(name, _)| *name).collect();
        self.database.engine().register_procedure(Procedure {
            name: name.to_owned(),
            description: description.to_owned(),
            parameters: owned(parameters),
            required,
            results: owned(results),
            needs: if name.ends_with(".write") {
                Needs::WRITE
            } else {
                Needs::READ
            },
            body: Arc::new(move |context, arguments, sink| {
                let database = weak
                    .upgrade()
                    .ok_or_else(|| refused("the database is closed"))?;
                match body(&Call {
                    name: &own_name,
                    context,
                    database: &database,
                    catalog: &catalog,
                    arguments,
                    began: Instant::now(),
                })? {
                    Answer::Rows(rows) => {
                        return rows
                            .iter()
                            .try_for_each(|row| sink(in_order(row, &columns)));
                    }
                    Answer::Streamed(rows) => context.later = Some(rows),
                    Answer::Written(text, given, row) => {
                        let (mut row, columns, began) =
                            (Some(row), Arc::clone(&columns), Instant::now());
                        context.statement = Some((text, given));
                        context.later = Some(Rows::found(0, move || {
                            Some(in_order(
                                &[row.take()?, vec![("writeMillis", millis(began))]].concat(),
                                &columns,
                            ))
                        }));
                    }
                }
                Ok(())
            }),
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
