//! Tenants by procedure: their users, graphs, limits and grants.

use std::sync::Arc;

use retrograph_admission::Limits;
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

use super::entry::{Entry, texts};
use crate::ForUsers;
use crate::{Call, Cap, Grant, TenantInfo};

const CAP_UNITS_MAX: i64 = 1_000_000_000;
const CAP_SECONDS_MAX: i64 = 7 * 24 * 3_600;

/// The procedures over tenants, and over what they and their users may take.
pub(super) fn entries() -> Vec<Entry> {
    vec![
        Signature::new(Needs::ADMINISTER, "tenant.create", "Makes a tenant without users and graphs.")
            .takes("name", Type::String)
            .does(|call| {
                let name = call.arguments.text(0)?;
                Ok(call.directory.create_tenant(call.actor(), &name)?)
            }),
        Signature::new(Needs::ADMINISTER,
            "tenant.drop",
            "Removes a tenant that has no users and graphs.",
        )
        .takes("name", Type::String)
        .does(|call| {
            let name = call.arguments.text(0)?;
            Ok(call.directory.drop_tenant(call.actor(), &name)?)
        }),
        Signature::new(Needs::INSPECT,
            "tenant.list",
            "The tenants with their limits, users, graphs, and what others let them do.",
        )
        .gives("name", Type::String)
        .gives("limits", Type::Map)
        .gives("users", texts())
        .gives("graphs", texts())
        .gives("grants", Type::List(Box::new(Type::Map)))
        .gives("quotaOf", Type::String)
        .gives("cap", Type::Map)
        .rows(|call| {
            let tenants = call.directory.tenants()?;
            Ok(tenants.into_iter().map(row).collect())
        }),
        Signature::new(Needs::ADMINISTER,
            "tenant.setLimits",
            "Says what the users of a tenant may take together: weight, concurrent, queued, timeMs, memoryBytes, \
             rows, unitsPerSecond, unitsBurst, viewBytes, stagedBytes. What is not named stays; null takes a limit away.",
        )
        .takes("name", Type::String)
        .takes("limits", Type::Map)
        .does(|call| {
            let name = call.arguments.text(0)?;
            let limits = call.directory.tenant_limits(&name)?;
            let limits = call.arguments.limits(1, limits)?;
            Ok(call.directory.limit_tenant(call.actor(), &name, &limits)?)
        }),
        Signature::new(Needs::ADMINISTER,
            "user.setLimits",
            "Says what a user may take of what the tenant may, as tenant.setLimits does.",
        )
        .takes("name", Type::String)
        .takes("limits", Type::Map)
        .does(|call| {
            let name = call.arguments.text(0)?;
            let limits = call.directory.user_limits(&name)?;
            let limits = call.arguments.limits(1, limits)?;
            if limits.view_bytes_max.is_some() {
                return Err(call.arguments.wrong(1, "without `viewBytes`, which only a tenant has"));
            }
            Ok(call.directory.limit_user(call.actor(), &name, &limits)?)
        }),
        Signature::new(Needs::ADMINISTER,
            "tenant.cap",
            "Limits the request units of a tenant for so many seconds, in place of an earlier cap. Its other limits stay.",
        )
        .takes("name", Type::String)
        .takes("unitsPerSecond", Type::Integer)
        .takes("seconds", Type::Integer)
        .does(cap),
        Signature::new(Needs::ADMINISTER, "tenant.uncap", "Ends the cap of a tenant early.")
            .takes("name", Type::String)
            .does(|call| Ok(call.directory.cap_tenant(call.actor(), &call.arguments.text(0)?, None)?)),
        Signature::new(Needs::ADMINISTER,
            "tenant.shareQuota",
            "Has the users of a tenant count against the limits of the tenant `owner`, together with its users. With null, the \
             tenant's own limits count again.",
        )
        .takes("name", Type::String)
        .takes("owner", Type::String)
        .does(|call| {
            let (name, owner) = (call.arguments.text(0)?, call.arguments.optional_text(1)?);
            Ok(call.directory.share_quota(call.actor(), &name, owner.as_deref())?)
        }),
        Signature::new(Needs::ADMINISTER, "tenant.assignUser", "Moves a user to a tenant.")
            .takes("tenant", Type::String)
            .takes("user", Type::String)
            .does(|call| {
                let (tenant, user) = (call.arguments.text(0)?, call.arguments.text(1)?);
                Ok(call.directory.assign_user(call.actor(), &tenant, &user)?)
            }),
        Signature::new(Needs::ADMINISTER, "tenant.assignGraph", "Gives a graph to a tenant.")
            .takes("tenant", Type::String)
            .takes("graph", Type::String)
            .does(|call| {
                let (tenant, graph) = (call.arguments.text(0)?, call.graph(1)?);
                Ok(call.directory.assign_graph(call.actor(), &tenant, &graph)?)
            }),
        Signature::new(Needs::ADMINISTER,
            "tenant.grant",
            "Says what the users of a tenant may do with a graph of another one, as far as their roles allow it, \
             in place of what was said before.",
        )
        .takes("tenant", Type::String)
        .takes("graph", Type::String)
        .takes("actions", texts())
        .does(|call| {
            let grant = Grant {
                graph: call.graph(1)?,
                actions: call.arguments.actions(2)?,
            };
            let tenant = call.arguments.text(0)?;
            Ok(call.directory.share(call.actor(), &tenant, &grant)?)
        }),
    ]
}

