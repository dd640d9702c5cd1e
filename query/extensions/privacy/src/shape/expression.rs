//! The expressions that a private query may have. They read only properties of the row's own elements.

use std::sync::Arc;

use retrograph_cypher::ast::{
    BinaryOperator, Case, Comparison, Expression, ExpressionKind, FunctionCall, Identifier,
    Literal, LogicalOperator, UnaryOperator,
};
use retrograph_graph::value::Value;

use super::{Checked, Column, Element, PrivateQuery, refuse};
use crate::term::{Function, Term};

const ALLOWED: &str = "use properties, constants, comparisons, arithmetic, IN, STARTS WITH, ENDS WITH, CONTAINS, CASE WHEN, \
    coalesce, abs, date, datetime, .year, .month and bin";

const ALTERNATIVE_BYTES_MAX: usize = 256;

impl PrivateQuery {
    pub(super) fn parameter(&mut self, name: &Identifier) -> Value {
        self.used.insert(Arc::clone(&name.name));
        self.parameters.get(&name.name).cloned().unwrap_or_default()
    }

    pub(super) fn column(&mut self, element: Element, key: &Identifier) -> Term {
        let column = Column {
            element,
            key: Arc::clone(&key.name),
        };
        let known = self.columns.iter().position(|known| *known == column);
        Term::Column(known.unwrap_or_else(|| {
            self.columns.push(column);
            self.columns.len() - 1
        }))
    }

    pub(super) fn constant(&mut self, expression: &Expression) -> Checked<Value> {
        match self.term(expression)? {
            Term::Constant(value) => Ok(value),
            _ => refuse(
                expression.span,
                "this value cannot depend on the graph",
                "write a literal or a parameter",
            ),
        }
    }

    fn terms(&mut self, expressions: &[Expression]) -> Checked<Vec<Term>> {
        expressions
            .iter()
            .map(|expression| self.term(expression))
            .collect()
    }

    fn unary(&mut self, function: Function, operand: &Expression) -> Checked<Term> {
        let operand = self.term(operand)?;
        let is_constant = matches!(operand, Term::Constant(_));
        Ok(folded(Term::Unary(function, operand.into()), is_constant))
    }

    pub(super) fn term(&mut self, expression: &Expression) -> Checked<Term> {
        let span = expression.span;
        Ok(match &expression.kind {
            ExpressionKind::Literal(literal) => Term::Constant(value_of(literal)),
            ExpressionKind::Parameter(name) => Term::Constant(self.parameter(name)),
            ExpressionKind::List(items) => {
                let items: Checked<Vec<Value>> =
                    items.iter().map(|item| self.constant(item)).collect();
                Term::Constant(Value::list(items?))
            }
            ExpressionKind::Property { subject, key } => match (&subject.kind, key.as_str()) {
                (ExpressionKind::Variable(variable), _) => {
                    self.column(self.pattern.element(variable)?, key)
                }
                (_, "year") => self.unary(Function::Year, subject)?,
                (_, "month") => self.unary(Function::Month, subject)?,
                _ => {
                    return refuse(
                        key.span,
                        format!("a private query cannot read `.{key}` of a value"),
                        ALLOWED,
                    );
                }
            },
            ExpressionKind::Unary { operator, operand } => match operator {
                UnaryOperator::Not => self.unary(Function::Not, operand)?,
                UnaryOperator::Plus => self.term(operand)?,
                UnaryOperator::Minus => binary(
                    BinaryOperator::Subtract,
                    [Term::Constant(Value::Int(0)), self.term(operand)?],
                ),
            },
            ExpressionKind::Binary {
                operator,
                left,
                right,
            } if is_supported(*operator) => {
                binary(*operator, [self.term(left)?, self.term(right)?])
            }
            ExpressionKind::Logical { operator, operands } => {
                Term::Logical(*operator, self.terms(operands)?)
            }
            ExpressionKind::Comparison(comparison) => self.comparison(comparison)?,
            ExpressionKind::IsNull {
                operand,
                negated: false,
            } => self.unary(Function::IsNull, operand)?,
            ExpressionKind::IsNull {
                operand,
                negated: true,
            } => Term::Unary(Function::Not, self.unary(Function::IsNull, operand)?.into()),
            ExpressionKind::Case(case) if case.subject.is_none() => self.case(case)?,
            ExpressionKind::Function(call) => self.call(call, expression)?,
            ExpressionKind::Variable(variable) => {
                return refuse(
                    span,
                    "a private query cannot show or compare elements",
                    format!("use a property of `{variable}`, or count it"),
                );
            }
            ExpressionKind::CountStar => return refuse_aggregate(expression),
            ExpressionKind::Pattern(_)
            | ExpressionKind::PatternComprehension(_)
            | ExpressionKind::Subquery { .. } => {
                let rewrite = "put the pattern into MATCH, and use `count(DISTINCT p)` to count each unit once";
                return refuse(
                    span,
                    "a pattern inside an expression could read other units",
                    rewrite,
                );
            }
            _ => return refuse(span, "a private query cannot have this expression", ALLOWED),
        })
    }

