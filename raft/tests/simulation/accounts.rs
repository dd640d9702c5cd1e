//! Clients that move money between the accounts of a graph, in transactions that take a while.
//!
//! Nobody ever sees another sum, whoever is asked shows all that was acknowledged before, and what was once answered
//! for an instant is answered by all for ever.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rand::RngExt;
use retrograph_graph::ids::{NodeId, SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitError, CommitInfo, Graph, GraphError, GraphRead, Isolation, ScanCursor, Sequence,
    Transaction,
};
use tokio::time::{Instant, sleep, timeout};

use crate::simulation::cluster::{ALL, Plant, chance};
use crate::simulation::faults::{PATIENCE, settle};
use crate::simulation::graph::Replica;
use crate::simulation::steps::Steps;

type Cluster<'d> = crate::simulation::cluster::Cluster<'d, Replica>;

const SEQUENCE: Sequence = Sequence::new(0, 0);

/// The accounts; behind them lie the nodes in which each client counts.
const ACCOUNTS: usize = 4;
const CLIENTS: usize = 3;
const AMOUNT: i64 = 100;

const LABEL: &str = "Account";
const KEY: &str = "amount";

/// What every node holds, in their order.
type Amounts = Vec<i64>;

/// What clients know.
#[derive(Default)]
struct Known {
    /// How many transfers of each client took place, and of how many that is not known.
    acknowledged: [i64; CLIENTS],
    unknown: [i64; CLIENTS],
    /// What was answered for instants.
    past: BTreeMap<SystemTime, (Version, Amounts)>,
    /// What was wrong.
    violation: Option<String>,
}

type Shared = Rc<RefCell<Known>>;

impl Known {
    /// Whether something was acknowledged, and something said of the past.
    fn is_told(&self) -> bool {
        self.acknowledged.iter().sum::<i64>() > 0 && !self.past.is_empty()
    }

    /// Checks what somebody saw who asked when so much was acknowledged.
    fn check(&mut self, who: &str, seen: &[i64], acknowledged: [i64; CLIENTS]) {
        let (accounts, clients) = seen.split_at(ACCOUNTS.min(seen.len()));
        let sum: i64 = accounts.iter().sum();
        let lacking = clients
            .iter()
            .zip(acknowledged)
            .position(|(seen, least)| *seen < least);
        let wrong = match lacking {
            _ if sum != ACCOUNTS as i64 * AMOUNT => format!("{who} shows a sum of {sum}"),
            Some(client) => format!("{who} does not show all that client {client} was told"),
            None => return,
        };
        self.violation.get_or_insert(wrong);
    }
}

fn nodes(read: &GraphRead) -> Result<Vec<NodeId>, GraphError> {
    let mut nodes = Vec::new();
    if let Some(label) = read.catalog().label(LABEL) {
        let mut cursor = ScanCursor::default();
        while !cursor.is_done() {
            read.scan_label(label, &mut cursor, 256, &mut nodes)?;
        }
    }
    nodes.sort_unstable();
    Ok(nodes)
}

fn amounts(read: &GraphRead) -> Result<Amounts, GraphError> {
    let Some(key) = read.catalog().key(KEY) else {
        return Ok(Vec::new());
    };
    let amounts = nodes(read)?.into_iter().map(|node| {
        let Value::Int(amount) = read.property(node.into(), key)? else {
            panic!("{node:?} has no amount");
        };
        Ok(amount)
    });
    amounts.collect()
}

/// Makes the accounts, if there are none.
fn make(graph: &Arc<Graph>) -> Result<(), CommitError> {
    if !nodes(&graph.read_latest())?.is_empty() {
        return Ok(());
    }
    let transaction = graph.begin(Isolation::Serializable);
    let (label, key) = (transaction.label_id(LABEL)?, transaction.key_id(KEY)?);
    for number in 0..ACCOUNTS + CLIENTS {
        let amount = if number < ACCOUNTS { AMOUNT } else { 0 };
        transaction.create_node(SEQUENCE, &[label], vec![(key, Value::Int(amount))])?;
    }
    transaction.commit(CommitInfo::default()).map(drop)
}

