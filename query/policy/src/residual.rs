//! Translates what partial evaluation leaves of a condition into predicates of the store.
//!
//! A Cedar condition is true, is false, or fails, while a predicate is only true or false. So a condition becomes two
//! predicates. Whatever is not understood here becomes a failure, which never grants access.

use std::sync::Arc;

use cedar_policy::pst::{self, BinaryOp, Expr, PatternElem, UnaryOp, Var};
use cedar_policy::{Context, Entities, EvalResult, eval_expression};
use retrograph_graph::visibility::{Comparison, Literal, Predicate, Test};

use crate::declarations::Declarations;
use crate::request::uid;
use crate::schema::LABELS;
use crate::validation::attribute_of;

/// A condition that would become larger counts as failing. Nested `if`s and long chains multiply the size.
const ATOMS_MAX: usize = 100_000;

/// The outcome of a condition for each element.
pub(crate) struct Outcome {
    /// Where it is true. This says nothing about the elements for which it fails.
    pub holds: Predicate,
    /// Where it fails.
    pub fails: Predicate,
}

fn atoms(predicate: &Predicate) -> usize {
    match predicate {
        Predicate::Not(inner) => atoms(inner),
        Predicate::All(parts) | Predicate::Any(parts) => parts.iter().map(atoms).sum(),
        _ => 1,
    }
}

impl Outcome {
    pub(crate) const FAILURE: Self = Self {
        holds: Predicate::FALSE,
        fails: Predicate::TRUE,
    };

    const fn certain(holds: Predicate) -> Self {
        Self {
            holds,
            fails: Predicate::FALSE,
        }
    }

    fn negated(self) -> Self {
        Self {
            holds: !self.holds,
            ..self
        }
    }

    /// Cedar's `&&`: the right side is evaluated, and can fail, only where the left side is true.
    fn and(self, right: Self) -> Self {
        let fails = Predicate::any([
            self.fails,
            Predicate::all([self.holds.clone(), right.fails]),
        ]);
        let holds = Predicate::all([self.holds, right.holds]);
        match atoms(&holds) + atoms(&fails) <= ATOMS_MAX {
            true => Self { holds, fails },
            false => Self::FAILURE,
        }
    }

    fn or(self, right: Self) -> Self {
        self.negated().and(right.negated()).negated()
    }
}

/// Translates the conditions about nodes, or those about relationships.
pub(crate) struct Translator<'d> {
    pub declarations: &'d Declarations,
    pub is_node: bool,
}

fn literal(expression: &Expr) -> Option<Literal> {
    match expression {
        Expr::Literal(pst::Literal::Bool(value)) => Some(Literal::Boolean(*value)),
        Expr::Literal(pst::Literal::Long(value)) => Some(Literal::Integer(*value)),
        Expr::Literal(pst::Literal::String(value)) => Some(Literal::String(value.as_str().into())),
        _ => instant(expression).map(Literal::Instant),
    }
}

/// A datetime remains in a residual as the calls that make it, so Cedar is asked for its value.
fn instant(expression: &Expr) -> Option<i64> {
    let text = format!("({expression}).durationSince(datetime(\"1970-01-01\")).toMilliseconds()");
    let nobody = uid("User", "").ok()?;
    let request = cedar_policy::Request::new(
        nobody.clone(),
        nobody.clone(),
        nobody,
        Context::empty(),
        None,
    )
    .ok()?;
    match eval_expression(&request, &Entities::empty(), &text.parse().ok()?) {
        Ok(EvalResult::Long(milliseconds)) => Some(milliseconds),
        _ => None,
    }
}

fn literals(expression: &Expr) -> Option<Vec<Literal>> {
    match expression {
        Expr::Set(items) => items.iter().map(|item| literal(item)).collect(),
        _ => None,
    }
}

fn pieces(pattern: &[PatternElem]) -> Vec<Arc<str>> {
    let character = |element: &PatternElem| match element {
        PatternElem::Char(character) => Some(*character),
        PatternElem::Wildcard => None,
    };
    let pieces = pattern.split(|element| character(element).is_none());
    pieces
        .map(|piece| String::from_iter(piece.iter().filter_map(character)).into())
        .collect()
}

fn property(name: &str, test: Test) -> Predicate {
    Predicate::Property(name.into(), test)
}

