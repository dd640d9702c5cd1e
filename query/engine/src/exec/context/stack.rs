//! The stack of an execution. Each step calls the next, and some searches call themselves for each hop, so it has to grow.

use super::Context;
use crate::base::error::QueryError;

/// With less than this left, work goes on in a new stack.
const LEFT_MIN: usize = 1 << 20;
const STACK_BYTES: usize = 8 << 20;

/// So many new stacks are not charged: how soon they are needed depends on the thread and the build.
const STACKS_FREE: u32 = 2;

impl Context<'_> {
    /// Does work that may come here again, any number of times.
    #[inline]
    pub(crate) fn deeper<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        match stacker::remaining_stack() {
            Some(LEFT_MIN..) => work(self),
            _ => self.on_new_stack(work),
        }
    }

    #[cold]
    fn on_new_stack<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        let bytes = if self.stacks < STACKS_FREE {
            0
        } else {
            STACK_BYTES
        };
        self.stacks += 1;
        let done = self
            .charge("The stack", bytes)
            .and_then(|()| stacker::grow(STACK_BYTES, || work(self)));
        self.stacks -= 1;
        self.release(bytes);
        done
    }
}
