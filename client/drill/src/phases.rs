//! The course of a drill.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use tokio::task::JoinSet;

use crate::alerts::Prometheus;
use crate::cluster::{Cluster, REPAIR_TIME};
use crate::load::{self, Load, PROBE_GRAPH, Request};
use crate::relay::DELAY_MAX;
use crate::report::{Phase, Report};
use crate::{DrillError, Fault, Options, cannot, quota};

/// By what factor a spike raises the load.
const SPIKE: u32 = 10;

/// The tenant of the fault `skew` and its user, and how many queries it has under way.
const NOISY: &str = "drill-noisy";
const NOISY_CLIENTS: usize = 48;

/// The query of that tenant. Its answer cannot be cached.
const HEAVY: &str = "UNWIND range(1, 500000) AS x WITH x * rand() AS y RETURN sum(y)";

/// Runs a drill. `tell` is told what is happening.
///
/// # Errors
/// The cluster cannot be set up, or the user stops the drill. A cluster that does not recover is a result and no error.
pub fn run(options: &Options, tell: &dyn Fn(&str)) -> Result<Report, DrillError> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(cannot("start threads"))?;
    runtime.block_on(drill(options, tell))
}

async fn drill(options: &Options, tell: &dyn Fn(&str)) -> Result<Report, DrillError> {
    let mut dice = ChaCha8Rng::seed_from_u64(options.seed);
    let mut all = Fault::ALL.to_vec();
    all.shuffle(&mut dice);
    let faults = options.faults.clone().unwrap_or(all);
    tell("starting three members");
    let mut cluster = Cluster::start(options).await?;
    prepare(&mut cluster, &faults, &options.admin.1).await?;
    tell("trying the recorded requests");
    let mut requests = load::usable(&cluster.clients[0], &options.requests).await;
    let usable = requests.len();
    if requests.is_empty() {
        requests.push(Request {
            graph: PROBE_GRAPH.to_owned(),
            text: "MATCH (w:Write) RETURN count(w)".to_owned(),
            ..Request::default()
        });
    }
    let prometheus = match &options.prometheus {
        Some(program) => Some(Prometheus::start(program, options, &cluster).await?),
        None => None,
    };
    let load = Load::start(
        cluster.clients.clone(),
        requests,
        options.rate,
        ChaCha8Rng::from_rng(&mut dice),
    );
    prometheus
        .iter()
        .for_each(|prometheus| prometheus.watch(&load, options.speedup));
    let mut run = Run {
        options,
        cluster,
        load,
        dice,
        lost: BTreeSet::new(),
        phases: Vec::new(),
    };
    for (name, rate) in [("quiet", options.rate)]
        .into_iter()
        .chain(options.steps.iter().map(|rate| ("step", *rate)))
    {
        tell(&format!("{rate} reads a second"));
        run.hold_rate(name, rate).await?;
    }
    for fault in faults {
        tell(&format!("fault: {}", fault.name()));
        if !run.inject(fault).await? {
            break;
        }
    }
    run.load.finish().await;
    let alerts = prometheus.map(|prometheus| prometheus.fired.lock().clone());
    let samples = run.load.samples.lock().clone();
    Ok(Report::of(options, usable, run.phases, &samples, alerts))
}

/// Makes the drill's own graph, tenants and users.
async fn prepare(
    cluster: &mut Cluster<'_>,
    faults: &[Fault],
    password: &str,
) -> Result<(), DrillError> {
    let statements = [
        ("system", "CALL graph.create($graph)"),
        ("system", "CALL tenant.create($graph)"),
        ("system", "CALL tenant.assignGraph($graph, $graph)"),
        (
            PROBE_GRAPH,
            "CREATE CONSTRAINT FOR (w:Write) REQUIRE w.number IS UNIQUE",
        ),
        ("system", "CALL tenant.create($noisy)"),
        ("system", "CALL tenant.setLimits($noisy, {queued: 4})"),
        ("system", "CALL tenant.grant($noisy, $graph, ['read'])"),
        (
            "system",
            "CREATE USER $noisy SET PASSWORD $password CHANGE NOT REQUIRED",
        ),
        ("system", "GRANT ROLE reader TO $noisy"),
        ("system", "CALL tenant.assignUser($noisy, $noisy)"),
    ];
    for (graph, text) in statements {
        cluster
            .run(&cluster.clients[0], graph, text, |query| {
                query.params([
                    ("graph", PROBE_GRAPH),
                    ("noisy", NOISY),
                    ("password", password),
                ])
            })
            .await?;
    }
    if faults.contains(&Fault::Quota) {
        quota::prepare(cluster, password).await?;
    }
    cluster.await_whole(3, REPAIR_TIME).await.map(drop)
}

/// A drill under way.
struct Run<'o> {
    options: &'o Options,
    cluster: Cluster<'o>,
    load: Arc<Load>,
    dice: ChaCha8Rng,
    /// The acknowledged writes that were found missing so far.
    lost: BTreeSet<i64>,
    phases: Vec<Phase>,
}

