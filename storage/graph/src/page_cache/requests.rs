//! Which pages are built, and when: those that readers miss first, then all of the present. A thread of the graph does it,
//! so that a short read never waits. A reader that keeps missing a page which is due [builds it](Shared::help_with) instead of reading its
//! rows one by one.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::{PageCache, Shared, ValuesOf, What, When};
use crate::background;
use crate::error::GraphError;
use crate::ids::{Direction, LabelId, Version};
use crate::schema::index::RuleDefinition;
use crate::store::blocks::Space;

type Result<T> = std::result::Result<T, GraphError>;

/// More misses than this are not remembered; then all are forgotten.
const MISSES_MAX: usize = 1 << 16;
/// When memory is short, a page must be missed so many times as often as otherwise.
const SHORTAGE: u32 = 16;
/// For how long from now on misses build nothing, at most.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// A reader builds the page of a block once that has been missed so often in the queue. If another thread is building it, the reader waits
/// so long at most.
const HELP_MISSES: u32 = 64;
const HELP_PATIENCE: Duration = Duration::from_millis(50);

/// Writers get the page of a unique index once they have looked up so many values in its rows, and one for so many of these.
const CHECKS_MIN: u64 = 4_096;
const ROWS_PER_CHECK: u64 = 64;
/// About what a row takes beside its values while that page is built.
const INDEX_ROW_BYTES: u64 = 128;

/// For how long a replaced page is kept that nobody reads, at least.
const REPLACED_TIME: Duration = Duration::from_secs(1);

/// How often the pages are counted anew. Commits add to their deltas, and reads give them sketches, without counting either.
const RECOUNT_TIME: Duration = Duration::from_secs(2);

/// Where a page that is not in memory is to be had.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    Rows,
    /// It is spilled.
    File,
}

/// What readers would like to have.
#[derive(Default)]
pub(super) struct Requests {
    misses: HashMap<(What, When), u32>,
    /// How many values writers have looked up in the rows of a unique index.
    checks: HashMap<What, u64>,
    queue: VecDeque<(What, When, Version)>,
    /// What is in the queue or being built, and how often it has been missed since.
    queued: HashMap<(What, When), u32>,
    /// What there is to be built once somebody reads.
    expected: Option<Everything>,
    /// What is built of the present when nobody waits for anything else.
    later: VecDeque<Task>,
    /// How many of the latter are being built.
    building: usize,
    /// What gets no page before an instant.
    resting: HashMap<(What, When), Instant>,
    /// By source: until when no page is got for being missed.
    pause_ends: [Option<Instant>; 2],
}

impl Shared {
    pub fn stop(&self) {
        self.stop.store(true, Ordering::Relaxed);
        // Taken so that the thread is not between looking and going to sleep.
        drop(self.requests.lock());
        self.wake.notify_all();
    }

    /// Counts a miss. Returns whether something is to be built now.
    pub(super) fn miss(&self, what: What, when: When, version: Version, source: Source) -> bool {
        let mut requests = self.requests.lock();
        let pause_end = requests.pause_ends[source as usize];
        if requests.queued.contains_key(&(what, when)) || requests.rests(what, when) {
            return false;
        }
        if requests.misses.len() >= MISSES_MAX {
            requests.misses.clear();
        }
        let is_short = self.options.memory.is_short();
        let needed = self
            .options
            .misses
            .saturating_mul(if is_short { SHORTAGE } else { 1 });
        let misses = requests.misses.entry((what, when)).or_default();
        *misses = misses.saturating_add(1);
        if *misses < needed || pause_end.is_some_and(|end| Instant::now() < end) {
            return false;
        }
        requests.misses.remove(&(what, when));
        requests.queued.insert((what, when), 0);
        match what {
            // No reader builds it, and a scan may ask it about every node.
            What::Label(_) => requests.queue.push_front((what, when, version)),
            _ => requests.queue.push_back((what, when, version)),
        }
        if let Some(everything) = requests.expected.take()
            && !is_short
        {
            requests.later = everything.tasks();
        }
        self.wake.notify_one();
        true
    }

