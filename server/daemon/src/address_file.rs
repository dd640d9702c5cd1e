//! How commands find the server that has their data directory open.
//!
//! One process at a time has a data directory. A server leaves in it a file with its process id and where it listens
//! for commands on this machine; it counts as long as that process holds the lock of the directory.

use std::fs::{File, TryLockError};
use std::io;
use std::net::SocketAddr;
use std::path::Path;

use retrograph_lock::FileLock;

const ADDRESS_FILE: &str = "server.address";
const LOCK_FILE: &str = "LOCK";

/// Says where this process serves a data directory.
pub(crate) fn leave(data: &Path, address: SocketAddr) -> io::Result<()> {
    let new = data.join(format!("{ADDRESS_FILE}.new"));
    let text = format!("{} http://{address}\n", std::process::id());
    std::fs::write(&new, text)?;
    std::fs::rename(new, data.join(ADDRESS_FILE))
}

/// Says it no more.
pub(crate) fn withdraw(data: &Path) {
    // What is left counts no longer than the lock.
    let _ = std::fs::remove_file(data.join(ADDRESS_FILE));
}

/// Where the server listens that has a data directory open, if one has.
#[must_use]
pub fn find(data: &Path) -> Option<String> {
    let text = std::fs::read_to_string(data.join(ADDRESS_FILE)).ok()?;
    let (process, endpoint) = text.trim().split_once(' ')?;
    let lock = data.join(LOCK_FILE);
    let owner = std::fs::read_to_string(&lock).ok()?;
    let is_locked = || {
        let lock = File::open(&lock).ok()?;
        Some(matches!(
            FileLock::shared(lock),
            Err(TryLockError::WouldBlock)
        ))
    };
    let is_served = owner.trim() == process && is_locked()?;
    is_served.then(|| endpoint.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_counts_as_long_as_it_holds_the_lock() {
        let place = tempfile::tempdir().expect("a place");
        let data = place.path();
        assert_eq!(find(data), None);
        let address = "127.0.0.1:7688".parse().expect("an address");
        leave(data, address).expect("written");
        assert_eq!(find(data), None, "nobody has locked it");
        let own = std::process::id().to_string();
        for (owner, found) in [(own.as_str(), true), ("1", false)] {
            std::fs::write(data.join(LOCK_FILE), owner).expect("written");
            let lock = File::open(data.join(LOCK_FILE)).expect("opened");
            lock.lock().expect("locked");
            assert_eq!(find(data).is_some(), found, "{owner}");
            drop(lock);
            assert_eq!(find(data), None, "{owner}");
        }
        withdraw(data);
        assert!(!data.join(ADDRESS_FILE).exists());
    }
}
