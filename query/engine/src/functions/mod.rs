//! The typed registry of functions, aggregates and procedures.
//!
//! The binder looks a name up here and checks arguments against the signature; the executor calls
//! what it found. A scalar function gets evaluated arguments. Forms that do not evaluate all their
//! arguments (`coalesce`, CASE, quantifiers) are expressions of their own and not listed here.
//!
//! [`registry`] finds functions and aggregates by name, [`procedures`] holds procedures. The bodies
//! stand in one module per subject. [`operators`] has the pure operators on values, [`property`] the
//! access to components, [`exact_sum`] the sums of floats.

mod algorithms;
pub(crate) mod apoc;
pub(crate) mod boxes;
mod conversion;
pub mod exact_sum;
mod gds;
pub mod graph;
pub mod internal;
mod interval;
pub mod lists;
pub(crate) mod math;
pub(crate) mod merging;
pub mod operators;
mod past;
pub(crate) mod percentile;
pub mod procedures;
pub mod property;
pub(crate) mod regex;
pub mod registry;
pub(crate) mod show;
mod signature;
pub mod spatial;
mod strings;
pub(crate) mod temporal;
#[cfg(test)]
pub(crate) mod testing;
pub mod types;
pub(crate) mod vector;

use std::sync::Arc;
use std::time::Duration;

pub use algorithms::Guard;
pub use past::{CHANGE, compare, instant_named, version_named};
pub use procedures::Procedures;
pub use registry::{AggregateFunction, aggregate, aggregates, all, scalar};
use retrograph_admission::{CancelToken, Reservation};
use retrograph_graph::GraphRead;
use retrograph_graph::value::{Map, Value, ViewNumber};
pub use signature::Signature;
pub use spatial::point_of;
pub use temporal::instant_utc;

use crate::base::csv::CsvSource;
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::host_info::Caller;
use crate::base::needs::Needs;
use crate::base::types::Type;

/// What a function may use besides its arguments.
pub struct CallContext<'a> {
    /// The view of the query, for functions of elements.
    pub read: &'a GraphRead,
    /// Reads a view by the number that an element value carries.
    pub views: &'a [GraphRead],
    /// The start of the statement and of the transaction: microseconds since the Unix epoch.
    pub statement_time_us: i64,
    /// See `statement_time_us`.
    pub transaction_time_us: i64,
    /// Where it is noted that these times were read.
    pub drawn: &'a crate::base::determinism::Drawn,
    /// The clock, for `datetime.realtime()` and its kin.
    pub now_us: &'a dyn Fn() -> i64,
    /// The source of `rand()` and `randomUUID()`.
    pub random: &'a mut dyn FnMut() -> u64,
    /// The number of `read`, by which new element values refer to it.
    pub number: ViewNumber,
    /// Fails if the query was cancelled or has run too long, or may not hold so many bytes more. For
    /// whatever loops over data.
    pub check: &'a dyn Fn(usize) -> Result<(), QueryError>,
    /// Gives what ends another query, which a procedure runs, together with this one.
    pub ending: &'a dyn Fn() -> Ending,
    /// Counts what was read in the graph to find rows, beside the rows.
    pub count: &'a dyn Fn(u64),
    /// Waits for others, while the query holds no slot.
    pub wait: &'a Wait<'a>,
    /// The columns that are asked for, a bit for each; see [`CallContext::asks_for`].
    pub columns: u64,
    /// The rows of a procedure behind those that it handed to the sink.
    pub later: Option<Rows>,
    /// Who runs the statement.
    pub caller: &'a Caller,
    /// Views of graphs that were made for the answer; see [`CallContext::show_elements_of`].
    pub made: Vec<GraphRead>,
    /// A query that runs in the caller's transaction before the rows of `later` are drawn. Only a procedure
    /// whose name ends with `.write` may have one.
    pub statement: Option<Statement>,
    /// The memory of the query.
    pub memory: Memory<'a>,
    /// The files that queries may read.
    pub files: Option<&'a dyn CsvSource>,
}

