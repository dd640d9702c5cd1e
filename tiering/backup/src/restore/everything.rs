//! Restores all graphs with the users: into a new data directory, or on trial.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;

use retrograph_cold::tier::{CacheSettings, ColdStore};
use retrograph_engine::AsOf;
use retrograph_graph::redaction::Order;
use retrograph_graph::{Graph, GraphError};
use retrograph_heads::TreeHead;
use retrograph_keys::durable;
use retrograph_objects::Credentials;
use retrograph_server::{
    COLD_FOLDER, Database, GraphInfo, OpenOptions, RESTORING_FOLDER, ledger_name,
    recorded_signing_keys,
};

use super::plan::{Plan, Target};
use super::replay::Replay;
use super::workshop::Workshop;
use super::{Point, Restored};
use crate::SYSTEM;
use crate::error::{BackupError, Result};
use crate::index::Head;
use crate::job::Job;
use crate::name;
use crate::repository::Repository;

/// How many graphs are open at once.
const BATCH: usize = 64;
/// The file that makes a directory a data directory. It is moved last.
const FORMAT_FILE: &str = "FORMAT";
/// The public keys of the members that were backed up, with which their receipts are verified.
const FORMER_KEYS_FILE: &str = "former-signing.pub";

impl Repository {
    /// Restores everything into a new or empty directory. When that is first opened, it becomes a database of its own, or the
    /// first member of a new cluster. With `is_partial`, graphs that have no backup are left out.
    ///
    /// # Errors
    /// The directory is not free, or the repository cannot restore that point. Nothing can be served from the directory then.
    pub fn restore_everything(
        &self,
        data: &Path,
        point: &Point,
        is_partial: bool,
        job: &Job,
    ) -> Result<Restored> {
        check_free(data)?;
        let plan = Plan::read(self, point.backup.as_deref())?;
        Workshop::run(
            self,
            &plan,
            &data.join(RESTORING_FOLDER),
            job,
            |mut workshop| {
                let (mut keys, orders, mut is_any_due) = (String::new(), self.erasures()?, false);
                let restored = assemble(
                    &mut workshop,
                    &plan,
                    point,
                    Purpose::Serve { is_partial },
                    |replay| {
                        is_any_due |= is_concerned(&replay.graph, &orders)
                            .map_err(BackupError::graph(&replay.name))?;
                        if replay.name == SYSTEM {
                            let recorded = recorded_signing_keys(&replay.graph)
                                .map_err(BackupError::graph(SYSTEM))?;
                            keys = recorded.iter().map(|key| format!("{key}\n")).collect();
                        }
                        Ok(())
                    },
                )?;
                let assembly = workshop.assembly_path();
                workshop.assembly.list_erasures(&orders)?;
                workshop.assembly.finish_to_serve()?;
                if is_any_due {
                    repeat_erasures(&assembly)?;
                }
                let moved = durable::publish(&assembly.join(FORMER_KEYS_FILE), keys.as_bytes())
                    .and_then(|()| move_in(&assembly, data));
                moved
                    .map(|()| restored)
                    .map_err(BackupError::file("write into", data))
            },
        )
    }

    /// Restores everything below a scratch directory, checks every row and commit, and removes it again. Each graph is compared
    /// with the tree heads in the repository, and one of them with `head`, which may come from a witness.
    ///
    /// # Errors
    /// The point cannot be restored, or something does not match.
    pub fn restore_on_trial(
        &self,
        scratch: &Path,
        point: &Point,
        head: Option<&TreeHead>,
        job: &Job,
    ) -> Result<Restored> {
        let plan = Plan::read(self, point.backup.as_deref())?;
        let folder =
            tempfile::tempdir_in(scratch).map_err(BackupError::file("write into", scratch))?;
        let mut is_matched = false;
        let restored = Workshop::run(self, &plan, folder.path(), job, |mut workshop| {
            assemble(&mut workshop, &plan, point, Purpose::Trial, |replay| {
                replay
                    .graph
                    .verify()
                    .map_err(BackupError::graph(&replay.name))?;
                let own = head
                    .filter(|head| ledger_name(&replay.graph).as_deref() == Some(head.origin()));
                is_matched |= own
                    .is_some_and(|head| Head::new(head.size(), *head.root()).is_of(&replay.graph));
                Ok(())
            })
        })?;
        match head.filter(|_| !is_matched) {
            Some(head) => Err(BackupError::HeadDiffers {
                graph: head.origin().to_owned(),
                leaves: head.size(),
                place: "the given file".to_owned(),
            }),
            None => Ok(restored),
        }
    }
}

/// Whether a restored graph has something that was erased.
fn is_concerned(graph: &Graph, orders: &[Order]) -> std::result::Result<bool, GraphError> {
    for order in orders {
        if graph.is_due(order)? {
            return Ok(true);
        }
    }
    Ok(!(graph.unexamined_redactions()?.is_empty() && graph.outdated_files().is_empty()))
}

