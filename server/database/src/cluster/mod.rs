//! A database as a member of a cluster: what other members ask of it, and what it asks of them.

pub(crate) mod auth_freshness;
pub(crate) mod clock;
pub(crate) mod fork_copies;
pub(crate) mod format_levels;
mod graph_recovery;
pub(crate) mod leads;
pub(crate) mod member;
pub(crate) mod moving;
pub(crate) mod placement;
pub(crate) mod recovery;
pub(crate) mod uncommitted;
mod withdrawal;

use std::collections::BTreeSet;
use std::path::Path;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use retrograph_graph::graph::Closer;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_raft::{
    GroupId, LogError, MemberId, ReadError, Request, Response, Stamp, TransferError,
};

use self::member::{Member, MemberIdentity};
use crate::data_dir::{DataDir, DataDirError};
use crate::database::{Database, DatabaseError, OpenOptions, Turning};
use crate::group::Group;
use crate::registry::{self, Members};
use crate::replication::Shared;

/// How long a request about a group waits that this member may be about to hear of.
const UNKNOWN_GROUP_TIME: Duration = Duration::from_secs(1);

/// How long a new group may take to elect its first leader before its maker goes on without.
pub(crate) const FIRST_ELECTION_TIME: Duration = Duration::from_secs(10);

/// How long a commit whose member stopped leading waits to hear what became of it.
pub(crate) const OUTCOME_TIME: Duration = Duration::from_secs(3);

/// How long the groups may take to let a member go.
const REMOVAL_TIME: Duration = Duration::from_secs(10);

pub(crate) const PAUSE: Duration = Duration::from_millis(5);

/// The answer to another member, once it is there.
pub type Answer = Pin<Box<dyn Future<Output = Response> + Send>>;

/// Who leads a graph, as far as this member knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leader {
    /// This member, or there are no others.
    Here,
    /// Another one.
    Elsewhere(MemberId),
    /// Nobody is known to.
    Unknown,
}

/// Has the member that leads a group make its history final up to an instant, and the copy here reach that.
type CloseGroup = dyn Fn(GroupId, SystemTime) -> Result<(), String> + Send + Sync;

/// How that is done, once it is known.
#[derive(Clone, Default)]
pub(crate) struct SharedCloser(Arc<OnceLock<Box<CloseGroup>>>);

impl SharedCloser {
    /// The one of a group.
    pub(crate) fn of(&self, group: GroupId) -> Closer {
        let closer = self.clone();
        Arc::new(move |time| match closer.0.get() {
            Some(close) => close(group, time),
            None => Err("the other members cannot be asked yet".to_owned()),
        })
    }
}

/// A member, and what this one knows of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberInfo {
    /// Which one it is.
    pub id: MemberId,
    /// Where the others reach it.
    pub address: String,
}

impl Database {
    /// Makes the first member of a new cluster of a data directory, which keeps what it has. It is served as a member
    /// from then on.
    ///
    /// # Errors
    /// If it is a member already, cannot be opened, or another process has it open.
    pub fn found_cluster(
        path: &Path,
        options: OpenOptions,
        address: &str,
    ) -> Result<MemberIdentity, DatabaseError> {
        let database = Self::open(path, options)?;
        let system = database.system.graph();
        let id = registry::add_member(&database.engine, system, address)?;
        for info in database.stored_graphs()? {
            // Opened, so that its log is shortened: others get its state, not the files of old imports.
            database.stored_graph(&info)?;
        }
        database.flush()?;
        drop(database);
        let identity = MemberIdentity {
            id,
            address: address.to_owned(),
        };
        identity.write(path)?;
        // The logs are of a member that was alone, which had another number if others were on the list before. If this
        // is not reached, `recover_cluster` does it.
        recovery::take_over_all(&DataDir::open(path, false)?, id, address)?;
        Ok(identity)
    }