    fn comparison(&mut self, comparison: &Comparison) -> Checked<Term> {
        // Nested chains would otherwise double the term at each level.
        let inner = &comparison.links[..comparison.links.len().saturating_sub(1)];
        let (mut left, mut links) = (self.term(&comparison.first)?, Vec::new());
        for (index, link) in comparison.links.iter().enumerate() {
            let right = self.term(&link.operand)?;
            if index < inner.len() && !matches!(right, Term::Column(_) | Term::Constant(_)) {
                return refuse(
                    link.operand.span,
                    "the middle of a chain of comparisons must be a property",
                    "join two comparisons with AND",
                );
            }
            let next = if index < inner.len() {
                right.clone()
            } else {
                Term::Constant(Value::Null)
            };
            links.push(Term::Comparison(
                link.operator,
                [std::mem::replace(&mut left, next), right].into(),
            ));
        }
        Ok(Term::Logical(LogicalOperator::And, links))
    }

    /// A result of CASE or `coalesce`. A row chooses among these, so a large one would make that row slow to compare.
    fn alternative(&mut self, expression: &Expression) -> Checked<Term> {
        let term = self.term(expression)?;
        let is_large = match &term {
            Term::Constant(Value::String(text)) => text.len() > ALTERNATIVE_BYTES_MAX,
            Term::Constant(value) => {
                matches!(value, Value::List(_) | Value::Map(_) | Value::Bytes(_))
            }
            _ => false,
        };
        match is_large {
            true => refuse(
                expression.span,
                format!(
                    "a result of CASE or `coalesce` must be a single value of at most {ALTERNATIVE_BYTES_MAX} bytes"
                ),
                "write a condition for each list, and join the conditions with AND and OR",
            ),
            false => Ok(term),
        }
    }

    fn case(&mut self, case: &Case) -> Checked<Term> {
        let branches = case
            .branches
            .iter()
            .map(|branch| Ok([self.term(&branch.when)?, self.alternative(&branch.then)?]));
        let branches = branches.collect::<Checked<_>>()?;
        let otherwise = case
            .otherwise
            .as_ref()
            .map(|otherwise| self.alternative(otherwise))
            .transpose()?;
        Ok(Term::Case(
            branches,
            otherwise.unwrap_or(Term::Constant(Value::Null)).into(),
        ))
    }

    fn call(&mut self, call: &FunctionCall, expression: &Expression) -> Checked<Term> {
        let name = call.name.to_string().to_ascii_lowercase();
        match (name.as_str(), &call.arguments[..]) {
            ("count" | "sum" | "avg", _) => refuse_aggregate(expression),
            (
                "min" | "max" | "collect" | "percentilecont" | "percentiledisc" | "stdev"
                | "stdevp",
                _,
            ) => refuse(
                expression.span,
                format!("`{}` can reveal the value of one unit", call.name),
                "ask for a histogram, as in `RETURN bin(p.age, [0, 18, 65, 120]), count(*)`",
            ),
            ("abs", [operand]) => self.unary(Function::Abs, operand),
            ("date", [operand]) => self.unary(Function::Date, operand),
            ("datetime", [operand]) => self.unary(Function::DateTime, operand),
            ("coalesce", operands @ [_, ..]) => {
                let operands = operands.iter().map(|operand| self.alternative(operand));
                operands.collect::<Checked<_>>().map(Term::Coalesce)
            }
            ("bin", [operand, edges]) => {
                Ok(Term::Bin(self.term(operand)?.into(), self.constant(edges)?))
            }
            _ => refuse(
                expression.span,
                format!("a private query cannot call `{}` in this way", call.name),
                ALLOWED,
            ),
        }
    }
}

fn refuse_aggregate(expression: &Expression) -> Checked<Term> {
    let rewrite = "return the aggregate as a column of its own, and calculate with the result";
    refuse(
        expression.span,
        "an aggregate of a private query cannot be part of an expression",
        rewrite,
    )
}

const fn is_supported(operator: BinaryOperator) -> bool {
    !matches!(
        operator,
        BinaryOperator::Power | BinaryOperator::RegexMatch | BinaryOperator::Concatenate
    )
}

fn binary(operator: BinaryOperator, operands: [Term; 2]) -> Term {
    let is_constant = operands
        .iter()
        .all(|operand| matches!(operand, Term::Constant(_)));
    folded(Term::Binary(operator, operands.into()), is_constant)
}

fn folded(term: Term, is_constant: bool) -> Term {
    if is_constant {
        Term::Constant(term.evaluate(&[]))
    } else {
        term
    }
}

fn value_of(literal: &Literal) -> Value {
    match literal {
        Literal::Null => Value::Null,
        Literal::Boolean(bool) => Value::Bool(*bool),
        Literal::Integer(int) => Value::Int(*int),
        Literal::Float(float) => Value::Float(*float),
        Literal::String(text) => Value::String(Arc::clone(text)),
    }
}
