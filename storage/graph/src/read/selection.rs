//! Scans with conditions, a block at a time: the arrays of the pages are compared, and only what is left gets an id.
//!
//! That takes the pages of the block, no own writes in it, and no stated times but single periods. Where these
//! give nothing, the usual [scans](super::scans) go on with the same cursor.

use smallvec::SmallVec;

use super::{GraphRead, ScanCursor, record_in};
use crate::blocks::{BLOCK_IDS, Space};
use crate::column::{Column, IntegerSum};
use crate::condition::Filter;
use crate::footprint::fact;
use crate::ids::{Direction, KeyId, LabelId, NodeId, RelationshipId, TypeId};
use crate::image::column::ColumnPage;
use crate::image::directory::Found;
use crate::image::ends::EndsPage;
use crate::image::mask::Mask;
use crate::rows::label_key;

/// For fewer relationships not all of their block are tested.
const SELECTED_FOR_TEST_MIN: usize = 128;

/// The elements of one block that a scan has found.
pub struct Selection {
    block: u64,
    mask: Mask,
    /// How many there were before each condition.
    tested: SmallVec<[usize; 4]>,
    /// Of relationships: where their ends are, and at which version.
    ends: Option<(Found<EndsPage>, u64)>,
}

impl Selection {
    /// How many they are.
    #[must_use]
    pub fn count(&self) -> usize {
        self.mask.count()
    }

    /// The number of their block.
    #[must_use]
    pub const fn block(&self) -> u64 {
        self.block
    }

    /// Of relationships: two nodes between which all their starts lie, or all their ends.
    #[must_use]
    pub fn bounds(&self, direction: Direction) -> Option<(NodeId, NodeId)> {
        let (found, version) = self.ends.as_ref()?;
        found.page.bounds(direction, *version)
    }

    /// Of relationships: their type, if their block has no other.
    #[must_use]
    pub fn only_type(&self) -> Option<TypeId> {
        let (found, version) = self.ends.as_ref()?;
        found.page.only_type(*version)
    }

    /// For each condition, how many elements had met those before it.
    #[must_use]
    pub fn tested(&self) -> &[usize] {
        &self.tested
    }

    /// Appends them, if they are nodes.
    pub fn nodes(&self, out: &mut Vec<NodeId>) {
        let first = self.block * BLOCK_IDS;
        let id = |local: usize| NodeId(first + local as u64);
        self.mask.extend(usize::MAX, id, out);
    }

    /// Appends the first `limit`, if they are relationships; and their starts and ends if these are wanted.
    pub fn relationships(
        &self,
        limit: usize,
        ids: &mut Vec<RelationshipId>,
        both: Option<[&mut Vec<NodeId>; 2]>,
    ) {
        let first = self.block * BLOCK_IDS;
        let id = |local: usize| RelationshipId(first + local as u64);
        self.mask.extend(limit, id, ids);
        if let (Some((found, version)), Some(both)) = (&self.ends, both) {
            found.page.copy(&self.mask, limit, *version, both);
        }
    }

    pub(super) const fn last_of_block(&self) -> u64 {
        (self.block + 1) * BLOCK_IDS - 1
    }
}

impl GraphRead {
    /// The nodes of a label, or all, in the next block that may have any, as far as they meet all conditions.
    pub fn select_label(
        &self,
        label: impl Into<Option<LabelId>>,
        conditions: &[Filter],
        cursor: &mut ScanCursor,
    ) -> Option<Selection> {
        if !self.reads_whole_blocks(cursor) {
            return None;
        }
        let (label, first) = (label.into(), NodeId(cursor.next_id()));
        let (block, mask) = match label {
            Some(label) => self
                .images()
                .label(label, self.rows)?
                .page
                .block_from(first, self.rows.0)?,
            None => self.nodes_of_next_block(first)?,
        };
        if self.is_written_within(Space::Nodes, first.0 / BLOCK_IDS, block) {
            return None;
        }
        let row = |id| match label {
            Some(label) => fact::index(&label_key(label, id)),
            None => fact::node(id),
        };
        self.note_range(|| (row(first), row(NodeId((block + 1) * BLOCK_IDS))));
        let all = Selection {
            block,
            mask: self.holding(Space::Nodes, block, mask)?,
            tested: SmallVec::new(),
            ends: None,
        };
        self.select(Space::Nodes, all, conditions, cursor)
    }

    fn nodes_of_next_block(&self, first: NodeId) -> Option<(u64, Mask)> {
        let block = self.replica.blocks.read().nodes_from(first.0 / BLOCK_IDS)?;
        let found = self.images().records(Space::Nodes, block, self.rows)?;
        let passed = first.0.saturating_sub(block * BLOCK_IDS);
        Some((block, found.page.mask(self.rows.0).without_first(passed)))
    }

    /// The relationships of some types, of all if none is given, in the next block, as far as they meet all conditions.
    pub fn select_relationships(
        &self,
        types: &[TypeId],
        conditions: &[Filter],
        cursor: &mut ScanCursor,
    ) -> Option<Selection> {
        let all = self.next_relationships(types, cursor)?;
        self.select(Space::Relationships, all, conditions, cursor)
    }

