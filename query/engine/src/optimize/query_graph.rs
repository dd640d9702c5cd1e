//! The query graph: what a MATCH asks for, before it is decided in which order to look.

use retrograph_graph::ids::Direction;
use retrograph_graph::value::Value;

use crate::plan::expression::{Expression, LabelToken, PathPart, Quantifier, Slot, TypeToken};
use crate::plan::operator::Each;
use crate::plan::path_program::PathProgram;
use crate::plan::purity::draws;
use crate::plan::slots::{Earlier, SlotSet, expression_reads, may_raise};

/// A node of a pattern. Each slot occurs once, however often the pattern names it.
#[derive(Clone, Debug)]
pub struct PatternNode {
    /// Where it goes, or is.
    pub slot: Slot,
    /// The labels it must have.
    pub labels: Vec<LabelToken>,
}

/// How many relationships a part of a pattern stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Length {
    /// One.
    One,
    /// A trail of so many.
    Variable {
        /// At least.
        min: u32,
        /// At most.
        max: Option<u32>,
    },
    /// A shortest path.
    Shortest {
        /// At least: 0 or 1.
        min: u32,
        /// At most.
        max: Option<u32>,
        /// All that are as short, rather than one.
        all: bool,
    },
    /// What a path program finds.
    Program,
}

/// A relationship of a pattern.
#[derive(Clone, Debug)]
pub struct PatternRelationship {
    /// Where it goes, or is: one relationship or a list.
    pub slot: Slot,
    /// The node to the left.
    pub left: Slot,
    /// The node to the right.
    pub right: Slot,
    /// From left to right, against, or either way.
    pub direction: Option<Direction>,
    /// Admitted types; empty for all.
    pub types: Vec<TypeToken>,
    /// How many.
    pub length: Length,
    /// What each relationship of a list, and each node that it passes, must meet.
    pub each: Vec<Each>,
    /// What finds it, for [`Length::Program`].
    pub program: Option<Box<PathProgram>>,
    /// Whether it is bound before this MATCH.
    pub is_bound: bool,
}

/// A named path.
#[derive(Clone, Debug)]
pub struct PathBinding {
    /// Where it goes.
    pub slot: Slot,
    /// Its elements.
    pub parts: Vec<PathPart>,
}

/// A conjunct of what a MATCH demands.
#[derive(Clone, Debug)]
pub struct Predicate {
    /// What must be true.
    pub expression: Expression,
    /// The slots it reads.
    pub reads: SlotSet,
    /// Whether it may raise an error.
    pub may_raise: bool,
    /// Whether it stands in WHERE, where the order of conjuncts guards, rather than in the pattern.
    pub in_where: bool,
    /// Whether it draws random numbers. It then judges each whole match once, and serves no seek.
    pub draws: bool,
}

/// What a MATCH asks for.
#[derive(Clone, Debug, Default)]
pub struct QueryGraph {
    /// The nodes.
    pub nodes: Vec<PatternNode>,
    /// The nodes of the clauses before it, whose labels need no test but tell their degrees.
    pub earlier_nodes: Vec<PatternNode>,
    /// The relationships.
    pub relationships: Vec<PatternRelationship>,
    /// Where it is made of several clauses, the place of the first relationship of each. Only those of one clause have to differ.
    pub clauses: Vec<usize>,
    /// The named paths.
    pub paths: Vec<PathBinding>,
    /// The predicates, in the order written.
    pub predicates: Vec<Predicate>,
    /// Random values that the predicates read. They are drawn before anything is looked for.
    pub drawn: Vec<(Slot, Expression)>,
    /// Whether relationships may occur more than once.
    pub is_repeatable: bool,
    /// Whether a MERGE makes it where it is missing.
    pub is_merged: bool,
}

