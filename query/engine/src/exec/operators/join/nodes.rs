//! The join of a scan of nodes, which follows the writes of its transaction.
//!
//! Such a scan runs as usual until it has cost as much as a table of its nodes by their values would. From then on a row gets
//! the nodes that the table has for it, in the order of their ids. The filters behind the scan still judge them, so plan,
//! rows and errors are those of the scan. Where a value cannot be computed, the scan goes on. A table that has no room in memory is
//! [spilled](crate::exec::spill::table).
//!
//! Nodes that the transaction writes meanwhile are added with their new values, so MERGE is served too.

use std::collections::BTreeSet;

use retrograph_graph::ids::{LabelId, NodeId};
use retrograph_graph::{NodeWatch, ScanCursor};

use super::conditions::{Conditions, Hashes};
use super::{ROW_TICKS, in_halves, matches, merged};
use crate::base::error::QueryError;
use crate::exec::batch::{BATCH_ROWS_MAX, Batch};
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::operators::scan::node_filters::batch_of;
use crate::exec::operators::scan::{NodeScan, node_expander};
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::spill::table::{SpilledTable, TableWriter};
use crate::functions::internal::HAS_LABELS;
use crate::plan::slots::SlotSet;
use crate::plan::{Expression, Operator, Slot, Step};
use crate::rules::Rule;

/// What a hash of a node takes in a table, and while that is built.
const NODE_BYTES: usize = 40;

/// With fewer hashes, a whole batch is scanned sooner than the rows are found that go without the table.
const SMALL_HASHES: usize = 256;

/// The join of one scan.
pub(crate) struct NodeJoin {
    conditions: Conditions,
    table: Option<Table>,
    /// The ticks of the scans since there was a table.
    spent: u64,
    charged: usize,
}

struct Table {
    /// Each with the hashes of its keys.
    nodes: BTreeSet<(u64, NodeId)>,
    /// The others, if memory was short when it was built.
    spilled: Option<SpilledTable>,
    watch: NodeWatch,
    /// Whether some may be gone, or without the label.
    has_changed: bool,
}

/// Runs a scan for the rows of a batch: as a join, if it is one and that pays.
pub(crate) fn scan(
    scan: &NodeScan<'_>,
    batch: &Batch,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    if batch.width() == 0 || !context.rules.allows(Rule::NodeHashJoin) {
        return scan.draw(batch, context, rest);
    }
    let key = (address(rest.steps()), scan.label);
    let kept = context.memo().node_joins.remove(&key);
    let mut join = kept.unwrap_or_else(|| NodeJoin::of(scan.node, rest.steps()));
    let flow = draw_rows(&mut join, scan, batch, context, rest);
    context.memo().node_joins.insert(key, join);
    flow
}

fn draw_rows(
    join: &mut Option<Box<NodeJoin>>,
    scan: &NodeScan<'_>,
    batch: &Batch,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    if let Some(unfit) = join.as_mut()
        && !unfit.prepare(scan, context)?
    {
        unfit.forget(context);
        *join = None;
    }
    let Some(own) = join else {
        return scan.draw(batch, context, rest);
    };
    let is_small = (own.table.as_ref()).is_some_and(|table| table.len() < SMALL_HASHES);
    if let Some(table) = &own.table
        && let Some(hashes) = own.conditions.row_hashes(table.len(), batch, context)?
    {
        context.rules.note(Rule::NodeHashJoin);
        return table.draw(&hashes, scan, batch, context, rest);
    }
    if batch.rows == 1 || is_small {
        let before = context.ticks();
        let flow = scan.draw(batch, context, rest);
        own.spent += context.ticks().saturating_sub(before);
        return flow;
    }
    in_halves(batch, |half| draw_rows(join, scan, &half, context, rest))
}

impl Conditions {
    /// What a table has of some nodes, unless a value cannot be computed.
    fn entries(
        &self,
        slot: Slot,
        nodes: Vec<NodeId>,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<(u64, NodeId)>>, QueryError> {
        if nodes.is_empty() {
            return Ok(Some(Vec::new()));
        }
        let hashes = self.passing_hashes(batch_of(slot, &nodes, context), context)?;
        let entry = |(row, hash): (u32, u64)| (hash, nodes[row as usize]);
        Ok(hashes.map(|hashes| hashes.into_iter().map(entry).collect()))
    }
}

impl NodeJoin {
    /// None unless the first steps behind a scan compare its node with the row for equality.
    fn of(node: Slot, steps: &[Step]) -> Option<Box<Self>> {
        let (own, mut conditions) = (SlotSet::from([node]), Conditions::default());
        for step in steps {
            if !matches!(&step.operator, Operator::Filter(test) if is_label_test(test, node) || conditions.add(&own, test) || conditions.add_overlap(&own, test))
            {
                break;
            }
        }
        conditions.has_key().then(|| {
            Box::new(Self {
                conditions,
                table: None,
                spent: 0,
                charged: 0,
            })
        })
    }

