//! The patterns of a private query: paths of fixed length, with one label on each node and one type on each relationship.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_cypher::ast::{
    ComparisonOperator, Direction, Expression, ExpressionKind, Identifier, LabelExpression, Match,
    NodePattern, PathPattern, PathStep,
};

use super::{Checked, PrivateQuery, refuse};
use crate::term::Term;

/// A node or a relationship of the pattern, by its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Element {
    Node(usize),
    Relationship(usize),
}

#[derive(Clone, Debug)]
pub(crate) struct Node {
    /// Its variable; empty if it has none.
    pub(crate) variable: Arc<str>,
    pub(crate) label: Arc<str>,
}

#[derive(Clone, Debug)]
pub(crate) struct Relationship {
    pub(crate) start: usize,
    pub(crate) end: usize,
    pub(crate) kind: Arc<str>,
    pub(crate) is_directed: bool,
    /// Its MATCH clause. Within one clause, no relationship of the graph is matched twice.
    pub(crate) clause: usize,
}

/// The patterns of all MATCH clauses, without their predicates.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pattern {
    pub(crate) nodes: Vec<Node>,
    pub(crate) relationships: Vec<Relationship>,
    pub(crate) clauses: usize,
    variables: HashMap<Arc<str>, Element>,
}

impl Pattern {
    pub(crate) fn element(&self, variable: &Identifier) -> Checked<Element> {
        match self.variables.get(&variable.name) {
            Some(element) => Ok(*element),
            None => refuse(
                variable.span,
                format!("variable `{variable}` is not defined"),
                "use a variable of the pattern",
            ),
        }
    }

    /// The label or the type.
    pub(crate) fn name_of(&self, element: Element) -> &str {
        match element {
            Element::Node(node) => &self.nodes[node].label,
            Element::Relationship(relationship) => &self.relationships[relationship].kind,
        }
    }

    fn declare(&mut self, variable: Option<&Identifier>, element: Element) -> Checked<()> {
        match variable {
            Some(name)
                if self
                    .variables
                    .insert(Arc::clone(&name.name), element)
                    .is_some() =>
            {
                refuse(
                    name.span,
                    format!("variable `{name}` is defined twice"),
                    "give each relationship a variable of its own",
                )
            }
            _ => Ok(()),
        }
    }
}

impl PrivateQuery {
    pub(super) fn matching(&mut self, clause: &Match) -> Checked<()> {
        if clause.mode.is_some() || !clause.hints.is_empty() {
            return refuse(
                clause.span,
                "a private query takes no match mode and no hints",
                "remove them",
            );
        }
        let mut inline = Vec::new();
        for path in &clause.patterns {
            self.path(path, &mut inline)?;
        }
        for predicate in inline.into_iter().chain(&clause.predicate) {
            let condition = self.term(predicate)?;
            self.conditions.push(condition);
        }
        self.pattern.clauses += 1;
        Ok(())
    }

    /// Adds a path. Its inline predicates are left for later, because they may use any variable of the clause.
    fn path<'q>(&mut self, path: &'q PathPattern, inline: &mut Vec<&'q Expression>) -> Checked<()> {
        if path.variable.is_some() || path.search.is_some() || path.selector.is_some() {
            return refuse(
                path.span,
                "a private query cannot name or search for paths",
                "write a plain pattern such as `(p:Person)-[:OWNS]->(a:Account)`",
            );
        }
        let mut last = self.node(&path.start, inline)?;
        for step in &path.steps {
            last = self.step(last, step, inline)?;
        }
        inline.extend(path.predicate.as_deref());
        Ok(())
    }

    fn step<'q>(
        &mut self,
        last: usize,
        step: &'q PathStep,
        inline: &mut Vec<&'q Expression>,
    ) -> Checked<usize> {
        let link = step
            .relationship()
            .filter(|link| link.length.is_none() && link.quantifier.is_none());
        let Some(link) = link else {
            return refuse(
                step.node.span,
                "a path of variable length could pass through other units",
                "write each step out",
            );
        };
        let ([kind], None) = (&link.types[..], &link.formula) else {
            return refuse(
                link.span,
                "each relationship of a private query needs exactly one type",
                "name it, as in `-[:OWNS]->`",
            );
        };
        let next = self.node(&step.node, inline)?;
        let (start, end) = if link.direction == Direction::Incoming {
            (next, last)
        } else {
            (last, next)
        };
        let element = Element::Relationship(self.pattern.relationships.len());
        self.pattern.relationships.push(Relationship {
            start,
            end,
            kind: Arc::clone(&kind.name),
            is_directed: link.direction != Direction::Either,
            clause: self.pattern.clauses,
        });
        self.pattern.declare(link.variable.as_ref(), element)?;
        self.properties(element, link.properties.as_deref())?;
        inline.extend(link.predicate.as_deref());
        Ok(next)
    }

    fn node<'q>(
        &mut self,
        node: &'q NodePattern,
        inline: &mut Vec<&'q Expression>,
    ) -> Checked<usize> {
        let labels = node
            .labels
            .as_ref()
            .map_or(Some(&[][..]), LabelExpression::as_labels);
        let known = node
            .variable
            .as_ref()
            .and_then(|variable| self.pattern.variables.get(&variable.name));
        let index = match (known.copied(), labels) {
            (Some(Element::Node(index)), Some(labels))
                if labels
                    .iter()
                    .all(|it| it.name == self.pattern.nodes[index].label) =>
            {
                index
            }
            (None, Some([label])) => {
                let index = self.pattern.nodes.len();
                self.pattern.nodes.push(Node {
                    variable: node
                        .variable
                        .as_ref()
                        .map_or_else(|| "".into(), |it| Arc::clone(&it.name)),
                    label: Arc::clone(&label.name),
                });
                self.pattern
                    .declare(node.variable.as_ref(), Element::Node(index))?;
                index
            }
            _ => {
                let reason = "each node of a private query needs exactly one label, which says whose data it is";
                return refuse(node.span, reason, "name it, as in `(p:Person)`");
            }
        };
        self.properties(Element::Node(index), node.properties.as_deref())?;
        inline.extend(node.predicate.as_deref());
        Ok(index)
    }

    fn properties(&mut self, element: Element, properties: Option<&Expression>) -> Checked<()> {
        let Some(properties) = properties else {
            return Ok(());
        };
        let ExpressionKind::Map(entries) = &properties.kind else {
            return refuse(
                properties.span,
                "the properties of a pattern must be written out",
                "write `{key: $value}`",
            );
        };
        for entry in entries {
            let operands = [self.column(element, &entry.key), self.term(&entry.value)?];
            self.conditions
                .push(Term::Comparison(ComparisonOperator::Equal, operands.into()));
        }
        Ok(())
    }
}
