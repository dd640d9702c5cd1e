//! `usage.forecast`: what will break, when and why.

mod access;
mod capacity;
mod feeds;

use std::sync::Arc;

use retrograph_access::Rule;
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::Date;
use retrograph_identity::period::DAY;
use retrograph_identity::{Call, Entry, ForUsers, Rows};

use crate::asking::{self, giving};

/// Something that will break.
struct Warning {
    /// When, in microseconds since 1970. What has broken already has the present.
    time: i64,
    /// None stands for the whole server.
    tenant: Option<Arc<str>>,
    kind: Risk,
    subject: String,
    reason: String,
    /// The rule that would mend it, with its new value or null.
    fix: Option<(Rule, Value)>,
}

/// What may break. Of those with the same date, an earlier one ranks higher.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Risk {
    Disk,
    Certificate,
    Quota,
    Denials,
    Adapter,
    Budget,
    UnusedRight,
}

impl Risk {
    const fn name(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::Certificate => "certificate",
            Self::Quota => "quota",
            Self::Denials => "denials",
            Self::Adapter => "adapter",
            Self::Budget => "budget",
            Self::UnusedRight => "unused right",
        }
    }
}

/// One call of the procedure.
struct Forecast<'f, 'a, 'c> {
    call: &'f Call<'a, 'c>,
    tenant: Option<Arc<str>>,
    now: i64,
    /// How many days it looks ahead.
    days: u32,
}

impl Forecast<'_, '_, '_> {
    const fn today(&self) -> i64 {
        self.now - self.now.rem_euclid(DAY)
    }

    fn horizon(&self) -> i64 {
        self.today() + (i64::from(self.days) + 1) * DAY
    }

    fn is_about(&self, tenant: &str) -> bool {
        self.tenant.as_ref().is_none_or(|own| **own == *tenant)
    }
}

fn date(time: i64) -> Date {
    Date {
        epoch_day: time.div_euclid(DAY),
    }
}

pub(crate) fn entry() -> Entry {
    let description = "What will break within so many `days` (14), the earliest first: quotas, privacy budgets, disks, certificates, keys and adapters; \
        also denials that rose after a change, and roles that were not used for `unusedDays` (90).";
    let entry = Signature::new(Needs::LOGIN, "usage.forecast", description)
        .may_take("days", Type::Integer)
        .may_take("tenant", Type::String)
        .may_take("unusedDays", Type::Integer);
    let columns = [
        ("date", Type::Date),
        ("tenant", Type::String),
        ("kind", Type::String),
        ("subject", Type::String),
        ("reason", Type::String),
        ("fix", Type::Map),
    ];
    giving(entry, columns).rows(rows)
}

fn rows(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let forecast = Forecast {
        call,
        tenant: asking::tenant(call, 1)?,
        now: MachineClock.now().0,
        days: asking::number(call, 0, 14, 365)? as u32,
    };
    let found = [
        forecast.quotas()?,
        forecast.budgets()?,
        forecast.members()?,
        forecast.api_keys()?,
        forecast.adapters()?,
        forecast.denials()?,
        forecast.unused_roles(asking::number(call, 2, 90, 3_650)?)?,
    ];
    let mut warnings = Vec::from_iter(
        found
            .into_iter()
            .flatten()
            .filter(|warning| warning.time < forecast.horizon()),
    );
    // An unused right breaks nothing, so it ranks last.
    warnings.sort_by_key(|warning| {
        (
            warning.kind == Risk::UnusedRight,
            warning.time.max(forecast.now).div_euclid(DAY),
            warning.kind,
        )
    });
    let row = |warning: Warning| {
        let fix = warning.fix.map(|(rule, value)| {
            Value::map([
                (
                    "path",
                    Value::List(rule.path().into_iter().map(Value::from).collect()),
                ),
                ("value", value),
            ])
        });
        vec![
            Value::Date(date(warning.time.max(forecast.now))),
            warning.tenant.map_or(Value::Null, Value::String),
            warning.kind.name().into(),
            Value::string(warning.subject),
            Value::string(warning.reason),
            fix.unwrap_or_default(),
        ]
    };
    Ok(warnings.into_iter().map(row).collect())
}
