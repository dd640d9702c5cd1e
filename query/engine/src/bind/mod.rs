//! From syntax tree to plan: names are resolved, types checked, and each clause handed to the planner
//! as it is bound.
//!
//! Binding walks the clauses of a query once, from left to right, with a [`Scope`] that says what each
//! name means at this place. Every clause appends its steps to a [`Steps`]; a MATCH first becomes a
//! query graph, which [`crate::optimize::join_order`] orders. Each variable gets a slot of its own, so a slot
//! never changes its meaning and the passes of [`crate::optimize::passes`] can follow it through the
//! finished plan.
//!
//! What can be known to be wrong before a query runs is refused here, with the openCypher detail that
//! belongs to it; what depends on values is left to the executor.

mod call;
mod command;
mod expression;
mod linear;
mod notifications;
mod pattern;
mod projection;
mod pushdown;
mod query;
mod query_procedure;
mod scope;
mod size_limit;
mod subquery;
mod syntax;
mod time;
mod time_range;
mod write;

pub use syntax::contains_aggregate;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use retrograph_cypher::ast::{self, StatementBody};
use retrograph_cypher::{Concealed, Detail, Diagnostic, Span};
use retrograph_graph::value::Map;
use scope::Scope;

use self::pattern::match_merging;
use self::write::after_commits;
use crate::base::determinism::Repeats;
use crate::base::types::Type;
use crate::functions::{Procedure, Procedures};
use crate::optimize::join_order::OtherOrder;
use crate::optimize::passes;
use crate::plan::corrected::{self, Corrected};
use crate::plan::determinism;
use crate::plan::expression::{KeyToken, LabelToken, Token, TypeToken};
use crate::plan::operator::SortKey;
use crate::plan::schema::{NameKind, Schema};
use crate::plan::slots::Earlier;
use crate::plan::{Expression, Operator, Pipeline, Plan, Slot, Step, ViewClause};
use crate::rules::{RuleSet, RuleSettings, Rules};

/// The outcome of compiling a statement.
#[derive(Debug)]
pub struct Compiled {
    /// What to run.
    pub plan: Plan,
    /// The rules that have shaped the plan.
    pub rules: RuleSet,
    /// What is probably not as meant.
    pub warnings: Vec<Diagnostic>,
    /// For an answer that gets a receipt: whether it follows from the state that is read.
    pub is_replayable: bool,
    /// For such an answer: whether it would depend on the plan, so that it needs the [fixed one](crate::plan::fixed_schema).
    pub needs_fixed_plan: bool,
}

/// Compiles a statement against the names, indexes and counts of a graph.
///
/// `source` is the text the statement was parsed from; columns without an alias are named by it. The
/// prefix EXPLAIN or PROFILE is the caller's business: the plan is the same.
///
/// # Errors
///
/// The first mistake found, pointing at the text.
pub fn compile(
    statement: &ast::Statement,
    source: &str,
    schema: &dyn Schema,
    procedures: &Procedures,
) -> Result<Compiled, Diagnostic> {
    compile_with(
        statement,
        source,
        schema,
        procedures,
        RuleSettings::default(),
    )
}

/// Like [`compile`], with a choice of rules: plans with and without any of them give the same rows.
///
/// # Errors
///
/// The first mistake found, pointing at the text.
pub fn compile_with(
    statement: &ast::Statement,
    source: &str,
    schema: &dyn Schema,
    procedures: &Procedures,
    rules: RuleSettings,
) -> Result<Compiled, Diagnostic> {
    compile_until(statement, source, schema, procedures, rules, &|| false)
}

/// The same, which fails soon after `is_stopped` has turned true.
pub(crate) fn compile_until(
    statement: &ast::Statement,
    source: &str,
    schema: &dyn Schema,
    procedures: &Procedures,
    rules: RuleSettings,
    is_stopped: &dyn Fn() -> bool,
) -> Result<Compiled, Diagnostic> {
    let mut binder = Binder::new(source, schema, procedures, rules, is_stopped);
    binder.remark_options(&statement.options);
    compile_in(binder, statement, source, Vec::new())
}

