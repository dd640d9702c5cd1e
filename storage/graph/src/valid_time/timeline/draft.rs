//! Drafts: timelines that a transaction is still writing.
//!
//! Each write makes a new state, with a new timeline. So that it need not encode again all that those before it have said, that is set
//! aside in *layers*, which the states share. Where a layer is silent, the one before it counts; the two are merged once it is half as long.
//! Such a state has a list under the key of the timeline: the bytes of the *recent* part, then bytes and offsets of each layer, the earliest
//! first. No record has that: the commit takes the state [finished](ElementState::finished).

use std::borrow::Cow;
use std::sync::Arc;

use super::encoded::{Content, Encoded, encode};
use super::{Held, Period, Steps, TIMELINE_KEY, Timeline, decode, main_of, put_said, shown};
use crate::ids::{KeyId, SystemTime};
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::{ElementState, set_property};
use crate::value::Value;

/// More steps are set aside.
const RECENT_STEPS_MAX: usize = 8;

/// A timeline that is being written.
pub(crate) struct Draft {
    /// What is known and what is ahead, unless the layers tell that.
    recent: [Steps<Option<Held>>; 2],
    /// Two values for each layer.
    layers: Vec<Value>,
}

impl From<Timeline> for Draft {
    fn from(Timeline { ahead, known }: Timeline) -> Self {
        Self {
            recent: [known, ahead.map(|held| Some(held.clone()))],
            layers: Vec::new(),
        }
    }
}

/// What a state has under the key of the timeline, as a list.
pub(super) fn parts(state: &ElementState) -> &[Value] {
    match state.properties().last() {
        Some((TIMELINE_KEY, Value::List(parts))) => parts,
        Some((TIMELINE_KEY, whole)) => std::slice::from_ref(whole),
        _ => &[],
    }
}

fn layers_of(state: &ElementState) -> &[Value] {
    parts(state).get(1..).unwrap_or_default()
}

/// Some layers, the last first.
fn encoded(layers: &[Value]) -> impl Iterator<Item = Encoded<'_>> {
    layers.rchunks(2).filter_map(|layer| match layer {
        [Value::Bytes(bytes), Value::Bytes(offsets)] => Some(Encoded { bytes, offsets }),
        _ => None,
    })
}

/// What the timeline of a state says of an instant, be it a draft or not.
pub(super) fn content_at(
    state: &ElementState,
    is_ahead: bool,
    instant: SystemTime,
) -> Result<Content<'_>, DecodeError> {
    let mut content = Encoded::of(state).at(is_ahead, instant)?.1;
    for layer in encoded(layers_of(state)) {
        if content == Content::Silent {
            content = layer.at(is_ahead, instant)?.1;
        }
    }
    Ok(content)
}

/// One layer for two.
fn merged(earlier: Encoded<'_>, later: Encoded<'_>) -> Result<Arc<[u8]>, DecodeError> {
    let joined = |is_ahead| {
        let mut steps = earlier.steps(is_ahead, Period::ALWAYS, Ok)?;
        steps.join(
            Period::ALWAYS,
            &later.steps(is_ahead, Period::ALWAYS, Ok)?,
            |earlier, later| match later {
                Content::Silent => *earlier,
                later => *later,
            },
        );
        Ok::<_, DecodeError>(steps)
    };
    Ok(encode(
        (&joined(true)?, Content::put),
        (Some(&joined(false)?), Content::put),
    ))
}

impl Draft {
    /// That of a state.
    pub fn of(state: &ElementState) -> Result<Self, DecodeError> {
        let main = main_of(state);
        let recent = |is_ahead| decode(Encoded::of(state), is_ahead, Period::ALWAYS, &main);
        Ok(Self {
            recent: [recent(false)?, recent(true)?],
            layers: layers_of(state).to_vec(),
        })
    }

    /// What is ahead, or known, within a period.
    pub fn said(&self, is_ahead: bool, period: Period) -> Result<Steps<Option<Held>>, DecodeError> {
        let recent = self.recent[usize::from(is_ahead)].within(period);
        let mut said = Steps::of(recent.map(|(piece, said)| (piece, said.clone())));
        for layer in encoded(&self.layers) {
            if said.within(period).any(|(_, said)| said.is_none()) {
                let earlier = decode(layer, is_ahead, period, &Arc::default())?;
                said.join(period, &earlier, |said, earlier| {
                    said.clone().or_else(|| earlier.clone())
                });
            }
        }
        Ok(said)
    }

