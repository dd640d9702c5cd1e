//! The data directory: its layout, its format and its lock.

use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use retrograph_lock::FileLock;
use retrograph_raft::GroupId;

use crate::group_location;
use crate::read_only::{Shadow, is_read_only, lock_to_read};

/// The format of the directory that this program writes. Stores and logs have formats of their own.
const FORMAT: u32 = 1;

/// That of a directory that belongs to a member of a cluster: a program that knows none must not write it.
const MEMBER_FORMAT: u32 = 2;

const LOCK_FILE: &str = "LOCK";
const FORMAT_FILE: &str = "FORMAT";

/// The folders that hold everything else.
const LOG: &str = "log";
const GROUPS: &str = "groups";

/// The folder of a data directory in which a restore from a repository works.
pub const RESTORING_FOLDER: &str = "restoring";

/// The file of a data directory that lists the repositories which it was backed up to.
pub const REPOSITORIES_FILE: &str = "backup.status";

/// The folder of a data directory with the checkpoints that are being uploaded.
pub const CHECKPOINTS_FOLDER: &str = "checkpoints";

/// A data directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DataDirError {
    /// There is no data directory.
    #[error("{} is no data directory; `import`, `demo` and `graph create` make one", path.display())]
    Missing {
        /// The path.
        path: PathBuf,
    },
    /// The directory holds something else.
    #[error(
        "{} is not empty and no data directory (it has no {FORMAT_FILE} file); name another one \
         with --data",
        path.display()
    )]
    Foreign {
        /// The path.
        path: PathBuf,
    },
    /// A restore into it was interrupted, or still runs.
    #[error("the restore into {} is not finished; run `retrograph restore` again", path.display())]
    Restoring {
        /// The path.
        path: PathBuf,
    },
    /// A new directory is asked for, and there is something.
    #[error("{} exists already; name a new directory", path.display())]
    Taken {
        /// The path.
        path: PathBuf,
    },
    /// Another process has it open.
    #[error("{} is in use by process {owner}; stop it, or name another directory with --data", path.display())]
    InUse {
        /// The path.
        path: PathBuf,
        /// The process, as far as it is known.
        owner: String,
    },
    /// A newer program wrote it.
    #[error(
        "{} has format {found}, this program reads up to {MEMBER_FORMAT}: use a newer program",
        path.display()
    )]
    NewerFormat {
        /// The path.
        path: PathBuf,
        /// Its format.
        found: u32,
    },
    /// The format file cannot be understood.
    #[error("{} does not say a format: `{text}`; restore it from a backup", path.display())]
    BadFormat {
        /// The file.
        path: PathBuf,
        /// What it says.
        text: String,
    },
    /// It belongs to a member of a cluster.
    #[error(
        "{} belongs to a member of a cluster: open it with `retrograph serve`, and ask the server with --server",
        path.display()
    )]
    OfMember {
        /// The path.
        path: PathBuf,
    },
    /// It belongs to no cluster.
    #[error("{} belongs to no cluster; `retrograph cluster` can make one of it", path.display())]
    OfNoMember {
        /// The path.
        path: PathBuf,
    },
    /// Its copy of a graph was taken out of use.
    #[error(
        "{} has a damaged copy: {reason}. Remove the member (`retrograph cluster remove`), and let it join anew with an \
         empty directory",
        path.display()
    )]
    Withdrawn {
        /// The path.
        path: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
    /// `cluster recover` was stopped in it.
    #[error("the recovery of {} is not finished; run `retrograph cluster recover` again", path.display())]
    Recovering {
        /// The path.
        path: PathBuf,
    },
    /// The file that says to which member it belongs cannot be understood.
    #[error("{} does not say a member and its address", path.display())]
    BadMember {
        /// The file.
        path: PathBuf,
    },
    /// The file system refused.
    #[error("cannot {action} {}", path.display())]
    Io {
        /// What was tried.
        action: &'static str,
        /// With what.
        path: PathBuf,
        /// Why it failed.
        #[source]
        source: io::Error,
    },
}

impl DataDirError {
    pub(crate) fn io(action: &'static str, path: &Path, source: io::Error) -> Self {
        let path = path.to_owned();
        Self::Io {
            action,
            path,
            source,
        }
    }