/// The other orders of each pattern of a statement that has several.
pub(crate) fn other_orders(
    statement: &ast::Statement,
    source: &str,
    schema: &dyn Schema,
    procedures: &Procedures,
    rules: RuleSettings,
    is_stopped: &dyn Fn() -> bool,
) -> Result<Vec<Vec<OtherOrder>>, Diagnostic> {
    let found = RefCell::default();
    let mut binder = Binder::new(source, schema, procedures, rules, is_stopped);
    binder.other_orders = Some(&found);
    compile_in(binder, statement, source, Vec::new())?;
    Ok(found.into_inner())
}

/// Compiles a query that another runs: the values given are its parameters and its variables.
///
/// # Errors
///
/// The first mistake found, pointing at the text.
pub(crate) fn compile_given(
    statement: &ast::Statement,
    source: &str,
    schema: &dyn Schema,
    procedures: &Procedures,
    given: &Map,
    rules: RuleSettings,
    is_stopped: &dyn Fn() -> bool,
) -> Result<Compiled, Diagnostic> {
    let mut binder = Binder::new(source, schema, procedures, rules, is_stopped);
    binder.given = Some(given);
    let mut known = Vec::with_capacity(given.len());
    for (name, value) in given {
        let name = ast::Identifier::new(name.clone(), statement.span);
        let slot = binder.declare(&name, Type::Any);
        known.push((slot, Expression::Literal(value.clone())));
    }
    compile_in(binder, statement, source, known)
}

fn compile_in(
    mut binder: Binder<'_>,
    statement: &ast::Statement,
    source: &str,
    known: Vec<(Slot, Expression)>,
) -> Result<Compiled, Diagnostic> {
    let (mut pipeline, columns, view, access) = match &statement.body {
        StatementBody::Query(query) => binder.statement(query, known)?,
        StatementBody::Schema(command) => binder.schema_command(command)?,
        StatementBody::Administration(statement) => binder.administration(statement)?,
    };
    let mut called = binder.called.iter();
    let is_private = called.any(|procedure| procedure.name == crate::base::private::PRIVATE_QUERY);
    crate::base::private::check(statement, is_private, binder.given.is_some())?;
    let policy = statement.policy.as_deref();
    let policy = policy
        .map(|clause| binder.policy_clause(clause, access))
        .transpose()?;
    if let Some(graph) = &statement.graph {
        let mut steps = Steps::new(Operator::Unit, 1.0);
        binder.use_graph(graph, &mut steps)?;
        pipeline
            .steps
            .splice(0..pipeline.steps.len().min(1), steps.steps);
    }
    binder.check_stopped(statement.span)?;
    binder.check_length(statement.span, access)?;
    let moment_parameter = view.as_ref().and_then(ViewClause::parameter);
    let is_used_once = |place: &u16| !binder.repeated_parameters.contains(&usize::from(*place));
    let mut plan = Plan {
        moment_parameter: moment_parameter.filter(is_used_once),
        pipeline,
        width: 0,
        nests_deeply: false,
        repeats: Repeats::Never,
        has_other_orders: binder.patterns.get() > 0,
        columns,
        access,
        commits: binder.commits,
        reads_csv: binder.reads_csv,
        reads_past: binder.reads_past,
        calls: binder.called,
        administers_in_past: binder.administers_in_past,
        corrected: binder.corrected,
        is_secret: Concealed::of(source).is_secret(),
        view,
        policy,
        clauses: binder.clauses,
        parameters: binder.parameters,
        step_count: 0,
        slot_names: binder.slots,
    };
    corrected::find(&mut plan.pipeline, &mut plan.corrected);
    let (answer, chooses_within) = match binder.schema.is_stated() {
        true => determinism::of_answer(&plan.pipeline),
        false => (Repeats::Never, false),
    };
    let needs_fixed_plan = answer == Repeats::WithSamePlan
        && (chooses_within
            || binder.follows_plan
            || !determinism::is_flat(statement)
            || plan.corrected.contains(&Corrected::SeveralTimes));
    passes::finish(&mut plan, &binder.rules, binder.schema);
    Ok(Compiled {
        plan,
        rules: binder.rules.applied(),
        warnings: notifications::first_of_each_kind(binder.warnings),
        is_replayable: answer != Repeats::Never,
        needs_fixed_plan,
    })
}

/// The result of binding something.
type Bound<T> = Result<T, Diagnostic>;

