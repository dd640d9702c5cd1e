//! The executor: one push-based, vectorised, synchronous interpreter of plans.
//!
//! | module | subject |
//! | --- | --- |
//! | `vector`, `trail_list`, `batch`, `row_expander`, `result_rows` | columns of values, rows in columns, rows that multiply, rows as they leave |
//! | `context`, `account`, `profiler` | views, limits, counters and the transaction of an execution; what it has used, and each step |
//! | `pipeline`, `dispatch` | pushing batches through steps; what each operator does with one |
//! | `scan`, `scan_relationships`, `stored_counts`, `pushdown`, `filters`, `asked_ids`, `asked_types`, `kept`, `join`, `seek_rows`, `seek_top`, `expand`, `bound`, `trail`, `first_trails`, `stack_set`, `distances`, `shortest`, `by_length`, `path` | reading the graph |
//! | `aggregate`, `groups`, `distinct`, `sort`, `best_rows`, `held`, `runs` | operators that hold rows back |
//! | `memo`, `repeated`, `reuse`, `arguments` | what is kept to spare later rows work |
//! | `morsels` | scans that several threads share |
//! | `inner` | queries that a procedure is given as text |
//! | `nested`, `together`, `fork` | OPTIONAL MATCH, subqueries, UNION, procedures |
//! | `csv` | LOAD CSV |
//! | `transactions` | CALL { … } IN TRANSACTIONS |
//! | `create`, `merge`, `write`, `schema` | CREATE, MERGE, SET, DELETE, FOREACH; indexes and constraints |
//! | `expression`, `kernels`, `elements`, `calls`, `system_times`, `names`, `lists`, `shared_lists`, `quantifiers`, `reduce`, `made`, `depth`, `membership`, `subquery` | expressions over batches |
//! | `liveness`, `live` | which slots a step still needs |
//!
//! Invariants: the plan is never changed by running it; a step sees the graph through the view that
//! [`context::Context::enter`] sets; a batch that is pushed on has at least one row; whoever loops over
//! the graph's data ticks.

pub(crate) mod account;
mod aggregate;
mod alike;

mod asked_ids;
mod asked_types;
pub(crate) mod batch;
mod best_rows;
mod bidirectional;
mod block_aggregation;
mod bound;
mod by_length;
mod calls;
mod column;
mod conditional;
pub(crate) mod context;
mod create;
mod crossed;
mod csv;
mod degree;
mod depth;
mod dispatch;
mod distances;
mod distinct;

mod element_calls;
mod elements;
mod end_labels;
mod epochs;
mod expand;
mod expression;
mod filters;
mod first_trails;
mod flat_calls;
mod foreach;
mod fork;
mod groups;
mod held;
mod id_set;
mod inner;
mod join;

mod kernels;
mod key_hasher;
mod key_table;
mod list_heads;
mod lists;
pub(crate) mod live;

mod lookup;
mod made;
mod match_once;
mod membership;
mod memo;
mod memoize;
mod merge;
mod moment;
mod morsels;
mod neighbours;
mod nested;
mod node_filters;
mod number_map;
mod ordering;
mod path;
pub(crate) mod pipeline;
mod portions;
mod profiler;
mod pruning;
mod pushdown;
mod quantifiers;
mod read_ahead;
mod reduce;

pub(crate) mod result_rows;

mod row_expander;
mod runs;
mod scan;
mod scan_extremes;
mod scan_relationships;
mod scan_top;
mod schema;
mod schema_errors;
mod seek;
mod seek_rows;
mod seek_top;
mod shared_ends;
mod shared_lists;
mod shortest;
mod sort;
mod stack_set;
mod stated;
mod stored_counts;
mod subquery;
mod system_times;
mod together;
mod top_filter;
mod trail;
mod trail_list;
pub(crate) mod transactions;
mod unwind;
pub(crate) mod vector;
mod versions;
mod write;

pub(crate) use moment::resolve as resolve_view;
