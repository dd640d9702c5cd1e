//! The properties and attributes that a policy may read, as the annotations of its text declare them:
//!
//! ```text
//! @properties("owner: String, teams: Set<String>, `valid until`: datetime")
//! @attributes("clearance: Long")
//! ```

use std::collections::BTreeMap;
use std::fmt;

use cedar_policy::PolicySet;
use retrograph_graph::visibility::{Kind, Test};

use crate::schema::{LABELS, OF_PRINCIPAL};

const KINDS: [(&str, Kind); 4] = [
    ("Bool", Kind::Boolean),
    ("Long", Kind::Integer),
    ("String", Kind::String),
    ("datetime", Kind::Instant),
];

/// The type of a declared property or attribute. Cedar has no floats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AttributeType {
    /// A single value.
    One(Kind),
    /// A list, which policies see as a set.
    Set(Kind),
    /// Any value of a property. A policy can only test whether there is one.
    Any,
}

impl AttributeType {
    /// The test that a value of this type passes.
    pub(crate) const fn test(self) -> Test {
        match self {
            Self::One(kind) => Test::Is(kind),
            Self::Set(kind) => Test::IsListOf(kind),
            Self::Any => Test::Exists,
        }
    }

    fn named(name: &str) -> Option<Self> {
        let kind = |name: &str| {
            KINDS
                .into_iter()
                .find(|(own, _)| *own == name.trim())
                .map(|(_, kind)| kind)
        };
        match name
            .strip_prefix("Set<")
            .and_then(|rest| rest.strip_suffix('>'))
        {
            Some(item) => kind(item).map(Self::Set),
            None if name == "Any" => Some(Self::Any),
            None => kind(name).map(Self::One),
        }
    }
}

impl fmt::Display for AttributeType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::One(kind) => {
                let named = KINDS.into_iter().find(|(_, own)| own == kind);
                f.write_str(named.map_or("", |(name, _)| name))
            }
            Self::Set(kind) => write!(f, "Set<{}>", Self::One(*kind)),
            Self::Any => f.write_str("Any"),
        }
    }
}

type Declared = BTreeMap<String, AttributeType>;

/// What a policy may read besides the built-in attributes. Each of these may be absent, so a policy has to test it with `has`.
#[derive(Debug, Default)]
pub(crate) struct Declarations {
    /// Properties of nodes and relationships, as in `resource.region`.
    pub properties: Declared,
    /// Attributes of users and claims of their tokens, as in `principal.clearance`.
    pub attributes: Declared,
}

impl Declarations {
    /// The declarations of all statements of a text. Each holds for the whole text.
    pub(crate) fn of(statements: &PolicySet) -> Result<Self, String> {
        let mut all = Self::default();
        for statement in statements.policies() {
            let list = |name| statement.annotation(name).unwrap_or_default();
            declare(list("properties"), &[LABELS], &mut all.properties)?;
            declare(list("attributes"), &OF_PRINCIPAL, &mut all.attributes)?;
        }
        match all.attributes.values().any(|of| *of == AttributeType::Any) {
            true => Err("only properties can have the type `Any`".to_owned()),
            false => Ok(all),
        }
    }
}

/// Reads `name: Type, …`.
fn declare(mut list: &str, reserved: &[&str], declared: &mut Declared) -> Result<(), String> {
    while !list.trim().is_empty() {
        let (name, rest) = name_at(list.trim_start())
            .ok_or_else(|| format!("expected `name: Type` in the declaration {list:?}"))?;
        let (written, rest) = rest.split_once(',').unwrap_or((rest, ""));
        let of = AttributeType::named(written.trim()).ok_or_else(|| {
            format!(
                "`{name}` has the unknown type `{}`; the types are String, Long, Bool, datetime, Set<…> of one of them, and Any",
                written.trim()
            )
        })?;
        if reserved.contains(&name.as_str()) {
            return Err(format!(
                "`{name}` cannot be declared, because policies have a built-in attribute of that name"
            ));
        }
        if declared
            .insert(name.clone(), of)
            .is_some_and(|before| before != of)
        {
            return Err(format!("`{name}` is declared with two types"));
        }
        list = rest;
    }
    Ok(())
}

/// A name, plain or in backticks as in Cypher, and the text after its colon.
fn name_at(text: &str) -> Option<(String, &str)> {
    let Some(mut rest) = text.strip_prefix('`') else {
        let (name, rest) = text.split_once(':')?;
        let is_name = !name.trim().is_empty() && !name.contains(',');
        return is_name.then(|| (name.trim().to_owned(), rest));
    };
    let mut name = String::new();
    loop {
        let (piece, after) = rest.split_once('`')?;
        name.push_str(piece);
        match after.strip_prefix('`') {
            Some(after) => {
                name.push('`');
                rest = after;
            }
            None => return Some((name, after.trim_start().strip_prefix(':')?)),
        }
    }
}
