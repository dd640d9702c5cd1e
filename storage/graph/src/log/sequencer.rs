//! The sequencer: certifies commits, gives them versions and times, and puts them into the log, in
//! one step, so that certification order, version order and log order are the same.
//!
//! A commit is certified against every commit after its view, whether applied or still on its way:
//! [`Recent`] keeps what they wrote for as long as some transaction has an older view. Waiting for
//! the log happens outside of the lock, so one sync of the log serves all that wait.
//!
//! **Time.** The next time is the clock's, or the last one and a microsecond, whichever is later. If that
//! would run ahead of the clock by more than half a second, writes are refused: a clock that jumped must not
//! be followed for ever. Instants that reads were answered for are times of the log too ([`super::marks`]).

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use retrograph_ledger::Hash;

use super::commit::{CommitHeader, CommitInfo, Committed};
use super::effect::EffectHasher;
use super::entry::{ENTRY_BYTES_MAX, Entry, EntryId, Grant, StagedCommit};
use super::leadership::{End, Leader};
use super::replica::Replica;
use super::replicate::{Lost, Pending, Room};
use super::stage::Stage;
use crate::clock::Clock;
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{SystemTime, Version};
use crate::store::rows::meta::AppliedRow;
use crate::transaction::footprint::{Footprint, ReadRanges, Recent, WriteKeys};
use crate::transaction::retry_queue::{Attempts, IsOver};

/// How far the time of an entry may run ahead of the clock.
const AHEAD_MICROSECONDS_MAX: i64 = 500_000;

/// The most memory that the keys of recent commits may take. Beyond it, those of the oldest commits are merged into ranges.
pub(crate) const RECENT_BYTES_MAX: usize = 128 << 20;

/// The room that an entry has for what is not counted: formats, lengths, numbers, a salt.
pub(crate) const ENTRY_OVERHEAD_BYTES: usize = 96;

/// The most effects in a part.
const PART_BYTES_MAX: usize = ENTRY_BYTES_MAX - ENTRY_OVERHEAD_BYTES;

/// What a leadership has certified and proposed, in the order of the log.
pub(crate) struct Order {
    /// The number of the last entry proposed.
    last_entry: u64,
    last_version: Version,
    /// No entry gets a time at or below it: that of the last entry, or the least there is.
    pub last_time: SystemTime,
    /// Whether some commit has a time of this database's own.
    is_observed: bool,
    recent: VecDeque<Recent>,
    recent_bytes: usize,
    /// The last commit whose keys are no longer known one by one.
    merged_to: Version,
    /// Ranges that have the keys of the commits up to that one, as far as a transaction may need them.
    merged: Footprint,
    /// The staged transactions whose pieces the members keep.
    pub(super) stages: HashSet<u64>,
    /// The version of the last redaction that removes values. A transaction with an earlier view could write a removed value again.
    last_redaction: Version,
    /// The view of each transaction, ascending.
    views: VecDeque<Version>,
    /// The versions of the tokens of commits on their way.
    outcomes: HashMap<[u8; 16], Committed>,
}

/// A transaction ready to be committed.
pub(crate) struct Proposal {
    /// The leadership under which it was begun.
    pub leader: Arc<Leader>,
    pub view: Version,
    /// Versions after the view that the same transaction made, ascending.
    pub ahead: Vec<Version>,
    pub info: CommitInfo,
    pub footprint: Arc<ReadRanges>,
    pub keys: Arc<WriteKeys>,
    pub body: Body,
    /// The salt of its hashes, if it has any.
    pub salt: Option<[u8; 32]>,
    pub effect_count: u64,
    pub effects_root: Hash,
}

impl Proposal {
    pub const fn is_staged(&self) -> bool {
        matches!(self.body, Body::Staged(_))
    }
}

