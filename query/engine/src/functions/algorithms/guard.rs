//! Holds an algorithm to the time and memory of its query.

use retrograph_algorithms::Watch;

use crate::base::error::QueryError;
use crate::functions::CallContext;

/// Work between two looks at the clock and the cancel token.
const CHECK_STEPS: usize = 1 << 16;

/// Looks after an algorithm on behalf of the query.
pub struct Guard<'c> {
    check: &'c dyn Fn(usize) -> Result<(), QueryError>,
    steps: usize,
    /// The bytes that are held beside the algorithm's own.
    base: usize,
    own: usize,
}

impl<'c> Guard<'c> {
    /// One that holds nothing yet.
    #[must_use]
    pub fn new(context: &CallContext<'c>) -> Self {
        Self {
            check: context.check,
            steps: 0,
            base: 0,
            own: 0,
        }
    }

    /// So many bytes are held until the end.
    ///
    /// # Errors
    /// The query has no more memory, or has ended.
    pub fn keep(&mut self, bytes: usize) -> Result<(), QueryError> {
        self.base += bytes;
        (self.check)(self.base + self.own)
    }

    /// So many of them are free again.
    pub fn release(&mut self, bytes: usize) {
        self.base -= bytes;
    }
}

impl Watch for Guard<'_> {
    type Error = QueryError;

    fn work(&mut self, steps: usize) -> Result<(), QueryError> {
        self.steps += steps;
        if self.steps < CHECK_STEPS {
            return Ok(());
        }
        self.steps = 0;
        (self.check)(self.base + self.own)
    }

    fn hold(&mut self, bytes: usize) -> Result<(), QueryError> {
        self.own = bytes;
        (self.check)(self.base + self.own)
    }
}
