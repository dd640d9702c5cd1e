//! A client that commits to one graph all the time. Its commits show what is lost, and how long the graph took no write.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::Result;
use parking_lot::Mutex;
use retrograph_bolt::message::request::{AuthToken, Mode};

use super::client::{Request, Verdict};
use super::invariant::{Invariant, require};
use super::nemesis::Weather;
use super::site::Site;
use crate::cluster::session::Protocol;

const PERIOD: Duration = Duration::from_millis(400);

/// A member that is silent for this long is given up, as a driver would.
const PATIENCE: Duration = Duration::from_secs(3);

/// The longest time without a commit.
pub(super) const OUTAGE_MAX: Duration = Duration::from_secs(10);

/// What became of the commits, each of which creates a node `Tick` with its number.
#[derive(Default)]
pub(super) struct Ticks {
    /// Those that were acknowledged, each with the time of the answer.
    acknowledged: Vec<(i64, i64)>,
    refused: BTreeSet<i64>,
    /// When the last acknowledged one was sent.
    pub last_sent: Option<Instant>,
    /// The first thing that went wrong.
    pub trouble: Option<anyhow::Error>,
    /// Whether it is to send no more for now, and whether a commit is under way.
    pub is_resting: bool,
    is_sending: bool,
    /// Whether the graph is being dropped, so that errors are expected.
    pub is_closing: bool,
}

/// See the module.
pub(super) struct Ticker {
    id: i64,
    pub ticks: Arc<Mutex<Ticks>>,
    is_over: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Ticker {
    /// Starts one whose ticks have an id.
    pub(super) fn start(
        id: i64,
        graph: &str,
        user: &AuthToken,
        site: &Arc<Site>,
        weather: &Arc<Weather>,
    ) -> Self {
        let (ticks, is_over) = (Arc::<Mutex<Ticks>>::default(), Arc::<AtomicBool>::default());
        weather.watch(&ticks);
        let request = Request::new(user, Mode::Write, graph, "");
        let shared = (
            Arc::clone(site),
            Arc::clone(weather),
            Arc::clone(&ticks),
            Arc::clone(&is_over),
        );
        let thread = thread::spawn(move || {
            let (site, weather, ticks, is_over) = shared;
            let mut since = Instant::now();
            for number in (0..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
                let request = Request {
                    text: format!("CREATE (:Tick {{by: {id}, n: {number}}})"),
                    ..request.clone()
                };
                tick(&request, number, &mut since, (&site, &weather), &ticks);
                thread::sleep(PERIOD);
            }
        });
        Self {
            id,
            ticks,
            is_over,
            thread: Some(thread),
        }
    }

    /// Has it send nothing from now on, or go on.
    pub(super) fn rest(&self, is_resting: bool) {
        self.ticks.lock().is_resting = is_resting;
        while is_resting && self.ticks.lock().is_sending {
            thread::sleep(PERIOD / 10);
        }
    }

    /// The query whose answer [`Self::judge`] takes.
    pub(super) fn query(&self) -> String {
        format!("MATCH (t:Tick {{by: {}}}) RETURN t.n", self.id)
    }

    /// That some ticks are all that were acknowledged up to an instant, and none twice or that was refused.
    pub(super) fn judge(
        &self,
        invariant: Invariant,
        found: &[String],
        until: i64,
        place: &str,
    ) -> Result<()> {
        let (ticks, distinct) = (
            self.ticks.lock(),
            BTreeSet::from_iter(found.iter().filter_map(|it| it.parse::<i64>().ok())),
        );
        require!(
            invariant,
            distinct.len() == found.len(),
            "{place} has a commit twice"
        );
        let due = ticks.acknowledged.iter().filter(|(_, time)| *time <= until);
        let lost = Vec::from_iter(
            due.map(|(number, _)| number)
                .filter(|number| !distinct.contains(number)),
        );
        require!(
            invariant,
            lost.is_empty(),
            "{place} lacks the acknowledged commits {lost:?} of writer {}",
            self.id
        );
        let refused = Vec::from_iter(ticks.refused.intersection(&distinct));
        require!(
            invariant,
            refused.is_empty(),
            "{place} has the refused commits {refused:?} of writer {}",
            self.id
        );
        Ok(())
    }

    /// Waits until it has ended.
    pub(super) fn stop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        // A panic has been printed.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Sends one tick to a member of the majority. `since` is when the graph last took one, or last had no majority.
fn tick(
    request: &Request,
    number: i64,
    since: &mut Instant,
    (site, weather): (&Site, &Weather),
    ticks: &Mutex<Ticks>,
) {
    let (sent, majority) = (Instant::now(), weather.majority());
    {
        let mut ticks = ticks.lock();
        if ticks.is_resting || majority.is_empty() {
            *since = sent;
            return;
        }
        ticks.is_sending = true;
    }
    let place = majority[number as usize % majority.len()];
    let outcome = request.send(site, (place, Protocol::Bolt), PATIENCE);
    let (graph, mut ticks) = (request.graph(), ticks.lock());
    ticks.is_sending = false;
    let Err(failure) = outcome else {
        ticks.acknowledged.push((number, site.now()));
        (ticks.last_sent, *since) = (Some(sent), Instant::now());
        return;
    };
    site.note(&format!(
        "  tick {number} of {graph} at {}: {failure}",
        place + 1
    ));
    if failure.verdict() != Verdict::Unknown {
        ticks.refused.insert(number);
    }
    let trouble = if failure.verdict() == Verdict::Refused {
        Invariant::Retry.broken(format!(
            "a write to `{graph}` at member {} got {failure}",
            place + 1
        ))
    } else if since.elapsed() > OUTAGE_MAX && !weather.majority().is_empty() {
        Invariant::Availability.broken(format!(
            "`{graph}` took no write for {:.1?}; the last error is {failure}",
            since.elapsed()
        ))
    } else {
        return;
    };
    if !ticks.is_closing {
        ticks.trouble.get_or_insert(trouble);
    }
}
