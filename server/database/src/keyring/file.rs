//! The file of the keyring, which only its owner can read.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use retrograph_keyring::Keyring;
use zeroize::Zeroizing;

use super::KeyringError;
use crate::data_dir::{DataDir, write_durably};
use crate::database::DatabaseError;

/// Its name in a data directory.
pub const KEYRING_FILE: &str = "keyring";

/// The file of a data directory that names the directory of its keyring, if that is another one.
const LOCATION_FILE: &str = "keyring.location";

/// The directory in which a data directory has its keyring.
pub(super) fn location(data: &Path) -> Result<PathBuf, KeyringError> {
    let path = data.join(LOCATION_FILE);
    match fs::read_to_string(&path) {
        Ok(named) => Ok(named.trim_end_matches('\n').into()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(data.to_owned()),
        Err(source) => Err(KeyringError::File {
            action: "read",
            path,
            source,
        }),
    }
}

/// Has a data directory keep its keyring in another directory from now on, and moves the keyring there if there is one.
///
/// # Errors
/// The data directory is in use, the other directory has another keyring, or a file cannot be written.
pub fn move_keyring(data: &Path, to: &Path) -> Result<(), DatabaseError> {
    let _locked = DataDir::open(data, false)?;
    let work = || {
        let from = location(data)?;
        let made = fs::create_dir_all(to).and_then(|()| fs::canonicalize(to));
        let to = made.map_err(|error| failed("write", to, error))?;
        if fs::canonicalize(&from).is_ok_and(|from| from == to) {
            return Ok(());
        }
        // An interrupted move has left the same keyring there, and a lost volume may have been put back there.
        match (read(&from)?, read(&to)?) {
            (Some(own), Some(other)) if own.encode() != other.encode() => {
                return Err(KeyringError::Exists {
                    path: to.join(KEYRING_FILE),
                });
            }
            (Some(own), _) => write(&to, &own)?,
            (None, _) => {}
        }
        let named = to.as_os_str().as_encoded_bytes();
        write_durably(data, &data.join(LOCATION_FILE), named)
            .map_err(|error| failed("write", data, error))?;
        let old = from.join(KEYRING_FILE);
        let removed = OpenOptions::new().write(true).open(&old).and_then(|file| {
            overwrite(file)?;
            fs::remove_file(&old)
        });
        match removed {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(failed("remove", &from, error))
            }
            _ => Ok(()),
        }
    };
    work().map_err(DatabaseError::Keyring)
}

/// On a file system that writes in place, this also removes destroyed keys from the free blocks.
fn overwrite(mut file: File) -> io::Result<()> {
    io::copy(&mut io::repeat(0).take(file.metadata()?.len()), &mut file)?;
    file.sync_all()
}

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
        old.map_or(Ok(()), overwrite)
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
pub fn restore_keyring(data: &Path, keyring: &Keyring) -> Result<(), KeyringError> {
    let directory = &location(data)?;
    let path = directory.join(KEYRING_FILE);
    match path.exists() {
        true => Err(KeyringError::Exists { path }),
        false => write(directory, keyring),
    }
}
