//! Policies in Cedar, and the attributes of users that they read.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_graph::rows::meta::POLICY_FORMAT;
use retrograph_graph::value::Value;
use retrograph_graph::visibility::Literal;
use retrograph_policy::{Policy, PolicyError};
use retrograph_server::StoredPolicy;

use super::{
    Directory, DirectoryError, Existing, Result, check_name, is_to_be_made, known_user, quoted,
};
use crate::snapshot::{ATTRIBUTE, Snapshot};
use crate::{Author, EVERY_GRAPH};

/// Policies that one commit removes and adds.
#[derive(Default)]
pub(super) struct PolicyChanges {
    pub removed: Vec<StoredPolicy>,
    pub added: Vec<StoredPolicy>,
}

impl Directory {
    /// Gives a graph, or [every graph](EVERY_GRAPH), a policy in Cedar.
    ///
    /// # Errors
    /// There is no such graph, the name cannot be used or is taken and that matters, the text is wrong or names a role that
    /// does not exist, or a member of the cluster knows no policies.
    pub fn create_policy(
        &self,
        actor: impl Into<Author>,
        (name, graph): (&str, &str),
        text: &str,
        existing: Existing,
    ) -> Result<()> {
        check_name(name)?;
        self.write_policy(actor, (name, graph), text, |is_taken| {
            is_to_be_made(existing, is_taken, "policy", name)
        })
    }

    /// Replaces the text of a policy. If the new text is refused, the old one stays.
    ///
    /// # Errors
    /// There is no such policy, or as for [`Self::create_policy`].
    pub fn alter_policy(
        &self,
        actor: impl Into<Author>,
        (name, graph): (&str, &str),
        text: &str,
    ) -> Result<()> {
        self.write_policy(actor, (name, graph), text, |is_taken| {
            is_taken.then_some(true).ok_or_else(|| no_policy(name))
        })
    }

    fn write_policy(
        &self,
        actor: impl Into<Author>,
        (name, graph): (&str, &str),
        text: &str,
        is_to_be_written: impl FnOnce(bool) -> Result<bool>,
    ) -> Result<()> {
        let policy = Policy::parse(name, text)?;
        let _changing = self.changing.lock();
        let snapshot = self.snapshot()?;
        let group = group_of(&snapshot, graph)?;
        let old = snapshot
            .policies
            .stored
            .iter()
            .find(|old| old.group == group && *old.name == *name);
        if !is_to_be_written(old.is_some())? {
            return Ok(());
        }
        if let Some(role) = policy
            .roles()
            .into_iter()
            .find(|role| !snapshot.has_role(role))
        {
            // A `forbid` for a mistyped role would hide nothing.
            let message = format!("there is no role `{role}`; SHOW ROLES lists them");
            return Err(PolicyError::at_word(name, text, &role, message).into());
        }
        let changes = PolicyChanges {
            removed: Vec::from_iter(old.cloned()),
            added: vec![new_policy(group, name, text)],
        };
        snapshot.policies.check_in_service(&changes.added)?;
        let verb = if old.is_some() { "change" } else { "create" };
        self.change_policies(
            actor,
            &format!("{verb} policy `{name}` on graph `{graph}`"),
            &changes,
            "",
            [],
        )
    }

    /// Removes a policy.
    ///
    /// # Errors
    /// There is no such graph or policy.
    pub fn drop_policy(&self, actor: impl Into<Author>, (name, graph): (&str, &str)) -> Result<()> {
        let _changing = self.changing.lock();
        let snapshot = self.snapshot()?;
        let group = group_of(&snapshot, graph)?;
        let old = snapshot
            .policies
            .in_force()
            .find(|old| old.group == group && *old.name == *name);
        let changes = PolicyChanges {
            removed: vec![old.ok_or_else(|| no_policy(name))?.clone()],
            added: Vec::new(),
        };
        self.change_policies(
            actor,
            &format!("drop policy `{name}` on graph `{graph}`"),
            &changes,
            "",
            [],
        )
    }

