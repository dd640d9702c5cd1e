//! Keeps the usage record and samples receipts while a server runs.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use retrograph_errors::chain;
use retrograph_extension::{Extension, Kind, Members, Registry, Schedule};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_server::Database;

use crate::{Batch, Meter, Recorder, Sampled, Sampler, UsageError, UsageRecord};

/// The topic under which members hand their counts to the leader.
const TOPIC: &str = "usage";

/// How long a stopping member waits for its last counts to be written. The other members may be stopping too.
const LAST_WRITE_TIME: Duration = Duration::from_secs(2);

/// The usage record, and the sampling of receipts.
#[derive(Clone, Copy, Debug)]
pub struct Feature {
    /// Whether usage is recorded.
    pub is_recorded: bool,
    /// How often counts are written and receipts are sampled.
    pub interval: Duration,
    /// The share of the receipts that are sampled.
    pub sample_ratio: f64,
}

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> io::Result<()> {
        if registry.server().is_none() {
            return Ok(());
        }
        let meter = self.is_recorded.then(Arc::<Meter>::default);
        if let Some(meter) = meter.clone() {
            self.record(registry, meter)?;
        }
        if let Some(members) = registry.members() {
            registry.answer_as_leader(TOPIC, move |database, batch| {
                let stored = store_as_leader(database, &members, batch);
                stored
                    .map(|()| String::new())
                    .map_err(|error| chain(&error))
            });
        }
        self.sample(registry, meter)
    }
}

impl Feature {
    fn schedule(&self, registry: &Registry<'_>, name: &'static str) -> Schedule {
        let patience = registry
            .members()
            .map_or(Duration::MAX, |_| LAST_WRITE_TIME);
        Schedule::every(name, self.interval).left_after(patience)
    }

    fn record(&self, registry: &mut Registry<'_>, meter: Arc<Meter>) -> io::Result<()> {
        let counting = Arc::clone(&meter);
        registry.observe_statements(move |tenant, statement| counting.count(tenant, statement));
        if registry.database().is_read_only() {
            return Ok(());
        }
        let members = registry.members();
        let certificate_end = registry.server().and_then(|it| it.certificate_end.clone());
        let own_id = members.as_ref().map_or(1, |members| members.own_id);
        let database = Arc::clone(registry.database());
        let mut recorder = Recorder::new(database, meter, own_id, MachineClock.now());
        let first = match recorder.has_lost_runs() {
            true => Duration::ZERO,
            false => self.interval,
        };
        let schedule = self
            .schedule(registry, "usage")
            .first_after(first)
            .with_last_round();
        registry.task(
            schedule.warns("usage cannot be recorded"),
            move |database, round| {
                let ends = certificate_end.as_ref().and_then(|end| end());
                let submit = |batch: &Batch| submit(database, members.as_ref(), batch);
                let written = recorder.write(MachineClock.now(), round.is_last, ends, submit);
                written.map_err(|error| chain(&error))
            },
        )
    }

    fn sample(&self, registry: &mut Registry<'_>, meter: Option<Arc<Meter>>) -> io::Result<()> {
        let sampler = Arc::new(Sampler::new(self.sample_ratio, MachineClock.now()));
        let counted = Arc::clone(&sampler);
        registry.metrics(move |_, out| {
            let help =
                "Receipts that were verified and replayed in the background, by what came of them.";
            let mut family = out.family("retrograph_sampled_receipts_total", Kind::Counter, help);
            for (end, name) in Sampled::ALL {
                family.sample("", &[("end", name)], counted.count(end) as f64);
            }
        });
        if self.sample_ratio > 0.0 {
            let (schedule, working) = (self.schedule(registry, "sampler"), Arc::clone(&sampler));
            registry.task(
                schedule.warns("receipts cannot be sampled"),
                move |database, _| {
                    let sampled = working.round(database, meter.as_deref());
                    sampled.map_err(|error| chain(&error))
                },
            )?;
            registry.at_stop(move || sampler.cancel());
        }
        Ok(())
    }
}

fn submit(database: &Database, members: Option<&Members>, batch: &Batch) -> Result<(), UsageError> {
    let Some(members) = members else {
        return UsageRecord(database).store(batch);
    };
    let answer = members.ask_leader(TOPIC, serde_json::to_string(batch)?);
    answer.map(drop).map_err(UsageError::Leader)
}

fn store_as_leader(database: &Database, members: &Members, batch: &str) -> Result<(), UsageError> {
    let record = UsageRecord(database);
    members.wait_to_lead(&record.graph()?);
    record.store(&serde_json::from_str(batch)?)
}
