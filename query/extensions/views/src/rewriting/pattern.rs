//! A `MATCH` of fixed length, in a form that does not depend on how its labels and predicates were written.

use std::fmt::Write as _;

use retrograph_cypher::ast::{
    Clause, Comparison, ComparisonLink, ComparisonOperator, Direction, Expression,
    ExpressionKind as Kind, Identifier, LabelExpression, LogicalOperator, MatchMode, NodePattern,
    Query, RelationshipPattern,
};

use super::expression::{
    Name, as_variable, identifier, of_kind, quoted, shadows, spells, variable, where_clause,
};

/// The most nodes and relationships of a pattern. Upkeep runs two queries for each.
const ELEMENTS_MAX: usize = 32;

#[derive(Clone)]
pub(crate) struct Node {
    pub name: Name,
    pub labels: Vec<Name>,
}

#[derive(Clone)]
pub(crate) struct Relationship {
    pub name: Name,
    /// Sorted; empty for any type.
    pub types: Vec<Name>,
    /// The places of the nodes on its left and on its right.
    pub ends: [usize; 2],
    pub direction: Direction,
}

#[derive(Clone, Default)]
pub(crate) struct Pattern {
    pub repeats_elements: bool,
    pub nodes: Vec<Node>,
    pub relationships: Vec<Relationship>,
    /// The conjuncts of all property maps and `WHERE`s, except for plain tests of labels.
    pub predicates: Vec<Expression>,
    /// The variables that the text declares. The other elements have made-up names.
    pub declared: Vec<Name>,
}

impl Pattern {
    /// The pattern with which a query begins, and the clauses after it.
    pub fn leading(query: &Query) -> Option<(Self, &[Clause])> {
        let [Clause::Match(clause), rest @ ..] = &query.first.clauses[..] else {
            return None;
        };
        if clause.optional || !query.unions.is_empty() || query.next.is_some() {
            return None;
        }
        let pattern = Self {
            repeats_elements: clause.mode == Some(MatchMode::RepeatableElements),
            ..Self::default()
        };
        let mut reader = Reader {
            pattern,
            text: query.to_string(),
            made_up: 0,
            conditions: Vec::from_iter(clause.predicate.clone()),
        };
        for path in &clause.patterns {
            if path.variable.is_some() || path.search.is_some() || path.selector.is_some() {
                return None;
            }
            reader.conditions.extend(path.predicate.as_deref().cloned());
            let mut left = reader.node(&path.start)?;
            for step in &path.steps {
                let right = reader.node(&step.node)?;
                reader.relationship(step.relationship()?, [left, right])?;
                left = right;
            }
        }
        let Reader {
            mut pattern,
            conditions,
            ..
        } = reader;
        conditions
            .into_iter()
            .for_each(|condition| pattern.require(condition));
        let variables = pattern.variables();
        (!pattern.predicates.iter().any(|it| shadows(it, &variables))).then_some((pattern, rest))
    }

    /// The names of the relationships, then those of the nodes.
    pub fn variables(&self) -> Vec<Name> {
        let relationships = self.relationships.iter().map(|it| &it.name);
        relationships
            .chain(self.nodes.iter().map(|it| &it.name))
            .cloned()
            .collect()
    }

    pub fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|node| *node.name == *name)
    }

    /// Whether an expression is a variable of the pattern.
    pub fn is_element(&self, expression: &Expression) -> bool {
        as_variable(expression).is_some_and(|name| {
            self.node(name).is_some() || self.relationships.iter().any(|it| it.name == *name)
        })
    }

    fn require(&mut self, condition: Expression) {
        if let Kind::HasLabels {
            subject,
            labels: LabelExpression::All(labels),
        } = &condition.kind
            && let Some(node) = self
                .nodes
                .iter_mut()
                .find(|node| as_variable(subject) == Some(&node.name))
        {
            node.labels
                .extend(labels.iter().map(|label| label.name.clone()));
            node.labels.sort();
            node.labels.dedup();
            return;
        }
        match condition.kind {
            Kind::Logical {
                operator: LogicalOperator::And,
                operands,
            } => operands
                .into_iter()
                .for_each(|operand| self.require(operand)),
            _ => self.predicates.push(condition),
        }
    }

    /// The clause. A name is written if `is_needed` says so, or the text has declared it.
    pub fn text(&self, is_needed: impl Fn(&Name) -> bool) -> String {
        let name = |name: &Name| {
            if is_needed(name) || self.declared.contains(name) {
                quoted(name)
            } else {
                String::new()
            }
        };
        let mut is_written = vec![false; self.nodes.len()];
        let mut node = |at: usize| {
            let labels = if std::mem::replace(&mut is_written[at], true) {
                &[]
            } else {
                &self.nodes[at].labels[..]
            };
            format!("({}{})", name(&self.nodes[at].name), labels_text(labels))
        };
        let (mut paths, mut last) = (Vec::<String>::new(), None);
        for relationship in &self.relationships {
            let [left, right] = relationship.ends;
            let mut path = paths
                .pop_if(|_| last == Some(left))
                .unwrap_or_else(|| node(left));
            let types = Vec::from_iter(relationship.types.iter().map(|it| quoted(it))).join("|");
            let colon = if types.is_empty() { "" } else { ":" };
            let (before, after) = match relationship.direction {
                Direction::Outgoing => ("-", "->"),
                Direction::Incoming => ("<-", "-"),
                Direction::Either => ("-", "-"),
            };
            let _ = write!(
                path,
                "{before}[{}{colon}{types}]{after}{}",
                name(&relationship.name),
                node(right)
            );
            paths.push(path);
            last = Some(right);
        }
        let is_lone = |at: &usize| !self.relationships.iter().any(|it| it.ends.contains(at));
        paths.extend((0..self.nodes.len()).filter(is_lone).map(node));
        let mode = if self.repeats_elements {
            "REPEATABLE ELEMENTS "
        } else {
            ""
        };
        format!(
            "MATCH {mode}{}{}",
            paths.join(", "),
            where_clause(&self.predicates)
        )
    }
}

