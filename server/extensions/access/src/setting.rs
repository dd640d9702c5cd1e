//! The canonical forms of names and values, so that two spellings of one rule are equal.

use std::sync::Arc;

use retrograph_admission::Limits;
use retrograph_approvals::{PSI_FLAG, check_flag_name};
use retrograph_budgets::{budget_record, budget_settings};
use retrograph_cypher::ast::{AdministrationCommand, NameOrParameter, StatementBody};
use retrograph_engine::QueryError;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::{
    Action, Actions, DEFAULT_TENANT, EVERY_GRAPH, ROLES, check_attribute, privilege_policies,
};
use retrograph_server::{Database, StoredPolicy};

use crate::rule::{Kind, NAME, Rule, TENANT};
use crate::{failed, refused};

/// The name by which a file calls a graph: its first alias, which outlasts a release, or else its own.
pub(crate) fn graph_in_file(database: &Database, name: &str) -> Arc<str> {
    let own = database.graph_name(name);
    database
        .aliases_of(&own)
        .ok()
        .and_then(|aliases| aliases.into_iter().next())
        .unwrap_or(own)
}

pub(crate) fn is_built_in(role: &str) -> bool {
    ROLES.iter().any(|it| it.name == role)
}

/// The instant of a zoned datetime.
pub(crate) fn instant(value: &Value) -> Option<SystemTime> {
    match value {
        Value::DateTime(time) => Some(SystemTime(
            time.epoch_second
                .checked_mul(1_000_000)?
                .checked_add((time.nanosecond / 1_000).into())?,
        )),
        _ => None,
    }
}

pub(crate) fn datetime(time: SystemTime) -> Value {
    Value::DateTime(time.datetime().into())
}

/// The canonical value of a rule, or none if that value is what holds without the rule.
pub(crate) fn canonical(rule: &Rule, value: Value) -> Result<Option<Value>, QueryError> {
    let (name, tenant) = (rule.name(NAME).unwrap_or_default(), rule.name(TENANT));
    Ok(match (rule.kind, value) {
        (Kind::Tenant | Kind::Owner, _) if tenant == Some(DEFAULT_TENANT) => None,
        (Kind::Tenant | Kind::Owner | Kind::Role | Kind::Membership | Kind::Privilege, value) => {
            Some(value)
        }
        (Kind::QuotaOf, Value::String(owner)) => {
            (Some(&*owner) != tenant).then_some(Value::String(owner))
        }
        (Kind::UserTenant, Value::String(tenant)) => {
            (&*tenant != DEFAULT_TENANT).then_some(Value::String(tenant))
        }
        (Kind::QuotaOf | Kind::UserTenant, _) => {
            return Err(refused("this is the name of a tenant, in quotes"));
        }
        (Kind::UserLimit, _) if name == "viewBytes" => {
            return Err(refused("only a tenant has the limit `viewBytes`"));
        }
        (Kind::TenantLimit | Kind::UserLimit, Value::Int(number)) => {
            let mut limits = Limits::default();
            limits.set(name, Some(number)).map_err(failed)?;
            (limits != Limits::default()).then_some(Value::Int(number))
        }
        (Kind::TenantLimit | Kind::UserLimit, _) => return Err(refused("a limit is an integer")),
        (Kind::TenantGrant | Kind::RoleGrant, value) => {
            let actions = actions(&value)?;
            (!actions.is_empty())
                .then(|| Value::List(actions.iter().map(|action| action.name().into()).collect()))
        }
        (Kind::Attribute, value) => {
            check_attribute(name, &value)?;
            let in_utc = |value: &Value| instant(value).map_or_else(|| value.clone(), datetime);
            Some(match &value {
                Value::List(items) => Value::List(items.iter().map(in_utc).collect()),
                single => in_utc(single),
            })
        }
        (Kind::Policy, Value::String(text)) => Some(text.trim().into()),
        (Kind::Policy, _) => return Err(refused("a policy is a text in Cedar")),
        (Kind::TenantBudget | Kind::AnalystBudget, Value::Map(settings)) => {
            Some(budget_settings(&budget_record("", &settings)?)?)
        }
        (Kind::TenantBudget | Kind::AnalystBudget, _) => {
            return Err(refused("a budget is a table, such as { epsilon = 1.0 }"));
        }
        (Kind::Flag, value) => {
            check_flag_name(name)?;
            match flag(&value)? {
                (percent, _) if name == PSI_FLAG && 0.0 < percent && percent < 100.0 => {
                    return Err(refused("the flag `psi` is either on or off"));
                }
                (percent, until) => flag_value(percent, until),
            }
        }
    })
}

