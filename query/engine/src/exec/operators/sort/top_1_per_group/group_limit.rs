//! How many groups are wanted, where they are sorted again by their best rows: the last twenty people who wrote, each with the last message.

use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::pipeline::row_count;
use crate::functions::Aggregator;
use crate::plan::operator::SortKey;
use crate::plan::purity::all_parts;
use crate::plan::{Expression, Operator, Slot, Step};

/// The limit of a sort behind the aggregation that some steps begin with, if it begins with the same key as that of the rows. None
/// unless the groups are by variables, and nothing can fail for those beyond the limit.
pub(super) fn groups(
    key: &SortKey,
    steps: &[Step],
    rows: &Batch,
    context: &mut Context<'_>,
) -> Option<usize> {
    let (before, behind) = steps.split_at(steps.iter().position(|step| !only_names(step))?);
    let Operator::Sort {
        keys,
        limit: Some(limit),
        ..
    } = &behind[0].operator
    else {
        return None;
    };
    let source = |of: &Expression| source(slot_of(of)?, before);
    let cannot_fail = |key: &SortKey| match &key.expression {
        Expression::Property(of, _) => source(of)
            .and_then(slot_of)
            .is_some_and(|of| rows.column(of).has_elements()),
        other => slot_of(other).is_some(),
    };
    let is_given = |part: &Expression| {
        matches!(
            part,
            Expression::Literal(_) | Expression::Parameter(_) | Expression::Arithmetic(..)
        )
    };
    let (first, others) = keys.split_first()?;
    // A property is read once for each sort, so it must not change between them.
    let is_known = context.writer.is_none()
        && first.descending == key.descending
        && are_same(source(&first.expression)?, &key.expression)
        && others.iter().all(cannot_fail)
        && all_parts(limit, &is_given);
    is_known.then(|| row_count("LIMIT", limit, context).ok()?.try_into().ok())?
}

const fn slot_of(expression: &Expression) -> Option<Slot> {
    match expression {
        Expression::Slot(slot) => Some(*slot),
        _ => None,
    }
}

/// Whether a step renames variables, or groups by them.
fn only_names(step: &Step) -> bool {
    match &step.operator {
        Operator::Project(items) | Operator::Aggregate { keys: items, .. } => {
            items.iter().all(|(_, item)| slot_of(item).is_some())
        }
        _ => false,
    }
}

/// What a variable is of the first row of its group, behind an aggregation and steps that rename.
fn source(mut slot: Slot, steps: &[Step]) -> Option<&Expression> {
    let (first, others) = steps.split_first()?;
    for step in others.iter().rev() {
        let Operator::Project(items) = &step.operator else {
            return None;
        };
        if let Some((_, item)) = items.iter().find(|(own, _)| *own == slot) {
            slot = slot_of(item)?;
        }
    }
    let Operator::Aggregate {
        keys, aggregates, ..
    } = &first.operator
    else {
        return None;
    };
    let firsts = aggregates
        .iter()
        .filter(|call| call.aggregator == Aggregator::First);
    let firsts = firsts.filter_map(|call| Some((call.slot, call.arguments.first()?)));
    let mut all = keys.iter().map(|(own, key)| (*own, key)).chain(firsts);
    Some(all.find(|(own, _)| *own == slot)?.1)
}

/// Whether two expressions are the same variable, or the same property of one.
fn are_same(one: &Expression, other: &Expression) -> bool {
    match (one, other) {
        (Expression::Property(one, key), Expression::Property(other, of_other)) => {
            key.name == of_other.name && are_same(one, other)
        }
        _ => slot_of(one).is_some_and(|one| slot_of(other) == Some(one)),
    }
}