impl QueryGraph {
    /// The node in this slot, added if it is new.
    pub fn node(&mut self, slot: Slot) -> &mut PatternNode {
        let place = match self.nodes.iter().position(|node| node.slot == slot) {
            Some(place) => place,
            None => {
                self.nodes.push(PatternNode {
                    slot,
                    labels: Vec::new(),
                });
                self.nodes.len() - 1
            }
        };
        &mut self.nodes[place]
    }

    /// Adds what the next clause asks for.
    pub fn append(&mut self, next: Self) {
        self.clauses.push(self.relationships.len());
        self.relationships.extend(next.relationships);
        self.paths.extend(next.paths);
        for PatternNode { slot, labels } in next.nodes {
            self.node(slot);
            self.demand(
                Expression::HasLabels(Expression::Slot(slot).into(), labels),
                false,
            );
        }
        for predicate in next.predicates {
            self.demand(predicate.expression, predicate.in_where);
        }
    }

    /// The number of the clause of the relationship at a place.
    pub fn clause_of(&self, place: usize) -> usize {
        self.clauses.partition_point(|first| *first <= place)
    }

    /// Demands a predicate: its conjuncts one by one, labels of pattern nodes as labels.
    pub fn demand(&mut self, expression: Expression, in_where: bool) {
        match expression {
            Expression::And(parts) => {
                parts
                    .into_iter()
                    .for_each(|part| self.demand(part, in_where));
            }
            Expression::HasLabels(of, labels) => match *of {
                Expression::Slot(slot) if self.nodes.iter().any(|node| node.slot == slot) => {
                    let node = self.node(slot);
                    for label in labels {
                        if !node.labels.contains(&label) {
                            node.labels.push(label);
                        }
                    }
                }
                of => self.add(Expression::HasLabels(Box::new(of), labels), in_where),
            },
            expression => self.add(expression, in_where),
        }
    }

    fn add(&mut self, expression: Expression, in_where: bool) {
        self.predicates.push(self.predicate(expression, in_where));
    }

    /// An expression as one of its predicates.
    pub fn predicate(&self, expression: Expression, in_where: bool) -> Predicate {
        let reads = expression_reads(&expression);
        let elements = self.elements().filter(|slot| reads.contains(slot));
        Predicate {
            may_raise: may_raise(&expression, &elements.collect()),
            draws: draws(&expression),
            expression,
            reads,
            in_where,
        }
    }

    /// Lets a walk check what `all(…)` or `none(…)` demands of each of its relationships or nodes: it then
    /// stops early, and a shortest path is the shortest that meets it.
    pub fn absorb_quantifiers(&mut self) {
        let predicates = std::mem::take(&mut self.predicates);
        for predicate in predicates {
            match self.each_demanded(&predicate.expression) {
                Some((place, each)) => self.relationships[place].each.push(each),
                None => self.predicates.push(predicate),
            }
        }
    }

    /// Reads a predicate as a demand on each relationship or node of a walk, whose place it gives.
    fn each_demanded(&self, predicate: &Expression) -> Option<(usize, Each)> {
        let (predicate, is_negated) = match predicate {
            Expression::Not(predicate) => (&**predicate, true),
            predicate => (predicate, false),
        };
        let Expression::Quantified {
            quantifier,
            item,
            list,
            predicate,
            ..
        } = predicate
        else {
            return None;
        };
        let is_excluding = match (quantifier, is_negated) {
            (Quantifier::All, false) => false,
            (Quantifier::None, false) | (Quantifier::Any, true) => true,
            _ => return None,
        };
        let (slot, is_node) = self.elements_of_walk(list)?;
        let place = self
            .relationships
            .iter()
            .position(|part| part.slot == slot)?;
        let part = &self.relationships[place];
        let is_shortest = matches!(part.length, Length::Shortest { .. });
        let test = match (**predicate).clone() {
            test if !is_excluding => test,
            // A shortest path that is to avoid something may pass what does not say whether it is that: else it could
            // not even begin at a node without the property.
            test if is_shortest => {
                let known = vec![test, Expression::Literal(Value::Bool(false))];
                Expression::Not(Box::new(Expression::Coalesce(known)))
            }
            test => Expression::Not(Box::new(test)),
        };
        let each = Each {
            is_node,
            item: *item,
            test,
        };
        // What reads other elements of this pattern cannot be tested while it is being found. A shortest
        // path is sought when its ends, and other nodes and single relationships, are known.
        let mut unknown: SlotSet = self.slots().collect();
        if is_shortest {
            unknown = unknown
                .difference(&self.elements().collect())
                .copied()
                .collect();
        }
        let is_open = !matches!(part.length, Length::One | Length::Program) && !part.is_bound;
        (is_open && each.needs().is_disjoint(&unknown)).then_some((place, each))
    }

