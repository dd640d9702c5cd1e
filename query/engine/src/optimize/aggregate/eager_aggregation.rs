//! Merges rows in the middle of a pattern: `MATCH (a:Country)<--(b)<--(c)-->(d)-->(e) RETURN e.name, count(*)`.
//!
//! Once the pattern has reached `d`, no later step reads `a`, `b` or `c`. So all rows with the same `d` become one, whose
//! [weight](super::weights) is the sum of theirs. Where only distinct rows matter, the others are dropped.

use retrograph_graph::value::Value;

use super::count_subtraction::new_slot;
use super::weights::{Setting, Weighted, distinct_nodes, filled_by, product, sum_of};
use crate::plan::expression::{Comparison, Expression, Slot};
use crate::plan::operator::{Operator, Step};
use crate::plan::slots::{SlotSet, Uses};
use crate::rules::Rule;

/// Rows are merged if so many are expected for each that is left.
const ROWS_PER_GROUP_MIN: f64 = 4.0;

/// They are not merged if more are expected to be left, because these would be held in memory.
const GROUPS_MAX: f64 = 4e6;

/// Merges the rows wherever that pays, and tells whether it did. `earlier` has the slots that were filled before the steps, and
/// `needed` those that are read after them.
pub(super) fn apply(
    weighted: &mut Weighted,
    (earlier, needed): (&SlotSet, &SlotSet),
    is_counting: bool,
    setting: &mut Setting<'_>,
) -> bool {
    let (mut at, mut has_changed) = (2, false);
    while at < weighted.steps.len() {
        if let Some((keys, groups)) = groups_at(&weighted.steps, at, (earlier, needed), setting)
            && let Some(merging) = merging_steps(weighted, at, keys, is_counting, setting)
        {
            setting.rules.note(Rule::EagerAggregation);
            let kept = (groups / weighted.steps[at - 1].rows_estimated).min(1.0);
            let count = merging.len();
            weighted.steps.splice(at..at, merging);
            for step in &mut weighted.steps[at..] {
                step.rows_estimated = (step.rows_estimated * kept).max(1.0);
            }
            (at, has_changed) = (at + count, true);
        }
        at += 1;
    }
    has_changed
}

/// The nodes by which the rows before the step at a place can be merged, and how many rows that leaves, if it pays.
fn groups_at(
    steps: &[Step],
    at: usize,
    (earlier, needed): (&SlotSet, &SlotSet),
    setting: &Setting<'_>,
) -> Option<(Vec<Slot>, f64)> {
    let (before, after) = steps.split_at(at);
    let finds_more = matches!(
        after[0].operator,
        Operator::Expand { .. }
            | Operator::ExpandVariable { .. }
            | Operator::ExpandPath { .. }
            | Operator::ScanNodes { .. }
            | Operator::ScanRelationships { .. }
            | Operator::Optional { .. }
    );
    if !finds_more {
        return None;
    }
    let mut uses = Uses::default();
    after.iter().for_each(|step| uses.operator(&step.operator));
    let filled = earlier | &filled_by(before);
    let keys = Vec::from_iter((&uses.reads | needed).intersection(&filled).copied());
    let nodes = keys
        .iter()
        .map(|slot| distinct_nodes(before, *slot, setting.schema));
    let groups = nodes.product::<Option<f64>>()?;
    let rows_min = groups * setting.rules.threshold(ROWS_PER_GROUP_MIN, 0.0);
    (before[at - 1].rows_estimated >= rows_min && groups <= GROUPS_MAX).then_some((keys, groups))
}

/// The steps that merge the rows before a place by some nodes. The weight that they leave replaces the factors so far.
fn merging_steps(
    weighted: &mut Weighted,
    at: usize,
    keys: Vec<Slot>,
    is_counting: bool,
    setting: &mut Setting<'_>,
) -> Option<Vec<Step>> {
    let step = |operator| Step {
        operator,
        ..weighted.steps[at - 1]
    };
    if !is_counting {
        return (!keys.is_empty()).then(|| {
            vec![step(Operator::Distinct {
                slots: keys,
                ordered_by: None,
            })]
        });
    }
    let (slot, filled) = (
        new_slot("weight", setting.names)?,
        filled_by(&weighted.steps[..at]),
    );
    let (merged, later): (Vec<_>, Vec<_>) = weighted
        .factors
        .iter()
        .partition(|factor| filled.contains(factor));
    // Without keys there is a row even if none came.
    let any = Expression::Compare(
        Comparison::Greater,
        Expression::Slot(slot).into(),
        Expression::Literal(Value::Int(0)).into(),
    );
    let filter = keys.is_empty().then_some(Operator::Filter(any));
    let aggregate = Operator::Aggregate {
        keys: keys
            .into_iter()
            .map(|key| (key, Expression::Slot(key)))
            .collect(),
        aggregates: vec![sum_of(product(&merged), slot)],
        ordered: None,
    };
    let steps = std::iter::once(aggregate).chain(filter).map(step).collect();
    weighted.factors = later.into_iter().chain([slot]).collect();
    Some(steps)
}
