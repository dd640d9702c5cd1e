//! Flags of tenants. Each setting is a new record, and the latest one of a tenant and name counts until its end date.
//!
//! A flag that is on for a percentage is stored as off with a `percent`, so that programs that know no percentages read it as off.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;
use retrograph_identity::{Call, Entry, ForUsers, Records};
use retrograph_server::{Field, datetime, record};
use sha2::{Digest as _, Sha256};

use crate::{reason, refused};

/// The longest name of a flag, in bytes.
const NAME_BYTES_MAX: usize = 63;

/// The flag that the server itself reads, for a tenant as a whole.
pub const PSI: &str = "psi";

record! {
    /// One setting of a flag.
    #[derive(Debug)]
    pub struct StoredFlag: "Flag" {
        /// The tenant.
        "tenant" => tenant: Arc<str>,
        /// The name of the flag.
        "name" => name: Arc<str>,
        /// Whether the flag is on for all keys.
        "enabled" => is_enabled: bool,
        /// For how many of a hundred keys the flag is on, if that is neither none nor all.
        "percent" => split: Option<f64>,
        /// Why the flag was set.
        "reason" => reason: Arc<str>,
        /// When the flag goes off by itself.
        "until" => until: Option<SystemTime>,
        /// The name of the user who set the flag.
        "userName" => user: Arc<str>,
        /// When the flag was set.
        "time" => time: SystemTime,
        /// Counts the settings of all flags, because the clocks of successive leaders may differ.
        "number" => number: u64,
    }
}

impl StoredFlag {
    /// The settings that have some properties, the latest first.
    fn matching(
        records: &Records<'_>,
        key: &[(&'static str, Value)],
    ) -> Result<Vec<Self>, QueryError> {
        let mut found = records.find::<Self>(key)?;
        found.sort_by_key(|setting| Reverse(setting.number));
        Ok(found)
    }

    fn percent(&self) -> f64 {
        if self.is_enabled {
            100.0
        } else {
            self.split.unwrap_or(0.0)
        }
    }

    fn has_ended(&self) -> bool {
        self.until.is_some_and(|until| until <= MachineClock.now())
    }
}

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
    /// The flag as a setting leaves it.
    #[must_use]
    pub fn of(setting: &StoredFlag) -> Self {
        Self {
            until: setting.until,
            tenant: Arc::clone(&setting.tenant),
            name: Arc::clone(&setting.name),
            percent: if setting.has_ended() {
                0.0
            } else {
                setting.percent()
            },
            number: setting.number,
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

/// The flags of a tenant, by name.
///
/// # Errors
/// The system graph cannot be read.
pub fn flags_of(records: &Records<'_>, tenant: &str) -> Result<Vec<Flag>, QueryError> {
    let settings = StoredFlag::matching(records, &[("tenant", tenant.into())])?;
    let mut flags = Vec::from_iter(settings.iter().map(Flag::of));
    flags.sort_by(|one, other| one.name.cmp(&other.name));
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
        let counted = records.run("MATCH (f:Flag) RETURN {count: count(f)}", [])?;
        records.create(&StoredFlag {
            tenant: self.tenant.into(),
            name: self.name.into(),
            is_enabled: self.percent >= 100.0,
            split: is_split.then_some(self.percent),
            reason: self.reason.into(),
            until: self.until,
            user: self.user.into(),
            time: MachineClock.now(),
            number: counted.iter().map(|row| row.count("count")).sum(),
        })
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
) -> Result<Option<StoredFlag>, QueryError> {
    let latest = latest_setting(records, tenant, name)?;
    Ok(latest.filter(|setting| setting.is_enabled && !setting.has_ended()))
}

/// The latest setting of a flag of a tenant.
///
/// # Errors
/// The system graph cannot be read.
pub fn latest_setting(
    records: &Records<'_>,
    tenant: &str,
    name: &str,
) -> Result<Option<StoredFlag>, QueryError> {
    let key = [("tenant", tenant.into()), ("name", name.into())];
    Ok(StoredFlag::matching(records, &key)?.into_iter().next())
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
            let mut found = StoredFlag::matching(&call.directory.records()?, &[])?;
            let mut seen = HashSet::new();
            found.retain(|flag| {
                let is_latest = seen.insert((Arc::clone(&flag.tenant), Arc::clone(&flag.name)));
                (is_latest || !is_current)
                    && (!call.context.caller.is_confined || flag.tenant == own)
            });
            let row = |flag: &StoredFlag| {
                let is_over = is_current && flag.has_ended();
                vec![
                    flag.tenant.to_value(),
                    flag.name.to_value(),
                    Value::Bool(flag.is_enabled && !is_over),
                    datetime(flag.until),
                    flag.reason.to_value(),
                    flag.user.to_value(),
                    datetime(flag.time),
                    Value::Float(if is_over { 0.0 } else { flag.percent() }),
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
