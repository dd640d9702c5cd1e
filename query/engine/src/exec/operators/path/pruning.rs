//! Filters behind a variable-length expand that refuse every trail which goes on from one that they refuse: those on each two
//! relationships in a row, and `allReduce`. The search asks them at each step. They stay in the plan, so rows and their order are the same.

use retrograph_graph::ids::RelationshipId;
use retrograph_graph::value::{RelationshipRef, Value};

use super::neighbours::Step;
use super::variable_length::Trails;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::{eval, kernels, used};
use crate::exec::operators::scan::known;
use crate::exec::row_expander::relationship_vector;
use crate::exec::vector::Vector;
use crate::exec::vector::trails::TrailBuilder;
use crate::plan;
use crate::plan::expression::{Arithmetic, PathPart, Quantifier};
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Operator, Slot, visit};
use crate::rules::Rule;

/// Longer trails are left to the filter, if each step would go through all of them again.
const WHOLE_LENGTH_MAX: usize = 32;

/// What a trail has to meet at each step.
pub(super) struct Pruning {
    test: Expression,
    reads: Vec<Slot>,
    given: Given,
}

/// Where a test finds the trail.
#[derive(Clone, Copy)]
enum Given {
    /// The relationship before the step, and that of the step.
    Pair([Slot; 2]),
    /// All of it up to the step.
    Whole(Slot),
}

impl Pruning {
    /// Those that follow from the steps of the plan behind a pattern.
    pub(crate) fn of(trails: &Trails<'_>, behind: &[plan::Step]) -> Vec<Self> {
        let Some(list) = trails.relationships else {
            return Vec::new();
        };
        let (mut names, mut found) = (
            Names {
                lists: vec![list],
                paths: Vec::new(),
            },
            Vec::new(),
        );
        let mut unknown = Vec::from_iter(
            (!trails.walk.into)
                .then_some(trails.walk.to)
                .into_iter()
                .chain([list]),
        );
        for step in behind {
            match &step.operator {
                Operator::Project(items) => {
                    for (slot, value) in items {
                        names.add(*slot, value);
                        unknown.push(*slot);
                    }
                }
                Operator::Filter(test) => {
                    let tests = match test {
                        Expression::And(parts) => &parts[..],
                        test => std::slice::from_ref(test),
                    };
                    let pruning = |test| {
                        names
                            .on_pairs(test, &unknown, trails.is_reversed)
                            .or_else(|| {
                                names
                                    .on_beginnings(test, &unknown)
                                    .filter(|_| !trails.is_reversed)
                            })
                    };
                    found.extend(tests.iter().filter_map(pruning).map(|(test, given)| Self {
                        reads: used(&test),
                        test,
                        given,
                    }));
                }
                _ => break,
            }
        }
        found.retain(|pruning| is_steady(&pruning.test));
        found
    }

    /// Drops the steps from `begin` on by which a path of a row cannot go on. A test that fails drops none.
    pub(crate) fn apply(
        &self,
        (batch, row): (&Batch, usize),
        path: &[RelationshipId],
        (steps, begin): (&mut Vec<Step>, usize),
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let (next, view) = (steps[begin..].iter().map(|(_, id)| *id), context.view);
        let mut inner = batch.row(row, &self.reads);
        inner.rows = next.len();
        match (self.given, path.last()) {
            _ if inner.rows == 0 => return Ok(()),
            (Given::Pair([before, taken]), Some(&id)) => {
                inner.set(
                    before,
                    Vector::Constant(Value::Relationship(RelationshipRef { id, view })),
                );
                inner.set(taken, relationship_vector(next.collect(), view));
            }
            (Given::Whole(list), _) if path.len() < WHOLE_LENGTH_MAX => {
                let mut trails = TrailBuilder::new(false);
                trails.extend(path, next);
                let trails = trails.part(0..inner.rows);
                inner.set(list, Vector::Trails { trails, view });
            }
            _ => return Ok(()),
        }
        let kept = eval(&self.test, &inner, context)
            .and_then(|truths| kernels::selected(&truths, inner.rows));
        if let Some(kept) = known(kept)? {
            context.rules.note(Rule::PathPredicatePruning);
            kept.retain_from(steps, begin);
        }
        Ok(())
    }
}

/// The variables that have the relationships of the pattern, and those that have a path of nothing else.
struct Names {
    lists: Vec<Slot>,
    paths: Vec<Slot>,
}

