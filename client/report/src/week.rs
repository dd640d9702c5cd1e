//! The week of a tenant.

use serde_json::Value as Json;

use crate::page::{Page, Section};
use crate::rows::{count, day, duration, grouped, number, percent, text};

/// The rows of which the report is made, each of the procedure with the like name.
pub struct Week<'w> {
    /// The tenant.
    pub tenant: &'w str,
    /// The name of the week, such as `2027-W01`.
    pub name: &'w str,
    /// `usage.totals` in total.
    pub total: &'w [Json],
    /// `usage.totals` by day.
    pub days: &'w [Json],
    /// `usage.jobs`.
    pub jobs: &'w [Json],
    /// `usage.forecast`.
    pub forecast: &'w [Json],
    /// `usage.hints`.
    pub hints: &'w [Json],
    /// `usage.gaps`.
    pub gaps: &'w [Json],
    /// The share of queries that the server is to answer without a fault of its own.
    pub objective: f64,
    /// The operator's assumption of how many seconds of work a successful query saves.
    pub seconds_saved: Option<f64>,
}

impl Week<'_> {
    /// The report.
    #[must_use]
    pub fn page(&self) -> Page {
        let total = self.total.first().unwrap_or(&Json::Null);
        let mut denials = Vec::from_iter(total["denials"].as_object().into_iter().flatten());
        denials.sort_by(|one, other| number(other.1).total_cmp(&number(one.1)));
        let unsuccessful = self.jobs.iter().filter(|job| {
            ["failed", "at rest", "elsewhere"]
                .iter()
                .any(|state| job["state"] == *state)
        });
        let sections = vec![
            self.limits(total),
            self.by_day(),
            Section::new(
                "Denials by rule",
                ["Rule", "Denied"],
                denials.iter().map(|(rule, denied)| {
                    (
                        [(*rule).clone(), count(denied)],
                        Some(number(denied) / number(&total["denied"])),
                    )
                }),
            ),
            Section::new(
                "Jobs that failed or stopped",
                ["Graph", "Kind", "Job", "Started", "State"],
                unsuccessful.map(|job| {
                    (
                        [
                            text(&job["graph"]),
                            text(&job["kind"]),
                            text(&job["job"]),
                            day(&job["started"]),
                            text(&job["state"]),
                        ],
                        None,
                    )
                }),
            ),
            Section::new(
                "Forecast",
                ["Date", "Kind", "Subject", "Reason"],
                self.forecast.iter().map(|row| {
                    (
                        ["date", "kind", "subject", "reason"].map(|key| text(&row[key])),
                        None,
                    )
                }),
            ),
        ];
        let lost = self
            .gaps
            .iter()
            .filter(|gap| gap["wasStopped"] == false)
            .count();
        let notes = (lost > 0).then(|| format!("Some counts may be missing: the usage record has {lost} gap(s) in this week, when a member was killed or cut off."));
        Page {
            title: format!("{}: week {}", self.tenant, self.name),
            summary: self.summary(total),
            sections,
            notes: notes.into_iter().collect(),
        }
    }

    fn summary(&self, total: &Json) -> Vec<String> {
        let of = |key: &str| number(&total[key]);
        let mut lines = vec![format!(
            "{} queries used {} request units. {} were rejected and {} were denied.",
            count(&total["queries"]),
            count(&total["units"]),
            count(&total["rejected"]),
            count(&total["denied"])
        )];
        lines.push(match (of("receipts") > 0.0, of("unverified") > 0.0) {
            (false, _) => "No receipt was sampled.".to_owned(),
            (true, false) => format!(
                "{} of {} new receipts were verified, and none failed.",
                percent(of("verified") / of("receipts")),
                count(&total["receipts"])
            ),
            (true, true) => format!(
                "{} sampled receipts failed their verification; {} of {} passed.",
                count(&total["unverified"]),
                count(&total["verified"]),
                count(&total["receipts"])
            ),
        });
        lines.push(format!(
            "Runs of private set intersection: {}. Appeals: {}. Overrides: {}. Private queries spent ε = {}.",
            count(&total["psiRuns"]), count(&total["appeals"]), count(&total["overrides"]), of("epsilon")
        ));
        if let Some(seconds) = self.seconds_saved {
            let done = of("queries") - of("failed") - of("errors") - of("rejected") - of("denied");
            let hours = grouped(done * seconds / 3_600.0, 1);
            lines.push(format!("If a successful query saves {seconds} s of work, {hours} hours were saved. That is the operator's assumption, and was not measured."));
        }
        lines.extend(self.hints.iter().map(|hint| {
            format!("Your queries waited {}, and {} were rejected. Higher limits would help; ask your operator about an upgrade.", duration(number(&hint["waitedSeconds"])), count(&hint["rejected"]))
        }));
        lines
    }

    fn limits(&self, total: &Json) -> Section {
        let row = |name: &str, used: f64, limit: Option<f64>, decimals| {
            let share = limit.filter(|limit| *limit > 0.0).map(|limit| used / limit);
            (
                [
                    name.to_owned(),
                    grouped(used, decimals),
                    limit.map_or("none".to_owned(), |limit| grouped(limit, decimals)),
                    share.map(percent).unwrap_or_default(),
                ],
                share,
            )
        };
        let budget = format!(
            "Error budget: server faults at an objective of {} %",
            (self.objective * 1e6).round() / 1e4
        );
        let mut rows = vec![
            row(
                "Request units a second, in the busiest hour",
                number(&total["peakUnitsPerSecond"]),
                total["limits"]["unitsPerSecond"].as_f64(),
                1,
            ),
            row(
                &budget,
                number(&total["errors"]),
                Some(number(&total["queries"]) * (1.0 - self.objective)),
                0,
            ),
            row("Megabytes stored", number(&total["bytes"]) / 1e6, None, 1),
        ];
        rows.extend(total["p99Ms"].as_f64().map(|time| {
            row(
                "Milliseconds within which 99 % of the queries ended",
                time,
                total["limits"]["timeMs"].as_f64(),
                0,
            )
        }));
        Section::new(
            "Use compared with limits",
            ["Measure", "Used", "Limit", "Share"],
            rows,
        )
    }

    fn by_day(&self) -> Section {
        let most = self
            .days
            .iter()
            .map(|row| number(&row["units"]))
            .fold(1.0, f64::max);
        let row = |row: &Json| {
            let cells = [
                day(&row["start"]),
                count(&row["queries"]),
                count(&row["rejected"]),
                count(&row["denied"]),
                duration(number(&row["waitedSeconds"])),
                count(&row["units"]),
            ];
            (cells, Some(number(&row["units"]) / most))
        };
        Section::new(
            "Day by day (UTC)",
            [
                "Day",
                "Queries",
                "Rejected",
                "Denied",
                "Waited",
                "Request units",
            ],
            self.days.iter().map(row),
        )
    }
}
