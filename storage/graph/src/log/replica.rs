//! A replica: the rows of a graph in one store, and what is derived from them and kept at hand.
//!
//! A [`Graph`](crate::graph::Graph) points to one. A view holds on to the replica that it began on, so it goes on
//! when another is installed; the old one is closed when the last view of it is gone.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::time::Instant;

use arc_swap::{ArcSwap, ArcSwapOption};
use parking_lot::{Condvar, Mutex, RwLock};
use roaring::RoaringTreemap;

use super::apply::{ApplyObserver, Machine};
use super::commit::CommitHeader;
use super::commit_scan::record_of;
use super::commit_times::CommitTimes;
use super::incarnation;
use super::incarnation::IncarnationEntry;
use super::touch_index::TouchIndex;
use super::version_cache::Moments;
use crate::clock::Clock;
use crate::error::GraphError;
use crate::graph::{Applied, CommitRecord, GraphOptions};
use crate::ids::{IndexId, LabelId, SystemTime, Version};
use crate::page_cache::{Everything, PageCache, ValuesOf};
use crate::personal::lookup::Lookups;
use crate::read::Summaries;
use crate::read::statistics::sample::SampledDegrees;
use crate::redaction::{ColdFilter, Redactions};
use crate::schema::catalog::{Catalog, ReadCatalog};
use crate::store::blocks::Blocks;
use crate::store::cold::Cold;
use crate::store::encoding::DecodeError;
use crate::store::history::History;
use crate::store::holds::Holds;
use crate::store::kv::{Family, OrderedStore, WriteBatch};
use crate::store::migration::migrate;
use crate::store::retention::read_horizon;
use crate::store::rows::entry::{CommitRow, commit_key, read_time_key, time_key, time_prefix};
use crate::store::rows::meta::{
    FORMAT_KEY, Identity, Statistic, TokenKind, format_value, read_format, read_integer,
};
use crate::store::rows::prefix_end;
use crate::store::versioned_read::Stored;
use crate::valid_time::asserted_times::StatedTimes;

/// The rows of a graph.
pub(crate) struct Replica {
    pub store: Arc<dyn OrderedStore>,
    pub cold: Cold,
    /// Held while an entry is applied, which may take seconds: queries must not need it.
    pub machine: Mutex<Machine>,
    /// That of the machine, once the store has it.
    pub identity: ArcSwapOption<Identity>,
    pub incarnation_entries: ArcSwap<Vec<IncarnationEntry>>,
    /// The earliest version known to have a time of this database's clock. All later ones have one, too.
    pub observed_from: AtomicU64,
    pub catalog: Arc<ArcSwap<Catalog>>,
    pub blocks: RwLock<Blocks>,
    pub counts: RwLock<foldhash::HashMap<Statistic, u64>>,
    pub distinct: Mutex<HashMap<(IndexId, usize), (u64, u64)>>,
    pub degrees: Mutex<SampledDegrees>,
    /// By index, once asked for: the elements that had other values before it than when it was complete.
    pub unindexed: Mutex<HashMap<IndexId, Arc<RoaringTreemap>>>,
    pub observers: ArcSwap<Vec<Arc<dyn ApplyObserver>>>,
    pub page_cache: PageCache,
    /// The latest version whose rows have begun to be written.
    pub writing: Arc<AtomicU64>,
    /// The oldest version that can be read.
    pub horizon: AtomicU64,
    pub holds: ArcSwap<Holds>,
    pub lookups: Lookups,
    pub redactions: Arc<Redactions>,
    /// Held while the store is scrubbed.
    pub scrubbing: Mutex<()>,
    /// The format of the store; 0 before its first entry.
    format: AtomicU32,
    pub moments: Moments,
    pub commit_times: CommitTimes,
    pub touch_index: Mutex<TouchIndex>,
    pub stated: StatedTimes,
    pub summaries: Summaries,
    /// When the last batch of a bulk load came, while that lasts.
    pub last_batch: Mutex<Option<Instant>>,
    /// Held while the store has rows of a bulk batch or of a staged transaction, but not yet its commit.
    pub ingesting: Mutex<()>,
    /// While a staged commit is applied: its stage in the upper half, and the number of its applied chunks in the lower.
    pub applied_chunks: AtomicU64,
    /// The latest version that views may see.
    version: AtomicU64,
    pub published: Mutex<Applied>,
    pub advanced: Condvar,
}

