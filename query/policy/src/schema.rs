//! The Cedar schema against which policies are validated.

use std::collections::BTreeMap;

use cedar_policy::Schema;

use crate::declarations::{AttributeType, Declarations};
use crate::error::PolicyError;

/// The attribute of an element that has the labels of a node, or the type of a relationship as its only item.
pub(crate) const LABELS: &str = "labels";

/// The attribute of the context that names the key, in the actions on one property.
pub(crate) const PROPERTY: &str = "property";

/// The attributes that every principal has.
pub(crate) const OF_PRINCIPAL: [&str; 3] = ["name", "tenant", "roles"];

/// The attributes that a context may have.
pub(crate) const OF_CONTEXT: [&str; 4] = ["time", "purpose", "region", PROPERTY];

/// What a policy decides about an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Action {
    /// To see that it exists, with its labels or type.
    Traverse,
    /// To see one of its properties.
    Read,
    /// To create it.
    Create,
    /// To delete it.
    Delete,
    /// To set or remove one of its properties.
    SetProperty,
    /// To add or remove labels.
    SetLabels,
    /// To change a label or a property that the caller's policies read.
    Reclassify,
}

impl Action {
    pub(crate) const ALL: [Self; 7] = [
        Self::Traverse,
        Self::Read,
        Self::Create,
        Self::Delete,
        Self::SetProperty,
        Self::SetLabels,
        Self::Reclassify,
    ];

    /// Whether it is about one property, which `context.property` names.
    pub(crate) const fn has_key(self) -> bool {
        matches!(self, Self::Read | Self::SetProperty)
    }

    /// Its name in Cedar.
    #[must_use]
    pub const fn name(self) -> &'static str {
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

fn optional(declared: &BTreeMap<String, AttributeType>) -> String {
    let field = |(name, of): (&String, &AttributeType)| match of {
        // Nothing can be done with an empty record but to test for it.
        AttributeType::Any => format!(", {}?: {{}}", quoted(name)),
        _ => format!(", {}?: {of}", quoted(name)),
    };
    declared.iter().map(field).collect()
}

/// A string literal of Cedar.
pub(crate) fn quoted(text: &str) -> String {
    format!("\"{}\"", text.escape_debug())
}

pub(crate) fn schema(declarations: &Declarations) -> Result<Schema, PolicyError> {
    let (properties, attributes) = (
        optional(&declarations.properties),
        optional(&declarations.attributes),
    );
    let actions = Action::ALL.map(|action| {
        let key = match action.has_key() {
            true => format!(", {PROPERTY}: String"),
            false => String::new(),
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
