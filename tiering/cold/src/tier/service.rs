//! Moves the history of a database's graphs as their retention says: on request, and in a server by itself.

use std::collections::HashMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_errors::chain;
use retrograph_extension::{Extension, JobKind, JobStart, Registry, Schedule};
use retrograph_graph::clock::{Clock as _, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::{CommitError, Graph};
use retrograph_objects::Credentials;
use retrograph_server::{COLD_FOLDER, ColdTier, Database, DatabaseError, FormerStore, TierPolicy};
use tracing::{info, warn};

use super::holders::{TRASH, names_in, stores_of, writer_of};
use super::mover::{Moved, Mover, TierError, misplaced};
use super::store::{CacheSettings, ColdStore};
use super::{metrics, procedures};

/// A server moves the boundary once it lags by this part of the hot period. A file of history spans at most this part of the
/// whole period, unless one step has written it.
const PARTS: u32 = 32;

/// How often the lists of an unchanged graph are renewed, and the trash of its store is looked at.
const TIDYING_PERIOD: Duration = Duration::from_secs(3_600);

/// What this member knows of the work on one graph.
#[derive(Clone, Default)]
pub(super) struct Work {
    /// What the move that is under way has written so far.
    pub moving: Option<Moved>,
    /// Why the last attempt has failed.
    pub failure: Option<String>,
    /// The hashes of the files for which its store was tidied last, and when.
    tidied: Option<(Vec<[u8; 32]>, SystemTime)>,
}

fn hashes_of(graph: &Graph) -> Vec<[u8; 32]> {
    graph.tiers().files.iter().map(|file| file.sha256).collect()
}

/// Whether the stores were looked after less than a period ago. Files fall due by the clock, so the period goes by the clock too.
fn is_recent(time: SystemTime) -> bool {
    u128::from(MachineClock.now().0.abs_diff(time.0)) < TIDYING_PERIOD.as_micros()
}

/// The cold tier of one database.
pub struct Tiering {
    pub(super) store: Arc<ColdStore>,
    jobs: JobKind,
    /// By the group of the graph.
    pub(super) work: Mutex<HashMap<u64, Work>>,
    /// By its URL: why the last attempt to clear a former store has failed.
    pub(super) uncleared: Mutex<HashMap<Arc<str>, String>>,
}

impl Tiering {
    /// Lets a database read cold files, and registers the procedures `tier.*`.
    fn attach(registry: &Registry<'_>, store: ColdStore) -> Arc<Self> {
        let database = registry.database();
        let tiering = Arc::new(Self {
            store: Arc::new(store),
            jobs: registry.job_kind("tier"),
            work: Mutex::default(),
            uncleared: Mutex::default(),
        });
        database.use_cold_tier(Arc::<ColdStore>::clone(&tiering.store));
        procedures::register(registry, &tiering);
        tiering
    }

    /// Moves all history of a graph that is older than its hot period, brings its files to its store, merges small ones, and
    /// tidies the store. The work is a job of the `actor`, or of the server, and counts the rows that it writes.
    pub(super) fn run(
        &self,
        database: &Database,
        policy: &TierPolicy,
        graph: &Arc<Graph>,
        actor: Option<&str>,
        go_on: &dyn Fn() -> bool,
    ) -> Result<Moved, TierError> {
        if !graph.is_leading() {
            return Err(CommitError::NotLeading.into());
        }
        database.check_confirmed("writes to no cold store")?;
        let is_due = due(policy, graph)?.is_some_and(|until| until > graph.tiers().boundary)
            || has_misplaced(policy, graph);
        let job = self.jobs.begin(JobStart {
            graph: Some(&policy.graph),
            subject: policy.store.as_ref().map_or("", |place| &place.url),
            actor,
            is_routine: actor.is_none() && !is_due,
            ..JobStart::default()
        });
        let go_on = &|| go_on() && !job.cancel_token().is_cancelled();
        let _working = self.store.working.lock();
        let note =
            |change: &dyn Fn(&mut Work)| change(self.work.lock().entry(policy.group).or_default());
        let told = |moved: Moved| {
            job.counter().reach(moved.rows);
            note(&|work| work.moving = Some(moved));
            go_on()
        };
        let outcome = match self.advance(database, policy, graph, &told) {
            Err(TierError::Stopped) => Err(TierError::Stopped),
            // A move that keeps failing must not keep the lists from being renewed, nor what is due from being deleted.
            moved => {
                let tidied = self.tidy(database, policy, graph, go_on);
                moved.and_then(|moved| tidied.map(|()| moved))
            }
        };
        job.end(outcome.as_ref().map_err(|error| chain(error)).map(|moved| {
            job.counter().reach(moved.rows);
            format!(
                "the history up to version {} is cold; {} files with {} bytes were written",
                graph.tiers().boundary.0,
                moved.files,
                moved.bytes
            )
        }));
        if outcome.is_err() {
            self.store.reconnect();
        }
        let failure = outcome
            .as_ref()
            .err()
            .filter(|error| !matches!(error, TierError::Stopped));
        self.store
            .move_failures
            .fetch_add(failure.is_some().into(), Ordering::Relaxed);
        note(&|work| (work.moving, work.failure) = (None, failure.map(|error| chain(error))));
        outcome
    }

    fn tidy(
        &self,
        database: &Database,
        policy: &TierPolicy,
        graph: &Arc<Graph>,
        go_on: &dyn Fn() -> bool,
    ) -> Result<(), TierError> {
        let hashes = hashes_of(graph);
        self.store
            .tidy(&database.cold_holder(policy.group, graph))?;
        self.work.lock().entry(policy.group).or_default().tidied =
            Some((hashes, MachineClock.now()));
        graph.sweep(go_on)?;
        Ok(())
    }

    fn advance(
        &self,
        database: &Database,
        policy: &TierPolicy,
        graph: &Arc<Graph>,
        go_on: &dyn Fn(Moved) -> bool,
    ) -> Result<Moved, TierError> {
        let Some(place) = &policy.store else {
            return Ok(Moved::default());
        };
        database.check_cold_place(&policy.graph, place)?;
        if stores_of(graph).contains(&place.url) {
            // Otherwise the move would begin a new store in the place of one that is not mounted.
            self.store.used(&place.url, &graph.tiers().files)?;
        }
        let holder = database.cold_holder(policy.group, graph);
        let mut mover = Mover::new(&holder, &self.store, place, go_on)?;
        if let Some(until) = due(policy, graph)? {
            mover.advance(until)?;
        }
        mover.gather()?;
        mover.compact(&|after, until| {
            let span = between(graph, after, until);
            policy
                .total
                .is_none_or(|total| span.is_ok_and(|span| span <= total / PARTS))
        })?;
        Ok(mover.moved())
    }

    /// Whether a server has something to do for a graph.
    fn has_work(&self, policy: &TierPolicy, graph: &Graph) -> Result<bool, TierError> {
        let tiers = graph.tiers();
        if let Some((until, hot)) = due(policy, graph)?
            .filter(|until| *until > tiers.boundary)
            .zip(policy.hot)
            && (tiers.boundary == Version(0)
                || between(graph, tiers.boundary, until)? >= hot / PARTS)
        {
            return Ok(true);
        }
        let tidied = self
            .work
            .lock()
            .get(&policy.group)
            .and_then(|work| work.tidied.clone());
        let is_tidy = tidied.is_some_and(|(known, at)| known == hashes_of(graph) && is_recent(at));
        Ok(!tiers.files.is_empty() && !is_tidy || has_misplaced(policy, graph))
    }

    /// Does what is due for the graphs that this member leads. What fails is logged, and tried again in the next round. A restored
    /// database leaves the stores of its original alone until it is confirmed.
    fn round(&self, database: &Database, go_on: &dyn Fn() -> bool) -> Result<(), TierError> {
        if database.is_unconfirmed() {
            return Ok(());
        }
        for policy in policies(database)?.iter().take_while(|_| go_on()) {
            let work = || {
                let graph = match database.graph(&policy.graph) {
                    Err(DatabaseError::Elsewhere { .. }) => return Ok(None),
                    graph => graph?,
                };
                (graph.is_leading() && self.has_work(policy, &graph)?)
                    .then(|| self.run(database, policy, &graph, None, go_on))
                    .transpose()
            };
            match work() {
                Ok(Some(Moved {
                    files: files @ 1..,
                    rows,
                    bytes,
                })) => {
                    info!(
                        graph = &*policy.graph,
                        files, rows, bytes, "history has moved to cold files"
                    );
                }
                Ok(_) | Err(TierError::Stopped) => {}
                Err(error) => warn!(
                    graph = &*policy.graph,
                    cause = chain(&error),
                    "a graph cannot move its history to cold files"
                ),
            }
        }
        for store in database
            .former_cold_stores()?
            .iter()
            .take_while(|_| go_on())
        {
            match self.clear(database, store) {
                Ok(()) => drop(self.uncleared.lock().remove(&store.url)),
                Err(error) => {
                    self.store.reconnect();
                    self.store.move_failures.fetch_add(1, Ordering::Relaxed);
                    let cause = chain(&error);
                    if self
                        .uncleared
                        .lock()
                        .insert(Arc::clone(&store.url), cause.clone())
                        .is_none()
                    {
                        warn!(
                            cause,
                            "a former cold store cannot be cleared; if it is gone, run `retrograph tier forget`"
                        );
                    }
                }
            }
        }
        match go_on() {
            true => self.give_copies_back(database).inspect_err(|_| {
                self.store.move_failures.fetch_add(1, Ordering::Relaxed);
            }),
            false => Ok(()),
        }
    }

    /// Removes what graphs have left in a store. The store is forgotten once it has nothing but the files of graphs that tidy it
    /// themselves.
    fn clear(&self, database: &Database, store: &FormerStore) -> Result<(), TierError> {
        let staying = self.store.clear(database, &store.url)?;
        let all = policies(database)?;
        let is_kept_up = |list: &String| {
            let mut users = all.iter().filter(|it| {
                it.store
                    .as_ref()
                    .is_some_and(|place| place.url == store.url)
            });
            writer_of(list).is_some_and(|(_, group, _)| users.any(|policy| policy.group == group))
        };
        // A graph that is being dropped or copied has noted the store just before.
        let is_settled = !is_recent(store.noted) && staying.iter().all(is_kept_up);
        if database.leads()
            && is_settled
            && names_in(&self.store.objects(&store.url, false)?, TRASH)?.is_empty()
        {
            database.forget_cold_store(store, None)?;
        }
        Ok(())
    }

    /// A backup that is served has its own copies of its cold files. They are removed once the stores have all files, and hold
    /// them for this database.
    fn give_copies_back(&self, database: &Database) -> Result<(), TierError> {
        let copies = &database.path().join(COLD_FOLDER);
        let failed = |source| TierError::Copies {
            path: copies.clone(),
            source,
        };
        let files = database.cold_copies().map_err(failed)?;
        if files.is_empty() {
            return Ok(());
        }
        let _working = self.store.working.lock();
        for policy in policies(database)? {
            let graph = match database.graph(&policy.graph) {
                Err(DatabaseError::Elsewhere { .. }) => continue,
                graph => graph?,
            };
            // A file that is written under a new name has to be recorded.
            database.recall(&graph)?;
            let holder = database.cold_holder(policy.group, &graph);
            self.store
                .adopt_files(&holder, copies, policy.store.as_ref())?;
        }
        files.iter().try_for_each(fs::remove_file).map_err(failed)?;
        match fs::remove_dir(copies) {
            Err(error) if error.kind() != ErrorKind::DirectoryNotEmpty => Err(failed(error)),
            _ => Ok(()),
        }
    }
}

/// The policies of the graphs that may have cold files. A graph that was restored from another database has files and no store.
fn policies(database: &Database) -> Result<Vec<TierPolicy>, TierError> {
    let mut all = database.tier_policies()?;
    for info in database
        .held_graphs()?
        .into_iter()
        .filter(|info| info.incarnation > 1)
    {
        if all.iter().all(|policy| policy.group != info.group) {
            all.push(TierPolicy {
                graph: info.name,
                group: info.group,
                hot: None,
                total: None,
                store: None,
            });
        }
    }
    Ok(all)
}

fn has_misplaced(policy: &TierPolicy, graph: &Graph) -> bool {
    policy
        .store
        .as_ref()
        .is_some_and(|place| !misplaced(place, graph).is_empty())
}

/// The last version that is older than the hot period, if the graph is to move its history.
fn due(policy: &TierPolicy, graph: &Graph) -> Result<Option<Version>, TierError> {
    let Some(hot) = policy.hot.filter(|_| policy.store.is_some()) else {
        return Ok(None);
    };
    let micros = i64::try_from(hot.as_micros()).unwrap_or(i64::MAX);
    Ok(graph.reached_at(SystemTime(graph.now().0.saturating_sub(micros)))?)
}

/// The time from one commit to a later one.
fn between(graph: &Graph, first: Version, last: Version) -> Result<Duration, TierError> {
    let micros = graph
        .version_time(last)?
        .0
        .saturating_sub(graph.version_time(first.max(Version(1)))?.0);
    Ok(Duration::from_micros(micros.try_into().unwrap_or(0)))
}

/// How long a stop waits for a store that is silent.
const STOP_PATIENCE: Duration = Duration::from_secs(5);

/// Cold history: the procedures `tier.*` and, in a server, the task that moves history by itself.
pub struct Feature {
    /// The credentials of the stores.
    pub credentials: Credentials,
    /// A file with further credentials, which is read anew when it changes.
    pub credentials_file: Option<PathBuf>,
    /// The cache of cold rows.
    pub cache: CacheSettings,
    /// How long a file stays in the store after its graph has ceased to name it.
    pub delete_after: Duration,
    /// How often a server looks for history to move.
    pub interval: Duration,
}

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> io::Result<()> {
        let database = registry.database();
        let store = ColdStore::new(self.credentials.clone(), self.cache)
            .with_credentials_file(self.credentials_file.clone())
            .with_copies(database.path().join(COLD_FOLDER))
            .deleting_after(self.delete_after);
        let tiering = Tiering::attach(registry, store);
        let store = Arc::clone(&tiering.store);
        registry.metrics(move |_, out| metrics::write(out, &store.statistics()));
        let schedule = Schedule::every("tier", self.interval)
            .first_after(Duration::ZERO)
            .left_after(STOP_PATIENCE)
            .warns("the cold files of this database cannot be looked after");
        registry.task(schedule, move |database, round| {
            let done = tiering.round(database, &|| !round.is_stopping());
            done.map_err(|error| chain(&error))
        })
    }
}