/// What an entry carries beside its header.
pub(crate) enum Body {
    Effects(Vec<u8>),
    /// Effects that go ahead of the entry.
    Staged(Box<Stage>),
    /// The plan of a bulk batch.
    Ingest {
        periods: Vec<u8>,
        plan: Vec<u8>,
        /// What the files hold, if other members need them.
        contents: Vec<u8>,
    },
    Redaction {
        secret: [u8; 32],
        record: Vec<u8>,
        removes_values: bool,
    },
}

impl Body {
    /// Gives the effects of a transaction to a hasher.
    pub fn hash(&self, hasher: &mut EffectHasher, is_over: IsOver<'_>) -> Result<(), GraphError> {
        match self {
            Self::Effects(effects) => hasher.push_bytes(effects)?,
            Self::Staged(stage) => {
                hasher.push_bytes(&stage.effects)?;
                for chunk in stage.chunks.iter() {
                    stage.progress.check(is_over)?;
                    hasher.push_bytes(&chunk?)?;
                }
            }
            Self::Ingest { .. } | Self::Redaction { .. } => {}
        }
        Ok(())
    }

    /// About how many bytes its entries take.
    fn len(&self) -> usize {
        let bytes = match self {
            Self::Effects(bytes) | Self::Redaction { record: bytes, .. } => bytes.len(),
            Self::Staged(stage) => stage.effects.len(),
            Self::Ingest {
                periods,
                plan,
                contents,
            } => periods.len() + plan.len() + contents.len(),
        };
        bytes + ENTRY_OVERHEAD_BYTES
    }
}

impl Leader {
    /// Notes a transaction with the latest view.
    pub fn enter(&self) -> Version {
        let mut order = self.order.lock();
        let view = self.replica.latest();
        let at = order.views.partition_point(|other| *other <= view);
        order.views.insert(at, view);
        view
    }

    /// Forgets a transaction.
    pub fn leave(&self, view: Version) {
        let mut order = self.order.lock();
        if let Ok(at) = order.views.binary_search(&view) {
            order.views.remove(at);
        }
    }

    /// The version of the last commit, on its way or applied.
    pub fn last_version(&self) -> Version {
        self.order.lock().last_version
    }

    /// The commits after the view of a transaction, on their way or applied; `None` unless each of their keys is known.
    pub fn commits_after(&self, view: Version) -> Option<Vec<Recent>> {
        let order = self.order.lock();
        let are_listed =
            view >= order.merged_to && order.after(view).all(|it| it.keys.are_listed());
        are_listed.then(|| order.after(view).cloned().collect())
    }

    /// Fails if a redaction has removed values since a view.
    pub fn check_redactions(&self, view: Version) -> Result<(), CommitError> {
        self.order.lock().check_redactions(view)
    }

    /// Certifies a transaction and puts it into the log; waits until it is applied.
    pub fn commit(&self, graph: &Graph, proposal: Proposal) -> Result<Committed, CommitError> {
        let token = proposal.info.token;
        let _sent = self.send_ahead(graph, &proposal, &|| false)?;
        let sequenced = self.sequence(graph, proposal, self.versions.read())?;
        self.finish(graph, token.as_ref(), sequenced)
    }

    /// The same for what has to know its version before. Other commits wait while it is made.
    pub fn commit_as_next(
        &self,
        graph: &Graph,
        make: impl FnOnce(Version) -> Result<Proposal, GraphError>,
    ) -> Result<Committed, CommitError> {
        let versions = self.versions.write();
        let proposal = make(self.last_version().next())?;
        let token = proposal.info.token;
        let sequenced = self.sequence(graph, proposal, versions)?;
        self.finish(graph, token.as_ref(), sequenced)
    }

    /// Certifies a transaction and puts it into the log; then lets go of the [versions](Leader::versions).
    fn sequence<Guard>(
        &self,
        graph: &Graph,
        proposal: Proposal,
        _versions: Guard,
    ) -> Result<Sequenced, CommitError> {
        let room = self.reserve(proposal.body.len(), &|| false)?;
        self.order.lock().sequence(graph, proposal, room)
    }

