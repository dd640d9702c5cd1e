//! Rows that cannot be among the first of an order are left out before they are grouped or get their details:
//! `MATCH (p:Post)<-[:WROTE]-(u) OPTIONAL MATCH (p)<-[l:LIKES]-() RETURN p, u, count(l) ORDER BY p.at DESC LIMIT 20`.
//!
//! Where each row ends in one of the sort with the same first key, rows with 20 better values make 20 better rows. Which rows are left
//! out depends on the batches. So only steps that cannot fail are spared, or an error would depend on these, too.

use retrograph_graph::value::Value;

use crate::functions::Aggregator;
use crate::optimize::projection::late_projection::note_elements;
use crate::plan::expression::{Expression, Projection, Slot};
use crate::plan::operator::{AggregateCall, Found, Operator, Pipeline, SortKey, Step};
use crate::plan::purity::{is_movable, is_movable_test, is_steady};
use crate::plan::slots::{SlotSet, expression_reads, may_raise};
use crate::rules::{Rule, Rules};

/// Fewer rows are not worth it.
const ROWS_MIN: f64 = 256.0;

/// So many steps are spared at most.
const STEPS_MAX: usize = 64;

/// Puts a filter ahead of the first sort with a limit, in the outermost pipeline of a query that only reads.
pub(crate) fn pipeline(pipeline: &mut Pipeline, rules: &Rules) {
    let mut sorts = pipeline.steps.iter().enumerate();
    let sort = sorts.find_map(|(at, step)| match &step.operator {
        Operator::Sort {
            keys,
            limit: Some(limit),
        } => Some((at, keys.first()?, limit)),
        _ => None,
    });
    if let Some((at, key, limit)) = sort
        && is_steady(limit)
        && let Some((place, expression)) = earliest(&pipeline.steps[..at], &key.expression)
    {
        rules.note(Rule::TopNFilter);
        let operator = Operator::TopFilter {
            key: SortKey {
                expression,
                descending: key.descending,
            },
            limit: limit.clone(),
        };
        let before = &pipeline.steps[place - 1];
        pipeline.steps.insert(
            place,
            Step {
                operator,
                ..*before
            },
        );
    }
}

/// The place of the first of some steps that is worth being spared rows, and what a key behind the last is made of there.
fn earliest(steps: &[Step], key: &Expression) -> Option<(usize, Expression)> {
    let mut known = Known::default();
    steps.iter().for_each(|step| known.note(&step.operator));
    let (mut key, mut found) = (key.clone(), None);
    for place in (2..steps.len()).rev().take(STEPS_MAX) {
        let (before, step) = (&steps[place - 1], &steps[place].operator);
        if !known.cannot_fail(step) || pass(&mut key, step).is_none() || !known.is_safe(&key) {
            break;
        }
        // A sort looks at the step behind it.
        if is_costly(step)
            && before.rows_estimated >= ROWS_MIN
            && !matches!(before.operator, Operator::Sort { .. })
        {
            found = Some((place, key.clone()));
        }
    }
    found
}

/// Whether a step takes far longer for a row than reading a key does.
fn is_costly(operator: &Operator) -> bool {
    match operator {
        Operator::Aggregate {
            keys, aggregates, ..
        } => {
            // Keys of one node are computed once for it.
            let variables = keys.iter().flat_map(|(_, key)| expression_reads(key));
            SlotSet::from_iter(variables).len() > 1 || aggregates.iter().any(collects)
        }
        Operator::Distinct { slots, .. } => slots.len() > 1,
        operator => matches!(operator, Operator::Optional { .. } | Operator::Sort { .. }),
    }
}

fn collects(call: &AggregateCall) -> bool {
    call.aggregator == Aggregator::Collect
}

/// Turns a key behind a step into the same before it. None unless each row that enters has a part in one that leaves with its key.
fn pass(key: &mut Expression, operator: &Operator) -> Option<()> {
    let slot = variable_of(key)?;
    match operator {
        Operator::Project(items) => items
            .iter()
            .rev()
            .try_for_each(|item| substitute(key, item)),
        Operator::Aggregate { keys, .. } => substitute(key, keys.iter().find(|it| it.0 == slot)?),
        Operator::Distinct { slots, .. } => slots.contains(&slot).then_some(()),
        Operator::Optional { introduced, .. } => (!introduced.contains(&slot)).then_some(()),
        Operator::Degree {
            slot: own,
            keeps_all: true,
            ..
        } => (*own != slot).then_some(()),
        Operator::Sort { limit: None, .. } => Some(()),
        _ => None,
    }
}

