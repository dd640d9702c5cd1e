//! Scans that several threads share.
//!
//! A scan for one row that has run for a while, and whose rows end in an aggregation or a sort, asks for free cores. What is left
//! of its ids is then cut into *morsels*. Whoever has nothing to do takes the second half of the longest, and runs the steps
//! on it with states of its own. In the end these are merged in the order of the ids, so the result is that of one thread,
//! with groups, lists and ties in the same order. A morsel that failed, or that nobody took, is scanned then as if there had
//! been no helpers: so errors are the same, too.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_admission::{CancelToken, Loan};
use retrograph_graph::{BLOCK_IDS, GraphRead, ScanCursor};

use super::context::{Context, Helped, Limits};
use super::live_slots::Live;
use super::pipeline::{Flow, Kind, Rest, State, kind_of};
use crate::base::error::QueryError;
use crate::plan::{Operator, Step};
use crate::rules::Rule;

/// The stack of a helper: as much as the threads of a server have.
const STACK_BYTES: usize = 8 << 20;

/// A thread that holds so much takes no more rows: merging many groups takes about as long as making them.
const HELD_BYTES_MAX: usize = 32 << 20;

/// Where each row is a group and takes less than this, threads spare less than it takes to merge their groups.
const GROUP_TIME_MIN: Duration = Duration::from_nanos(500);

/// Making a group that is hashed takes about so long, and threads spare none of it.
const HASHED_GROUP_TIME: Duration = Duration::from_micros(1);

/// Each morsel may make all such groups again, and one thread merges them. So a scan has to have so many times that left.
const HASHED_GROUP_REPEATS: f64 = 8.0;

/// How often a query that waits for its helpers looks whether it is cancelled.
const LOOK_PERIOD: Duration = Duration::from_millis(10);

/// Scans a part to its end, and pushes on all that it finds.
pub(super) type Draw<'d> =
    dyn Fn(&mut Part<'_>, &mut Context<'_>, &mut Rest<'_>) -> Result<Flow, QueryError> + Sync + 'd;

/// What one thread scans: the ids from its cursor on, for as long as it says so.
pub(super) struct Part<'p> {
    pub(super) cursor: ScanCursor,
    /// The first id that is not its own.
    end: u64,
    role: Role<'p>,
}

enum Role<'p> {
    /// Its end is settled.
    Alone,
    /// It stops once it has run for so long since its first batch, if it has not ended.
    Timed(Duration, Option<Instant>),
    /// It is the morsel with a number, whose end others may take. It leaves the rest to them when `is_done` says so.
    Morsel {
        morsels: &'p Morsels,
        number: usize,
        is_done: &'p dyn Fn() -> bool,
    },
}

impl<'p> Part<'p> {
    /// All of a scan.
    pub(super) fn whole() -> Self {
        Self::of(0..u64::MAX, Role::Alone)
    }

    fn of(ids: Range<u64>, role: Role<'p>) -> Self {
        Self {
            cursor: ScanCursor::from_id(ids.start),
            end: ids.end,
            role,
        }
    }

    /// Ends it, as nothing of it is wanted.
    pub(super) const fn skip(&mut self) {
        self.end = 0;
    }

    fn has_ended(&self) -> bool {
        self.cursor.is_done() || self.cursor.next_id() >= self.end
    }

    /// Whether more is to be drawn.
    pub(super) fn goes_on(&mut self) -> bool {
        if self.has_ended() {
            return false;
        }
        match &mut self.role {
            Role::Timed(time, since) if self.cursor.next_id() > 0 => match since {
                Some(since) => since.elapsed() < *time,
                None => since.replace(Instant::now()).is_none(),
            },
            _ => true,
        }
    }

    /// Makes what was just drawn its own, or else gives the id from which on it is not. That begins a block.
    pub(super) fn claim(&mut self) -> Option<u64> {
        let reached = self.cursor.next_id();
        if let Role::Morsel {
            morsels,
            number,
            is_done,
        } = self.role
        {
            let next = if self.cursor.is_done() {
                u64::MAX
            } else {
                reached
            };
            self.end = morsels.claim(number, next, is_done());
        }
        (reached > self.end).then_some(self.end)
    }
}

