//! The states of one element in a transaction: what they take in memory, and their bytes while they are staged.
//!
//! ```text
//! written := changed base has-committed(1) [state] count (sequence noted state has-provenance(1) [provenance])…
//! state   := length(4) record                    empty for none; the record of a base has the version since which it holds
//! ```

use std::sync::Arc;

use smallvec::SmallVec;

use super::Seen;
use crate::ids::{ElementId, Version};
use crate::log::provenance::Provenance;
use crate::schema::catalog::Catalog;
use crate::store::encoding::record::{ElementState, RecordRef, encode_record};
use crate::store::encoding::varint::{Reader, put_u64};
use crate::store::encoding::{DecodeError, EncodeError};
use crate::transaction::{Changed, Sequence};
use crate::valid_time::timeline::encoded::Encoded;
use crate::value::Value;

/// About what an element takes in the table of elements.
pub(super) const ELEMENT_MEMORY: usize = size_of::<ElementId>() + size_of::<Written>() + 16;

/// What it takes to apply a change of a stored element: the rows that are read, those of the history, and the store's copy of the batch.
const NODE_APPLY_MEMORY: usize = 384;
/// The same for a relationship, which also has a row at each of its ends.
const RELATIONSHIP_APPLY_MEMORY: usize = 1_280;

/// About what a state takes beside what is in it: its places in the list of its element and in the journal,
/// and what is allocated for it.
pub(super) const STATE_MEMORY: usize =
    2 * size_of::<OwnState>() + size_of::<ElementId>() + size_of::<ElementState>() + 32;

/// The states of one element in a transaction.
#[derive(Clone)]
pub(crate) struct Written {
    /// Its state in the view, and since when.
    pub base: Option<(Version, Arc<ElementState>)>,
    /// The states the transaction gave it, in the order of writing.
    pub(super) states: SmallVec<OwnState, 1>,
    /// Its state after the last commit ahead of the transaction's end that changed it.
    pub(super) committed: Option<Option<Dated>>,
    /// What its writes may have changed, also those that were taken back.
    pub changed: Changed,
}

/// A state that the transaction gave an element.
#[derive(Clone)]
pub(super) struct OwnState {
    pub sequence: Sequence,
    /// Where in the journal it is noted.
    pub noted: usize,
    /// `None` is deleted.
    pub state: Option<Arc<ElementState>>,
    /// Where a deletion comes from; a state says so itself.
    pub provenance: Option<Arc<Provenance>>,
    /// About what it takes in memory beyond the state before it.
    pub memory: usize,
}

impl OwnState {
    /// Sets what it takes. A timeline grows write by write, and its states share most of it.
    pub fn measure(&mut self, before: Option<&Self>) {
        let (state, provenance) = (self.state.as_deref(), self.provenance.as_deref());
        let before = before.and_then(|before| before.state.as_deref());
        let before = before.filter(|before| before.has_timeline());
        let unshared = state
            .zip(before)
            .and_then(|(state, before)| state.since(before));
        let provenance = provenance.map_or(0, Provenance::bytes);
        self.memory =
            STATE_MEMORY + unshared.as_ref().or(state).map_or(0, memory_of_state) + provenance;
    }
}

