//! Items that are alike but for their ids, values, lines and texts.

use std::sync::Arc;

use retrograph_graph::value::Value;

use super::{Events, Head, Kind};
use crate::change::Mode;

/// What such items have in common.
pub struct Shape {
    /// What they do.
    pub mode: Mode,
    /// Where they stand.
    pub file: Arc<str>,
    /// Of relationships; none of nodes.
    pub type_name: Option<Arc<str>>,
    /// Of nodes.
    pub labels: Vec<Arc<str>>,
    /// Those of their ids. Relationships have two or three, [in this order](Kind::Relationship).
    pub spaces: Vec<Arc<str>>,
    /// The names of their properties.
    pub keys: Vec<Arc<str>>,
}

impl Events {
    /// Appends an item, with an id for each space of its shape and a value for each key.
    pub fn push_row<'t>(
        &mut self,
        shape: &Shape,
        ids: impl IntoIterator<Item = &'t str>,
        values: impl IntoIterator<Item = Value>,
        (line, text): (u64, &str),
    ) {
        for (space, id) in shape.spaces.iter().zip(ids) {
            let space = self.name(space);
            self.push_id(space, [id]);
        }
        for label in &shape.labels {
            let label = self.name(label);
            self.push_label(label);
        }
        for (key, value) in shape.keys.iter().zip(values) {
            let key = self.name(key);
            self.push_property(key, value);
        }
        let type_name = shape.type_name.as_ref().map(|name| self.name(name));
        let head = Head {
            kind: type_name.map_or(Kind::Node, Kind::Relationship),
            mode: shape.mode,
            file: self.name(&shape.file),
            line,
        };
        self.end_item(head, text);
    }
}
