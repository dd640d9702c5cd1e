//! Decides in which order to look for the parts of a query graph.
//!
//! A first order is greedy, with a look ahead: wherever a part of the pattern is not connected to what is bound, every
//! way to begin is played through to the end of that part, and the one that touches the fewest rows
//! wins; from a bound element, the walk that makes the fewest rows comes next. Then [`enumeration`] looks for a cheaper one.
//! [`alternatives`] lists other orders, which are tried when a query runs long. Where [`or_expansion`] of an OR have starts of their own,
//! each gets an order.
//!
//! Every predicate is placed as soon as its variables are bound, except that one that may raise an error waits for those
//! that stand before it in WHERE and for those of the pattern that read the same variables.

use retrograph_graph::ids::Direction;

use super::cost;
use super::index_selection::{Access, Candidates};
use super::path::shortest_predicates;
use super::query_graph::{Length, PatternRelationship, QueryGraph};
use crate::base::planner_statistics::Opening;
use crate::plan::expression::{Expression, LabelToken, LoopId, Slot};
use crate::plan::operator::{Operator, Pipeline, Step, Walk};
use crate::plan::schema::Schema;
use crate::plan::slots::{SlotSet, expression_reads};
use crate::rules::{Edition, Rule, RuleSet, Rules};

mod alternatives;
mod enumeration;
mod expand_cost;
mod large_patterns;
mod node_access;
mod or_expansion;
mod relationship_access;
mod semi_join;
pub(crate) mod start_point;

pub use self::alternatives::{OtherOrder, has_other_orders};
use self::relationship_access::RelationshipSeek;
pub use self::semi_join::is_plain;

/// Rows carry an end of no more than so many relationships, so that a walk can tell that it will not come to them.
const REPEATS_MAX: usize = 4;

/// What it costs to run a pipeline within a step for one row.
const RUN_COST: f64 = 10.0;

/// The steps that find a query graph, and the rows they are estimated to leave.
#[derive(Debug)]
pub struct Solution {
    /// The steps.
    pub steps: Vec<Step>,
    /// The rows.
    pub rows: f64,
    /// What the steps cost, in rows walked.
    pub cost: f64,
    /// The rules that have shaped the steps.
    pub rules: RuleSet,
}

impl Solution {
    /// How many of its steps are scans.
    pub fn scans(&self) -> usize {
        self.steps.iter().filter(|step| is_scan(step)).count()
    }
}

const fn is_scan(step: &Step) -> bool {
    matches!(
        step.operator,
        Operator::ScanNodes { .. }
            | Operator::ScanLabels { .. }
            | Operator::ScanRelationships { .. }
    )
}

/// Where and from what a query graph is solved.
#[derive(Clone, Copy)]
pub struct Setting<'a> {
    /// Names and counts.
    pub schema: &'a dyn Schema,
    /// The clause that the steps belong to.
    pub clause: u16,
    /// The rows that come in.
    pub rows: f64,
    /// Which rules may be used.
    pub rules: &'a Rules,
    /// Whether nobody waits for the plan any more. It is then left unfinished.
    pub is_stopped: &'a dyn Fn() -> bool,
}

impl Setting<'_> {
    /// Whether join orders are weighed, and a rule that is a part of that may be used.
    pub fn weighs(&self, rule: Rule) -> bool {
        self.rules.allows(Rule::JoinOrder) && self.rules.allows(rule)
    }
}

/// Plans a query graph, given the slots that have values: in the order with an opening, or else in the cheapest.
pub fn solve(
    graph: &QueryGraph,
    bound: &SlotSet,
    setting: Setting<'_>,
    opening: Option<Opening>,
) -> Solution {
    let mut solver = Solver::new(graph, bound, setting);
    match opening {
        Some(opening) => solver.run_from(&opening),
        None => {
            let planned = enumeration::cheapest(solver.clone());
            if let Some(union) = solver.by_arms(planned.total()) {
                return union;
            }
            solver = planned;
        }
    }
    Solution {
        steps: solver.steps,
        rows: solver.rows,
        cost: solver.cost,
        rules: solver.applied,
    }
}

/// The orders of a query graph beside the cheapest.
pub fn other_orders(graph: &QueryGraph, bound: &SlotSet, setting: Setting<'_>) -> Vec<OtherOrder> {
    let start = Solver::new(graph, bound, setting);
    start.clone().other_orders(&enumeration::cheapest(start))
}