pub(crate) fn actions(value: &Value) -> Result<Actions, QueryError> {
    let action = |item: &Value| match item {
        Value::String(name) => Action::from_name(name),
        _ => None,
    };
    let actions = match value {
        Value::List(items) => items.iter().map(action).collect(),
        _ => None,
    };
    actions.ok_or_else(|| {
        refused(format!(
            "a grant is a list of these actions: {}",
            Action::ALL.map(Action::name).join(", ")
        ))
    })
}

/// The percentage of a flag, and when it goes off.
pub(crate) fn flag(value: &Value) -> Result<(f64, Option<SystemTime>), QueryError> {
    let percent = |value: &Value| match *value {
        Value::Bool(is_on) => Some(100.0 * f64::from(u8::from(is_on))),
        Value::Int(percent) => Some(percent as f64),
        Value::Float(percent) => Some(percent),
        _ => None,
    };
    let read = match value {
        Value::Map(fields) if fields.len() == 2 => fields
            .get("percent")
            .and_then(percent)
            .zip(fields.get("until").and_then(instant).map(Some)),
        value => percent(value).zip(Some(None)),
    };
    read.filter(|(percent, _)| (0.0..=100.0).contains(percent))
        .ok_or_else(|| refused("a flag is true, false, a percentage, or { percent = 100, until = 2027-03-01T00:00:00Z }"))
}

pub(crate) fn flag_value(percent: f64, until: Option<SystemTime>) -> Option<Value> {
    match until {
        _ if percent <= 0.0 || until.is_some_and(|until| until <= MachineClock.now()) => None,
        Some(until) => Some(Value::map([
            ("percent", Value::Float(percent)),
            ("until", datetime(until)),
        ])),
        None if percent >= 100.0 => Some(Value::Bool(true)),
        None => Some(Value::Float(percent)),
    }
}

/// The privileges that a statement of a role stands for, each with the name of its graph and without a group.
pub(crate) fn privileges(
    database: &Database,
    role: &str,
    text: &str,
) -> Result<Vec<(Arc<str>, StoredPolicy)>, QueryError> {
    let body = retrograph_cypher::parse(text)
        .map_err(|error| refused(error.render(text).trim_end()))?
        .body;
    let privilege = match &body {
        StatementBody::Administration(statement) => match &statement.command {
            AdministrationCommand::ElementPrivilege(privilege) => Some(privilege),
            _ => None,
        },
        _ => None,
    };
    let privilege = privilege.ok_or_else(|| refused("a privilege is a GRANT or DENY on some elements; actions on a whole graph belong in `grants`"))?;
    let names = |names: &[NameOrParameter]| -> Result<Vec<Arc<str>>, QueryError> {
        let name = |name: &NameOrParameter| match name {
            NameOrParameter::Name(name) => Ok(name.as_str().into()),
            NameOrParameter::Parameter(_) => Err(refused("a privilege cannot have parameters")),
        };
        names.iter().map(name).collect()
    };
    if names(&privilege.roles)? != [role.into()] {
        return Err(refused(format!(
            "a privilege of this role ends with `TO {role}`"
        )));
    }
    let operand = match privilege
        .segment
        .condition
        .as_ref()
        .and_then(|condition| condition.test.parts().1)
    {
        Some(operand) => database
            .records()?
            .run(&format!("RETURN {{value: {operand}}}"), [])?
            .pop()
            .map(|it| it.value("value")),
        None => None,
    };
    let mut graphs = names(&privilege.graphs)?;
    if graphs.is_empty() {
        graphs.push(EVERY_GRAPH.into());
    }
    let mut all = Vec::new();
    for graph in graphs {
        let (graph, policies) = (
            graph_in_file(database, &graph),
            privilege_policies(privilege, operand.clone().unwrap_or_default(), role, None)?,
        );
        all.extend(
            policies
                .into_iter()
                .map(|policy| (Arc::clone(&graph), policy)),
        );
    }
    Ok(all)
}
