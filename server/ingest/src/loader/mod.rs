//! Loads a source into a graph as a job: each batch is one commit that carries the job's id, its
//! sequence number and a watermark.
//!
//! Loading is a function of the source's events and of the ids that elements get. So an import that was
//! stopped, however, resumes by running the same function over the events it had consumed, with the
//! ids its commits recorded, and goes on from there: nothing is repeated, nothing lost. A checksum tells
//! whether those events are still the same; what follows them may have been mended.
//!
//! A history has many small commits, and each builds on the one before. They are made *ahead*: in one
//! transaction that goes on, in order, with a wait for the log only now and then, so that a sync serves
//! many. A crash loses the last ones, all behind some point, which is what resuming copes with.
//! A bulk batch is committed while the next one is filled; the observer is told of it once that is done.
//!
//! | file | what |
//! | --- | --- |
//! | `batches.rs` | which events make a commit; reading ahead |
//! | `elements.rs` | what a change does with nodes and relationships |
//! | `resume.rs` | going over what earlier runs consumed |
//! | `late.rs` | relationships that stand before their nodes |
//! | `schema.rs` | constraints and indexes |
//! | `suppression.rs` | skipping what was erased |
//! | `removal.rs` | removing what a job had loaded |

mod batches;
mod elements;
mod error;
mod known_nodes;
mod late;
mod removal;
mod resume;
mod schema;
mod suppression;

use std::collections::{HashMap, HashSet, VecDeque};
use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use retrograph_engine::Engine;
use retrograph_engine::plan::Access;
use retrograph_engine::{Authorizer, Refusal, RequiredPrivileges};
use retrograph_graph::GraphError;
use retrograph_graph::bulk::BulkLoader;
use retrograph_graph::commit::{CommitInfo, Committed, JobStep};
use retrograph_graph::ids::LabelId;
use retrograph_graph::ids::{RelationshipId, SystemTime, Version};
use retrograph_graph::{CommitError, Graph, PipelinedCommit, Transaction};

use crate::change::ExternalId;
use crate::digest::{self, Digest};
use crate::events::{Events, ItemRef, Kind};
use crate::existing::{ExistingSpace, preload};
use crate::jobs::{self, Job, is_cancelled};
use crate::source::{Progress, Reject, Source};
use crate::watermark::{Runs, State, Watermark};
use crate::writer::{Batch, BatchError, Writer};
use batches::{Batches, Size};
pub(crate) use known_nodes::KnownNodes;
use late::{Late, SecondPass};

pub use error::LoadError;

/// Smaller batches are transactions: a bulk batch flushes the store.
const BULK_EVENTS_MIN: usize = 10_000;

/// The same for the one batch behind a large bulk batch, such as the rest of a file. A transaction would seek each of its unique values
/// in all files of the load.
const REST_EVENTS_MIN: usize = 256;

/// Commits of a history are waited for when this many are on their way.
const COMMITS_AHEAD_MAX: usize = 64;

/// Commits of a history are waited for when they took in this many events.
const EVENTS_AHEAD_MAX: usize = 10_000;

/// How a source is loaded.
#[derive(Clone, Debug)]
pub struct LoadOptions {
    /// The id of the job: what a later call resumes.
    pub job: Arc<str>,
    /// Where the input lies, so that the job is not taken for that of another input.
    pub origin: Option<Arc<str>>,
    /// What the job had loaded before is removed, and everything is loaded anew.
    pub restart: bool,
    /// Who loads.
    pub actor: Arc<str>,
    /// Is asked before each commit whether they still may.
    pub authorizer: Option<Arc<dyn Authorizer>>,
    /// Where the data comes from, as recorded with each commit; the source's description if none.
    pub source: Option<Arc<str>>,
    /// How many events one commit takes.
    pub batch_events: usize,
    /// Commits assert the times of the source: one commit for each run of equal times.
    pub history: bool,
    /// With history: the time of events that have none.
    pub default_time: Option<SystemTime>,
    /// Nodes are made for the ends of relationships that no event made: with the id as property `id`
    /// and this label, or, if it is empty, the id space as their label.
    pub create_ends: Option<Arc<str>>,
    /// Nodes of the graph that the source refers to.
    pub existing: Vec<ExistingSpace>,
    /// How many rejects are borne before the load stops; none for any number.
    pub rejects_max: Option<u64>,
    /// Whether large batches of new elements are taken over as files, which is faster than transactions.
    pub in_bulk: bool,
}

