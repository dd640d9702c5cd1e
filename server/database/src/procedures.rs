//! Graphs by procedure, so that every driver and shell can make, drop and rename them.
//!
//! A call takes effect at once, whatever becomes of the transaction it is made in: what there is says the graph
//! `system`, not the one the caller works on. They are for those who administer.

use std::sync::{Arc, Weak};
use std::time::Duration;

use retrograph_engine::functions::{CHANGE, CallContext, Procedure, compare, instant_utc};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, RuntimeError};
use retrograph_graph::CommitInfo;
use retrograph_graph::GraphError;
use retrograph_graph::value::text::to_text;
use retrograph_graph::value::{Value, temporal};
use retrograph_raft::GroupId;

use crate::cold::ColdPlace;
use crate::database::{Database, DatabaseError};
use crate::graphs::Removal;
use crate::registry::retention::{self, Periods};
use crate::retention::Request;

/// Makes them callable.
pub(crate) fn register(database: &Arc<Database>) {
    let procedures = [
        procedure(
            database,
            "graph.create",
            "Makes an empty graph. With `ifAbsent`, nothing happens if there is one of that name.",
            &[("name", Type::String), ("ifAbsent", Type::Boolean)],
            1,
            |database, by, arguments| match database
                .create_graph_by(&text(arguments, 0), by)
                .map(drop)
            {
                Err(DatabaseError::GraphExists { .. }) if is_true(arguments, 1) => Ok(()),
                made => made,
            },
        ),
        procedure(
            database,
            "graph.drop",
            "Removes a graph with its past. With `ifPresent`, nothing happens if there is none of that name. A graph that has aliases needs `withAliases`.",
            &[
                ("name", Type::String),
                ("ifPresent", Type::Boolean),
                ("withAliases", Type::Boolean),
            ],
            1,
            |database, by, arguments| match database.remove_graph(
                &database.graph_name(&text(arguments, 0)),
                if is_true(arguments, 2) {
                    Removal::WithAliases
                } else {
                    Removal::Plain
                },
                by,
            ) {
                Err(DatabaseError::NoSuchGraph { .. }) if is_true(arguments, 1) => Ok(()),
                dropped => dropped,
            },
        ),
        procedure(
            database,
            "graph.rename",
            "Gives a graph another name.",
            &[("name", Type::String), ("newName", Type::String)],
            2,
            |database, by, arguments| {
                database.rename_graph_by(&text(arguments, 0), &text(arguments, 1), by)
            },
        ),
    ];
    let others = [
        comparison(database),
        retain(database),
        retention_cuts(database),
        retention(database),
        crate::schema_assert::procedure(database),
    ];
    for procedure in procedures
        .into_iter()
        .chain(others)
        .chain(crate::copies::procedures::all(database))
        .chain(crate::aliases::procedures(database))
        .chain(crate::backup::procedures::all(database))
        .chain(crate::backup::restoration::procedures(database))
    {
        database.engine().register_procedure(procedure);
    }
}

fn comparison(database: &Arc<Database>) -> Procedure {
    const NAME: &str = "graph.compare";
    let graphs = ["name", "other"].map(|name| (name.to_owned(), Type::String));
    let database: Weak<Database> = Arc::downgrade(database);
    Procedure {
        name: NAME.to_owned(),
        description: "What differs between two graphs of which one was forked from the other, or both from a third: each \
                      element that is in one only or not the same in both, `before` in the first and `after` in the second."
            .to_owned(),
        parameters: graphs.into(),
        required: 2,
        results: CHANGE.map(|(name, ty)| (name.to_owned(), ty)).into(),
        needs: Needs::INSPECT,
body: Arc::new(move |context, arguments, _| {
            let names = [text(arguments, 0), text(arguments, 1)];
            let authorizer = context.caller.authorizer.as_ref();
if authorizer.is_some_and(|it| names.iter().any(|name| it.is_restricted_on(name))) {
    return Err(GraphError::Restricted("a comparison of two graphs").into());
}
context.read.note_any_subject();
let found = open(&database)?.related([&names[0], &names[1]]);
            let ([one, other], common) =
                found.map_err(crate::failed)?;
            context.later = Some(compare(&one, &other, common, context)?);
            Ok(())
        }),
    }
}