/// The ids of a shared scan.
struct Morsels {
    all: Mutex<Vec<Morsel>>,
    /// Behind this there are no elements.
    top: u64,
}

struct Morsel {
    ids: Range<u64>,
    /// The first of them that is not drawn yet.
    next: u64,
    is_taken: bool,
}

impl Morsel {
    const fn of(ids: Range<u64>) -> Self {
        Self {
            next: ids.start,
            ids,
            is_taken: false,
        }
    }

    /// Gives up its ids from the first block on that begins at or behind one, unless there are none before `top`.
    fn split(&mut self, from: u64, top: u64) -> Option<Self> {
        let from = from.checked_next_multiple_of(BLOCK_IDS)?;
        (from < self.ids.end.min(top))
            .then(|| Self::of(from..std::mem::replace(&mut self.ids.end, from)))
    }
}

impl Morsels {
    /// The number and the ids of one that nobody had, or else of the second half of what is left of the longest.
    fn take(&self) -> Option<(usize, Range<u64>)> {
        let all = &mut *self.all.lock();
        if all.iter().all(|morsel| morsel.is_taken) {
            let left = |morsel: &Morsel| morsel.ids.end.min(self.top).saturating_sub(morsel.next);
            let longest = all.iter_mut().max_by_key(|morsel| left(morsel))?;
            let half = longest.split(longest.next + left(longest).div_ceil(2), self.top)?;
            all.push(half);
        }
        let number = all.iter().position(|morsel| !morsel.is_taken)?;
        all[number].is_taken = true;
        Some((number, all[number].ids.clone()))
    }

    /// Notes how far a morsel is drawn, and gives its end: that of the block, if it `is_done`.
    fn claim(&self, number: usize, next: u64, is_done: bool) -> u64 {
        let all = &mut *self.all.lock();
        let morsel = &mut all[number];
        morsel.next = next.min(morsel.ids.end);
        let rest = is_done.then(|| morsel.split(morsel.next, self.top));
        all.extend(rest.flatten());
        all[number].ids.end
    }
}

/// What came of a morsel.
struct Done {
    number: usize,
    /// The state of the last step; none if it failed.
    state: Option<Kind>,
    /// They hold its memory.
    _limits: Limits,
}

/// Runs a scan for one row over some ids, or a few more; `top` gives an id behind all that are stored.
pub(super) fn scan(
    (ids, top): (Range<u64>, fn(&GraphRead) -> u64),
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
    draw: &Draw<'_>,
) -> Result<Flow, QueryError> {
    let mut next = match ids.start {
        0 => 0,
        start => start.min(top(context.read())),
    };
    let end = ids
        .end
        .checked_next_multiple_of(BLOCK_IDS)
        .unwrap_or(u64::MAX);
    let (Some(help), Some(steps)) = (context.help, shared_steps(rest)) else {
        return draw(&mut Part::of(next..end, Role::Alone), context, rest);
    };
    let begun = Instant::now();
    loop {
        let mut part = Part::of(next..end, Role::Timed(help.after, None));
        let (since, hashed) = (Instant::now(), hashing_time(&rest.states()[steps - 1]));
        let flow = draw(&mut part, context, rest)?;
        if flow == Flow::Stop || part.has_ended() {
            return Ok(flow);
        }
        let before = std::mem::replace(&mut next, part.cursor.next_id());
        let top = top(context.read()).min(end);
        let (passed, left) = (next - before, top.saturating_sub(next));
        // Starting threads takes a part of the time that it has run alone. Twice that is to be left.
        let is_short = left < 2 * passed;
        let last = &rest.states()[steps - 1];
        if matches!(&last.kind, Kind::Aggregate(state) if state.has_spilled()) {
            continue;
        }
        let hashing = hashing_time(last);
        let spared = since
            .elapsed()
            .saturating_sub(hashing.saturating_sub(hashed));
        let is_outweighed = spared.as_secs_f64() * (left as f64)
            < hashing.as_secs_f64() * HASHED_GROUP_REPEATS * passed as f64;
        if (is_short || is_outweighed || only_makes_groups(last, begun)) && !help.after.is_zero() {
            continue;
        }
        let blocks = left / BLOCK_IDS;
        let loans: Vec<_> = context.borrow_cores().take(blocks as usize).collect();
        if !loans.is_empty() {
            context.rules.note(Rule::ParallelScan);
            let all = Mutex::new(vec![Morsel::of(next..end)]);
            return share(Morsels { all, top }, loans, steps, context, rest, draw);
        }
    }
}

