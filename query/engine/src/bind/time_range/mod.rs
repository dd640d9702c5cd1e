//! `FOR SYSTEM_TIME FROM … TO …`, `BETWEEN … AND …` and `ALL`, and the same of `FOR VALID_TIME`: queries over all states
//! of a stretch of time.
//!
//! The range is found out before the first clause. Each MATCH becomes one step that finds combinations of versions
//! which were in force together; the rows carry since when and until when, which the next MATCH narrows down. What
//! reads one state only (procedures, patterns within expressions) has no meaning there and is refused.

mod periods;
mod starts;

use retrograph_cypher::ast::{FunctionCall, Match};
use retrograph_cypher::{Detail, Diagnostic, Span};

use super::{Binder, Bound, Steps, Typed};
use crate::base::types::Type;
use crate::functions::internal;
use crate::optimize::query_graph::{Length, PatternNode, PatternRelationship, QueryGraph};
use crate::plan::corrected::Corrected;
use crate::plan::slots::{Earlier, SlotSet, expression_reads};
use crate::plan::time_range::{
    Axis, Find, Leg, MatchVersions, VersionRange, VersionsNode, VersionsWalk,
};
use crate::plan::{Expression, Operator, Slot};

/// The range of versions that the clauses of a query read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Range {
    /// Of which time.
    axis: Axis,
    /// The first version and the last.
    ends: [Slot; 2],
    /// Since when and until when the rows hold.
    rows: Period,
    /// Whether a MATCH of the innermost subquery has narrowed the periods by which its rows differ.
    is_narrowed: bool,
    /// Whether the statement changes what it finds, for the period of each row.
    pub(super) writes: bool,
}

/// What is known of when the rows hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Period {
    /// No MATCH has been yet.
    Any,
    Known([Slot; 2]),
    /// They were grouped, so that one row may be of many times.
    Lost,
}

