//! The page cache: pages in memory, above the store, and the reason reads are fast.
//!
//! A page shows one kind of rows for a block of 4,096 ids, or for one label or index, in arrays:
//!
//! | module | page | answers |
//! | --- | --- | --- |
//! | [`pages::adjacency`] | relationships of a block of nodes, all types, one direction | expand, degree |
//! | [`pages::column`] | one property of a block of elements | properties of many elements |
//! | [`pages::record`] | whole records of a block of elements | an element, its labels, its ends |
//! | [`pages::ends`] | type, start and end of a block of relationships | scans of relationships, ends |
//! | [`pages::label`] | the nodes of a label, block by block | label scans and tests |
//! | [`pages::index`] | nodes by the hash of a value | equality seeks |
//! | [`pages::sorted`] | the rows of an index in their order | all other seeks, searches of texts |
//! | [`pages::vector`] | the vectors of an index, and a graph of neighbours | searches for the nearest |
//! | [`count`] | no page, but numbers | counts of nodes and relationships |
//!
//! **Pages of the present never go stale.** A page is a base, built from rows by [`scan`], and a
//! [`delta`] to which [`incremental_update`] appends every commit before its version is published. A reader
//! takes the base and what the delta has up to its version. When a delta has grown too long, or has cost
//! readers much, a new base is made of both, and swapped in ([`directory`]).
//!
//! **Pages of the past are pages of intervals**: their entries carry the versions from and to which
//! they held, or lie in [`arrays::stages`] where whole blocks are read, so one page answers every version in a stretch of
//! time. One that is read steadily at the same version gets a page of that moment. A range of versions is read from one page after the other ([`ranges`]).
//!
//! Pages are built after repeated misses by one thread of the graph ([`requests`], [`builder`]), which then also lets go of
//! those used least lately, so that the pages of all graphs stay within one budget ([`memory`], [`eviction`]); their arrays go to a
//! file ([`spill`]). A read that finds no page reads rows, and only one that keeps missing a page builds it. Nothing here decides what is true; with cached pages
//! switched off every answer is the same.

pub(crate) mod arrays;
mod builder;
mod count;
mod delta;
pub(crate) mod directory;
mod eviction;
mod gather;
mod incremental_update;
mod memory;
pub(crate) mod pages;
mod ranges;
pub(crate) mod recent_pages;
mod requests;
mod scan;
pub(crate) mod scattered;
mod sets;
mod spill;
mod sync;
mod unlabelled;

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use arc_swap::ArcSwap;
use count::Counts;
use directory::{Dated, Directory, Found, HITS_PER_LOOK, Page, Pages};
pub use memory::ImageMemory;
use parking_lot::{Condvar, Mutex, RwLock};
pub(crate) use requests::Everything;
use requests::{Requests, Source};
use spill::SpillFile;

use self::pages::adjacency::AdjacencyPage;
use self::pages::column::ColumnPage;
use self::pages::ends::EndsPage;
use self::pages::index::IndexPage;
use self::pages::label::LabelPage;
use self::pages::record::RecordPage;
use self::pages::sorted::SortedPage;
use self::pages::vector::{VectorChange, VectorPage};
use crate::error::GraphError;
use crate::ids::{Direction, ElementId, IndexId, KeyId, LabelId, NodeId, RelationshipId, Version};
use crate::read::counters::count_pages;
use crate::schema::catalog::Catalog;
use crate::schema::index::{RuleDefinition, Target};
use crate::schema::vector::VectorSettings;
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::RecordRef;
use crate::store::kv::{Family, OrderedStore};
use crate::store::rows::closed::SetRange;
use crate::store::rows::meta::Statistic;
use crate::store::rows::{property_prefix, rule_prefix};

