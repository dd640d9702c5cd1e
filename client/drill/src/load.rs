//! The load: recorded reads, and numbered writes by which lost commits are found.
//!
//! Requests are sent on a clock, whether or not earlier ones have been answered. A request behaves as an application with a
//! driver does: it tries one member after the other, and fails only when its time is up or the error is final.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;
use retrograph_client::{Client, Error, Query, Retry, Timestamp, Value};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, sleep_until};

use crate::cluster::ATTEMPT_TIME;

/// The drill's own graph.
pub(crate) const PROBE_GRAPH: &str = "retrograph-drill";

/// How long a request may take with all its attempts.
pub(crate) const REQUEST_TIME: Duration = Duration::from_secs(10);

/// A recorded request that takes longer than this on the idle cluster is left out, because it would exceed an attempt under load.
const SLOW: Duration = Duration::from_secs(1);

pub(crate) const WRITES_PER_SECOND: u32 = 10;

/// How many requests may be under way. One more counts as failed.
const UNDER_WAY_MAX: u32 = 5_000;

/// A request that only reads.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// The name of the graph.
    pub graph: String,
    /// The query.
    pub text: String,
    /// Its parameters.
    pub parameters: Vec<(String, Value)>,
    /// The user who has sent it. If absent, an administrator does.
    pub user: Option<String>,
    /// The purpose that the user has stated.
    pub purpose: Option<String>,
    /// The version that it reads, unless that is the latest.
    pub past: Option<u64>,
    /// The valid time that it reads, in microseconds since 1970.
    pub valid_at: Option<i64>,
}

impl Request {
    fn query(&self, client: &Client) -> Query {
        let mut query = client
            .graph(&self.graph)
            .query(&self.text)
            .params(self.parameters.clone())
            .read_only();
        query = query
            .on_behalf_of(self.user.clone().unwrap_or_default())
            .purpose(self.purpose.clone().unwrap_or_default());
        if let Some(version) = self.past {
            query = query.at_version(version);
        }
        match self.valid_at {
            Some(instant) => query.valid_at(Timestamp::from_micros(instant)),
            None => query,
        }
    }
}

/// How one request has ended. Times are seconds since the load began.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sample {
    pub sent: f64,
    pub ended: f64,
    pub has_failed: bool,
}

/// The load, and what has come of it.
pub(crate) struct Load {
    clients: Vec<Client>,
    requests: Vec<Request>,
    began: Instant,
    /// The recorded requests for each second; 0 ends the load.
    pub rate: AtomicU32,
    under_way: Arc<Semaphore>,
    pub samples: Mutex<Vec<Sample>>,
    /// The numbers of the writes that were acknowledged.
    pub acknowledged: Mutex<BTreeSet<i64>>,
}

/// Whether another attempt may succeed.
pub(crate) fn may_pass(error: &Error) -> bool {
    error.as_server().is_none()
        || error.retry() != Retry::Never
        || matches!(error.code(), Some("TIMED_OUT" | "COMMIT_OUTCOME_UNKNOWN"))
}

/// Those of some requests that an idle cluster answers quickly. The others would say nothing about a fault.
pub(crate) async fn usable(client: &Client, requests: &[Request]) -> Vec<Request> {
    let mut kept = Vec::new();
    for request in requests {
        // The first attempt also fills the caches.
        for time in [REQUEST_TIME, SLOW] {
            match request.query(client).timeout(time).run().await {
                Ok(_) if time == SLOW => kept.push(request.clone()),
                Ok(_) => {}
                Err(_) => break,
            }
        }
    }
    kept
}

impl Load {
    /// Begins to send requests, which must not be none.
    pub(crate) fn start(
        clients: Vec<Client>,
        requests: Vec<Request>,
        rate: u32,
        mut dice: ChaCha8Rng,
    ) -> Arc<Self> {
        let load = Arc::new(Self {
            clients,
            requests,
            began: Instant::now(),
            rate: AtomicU32::new(rate),
            under_way: Arc::new(Semaphore::new(UNDER_WAY_MAX as usize)),
            samples: Mutex::default(),
            acknowledged: Mutex::default(),
        });
        let (reader, writer) = (Arc::clone(&load), Arc::clone(&load));
        tokio::spawn(async move {
            let mut due = reader.began;
            while let rate @ 1.. = reader.rate.load(Ordering::Relaxed) {
                let (which, member) = (
                    dice.random_range(0..reader.requests.len()),
                    dice.random_range(0..3),
                );
                reader.send(due, member, None, move |load, client| {
                    load.requests[which].query(client)
                });
                due += Duration::from_secs(1) / rate;
                sleep_until(due).await;
            }
        });
        tokio::spawn(async move {
            for number in (0_u32..).take_while(|_| writer.rate.load(Ordering::Relaxed) > 0) {
                let due = writer.began + Duration::from_secs(number.into()) / WRITES_PER_SECOND;
                sleep_until(due).await;
                let write = move |_: &Self, client: &Client| {
                    client
                        .graph(PROBE_GRAPH)
                        .query("MERGE (:Write {number: $number})")
                        .param("number", i64::from(number))
                };
                writer.send(due, number as usize, Some(number.into()), write);
            }
        });
        load
    }

    /// The seconds since the load began.
    pub(crate) fn now(&self) -> f64 {
        self.began.elapsed().as_secs_f64()
    }

    /// Sends a request that was due at some time. `write` is the number that is acknowledged if it succeeds.
    fn send(
        self: &Arc<Self>,
        due: Instant,
        first: usize,
        write: Option<i64>,
        query: impl Fn(&Self, &Client) -> Query + Send + 'static,
    ) {
        let (load, place) = (
            Arc::clone(self),
            Arc::clone(&self.under_way).try_acquire_owned(),
        );
        tokio::spawn(async move {
            let (end, mut has_failed) = (due + REQUEST_TIME, true);
            for client in load
                .clients
                .iter()
                .cycle()
                .skip(first % load.clients.len())
                .take_while(|_| place.is_ok() && Instant::now() < end)
            {
                let attempt = query(&load, client).timeout(ATTEMPT_TIME.min(end - Instant::now()));
                match attempt.run().await {
                    Err(error) if may_pass(&error) => sleep(Duration::from_millis(50)).await,
                    ended => {
                        has_failed = ended.is_err();
                        break;
                    }
                }
            }
            load.acknowledged
                .lock()
                .extend(write.filter(|_| !has_failed));
            load.samples.lock().push(Sample {
                sent: (due - load.began).as_secs_f64(),
                ended: load.now(),
                has_failed,
            });
        });
    }

    /// Ends the load, and waits for the requests that are under way.
    pub(crate) async fn finish(&self) {
        self.rate.store(0, Ordering::Relaxed);
        while self.under_way.available_permits() < UNDER_WAY_MAX as usize {
            sleep(Duration::from_millis(50)).await;
        }
    }
}