/// How much memory a query has, and how a procedure holds memory that outlives the query.
pub struct Memory<'a> {
    /// The limit of one query.
    pub bytes_max: usize,
    /// Gives an empty reservation of the caller's memory.
    pub reserve: &'a dyn Fn() -> Reservation,
}

impl Default for Memory<'_> {
    fn default() -> Self {
        Self {
            bytes_max: usize::MAX,
            reserve: &Reservation::default,
        }
    }
}

/// Calls what waits; fails if the query may not go on afterwards.
type Wait<'a> = dyn Fn(&mut dyn FnMut()) -> Result<(), QueryError> + 'a;

/// What ends a query before its time; by default nothing but the limit of the engine.
#[derive(Clone, Debug, Default)]
pub struct Ending {
    /// Stops it.
    pub cancel: Option<CancelToken>,
    /// How long it may run.
    pub timeout: Option<Duration>,
}

/// Gives the next row of a procedure; none at the end.
pub type NextRow = Box<dyn FnMut(&CallContext<'_>) -> Result<Option<Vec<Value>>, QueryError>>;

/// A query that a procedure has its caller run.
pub struct Statement {
    /// The query.
    pub text: String,
    /// The variables of each run. A large write is given in parts, so that only one of them is in memory.
    pub runs: Box<dyn Iterator<Item = Result<Map, QueryError>>>,
}

/// Rows that a procedure yields one by one, as they are wanted.
pub struct Rows {
    /// The bytes that are held until the last of them is drawn.
    pub bytes: usize,
    /// Gives the next.
    pub next: NextRow,
}

impl Rows {
    /// Rows that take nothing but what is held already.
    pub fn found(bytes: usize, mut next: impl FnMut() -> Option<Vec<Value>> + 'static) -> Self {
        Self {
            bytes,
            next: Box::new(move |_| Ok(next())),
        }
    }
}

impl CallContext<'_> {
    /// Whether the query asks for a column of the procedure, counted from 0. What it does not ask for may be null.
    #[must_use]
    pub const fn asks_for(&self, column: usize) -> bool {
        column >= u64::BITS as usize || self.columns >> column & 1 == 1
    }

    /// The number by which element values can refer to a view of a graph that the body made for its
    /// answer; none if there are too many.
    pub fn show_elements_of(&mut self, read: GraphRead) -> Option<ViewNumber> {
        let number = ViewNumber::try_from(self.views.len() + self.made.len()).ok()?;
        self.made.push(read);
        Some(number)
    }

    /// The read view in which an element value of this view number is read.
    #[must_use]
    pub fn view(&self, number: ViewNumber) -> &GraphRead {
        if number == 0 {
            return self.read;
        }
        self.views.get(number as usize).unwrap_or(self.read)
    }
}