impl Binder<'_> {
    /// Begins to read all versions between two instants, or all there are.
    pub(super) fn begin_range(
        &mut self,
        axis: Axis,
        bounds: Option<[Expression; 2]>,
        has_last: bool,
        span: Span,
        steps: &mut Steps,
    ) {
        self.corrected.insert(Corrected::SeveralTimes);
        let ends = [self.slot(" first version"), self.slot(" last version")];
        let range = VersionRange {
            axis,
            bounds,
            has_last,
            span,
            ends,
        };
        steps.push(Operator::VersionRange(Box::new(range)), self.clause);
        self.range = Some(Range {
            axis,
            ends,
            rows: Period::Any,
            is_narrowed: false,
            writes: false,
        });
    }

    /// Refuses what reads one state of the graph in a query over many.
    pub(super) fn refuse_in_range(&self, span: Span, what: &str) -> Bound<()> {
        if self.range.is_none() {
            return Ok(());
        }
        let message = format!("{what} reads one state, and this query reads many");
        Err(
            Diagnostic::error(Detail::InvalidTimeClause, span, message).help(
                "give it a state of its own in CALL { AS OF … }, or match its parts in the query",
            ),
        )
    }

    /// `system_from()` and `system_to()`, or `valid_from()` and `valid_to()`, without an argument: since when and until
    /// when the row holds.
    pub(super) fn period_function(&self, call: &FunctionCall, name: &str) -> Bound<Option<Typed>> {
        let Some(Range { axis, rows, .. }) = self.range else {
            return Ok(None);
        };
        let (names, time_of) = match axis {
            Axis::System => (["system_from", "system_to"], &internal::VERSION_TIME),
            Axis::Valid => (["valid_from", "valid_to"], &internal::VALID_TIME),
        };
        let place = names
            .iter()
            .position(|known| name.eq_ignore_ascii_case(known));
        match (place.filter(|_| call.arguments.is_empty()), rows) {
            (Some(place), Period::Known(period)) => {
                let time = Expression::Call(time_of, vec![Expression::Slot(period[place])]);
                Ok(Some(Typed::new(time, Type::DateTime)))
            }
            (Some(_), Period::Lost) => Err(Diagnostic::error(
                Detail::InvalidTimeClause,
                call.name.span,
                "the rows before were grouped, so they hold at no one time",
            )
            .help("call it before DISTINCT, UNION and aggregates, and pass its value on")),
            _ => Ok(None),
        }
    }

    /// From when to when a write holds: the period of its row, cut to the range.
    pub(super) fn portion_bounds(&self, span: Span) -> Bound<[Expression; 2]> {
        let Some(Range {
            rows: Period::Known(period),
            ends,
            ..
        }) = self.range
        else {
            let error = Diagnostic::error(
                Detail::InvalidTimeClause,
                span,
                "these rows hold at no one time",
            );
            return Err(error.help("write after a MATCH, and before DISTINCT and aggregates"));
        };
        let bound = |function, at: usize| {
            Expression::Call(
                function,
                vec![Expression::Slot(period[at]), Expression::Slot(ends[at])],
            )
        };
        Ok([
            bound(&*internal::PORTION_FROM, 0),
            bound(&*internal::PORTION_TO, 1),
        ])
    }

    /// A MATCH in a query over a range of versions.
    pub(super) fn match_versions(
        &mut self,
        clause: &Match,
        graph: QueryGraph,
        earlier: Earlier,
        range: Range,
        steps: &mut Steps,
    ) -> Bound<()> {
        let before = match range.rows {
            Period::Any => None,
            Period::Known(period) => Some(period),
            Period::Lost => {
                return Err(Diagnostic::error(
                    Detail::InvalidTimeClause,
                    clause.span,
                    "the rows before were grouped, so they hold at no one time",
                )
                .help("match everything before DISTINCT and aggregates"));
            }
        };
        check_lengths(&graph, clause.span)?;
        let introduced = graph.introduces(earlier);
        let period = [self.slot(" since"), self.slot(" until")];
        let (legs, tests) = Order::new(self, &graph, &graph.arguments(earlier)).legs();
        let rows = self.cheapest(&graph, earlier, steps.rows).rows;
        let paths = graph.paths.iter();
        let pattern = MatchVersions {
            axis: range.axis,
            ends: range.ends,
            before,
            period,
            legs,
            paths: paths
                .map(|path| (path.slot, Expression::Path(path.parts.clone())))
                .collect(),
            tests,
            is_repeatable: graph.is_repeatable,
            is_own: range.writes,
            optional: clause.optional.then_some(introduced),
        };
        steps.rows = match clause.optional {
            true => rows.max(steps.rows),
            false => rows,
        };
        steps.push(Operator::MatchVersions(Box::new(pattern)), self.clause);
        self.range = Some(Range {
            rows: Period::Known(period),
            is_narrowed: true,
            ..range
        });
        Ok(())
    }
}

/// Refuses searches for paths, which mean something in one state only.
fn check_lengths(graph: &QueryGraph, span: Span) -> Bound<()> {
    let is_served = |part: &PatternRelationship| match part.length {
        Length::One => true,
        Length::Variable { .. } => !part.is_bound,
        Length::Shortest { .. } | Length::Program => false,
    };
    if graph.relationships.iter().all(is_served) {
        return Ok(());
    }
    Err(Diagnostic::error(
        Detail::InvalidTimeClause,
        span,
        "a search for paths reads one state, and this query reads many",
    )
    .help("search in CALL { AS OF … }"))
}

/// Decides in which order the parts of a pattern are found, and when each condition is tested.
struct Order<'g, 'b, 'a> {
    binder: &'b Binder<'a>,
    graph: &'g QueryGraph,
    /// What is known by now.
    known: SlotSet,
    /// The slots before the MATCH.
    bound: &'g SlotSet,
    /// What the query can tell the versions of apart.
    seen: SlotSet,
    /// Which predicates wait.
    waiting: Vec<bool>,
    /// Which relationships have been found.
    found: Vec<bool>,
}

impl<'g, 'b, 'a> Order<'g, 'b, 'a> {
    fn new(binder: &'b Binder<'a>, graph: &'g QueryGraph, bound: &'g SlotSet) -> Self {
        let mut seen: SlotSet = binder.scope.slots().collect();
        for predicate in &graph.predicates {
            seen.extend(&predicate.reads);
        }
        for path in &graph.paths {
            seen.extend(expression_reads(&Expression::Path(path.parts.clone())));
        }
        for part in &graph.relationships {
            if part.each.iter().any(|each| each.is_node) {
                seen.extend([part.left, part.right]);
            }
        }
        Self {
            binder,
            graph,
            known: bound.clone(),
            bound,
            seen,
            waiting: vec![true; graph.predicates.len()],
            found: vec![false; graph.relationships.len()],
        }
    }

