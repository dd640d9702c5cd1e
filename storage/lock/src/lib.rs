//! Locks on files that end when they are dropped.
//!
//! The operating system releases a lock when the last descriptor of the open file is closed. A process that another
//! thread starts holds copies of all descriptors until it runs its program. So merely closing the file can leave it
//! locked for a moment, and opening the same directory again fails with "in use". [`FileLock`] unlocks the file
//! explicitly.

use std::fs::{File, TryLockError};

/// A lock that is held on a file.
#[derive(Debug)]
pub struct FileLock {
    file: File,
    /// The process that took the lock. A forked process that drops its copy must not release the lock.
    process: u32,
}

#[expect(clippy::disallowed_methods, reason = "this is the replacement")]
impl FileLock {
    /// Locks a file against all other locks, without waiting.
    ///
    /// # Errors
    /// The file is locked already, or cannot be locked.
    pub fn exclusive(file: File) -> Result<Self, TryLockError> {
        file.try_lock()?;
        Ok(Self::of(file))
    }

    /// Locks a file against exclusive locks, without waiting.
    ///
    /// # Errors
    /// The file is locked exclusively, or cannot be locked.
    pub fn shared(file: File) -> Result<Self, TryLockError> {
        file.try_lock_shared()?;
        Ok(Self::of(file))
    }

    fn of(file: File) -> Self {
        let process = std::process::id();
        Self { file, process }
    }

    /// The locked file.
    #[must_use]
    pub const fn file(&self) -> &File {
        &self.file
    }
}

impl Drop for FileLock {
    fn drop(&mut self) {
        if self.process == std::process::id() {
            // If this fails, closing the file still releases the lock.
            let _ = self.file.unlock();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_ends_although_a_child_process_still_has_its_descriptor() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let open = || File::open(file.path()).expect("it exists");
        for take in [FileLock::exclusive, FileLock::shared] {
            let lock = take(open()).expect("nobody holds it");
            // A child inherits the same kind of copy.
            let inherited = lock.file().try_clone().expect("a copy");
            let refused = FileLock::exclusive(open());
            assert!(matches!(refused, Err(TryLockError::WouldBlock)));
            drop(lock);
            FileLock::exclusive(open()).expect("the lock has ended");
            drop(inherited);
        }
    }
}
