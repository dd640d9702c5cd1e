//! Legal holds, which keep the [horizon](super::retention) from passing a version.
//!
//! Holds, releases and horizons are entries of one log, so all members agree on which came first. A horizon stops at the
//! oldest held version. A hold on a version that the horizon has passed already has no effect, and its proposer is told so.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::encoding::DecodeError;
use super::encoding::varint::{Reader, put_u64};
use super::kv::{Family, OrderedStore};
use super::rows::meta::{CUSTODY_FORMAT, HOLDS_PREFIX};
use super::rows::{Key, prefix_end, put_bytes, read_text};
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::Version;
use crate::log::entry::{ENTRY_BYTES_MAX, Entry};

/// The longest description of a hold.
const DESCRIPTION_BYTES_MAX: usize = ENTRY_BYTES_MAX / 2;

/// A hold as the graph knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hold {
    /// What identifies it.
    pub id: Arc<str>,
    /// The case, by which refusals name it.
    pub case: Arc<str>,
    /// The oldest version that it keeps readable.
    pub from: Version,
    /// Everything else that its owner says of it. The graph does not read it.
    pub description: Arc<[u8]>,
}

impl Hold {
    pub(crate) fn key(id: &str) -> Key {
        let mut key = Key::from(&HOLDS_PREFIX);
        key.extend_from_slice_copy(id.as_bytes());
        key
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        put_bytes(self.id.as_bytes(), out);
        put_bytes(self.case.as_bytes(), out);
        put_u64(self.from.0, out);
        out.extend_from_slice(&self.description);
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            id: read_text(reader, "id of a hold")?.into(),
            case: read_text(reader, "case of a hold")?.into(),
            from: Version(reader.varint("version of a hold")?),
            description: reader.rest().into(),
        })
    }
}

/// The holds in force, by id.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Holds(BTreeMap<Arc<str>, Hold>);

impl Holds {
    pub fn load(store: &dyn OrderedStore) -> Result<Self, GraphError> {
        let mut holds = Self::default();
        let mut rows = store.scan(
            Family::Meta,
            &HOLDS_PREFIX,
            &prefix_end(&HOLDS_PREFIX),
            false,
        )?;
        while rows.valid() {
            holds.add_row(rows.key(), rows.value())?;
            rows.next();
        }
        rows.status()?;
        Ok(holds)
    }

    pub fn add_row(&mut self, key: &[u8], value: &[u8]) -> Result<(), GraphError> {
        let hold = Hold::decode(&mut Reader::new(value))?;
        if *key != *Hold::key(&hold.id) {
            return Err(GraphError::corrupt("holds", "one is kept under another id"));
        }
        self.0.insert(Arc::clone(&hold.id), hold);
        Ok(())
    }

    /// Adds a hold unless it comes too late. Returns whether it did.
    pub fn place(&mut self, hold: Hold, horizon: Version) -> bool {
        let is_in_time = horizon <= hold.from;
        if is_in_time {
            self.0.insert(Arc::clone(&hold.id), hold);
        }
        is_in_time
    }

    pub fn release(&mut self, id: &str) {
        self.0.remove(id);
    }

    fn oldest(&self) -> Option<&Hold> {
        self.0.values().min_by_key(|hold| hold.from)
    }

    /// How far a horizon may move towards a version.
    pub fn limit(&self, version: Version) -> Version {
        self.oldest().map_or(version, |hold| hold.from.min(version))
    }
}

impl Graph {
    /// The holds in force, by id.
    #[must_use]
    pub fn holds(&self) -> Vec<Hold> {
        self.replica().holds.load().0.values().cloned().collect()
    }

    /// The hold that keeps the horizon from moving to a version, if there is one.
    #[must_use]
    pub fn hold_before(&self, version: Version) -> Option<Hold> {
        let holds = self.replica().holds.load_full();
        holds.oldest().filter(|hold| hold.from < version).cloned()
    }

    /// Places a hold. When this returns, no member gives up its versions until it is released.
    ///
    /// # Errors
    /// The horizon has passed its first version, this member does not lead the graph, another member does not allow the
    /// format, or the log cannot be written.
    pub fn place_hold(&self, hold: Hold) -> Result<(), CommitError> {
        let (id, version, bytes) = (Arc::clone(&hold.id), hold.from, hold.description.len());
        if bytes > DESCRIPTION_BYTES_MAX {
            return Err(GraphError::TransactionTooLarge {
                limit: DESCRIPTION_BYTES_MAX,
            }
            .into());
        }
        if self.replica().format() < CUSTODY_FORMAT && !self.can_apply(CUSTODY_FORMAT) {
            let reason = format!(
                "a hold needs storage format {CUSTODY_FORMAT}, which a member does not allow yet"
            );
            return Err(CommitError::Refused { reason });
        }
        self.leader()?.put_alone(self, &Entry::Hold(hold), bytes)?;
        match self.replica().holds.load().0.contains_key(&id) {
            true => Ok(()),
            false => Err(GraphError::BeforeHorizon {
                version,
                horizon: self.horizon(),
            }
            .into()),
        }
    }

    /// Releases a hold. Nothing happens if there is none of that id.
    ///
    /// # Errors
    /// This member does not lead the graph, or the log cannot be written.
    pub fn release_hold(&self, id: &str) -> Result<(), CommitError> {
        match self.replica().holds.load().0.contains_key(id) {
            true => self
                .leader()?
                .put_alone(self, &Entry::Release(id), id.len()),
            false => Ok(()),
        }
    }
}