    /// The parts in order, and what is left to be tested when the paths are there.
    fn legs(mut self) -> (Vec<Leg>, Vec<Expression>) {
        let mut legs = Vec::new();
        let mut reached = SlotSet::new();
        while !(self.binder.is_stopped)()
            && let Some(find) = self.next(&mut reached)
        {
            let tests = self.ready();
            legs.push(Leg { find, tests });
        }
        let left = self.graph.predicates.iter().zip(&self.waiting);
        let left = left.filter(|(_, waits)| **waits);
        let tests = left
            .map(|(predicate, _)| predicate.expression.clone())
            .collect();
        (legs, tests)
    }

    fn next(&mut self, reached: &mut SlotSet) -> Option<Find> {
        let graph = self.graph;
        let is_left = |node: &&PatternNode| !reached.contains(&node.slot);
        if let Some(node) = graph
            .nodes
            .iter()
            .filter(is_left)
            .find(|node| self.bound.contains(&node.slot))
        {
            reached.insert(node.slot);
            return Some(Find::Known(self.node(node.slot)));
        }
        let mut parts = graph.relationships.iter().enumerate();
        let next = parts.find(|(place, part)| {
            !self.found[*place] && (reached.contains(&part.left) || reached.contains(&part.right))
        });
        if let Some((place, part)) = next {
            self.found[place] = true;
            return Some(Find::Walk(Box::new(self.walk(part, reached))));
        }
        let starts = graph
            .nodes
            .iter()
            .filter(is_left)
            .take_while(|_| !(self.binder.is_stopped)());
        let (start, (_, sought)) = starts
            .map(|node| (node, self.start(node)))
            .min_by_key(|(_, (cost, _))| *cost)?;
        reached.insert(start.slot);
        self.known.insert(start.slot);
        Some(Find::Node(self.node(start.slot), sought))
    }

    fn node(&self, slot: Slot) -> VersionsNode {
        let node = self.graph.nodes.iter().find(|node| node.slot == slot);
        VersionsNode {
            slot,
            labels: node.map_or_else(Vec::new, |node| node.labels.clone()),
            is_seen: self.seen.contains(&slot),
        }
    }

    fn walk(&mut self, part: &PatternRelationship, reached: &mut SlotSet) -> VersionsWalk {
        let is_reversed = !reached.contains(&part.left);
        let (from, to) = match is_reversed {
            true => (part.right, part.left),
            false => (part.left, part.right),
        };
        let into = !reached.insert(to);
        self.known.extend([part.slot, to]);
        let direction = match is_reversed {
            true => part
                .direction
                .map(retrograph_graph::ids::Direction::reverse),
            false => part.direction,
        };
        VersionsWalk {
            slot: part.slot,
            is_known: part.is_bound,
            is_seen: self.seen.contains(&part.slot) || part.each.iter().any(|each| !each.is_node),
            from,
            to: self.node(to),
            into,
            direction,
            types: part.types.clone(),
            length: match part.length {
                Length::Variable { min, max } => Some((min, max)),
                _ => None,
            },
            is_reversed,
            each: part.each.clone(),
            passes_seen: self.graph.paths_of(part.slot).next().is_some()
                || part.each.iter().any(|each| each.is_node),
        }
    }

    /// The predicates that can be tested now. One that may raise an error waits for those before it, and one that draws for the whole match.
    fn ready(&mut self) -> Vec<Expression> {
        let mut tests = Vec::new();
        let mut is_guarded = false;
        for (predicate, waits) in self.graph.predicates.iter().zip(&mut self.waiting) {
            if !*waits || predicate.draws {
                continue;
            }
            let is_ready = predicate.reads.is_subset(&self.known)
                && !(is_guarded && predicate.may_raise && predicate.in_where);
            if is_ready {
                *waits = false;
                tests.push(predicate.expression.clone());
            } else {
                is_guarded |= predicate.in_where;
            }
        }
        tests
    }
}
