//! One view on this member: its rows if it has any, or the reason why it is set aside.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use retrograph_engine::CancelToken;
use retrograph_extension::{JobKind, JobStart};
use retrograph_graph::ids::Version;
use retrograph_graph::{Among, Graph, GraphRead};

use crate::quota::Quota;
use crate::rewriting::definition::Definition;
use crate::storage::{Failure, Moment, Runner, Stored};

/// So many changes are applied for any query. With more, its own plan may well be faster.
pub(crate) const FEW_CHANGES: usize = 2_000;

/// A build is cheaper than the changes of more than one in so many elements.
const BUILD_SHARE: usize = 16;

/// What a view holds on this member, and what it has done since the member started.
#[derive(Clone, Debug, Default)]
pub struct Statistics {
    /// The version that its rows are of, if it has rows.
    pub version: Option<Version>,
    /// How many rows it stores.
    pub rows: usize,
    /// About how much memory they take.
    pub bytes: usize,
    /// How many queries it has answered.
    pub hits: u64,
    /// An estimate of the time that these queries saved.
    pub saved: Duration,
    /// How often it was computed from the whole graph.
    pub builds: u64,
    /// How often it was moved to another version incrementally.
    pub updates: u64,
    /// Why it is set aside, if it is.
    pub reason: Option<String>,
}

#[derive(Default)]
struct Status {
    statistics: Statistics,
    /// The present name of the graph, for the jobs that build the view.
    graph: Option<Arc<str>>,
    /// The version, and the tenant's free bytes, at which it was set aside.
    failed_at: Option<(Version, usize)>,
    /// Until then, queries do not ask for work in the background.
    rests_until: Option<Instant>,
}

pub(crate) struct View {
    pub name: Arc<str>,
    pub text: Arc<str>,
    pub definition: Definition,
    pub quota: Arc<Quota>,
    jobs: JobKind,
    /// Whether the worker is to refresh it, or is doing so.
    pub is_queued: AtomicBool,
    stored: Mutex<Option<Stored>>,
    status: Mutex<Status>,
}

/// How much work bringing the rows to a moment may take.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effort {
    FewChanges,
    Build,
}

/// The rows of a view, which nobody else moves meanwhile.
pub(crate) type Locked<'v> = MutexGuard<'v, Option<Stored>>;

impl View {
    pub fn new(
        name: Arc<str>,
        text: Arc<str>,
        definition: Definition,
        quota: Arc<Quota>,
        jobs: JobKind,
    ) -> Self {
        Self {
            name,
            text,
            definition,
            quota,
            jobs,
            is_queued: AtomicBool::new(false),
            stored: Mutex::default(),
            status: Mutex::default(),
        }
    }

    pub fn name_graph(&self, graph: &Arc<str>) {
        self.status.lock().graph = Some(Arc::clone(graph));
    }

    pub fn statistics(&self) -> Statistics {
        self.status.lock().statistics.clone()
    }

    pub fn count_hit(&self, saved: Duration) {
        let statistics = &mut self.status.lock().statistics;
        statistics.hits += 1;
        statistics.saved += saved;
    }

    pub fn is_set_aside(&self) -> bool {
        self.status.lock().failed_at.is_some()
    }

    /// Whether a refresh can help: a view that is set aside fails again unless the graph or the room has changed.
    pub fn may_refresh(&self, latest: Version) -> bool {
        self.status
            .lock()
            .failed_at
            .is_none_or(|(version, room)| version != latest || room < self.quota.room())
    }

    pub fn is_resting(&self) -> bool {
        self.status
            .lock()
            .rests_until
            .is_some_and(|until| Instant::now() < until)
    }

    pub fn rest(&self, time: Duration) {
        self.status.lock().rests_until = Some(Instant::now() + time);
    }

