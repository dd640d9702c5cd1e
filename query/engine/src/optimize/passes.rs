//! The passes over a finished plan, in their order. Each one makes the plan cheaper and leaves its rows as they are.
//!
//! Each pass belongs to a [`Rule`]. What is no matter of choice, such as the numbering of the steps, is done here as well.

use super::aggregate::{
    count_store, count_subtraction, count_to_degree, elimination, first_entries,
    optional_factorization, pattern_factorization, streaming, unique_key, weights,
};
use super::join_order::start_point;
use super::limit::{
    collect_limit, early_termination, sort_elimination, top_n_filter, top_n_pushdown,
};
use super::path::{reachability, shared_search};
use super::projection::{late_paths, late_projection, liveness, path_length};
use super::{anti_join, constant_folding};
use crate::functions::Aggregator;
use crate::plan::expression::{Expression, Slot};
use crate::plan::operator::{AggregateCall, Operator, Pipeline};
use crate::plan::schema::Schema;
use crate::plan::slots::{SlotSet, Uses};
use crate::plan::visit::each_pipeline;
use crate::plan::{Access, Plan, determinism, nesting, visit};
use crate::rules::{Rule, Rules};

/// Completes a plan: runs the passes, finds the slots that blocking steps keep, and numbers the steps.
pub(crate) fn finish(plan: &mut Plan, rules: &Rules, schema: &dyn Schema) {
    let columns: SlotSet = plan.columns.iter().map(|(_, slot)| *slot).collect();
    reshape(plan, &columns, rules, schema);
    liveness::mark(&mut plan.pipeline, &mut columns.clone(), rules);
    drop_duplicates_early(plan, rules);
    refine(plan, &columns, rules, schema);
    // The limits and lists that the last passes add leave no choice to the plan.
    plan.repeats = determinism::of(&mut plan.pipeline);
    count_less(plan, &columns, rules);
    if !plan.commits {
        weights::pipeline(&mut plan.pipeline, &mut plan.slot_names, schema, rules);
    }
    plan.width = plan.slot_names.len();
    plan.nests_deeply = nesting::of_pipeline(&mut plan.pipeline) > nesting::UNCHECKED_MAX;
    let mut next = 0;
    number(&mut plan.pipeline, &mut next);
    plan.step_count = next;
}

/// Runs a pass over all pipelines, if its rule is allowed.
fn everywhere(
    rule: Rule,
    pipeline: &mut Pipeline,
    rules: &Rules,
    mut pass: impl FnMut(&mut Pipeline, &Rules),
) {
    if rules.allows(rule) {
        each_pipeline(pipeline, &mut |pipeline| pass(pipeline, rules));
    }
}

/// The passes that change which slots are read, and so come before the liveness analysis.
fn reshape(plan: &mut Plan, columns: &SlotSet, rules: &Rules, schema: &dyn Schema) {
    let (pipeline, names) = (&mut plan.pipeline, &mut plan.slot_names);
    everywhere(
        Rule::ConstantFolding,
        pipeline,
        rules,
        constant_folding::pipeline,
    );
    everywhere(Rule::CountStore, pipeline, rules, count_store::of_all);
    if rules.allows(Rule::GroupedCountStore) {
        count_store::of_each(pipeline, names, rules);
    }
    if rules.allows(Rule::StartAtGroupKey) {
        start_point::begin_at_groups(pipeline, schema, rules);
    }
    each_pipeline(pipeline, &mut |pipeline| {
        let degrees = match rules.allows(Rule::CountToDegree) {
            true => count_to_degree::pipeline(pipeline, names, rules),
            false => SlotSet::new(),
        };
        if rules.allows(Rule::AggregateElimination) {
            elimination::pipeline(pipeline, &degrees, rules);
        }
    });
    everywhere(
        Rule::DegreeUnnesting,
        pipeline,
        rules,
        count_to_degree::unnest,
    );
    if rules.allows(Rule::FirstEntries) {
        first_entries::pipeline(pipeline, columns, names, rules);
    }
    everywhere(
        Rule::LateProjection,
        pipeline,
        rules,
        late_projection::pipeline,
    );
    if rules.allows(Rule::RelationshipScan) {
        start_point::scan_relationships(pipeline, schema, rules);
    }
    if rules.allows(Rule::StartAtSortKey) {
        start_point::begin_at_order(pipeline, schema, rules);
    }
    everywhere(Rule::CountStar, pipeline, rules, count_rows);
    if rules.allows(Rule::PathLength) {
        path_length::pipeline(pipeline, columns, rules);
    }
    if rules.allows(Rule::UnusedPaths) {
        unused_paths(pipeline, columns, rules);
    }
    if rules.allows(Rule::CollectLimit) {
        collect_limit::mark(pipeline, columns, rules);
    }
}