impl Written {
    /// One without states. Adds what it takes to some memory.
    pub(super) fn new(base: Option<(Version, Arc<ElementState>)>, memory: &mut usize) -> Self {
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
    pub fn memory(&self) -> usize {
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

    /// Whether a check has to look at it even where no times were ever stated: it is a deleted node, or a rule is about it.
    pub fn is_demanding(&self, element: ElementId, catalog: &Catalog) -> bool {
        match self.latest() {
            Some(state) => catalog.has_rules_of(state),
            None => matches!(element, ElementId::Node(_)),
        }
    }

    /// How it looks to a read below a sequence.
    pub fn seen(&self, below: u64) -> Seen {
        match self.states.iter().rev().find(|own| own.sequence.0 < below) {
            Some(own) => Seen::Own(own.state.clone()),
            None => Seen::AsStored,
        }
    }

    /// Drops the states from a place of the journal on that no read can see any more. No read is bound between the `settled`
    /// sequences. Without this, an element that is written between all stagings would grow with each of them.
    pub(super) fn drop_unseen(&mut self, marked: usize, settled: (Sequence, Sequence)) {
        for at in (1..self.states.len()).rev() {
            let (own, next) = (&self.states[at - 1], self.states[at].sequence);
            if own.noted >= marked
                && (own.sequence == next || own.sequence >= settled.0 && next < settled.1)
            {
                self.states.remove(at - 1);
            }
        }
    }

    /// Whether the transaction has given it a state of its own. One whose change came to nothing has none.
    pub fn has_state(&self) -> bool {
        !self.states.is_empty()
    }

    /// About what it takes in memory with its states.
    pub fn whole_memory(&self) -> usize {
        let states = self.states.iter().map(|own| own.state.as_deref());
        self.memory()
            + states
                .map(|state| STATE_MEMORY + state.map_or(0, memory_of_state))
                .sum::<usize>()
    }

    /// The state with all writes.
    pub fn latest(&self) -> Option<&Arc<ElementState>> {
        match self.states.last() {
            Some(own) => own.state.as_ref(),
            None => self.base.as_ref().map(|(_, state)| state),
        }
    }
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
pub(super) fn memory_of_state(state: &ElementState) -> usize {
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

/// A state, and the version since which it holds.
type Dated = (Version, Arc<ElementState>);

fn put_state(
    state: Option<(Version, &ElementState)>,
    out: &mut Vec<u8>,
) -> Result<(), EncodeError> {
    let start = out.len() + 4;
    out.extend([0; 4]);
    if let Some((from, state)) = state {
        encode_record(from, state, out)?;
    }
    let length = (out.len() - start) as u32;
    out[start - 4..start].copy_from_slice(&length.to_le_bytes());
    Ok(())
}

fn read_state(reader: &mut Reader<'_>) -> Result<Option<Dated>, DecodeError> {
    let length = u32::from_le_bytes(reader.array("length of a state")?);
    if length == 0 {
        return Ok(None);
    }
    let record = RecordRef::parse(reader.take(length as usize, "state")?)?;
    Ok(Some((record.from(), Arc::new(record.state()?))))
}

impl Written {
    pub(super) fn encode(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        let put_dated = |dated: &Option<Dated>, out: &mut Vec<u8>| {
            put_state(dated.as_ref().map(|(from, state)| (*from, &**state)), out)
        };
        put_u64(self.changed.0.into(), out);
        put_dated(&self.base, out)?;
        out.push(self.committed.is_some().into());
        self.committed
            .iter()
            .try_for_each(|it| put_dated(it, out))?;
        put_u64(self.states.len() as u64, out);
        for own in &self.states {
            put_u64(own.sequence.0, out);
            put_u64(own.noted as u64, out);
            put_state(own.state.as_deref().map(|state| (Version(0), state)), out)?;
            out.push(own.provenance.is_some().into());
            own.provenance.iter().for_each(|it| it.encode(out));
        }
        Ok(())
    }

    /// Reads those bytes. The states are not [measured](OwnState::measure).
    pub(super) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let reader = &mut Reader::new(bytes);
        let mut written = Self {
            changed: Changed(reader.varint_u32("changes")?),
            base: read_state(reader)?,
            committed: reader
                .flag("commit")?
                .then(|| read_state(reader))
                .transpose()?,
            states: SmallVec::new(),
        };
        for _ in 0..reader.varint("states")? {
            let (sequence, noted) = (reader.varint("sequence")?, reader.varint("place")?);
            let state = read_state(reader)?.map(|(_, state)| state);
            let provenance = reader
                .flag("provenance")?
                .then(|| Provenance::decode(reader));
            written.states.push(OwnState {
                sequence: Sequence(sequence),
                noted: noted as usize,
                state,
                provenance: provenance.transpose()?.map(Arc::new),
                memory: 0,
            });
        }
        Ok(written)
    }
}