    pub(crate) fn taken(path: &Path) -> Self {
        let path = path.to_owned();
        Self::Taken { path }
    }
}

/// An open data directory. The lock is released when it is dropped, or the process ends.
#[derive(Debug)]
pub(crate) struct DataDir {
    path: PathBuf,
    /// What is opened in its place if it can only be read.
    shadow: Option<Shadow>,
    _lock: Option<FileLock>,
}

impl DataDir {
    /// Whether there is a data directory at a path.
    pub(crate) fn exists(path: &Path) -> bool {
        path.join(FORMAT_FILE).exists()
    }

    /// Opens a directory, making it where `create` allows it.
    pub(crate) fn open(path: &Path, create: bool) -> Result<Self, DataDirError> {
        let missing = || DataDirError::Missing {
            path: path.to_owned(),
        };
        let format_file = path.join(FORMAT_FILE);
        let is_new = !format_file.exists();
        if is_new {
            if path.join(RESTORING_FOLDER).exists() {
                let path = path.to_owned();
                return Err(DataDirError::Restoring { path });
            }
            let is_foreign = path.is_dir() && holds_something_else(path)?;
            if is_foreign {
                return Err(DataDirError::Foreign {
                    path: path.to_owned(),
                });
            }
            if !create {
                return Err(missing());
            }
            create_private(path).map_err(|source| DataDirError::io("create", path, source))?;
        }
        let lock = match lock(path) {
            Err(DataDirError::Io { source, .. }) if !is_new && is_read_only(&source) => {
                return Self::open_to_read(path);
            }
            lock => lock?,
        };
        if is_new {
            write_durably(path, &format_file, format!("{FORMAT}\n").as_bytes())
                .map_err(|source| DataDirError::io("write", &format_file, source))?;
        }
        check_format(path, &format_file)?;
        Ok(Self {
            path: path.to_owned(),
            shadow: None,
            _lock: Some(lock),
        })
    }

    /// Has programs refuse the directory that know no clusters.
    pub(crate) fn belongs_to_member(&self) -> Result<(), DataDirError> {
        let path = self.path.join(FORMAT_FILE);
        let written = write_durably(&self.path, &path, format!("{MEMBER_FORMAT}\n").as_bytes());
        written.map_err(|source| DataDirError::io("write", &path, source))
    }

    /// Opens a directory that cannot be written.
    pub(crate) fn open_to_read(path: &Path) -> Result<Self, DataDirError> {
        check_format(path, &path.join(FORMAT_FILE))?;
        let lock_path = path.join(LOCK_FILE);
        let lock = lock_to_read(&lock_path)
            .map_err(|error| DataDirError::io("lock", &lock_path, error))?;
        let lock = lock.map_err(|owner| in_use(path, &owner.0))?;
        let shadow = Shadow::of(path, &[LOG, GROUPS]);
        Ok(Self {
            path: path.to_owned(),
            shadow: Some(shadow.map_err(|source| DataDirError::io("read", path, source))?),
            _lock: lock,
        })
    }

