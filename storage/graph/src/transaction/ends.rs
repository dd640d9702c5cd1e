//! A relationship holds only while both its nodes do. That is asked only where times were ever stated.

use super::{Changed, Result, Transaction};
use crate::error::GraphError;
use crate::ids::{Direction, ElementId, NodeId, RelationshipId, SystemTime};
use crate::read::ends_of;
use crate::valid_time::timeline::Period;

impl Transaction {
    /// The relationships of a node that hold at any time in a period, or from now on.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn relationships_within(
        &self,
        node: NodeId,
        period: Option<Period>,
    ) -> Result<Vec<RelationshipId>> {
        let all = self.all_relationships_within(node, period)?;
        if !self.is_restricted() {
            return Ok(all);
        }
        let (read, mut shown) = (self.read(), Vec::new());
        for id in all {
            shown.extend(read.shows(id.into(), &[])?.then_some(id));
        }
        Ok(shown)
    }

    /// The same with those that are hidden from a restricted caller.
    fn all_relationships_within(
        &self,
        node: NodeId,
        period: Option<Period>,
    ) -> Result<Vec<RelationshipId>> {
        let period = period.unwrap_or(Period::since(self.state.began()));
        let mut found = self.ever_connected(node, period.from)?;
        let mut failed = Ok(());
        found.retain(|id| match self.holds((*id).into(), period) {
            Ok(steps) => steps.pieces().any(|(_, holds)| *holds),
            Err(error) => {
                failed = Err(error);
                false
            }
        });
        failed.map(|()| found)
    }

    /// The relationships that a node had at some time since an instant, as far as the view and the transaction know.
    fn ever_connected(&self, node: NodeId, since: SystemTime) -> Result<Vec<RelationshipId>> {
        self.state.footprint.lock().adjacency(node);
        let replica = &self.state.replica;
        let first = replica.version_or_zero(since)?.min(self.state.view);
        let found = self
            .raw_read()
            .expand_within(first..=self.state.view, node, None, &[])?;
        let mut found: Vec<RelationshipId> = found.into_iter().map(|(id, _)| id).collect();
        let overlay = self.state.overlay.read();
        for direction in Direction::ALL {
            let own = overlay.adjacency(node, direction, &[], None);
            found.extend(own.map(|row| row.relationship));
        }
        found.sort_unstable();
        found.dedup();
        Ok(found)
    }

    /// Checks that a relationship holds only while its nodes do, and that the relationships of a node do so.
    pub(super) fn check_times(&self, element: ElementId, changed: Changed) -> Result<()> {
        match element {
            ElementId::Relationship(id) if changed.meets(Changed::BEGINS) => self.check_begun(id),
            ElementId::Node(id) if changed.meets(Changed::ENDS) => self.check_ended(id),
            _ => Ok(()),
        }
    }

    fn check_begun(&self, id: RelationshipId) -> Result<()> {
        let latest = self.state.overlay.read().latest(id.into());
        let Some((_, start, end)) = latest.as_deref().and_then(ends_of) else {
            return Ok(());
        };
        let said = self.said(id.into())?;
        let pieces = said
            .iter()
            .filter_map(|(piece, held)| held.as_ref().and(Some(*piece)));
        let Some(span) = pieces.clone().reduce(Period::span) else {
            return Ok(());
        };
        let holds = |node: NodeId| {
            Ok::<_, GraphError>(self.holds_throughout(node.into(), span)? == Some(true))
        };
        if holds(start)? && holds(end)? {
            return Ok(());
        }
        for piece in pieces {
            self.check_within(id, start, piece)?;
            self.check_within(id, end, piece)?;
        }
        Ok(())
    }

    fn check_ended(&self, node: NodeId) -> Result<()> {
        let said = self.said(node.into())?;
        for (piece, _) in said.into_iter().filter(|(_, held)| held.is_none()) {
            if let Some(&relationship) = self.all_relationships_within(node, Some(piece))?.first() {
                return Err(GraphError::NodeStillConnected { node, relationship });
            }
        }
        Ok(())
    }

    fn check_within(&self, id: RelationshipId, node: NodeId, period: Period) -> Result<()> {
        match self
            .holds(node.into(), period)?
            .within(period)
            .find(|(_, holds)| !**holds)
        {
            Some((period, _)) => Err(GraphError::OutsideNode {
                relationship: id,
                node,
                period,
            }),
            None => Ok(()),
        }
    }
}
