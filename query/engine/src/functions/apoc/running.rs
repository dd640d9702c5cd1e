//! Procedures and functions that run queries given as text: `apoc.cypher`, `apoc.when`, `apoc.case`, `apoc.do` and
//! `apoc.periodic`.
//!
//! The procedures that take back changes write in the same way ([`undo`]).
//!
//! A text is planned when the call is reached, over the values that the call gives, which it finds as parameters and
//! as variables. It belongs to the query that calls it, and to its transaction.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};
use std::time::Instant;

use retrograph_cypher::ast::{Clause, ExpressionKind, StatementBody};
use retrograph_graph::Period;
use retrograph_graph::ids::ElementId;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::{Map, Value};
use retrograph_graph::{ElementState, GraphRead, Holding, Transaction};

use super::{bool_at, entry, map_at, map_from, map_of, size_of_int, str_at, string, whole, wrong};
use crate::base::csv::JsonFile;
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::needs::Needs;
use crate::base::summary::Counters;
use crate::base::types::Type;
use crate::functions::past::undo;
use crate::functions::procedures::{Sink, with_arguments};
use crate::functions::{Function, Procedure};

/// What a query that is run may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum May {
    Read,
    Write,
    /// Commit as it goes.
    Commit,
}

/// A query to run.
#[derive(Debug)]
pub(crate) struct Task<'t> {
    /// What it says.
    pub(crate) text: &'t str,
    /// Its parameters, which are its variables too.
    pub(crate) given: &'t Map,
    pub(crate) may: May,
}

/// What takes rows: the names of the columns, and the values.
pub(crate) type Rows<'r> = &'r mut dyn FnMut(&[Arc<str>], Vec<Value>) -> Result<(), QueryError>;

/// Where the calling query runs.
pub(crate) trait Runner {
    /// Runs a query.
    fn run(&mut self, task: &Task<'_>, rows: Rows<'_>) -> Result<(), QueryError>;

    /// What the calling query has changed.
    fn counters(&self) -> Counters;

    /// The state that the calling query sees.
    fn read(&self) -> GraphRead;

    /// The same for whoever may read the past, too.
    fn past(&self) -> Result<GraphRead, QueryError>;

    /// Opens a file of JSON.
    fn open_json(&self, url: &str) -> Result<JsonFile, QueryError>;

    /// The time of the clock.
    fn now_us(&self) -> i64;

    /// Gives an element, which is now as `before` says, a state that it had once, or deletes it.
    fn put(
        &mut self,
        element: ElementId,
        before: Option<&ElementState>,
        after: Option<ElementState>,
    ) -> Result<(), QueryError>;

    /// Has an element hold from one instant to another; returns the periods that were added.
    fn extend(
        &mut self,
        element: ElementId,
        bounds: [Option<SystemTime>; 2],
    ) -> Result<Vec<Period>, QueryError>;

    /// The transaction, and the place of the call's writes in it.
    fn writer(&self) -> Result<(&Transaction, Writing), QueryError>;

    /// Counts writes that were made through the [transaction](Self::writer), and charges their memory.
    fn count(&mut self, count: &dyn Fn(&mut Counters)) -> Result<(), QueryError>;

    /// Deletes an element from the commit on.
    fn delete(&mut self, element: ElementId) -> Result<(), QueryError>;

    /// The nodes or relationships of an element, a list, numbers or element ids, each once. They may be written.
    fn elements(
        &self,
        value: &Value,
        are_relationships: bool,
    ) -> Result<Vec<ElementId>, QueryError>;

    /// An element as a value of the calling query.
    fn value_of(&self, element: ElementId) -> Value;

    /// Says when an element holds, and with which properties.
    fn hold(&mut self, element: ElementId, times: &[Holding]) -> Result<(), QueryError>;
}

/// What such a procedure does.
pub(crate) type Body = fn(&[Value], &mut dyn Runner, Sink<'_>) -> Result<(), QueryError>;

/// What the table says of a procedure.
pub(crate) struct Entry {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    pub(crate) parameters: &'static [(&'static str, Type)],
    pub(crate) required: usize,
    pub(crate) results: &'static [(&'static str, Type)],
    pub(crate) may: May,
    pub(crate) body: Body,
}

