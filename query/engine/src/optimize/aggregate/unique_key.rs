//! Groups by a unique property: `RETURN p.id, p.name, count(*)`.
//!
//! Such groups are those of the nodes, which are found without hashing, and whose properties need not be read before a step wants
//! them. Nodes that lack the property, and all in a view that the constraint does not vouch for, are grouped by their values. So
//! the groups and their order are the same with any data.

use std::sync::Arc;

use retrograph_graph::value::Value;

use crate::functions::Aggregator;
use crate::functions::internal::IS_UNIQUE;
use crate::plan::expression::{Expression, KeyToken, LabelToken, Slot};
use crate::plan::operator::{AggregateCall, Operator, Pipeline, Step};
use crate::plan::schema::Schema;
use crate::plan::slots::Uses;
use crate::rules::{Rule, Rules};

/// Fewer rows are hashed as quickly.
const ROWS_MIN: f64 = 1_000.0;

type Items = Vec<(Slot, Expression)>;

/// The variables that steps have filled with nodes of the view, each with the labels that it is known to have.
#[derive(Default)]
struct Nodes(Vec<(Slot, Vec<LabelToken>)>);

impl Nodes {
    fn note(&mut self, operator: &Operator) {
        match operator {
            Operator::ScanNodes { node, label } => {
                self.0.push((*node, Vec::from_iter(label.clone())))
            }
            Operator::SeekNodes { node, label, .. } => self.0.push((*node, vec![label.clone()])),
            Operator::ScanRelationships { start, end, .. } => {
                self.0.extend([start, end].map(|node| (*node, Vec::new())));
            }
            Operator::Expand { walk, .. } | Operator::ExpandVariable { walk, .. } if !walk.into => {
                self.0.push((walk.to, Vec::new()));
            }
            _ => {
                for (node, labels) in &mut self.0 {
                    labels.extend_from_slice(operator.labels_of(*node).unwrap_or_default());
                }
            }
        }
    }
}

/// Rewrites the aggregations of the outermost pipeline of a query that only reads.
pub(crate) fn pipeline(
    pipeline: &mut Pipeline,
    names: &mut Vec<Arc<str>>,
    schema: &dyn Schema,
    rules: &Rules,
) {
    let (mut nodes, mut at) = (Nodes::default(), 0);
    while let [before, step, ..] = &mut pipeline.steps[at..] {
        at += 1;
        nodes.note(&before.operator);
        // A sort may look for the best row of each group, by plain keys.
        if before.rows_estimated >= ROWS_MIN
            && !matches!(before.operator, Operator::Sort { .. })
            && let Operator::Aggregate {
                keys, aggregates, ..
            } = &mut step.operator
        {
            let taken = nodes.0.iter().filter_map(|(node, labels)| {
                group_by_node((*node, labels), (keys, aggregates), names, schema)
            });
            let taken: Items = taken.flatten().collect();
            if !taken.is_empty() {
                rules.note(Rule::GroupByUniqueKey);
            }
            read_late(taken, pipeline, at);
        }
    }
}

/// Puts a node in the place of the keys that are its properties, if one is unique. Gives these as they are read of any node of
/// the group.
fn group_by_node(
    (node, labels): (Slot, &[LabelToken]),
    (keys, aggregates): (&mut Items, &mut Vec<AggregateCall>),
    names: &mut Vec<Arc<str>>,
    schema: &dyn Schema,
) -> Option<Items> {
    let own = keys
        .iter()
        .filter_map(|(slot, key)| Some((*slot, key.key_of(node)?.clone())));
    let own = Vec::from_iter(own);
    let is_node = |key: &Expression| matches!(key, Expression::Slot(slot) if *slot == node);
    // Beside other keys a node is hashed, too.
    if own.len() < keys.len().min(2) || keys.iter().any(|(_, key)| is_node(key)) {
        return None;
    }
    let mut pairs = labels
        .iter()
        .flat_map(|label| own.iter().map(move |(_, key)| (label, key)));
    let (label, unique) = pairs.find(|(label, key)| {
        let index = label
            .id
            .zip(key.id)
            .and_then(|(label, key)| schema.index(label, key));
        index.is_some_and(|index| index.is_unique)
    })?;
    let any = u16::try_from(names.len() + 1).ok()?;
    let (group, any) = (Slot(any - 1), Slot(any));
    names.extend(["group", "node"].map(Arc::from));
    let of =
        |node, key: &KeyToken| Expression::Property(Expression::Slot(node).into(), key.clone());
    let named = [&label.name, &unique.name]
        .map(|name| Expression::Literal(Value::String(Arc::clone(name))));
    let is_apart = Expression::And(vec![
        Expression::Call(&IS_UNIQUE, named.into()),
        Expression::IsNotNull(of(node, unique).into()),
    ]);
    let values = match &own[..] {
        [(_, only)] => of(node, only),
        _ => Expression::List(own.iter().map(|(_, key)| of(node, key)).collect()),
    };
    keys.retain(|(_, key)| key.key_of(node).is_none());
    keys.push((
        group,
        Expression::Case {
            operand: None,
            arms: vec![(is_apart, Expression::Slot(node))],
            otherwise: Some(values.into()),
        },
    ));
    aggregates.push(AggregateCall {
        slot: any,
        aggregator: Aggregator::Any,
        distinct: false,
        arguments: vec![Expression::Slot(node)],
        items_read: None,
    });
    Some(
        own.iter()
            .map(|(slot, key)| (*slot, of(any, key)))
            .collect(),
    )
}

/// Has each of some items computed behind the step at a place, and behind those that follow it, drop rows and do not read it.
fn read_late(mut items: Items, pipeline: &mut Pipeline, mut at: usize) {
    while !items.is_empty() {
        let mut uses = Uses::default();
        let next = pipeline.steps.get(at + 1).map(|step| &step.operator);
        let next = next.filter(|next| {
            matches!(
                next,
                Operator::Filter(_) | Operator::Project(_) | Operator::Sort { limit: Some(_), .. }
            )
        });
        next.inspect(|next| uses.operator(next));
        let is_due =
            |(slot, _): &mut (Slot, Expression)| next.is_none() || uses.reads.contains(slot);
        let due = Vec::from_iter(items.extract_if(.., is_due));
        if !due.is_empty() {
            let Step {
                clause,
                rows_estimated,
                ..
            } = pipeline.steps[at];
            at += 1;
            pipeline.steps.insert(
                at,
                Step {
                    operator: Operator::Project(due),
                    clause,
                    id: 0,
                    rows_estimated,
                },
            );
        }
        at += 1;
    }
}
