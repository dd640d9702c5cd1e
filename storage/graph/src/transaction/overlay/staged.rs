//! The part of an overlay that has been moved to disk.
//!
//! Staging writes all elements that are in memory as one run, and empties the memory. An element that is written again is fetched
//! with all its states, so the latest place that has an element has all of it. What stays in memory takes a few bits for each element.
//!
//! The journal starts anew at each staging, but its places are counted on. A rollback to an earlier place *voids* the places from
//! there on, and the states that were noted at them are left out when an element is read.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use retrograph_spill::SpillSpace;
use roaring::RoaringTreemap;

use super::runs::{Row, Runs, StageFile};
use super::{KeySet, Overlay, Written};
use crate::ElementSet;
use crate::error::GraphError;
use crate::ids::{ElementId, LabelId, NodeId};
use crate::read::place;
use crate::schema::catalog::Catalog;
use crate::store::blocks::Space;
use crate::store::rows::{AdjacencyKey, element_key, prefix_end, read_element_key};
use crate::transaction::Sequence;

/// About what 64 ids take in the sets of written ids, of labels, of fates and of unchecked elements.
const WORD_MEMORY: usize = 72;

/// What all writes of a transaction have made of an element.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    Created,
    Updated,
    Deleted,
    /// It was created and then deleted.
    Discarded,
}

impl Fate {
    const ALL: [Self; 4] = [Self::Created, Self::Updated, Self::Deleted, Self::Discarded];

    pub(super) fn of(written: &Written) -> Self {
        match (written.before(), written.latest()) {
            (None, Some(_)) => Self::Created,
            (Some(_), Some(_)) => Self::Updated,
            (Some(_), None) => Self::Deleted,
            (None, None) => Self::Discarded,
        }
    }

    pub const fn exists(self) -> bool {
        matches!(self, Self::Created | Self::Updated)
    }

    /// Whether the view has the element.
    pub const fn is_stored(self) -> bool {
        matches!(self, Self::Updated | Self::Deleted)
    }
}

/// See the module.
pub(super) struct Staged {
    pub file: Arc<StageFile>,
    /// For each space.
    elements: [Runs; 2],
    /// The nodes that got a label at some time.
    labels: BTreeMap<LabelId, RoaringTreemap>,
    /// The elements that were written since the last check, and the [demanding](Written::is_demanding) ones among them.
    pub unchecked: [ElementSet; 2],
    /// The elements by their fate, which saves reading them. Those that were staged before a rollback are in none of the sets.
    fates: [ElementSet; 4],
    voided: Vec<Range<usize>>,
    /// The greatest sequence of a state.
    pub last_sequence: Sequence,
    /// Whether a relationship has adjacency rows of the transaction's own.
    pub has_adjacency: bool,
    /// The memory of the largest element that was fetched since the last staging.
    pub fetched_memory: usize,
    /// About the memory that staging does not free.
    pub memory: usize,
}

impl Staged {
    fn new(file: Arc<StageFile>) -> Self {
        Self {
            elements: Space::ALL.map(|_| Runs::new(&file)),
            file,
            labels: BTreeMap::new(),
            unchecked: Default::default(),
            fates: Default::default(),
            voided: Vec::new(),
            last_sequence: Sequence(0),
            has_adjacency: false,
            fetched_memory: 0,
            memory: 0,
        }
    }

    fn read(&self, row: &Row) -> Option<Written> {
        let mut written = self.file.note(Written::decode(row.value()))?;
        if !self.voided.is_empty() {
            let is_void = |noted: &usize| self.voided.iter().any(|range| range.contains(noted));
            written.states.retain(|own| !is_void(&own.noted));
        }
        Some(written).filter(Written::has_state)
    }

    pub fn get(&self, element: ElementId) -> Option<Written> {
        self.read(&self.elements[place(element).0 as usize].get(&element_key(element))?)
    }

    /// The fate of an element, if that is known without reading it and a read below a sequence sees all that is staged.
    pub fn fate(&self, element: ElementId, below: u64) -> Option<Fate> {
        let mut all = Fate::ALL
            .into_iter()
            .filter(|_| self.last_sequence.0 < below);
        all.find(|fate| self.fates[*fate as usize].contains(element))
    }

    /// The elements of a space, ascending.
    pub fn elements(&self, space: Space) -> impl Iterator<Item = (ElementId, Written)> {
        let rows = self.elements[space as usize].range(&[], prefix_end(&[]));
        rows.filter_map(|row| {
            Some((
                self.file.note(read_element_key(row.key()))?,
                self.read(&row)?,
            ))
        })
    }

    /// The nodes from one on that got a label at some time, ascending.
    pub fn labelled(&self, label: LabelId, first: NodeId) -> impl Iterator<Item = NodeId> {
        self.labels.get(&label).into_iter().flat_map(move |nodes| {
            let mut nodes = nodes.iter();
            nodes.advance_to(first.0);
            nodes.map(NodeId)
        })
    }
}

/// The adjacency rows of the relationships that a transaction has created or given times.
#[derive(Default)]
pub(super) struct Adjacency {
    pub rows: BTreeSet<AdjacencyKey>,
    pub staged: Option<Runs>,
}