impl LoadOptions {
    /// The options of a plain load.
    #[must_use]
    pub fn new(job: impl Into<Arc<str>>, actor: impl Into<Arc<str>>) -> Self {
        Self {
            job: job.into(),
            origin: None,
            restart: false,
            actor: actor.into(),
            authorizer: None,
            source: None,
            batch_events: 100_000,
            history: false,
            default_time: None,
            create_ends: None,
            existing: Vec::new(),
            rejects_max: Some(0),
            in_bulk: true,
        }
    }
}

/// Learns how a load comes on.
pub trait Observer {
    /// Before the first new event: what earlier runs did, and what was removed.
    fn begins(&mut self, _report: &LoadReport) {}

    /// After each commit.
    fn progress(&mut self, report: &LoadReport, progress: Progress);

    /// For each reject, before the commit of its batch.
    ///
    /// # Errors
    /// Stops the load.
    fn reject(&mut self, reject: &Reject) -> std::io::Result<()>;
}

/// What a load has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LoadReport {
    /// Nodes made.
    pub nodes_created: u64,
    /// Relationships made.
    pub relationships_created: u64,
    /// Constraints and indexes made.
    pub schema_created: u64,
    /// Elements updated.
    pub updated: u64,
    /// Elements deleted, not counting relationships that went with their nodes.
    pub deleted: u64,
    /// Events that could not be loaded, in earlier runs of the job too.
    pub rejects: u64,
    /// Events that were skipped, because they concern an erased subject.
    pub suppressed: u64,
    /// Commits made.
    pub commits: u64,
    /// Events that an earlier run of the job had consumed.
    pub events_resumed: u64,
    /// Nodes removed that an earlier run had made.
    pub nodes_removed: u64,
    /// Relationships removed: those that an earlier run had made, and all of the nodes removed.
    pub relationships_removed: u64,
    /// Commits whose time was moved so that times increase and none lies in the future.
    pub times_moved: u64,
    /// The first version that this run made.
    pub first_version: Option<Version>,
    /// The last one.
    pub last_version: Option<Version>,
    /// Whether the source is consumed; false if the load was cancelled.
    pub is_complete: bool,
}

impl LoadReport {
    fn count_commit(&mut self, committed: Committed) {
        self.commits += 1;
        self.first_version.get_or_insert(committed.version);
        self.last_version = Some(committed.version);
    }
}

/// Loads a source into a graph, or goes on with it.
///
/// # Errors
/// See [`LoadError`].
pub fn load(
    graph: &Arc<Graph>,
    source: &mut dyn Source,
    options: &LoadOptions,
    observer: &mut dyn Observer,
    cancelled: &AtomicBool,
) -> Result<LoadReport, LoadError> {
    // Only the leader knows all steps of the job, and only while it leads: else a batch would be loaded twice.
    let leadership = graph.leadership();
    if leadership.is_none() && graph.write_failure().is_none() {
        return Err(CommitError::NotLeading.into());
    }
    let mut job = jobs::find(graph, &options.job, &source.fingerprint(), options.restart)?;
    let mut loader = Loader {
        graph,
        leadership,
        options,
        source_name: options
            .source
            .clone()
            .unwrap_or_else(|| source.describe().into()),
        fingerprint: source.fingerprint(),
        is_first: job.steps.is_empty() || options.restart,
        ids: KnownNodes::default(),
        existing_found: Vec::new(),
        relationships: HashMap::new(),
        skipped: HashSet::new(),
        digest: Digest::default(),
        salt: OnceLock::new(),
        report: LoadReport::default(),
        events: 0,
        sequence: job.sequence,
        late: Late::default(),
        defers: source.refers_ahead() && !options.history,
        bulk: None,
        was_large: false,
        before: Version(0),
        had_nodes: HashMap::new(),
        begun: None,
        untold: VecDeque::new(),
        ahead: Ahead::default(),
        engine: None,
    };
    if options.restart && !job.steps.is_empty() {
        if !loader.remove(&job, cancelled)? {
            return Ok(loader.report);
        }
        job.steps.clear();
    }
    let first_version = job.steps.first().map(|step| step.version);
    loader.before = first_version.map_or(graph.latest(), |first| Version(first.0 - 1));
    for space in &options.existing {
        let found = preload(graph, space, first_version, &mut loader.ids)?;
        // A job that has begun goes on, whatever has become of the nodes.
        if found == 0
            && job.steps.is_empty()
            && let Some(mistake) = space.mistake(&graph.read_latest(), options)?
        {
            return Err(LoadError::NoExisting(mistake));
        }
        loader.existing_found.push(found);
    }
    let second = loader.replay(source, &job)?;
    observer.begins(&loader.report);
    let ran = loader.run(source, second, &job, observer, cancelled);
    // The next run is to find all that this one has committed.
    let settled = loader.end_bulk(observer).and(loader.ahead.settle());
    ran?;
    settled?;
    Ok(loader.report)
}

