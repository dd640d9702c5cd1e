//! Binder, planner and executor of queries over a graph view.
//!
//! [`Engine`] is the entry point: it takes a text, compiles it ([`bind`], [`plan`]) or finds it in the plan
//! cache, runs it (`exec`) and hands the rows to a [`RowSink`].
//!
//! The modules are layers. Each imports from those before it only; `bind` and `exec` know nothing of each other:
//!
//! | layer | subject |
//! | --- | --- |
//! | [`rules`] | the table of optimiser rules, and planner editions |
//! | `base` | types, errors, results, what the caller and the program around the engine say |
//! | [`functions`] | functions, procedures and what SHOW lists |
//! | [`plan`] | the operators and expressions of a plan, and EXPLAIN |
//! | `optimize` | join order, index selection and the rewrites of a plan |
//! | [`bind`] | from syntax tree to plan, with the errors that are told before anything runs |
//! | `exec` | running plans |
//! | [`engine`] | statements and transactions of callers, the plan cache |

mod base;
pub mod bind;
pub mod engine;
mod exec;
pub mod functions;
mod optimize;
pub mod plan;
pub mod rules;

pub use base::authorizer::{Authorizer, Refusal, RequiredPrivileges, Rights, Shape};
pub use base::csv::{CsvFile, CsvSource, JsonFile};
pub use base::determinism::{Circumstances, Drawn, Repeats, Source};
pub use base::error::{QueryError, RuntimeError, RuntimeKind};
pub use base::host_info::{
    Caller, DatabaseDescription, HostInfo, Origin, ServedDatabase, ServerDescription, Servers,
    Setting,
};
pub use base::needs::{Duty, Effect, Needs, Right};
pub use base::output::{Collected, Control, Output, RowSink, Views};
pub use base::planner_statistics::{Alternative, Answers};
pub use base::private::{PRIVATE_QUERY, Spend, SpendSlot};
pub use base::restriction::{PastPolicy, Restriction, ViewRequest};
pub use base::schema_items::{personal_statements, schema_statements};
pub use base::summary::{Consistency, Counters, Notification, StepProfile, Summary, TrialsProfile};
pub use base::{
    authorizer, csv, error, error_codes, host_info, materialized, output, summary, types,
};
pub use bind::{Compiled, compile, compile_with};
pub use engine::execution::{Listener, Listeners, Outcome, Report, Subject};
pub use engine::options::{AsOf, CatchUp, Fence, Parameters, RunOptions};
pub use engine::rewriter::Rewriter;
pub use engine::tickets::Tickets;
pub use engine::trace::{PlanUsed, Span, Stage, Trace};
pub use engine::{
    Engine, EngineSettings, OpenTransaction, PastAnswerStatistics, PlanStatistics, execution,
    options, trace,
};
pub use retrograph_admission::{CancelToken, Reservation, Ticket};
pub use retrograph_spill::SpillSpace;
pub use rules::{Edition, Rule, RuleSet, RuleSettings};
