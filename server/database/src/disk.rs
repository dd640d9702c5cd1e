//! How full the file system of the data directory is.

use crate::database::Database;

/// The bytes of a file system.
#[derive(Clone, Copy, Debug)]
pub struct Disk {
    /// Those that the server may still write.
    pub free: u64,
    /// All of them.
    pub size: u64,
}

impl Disk {
    /// How much of it cannot be written any more, rounded down.
    #[must_use]
    pub fn used_percent(self) -> u64 {
        (u128::from(self.size.saturating_sub(self.free)) * 100 / u128::from(self.size.max(1)))
            as u64
    }
}

impl Database {
    /// The file system of the data directory, if it tells its size.
    #[must_use]
    pub fn disk(&self) -> Option<Disk> {
        let found = rustix::fs::statvfs(self.path()).ok()?;
        let [free, size] =
            [found.f_bavail, found.f_blocks].map(|blocks| blocks.saturating_mul(found.f_frsize));
        (size > 0).then_some(Disk { free, size })
    }
}
