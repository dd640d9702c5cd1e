//! The policies that `system` keeps.
//!
//! ```text
//! (:Policy {group, name, text, salt, role, effect, action, key, segment})
//! ```
//!
//! A policy without a `group` is of every graph. The last five properties describe a privilege of a role. A policy that is
//! dropped or changed stays as a `FormerPolicy`, so that receipts that name it can be replayed, also after a restore.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphRead};
use retrograph_graph::{RuleKind, Target};
use retrograph_policy::{Digest, ONLY_FORBID, Policy};
use sha2::{Digest as _, Sha256};

use super::{GROUP, NAME, RegistryError, key, nodes, property};
use crate::Database;
use crate::DatabaseError;
use crate::{Policies, Record};

const CURRENT: &str = "Policy";
const FORMER: &str = "FormerPolicy";
/// What precedes the name of a role in Cedar.
const ROLE: &str = "Role::\"";
const KEYS: [&str; 9] = [
    GROUP, NAME, "text", "salt", "role", "effect", "action", "key", "segment",
];

/// A policy as `system` keeps it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredPolicy {
    /// The group of its graph; none for every graph.
    pub group: Option<u64>,
    /// Its name, which no other policy of the group has.
    pub name: Arc<str>,
    /// The Cedar text.
    pub text: Arc<str>,
    /// Random text that keeps the digest from revealing the policy.
    pub salt: Arc<str>,
    /// The privilege that it stands for. It then applies only to the users of that role.
    pub privilege: Option<StoredPrivilege>,
}

/// A privilege in the words of its statement.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct StoredPrivilege {
    /// The role that has it.
    pub role: Arc<str>,
    /// `GRANT` or `DENY`.
    pub effect: Arc<str>,
    /// Such as `TRAVERSE` or `READ`.
    pub action: Arc<str>,
    /// The property that it is about, unless it is about all or none.
    pub key: Option<Arc<str>>,
    /// Such as `NODES Person`.
    pub segment: Arc<str>,
}

impl StoredPolicy {
    /// Whether it may test a property of the elements that have one of some labels or types.
    #[must_use]
    pub fn tests(&self, names: &[Arc<str>], key: &str) -> bool {
        let is_declared = Policy::parse(&self.name, &self.text)
            .is_ok_and(|it| it.properties().any(|it| it == key));
        // A privilege that tests something begins as in `FOR (n:Person) WHERE`. Cedar can name labels in many ways.
        let pattern = self
            .privilege
            .as_ref()
            .and_then(|it| Some(it.segment.split_once(" WHERE ")?.0));
        let label = pattern.and_then(|it| it.split_once(':')?.1.split([')', ']']).next());
        let is_plain = |label: &&str| label.chars().all(|it| it.is_alphanumeric() || it == '_');
        is_declared
            && label
                .filter(is_plain)
                .is_none_or(|label| names.iter().any(|name| **name == *label))
    }

    /// The beginning of a statement on `system` that removes the policies `$removed` and adds the policies `$added`. Each
    /// is a list of [values](Self::to_value).
    pub const CHANGE: &str = "CALL () { UNWIND $removed AS old MATCH (p:Policy {name: old.name}) \
         WHERE coalesce(p.group, -1) = coalesce(old.group, -1) REMOVE p:Policy SET p:FormerPolicy } \
         CALL () { UNWIND $added AS new CREATE (p:Policy) SET p = new } ";

    /// The text of its denials alone, if it has any. A text that cannot be parsed counts as a denial, because it refuses every request.
    pub(crate) fn denying_text(&self) -> Option<Arc<str>> {
        let whole = Arc::clone(&self.text);
        if let Some(privilege) = &self.privilege {
            return (&*privilege.effect == "DENY").then_some(whole);
        }
        match Policy::parse(&self.name, &self.text) {
            Ok(policy) if !policy.has_forbid() => None,
            Ok(policy) if policy.has_permit() => Some(self.without_permits().text),
            _ => Some(whole),
        }
    }

    /// The policy as a copy inherits it if it has both `permit` and `forbid` statements.
    pub(crate) fn without_permits(&self) -> Self {
        let text = self.text.trim_start_matches('\u{feff}');
        Self {
            text: format!("{ONLY_FORBID}{text}").into(),
            ..self.clone()
        }
    }

