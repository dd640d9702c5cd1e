//! The bound on how wrong a plan can go.
//!
//! Estimates know neither hubs nor rare values. So a statement gives a share of its time to *trials* of its
//! [alternatives](alternatives), by two [schedules](schedule): one for the likely ones, one for the others. A trial runs
//! the steps of one up to the first write, and drops their rows. One that ends within its budget runs in place of the statement's own
//! plan. It must also have looked at fewer rows than that has, so that no plan is given up for having waited.
//!
//! Rows that were shown or written cannot be taken back. The [first ones](first_rows) are therefore held, and trials end when they go on.

pub(crate) mod alternatives;
pub(crate) mod first_rows;
mod schedule;

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::time::Duration;

use self::alternatives::{Alternatives, Listed};
use self::schedule::{Schedule, Trial};
use super::prepared::{Prepared, Request};
use super::run::Run;
use crate::base::error::QueryError;
use crate::base::planner_statistics::Answers;
use crate::base::summary::TrialsProfile;
use crate::exec::batch::Batch;
use crate::exec::context::{Context, Times};
use crate::exec::pipeline::{Flow, run_nested};
use crate::rules::Rule;

/// The clock is not looked at before so many ticks.
const TICKS_MIN: u64 = 16_384;

/// The large shares of the likely alternatives and of the others.
const SHARES: [u64; 2] = [4, 16];

/// A plan is wasteful that takes more ticks than this for each row that it groups or sorts. No order can spare those rows.
const TICKS_PER_ROW_MAX: u64 = 100;

/// No step looks at more rows in a microsecond.
const TICKS_PER_US_MAX: u64 = 4_000;

/// No row is held that comes so late.
const HELD_US_MAX: u64 = 1_000_000;

/// The trials of one run.
pub(super) struct Trials<'t> {
    run: &'t Run<'t>,
    alternatives: &'t Alternatives,
    times: &'t Times<'t>,
    /// Whether the own plan is kept, whatever it takes.
    are_over: Cell<bool>,
    /// None until the own plan has done enough.
    progress: RefCell<Option<Box<Progress>>>,
}

struct Progress {
    began_us: i64,
    /// What the own plan had taken when it was last looked at.
    own_us: u64,
    schedules: [Schedule; 2],
    /// Whether they know the alternatives.
    are_filled: bool,
    winner: Option<Arc<Prepared>>,
}

impl Progress {
    fn spent_us(&self) -> u64 {
        self.schedules
            .iter()
            .map(|schedule| schedule.spent_us)
            .sum()
    }
}

impl<'t> Trials<'t> {
    /// None for a statement without alternatives, and for one whose plan is made again.
    pub(super) fn of(run: &'t Run<'t>, times: &'t Times<'t>) -> Option<Self> {
        let alternatives = run.prepared.alternatives.as_ref();
        Some(Self {
            run,
            alternatives: alternatives.filter(|_| {
                run.options.answers.is_none() && run.rules.allows(Rule::AdaptiveJoinOrder)
            })?,
            times,
            are_over: Cell::new(false),
            progress: RefCell::new(None),
        })
    }

    /// Runs those that are due. Cancels the own plan once one has ended.
    pub(super) fn run_due(&self, own: &Context<'_>) -> Result<(), QueryError> {
        if self.are_over.get() || own.ticks() < TICKS_MIN {
            return Ok(());
        }
        let progress = &mut *self.progress.borrow_mut();
        let progress = progress.get_or_insert_with(|| self.begin());
        if progress.winner.is_none() {
            self.go_on(progress, own);
        }
        match progress.winner {
            Some(_) => Err(QueryError::Cancelled),
            None => Ok(()),
        }
    }

    fn go_on(&self, progress: &mut Progress, own: &Context<'_>) {
        let began_us = progress.began_us;
        progress.own_us = self.since(began_us).saturating_sub(progress.spent_us());
        let is_wasteful = own.ticks() / TICKS_PER_ROW_MAX > own.rows_kept;
        for which in 0..SHARES.len() {
            progress.schedules[which].advance(progress.own_us, is_wasteful);
            while progress.winner.is_none() {
                match self.do_next(which, progress, own) {
                    Ok(true) => {}
                    Ok(false) => break,
                    // The own plan may still answer, and learns by itself if it has been cancelled.
                    Err(_) => return self.close(),
                }
                let known_us = progress.own_us + progress.spent_us();
                progress.schedules[which].spent_us += self.since(began_us).saturating_sub(known_us);
            }
        }
    }

    /// Whether it is worth letting rows wait for them.
    pub(super) fn may_hold_rows(&self) -> bool {
        let progress = self.progress.borrow();
        !self.are_over.get() && progress.as_ref().is_none_or(|it| it.own_us < HELD_US_MAX)
    }

    /// Keeps the own plan.
    pub(super) fn close(&self) {
        self.are_over.set(true);
    }

