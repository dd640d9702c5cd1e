//! The procedures `tier.*`.

use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::functions::instant_utc;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, RuntimeError};
use retrograph_extension::{Call, Registry, Signature, UnderPolicy};
use retrograph_graph::cold::ColdFile;
use retrograph_graph::ids::Version;
use retrograph_graph::value::{Value, temporal};
use retrograph_graph::{CommitInfo, Graph};
use retrograph_server::{
    ColdPlace, ColdTierError, Database, DatabaseError, Field as _, FormerStore,
};

use super::holders::{HOLDERS, names_in, stores_of, writer_of};
use super::mover::{Moved, TierError, misplaced, possible};
use super::service::Tiering;

pub(super) fn register(registry: &Registry<'_>, tiering: &Arc<Tiering>) {
    let description = "The graphs that have a store for cold history: their periods, the oldest hot version, and the size of the cold \
                       files. `movedRows` and `failure` tell of this member's move that is under way, and of its last attempt.";
    let signature = Signature::new(Needs::INSPECT, "tier.status", description).gives_all(&[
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
        ("region", Type::String),
        ("isEncrypted", Type::Boolean),
        ("filesToMove", Type::Integer),
    ]);
    let own = Arc::clone(tiering);
    registry.procedure(signature, UnderPolicy::Checked, move |call| {
        status(call.database, &own)
    });

    let description = "Moves the history of a graph that is older than its hot period to cold files now, and returns what was \
                       written. Call it on that graph, so that it reaches the graph's leader.";
    let signature = Signature::new(Needs::ADMINISTER, "tier.run", description)
        .takes("name", Type::String)
        .gives_all(&["hotVersion", "files", "rows", "bytes"].map(|name| (name, Type::Integer)));
    let own = Arc::clone(tiering);
    registry.procedure(signature, UnderPolicy::Checked, move |call| run(call, &own));

    let description = "The cold files of a graph. The rows of a file became cold when the oldest hot version moved from `after` to `until`.";
    let signature = Signature::new(Needs::INSPECT, "tier.files", description)
        .takes("name", Type::String)
        .gives("table", Type::String)
        .gives_all(&["after", "until", "rows", "bytes"].map(|name| (name, Type::Integer)))
        .gives("url", Type::String)
        .gives("sha256", Type::String);
    registry.procedure(signature, UnderPolicy::Checked, files);

    let description = "The stores that a graph has left, by a drop or a move, and from which the server still has files to delete. \
                       `failure` tells of this member's last attempt.";
    let signature = Signature::new(Needs::INSPECT, "tier.formerStores", description).gives_all(&[
        ("url", Type::String),
        ("left", Type::DateTime),
        ("failure", Type::String),
    ]);
    let own = Arc::clone(tiering);
    registry.procedure(signature, UnderPolicy::Checked, move |call| {
        let (stores, failures) = (
            call.database.former_cold_stores().map_err(failed)?,
            own.uncleared.lock(),
        );
        let row = |store: FormerStore| {
            let failure = failures
                .get(&store.url)
                .map_or(Value::Null, |it| it.as_str().into());
            vec![
                Value::String(store.url),
                instant_utc(store.noted.0),
                failure,
            ]
        };
        Ok(stores.into_iter().map(row).collect())
    });

    let description = "Declares that a former store is destroyed. The server no longer deletes files there, and no erasure waits for it.";
    let signature =
        Signature::new(Needs::ADMINISTER, "tier.forget", description).takes("url", Type::String);
    let own = Arc::clone(tiering);
    registry.procedure(signature, UnderPolicy::Checked, move |call| {
        forget(call, &own)
    });
}

type Rows = Vec<Vec<Value>>;