impl Run<'_> {
    async fn hold_rate(&mut self, name: &str, rate: u32) -> Result<(), DrillError> {
        let began = self.load.now();
        self.load.rate.store(rate, Ordering::Relaxed);
        self.cluster.pause_for(self.options.hold).await?;
        self.load.rate.store(self.options.rate, Ordering::Relaxed);
        let mut phase = Phase::new(
            name,
            format!("{rate} reads a second were sent."),
            began,
            self.load.now(),
        );
        phase.lost_commits = Some(self.count_lost().await?);
        self.phases.push(phase);
        Ok(())
    }

    /// Injects a fault, ends it, and waits for the cluster. Returns whether the cluster is whole again.
    async fn inject(&mut self, fault: Fault) -> Result<bool, DrillError> {
        let leader = self.cluster.await_whole(3, REPAIR_TIME).await?;
        let (follower, began) = ((leader + self.dice.random_range(1..3)) % 3, self.load.now());
        let (description, own_recovery) = self.cause(fault, leader, follower).await?;
        let mut phase = Phase::new(fault.name(), description, began, self.load.now());
        (phase.runbook, phase.recovery, phase.failed) = (
            Some(fault.runbook()),
            own_recovery,
            u64::from(own_recovery.is_some()),
        );
        match self.cluster.await_whole(3, REPAIR_TIME).await {
            Ok(_) => {
                phase.repair = Some(self.load.now() - phase.ended);
                self.cluster.pause_for(self.options.hold / 3).await?;
                phase.lost_commits = Some(self.count_lost().await?);
            }
            Err(DrillError::Stopped) => return Err(DrillError::Stopped),
            Err(error) => {
                phase.description += &format!(" The cluster did not become whole again: {error}")
            }
        }
        let is_whole = phase.repair.is_some();
        self.phases.push(phase);
        Ok(is_whole)
    }

    /// Has a fault last for its time. Returns what was done, and the time to recover if the load does not show that.
    async fn cause(
        &mut self,
        fault: Fault,
        leader: usize,
        follower: usize,
    ) -> Result<(String, Option<f64>), DrillError> {
        let (cluster, hold) = (&mut self.cluster, self.options.hold);
        let description = match fault {
            Fault::Leader | Fault::Follower | Fault::Majority => {
                let (victims, who) = match fault {
                    Fault::Leader => (vec![leader], "The leader was"),
                    Fault::Follower => (vec![follower], "A follower was"),
                    _ => (vec![leader, follower], "The leader and a follower were"),
                };
                victims.iter().for_each(|victim| cluster.kill(*victim));
                cluster.pause_for(hold).await?;
                victims
                    .iter()
                    .try_for_each(|victim| cluster.restart(*victim))?;
                format!("{who} killed, and started again.")
            }
            Fault::Pause => {
                cluster.pause(leader, true)?;
                cluster.pause_for(hold).await?;
                cluster.pause(leader, false)?;
                "The leader's process was stopped, and continued.".to_owned()
            }
            Fault::Jitter => {
                *cluster.jitter.lock() = Some(ChaCha8Rng::from_rng(&mut self.dice));
                cluster.pause_for(hold).await?;
                *cluster.jitter.lock() = None;
                format!(
                    "Messages between members were delayed by up to {} ms.",
                    DELAY_MAX.as_millis()
                )
            }
            Fault::Spike => {
                let rate = self.options.rate.saturating_mul(SPIKE);
                self.load.rate.store(rate, Ordering::Relaxed);
                cluster.pause_for(hold).await?;
                self.load.rate.store(self.options.rate, Ordering::Relaxed);
                format!("The load rose to {rate} reads a second.")
            }
            Fault::Skew => self.flood().await?,
            Fault::Quota => {
                let round = i64::try_from(self.phases.len()).unwrap_or_default();
                let recovery =
                    quota::exhaust_and_appeal(cluster, &self.load, &self.options.admin.1, round)
                        .await?;
                cluster.pause_for(hold).await?;
                return Ok(("An analyst used up a privacy budget and was refused once. A steward approved the appeal at once.".to_owned(), Some(recovery)));
            }
        };
        Ok((description, None))
    }

    /// Has one tenant send heavy queries as fast as it can. They are not a part of the measured load.
    async fn flood(&self) -> Result<String, DrillError> {
        let (mut tasks, counts) = (
            JoinSet::new(),
            Arc::new([AtomicU64::new(0), AtomicU64::new(0)]),
        );
        for client in self
            .cluster
            .clients_of(NOISY, &self.options.admin.1)?
            .into_iter()
            .cycle()
            .take(NOISY_CLIENTS)
        {
            let counts = Arc::clone(&counts);
            tasks.spawn(async move {
                loop {
                    let query = client.graph(PROBE_GRAPH).query(HEAVY);
                    let is_rejected = match query.read_only().run().await {
                        // A query that is wrong makes no load, so the fault would not happen.
                        Err(error) if !load::may_pass(&error) => return error,
                        ended => ended.is_err(),
                    };
                    counts[usize::from(is_rejected)].fetch_add(1, Ordering::Relaxed);
                    if is_rejected {
                        tokio::time::sleep(Duration::from_millis(200)).await;
                    }
                }
            });
        }
        self.cluster.pause_for(self.options.hold).await?;
        if let Some(Ok(error)) = tasks.try_join_next() {
            return Err(DrillError::Statement {
                text: HEAVY.to_owned(),
                source: Box::new(error),
            });
        }
        let [answered, rejected] = counts.each_ref().map(|count| count.load(Ordering::Relaxed));
        Ok(format!(
            "Another tenant sent heavy queries from {NOISY_CLIENTS} clients. Of these, {answered} were answered and {rejected} rejected."
        ))
    }

    /// How many more acknowledged writes some member lacks.
    async fn count_lost(&mut self) -> Result<u64, DrillError> {
        let (acknowledged, known) = (self.load.acknowledged.lock().clone(), self.lost.len());
        for client in &self.cluster.clients {
            let rows = self
                .cluster
                .run(
                    client,
                    PROBE_GRAPH,
                    "MATCH (w:Write) RETURN w.number",
                    |query| query.read_only(),
                )
                .await?;
            let found =
                BTreeSet::from_iter(rows.iter().filter_map(|row| row.get_at::<i64>(0).ok()));
            self.lost.extend(acknowledged.difference(&found));
        }
        Ok((self.lost.len() - known) as u64)
    }
}
