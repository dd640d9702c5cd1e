//! Findings about access: denials that rose after a change, and roles that are not used.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use retrograph_access::{History, Kind, Rule, Rules, Step, live_rules};
use retrograph_engine::QueryError;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::period::DAY;
use retrograph_identity::{EVERY_GRAPH, ROLES};
use retrograph_usage::{HOUR, UsageRecord, hour_of};

use super::{Forecast, Risk, Warning, date};
use crate::failed;
use crate::totals::sum_up;

/// Changes of this time are looked at, and the same time before each is the baseline.
const WEEK: i64 = 7 * DAY;

/// Denials have risen if there are so many, and their rate has grown by this factor.
const DENIALS_MIN: u64 = 10;
const RISE: f64 = 3.0;

impl Forecast<'_, '_, '_> {
    pub(super) fn denials(&self) -> Result<Vec<Warning>, QueryError> {
        let mut totals = sum_up(
            self.call,
            self.now - 2 * WEEK..i64::MAX,
            self.tenant.as_deref(),
            |hour| hour,
        )?;
        totals.retain(|_, hours| {
            hours
                .values()
                .map(|total| total.figures.denied())
                .sum::<u64>()
                >= DENIALS_MIN
        });
        if totals.is_empty() {
            return Ok(Vec::new());
        }
        let steps = History::since(self.call.directory.database(), SystemTime(self.now - WEEK))?
            .collect::<Result<Vec<_>, _>>()?;
        let mut warnings = Vec::new();
        for (tenant, hours) in totals {
            let rise = |step: &Step| {
                // Denials are counted by the hour, and those of the change's own hour may have come before it.
                let (hour, first) = (
                    hour_of(step.time) + HOUR,
                    hours.keys().next().copied().unwrap_or_default(),
                );
                let denied = |from, to| {
                    hours
                        .range(from..to)
                        .map(|(_, total)| total.figures.denied())
                        .sum::<u64>()
                };
                let rate =
                    |count: u64, time: i64| count as f64 / (time as f64 / HOUR as f64).max(1.0);
                let (count, start) = (denied(hour, i64::MAX), (hour - WEEK).max(first).min(hour));
                let [before, after] = [
                    rate(denied(start, hour), hour - start),
                    rate(count, self.now - hour),
                ];
                (count >= DENIALS_MIN && after >= RISE * before).then_some((before, after))
            };
            // Of changes within one hour, the latest is named.
            let rising = steps
                .iter()
                .rev()
                .filter_map(|step| Some((step, rise(step)?)));
            if let Some((step, (before, after))) = rising
                .max_by(|(_, one), (_, other)| (one.1 - one.0).total_cmp(&(other.1 - other.0)))
            {
                let which = match steps
                    .iter()
                    .filter(|other| hour_of(other.time) == hour_of(step.time))
                    .count()
                {
                    1 => "a change".to_owned(),
                    count => format!("this or another of {count} changes"),
                };
                warnings.push(Warning {
                    time: self.now,
                    tenant: Some(tenant.into()),
                    kind: Risk::Denials,
                    subject: format!("policy version {}", step.version),
                    reason: format!("denials rose from {before:.1} to {after:.1} an hour after {which} of access on {}", date(step.time.0)),
                    fix: None,
                });
            }
        }
        Ok(warnings)
    }

    /// A role is unused if its user has had it all the time, and has run nothing on the graphs that it grants.
    pub(super) fn unused_roles(&self, days: i64) -> Result<Vec<Warning>, QueryError> {
        let database = self.call.directory.database();
        // A day without a record says nothing about use, so the period reaches back further by each such day.
        let runs = UsageRecord(database).runs(i64::MIN..self.now)?;
        let recorded = BTreeSet::from_iter(runs.iter().map(|run| run.hour.div_euclid(DAY)));
        let Some(first) = recorded.iter().nth_back(days as usize) else {
            return Ok(Vec::new());
        };
        let since = first * DAY + self.now.rem_euclid(DAY);
        let Some(then) = database.system_graph().reached_at(SystemTime(since))? else {
            return Ok(Vec::new());
        };
        let records = self.call.directory.records()?;
        let (rules, earlier) = (
            live_rules(database, &records, None)?,
            live_rules(database, &records, Some(then))?,
        );
        let mut used = retrograph_usage::Figures::default();
        for total in sum_up(self.call, hour_of(SystemTime(since))..i64::MAX, None, |_| 0)?
            .values()
            .flat_map(|parts| parts.values())
        {
            used.add(&total.figures);
        }
        let in_service = HashSet::<_>::from_iter(
            database
                .names_in_service()
                .map_err(failed)?
                .into_iter()
                .map(|[own, _]| own),
        );
        let mut warnings = Vec::new();
        for user in self
            .call
            .directory
            .users()?
            .into_iter()
            .filter(|user| self.is_about(&user.tenant))
        {
            let graphs = BTreeSet::from_iter(
                used.active
                    .get(&*user.id)
                    .into_iter()
                    .flatten()
                    .map(|graph| database.graph_name(graph)),
            );
            // A graph that was renamed or retired since may be any of those that the role grants.
            let uses = |granted: &str| {
                graphs.iter().any(|graph| {
                    granted == EVERY_GRAPH
                        || *graph == database.graph_name(granted)
                        || !in_service.contains(graph)
                })
            };
            for role in &user.roles {
                let (membership, granted) = (
                    Rule::new(Kind::Membership, &[&user.name, role]),
                    granted_graphs(&rules, role),
                );
                if earlier.contains_key(&membership)
                    && !granted.is_empty()
                    && !granted.into_iter().any(uses)
                {
                    warnings.push(Warning {
                        time: self.now,
                        tenant: Some(Arc::clone(&user.tenant)),
                        kind: Risk::UnusedRight,
                        subject: format!("role {role} of {}", user.name),
                        reason: format!("the user has run nothing on its graphs for {days} days"),
                        fix: is_safe_to_remove(&rules, role).then_some((membership, Value::Null)),
                    });
                }
            }
        }
        Ok(warnings)
    }
}

fn granted_graphs<'r>(rules: &'r Rules, role: &str) -> Vec<&'r str> {
    if ROLES.iter().any(|built_in| built_in.name == role) {
        return vec![EVERY_GRAPH];
    }
    let own = rules
        .range(Rule::new(Kind::RoleGrant, &[role])..)
        .take_while(|(rule, _)| rule.kind == Kind::RoleGrant && *rule.names[0] == *role);
    own.map(|(rule, _)| &*rule.names[1]).collect()
}

/// Without a role that denies something, a user might see more. Without `admin`, nobody might be left to administer.
fn is_safe_to_remove(rules: &Rules, role: &str) -> bool {
    let restricts = |(rule, value): (&Rule, &Value)| match (rule.kind, value) {
        (Kind::Privilege, _) => *rule.names[0] == *role && rule.names[1].starts_with("DENY"),
        (Kind::Policy, Value::String(text)) => text.contains(&format!("\"{role}\"")),
        _ => false,
    };
    role != "admin" && !rules.iter().any(restricts)
}