    /// The same for one of several attempts: those before it in the line go first, and if it loses it takes a
    /// place there.
    pub fn commit_in_line(
        &self,
        graph: &Graph,
        proposal: Proposal,
        attempts: &mut Attempts,
        is_over: IsOver<'_>,
    ) -> Result<Committed, CommitError> {
        let token = proposal.info.token;
        if proposal.is_staged() {
            // From here on, whoever would change what it has read waits for it.
            let mut order = self.order.lock();
            (order.admit(graph, &proposal)).inspect_err(|error| attempts.lost(&proposal, error))?;
            attempts.stand(&proposal);
        }
        let _sent = self.send_ahead(graph, &proposal, is_over)?;
        let sequenced = loop {
            // Kept for this turn only: those who go first need room too.
            let versions = self.versions.read();
            let room = self.reserve(proposal.body.len(), is_over)?;
            {
                let mut order = self.order.lock();
                self.check_commit(graph, proposal.view)?;
                if order.outcome(&self.replica, token.as_ref())?.is_none()
                    && let Err(error) = order.certify(&proposal)
                {
                    // Under the lock: from here on nobody behind it commits what it has read.
                    attempts.lost(&proposal, &error);
                    return Err(error);
                }
                if attempts.is_in_turn(&proposal) {
                    break order.sequence(graph, proposal, room)?;
                }
                attempts.stand(&proposal);
            }
            drop((room, versions));
            if !attempts.wait_to_commit(is_over) {
                return Err(CommitError::Conflict {
                    version: proposal.view,
                    what: "what an older transaction is about to commit".to_owned(),
                });
            }
        };
        attempts.was_repetition = matches!(sequenced, Sequenced::Before(_));
        self.finish(graph, token.as_ref(), sequenced)
    }

    /// Waits until what was put into the log is applied.
    fn finish(
        &self,
        graph: &Graph,
        token: Option<&[u8; 16]>,
        sequenced: Sequenced,
    ) -> Result<Committed, CommitError> {
        match sequenced {
            Sequenced::Before(committed) => {
                let is_applied = self.wait_for(committed.version, &|| false);
                // Once the leadership is over, only the rows know whose version it became.
                if is_applied || self.replica.applied_outcome(token)? == Some(committed) {
                    return Ok(committed);
                }
                let reason = self.failure();
                let reason =
                    reason.unwrap_or_else(|| "this member stopped leading the graph".to_owned());
                self.find_out(graph, committed.version, reason)?;
                Ok(committed)
            }
            Sequenced::Now(committed, pending) => {
                let settled = self.settle(pending);
                if let Some(token) = token {
                    self.order.lock().outcomes.remove(token);
                }
                match settled {
                    Err(CommitError::OutcomeUnknown { reason }) => {
                        self.find_out(graph, committed.version, reason)?;
                    }
                    settled => settled?,
                }
                Ok(committed)
            }
        }
    }

    /// Certifies a commit of a transaction that goes on, and puts it into the log. It takes effect
    /// when [`settle`](Leader::settle) returns.
    pub fn commit_pipelined(
        &self,
        graph: &Graph,
        proposal: Proposal,
    ) -> Result<(Committed, Box<dyn Pending>), CommitError> {
        let _sent = self.send_ahead(graph, &proposal, &|| false)?;
        match self.sequence(graph, proposal, self.versions.read())? {
            Sequenced::Now(committed, pending) => Ok((committed, pending)),
            Sequenced::Before(committed) => Err(CommitError::Conflict {
                version: committed.version,
                what: "the idempotency token of this commit".to_owned(),
            }),
        }
    }

    /// Waits until an entry is durable and applied. If it is not, neither is what follows it, so the
    /// leadership is over.
    pub fn settle(&self, pending: Box<dyn Pending>) -> Result<(), CommitError> {
        let Err(error) = pending.wait() else {
            return Ok(());
        };
        let (end, error) = match error {
            Lost::NotCommitted => (End::Resigned(None), CommitError::NotLeading),
            Lost::Unknown { reason } => (
                End::Failed(reason.clone()),
                CommitError::OutcomeUnknown { reason },
            ),
        };
        self.end(&mut self.order.lock(), end);
        Err(error)
    }