    /// The walk whose relationships, or nodes (then true), a list has.
    pub fn elements_of_walk(&self, list: &Expression) -> Option<(Slot, bool)> {
        match list {
            Expression::Slot(slot) => Some((*slot, false)),
            Expression::Call(function, arguments) => match (function.name, &arguments[..]) {
                ("relationships", [Expression::Slot(path)]) => {
                    Some((self.only_walk(*path)?, false))
                }
                ("nodes", [Expression::Slot(path)]) => Some((self.only_walk(*path)?, true)),
                _ => None,
            },
            _ => None,
        }
    }

    /// The variables for the path that a walk is: its own, and those of paths that consist of it.
    pub fn paths_of(&self, walk: Slot) -> impl Iterator<Item = &PathBinding> {
        self.paths
            .iter()
            .filter(move |path| path.parts.contains(&PathPart::Relationships(walk)))
    }

    /// The walk that a path consists of, if it is the only one.
    fn only_walk(&self, path: Slot) -> Option<Slot> {
        let path = self.paths.iter().find(|known| known.slot == path)?;
        match path.parts[..] {
            [_, PathPart::Relationships(slot), _] => Some(slot),
            _ => None,
        }
    }

    /// The slots that surely hold nodes or relationships.
    fn elements(&self) -> impl Iterator<Item = Slot> {
        let nodes = self.nodes.iter().map(|node| node.slot);
        let single = self
            .relationships
            .iter()
            .filter(|part| part.length == Length::One);
        let within = self.programs().flat_map(PathProgram::singles);
        nodes.chain(single.map(|part| part.slot)).chain(within)
    }

    /// The path programs.
    pub fn programs(&self) -> impl Iterator<Item = &PathProgram> {
        self.relationships
            .iter()
            .filter_map(|part| part.program.as_deref())
    }

    /// The slots that it takes from the row.
    pub fn arguments(&self, earlier: Earlier) -> SlotSet {
        let tests = self.relationships.iter().flat_map(|part| &part.each);
        let used = self
            .slots()
            .chain(
                self.predicates
                    .iter()
                    .flat_map(|predicate| &predicate.reads)
                    .copied(),
            )
            .chain(
                self.drawn
                    .iter()
                    .flat_map(|(_, value)| expression_reads(value)),
            )
            .chain(tests.flat_map(Each::needs))
            .chain(self.programs().flat_map(PathProgram::needs));
        used.filter(|slot| earlier.contains(slot)).collect()
    }

    /// The slots that matching fills, ascending.
    pub fn introduces(&self, earlier: Earlier) -> Vec<Slot> {
        let new: SlotSet = self
            .slots()
            .filter(|slot| !earlier.contains(slot))
            .collect();
        new.into_iter().collect()
    }

    /// The slots of its elements and paths.
    fn slots(&self) -> impl Iterator<Item = Slot> {
        let nodes = self.nodes.iter().map(|node| node.slot);
        let relationships = self.relationships.iter().map(|part| part.slot);
        let paths = self.paths.iter().map(|path| path.slot);
        let within = self.programs().flat_map(PathProgram::outputs);
        nodes.chain(relationships).chain(paths).chain(within)
    }
}
