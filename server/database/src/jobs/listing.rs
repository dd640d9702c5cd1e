//! `job.list`, the one list of jobs. `SHOW JOBS`, gRPC and the command show its rows.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use retrograph_engine::functions::{CallContext, Procedure, instant_utc};
use retrograph_engine::plan::Access;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, Refusal, RequiredPrivileges};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphError};

use super::cancellation::requested_by;
use super::kinds;
use super::procedures::sees;
use super::progress::JobProgress;
use super::staged::StagedJob;
use super::step::JobState;
use crate::database::{Database, SYSTEM};
use crate::procedures::text;
use crate::receipts::procedures::{int, ledger_of, listing, sees_all};
use crate::registry;

/// How many jobs of the server that no longer run are listed for each kind. The older ones are still found by name.
const PAST_JOBS_MAX: usize = 100;

const COLUMNS: [(&str, Type); 15] = [
    ("id", Type::String),
    ("kind", Type::String),
    ("graph", Type::String),
    ("state", Type::String),
    ("subject", Type::String),
    ("user", Type::String),
    ("member", Type::Integer),
    ("started", Type::DateTime),
    ("percent", Type::Float),
    ("error", Type::String),
    ("steps", Type::Integer),
    ("done", Type::Integer),
    ("total", Type::Integer),
    ("lastVersion", Type::Integer),
    ("remark", Type::String),
];

/// A row of the list.
#[derive(Default)]
struct Listed {
    kind: String,
    /// The graph in the id, which never changes.
    graph: String,
    /// The present name of the graph, unless it was dropped or never made.
    present_graph: Option<String>,
    name: String,
    state: &'static str,
    subject: String,
    actor: Option<String>,
    member: Option<u64>,
    started: Option<SystemTime>,
    percent: Option<f64>,
    error: Option<String>,
    steps: Option<u64>,
    done: Option<u64>,
    total: Option<u64>,
    last_version: Option<u64>,
    remark: Option<String>,
}

impl Listed {
    /// A job that states its steps in the ledger of a graph.
    fn stated(
        state: &'static str,
        JobProgress { started, last }: JobProgress,
        graph: &str,
    ) -> Self {
        let error = match (state, last.member) {
            ("failed" | "stalled", _) => last.remark.clone(),
            ("at rest", Some(member)) => Some(format!(
                "member {member} has stopped or restarted, or has reported nothing for a minute"
            )),
            ("at rest", None) if last.graph.is_none() => {
                Some("its client has reported nothing for a minute".to_owned())
            }
            _ => None,
        };
        let share = |total: u64| 100.0 * last.done as f64 / total.max(1) as f64;
        Self {
            percent: last.total.map(share),
            kind: last.kind,
            present_graph: Some(graph.to_owned()),
            graph: last.graph.unwrap_or_else(|| graph.to_owned()),
            name: last.job,
            state,
            subject: last.subject,
            actor: Some(last.actor),
            member: last.member,
            started: Some(started),
            error,
            steps: Some(last.step.into()),
            done: Some(last.done),
            total: last.total,
            last_version: None,
            remark: last.remark,
        }
    }

    fn staged(job: StagedJob, graph: &str) -> Self {
        Self {
            kind: kinds::STAGING.to_owned(),
            graph: graph.to_owned(),
            present_graph: Some(graph.to_owned()),
            name: job.name(),
            state: if job.is_cancelled {
                "ending"
            } else {
                "running"
            },
            subject: job.phase,
            actor: job.actor,
            member: Some(job.member),
            started: Some(SystemTime(job.started)),
            percent: job
                .total
                .map(|total| 100.0 * job.done as f64 / total as f64),
            done: Some(job.done),
            total: job.total,
            ..Self::default()
        }
    }

    fn row(self, users: &HashMap<Arc<str>, Arc<str>>) -> Vec<Value> {
        let text = |text: Option<String>| text.map_or(Value::Null, Value::string);
        let number = |number: Option<u64>| number.map_or(Value::Null, int);
        let user = |actor: String| users.get(&*actor).map_or(actor, ToString::to_string);
        vec![
            Value::string(format!("{}:{}:{}", self.kind, self.graph, self.name)),
            Value::string(self.kind),
            text(self.present_graph),
            Value::string(self.state),
            Value::string(self.subject),
            text(self.actor.map(user)),
            number(self.member),
            self.started.map_or(Value::Null, |time| instant_utc(time.0)),
            self.percent.map_or(Value::Null, |percent| {
                Value::Float((percent * 10.0).floor() / 10.0)
            }),
            text(self.error),
            number(self.steps),
            number(self.done),
            number(self.total),
            number(self.last_version),
            text(self.remark),
        ]
    }
}

