//! Which members hold which graph: all of them, unless somebody has chosen some.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use retrograph_engine::Engine;
use retrograph_graph::Graph;
use retrograph_graph::GraphRead;
use retrograph_graph::commit::CommitInfo;
use retrograph_graph::value::Value;
use retrograph_raft::{GroupId, MemberId};

use super::{
    FOUNDERS, GROUP, GraphInfo, LABEL, MEMBERS, Members, RegistryError, change, key, members,
    nodes, property,
};
use super::{ID, MEMBER, doing, own};

/// On which members graphs are to be.
#[derive(Clone, Debug)]
pub(crate) struct Holders {
    members: Members,
    chosen: HashMap<GroupId, BTreeSet<MemberId>>,
    /// The regions of the members that have one.
    pub(crate) regions: HashMap<MemberId, Arc<str>>,
    /// The regions to which graphs are bound.
    pub(crate) residency: HashMap<GroupId, Vec<Arc<str>>>,
}

impl Holders {
    pub(crate) fn read(system: &Arc<Graph>) -> Result<Self, RegistryError> {
        let mut holders = Self {
            members: members(system)?,
            chosen: HashMap::new(),
            regions: HashMap::new(),
            residency: HashMap::new(),
        };
        let read = system.read_latest();
        holders.read_regions(&read)?;
        let keys = [GROUP, MEMBERS].map(|name| key(&read, name));
        if keys[1].is_none() {
            return Ok(holders);
        }
        for node in nodes(&read, LABEL)? {
            let [group, chosen] = keys.map(|key| property(&read, node.into(), key));
            let (Value::Int(group), Value::List(chosen)) = (group?, chosen?) else {
                continue;
            };
            let id = |member: &Value| match member {
                Value::Int(id) => Ok(MemberId(id.cast_unsigned())),
                _ => Err(RegistryError::Malformed(node)),
            };
            let chosen: Result<_, _> = chosen.iter().map(id).collect();
            holders
                .chosen
                .insert(GroupId(group.cast_unsigned()), chosen?);
        }
        Ok(holders)
    }

    fn read_regions(&mut self, read: &GraphRead) -> Result<(), RegistryError> {
        let [id, region, group, residency] =
            [ID, "region", GROUP, "residency"].map(|name| key(read, name));
        for node in nodes(read, MEMBER)? {
            let values = (
                property(read, node.into(), id)?,
                property(read, node.into(), region)?,
            );
            if let (Value::Int(id), Value::String(region)) = values {
                self.regions.insert(MemberId(id.cast_unsigned()), region);
            }
        }
        if residency.is_none() {
            return Ok(());
        }
        for node in nodes(read, LABEL)? {
            let values = (
                property(read, node.into(), group)?,
                property(read, node.into(), residency)?,
            );
            if let (Value::Int(group), Value::List(regions)) = values {
                let name = |region: &Value| match region {
                    Value::String(name) => Ok(Arc::clone(name)),
                    _ => Err(RegistryError::Malformed(node)),
                };
                let regions: Result<_, _> = regions.iter().map(name).collect();
                self.residency
                    .insert(GroupId(group.cast_unsigned()), regions?);
            }
        }
        Ok(())
    }

    /// Whether there is a graph that is not to be on all members.
    pub(crate) fn are_chosen(&self) -> bool {
        !(self.chosen.is_empty() && self.residency.is_empty())
    }

    /// The members in some regions; all of them if none is named.
    pub(crate) fn within(&self, regions: &[Arc<str>]) -> Members {
        let mut members = self.members.clone();
        members.retain(|id, _| {
            regions.is_empty()
                || self
                    .regions
                    .get(id)
                    .is_some_and(|own| regions.contains(own))
        });
        members
    }

    /// The regions to which the graph of a group is bound; none if it is not.
    pub(crate) fn residency_of(&self, group: GroupId) -> &[Arc<str>] {
        self.residency.get(&group).map_or(&[], Vec::as_slice)
    }