/// The passes that need to know which relationships nothing reads.
fn drop_duplicates_early(plan: &mut Plan, rules: &Rules) {
    if rules.allows(Rule::CountToExists) {
        early_termination::exists(&mut plan.pipeline, rules);
    }
    if rules.allows(Rule::Reachability) {
        reachability::mark(plan, rules);
    }
    if rules.allows(Rule::SharedPathSearch) {
        shared_search::mark(&mut plan.pipeline, rules);
    }
    everywhere(
        Rule::TopNPushdown,
        &mut plan.pipeline,
        rules,
        top_n_pushdown::pipeline,
    );
}

/// These passes keep the order of rows and come after all that may change it. So a new one needs no new edition.
fn refine(plan: &mut Plan, columns: &SlotSet, rules: &Rules, schema: &dyn Schema) {
    let (pipeline, names) = (&mut plan.pipeline, &mut plan.slot_names);
    everywhere(Rule::AntiJoin, pipeline, rules, anti_join::pipeline);
    everywhere(Rule::LatePaths, pipeline, rules, late_paths::pipeline);
    if rules.allows(Rule::UnusedPaths) {
        unused_paths(pipeline, columns, rules);
    }
    everywhere(
        Rule::OptionalFactorization,
        pipeline,
        rules,
        optional_factorization::mark,
    );
    if rules.allows(Rule::TopNFilter) && plan.access == Access::Read {
        top_n_filter::pipeline(pipeline, rules);
    }
    if rules.allows(Rule::GroupByUniqueKey) && plan.access == Access::Read {
        unique_key::pipeline(pipeline, names, schema, rules);
    }
    if rules.allows(Rule::StreamingAggregation) && !plan.commits {
        streaming::mark(pipeline, rules);
    }
    everywhere(
        Rule::SkipPushdown,
        pipeline,
        rules,
        late_projection::skip_first,
    );
    if rules.allows(Rule::SortElimination) && !plan.commits {
        sort_elimination::pipeline(pipeline, rules);
    }
    if !plan.commits {
        everywhere(
            Rule::PatternFactorization,
            pipeline,
            rules,
            pattern_factorization::pipeline,
        );
    }
}

/// The passes that add limits and subqueries to counts.
fn count_less(plan: &mut Plan, columns: &SlotSet, rules: &Rules) {
    let (pipeline, names) = (&mut plan.pipeline, &mut plan.slot_names);
    everywhere(
        Rule::CountSubtraction,
        pipeline,
        rules,
        |pipeline, rules| {
            count_subtraction::pipeline(pipeline, names, rules);
        },
    );
    if rules.allows(Rule::SubqueryLimit) && !plan.commits {
        early_termination::limit_lists(pipeline, rules);
    }
    if rules.allows(Rule::CountLimit) && !plan.commits {
        early_termination::limit_count(pipeline, columns, rules);
    }
}

/// Builds no path that is named and never read, so that its relationships are not needed either.
fn unused_paths(pipeline: &mut Pipeline, columns: &SlotSet, rules: &Rules) {
    let mut uses = Uses::default();
    uses.pipeline(pipeline);
    let is_unused = |(slot, value): &(Slot, Expression)| {
        matches!(value, Expression::Path(_))
            && !uses.reads.contains(slot)
            && !columns.contains(slot)
    };
    each_pipeline(pipeline, &mut |pipeline| {
        let count = pipeline.steps.len();
        pipeline.steps.retain(|step| match &step.operator {
            Operator::Project(items) => items.is_empty() || !items.iter().all(is_unused),
            _ => true,
        });
        if pipeline.steps.len() < count {
            rules.note(Rule::UnusedPaths);
        }
    });
}

/// Has rows counted where a scan has given each an element that is counted, or a pattern a path, which then need not be carried along.
fn count_rows(pipeline: &mut Pipeline, rules: &Rules) {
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
                    if !call.distinct && !call.arguments.is_empty() && counts_rows(call, &found) {
                        rules.note(Rule::CountStar);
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
