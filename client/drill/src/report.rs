//! What a drill has measured, and the page that shows it. All times are seconds.

use minijinja::{Environment, context};
use serde::Serialize;

use crate::load::{REQUEST_TIME, Sample, WRITES_PER_SECOND};
use crate::{DrillError, Options, plot};

/// A request is affected if it fails, or takes this long and five times as long as the 99th percentile of the quiet phase.
const AFFECTED: f64 = 0.5;

/// An alert that began to fire.
#[derive(Clone, Debug, Serialize)]
pub struct Alert {
    /// The name of its rule.
    pub name: String,
    /// Its label `severity`.
    pub severity: String,
    /// When it began to fire, since the load began.
    pub at: f64,
    /// How long its condition had to hold.
    pub waited: f64,
    /// How much longer that would be under the rule as it is written.
    pub saved: f64,
}

/// The quiet time, a step of load, or a fault with the time after it.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Phase {
    /// `quiet`, `step`, or the name of the fault.
    pub name: String,
    /// What was done, in sentences.
    pub description: String,
    /// When it began, since the load began.
    pub began: f64,
    /// When the fault or the step ended.
    pub ended: f64,
    /// The requests that were sent until the next phase.
    pub requests: u64,
    /// Those that failed.
    pub failed: u64,
    /// The median of their times.
    pub p50: f64,
    /// The 99th percentile.
    pub p99: f64,
    /// The first firing of each rule.
    pub alerts: Vec<Alert>,
    /// From the start of a fault until the last affected request had ended.
    pub recovery: Option<f64>,
    /// From the end of a fault until all members served again; absent if they did not.
    pub repair: Option<f64>,
    /// The acknowledged writes that were missing afterwards; absent if the members could not be asked.
    pub lost_commits: Option<u64>,
    /// The heading of the runbook's section about a fault.
    pub runbook: Option<&'static str>,
}

impl Phase {
    pub(crate) fn new(name: &str, description: String, began: f64, ended: f64) -> Self {
        Self {
            name: name.to_owned(),
            description,
            began,
            ended,
            ..Self::default()
        }
    }

    /// From its start to the first alert, and the same with the rule's full waiting time.
    #[must_use]
    pub fn time_to_alert(&self) -> Option<[f64; 2]> {
        let first = self.alerts.first()?.at - self.began;
        let unshortened = self
            .alerts
            .iter()
            .map(|alert| alert.at + alert.saved - self.began);
        Some([first, unshortened.fold(f64::INFINITY, f64::min)])
    }

    /// The anchor of its section in the runbook.
    #[must_use]
    pub fn runbook_anchor(&self) -> Option<String> {
        self.runbook
            .map(|heading| heading.to_lowercase().replace(' ', "-"))
    }
}

/// The requests that were sent in one second.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Second {
    pub answered: u64,
    pub failed: u64,
    pub p50: f64,
    pub p99: f64,
}

impl Second {
    fn of(samples: &[Sample]) -> Self {
        let mut times = Vec::from_iter(samples.iter().map(|sample| sample.ended - sample.sent));
        times.sort_by(f64::total_cmp);
        let percentile = |percent: usize| {
            times
                .get((times.len() * percent).div_ceil(100).saturating_sub(1))
                .copied()
                .unwrap_or_default()
        };
        let failed = samples.iter().filter(|sample| sample.has_failed).count() as u64;
        Self {
            answered: samples.len() as u64 - failed,
            failed,
            p50: percentile(50),
            p99: percentile(99),
        }
    }
}

/// The result of a drill.
#[derive(Clone, Debug)]
pub struct Report {
    /// The phases in their order.
    pub phases: Vec<Phase>,
    /// How many recorded requests made up the load.
    pub usable: usize,
    /// Whether Prometheus has judged the alerts.
    pub has_alerts: bool,
    seconds: Vec<Second>,
    affected: f64,
}

