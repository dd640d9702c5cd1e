//! The Cedar schema against which policies are validated.

use std::collections::BTreeMap;
use std::fmt;

use cedar_policy::Schema;
use retrograph_graph::visibility::{Kind, Test};

use crate::error::PolicyError;

/// The attribute of an element that has the labels of a node, or the type of a relationship as its only item.
pub(crate) const LABELS: &str = "labels";

/// The attribute of the context that names the key, in the actions on one property.
pub(crate) const PROPERTY: &str = "property";

/// The attributes that every principal has.
pub(crate) const OF_PRINCIPAL: [&str; 3] = ["name", "tenant", "roles"];

/// The attributes that a context may have.
pub(crate) const OF_CONTEXT: [&str; 4] = ["time", "purpose", "region", PROPERTY];

/// The type of a declared property or attribute. Cedar has no floats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttributeType {
    /// A single value.
    One(Kind),
    /// A list, which policies see as a set.
    Set(Kind),
}

impl AttributeType {
    /// The test that a value of this type passes.
    pub(crate) const fn test(self) -> Test {
        match self {
            Self::One(kind) => Test::Is(kind),
            Self::Set(kind) => Test::IsListOf(kind),
        }
    }
}

impl fmt::Display for AttributeType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::One(Kind::Boolean) => f.write_str("Bool"),
            Self::One(Kind::Integer) => f.write_str("Long"),
            Self::One(Kind::String) => f.write_str("String"),
            Self::One(Kind::Instant) => f.write_str("datetime"),
            Self::Set(kind) => write!(f, "Set<{}>", Self::One(*kind)),
        }
    }
}

/// What policies may read besides the built-in attributes. Each of these may be absent, so a policy has to test it with `has`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Declarations {
    /// Properties of nodes and relationships, as in `resource.region`.
    pub properties: BTreeMap<String, AttributeType>,
    /// Attributes of users and claims of their tokens, as in `principal.clearance`.
    pub attributes: BTreeMap<String, AttributeType>,
}

/// What a policy decides about an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Traverse,
    Read,
    Create,
    Delete,
    SetProperty,
    SetLabels,
    Reclassify,
}

impl Action {
    const ALL: [Self; 7] = [
        Self::Traverse,
        Self::Read,
        Self::Create,
        Self::Delete,
        Self::SetProperty,
        Self::SetLabels,
        Self::Reclassify,
    ];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Traverse => "traverse",
            Self::Read => "read",
            Self::Create => "create",
            Self::Delete => "delete",
            Self::SetProperty => "setProperty",
            Self::SetLabels => "setLabels",
            Self::Reclassify => "reclassify",
        }
    }
}

fn optional(
    declared: &BTreeMap<String, AttributeType>,
    reserved: &[&str],
) -> Result<String, PolicyError> {
    let field = |(name, of): (&String, &AttributeType)| match reserved.contains(&name.as_str()) {
        true => Err(PolicyError::ReservedName(name.clone())),
        false => Ok(format!(", \"{}\"?: {of}", name.escape_debug())),
    };
    declared.iter().map(field).collect()
}

impl Declarations {
    pub(crate) fn schema(&self) -> Result<Schema, PolicyError> {
        let properties = optional(&self.properties, &[LABELS])?;
        let attributes = optional(&self.attributes, &OF_PRINCIPAL)?;
        let actions = Action::ALL.map(|action| {
            let key = match action {
                Action::Read | Action::SetProperty => format!(", {PROPERTY}: String"),
                _ => String::new(),
            };
            format!(
                "action \"{}\" appliesTo {{ principal: User, resource: [Node, Relationship], \
                 context: {{ time: datetime, purpose?: String, region?: String{key} }} }};",
                action.name()
            )
        });
        let text = format!(
            "entity Role;
             entity User in [Role] {{ name: String, tenant: String, roles: Set<String>{attributes} }};
             entity Node, Relationship {{ {LABELS}: Set<String>{properties} }};
             {}",
            actions.concat()
        );
        let (schema, _warnings) =
            Schema::from_cedarschema_str(&text).map_err(PolicyError::evaluation)?;
        Ok(schema)
    }
}
