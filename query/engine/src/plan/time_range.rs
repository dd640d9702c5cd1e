//! Patterns sought at all times between two: what `FOR SYSTEM_TIME FROM … TO …` and `FOR VALID_TIME FROM … TO …` make
//! of a MATCH. Points of system time are versions, those of valid time instants.
//!
//! A row is a combination of element versions that were in force together, and carries since when and until when
//! they were. Later clauses narrow that down.

use retrograph_graph::ids::{Direction, IndexId};

use super::Slot;
use super::expression::{Expression, LabelToken, TypeToken};
use super::operator::Each;

/// Which time a range is of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Axis {
    /// What the database knew, version by version.
    System,
    /// What held in the world, instant by instant.
    Valid,
}

/// The versions or instants that a query reads; where they go.
#[derive(Clone, Debug)]
pub struct VersionRange {
    /// Of which time.
    pub axis: Axis,
    /// The first instant and the last; all versions without.
    pub bounds: Option<[Expression; 2]>,
    /// Whether the last instant belongs to the range.
    pub has_last: bool,
    /// The text of the bounds.
    pub span: retrograph_cypher::Span,
    /// The first version and the last.
    pub ends: [Slot; 2],
}

/// A MATCH over a range of versions.
#[derive(Clone, Debug)]
pub struct MatchVersions {
    /// Of which time.
    pub axis: Axis,
    /// The first version and the last.
    pub ends: [Slot; 2],
    /// Since when and until when the row before holds, if there is one.
    pub before: Option<[Slot; 2]>,
    /// The same of the rows found.
    pub period: [Slot; 2],
    /// What to find, in this order.
    pub legs: Vec<Leg>,
    /// The named paths.
    pub paths: Vec<(Slot, Expression)>,
    /// What is demanded of paths, or draws random numbers.
    pub tests: Vec<Expression>,
    /// Whether a relationship may be found more than once.
    pub is_repeatable: bool,
    /// Whether the statement changes what it finds, so that the search sees the writes of its transaction.
    pub is_own: bool,
    /// Of an OPTIONAL MATCH: what is null at the times at which it finds nothing.
    pub optional: Option<Vec<Slot>>,
}

/// A part of the pattern.
#[derive(Clone, Debug)]
pub struct Leg {
    /// How it is found.
    pub find: Find,
    /// What must be true once it is known.
    pub tests: Vec<Expression>,
}

/// A node of the pattern.
#[derive(Clone, Debug)]
pub struct VersionsNode {
    /// Where it goes, or is.
    pub slot: Slot,
    /// The labels it must have.
    pub labels: Vec<LabelToken>,
    /// Whether each of its versions counts by itself, as the query can tell them apart.
    pub is_seen: bool,
}

/// How a part of the pattern is found.
#[derive(Clone, Debug)]
pub enum Find {
    /// A node that is known before.
    Known(VersionsNode),
    /// A node, by what it is sought if there is such.
    Node(VersionsNode, Option<Sought>),
    /// Relationships from a node that is known by now, and the node behind them.
    Walk(Box<VersionsWalk>),
}

/// What a node is sought by. The condition that says so is tested all the same.
#[derive(Clone, Debug)]
pub struct Sought {
    /// What the value is.
    pub by: SoughtBy,
    /// The value.
    pub value: Expression,
    /// Whether it is a list of them.
    pub is_list: bool,
}

/// What a value that is sought is to a node.
#[derive(Clone, Copy, Debug)]
pub enum SoughtBy {
    /// Its id.
    Id,
    /// One of its relationships, or the id of one.
    Relationship,
    /// What it, or one of its relationships, has in an index: a list, if that is on several properties.
    Index(IndexId),
}

/// A walk along a relationship or several.
#[derive(Clone, Debug)]
pub struct VersionsWalk {
    /// Where the relationship, or the list of them, goes or is.
    pub slot: Slot,
    /// Whether it is known before.
    pub is_known: bool,
    /// Whether each of their versions counts by itself.
    pub is_seen: bool,
    /// Where it begins.
    pub from: Slot,
    /// Where it ends.
    pub to: VersionsNode,
    /// Whether that node is known by now.
    pub into: bool,
    /// Along, against, or either way.
    pub direction: Option<Direction>,
    /// Admitted types; empty for all.
    pub types: Vec<TypeToken>,
    /// How many, for a list.
    pub length: Option<(u32, Option<u32>)>,
    /// Whether the list is to be turned around, as the walk goes against the pattern as written.
    pub is_reversed: bool,
    /// What each relationship and each node of a list must meet.
    pub each: Vec<Each>,
    /// Whether each version of the nodes that a list passes counts by itself.
    pub passes_seen: bool,
}

impl MatchVersions {
    /// What it computes.
    pub fn expressions(&self) -> impl Iterator<Item = &Expression> {
        let legs = self.legs.iter().flat_map(|leg| {
            let (sought, each) = match &leg.find {
                Find::Known(_) => (None, &[][..]),
                Find::Node(_, sought) => (sought.as_ref().map(|sought| &sought.value), &[][..]),
                Find::Walk(walk) => (None, &walk.each[..]),
            };
            let each = each.iter().map(|each| &each.test);
            sought.into_iter().chain(each).chain(&leg.tests)
        });
        let paths = self.paths.iter().map(|(_, path)| path);
        legs.chain(paths).chain(&self.tests)
    }

    /// What is demanded of single elements, before the paths are there.
    pub fn element_tests(&self) -> impl Iterator<Item = &Expression> {
        self.legs.iter().flat_map(|leg| &leg.tests)
    }

    /// What it computes, to be changed.
    pub fn expressions_mut(&mut self, f: &mut dyn FnMut(&mut Expression)) {
        for leg in &mut self.legs {
            match &mut leg.find {
                Find::Known(_) | Find::Node(_, None) => {}
                Find::Node(_, Some(sought)) => f(&mut sought.value),
                Find::Walk(walk) => walk.each.iter_mut().for_each(|each| f(&mut each.test)),
            }
            leg.tests.iter_mut().for_each(&mut *f);
        }
        self.paths.iter_mut().for_each(|(_, path)| f(path));
        self.tests.iter_mut().for_each(f);
    }

    /// The slots that it reads and those that it fills.
    pub fn slots(&self) -> (Vec<Slot>, Vec<Slot>) {
        let mut reads = self.ends.to_vec();
        reads.extend(self.before.iter().flatten());
        let mut fills = self.period.to_vec();
        fills.extend(self.paths.iter().map(|(slot, _)| slot));
        fills.extend(self.optional.iter().flatten());
        for leg in &self.legs {
            match &leg.find {
                Find::Known(node) => reads.push(node.slot),
                Find::Node(node, _) => fills.push(node.slot),
                Find::Walk(walk) => {
                    match walk.is_known {
                        true => reads.push(walk.slot),
                        false => fills.push(walk.slot),
                    }
                    if !walk.into {
                        fills.push(walk.to.slot);
                    }
                    fills.extend(walk.each.iter().map(|each| each.item));
                }
            }
        }
        (reads, fills)
    }
}
