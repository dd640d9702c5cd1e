//! Turns what successive commits say about an element into rectangles of system time and valid time.
//!
//! The last commit that speaks of an instant decides. When a commit contradicts a part of a rectangle, the whole rectangle
//! ends at that commit, and its other parts begin anew. The rectangles therefore never overlap.

use std::collections::BTreeMap;

use retrograph_graph::Period;
use retrograph_graph::ids::{SystemTime, Version};

/// A state that holds in a period of valid time, as far as some versions know.
#[derive(Clone, Debug)]
pub(crate) struct Rectangle<T> {
    pub from: Version,
    pub to: Option<Version>,
    pub valid: Period,
    pub state: T,
}

/// The rectangles of one element that have not ended, by their first valid instant.
pub(crate) struct Rectangles<T>(BTreeMap<SystemTime, Rectangle<T>>);

impl<T: Clone + PartialEq> Rectangles<T> {
    pub const fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Records that from a version on, the element has a state in a period or does not exist in it. Returns the rectangles that
    /// this ends.
    pub fn say(
        &mut self,
        version: Version,
        period: Period,
        state: Option<&T>,
    ) -> Vec<Rectangle<T>> {
        let (mut ended, mut unsaid) = (Vec::new(), Some(period));
        for old in self.take_meeting(period) {
            if Some(&old.state) == state {
                let (before, after) =
                    unsaid.map_or((None, None), |unsaid| outside(unsaid, old.valid));
                self.open(version, before, state);
                unsaid = after;
                self.0.insert(old.valid.from, old);
                continue;
            }
            let (before, after) = outside(old.valid, period);
            self.open(version, before, Some(&old.state));
            self.open(version, after, Some(&old.state));
            if old.from < version {
                ended.push(Rectangle {
                    to: Some(version),
                    ..old
                });
            }
        }
        self.open(version, unsaid, state);
        ended
    }

    /// The rectangles that have not ended.
    pub fn into_open(self) -> impl Iterator<Item = Rectangle<T>> {
        self.0.into_values()
    }

    /// Removes and returns the rectangles that reach into a period, in the order of valid time.
    fn take_meeting(&mut self, period: Period) -> Vec<Rectangle<T>> {
        let before = self.0.range(..period.from).next_back();
        let before = before.filter(|(_, old)| old.valid.contains(period.from));
        let within = self
            .0
            .range(period.from..)
            .take_while(|(from, _)| period.contains(**from));
        let starts: Vec<_> = before
            .into_iter()
            .chain(within)
            .map(|(from, _)| *from)
            .collect();
        starts
            .iter()
            .filter_map(|from| self.0.remove(from))
            .collect()
    }

    fn open(&mut self, from: Version, valid: Option<Period>, state: Option<&T>) {
        if let Some((valid, state)) = valid.zip(state.cloned()) {
            self.0.insert(
                valid.from,
                Rectangle {
                    from,
                    to: None,
                    valid,
                    state,
                },
            );
        }
    }
}

/// The parts of a period before and after another one.
fn outside(period: Period, other: Period) -> (Option<Period>, Option<Period>) {
    let before = Period {
        to: Some(other.from),
        ..Period::ALWAYS
    };
    (
        period.meet(&before),
        other.to.and_then(|to| period.meet(&Period::since(to))),
    )
}
