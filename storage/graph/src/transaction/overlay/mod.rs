//! The writes of a transaction, as a layer over its view.
//!
//! Each element written has the list of its states, each with the sequence (statement, turn, clause)
//! that made it; a read bound by a sequence takes the last state below it. What scans need beside
//! (which nodes *may* have got a label, a value, a relationship) is kept as sets of candidates that
//! only grow: whether a candidate counts is decided by its element's state at the sequence, so there
//! is one truth and rolling back a statement is popping states.
//!
//! An overlay that outgrows its memory is [staged] on disk. Its readers do not notice.

mod deferred;
mod keys;
mod runs;
mod staged;
mod watch;
mod written;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::ops::RangeInclusive;
use std::sync::{Arc, OnceLock, Weak};

use indexmap::IndexMap;
use parking_lot::Mutex;

use self::deferred::Deferred;
pub(crate) use self::deferred::OverlayLock;
pub(crate) use self::keys::KeySet;
use self::keys::merged;
use self::staged::{Adjacency, Fate, Staged};
pub(crate) use self::watch::ElementWrites;
use self::written::OwnState;
pub(crate) use self::written::{Written, size_of_state};
use super::{Changed, Sequence, Writing};
use crate::ElementSet;
use crate::ids::{Direction, ElementId, LabelId, NodeId, RelationshipId, TypeId, Version};
use crate::log::provenance::{PROVENANCE_KEY, Provenance};
use crate::read::{ends_of, place};
use crate::store::blocks::Space;
use crate::store::encoding::record::ElementState;
use crate::store::rows::{AdjacencyKey, Key, prefix_end};

/// About what an entry of a set of candidates takes beside its key.
const CANDIDATE_MEMORY: usize = 24;

/// About what the adjacency rows of a relationship take as candidates.
const ADJACENCY_MEMORY: usize = 2 * (size_of::<AdjacencyKey>() + CANDIDATE_MEMORY);

/// So many adjacency rows of staged relationships are sorted in memory at a time.
const ADJACENCY_ROWS_MAX: usize = 1 << 17;

/// How an element looks through an overlay.
pub(crate) enum Seen {
    /// As in the view.
    AsStored,
    /// As the transaction left it; `None` is deleted.
    Own(Option<Arc<ElementState>>),
}

/// The writes of a transaction.
#[derive(Default)]
pub(crate) struct Overlay {
    /// In the order in which they came, which is that of their memory too.
    elements: IndexMap<ElementId, Written, foldhash::fast::RandomState>,
    deferred: Deferred,
    staged: Option<Box<Staged>>,
    /// The elements in the order of their states, since the last staging.
    journal: Vec<ElementId>,
    /// The number of places in the journal before these.
    journal_start: usize,
    /// The length of the journal at the last mark: states before it must not be overwritten.
    marked: usize,
    /// The length of the journal at the last commit ahead.
    committed: usize,
    /// Elements written since the last check, by their place in the journal.
    pub checked: usize,
    /// Elements that are not yet as they have to be at the end of the transaction.
    pub unfinished: ElementSet,
    /// No read is bound by a sequence between the two.
    pub settled: (Sequence, Sequence),
    /// For each space a bit for each id that was written at some time, by the id over 64.
    ids: [BTreeMap<u64, u64>; 2],
    /// The adjacency rows of relationships created, from when they are first asked for: most transactions never do.
    adjacency: OnceLock<Adjacency>,
    /// Whether a stored relationship was deleted or given times, so that a row of one may not count.
    pub hides_relationships: bool,
    /// Labels that a stored node has lost at some time: to a write, with its deletion, or perhaps to stated times.
    pub lost_labels: BTreeSet<LabelId>,
    /// Nodes that got a label since the last staging.
    labels: BTreeSet<(LabelId, NodeId)>,
    /// Property rows that came to be at some time.
    pub values: KeySet,
    /// How often an element was given a state, or had one taken back.
    pub changes: u64,
    /// Those who are told of each write.
    watches: Vec<Weak<Mutex<ElementWrites>>>,
    /// Roughly the bytes in memory of all that is not staged.
    memory: usize,
    /// As much as it took when no file could be made for it.
    unstageable: usize,
}

impl Overlay {
    pub fn is_empty(&self) -> bool {
        self.elements.is_empty() && !self.is_staged()
    }

    /// Whether more than one element may be written.
    pub fn has_several(&self) -> bool {
        self.elements.len() > 1 || self.is_staged()
    }

