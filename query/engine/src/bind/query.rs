//! Queries: clauses in a row, and UNION.

use std::sync::Arc;

use retrograph_cypher::ast::{self, Clause, Conditional, Match, SingleQuery, Unwind};
use retrograph_cypher::{Detail, Diagnostic, Span};
use retrograph_graph::value::Value;

use super::expression::typing::item_of;
use super::pattern::Names;
use super::projection::{Column, variable};
use super::pushdown::{Pushdown, Taken};
use super::syntax::{clause_is_updating, is_updating};
use super::time_range::Range;
use super::{Binder, Bound, Steps};
use crate::base::types::Type;
use crate::functions::apoc::running;
use crate::plan::corrected::Corrected;
use crate::plan::expression::Comparison;
use crate::plan::{Access, Expression, Operator, Pipeline, Slot, ViewClause};
use crate::rules::Rule;

/// Where a query stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// It is the statement.
    Top,
    /// `CALL { … }`.
    Call,
    /// `EXISTS { … }` and the like, where the last RETURN may be left out.
    Expression,
}

/// How the parts of a UNION take the rows that come to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Parts {
    /// They run once for each row.
    EachRow,
    /// Each part takes all rows as one table, as after NEXT.
    AllRows,
}

/// A bound query.
#[derive(Debug)]
pub(super) struct BoundQuery {
    pub steps: Steps,
    /// The columns; none if it ends without RETURN.
    pub columns: Vec<Column>,
    /// Whether it ends with RETURN, or is a call that yields.
    pub returns: bool,
}

/// The pipeline, columns, view and access of a plan.
pub(super) type Statement = (Pipeline, Vec<(Arc<str>, Slot)>, Option<ViewClause>, Access);

