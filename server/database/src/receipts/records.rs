//! What the ledger of the graph `system` records besides its own commits: the tree heads of all other graphs, and the
//! notes that introduce keys. So a witness of that one ledger vouches for all, and no key signs in secret.
//!
//! A record is a leaf like the statement about an answer. Its id says what it is, and orders behind those of receipts:
//!
//! ```text
//! tree head  f1 ‖ hash of the ledger's name(7) ‖ size(8)     the three lines of the head
//! key        f2 ‖ hash of the note(15)                       the signed note
//! job        f3 ‖ …                                          in the ledger of its graph, see `jobs`
//! gap        f4 ‖ instant(8)                                 see `outbox::interruptions`
//! trail      f5 ‖ …                                          see `audit::saved`
//! progress   f6 ‖ …                                          see `outbox::progress`
//! ```

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use retrograph_errors::chain;
use retrograph_graph::{Graph, GraphError};
use retrograph_heads::TreeHead;
use retrograph_keys::{KeyError, KeyStatement, KeyStore, SignedNote, VerifierKey};
use retrograph_runtime::{Schedule, Task};
use sha2::{Digest, Sha256};

use super::outbox::Unsent;
use super::{ReceiptError, ledger_name};
use crate::database::Database;
use crate::health::report;

/// The last id that a receipt can have.
pub(crate) const LAST_RECEIPT: [u8; 16] = id_of(&[0xef], 0xff);

const HEAD: u8 = 0xf1;
const KEY: u8 = 0xf2;
/// The last id of what only a database with a signing key states: receipts, and records of heads and keys.
pub(crate) const LAST_SIGNED: [u8; 16] = id_of(&[KEY], 0xff);
pub(crate) const JOB: u8 = 0xf3;
pub(super) const INTERRUPTION: u8 = 0xf4;
pub(super) const SAVED_TRAIL: u8 = 0xf5;
pub(super) const PROGRESS: u8 = 0xf6;

/// How often tree heads are recorded, of ledgers that have grown.
const PERIOD: Duration = Duration::from_secs(5);

/// The id that begins with some bytes, and has another one in all other places.
pub(crate) const fn id_of(start: &[u8], rest: u8) -> [u8; 16] {
    let mut id = [rest; 16];
    id.split_at_mut(start.len()).0.copy_from_slice(start);
    id
}

fn head_id(ledger: &str, size: u64) -> [u8; 16] {
    let hash = Sha256::digest(ledger);
    id_of(&[&[HEAD], &hash[..7], &size.to_be_bytes()].concat(), 0)
}

/// A record with the number of its leaf.
pub(super) type Record = (u64, Vec<u8>);

/// The records from one id to another, up to so many.
fn records(
    graph: &Graph,
    bounds: [[u8; 16]; 2],
    count_max: usize,
) -> Result<Vec<Record>, GraphError> {
    let mut found = Vec::new();
    graph.statements(bounds, |stated| {
        let leaf = graph.statement(&stated.id)?;
        found.extend(leaf.map(|leaf| (leaf.index, leaf.public)));
        Ok::<_, GraphError>(found.len() < count_max)
    })?;
    Ok(found)
}

impl Database {
    /// The first tree head of a graph that is recorded and has so many leaves or more.
    pub(super) fn recorded_head(&self, ledger: &str, size: u64) -> Result<Vec<Record>, GraphError> {
        let bounds = [size, u64::MAX].map(|size| head_id(ledger, size));
        records(self.system.graph(), bounds, 1)
    }

    /// The notes about keys that are recorded, in the order of the ledger.
    pub(super) fn recorded_keys(&self) -> Result<Vec<Record>, GraphError> {
        let bounds = [0, 0xff].map(|rest| id_of(&[KEY], rest));
        let mut found = records(self.system.graph(), bounds, usize::MAX)?;
        found.sort_unstable();
        Ok(found)
    }

