//! The labels and relationship types that are in use in a view: something has them, or an index or a constraint is
//! about them.
//!
//! Names are never forgotten, so the catalog knows every one there ever was. Counting is what makes a transaction
//! note that it looked.

use std::sync::Arc;

use retrograph_graph::GraphRead;
use retrograph_graph::ids::{LabelId, TypeId};

use crate::base::error::QueryError;
use crate::base::schema_items::{constraint_items, index_items};

/// The labels, by name.
pub(crate) fn labels(read: &GraphRead) -> Result<Vec<(LabelId, Arc<str>)>, QueryError> {
    read.note_names();
    let named = named_by_schema(read, false);
    let mut found = Vec::new();
    for (id, name) in read.label_names()? {
        if read.count_nodes(Some(id))? > 0 || named.contains(&name) {
            found.push((id, name));
        }
    }
    found.sort_by(|left, right| left.1.cmp(&right.1));
    Ok(found)
}

/// The relationship types, by name.
pub(crate) fn types(read: &GraphRead) -> Result<Vec<(TypeId, Arc<str>)>, QueryError> {
    read.note_names();
    let named = named_by_schema(read, true);
    let mut found = Vec::new();
    for (id, name) in read.type_names()? {
        if read.count_relationships(Some(id))? > 0 || named.contains(&name) {
            found.push((id, name));
        }
    }
    found.sort_by(|left, right| left.1.cmp(&right.1));
    Ok(found)
}

fn named_by_schema(read: &GraphRead, of_relationships: bool) -> Vec<Arc<str>> {
    let indexes = index_items(read)
        .into_iter()
        .filter(|item| item.is_relationship == of_relationships)
        .flat_map(|item| item.names);
    let constraints = constraint_items(read)
        .into_iter()
        .filter(|item| item.is_relationship == of_relationships)
        .map(|item| item.target);
    indexes.chain(constraints).collect()
}