    /// Whether a caller's policy leaves all that the view reads. What a recomputed view reads is not known.
    pub fn is_shown(&self, graph: &Arc<Graph>, read: &GraphRead) -> bool {
        if !read.is_restricted() {
            return true;
        }
        let Some(grouping) = self.definition.incremental() else {
            return false;
        };
        let catalog = graph.read_latest().catalog();
        let shows = |variable: &Arc<str>, among: Among<'_>| {
            let properties = grouping
                .properties
                .iter()
                .flatten()
                .filter(|(of, _)| of == variable);
            read.shows_all(
                among,
                &Vec::from_iter(properties.filter_map(|(_, key)| catalog.key(key))),
            )
        };
        let shows_nodes = grouping.pattern.nodes.iter().all(|node| {
            let labels = node.labels.iter().map(|label| catalog.label(label));
            labels
                .chain([None])
                .any(|label| shows(&node.name, Among::Nodes(label)))
        });
        shows_nodes
            && grouping.pattern.relationships.iter().all(|relationship| {
                let types = Vec::from_iter(
                    relationship
                        .types
                        .iter()
                        .filter_map(|name| catalog.relationship_type(name)),
                );
                shows(&relationship.name, Among::Relationships(&types))
            })
    }

    /// Waits for the rows until the runner has to give up, or for a short while.
    pub fn lock(&self, runner: &Runner<'_>, effort: Effort) -> Option<Locked<'_>> {
        loop {
            match self.stored.try_lock_for(Duration::from_millis(20)) {
                None if effort == Effort::Build && !runner.is_over() => {}
                locked => return locked,
            }
        }
    }

    /// Frees the rows, unless somebody is working on them.
    pub fn forget(&self) {
        if let Some(mut stored) = self.stored.try_lock() {
            *stored = None;
            self.publish(None);
        }
    }

    /// Brings the rows to a moment, and says whether they are there.
    ///
    /// # Errors
    /// The view has no rows now. Unless the runner had to give up, it is set aside.
    pub fn bring(
        &self,
        stored: &mut Locked<'_>,
        runner: &Runner<'_>,
        moment: &Moment,
        effort: Effort,
    ) -> Result<bool, Failure> {
        let brought = self.move_or_build(stored, runner, moment, effort);
        if let Err(failure) = &brought {
            **stored = None;
            if !runner.is_over() {
                self.set_aside(failure, moment.version);
            }
        }
        self.publish(stored.as_ref());
        brought
    }

    pub fn set_aside(&self, failure: &Failure, version: Version) {
        let mut status = self.status.lock();
        status.failed_at = Some((version, self.quota.room()));
        status.statistics.reason = Some(failure.to_string());
    }

    fn move_or_build(
        &self,
        stored: &mut Option<Stored>,
        runner: &Runner<'_>,
        moment: &Moment,
        effort: Effort,
    ) -> Result<bool, Failure> {
        if let Some(rows) = stored {
            let from = rows.moment.clone();
            let is_ahead = from.past == moment.past && from.version > moment.version;
            let changes_max = match effort {
                Effort::Build if !is_ahead => {
                    let read = runner.graph.read_latest();
                    FEW_CHANGES.max(
                        (read.node_ids_end() + read.relationship_ids_end()) as usize / BUILD_SHARE,
                    )
                }
                _ => FEW_CHANGES,
            };
            match rows.move_to(&self.definition, runner, moment, changes_max) {
                Ok(true) => {
                    rows.check_cap()?;
                    self.status.lock().statistics.updates +=
                        u64::from(from.version != moment.version);
                    return Ok(true);
                }
                // Newer rows are not given up for an older reader.
                Ok(false) if effort == Effort::FewChanges || is_ahead || runner.is_over() => {
                    return Ok(false);
                }
                Ok(false) | Err(_) => *stored = None,
            }
        }
        if effort == Effort::FewChanges {
            return Ok(false);
        }
        *stored = Some(self.build(runner, moment)?);
        let mut status = self.status.lock();
        (status.failed_at, status.statistics.reason) = (None, None);
        status.statistics.builds += 1;
        Ok(true)
    }

    /// Computes the rows from the whole graph, as a job.
    fn build(&self, runner: &Runner<'_>, moment: &Moment) -> Result<Stored, Failure> {
        let graph = self.status.lock().graph.clone();
        let job = self.jobs.begin(JobStart {
            graph: graph.as_deref(),
            subject: &self.name,
            actor: runner.actor,
            cancel: CancelToken::within([runner.cancel.clone()]),
            is_routine: true,
        });
        let runner = Runner {
            cancel: job.cancel_token().clone(),
            tickets: runner.tickets.clone(),
            ..*runner
        };
        let built = Stored::build(&self.definition, &self.quota, &runner, moment.clone());
        // The message of an error may quote data.
        job.end(match &built {
            Ok(_) => Ok(format!(
                "the view is built for version {}",
                moment.version.0
            )),
            Err(_) => Err("the view was not built; `SHOW VIEWS` says why"),
        });
        built
    }

    fn publish(&self, stored: Option<&Stored>) {
        let statistics = &mut self.status.lock().statistics;
        statistics.version = stored.map(|it| it.moment.version);
        (statistics.rows, statistics.bytes) = stored.map_or((0, 0), |it| (it.rows(), it.bytes()));
    }

    pub fn is_being_refreshed(&self) -> bool {
        self.is_queued.load(Ordering::Acquire)
    }
}