impl Binder<'_> {
    /// Binds a whole statement that is a query.
    pub(super) fn statement(
        &mut self,
        query: &ast::Query,
        known: Vec<(Slot, Expression)>,
    ) -> Bound<Statement> {
        let access = if is_updating(query) {
            Access::Write
        } else {
            Access::Read
        };
        let mut steps = Steps::new(Operator::Unit, 1.0);
        if !known.is_empty() {
            steps.push(Operator::Project(known), 0);
        }
        let view = self.begin_time(query, true, &mut steps)?;
        let mut bound = self.query(query, steps, Place::Top)?;
        if self.commits {
            check_commits(query)?;
            let columns = Vec::from_iter(bound.columns.iter().map(|column| column.slot));
            self.await_commits(&mut bound.steps.steps, &columns);
        }
        let columns = bound
            .columns
            .into_iter()
            .map(|column| (column.name, column.slot))
            .collect();
        Ok((bound.steps.finish(), columns, view, access))
    }

    /// Binds a query in the current scope; the caller restores the scope.
    pub(super) fn query(
        &mut self,
        query: &ast::Query,
        steps: Steps,
        place: Place,
    ) -> Bound<BoundQuery> {
        self.composed(query, steps, (place, &[]), Parts::EachRow)
    }

    /// The same where later clauses demand something of its columns; `parts` applies to a UNION at its beginning.
    pub(super) fn composed(
        &mut self,
        query: &ast::Query,
        steps: Steps,
        (place, demanded): (Place, &[ast::Expression]),
        parts: Parts,
    ) -> Bound<BoundQuery> {
        let Some(next) = &query.next else {
            return self.union(query, steps, (place, demanded), parts);
        };
        let imported = self.scope.imported();
        let bound = self.union(query, steps, (place, &[]), parts)?;
        self.scope = imported;
        for column in &bound.columns {
            self.scope.push(variable(column));
        }
        let mut steps = bound.steps;
        if is_updating(query) {
            steps.push(Operator::Barrier { live: Vec::new() }, self.clause);
        }
        // The rows that come are a table, and each part of a union takes up all of it.
        self.composed(next, steps, (place, demanded), Parts::AllRows)
    }

    /// Binds a query without what stands behind NEXT.
    fn union(
        &mut self,
        query: &ast::Query,
        mut steps: Steps,
        (place, demanded): (Place, &[ast::Expression]),
        parts: Parts,
    ) -> Bound<BoundQuery> {
        if query.unions.is_empty() {
            return self.single_query(&query.first, steps, (place, demanded), parts);
        }
        let scope = self.scope.clone();
        let (csv, range) = (self.csv, self.range);
        let queries =
            std::iter::once(&query.first).chain(query.unions.iter().map(|union| &union.query));
        let (entry, unite): (_, fn(_) -> _) = match parts {
            Parts::EachRow => (Operator::Argument, Operator::Union),
            Parts::AllRows => (Operator::Input, Operator::Fork),
        };
        let mut branches = Vec::new();
        let mut columns: Vec<Column> = Vec::new();
        let (mut rows, mut returns) = (0.0, false);
        for part in queries {
            self.scope = scope.clone();
            (self.csv, self.range) = (csv, range);
            if parts == Parts::EachRow {
                self.enter_subquery(range);
            }
            let entry = Steps::new(entry.clone(), steps.rows);
            let mut bound = self.single_query(part, entry, (place, demanded), parts)?;
            if branches.is_empty() {
                returns = bound.returns;
                columns = self.union_columns(bound.columns.clone());
            }
            let items = align(&columns, &bound, part.span)?;
            if !items.is_empty() {
                bound.steps.push(Operator::Project(items), self.clause);
            }
            for (column, other) in columns.iter_mut().zip(&bound.columns) {
                column.ty = super::expression::typing::join(&column.ty, &other.ty);
            }
            rows += bound.steps.rows;
            if parts == Parts::EachRow {
                self.leave_subquery(range);
            }
            branches.push((bound.steps, self.range));
        }
        steps.rows = rows;
        steps.push(unite(self.finish_branches(branches)), self.clause);
        if !query.unions[0].all {
            self.lose_period(true);
            let slots = columns.iter().map(|column| column.slot).collect();
            steps.push(
                Operator::Distinct {
                    slots,
                    ordered_by: None,
                },
                self.clause,
            );
        }
        Ok(BoundQuery {
            steps,
            columns,
            returns,
        })
    }

    /// The pipelines of a union, of which each is given with the range of time at its end.
    fn finish_branches(&mut self, mut branches: Vec<(Steps, Option<Range>)>) -> Vec<Pipeline> {
        self.unite_periods(&mut branches);
        let branches = branches.into_iter();
        branches.map(|(steps, _)| steps.finish()).collect()
    }

    /// The columns of a union: each branch copies its own there.
    fn union_columns(&mut self, columns: Vec<Column>) -> Vec<Column> {
        columns
            .into_iter()
            .map(|column| Column {
                slot: self.slot(column.name.clone()),
                ..column
            })
            .collect()
    }

    fn single_query(
        &mut self,
        query: &SingleQuery,
        mut steps: Steps,
        (place, demanded): (Place, &[ast::Expression]),
        parts: Parts,
    ) -> Bound<BoundQuery> {
        if let [Clause::Braced(inner)] = &query.clauses[..] {
            if let Some(graph) = &query.graph {
                self.use_graph(graph, &mut steps)?;
            }
            return self.braced(inner, steps, place, parts);
        }
        check_end(query, place)?;
        if let Some(graph) = &query.graph {
            self.use_graph(graph, &mut steps)?;
        }
        let is_standalone = place == Place::Top && query.clauses.len() == 1;
        let mut columns = Vec::new();
        let mut returns = false;
        let mut has_written = false;
        let mut pushdown = Pushdown::new(&query.clauses, demanded);
        for (number, clause) in query.clauses.iter().enumerate() {
            self.check_stopped(clause.span())?;
            // The rows of a range see all writes of the transaction, so they are all found before the first one.
            if has_written
                || (self.range.is_some_and(|range| range.writes) && clause_is_updating(clause))
            {
                steps.push(Operator::Barrier { live: Vec::new() }, self.clause);
            }
            // The barrier after a clause that commits is added once it is known what follows.
            has_written = clause_is_updating(clause) && commits(clause).is_none();
            // A subquery within an expression sees what the clause around it sees.
            if place != Place::Expression {
                self.next_clause();
            }
            pushdown.mixes_views = self.mixes_views;
            match clause {
                Clause::Match(clause) => {
                    let taken = pushdown.take(number, clause, &self.scope, self.reach());
                    if !taken.conditions.is_empty() {
                        self.rules.note(Rule::PredicatePushdown);
                    }
                    self.match_clause(clause, &taken, &mut steps)?;
                }
                Clause::Unwind(clause) => {
                    self.unwind(clause, &mut steps)?;
                    steps.has_order = true;
                }
                Clause::With(clause) => {
                    let predicate = clause.predicate.as_ref();
                    let predicate = predicate.filter(|it| !pushdown.has_taken(number, it));
                    self.projection(&clause.projection, predicate, true, &mut steps)?;
                    self.join_filter(&mut steps);
                }
                Clause::Return(clause) => {
                    columns = self.projection(&clause.projection, None, false, &mut steps)?;
                    returns = true;
                }
                Clause::Call(call) => {
                    let yielded = self.procedure_call(call, is_standalone, &mut steps)?;
                    steps.has_order = true;
                    if is_standalone {
                        returns = !yielded.is_empty();
                        columns = yielded;
                    }
                }
                Clause::Subquery(call) => {
                    let demanded = pushdown.of_subquery(number, call, self.reach());
                    self.subquery(call, place, &demanded, &mut steps)?;
                }
                Clause::Filter(clause) => {
                    if !pushdown.has_taken(number, &clause.predicate) {
                        self.filter(clause, &mut steps)?;
                        self.join_filter(&mut steps);
                    }
                }
                Clause::Let(clause) => self.let_clause(clause, &mut steps)?,
                Clause::Page(page) => self.page(page, &mut steps)?,
                Clause::Conditional(clause) => {
                    let bound = self.conditional(clause, place, &mut steps)?;
                    (columns, returns) = bound;
                }
                Clause::LoadCsv(clause) => self.load_csv(clause, &mut steps)?,
                // The rows are taken in, and nothing comes of them.
                Clause::Finish(_) => {}
                updating => self.updating_clause(updating, &mut steps)?,
            }
            if place == Place::Top && commits(clause).is_some() {
                self.note_commits(&steps);
            }
        }
        Ok(BoundQuery {
            steps,
            columns,
            returns,
        })
    }

    /// A query in braces means what it means without them.
    fn braced(
        &mut self,
        query: &ast::Query,
        steps: Steps,
        place: Place,
        parts: Parts,
    ) -> Bound<BoundQuery> {
        refuse_time(query)?;
        let place = match place {
            Place::Top => Place::Call,
            place => place,
        };
        self.composed(query, steps, (place, &[]), parts)
    }

    /// WHEN … THEN … ELSE: each row goes to the first query whose predicate holds for it.
    fn conditional(
        &mut self,
        clause: &Conditional,
        place: Place,
        steps: &mut Steps,
    ) -> Bound<(Vec<Column>, bool)> {
        self.corrected.insert(Corrected::Branches);
        // The number of the branch is computed once, so that no predicate is asked again.
        let mut arms = Vec::with_capacity(clause.branches.len());
        for (number, branch) in (0..).zip(&clause.branches) {
            let predicate = self.where_predicate(&branch.predicate)?;
            arms.push((predicate, Expression::Literal(Value::Int(number))));
        }
        let chosen = self.slot("branch");
        let otherwise = Expression::Literal(Value::Int(-1));
        let choice = Expression::Case {
            operand: None,
            arms,
            otherwise: Some(Box::new(otherwise)),
        };
        steps.push(Operator::Project(vec![(chosen, choice)]), self.clause);
        let place = if place == Place::Top {
            Place::Call
        } else {
            place
        };
        let scope = self.scope.as_imported();
        let queries = clause.branches.iter().map(|branch| &branch.query);
        let queries = (0i64..)
            .zip(queries)
            .chain(clause.otherwise.iter().map(|query| (-1, &**query)));
        let mut branches = Vec::new();
        let (mut columns, mut returns, mut rows) = (Vec::new(), false, 0.0f64);
        let outside = self.scope.clone();
        let (range, own_clause) = (self.range, self.clause);
        for (number, query) in queries {
            self.scope = scope.clone();
            self.enter_subquery(range);
            let mut branch = Steps::new(Operator::Argument, steps.rows);
            let test = Expression::Compare(
                Comparison::Equal,
                Box::new(Expression::Slot(chosen)),
                Box::new(Expression::Literal(Value::Int(number))),
            );
            branch.push(Operator::Filter(test), self.clause);
            // A pipeline of its own runs only for the rows that pass. After the filter, an aggregation would make a row of none.
            let inner = Steps::new(Operator::Argument, steps.rows);
            let mut bound = self.query(query, inner, place)?;
            refuse_time(query)?;
            branch.rows = bound.steps.rows;
            let inner = bound.steps.finish();
            branch.push(Operator::Apply { inner, view: None }, own_clause);
            bound.steps = branch;
            if branches.is_empty() {
                returns = bound.returns;
                columns = self.union_columns(bound.columns.clone());
            }
            let items = align(&columns, &bound, query.span)?;
            if !items.is_empty() {
                bound.steps.push(Operator::Project(items), self.clause);
            }
            for (column, other) in columns.iter_mut().zip(&bound.columns) {
                column.ty = super::expression::typing::join(&column.ty, &other.ty);
            }
            rows = rows.max(bound.steps.rows);
            self.leave_subquery(range);
            branches.push((bound.steps, self.range));
        }
        self.scope = outside;
        steps.rows = rows;
        steps.push(Operator::Union(self.finish_branches(branches)), self.clause);
        Ok((columns, returns))
    }

    fn match_clause(&mut self, clause: &Match, taken: &Taken, steps: &mut Steps) -> Bound<()> {
        let earlier = self.earlier_slots();
        let conditions = clause.predicate.iter().chain(&taken.conditions);
        let graph =
            self.query_graph_in(clause.mode, &clause.patterns, conditions, Names::Introduced)?;
        for name in clause.hints.iter().flat_map(ast::Hint::variables) {
            if self.scope.get(&name.name).is_none() {
                return Err(self.undefined(name));
            }
        }
        self.remark_product(clause);
        if self.schema.is_stated() {
            steps
                .unordered
                .extend(self.scope.slots().filter(|slot| !earlier.contains(slot)));
        }
        if let Some(range) = self.range {
            return self.match_versions(clause, graph, earlier, range, steps);
        }
        if !taken.is_optional {
            self.push_match(graph, earlier, steps);
            return Ok(());
        }
        let mut inner = Steps::new(Operator::Argument, steps.rows);
        let solution = self.solve(&graph, earlier, steps.rows);
        inner.steps.extend(solution.steps);
        steps.rows = steps.rows.max(solution.rows);
        let introduced = graph.introduces(earlier);
        let optional = Operator::Optional {
            inner: inner.finish(),
            introduced,
            alike_in: None,
        };
        steps.push(optional, self.clause);
        Ok(())
    }

    fn unwind(&mut self, clause: &Unwind, steps: &mut Steps) -> Bound<()> {
        let list = self.expression(&clause.list)?;
        // Any other value than a list is one row.
        let item = match &list.ty {
            ty @ (Type::List(_) | Type::Any | Type::Null) => item_of(ty),
            ty => ty.clone(),
        };
        let items = match &list.expression {
            Expression::List(items) => items.len() as f64,
            _ => 10.0,
        };
        steps.rows *= items;
        let item = self.declare_new(&clause.variable, item)?;
        steps.push(
            Operator::Unwind {
                list: list.expression,
                item,
            },
            self.clause,
        );
        Ok(())
    }
}