/// How cached pages are kept.
#[derive(Clone, Debug)]
pub struct PageCacheOptions {
    /// The memory of all pages. Graphs that are given the same one share it.
    pub memory: ImageMemory,
    /// Where the arrays of pages go for which there is no memory; if not said, the directory of the store. Without either
    /// such pages are dropped.
    pub spill_directory: Option<PathBuf>,
    /// How often a page must have been missed before it is built.
    pub misses: u32,
    /// A page of the present is built anew when it has more changes than this, and than one for
    /// 32 rows.
    pub delta_rows: u32,
    /// How many vectors an index must have for a graph of neighbours to be built, with which searches of the
    /// present are approximate. Fewer are all looked at.
    pub neighbours_from: usize,
    /// Whether a thread builds pages. If not, [`Graph::build_images`] does.
    ///
    /// [`Graph::build_images`]: crate::Graph::build_images
    pub background: bool,
}

impl Default for PageCacheOptions {
    fn default() -> Self {
        Self {
            memory: ImageMemory::default(),
            spill_directory: None,
            misses: 3,
            delta_rows: 512,
            neighbours_from: 10_000,
            background: true,
        }
    }
}

/// What there is of cached pages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PageCacheStatistics {
    /// Bytes of all pages.
    pub bytes: usize,
    /// Bytes of the file with the arrays of pages for which there is no memory.
    pub spilled_bytes: u64,
    /// How many pages have been built, also those let go since.
    pub built: u64,
    /// How many slots of pages have been let go for want of memory.
    pub evicted: u64,
}

/// What a page shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum What {
    Adjacency(Direction, u64),
    Records(Space, u64),
    Ends(u64),
    Column(Space, KeyId, u64),
    Label(LabelId),
    Index(ValuesOf),
    Sorted(IndexId),
    /// The order of the changes of a sorted page.
    Order(IndexId),
    Vectors(VectorsOf),
    /// More of the graph of neighbours of a page of vectors.
    Neighbours(IndexId),
}

impl What {
    /// The same of another block, if it is of one.
    const fn of_block(self, block: u64) -> Self {
        match self {
            Self::Adjacency(direction, _) => Self::Adjacency(direction, block),
            Self::Records(space, _) => Self::Records(space, block),
            Self::Ends(_) => Self::Ends(block),
            Self::Column(space, key, _) => Self::Column(space, key, block),
            other => other,
        }
    }
}

/// The values of an index on one property of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ValuesOf {
    pub index: IndexId,
    pub label: LabelId,
    pub key: KeyId,
    /// See [`RuleDefinition::is_by_property`].
    is_by_property: bool,
}

impl ValuesOf {
    /// Those of a rule; none if it is something else.
    pub fn new(rule: &RuleDefinition) -> Option<Self> {
        let (label, key) = rule.one_property()?;
        Some(Self {
            index: rule.id,
            label,
            key,
            is_by_property: rule.is_by_property,
        })
    }

    /// The set of their rows.
    pub fn set(self) -> SetRange {
        let prefix = match self.is_by_property {
            true => property_prefix(self.label, self.key),
            false => rule_prefix(self.index),
        };
        SetRange::new(Family::Index, prefix)
    }
}

/// The vectors of an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct VectorsOf {
    pub index: IndexId,
    pub target: Target,
    pub key: KeyId,
    pub settings: VectorSettings,
    /// Whether the index takes any length, and so has no rows: the settings then have the length that is asked for.
    pub is_unsized: bool,
}

impl VectorsOf {
    /// The element of a number.
    pub fn element(&self, id: u64) -> ElementId {
        match self.target {
            Target::Label(_) => NodeId(id).into(),
            Target::Type(_) => RelationshipId(id).into(),
        }
    }

    /// The vector of an element as recorded, if it is in the index.
    pub fn vector_of(&self, record: &RecordRef<'_>) -> Result<VectorChange, DecodeError> {
        let is_about = match self.target {
            Target::Label(label) => record.has_label(label),
            Target::Type(wanted) => record.ends().is_some_and(|(type_id, ..)| type_id == wanted),
        };
        if !is_about {
            return Ok(None);
        }
        let bytes = record.property_bytes(self.key)?;
        bytes.map_or(Ok(None), |bytes| self.settings.vector_in(bytes))
    }
}

/// What part of time a page shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum When {
    Present,
    /// A stretch around the version asked for.
    Interval,
    /// One version and those around it without changes.
    Moment(Version),
}

/// A view older than the latest version by less than this rather gets a page of the present than
/// one of the past.
const PRESENT_VERSIONS: u64 = 64;

