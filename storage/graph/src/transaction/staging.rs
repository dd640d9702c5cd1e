//! When a transaction is staged, and what others can learn of one that is.
//!
//! A transaction whose writes outgrow a threshold moves them to a temporary file, and goes on reading them from there
//! ([`overlay`](super::overlay)). Its commit sends the effects to all members before it takes a version ([`crate::log::stage`]).

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;
use retrograph_spill::SpillSpace;

use super::retry_queue::IsOver;
use super::{Result, Transaction, TransactionState};
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::SystemTime;

/// The numbers that this process has given to staged transactions.
static NUMBERED: AtomicU64 = AtomicU64::new(0);

/// Where transactions are staged, and from which size on.
#[derive(Debug)]
pub struct Staging {
    space: Arc<SpillSpace>,
    threshold: AtomicUsize,
    sent: AtomicU64,
}

impl Staging {
    /// The default of the threshold.
    pub const THRESHOLD: usize = 64 << 20;

    /// Transactions are staged in a space.
    #[must_use]
    pub fn new(space: Arc<SpillSpace>) -> Arc<Self> {
        let threshold = AtomicUsize::new(Self::THRESHOLD);
        Arc::new(Self {
            space,
            threshold,
            sent: AtomicU64::new(0),
        })
    }

    /// Has transactions staged once their writes take more than so much memory.
    pub fn set_threshold(&self, bytes: usize) {
        self.threshold.store(bytes, Ordering::Relaxed);
    }

    /// How many transactions have been sent ahead of their commit.
    #[must_use]
    pub fn sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }

    pub(crate) fn count_sent(&self) {
        self.sent.fetch_add(1, Ordering::Relaxed);
    }

    /// The space of the temporary files.
    #[must_use]
    pub const fn space(&self) -> &Arc<SpillSpace> {
        &self.space
    }
}

/// What a staged transaction is doing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StagingPhase {
    /// Its statements run. The steps are the writes that it has moved to disk, and their total is not known.
    #[default]
    Writing,
    /// It turns its writes into effects. The steps are elements.
    Preparing,
    /// It sends the effects to all members. The steps are chunks.
    Sending,
    /// It has been sent, and this member writes its rows. The steps are chunks.
    Applying,
}

/// A staged transaction as others see it.
#[derive(Clone, Debug)]
pub struct StagingStatus {
    /// No other staged transaction of this process has the number.
    pub number: u64,
    /// Who runs it, if that has been said.
    pub actor: Option<Arc<str>>,
    /// When it was first staged.
    pub started: SystemTime,
    /// What it is doing.
    pub phase: StagingPhase,
    /// How many steps of the phase are done.
    pub done: u64,
    /// How many steps the phase has; 0 if that is not known.
    pub total: u64,
    /// Whether it has been cancelled. It fails at its next step.
    pub is_cancelled: bool,
}

/// The state that a staged transaction shares with its graph.
pub(crate) struct Progress {
    pub number: u64,
    status: Mutex<StagingStatus>,
}

impl Progress {
    pub fn begin(&self, phase: StagingPhase, total: u64) {
        let mut status = self.status.lock();
        (status.phase, status.done, status.total) = (phase, 0, total);
    }

    pub fn advance(&self, steps: u64) {
        self.status.lock().done += steps;
    }

    /// Fails if the transaction has been cancelled, or its caller has given up.
    pub fn check(&self, is_over: IsOver<'_>) -> Result<()> {
        if self.status.lock().is_cancelled {
            return Err(GraphError::StagingCancelled);
        }
        match is_over() {
            true => Err(GraphError::Interrupted),
            false => Ok(()),
        }
    }
}

impl Graph {
    fn staged_progress(&self) -> Vec<Arc<Progress>> {
        let staged = self.staged.lock();
        staged.iter().filter_map(std::sync::Weak::upgrade).collect()
    }

    /// The transactions that are staged on this member.
    #[must_use]
    pub fn staged_transactions(&self) -> Vec<StagingStatus> {
        let status = |progress: Arc<Progress>| {
            let mut status = progress.status.lock().clone();
            if status.phase == StagingPhase::Applying {
                status.done = self.replica().chunks_applied(status.number);
            }
            status
        };
        self.staged_progress().into_iter().map(status).collect()
    }

    /// Has a staged transaction fail, unless all of it has been sent.
    pub fn cancel_staged(&self, number: u64) {
        for progress in self
            .staged_progress()
            .iter()
            .filter(|it| it.number == number)
        {
            progress.status.lock().is_cancelled = true;
        }
    }
}

impl TransactionState {
    /// Lists the transaction as staged, unless it is.
    pub(super) fn progress(&self) -> &Arc<Progress> {
        self.progress.get_or_init(|| {
            let number = NUMBERED.fetch_add(1, Ordering::Relaxed) + 1;
            let status = StagingStatus {
                number,
                actor: None,
                started: self.graph.now(),
                phase: StagingPhase::Writing,
                done: 0,
                total: 0,
                is_cancelled: false,
            };
            let progress = Arc::new(Progress {
                number,
                status: Mutex::new(status),
            });
            let mut staged = self.graph.staged.lock();
            staged.retain(|other| other.strong_count() > 0);
            staged.push(Arc::downgrade(&progress));
            progress
        })
    }

    /// The memory from which on writes are staged.
    pub(super) fn staging_threshold(&self) -> usize {
        let staging = self.graph.options.staging.as_ref();
        staging.map_or(Staging::THRESHOLD, |it| {
            it.threshold.load(Ordering::Relaxed)
        })
    }
}

impl Transaction {
    /// The part of its [memory](Self::memory_bytes) that staging would free.
    #[must_use]
    pub fn stageable_bytes(&self) -> usize {
        self.state.overlay.read_as_is().stageable_bytes()
    }

    /// The disk space that its staged writes take.
    #[must_use]
    pub fn staged_bytes(&self) -> u64 {
        self.state.overlay.read_as_is().staged_bytes()
    }

    /// Says who runs it, if it is staged.
    pub fn name_actor(&self, actor: &Arc<str>) {
        if let Some(progress) = self.state.progress.get() {
            progress.status.lock().actor = Some(Arc::clone(actor));
        }
    }

    /// Moves the writes that are in memory to disk. They stay in memory if no file can be made for them.
    ///
    /// # Errors
    /// The file cannot be written, or the transaction has been cancelled.
    pub fn stage(&self) -> Result<()> {
        let Some(staging) = &self.state.graph.options.staging else {
            return Ok(());
        };
        let catalog = self.state.replica.catalog.load();
        let mut overlay = self.state.overlay.write();
        let staged = overlay.stage(&staging.space, &catalog, &mut self.state.sealed.lock())?;
        drop(overlay);
        let Some(elements) = staged else {
            return Ok(());
        };
        let progress = self.state.progress();
        progress.advance(elements as u64);
        progress.check(&|| false)
    }

    /// Stages the writes if they have outgrown the threshold.
    pub(super) fn stage_if_large(&self) -> Result<()> {
        match self.stageable_bytes() > self.state.staging_threshold() {
            true => self.stage(),
            false => Ok(()),
        }
    }
}
