//! Groups under faults that follow from a seed: whole runs in one thread, with time, chance, network and disks of their
//! own. The same seed gives the same run.
//!
//! Some replicate a list of [numbers], others a graph with [accounts]. `SIMULATION_SEEDS` says how many runs there are.

#![allow(clippy::print_stdout, reason = "it says by what each fault was found")]

mod accounts;
mod cluster;
mod faults;
mod graph;
mod list;
mod numbers;
mod refusing;
mod steps;

use std::time::Duration;

use cluster::{Cluster, Plant};
use retrograph_raft::simulate;
use tokio::time::Instant;

/// How long faults happen, in simulated time.
const TIME: Duration = Duration::from_secs(15);

/// What is replicated.
#[derive(Clone, Copy, Debug)]
enum Replicated {
    List,
    Graph,
}

/// A run, as what happened and what was wrong.
fn run(what: Replicated, seed: u64, plant: Plant) -> (Vec<String>, Result<(), String>) {
    simulate(seed);
    let directory = tempfile::tempdir().expect("there is room");
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .expect("it starts no threads");
    runtime.block_on(async {
        let end = Instant::now() + TIME;
        match what {
            Replicated::List => {
                let cluster = Cluster::new(seed, plant, directory.path()).await;
                let held = numbers::run(&cluster, seed, end).await;
                (cluster.trace(), held)
            }
            Replicated::Graph => {
                let cluster = Cluster::new(seed, plant, directory.path()).await;
                let held = accounts::run(&cluster, seed, end).await;
                (cluster.trace(), held)
            }
        }
    })
}

/// Runs it from each of the seeds.
fn check(what: Replicated, usual: u64) {
    let seeds = std::env::var("SIMULATION_SEEDS").ok();
    let seeds: u64 = seeds.map_or(usual, |seeds| seeds.parse().expect("a number"));
    for seed in 0..seeds {
        let (trace, result) = run(what, seed, Plant::Nothing);
        if let Err(violation) = result {
            let last = &trace[trace.len().saturating_sub(40)..];
            panic!("seed {seed}: {violation}\n{}", last.join("\n"));
        }
    }
}

#[test]
fn nothing_acknowledged_is_lost_whatever_breaks() {
    check(Replicated::List, 60);
}

#[test]
fn transactions_are_one_after_the_other_whatever_breaks() {
    check(Replicated::Graph, 30);
}

#[test]
fn an_entry_that_is_refused_between_others_halts_nobody() {
    for seed in 0..5 {
        let (_, held) = run(Replicated::Graph, seed, Plant::Refusals);
        assert_eq!(held, Ok(()), "seed {seed}");
    }
}

#[test]
fn a_seed_gives_the_same_run_each_time() {
    for (what, seed) in [
        (Replicated::List, 0),
        (Replicated::List, 1),
        (Replicated::Graph, 0),
        (Replicated::Graph, 1),
    ] {
        let (first, _) = run(what, seed, Plant::Nothing);
        let (again, _) = run(what, seed, Plant::Nothing);
        let differing = first
            .iter()
            .zip(&again)
            .position(|(one, other)| one != other);
        if let Some(at) = differing {
            panic!(
                "{what:?}, seed {seed} at {at}: {} / {}",
                first[at], again[at]
            );
        }
        assert_eq!(first.len(), again.len());
        assert!(first.len() > 300, "little happens: {}", first.len());
    }
}

#[test]
fn what_is_done_wrong_on_purpose_is_found() {
    for (what, plant) in [
        (Replicated::List, Plant::LyingDisks),
        (Replicated::List, Plant::StaleReads),
        (Replicated::List, Plant::BlindRetries),
        (Replicated::List, Plant::OldCopies),
        (Replicated::Graph, Plant::StaleReads),
        (Replicated::Graph, Plant::NoCertification),
        (Replicated::Graph, Plant::OpenPast),
        (Replicated::Graph, Plant::InFlightIgnored),
        (Replicated::Graph, Plant::NoFence),
    ] {
        let found = (0..200).find_map(|seed| Some((seed, run(what, seed, plant).1.err()?)));
        let (seed, violation) = found.unwrap_or_else(|| panic!("{plant:?} is not found"));
        println!("{plant:?}, seed {seed}: {violation}");
    }
}
