//! Timelines: when in the world the states of an element hold.
//!
//! What a commit writes without saying when holds from the commit on, and nothing is kept for it. An element
//! whose times were stated has a [`Timeline`], which says two things:
//!
//! * *ahead*: for every instant from its commit on, what holds then;
//! * *known*: for instants before its commit, what the commit says of them. Where it says nothing, the version
//!   before decides. So what held once is read from the versions that ended, and no record grows with its past.
//!
//! A record keeps the timeline as one more property, under a key that no name has ([`TIMELINE_KEY`]); hashes of
//! effects cover it like any other. The other properties of the record are those of one of its times: of the
//! moment of writing, if the element holds then.
//!
//! ```text
//! timeline := kind(1) steps [steps]        kind 1: known is as ahead, and silent where that is absent;
//!                                          2: ahead, then known
//! steps    := count content (instant content)*       count of those behind the first; instants ascend
//! content  := 0 absent | 1 the properties of the record | 2 nothing is said | 3 count (key value)*
//! ```
//!
//! Instants are signed varints of microseconds since 1970, values `bytes` as in records.

pub(crate) mod columns;

use std::fmt;
use std::sync::Arc;

use crate::encoding::DecodeError;
use crate::encoding::record::{ElementState, Properties, RecordRef};
use crate::encoding::value::{decode_value, encode_value};
use crate::encoding::varint::{Reader, put_i64, put_u64};
use crate::ids::{KeyId, SystemTime};
use crate::provenance::PROVENANCE_KEY;
use crate::rows::{put_bytes, read_bytes};
use crate::value::Value;
use crate::value::temporal::DateTime;

/// The key of the property that keeps the timeline. Names are numbered from 0 on and never come to it.
pub(crate) const TIMELINE_KEY: KeyId = KeyId(u32::MAX);

const SAME: u8 = 1;
const OWN: u8 = 2;

const ABSENT: u8 = 0;
const OF_RECORD: u8 = 1;
const SILENT: u8 = 2;
const OTHER: u8 = 3;

/// A stretch of valid time, from its first instant up to, not including, its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Period {
    /// The first instant.
    pub from: SystemTime,
    /// The first instant after it; `None` is for ever.
    pub to: Option<SystemTime>,
}

impl Period {
    /// All of time.
    pub const ALWAYS: Self = Self {
        from: SystemTime(i64::MIN),
        to: None,
    };

    /// From an instant on.
    #[must_use]
    pub const fn since(from: SystemTime) -> Self {
        Self { from, to: None }
    }

    /// What it has in common with another; `None` if nothing.
    #[must_use]
    pub fn meet(&self, other: &Self) -> Option<Self> {
        let from = self.from.max(other.from);
        let to = match (self.to, other.to) {
            (Some(one), Some(other)) => Some(one.min(other)),
            (one, other) => one.or(other),
        };
        to.is_none_or(|to| from < to).then_some(Self { from, to })
    }
}

/// As `from 2026-01-01T00:00:00Z to 2026-02-01T00:00:00Z`.
impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::ALWAYS {
            return f.write_str("at any time");
        }
        let text = |time: SystemTime| DateTime {
            epoch_second: time.0.div_euclid(1_000_000),
            nanosecond: u32::try_from(time.0.rem_euclid(1_000_000)).unwrap_or(0) * 1_000,
            offset_seconds: 0,
            zone: None,
        };
        match (self.from == Self::ALWAYS.from, self.to) {
            (true, Some(to)) => write!(f, "before {}", text(to)),
            (false, Some(to)) => write!(f, "from {} to {}", text(self.from), text(to)),
            (_, None) => write!(f, "from {} on", text(self.from)),
        }
    }
}

/// A value for every instant, which changes at some of them.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Steps<T>(Vec<(SystemTime, T)>);

impl<T: Clone + PartialEq> Steps<T> {
    pub fn always(value: T) -> Self {
        Self(vec![(Period::ALWAYS.from, value)])
    }

    pub fn at(&self, instant: SystemTime) -> &T {
        let behind = self.0.partition_point(|(from, _)| *from <= instant);
        &self.0[behind.saturating_sub(1)].1
    }

    /// The value if it is the same always.
    pub fn constant(&self) -> Option<&T> {
        match self.0.as_slice() {
            [(_, value)] => Some(value),
            _ => None,
        }
    }