impl Translator<'_> {
    pub(crate) fn condition(&self, condition: &Expr) -> Outcome {
        match condition {
            Expr::UnaryOp {
                op: UnaryOp::Not,
                expr,
            } => self.condition(expr).negated(),
            Expr::BinaryOp {
                op: BinaryOp::And,
                left,
                right,
            } => self.condition(left).and(self.condition(right)),
            Expr::BinaryOp {
                op: BinaryOp::Or,
                left,
                right,
            } => self.condition(left).or(self.condition(right)),
            Expr::IfThenElse {
                cond,
                then_expr,
                else_expr,
            } => {
                let test = self.condition(cond);
                let otherwise =
                    Outcome::certain(!test.holds.clone()).and(self.condition(else_expr));
                test.and(self.condition(then_expr)).or(otherwise)
            }
            atom => self.atom(atom).unwrap_or(Outcome::FAILURE),
        }
    }

    fn atom(&self, atom: &Expr) -> Option<Outcome> {
        let attribute = |expression| attribute_of(Var::Resource, expression);
        match atom {
            Expr::Literal(pst::Literal::Bool(value)) => {
                Some(Outcome::certain(Predicate::Constant(*value)))
            }
            Expr::Is {
                expr,
                entity_type,
                in_expr: None,
            } if matches!(**expr, Expr::Var(Var::Resource)) => {
                let own = if self.is_node { "Node" } else { "Relationship" };
                Some(Outcome::certain(Predicate::Constant(
                    entity_type.to_string() == own,
                )))
            }
            Expr::HasAttr { expr, attrs }
                if matches!(**expr, Expr::Var(Var::Resource)) && attrs.len() == 1 =>
            {
                self.has(attrs.first())
            }
            Expr::GetAttr { .. } => self.tested(
                attribute(atom)?,
                Test::Compares(Comparison::Equal, Literal::Boolean(true)),
            ),
            Expr::Like { expr, pattern } => {
                self.tested(attribute(expr)?, Test::Like(pieces(pattern)))
            }
            Expr::UnaryOp {
                op: UnaryOp::IsEmpty,
                expr,
            } => self.tested(attribute(expr)?, Test::Within(Vec::new())),
            Expr::BinaryOp { op, left, right } => match attribute(left) {
                Some(name) => self.compared(name, *op, right, true),
                None => self.compared(attribute(right)?, *op, left, false),
            },
            _ => None,
        }
    }

    fn has(&self, name: &str) -> Option<Outcome> {
        if name == LABELS {
            return Some(Outcome::certain(Predicate::TRUE));
        }
        let (exists, is_typed) = (
            property(name, Test::Exists),
            property(name, self.declarations.properties.get(name)?.test()),
        );
        Some(Outcome {
            holds: exists.clone(),
            fails: Predicate::all([exists, !is_typed]),
        })
    }

    /// A condition that reads an attribute, and so fails unless that is there and has its declared type.
    fn reading(&self, name: &str, holds: Predicate) -> Option<Outcome> {
        let fails = match name {
            LABELS => Predicate::FALSE,
            _ => !property(name, self.declarations.properties.get(name)?.test()),
        };
        Some(Outcome { holds, fails })
    }

    fn tested(&self, name: &str, test: Test) -> Option<Outcome> {
        self.reading(name, property(name, test))
            .filter(|_| name != LABELS)
    }

    /// Whether a set of the element has an item.
    fn contains(&self, name: &str, item: Literal) -> Predicate {
        match (name, item) {
            (LABELS, Literal::String(label)) if self.is_node => Predicate::Label(label),
            (LABELS, Literal::String(type_name)) => Predicate::Type(type_name),
            (LABELS, _) => Predicate::FALSE,
            (_, item) => property(name, Test::Contains(item)),
        }
    }

    /// An operator between an attribute and a constant. The attribute is its left operand if `is_left`.
    fn compared(
        &self,
        name: &str,
        operator: BinaryOp,
        other: &Expr,
        is_left: bool,
    ) -> Option<Outcome> {
        let (less, greater) = match is_left {
            true => (Comparison::Less, Comparison::Greater),
            false => (Comparison::Greater, Comparison::Less),
        };
        let compares = |comparison| self.tested(name, Test::Compares(comparison, literal(other)?));
        let each_contained = || {
            Some(
                literals(other)?
                    .into_iter()
                    .map(|item| self.contains(name, item)),
            )
        };
        match operator {
            BinaryOp::Eq => compares(Comparison::Equal),
            BinaryOp::NotEq => compares(Comparison::Equal).map(Outcome::negated),
            BinaryOp::Less => compares(less),
            BinaryOp::Greater => compares(greater),
            BinaryOp::LessEq => compares(greater).map(Outcome::negated),
            BinaryOp::GreaterEq => compares(less).map(Outcome::negated),
            BinaryOp::Contains if is_left => {
                self.reading(name, self.contains(name, literal(other)?))
            }
            BinaryOp::Contains => {
                let equals = |item| property(name, Test::Compares(Comparison::Equal, item));
                self.reading(
                    name,
                    Predicate::any(literals(other)?.into_iter().map(equals)),
                )
            }
            BinaryOp::ContainsAny => self.reading(name, Predicate::any(each_contained()?)),
            BinaryOp::ContainsAll if is_left => {
                self.reading(name, Predicate::all(each_contained()?))
            }
            BinaryOp::ContainsAll => self.tested(name, Test::Within(literals(other)?)),
            _ => None,
        }
    }
}
