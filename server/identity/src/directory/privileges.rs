//! Neo4j's privileges on elements. Each is kept as a policy that applies to the users of one role.
//!
//! As in Neo4j, a statement stands for one privilege for each role, graph, property and label that it names, and `REVOKE`
//! removes those that are written alike.

use std::collections::HashSet;
use std::sync::Arc;

use retrograph_cypher::ast::{self, Expression, ExpressionKind, Identifier, NameOrParameter, Span};
use retrograph_graph::value::Value;
use retrograph_graph::value::text::to_text;
use retrograph_policy::{Condition, Operator, PolicyError, Privilege, PrivilegeAction};
use retrograph_server::{StoredPolicy, StoredPrivilege};

use super::policies::{PolicyChanges, group_of, salt};
use super::roles::own_role;
use super::{Directory, Result};
use crate::snapshot::Snapshot;
use crate::{Author, EVERY_GRAPH};

/// The most privileges that one statement may stand for.
const PRIVILEGES_MAX: usize = 10_000;

/// How many of them the activity of its commit describes.
const DESCRIBED_MAX: usize = 4;

/// What a statement says, in its own words.
pub(crate) struct Privileges {
    pub roles: Vec<String>,
    pub graphs: Vec<String>,
    pub actions: Vec<String>,
    /// None stands for all.
    pub keys: Vec<String>,
    /// `NODES`, `RELATIONSHIPS` or `ELEMENTS`.
    pub elements: String,
    /// None stands for all.
    pub labels: Vec<String>,
    /// The property, the operator and the value.
    pub condition: Option<(String, String, Value)>,
}

impl Directory {
    /// Grants or denies privileges; `effect` is `GRANT` or `DENY`. Those that a role has already stay as they are.
    pub(crate) fn add_privileges(
        &self,
        actor: impl Into<Author>,
        effect: &str,
        privileges: &Privileges,
    ) -> Result<()> {
        let _changing = self.changing.lock();
        let snapshot = self.snapshot()?;
        let mut known =
            HashSet::<_>::from_iter(snapshot.policies.stored.iter().filter_map(identity));
        let mut added = privileges.expanded(&snapshot, effect, &privileges.graphs)?;
        added.retain(|policy| identity(policy).is_some_and(|identity| known.insert(identity)));
        snapshot.policies.check_in_service(&added)?;
        for policy in &added {
            self.compiled.of(policy)?;
        }
        self.change_privileges(
            actor,
            &snapshot,
            &PolicyChanges {
                removed: Vec::new(),
                added,
            },
        )
    }

    /// Removes privileges of some effects. Those that no role has are passed over.
    pub(crate) fn remove_privileges(
        &self,
        actor: impl Into<Author>,
        effects: &[&str],
        privileges: &Privileges,
    ) -> Result<()> {
        let _changing = self.changing.lock();
        let snapshot = self.snapshot()?;
        // A grant on a whole graph may name one that is not there.
        let mut graphs = privileges.graphs.clone();
        graphs.retain(|graph| group_of(&snapshot, graph).is_ok());
        let mut named = HashSet::new();
        for effect in effects {
            named.extend(
                privileges
                    .expanded(&snapshot, effect, &graphs)?
                    .iter()
                    .filter_map(identity),
            );
        }
        let mut removed = Vec::from_iter(snapshot.policies.in_force().cloned());
        removed.retain(|policy| identity(policy).is_some_and(|identity| named.contains(&identity)));
        self.change_privileges(
            actor,
            &snapshot,
            &PolicyChanges {
                removed,
                added: Vec::new(),
            },
        )
    }

    fn change_privileges(
        &self,
        actor: impl Into<Author>,
        snapshot: &Snapshot,
        changes: &PolicyChanges,
    ) -> Result<()> {
        let (verb, changed) = match changes.added.is_empty() {
            true => ("revoke", &changes.removed),
            false => ("add", &changes.added),
        };
        if changed.is_empty() {
            return Ok(());
        }
        // Labels and conditions are left out, because auditors who are restricted read this as well.
        let described = changed.iter().filter_map(|policy| {
            let StoredPrivilege {
                role,
                effect,
                action,
                ..
            } = policy.privilege.as_ref()?;
            let graph = policy
                .group
                .map_or(Some(EVERY_GRAPH), |group| Some(&**snapshot.name_of(group)?))?;
            Some(format!(
                "`{}` ({effect} {action} on graph `{graph}` to role `{role}`)",
                policy.name
            ))
        });
        let mut activity = format!(
            "{verb} privilege {}",
            Vec::from_iter(described.take(DESCRIBED_MAX)).join(", ")
        );
        if let others @ 1.. = changed.len().saturating_sub(DESCRIBED_MAX) {
            activity += &format!(", and {others} more");
        }
        self.change_policies(actor, &activity, changes, "", [])
    }
}