/// The name by which the caller has chosen the graph of the statement.
pub(super) fn graph_of<'c>(context: &CallContext<'c>) -> &'c str {
    let database = context.caller.origin.database();
    database
        .split_once('@')
        .map_or(database, |(graph, _)| graph)
}

/// Refuses a caller who may not read the graph of the statement, or its past.
pub(super) fn may_read(context: &CallContext<'_>, reads_past: bool) -> Result<(), Refusal> {
    let required = RequiredPrivileges {
        reads_past,
        ..RequiredPrivileges::only(Access::Read)
    };
    let authorizer = context.caller.authorizer.as_ref();
    authorizer.map_or(Ok(()), |it| it.authorize(&required))
}

/// One call of `job.list`.
struct Query<'q, 'c> {
    database: &'q Database,
    context: &'q CallContext<'c>,
    kinds: Option<Vec<Arc<str>>>,
    name: Option<Arc<str>>,
}

pub(super) fn procedure(database: &Arc<Database>) -> Procedure {
    listing(
        database,
        ("job.list", Needs::LOGIN),
        "The jobs of this graph and those of the server, on whichever member they run; or those of some `kinds`, and with a \
         `name`. Of the server's jobs that no longer run, the latest 100 of each kind are listed. `SHOW JOBS` calls it.",
        &[
            ("kinds", Type::List(Box::new(Type::String))),
            ("name", Type::String),
        ],
        0,
        &COLUMNS,
        Box::new(|database, context, arguments, sink| {
            let kinds = match arguments.first() {
                Some(Value::List(kinds)) => {
                    Some((0..kinds.len()).map(|at| text(kinds, at)).collect())
                }
                _ => None,
            };
            let name = arguments.get(1).filter(|name| !name.is_null());
            let query = Query {
                database,
                context,
                kinds,
                name: name.map(|_| text(arguments, 1)),
            };
            let mut jobs = query.of_graph()?;
            jobs.extend(query.of_server()?);
            let users = registry::users(database.system_graph());
            let users = users.map_err(crate::failed)?;
            jobs.into_iter().try_for_each(|job| sink(job.row(&users)))
        }),
    )
}

impl Query<'_, '_> {
    fn wants_kind(&self, kind: &str) -> bool {
        let kinds = self.kinds.as_ref();
        kinds.is_none_or(|kinds| kinds.iter().any(|wanted| **wanted == *kind))
    }

    fn wants_name(&self, name: &str) -> bool {
        self.name.as_deref().is_none_or(|wanted| wanted == name)
    }

    /// The jobs that the caller sees in a ledger, among the kinds that `is_there` accepts.
    fn stated_in(
        &self,
        graph: &Graph,
        is_there: fn(&str) -> bool,
    ) -> Result<Vec<JobProgress>, GraphError> {
        let mut jobs = Vec::new();
        match (&self.kinds, &self.name) {
            (Some(kinds), _) if !kinds.iter().any(|kind| is_there(kind)) => {}
            (Some(kinds), Some(name)) => {
                for kind in kinds.iter().filter(|kind| is_there(kind)) {
                    jobs.extend(JobProgress::find(graph, (kind, name))?);
                }
            }
            _ => {
                jobs = JobProgress::all(graph, |step| {
                    is_there(&step.kind)
                        && self.wants_kind(&step.kind)
                        && self.wants_name(&step.job)
                })?;
            }
        }
        jobs.retain(|job| sees(self.database, self.context, &job.last));
        Ok(jobs)
    }

    fn of_graph(&self) -> Result<Vec<Listed>, QueryError> {
        let name = graph_of(self.context);
        if name == SYSTEM || may_read(self.context, false).is_err() {
            return Ok(Vec::new());
        }
        let graph = ledger_of(self.database, self.context)?;
        // The catalog knows of an index build at once, and the ledger only after its first step.
        let is_stated = |kind: &str| kind != kinds::INDEX && kinds::STATED_IN_GRAPH.contains(&kind);
        let stated = self.stated_in(&graph, is_stated)?.into_iter();
        let mut jobs =
            Vec::from_iter(stated.map(|job| Listed::stated(job.state(graph.now()), job, name)));
        if self.wants_kind(kinds::INDEX) {
            jobs.extend(self.index_builds(&graph, name)?);
        }
        if self.wants_kind(kinds::IMPORT) && may_read(self.context, true).is_ok() {
            jobs.extend(self.imports(&graph, name)?);
        }
        if self.wants_kind(kinds::STAGING) {
            let staged = self
                .database
                .staged_jobs_of(&graph, self.context)
                .into_iter();
            jobs.extend(
                staged
                    .filter(|job| self.wants_name(&job.name()))
                    .map(|job| Listed::staged(job, name)),
            );
        }
        Ok(jobs)
    }

