//! Plans: what the planner produces and the executor runs.
//!
//! A plan is a [`Pipeline`]: steps in a line, each extending, filtering or consuming the rows that
//! the one before pushes into it. A row is a set of slots, one per variable of the query; nesting
//! (OPTIONAL MATCH, subqueries, UNION, MERGE) is a step that holds pipelines of its own, run for the
//! rows that reach it. Plans are immutable and know no version: the same plan runs now and in the
//! past.

pub mod composite_seek;
pub mod corrected;
pub mod count_matches;
pub(crate) mod determinism;
pub mod explain;
pub mod expression;
pub(crate) mod fixed_schema;
pub(crate) mod nesting;
pub mod operator;
pub(crate) mod path_program;
mod privileges;
pub(crate) mod purity;
pub(crate) mod recorded_schema;
pub mod schema;
pub(crate) mod slots;
pub(crate) mod time_range;
pub(crate) mod visit;

use std::sync::Arc;

pub use expression::{Expression, Slot, Token};
pub use operator::{Operator, Pipeline, Step};
use retrograph_cypher::Span;
pub use schema::{IndexInfo, NameKind, RowsInfo, Schema};

pub use crate::base::access::Access;
use crate::base::determinism::Repeats;

/// A compiled query.
#[derive(Debug)]
pub struct Plan {
    /// The steps; the first is [`Operator::Unit`].
    pub pipeline: Pipeline,
    /// The number of slots of a row.
    pub width: usize,
    /// The columns of the result in order; empty for a query that returns nothing.
    pub columns: Vec<(Arc<str>, Slot)>,
    /// Whether the plan may write.
    pub access: Access,
    /// Whether it reads CSV files.
    pub reads_csv: bool,
    /// Whether a subquery commits as it goes, so that the plan cannot run in a transaction.
    pub commits: bool,
    /// Whether a part of it names the state to read.
    pub reads_past: bool,
    /// The procedures that it calls.
    pub calls: Vec<Arc<crate::functions::Procedure>>,
    /// Whether one that administers is called within a query about the past.
    pub administers_in_past: bool,
    /// Its forms that earlier releases answered wrongly.
    pub corrected: std::collections::BTreeSet<corrected::Corrected>,
    /// Whether it makes so many lists and maps that the depth of its variables has to be looked at.
    pub nests_deeply: bool,
    /// How far its steps give the same answer again.
    pub repeats: Repeats,
    /// Whether one of its patterns could be looked for in another order.
    pub has_other_orders: bool,
    /// Whether its literals may be passwords, which nobody is to be shown.
    pub is_secret: bool,
    /// The view of the whole query where the text names one.
    pub view: Option<ViewClause>,
    /// `UNDER POLICY`.
    pub policy: Option<PolicyClause>,
    /// The number of clauses: own writes of clause `k` have sequence `k`.
    pub clauses: u16,
    /// The names of the parameters that the query uses.
    pub parameters: Vec<Arc<str>>,
    /// Which of them says what version is read, and is used for nothing else.
    pub moment_parameter: Option<u16>,
    /// The number of steps in all pipelines, those of subqueries in expressions included: one more
    /// than the greatest [`Step::id`].
    pub step_count: u16,
    /// A name for each slot, for EXPLAIN: the variable's own, or one that stands for a nameless
    /// element or an intermediate result.
    pub slot_names: Vec<Arc<str>>,
}

/// `UNDER POLICY`. The expressions use parameters and literals only.
#[derive(Clone, Debug)]
pub struct PolicyClause {
    /// An instant, or the number of a version.
    pub moment: Expression,
    /// The name of a user.
    pub user: Option<Expression>,
}

/// The time clauses of a query or subquery. The expressions use parameters and literals only.
#[derive(Clone, Debug, Default)]
pub struct ViewClause {
    /// `AS OF` / `FOR SYSTEM_TIME AS OF` an instant.
    pub system_time: Option<Expression>,
    /// `AS OF VERSION`.
    pub version: Option<Expression>,
    /// `FOR VALID_TIME AS OF`.
    pub valid_time: Option<Expression>,
    /// The text of the operand.
    pub span: Span,
}

impl ViewClause {
    /// The parameter that says which version is read, by itself or in a call such as `datetime($t)`.
    pub fn parameter(&self) -> Option<u16> {
        let mut moment = self.system_time.as_ref().or(self.version.as_ref())?;
        while let Expression::Call(_, arguments) = moment {
            moment = arguments.first()?;
        }
        match moment {
            Expression::Parameter(place) => Some(*place),
            _ => None,
        }
    }

    /// What it computes.
    pub fn expressions(&self) -> impl Iterator<Item = &Expression> {
        let parts = [&self.system_time, &self.version, &self.valid_time];
        parts.into_iter().flatten()
    }

    /// The same to be changed.
    pub fn expressions_mut(&mut self) -> impl Iterator<Item = &mut Expression> {
        let parts = [
            &mut self.system_time,
            &mut self.version,
            &mut self.valid_time,
        ];
        parts.into_iter().flatten()
    }
}
