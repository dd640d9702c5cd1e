//! The bytes of a timeline, read only as far as they are asked.
//!
//! ```text
//! timeline := kind(1) steps [steps]        kind 1: known is as ahead, and silent where that is absent;
//!                                          2: ahead, then known
//! steps    := count content (instant content)*       count of those behind the first; instants ascend
//! content  := 0 absent | 1 the properties of the record | 2 nothing is said | 3 count (key value)*
//! ```
//!
//! Instants are signed varints of microseconds since 1970, values `bytes` as in records.
//!
//! Steps differ in length, so one is found by passing those before it, or from the nearest of some [offsets](Encoded::offsets).

use std::sync::Arc;

use smallvec::SmallVec;

use super::{Period, Steps, TIMELINE_KEY};
use crate::ids::{KeyId, SystemTime};
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::{ElementState, Properties, RecordRef};
use crate::store::encoding::value::{bytes_within, decode_value, encode_value};
use crate::store::encoding::varint::{Reader, put_i64, put_u64};
use crate::store::rows::{put_bytes, read_bytes};
use crate::value::Value;

const SAME: u8 = 1;
const OWN: u8 = 2;

const ABSENT: u8 = 0;
const OF_RECORD: u8 = 1;
const SILENT: u8 = 2;
const OTHER: u8 = 3;

/// Offsets have one of so many steps.
const STEPS_PER_OFFSET: usize = 16;

/// What a timeline says of an instant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Content<'b> {
    #[default]
    Silent,
    Absent,
    OfRecord,
    /// The bytes of other properties, from their count on.
    Other(&'b [u8]),
}

impl<'b> Content<'b> {
    #[inline]
    fn read(reader: &mut Reader<'b>) -> Result<Self, DecodeError> {
        let offset = reader.offset();
        Ok(match reader.u8("content of a timeline")? {
            ABSENT => Self::Absent,
            OF_RECORD => Self::OfRecord,
            SILENT => Self::Silent,
            OTHER => {
                let rest = reader.rest();
                each_property(reader, |_, _| Ok(()))?;
                Self::Other(&rest[..rest.len() - reader.remaining()])
            }
            found => {
                return Err(DecodeError::Unknown {
                    what: "content of a timeline",
                    found,
                    offset,
                });
            }
        })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        match self {
            Self::Silent => out.push(SILENT),
            Self::Absent => out.push(ABSENT),
            Self::OfRecord => out.push(OF_RECORD),
            Self::Other(bytes) => out.extend([OTHER].iter().chain(*bytes)),
        }
    }

    /// Whether it says that the element holds.
    pub const fn holds(self) -> bool {
        matches!(self, Self::OfRecord | Self::Other(_))
    }

    /// Nothing, that the element does not hold, what `main` gives for the properties of the record, or what `other` makes of others.
    pub(super) fn said<T>(
        self,
        main: impl FnOnce() -> Result<T, DecodeError>,
        other: impl FnOnce(Properties) -> T,
    ) -> Result<Option<Option<T>>, DecodeError> {
        Ok(match self {
            Self::Silent => None,
            Self::Absent => Some(None),
            Self::OfRecord => Some(Some(main()?)),
            Self::Other(bytes) => {
                let mut properties = Properties::new();
                each_property(&mut Reader::new(bytes), |key, value| {
                    properties.push((key, decode_value(&mut Reader::new(value))?));
                    Ok(())
                })?;
                Some(Some(other(properties)))
            }
        })
    }
}

#[inline]
fn each_property(
    reader: &mut Reader<'_>,
    mut visit: impl FnMut(KeyId, &[u8]) -> Result<(), DecodeError>,
) -> Result<(), DecodeError> {
    for _ in 0..reader.count(3, "properties")? {
        let key = KeyId(reader.varint_u32("key")?);
        visit(key, read_bytes(reader, "value")?)?;
    }
    Ok(())
}

/// Appends the content that has other properties than the record.
pub(super) fn put_properties(properties: &[(KeyId, Value)], out: &mut Vec<u8>) {
    out.push(OTHER);
    put_u64(properties.len() as u64, out);
    let mut bytes = Vec::new();
    for (key, value) in properties {
        put_u64(u64::from(key.0), out);
        bytes.clear();
        // What cannot be stored was refused before.
        let _ = encode_value(value, &mut bytes);
        put_bytes(&bytes, out);
    }
}

