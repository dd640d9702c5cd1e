//! Policies, and privileges on parts of a graph.

use std::fmt::{self, Display, Formatter};

use super::administration::{created, if_exists, names};
use super::name::{Key, Name};
use super::{expression, optional, separated};
use crate::ast::{
    ElementKinds, ElementPrivilege, Identifier, PolicyChange, PolicyClause, PolicyCommand,
    PropertyCondition, PropertyTest, Segment,
};
use crate::parser::precedence;

pub(super) fn clause(f: &mut Formatter<'_>, clause: &PolicyClause) -> fmt::Result {
    // Before a brace a variable would be read as a map projection.
    let version = if clause.is_version { "VERSION " } else { "" };
    write!(f, "UNDER POLICY AS OF {version}({})", clause.moment)?;
    optional(f, " FOR USER ", clause.user.as_ref())?;
    f.write_str(" ")
}

pub(super) fn command(f: &mut Formatter<'_>, command: &PolicyCommand) -> fmt::Result {
    let text = match &command.change {
        PolicyChange::Create(existing, text) => {
            created(f, "POLICY", &command.name, *existing)?;
            Some(text)
        }
        PolicyChange::Alter(text) => {
            write!(f, "ALTER POLICY {}", command.name)?;
            Some(text)
        }
        PolicyChange::Drop {
            if_exists: condition,
        } => {
            write!(f, "DROP POLICY {}", command.name)?;
            if_exists(f, *condition)?;
            None
        }
    };
    match &command.graph {
        Some(graph) => write!(f, " ON GRAPH {graph}")?,
        None => f.write_str(" ON GRAPH *")?,
    }
    optional(f, " AS ", text)
}

pub(super) fn privilege(f: &mut Formatter<'_>, privilege: &ElementPrivilege) -> fmt::Result {
    write!(f, "{} {}", privilege.verb.words(), privilege.action.words())?;
    if privilege.action.has_keys() {
        f.write_str(" {")?;
        names_or_all(f, &privilege.keys)?;
        f.write_str("}")?;
    }
    f.write_str(" ON GRAPH ")?;
    match privilege.graphs.is_empty() {
        true => f.write_str("*")?,
        false => names(f, &privilege.graphs)?,
    }
    let direction = if privilege.verb.revokes() {
        "FROM"
    } else {
        "TO"
    };
    write!(f, " {} {direction} ", privilege.segment)?;
    names(f, &privilege.roles)
}

fn names_or_all(f: &mut Formatter<'_>, names: &[Identifier]) -> fmt::Result {
    match names.is_empty() {
        true => f.write_str("*"),
        false => separated(f, ", ", names, |f, name| Name(name).fmt(f)),
    }
}

impl Display for Segment {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Some(condition) = &self.condition else {
            write!(f, "{} ", self.kinds.word())?;
            return names_or_all(f, &self.names);
        };
        let (open, close) = match self.kinds {
            ElementKinds::Relationships => ("()-[", "]-()"),
            _ => ("(", ")"),
        };
        write!(
            f,
            "FOR {open}n{}",
            if self.names.is_empty() { "" } else { ":" }
        )?;
        separated(f, "|", &self.names, |f, name| Name(name).fmt(f))?;
        write!(f, "{close} WHERE {condition}")
    }
}

impl Display for PropertyCondition {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (key, (operator, operand)) = (Key(&self.key), self.test.parts());
        match self.test {
            PropertyTest::NotIn(_) => write!(f, "NOT n.{key} IN")?,
            _ => write!(f, "n.{key} {operator}")?,
        }
        operand.map_or(Ok(()), |operand| {
            f.write_str(" ")?;
            expression::operand(f, operand, precedence::POSTFIX)
        })
    }
}
