//! The writes of a transaction, as a layer over its view.
//!
//! Each element written has the list of its states, each with the sequence (statement, turn, clause)
//! that made it; a read bound by a sequence takes the last state below it. What scans need beside
//! (which nodes *may* have got a label, a value, a relationship) is kept as sets of candidates that
//! only grow: whether a candidate counts is decided by its element's state at the sequence, so there
//! is one truth and rolling back a statement is popping states.

mod deferred;

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::sync::{Arc, OnceLock, Weak};

use indexmap::IndexMap;
use parking_lot::Mutex;
use smallvec::SmallVec;

use self::deferred::Deferred;
pub(crate) use self::deferred::OverlayLock;
use super::{Changed, Sequence, Writing};
use crate::ids::{Direction, ElementId, LabelId, NodeId, RelationshipId, TypeId, Version};
use crate::log::provenance::{PROVENANCE_KEY, Provenance};
use crate::read::{ends_of, place};
use crate::store::blocks::Space;
use crate::store::encoding::record::ElementState;
use crate::store::rows::{AdjacencyKey, Key};
use crate::valid_time::timeline::encoded::Encoded;
use crate::value::Value;

/// About what an entry of a set of candidates takes beside its key.
const CANDIDATE_MEMORY: usize = 24;

/// About what the adjacency rows of a relationship take as candidates.
const ADJACENCY_MEMORY: usize = 2 * (size_of::<AdjacencyKey>() + CANDIDATE_MEMORY);

/// About what an effect takes beside its state.
const EFFECT_BYTES: usize = 12;

/// About what an element takes in the table of elements.
const ELEMENT_MEMORY: usize = size_of::<ElementId>() + size_of::<Written>() + 16;

/// What it takes to apply a change of a stored element: the rows that are read, those of the history, and the store's copy of the batch.
const NODE_APPLY_MEMORY: usize = 384;
/// The same for a relationship, which also has a row at each of its ends.
const RELATIONSHIP_APPLY_MEMORY: usize = 1_280;

/// About what a state takes beside what is in it: its places in the list of its element and in the journal,
/// and what is allocated for it.
const STATE_MEMORY: usize =
    2 * size_of::<OwnState>() + size_of::<ElementId>() + size_of::<ElementState>() + 32;

/// The states of one element in a transaction.
pub(crate) struct Written {
    /// Its state in the view, and since when.
    pub base: Option<(Version, Arc<ElementState>)>,
    /// The states the transaction gave it, in the order of writing.
    states: SmallVec<OwnState, 1>,
    /// Its state after the last commit ahead of the transaction's end that changed it.
    committed: Option<Option<(Version, Arc<ElementState>)>>,
    /// What its writes may have changed, also those that were taken back.
    pub changed: Changed,
}

/// A state that the transaction gave an element.
struct OwnState {
    sequence: Sequence,
    /// Where in the journal it is noted.
    noted: usize,
    /// `None` is deleted.
    state: Option<Arc<ElementState>>,
    /// Where a deletion comes from; a state says so itself.
    provenance: Option<Arc<Provenance>>,
    /// About what it takes in an effect, and in memory, beyond the state before it.
    bytes: usize,
    memory: usize,
}

impl OwnState {
    /// Sets what it takes. A timeline grows write by write, and its states share most of it.
    fn measure(&mut self, before: Option<&Self>) {
        let (state, provenance) = (self.state.as_deref(), self.provenance.as_deref());
        let before = before.and_then(|before| before.state.as_deref());
        let before = before.filter(|before| before.has_timeline());
        let unshared = state
            .zip(before)
            .and_then(|(state, before)| state.since(before));
        let [bytes, known] = [state, before].map(|state| state.map_or(0, size_of_state));
        let provenance = provenance.map_or(0, Provenance::bytes);
        self.bytes = EFFECT_BYTES + bytes.saturating_sub(known) + provenance;
        self.memory =
            STATE_MEMORY + unshared.as_ref().or(state).map_or(0, memory_of_state) + provenance;
    }
}