impl Names {
    fn add(&mut self, slot: Slot, value: &Expression) {
        self.lists.extend(self.is_list(value).then_some(slot));
        self.paths.extend(self.is_path(value).then_some(slot));
    }

    fn is_path(&self, value: &Expression) -> bool {
        match value {
            Expression::Slot(slot) => self.paths.contains(slot),
            Expression::Path(parts) => {
                matches!(parts[..], [PathPart::Node(_), PathPart::Relationships(list), PathPart::Node(_)] if list == self.lists[0])
            }
            _ => false,
        }
    }

    fn is_list(&self, value: &Expression) -> bool {
        matches!(value, Expression::Slot(slot) if self.lists.contains(slot))
            || matches!(value.arguments_of("relationships"), [path] if self.is_path(path))
    }

    fn is_length(&self, value: &Expression) -> bool {
        matches!(value.arguments_of("size"), [list] if self.is_list(list))
            || matches!(value.arguments_of("length"), [path] if self.is_path(path))
    }

    /// The condition of `all(i IN range(0, size(rs) - 2) WHERE … rs[i] … rs[i + 1] …)`, from wherever `i` is counted, or that of `none`.
    fn on_pairs(
        &self,
        test: &Expression,
        unknown: &[Slot],
        is_reversed: bool,
    ) -> Option<(Expression, Given)> {
        let Expression::Quantified {
            quantifier,
            item,
            list,
            predicate,
            ..
        } = test
        else {
            return None;
        };
        let [Expression::Literal(Value::Int(first)), last] = list.arguments_of("range") else {
            return None;
        };
        let (length, beyond) = offset(last);
        let mut test = match quantifier {
            _ if !self.is_length(length) || first.checked_sub(beyond) != Some(2) => return None,
            Quantifier::All => Expression::clone(predicate),
            Quantifier::None => Expression::Not(predicate.clone()),
            Quantifier::Any | Quantifier::Single => return None,
        };
        // The test reads the counter and the list no more, so their slots are free.
        let mut pair = [*item, self.lists[0]];
        let slot_of = |part: &Expression| match part {
            Expression::Index(list, place) if self.is_list(list) => match offset(place) {
                (Expression::Slot(counter), ahead) if counter == item => pair
                    .get(usize::try_from(ahead.checked_add(*first)?).ok()?)
                    .copied(),
                _ => None,
            },
            _ => None,
        };
        let is_known = replace(&mut test, &slot_of, &[unknown, &[*item]].concat());
        pair.rotate_left(is_reversed.into());
        is_known.then_some((test, Given::Pair(pair)))
    }

    /// An `allReduce` over the relationships.
    fn on_beginnings(&self, test: &Expression, unknown: &[Slot]) -> Option<(Expression, Given)> {
        let Expression::Reduce {
            initial,
            list,
            body,
            predicate: Some(predicate),
            ..
        } = test
        else {
            return None;
        };
        let is_known = [initial, body, predicate]
            .iter()
            .flat_map(|part| used(part))
            .all(|slot| !unknown.contains(&slot));
        let (mut test, own) = (
            (is_known && self.is_list(list)).then(|| test.clone())?,
            self.lists[0],
        );
        replace(
            &mut test,
            &|part| self.is_list(part).then_some(own),
            unknown,
        )
        .then_some((test, Given::Whole(own)))
    }
}

/// An expression as the sum of another one and a number.
fn offset(sum: &Expression) -> (&Expression, i64) {
    let Expression::Arithmetic(operator, left, right) = sum else {
        return (sum, 0);
    };
    match (operator, &**right) {
        (Arithmetic::Add, Expression::Literal(Value::Int(number))) => (left, *number),
        (Arithmetic::Subtract, Expression::Literal(Value::Int(number @ 0..))) => (left, -number),
        _ => (sum, 0),
    }
}

/// Puts slots in the place of some parts. Returns whether the other parts read nothing that is unknown.
fn replace(
    expression: &mut Expression,
    slot_of: &dyn Fn(&Expression) -> Option<Slot>,
    unknown: &[Slot],
) -> bool {
    if let Some(slot) = slot_of(expression) {
        *expression = Expression::Slot(slot);
        return true;
    }
    let mut is_known = match &*expression {
        Expression::Slot(slot) => !unknown.contains(slot),
        other => !matches!(other, Expression::Path(_)),
    };
    visit::children_mut(expression, &mut |part| {
        is_known &= replace(part, slot_of, unknown)
    });
    is_known
}
