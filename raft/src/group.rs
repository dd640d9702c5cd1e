//! The replication of a group among its members, on openraft.
//!
//! ```text
//! graph ──propose──▶ [proposals] ──▶ openraft ──▶ [log] ──▶ the member's one log store
//!   ▲                                  │    └──▶ [network] ──▶ the other members
//!   └──────apply, lead, resign─────────┴──▶ [machine]
//! ```
//!
//! **Leading.** Once this member is elected, it puts a blank entry into the log. When that is applied, so is
//! everything that earlier leaderships put there, and a majority follows: only then the state machine is told to
//! lead, and gets the log to write to. It is told to stop when another leader is seen, when the majority has been
//! silent, or when an entry was refused; if this member is still the elected one, it begins anew.
//!
//! **Restart.** A leader that restarts is a follower until it is elected in a later term, so no two openings
//! share a term and a member.
//!
//! **Older logs.** A log written by [`SingleMember`](crate::SingleMember) opens as a group of that one member.

mod confirmation;
mod failure;
mod image;
mod leadership;
mod log;
mod machine;
mod membership;
mod network;
mod pace;
mod proposals;
mod reads;
mod recent;
mod sleep;
#[cfg(test)]
mod tests;
mod transfer;
mod types;

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use openraft::base::BoxFuture;
use openraft::{Config, Instant, Raft, SnapshotPolicy};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::replicate::Replicate;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

pub use self::membership::{ChangeError, FoundError};
pub use self::reads::ReadError;
pub use self::transfer::{Pause, TransferError};

use self::confirmation::Confirmation;
use self::failure::Failure;
use self::image::Incoming;
use self::leadership::Leading;
use self::log::GroupRows;
use self::machine::{Machine, State};
use self::network::{Network, Receiver};
use self::proposals::Proposals;
use self::types::{StoredMembership, Types};
use crate::driver::OpenError;
use crate::replication::{Leadership, PurgeError, ReplicatedMachine, StopCause};
use crate::store::LogStore;
use crate::transport::{Request, Response, Transport};
use crate::types::{GroupId, LogIndex, MemberId};

/// The bounds and times of a group.
#[derive(Debug, Clone)]
pub struct GroupOptions {
    /// After how long a silence of the leader a member wants to lead: a random time from here…
    pub election_min: Duration,
    /// …to here.
    pub election_max: Duration,
    /// How often the leader says that it leads.
    pub heartbeat: Duration,
    /// How long the answer of another member may take.
    pub patience: Duration,
    /// The largest entry.
    pub entry_bytes_max: usize,
    /// How many bytes of entries may wait to be committed and applied.
    pub queued_bytes_max: usize,
    /// How many entries a leader keeps at most for a member that is behind. One that is further behind gets an
    /// image.
    pub kept_entries_max: u64,
    /// About how many bytes these may take.
    pub kept_bytes_max: u64,
    /// How much of an image is sent at once.
    pub chunk_bytes: usize,
}

impl Default for GroupOptions {
    fn default() -> Self {
        GroupOptions {
            election_min: Duration::from_millis(500),
            election_max: Duration::from_millis(800),
            heartbeat: Duration::from_millis(150),
            patience: Duration::from_secs(2),
            entry_bytes_max: 4 << 20,
            queued_bytes_max: 64 << 20,
            kept_entries_max: 100_000,
            kept_bytes_max: 1 << 30,
            chunk_bytes: 1 << 20,
        }
    }
}

impl GroupOptions {
    fn config(&self, group: GroupId) -> Result<Config, OpenError> {
        let milliseconds = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        let config = Config {
            cluster_name: format!("group {group}"),
            election_timeout_min: milliseconds(self.election_min),
            election_timeout_max: milliseconds(self.election_max),
            heartbeat_interval: milliseconds(self.heartbeat),
            // Whoever flushes the state says when, and what of the log may go.
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: u64::MAX,
            enable_pre_vote: Some(true),
            enable_leader_restore: Some(false),
            // A member that was let go from a group removes its log, and may be brought in again. One that has lost
            // entries in another way is refused by its stamp.
            allow_log_reversion: Some(true),
            ..Config::default()
        };
        config.validate().map_err(|error| OpenError::Options {
            group,
            reason: error.to_string(),
        })
    }
}

