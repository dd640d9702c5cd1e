//! The rules that the graph `system` has.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_admission::Limits;
use retrograph_approvals::Flag;
use retrograph_approvals::StoredFlag;
use retrograph_budgets::budget_settings;
use retrograph_engine::QueryError;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_identity::{ATTRIBUTE, DEFAULT_TENANT, EVERY_GRAPH, privilege_statement};
use retrograph_server::SystemRecord;
use retrograph_server::{Database, Record, Records, StoredPolicy};

use crate::rule::{Kind, Rule, Rules, TENANT};
use crate::setting::{canonical, flag_value, graph_in_file, is_built_in};
use crate::{failed, int};

const YES: Value = Value::Bool(true);

struct Reader<'r> {
    database: &'r Database,
    records: &'r Records<'r>,
    at: Option<Version>,
    rules: Rules,
}

/// The rules of a transaction on `system`, or those of an earlier version. Graphs on standby have none.
///
/// # Errors
/// The system graph cannot be read.
pub fn read(
    database: &Database,
    records: &Records<'_>,
    at: Option<Version>,
) -> Result<Rules, QueryError> {
    let mut reader = Reader {
        database,
        records,
        at,
        rules: Rules::new(),
    };
    reader.tenants()?;
    reader.roles()?;
    reader.users()?;
    reader.policies()?;
    reader.budgets()?;
    reader.flags()?;
    Ok(reader.rules)
}

