//! The procedures `view.*`, which `CREATE MATERIALIZED VIEW`, `DROP MATERIALIZED VIEW` and `SHOW VIEWS` call.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use retrograph_engine::functions::CallContext;
use retrograph_engine::plan::Access;
use retrograph_engine::types::Type;
use retrograph_engine::{Effect, Needs, QueryError, RequiredPrivileges, Right};
use retrograph_extension::{Registry, Signature, UnderPolicy};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_identity::{Arguments, Rows};
use retrograph_server::Database;

use crate::catalog::Catalog;
use crate::storage::{Failure, Moment, Runner};
use crate::view::{Effort, View};
use crate::{SlowQueries, refused, suggestions};

/// The most views of one graph. Each new query text is compared with all of them.
const VIEWS_MAX: u64 = 100;
const NAME_BYTES_MAX: usize = 128;
const QUERY_BYTES_MAX: usize = 64 << 10;

/// How long `SHOW VIEWS` waits for the views to reach the latest version.
const PATIENCE: Duration = Duration::from_secs(2);

/// A call on the graph of the session.
struct Call<'a, 'c> {
    catalog: &'a Catalog,
    database: &'a Database,
    context: &'a CallContext<'c>,
    arguments: Arguments<'a>,
    graph: Arc<Graph>,
    group: u64,
}

type Body = Box<dyn Fn(&Call<'_, '_>) -> Result<Rows, QueryError> + Send + Sync>;

pub(crate) fn register(
    catalog: &Arc<Catalog>,
    registry: &Registry<'_>,
    slow: Option<Arc<SlowQueries>>,
) {
    let add = |name,
               needs,
               description,
               parameters: &[(&str, Type)],
               results: &[(&str, Type)],
               body: Body| {
        let required = parameters.len().saturating_sub(1);
        let signature = Signature::new(needs, name, description)
            .takes_all(parameters, required)
            .gives_all(results);
        let catalog = Arc::clone(catalog);
        registry.procedure(signature, UnderPolicy::Checked, move |call| {
            let (group, graph) = graph_of(call.database, call.context)?;
            body(&Call {
                catalog: &catalog,
                database: call.database,
                context: call.context,
                arguments: call.arguments,
                graph,
                group,
            })
        });
    };
    let (text, integer) = (|name| (name, Type::String), |name| (name, Type::Integer));
    let changes = Needs::new(Right::Read, Effect::Administration);
    add(
        "view.create",
        changes,
        "Builds a materialised view of this graph. `existing` is 'fail', 'keep' or 'replace'. It needs the action `schema`.",
        &[text("name"), text("query"), text("existing")],
        &[],
        Box::new(|call| create(call).map(|()| Rows::new())),
    );
    add(
        "view.drop",
        changes,
        "Deletes a materialised view. It needs the action `schema`.",
        &[text("name"), ("ifExists", Type::Boolean)],
        &[],
        Box::new(|call| remove(call).map(|()| Rows::new())),
    );
    add(
        "view.list",
        Needs::READ,
        "The materialised views of this graph, as this member has them.",
        &[],
        &[
            text("name"),
            text("state"),
            text("upkeep"),
            integer("version"),
            integer("rows"),
            integer("bytes"),
            integer("hits"),
            ("timeSavedMs", Type::Float),
            text("reason"),
            text("query"),
            integer("builds"),
            integer("updates"),
        ],
        Box::new(list),
    );
    if let Some(slow) = slow {
        add(
            "view.suggest",
            Needs::READ,
            "The materialised views that would have served the slow queries on this graph, the most valuable first.",
            &[],
            &[
                text("statement"),
                integer("queries"),
                ("timeMs", Type::Float),
                text("example"),
            ],
            Box::new(move |call| {
                let found = suggestions::suggest(&slow(call.context.caller), &call.views()?);
                Ok(found
                    .into_iter()
                    .map(|it| {
                        vec![
                            Value::string(it.statement),
                            count(it.queries),
                            milliseconds(it.time),
                            Value::String(it.example),
                        ]
                    })
                    .collect())
            }),
        );
    }
}