/// `:A:B`.
pub(crate) fn labels_text(labels: &[Name]) -> String {
    labels
        .iter()
        .flat_map(|label| [":".to_owned(), quoted(label)])
        .collect()
}

/// The predicate that a node has some labels.
pub(crate) fn has_labels(node: &str, labels: &[Name]) -> Expression {
    let labels = LabelExpression::All(labels.iter().map(|label| identifier(label)).collect());
    of_kind(Kind::HasLabels {
        subject: Box::new(variable(node)),
        labels,
    })
}

/// Builds a pattern from the syntax tree.
struct Reader {
    pattern: Pattern,
    /// The whole query, whose words are not used as made-up names.
    text: String,
    made_up: usize,
    conditions: Vec<Expression>,
}

impl Reader {
    fn name(&mut self, declared: Option<&Identifier>) -> Option<Name> {
        if self.pattern.nodes.len() + self.pattern.relationships.len() >= ELEMENTS_MAX {
            return None;
        }
        if let Some(declared) = declared {
            self.pattern.declared.push(declared.name.clone());
            return Some(declared.name.clone());
        }
        loop {
            self.made_up += 1;
            let name = format!("_{}", self.made_up);
            if !spells(&self.text, &name) {
                return Some(name.into());
            }
        }
    }

    fn node(&mut self, node: &NodePattern) -> Option<usize> {
        let is_it = |known: &Node| {
            node.variable
                .as_ref()
                .is_some_and(|it| it.name == known.name)
        };
        let at = match self.pattern.nodes.iter().position(is_it) {
            Some(at) => at,
            None => {
                let name = self.name(node.variable.as_ref())?;
                self.pattern.nodes.push(Node {
                    name,
                    labels: Vec::new(),
                });
                self.pattern.nodes.len() - 1
            }
        };
        let name = self.pattern.nodes[at].name.clone();
        self.conditions.extend(node.labels.clone().map(|labels| {
            of_kind(Kind::HasLabels {
                subject: Box::new(variable(&name)),
                labels,
            })
        }));
        self.details(&name, node.properties.as_deref(), node.predicate.as_deref())?;
        Some(at)
    }

    fn relationship(&mut self, written: &RelationshipPattern, ends: [usize; 2]) -> Option<()> {
        let is_repeated = written
            .variable
            .as_ref()
            .is_some_and(|it| self.pattern.declared.contains(&it.name));
        if written.length.is_some()
            || written.quantifier.is_some()
            || written.formula.is_some()
            || is_repeated
        {
            return None;
        }
        let name = self.name(written.variable.as_ref())?;
        self.details(
            &name,
            written.properties.as_deref(),
            written.predicate.as_deref(),
        )?;
        let mut types = Vec::from_iter(written.types.iter().map(|it| it.name.clone()));
        types.sort();
        types.dedup();
        self.pattern.relationships.push(Relationship {
            name,
            types,
            ends,
            direction: written.direction,
        });
        Some(())
    }

    fn details(
        &mut self,
        name: &str,
        properties: Option<&Expression>,
        predicate: Option<&Expression>,
    ) -> Option<()> {
        self.conditions.extend(predicate.cloned());
        let entries = match properties.map(|it| &it.kind) {
            None => &[][..],
            Some(Kind::Map(entries)) => entries,
            Some(_) => return None,
        };
        for (at, entry) in entries.iter().enumerate() {
            if entries[..at].iter().any(|earlier| earlier.key == entry.key) {
                return None;
            }
            let first = Box::new(of_kind(Kind::Property {
                subject: Box::new(variable(name)),
                key: entry.key.clone(),
            }));
            let links = vec![ComparisonLink {
                operator: ComparisonOperator::Equal,
                operand: entry.value.clone(),
            }];
            self.conditions
                .push(of_kind(Kind::Comparison(Comparison { first, links })));
        }
        Some(())
    }
}
