//! The three members of a drill.

use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::time::Duration;

use retrograph_client::{Client, Query, RetryPolicy, Row};
use tokio::time::{Instant, sleep};

use crate::processes::{Group, Process, listen};
use crate::relay::{self, Jitter};
use crate::{DrillError, Options, cannot};

/// How long a client waits for one member.
pub(crate) const ATTEMPT_TIME: Duration = Duration::from_secs(3);

/// How long the drill waits for what has to happen, such as the copying of the graphs to a new member.
const PATIENCE: Duration = Duration::from_secs(30 * 60);

/// How long the cluster may take to be whole again after a fault.
pub(crate) const REPAIR_TIME: Duration = Duration::from_secs(120);

const PAUSE: Duration = Duration::from_millis(100);

/// Where a member listens.
#[derive(Clone, Copy)]
pub(crate) struct Ports {
    grpc: SocketAddr,
    pub http: SocketAddr,
    members: SocketAddr,
    relay: SocketAddr,
}

pub(crate) struct Cluster<'o> {
    options: &'o Options,
    /// The processes, by the members' ids less one.
    processes: [Option<Process>; 3],
    pub group: Group,
    pub ports: Vec<Ports>,
    pub jitter: Jitter,
    /// An administrator's client of each member.
    pub clients: Vec<Client>,
}

impl<'o> Cluster<'o> {
    /// Makes a cluster of the copy, and waits until all members have all graphs.
    pub(crate) async fn start(options: &'o Options) -> Result<Self, DrillError> {
        let mut cluster = Self {
            options,
            processes: Default::default(),
            group: Group::new(&options.folder)?,
            ports: Vec::new(),
            jitter: Jitter::default(),
            clients: Vec::new(),
        };
        let mut reserved = Vec::new();
        for _ in 0..3 {
            let ([grpc, http, members], (listener, relay)) =
                ([listen()?, listen()?, listen()?], listen()?);
            relay::start(listener, members.1, cluster.jitter.clone())
                .map_err(cannot("start a relay"))?;
            cluster.ports.push(Ports {
                grpc: grpc.1,
                http: http.1,
                members: members.1,
                relay,
            });
            reserved.push([grpc, http, members]);
        }
        cluster.clients = cluster.clients_of(&options.admin.0, &options.admin.1)?;
        for (member, reserved) in reserved.into_iter().enumerate() {
            let step = match member {
                0 => "init".to_owned(),
                _ => format!(
                    "join --authority 1/cluster/authority.pem {}",
                    cluster.ports[0].relay
                ),
            };
            let line = format!(
                "cluster {step} --data {} --address {}",
                member + 1,
                cluster.ports[member].relay
            );
            let mut process = cluster.group.start(
                &format!("set-up-{}", member + 1),
                &options.program,
                &words(&line),
            )?;
            while !process.has_ended()? {
                cluster.pause_for(PAUSE).await?;
            }
            drop(reserved);
            cluster.restart(member)?;
            cluster.await_whole(member + 1, PATIENCE).await?;
        }
        Ok(cluster)
    }

    /// A user's client of each member. It tries nothing twice.
    pub(crate) fn clients_of(&self, user: &str, password: &str) -> Result<Vec<Client>, DrillError> {
        let client = |ports: &Ports| {
            let builder = Client::builder()
                .endpoint(format!("http://{}", ports.grpc))
                .user(user, password);
            let client = builder
                .retry(RetryPolicy::never())
                .connect_timeout(ATTEMPT_TIME)
                .connect_lazily();
            client.map_err(|source| DrillError::Statement {
                text: "connect".to_owned(),
                source: Box::new(source),
            })
        };
        self.ports.iter().map(client).collect()
    }

    /// Starts a member that is not running.
    pub(crate) fn restart(&mut self, member: usize) -> Result<(), DrillError> {
        let Ports {
            grpc,
            http,
            members,
            ..
        } = self.ports[member];
        let mut arguments = words(&format!(
            "serve --data {} --listen 127.0.0.1:0 --grpc-listen {grpc} --http-listen {http} --http-metrics {http} --cluster-listen {members}",
            member + 1
        ));
        // Each takes a third of what a server alone on the machine would.
        if let Some(third) = memory().map(|bytes| bytes / 3) {
            let (queries, pages, blocks) = (third / 2, third / 4, third / 16);
            arguments.extend(words(&format!("--admission-memory-bytes-max {queries} --caches-image-bytes-max {pages} --caches-block-bytes-max {blocks}")));
        }
        arguments.extend(
            self.options
                .region
                .iter()
                .map(|region| format!("--region={region}")),
        );
        self.processes[member] = Some(self.group.start(
            &format!("member-{}", member + 1),
            &self.options.program,
            &arguments,
        )?);
        Ok(())
    }

