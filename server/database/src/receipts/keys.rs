//! The keys that sign receipts and tree heads: in the data directory, sealed.

use std::io;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_keys::{
    FileKeys, KeyError, KeyName, KeyStatement, KeyStore, Passphrase, Seal, StoredKey, durable,
};

use super::ReceiptError;

use crate::database::Database;

/// The name of the key that signs, and the beginning of those of the ledgers.
pub(super) const NAME: &str = "retrograph";

/// The file of keys in a data directory, and the one that opens it.
const FILES: [&str; 2] = ["signing.keys", "machine.key"];

/// The file with the public keys, for those who check receipts.
const PUBLIC: &str = "signing.pub";

/// The signing keys of a data directory, opened when they are first needed.
#[derive(Default)]
pub(super) struct SigningKeys {
    open: Mutex<Option<Arc<FileKeys>>>,
    passphrase: OnceLock<Passphrase>,
}

impl SigningKeys {
    /// Says what seals them in place of the key of the machine.
    pub fn seal_with(&self, passphrase: Passphrase) {
        // It is said once, by who starts the server.
        let _ = self.passphrase.set(passphrase);
    }

    /// The file of keys.
    pub fn open(&self, directory: &Path) -> Result<Arc<FileKeys>, KeyError> {
        let mut open = self.open.lock();
        if let Some(keys) = &*open {
            return Ok(Arc::clone(keys));
        }
        let [keys, machine] = FILES.map(|name| directory.join(name));
        let seal = self.passphrase.get().cloned().map(Seal::Passphrase);
        let keys = Arc::new(FileKeys::open(
            &keys,
            seal.unwrap_or(Seal::MachineKey(machine)),
        )?);
        *open = Some(Arc::clone(&keys));
        Ok(keys)
    }

    /// The key that signs; made when first asked for, with the file of its public part.
    pub fn current(&self, directory: &Path) -> Result<StoredKey, ReceiptError> {
        let keys = self.open(directory)?;
        let name: KeyName = NAME.parse()?;
        if let Some(key) = keys.find(&name)? {
            return Ok(key);
        }
        match keys.create(&name, now()) {
            Ok(made) => publish(directory, &made).map(|()| made).map_err(Into::into),
            // Another thread was first.
            Err(KeyError::Exists(_)) => self.current(directory),
            Err(error) => Err(error.into()),
        }
    }

    /// Makes another key in place of the one that signs, which vouches for it unless it is lost.
    pub fn exchange(&self, directory: &Path, is_lost: bool) -> Result<StoredKey, ReceiptError> {
        self.current(directory)?;
        let keys = self.open(directory)?;
        let name: KeyName = NAME.parse()?;
        let made = match is_lost {
            true => keys.replace(&name, now())?,
            false => keys.rotate(&name, now())?,
        };
        publish(directory, &made)?;
        Ok(made)
    }
}

/// Writes the file of public keys: the one that signs, then those before it, whose receipts stay good.
fn publish(directory: &Path, key: &StoredKey) -> Result<(), KeyError> {
    let statements = key.statements.iter().rev();
    let known = statements.filter_map(|note| note.text().parse::<KeyStatement>().ok());
    let lines: String = known.map(|known| format!("{}\n", known.key)).collect();
    let path = directory.join(PUBLIC);
    durable::publish(&path, lines.as_bytes()).map_err(|source| KeyError::Io {
        action: "write",
        path,
        source,
    })
}

/// Seconds since 1970.
fn now() -> u64 {
    u64::try_from(MachineClock.now().0.div_euclid(1_000_000)).unwrap_or(0)
}

impl Database {
    /// The folder of the signing keys. Opening them makes them, which would change a backup, and hide that an old backup is one.
    pub(super) fn keys_folder(&self) -> Result<&Path, KeyError> {
        match self.is_read_only() && !has_keys(self.path()) {
            false => Ok(self.path()),
            true => Err(KeyError::Io {
                action: "make signing keys in",
                path: self.path().to_owned(),
                source: io::Error::other("the directory is a backup, or can only be read"),
            }),
        }
    }
}

/// Whether a data directory has signing keys.
pub(crate) fn has_keys(directory: &Path) -> bool {
    directory.join(FILES[0]).exists()
}
