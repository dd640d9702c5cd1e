//! Checks that the rules of a file refer only to what exists.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_identity::{DEFAULT_TENANT, EVERY_GRAPH};
use retrograph_policy::Policy;
use retrograph_server::Database;

use crate::rule::{GRAPH, Kind, ROLE, Rule, Rules, TENANT};
use crate::setting::is_built_in;

/// The first rule of `wanted` that cannot hold, with the reason. A live rule that refers to nothing already may stay.
pub(crate) fn first_broken<'w>(
    database: &Database,
    live: &Rules,
    wanted: &'w Rules,
) -> Option<(&'w Rule, String)> {
    let mut owners = HashMap::new();
    wanted.iter().find_map(|(rule, value)| {
        let is_new = live.get(rule) != Some(value);
        let missing = needed(rule, value)
            .into_iter()
            .find(|needed| !wanted.contains_key(needed) && (is_new || live.contains_key(needed)));
        let reason = match (missing, rule.kind, value) {
            (Some(missing), ..) => format!("it needs [{missing}], which the file does not have"),
            (_, Kind::QuotaOf, Value::String(owner))
                if wanted.contains_key(&Rule::new(Kind::QuotaOf, &[owner])) =>
            {
                format!("the tenant `{owner}` uses the quota of another itself")
            }
            (_, Kind::Owner, _) if owners.insert(rule.name(GRAPH), ()).is_some() => {
                "another tenant owns that graph too".to_owned()
            }
            _ => missing_graph(
                database,
                rule.kind,
                rule.graph(value)
                    .filter(|graph| is_new && *graph != EVERY_GRAPH)?,
            )?,
        };
        Some((rule, reason))
    })
}

fn missing_graph(database: &Database, kind: Kind, name: &str) -> Option<String> {
    match database.resolve(name) {
        // A budget is of a dataset, and a role may be granted a graph that is created later.
        _ if matches!(kind, Kind::TenantBudget | Kind::AnalystBudget) => None,
        None => (kind != Kind::RoleGrant).then(|| format!("there is no graph `{name}`")),
        Some(found) => found
            .is_standby
            .then(|| format!("graph `{name}` is on standby; name its alias")),
    }
}

/// The tenants and roles that a rule names, apart from those that are always there.
fn needed(rule: &Rule, value: &Value) -> Vec<Rule> {
    let (mut tenants, mut roles) = (
        Vec::from_iter(rule.name(TENANT).map(Arc::from)),
        Vec::from_iter(rule.name(ROLE).map(Arc::<str>::from)),
    );
    match (rule.kind, value) {
        (Kind::QuotaOf | Kind::UserTenant, Value::String(tenant)) => {
            tenants.push(Arc::clone(tenant))
        }
        (Kind::Policy, Value::String(text)) => roles.extend(
            Policy::parse("", text)
                .iter()
                .flat_map(Policy::roles)
                .map(Arc::from),
        ),
        (Kind::TenantBudget | Kind::AnalystBudget, Value::Map(settings)) => {
            if let Some(Value::String(role)) = settings.get("approver") {
                roles.push(Arc::clone(role));
            }
        }
        _ => {}
    }
    let tenants = tenants
        .iter()
        .filter(|tenant| &***tenant != DEFAULT_TENANT)
        .map(|tenant| Rule::new(Kind::Tenant, &[tenant]));
    tenants
        .chain(
            roles
                .iter()
                .filter(|role| !is_built_in(role))
                .map(|role| Rule::new(Kind::Role, &[role])),
        )
        .collect()
}