    /// Builds a page of the present in the calling thread, or waits for it, if readers keep missing it. One pass over the rows of a block
    /// takes as long as a few hundred seeks.
    pub(super) fn help_with(&self, what: What) {
        let is_of_block = matches!(
            what,
            What::Adjacency(..) | What::Records(..) | What::Ends(_) | What::Column(..)
        );
        // The thread that applies a commit must not build pages in the middle of it.
        let is_applying = self.writing.load(Ordering::SeqCst) > self.recorded().0;
        if !is_of_block || is_applying || !self.options.background || self.options.memory.is_short()
        {
            return;
        }
        let (key, mut requests) = ((what, When::Present), self.requests.lock());
        let Some(misses) = requests.queued.get_mut(&key) else {
            return;
        };
        *misses += 1;
        if *misses < HELP_MISSES {
            return;
        }
        *misses = 0;
        drop(requests);
        // The page has all types of relationships, of which the reader may need few.
        if let What::Adjacency(_, block) = what
            && self.scanner().has_hubs(block).unwrap_or(true)
        {
            return;
        }
        let mut requests = self.requests.lock();
        match requests.take_queued(what) {
            Some(request) => {
                drop(requests);
                // A failure of the store is for the read to report, which goes on without the page.
                let _ = self.build(request);
            }
            None => {
                _ = self.idle.wait_while_for(
                    &mut requests,
                    |requests| requests.queued.contains_key(&key),
                    HELP_PATIENCE,
                )
            }
        }
    }

    /// Has something built whatever the number of misses.
    pub(super) fn request(&self, what: What, when: When, version: Version) {
        let mut requests = self.requests.lock();
        if let Entry::Vacant(vacant) = requests.queued.entry((what, when)) {
            vacant.insert(0);
            requests.queue.push_back((what, when, version));
            self.wake.notify_one();
        }
    }

    fn run(&self) {
        // When replaced pages are looked at, if there may be any.
        let mut look: Option<Instant> = None;
        // When the pages are counted anew, if there are any.
        let mut recount: Option<Instant> = None;
        loop {
            if recount.is_some_and(|recount| recount <= Instant::now()) {
                recount = self.recount().then(|| Instant::now() + RECOUNT_TIME);
            }
            if look.is_some_and(|look| look <= Instant::now()) {
                look = self
                    .forget_replaced()
                    .then(|| Instant::now() + REPLACED_TIME);
            }
            let mut requests = self.requests.lock();
            if self.stop.load(Ordering::Relaxed) {
                return;
            }
            let request = requests.queue.pop_front().map(Ok);
            let Some(request) = request.or_else(|| requests.take_later().map(Err)) else {
                match look.into_iter().chain(recount).min() {
                    Some(next) => _ = self.wake.wait_until(&mut requests, next),
                    None => self.wake.wait(&mut requests),
                }
                continue;
            };
            drop(requests);
            // A failure of the store is for the reads to report, which go on without the page.
            let _ = match request {
                Ok(request) => self.build(request),
                Err(task) => self.perform(&task),
            };
            look.get_or_insert_with(|| Instant::now() + REPLACED_TIME);
            recount.get_or_insert_with(|| Instant::now() + RECOUNT_TIME);
        }
    }

    /// Counts the pages with what they have gained, and lets go of some if they no longer fit. Returns whether there are any.
    fn recount(&self) -> bool {
        let before = self.bytes();
        self.usage(|_, _| {});
        if self.bytes() > before {
            self.options.memory.built();
        }
        self.bytes() > 0
    }

    /// Does what was taken from the list of what is to be built later.
    fn perform(&self, task: &Task) -> Result<()> {
        let result = match self.options.memory.has_room() {
            true => self.build_task(task),
            false => {
                self.requests.lock().later.clear();
                Ok(())
            }
        };
        self.requests.lock().building -= 1;
        self.idle.notify_all();
        result
    }