/// What a branch of a union computes for the columns of the first, by name.
fn align(columns: &[Column], branch: &BoundQuery, span: Span) -> Bound<Vec<(Slot, Expression)>> {
    let source = |column: &Column| branch.columns.iter().find(|own| own.name == column.name);
    let sources: Option<Vec<&Column>> = columns.iter().map(source).collect();
    match sources {
        Some(sources) if columns.len() == branch.columns.len() => Ok(columns
            .iter()
            .zip(sources)
            .map(|(column, source)| (column.slot, Expression::Slot(source.slot)))
            .collect()),
        _ => {
            let names = |columns: &[Column]| {
                let names: Vec<&str> = columns.iter().map(|column| &*column.name).collect();
                if names.is_empty() {
                    "no columns".to_owned()
                } else {
                    names.join(", ")
                }
            };
            Err(Diagnostic::error(
                Detail::DifferentColumnsInUnion,
                span,
                "all parts of a union have the same columns",
            )
            .label(format!("this part has {}", names(&branch.columns)))
            .note(format!("the first part has {}", names(columns))))
        }
    }
}

/// A part of a query has no time of its own.
fn refuse_time(query: &ast::Query) -> Bound<()> {
    match &query.time {
        None => Ok(()),
        Some(time) => Err(Diagnostic::error(
            Detail::InvalidTimeClause,
            time.span,
            "a branch reads what the query around it reads",
        )
        .help("read another time in CALL { … }")),
    }
}

