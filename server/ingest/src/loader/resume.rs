//! Going over what earlier runs of a job consumed, to know again which id belongs to which node.

use std::sync::Arc;

use super::late::SecondPass;
use super::{LoadError, LoadReport, Loader};
use crate::change::Mode;
use crate::events::{Events, ItemRef};
use crate::jobs::{Job, Step};
use crate::source::{Place, Source};
use crate::watermark::State;
use crate::writer::{Batch, BatchError, Replay, Writer};

impl Loader<'_> {
    /// Consumes again what earlier runs consumed, with the ids they gave. The second pass, if they had
    /// begun it.
    pub(super) fn replay(
        &mut self,
        source: &mut dyn Source,
        job: &Job,
    ) -> Result<Option<SecondPass>, LoadError> {
        let Some(last) = job.steps.last() else {
            return Ok(None);
        };
        let has_checksum = job
            .steps
            .iter()
            .any(|step| step.watermark.checksum.is_some());
        if !has_checksum && job.fingerprint() != self.fingerprint {
            return Err(LoadError::OtherSource {
                job: self.options.job.clone(),
                began: job.fingerprint().to_owned(),
                now: self.fingerprint.clone(),
                loaded: job.summary(),
            });
        }
        debug_assert!(matches!(
            last.watermark.state,
            State::Begun | State::Complete
        ));
        // What waited is recorded, so nothing else does.
        let defers = std::mem::replace(&mut self.defers, false);
        let mut second = None;
        for step in &job.steps {
            if step.watermark.late == 0 {
                self.replay_batch(source, job, step)?;
                continue;
            }
            if second.is_none() {
                second = self.late.begin(source)?;
            }
            if let Some(second) = &mut second {
                self.replay_late(source, second, job, step)?;
            }
        }
        self.defers = defers && second.is_none();
        self.report = LoadReport {
            events_resumed: last.watermark.events,
            rejects: last.watermark.rejects,
            ..LoadReport::default()
        };
        Ok(second)
    }

    /// Consumes the events of one commit of the first pass, and compares them with what it recorded.
    fn replay_batch(
        &mut self,
        source: &mut dyn Source,
        job: &Job,
        step: &Step,
    ) -> Result<(), LoadError> {
        let watermark = &step.watermark;
        let mut batch = Batch::new(Writer::Replay(Replay::new(watermark)));
        let mut places: Option<(Place, Place)> = None;
        let (mut only_creates, mut one) = (true, Events::default());
        while self.events < watermark.events {
            let Some(event) = one.read_one(source)? else {
                let (count, wanted) = (self.events, watermark.events);
                let how = format!("and ends after {count} rows, of which {wanted} were loaded");
                return Err(self.changed(job, how));
            };
            let number = self.events;
            self.events += 1;
            if watermark
                .waiting
                .iter()
                .any(|waiting| waiting.contains(&number))
            {
                self.late.push(number);
                continue;
            }
            self.digest.add(event);
            let place = event.map_or_else(|reject| reject.place.clone(), ItemRef::place);
            widen(&mut places, place);
            let Ok(item) = event else {
                self.report.rejects += 1;
                continue;
            };
            only_creates &= item.mode() == Mode::Create;
            match self.change_as(&mut batch, item) {
                Ok(()) => {}
                // What was rejected then is rejected again, and was reported then.
                Err(BatchError::Rejected(_) | BatchError::Late) => self.report.rejects += 1,
                Err(BatchError::Graph(error)) => return Err(error.into()),
            }
        }
        let is_same = match watermark.checksum {
            Some(checksum) => {
                crate::digest::is_recorded(self.graph, self.digest.checksum(), checksum)?
            }
            // Without a checksum, rejects show whether this release reads the rows as that one did.
            None => !only_creates || self.report.rejects == watermark.rejects,
        };
        if is_same && batch.writer.is_replayed() {
            return Ok(());
        }
        Err(self.changed(job, between(places)))
    }

    /// Loads again, without writing, what one commit of the second pass had loaded.
    fn replay_late(
        &mut self,
        source: &mut dyn Source,
        second: &mut SecondPass,
        job: &Job,
        step: &Step,
    ) -> Result<(), LoadError> {
        let mut batch = Batch::new(Writer::Replay(Replay::new(&step.watermark)));
        let mut places: Option<(Place, Place)> = None;
        let mut one = Events::default();
        while second.passed() < step.watermark.late {
            one.clear();
            second.next(source)?.into_iter().for_each(|it| one.push(it));
            let Some(event) = one.last() else {
                break;
            };
            self.digest.add(event);
            let Ok(item) = event else {
                continue;
            };
            widen(&mut places, item.place());
            if let Err(BatchError::Graph(error)) = self.change_as(&mut batch, item) {
                return Err(error.into());
            }
        }
        let is_same = step.watermark.checksum == Some(self.digest.checksum());
        match is_same && batch.writer.is_replayed() {
            true => Ok(()),
            false => Err(self.changed(job, between(places))),
        }
    }

    fn changed(&self, job: &Job, between: String) -> LoadError {
        LoadError::SourceChanged {
            job: Arc::clone(&self.options.job),
            between: match self.graph.has_personal_properties() {
                true => format!("{between}, or an erasure has destroyed the key of its checksum"),
                false => between,
            },
            loaded: job.summary(),
        }
    }
}

/// Makes a place the last of some, and the first if there was none.
fn widen(places: &mut Option<(Place, Place)>, place: Place) {
    match places {
        Some((_, last)) => *last = place,
        None => *places = Some((place.clone(), place)),
    }
}

/// Where something changed, in words.
fn between(places: Option<(Place, Place)>) -> String {
    match places {
        Some((first, last)) if first != last => format!("between {first} and {last}"),
        Some((only, _)) => format!("at {only}"),
        None => String::new(),
    }
}
