//! Makes a backup: uploads the graphs one after the other, then `system`, and at last the index.

use std::collections::{BTreeMap, HashSet};
use std::time::Instant;

use retrograph_server::{BackupRequest, DatabaseError, GraphInfo};
use tracing::warn;

use crate::backups::Backups;
use crate::chunks::{CHUNKS, Uploader};
use crate::error::{BackupError, Result};
use crate::index::{Backup, Snapshot};
use crate::job::{Job, in_parallel};
use crate::name::{self, CLOCK_MARGIN};
use crate::repository::{MISSING, Repository};
use crate::service::ARCHIVE_PATIENCE;
use crate::{SYSTEM, SYSTEM_GROUP};

impl Backups {
    /// Backs up the graphs of some groups, or all graphs.
    pub(crate) fn create(
        &self,
        repository: &Repository,
        groups: Option<&HashSet<u64>>,
        is_partial: bool,
        job: &Job,
    ) -> Result<Backup> {
        let begun = name::now();
        let uploader = Uploader::new(repository, job, self.options.renew_after)?;
        let mut tried: BTreeMap<u64, Option<Snapshot>> = BTreeMap::new();
        let mut listed = self.database.stored_graphs()?;
        // `system` comes last, so that no right in the backup is older than the data. It may list graphs that are newer still.
        let (mut system, directory) = loop {
            let is_due = |info: &GraphInfo, tried: &BTreeMap<_, _>| {
                groups.is_none_or(|groups| groups.contains(&info.group))
                    && !tried.contains_key(&info.group)
            };
            for info in &listed {
                if is_due(info, &tried) {
                    tried.insert(
                        info.group,
                        self.upload_anywhere(repository, &uploader, info, is_partial, job)?,
                    );
                }
            }
            let directory = self.scratch()?;
            let checkpoint = self
                .database
                .checkpoint(SYSTEM_GROUP, &directory.path().join(SYSTEM))?;
            let checkpoint = checkpoint.ok_or(DatabaseError::NoCopy)?;
            listed = GraphInfo::all_at(&checkpoint.graph, checkpoint.graph.latest())?;
            if !listed.iter().any(|info| is_due(info, &tried)) {
                break (
                    Snapshot::of(
                        SYSTEM_GROUP,
                        SYSTEM,
                        &checkpoint.graph,
                        checkpoint.through.0,
                    ),
                    directory,
                );
            }
        };
        uploader.upload(&directory.path().join(SYSTEM), Vec::new(), &mut system)?;

        let mut take = |info: &GraphInfo| {
            Some(Snapshot {
                name: info.name.to_string(),
                ..tried.remove(&info.group)??
            })
        };
        let mut snapshots: Vec<_> = listed.iter().filter_map(&mut take).collect();
        let (is_complete, timeline) = (snapshots.len() == listed.len(), system.line.clone());
        snapshots.push(system);
        snapshots.sort_unstable_by_key(|snapshot| snapshot.group);
        let backup = Backup {
            id: name::unique(begun),
            begun,
            database: self.database_id(),
            timeline,
            is_of_all: groups.is_none(),
            is_complete,
            snapshots,
        };
        let orders = self
            .database
            .erasure_orders()
            .map_err(BackupError::Erasures)?;
        repository.record_erasures(&orders)?;
        commit(repository, &backup).map(|()| backup)
    }

    /// The groups that a request names.
    pub(crate) fn chosen(&self, request: &BackupRequest) -> Result<Option<HashSet<u64>>> {
        let names = request.graphs.iter().filter(|name| *name != SYSTEM);
        let groups = names.map(|name| Ok(self.database.group_named(name)?.0));
        (!request.graphs.is_empty())
            .then(|| groups.collect())
            .transpose()
    }

    /// Uploads a graph from this member or from one that holds it. Returns none if it is left out or was dropped.
    fn upload_anywhere(
        &self,
        repository: &Repository,
        uploader: &Uploader<'_>,
        info: &GraphInfo,
        is_partial: bool,
        job: &Job,
    ) -> Result<Option<Snapshot>> {
        let uploaded = self.upload(uploader, info.group, &info.name);
        let uploaded = uploaded.and_then(|local| {
            local.map_or_else(|| self.upload_elsewhere(repository, info, job), Ok)
        });
        match uploaded {
            Err(_)
                if job.check().is_ok()
                    && self
                        .database
                        .stored_graphs()?
                        .iter()
                        .all(|other| other.group != info.group) =>
            {
                Ok(None)
            }
            Err(error @ BackupError::Unreachable { .. }) if is_partial => {
                warn!(%error, "a backup leaves a graph out");
                Ok(None)
            }
            uploaded => uploaded.map(Some),
        }
    }

    /// Uploads this member's copy of a graph, if it has one.
    pub(crate) fn upload(
        &self,
        uploader: &Uploader<'_>,
        group: u64,
        name: &str,
    ) -> Result<Option<Snapshot>> {
        // The archive of a new graph must not begin after its backup. If that round comes too late, the next backup closes the gap.
        if let Some(status) = self
            .configured()
            .filter(|it| it.is_archiving() && it.run_of(group).is_none())
            && self
                .database
                .local_graph(group)?
                .is_some_and(|graph| graph.is_leading())
        {
            status.await_round(Instant::now() + ARCHIVE_PATIENCE);
        }
        let scratch = self.scratch()?;
        let directory = scratch.path().join(group.to_string());
        let checkpoint = self.database.checkpoint(group, &directory)?;
        let described = checkpoint.map(|checkpoint| {
            (
                Snapshot::of(group, name, &checkpoint.graph, checkpoint.through.0),
                checkpoint.graph.tiers(),
            )
        });
        let Some((mut snapshot, tiers)) = described else {
            return Ok(None);
        };
        let cold = uploader.upload_cold(&self.database, &tiers, &snapshot)?;
        uploader.upload(&directory, cold, &mut snapshot)?;
        Ok(Some(snapshot))
    }
}

/// Writes the index, unless a prune takes chunks away from under it.
///
/// A prune writes its list, reads the indexes, and then deletes. So either it sees this index, or the second check sees its
/// list or the missing chunk.
fn commit(repository: &Repository, backup: &Backup) -> Result<()> {
    let needed = in_parallel(&backup.snapshots, |snapshot| {
        match repository.chunks_of(snapshot) {
            Err(BackupError::Damaged {
                url,
                fault: MISSING,
                ..
            }) => Err(BackupError::Pruned(url)),
            chunks => chunks,
        }
    })?;
    let check = || {
        let condemned = repository.condemned()?;
        let present: HashSet<_> = repository
            .objects
            .list(CHUNKS)?
            .into_iter()
            .map(|object| object.name)
            .collect();
        let is_due = |object: &String| {
            condemned
                .get(object)
                .is_some_and(|due| *due < name::now() + CLOCK_MARGIN)
        };
        match needed
            .iter()
            .flatten()
            .find(|chunk| is_due(&chunk.object) || !present.contains(&chunk.object))
        {
            Some(chunk) => Err(BackupError::Pruned(
                repository.objects.url_of(&chunk.object),
            )),
            None => Ok(()),
        }
    };
    check()?;
    repository.write_index(backup)?;
    check().or_else(|error| {
        repository.objects.delete(&[backup.object()])?;
        Err(error)
    })
}
