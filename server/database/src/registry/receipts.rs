//! Which answers of which graph are stated without being asked for. A node `(:SystemReceipts)` says it for `system`, which is
//! not listed as a graph.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_engine::Engine;
use retrograph_graph::commit::CommitInfo;
use retrograph_graph::ids::{Direction, NodeId};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphRead};
use retrograph_raft::GroupId;

use super::{GROUP, LABEL, NAME, RegistryError, SYSTEM_GROUP, change, key, nodes, property};
use crate::receipts::ReceiptPolicy;

const ROLE: &str = "Role";

/// Which answers of a graph are stated.
#[derive(Debug)]
pub(crate) struct Stating {
    pub group: GroupId,
    pub policy: ReceiptPolicy,
    /// The roles of whose users all are.
    pub roles: Vec<Arc<str>>,
    /// The ids of these users.
    pub users: BTreeSet<Arc<str>>,
}

/// Says which answers of a graph are stated. Roles keep that themselves, so that it follows them when they are renamed.
pub(crate) fn set_stating(
    engine: &Engine,
    system: &Arc<Graph>,
    group: GroupId,
    (policy, roles): (ReceiptPolicy, &[Arc<str>]),
    by: CommitInfo,
) -> Result<(), RegistryError> {
    let found = match group {
        SYSTEM_GROUP => "MERGE (g:SystemReceipts {group: $group})",
        _ => "MATCH (g:Graph {group: $group})",
    };
    let text = found.to_owned()
        + " SET g.receipts = $share, g.receiptsRequired = $required \
                WITH g MATCH (r:Role) WHERE r.name IN $roles OR g.group IN r.receiptsOf \
                SET r.receiptsOf = [group IN coalesce(r.receiptsOf, []) WHERE group <> g.group] \
                                   + CASE WHEN r.name IN $roles THEN [g.group] ELSE [] END";
    let is_kept = policy.share > 0.0 || !roles.is_empty();
    let kept = |value: Value| if is_kept { value } else { Value::Null };
    let roles = roles.iter().cloned().map(Value::String);
    let parameters = [
        ("group", Value::Int(group.0.cast_signed())),
        ("share", kept(Value::Float(policy.share))),
        ("required", kept(Value::Bool(policy.is_required))),
        ("roles", Value::List(roles.collect())),
    ];
    change(engine, system, by, &text, parameters)
}

/// Whether there is a role of a name.
pub(crate) fn has_role(system: &Arc<Graph>, name: &str) -> Result<bool, RegistryError> {
    let read = system.read_latest();
    for role in nodes(&read, ROLE)? {
        if text(&read, role, NAME)?.as_deref() == Some(name) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn text(read: &GraphRead, node: NodeId, name: &str) -> Result<Option<Arc<str>>, RegistryError> {
    Ok(match property(read, node.into(), key(read, name))? {
        Value::String(text) => Some(text),
        _ => None,
    })
}

/// Which answers are stated, for graphs where some are.
pub(crate) fn statings(system: &Arc<Graph>) -> Result<Vec<Stating>, RegistryError> {
    let read = system.read_latest();
    let keys = [GROUP, "receipts", "receiptsRequired"].map(|name| key(&read, name));
    let mut statings = Vec::new();
    if keys[1].is_none() {
        return Ok(statings);
    }
    for node in nodes(&read, LABEL)?
        .into_iter()
        .chain(nodes(&read, "SystemReceipts")?)
    {
        let [group, share, is_required] = keys.map(|key| property(&read, node.into(), key));
        if let (Value::Int(group), Value::Float(share)) = (group?, share?) {
            let is_required = is_required? == Value::Bool(true);
            statings.push(Stating {
                group: GroupId(group.cast_unsigned()),
                policy: ReceiptPolicy { share, is_required },
                roles: Vec::new(),
                users: BTreeSet::new(),
            });
        }
    }
    for role in nodes(&read, ROLE)? {
        let Value::List(groups) = property(&read, role.into(), key(&read, "receiptsOf"))? else {
            continue;
        };
        let mut users = Vec::new();
        if let Some(has_role) = read.catalog().relationship_type("HAS_ROLE") {
            read.expand(
                role,
                Some(Direction::Incoming),
                &[has_role],
                |user, _, _| users.push(user),
            )?;
        }
        for stating in &mut statings {
            if groups.contains(&Value::Int(stating.group.0.cast_signed())) {
                stating.roles.extend(text(&read, role, NAME)?);
                for user in &users {
                    stating.users.extend(text(&read, *user, "id")?);
                }
            }
        }
    }
    Ok(statings)
}