impl Replica {
    /// Opens the rows in a store; an empty store is an empty graph.
    pub fn open(store: Arc<dyn OrderedStore>, options: &GraphOptions) -> Result<Self, GraphError> {
        migrate(store.as_ref())?;
        let (machine, counts) = Machine::load(store.as_ref())?;
        let catalog = Arc::new(ArcSwap::from_pointee(Catalog::load(store.as_ref())?));
        let blocks = Blocks::load(store.as_ref())?;
        let stated = StatedTimes::load(store.as_ref(), &blocks)?;
        let applied = machine.applied();
        let writing = Arc::new(AtomicU64::new(applied.version.0));
        let redactions = Arc::<Redactions>::default();
        redactions.load(store.as_ref())?;
        let filter = ColdFilter {
            redactions: Arc::clone(&redactions),
            catalog: Arc::clone(&catalog),
            store: Arc::clone(&store),
        };
        let cold = Cold::load(filter, options)?;
        let page_cache = PageCache::new(
            options.page_cache.clone(),
            Arc::clone(&store),
            Arc::clone(&catalog),
            [&writing, &cold.boundary].map(Arc::clone),
            applied.version,
        );
        let mut observers: Vec<Arc<dyn ApplyObserver>> = Vec::new();
        if page_cache.are_on() {
            observers.push(page_cache.follower());
        }
        let replica = Self {
            identity: ArcSwapOption::new(machine.identity.clone()),
            incarnation_entries: ArcSwap::from_pointee(incarnation::load(store.as_ref())?),
            observed_from: AtomicU64::new(u64::MAX),
            machine: Mutex::new(machine),
            catalog,
            blocks: RwLock::new(blocks),
            counts: RwLock::new(counts),
            distinct: Mutex::default(),
            degrees: Mutex::default(),
            observers: ArcSwap::from_pointee(observers),
            page_cache,
            writing,
            horizon: AtomicU64::new(read_horizon(store.as_ref())?.0),
            holds: ArcSwap::from_pointee(Holds::load(store.as_ref())?),
            lookups: Lookups::default(),
            redactions,
            scrubbing: Mutex::default(),
            format: AtomicU32::new(0),
            applied_chunks: AtomicU64::new(0),
            unindexed: Mutex::default(),
            moments: Moments::default(),
            summaries: Summaries::default(),
            commit_times: CommitTimes::default(),
            touch_index: Mutex::default(),
            last_batch: Mutex::default(),
            ingesting: Mutex::default(),
            stated,
            version: AtomicU64::new(applied.version.0),
            published: Mutex::new(applied),
            advanced: Condvar::new(),
            cold,
            store,
        };
        replica.load_format()?;
        replica.finish_staged()?;
        replica.clean_ingest_directory(false)?;
        replica.expect_pages();
        Ok(replica)
    }

    /// Takes the format from the store.
    pub fn load_format(&self) -> Result<(), GraphError> {
        let format = self.store.get(Family::Meta, &FORMAT_KEY)?;
        let format = format.map_or(Ok(0), |format| read_format(&format))?;
        self.format.store(format, Ordering::Relaxed);
        Ok(())
    }

    /// The format of the store.
    pub fn format(&self) -> u32 {
        self.format.load(Ordering::Relaxed)
    }

    /// Has a batch bring the store to a format, unless it has that or a later one.
    pub fn raise_format(&self, format: u32, batch: &mut WriteBatch) {
        if self.format.fetch_max(format, Ordering::Relaxed) < format {
            batch.put(Family::Meta, &FORMAT_KEY, &format_value(format));
        }
    }

    /// How far the log has been applied.
    pub fn applied(&self) -> Applied {
        *self.published.lock()
    }

