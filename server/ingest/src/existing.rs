//! Nodes of the graph that a source refers to by an id of its own.

use std::sync::Arc;

use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphError, GraphRead};

use crate::change::IdRef;
use crate::loader::{KnownNodes, LoadOptions};

/// An id space whose ids are a property of nodes that are in the graph already. Ids without a space are
/// looked for in all of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExistingSpace {
    /// The id space.
    pub space: Arc<str>,
    /// The label of the nodes.
    pub label: Arc<str>,
    /// The property that holds the id.
    pub key: Arc<str>,
}

impl ExistingSpace {
    /// Reads `Space=Label.key`, or `Label.key` for the space of that name.
    ///
    /// # Errors
    /// If the text has another form.
    pub fn parse(text: &str) -> Result<Self, String> {
        let wrong = || format!("`{text}` is not of the form Space=Label.key");
        let (space, property) = match text.split_once('=') {
            Some((space, property)) => (Some(space), property),
            None => (None, text),
        };
        let (label, key) = property.split_once('.').ok_or_else(wrong)?;
        if label.is_empty() || key.is_empty() {
            return Err(wrong());
        }
        let space = space.unwrap_or(label);
        Ok(Self {
            space: space.into(),
            label: label.into(),
            key: key.into(),
        })
    }

    /// Why the space has no node, if that looks like a mistake. The first run of a daily import into an
    /// empty graph is none.
    pub(crate) fn mistake(
        &self,
        read: &GraphRead,
        options: &LoadOptions,
    ) -> Result<Option<String>, GraphError> {
        let Self { label, key, .. } = self;
        let is_named = |name: &Arc<str>| options.existing.iter().any(|of| of.label == *name);
        let mut mistake = None;
        for (id, name) in read.label_names()? {
            let is_meant = name.eq_ignore_ascii_case(label)
                || (options.create_ends.as_ref() == Some(&name) && !is_named(&name));
            if !is_meant || read.count_nodes(Some(id))? == 0 {
                continue;
            }
            if name == *label {
                mistake = Some(format!("no {label} has `{key}` as a text or an integer"));
                break;
            }
            mistake = Some(format!(
                "no node has the label `{label}`; there is `{name}`"
            ));
        }
        Ok(mistake.map(|mistake| format!("--existing {label}.{key}: {mistake}")))
    }
}

/// Adds the nodes of a space to the map, as they were before a job began. Returns how many there are.
pub(crate) fn preload(
    graph: &Arc<Graph>,
    space: &ExistingSpace,
    first_version: Option<Version>,
    ids: &mut KnownNodes,
) -> Result<u64, GraphError> {
    let read = match first_version {
        Some(version) => graph.read_at(Version(version.0.saturating_sub(1)))?,
        None => graph.read_latest(),
    };
    let catalog = read.catalog();
    let (Some(label), Some(key)) = (catalog.label(&space.label), catalog.key(&space.key)) else {
        return Ok(0);
    };
    let mut count = 0;
    read.pass_nodes_of(Some(label), |node, data| {
        let id = match data.property(key)? {
            Value::String(id) => id,
            Value::Int(id) => id.to_string().into(),
            _ => return Ok(()),
        };
        count += 1;
        let space = &space.space;
        ids.insert_existing(IdRef { space, id: &id }, node);
        Ok::<_, GraphError>(())
    })?;
    Ok(count)
}
