//! What the holder of a budget has spent and has left.

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::period::{self, DAY};
use retrograph_identity::{Record, Records};
use retrograph_privacy::{Accountant, Cost};
use retrograph_server::damaged_record;

use crate::budget::Budget;

use crate::{ALERT_LEVELS, cost_of};

const SPENDS: &str = "MATCH (s:PrivacySpend {dataset: $dataset}) WHERE s[$scope] = $holder \
    WITH s.epsilon AS epsilon, s.delta AS delta, s.time >= $start AS isCurrent, count(*) AS count, \
         max(CASE WHEN $scope IN s.exhausts THEN s.time END) AS exhausted \
    RETURN {epsilon: epsilon, delta: delta, isCurrent: isCurrent, count: count, exhausted: exhausted}";

const ALLOWANCES: &str =
    "MATCH (a:PrivacyAllowance {dataset: $dataset}) WHERE a[$scope] = $holder RETURN properties(a)";

/// An account at one instant.
pub(crate) struct Account {
    pub(crate) budget: Budget,
    /// The budget and what appeals have added in this period.
    pub(crate) limit: Cost,
    /// The costs of this period, each with the number of its queries.
    spends: Vec<(Cost, u64)>,
    pub(crate) spent: Cost,
    /// The loss over all periods. Renewal does not undo it.
    pub(crate) total: Cost,
    /// How many k-anonymous answers were given in all periods. No ε bounds what they reveal.
    pub(crate) exact_answers: u64,
    pub(crate) renews: Option<SystemTime>,
    /// Until when it is closed because it was used up, if that is in the future.
    pub(crate) cools_until: Option<SystemTime>,
}

impl Account {
    pub(crate) fn read(
        records: &Records<'_>,
        dataset: &Arc<str>,
        budget: Budget,
        accountant: &dyn Accountant,
        now: SystemTime,
    ) -> Result<Self, QueryError> {
        let (start, renews) = period::around(&budget.period, now);
        let parameters = [
            ("dataset", Value::String(Arc::clone(dataset))),
            ("scope", budget.scope.name().into()),
            ("holder", Value::String(Arc::clone(&budget.holder))),
            ("start", Value::Int(start.0)),
        ];
        let (groups, allowances) = (
            records.run(SPENDS, parameters.clone())?,
            records.run(ALLOWANCES, parameters)?,
        );
        let counted = |group: &Record| Ok((cost_of("PrivacySpend", group)?, group.count("count")));
        let all = groups
            .iter()
            .map(counted)
            .collect::<Result<Vec<_>, QueryError>>()?;
        let mut spends = Vec::new();
        for (group, spend) in groups.iter().zip(&all) {
            // `isCurrent` is null if a spend has no time.
            let is_current: Option<bool> = group.field("PrivacySpend", "isCurrent")?;
            if is_current.ok_or_else(|| damaged_record("PrivacySpend", "time"))? {
                spends.push(*spend);
            }
        }
        let granted = |it: &Record| {
            Ok((
                it.field("PrivacyAllowance", "time")?,
                cost_of("PrivacyAllowance", it)?,
            ))
        };
        let allowances = allowances
            .iter()
            .map(granted)
            .collect::<Result<Vec<(SystemTime, _)>, QueryError>>()?;
        let added = allowances.iter().filter(|(time, _)| *time >= start);
        let exhausted = groups
            .iter()
            .filter_map(|group| group.time("exhausted"))
            .max();
        // An appeal that is granted later ends the cooling period.
        let exhausted =
            exhausted.filter(|time| allowances.iter().all(|(granted, _)| granted < time));
        Ok(Self {
            limit: added.map(|(_, cost)| *cost).fold(budget.limit, Cost::plus),
            spent: accountant.compose(&spends),
            total: accountant.compose(&all),
            exact_answers: all
                .iter()
                .filter(|(cost, _)| cost.epsilon == 0)
                .map(|(_, count)| count)
                .sum(),
            cools_until: exhausted
                .map(|time| SystemTime(time.0 + budget.cooling_days * DAY))
                .filter(|end| *end > now),
            spends,
            renews,
            budget,
        })
    }

