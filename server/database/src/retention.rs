//! How long graphs keep their history, and the thread that lets go of what is older.
//!
//! The graph `system` says how long. Who leads a graph moves its horizon now and then; every member removes from its
//! own files what lies before it.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use retrograph_errors::chain;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::rows::meta::{COLD_KEY_FORMAT, TIER_FORMAT};
use retrograph_graph::{CommitInfo, Graph, GraphError};
use retrograph_raft::{GroupId, MemberId};
use retrograph_runtime::{Round, Schedule, Task, Tasks};

use crate::backup::restoration::are_holds_unconfirmed;
use crate::cold::{ColdPlace, ColdTierError};
use crate::database::{Database, DatabaseError};
use crate::health::report;
use crate::maintenance::Groups;
use crate::registry::retention::{self, Periods};
use crate::registry::{RegistryError, doing};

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

/// For how long and where a graph keeps its history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TierPolicy {
    /// The graph.
    pub graph: Arc<str>,
    /// Its group.
    pub group: u64,
    /// For how long history stays on the members; none for ever.
    pub hot: Option<Duration>,
    /// For how long it can be read, hot or cold; none for ever.
    pub total: Option<Duration>,
    /// The place to which older history moves.
    pub store: Option<ColdPlace>,
}

fn micros_of(period: Duration) -> i64 {
    i64::try_from(period.as_micros()).unwrap_or(i64::MAX)
}

fn period_of(micros: i64) -> Duration {
    Duration::from_micros(micros.unsigned_abs())
}

/// Asks a member how many elements of a graph have stated periods that begin before an instant.
pub(crate) type CountElsewhere =
    Box<dyn Fn(MemberId, &str, SystemTime) -> Result<u64, String> + Send + Sync>;

/// What a caller says about the history of a graph.
#[derive(Clone, Debug, Default)]
pub(crate) struct Request {
    pub hot: Option<Duration>,
    pub cold: Option<Duration>,
    pub store: Option<ColdPlace>,
    /// Whether history is to be deleted after the hot period, or only to move. Unless that is said, it depends on the store.
    pub deletes: Option<bool>,
    /// Whether stated periods of valid time may be cut off.
    pub accepts_loss: bool,
}

impl Request {
    /// The periods of a graph afterwards. A request that names no store leaves the graph's store and its cold period as they are,
    /// so that shortening the hot period deletes nothing.
    fn applied_to(&self, before: Periods) -> Result<Periods, DatabaseError> {
        if self.hot.is_some_and(|hot| hot < SHORTEST) {
            return Err(DatabaseError::TooShort);
        }
        let (hot, cold) = (self.hot.map(micros_of), self.cold.map(micros_of));
        let refused = |reason| Err(ColdTierError::Periods(reason).into());
        let total = match (cold, &self.store, &before.store) {
            (_, Some(_), _) | (_, _, Some(_)) if self.deletes == Some(true) => {
                return refused(
                    "the history of this graph moves to a store; say with the cold period (--cold) when it is deleted there",
                );
            }
            (None, None, None) if self.deletes == Some(false) => {
                let total = before.total.zip(hot).map(|(total, hot)| total.max(hot));
                return Ok(Periods {
                    total,
                    ..Periods::default()
                });
            }
            (None, None, None) => {
                return Ok(Periods {
                    total: hot,
                    ..Periods::default()
                });
            }
            (Some(_), None, None) => return refused("a cold period needs a store"),
            (Some(cold), ..) if hot.is_none_or(|hot| cold < hot) => {
                return refused(
                    "the cold period is counted from now, so it cannot be shorter than the hot period",
                );
            }
            (None, None, Some(_)) => before.total.zip(hot).map(|(total, hot)| total.max(hot)),
            (cold, ..) => cold,
        };
        Ok(Periods {
            total,
            hot,
            store: self.store.clone().or(before.store),
        })
    }
}

impl Database {
    /// Says how long a graph keeps its history, none for ever; takes effect at once. If the graph has a store for cold history,
    /// this is only how long the history stays hot.
    ///
    /// # Errors
    /// If there is no such graph, or it is to keep less than a minute.
    pub fn set_retention_by(
        &self,
        name: &str,
        hot: Option<Duration>,
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        self.retain(
            name,
            &Request {
                hot,
                ..Request::default()
            },
            by,
        )
    }