    /// Roughly its bytes in memory.
    pub fn memory_bytes(&self) -> usize {
        self.memory + self.staged.as_ref().map_or(0, |staged| staged.memory)
    }

    const fn journal_end(&self) -> usize {
        self.journal_start + self.journal.len()
    }

    /// How an element looks to a read below a sequence.
    pub fn see(&self, element: ElementId, below: u64) -> Seen {
        match self.elements.get(&element) {
            Some(written) => written.seen(below),
            None if self
                .staged_fate(element, below)
                .is_some_and(|fate| !fate.exists()) =>
            {
                Seen::Own(None)
            }
            None => (self.read_staged(element)).map_or(Seen::AsStored, |it| it.seen(below)),
        }
    }

    /// Whether such a read sees an element otherwise than as stored.
    #[inline]
    pub fn is_seen(&self, element: ElementId, below: u64) -> bool {
        let is_seen = |written: &Written| written.states.iter().any(|own| own.sequence.0 < below);
        match self.elements.get(&element) {
            Some(written) => is_seen(written),
            None => {
                self.staged_fate(element, below).is_some()
                    || self.read_staged(element).as_ref().is_some_and(is_seen)
            }
        }
    }

    #[inline]
    fn staged_fate(&self, element: ElementId, below: u64) -> Option<Fate> {
        self.staged.as_ref()?.fate(element, below)
    }

    /// The fate of an element that the transaction has given a state of its own.
    pub fn fate(&self, element: ElementId) -> Option<Fate> {
        match self.elements.get(&element) {
            Some(written) => written.has_state().then(|| Fate::of(written)),
            None => (self.staged_fate(element, u64::MAX))
                .or_else(|| self.read_staged(element).as_ref().map(Fate::of)),
        }
    }