const VALUE: &[(&str, Type)] = &[("value", Type::Map)];
const STATEMENT: &[(&str, Type)] = &[("statement", Type::String), ("params", Type::Map)];
const WHEN: &[(&str, Type)] = &[
    ("condition", Type::Boolean),
    ("ifQuery", Type::String),
    ("elseQuery", Type::String),
    ("params", Type::Map),
];
const CASE: &[(&str, Type)] = &[
    ("conditionals", Type::Any),
    ("elseQuery", Type::String),
    ("params", Type::Map),
];

static ENTRIES: &[Entry] = &[
    Entry {
        name: "apoc.case",
        description: "Runs the read-only query paired with the first true condition in `conditionals`, or `elseQuery` if none is true.",
        parameters: CASE,
        required: 2,
        results: VALUE,
        may: May::Read,
        body: |arguments, runner, sink| case(May::Read, arguments, runner, sink),
    },
    Entry {
        name: "apoc.cypher.doIt",
        description: "Runs a query given as text.",
        parameters: STATEMENT,
        required: 2,
        results: VALUE,
        may: May::Write,
        body: |arguments, runner, sink| statement(May::Write, arguments, runner, sink),
    },
    Entry {
        name: "apoc.cypher.run",
        description: "Runs a reading query given as text.",
        parameters: STATEMENT,
        required: 2,
        results: VALUE,
        may: May::Read,
        body: |arguments, runner, sink| statement(May::Read, arguments, runner, sink),
    },
    Entry {
        name: "apoc.cypher.runWrite",
        description: "Runs a query given as text.",
        parameters: STATEMENT,
        required: 2,
        results: VALUE,
        may: May::Write,
        body: |arguments, runner, sink| statement(May::Write, arguments, runner, sink),
    },
    Entry {
        name: "apoc.do.case",
        description: "Runs the query paired with the first true condition in `conditionals`, or `elseQuery` if none is true. The query may write.",
        parameters: CASE,
        required: 2,
        results: VALUE,
        may: May::Write,
        body: |arguments, runner, sink| case(May::Write, arguments, runner, sink),
    },
    Entry {
        name: "apoc.do.when",
        description: "Runs the first query if the condition is true, else the second.",
        parameters: WHEN,
        required: 3,
        results: VALUE,
        may: May::Write,
        body: |arguments, runner, sink| when(May::Write, arguments, runner, sink),
    },
    Entry {
        name: "apoc.periodic.commit",
        description: "Runs a query in a transaction of its own, again and again until it returns 0.",
        parameters: STATEMENT,
        required: 1,
        results: &[
            ("updates", Type::Integer),
            ("executions", Type::Integer),
            ("runtime", Type::Integer),
            ("batches", Type::Integer),
            ("failedBatches", Type::Integer),
            ("batchErrors", Type::Map),
            ("failedCommits", Type::Integer),
            ("commitErrors", Type::Map),
            ("wasTerminated", Type::Boolean),
        ],
        may: May::Commit,
        body: commit,
    },
    Entry {
        name: "apoc.periodic.iterate",
        description: "Runs the second query for each row of the first, so many rows a transaction.",
        parameters: &[
            ("cypherIterate", Type::String),
            ("cypherAction", Type::String),
            ("config", Type::Map),
        ],
        required: 2,
        results: &[
            ("batches", Type::Integer),
            ("total", Type::Integer),
            ("timeTaken", Type::Integer),
            ("committedOperations", Type::Integer),
            ("failedOperations", Type::Integer),
            ("failedBatches", Type::Integer),
            ("retries", Type::Integer),
            ("errorMessages", Type::Map),
            ("batch", Type::Map),
            ("operations", Type::Map),
            ("wasTerminated", Type::Boolean),
            ("failedParams", Type::Map),
            ("updateStatistics", Type::Map),
        ],
        may: May::Commit,
        body: iterate,
    },
    Entry {
        name: "apoc.when",
        description: "Runs the first reading query if the condition is true, else the second.",
        parameters: WHEN,
        required: 3,
        results: VALUE,
        may: May::Read,
        body: |arguments, runner, sink| when(May::Read, arguments, runner, sink),
    },
];

fn entries() -> impl Iterator<Item = &'static Entry> {
    ENTRIES
        .iter()
        .chain(undo::ENTRIES)
        .chain(super::refactor::ENTRIES.iter())
        .chain([&super::files::IMPORT])
}

