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
//! [`encoded`] has its bytes.

pub(crate) mod columns;
mod draft;
pub(crate) mod encoded;
mod instants;
mod steps;

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;
use std::sync::Arc;

use smallvec::SmallVec;

pub(crate) use self::draft::Draft;
use self::encoded::{Content, Encoded, encode, put_properties};
pub(crate) use self::instants::{Instants, ended_by};
pub(crate) use self::steps::Steps;
use crate::ids::{KeyId, SystemTime};
use crate::log::provenance::PROVENANCE_KEY;
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::{ElementState, Properties, RecordRef, set_property};
use crate::value::Value;
use crate::value::temporal::DateTime;

/// The key of the property that keeps the timeline. Names are numbered from 0 on and never come to it.
pub(crate) const TIMELINE_KEY: KeyId = KeyId(u32::MAX);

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

    /// Up to an instant.
    pub(crate) const fn before(to: SystemTime) -> Self {
        Self {
            to: Some(to),
            ..Self::ALWAYS
        }
    }

    /// The instants that are ahead of a commit at a time, and those that are not.
    pub(crate) const fn sides_of(time: SystemTime) -> [(bool, Self); 2] {
        [(true, Self::since(time)), (false, Self::before(time))]
    }

    /// One instant.
    pub(crate) fn at(from: SystemTime) -> Self {
        let to = from.0.checked_add(1).map(SystemTime);
        Self { from, to }
    }

    /// Whether an instant lies within it.
    #[must_use]
    pub fn contains(&self, instant: SystemTime) -> bool {
        self.from <= instant && self.to.is_none_or(|to| instant < to)
    }

    /// The shortest period that has it and another.
    pub(crate) fn span(self, other: Self) -> Self {
        Self {
            from: self.from.min(other.from),
            to: self.to.zip(other.to).map(|(own, other)| own.max(other)),
        }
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

/// Of an element at an instant: nothing, that it does not hold, or its state.
pub(crate) type Said = Option<Option<Arc<ElementState>>>;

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
        Draft::of(state)?.whole()
    }

    /// The one that the next commit goes on from: what was said of earlier instants stays with the version that said it.
    pub fn after(state: &ElementState) -> Result<Self, DecodeError> {
        let ahead = decode(Encoded::of(state), true, Period::ALWAYS, &main_of(state))?;
        Ok(Self {
            ahead: ahead.map(|said| said.clone().flatten()),
            known: Steps::always(None),
        })
    }

    /// The state that a record keeps, for an element of the labels or of the type and ends of `like`; `None` if the
    /// element is simply gone. `now` is when it is written.
    pub fn state(&self, like: &ElementState, now: SystemTime) -> Option<ElementState> {
        if let Some(held) = self.as_plain() {
            return held.as_ref().map(|held| like.with(held.to_vec()));
        }
        let mut properties = self.main(like, now);
        let bytes = self.bytes(&properties);
        properties.push((TIMELINE_KEY, Value::Bytes(bytes)));
        Some(like.with(properties))
    }

    /// What holds from the commit on, if that is all it says.
    fn as_plain(&self) -> Option<&Held> {
        self.ahead
            .constant()
            .filter(|_| self.known.constant() == Some(&None))
    }

    /// The properties of that record.
    fn main(&self, like: &ElementState, now: SystemTime) -> Properties {
        let all = self.ahead.pieces().map(|(_, held)| held.as_ref());
        let known = self.known.pieces().map(|(_, held)| held.as_ref());
        let mut any = all.chain(known.map(|held| held.and_then(Option::as_ref)));
        let main = self.ahead.at(now).as_ref();
        let main = main.or_else(|| any.find_map(|held| held));
        main.map_or_else(|| shown(like.properties()).to_vec(), |held| held.to_vec())
    }

    /// Its bytes in a record of some properties.
    fn bytes(&self, main: &[(KeyId, Value)]) -> Arc<[u8]> {
        let known = Some(&self.known).filter(|known| **known != as_known(&self.ahead));
        encode(
            (&self.ahead, |held, out| {
                put_said(Some(held), Some(main), out)
            }),
            (known, |said, out| put_said(said.as_ref(), Some(main), out)),
        )
    }
}

