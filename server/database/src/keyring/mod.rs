//! This member's copy of the [keyring](retrograph_keyring), which seals personal properties and openings.
//!
//! The keyring is a file of the data directory, and is in no log and no backup of the data. The graph `system` says which
//! keyring the database uses and which of its keys are destroyed. Before each use, the member destroys the keys that its
//! copy of `system` lists, so an erasure reaches it as fast as a revocation does.
//!
//! | Domain | Number | Key of |
//! | --- | --- | --- |
//! | 0 | the `key_id` of a sealed value | one element |
//! | [`text_domain`] | milliseconds since 1970 | the openings of one graph that were made then |
//! | [`generation_domain`] | 0, 1, 2, … | what may concern any subject of a graph and its forks; each erasure destroys one |

mod file;
mod orders;

use std::any::Any;
use std::collections::HashSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use arc_swap::{ArcSwap, ArcSwapOption};
use parking_lot::Mutex;
use retrograph_errors::chain;
use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::personal::SubjectKeys;
use retrograph_keyring::{DamagedKeyring, KeyName, Keyring};
use sha2::{Digest as _, Sha256};

pub use self::file::{KEYRING_FILE, move_keyring, restore_keyring};
use self::orders::Orders;
use crate::database::Database;
use crate::registry::RegistryError;

/// The ids of subject keys are given out in blocks of 2²⁰. Neighbouring ids share most of their derivation.
const BLOCK_BITS: u32 = 20;

/// A block is numbered by the time at which it is taken, in steps of 256 µs since 2026. No record of the last one is
/// needed, so a restored database does not repeat ids.
const BLOCK_EPOCH_US: i64 = 1_767_225_600_000_000;

/// The keyring cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyringError {
    /// The database has none.
    #[error(
        "the database has no keyring; `retrograph keyring create` makes one, and `retrograph keyring restore` brings one back"
    )]
    None,
    /// The database has one, but this data directory does not.
    #[error(
        "the keyring {id} is not in {}; a member gets it from the others, and a restored database from `retrograph keyring restore`",
        directory.display()
    )]
    Missing {
        /// Which one the database uses.
        id: String,
        /// The data directory.
        directory: PathBuf,
    },
    /// The data directory has a keyring already.
    #[error("{} exists, and a keyring is never replaced; move it away if it is not needed", path.display())]
    Exists {
        /// Its file.
        path: PathBuf,
    },
    /// Its file cannot be read or written.
    #[error("cannot {action} the keyring {}", path.display())]
    File {
        /// `read` or `write`.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// Its file is damaged.
    #[error("cannot use the keyring {}", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: DamagedKeyring,
    },
    /// It is not known which keys are destroyed.
    #[error(transparent)]
    Registry(#[from] RegistryError),
}

/// The key of an element.
#[must_use]
pub const fn subject_key(key_id: u64) -> KeyName {
    KeyName {
        domain: 0,
        number: key_id,
    }
}

fn domain(kind: u64, hash: [u8; 32]) -> u64 {
    kind << 62 | u64::from_be_bytes(hash.as_chunks().0[0]) >> 2
}

/// The domain of the openings that the graph with an id makes.
#[must_use]
pub fn text_domain(graph: [u8; 16]) -> u64 {
    let hash = Sha256::new_with_prefix(b"retrograph key domain").chain_update(graph);
    domain(1, hash.finalize().into())
}

/// The domain that a graph shares with its forks and restored copies.
#[must_use]
pub fn generation_domain(graph: &Graph) -> u64 {
    domain(2, graph.identity().map_or([0; 32], |it| it.family()))
}

#[derive(Default)]
struct State {
    /// The keyring of the data directory, without the keys that are destroyed.
    local: Option<Arc<Keyring>>,
    /// The id of the keyring that `system` names.
    wanted: Option<Arc<str>>,
    /// How many destructions of `system` it has undergone since it was loaded, and the epoch of the last.
    applied: (u64, u64),
    /// Whether the file has keys that `local` lacks.
    is_dirty: bool,
}

/// The keyring of a database on this member.
pub struct MemberKeyring {
    directory: PathBuf,
    is_read_only: bool,
    system: OnceLock<Weak<Graph>>,
    state: Mutex<State>,
    /// The version of `system` for which the next two hold.
    followed: AtomicU64,
    usable: ArcSwapOption<Keyring>,
    /// The text domains of the graphs whose query texts have a retention.
    retained_texts: ArcSwap<HashSet<u64>>,
    unused_ids: Mutex<Range<u64>>,
}

impl MemberKeyring {
    pub(crate) fn new(directory: &Path, is_read_only: bool) -> Self {
        Self {
            directory: directory.to_owned(),
            is_read_only,
            system: OnceLock::new(),
            state: Mutex::default(),
            followed: AtomicU64::new(u64::MAX),
            usable: ArcSwapOption::empty(),
            retained_texts: ArcSwap::default(),
            unused_ids: Mutex::default(),
        }
    }

    /// The directory of the file.
    fn location(&self) -> Result<PathBuf, KeyringError> {
        file::location(&self.directory)
    }

    pub(crate) fn follow(&self, system: &Arc<Graph>) {
        self.system.get_or_init(|| Arc::downgrade(system));
    }

    /// That of the database in which a graph was opened.
    pub(crate) fn of(graph: &Graph) -> Option<&Self> {
        (graph.subject_keys()? as &dyn Any).downcast_ref()
    }

    fn system(&self) -> Result<Arc<Graph>, KeyringError> {
        self.system
            .get()
            .and_then(Weak::upgrade)
            .ok_or(KeyringError::None)
    }

