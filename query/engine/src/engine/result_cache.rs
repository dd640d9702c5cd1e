//! Answers about past versions, for when they are asked for again.
//!
//! A past version never changes, so neither do its answers: they are known by graph, text, parameters, version and
//! instant of valid time, and nothing makes them wrong. Whoever asks has been found to have the right to the whole graph
//! at that version, and that it is still kept, before they are looked at. Over its budget the cache forgets what was used
//! least recently.
//!
//! An answer also holds for other versions that differ in nothing that it read. Noting what is read costs time, so it is
//! done once a question comes for a second version, and ever more rarely while that is in vain.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_graph::encoding::canonical::canonical;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::redaction::PastId;
use retrograph_graph::value::Value;
use retrograph_graph::{GraphError, GraphRead, Noted};

use super::prepared::Prepared;
use crate::exec::vector::value_bytes;

/// The largest answer that is kept.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// What takes less is as fast without.
const TIME_MIN: Duration = Duration::from_micros(200);

/// For each such time that an answer took, one change between two versions is looked at, which takes a quarter of it.
const TIME_PER_CHANGE: Duration = Duration::from_micros(20);

/// What is asked.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Question {
    past: PastId,
    /// `None` for whichever version.
    version: Option<Version>,
    valid_at: Option<SystemTime>,
    text: Arc<str>,
    parameters: Vec<u8>,
}

impl Question {
    /// The question of a statement to a view; none if the answer may be another one next time.
    pub fn of(prepared: &Prepared, read: &GraphRead, parameters: &[Value]) -> Option<Self> {
        let is_lasting = read.is_dated()
            && !read.is_restricted()
            && !read.has_personal_properties()
            && prepared.follows_from_state
            && prepared.mode.is_none()
            && !prepared.slots.is_empty()
            && !prepared.plan.is_secret;
        let past = is_lasting.then(|| read.past_id())??;
        let mut bytes = Vec::new();
        for (place, value) in (0..).zip(parameters) {
            if prepared.plan.moment_parameter != Some(place) {
                canonical(value, &mut bytes);
            }
        }
        Some(Self {
            past,
            version: Some(read.version()),
            valid_at: read.valid_instant(),
            text: Arc::clone(&prepared.text),
            parameters: bytes,
        })
    }

    /// The same of whichever version.
    fn general(&self) -> Self {
        Self {
            version: None,
            ..self.clone()
        }
    }

    fn bytes(&self) -> usize {
        2 * size_of::<Self>() + self.text.len() + self.parameters.len()
    }
}

/// An answer: the values of its rows one after the other.
#[derive(Debug, Default)]
pub(super) struct Answer {
    pub values: Vec<Value>,
    took: Duration,
    bytes: usize,
    /// What it read, if that was noted.
    noted: Option<Box<Noted>>,
    /// How often the question had been run by then, since noting was last of use.
    runs: u64,
    /// Whether it was given for another version.
    is_shared: AtomicBool,
}

impl Answer {
    /// Takes a row; false if the answer has become too large to be kept.
    pub fn push(&mut self, row: &[Value]) -> bool {
        self.bytes += row.iter().map(value_bytes).sum::<usize>();
        self.values.extend_from_slice(row);
        self.bytes <= ANSWER_BYTES_MAX
    }

    /// The same answer, which took so long and read that.
    pub fn within(self, took: Duration, noted: Option<Noted>) -> Self {
        Self {
            bytes: self.bytes + noted.as_ref().map_or(0, Noted::bytes),
            took,
            noted: noted.map(Box::new),
            ..self
        }
    }
}

/// What the cache says to a question.
pub(super) enum Lookup {
    /// The answer.
    Known(Arc<Answer>),
    /// It has to be run, and this is to be filled and [kept](PastAnswers::keep).
    Unknown {
        answer: Answer,
        /// Whether what it reads is to be noted.
        notes: bool,
    },
}

/// What the cache of past answers has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PastAnswerStatistics {
    /// How often an answer was there.
    pub hits: u64,
    /// How long these answers took the first time, in all.
    pub saved: Duration,
    /// About how many bytes the answers take.
    pub bytes: usize,
}

