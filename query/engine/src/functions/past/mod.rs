//! What was, by procedure: the commits of a graph and what they changed, what became of one element, and what differs
//! between two versions.
//!
//! They tell of the view that the statement reads and of what led to it: of nothing behind it, and of nothing that the
//! transaction itself wrote. They are for whoever may read the past. Rows are made as they are wanted, so that an
//! answer costs what is taken of it.

mod blame;
mod changes;
mod commits;
mod committed;
mod diff;
mod element;
mod explain;
mod extend;
mod history;
mod moment;
pub(in crate::functions) mod undo;

use std::sync::Arc;

pub use diff::compare;
pub use moment::{instant_named, version_named};
use retrograph_graph::ids::ElementId;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitHeader, GraphRead};

use super::temporal::instant_utc;
use super::{CallContext, Procedure, Rows, text};
use crate::base::determinism::Source;
use crate::base::error::{QueryError, RuntimeError};
use crate::base::host::Host;
use crate::base::needs::Needs;
use crate::base::types::Type;

/// What finds the rows of a procedure.
type Body = fn(&Arc<Host>, &CallContext<'_>, &[Value]) -> Result<Rows, QueryError>;

/// What is told of every commit, in columns of their own.
const COMMIT: [(&str, Type); 8] = [
    ("version", Type::Integer),
    ("time", Type::DateTime),
    ("actor", Type::String),
    ("actorName", Type::String),
    ("onBehalfOf", Type::String),
    ("source", Type::String),
    ("activity", Type::String),
    ("purpose", Type::String),
];

/// What is told of every element that changed.
pub const CHANGE: [(&str, Type); 5] = [
    ("kind", Type::String),
    ("change", Type::String),
    ("id", Type::String),
    ("before", Type::Map),
    ("after", Type::Map),
];

/// The procedures.
pub(super) fn procedures(host: &Arc<Host>) -> Vec<Procedure> {
    let moment = |name| (name, Type::Any);
    let ascending = ("ascending", Type::Boolean);
    let commit = [("commit", Type::Map)];
    vec![
        procedure(
            host,
            "graph.commits",
            "The commits of the graph, the last first unless `ascending`: who made them, when, and how much they \
             changed. `from` and `to` are versions, datetimes or texts of datetimes.",
            (
                &[
                    moment("from"),
                    moment("to"),
                    ("limit", Type::Integer),
                    ascending.clone(),
                ],
                0,
            ),
            &[
                &COMMIT,
                &[
                    ("changes", Type::Integer),
                    ("nodes", Type::Integer),
                    ("relationships", Type::Integer),
                ],
                &commit,
            ],
            commits::commits,
        ),
        procedure(
            host,
            "graph.versions",
            "The versions of the graph with their times, the last first unless `ascending`.",
            (
                &[
                    moment("from"),
                    moment("to"),
                    ("limit", Type::Integer),
                    ascending.clone(),
                ],
                0,
            ),
            &[&COMMIT[..2]],
            commits::versions,
        ),
        procedure(
            host,
            "graph.committed",
            "The commit of the transaction that had this `token`, if it took place: for whoever has lost the answer to a \
             commit. Tokens are remembered for 15 minutes, and those of the latest 65,536 commits for longer.",
            (&[("token", Type::String)], 1),
            &[&COMMIT, &commit],
            committed::committed,
        ),
        procedure(
            host,
            "graph.history",
            "What became of a node or relationship, or of the one with an element id, the last first unless \
             `ascending`: each change with its commit and with what the element was before and from then on.",
            (&[("element", Type::Any), ascending], 1),
            &[
                &COMMIT,
                &[
                    ("change", Type::String),
                    ("labels", Type::List(Box::new(Type::String))),
                    ("type", Type::String),
                    ("properties", Type::Map),
                    ("before", Type::Map),
                    ("after", Type::Map),
                ],
                &commit,
            ],
            history::history,
        ),
        procedure(
            host,
            "graph.blame",
            "The commit that gave a `property` of a node or relationship its value or, without a `property`, the commit that \
             created the element. There is no row if retention has removed the states that tell who wrote the property. \
             All columns are null if the current transaction has made the change.",
            (&[("element", Type::Any), ("property", Type::String)], 1),
            &[&COMMIT, &commit],
            blame::blame,
        ),
        procedure(
            host,
            "graph.blameCandidates",
            "The row of `graph.blame` or, if retention has removed the states that tell who wrote the `property`, each commit \
             that may have written it.",
            (&[("element", Type::Any), ("property", Type::String)], 2),
            &[&COMMIT, &commit],
            blame::candidates,
        ),
        procedure(
            host,
            "graph.explainChange",
            "Explains the changes to an element or a list of elements. Returns the commits between `from` and `to` that changed it, \
             each with its author and source. If a source is an element ID, the commit that had last changed that element is returned too, \
             with a greater `hop`.",
            (
                &[
                    ("element", Type::Any),
                    moment("from"),
                    moment("to"),
                    ("hops", Type::Integer),
                ],
                1,
            ),
            &[
                &[("hop", Type::Integer), ("id", Type::String)],
                &COMMIT,
                &[
                    ("job", Type::String),
                    ("change", Type::String),
                    ("before", Type::Map),
                    ("after", Type::Map),
                ],
                &commit,
            ],
            explain::explain_change,
        ),
        procedure(
            host,
            "graph.diff",
            "Compares the graph at two versions or datetimes; `to` defaults to the version that the query reads. Returns each \
             element that was added, removed or changed, nodes first, ordered by ID. `filter` is a map of lists that restricts the result to the given \
             `labels`, `types` and changes of `properties`.",
            (&[moment("from"), moment("to"), ("filter", Type::Map)], 1),
            &[&CHANGE],
            diff::diff,
        ),
        procedure(
            host,
            "graph.changes",
            "The changes of the commits from a version or datetime on, in their order: a row for each element, one \
             without an element for a commit that touched none. The commit of an erasure has a row for each of its subjects, in which `erased` \
             names the properties. To go on, give the version and the `id` of the last row.",
            (&[moment("from"), ("after", Type::String)], 1),
            &[
                &COMMIT,
                &CHANGE,
                &[("complete", Type::Boolean)],
                &commit,
                &[("erased", Type::List(Box::new(Type::String)))],
            ],
            changes::changes,
        ),
    ]
}

fn procedure(
    host: &Arc<Host>,
    name: &str,
    description: &str,
    (parameters, required): (&[(&str, Type)], usize),
    results: &[&[(&str, Type)]],
    body: Body,
) -> Procedure {
    let named = |(name, ty): &(&str, Type)| ((*name).to_owned(), ty.clone());
    let host = Arc::clone(host);
    let name_column = results
        .iter()
        .copied()
        .flatten()
        .position(|(column, _)| *column == "actorName");
    let (is_diff, reads_tokens) = (name == "graph.diff", name == "graph.committed");
    Procedure {
        name: name.to_owned(),
        description: description.to_owned(),
        parameters: parameters.iter().map(named).collect(),
        required,
        results: results.iter().copied().flatten().map(named).collect(),
        needs: Needs {
            is_of_state: !reads_tokens,
            ..Needs::READ_PAST
        },
        body: Arc::new(move |context, arguments, _| {
            if !is_diff {
                context.drawn.note(Source::AllHistory);
            }
            if name_column.is_some_and(|column| context.asks_for(column)) {
                context.drawn.note(Source::Present);
            }
            context.later = Some(body(&host, context, arguments)?);
            Ok(())
        }),
    }
}

/// Makes the columns of commits. Who committed last is remembered, since one is often followed by another of the same
/// user.
struct Commits {
    host: Arc<Host>,
    actor: Option<(Arc<str>, Value)>,
}

impl Commits {
    fn new(host: &Arc<Host>) -> Self {
        Self {
            host: Arc::clone(host),
            actor: None,
        }
    }

    /// The columns of [`COMMIT`] for what a commit made of one element; `then` is a view of the commit.
    fn columns_of(
        &mut self,
        header: &CommitHeader,
        then: &GraphRead,
        element: ElementId,
    ) -> Result<Vec<Value>, QueryError> {
        let mut columns = self.columns(header)?;
        tell_provenance(&mut columns, then, element)?;
        Ok(columns)
    }

    /// The columns of [`COMMIT`].
    fn columns(&mut self, header: &CommitHeader) -> Result<Vec<Value>, QueryError> {
        Ok(vec![
            number(header.version.0),
            instant_utc(header.time.0),
            Value::String(Arc::clone(&header.actor)),
            self.name_of(&header.actor)?,
            optional(&header.on_behalf_of),
            optional(&header.source),
            optional(&header.activity),
            optional(&header.purpose),
        ])
    }

    fn name_of(&mut self, actor: &Arc<str>) -> Result<Value, QueryError> {
        match &self.actor {
            Some((known, name)) if known == actor => Ok(name.clone()),
            _ => {
                let name = self.host.info.read().user_name(actor);
                let name = name.map_err(|error| {
                    RuntimeError::argument(format!("it cannot be told who committed: {error}"))
                })?;
                let name = optional(&name);
                self.actor = Some((Arc::clone(actor), name.clone()));
                Ok(name)
            }
        }
    }
}

/// Puts where a change of an element comes from in place of what the commit says, if that was said of it alone.
fn tell_provenance(
    columns: &mut [Value],
    then: &GraphRead,
    element: ElementId,
) -> Result<(), QueryError> {
    let Some(provenance) = then.provenance(element)? else {
        return Ok(());
    };
    let parts = [
        ("source", &provenance.source),
        ("activity", &provenance.activity),
        ("purpose", &provenance.purpose),
    ];
    for (name, part) in parts {
        let place = COMMIT.iter().position(|(known, _)| *known == name);
        if let (Some(part), Some(place)) = (part, place) {
            columns[place] = Value::String(Arc::clone(part));
        }
    }
    Ok(())
}

/// The value of the column `commit`, which has a number; null unless it is asked for.
fn recorded_in(column: usize, header: &CommitHeader, context: &CallContext<'_>) -> Value {
    match context.asks_for(column) {
        true => recorded(header, context.read),
        false => Value::Null,
    }
}

/// Whether one of the columns is asked for that may be said of a single change.
fn asks_for_provenance(context: &CallContext<'_>) -> bool {
    let columns = COMMIT.iter().enumerate();
    let mut asked = columns.filter(|(column, _)| context.asks_for(*column));
    asked.any(|(_, (name, _))| matches!(*name, "source" | "activity" | "purpose"))
}

/// All that is recorded of a commit, as a map without what is absent.
fn recorded(header: &CommitHeader, read: &GraphRead) -> Value {
    let step = header.job.as_ref();
    let entries = [
        ("version", number(header.version.0)),
        ("time", instant_utc(header.time.0)),
        ("timeIsAsserted", Value::Bool(header.asserted)),
        ("actor", Value::String(Arc::clone(&header.actor))),
        ("onBehalfOf", optional(&header.on_behalf_of)),
        ("source", optional(&header.source)),
        ("activity", optional(&header.activity)),
        ("purpose", optional(&header.purpose)),
        ("job", step.map_or(Value::Null, |step| text(&step.id))),
        (
            "step",
            step.map_or(Value::Null, |step| number(step.sequence)),
        ),
        ("changes", changes_of(header, read)),
    ];
    Value::map(entries.into_iter().filter(|(_, value)| !value.is_null()))
}

/// The number of effects of a commit. A restricted caller is not told it, because it includes hidden ones.
fn changes_of(header: &CommitHeader, read: &GraphRead) -> Value {
    match read.is_restricted() {
        true => Value::Null,
        false => number(header.effect_count),
    }
}

fn optional(text: &Option<Arc<str>>) -> Value {
    text.clone().map_or(Value::Null, Value::String)
}

fn number(number: u64) -> Value {
    Value::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

/// An argument that says whether the oldest come first.
fn is_ascending(argument: Option<&Value>) -> bool {
    matches!(argument, Some(Value::Bool(true)))
}
