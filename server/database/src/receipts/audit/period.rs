//! Periods of the audit trail.

use retrograph_engine::QueryError;
use retrograph_engine::functions::instant_named;
use retrograph_graph::value::Value;

use crate::receipts::records::LAST_RECEIPT;
use crate::receipts::start_of_id;
use crate::system_records::Record;

/// From an instant up to another, which is not included, in microseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::receipts) struct Period {
    pub from: i64,
    pub to: i64,
}

impl Period {
    /// The period between the first two of some moments. One that is null or missing leaves its side open.
    pub fn of(moments: &[Value]) -> Result<Self, QueryError> {
        let instant = |at: usize, open| match moments.get(at) {
            None | Some(Value::Null) => Ok(open),
            Some(moment) => instant_named(moment).map(|time| time.0),
        };
        Ok(Self {
            from: instant(0, i64::MIN)?,
            to: instant(1, i64::MAX)?,
        })
    }

    /// The period in which a version of a record was current, from its fields `from` and `to`.
    pub fn of_version(record: &Record) -> Result<Self, QueryError> {
        Self::of(&[record.value("from"), record.value("to")])
    }

    pub const fn contains(self, instant: i64) -> bool {
        self.from <= instant && instant < self.to
    }

    /// What two periods have in common, if anything.
    pub fn overlap(self, other: Self) -> Option<Self> {
        Some(Self {
            from: self.from.max(other.from),
            to: self.to.min(other.to),
        })
        .filter(|common| common.from < common.to)
    }

    /// The bounds of the ids of its receipts.
    pub fn ids(self) -> [[u8; 16]; 2] {
        // Ids have 48 bits for the milliseconds.
        let first = |instant: i64| match instant / 1_000 < 1 << 47 {
            true => (u128::from(u64::from_be_bytes(start_of_id(instant))) << 64).to_be_bytes(),
            false => LAST_RECEIPT,
        };
        [self.from, self.to].map(first)
    }
}
