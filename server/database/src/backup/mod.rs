//! Backups: data directories of their own, made while the database is used, and what backups in
//! [repositories](repositories) need of a database.

pub(crate) mod assembly;
pub(crate) mod log_hold;
pub(crate) mod marker;
pub(crate) mod procedures;
pub(crate) mod repositories;
pub(crate) mod restoration;
mod restore;
pub(crate) mod source;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock as _, MachineClock};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::{create_durably, sync_directory};
use retrograph_raft::{GroupId, LogIndex, LogOptions, LogPosition, LogStore, begin_after};

use self::marker::{BackupNote, Copied};
use crate::data_dir::{DataDir, DataDirError, private};
use crate::database::{Database, DatabaseError, OpenOptions, Turning};
use crate::group::Group;
use crate::registry::{self, SYSTEM_GROUP};

/// Behind the name of a backup that is being made.
const UNFINISHED: &str = ".unfinished";

/// What a backup has, and what it lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Backup {
    /// Its graphs with their latest versions.
    pub graphs: Vec<(Arc<str>, Version)>,
    /// The graphs of the cluster that this member has no copy of.
    pub missing: Vec<String>,
}

impl Backup {
    /// Says what the backup lacks, if it lacks something.
    #[must_use]
    pub fn shortfall(&self) -> Option<String> {
        let names = self.missing.join("`, `");
        (!names.is_empty()).then(|| {
            format!("the backup is made, but lacks `{names}`, which only other members have")
        })
    }
}

impl Database {
    /// Makes a backup: a data directory that is opened as any other, and has each graph whole, with its past, as of some
    /// commit since this began. The directory must not exist, or be empty. Returns the graphs with those commits.
    ///
    /// The backup of a member belongs to no cluster. On the volume of the data it shares files with them, so it takes
    /// little time and room, but does not outlive the volume.
    ///
    /// # Errors
    /// If it cannot be written, or does not open afterwards; nothing is left of it then.
    pub fn back_up(&self, target: &Path) -> Result<Vec<(Arc<str>, Version)>, DatabaseError> {
        Ok(self.make_backup(target)?.graphs)
    }