fn cap(call: &Call<'_, '_>) -> Result<(), QueryError> {
    let arguments = &call.arguments;
    let Value::Int(units @ 1..=CAP_UNITS_MAX) = *arguments.value(1) else {
        return Err(arguments.wrong(1, &format!("from 1 to {CAP_UNITS_MAX}")));
    };
    let Value::Int(seconds @ 1..=CAP_SECONDS_MAX) = *arguments.value(2) else {
        let wanted = format!(
            "from 1 to {CAP_SECONDS_MAX}, which is a week; `tenant.setLimits` sets a lasting limit"
        );
        return Err(arguments.wrong(2, &wanted));
    };
    let cap = Cap {
        units_per_second: units.cast_unsigned(),
        until: SystemTime(MachineClock.now().0 + seconds * 1_000_000),
    };
    Ok(call
        .directory
        .cap_tenant(call.actor(), &arguments.text(0)?, Some(cap))?)
}

fn row(tenant: TenantInfo) -> Vec<Value> {
    let names = |names: Vec<Arc<str>>| Value::List(names.into_iter().map(Value::String).collect());
    let grants = tenant.grants.iter().map(|grant| {
        let actions = grant.actions.iter().map(|action| action.name().into());
        map([
            ("graph", Value::String(Arc::clone(&grant.graph))),
            ("actions", Value::List(actions.collect())),
        ])
    });
    vec![
        Value::String(tenant.name),
        limits(&tenant.limits),
        names(tenant.users),
        names(tenant.graphs),
        Value::List(grants.collect()),
        tenant.quota_of.map_or(Value::Null, Value::String),
        tenant.cap.map_or(Value::Null, |cap| {
            map([
                (
                    "unitsPerSecond",
                    Value::Int(cap.units_per_second.cast_signed()),
                ),
                ("until", Value::DateTime(cap.until.datetime().into())),
            ])
        }),
    ]
}

/// Limits by name, as they are set.
pub(super) fn limits(limits: &Limits) -> Value {
    map(limits
        .named()
        .into_iter()
        .map(|(name, value)| (name, Value::Int(value))))
}

fn map<'k>(entries: impl IntoIterator<Item = (&'k str, Value)>) -> Value {
    let entries = entries.into_iter();
    Value::Map(Arc::new(
        entries.map(|(key, value)| (key.into(), value)).collect(),
    ))
}
