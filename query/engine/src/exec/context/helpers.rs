//! Contexts for other threads, which do a part of the work of an execution that only reads.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use retrograph_admission::{Cores, Loan};
use retrograph_graph::GraphRead;

use super::{Context, Limits, Times};
use crate::base::output::Views;
use crate::exec::account::Account;

/// A memo of this size is built in about the time that starting a thread takes.
const MEMO_BYTES_MAX: usize = 32 << 10;

/// The cores that an execution may ask for.
#[derive(Clone, Copy)]
pub(crate) struct Help<'a> {
    pub(crate) cores: &'a Cores,
    /// For how long a scan runs alone before it asks, and between two requests.
    pub(crate) after: Duration,
}

/// The work of other threads that is not counted yet.
#[derive(Default)]
pub(crate) struct Helped {
    ticks: AtomicU64,
    rows_kept: AtomicU64,
}

impl Helped {
    pub(super) fn add(&self, ticks: u64, rows_kept: u64) {
        self.ticks.fetch_add(ticks, Ordering::Relaxed);
        self.rows_kept.fetch_add(rows_kept, Ordering::Relaxed);
    }
}

impl<'a> Context<'a> {
    /// Counts what other threads have done for it since the last time.
    pub(crate) fn count_help(&mut self, helped: &Helped) {
        self.limits
            .account
            .scanned(helped.ticks.swap(0, Ordering::Relaxed));
        self.rows_kept += helped.rows_kept.swap(0, Ordering::Relaxed);
    }

    /// The cores that are free for it now. None once it has large tables of joins, which each would have to build again.
    pub(crate) fn borrow_cores(&self) -> impl Iterator<Item = Loan<'a>> + use<'a> {
        let tables = self
            .memo
            .as_ref()
            .map_or(0, |memo| memo.bytes - memo.memoized_bytes);
        let help = self.help.filter(|_| tables <= MEMO_BYTES_MAX);
        let ticket = self.limits.account.ticket().cloned();
        std::iter::from_fn(move || help?.cores.lend(ticket.as_ref()))
    }

    /// What makes accounts of the same caller, in any thread.
    pub(crate) fn accounts(&self) -> impl Fn() -> Account + Sync + use<> {
        let ticket = self.limits.account.ticket().cloned();
        move || ticket.clone().map_or_else(Account::default, Account::new)
    }

    /// What runs something in any thread, under limits of its own and in a context that reads as this one does. That makes
    /// no views, as their numbers would mean nothing here, and adds its work to `helped`.
    pub(crate) fn copies<'t>(
        &self,
        helped: &'t Helped,
    ) -> impl Fn(&Limits, &mut dyn FnMut(&mut Context<'_>) -> bool) -> bool + Sync + use<'a, 't>
    {
        let Self {
            view,
            last,
            parameters,
            width,
            planner,
            rules,
            caller,
            drops_failing_rows,
            nests_deeply,
            ..
        } = *self;
        let views = self.views.clone();
        let times = Times {
            statement_us: self.statement_time_us,
            transaction_us: self.transaction_time_us,
            clock: self.clock,
            latest: self.latest,
            drawn: self.drawn,
        };
        move |limits, run| {
            let read = views.reads[0].clone();
            let mut context = Context::new(read, parameters, limits, &times, width, planner, rules);
            context.views = Views {
                reads: views.reads.iter().map(GraphRead::noting_apart).collect(),
                deleted: Arc::clone(&views.deleted),
            };
            (context.view, context.last, context.caller) = (view, last, caller);
            (context.drops_failing_rows, context.helps) = (drops_failing_rows, Some(helped));
            context.nests_deeply = nests_deeply;
            let ran = run(&mut context);
            context.note_work();
            ran
        }
    }
}
