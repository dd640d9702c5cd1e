//! SHOW TRANSACTIONS and TERMINATE TRANSACTIONS.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::Duration;

use super::{Listing, Row, listing_of, named, optional};
use crate::base::activity::RunningTransaction;
use crate::base::host::Host;
use crate::base::host_info::Caller;
use crate::base::needs::{Needs, Right};
use crate::base::types::Type;
use crate::functions::temporal::instant_utc;
use crate::functions::text;

/// `SHOW TRANSACTIONS [id, …]`.
pub(super) fn show(host: &Arc<Host>) -> Listing {
    let columns = [
        ("database", Type::String),
        ("transactionId", Type::String),
        ("currentQueryId", Type::String),
        ("outerTransactionId", Type::String),
        ("connectionId", Type::String),
        ("clientAddress", Type::String),
        ("username", Type::String),
        ("metaData", Type::Map),
        ("currentQuery", Type::String),
        ("startTime", Type::String),
        ("currentQueryStartTime", Type::String),
        ("protocol", Type::String),
        ("requestUri", Type::String),
        ("status", Type::String),
        ("currentQueryStatus", Type::String),
        ("statusDetails", Type::String),
        ("elapsedTime", Type::Duration),
        ("currentQueryElapsedTime", Type::Duration),
    ];
    let host = Arc::clone(host);
    listing_of(
        "SHOW TRANSACTIONS",
        Needs::LOGIN,
        &columns,
        columns.len(),
        move |context, arguments| {
            let wanted = named(arguments, "a transaction")?;
            let now = (context.now_us)();
            let running = host.activity.running().into_iter();
            Ok(running
                .filter(|transaction| is_visible(context.caller, transaction))
                .filter(|transaction| {
                    arguments.is_empty() || wanted.iter().any(|name| **name == transaction.name())
                })
                .map(|transaction| row(&transaction, now))
                .collect())
        },
    )
    .hiding(&[
        "outerTransactionId",
        "metaData",
        "currentQueryStartTime",
        "protocol",
        "requestUri",
        "currentQueryStatus",
        "statusDetails",
        "currentQueryElapsedTime",
    ])
}

/// Whether somebody may see and end a transaction.
fn is_visible(caller: &Caller, transaction: &RunningTransaction) -> bool {
    !caller.is_confined || caller.user == transaction.caller.user
}

fn row(transaction: &RunningTransaction, now: i64) -> Row {
    let origin = &transaction.caller.origin;
    let statement = transaction.statement.as_ref();
    let status = match (transaction.is_terminated, statement) {
        (true, _) => "Terminated",
        (false, Some(_)) if transaction.is_waiting => "Waiting",
        (false, Some(_)) => "Running",
        (false, None) => "Idle",
    };
    vec![
        text(origin.database()),
        text(transaction.name()),
        statement.map_or(Value::Null, |statement| {
            text(format!("query-{}", statement.id))
        }),
        text(""),
        optional(origin.connection.as_ref()),
        optional(origin.client_address.as_ref()),
        text(&transaction.caller.user),
        attached(origin.metadata.as_deref()),
        optional(statement.map(|statement| &statement.text)),
        moment(transaction.started_us),
        statement.map_or(Value::Null, |statement| moment(statement.started_us)),
        optional(origin.protocol.as_ref()),
        Value::Null,
        text(status),
        statement.map_or(Value::Null, |_| text(status.to_lowercase())),
        text(""),
        elapsed(now, transaction.started_us),
        statement.map_or(Value::Null, |statement| elapsed(now, statement.started_us)),
    ]
}

/// What a caller attached to a transaction.
pub(crate) fn attached(metadata: Option<&BTreeMap<Arc<str>, Value>>) -> Value {
    Value::Map(Arc::new(metadata.cloned().unwrap_or_default()))
}

/// An instant as text, which is how clients expect the times of transactions.
fn moment(us: i64) -> Value {
    match instant_utc(us) {
        Value::DateTime(instant) => text(instant.to_string()),
        other => other,
    }
}

fn elapsed(now: i64, since: i64) -> Value {
    let us = now.saturating_sub(since).max(0);
    Value::Duration(Arc::new(Duration {
        months: 0,
        days: 0,
        seconds: us / 1_000_000,
        nanoseconds: i32::try_from(us % 1_000_000 * 1_000).unwrap_or_default(),
    }))
}

/// `TERMINATE TRANSACTIONS id, …`.
pub(super) fn terminate(host: &Arc<Host>) -> Listing {
    let columns = [
        ("transactionId", Type::String),
        ("username", Type::String),
        ("message", Type::String),
    ];
    let host = Arc::clone(host);
    listing_of(
        "TERMINATE TRANSACTIONS",
        Needs::administering_locally(Right::Login),
        &columns,
        3,
        move |context, arguments| {
            let names = named(arguments, "a transaction")?;
            Ok(names
                .into_iter()
                .map(|name| {
                    let (user, message) = match host
                        .activity
                        .terminate(&name, |running| is_visible(context.caller, running))
                    {
                        Some(ended) => (text(ended.caller.user), "Transaction terminated."),
                        None => (Value::Null, "Transaction not found."),
                    };
                    vec![Value::String(name), user, text(message)]
                })
                .collect())
        },
    )
}
