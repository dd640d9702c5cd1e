//! Which events of a source make a commit. The next ones are read while many are loaded.
//!
//! How a batch is written depends on all of its events, so it is read whole. But where a source knows that it only creates, a batch
//! comes in pieces, which take less memory, and are loaded while they are still in the processor's cache.

use std::iter::once;
use std::sync::mpsc::channel;

use super::{BULK_EVENTS_MIN, LoadError, LoadOptions, Part};
use crate::events::{Events, Kind};
use crate::source::{Event, Progress, Source, SourceError};

/// A batch ends when its texts have this many bytes: half of what one transaction can write.
const BATCH_BYTES_MAX: usize = 32 << 20;

/// The first piece of a batch has to show that this is large.
const PIECE_EVENTS: usize = BULK_EVENTS_MIN;

/// So many pieces may be read and not yet loaded. Of whole batches it is one.
const PIECES_AHEAD: usize = 3;

/// So many events tell how much room their batch will need.
const SAMPLE_EVENTS: usize = 1_024;

/// Room is made in advance for no more events.
const RESERVED_EVENTS_MAX: usize = 128 * SAMPLE_EVENTS;

/// The size of a batch, or of some of its events.
#[derive(Clone, Copy, Default)]
pub(super) struct Size {
    events: usize,
    text_bytes: usize,
}

impl Size {
    pub fn of(events: &Events) -> Self {
        Self::default().with(events)
    }

    const fn with(self, more: &Events) -> Self {
        Self {
            events: self.events + more.len(),
            text_bytes: self.text_bytes + more.text_bytes(),
        }
    }

    /// Whether a batch takes no more events.
    pub const fn is_full(self, options: &LoadOptions) -> bool {
        self.events >= options.batch_events || self.text_bytes >= BATCH_BYTES_MAX
    }

    /// For how many times its size room is to be made, where up to so many events come.
    pub fn times_within(self, events: usize) -> usize {
        let by_events = events.min(RESERVED_EVENTS_MAX) / self.events.max(1);
        by_events.min(BATCH_BYTES_MAX / self.text_bytes.max(1)) + 1
    }
}

/// The events of a batch, or a piece of them, and where the source stands behind them.
#[derive(Default)]
pub(super) struct Piece {
    pub events: Events,
    pub part: Part,
    pub progress: Progress,
}

/// Loads a piece, and tells whether the next is wanted.
type Load<'l> = dyn FnMut(&Piece) -> Result<bool, LoadError> + 'l;

/// Cuts the events of a source into batches.
pub(super) struct Batches<'o> {
    options: &'o LoadOptions,
    /// The event behind those that were given.
    ahead: Option<Event>,
    /// The pieces that were given of a batch, if more of it follow.
    given: Option<Size>,
}

impl<'o> Batches<'o> {
    pub fn begin(source: &mut dyn Source, options: &'o LoadOptions) -> Result<Self, SourceError> {
        Ok(Self {
            options,
            ahead: source.next()?,
            given: None,
        })
    }

    /// Whether no event follows those that were given.
    pub const fn is_over(&self) -> bool {
        self.ahead.is_none()
    }

    /// Hands over piece after piece, up to the last; one without events if there are none.
    pub fn for_each(
        mut self,
        source: &mut dyn Source,
        load: &mut Load<'_>,
    ) -> Result<(), LoadError> {
        let mut piece = Piece::default();
        loop {
            self.read_piece(source, &mut piece)?;
            if piece.events.len() >= BULK_EVENTS_MIN
                && !piece.part.is_last
                && let Some(source) = source.for_reading_ahead()
                && let Some(loaded) = self.read_ahead(source, &mut piece, load)
            {
                return loaded;
            }
            if !load(&piece)? || piece.part.is_last {
                return Ok(());
            }
        }
    }

    /// The same from a piece on, while a thread reads the others; `None` if none starts.
    fn read_ahead(
        &mut self,
        source: &mut (dyn Source + Send),
        first: &mut Piece,
        load: &mut Load<'_>,
    ) -> Option<Result<(), LoadError>> {
        std::thread::scope(|scope| {
            // Pieces go round. The thread ends when no more come back.
            let ((give_back, used), (hand_on, read)) = (channel::<Piece>(), channel());
            let reader = move || {
                for mut piece in used {
                    let outcome = self.read_piece(source, &mut piece);
                    let is_last = outcome.is_err() || piece.part.is_last;
                    if hand_on.send(outcome.map(|()| piece)).is_err() || is_last {
                        break;
                    }
                }
            };
            let thread = std::thread::Builder::new().name("import-reader".to_owned());
            thread.spawn_scoped(scope, reader).ok()?;
            for _ in 0..if first.part.goes_on { PIECES_AHEAD } else { 1 } {
                let _ = give_back.send(Piece::default());
            }
            let load_all = || {
                for piece in once(Ok(std::mem::take(first))).chain(read) {
                    let piece = piece?;
                    if !load(&piece)? {
                        break;
                    }
                    let _ = give_back.send(piece);
                }
                Ok(())
            };
            Some(load_all())
        })
    }

    fn read_piece(
        &mut self,
        source: &mut dyn Source,
        piece: &mut Piece,
    ) -> Result<(), SourceError> {
        self.read(source, &mut piece.events)?;
        piece.part = Part {
            late: 0,
            is_last: self.is_over(),
            goes_on: self.given.is_some(),
        };
        piece.progress = source.progress();
        Ok(())
    }

    /// Replaces a batch by the events of the next commit, or by a piece of them. A constraint or an index has a commit of its own.
    fn read(&mut self, source: &mut dyn Source, batch: &mut Events) -> Result<(), SourceError> {
        batch.clear();
        let given = self.given.take().unwrap_or_default();
        let Some(first) = self.ahead.take() else {
            return Ok(());
        };
        batch.push(first);
        let events_max =
            match source.only_creates() && !source.refers_ahead() && !self.options.history {
                true => PIECE_EVENTS.min(self.options.batch_events),
                false => self.options.batch_events,
            };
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
            let size = given.with(batch);
            let is_whole = is_alone || size.is_full(self.options);
            if is_whole || batch.len() >= events_max {
                self.ahead = source.next()?;
                self.given = (!is_whole && !self.is_over()).then_some(size);
                return Ok(());
            }
            if batch.len() == SAMPLE_EVENTS {
                batch.reserve_times(Size::of(batch).times_within(events_max));
            }
            if !source.append_next(batch)? {
                return Ok(());
            }
        }
    }
}
