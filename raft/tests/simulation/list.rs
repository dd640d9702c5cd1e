//! A state machine that keeps the numbers of its entries in a list.

use std::fs;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use retrograph_graph::apply::Verdict;
use retrograph_graph::replicate::{LeadError, Replicate};
use retrograph_raft::{ApplyError, EntryPayload, LogIndex, ReplicatedMachine, StateMachine, Term};

use crate::simulation::cluster::{Machine, Plant, Time};

/// The numbers, and the last entry that is in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Held {
    pub index: u64,
    pub numbers: Vec<u64>,
}

impl Held {
    fn read(text: &str) -> Option<Self> {
        let mut numbers = text.split_whitespace().map(str::parse);
        Some(Self {
            index: numbers.next()?.ok()?,
            numbers: numbers.collect::<Result<_, _>>().ok()?,
        })
    }

    fn write(&self) -> String {
        let all = [&[self.index], &self.numbers[..]].concat();
        let all: Vec<_> = all.iter().map(ToString::to_string).collect();
        all.join(" ")
    }
}

/// What outlives the process.
pub type Stored = Arc<Mutex<Held>>;

pub struct List {
    now: Mutex<Held>,
    stored: Stored,
}

fn locked<T: Clone>(value: &Mutex<T>) -> T {
    value.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

fn set(value: &Mutex<Held>, held: Held) {
    *value.lock().unwrap_or_else(PoisonError::into_inner) = held;
}

impl Machine for List {
    type Stored = Stored;

    fn open(_: usize, _: &Arc<Time>, _: Plant, stored: &Stored) -> Self {
        Self {
            now: Mutex::new(locked(stored)),
            stored: Arc::clone(stored),
        }
    }

    fn copy(stored: &Stored) -> Stored {
        Arc::new(locked(stored).into())
    }
}

impl List {
    pub fn held(&self) -> Held {
        locked(&self.now)
    }
}

impl StateMachine for List {
    fn applied_index(&self) -> LogIndex {
        LogIndex(self.held().index)
    }

    fn apply(
        &self,
        index: LogIndex,
        _: Term,
        payload: EntryPayload<'_>,
    ) -> Result<Verdict, ApplyError> {
        let mut now = self.now.lock().unwrap_or_else(PoisonError::into_inner);
        if index.0 <= now.index {
            let reason = format!("entry {index} comes after {}", now.index);
            return Err(ApplyError::new(reason));
        }
        now.index = index.0;
        if let EntryPayload::Data(data) = payload {
            let number = data.try_into().map_err(ApplyError::new)?;
            now.numbers.push(u64::from_be_bytes(number));
        }
        Ok(Verdict::Applied)
    }
}

impl ReplicatedMachine for List {
    fn flush(&self) -> Result<(), ApplyError> {
        set(&self.stored, self.held());
        Ok(())
    }

    fn checkpoint(&self, directory: &Path) -> Result<(), ApplyError> {
        fs::create_dir_all(directory).map_err(ApplyError::new)?;
        fs::write(directory.join("list"), self.held().write()).map_err(ApplyError::new)
    }

    fn install(&self, directory: &Path) -> Result<(), ApplyError> {
        let text = fs::read_to_string(directory.join("list")).map_err(ApplyError::new)?;
        let held = Held::read(&text).ok_or_else(|| ApplyError::new("no list"))?;
        set(&self.now, held.clone());
        set(&self.stored, held);
        Ok(())
    }

    fn lead(&self, _: Arc<dyn Replicate>) -> Result<(), LeadError> {
        Ok(())
    }

    fn resign(&self) {}
}
