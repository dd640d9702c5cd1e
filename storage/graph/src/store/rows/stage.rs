//! The rows of staged transactions. They are in the family `meta`, and none outlasts its transaction.
//!
//! ```text
//! 32 ‖ stage(8) ‖ 0 ‖ chunk(4) ‖ piece(4)  → bytes             a piece of a chunk of effects
//! 32 ‖ stage(8) ‖ 1 ‖ family(1) ‖ prefix   → nothing           a set whose segment the commit may have to seal
//! 33                                       → log index, entry  the staged commit that is being applied
//! 34                                       → chunks, counts    how far that has come
//! counts := count (statistic(6) change)…
//! ```

use std::collections::BTreeMap;

use super::closed::SetRange;
use super::meta::Statistic;
use super::{Key, VERSION_BYTES};
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::{Reader, put_i64, put_u64};
use crate::store::kv::Family;

/// The start of the rows of all staged transactions.
pub const STAGES_PREFIX: [u8; 1] = [32];
/// Key of the staged commit that is being applied.
pub const APPLYING_KEY: [u8; 1] = [33];
/// Key of its [`Progress`].
pub const PROGRESS_KEY: [u8; 1] = [34];

const PIECE: u8 = 0;
const DUE_SET: u8 = 1;

fn key(stage: u64, rest: &[&[u8]]) -> Key {
    let mut key = Key::from(&STAGES_PREFIX);
    key.extend_from_slice_copy(&stage.to_be_bytes());
    rest.iter()
        .for_each(|part| key.extend_from_slice_copy(part));
    key
}

/// The start of the rows of one staged transaction.
pub fn stage_prefix(stage: u64) -> Key {
    key(stage, &[])
}

/// The start of the pieces of a chunk.
pub fn chunk_prefix(stage: u64, chunk: u32) -> Key {
    key(stage, &[&[PIECE], &chunk.to_be_bytes()])
}

pub fn piece_key(stage: u64, [chunk, piece]: [u32; 2]) -> Key {
    key(
        stage,
        &[&[PIECE], &chunk.to_be_bytes(), &piece.to_be_bytes()],
    )
}

/// The start of the sets that are due.
pub fn due_prefix(stage: u64) -> Key {
    key(stage, &[&[DUE_SET]])
}

pub fn due_key(stage: u64, set: &SetRange) -> Key {
    let is_adjacency = u8::from(set.family == Family::Adjacency);
    key(stage, &[&[DUE_SET, is_adjacency], &set.prefix])
}

pub fn read_due_key(key: &[u8]) -> Result<SetRange, DecodeError> {
    let mut reader = Reader::at(key, due_prefix(0).len());
    let family = match reader.flag("family of a set")? {
        true => Family::Adjacency,
        false => Family::Index,
    };
    Ok(SetRange::new(family, Key::from(reader.rest())))
}

/// The value under [`APPLYING_KEY`].
pub fn applying_value(index: u64, entry: &[u8]) -> Vec<u8> {
    let mut value = Vec::new();
    put_u64(index, &mut value);
    value.extend_from_slice(entry);
    value
}

/// Reads that value.
pub fn read_applying(value: &[u8]) -> Result<(u64, &[u8]), DecodeError> {
    let mut reader = Reader::new(value);
    Ok((reader.varint("log index")?, reader.rest()))
}

/// How far a staged commit has been applied.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The number of chunks whose rows are written.
    pub chunks: u32,
    /// What these change in numbers.
    pub counts: BTreeMap<Statistic, i64>,
}

impl Progress {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_u64(u64::from(self.chunks), &mut out);
        put_u64(self.counts.len() as u64, &mut out);
        for (statistic, change) in &self.counts {
            out.extend_from_slice(&statistic.prefix());
            put_i64(*change, &mut out);
        }
        out
    }

    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let (chunks, mut counts) = (reader.varint_u32("chunks")?, BTreeMap::new());
        for _ in 0..reader.count(7, "counts")? {
            let key = [reader.take(6, "statistic")?, &[0; VERSION_BYTES]].concat();
            counts.insert(Statistic::read_key(&key)?.0, reader.signed("change")?);
        }
        Ok(Self { chunks, counts })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::LabelId;
    use crate::store::rows::label_prefix;

    #[test]
    fn rows_keep_their_bytes() {
        let stage = [32, 0, 0, 0, 0, 0, 0, 0, 3];
        let piece = [&stage[..], &[0, 0, 0, 0, 2, 0, 0, 0, 1]].concat();
        assert_eq!(piece_key(3, [2, 1]).as_slice(), piece);
        let set = SetRange::new(Family::Index, label_prefix(LabelId(7)));
        let due = [&stage[..], &[1, 0, 0, 0, 0, 0, 7]].concat();
        assert_eq!(due_key(3, &set).as_slice(), due);
        assert_eq!(read_due_key(&due), Ok(set));
        let progress = Progress {
            chunks: 2,
            counts: [(Statistic::Label(LabelId(7)), -1)].into(),
        };
        assert_eq!(progress.encode(), [2, 1, 5, 2, 0, 0, 0, 7, 1]);
        assert_eq!(Progress::decode(&progress.encode()), Ok(progress));
    }
}
