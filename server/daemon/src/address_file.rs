//! How commands find the server that has their data directory open.
//!
//! One process at a time has a data directory. A server leaves in it a file with its process id and where it listens
//! for commands on this machine, and another with the address of its console. Each counts as long as that process holds the lock of the directory.

use std::fs::{File, TryLockError};
use std::io;
use std::net::SocketAddr;
use std::path::Path;

use retrograph_lock::FileLock;

const ADDRESS_FILE: &str = "server.address";
const CONSOLE_FILE: &str = "console.address";
const LOCK_FILE: &str = "LOCK";

/// Says where this process serves a data directory.
pub(crate) fn leave(data: &Path, address: SocketAddr) -> io::Result<()> {
    write(data, ADDRESS_FILE, &format!("http://{address}"))
}

/// Says where this process serves the console, if it does.
pub(crate) fn leave_console(data: &Path, url: Option<&str>) -> io::Result<()> {
    match url {
        Some(url) => write(data, CONSOLE_FILE, url),
        None => {
            // A killed server may have left the file, and had the same process id.
            let _ = std::fs::remove_file(data.join(CONSOLE_FILE));
            Ok(())
        }
    }
}

fn write(data: &Path, name: &str, url: &str) -> io::Result<()> {
    let new = data.join(format!("{name}.new"));
    std::fs::write(&new, format!("{} {url}\n", std::process::id()))?;
    std::fs::rename(new, data.join(name))
}

/// Says it no more.
pub(crate) fn withdraw(data: &Path) {
    // What is left counts no longer than the lock.
    for name in [ADDRESS_FILE, CONSOLE_FILE] {
        let _ = std::fs::remove_file(data.join(name));
    }
}

/// Where the server listens that has a data directory open, if one has.
#[must_use]
pub fn find(data: &Path) -> Option<String> {
    read(data, ADDRESS_FILE)
}

/// Where that server serves the console, if it does.
#[must_use]
pub fn find_console(data: &Path) -> Option<String> {
    read(data, CONSOLE_FILE)
}

fn read(data: &Path, name: &str) -> Option<String> {
    let text = std::fs::read_to_string(data.join(name)).ok()?;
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
