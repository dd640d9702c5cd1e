//! Which events of a source make a commit. The next ones are read while a large batch is loaded.

use std::panic::resume_unwind;

use super::LoadOptions;
use crate::events::{Events, Kind};
use crate::source::{Event, Source, SourceError};

/// A batch ends when its texts have this many bytes: half of what one transaction can write.
const BATCH_BYTES_MAX: usize = 32 << 20;

/// So many events tell how much room their batch will need, up to so many times theirs.
const SAMPLE_EVENTS: usize = 1_024;
const SAMPLE_TIMES_MAX: usize = 128;

/// Whether a batch takes no more events.
pub(super) const fn is_full(batch: &Events, options: &LoadOptions) -> bool {
    batch.len() >= options.batch_events || batch.text_bytes() >= BATCH_BYTES_MAX
}

/// Cuts the events of a source into batches.
pub(super) struct Batches<'o> {
    options: &'o LoadOptions,
    /// The event behind the last batch.
    ahead: Option<Event>,
}

impl<'o> Batches<'o> {
    pub fn begin(source: &mut dyn Source, options: &'o LoadOptions) -> Result<Self, SourceError> {
        let ahead = source.next()?;
        Ok(Self { options, ahead })
    }

    /// Whether no event follows those that were given.
    pub const fn is_over(&self) -> bool {
        self.ahead.is_none()
    }

    /// Replaces a batch by the events of the next commit. A constraint or an index has a commit of its own.
    pub fn read(&mut self, source: &mut dyn Source, batch: &mut Events) -> Result<(), SourceError> {
        batch.clear();
        let Some(first) = self.ahead.take() else {
            return Ok(());
        };
        batch.push(first);
        let mut time = None;
        loop {
            let item = batch.last().and_then(Result::ok);
            let is_alone = item.is_some_and(|item| matches!(item.kind(), Kind::Schema(_)));
            let is_later = item.filter(|_| self.options.history).is_some_and(|item| {
                let own = item.time().or(self.options.default_time);
                *time.get_or_insert(own) != own
            });
            if is_later || (is_alone && batch.len() > 1) {
                self.ahead = batch.pop();
                return Ok(());
            }
            if is_alone || is_full(batch, self.options) {
                self.ahead = source.next()?;
                return Ok(());
            }
            if batch.len() == SAMPLE_EVENTS {
                let by_events = self.options.batch_events / SAMPLE_EVENTS;
                let by_text = BATCH_BYTES_MAX / batch.text_bytes().max(1);
                batch.reserve_times(by_events.min(by_text).min(SAMPLE_TIMES_MAX) + 1);
            }
            if !source.append_next(batch)? {
                return Ok(());
            }
        }
    }

    /// Does some work. If that is long and the source allows it, another thread [reads](Self::read) meanwhile.
    pub fn read_during<T>(
        &mut self,
        source: &mut dyn Source,
        is_long: bool,
        batch: &mut Events,
        work: impl FnOnce() -> T,
    ) -> (T, Option<Result<(), SourceError>>) {
        let Some(source) = source.for_reading_ahead().filter(|_| is_long) else {
            return (work(), None);
        };
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().name("import-reader".to_owned());
            let reader = thread.spawn_scoped(scope, || self.read(source, batch)).ok();
            let done = work();
            (
                done,
                reader.map(|reader| reader.join().unwrap_or_else(|panic| resume_unwind(panic))),
            )
        })
    }
}
