//! Which formats may be written: none that a member cannot apply, and none that the operator holds back.
//!
//! Both bounds are files of the data directory, so that they outlive a restart, and commands that open the
//! directory obey the hold as the server does.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};

use retrograph_graph::entry::LEVEL;
use retrograph_graph::graph::CanApply;
use retrograph_graph::rows::meta::{INCARNATION_FORMAT, STORE_FORMAT};

use crate::data_dir::{DataDir, DataDirError, write_durably};
use crate::database::{Database, DatabaseError};
use crate::registry::{self, RegistryError};

/// The lowest level at which formats can be held. Graphs use all up to it without asking the operator.
pub(crate) const LEVEL_MIN: u32 = 5;

/// The highest level that the operator allows.
const HOLD_FILE: &str = "HOLD";

/// The highest level that all members have been heard to apply.
const AGREED_FILE: &str = "AGREED";

#[derive(Clone)]
pub(crate) struct Levels {
    /// The highest level that this member writes, and tells the others that it applies.
    own: u32,
    agreed: Arc<AtomicU32>,
    /// Asks the other members, once they can be asked; none for a database that is alone.
    others: Option<Arc<OnceLock<CanApply>>>,
}

impl Levels {
    /// The levels of a data directory; the lowest if it `is_held`.
    pub(crate) fn read(path: &Path, is_member: bool, is_held: bool) -> Result<Self, DataDirError> {
        let hold = if is_held {
            Some(LEVEL_MIN)
        } else {
            read_level(path, HOLD_FILE)?
        };
        Ok(Self {
            own: hold.map_or(LEVEL, |hold| hold.clamp(LEVEL_MIN, LEVEL)),
            agreed: Arc::new(AtomicU32::new(read_level(path, AGREED_FILE)?.unwrap_or(0))),
            others: is_member.then(Arc::default),
        })
    }

    pub(crate) fn for_graph(&self) -> CanApply {
        let Self { own, others, .. } = self.clone();
        Arc::new(move |level| {
            let can_apply =
                |others: &Arc<OnceLock<CanApply>>| others.get().is_some_and(|can| can(level));
            level <= own && others.as_ref().is_none_or(can_apply)
        })
    }
}

fn read_level(directory: &Path, name: &str) -> Result<Option<u32>, DataDirError> {
    let path = directory.join(name);
    match fs::read_to_string(&path) {
        Ok(text) => match text.trim().parse() {
            Ok(level) => Ok(Some(level)),
            Err(_) => Err(DataDirError::BadFormat { path, text }),
        },
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(DataDirError::io("read", &path, error)),
    }
}

fn write_level(directory: &Path, name: &str, level: Option<u32>) -> Result<(), DataDirError> {
    let path = directory.join(name);
    let written = match level {
        Some(level) => write_durably(directory, &path, format!("{level}\n").as_bytes()),
        None => fs::remove_file(&path),
    };
    written.map_err(|error| DataDirError::io("write", &path, error))
}

/// What this program does to the store of a graph by opening it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormatChange {
    /// The graph.
    pub graph: Arc<str>,
    /// The format that its store had on disk.
    pub stored: u32,
    /// The format after this program has opened it.
    pub opened: u32,
}

impl Database {
    /// For a database that is [only read](Self::open_to_read): the formats of its graphs, and those that they would get from a
    /// server that holds formats back at `level`. Graphs on other members are left out.
    ///
    /// # Errors
    /// A graph cannot be opened.
    pub fn format_changes(&self, level: Option<u32>) -> Result<Vec<FormatChange>, DatabaseError> {
        for info in self.graphs()? {
            match self.graph(&info.name) {
                Ok(_) | Err(DatabaseError::Elsewhere { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        let parents = registry::sharing_parents(&self.engine, self.system.graph())?;
        let mut changes = Vec::new();
        for (name, group) in self.open_groups() {
            let is_parent = self
                .group_named(&name)
                .is_ok_and(|id| parents.contains(&id));
            let incarnation_entries = level.is_none_or(|level| level >= INCARNATION_FORMAT)
                && group.graph().shares_key(is_parent);
            let stored = group.stored_format.unwrap_or(STORE_FORMAT);
            let opened = stored.max(if incarnation_entries {
                INCARNATION_FORMAT
            } else {
                STORE_FORMAT
            });
            changes.push(FormatChange {
                graph: name,
                stored,
                opened,
            });
        }
        changes.sort_by(|one, other| one.graph.cmp(&other.graph));
        Ok(changes)
    }

    /// Holds back formats above a level in a data directory that nobody has open, so that the program before can still
    /// open it; `None` releases them. In a cluster one member that holds them back does so for all.
    ///
    /// # Errors
    /// If the hold has to change, and the directory cannot be opened or written.
    pub fn hold_formats(path: &Path, level: Option<u32>) -> Result<(), DatabaseError> {
        if read_level(path, HOLD_FILE).ok() != Some(level) {
            let directory = DataDir::open(path, true)?;
            if !directory.is_read_only() {
                write_level(path, HOLD_FILE, level)?;
            }
        }
        Ok(())
    }

    /// The highest [level](LEVEL) of formats that this member allows.
    #[must_use]
    pub const fn level(&self) -> u32 {
        self.levels.own
    }

    /// The highest level that all members have allowed at some time. It stands in for a member that is down.
    #[must_use]
    pub fn agreed_level(&self) -> u32 {
        self.levels.agreed.load(Ordering::Relaxed)
    }

    /// Notes the highest level that all members allow now.
    ///
    /// # Errors
    /// If the data directory cannot be written.
    pub fn note_agreed_level(&self, level: u32) -> Result<(), DatabaseError> {
        if self.levels.agreed.swap(level, Ordering::Relaxed) != level {
            write_level(self.path(), AGREED_FILE, Some(level))?;
        }
        Ok(())
    }

    /// Keeps programs that do not know a format from opening this database, on every member. Only where `system` is led.
    ///
    /// # Errors
    /// A member is such a program or holds the format back, or the system graph cannot be changed.
    pub fn require_system_format(&self, format: u32) -> Result<(), DatabaseError> {
        match self.system.graph().require_format(format) {
            Ok(true) => Ok(()),
            Ok(false) => Err(DatabaseError::SystemFormatHeld(format)),
            Err(error) => Err(RegistryError::from(error).into()),
        }
    }

    /// Says how it is found out whether all members can apply the entries of a level.
    pub fn ask_levels_by(&self, can_apply: impl Fn(u32) -> bool + Send + Sync + 'static) {
        if let Some(others) = &self.levels.others {
            // It is said once, by who connects the members.
            let _ = others.set(Arc::new(can_apply));
        }
    }
}