    pub fn written(&self, element: ElementId) -> Option<Cow<'_, Written>> {
        match self.elements.get(&element) {
            Some(written) => Some(Cow::Borrowed(written)),
            None => self.read_staged(element).map(Cow::Owned),
        }
    }

    /// The state of a written element with all writes.
    pub fn latest(&self, element: ElementId) -> Option<Arc<ElementState>> {
        self.written(element)?.latest().cloned()
    }

    #[inline]
    fn read_staged(&self, element: ElementId) -> Option<Written> {
        let (staged, (space, id)) = (self.staged.as_ref()?, place(element));
        let bits = self.ids[space as usize].get(&(id / 64))?;
        (bits >> (id % 64) & 1 == 1).then(|| staged.get(element))?
    }

    /// Has a written element in memory, to be written again. Returns whether there is one.
    pub fn fetch(&mut self, element: ElementId) -> bool {
        if self.elements.contains_key(&element) {
            return true;
        }
        let Some((mut written, staged)) = self.read_staged(element).zip(self.staged.as_mut())
        else {
            return false;
        };
        written.states.iter_mut().for_each(|own| own.measure(None));
        let memory = written.whole_memory();
        staged.fetched_memory = staged.fetched_memory.max(memory);
        self.memory += memory;
        self.elements.insert(element, written);
        true
    }

    /// Whether the transaction has given an element a state of its own.
    pub fn has_state(&self, element: ElementId) -> bool {
        self.fate(element).is_some()
    }

    /// Where the writes to an element that are still to be committed come from, as far as that was said and it exists.
    pub fn provenance(&self, element: ElementId) -> Option<Provenance> {
        let written = self.written(element)?;
        let last = written.states.last()?;
        let state = last
            .state
            .as_ref()
            .filter(|_| last.noted >= self.committed)?;
        Provenance::of(state.property(PROVENANCE_KEY).cloned())
    }

    /// The adjacency rows of the relationships that were created or given times at a node: of some types or all, and to `other` only, if given. No other
    /// rows are passed, or a transaction that merges the relationships of one node would take the square of their number.
    pub fn adjacency(
        &self,
        node: NodeId,
        direction: Direction,
        types: &[TypeId],
        other: Option<NodeId>,
    ) -> impl Iterator<Item = AdjacencyKey> {
        let key = move |type_id: u32, end: u64| AdjacencyKey {
            node,
            direction,
            type_id: TypeId(type_id),
            neighbour: other.unwrap_or(NodeId(end)),
            relationship: RelationshipId(end),
        };
        let type_from = move |first: u32| {
            let of = |type_id, end| AdjacencyKey {
                neighbour: NodeId(end),
                ..key(type_id, end)
            };
            let row = self
                .adjacency_within(of(first, 0)..=of(u32::MAX, u64::MAX))
                .next();
            row.map(|row| row.type_id.0)
        };
        let all = types.is_empty().then(|| type_from(0)).flatten();
        let all = successors(all, move |before| type_from(before.checked_add(1)?));
        let named = types.iter().enumerate();
        let named = named.filter(|(at, type_id)| !types[..*at].contains(type_id));
        all.chain(named.map(|(_, type_id)| type_id.0))
            .flat_map(move |type_id| {
                self.adjacency_within(key(type_id, 0)..=key(type_id, u64::MAX))
            })
    }

    fn adjacency_within(
        &self,
        keys: RangeInclusive<AdjacencyKey>,
    ) -> impl Iterator<Item = AdjacencyKey> {
        let Adjacency { rows, staged } = self.adjacency.get_or_init(|| self.sort_adjacency());
        let staged = staged.as_ref().map(|runs| {
            let rows = runs.range(&keys.start().bytes(), prefix_end(&keys.end().bytes()));
            rows.filter_map(|row| AdjacencyKey::read(row.key()).ok())
        });
        merged(rows.range(keys).copied(), staged.into_iter().flatten())
    }

    fn sort_adjacency(&self) -> Adjacency {
        let mut sorted = Adjacency::default();
        if let Some(staged) = self.staged.as_ref().filter(|it| it.has_adjacency) {
            let relationships = staged.elements(Space::Relationships);
            let mut rows = relationships
                .filter_map(|(id, it)| own_adjacency(id, &it))
                .flatten()
                .peekable();
            while rows.peek().is_some() {
                sorted.rows = rows.by_ref().take(ADJACENCY_ROWS_MAX).collect();
                sorted.stage(&staged.file);
            }
        }
        let rows = self
            .elements
            .iter()
            .filter_map(|(id, it)| own_adjacency(*id, it));
        sorted.rows = rows.flatten().collect();
        sorted
    }

    /// The written elements of a space, in no particular order. Right after a staging they ascend.
    pub fn elements_in(&self, space: Space) -> impl Iterator<Item = (ElementId, Cow<'_, Written>)> {
        let in_memory = self
            .elements
            .iter()
            .filter(move |(it, _)| place(**it).0 == space);
        let staged = self.staged.iter().flat_map(move |it| it.elements(space));
        let staged = staged.filter(|(element, _)| !self.elements.contains_key(element));
        (in_memory.map(|(element, written)| (*element, Cow::Borrowed(written))))
            .chain(staged.map(|(element, written)| (element, Cow::Owned(written))))
    }

    /// The same of both spaces.
    pub fn elements(&self) -> impl Iterator<Item = (ElementId, Cow<'_, Written>)> {
        Space::ALL
            .into_iter()
            .flat_map(|space| self.elements_in(space))
    }

    /// The written elements of an overlay that is not staged.
    pub fn in_memory(&self) -> impl Iterator<Item = (ElementId, &Written)> {
        self.elements
            .iter()
            .map(|(element, written)| (*element, written))
    }

    /// How many elements were written at some time.
    pub fn count(&self) -> u64 {
        let words = self.ids.iter().flat_map(BTreeMap::values);
        words.map(|bits| u64::from(bits.count_ones())).sum()
    }

    /// The nodes from one on that got a label at some time, ascending.
    pub fn labelled(&self, label: LabelId, first: NodeId) -> impl Iterator<Item = NodeId> {
        let in_memory = self
            .labels
            .range((label, first)..=(label, NodeId(u64::MAX)));
        let staged = self
            .staged
            .iter()
            .flat_map(move |it| it.labelled(label, first));
        merged(in_memory.map(|(_, node)| *node), staged)
    }

    /// The ids from one on that were written at some time, ascending.
    pub fn ids_from(&self, space: Space, first: u64) -> impl Iterator<Item = u64> {
        let words = self.ids[space as usize].range(first / 64..);
        words.flat_map(move |(word, bits)| {
            let ids = (0..64).map(move |bit| word * 64 + bit);
            ids.filter(move |id| *id >= first && bits >> (id % 64) & 1 == 1)
        })
    }

    /// The elements written since the last check, ascending; at the end also those that were unfinished. With `only_demanding`, some
    /// that are not [demanding](Written::is_demanding) are left out.
    pub fn unchecked(
        &self,
        is_end: bool,
        only_demanding: bool,
    ) -> impl Iterator<Item = ElementId> + use<> {
        let first = self.checked.saturating_sub(self.journal_start);
        let mut elements = self.journal[first.min(self.journal.len())..].to_vec();
        elements.sort_unstable();
        elements.dedup();
        let staged = self.staged.as_ref();
        let mut more = staged.map(|it| it.unchecked[usize::from(only_demanding)].clone());
        if is_end && !self.unfinished.is_empty() {
            more.get_or_insert_default().add(&self.unfinished);
        }
        let more = more.map(|more| Box::new(more.into_iter()));
        merged(elements.into_iter(), more.into_iter().flatten())
    }

    /// The last own state of an element, without the layers of its timeline that a check has passed already.
    pub fn unchecked_state(
        &self,
        element: ElementId,
        written: &Written,
    ) -> Option<Arc<ElementState>> {
        let states = &written.states;
        let state = states.last()?.state.as_ref()?;
        let since_check = || {
            let checked = states
                .partition_point(|own| own.noted < self.checked)
                .checked_sub(1)?;
            let checked = states[checked].state.as_deref()?;
            let is_passed =
                checked.labels() == state.labels() && !self.unfinished.contains(element);
            state.since(checked).filter(|_| is_passed).map(Arc::new)
        };
        Some(since_check().unwrap_or_else(|| Arc::clone(state)))
    }

    /// All is checked up to now; what is overwritten after this is noted anew.
    pub fn all_checked(&mut self) {
        self.deferred.all_checked();
        self.checked = self.journal_end();
        self.marked = self.journal_end();
        if let Some(staged) = &mut self.staged {
            staged.unchecked = Default::default();
        }
    }

    /// Has room for so many more elements.
    pub fn reserve(&mut self, elements: usize) {
        self.elements.reserve(elements);
        self.journal.reserve(elements);
    }

    /// Notes the state of an element in the view, before its first write.
    pub fn note_base(&mut self, element: ElementId, base: (Version, Arc<ElementState>)) {
        let new = || Written::new(Some(base), &mut self.memory);
        self.elements.entry(element).or_insert_with(new);
    }

    /// Notes a property row that comes to be. One that may be there already takes no memory again.
    pub fn note_value(&mut self, row: Key, may_be_there: bool) {
        self.memory += self.values.insert(row, may_be_there);
    }

    /// Gives an element a state. Its base must have been noted, if it has one.
    pub fn put(
        &mut self,
        element: ElementId,
        writing: &Writing,
        changed: Changed,
        state: Option<ElementState>,
    ) {
        if self.is_staged() {
            self.fetch(element);
        }
        if let Some(state) = &state {
            self.note_candidates(element, state);
        }
        let sequence = writing.sequence;
        self.note_change(element, sequence);
        let (space, id) = place(element);
        *self.ids[space as usize].entry(id / 64).or_default() |= 1 << (id % 64);
        let provenance = writing.provenance.clone().filter(|_| state.is_none());
        let mut own = OwnState {
            sequence,
            noted: self.journal_end(),
            provenance,
            memory: 0,
            state: state.map(Arc::new),
        };
        let new = || Written::new(None, &mut self.memory);
        let written = self.elements.entry(element).or_insert_with(new);
        written.changed |= changed;
        self.hides_relationships |= space == Space::Relationships
            && written.base.is_some()
            && own.state.as_ref().is_none_or(|state| state.has_timeline());
        if let Some((_, base)) = &written.base {
            let plain = own.state.as_deref().filter(|state| !state.has_timeline());
            let kept = plain.map_or(&[][..], ElementState::labels);
            let lost = base.labels().iter().filter(|label| !kept.contains(label));
            self.lost_labels.extend(lost);
        }
        // A state nobody can see any more need not be kept; the new one is noted in its place.
        // A state that replaced a staged one would have no place in the journal.
        let replaceable = self.marked.max(self.journal_start);
        let (gone, new) = match written.states.as_mut_slice() {
            [.., last] if last.sequence == sequence && last.noted >= replaceable => {
                own.noted = last.noted;
                (Some(std::mem::replace(last, own)), 1)
            }
            [.., before, last]
                if before.sequence >= self.settled.0
                    && last.sequence < self.settled.1
                    && before.noted >= replaceable =>
            {
                own.noted = last.noted;
                last.noted = before.noted;
                (
                    Some(std::mem::replace(before, std::mem::replace(last, own))),
                    2,
                )
            }
            _ => {
                written.states.push(own);
                self.journal.push(element);
                (None, 1)
            }
        };
        if let Some(gone) = gone {
            self.memory = self.memory.saturating_sub(gone.memory);
        }
        // Those that have another before them now.
        for at in written.states.len() - new..written.states.len() {
            let (earlier, later) = written.states.split_at_mut(at);
            let (memory, own) = (later[0].memory, &mut later[0]);
            own.measure(earlier.last());
            self.memory = self.memory.saturating_sub(memory) + own.memory;
        }
    }

    /// All writes so far have become a version; what is written from here on starts from it. Marks
    /// made before lose their meaning. The overlay must not be staged.
    pub fn committed_as(&mut self, version: Version) {
        let first = std::mem::replace(&mut self.committed, self.journal.len());
        for element in self.journal.iter().skip(first) {
            let Some(written) = self.elements.get_mut(element) else {
                continue;
            };
            if written.is_changed() {
                let latest = written.latest().cloned();
                written.committed = Some(latest.map(|state| (version, state)));
            }
        }
        // The states stay as they are: reads see them, and what follows does not overwrite them.
        self.marked = self.journal.len();
        self.checked = self.journal.len();
    }

    fn note_candidates(&mut self, element: ElementId, state: &ElementState) {
        let is_absent = |written: &Written| written.base.is_none() && written.latest().is_none();
        if let ElementId::Node(id) = element {
            for label in state.labels() {
                if self.labels.insert((*label, id)) {
                    self.memory += size_of::<(LabelId, NodeId)>() + CANDIDATE_MEMORY;
                }
            }
        } else {
            let is_new = self.elements.get(&element).is_none_or(is_absent);
            self.memory += ADJACENCY_MEMORY * usize::from(is_new);
            if let Some(adjacency) = self
                .adjacency
                .get_mut()
                .filter(|_| is_new || state.has_timeline())
            {
                adjacency
                    .rows
                    .extend(adjacency_of(element, state).into_iter().flatten());
            }
        }
    }

    /// The writes from a sequence on, to which all that follow are added for as long as it is held.
    pub fn watch(&mut self, first: u64) -> Arc<Mutex<ElementWrites>> {
        let (mut writes, statement) = (
            ElementWrites::default(),
            Sequence(first).first_of_statement(),
        );
        // Statements write one after the other, so the earlier ones need not be gone through.
        for (at, element) in self.journal.iter().enumerate().rev() {
            let states = self.elements.get(element).map_or(&[][..], |it| &it.states);
            let Ok(own) = states.binary_search_by_key(&(self.journal_start + at), |own| own.noted)
            else {
                continue;
            };
            match states[own].sequence {
                sequence if sequence < statement => break,
                Sequence(sequence) if sequence >= first => writes.insert(sequence, *element),
                Sequence(_) => {}
            }
        }
        if (self.staged.as_ref()).is_some_and(|staged| staged.last_sequence.0 >= first) {
            writes.unlist_from(first);
        }
        let writes = Arc::new(Mutex::new(writes));
        self.watches.retain(|watch| watch.strong_count() > 0);
        self.watches.push(Arc::downgrade(&writes));
        writes
    }

    fn note_change(&mut self, element: ElementId, sequence: Sequence) {
        self.changes += 1;
        for writes in self.watches.iter().filter_map(Weak::upgrade) {
            writes.lock().insert(sequence.0, element);
        }
    }

    /// Remembers the present so that it can be returned to.
    pub fn mark(&mut self) -> usize {
        self.marked = self.journal_end();
        self.marked
    }

    /// Takes back every state since a mark.
    pub fn rollback_to(&mut self, mark: usize) {
        if mark < self.journal_start {
            return self.roll_back_staged(mark);
        }
        while self.journal_end() > mark {
            let Some(element) = self.journal.pop() else {
                break;
            };
            self.note_change(element, Sequence(0));
            let Some(written) = self.elements.get_mut(&element) else {
                continue;
            };
            if let Some(own) = written.states.pop() {
                self.memory = self.memory.saturating_sub(own.memory);
            }
            if written.states.is_empty()
                && let Some(written) = self.elements.swap_remove(&element)
            {
                self.memory = self.memory.saturating_sub(written.memory());
            }
        }
        self.checked = self.checked.min(mark);
        self.marked = self.marked.min(mark);
    }
}

