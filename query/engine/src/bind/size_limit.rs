//! What keeps the plan of a long statement within bounds.

use retrograph_cypher::{Detail, Diagnostic, Span};
use retrograph_graph::value::Value;

use super::{Binder, Bound};
use crate::plan::{Access, Expression, visit};

/// So many parts of expressions may be repeated, and one more for each byte of the text.
const REPEATED_MAX: usize = 1 << 20;

/// A longer chain of XOR is halved, so that it is not as deep as it is long.
const CHAIN_MAX: usize = 16;

/// XOR of some operands.
pub(super) fn exclusive(mut operands: Vec<Expression>) -> Expression {
    if operands.len() > CHAIN_MAX {
        let second = operands.split_off(operands.len() / 2);
        operands = vec![exclusive(operands), exclusive(second)];
    }
    let all = operands
        .into_iter()
        .reduce(|a, b| Expression::Xor(Box::new(a), Box::new(b)));
    all.unwrap_or(Expression::Literal(Value::Bool(false)))
}

fn parts_of(expression: &Expression) -> usize {
    let mut parts = 1;
    visit::children(expression, &mut |part| parts += parts_of(part));
    if let Expression::Subquery(pipeline, _) = expression {
        parts += pipeline.steps.len();
        visit::all_expressions(&mut pipeline.clone(), &mut |_| parts += 1);
    }
    parts
}

impl Binder<'_> {
    /// A copy of an operand that is tested several times, as `b` in `a < b < c`. Such tests within each other double the plan each.
    pub(super) fn repeated(&mut self, operand: &Expression) -> Expression {
        if self.repeats_too_much() {
            // The statement is refused at its end.
            return Expression::Literal(Value::Null);
        }
        self.repeated_parts += parts_of(operand);
        operand.clone()
    }

    const fn repeats_too_much(&self) -> bool {
        self.repeated_parts > REPEATED_MAX + self.source.len()
    }

    /// Refuses a statement that has more of something than a plan can number. Clauses are told apart only for what they write.
    pub(super) fn check_length(&self, span: Span, access: Access) -> Bound<()> {
        let most = usize::from(u16::MAX);
        let (most, of) = if self.has_too_many_slots {
            (most, "variables")
        } else if self.repeats_too_much() {
            (
                REPEATED_MAX,
                "operands once its chains of comparisons and its label tests are written out",
            )
        } else if self.parameters.len() > most + 1 {
            (most + 1, "parameters")
        } else if self.clauses == u16::MAX && access != Access::Read {
            (most - 1, "clauses")
        } else {
            return Ok(());
        };
        let message = format!("the statement has more than {most} {of}");
        Err(Diagnostic::error(Detail::StatementTooLong, span, message)
            .help("split it into several statements"))
    }

    pub(super) fn check_stopped(&self, span: Span) -> Bound<()> {
        match (self.is_stopped)() {
            true => Err(Diagnostic::error(
                Detail::StatementTooLong,
                span,
                "planning was stopped",
            )),
            false => Ok(()),
        }
    }
}