    /// The stretches with their values, in order.
    pub fn pieces(&self) -> impl Iterator<Item = (Period, &T)> {
        let ends = self.0.iter().skip(1).map(|(from, _)| Some(*from));
        let ends = ends.chain([None]);
        let starts = self.0.iter();
        starts.zip(ends).map(|((from, value), to)| {
            let from = *from;
            (Period { from, to }, value)
        })
    }

    /// Changes the values within a period.
    pub fn change(&mut self, period: Period, mut change: impl FnMut(&T) -> T) {
        let first = self.split(period.from);
        let end = period.to.map_or(self.0.len(), |to| self.split(to));
        for (_, value) in &mut self.0[first..end.max(first)] {
            *value = change(value);
        }
        // Earlier steps are not looked at, so that changes in the order of time cost by their number.
        let mut later = self.0.split_off(first.saturating_sub(1));
        later.dedup_by(|next, before| next.1 == before.1);
        self.0.append(&mut later);
    }

    /// Changes the values within a period to those that another has there, where `change` tells from both.
    pub fn join<U: Clone + PartialEq>(
        &mut self,
        period: Period,
        other: &Steps<U>,
        mut change: impl FnMut(&T, &U) -> T,
    ) {
        for (piece, value) in other.pieces() {
            if let Some(common) = piece.meet(&period) {
                self.change(common, |own| change(own, value));
            }
        }
    }

    /// Lets a step begin at an instant; gives its place.
    fn split(&mut self, at: SystemTime) -> usize {
        let place = self.0.partition_point(|(from, _)| *from < at);
        if self.0.get(place).is_none_or(|(from, _)| *from != at) {
            let value = self.0[place.saturating_sub(1)].1.clone();
            self.0.insert(place, (at, value));
        }
        place
    }
}

/// The properties of an element at one time; `None` if it does not hold then.
pub(crate) type Held = Option<Arc<Properties>>;

/// When the states of an element hold, as one commit says it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Timeline {
    /// From the commit on.
    pub ahead: Steps<Held>,
    /// Before the commit; `None` where nothing is said.
    pub known: Steps<Option<Held>>,
}

/// What a timeline says of one instant.
enum Said {
    Silent,
    Absent,
    OfRecord,
    Other(Properties),
}

impl Timeline {
    /// That of an element that holds from its commit on, or of none.
    pub fn plain(held: Option<Properties>) -> Self {
        Self {
            ahead: Steps::always(held.map(Arc::new)),
            known: Steps::always(None),
        }
    }

    /// That of a state.
    pub fn of(state: &ElementState) -> Result<Self, DecodeError> {
        let properties = shown(state.properties()).to_vec();
        let Some((TIMELINE_KEY, Value::Bytes(bytes))) = state.properties().last() else {
            return Ok(Self::plain(Some(properties)));
        };
        let main = Arc::new(properties);
        let mut reader = Reader::new(bytes);
        let kind = read_kind(&mut reader)?;
        let mut read = || {
            read_steps(&mut reader, |content| {
                Some(match content {
                    Said::Silent => return None,
                    Said::Absent => None,
                    Said::OfRecord => Some(Arc::clone(&main)),
                    Said::Other(properties) => Some(Arc::new(properties)),
                })
            })
        };
        let ahead = read()?;
        let ahead = Steps(
            ahead
                .0
                .into_iter()
                .map(|(from, held)| (from, held.flatten()))
                .collect(),
        );
        let known = match kind {
            SAME => as_known(&ahead),
            _ => read()?,
        };
        Ok(Self { ahead, known })
    }

    /// The timeline that the next commit goes on from: what was said of earlier instants stays with the version that
    /// said it.
    pub fn next(mut self) -> Self {
        self.known = Steps::always(None);
        self
    }