/// The adjacency rows of an element, if it is a relationship.
fn adjacency_of(element: ElementId, state: &ElementState) -> Option<[AdjacencyKey; 2]> {
    let (ElementId::Relationship(id), (type_id, start, end)) = (element, ends_of(state)?) else {
        return None;
    };
    Some(both_ways(id, type_id, start, end))
}

/// The same if the transaction has created it or given it times. A view of an earlier instant may lack the rows of the latter.
fn own_adjacency(element: ElementId, written: &Written) -> Option<[AdjacencyKey; 2]> {
    let mut states = written.states.iter().filter_map(|own| own.state.as_deref());
    let is_own = written.base.is_none() || states.clone().any(ElementState::has_timeline);
    adjacency_of(element, states.next().filter(|_| is_own)?)
}

/// The two adjacency rows of a relationship.
pub(crate) fn both_ways(
    relationship: RelationshipId,
    type_id: TypeId,
    start: NodeId,
    end: NodeId,
) -> [AdjacencyKey; 2] {
    [
        (start, Direction::Outgoing, end),
        (end, Direction::Incoming, start),
    ]
    .map(|(node, direction, neighbour)| AdjacencyKey {
        node,
        direction,
        type_id,
        neighbour,
        relationship,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::Value;

    #[test]
    fn adjacency_gives_the_rows_that_are_asked_for_and_no_others() {
        let (mut overlay, mut all) = (Overlay::default(), Vec::new());
        let (nodes, types) = ([0, 1, u64::MAX].map(NodeId), [0, 2, u32::MAX].map(TypeId));
        for id in 0..54 {
            let (start, end, type_id) = (nodes[id % 3], nodes[id / 3 % 3], types[id / 9 % 3]);
            let (id, properties) = (RelationshipId(id as u64), Vec::new());
            let state = ElementState::Relationship {
                type_id,
                start,
                end,
                properties,
            };
            overlay.put(
                id.into(),
                &Sequence::new(0, 1).into(),
                Changed::ALL,
                Some(state),
            );
            all.extend(both_ways(id, type_id, start, end));
        }
        all.sort();
        let twice = [types[1], TypeId(3), types[2], types[1]];
        for (node, direction) in nodes.into_iter().zip(Direction::ALL.into_iter().cycle()) {
            for types in [&[][..], &types[..1], &twice] {
                for other in [None, Some(nodes[0]), Some(nodes[2]), Some(NodeId(2))] {
                    let expected = all.iter().filter(|row| {
                        (row.node, row.direction) == (node, direction)
                            && (types.is_empty() || types.contains(&row.type_id))
                            && other.is_none_or(|other| other == row.neighbour)
                    });
                    let found = overlay.adjacency(node, direction, types, other);
                    assert_eq!(Vec::from_iter(found), Vec::from_iter(expected.copied()));
                }
            }
        }
    }

    #[test]
    fn what_is_taken_back_takes_nothing_any_more() {
        let mut overlay = Overlay::default();
        let node = |id: u64, text: &str| {
            let state = ElementState::Node {
                labels: vec![LabelId(1)],
                properties: vec![(crate::ids::KeyId(1), Value::string(text))],
            };
            (ElementId::Node(NodeId(id)), Some(state))
        };
        let put = |overlay: &mut Overlay, (element, state), clause| {
            overlay.put(
                element,
                &Sequence::new(0, clause).into(),
                Changed::ALL,
                state,
            );
        };
        put(&mut overlay, node(1, "a text"), 1);
        let kept = overlay.memory;
        assert!(kept > 100, "{kept}");
        let mark = overlay.mark();
        put(&mut overlay, node(1, "a text"), 2);
        assert!(overlay.memory > kept);
        let twice = overlay.memory;
        // Written again where nobody has seen it.
        put(&mut overlay, node(1, "a text"), 2);
        assert_eq!(overlay.memory, twice);
        overlay.rollback_to(mark);
        assert_eq!(overlay.memory, kept);
        // Of a new element what finds it stays.
        put(&mut overlay, node(2, &"long".repeat(1_000)), 3);
        assert!(overlay.memory > kept + 4_000);
        overlay.rollback_to(mark);
        assert!(overlay.memory < kept + 100);
    }
}
