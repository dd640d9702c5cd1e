//! Periods of valid time for those who correct, export, compare or cut them.

use std::ops::ControlFlow;
use std::sync::Arc;

use super::validity::holdings_of;
use crate::ids::{Direction, ElementId, NodeId, RelationshipId, SystemTime, TypeId, Version};
use crate::read::{Holding, RawRead, Result, ends_of};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::RecordRef;
use crate::transaction::footprint::fact;
use crate::transaction::overlay::Seen;
use crate::valid_time::timeline::encoded::Encoded;
use crate::valid_time::timeline::{Held, Period, SaidOf, Timeline, said_in, shown};

impl RawRead {
    /// Has the commit of its transaction fail if anything else is committed first. Reads of many states are not noted one by one.
    pub fn note_everything(&self) {
        self.note_range(fact::everything);
    }

    /// The nodes that the transaction has written, and the ends of the relationships that it has, in no order.
    #[must_use]
    pub fn own_nodes(&self) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        if let Some(own) = self.written() {
            own.with(|overlay, _| {
                for (element, written) in overlay.elements() {
                    match (element, written.latest().and_then(|state| ends_of(state))) {
                        (ElementId::Node(node), _) => nodes.push(node),
                        (_, ends) => {
                            nodes.extend(ends.into_iter().flat_map(|(_, start, end)| [start, end]))
                        }
                    }
                }
            });
        }
        nodes
    }

    /// The relationships that the transaction has created or given times at a node, whenever they hold, with their other ends.
    #[must_use]
    pub fn own_neighbours(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
    ) -> Vec<(RelationshipId, NodeId)> {
        let mut found = Vec::new();
        if let Some(own) = self.written() {
            own.with(|overlay, _| {
                let directions = Direction::ALL
                    .into_iter()
                    .filter(|it| direction.is_none_or(|wanted| wanted == *it));
                let rows = directions
                    .flat_map(|direction| overlay.adjacency(node, direction, types, None));
                found.extend(rows.map(|row| (row.relationship, row.neighbour)));
            });
        }
        found
    }

    /// The [holdings](Self::holdings) of an element with what the transaction has written; `None` if it has written nothing of it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn own_holdings(&self, element: ElementId, period: Period) -> Result<Option<Vec<Holding>>> {
        let Some((own, Seen::Own(state))) = self.written().map(|own| (own, own.see(element)))
        else {
            return Ok(None);
        };
        let timeline = state
            .as_deref()
            .map_or(Ok(Timeline::plain(None)), Timeline::of)?;
        let state_of = |held: &Held| {
            Some(Arc::new(
                state.as_ref()?.with(shown(held.as_ref()?).to_vec()),
            ))
        };
        let mut steps = self.replica.held(self.version, element, period)?;
        steps.join(Period::since(own.began()), &timeline.ahead, |_, held| {
            state_of(held)
        });
        steps.join(
            Period::before(own.began()),
            &timeline.known,
            |stored, said| said.as_ref().map_or_else(|| stored.clone(), state_of),
        );
        Ok(Some(holdings_of(&steps, period)))
    }

    /// What the view's commit says of an element that it touched.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn said_by_commit(&self, element: ElementId) -> Result<Vec<SaidOf>> {
        let time = self.time()?;
        let said = |record: &RecordRef<'_>| Ok(said_in(record, time)?);
        let said = self.replica.record(element, self.version, said)?;
        Ok(said.unwrap_or_else(|| vec![(Period::since(time), None)]))
    }

    /// The elements that begin, end or change within a period after their last commit, because that was stated.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn changing_within(&self, period: Period) -> Result<Vec<ElementId>> {
        let mut found = Vec::new();
        for space in Space::ALL {
            for block in self.timed_blocks(space) {
                let stored = self.replica.stored(self.version);
                stored.scan_block(space.element(block * BLOCK_IDS), &mut |element, record| {
                    let mut steps = 0;
                    if let Some(timeline) = Encoded::in_record(record)? {
                        timeline.each(true, period, |_, _| {
                            steps += 1;
                            Ok(())
                        })?;
                    }
                    found.extend((steps > 1).then_some(element));
                    Ok(ControlFlow::Continue(()))
                })?;
            }
        }
        Ok(found)
    }

    /// How many elements with stated times hold before an instant.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn stated_before(&self, instant: SystemTime) -> Result<u64> {
        if self.valid_instant().is_none() {
            return Ok(0);
        }
        let nodes = self
            .nodes_since(Version(0), None)?
            .into_iter()
            .map(ElementId::from);
        let relationships = self
            .relationships_since(Version(0))?
            .into_iter()
            .map(ElementId::from);
        let mut count = 0;
        for element in nodes.chain(relationships) {
            let is_timed = self.has_times_since(element, Version(0))?;
            count +=
                u64::from(is_timed && !self.holdings(element, Period::before(instant))?.is_empty());
        }
        Ok(count)
    }
}
