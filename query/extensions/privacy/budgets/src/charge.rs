//! Charges a query to the accounts of its analyst and tenant, in one transaction on `system`.
//!
//! Every charge writes the dataset's node. So two charges conflict and are ordered, whichever member commits them.

use std::sync::Arc;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_errors::ErrorCode;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Principal, Records};
use retrograph_privacy::{Cost, Mechanism};
use tracing::warn;

use crate::account::Account;
use crate::budget::Budget;
use crate::dataset::{Dataset, is_frozen};
use crate::metrics::Charged;
use crate::{Budgets, appeals, stored};

/// A query that is to be paid for.
pub(crate) struct Charge<'c> {
    pub(crate) budgets: &'c Budgets,
    pub(crate) dataset: &'c Dataset,
    pub(crate) analyst: &'c Principal,
    pub(crate) mechanism: Mechanism,
    /// The id of its spend.
    pub(crate) id: &'c str,
    /// The hash under which its answer is stored.
    pub(crate) key: &'c str,
}

pub(crate) fn denied(message: String) -> QueryError {
    RuntimeError::argument(message)
        .with_code(ErrorCode::PrivacyBudgetExceeded)
        .into()
}

/// The budgets that limit an analyst: their own if they have one, and then their tenant's.
pub(crate) fn budgets_of(
    records: &Records<'_>,
    dataset: &Dataset,
    analyst: &Principal,
) -> Result<Vec<Budget>, QueryError> {
    let all = Budget::all(records, &dataset.id)?;
    let Some(of_tenant) = Budget::of_tenant(&all, &analyst.tenant) else {
        let (tenant, graph) = (&analyst.tenant, &dataset.name);
        return Err(denied(format!(
            "tenant `{tenant}` has no privacy budget on graph `{graph}`; an administrator sets one with `privacy.setBudget`"
        )));
    };
    Ok(Budget::of_analyst(&all, &analyst.id, &analyst.name)
        .into_iter()
        .chain([of_tenant])
        .collect())
}

impl Charge<'_> {
    pub(crate) const fn cost(&self) -> Cost {
        match self.mechanism {
            Mechanism::Noise(cost) => cost,
            Mechanism::Threshold(_) => Cost {
                epsilon: 0,
                delta: 0,
            },
        }
    }

    /// Records the spend durably, or refuses the query and changes nothing.
    pub(crate) fn commit(&self, call: &Call<'_, '_>) -> Result<(), QueryError> {
        let activity = format!("spend privacy budget on graph `{}`", self.dataset.name);
        let (charged, _) = call.directory.change_records(&call.actor(), &activity, |records| {
            if is_frozen(&self.dataset.record(records)?, call.directory) {
                return Err(denied(format!(
                    "the privacy budgets of graph `{}` are frozen, because the database was restored and spends may be missing; \
                     an administrator and a second person reopen them with `privacy.reopen`",
                    self.dataset.name
                )));
            }
            let now = MachineClock.now();
            let accounts = self.solvent_accounts(records, now)?;
            self.record(records, accounts, now)
        })?;
        charged.iter().for_each(|charged| self.report(charged));
        Ok(())
    }

    /// The accounts, if all can pay. Approved appeals are used only if they are needed.
    fn solvent_accounts(
        &self,
        records: &Records<'_>,
        now: SystemTime,
    ) -> Result<Vec<Account>, QueryError> {
        let (accountant, budgets) = (
            &*self.budgets.accountant,
            budgets_of(records, self.dataset, self.analyst)?,
        );
        if let Mechanism::Threshold(k) = self.mechanism {
            return budgets
                .iter()
                .try_for_each(|budget| check_k(budget, k))
                .map(|()| Vec::new());
        }
        loop {
            let read = |budget: &Budget| {
                Account::read(records, &self.dataset.id, budget.clone(), accountant, now)
            };
            let accounts: Vec<Account> = budgets.iter().map(read).collect::<Result<_, _>>()?;
            let Some(shortfall) = accounts
                .iter()
                .find_map(|account| account.shortfall(self.cost(), accountant))
            else {
                return Ok(accounts);
            };
            if !appeals::redeem(records, self.dataset, self.analyst, now)? {
                let (role, graph) = (appeals::approver(&budgets), &self.dataset.name);
                return Err(denied(format!(
                    "{shortfall}. To ask a user with the role `{role}` for more, run CALL privacy.appeal('{graph}', {:?}, 'your reason')",
                    self.cost().epsilon()
                )));
            }
        }
    }

    fn record(
        &self,
        records: &Records<'_>,
        accounts: Vec<Account>,
        now: SystemTime,
    ) -> Result<Vec<Charged>, QueryError> {
        let charged = |account: Account| {
            let spent = account.spent_after(self.cost(), &*self.budgets.accountant);
            let share = |spent: u64, limit: u64| spent as f64 / limit.max(1) as f64;
            Charged {
                before: account.level(account.spent),
                after: account.level(spent),
                ratio: share(spent.epsilon, account.limit.epsilon)
                    .max(share(spent.delta, account.limit.delta)),
                renews: account.renews,
                budget: account.budget,
            }
        };
        let charged = Vec::from_iter(accounts.into_iter().map(charged));
        let exhausts = charged
            .iter()
            .filter(|it| it.before < 100 && it.after == 100)
            .map(|it| Value::from(it.budget.scope.name()));
        let spend = Value::map([
            self.dataset.parameter(),
            ("id", self.id.into()),
            ("key", self.key.into()),
            ("analyst", Value::String(Arc::clone(&self.analyst.id))),
            ("analystName", Value::String(Arc::clone(&self.analyst.name))),
            ("tenant", Value::String(Arc::clone(&self.analyst.tenant))),
            ("epsilon", stored(self.cost().epsilon)),
            ("delta", stored(self.cost().delta)),
            // It comes after the appeals that paid for it.
            ("time", Value::Int(now.0 + 1)),
            ("exhausts", Value::list(Vec::from_iter(exhausts))),
        ]);
        let text = "MATCH (d:PrivacyDataset {id: $dataset}) SET d.spends = d.spends + 1 CREATE (s:PrivacySpend) SET s = $spend";
        records.run(text, [self.dataset.parameter(), ("spend", spend)])?;
        Ok(charged)
    }

    fn report(&self, charged: &Charged) {
        self.budgets.metrics.count(&self.dataset.name, charged);
        if charged.after > charged.before {
            warn!(
                graph = self.dataset.name,
                scope = charged.budget.scope.name(),
                name = &*charged.budget.name,
                percent = charged.after,
                "a privacy budget has reached an alert level"
            );
        }
    }
}

fn check_k(budget: &Budget, k: u64) -> Result<(), QueryError> {
    let whose = format!(
        "the privacy budget of {} `{}`",
        budget.scope.name(),
        budget.name
    );
    match budget.k {
        Some(least) if k >= least => Ok(()),
        Some(least) => Err(denied(format!("{whose} needs `K` of at least {least}"))),
        None => Err(denied(format!(
            "{whose} does not allow k-anonymous queries, which protect less; use `PRIVATE EPSILON`"
        ))),
    }
}