    /// Opens a data directory as the member of a cluster that it belongs to. It takes part once the transport brings
    /// it what others [ask](Self::answer).
    ///
    /// # Errors
    /// As [`Self::open`], and if it belongs to no or another member.
    pub fn open_member(
        path: &Path,
        options: &OpenOptions,
        member: Member,
    ) -> Result<Arc<Self>, DatabaseError> {
        let identity = MemberIdentity::read(path)?;
        if identity.is_none_or(|identity| identity.id != member.id) {
            let path = path.to_owned();
            return Err(DataDirError::OfNoMember { path }.into());
        }
        withdrawal::check(path)?;
        recovery::refuse_unfinished(path)?;
        Self::open_placed(
            DataDir::open(path, false)?,
            options,
            member,
            Turning::default(),
        )
    }

    /// Opens the directory of a member, and starts the thread for the places of graphs.
    pub(crate) fn open_placed(
        directory: DataDir,
        options: &OpenOptions,
        member: Member,
        turning: Turning,
    ) -> Result<Arc<Self>, DatabaseError> {
        let database = Self::open_directory(directory, options, Some(member), turning)?;
        let placement = placement::start(&database).map_err(DatabaseError::Thread)?;
        // It was just made.
        let _ = database.placement.set(placement);
        Ok(database)
    }

    /// Answers another member about a group.
    ///
    /// The future has no type of its own, or every crate that waits for it would compile openraft again.
    pub fn answer(self: Arc<Self>, group: GroupId, request: Request) -> Answer {
        Box::pin(self.find_and_answer(group, request))
    }

    async fn find_and_answer(self: Arc<Self>, group: GroupId, request: Request) -> Response {
        let refused = |reason: &str| Response::Refused {
            reason: reason.to_owned(),
        };
        let begun = Instant::now();
        loop {
            if self.leaving.is_under_way(group) {
                return refused("this member is letting the graph go");
            }
            let found = self.groups.lock().get(&group).cloned();
            if let Some(found) = found {
                let Some(shared) = found.replication().among_members() else {
                    return refused("this database is no member of a cluster");
                };
                return shared.group().answer(request).await;
            }
            let database = Arc::clone(&self);
            let turn = Arc::clone(&self.opening_for_others).lock_owned().await;
            if self.graph_of(group).is_some() {
                continue;
            }
            let opened = tokio::task::spawn_blocking(move || {
                // It outlasts a request that is given up.
                let _turn = turn;
                database.open_listed(group)
            });
            match opened.await {
                Ok(Ok(true)) => {}
                // That there is one is told by an entry that may be on its way.
                Ok(Ok(false)) if begun.elapsed() < UNKNOWN_GROUP_TIME => {
                    tokio::time::sleep(PAUSE).await;
                }
                Ok(Ok(false)) => return refused("there is no such group here"),
                Ok(Err(error)) => return refused(&error.to_string()),
                Err(_) => return refused("this member is stopping"),
            }
        }
    }

    /// What this member tells another so that an older copy of either is found. Requests about groups carry it, but
    /// followers have none for each other.
    ///
    /// # Errors
    /// If its log has stopped, or it is such a copy.
    pub fn stamp(&self, member: MemberId, to: MemberId) -> Result<Stamp, LogError> {
        self.log().stamp(member, to)
    }

    /// Takes note of the [stamp](Self::stamp) of another member.
    ///
    /// # Errors
    /// If one of the two is an older copy. If it is this one, it takes no part any more.
    pub fn check_stamp(&self, stamp: &Stamp) -> Result<(), LogError> {
        self.log().check_stamp(stamp)
    }

    /// Opens the graph of a group if it is on the list, and to be here.
    pub(crate) fn open_listed(&self, group: GroupId) -> Result<bool, DatabaseError> {
        let _opening = self.opening.lock();
        match self.list()?.of_group(group) {
            None => Ok(false),
            Some(info) => match self.open_graph(info) {
                // Whoever asks may have heard before this member that it is to hold the graph.
                Err(DatabaseError::Elsewhere { .. }) => Ok(false),
                opened => opened.map(|_| true),
            },
        }
    }

    /// Who votes about the entries of a graph, as far as this member knows; `None` if there is no such graph, no cluster,
    /// or the voters are being changed: until that is complete a majority of those before is needed, too.
    #[must_use]
    pub fn voters_of(&self, graph: &str) -> Option<Vec<MemberId>> {
        let group = self.group_of(&self.graph(graph).ok()?)?;
        let members = group.replication().among_members()?.group().members();
        match &members.voters[..] {
            [voters] => Some(voters.iter().copied().collect()),
            _ => None,
        }
    }