/// The body of a scalar function.
pub type ScalarBody = fn(&mut CallContext<'_>, &[Value]) -> Result<Value, QueryError>;

/// A parameter of a function or procedure.
#[derive(Clone, Debug)]
pub struct Parameter {
    /// Its name, for messages and SHOW FUNCTIONS.
    pub name: &'static str,
    /// What it accepts; a value whose static type surely is none of these is a compile-time error.
    pub accepts: &'static [Type],
}

/// A scalar function.
#[derive(Debug)]
pub struct Function {
    /// The name as documented; looked up without regard to case.
    pub name: &'static str,
    /// What it does, in one sentence.
    pub description: &'static str,
    /// The parameters.
    pub parameters: &'static [Parameter],
    /// How many of the parameters must be given.
    pub required: usize,
    /// Whether the last parameter may repeat.
    pub variadic: bool,
    /// The type of the result.
    pub returns: Type,
    /// Whether the result is null as soon as an argument is; the body is not called then.
    pub null_propagates: bool,
    /// Whether equal arguments give equal results within one execution: false for `rand()` and the
    /// clocks that run on. Not so across executions, `date()` being one that reads the statement's
    /// clock: a plan must not hold results.
    pub is_deterministic: bool,
    /// The body.
    pub body: ScalarBody,
    /// What the body makes of one number as a float, if that is always a float.
    pub of_float: Option<fn(f64) -> f64>,
}

impl Function {
    /// Whether every call draws anew, as `rand()` does.
    #[must_use]
    pub fn is_random(&self) -> bool {
        matches!(self.name, "rand" | "randomUUID")
    }

    /// Whether chance decides what a call gives, as for those and their kin of APOC. A clock only runs on.
    #[must_use]
    pub fn draws(&self) -> bool {
        !(self.is_deterministic
            || self.name.ends_with(".realtime")
            || self.name == "apoc.date.currentTimestamp")
    }
}

/// An aggregating function.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Aggregator {
    CountRows,
    Count,
    Sum,
    Avg,
    Min,
    Max,
    Collect,
    /// The value of the first row, be it null. Only plans have it.
    First,
    /// The same where any row would do, so that their order does not matter.
    Any,
    StDev,
    StDevP,
    PercentileCont,
    PercentileDisc,
}

/// Runs a procedure: calls the sink once for each row of results.
pub type ProcedureBody = Arc<
    dyn Fn(
            &mut CallContext<'_>,
            &[Value],
            &mut dyn FnMut(Vec<Value>) -> Result<(), QueryError>,
        ) -> Result<(), QueryError>
        + Send
        + Sync,
>;

/// A procedure, built in or registered.
pub struct Procedure {
    /// The full name, such as `db.labels`.
    pub name: String,
    /// What it does, in one sentence.
    pub description: String,
    /// The parameters with their types.
    pub parameters: Vec<(String, Type)>,
    /// The columns with their types; none for a void procedure.
    pub results: Vec<(String, Type)>,
    /// How many of the parameters must be given; the body sees only the arguments that are.
    pub required: usize,
    /// The right that it needs and what it changes.
    pub needs: Needs,
    /// The body.
    pub body: ProcedureBody,
}

impl std::fmt::Debug for Procedure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Procedure")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

/// The error for an argument whose value has a type that the function does not take.
pub(crate) fn wrong_type(function: &str, wanted: &str, got: &Value) -> QueryError {
    RuntimeError::new(
        RuntimeKind::TypeError,
        "InvalidArgumentValue",
        format!(
            "{function}() takes {wanted}, but was given {}",
            got.type_name()
        ),
    )
    .into()
}

/// How deep lists and maps may be nested in a value that a query computes.
const DEPTH_MAX: usize = 1_000;

/// Fails if a value is nested deeper than that; `of` says whose it is.
pub(crate) fn check_depth(depth: usize, of: &str) -> Result<(), QueryError> {
    match depth {
        ..=DEPTH_MAX => Ok(()),
        _ => Err(out_of_range(format!(
            "the value of {of} nests lists or maps more than {DEPTH_MAX} deep"
        ))),
    }
}

/// The error for a number outside the range that a function or operator allows.
pub(crate) fn out_of_range(message: impl Into<String>) -> QueryError {
    RuntimeError::new(RuntimeKind::ArgumentError, "NumberOutOfRange", message).into()
}

/// The error for an integer result that does not fit 64 bits.
pub(crate) fn overflow(what: impl std::fmt::Display) -> QueryError {
    RuntimeError::new(
        RuntimeKind::ArithmeticError,
        "IntegerOverflow",
        format!("the result of {what} does not fit a 64-bit integer"),
    )
    .into()
}

/// A string value.
pub(crate) fn text(value: impl AsRef<str>) -> Value {
    Value::String(Arc::from(value.as_ref()))
}

/// A list value.
pub(crate) fn list(items: impl IntoIterator<Item = Value>) -> Value {
    Value::List(items.into_iter().collect())
}
