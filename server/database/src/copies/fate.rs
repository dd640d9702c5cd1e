//! What features declare about their records.

use std::collections::BTreeMap;

use parking_lot::RwLock;

use super::SettingKind;
use crate::database::Database;

/// What becomes of the records with one label when a graph is copied or dropped.
#[derive(Clone, Debug)]
pub enum Fate {
    /// The records belong to the server or to a tenant, and no copy or drop changes them.
    Server,
    /// A graph and all its copies use the same records, which outlive them.
    Shared,
    /// A record tells of the graph in its property `group`. No copy gets the record, and it outlives the graph.
    Stays,
    /// As [`Self::Stays`], but the graph's log has the record too, from which the feature lists it again for a restored graph.
    Restored,
    /// A record is a setting of the graph in its property `group`, and has a `name` that is unique there. Every copy gets a record
    /// of its own, and the record is dropped with its graph.
    Copied {
        /// What messages call such a record, for example "view".
        noun: &'static str,
    },
    /// A record is a setting from which the feature derives a record for every copy. It outlives its graph.
    Derived(SettingKind),
}

impl Fate {
    /// The word by which `graph.recordKinds` shows it.
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Server => "server",
            Self::Shared => "shared",
            Self::Stays => "stays",
            Self::Restored => "restored",
            Self::Copied { .. } => "copied",
            Self::Derived(_) => "derived",
        }
    }
}

/// The fates of the features' records, by label.
#[derive(Default)]
pub(crate) struct Fates(RwLock<BTreeMap<&'static str, Fate>>);

impl Fates {
    pub(super) fn all(&self) -> BTreeMap<&'static str, Fate> {
        self.0.read().clone()
    }
}

impl Database {
    /// Declares the fate of the records with a label.
    pub fn declare_fate(&self, label: &'static str, fate: Fate) {
        self.fates.0.write().insert(label, fate);
    }
}
