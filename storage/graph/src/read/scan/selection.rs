//! Scans with conditions, a block at a time: the arrays of the pages are compared, and only what is left gets an id.
//!
//! That takes the pages of the block, and no own writes in it. Where times were stated, all that holds there has to be as the rows of one
//! version have it. Where these give nothing, the usual [scans](super) go on with the same cursor.

use smallvec::SmallVec;

use super::membership::Among;
use crate::ids::{Direction, KeyId, LabelId, NodeId, RelationshipId, TypeId, Version};
use crate::page_cache::arrays::mask::Mask;
use crate::page_cache::directory::Found;
use crate::page_cache::pages::column::ColumnPage;
use crate::page_cache::pages::ends::EndsPage;
use crate::read::valid_time::timeline_columns::{BlockVerdicts, Verdict};
use crate::read::{RawRead, ScanCursor, record_in};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::rows::label_key;
use crate::transaction::footprint::fact;
use crate::transaction::overlay::Seen;
use crate::valid_time::timeline::shown;
use crate::value::column::{Column, IntegerSum};
use crate::value::condition::Filter;

/// For fewer relationships not all of their block are tested.
const SELECTED_FOR_TEST_MIN: usize = 128;

/// A block, and the version whose rows are read.
type Place = (Space, u64, Version);

/// How many ids of a block lie before one.
const fn passed(block: u64, id: u64) -> u64 {
    id.saturating_sub(block * BLOCK_IDS)
}

/// The elements of one block that a scan has found.
pub struct Selection {
    block: u64,
    mask: Mask,
    /// How many there were before each condition.
    tested: SmallVec<usize, 4>,
    /// Whose rows they are read from.
    version: Version,
    /// Of relationships: where their ends are.
    ends: Option<Found<EndsPage>>,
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
        self.ends.as_ref()?.page.bounds(direction, self.version.0)
    }

    /// Of relationships: their type, if their block has no other.
    #[must_use]
    pub fn only_type(&self) -> Option<TypeId> {
        self.ends.as_ref()?.page.only_type(self.version.0)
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
        if let (Some(found), Some(both)) = (&self.ends, both) {
            found.page.copy(&self.mask, limit, self.version.0, both);
        }
    }

    pub(crate) const fn place(&self) -> Place {
        let space = match self.ends {
            Some(_) => Space::Relationships,
            None => Space::Nodes,
        };
        (space, self.block, self.version)
    }

    pub(super) const fn last_of_block(&self) -> u64 {
        (self.block + 1) * BLOCK_IDS - 1
    }
}