fn identity(policy: &StoredPolicy) -> Option<(Option<u64>, StoredPrivilege)> {
    Some((policy.group, policy.privilege.clone()?))
}

/// The privileges of a role.
pub(super) fn of_role(snapshot: &Snapshot, role: &str) -> Vec<StoredPolicy> {
    let is_of_role = |policy: &&StoredPolicy| {
        policy
            .privilege
            .as_ref()
            .is_some_and(|it| *it.role == *role)
    };
    snapshot
        .policies
        .stored
        .iter()
        .filter(is_of_role)
        .cloned()
        .collect()
}

/// The privileges of a role, as those of another.
pub(super) fn copies(snapshot: &Snapshot, role: &str, to: &str) -> Vec<StoredPolicy> {
    let copy = |old: StoredPolicy| {
        Some(stored(
            old.group,
            old.text,
            StoredPrivilege {
                role: to.into(),
                ..old.privilege?
            },
        ))
    };
    of_role(snapshot, role)
        .into_iter()
        .filter_map(copy)
        .collect()
}

/// Its name tells nothing, because receipts show it to the restricted user.
fn stored(group: Option<u64>, text: Arc<str>, privilege: StoredPrivilege) -> StoredPolicy {
    let name = format!("privilege_{:012x}", rand::random::<u64>() >> 16).into();
    StoredPolicy {
        group,
        name,
        text,
        salt: salt(),
        privilege: Some(privilege),
    }
}

/// The statement that makes a privilege, or that revokes it; none for a policy in Cedar.
pub(crate) fn command(snapshot: &Snapshot, policy: &StoredPolicy, revokes: bool) -> Option<String> {
    let graph = match policy.group {
        Some(group) => snapshot.name_of(group)?,
        None => EVERY_GRAPH,
    };
    privilege_statement(policy.privilege.as_ref()?, graph, revokes)
}

/// The policies that a `GRANT` or `DENY` stands for, for one role and one graph. `operand` is the value in its condition.
///
/// # Errors
/// The statement is no privilege that can be stored.
pub fn privilege_policies(
    statement: &ast::ElementPrivilege,
    operand: Value,
    role: &str,
    group: Option<u64>,
) -> Result<Vec<StoredPolicy>> {
    let names =
        |names: &[Identifier]| Vec::from_iter(names.iter().map(|name| name.as_str().to_owned()));
    let (segment, actions) = (
        &statement.segment,
        match statement.action {
            ast::ElementAction::All => vec![ast::ElementAction::Match, ast::ElementAction::Write],
            action => vec![action],
        },
    );
    let privileges = Privileges {
        roles: Vec::new(),
        graphs: Vec::new(),
        actions: actions
            .iter()
            .map(|action| action.words().to_owned())
            .collect(),
        keys: names(&statement.keys),
        elements: segment.kinds.word().to_owned(),
        labels: names(&segment.names),
        condition: segment.condition.as_ref().map(|it| {
            (
                it.key.as_str().to_owned(),
                it.test.parts().0.to_owned(),
                operand,
            )
        }),
    };
    let effect = match statement.verb {
        ast::PrivilegeVerb::Grant => "GRANT",
        ast::PrivilegeVerb::Deny => "DENY",
        _ => return Err(wrong("a privilege begins with GRANT or DENY".to_owned()).into()),
    };
    privileges.check_count(&[])?;
    let described = privileges.described(effect)?.into_iter();
    Ok(described
        .map(|(text, privilege)| {
            stored(
                group,
                text,
                StoredPrivilege {
                    role: role.into(),
                    ..privilege
                },
            )
        })
        .collect())
}

/// The statement that makes a privilege on a graph or on [`EVERY_GRAPH`], or that revokes it.
#[must_use]
pub fn privilege_statement(
    privilege: &StoredPrivilege,
    graph: &str,
    revokes: bool,
) -> Option<String> {
    let StoredPrivilege {
        role,
        effect,
        action,
        key,
        segment,
    } = privilege;
    let keys = match PrivilegeAction::named(action)?.has_keys() {
        true => format!(" {{{}}}", name_or_all(key.as_deref())),
        false => String::new(),
    };
    let graph = name_or_all(Some(graph).filter(|graph| *graph != EVERY_GRAPH));
    let (revoke, direction) = if revokes {
        ("REVOKE ", "FROM")
    } else {
        ("", "TO")
    };
    Some(format!(
        "{revoke}{effect} {action}{keys} ON GRAPH {graph} {segment} {direction} {}",
        name(role)
    ))
}

fn name(name: &str) -> String {
    NameOrParameter::Name(Identifier::new(name, Span::default())).to_string()
}

fn name_or_all(given: Option<&str>) -> String {
    given.map_or("*".to_owned(), name)
}

