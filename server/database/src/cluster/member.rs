//! How a database takes part in a cluster.
//!
//! A data directory belongs to one member. The file `MEMBER` in it says which, and where the others reach it:
//! `<id> <address>`. Without the file it is a database of its own.

use std::path::Path;
use std::sync::Arc;
use std::{fmt, fs, io};

use retrograph_raft::{GroupOptions, MemberId, Transport};
use tokio::runtime::Handle;

use crate::data_dir::{DataDir, DataDirError, write_durably};

const FILE: &str = "MEMBER";

/// A member of a cluster, to open its data directory as.
#[derive(Clone)]
pub struct Member {
    /// Which one it is.
    pub id: MemberId,
    /// The way to the others.
    pub transport: Arc<dyn Transport>,
    /// On which its replication runs. It has to outlive the database.
    pub runtime: Handle,
    /// The times and bounds of its groups.
    pub options: GroupOptions,
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Member")
            .field("id", &self.id)
            .field("options", &self.options)
            .finish_non_exhaustive()
    }
}

/// What a data directory says about the member it belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberIdentity {
    /// Which one it is. No other one of the cluster ever has the same.
    pub id: MemberId,
    /// Where the others reach it.
    pub address: String,
}

impl MemberIdentity {
    /// That of a data directory, if it belongs to a cluster.
    ///
    /// # Errors
    /// The file cannot be read, or holds something else.
    pub fn read(directory: &Path) -> Result<Option<Self>, DataDirError> {
        let path = directory.join(FILE);
        let text = match fs::read_to_string(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(source) => {
                return Err(DataDirError::Io {
                    action: "read",
                    path,
                    source,
                });
            }
            Ok(text) => text,
        };
        let read = || {
            let (id, address) = text.trim().split_once(' ')?;
            let id = MemberId(id.parse().ok()?);
            let address = address.to_owned();
            Some(Self { id, address })
        };
        match read() {
            Some(identity) => Ok(Some(identity)),
            None => Err(DataDirError::BadMember { path }),
        }
    }

    /// Has a data directory belong to this member from now on, making it if there is none. No program without
    /// clusters opens it any more.
    ///
    /// # Errors
    /// A process has it open, or it cannot be written.
    pub fn write(&self, directory: &Path) -> Result<(), DataDirError> {
        let open = DataDir::open(directory, true)?;
        self.note(directory)?;
        open.belongs_to_member()
    }

    /// Writes the file that says so.
    pub(crate) fn note(&self, directory: &Path) -> Result<(), DataDirError> {
        let path = directory.join(FILE);
        let line = format!("{} {}\n", self.id, self.address);
        write_durably(directory, &path, line.as_bytes()).map_err(|source| DataDirError::Io {
            action: "write",
            path,
            source,
        })
    }
}