/// For the degrees of so many nodes a page that is spilled is read whole.
const DEGREES_MIN: usize = 64;

/// The page cache of a graph. Dropping it stops the building.
pub(crate) struct PageCache {
    shared: Arc<Shared>,
    thread: Mutex<Option<std::thread::JoinHandle<()>>>,
}

type Columns = HashMap<KeyId, Arc<Directory<ColumnPage>>, foldhash::fast::RandomState>;

/// What readers, the applying thread and the builder share.
pub(crate) struct Shared {
    options: PageCacheOptions,
    store: Arc<dyn OrderedStore>,
    catalog: Arc<ArcSwap<Catalog>>,
    /// The latest version whose rows have begun to be written.
    writing: Arc<AtomicU64>,
    /// The oldest version that needs no cold row. No page is built for an older one.
    boundary: Arc<AtomicU64>,
    /// The latest version whose changes are in the deltas.
    recorded: AtomicU64,
    /// By direction.
    adjacency: [Directory<AdjacencyPage>; 2],
    records: [Directory<RecordPage>; 2],
    ends: Directory<EndsPage>,
    /// By space.
    columns: [ArcSwap<Columns>; 2],
    labels: Directory<LabelPage>,
    indexes: Directory<IndexPage>,
    sorted: Directory<SortedPage>,
    vectors: Directory<VectorPage>,
    /// What the vector indexes that have pages are on.
    vector_definitions: Mutex<HashMap<IndexId, VectorsOf>>,
    /// The blocks that are known to have had an element.
    used_blocks: Mutex<HashSet<(Space, u64)>>,
    counts: Counts,
    unlabelled: unlabelled::Unlabelled,
    spill: Mutex<Option<Arc<SpillFile>>>,
    /// Counts the redactions. It is shared while a page of the past is installed.
    redactions: RwLock<u64>,
    /// How many pages were built.
    built: AtomicU64,
    evicted: AtomicU64,
    requests: Mutex<Requests>,
    wake: Condvar,
    /// Told when a page has been built.
    idle: Condvar,
    stop: AtomicBool,
}

impl PageCache {
    pub fn new(
        options: PageCacheOptions,
        store: Arc<dyn OrderedStore>,
        catalog: Arc<ArcSwap<Catalog>>,
        [writing, boundary]: [Arc<AtomicU64>; 2],
        applied: Version,
    ) -> Self {
        let shared = Arc::new(Shared {
            options,
            store,
            catalog,
            writing,
            boundary,
            recorded: AtomicU64::new(applied.0),
            adjacency: Default::default(),
            records: Default::default(),
            ends: Directory::default(),
            columns: Default::default(),
            labels: Directory::default(),
            indexes: Directory::default(),
            sorted: Directory::default(),
            vectors: Directory::default(),
            vector_definitions: Mutex::default(),
            used_blocks: Mutex::default(),
            counts: Counts::default(),
            unlabelled: unlabelled::Unlabelled::since(applied),
            spill: Mutex::default(),
            redactions: RwLock::default(),
            built: AtomicU64::new(0),
            evicted: AtomicU64::new(0),
            requests: Mutex::default(),
            wake: Condvar::new(),
            idle: Condvar::new(),
            stop: AtomicBool::new(false),
        });
        shared.options.memory.join(&shared);
        Self {
            shared,
            thread: Mutex::new(None),
        }
    }

    /// Whether there are cached pages at all.
    #[inline]
    pub fn are_on(&self) -> bool {
        self.shared.options.memory.bytes_max() > 0
    }

    /// What has to be told of commits.
    pub fn follower(&self) -> Arc<Shared> {
        Arc::clone(&self.shared)
    }

    /// A page with the relationships of a node in a direction. It may have those of no other node.
    #[inline]
    pub fn adjacency(
        &self,
        node: NodeId,
        direction: Direction,
        version: Version,
    ) -> Option<Found<AdjacencyPage>> {
        self.adjacency_of_block(node, direction, 1, version)
            .or_else(|| {
                let directory = &self.shared.adjacency[direction as usize];
                let spilled = directory.spilled(node.0 / BLOCK_IDS, version)?;
                spilled.part(|rest, span| rest.of_node(node.0 % BLOCK_IDS, span))
            })
    }