fn entry_of(procedure: &str) -> Option<&'static Entry> {
    entries().find(|entry| entry.name.eq_ignore_ascii_case(procedure))
}

/// The body of the procedure of this name, if it runs queries.
pub(crate) fn body(procedure: &str) -> Option<Body> {
    match procedure == FIRST_COLUMN {
        true => Some(first_column),
        false => entry_of(procedure).map(|entry| entry.body),
    }
}

/// What the queries of the procedure of this name may do.
pub(crate) fn may(procedure: &str) -> May {
    let writes = procedure
        .rsplit_once('.')
        .is_some_and(|(_, last)| last.eq_ignore_ascii_case("write"));
    entry_of(procedure).map_or(if writes { May::Write } else { May::Read }, |entry| {
        entry.may
    })
}

pub(super) fn procedures() -> Vec<Procedure> {
    entries()
        .map(|entry| {
            let name = entry.name;
            with_arguments(
                name,
                entry.description,
                entry.parameters,
                entry.required,
                entry.results,
                move |_, _, _| Err(only_called(name)),
            )
            .needing(match entry.may {
                May::Read => Needs::READ,
                May::Write | May::Commit => Needs::WRITE,
            })
        })
        .collect()
}

fn only_called(name: &str) -> QueryError {
    RuntimeError::argument(format!(
        "{name}() works within a query, which alone can call it"
    ))
    .into()
}

/// The procedure that the functions of the first column are calls of.
const FIRST_COLUMN: &str = " first column";

/// It; no query can name it.
pub(crate) static FIRST_COLUMN_PROCEDURE: LazyLock<Arc<Procedure>> = LazyLock::new(|| {
    Arc::new(with_arguments(
        FIRST_COLUMN,
        "The first column of a reading query given as text.",
        STATEMENT,
        2,
        &[("value", Type::Any)],
        |_, _, _| Err(only_called(FIRST_COLUMN)),
    ))
});

const FIRST: &str = "apoc.cypher.runFirstColumnSingle";
const ALL: &str = "apoc.cypher.runFirstColumnMany";

/// Whether a function gives the first column of a query, and then whether only its first value.
pub(crate) fn gives_first_column(function: &str) -> Option<bool> {
    match function {
        FIRST => Some(true),
        ALL => Some(false),
        _ => None,
    }
}

pub(super) fn functions() -> Vec<Function> {
    let parameters = || [string("statement"), map_of("params")];
    vec![
        entry(
            ALL,
            "The first column of a reading query given as text, as a list.",
            parameters(),
            0,
            Type::list(),
            |_, _| Err(only_called(ALL)),
        ),
        entry(
            FIRST,
            "The first value of the first column of a reading query given as text.",
            parameters(),
            0,
            Type::Any,
            |_, _| Err(only_called(FIRST)),
        ),
    ]
}

/// Runs a query and gives each row as a map.
fn run(
    may: May,
    text: &str,
    given: Option<&Arc<Map>>,
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    if text.trim().is_empty() {
        return sink(vec![map([])]);
    }
    let none = Map::new();
    let given = given.map_or(&none, |given| &**given);
    runner.run(&Task { text, given, may }, &mut |columns, row| {
        let row = columns.iter().cloned().zip(row).collect();
        sink(vec![map_from(row)])
    })
}

fn text_at(arguments: &[Value], place: usize) -> Result<&str, QueryError> {
    Ok(str_at(arguments, place)?.map_or("", |text| &**text))
}

fn statement(
    may: May,
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    run(
        may,
        text_at(arguments, 0)?,
        map_at(arguments, 1)?,
        runner,
        sink,
    )
}

fn first_column(
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let task = Task {
        text: text_at(arguments, 0)?,
        given: &map_at(arguments, 1)?.cloned().unwrap_or_default(),
        may: May::Read,
    };
    runner.run(&task, &mut |_, row| {
        sink(vec![row.into_iter().next().unwrap_or_default()])
    })
}

fn when(
    may: May,
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let chosen = if bool_at(arguments, 0, false)? { 1 } else { 2 };
    run(
        may,
        text_at(arguments, chosen)?,
        map_at(arguments, 3)?,
        runner,
        sink,
    )
}

