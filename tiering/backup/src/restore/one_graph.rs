//! Restores one graph into a database. It gets no grants from the backup, and the policies that its source has now.

use retrograph_engine::AsOf;
use retrograph_engine::functions::instant_utc;
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_server::{Database, DatabaseError, GraphInfo, RESTORING_FOLDER, RestoreRequest};

use super::RestoredGraph;
use super::plan::{Plan, Target};
use super::replay::Replay;
use super::workshop::Workshop;
use crate::error::{BackupError, Result};
use crate::index::Snapshot;
use crate::job::Job;
use crate::repository::Repository;
use crate::{SYSTEM, SYSTEM_GROUP};

impl Repository {
    pub(crate) fn restore_graph(
        &self,
        database: &Database,
        request: &RestoreRequest,
        by: CommitInfo,
        job: &Job,
    ) -> Result<RestoredGraph> {
        let name = &request.graph;
        if name == SYSTEM {
            return Err(DatabaseError::SystemGraph.into());
        }
        let plan = Plan::read(self, request.backup.as_deref())?;
        let (target, folder) = (
            plan.target(request.as_of),
            database.path().join(RESTORING_FOLDER),
        );
        Workshop::run(self, &plan, &folder, job, |mut workshop| {
            let (system, group) = find(&workshop, &plan, name, request.as_of)?;
            let timeline = &system.snapshot.line;
            let snapshot = plan
                .snapshot(timeline, group, target)
                .ok_or_else(|| BackupError::NoSuchGraph(name.clone()))?;
            let mut replay = replayed(&workshop, snapshot, name, target)?;
            if let Err(error) = replay.check_reached() {
                // A later backup has the moment in its history.
                let later = plan.snapshot_after(timeline, group, target).ok_or(error)?;
                drop(replay);
                replay = replayed(&workshop, later, name, target)?;
            }
            let moment = request.as_of.filter(|_| !target.admits(replay.snapshot));
            let mut restored = replay.state();
            if let Some(moment) = moment {
                (restored.version, restored.through) = match moment {
                    AsOf::Version(version) => replay
                        .graph
                        .version_time(version)
                        .map(|time| (version, time)),
                    AsOf::Time(time) => replay
                        .graph
                        .read_latest()
                        .version_at(time)
                        .map(|version| (version, time)),
                }
                .map_err(BackupError::graph(name))?;
            }
            workshop.add(system)?;
            workshop.add(replay)?;
            let path = workshop.assembly_path();
            workshop.assembly.list_erasures(&self.erasures()?)?;
            workshop.assembly.finish()?;
            job.check()?;
            database.restore_graph_by(
                &path,
                name,
                &request.into,
                moment.map(value_of).as_ref(),
                by,
            )?;
            Ok(restored)
        })
    }
}

fn value_of(moment: AsOf) -> Value {
    match moment {
        AsOf::Version(version) => Value::Int(version.0.cast_signed()),
        AsOf::Time(time) => instant_utc(time.0),
    }
}

fn replayed<'s>(
    workshop: &Workshop<'_>,
    snapshot: &'s Snapshot,
    name: &str,
    target: Target,
) -> Result<Replay<'s>> {
    let mut replay = workshop.load(snapshot, name, target)?;
    workshop.replay(std::slice::from_mut(&mut replay))?;
    Ok(replay)
}

/// A state of `system` that lists a graph, and the group of the graph. The name means the graph that had it at the moment, or
/// else the last one that had it.
fn find<'p>(
    workshop: &Workshop<'_>,
    plan: &'p Plan,
    name: &str,
    as_of: Option<AsOf>,
) -> Result<(Replay<'p>, u64)> {
    let group_at = |system: &Replay<'_>, version| -> Result<Option<u64>> {
        let listed = GraphInfo::all_at(&system.graph, version)?;
        Ok(listed
            .iter()
            .find(|info| &*info.name == name)
            .map(|info| info.group))
    };
    if let Some(AsOf::Time(time)) = as_of {
        let target = Target::Moment(AsOf::Time(time));
        let system = replayed(workshop, plan.system(target)?, SYSTEM, target)?;
        if let Some(group) = group_at(&system, system.graph.latest())? {
            return Ok((system, group));
        }
    }
    let target = plan.target(None);
    let system = replayed(workshop, plan.system(target)?, SYSTEM, target)?;
    let (latest, timeline) = (system.graph.latest(), &system.snapshot.line);
    // A mistyped name is not looked for in the whole history.
    let oldest = if plan.has_graph(name) { 1 } else { latest.0 };
    for version in (oldest..=latest.0).rev().map(Version) {
        let Some(group) = group_at(&system, version)? else {
            continue;
        };
        if version == latest {
            return Ok((system, group));
        }
        let target = Target::Moment(AsOf::Version(version));
        let earlier = plan
            .snapshot(timeline, SYSTEM_GROUP, target)
            .filter(|snapshot| target.admits(snapshot));
        // A recovery drops the graphs that its member lacks, and the backups of these belong to the timeline before it.
        let time = system
            .graph
            .version_time(version)
            .map_err(BackupError::graph(SYSTEM))?;
        let former = plan.system(Target::Moment(AsOf::Time(time))).ok();
        let earlier = earlier.or(former.filter(|snapshot| target.admits(snapshot)));
        drop(system);
        let system = replayed(
            workshop,
            earlier.ok_or_else(|| BackupError::NoSuchGraph(name.to_owned()))?,
            SYSTEM,
            target,
        )?;
        return Ok((system, group));
    }
    Err(BackupError::NoSuchGraph(name.to_owned()))
}
