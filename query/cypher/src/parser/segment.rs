//! The elements that a privilege is about: `NODES Person`, `FOR (a:Account) WHERE a.region <> 'EU'`.

use super::pattern::Purpose;
use super::{Parser, Result};
use crate::ast::{
    BinaryOperator, ComparisonOperator, ElementKinds, Expression, ExpressionKind, Identifier,
    LabelExpression, LabelFormula, PropertyCondition, PropertyTest, Segment, Span, UnaryOperator,
};
use crate::diagnostic::{Detail, Diagnostic};
use crate::keyword::Keyword;
use crate::lexer::TokenKind;

/// What the pattern after `FOR` says.
struct Chosen {
    kinds: ElementKinds,
    variable: Option<Identifier>,
    names: Vec<Identifier>,
    properties: Option<Box<Expression>>,
    predicate: Option<Box<Expression>>,
}

impl Parser<'_> {
    pub(super) fn segment(&mut self) -> Result<Segment> {
        if self.eat_keyword(Keyword::For) {
            return self.segment_with_condition();
        }
        let kinds = if self.eat_any(&["NODES", "NODE"]) {
            ElementKinds::Nodes
        } else if self.eat_any(&["RELATIONSHIPS", "RELATIONSHIP"]) {
            ElementKinds::Relationships
        } else if self.eat_any(&["ELEMENTS", "ELEMENT"]) {
            ElementKinds::Both
        } else {
            return Ok(Segment::default());
        };
        let names = self.names_or_all("`*`, a label or a type")?;
        Ok(Segment {
            kinds,
            names,
            condition: None,
        })
    }

    /// `* | name, …`; no names for `*`.
    pub(super) fn names_or_all(&mut self, expected: &str) -> Result<Vec<Identifier>> {
        match self.eat(TokenKind::Star) {
            true => Ok(Vec::new()),
            false => self.list(|parser| parser.identifier(expected)),
        }
    }

    fn segment_with_condition(&mut self) -> Result<Segment> {
        let start = self.span();
        let chosen = self.chosen_elements()?;
        let outer = self
            .eat_keyword(Keyword::Where)
            .then(|| self.expression())
            .transpose()?;
        let variable = chosen.variable.as_ref();
        let condition = match (chosen.properties, chosen.predicate, outer) {
            (Some(map), None, None) => of_map(&map),
            (None, Some(predicate), None) => of_predicate(&predicate, variable),
            (None, None, Some(predicate)) => of_predicate(&predicate, variable),
            _ => None,
        };
        let condition = condition.ok_or_else(|| {
            unsupported(self.span_from(start), "a privilege tests exactly one property of the element")
                .help("write `FOR (n:Label) WHERE n.key = value`, with =, <>, <, <=, >, >=, IN or IS NULL; `CREATE POLICY` takes other conditions")
        })?;
        Ok(Segment {
            kinds: chosen.kinds,
            names: chosen.names,
            condition: Some(condition),
        })
    }

    /// `(n:A|B …)` or `()-[r:A|B …]-()`.
    fn chosen_elements(&mut self) -> Result<Chosen> {
        let start = self.span();
        let node = self.node_pattern(Purpose::Find)?;
        let refused = |span| {
            unsupported(
                span,
                "a privilege is about the nodes or the relationships with one of some names",
            )
            .help("write `(n:A|B)` or `()-[r:A|B]-()`")
        };
        if !matches!(self.kind(), TokenKind::Minus | TokenKind::Less) {
            let names = node.labels.map_or(Some(Vec::new()), alternatives);
            return Ok(Chosen {
                kinds: ElementKinds::Nodes,
                variable: node.variable,
                names: names.ok_or_else(|| refused(node.span))?,
                properties: node.properties,
                predicate: node.predicate,
            });
        }
        let link = self.relationship_pattern(Purpose::Find)?;
        let ends = [node, self.node_pattern(Purpose::Find)?];
        let are_plain = ends
            .iter()
            .all(|end| end.labels.is_none() && end.properties.is_none() && end.predicate.is_none());
        if !are_plain
            || link.formula.is_some()
            || link.length.is_some()
            || link.quantifier.is_some()
        {
            return Err(refused(self.span_from(start)));
        }
        Ok(Chosen {
            kinds: ElementKinds::Relationships,
            variable: link.variable,
            names: link.types,
            properties: link.properties,
            predicate: link.predicate,
        })
    }
}

fn unsupported(span: Span, message: &str) -> Diagnostic {
    Diagnostic::error(Detail::UnexpectedSyntax, span, message)
}

fn alternatives(labels: LabelExpression) -> Option<Vec<Identifier>> {
    let name = |formula| match formula {
        LabelFormula::Label(name) => Some(name),
        _ => None,
    };
    match labels {
        LabelExpression::All(names) => (names.len() == 1).then_some(names),
        LabelExpression::Formula(LabelFormula::Or(parts)) => parts.into_iter().map(name).collect(),
        LabelExpression::Formula(formula) => name(formula).map(|name| vec![name]),
    }
}

fn of_map(map: &Expression) -> Option<PropertyCondition> {
    let ExpressionKind::Map(entries) = &map.kind else {
        return None;
    };
    let [entry] = &entries[..] else { return None };
    Some(PropertyCondition {
        key: entry.key.clone(),
        test: PropertyTest::Compare(ComparisonOperator::Equal, entry.value.clone()),
    })
}

fn of_predicate(
    predicate: &Expression,
    variable: Option<&Identifier>,
) -> Option<PropertyCondition> {
    let key_of = |operand: &Expression| match &operand.kind {
        ExpressionKind::Property { subject, key } if matches!(&subject.kind, ExpressionKind::Variable(name) if Some(name) == variable) => {
            Some(key.clone())
        }
        _ => None,
    };
    let (key, test) = match &predicate.kind {
        ExpressionKind::Unary {
            operator: UnaryOperator::Not,
            operand,
        } => {
            let inner = of_predicate(operand, variable)?;
            (inner.key, negated(inner.test))
        }
        ExpressionKind::IsNull {
            operand,
            negated: false,
        } => (key_of(operand)?, PropertyTest::IsNull),
        ExpressionKind::IsNull {
            operand,
            negated: true,
        } => (key_of(operand)?, PropertyTest::IsNotNull),
        ExpressionKind::Binary {
            operator: BinaryOperator::In,
            left,
            right,
        } => (key_of(left)?, PropertyTest::In(Expression::clone(right))),
        ExpressionKind::Comparison(comparison) => {
            let [link] = &comparison.links[..] else {
                return None;
            };
            (
                key_of(&comparison.first)?,
                PropertyTest::Compare(link.operator, link.operand.clone()),
            )
        }
        _ => return None,
    };
    Some(PropertyCondition { key, test })
}

fn negated(test: PropertyTest) -> PropertyTest {
    use ComparisonOperator::{Equal, Greater, GreaterOrEqual, Less, LessOrEqual, NotEqual};
    match test {
        PropertyTest::In(list) => PropertyTest::NotIn(list),
        PropertyTest::NotIn(list) => PropertyTest::In(list),
        PropertyTest::IsNull => PropertyTest::IsNotNull,
        PropertyTest::IsNotNull => PropertyTest::IsNull,
        PropertyTest::Compare(operator, value) => {
            let opposite = match operator {
                Equal => NotEqual,
                NotEqual => Equal,
                Less => GreaterOrEqual,
                LessOrEqual => Greater,
                Greater => LessOrEqual,
                GreaterOrEqual => Less,
            };
            PropertyTest::Compare(opposite, value)
        }
    }
}
