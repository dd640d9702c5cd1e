//! How long graphs keep their history, and the thread that lets go of what is older.
//!
//! The graph `system` says how long. Who leads a graph moves its horizon now and then; every member removes from its
//! own files what lies before it.

use std::collections::HashSet;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use retrograph_errors::chain;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::{CommitInfo, Graph, GraphError, background};
use retrograph_raft::GroupId;

use crate::database::{Database, DatabaseError};
use crate::health::report;
use crate::maintenance::Groups;
use crate::registry::{self, RegistryError, doing};

/// How often it is looked at what has become too old.
const PERIOD: Duration = Duration::from_secs(60);

/// The horizon is moved once it lags by one of so many parts of the time that is kept.
const PARTS: i64 = 32;

/// The shortest time that can be kept.
const SHORTEST: Duration = Duration::from_secs(60);

/// What the log says of a graph, and of `system`.
const UNMOVED: &str = "cannot let go of its old history";
const UNASKED: &str = "cannot be asked what is to be kept";

/// How much of its history a graph keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Retention {
    /// The graph.
    pub graph: Arc<str>,
    /// How long; none for ever.
    pub hot: Option<Duration>,
    /// The oldest version that can be read.
    pub oldest: Version,
    /// When that was.
    pub since: SystemTime,
}

impl Database {
    /// Says how long a graph keeps its history, none for ever; takes effect at once.
    ///
    /// # Errors
    /// If there is no such graph, or it is to keep less than a minute.
    pub fn set_retention_by(
        &self,
        name: &str,
        hot: Option<Duration>,
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        if hot.is_some_and(|hot| hot < SHORTEST) {
            return Err(DatabaseError::TooShort);
        }
        let info = self.known(name)?;
        match self.graph(name) {
            Err(DatabaseError::Elsewhere { .. }) => {}
            opened => drop(opened?),
        }
        let micros = hot.map(|hot| i64::try_from(hot.as_micros()).unwrap_or(i64::MAX));
        let by = doing(by, format!("keep the history of graph `{name}`"));
        registry::set_retention(&self.engine, self.system.graph(), &info, micros, by)?;
        move_horizons(self.system.graph(), &self.groups)?;
        if let Some(keeper) = &self.keeper {
            keeper.ring();
        }
        Ok(())
    }

    /// How many elements of a graph have periods, stated with `VALID FROM`, of which a retention would cut off a part, with the
    /// instant before which nothing could be read. None if the graph is on other members.
    ///
    /// # Errors
    /// If there is no such graph, or it cannot be read.
    pub fn cut_off_by(
        &self,
        name: &str,
        hot: Duration,
    ) -> Result<Option<(u64, SystemTime)>, DatabaseError> {
        let graph = match self.graph(name) {
            Err(DatabaseError::Elsewhere { .. }) => return Ok(None),
            graph => graph?,
        };
        let micros = i64::try_from(hot.as_micros()).unwrap_or(i64::MAX);
        let instant = SystemTime(graph.now().0.saturating_sub(micros));
        let count = graph.read_latest().stated_before(instant);
        let unusable = |source| DatabaseError::Graph {
            graph: name.into(),
            source,
        };
        Ok(Some((count.map_err(unusable)?, instant)))
    }

    /// Opens the graphs that keep their history for a limited time, as long as `go_on` says so: only open ones let go of it.
    /// What fails is logged.
    pub fn resume_retention(&self, go_on: &dyn Fn() -> bool) {
        let Some(keeper) = &self.keeper else { return };
        let limited = self.limited_graphs().unwrap_or_else(|error| {
            report("system", UNASKED, &chain(&error));
            Vec::new()
        });
        for name in limited.iter().take_while(|_| go_on()) {
            if let Err(error) = self.graph(name) {
                report(name, UNMOVED, &chain(&error));
            }
        }
        keeper.ring();
    }

    fn limited_graphs(&self) -> Result<Vec<Arc<str>>, DatabaseError> {
        let kept = registry::retentions(self.system.graph())?;
        let graphs = self.held_graphs()?.into_iter();
        let limited = graphs.filter(|info| kept.contains_key(&GroupId(info.group)));
        Ok(limited.map(|info| info.name).collect())
    }

