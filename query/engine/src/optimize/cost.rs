//! Estimates: how many rows a step makes of one.
//!
//! All from counts of labels, types and distinct index values; properties are taken to be
//! independent. Wrong estimates cost time, never rows.

use retrograph_graph::ASSUMED_NODES_OF_LABEL;
use retrograph_graph::ids::Direction;

use super::query_graph::Length;
use crate::plan::expression::{Comparison, Expression, LabelToken, StringTest, TypeToken};
use crate::plan::path_program::{Hop, PathProgram, Select};
use crate::plan::schema::{ASSUMED_RELATIONSHIPS_OF_TYPE, Schema};
use crate::plan::slots::SlotSet;
use crate::plan::visit::children;

/// A scan is taken to cost at least this, though it may find nothing now: plans are kept while the
/// graph grows, and a seek that would have been as good then is better later.
pub const SCAN_COST_MIN: f64 = 100.0;
/// What it costs to test a label of a node, or to read a property of elements that come in the order of their ids,
/// in rows walked.
pub const TEST_COST: f64 = 0.25;
/// What it costs to read a property of elements that lie anywhere.
pub const SCATTERED_COST: f64 = 2.0;
/// Of the nodes that a walk reaches, the part that a label keeps at least. The ends of relationships go together: few of all
/// that are located somewhere may be in a city, and yet all people.
pub const LABEL_KEEPS_MIN: f64 = 0.1;
/// Of rows that a predicate of unknown selectivity sees, the part that it keeps.
const UNKNOWN_KEEPS: f64 = 0.5;
/// The same for equality with a value.
const EQUALITY_KEEPS: f64 = 0.1;
/// The same for an inequality or a prefix.
const RANGE_KEEPS: f64 = 0.3;
/// Lengths beyond which a pattern without an upper bound is not estimated.
pub const DEPTH_ESTIMATED_MAX: u32 = 6;

/// The number of nodes, at least one.
pub fn nodes(schema: &dyn Schema) -> f64 {
    (schema.nodes(None) as f64).max(1.0)
}

/// The number of nodes with a label; none for a label that is known not to exist.
pub fn nodes_with(schema: &dyn Schema, label: &LabelToken) -> f64 {
    let unknown = if schema.is_restricted() {
        ASSUMED_NODES_OF_LABEL
    } else {
        0
    };
    label.id.map_or(unknown, |id| schema.nodes(Some(id))) as f64
}

/// The number of relationships of these types, all if empty.
pub fn relationships(schema: &dyn Schema, types: &[TypeToken]) -> f64 {
    if types.is_empty() {
        return schema.relationships(None) as f64;
    }
    let unknown = if schema.is_restricted() {
        ASSUMED_RELATIONSHIPS_OF_TYPE
    } else {
        0
    };
    let count = |token: &TypeToken| {
        token
            .id
            .map_or(unknown, |id| schema.relationships(Some(id)))
    };
    types.iter().map(count).sum::<u64>() as f64
}

/// The part of all nodes that have a label.
pub fn label_keeps(schema: &dyn Schema, label: &LabelToken) -> f64 {
    (nodes_with(schema, label) / nodes(schema)).min(1.0)
}

/// The part of the relationships of a type that have a node with a label at an end, which is where they start if
/// `is_start` (none for either end); of all nodes if no more is known.
pub fn end_keeps(
    schema: &dyn Schema,
    types: &[TypeToken],
    is_start: Option<bool>,
    label: &LabelToken,
) -> f64 {
    let share = match (types, label.id) {
        ([one], Some(label)) => one.id.and_then(|of| match is_start {
            Some(is_start) => schema.end_share(of, label, is_start),
            None => {
                let [start, end] =
                    [true, false].map(|is_start| schema.end_share(of, label, is_start));
                Some((start? + end?) / 2.0)
            }
        }),
        _ => None,
    };
    share.unwrap_or_else(|| label_keeps(schema, label))
}

/// The part of rows that a predicate keeps.
pub fn keeps(predicate: &Expression) -> f64 {
    match predicate {
        Expression::Compare(Comparison::Equal, ..) => EQUALITY_KEEPS,
        Expression::Compare(Comparison::NotEqual, ..) => 1.0 - EQUALITY_KEEPS,
        Expression::Compare(..) => RANGE_KEEPS,
        Expression::StringTest(StringTest::StartsWith, ..) => RANGE_KEEPS,
        Expression::In(_, list) => match &**list {
            Expression::List(items) => (items.len() as f64 * EQUALITY_KEEPS).min(UNKNOWN_KEEPS),
            _ => RANGE_KEEPS,
        },
        Expression::And(parts) => parts.iter().map(keeps).product(),
        Expression::Not(part) => 1.0 - keeps(part),
        Expression::IsNotNull(_) => 1.0 - EQUALITY_KEEPS,
        Expression::IsNull(_) => EQUALITY_KEEPS,
        _ => UNKNOWN_KEEPS,
    }
}

