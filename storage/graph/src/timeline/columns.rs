//! Columns that say when elements are as their records have them, so that many are judged without a look at a timeline.
//!
//! They have keys, and so pages, like properties. No record has these keys: the values follow from what is *ahead* in its timeline.

use super::{Period, SAME, Said, TIMELINE_KEY, read_kind, read_steps};
use crate::encoding::DecodeError;
use crate::encoding::record::RecordRef;
use crate::encoding::varint::Reader;
use crate::ids::KeyId;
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
    let Some(Value::Bytes(timeline)) = record.property(TIMELINE_KEY)? else {
        return Ok(None);
    };
    Ok(bounds(&timeline)?[bound].map(Value::Int))
}

/// Whether the timeline of a record may say that the element holds within a period; `None` if it has none.
pub(crate) fn may_hold(
    record: &RecordRef<'_>,
    period: Period,
) -> Result<Option<bool>, DecodeError> {
    let Some(Value::Bytes(timeline)) = record.property(TIMELINE_KEY)? else {
        return Ok(None);
    };
    Ok(Some(match bounds(&timeline)? {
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

fn bounds(timeline: &[u8]) -> Result<Bounds, DecodeError> {
    let mut reader = Reader::new(timeline);
    let kind = read_kind(&mut reader)?;
    let ahead = read_steps(&mut reader, |said| match said {
        Said::Absent => None,
        said => Some(matches!(said, Said::OfRecord)),
    })?;
    let mut held = ahead
        .pieces()
        .filter_map(|(period, is_as_recorded)| Some((period, (*is_as_recorded)?)));
    Ok(match (held.next(), held.next()) {
        (None, _) => NEVER,
        (Some((Period { from, to }, true)), None) => [
            (from != Period::ALWAYS.from).then_some(from.0),
            to.map(|to| to.0 - 1),
            (kind == SAME).then_some(from.0),
        ],
        _ => [Some(IRREGULAR), None, None],
    })
}
