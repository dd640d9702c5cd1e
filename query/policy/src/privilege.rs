//! Neo4j's privileges on elements, written in Cedar.

use retrograph_graph::value::Value;
use retrograph_graph::visibility::Literal;

use crate::declarations::AttributeType;
use crate::error::PolicyError;
use crate::request::cedar_text;
use crate::schema::{Action, quoted};

/// What a privilege grants or denies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PrivilegeAction {
    /// `TRAVERSE`.
    Traverse,
    /// `READ {…}`.
    Read,
    /// `MATCH {…}`: both of these. To deny it for single properties denies only reading them, as in Neo4j.
    Match,
    /// `CREATE`.
    Create,
    /// `DELETE`.
    Delete,
    /// `SET PROPERTY {…}`.
    SetProperty,
    /// `WRITE`: every change except reclassifying.
    Write,
    /// `RECLASSIFY`.
    Reclassify,
}

impl PrivilegeAction {
    /// The action that these words of a statement name.
    #[must_use]
    pub fn named(words: &str) -> Option<Self> {
        Some(match words {
            "TRAVERSE" => Self::Traverse,
            "READ" => Self::Read,
            "MATCH" => Self::Match,
            "CREATE" => Self::Create,
            "DELETE" => Self::Delete,
            "SET PROPERTY" => Self::SetProperty,
            "WRITE" => Self::Write,
            "RECLASSIFY" => Self::Reclassify,
            _ => return None,
        })
    }

    /// Whether statements name properties after it.
    #[must_use]
    pub const fn has_keys(self) -> bool {
        matches!(self, Self::Read | Self::Match | Self::SetProperty)
    }
}

/// How a condition tests a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operator {
    /// `=` or `<>`, with Cedar's symbol.
    Equality(&'static str),
    /// `<`, `<=`, `>` or `>=`.
    Order(&'static str),
    /// `IN`, or its negation if false.
    In(bool),
    /// `IS NULL`, or its negation if false.
    IsNull(bool),
}

impl Operator {
    /// The operator that Cypher writes so.
    #[must_use]
    pub fn named(words: &str) -> Option<Self> {
        Some(match words {
            "=" => Self::Equality("=="),
            "<>" => Self::Equality("!="),
            "IN" | "NOT IN" => Self::In(words == "IN"),
            "IS NULL" | "IS NOT NULL" => Self::IsNull(words == "IS NULL"),
            _ => Self::Order(
                ["<", "<=", ">", ">="]
                    .into_iter()
                    .find(|own| *own == words)?,
            ),
        })
    }
}

/// `WHERE n.property operator value`. As in Cypher, a comparison does not hold for an element without the property.
#[derive(Clone, Debug)]
pub struct Condition {
    /// The key of the property.
    pub property: String,
    /// The test.
    pub operator: Operator,
    /// What the property is compared with, which also gives its type. `IS NULL` ignores it.
    pub value: Value,
}

/// One privilege on nodes or on relationships, for whoever has it.
#[derive(Clone, Debug)]
pub struct Privilege {
    /// Whether it is a `DENY`.
    pub is_denial: bool,
    /// What it grants or denies.
    pub action: PrivilegeAction,
    /// The property that it is about, or all of them.
    pub key: Option<String>,
    /// Whether it is about nodes.
    pub is_of_nodes: bool,
    /// The label or type of the elements, or any.
    pub label: Option<String>,
    /// What the elements have to satisfy.
    pub condition: Option<Condition>,
}

impl Privilege {
    /// The text of a policy that does the same for every principal to whom it is applied.
    ///
    /// # Errors
    /// The condition compares with a value that policies cannot compare.
    pub fn to_cedar(&self) -> Result<String, PolicyError> {
        let (mut text, mut tests) = (String::new(), Vec::new());
        tests.extend(
            self.label
                .iter()
                .map(|label| format!("resource.labels.contains({})", quoted(label))),
        );
        if let Some(condition) = &self.condition {
            let (of, test) = condition.to_cedar()?;
            let declaration = format!("`{}`: {of}", condition.property.replace('`', "``"));
            text = format!("@properties({})\n", quoted(&declaration));
            tests.push(test);
        }
        let effect = if self.is_denial { "forbid" } else { "permit" };
        let kind = if self.is_of_nodes {
            "Node"
        } else {
            "Relationship"
        };
        let statements = self.actions().iter().map(|action| {
            let key = self.key.iter().filter(|_| action.has_key());
            let key = key.map(|key| format!("context.property == {}", quoted(key)));
            let tests = Vec::from_iter(key.chain(tests.iter().cloned()));
            let when = match tests.is_empty() {
                true => String::new(),
                false => format!("\nwhen {{ {} }}", tests.join(" && ")),
            };
            let action = action.name();
            format!(
                "{effect} (principal, action == Action::\"{action}\", resource is {kind}){when};"
            )
        });
        Ok(text + &Vec::from_iter(statements).join("\n"))
    }

    const fn actions(&self) -> &'static [Action] {
        match self.action {
            PrivilegeAction::Traverse => &[Action::Traverse],
            PrivilegeAction::Match if !self.is_denial || self.key.is_none() => {
                &[Action::Traverse, Action::Read]
            }
            PrivilegeAction::Read | PrivilegeAction::Match => &[Action::Read],
            PrivilegeAction::Create => &[Action::Create],
            PrivilegeAction::Delete => &[Action::Delete],
            PrivilegeAction::SetProperty => &[Action::SetProperty],
            PrivilegeAction::Write => &[
                Action::Create,
                Action::Delete,
                Action::SetProperty,
                Action::SetLabels,
            ],
            PrivilegeAction::Reclassify => &[Action::Reclassify],
        }
    }
}