    /// The page with those of all nodes of a block, for the degrees of so many from one on.
    #[inline]
    pub fn adjacency_of_block(
        &self,
        first: NodeId,
        direction: Direction,
        count: usize,
        version: Version,
    ) -> Option<Found<AdjacencyPage>> {
        let (block, reads) = (first.0 / BLOCK_IDS, count.div_ceil(64) as u64);
        let directory = &self.shared.adjacency[direction as usize];
        let what = || What::Adjacency(direction, block);
        let found = self.find_for(reads, directory, block, version, what);
        found.or_else(|| {
            directory
                .spilled(block, version)
                .filter(|_| count >= DEGREES_MIN)?
                .whole()
        })
    }

    /// A page with the record of an element. It may have no other.
    #[inline]
    pub fn record(&self, space: Space, id: u64, version: Version) -> Option<Found<RecordPage>> {
        self.records_in_memory(space, id / BLOCK_IDS, version)
            .or_else(|| {
                let spilled =
                    self.shared.records[space as usize].spilled(id / BLOCK_IDS, version)?;
                spilled.part(|rest, span| rest.of_element(id % BLOCK_IDS, span))
            })
    }

    /// The page with the records of a block.
    pub fn records(&self, space: Space, block: u64, version: Version) -> Option<Found<RecordPage>> {
        let directory = &self.shared.records[space as usize];
        self.find(directory, block, version, || What::Records(space, block))
    }

    /// The same, unless it is spilled.
    #[inline]
    pub fn records_in_memory(
        &self,
        space: Space,
        block: u64,
        version: Version,
    ) -> Option<Found<RecordPage>> {
        let directory = &self.shared.records[space as usize];
        self.find_for(1, directory, block, version, || What::Records(space, block))
    }

    /// That of the present, if it is there and answers a version. It does not count as missed.
    pub fn built_records(
        &self,
        space: Space,
        block: u64,
        version: Version,
    ) -> Option<Found<RecordPage>> {
        let found = self.shared.records[space as usize].present(block);
        found.filter(|found| found.covers(version))
    }

    /// The page with the ends of the relationships of a block.
    #[inline]
    pub fn ends(&self, block: u64, version: Version) -> Option<Found<EndsPage>> {
        self.find(&self.shared.ends, block, version, || What::Ends(block))
    }

    /// A version behind which no node has lost a label but by its deletion.
    pub fn last_unlabelled(&self, label: LabelId) -> Version {
        self.shared.unlabelled.last(label)
    }

    /// The page with a property of the elements of a block.
    #[inline]
    pub fn column(
        &self,
        space: Space,
        key: KeyId,
        block: u64,
        version: Version,
    ) -> Option<Found<ColumnPage>> {
        if !self.are_on() {
            return None;
        }
        let what = || What::Column(space, key, block);
        let columns = self.shared.columns[space as usize].load();
        match columns.get(&key) {
            Some(directory) => self.find(directory, block, version, what),
            None => {
                self.miss(what(), false, version);
                None
            }
        }
    }