    /// The policy with the present names of its roles. A privilege has ended with its role.
    pub(crate) fn with_roles(&self, roles: &HashMap<Arc<str>, Arc<str>>) -> Option<Self> {
        let present = |name: &str| roles.get(name).cloned().unwrap_or_else(|| name.into());
        let mut policy = self.clone();
        if let Some(privilege) = &mut policy.privilege {
            privilege.role = Arc::clone(roles.get(&privilege.role)?);
            return Some(policy);
        }
        let mut parts = self.text.split(ROLE);
        let mut text = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (name, rest) = part.split_at(part.find('"').unwrap_or_default());
            text.extend([ROLE, &present(name), rest]);
        }
        policy.text = text.into();
        Some(policy)
    }

    /// By what receipts name its text.
    #[must_use]
    pub fn digest(&self) -> Digest {
        let hashed = Sha256::new().chain_update(&*self.salt).chain_update([0]);
        hashed.chain_update(&*self.text).finalize().into()
    }

    /// Whether it is a policy of the graph of a group.
    #[must_use]
    pub fn is_of(&self, group: u64) -> bool {
        self.group.is_none_or(|own| own == group)
    }

    /// The properties of its node.
    #[must_use]
    pub fn to_value(&self) -> Value {
        let group = self.group.map(|group| Value::Int(group.cast_signed()));
        let mut texts = vec![Some(&self.name), Some(&self.text), Some(&self.salt)];
        if let Some(of) = &self.privilege {
            texts.extend([
                Some(&of.role),
                Some(&of.effect),
                Some(&of.action),
                of.key.as_ref(),
                Some(&of.segment),
            ]);
        }
        let values = [group].into_iter().chain(
            texts
                .into_iter()
                .map(|text| text.cloned().map(Value::String)),
        );
        Value::map(
            KEYS.into_iter()
                .zip(values)
                .filter_map(|(key, value)| Some((key, value?))),
        )
    }

    /// The policy whose node has these properties.
    #[must_use]
    pub fn of_record(record: &Record) -> Option<Self> {
        Self::of_values(KEYS.map(|key| record.value(key)))
    }

    fn of_values([group, texts @ ..]: [Value; 9]) -> Option<Self> {
        let [name, text, salt, role, effect, action, key, segment] =
            texts.map(|value| match value {
                Value::String(text) => Some(text),
                _ => None,
            });
        Some(Self {
            group: match group {
                Value::Null => None,
                Value::Int(group) => Some(group.cast_unsigned()),
                _ => return None,
            },
            name: name?,
            text: text?,
            salt: salt?,
            privilege: match role {
                None => None,
                Some(role) => Some(StoredPrivilege {
                    role,
                    effect: effect?,
                    action: action?,
                    key,
                    segment: segment?,
                }),
            },
        })
    }
}

fn labelled(read: &GraphRead, label: &str) -> Result<Vec<StoredPolicy>, RegistryError> {
    let keys = KEYS.map(|name| key(read, name));
    let mut found = Vec::new();
    for node in nodes(read, label)? {
        let mut values = [const { Value::Null }; 9];
        for (value, key) in values.iter_mut().zip(keys) {
            *value = property(read, node.into(), key)?;
        }
        found.push(StoredPolicy::of_values(values).ok_or(RegistryError::Malformed(node))?);
    }
    found.sort_by(|one, other| (&one.name, one.group).cmp(&(&other.name, other.group)));
    Ok(found)
}

/// The policies that a state of `system` stores, by name.
pub(crate) fn current(read: &GraphRead) -> Result<Vec<StoredPolicy>, RegistryError> {
    labelled(read, CURRENT)
}

/// The policies that are in force, and those that were.
pub(crate) fn ever(system: &Arc<Graph>) -> Result<[Vec<StoredPolicy>; 2], RegistryError> {
    let read = system.read_latest();
    Ok([labelled(&read, CURRENT)?, labelled(&read, FORMER)?])
}

impl Database {
    /// Refuses policies that test a personal property. Such a value is sealed, so every read under the policy would fail.
    ///
    /// # Errors
    /// One of them does, in a graph of which this member has a copy.
    pub fn check_testable(&self, policies: &[StoredPolicy]) -> Result<(), DatabaseError> {
        let present = Policies::read(&self.system.graph().read_latest())?;
        for info in self.graphs()? {
            let covers = |policy: &&StoredPolicy| {
                let is_source = |group| present.copies_of(group).any(|copy| copy == info.group);
                policy.is_of(info.group)
                    || policy.group.is_some_and(is_source) && policy.denying_text().is_some()
            };
            let own = Vec::from_iter(policies.iter().filter(covers));
            let Some(graph) = own.first().and_then(|_| self.graph(&info.name).ok()) else {
                continue;
            };
            let catalog = graph.read_latest().catalog();
            for rule in catalog
                .rules()
                .iter()
                .filter(|rule| rule.kind == RuleKind::Personal)
            {
                let names =
                    Vec::from_iter(rule.targets.iter().filter_map(|target| match *target {
                        Target::Label(label) => catalog.label_name(label),
                        Target::Type(id) => catalog.type_name(id),
                    }));
                for key in rule.keys.iter().filter_map(|key| catalog.key_name(*key)) {
                    if own.iter().any(|policy| policy.tests(&names, &key)) {
                        return Err(DatabaseError::TestsPersonal {
                            graph: info.name,
                            key,
                        });
                    }
                }
            }
        }
        Ok(())
    }
}
