//! Reads that a materialised view answers.
//!
//! The statement is authorized, and its summary is made, from its own plan. Only the rows come from the plan of the rewritten
//! query, so a receipt does not depend on whether a view was used.

use std::sync::{Arc, Weak};
use std::time::Instant;

use parking_lot::Mutex;
use retrograph_cypher::Span;
use retrograph_cypher::ast::{self, ExpressionKind, Identifier, StatementBody, StatementMode};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphRead, Transaction};

use super::{Outcome, RowConsumer, Run, deliver};
use crate::base::determinism::Repeats;
use crate::base::error::{QueryError, RuntimeError};
use crate::base::materialized::{
    Rewrite, RowsRequest, VIEW_SCAN, ViewCatalog, ViewRows, ViewSet, ViewSource,
};
use crate::base::needs::{Effect, Needs};
use crate::base::output::{Control, RowSink};
use crate::base::planner_statistics::Answers;
use crate::base::restriction::{self, Restriction, ViewRequest};
use crate::base::summary::Summary;
use crate::engine::options::RunOptions;
use crate::engine::prepared::{Prepared, Request};
use crate::engine::{Engine, OpenTransaction};
use crate::functions::Procedure;
use crate::plan::{Access, explain};
use crate::rules::Rule;

/// The most statements of a transaction that may write that views answer. Each is kept until the transaction ends.
const DEFERRED_MAX: usize = 64;

/// The plan of a rewritten query.
struct Substitute {
    prepared: Arc<Prepared>,
    source: Box<dyn ViewSource>,
}

type Planned = (Weak<dyn ViewSet>, Arc<[Substitute]>);

/// The substitutes of a statement, with the views for which they were planned.
#[derive(Default)]
pub(in crate::engine) struct Substitutes(Mutex<Option<Planned>>);

/// A statement that a view answered in a transaction that may write. What its own plan reads has not been noted.
pub(in crate::engine) struct DeferredRead {
    prepared: Arc<Prepared>,
    parameters: Vec<Value>,
    times: [i64; 2],
}

impl Engine {
    /// Lets queries use the materialised views of a catalog, in place of those of an earlier one.
    pub fn use_views(&self, catalog: Arc<dyn ViewCatalog>) {
        *self.views.write() = Some(catalog);
    }

    /// Checks that the rows of a query follow from the state that it reads, as those of a materialised view must. Whether the
    /// query reads the clock is known only when it runs.
    ///
    /// # Errors
    /// The query cannot be compiled, or the message says why its rows cannot be stored.
    pub fn check_materializable(&self, graph: &Arc<Graph>, text: &str) -> Result<(), QueryError> {
        let (prepared, _) = self.prepare(graph, None, text, &RunOptions::default())?;
        let plan = &prepared.plan;
        let flaws = [
            (plan.access != Access::Read, "writes"),
            (prepared.slots.is_empty(), "returns nothing"),
            (!plan.parameters.is_empty(), "has parameters"),
            (plan.reads_past || plan.view.is_some(), "has a time clause"),
            (
                plan.repeats == Repeats::Never,
                "calls a procedure, reads a file, or uses a random value or `system_to`",
            ),
        ];
        match flaws.iter().find(|(applies, _)| *applies) {
            Some((_, flaw)) => Err(RuntimeError::argument(format!(
                "a query that {flaw} cannot be materialised"
            ))
            .into()),
            None => Ok(()),
        }
    }
}

