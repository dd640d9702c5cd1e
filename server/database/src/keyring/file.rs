//! The file of the keyring, which only its owner can read.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use retrograph_keyring::Keyring;
use zeroize::Zeroizing;

use super::KeyringError;

/// Its name in a data directory.
pub const KEYRING_FILE: &str = "keyring";

pub(super) fn failed(action: &'static str, directory: &Path, source: io::Error) -> KeyringError {
    KeyringError::File {
        action,
        path: directory.join(KEYRING_FILE),
        source,
    }
}

pub(super) fn read(directory: &Path) -> Result<Option<Keyring>, KeyringError> {
    let path = directory.join(KEYRING_FILE);
    match fs::read(&path).map(Zeroizing::new) {
        Ok(bytes) => Keyring::decode(&bytes)
            .map(Some)
            .map_err(|source| KeyringError::Damaged { path, source }),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(failed("read", directory, error)),
    }
}

/// Replaces the file atomically.
pub(super) fn write(directory: &Path, keyring: &Keyring) -> Result<(), KeyringError> {
    let path = directory.join(KEYRING_FILE);
    let new = path.with_extension("new");
    let replace = || -> io::Result<()> {
        let mut file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&new)?;
        file.write_all(&keyring.encode())?;
        file.sync_all()?;
        let old = OpenOptions::new().write(true).open(&path);
        fs::rename(&new, &path)?;
        File::open(directory)?.sync_all()?;
        // On a file system that writes in place, this also removes the destroyed keys from the free blocks.
        old.map_or(Ok(()), |mut old| {
            io::copy(&mut io::repeat(0).take(old.metadata()?.len()), &mut old)?;
            old.sync_all()
        })
    };
    replace().map_err(|error| failed("write", directory, error))
}

/// Keeps a keyring that the database does not use under another name, because other data may need it.
pub(super) fn set_aside(directory: &Path, keyring: &Keyring) -> Result<(), KeyringError> {
    let path = directory.join(KEYRING_FILE);
    fs::rename(&path, path.with_extension(keyring.id()))
        .map_err(|error| failed("write", directory, error))
}

/// Puts a keyring from a backup into a data directory, which a server may have open.
///
/// # Errors
/// The directory has a keyring, or cannot be written.
pub fn restore_keyring(directory: &Path, keyring: &Keyring) -> Result<(), KeyringError> {
    let path = directory.join(KEYRING_FILE);
    match path.exists() {
        true => Err(KeyringError::Exists { path }),
        false => write(directory, keyring),
    }
}