    /// The periods that a request would give a graph.
    pub(crate) fn periods_after(
        &self,
        name: &str,
        request: &Request,
    ) -> Result<Periods, DatabaseError> {
        let info = self.known(name)?;
        let group = GroupId(info.group);
        let mut before = retention::all(self.system.graph())?
            .remove(&group)
            .unwrap_or_default();
        // A restored graph has cold files but no settings. A hot period alone must not delete its history either.
        if before.store.is_none() {
            match self.current_graph(name) {
                Ok(graph) => {
                    let tiers = graph.tiers();
                    before.store = tiers
                        .files
                        .iter()
                        .max_by_key(|file| file.until)
                        .map(|file| ColdPlace::at(&file.store));
                }
                // Only a copy can have cold files that `system` does not know of, and they matter only if the request does not
                // say whether to delete.
                Err(DatabaseError::Elsewhere { .. })
                    if info.incarnation == 1
                        || request.hot.is_none()
                        || request.store.is_some()
                        || request.deletes.is_some() => {}
                Err(error) => return Err(error),
            }
        }
        request.applied_to(before)
    }

    pub(crate) fn retain(
        &self,
        name: &str,
        request: &Request,
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        let (periods, info) = (self.periods_after(name, request)?, self.known(name)?);
        match self.recalled_graph(name) {
            Err(DatabaseError::Elsewhere { .. }) => {}
            opened => drop(opened?),
        }
        let before = retention::all(self.system.graph())?
            .remove(&GroupId(info.group))
            .and_then(|it| it.total);
        if let Some(total) = periods
            .total
            .filter(|total| !request.accepts_loss && before.is_none_or(|before| *total < before))
            && let (elements @ 1.., instant) = self.cut_off_by(name, period_of(total))?
        {
            return Err(DatabaseError::CutsValidTime { elements, instant });
        }
        let by = doing(by, format!("keep the history of graph `{name}`"));
        if let Some(place) = &request.store {
            self.cold_tier()?.check(place)?;
            self.check_cold_place(&info.name, place)?;
            // An earlier release would take `members` for a URL, and would not heed a region.
            let format = match place.is_of_members() || place.region.is_some() {
                true => COLD_KEY_FORMAT,
                false => TIER_FORMAT,
            };
            if !self
                .system
                .graph()
                .require_format(format)
                .map_err(RegistryError::from)?
            {
                return Err(ColdTierError::FormatHeld(format).into());
            }
            let mut used = self.cold_stores_of(&info)?;
            used.remove(&place.url);
            self.note_cold_stores(used, &by)?;
        }
        retention::set(&self.engine, self.system.graph(), &info, periods, by)?;
        move_horizons(self.system.graph(), &self.groups)?;
        if let Some(keeper) = &self.keeper {
            keeper.wake();
        }
        Ok(())
    }

    /// The policies of the graphs that do not keep all their history hot, by name.
    ///
    /// # Errors
    /// If `system` cannot be read.
    pub fn tier_policies(&self) -> Result<Vec<TierPolicy>, DatabaseError> {
        let mut all = retention::all(self.system.graph())?;
        let policies = self.graphs()?.into_iter().filter_map(|info| {
            let periods = all.remove(&GroupId(info.group))?;
            Some(TierPolicy {
                graph: info.name,
                group: info.group,
                hot: periods.on_members().map(period_of),
                total: periods.total.map(period_of),
                store: periods.store,
            })
        });
        Ok(policies.collect())
    }

    /// How many elements of a graph have periods, stated with `VALID FROM`, of which a retention would cut off a part, with the
    /// instant before which nothing could be read. For a graph on other members, one of those is asked.
    ///
    /// # Errors
    /// If there is no such graph, or it cannot be read.
    pub fn cut_off_by(
        &self,
        name: &str,
        hot: Duration,
    ) -> Result<(u64, SystemTime), DatabaseError> {
        let instant = SystemTime(self.system.graph().now().0.saturating_sub(micros_of(hot)));
        let count = match self.count_stated_before(name, instant) {
            Err(DatabaseError::Elsewhere { graph, members }) => {
                let ask = self.count_elsewhere.get();
                let counted = members
                    .iter()
                    .find_map(|member| ask?(*member, &graph, instant).ok());
                counted.ok_or(DatabaseError::Elsewhere { graph, members })?
            }
            count => count?,
        };
        Ok((count, instant))
    }