/// Appends the content for what is said of an instant, in a record of some properties or by itself.
fn put_said(said: Option<&Held>, main: Option<&[(KeyId, Value)]>, out: &mut Vec<u8>) {
    match said {
        None => Content::Silent.put(out),
        Some(None) => Content::Absent.put(out),
        Some(Some(held)) if Some(&held[..]) == main => Content::OfRecord.put(out),
        Some(Some(held)) => put_properties(held, out),
    }
}

fn main_of(state: &ElementState) -> Arc<Properties> {
    Arc::new(shown(state.properties()).to_vec())
}

/// What is ahead, or known, within a period, in a record of some properties.
fn decode(
    timeline: Encoded<'_>,
    is_ahead: bool,
    period: Period,
    main: &Arc<Properties>,
) -> Result<Steps<Option<Held>>, DecodeError> {
    timeline.steps(is_ahead, period, |content| {
        content.said(|| Ok(Arc::clone(main)), Arc::new)
    })
}

/// What is known where what is ahead is also said of earlier instants, wherever the element holds.
fn as_known(ahead: &Steps<Held>) -> Steps<Option<Held>> {
    ahead.map(|held| held.clone().map(Some))
}

/// The timeline of a new element that holds in one period, as its record keeps it.
pub(crate) fn timeline_of(period: Period) -> Value {
    let mut steps = Steps::always(Content::Absent);
    steps.change(period, |_| Content::OfRecord);
    Value::Bytes(encode((&steps, Content::put), (None, Content::put)))
}

/// A stored state in which `change` has changed the properties of every valid time; `None` if it has changed none. The state keeps
/// its keys, and `change` says whether it has changed anything.
pub(crate) fn rewritten(
    state: &ElementState,
    change: impl Fn(&mut Properties) -> bool,
) -> Result<Option<ElementState>, DecodeError> {
    let (mut properties, has_changed_timeline) = (state.properties().to_vec(), Cell::new(false));
    let is_changed = change(&mut properties);
    if state.has_timeline() {
        let (timeline, main) = (Timeline::of(state)?, shown(&properties));
        let changed = |held: &Held| {
            let mut properties = held.as_ref()?.to_vec();
            has_changed_timeline.update(|so_far| so_far | change(&mut properties));
            Some(Arc::new(properties))
        };
        let timeline = Timeline {
            ahead: timeline.ahead.map(changed),
            known: timeline.known.map(|said| said.as_ref().map(changed)),
        };
        if has_changed_timeline.get() {
            let bytes = Value::Bytes(timeline.bytes(main));
            set_property(&mut properties, TIMELINE_KEY, bytes);
        }
    }
    Ok((is_changed || has_changed_timeline.get()).then(|| state.with(properties)))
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

    /// The states that it has at any time, each once. Where that is the state itself, it keeps its timeline.
    pub(crate) fn at_any_time(&self) -> SmallVec<Cow<'_, Self>, 2> {
        let all = || -> Result<_, DecodeError> {
            let (state, mut states) = (self.finished()?, SmallVec::new());
            for content in Encoded::of(&state).holding()? {
                let other = |properties| Cow::Owned(self.with(properties));
                states.extend(content.said(|| Ok(Cow::Borrowed(self)), other)?.flatten());
            }
            Ok(states)
        };
        all().unwrap_or_default()
    }
}

/// What a version of an element says of an instant. `is_ahead` tells whether its commit was at or before the instant.
pub(crate) fn state_at(
    state: &Arc<ElementState>,
    is_ahead: bool,
    instant: SystemTime,
) -> Result<Said, DecodeError> {
    if !state.has_timeline() {
        return Ok(is_ahead.then(|| Some(Arc::clone(state))));
    }
    let with = |properties| Arc::new(state.with(properties));
    let main = || Ok(with(shown(state.properties()).to_vec()));
    draft::content_at(state, is_ahead, instant)?.said(main, with)
}