    /// Whether [`Self::open`] would make or open the directory; leaves nothing behind.
    pub(crate) fn check(path: &Path) -> Result<(), DataDirError> {
        if path.join(FORMAT_FILE).exists() {
            drop(Self::open(path, false)?);
        } else if path.is_dir() && holds_something_else(path)? {
            return Err(DataDirError::Foreign {
                path: path.to_owned(),
            });
        }
        let is_there = |path: &&Path| path.exists();
        let absolute =
            std::path::absolute(path).map_err(|source| DataDirError::io("find", path, source))?;
        let Some(nearest) = absolute.ancestors().find(is_there) else {
            return Ok(());
        };
        let probe = nearest.join(format!(".retrograph-probe-{}", std::process::id()));
        let written = File::create(&probe).and_then(|file| file.sync_all());
        let removed = written.and_then(|()| fs::remove_file(&probe));
        removed.map_err(|source| DataDirError::io("write into", nearest, source))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Whether it can only be read: what is written is lost with the process.
    pub(crate) fn is_read_only(&self) -> bool {
        self.shadow.is_some()
    }

    fn content(&self) -> &Path {
        self.shadow.as_ref().map_or(&self.path, Shadow::path)
    }

    pub(crate) fn log(&self) -> PathBuf {
        self.content().join(LOG)
    }

    /// The folder of all groups.
    pub(crate) fn groups(&self) -> PathBuf {
        self.content().join(GROUPS)
    }

    /// The groups that have files.
    pub(crate) fn all_groups(&self) -> Result<Vec<GroupId>, DataDirError> {
        let groups = self.groups();
        let read = || -> io::Result<Vec<GroupId>> {
            let mut found = Vec::new();
            for entry in fs::read_dir(&groups)? {
                // Each has a folder with its number, or one more behind it.
                let name = entry?.file_name().to_string_lossy().into_owned();
                let number = name
                    .split('.')
                    .next()
                    .and_then(|number| number.parse().ok());
                found.extend(number.map(GroupId));
            }
            found.sort_unstable();
            found.dedup();
            Ok(found)
        };
        read().map_err(|source| DataDirError::io("read", &groups, source))
    }

    /// Notes that all this member has of a group is to go, so that it does even if the process ends before.
    pub(crate) fn leave_group(&self, group: GroupId) -> Result<(), DataDirError> {
        let (groups, path) = (self.groups(), self.note_of_leaving(group));
        let written = write_durably(&groups, &path, b"");
        written.map_err(|source| DataDirError::io("write", &path, source))
    }

    /// Takes that note back, durably.
    pub(crate) fn keep_group(&self, group: GroupId) -> Result<(), DataDirError> {
        let path = self.note_of_leaving(group);
        let sync = |()| retrograph_graph::kv::sync_directory(&self.groups());
        let removed = fs::remove_file(&path).and_then(sync);
        removed.map_err(|source| DataDirError::io("remove", &path, source))
    }

    /// Whether that was noted, and is not done.
    pub(crate) fn is_leaving_group(&self, group: GroupId) -> bool {
        self.note_of_leaving(group).exists()
    }

    fn note_of_leaving(&self, group: GroupId) -> PathBuf {
        self.groups().join(format!("{group}.left"))
    }

    /// Removes the files of a group, if there are any. Whoever still has them open may go on reading them.
    pub(crate) fn remove_group(&self, group: GroupId) -> Result<(), DataDirError> {
        let groups = self.groups();
        let mut names = group_location::files(&groups, group)
            .map_err(|error| DataDirError::io("read", &groups, error))?;
        // The note that they are to go is last.
        names.sort_by_key(|name| name.ends_with(".left"));
        for name in names {
            self.remove(&groups.join(name))?;
        }
        Ok(())
    }

    fn remove(&self, path: &Path) -> Result<(), DataDirError> {
        if path.is_file() {
            return fs::remove_file(path)
                .map_err(|source| DataDirError::io("remove", path, source));
        }
        let removed = path.with_extension("dropped");
        // First out of the way, so that nobody adds to it while it is emptied.
        match fs::rename(path, &removed) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            renamed => renamed.map_err(|source| DataDirError::io("remove", path, source))?,
        }
        match fs::remove_dir_all(&removed) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            done => done.map_err(|source| DataDirError::io("remove", &removed, source)),
        }
    }
}

fn in_use(path: &Path, owner: &str) -> DataDirError {
    let owner = if owner.trim().is_empty() {
        "unknown"
    } else {
        owner.trim()
    };
    DataDirError::InUse {
        path: path.to_owned(),
        owner: owner.to_owned(),
    }
}

/// Whether a name is nobody's data: what a start leaves that was killed before it wrote the format, what proves that
/// the directory may join a cluster, what a volume
/// has at its root, and hidden files.
fn is_nothing(name: &OsStr) -> bool {
    let name = name.as_encoded_bytes();
    let own = [LOCK_FILE, "FORMAT.new", "cluster"];
    own.iter().any(|own| own.as_bytes() == name) || name == b"lost+found" || name.starts_with(b".")
}

