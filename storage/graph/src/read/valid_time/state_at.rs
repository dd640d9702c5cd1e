//! What the versions of an element say of some instants. The last word counts.

use std::cell::Cell;
use std::sync::Arc;

use super::summaries::Summary;
use crate::error::GraphError;
use crate::ids::{ElementId, SystemTime, Version};
use crate::log::replica::Replica;
use crate::read::{Life, Result};
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::{ElementState, RecordRef};
use crate::valid_time::timeline::encoded::{Content, Encoded};
use crate::valid_time::timeline::{Instants, Period, Said, Steps, said_by};

/// What a record says of some periods, and whether each is ahead or known.
type Words<T> = Vec<(bool, Period, T)>;

/// The last words on the instants of a period, as they are found in ever earlier versions. The default of `T` stands for not holding.
struct LastWords<T> {
    /// The instants of which no version so far has spoken.
    open: Instants,
    found: Vec<(Period, T)>,
}

impl<T: Clone + Default> LastWords<T> {
    fn note(&mut self, period: Period, value: &T) {
        self.open
            .take(period, |piece| self.found.push((piece, value.clone())));
    }

    /// Notes what the next earlier version says, as far as a later one knows.
    fn note_life(&mut self, replica: &Replica, known: Version, life: Life<Words<T>>) -> Result<()> {
        let since = replica.version_time(life.from)?;
        // If a version followed it, that has spoken of these.
        if let Some(to) = life.to.filter(|to| *to <= known) {
            self.note(Period::since(replica.version_time(to)?), &T::default());
        }
        for (is_ahead, piece, value) in life.state {
            let side = if is_ahead {
                Period::since(since)
            } else {
                Period::before(since)
            };
            if let Some(piece) = piece.meet(&side) {
                self.note(piece, &value);
            }
        }
        Ok(())
    }

    /// Whether the versions of a summary need not be read. `holding` is the value of all states, if they are not told apart.
    fn settle(&mut self, summary: &Summary, holding: Option<&T>) -> bool {
        let Some(holding) = holding.filter(|_| self.open.meeting(&summary.absent).next().is_none())
        else {
            return self.open.meeting(&summary.spoken).next().is_none();
        };
        for period in Vec::from_iter(self.open.meeting(&summary.spoken)) {
            self.note(*period, holding);
        }
        true
    }
}

impl Replica {
    /// What a version knows of an element at the instants of a period, without timelines; elsewhere nothing. The last
    /// word counts. What ended up to the horizon is not known.
    pub fn held(
        &self,
        known: Version,
        element: ElementId,
        period: Period,
    ) -> Result<Steps<Option<Arc<ElementState>>>> {
        self.last_words(known, element, period, None, |record, content| {
            Ok(said_by(record, content)?.flatten())
        })
    }

    /// The same, but only whether it holds.
    pub fn holds(&self, known: Version, element: ElementId, period: Period) -> Result<Steps<bool>> {
        self.last_words(known, element, period, Some(&true), |_, content| {
            Ok(content.holds())
        })
    }

    /// Whether it holds throughout a period or at no instant of it, if its last version says either. No commit that is known lies behind `now`.
    pub fn holds_throughout(
        &self,
        (known, now): (Version, SystemTime),
        element: ElementId,
        period: Period,
    ) -> Result<Option<bool>> {
        let told = self.record(element, known, |record| {
            let time = match period.from >= now {
                true => now,
                false => self.version_time(record.from())?,
            };
            self.with_timeline(element, record, |timeline| {
                timeline
                    .unwrap_or(Encoded::PLAIN)
                    .holds_throughout(time, period)
            })
        })?;
        Ok(told.flatten())
    }

