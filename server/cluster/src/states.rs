//! How each member is, and which graphs it has.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use retrograph_engine::{ServedDatabase, ServerDescription};
use retrograph_errors::chain;
use retrograph_raft::{MemberId, Peer};
use retrograph_server::{Leader, MemberInfo};

use crate::{Cluster, SYSTEM, Servers, Status};

/// A member and how it is.
#[derive(Clone, Debug)]
pub struct MemberState {
    /// The id of the member.
    pub id: MemberId,
    pub(crate) address: String,
    pub(crate) bolt: Option<String>,
    pub(crate) version: Option<String>,
    /// Whether the member has answered lately.
    pub is_up: bool,
    /// Whether it votes about all graphs.
    pub(crate) votes: bool,
    /// Whether it is to do without clients.
    pub(crate) is_drained: bool,
    /// By how much its clock is ahead of that of this member, in microseconds.
    pub clock_offset: Option<i64>,
    /// For how many milliseconds its commits may be missing in the archive, if it has one.
    pub(crate) archive_lag_ms: Option<u64>,
    /// How full its disk was when it last answered.
    pub(crate) disk_used_percent: Option<u64>,
    /// The graphs that it has or is to have.
    pub graphs: BTreeMap<String, GraphCopy>,
}

/// The copy of a graph that a member has.
#[derive(Clone, Copy, Debug, Default)]
pub struct GraphCopy {
    /// Its latest version, if it is there.
    pub version: Option<u64>,
    /// Whether the member leads the graph.
    pub is_led: bool,
    /// Whether it follows its log no more, so that it answers of its past at most.
    pub(crate) is_stopped: bool,
}

impl Cluster {
    /// The members, and how each is.
    pub fn members(&self) -> Result<Vec<MemberState>, String> {
        let members = self.database.members().map_err(|error| chain(&error))?;
        let drained = self.database.drained_members();
        let drained = drained.map_err(|error| chain(&error))?;
        let holders = self.database.holders();
        let holders = holders.map_err(|error| chain(&error))?;
        let leaders = self.database.leaders();
        let own = self.status();
        let heard = self.heard.lock();
        let state = |id, address, status: Option<&Status>, is_up, clock_offset| MemberState {
            is_drained: drained.contains(&id),
            votes: self.database.votes(id),
            id,
            address,
            bolt: status.and_then(|status| status.bolt.clone()),
            version: status.map(|status| status.version.clone()),
            is_up,
            clock_offset,
            disk_used_percent: status.and_then(|status| status.disk_used_percent),
            archive_lag_ms: status
                .and_then(|status| status.archive)
                .filter(|_| is_up)
                .map(|it| it.lag_ms),
            graphs: copies(id, status, &holders, |graph| match leaders.get(graph) {
                Some(Leader::Here) => Some(id == self.member),
                Some(Leader::Elsewhere(leader)) => Some(is_up && *leader == id),
                Some(Leader::Unknown) => Some(false),
                None => None,
            }),
        };
        let members = members.into_iter().map(|member| {
            if member.id == self.member {
                return state(member.id, member.address, Some(&own), true, Some(0));
            }
            let heard = heard.get(&member.id);
            let is_up = heard.is_some_and(|heard| heard.is_up);
            let status = heard.map(|heard| &heard.status);
            let offset = heard.and_then(|heard| self.clock_offset(heard.start?));
            state(member.id, member.address, status, is_up, offset)
        });
        Ok(members.collect())
    }