impl Adjacency {
    /// Moves the rows that are in memory to a file. Returns the memory that they take afterwards.
    pub fn stage(&mut self, file: &Arc<StageFile>) -> usize {
        let rows = std::mem::take(&mut self.rows);
        let runs = self.staged.get_or_insert_with(|| Runs::new(file));
        runs.add(|run| rows.iter().for_each(|row| run.push(&row.bytes(), |_| {})));
        runs.memory()
    }
}

impl Overlay {
    /// Whether any of it is on disk.
    pub const fn is_staged(&self) -> bool {
        self.staged.is_some()
    }

    /// Fails if what is on disk could not be written or read at some time.
    pub fn check_staged(&self) -> Result<(), GraphError> {
        self.staged.as_ref().map_or(Ok(()), |it| it.file.check())
    }

    pub fn staged_bytes(&self) -> u64 {
        self.staged.as_ref().map_or(0, |it| it.file.bytes())
    }

    /// The memory that staging would free. An element that is larger than all the rest does not count, or each write to it would
    /// move it to disk and back.
    pub fn stageable_bytes(&self) -> usize {
        let fetched = self.staged.as_ref().map_or(0, |it| it.fetched_memory);
        self.memory
            .saturating_sub(fetched.saturating_mul(2).max(self.unstageable))
    }

    /// Moves all that is in memory to disk, with the transaction's `sealed` rows. Returns the number of these elements, or `None` if no file can be made.
    pub fn stage(
        &mut self,
        space: &Arc<SpillSpace>,
        catalog: &Catalog,
        sealed: &mut KeySet,
    ) -> Result<Option<usize>, GraphError> {
        let staged = match &mut self.staged {
            Some(staged) => staged,
            none => match space.create(self.memory as u64 / 4) {
                Ok(file) => none.insert(Box::new(Staged::new(StageFile::new(file)))),
                Err(_) => {
                    self.unstageable = self.memory;
                    return Ok(None);
                }
            },
        };
        let first_unchecked = self.checked.saturating_sub(self.journal_start);
        for &element in self.journal.iter().skip(first_unchecked) {
            staged.unchecked[0].insert(element);
        }
        self.journal_start += self.journal.len();
        self.journal.clear();
        for written in self.elements.values_mut() {
            written.drop_unseen(self.marked, self.settled);
        }
        let mut elements = Vec::from_iter(self.elements.iter().filter(|(_, it)| it.has_state()));
        elements.sort_unstable_by_key(|(element, _)| **element);
        for &(&element, written) in &elements {
            let is_unchecked = written
                .states
                .last()
                .is_some_and(|own| own.noted >= self.checked);
            if is_unchecked && written.is_demanding(element, catalog) {
                staged.unchecked[1].insert(element);
            }
            let fate = Fate::of(written);
            if staged.fates[fate as usize].insert(element) {
                let others = Fate::ALL.into_iter().filter(|other| *other != fate);
                others.for_each(|other| staged.fates[other as usize].remove(element));
            }
            let sequences = written.states.iter().map(|own| own.sequence);
            staged.last_sequence = sequences.fold(staged.last_sequence, Sequence::max);
            staged.has_adjacency |= super::own_adjacency(element, written).is_some();
        }
        let (file, count) = (&staged.file, elements.len());
        for alike in elements.chunk_by(|one, next| place(*one.0).0 == place(*next.0).0) {
            staged.elements[place(*alike[0].0).0 as usize].add(|run| {
                for (element, written) in alike {
                    run.push(&element_key(**element), |out| {
                        file.note(written.encode(out));
                    });
                }
            });
        }
        self.elements.clear();
        for (label, node) in std::mem::take(&mut self.labels) {
            staged.labels.entry(label).or_default().insert(node.0);
        }
        staged.memory = staged.elements.iter().map(Runs::memory).sum::<usize>()
            + self.ids.iter().map(BTreeMap::len).sum::<usize>() * WORD_MEMORY
            + self.adjacency.get_mut().map_or(0, |it| it.stage(file))
            + self.values.stage(file)
            + sealed.stage(file);
        (staged.fetched_memory, self.memory, self.unstageable) = (0, 0, 0);
        for writes in self.watches.iter().filter_map(std::sync::Weak::upgrade) {
            writes.lock().keep_small();
        }
        staged.file.check().map(|()| Some(count))
    }

    /// Takes back every state from a place of the journal on that precedes the last staging.
    pub(super) fn roll_back_staged(&mut self, mark: usize) {
        let end = self.journal_end();
        self.changes += 1;
        for writes in self.watches.iter().filter_map(std::sync::Weak::upgrade) {
            writes.lock().unlist_from(0);
        }
        let Some(staged) = self.staged.as_mut().filter(|_| mark > 0) else {
            // The file goes with the last state.
            *self = Self {
                changes: self.changes,
                watches: std::mem::take(&mut self.watches),
                ..Self::default()
            };
            return;
        };
        staged.voided.push(mark..end);
        staged.fates = Default::default();
        // All that is in memory was written after the mark.
        self.elements.clear();
        self.journal.clear();
        (self.journal_start, self.marked) = (end, end);
        if self.checked >= mark {
            self.checked = end;
        }
    }
}
