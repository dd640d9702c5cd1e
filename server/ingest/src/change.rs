//! What a source yields: one change of the graph, in the source's own names.

use std::fmt;
use std::sync::Arc;

use compact_str::CompactString;
use retrograph_graph::value::Value;

/// The name of a node within a source: an id in an id space. Spaces keep the ids of people and of
/// documents apart where both count from 1.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ExternalId {
    /// The id space; empty for the default one.
    pub space: Arc<str>,
    /// The id.
    pub id: CompactString,
}

impl ExternalId {
    pub(crate) fn borrowed(&self) -> IdRef<'_> {
        IdRef {
            space: &self.space,
            id: &self.id,
        }
    }
}

impl fmt::Display for ExternalId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.borrowed().fmt(f)
    }
}

/// An [`ExternalId`] whose texts are kept elsewhere.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct IdRef<'i> {
    /// The id space.
    pub space: &'i Arc<str>,
    /// The id.
    pub id: &'i str,
}

/// Stands before each of the two forms of an id that has two: first the exact one, then the written one.
pub(crate) const ID_FORMS: &str = "\u{1E}";

/// Stands between the columns in the exact form of an id.
pub(crate) const ID_PARTS: &str = "\u{1F}";

impl<'i> IdRef<'i> {
    /// The exact and the written form, if they differ.
    #[inline]
    pub(crate) fn forms(self) -> Option<(&'i str, &'i str)> {
        self.id.strip_prefix(ID_FORMS)?.split_once(ID_FORMS)
    }

    /// The form that tells the id from others: (1, 23) is not (12, 3), and the integer 007 is 7.
    #[inline]
    pub(crate) fn exact(self) -> &'i str {
        self.forms().map_or(self.id, |forms| forms.0)
    }

    /// Its columns as the file has them, joined. A file with one column for the id names the node by this
    /// form, as for `neo4j-admin`, and the checksums of jobs are made of it.
    #[inline]
    pub(crate) fn written(self) -> &'i str {
        self.forms().map_or(self.id, |forms| forms.1)
    }

    pub(crate) fn to_id(self) -> ExternalId {
        ExternalId {
            space: self.space.clone(),
            id: self.id.into(),
        }
    }
}

impl fmt::Display for IdRef<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = self.exact().replace(ID_PARTS, "', '");
        if self.space.is_empty() {
            write!(f, "'{id}'")
        } else {
            write!(f, "'{id}' of {}", self.space)
        }
    }
}

/// What a change does with its element.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Makes it; a node whose id exists already is rejected.
    #[default]
    Create,
    /// Makes it, or updates it where it exists.
    Merge,
    /// Sets the properties given (null removes) and adds the labels given; rejected where it does
    /// not exist.
    Update,
    /// Gives it exactly these labels and properties; rejected where it does not exist.
    Replace,
    /// Deletes it, a node with its relationships; rejected where it does not exist.
    Delete,
    /// Has it hold with exactly these labels and properties in the stated period, whether it did or not; makes it if its id
    /// is new. It comes last because checksums of jobs hold the numbers of modes.
    Put,
}

/// Properties by name. Names do not repeat.
pub type Properties = Vec<(Arc<str>, Value)>;

/// A change of one element, or of the schema.
#[derive(Clone, Debug)]
pub enum Change {
    /// A node.
    Node {
        /// Its id, if relationships or later changes refer to it.
        key: Option<ExternalId>,
        /// Ids it has in other id spaces.
        more_keys: Vec<ExternalId>,
        /// Its labels.
        labels: Vec<Arc<str>>,
        /// Its properties.
        properties: Properties,
        /// What to do.
        mode: Mode,
    },
    /// A relationship. Merge, update and delete find it by its type and ends, or by its id if it came
    /// with an id and a time.
    Relationship {
        /// Its id, if later changes refer to it.
        key: Option<ExternalId>,
        /// Its type.
        type_name: Arc<str>,
        /// Where it starts.
        start: ExternalId,
        /// Where it ends.
        end: ExternalId,
        /// Its properties.
        properties: Properties,
        /// What to do.
        mode: Mode,
    },
    /// A constraint or an index, as the statement that makes it: what `SHOW CONSTRAINTS` and `SHOW
    /// INDEXES` give as `createStatement`, here and in Neo4j. One that is there already is no error.
    Schema {
        /// `CREATE CONSTRAINT …` or `CREATE … INDEX …`.
        statement: Arc<str>,
    },
}

impl Change {
    /// A new node.
    #[must_use]
    pub const fn node(key: ExternalId, labels: Vec<Arc<str>>, properties: Properties) -> Self {
        Self::Node {
            key: Some(key),
            more_keys: Vec::new(),
            labels,
            properties,
            mode: Mode::Create,
        }
    }

    /// A new relationship.
    #[must_use]
    pub const fn relationship(
        type_name: Arc<str>,
        start: ExternalId,
        end: ExternalId,
        properties: Properties,
    ) -> Self {
        Self::Relationship {
            key: None,
            type_name,
            start,
            end,
            properties,
            mode: Mode::Create,
        }
    }

    /// What it does with its element.
    #[must_use]
    pub const fn mode(&self) -> Mode {
        match self {
            Self::Node { mode, .. } | Self::Relationship { mode, .. } => *mode,
            Self::Schema { .. } => Mode::Create,
        }
    }
}