/// Writes what the nodes hold after a transfer, and commits.
fn transfer(
    transaction: Transaction,
    seen: &[i64],
    changes: [(usize, i64); 3],
) -> Result<(), CommitError> {
    let key = transaction.key_id(KEY)?;
    let nodes = nodes(&transaction.read())?;
    for (at, more) in changes {
        let amount = Value::Int(seen[at] + more);
        transaction.set_property(SEQUENCE, nodes[at].into(), key, amount)?;
    }
    transaction.commit(CommitInfo::default()).map(drop)
}

async fn write(cluster: &Cluster<'_>, known: &Shared, seed: u64, client: usize, end: Instant) {
    let mut chance = chance(seed, client as u64);
    while Instant::now() < end {
        sleep(Duration::from_millis(chance.random_range(1..60))).await;
        let Some((at, group)) = cluster.leader() else {
            continue;
        };
        let Replica { graph, time, .. } = group.machine().clone();
        drop(group);
        let (from, to) = (
            chance.random_range(0..ACCOUNTS),
            chance.random_range(0..ACCOUNTS),
        );
        let more = chance.random_range(1..20);
        if from == to || !graph.is_leading() {
            continue;
        }
        let mut transaction = graph.begin(Isolation::Serializable);
        let Ok(seen) = amounts(&transaction.read()) else {
            continue;
        };
        sleep(Duration::from_millis(chance.random_range(0..20))).await;
        if cluster.plant == Plant::NoCertification {
            transaction = graph.begin(Isolation::Serializable);
        }
        let changes = [(from, -more), (to, more), (ACCOUNTS + client, 1)];
        let ignores = cluster.plant == Plant::InFlightIgnored;
        if ignores && amounts(&graph.read_latest()).ok().as_ref() != Some(&seen) {
            continue;
        }
        let done = loop {
            let seen = seen.clone();
            let work = Steps::of(&time, move || transfer(transaction, &seen, changes));
            match timeout(PATIENCE, work).await {
                // What it met was on its way, so it goes behind that as it is.
                Ok(Err(CommitError::Conflict { .. })) if ignores && Instant::now() < end => {
                    sleep(Duration::from_millis(1)).await;
                    transaction = graph.begin(Isolation::Serializable);
                }
                done => break done,
            }
        };
        cluster.note(|| format!("{client} moves {more} at {at}: {done:?}"));
        let mut known = known.borrow_mut();
        match done {
            Ok(Ok(())) => known.acknowledged[client] += 1,
            Ok(Err(CommitError::OutcomeUnknown { .. })) | Err(_) => known.unknown[client] += 1,
            Ok(Err(_)) => {}
        }
    }
}

/// Makes nodes that concern nobody, so that commits are on their way behind others.
async fn write_beside(cluster: &Cluster<'_>, seed: u64, end: Instant) {
    let mut chance = chance(seed, 53);
    while Instant::now() < end {
        sleep(Duration::from_millis(chance.random_range(1..150))).await;
        let Some((_, group)) = cluster.leader() else {
            continue;
        };
        let Replica { graph, time, .. } = group.machine().clone();
        drop(group);
        let work = Steps::of(&time, move || {
            let transaction = graph.begin(Isolation::Serializable);
            transaction.create_node(SEQUENCE, &[], Vec::new())?;
            transaction.commit(CommitInfo::default())
        });
        let done = timeout(PATIENCE, work).await;
        cluster.note(|| format!("a node is made: {done:?}"));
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
        let before = known.borrow().acknowledged;
        if cluster.plant != Plant::StaleReads
            && !matches!(timeout(PATIENCE, group.catch_up()).await, Ok(Ok(_)))
        {
            continue;
        }
        let graph = &group.machine().graph;
        let seen = amounts(&graph.read_latest()).expect("it is in memory");
        cluster.note(|| format!("{seen:?} is read at {at}"));
        known
            .borrow_mut()
            .check(&format!("member {at}"), &seen, before);
    }
}