    /// Puts an entry into the log on which no commit depends, nor it on any, so that it is not certified; waits until
    /// it is applied. `bytes` are those beyond what a small entry has.
    pub fn put_alone(
        &self,
        graph: &Graph,
        entry: &Entry<'_>,
        bytes: usize,
    ) -> Result<(), CommitError> {
        let room = self.reserve(ENTRY_OVERHEAD_BYTES + bytes, &|| false)?;
        let pending = {
            // Under the lock, so that it does not come between the parts of a large transaction.
            let mut order = self.order.lock();
            self.check_commit(graph, order.last_version)?;
            order.propose(self, entry, Some(room))?
        };
        self.settle(pending)
    }
}

enum Sequenced {
    /// A commit with the same idempotency token took place.
    Before(Committed),
    Now(Committed, Box<dyn Pending>),
}

impl Order {
    /// The order of a new leadership, which goes on behind what is applied, and behind the time up to which
    /// an older program said that history is final.
    pub fn new(applied: &AppliedRow, closed: Option<SystemTime>) -> Self {
        Self {
            last_entry: applied.entry.number,
            last_version: applied.version,
            last_time: closed.map_or(applied.time, |closed| closed.max(applied.time)),
            is_observed: applied.observed,
            recent: VecDeque::new(),
            recent_bytes: 0,
            merged_to: Version(0),
            merged: Footprint::default(),
            stages: HashSet::new(),
            last_redaction: Version(0),
            views: VecDeque::new(),
            outcomes: HashMap::new(),
        }
    }

    /// Forgets what nobody is certified against any more.
    pub fn clear(&mut self) {
        self.recent = VecDeque::new();
        self.recent_bytes = 0;
        self.merged = Footprint::default();
    }

    /// Checks that a transaction could commit now. Returns false if a commit with its idempotency token has taken place.
    pub(super) fn admit(
        &mut self,
        graph: &Graph,
        proposal: &Proposal,
    ) -> Result<bool, CommitError> {
        let (leader, token) = (&proposal.leader, proposal.info.token.as_ref());
        leader.check_commit(graph, proposal.view)?;
        match self.outcome(&leader.replica, token)? {
            Some(_) => Ok(false),
            None => self.certify(proposal).map(|()| true),
        }
    }

    fn check_redactions(&self, view: Version) -> Result<(), CommitError> {
        match view < self.last_redaction {
            true => Err(Self::lost_to_redaction(self.last_redaction)),
            false => Ok(()),
        }
    }

    fn lost_to_redaction(version: Version) -> CommitError {
        let what = "the values that an erasure has removed".to_owned();
        CommitError::Conflict { version, what }
    }

    /// Fails if a redaction has dropped the pieces of a staged transaction.
    pub(super) fn check_stage(&self, stage: u64) -> Result<(), CommitError> {
        match self.stages.contains(&stage) {
            true => Ok(()),
            false => Err(Self::lost_to_redaction(self.last_version)),
        }
    }

    /// Puts an entry into the log, behind the last one of this leadership.
    pub fn propose(
        &mut self,
        leader: &Leader,
        entry: &Entry<'_>,
        room: Option<Room>,
    ) -> Result<Box<dyn Pending>, CommitError> {
        let id = EntryId {
            leadership: leader.number,
            number: self.last_entry + 1,
        };
        let proposed = leader.log.propose(entry.encode(Some(id)), room);
        let pending = proposed.map_err(|refusal| leader.refused(self, refusal))?;
        self.last_entry = id.number;
        Ok(pending)
    }

