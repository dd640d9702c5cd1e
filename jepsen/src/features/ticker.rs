//! A client that commits to one graph all the time. Its commits show what is lost, and how long the graph took no write.
//!
//! The client has a thread for each member, so that a member which keeps one commit waiting is not taken for an outage of the graph.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::Result;
use parking_lot::Mutex;

use super::client::{Request, Verdict};
use super::invariant::{Invariant, require};
use super::nemesis::Weather;
use super::site::{PAUSE, Site};
use crate::cluster::session::Protocol;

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
    /// When the first one after that was sent, unless the graph has had no majority since.
    waits_since: Option<Instant>,
    /// The first thing that went wrong.
    pub trouble: Option<anyhow::Error>,
    /// Whether it is to send no more for now, and how many commits are under way.
    pub is_resting: bool,
    under_way: usize,
    /// Whether the graph is being dropped, so that errors are expected.
    pub is_closing: bool,
}

/// See the module.
pub(super) struct Ticker {
    id: i64,
    pub ticks: Arc<Mutex<Ticks>>,
    is_over: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Ticker {
    /// Starts one whose ticks have an id, and follow each other after a period.
    pub(super) fn start(
        id: i64,
        period: Duration,
        request: &Request,
        site: &Arc<Site>,
        weather: &Arc<Weather>,
    ) -> Self {
        let (ticks, is_over) = (Arc::<Mutex<Ticks>>::default(), Arc::<AtomicBool>::default());
        weather.watch(&ticks);
        let members = site.members.len();
        let start = |place: usize| {
            let (site, weather, ticks, is_over) = (
                Arc::clone(site),
                Arc::clone(weather),
                Arc::clone(&ticks),
                Arc::clone(&is_over),
            );
            let mut request = request.clone();
            thread::spawn(move || {
                thread::park_timeout(period * place as u32);
                for number in (place as i64..)
                    .step_by(members)
                    .take_while(|_| !is_over.load(Ordering::Relaxed))
                {
                    request.text = format!("CREATE (:Tick {{by: {id}, n: {number}}})");
                    tick(&request, number, place, (&site, &weather), &ticks);
                    thread::park_timeout(period * members as u32);
                }
            })
        };
        let threads = (0..members).map(start).collect();
        Self {
            id,
            ticks,
            is_over,
            threads,
        }
    }

    /// Has it send nothing from now on, or go on.
    pub(super) fn rest(&self, is_resting: bool) {
        self.ticks.lock().is_resting = is_resting;
        while is_resting && self.ticks.lock().under_way > 0 {
            thread::sleep(PAUSE / 4);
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
        for thread in self.threads.drain(..) {
            thread.thread().unpark();
            // A panic has been printed.
            let _ = thread.join();
        }
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Sends one tick to a member, if that belongs to the majority.
fn tick(
    request: &Request,
    number: i64,
    place: usize,
    (site, weather): (&Site, &Weather),
    ticks: &Mutex<Ticks>,
) {
    let (sent, majority) = (Instant::now(), weather.majority());
    {
        let mut ticks = ticks.lock();
        if ticks.is_resting || majority.is_empty() {
            ticks.waits_since = None;
            return;
        }
        if !majority.contains(&place) {
            return;
        }
        ticks.waits_since.get_or_insert(sent);
        ticks.under_way += 1;
    }
    let outcome = request.send(site, (place, Protocol::Bolt), PATIENCE);
    let (graph, mut ticks) = (request.graph(), ticks.lock());
    ticks.under_way -= 1;
    let outage = ticks
        .waits_since
        .filter(|_| !weather.majority().is_empty() && !ticks.is_closing)
        .map_or(Duration::ZERO, |since| since.elapsed());
    weather.note_outage(outage);
    let failure = outcome.err();
    match &failure {
        None => {
            ticks.acknowledged.push((number, site.now()));
            (ticks.last_sent, ticks.waits_since) = (ticks.last_sent.max(Some(sent)), None);
        }
        Some(failure) => {
            site.note(&format!(
                "  tick {number} of {graph} at {}: {failure}",
                place + 1
            ));
            ticks
                .refused
                .extend((failure.verdict() != Verdict::Unknown).then_some(number));
        }
    }
    let trouble = match failure.filter(|it| it.verdict() == Verdict::Refused && !ticks.is_closing) {
        Some(failure) => Invariant::Retry.broken(format!(
            "a write to `{graph}` at member {} got {failure}",
            place + 1
        )),
        None if outage > OUTAGE_MAX => {
            Invariant::Availability.broken(format!("`{graph}` took no write for {outage:.1?}"))
        }
        None => return,
    };
    ticks.trouble.get_or_insert(trouble);
}