impl Run<'_> {
    /// Answers `EXPLAIN`, with the plan that reads a view if one would serve the caller now.
    pub(super) fn explain(
        &self,
        graph: &Arc<Graph>,
        sink: &mut dyn RowSink,
    ) -> Result<Summary, QueryError> {
        sink.columns(self.prepared.explained_columns(self.caller))?;
        let mut summary = self.summary(None, None);
        let is_present = self.prepared.plan.view.is_none() && !self.options.name_state();
        let Some(set) = self.view_set(graph).filter(|_| is_present) else {
            return Ok(summary);
        };
        let (read, authorizer) = (graph.read_latest(), self.options.authorizer.as_deref());
        let (present, visibility) = (
            read.version(),
            Restriction::of(authorizer, &ViewRequest::READING)?.visibility,
        );
        let read = restriction::apply(read, visibility.as_deref(), present)?;
        let substitutes = self.substitutes(&set, &read)?;
        if let Some(Substitute { prepared, .. }) =
            substitutes.iter().find(|it| it.source.serves(graph, &read))
        {
            summary.rules = prepared.applied;
            summary.plan = Some(explain::with_rules(
                explain::render(&prepared.plan, None),
                prepared.applied,
            ));
        }
        Ok(summary)
    }

    /// Answers from a view, if one has the state that is read.
    pub(super) fn answer_from_view(
        &self,
        graph: &Arc<Graph>,
        read: &GraphRead,
        times: [i64; 2],
        sink: &mut dyn RowSink,
    ) -> Result<Option<Outcome>, QueryError> {
        let Some(set) = self.view_set(graph) else {
            return Ok(None);
        };
        let names = &self.prepared.plan.parameters;
        for Substitute { prepared, source } in self.substitutes(&set, read)?.iter() {
            let (begun, ending) = (Instant::now(), self.limits.ending());
            let request = RowsRequest {
                graph,
                read,
                parameters: (names, self.parameters),
                cancel: ending.cancel.unwrap_or_default(),
                timeout: ending.timeout,
            };
            let Some(rows) = source.rows(&request) else {
                continue;
            };
            let value = |name| {
                names
                    .iter()
                    .position(|own| own == name)
                    .map(|at| self.parameters[at].clone())
                    .unwrap_or_default()
            };
            let parameters: Vec<Value> = prepared.plan.parameters.iter().map(value).collect();
            let mut outcome = self.run_other(
                prepared,
                (&parameters, times),
                read.clone(),
                Some(&rows),
                &mut deliver(sink),
            )?;
            source.count_hit(rows.cost.saturating_sub(begun.elapsed()));
            outcome.substitute = Some(Arc::clone(prepared));
            return Ok(Some(outcome));
        }
        Ok(None)
    }

    /// The same in a transaction that may write, as those of most drivers may. A commit is certified against all that its
    /// transaction has read, so the statements that views have answered run their own plans before the first write.
    pub(super) fn answer_before_writes(
        &self,
        open: &OpenTransaction,
        transaction: &Transaction,
        times: [i64; 2],
        sink: &mut dyn RowSink,
    ) -> Result<Option<Outcome>, QueryError> {
        let mut deferred = open.deferred.lock();
        if self.prepared.plan.effect() == Effect::Data {
            while let Some(DeferredRead {
                prepared,
                parameters,
                times,
            }) = deferred.last()
            {
                self.run_other(
                    prepared,
                    (parameters, *times),
                    transaction.read(),
                    None,
                    &mut |_, _| Ok(Control::Continue),
                )?;
                deferred.pop();
            }
            return Ok(None);
        }
        if transaction.has_writes()
            || deferred.len() >= DEFERRED_MAX
            || self.view_set(&open.graph).is_none()
        {
            return Ok(None);
        }
        // A statement that fails may have shown rows, too.
        deferred.push(DeferredRead {
            prepared: Arc::clone(self.prepared),
            parameters: self.parameters.to_vec(),
            times,
        });
        let outcome = self.answer_from_view(&open.graph, &transaction.read(), times, sink)?;
        if outcome.is_none() {
            deferred.pop();
        }
        Ok(outcome)
    }

    /// Runs a plan that only reads, other than the statement's own, within the statement's limits.
    fn run_other(
        &self,
        prepared: &Prepared,
        (parameters, times): (&[Value], [i64; 2]),
        read: GraphRead,
        rows: Option<&ViewRows>,
        consume: &mut RowConsumer<'_>,
    ) -> Result<Outcome, QueryError> {
        let clock = || self.engine.settings.clock.now().0;
        let mut context =
            self.context(prepared, read, self.limits, &self.times_told(times, &clock));
        (context.parameters, context.materialized) = (parameters, rows);
        self.push_through(prepared, context, None, None, consume)
    }

    /// The views of the graph, if the statement may use any.
    fn view_set(&self, graph: &Arc<Graph>) -> Option<Arc<dyn ViewSet>> {
        let (prepared, plan) = (self.prepared, &self.prepared.plan);
        let is_replayed = self.is_anew || self.options.answers.is_some();
        let is_order_stated =
            self.is_stated && (prepared.is_ordered || !prepared.follows_from_state);
        let is_eligible = plan.repeats != Repeats::Never
            && plan.policy.is_none()
            && !plan.is_secret
            && self.rules.allows(Rule::MaterializedView);
        if !is_eligible || is_replayed || is_order_stated {
            return None;
        }
        self.engine.views.read().as_ref()?.of(graph)
    }

    fn substitutes(
        &self,
        set: &Arc<dyn ViewSet>,
        read: &GraphRead,
    ) -> Result<Arc<[Substitute]>, QueryError> {
        let mut known = self.prepared.substitutes.0.lock();
        if let Some((planned_for, substitutes)) = &*known
            && std::ptr::addr_eq(planned_for.as_ptr(), Arc::as_ptr(set))
        {
            return Ok(Arc::clone(substitutes));
        }
        let told = Answers {
            disabled: self.prepared.rules.disabled.of_planner(),
            ..Answers::default()
        };
        let read = read.at_latest().unnoted();
        let substitutes =
            self.engine
                .request(&read, &self.prepared.text, &told, self.limits, |request| {
                    let rewrites = match request.statement()?.body {
                        StatementBody::Query(query) => set.rewrites(&query),
                        _ => Vec::new(),
                    };
                    let planned: Arc<[Substitute]> = rewrites
                        .into_iter()
                        .filter_map(|rewrite| self.plan_rewrite(request, rewrite))
                        .collect();
                    // A plan may be missing only because the statement was stopped.
                    self.limits.check().map(|()| planned)
                })?;
        *known = Some((Arc::downgrade(set), Arc::clone(&substitutes)));
        Ok(substitutes)
    }

    /// `None` if the binder refuses the rewritten query, as it does if a variable is missing from the view.
    fn plan_rewrite(&self, request: Request<'_>, rewrite: Rewrite) -> Option<Substitute> {
        let columns = || rewrite.columns.iter();
        let quoted = |name: &Arc<str>| {
            let name = Identifier::new(Arc::clone(name), Span::default());
            ast::Expression::new(ExpressionKind::Variable(name), Span::default()).to_string()
        };
        let yields = Vec::from_iter(columns().map(|(name, _)| quoted(name))).join(", ");
        let mode = if self.prepared.mode == Some(StatementMode::Profile) {
            "PROFILE "
        } else {
            ""
        };
        let text = format!(
            "{mode}CALL {VIEW_SCAN}() YIELD {yields} {}",
            rewrite.clauses
        );
        let mut procedures = request.procedures.clone();
        procedures.register(Procedure {
            name: VIEW_SCAN.to_owned(),
            description: rewrite.view.to_string(),
            parameters: Vec::new(),
            required: 0,
            results: columns()
                .map(|(name, ty)| (name.to_string(), ty.clone()))
                .collect(),
            needs: Needs::READ,
            body: Arc::new(|_, _, _| {
                Err(RuntimeError::argument("a view is scanned by the executor").into())
            }),
        });
        let request = Request {
            text: &text,
            procedures: &procedures,
            rewriters: &[],
            ..request
        };
        let mut prepared = Prepared::new(request, self.prepared.epoch).ok()?;
        prepared.applied.insert(Rule::MaterializedView);
        (prepared.slots.len() == self.prepared.slots.len()).then(|| Substitute {
            prepared: Arc::new(prepared),
            source: rewrite.source,
        })
    }
}