    fn build_task(&self, task: &Task) -> Result<()> {
        match task {
            Task::Page(what) => match self.is_settled(*what) {
                true => Ok(()),
                false => self.build((*what, When::Present, self.recorded())),
            },
            Task::Adjacency(block) => {
                let mut missing = Direction::ALL.to_vec();
                missing.retain(|direction| !self.is_settled(What::Adjacency(*direction, *block)));
                if !missing.is_empty() {
                    self.present_adjacency(*block, &missing)?;
                    self.options.memory.built();
                }
                Ok(())
            }
            Task::Columns(space, block) => {
                let mut missing = self.scanner().usual_keys(*space, *block)?;
                missing.retain(|key| !self.is_settled(What::Column(*space, *key, *block)));
                if !missing.is_empty() {
                    self.present_columns(*space, *block, &missing)?;
                    self.options.memory.built();
                }
                Ok(())
            }
        }
    }

    /// Whether there is a page of the present without changes.
    fn is_settled(&self, what: What) -> bool {
        self.at_slot(what, |directory, at| directory.is_settled(at))
    }

    /// Builds what is missing of the present, or has changed, in this thread and that of the graph, and waits for
    /// the last page.
    fn build_everything(&self, everything: Everything) -> Result<()> {
        let mut requests = self.requests.lock();
        requests.expected = None;
        requests.later = everything.tasks();
        self.wake.notify_one();
        while let Some(task) = requests.take_later() {
            drop(requests);
            self.perform(&task)?;
            requests = self.requests.lock();
        }
        while requests.building > 0 {
            self.idle.wait(&mut requests);
        }
        Ok(())
    }

    pub fn build_requested(&self) -> Result<()> {
        loop {
            let Some(request) = self.requests.lock().queue.pop_front() else {
                return Ok(());
            };
            self.build(request)?;
        }
    }
}

/// What there is to build pages of.
pub(crate) struct Everything {
    /// The blocks of nodes and of relationships.
    pub blocks: [Vec<u64>; 2],
    pub labels: Vec<LabelId>,
    pub indexes: Vec<ValuesOf>,
}

/// One thing to be built of the present, if it is not there as it is now.
enum Task {
    Page(What),
    /// Both directions of a block of nodes, from one pass over its rows.
    Adjacency(u64),
    /// The columns of the usual properties of a block, from one pass over its records.
    Columns(Space, u64),
}

impl Everything {
    /// All pages of the present: first what most reads need.
    fn tasks(self) -> VecDeque<Task> {
        let [nodes, relationships] = self.blocks;
        let mut tasks = VecDeque::new();
        let indexes = self.indexes.into_iter();
        tasks.extend(indexes.map(|of| Task::Page(What::Index(of))));
        let labels = self.labels.into_iter();
        tasks.extend(labels.map(|label| Task::Page(What::Label(label))));
        for block in &nodes {
            tasks.push_back(Task::Columns(Space::Nodes, *block));
            tasks.push_back(Task::Page(What::Records(Space::Nodes, *block)));
        }
        tasks.extend(nodes.iter().copied().map(Task::Adjacency));
        for block in &relationships {
            tasks.push_back(Task::Page(What::Ends(*block)));
            tasks.push_back(Task::Columns(Space::Relationships, *block));
        }
        let records = |block: &u64| Task::Page(What::Records(Space::Relationships, *block));
        tasks.extend(relationships.iter().map(records));
        tasks
    }
}

impl Requests {
    /// Notes that a page is not being built any more.
    pub fn built(&mut self, what: What, when: When) {
        self.queued.remove(&(what, when));
    }

    /// Takes the request for a page of the present out of the queue.
    fn take_queued(&mut self, page: What) -> Option<(What, When, Version)> {
        let mut queued = self.queue.iter();
        let place = queued.position(|(what, when, _)| (*what, *when) == (page, When::Present))?;
        self.queue.remove(place)
    }