/// Asks what was a moment ago, and again what was told before.
async fn look_back(cluster: &Cluster<'_>, known: &Shared, seed: u64, end: Instant) {
    let mut chance = chance(seed, 52);
    while Instant::now() < end {
        sleep(Duration::from_millis(chance.random_range(1..100))).await;
        let at = chance.random_range(0..ALL.len());
        let Some(group) = cluster.group(at) else {
            continue;
        };
        let Replica { graph, time, .. } = group.machine().clone();
        drop(group);
        time.tick();
        let instant = SystemTime(time.now().0 - chance.random_range(0..50_000));
        let asked = Arc::clone(&graph);
        let version = match cluster.plant {
            Plant::OpenPast => graph.reached_at(instant).ok().flatten(),
            _ => {
                let found = timeout(PATIENCE, Steps::of(&time, move || asked.resolve(instant)));
                found.await.ok().and_then(Result::ok)
            }
        };
        let Some(version) = version else { continue };
        let then = graph.read_at(version).and_then(|read| amounts(&read));
        let then = then.expect("it is in memory");
        cluster.note(|| format!("{instant:?} was {version:?}, says {at}"));
        let mut known = known.borrow_mut();
        known.past.entry(instant).or_insert((version, then));
        check_past(&mut known, at, &graph);
    }
}

/// Whether a member says of all instants that it knows what was said of them first.
fn check_past(known: &mut Known, at: usize, graph: &Arc<Graph>) {
    let reached = graph.applied().time;
    for (instant, told) in known.past.range(..=reached) {
        let again = graph
            .resolve(*instant)
            .and_then(|version| Ok((version, amounts(&graph.read_at(version)?)?)));
        if again.as_ref().ok() != Some(told) {
            let text = format!("{instant:?} was {told:?}, and is {again:?} at member {at}");
            known.violation.get_or_insert(text);
            return;
        }
    }
}

/// Checks what all members have in the end.
async fn judge(cluster: &Cluster<'_>, known: &Shared) -> Result<(), String> {
    settle(cluster, |replica| replica.graph.latest()).await?;
    let mut known = known.borrow_mut();
    let acknowledged = known.acknowledged;
    if !known.is_told() {
        return Err("nothing was ever acknowledged, or said of the past".to_owned());
    }
    for at in 0..ALL.len() {
        let group = cluster.group(at).expect("it runs");
        let graph = &group.machine().graph;
        let seen = amounts(&graph.read_latest()).map_err(|error| error.to_string())?;
        known.check(&format!("member {at}"), &seen, acknowledged);
        check_past(&mut known, at, graph);
        for (client, counted) in seen[ACCOUNTS..].iter().enumerate() {
            if *counted > acknowledged[client] + known.unknown[client] {
                return Err(format!("{counted} transfers of client {client} are there"));
            }
        }
    }
    known.violation.clone().map_or(Ok(()), Err)
}

/// Runs them until an instant, and says what was wrong.
pub async fn run(cluster: &Cluster<'_>, seed: u64, end: Instant) -> Result<(), String> {
    loop {
        if let Some((_, group)) = cluster.leader() {
            let Replica { graph, time, .. } = group.machine().clone();
            let is_leading = graph.is_leading();
            if is_leading && matches!(Steps::of(&time, move || make(&graph)).await, Ok(())) {
                break;
            }
        }
        sleep(Duration::from_millis(10)).await;
    }
    let known = Shared::default();
    tokio::join!(
        crate::simulation::faults::strike(cluster, seed, end, || known.borrow().is_told()),
        write(cluster, &known, seed, 0, end),
        write(cluster, &known, seed, 1, end),
        write(cluster, &known, seed, 2, end),
        write_beside(cluster, seed, end),
        read(cluster, &known, seed, end),
        look_back(cluster, &known, seed, end),
    );
    judge(cluster, &known).await
}
