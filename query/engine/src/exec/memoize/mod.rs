//! Memoisation: a part of a plan that many rows run with the same arguments is run once, and its result is reused.
//!
//! There is one operator, [`Memoize`]. It holds a table from [keys](key) to results, drops the table when the view
//! changes, and charges it to the query's memory. It stores nothing that does not fit, so no query fails for it. The
//! operator is entered in two ways:
//!
//! * [`rows`], for parts that give rows: a `CALL` or the end of a pattern ([`steps`]), a [`scan`], and an `EXISTS` that
//!   asks for an [extreme](extremes);
//! * [`values`], for parts that give one value: subquery expressions, and [`expressions`] over large lists.

mod budget;
pub(super) mod expressions;
pub(super) mod extremes;
mod key;
mod rows;
pub(super) mod scan;
pub(super) mod steps;
pub(super) mod values;

use std::cell::OnceCell;

use retrograph_graph::ids::LabelId;
use retrograph_graph::value::Value;

use self::key::{Arguments, ByKey};
use super::caches::{View, view_of};
use super::context::Context;
use super::operators::temporal::time_clause::Moment;

/// Names the part of a plan that is memoised, mostly by its [address](super::caches::address).
///
/// Copies of expressions come and go, so another call may get the address of one. That is harmless, because the key of a
/// call has all its arguments.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Site {
    Step(usize),
    /// The steps after a scan, and the label that is scanned.
    Scan(usize, Option<LabelId>),
    Extreme(usize),
    Subquery(usize),
    Loop(u64),
    /// What a loop compares of each item.
    LoopKeys(u64),
    Call {
        function: usize,
        address: usize,
    },
    Slice(usize),
    Concatenation(usize),
    StringTest {
        test: u8,
        address: usize,
    },
}

/// The operator at one site.
#[derive(Default)]
pub(super) struct Memoize {
    /// What was found out about the steps of the site; none within if they cannot be memoised.
    shape: OnceCell<Option<Shape>>,
    /// What makes the key of a row; none within if the site draws random numbers or calls a procedure.
    arguments: OnceCell<Option<Arguments>>,
    table: Table,
    /// What tells whether looking keys up pays, for rows and for values.
    budget: Option<budget::Budget>,
    hits: values::Hits,
}

enum Shape {
    Steps(steps::Part),
    Extreme(extremes::Test),
}

/// What is known of a key.
#[derive(Clone)]
enum Entry {
    /// It has come before, and no result is stored.
    Seen,
    Value(Value),
    Rows(rows::Record),
}

/// The results of a site in one view.
#[derive(Default)]
struct Table {
    view: Option<(View, Option<Moment>)>,
    entries: ByKey<Entry>,
    records: rows::Records,
    /// The bytes that are charged to the query.
    charged: usize,
}

/// Lends the operator of a site to some work.
fn at<'a, T>(
    site: Site,
    context: &mut Context<'a>,
    work: impl FnOnce(&mut Memoize, &mut Context<'a>) -> T,
) -> T {
    let mut memoize = context.memo().memoized.remove(&site).unwrap_or_default();
    let done = work(&mut memoize, context);
    context.memo().memoized.insert(site, memoize);
    done
}

impl Table {
    /// Whether its results are of the view that is read now.
    fn is_current(&self, context: &Context<'_>) -> bool {
        self.view == Some((view_of(context), context.probed()))
    }

    /// Takes the view that is read now for that of its results.
    fn follow(&mut self, context: &Context<'_>) {
        self.view = Some((view_of(context), context.probed()));
    }

    /// Drops all results, and gives their memory back.
    fn clear(&mut self, context: &mut Context<'_>) {
        context.resize_memoized(&mut self.charged, 0);
        *self = Self::default();
        self.follow(context);
    }

    /// Takes more memory, if the query has room for it.
    fn charge(&mut self, bytes: usize, context: &mut Context<'_>) -> bool {
        let all = self.charged + bytes;
        context.resize_memoized(&mut self.charged, all)
    }
}