struct Loader<'a> {
    graph: &'a Arc<Graph>,
    /// Under which the steps of the job were read.
    leadership: Option<u64>,
    options: &'a LoadOptions,
    source_name: Arc<str>,
    fingerprint: String,
    /// Whether the next commit is the first of the job.
    is_first: bool,
    ids: KnownNodes,
    /// How many nodes there were for each of the existing spaces.
    existing_found: Vec<u64>,
    /// The last version before the job, and for some labels whether it had such nodes.
    before: Version,
    had_nodes: HashMap<LabelId, bool>,
    /// Relationships that later events may name.
    relationships: HashMap<ExternalId, RelationshipId>,
    /// The ids of the nodes that were not made, because they were erased.
    skipped: HashSet<ExternalId>,
    /// Of the events consumed.
    digest: Digest,
    /// It is taken once, because the checksum goes on covering the rows of a subject who is erased meanwhile.
    salt: OnceLock<[u8; 32]>,
    report: LoadReport,
    /// Events consumed, those of earlier runs included.
    events: u64,
    sequence: u64,
    late: Late,
    /// Whether relationships may wait for their nodes.
    defers: bool,
    bulk: Option<BulkLoader>,
    /// Whether the last batch that was begun had enough events to be loaded in bulk by itself.
    was_large: bool,
    /// The nodes and named relationships that earlier pieces of a batch have made. They are in the bulk loader or, without one, in the
    /// transaction that goes on.
    begun: Option<(Runs, Runs)>,
    /// How far the load had come with each batch whose commit is not known yet.
    untold: VecDeque<(LoadReport, Progress)>,
    ahead: Ahead,
    /// Makes constraints and indexes.
    engine: Option<Engine>,
}

/// Commits on their way.
#[derive(Default)]
struct Ahead {
    /// The transaction that made them and goes on.
    transaction: Option<Box<Transaction>>,
    commits: Vec<PipelinedCommit>,
    events: usize,
}

impl Ahead {
    /// Waits until all are durable and applied. What follows has a new view.
    fn settle(&mut self) -> Result<(), CommitError> {
        self.transaction = None;
        self.events = 0;
        for commit in self.commits.drain(..) {
            commit.wait()?;
        }
        Ok(())
    }
}

/// Where a batch stands in the source.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Part {
    /// In the second pass: the number of events passed by.
    late: u64,
    /// Whether nothing follows in this pass.
    is_last: bool,
    /// Whether more pieces of the batch follow.
    goes_on: bool,
}

