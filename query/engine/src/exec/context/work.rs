//! The work of an execution, counted in *ticks*: one for each row or element that a step looks at.

use super::{Context, Limits};
use crate::base::error::QueryError;

/// How many units of work pass between two looks at the clock and the cancel token.
const TICKS: u32 = 4096;

/// Is shown an execution now and then, and may end it.
pub(crate) type Watcher<'a> = &'a dyn Fn(&Context<'_>) -> Result<(), QueryError>;

impl Context<'_> {
    /// Counts work done; looks at the clock and the cancel token once in a while.
    #[inline]
    pub(crate) fn tick(&mut self, work: usize) -> Result<(), QueryError> {
        self.ticks = self
            .ticks
            .saturating_add(u32::try_from(work).unwrap_or(u32::MAX));
        if self.ticks < TICKS {
            Ok(())
        } else {
            self.check()
        }
    }

    /// The same for a node in a search for paths, with so many relationships.
    #[inline]
    pub(crate) fn pass(&mut self, relationships: usize) -> Result<(), QueryError> {
        if let Some(profiler) = &mut self.profiler {
            profiler.count_passed(relationships);
        }
        self.tick(1 + relationships)
    }

    /// Does what is due once in a while.
    #[cold]
    pub(crate) fn check(&mut self) -> Result<(), QueryError> {
        self.note_work();
        if self.ticks() > self.ticks_max {
            return Err(QueryError::Cancelled);
        }
        self.limits.check()?;
        let Some(watcher) = self.watcher else {
            return Ok(());
        };
        let step = self.profiler.as_mut().map(|it| it.switch_outside());
        let watched = watcher(self);
        if let Some((profiler, step)) = self.profiler.as_mut().zip(step) {
            profiler.switch(step);
        }
        watched
    }

    /// How many ticks it has left, if it is a trial.
    pub(crate) fn budget_left(&self) -> Option<u64> {
        self.is_trial
            .then(|| self.ticks_max.saturating_sub(self.ticks()))
    }

    /// Makes the execution a trial, which is cancelled soon after so many ticks.
    pub(crate) fn try_within(&mut self, ticks: u64) {
        (self.is_trial, self.ticks_max) = (true, ticks);
    }

    /// Limits for another execution of the same caller, which runs while this one waits.
    pub(crate) fn limits_beside(&self) -> Limits {
        Limits {
            cancel: self.limits.cancel.clone(),
            terminated: self.limits.terminated.clone(),
            deadline: self.limits.deadline,
            memory_bytes_max: self.memory_left(),
            rows_max: None,
            account: self.accounts()(),
        }
    }

    /// The work so far.
    pub(crate) fn ticks(&self) -> u64 {
        self.limits.account.usage().scanned + u64::from(self.ticks)
    }

    /// Notes the work since the last time.
    pub(crate) fn note_work(&mut self) {
        let ticks = u64::from(std::mem::take(&mut self.ticks));
        self.limits.account.scanned(ticks);
        if let Some(helped) = self.helps {
            helped.add(ticks, std::mem::take(&mut self.rows_kept));
        }
    }

    /// Has some work cancelled after about so many ticks.
    pub(crate) fn for_ticks<T>(&mut self, ticks: u64, run: impl FnOnce(&mut Self) -> T) -> T {
        let ticks_max = self.ticks_max;
        self.ticks_max = ticks_max.min(self.ticks() + ticks);
        let ran = run(self);
        self.ticks_max = ticks_max;
        ran
    }

    /// Runs steps of its own that only read, [within](Self::within) this execution. They are cancelled after about so many ticks, and
    /// the running step can go on whatever comes of them.
    pub(crate) fn attempt<T>(
        &mut self,
        width: usize,
        ticks: u64,
        run: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let (standing, help) = (self.standing(), self.help.take());
        let ran = self.for_ticks(ticks, |context| context.within(width, run));
        self.help = help;
        self.return_to(&standing);
        ran
    }
}