/// The bytes of what is ahead, and of what is known unless that follows from it. Each comes with what appends its contents.
pub(super) fn encode<A, K>(
    (ahead, put_ahead): (&Steps<A>, impl Fn(&A, &mut Vec<u8>)),
    (known, put_known): (Option<&Steps<K>>, impl Fn(&K, &mut Vec<u8>)),
) -> Arc<[u8]> {
    let mut bytes = Vec::with_capacity(24);
    bytes.push(known.map_or(SAME, |_| OWN));
    put_steps(ahead, &mut bytes, put_ahead);
    if let Some(known) = known {
        put_steps(known, &mut bytes, put_known);
    }
    bytes.into()
}

fn put_steps<T>(steps: &Steps<T>, out: &mut Vec<u8>, put: impl Fn(&T, &mut Vec<u8>)) {
    put_u64(steps.0.len() as u64 - 1, out);
    for (place, (from, value)) in steps.0.iter().enumerate() {
        if place > 0 {
            put_i64(from.0, out);
        }
        put(value, out);
    }
}

/// A place among steps.
pub(super) struct Cursor<'b> {
    /// At the content of the next one.
    reader: Reader<'b>,
    /// When that begins, if there is one.
    from: Option<SystemTime>,
    /// How many follow it.
    behind: usize,
}

impl<'b> Cursor<'b> {
    fn first(mut reader: Reader<'b>) -> Result<Self, DecodeError> {
        Ok(Self {
            behind: reader.count(2, "timeline")?,
            from: Some(Period::ALWAYS.from),
            reader,
        })
    }

    #[inline]
    pub fn next(&mut self) -> Result<Option<(Period, Content<'b>)>, DecodeError> {
        let Some(from) = self.from.take() else {
            return Ok(None);
        };
        let content = Content::read(&mut self.reader)?;
        if let Some(behind) = self.behind.checked_sub(1) {
            let (what, offset) = ("valid time", self.reader.offset());
            (self.from, self.behind) = (Some(SystemTime(self.reader.signed(what)?)), behind);
            if self.from <= Some(from) {
                return Err(DecodeError::Invalid { what, offset });
            }
        }
        let to = self.from;
        Ok(Some((Period { from, to }, content)))
    }
}

/// The bytes of a timeline.
#[derive(Clone, Copy)]
pub(crate) struct Encoded<'b> {
    pub bytes: &'b [u8],
    /// None, or what [`Self::offsets`] gave.
    pub offsets: &'b [u8],
}

impl<'b> Encoded<'b> {
    /// What a record without a timeline comes to: it holds from its commit on.
    pub const PLAIN: Self = Self::new(&[OWN, 0, OF_RECORD, 0, SILENT]);

    /// It says nothing of the past, and does not hold ahead. No record has it: that would be a deletion.
    pub const NOTHING: Self = Self::new(&[OWN, 0, ABSENT, 0, SILENT]);

    pub(super) const fn new(bytes: &'b [u8]) -> Self {
        Self {
            bytes,
            offsets: &[],
        }
    }

    /// That of a state; of a [draft](super::draft), its recent part.
    pub fn of(state: &'b ElementState) -> Self {
        match super::draft::parts(state) {
            [Value::Bytes(bytes), ..] => Self::new(bytes),
            _ => Self::PLAIN,
        }
    }

    /// That of a record, if it has one.
    pub fn in_record(record: &RecordRef<'b>) -> Result<Option<Self>, DecodeError> {
        let bytes = record.property_bytes(TIMELINE_KEY)?.map(bytes_within);
        Ok(bytes.transpose()?.flatten().map(Self::new))
    }

    /// Whether what is known follows from what is ahead.
    pub(super) fn is_same(self) -> Result<bool, DecodeError> {
        match Reader::new(self.bytes).u8("timeline")? {
            kind @ (SAME | OWN) => Ok(kind == SAME),
            found => Err(DecodeError::Unknown {
                what: "timeline",
                found,
                offset: 0,
            }),
        }
    }