/// The graph of the session, with the number of its group.
fn graph_of(
    database: &Database,
    context: &CallContext<'_>,
) -> Result<(u64, Arc<Graph>), QueryError> {
    let graph = database.graph_behind(context.read);
    let graph = graph.filter(|graph| !Arc::ptr_eq(graph, database.system_graph()));
    let numbered = graph.and_then(|graph| Some((database.group_number(&graph)?, graph)));
    numbered.ok_or_else(|| {
        refused("materialised views belong to the graph of the session, which cannot be `system`")
    })
}

impl Call<'_, '_> {
    /// The views that the caller's policy does not touch. The sizes of the others would tell of hidden data.
    fn views(&self) -> Result<Vec<Arc<View>>, QueryError> {
        let set = self.catalog.set_of(&self.graph)?;
        Ok(set
            .iter()
            .flat_map(|set| &set.views)
            .filter(|view| view.is_shown(&self.graph, self.context.read))
            .cloned()
            .collect())
    }

    fn check_rights(&self) -> Result<(), QueryError> {
        if let Some(authorizer) = &self.context.caller.authorizer {
            authorizer.authorize(&RequiredPrivileges::only(Access::Schema))?;
        }
        match self.context.read.is_restricted() {
            true => Err(refused(
                "a view holds data of the whole graph, so a user under a policy cannot create or drop one",
            )),
            false => Ok(()),
        }
    }

    fn commit(&self, activity: String) -> CommitInfo {
        let caller = self.context.caller;
        CommitInfo {
            actor: caller.actor.clone(),
            on_behalf_of: caller.on_behalf_of.clone(),
            activity: Some(activity.into()),
            ..CommitInfo::default()
        }
    }

    fn group(&self) -> (&'static str, Value) {
        ("group", Value::Int(self.group.cast_signed()))
    }
}

fn create(call: &Call<'_, '_>) -> Result<(), QueryError> {
    call.check_rights()?;
    let (name, text): (Arc<str>, Arc<str>) = (
        call.arguments.text(0)?.into(),
        call.arguments.text(1)?.into(),
    );
    if name.is_empty()
        || name.len() > NAME_BYTES_MAX
        || name.contains(char::is_control)
        || text.len() > QUERY_BYTES_MAX
    {
        return Err(refused(format!(
            "the name of a view has 1 to {NAME_BYTES_MAX} bytes and no control characters, and its query has at most {QUERY_BYTES_MAX} bytes"
        )));
    }
    let existing = call
        .arguments
        .optional_text(2)?
        .unwrap_or_else(|| "fail".to_owned());
    if !["fail", "keep", "replace"].contains(&&*existing) {
        return Err(call.arguments.wrong(2, "'fail', 'keep' or 'replace'"));
    }
    let if_taken = || match &*existing {
        "keep" => Ok(()),
        _ => Err(refused(format!(
            "there is a view `{name}` already; use `OR REPLACE` or `IF NOT EXISTS`"
        ))),
    };
    match call.views()?.iter().find(|view| view.name == name) {
        Some(replaced) if existing == "replace" => replaced.forget(),
        Some(_) => return if_taken(),
        None => {}
    }
    let view = call
        .catalog
        .stage(call.database.system_graph(), call.group, &name, &text)?;
    build(call, &view)?;
    call.database
        .change_records(&call.commit(format!("create view `{name}`")), |records| {
            let all = records.run(
                "MATCH (v:View {group: $group}) RETURN v {.name}",
                [call.group()],
            )?;
            match all.iter().any(|it| it.text("name") == name) {
                true if existing != "replace" => return if_taken(),
                false if all.len() as u64 >= VIEWS_MAX => {
                    return Err(refused(format!(
                        "a graph has at most {VIEWS_MAX} materialised views"
                    )));
                }
                _ => {}
            }
            let fields = [
                call.group(),
                ("name", Value::String(name.clone())),
                ("query", Value::String(text.clone())),
            ];
            records
                .run(
                    "MERGE (v:View {group: $group, name: $name}) SET v.query = $query",
                    fields,
                )
                .map(drop)
        })?;
    call.catalog.set_of(&call.graph).map(drop)
}

