//! Counts of nodes and relationships.

use std::sync::Arc;

use crate::ids::{LabelId, NodeId, TypeId, Version};
use crate::page_cache::arrays::mask::Mask;
use crate::read::scan::columns::ROWS_PER_MISS;
use crate::read::scan::membership::Among;
use crate::read::valid_time::Apart;
use crate::read::valid_time::timeline_columns::Verdict;
use crate::read::{RawRead, Result};
use crate::store::kv::Family;
use crate::store::rows::Key;
use crate::store::rows::meta::{Statistic, read_integer};
use crate::transaction::footprint::fact;

impl RawRead {
    /// The number of nodes, or of those of a label. Exact, and as cheap as one seek unless times were stated.
    pub fn count_nodes(&self, label: Option<LabelId>) -> Result<u64> {
        self.note_range(|| match label {
            Some(label) => fact::label(label),
            None => fact::starting_with(Key::from(&fact::node(NodeId(0))[..1])),
        });
        let statistic = label.map_or(Statistic::Nodes, Statistic::Label);
        self.count(Among::Nodes(label), statistic)
    }

    /// The number of relationships, or of those of a type. Exact, and as cheap as one seek unless times were stated.
    pub fn count_relationships(&self, type_id: Option<TypeId>) -> Result<u64> {
        self.note_range(|| fact::relationships(type_id));
        let statistic = type_id.map_or(Statistic::Relationships, Statistic::Type);
        self.count(Among::Relationships(type_id.as_slice()), statistic)
    }

    /// A statistic with own writes and stated times.
    fn count(&self, among: Among<'_>, statistic: Statistic) -> Result<u64> {
        let stored = match self.rows {
            Version(0) => 0,
            rows => (self.page_cache()).count(statistic, rows, || self.stored_count(statistic))?,
        };
        let (space, mut by_pages, mut by_looks) = (among.space(), 0, 0);
        let counted = |state: Option<Arc<_>>| i64::from(state.is_some_and(|it| among.has(&it)));
        let look = &mut |apart: Apart| by_looks += counted(apart.seen) - counted(apart.stored);
        self.each_written(space, look);
        for block in self.blocks_with_times(space) {
            if self.may_have_members(among, block) {
                let (change, unsure) = match self.change_by_pages(among, block) {
                    Some(found) => found,
                    None => (0, self.without_pages(among, block)?),
                };
                by_pages += change;
                self.each_unwritten(space, block, unsure, look)?;
            }
        }
        Ok(stored.saturating_add_signed(by_pages + by_looks))
    }

    /// How many more of a block the view shows than its rows have, but for some that have to be looked at; `None` if a page is missing.
    fn change_by_pages(&self, among: Among<'_>, block: u64) -> Option<(i64, Mask)> {
        let verdicts = self.block_verdicts(among.space(), block)?;
        let count = |mut elements: Mask, version| {
            if !elements.is_empty() {
                elements &= &self.members(among, block, version)?;
            }
            Some(elements.count() as i64)
        };
        let (backdated, mut hidden) = (
            verdicts.with(Verdict::Newer),
            verdicts.with(Verdict::Absent),
        );
        hidden |= &backdated;
        let shown =
            (self.newer(among.space())).map_or(Some(0), |newer| count(backdated, newer.rows));
        let change = shown? - count(hidden, self.rows)?;
        Some((change, verdicts.with(Verdict::Unsure)))
    }

    /// Those of a block that have to be looked at for want of pages. Many count as further misses of these.
    fn without_pages(&self, among: Among<'_>, block: u64) -> Result<Mask> {
        let space = among.space();
        let elements = self.with_times_in(space, block)?;
        for _ in 0..elements.count() / ROWS_PER_MISS {
            self.block_verdicts(space, block);
            for read in self.newer(space).into_iter().chain([self]) {
                self.members(among, block, read.rows);
            }
        }
        Ok(elements)
    }

    /// A statistic at the version as stored, without own writes.
    pub(crate) fn stored_count(&self, statistic: Statistic) -> Result<u64> {
        let first = statistic.prefix();
        let end = statistic.key(self.rows.next());
        let cursor = self.replica.store.scan(Family::Meta, &first, &end, true)?;
        if cursor.valid() {
            return Ok(read_integer(cursor.value())?);
        }
        cursor.status()?;
        Ok(0)
    }
}