/// Where a clause that commits as it goes says so.
fn commits(clause: &Clause) -> Option<Span> {
    match clause {
        Clause::Subquery(call) => call.transactions.as_ref().map(|call| call.span),
        Clause::Call(call) => {
            let may = running::may(&call.name.to_string());
            (may == running::May::Commit).then_some(call.span)
        }
        _ => None,
    }
}

/// A query that commits as it goes has no transaction of its own to write in, and no past to read.
fn check_commits(query: &ast::Query) -> Bound<()> {
    let queries = std::iter::successors(Some(query), |query| query.next.as_deref());
    let clauses = queries.clone().flat_map(|query| {
        let unions = query.unions.iter().map(|union| &union.query);
        std::iter::once(&query.first)
            .chain(unions)
            .flat_map(|part| &part.clauses)
    });
    let Some(committing) = clauses.clone().find_map(commits) else {
        return Ok(());
    };
    let error = |span, message| {
        Diagnostic::error(Detail::InvalidClauseComposition, span, message)
            .secondary(committing, "commits as it goes")
    };
    if let Some(time) = &query.time {
        return Err(error(
            time.span,
            "a query that commits cannot read the past as a whole",
        )
        .help("read it in a CALL { AS OF … } of its own"));
    }
    let mut unions = queries.flat_map(|query| &query.unions);
    if let Some(union) = unions.next() {
        return Err(error(
            union.span,
            "IN TRANSACTIONS cannot stand in a part of a UNION",
        ));
    }
    let mut writes =
        clauses.filter(|clause| clause_is_updating(clause) && commits(clause).is_none());
    match writes.next() {
        None => Ok(()),
        Some(clause) => Err(error(
            clause.span(),
            "beside a subquery IN TRANSACTIONS, only such subqueries can write",
        )
        .help("put it into a CALL { … } IN TRANSACTIONS as well, or run it by itself")),
    }
}

/// Refuses a query that ends with a call whose rows nobody takes; the parser refuses other ends.
fn check_end(query: &SingleQuery, place: Place) -> Bound<()> {
    let Some((last, before)) = query.clauses.split_last() else {
        return Ok(());
    };
    let takes_nothing = match last {
        Clause::Call(call) => call.yields.is_some() && !before.is_empty(),
        Clause::Subquery(call) => !is_updating(&call.query),
        _ => false,
    };
    if !takes_nothing || place == Place::Expression {
        return Ok(());
    }
    Err(Diagnostic::error(
        Detail::InvalidClauseComposition,
        last.span(),
        "a query cannot end with a call that yields rows",
    )
    .help("add RETURN"))
}
