//! The kinds of rules, and where each stands in a file.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use retrograph_graph::value::Value;

/// The places of names in a [pattern](Kind::pattern).
pub(crate) const TENANT: &str = "$tenant";
pub(crate) const ROLE: &str = "$role";
pub(crate) const USER: &str = "$user";
pub(crate) const GRAPH: &str = "$graph";
pub(crate) const NAME: &str = "$name";

/// The top-level tables of a file.
pub(crate) const SECTIONS: [&str; 6] =
    ["tenants", "roles", "users", "policies", "budgets", "flags"];

/// What a rule is about. A rule refers only to those of earlier kinds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// A tenant exists.
    Tenant,
    /// A tenant owns a graph.
    Owner,
    /// A tenant uses the quota of another.
    QuotaOf,
    /// One limit of a tenant.
    TenantLimit,
    /// What a tenant may do with the graph of another.
    TenantGrant,
    /// A role exists.
    Role,
    /// What a role may do with a whole graph.
    RoleGrant,
    /// A privilege of a role on elements. Its name is its statement, and its value is its graph.
    Privilege,
    /// The tenant of a user.
    UserTenant,
    /// A user has a role.
    Membership,
    /// One limit of a user.
    UserLimit,
    /// An attribute of a user.
    Attribute,
    /// A policy in Cedar.
    Policy,
    /// The privacy budget of a tenant.
    TenantBudget,
    /// The privacy budget of an analyst.
    AnalystBudget,
    /// A flag that is on.
    Flag,
}

/// How a rule is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// Its path is that of a table, which may be empty.
    Table,
    /// The last part of its path is an item of an array.
    Item,
    /// Its path is that of a value.
    Value,
}

impl Kind {
    pub(crate) const ALL: [Self; 16] = [
        Self::Tenant,
        Self::Owner,
        Self::QuotaOf,
        Self::TenantLimit,
        Self::TenantGrant,
        Self::Role,
        Self::RoleGrant,
        Self::Privilege,
        Self::UserTenant,
        Self::Membership,
        Self::UserLimit,
        Self::Attribute,
        Self::Policy,
        Self::TenantBudget,
        Self::AnalystBudget,
        Self::Flag,
    ];

    /// The path of such a rule in a file.
    pub(crate) const fn pattern(self) -> &'static [&'static str] {
        match self {
            Self::Tenant => &["tenants", TENANT],
            Self::Owner => &["tenants", TENANT, "graphs", GRAPH],
            Self::QuotaOf => &["tenants", TENANT, "quotaOf"],
            Self::TenantLimit => &["tenants", TENANT, "limits", NAME],
            Self::TenantGrant => &["tenants", TENANT, "grants", GRAPH],
            Self::Role => &["roles", ROLE],
            Self::RoleGrant => &["roles", ROLE, "grants", GRAPH],
            Self::Privilege => &["roles", ROLE, "privileges", NAME],
            Self::UserTenant => &["users", USER, "tenant"],
            Self::Membership => &["users", USER, "roles", ROLE],
            Self::UserLimit => &["users", USER, "limits", NAME],
            Self::Attribute => &["users", USER, "attributes", NAME],
            Self::Policy => &["policies", GRAPH, NAME],
            Self::TenantBudget => &["budgets", GRAPH, "tenant", TENANT],
            Self::AnalystBudget => &["budgets", GRAPH, "analyst", USER],
            Self::Flag => &["flags", TENANT, NAME],
        }
    }

    pub(crate) const fn form(self) -> Form {
        match self {
            Self::Tenant | Self::Role => Form::Table,
            Self::Owner | Self::Privilege | Self::Membership => Form::Item,
            _ => Form::Value,
        }
    }

    /// Whether its pattern begins with a path.
    pub(crate) fn begins_with(self, path: &[&str]) -> bool {
        let pattern = self.pattern();
        path.len() <= pattern.len()
            && pattern
                .iter()
                .zip(path)
                .all(|(part, key)| part.starts_with('$') || part == key)
    }
}

/// One thing that can be granted, limited or set, without its value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Rule {
    /// What it is about.
    pub kind: Kind,
    /// The names in its path.
    pub names: Vec<Arc<str>>,
}

/// The rules that hold, with their values.
pub type Rules = BTreeMap<Rule, Value>;

impl Rule {
    /// The rule of a kind with the names of its path.
    #[must_use]
    pub fn new(kind: Kind, names: &[&str]) -> Self {
        Self {
            kind,
            names: names.iter().copied().map(Arc::from).collect(),
        }
    }

    pub(crate) fn of_path(path: &[&str]) -> Option<Self> {
        let kind = Kind::ALL
            .into_iter()
            .find(|kind| kind.pattern().len() == path.len() && kind.begins_with(path))?;
        let names = kind
            .pattern()
            .iter()
            .zip(path)
            .filter(|(part, _)| part.starts_with('$'));
        Some(Self {
            kind,
            names: names.map(|(_, name)| Arc::from(*name)).collect(),
        })
    }

    /// Its keys in a file, from the section on.
    #[must_use]
    pub fn path(&self) -> Vec<&str> {
        let mut names = self.names.iter();
        let key = |part: &&'static str| {
            if part.starts_with('$') {
                names.next().map_or(*part, |name| &**name)
            } else {
                *part
            }
        };
        self.kind.pattern().iter().map(key).collect()
    }

    pub(crate) const fn section(&self) -> &'static str {
        self.kind.pattern()[0]
    }

    /// The name at a place of its pattern, if that has the place.
    pub(crate) fn name(&self, place: &str) -> Option<&str> {
        let places = self
            .kind
            .pattern()
            .iter()
            .filter(|part| part.starts_with('$'));
        places
            .zip(&self.names)
            .find(|(part, _)| **part == place)
            .map(|(_, name)| &**name)
    }

    /// The graph that it is about, given its value.
    pub(crate) fn graph<'r>(&'r self, value: &'r Value) -> Option<&'r str> {
        match (self.kind, value) {
            (Kind::Privilege, Value::String(graph)) => Some(graph),
            _ => self.name(GRAPH),
        }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            &Vec::from_iter(
                self.path()
                    .into_iter()
                    .map(|key| toml_edit::Key::new(key).to_string()),
            )
            .join("."),
        )
    }
}

/// A rule whose value differs between two states.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    /// The rule.
    pub rule: Rule,
    /// Its value before, if it held.
    pub before: Option<Value>,
    /// Its value after.
    pub after: Option<Value>,
}

/// The changes that lead from one state to another, in the order of their rules.
pub(crate) fn changes(before: &Rules, after: &Rules) -> Vec<Change> {
    let all = before
        .keys()
        .chain(after.keys().filter(|rule| !before.contains_key(rule)));
    let differing = all.filter(|rule| before.get(rule) != after.get(rule));
    let mut changes = Vec::from_iter(differing.map(|rule| Change {
        rule: rule.clone(),
        before: before.get(rule).cloned(),
        after: after.get(rule).cloned(),
    }));
    changes.sort_by(|one, other| one.rule.cmp(&other.rule));
    changes
}