    /// Has some relationships pass one more condition, that their starts or their ends have some labels, if that is
    /// [known of all](super::end_labels) of their block. Returns whether it is.
    pub fn pass_labels_of_ends(
        &self,
        selection: &mut Selection,
        direction: Direction,
        labels: &[LabelId],
    ) -> bool {
        let (is_worth_a_test, mut cost) = (selection.count() >= SELECTED_FOR_TEST_MIN, 0);
        let passes = selection.ends.as_ref().is_some_and(|(found, _)| {
            labels.iter().all(|label| {
                let cost = is_worth_a_test.then_some(&mut cost);
                self.have_all_ends(found, (direction, *label), cost)
            })
        });
        if passes {
            selection.tested.push(selection.count());
        }
        passes
    }

    /// The sum of a property of what was selected; `None` unless a page has it as integers.
    #[must_use]
    pub fn sum_of(&self, selection: &Selection, key: KeyId) -> Option<IntegerSum> {
        let found = self.page_of(selection, key)?;
        found.page.sum(selection.mask.clone(), self.rows.0)
    }

    /// A property of what was selected; `None` unless a page has it.
    #[must_use]
    pub fn column_of(&self, selection: &Selection, key: KeyId) -> Option<Column> {
        let found = self.page_of(selection, key)?;
        Some(found.page.column(&selection.mask, self.rows.0))
    }

    fn page_of(&self, selection: &Selection, key: KeyId) -> Option<Found<ColumnPage>> {
        let space = match selection.ends {
            Some(_) => Space::Relationships,
            None => Space::Nodes,
        };
        let found = self
            .images()
            .column(space, key, selection.block, self.rows)?;
        self.note_records(space, selection);
        Some(found)
    }

    /// What a scan has not given yet of the next block of relationships.
    pub(super) fn next_relationships(
        &self,
        types: &[TypeId],
        cursor: &ScanCursor,
    ) -> Option<Selection> {
        if !self.reads_whole_blocks(cursor) {
            return None;
        }
        let first = cursor.next_id();
        let blocks = self.replica.blocks.read();
        let block = blocks.relationships_from(first / BLOCK_IDS, types)?;
        drop(blocks);
        if self.is_written_within(Space::Relationships, first / BLOCK_IDS, block) {
            return None;
        }
        self.note_relationships(types);
        let found = self.replica.images.ends(block, self.rows)?;
        let local = first.saturating_sub(block * BLOCK_IDS);
        Some(Selection {
            block,
            mask: self.holding(
                Space::Relationships,
                block,
                found.page.mask(local, types, self.rows.0),
            )?,
            tested: SmallVec::new(),
            ends: Some((found, self.rows.0)),
        })
    }

    fn reads_whole_blocks(&self, cursor: &ScanCursor) -> bool {
        !cursor.is_done() && !self.has_late()
    }

    /// Those among some elements of a block that hold; `None` unless their periods say so.
    #[inline]
    fn holding(&self, space: Space, block: u64, mut mask: Mask) -> Option<Mask> {
        if self.is_timed_at(space, block * BLOCK_IDS) {
            mask.remove(self.absent_by_pages(space, block)?.words());
        }
        Some(mask)
    }

    fn note_records(&self, space: Space, selection: &Selection) {
        self.note(|footprint| {
            for (word, bits) in (selection.block * BLOCK_IDS / 64..).zip(selection.mask.words()) {
                footprint.word(record_in(space), word, *bits);
            }
        });
    }

    /// Keeps those of some elements of a block that meet a filter; `None` if a page is missing.
    fn keep_meeting(
        &self,
        (space, block): (Space, u64),
        filter: &Filter,
        mask: &mut Mask,
    ) -> Option<()> {
        match filter {
            _ if mask.is_empty() => {}
            Filter::One(condition) => {
                let found = self
                    .images()
                    .column(space, condition.key, block, self.rows)?;
                found.page.keep_meeting(mask, condition, self.rows.0);
            }
            Filter::Text(key, test, other) => {
                let found = self.images().column(space, *key, block, self.rows)?;
                *mask = found
                    .page
                    .with_text(mask, self.rows.0, |text| test(text, other));
            }
            Filter::All(parts) => {
                for part in parts {
                    self.keep_meeting((space, block), part, mask)?;
                }
            }
            Filter::Any(parts) => {
                let mut failing = mask.clone();
                for part in parts {
                    let mut meeting = failing.clone();
                    self.keep_meeting((space, block), part, &mut meeting)?;
                    failing.remove(meeting.words());
                }
                mask.remove(failing.words());
            }
        }
        Some(())
    }

    /// Keeps what meets the conditions, and has the cursor go on behind the block.
    fn select(
        &self,
        space: Space,
        mut selection: Selection,
        conditions: &[Filter],
        cursor: &mut ScanCursor,
    ) -> Option<Selection> {
        if !conditions.is_empty() {
            self.note_records(space, &selection);
        }
        for condition in conditions {
            selection.tested.push(selection.count());
            self.keep_meeting((space, selection.block), condition, &mut selection.mask)?;
        }
        // The next call finds whether there is another block.
        cursor.advance(Some(&selection.last_of_block().to_be_bytes()), false);
        Some(selection)
    }
}
