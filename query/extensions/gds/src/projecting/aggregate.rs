//! `RETURN gds.graph.project(name, source, target, data, settings)`, which projects the rows of its query.

use std::sync::Arc;

use retrograph_cypher::Diagnostic;
use retrograph_cypher::ast::{
    Clause, Expression, ExpressionKind, FunctionCall, Identifier, QualifiedName, Statement,
    StatementBody,
};
use retrograph_engine::{QueryError, Rewriter};
use retrograph_graph::GraphRead;
use retrograph_graph::value::{Map, Value};

use super::builder::Builder;
use super::{answer, store};
use crate::call::{Answer, Call};
use crate::config::{Config, names};
use crate::projection::node_id;
use crate::refused;

/// The function that takes the arguments of all rows.
pub(super) const COLLECTED: &str = "gds.graph.projectRows";

const DATA: [&str; 6] = [
    "sourceNodeLabels",
    "targetNodeLabels",
    "sourceNodeProperties",
    "targetNodeProperties",
    "relationshipType",
    "relationshipProperties",
];

/// Rewrites an item `gds.graph.project(a, b, …)` of a `WITH` or a `RETURN` as `gds.graph.projectRows(collect([a, b, …]))`.
#[derive(Debug)]
pub(super) struct Collector;

impl Rewriter for Collector {
    fn rewrite(&self, statement: &mut Statement, _: &GraphRead) -> Result<(), Diagnostic> {
        let StatementBody::Query(query) = &mut statement.body else {
            return Ok(());
        };
        let projections = query
            .first
            .clauses
            .iter_mut()
            .filter_map(|clause| match clause {
                Clause::With(with) => Some(&mut with.projection),
                Clause::Return(last) => Some(&mut last.projection),
                _ => None,
            });
        for item in projections.flat_map(|projection| &mut projection.items) {
            let span = item.expression.span;
            if let ExpressionKind::Function(call) = &mut item.expression.kind
                && !call.name.namespace.is_empty()
                && call
                    .name
                    .to_string()
                    .eq_ignore_ascii_case("gds.graph.project")
            {
                let function = |name: &str, argument| {
                    let name = QualifiedName {
                        namespace: Vec::new(),
                        name: Identifier::new(name, span),
                        span,
                    };
                    ExpressionKind::Function(FunctionCall {
                        name,
                        distinct: false,
                        arguments: vec![Expression::new(argument, span)],
                    })
                };
                item.expression.kind = function(
                    COLLECTED,
                    function(
                        "collect",
                        ExpressionKind::List(std::mem::take(&mut call.arguments)),
                    ),
                );
            }
        }
        Ok(())
    }
}

fn entries(value: &Value) -> Result<Arc<Map>, QueryError> {
    match value {
        Value::Null => Ok(Arc::default()),
        Value::Map(map) => Ok(Arc::clone(map)),
        _ => Err(refused(
            "gds.graph.project() takes its data and their properties as maps",
        )),
    }
}

pub(super) fn project(collected: &Call<'_, '_>) -> Result<Answer, QueryError> {
    let rows = match collected.argument(0) {
        Value::List(rows) => &rows[..],
        _ => &[],
    };
    let rows = rows.iter().filter_map(|row| {
        if let Value::List(arguments) = row {
            Some(&arguments[..])
        } else {
            None
        }
    });
    let Some(first) = rows.clone().next() else {
        return Ok(Answer::Rows(Vec::new()));
    };
    let call = Call {
        name: "gds.graph.project",
        arguments: first,
        ..*collected
    };
    let config = Config::new(call.name, call.argument(4))?;
    let undirected = names(&config.value("undirectedRelationshipTypes", Value::list([])))
        .ok_or_else(|| config.wrong("undirectedRelationshipTypes", "a list of strings"))?;
    config.value("inverseIndexedRelationshipTypes", Value::list([]));
    let (configuration, mut builder) = (config.finish()?, Builder::new(call.watcher()));
    let read = call.context.read;
    let known = Vec::from_iter(
        read.label_names()?
            .into_iter()
            .map(|(_, name)| name)
            .chain(read.type_names()?.into_iter().map(|(_, name)| name)),
    );
    for arguments in rows {
        let row = Call { arguments, ..call };
        let data = entries(row.argument(3))?;
        if row.argument(0) != call.argument(0) {
            return Err(refused(
                "all rows of gds.graph.project() must name the same projection",
            ));
        }
        if let Some(key) = data.keys().find(|key| !DATA.contains(&&***key)) {
            return Err(refused(format!(
                "the data of gds.graph.project() has no key `{key}`; there are {}",
                DATA.join(", ")
            )));
        }
        let [
            source_labels,
            target_labels,
            source,
            target,
            type_name,
            properties,
        ] = DATA.map(|key| data.get(key).unwrap_or(&Value::Null));
        // Where a value came from is not known any more.
        let is_new = |value: &Value| {
            names(value).is_some_and(|names| names.iter().any(|name| !known.contains(name)))
        };
        if read.has_personal_properties()
            && ([source, target, properties].iter().any(|it| !it.is_null())
                || [source_labels, target_labels, type_name]
                    .into_iter()
                    .any(is_new))
        {
            return Err(refused(
                "in a graph with personal properties, this function takes no properties, and only labels and types that the graph has; use CALL gds.graph.project",
            ));
        }
        let mut node = |at, labels, properties| {
            let id = node_id(row.argument(at)).ok_or_else(|| {
                refused("gds.graph.project() takes nodes, or their ids, as source and target")
            })?;
            builder.node(id, labels, Map::clone(&*entries(properties)?).into_iter())
        };
        let from = node(1, source_labels, source)?;
        if !row.argument(2).is_null() {
            let to = node(2, target_labels, target)?;
            builder.relationship(
                [from, to],
                type_name,
                Map::clone(&*entries(properties)?).into_iter(),
            )?;
        }
    }
    let projection =
        builder.finish(|name| undirected.iter().any(|it| **it == *name || **it == *"*"))?;
    let row = store(
        &call,
        projection,
        vec![("configuration", configuration), ("query", "".into())],
    )?;
    Ok(answer(vec![("value", Value::map(row))]))
}