impl Report {
    pub(crate) fn of(
        options: &Options,
        usable: usize,
        mut phases: Vec<Phase>,
        samples: &[Sample],
        alerts: Option<Vec<Alert>>,
    ) -> Self {
        let mut samples = samples.to_vec();
        samples.sort_by(|one, other| one.sent.total_cmp(&other.sent));
        let between = |from: f64, to: f64| {
            &samples[samples.partition_point(|it| it.sent < from)
                ..samples.partition_point(|it| it.sent < to)]
        };
        let affected = AFFECTED.max(5.0 * Second::of(between(0.0, options.hold.as_secs_f64())).p99);
        let ends = Vec::from_iter(
            phases
                .iter()
                .skip(1)
                .map(|next| next.began)
                .chain([f64::INFINITY]),
        );
        for (phase, end) in phases.iter_mut().zip(ends) {
            let own = between(phase.began, end);
            let all = Second::of(own);
            (phase.requests, phase.p50, phase.p99) = (own.len() as u64, all.p50, all.p99);
            phase.failed += all.failed;
            if phase.repair.is_some() && phase.recovery.is_none() {
                let affected = own
                    .iter()
                    .filter(|sample| sample.has_failed || sample.ended - sample.sent > affected);
                phase.recovery = Some(
                    affected
                        .map(|sample| sample.ended - phase.began)
                        .fold(0.0, f64::max),
                );
            }
            // An alert belongs to the phase in which its condition began to hold.
            for alert in alerts
                .iter()
                .flatten()
                .filter(|alert| (phase.began..end).contains(&(alert.at - alert.waited)))
            {
                if phase.alerts.iter().all(|known| known.name != alert.name) {
                    phase.alerts.push(alert.clone());
                }
            }
        }
        let whole_seconds = samples.last().map_or(0, |last| last.sent as u32);
        let seconds = (0..whole_seconds)
            .map(|second| Second::of(between(second.into(), f64::from(second) + 1.0)))
            .collect();
        Self {
            phases,
            usable,
            has_alerts: alerts.is_some(),
            seconds,
            affected,
        }
    }

    /// Whether the cluster has lost no commit and has come back from every fault.
    #[must_use]
    pub fn has_passed(&self) -> bool {
        self.failure().is_none()
    }

    /// What went wrong in the first phase that has not passed.
    #[must_use]
    pub fn failure(&self) -> Option<String> {
        self.phases
            .iter()
            .find_map(|phase| match phase.lost_commits {
                Some(0) => None,
                Some(lost) => Some(format!(
                    "{lost} acknowledged commits were missing after the phase `{}`",
                    phase.name
                )),
                None => Some(format!(
                    "the cluster did not come back after the phase `{}`",
                    phase.name
                )),
            })
    }

    /// The report as one page. `source` names the backup, and `runbook` is the address of the runbook.
    ///
    /// # Errors
    /// The template cannot be rendered.
    pub fn to_html(
        &self,
        options: &Options,
        source: &str,
        runbook: &str,
    ) -> Result<String, DrillError> {
        let mut templates = Environment::new();
        templates.add_template("report.html", include_str!("report.html"))?;
        templates.add_filter("time", plot::time);
        let phases = self.phases.iter().map(|phase| context! { phase => minijinja::value::Serde(phase), alert => phase.time_to_alert().map(Vec::from), anchor => phase.runbook_anchor() });
        Ok(templates.get_template("report.html")?.render(context! {
            source,
            runbook,
            phases => Vec::from_iter(phases),
            passed => self.has_passed(),
            usable => self.usable,
            recorded => options.requests.len(),
            has_alerts => self.has_alerts,
            affected => self.affected,
            patience => REQUEST_TIME.as_secs(),
            writes => WRITES_PER_SECOND,
            seed => options.seed,
            rate => options.rate,
            speedup => options.speedup,
            latency => plot::latency(&self.seconds, &self.phases),
            throughput => plot::throughput(&self.seconds, &self.phases),
        })?)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn requests_and_alerts_count_for_the_fault_in_which_they_began() {
        let options = Options {
            program: "retrograph".into(),
            folder: "drill".into(),
            admin: Default::default(),
            region: None,
            requests: Vec::new(),
            rate: 1,
            steps: Vec::new(),
            faults: None,
            hold: Duration::from_secs(10),
            seed: 1,
            prometheus: None,
            rules: String::new(),
            speedup: 30,
            is_stopped: Default::default(),
        };
        let fault = |began, lost| Phase {
            repair: Some(1.0),
            lost_commits: Some(lost),
            ..Phase::new("leader", String::new(), began, began + 5.0)
        };
        let sample = |(sent, ended, has_failed)| Sample {
            sent,
            ended,
            has_failed,
        };
        let samples = [
            (1.0, 1.01, false),
            (10.5, 13.0, false),
            (11.0, 12.0, true),
            (14.0, 14.1, false),
            (21.0, 21.1, false),
        ]
        .map(sample);
        let alert = Alert {
            name: "<b>Down".to_owned(),
            severity: "page".to_owned(),
            at: 22.0,
            waited: 4.0,
            saved: 116.0,
        };
        let report = Report::of(
            &options,
            1,
            vec![fault(10.0, 0), fault(20.0, 2)],
            &samples,
            Some(vec![alert]),
        );
        let measured = |phase: &Phase| (phase.failed, phase.recovery, phase.time_to_alert());
        assert_eq!(
            measured(&report.phases[0]),
            (1, Some(3.0), Some([12.0, 128.0]))
        );
        assert_eq!(measured(&report.phases[1]), (0, Some(0.0), None));
        assert!(!report.has_passed());
        let page = report
            .to_html(&options, "<script>", "runbook.md")
            .expect("the template renders");
        assert!(page.contains("<svg") && !page.contains("<script>") && !page.contains("<b>Down"));
    }
}
