//! The index of a backup: two lines, a JSON document and its Ed25519 signature in hexadecimal.
//!
//! The document shows the tree head of each graph, so that it can be anchored or handed to an auditor without the key. The
//! names of the graphs and their files are in its encrypted part.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use retrograph_graph::Graph;
use retrograph_ledger::Hash;
use retrograph_server::ledger_name;
use serde::{Deserialize, Serialize};

use crate::chunks::Chunk;
use crate::error::Result;
use crate::name::{self, Time};
use crate::repository::{ALTERED, MISSING, Repository, to_json};

pub(crate) const INDEXES: &str = "index";

const REMEDY: &str = "put it back from a copy or delete it, or choose another backup with --backup";

/// The size and the root of the ledger of a graph.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Head {
    pub leaves: u64,
    pub root: String,
}

impl Head {
    pub(crate) fn new(leaves: u64, root: Hash) -> Self {
        Self {
            leaves,
            root: root.to_string(),
        }
    }

    /// Whether the ledger of a graph has this head, or had it earlier.
    pub(crate) fn is_of(&self, graph: &Graph) -> bool {
        self.leaves <= graph.ledger_root().0
            && graph
                .ledger()
                .root(self.leaves)
                .is_ok_and(|root| root.to_string() == self.root)
    }
}

/// The id and the incarnation of a graph. Within one such *line*, a log index always stands for the same entry.
pub(crate) fn line_of(graph: &Graph) -> String {
    graph.identity().map_or_else(String::new, |identity| {
        format!("{}/{}", hex::encode(identity.graph), identity.incarnation)
    })
}

/// One graph in a backup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Snapshot {
    pub group: u64,
    pub name: String,
    pub line: String,
    pub ledger: String,
    pub head: Head,
    /// The last log entry that it has applied.
    pub index: u64,
    pub version: u64,
    /// Its oldest version. Older programs do not say.
    #[serde(default)]
    pub horizon: u64,
    /// The time of its last commit.
    pub time: Time,
    /// The instant up to which it has every commit.
    pub through: Time,
    /// The size of its files, and how much was uploaded for them.
    pub bytes: u64,
    pub uploaded: u64,
    /// The list of its files.
    pub manifest: Chunk,
}

impl Snapshot {
    /// Describes a checkpoint whose files are not uploaded yet.
    pub(crate) fn of(group: u64, name: &str, graph: &Graph, through: Time) -> Self {
        let (applied, leaves, root) = graph.position();
        Self {
            group,
            name: name.to_owned(),
            line: line_of(graph),
            ledger: ledger_name(graph).unwrap_or_default(),
            head: Head::new(leaves, root),
            index: applied.index,
            horizon: graph.horizon().0,
            version: applied.version.0,
            time: applied.time.0,
            through,
            bytes: 0,
            uploaded: 0,
            manifest: Chunk::default(),
        }
    }
}

/// A backup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Backup {
    pub id: String,
    pub begun: Time,
    pub database: String,
    /// The line of `system`. Group numbers stand for the same graphs only within one timeline.
    pub timeline: String,
    /// Whether all graphs were asked for.
    pub is_of_all: bool,
    /// Whether it has all graphs that its copy of `system` lists.
    pub is_complete: bool,
    /// By group, so `system` is the first.
    pub snapshots: Vec<Snapshot>,
}

impl Backup {
    pub(crate) fn object(&self) -> String {
        format!("{INDEXES}/{}", self.id)
    }

    pub(crate) fn snapshot(&self, group: u64) -> Option<&Snapshot> {
        let at = self
            .snapshots
            .binary_search_by_key(&group, |snapshot| snapshot.group);
        self.snapshots.get(at.ok()?)
    }
}

#[derive(Serialize, Deserialize)]
struct Document {
    backup: String,
    time: String,
    key: String,
    heads: Vec<LedgerHead>,
    /// The [`Backup`], encrypted, in base64.
    sealed: String,
}

#[derive(Serialize, Deserialize)]
struct LedgerHead {
    ledger: String,
    #[serde(flatten)]
    head: Head,
}

impl Repository {
    pub(crate) fn write_index(&self, backup: &Backup) -> Result<()> {
        let head = |snapshot: &Snapshot| LedgerHead {
            ledger: snapshot.ledger.clone(),
            head: snapshot.head.clone(),
        };
        let document = to_json(&Document {
            backup: backup.id.clone(),
            time: name::shown(backup.begun),
            key: self.key.public(),
            heads: backup.snapshots.iter().map(head).collect(),
            sealed: STANDARD.encode(self.seal(&backup.object(), &to_json(backup))?),
        });
        let signature = self.key.sign(&document);
        self.objects.create(
            &backup.object(),
            [&document[..], b"\n", signature.as_bytes(), b"\n"].concat(),
        )?;
        Ok(())
    }

    /// An index as it is stored.
    pub(crate) fn index_bytes(&self, object: &str) -> Result<Vec<u8>> {
        Ok(self
            .objects
            .get(object, None)?
            .ok_or_else(|| self.damaged(object, MISSING, REMEDY))?
            .bytes)
    }

    pub(crate) fn read_index(&self, object: &str) -> Result<Backup> {
        let bytes = self.index_bytes(object)?;
        let lines: Vec<_> = bytes.split(|byte| *byte == b'\n').collect();
        let document = match lines[..] {
            [document, signature, []] if self.key.has_signed(document, signature) => document,
            _ => return Err(self.damaged(object, "has no valid signature of this key", REMEDY)),
        };
        let open = || {
            let document: Document = serde_json::from_slice(document).ok()?;
            let backup: Backup = serde_json::from_slice(
                &self
                    .key
                    .open(object, STANDARD.decode(document.sealed).ok()?)?,
            )
            .ok()?;
            self.database
                .as_ref()
                .is_none_or(|own| *own == backup.database)
                .then_some(backup)
        };
        open().ok_or_else(|| self.damaged(object, ALTERED, REMEDY))
    }
}