    /// Sets attributes of a user, for policies. Null removes one, and those that are not named stay.
    ///
    /// # Errors
    /// There is no such user, or a value is of a type that policies do not have.
    pub fn set_attributes(
        &self,
        actor: impl Into<Author>,
        user: &str,
        attributes: &BTreeMap<Arc<str>, Value>,
    ) -> Result<()> {
        for (name, value) in attributes {
            check_attribute(name, value)?;
        }
        let _changing = self.changing.lock();
        known_user(&*self.snapshot()?, user)?;
        let properties = attributes
            .iter()
            .map(|(name, value)| (format!("{ATTRIBUTE}{name}").into(), value.clone()));
        let parameters = [
            ("name", user.into()),
            ("attributes", Value::Map(Arc::new(properties.collect()))),
        ];
        let activity = format!(
            "set attribute {} of user `{user}`",
            quoted(&Vec::from_iter(attributes.keys().map(|name| &**name)))
        );
        self.change(
            actor,
            &activity,
            "MATCH (u:User {name: $name}) SET u += $attributes",
            parameters,
        )
    }

    /// Refuses to copy a role that a `forbid` names, unless the policy forbids the same to the copy.
    pub(super) fn check_copyable(&self, snapshot: &Snapshot, role: &str, copy: &str) -> Result<()> {
        for stored in snapshot
            .policies
            .stored
            .iter()
            .filter(|it| it.privilege.is_none())
        {
            let policy = self.compiled.of(stored)?;
            if policy.forbids_only_to(role, copy) {
                return Err(DirectoryError::CopyLiftsDenial {
                    role: role.to_owned(),
                    copy: copy.to_owned(),
                    policy: Arc::clone(&stored.name),
                });
            }
        }
        Ok(())
    }

    /// Changes policies, and runs a statement in the same commit.
    pub(super) fn change_policies<'p>(
        &self,
        actor: impl Into<Author>,
        activity: &str,
        changes: &PolicyChanges,
        text: &str,
        parameters: impl IntoIterator<Item = (&'p str, Value)>,
    ) -> Result<()> {
        self.snapshot()?
            .policies
            .check_change(&changes.removed, &changes.added)?;
        if !changes.added.is_empty() {
            self.database.require_system_format(POLICY_FORMAT)?;
            self.database.check_testable(&changes.added)?;
        }
        let list = |policies: &[StoredPolicy]| {
            Value::List(policies.iter().map(StoredPolicy::to_value).collect())
        };
        let own = [
            ("removed", list(&changes.removed)),
            ("added", list(&changes.added)),
        ];
        self.change(
            actor,
            activity,
            &format!("{}{text}", StoredPolicy::CHANGE),
            parameters.into_iter().chain(own),
        )
    }
}

/// Refuses a value that an attribute cannot have.
///
/// # Errors
/// It is such a value.
pub fn check_attribute(name: &str, value: &Value) -> Result<()> {
    let items = match value {
        Value::Null => &[],
        Value::List(items) => &items[..],
        single => std::slice::from_ref(single),
    };
    let kind = |item| Literal::of(item).map(|literal| literal.kind());
    if items
        .iter()
        .any(|item| kind(item).is_none() || kind(item) != kind(&items[0]))
    {
        return Err(DirectoryError::BadAttribute(name.to_owned()));
    }
    Ok(())
}

/// A policy in Cedar that is not stored yet, for the graph of a group or for all.
#[must_use]
pub fn new_policy(group: Option<u64>, name: &str, text: &str) -> StoredPolicy {
    StoredPolicy {
        group,
        name: name.into(),
        text: text.into(),
        salt: salt(),
        privilege: None,
    }
}

/// Refuses to rename a role or a user whose name stands in a policy, as in `Role::"name"` or `principal.name == "name"`.
pub(super) fn check_unnamed(snapshot: &Snapshot, name: &str) -> Result<()> {
    let mut written = snapshot
        .policies
        .in_force()
        .filter(|stored| stored.privilege.is_none());
    match written.find(|stored| stored.text.contains(&format!("\"{name}\""))) {
        Some(stored) => Err(DirectoryError::NamedInPolicy {
            name: name.to_owned(),
            policy: Arc::clone(&stored.name),
        }),
        None => Ok(()),
    }
}

/// The group of a graph; none for [`EVERY_GRAPH`].
pub(super) fn group_of(snapshot: &Snapshot, graph: &str) -> Result<Option<u64>> {
    match snapshot.group_of(graph) {
        None if graph != EVERY_GRAPH => Err(DirectoryError::Missing {
            what: "graph",
            name: graph.to_owned(),
        }),
        group => Ok(group),
    }
}

pub(super) fn salt() -> Arc<str> {
    format!("{:032x}", rand::random::<u128>()).into()
}

fn no_policy(name: &str) -> DirectoryError {
    DirectoryError::Missing {
        what: "policy",
        name: name.to_owned(),
    }
}
