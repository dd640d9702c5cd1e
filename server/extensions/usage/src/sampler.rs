//! Verifies and replays a share of the new receipts, so that a damaged store or a changed answer is noticed early.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_engine::CancelToken;
use retrograph_engine::functions::Ending;
use retrograph_errors::chain;
use retrograph_graph::Graph;
use retrograph_graph::ids::SystemTime;
use retrograph_server::{Database, RecordedRequest, ReplayError, Verdict};
use retrograph_verify::PublicKey;
use tracing::error;

use crate::{Meter, UsageError, owners};

/// The most receipts of one graph that one round takes.
const SAMPLE_MAX: u64 = 100;

/// How long one replay may take.
const REPLAY_TIME: Duration = Duration::from_secs(10);

/// What came of a sampled receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sampled {
    /// Its proof is right, and its query gave the same answer.
    Verified,
    /// Its proof is wrong, or its query gave another answer.
    Failed,
    /// It could not be judged: its version was pruned, its data was erased, or the replay took too long.
    Skipped,
    /// Its proof is right, but its query does not repeat.
    NotReplayable,
}

impl Sampled {
    /// All there are, with their names.
    pub const ALL: [(Self, &str); 4] = [
        (Self::Verified, "verified"),
        (Self::Failed, "failed"),
        (Self::Skipped, "skipped"),
        (Self::NotReplayable, "not_replayable"),
    ];
}

/// See the module.
#[derive(Debug)]
pub struct Sampler {
    share: f64,
    started: SystemTime,
    /// Up to when the receipts of each graph were looked at, and the part of a receipt that is still to be sampled.
    progress: Mutex<HashMap<Arc<str>, (SystemTime, f64)>>,
    counts: [AtomicU64; 4],
    cancel: CancelToken,
}

impl Sampler {
    /// A sampler of a share of the receipts from an instant on.
    #[must_use]
    pub fn new(share: f64, started: SystemTime) -> Self {
        Self {
            share,
            started,
            progress: Mutex::default(),
            counts: Default::default(),
            cancel: CancelToken::new(),
        }
    }

    /// How many receipts have ended in a way.
    pub fn count(&self, end: Sampled) -> u64 {
        self.counts[end as usize].load(Ordering::Relaxed)
    }

    /// Ends the round that is running, and all later ones.
    pub fn cancel(&self) {
        self.cancel.cancel();
    }

    /// Samples the new receipts of the open graphs that this member leads.
    ///
    /// # Errors
    /// A ledger or the signing key cannot be read.
    pub fn round(&self, database: &Database, meter: Option<&Meter>) -> Result<(), UsageError> {
        let (open, mut progress) = (database.versions(), self.progress.lock());
        progress.retain(|name, _| open.contains_key(name));
        for (name, tenant) in owners(database)?
            .into_iter()
            .filter(|(name, _)| open.contains_key(name))
        {
            let Ok(graph) = database.graph(&name) else {
                continue;
            };
            let (since, owed) = progress
                .entry(Arc::clone(&name))
                .or_insert((self.started, 0.0));
            let from = std::mem::replace(since, graph.now());
            let receipts = if graph.is_leading() {
                database.traffic(&graph, from, 0)?.receipts
            } else {
                0
            };
            if receipts == 0 {
                continue;
            }
            *owed += receipts as f64 * self.share;
            let wanted = owed.ceil();
            *owed -= wanted;
            let mut found = [0; 4];
            for request in database
                .traffic(&graph, from, (wanted as u64).min(SAMPLE_MAX))?
                .requests
            {
                if self.cancel.is_cancelled() {
                    return Ok(());
                }
                let end = self.judge(database, &graph, &request)?.unwrap_or_else(|reason| {
                    error!(graph = %name, receipt = %request.statement.id, reason, "a sampled receipt has failed");
                    Sampled::Failed
                });
                self.counts[end as usize].fetch_add(1, Ordering::Relaxed);
                found[end as usize] += 1;
            }
            if let Some(meter) = meter {
                meter.change(&tenant, |figures| {
                    figures.receipts += receipts;
                    figures.verified += found[Sampled::Verified as usize];
                    figures.unverified += found[Sampled::Failed as usize];
                });
            }
        }
        Ok(())
    }

    /// What came of a receipt, or why it has failed.
    fn judge(
        &self,
        database: &Database,
        graph: &Arc<Graph>,
        request: &RecordedRequest,
    ) -> Result<Result<Sampled, String>, UsageError> {
        let (
            key,
            RecordedRequest {
                statement, opening, ..
            },
        ) = (database.signing_key()?.key, request);
        let Some(signed) = database.receipt(graph, statement.id)? else {
            return Ok(Err("the ledger does not have it".to_owned()));
        };
        let checked =
            PublicKey::new(key.id().to_be_bytes(), &key.public().to_bytes()).and_then(|key| {
                let keys = [key];
                retrograph_verify::check(&signed.receipt, &keys, &keys)?
                    .check_opening(&opening.encode())
            });
        if let Err(refusal) = checked {
            return Ok(Err(chain(&refusal)));
        }
        let ending = Ending {
            cancel: Some(self.cancel.clone()),
            timeout: Some(REPLAY_TIME),
        };
        Ok(
            match database.verdict_on(graph, statement, opening, ending) {
                Ok(Verdict::Identical) => Ok(Sampled::Verified),
                Ok(Verdict::NotReplayable) => Ok(Sampled::NotReplayable),
                Ok(Verdict::Differs) => Err("its query gives another answer".to_owned()),
                Err(
                    error @ (ReplayError::Opening
                    | ReplayError::Query(retrograph_engine::QueryError::Graph(_))),
                ) => Err(chain(&error)),
                Err(_) => Ok(Sampled::Skipped),
            },
        )
    }
}