    /// Brings the table up to the view, or builds it if it is time. False if there can be none.
    fn prepare(
        &mut self,
        scan: &NodeScan<'_>,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let Some(table) = &mut self.table else {
            let cost =
                context.rules.threshold(ROW_TICKS, 0) * context.read().estimate_nodes(scan.label);
            return Ok(self.spent <= cost || self.build(scan, context)?);
        };
        let Some(changed) = table.watch.advance(context.read()) else {
            self.forget(context);
            return Ok(true);
        };
        let mut nodes = Vec::new();
        for id in changed {
            table.has_changed = true;
            nodes.extend(is_scanned(id, scan.label, context)?.then_some(id));
        }
        let Some(entries) = self.conditions.entries(scan.node, nodes, context)? else {
            return Ok(false);
        };
        let added = entries
            .into_iter()
            .filter(|entry| table.nodes.insert(*entry))
            .count();
        Ok(added == 0 || self.charge(added, context))
    }

    fn build(
        &mut self,
        scan: &NodeScan<'_>,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let (mut cursor, mut all, mut writer) = (ScanCursor::default(), Vec::new(), None);
        while !cursor.is_done() {
            let (read, mut nodes) = (context.read(), Vec::new());
            match scan.label {
                Some(label) => read.scan_label(label, &mut cursor, BATCH_ROWS_MAX, &mut nodes)?,
                None => read.scan_nodes(&mut cursor, BATCH_ROWS_MAX, &mut nodes)?,
            }
            let Some(entries) = self.conditions.entries(scan.node, nodes, context)? else {
                return Ok(false);
            };
            if writer.is_none()
                && (context.rules.settings.stress.spills_early
                    || !self.charge(entries.len(), context))
            {
                writer = TableWriter::open(self.charged, context);
                if writer.is_none() {
                    return Ok(false);
                }
                context.resize_memo(&mut self.charged, 0);
            }
            all.extend(entries);
            if let Some(writer) = &mut writer {
                let entries = std::mem::take(&mut all)
                    .into_iter()
                    .map(|(hash, node)| (hash, node.0));
                writer.push(Batch::of_rows(entries.len()), entries, context)?;
            }
        }
        let spilled = writer.map(|writer| writer.finish(context)).transpose()?;
        if let Some(spilled) = &spilled
            && !context.resize_memo(&mut self.charged, spilled.bytes())
        {
            return Ok(false);
        }
        self.table = Some(Table {
            nodes: all.into_iter().collect(),
            spilled,
            watch: context.read().watch_nodes(),
            has_changed: false,
        });
        Ok(true)
    }

    /// Takes memory for so many more nodes; false if there is too little.
    fn charge(&mut self, nodes: usize, context: &mut Context<'_>) -> bool {
        let bytes = self.charged + nodes * NODE_BYTES;
        context.resize_memo(&mut self.charged, bytes)
    }

    fn forget(&mut self, context: &mut Context<'_>) {
        context.resize_memo(&mut self.charged, 0);
        (self.table, self.spent) = (None, 0);
    }
}

impl Table {
    /// How many hashes it has.
    fn len(&self) -> usize {
        self.nodes.len() + self.spilled.as_ref().map_or(0, SpilledTable::len)
    }

    /// Pushes on each row with the nodes of its hashes.
    fn draw(
        &self,
        hashes: &Hashes,
        scan: &NodeScan<'_>,
        batch: &Batch,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let mut expander = node_expander(scan.node, batch, scan.live, context);
        let find = |hash| {
            let from_first = self.nodes.range((hash, NodeId(0))..);
            from_first.map_while(move |(found, id)| (*found == hash).then_some(*id))
        };
        let mut add = |row: u32, id: NodeId, context: &mut Context<'_>| {
            context.tick(1)?;
            if !self.has_changed || is_scanned(id, scan.label, context)? {
                expander.add_node(row, id);
            }
            expander.flush_full(context, rest)
        };
        for of_row in hashes.chunk_by(|one, next| one.0 == next.0) {
            let on_disk = match &self.spilled {
                Some(table) => table.find(of_row.iter().map(|(_, hash)| *hash), context)?.1,
                None => Vec::new(),
            };
            let (mut on_disk, mut in_memory) = (
                on_disk.into_iter().map(NodeId),
                matches(of_row, find).map(|(_, id)| id),
            );
            let lists: &mut [&mut dyn Iterator<Item = NodeId>] =
                &mut [&mut in_memory, &mut on_disk];
            for id in merged(
                lists
                    .iter_mut()
                    .take(1 + usize::from(self.spilled.is_some()))
                    .collect(),
            ) {
                if add(of_row[0].0, id, context)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
        }
        expander.flush(context, rest)
    }
}

/// Whether it tests a node for computed labels. A table leaves that to the filter.
fn is_label_test(test: &Expression, node: Slot) -> bool {
    matches!(test, Expression::Call(function, arguments) if function.name == HAS_LABELS.name
        && matches!(arguments.first(), Some(Expression::Slot(slot)) if *slot == node))
}

/// Whether a scan of a label, or of all nodes, finds a node.
fn is_scanned(
    id: NodeId,
    label: Option<LabelId>,
    context: &Context<'_>,
) -> Result<bool, QueryError> {
    Ok(match label {
        Some(label) => context.read().has_label(id, label)?,
        None => context.read().node_exists(id)?,
    })
}