fn holds_something_else(path: &Path) -> Result<bool, DataDirError> {
    let entries = fs::read_dir(path).map_err(|source| DataDirError::io("read", path, source))?;
    for entry in entries {
        let entry = entry.map_err(|source| DataDirError::io("read", path, source))?;
        if !is_nothing(&entry.file_name()) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn create_private(path: &Path) -> io::Result<()> {
    private().recursive(true).create(path)
}

/// Makes directories that only their owner can read.
pub(crate) fn private() -> DirBuilder {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder
}

fn lock(path: &Path) -> Result<FileLock, DataDirError> {
    let lock_path = path.join(LOCK_FILE);
    let file = OpenOptions::new()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(&lock_path)
        .map_err(|source| DataDirError::io("open", &lock_path, source))?;
    let lock = match FileLock::exclusive(file) {
        Ok(lock) => lock,
        Err(TryLockError::WouldBlock) => {
            // Only for the message.
            let owner = fs::read_to_string(&lock_path).unwrap_or_default();
            return Err(in_use(path, &owner));
        }
        Err(TryLockError::Error(source)) => {
            return Err(DataDirError::io("lock", &lock_path, source));
        }
    };
    let mut file = lock.file();
    let written = file
        .set_len(0)
        .and_then(|()| writeln!(file, "{}", std::process::id()));
    written.map_err(|source| DataDirError::io("write", &lock_path, source))?;
    Ok(lock)
}

/// Writes a file anew: after a crash it is there as a whole, or as it was before.
pub(crate) fn write_durably(directory: &Path, path: &Path, content: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    let mut file = File::create(&new)?;
    file.write_all(content)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    File::open(directory)?.sync_all()
}

fn check_format(path: &Path, format_file: &Path) -> Result<(), DataDirError> {
    let text = fs::read_to_string(format_file)
        .map_err(|source| DataDirError::io("read", format_file, source))?;
    match text.trim().parse::<u32>() {
        Ok(found) if found > MEMBER_FORMAT => Err(DataDirError::NewerFormat {
            path: path.to_owned(),
            found,
        }),
        Ok(_) => Ok(()),
        Err(_) => Err(DataDirError::BadFormat {
            path: format_file.to_owned(),
            text: text.trim().chars().take(40).collect(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_process_opens_it_at_a_time() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("data");
        assert!(matches!(
            DataDir::open(&path, false),
            Err(DataDirError::Missing { .. })
        ));
        let first = DataDir::open(&path, true).unwrap();
        let second = DataDir::open(&path, false).unwrap_err();
        assert!(
            second.to_string().contains(&std::process::id().to_string()),
            "{second}"
        );
        drop(first);
        DataDir::open(&path, false).unwrap();
    }

    #[test]
    fn a_check_leaves_nothing_behind() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("deep/data");
        DataDir::check(&path).unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        let open = DataDir::open(&path, true).unwrap();
        assert!(matches!(
            DataDir::check(&path),
            Err(DataDirError::InUse { .. })
        ));
        drop(open);
        DataDir::check(&path).unwrap();
        assert_eq!(fs::read_dir(&path).unwrap().count(), 2);
        let file = dir.path().join("file");
        fs::write(&file, "").unwrap();
        assert!(matches!(
            DataDir::check(&file.join("data")),
            Err(DataDirError::Io { .. })
        ));
    }

    #[test]
    fn the_root_of_a_volume_can_be_a_data_directory() {
        for name in ["lost+found", ".gitkeep", ".Trash-1000", "FORMAT.new"] {
            let dir = tempfile::tempdir().unwrap();
            fs::create_dir(dir.path().join(name)).unwrap();
            DataDir::check(dir.path()).unwrap();
            if name != "FORMAT.new" {
                DataDir::open(dir.path(), true).unwrap();
            }
        }
    }

    #[test]
    fn foreign_and_newer_directories_are_left_alone() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("thesis.txt"), "precious").unwrap();
        assert!(matches!(
            DataDir::open(dir.path(), true),
            Err(DataDirError::Foreign { .. })
        ));

        let path = dir.path().join("data");
        drop(DataDir::open(&path, true).unwrap());
        fs::write(path.join(FORMAT_FILE), "99\n").unwrap();
        let error = DataDir::open(&path, false).unwrap_err();
        assert!(matches!(error, DataDirError::NewerFormat { found: 99, .. }));
        fs::write(path.join(FORMAT_FILE), "what?").unwrap();
        assert!(matches!(
            DataDir::open(&path, false),
            Err(DataDirError::BadFormat { .. })
        ));
    }
}