/// An expression with its type.
#[derive(Clone, Debug)]
struct Typed {
    expression: Expression,
    ty: Type,
}

impl Typed {
    fn new(expression: Expression, ty: Type) -> Self {
        Self { expression, ty }
    }
}

/// The steps of a pipeline in the making.
#[derive(Debug)]
struct Steps {
    steps: Vec<Step>,
    rows: f64,
    matches: Option<Box<match_merging::Consecutive>>,
    /// For an answer that gets a receipt: the slots that tell apart rows whose order the plan decides.
    unordered: Vec<Slot>,
    /// Whether the query has given the rows an order.
    has_order: bool,
}

impl Steps {
    fn new(first: Operator, rows: f64) -> Self {
        let step = Step {
            operator: first,
            clause: 0,
            id: 0,
            rows_estimated: rows,
        };
        Self {
            steps: vec![step],
            rows,
            matches: None,
            unordered: Vec::new(),
            has_order: false,
        }
    }

    /// The keys that settle the order which the plan has left open. Elements are ordered by their ids.
    fn take_tie_breakers(&mut self) -> Vec<SortKey> {
        let key = |slot| SortKey {
            expression: Expression::Slot(slot),
            descending: false,
        };
        self.unordered.drain(..).map(key).collect()
    }

    fn push(&mut self, operator: Operator, clause: u16) {
        let rows_estimated = self.rows;
        self.steps.push(Step {
            operator,
            clause,
            id: 0,
            rows_estimated,
        });
    }

    fn finish(self) -> Pipeline {
        Pipeline { steps: self.steps }
    }
}

/// What the place of an expression says about aggregates in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Aggregates {
    /// There may be none.
    Forbidden,
    /// They are collected in [`Binder::calls`].
    Collected,
    /// The expression is an argument of one.
    Inside,
}

/// An expression of the syntax tree that is already computed.
#[derive(Clone, Debug)]
struct Substitution {
    written: ast::Expression,
    slot: Slot,
    ty: Type,
    /// Whether it names a variable that the projection has redefined. Such a text stands for its column only as a whole
    /// sort key or predicate; within a larger expression the name has its new meaning.
    is_shadowed: bool,
}

struct Binder<'a> {
    source: &'a str,
    /// See [`pushdown::validates`].
    validates: bool,
    schema: &'a dyn Schema,
    procedures: &'a Procedures,
    rules: Rules,
    /// Whether nobody waits for the plan any more. Once true it stays so.
    is_stopped: &'a dyn Fn() -> bool,
    /// How many patterns there were that have several orders.
    patterns: Cell<u32>,
    /// Where these orders go, if they are wanted.
    other_orders: Option<&'a RefCell<Vec<Vec<OtherOrder>>>>,
    scope: Scope,
    /// Names of the slots handed out.
    slots: Vec<Arc<str>>,
    /// Whether there were more than a row can have.
    has_too_many_slots: bool,
    /// How many parts of expressions were copied.
    repeated_parts: usize,
    parameters: Vec<Arc<str>>,
    /// Their places by their names.
    parameter_places: BTreeMap<Arc<str>, usize>,
    /// Which of them are used more than once.
    repeated_parameters: BTreeSet<usize>,
    warnings: Vec<Diagnostic>,
    /// Values that parameters have already, in a query that another runs.
    given: Option<&'a Map>,
    /// Names that were warned of or that the statement itself may create.
    known_names: BTreeSet<(u8, Arc<str>)>,
    /// The clause being bound.
    clause: u16,
    /// The number of clauses seen.
    clauses: u16,
    aggregates: Aggregates,
    /// The aggregates of the projection being bound.
    calls: Vec<(ast::Expression, crate::plan::operator::AggregateCall, Type)>,
    substitutions: Vec<Substitution>,
    /// What the tests behind WHEN are about.
    case_subject: Option<Typed>,
    /// Variables that exist, but not where the expression stands, for better messages.
    out_of_scope: Vec<Arc<str>>,
    /// Variables that a WITH did not pass on.
    forgotten: Vec<Arc<str>>,
    /// Whether a subquery commits as it goes.
    commits: bool,
    /// The places of the statement after such subqueries.
    after_commits: Vec<after_commits::AfterCommits>,
    /// Whether a CSV file is read.
    reads_csv: bool,
    /// How many queries in expressions are around what is bound.
    expression_queries: u32,
    /// Whether a time clause names the state to read.
    reads_past: bool,
    /// The procedures that are called.
    called: Vec<Arc<Procedure>>,
    /// Whether what is bound now is within a query with a time clause.
    is_past: bool,
    /// Whether a procedure that administers was called there.
    administers_in_past: bool,
    /// Whether the answer of a receipt would depend on an order that element ids do not settle.
    follows_plan: bool,
    corrected: BTreeSet<Corrected>,
    /// Whether a clause so far may have given elements of another view than that of the statement.
    mixes_views: bool,
    /// The line and the file of the LOAD CSV that the rows come from.
    csv: Option<(Slot, Slot)>,
    /// The versions that the clauses read, if not those of one state.
    range: Option<time_range::Range>,
}

