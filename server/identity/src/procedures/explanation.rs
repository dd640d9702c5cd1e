//! `policy.why`: which rule hides an element, or one of its properties, from whom.

use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::output::{element_id, element_of};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError, RuntimeError};
use retrograph_graph::GraphRead;
use retrograph_graph::ids::{ElementId, SystemTime};
use retrograph_graph::value::Value;
use retrograph_policy::{Action, Decision, Element, Reason};

use super::entry::{Call, Entry, Rows, texts};
use crate::DirectoryError;
use crate::ForUsers;
use crate::directory::command;
use crate::restrictions::Asking;

pub(super) fn entry() -> Entry {
    Signature::new(
        Needs::INSPECT,
        "policy.why",
        "Whether a `user`, or each user, sees an `element` of this graph now, and by which rules. Each hidden property has a \
         row of its own. The `purpose` is one that the user might claim.",
    )
    .takes("element", Type::String)
    .may_take("user", Type::String)
    .may_take("purpose", Type::String)
    .gives("user", Type::String)
    .gives("property", Type::String)
    .gives("visible", Type::Boolean)
    .gives("reason", Type::String)
    .gives("rules", texts())
    .rows(rows)
}

fn rows(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let graph = call.context.read.graph_for("an explanation of policies")?;
    let snapshot = call.directory.snapshot()?;
    let group = call
        .directory
        .database()
        .group_number(graph)
        .filter(|group| snapshot.name_of(*group).is_some());
    let group = group.ok_or_else(|| {
        RuntimeError::argument("call `policy.why` on the graph that has the element")
    })?;
    let (element, ends) = found(&graph.read_latest(), &call.arguments.text(0)?)?;
    let users = match call.arguments.optional_text(1)? {
        Some(name) => vec![
            snapshot
                .users
                .get(name.as_str())
                .ok_or(DirectoryError::Missing { what: "user", name })?,
        ],
        None => snapshot.users.values().collect(),
    };
    let purpose = call.arguments.optional_text(2)?.map(Arc::from);
    let rule = |name: Arc<str>| {
        let stored = snapshot
            .policies
            .of(group)
            .find(|policy| policy.name == name);
        stored
            .and_then(|policy| command(&snapshot, policy, false))
            .map_or(Value::String(name), Value::string)
    };
    let mut rows = Vec::new();
    for user in users {
        (call.context.check)(0)?;
        let (principal, time) = (
            &snapshot.principal(user, None),
            SystemTime((call.context.now_us)()),
        );
        let asking = Asking {
            reading: crate::Action::Read,
            principal,
            group,
            purpose: purpose.as_ref(),
            time,
        };
        let verdicts = match call.directory.decided(&snapshot, &asking) {
            Ok(decided) => verdicts(&decided.decision, &element, &ends),
            Err(refusal) => vec![Verdict {
                key: None,
                is_visible: false,
                reason: refusal.to_string(),
                policies: Vec::new(),
            }],
        };
        rows.extend(verdicts.into_iter().map(|verdict| {
            vec![
                Value::String(Arc::clone(&user.name)),
                verdict.key.map_or(Value::Null, Value::String),
                Value::Bool(verdict.is_visible),
                Value::string(verdict.reason),
                Value::List(verdict.policies.into_iter().map(rule).collect()),
            ]
        }));
    }
    Ok(rows)
}

/// What one user sees of the element, or of one property.
struct Verdict {
    key: Option<Arc<str>>,
    is_visible: bool,
    reason: String,
    policies: Vec<Arc<str>>,
}

impl Verdict {
    fn new(subject: &str, key: Option<&Arc<str>>, reason: Reason) -> Self {
        let (is_visible, said, policies) = match reason {
            Reason::Granted => (true, "is granted with the whole graph", Vec::new()),
            Reason::Permitted(policies) => (true, "is permitted", policies),
            Reason::Forbidden(policies) => (false, "is forbidden", policies),
            Reason::NotPermitted => (false, "is neither granted nor permitted", Vec::new()),
        };
        Self {
            key: key.cloned(),
            is_visible,
            reason: format!("{subject} {said}"),
            policies,
        }
    }
}

fn verdicts(decision: &Decision, element: &Element, ends: &[(String, Element)]) -> Vec<Verdict> {
    let traversed = |subject: &str, element| {
        Verdict::new(
            subject,
            None,
            decision.explain(Action::Traverse, None, element),
        )
    };
    let own = traversed("the element", element);
    if !own.is_visible {
        return vec![own];
    }
    let ends = ends
        .iter()
        .map(|(id, end)| traversed(&format!("its node {id}"), end));
    let hidden_ends = Vec::from_iter(ends.filter(|verdict| !verdict.is_visible));
    if !hidden_ends.is_empty() {
        return hidden_ends;
    }
    let keys = element.properties.keys();
    let properties = keys.map(|key| {
        Verdict::new(
            "the property",
            Some(key),
            decision.explain(Action::Read, Some(key), element),
        )
    });
    [own]
        .into_iter()
        .chain(properties.filter(|verdict| !verdict.is_visible))
        .collect()
}

/// An element, and the nodes of a relationship with their ids.
fn found(read: &GraphRead, id: &str) -> Result<(Element, Vec<(String, Element)>), QueryError> {
    let missing = || {
        RuntimeError::argument(format!(
            "there is no element {id:?} now; `elementId(n)` gives an id such as n:7"
        ))
    };
    let element = element_of(id).ok_or_else(missing)?;
    let mut ends = Vec::new();
    if let ElementId::Relationship(id) = element
        && let Some((_, start, end)) = read.ends(id)?
    {
        for node in [start, end].map(ElementId::Node) {
            ends.push((
                element_id(node).to_string(),
                state(read, node)?.ok_or_else(missing)?,
            ));
        }
    }
    Ok((state(read, element)?.ok_or_else(missing)?, ends))
}

fn state(read: &GraphRead, element: ElementId) -> Result<Option<Element>, QueryError> {
    let names = read.catalog();
    let (labels, properties) = match element {
        ElementId::Node(id) => {
            let Some(node) = read.node(id)? else {
                return Ok(None);
            };
            (
                Vec::from_iter(
                    node.labels()
                        .into_iter()
                        .filter_map(|label| names.label_name(label)),
                ),
                node.properties()?,
            )
        }
        ElementId::Relationship(id) => {
            let Some((data, (type_id, ..))) = read.relationship(id)?.zip(read.ends(id)?) else {
                return Ok(None);
            };
            (Vec::from_iter(names.type_name(type_id)), data.properties()?)
        }
    };
    let properties = properties
        .into_iter()
        .filter_map(|(key, value)| Some((names.key_name(key)?, value)));
    Ok(Some(Element {
        is_node: matches!(element, ElementId::Node(_)),
        labels,
        properties: properties.collect(),
    }))
}
