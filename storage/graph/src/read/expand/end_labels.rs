//! Whether relationships all have a label at one end, so that none has to be tested.
//!
//! Mostly they do: all who know somebody are people. A page of ends is tested once and remembers it. That holds until the label is
//! taken from a node, since ends never change and a deleted node takes its relationships along.
//! Those with stated times may keep their records then, so their pages remember nothing. Nodes with stated times are tested: imports of
//! earlier programs have left relationships that outlast their ends. The relationships that a transaction has written are tested one by one.

use std::ops::ControlFlow;

use crate::ids::{Direction, LabelId, RelationshipId, TypeId};
use crate::page_cache::directory::Dated;
use crate::page_cache::pages::ends::EndsPage;
use crate::read::scan::membership::Among;
use crate::read::{RawRead, Result};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::transaction::footprint::fact;

/// To ask a page what it remembers takes as long as to test so many ends.
const PAGE_COST: u64 = 64;

/// The same for a relationship that the transaction has written.
const OWN_COST: u64 = 256;

/// With more blocks of nodes that have stated times, it takes less to test the ends of a page than to look for a label in these.
const TIMED_BLOCKS_MAX: usize = 64;

/// An end of relationships, by the direction in which they are of it, and a label.
pub type EndLabel = (Direction, LabelId);

/// How far the relationships of a view were asked for the labels of their ends. Starts with `default()`.
#[derive(Debug, Default)]
pub struct EndCheck {
    /// The id from which on written relationships are still to be tested, and the same of stored blocks.
    next_own: u64,
    next_block: u64,
    /// How many ends may be tested; it may be in debt for a page.
    allowance: i64,
    /// It goes on all the same, so that all pages that are missed get built.
    lacks_pages: bool,
    outcome: Option<bool>,
}

impl EndCheck {
    /// Whether no more has to be tested.
    #[must_use]
    pub const fn is_over(&self) -> bool {
        self.outcome.is_some()
    }
}

impl RawRead {
    /// Goes on to find out whether all relationships of some types, of all if none is given, have some labels at their ends, for about
    /// as long as it takes to test `more` ends. Returns whether that is known by now.
    pub fn check_ends(
        &self,
        check: &mut EndCheck,
        types: &[TypeId],
        wanted: &[EndLabel],
        more: u64,
    ) -> Result<bool> {
        check.allowance = check.allowance.saturating_add_unsigned(more);
        if !wanted
            .iter()
            .all(|(_, label)| self.has_stored_members(*label))
        {
            return Ok(false);
        }
        let may_know = || {
            self.are_without_times(Among::Relationships(types))
                && self.page_cache().is_recent(self.rows)
        };
        if check.outcome.is_none() && !may_know() {
            check.outcome = Some(false);
        }
        while check.outcome.is_none() && check.allowance > 0 {
            if let Some(id) = self.written_from(check.next_own) {
                check.outcome = (!self.has_ends(id, types, wanted)?).then_some(false);
                check.allowance = check.allowance.saturating_sub_unsigned(OWN_COST);
                check.next_own = id.0 + 1;
                continue;
            }
            let blocks = self.replica.blocks.read();
            let block = blocks.relationships_from(check.next_block, types);
            drop(blocks);
            let Some(block) = block else {
                check.outcome = Some(!check.lacks_pages);
                break;
            };
            let mut cost = PAGE_COST;
            match self.page_cache().ends(block, self.rows) {
                Some(found) => {
                    let have =
                        |wanted: &_| self.have_all_ends((block, &found), *wanted, Some(&mut cost));
                    check.outcome = (!wanted.iter().all(have)).then_some(false);
                }
                None => {
                    check.lacks_pages = check.lacks_pages || self.has_relationship_in(block)?;
                    cost += BLOCK_IDS;
                }
            }
            check.allowance = check.allowance.saturating_sub_unsigned(cost);
            check.next_block = block + 1;
        }
        if check.outcome == Some(true) {
            self.note_labels_kept(wanted.iter().map(|(_, label)| *label));
        }
        Ok(check.outcome == Some(true))
    }

    /// Notes that ends were not tested for some labels, so that none must be taken from any node.
    pub(crate) fn note_labels_kept(&self, labels: impl Iterator<Item = LabelId>) {
        self.note(|footprint| labels.for_each(|label| footprint.point(&fact::unlabelled(label))));
    }

    /// A block that only failed transactions have drawn from gets no page.
    fn has_relationship_in(&self, block: u64) -> Result<bool> {
        let (first, mut is_found) = (Space::Relationships.element(block * BLOCK_IDS), false);
        self.stored().scan_block(first, &mut |_, _| {
            is_found = true;
            Ok(ControlFlow::Break(()))
        })?;
        Ok(is_found)
    }

    /// The first relationship from an id on that the transaction has written.
    fn written_from(&self, first: u64) -> Option<RelationshipId> {
        let own = self.written_in(Space::Relationships)?;
        let id = own.with(|overlay, _| overlay.ids_from(Space::Relationships, first).next());
        id.map(RelationshipId)
    }

    /// Whether a relationship has some labels at its ends, or is gone, or of another type.
    fn has_ends(&self, id: RelationshipId, types: &[TypeId], wanted: &[EndLabel]) -> Result<bool> {
        let ends = self.ends(id)?;
        let Some((_, start, end)) =
            ends.filter(|(own, ..)| types.is_empty() || types.contains(own))
        else {
            return Ok(true);
        };
        wanted.iter().try_fold(true, |has, (direction, label)| {
            Ok(has && self.has_label([start, end][*direction as usize], *label)?)
        })
    }

    /// Whether neither own writes nor backdated nodes may take a label from a node whose rows have it.
    fn has_stored_members(&self, label: LabelId) -> bool {
        let own = self.written_in(Space::Nodes);
        !self.has_backdated(Space::Nodes)
            && own.is_none_or(|own| own.with(|overlay, _| !overlay.lost_labels.contains(&label)))
    }

    /// Whether it is known that no node of a label has stated times.
    fn always_holds(&self, label: LabelId) -> bool {
        let members = |block| self.members(Among::Nodes(Some(label)), block, self.rows);
        let mut timed = self.timed_blocks(Space::Nodes).enumerate();
        timed.all(|(at, block)| {
            at < TIMED_BLOCKS_MAX && members(block).is_some_and(|members| members.is_empty())
        })
    }

    /// Whether all relationships of a page are known to have a label at one end. Given a `cost` to add to, they are tested if need be.
    pub(crate) fn have_all_ends(
        &self,
        (block, ends): (u64, &Dated<EndsPage>),
        wanted @ (direction, label): EndLabel,
        cost: Option<&mut u64>,
    ) -> bool {
        let found = (self.has_stored_members(label) && self.always_holds(label))
            .then(|| self.page_cache().label(label, self.rows));
        let (Some(Some(labelled)), version) = (found, self.rows.0) else {
            return false;
        };
        let bounds = ends.page.bounds(direction, version);
        if bounds.is_none_or(|(least, most)| labelled.page.covers(least, most)) {
            return true;
        }
        // In a page of an interval relationships come that its delta does not tell of.
        let since = self.page_cache().last_unlabelled(label).0;
        if ends.is_interval || since > version || self.has_times_in(Space::Relationships, block) {
            return false;
        }
        let has = |node| labelled.page.contains(node, version);
        if ends.page.had_all(wanted, since..=version) {
            return ends.page.have_all_new(direction, version, has);
        }
        cost.is_some_and(|cost| {
            *cost += BLOCK_IDS;
            ends.page.have_all(wanted, version, has)
        })
    }
}
