//! Conditions behind a MATCH: the pattern is looked for by them, as if they stood in its own WHERE. So an index serves
//! `MATCH (a:A) OPTIONAL MATCH (a)-->(b) WITH a.k AS k, count(b) AS n WHERE k = 1`, too.
//!
//! A condition is carried back over the clauses in between, as long as the rows that it drops make no difference to the others.

mod conditions;

use std::collections::BTreeSet;

use retrograph_cypher::ast::{
    Clause, Expression, ExpressionKind, Match, Projection, ProjectionItem, Query,
    RelationshipPattern, SubqueryCall,
};

use self::conditions::{
    Names, conjuncts, has_list_parameter, is_distance, is_name_or_constant, narrows, rejects_null,
    replace_variables,
};
use super::Binder;
use super::scope::Scope;
use super::syntax::{contains_aggregate, mentions};
use crate::rules::Rule;

/// A condition is carried over so many clauses at most.
const CLAUSES_MAX: usize = 16;

/// From where conditions are taken.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    Nowhere,
    /// From a WITH or a FILTER right behind a MATCH that is not optional, if they name nothing new.
    NextClause,
    Far,
}

impl Binder<'_> {
    /// How far that is at this place of the statement.
    pub(super) fn reach(&self) -> Reach {
        if !self.rules.allows(Rule::PredicatePushdown) || self.range.is_some() {
            Reach::Nowhere
        } else if self.validates {
            Reach::NextClause
        } else {
            Reach::Far
        }
    }
}

/// Whether a statement may call `apoc.util.validatePredicate`, which is meant to fail for rows that it drops later, too.
pub(super) fn validates(source: &str) -> bool {
    const NAME: &[u8] = b"validatePredicate";
    let mut parts = source.as_bytes().windows(NAME.len());
    parts.any(|part| part.eq_ignore_ascii_case(NAME))
}

/// What a MATCH takes of the clauses behind it.
pub(super) struct Taken {
    pub conditions: Vec<Expression>,
    /// Whether it is optional still: it is not if the rows for which it finds nothing are dropped.
    pub is_optional: bool,
}

/// The number of a clause, and that of a conjunct of its condition.
type Origin = (usize, usize);

/// A conjunct, in the names of the place to which it has been carried.
struct Condition {
    test: Expression,
    origin: Origin,
    /// Whether it has passed groups by `*`, which imported variables are not among.
    is_behind_star: bool,
}

/// The conditions of one query, and which of them have been taken.
pub(super) struct Pushdown<'q> {
    clauses: &'q [Clause],
    /// What is demanded of its columns, if it is a subquery.
    outside: &'q [Expression],
    taken: BTreeSet<Origin>,
    /// Whether one element may come in several versions. A group keeps the first of them, so a condition on groups
    /// cannot be asked of their rows.
    pub mixes_views: bool,
}

impl<'q> Pushdown<'q> {
    pub const fn new(clauses: &'q [Clause], outside: &'q [Expression]) -> Self {
        Self {
            clauses,
            outside,
            taken: BTreeSet::new(),
            mixes_views: false,
        }
    }

    /// The conditions for the MATCH with a number. `scope` is that before it.
    pub fn take(&mut self, at: usize, found: &Match, scope: &Scope, reach: Reach) -> Taken {
        let mut conditions = self.suited(at, found, scope, reach);
        // A parameter may be no list, so it is asked of no rows that a clause in between drops.
        if conditions.iter().any(|it| has_list_parameter(&it.test)) {
            let near = self.suited(at, found, scope, Reach::NextClause);
            let is_near = |origin| !found.optional && near.iter().any(|it| it.origin == origin);
            conditions.retain(|it| !has_list_parameter(&it.test) || is_near(it.origin));
        }
        let mut introduced = elements(found).filter(|name| scope.get(name).is_none());
        let is_demanded = |name| conditions.iter().any(|it| rejects_null(&it.test, name));
        let is_optional = found.optional && !(reach == Reach::Far && introduced.any(is_demanded));
        conditions.retain(|_| !is_optional);
        self.taken.extend(conditions.iter().map(|it| it.origin));
        Taken {
            conditions: conditions.into_iter().map(|it| it.test).collect(),
            is_optional,
        }
    }

    /// Whether nothing is left to be looked at of the condition of the clause with a number.
    pub fn has_taken(&self, at: usize, predicate: &Expression) -> bool {
        (0..conjuncts(predicate).len()).all(|number| self.taken.contains(&(at, number)))
    }

    /// What is demanded of the columns of the CALL with a number.
    pub fn of_subquery(&self, at: usize, call: &SubqueryCall, reach: Reach) -> Vec<Expression> {
        // Of an element that comes in two views, UNION and DISTINCT keep the first, whether or not that meets a condition.
        let names_no_time = |clause: &Clause| !matches!(clause, Clause::Subquery(inner) if inner.query.time.is_some());
        let is_plain = |clause: &Clause| only_reads(clause) && names_no_time(clause);
        if reach != Reach::Far
            || call.optional
            || call.transactions.is_some()
            || !all_clauses(&call.query, &is_plain)
        {
            return Vec::new();
        }
        let conditions = self.behind(at, reach);
        conditions.into_iter().map(|it| it.test).collect()
    }

