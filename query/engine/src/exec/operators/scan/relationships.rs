//! Sources of relationships: all of some types, and those with given ids.

use retrograph_graph::ids::{NodeId, RelationshipId, TypeId};
use retrograph_graph::value::Value;
use retrograph_graph::{GraphRead, ScanCursor};

use super::block_filters::{Filters, leading};
use super::pushdown::Pushdown;
use super::{Computed, id_in, id_range, wanted_ids};
use crate::base::error::QueryError;
use crate::exec::batch::{All, Batch};
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::morsels;
use crate::exec::morsels::Part;
use crate::exec::operators::expand::type_narrowing::narrowed;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::{Added, RowExpander};
use crate::plan::expression::TypeToken;
use crate::plan::operator::Ids;
use crate::plan::{Slot, Step};

/// Where the relationships of a scan go.
pub(crate) struct RelationshipScan {
    pub(crate) relationship: Slot,
    pub(crate) start: Slot,
    pub(crate) end: Slot,
    pub(crate) is_directed: bool,
}

impl RelationshipScan {
    const fn slots(&self) -> [Slot; 3] {
        [self.relationship, self.start, self.end]
    }
}

/// Every relationship of these types.
pub(crate) fn relationships(
    scan: &RelationshipScan,
    types: &[TypeToken],
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let Some(types): Option<Vec<TypeId>> = context.types(types) else {
        return Ok(Flow::More);
    };
    let rows = Rows {
        scan,
        types: &types,
        batch,
        live,
    };
    if batch.rows > 1 {
        return rows.draw(&mut Part::whole(), context, rest);
    }
    let top = GraphRead::relationship_ids_end;
    let own = scan.slots();
    let relationship = Filters::for_row(scan.relationship, batch, &own);
    let ids = id_range::range(rest.steps(), &relationship, context)?;
    morsels::scan((ids, top), context, rest, &|part, context, rest| {
        rows.draw(part, context, rest)
    })
}

/// A scan for the rows of a batch.
struct Rows<'r> {
    scan: &'r RelationshipScan,
    types: &'r [TypeId],
    batch: &'r Batch,
    live: &'r Live,
}

