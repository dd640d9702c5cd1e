//! What breaks, and how it is mended.

use std::time::Duration;

use rand::RngExt;
use retrograph_raft::MemberId;
use tokio::time::{Instant, sleep, timeout};

use crate::simulation::cluster::{ALL, Cluster, Machine, chance};

/// How long whoever waits for an answer does.
pub const PATIENCE: Duration = Duration::from_secs(3);

/// How long the members may take to agree once nothing is wrong.
const RECOVERY: Duration = Duration::from_secs(30);

/// Has faults drawn from a seed strike until an instant. They begin once clients have been told something that could be
/// lost: the first fault may last to the end.
pub async fn strike<M: Machine>(
    cluster: &Cluster<'_, M>,
    seed: u64,
    end: Instant,
    is_told: impl Fn() -> bool,
) {
    while !is_told() && Instant::now() < end {
        sleep(Duration::from_millis(10)).await;
    }
    let mut chance = chance(seed, 51);
    while Instant::now() < end {
        sleep(Duration::from_millis(chance.random_range(50..1_200))).await;
        let (at, other) = (chance.random_range(0..3), chance.random_range(0..3));
        match chance.random_range(0..14) {
            0 => cluster.network.isolate(ALL[at]),
            1 if at != other => cluster.network.cut(ALL[at], ALL[other]),
            2 | 3 => cluster.network.heal(),
            4 => cluster.network.lose(chance.random_range(0..30)),
            5 => cluster.network.lose(0),
            6 => cluster.kill(at, chance.random_range(0..4)),
            7 | 8 => cluster.start(at).await,
            9 => cluster.flush(at),
            10 => cluster.back_up(at),
            11 => vote(cluster, ALL.into_iter().filter(|member| *member != ALL[at])).await,
            12 => vote(cluster, ALL).await,
            _ => {
                if let Some((_, leader)) = cluster.leader() {
                    cluster.note(|| format!("{other} is to lead"));
                    // Amid faults it may well fail.
                    let _ = leader.transfer_leadership(ALL[other]).await;
                }
            }
        }
    }
}

/// Has the leader give these members a vote and no others.
async fn vote<M: Machine>(cluster: &Cluster<'_, M>, voters: impl IntoIterator<Item = MemberId>) {
    if let Some((at, leader)) = cluster.leader() {
        let voters: Vec<_> = voters.into_iter().collect();
        let changed = timeout(PATIENCE, leader.set_voters(voters.iter().copied())).await;
        cluster.note(|| {
            format!(
                "{at} has {voters:?} vote: {}",
                matches!(changed, Ok(Ok(())))
            )
        });
    }
}

/// Ends all faults, and waits until all members show the same.
pub async fn settle<M: Machine, T: PartialEq>(
    cluster: &Cluster<'_, M>,
    shown: impl Fn(&M) -> T,
) -> Result<T, String> {
    cluster.network.heal();
    cluster.network.lose(0);
    for at in 0..ALL.len() {
        cluster.start(at).await;
    }
    let end = Instant::now() + RECOVERY;
    loop {
        let mut all = Vec::new();
        for at in 0..ALL.len() {
            let group = cluster.group(at);
            let group = group.ok_or_else(|| format!("member {at} does not start"))?;
            if let Some(failure) = group.failure() {
                return Err(format!("member {at} has stopped: {}", failure.explain()));
            }
            if matches!(timeout(PATIENCE, group.catch_up()).await, Ok(Ok(_))) {
                all.push(shown(group.machine()));
            }
        }
        let are_there = all.len() == ALL.len();
        if let Some(last) = all.pop()
            && are_there
            && all.iter().all(|other| *other == last)
        {
            return Ok(last);
        }
        if Instant::now() > end {
            return Err("the members do not agree".to_owned());
        }
        sleep(Duration::from_millis(50)).await;
    }
}