    /// The conditions that can be looked at within a MATCH.
    fn suited(&self, at: usize, found: &Match, scope: &Scope, reach: Reach) -> Vec<Condition> {
        // What a search picks depends on what it is told.
        let mut patterns = found.patterns.iter();
        if reach == Reach::Nowhere
            || patterns.any(|path| path.search.is_some() || path.selector.is_some())
        {
            return Vec::new();
        }
        let mut conditions = self.behind(at, reach);
        if conditions.is_empty() {
            return conditions;
        }
        // The clauses right before it have left their conditions to this one.
        let before = self.clauses[..at].iter().rev().take(CLAUSES_MAX);
        let before = before
            .map_while(plain_match)
            .filter(|_| reach == Reach::Far);
        let elements = BTreeSet::from_iter(before.chain([found]).flat_map(elements));
        let names = Names {
            is_element: &|name| elements.contains(name),
            is_known: &|name| {
                reach != Reach::Far || elements.contains(name) || scope.get(name).is_some()
            },
            has_distances: true,
        };
        // One that is about no element of the groups would be looked at for a group of no rows, too.
        let is_about = |condition: &Condition, name: &str| {
            let is_imported = || scope.get(name).is_some_and(|known| known.is_imported);
            mentions(&condition.test, name) && !(condition.is_behind_star && is_imported())
        };
        conditions.retain(|condition| {
            names.is_test(&condition.test) && elements.iter().any(|name| is_about(condition, name))
        });
        conditions
    }

    /// The conditions that all rows behind a clause have to meet, and that no earlier MATCH has taken.
    fn behind(&self, at: usize, reach: Reach) -> Vec<Condition> {
        let end = match reach {
            Reach::Far => self.first_out_of_reach(at),
            _ => self.clauses.len().min(at + 2),
        };
        let mut conditions = Vec::new();
        if reach == Reach::Far && end == self.clauses.len() {
            conditions.extend(self.left(end, self.outside));
        }
        for number in (at + 1..end).rev() {
            let clause = &self.clauses[number];
            let predicate = match clause {
                Clause::With(with) => with.predicate.as_ref(),
                Clause::Filter(filter) => Some(&filter.predicate),
                Clause::Match(later) if reach == Reach::Far && !later.optional => {
                    later.predicate.as_ref()
                }
                _ => None,
            };
            conditions.splice(..0, self.left(number, predicate.map_or(&[], conjuncts)));
            // A distance can fail, so it is computed for no other rows than before.
            let takes_distances = number == at + 1 && is_one_node(&self.clauses[at]);
            let may_stand_for = |name: &str, value: &Expression| match reach {
                Reach::Far => is_name_or_constant(value) || takes_distances && is_distance(value),
                _ => matches!(&value.kind, ExpressionKind::Variable(own) if *own.name == *name),
            };
            if self.mixes_views && groups_rows(clause) {
                conditions.clear();
            }
            conditions.retain_mut(|it| it.carry_over(clause, &may_stand_for).is_some());
        }
        conditions
    }

    /// The first clause behind one from which on no conditions are taken.
    fn first_out_of_reach(&self, at: usize) -> usize {
        // The last of [consecutive](super::pattern::match_merging) clauses takes them, so that all are weighed as one pattern.
        let mut is_consecutive = matches!(self.clauses[at], Clause::Match(_));
        let behind = self.clauses[at + 1..].iter().take(CLAUSES_MAX);
        let passed = behind.take_while(|clause| {
            let is_joined = is_consecutive && plain_match(clause).is_some();
            is_consecutive &= computes_nothing(clause);
            !is_joined && all_within(clause, &only_reads)
        });
        at + 1 + passed.count()
    }

    /// Those of the conjuncts of a clause that may be carried at all.
    fn left(&self, clause: usize, conjuncts: &[Expression]) -> Vec<Condition> {
        let numbered = (0..).map(|number| (clause, number)).zip(conjuncts);
        numbered
            .filter(|(origin, test)| !self.taken.contains(origin) && Names::ANY.is_test(test))
            .map(|(origin, test)| Condition {
                test: test.clone(),
                origin,
                is_behind_star: false,
            })
            .collect()
    }
}

/// Whether the value of a name may take its place in a condition.
type MayStandFor<'m> = dyn Fn(&str, &Expression) -> bool + 'm;