    /// What the period's spending would be after one more query.
    pub(crate) fn spent_after(&self, cost: Cost, accountant: &dyn Accountant) -> Cost {
        accountant.compose(&[&self.spends[..], &[(cost, 1)]].concat())
    }

    /// The highest alert level that this spending reaches; 0 if none.
    pub(crate) fn level(&self, spent: Cost) -> u64 {
        let reaches = |spent: u64, limit: u64, level: u64| {
            spent > 0 && u128::from(spent) * 100 >= u128::from(limit) * u128::from(level)
        };
        // A remainder that pays for no query counts as spent.
        let is_used_up = spent.epsilon > 0 && self.limit.minus(spent).epsilon < Cost::EPSILON_MIN;
        let is_reached = |level: &u64| {
            is_used_up
                || reaches(spent.epsilon, self.limit.epsilon, *level)
                || reaches(spent.delta, self.limit.delta, *level)
        };
        ALERT_LEVELS.into_iter().rfind(is_reached).unwrap_or(0)
    }

    /// Why it cannot pay for a query, if it cannot.
    pub(crate) fn shortfall(&self, cost: Cost, accountant: &dyn Accountant) -> Option<String> {
        let whose = format!(
            "the privacy budget of {} `{}`",
            self.budget.scope.name(),
            self.budget.name
        );
        if let Some(end) = self.cools_until {
            return Some(format!(
                "{whose} was used up, and its cooling period lasts until {}",
                end.datetime()
            ));
        }
        if self.spent_after(cost, accountant).is_within(self.limit) {
            return None;
        }
        let amount = |amount: Cost| match cost.delta {
            0 => format!("ε = {}", amount.epsilon()),
            _ => format!("ε = {} and δ = {:e}", amount.epsilon(), amount.delta()),
        };
        let renewal = self.renews.map_or("it does not renew".to_owned(), |time| {
            format!("it renews at {}", time.datetime())
        });
        Some(format!(
            "{whose} has {} left, and the query costs {}; {renewal}",
            amount(self.limit.minus(self.spent)),
            amount(cost)
        ))
    }
}

#[cfg(test)]
mod tests {
    use retrograph_identity::Directory;
    use retrograph_privacy::BasicComposition;
    use retrograph_server::{Database, OpenOptions};

    use super::*;
    use crate::budget::Scope;

    #[test]
    fn a_budget_renews_after_its_period_and_its_cooling_and_the_total_loss_stays() {
        let folder = tempfile::tempdir().expect("a folder");
        let database =
            Database::open(&folder.path().join("data"), OpenOptions::creating()).expect("opened");
        let directory = Directory::open(database).expect("opened");
        let spend = "CREATE (:PrivacySpend {dataset: 'd', tenant: 't', epsilon: 1000000, delta: 0, time: $time, exhausts: ['tenant']})";
        let written = directory.change_records(&"test".into(), "spend", |records| {
            records.run(spend, [("time", Value::Int(DAY / 2))])
        });
        written.expect("written");
        let one = Cost {
            epsilon: 1_000_000,
            delta: 0,
        };
        let at = |time: i64, cooling_days: i64| {
            let budget = Budget {
                scope: Scope::Tenant,
                holder: "t".into(),
                name: "t".into(),
                limit: one,
                k: None,
                period: "day".into(),
                cooling_days,
                approver: "admin".into(),
            };
            let records = directory.records().expect("readable");
            let account = Account::read(
                &records,
                &"d".into(),
                budget,
                &BasicComposition,
                SystemTime(time),
            )
            .expect("read");
            assert_eq!(account.total, one);
            account
                .shortfall(one, &BasicComposition)
                .unwrap_or_default()
        };
        assert!(at(DAY - 1, 0).ends_with(
            "has ε = 0 left, and the query costs ε = 1; it renews at 1970-01-02T00:00Z"
        ));
        assert_eq!(at(DAY, 0), "");
        assert!(at(2 * DAY, 2).ends_with("cooling period lasts until 1970-01-03T12:00Z"));
        assert_eq!(at(3 * DAY, 2), "");
    }
}
