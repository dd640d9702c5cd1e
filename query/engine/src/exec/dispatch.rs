//! What each operator does with a batch: the small ones stand here, the others in modules of their own.

use std::borrow::Cow;

use super::batch::Batch;
use super::context::Context;
use super::expressions::kernels::Selected;
use super::expressions::{elements, eval, kernels};
use super::operators::aggregate::OrderedStep;
use super::operators::expand::{bound_relationships, count_matches, degree, intersection};
use super::operators::join::optional_factorization;
use super::operators::path::{quantified, shortest, variable_length};
use super::operators::scan::relationships::RelationshipScan;
use super::operators::scan::{composite_seek, count_store, relationships, seek};
use super::operators::subquery::apply;
use super::operators::temporal::time_range;
use super::operators::write::{create, foreach, merge, schema, schema_errors};
use super::operators::{expand, load_csv, scan, unwind, write};
use super::pipeline::{Flow, Kind, Rest, State, row_count};
use super::vector::Vector;
use crate::base::error::QueryError;
use crate::base::materialized::VIEW_SCAN;
use crate::plan::{Operator, Step};

/// Lets a step do for one half of a batch after the other what failed for the whole of it. The error is raised by the
/// row that it belongs to, when the rows before have gone on.
fn in_parts(
    error: QueryError,
    step: &Step,
    state: &mut State,
    context: &mut Context<'_>,
    batch: &Batch,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let may_fit = batch.rows > 1 && super::expressions::size_limit::are_too_large(&error);
    if !may_fit && !matches!(error, QueryError::Runtime(_)) {
        return Err(error);
    }
    if batch.rows < 2 {
        let is_dropped = context.drops_failing_rows && matches!(step.operator, Operator::Filter(_));
        return if is_dropped {
            Ok(Flow::More)
        } else {
            Err(error)
        };
    }
    let rows = super::batch::all_rows(batch.rows);
    let (first, second) = rows.split_at(batch.rows / 2);
    for part in [first, second] {
        if operate(step, state, context, batch.gather_all(part), rest)? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    Ok(Flow::More)
}

/// Has a step do its work for a batch, and push on what comes of it.
pub(super) fn operate(
    step: &Step,
    state: &mut State,
    context: &mut Context<'_>,
    mut batch: Batch,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let State { live, kind, .. } = state;
    match &step.operator {
        Operator::Unit | Operator::Argument | Operator::Input => rest.push(context, batch),
        Operator::ScanNodes { node, label } => {
            scan::nodes(*node, label.as_ref(), &batch, live, context, rest)
        }
        Operator::SeekNodes {
            node,
            index,
            seek,
            label,
            key,
        } => {
            let sought = seek::Sought {
                node: *node,
                index: *index,
                label,
                key,
            };
            seek::seek(&sought, seek, &batch, live, context, rest)
        }
        Operator::SeekRows(seek) => composite_seek::seek(seek, &batch, live, context, rest),
        Operator::ScanLabels { node, names, any } => {
            scan::labelled(*node, names, *any, &batch, live, context, rest)
        }
        Operator::SeekNodeIds { node, ids } => scan::by_id(*node, ids, &batch, live, context, rest),
        Operator::CountStore { slot, count } => {
            let batch = count_store::counted(count, *slot, batch, context)?;
            rest.push(context, batch)
        }
        Operator::ScanRelationships {
            relationship,
            start,
            end,
            types,
            directed,
        } => {
            let scan = RelationshipScan {
                relationship: *relationship,
                start: *start,
                end: *end,
                is_directed: *directed,
            };
            relationships::relationships(&scan, types, &batch, live, context, rest)
        }
        Operator::SeekRelationshipIds {
            ids,
            relationship,
            start,
            end,
            types,
            directed,
        } => {
            let scan = RelationshipScan {
                relationship: *relationship,
                start: *start,
                end: *end,
                is_directed: *directed,
            };
            relationships::relationships_by_id(&scan, ids, types, &batch, live, context, rest)
        }
        Operator::Degree {
            walk,
            labels,
            used,
            slot,
            keeps_all,
        } => {
            let mut degrees = degree::degrees(walk, labels, &batch, context)?;
            for used in used {
                degree::take_off(&mut degrees, *used, (walk, labels), &batch, context)?;
            }
            if !keeps_all {
                batch = degree::without_zeros(&mut degrees, batch, live);
            }
            batch.retain(live);
            batch.set(*slot, Vector::ints(degrees));
            rest.push(context, batch)
        }
        Operator::CountMatches(count) => {
            let Kind::Nested { inner: states, .. } = kind else {
                return Ok(Flow::More);
            };
            let mut counts = count_matches::counts(count, states, &batch, context)?;
            batch = degree::without_zeros(&mut counts, batch, live);
            batch.retain(live);
            batch.set(count.slot, Vector::ints(counts));
            rest.push(context, batch)
        }
        Operator::Expand { .. } | Operator::Filter(_) if state.is_passed => {
            rest.push(context, batch)
        }
        Operator::Expand { walk, relationship } => {
            match intersection::Cycle::closed_after(step, rest.steps(), &batch, context) {
                Some(cycle) => cycle.close(&batch, live, context, rest),
                None => expand::expand(walk, *relationship, &batch, live, context, rest),
            }
        }
        Operator::ExpandVariable {
            walk,
            relationships,
            reversed,
            min,
            max,
            each,
            ends_only,
        } => {
            let range = variable_length::Range {
                min: *min,
                max: max.unwrap_or(u32::MAX),
            };
            let trails = variable_length::Trails {
                walk,
                relationships: *relationships,
                is_reversed: *reversed,
                range,
                each,
                only_ends: *ends_only,
            };
            variable_length::expand(&trails, &batch, live, context, rest)
        }
        Operator::BindEnds {
            relationship,
            walk,
            from_bound,
        } => bound_relationships::bind_ends(
            *relationship,
            walk,
            *from_bound,
            &batch,
            live,
            context,
            rest,
        ),
        Operator::BindWalk {
            relationships,
            walk,
            min,
            max,
        } => {
            let range = variable_length::Range {
                min: *min,
                max: max.unwrap_or(u32::MAX),
            };
            bound_relationships::bind_walk(*relationships, walk, range, &batch, live, context, rest)
        }
        Operator::ShortestPath {
            walk,
            relationships,
            min,
            max,
            all,
            each,
            whole,
            shares_ends,
        } => {
            let search = shortest::Search {
                shares_ends: *shares_ends,
                walk,
                relationships: *relationships,
                range: variable_length::Range {
                    min: *min,
                    max: max.unwrap_or(u32::MAX),
                },
                wants_all: *all,
                each,
                whole: whole.as_deref(),
            };
            shortest::search(&search, &batch, live, context, rest)
        }
        Operator::ExpandPath {
            walk,
            program,
            relationships,
            reversed,
            ends_only,
        } => {
            let paths = quantified::Paths {
                only_ends: *ends_only,
                walk,
                program,
                relationships: *relationships,
                is_reversed: *reversed,
            };
            quantified::expand(&paths, &batch, live, context, rest)
        }
        Operator::VersionRange(range) => time_range::range(range, batch, context, rest),
        Operator::Stating(stated) => super::operators::temporal::valid_period::state(
            stated.as_deref(),
            batch,
            live,
            context,
            rest,
        ),
        Operator::MatchVersions(pattern) => time_range::find(pattern, &batch, live, context, rest),
        Operator::Filter(predicate) => {
            let keep = match eval(predicate, &batch, context) {
                Ok(keep) => keep,
                Err(error) => return in_parts(error, step, state, context, &batch, rest),
            };
            if live.is_empty()
                && batch.tags.is_none()
                && let Some(rows) = kernels::count_selected(&keep)
            {
                return rest.push(context, Batch::of_rows(rows));
            }
            match kernels::selected(&keep, batch.rows) {
                Ok(Selected::All) => rest.push(context, batch),
                Ok(Selected::Some(kept)) if kept.is_empty() => Ok(Flow::More),
                Ok(Selected::Some(kept)) => rest.push(context, batch.gather(&kept, live)),
                Err(error) => in_parts(error, step, state, context, &batch, rest),
            }
        }
        Operator::Project(parts) => {
            if batch.rows == 1 {
                for (_, later) in parts.iter().skip(1) {
                    elements::prefetch(later, &batch, context);
                }
            }
            for (slot, expression) in parts {
                match eval(expression, &batch, context).map(Cow::into_owned) {
                    Ok(vector) => batch.set(*slot, vector),
                    Err(error) => return in_parts(error, step, state, context, &batch, rest),
                }
            }
            batch.retain(live);
            rest.push(context, batch)
        }
        Operator::Unwind { list, item } => match unwind::items(list, &batch, context) {
            Ok(items) => unwind::unwind(&items, *item, &batch, live, context, rest),
            Err(error) => in_parts(error, step, state, context, &batch, rest),
        },
        Operator::Aggregate {
            keys,
            aggregates: calls,
            ordered,
        } => {
            context.rows_kept += batch.rows as u64;
            let Kind::Aggregate(state) = kind else {
                return Ok(Flow::More);
            };
            let Some(ordered) = *ordered else {
                return state
                    .push(keys, calls, &batch, context)
                    .map(|()| Flow::More);
            };
            let mut step = OrderedStep {
                keys,
                calls,
                ordered,
                live,
                state,
                batch: &batch,
            };
            step.run(context, rest)
        }
        Operator::Distinct { slots, ordered_by } => {
            context.rows_kept += batch.rows as u64;
            let Kind::Distinct(state) = kind else {
                return Ok(Flow::More);
            };
            let fresh = state.fresh(slots, &batch, context)?;
            if let Some(by) = ordered_by {
                state.forget_earlier_nodes(slots, *by, &batch, context)?;
            }
            match fresh {
                None => rest.push(context, batch),
                Some(kept) if kept.is_empty() => Ok(Flow::More),
                Some(kept) => rest.push(context, batch.gather(&kept, live)),
            }
        }
        Operator::Sort { keys, limit, .. } => {
            context.rows_kept += batch.rows as u64;
            if let Kind::Sort(state) = kind {
                state.push((keys, limit.as_ref()), rest.steps(), batch, live, context)?;
            }
            Ok(Flow::More)
        }
        Operator::TopFilter { key, limit } => {
            if let Kind::TopFilter(filter) = kind
                && let Some(rows) = filter.leading(key, limit, &batch, context)?
            {
                batch = batch.gather(&rows, live);
            }
            rest.push(context, batch)
        }
        Operator::Skip(count) => {
            let Kind::Skip(left) = kind else {
                return Ok(Flow::More);
            };
            let skip = match left {
                Some(left) => *left,
                None => row_count("SKIP", count, context)?,
            };
            let skipped = skip.min(batch.rows as u64);
            *left = Some(skip - skipped);
            if skipped == 0 {
                return rest.push(context, batch);
            }
            let rows = super::batch::all_rows(batch.rows);
            rest.push(context, batch.gather(&rows[skipped as usize..], live))
        }
        Operator::Limit(count) => {
            let Kind::Limit { left, draws_all } = kind else {
                return Ok(Flow::More);
            };
            let mut allowed = match left {
                Some(left) => *left,
                None => row_count("LIMIT", count, context)?,
            };
            if (batch.rows as u64) > allowed {
                batch.truncate(allowed as usize);
            }
            allowed -= batch.rows as u64;
            *left = Some(allowed);
            let flow = rest.push(context, batch)?;
            let is_done = allowed == 0 || flow == Flow::Stop;
            Ok(if is_done && !*draws_all {
                Flow::Stop
            } else {
                Flow::More
            })
        }
        Operator::Barrier { .. } => {
            if let Kind::Barrier(held) = kind {
                batch.retain(live);
                held.push(batch, context)?;
            }
            Ok(Flow::More)
        }
        Operator::Optional {
            inner,
            introduced,
            alike_in,
        } => {
            let Kind::Nested {
                inner: states,
                mode,
            } = kind
            else {
                return Ok(Flow::More);
            };
            let states = &mut states[0];
            let mut run = |batch: &Batch, context: &mut Context<'_>, rest: &mut Rest<'_>| {
                apply::optional(inner, states, *mode, introduced, batch, live, context, rest)
            };
            match alike_in {
                Some(slots) => optional_factorization::in_succession(
                    slots, introduced, &batch, live, context, rest, run,
                ),
                None => run(&batch, context, rest),
            }
        }
        Operator::MatchOnce { inner, alike_in } => {
            let Kind::MatchOnce(state) = kind else {
                return Ok(Flow::More);
            };
            state.push((inner, alike_in), batch, live, context, rest)
        }
        Operator::Apply { inner, view } => {
            let Kind::Nested {
                inner: states,
                mode,
            } = kind
            else {
                return Ok(Flow::More);
            };
            apply::apply(
                inner,
                &mut states[0],
                *mode,
                view.as_ref(),
                batch,
                live,
                context,
                rest,
            )
        }
        Operator::LoadCsv(load) => load_csv::load(load, &batch, live, context, rest),
        Operator::InTransactions(call) => {
            let Kind::Transactions(state) = kind else {
                return Ok(Flow::More);
            };
            state.push(call, &batch, live, context, rest)
        }
        Operator::Fork(_) => {
            if let Kind::Fork(state) = kind {
                state.push(batch, context)?;
            }
            Ok(Flow::More)
        }
        Operator::Union(branches) => {
            let Kind::Nested { inner: states, .. } = kind else {
                return Ok(Flow::More);
            };
            apply::union(branches, states, &batch, live, context, rest)
        }
        Operator::CallProcedure {
            procedure, yields, ..
        } if procedure.name == VIEW_SCAN => scan::materialized::scan(yields, live, context, rest),
        Operator::CallProcedure {
            procedure,
            arguments,
            yields,
            is_void,
        } => {
            let call = apply::ProcedureCall {
                procedure,
                arguments,
                yields,
                is_void: *is_void,
                clause: step.clause,
            };
            match apply::arguments(&call, &batch, context) {
                Ok(given) => apply::call_procedure(&call, &given, batch, live, context, rest),
                Err(error) => in_parts(error, step, state, context, &batch, rest),
            }
        }
        Operator::Create(creation) => {
            create::create(creation, step.clause, &mut batch, context)?;
            batch.retain(live);
            rest.push(context, batch)
        }
        Operator::Merge {
            find,
            create,
            on_match,
            on_create,
        } => {
            let Kind::Nested { inner: states, .. } = kind else {
                return Ok(Flow::More);
            };
            let merge = merge::Merge {
                find,
                create,
                on_match,
                on_create,
            };
            merge::merge(
                &merge,
                &mut states[0],
                step.clause,
                &batch,
                live,
                context,
                rest,
            )
        }
        Operator::Update(updates) => {
            write::update(updates, step.clause, &batch, context)?;
            batch.retain(live);
            rest.push(context, batch)
        }
        Operator::Delete {
            expressions,
            detach,
        } => {
            write::delete(expressions, *detach, step.clause, &batch, context)?;
            batch.retain(live);
            rest.push(context, batch)
        }
        Operator::Foreach { list, item, body } => {
            let Kind::Nested { inner: states, .. } = kind else {
                return Ok(Flow::More);
            };
            foreach::foreach(list, *item, body, &mut states[0], &batch, context)?;
            batch.retain(live);
            rest.push(context, batch)
        }
        Operator::Schema(change) => {
            schema::change(change, context)
                .map_err(|error| schema_errors::told(change, error, context.read()))?;
            rest.push(context, batch)
        }
    }
}
