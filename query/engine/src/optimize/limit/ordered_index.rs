//! ORDER BY a property with a LIMIT, which an index on that property can serve.

use std::ops::Bound;

use crate::plan::expression::{Expression, KeyToken, LabelToken, Slot};
use crate::plan::operator::{Operator, Seek, Step};
use crate::plan::schema::{IndexInfo, Schema};
use crate::rules::{Rule, Rules};

/// Fewer nodes are scanned sooner than an index is entered.
pub const NODES_MIN: u64 = 8192;

/// With fewer values, so many nodes tie for the first that a scan is quicker.
const DISTINCT_VALUES_MIN: u64 = 100;

/// A sort with a limit whose first key is a property of an element.
pub struct Top<'p> {
    /// How many steps come before it.
    pub place: usize,
    /// The property.
    pub key: &'p KeyToken,
    /// Whether the greatest value comes first.
    pub is_descending: bool,
}

/// The sort that all rows of an element come to, by steps that only read and treat each row by itself.
pub fn behind(element: Slot, steps: &[Step]) -> Option<Top<'_>> {
    let mut projected = Vec::new();
    for (place, step) in steps.iter().enumerate() {
        match &step.operator {
            Operator::Filter(_) | Operator::Expand { .. } | Operator::TopFilter { .. } => {}
            Operator::Optional { inner, .. } if inner.steps.iter().all(only_walks) => {}
            Operator::Project(items) => projected.extend(items),
            Operator::Sort {
                keys,
                limit: Some(_),
                ..
            } => {
                let first = keys.first()?;
                let item = projected.iter().find(
                    |(slot, _)| matches!(first.expression, Expression::Slot(of) if of == *slot),
                );
                let key = item
                    .map_or(&first.expression, |(_, value)| value)
                    .key_of(element)?;
                return Some(Top {
                    place,
                    key,
                    is_descending: first.descending,
                });
            }
            _ => return None,
        }
    }
    None
}

const fn only_walks(step: &Step) -> bool {
    matches!(
        step.operator,
        Operator::Argument | Operator::Filter(_) | Operator::Expand { .. }
    )
}

/// The index on a property, if few nodes tie in it.
pub fn index_on(label: &LabelToken, key: &KeyToken, schema: &dyn Schema) -> Option<IndexInfo> {
    let index = schema.index(label.id?, key.id?)?;
    (index.is_unique || index.distinct_values >= DISTINCT_VALUES_MIN).then_some(index)
}

/// Has an index read in place of the scan, where steps end as those of `MATCH (n:L) WHERE n.key IS NOT NULL … ORDER BY n.key
/// LIMIT …` do. With other filters it might be read to its end, which takes far longer than a scan.
pub(crate) fn seek_in_place_of_scan(steps: &mut [Step], schema: &dyn Schema, rules: &Rules) {
    let is_before =
        |step: &Step| !matches!(step.operator, Operator::Project(_) | Operator::Sort { .. });
    if let Some(filter @ 1..) = steps.iter().rposition(is_before)
        && let Operator::ScanNodes {
            node,
            label: Some(label),
        } = &steps[filter - 1].operator
        && let Operator::Filter(Expression::IsNotNull(value)) = &steps[filter].operator
        && let Some(key) = value.key_of(*node)
        && behind(*node, &steps[filter..]).is_some_and(|top| top.key.name == key.name)
        && let Some(index) = index_on(label, key, schema)
    {
        rules.note(Rule::OrderedIndexSeek);
        steps[filter - 1].operator = Operator::SeekNodes {
            node: *node,
            index: index.id,
            label: label.clone(),
            key: key.clone(),
            seek: Seek::Range(Bound::Unbounded, Bound::Unbounded),
        };
    }
}