    /// What holds at the instants of a period, if they are behind the commit.
    pub fn ahead(&self, period: Period) -> Result<Steps<Held>, DecodeError> {
        Ok(self.said(true, period)?.map(|said| said.clone().flatten()))
    }

    /// The same at an instant.
    pub fn ahead_at(&self, instant: SystemTime) -> Result<Held, DecodeError> {
        Ok(self.ahead(Period::at(instant))?.at(instant).clone())
    }

    /// Says what is ahead, or known, in a period.
    pub fn say(&mut self, is_ahead: bool, period: Period, held: &Held) {
        self.recent[usize::from(is_ahead)].change(period, |_| Some(held.clone()));
    }

    /// All of it.
    pub fn whole(&self) -> Result<Timeline, DecodeError> {
        Ok(Timeline {
            ahead: self.ahead(Period::ALWAYS)?,
            known: self.said(false, Period::ALWAYS)?,
        })
    }

    /// The bytes of what is recent, in a record of some properties or by itself.
    fn recent_bytes(&self, main: Option<&[(KeyId, Value)]>) -> Arc<[u8]> {
        let put = |said: &Option<Held>, out: &mut Vec<u8>| put_said(said.as_ref(), main, out);
        encode((&self.recent[1], put), (Some(&self.recent[0]), put))
    }

    /// Sets aside what is recent, if that has become long.
    pub fn make_room(&mut self) -> Result<(), DecodeError> {
        if self
            .recent
            .iter()
            .all(|steps| steps.0.len() <= RECENT_STEPS_MAX)
        {
            return Ok(());
        }
        let mut bytes = self.recent_bytes(None);
        self.recent.fill(Steps::always(None));
        loop {
            let (later, earlier) = (Encoded::new(&bytes), encoded(&self.layers).next());
            let Some(earlier) = earlier.filter(|it| it.bytes.len() <= 2 * bytes.len()) else {
                self.layers
                    .extend([Arc::clone(&bytes), later.offsets()?].map(Value::Bytes));
                return Ok(());
            };
            bytes = merged(earlier, later)?;
            self.layers.truncate(self.layers.len() - 2);
        }
    }

    /// The first properties that are ahead, or known.
    fn first_held(&self, is_ahead: bool) -> Result<Held, DecodeError> {
        let mut next = Some(Period::ALWAYS.from);
        while let Some(instant) = next {
            if let Some(held @ Some(_)) = self.said(is_ahead, Period::at(instant))?.at(instant) {
                return Ok(held.clone());
            }
            let mut recent = self.recent[usize::from(is_ahead)].0.iter();
            next = recent
                .find(|(from, _)| *from > instant)
                .map(|(from, _)| *from);
            for layer in encoded(&self.layers) {
                next = next
                    .into_iter()
                    .chain(layer.at(is_ahead, instant)?.0.to)
                    .min();
            }
        }
        Ok(None)
    }

    /// The properties of the record, as of the whole timeline, unless it has none at any time.
    fn main(&self, now: SystemTime) -> Result<Held, DecodeError> {
        let mut main = self.ahead_at(now)?;
        for is_ahead in [true, false] {
            if main.is_none() {
                main = self.first_held(is_ahead)?;
            }
        }
        Ok(main)
    }

    /// As [`Timeline::state`].
    pub fn state(
        self,
        like: &ElementState,
        now: SystemTime,
    ) -> Result<Option<ElementState>, DecodeError> {
        if !self.layers.is_empty()
            && let Some(main) = self.main(now)?
        {
            let parts = [Value::Bytes(self.recent_bytes(Some(&main)))]
                .into_iter()
                .chain(self.layers);
            return Ok(Some(
                like.with(main.to_vec())
                    .with_timeline(Value::List(parts.collect())),
            ));
        }
        Ok(self.whole()?.state(like, now))
    }
}

