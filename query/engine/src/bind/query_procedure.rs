//! Calls of procedures that are queries, and of functions that run one.
//!
//! Such a query is bound in the place of the call, over variables with the names of the parameters.

use std::sync::Arc;

use retrograph_cypher::ast::{Identifier, ProcedureCall, YieldItems};
use retrograph_cypher::{Detail, Diagnostic};
use retrograph_graph::value::Value;

use super::call::result_place;
use super::projection::Column;
use super::query::{BoundQuery, Place};
use super::scope::{Scope, Variable};
use super::{Binder, Bound, Steps, Typed};
use crate::base::types::Type;
use crate::functions::Procedure;
use crate::functions::apoc::written;
use crate::plan::expression::SubqueryResult;
use crate::plan::{Expression, Operator};

impl Binder<'_> {
    /// Binds a call of a procedure that is a query, and gives the columns it yields; nothing if it is none.
    pub(super) fn written_procedure(
        &mut self,
        call: &ProcedureCall,
        is_standalone: bool,
        steps: &mut Steps,
    ) -> Bound<Option<Vec<Column>>> {
        let name = call.name.to_string();
        let Some((written, procedure)) = written::query(&name)
            .and_then(|query| Some((query, self.procedures.get(&name)?.clone())))
        else {
            return Ok(None);
        };
        let writes = written::writes(&name);
        if writes {
            self.refuse_in_expression(call, &procedure)?;
        }
        let mut arguments = self
            .procedure_arguments(call, &procedure, is_standalone)?
            .into_iter();
        let mut scope = Scope::default();
        let mut hidden = Vec::new();
        for (name, ty) in &procedure.parameters {
            let argument = arguments.next().unwrap_or(Expression::Literal(Value::Null));
            let slot = self.slot(format!(" {name}"));
            hidden.push((slot, argument));
            scope.push(Variable {
                name: name.as_str().into(),
                slot,
                ty: ty.clone(),
                span: call.span,
                is_imported: true,
                is_local: false,
            });
        }
        if !hidden.is_empty() {
            steps.push(Operator::Project(hidden), self.clause);
        }
        let clause = self.clause;
        let bound = self.written_query(written, scope, call)?;
        if !bound.returns {
            if let Some(YieldItems::Fields(items)) =
                call.yields.as_ref().map(|yields| &yields.items)
                && let Some(item) = items.first()
            {
                result_place(&procedure, &item.field)?;
            }
            // It runs for its effects: each row passes on once.
            let list = Expression::Literal(Value::List([Value::Null].into()));
            let item = self.nameless_slot();
            let body = bound.steps.finish();
            steps.push(Operator::Foreach { list, item, body }, clause);
            return Ok(Some(Vec::new()));
        }
        let inner_rows = bound.steps.rows;
        let apply = Operator::Apply {
            inner: bound.steps.finish(),
            view: None,
        };
        if call.optional {
            steps.rows *= inner_rows.max(1.0);
            let introduced = bound.columns.iter().map(|column| column.slot).collect();
            self.push_optional(apply, introduced, steps, clause);
        } else {
            steps.rows *= inner_rows;
            steps.push(apply, clause);
        }
        self.yield_written(
            call,
            &procedure,
            &bound.columns,
            is_standalone,
            writes,
            steps,
        )
        .map(Some)
    }

    /// Binds the query of a procedure in a scope of its own.
    fn written_query(
        &mut self,
        written: &'static written::Written,
        scope: Scope,
        call: &ProcedureCall,
    ) -> Bound<BoundQuery> {
        let outside = std::mem::replace(&mut self.scope, scope);
        let source = std::mem::replace(&mut self.source, written.text);
        let (csv, warnings) = (self.csv, self.warnings.len());
        let argument = Steps::new(Operator::Argument, 1.0);
        let bound = self.query(&written.query, argument, Place::Call);
        (self.scope, self.source, self.csv) = (outside, source, csv);
        self.warnings.truncate(warnings);
        bound.map_err(|error| {
            Diagnostic::error(error.detail, call.span, error.message.clone())
                .label(format!("in what {}() does", call.name))
        })
    }

    /// Brings the results of such a query into scope by the names that the call gives them.
    fn yield_written(
        &mut self,
        call: &ProcedureCall,
        procedure: &Procedure,
        results: &[Column],
        is_standalone: bool,
        writes: bool,
        steps: &mut Steps,
    ) -> Bound<Vec<Column>> {
        let mut chosen: Vec<(Identifier, &str)> = Vec::new();
        match call.yields.as_ref().map(|yields| &yields.items) {
            Some(YieldItems::Fields(items)) => {
                for item in items {
                    result_place(procedure, &item.field)?;
                    chosen.push((item.variable().clone(), &item.field.name));
                }
            }
            None if !is_standalone => {}
            None | Some(YieldItems::All) => {
                for (name, _) in &procedure.results {
                    chosen.push((Identifier::new(name.as_str(), call.name.span), name));
                }
            }
        }
        let mut columns = Vec::with_capacity(chosen.len());
        let mut copies = Vec::with_capacity(chosen.len());
        for (variable, field) in chosen {
            let Some(result) = results.iter().find(|column| &*column.name == field) else {
                let message = format!("{}() gives no `{field}`", procedure.name);
                return Err(Diagnostic::error(
                    Detail::UndefinedVariable,
                    variable.span,
                    message,
                ));
            };
            let known = procedure.results.iter().find(|(name, _)| name == field);
            let ty = known.map_or(Type::Any, |(_, ty)| ty.clone());
            let slot = self.declare_new(&variable, ty.clone())?;
            copies.push((slot, Expression::Slot(result.slot)));
            columns.push(Column {
                span: variable.span,
                name: variable.name,
                slot,
                ty,
            });
        }
        if !copies.is_empty() {
            steps.push(Operator::Project(copies), self.clause);
        }
        let yields = call.yields.as_ref();
        if let Some(predicate) = yields.and_then(|yields| yields.predicate.as_ref()) {
            if writes {
                // It sees what the clause wrote, for all rows.
                steps.push(Operator::Barrier { live: Vec::new() }, self.clause);
            }
            self.next_clause();
            let predicate = self.where_predicate(predicate)?;
            steps.push(Operator::Filter(predicate), self.clause);
        }
        Ok(columns)
    }

    /// A function that gives the first column of a query, or only its first value.
    pub(super) fn first_column(
        &mut self,
        procedure: &Arc<Procedure>,
        arguments: Vec<Expression>,
        only_first: bool,
    ) -> Typed {
        self.called.push(Arc::clone(procedure));
        self.mixes_views = true;
        let slot = self.slot(" value");
        let mut steps = Steps::new(Operator::Argument, 1.0);
        steps.push(
            Operator::CallProcedure {
                procedure: Arc::clone(procedure),
                arguments,
                yields: vec![(0, slot)],
                is_void: false,
            },
            self.clause,
        );
        let result = SubqueryResult::Collect(Box::new(Expression::Slot(slot)));
        let all = Expression::Subquery(Box::new(steps.finish()), result);
        if !only_first {
            return Typed::new(all, Type::list());
        }
        let first = Expression::Literal(Value::Int(0));
        Typed::new(Expression::Index(Box::new(all), Box::new(first)), Type::Any)
    }
}