    /// The state that a record keeps, for an element of the labels or of the type and ends of `like`; `None` if the
    /// element is simply gone. `now` is when it is written.
    pub fn state(&self, like: &ElementState, now: SystemTime) -> Option<ElementState> {
        let is_silent = self.known.constant() == Some(&None);
        if is_silent && let Some(held) = self.ahead.constant() {
            return held.as_ref().map(|held| like.with(held.to_vec()));
        }
        let all = self.ahead.pieces().map(|(_, held)| held.as_ref());
        let known = self.known.pieces().map(|(_, held)| held.as_ref());
        let mut any = all.chain(known.map(|held| held.and_then(Option::as_ref)));
        let main = self
            .ahead
            .at(now)
            .as_ref()
            .or_else(|| any.find_map(|held| held));
        let main = main.map_or_else(|| shown(like.properties()).to_vec(), |held| held.to_vec());
        let mut bytes = Vec::with_capacity(24);
        let put = |held: &Held, out: &mut Vec<u8>| match held {
            None => out.push(ABSENT),
            Some(held) if **held == main => out.push(OF_RECORD),
            Some(held) => {
                out.push(OTHER);
                put_u64(held.len() as u64, out);
                for (key, value) in held.iter() {
                    put_u64(u64::from(key.0), out);
                    let mut bytes = Vec::new();
                    // What cannot be stored was refused before.
                    let _ = encode_value(value, &mut bytes);
                    put_bytes(&bytes, out);
                }
            }
        };
        let is_same = self.known == as_known(&self.ahead);
        bytes.push(if is_same { SAME } else { OWN });
        put_steps(&self.ahead, &mut bytes, put);
        if !is_same {
            put_steps(&self.known, &mut bytes, |said, out| match said {
                None => out.push(SILENT),
                Some(held) => put(held, out),
            });
        }
        let mut properties = main;
        properties.push((TIMELINE_KEY, Value::Bytes(bytes.into())));
        Some(like.with(properties))
    }
}

/// What is known where what is ahead is also said of earlier instants, wherever the element holds.
fn as_known(ahead: &Steps<Held>) -> Steps<Option<Held>> {
    let said = |held: &Held| held.clone().map(Some);
    let steps = ahead.0.iter().map(|(from, held)| (*from, said(held)));
    Steps(steps.collect())
}