    /// What became of a commit with an idempotency token, if there was one.
    fn outcome(
        &self,
        replica: &Replica,
        token: Option<&[u8; 16]>,
    ) -> Result<Option<Committed>, CommitError> {
        let Some(token) = token else {
            return Ok(None);
        };
        if let Some(committed) = self.outcomes.get(token) {
            return Ok(Some(*committed));
        }
        Ok(replica.applied_outcome(Some(token))?)
    }

    /// The recent commits after a view, ascending.
    fn after(&self, view: Version) -> impl DoubleEndedIterator<Item = &Recent> {
        let first = self.recent.partition_point(|recent| recent.version <= view);
        self.recent.range(first..)
    }

    /// Whether nothing that a transaction read has changed since its view. If something has, the error names
    /// the last commit that did it, on its way or not: whoever runs again has to see that one.
    fn certify(&mut self, proposal: &Proposal) -> Result<(), CommitError> {
        // A bulk batch only creates elements.
        if !matches!(proposal.body, Body::Ingest { .. }) {
            self.check_redactions(proposal.view)?;
        }
        for recent in self.after(proposal.view).rev() {
            if proposal.ahead.binary_search(&recent.version).is_ok() {
                continue;
            }
            if let Some(what) = recent.keys.conflict(proposal.footprint.get()) {
                return Err(CommitError::Conflict {
                    version: recent.version,
                    what,
                });
            }
        }
        if proposal.view < self.merged_to {
            self.merged.coalesce();
            if let Some(what) = self.merged.conflict(proposal.footprint.get()) {
                let version = self.merged_to;
                return Err(CommitError::Conflict { version, what });
            }
        }
        Ok(())
    }

    fn sequence(
        &mut self,
        graph: &Graph,
        proposal: Proposal,
        room: Room,
    ) -> Result<Sequenced, CommitError> {
        let leader = Arc::clone(&proposal.leader);
        leader.check_commit(graph, proposal.view)?;
        if let Some(committed) = self.outcome(&leader.replica, proposal.info.token.as_ref())? {
            return Ok(Sequenced::Before(committed));
        }
        let is_redaction = matches!(proposal.body, Body::Redaction { .. });
        let freeze = graph.options.freeze.as_ref().filter(|_| !is_redaction);
        if let Some(reason) = freeze.and_then(|freeze| freeze()) {
            return Err(CommitError::Refused { reason });
        }
        self.certify(&proposal)?;
        if let Body::Staged(stage) = &proposal.body {
            self.check_stage(stage.progress.number)?;
        }
        let clock = graph.options.clock.as_ref();
        let (time, asserted) = match proposal.info.asserted_time {
            None => (self.next_time(clock)?, false),
            Some(_) if self.is_observed => return Err(CommitError::AssertedTooLate),
            Some(time) => {
                let least = SystemTime(self.last_time.0.saturating_add(1));
                (time.min(clock.now()).max(least), true)
            }
        };
        let version = self.last_version.next();
        let token = proposal.info.token;
        let header = CommitHeader::new(
            version,
            time,
            asserted,
            proposal.info,
            proposal.effect_count,
            proposal.effects_root,
        )
        .encode();
        let grants = leader.take_ungranted();
        let (header_bytes, grant_bytes) = (header.len(), grants.iter().map(Grant::bytes_max).sum());
        let plan_bytes = match &proposal.body {
            Body::Effects(_) | Body::Redaction { .. } => 0,
            Body::Staged(stage) => stage.effects.len(),
            Body::Ingest { periods, plan, .. } => periods.len() + plan.len(),
        };
        let taken = [ENTRY_OVERHEAD_BYTES, header_bytes, grant_bytes, plan_bytes];
        let Some(left) = ENTRY_BYTES_MAX.checked_sub(taken.iter().sum()) else {
            leader.put_back(grants);
            let limit = ENTRY_BYTES_MAX;
            return Err(GraphError::TransactionTooLarge { limit }.into());
        };
        let salt = proposal.salt.filter(|_| leader.is_keyless());
        let pending = match &proposal.body {
            Body::Effects(effects) => {
                let (parts, effects) = self.propose_parts(&leader, effects, left)?;
                let entry = Entry::Commit {
                    header: &header,
                    parts,
                    grants,
                    effects,
                    salt,
                };
                self.propose(&leader, &entry, Some(room))?
            }
            Body::Staged(stage) => {
                let entry = Entry::StagedCommit(StagedCommit {
                    header: &header,
                    stage: stage.progress.number,
                    chunks: stage.chunks.len() as u32,
                    grants,
                    effects: &stage.effects,
                    salt,
                });
                let pending = self.propose(&leader, &entry, Some(room))?;
                self.stages.remove(&stage.progress.number);
                pending
            }
            Body::Ingest {
                periods,
                plan,
                contents,
            } => {
                self.propose_parts(&leader, contents, 0)?;
                let entry = Entry::Ingest {
                    header: &header,
                    grants,
                    periods,
                    plan,
                    salt,
                };
                self.propose(&leader, &entry, Some(room))?
            }
            Body::Redaction {
                secret,
                record,
                removes_values,
            } => {
                let entry = Entry::Redaction {
                    header: &header,
                    secret: *secret,
                    record: self.propose_parts(&leader, record, left)?.1,
                };
                leader.put_back(grants);
                let pending = self.propose(&leader, &entry, Some(room))?;
                self.stages.clear();
                if *removes_values {
                    self.last_redaction = version;
                    leader.give_up_key();
                }
                pending
            }
        };
        let committed = Committed { version, time };
        self.last_version = version;
        self.last_time = time;
        self.is_observed |= !asserted;
        if let Some(token) = token {
            self.outcomes.insert(token, committed);
        }
        self.recent_bytes += proposal.keys.size();
        self.recent.push_back(Recent {
            version,
            keys: proposal.keys,
        });
        self.forget(leader.replica.latest());
        Ok(Sequenced::Now(committed, pending))
    }