impl<'a> Binder<'a> {
    fn new(
        source: &'a str,
        schema: &'a dyn Schema,
        procedures: &'a Procedures,
        rules: RuleSettings,
        is_stopped: &'a dyn Fn() -> bool,
    ) -> Self {
        Self {
            source,
            validates: pushdown::validates(source),
            schema,
            procedures,
            rules: Rules::new(rules, schema.edition()),
            is_stopped,
            patterns: Cell::new(0),
            other_orders: None,
            scope: Scope::default(),
            slots: Vec::new(),
            has_too_many_slots: false,
            repeated_parts: 0,
            parameters: Vec::new(),
            parameter_places: BTreeMap::new(),
            repeated_parameters: BTreeSet::new(),
            given: None,
            warnings: Vec::new(),
            known_names: BTreeSet::new(),
            clause: 0,
            clauses: 0,
            aggregates: Aggregates::Forbidden,
            calls: Vec::new(),
            substitutions: Vec::new(),
            case_subject: None,
            out_of_scope: Vec::new(),
            forgotten: Vec::new(),
            commits: false,
            after_commits: Vec::new(),
            reads_csv: false,
            expression_queries: 0,
            reads_past: false,
            called: Vec::new(),
            is_past: false,
            administers_in_past: false,
            follows_plan: false,
            corrected: BTreeSet::new(),
            mixes_views: false,
            csv: None,
            range: None,
        }
    }

    /// A new slot, for a variable or an intermediate result.
    fn slot(&mut self, name: impl Into<Arc<str>>) -> Slot {
        let Ok(number) = u16::try_from(self.slots.len()) else {
            self.has_too_many_slots = true;
            return Slot(u16::MAX);
        };
        let name = name.into();
        let is_nameless = name.trim().is_empty();
        self.slots.push(if is_nameless {
            Arc::from(format!("_{number}"))
        } else if name.starts_with(' ') {
            // Names that no query is to write, as plans show them.
            Arc::from(name.trim_start())
        } else {
            name
        });
        Slot(number)
    }

    /// A new slot for an element without a name.
    fn nameless_slot(&mut self) -> Slot {
        self.slot("")
    }

    fn next_clause(&mut self) {
        self.clauses = self.clauses.saturating_add(1);
        self.clause = self.clauses;
    }

    fn parameter(&mut self, name: &Arc<str>) -> Expression {
        if let Some(value) = self.given.and_then(|given| given.get(name)) {
            return Expression::Literal(value.clone());
        }
        let next = self.parameters.len();
        let place = *self.parameter_places.entry(name.clone()).or_insert(next);
        if place == next {
            self.parameters.push(name.clone());
        } else {
            self.repeated_parameters.insert(place);
        }
        // A statement with more is refused at its end.
        Expression::Parameter(u16::try_from(place).unwrap_or(u16::MAX))
    }

    /// The slots so far. Those of them that a pattern goes on to use have values.
    fn earlier_slots(&self) -> Earlier {
        ..Slot(u16::try_from(self.slots.len()).unwrap_or(u16::MAX))
    }

    fn label(&mut self, name: &ast::Identifier) -> LabelToken {
        Token {
            name: name.name.clone(),
            id: self.schema.label(&name.name),
        }
    }

    fn type_token(&mut self, name: &ast::Identifier) -> TypeToken {
        Token {
            name: name.name.clone(),
            id: self.schema.relationship_type(&name.name),
        }
    }

