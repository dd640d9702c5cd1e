//! The hint to upgrade in a tenant's report, and the experiment on whether it works.
//!
//! The flag [`FLAG`] of the tenant `main` says what percentage of tenants are shown the hint. The others are the holdout group.

use std::ops::Range;
use std::sync::Arc;

use retrograph_access::{Kind, Rule, Rules, live_rules};
use retrograph_approvals::Flag;
use retrograph_approvals::latest_setting;
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::{Call, DEFAULT_TENANT, Entry, ForUsers};
use retrograph_usage::{Figures, hour_of};

use crate::asking::{self, giving, of_period};
use crate::totals::sum_up;
use crate::{datetime, int};

const FLAG: &str = "upgrade-hints";

/// The limits that make queries wait.
const LIMITS: [&str; 3] = ["unitsPerSecond", "concurrent", "queued"];

/// Less waiting is not worth a hint.
const WAIT_MIN_MICROS: u64 = 60_000_000;

/// The quantile of the normal distribution for an interval of 95 %.
const Z: f64 = 1.959_963_984_540_054;

/// The flag, and when it was set.
fn flag(call: &Call<'_, '_>) -> Result<Option<(Flag, SystemTime)>, QueryError> {
    let setting = latest_setting(&call.directory.records()?, DEFAULT_TENANT, FLAG)?;
    Ok(setting
        .map(|setting| (Flag::of(&setting), setting.time))
        .filter(|(flag, _)| flag.percent > 0.0))
}

fn limits(rules: &Rules, tenant: &str) -> [Option<i64>; 3] {
    LIMITS.map(
        |limit| match rules.get(&Rule::new(Kind::TenantLimit, &[tenant, limit])) {
            Some(Value::Int(value)) => Some(*value),
            _ => None,
        },
    )
}

/// The tenants whose limits made them wait in a period, with their figures.
fn held_back(
    call: &Call<'_, '_>,
    rules: &Rules,
    period: Range<i64>,
    tenant: Option<&str>,
) -> Result<Vec<(Arc<str>, Figures)>, QueryError> {
    let totals =
        sum_up(call, period, tenant, |_| 0)?
            .into_iter()
            .filter_map(|(tenant, mut parts)| {
                Some((Arc::<str>::from(tenant), parts.remove(&0)?.figures))
            });
    Ok(totals
        .filter(|(tenant, used)| {
            limits(rules, tenant) != [None; 3]
                && (used.rejected > 0 || used.waited_micros >= WAIT_MIN_MICROS)
        })
        .collect())
}

pub(crate) fn hint() -> Entry {
    let description = "The tenants whose report for a period has a hint to upgrade: their limits made them wait, and the flag `upgrade-hints` of `main` is on for them.";
    let entry =
        of_period(Needs::LOGIN, "usage.hints", description).may_take("tenant", Type::String);
    giving(
        entry,
        [
            ("tenant", Type::String),
            ("waitedSeconds", Type::Float),
            ("rejected", Type::Integer),
        ],
    )
    .rows(|call| {
        let (period, tenant) = (asking::period(call)?, asking::tenant(call, 2)?);
        let Some((flag, _)) = flag(call)? else {
            return Ok(Vec::new());
        };
        let rules = live_rules(call.directory.database(), &call.directory.records()?, None)?;
        let shown = held_back(call, &rules, period, tenant.as_deref())?
            .into_iter()
            .filter(|(tenant, _)| flag.is_on_for(tenant));
        Ok(shown
            .map(|(tenant, used)| {
                vec![
                    Value::String(tenant),
                    Value::Float(used.waited_micros as f64 / 1e6),
                    int(used.rejected),
                ]
            })
            .collect())
    })
}

pub(crate) fn effect() -> Entry {
    let description = "Of the tenants whose limits made them wait since the flag `upgrade-hints` was set, how many have a higher limit now, with the hint \
        and in the holdout group, and the difference of the two shares with its 95 % interval. No row while the flag is off.";
    let entry = Signature::new(Needs::INSPECT, "usage.hintEffect", description)
        .gives("since", Type::DateTime)
        .gives("percent", Type::Float);
    let entry = giving(
        entry,
        ["shown", "shownUpgraded", "holdout", "holdoutUpgraded"].map(|name| (name, Type::Integer)),
    );
    giving(
        entry,
        ["effect", "low", "high"].map(|name| (name, Type::Float)),
    )
    .rows(|call| {
        let Some((flag, since)) = flag(call)? else {
            return Ok(Vec::new());
        };
        let (database, records, mut groups) = (
            call.directory.database(),
            call.directory.records()?,
            [[0; 2]; 2],
        );
        let then = live_rules(
            database,
            &records,
            Some(
                database
                    .system_graph()
                    .reached_at(since)?
                    .unwrap_or_default(),
            ),
        )?;
        let now = live_rules(database, &records, None)?;
        for (tenant, _) in held_back(call, &then, hour_of(since)..i64::MAX, None)? {
            let exists = &*tenant == DEFAULT_TENANT
                || now.contains_key(&Rule::new(Kind::Tenant, &[&tenant]));
            let is_raised = |(before, after): (Option<i64>, Option<i64>)| {
                before.is_some_and(|before| after.is_none_or(|after| after > before))
            };
            let group = &mut groups[usize::from(!flag.is_on_for(&tenant))];
            group[0] += 1;
            group[1] += u64::from(
                exists
                    && limits(&then, &tenant)
                        .into_iter()
                        .zip(limits(&now, &tenant))
                        .any(is_raised),
            );
        }
        let effect = difference(groups).map_or([const { Value::Null }; 3], |effect| {
            effect.map(Value::Float)
        });
        Ok(vec![
            [
                &[datetime(since.0), Value::Float(flag.percent)][..],
                &groups.concat().into_iter().map(int).collect::<Vec<_>>(),
                &effect,
            ]
            .concat(),
        ])
    })
}

/// The difference between the shares of two groups, each given as its size and its successes, with Newcombe's interval from
/// Wilson's scores. There is none if a group is empty.
fn difference(groups: [[u64; 2]; 2]) -> Option<[f64; 3]> {
    let [one, other] = groups.map(|[size, successes]| {
        let (n, share) = (size as f64, successes as f64 / size as f64);
        let (middle, reach) = (
            share + Z * Z / (2.0 * n),
            Z * (share * (1.0 - share) / n + Z * Z / (4.0 * n * n)).sqrt(),
        );
        let [low, high] = [middle - reach, middle + reach].map(|bound| bound / (1.0 + Z * Z / n));
        (size > 0).then_some([share, share - low, high - share])
    });
    let (one, other) = (one?, other?);
    let difference = one[0] - other[0];
    Some([
        difference,
        difference - one[1].hypot(other[2]),
        difference + one[2].hypot(other[1]),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples are those of Newcombe, Statistics in Medicine 17 (1998), table II, method 10.
    #[test]
    fn intervals_are_those_of_newcombe() {
        for (groups, expected) in [
            ([[70, 56], [80, 48]], [0.2, 0.0524, 0.3339]),
            ([[10, 0], [20, 0]], [0.0, -0.1611, 0.2775]),
        ] {
            let found = difference(groups).expect("no group is empty");
            assert!(
                found
                    .iter()
                    .zip(expected)
                    .all(|(found, expected)| (found - expected).abs() < 1e-4),
                "{found:?}"
            );
        }
        assert_eq!(difference([[5, 1], [0, 0]]), None);
    }
}
