//! Flags of tenants. Each setting is a new record, and the latest one of a tenant and name counts until its end date.
//!
//! A flag that is on for a percentage is stored as off with a `percent`, so that programs that know no percentages read it as off.

use std::collections::HashSet;
use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;
use retrograph_identity::{Call, Entry, ForUsers, Record, Records};
use sha2::{Digest as _, Sha256};

use crate::{reason, refused};

/// The longest name of a flag, in bytes.
const NAME_BYTES_MAX: usize = 63;

/// The flag that the server itself reads, for a tenant as a whole.
pub const PSI: &str = "psi";

/// A flag of a tenant as it is now.
#[derive(Clone, Debug)]
pub struct Flag {
    /// Its tenant.
    pub tenant: Arc<str>,
    /// When it goes off by itself.
    pub until: Option<SystemTime>,
    /// Its name.
    pub name: Arc<str>,
    /// For how many of a hundred keys it is on.
    pub percent: f64,
    /// Counts the settings of all flags, so it changes with each setting of this one.
    pub number: u64,
}

impl Flag {
    /// The flag as the properties of a setting leave it.
    #[must_use]
    pub fn of(setting: &Record) -> Self {
        Self {
            until: setting.time("until"),
            tenant: setting.text("tenant"),
            name: setting.text("name"),
            percent: if has_ended(setting) {
                0.0
            } else {
                percent_of(setting)
            },
            number: setting.count("number"),
        }
    }

    /// Whether it is on for some keys and off for others.
    #[must_use]
    pub fn is_split(&self) -> bool {
        0.0 < self.percent && self.percent < 100.0
    }

    /// Whether it is on for a key, such as the id of an application's user. A key for which it is on stays on when the
    /// percentage rises.
    #[must_use]
    pub fn is_on_for(&self, key: &str) -> bool {
        let digest = Sha256::digest([&*self.tenant, &*self.name, key].join("\0"));
        let bucket = u32::from_be_bytes([digest[0], digest[1], digest[2], digest[3]]) % 10_000;
        f64::from(bucket) < (self.percent * 100.0).round()
    }
}

fn percent_of(setting: &Record) -> f64 {
    match (setting.value("enabled"), setting.value("percent")) {
        (Value::Bool(true), _) => 100.0,
        (_, Value::Float(percent)) => percent,
        _ => 0.0,
    }
}

/// The flags of a tenant, by name.
///
/// # Errors
/// The system graph cannot be read.
pub fn flags_of(records: &Records<'_>, tenant: &str) -> Result<Vec<Flag>, QueryError> {
    let text =
        "MATCH (f:Flag {tenant: $tenant}) RETURN properties(f) ORDER BY f.name, f.number DESC";
    let mut flags = Vec::from_iter(
        records
            .run(text, [("tenant", tenant.into())])?
            .iter()
            .map(Flag::of),
    );
    flags.dedup_by(|older, latest| older.name == latest.name);
    Ok(flags)
}

/// A new setting of a flag.
#[derive(Clone, Copy, Debug)]
pub struct FlagSetting<'a> {
    /// The tenant.
    pub tenant: &'a str,
    /// The name of the flag.
    pub name: &'a str,
    /// From 0, which is off, to 100, which is on.
    pub percent: f64,
    /// Why, for the record.
    pub reason: &'a str,
    /// When the flag goes off by itself.
    pub until: Option<SystemTime>,
    /// The name of the user who sets it.
    pub user: &'a str,
}

impl FlagSetting<'_> {
    /// Makes it the latest setting.
    ///
    /// # Errors
    /// The system graph cannot be changed.
    pub fn record(&self, records: &Records<'_>) -> Result<(), QueryError> {
        let is_split = 0.0 < self.percent && self.percent < 100.0;
        let flag = Value::map([
            ("tenant", self.tenant.into()),
            ("name", self.name.into()),
            ("enabled", Value::Bool(self.percent >= 100.0)),
            (
                "percent",
                if is_split {
                    Value::Float(self.percent)
                } else {
                    Value::Null
                },
            ),
            ("reason", self.reason.into()),
            (
                "until",
                self.until.map_or(Value::Null, |until| Value::Int(until.0)),
            ),
            ("userName", self.user.into()),
            ("time", Value::Int(MachineClock.now().0)),
        ]);
        // The settings are numbered, because the clocks of successive leaders may differ.
        let text = "OPTIONAL MATCH (old:Flag) WITH count(old) AS number CREATE (f:Flag) SET f = $flag, f.number = number";
        records.run(text, [("flag", flag)]).map(drop)
    }
}

/// Refuses a name that a flag cannot have.
///
/// # Errors
/// It is such a name.
pub fn check_flag_name(name: &str) -> Result<(), QueryError> {
    let is_part = |byte: u8| byte.is_ascii_alphanumeric() || b"._-:".contains(&byte);
    match (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_part) {
        true => Ok(()),
        false => Err(refused(
            "a flag has a name of up to 63 letters, digits and `.`, `_`, `-`, `:`",
        )),
    }
}

pub(crate) fn entries() -> Vec<Entry> {
    let set = Signature::new(
        Needs::ADMINISTER,
        "flag.set",
        "Switches a flag of a tenant on (true), off (false), or on for a percentage of keys (a number), with a reason. A flag that is on goes off by itself at `until`, a datetime or its text.",
    );
    let set = set
        .takes("tenant", Type::String)
        .takes("name", Type::String)
        .takes("enabled", Type::Any)
        .takes("reason", Type::String)
        .may_take("until", Type::Any);
    vec![
        set.does(self::set),
        listing(
            "flag.list",
            "The flags of the caller's tenant as they are now; for administrators, those of all tenants.",
            true,
        ),
        listing(
            "flag.history",
            "Every setting of the flags that flag.list shows, the latest first.",
            false,
        ),
    ]
}

