//! Columns that say when elements are as their records have them, so that many are judged without a look at a timeline.
//!
//! They have keys, and so pages, like properties. No record has these keys: the values follow from what is *ahead* in its timeline.

use super::encoded::{Content, Encoded};
use super::{Period, TIMELINE_KEY};
use crate::ids::KeyId;
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::RecordRef;
use crate::value::Value;

/// The first and the last instant of the one period in which an element holds. Null where it has no bound.
pub(crate) const PERIOD_KEYS: [KeyId; 2] = [TIMELINE_COLUMNS[0], TIMELINE_COLUMNS[1]];

/// The same, but the first is null unless that period is all that the record says of the time before its commit, too.
pub(crate) const KNOWN_KEYS: [KeyId; 2] = [TIMELINE_COLUMNS[2], TIMELINE_COLUMNS[1]];

/// All of them.
pub(crate) const TIMELINE_COLUMNS: [KeyId; 3] = [
    KeyId(u32::MAX - 2),
    KeyId(u32::MAX - 3),
    KeyId(u32::MAX - 4),
];

/// What they have if it never holds.
const NEVER: Bounds = [Some(1), Some(0), None];

/// The first instant of one that has to be looked at by itself: it holds in several periods, or with other properties.
pub(crate) const IRREGULAR: i64 = 2;

type Bounds = [Option<i64>; 3];

/// The value that a record has in the column of a key.
pub(crate) fn column_value(
    record: &RecordRef<'_>,
    key: KeyId,
) -> Result<Option<Value>, DecodeError> {
    let Some(bound) = TIMELINE_COLUMNS.iter().position(|own| *own == key) else {
        return record.property(key);
    };
    let Some(timeline) = Encoded::in_record(record)? else {
        return Ok(None);
    };
    Ok(bounds(timeline)?[bound].map(Value::Int))
}

/// Whether the timeline of a record may say that the element holds within a period; `None` if it has none.
pub(crate) fn may_hold(
    record: &RecordRef<'_>,
    period: Period,
) -> Result<Option<bool>, DecodeError> {
    let Some(timeline) = Encoded::in_record(record)? else {
        return Ok(None);
    };
    Ok(Some(match bounds(timeline)? {
        [_, last, Some(first)] => {
            period.to.is_none_or(|to| first < to.0) && last.is_none_or(|last| period.from.0 <= last)
        }
        _ => true,
    }))
}

/// The keys of the columns that a property of a record goes into.
pub(crate) fn columns_of(key: &KeyId) -> &[KeyId] {
    match *key {
        TIMELINE_KEY => &TIMELINE_COLUMNS,
        _ => std::slice::from_ref(key),
    }
}

fn bounds(timeline: Encoded<'_>) -> Result<Bounds, DecodeError> {
    let is_same = timeline.is_same()?;
    let mut ahead = timeline.seek(false, Period::ALWAYS.from)?;
    let mut next_held = || loop {
        match ahead.next() {
            Ok(Some((_, Content::Absent))) => {}
            other => break other,
        }
    };
    Ok(match (next_held()?, next_held()?) {
        (None, _) => NEVER,
        (Some((Period { from, to }, Content::OfRecord)), None) => [
            (from != Period::ALWAYS.from).then_some(from.0),
            to.map(|to| to.0 - 1),
            is_same.then_some(from.0),
        ],
        _ => [Some(IRREGULAR), None, None],
    })
}