#[derive(Clone)]
struct Solver<'a> {
    graph: &'a QueryGraph,
    setting: Setting<'a>,
    bound: SlotSet,
    found: Vec<bool>,
    placed: Vec<bool>,
    projected: Vec<bool>,
    rows: f64,
    cost: f64,
    steps: Vec<Step>,
    /// The node or relationship of each move so far.
    order: Vec<Slot>,
    /// Those of the bound elements that come in the order of their ids, so that their properties lie side by side.
    ordered: SlotSet,
    /// Whether shortest paths wait for what conditions on them read.
    is_patient: bool,
    /// Whether a node was sought by a list of unknown length.
    has_sought_list: bool,
    /// Whether any node that can be sought is taken to be a hub: it is sought only to be connected, and then is not walked to.
    avoids_hubs: bool,
    /// The rules that have shaped the steps so far.
    applied: RuleSet,
}

/// What to do next.
#[derive(Clone)]
enum Move {
    /// Find a node by scan or seek: its place in the graph.
    Find(usize, Box<Access>),
    /// Scan relationships, or seek them.
    Scan(usize, Option<RelationshipSeek>),
    /// Walk a relationship; from its right end if `backwards`.
    Walk { place: usize, backwards: bool },
}

impl<'a> Solver<'a> {
    fn new(graph: &'a QueryGraph, bound: &SlotSet, setting: Setting<'a>) -> Self {
        let mut solver = Self {
            graph,
            setting,
            bound: bound.clone(),
            found: vec![false; graph.relationships.len()],
            placed: vec![false; graph.predicates.len()],
            projected: vec![false; graph.paths.len()],
            rows: setting.rows,
            cost: 0.0,
            steps: Vec::new(),
            order: Vec::new(),
            ordered: SlotSet::new(),
            is_patient: true,
            has_sought_list: false,
            avoids_hubs: false,
            applied: RuleSet::default(),
        };
        if !graph.drawn.is_empty() {
            solver
                .bound
                .extend(graph.drawn.iter().map(|(slot, _)| *slot));
            solver.push(Operator::Project(graph.drawn.clone()));
        }
        solver.check_bound_nodes();
        if graph.is_merged && setting.weighs(Rule::JoinOrder) {
            solver.find_unique_neighbours();
        }
        solver
    }

    fn push(&mut self, operator: Operator) {
        // Behind an estimate of no rows every step would be free, however wrong it is.
        self.rows = self.rows.max(1.0);
        let clause = self.setting.clause;
        self.steps.push(Step {
            operator,
            clause,
            id: 0,
            rows_estimated: self.rows,
        });
    }

    /// Its steps, to be run within another.
    fn into_pipeline(mut self) -> Pipeline {
        self.rows = self.setting.rows;
        self.push(Operator::Argument);
        self.steps.rotate_right(1);
        Pipeline { steps: self.steps }
    }

    fn is_bound(&self, slot: Slot) -> bool {
        self.bound.contains(&slot)
    }

    /// Nodes bound before this MATCH may lack a label, or be null.
    fn check_bound_nodes(&mut self) {
        for node in &self.graph.nodes {
            if !self.is_bound(node.slot) {
                continue;
            }
            let is_walked = self
                .graph
                .relationships
                .iter()
                .any(|part| part.left == node.slot || part.right == node.slot);
            if !node.labels.is_empty() {
                let rows = self.rows;
                self.demand_labels(node.slot, node.labels.clone(), None);
                // A later clause usually repeats the labels that the node is known to have.
                if self.setting.schema.edition() >= Edition::Clauses {
                    self.rows = rows;
                    if let Some(filter) = self.steps.last_mut() {
                        filter.rows_estimated = rows;
                    }
                }
            } else if !is_walked {
                self.push(Operator::Filter(Expression::IsNotNull(Box::new(
                    Expression::Slot(node.slot),
                ))));
            }
        }
    }

    /// Seeks the neighbours of bound nodes that a constraint tells apart. Each row of a MERGE may give a bound node one more
    /// relationship, so no estimate says what a walk from there costs.
    fn find_unique_neighbours(&mut self) {
        for (place, node) in self.graph.nodes.iter().enumerate() {
            let parts = self.graph.relationships.iter();
            let mut ends =
                parts.flat_map(|part| [(part.left, part.right), (part.right, part.left)]);
            if !self.is_bound(node.slot)
                && ends.any(|(near, far)| self.is_bound(near) && far == node.slot)
            {
                let access = self.access(node);
                if access.is_unique {
                    self.find(place, access);
                }
            }
        }
    }