impl ElementState {
    /// The state as a record keeps it.
    pub(crate) fn finished(&self) -> Result<Cow<'_, Self>, DecodeError> {
        if layers_of(self).is_empty() {
            return Ok(Cow::Borrowed(self));
        }
        let timeline = Timeline::of(self)?;
        Ok(Cow::Owned(self.clone().with_timeline(
            match timeline.as_plain() {
                Some(_) => Value::Null,
                None => Value::Bytes(timeline.bytes(shown(self.properties()))),
            },
        )))
    }

    /// The state without what is set aside, which earlier states of the transaction had.
    pub(crate) fn recent(&self) -> Cow<'_, Self> {
        match parts(self) {
            [recent, _, ..] => Cow::Owned(self.clone().with_timeline(recent.clone())),
            _ => Cow::Borrowed(self),
        }
    }

    /// The state without the layers that an earlier one has too, if there are any. It is silent where only these speak.
    pub(crate) fn since(&self, earlier: &Self) -> Option<Self> {
        let is_shared = |pair: &(&Value, &Value)| matches!(pair, (Value::Bytes(own), Value::Bytes(other)) if Arc::ptr_eq(own, other));
        let (recent, layers) = parts(self).split_first()?;
        let shared = layers
            .iter()
            .zip(layers_of(earlier))
            .take_while(is_shared)
            .count();
        let parts = [recent].into_iter().chain(&layers[shared..]).cloned();
        (shared > 0).then(|| self.clone().with_timeline(Value::List(parts.collect())))
    }

    fn with_timeline(mut self, timeline: Value) -> Self {
        set_property(self.properties_mut(), TIMELINE_KEY, timeline);
        self
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;
    use crate::valid_time::timeline::state_at;

    const NOW: SystemTime = SystemTime(10_000);

    fn held(value: i64) -> Held {
        Some(Arc::new(vec![(KeyId(0), Value::Int(value))]))
    }

    #[test]
    fn a_draft_is_the_timeline_that_is_written_whole_and_has_few_layers() {
        for seed in 0..9 {
            let random = &mut StdRng::seed_from_u64(seed);
            let (labels, properties) = (Vec::new(), held(0).unwrap().to_vec());
            let mut state = ElementState::Node { labels, properties };
            let (mut whole, mut layers_max) = (Timeline::of(&state).unwrap(), 0);
            // Some have ended.
            if seed % 4 < 2 {
                whole
                    .ahead
                    .change(Period::since(SystemTime(90 * (seed as i64 % 2))), |_| None);
                whole.known.change(Period::ALWAYS, |_| Some(None));
                state = whole.state(&state, NOW).unwrap();
            }
            for _ in 0..300 {
                let (from, is_ahead) = (
                    SystemTime(random.random_range(0..2_000)),
                    seed % 3 > random.random_range(0..2),
                );
                let to = Some(SystemTime(
                    from.0 + random.random_range(1..9 + 8 * seed as i64),
                ));
                let (period, held) = (Period { from, to }, held(random.random_range(0..4)));
                let held = held.filter(|_| layers_max == 0 || random.random_bool(0.8));
                let mut draft = Draft::of(&state).unwrap();
                assert!(
                    draft
                        .said(false, period)
                        .unwrap()
                        .within(period)
                        .eq(whole.known.within(period))
                );
                assert!(
                    draft
                        .ahead(period)
                        .unwrap()
                        .within(period)
                        .eq(whole.ahead.within(period))
                );
                draft.make_room().unwrap();
                assert!(
                    draft
                        .recent
                        .iter()
                        .all(|steps| steps.0.len() <= RECENT_STEPS_MAX)
                );
                layers_max = layers_max.max(draft.layers.len() / 2);
                draft.say(is_ahead, period, &held);
                match is_ahead {
                    true => whole.ahead.change(period, |_| held.clone()),
                    false => whole.known.change(period, |_| Some(held.clone())),
                }
                state = draft.state(&state, NOW).unwrap().unwrap();
                let expected = whole.state(&state, NOW).unwrap();
                assert_eq!(*state.finished().unwrap(), expected);
                let instant = SystemTime(random.random_range(0..2_000));
                let [found, expected] =
                    [state.clone(), expected].map(|it| state_at(&it.into(), is_ahead, instant));
                assert_eq!(found, expected);
            }
            assert!((3..=7).contains(&layers_max), "{layers_max}");
            if seed == 2 {
                let mut draft = Draft::of(&state).unwrap();
                draft.say(true, Period::ALWAYS, &held(0));
                let state = draft.state(&state, NOW).unwrap().unwrap();
                assert!(state.has_timeline() && !state.finished().unwrap().has_timeline());
            }
        }
    }
}
