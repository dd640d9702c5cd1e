//! The jobs of the graphs of tenants.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;
use retrograph_identity::{Entry, ForUsers};
use retrograph_ingest::Consumed;
use retrograph_server::{Database, DatabaseError, JobProgress};
use retrograph_usage::owners;

use crate::asking::{self, giving, of_period};
use crate::{datetime, failed};

/// For how long after a commit an import counts as running, in microseconds.
pub(crate) const IMPORT_TIME: i64 = 60_000_000;

/// An import as its commits describe it. The times are those of its first and last commit.
struct Import {
    started: i64,
    last: i64,
    consumed: Consumed,
}

impl Import {
    const fn state(&self, now: i64) -> &'static str {
        match self.consumed {
            Consumed {
                is_removal: true, ..
            } => "removed",
            Consumed {
                is_complete: true, ..
            } => "complete",
            _ if now - self.last < IMPORT_TIME => "running",
            _ => "at rest",
        }
    }
}

/// A graph that is in service.
pub(crate) struct Owned {
    pub tenant: Arc<str>,
    /// The name by which clients reach it.
    pub name: Arc<str>,
    /// This member's copy, unless only other members hold it.
    pub graph: Option<Arc<Graph>>,
}

impl Owned {
    /// The graphs of a tenant, or of all.
    pub(crate) fn all(database: &Database, tenant: Option<&str>) -> Result<Vec<Self>, QueryError> {
        let (owners, mut all) = (owners(database)?, Vec::new());
        for [own, name] in database.names_in_service().map_err(failed)? {
            if let Some(owner) = owners
                .get(&own)
                .filter(|owner| tenant.is_none_or(|tenant| ***owner == *tenant))
            {
                let graph = match database.graph(&own) {
                    Err(DatabaseError::Elsewhere { .. }) => None,
                    graph => Some(graph.map_err(failed)?),
                };
                all.push(Self {
                    tenant: Arc::clone(owner),
                    name,
                    graph,
                });
            }
        }
        Ok(all)
    }

    pub(crate) fn jobs(&self) -> Result<Vec<JobProgress>, QueryError> {
        Ok(self
            .graph
            .as_ref()
            .map(|graph| JobProgress::all(graph, |_| true))
            .transpose()?
            .unwrap_or_default())
    }

    /// The imports by name. Their steps are commits, and are not among [`Self::jobs`].
    fn imports(&self) -> Result<BTreeMap<Arc<str>, Import>, QueryError> {
        let mut imports = BTreeMap::<_, Import>::new();
        let Some(graph) = &self.graph else {
            return Ok(imports);
        };
        for (version, step) in graph.job_steps()? {
            if let (Some(consumed), Some(header)) =
                (Consumed::of(&step), graph.commit_header(version)?)
            {
                let last = header.time.0;
                let started = imports.get(&step.id).map_or(last, |known| known.started);
                imports.insert(
                    step.id,
                    Import {
                        started,
                        last,
                        consumed,
                    },
                );
            }
        }
        Ok(imports)
    }
}

pub(crate) fn entry() -> Entry {
    let description = "The jobs of a tenant's graphs that took a step within a period. A graph that this member does not hold has one row with the state 'elsewhere'.";
    let texts = ["tenant", "graph", "kind", "job", "state"].map(|name| (name, Type::String));
    let entry = giving(
        of_period(Needs::LOGIN, "usage.jobs", description).may_take("tenant", Type::String),
        texts,
    );
    entry.gives("started", Type::DateTime).rows(|call| {
        let (period, now, mut rows) = (asking::period(call)?, MachineClock.now(), Vec::new());
        for owned in Owned::all(
            call.directory.database(),
            asking::tenant(call, 2)?.as_deref(),
        )? {
            let row = |rest: [Value; 4]| {
                [&[(&*owned.tenant).into(), (&*owned.name).into()][..], &rest].concat()
            };
            rows.extend(
                owned
                    .graph
                    .is_none()
                    .then(|| row([Value::Null, Value::Null, "elsewhere".into(), Value::Null])),
            );
            for job in owned
                .jobs()?
                .iter()
                .filter(|job| job.started.0 < period.end && job.last.time >= period.start)
            {
                rows.push(row([
                    job.last.kind.as_str().into(),
                    job.last.job.as_str().into(),
                    job.state(now).into(),
                    datetime(job.started.0),
                ]));
            }
            for (name, import) in owned.imports()? {
                if import.started < period.end && import.last >= period.start {
                    rows.push(row([
                        "import".into(),
                        Value::String(name),
                        import.state(now.0).into(),
                        datetime(import.started),
                    ]));
                }
            }
        }
        Ok(rows)
    })
}