    pub(crate) fn kill(&mut self, member: usize) {
        self.processes[member] = None;
    }

    pub(crate) fn pause(&self, member: usize, is_paused: bool) -> Result<(), DrillError> {
        self.processes[member]
            .iter()
            .try_for_each(|process| process.pause(is_paused))
    }

    /// Lets time pass, unless the user stops the drill.
    pub(crate) async fn pause_for(&self, time: Duration) -> Result<(), DrillError> {
        let end = Instant::now() + time;
        while !self.options.is_stopped.load(Ordering::Relaxed) {
            if Instant::now() >= end {
                return Ok(());
            }
            sleep(PAUSE.min(end - Instant::now())).await;
        }
        Err(DrillError::Stopped)
    }

    /// Waits until the first `count` members all know a leader, each other, and lack nothing. Returns the leader.
    pub(crate) async fn await_whole(
        &mut self,
        count: usize,
        patience: Duration,
    ) -> Result<usize, DrillError> {
        let end = Instant::now() + patience;
        loop {
            for process in self.processes.iter_mut().flatten() {
                process.has_ended()?;
            }
            let mut leaders = Vec::new();
            for client in &self.clients[..count] {
                leaders.push(leader_seen_by(client, count).await);
            }
            match leaders[0] {
                Some(leader) if leaders.iter().all(|seen| *seen == Some(leader)) => {
                    return Ok(leader);
                }
                _ if Instant::now() > end => {
                    return Err(DrillError::Timeout(
                        "all members serve and agree on a leader".to_owned(),
                    ));
                }
                _ => self.pause_for(PAUSE).await?,
            }
        }
    }

    /// Runs a statement of the drill itself, again while it fails in a way that may pass.
    pub(crate) async fn run(
        &self,
        client: &Client,
        graph: &str,
        text: &str,
        with: impl Fn(Query) -> Query,
    ) -> Result<Vec<Row>, DrillError> {
        let end = Instant::now() + REPAIR_TIME;
        loop {
            match with(client.graph(graph).query(text)).fetch_all().await {
                Ok((rows, _)) => return Ok(rows),
                Err(error) if crate::load::may_pass(&error) && Instant::now() < end => {
                    self.pause_for(PAUSE).await?
                }
                Err(source) => {
                    return Err(DrillError::Statement {
                        text: text.to_owned(),
                        source: Box::new(source),
                    });
                }
            }
        }
    }
}

/// The leader, if a member sees `count` members that are up, vote, and have every graph.
async fn leader_seen_by(client: &Client, count: usize) -> Option<usize> {
    let ask = |text| {
        client
            .graph("system")
            .query(text)
            .read_only()
            .timeout(ATTEMPT_TIME)
            .fetch_all()
    };
    let (members, _) = ask(
        "CALL cluster.members() YIELD id, role, isUp WHERE isUp AND role IN ['leader', 'follower']",
    )
    .await
    .ok()?;
    let (graphs, _) = ask("CALL cluster.graphs()").await.ok()?;
    let has_all = |graph: &Row| {
        graph.get::<i64>("leader").is_ok()
            && graph
                .get::<Vec<i64>>("copies")
                .is_ok_and(|copies| copies.len() == count)
    };
    let leader = members.iter().find(|member| {
        member
            .get::<String>("role")
            .is_ok_and(|role| role == "leader")
    })?;
    let leader = usize::try_from(leader.get::<i64>("id").ok()? - 1).ok()?;
    (members.len() == count && graphs.iter().all(has_all)).then_some(leader)
}

pub(crate) fn words(line: &str) -> Vec<String> {
    line.split(' ').map(str::to_owned).collect()
}

/// The memory of the machine in bytes, where the system tells it.
fn memory() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/meminfo").ok()?;
    let kibibytes = text
        .lines()
        .find_map(|line| line.strip_prefix("MemTotal:"))?
        .split_whitespace()
        .next()?;
    Some(kibibytes.parse::<u64>().ok()? << 10)
}
