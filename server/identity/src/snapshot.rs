//! All users, roles and keys of one version of the `system` graph, in memory.

use std::collections::HashSet;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::RwLock;
use retrograph_admission::Limits;
use retrograph_engine::Output;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_server::Policies;

use crate::restrictions::Decisions;
use crate::role::built_in;
use crate::{Action, Actions, Cap, DEFAULT_TENANT, EVERY_GRAPH, Grant, Principal, Proof};

/// For so many sets of roles it is kept what they allow; for further ones it is found each time.
const ROLE_SETS_MAX: usize = 1_024;

/// What roles allow together, and whether beyond the tenant.
type Granted = (Arc<[Grant]>, bool);

/// A user as the graph says.
#[derive(Clone, Debug)]
pub(crate) struct User {
    pub(crate) id: Arc<str>,
    pub(crate) name: Arc<str>,
    pub(crate) tenant: Arc<str>,
    /// As a PHC string; without one, nobody can log in by a password.
    pub(crate) password: Option<Arc<str>>,
    pub(crate) must_change_password: bool,
    pub(crate) is_suspended: bool,
    pub(crate) roles: Vec<Arc<str>>,
    /// What policies may read of them.
    pub(crate) attributes: BTreeMap<String, Value>,
}

/// A key as the graph says.
#[derive(Clone, Debug)]
pub(crate) struct ApiKey {
    pub(crate) hash: Arc<str>,
    pub(crate) expires: Option<SystemTime>,
    pub(crate) user: Arc<str>,
    pub(crate) label: Arc<str>,
}

/// A tenant as the graph says.
#[derive(Clone, Debug, Default)]
struct Tenant {
    limits: Arc<Limits>,
    grants: Arc<[Grant]>,
    /// The tenant whose quota it shares, in place of its own limits.
    quota_of: Option<Arc<str>>,
    /// Its latest cap, which may have ended.
    cap: Option<Cap>,
}

/// See the module.
#[derive(Default)]
pub(crate) struct Snapshot {
    pub(crate) version: Version,
    pub(crate) users: BTreeMap<Arc<str>, User>,
    pub(crate) keys: HashMap<Arc<str>, ApiKey>,
    /// Who owns each graph there is; none if that was never said.
    owners: BTreeMap<Arc<str>, Option<Arc<str>>>,
    tenants: BTreeMap<Arc<str>, Tenant>,
    user_limits: HashMap<Arc<str>, Arc<Limits>>,
    roles: BTreeMap<Arc<str>, Vec<Grant>>,
    /// By the sets of roles that were asked about.
    granted: RwLock<HashMap<Vec<Arc<str>>, Granted>>,
    /// The names of the graphs by their groups.
    names: HashMap<u64, Arc<str>>,
    pub(crate) policies: Policies,
    /// The groups that have policies; none stands for all.
    with_policies: HashSet<Option<u64>>,
    pub(crate) decisions: Decisions,
}

