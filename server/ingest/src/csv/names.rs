//! The names that all rows of a file have, as some events number them. They are looked up once, not for each row.

use std::sync::Arc;

use super::header::{Field, Header};
use crate::events::{Events, Name, Numbering};

/// See the module.
pub(crate) struct Names {
    numbering: Numbering,
    pub file: Name,
    /// The labels or the type of the whole file.
    pub of_group: Vec<Name>,
    /// For each field, if it is a property.
    pub keys: Vec<Option<Name>>,
    /// For each id of the header.
    pub spaces: Vec<Name>,
}

impl Names {
    pub fn new(
        file: &Arc<str>,
        of_group: &[Arc<str>],
        header: &Header,
        events: &mut Events,
    ) -> Self {
        let key = |field: &Field| match field {
            Field::Property { name, .. }
            | Field::Id {
                property: Some((name, _)),
                ..
            } => Some(events.name(name)),
            _ => None,
        };
        Self {
            keys: header.fields.iter().map(key).collect(),
            spaces: header
                .ids
                .iter()
                .map(|(space, _)| events.name(space))
                .collect(),
            of_group: of_group.iter().map(|name| events.name(name)).collect(),
            file: events.name(file),
            numbering: events.numbering(),
        }
    }

    /// Whether these events number them so.
    pub fn are_of(&self, events: &Events) -> bool {
        self.numbering == events.numbering()
    }
}