    /// How many elements of this member's copy of a graph have stated periods that begin before an instant.
    ///
    /// # Errors
    /// There is no such copy, or it cannot be read.
    pub fn count_stated_before(
        &self,
        name: &str,
        instant: SystemTime,
    ) -> Result<u64, DatabaseError> {
        let count = self
            .current_graph(name)?
            .read_latest()
            .stated_before(instant);
        count.map_err(|source| DatabaseError::Graph {
            graph: name.into(),
            source,
        })
    }

    /// Says how another member is asked for [that count](Self::count_stated_before).
    pub fn count_elsewhere_by(
        &self,
        ask: impl Fn(MemberId, &str, SystemTime) -> Result<u64, String> + Send + Sync + 'static,
    ) {
        // It is said once, by who connects the members.
        let _ = self.count_elsewhere.set(Box::new(ask));
    }

    /// What keeps a retention from giving up all of a graph's history that it would, as a sentence.
    pub(crate) fn retention_obstacle(
        &self,
        name: &str,
        total: Duration,
    ) -> Result<Option<String>, DatabaseError> {
        let (group, until) = (
            self.known(name)?.group,
            self.system.graph().now().0.saturating_sub(micros_of(total)),
        );
        let mut holds = self.holds()?;
        holds.retain(|hold| hold.is_active && hold.group == group);
        Ok(match holds.into_iter().min_by_key(|hold| hold.from) {
            Some(hold) => Some(format!(
                "legal hold {} (case {}) {} this retention: the history since {} stays until the hold is released",
                hold.id,
                hold.case,
                if hold.from.0 < until { "overrides" } else { "will override" },
                hold.from.datetime()
            )),
            None => self.are_holds_unconfirmed()?.then(|| {
                "the database was restored, so no history is given up before `retrograph restore confirm`".to_owned()
            }),
        })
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
        keeper.wake();
    }

    fn limited_graphs(&self) -> Result<Vec<Arc<str>>, DatabaseError> {
        let kept = retention::all(self.system.graph())?;
        let graphs = self.held_graphs()?.into_iter();
        let limited = graphs.filter(|info| kept.contains_key(&GroupId(info.group)));
        Ok(limited.map(|info| info.name).collect())
    }

    /// How much of their history the graphs keep that are on this member, by name.
    ///
    /// # Errors
    /// If a graph cannot be read.
    pub fn retentions(&self) -> Result<Vec<Retention>, DatabaseError> {
        let kept = retention::all(self.system.graph())?;
        let graphs = self.held_graphs()?.into_iter();
        let retention = graphs.map(|info| {
            let graph = self.graph(&info.name)?;
            let micros = kept.get(&GroupId(info.group)).and_then(Periods::on_members);
            let unusable = |source| DatabaseError::Graph {
                graph: Arc::clone(&info.name),
                source,
            };
            Ok(Retention {
                hot: micros.map(period_of),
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
    if are_holds_unconfirmed(system)? {
        return Ok(());
    }
    let now = system.now();
    for (group, periods) in retention::all(system)? {
        let Some((group, micros)) = groups.lock().get(&group).cloned().zip(periods.total) else {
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
    let version = graph.hold_before(version).map_or(version, |hold| hold.from);
    let horizon = graph.horizon();
    let is_due = version > horizon
        && (horizon == Version(0) || until.0 - graph.version_time(horizon)?.0 >= micros / PARTS);
    Ok(is_due.then_some(version))
}

/// Starts the task that moves horizons, and removes the history behind them.
pub(crate) fn start(tasks: &Tasks, system: Arc<Graph>, groups: Groups) -> std::io::Result<Task> {
    let mut failed = HashSet::new();
    tasks.start(Schedule::every("retention", PERIOD), move |round| {
        let moved = move_horizons(&system, &groups).map_err(|error| chain(&error));
        if let Err(cause) = &moved {
            report("system", UNASKED, cause);
        }
        moved.and(sweep(&groups, &mut failed, round))
    })
}

/// `failed` has the groups whose files could not be written the last time.
fn sweep(groups: &Groups, failed: &mut HashSet<GroupId>, round: &Round<'_>) -> Result<(), String> {
    let (open, mut outcome) = (groups.lock().clone(), Ok(()));
    for (id, group) in open {
        if group.graph().horizon().max(group.graph().tiers().boundary) == Version(0) {
            continue;
        }
        match group.graph().sweep(&|| !round.is_stopping()) {
            Ok(_) => drop(failed.remove(&id)),
            Err(error) => {
                let cause = chain(&error);
                if failed.insert(id) {
                    report(&group.name(), "cannot remove its old history", &cause);
                }
                outcome = Err(cause);
            }
        }
    }
    outcome
}
