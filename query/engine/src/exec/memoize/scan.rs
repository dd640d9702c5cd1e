//! A scan that many rows repeat. The filters that read nothing but its node pass the same nodes for each row, so these
//! nodes are [recorded](super::rows). The filters run again on them, which costs little.

use retrograph_graph::ScanCursor;

use super::key::Arguments;
use super::rows::{Bounds, Work, is_due};
use super::{Site, at};
use crate::base::error::QueryError;
use crate::exec::batch::{BATCH_ROWS_MAX, Batch};
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::operators::scan::NodeScan;
use crate::exec::operators::scan::node_filters::{batch_of, filters_on, passing};
use crate::exec::pipeline::{Flow, Rest};
use crate::plan::Expression;
use crate::rules::Rule;

/// Runs a scan for the rows of a batch.
pub(crate) fn run(
    scan: &NodeScan<'_>,
    batch: &Batch,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let filters = filters_on(scan.node, rest.steps());
    let expected = || batch.rows as f64 * context.read().estimate_nodes(scan.label) as f64;
    if filters.is_empty() || !is_due(Rule::MemoizeScan, context, expected) {
        return scan.draw_for_each(batch, context, rest);
    }
    let site = Site::Scan(address(rest.steps()), scan.label);
    let mut work = ScanWork {
        scan,
        filters,
        rest,
    };
    at(site, context, |memoize, context| {
        memoize.rows().1.run(&mut work, batch.clone(), context)
    })
}

struct ScanWork<'w, 'r> {
    scan: &'w NodeScan<'w>,
    filters: Vec<&'r Expression>,
    rest: &'w mut Rest<'r>,
}

impl Work for ScanWork<'_, '_> {
    const RULE: Rule = Rule::MemoizeScan;
    /// All rows have the same key, so one row tells as much as many.
    const SAMPLE_ROWS_FIRST: usize = 1;

    fn arguments(&self) -> Option<Arguments> {
        Some(Arguments::default())
    }

    fn run(&mut self, batch: Batch, context: &mut Context<'_>) -> Result<Flow, QueryError> {
        self.scan.draw_for_each(&batch, context, self.rest)
    }

    fn record(
        &mut self,
        _: Batch,
        bounds: Bounds,
        context: &mut Context<'_>,
    ) -> Result<Option<(Batch, usize)>, QueryError> {
        let (node, mut cursor, mut all) = (self.scan.node, ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            let (read, mut page) = (context.read(), Vec::new());
            match self.scan.label {
                Some(label) => read.scan_label(label, &mut cursor, BATCH_ROWS_MAX, &mut page)?,
                None => read.scan_nodes(&mut cursor, BATCH_ROWS_MAX, &mut page)?,
            }
            context.tick(page.len())?;
            match passing(node, page, self.filters.iter().copied(), context)? {
                Some(nodes) if size_of_val(&all[..]) <= bounds.bytes => all.extend(nodes),
                _ => return Ok(None),
            }
        }
        Ok(Some((batch_of(node, &all, context), size_of_val(&all[..]))))
    }

    fn reuse(
        &mut self,
        batch: &Batch,
        rows: &[u32],
        mut recorded: Batch,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let mut joined = batch.gather(rows, self.scan.live);
        joined.set(self.scan.node, recorded.take(self.scan.node));
        self.rest.push(context, joined)
    }
}