fn retain(database: &Arc<Database>) -> Procedure {
    procedure(
        database,
        "graph.retain",
        "Says how long a graph keeps its history, such as duration('P90D'); null is for ever. What is older can no \
         longer be read from then on, and its files shrink. If that would cut off stated periods of valid time, it needs the option `acceptLoss`. \
         With a `store`, which is a URL or 'members', older history moves there instead, and is kept until it has the age `cold`, or for ever.",
        &retention_parameters(),
        2,
        |database, by, arguments| database.retain(&text(arguments, 0), &request_of(arguments)?, by),
    )
}

fn retention_parameters() -> [(&'static str, Type); 5] {
    [
        ("name", Type::String),
        ("hot", Type::Duration),
        ("cold", Type::Duration),
        ("store", Type::String),
        ("options", Type::Map),
    ]
}

/// What those arguments ask for.
fn request_of(arguments: &[Value]) -> Result<Request, DatabaseError> {
    let period = |at: usize| match arguments.get(at) {
        Some(Value::Duration(period)) => time_of(period).map(Some).ok_or(DatabaseError::NoTime),
        _ => Ok(None),
    };
    let has_store = matches!(arguments.get(3), Some(Value::String(_)));
    let mut store = has_store.then(|| ColdPlace::at(&text(arguments, 3)));
    let (mut deletes, mut accepts_loss) = (None, false);
    if let Some(Value::Map(options)) = arguments.get(4) {
        for (name, value) in options.iter() {
            match (
                &**name,
                value,
                store.as_mut().filter(|it| !it.is_of_members()),
            ) {
                ("deletes", Value::Bool(is_set), _) => deletes = Some(*is_set),
                ("acceptLoss", Value::Bool(is_set), _) => accepts_loss = *is_set,
                ("encrypt", Value::Bool(is_set), Some(store)) => store.is_encrypted = *is_set,
                ("region", Value::String(region), Some(store)) => {
                    store.region = Some(Arc::clone(region))
                }
                _ => return Err(DatabaseError::RetentionOption),
            }
        }
    }
    Ok(Request {
        deletes,
        accepts_loss,
        hot: period(1)?,
        cold: period(2)?,
        store,
    })
}

fn retention_cuts(database: &Arc<Database>) -> Procedure {
    let database: Weak<Database> = Arc::downgrade(database);
    let named = |(name, ty): (&str, Type)| (name.to_owned(), ty);
    Procedure {
        name: "graph.retentionCuts".to_owned(),
        description: "How many nodes and relationships have periods, stated with VALID FROM, that `graph.retain` with these \
                      arguments would cut off, and a warning if there are any, or if a legal hold overrides the retention. It changes nothing."
            .to_owned(),
        parameters: retention_parameters().map(named).into(),
        required: 2,
        results: [("elements", Type::Integer), ("warning", Type::String)].map(named).into(),
        needs: Needs::INSPECT,
        body: Arc::new(move |context, arguments, sink| {
            let authorizer = context.caller.authorizer.as_ref();
            if authorizer.is_some_and(|it| it.is_restricted_on(&text(arguments, 0))) {
                return Err(GraphError::Restricted("a count of what retention would cut off").into());
            }
            let failed = crate::failed;
            let (database, name) = (open(&database)?, text(arguments, 0));
            let request = request_of(arguments).map_err(failed)?;
            let periods = database.periods_after(&name, &request).map_err(failed)?;
            if request.deletes == Some(false) && request.hot.is_some() && periods.store.is_none() {
                let warning = "the graph has no store, so a hot period moves nothing, and no more history is deleted than before; name a \
                               store with --store, or say with --keep when history is deleted";
                return sink(vec![Value::Int(0), warning.into()]);
            }
            let Some(total) = periods.total else {
                return sink(vec![Value::Int(0), Value::Null]);
            };
            let total = Duration::from_micros(total.unsigned_abs());
            let (count, cut) = match database.cut_off_by(&name, total).map_err(failed)? {
                (0, _) => (Value::Int(0), None),
                (count, instant) => {
                    let warning = format!(
                        "nodes and relationships with periods, stated with VALID FROM, that begin before {}: {count}. With this \
                         retention, valid time before the horizon cannot be read either; `retrograph export --times` saves it",
                        to_text(&instant_utc(instant.0))
                    );
                    (Value::Int(count.cast_signed()), Some(warning))
                }
            };
            let warnings = [database.retention_obstacle(&name, total).map_err(failed)?, cut].into_iter().flatten();
            let warning = warnings.reduce(|first, second| format!("{first}; {second}"));
            sink(vec![count, warning.map_or(Value::Null, Value::string)])
        }),
    }
}

/// A duration without months, which are of different lengths.
fn time_of(duration: &temporal::Duration) -> Option<Duration> {
    let days = u64::try_from(duration.days).ok()?;
    let seconds = u64::try_from(duration.seconds).ok()?;
    let seconds = days.checked_mul(86_400)?.checked_add(seconds)?;
    (duration.months == 0).then(|| Duration::from_secs(seconds))
}

fn retention(database: &Arc<Database>) -> Procedure {
    const NAME: &str = "graph.retention";
    let results = [
        ("graph", Type::String),
        ("hot", Type::Duration),
        ("oldestVersion", Type::Integer),
        ("since", Type::DateTime),
    ];
    let database: Weak<Database> = Arc::downgrade(database);
    Procedure {
        name: NAME.to_owned(),
        description: "How long each graph keeps its history, null for ever, and the oldest version that can be read."
            .to_owned(),
        parameters: Vec::new(),
        required: 0,
        results: results.map(|(name, ty)| (name.to_owned(), ty)).into(),
        needs: Needs::INSPECT,
body: Arc::new(move |_, _, sink| {
            let database = open(&database)?;
            let failed = crate::failed;
            let held = database.retentions().map_err(failed)?;
            let hot = retention::all(database.system_graph()).map_err(|error| failed(error.into()))?;
            let mut rows = database.graphs().map_err(failed)?.into_iter().map(|info| {
                let hot = hot.get(&GroupId(info.group)).and_then(Periods::on_members).map_or(Value::Null, |micros| {
                    let seconds = micros / 1_000_000;
                    Value::Duration(Arc::new(temporal::Duration {
                        months: 0,
                        days: seconds / 86_400,
                        seconds: seconds % 86_400,
                        nanoseconds: 0,
                    }))
                });
                // Only the members that hold a graph know its horizon.
                let [oldest, since] = match held.iter().find(|kept| kept.graph == info.name) {
                    Some(kept) => [Value::Int(kept.oldest.0.cast_signed()), instant_utc(kept.since.0)],
                    None => [Value::Null, Value::Null],
                };
                vec![Value::String(info.name), hot, oldest, since]
            });
            rows.try_for_each(sink)
        }),
    }
}

/// The database, unless it was closed meanwhile.
pub(crate) fn open(database: &Weak<Database>) -> Result<Arc<Database>, RuntimeError> {
    let database = database.upgrade();
    database.ok_or_else(|| RuntimeError::argument("the database is closed"))
}

pub(crate) type Body = fn(&Database, CommitInfo, &[Value]) -> Result<(), DatabaseError>;

/// A procedure for administrators that changes something and yields nothing.
pub(crate) fn procedure(
    database: &Arc<Database>,
    name: &'static str,
    description: &str,
    parameters: &[(&str, Type)],
    required: usize,
    body: Body,
) -> Procedure {
    // The database holds the engine, which holds this.
    let database: Weak<Database> = Arc::downgrade(database);
    let parameters = parameters.iter();
    Procedure {
        name: name.to_owned(),
        description: description.to_owned(),
        parameters: parameters
            .map(|(name, ty)| ((*name).to_owned(), ty.clone()))
            .collect(),
        required,
        results: Vec::new(),
        needs: Needs::ADMINISTER,
        body: Arc::new(move |context, arguments, _| {
            let by = author(context);
            Ok(body(&*open(&database)?, by, arguments)?)
        }),
    }
}

/// Who is recorded.
pub(crate) fn author(context: &CallContext<'_>) -> CommitInfo {
    CommitInfo {
        actor: Arc::clone(&context.caller.actor),
        on_behalf_of: context.caller.on_behalf_of.clone(),
        ..CommitInfo::default()
    }
}

/// An argument that the signature says is a text; nothing can have the empty name that stands for null.
pub(crate) fn text(arguments: &[Value], at: usize) -> Arc<str> {
    match arguments.get(at) {
        Some(Value::String(text)) => Arc::clone(text),
        _ => Arc::default(),
    }
}

pub(crate) fn is_true(arguments: &[Value], at: usize) -> bool {
    matches!(arguments.get(at), Some(Value::Bool(true)))
}
