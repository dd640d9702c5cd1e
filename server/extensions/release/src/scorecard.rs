//! The verdict on a release, and the measures behind it.

use std::time::Duration;

use retrograph_graph::value::Value;

use crate::shadow::{Finding, Tally};
use crate::statistics::{mann_whitney, median};

/// The p-value below which the candidate counts as slower.
const SIGNIFICANCE: f64 = 0.02;

/// So many more rows for each request may be scanned in any case, because small counts double easily.
const SCANNED_SLACK: f64 = 10.0;

/// How many receipts a measure names.
const EXAMPLES: usize = 3;

/// Which traffic is sent, and what the candidate may do with it. Shares are between 0 and 1.
#[derive(Clone, Debug)]
pub(crate) struct Limits {
    /// How far back receipts are taken, and how many at most.
    pub seconds: u64,
    pub sample: u64,
    /// How long one request may run.
    pub timeout: Duration,
    /// The fewest requests on which a release can pass.
    pub minimum: u64,
    /// The share of answers that may differ, and of requests that may be denied.
    pub differences: f64,
    pub denials: f64,
    /// The share of requests that must succeed. The rest is the error budget.
    pub objective: f64,
    /// By what factor the scanned rows, and the median time, may grow.
    pub scans: f64,
    pub slowdown: f64,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            seconds: 86_400,
            sample: 2_000,
            timeout: Duration::from_secs(30),
            minimum: 100,
            differences: 0.0,
            denials: 0.0,
            objective: 0.999,
            scans: 2.0,
            slowdown: 1.2,
        }
    }
}

/// A verdict, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    Pass,
    Inconclusive,
    Fail,
}

impl Verdict {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Inconclusive => "inconclusive",
            Self::Fail => "fail",
        }
    }

    const fn failing_if(has_failed: bool) -> Self {
        if has_failed { Self::Fail } else { Self::Pass }
    }
}

/// One line of a scorecard.
pub(crate) struct Measure {
    name: &'static str,
    verdict: Verdict,
    /// What was measured, and the most that passes; for `requests` the least.
    value: f64,
    limit: f64,
    details: String,
}

impl Measure {
    pub(crate) fn to_value(&self) -> Value {
        Value::map([
            ("measure", self.name.into()),
            ("verdict", self.verdict.name().into()),
            ("value", Value::Float(self.value)),
            ("limit", Value::Float(self.limit)),
            ("details", self.details.as_str().into()),
        ])
    }
}

pub(crate) struct Scorecard {
    pub verdict: Verdict,
    pub measures: Vec<Measure>,
    /// The p-value of the test of the times.
    pub p: f64,
    pub tally: Tally,
}

impl Scorecard {
    pub(crate) fn of(tally: Tally, limits: &Limits) -> Self {
        let p = mann_whitney(&tally.times[1], &tally.times[0]);
        let measures = vec![
            requests(&tally, limits),
            answers(&tally, limits),
            errors(&tally, limits),
            denials(&tally, limits),
            scans(&tally, limits),
            latency(&tally, limits, p),
        ];
        let verdict = measures
            .iter()
            .map(|measure| measure.verdict)
            .max()
            .unwrap_or(Verdict::Inconclusive);
        Self {
            verdict,
            measures,
            p,
            tally,
        }
    }

    /// The verdict with its figures and limits, as the commit records it.
    pub(crate) fn summary(&self) -> String {
        let measures = self
            .measures
            .iter()
            .map(|it| format!("{} {} of {}", it.name, rounded(it.value), rounded(it.limit)));
        format!(
            "check: {} ({})",
            self.verdict.name(),
            Vec::from_iter(measures).join(", ")
        )
    }
}

fn rounded(value: f64) -> f64 {
    (value * 1e4).round() / 1e4
}

/// The share of the compared requests with some finding, and the same in words with the first receipts.
fn share(tally: &Tally, what: &str, is_wanted: impl Fn(Finding) -> bool) -> (f64, String) {
    let found = Vec::from_iter(
        tally
            .findings
            .iter()
            .filter(|(_, finding)| is_wanted(*finding)),
    );
    let examples = found
        .iter()
        .take(EXAMPLES)
        .map(|(receipt, finding)| match finding {
            Finding::Error(code) => format!("{receipt} ({})", code.reason()),
            _ => receipt.to_string(),
        });
    let mut details = format!("{} of {} {what}", found.len(), tally.compared);
    if !found.is_empty() {
        details += &format!(", such as {}", Vec::from_iter(examples).join(", "));
    }
    (found.len() as f64 / tally.compared.max(1) as f64, details)
}