    /// The present by a clock, which is never before what has been applied.
    pub fn now(&self, clock: &dyn Clock) -> SystemTime {
        clock.now().max(self.applied().time)
    }

    /// Who the graph is; `None` before its first entry.
    pub fn identity(&self) -> Option<Arc<Identity>> {
        self.identity.load_full()
    }

    /// Lets views see what is applied, and wakes those who wait for it.
    pub fn publish(&self, applied: Applied) {
        let mut published = self.published.lock();
        *published = applied;
        self.version.store(applied.version.0, Ordering::Release);
        self.advanced.notify_all();
    }

    /// Wakes those who wait for a version, to look again.
    pub fn wake_all(&self) {
        // Taken so that nobody is between looking and waiting.
        drop(self.published.lock());
        self.advanced.notify_all();
    }

    /// The latest version.
    pub fn latest(&self) -> Version {
        Version(self.version.load(Ordering::Acquire))
    }

    /// The history rows of both tiers.
    pub fn history(&self) -> History<'_> {
        History::of(self.store.as_ref(), &self.cold)
    }

    /// The rows as of a version.
    pub fn stored(&self, version: Version) -> Stored<'_> {
        Stored {
            store: self.store.as_ref(),
            cold: &self.cold,
            writing: &self.writing,
            horizon: &self.horizon,
            version,
        }
    }

    /// Refuses versions that do not exist yet, and those whose rows may be gone.
    pub fn check_at_hand(&self, version: Version) -> Result<(), GraphError> {
        self.check_readable(version)?;
        self.stored(version).check_kept()
    }

    /// The last version at or before an instant up to which history is final.
    pub fn version_at(&self, time: SystemTime) -> Result<Version, GraphError> {
        let known = self.moments.version_at(time);
        if let Some(version) = known.or_else(|| self.commit_times.version_at(time)) {
            return Ok(version);
        }
        let latest = self.applied().version;
        if latest > Version(0) && self.version_time(latest)? <= time {
            return Ok(latest);
        }
        let first = time_prefix();
        let end = time_key(SystemTime(time.0.saturating_add(1)));
        let cursor = self.store.scan(Family::Entry, &first, &end, true)?;
        if cursor.valid() {
            let version = Version(read_integer(cursor.value())?);
            let from = read_time_key(cursor.key())?;
            let next = self
                .store
                .scan(Family::Entry, &end, &prefix_end(&first), false)?;
            if next.valid() {
                self.moments.note(version, from, read_time_key(next.key())?);
            }
            next.status()?;
            self.note_time_missed(version)?;
            return Ok(version);
        }
        cursor.status()?;
        drop(cursor);
        let oldest = self.oldest_time()?;
        if time >= oldest {
            return Ok(Version(0));
        }
        Err(GraphError::BeforeGraph { time, oldest })
    }

    /// The same, but version 0 for an instant before the graph, as stated times often are.
    pub fn version_or_zero(&self, time: SystemTime) -> Result<Version, GraphError> {
        if self.horizon() == Version(0)
            && self
                .version_time(Version(1))
                .is_ok_and(|first| time < first)
        {
            return Ok(Version(0));
        }
        match self.version_at(time) {
            Err(GraphError::BeforeGraph { .. }) => Ok(Version(0)),
            found => found,
        }
    }

    /// The oldest instant that can be read: that of the horizon if there is one, else when the graph was made, or its
    /// first commit if that has an asserted time before.
    pub fn oldest_time(&self) -> Result<SystemTime, GraphError> {
        let horizon = self.horizon();
        if horizon > Version(0) {
            return self.version_time(horizon);
        }
        let created = self
            .identity()
            .map_or(SystemTime(i64::MAX), |identity| identity.created);
        let first = time_prefix();
        let end = time_key(created);
        let cursor = self.store.scan(Family::Entry, &first, &end, false)?;
        if cursor.valid() {
            return Ok(read_time_key(cursor.key())?);
        }
        cursor.status()?;
        Ok(created)
    }

    /// The time of a version. That of version 0 is when the graph was made.
    pub fn version_time(&self, version: Version) -> Result<SystemTime, GraphError> {
        let known = self.moments.time_of(version);
        if let Some(time) = known.or_else(|| self.commit_times.time_of(version)) {
            return Ok(time);
        }
        match self.stored_time(version)? {
            Some(time) => {
                match version == self.latest() {
                    true => self.moments.note_latest(version, time),
                    false => self.moments.note_time(version, time),
                }
                self.note_time_missed(version)?;
                Ok(time)
            }
            None => Ok(self
                .identity()
                .map_or(SystemTime(0), |identity| identity.created)),
        }
    }

    /// The header of a commit; `None` for version 0.
    pub fn commit_header(&self, version: Version) -> Result<Option<CommitHeader>, GraphError> {
        self.with_commit(version, |row| CommitHeader::decode(row.header))
    }

    /// The number of the leaf of a commit, and the data that the leaf hashes; `None` for version 0.
    pub fn commit_leaf(&self, version: Version) -> Result<Option<(u64, Vec<u8>)>, GraphError> {
        self.with_commit(version, |row| Ok((row.leaf, row.header.to_vec())))
    }

    /// Reads a part of the row of a commit; `None` for version 0.
    pub fn with_commit<T>(
        &self,
        version: Version,
        read: impl Fn(CommitRow<'_>) -> Result<T, DecodeError>,
    ) -> Result<Option<T>, GraphError> {
        self.check_readable(version)?;
        let mut part = None;
        let key = commit_key(version);
        self.with_entry(&key, &mut |bytes| {
            part = Some(CommitRow::decode(bytes).and_then(&read));
        })?;
        part.transpose()
            .map_err(|error| GraphError::corrupt(format!("commit {version}"), error))
    }

    /// Refuses versions that do not exist yet.
    pub fn check_readable(&self, version: Version) -> Result<(), GraphError> {
        let latest = self.latest();
        if version > latest {
            return Err(GraphError::FutureVersion { version, latest });
        }
        Ok(())
    }

    /// One commit with what it touched; `None` for version 0.
    pub fn commit_record(&self, version: Version) -> Result<Option<CommitRecord>, GraphError> {
        self.with_commit(version, record_of)
    }

    /// The catalog as of a version.
    pub fn catalog_at(&self, version: Version) -> ReadCatalog {
        ReadCatalog {
            catalog: self.catalog.load_full(),
            version,
            rows: version,
            own: None,
            rights: None,
        }
    }

    /// Has every later commit announced to an observer. Not to be called while an entry is applied.
    pub fn observe(&self, observer: Arc<dyn ApplyObserver>) {
        let mut observers = Vec::clone(&self.observers.load());
        observers.push(observer);
        self.observers.store(Arc::new(observers));
    }

    /// Has commits announced to those who observe another replica.
    pub fn observe_as(&self, other: &Self) {
        // The first is each replica's own, if it keeps cached pages.
        let own = usize::from(other.page_cache.are_on());
        for observer in other.observers.load().iter().skip(own) {
            self.observe(Arc::clone(observer));
        }
    }

    /// Tells all observers that there are versions that were not announced one by one.
    pub fn announce_all(&self) {
        let own = usize::from(self.page_cache.are_on());
        for observer in self.observers.load().iter().skip(own) {
            observer.ingested(self.latest());
        }
    }

    /// Tells the page cache what there is: after opening, and after a bulk batch.
    pub fn expect_pages(&self) {
        self.page_cache.expect(self.everything());
    }

    /// All that there can be cached pages of.
    pub fn everything(&self) -> Everything {
        let catalog = self.catalog.load();
        Everything {
            blocks: self.blocks.read().granted(),
            labels: catalog.tokens_of(TokenKind::Label).map(LabelId).collect(),
            indexes: catalog
                .all_rules()
                .filter(|rule| rule.is_online())
                .filter_map(|rule| ValuesOf::new(rule))
                .collect(),
        }
    }
}