/// About how long a step has taken to make its hashed groups.
fn hashing_time(last: &State) -> Duration {
    match &last.kind {
        Kind::Aggregate(state) => HASHED_GROUP_TIME * state.hashed_groups(),
        _ => Duration::ZERO,
    }
}

/// Whether the time since a scan has begun went mostly into new groups of a step.
fn only_makes_groups(last: &State, begun: Instant) -> bool {
    let Kind::Aggregate(state) = &last.kind else {
        return false;
    };
    let count = state.count_if_mostly_new();
    count.is_some_and(|count| begun.elapsed() < GROUP_TIME_MIN.mul_f64(count as f64))
}

/// How many of the steps behind a scan can run on morsels: those that treat each row by itself, and one that holds all back. An
/// aggregation that is ordered by the nodes of this scan can be either.
fn shared_steps(rest: &mut Rest<'_>) -> Option<usize> {
    let (is_first, mut last) = (rest.is_behind_first(), None);
    for (count, (step, state)) in (1..).zip(rest.steps().iter().zip(rest.states())) {
        match (&state.kind, &step.operator) {
            (
                _,
                Operator::Aggregate {
                    ordered: Some(ordered),
                    ..
                },
            ) if ordered.is_limited => break,
            (
                _,
                Operator::Aggregate {
                    ordered: Some(_), ..
                },
            ) if is_first => last = Some(count),
            (Kind::Aggregate(_) | Kind::Sort(_), _) => return Some(count),
            (_, Operator::CallProcedure { .. } | Operator::LoadCsv(_)) => break,
            (Kind::Plain | Kind::TopFilter(_) | Kind::MatchOnce(_) | Kind::Nested { .. }, _) => {}
            _ => break,
        }
    }
    last
}

/// Has morsels scanned by a thread for each loan and one in place of this, and leaves all in the state of the last of so many
/// steps.
fn share(
    morsels: Morsels,
    loans: Vec<Loan<'_>>,
    steps: usize,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
    draw: &Draw<'_>,
) -> Result<Flow, QueryError> {
    let steps = &rest.steps()[..steps];
    let live: Vec<_> = rest
        .states()
        .iter()
        .map(|state| state.live.clone())
        .collect();
    let helped = Helped::default();
    let (accounts, copies) = (context.accounts(), context.copies(&helped));
    let held_max = HELD_BYTES_MAX.min(context.memory_left() / (4 * (loans.len() + 1)));
    let (stop, has_failed) = (CancelToken::new(), AtomicBool::new(false));
    let work = |loan: Option<Loan<'_>>| {
        let (mut done, mut held) = (Vec::new(), 0);
        let is_done = |held| {
            let is_wanted = loan.as_ref().is_some_and(Loan::is_wanted);
            held > held_max || is_wanted || has_failed.load(Ordering::Relaxed)
        };
        while !is_done(held)
            && let Some((number, ids)) = morsels.take()
        {
            let limits = Limits {
                cancel: Some(stop.clone()),
                memory_bytes_max: 2 * held_max,
                account: accounts(),
                ..Limits::default()
            };
            let role = Role::Morsel {
                morsels: &morsels,
                number,
                is_done: &|| is_done(held + limits.account.taken()),
            };
            let mut part = Part::of(ids, role);
            let mut states = fresh_states(steps, &live);
            let has_ended = copies(&limits, &mut |context| {
                let out = &mut |_: &mut Context<'_>, _| Ok(Flow::More);
                let rest = &mut Rest::new(steps, &mut states, out);
                draw(&mut part, context, rest).is_ok()
                    && rest.finish(steps.len() - 1, context).is_ok()
            });
            has_failed.fetch_or(!has_ended, Ordering::Relaxed);
            held += limits.account.taken();
            done.push(Done {
                number,
                state: states.pop().filter(|_| has_ended).map(|state| state.kind),
                _limits: limits,
            });
        }
        done
    };
    let done = in_threads(loans, &work, &stop, &helped, context)?;
    merge(morsels, done, steps.len(), context, rest, draw)
}

