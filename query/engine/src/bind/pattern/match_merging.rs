//! MATCH clauses that follow one another: `MATCH (m:Movie) MATCH (m)<-[:ACTED_IN]-(:Actor {id: $id})` begins at the actor.
//!
//! Each clause is planned as it stands, and then together with those before it. The one pattern replaces the steps of the clauses if it
//! is cheaper. A plan for a trial of another order of one clause keeps them apart.

use crate::bind::{Binder, Steps};
use crate::optimize::cost::DEPTH_ESTIMATED_MAX;
use crate::optimize::join_order;
use crate::optimize::join_order::Solution;
use crate::optimize::query_graph::{Length, QueryGraph};
use crate::plan::Operator;
use crate::plan::purity::is_movable_test;
use crate::plan::slots::Earlier;
use crate::rules::{Edition, Rule};

/// Planning takes time by the fourth power of the nodes, and comes again for each clause.
const NODES_MAX: usize = 16;
const CLAUSES_MAX: usize = 16;

/// The limits before [`Edition::Clauses`], which counted a node of the next clause again.
const EARLIER_NODES_MAX: usize = 10;
const EARLIER_CLAUSES_MAX: usize = 8;

/// By how much the one pattern has to beat clauses that scan nothing. People choose the order of those, and estimates know no hubs.
const GAIN_MIN: f64 = 2.0;

/// The last clauses that may be taken as one.
#[derive(Debug)]
pub(crate) struct Consecutive {
    graph: QueryGraph,
    /// Before the first: the slots, the rows, the steps, and the patterns with several orders.
    earlier: Earlier,
    rows: f64,
    first_step: usize,
    first_pattern: u32,
    /// Their steps: where they end, what they cost, and how many scan.
    end: usize,
    cost: f64,
    scans: usize,
    /// The number that the clauses have as one pattern, if that has several orders.
    number: Option<u32>,
}

impl Binder<'_> {
    /// Adds the steps of a MATCH that is not optional.
    pub(crate) fn push_match(&self, mut graph: QueryGraph, earlier: Earlier, steps: &mut Steps) {
        let clauses = steps.take_matches(steps.steps.len(), &graph, self.rules.edition);
        let mut clauses = clauses.unwrap_or_else(|| {
            Box::new(Consecutive {
                graph: QueryGraph::default(),
                earlier,
                rows: steps.rows,
                first_step: steps.steps.len(),
                first_pattern: self.patterns.get(),
                cost: 0.0,
                scans: 0,
                end: 0,
                number: None,
            })
        });
        if self.rules.edition >= Edition::Clauses {
            graph.earlier_nodes.clone_from(&clauses.graph.nodes);
        }
        clauses.push(self.solve(&graph, earlier, steps.rows), steps);
        self.join(clauses, graph, earlier, steps);
    }

    /// Takes the last step as one more clause, if it is a filter right behind them.
    pub(crate) fn join_filter(&self, steps: &mut Steps) {
        let mut graph = QueryGraph::default();
        if let [before @ .., last] = &steps.steps[..]
            && let Operator::Filter(test) = &last.operator
            && steps
                .matches
                .as_ref()
                .is_some_and(|it| it.end == before.len())
        {
            graph.demand(test.clone(), true);
            if let Some(clauses) = steps.take_matches(before.len(), &graph, self.rules.edition) {
                self.join(clauses, graph, self.earlier_slots(), steps);
            }
        }
    }

    /// Takes a clause whose steps have been added among those before it.
    fn join(
        &self,
        mut clauses: Box<Consecutive>,
        graph: QueryGraph,
        earlier: Earlier,
        steps: &mut Steps,
    ) {
        if !self.may_join(&graph) {
            return;
        }
        let is_connected = graph.arguments(earlier).last() >= Some(&clauses.earlier.end);
        clauses.graph.append(graph);
        if is_connected && let Some(joined) = self.joined(&mut clauses, steps.rows) {
            steps.steps.truncate(clauses.first_step);
            (clauses.cost, clauses.scans) = (0.0, 0);
            self.rules.note(Rule::MatchMerging);
            clauses.push(self.adopt(joined), steps);
        }
        clauses.end = steps.steps.len();
        steps.matches = Some(clauses);
    }

    /// Whether a clause can be estimated, and finds the same and raises no other errors whenever its parts are looked at.
    fn may_join(&self, graph: &QueryGraph) -> bool {
        let (mut parts, mut predicates) = (graph.relationships.iter(), graph.predicates.iter());
        self.rules.allows(Rule::JoinOrder)
            && self.rules.allows(Rule::MatchMerging)
            && !graph.is_repeatable
            && graph.drawn.is_empty()
            && parts.all(|part| {
                matches!(
                    part.length,
                    Length::One
                        | Length::Variable {
                            max: Some(..=DEPTH_ESTIMATED_MAX),
                            ..
                        }
                ) && !part.is_bound
                    && part.each.iter().all(|each| is_movable_test(&each.test))
            })
            && predicates.all(|predicate| join_order::is_plain(&predicate.expression))
    }

    /// The steps of all as one pattern, if they are better than those that leave so many rows.
    fn joined(&self, clauses: &mut Consecutive, rows: f64) -> Option<Solution> {
        let mut tried = self.schema.alternative().into_iter();
        let numbers = clauses.first_pattern..self.patterns.get();
        if tried.any(|tried| numbers.contains(&tried.pattern)) {
            return None;
        }
        let apart = clauses.cost + rows;
        let beats = |joined: &Solution, gain: f64| gain * (joined.cost + joined.rows) < apart;
        if self.rules.edition < Edition::Clauses {
            let joined = (clauses.scans > 0)
                .then(|| self.cheapest(&clauses.graph, clauses.earlier, clauses.rows))?;
            return (beats(&joined, GAIN_MIN) && joined.scans() < clauses.scans).then_some(joined);
        }
        let joined = self.ordered(&clauses.graph, clauses.earlier, clauses.rows);
        if let Some(shorter) = std::mem::replace(&mut clauses.number, joined.number) {
            self.forget_orders(shorter);
        }
        let gain = if clauses.scans == 0 { GAIN_MIN } else { 1.0 };
        (joined.is_tried || beats(&joined.solution, gain)).then_some(joined.solution)
    }
}

impl Steps {
    /// Takes out the clauses, if their steps end at a place and they have room for one more.
    fn take_matches(
        &mut self,
        end: usize,
        next: &QueryGraph,
        edition: Edition,
    ) -> Option<Box<Consecutive>> {
        let has_room = |QueryGraph { clauses, nodes, .. }: &QueryGraph| {
            if edition < Edition::Clauses {
                return clauses.len() < EARLIER_CLAUSES_MAX
                    && nodes.len() + next.nodes.len() <= EARLIER_NODES_MAX;
            }
            let new = next
                .nodes
                .iter()
                .filter(|new| nodes.iter().all(|node| node.slot != new.slot));
            clauses.len() < CLAUSES_MAX && nodes.len() + new.count() <= NODES_MAX
        };
        self.matches
            .take()
            .filter(|clauses| clauses.end == end && has_room(&clauses.graph))
    }
}

impl Consecutive {
    fn push(&mut self, solution: Solution, steps: &mut Steps) {
        self.cost += solution.cost;
        self.scans += solution.scans();
        steps.steps.extend(solution.steps);
        steps.rows = solution.rows;
    }
}
