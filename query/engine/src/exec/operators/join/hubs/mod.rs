//! The join of an expand or a seek whose rows come back to *hubs*: [origins](Origin) from which it finds much.
//!
//! A hub that has been gone through often gets a table of the hits that pass their own conditions, by the values that are
//! compared with the row. From then on a row gets what the table has for it, in the usual order. The filters behind the step still
//! judge that. Rows of many hubs may come in any order, and the tables follow own writes, so MERGE is served too.

pub(crate) mod source;
mod tables;

use hashbrown::HashMap;

use self::source::{Hit, Origin, Source};
use self::tables::{HIT_BYTES, Table, Tables};
use super::conditions::{Conditions, Hashes};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::size_limit::if_possible;
use crate::plan::purity::{all_parts, reads_ends};
use crate::plan::{Operator, Step};
use crate::rules::Rule;

/// A hub has about so many hits or more.
const HUB_HITS: usize = 64;

/// That number, or the lowered one of tests.
pub(crate) fn hub_hits(context: &Context<'_>) -> usize {
    context.rules.threshold(HUB_HITS, 2)
}

/// Between hubs with tables, so many rows at most are read at once.
pub(crate) const RUN_ROWS_MAX: usize = 64;

/// A hub is gone through so many times before it gets a table, which takes about as long to build.
const VISITS: u32 = 32;

/// If none of so many hubs has got a table, rows hardly come back to them.
const HUBS_MAX: usize = 1 << 15;

/// No hub is noted before so much work.
const TICKS_MIN: u64 = 1024;

/// What a hub takes beside its hits.
const HUB_BYTES: usize = 192;

type ByOrigin<T> = HashMap<Origin, T, foldhash::fast::RandomState>;

/// What is kept of one step.
pub(crate) struct HubJoin {
    conditions: Conditions,
    visits: ByOrigin<u32>,
    /// At how many a table is tried, and again at each double. It doubles itself while tables are in vain; none if there can be none.
    due: Option<u32>,
    tables: Option<Tables>,
    charged: usize,
}

/// A step at work on a batch. It has to be [ended](Self::end).
pub(crate) struct Hubs<'b> {
    source: Source<'b>,
    steps: &'b [Step],
    batch: &'b Batch,
    /// None until a hub is met.
    join: Option<Box<HubJoin>>,
    /// Those of the rows, from when they are first needed; empty if they cannot be computed.
    hashes: Option<Option<Hashes>>,
}

impl<'b> Hubs<'b> {
    /// Takes up what is kept of a step, and brings it up to the view. `steps` are those behind it.
    #[inline]
    pub(crate) fn begin(
        source: Source<'b>,
        steps: &'b [Step],
        batch: &'b Batch,
        context: &mut Context<'_>,
    ) -> Result<Self, QueryError> {
        let memo = context.memo_if_any();
        let mut join = memo.and_then(|memo| memo.hub_joins.remove(&source.address()));
        if let Some(join) = &mut join {
            (join.follow(source, context)).inspect_err(|_| join.put_off(context))?;
        }
        Ok(Self {
            source,
            steps,
            batch,
            join,
            hashes: None,
        })
    }

    /// Keeps it for the next batch.
    #[inline]
    pub(crate) fn end(&mut self, context: &mut Context<'_>) {
        if let Some(join) = self.join.take() {
            context.memo().hub_joins.insert(self.source.address(), join);
        }
    }

    /// Whether it is of use to tell it of hubs.
    fn takes_visits(&self, context: &Context<'_>) -> bool {
        match &self.join {
            Some(join) => join.due.is_some(),
            None => {
                let next = self.steps.first().map(|step| &step.operator);
                matches!(next, Some(Operator::Filter(_)))
                    && context.ticks() > context.rules.threshold(TICKS_MIN, 0)
                    && context.rules.allows(Rule::HubHashJoin)
            }
        }
    }

    /// The rows that were at a hub, given the row of each hit in ascending order. Only some of these are looked at.
    #[inline]
    pub(crate) fn visited(
        &self,
        rows: impl ExactSizeIterator<Item = u32> + Clone,
        context: &Context<'_>,
    ) -> Vec<u32> {
        let step = hub_hits(context) / 2;
        if rows.len() <= step || !self.takes_visits(context) {
            return Vec::new();
        }
        let some = rows.step_by(step);
        let pairs = some.clone().zip(some.skip(1));
        let mut rows = Vec::from_iter(pairs.filter_map(|(row, next)| (row == next).then_some(row)));
        rows.dedup();
        rows
    }

    /// Notes that a row has been at a hub. That pays for a table of so many hits at most.
    pub(crate) fn visit(
        &mut self,
        hub: Origin,
        hits_max: usize,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        if !self.takes_visits(context) {
            return Ok(());
        }
        let new = || Box::new(HubJoin::of(self.source, self.steps));
        let join = self.join.get_or_insert_with(new);
        join.visit((hub, hits_max), self.source, context)
    }

    /// Whether any hub has a table.
    #[inline]
    pub(crate) fn has_tables(&self) -> bool {
        self.join.as_ref().is_some_and(|join| join.tables.is_some())
    }

