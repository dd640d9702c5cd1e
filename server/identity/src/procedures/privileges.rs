//! Privileges on elements by procedure. `GRANT`, `DENY`, `REVOKE` and `SHOW PRIVILEGES` call these.

use std::sync::Arc;

use retrograph_cypher::Detail;
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, Refusal, RuntimeError};
use retrograph_graph::value::Value;
use retrograph_server::StoredPrivilege;

use super::arguments::Arguments;
use super::entry::{Call, Entry, Rows};
use super::policies::{Listed, listed};
use crate::ForUsers;
use crate::directory::{Privileges, command};

/// The entries of the map that describes privileges.
const PARTS: [&str; 7] = [
    "actions",
    "properties",
    "elements",
    "labels",
    "where",
    "operator",
    "value",
];

pub(super) fn entries() -> Vec<Entry> {
    let columns = [
        "user",
        "role",
        "access",
        "action",
        "resource",
        "graph",
        "segment",
        "command",
        "revokeCommand",
    ];
    let list = Signature::new(
        Needs::LOGIN,
        "policy.privileges",
        "The privileges on elements of all roles, or `byUser` of some `users` or of the caller. Who does not administer is told \
         only their own grants.",
    );
    let list = list
        .may_take("byUser", Type::Boolean)
        .may_take("users", Type::Any);
    vec![
        on_privileges(
            "policy.grant",
            "Grants roles a privilege on elements, given as {actions, properties, elements, labels, where, operator, value} in \
             the words of GRANT.",
        )
        .does(|call| add(call, "GRANT")),
        on_privileges("policy.deny", "Denies roles a privilege on elements, given as for policy.grant.")
            .does(|call| add(call, "DENY")),
        on_privileges("policy.revoke", "Removes a grant and a denial of a privilege on elements, or `only` the 'GRANT' or the 'DENY'.")
            .may_take("only", Type::String)
            .does(|call| {
                let effects: &[&str] = match call.arguments.optional_text(3)?.as_deref() {
                    None => &["GRANT", "DENY"],
                    Some("GRANT") => &["GRANT"],
                    Some("DENY") => &["DENY"],
                    Some(_) => return Err(RuntimeError::argument("`only` is 'GRANT' or 'DENY'").into()),
                };
                revoking(call, || Ok(call.directory.remove_privileges(call.actor(), effects, &privileges(call)?)?))
            }),
        columns.into_iter().fold(list, |entry, name| entry.gives(name, Type::String)).rows(rows),
    ]
}

/// Runs a revocation, and tells the statement whether it has changed anything.
pub(super) fn revoking(
    call: &Call<'_, '_>,
    revoke: impl FnOnce() -> Result<(), QueryError>,
) -> Result<(), QueryError> {
    let system = call.directory.database().system_graph();
    let before = system.latest();
    revoke()?;
    call.context.drawn.revoked(system.latest() != before);
    Ok(())
}

/// Grants or denies. A name that no element has is allowed, because rules may precede the data, but a misspelt denial hides
/// nothing, so the caller is warned.
fn add(call: &Call<'_, '_>, effect: &str) -> Result<(), QueryError> {
    let (privileges, database) = (privileges(call)?, call.directory.database());
    call.directory
        .add_privileges(call.actor(), effect, &privileges)?;
    let mut names = Vec::from_iter(privileges.graphs.iter().map(|name| Arc::from(&**name)));
    if privileges
        .graphs
        .iter()
        .any(|name| name == crate::EVERY_GRAPH)
    {
        names = database
            .graphs()
            .into_iter()
            .flatten()
            .map(|info| info.name)
            .collect();
    }
    let catalogs = Vec::from_iter(
        names
            .iter()
            .filter_map(|name| Some(database.graph(name).ok()?.read_latest().catalog())),
    );
    if catalogs.is_empty() {
        return Ok(());
    }
    let warn = |detail, what: &str| {
        call.context.drawn.remark(
            detail,
            format!("{what}, so this privilege concerns nothing yet"),
        )
    };
    for name in &privileges.labels {
        let is_label = catalogs.iter().any(|it| it.label(name).is_some());
        let is_type = catalogs
            .iter()
            .any(|it| it.relationship_type(name).is_some());
        match &*privileges.elements {
            "NODES" if !is_label => warn(
                Detail::UnknownLabel,
                &format!("no node has ever had the label `{name}`"),
            ),
            "RELATIONSHIPS" if !is_type => warn(
                Detail::UnknownRelationshipType,
                &format!("no relationship has ever had the type `{name}`"),
            ),
            _ if !is_label && !is_type => warn(
                Detail::UnknownLabel,
                &format!("nothing has ever had the label or type `{name}`"),
            ),
            _ => {}
        }
    }
    for name in privileges
        .keys
        .iter()
        .chain(privileges.condition.iter().map(|(key, ..)| key))
    {
        if catalogs.iter().all(|it| it.key(name).is_none()) {
            warn(
                Detail::UnknownPropertyKey,
                &format!("nothing has ever had the property `{name}`"),
            );
        }
    }
    Ok(())
}