/// Builds a new view, so that one that cannot be stored is refused.
fn build(call: &Call<'_, '_>, view: &View) -> Result<(), QueryError> {
    let (engine, ending) = (&*call.catalog.worker.engine, (call.context.ending)());
    call.database
        .engine()
        .check_materializable(&call.graph, &view.text)
        .map_err(|error| match error {
            QueryError::Compile(wrong) => refused(format!(
                "the query of the view cannot be compiled: {}",
                wrong.message
            )),
            other => other,
        })?;
    view.name_graph(
        &call
            .database
            .graph_name(call.context.caller.origin.database()),
    );
    let deadline = ending.timeout.map(|timeout| Instant::now() + timeout);
    let runner = Runner {
        engine,
        graph: &call.graph,
        actor: Some(&call.context.caller.actor),
        cancel: ending.cancel.unwrap_or_default(),
        deadline,
        memory_bytes_max: view.quota.working_bytes(),
        tickets: view.quota.tickets.clone(),
    };
    let Some((mut stored, moment)) = view
        .lock(&runner, Effort::Build)
        .zip(Moment::of(&call.graph.read_latest()))
    else {
        return Err(refused("the latest version of the graph cannot be read"));
    };
    match view.bring(&mut stored, &runner, &moment, Effort::Build) {
        Ok(_) => Ok(()),
        Err(Failure::Query(error)) if runner.is_over() => Err(error),
        Err(failure) => Err(refused(format!(
            "the view `{}` cannot be stored: {failure}",
            view.name
        ))),
    }
}

fn remove(call: &Call<'_, '_>) -> Result<(), QueryError> {
    call.check_rights()?;
    let (name, if_exists) = (
        call.arguments.text(0)?,
        call.arguments.optional_flag(1)? == Some(true),
    );
    call.database.change_records(
        &call.commit(format!("drop view `{name:.NAME_BYTES_MAX$}`")),
        |records| {
            let dropped = records.run(
                "MATCH (v:View {group: $group, name: $name}) DELETE v RETURN {found: true}",
                [call.group(), ("name", Value::string(&*name))],
            )?;
            match dropped.is_empty() && !if_exists {
                true => Err(refused(format!(
                    "there is no view `{name:.NAME_BYTES_MAX$}`; `SHOW VIEWS` lists them"
                ))),
                false => Ok(()),
            }
        },
    )?;
    call.catalog.set_of(&call.graph).map(drop)
}

fn list(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (views, began) = (call.views()?, Instant::now());
    views
        .iter()
        .for_each(|view| call.catalog.worker.refresh(view, &call.graph));
    while views.iter().any(|view| view.is_being_refreshed()) && began.elapsed() < PATIENCE {
        (call.context.wait)(&mut || thread::sleep(Duration::from_millis(1)))?;
        (call.context.check)(0)?;
    }
    let row = |view: &Arc<View>| {
        let it = view.statistics();
        let state = match (&it.reason, it.version) {
            (Some(_), _) => "set aside",
            (None, Some(_)) => "ready",
            (None, None) => "building",
        };
        let upkeep = if view.definition.incremental().is_some() {
            "incremental"
        } else {
            "recomputed"
        };
        vec![
            Value::String(view.name.clone()),
            state.into(),
            upkeep.into(),
            it.version.map_or(Value::Null, |version| count(version.0)),
            count(it.rows as u64),
            count(it.bytes as u64),
            count(it.hits),
            milliseconds(it.saved),
            it.reason.map_or(Value::Null, Value::string),
            Value::String(view.text.clone()),
            count(it.builds),
            count(it.updates),
        ]
    };
    Ok(views.iter().map(row).collect())
}

const fn count(number: u64) -> Value {
    Value::Int(number.cast_signed())
}

fn milliseconds(time: Duration) -> Value {
    Value::Float(time.as_micros() as f64 / 1e3)
}