    /// Has a note recorded that introduces a key. If that is a key of this server, its signatures are kept with it.
    pub(super) fn record_key(&self, note: &SignedNote) -> Result<(), ReceiptError> {
        match self.receipts.keys.open(self.keys_folder()?)?.certify(note) {
            Ok(()) | Err(KeyError::OtherKey) => self.record(key_record(note), &mut HashSet::new()),
            Err(error) => Err(error.into()),
        }
    }

    /// Has a record made, unless it is there or among those that are `sent` already.
    fn record(
        &self,
        (id, public): ([u8; 16], String),
        sent: &mut HashSet<[u8; 16]>,
    ) -> Result<(), ReceiptError> {
        let graph = Arc::clone(self.system.graph());
        if graph.statement(&id)?.is_some() || !sent.insert(id) {
            return Ok(());
        }
        self.receipts.outbox.check_room(&graph)?;
        let unsent = Unsent {
            graph,
            id,
            public: public.into_bytes(),
            private: Vec::new(),
        };
        Ok(self.receipts.outbox.push(unsent)?)
    }

    /// Has the heads of the graphs recorded that this member leads, its progress and interruptions, and the notes about its keys; the first time that
    /// makes its key. `sent` is kept from one time to the next.
    fn record_all(
        &self,
        sent: &mut HashSet<[u8; 16]>,
        is_stopping: bool,
    ) -> Result<(), ReceiptError> {
        let mut due = Vec::from_iter(self.due_progress(is_stopping));
        for (_, group) in self.open_groups() {
            let graph = group.graph();
            let is_due = graph.is_leading() && !Arc::ptr_eq(graph, self.system.graph());
            if let Some(name) = ledger_name(graph).filter(|_| is_due) {
                let (size, root) = graph.ledger_root();
                due.push((
                    head_id(&name, size),
                    TreeHead::new(&name, size, root)?.to_string(),
                ));
            }
        }
        self.receipts.outbox.note_progress();
        let interruptions = self.unrecorded_interruptions()?.into_iter();
        due.extend(interruptions.map(|it| (it.id(), serde_json::json!(it).to_string())));
        let key = self.signing_key();
        due.extend(key.iter().flat_map(|key| &key.statements).map(key_record));
        let ids: HashSet<_> = due.iter().map(|(id, _)| *id).collect();
        sent.retain(|id| ids.contains(id));
        for record in due {
            self.record(record, sent).inspect_err(|_| sent.clear())?;
        }
        key.map(drop)
    }
}

/// The public keys of all members, former ones included, that have recorded one in the ledger of `system`.
///
/// # Errors
/// The graph cannot be read.
pub fn recorded_signing_keys(system: &Graph) -> Result<Vec<VerifierKey>, GraphError> {
    let mut keys = Vec::new();
    for (_, note) in records(
        system,
        [0, 0xff].map(|rest| id_of(&[KEY], rest)),
        usize::MAX,
    )? {
        let statement = SignedNote::parse(&note)
            .ok()
            .and_then(|note| KeyStatement::read(&note).ok());
        keys.extend(
            statement
                .map(|statement| statement.key)
                .filter(|key| !keys.contains(key)),
        );
    }
    Ok(keys)
}

fn key_record(note: &SignedNote) -> ([u8; 16], String) {
    let note = note.to_string();
    (
        id_of(&[&[KEY], &Sha256::digest(&note)[..15]].concat(), 0),
        note,
    )
}

/// Starts the task that records the tree heads and the keys of a server, a last time when it stops. When this returns, the server
/// has a key that signs, or has said why not.
///
/// # Errors
/// There is no thread for it.
pub fn keep_records(database: &Arc<Database>) -> std::io::Result<Task> {
    if let Some(reason) = database.signing_key().ok().and_then(|key| key.locked) {
        report(
            "of this server",
            "gives no receipts",
            &chain(&ReceiptError::Locked(reason)),
        );
    }
    let schedule = Schedule::every("records", PERIOD)
        .first_after(Duration::ZERO)
        .with_last_round()
        .warns("tree heads and keys cannot be recorded");
    let (own, mut sent) = (Arc::clone(database), HashSet::new());
    database.tasks.start(schedule, move |round| {
        own.record_all(&mut sent, round.is_last)
            .map_err(|error| chain(&error))
    })
}