/// A row of the graph is not what this program writes.
#[derive(Debug, thiserror::Error)]
#[error("the system graph describes {0} in a way this program does not understand")]
pub struct Malformed(pub(crate) &'static str);

/// What is read of users, one row for each.
pub(crate) const USERS: &str = "MATCH (u:User) OPTIONAL MATCH (u)-[:HAS_ROLE]->(r:Role) \
     RETURN u.id, u.name, u.tenant, u.password, u.mustChangePassword, u.suspended, collect(r.name)";
/// What is read of roles, one row for each grant.
pub(crate) const ROLES: &str =
    "MATCH (r:Role) OPTIONAL MATCH (r)-[:GRANTS]->(g:Grant) RETURN r.name, g.graph, g.actions";
/// What is read of keys, one row for each.
pub(crate) const KEYS: &str =
    "MATCH (k:ApiKey)-[:OF]->(u:User) RETURN k.id, k.hash, k.expires, u.name, k.label";

/// What is read of graphs, one row for each.
pub(crate) const GRAPHS: &str = "MATCH (g:Graph) RETURN g.name, g.tenant, g.group";

/// What the properties of a user begin with that are attributes.
pub const ATTRIBUTE: &str = "attribute.";
/// What is read of attributes, one row for each. Its text has [`ATTRIBUTE`].
pub(crate) const ATTRIBUTES: &str = "MATCH (u:User) UNWIND keys(u) AS key WITH u, key WHERE key STARTS WITH 'attribute.' \
     RETURN u.name, key, u[key]";
/// What is read of shared quotas, one row for each tenant that uses another's.
pub(crate) const QUOTAS: &str =
    "MATCH (t:Tenant) WHERE t.quotaOf IS NOT NULL RETURN t.name, t.quotaOf";

/// What is read of caps, one row for each.
pub(crate) const CAPS: &str =
    "MATCH (t:Tenant) WHERE t.capUntil IS NOT NULL RETURN t.name, t.capUnits, t.capUntil";

/// What is read of the grants of tenants, one row for each.
pub(crate) const TENANT_GRANTS: &str =
    "MATCH (t:Tenant)-[:HOLDS]->(g:Grant) RETURN t.name, g.graph, g.actions";

/// What is read of tenants, one row for each.
pub(crate) fn tenants() -> String {
    limits_of("Tenant")
}

/// What is read of the limits of users, one row for each.
pub(crate) fn user_limits() -> String {
    limits_of("User")
}

fn limits_of(label: &str) -> String {
    let limits = Limits::NAMES.map(|name| format!("n.{name}"));
    format!("MATCH (n:{label}) RETURN n.name, {}", limits.join(", "))
}

impl Snapshot {
    pub(crate) fn read(
        version: Version,
        users: &[Vec<Output>],
        roles: &[Vec<Output>],
        keys: &[Vec<Output>],
        graphs: &[Vec<Output>],
    ) -> Result<Self, Malformed> {
        let mut snapshot = Self {
            version,
            ..Self::default()
        };
        for row in users {
            let user = user(row).ok_or(Malformed("a user"))?;
            snapshot.users.insert(Arc::clone(&user.name), user);
        }
        for row in roles {
            let (name, grant) = grant(row).ok_or(Malformed("a role"))?;
            snapshot.roles.entry(name).or_default().extend(grant);
        }
        for row in keys {
            let (id, key) = key(row).ok_or(Malformed("an API key"))?;
            snapshot.keys.insert(id, key);
        }
        for row in graphs {
            let (name, tenant, group) = owned(row).ok_or(Malformed("a graph"))?;
            snapshot.names.insert(group, Arc::clone(&name));
            snapshot.owners.insert(name, tenant);
        }
        Ok(snapshot)
    }

    /// The names of the users by their ids.
    pub(crate) fn names_by_id(&self) -> HashMap<Arc<str>, Arc<str>> {
        let users = self.users.values();
        users
            .map(|user| (Arc::clone(&user.id), Arc::clone(&user.name)))
            .collect()
    }

    /// Takes over what is said of tenants, their grants and the limits of users.
    pub(crate) fn read_tenants(
        &mut self,
        tenants: &[Vec<Output>],
        grants: &[Vec<Output>],
        users: &[Vec<Output>],
    ) -> Result<(), Malformed> {
        let mut held: HashMap<Arc<str>, Vec<Grant>> = HashMap::new();
        for row in grants {
            let (name, grant) = grant(row).ok_or(Malformed("a grant of a tenant"))?;
            held.entry(name).or_default().extend(grant);
        }
        self.tenants
            .insert(DEFAULT_TENANT.into(), Tenant::default());
        for row in tenants {
            let (name, limits) = limits(row).ok_or(Malformed("a tenant"))?;
            let mut grants = held.remove(&name).unwrap_or_default();
            grants.sort_by(|one, other| one.graph.cmp(&other.graph));
            let tenant = Tenant {
                limits: Arc::new(limits),
                grants: grants.into(),
                ..Tenant::default()
            };
            self.tenants.insert(name, tenant);
        }
        for row in users {
            let (name, limits) = limits(row).ok_or(Malformed("the limits of a user"))?;
            if limits != Limits::default() {
                self.user_limits.insert(name, Arc::new(limits));
            }
        }
        Ok(())
    }

    /// Takes over the policies, the attributes of users, and the shared quotas.
    pub(crate) fn read_rules(
        &mut self,
        policies: Policies,
        attributes: &[Vec<Output>],
        quotas: &[Vec<Output>],
    ) -> Result<(), Malformed> {
        self.with_policies = policies.in_force().map(|policy| policy.group).collect();
        self.policies = policies;
        for row in attributes {
            let (user, name, value) = attribute(row).ok_or(Malformed("an attribute of a user"))?;
            if let Some(user) = self.users.get_mut(&user) {
                user.attributes.insert(name, value);
            }
        }
        for row in quotas {
            let [Some(name), Some(owner)] =
                [row.first(), row.get(1)].map(|cell| cell.and_then(text))
            else {
                return Err(Malformed("a shared quota"));
            };
            self.tenants.entry(name).or_default().quota_of = Some(owner);
        }
        Ok(())
    }

    /// Takes over the caps of tenants.
    pub(crate) fn read_caps(&mut self, caps: &[Vec<Output>]) -> Result<(), Malformed> {
        for row in caps {
            let (name, cap) = cap(row).ok_or(Malformed("the cap of a tenant"))?;
            self.tenants.entry(name).or_default().cap = Some(cap);
        }
        Ok(())
    }

    /// The cap of a tenant, unless it has ended.
    pub(crate) fn cap_of(&self, tenant: &str) -> Option<Cap> {
        self.tenants
            .get(tenant)?
            .cap
            .filter(|cap| MachineClock.now() < cap.until)
    }

    /// Whether the graph of a group has a policy or a privilege on elements.
    pub(crate) fn has_policies(&self, group: u64) -> bool {
        let all = &self.with_policies;
        !all.is_empty() && (all.contains(&None) || all.contains(&Some(group)))
    }

    pub(crate) fn name_of(&self, group: u64) -> Option<&Arc<str>> {
        self.names.get(&group)
    }

    pub(crate) fn group_of(&self, graph: &str) -> Option<u64> {
        let found = self.names.iter().find(|(_, name)| ***name == *graph);
        found.map(|(group, _)| *group)
    }

    /// The tenant whose quota a tenant shares, if any.
    pub(crate) fn quota_of(&self, tenant: &str) -> Option<&Arc<str>> {
        self.tenants.get(tenant)?.quota_of.as_ref()
    }

    /// The names of the tenants, in order.
    pub(crate) fn tenants(&self) -> Vec<Arc<str>> {
        self.tenants.keys().cloned().collect()
    }

    /// Whether there is a tenant of this name.
    pub(crate) fn has_tenant(&self, name: &str) -> bool {
        self.tenants.contains_key(name)
    }

    /// Whether there is a graph of this name.
    pub(crate) fn has_graph(&self, name: &str) -> bool {
        self.owners.contains_key(name)
    }

    /// The graphs that a tenant owns, in order.
    pub(crate) fn graphs_of(&self, tenant: &str) -> Vec<Arc<str>> {
        let graphs = self.owners.iter();
        graphs
            .filter(|(_, owner)| owner.as_deref().unwrap_or(DEFAULT_TENANT) == tenant)
            .map(|(graph, _)| Arc::clone(graph))
            .collect()
    }

    /// What a tenant may take.
    pub(crate) fn limits_of_tenant(&self, name: &str) -> Arc<Limits> {
        let tenant = self.tenants.get(name);
        tenant.map_or_else(Arc::default, |tenant| Arc::clone(&tenant.limits))
    }

    /// What others let a tenant do with their graphs.
    pub(crate) fn grants_of_tenant(&self, name: &str) -> Arc<[Grant]> {
        let tenant = self.tenants.get(name);
        tenant.map_or_else(Arc::default, |tenant| Arc::clone(&tenant.grants))
    }

    /// What a user may take of what the tenant may.
    pub(crate) fn limits_of_user(&self, name: &str) -> Arc<Limits> {
        self.user_limits.get(name).cloned().unwrap_or_default()
    }

    /// Who owns a graph; also one that is not there yet.
    pub(crate) fn tenant_of(&self, graph: &str) -> Arc<str> {
        let known = self.owners.get(graph).cloned();
        known.flatten().unwrap_or_else(|| DEFAULT_TENANT.into())
    }

    /// The roles that were made, by name. Those of the built-in ones that somebody has are in the graph
    /// as well, without grants.
    pub(crate) fn roles(&self) -> impl Iterator<Item = (&Arc<str>, &Vec<Grant>)> {
        self.roles
            .iter()
            .filter(|(name, _)| built_in(name).is_none())
    }

    /// Whether there is a role of this name, built in or not.
    pub(crate) fn has_role(&self, name: &str) -> bool {
        built_in(name).is_some() || self.roles.contains_key(name)
    }

    /// What roles allow. Those that are not there allow nothing.
    pub(crate) fn granted(&self, roles: &[Arc<str>]) -> Granted {
        if let Some(known) = self.granted.read().get(roles) {
            return known.clone();
        }
        let mut grants = Vec::new();
        let mut is_operator = false;
        for role in roles {
            if let Some(role) = built_in(role) {
                is_operator |= role.is_operator;
                grants.push(Grant {
                    graph: EVERY_GRAPH.into(),
                    actions: role.actions,
                });
            }
            grants.extend(self.roles.get(role).into_iter().flatten().cloned());
        }
        let granted = (Arc::from(grants), is_operator);
        let mut known = self.granted.write();
        if known.len() < ROLE_SETS_MAX {
            known.insert(roles.to_vec(), granted.clone());
        }
        granted
    }

    /// A principal with the roles of this version; none if the user is gone or suspended, or their key is.
    pub(crate) fn refreshed(&self, principal: &Principal) -> Option<Principal> {
        let user = self.users.get(&principal.name);
        if let Proof::Token {
            roles: Some(roles), ..
        } = &principal.proof
        {
            // A user who was made since has the name now, and a tenant that was dropped has nobody.
            let (grants, is_operator) = self.granted(roles);
            let is_somebody = user.is_none() && self.has_tenant(&principal.tenant);
            return is_somebody.then(|| Principal {
                grants,
                tenant_grants: self.grants_of_tenant(&principal.tenant),
                is_operator,
                ..principal.clone()
            });
        }
        let same = user.filter(|user| user.id == principal.id && !user.is_suspended);
        let is_proven = match &principal.proof {
            Proof::ApiKey(id) => self.keys.contains_key(id),
            Proof::Password | Proof::Certificate | Proof::Impersonated(_) | Proof::Token { .. } => {
                true
            }
        };
        same.filter(|_| is_proven).map(|user| {
            let now = self.principal(user, principal.expires);
            Principal {
                proof: principal.proof.clone(),
                // Whoever was not recognised by a password need not change it.
                must_change_password: now.must_change_password
                    && principal.proof == Proof::Password,
                ..now
            }
        })
    }

    /// The user as one who was recognised.
    pub(crate) fn principal(&self, user: &User, expires: Option<SystemTime>) -> Principal {
        let (grants, is_operator) = self.granted(&user.roles);
        Principal {
            id: Arc::clone(&user.id),
            name: Arc::clone(&user.name),
            tenant: Arc::clone(&user.tenant),
            grants,
            tenant_grants: self.grants_of_tenant(&user.tenant),
            is_operator,
            proof: Proof::Password,
            must_change_password: user.must_change_password,
            expires,
        }
    }
}

fn value(output: &Output) -> Option<&Value> {
    match output {
        Output::Value(value) => Some(value),
        _ => None,
    }
}

fn text(output: &Output) -> Option<Arc<str>> {
    match value(output)? {
        Value::String(text) => Some(text.clone()),
        _ => None,
    }
}

fn texts(output: &Output) -> Option<Vec<Arc<str>>> {
    match output {
        Output::List(items) => items.iter().map(text).collect(),
        Output::Value(Value::List(items)) => items
            .iter()
            .map(|item| match item {
                Value::String(text) => Some(text.clone()),
                _ => None,
            })
            .collect(),
        _ => None,
    }
}

fn flag(output: &Output) -> Option<bool> {
    match value(output)? {
        Value::Bool(flag) => Some(*flag),
        Value::Null => Some(false),
        _ => None,
    }
}

/// A value that may be missing.
fn optional<T>(output: &Output, read: impl FnOnce(&Output) -> Option<T>) -> Option<Option<T>> {
    match output {
        Output::Value(Value::Null) => Some(None),
        there => read(there).map(Some),
    }
}

fn instant(output: &Output) -> Option<SystemTime> {
    match value(output)? {
        Value::Int(micros) => Some(SystemTime(*micros)),
        _ => None,
    }
}

fn user(row: &[Output]) -> Option<User> {
    let [id, name, tenant, password, must_change, suspended, roles] = row else {
        return None;
    };
    let mut roles = texts(roles)?;
    roles.sort_unstable();
    Some(User {
        id: text(id)?,
        name: text(name)?,
        tenant: text(tenant)?,
        password: optional(password, text)?,
        must_change_password: flag(must_change)?,
        is_suspended: flag(suspended)?,
        roles,
        attributes: BTreeMap::new(),
    })
}

fn grant(row: &[Output]) -> Option<(Arc<str>, Option<Grant>)> {
    let [role, graph, actions] = row else {
        return None;
    };
    let grant = match optional(graph, text)? {
        None => None,
        Some(graph) => {
            let actions = texts(actions)?;
            let actions: Option<Actions> =
                actions.iter().map(|name| Action::from_name(name)).collect();
            Some(Grant {
                graph,
                actions: actions?,
            })
        }
    };
    Some((text(role)?, grant))
}

fn key(row: &[Output]) -> Option<(Arc<str>, ApiKey)> {
    let [id, hash, expires, user, label] = row else {
        return None;
    };
    let key = ApiKey {
        hash: text(hash)?,
        expires: optional(expires, instant)?,
        user: text(user)?,
        label: text(label)?,
    };
    Some((text(id)?, key))
}

fn owned(row: &[Output]) -> Option<(Arc<str>, Option<Arc<str>>, u64)> {
    let [name, tenant, Output::Value(Value::Int(group))] = row else {
        return None;
    };
    Some((text(name)?, optional(tenant, text)?, group.cast_unsigned()))
}

fn attribute(row: &[Output]) -> Option<(Arc<str>, String, Value)> {
    let [user, key, stored] = row else {
        return None;
    };
    let stored = match stored {
        Output::List(items) => Value::List(
            items
                .iter()
                .map(|item| value(item).cloned())
                .collect::<Option<_>>()?,
        ),
        single => value(single)?.clone(),
    };
    Some((
        text(user)?,
        text(key)?.strip_prefix(ATTRIBUTE)?.to_owned(),
        stored,
    ))
}

fn cap(row: &[Output]) -> Option<(Arc<str>, Cap)> {
    let [name, units, until] = row else {
        return None;
    };
    let (&Value::Int(units), &Value::Int(until)) = (value(units)?, value(until)?) else {
        return None;
    };
    let cap = Cap {
        units_per_second: units.try_into().ok()?,
        until: SystemTime(until),
    };
    Some((text(name)?, cap))
}

fn limits(row: &[Output]) -> Option<(Arc<str>, Limits)> {
    let (name, values) = row.split_first()?;
    let mut limits = Limits::default();
    for (limit, output) in Limits::NAMES.into_iter().zip(values) {
        match value(output)? {
            Value::Null => {}
            Value::Int(number) => limits.set(limit, Some(*number)).ok()?,
            _ => return None,
        }
    }
    Some((text(name)?, limits))
}