impl Written {
    /// One without states. Adds what it takes to some memory.
    fn new(base: Option<(Version, Arc<ElementState>)>, memory: &mut usize) -> Self {
        let written = Self {
            base,
            states: SmallVec::new(),
            committed: None,
            changed: Changed::default(),
        };
        *memory += written.memory();
        written
    }

    /// The state that the next commit changes, and since when it is.
    pub fn before(&self) -> Option<&(Version, Arc<ElementState>)> {
        match &self.committed {
            Some(committed) => committed.as_ref(),
            None => self.base.as_ref(),
        }
    }

    /// Whether no check has seen it in another state than the one of the view and the latest.
    pub fn is_written_once(&self) -> bool {
        self.states.len() == 1
    }

    /// Whether the next commit changes it.
    pub fn is_changed(&self) -> bool {
        match (self.before(), self.latest()) {
            (None, None) => false,
            (Some((_, before)), Some(after)) => before != after,
            (None, Some(after)) => Encoded::of(after).bytes != Encoded::NOTHING.bytes,
            _ => true,
        }
    }

    /// About what it takes in memory, without the states of the transaction, and what applying its change will take on every member.
    fn memory(&self) -> usize {
        let base = self.base.as_ref();
        ELEMENT_MEMORY
            + base.map_or(0, |(_, state)| {
                let rows = match **state {
                    ElementState::Node { .. } => NODE_APPLY_MEMORY,
                    ElementState::Relationship { .. } => RELATIONSHIP_APPLY_MEMORY,
                };
                size_of::<ElementState>() + rows + 2 * memory_of_state(state)
            })
    }

    /// Where its deletion comes from, if that is the last write and it was said.
    pub fn provenance_of_deletion(&self) -> Option<&Provenance> {
        self.states.last()?.provenance.as_deref()
    }

    /// The state with all writes.
    pub fn latest(&self) -> Option<&Arc<ElementState>> {
        match self.states.last() {
            Some(own) => own.state.as_ref(),
            None => self.base.as_ref().map(|(_, state)| state),
        }
    }
}

/// How an element looks through an overlay.
pub(crate) enum Seen {
    /// As in the view.
    AsStored,
    /// As the transaction left it; `None` is deleted.
    Own(Option<Arc<ElementState>>),
}

/// Writes to elements, by their sequences.
pub(crate) type ElementWrites = Mutex<BTreeSet<(u64, ElementId)>>;

/// The writes of a transaction.
#[derive(Default)]
pub(crate) struct Overlay {
    /// In the order in which they came, which is that of their memory too.
    elements: IndexMap<ElementId, Written, foldhash::fast::RandomState>,
    deferred: Deferred,
    /// The elements in the order of their states.
    journal: Vec<ElementId>,
    /// The length of the journal at the last mark: states before it must not be overwritten.
    marked: usize,
    /// The length of the journal at the last commit ahead.
    committed: usize,
    /// Elements written since the last check, by their place in the journal.
    pub checked: usize,
    /// Elements that are not yet as they have to be at the end of the transaction.
    pub unfinished: BTreeSet<ElementId>,
    /// No read is bound by a sequence between the two.
    pub settled: (Sequence, Sequence),
    /// For each space a bit for each id that was written at some time, by the id over 64.
    ids: [BTreeMap<u64, u64>; 2],
    /// The adjacency rows of relationships created, from when they are first asked for: most transactions never do.
    adjacency: OnceLock<BTreeSet<AdjacencyKey>>,
    /// Whether a stored relationship was deleted or given times, so that a row of one may not count.
    pub hides_relationships: bool,
    /// Labels that a stored node has lost at some time: to a write, with its deletion, or perhaps to stated times.
    pub lost_labels: BTreeSet<LabelId>,
    /// Nodes that got a label at some time.
    pub labels: BTreeSet<(LabelId, NodeId)>,
    /// Property rows that came to be at some time: as they came, and in order from when they are first asked for.
    unsorted_values: Mutex<Vec<Key>>,
    values: OnceLock<BTreeSet<Key>>,
    /// How often an element was given a state, or had one taken back.
    pub changes: u64,
    /// Those who are told of each write.
    watches: Vec<Weak<ElementWrites>>,
    /// Roughly the bytes of the effects.
    pub bytes: usize,
    /// Roughly the bytes of all this in memory.
    pub memory: usize,
}