    /// Whether a member votes about every graph that it is to hold, as far as this one knows. Until it does, others may be missed.
    #[must_use]
    pub fn votes(&self, member: MemberId) -> bool {
        let groups: Vec<_> = {
            let groups = self.groups.lock();
            groups
                .iter()
                .map(|(&id, group)| (id, group.clone()))
                .collect()
        };
        let Ok(holders) = self.holders.get(self.system.graph()) else {
            return false;
        };
        groups.iter().all(|(id, group)| {
            let Some(shared) = group.replication().among_members() else {
                return true;
            };
            if holders.are_without(*id, member) {
                return true;
            }
            // A group that has not begun has no voters.
            let members = shared.group().members();
            members.voters.iter().all(|voters| voters.contains(&member))
        })
    }

    /// The voters of the graph `system`, and where they are reached; none if there is no cluster.
    pub(crate) fn voters(&self) -> Members {
        let shared = self.system.replication().among_members();
        shared.map(voters).unwrap_or_default()
    }

    /// Begins a group with these members, if nobody has, and waits until it has a leader.
    pub(crate) fn found(&self, id: GroupId, founders: Members) {
        let group = self.groups.lock().get(&id).cloned();
        let Some(group) = group else { return };
        let Some(shared) = group.replication().among_members() else {
            return;
        };
        // That it was begun by another member shows in its having a leader.
        let _ = shared.ask(|group| async move { group.found(founders).await.is_ok() });
        let begun = Instant::now();
        while shared.group().leader().is_none() || shared.is_about_to_lead(&group) {
            if begun.elapsed() > FIRST_ELECTION_TIME {
                return;
            }
            std::thread::sleep(PAUSE);
        }
    }

    pub(crate) fn group_of(&self, graph: &Arc<Graph>) -> Option<Arc<Group>> {
        let groups = self.groups.lock();
        let mut groups = groups.values();
        groups
            .find(|group| Arc::ptr_eq(group.graph(), graph))
            .cloned()
    }

    /// Whether the database belongs to a cluster.
    #[must_use]
    pub const fn is_member(&self) -> bool {
        self.member.is_some()
    }

    /// Whether this member can change the graph `system`, and with it which graphs and users there are.
    #[must_use]
    pub fn leads(&self) -> bool {
        self.member.is_none() || self.system.graph().is_leading()
    }

    /// Whether this member is to make what a new database needs. One that is alone in its cluster leads in a moment,
    /// which is waited for.
    #[must_use]
    pub fn sets_up(&self) -> bool {
        let is_alone = |id| self.voters().keys().eq([&id]);
        if self
            .member
            .as_ref()
            .is_some_and(|member| is_alone(member.id))
        {
            let begun = Instant::now();
            while !self.leads() && begun.elapsed() < FIRST_ELECTION_TIME {
                std::thread::sleep(PAUSE);
            }
        }
        self.leads()
    }

    /// Who leads the graph `system`, if it is another member.
    pub(crate) fn system_leader(&self) -> Option<MemberId> {
        match self.leader(self.system.graph()) {
            Leader::Elsewhere(leader) => Some(leader),
            Leader::Here | Leader::Unknown => None,
        }
    }

    /// Who leads a graph.
    #[must_use]
    pub fn leader(&self, graph: &Arc<Graph>) -> Leader {
        let Some(member) = &self.member else {
            return Leader::Here;
        };
        let group = self.group_of(graph);
        let leader = group.and_then(|group| {
            let shared = group.replication().among_members()?;
            shared.group().leader()
        });
        match leader {
            Some(leader) if leader == member.id => Leader::Here,
            Some(leader) => Leader::Elsewhere(leader),
            None => Leader::Unknown,
        }
    }

