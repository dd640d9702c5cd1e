//! What replicates the log of a group: one driver if this member is alone, openraft if there are others.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::sync_channel;

use parking_lot::Mutex;
use retrograph_graph::Graph;
use retrograph_graph::replicate::Room;
use retrograph_raft::{
    DriverOptions, GroupId, GroupLog, LogIndex, LogStore, MemberId, PurgeError, ReplicatedGroup,
    SingleMember, StopCause,
};
use tokio::runtime::{Handle, RuntimeFlavor};

use crate::cluster::member::Member;
use crate::database::GroupError;
use crate::group::GraphMachine;

/// The replication of a group.
pub(crate) enum Replication {
    /// There are no other members.
    Alone {
        driver: Arc<SingleMember<GraphMachine>>,
        log: Arc<GroupLog<GraphMachine>>,
    },
    /// The group belongs to a cluster.
    Shared(Box<Shared>),
}

/// The replication of a group among the members of a cluster.
pub(crate) struct Shared {
    opening: Opening,
    group: Mutex<Arc<ReplicatedGroup>>,
}

/// With what the replication is opened, and opened again.
struct Opening {
    log: Arc<LogStore>,
    id: GroupId,
    machine: GraphMachine,
    images: PathBuf,
    member: Member,
}

impl Opening {
    fn open(&self) -> Result<Arc<ReplicatedGroup>, GroupError> {
        let opened = ReplicatedGroup::open(
            Arc::clone(&self.log),
            self.id,
            self.member.id,
            Arc::new(self.machine.clone()),
            self.images.clone(),
            Arc::clone(&self.member.transport),
            self.member.options.clone(),
        );
        let opened = wait(&self.member.runtime, opened).ok_or(GroupError::Closing)?;
        Ok(Arc::new(opened?))
    }
}

impl Replication {
    /// Opens the log of a group that no other member has, and has the graph lead.
    pub(crate) fn alone(
        log: Arc<LogStore>,
        id: GroupId,
        member: MemberId,
        machine: GraphMachine,
        graph: &Arc<Graph>,
        options: DriverOptions,
    ) -> Result<Self, GroupError> {
        let driver = Arc::new(SingleMember::open(log, id, member, machine, options)?);
        let log = Arc::new(GroupLog::new(&driver));
        graph.lead(Arc::<GroupLog<_>>::clone(&log))?;
        Ok(Self::Alone { driver, log })
    }

    /// Opens the log of a group that other members have too. The graph leads when this member is elected.
    pub(crate) fn shared(
        log: Arc<LogStore>,
        id: GroupId,
        machine: GraphMachine,
        images: PathBuf,
        member: Member,
    ) -> Result<Self, GroupError> {
        let opening = Opening {
            log,
            id,
            machine,
            images,
            member,
        };
        let group = Mutex::new(opening.open()?);
        Ok(Self::Shared(Box::new(Shared { opening, group })))
    }

    /// The replication among several members, if there are others.
    pub(crate) fn among_members(&self) -> Option<&Shared> {
        match self {
            Self::Alone { .. } => None,
            Self::Shared(shared) => Some(shared),
        }
    }

    /// Has writers wait for as long as the answer is held.
    pub(crate) fn pause(&self) -> Option<Room> {
        match self {
            Self::Alone { driver, .. } => Some(driver.pause()),
            Self::Shared(shared) => Some(Box::new(
                shared.ask(|group| async move { group.pause().await })?,
            )),
        }
    }

    /// Why nothing more is accepted and applied, if the log or the state has failed.
    pub(crate) fn failure(&self) -> Option<Arc<StopCause>> {
        match self {
            Self::Alone { driver, .. } => driver.failure(),
            Self::Shared(shared) => shared.group().failure(),
        }
    }

    /// Goes on after a failure whose cause is gone. False if that cannot be.
    pub(crate) fn resume(&self, graph: &Arc<Graph>) -> bool {
        match self {
            Self::Alone { driver, log } => {
                driver.resume().is_ok() && graph.lead(Arc::<GroupLog<_>>::clone(log)).is_ok()
            }
            Self::Shared(shared) => {
                shared.close();
                let opened = shared.opening.open();
                opened.is_ok_and(|group| {
                    *shared.group.lock() = group;
                    true
                })
            }
        }
    }

    /// Entries of the log that are not applied yet.
    pub(crate) fn unapplied_entries(&self) -> u64 {
        match self {
            Self::Alone { driver, .. } => driver.unapplied_entries(),
            Self::Shared(shared) => shared.group().unapplied_entries(),
        }
    }

    /// Lets the log up to an entry go, which the state has durably.
    pub(crate) fn purge_to(&self, index: LogIndex) -> Result<(), PurgeError> {
        match self {
            Self::Alone { driver, .. } => driver.purge_to(index),
            Self::Shared(shared) => shared.group().purge_to(index),
        }
    }

    /// Ends it: nothing is written or applied any more.
    pub(crate) fn close(&self) {
        match self {
            Self::Alone { driver, .. } => driver.close(),
            Self::Shared(shared) => shared.close(),
        }
    }
}

impl Shared {
    pub(crate) fn group(&self) -> Arc<ReplicatedGroup> {
        Arc::clone(&self.group.lock())
    }

    /// This member.
    pub(crate) const fn member(&self) -> MemberId {
        self.opening.member.id
    }

    /// Asks something of the group, on a thread that may wait. `None` if the runtime has ended.
    pub(crate) fn ask<F: Future<Output: Send + 'static> + Send + 'static>(
        &self,
        question: impl FnOnce(Arc<ReplicatedGroup>) -> F,
    ) -> Option<F::Output> {
        wait(&self.opening.member.runtime, question(self.group()))
    }

    fn close(&self) {
        // Without a runtime nothing runs that could be closed.
        let _ = self.ask(|group| async move { group.close().await });
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        self.close();
    }
}

/// Runs a future and waits for it. `None` if the runtime has ended.
pub(crate) fn wait<T: Send + 'static>(
    runtime: &Handle,
    future: impl Future<Output = T> + Send + 'static,
) -> Option<T> {
    let (sender, receiver) = sync_channel(1);
    runtime.spawn(async move {
        // Whoever asked waits.
        let _ = sender.send(future.await);
    });
    let receive = || receiver.recv().ok();
    match Handle::try_current() {
        // The last one who holds a database may be a task. Its thread hands on what else it has to do.
        Ok(current) if current.runtime_flavor() == RuntimeFlavor::MultiThread => {
            tokio::task::block_in_place(receive)
        }
        _ => receive(),
    }
}
