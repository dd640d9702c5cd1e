//! The elements that a query finds, such as that of a hold or of an erasure.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_engine::output::element_of;
use retrograph_engine::{
    Control, Origin, Parameters, QueryError, Refusal, RowSink, RunOptions, Views,
};
use retrograph_graph::ids::ElementId;
use retrograph_graph::value::{Map, Value};
use retrograph_graph::{Graph, GraphError};
use retrograph_identity::{UserAuthorizer, on_standby};

use crate::procedure::{Call, refused};

/// Calls a function for each row whose first column is the id of an element, with that element and the other columns.
pub(crate) struct EachRow<F>(pub F);

impl<F: FnMut(ElementId, &[Value])> RowSink for EachRow<F> {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        if let [Value::String(id), rest @ ..] = row
            && let Some(element) = element_of(id)
        {
            (self.0)(element, rest);
        }
        Ok(Control::Continue)
    }
}

/// Collects elements until it has more than its limit.
struct Found {
    elements: BTreeSet<ElementId>,
    limit: usize,
}

impl Found {
    fn add(&mut self, value: &Value) {
        match value {
            Value::Node(node) => self.elements.extend([ElementId::Node(node.id)]),
            Value::Relationship(relationship) => self
                .elements
                .extend([ElementId::Relationship(relationship.id)]),
            Value::Path(path) => {
                self.elements
                    .extend(path.nodes.iter().map(|id| ElementId::Node(*id)));
                self.elements.extend(
                    path.relationships
                        .iter()
                        .map(|(id, _)| ElementId::Relationship(*id)),
                );
            }
            Value::List(items) => items.iter().for_each(|item| self.add(item)),
            Value::Map(entries) => entries.values().for_each(|item| self.add(item)),
            _ => {}
        }
    }
}

impl RowSink for Found {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, row: &[Value], _: &Views) -> Result<Control, QueryError> {
        row.iter().for_each(|value| self.add(value));
        Ok(if self.elements.len() > self.limit {
            Control::Stop
        } else {
            Control::Continue
        })
    }
}

/// Runs a query with the rights of the caller and the option `parameters` on the graph that the call names. Returns the elements in its rows, or `None` if
/// they are more than `limit`.
pub(crate) fn find(
    call: &Call<'_, '_>,
    graph: &Arc<Graph>,
    (text, options): (&str, &Map),
    limit: usize,
) -> Result<Option<BTreeSet<ElementId>>, QueryError> {
    let elements = run(call, graph, (text, options), limit)?;
    if elements.is_empty() {
        return Err(refused(
            "the query returns no node and no relationship; return the elements themselves, and use AS OF for deleted ones. \
             An erased subject is not found by an erased value; see `retrograph erasure list`. \
             An element that retention has removed can be erased by its id (--element)",
        ));
    }
    Ok((elements.len() <= limit).then_some(elements))
}

/// Refuses a caller who could not find all elements of the graph with a query.
pub(crate) fn check_readable(call: &Call<'_, '_>, graph: &Arc<Graph>) -> Result<(), QueryError> {
    run(
        call,
        graph,
        ("MATCH (n) RETURN n LIMIT 0", &Map::default()),
        0,
    )
    .map(drop)
}

fn run(
    call: &Call<'_, '_>,
    graph: &Arc<Graph>,
    (text, options): (&str, &Map),
    limit: usize,
) -> Result<BTreeSet<ElementId>, QueryError> {
    let (name, authorizer) = (
        call.arguments.text(0)?,
        call.context.caller.authorizer.as_ref(),
    );
    if authorizer.is_some_and(|it| it.is_restricted_on(&name)) {
        return Err(GraphError::Restricted("choosing the elements of a hold or an erasure").into());
    }
    let parameters: Parameters = match options.get("parameters") {
        None => Parameters::new(),
        Some(Value::Map(given)) => given
            .iter()
            .map(|(name, value)| (name.to_string(), value.clone()))
            .collect(),
        Some(_) => return Err(refused("the option `parameters` is a map")),
    };
    let ending = (call.context.ending)();
    let user = authorizer.and_then(|it| (&**it as &dyn Any).downcast_ref::<UserAuthorizer>());
    if authorizer.is_some() && user.is_none() {
        return Err(Refusal::Forbidden(
            "a script cannot choose the elements of a hold or an erasure".to_owned(),
        )
        .into());
    }
    let user = user.map(|user| user.on(&name));
    if user.as_ref().is_some_and(|user| !user.may_name_graph()) {
        return Err(on_standby(&name).into());
    }
    let options = RunOptions {
        is_read_only: true,
        // The number of elements, and the text of an error, tell of the data.
        authorizer: user.map(|user| Arc::new(user) as _),
        commit: call.by(call.name.to_owned()),
        origin: Origin {
            database: Some(name.as_str().into()),
            ..call.context.caller.origin.clone()
        },
        cancel: ending.cancel,
        timeout: ending.timeout,
        ..RunOptions::default()
    };
    let mut found = Found {
        elements: BTreeSet::new(),
        limit,
    };
    call.database
        .run_argument(graph, (call.name, text), &parameters, &options, &mut found)?;
    Ok(found.elements)
}
