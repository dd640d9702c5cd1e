//! The metrics of the budgets that this member has charged.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_extension::{Exposition, Kind};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;

use crate::ALERT_LEVELS;
use crate::budget::Budget;

/// What a query has done to a budget.
pub(crate) struct Charged {
    pub budget: Budget,
    /// The alert levels before and after the query.
    pub before: u64,
    pub after: u64,
    /// The share that is spent after the query, and when the period ends.
    pub ratio: f64,
    pub renews: Option<SystemTime>,
}

#[derive(Default)]
struct Series {
    /// How often the budget has reached each level.
    alerts: [u64; ALERT_LEVELS.len()],
    ratio: f64,
    renews: Option<SystemTime>,
}

/// The graph, the scope and the holder of a budget.
type Labels = (String, &'static str, Arc<str>);

/// See the module.
#[derive(Default)]
pub(crate) struct Metrics(Mutex<BTreeMap<Labels, Series>>);

impl Metrics {
    pub(crate) fn count(&self, graph: &str, charged: &Charged) {
        let (budget, mut all) = (&charged.budget, self.0.lock());
        let key = (
            graph.to_owned(),
            budget.scope.name(),
            Arc::clone(&budget.name),
        );
        let series = all.entry(key).or_default();
        (series.ratio, series.renews) = (charged.ratio, charged.renews);
        for (level, count) in ALERT_LEVELS.into_iter().zip(&mut series.alerts) {
            *count += u64::from(charged.before < level && level <= charged.after);
        }
    }

    pub(crate) fn write(&self, out: &mut Exposition) {
        let (all, now) = (self.0.lock(), MachineClock.now());
        let help = "How often a privacy budget has reached this share, in per cent.";
        let mut family = out.family(
            "retrograph_privacy_budget_alerts_total",
            Kind::Counter,
            help,
        );
        for ((graph, scope, holder), series) in all.iter() {
            for (level, count) in ALERT_LEVELS
                .iter()
                .zip(series.alerts)
                .filter(|(_, count)| *count > 0)
            {
                let level = level.to_string();
                let labels = [
                    ("graph", &**graph),
                    ("scope", scope),
                    ("holder", holder),
                    ("level", &level),
                ];
                family.sample("", &labels, count as f64);
            }
        }
        let help = "The spent share of a privacy budget in its current period, as of the last query that this member charged.";
        let mut family = out.family("retrograph_privacy_budget_spent_ratio", Kind::Gauge, help);
        for ((graph, scope, holder), series) in all.iter() {
            if series.renews.is_none_or(|end| now < end) {
                family.sample(
                    "",
                    &[("graph", graph), ("scope", scope), ("holder", holder)],
                    series.ratio,
                );
            }
        }
    }
}
