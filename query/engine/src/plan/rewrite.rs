//! Passes over a finished plan: each makes it cheaper and leaves its rows as they are.
//!
//! A pass can be switched off, so that tests can compare the rows with and without it. What is not a
//! matter of choice, the numbering of steps and the slots that blocking steps must keep, is done here
//! as well.

use super::expression::{Expression, Slot};
use super::liveness;
use super::operator::{AggregateCall, Operator, Pipeline};
use super::schema::Schema;
use super::slots::{SlotSet, Uses};
use super::{
    Access, Plan, crossed, degrees, distinct_ends, early_ends, early_sort, first_entries,
    first_items, fold, id_order, late, late_paths, lengths, match_once, nesting, ordered,
    other_matches, repeats, shared_ends, stored_counts, top_filter, unique_keys, unmatched, visit,
    whole_type,
};
use crate::base::answers::Edition;
use crate::functions::Aggregator;

/// Which rewrites are made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rewrites {
    /// Weigh ways to find a pattern by estimates; else it is looked for in the order written.
    pub choose_order: bool,
    /// Take the cheapest of these ways; else the last of those that a long query would try.
    pub cheapest_order: bool,
    /// Look for a pattern by the conditions of later clauses, too.
    pub push_down: bool,
    /// Compute what is constant once.
    pub fold_constants: bool,
    /// Drop relationships that nothing reads.
    pub drop_unused: bool,
    /// Follow a variable-length pattern to its distinct ends where duplicates are dropped later.
    pub ends_only: bool,
    /// Answer plain counts from what the store keeps, and count rows in place of what no row lacks.
    pub stored_counts: bool,
    /// Add up degrees where relationships are only counted, and hold no group that is known to be complete.
    pub degrees: bool,
    /// Let ORDER BY know the LIMIT behind it.
    pub top_n: bool,
    /// Compute of the first rows of an order only what that does not need, and read no keys that a unique one implies.
    pub late_columns: bool,
}

impl Default for Rewrites {
    fn default() -> Self {
        Self {
            choose_order: true,
            cheapest_order: true,
            push_down: true,
            fold_constants: true,
            drop_unused: true,
            ends_only: true,
            stored_counts: true,
            degrees: true,
            top_n: true,
            late_columns: true,
        }
    }
}

impl Rewrites {
    /// No rewrite at all: the plan that tests compare others with.
    #[must_use]
    pub fn none() -> Self {
        Self {
            choose_order: false,
            cheapest_order: false,
            push_down: false,
            fold_constants: false,
            drop_unused: false,
            ends_only: false,
            stored_counts: false,
            degrees: false,
            top_n: false,
            late_columns: false,
        }
    }
}

/// Completes a plan: makes the rewrites, finds what blocking steps keep, numbers the steps.
pub fn finish(plan: &mut Plan, rewrites: Rewrites, schema: &dyn Schema) {
    let edition = schema.edition();
    plan.width = plan.slot_names.len();
    if rewrites.fold_constants {
        each_pipeline(&mut plan.pipeline, &mut |pipeline| fold::pipeline(pipeline));
    }
    if rewrites.stored_counts {
        each_pipeline(&mut plan.pipeline, &mut stored_counts::of_all);
    }
    if rewrites.stored_counts && edition >= Edition::Pairs {
        stored_counts::of_each(&mut plan.pipeline, &mut plan.slot_names);
        plan.width = plan.slot_names.len();
    }
    let may_begin_elsewhere = rewrites.choose_order && edition >= Edition::Reports;
    if rewrites.degrees && may_begin_elsewhere {
        whole_type::begin_at_groups(&mut plan.pipeline, schema);
    }
    if rewrites.degrees {
        let names = &mut plan.slot_names;
        each_pipeline(&mut plan.pipeline, &mut |pipeline| {
            degrees::pipeline(pipeline, names)
        });
        plan.width = plan.slot_names.len();
    }
    if rewrites.degrees && edition >= Edition::Reports {
        each_pipeline(&mut plan.pipeline, &mut |pipeline| {
            pipeline.steps.iter_mut().for_each(degrees::unnest);
        });
    }
    let columns: SlotSet = plan.columns.iter().map(|(_, slot)| *slot).collect();
    if rewrites.drop_unused {
        first_entries::pipeline(&mut plan.pipeline, &columns, &mut plan.slot_names);
        plan.width = plan.slot_names.len();
    }
    if rewrites.late_columns {
        each_pipeline(&mut plan.pipeline, &mut |pipeline| {
            late::pipeline(pipeline, edition)
        });
    }
    if may_begin_elsewhere {
        whole_type::scan_relationships(&mut plan.pipeline, schema);
    }
    if rewrites.choose_order && edition >= Edition::Pushdown {
        whole_type::begin_at_order(&mut plan.pipeline, schema);
    }
    if rewrites.stored_counts {
        each_pipeline(&mut plan.pipeline, &mut count_rows);
    }
    if rewrites.drop_unused && edition >= Edition::Large {
        lengths::pipeline(&mut plan.pipeline, &columns);
    }
    if rewrites.drop_unused && edition >= Edition::Seeks {
        unused_paths(&mut plan.pipeline, &columns);
    }
    if rewrites.drop_unused {
        first_items::mark(&mut plan.pipeline, &columns);
    }
    liveness::mark(
        &mut plan.pipeline,
        &mut columns.clone(),
        rewrites.drop_unused,
    );
    if rewrites.ends_only {
        early_ends::exists(&mut plan.pipeline);
        distinct_ends::mark(plan, edition);
    }
    if rewrites.choose_order && edition >= Edition::Conditions {
        shared_ends::mark(&mut plan.pipeline);
    }
    if rewrites.late_columns && edition >= Edition::Overlaps {
        each_pipeline(&mut plan.pipeline, &mut early_sort::pipeline);
    }
    // These leave the order of rows as it is, and come behind all that may change it, so they need no edition of their own.
    if rewrites.degrees {
        each_pipeline(&mut plan.pipeline, &mut unmatched::pipeline);
    }
    if rewrites.drop_unused && edition >= Edition::Seeks {
        each_pipeline(&mut plan.pipeline, &mut late_paths::pipeline);
        unused_paths(&mut plan.pipeline, &columns);
    }
    if rewrites.ends_only {
        each_pipeline(&mut plan.pipeline, &mut crossed::mark);
    }
    if rewrites.late_columns && plan.access == Access::Read {
        top_filter::pipeline(&mut plan.pipeline);
        unique_keys::pipeline(&mut plan.pipeline, &mut plan.slot_names, schema);
        plan.width = plan.slot_names.len();
    }
    if rewrites.degrees && !plan.commits {
        ordered::mark(&mut plan.pipeline);
    }
    if rewrites.late_columns {
        each_pipeline(&mut plan.pipeline, &mut late::skip_first);
    }
    if rewrites.top_n && !plan.commits {
        id_order::pipeline(&mut plan.pipeline);
    }
    if rewrites.ends_only && !plan.commits {
        each_pipeline(&mut plan.pipeline, &mut match_once::pipeline);
    }
    // The limits and lists that the last passes add leave no choice to the plan.
    plan.repeats = repeats::of(&mut plan.pipeline);
    if rewrites.degrees {
        each_pipeline(&mut plan.pipeline, &mut |pipeline| {
            other_matches::pipeline(pipeline, &mut plan.slot_names)
        });
        plan.width = plan.slot_names.len();
    }
    if rewrites.top_n && !plan.commits {
        early_ends::limit_lists(&mut plan.pipeline);
        early_ends::limit_count(&mut plan.pipeline, &columns);
    }
    plan.nests_deeply = nesting::of_pipeline(&mut plan.pipeline) > nesting::UNCHECKED_MAX;
    let mut next = 0;
    number(&mut plan.pipeline, &mut next);
    plan.step_count = next;
}

