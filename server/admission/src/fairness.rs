//! Measures how fairly tenants were served.
//!
//! Tenants ask for very different amounts, so their raw service says nothing about fairness. In each window, the units
//! that were served are therefore divided as weighted max-min fairness would divide them: nobody is entitled to more than
//! their demand, and the rest is shared by weight. A tenant's *service ratio* is what it got divided by that entitlement.
//! Without overload, every ratio is 1 and their Gini coefficient is 0.

use std::sync::Arc;
use std::time::Duration;

use foldhash::HashMap;

use crate::{Moment, Units};

const WINDOW: Duration = Duration::from_secs(10);

/// The service ratios of the tenants that had demand in one window.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Fairness {
    ratios: HashMap<Arc<str>, f64>,
}

impl Fairness {
    fn of(accounts: impl IntoIterator<Item = (Arc<str>, Account)>) -> Self {
        let mut accounts = Vec::from_iter(accounts);
        let level = |account: &Account| account.demand.as_f64() / f64::from(account.weight);
        accounts.sort_by(|(_, one), (_, other)| level(one).total_cmp(&level(other)));
        let mut left: f64 = accounts.iter().map(|(_, it)| it.served.as_f64()).sum();
        let mut weights: f64 = accounts.iter().map(|(_, it)| f64::from(it.weight)).sum();
        let mut ratios = HashMap::default();
        for (tenant, account) in accounts {
            let weight = f64::from(account.weight);
            let entitled = account.demand.as_f64().min(left * weight / weights);
            left -= entitled;
            weights -= weight;
            if entitled > 0.0 {
                ratios.insert(tenant, account.served.as_f64() / entitled);
            }
        }
        Self { ratios }
    }

    /// What a tenant got, divided by what it was entitled to.
    #[must_use]
    pub fn ratio_of(&self, tenant: &str) -> Option<f64> {
        self.ratios.get(tenant).copied()
    }

    /// The Gini coefficient of the ratios: 0 if they are equal, and near 1 if one of many tenants got everything.
    #[must_use]
    pub fn gini(&self) -> f64 {
        let mut ratios = Vec::from_iter(self.ratios.values().copied());
        ratios.sort_by(f64::total_cmp);
        let (mut count, mut sum, mut differences) = (0.0, 0.0, 0.0);
        for ratio in ratios {
            differences += ratio * count - sum;
            count += 1.0;
            sum += ratio;
        }
        if sum > 0.0 {
            (differences / (count * sum)).max(0.0)
        } else {
            0.0
        }
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct Account {
    weight: u32,
    demand: Units,
    served: Units,
}

/// Collects demand and service in windows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Meter {
    began: Moment,
    open: HashMap<Arc<str>, Account>,
    last: Fairness,
}

impl Meter {
    /// Records a query that has ended or was turned away.
    pub(crate) fn record(
        &mut self,
        tenant: &Arc<str>,
        weight: u32,
        demand: Units,
        served: Units,
        now: Moment,
    ) {
        self.advance(now);
        let account = self.open.entry(Arc::clone(tenant)).or_default();
        *account = Account {
            weight,
            demand: account.demand + demand,
            served: account.served + served,
        };
    }

    /// The last complete window.
    pub(crate) fn last(&mut self, now: Moment) -> &Fairness {
        self.advance(now);
        &self.last
    }

    fn advance(&mut self, now: Moment) {
        let age = now.since(self.began);
        if age >= WINDOW * 2 {
            *self = Self {
                began: now,
                ..Self::default()
            };
        } else if age >= WINDOW {
            self.last = Fairness::of(self.open.drain());
            self.began = self.began.after(WINDOW);
        }
    }
}

#[cfg(test)]
mod tests;
