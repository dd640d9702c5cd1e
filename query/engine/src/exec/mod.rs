//! The executor: one push-based, vectorised, synchronous interpreter of plans.
//!
//! `pipeline` pushes batches of rows through the steps of a plan, and `dispatch` hands each batch to its operator in
//! `operators`. A `batch` holds one `vector` of values for each slot, and `expressions` computes such vectors. The
//! `context` holds the views, limits and transaction of one execution. `morsels` shares a scan among threads, and `spill`
//! keeps rows on disk.
//!
//! Invariants: the plan is never changed by running it; a step sees the graph through the view that
//! [`context::Context::enter`] sets; a batch that is pushed on has at least one row; whoever loops over
//! the graph's data ticks.

pub(crate) mod account;
pub(crate) mod batch;
mod caches;
pub(crate) mod context;
mod dispatch;
mod expressions;
mod growing_vector;
mod hash;
pub(crate) mod live_slots;
mod memoize;
mod morsels;
pub(crate) mod operators;
pub(crate) mod pipeline;
mod profiler;
pub(crate) mod result_rows;
mod row_buffer;
mod row_expander;
pub(crate) mod spill;
pub(crate) mod vector;

pub(crate) use self::expressions::eval_single;
pub(crate) use self::operators::temporal::time_clause::resolve as resolve_view;