    /// Waits until this member's copy of a graph has everything that was acknowledged anywhere before the call.
    ///
    /// # Errors
    /// If no majority of the members can say what that is.
    pub fn catch_up(&self, graph: &Arc<Graph>) -> Result<(), ReadError> {
        let Some(group) = self.group_of(graph) else {
            return match self.member {
                None => Ok(()),
                // It was dropped or moved away, and hears nothing any more.
                Some(_) => Err(ReadError::NoLeader),
            };
        };
        let Some(shared) = group.replication().among_members() else {
            return Ok(());
        };
        let caught_up = shared.ask(|group| async move { group.catch_up().await });
        caught_up.unwrap_or(Err(ReadError::NoLeader)).map(drop)
    }

    /// Says how the member that leads a group is asked to make its history final up to an instant.
    pub fn close_history_by(
        &self,
        close: impl Fn(GroupId, SystemTime) -> Result<(), String> + Send + Sync + 'static,
    ) {
        // It is said once, by who connects the members.
        let _ = self.closer.0.set(Box::new(close));
    }

    /// The graph of a group that is open here.
    #[must_use]
    pub fn graph_of(&self, group: GroupId) -> Option<Arc<Graph>> {
        let groups = self.groups.lock();
        groups.get(&group).map(|group| Arc::clone(group.graph()))
    }

    /// The group of a graph, here or on other members.
    ///
    /// # Errors
    /// If there is no such graph, or it is `system`.
    pub fn group_named(&self, name: &str) -> Result<GroupId, DatabaseError> {
        Ok(GroupId(self.known(name)?.group))
    }

    /// The members of the cluster; none if there is no cluster.
    ///
    /// # Errors
    /// If the system graph cannot be read.
    pub fn members(&self) -> Result<Vec<MemberInfo>, DatabaseError> {
        let members = registry::members(self.system.graph())?.into_iter();
        Ok(members
            .map(|(id, address)| MemberInfo { id, address })
            .collect())
    }

    /// Adds a member that is reached at an address, and says which one it is. Only where `system` is
    /// [led](Self::leads).
    ///
    /// # Errors
    /// If the system graph cannot be changed here.
    pub fn add_member(&self, address: &str) -> Result<MemberId, DatabaseError> {
        let _opening = self.opening.lock();
        if let Some(listed) = self
            .members()?
            .into_iter()
            .find(|member| member.address == address)
        {
            return Err(DatabaseError::AddressTaken {
                member: listed.id,
                address: listed.address,
            });
        }
        Ok(registry::add_member(
            &self.engine,
            self.system.graph(),
            address,
        )?)
    }

    /// Notes where a member is reached from now on.
    ///
    /// # Errors
    /// If the system graph cannot be changed here.
    pub fn move_member(&self, member: MemberId, address: &str) -> Result<(), DatabaseError> {
        let moved = registry::move_member(&self.engine, self.system.graph(), member, address);
        Ok(moved?)
    }

    /// The members that are to do without clients.
    ///
    /// # Errors
    /// If the system graph cannot be read.
    pub fn drained_members(&self) -> Result<BTreeSet<MemberId>, DatabaseError> {
        Ok(registry::drained(self.system.graph())?)
    }

    /// Says whether a member is to do without clients. Only where `system` is [led](Self::leads).
    ///
    /// # Errors
    /// If there is no such member, no other would be left, or the system graph cannot be changed here.
    pub fn drain_member(
        &self,
        member: MemberId,
        is_drained: bool,
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        let _opening = self.opening.lock();
        let system = self.system.graph();
        let (members, drained) = (registry::members(system)?, registry::drained(system)?);
        let mut others = members.keys().filter(|id| **id != member);
        let is_last = is_drained && others.all(|id| drained.contains(id));
        if !members.contains_key(&member) {
            let known = members.into_keys().collect();
            return Err(DatabaseError::NoSuchMember { member, known });
        }
        if is_last {
            return Err(DatabaseError::LastMember {
                member,
                role: "that serves clients",
            });
        }
        registry::drain_member(&self.engine, system, member, is_drained, by)?;
        Ok(())
    }

