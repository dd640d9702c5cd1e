//! The elements that met a filter at any time between two versions, or held within a period, found a block at a time: in the pages of their
//! properties or records, or else by one pass over their rows.
//!
//! As with [all that was there](super::time_range), the answers are candidates. The parts of a filter may have been met at different times.

use std::ops::RangeInclusive;

use crate::error::GraphError;
use crate::ids::{SystemTime, Version};
use crate::page_cache::arrays::mask::Mask;
use crate::read::scan::membership::Among;
use crate::read::{RawRead, Result, place};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::RecordRef;
use crate::valid_time::timeline::columns::may_hold;
use crate::valid_time::timeline::{Period, TIMELINE_KEY};
use crate::value::condition::Filter;

/// Is told of work: how many elements or versions were looked at, or as much.
type Tick<'t, E> = &'t mut dyn FnMut(usize) -> std::result::Result<(), E>;

/// What is demanded of an element at some time.
#[derive(Clone, Copy, Debug)]
pub enum Demand<'f> {
    /// That it meets a filter, whenever it was stated to hold.
    Meets(&'f Filter),
    /// That it holds at an instant of a period.
    Holds(Period),
}

impl Demand<'_> {
    /// To test a block takes about as long as to look at so many elements one by one.
    const fn looks_per_block(self) -> usize {
        match self {
            Self::Meets(_) => 64,
            Self::Holds(_) => 256,
        }
    }
}

impl RawRead {
    /// About how many looks at single elements take as long as [`meeting_since`](Self::meeting_since).
    #[must_use]
    pub fn looks_for_meeting(&self, among: Among<'_>, demand: Demand<'_>) -> usize {
        let blocks = match among {
            Among::Nodes(Some(label)) => self.replica.blocks.read().count_of(label) as usize,
            _ => self.granted(among).len(),
        };
        blocks.max(1) * demand.looks_per_block()
    }

    /// How many ids were granted to nodes. There were never more of these.
    #[must_use]
    pub fn node_ids_granted(&self) -> usize {
        self.granted(Among::Nodes(None)).len() * BLOCK_IDS as usize
    }

    /// The ids of those among some elements that may have met a demand by a version since `first`. `None` if they are more than `ids_max`.
    ///
    /// # Errors
    /// The store cannot be read, or `tick` fails.
    pub fn meeting_since<E: From<GraphError>>(
        &self,
        first: Version,
        among: Among<'_>,
        demand: Demand<'_>,
        ids_max: usize,
        tick: Tick<'_, E>,
    ) -> std::result::Result<Option<Vec<u64>>, E> {
        self.note_history();
        let whole = |block| (block, !Mask::default());
        let blocks = match among {
            Among::Nodes(Some(label)) => Vec::from_iter(self.label_since(first, label)?),
            _ => Vec::from_iter(self.granted(among).into_iter().map(whole)),
        };
        let mut ids = Vec::new();
        for (block, mut mask) in blocks {
            tick(mask.count().min(demand.looks_per_block()))?;
            if mask.count() >= demand.looks_per_block() {
                mask &= &self.meeting_in((among.space(), block), first, demand, tick)?;
            }
            if ids.len() + mask.count() > ids_max {
                return Ok(None);
            }
            let id = |local| block * BLOCK_IDS + local as u64;
            mask.extend(usize::MAX, id, &mut ids);
        }
        Ok(Some(ids))
    }

    /// The same of one block.
    fn meeting_in<E: From<GraphError>>(
        &self,
        (space, block): (Space, u64),
        first: Version,
        demand: Demand<'_>,
        tick: Tick<'_, E>,
    ) -> std::result::Result<Mask, E> {
        // Without a timeline an element holds from its commit on.
        let last = match demand {
            Demand::Holds(Period { to: Some(to), .. }) => {
                self.version_or_zero(SystemTime(to.0.saturating_sub(1)))?
            }
            _ => self.version,
        };
        let passes = |record: &RecordRef<'_>| {
            let passes = match demand {
                Demand::Meets(filter) => meets_at_any_time(record, filter),
                Demand::Holds(period) => may_hold(record, period)
                    .map(|holds| holds.unwrap_or(record.from() <= last))
                    .map_err(GraphError::from),
            };
            // Who reads the element is told if its record is damaged.
            passes.unwrap_or(true)
        };
        let (stated, versions) = (self.replica.stated.get(), self.paged_since(first));
        let varies = stated.is_some_and(|it| it.varies(space) && it.has(space, block * BLOCK_IDS));
        let paged = match demand {
            Demand::Meets(filter) if !varies => {
                self.meeting_in_columns((space, block), &versions, filter)
            }
            _ => self
                .page_cache()
                .records_within((space, block), &versions, passes),
        };
        if let Some(mask) = paged {
            return Ok(mask);
        }
        let mut mask = Mask::default();
        self.stored()
            .records_since((space, block), first, &mut |element, record| {
                tick(1)?;
                let local = (place(element).1 % BLOCK_IDS) as usize;
                mask.set(local, mask.contains(local) || passes(record));
                Ok::<_, E>(mask.contains(local))
            })?;
        Ok(mask)
    }

    /// The blocks that were granted to nodes, or to relationships of some types.
    fn granted(&self, among: Among<'_>) -> Vec<u64> {
        let blocks = self.replica.blocks.read();
        let from = |block| match among {
            Among::Nodes(_) => blocks.nodes_from(block),
            Among::Relationships(types) => blocks.relationships_from(block, types),
        };
        std::iter::successors(from(0), |block| from(block + 1)).collect()
    }

    /// `None` if a page is missing.
    fn meeting_in_columns(
        &self,
        block: (Space, u64),
        versions: &RangeInclusive<Version>,
        filter: &Filter,
    ) -> Option<Mask> {
        let page_cache = self.page_cache();
        let (parts, mut mask, join): (_, _, fn(&mut Mask, &Mask)) = match filter {
            Filter::One(condition) => {
                return page_cache.column_within(
                    block,
                    condition.key,
                    versions,
                    |page, versions| page.ever_meeting(condition, versions),
                );
            }
            Filter::Text(key, test, other) => {
                return page_cache.column_within(block, *key, versions, |page, versions| {
                    page.ever_with_text(|text| test(text, other), versions)
                });
            }
            Filter::Any(parts) => (parts, Mask::default(), |mask, part| *mask |= part),
            Filter::All(parts) => (parts, !Mask::default(), |mask, part| *mask &= part),
        };
        // All are asked, so that the pages that are missing are built together.
        let mut is_whole = true;
        for part in parts {
            match self.meeting_in_columns(block, versions, part) {
                Some(part) => join(&mut mask, &part),
                None => is_whole = false,
            }
        }
        is_whole.then_some(mask)
    }
}

fn meets_at_any_time(record: &RecordRef<'_>, filter: &Filter) -> Result<bool> {
    if record.property_bytes(TIMELINE_KEY)?.is_none() {
        return filter.holds(&|key| Ok(record.property(key)?.unwrap_or_default()));
    }
    for state in record.state()?.at_any_time() {
        if filter
            .holds(&|key| Ok::<_, GraphError>(state.property(key).cloned().unwrap_or_default()))?
        {
            return Ok(true);
        }
    }
    Ok(false)
}
