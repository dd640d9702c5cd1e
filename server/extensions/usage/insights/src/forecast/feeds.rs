//! Forecasts of adapters, from the jobs of their runs.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::SystemTime;
use retrograph_identity::period::DAY;
use retrograph_server::{JobProgress, job_kinds};

use super::{Forecast, Risk, Warning, date};
use crate::jobs::Owned;
use crate::trend::{WINDOW, median};

/// An adapter is overdue after so many of its usual intervals.
const OVERDUE: f64 = 3.0;

impl Forecast<'_, '_, '_> {
    pub(super) fn adapters(&self) -> Result<Vec<Warning>, QueryError> {
        let mut warnings = Vec::new();
        for owned in Owned::all(self.call.directory.database(), self.tenant.as_deref())? {
            let (jobs, mut adapters) = (owned.jobs()?, BTreeMap::<_, Vec<_>>::new());
            // The job of a run is called `ADAPTER@TIME`.
            for job in jobs.iter().filter(|job| {
                job.last.kind == job_kinds::ADAPTER
                    && job.last.time >= self.now - WINDOW as i64 * DAY
            }) {
                adapters
                    .entry(
                        job.last
                            .job
                            .rsplit_once('@')
                            .map_or(&*job.last.job, |(adapter, _)| adapter),
                    )
                    .or_default()
                    .push(job);
            }
            for (adapter, mut runs) in adapters {
                runs.sort_by_key(|run| run.started);
                warnings.extend(self.trouble(&runs).map(|reason| Warning {
                    time: self.now,
                    tenant: Some(Arc::clone(&owned.tenant)),
                    kind: Risk::Adapter,
                    subject: format!("{adapter} on {}", owned.name),
                    reason,
                    fix: None,
                }));
            }
        }
        Ok(warnings)
    }

    /// What is wrong with an adapter, given its runs, oldest first.
    fn trouble(&self, runs: &[&JobProgress]) -> Option<String> {
        let last = runs.last()?;
        match last.state(SystemTime(self.now)) {
            "running" => None,
            "complete" => {
                let usual = median(
                    runs.windows(2)
                        .map(|pair| (pair[1].started.0 - pair[0].started.0) as f64),
                )
                .filter(|_| runs.len() >= 4)?;
                let reason = format!(
                    "it last ran on {}, and used to run every {:.0} minutes",
                    date(last.started.0),
                    usual / 6e7
                );
                ((self.now - last.last.time) as f64 > OVERDUE * usual).then_some(reason)
            }
            state => Some(format!(
                "its last run, of {}, is {state}",
                date(last.started.0)
            )),
        }
    }
}
