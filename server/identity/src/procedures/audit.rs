//! What auditors read, by procedure.

use std::sync::Arc;

use retrograph_engine::Needs;
use retrograph_engine::QueryError;
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;

use super::entry::{Call, Entry};
use crate::ForUsers;
use crate::{AuditedChange, AuditedFailure, DEFAULT_TENANT};

pub(super) fn entries() -> Vec<Entry> {
    vec![
        Signature::new(Needs::AUDIT,
            "audit.failedLogins",
            "Failed logins, the last first: of the users of the caller's tenant, or all for an administrator.",
        )
        .may_take("limit", Type::Integer)
        .gives("user", Type::String)
        .gives("peer", Type::String)
        .gives("addresses", Type::Integer)
        .gives("count", Type::Integer)
        .gives("first", Type::DateTime)
        .gives("last", Type::DateTime)
        .gives("hasOlder", Type::Boolean)
        .rows(failed_logins),
        Signature::new(Needs::AUDIT,
            "audit.changes",
            "Who changed users, roles, keys and graphs, the last first: what concerns the caller's tenant, or all for an administrator.",
        )
        .may_take("limit", Type::Integer)
        .gives("version", Type::Integer)
        .gives("time", Type::DateTime)
        .gives("actor", Type::String)
        .gives("actorName", Type::String)
        .gives("onBehalfOf", Type::String)
        .gives("activity", Type::String)
        .gives("hasOlder", Type::Boolean)
        .rows(changes),
    ]
}

fn failed_logins(call: &Call<'_, '_>) -> Result<Vec<Vec<Value>>, QueryError> {
    let limit = call.arguments.limit(0)?;
    let tenant = call.context.caller.audited_tenant()?;
    let users = call.directory.users()?;
    let is_own = |name: &str| {
        let user = users.iter().find(|user| &*user.name == name);
        // Nobody's failures belong to the tenant that was there first.
        Some(user.map_or(DEFAULT_TENANT, |user| &*user.tenant)) == tenant.as_deref()
    };
    let (failures, has_older) = call
        .directory
        .failed_logins(limit, |failure| tenant.is_none() || is_own(&failure.user))?;
    let row = |failure: AuditedFailure| {
        vec![
            Value::String(failure.user),
            Value::String(failure.peer),
            Value::Int(failure.addresses),
            Value::Int(failure.count),
            moment(failure.first),
            moment(failure.last),
        ]
    };
    Ok(with_end(failures.into_iter().map(row), has_older))
}

fn changes(call: &Call<'_, '_>) -> Result<Vec<Vec<Value>>, QueryError> {
    let limit = call.arguments.limit(0)?;
    let tenant = call.context.caller.audited_tenant()?;
    let (changes, has_older) = call
        .directory
        .changes(limit, tenant.as_deref(), || (call.context.check)(0))?;
    let optional = |text: Option<Arc<str>>| text.map_or(Value::Null, Value::String);
    let row = |change: AuditedChange| {
        vec![
            Value::Int(change.version.0.cast_signed()),
            moment(change.time),
            Value::String(change.actor),
            optional(change.actor_name),
            optional(change.on_behalf_of),
            optional(change.activity),
        ]
    };
    Ok(with_end(changes.into_iter().map(row), has_older))
}

/// Says of each row whether there are older ones, so that the last tells where the list ends.
fn with_end(rows: impl ExactSizeIterator<Item = Vec<Value>>, has_older: bool) -> Vec<Vec<Value>> {
    let last = rows.len();
    let numbered = (1..).zip(rows);
    let row = |(number, mut row): (usize, Vec<Value>)| {
        row.push(Value::Bool(number < last || has_older));
        row
    };
    numbered.map(row).collect()
}

/// An instant as a value, in UTC.
fn moment(time: SystemTime) -> Value {
    let (seconds, micros) = (time.0.div_euclid(1_000_000), time.0.rem_euclid(1_000_000));
    let shown = DateTime::from_epoch(seconds, micros * 1_000);
    shown.map_or(Value::Null, |time| Value::DateTime(Arc::new(time)))
}
