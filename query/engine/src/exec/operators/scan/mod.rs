//! Sources of nodes: scans, and ids. What is computed for them may fail as for a [seek](seek).

mod block_aggregation;
pub(crate) mod block_filters;
pub(crate) mod composite_seek;
pub(crate) mod count_store;
mod id_range;
pub(crate) mod materialized;
mod min_max;
pub(crate) mod node_filters;
mod ordered_index;
mod pushdown;
pub(crate) mod relationships;
mod runtime_lookup;
pub(crate) mod seek;
mod seek_early_stop;

use std::borrow::Cow;
use std::sync::Arc;

use retrograph_graph::ids::{LabelId, NodeId};
use retrograph_graph::value::Value;
use retrograph_graph::{GraphRead, ScanCursor};

use self::block_filters::Filters;
use self::pushdown::Pushdown;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::live_slots::Live;
use crate::exec::morsels::Part;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::{Added, RowExpander};
use crate::exec::vector::Vector;
use crate::exec::{memoize, morsels};
use crate::functions::internal::names_of;
use crate::plan::expression::LabelToken;
use crate::plan::operator::Ids;
use crate::plan::{Expression, Slot};

/// Draws pages of nodes from `page` and adds them to the expander as rows that extend `row`;
/// a page that says false is the end.
pub(super) fn draw_nodes(
    expander: &mut RowExpander<'_>,
    row: u32,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
    mut page: impl FnMut(
        &GraphRead,
        &mut ScanCursor,
        usize,
        &mut Vec<NodeId>,
    ) -> Result<bool, QueryError>,
) -> Result<Flow, QueryError> {
    let mut cursor = ScanCursor::default();
    loop {
        if !draw_page(expander, row, &mut cursor, context, &mut page)? {
            return Ok(Flow::More);
        }
        if expander.flush_full(context, rest)? == Flow::Stop {
            return Ok(Flow::Stop);
        }
        if cursor.is_done() {
            return Ok(Flow::More);
        }
    }
}

fn draw_every_node(
    expander: &mut RowExpander<'_>,
    row: u32,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    draw_nodes(expander, row, context, rest, |read, cursor, limit, ids| {
        read.scan_nodes(cursor, limit, ids)?;
        Ok(true)
    })
}

/// Draws one page; false if `page` says that it is the end.
fn draw_page(
    expander: &mut RowExpander<'_>,
    row: u32,
    cursor: &mut ScanCursor,
    context: &mut Context<'_>,
    page: impl FnOnce(&GraphRead, &mut ScanCursor, usize, &mut Vec<NodeId>) -> Result<bool, QueryError>,
) -> Result<bool, QueryError> {
    let wanted = expander.wanted();
    let Some(Added::Nodes(_, ids)) = expander.added.first_mut() else {
        return Ok(false);
    };
    if !page(context.read(), cursor, wanted, ids)? {
        return Ok(false);
    }
    let drawn = ids.len() - expander.origins.len();
    expander.origins.resize(ids.len(), row);
    context.tick(drawn)?;
    Ok(true)
}

/// Draws one page of the nodes of a label, or of all.
fn draw_page_of(
    label: Option<LabelId>,
    expander: &mut RowExpander<'_>,
    row: u32,
    cursor: &mut ScanCursor,
    context: &mut Context<'_>,
) -> Result<(), QueryError> {
    draw_page(
        expander,
        row,
        cursor,
        context,
        |read, cursor, limit, ids| {
            match label {
                Some(label) => read.scan_label(label, cursor, limit, ids)?,
                None => read.scan_nodes(cursor, limit, ids)?,
            }
            Ok(true)
        },
    )?;
    Ok(())
}

/// Draws the nodes of a label.
pub(super) fn draw_label(
    expander: &mut RowExpander<'_>,
    row: u32,
    node: Slot,
    label: LabelId,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let whole = &mut Part::whole();
    draw_part((expander, row), node, Some(label), whole, context, rest)
}