impl RawRead {
    /// The nodes of a label, or all, in the next block that may have any, as far as they meet all conditions.
    pub fn select_label(
        &self,
        label: impl Into<Option<LabelId>>,
        conditions: &[Filter],
        cursor: &mut ScanCursor,
    ) -> Option<Selection> {
        if cursor.is_done() {
            return None;
        }
        let (label, first) = (label.into(), NodeId(cursor.next_id()));
        let (block, mut mask) = self.next_nodes(label, first)?;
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
            version: self.keep_shown(Among::Nodes(label), block, first.0, usize::MAX, &mut mask)?,
            mask,
            tested: SmallVec::new(),
            ends: None,
        };
        self.select(all, conditions, cursor)
    }

    /// The first block that may have nodes of a label, or any, from one on; and those that are stored there.
    fn next_nodes(&self, label: Option<LabelId>, first: NodeId) -> Option<(u64, Mask)> {
        let stored = match label {
            _ if self.rows == Version(0) => None,
            Some(label) => {
                let found = self.page_cache().label(label, self.rows)?;
                found.page.block_from(first, self.rows.0)
            }
            None => {
                let block = self.replica.blocks.read().nodes_from(first.0 / BLOCK_IDS)?;
                let nodes = self.members(Among::Nodes(None), block, self.rows)?;
                Some((block, nodes.without_first(passed(block, first.0))))
            }
        };
        let backdated = self
            .backdated_blocks(Space::Nodes, first.0 / BLOCK_IDS)
            .next();
        match backdated
            .filter(|backdated| stored.as_ref().is_none_or(|(block, _)| backdated < block))
        {
            Some(block) => Some((block, Mask::default())),
            None => stored,
        }
    }

    /// The relationships of some types, of all if none is given, in the next block, as far as they meet all conditions.
    pub fn select_relationships(
        &self,
        types: &[TypeId],
        conditions: &[Filter],
        cursor: &mut ScanCursor,
    ) -> Option<Selection> {
        let all = self.next_relationships(types, cursor, usize::MAX)?;
        self.select(all, conditions, cursor)
    }

    /// Has some relationships pass one more condition, that their starts or their ends have some labels, if that is
    /// [known of all](crate::read::expand::end_labels) of their block. Returns whether it is.
    pub fn pass_labels_of_ends(
        &self,
        selection: &mut Selection,
        direction: Direction,
        labels: &[LabelId],
    ) -> bool {
        let (is_worth_a_test, mut cost) = (selection.count() >= SELECTED_FOR_TEST_MIN, 0);
        let block = selection.block;
        let passes = (selection.ends.as_ref())
            .filter(|_| selection.version == self.rows && (is_worth_a_test || !self.notes_reads()))
            .filter(|_| !self.is_written_within(Space::Relationships, block, block))
            .is_some_and(|found| {
                labels.iter().all(|label| {
                    let cost = is_worth_a_test.then_some(&mut cost);
                    self.have_all_ends((block, found), (direction, *label), cost)
                })
            });
        if passes {
            self.note_labels_kept(labels.iter().copied());
            selection.tested.push(selection.count());
        }
        passes
    }

    /// The sum of a property of what was selected; `None` unless a page has it as integers.
    #[must_use]
    pub fn sum_of(&self, selection: &Selection, key: KeyId) -> Option<IntegerSum> {
        let found = self.page_of(selection, key)?;
        found.page.sum(selection.mask.clone(), selection.version.0)
    }

    /// A property of what was selected; `None` unless a page has it.
    #[must_use]
    pub fn column_of(&self, selection: &Selection, key: KeyId) -> Option<Column> {
        let found = self.page_of(selection, key)?;
        Some(found.page.column(&selection.mask, selection.version.0))
    }

    fn page_of(&self, selection: &Selection, key: KeyId) -> Option<Found<ColumnPage>> {
        let found = self.column_in(selection.place(), key)?;
        self.note_records(selection);
        Some(found)
    }

    fn column_in(&self, (space, block, version): Place, key: KeyId) -> Option<Found<ColumnPage>> {
        self.page_cache().column(space, key, block, version)
    }

    /// What a scan has not given yet of the next block of relationships, unless that takes single looks at more than so many.
    pub(super) fn next_relationships(
        &self,
        types: &[TypeId],
        cursor: &ScanCursor,
        looks_max: usize,
    ) -> Option<Selection> {
        if cursor.is_done() {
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
        let (mut mask, mut ends) = (Mask::default(), None);
        if self.rows > Version(0) {
            let found = ends.insert(self.page_cache().ends(block, self.rows)?);
            mask = found.page.mask(passed(block, first), types, self.rows.0);
        }
        let among = Among::Relationships(types);
        let version = self.keep_shown(among, block, first, looks_max, &mut mask)?;
        let ends = ends.filter(|_| version == self.rows);
        Some(Selection {
            block,
            mask,
            tested: SmallVec::new(),
            version,
            ends: Some(ends.or_else(|| self.page_cache().ends(block, version))?),
        })
    }

    /// Makes of the stored elements of a block, from an id on, those that the view shows, and gives the version whose rows have them
    /// so. `None` if there is no such version, or finding out takes single looks at more than so many.
    #[inline]
    fn keep_shown(
        &self,
        among: Among<'_>,
        block: u64,
        first: u64,
        looks_max: usize,
        mask: &mut Mask,
    ) -> Option<Version> {
        let space = among.space();
        let newer = self.newer(space).unwrap_or(self).rows;
        if self.has_times_in(space, block) {
            let verdicts = self.settled_verdicts(space, block, first, looks_max)?;
            *mask &= &verdicts.with(Verdict::Stored);
            let mut backdated = (verdicts.with(Verdict::Newer)).without_first(passed(block, first));
            if !backdated.is_empty() {
                backdated &= &self.members(among, block, newer)?;
            }
            if !backdated.is_empty() {
                return std::mem::replace(mask, backdated)
                    .is_empty()
                    .then_some(newer);
            }
        }
        // Where nothing is left any rows will do, but the version before the first has no pages.
        Some(match self.rows {
            Version(0) => newer,
            rows => rows,
        })
    }

    /// The verdicts of a block, with none unsure from an id on. `None` if one of these is not as a record has it, or they are more
    /// than so many. The usual scan tells of an error.
    fn settled_verdicts(
        &self,
        space: Space,
        block: u64,
        first: u64,
        looks_max: usize,
    ) -> Option<BlockVerdicts> {
        let mut verdicts = self.block_verdicts(space, block)?;
        let unsure = (verdicts.with(Verdict::Unsure)).without_first(passed(block, first));
        if unsure.count() > looks_max {
            return None;
        }
        for local in unsure.into_locals() {
            let element = space.element(block * BLOCK_IDS + local as u64);
            let (read, as_recorded) = match self.newer(space).filter(|_| self.is_backdated(element))
            {
                Some(newer) => (newer, Verdict::Newer),
                None => (self, Verdict::Stored),
            };
            let verdict = match self.see(element).ok()? {
                Seen::AsStored => Verdict::Stored,
                Seen::Own(None) => Verdict::Absent,
                Seen::Own(Some(seen)) => {
                    let recorded = read.record(element, |record| Ok(record.state()?)).ok()??;
                    let is_alike = recorded.labels() == seen.labels()
                        && shown(recorded.properties()) == shown(seen.properties());
                    is_alike.then_some(as_recorded)?
                }
            };
            verdicts.set_one(local, verdict);
        }
        Some(verdicts)
    }

    fn note_records(&self, selection: &Selection) {
        let (space, ..) = selection.place();
        self.note(|footprint| {
            for (word, bits) in (selection.block * BLOCK_IDS / 64..).zip(selection.mask.words()) {
                footprint.word(record_in(space), word, *bits);
            }
        });
    }

    /// Keeps those of some elements of a block that meet a filter; `None` if a page is missing.
    fn keep_meeting(&self, place: Place, filter: &Filter, mask: &mut Mask) -> Option<()> {
        let (.., Version(version)) = place;
        match filter {
            _ if mask.is_empty() => {}
            Filter::One(condition) => {
                let found = self.column_in(place, condition.key)?;
                found.page.keep_meeting(mask, condition, version);
            }
            Filter::Text(key, test, other) => {
                let found = self.column_in(place, *key)?;
                *mask = found
                    .page
                    .with_text(mask, version, |text| test(text, other));
            }
            Filter::All(parts) => {
                for part in parts {
                    self.keep_meeting(place, part, mask)?;
                }
            }
            Filter::Any(parts) => {
                let mut failing = mask.clone();
                for part in parts {
                    let mut meeting = failing.clone();
                    self.keep_meeting(place, part, &mut meeting)?;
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
        mut selection: Selection,
        conditions: &[Filter],
        cursor: &mut ScanCursor,
    ) -> Option<Selection> {
        if !conditions.is_empty() {
            self.note_records(&selection);
        }
        for condition in conditions {
            selection.tested.push(selection.count());
            self.keep_meeting(selection.place(), condition, &mut selection.mask)?;
        }
        // The next call finds whether there is another block.
        cursor.advance(Some(&selection.last_of_block().to_be_bytes()), false);
        Some(selection)
    }
}