fn case(
    may: May,
    arguments: &[Value],
    runner: &mut dyn Runner,
    sink: Sink<'_>,
) -> Result<(), QueryError> {
    let pairs = super::items(arguments, 0)?.unwrap_or_default();
    if pairs.len() % 2 != 0 {
        let message = "conditions and queries come in pairs, and the last has no query";
        return Err(RuntimeError::argument(message).into());
    }
    for pair in pairs.as_chunks::<2>().0 {
        match pair {
            [Value::Bool(true), Value::String(text)] => {
                return run(may, text, map_at(arguments, 2)?, runner, sink);
            }
            [Value::Bool(_) | Value::Null, Value::String(_)] => {}
            [Value::Bool(_) | Value::Null, other] => return Err(wrong("a query as text", other)),
            [other, _] => return Err(wrong("true or false", other)),
        }
    }
    run(
        may,
        text_at(arguments, 1)?,
        map_at(arguments, 2)?,
        runner,
        sink,
    )
}

fn millis(begun: Instant) -> Value {
    Value::Int(i64::try_from(begun.elapsed().as_millis()).unwrap_or(i64::MAX))
}

fn map<const N: usize>(entries: [(&str, Value); N]) -> Value {
    map_from(
        entries
            .into_iter()
            .map(|(name, value)| (name.into(), value))
            .collect(),
    )
}

fn commit(arguments: &[Value], runner: &mut dyn Runner, sink: Sink<'_>) -> Result<(), QueryError> {
    let begun = Instant::now();
    let statement = with_names(text_at(arguments, 0)?);
    let text = format!(
        "UNWIND [1] AS ` one` CALL () {{ {statement}\n}} IN TRANSACTIONS OF 1 ROW RETURN *"
    );
    let given = map_at(arguments, 1)?.cloned().unwrap_or_default();
    let (mut updates, mut executions, mut batches) = (0i64, 0i64, 0i64);
    loop {
        let mut updated = 0i64;
        let task = Task {
            text: &text,
            given: &given,
            may: May::Commit,
        };
        runner.run(&task, &mut |columns, row| {
            let counted = columns
                .iter()
                .zip(row)
                .find(|(name, _)| !name.starts_with(' '));
            match counted {
                Some((_, Value::Int(count))) => updated = updated.saturating_add(count),
                Some((_, other)) => return Err(wrong("a query that returns a number", &other)),
                None => {}
            }
            Ok(())
        })?;
        batches += 1;
        updates = updates.saturating_add(updated);
        if updated == 0 {
            break;
        }
        executions += 1;
    }
    sink(vec![
        Value::Int(updates),
        Value::Int(executions),
        millis(begun),
        Value::Int(batches),
        Value::Int(0),
        map([]),
        Value::Int(0),
        map([]),
        Value::Bool(false),
    ])
}

/// The text of a query with a name for each column, which a subquery needs: the text of the expression.
fn with_names(text: &str) -> String {
    let Ok(statement) = retrograph_cypher::parse(text) else {
        // Its mistake is told where it is run.
        return text.to_owned();
    };
    let mut named = text.to_owned();
    if let StatementBody::Query(query) = &statement.body
        && let Some(Clause::Return(last)) = query.first.clauses.last()
    {
        for item in last.projection.items.iter().rev() {
            let is_named =
                item.alias.is_some() || matches!(item.expression.kind, ExpressionKind::Variable(_));
            let end = item.span.end as usize;
            if !is_named && named.is_char_boundary(end) {
                let name = item.expression.span.text(text).replace('`', "``");
                named.insert_str(end, &format!(" AS `{name}`"));
            }
        }
    }
    named
}

/// The text of a query without the RETURN at its end, whose rows nobody would see.
fn without_return(text: &str) -> String {
    let Ok(statement) = retrograph_cypher::parse(text) else {
        // Its mistake is told where it is run.
        return text.to_owned();
    };
    let StatementBody::Query(query) = &statement.body else {
        return text.to_owned();
    };
    match query.first.clauses.last() {
        Some(Clause::Return(last)) if query.unions.is_empty() && query.next.is_none() => {
            let kept = text.get(..last.span.start as usize).unwrap_or(text);
            match query.first.clauses.len() {
                1 => "FINISH".to_owned(),
                _ => format!("{kept} FINISH"),
            }
        }
        _ => text.to_owned(),
    }
}

/// How many rows a transaction takes unless the call says.
const BATCH_SIZE: i64 = 10_000;