    fn index_builds(&self, graph: &Arc<Graph>, name: &str) -> Result<Vec<Listed>, GraphError> {
        let (trouble, mut jobs) = (self.database.index_trouble(graph), Vec::new());
        let builds = self.context.read.index_builds().into_iter();
        for index in builds.filter(|index| self.wants_name(&index.name)) {
            let error = index.failure.or_else(|| trouble.clone());
            let caller = self.context.caller;
            let commit = graph.commit_header(index.created)?;
            let commit =
                commit.filter(|commit| commit.actor == caller.actor || sees_all(self.context));
            jobs.push(Listed {
                kind: kinds::INDEX.to_owned(),
                graph: name.to_owned(),
                present_graph: Some(name.to_owned()),
                name: index.name.to_string(),
                state: if error.is_some() {
                    "stalled"
                } else {
                    "running"
                },
                subject: index.name.to_string(),
                actor: commit.as_ref().map(|commit| commit.actor.to_string()),
                started: commit.map(|commit| commit.time),
                percent: Some(index.done * 100.0),
                error,
                ..Listed::default()
            });
        }
        Ok(jobs)
    }

    /// The imports, as the commits that the caller sees describe them.
    fn imports(&self, graph: &Graph, name: &str) -> Result<Vec<Listed>, QueryError> {
        let read = self.context.read;
        let last_within = |first, last| {
            let mut headers = read.commit_headers(first..=last, true, false);
            headers
                .next()
                .transpose()
                .map(|found| found.map(|(header, _)| header))
        };
        let end = last_within(Version(1), read.version())?.map(|header| header.version);
        let mut imports = BTreeMap::new();
        graph.visit_job_steps(|version, step| {
            if Some(version) <= end && self.wants_name(&step.id) {
                let (_, last, steps) = imports.entry(step.id).or_insert((version, version, 0));
                (*last, *steps) = (version, *steps + 1);
            }
        })?;
        let mut running = self.database.running_imports();
        if !graph.is_leading() && !imports.is_empty() {
            running.extend(self.database.imports_elsewhere(self.context)?);
        }
        let mut jobs = Vec::new();
        for (job, (first, last, steps)) in imports {
            let state = match running.get(&self.database.import_id(name, &job)) {
                None => "at rest",
                Some(true) => "ending",
                Some(false) => "running",
            };
            let step = graph.commit_header(last)?.and_then(|commit| commit.job);
            let is_unfinished = self.database.jobs.imports.is_unfinished.get();
            let has_stopped =
                state == "at rest" && is_unfinished.zip(step).is_some_and(|(is, step)| is(&step));
            jobs.extend(last_within(first, first)?.map(|first| Listed {
                kind: kinds::IMPORT.to_owned(),
                graph: name.to_owned(),
                present_graph: Some(name.to_owned()),
                name: job.to_string(),
                state,
                error: has_stopped.then(|| "it has stopped before the end of its input".to_owned()),
                subject: first.source.as_deref().unwrap_or_default().to_owned(),
                actor: Some(first.actor.to_string()),
                started: Some(first.time),
                steps: Some(steps),
                last_version: Some(last.0),
                ..Listed::default()
            }));
        }
        Ok(jobs)
    }

    fn of_server(&self) -> Result<Vec<Listed>, QueryError> {
        let system = self.database.system_graph();
        let mut jobs = self.stated_in(system, |kind| !kinds::is_of_graph(kind))?;
        let graphs = self.database.graphs().map_err(crate::failed)?;
        jobs.sort_by_key(|job| Reverse(job.started));
        let (mut listed, mut past) = (Vec::new(), HashMap::<_, usize>::new());
        for job in jobs {
            let is_unfinished = job.last.state == JobState::Unfinished;
            let (stated, group) = (job.last.graph.clone(), job.last.group);
            let mut job = Listed::stated(self.database.state_of(&job), job, SYSTEM);
            job.present_graph = match group {
                _ if job.graph == SYSTEM => stated,
                Some(group) => graphs
                    .iter()
                    .find(|it| it.group == group)
                    .map(|it| it.name.to_string()),
                None => stated.filter(|_| job.state == "running"),
            };
            if !is_unfinished || job.state == "at rest" {
                let count = past.entry(job.kind.clone()).or_default();
                *count += 1;
                if *count > PAST_JOBS_MAX {
                    continue;
                }
            } else if requested_by(system, (&job.kind, &job.name))?.is_some() {
                job.state = "ending";
            }
            listed.push(job);
        }
        Ok(listed)
    }
}