    fn key(&mut self, name: &ast::Identifier) -> KeyToken {
        Token {
            name: name.name.clone(),
            id: self.schema.key(&name.name),
        }
    }

    /// A label that is read: warns if it never existed.
    fn label_read(&mut self, name: &ast::Identifier) -> LabelToken {
        let token = self.label(name);
        if token.id.is_none() {
            self.warn_unknown(NameKind::Label, name);
        }
        token
    }

    /// A relationship type that is read: warns if it never existed.
    fn type_read(&mut self, name: &ast::Identifier) -> TypeToken {
        let token = self.type_token(name);
        if token.id.is_none() {
            self.warn_unknown(NameKind::RelationshipType, name);
        }
        token
    }

    /// A property of an element that is read: warns if no element ever had it.
    fn key_read(&mut self, name: &ast::Identifier) -> KeyToken {
        let token = self.key(name);
        if token.id.is_none() {
            self.warn_unknown(NameKind::Key, name);
        }
        token
    }

    /// The statement itself may create this name.
    fn creates_name(&mut self, kind: NameKind, name: &ast::Identifier) {
        self.known_names.insert((kind as u8, name.name.clone()));
    }

    fn warn_unknown(&mut self, kind: NameKind, name: &ast::Identifier) {
        // The absence of this warning would tell a restricted caller that a hidden element has the name.
        if self.schema.is_restricted() || !self.known_names.insert((kind as u8, name.name.clone()))
        {
            return;
        }
        let (detail, message) = match kind {
            NameKind::Label => (
                Detail::UnknownLabel,
                format!("no node has ever had the label `{name}`"),
            ),
            NameKind::RelationshipType => (
                Detail::UnknownRelationshipType,
                format!("no relationship has ever had the type `{name}`"),
            ),
            NameKind::Key => (
                Detail::UnknownPropertyKey,
                format!("nothing has ever had the property `{name}`"),
            ),
        };
        let names = self.schema.names(kind);
        let warning = Diagnostic::warning(detail, name.span, message)
            .suggest(&name.name, names.iter().map(|name| &**name));
        self.warnings.push(warning);
    }

    /// Adds a variable to the scope.
    fn declare(&mut self, name: &ast::Identifier, ty: Type) -> Slot {
        let slot = self.slot(name.name.clone());
        self.declare_in(name, slot, ty);
        slot
    }

    fn declare_in(&mut self, name: &ast::Identifier, slot: Slot, ty: Type) {
        self.scope.push(scope::Variable {
            name: name.name.clone(),
            slot,
            ty,
            span: name.span,
            is_imported: false,
            is_local: false,
        });
    }

    /// Adds a variable that must not be in scope yet.
    fn declare_new(&mut self, name: &ast::Identifier, ty: Type) -> Bound<Slot> {
        self.check_new(name)?;
        Ok(self.declare(name, ty))
    }

    fn check_new(&self, name: &ast::Identifier) -> Bound<()> {
        match self.scope.get(&name.name) {
            Some(earlier) => Err(already_bound(name, earlier.span)),
            None => Ok(()),
        }
    }

    fn undefined(&self, name: &ast::Identifier) -> Diagnostic {
        let error = Diagnostic::error(
            Detail::UndefinedVariable,
            name.span,
            format!("variable `{name}` is not defined"),
        )
        .label("not in scope here");
        if self.out_of_scope.iter().any(|known| **known == *name.name) {
            return error.help("with DISTINCT or an aggregate, only the columns are left here");
        }
        if self.forgotten.iter().any(|known| **known == *name.name) {
            return error.help(format!(
                "a WITH before does not pass `{name}` on; list it there"
            ));
        }
        let names: Vec<Arc<str>> = self
            .scope
            .visible()
            .map(|variable| variable.name.clone())
            .collect();
        error.suggest(&name.name, names.iter().map(|name| &**name))
    }
}

fn already_bound(name: &ast::Identifier, earlier: Span) -> Diagnostic {
    Diagnostic::error(
        Detail::VariableAlreadyBound,
        name.span,
        format!("variable `{name}` is already bound"),
    )
    .label("introduced again here")
    .secondary(earlier, "bound here")
}