#[derive(Default)]
struct Kept {
    answers: HashMap<Question, (u64, Arc<Answer>)>,
    /// Questions by when they were last asked.
    by_use: BTreeMap<u64, Question>,
    clock: u64,
    statistics: PastAnswerStatistics,
}

impl Kept {
    /// The answer to a question, which counts as used.
    fn get(&mut self, question: &Question) -> Option<Arc<Answer>> {
        let (used, answer) = self.answers.get_mut(question)?;
        self.clock += 1;
        let before = std::mem::replace(used, self.clock);
        if let Some(question) = self.by_use.remove(&before) {
            self.by_use.insert(self.clock, question);
        }
        Some(Arc::clone(answer))
    }

    fn put(&mut self, question: Question, answer: Arc<Answer>) {
        self.forget(&question);
        self.clock += 1;
        self.statistics.bytes += question.bytes() + answer.bytes;
        self.by_use.insert(self.clock, question.clone());
        self.answers.insert(question, (self.clock, answer));
    }

    fn forget(&mut self, question: &Question) {
        if let Some((used, answer)) = self.answers.remove(question) {
            self.by_use.remove(&used);
            self.statistics.bytes -= question.bytes() + answer.bytes;
        }
    }
}

/// See the module.
pub(super) struct PastAnswers {
    kept: Mutex<Kept>,
    bytes_max: usize,
}

impl PastAnswers {
    pub fn new(bytes_max: usize) -> Self {
        Self {
            kept: Mutex::default(),
            bytes_max,
        }
    }

    pub fn statistics(&self) -> PastAnswerStatistics {
        self.kept.lock().statistics
    }

    /// The answer of a view to a question, if it is known of its version or of one that agrees with it.
    pub fn get(&self, question: &Question, read: &GraphRead) -> Result<Lookup, GraphError> {
        let exact = self.kept.lock().get(question);
        if let Some(answer) = exact {
            return Ok(self.hit(answer));
        }
        let last = self.kept.lock().get(&question.general());
        let mut runs = last.as_ref().map_or(0, |last| last.runs);
        if let Some(last) = last
            && let Some(noted) = &last.noted
        {
            let changes_max = last.took.div_duration_f64(TIME_PER_CHANGE) as u64;
            if read.agrees_with(noted, changes_max)? {
                last.is_shared.store(true, Ordering::Relaxed);
                return Ok(self.hit(last));
            }
            if last.is_shared.load(Ordering::Relaxed) {
                runs = 1;
            }
        }
        let answer = Answer {
            runs: runs + 1,
            ..Answer::default()
        };
        let notes = runs.is_power_of_two();
        Ok(Lookup::Unknown { answer, notes })
    }

    fn hit(&self, answer: Arc<Answer>) -> Lookup {
        let statistics = &mut self.kept.lock().statistics;
        statistics.hits += 1;
        statistics.saved += answer.took;
        Lookup::Known(answer)
    }

    /// Forgets the answers about the graph of a view.
    pub fn clear_graph(&self, read: &GraphRead) {
        let (kept, identity) = (&mut *self.kept.lock(), read.identity());
        let is_of_graph = |question: &&Question| {
            identity
                .as_ref()
                .is_some_and(|identity| identity.graph == question.past.incarnation.0)
        };
        for question in Vec::from_iter(kept.answers.keys().filter(is_of_graph).cloned()) {
            kept.forget(&question);
        }
    }

    /// Keeps an answer, if it is worth it.
    pub fn keep(&self, question: Question, answer: Answer) {
        if answer.took < TIME_MIN || answer.bytes > ANSWER_BYTES_MAX {
            return;
        }
        let answer = Arc::new(answer);
        let general = match answer.noted {
            Some(_) => Arc::clone(&answer),
            // Its rows are of no use for other versions.
            None => Arc::new(Answer {
                runs: answer.runs,
                ..Answer::default()
            }),
        };
        let kept = &mut *self.kept.lock();
        kept.put(question.general(), general);
        kept.put(question, answer);
        while kept.statistics.bytes > self.bytes_max
            && let Some((_, oldest)) = kept.by_use.pop_first()
        {
            kept.forget(&oldest);
        }
    }
}