impl Overlay {
    pub fn is_empty(&self) -> bool {
        self.elements.is_empty()
    }

    /// Whether more than one element is written.
    pub fn has_several(&self) -> bool {
        self.elements.len() > 1
    }

    /// How an element looks to a read below a sequence.
    pub fn see(&self, element: ElementId, below: u64) -> Seen {
        let Some(written) = self.elements.get(&element) else {
            return Seen::AsStored;
        };
        let seen = written
            .states
            .iter()
            .rev()
            .find(|own| own.sequence.0 < below);
        match seen {
            Some(own) => Seen::Own(own.state.clone()),
            None => Seen::AsStored,
        }
    }

    /// Whether such a read sees an element otherwise than as stored.
    #[inline]
    pub fn is_seen(&self, element: ElementId, below: u64) -> bool {
        let written = self.elements.get(&element);
        written.is_some_and(|written| written.states.iter().any(|own| own.sequence.0 < below))
    }

    pub fn written(&self, element: ElementId) -> Option<&Written> {
        self.elements.get(&element)
    }

    /// Whether the transaction has given an element a state of its own. One whose change came to
    /// nothing is written without having one.
    pub fn has_state(&self, element: ElementId) -> bool {
        self.elements
            .get(&element)
            .is_some_and(|written| !written.states.is_empty())
    }

    /// Where the writes to an element that are still to be committed come from, as far as that was said and it exists.
    pub fn provenance(&self, element: ElementId) -> Option<Provenance> {
        let last = self.elements.get(&element)?.states.last()?;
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
    ) -> impl Iterator<Item = &AdjacencyKey> {
        let key = move |type_id: u32, end: u64| AdjacencyKey {
            node,
            direction,
            type_id: TypeId(type_id),
            neighbour: other.unwrap_or(NodeId(end)),
            relationship: RelationshipId(end),
        };
        let rows = self.sorted_adjacency();
        let type_from = move |first: u32| {
            let of = |type_id, end| AdjacencyKey {
                neighbour: NodeId(end),
                ..key(type_id, end)
            };
            let row = rows.range(of(first, 0)..=of(u32::MAX, u64::MAX)).next();
            row.map(|row| row.type_id.0)
        };
        let all = types.is_empty().then(|| type_from(0)).flatten();
        let all = successors(all, move |before| type_from(before.checked_add(1)?));
        let named = types.iter().enumerate();
        let named = named.filter(|(at, type_id)| !types[..*at].contains(type_id));
        all.chain(named.map(|(_, type_id)| type_id.0))
            .flat_map(move |type_id| rows.range(key(type_id, 0)..=key(type_id, u64::MAX)))
    }

    fn sorted_adjacency(&self) -> &BTreeSet<AdjacencyKey> {
        self.adjacency.get_or_init(|| {
            // A view of an earlier instant may lack the rows of a relationship whose times were changed.
            let is_timed = |own: &Written| {
                own.states
                    .iter()
                    .any(|own| own.state.as_ref().is_some_and(|it| it.has_timeline()))
            };
            let created = self
                .elements()
                .filter(|(_, written)| written.base.is_none() || is_timed(written));
            let rows = created.filter_map(|(element, written)| {
                let mut states = written.states.iter();
                adjacency_of(element, states.find_map(|own| own.state.as_deref())?)
            });
            rows.flatten().collect()
        })
    }

    /// All elements written.
    pub fn elements(&self) -> impl Iterator<Item = (ElementId, &Written)> {
        self.elements
            .iter()
            .map(|(element, written)| (*element, written))
    }