    /// Tests labels of a node; `via` is the part of the pattern by which it was reached.
    fn demand_labels(
        &mut self,
        slot: Slot,
        labels: Vec<LabelToken>,
        via: Option<&PatternRelationship>,
    ) {
        if labels.is_empty() {
            return;
        }
        for label in &labels {
            self.cost += self.rows * cost::TEST_COST;
            self.rows *= match via {
                Some(part) => self.label_keeps(part, slot, label),
                None => cost::label_keeps(self.setting.schema, label),
            };
        }
        let node = Box::new(Expression::Slot(slot));
        self.push(Operator::Filter(Expression::HasLabels(node, labels)));
    }

    /// Finds everything.
    fn run(&mut self) {
        let mut ranked = self.ranked_starts().into_iter();
        loop {
            if (self.setting.is_stopped)() {
                return;
            }
            self.place_predicates();
            if let Some(next) = self.best_walk() {
                self.make(next);
                continue;
            }
            let next = ranked.find_map(|start| self.renewed(start));
            match next.or_else(|| self.best_start(self.starts())) {
                Some(start) => self.make(start),
                // Conditions that wait for one another are judged afterwards.
                None if self.is_patient && self.found.contains(&false) => self.is_patient = false,
                None => break,
            }
        }
        self.project_paths(|_| true);
        self.place_predicates();
        debug_assert!(
            self.placed.iter().all(|placed| *placed) || (self.setting.is_stopped)(),
            "a predicate has no place"
        );
    }

    /// Places every predicate whose time has come.
    fn place_predicates(&mut self) {
        let graph = self.graph;
        loop {
            let ready = (0..graph.predicates.len()).find(|place| self.is_ready(*place));
            if let Some(place) = ready {
                self.place_predicate(place);
                continue;
            }
            // A path is built before its end only if a predicate waits for it.
            let waiting: SlotSet = graph
                .predicates
                .iter()
                .zip(&self.placed)
                .filter(|(_, placed)| !**placed)
                .flat_map(|(predicate, _)| predicate.reads.iter().copied())
                .collect();
            if !self.project_paths(|slot| waiting.contains(&slot)) {
                return;
            }
        }
    }

    fn place_predicate(&mut self, place: usize) {
        let predicate = &self.graph.predicates[place].expression;
        self.placed[place] = true;
        self.cost += self.rows * cost::reads(predicate, &self.ordered);
        self.rows *= cost::keeps(predicate);
        self.push(Operator::Filter(predicate.clone()));
    }

    fn is_ready(&self, place: usize) -> bool {
        let predicate = &self.graph.predicates[place];
        if self.placed[place] || !predicate.reads.is_subset(&self.bound) {
            return false;
        }
        let is_whole = || {
            !self.found.contains(&false)
                && self.graph.nodes.iter().all(|node| self.is_bound(node.slot))
        };
        if predicate.draws && !is_whole() {
            return false;
        }
        !predicate.may_raise
            || self.graph.predicates[..place]
                .iter()
                .zip(&self.placed)
                .all(|(earlier, placed)| {
                    let is_guard = (earlier.in_where && predicate.in_where)
                        || !earlier.reads.is_disjoint(&predicate.reads);
                    *placed || earlier.draws || !is_guard
                })
    }

    /// Builds the paths that are wanted and complete; whether there was any.
    fn project_paths(&mut self, wanted: impl Fn(Slot) -> bool) -> bool {
        let mut items = Vec::new();
        for (place, path) in self.graph.paths.iter().enumerate() {
            if self.projected[place] || !wanted(path.slot) {
                continue;
            }
            let expression = Expression::Path(path.parts.clone());
            if expression_reads(&expression).is_subset(&self.bound) {
                self.projected[place] = true;
                items.push((path.slot, expression));
            }
        }
        if items.is_empty() {
            return false;
        }
        self.bound.extend(items.iter().map(|(slot, _)| *slot));
        self.push(Operator::Project(items));
        true
    }

