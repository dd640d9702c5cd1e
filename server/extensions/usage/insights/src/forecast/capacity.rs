//! Forecasts of what runs out: quotas, privacy budgets, disks, certificates and keys.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use retrograph_access::{Kind, Rule};
use retrograph_engine::QueryError;
use retrograph_graph::value::Value;
use retrograph_identity::period::DAY;
use retrograph_usage::{RunHour, UsageRecord};

use super::{Forecast, Risk, Warning, date};
use crate::asking::rows_of;
use crate::instant;
use crate::trend::{Trend, WINDOW, days_until_spent};

/// A fix raises a quota to this multiple of the expected peak.
const HEADROOM: f64 = 1.25;

/// A disk counts as full from this share on, because compactions need room.
const FULL: f64 = 0.95;

/// Spending is expected to go on as in so many days.
const SPENDING_DAYS: i64 = 7;

impl Forecast<'_, '_, '_> {
    const fn window_start(&self) -> i64 {
        self.today() - WINDOW as i64 * DAY
    }

    /// A value for each day of the window.
    fn daily(&self, value: impl Fn(i64) -> Option<f64>) -> Vec<Option<f64>> {
        (0..WINDOW as i64)
            .map(|day| value(self.window_start() + day * DAY))
            .collect()
    }

    pub(super) fn quotas(&self) -> Result<Vec<Warning>, QueryError> {
        let (record, tenants) = (
            UsageRecord(self.call.directory.database()),
            self.call.directory.tenants()?,
        );
        let quota_of = HashMap::<_, _>::from_iter(
            tenants
                .iter()
                .map(|it| (&*it.name, it.quota_of.as_ref().unwrap_or(&it.name))),
        );
        let (mut hours, mut rejected) = (HashMap::<_, f64>::new(), HashMap::<_, u64>::new());
        // The forecast of one tenant goes into its report, so it must not show the use of those who share its quota.
        record.each_tenant_hour(
            self.window_start()..i64::MAX,
            self.tenant.as_deref(),
            |row| {
                if let Some(quota) = quota_of.get(&*row.tenant) {
                    *hours.entry((*quota, row.hour, row.member)).or_default() +=
                        row.figures.units() / 3_600.0;
                    *rejected.entry(*quota).or_default() += if row.hour >= self.now - DAY {
                        row.figures.rejected
                    } else {
                        0
                    };
                }
                (self.call.context.check)(0)
            },
        )?;
        let mut peaks = HashMap::<_, BTreeMap<i64, f64>>::new();
        for ((quota, hour, _), rate) in hours {
            let peak = peaks
                .entry(quota)
                .or_default()
                .entry(hour - hour.rem_euclid(DAY))
                .or_default();
            *peak = peak.max(rate);
        }
        let recorded = Vec::from_iter(
            record
                .runs(self.window_start()..self.today())?
                .iter()
                .map(|run| run.hour.div_euclid(DAY)),
        );
        let warning = |tenant: &retrograph_identity::TenantInfo| {
            let (limit, peaks) = (
                tenant.limits.units_per_second? as f64,
                peaks.get(&tenant.name)?,
            );
            let is_known = |day: i64| {
                recorded.binary_search(&day.div_euclid(DAY)).is_ok()
                    && peaks.range(..=day).next().is_some()
            };
            let trend = Trend::of(
                &self.daily(|day| is_known(day).then(|| peaks.get(&day).copied().unwrap_or(0.0))),
            );
            let (ahead, reason) = match rejected.get(&tenant.name) {
                Some(count @ 1..) => (
                    0,
                    format!(
                        "{count} queries were rejected in the last 24 hours, under a limit of {limit} units a second"
                    ),
                ),
                _ => {
                    let trend = trend.as_ref()?;
                    let reason = format!(
                        "the busiest hour of a day reaches the limit of {limit} units a second; it changes by {:+.2} a day",
                        trend.slope
                    );
                    (trend.days_until(limit, self.days)?, reason)
                }
            };
            let expected = trend
                .iter()
                .flat_map(|trend| (0..=self.days).filter_map(|ahead| trend.at(ahead)))
                .fold(0.0, f64::max);
            let fix = (expected >= limit).then(|| {
                (
                    Rule::new(Kind::TenantLimit, &[&tenant.name, "unitsPerSecond"]),
                    Value::Int((expected * HEADROOM).ceil() as i64),
                )
            });
            Some(Warning {
                time: self.today() + i64::from(ahead) * DAY,
                tenant: Some(Arc::clone(&tenant.name)),
                kind: Risk::Quota,
                subject: "unitsPerSecond".to_owned(),
                reason,
                fix,
            })
        };
        Ok(tenants
            .iter()
            .filter(|tenant| self.is_about(&tenant.name))
            .filter_map(warning)
            .collect())
    }

    /// A budget has no fix, because only its owner can say how much more may be revealed.
    pub(super) fn budgets(&self) -> Result<Vec<Warning>, QueryError> {
        let text = "MATCH (d:PrivacyDataset {graph: $graph}), (s:PrivacySpend {dataset: d.id}) \
                    WHERE CASE $scope WHEN 'tenant' THEN s.tenant ELSE s.analystName END = $name \
                    RETURN {tenant: max(s.tenant), first: min(s.time), recent: sum(CASE WHEN s.time >= $since THEN s.epsilon ELSE 0 END)}";
        let (records, mut warnings) = (self.call.directory.records()?, Vec::new());
        for budget in rows_of(self.call, "privacy.budgets")? {
            let since = self.now - SPENDING_DAYS * DAY;
            let parameters = [
                ("graph", budget.value("graph")),
                ("scope", budget.value("scope")),
                ("name", budget.value("name")),
                ("since", Value::Int(since)),
            ];
            let (Some(spends), Value::Float(left)) =
                (records.run(text, parameters)?.pop(), budget.value("left"))
            else {
                continue;
            };
            let (spent, days) = (
                spends.count("recent") as f64 / 1e6,
                (self.now
                    - spends
                        .time("first")
                        .map_or(since, |first| first.0.max(since))) as f64
                    / DAY as f64,
            );
            let Some(ahead) = days_until_spent(left, spent, days).filter(|ahead| {
                *ahead <= f64::from(self.days + 1) && self.is_about(&spends.text("tenant"))
            }) else {
                continue;
            };
            let time = self.now + (ahead * DAY as f64) as i64;
            if instant(&budget.value("renews")).is_none_or(|renews| time < renews) {
                warnings.push(Warning {
                    time,
                    tenant: Some(spends.text("tenant")),
                    kind: Risk::Budget,
                    subject: format!("{} {} on {}", budget.text("scope"), budget.text("name"), budget.text("graph")),
                    reason: format!("ε = {left} is left, and ε = {spent} was spent in the last {SPENDING_DAYS} days"),
                    fix: None,
                });
            }
        }
        Ok(warnings)
    }

    /// The members whose disks are full now, or were when they last answered, with the percentages. Such a member cannot write that
    /// to the usage record.
    fn full_disks(&self) -> Result<Vec<(u64, u64)>, QueryError> {
        let database = self.call.directory.database();
        let mut all = match (&self.tenant, database.is_member()) {
            (Some(_), _) => Vec::new(),
            (None, false) => Vec::from_iter(database.disk().map(|disk| (1, disk.used_percent()))),
            (None, true) => {
                let members = rows_of(self.call, "cluster.members")?;
                members
                    .iter()
                    .map(|it| (it.count("id"), it.count("diskUsedPercent")))
                    .collect()
            }
        };
        all.retain(|(_, percent)| *percent as f64 >= 100.0 * FULL);
        Ok(all)
    }

    /// Disks and certificates, of which tenants are not told.
    pub(super) fn members(&self) -> Result<Vec<Warning>, QueryError> {
        let (mut members, mut warnings) =
            (BTreeMap::<u64, BTreeMap<i64, RunHour>>::new(), Vec::new());
        for run in UsageRecord(self.call.directory.database())
            .runs(self.window_start()..i64::MAX)?
            .into_iter()
            .filter(|_| self.tenant.is_none())
        {
            members
                .entry(run.member)
                .or_default()
                .insert(run.hour - run.hour.rem_euclid(DAY), run);
        }
        let full = self.full_disks()?;
        let is_named = |member: &u64| full.iter().any(|(id, _)| id == member);
        warnings.extend(full.iter().map(|(member, percent)| Warning {
            time: self.now,
            tenant: None,
            kind: Risk::Disk,
            subject: format!("member {member}"),
            reason: format!("its disk is {percent} % full"),
            fix: None,
        }));
        for (member, days) in members {
            let Some(host) = days
                .values()
                .next_back()
                .filter(|last| last.until >= self.now - 2 * DAY)
                .map(|last| &last.host)
            else {
                continue;
            };
            let mut warn = |time, kind, reason| {
                warnings.push(Warning {
                    time,
                    tenant: None,
                    kind,
                    subject: format!("member {member}"),
                    reason,
                    fix: None,
                })
            };
            if let Some(ends) = host.certificate_ends {
                warn(
                    ends,
                    Risk::Certificate,
                    format!("its TLS certificate ends on {}", date(ends)),
                );
            }
            let used = |host: &retrograph_usage::Host| {
                (host.disk_size > 0).then(|| host.disk_size.saturating_sub(host.disk_free) as f64)
            };
            let (Some(present), size) = (used(host), host.disk_size as f64) else {
                continue;
            };
            let state = format!("its disk is {:.0} % full", 100.0 * present / size);
            match Trend::of(&self.daily(|day| used(&days.get(&day)?.host)))
                .filter(|trend| trend.slope > 0.0)
            {
                _ if is_named(&member) => {}
                _ if present >= FULL * size => warn(self.now, Risk::Disk, state),
                Some(trend) => {
                    let ahead =
                        ((FULL * size - present) / trend.slope).min(f64::from(self.days + 2));
                    warn(
                        self.now + (ahead * DAY as f64) as i64,
                        Risk::Disk,
                        format!("{state}, and fills by {:.1} MB a day", trend.slope / 1e6),
                    );
                }
                None => {}
            }
        }
        Ok(warnings)
    }

    pub(super) fn api_keys(&self) -> Result<Vec<Warning>, QueryError> {
        let text = "MATCH (k:ApiKey)-[:OF]->(u:User) WHERE k.expires > $now RETURN k {.id, .expires, user: u.name, tenant: u.tenant}";
        let keys = self
            .call
            .directory
            .records()?
            .run(text, [("now", Value::Int(self.now))])?;
        let warning = |key: &retrograph_identity::Record| {
            let (time, subject) = (
                key.time("expires")?.0,
                format!("API key {} of {}", key.text("id"), key.text("user")),
            );
            Some(Warning {
                time,
                tenant: Some(key.text("tenant")),
                kind: Risk::Certificate,
                subject,
                reason: format!("the key ends on {}", date(time)),
                fix: None,
            })
        };
        Ok(keys
            .iter()
            .filter(|key| self.is_about(&key.text("tenant")))
            .filter_map(warning)
            .collect())
    }
}