impl Loader<'_> {
    /// Loads what earlier runs have not: the rest of the first pass, then relationships that waited.
    fn run(
        &mut self,
        source: &mut dyn Source,
        second: Option<SecondPass>,
        job: &Job,
        observer: &mut dyn Observer,
        cancelled: &AtomicBool,
    ) -> Result<(), LoadError> {
        let second = match second {
            Some(second) => Some(second),
            None => {
                if !self.first_pass(source, job, observer, cancelled)? {
                    return Ok(());
                }
                self.late.begin(source)?
            }
        };
        if let Some(second) = second
            && !self.second_pass(source, second, observer, cancelled)?
        {
            return Ok(());
        }
        self.report.is_complete = true;
        Ok(())
    }

    /// False if it was cancelled.
    fn first_pass(
        &mut self,
        source: &mut dyn Source,
        job: &Job,
        observer: &mut dyn Observer,
        cancelled: &AtomicBool,
    ) -> Result<bool, LoadError> {
        let batches = Batches::begin(source, self.options)?;
        if batches.is_over() && job.state() == Some(State::Complete) {
            return Err(job.complete(&self.options.job));
        }
        if batches.is_over() && !self.late.is_empty() {
            // An earlier run had come to the end of this pass.
            return Ok(true);
        }
        let mut is_done = false;
        batches.for_each(source, &mut |piece| {
            let part = piece.part;
            self.load_batch(&piece.events, part, piece.progress, observer)?;
            let is_cancelled = !part.goes_on && is_cancelled(cancelled);
            is_done = part.is_last && (!is_cancelled || self.late.is_empty());
            Ok(!is_cancelled)
        })?;
        self.ahead.settle()?;
        Ok(is_done)
    }

    /// Loads relationships that had stood before their nodes. False if it was cancelled.
    fn second_pass(
        &mut self,
        source: &mut dyn Source,
        mut second: SecondPass,
        observer: &mut dyn Observer,
        cancelled: &AtomicBool,
    ) -> Result<bool, LoadError> {
        self.defers = false;
        let mut batch = Events::default();
        loop {
            batch.clear();
            while !Size::of(&batch).is_full(self.options)
                && let Some(event) = second.next(source)?
            {
                batch.push(event);
            }
            let part = Part {
                late: second.passed(),
                is_last: second.is_done(),
                goes_on: false,
            };
            self.load_batch(&batch, part, source.progress(), observer)?;
            if part.is_last || is_cancelled(cancelled) {
                return Ok(part.is_last);
            }
        }
    }

    /// Loads the events of one commit, or a piece of them, behind which the source has come so far.
    fn load_batch(
        &mut self,
        events: &Events,
        part: Part,
        progress: Progress,
        observer: &mut dyn Observer,
    ) -> Result<(), LoadError> {
        let mut timed = events.iter().take_while(|_| self.options.history);
        let time = timed.find_map(|event| event.ok()?.time().or(self.options.default_time));
        if let (1, Some(Ok(item))) = (events.len(), events.last())
            && let Kind::Schema(statement) = item.kind()
        {
            let committed = self.load_schema(item, statement, time, part, observer)?;
            self.end_batch(committed, progress, observer);
            return Ok(());
        }
        let is_begun = self.begun.is_some();
        let in_bulk = match is_begun {
            true => self.bulk.is_some(),
            false => self.suits_bulk(events),
        };
        if !is_begun {
            self.was_large = events.len() >= BULK_EVENTS_MIN;
        }
        // Periods are divided at the time of their commit, so each batch of such a history needs a transaction that begins then.
        let is_timed = self.options.history
            && (self.graph.read_latest().valid_instant().is_some()
                || events
                    .iter()
                    .flatten()
                    .any(|item| item.stated().is_some_and(|it| it.valid_from.is_some())));
        if is_timed {
            self.ahead.settle()?;
        }
        let mut bulk = None;
        let writer = if in_bulk {
            let mut loader = self.bulk.take().map_or_else(|| self.graph.bulk(), Ok)?;
            loader.expect(events.len());
            Writer::Bulk(bulk.insert(loader))
        } else {
            // A loader keeps its view from batch to batch, so it ends where a transaction comes between.
            self.end_bulk(observer)?;
            let going_on = self.ahead.transaction.take();
            going_on.map_or_else(|| Writer::begin(self.graph), Writer::Transaction)
        };
        self.ahead.events += events.len();
        let mut batch = Batch::new(writer);
        if let (true, Some(time), Writer::Transaction(transaction)) =
            (is_timed, time, &batch.writer)
        {
            batch.present = Some(transaction.begin_at(time)?);
        }
        (batch.nodes, batch.relationships) = self.begun.take().unwrap_or_default();
        batch.checks_each = !in_bulk && self.is_each_checked(events);
        let filled = self.fill(&mut batch, events, part, observer);
        if part.goes_on {
            if !is_begun && let Writer::Bulk(loader) = &mut batch.writer {
                loader.reserve_times(Size::of(events).times_within(self.options.batch_events));
            }
            self.hold(batch);
            self.bulk = bulk;
            return filled.map(drop);
        }
        let committed = filled.and_then(|waiting| self.commit(batch, time, part, waiting));
        self.bulk = bulk;
        self.end_batch(committed?, progress, observer);
        Ok(())
    }

    /// Whether a batch that begins with some events is loaded in bulk.
    fn suits_bulk(&self, events: &Events) -> bool {
        let events_min = match self.was_large && self.bulk.is_some() {
            true => REST_EVENTS_MIN,
            false => BULK_EVENTS_MIN,
        };
        if !self.options.in_bulk || self.options.history || events.len() < events_min {
            return false;
        }
        let latest = self.graph.read_latest();
        // Where times were stated a value is unique at each of them, which only a transaction can tell.
        let rules = latest.catalog().rules();
        let mut unique = rules.iter().filter(|rule| rule.kind.is_unique());
        if events.only_creates()
            && (latest.valid_instant().is_none() || unique.clone().next().is_none())
        {
            return true;
        }
        self.options.create_ends.is_none()
            && !unique.any(|rule| rule.is_about_relationships())
            && events.only_creates_relationships()
            && (events.only_creates() || self.graph.can_load_times())
    }

    /// Whether a transaction checks each of some events by itself: what is only created no later row of the batch can mend.
    fn is_each_checked(&self, events: &Events) -> bool {
        let latest = self.graph.read_latest();
        let has_demands = !latest.catalog().rules().is_empty() || latest.valid_instant().is_some();
        has_demands && (events.only_creates() || events.only_creates_relationships())
    }

    /// Keeps a batch for its next piece.
    fn hold(&mut self, batch: Batch<'_>) {
        self.begun = Some((batch.nodes, batch.relationships));
        if let Writer::Transaction(transaction) = batch.writer {
            self.ahead.transaction = Some(transaction);
        }
    }

    /// Makes the changes of some events. Gives those that wait for the second pass.
    fn fill(
        &mut self,
        batch: &mut Batch<'_>,
        events: &Events,
        part: Part,
        observer: &mut dyn Observer,
    ) -> Result<Vec<Range<u64>>, LoadError> {
        let first_event = self.events;
        for event in events.iter() {
            if part.late == 0 {
                self.events += 1;
            }
            let reject = match event {
                Err(reject) => reject.clone(),
                Ok(item) => match self.change_as(batch, item) {
                    Ok(()) => {
                        self.digest.add(event);
                        continue;
                    }
                    // It may still be mended, so the checksum leaves it out.
                    Err(BatchError::Late) => {
                        self.late.push(self.events - 1);
                        continue;
                    }
                    Err(BatchError::Rejected(reason)) => rejected(item, reason),
                    Err(BatchError::Graph(error)) => return Err(error.into()),
                },
            };
            self.digest.add(event);
            self.reject(reject, observer)?;
        }
        Ok(match part.late {
            0 => self.late.since(first_event),
            _ => Vec::new(),
        })
    }

    /// Waits for the bulk batch that is on its way, where no other is to follow.
    fn end_bulk(&mut self, observer: &mut dyn Observer) -> Result<(), CommitError> {
        let Some(mut loader) = self.bulk.take() else {
            return Ok(());
        };
        let settled = loader.settle();
        self.tell(loader.take_commits(), observer);
        settled
    }

    fn reject(&mut self, reject: Reject, observer: &mut dyn Observer) -> Result<(), LoadError> {
        self.report.rejects += 1;
        observer
            .reject(&reject)
            .map_err(|source| LoadError::Rejects {
                reject: format!("{}: {}", reject.place, reject.reason),
                source,
            })?;
        let count = self.report.rejects;
        if self.options.rejects_max.is_some_and(|max| count > max) {
            return Err(LoadError::TooManyRejects {
                count,
                reject: Box::new(reject),
            });
        }
        Ok(())
    }

    /// What the next commit says about itself. There is none once another leadership has begun.
    fn info(
        &self,
        time: Option<SystemTime>,
        watermark: Watermark,
    ) -> Result<CommitInfo, CommitError> {
        if let Some(authorizer) = &self.options.authorizer {
            authorizer
                .authorize(&RequiredPrivileges::only(Access::Write))
                .map_err(|refusal| match refusal {
                    Refusal::Undecided(reason) => GraphError::NotCaughtUp { reason },
                    refusal => GraphError::Denied(refusal.to_string().into()),
                })?;
        }
        let now = self.graph.leadership();
        if now.is_some() && now != self.leadership {
            return Err(CommitError::NotLeading);
        }
        if self.salt.get().is_none()
            && let Some(salt) = self.graph.erasable_salt()?
        {
            self.salt.get_or_init(|| salt);
        }
        let first = |text: &str| match self.is_first {
            true => text.to_owned(),
            false => String::new(),
        };
        let watermark = Watermark {
            fingerprint: first(&self.fingerprint),
            origin: first(
                &self
                    .options
                    .origin
                    .as_deref()
                    .map(jobs::place_of)
                    .unwrap_or_default(),
            ),
            events: self.events,
            rejects: self.report.rejects,
            checksum: Some(digest::recorded(
                self.digest.checksum(),
                self.salt.get().copied(),
            )),
            ..watermark
        };
        Ok(CommitInfo {
            actor: self.options.actor.clone(),
            source: Some(self.source_name.clone()),
            activity: Some("import".into()),
            job: Some(JobStep {
                id: self.options.job.clone(),
                sequence: self.sequence + 1,
                watermark: watermark.encode().into(),
            }),
            asserted_time: time,
            ..CommitInfo::default()
        })
    }

    /// The state of the job after a part of the source.
    fn state_after(&self, part: Part) -> State {
        let is_complete = part.is_last && (part.late > 0 || self.late.is_empty());
        match is_complete {
            true => State::Complete,
            false => State::Begun,
        }
    }

    /// Gives the commit, unless the bulk loader tells of it.
    fn commit(
        &mut self,
        batch: Batch<'_>,
        time: Option<SystemTime>,
        part: Part,
        waiting: Vec<Range<u64>>,
    ) -> Result<Option<Committed>, LoadError> {
        let watermark = Watermark {
            waiting,
            late: part.late,
            state: self.state_after(part),
            nodes: batch.nodes,
            relationships: batch.relationships,
            ..Watermark::default()
        };
        let info = self.info(time, watermark)?;
        let committed = if self.options.history {
            let Some((transaction, commit)) = batch.writer.commit_pipelined(info)? else {
                return Ok(None);
            };
            let committed = commit.committed();
            self.ahead.transaction = Some(transaction);
            self.ahead.commits.push(commit);
            if self.ahead.commits.len() >= COMMITS_AHEAD_MAX
                || self.ahead.events >= EVENTS_AHEAD_MAX
            {
                self.ahead.settle()?;
            }
            committed
        } else {
            let Some(committed) = batch.writer.commit(self.graph, info)? else {
                return Ok(None);
            };
            committed
        };
        if time.is_some_and(|time| time != committed.time) {
            self.report.times_moved += 1;
        }
        Ok(Some(committed))
    }

    /// Has the next commit be the next step of the job.
    fn step_on(&mut self) {
        self.is_first = false;
        self.sequence += 1;
    }

    /// Goes on behind a batch that has this commit, or is the bulk loader's.
    fn end_batch(
        &mut self,
        committed: Option<Committed>,
        progress: Progress,
        observer: &mut dyn Observer,
    ) {
        self.step_on();
        self.untold.push_back((self.report, progress));
        let of_bulk = self.bulk.as_mut().map(BulkLoader::take_commits);
        self.tell(of_bulk.into_iter().flatten().chain(committed), observer);
    }

    /// Tells of the commits of the first batches that were not told of.
    fn tell(&mut self, commits: impl IntoIterator<Item = Committed>, observer: &mut dyn Observer) {
        for committed in commits {
            self.report.count_commit(committed);
            for (report, _) in &mut self.untold {
                report.count_commit(committed);
            }
            if let Some((report, progress)) = self.untold.pop_front() {
                observer.progress(&report, progress);
            }
        }
    }
}

/// A change that was not loaded, as the rejects file shows it.
fn rejected(item: ItemRef<'_>, reason: String) -> Reject {
    Reject {
        place: item.place(),
        reason,
        text: item.text().map_or_else(|| describe(item), str::to_owned),
    }
}

fn describe(item: ItemRef<'_>) -> String {
    match (item.kind(), item.ids().next()) {
        (Kind::Node, Some(key)) => format!("node {key}"),
        (Kind::Node, None) => "node".to_owned(),
        (Kind::Relationship(type_name), _) => {
            let [start, end] = item.ends();
            format!("relationship {type_name} from {start} to {end}")
        }
        (Kind::Schema(statement), _) => statement.to_string(),
    }
}