    /// The same, and says which graphs are not in it.
    ///
    /// # Errors
    /// As [`Self::back_up`].
    pub fn make_backup(&self, target: &Path) -> Result<Backup, DatabaseError> {
        let failed = |action, source| DataDirError::io(action, target, source);
        match fs::read_dir(target).map(|mut entries| entries.next().is_some()) {
            Ok(false) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Ok(true) => return Err(DataDirError::taken(target).into()),
            Err(error) => return Err(failed("write into", error).into()),
        }
        let unfinished = unfinished(target);
        if let Some(parent) = target.parent() {
            create_durably(parent).map_err(|error| failed("create", error))?;
        }
        match private().create(&unfinished) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                return Err(DataDirError::taken(&unfinished).into());
            }
            made => made.map_err(|error| failed("create", error))?,
        }
        let begun = MachineClock.now();
        let made = self.write_backup(&unfinished).and_then(|note| {
            let graphs = complete(&unfinished)?;
            note.write(&unfinished)?;
            let parent = target.parent().unwrap_or(Path::new("."));
            let renamed = fs::rename(&unfinished, target).and_then(|()| sync_directory(parent));
            renamed.map_err(|error| failed("write", error))?;
            self.note_backup_directory(target, begun)?;
            let missing = note.missing;
            Ok(Backup { graphs, missing })
        });
        if made.is_err() {
            // The error says more than one about what is left could.
            let _ = fs::remove_dir_all(&unfinished);
        }
        made
    }

    fn write_backup(&self, path: &Path) -> Result<BackupNote, DatabaseError> {
        let directory = DataDir::open(path, true)?;
        let groups = directory.groups();
        fs::create_dir(&groups).map_err(|error| DataDirError::io("create", &groups, error))?;
        let log = open_log(&directory)?;
        let (mut note, mut is_in_touch) = (BackupNote::default(), true);
        let mut copy = |id: GroupId, group: &Group| -> Result<Graph, DatabaseError> {
            // A follower may be behind. Without a majority it backs up what it has.
            let (graph, begun) = (group.graph(), group.graph().now());
            is_in_touch = is_in_touch && self.is_current(graph);
            let (_, copy) = self.copy_group(id, group, &groups, &log, id)?;
            self.copy_cold_files(&copy, path)?;
            let copied = Copied {
                version: copy.latest().0,
                leaves: copy.ledger_root().0,
                through: if is_in_touch {
                    begun.0
                } else {
                    copy.applied().time.0
                },
            };
            note.groups.insert(id.0, copied);
            Ok(copy)
        };
        // The graphs are those that the copy of `system` lists. One that is made later would leave files under a
        // number that the backup gives out again.
        let listed = registry::list(&Arc::new(copy(SYSTEM_GROUP, &self.system)?))?;
        let mut missing = Vec::new();
        for info in listed {
            let id = GroupId(info.group);
            let group = self
                .open_listed(id)?
                .then(|| self.groups.lock().get(&id).cloned());
            // A graph that is being moved here has no identity before its image arrives.
            let group = group.flatten().filter(|group| {
                let graph = group.graph();
                graph.identity().is_some()
                    || (self.catch_up(graph).is_ok() && graph.identity().is_some())
            });
            let copied = group.map(|group| copy(id, &group).map(drop)).transpose();
            let is_dropped = self.list()?.of_group(id).is_none();
            match copied {
                Ok(None) if !(is_dropped || info.is_internal()) => {
                    missing.push(info.name.to_string())
                }
                Err(_) if is_dropped => directory.remove_group(id)?,
                copied => drop(copied?),
            }
        }
        sync_directory(&groups).map_err(|error| DataDirError::io("write", &groups, error))?;
        Ok(BackupNote { missing, ..note })
    }

    /// Copies the state of a group into a folder, as that of the group `to`, and has the log of that begin after it. Returns
    /// that position, and the copy, which has to be dropped before it is opened again.
    pub(crate) fn copy_group(
        &self,
        id: GroupId,
        group: &Group,
        groups: &Path,
        log: &LogStore,
        to: GroupId,
    ) -> Result<(LogPosition, Graph), DatabaseError> {
        let applied = group
            .graph()
            .checkpoint(&groups.join(to.to_string()))
            .map_err(|source| DatabaseError::of_checkpoint(group.name(), groups, source))?;
        let index = LogIndex(applied.applied().index);
        let unwritten = |source| log_failed(groups, source);
        // No entry that the state holds is of a later term than the log's last one.
        let last = self.log().last(id).map_err(unwritten)?;
        let term = last.unwrap_or_default().term;
        let position = LogPosition { index, term };
        begin_after(log, to, position).map_err(unwritten)?;
        Ok((position, applied))
    }
}

/// Opens a backup, to see that it can be, and makes it a database that stands for itself.
fn complete(path: &Path) -> Result<Vec<(Arc<str>, Version)>, DatabaseError> {
    let directory = DataDir::open(path, false)?;
    let database =
        Database::open_directory(directory, &OpenOptions::default(), None, Turning::Held)?;
    for member in database.members()? {
        let system = database.system.graph();
        registry::remove_member(&database.engine, system, member.id, registry::own())?;
    }
    let copied = database.directory.all_groups()?;
    let mut graphs = Vec::new();
    for info in database.stored_graphs()? {
        if copied.contains(&GroupId(info.group)) {
            let version = database.stored_graph(&info)?.latest();
            graphs.extend((!info.is_internal()).then_some((info.name, version)));
        } else {
            // It was dropped meanwhile, or is on other members.
            database.drop_stored_graph(&info)?;
        }
    }
    database.flush()?;
    Ok(graphs)
}

fn unfinished(target: &Path) -> PathBuf {
    let mut name = OsString::from(target.components().as_path());
    name.push(UNFINISHED);
    name.into()
}

fn open_log(directory: &DataDir) -> Result<LogStore, DatabaseError> {
    LogStore::open(directory.log(), LogOptions::default())
        .map_err(|source| log_failed(directory.path(), source))
}

fn log_failed(directory: &Path, source: retrograph_raft::LogError) -> DatabaseError {
    DatabaseError::Log {
        directory: directory.display().to_string(),
        source,
    }
}