    fn last_words<T: Clone + Default + PartialEq>(
        &self,
        known: Version,
        element: ElementId,
        period: Period,
        holding: Option<&T>,
        value: impl Fn(&RecordRef<'_>, Content<'_>) -> std::result::Result<T, DecodeError>,
    ) -> Result<Steps<T>> {
        let words_of = |record: &RecordRef<'_>, within: Period| {
            self.with_timeline(element, record, |timeline| {
                let (timeline, mut words) = (timeline.unwrap_or(Encoded::PLAIN), Words::new());
                for is_ahead in [true, false] {
                    timeline.each(is_ahead, within, |piece, content| {
                        if is_ahead || content != Content::Silent {
                            words.push((is_ahead, piece, value(record, content)?));
                        }
                        Ok(())
                    })?;
                }
                Ok(words)
            })
        };
        let mut words = LastWords {
            open: Instants::new(period),
            found: Vec::new(),
        };
        // The last version often says all.
        let last = self.record(element, known, |record| {
            let (from, state) = (record.from(), words_of(record, period)?);
            Ok(Life {
                from,
                to: None,
                state,
            })
        })?;
        let mut end = known.next();
        if let Some(last) = last {
            end = last.from;
            words.note_life(self, known, last)?;
        }
        if let Some(open) = words.open.bounds() {
            // Only stated times say anything of instants before their commit.
            if let Some(to) = open.to.filter(|_| self.stated.get().is_none()) {
                end = end.min(self.version_or_zero(to)?.next());
            }
            let mut earlier = self.backwards(element, self.version_or_zero(open.from)?..end);
            while let Some(open) = words.open.bounds()
                && let Some(lives) = earlier.next(
                    |summary, is_whole| words.settle(summary, holding.filter(|_| is_whole)),
                    |record| words_of(record, open),
                )?
            {
                for life in lives.into_iter().rev() {
                    words.note_life(self, known, life)?;
                }
            }
        }
        words.found.sort_by_key(|(piece, _)| piece.from);
        Ok(Steps::of(words.found))
    }

    /// What a record of an element says of an instant. `is_ahead` tells whether its commit was at or before the instant.
    pub(super) fn said_at(
        &self,
        element: ElementId,
        record: &RecordRef<'_>,
        is_ahead: bool,
        instant: SystemTime,
    ) -> Result<Said> {
        self.with_timeline(element, record, |timeline| match timeline {
            Some(timeline) => said_by(record, timeline.at(is_ahead, instant)?.1),
            None => is_ahead
                .then(|| Ok(Some(Arc::new(record.state()?))))
                .transpose(),
        })
    }

    /// The state that a version knows an element to have at an instant, and a period around that in which the same version has the last word.
    pub(super) fn last_word(
        &self,
        known: Version,
        element: ElementId,
        instant: SystemTime,
    ) -> Result<(Period, Option<Arc<ElementState>>)> {
        let words_of = |record: &RecordRef<'_>| {
            self.with_timeline(element, record, |timeline| {
                let word = |is_ahead| {
                    let (piece, content) =
                        timeline.unwrap_or(Encoded::PLAIN).at(is_ahead, instant)?;
                    Ok::<_, DecodeError>((piece, said_by(record, content)?))
                };
                Ok([word(true)?, word(false)?])
            })
        };
        let around = Cell::new(Period::ALWAYS);
        let narrow = |period| around.update(|own| own.meet(&period).unwrap_or(own));
        // Cuts it off at a commit, and tells whether the instant is behind that.
        let is_behind = |version| {
            let time = self.version_time(version)?;
            narrow(if time <= instant {
                Period::since(time)
            } else {
                Period::before(time)
            });
            Ok::<_, GraphError>(time <= instant)
        };
        let is_silent =
            |summary: &Summary, _| summary.silence_around(instant).map(narrow).is_some();
        let first = self.version_or_zero(instant)?.min(known);
        let mut earlier = self.backwards(element, first..known.next());
        while let Some(lives) = earlier.next(is_silent, words_of)? {
            for Life {
                from,
                to,
                state: [ahead, before],
            } in lives.into_iter().rev()
            {
                if to.filter(|to| *to <= known).map(is_behind).transpose()? == Some(true) {
                    return Ok((around.get(), None));
                }
                let (piece, said) = if is_behind(from)? { ahead } else { before };
                narrow(piece);
                if let Some(state) = said {
                    return Ok((around.get(), state));
                }
            }
        }
        Ok((around.get(), None))
    }
}
