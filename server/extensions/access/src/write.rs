//! Making changes of rules in a transaction on `system`.

use retrograph_approvals::FlagSetting;
use retrograph_budgets::budget_record;
use retrograph_engine::QueryError;
use retrograph_graph::rows::meta::POLICY_FORMAT;
use retrograph_graph::value::Value;
use retrograph_identity::{ATTRIBUTE, DEFAULT_TENANT, EVERY_GRAPH, new_policy};
use retrograph_server::{Database, Record, Records, StoredPolicy};

use crate::file::{File, message};
use crate::references::first_broken;
use crate::rule::{Change, Kind, NAME, ROLE, Rule, Rules, TENANT, USER, changes};
use crate::setting::{actions, flag, graph_in_file, privileges};
use crate::{failed, int, refused};

const ADMINISTRATORS: &str = "MATCH (u:User)-[:HAS_ROLE]->(:Role {name: 'admin'}) WHERE u.password IS NOT NULL AND NOT coalesce(u.suspended, false) RETURN {}";

/// A user whom a file names is created without a password.
const USER_OR_NEW: &str = "MERGE (u:User {name: $user}) ON CREATE SET u.id = randomUUID(), u.tenant = $default, u.mustChangePassword = false, u.suspended = false";

/// Receipts that name a former policy can still be replayed.
const RETIRE: &str = "REMOVE p:Policy SET p:FormerPolicy";

/// A transaction in which rules are changed on behalf of a user.
pub(crate) struct Writer<'w> {
    pub database: &'w Database,
    pub records: &'w Records<'w>,
    pub user: &'w str,
}

/// The storage format that keeps out the programs which could not read what some changes store.
pub(crate) fn format_of(changes: &[Change]) -> Option<u32> {
    let format = |change: &Change| match (change.rule.kind, &change.after) {
        (Kind::Policy | Kind::Privilege, Some(_)) => Some(POLICY_FORMAT),
        (Kind::RoleGrant | Kind::TenantGrant, Some(value)) => actions(value).ok()?.format(),
        _ => None,
    };
    changes.iter().filter_map(format).max()
}