/// The replication of a group on this member.
///
/// It is to be [closed](Self::close) before the log store is.
pub struct ReplicatedGroup {
    raft: Raft<Types, Machine>,
    state: Arc<State>,
    proposals: Arc<Proposals>,
    failure: Arc<Failure>,
    receiver: Receiver,
    /// Those who wait for each leader. A former leader that does not answer must not delay the questions to its successor.
    confirmations: parking_lot::Mutex<BTreeMap<MemberId, Confirmation>>,
    network: Network,
    member: MemberId,
    options: GroupOptions,
    runtime: Handle,
    leading: parking_lot::Mutex<Option<JoinHandle<()>>>,
}

impl ReplicatedGroup {
    /// Opens a group. Images lie in `directory`, which belongs to it alone and should be on the volume of the
    /// state.
    ///
    /// A group that is new on this member does nothing until it is [founded](Self::found), or another member
    /// brings it into its own.
    ///
    /// # Errors
    /// The log cannot be read, is another member's, or does not belong to the state.
    pub fn open(
        log: Arc<LogStore>,
        group: GroupId,
        member: MemberId,
        machine: Arc<dyn ReplicatedMachine>,
        directory: PathBuf,
        transport: Arc<dyn Transport>,
        options: GroupOptions,
    ) -> BoxFuture<'static, Result<Self, OpenError>> {
        // Behind a box, openraft is compiled once with this crate, and not again with each that waits for this.
        let opening = Self::opened(log, group, member, machine, directory, transport, options);
        Box::pin(opening)
    }

    async fn opened(
        log: Arc<LogStore>,
        group: GroupId,
        member: MemberId,
        machine: Arc<dyn ReplicatedMachine>,
        directory: PathBuf,
        transport: Arc<dyn Transport>,
        options: GroupOptions,
    ) -> Result<Self, OpenError> {
        let config = options.config(group)?;
        empty(&directory).map_err(|source| OpenError::Images {
            path: directory.clone(),
            source,
        })?;
        let closed = log.begin_stamps().and_then(|()| log.read_closed(group));
        let closed = closed.map_err(|source| OpenError::Log { group, source })?;
        let failure = Arc::<Failure>::default();
        let (proposals, queued) = Proposals::new(
            options.queued_bytes_max,
            options.entry_bytes_max,
            closed.map(SystemTime),
            Arc::clone(&failure),
        );
        let rows = GroupRows::open(log, group, Arc::clone(&failure));
        let rows = rows.map_err(|source| OpenError::Log { group, source })?;
        let state = State::open(machine, rows.clone(), member, directory.clone()).await?;
        let state = Arc::new(state);
        let network = Network {
            transport,
            rows: rows.clone(),
            member,
            awaited: Arc::default(),
            patience: options.patience,
            beat_patience: options.election_min,
            closed: Arc::default(),
            chunk_bytes: options.chunk_bytes,
            moved: Arc::default(),
            sleep: Arc::default(),
        };
        let machine = Machine(Arc::clone(&state));
        let raft = Raft::new(member.0, Arc::new(config), network.clone(), rows, machine).await;
        let raft = raft.map_err(|fatal| OpenError::Stopped {
            group,
            source: failure.set(StopCause::Replication {
                reason: fatal.to_string(),
            }),
        })?;
        // The members and the vote are read from openraft's metrics, which are empty until its task has started. The
        // task publishes them before it answers the first request. If it has failed, the next use of the group says so.
        let _ = raft.with_raft_state(|_| ()).await;
        network.sleep.connect(raft.clone(), options.election_min);
        tokio::spawn(proposals::hand_on(
            Arc::downgrade(&proposals),
            queued,
            raft.clone(),
            Arc::clone(&network.sleep),
            network.rows.commits(),
        ));
        let leading = Leading {
            raft: raft.clone(),
            state: Arc::clone(&state),
            proposals: Arc::clone(&proposals),
            failure: Arc::clone(&failure),
            sleep: Arc::clone(&network.sleep),
            member,
            options: options.clone(),
        };
        Ok(ReplicatedGroup {
            receiver: Receiver {
                raft: raft.clone(),
                incoming: Arc::new(Incoming::new(directory.join("incoming"))),
                confirmation: Confirmation::default(),
                network: network.clone(),
            },
            confirmations: parking_lot::Mutex::default(),
            network,
            raft,
            state,
            proposals,
            failure,
            member,
            options,
            runtime: Handle::current(),
            leading: parking_lot::Mutex::new(Some(tokio::spawn(leading.run()))),
        })
    }

    /// Answers a request of another member.
    pub async fn answer(&self, request: Request) -> Response {
        self.receiver.answer(request).await
    }

    fn membership(&self) -> Arc<StoredMembership> {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        Arc::clone(&metrics.membership_config)
    }

    /// The log to write to while this member leads. The state machine gets it too, when it is told to lead.
    pub fn log(&self) -> Arc<dyn Replicate> {
        Arc::<Proposals>::clone(&self.proposals)
    }

    /// The leadership under which proposals are taken now, if this member leads.
    pub fn leadership(&self) -> Option<Leadership> {
        self.proposals.leadership()
    }

    /// Ends the leadership of the state machine. It begins another one if this member is still the elected leader.
    pub fn lead_anew(&self) {
        self.proposals.give_up();
    }

    /// Who leads the group, as far as this member knows.
    pub fn leader(&self) -> Option<MemberId> {
        let metrics = self.raft.server_metrics();
        let leader = metrics.borrow_watched().current_leader;
        leader.map(MemberId)
    }

    /// Why nothing more is accepted and applied, if the log or the state has failed.
    pub fn failure(&self) -> Option<Arc<StopCause>> {
        let failure = self.failure.get();
        failure.filter(|cause| !matches!(**cause, StopCause::Closed))
    }

    /// The last entry applied on this member.
    pub fn applied_index(&self) -> LogIndex {
        self.state.last().index
    }

    /// Entries of the log that are not applied yet on this member.
    pub fn unapplied_entries(&self) -> u64 {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        // Not by the state, which answers only between entries.
        let applied = types::position(metrics.last_applied).index;
        let last = metrics.last_log_index;
        last.map_or(0, |last| (last + 1).saturating_sub(applied.0))
    }

    /// How many entries each member lacks that has answered lately; `None` if this member does not lead.
    pub fn lacking(&self) -> Option<BTreeMap<MemberId, u64>> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let last = metrics.last_log_index.map_or(0, |last| last + 1);
        let members = metrics.replication.as_ref()?.iter();
        let answered = metrics.heartbeat.as_ref()?;
        let window = 2 * self.options.election_max;
        // Who agreed to sleep was there, if that was under this leadership: then it has acknowledged entries.
        let has_slept = self.network.sleep.slept_within(window);
        let is_there = |member: &u64, has_entries: bool| {
            let at = answered.get(member).copied().flatten();
            let has_agreed =
                has_slept && has_entries && !self.network.sleep.is_absent(MemberId(*member));
            has_agreed || at.is_some_and(|at| at.elapsed() < window)
        };
        let lacking = members
            .filter(|(member, matched)| is_there(member, matched.is_some()))
            .map(|(member, matched)| {
                let matched = types::position(*matched).index;
                (MemberId(*member), last.saturating_sub(matched.0))
            });
        Some(lacking.collect())
    }

    /// Whether this member leads, and no other can have been elected yet: a majority has answered it so lately that
    /// they give no votes.
    pub fn is_unrivalled(&self) -> bool {
        // During a transfer the others vote at once.
        if self.leadership().is_none() || self.proposals.is_held() {
            return false;
        }
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let answered = metrics.last_quorum_acked;
        answered.is_some_and(|at| at.elapsed() < self.options.election_min)
    }

    /// The last entry that the log has let go.
    pub fn purged_index(&self) -> LogIndex {
        let metrics = self.raft.metrics();
        let purged = metrics.borrow_watched().purged;
        types::position(purged).index
    }

    /// Lets the log up to and including `index` go, as far as no member that is behind needs it.
    ///
    /// For the scheduler of the state machine to call once the state is durable up to there; what it has not
    /// flushed must stay in the log. It is done in the background.
    ///
    /// # Errors
    /// If the entry is not applied, or the log cannot be read.
    pub fn purge_to(&self, index: LogIndex) -> Result<(), PurgeError> {
        let applied = self.applied_index();
        if index > applied {
            return Err(PurgeError::NotApplied { index, applied });
        }
        let metrics = self.raft.metrics();
        let matched = metrics
            .borrow_watched()
            .replication
            .as_ref()
            .map(|members| {
                let matched = members.values().map(|last| types::position(*last).index);
                matched.min().unwrap_or(index)
            });
        let kept_for = matched.unwrap_or(index);
        let least = LogIndex(index.0.saturating_sub(self.options.kept_entries_max));
        let kept = self.state.start_of_last(index, self.options.kept_bytes_max);
        let before_kept = kept.map_err(PurgeError::Log)?.0.saturating_sub(1);
        let least = least.max(LogIndex(before_kept));
        let Some(last) = index.min(kept_for.max(least)).0.checked_sub(1) else {
            return Ok(());
        };
        let raft = self.raft.clone();
        self.runtime.spawn(async move {
            // What is purged has to be in a snapshot, and that is what the flushed state is.
            if raft.trigger().snapshot().await.is_ok() {
                let in_snapshot = |metrics: &openraft::RaftMetrics<Types>| {
                    metrics
                        .snapshot
                        .is_some_and(|snapshot| snapshot.index >= last)
                };
                let waited = raft.wait(Some(SNAPSHOT_PATIENCE));
                if waited.metrics(in_snapshot, "the snapshot").await.is_ok() {
                    // If it fails, it is repeated after the next flush.
                    let _ = raft.trigger().purge_log(last).await;
                }
            }
        });
        Ok(())
    }

    /// Takes no more proposals, waits for those on their way as long as another member would wait for a leader,
    /// and leaves the group until it is opened again.
    pub async fn close(&self) {
        self.failure.set(StopCause::Closed);
        let deadline = tokio::time::Instant::now() + self.options.election_max;
        while self.proposals.waiting() > 0 && tokio::time::Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        self.network.close();
        // Either only fails if its task panicked, and then it has ended too.
        let _ = self.raft.shutdown().await;
        let leading = self.leading.lock().take();
        if let Some(leading) = leading {
            let _ = leading.await;
        }
    }
}

impl Drop for ReplicatedGroup {
    fn drop(&mut self) {
        if self.leading.lock().is_some() {
            self.failure.set(StopCause::Closed);
            self.network.close();
            let raft = self.raft.clone();
            self.runtime.spawn(async move { raft.shutdown().await });
        }
    }
}

/// How long openraft may take to note that the state is durable.
const SNAPSHOT_PATIENCE: Duration = Duration::from_secs(60);

/// Makes a directory, or removes what is in it.
fn empty(directory: &PathBuf) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            // What was received is used again.
            true if entry.file_name() == "incoming" => {}
            true => fs::remove_dir_all(entry.path())?,
            false => fs::remove_file(entry.path())?,
        }
    }
    Ok(())
}
