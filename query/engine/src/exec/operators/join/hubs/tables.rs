//! The tables of the hubs of one step, and how they follow the writes of the transaction.

use std::collections::BTreeSet;

use retrograph_graph::ElementWatch;
use retrograph_graph::ids::{ElementId, NodeId, RelationshipId};

use super::source::{Hit, Origin, Source};
use super::{ByOrigin, HUB_HITS};
use crate::base::error::QueryError;
use crate::exec::batch::BATCH_ROWS_MAX;
use crate::exec::context::Context;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::operators::join::conditions::Conditions;

/// A table serves a row that gets this part of the hits at most.
const MATCHED_PART: usize = 8;

/// What a hit takes in a table, and an entry of [`Tables::ends`].
pub(super) const HIT_BYTES: usize = 64;
const END_BYTES: usize = 32;

/// See the module.
pub(super) struct Tables {
    pub(super) of_hubs: ByOrigin<Table>,
    watch: ElementWatch,
    /// The nodes that a walk finds from the hubs, with its relationships to them; from when the first node is written.
    ends: Option<BTreeSet<(NodeId, RelationshipId)>>,
    /// Whether some hits may be gone.
    pub(super) has_changed: bool,
}

/// The hits of one hub.
pub(super) struct Table {
    /// Those that pass the filters, each with the hash of its keys.
    entries: BTreeSet<(u64, Hit)>,
    /// About how many there are without the filters.
    hits: usize,
}

impl Tables {
    /// None yet, of the view that is read.
    pub(super) fn new(context: &Context<'_>) -> Self {
        Self {
            of_hubs: ByOrigin::default(),
            watch: context.read().watch_elements(),
            ends: None,
            has_changed: false,
        }
    }

    /// Takes the table that was made of some hits, and tells how many bytes that takes.
    pub(super) fn insert(&mut self, hub: Origin, table: Table, hits: &[Hit]) -> usize {
        let bytes = table.entries.len() * HIT_BYTES + self.add_ends(hits);
        self.of_hubs.insert(hub, table);
        bytes
    }

    /// Notes the ends of some hits, if those are kept, and tells the same.
    fn add_ends(&mut self, hits: &[Hit]) -> usize {
        let Some(ends) = &mut self.ends else {
            return 0;
        };
        let new = hits
            .iter()
            .filter(|hit| ends.insert((hit.node, hit.relationship)));
        new.count() * END_BYTES
    }

    /// Adds the hits that were written, with their new values, and tells how many bytes that takes. None if it cannot.
    pub(super) fn follow(
        &mut self,
        conditions: &Conditions,
        source: Source<'_>,
        context: &mut Context<'_>,
    ) -> Result<Option<usize>, QueryError> {
        let Some(mut written) = self.watch.advance(context.read()) else {
            return Ok(None);
        };
        if written.is_empty() {
            return Ok(Some(0));
        }
        self.has_changed = true;
        let mut bytes = 0;
        let has_node = matches!(written[0], ElementId::Node(_));
        if has_node && source.walks_on() && self.ends.is_none() {
            self.ends = Some(BTreeSet::new());
            for hub in Vec::from_iter(self.of_hubs.keys().cloned()) {
                match source.hits(&hub, usize::MAX, context)? {
                    Some(hits) => bytes += self.add_ends(&hits),
                    None => return Ok(None),
                }
            }
        }
        if !self.add_relationships(&mut written) {
            return Ok(None);
        }
        let (mut hubs, mut hits) = (Vec::new(), Vec::new());
        for (origin, hit) in source.finding(&written, context)? {
            if self.of_hubs.contains_key(&origin) {
                hubs.push(origin);
                hits.push(hit);
            }
        }
        context.tick(written.len())?;
        let Some(entries) = entries(conditions, source, &hits, context)? else {
            return Ok(None);
        };
        // Without keys all have one hash, so those that fail now can be taken out.
        for (hub, hit) in hubs.iter().zip(&hits).filter(|_| !conditions.has_key()) {
            if let Some(table) = self.of_hubs.get_mut(hub)
                && let Some(&(hash, _)) = table.entries.first()
            {
                table.entries.remove(&(hash, *hit));
            }
        }
        for (hash, at) in entries {
            if let Some(table) = self.of_hubs.get_mut(&hubs[at]) {
                bytes += HIT_BYTES * usize::from(table.entries.insert((hash, hits[at])));
                table.hits = table.hits.max(table.entries.len());
            }
        }
        Ok(Some(bytes + self.add_ends(&hits)))
    }

    /// Adds to some elements the relationships by which hubs have the nodes among them. False if a node has too many.
    fn add_relationships(&self, written: &mut Vec<ElementId>) -> bool {
        (0..written.len()).all(|at| {
            let (Some(ends), ElementId::Node(node)) = (&self.ends, written[at]) else {
                return true;
            };
            let mut own = ends.range((node, RelationshipId(0))..=(node, RelationshipId(u64::MAX)));
            let some = own.by_ref().take(HUB_HITS);
            written.extend(some.map(|(_, id)| ElementId::Relationship(*id)));
            own.next().is_none()
        })
    }
}

impl Table {
    /// None if a value cannot be computed, or the conditions tell too few hits apart.
    pub(super) fn of(
        conditions: &Conditions,
        source: Source<'_>,
        hits: &[Hit],
        context: &mut Context<'_>,
    ) -> Result<Option<Self>, QueryError> {
        let Some(mut entries) = entries(conditions, source, hits, context)? else {
            return Ok(None);
        };
        entries.sort_unstable();
        let hashes = entries.chunk_by(|one, next| one.0 == next.0).count();
        let is_selective = entries.len() <= hashes * (hits.len() / MATCHED_PART);
        Ok(is_selective.then(|| Self {
            entries: entries
                .iter()
                .map(|(hash, at)| (*hash, hits[*at]))
                .collect(),
            hits: hits.len(),
        }))
    }

    /// The hits of a hash, unless they are too many to be of use.
    pub(super) fn find(&self, hash: u64) -> Option<Vec<Hit>> {
        let from_first = self.entries.range((hash, Hit::LEAST)..);
        let mut all = from_first.map_while(|(found, hit)| (*found == hash).then_some(*hit));
        let hits = all.by_ref().take(self.hits / MATCHED_PART).collect();
        all.next().is_none().then_some(hits)
    }
}

/// The hashes of the hits that pass the filters, each with its place; none if a value cannot be computed.
fn entries(
    conditions: &Conditions,
    source: Source<'_>,
    hits: &[Hit],
    context: &mut Context<'_>,
) -> Result<Option<Vec<(u64, usize)>>, QueryError> {
    let mut entries = Vec::new();
    for (number, some) in hits.chunks(BATCH_ROWS_MAX).enumerate() {
        let hashes = conditions.passing_hashes(source.rows(some, context), context);
        let Some(Some(hashes)) = if_possible(hashes)? else {
            return Ok(None);
        };
        let first = number * BATCH_ROWS_MAX;
        entries.extend(
            hashes
                .iter()
                .map(|(row, hash)| (*hash, first + *row as usize)),
        );
    }
    Ok(Some(entries))
}