    /// Lets the caller build an adjacency page of a block that the warm-up has yet to reach, unless another thread is building the page.
    /// Returns whether the caller is to build it.
    pub fn claim_from_warm_up(&mut self, block: u64, page: What) -> bool {
        let mut later = self.later.iter();
        later.any(|task| matches!(task, Task::Adjacency(of) if *of == block))
            && (self.take_queued(page).is_some()
                || self.queued.insert((page, When::Present), 0).is_none())
    }

    /// Lets no page be got from a source for being missed for so much longer.
    pub fn pause(&mut self, source: Source, time: Duration) {
        let (now, pause_end) = (Instant::now(), &mut self.pause_ends[source as usize]);
        let end = pause_end.map_or(now, |end| end.max(now)) + time;
        *pause_end = Some(end.min(now + PAUSE_MAX));
    }

    /// Lets no page be built for being missed before an instant.
    pub fn rest(&mut self, what: What, when: When, end: Instant) {
        self.resting.insert((what, when), end);
    }

    fn rests(&mut self, what: What, when: When) -> bool {
        let Some(end) = self.resting.get(&(what, when)) else {
            return false;
        };
        let rests = Instant::now() < *end;
        if !rests {
            self.resting.remove(&(what, when));
        }
        rests
    }

    /// The next thing to be built later, which is then being built.
    fn take_later(&mut self) -> Option<Task> {
        let task = self.later.pop_front()?;
        self.building += 1;
        Some(task)
    }
}

impl PageCache {
    /// Says what there is, and that no page of it has been built: the thread builds all of it, as
    /// far as the memory reaches, once repeated reads show that the graph is in use.
    pub fn expect(&self, everything: Everything) {
        if self.are_on() {
            let mut requests = self.shared.requests.lock();
            requests.later.clear();
            requests.expected = Some(everything);
        }
    }

    /// Builds every page of the present that is missing or has changed, as far as the memory reaches, and waits
    /// until all stand.
    pub fn warm(&self, everything: Everything) -> Result<()> {
        if !self.are_on() {
            return Ok(());
        }
        // It helps, and builds anew what changes from now on.
        self.ensure_thread();
        self.shared.build_everything(everything)
    }

    /// Notes that a writer checks whether some values are unique among so many rows. Many checks get the page of the index, but only from
    /// memory to spare, and other than misses they set off no other page.
    pub fn note_check(&self, rule: &RuleDefinition, values: &[u8], rows: impl FnOnce() -> u64) {
        let (shared, memory) = (&self.shared, &self.shared.options.memory);
        let lacks_page = |of: &ValuesOf| shared.indexes.present(of.index.0.into()).is_none();
        let Some(what) = ValuesOf::new(rule).filter(lacks_page).map(What::Index) else {
            return;
        };
        let rows = rows();
        let bytes = rows.saturating_mul(INDEX_ROW_BYTES + 2 * values.len() as u64);
        if !rule.is_online() || !memory.has_spare() || bytes >= memory.bytes_max() as u64 / 2 {
            return;
        }
        let mut requests = shared.requests.lock();
        let checks = requests.checks.entry(what).or_default();
        *checks += 1;
        if *checks >= CHECKS_MIN.max(rows / ROWS_PER_CHECK) {
            requests.checks.remove(&what);
            drop(requests);
            shared.request(what, When::Present, shared.recorded());
            self.ensure_thread();
        }
    }

    /// Starts the thread that builds pages, unless it runs or there is to be none.
    pub fn ensure_thread(&self) {
        if !self.shared.options.background {
            return;
        }
        let mut thread = self.thread.lock();
        if thread
            .as_ref()
            .is_none_or(std::thread::JoinHandle::is_finished)
        {
            let shared = Arc::clone(&self.shared);
            // Without a thread there are no pages, and reads go on.
            *thread = background::start("page-cache", move || shared.run()).ok();
        }
    }
}