/// What a content of the timeline of a record comes to. The properties of the record are decoded only if they hold.
pub(crate) fn said_by(record: &RecordRef<'_>, content: Content<'_>) -> Result<Said, DecodeError> {
    let with = |properties| {
        Arc::new(match record.ends() {
            None => ElementState::Node {
                labels: record.labels().collect(),
                properties,
            },
            Some((type_id, start, end)) => ElementState::Relationship {
                type_id,
                start,
                end,
                properties,
            },
        })
    };
    let main = || {
        let shown = record.keys().take_while(|key| *key < PROVENANCE_KEY);
        let properties = record.properties().take(shown.count());
        Ok(with(properties.collect::<Result<_, _>>()?))
    };
    content.said(main, with)
}

/// What a record says of one period: the state that holds, or none.
pub type SaidOf = (Period, Option<Arc<ElementState>>);

/// All that a record says which was committed at a time, in the order of time.
pub(crate) fn said_in(
    record: &RecordRef<'_>,
    time: SystemTime,
) -> Result<Vec<SaidOf>, DecodeError> {
    let (timeline, mut pieces) = (
        Encoded::in_record(record)?.unwrap_or(Encoded::PLAIN),
        Vec::new(),
    );
    for (is_ahead, side) in [(false, Period::before(time)), (true, Period::since(time))] {
        timeline.each(is_ahead, side, |piece, content| {
            pieces.push((piece, said_by(record, content)?));
            Ok(())
        })?;
    }
    let steps = Steps::of(pieces);
    Ok(steps
        .pieces()
        .filter_map(|(piece, said)| Some((piece, said.clone()?)))
        .collect())
}

/// What a record's timeline comes to for who keeps track of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Told {
    /// Not all rows of the element count at every instant from the commit on.
    pub is_apart: bool,
    /// It has other properties at other times.
    pub varies: bool,
    /// Something is said of instants before the commit.
    pub is_backdated: bool,
}

impl Told {
    /// Of a record that a commit writes at a time.
    pub fn of(record: &RecordRef<'_>, time: SystemTime) -> Result<Self, DecodeError> {
        let Some(timeline) = Encoded::in_record(record)? else {
            return Ok(Self::default());
        };
        let mut told = Self::default();
        // Indexes have rows of all states, whenever they hold.
        for content in timeline.holding()? {
            told.varies = told.varies
                || (content != Content::OfRecord
                    && said_by(record, content)? != said_by(record, Content::OfRecord)?);
        }
        told.is_apart =
            told.varies || timeline.holds_throughout(time, Period::since(time))? != Some(true);
        timeline.each(false, Period::before(time), |_, content| {
            told.is_backdated |= content != Content::Silent;
            Ok(())
        })?;
        Ok(told)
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
            // The key of the timeline is among those that are drawn.
            let named = |all: &[(KeyId, Value)]| Vec::from_iter(all.iter().filter(|it| it.0 != TIMELINE_KEY).cloned());
            let (time, held) = (SystemTime(now), |held: &Held| held.as_ref().map(|it| named(it)));
            let mut all = Vec::from_iter(timeline.ahead.pieces().filter_map(|(_, it)| held(it)));
            all.extend(timeline.known.pieces().filter_map(|(_, it)| held(it.as_ref()?)));
            let found = Vec::from_iter(kept.at_any_time().iter().map(|it| named(it.properties())));
            prop_assert!(found.iter().all(|it| all.contains(it)) && all.iter().all(|it| found.contains(it)));
            for from in (-60..100).step_by(7) {
                let holds = |at| match SystemTime(at) {
                    at if at >= time => Some(timeline.ahead.at(at).is_some()),
                    at => timeline.known.at(at).as_ref().map(Held::is_some),
                };
                let expected = holds(from).filter(|it| (from..from + 9).all(|at| holds(at) == Some(*it)));
                let period = Period { from: SystemTime(from), to: Some(SystemTime(from + 9)) };
                prop_assert_eq!(Encoded::of(&kept).holds_throughout(time, period).unwrap(), expected);
            }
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
}
