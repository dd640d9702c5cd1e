//! Whose personal values a statement has read or written. Its record has to be erased together with them.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

/// The most keys that are listed one by one.
const KEYS_MAX: usize = 16;

/// The subjects of a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subjects {
    /// Those with these keys, in ascending order.
    These(Vec<u64>),
    /// Too many to list, or some that are not known.
    Any,
}

/// Follows the sealed values that pass through views and transactions.
#[derive(Debug, Default)]
pub struct SubjectTrace {
    keys: Mutex<Vec<u64>>,
    is_any: AtomicBool,
    has_met_erased: AtomicBool,
}

impl SubjectTrace {
    pub(crate) fn note_key(&self, key: u64) {
        if self.is_any.load(Ordering::Relaxed) {
            return;
        }
        let mut keys = self.keys.lock();
        match keys.binary_search(&key) {
            Ok(_) => {}
            Err(_) if keys.len() == KEYS_MAX => self.note_any(),
            Err(at) => keys.insert(at, key),
        }
    }

    /// Notes that the statement may concern any subject.
    pub fn note_any(&self) {
        self.is_any.store(true, Ordering::Relaxed);
    }

    pub(crate) fn note_erased(&self) {
        self.has_met_erased.store(true, Ordering::Relaxed);
    }

    /// The subjects so far.
    #[must_use]
    pub fn subjects(&self) -> Subjects {
        match self.is_any.load(Ordering::Relaxed) {
            true => Subjects::Any,
            false => Subjects::These(self.keys.lock().clone()),
        }
    }

    /// Whether the statement has read or searched a value that was erased.
    #[must_use]
    pub fn has_met_erased(&self) -> bool {
        self.has_met_erased.load(Ordering::Relaxed)
    }
}