    /// The members that are to hold the graph of a group, and where they are reached. For each that was chosen and has
    /// left the cluster, or the graph's regions, there is another one within these.
    pub(crate) fn of(&self, group: GroupId) -> Members {
        let allowed = self.within(self.residency_of(group));
        let Some(chosen) = self.chosen.get(&group) else {
            return allowed;
        };
        let (staying, others): (Vec<_>, Vec<_>) =
            allowed.into_iter().partition(|(id, _)| chosen.contains(id));
        let lacking = chosen.len() - staying.len();
        staying
            .into_iter()
            .chain(others.into_iter().take(lacking))
            .collect()
    }

    /// Whether others are to hold the graph of a group, and a member is not.
    pub(crate) fn are_without(&self, group: GroupId, member: MemberId) -> bool {
        let is_bound = self.chosen.contains_key(&group) || self.residency.contains_key(&group);
        is_bound && !self.of(group).contains_key(&member)
    }
}

/// Binds a graph to some regions, or to none. Its group has begun, and is never to begin again.
pub(crate) fn set_residency(
    engine: &Engine,
    system: &Arc<Graph>,
    info: &GraphInfo,
    regions: &[Arc<str>],
    by: CommitInfo,
) -> Result<(), RegistryError> {
    let text =
        format!("MATCH (g:Graph {{name: $name}}) SET g.residency = $regions REMOVE g.{FOUNDERS}");
    let parameters = [
        ("name", Value::String(Arc::clone(&info.name))),
        ("regions", regions_value(regions)),
    ];
    change(engine, system, by, &text, parameters)
}

/// Regions as a graph's node has them.
fn regions_value(regions: &[Arc<str>]) -> Value {
    match regions.is_empty() {
        true => Value::Null,
        false => Value::List(regions.iter().cloned().map(Value::String).collect()),
    }
}

/// Notes the region of a member.
pub(crate) fn set_region(
    engine: &Engine,
    system: &Arc<Graph>,
    member: MemberId,
    region: &str,
) -> Result<(), RegistryError> {
    let by = doing(own(), format!("member {member} is in region `{region}`"));
    let parameters = [
        ("id", Value::Int(member.0.cast_signed())),
        ("region", region.into()),
    ];
    change(
        engine,
        system,
        by,
        "MATCH (m:Member {id: $id}) SET m.region = $region",
        parameters,
    )
}

/// Says which members are to hold a graph; none for all. Its group has begun, and is never to begin again.
pub(crate) fn choose_holders(
    engine: &Engine,
    system: &Arc<Graph>,
    info: &GraphInfo,
    members: &BTreeSet<MemberId>,
    by: CommitInfo,
) -> Result<(), RegistryError> {
    let ids = members
        .iter()
        .map(|member| Value::Int(member.0.cast_signed()));
    let ids = match members.is_empty() {
        true => Value::Null,
        false => Value::List(ids.collect()),
    };
    let text =
        format!("MATCH (g:Graph {{name: $name}}) SET g.{MEMBERS} = $members REMOVE g.{FOUNDERS}");
    let parameters = [
        ("name", Value::String(Arc::clone(&info.name))),
        ("members", ids),
    ];
    change(engine, system, by, &text, parameters)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_member_takes_the_place_of_one_that_left() {
        let group = GroupId(7);
        let mut holders = Holders {
            regions: HashMap::new(),
            residency: HashMap::new(),
            members: (1..=5)
                .map(|id| (MemberId(id), format!("m{id}:1")))
                .collect(),
            chosen: [(group, BTreeSet::from([2, 3, 5].map(MemberId)))].into(),
        };
        let of = |holders: &Holders| -> Vec<u64> {
            holders.of(group).keys().map(|member| member.0).collect()
        };
        assert_eq!(of(&holders), [2, 3, 5]);
        assert_eq!(holders.of(GroupId(8)).len(), 5);
        assert!(holders.are_without(group, MemberId(4)));
        assert!(!holders.are_without(GroupId(8), MemberId(4)));
        holders.members.remove(&MemberId(3));
        assert_eq!(of(&holders), [1, 2, 5]);
        holders.members.insert(MemberId(6), "m6:1".to_owned());
        assert_eq!(of(&holders), [1, 2, 5]);
        holders.members.retain(|id, _| id.0 >= 5);
        assert_eq!(of(&holders), [5, 6]);
    }
}