/// Carries the erasures out in a restored directory. Opening it begins the new incarnations, so the redactions do not continue the
/// ledgers of the original.
fn repeat_erasures(directory: &Path) -> Result<()> {
    let database = Database::open(directory, OpenOptions::default())?;
    let cold = ColdStore::new(Credentials::default(), CacheSettings::default());
    database.use_cold_tier(Arc::new(cold.with_copies(directory.join(COLD_FOLDER))));
    database
        .repeat_all_erasures()
        .map_err(BackupError::Erasures)?;
    Ok(database.flush()?)
}

/// Why everything is restored.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// To be served. With `is_partial`, graphs that have no backup are left out.
    Serve { is_partial: bool },
    /// To check all that the repository has.
    Trial,
}

/// Brings `system` and the graphs that it lists to a point, and shows each to `inspect`.
fn assemble(
    workshop: &mut Workshop<'_>,
    plan: &Plan,
    point: &Point,
    purpose: Purpose,
    mut inspect: impl FnMut(&Replay<'_>) -> Result<()>,
) -> Result<Restored> {
    let target = plan.target(point.as_of.map(AsOf::Time));
    let system = plan.system(target)?;
    if !target.admits(system) {
        return Err(BackupError::TooEarly(name::shown(system.through)));
    }
    let mut replays = vec![workshop.load(system, SYSTEM, target)?];
    workshop.replay(&mut replays)?;
    replays[0].check_reached()?;
    // Data that is newer than the users and policies could be read by those who had lost their right before it was written.
    let target = match (target, purpose) {
        (Target::Latest, Purpose::Serve { .. }) => Target::Until(replays[0].state().through.0),
        _ => target,
    };

    let (mut restored, mut graphs) = (Restored::default(), Vec::new());
    for info in GraphInfo::all_at(&replays[0].graph, replays[0].graph.latest())? {
        match plan
            .snapshot(&system.line, info.group, target)
            .filter(|snapshot| target.admits(snapshot))
        {
            Some(snapshot) => graphs.push((snapshot, info.name)),
            None if info.is_internal() => {}
            None => restored.missing.push(info.name.to_string()),
        }
    }
    if !restored.missing.is_empty() && purpose == (Purpose::Serve { is_partial: false }) {
        return Err(BackupError::Incomplete(restored.missing));
    }
    let mut batches = graphs.chunks(BATCH);
    loop {
        for replay in replays {
            replay.check_reached()?;
            inspect(&replay)?;
            if replay.has_later && matches!(target, Target::Until(_)) {
                restored.cut.push(replay.name.clone());
            }
            restored.graphs.push(workshop.add(replay)?);
        }
        let Some(batch) = batches.next() else {
            return Ok(restored);
        };
        replays = batch
            .iter()
            .map(|(snapshot, name)| workshop.load(snapshot, name, target))
            .collect::<Result<_>>()?;
        workshop.replay(&mut replays)?;
    }
}

/// Checks that a directory has nothing but a key, what a volume has at its root, or what an interrupted restore has left.
fn check_free(data: &Path) -> Result<()> {
    let occupied = |why| {
        Err(BackupError::Occupied {
            path: data.to_owned(),
            why,
        })
    };
    if data.join(FORMAT_FILE).exists() {
        return occupied("holds a database");
    }
    let entries = match fs::read_dir(data) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries
            .and_then(Iterator::collect::<io::Result<Vec<_>>>)
            .map_err(BackupError::file("read", data))?,
    };
    let is_harmless = |name: &str| {
        name.starts_with('.') || name == "lost+found" || name == crate::backups::KEY_FILE
    };
    match data.join(RESTORING_FOLDER).exists()
        || entries
            .iter()
            .all(|entry| is_harmless(&entry.file_name().to_string_lossy()))
    {
        true => Ok(()),
        false => occupied("is not empty"),
    }
}

/// Moves the content of a directory into another one. That may be the root of a volume, so it cannot be replaced as a whole.
fn move_in(assembly: &Path, data: &Path) -> io::Result<()> {
    for entry in fs::read_dir(assembly)?.collect::<io::Result<Vec<_>>>()? {
        let to = data.join(entry.file_name());
        if to.is_dir() {
            // An earlier attempt was interrupted here.
            fs::remove_dir_all(&to)?;
        }
        if entry.file_name() != FORMAT_FILE {
            fs::rename(entry.path(), to)?;
        }
    }
    File::open(data)?.sync_all()?;
    fs::rename(assembly.join(FORMAT_FILE), data.join(FORMAT_FILE))?;
    File::open(data)?.sync_all()
}
