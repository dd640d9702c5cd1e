//! What is going on that could explain an alert.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_access::History;
use retrograph_engine::QueryError;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_server::{Database, JobProgress};
use retrograph_usage::owners;

use crate::jobs::IMPORT_TIME;

/// The causes at one moment.
#[derive(Clone, Debug, Default)]
pub struct Present {
    /// How many jobs run on the open graphs, by kind, graph and tenant.
    pub jobs: BTreeMap<[Arc<str>; 3], u64>,
    /// The version of `system` that last changed a rule of access, and its time.
    pub policy: (Version, SystemTime),
}

/// Finds the causes. It remembers up to which version of `system` it has looked for changes of rules.
#[derive(Debug, Default)]
pub struct Causes(Mutex<(Version, (Version, SystemTime))>);

impl Causes {
    /// The causes now.
    ///
    /// # Errors
    /// A graph cannot be read.
    pub fn present(&self, database: &Database) -> Result<Present, QueryError> {
        let (open, owners, now, mut jobs) = (
            database.versions(),
            owners(database)?,
            MachineClock.now(),
            BTreeMap::new(),
        );
        let mut count = |kind: &str, name: &Arc<str>| {
            if let Some(tenant) = owners.get(name) {
                *jobs
                    .entry([kind.into(), Arc::clone(name), Arc::clone(tenant)])
                    .or_default() += 1;
            }
        };
        for (name, graph) in open
            .keys()
            .filter_map(|name| Some((name, database.graph(name).ok()?)))
        {
            for job in JobProgress::all(&graph, |_| true)?
                .iter()
                .filter(|job| job.state(now) == "running")
            {
                count(&job.last.kind, name);
            }
            if graph
                .commit_header(graph.latest())?
                .is_some_and(|last| last.job.is_some() && now.0 - last.time.0 < IMPORT_TIME)
            {
                count("import", name);
            }
        }
        let text = "MATCH (r:Release) WHERE r.state IN ['starting', 'promoting', 'rolling back'] RETURN r {.name}";
        for release in database.records()?.run(text, [])? {
            count("release", &database.graph_name(&release.text("name")));
        }
        Ok(Present {
            jobs,
            policy: self.policy(database)?,
        })
    }

    fn policy(&self, database: &Database) -> Result<(Version, SystemTime), QueryError> {
        let (mut known, latest) = (self.0.lock(), database.system_graph().latest());
        if known.0 < latest {
            let last = History::after(database, known.0)?.next().transpose()?;
            *known = (
                latest,
                last.map_or(known.1, |step| (step.version, step.time)),
            );
        }
        Ok(known.1)
    }
}
