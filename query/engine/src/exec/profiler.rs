//! What each step of a plan does, for PROFILE. Time and reads go to the step that is running, until another one is.

use std::cell::Cell;
use std::time::Instant;

use retrograph_graph::Reads;

use crate::base::summary::StepProfile;

/// See the module.
pub(super) struct Profiler {
    /// By the ids of the steps; behind them what is done outside of all.
    steps: Vec<Profiled>,
    current: usize,
    /// When it became the running one, and what the thread had read by then.
    since: (Instant, Reads),
}

#[derive(Clone, Default)]
struct Profiled {
    done: StepProfile,
    /// The bytes that it holds, and the most that it has needed.
    held: usize,
    most: Cell<usize>,
}

impl Profiler {
    /// For so many steps.
    pub(super) fn new(steps: usize) -> Self {
        Self {
            steps: vec![Profiled::default(); steps + 1],
            current: steps,
            since: (Instant::now(), Reads::of_thread()),
        }
    }

    /// The running step.
    pub(super) const fn current(&self) -> usize {
        self.current
    }

    /// Makes a step the running one; returns that which was.
    pub(super) fn switch(&mut self, to: usize) -> usize {
        let (now, read) = (Instant::now(), Reads::of_thread());
        let (since, before) = std::mem::replace(&mut self.since, (now, read));
        if let Some(Profiled { done, .. }) = self.steps.get_mut(self.current) {
            done.time += now - since;
            done.page_hits += read.pages - before.pages;
            done.store_reads += read.rows - before.rows;
            done.cold_requests += read.cold_requests - before.cold_requests;
            done.cold_bytes += read.cold_bytes - before.cold_bytes;
        }
        std::mem::replace(&mut self.current, to)
    }

    /// The same for what no step does.
    pub(super) fn switch_outside(&mut self) -> usize {
        self.switch(self.steps.len() - 1)
    }

    /// Counts rows that leave a step.
    pub(super) fn count_rows(&mut self, step: usize, rows: usize) {
        if let Some(step) = self.steps.get_mut(step) {
            step.done.rows += rows as u64;
        }
    }

    /// Counts relationships that the running step looks at in a search.
    pub(super) fn count_passed(&mut self, relationships: usize) {
        if let Some(step) = self.steps.get_mut(self.current) {
            step.done.passed += relationships as u64;
        }
    }

    /// Changes what the running step holds.
    pub(super) fn hold(&mut self, change: impl FnOnce(usize) -> usize) {
        if let Some(step) = self.steps.get_mut(self.current) {
            step.held = change(step.held);
        }
        self.need(0);
    }

    /// Notes that the running step needs so many bytes for a moment, beside what it holds.
    pub(super) fn need(&self, bytes: usize) {
        if let Some(Profiled { held, most, .. }) = self.steps.get(self.current) {
            most.set(most.get().max(held.saturating_add(bytes)));
        }
    }

    /// What the steps did.
    pub(super) fn finish(mut self) -> Vec<StepProfile> {
        self.steps.pop();
        let done = self.steps.into_iter().map(|step| StepProfile {
            memory_bytes: step.most.get() as u64,
            ..step.done
        });
        done.collect()
    }
}
