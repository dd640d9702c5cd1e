//! Clients that put numbers into a list. What was acknowledged has to be in it once and for ever, what was refused never,
//! and whoever reads sees all that was acknowledged before.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;
use retrograph_graph::replicate::Lost;
use tokio::time::{Instant, sleep, timeout};

use crate::simulation::cluster::{ALL, Plant, chance};
use crate::simulation::faults::{PATIENCE, settle};
use crate::simulation::list::List;

type Cluster<'d> = crate::simulation::cluster::Cluster<'d, List>;

/// What clients know.
#[derive(Default)]
struct Known {
    acknowledged: BTreeSet<u64>,
    refused: BTreeSet<u64>,
    /// What was wrong.
    violation: Option<String>,
}

type Shared = Rc<RefCell<Known>>;

async fn write(cluster: &Cluster<'_>, known: &Shared, seed: u64, client: u64, end: Instant) {
    let mut chance = chance(seed, client);
    let mut number = client << 32;
    while Instant::now() < end {
        sleep(Duration::from_millis(chance.random_range(1..60))).await;
        number += 1;
        loop {
            let Some((at, group)) = cluster.leader() else {
                break;
            };
            let Ok(proposed) = group.log().propose(number.to_be_bytes().to_vec(), None) else {
                known.borrow_mut().refused.insert(number);
                break;
            };
            drop(group);
            let outcome = timeout(PATIENCE, proposed).await;
            cluster.note(|| format!("{number} at {at}: {outcome:?}"));
            match outcome {
                Ok(Ok(())) => drop(known.borrow_mut().acknowledged.insert(number)),
                Ok(Err(Lost::NotCommitted)) => drop(known.borrow_mut().refused.insert(number)),
                // The last faults are healed only after all clients have stopped.
                _ if cluster.plant == Plant::BlindRetries && Instant::now() < end => {
                    sleep(Duration::from_millis(100)).await;
                    continue;
                }
                _ => {}
            }
            break;
        }
    }
}

async fn read(cluster: &Cluster<'_>, known: &Shared, seed: u64, end: Instant) {
    let mut chance = chance(seed, 50);
    while Instant::now() < end {
        sleep(Duration::from_millis(chance.random_range(1..60))).await;
        let at = chance.random_range(0..ALL.len());
        let Some(group) = cluster.group(at) else {
            continue;
        };
        let before = known.borrow().acknowledged.clone();
        if cluster.plant != Plant::StaleReads
            && !matches!(timeout(PATIENCE, group.catch_up()).await, Ok(Ok(_)))
        {
            continue;
        }
        let found: BTreeSet<_> = group.machine().held().numbers.into_iter().collect();
        cluster.note(|| format!("{} are read at {at}", found.len()));
        if let Some(lacking) = before.difference(&found).next() {
            let text = format!("member {at} does not show {lacking}, which was acknowledged");
            known.borrow_mut().violation.get_or_insert(text);
        }
    }
}

/// Checks the list that all members have in the end.
async fn judge(cluster: &Cluster<'_>, known: &Shared) -> Result<(), String> {
    let list = settle(cluster, |list| list.held().numbers).await?;
    let known = known.borrow();
    let found: BTreeSet<_> = list.iter().copied().collect();
    if found.len() < list.len() {
        return Err("a number is there twice".to_owned());
    }
    if let Some(lost) = known.acknowledged.difference(&found).next() {
        return Err(format!("{lost} was acknowledged, and is lost"));
    }
    if let Some(there) = known.refused.intersection(&found).next() {
        return Err(format!("{there} was refused, and is there"));
    }
    if known.acknowledged.is_empty() {
        return Err("nothing was ever acknowledged".to_owned());
    }
    known.violation.clone().map_or(Ok(()), Err)
}

/// Runs them until an instant, and says what was wrong.
pub async fn run(cluster: &Cluster<'_>, seed: u64, end: Instant) -> Result<(), String> {
    let known = Shared::default();
    tokio::join!(
        crate::simulation::faults::strike(cluster, seed, end, || !known
            .borrow()
            .acknowledged
            .is_empty()),
        write(cluster, &known, seed, 1, end),
        write(cluster, &known, seed, 2, end),
        write(cluster, &known, seed, 3, end),
        read(cluster, &known, seed, end),
    );
    judge(cluster, &known).await
}