    /// A place among the first steps or the second, not behind an instant.
    pub(super) fn seek(self, is_second: bool, at: SystemTime) -> Result<Cursor<'b>, DecodeError> {
        let offsets = self.offsets.as_chunks().0.as_chunks::<4>().0;
        let numbers = |offset: &[[u8; 8]; 4]| offset.map(i64::from_le_bytes);
        let passed = offsets.partition_point(|it| numbers(it)[..2] <= [is_second.into(), at.0][..]);
        if let Some([_, from, offset, behind]) = offsets[..passed].last().map(numbers) {
            return Ok(Cursor {
                reader: Reader::at(self.bytes, offset as usize),
                from: Some(SystemTime(from)),
                behind: behind as usize,
            });
        }
        let mut first = Cursor::first(Reader::at(self.bytes, 1))?;
        if !is_second {
            return Ok(first);
        }
        while first.next()?.is_some() {}
        Cursor::first(first.reader)
    }

    /// Where some of the steps are, in four numbers each: whether it is of the second steps, and its [`Cursor`]. They are never stored.
    pub fn offsets(self) -> Result<Arc<[u8]>, DecodeError> {
        let mut offsets = Vec::new();
        for second in 0..=i64::from(!self.is_same()?) {
            let mut cursor = self.seek(second == 1, Period::ALWAYS.from)?;
            while let Some(SystemTime(from)) = cursor.from {
                let (offset, behind) = (cursor.reader.offset() as i64, cursor.behind as i64);
                offsets.extend([second, from, offset, behind].map(i64::to_le_bytes));
                for _ in 0..STEPS_PER_OFFSET {
                    cursor.next()?;
                }
            }
        }
        Ok(offsets.as_flattened().into())
    }

    /// Visits the steps of what is ahead, or known, that reach into a period, in the order of time.
    #[inline]
    fn each_step(
        self,
        is_ahead: bool,
        period: Period,
        mut visit: impl FnMut(Period, Content<'b>) -> Result<(), DecodeError>,
    ) -> Result<(), DecodeError> {
        let is_same = self.is_same()?;
        let mut cursor = self.seek(!is_ahead && !is_same, period.from)?;
        while period.to.is_none_or(|to| cursor.from < Some(to))
            && let Some((piece, content)) = cursor.next()?
        {
            let is_silent = !is_ahead && is_same && content == Content::Absent;
            if piece.to.is_none_or(|to| period.from < to) {
                visit(piece, if is_silent { Content::Silent } else { content })?;
            }
        }
        Ok(())
    }

    /// The same, cut off at the ends of the period.
    #[inline]
    pub fn each(
        self,
        is_ahead: bool,
        period: Period,
        mut visit: impl FnMut(Period, Content<'b>) -> Result<(), DecodeError>,
    ) -> Result<(), DecodeError> {
        self.each_step(is_ahead, period, |piece, content| {
            piece
                .meet(&period)
                .map_or(Ok(()), |piece| visit(piece, content))
        })
    }

    /// What `value` makes of these, and the default elsewhere.
    pub(super) fn steps<T: Clone + Default + PartialEq>(
        self,
        is_ahead: bool,
        period: Period,
        value: impl Fn(Content<'b>) -> Result<T, DecodeError>,
    ) -> Result<Steps<T>, DecodeError> {
        let mut pieces = SmallVec::<_, 4>::new();
        self.each(is_ahead, period, |piece, content| {
            pieces.push((piece, value(content)?));
            Ok(())
        })?;
        Ok(Steps::of(pieces))
    }

    /// Whether it says that the element holds throughout a period, or at no instant of it, if it is committed at a time; `None` if neither.
    pub fn holds_throughout(
        self,
        time: SystemTime,
        period: Period,
    ) -> Result<Option<bool>, DecodeError> {
        let (mut holds, mut is_absent) = (true, true);
        for (is_ahead, side) in Period::sides_of(time) {
            if let Some(part) = period.meet(&side) {
                self.each_step(is_ahead, part, |_, content| {
                    holds &= content.holds();
                    is_absent &= content == Content::Absent;
                    Ok(())
                })?;
            }
        }
        Ok((holds != is_absent).then_some(holds))
    }

    /// The contents in which the element holds, each once, ascending.
    pub(super) fn holding(self) -> Result<SmallVec<Content<'b>, 4>, DecodeError> {
        let mut contents = SmallVec::new();
        for is_ahead in [true]
            .into_iter()
            .chain((!self.is_same()?).then_some(false))
        {
            self.each_step(is_ahead, Period::ALWAYS, |_, content| {
                contents.extend(content.holds().then_some(content));
                Ok(())
            })?;
        }
        contents.sort_unstable();
        contents.dedup();
        Ok(contents)
    }

    /// The whole step that has an instant.
    pub fn at(
        self,
        is_ahead: bool,
        instant: SystemTime,
    ) -> Result<(Period, Content<'b>), DecodeError> {
        let mut found = (Period::ALWAYS, Content::Silent);
        self.each_step(is_ahead, Period::at(instant), |piece, content| {
            found = (piece, content);
            Ok(())
        })?;
        Ok(found)
    }
}
