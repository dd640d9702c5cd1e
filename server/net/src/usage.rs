//! Keeps the usage record and samples receipts while a server runs.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_usage::{Batch, Periodic, Recorder, UsageError, UsageRecord};

use crate::server::Shared;
use crate::tls::Certificate;

/// How long a stopping member waits for its last counts to be written. The other members may be stopping too.
const LAST_WRITE_TIME: Duration = Duration::from_secs(2);

/// How usage is recorded.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct UsageOptions {
    /// Whether it is.
    pub is_recorded: bool,
    /// How often counts are written and receipts are sampled.
    pub interval: Duration,
    /// The share of the receipts that are sampled.
    pub sample_ratio: f64,
}

impl Default for UsageOptions {
    fn default() -> Self {
        Self {
            is_recorded: true,
            interval: Duration::from_secs(60),
            sample_ratio: 0.01,
        }
    }
}

/// The threads that do it.
pub(crate) struct UsageTasks(Vec<Periodic>);

impl UsageTasks {
    pub(crate) fn start(
        shared: &Arc<Shared>,
        options: UsageOptions,
        certificate: Option<Arc<Certificate>>,
    ) -> io::Result<Self> {
        let database = Arc::clone(&shared.database);
        let thaw = move |is_last| match is_last {
            true => Ok(()),
            false => retrograph_release::thaw_abandoned(&database).map_err(Into::into),
        };
        let mut tasks = vec![Periodic::start(
            "retrograph-thaw",
            [Duration::from_secs(2); 2],
            thaw,
        )?];
        if options.sample_ratio > 0.0 {
            let shared = Arc::clone(shared);
            let round = move |is_last: bool| match is_last {
                true => Ok(()),
                false => shared
                    .metrics
                    .sampler
                    .round(&shared.database, shared.turns.meter.as_deref()),
            };
            tasks.push(Periodic::start(
                "retrograph-sampler",
                [options.interval; 2],
                round,
            )?);
        }
        if let Some(meter) = shared
            .turns
            .meter
            .clone()
            .filter(|_| !shared.database.is_read_only())
        {
            let (shared, member) = (
                Arc::clone(shared),
                shared
                    .cluster
                    .as_ref()
                    .map_or(1, |cluster| cluster.member().0),
            );
            let mut recorder = Recorder::new(
                Arc::clone(&shared.database),
                meter,
                member,
                MachineClock.now(),
            );
            let first = if recorder.has_lost_runs() {
                Duration::ZERO
            } else {
                options.interval
            };
            let write = move |is_last| {
                let ends = certificate
                    .as_ref()
                    .and_then(|certificate| certificate.ends());
                recorder.write(MachineClock.now(), is_last, ends, |batch| {
                    submit(&shared, batch)
                })
            };
            tasks.push(Periodic::start(
                "retrograph-usage",
                [first, options.interval],
                write,
            )?);
        }
        Ok(Self(tasks))
    }

    pub(crate) fn stop(self, shared: &Shared) {
        shared.metrics.sampler.cancel();
        for task in self.0 {
            task.stop(if shared.cluster.is_some() {
                LAST_WRITE_TIME
            } else {
                Duration::MAX
            });
        }
    }
}

fn submit(shared: &Shared, batch: &Batch) -> Result<(), UsageError> {
    match &shared.cluster {
        Some(cluster) => cluster
            .record_usage(serde_json::to_string(batch)?)
            .map_err(UsageError::Leader),
        None => UsageRecord(&shared.database).store(batch),
    }
}