fn failed(error: impl Into<TierError>) -> QueryError {
    match error.into() {
        TierError::Graph(error) => error.into(),
        TierError::Commit(error) => error.into(),
        TierError::Stopped => QueryError::Cancelled,
        TierError::Database(error) => error.into(),
        error => DatabaseError::from(ColdTierError::from(error)).into(),
    }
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

fn status(database: &Database, tiering: &Tiering) -> Result<Rows, QueryError> {
    let mut rows = Vec::new();
    for policy in database.tier_policies().map_err(failed)? {
        let Some(store) = policy.store else {
            continue;
        };
        let name = Value::String(Arc::clone(&policy.graph));
        let mut row = vec![
            name,
            duration(policy.hot),
            duration(policy.total),
            store.url.to_value(),
        ];
        // Only the members that hold a graph know its files.
        let graph = match database.graph(&policy.graph) {
            Err(DatabaseError::Elsewhere { .. }) => None,
            held => Some(held.map_err(failed)?),
        };
        row.extend(
            graph
                .as_deref()
                .map(extent)
                .transpose()?
                .unwrap_or_default(),
        );
        let work = tiering
            .work
            .lock()
            .get(&policy.group)
            .cloned()
            .unwrap_or_default();
        row.push(work.moving.map_or(Value::Null, |moved| integer(moved.rows)));
        row.push(work.failure.map_or(Value::Null, Value::string));
        let is_encrypted = store.is_encrypted
            && graph
                .as_ref()
                .is_none_or(|graph| possible(&store, graph).is_encrypted);
        let to_move = graph.map(|graph| misplaced(&store, &graph).len() as u64);
        row.extend([
            store.region.to_value(),
            Value::Bool(is_encrypted),
            to_move.to_value(),
        ]);
        rows.push(row);
    }
    Ok(rows)
}

fn run(call: Call<'_, '_>, tiering: &Tiering) -> Result<Rows, QueryError> {
    let (database, name) = (call.database, name_in(call.arguments.values()));
    let graph = database.recalled_graph(name).map_err(failed)?;
    let group = database.group_named(name).map_err(failed)?.0;
    let mut policies = database.tier_policies().map_err(failed)?.into_iter();
    let Some(policy) = policies.find(|policy| policy.group == group && policy.store.is_some())
    else {
        let message = format!(
            "the graph `{name}` has no store for cold history; give it one with `retention set --store`"
        );
        return Err(RuntimeError::argument(message).into());
    };
    let cancel = (call.context.ending)().cancel.unwrap_or_default();
    let mut outcome = Err(TierError::Stopped);
    (call.context.wait)(&mut || {
        outcome = tiering.run(
            database,
            &policy,
            &graph,
            Some(&call.context.caller.actor),
            &|| !cancel.is_cancelled(),
        )
    })?;
    let Moved { files, rows, bytes } = outcome.map_err(failed)?;
    Ok(vec![
        [graph.tiers().boundary.0, files, rows, bytes]
            .map(integer)
            .into(),
    ])
}

/// A graph that still has files in a store. Of a graph on other members only its list in the store tells, if the store can be read.
fn user_of(
    url: &Arc<str>,
    database: &Database,
    tiering: &Tiering,
) -> Result<Option<Arc<str>>, TierError> {
    let lists = tiering
        .store
        .objects(url, false)
        .ok()
        .and_then(|objects| names_in(&objects, HOLDERS).ok());
    let (lists, timeline) = (lists.unwrap_or_default(), database.timeline());
    let has_list = |group| {
        lists
            .iter()
            .filter_map(|list| writer_of(list))
            .any(|writer| (writer.0, writer.1) == (&*timeline, group))
    };
    for info in database.graphs()? {
        let is_user = match database.graph(&info.name) {
            Err(DatabaseError::Elsewhere { .. }) => has_list(info.group),
            graph => stores_of(&*graph?).contains(url),
        };
        if is_user {
            return Ok(Some(info.name));
        }
    }
    Ok(None)
}

fn forget(call: Call<'_, '_>, tiering: &Tiering) -> Result<Rows, QueryError> {
    let (database, url) = (
        call.database,
        ColdPlace::at(name_in(call.arguments.values())).url,
    );
    let mut stores = database.former_cold_stores().map_err(failed)?.into_iter();
    let Some(store) = stores.find(|store| store.url == url) else {
        return Err(RuntimeError::argument(
            "that is no former store; `retrograph tier stores` lists them",
        )
        .into());
    };
    if let Some(graph) = user_of(&url, database, tiering).map_err(failed)? {
        let message = format!(
            "graph `{graph}` still has cold files in that store; `retrograph tier files` lists them"
        );
        return Err(RuntimeError::argument(message).into());
    }
    let caller = call.context.caller;
    let by = CommitInfo {
        actor: Arc::clone(&caller.actor),
        on_behalf_of: caller.on_behalf_of.clone(),
        ..CommitInfo::default()
    };
    database.forget_cold_store(&store, Some(by))?;
    Ok(Vec::new())
}

fn files(call: Call<'_, '_>) -> Result<Rows, QueryError> {
    let graph = call.database.graph(name_in(call.arguments.values()));
    let tiers = graph.map_err(failed)?.tiers();
    let rows = tiers.files.iter().map(|file| {
        let mut row = vec![Value::string(file.table.name())];
        row.extend([file.after.0, file.until.0, file.rows, file.bytes].map(integer));
        row.extend([file.url(), hex::encode(file.sha256)].map(Value::string));
        row
    });
    Ok(rows.collect())
}