    /// Where a graph is served; that of `system` if there is none of the name. If this member listens on all its addresses, it
    /// goes by `found`, the one that its client knows. Otherwise it must not: that may be a name for the whole cluster.
    pub fn servers(&self, found: &str, graph: &str) -> Servers {
        let is_wildcard = |address: &String| {
            address
                .parse::<SocketAddr>()
                .is_ok_and(|address| address.ip().is_unspecified())
        };
        let own = self.bolt_address().filter(|address| !is_wildcard(address));
        let own = own.as_deref().unwrap_or(found);
        let mut members = self.members().unwrap_or_default();
        let is_known = |member: &MemberState| member.graphs.contains_key(graph);
        let graph = match members.iter().any(is_known) {
            true => graph,
            false => SYSTEM,
        };
        let (silent, total): (Vec<_>, _) = (
            members
                .iter()
                .filter(|member| !member.is_up)
                .cloned()
                .collect(),
            members.len(),
        );
        members.retain(|member| member.is_up);
        // A member that is cut off cannot tell whether the others are down. Drivers find out, and any member takes their writes.
        if members.len() <= total / 2 {
            let others: Vec<_> = silent
                .into_iter()
                .filter_map(|member| member.bolt)
                .collect();
            let is_elsewhere =
                graph != SYSTEM && self.database.has_moved_graphs() && members.len() > 1;
            if !others.is_empty() && !is_elsewhere {
                return Servers::without_majority(own, others);
            }
        }
        // Drained members are better than none.
        if members.iter().any(|member| !member.is_drained) {
            members.retain(|member| !member.is_drained);
        }
        let copies = members.iter().filter_map(|member| member.graphs.get(graph));
        let are_all_stopped = copies.clone().all(|copy| copy.is_stopped);
        let is_empty = copies
            .filter_map(|copy| copy.version)
            .all(|version| version == 0);
        let mut servers = Servers::of_cluster();
        for member in members {
            let copy = member.graphs.get(graph).copied();
            let copy = copy.filter(|copy| !copy.is_stopped || are_all_stopped);
            let address = match member.id == self.member {
                true => Some(own.to_owned()),
                false => member.bolt,
            };
            if let Some(address) = address {
                // One that is still being sent the graph has nothing of it.
                let version = copy.and_then(|copy| copy.version);
                let can_read = version.is_some_and(|version| version > 0 || is_empty);
                servers.add(address, can_read, copy.is_some_and(|copy| copy.is_led));
            }
        }
        servers.complete()
    }

    /// The latest version of a graph that others have told of.
    pub fn version_elsewhere(&self, name: &str) -> Option<u64> {
        let heard = self.heard.lock();
        let versions = heard.values().map(|heard| heard.status.graphs.get(name));
        versions.flatten().copied().max()
    }

    /// The ways to all others that have answered lately.
    pub(crate) fn others_that_are_up(&self) -> Vec<Peer> {
        let members = self.database.members().unwrap_or_default().into_iter();
        let others = members.filter(|member| member.id != self.member && self.is_up(member.id));
        let peer = |member: MemberInfo| Peer {
            member: member.id,
            address: member.address,
        };
        others.map(peer).collect()
    }

    /// Another member that could lead.
    pub(crate) fn other_that_is_up(&self) -> Option<MemberId> {
        let members = self.members().ok()?.into_iter();
        let mut others = members.filter(|member| member.id != self.member);
        let is_stopping = |id| {
            self.heard
                .lock()
                .get(&id)
                .is_some_and(|heard| heard.status.is_stopping)
        };
        let found = others.find(|member| {
            member.is_up && member.votes && !member.is_drained && !is_stopping(member.id)
        });
        found.map(|member| member.id)
    }
}

/// The graphs that a member has, as it says, and those that it is to have. Whether it leads them, it tells itself where
/// that is not known better.
fn copies(
    member: MemberId,
    status: Option<&Status>,
    holders: &BTreeMap<Arc<str>, BTreeSet<MemberId>>,
    leads: impl Fn(&str) -> Option<bool>,
) -> BTreeMap<String, GraphCopy> {
    let wanted = holders
        .iter()
        .filter(|(_, holders)| holders.contains(&member));
    let mut copies: BTreeMap<_, _> = wanted
        .map(|(name, _)| (name.to_string(), GraphCopy::default()))
        .collect();
    if let Some(status) = status {
        for (name, version) in &status.graphs {
            let told = || status.led.contains(name);
            let copy = GraphCopy {
                version: Some(*version),
                is_led: leads(name).unwrap_or_else(told),
                is_stopped: status.stopped.contains(name),
            };
            copies.insert(name.clone(), copy);
        }
    }
    copies
}

/// A member as statements list it.
pub(crate) fn described(member: MemberState) -> ServerDescription {
    let databases = member.graphs.into_iter();
    ServerDescription {
        id: member.id.to_string().into(),
        address: member.bolt.map(Arc::from),
        version: member.version.map(Arc::from),
        is_up: member.is_up,
        is_drained: member.is_drained,
        databases: databases
            .map(|(name, copy)| {
                let served = ServedDatabase {
                    version: copy.version,
                    is_writer: copy.is_led,
                };
                (name.into(), served)
            })
            .collect(),
    }
}