    /// The keyring without all keys that this member knows to be destroyed.
    ///
    /// # Errors
    /// There is none, or it or `system` cannot be read.
    pub fn current(&self) -> Result<Arc<Keyring>, KeyringError> {
        let system = self.system()?;
        if self.followed.load(Ordering::Acquire) == system.latest().0
            && let Some(keyring) = self.usable.load_full()
        {
            return Ok(keyring);
        }
        self.refresh(&system, &mut self.state.lock())
    }

    fn refresh(
        &self,
        system: &Arc<Graph>,
        state: &mut State,
    ) -> Result<Arc<Keyring>, KeyringError> {
        if state.local.is_none() {
            state.local = file::read(&self.location()?)?.map(Arc::new);
        }
        let read = system.read_latest();
        let orders = Orders::read(&read, state.applied)?;
        state.wanted = orders.keyring;
        self.retained_texts.store(Arc::new(orders.retained_texts));
        let is_wanted =
            |local: &Arc<Keyring>| state.wanted.as_deref().is_none_or(|id| id == local.id());
        let mut usable = state.local.clone().filter(is_wanted);
        if let Some(keyring) = usable.as_mut().filter(|_| orders.applied != state.applied) {
            let after = keyring.destroy(&orders.destroyed, orders.applied.1);
            state.is_dirty |= after.encode() != keyring.encode();
            *keyring = Arc::new(after);
            (state.local, state.applied) = (Some(Arc::clone(keyring)), orders.applied);
        }
        self.usable.store(usable.clone());
        self.followed.store(read.version().0, Ordering::Release);
        usable.ok_or_else(|| match &state.wanted {
            Some(id) => KeyringError::Missing {
                id: id.to_string(),
                directory: self.location().unwrap_or_else(|_| self.directory.clone()),
            },
            None => KeyringError::None,
        })
    }

    /// As [`Self::current`], after making sure that the file exists and has no other keys.
    ///
    /// # Errors
    /// Also if the file cannot be written.
    pub fn save(&self) -> Result<Arc<Keyring>, KeyringError> {
        let mut state = self.state.lock();
        let keyring = self.refresh(&self.system()?, &mut state)?;
        if state.is_dirty || !self.location()?.join(KEYRING_FILE).exists() {
            self.write(&keyring)?;
            state.is_dirty = false;
        }
        Ok(keyring)
    }

    fn write(&self, keyring: &Keyring) -> Result<(), KeyringError> {
        match self.is_read_only {
            true => Err(file::failed(
                "write",
                &self.directory,
                std::io::ErrorKind::ReadOnlyFilesystem.into(),
            )),
            false => file::write(&self.location()?, keyring),
        }
    }

    /// Gives the data directory a keyring, unless it has one that the database can use. An unrelated one is set aside.
    ///
    /// # Errors
    /// The file cannot be written, or the database uses another keyring.
    pub fn install(&self, keyring: Keyring) -> Result<Arc<Keyring>, KeyringError> {
        let mut state = self.state.lock();
        match self.refresh(&self.system()?, &mut state) {
            Err(KeyringError::None | KeyringError::Missing { .. }) => {}
            there => return there,
        }
        if let Some(unrelated) = state.local.take() {
            file::set_aside(&self.location()?, &unrelated)?;
        }
        self.write(&keyring)?;
        *state = State::default();
        drop(state);
        self.save()
    }

    /// Whether the openings of a graph are sealed although it has no personal properties.
    pub(crate) fn retains_texts(&self, graph: [u8; 16]) -> bool {
        if self
            .system()
            .is_ok_and(|system| system.latest().0 != self.followed.load(Ordering::Acquire))
        {
            // Whoever seals an opening finds out whether there is a keyring.
            let _ = self.current();
        }
        let retained = self.retained_texts.load();
        !retained.is_empty() && retained.contains(&text_domain(graph))
    }

    fn keyring(&self) -> Result<Arc<Keyring>, String> {
        self.current().map_err(|error| chain(&error))
    }
}

impl SubjectKeys for MemberKeyring {
    fn new_key(&self) -> Result<u64, String> {
        self.keyring()?;
        // A keyring that `system` does not name has no backup, and the other members lack it.
        if self.state.lock().wanted.is_none() {
            return Err(KeyringError::None.to_string());
        }
        let mut unused = self.unused_ids.lock();
        if unused.is_empty() {
            let block = (MachineClock.now().0 - BLOCK_EPOCH_US)
                .max(0)
                .cast_unsigned()
                >> 8;
            let first = (block << BLOCK_BITS).max(unused.end);
            *unused = first..first + (1 << BLOCK_BITS);
        }
        unused.start += 1;
        Ok(unused.start - 1)
    }

    fn seal(&self, key: u64, context: &[u8], plain: &[u8]) -> Result<Option<Vec<u8>>, String> {
        Ok(self.keyring()?.seal(&[subject_key(key)], context, plain))
    }

    fn open(&self, key: u64, context: &[u8], sealed: &[u8]) -> Result<Option<Vec<u8>>, String> {
        self.keyring()?
            .open(&[subject_key(key)], context, sealed)
            .map_err(|error| error.to_string())
    }

    fn salt(&self, graph: &Graph) -> Result<[u8; 32], String> {
        let keyring = self.keyring()?;
        let salt = keyring
            .first_key(generation_domain(graph))
            .and_then(|name| keyring.salt(name));
        salt.ok_or_else(|| "all keys of the graph are destroyed".to_owned())
    }
}

impl Database {
    /// The keyring of personal properties and openings.
    #[must_use]
    pub fn keyring(&self) -> &MemberKeyring {
        &self.keyring
    }
}