impl Writer<'_> {
    /// Makes the changes that lead from the live rules to the wanted ones. Errors name the line of the rule in `file`.
    pub(crate) fn write(
        &self,
        file: &File,
        live: &Rules,
        wanted: &Rules,
    ) -> Result<Vec<Change>, QueryError> {
        if let Some((rule, reason)) = first_broken(self.database, live, wanted) {
            return Err(file.wrong_rule(rule, &reason));
        }
        let (changes, had_administrator) = (
            changes(live, wanted),
            !self.records.run(ADMINISTRATORS, [])?.is_empty(),
        );
        let wrong = |rule, error| file.wrong_rule(rule, &message(&error));
        for Change {
            rule,
            before,
            after,
        } in changes.iter().rev()
        {
            let is_replaced = matches!(
                rule.kind,
                Kind::TenantGrant | Kind::RoleGrant | Kind::Policy
            );
            if let Some(before) = before.as_ref().filter(|_| after.is_none() || is_replaced) {
                self.remove(rule, before)
                    .map_err(|error| wrong(rule, error))?;
            }
        }
        for (rule, after) in changes
            .iter()
            .filter_map(|change| Some((&change.rule, change.after.as_ref()?)))
        {
            self.set(rule, after).map_err(|error| wrong(rule, error))?;
        }
        for change in changes
            .iter()
            .filter(|it| it.rule.kind == Kind::Owner && it.after.is_none())
        {
            self.check_copy_stays(change)?;
        }
        match had_administrator && self.records.run(ADMINISTRATORS, [])?.is_empty() {
            true => Err(refused(
                "no user with a password would have the role `admin` any more",
            )),
            false => Ok(changes),
        }
    }

    /// Runs a statement with the names of a rule, the name and the group of its graph, and a value as parameters.
    fn run(
        &self,
        text: &str,
        (rule, setting): (&Rule, &Value),
        value: Value,
    ) -> Result<Vec<Record>, QueryError> {
        let (name, graph) = (
            |place| rule.name(place).map_or(Value::Null, Value::from),
            rule.graph(setting)
                .map(|graph| self.database.graph_name(graph)),
        );
        let parameters = [
            ("tenant", name(TENANT)),
            ("role", name(ROLE)),
            ("user", name(USER)),
            ("name", name(NAME)),
            ("default", DEFAULT_TENANT.into()),
            (
                "group",
                graph
                    .as_ref()
                    .and_then(|graph| self.database.resolve(graph))
                    .map_or(Value::Null, |found| int(found.info.group)),
            ),
            ("graph", graph.map_or(Value::Null, Value::String)),
            ("value", value),
        ];
        self.records.run(text, parameters)
    }

    /// Refuses to hand a copy of a tenant's graph to the default tenant. A file that is older than a fork does not list the fork.
    fn check_copy_stays(&self, removed: &Change) -> Result<(), QueryError> {
        let text = "MATCH (g:Graph {name: $graph}) WHERE g.tenant IS NULL AND g.source <> g.group \
                    AND NOT EXISTS { MATCH (s:Graph {group: g.source}) WHERE s.tenant IS NULL } RETURN g {.name}";
        let found = self.run(text, (&removed.rule, &Value::Null), Value::Null)?;
        found.first().map(|copy| copy.text("name")).map_or(Ok(()), |copy| {
            Err(refused(format!(
                "graph `{copy}` is a copy of a tenant's graph, and would go to the tenant `main`, because the file does not list it; \
                 list it under its tenant, or move it on purpose with tenant.assignGraph"
            )))
        })
    }

    fn remove(&self, rule: &Rule, before: &Value) -> Result<(), QueryError> {
        let run = |text: &str, value| self.run(text, (rule, before), value).map(drop);
        let of_graph = "coalesce(p.group, -1) = coalesce($group, -1)";
        let text = match rule.kind {
            Kind::Tenant => {
                "MATCH (t:Tenant {name: $tenant}) OPTIONAL MATCH (t)-[:HOLDS]->(g:Grant) DETACH DELETE g, t"
            }
            Kind::Owner => "MATCH (g:Graph {name: $graph}) REMOVE g.tenant",
            Kind::TenantGrant => {
                "MATCH (:Tenant {name: $tenant})-[:HOLDS]->(g:Grant {graph: $graph}) DETACH DELETE g"
            }
            // What is left of it is on graphs on standby.
            Kind::Role => &format!(
                "CALL () {{ MATCH (p:Policy {{role: $role}}) {RETIRE} }} MATCH (r:Role {{name: $role}}) OPTIONAL MATCH (r)-[:GRANTS]->(g:Grant) DETACH DELETE g, r"
            ),
            Kind::RoleGrant => {
                "MATCH (:Role {name: $role})-[:GRANTS]->(g:Grant {graph: $graph}) DETACH DELETE g"
            }
            Kind::Privilege => {
                let text = format!(
                    "MATCH (p:Policy {{role: $role}}) WHERE {of_graph} AND [p.effect, p.action, p.segment, coalesce(p.key, '')] = \
                     [$value.effect, $value.action, $value.segment, coalesce($value.key, '')] {RETIRE}"
                );
                return self
                    .policies(rule, before)?
                    .iter()
                    .try_for_each(|policy| run(&text, policy.to_value()));
            }
            Kind::UserTenant => "MATCH (u:User {name: $user}) SET u.tenant = $default",
            Kind::Membership => {
                "MATCH (:User {name: $user})-[has:HAS_ROLE]->(:Role {name: $role}) DELETE has"
            }
            Kind::Policy => &format!("MATCH (p:Policy {{name: $name}}) WHERE {of_graph} {RETIRE}"),
            Kind::Flag => return self.set(rule, &Value::Bool(false)),
            Kind::QuotaOf
            | Kind::TenantLimit
            | Kind::UserLimit
            | Kind::Attribute
            | Kind::TenantBudget
            | Kind::AnalystBudget => return self.set(rule, &Value::Null),
        };
        run(text, Value::Null)
    }

    fn set(&self, rule: &Rule, after: &Value) -> Result<(), QueryError> {
        let run = |text: &str, value| self.run(text, (rule, after), value).map(drop);
        let name = rule.name(NAME).unwrap_or_default();
        let property = |prefix: &str| Value::map([(&*format!("{prefix}{name}"), after.clone())]);
        let text = match rule.kind {
            Kind::Tenant => "CREATE (:Tenant {name: $tenant})",
            Kind::Owner => "MATCH (g:Graph {name: $graph}) SET g.tenant = $tenant",
            Kind::QuotaOf => "MERGE (t:Tenant {name: $tenant}) SET t.quotaOf = $value",
            Kind::TenantLimit => {
                return run(
                    "MERGE (t:Tenant {name: $tenant}) SET t += $value",
                    property(""),
                );
            }
            Kind::TenantGrant => {
                "MERGE (t:Tenant {name: $tenant}) CREATE (t)-[:HOLDS]->(:Grant {graph: $graph, actions: $value})"
            }
            Kind::Role => "CREATE (:Role {name: $role})",
            Kind::RoleGrant => {
                "MATCH (r:Role {name: $role}) CREATE (r)-[:GRANTS]->(:Grant {graph: $graph, actions: $value})"
            }
            Kind::Privilege | Kind::Policy => {
                return self.policies(rule, after)?.iter().try_for_each(|policy| {
                    run(
                        "CREATE (p:Policy) SET p = $value, p.group = $group",
                        policy.to_value(),
                    )
                });
            }
            Kind::UserTenant => &format!("{USER_OR_NEW} SET u.tenant = $value"),
            Kind::Membership => {
                &format!("{USER_OR_NEW} MERGE (r:Role {{name: $role}}) CREATE (u)-[:HAS_ROLE]->(r)")
            }
            Kind::UserLimit => return run(&format!("{USER_OR_NEW} SET u += $value"), property("")),
            Kind::Attribute => {
                return run(
                    &format!("{USER_OR_NEW} SET u += $value"),
                    property(ATTRIBUTE),
                );
            }
            Kind::TenantBudget | Kind::AnalystBudget => return self.set_budget(rule, after),
            Kind::Flag => {
                let ((percent, until), tenant) =
                    (flag(after)?, rule.name(TENANT).unwrap_or_default());
                return FlagSetting {
                    tenant,
                    name,
                    percent,
                    reason: "the access file says so",
                    until,
                    user: self.user,
                }
                .record(self.records);
            }
        };
        run(text, after.clone())
    }

    /// What a rule about a policy or a privilege stores, without the group.
    fn policies(&self, rule: &Rule, value: &Value) -> Result<Vec<StoredPolicy>, QueryError> {
        let name = rule.name(NAME).unwrap_or_default();
        let policies = match (rule.name(ROLE), value) {
            (None, Value::String(text)) => vec![new_policy(None, name, text)],
            (role, _) => privileges(self.database, role.unwrap_or_default(), name)?
                .into_iter()
                .map(|(_, policy)| policy)
                .collect(),
        };
        // A policy without a group would be one of every graph.
        let graph = rule.graph(value).filter(|graph| *graph != EVERY_GRAPH);
        graph
            .map(|graph| self.database.group_named(graph))
            .transpose()
            .map_err(failed)?;
        Ok(policies)
    }

    fn set_budget(&self, rule: &Rule, settings: &Value) -> Result<(), QueryError> {
        let [_, graph, scope, name] = rule.path()[..] else {
            return Ok(());
        };
        let datasets = self
            .records
            .run("MATCH (d:PrivacyDataset) RETURN d {.id, .graph}", [])?;
        let dataset = datasets
            .iter()
            .find(|dataset| *graph_in_file(self.database, &dataset.text("graph")) == *graph);
        let dataset = dataset.ok_or_else(|| {
            refused(format!(
                "graph `{graph}` has no privacy model; declare one with `privacy.declare`"
            ))
        })?;
        let user = match rule.kind == Kind::AnalystBudget && name != "*" {
            true => self
                .run(
                    &format!("{USER_OR_NEW} RETURN u {{.id}}"),
                    (rule, settings),
                    Value::Null,
                )?
                .pop(),
            false => None,
        };
        let budget = "(b:PrivacyBudget {dataset: $dataset, scope: $scope, holder: $holder})";
        let (text, fields) = match settings {
            Value::Map(settings) => (
                format!("MERGE {budget} SET b += $fields"),
                budget_record(name, settings)?.fields(),
            ),
            _ => (format!("MATCH {budget} DELETE b"), Value::Null),
        };
        let holder = user.map_or_else(|| name.into(), |user| user.value("id"));
        self.records
            .run(
                &text,
                [
                    ("dataset", dataset.value("id")),
                    ("scope", scope.into()),
                    ("holder", holder),
                    ("fields", fields),
                ],
            )
            .map(drop)
    }
}