/// A value that a privilege may compare with, as a statement writes it.
fn literal(value: &Value) -> String {
    let string = |text: &str| {
        Expression::new(
            ExpressionKind::Literal(ast::Literal::String(text.into())),
            Span::default(),
        )
        .to_string()
    };
    match value {
        Value::String(text) => string(text),
        Value::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(literal)).join(", ")),
        Value::DateTime(_) => format!("datetime({})", string(&to_text(value))),
        other => to_text(other).to_string(),
    }
}

fn each_or_none(names: &[String]) -> Vec<Option<&String>> {
    match names.is_empty() {
        true => vec![None],
        false => names.iter().map(Some).collect(),
    }
}

impl Privileges {
    fn expanded(
        &self,
        snapshot: &Snapshot,
        effect: &str,
        graphs: &[String],
    ) -> Result<Vec<StoredPolicy>> {
        self.check_count(graphs)?;
        let (described, mut all) = (self.described(effect)?, Vec::new());
        for role in &self.roles {
            own_role(snapshot, role)?;
            for graph in graphs {
                let group = group_of(snapshot, graph)?;
                all.extend(described.iter().map(|(text, privilege)| {
                    stored(
                        group,
                        Arc::clone(text),
                        StoredPrivilege {
                            role: role.as_str().into(),
                            ..privilege.clone()
                        },
                    )
                }));
            }
        }
        Ok(all)
    }

    fn check_count(&self, graphs: &[String]) -> Result<()> {
        let lists = [&self.roles, graphs, &self.actions, &self.keys, &self.labels];
        let count = lists.iter().fold(self.kinds()?.len(), |count, list| {
            count.saturating_mul(list.len().max(1))
        });
        if count > PRIVILEGES_MAX {
            return Err(wrong(format!("the statement stands for more than {PRIVILEGES_MAX} privileges; write a policy in Cedar")).into());
        }
        Ok(())
    }

    /// Whether it is about nodes, for each kind of element that it is about.
    fn kinds(&self) -> std::result::Result<&'static [bool], PolicyError> {
        match &*self.elements {
            "NODES" => Ok(&[true]),
            "RELATIONSHIPS" => Ok(&[false]),
            "ELEMENTS" => Ok(&[true, false]),
            other => Err(wrong(format!(
                "`{other}` is none of NODES, RELATIONSHIPS and ELEMENTS"
            ))),
        }
    }

    /// The Cedar text and the description of each privilege, without its role and graph.
    fn described(
        &self,
        effect: &str,
    ) -> std::result::Result<Vec<(Arc<str>, StoredPrivilege)>, PolicyError> {
        let condition = self.condition.as_ref().map(|(property, operator, value)| {
            let operator = Operator::named(operator)
                .ok_or_else(|| wrong(format!("there is no operator `{operator}`")))?;
            Ok::<_, PolicyError>(Condition {
                property: property.clone(),
                operator,
                value: value.clone(),
            })
        });
        let (condition, mut all) = (condition.transpose()?, Vec::new());
        for words in &self.actions {
            let action = PrivilegeAction::named(words)
                .ok_or_else(|| wrong(format!("there is no privilege `{words}`")))?;
            if !(action.has_keys() || self.keys.is_empty()) {
                return Err(wrong(format!("`{words}` is not about properties")));
            }
            for key in each_or_none(&self.keys) {
                for label in each_or_none(&self.labels) {
                    for &is_of_nodes in self.kinds()? {
                        let privilege = Privilege {
                            is_denial: effect == "DENY",
                            action,
                            key: key.cloned(),
                            is_of_nodes,
                            label: label.cloned(),
                            condition: condition.clone(),
                        };
                        let described = StoredPrivilege {
                            role: Arc::default(),
                            effect: effect.into(),
                            action: words.as_str().into(),
                            key: key.map(|key| key.as_str().into()),
                            segment: self.segment(is_of_nodes, label.map(String::as_str)).into(),
                        };
                        all.push((privilege.to_cedar()?.into(), described));
                    }
                }
            }
        }
        Ok(all)
    }

    fn segment(&self, is_of_nodes: bool, label: Option<&str>) -> String {
        let Some((property, operator, value)) = &self.condition else {
            let kind = if is_of_nodes {
                "NODES"
            } else {
                "RELATIONSHIPS"
            };
            return format!("{kind} {}", name_or_all(label));
        };
        let label = label
            .map(|label| format!(":{}", name(label)))
            .unwrap_or_default();
        let pattern = if is_of_nodes {
            format!("(n{label})")
        } else {
            format!("()-[n{label}]-()")
        };
        let (property, value) = (name(property), literal(value));
        match &**operator {
            "IS NULL" | "IS NOT NULL" => format!("FOR {pattern} WHERE n.{property} {operator}"),
            "NOT IN" => format!("FOR {pattern} WHERE NOT n.{property} IN {value}"),
            _ => format!("FOR {pattern} WHERE n.{property} {operator} {value}"),
        }
    }
}

const fn wrong(reason: String) -> PolicyError {
    PolicyError::Privilege(reason)
}
