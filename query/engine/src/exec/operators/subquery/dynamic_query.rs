//! Queries that a procedure is given as text: they run as a part of the query that calls it.

use retrograph_graph::ids::{ElementId, SystemTime};
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::{NodeRef, RelationshipRef, Value};
use retrograph_graph::{ElementState, GraphRead, Holding, Period, Transaction};

use crate::base::csv::JsonFile;
use crate::base::error::QueryError;
use crate::base::summary::Counters;
use crate::exec::batch::Batch;
use crate::exec::context::{Context, Limits};
use crate::exec::live_slots::Live;
use crate::exec::operators::write;
use crate::exec::pipeline::{Flow, run_nested, states_of};
use crate::functions::apoc::running::{May, Rows, Runner, Task};
use crate::functions::apoc::{files, written};
use crate::plan::{Plan, Slot};
use crate::rules::RuleSettings;

/// Plans such a query over the view that it is to read.
pub(crate) type Planner =
    fn(&Task<'_>, &GraphRead, &Limits, RuleSettings) -> Result<Plan, QueryError>;

/// The calling query, and the clause that calls.
pub(crate) struct Inner<'c, 'a>(pub(crate) &'c mut Context<'a>, pub(crate) u16);

impl Runner for Inner<'_, '_> {
    fn run(&mut self, task: &Task<'_>, rows: Rows<'_>) -> Result<(), QueryError> {
        let Self(context, _) = self;
        let plan = (context.planner)(task, context.read(), context.limits, context.rules.settings)?;
        if let Some(caller) = context.caller {
            plan.authorize(caller, false)?;
        }
        // Otherwise `apoc.periodic.iterate` would only count this among the errors of its batches.
        if plan.reads_csv && context.csv.is_none() {
            return Err(crate::base::csv::no_folder());
        }
        context.nests_deeply |= plan.nests_deeply;
        crate::exec::expressions::depth_limit::check_given(task.given, context)?;
        let names: Vec<_> = plan.columns.iter().map(|(name, _)| name.clone()).collect();
        let slots: Vec<Slot> = plan.columns.iter().map(|(_, slot)| *slot).collect();
        let mut states = states_of(&plan.pipeline, &Live::of(&slots));
        context.within(plan.width, |context| {
            // It sees what the rows before it wrote.
            let mut turns = context.begin_turns();
            if task.may == May::Write {
                context.next_turn(&mut turns);
            }
            let entry = Batch::unit();
            let run = run_nested(
                &plan.pipeline.steps,
                &mut states,
                context,
                entry,
                &mut |_, found: Batch| {
                    for row in 0..found.rows {
                        let values = slots.iter().map(|slot| found.column(*slot).get(row));
                        rows(&names, values.collect::<Vec<Value>>())?;
                    }
                    Ok(Flow::More)
                },
            );
            context.end_turns(&turns);
            run
        })
    }

    fn counters(&self) -> Counters {
        self.0.counters
    }

    fn read(&self) -> GraphRead {
        self.0.read().clone()
    }

    fn past(&self) -> Result<GraphRead, QueryError> {
        self.0.may_read_past()?;
        Ok(self.read())
    }

    fn open_json(&self, url: &str) -> Result<JsonFile, QueryError> {
        self.0.call(|functions| files::open(functions, url))
    }

    fn now_us(&self) -> i64 {
        self.0.call(|functions| (functions.now_us)())
    }

    fn put(
        &mut self,
        element: ElementId,
        before: Option<&ElementState>,
        after: Option<ElementState>,
    ) -> Result<(), QueryError> {
        let Self(context, clause) = self;
        context.tick(1)?;
        match (element, after) {
            (_, Some(after)) => write::restore(element, before, after, *clause, context)?,
            (ElementId::Node(node), None) => write::delete_node(node, false, *clause, context)?,
            (ElementId::Relationship(id), None) => {
                write::delete_relationship(id, *clause, context)?;
            }
        }
        context.charge_changes("Restore")
    }

    fn extend(
        &mut self,
        element: ElementId,
        [from, to]: [Option<SystemTime>; 2],
    ) -> Result<Vec<Period>, QueryError> {
        let Self(context, clause) = self;
        context.tick(1)?;
        let (transaction, writing) = context.writer(*clause)?;
        let added = transaction.extend(&writing, element, from, to)?;
        context.counters.properties_set += added.len() as u64;
        context.charge_changes("Extend")?;
        Ok(added)
    }

    fn writer(&self) -> Result<(&Transaction, Writing), QueryError> {
        self.0.writer(self.1)
    }

    fn count(&mut self, count: &dyn Fn(&mut Counters)) -> Result<(), QueryError> {
        count(&mut self.0.counters);
        self.0.tick(1)?;
        self.0.charge_changes("Refactor")
    }

    fn delete(&mut self, element: ElementId) -> Result<(), QueryError> {
        let Self(context, clause) = self;
        let (transaction, writing) = context.writer(*clause)?;
        match element {
            ElementId::Node(id) => {
                transaction.delete_node(writing, id)?;
                context.deleted_mut().nodes.insert(element);
            }
            ElementId::Relationship(id) => {
                let ends = transaction.read().ends(id)?;
                transaction.delete_relationship(writing, id)?;
                ends.into_iter()
                    .for_each(|ends| context.note_deleted(id, ends));
            }
        }
        self.count(&|counters| match element {
            ElementId::Node(_) => counters.nodes_deleted += 1,
            ElementId::Relationship(_) => counters.relationships_deleted += 1,
        })
    }

    fn elements(
        &self,
        value: &Value,
        are_relationships: bool,
    ) -> Result<Vec<ElementId>, QueryError> {
        let given = match value {
            Value::List(items) => items,
            one => std::slice::from_ref(one),
        };
        for item in given
            .iter()
            .filter(|item| matches!(item, Value::Node(_) | Value::Relationship(_)))
        {
            write::target(item, self.0)?;
        }
        self.0
            .call(|functions| written::elements(functions, value, are_relationships))
    }

    fn value_of(&self, element: ElementId) -> Value {
        let view = self.0.call(|functions| functions.number);
        match element {
            ElementId::Node(id) => Value::Node(NodeRef { id, view }),
            ElementId::Relationship(id) => Value::Relationship(RelationshipRef { id, view }),
        }
    }

    fn hold(&mut self, element: ElementId, times: &[Holding]) -> Result<(), QueryError> {
        let Self(context, clause) = self;
        context.tick(1)?;
        let (transaction, writing) = context.writer(*clause)?;
        transaction.hold(writing.sequence, element, times)?;
        match element {
            _ if !times.is_empty() => {}
            ElementId::Node(_) => context.counters.nodes_deleted += 1,
            ElementId::Relationship(_) => context.counters.relationships_deleted += 1,
        }
        context.charge_changes("Restore")
    }
}