    /// The pages of the present with the relationships in a direction, for a batch of nodes.
    #[inline]
    pub fn adjacency_pages(
        &self,
        direction: Direction,
        version: Version,
    ) -> Pages<'_, AdjacencyPage> {
        let directory = &self.shared.adjacency[direction as usize];
        self.pages(directory, What::Adjacency(direction, 0), version)
    }

    /// Those with the ends of relationships.
    pub fn ends_pages(&self, version: Version) -> Pages<'_, EndsPage> {
        self.pages(&self.shared.ends, What::Ends(0), version)
    }

    /// Those with records.
    pub fn record_pages(&self, space: Space, version: Version) -> Pages<'_, RecordPage> {
        let directory = &self.shared.records[space as usize];
        self.pages(directory, What::Records(space, 0), version)
    }

    /// Those with a property, for a batch of elements.
    #[inline]
    pub fn column_pages(
        &self,
        space: Space,
        key: KeyId,
        version: Version,
    ) -> Pages<'_, ColumnPage> {
        let columns = self.shared.columns[space as usize].load();
        let directory = columns.get(&key);
        directory.map_or_else(Pages::none, |directory| {
            self.pages(directory, What::Column(space, key, 0), version)
        })
    }

    #[inline]
    fn pages<P: Page>(
        &self,
        directory: &Directory<P>,
        first: What,
        version: Version,
    ) -> Pages<'_, P> {
        let tick = self.shared.options.memory.tick();
        let pages = directory.pages(version, self.is_latest(version), tick);
        pages.of(self, first)
    }

    #[inline]
    fn is_latest(&self, version: Version) -> bool {
        version.0 >= self.shared.recorded.load(Ordering::Relaxed)
    }

    /// The page of a label.
    #[inline]
    pub fn label(&self, label: LabelId, version: Version) -> Option<Found<LabelPage>> {
        self.find(&self.shared.labels, label.0.into(), version, || {
            What::Label(label)
        })
    }

    /// The page of an index, at a version that it covers.
    #[inline]
    pub fn index(&self, rule: &RuleDefinition, version: Version) -> Option<Found<IndexPage>> {
        let of = ValuesOf::new(rule).filter(|_| rule.covers_from <= version)?;
        let what = || What::Index(of);
        self.find(&self.shared.indexes, of.index.0.into(), version, what)
    }

    /// The page of the present of an index, if it is there and answers a version. It does not count as missed.
    pub fn built_index(&self, rule: &RuleDefinition, version: Version) -> Option<Found<IndexPage>> {
        let found = self
            .shared
            .indexes
            .present(ValuesOf::new(rule)?.index.0.into());
        found.filter(|found| found.covers(version) && rule.covers_from <= version)
    }

    /// The sorted page of an index, at a version that it covers.
    pub fn sorted(&self, rule: &RuleDefinition, version: Version) -> Option<Found<SortedPage>> {
        let at = (rule.covers_from <= version).then_some(rule.id.0.into())?;
        let found = self.find(&self.shared.sorted, at, version, || What::Sorted(rule.id))?;
        if !found.page.is_ordered(version.0) {
            self.shared
                .request(What::Order(rule.id), When::Present, version);
            return None;
        }
        Some(found)
    }

    /// That of the present, if it is there and answers a version. It does not count as missed.
    pub fn built_sorted(
        &self,
        rule: &RuleDefinition,
        version: Version,
    ) -> Option<Found<SortedPage>> {
        let found = self.shared.sorted.present(rule.id.0.into());
        found.filter(|found| found.covers(version) && found.page.is_ordered(version.0))
    }

    /// The page of a vector index.
    pub fn vectors(&self, of: VectorsOf, version: Version) -> Option<Found<VectorPage>> {
        self.find(&self.shared.vectors, of.index.0.into(), version, || {
            What::Vectors(of)
        })
        .filter(|found| found.page.has(&of.settings))
    }

    #[inline]
    fn find<P: Page>(
        &self,
        directory: &Directory<P>,
        at: u64,
        version: Version,
        what: impl FnOnce() -> What,
    ) -> Option<Found<P>> {
        let found = self.find_for(1, directory, at, version, what);
        found.or_else(|| directory.spilled(at, version)?.whole())
    }

    /// Finds a page in memory for as much work as so many reads are.
    #[inline]
    fn find_for<P: Page>(
        &self,
        reads: u64,
        directory: &Directory<P>,
        at: u64,
        version: Version,
        what: impl FnOnce() -> What,
    ) -> Option<Found<P>> {
        if !self.are_on() {
            return None;
        }
        let shared = &self.shared;
        let tick = shared.options.memory.tick();
        let is_latest = self.is_latest(version);
        match directory.find(at, version, is_latest, tick) {
            Some(found) => {
                count_pages(1);
                let has_changes = !found.page.delta().is_empty();
                if (found.is_interval || (has_changes && !is_latest))
                    && found.votes_for(version, reads)
                {
                    self.ask_for(what(), When::Moment(version), version, Source::Rows);
                } else if has_changes
                    && found.hit()
                    && let Some(present) = directory.present(at)
                {
                    self.look_at_changes(&present, is_latest, what());
                }
                Some(found)
            }
            None if directory.spilled(at, version).is_some() => {
                self.ask_for(what(), When::Present, version, Source::File);
                None
            }
            None => {
                self.miss(what(), directory.has_present(at), version);
                None
            }
        }
    }

    /// Does for the last uses of a listed page with changes what [`find_for`](Self::find_for) would have.
    #[cold]
    fn look_at_listed<P: Page>(&self, listed: &Dated<P>, version: Version, what: What) {
        let is_latest = self.is_latest(version);
        match !is_latest && listed.votes_for(version, HITS_PER_LOOK.into()) {
            true => self.ask_for(what, When::Moment(version), version, Source::Rows),
            false => self.look_at_changes(listed, is_latest, what),
        }
    }

    /// Has a page of the present absorb its changes if they have cost readers much, or if nobody changes it any more.
    #[cold]
    fn look_at_changes<P: Page>(&self, present: &Dated<P>, is_latest: bool, what: What) {
        let has_room = self.shared.options.memory.has_spare();
        if (has_room && present.has_cost_much()) || (is_latest && present.is_calm()) {
            let shared = &self.shared;
            shared.request(what, When::Present, shared.recorded());
            self.ensure_thread();
        }
    }

    /// Whether a read of a version asks for pages of the present.
    pub fn is_recent(&self, version: Version) -> bool {
        version.0 + PRESENT_VERSIONS > self.shared.recorded().0
    }

    #[cold]
    fn miss(&self, what: What, has_present: bool, version: Version) {
        let is_past = has_present || !self.is_recent(version);
        let when = if is_past {
            When::Interval
        } else {
            When::Present
        };
        self.ask_for(what, when, version, Source::Rows);
        if !is_past {
            self.shared.help_with(what);
        }
    }

    #[cold]
    fn ask_for(&self, what: What, when: When, version: Version, source: Source) {
        if self.shared.miss(what, when, version, source) {
            self.ensure_thread();
        }
    }

    /// A count, from memory or else from `read`.
    pub fn count(
        &self,
        statistic: Statistic,
        version: Version,
        read: impl FnOnce() -> Result<u64, GraphError>,
    ) -> Result<u64, GraphError> {
        if !self.are_on() {
            return read();
        }
        if let Some(count) = self.shared.counts.get(statistic, version) {
            return Ok(count);
        }
        let count = read()?;
        let writing = &self.shared.writing;
        let is_latest = || writing.load(Ordering::SeqCst) <= version.0;
        self.shared.counts.put(statistic, version, count, is_latest);
        Ok(count)
    }

    /// What there is.
    pub fn statistics(&self) -> PageCacheStatistics {
        let spill = self.shared.spill.lock().clone();
        PageCacheStatistics {
            bytes: self.shared.bytes(),
            spilled_bytes: spill.map_or(0, |file| file.bytes()),
            built: self.shared.built.load(Ordering::Relaxed),
            evicted: self.shared.evicted.load(Ordering::Relaxed),
        }
    }

    /// Whether a page has had to go to the file.
    pub fn is_spilling(&self) -> bool {
        self.shared.spill.lock().is_some()
    }

    /// Whether some page was read in the last second or two.
    pub fn are_in_use(&self) -> bool {
        let (first, mut are_in_use) = (self.shared.options.memory.advance(), false);
        self.shared
            .usage(|_, usage| are_in_use |= usage.tick >= first);
        are_in_use
    }

    /// Forgets all pages.
    pub fn clear(&self) {
        self.shared.clear();
    }

    /// Forgets all pages after a redaction, also those that are being built, and the file with spilled ones.
    pub fn forget_values(&self) {
        let mut redactions = self.shared.redactions.write();
        *redactions += 1;
        self.shared.clear();
        *self.shared.spill.lock() = None;
    }

    /// Builds what has been asked for, in the calling thread.
    pub fn build_requested(&self) -> Result<(), GraphError> {
        self.shared.build_requested()
    }
}

impl Drop for PageCache {
    fn drop(&mut self) {
        self.shared.stop();
        if let Some(thread) = self.thread.lock().take() {
            // A builder that panicked has printed why, and there is nobody left to tell.
            let _ = thread.join();
        }
    }
}