/// The setting by which a flag of a tenant is on now, or `None` if it is off.
///
/// # Errors
/// The system graph cannot be read.
pub fn flag_in_force(
    records: &Records<'_>,
    tenant: &str,
    name: &str,
) -> Result<Option<Record>, QueryError> {
    let text = "MATCH (f:Flag {tenant: $tenant, name: $name}) RETURN properties(f) ORDER BY f.number DESC LIMIT 1";
    let latest = records
        .run(text, [("tenant", tenant.into()), ("name", name.into())])?
        .pop();
    Ok(
        latest
            .filter(|flag| matches!(flag.value("enabled"), Value::Bool(true)) && !has_ended(flag)),
    )
}

fn has_ended(flag: &Record) -> bool {
    flag.time("until")
        .is_some_and(|until| until <= MachineClock.now())
}

fn set(call: &Call<'_, '_>) -> Result<(), QueryError> {
    let arguments = &call.arguments;
    let (tenant, name, now) = (arguments.text(0)?, arguments.text(1)?, MachineClock.now());
    check_flag_name(&name)?;
    let percent = match *arguments.value(2) {
        Value::Bool(is_on) => 100.0 * f64::from(u8::from(is_on)),
        Value::Int(percent) => percent as f64,
        Value::Float(percent) => percent,
        _ => f64::NAN,
    };
    let state = match percent {
        0.0 => "off".to_owned(),
        100.0 => "on".to_owned(),
        _ if !(0.0..100.0).contains(&percent) => {
            return Err(arguments.wrong(2, "true, false, or a percentage from 0 to 100"));
        }
        _ if name == PSI => {
            return Err(refused(
                "the server reads the flag `psi` for a whole tenant, so it is either on or off",
            ));
        }
        _ => format!("on for {percent} %"),
    };
    let until = match arguments.value(4) {
        Value::Null => None,
        value => {
            let until = instant(value).filter(|until| percent > 0.0 && *until > now);
            Some(until.ok_or_else(|| {
                arguments.wrong(
                    4,
                    "an instant in the future, for a flag that is switched on",
                )
            })?)
        }
    };
    if !call
        .directory
        .tenants()?
        .iter()
        .any(|known| *known.name == tenant)
    {
        return Err(refused(format!("there is no tenant `{tenant}`")));
    }
    let setting = FlagSetting {
        tenant: &tenant,
        name: &name,
        percent,
        reason: &reason(arguments, 3)?,
        until,
        user: &call.context.caller.user,
    };
    let activity = format!("switch flag `{name}` of tenant `{tenant}` {state}");
    call.directory
        .change_records(&call.actor(), &activity, |records| setting.record(records))
        .map(drop)
}

fn instant(value: &Value) -> Option<SystemTime> {
    let (seconds, nanoseconds) = match value {
        Value::DateTime(instant) => (instant.epoch_second, instant.nanosecond),
        Value::Date(date) => (date.at_midnight().epoch_second, 0),
        Value::String(text) => DateTime::parse(text)
            .map(|it| (it.epoch_second, it.nanosecond))
            .ok()?,
        _ => return None,
    };
    seconds
        .checked_mul(1_000_000)?
        .checked_add((nanoseconds / 1_000).into())
        .map(SystemTime)
}

/// A procedure that lists either the current settings, with their end dates applied, or all as they were made.
fn listing(name: &'static str, description: &'static str, is_current: bool) -> Entry {
    Signature::new(Needs::LOGIN, name, description)
        .gives("tenant", Type::String)
        .gives("name", Type::String)
        .gives("enabled", Type::Boolean)
        .gives("until", Type::DateTime)
        .gives("reason", Type::String)
        .gives("user", Type::String)
        .gives("time", Type::DateTime)
        .gives("percent", Type::Float)
        .rows(move |call| {
            let own = call.user()?.principal()?.tenant;
            let mut found = call.directory.records()?.run(
                "MATCH (f:Flag) RETURN properties(f) ORDER BY f.number DESC",
                [],
            )?;
            let mut seen = HashSet::new();
            found.retain(|flag| {
                let is_latest = seen.insert((flag.text("tenant"), flag.text("name")));
                (is_latest || !is_current)
                    && (!call.context.caller.is_confined || flag.text("tenant") == own)
            });
            let row = |flag: &Record| {
                vec![
                    flag.value("tenant"),
                    flag.value("name"),
                    if is_current && has_ended(flag) {
                        Value::Bool(false)
                    } else {
                        flag.value("enabled")
                    },
                    flag.datetime("until"),
                    flag.value("reason"),
                    flag.value("userName"),
                    flag.datetime("time"),
                    Value::Float(if is_current {
                        Flag::of(flag).percent
                    } else {
                        percent_of(flag)
                    }),
                ]
            };
            Ok(found.iter().map(row).collect())
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rising_percentage_keeps_the_keys_that_were_on() {
        let on = |percent| {
            let flag = Flag {
                tenant: "acme".into(),
                name: "new-schema".into(),
                percent,
                number: 0,
                until: None,
            };
            HashSet::<u32>::from_iter((0..10_000).filter(|key| flag.is_on_for(&key.to_string())))
        };
        let [none, few, half, all] = [0.0, 10.0, 50.0, 100.0].map(on);
        assert_eq!((none.len(), all.len()), (0, 10_000));
        assert!((900..1_100).contains(&few.len()) && (4_800..5_200).contains(&half.len()));
        assert!(few.is_subset(&half));
    }
}
