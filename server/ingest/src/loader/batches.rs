//! Which events of a source make a commit. The next ones are read while a large batch is loaded.

use std::panic::resume_unwind;

use super::{LoadOptions, schema};
use crate::source::{Event, Source, SourceError};

/// A batch ends when its texts have this many bytes: half of what one transaction can write.
pub(super) const BATCH_BYTES_MAX: usize = 32 << 20;

/// A batch that has more than a few events gets room for all that may follow, up to a bound.
const EVENTS_FEW: usize = 4_096;
const EVENTS_RESERVED_MAX: usize = 1 << 17;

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
    pub fn read(
        &mut self,
        source: &mut dyn Source,
        batch: &mut Vec<Event>,
    ) -> Result<(), SourceError> {
        let (mut count, mut bytes) = (0, 0);
        let mut time = None;
        while let Some(event) = &self.ahead {
            let is_alone = schema::statement(event).is_some();
            if is_alone && count > 0 {
                break;
            }
            if let (true, Event::Item(item)) = (self.options.history, event) {
                let item_time = item.time.or(self.options.default_time);
                if time.is_some_and(|time| time != item_time) {
                    break;
                }
                time = Some(item_time);
            }
            if count == self.options.batch_events || bytes >= BATCH_BYTES_MAX {
                break;
            }
            bytes += size_of(event);
            if count == EVENTS_FEW && batch.len() == count {
                // Each time that it grew, it would be copied to fresh memory.
                batch.reserve_exact(self.options.batch_events.min(EVENTS_RESERVED_MAX) - count);
            }
            // An old event gives its memory back just before a new one needs the same.
            match (batch.get_mut(count), self.ahead.take()) {
                (Some(old), Some(new)) => *old = new,
                (_, new) => batch.extend(new),
            }
            count += 1;
            self.ahead = source.next()?;
            if is_alone {
                break;
            }
        }
        batch.truncate(count);
        Ok(())
    }

    /// Does some work. If that is long and the source allows it, another thread [reads](Self::read) meanwhile.
    pub fn read_during<T>(
        &mut self,
        source: &mut dyn Source,
        is_long: bool,
        batch: &mut Vec<Event>,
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

/// How much an event adds to a batch, as far as its text tells.
pub(super) fn size_of(event: &Event) -> usize {
    match event {
        Event::Item(item) => item.text.as_ref().map_or(0, |text| text.len()),
        Event::Reject(_) => 0,
    }
}