/// Draws a part of the nodes of a label, or of all: ranges of them where they lie without gaps, else pages.
fn draw_part(
    (expander, row): (&mut RowExpander<'_>, u32),
    node: Slot,
    label: Option<LabelId>,
    part: &mut Part<'_>,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let mut pushdown = Pushdown::on(node);
    let mut flow = Flow::More;
    while flow == Flow::More && part.goes_on() {
        let is_first = pushdown.beats_ranges();
        if is_first
            && let Some(pushed) = pushdown.nodes(label, (expander, row), part, context, rest)?
        {
            flow = pushed;
            continue;
        }
        if let Some(label) = label {
            let (read, wanted) = (context.read(), expander.wanted());
            if expander.origins.is_empty()
                && let Some(run) = read.scan_label_run(label, &mut part.cursor, wanted)
            {
                if part.claim().is_none() {
                    context.tick(usize::try_from(run.end - run.start).unwrap_or(usize::MAX))?;
                    flow = expander.push_range(row as usize, node, run, context, rest)?;
                }
                continue;
            }
        }
        if !is_first
            && let Some(pushed) = pushdown.nodes(label, (expander, row), part, context, rest)?
        {
            flow = pushed;
            continue;
        }
        draw_page_of(label, expander, row, &mut part.cursor, context)?;
        if let (Some(end), [Added::Nodes(_, ids)]) = (part.claim(), &mut expander.added[..]) {
            ids.truncate(ids.partition_point(|id| id.0 < end));
            expander.origins.truncate(ids.len());
        }
        flow = expander.flush_full(context, rest)?;
    }
    Ok(flow)
}

/// What a seek computes; none if a value was wrong.
pub(crate) fn known<T>(computed: Result<T, QueryError>) -> Result<Option<T>, QueryError> {
    match computed {
        Ok(value) => Ok(Some(value)),
        Err(QueryError::Runtime(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

/// The values of an expression for the rows of a batch.
pub(super) enum Computed {
    All(Vector),
    /// None where a value was wrong.
    Each(Vec<Option<Value>>),
}

impl Computed {
    pub(crate) fn of(
        expression: &Expression,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Self, QueryError> {
        if let Some(all) = known(eval(expression, batch, context).map(Cow::into_owned))? {
            return Ok(Self::All(all));
        }
        let mut each = Vec::with_capacity(batch.rows);
        for (_, row) in (0..batch.rows).zip(0u32..) {
            let one = batch.gather_all(&[row]);
            let value = eval(expression, &one, context).map(|vector| vector.get(0));
            each.push(known(value)?);
        }
        Ok(Self::Each(each))
    }

    /// The value for a row; none if one was wrong.
    pub(crate) fn get(&self, row: usize) -> Option<Value> {
        match self {
            Self::All(vector) => Some(vector.get(row)),
            Self::Each(values) => values[row].clone(),
        }
    }
}

pub(super) fn node_expander<'b>(
    node: Slot,
    batch: &'b Batch,
    live: &'b Live,
    context: &Context<'_>,
) -> RowExpander<'b> {
    RowExpander::new(
        batch,
        live,
        context.view,
        vec![Added::Nodes(node, Vec::new())],
    )
}

/// Every node, or every node with a label.
pub(crate) fn nodes(
    node: Slot,
    label: Option<&LabelToken>,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let label: Option<LabelId> = match label {
        None => None,
        Some(label) => match context.label(label) {
            Some(label) => Some(label),
            None => return Ok(Flow::More),
        },
    };
    if let (Some(label), 1) = (label, batch.rows)
        && let Some(found) = min_max::nodes(node, label, rest.steps(), context)?
    {
        let mut expander = node_expander(node, batch, live, context);
        found.into_iter().for_each(|id| expander.add_node(0, id));
        return expander.flush(context, rest);
    }
    runtime_lookup::scan(&NodeScan { node, label, live }, batch, context, rest)
}

/// A scan of the nodes of a label, or of all.
pub(crate) struct NodeScan<'p> {
    pub(crate) node: Slot,
    pub(crate) label: Option<LabelId>,
    pub(crate) live: &'p Live,
}

impl NodeScan<'_> {
    /// Pushes on each row with each node.
    pub(crate) fn draw(
        &self,
        batch: &Batch,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let Self { node, label, live } = *self;
        if batch.rows == 1 {
            let top = GraphRead::node_ids_end;
            let own = [node];
            let ids = id_range::range(rest.steps(), &Filters::for_row(node, batch, &own), context)?;
            if let Some(label) = label.filter(|_| ids == (0..u64::MAX))
                && ordered_index::draw((node, label), batch, live, context, rest)?
            {
                return Ok(Flow::More);
            }
            return morsels::scan((ids, top), context, rest, &|part, context, rest| {
                let mut expander = node_expander(node, batch, live, context).before(rest.steps());
                match draw_part((&mut expander, 0), node, label, part, context, rest)? {
                    Flow::More => expander.flush(context, rest),
                    Flow::Stop => Ok(Flow::Stop),
                }
            });
        }
        memoize::scan::run(self, batch, context, rest)
    }

    /// Scans once for each row.
    pub(crate) fn draw_for_each(
        &self,
        batch: &Batch,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let mut expander = node_expander(self.node, batch, self.live, context);
        for (_, row) in (0..batch.rows).zip(0u32..) {
            let whole = &mut Part::whole();
            if draw_part(
                (&mut expander, row),
                self.node,
                self.label,
                whole,
                context,
                rest,
            )? == Flow::Stop
            {
                return Ok(Flow::Stop);
            }
        }
        expander.flush(context, rest)
    }
}

/// The nodes with labels by computed names, for each row.
pub(crate) fn labelled(
    node: Slot,
    names: &Expression,
    any: bool,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let names = Computed::of(names, batch, context)?;
    let mut expander = node_expander(node, batch, live, context);
    for (row, number) in (0..batch.rows).zip(0u32..) {
        let flow = match names.get(row) {
            // Whether a node has a label without a name is unknown.
            Some(Value::Null) => Flow::More,
            names => match names
                .map(|names| known(names_of(&names)))
                .transpose()?
                .flatten()
            {
                Some(names) if names.len() == 1 => match (
                    expander.flush(context, rest)?,
                    context.read().catalog().label(&names[0]),
                ) {
                    (Flow::More, label @ Some(_)) => {
                        let scan = NodeScan { node, label, live };
                        runtime_lookup::scan_or_look_up(
                            &scan,
                            &batch.gather_all(&[number]),
                            context,
                            rest,
                        )?
                    }
                    (flow, _) => flow,
                },
                Some(names) => {
                    draw_labels(&mut expander, number, node, &names, any, context, rest)?
                }
                None => draw_every_node(&mut expander, number, context, rest)?,
            },
        };
        if flow == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    expander.flush(context, rest)
}

/// Draws the nodes that have any of some labels, or the first of them if all are wanted.
fn draw_labels(
    expander: &mut RowExpander<'_>,
    row: u32,
    node: Slot,
    names: &[Arc<str>],
    any: bool,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    if !any && names.is_empty() {
        // Every node has all of no labels.
        return draw_every_node(expander, row, context, rest);
    }
    let wanted = if any { names.len() } else { 1 };
    let mut labels: Vec<LabelId> = Vec::new();
    for name in &names[..wanted] {
        let label = context.read().catalog().label(name);
        labels.extend(label.filter(|label| !labels.contains(label)));
    }
    if let [label] = labels[..] {
        return draw_label(expander, row, node, label, context, rest);
    }
    for (place, label) in labels.iter().enumerate() {
        // A node that has an earlier label too has been found by it.
        let flow = draw_nodes(expander, row, context, rest, |read, cursor, limit, ids| {
            let mut page = Vec::new();
            read.scan_label(*label, cursor, limit, &mut page)?;
            for id in page {
                let mut is_found = false;
                for earlier in &labels[..place] {
                    is_found = is_found || read.has_label(id, *earlier)?;
                }
                if !is_found {
                    ids.push(id);
                }
            }
            Ok(true)
        })?;
        if flow == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    Ok(Flow::More)
}

/// The nodes with these ids.
pub(crate) fn by_id(
    node: Slot,
    ids: &Ids,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let values = Computed::of(&ids.value, batch, context)?;
    let mut expander = node_expander(node, batch, live, context);
    for (row, number) in (0..batch.rows).zip(0u32..) {
        let Some(wanted) = wanted_ids(ids, values.get(row), node_id) else {
            if draw_every_node(&mut expander, number, context, rest)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
            continue;
        };
        for id in wanted {
            if !context.read().node_exists(id)? {
                continue;
            }
            expander.add_node(number, id);
            if expander.flush_full(context, rest)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
    }
    expander.flush(context, rest)
}

/// The ids in what was computed for a row, ascending. None if the predicate fails on it, and is to be asked as in a scan.
pub(super) fn wanted_ids<Id: Ord>(
    ids: &Ids,
    computed: Option<Value>,
    id_of: fn(&Value) -> Option<Id>,
) -> Option<Vec<Id>> {
    let mut wanted = match computed? {
        Value::List(items) => items.iter().filter_map(id_of).collect(),
        value if ids.is_list && !value.is_null() => return None,
        value => Vec::from_iter(id_of(&value)),
    };
    wanted.sort_unstable();
    wanted.dedup();
    Some(wanted)
}

/// Reads an id, given as a number or, with this prefix, as text.
pub(super) fn id_in(value: &Value, prefix: &str) -> Option<u64> {
    match value {
        Value::Int(id) => u64::try_from(*id).ok(),
        Value::Float(id) => {
            let whole = *id as u64;
            (*id >= 0.0 && whole as f64 == *id).then_some(whole)
        }
        Value::String(text) => text.strip_prefix(prefix)?.parse().ok(),
        _ => None,
    }
}

pub(super) fn node_id(value: &Value) -> Option<NodeId> {
    match value {
        Value::Node(node) => Some(node.id),
        id => id_in(id, "n:").map(NodeId),
    }
}