/// Builds no path that is named and never read, so that its relationships are not needed either.
fn unused_paths(pipeline: &mut Pipeline, columns: &SlotSet) {
    let mut uses = Uses::default();
    uses.pipeline(pipeline);
    let is_unused = |(slot, value): &(Slot, Expression)| {
        matches!(value, Expression::Path(_))
            && !uses.reads.contains(slot)
            && !columns.contains(slot)
    };
    each_pipeline(pipeline, &mut |pipeline| {
        pipeline.steps.retain(|step| match &step.operator {
            Operator::Project(items) => items.is_empty() || !items.iter().all(is_unused),
            _ => true,
        });
    });
}

/// Has rows counted where a scan has given each an element that is counted, or a pattern a path, which then need not be carried along.
fn count_rows(pipeline: &mut Pipeline) {
    let mut found = Vec::new();
    for step in &mut pipeline.steps {
        match &mut step.operator {
            Operator::ScanNodes { node, .. } => found.push(*node),
            Operator::ScanRelationships {
                relationship,
                start,
                end,
                ..
            } => found.extend([*relationship, *start, *end]),
            Operator::Project(items) => {
                let paths = items
                    .iter()
                    .filter(|(_, item)| matches!(item, Expression::Path(_)));
                found.extend(paths.map(|(slot, _)| *slot));
            }
            Operator::Aggregate { aggregates, .. } => {
                for call in aggregates {
                    if !call.distinct && counts_rows(call, &found) {
                        (call.aggregator, call.arguments) = (Aggregator::CountRows, Vec::new());
                    }
                }
                found.clear();
            }
            _ => {}
        }
    }
}

/// Whether an aggregate counts the rows of a scan that finds one element of each, never null.
pub(super) fn counts_rows(call: &AggregateCall, found: &[Slot]) -> bool {
    match (call.aggregator, &call.arguments[..]) {
        (Aggregator::CountRows, []) => true,
        (Aggregator::Count, [Expression::Slot(slot)]) => found.contains(slot),
        _ => false,
    }
}

/// Runs a pass over a pipeline and every pipeline within it, inner ones first.
pub fn each_pipeline(pipeline: &mut Pipeline, pass: &mut dyn FnMut(&mut Pipeline)) {
    for step in &mut pipeline.steps {
        visit::nested(&mut step.operator, &mut |inner| each_pipeline(inner, pass));
        visit::expressions(&mut step.operator, &mut |expression| {
            if let Expression::Subquery(inner, _) = expression {
                each_pipeline(inner, pass);
            }
        });
    }
    pass(pipeline);
}

fn number(pipeline: &mut Pipeline, next: &mut u16) {
    for step in &mut pipeline.steps {
        step.id = *next;
        *next = next.saturating_add(1);
        visit::nested(&mut step.operator, &mut |inner| number(inner, next));
        visit::expressions(&mut step.operator, &mut |expression| {
            if let Expression::Subquery(inner, _) = expression {
                number(inner, next);
            }
        });
    }
}