    /// The ids from one on that were written at some time, ascending.
    pub fn ids_from(&self, space: Space, first: u64) -> impl Iterator<Item = u64> {
        let words = self.ids[space as usize].range(first / 64..);
        words.flat_map(move |(word, bits)| {
            let ids = (0..64).map(move |bit| word * 64 + bit);
            ids.filter(move |id| *id >= first && bits >> (id % 64) & 1 == 1)
        })
    }

    /// The elements written since the last check, each once; at the end also those that were unfinished.
    pub fn unchecked(&self, is_end: bool) -> Vec<ElementId> {
        let mut elements = self.journal[self.checked.min(self.journal.len())..].to_vec();
        if is_end {
            elements.extend(&self.unfinished);
        }
        elements.sort_unstable();
        elements.dedup();
        elements
    }

    /// The last own state of an element, without the layers of its timeline that a check has passed already.
    pub fn unchecked_state(&self, element: ElementId) -> Option<Arc<ElementState>> {
        let states = &self.elements.get(&element)?.states;
        let state = states.last()?.state.as_ref()?;
        let since_check = || {
            let checked = states
                .partition_point(|own| own.noted < self.checked)
                .checked_sub(1)?;
            let checked = states[checked].state.as_deref()?;
            let is_passed =
                checked.labels() == state.labels() && !self.unfinished.contains(&element);
            state.since(checked).filter(|_| is_passed).map(Arc::new)
        };
        Some(since_check().unwrap_or_else(|| Arc::clone(state)))
    }