    /// The plan that is to run in place of the own one.
    pub(super) fn winner(&self) -> Option<Arc<Prepared>> {
        self.progress.borrow().as_ref()?.winner.clone()
    }

    /// The own plan has ended, or was given up. Tells of the trials, if there were any.
    pub(super) fn end(&self) -> Option<TrialsProfile> {
        let progress = self.progress.take()?;
        let schedules = &progress.schedules;
        *self.alternatives.learnt.lock() = schedules.each_ref().map(Schedule::learnt);
        let count = schedules.iter().map(|schedule| schedule.count).sum();
        (count > 0).then(|| TrialsProfile {
            count,
            time: Duration::from_micros(progress.spent_us()),
            given_up_after: (progress.winner.as_ref())
                .map(|_| Duration::from_micros(progress.own_us)),
        })
    }

    fn begin(&self) -> Box<Progress> {
        let learnt = *self.alternatives.learnt.lock();
        Box::new(Progress {
            began_us: (self.times.clock)(),
            own_us: 0,
            schedules: [0, 1].map(|which| Schedule::new(SHARES[which], learnt[which])),
            are_filled: false,
            winner: None,
        })
    }

    /// The microseconds since a time.
    fn since(&self, then_us: i64) -> u64 {
        u64::try_from((self.times.clock)().saturating_sub(then_us)).unwrap_or_default()
    }

    /// Lists the alternatives, makes the plan of one, or tries it. False if a schedule has no time for that.
    fn do_next(
        &self,
        which: usize,
        progress: &mut Progress,
        own: &Context<'_>,
    ) -> Result<bool, QueryError> {
        let Some(listed) = self.alternatives.listed.get() else {
            let is_due = progress.schedules[which].has_time();
            if is_due {
                let told = &self.alternatives.told;
                self.alternatives
                    .list(self.plan(own, told, |request| request.other_orders())?);
            }
            return Ok(is_due);
        };
        if !std::mem::replace(&mut progress.are_filled, true) {
            for (place, listed) in listed.iter().enumerate() {
                progress.schedules[usize::from(!listed.is_likely)].add(place, listed.least_us);
            }
        }
        let schedule = &mut progress.schedules[which];
        let Some(trial) = schedule.due() else {
            return Ok(false);
        };
        let Some(prepared) = listed[trial.place].plan.get() else {
            return self.make_plan(&listed[trial.place], own).map(|()| true);
        };
        let began_us = (self.times.clock)();
        let ran = self.run_one(prepared, trial, began_us, own);
        let took_us = self.since(began_us);
        schedule.count += 1;
        match ran {
            Ok(()) => {
                schedule.won(trial, took_us);
                progress.winner = Some(Arc::clone(prepared));
            }
            Err(QueryError::Cancelled) => schedule.lost(trial, took_us),
            // In this order a predicate may be asked of rows that the own one never comes to.
            Err(_) => schedule.failed(trial),
        }
        own.check_limits().map(|()| true)
    }

    fn make_plan(&self, listed: &Listed, own: &Context<'_>) -> Result<(), QueryError> {
        let told = Answers {
            alternative: Some(listed.alternative),
            ..Answers::clone(&self.alternatives.told)
        };
        let epoch = self.run.prepared.epoch;
        let plan = self.plan(own, &told, |request| Prepared::new(request, epoch))?;
        let plan = listed.plan.get_or_init(|| Arc::new(plan));
        self.run.engine.cache.grow(plan.bytes());
        Ok(())
    }

    /// Has the planner go through the statement again.
    fn plan<T>(&self, own: &Context<'_>, told: &Answers, plan: impl FnOnce(Request<'_>) -> T) -> T {
        let Run {
            engine,
            prepared,
            limits,
            ..
        } = self.run;
        engine.request(
            &own.read_in(0).at_latest(),
            &prepared.text,
            told,
            limits,
            plan,
        )
    }

    /// Runs what a plan only reads until that ends, or is cancelled at its budget.
    fn run_one(
        &self,
        prepared: &Prepared,
        Trial { budget_us, .. }: Trial,
        began_us: i64,
        own: &Context<'_>,
    ) -> Result<(), QueryError> {
        let watcher = |_: &Context<'_>| match self.since(began_us) < budget_us {
            true => Ok(()),
            false => Err(QueryError::Cancelled),
        };
        let (limits, read) = (own.limits_beside(), own.read_in(0).unnoted());
        let mut context = self.run.context(prepared, read, &limits, self.times);
        context.watcher = Some(&watcher);
        context.try_within(own.ticks().min(budget_us.saturating_mul(TICKS_PER_US_MAX)));
        let (steps, mut working) = (
            &prepared.plan.pipeline.steps[..prepared.reading],
            prepared.working(),
        );
        let out = &mut |context: &mut Context<'_>, found: Batch| {
            context.tick(found.rows).map(|()| Flow::More)
        };
        run_nested(
            steps,
            &mut working.states[..steps.len()],
            &mut context,
            Batch::unit(),
            out,
        )
    }
}