/// What it costs to read the properties that a predicate needs of one row, given which elements come in the order
/// of their ids.
pub fn reads(predicate: &Expression, ordered: &SlotSet) -> f64 {
    let own = match predicate {
        Expression::Property(of, _) => match &**of {
            Expression::Slot(slot) if ordered.contains(slot) => TEST_COST,
            _ => SCATTERED_COST,
        },
        _ => 0.0,
    };
    let mut sum = own;
    children(predicate, &mut |part| sum += reads(part, ordered));
    sum
}

/// About how many nodes there are at which relationships of these types start, or else end; either for none.
pub fn end_nodes(schema: &dyn Schema, types: &[TypeToken], is_start: Option<bool>) -> f64 {
    let asked = |end: &bool| is_start.is_none_or(|is_start| is_start == *end);
    let of_types = types.iter().filter_map(|token| token.id);
    let counts = of_types.flat_map(|id| {
        let ends = [true, false].into_iter().filter(asked);
        ends.map(move |end| schema.end_nodes(id, end))
    });
    let counts = counts.map(|count| count.map_or_else(|| nodes(schema), |count| count as f64));
    let most = counts.fold(0.0, f64::max);
    if most > 0.0 { most } else { nodes(schema) }
}

/// How many relationships of these types a node has that can have them: at its start, at its end, or at either for none.
pub fn degree(schema: &dyn Schema, types: &[TypeToken], is_start: Option<bool>) -> f64 {
    let ways = if is_start.is_some() { 1.0 } else { 2.0 };
    if types.is_empty() {
        return ways * relationships(schema, types) / nodes(schema);
    }
    let of_one = |token| {
        let token = std::slice::from_ref(token);
        ways * relationships(schema, token) / end_nodes(schema, token, is_start)
    };
    types.iter().map(of_one).sum()
}

/// How many rows one row becomes when it walks a part of a pattern to a node not yet bound, from the start of its
/// relationships or else from the end.
pub fn fan_out(
    schema: &dyn Schema,
    types: &[TypeToken],
    is_start: Option<bool>,
    length: Length,
) -> f64 {
    let forth = degree(schema, types, is_start);
    match length {
        Length::One => forth,
        Length::Shortest { .. } | Length::Program => 1.0,
        Length::Variable { min, max } => {
            let back = || degree(schema, types, is_start.map(|is_start| !is_start));
            repeated(forth, back, (min, max))
        }
    }
}

/// How many rows one row becomes when a step is repeated that makes `forth` rows of one, and `back` the other way.
///
/// There are as many walks from either end, so both multiply alike behind their first step: by the lesser of the two, as no more
/// nodes can lead on than the smaller side has. A folder has many files, but only one folder above it, and most files end a walk.
pub fn repeated(forth: f64, back: impl FnOnce() -> f64, (min, max): (u32, Option<u32>)) -> f64 {
    let max = max
        .unwrap_or(u32::MAX)
        .min(min.saturating_add(DEPTH_ESTIMATED_MAX));
    let onward = forth.min(back());
    let of_length = |steps: u32| match steps.min(DEPTH_ESTIMATED_MAX * 2) as i32 {
        steps @ 1.. if onward < forth => forth * onward.powi(steps - 1),
        steps => forth.powi(steps),
    };
    (min..=max).map(of_length).sum::<f64>().min(1e12)
}

/// How many matches of a path program one row is estimated to find, from the first node or else from the last.
pub fn program_fan_out(program: &PathProgram, schema: &dyn Schema, is_reversed: bool) -> f64 {
    let mut found = 1.0;
    for segment in &program.segments {
        let kept: f64 = segment.tests.iter().map(keeps).product();
        let once = |is_reversed: bool| {
            let of_hop = |hop: &Hop| {
                let leaves = |way| (way == Direction::Outgoing) != is_reversed;
                degree(schema, &hop.types, hop.direction.map(leaves))
            };
            segment.hops.iter().map(of_hop).product::<f64>() * kept
        };
        let repeat = segment.repeat.unwrap_or((1, Some(1)));
        found *= repeated(once(is_reversed), || once(!is_reversed), repeat);
    }
    match program.select {
        Select::All => found.min(1e12),
        Select::Paths(count) | Select::Groups(count) => found.min(nodes(schema) * count as f64),
    }
}