    /// All is checked up to now; what is overwritten after this is noted anew.
    pub fn all_checked(&mut self) {
        self.deferred.all_checked();
        self.checked = self.journal.len();
        self.marked = self.journal.len();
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

    /// Property rows that came to be at some time.
    pub fn values(&self) -> &BTreeSet<Key> {
        let sort = || BTreeSet::from_iter(std::mem::take(&mut *self.unsorted_values.lock()));
        self.values.get_or_init(sort)
    }

    /// Notes a property row that comes to be. One that may be there already takes no memory again.
    pub fn note_value(&mut self, row: Key, may_be_there: bool) {
        if may_be_there {
            self.values();
        }
        let bytes = size_of::<Key>() + CANDIDATE_MEMORY + if row.spilled() { row.len() } else { 0 };
        match self.values.get_mut() {
            Some(values) => self.memory += bytes * usize::from(values.insert(row)),
            None => {
                self.unsorted_values.get_mut().push(row);
                self.memory += bytes;
            }
        }
    }

    /// Gives an element a state. Its base must have been noted, if it has one.
    pub fn put(
        &mut self,
        element: ElementId,
        writing: &Writing,
        changed: Changed,
        state: Option<ElementState>,
    ) {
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
            noted: self.journal.len(),
            provenance,
            bytes: 0,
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
        let (gone, new) = match written.states.as_mut_slice() {
            [.., last] if last.sequence == sequence && last.noted >= self.marked => {
                own.noted = last.noted;
                (Some(std::mem::replace(last, own)), 1)
            }
            [.., before, last]
                if before.sequence >= self.settled.0
                    && last.sequence < self.settled.1
                    && before.noted >= self.marked =>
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
            self.bytes = self.bytes.saturating_sub(gone.bytes);
            self.memory = self.memory.saturating_sub(gone.memory);
        }
        // Those that have another before them now.
        for at in written.states.len() - new..written.states.len() {
            let (earlier, later) = written.states.split_at_mut(at);
            let (bytes, memory, own) = (later[0].bytes, later[0].memory, &mut later[0]);
            own.measure(earlier.last());
            self.bytes = self.bytes.saturating_sub(bytes) + own.bytes;
            self.memory = self.memory.saturating_sub(memory) + own.memory;
        }
    }

    /// All writes so far have become a version; what is written from here on starts from it. Marks
    /// made before lose their meaning.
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
        self.bytes = 0;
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
                adjacency.extend(adjacency_of(element, state).into_iter().flatten());
            }
        }
    }

    /// The writes from a sequence on, to which all that follow are added for as long as it is held.
    pub fn watch(&mut self, first: u64) -> Arc<ElementWrites> {
        let (mut writes, statement) = (BTreeSet::new(), Sequence(first).first_of_statement());
        // Statements write one after the other, so the earlier ones need not be gone through.
        for (at, element) in self.journal.iter().enumerate().rev() {
            let states = self.elements.get(element).map_or(&[][..], |it| &it.states);
            let Ok(own) = states.binary_search_by_key(&at, |own| own.noted) else {
                continue;
            };
            match states[own].sequence {
                sequence if sequence < statement => break,
                Sequence(sequence) => {
                    writes.extend((sequence >= first).then_some((sequence, *element)))
                }
            }
        }
        let writes = Arc::new(Mutex::new(writes));
        self.watches.retain(|watch| watch.strong_count() > 0);
        self.watches.push(Arc::downgrade(&writes));
        writes
    }

    fn note_change(&mut self, element: ElementId, sequence: Sequence) {
        self.changes += 1;
        for writes in self.watches.iter().filter_map(Weak::upgrade) {
            writes.lock().insert((sequence.0, element));
        }
    }

    /// Remembers the present so that it can be returned to.
    pub fn mark(&mut self) -> usize {
        self.marked = self.journal.len();
        self.marked
    }

    /// Takes back every state since a mark.
    pub fn rollback_to(&mut self, mark: usize) {
        while self.journal.len() > mark {
            let Some(element) = self.journal.pop() else {
                break;
            };
            self.note_change(element, Sequence(0));
            let Some(written) = self.elements.get_mut(&element) else {
                continue;
            };
            if let Some(own) = written.states.pop() {
                self.bytes = self.bytes.saturating_sub(own.bytes);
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

/// At most the bytes of a state in an effect.
pub(crate) fn size_of_state(state: &ElementState) -> usize {
    let properties = state.properties().iter();
    4 + state.labels().len()
        + properties
            .map(|(_, value)| 2 + size_in_effect(value))
            .sum::<usize>()
}

/// About the memory of what a state holds.
fn memory_of_state(state: &ElementState) -> usize {
    let properties = state.properties().iter();
    size_of_val(state.labels())
        + properties
            .map(|(key, value)| size_of_val(key) + size_of_val(value) + value.heap_bytes())
            .sum::<usize>()
}

/// About the bytes of a value in an effect.
fn size_in_effect(value: &Value) -> usize {
    let of_item = |item: &Value| match item {
        Value::String(text) => 1 + text.len(),
        Value::Bytes(bytes) => 1 + bytes.len(),
        Value::Sealed(sealed) => 1 + sealed.ciphertext.len(),
        _ => 1,
    };
    match value {
        // A stored list has no lists.
        Value::List(items) => 1 + items.iter().map(of_item).sum::<usize>(),
        item => of_item(item),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
                    assert_eq!(Vec::from_iter(found), Vec::from_iter(expected));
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
        let kept = (overlay.bytes, overlay.memory);
        assert!(kept.0 > 6 && kept.1 > 100, "{kept:?}");
        let mark = overlay.mark();
        put(&mut overlay, node(1, "a text"), 2);
        assert!(overlay.bytes > kept.0 && overlay.memory > kept.1);
        let twice = (overlay.bytes, overlay.memory);
        // Written again where nobody has seen it.
        put(&mut overlay, node(1, "a text"), 2);
        assert_eq!((overlay.bytes, overlay.memory), twice);
        overlay.rollback_to(mark);
        assert_eq!((overlay.bytes, overlay.memory), kept);
        // Of a new element what finds it stays.
        put(&mut overlay, node(2, &"long".repeat(1_000)), 3);
        assert!(overlay.memory > kept.1 + 4_000);
        overlay.rollback_to(mark);
        assert_eq!(overlay.bytes, kept.0);
        assert!(overlay.memory < kept.1 + 100);
    }
}