fn requests(tally: &Tally, limits: &Limits) -> Measure {
    let mut details = format!(
        "{} of the period's {} receipts were compared",
        tally.compared, tally.receipts
    );
    if tally.without_user > 0 {
        details += &format!(
            ", {} of them without a known user and so without policies",
            tally.without_user
        );
    }
    let is_unchecked = tally.has_policies && tally.without_user > 0;
    if is_unchecked {
        details += "; the graph has policies, so run the check at a server with logins";
    }
    if tally.receipts == 0 {
        details += "; `retrograph receipts keep` makes a graph keep them";
    }
    Measure {
        name: "requests",
        verdict: if is_unchecked || tally.compared < limits.minimum.max(1) {
            Verdict::Inconclusive
        } else {
            Verdict::Pass
        },
        value: tally.compared as f64,
        limit: limits.minimum as f64,
        details,
    }
}

fn answers(tally: &Tally, limits: &Limits) -> Measure {
    let (value, mut details) = share(tally, "answers differ", |finding| {
        finding == Finding::Differs
    });
    let (uncertain, more) = share(
        tally,
        "differ in what another plan may choose otherwise",
        |finding| finding == Finding::Uncertain,
    );
    if uncertain > 0.0 {
        details += &format!("; {more}");
    }
    let verdict = match value > limits.differences {
        false if value + uncertain > limits.differences => Verdict::Inconclusive,
        has_failed => Verdict::failing_if(has_failed),
    };
    Measure {
        name: "differing answers",
        verdict,
        value,
        limit: limits.differences,
        details,
    }
}

fn errors(tally: &Tally, limits: &Limits) -> Measure {
    let (value, mut details) = share(tally, "requests fail", |finding| {
        matches!(finding, Finding::Error(_))
    });
    let limit = ((1.0 - limits.objective) * 1e12).round() / 1e12;
    if limit > 0.0 {
        details += &format!(
            "; that is {:.0} % of the error budget",
            100.0 * value / limit
        );
    }
    Measure {
        name: "errors",
        verdict: Verdict::failing_if(value > limit),
        value,
        limit,
        details,
    }
}

fn denials(tally: &Tally, limits: &Limits) -> Measure {
    let (value, details) = share(tally, "requests are denied", |finding| {
        finding == Finding::Denied
    });
    Measure {
        name: "policy denials",
        verdict: Verdict::failing_if(value > limits.denials),
        value,
        limit: limits.denials,
        details,
    }
}

fn scans(tally: &Tally, limits: &Limits) -> Measure {
    let [before, after] = tally.scanned.map(|rows| rows as f64);
    let value = after.max(1.0) / before.max(1.0);
    Measure {
        name: "rows scanned",
        verdict: Verdict::failing_if(
            value > limits.scans && after - before > SCANNED_SLACK * tally.compared as f64,
        ),
        value,
        limit: limits.scans,
        details: format!("{after} rows, compared with {before}"),
    }
}

fn latency(tally: &Tally, limits: &Limits, p: f64) -> Measure {
    let [before, after] = [0, 1].map(|side| median(&tally.times[side]));
    let value = after.max(1.0) / before.max(1.0);
    let verdict = match (tally.times[0].len() as u64) < limits.minimum {
        true => Verdict::Inconclusive,
        false => Verdict::failing_if(p < SIGNIFICANCE && value > limits.slowdown),
    };
    Measure {
        name: "latency",
        verdict,
        value,
        limit: limits.slowdown,
        details: format!("median {after} µs, compared with {before} µs; p = {p:.3}"),
    }
}

#[cfg(test)]
mod tests {
    use retrograph_errors::ErrorCode;
    use retrograph_receipt::ReceiptId;

    use super::*;

    fn verdict(compared: u64, factor: u64, findings: &[Finding]) -> Verdict {
        let times =
            |percent: u64| Vec::from_iter((0..compared).map(|at| (100 + at % 50) * percent / 100));
        let findings = findings
            .iter()
            .map(|finding| (ReceiptId([0; 16]), *finding))
            .collect();
        let tally = Tally {
            receipts: compared,
            compared,
            findings,
            times: [times(100), times(factor)],
            ..Tally::default()
        };
        Scorecard::of(tally, &Limits::default()).verdict
    }

    #[test]
    fn little_traffic_never_passes_but_can_fail() {
        assert_eq!(verdict(0, 100, &[]), Verdict::Inconclusive);
        assert_eq!(verdict(99, 100, &[]), Verdict::Inconclusive);
        assert_eq!(verdict(100, 100, &[]), Verdict::Pass);
        assert_eq!(verdict(5, 100, &[Finding::Differs]), Verdict::Fail);
        assert_eq!(verdict(5, 900, &[]), Verdict::Inconclusive);
    }

    #[test]
    fn each_measure_has_its_limit() {
        let error = Finding::Error(ErrorCode::TypeError);
        assert_eq!(verdict(1_000, 110, &[error]), Verdict::Pass);
        assert_eq!(verdict(1_000, 100, &[error, error]), Verdict::Fail);
        assert_eq!(verdict(1_000, 130, &[]), Verdict::Fail);
        assert_eq!(verdict(1_000, 100, &[Finding::Denied]), Verdict::Fail);
        assert_eq!(
            verdict(1_000, 100, &[Finding::Uncertain]),
            Verdict::Inconclusive
        );
    }
}