impl Reader<'_> {
    fn rows(&self, text: &str) -> Result<Vec<Record>, QueryError> {
        match self.at {
            None => self.records.run(text, []),
            Some(version) => self.records.run(
                &format!("AS OF VERSION $version {text}"),
                [("version", int(version.0))],
            ),
        }
    }

    /// The name of a graph in a file, unless it is on standby.
    fn graph(&self, name: &str) -> Option<Arc<str>> {
        let is_standby = self
            .database
            .resolve(name)
            .is_some_and(|found| found.is_standby);
        (!is_standby).then(|| graph_in_file(self.database, name))
    }

    fn set(&mut self, kind: Kind, names: &[&str], value: Value) -> Result<(), QueryError> {
        let rule = Rule::new(kind, names);
        // Flags and budgets outlast their tenant.
        let has_tenant = |tenant| {
            kind == Kind::Tenant
                || tenant == DEFAULT_TENANT
                || self.rules.contains_key(&Rule::new(Kind::Tenant, &[tenant]))
        };
        if !value.is_null() && rule.name(TENANT).is_none_or(has_tenant) {
            self.rules
                .extend(canonical(&rule, value)?.map(|value| (rule, value)));
        }
        Ok(())
    }

    fn limits(&mut self, kind: Kind, holder: &Record) -> Result<(), QueryError> {
        Limits::NAMES.into_iter().try_for_each(|limit| {
            self.set(kind, &[&holder.text("name"), limit], holder.value(limit))
        })
    }

    fn grants(&mut self, kind: Kind, holder: &str) -> Result<(), QueryError> {
        for grant in self.rows(&format!(
            "MATCH {holder}->(g:Grant) RETURN g {{.graph, .actions, holder: h.name}}"
        ))? {
            if let Some(graph) = self.graph(&grant.text("graph")) {
                self.set(
                    kind,
                    &[&grant.text("holder"), &graph],
                    grant.value("actions"),
                )?;
            }
        }
        Ok(())
    }

    fn tenants(&mut self) -> Result<(), QueryError> {
        for tenant in self.rows("MATCH (t:Tenant) RETURN properties(t)")? {
            self.set(Kind::Tenant, &[&tenant.text("name")], YES)?;
            self.set(
                Kind::QuotaOf,
                &[&tenant.text("name")],
                tenant.value("quotaOf"),
            )?;
            self.limits(Kind::TenantLimit, &tenant)?;
        }
        for owned in
            self.rows("MATCH (g:Graph) WHERE g.tenant IS NOT NULL RETURN g {.name, .tenant}")?
        {
            if let Some(graph) = self.graph(&owned.text("name")) {
                self.set(Kind::Owner, &[&owned.text("tenant"), &graph], YES)?;
            }
        }
        self.grants(Kind::TenantGrant, "(h:Tenant)-[:HOLDS]")
    }

    fn roles(&mut self) -> Result<(), QueryError> {
        for role in self
            .rows("MATCH (r:Role) RETURN r {.name}")?
            .iter()
            .map(|role| role.text("name"))
            .filter(|role| !is_built_in(role))
        {
            self.set(Kind::Role, &[&role], YES)?;
        }
        self.grants(Kind::RoleGrant, "(h:Role)-[:GRANTS]")
    }

    fn users(&mut self) -> Result<(), QueryError> {
        for user in self.rows("MATCH (u:User) RETURN u {.*, password: null, held: [(u)-[:HAS_ROLE]->(r:Role) | r.name]}")? {
            let name = user.text("name");
            self.set(Kind::UserTenant, &[&name], user.value("tenant"))?;
            self.limits(Kind::UserLimit, &user)?;
            user.texts("held").iter().try_for_each(|role| self.set(Kind::Membership, &[&name, role], YES))?;
            if let Value::Map(fields) = user.fields() {
                for (key, value) in fields.iter().filter_map(|(key, value)| Some((key.strip_prefix(ATTRIBUTE)?, value))) {
                    self.set(Kind::Attribute, &[&name, key], value.clone())?;
                }
            }
        }
        Ok(())
    }

    fn policies(&mut self) -> Result<(), QueryError> {
        let graphs = self.database.graphs().map_err(failed)?;
        let names = HashMap::<_, _>::from_iter(
            graphs
                .iter()
                .filter_map(|info| Some((info.group, self.graph(&info.name)?))),
        );
        for policy in self
            .rows("MATCH (p:Policy) RETURN properties(p)")?
            .iter()
            .filter_map(StoredPolicy::of_record)
        {
            let Some(graph) = policy.group.map_or(Some(EVERY_GRAPH), |group| {
                names.get(&group).map(|name| &**name)
            }) else {
                continue;
            };
            match policy
                .privilege
                .as_ref()
                .and_then(|it| Some((&it.role, privilege_statement(it, graph, false)?)))
            {
                Some((role, statement)) => {
                    self.set(Kind::Privilege, &[role, &statement], graph.into())?
                }
                None => self.set(
                    Kind::Policy,
                    &[graph, &policy.name],
                    Value::String(policy.text),
                )?,
            }
        }
        Ok(())
    }

    fn budgets(&mut self) -> Result<(), QueryError> {
        let text = "MATCH (b:PrivacyBudget), (d:PrivacyDataset {id: b.dataset}) OPTIONAL MATCH (u:User {id: b.holder}) \
                    WITH b, d, CASE WHEN b.scope = 'tenant' OR b.holder = '*' THEN b.holder ELSE u.name END AS name WHERE name IS NOT NULL \
                    RETURN b {.*, graph: d.graph, name: name}";
        for budget in self.rows(text)? {
            let kind = if &*budget.text("scope") == "tenant" {
                Kind::TenantBudget
            } else {
                Kind::AnalystBudget
            };
            // A dataset keeps the name under which its model was declared.
            self.set(
                kind,
                &[
                    &graph_in_file(self.database, &budget.text("graph")),
                    &budget.text("name"),
                ],
                budget_settings(&budget)?,
            )?;
        }
        Ok(())
    }

    fn flags(&mut self) -> Result<(), QueryError> {
        let settings = self
            .rows("MATCH (f:Flag) RETURN properties(f) ORDER BY f.tenant, f.name, f.number DESC")?;
        let flags = settings
            .iter()
            .map(|it| StoredFlag::read(it).map(|it| Flag::of(&it)));
        let mut flags = flags.collect::<Result<Vec<_>, _>>()?;
        flags.dedup_by(|older, latest| {
            (&older.tenant, &older.name) == (&latest.tenant, &latest.name)
        });
        flags.iter().try_for_each(|flag| {
            self.set(
                Kind::Flag,
                &[&flag.tenant, &flag.name],
                flag_value(flag.percent, flag.until).unwrap_or_default(),
            )
        })
    }
}
