//! The procedures `tier.*`.

use std::sync::{Arc, Weak};
use std::time::Duration;

use retrograph_engine::functions::{Procedure, instant_utc};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, RuntimeError};
use retrograph_errors::chain;
use retrograph_graph::Graph;
use retrograph_graph::cold::ColdFile;
use retrograph_graph::ids::Version;
use retrograph_graph::value::{Value, temporal};
use retrograph_server::{Database, DatabaseError, TierPolicy};

use super::mover::{Moved, TierError};
use super::service::Tiering;

pub(super) fn register(database: &Arc<Database>, tiering: &Arc<Tiering>) {
    let open = || Open(Arc::downgrade(database));
    for procedure in [
        status(open(), Arc::clone(tiering)),
        run(open(), Arc::clone(tiering)),
        files(open()),
    ] {
        database.engine().register_procedure(procedure);
    }
}

/// The database, which holds the procedures through its engine.
struct Open(Weak<Database>);

impl Open {
    fn get(&self) -> Result<Arc<Database>, QueryError> {
        self.0
            .upgrade()
            .ok_or_else(|| RuntimeError::argument("the database is closed").into())
    }
}

fn failed(error: impl Into<TierError>) -> QueryError {
    match error.into() {
        TierError::Graph(error) => error.into(),
        TierError::Commit(error) => error.into(),
        TierError::Stopped => QueryError::Cancelled,
        error => RuntimeError::argument(chain(&error)).into(),
    }
}

fn named<const N: usize>(columns: [(&str, Type); N]) -> Vec<(String, Type)> {
    columns
        .map(|(name, of_type)| (name.to_owned(), of_type))
        .into()
}

fn integer(number: u64) -> Value {
    Value::Int(number.cast_signed())
}

fn duration(period: Option<Duration>) -> Value {
    period.map_or(Value::Null, |period| {
        let seconds = period.as_secs().cast_signed();
        let parts = temporal::Duration {
            days: seconds / 86_400,
            seconds: seconds % 86_400,
            ..Default::default()
        };
        Value::Duration(Arc::new(parts))
    })
}

fn name_in(arguments: &[Value]) -> &str {
    match arguments.first() {
        Some(Value::String(name)) => name,
        _ => "",
    }
}

/// The oldest hot version with its time, and the number, rows and bytes of the cold files.
fn extent(graph: &Graph) -> Result<[Value; 5], QueryError> {
    let tiers = graph.tiers();
    let sum = |of: fn(&ColdFile) -> u64| integer(tiers.files.iter().map(|file| of(file)).sum());
    let since = (tiers.boundary > Version(0))
        .then(|| graph.version_time(tiers.boundary))
        .transpose()?;
    Ok([
        integer(tiers.boundary.0),
        since.map_or(Value::Null, |time| instant_utc(time.0)),
        sum(|_| 1),
        sum(|file| file.rows),
        sum(|file| file.bytes),
    ])
}

fn status(database: Open, tiering: Arc<Tiering>) -> Procedure {
    Procedure {
        name: "tier.status".to_owned(),
        description: "The graphs that have a store for cold history: their periods, the oldest hot version, and the size of the cold \
                      files. `movedRows` and `failure` tell of this member's move that is under way, and of its last attempt."
            .to_owned(),
        parameters: Vec::new(),
        required: 0,
        results: named([
            ("graph", Type::String),
            ("hot", Type::Duration),
            ("cold", Type::Duration),
            ("store", Type::String),
            ("hotVersion", Type::Integer),
            ("hotSince", Type::DateTime),
            ("files", Type::Integer),
            ("rows", Type::Integer),
            ("bytes", Type::Integer),
            ("movedRows", Type::Integer),
            ("failure", Type::String),
        ]),
        needs: Needs::INSPECT,
        body: Arc::new(move |_, _, sink| {
            let database = database.get()?;
            for TierPolicy { graph, hot, total, store, .. } in database.tier_policies().map_err(failed)? {
                let Some(store) = store else {
                    continue;
                };
                let mut row = vec![Value::String(Arc::clone(&graph)), duration(hot), duration(total), Value::String(store)];
                // Only the members that hold a graph know its files.
                row.extend(match database.graph(&graph) {
                    Err(DatabaseError::Elsewhere { .. }) => Default::default(),
                    held => extent(&*held.map_err(failed)?)?,
                });
                let work = tiering.work.lock().get(&graph).cloned().unwrap_or_default();
                row.push(work.moving.map_or(Value::Null, |moved| integer(moved.rows)));
                row.push(work.failure.map_or(Value::Null, Value::string));
                sink(row)?;
            }
            Ok(())
        }),
    }
}

fn run(database: Open, tiering: Arc<Tiering>) -> Procedure {
    Procedure {
        name: "tier.run".to_owned(),
        description: "Moves the history of a graph that is older than its hot period to cold files now, and returns what was \
                      written. Call it on that graph, so that it reaches the graph's leader."
            .to_owned(),
        parameters: named([("name", Type::String)]),
        required: 1,
        results: named([("hotVersion", Type::Integer), ("files", Type::Integer), ("rows", Type::Integer), ("bytes", Type::Integer)]),
        needs: Needs::ADMINISTER,
        body: Arc::new(move |context, arguments, sink| {
            let (database, name) = (database.get()?, name_in(arguments));
            let graph = database.recalled_graph(name).map_err(failed)?;
            let mut policies = database.tier_policies().map_err(failed)?.into_iter();
            let policy = policies.find(|policy| *policy.graph == *name && policy.store.is_some()).ok_or_else(|| {
                RuntimeError::argument(format!("the graph `{name}` has no store for cold history; give it one with `retention set --store`"))
            })?;
            let (cancel, mut outcome) = ((context.ending)().cancel.unwrap_or_default(), Err(TierError::Stopped));
            (context.wait)(&mut || outcome = tiering.run(&policy, &graph, &|| !cancel.is_cancelled()))?;
            let Moved { files, rows, bytes } = outcome.map_err(failed)?;
            sink([graph.tiers().boundary.0, files, rows, bytes].map(integer).into())
        }),
    }
}

fn files(database: Open) -> Procedure {
    Procedure {
        name: "tier.files".to_owned(),
        description: "The cold files of a graph. The rows of a file became cold when the oldest hot version moved from `after` to `until`."
            .to_owned(),
        parameters: named([("name", Type::String)]),
        required: 1,
        results: named([
            ("table", Type::String),
            ("after", Type::Integer),
            ("until", Type::Integer),
            ("rows", Type::Integer),
            ("bytes", Type::Integer),
            ("url", Type::String),
            ("sha256", Type::String),
        ]),
        needs: Needs::INSPECT,
        body: Arc::new(move |_, arguments, sink| {
            let tiers = database.get()?.graph(name_in(arguments)).map_err(failed)?.tiers();
            tiers.files.iter().try_for_each(|file| {
                let mut row = vec![Value::string(file.table.name())];
                row.extend([file.after.0, file.until.0, file.rows, file.bytes].map(integer));
                row.extend([file.url(), hex::encode(file.sha256)].map(Value::string));
                sink(row)
            })
        }),
    }
}