/// The variable that a key is, or is a property of.
fn variable_of(key: &Expression) -> Option<Slot> {
    match key {
        Expression::Slot(slot) => Some(*slot),
        Expression::Property(of, _) if matches!(**of, Expression::Slot(_)) => variable_of(of),
        _ => None,
    }
}

/// Has a key read what a variable is made of in its place. None if it is no such key any more then.
fn substitute(key: &mut Expression, (slot, value): &(Slot, Expression)) -> Option<()> {
    if variable_of(key)? == *slot {
        match key {
            Expression::Property(of, _) => **of = value.clone(),
            _ => *key = value.clone(),
        }
    }
    variable_of(key).map(|_| ())
}

/// What variables are known to hold, if not null.
#[derive(Default)]
struct Known {
    elements: SlotSet,
    degrees: SlotSet,
    lists: SlotSet,
}

impl Known {
    fn note(&mut self, operator: &Operator) {
        note_elements(operator, &mut self.elements);
        if let Operator::Aggregate { aggregates, .. } = operator {
            let lists = aggregates.iter().filter(|call| collects(call));
            self.lists.extend(lists.map(|call| call.slot));
        }
        match operator {
            Operator::Project(items) | Operator::Aggregate { keys: items, .. } => {
                for (slot, value) in items {
                    if self.is_element(value) {
                        self.elements.insert(*slot);
                    }
                }
            }
            Operator::ScanRelationships {
                relationship,
                start,
                end,
                ..
            } => self.elements.extend([relationship, start, end]),
            Operator::SeekRows(seek) => match seek.found {
                Found::Node(node) => self.elements.extend([node]),
                Found::Relationship(it) => {
                    self.elements.extend([it.relationship, it.start, it.end])
                }
            },
            Operator::Degree { slot, .. } => self.degrees.extend([slot]),
            _ => {}
        }
    }

    fn is_element(&self, value: &Expression) -> bool {
        matches!(value, Expression::Slot(slot) if self.elements.contains(slot))
    }

    /// Whether a step fails for no row.
    fn cannot_fail(&self, operator: &Operator) -> bool {
        let are_safe = |items: &[(Slot, Expression)]| items.iter().all(|it| self.is_safe(&it.1));
        match operator {
            Operator::Argument | Operator::Distinct { .. } => true,
            Operator::Expand { walk, .. } => [walk.from, walk.to]
                .iter()
                .all(|end| self.elements.contains(end)),
            Operator::Degree { walk, .. } => self.elements.contains(&walk.from),
            Operator::Filter(test) => is_movable_test(test) && self.is_safe(test),
            Operator::Project(items) => are_safe(items),
            Operator::Sort { keys, .. } => keys.iter().all(|key| self.is_safe(&key.expression)),
            Operator::Aggregate {
                keys, aggregates, ..
            } => are_safe(keys) && aggregates.iter().all(|call| self.takes_anything(call)),
            Operator::Optional { inner, .. } => {
                (inner.steps.iter()).all(|step| self.cannot_fail(&step.operator))
            }
            _ => false,
        }
    }

    fn takes_anything(&self, call: &AggregateCall) -> bool {
        use Aggregator::{Collect, Count, CountRows, First, Max, Min, Sum};
        match (call.aggregator, &call.arguments[..]) {
            (Sum, [Expression::Slot(slot)]) => self.degrees.contains(slot),
            (CountRows | Count | Min | Max | Collect | First, arguments) => {
                arguments.iter().all(|argument| self.is_safe(argument))
            }
            _ => false,
        }
    }

    /// Whether an expression fails for no row.
    fn is_safe(&self, expression: &Expression) -> bool {
        let is_list =
            |of: &Expression| matches!(of, Expression::Slot(slot) if self.lists.contains(slot));
        match expression {
            Expression::Slice(of, from, to) => {
                let mut bounds = from.iter().chain(to);
                is_list(of) && bounds.all(|it| matches!(**it, Expression::Literal(Value::Int(_))))
            }
            Expression::Call(function, of) if function.name == "size" => of.iter().all(is_list),
            Expression::Map(entries) => entries.iter().all(|(_, value)| self.is_safe(value)),
            Expression::MapProjection(of, selectors) => {
                self.is_element(of)
                    && selectors.iter().all(|selector| match selector {
                        Projection::Entry(_, value) => self.is_safe(value),
                        Projection::All | Projection::Property(_) => true,
                    })
            }
            _ => is_movable(expression) && !may_raise(expression, &self.elements),
        }
    }
}
