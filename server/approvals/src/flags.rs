//! Flags of tenants. Each setting is a new record, and the latest one of a tenant and name counts until its end date.

use std::collections::HashSet;

use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;
use retrograph_identity::{Call, Entry, Record, Records};

use crate::{reason, refused};

/// The longest name of a flag, in bytes.
const NAME_BYTES_MAX: usize = 63;

pub(crate) fn entries() -> Vec<Entry> {
    let set = Entry::new(
        Needs::ADMINISTER,
        "flag.set",
        "Switches a flag of a tenant on or off, with a reason. A flag that is on goes off by itself at `until`, a datetime or its text.",
    );
    let set = set
        .takes("tenant", Type::String)
        .takes("name", Type::String)
        .takes("enabled", Type::Boolean)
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
    let is_part = |byte: u8| byte.is_ascii_alphanumeric() || b"._-:".contains(&byte);
    if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !name.bytes().all(is_part) {
        return Err(arguments.wrong(
            1,
            "a name of up to 63 letters, digits and `.`, `_`, `-`, `:`",
        ));
    }
    let is_enabled = arguments
        .optional_flag(2)?
        .ok_or_else(|| arguments.wrong(2, "true or false"))?;
    let until = match arguments.value(4) {
        Value::Null => None,
        value => {
            let until = instant(value).filter(|until| is_enabled && *until > now);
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
    let flag = Value::map([
        ("tenant", tenant.as_str().into()),
        ("name", name.as_str().into()),
        ("enabled", Value::Bool(is_enabled)),
        ("reason", Value::string(reason(arguments, 3)?)),
        (
            "until",
            until.map_or(Value::Null, |until| Value::Int(until.0)),
        ),
        ("userName", Value::String(call.context.caller.user.clone())),
        ("time", Value::Int(now.0)),
    ]);
    let activity = format!(
        "switch flag `{name}` of tenant `{tenant}` {}",
        if is_enabled { "on" } else { "off" }
    );
    // The settings are numbered, because the clocks of successive leaders may differ.
    let text = "OPTIONAL MATCH (old:Flag) WITH count(old) AS number CREATE (f:Flag) SET f = $flag, f.number = number";
    call.directory
        .change_records(&call.actor(), &activity, |records| {
            records.run(text, [("flag", flag.clone())])
        })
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
    Entry::new(Needs::LOGIN, name, description)
        .gives("tenant", Type::String)
        .gives("name", Type::String)
        .gives("enabled", Type::Boolean)
        .gives("until", Type::DateTime)
        .gives("reason", Type::String)
        .gives("user", Type::String)
        .gives("time", Type::DateTime)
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
                ]
            };
            Ok(found.iter().map(row).collect())
        })
}