impl Condition {
    /// Puts it in the names before a clause that only reads; none if it cannot be looked at there.
    fn carry_over(&mut self, clause: &Clause, may_stand_for: &MayStandFor<'_>) -> Option<()> {
        match clause {
            Clause::With(with) => self.carry_over_projection(&with.projection, may_stand_for),
            Clause::Return(last) => self.carry_over_projection(&last.projection, may_stand_for),
            Clause::Page(page) => (page.skip.is_none() && page.limit.is_none()).then_some(()),
            Clause::Let(clause) => {
                replace_variables(&mut self.test, &mut |name, variable| match clause
                    .items
                    .iter()
                    .find(|it| *it.variable.name == *name)
                {
                    Some(item) => may_stand_for(name, &item.value).then(|| item.value.clone()),
                    None => Some(variable.clone()),
                })
            }
            _ => Some(()),
        }
    }

    fn carry_over_projection(
        &mut self,
        projection: &Projection,
        may_stand_for: &MayStandFor<'_>,
    ) -> Option<()> {
        if projection.skip.is_some() || projection.limit.is_some() {
            return None;
        }
        let mut is_computed = false;
        replace_variables(&mut self.test, &mut |name, variable| {
            let mut items = projection.items.iter();
            let Some(item) = items.find(|item| name_of(item) == Some(name)) else {
                return projection.star.then(|| variable.clone());
            };
            is_computed |= !is_variable(item);
            may_stand_for(name, &item.expression).then(|| item.expression.clone())
        })?;
        let mut items = projection.items.iter();
        let is_grouping = items.any(|item| contains_aggregate(&item.expression));
        self.is_behind_star |= is_grouping && projection.star;
        // What keeps most rows is cheaper for each group than for each row.
        let is_of_groups = is_computed && (is_grouping || projection.distinct);
        (!is_of_groups || narrows(&self.test)).then_some(())
    }
}

/// Whether a clause has DISTINCT or an aggregate.
fn groups_rows(clause: &Clause) -> bool {
    let projection = match clause {
        Clause::With(with) => &with.projection,
        Clause::Return(last) => &last.projection,
        _ => return false,
    };
    let mut items = projection.items.iter();
    projection.distinct || items.any(|item| contains_aggregate(&item.expression))
}

fn name_of(item: &ProjectionItem) -> Option<&str> {
    match (&item.alias, &item.expression.kind) {
        (Some(name), _)
        | (
            None,
            ExpressionKind::Variable(name) | ExpressionKind::MapProjection { variable: name, .. },
        ) => Some(&name.name),
        (None, _) => None,
    }
}

const fn is_variable(item: &ProjectionItem) -> bool {
    matches!(item.expression.kind, ExpressionKind::Variable(_))
}

/// Whether a clause and all in its subqueries pass a test.
fn all_within(clause: &Clause, test: &dyn Fn(&Clause) -> bool) -> bool {
    match clause {
        Clause::Subquery(call) => test(clause) && all_clauses(&call.query, test),
        _ => test(clause),
    }
}

fn all_clauses(query: &Query, test: &dyn Fn(&Clause) -> bool) -> bool {
    let unions = query.unions.iter().map(|union| &union.query);
    let mut clauses = unions.chain([&query.first]).flat_map(|part| &part.clauses);
    clauses.all(|clause| all_within(clause, test))
        && query
            .next
            .as_ref()
            .is_none_or(|next| all_clauses(next, test))
}

/// Whether a clause itself gives rows and has no other effect. Of a procedure that is not known.
fn only_reads(clause: &Clause) -> bool {
    match clause {
        Clause::Match(_)
        | Clause::Unwind(_)
        | Clause::With(_)
        | Clause::Return(_)
        | Clause::Filter(_)
        | Clause::Let(_)
        | Clause::Page(_) => true,
        Clause::Subquery(call) => call.transactions.is_none(),
        _ => false,
    }
}

/// Whether a clause passes rows on as they are, or drops them.
fn computes_nothing(clause: &Clause) -> bool {
    match clause {
        Clause::Filter(_) => true,
        Clause::With(with) => {
            let projection = &with.projection;
            !projection.distinct
                && projection.order_by.is_empty()
                && projection.items.iter().all(is_variable)
        }
        _ => false,
    }
}

fn plain_match(clause: &Clause) -> Option<&Match> {
    match clause {
        Clause::Match(found) if !found.optional => Some(found),
        _ => None,
    }
}

fn is_one_node(clause: &Clause) -> bool {
    plain_match(clause)
        .is_some_and(|it| matches!(&it.patterns[..], [path] if path.steps.is_empty()))
}

/// The nodes and single relationships of a pattern.
fn elements(found: &Match) -> impl Iterator<Item = &str> {
    let mut names = Vec::new();
    for path in &found.patterns {
        names.extend(&path.start.variable);
        for step in &path.steps {
            names.extend(&step.node.variable);
            let is_single =
                |link: &&RelationshipPattern| link.length.is_none() && link.quantifier.is_none();
            let relationship = step.relationship().filter(is_single);
            names.extend(relationship.and_then(|link| link.variable.as_ref()));
        }
    }
    names.into_iter().map(|name| &*name.name)
}
