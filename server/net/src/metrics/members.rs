//! Metrics of a cluster: how the members are, as this one knows them.

use std::collections::BTreeSet;

use retrograph_cluster::Cluster;
use retrograph_runtime::metrics::{Exposition, Kind};

pub(super) fn write(out: &mut Exposition, cluster: &Cluster) {
    let leader = cluster.leading_member();
    let flag = |is_true: bool| f64::from(u8::from(is_true));
    out.single(
        "retrograph_cluster_has_leader",
        Kind::Gauge,
        "1 if this member knows who leads; else nothing can be written.",
        flag(leader.is_some()),
    );
    out.single(
        "retrograph_cluster_leads",
        Kind::Gauge,
        "1 if this member leads.",
        flag(leader == Some(cluster.member())),
    );
    // One that cannot be listed is told of by the health of the database.
    let members = cluster.members().unwrap_or_default();
    let led: BTreeSet<_> = members
        .iter()
        .filter(|member| member.is_up)
        .flat_map(|member| &member.graphs)
        .filter(|(_, copy)| copy.is_led)
        .map(|(graph, _)| graph)
        .collect();
    let graphs: BTreeSet<_> = members
        .iter()
        .flat_map(|member| member.graphs.keys())
        .collect();
    let mut family = out.family(
        "retrograph_graph_has_leader",
        Kind::Gauge,
        "1 for each graph that a member leads; the others cannot be written.",
    );
    for graph in graphs {
        family.sample("", &[("graph", graph)], flag(led.contains(graph)));
    }
    let mut family = out.family(
        "retrograph_cluster_member_up",
        Kind::Gauge,
        "1 for each member that answers this one.",
    );
    for member in &members {
        let id = member.id.to_string();
        family.sample("", &[("member", &id)], flag(member.is_up));
    }
    let mut family = out.family(
        "retrograph_cluster_clock_offset_seconds",
        Kind::Gauge,
        "By how much the clock of each member is ahead of this one's.",
    );
    for member in &members {
        if let Some(offset) = member.clock_offset {
            let id = member.id.to_string();
            family.sample("", &[("member", &id)], offset as f64 / 1e6);
        }
    }
}
