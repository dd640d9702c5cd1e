//! Policies in Cedar by procedure, and the attributes of users.

use std::sync::Arc;

use retrograph_engine::Needs;
use retrograph_engine::QueryError;
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;
use retrograph_server::StoredPolicy;

use super::entry::{Call, Entry, Rows};
use crate::EVERY_GRAPH;
use crate::ForUsers;
use crate::directory::command;
use crate::snapshot::Snapshot;

pub(super) fn entries() -> Vec<Entry> {
    vec![
        on_policy("policy.create", "Gives a graph (`*`: every graph) a policy in Cedar. Of a policy of the name it says what happens: 'fail', 'keep' or 'replace'.")
            .takes("cedar", Type::String)
            .may_take("existing", Type::String)
            .does(|call| {
                let (name, graph, text) = (call.arguments.text(0)?, call.graph(1)?, call.arguments.text(2)?);
                Ok(call.directory.create_policy(call.actor(), (&name, &graph), &text, call.arguments.existing(3)?)?)
            }),
        on_policy("policy.alter", "Replaces the text of a policy. If the new text is refused, the old one stays.")
            .takes("cedar", Type::String)
            .does(|call| {
                let (name, graph, text) = (call.arguments.text(0)?, call.graph(1)?, call.arguments.text(2)?);
                Ok(call.directory.alter_policy(call.actor(), (&name, &graph), &text)?)
            }),
        on_policy("policy.drop", "Removes a policy.").may_take("ifExists", Type::Boolean).does(|call| {
            let (name, graph) = (call.arguments.text(0)?, call.graph(1)?);
            let dropped = call.directory.drop_policy(call.actor(), (&name, &graph));
            super::if_there(dropped, call.arguments.flag(2, false)?)
        }),
        Signature::new(Needs::AUDIT, "policy.list", "The policies and the privileges on elements, as they were written and in Cedar, for the graphs that the caller may see.")
            .gives("name", Type::String)
            .gives("graph", Type::String)
            .gives("role", Type::String)
            .gives("text", Type::String)
            .gives("cedar", Type::String)
            .gives("digest", Type::Bytes)
            .gives("source", Type::String)
            .rows(list),
        Signature::new(Needs::ADMINISTER, "user.setAttributes", "Sets attributes of a user, which policies read as `principal.clearance`, for example. Null removes one, and those that are not named stay.")
            .takes("name", Type::String)
            .takes("attributes", Type::Map)
            .does(|call| Ok(call.directory.set_attributes(call.actor(), &call.arguments.text(0)?, call.arguments.map(1)?)?)),
        Signature::new(Needs::INSPECT, "user.attributes", "The attributes of the users that have any.")
            .gives("name", Type::String)
            .gives("attributes", Type::Map)
            .rows(|call| {
                let snapshot = call.directory.snapshot()?;
                let users = snapshot.users.values().filter(|user| !user.attributes.is_empty());
                let rows = users.map(|user| {
                    let attributes = user.attributes.iter().map(|(name, value)| (name.as_str(), value.clone()));
                    vec![Value::String(Arc::clone(&user.name)), Value::map(attributes)]
                });
                Ok(rows.collect())
            }),
    ]
}

fn on_policy(name: &'static str, description: &'static str) -> Signature {
    Signature::new(Needs::ADMINISTER, name, description)
        .takes("name", Type::String)
        .takes("graph", Type::String)
}

fn list(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let snapshot = call.directory.snapshot()?;
    let mut rows = Vec::new();
    for Listed {
        graph,
        policy,
        source,
    } in readable(call, &snapshot)
    {
        let written =
            command(&snapshot, policy, false).map_or_else(|| Arc::clone(&policy.text), Arc::from);
        rows.push(vec![
            Value::String(Arc::clone(&policy.name)),
            Value::String(graph),
            policy
                .privilege
                .as_ref()
                .map_or(Value::Null, |it| Value::String(Arc::clone(&it.role))),
            Value::String(written),
            Value::String(Arc::clone(&policy.text)),
            Value::Bytes(policy.digest()[..].into()),
            source.map_or(Value::Null, Value::String),
        ]);
    }
    Ok(rows)
}

/// A policy with the name of its graph.
pub(super) struct Listed<'s> {
    pub graph: Arc<str>,
    pub policy: &'s StoredPolicy,
    /// The graph from which a copy inherits it.
    source: Option<Arc<str>>,
}

/// All policies that are in force: by graph, those in Cedar first.
pub(super) fn listed(snapshot: &Snapshot) -> Vec<Listed<'_>> {
    let name = |group| snapshot.name_of(group).cloned();
    let stored = snapshot.policies.stored.iter().map(|policy| (policy, None));
    let inherited = snapshot
        .policies
        .inherited
        .iter()
        .map(|it| (&it.policy, name(it.source)));
    let mut all = Vec::from_iter(stored.chain(inherited).filter_map(|(policy, source)| {
        let graph = policy.group.map_or(Some(EVERY_GRAPH.into()), name)?;
        Some(Listed {
            graph,
            policy,
            source,
        })
    }));
    all.sort_by_cached_key(|it| (Arc::clone(&it.graph), command(snapshot, it.policy, false)));
    all
}

/// The policies whose texts the caller may read. They may quote hidden data, so an auditor is not shown those of a graph of
/// which they see only a part. An administrator is, because they have to be able to repair them.
fn readable<'s>(call: &Call<'_, '_>, snapshot: &'s Snapshot) -> Vec<Listed<'s>> {
    let caller = call.context.caller;
    let mut all = listed(snapshot);
    if let Some(authorizer) = caller.authorizer.as_ref().filter(|_| caller.is_confined) {
        let is_readable = |graph: &Arc<str>| {
            authorizer.may_see(graph) && caller.audits(graph) && !authorizer.is_restricted_on(graph)
        };
        all.retain(|it| is_readable(&it.graph) && it.source.as_ref().is_none_or(is_readable));
    }
    all
}