    /// Takes a member out of the cluster, whether it runs or not. It has to be one of several.
    ///
    /// # Errors
    /// If there is no such member, it is the last one or the only one with a graph, or the system graph cannot be changed
    /// here.
    pub fn remove_member(&self, member: MemberId, by: CommitInfo) -> Result<(), DatabaseError> {
        {
            let _opening = self.opening.lock();
            let members = registry::members(self.system.graph())?;
            if !members.contains_key(&member) {
                let known = members.into_keys().collect();
                return Err(DatabaseError::NoSuchMember { member, known });
            }
            if members.len() == 1 {
                return Err(DatabaseError::LastMember {
                    member,
                    role: "there is",
                });
            }
            let mut holders = self.holders()?.into_iter();
            let only = holders.find(|(_, holders)| holders.iter().eq([&member]));
            if let Some((graph, _)) = only {
                return Err(DatabaseError::OnlyCopy { member, graph });
            }
            registry::remove_member(&self.engine, self.system.graph(), member, by)?;
        }
        // Its votes are taken by the thread for the places of graphs, which takes the lock, too. Until then it must not
        // be stopped.
        let begun = Instant::now();
        while self.is_in_group(member) && begun.elapsed() < REMOVAL_TIME {
            std::thread::sleep(PAUSE);
        }
        Ok(())
    }

    /// Whether a member still belongs to a group that this one leads.
    fn is_in_group(&self, member: MemberId) -> bool {
        let groups: Vec<_> = self.groups.lock().values().cloned().collect();
        groups.iter().any(|group| {
            let shared = group.replication().among_members();
            shared.is_some_and(|shared| {
                let group = shared.group();
                group.leadership().is_some() && group.members().addresses.contains_key(&member)
            })
        })
    }

    /// Notes in the data directory where the others reach this member from now on.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn note_address(&self, address: &str) -> Result<(), DatabaseError> {
        if let Some(member) = &self.member {
            let (id, address) = (member.id, address.to_owned());
            MemberIdentity { id, address }.note(self.directory.path())?;
        }
        Ok(())
    }

    /// Has another member lead the cluster, if it can.
    pub fn transfer_leadership(&self, to: MemberId) {
        // Callers that need not know the outcome try again by themselves.
        let _ = self.try_transfer_leadership(to);
    }

    /// Has another member lead the cluster, and the graphs that this one leads.
    ///
    /// # Errors
    /// If that member does not lead afterwards.
    pub fn try_transfer_leadership(&self, to: MemberId) -> Result<(), TransferError> {
        let shared = self.system.replication().among_members();
        let transfer = |shared: &Shared| {
            shared.ask(|group| async move { group.transfer_leadership(to).await })
        };
        shared
            .and_then(transfer)
            .unwrap_or(Err(TransferError::NotLeading))
    }
}

/// The voters of a group, and where they are reached.
fn voters(shared: &Shared) -> Members {
    let members = shared.group().members();
    let voters = members.voters.last().cloned().unwrap_or_default();
    let addresses = members.addresses.into_iter();
    addresses.filter(|(id, _)| voters.contains(id)).collect()
}

impl Shared {
    /// Whether this member was elected, and its graph cannot be written yet.
    fn is_about_to_lead(&self, group: &Group) -> bool {
        let replication = self.group();
        replication.leader() == Some(self.member()) && !group.graph().is_leading()
    }
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Waker};

    use super::*;

    #[test]
    fn requests_about_groups_that_are_not_open_leave_threads_for_other_work() {
        let directory = tempfile::tempdir().unwrap();
        let database = Database::open(directory.path(), OpenOptions::creating()).unwrap();
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime
            .worker_threads(1)
            .max_blocking_threads(2)
            .build()
            .unwrap();
        let _entered = runtime.enter();
        let _opening = database.opening.lock();
        for group in 1..20 {
            let mut given_up = Arc::clone(&database).answer(GroupId(group), Request::ReadIndex);
            let polled = given_up
                .as_mut()
                .poll(&mut Context::from_waker(Waker::noop()));
            assert!(polled.is_pending());
        }
        let (sender, done) = std::sync::mpsc::channel();
        runtime.spawn_blocking(move || sender.send(()));
        done.recv_timeout(Duration::from_secs(120)).unwrap();
    }
}