impl Rows<'_> {
    /// The types that the filters among some steps leave to a row.
    fn types_of(
        &self,
        row: u32,
        steps: &[Step],
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<TypeId>>, QueryError> {
        let (row, own) = (self.batch.row(row as usize, &All), self.scan.slots());
        let relationship = Filters::for_row(self.scan.relationship, &row, &own);
        narrowed(
            Some(self.types.to_vec()),
            leading(steps),
            &relationship,
            context,
        )
    }

    /// Draws a part of the relationships for the first row, and all for each other one.
    fn draw(
        &self,
        part: &mut Part<'_>,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let scan = self.scan;
        let is_live = |slot: Slot| self.live.contains(&slot);
        let mut added = Vec::with_capacity(3);
        if is_live(scan.relationship) {
            added.push(Added::Relationships(scan.relationship, Vec::new()));
        }
        for end in [scan.start, scan.end] {
            if is_live(end) {
                added.push(Added::Nodes(end, Vec::new()));
            }
        }
        let needs_ends = !scan.is_directed || is_live(scan.start) || is_live(scan.end);
        let mut expander =
            RowExpander::new(self.batch, self.live, context.view, added).before(rest.steps());
        let (mut ids, mut starts, mut ends) = (Vec::new(), Vec::new(), Vec::new());
        let mut pushdown = Pushdown::on(scan.relationship);
        for (_, row) in (0..self.batch.rows).zip(0u32..) {
            if row > 0 {
                *part = Part::whole();
            }
            let Some(types) = &self.types_of(row, rest.steps(), context)? else {
                part.skip();
                continue;
            };
            while part.goes_on() {
                if scan.is_directed {
                    match pushdown.relationships(
                        (scan, types),
                        (&expander, row),
                        part,
                        context,
                        rest,
                    )? {
                        Some(Flow::More) => continue,
                        Some(Flow::Stop) => return Ok(Flow::Stop),
                        None => {}
                    }
                }
                ids.clear();
                starts.clear();
                ends.clear();
                let both = needs_ends.then_some([&mut starts, &mut ends]);
                let (read, limit) = (context.read(), expander.wanted());
                read.scan_relationship_columns(types, &mut part.cursor, limit, &mut ids, both)?;
                if let Some(end) = part.claim() {
                    ids.truncate(ids.partition_point(|id| id.0 < end));
                    starts.truncate(ids.len());
                    ends.truncate(ids.len());
                }
                if !scan.is_directed {
                    add_other_way(&mut ids, &mut starts, &mut ends);
                }
                context.tick(ids.len())?;
                let rows = expander.origins.len() + ids.len();
                expander.origins.resize(rows, row);
                for added in &mut expander.added {
                    match added {
                        Added::Relationships(_, found) => found.extend_from_slice(&ids),
                        Added::Nodes(slot, found) => found.extend_from_slice(match *slot {
                            slot if slot == scan.start => &starts,
                            _ => &ends,
                        }),
                        Added::Trails(..) | Added::Values(..) => {}
                    }
                }
                if expander.flush_full(context, rest)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
        }
        expander.flush(context, rest)
    }
}

/// Has each relationship stand twice, once each way, but for those from a node to itself.
fn add_other_way(ids: &mut Vec<RelationshipId>, starts: &mut Vec<NodeId>, ends: &mut Vec<NodeId>) {
    let given = std::mem::take(ids).into_iter();
    let given = given.zip(std::mem::take(starts)).zip(std::mem::take(ends));
    for ((id, start), end) in given {
        let ways = [(start, end), (end, start)];
        for &(start, end) in &ways[..1 + usize::from(start != end)] {
            ids.push(id);
            starts.push(start);
            ends.push(end);
        }
    }
}

/// The relationships with these ids.
pub(crate) fn relationships_by_id(
    scan: &RelationshipScan,
    ids: &Ids,
    types: &[TypeToken],
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let Some(types): Option<Vec<TypeId>> = context.types(types) else {
        return Ok(Flow::More);
    };
    let values = Computed::of(&ids.value, batch, context)?;
    let added = vec![
        Added::Relationships(scan.relationship, Vec::new()),
        Added::Nodes(scan.start, Vec::new()),
        Added::Nodes(scan.end, Vec::new()),
    ];
    let mut expander = RowExpander::new(batch, live, context.view, added);
    for (row, number) in (0..batch.rows).zip(0u32..) {
        let Some(wanted) = wanted_ids(ids, values.get(row), relationship_id) else {
            if draw_relationships(
                &mut expander,
                number,
                &types,
                scan.is_directed,
                context,
                rest,
            )? == Flow::Stop
            {
                return Ok(Flow::Stop);
            }
            continue;
        };
        for id in wanted {
            let Some((type_id, start, end)) = context.read().ends(id)? else {
                continue;
            };
            // One that holds at other times only has ends, too.
            let is_of_type = types.is_empty() || types.contains(&type_id);
            if !is_of_type || !context.read().relationship_exists(id)? {
                continue;
            }
            expander.add_relationship(number, id, [start, end], scan.is_directed);
            context.tick(1)?;
            if expander.flush_full(context, rest)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
    }
    expander.flush(context, rest)
}

pub(crate) fn relationship_id(value: &Value) -> Option<RelationshipId> {
    match value {
        Value::Relationship(relationship) => Some(relationship.id),
        id => id_in(id, "r:").map(RelationshipId),
    }
}

/// Draws the relationships of these types, all if there are none, into an expander of relationships and ends.
pub(super) fn draw_relationships(
    expander: &mut RowExpander<'_>,
    row: u32,
    types: &[TypeId],
    is_directed: bool,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let mut cursor = ScanCursor::default();
    while !cursor.is_done() {
        let limit = expander.wanted();
        let mut found = 0;
        let read = context.read();
        read.visit_relationships(types, &mut cursor, limit, |(id, _, start, end)| {
            found += 1;
            expander.add_relationship(row, id, [start, end], is_directed);
        })?;
        context.tick(found)?;
        if expander.flush_full(context, rest)? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    Ok(Flow::More)
}