/// The timeline of a new element that holds in one period, as its record keeps it.
pub(crate) fn timeline_of(period: Period) -> Value {
    let (mut steps, mut bytes) = (Steps::always(ABSENT), Vec::with_capacity(24));
    steps.change(period, |_| OF_RECORD);
    bytes.push(SAME);
    put_steps(&steps, &mut bytes, |content, out| out.push(*content));
    Value::Bytes(bytes.into())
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

fn read_kind(reader: &mut Reader<'_>) -> Result<u8, DecodeError> {
    match reader.u8("timeline")? {
        kind @ (SAME | OWN) => Ok(kind),
        found => Err(DecodeError::Unknown {
            what: "timeline",
            found,
            offset: 0,
        }),
    }
}

fn read_content(reader: &mut Reader<'_>) -> Result<Said, DecodeError> {
    let offset = reader.offset();
    Ok(match reader.u8("content of a timeline")? {
        ABSENT => Said::Absent,
        OF_RECORD => Said::OfRecord,
        SILENT => Said::Silent,
        OTHER => {
            let count = reader.count(3, "properties")?;
            let mut properties = Properties::with_capacity(count);
            for _ in 0..count {
                let key = KeyId(reader.varint_u32("key")?);
                let value = decode_value(&mut Reader::new(read_bytes(reader, "value")?))?;
                properties.push((key, value));
            }
            Said::Other(properties)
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

fn read_steps<T: Clone + PartialEq>(
    reader: &mut Reader<'_>,
    mut value: impl FnMut(Said) -> T,
) -> Result<Steps<T>, DecodeError> {
    let count = reader.count(2, "timeline")?;
    let mut steps = vec![(Period::ALWAYS.from, value(read_content(reader)?))];
    for _ in 0..count {
        let offset = reader.offset();
        let from = SystemTime(reader.signed("valid time")?);
        if steps.last().is_some_and(|(before, _)| *before >= from) {
            return Err(DecodeError::Invalid {
                what: "valid time",
                offset,
            });
        }
        steps.push((from, value(read_content(reader)?)));
    }
    Ok(Steps(steps))
}

/// What one function of a timeline says of an instant, read without the rest of it.
fn said(bytes: &[u8], is_ahead: bool, instant: SystemTime) -> Result<Said, DecodeError> {
    let mut reader = Reader::new(bytes);
    let kind = read_kind(&mut reader)?;
    let mut at = || -> Result<Said, DecodeError> {
        let count = reader.count(2, "timeline")?;
        let mut found = read_content(&mut reader)?;
        for _ in 0..count {
            let from = SystemTime(reader.signed("valid time")?);
            let content = read_content(&mut reader)?;
            if from <= instant {
                found = content;
            }
        }
        Ok(found)
    };
    let ahead = at()?;
    Ok(match (is_ahead, kind, ahead) {
        (true, _, ahead) => ahead,
        (false, SAME, Said::Absent) => Said::Silent,
        (false, SAME, ahead) => ahead,
        (false, ..) => at()?,
    })
}

/// Properties without those that have no name, which no query may see.
pub(crate) fn shown(properties: &[(KeyId, Value)]) -> &[(KeyId, Value)] {
    match properties {
        [shown @ .., (PROVENANCE_KEY, _), (TIMELINE_KEY, _)]
        | [shown @ .., (PROVENANCE_KEY | TIMELINE_KEY, _)] => shown,
        all => all,
    }
}

impl ElementState {
    /// An element of the same labels, or type and ends, with other properties.
    pub(crate) fn with(&self, properties: Properties) -> Self {
        match self {
            Self::Node { labels, .. } => Self::Node {
                labels: labels.clone(),
                properties,
            },
            Self::Relationship {
                type_id,
                start,
                end,
                ..
            } => Self::Relationship {
                type_id: *type_id,
                start: *start,
                end: *end,
                properties,
            },
        }
    }

    /// Whether times were stated for it.
    pub(crate) fn has_timeline(&self) -> bool {
        matches!(self.properties(), [.., (TIMELINE_KEY, _)])
    }

    /// The states that it has at any time, each once, without their timeline.
    pub(crate) fn at_any_time(&self) -> Vec<Self> {
        let Ok(timeline) = Timeline::of(self) else {
            return Vec::new();
        };
        let ahead = timeline
            .ahead
            .pieces()
            .filter_map(|(_, held)| held.as_ref());
        let known = timeline.known.pieces();
        let known = known.filter_map(|(_, said)| said.as_ref()?.as_ref());
        let mut states: Vec<Self> = Vec::new();
        for held in ahead.chain(known) {
            if !states.iter().any(|state| state.properties() == &held[..]) {
                states.push(self.with(held.to_vec()));
            }
        }
        states
    }
}

/// What a version of an element says of an instant: nothing, or the state that it has then, if any. `is_ahead` tells
/// whether its commit was at or before the instant.
pub(crate) fn state_at(
    state: &Arc<ElementState>,
    is_ahead: bool,
    instant: SystemTime,
) -> Result<Option<Option<Arc<ElementState>>>, DecodeError> {
    let [.., (TIMELINE_KEY, Value::Bytes(bytes))] = state.properties() else {
        return Ok(is_ahead.then(|| Some(Arc::clone(state))));
    };
    Ok(match said(bytes, is_ahead, instant)? {
        Said::Silent => None,
        Said::Absent => Some(None),
        Said::OfRecord => Some(Some(Arc::new(
            state.with(shown(state.properties()).to_vec()),
        ))),
        Said::Other(properties) => Some(Some(Arc::new(state.with(properties)))),
    })
}

/// The same of a record, whose properties are decoded only if they hold.
pub(crate) fn record_state_at(
    record: &RecordRef<'_>,
    is_ahead: bool,
    instant: SystemTime,
) -> Result<Option<Option<Arc<ElementState>>>, DecodeError> {
    let Some(Value::Bytes(bytes)) = record.property(TIMELINE_KEY)? else {
        return is_ahead
            .then(|| Ok(Some(Arc::new(record.state()?))))
            .transpose();
    };
    let other = match said(&bytes, is_ahead, instant)? {
        Said::Silent => return Ok(None),
        Said::Absent => return Ok(Some(None)),
        Said::OfRecord => None,
        Said::Other(properties) => Some(properties),
    };
    let mut state = record.state()?;
    let own = state.properties_mut();
    match other {
        Some(other) => *own = other,
        None => own.truncate(shown(own).len()),
    }
    Ok(Some(Some(Arc::new(state))))
}

/// What a record's timeline comes to for who keeps track of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Told {
    /// Not all rows of the element count at every instant from the commit on.
    pub is_apart: bool,
    /// It has other properties at other times.
    pub varies: bool,
    /// Something is said of instants before the commit.
    pub is_late: bool,
}

impl Told {
    /// Of a record that a commit writes at a time.
    pub fn of(record: &RecordRef<'_>, time: SystemTime) -> Result<Self, DecodeError> {
        if record.property_bytes(TIMELINE_KEY)?.is_none() {
            return Ok(Self::default());
        }
        let state = record.state()?;
        let main = shown(state.properties());
        let Timeline { ahead, known } = Timeline::of(&state)?;
        let is_main = |held: &Held| held.as_ref().is_some_and(|held| held[..] == *main);
        let (since, until) = (
            Period::since(time),
            Period {
                to: Some(time),
                ..Period::ALWAYS
            },
        );
        // Indexes have rows of all states, whenever they hold.
        let varies = state
            .at_any_time()
            .iter()
            .any(|state| state.properties() != main);
        Ok(Self {
            is_apart: varies
                || ahead
                    .pieces()
                    .any(|(piece, held)| piece.meet(&since).is_some() && !is_main(held)),
            varies,
            is_late: known
                .pieces()
                .any(|(piece, said)| piece.meet(&until).is_some() && said.is_some()),
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::value::generate::{properties, states};

    fn steps() -> impl Strategy<Value = Steps<Held>> {
        let held = prop::option::of(properties().prop_map(Arc::new));
        prop::collection::vec((-50_i64..50, 0_i64..50, held), 0..5).prop_map(|changes| {
            let mut steps = Steps::always(None);
            for (from, length, held) in changes {
                let to = (length > 0).then_some(SystemTime(from + length));
                let from = SystemTime(from);
                steps.change(Period { from, to }, |_| held.clone());
            }
            steps
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

        #[test]
        fn timelines_survive(
            ahead in steps(),
            known in steps(),
            is_same: bool,
            state in states(),
            now in -60_i64..60,
        ) {
            let said = |held: &Held| held.clone().map(Some);
            let known = match is_same {
                true => as_known(&ahead),
                false => {
                    let mut steps = Steps::always(None);
                    steps.join(Period::ALWAYS, &known, |_, held| said(held));
                    steps
                }
            };
            let timeline = Timeline { ahead, known };
            let Some(kept) = timeline.state(&state, SystemTime(now)) else {
                prop_assert_eq!(timeline, Timeline::plain(None));
                return Ok(());
            };
            prop_assert_eq!(&Timeline::of(&kept).unwrap(), &timeline);
            let kept = Arc::new(kept);
            for instant in (-120..120).map(SystemTime) {
                let held = |held: &Held| {
                    held.as_ref().map(|held| Arc::new(state.with(held.to_vec())))
                };
                let found = state_at(&kept, true, instant).unwrap();
                prop_assert_eq!(found, Some(held(timeline.ahead.at(instant))));
                let found = state_at(&kept, false, instant).unwrap();
                prop_assert_eq!(found, timeline.known.at(instant).as_ref().map(held));
            }
        }

        #[test]
        fn changed_bytes_never_panic(
            ahead in steps(),
            state in states(),
            at: prop::sample::Index,
            byte: u8,
        ) {
            let known = Steps::always(None);
            let Some(kept) = (Timeline { ahead, known }).state(&state, SystemTime(0)) else {
                return Ok(());
            };
            let mut properties = kept.properties().to_vec();
            if let Some((TIMELINE_KEY, Value::Bytes(bytes))) = properties.last_mut() {
                let mut changed = bytes.to_vec();
                let at = at.index(changed.len());
                changed[at] = byte;
                *bytes = changed.into();
            }
            let kept = Arc::new(state.with(properties));
            let _ = Timeline::of(&kept);
            let _ = state_at(&kept, true, SystemTime(3));
            let _ = state_at(&kept, false, SystemTime(3));
        }
    }

    #[test]
    fn a_change_of_a_period_leaves_the_rest() {
        let mut steps = Steps::always(0);
        let period = |from, to| Period {
            from: SystemTime(from),
            to: Some(SystemTime(to)),
        };
        steps.change(period(10, 20), |_| 1);
        steps.change(period(15, 30), |value| value + 1);
        let at = |instant| *steps.at(SystemTime(instant));
        assert_eq!([9, 10, 15, 19, 20, 29, 30].map(at), [0, 1, 2, 2, 1, 1, 0]);
        steps.change(Period::ALWAYS, |_| 7);
        assert_eq!(steps.constant(), Some(&7));
    }
}