impl Condition {
    /// The type that the property is declared with, and the test.
    fn to_cedar(&self) -> Result<(AttributeType, String), PolicyError> {
        let refused = |reason: &str| {
            PolicyError::Privilege(format!("the condition on `{}` {reason}", self.property))
        };
        let literal = |value: &Value| {
            Literal::of(value).ok_or_else(|| {
                refused(&format!(
                    "has a value of type {}; privileges compare strings, integers, booleans and zoned datetimes",
                    value.type_name()
                ))
            })
        };
        let key = quoted(&self.property);
        let not = |is_kept: bool| if is_kept { "" } else { "!" };
        let (kind, test) = match (self.operator, &self.value) {
            (Operator::IsNull(is_null), _) => {
                return Ok((
                    AttributeType::Any,
                    format!("{}(resource has {key})", not(!is_null)),
                ));
            }
            (Operator::Order(_), Value::String(_) | Value::Bool(_)) => {
                return Err(refused(
                    "asks for an order, which only integers and zoned datetimes have in privileges",
                ));
            }
            (Operator::Equality(symbol) | Operator::Order(symbol), value) => {
                let value = literal(value)?;
                (
                    value.kind(),
                    format!("resource[{key}] {symbol} {}", cedar_text(&value)),
                )
            }
            (Operator::In(is_in), Value::List(items)) if !items.is_empty() => {
                let items = items.iter().map(literal).collect::<Result<Vec<_>, _>>()?;
                if items.iter().any(|item| item.kind() != items[0].kind()) {
                    return Err(refused("has a list with values of several types"));
                }
                let list = Vec::from_iter(items.iter().map(cedar_text)).join(", ");
                (
                    items[0].kind(),
                    format!("{}[{list}].contains(resource[{key}])", not(is_in)),
                )
            }
            (Operator::In(_), _) => {
                return Err(refused("needs a list of one or more values after IN"));
            }
        };
        Ok((
            AttributeType::One(kind),
            format!("resource has {key} && {test}"),
        ))
    }
}
