//! Sending a transaction to all members ahead of its commit.
//!
//! ```text
//! piece, piece, (other entries), piece, … staged commit      the transaction becomes one version
//! piece, piece, (other entries), piece, … unstage            it has failed
//! ```
//!
//! The effects of a large transaction are cut into *chunks*, each of which a member can apply in bounded memory. A chunk travels in
//! one or more *pieces*, which the members only store. A new leadership and a redaction drop the pieces of all transactions.

use std::borrow::Cow;
use std::sync::Arc;

use retrograph_spill::{Block, SpillFile};

use super::entry::Entry;
use super::leadership::Leader;
use super::replicate::Pending;
use super::sequencer::{Body, ENTRY_OVERHEAD_BYTES, Proposal};
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::transaction::retry_queue::IsOver;
use crate::transaction::staging::{Progress, StagingPhase};

/// The bytes of a piece. A small commit waits for two pieces at most.
const PIECE_BYTES: usize = 1 << 20;

/// A commit may need so many times the bytes of its effects on disk: in the log, as pieces, and as rows that are not compacted yet.
const DISK_FACTOR: u64 = 4;

/// The effects of a transaction on elements, in their order.
pub(crate) enum Chunks {
    InMemory(Vec<Vec<u8>>),
    OnDisk(Box<SpillFile>, Vec<Block>),
}

impl Chunks {
    pub fn push(&mut self, effects: Vec<u8>) -> Result<(), GraphError> {
        match self {
            Self::InMemory(chunks) => chunks.push(effects),
            Self::OnDisk(file, blocks) => blocks.push(file.append(effects)?),
        }
        Ok(())
    }

    pub const fn len(&self) -> usize {
        match self {
            Self::InMemory(chunks) => chunks.len(),
            Self::OnDisk(_, blocks) => blocks.len(),
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = Result<Cow<'_, [u8]>, GraphError>> {
        (0..self.len()).map(move |at| match self {
            Self::InMemory(chunks) => Ok(Cow::Borrowed(&chunks[at][..])),
            Self::OnDisk(file, blocks) => Ok(Cow::Owned(file.read(blocks[at])?)),
        })
    }
}

/// The effects of a transaction that is sent ahead of its commit.
pub(crate) struct Stage {
    /// Those on the catalog.
    pub effects: Vec<u8>,
    pub chunks: Chunks,
    /// It has the number of the stage.
    pub progress: Arc<Progress>,
}

/// Has the members drop the pieces of a transaction unless its commit has been proposed by then.
pub(super) struct Sent<'l> {
    leader: &'l Leader,
    stage: u64,
}

impl Drop for Sent<'_> {
    fn drop(&mut self) {
        let mut order = self.leader.order.lock();
        if order.stages.remove(&self.stage) && self.leader.is_leading() {
            // If the log refuses the entry, the leadership is over, and the next one drops the pieces.
            drop(order.propose(self.leader, &Entry::Unstage(self.stage), None));
        }
    }
}

impl Leader {
    /// Puts the pieces of a transaction into the log, if it is staged. Other commits go on meanwhile.
    pub(super) fn send_ahead(
        &self,
        graph: &Graph,
        proposal: &Proposal,
        is_over: IsOver<'_>,
    ) -> Result<Option<Sent<'_>>, CommitError> {
        let Body::Staged(staged) = &proposal.body else {
            return Ok(None);
        };
        let (chunks, progress) = (&staged.chunks, &staged.progress);
        let stage = progress.number;
        if let Chunks::OnDisk(file, _) = chunks {
            file.check_free(file.bytes() * DISK_FACTOR)
                .map_err(GraphError::from)?;
        }
        {
            let mut order = self.order.lock();
            if !order.admit(graph, proposal)? {
                return Ok(None);
            }
            order.stages.insert(stage);
        }
        let (sent, mut before) = (
            Sent {
                leader: self,
                stage,
            },
            None,
        );
        progress.begin(StagingPhase::Sending, chunks.len() as u64);
        for (chunk, effects) in (0..).zip(chunks.iter()) {
            for (piece, bytes) in (0..).zip(effects?.chunks(PIECE_BYTES)) {
                progress.check(is_over)?;
                let room = self.reserve(ENTRY_OVERHEAD_BYTES + bytes.len(), is_over)?;
                let mut order = self.order.lock();
                self.check_commit(graph, proposal.view)?;
                order.check_stage(stage)?;
                let place = [chunk, piece];
                let entry = Entry::StagedPiece {
                    stage,
                    place,
                    bytes,
                };
                let pending = order.propose(self, &entry, Some(room))?;
                drop(order);
                self.settle_piece(before.replace(pending))?;
            }
            progress.advance(1);
        }
        self.settle_piece(before)?;
        progress.check(is_over)?;
        graph.options.staging.iter().for_each(|it| it.count_sent());
        progress.begin(StagingPhase::Applying, chunks.len() as u64);
        Ok(Some(sent))
    }

    /// Waits for a piece. Whatever has become of one that fails, its transaction has not committed.
    fn settle_piece(&self, pending: Option<Box<dyn Pending>>) -> Result<(), CommitError> {
        match pending.map_or(Ok(()), |pending| self.settle(pending)) {
            Err(CommitError::OutcomeUnknown { reason }) => Err(CommitError::Refused { reason }),
            settled => settled,
        }
    }
}
