//! The operator's digest of a week: how amounts have moved, what will break, and the effect of hints.

use serde_json::Value as Json;

use crate::page::{Page, Section};
use crate::rows::{count, grouped, number, percent, text};

/// The rows of which the digest is made.
pub struct Digest<'d> {
    /// The name of the week, such as `2027-W01`.
    pub name: &'d str,
    /// `usage.movements` for that week.
    pub movements: &'d [Json],
    /// `usage.forecast`.
    pub forecast: &'d [Json],
    /// `usage.hintEffect`.
    pub hint_effect: &'d [Json],
}

impl Digest<'_> {
    /// The digest.
    #[must_use]
    pub fn page(&self) -> Page {
        let week = self.movements.first().unwrap_or(&Json::Null);
        let (amount, unit) = (
            |value: &Json| grouped(number(value), 2),
            week["currency"].as_str().unwrap_or("request units"),
        );
        let mut summary = vec![format!(
            "The week's amount is {} {unit}, compared with {} the week before.",
            amount(&week["end"]),
            amount(&week["start"])
        )];
        summary.extend(week["netRetention"].as_f64().map(|net| {
            let what = if week["currency"].is_null() {
                "retention of usage"
            } else {
                "revenue retention"
            };
            format!(
                "Net {what} is {}, and gross retention is {}.",
                percent(net),
                percent(number(&week["grossRetention"]))
            )
        }));
        summary.extend(self.hint_effect.iter().map(effect));
        let kinds = ["new", "expansion", "reactivation", "contraction", "churn"];
        let most = kinds
            .iter()
            .map(|kind| number(&week[*kind]))
            .fold(0.01, f64::max);
        let change = |tenant: &Json| (number(&tenant["after"]) - number(&tenant["before"])).abs();
        let mut tenants = Vec::from_iter(
            week["tenants"]
                .as_array()
                .into_iter()
                .flatten()
                .filter(|tenant| change(tenant) > 0.0),
        );
        tenants.sort_by(|one, other| change(other).total_cmp(&change(one)));
        let sections = vec![
            Section::new(
                "Movements",
                ["Movement", unit],
                kinds.map(|kind| {
                    (
                        [kind.to_owned(), amount(&week[kind])],
                        Some(number(&week[kind]) / most),
                    )
                }),
            ),
            Section::new(
                "The largest changes",
                ["Tenant", "Movement", "Before", "After"],
                tenants.iter().map(|it| {
                    (
                        [
                            text(&it["tenant"]),
                            text(&it["movement"]),
                            amount(&it["before"]),
                            amount(&it["after"]),
                        ],
                        None,
                    )
                }),
            ),
            Section::new(
                "Forecast",
                ["Date", "Tenant", "Subject", "Reason"],
                self.forecast.iter().map(|row| {
                    (
                        ["date", "tenant", "subject", "reason"].map(|key| text(&row[key])),
                        None,
                    )
                }),
            ),
        ];
        Page {
            title: format!("Usage digest: week {}", self.name),
            summary,
            sections,
            notes: Vec::new(),
        }
    }
}

fn effect(row: &Json) -> String {
    let groups = format!(
        "{} of {} tenants with the hint have upgraded, and {} of {} without it",
        count(&row["shownUpgraded"]),
        count(&row["shown"]),
        count(&row["holdoutUpgraded"]),
        count(&row["holdout"])
    );
    let Some((low, high)) = row["low"].as_f64().zip(row["high"].as_f64()) else {
        return format!("{groups}, so nothing can be compared yet.");
    };
    let verdict = if low <= 0.0 && 0.0 <= high {
        ", so no effect is shown"
    } else {
        ""
    };
    format!(
        "{groups}. The difference lies between {} and {} with 95 % confidence{verdict}.",
        percent(low),
        percent(high)
    )
}