fn fresh_states(steps: &[Step], live: &[Live]) -> Vec<State> {
    let states = steps.iter().zip(live).map(|(step, live)| State {
        kind: kind_of(&step.operator, live, false),
        live: live.clone(),
        is_outermost: false,
        is_passed: false,
    });
    let mut states = Vec::from_iter(states);
    if let Some(Kind::Aggregate(last)) = states.last_mut().map(|state| &mut state.kind) {
        last.holds_all = true;
    }
    states
}

/// What the threads have done. They are told to `stop` if the query is cancelled or runs too long meanwhile, and count
/// their work in `helped`.
fn in_threads<'c>(
    loans: Vec<Loan<'c>>,
    work: &(dyn Fn(Option<Loan<'c>>) -> Vec<Done> + Sync),
    stop: &CancelToken,
    helped: &Helped,
    context: &mut Context<'_>,
) -> Result<Vec<Done>, QueryError> {
    thread::scope(|scope| {
        let (tell, told) = mpsc::channel();
        for loan in loans.into_iter().map(Some).chain([None]) {
            let tell = tell.clone();
            let helper = thread::Builder::new().name("retrograph-scan".to_owned());
            // What no thread can be started for is scanned at the end.
            let _ = helper.stack_size(STACK_BYTES).spawn_scoped(scope, move || {
                let lent = loan.as_ref().map(|_| Instant::now());
                let done = work(loan);
                let _ = tell.send((done, lent.map(|since| since.elapsed())));
            });
        }
        drop(tell);
        let mut all = Vec::new();
        loop {
            context.check().inspect_err(|_| stop.cancel())?;
            let told = told.recv_timeout(LOOK_PERIOD);
            context.count_help(helped);
            match told {
                Ok((done, lent)) => {
                    context.limits.account.helped(lent.unwrap_or_default());
                    all.extend(done);
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(all),
            }
        }
    })
}

/// Gives the last of so many steps what came of each morsel, in order.
fn merge(
    morsels: Morsels,
    mut done: Vec<Done>,
    steps: usize,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
    draw: &Draw<'_>,
) -> Result<Flow, QueryError> {
    let mut all: Vec<_> = morsels.all.into_inner().into_iter().enumerate().collect();
    all.sort_unstable_by_key(|(_, morsel)| morsel.ids.start);
    for (number, morsel) in all {
        let found = done.iter().position(|done| done.number == number);
        let state = found.and_then(|at| done.swap_remove(at).state);
        rest.finish(steps - 1, context)?;
        let State { live, kind, .. } = &mut rest.states()[steps - 1];
        match (kind, state) {
            (Kind::Aggregate(own), Some(Kind::Aggregate(more))) if !own.has_spilled() => {
                own.merge(*more, context)?
            }
            (Kind::Sort(own), Some(Kind::Sort(more))) => own.merge(*more, live, context)?,
            _ => {
                if draw(&mut Part::of(morsel.ids, Role::Alone), context, rest)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
        }
    }
    Ok(Flow::More)
}