fn on_privileges(name: &'static str, description: &'static str) -> Signature {
    let entry = Signature::new(Needs::ADMINISTER, name, description);
    entry
        .takes("role", Type::Any)
        .takes("graph", Type::Any)
        .takes("privilege", Type::Map)
}

fn privileges(call: &Call<'_, '_>) -> Result<Privileges, QueryError> {
    let given = call.arguments.map(2)?;
    if let Some(unknown) = given.keys().find(|key| !PARTS.contains(&&***key)) {
        let message = format!(
            "a privilege has no `{unknown}`; it has {}",
            PARTS.join(", ")
        );
        return Err(RuntimeError::argument(message).into());
    }
    let values = PARTS.map(|part| given.get(part).cloned().unwrap_or_default());
    let parts = Arguments {
        name: "privilege",
        values: &values,
    };
    Ok(Privileges {
        roles: call.arguments.names(0)?,
        graphs: call.graphs(1)?,
        actions: parts.names(0)?,
        keys: parts.optional_names(1)?.unwrap_or_default(),
        elements: parts
            .optional_text(2)?
            .unwrap_or_else(|| "ELEMENTS".to_owned()),
        labels: parts.optional_names(3)?.unwrap_or_default(),
        condition: match parts.optional_text(4)? {
            Some(property) => Some((property, parts.text(5)?, values[6].clone())),
            None => None,
        },
    })
}

fn rows(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (caller, snapshot) = (call.context.caller, call.directory.snapshot()?);
    let (is_by_user, names) = (
        call.arguments.flag(0, false)?,
        call.arguments.optional_names(1)?,
    );
    if caller.is_confined && (names.is_some() || !is_by_user) {
        let reason =
            "the privileges of others are told to those who have the action `admin` on every graph";
        return Err(Refusal::Forbidden(reason.to_owned()).into());
    }
    let names = names.unwrap_or_else(|| vec![caller.user.to_string()]);
    let users = match is_by_user {
        true => Vec::from_iter(
            names
                .iter()
                .filter_map(|name| snapshot.users.get(name.as_str()))
                .map(Some),
        ),
        false => vec![None],
    };
    let (all, mut rows) = (listed(&snapshot), Vec::new());
    for user in users {
        for Listed { graph, policy, .. } in &all {
            // A denial may quote what it hides.
            let is_shown = |it: &&StoredPrivilege| {
                user.is_none_or(|user| user.roles.contains(&it.role))
                    && !(caller.is_confined && &*it.effect == "DENY")
            };
            let Some(privilege) = policy.privilege.as_ref().filter(is_shown) else {
                continue;
            };
            let mut row =
                vec![user.map_or(Value::Null, |user| Value::String(Arc::clone(&user.name)))];
            row.extend(described(privilege, graph).map(Value::string));
            row.extend([false, true].map(|revokes| {
                command(&snapshot, policy, revokes).map_or(Value::Null, Value::string)
            }));
            rows.push(row);
        }
    }
    Ok(rows)
}

/// The role, access, action, resource, graph and segment, as Neo4j lists them.
fn described(privilege: &StoredPrivilege, graph: &str) -> [String; 6] {
    let StoredPrivilege {
        role,
        effect,
        action,
        key,
        segment,
    } = privilege;
    let (action, resource) = match &**action {
        "CREATE" => ("create_element".to_owned(), "graph".to_owned()),
        "DELETE" => ("delete_element".to_owned(), "graph".to_owned()),
        "READ" | "MATCH" | "SET PROPERTY" => (
            action.to_lowercase().replace(' ', "_"),
            key.as_ref().map_or("all_properties".to_owned(), |key| {
                format!("property({key})")
            }),
        ),
        other => (other.to_lowercase(), "graph".to_owned()),
    };
    let segment = match segment.split_once(' ') {
        Some(("NODES", label)) => format!("NODE({label})"),
        Some(("RELATIONSHIPS", name)) => format!("RELATIONSHIP({name})"),
        _ => segment.to_string(),
    };
    let access = if &**effect == "DENY" {
        "DENIED"
    } else {
        "GRANTED"
    };
    [
        role.to_string(),
        access.to_owned(),
        action,
        resource,
        graph.to_owned(),
        segment,
    ]
}