    /// How much of their history the graphs keep that are on this member, by name.
    ///
    /// # Errors
    /// If a graph cannot be read.
    pub fn retentions(&self) -> Result<Vec<Retention>, DatabaseError> {
        let kept = registry::retentions(self.system.graph())?;
        let graphs = self.held_graphs()?.into_iter();
        let retention = graphs.map(|info| {
            let graph = self.graph(&info.name)?;
            let micros = kept.get(&GroupId(info.group));
            let unusable = |source| DatabaseError::Graph {
                graph: Arc::clone(&info.name),
                source,
            };
            Ok(Retention {
                hot: micros.map(|micros| Duration::from_micros(micros.unsigned_abs())),
                oldest: graph.horizon(),
                since: graph.oldest_time().map_err(unusable)?,
                graph: info.name,
            })
        });
        retention.collect()
    }
}

/// Moves the horizons of the open graphs that this member leads.
fn move_horizons(system: &Arc<Graph>, groups: &Groups) -> Result<(), RegistryError> {
    let now = system.now();
    for (group, micros) in registry::retentions(system)? {
        let Some(group) = groups.lock().get(&group).cloned() else {
            continue;
        };
        let graph = group.graph();
        if !graph.is_leading() {
            continue;
        }
        let due = due(graph, SystemTime(now.0.saturating_sub(micros)), micros);
        let moved = due.map_err(|error| chain(&error)).and_then(|due| {
            let moved = due.map(|version| graph.retain_from(version));
            moved.transpose().map_err(|error| chain(&error))
        });
        if let Err(cause) = moved {
            report(&group.name(), UNMOVED, &cause);
        }
    }
    Ok(())
}

/// The version from which on a graph is to keep its history, if that is worth an entry in its log.
fn due(graph: &Graph, until: SystemTime, micros: i64) -> Result<Option<Version>, GraphError> {
    let Some(version) = graph.reached_at(until)? else {
        return Ok(None);
    };
    let horizon = graph.horizon();
    let is_due = version > horizon
        && (horizon == Version(0) || until.0 - graph.version_time(horizon)?.0 >= micros / PARTS);
    Ok(is_due.then_some(version))
}

#[derive(Default)]
struct Signal {
    is_stopped: bool,
    is_rung: bool,
}

/// The thread; it ends when this is dropped.
pub(crate) struct Keeper {
    signal: Arc<(Mutex<Signal>, Condvar)>,
    thread: Option<JoinHandle<()>>,
}

impl Keeper {
    pub(crate) fn start(system: Arc<Graph>, groups: Groups) -> std::io::Result<Self> {
        let signal = Arc::new((Mutex::new(Signal::default()), Condvar::new()));
        let heard = Arc::clone(&signal);
        let thread = background::start("retrograph-keep", move || run(&system, &groups, &heard))?;
        Ok(Self {
            signal,
            thread: Some(thread),
        })
    }

    /// Has the thread look at once.
    fn ring(&self) {
        self.signal.0.lock().is_rung = true;
        self.signal.1.notify_all();
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.signal.0.lock().is_stopped = true;
        self.signal.1.notify_all();
        if let Some(thread) = self.thread.take() {
            // It has nothing to say but that it panicked, which it has said already.
            let _ = thread.join();
        }
    }
}

fn run(system: &Arc<Graph>, groups: &Groups, signal: &(Mutex<Signal>, Condvar)) {
    // The groups whose files could not be written the last time.
    let mut failed: HashSet<GroupId> = HashSet::new();
    loop {
        {
            let mut heard = signal.0.lock();
            if !heard.is_stopped && !heard.is_rung {
                signal.1.wait_for(&mut heard, PERIOD);
            }
            heard.is_rung = false;
            if heard.is_stopped {
                return;
            }
        }
        if let Err(error) = move_horizons(system, groups) {
            report("system", UNASKED, &chain(&error));
        }
        let open: Vec<_> = groups
            .lock()
            .iter()
            .map(|(id, group)| (*id, Arc::clone(group)))
            .collect();
        for (id, group) in open {
            if group.graph().horizon() == Version(0) {
                continue;
            }
            match group.graph().sweep(&|| !signal.0.lock().is_stopped) {
                Ok(_) => drop(failed.remove(&id)),
                Err(error) => {
                    if failed.insert(id) {
                        let cause = chain(&error);
                        report(&group.name(), "cannot remove its old history", &cause);
                    }
                }
            }
        }
    }
}