    fn candidates(&self) -> Candidates<'_> {
        Candidates {
            predicates: &self.graph.predicates,
            placed: &self.placed,
            bound: &self.bound,
        }
    }

    /// The cheapest way on from what is bound.
    fn best_walk(&self) -> Option<Move> {
        let ways = self.ways_on().into_iter();
        let best = ways.reduce(|best, way| if way.0 < best.0 { way } else { best });
        best.map(|(_, next)| next)
    }

    /// All ways on from what is bound, each with what it costs.
    fn ways_on(&self) -> Vec<(f64, Move)> {
        let mut ways = Vec::new();
        let mut offer = |cost: f64, next: Move| ways.push((cost, next));
        let mut ends = SlotSet::new();
        for (place, part) in self.graph.relationships.iter().enumerate() {
            if self.found[place] {
                continue;
            }
            let (left, right) = (self.is_bound(part.left), self.is_bound(part.right));
            if let Some(program) = &part.program
                && !program.needs().is_subset(&self.bound)
            {
                continue;
            }
            if !part
                .each
                .iter()
                .all(|each| each.needs().is_subset(&self.bound))
            {
                continue;
            }
            let walk = |backwards| Move::Walk { place, backwards };
            if part.is_bound {
                // A bound list can only be followed from its beginning.
                if part.length == Length::One || left {
                    offer(0.0, walk(false));
                }
                continue;
            }
            if matches!(part.length, Length::Shortest { .. }) {
                if left && right && !(self.is_patient && self.awaits_others(part)) {
                    offer(self.rows * 100.0, walk(false));
                }
                continue;
            }
            match (left, right) {
                (true, true) => offer(self.rows, walk(self.is_searched_backwards(part))),
                (true, false) => offer(self.walk_cost(part, part.right), walk(false)),
                (false, true) => offer(self.walk_cost(part, part.left), walk(true)),
                (false, false) => continue,
            }
            ends.extend([part.left, part.right]);
        }
        if ends.is_empty() {
            return ways;
        }
        // A seek for the far end of a walk can be cheaper than walking there.
        let only_ends = self.is_large() || self.avoids_hubs;
        for (place, node) in self.graph.nodes.iter().enumerate() {
            if only_ends && !ends.contains(&node.slot) || self.is_bound(node.slot) {
                continue;
            }
            let access = self.access(node);
            if access.is_seek
                && self.setting.weighs(Rule::JoinOrder)
                && !self.pairs_lists(node.slot, &access)
            {
                let connecting = self.connecting(node.slot);
                let cost = match self.avoids_hubs && access.is_unique && connecting <= 1.0 {
                    true => 0.0,
                    false => self.rows * (1.0 + access.rows * (1.0 + connecting)),
                };
                offer(cost, Move::Find(place, Box::new(access)));
            }
        }
        ways
    }

    /// The open predicates that read some of these variables.
    fn open_on<'s>(&'s self, own: &'s SlotSet) -> impl Iterator<Item = usize> + 's {
        let open = self.graph.predicates.iter().zip(&self.placed).enumerate();
        open.filter(|(_, (predicate, placed))| !**placed && !predicate.reads.is_disjoint(own))
            .map(|(place, _)| place)
    }

    /// Whether conditions on a shortest path read something that is still to be found. What reads two such paths
    /// is judged with the later one.
    fn awaits_others(&self, part: &PatternRelationship) -> bool {
        let own = shortest_predicates::variables(self.graph, part);
        let parts = self.graph.relationships.iter().zip(&self.found);
        let later: SlotSet = parts
            .filter(|(other, found)| {
                let is_shortest = matches!(other.length, Length::Shortest { .. });
                is_shortest && !**found && other.slot != part.slot
            })
            .flat_map(|(other, _)| shortest_predicates::variables(self.graph, other))
            .collect();
        self.open_on(&own).any(|place| {
            let reads = &self.graph.predicates[place].reads;
            let mut others = reads.difference(&own);
            reads.is_disjoint(&later) && others.any(|slot| !self.is_bound(*slot))
        })
    }

    /// Places the predicates that only a whole shortest path can tell, which its search judges.
    fn take_whole(&mut self, part: &PatternRelationship) -> Vec<Expression> {
        let own = shortest_predicates::variables(self.graph, part);
        let ready = self.open_on(&own).filter(|place| {
            let mut others = self.graph.predicates[*place].reads.difference(&own);
            others.all(|slot| self.is_bound(*slot))
        });
        let ready: Vec<usize> = ready.collect();
        let mut tests = Vec::with_capacity(ready.len());
        for place in ready {
            let test = &self.graph.predicates[place].expression;
            self.placed[place] = true;
            self.rows *= cost::keeps(test);
            tests.push(test.clone());
        }
        tests
    }

    /// All ways to begin a part of the pattern that is not connected to what is bound.
    fn starts(&self) -> Vec<Move> {
        let mut starts = Vec::new();
        for (place, node) in self.graph.nodes.iter().enumerate() {
            if !self.is_bound(node.slot) && !(self.setting.is_stopped)() {
                let access = self.start(node);
                starts.push(Move::Find(place, Box::new(access)));
            }
        }
        for (place, part) in self.graph.relationships.iter().enumerate() {
            let is_free = !self.found[place] && !part.is_bound && part.length == Length::One;
            let are_ends_free =
                part.left != part.right && !self.is_bound(part.left) && !self.is_bound(part.right);
            if is_free && are_ends_free {
                let rows = self.relationship_rows(part).map(Box::new);
                let rows = rows.map(RelationshipSeek::Rows);
                let ids = self.relationship_ids(part.slot).map(Box::new);
                let ids = ids.map(RelationshipSeek::Ids);
                let is_scan = ids.is_none();
                let seeks = rows.into_iter().chain(ids);
                starts.extend(seeks.map(|seek| Move::Scan(place, Some(seek))));
                if is_scan {
                    starts.push(Move::Scan(place, None));
                }
            }
        }
        starts
    }

    /// Plays each start through to where walking from it ends and takes the cheapest.
    fn best_start(&self, starts: Vec<Move>) -> Option<Move> {
        if starts.len() < 2 || !self.setting.weighs(Rule::JoinOrder) {
            return starts.into_iter().next();
        }
        let mut best: Option<(f64, Move)> = None;
        for start in starts {
            let mut trial = self.clone();
            trial.make(start.clone());
            trial.place_predicates();
            while !(self.setting.is_stopped)()
                && let Some(next) = trial.best_walk()
            {
                trial.make(next);
                trial.place_predicates();
            }
            let cost = trial.total() + trial.next_start_cost();
            if best.as_ref().is_none_or(|(least, _)| cost < *least) {
                best = Some((cost, start));
            }
        }
        best.map(|(_, start)| start)
    }

    /// The cost so far. The rows left over count too: later parts repeat for each.
    fn total(&self) -> f64 {
        self.cost + self.rows
    }

    fn make(&mut self, next: Move) {
        self.order.push(match next {
            Move::Find(place, _) => self.graph.nodes[place].slot,
            Move::Scan(place, _) | Move::Walk { place, .. } => self.graph.relationships[place].slot,
        });
        match next {
            Move::Find(place, access) => self.find(place, *access),
            Move::Scan(place, seek) => self.scan(place, seek),
            Move::Walk { place, backwards } => self.walk(place, backwards),
        }
    }

    fn find(&mut self, place: usize, access: Access) {
        let node = &self.graph.nodes[place];
        self.cost += self.rows * access.cost.max(access.rows);
        self.rows *= access.rows;
        self.bound.insert(node.slot);
        self.has_sought_list |= access.is_of_unknown_list();
        if !access.is_seek {
            self.ordered.insert(node.slot);
        }
        for solved in &access.solved {
            self.placed[*solved] = true;
        }
        match access.operator {
            Operator::Union(_) => self.applied.insert(Rule::IndexUnion),
            Operator::Apply { .. } => self.applied.insert(Rule::SemiJoinReordering),
            _ => {}
        }
        self.push(access.operator);
        self.judge_narrowed(&access.narrowed);
        let left = node
            .labels
            .iter()
            .filter(|label| Some(*label) != access.label.as_ref());
        self.demand_labels(node.slot, left.cloned().collect(), None);
    }

    /// Places predicates by which a seek has narrowed, so that they judge what it found.
    fn judge_narrowed(&mut self, narrowed: &[usize]) {
        for narrowed in narrowed {
            // Already in the estimate of the seek, so it keeps all it sees.
            let predicate = &self.graph.predicates[*narrowed];
            if !predicate.may_raise && predicate.reads.is_subset(&self.bound) {
                self.placed[*narrowed] = true;
                self.cost += self.rows * cost::reads(&predicate.expression, &self.ordered);
                self.push(Operator::Filter(predicate.expression.clone()));
            }
        }
    }

    /// The labels of a node just reached by a part of the pattern.
    fn reached(&mut self, slot: Slot, via: &PatternRelationship) {
        if let Some(node) = self.graph.nodes.iter().find(|node| node.slot == slot) {
            self.demand_labels(slot, node.labels.clone(), Some(via));
        }
    }

    /// The relationships found so far that the one at `place` could be equal to.
    fn distinct_from(&self, place: usize) -> Vec<Slot> {
        let part = &self.graph.relationships[place];
        if self.graph.is_repeatable || matches!(part.length, Length::Shortest { .. }) {
            return Vec::new();
        }
        let others = self.graph.relationships.iter().enumerate();
        others
            .filter(|(other, earlier)| {
                *other != place
                    && self.found[*other]
                    && self.graph.clause_of(*other) == self.graph.clause_of(place)
                    && !matches!(earlier.length, Length::Shortest { .. })
                    && may_share(part, earlier)
            })
            .map(|(_, earlier)| earlier.slot)
            .collect()
    }

    /// The end of each of some relationships from which a walk in a direction would take it, if they are few and the pattern tells.
    fn repeats_from(&self, found: &[Slot], direction: Direction) -> Option<Vec<Slot>> {
        let end = |slot: &Slot| {
            let mut parts = self.graph.relationships.iter().zip(&self.found);
            let (part, _) = parts.find(|(part, is_found)| part.slot == *slot && **is_found)?;
            let is_left = part.direction? == direction;
            matches!(part.length, Length::One).then_some(if is_left {
                part.left
            } else {
                part.right
            })
        };
        (found.len() <= REPEATS_MAX).then(|| found.iter().map(end).collect())?
    }

    fn walk(&mut self, place: usize, backwards: bool) {
        let part = &self.graph.relationships[place];
        let (from, to) = if backwards {
            (part.right, part.left)
        } else {
            (part.left, part.right)
        };
        let direction = if backwards {
            part.direction.map(Direction::reverse)
        } else {
            part.direction
        };
        // A walk from a node to itself finds it bound; BindEnds binds both ends at once.
        let into = self.is_bound(to) || (from == to && !part.is_bound);
        let distinct_from = self.distinct_from(place);
        let repeats_from = direction
            .filter(|_| !into && !part.is_bound && matches!(part.length, Length::One))
            .and_then(|direction| self.repeats_from(&distinct_from, direction))
            .filter(|nodes| !nodes.contains(&from));
        let walk = Walk {
            from,
            to,
            into,
            direction,
            types: part.types.clone(),
            distinct_from,
            repeats_from: repeats_from.unwrap_or_default(),
        };
        let from_bound = self.is_bound(from);
        self.estimate_walk(part, from, walk.into);
        self.found[place] = true;
        let new_nodes: Vec<Slot> = [from, to]
            .into_iter()
            .filter(|slot| !self.is_bound(*slot))
            .collect();
        self.bound.extend([part.slot, from, to]);
        let each = part.each.clone();
        let operator = match part.length {
            Length::One if part.is_bound => Operator::BindEnds {
                relationship: part.slot,
                walk,
                from_bound,
            },
            Length::One => Operator::Expand {
                walk,
                relationship: Some(part.slot),
            },
            Length::Variable { min, max } if part.is_bound => Operator::BindWalk {
                relationships: part.slot,
                walk,
                min,
                max,
            },
            Length::Variable { min, max } => Operator::ExpandVariable {
                walk,
                relationships: Some(part.slot),
                reversed: backwards,
                min,
                max,
                each,
                ends_only: false,
            },
            Length::Shortest { min, max, all } => Operator::ShortestPath {
                shares_ends: false,
                walk,
                relationships: part.slot,
                min,
                max,
                all,
                each,
                whole: {
                    let tests = self.take_whole(part);
                    shortest_predicates::demanded(self.graph, part, tests)
                },
            },
            Length::Program => {
                let Some(program) = &part.program else {
                    return;
                };
                self.bound.extend(program.outputs());
                Operator::ExpandPath {
                    walk,
                    program: program.clone(),
                    relationships: Some(part.slot),
                    reversed: backwards,
                    ends_only: false,
                }
            }
        };
        self.push(operator);
        if part.is_bound {
            self.check_each(part);
        }
        new_nodes
            .into_iter()
            .for_each(|slot| self.reached(slot, part));
    }

    /// A bound list must meet the property map of its pattern as well.
    fn check_each(&mut self, part: &PatternRelationship) {
        for each in &part.each {
            self.push(Operator::Filter(Expression::Quantified {
                id: LoopId::unique(),
                quantifier: crate::plan::expression::Quantifier::All,
                item: each.item,
                list: Box::new(Expression::Slot(part.slot)),
                predicate: Box::new(each.test.clone()),
            }));
        }
    }
}

/// Whether two parts of a pattern could find the same relationship.
fn may_share(a: &PatternRelationship, b: &PatternRelationship) -> bool {
    a.types.is_empty()
        || b.types.is_empty()
        || a.types
            .iter()
            .any(|left| b.types.iter().any(|right| left.name == right.name))
}
