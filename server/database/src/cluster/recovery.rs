//! Going on with one member of a cluster whose others are gone for good.

use std::collections::HashMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::incarnation::{Cause, Kept, Wanted};
use retrograph_raft::LogError;
use retrograph_raft::{
    Answering, GroupId, GroupOptions, LogOptions, LogStore, MemberId, Peer, Request, Transport,
    TransportError, take_over, voters,
};
use tokio::runtime::Handle;

use super::member::{Member, MemberIdentity};
use super::uncommitted::{self, Dropped};
use super::{FIRST_ELECTION_TIME, PAUSE};
use crate::data_dir::{DataDir, DataDirError, write_durably};
use crate::database::{Database, DatabaseError, OpenOptions, SYSTEM, Turning};
use crate::health::report;
use crate::registry::{self, SYSTEM_GROUP};

/// It is there while a recovery runs, so that one that was killed is not served under the old identity.
const UNFINISHED_FILE: &str = "RECOVERING";

/// The way to others of a member that has none.
struct Nobody;

impl Transport for Nobody {
    fn call(&self, to: Peer, _: GroupId, _: Request) -> Answering {
        Box::pin(std::future::ready(Err(TransportError::Unreachable {
            member: to.member,
            reason: "there are no others".to_owned(),
        })))
    }
}

pub(crate) fn refuse_unfinished(path: &Path) -> Result<(), DataDirError> {
    match path.join(UNFINISHED_FILE).exists() {
        true => Err(DataDirError::Recovering {
            path: path.to_owned(),
        }),
        false => Ok(()),
    }
}

/// How much of a member's log of a group the others surely had, too.
pub(super) fn kept_by(log: &LogStore, group: GroupId, member: MemberId) -> Result<Kept, LogError> {
    // A leader that was cut off may have entries that the others have replaced by their own.
    let has_led = log
        .read_vote(group)?
        .is_some_and(|vote| vote.is_committed && vote.voted_for == Some(member));
    let committed = log.read_committed(group)?.map_or(0, |index| index.0);
    Ok(if has_led {
        Kept::Index(committed)
    } else {
        Kept::All
    })
}

/// Makes a member the only one of all groups of a data directory. Returns how much of each the others surely had, too.
pub(crate) fn take_over_all(
    directory: &DataDir,
    member: MemberId,
    address: &str,
) -> Result<HashMap<GroupId, Kept>, DatabaseError> {
    let unusable = |source| DatabaseError::Log {
        directory: directory.path().display().to_string(),
        source,
    };
    let log = LogStore::open(directory.log(), LogOptions::default()).map_err(unusable)?;
    let mut kept = HashMap::new();
    for group in directory.all_groups()? {
        kept.insert(group, kept_by(&log, group, member).map_err(unusable)?);
        take_over(&log, group, member, address).map_err(unusable)?;
    }
    Ok(kept)
}

/// See [`uncommitted`].
fn drop_from_large_groups(directory: &DataDir, member: MemberId) -> Result<Dropped, DatabaseError> {
    let log = LogStore::open(directory.log(), LogOptions::default()).map_err(|source| {
        DatabaseError::Log {
            directory: directory.path().display().to_string(),
            source,
        }
    })?;
    uncommitted::drop_all(
        directory,
        &log,
        member,
        |group| Ok(voters(&log, group)? > 3),
    )
}

/// What a recovery has left of a graph.
#[derive(Clone, Debug)]
pub struct Recovered {
    /// Its name.
    pub graph: Arc<str>,
    /// Its latest version.
    pub version: Version,
    /// The time of its last entry.
    pub time: SystemTime,
    /// How many later entries the member had that are not known to be committed.
    pub dropped_entries: u64,
}

impl Database {
    /// Makes a new cluster of one member whose others are gone for good. It keeps what it has; what the others
    /// acknowledged without it is lost, so they must not run any more. Its graphs begin new incarnations, because the
    /// numbers of the lost versions are given again. The database may lack revocations, holds and erasures, so it is a copy until it
    /// is [confirmed](Self::confirm_restore). Returns what is left of each graph.
    ///
    /// # Errors
    /// If it belongs to no cluster, or another process has it open.
    pub fn recover_cluster(
        path: &Path,
        options: &OpenOptions,
        runtime: Handle,
    ) -> Result<Vec<Recovered>, DatabaseError> {
        let Some(MemberIdentity { id, address }) = MemberIdentity::read(path)? else {
            let path = path.to_owned();
            return Err(DataDirError::OfNoMember { path }.into());
        };
        super::withdrawal::check(path)?;
        let (directory, unfinished) = (DataDir::open(path, false)?, path.join(UNFINISHED_FILE));
        let unwritten = |error| DataDirError::io("write", &unfinished, error);
        write_durably(path, &unfinished, b"").map_err(unwritten)?;
        let dropped = drop_from_large_groups(&directory, id)?;
        let kept = take_over_all(&directory, id, &address)?.into_iter();
        let (cause, parent) = (Cause::Recover, None);
        let due = kept.map(|(group, kept)| {
            (
                group,
                Wanted {
                    cause,
                    parent,
                    kept,
                },
            )
        });
        let member = Member {
            id,
            transport: Arc::new(Nobody),
            runtime,
            options: GroupOptions::default(),
        };
        let database = Self::open_placed(directory, options, member, Turning::Due(due.collect()))?;
        if !database.sets_up() {
            return Err(DatabaseError::NoLeader);
        }
        let system = database.system.graph();
        let (version, time) = (system.latest(), system.applied().time);
        let mut graphs = vec![Recovered {
            graph: SYSTEM.into(),
            version,
            time,
            dropped_entries: dropped.get(&SYSTEM_GROUP).copied().unwrap_or(0),
        }];
        // Before the others are gone: then this member is to hold all graphs, also those that it never had.
        let copied = database.directory.all_groups()?;
        for info in database.stored_graphs()? {
            if !copied.contains(&GroupId(info.group)) {
                database.drop_stored_graph(&info)?;
                report(&info.name, "is lost", "this member had no copy of it");
            }
        }
        for member in database.members()? {
            if member.id != id {
                database.remove_member(member.id, registry::own())?;
            }
        }
        if database.drained_members()?.contains(&id) {
            database.drain_member(id, false, registry::own())?;
        }
        for info in database.stored_graphs()? {
            let (graph, begun) = (database.stored_graph(&info)?, Instant::now());
            // It has applied its whole log, and turned, once it leads.
            let mut progress = (graph.applied().index, begun);
            while !graph.is_leading() {
                if graph.applied().index != progress.0 {
                    progress = (graph.applied().index, Instant::now());
                } else if progress.1.elapsed() > FIRST_ELECTION_TIME {
                    return Err(DatabaseError::NoLeader);
                }
                std::thread::sleep(PAUSE);
            }
            let applied = graph.applied();
            if !info.is_internal() {
                graphs.push(Recovered {
                    dropped_entries: dropped.get(&GroupId(info.group)).copied().unwrap_or(0),
                    graph: info.name,
                    version: applied.version,
                    time: applied.time,
                });
            }
        }
        database.record_recovery(time)?;
        database.flush()?;
        fs::remove_file(&unfinished).map_err(unwritten)?;
        Ok(graphs)
    }
}
