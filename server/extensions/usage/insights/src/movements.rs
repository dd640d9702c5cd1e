//! `usage.movements`: how the amounts of tenants have moved from one period to the next.

use std::collections::BTreeMap;

use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry, ForUsers, Rows};
use retrograph_usage::Figures;
use serde::Deserialize;

use crate::asking::{self, By, giving, of_period};
use crate::totals::sum_up;
use crate::{datetime, refused};

/// The most periods of one call.
const PERIODS_MAX: usize = 1_000;

const MOVEMENTS: [&str; 5] = ["new", "expansion", "contraction", "churn", "reactivation"];

/// A price file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PriceFile {
    currency: String,
    prices: Prices,
    /// Prices that differ for single tenants.
    #[serde(default)]
    tenants: BTreeMap<String, Prices>,
}

/// The prices of one period.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Prices {
    /// For a period in which the tenant ran a query.
    base: Option<f64>,
    million_units: Option<f64>,
    million_queries: Option<f64>,
    gigabyte: Option<f64>,
    psi_run: Option<f64>,
}

impl Prices {
    const fn all(self) -> [Option<f64>; 5] {
        [
            self.base,
            self.million_units,
            self.million_queries,
            self.gigabyte,
            self.psi_run,
        ]
    }
}

impl PriceFile {
    fn read(text: &str) -> Result<Self, QueryError> {
        let file: Self = toml::from_str(text.trim_start_matches('\u{feff}')).map_err(|error| {
            refused(format!("the price file: {}", error.to_string().trim_end()))
        })?;
        let is_sound = file
            .tenants
            .values()
            .chain([&file.prices])
            .flat_map(|prices| prices.all())
            .flatten()
            .all(|price| (0.0..=1e12).contains(&price));
        if is_sound {
            Ok(file)
        } else {
            Err(refused(
                "the price file: a price is a number from 0 to 1e12",
            ))
        }
    }

    fn amount(&self, tenant: &str, used: &Figures) -> f64 {
        let quantities = [
            used.queries.min(1) as f64,
            used.units() / 1e6,
            used.queries
                .saturating_sub(used.rejected + used.denied() + used.errors) as f64
                / 1e6,
            used.stored_bytes() as f64 / 1e9,
            used.psi_runs as f64,
        ];
        let own = self.tenants.get(tenant).copied().unwrap_or_default().all();
        let prices = own
            .into_iter()
            .zip(self.prices.all())
            .map(|(own, usual)| own.or(usual).unwrap_or(0.0));
        prices
            .zip(quantities)
            .map(|(price, quantity)| price * quantity)
            .sum()
    }
}

pub(crate) fn entry() -> Entry {
    let description = "For each 'month' or 'week', the amounts that were new, expansion, contraction, churn and reactivation, and the net and gross \
        retention. `prices` is the text of a price file; without one, the amounts are request units.";
    let entry = of_period(Needs::INSPECT, "usage.movements", description)
        .may_take("by", Type::String)
        .may_take("prices", Type::String);
    let entry = entry
        .gives("period", Type::DateTime)
        .gives("isComplete", Type::Boolean)
        .gives("currency", Type::String)
        .gives("start", Type::Float);
    let entry = giving(
        giving(entry, MOVEMENTS.map(|name| (name, Type::Float))),
        ["end", "netRetention", "grossRetention"].map(|name| (name, Type::Float)),
    );
    entry
        .gives("tenants", Type::List(Box::new(Type::Map)))
        .rows(rows)
}

/// The place among [`MOVEMENTS`] of a change between two amounts, if there is one.
const fn movement(before: i64, after: i64, has_paid_earlier: bool) -> Option<usize> {
    match (before, after) {
        _ if before == after => None,
        (0, _) => Some(if has_paid_earlier { 4 } else { 0 }),
        (_, 0) => Some(3),
        _ => Some(if after > before { 1 } else { 2 }),
    }
}

fn rows(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (period, by, now) = (
        asking::period(call)?,
        By::of(call, 2, &["month", "week"])?,
        MachineClock.now().0,
    );
    let prices = call
        .arguments
        .optional_text(3)?
        .as_deref()
        .map(PriceFile::read)
        .transpose()?;
    let parts = std::iter::successors(Some(by.around(period.start)), |part| {
        Some(by.around(part.end))
    });
    let parts = Vec::from_iter(
        parts
            .take_while(|part| part.start < period.end.min(now))
            .take(PERIODS_MAX + 1),
    );
    if parts.len() > PERIODS_MAX {
        return Err(refused(format!("that is more than {PERIODS_MAX} periods")));
    }
    let totals = sum_up(
        call,
        i64::MIN..by.around(period.end - 1).end,
        None,
        |hour| by.around(hour).start,
    )?;
    // Hundredths, so that the movements add up exactly.
    let hundredths = |tenant: &str, used: &Figures| {
        (100.0
            * prices
                .as_ref()
                .map_or_else(|| used.units(), |prices| prices.amount(tenant, used)))
        .round() as i64
    };
    let (shown, mut rows) = (
        |amount: i64| Value::Float(amount as f64 / 100.0),
        Rows::new(),
    );
    for part in parts {
        let (previous, mut start, mut moved, mut tenants) = (
            by.around(part.start - 1).start,
            0_i64,
            [0_i64; 5],
            Vec::new(),
        );
        for (tenant, own) in &totals {
            let [before, after] = [previous, part.start].map(|start| {
                own.get(&start)
                    .map_or(0, |total| hundredths(tenant, &total.figures))
            });
            let kind = movement(
                before,
                after,
                own.range(..previous)
                    .any(|(_, total)| hundredths(tenant, &total.figures) > 0),
            );
            start = start.saturating_add(before);
            if let Some(kind) = kind {
                moved[kind] = moved[kind].saturating_add((after - before).abs());
            }
            if before > 0 || after > 0 {
                let name = kind.map_or("unchanged", |kind| MOVEMENTS[kind]);
                tenants.push(Value::map([
                    ("tenant", tenant.as_str().into()),
                    ("movement", name.into()),
                    ("before", shown(before)),
                    ("after", shown(after)),
                ]));
            }
        }
        let [new, expansion, contraction, churn, reactivation] = moved;
        let kept = start - contraction - churn;
        let share = |amount: i64| {
            if start > 0 {
                Value::Float(amount as f64 / start as f64)
            } else {
                Value::Null
            }
        };
        let currency = prices
            .as_ref()
            .map_or(Value::Null, |prices| prices.currency.as_str().into());
        let end = [expansion, new, reactivation]
            .into_iter()
            .fold(kept, i64::saturating_add);
        let last = [
            shown(end),
            share(kept.saturating_add(expansion)),
            share(kept),
            Value::list(tenants),
        ];
        rows.push(
            [
                &[
                    datetime(part.start),
                    Value::Bool(part.end <= now),
                    currency,
                    shown(start),
                ][..],
                &moved.map(shown),
                &last,
            ]
            .concat(),
        );
    }
    Ok(rows)
}
