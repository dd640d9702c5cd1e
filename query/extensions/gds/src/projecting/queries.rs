//! `gds.graph.project.cypher`. Its queries run with the caller's rights, at the moment that the calling query reads.

use std::sync::Arc;

use retrograph_engine::{
    AsOf, Control, Parameters, QueryError, RowSink, RunOptions, ViewRequest, Views,
};
use retrograph_graph::CommitInfo;
use retrograph_graph::personal::SubjectTrace;
use retrograph_graph::value::Value;

use super::builder::Builder;
use super::{answer, refuse_personal, store};
use crate::call::{Answer, Call};
use crate::config::Config;
use crate::projection::{Name, node_id};
use crate::refused;

/// A row, with the names of its columns.
struct Cells<'r>(&'r [Name], &'r [Value]);

impl Cells<'_> {
    fn get(&self, name: &str) -> &Value {
        self.0
            .iter()
            .position(|own| **own == *name)
            .map_or(&Value::Null, |at| &self.1[at])
    }

    fn others(&self, names: &[&str]) -> impl Iterator<Item = (Name, Value)> {
        self.0
            .iter()
            .cloned()
            .zip(self.1.iter().cloned())
            .filter(move |(own, _)| !names.contains(&&**own))
    }
}

struct Sink<'s>(
    Vec<Name>,
    &'s mut dyn FnMut(&Cells<'_>) -> Result<(), QueryError>,
);

impl RowSink for Sink<'_> {
    fn columns(&mut self, columns: &[Name]) -> Result<(), QueryError> {
        self.0 = columns.to_vec();
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        (self.1)(&Cells(&self.0, row)).map(|()| Control::Continue)
    }
}

fn options(call: &Call<'_, '_>) -> Result<RunOptions, QueryError> {
    let (read, caller, ending) = (
        call.context.read,
        call.context.caller,
        (call.context.ending)(),
    );
    let policy = caller
        .authorizer
        .as_ref()
        .map(|it| it.view(&ViewRequest::READING))
        .transpose()?;
    // The queries would see neither.
    if read.has_own_writes()
        || (read.is_restricted() && policy.is_none_or(|policy| policy.visibility.is_none()))
    {
        return Err(refused(
            "gds.graph.project.cypher() reads committed data under today's policy; use RETURN gds.graph.project(…) instead",
        ));
    }
    Ok(RunOptions {
        as_of: read.is_dated().then(|| AsOf::Version(read.version())),
        valid_at: read.valid_instant().filter(|_| read.is_dated()),
        is_read_only: true,
        authorizer: caller.authorizer.clone(),
        origin: caller.origin.clone(),
        commit: CommitInfo {
            actor: caller.actor.clone(),
            on_behalf_of: caller.on_behalf_of.clone(),
            ..CommitInfo::default()
        },
        cancel: ending.cancel,
        timeout: ending.timeout,
        memory_bytes_max: Some(call.context.memory.bytes_max),
        ..RunOptions::default()
    })
}

pub(super) fn project(call: &Call<'_, '_>) -> Result<Answer, QueryError> {
    let config = Config::new(call.name, call.argument(3))?;
    let Value::Map(given) = config.value("parameters", Value::Map(Arc::default())) else {
        return Err(config.wrong("parameters", "a map"));
    };
    let (parameters, validates) = (
        Parameters::from_iter(
            given
                .iter()
                .map(|(name, value)| (name.to_string(), value.clone())),
        ),
        config.flag("validateRelationships", true)?,
    );
    config.finish()?;
    let graph = call.database.graph_behind(call.context.read);
    let graph = graph.ok_or_else(|| refused("a projection is of the graph of the session"))?;
    let trace = Arc::new(SubjectTrace::default());
    // Both queries read one state, although commits may come between them.
    let open = call.database.engine().begin(
        &graph,
        RunOptions {
            subjects: Some(Arc::clone(&trace)),
            ..options(call)?
        },
    )?;
    let run = |at, each: &mut dyn FnMut(&Cells<'_>) -> Result<(), QueryError>| {
        let text = call.text(at, "a query")?;
        let ran = call.database.engine().run_in(
            &open,
            &text,
            &parameters,
            &options(call)?,
            &mut Sink(Vec::new(), each),
        );
        ran.map_err(|error| match error {
            QueryError::Compile(wrong) => refused(format!(
                "the query `{text}` cannot be compiled: {}",
                wrong.message
            )),
            other => other,
        })
    };
    let id = |row: &Cells<'_>, name| {
        node_id(row.get(name))
            .ok_or_else(|| refused(format!("the query must return `{name}`, the id of a node")))
    };
    let mut builder = Builder::new(call.watcher());
    run(1, &mut |row| {
        builder
            .node(
                id(row, "id")?,
                row.get("labels"),
                row.others(&["id", "labels"]),
            )
            .map(drop)
    })?;
    run(2, &mut |row| match (
        builder.number(id(row, "source")?),
        builder.number(id(row, "target")?),
    ) {
        (Some(from), Some(to)) => builder.relationship(
            [from, to],
            row.get("type"),
            row.others(&["source", "target", "type"]),
        ),
        _ if validates => Err(refused(
            "a relationship has an end that the query of nodes does not return; `validateRelationships: false` leaves such relationships out",
        )),
        _ => Ok(()),
    })?;
    refuse_personal(&trace)?;
    let described = vec![
        ("nodeQuery", call.argument(1).clone()),
        ("relationshipQuery", call.argument(2).clone()),
    ];
    store(call, builder.finish(|_| false)?, described).map(answer)
}