    /// How many of some origins, from the first on, have none.
    pub(crate) fn without_table(&self, origins: impl ExactSizeIterator<Item = Origin>) -> usize {
        match self.join.as_ref().and_then(|join| join.tables.as_ref()) {
            Some(tables) => origins
                .take_while(|it| !tables.of_hubs.contains_key(it))
                .count(),
            None => origins.len(),
        }
    }

    /// The hits that may pass the filters for a row, if a table tells.
    pub(crate) fn hits(
        &mut self,
        origin: &Origin,
        row: u32,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Hit>>, QueryError> {
        let Some(HubJoin {
            conditions,
            tables: Some(tables),
            ..
        }) = self.join.as_deref()
        else {
            return Ok(None);
        };
        let Some(table) = tables.of_hubs.get(origin) else {
            return Ok(None);
        };
        if self.hashes.is_none() {
            let hashes = conditions.row_hashes(0, self.batch, context);
            self.hashes = Some(if_possible(hashes)?.flatten());
        }
        let Some(Some(hashes)) = &self.hashes else {
            return Ok(None);
        };
        // A row with null has none, and equals nothing.
        let Ok(at) = hashes.binary_search_by_key(&row, |(row, _)| *row) else {
            return Ok(Some(Vec::new()));
        };
        let Some(hits) = table.find(hashes[at].1) else {
            return Ok(None);
        };
        context.rules.note(Rule::HubHashJoin);
        context.tick(hits.len())?;
        match tables.has_changed && !hits.is_empty() {
            true => self.source.still_found(origin, hits, context).map(Some),
            false => Ok(Some(hits)),
        }
    }
}

impl HubJoin {
    /// It has no tables unless the first steps behind the source test what that finds, or compare it with the row for equality.
    fn of(source: Source<'_>, steps: &[Step]) -> Self {
        let (own, mut conditions) = (source.own(), Conditions::default());
        for step in steps {
            // A write to the end of a relationship is not followed.
            if !matches!(&step.operator, Operator::Filter(test) if all_parts(test, &|part| !reads_ends(part)) && conditions.add(&own, test))
            {
                break;
            }
        }
        Self {
            due: (conditions.has_key() || !conditions.filters.is_empty()).then_some(VISITS),
            conditions,
            visits: ByOrigin::default(),
            tables: None,
            charged: 0,
        }
    }

    fn visit(
        &mut self,
        (hub, hits_max): (Origin, usize),
        source: Source<'_>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let tables = self.tables.as_ref();
        let has_table = tables.is_some_and(|tables| tables.of_hubs.contains_key(&hub));
        let Some(due) = self.due.filter(|_| !has_table) else {
            return Ok(());
        };
        if self.tables.is_none() && self.visits.len() >= HUBS_MAX {
            self.due = None;
            self.put_off(context);
            return Ok(());
        }
        if !self.visits.contains_key(&hub) && !self.charge(HUB_BYTES + hub.heap_bytes(), context) {
            return Ok(());
        }
        let visits = self.visits.entry(hub.clone()).or_default();
        *visits = visits.saturating_add(1);
        let is_due = *visits >= context.rules.threshold(due, 1) && visits.is_power_of_two();
        if is_due && !self.build((hub, hits_max), source, context)? && self.tables.is_none() {
            self.put_off(context);
        }
        Ok(())
    }

    /// Gives a hub a table; false if it cannot have one.
    fn build(
        &mut self,
        (hub, hits_max): (Origin, usize),
        source: Source<'_>,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        // Half of the room is left for growth.
        let hits_max = hits_max.min(context.memo_room() / (2 * HIT_BYTES));
        let Some(hits) = source.hits(&hub, hits_max, context)? else {
            return Ok(false);
        };
        let Some(table) = Table::of(&self.conditions, source, &hits, context)? else {
            return Ok(false);
        };
        let tables = self.tables.get_or_insert_with(|| Tables::new(context));
        let bytes = tables.insert(hub, table, &hits);
        if !self.charge(bytes, context) {
            self.tables = None;
        }
        Ok(self.tables.is_some())
    }

    /// Brings the tables up to the view. They are dropped if that cannot be done, or the query needs their memory.
    fn follow(&mut self, source: Source<'_>, context: &mut Context<'_>) -> Result<(), QueryError> {
        let added = match &mut self.tables {
            _ if self.charged > 0 && context.memo_room() == 0 => None,
            Some(tables) => tables.follow(&self.conditions, source, context)?,
            None => Some(0),
        };
        if !added.is_some_and(|bytes| bytes == 0 || self.charge(bytes, context)) {
            self.put_off(context);
        }
        Ok(())
    }

    /// Forgets all hubs. Without keys it does not try again: most such conditions let much pass.
    fn put_off(&mut self, context: &mut Context<'_>) {
        context.resize_memo(&mut self.charged, 0);
        (self.tables, self.visits) = (None, ByOrigin::default());
        let due = self.due.filter(|_| self.conditions.has_key());
        self.due = due.and_then(|due| due.checked_mul(2));
    }

    /// Takes more memory; false if there is too little.
    fn charge(&mut self, bytes: usize, context: &mut Context<'_>) -> bool {
        let all = self.charged + bytes;
        context.resize_memo(&mut self.charged, all)
    }
}
