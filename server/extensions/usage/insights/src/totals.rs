//! The usage record as it is, and summed up.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry, ForUsers};
use retrograph_usage::{CLUSTER, Figures, HOUR, UsageRecord};

use crate::asking::{self, By, giving, of_period};
use crate::{datetime, int};

type Figure = (&'static str, Type, fn(&Figures) -> Value);

const FIGURES: [Figure; 19] = [
    ("units", Type::Float, |it| Value::Float(it.units())),
    ("queries", Type::Integer, |it| int(it.queries)),
    ("failed", Type::Integer, |it| int(it.failed)),
    ("errors", Type::Integer, |it| int(it.errors)),
    ("rejected", Type::Integer, |it| int(it.rejected)),
    ("denied", Type::Integer, |it| int(it.denied())),
    ("waitedSeconds", Type::Float, |it| {
        Value::Float(it.waited_micros as f64 / 1e6)
    }),
    ("p50Ms", Type::Integer, |it| {
        it.latency_ms(0.5).map_or(Value::Null, int)
    }),
    ("p99Ms", Type::Integer, |it| {
        it.latency_ms(0.99).map_or(Value::Null, int)
    }),
    ("appeals", Type::Integer, |it| int(it.appeals)),
    ("overrides", Type::Integer, |it| int(it.overrides)),
    ("epsilon", Type::Float, |it| {
        Value::Float(it.microepsilon as f64 / 1e6)
    }),
    ("psiRuns", Type::Integer, |it| int(it.psi_runs)),
    ("bytes", Type::Integer, |it| int(it.stored_bytes())),
    ("receipts", Type::Integer, |it| int(it.receipts)),
    ("verified", Type::Integer, |it| int(it.verified)),
    ("unverified", Type::Integer, |it| int(it.unverified)),
    ("denials", Type::Map, |it| {
        Value::map(
            it.denials
                .iter()
                .map(|(rule, count)| (rule.as_str(), int(*count))),
        )
    }),
    ("latency", Type::Any, |it| Value::list(it.latency.map(int))),
];

/// The use of a tenant in a part of a period.
#[derive(Default)]
pub(crate) struct Total {
    pub figures: Figures,
    /// The most request units in a second, as the mean of an hour at one member. Each member enforces a quota by itself.
    pub peak: f64,
}

/// Totals by tenant and the start of the part.
pub(crate) type Totals = BTreeMap<String, BTreeMap<i64, Total>>;

pub(crate) fn sum_up(
    call: &Call<'_, '_>,
    period: Range<i64>,
    tenant: Option<&str>,
    part: impl Fn(i64) -> i64,
) -> Result<Totals, QueryError> {
    let mut totals = Totals::new();
    UsageRecord(call.directory.database()).each_tenant_hour(period, tenant, |row| {
        let total = totals
            .entry(row.tenant)
            .or_default()
            .entry(part(row.hour))
            .or_default();
        total.figures.add(&row.figures);
        total.peak = total.peak.max(row.figures.units() / 3_600.0);
        (call.context.check)(0)
    })?;
    Ok(totals)
}

fn with_figures(entry: Signature) -> Signature {
    giving(entry, FIGURES.map(|(name, ty, _)| (name, ty)))
}

fn values(figures: &Figures) -> [Value; 19] {
    FIGURES.map(|(.., value)| value(figures))
}

pub(crate) fn totals() -> Entry {
    let description = "What each tenant has used in the hours that begin within a period: in 'total', or `by` 'hour', 'day', 'week' or 'month' of UTC.";
    let entry = of_period(Needs::LOGIN, "usage.totals", description)
        .may_take("by", Type::String)
        .may_take("tenant", Type::String);
    let entry = with_figures(
        entry
            .gives("tenant", Type::String)
            .gives("start", Type::DateTime),
    );
    entry
        .gives("peakUnitsPerSecond", Type::Float)
        .gives("limits", Type::Map)
        .rows(|call| {
            let (period, by) = (
                asking::period(call)?,
                By::of(call, 2, &["total", "hour", "day", "week", "month"])?,
            );
            let totals = sum_up(
                call,
                period.clone(),
                asking::tenant(call, 3)?.as_deref(),
                |hour| by.around(hour).start.max(period.start),
            )?;
            let (tenants, mut rows) = (call.directory.tenants()?, Vec::new());
            for (tenant, parts) in totals {
                let own = tenants
                    .iter()
                    .find(|known| *known.name == tenant)
                    .map(|known| known.limits.named());
                let limits = Value::map(
                    own.into_iter()
                        .flatten()
                        .map(|(name, value)| (name, Value::Int(value))),
                );
                for (start, total) in parts {
                    rows.push(
                        [
                            &[tenant.as_str().into(), datetime(start)][..],
                            &values(&total.figures),
                            &[Value::Float(total.peak), limits.clone()],
                        ]
                        .concat(),
                    );
                }
            }
            Ok(rows)
        })
}

pub(crate) fn records() -> Entry {
    let description = "The rows of the usage record: one for each hour, run of a member, and tenant. A row that `isFinal` does not change any more.";
    let entry =
        of_period(Needs::LOGIN, "usage.records", description).may_take("tenant", Type::String);
    let keys = [
        ("id", Type::String),
        ("tenant", Type::String),
        ("hour", Type::DateTime),
        ("member", Type::Integer),
        ("isFinal", Type::Boolean),
    ];
    with_figures(giving(entry, keys)).rows(|call| {
        let (record, period, now) = (
            UsageRecord(call.directory.database()),
            asking::period(call)?,
            MachineClock.now().0,
        );
        let runs = record.runs(period.start..i64::MAX)?;
        let complete = HashMap::<_, _>::from_iter(
            runs.iter()
                .map(|run| ((run.hour, run.member, run.run), run.is_complete())),
        );
        let last_runs = HashMap::<_, _>::from_iter(runs.iter().map(|run| (run.member, run.run)));
        let mut found = Vec::new();
        record.each_tenant_hour(period, asking::tenant(call, 2)?.as_deref(), |row| {
            let is_final = match (row.member, row.run) {
                CLUSTER => now >= row.hour + 3 * HOUR,
                (member, run) => {
                    complete.get(&(row.hour, member, run)) == Some(&true)
                        || last_runs.get(&member).is_some_and(|last| *last != run)
                }
            };
            let keys = [
                Value::string(row.key()),
                row.tenant.as_str().into(),
                datetime(row.hour),
                int(row.member),
                Value::Bool(is_final),
            ];
            found.push((
                row.hour,
                row.key(),
                [&keys[..], &values(&row.figures)].concat(),
            ));
            (call.context.check)(0)
        })?;
        found.sort_unstable_by(|one, other| (one.0, &one.1).cmp(&(other.0, &other.1)));
        Ok(found.into_iter().map(|(.., row)| row).collect())
    })
}

pub(crate) fn gaps() -> Entry {
    let description = "The times in a period of which the usage record says nothing, because a member `wasStopped` or has lost its counts.";
    let columns = [
        ("member", Type::Integer),
        ("from", Type::DateTime),
        ("to", Type::DateTime),
        ("wasStopped", Type::Boolean),
    ];
    giving(of_period(Needs::LOGIN, "usage.gaps", description), columns).rows(|call| {
        asking::tenant(call, 2)?;
        let gaps = UsageRecord(call.directory.database())
            .gaps(&asking::period(call)?, MachineClock.now())?;
        Ok(gaps
            .iter()
            .map(|gap| {
                vec![
                    int(gap.member),
                    datetime(gap.period.start),
                    datetime(gap.period.end),
                    Value::Bool(gap.was_stopped),
                ]
            })
            .collect())
    })
}