/// What became of the rows of `apoc.periodic.iterate`.
#[derive(Default)]
struct Tally {
    rows: usize,
    failed_rows: usize,
    batches: BTreeSet<usize>,
    failed_batches: BTreeSet<usize>,
    errors: Map,
}

impl Tally {
    fn add(&mut self, status: &Map, batch_size: usize) {
        let batch = self.rows / batch_size;
        self.rows += 1;
        self.batches.insert(batch);
        if status.get("committed") == Some(&Value::Bool(true)) {
            return;
        }
        self.failed_rows += 1;
        if !self.failed_batches.insert(batch) {
            return;
        }
        if let Some(Value::String(message)) = status.get("errorMessage") {
            let count = self
                .errors
                .entry(Arc::clone(message))
                .or_insert(Value::Int(0));
            if let Value::Int(count) = count {
                *count += 1;
            }
        }
    }

    fn summary(&self, total: usize, failed: usize) -> Value {
        map([
            ("total", whole(total)),
            ("committed", whole(total - failed)),
            ("failed", whole(failed)),
            ("errors", map_from(self.errors.clone())),
        ])
    }
}

fn iterate(arguments: &[Value], runner: &mut dyn Runner, sink: Sink<'_>) -> Result<(), QueryError> {
    let begun = Instant::now();
    let config = map_at(arguments, 2)?.cloned().unwrap_or_default();
    let batch_size = match config.get("batchSize") {
        None | Some(Value::Null) => BATCH_SIZE,
        Some(Value::Int(size)) if *size > 0 => *size,
        Some(_) => {
            return Err(RuntimeError::argument("batchSize is a number of rows above 0").into());
        }
    };
    let given = match config.get("params") {
        None | Some(Value::Null) => Arc::default(),
        Some(Value::Map(given)) => Arc::clone(given),
        Some(other) => return Err(wrong("a map of parameters", other)),
    };
    let source = with_names(text_at(arguments, 0)?);
    let action = without_return(text_at(arguments, 1)?);
    let text = format!(
        "CALL () {{ {source}\n}} CALL (*) {{ {action}\n}} IN TRANSACTIONS OF {batch_size} ROWS \
         ON ERROR CONTINUE REPORT STATUS AS ` status` RETURN ` status`"
    );
    let before = runner.counters();
    let mut tally = Tally::default();
    let task = Task {
        text: &text,
        given: &given,
        may: May::Commit,
    };
    runner.run(&task, &mut |_, row| {
        if let Some(Value::Map(status)) = row.first() {
            tally.add(status, size_of_int(batch_size));
        }
        Ok(())
    })?;
    let after = runner.counters();
    let changed = |count: fn(&Counters) -> u64| {
        Value::Int(i64::try_from(count(&after).saturating_sub(count(&before))).unwrap_or(i64::MAX))
    };
    let (batches, failed) = (tally.batches.len(), tally.failed_batches.len());
    sink(vec![
        whole(batches),
        whole(tally.rows),
        Value::Int(i64::try_from(begun.elapsed().as_secs()).unwrap_or(i64::MAX)),
        whole(tally.rows - tally.failed_rows),
        whole(tally.failed_rows),
        whole(failed),
        Value::Int(0),
        map_from(tally.errors.clone()),
        tally.summary(batches, failed),
        tally.summary(tally.rows, tally.failed_rows),
        Value::Bool(false),
        map([]),
        map([
            ("nodesCreated", changed(|counters| counters.nodes_created)),
            ("nodesDeleted", changed(|counters| counters.nodes_deleted)),
            (
                "relationshipsCreated",
                changed(|counters| counters.relationships_created),
            ),
            (
                "relationshipsDeleted",
                changed(|counters| counters.relationships_deleted),
            ),
            ("propertiesSet", changed(|counters| counters.properties_set)),
            ("labelsAdded", changed(|counters| counters.labels_added)),
            ("labelsRemoved", changed(|counters| counters.labels_removed)),
        ]),
    ])
}

/// The error for a text that is not a query, or not one that may be run here.
pub(crate) fn refused(text: &str, message: &str) -> QueryError {
    let text = text.trim();
    RuntimeError::new(
        RuntimeKind::ProcedureError,
        "ProcedureCallFailed",
        format!("the query `{text}` cannot be run: {message}"),
    )
    .into()
}
