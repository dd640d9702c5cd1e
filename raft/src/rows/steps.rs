//! A round as steps on rows, and the steps that the [journal](super::journal) takes as its record.
//!
//! ```text
//! record := (length of the key u8 ‖ length of the value u32 LE ‖ key ‖ value)…
//! ```

use std::ops::Range;

use crate::pending::{Change, Request};
use crate::record::{self, Row};
use crate::types::{GroupId, LogIndex};

/// The most bytes of values in a record: what the journal takes is written twice.
const RECORD_BYTES_MAX: usize = 64 << 10;

/// The key of a row in one of the two families.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    Log([u8; 16]),
    Meta([u8; 9]),
}

impl Key {
    pub fn entry(group: GroupId, index: LogIndex) -> Self {
        Self::Log(record::log_key(group, index))
    }

    pub fn row(group: GroupId, row: Row) -> Self {
        Self::Meta(record::row_key(group, row))
    }

    pub fn of(bytes: &[u8]) -> Option<Self> {
        let log = bytes.try_into().map(Self::Log);
        log.or_else(|_| bytes.try_into().map(Self::Meta)).ok()
    }

    pub fn bytes(&self) -> &[u8] {
        match self {
            Self::Log(key) => key,
            Self::Meta(key) => key,
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    Put(Key, Vec<u8>),
    Delete(Key),
    DeleteRange(Range<Key>),
}

impl Step {
    /// Puts the value that `encode` makes of something.
    pub fn put<T>(key: Key, content: T, encode: impl Fn(&[u8], T, &mut Vec<u8>)) -> Self {
        let mut value = Vec::new();
        encode(key.bytes(), content, &mut value);
        Self::Put(key, value)
    }
}

pub(super) fn of_round(round: &[Request]) -> Vec<Step> {
    let mut steps = Vec::with_capacity(round.len());
    for Request { group, change, .. } in round {
        let (row, entry) = (|row| Key::row(*group, row), |at| Key::entry(*group, at));
        let delete_from = |first| Step::DeleteRange(entry(first)..entry(LogIndex(u64::MAX)));
        let put_members = |since: &_, members: &_| {
            Step::put(row(Row::Members), members, |key, members, value| {
                record::encode_members_at(key, since, members, value);
            })
        };
        match change {
            Change::Append(entries) => {
                let entries = entries.iter();
                steps
                    .extend(entries.map(|of| Step::put(entry(of.index), of, record::encode_entry)));
            }
            Change::TruncateAfter(last) => steps.push(delete_from(last.index.next())),
            Change::Purge { from, to } => steps.extend([
                Step::put(row(Row::Purged), to, record::encode_position),
                Step::DeleteRange(entry(from.next())..entry(to.index.next())),
            ]),
            Change::Vote(vote) => steps.push(Step::put(row(Row::Vote), vote, record::encode_vote)),
            Change::Committed(index) => {
                steps.push(Step::put(row(Row::Committed), *index, record::encode_index));
            }
            Change::Members(since, members) => steps.push(put_members(since, members)),
            Change::Image(image) => {
                steps.push(Step::put(row(Row::Image), image, record::encode_image));
            }
            Change::Stamps(stamped) => {
                steps.push(Step::put(row(Row::Stamps), stamped, record::encode_stamps));
            }
            Change::Forget => {
                steps.push(delete_from(LogIndex(0)));
                let rows = [Row::Purged, Row::Committed, Row::Closed, Row::Image];
                steps.extend(rows.map(row).map(Step::Delete));
                steps.push(put_members(&Default::default(), &Default::default()));
            }
        }
    }
    steps
}

/// The record of steps that are small and delete nothing.
pub(super) fn encode(steps: &[Step]) -> Option<Vec<u8>> {
    let mut record = Vec::with_capacity(512);
    for step in steps {
        match step {
            Step::Put(key, value) if record.len() + value.len() <= RECORD_BYTES_MAX => {
                record.push(key.bytes().len() as u8);
                record.extend((value.len() as u32).to_le_bytes());
                record.extend(key.bytes());
                record.extend(value);
            }
            _ => return None,
        }
    }
    Some(record)
}

/// The steps of records; none if these are other bytes.
pub(super) fn decode(mut records: &[u8]) -> Option<Vec<Step>> {
    let mut steps = Vec::new();
    while let Some(key_bytes) = records.split_off_first() {
        let value_bytes = u32::from_le_bytes(records.split_off(..4)?.try_into().ok()?);
        let key = Key::of(records.split_off(..usize::from(*key_bytes))?)?;
        let value = records.split_off(..value_bytes as usize)?;
        steps.push(Step::Put(key, value.to_vec()));
    }
    Some(steps)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_of_a_record_stay_and_no_part_of_them_is_one() {
        let steps = vec![Step::Put(Key::row(GroupId(3), Row::Vote), b"ab".to_vec())];
        let bytes = b"\x09\x02\0\0\0\0\0\0\0\0\0\0\x03\x01ab";
        assert_eq!(encode(&steps).unwrap(), bytes);
        assert_eq!(decode(bytes), Some(steps));
        assert!((1..bytes.len()).all(|length| decode(&bytes[..length]).is_none()));
    }
}