    fn next_time(&self, clock: &dyn Clock) -> Result<SystemTime, CommitError> {
        let now = clock.now();
        let last = self.last_time;
        let next = now.max(SystemTime(last.0.saturating_add(1)));
        if next.0.saturating_sub(now.0) > AHEAD_MICROSECONDS_MAX {
            return Err(CommitError::Clock { now, last });
        }
        Ok(next)
    }

    /// Forgets recent commits that no transaction can conflict with any more, and merges the keys of the oldest ones
    /// if they take too much memory.
    fn forget(&mut self, applied: Version) {
        let oldest_view = self.views.front().copied().unwrap_or(applied);
        let keep_after = oldest_view.min(applied);
        if (Version(1)..=keep_after).contains(&self.merged_to) {
            (self.merged, self.merged_to) = (Footprint::default(), Version(0));
        }
        while let Some(recent) = self.recent.front() {
            let is_needed = recent.version > keep_after;
            if is_needed && (self.recent_bytes <= RECENT_BYTES_MAX || recent.version > applied) {
                break;
            }
            if is_needed {
                self.merged_to = recent.version;
                recent.keys.add_to(&mut self.merged);
            }
            self.recent_bytes -= recent.keys.size();
            self.recent.pop_front();
        }
    }

    /// Proposes what does not fit into the commit's entry, in parts before it. Returns how many parts there are, and
    /// what is left for the entry.
    fn propose_parts<'a>(
        &mut self,
        leader: &Leader,
        bytes: &'a [u8],
        left: usize,
    ) -> Result<(u32, &'a [u8]), CommitError> {
        let mut rest = bytes;
        let mut parts = 0;
        while rest.len() > left {
            let (bytes, after) = rest.split_at(rest.len().min(PART_BYTES_MAX));
            let part = Entry::Part {
                number: parts,
                bytes,
            };
            // Nobody waits for a part: the commit behind it is applied after it.
            drop(self.propose(leader, &part, None)?);
            parts += 1;
            rest = after;
        }
        Ok((parts, rest))
    }
}
