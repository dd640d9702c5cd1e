//! Faults. One is in effect at a time, while the steps go on. A fault of a cluster leaves a connected majority, and lasts until that
//! has taken a write for every graph, so that the end of the fault cannot hide an outage.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use parking_lot::Mutex;
use retrograph_bolt::message::request::{AuthToken, Mode};

use super::client::{Answer, Request};
use super::invariant::{Invariant, require};
use super::site::{PATIENCE, PAUSE, Site};
use super::ticker::{OUTAGE_MAX, Ticks};
use crate::cluster::session::Protocol;

/// A fault lasts at least this long. Leases of rights have run out by then.
const FAULT_TIME: Duration = Duration::from_millis(3_500);

/// The same for a single server, which only waits.
const ALONE_TIME: Duration = Duration::from_millis(1_500);

/// For so long after a fault or a jump of the clocks, it may still be the cause of an error.
const AFTERMATH: Duration = Duration::from_secs(5);

/// How long a member that cannot archive may go on leading.
const FAILOVER_TIME: Duration = Duration::from_secs(20);

/// What happens to which members.
#[derive(Clone, Debug)]
pub(super) enum Fault {
    /// The member is ended with a signal, and started again later.
    End(usize, &'static str),
    Pause(usize),
    /// The links between a member and some others are cut.
    Cut(usize, Vec<usize>),
    FullDisk(usize),
    /// The members cannot reach the object stores.
    LostStore(Vec<usize>),
}

/// What the clients know of the faults.
#[derive(Default)]
pub(super) struct Weather(Mutex<State>);

#[derive(Default)]
struct State {
    majority: Vec<usize>,
    /// Until when errors may have a passing cause.
    disturbed_until: Option<Instant>,
    tickers: Vec<Weak<Mutex<Ticks>>>,
    longest_outage: Duration,
}

impl Weather {
    /// The members that have to take writes.
    pub(super) fn majority(&self) -> Vec<usize> {
        self.0.lock().majority.clone()
    }

    pub(super) fn was_disturbed_since(&self, instant: Instant) -> bool {
        self.0
            .lock()
            .disturbed_until
            .is_some_and(|until| until > instant)
    }

    /// Notes something that may be the cause of errors for some time, and in its aftermath.
    pub(super) fn disturb(&self, time: Duration) {
        self.0.lock().disturbed_until = Some(Instant::now() + time + AFTERMATH);
    }

    /// Notes for how long a graph has taken no write although it had a majority.
    pub(super) fn note_outage(&self, outage: Duration) {
        let mut state = self.0.lock();
        state.longest_outage = state.longest_outage.max(outage);
    }

    pub(super) fn longest_outage(&self) -> Duration {
        self.0.lock().longest_outage
    }

    pub(super) fn watch(&self, ticks: &Arc<Mutex<Ticks>>) {
        self.0.lock().tickers.push(Arc::downgrade(ticks));
    }

    /// Whether every graph has taken a write that was sent after an instant.
    fn have_all_written(&self, after: Instant) -> bool {
        let tickers = Vec::from_iter(self.0.lock().tickers.iter().filter_map(Weak::upgrade));
        tickers.iter().all(|ticks| {
            let ticks = ticks.lock();
            ticks.is_resting || ticks.is_closing || ticks.last_sent > Some(after)
        })
    }
}

/// A thread that causes and ends faults. The members that it starts end with it.
pub(super) struct Nemesis {
    pub weather: Arc<Weather>,
    orders: Option<Sender<(Fault, Duration)>>,
    outcomes: Receiver<Result<()>>,
    is_busy: bool,
    thread: Option<JoinHandle<()>>,
}

impl Nemesis {
    /// Waits until all members are well, and starts the thread.
    pub(super) fn start(site: &Arc<Site>, admin: &AuthToken) -> Result<Self> {
        let ((orders, ordered), (reported, outcomes)) = (channel(), channel());
        let weather = Arc::<Weather>::default();
        let hand = Hand {
            site: Arc::clone(site),
            admin: admin.clone(),
            weather: Arc::clone(&weather),
        };
        hand.await_well()?;
        let thread = thread::spawn(move || {
            for (fault, delay) in ordered {
                thread::sleep(delay);
                // Nobody listens once the run has failed.
                let _ = reported.send(hand.inflict(&fault));
            }
        });
        Ok(Self {
            weather,
            orders: Some(orders),
            outcomes,
            is_busy: false,
            thread: Some(thread),
        })
    }

    /// Has a fault begin after a delay, and so within one of the next steps. The fault before it must have ended.
    pub(super) fn strike(&mut self, fault: Fault, delay: Duration) -> Result<()> {
        self.weather.disturb(PATIENCE * 10);
        self.is_busy = true;
        let sent = self
            .orders
            .as_ref()
            .map(|orders| orders.send((fault, delay)));
        sent.transpose()
            .map(drop)
            .map_err(|_| anyhow!("the thread of the faults has ended"))
    }

    /// Waits until the fault has ended and all members are well.
    pub(super) fn settle(&mut self) -> Result<()> {
        match std::mem::take(&mut self.is_busy) {
            true => self.outcomes.recv()?,
            false => Ok(()),
        }
    }
}

impl Drop for Nemesis {
    fn drop(&mut self) {
        self.orders = None;
        // A panic has been printed.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

struct Hand {
    site: Arc<Site>,
    admin: AuthToken,
    weather: Arc<Weather>,
}

impl Hand {
    fn inflict(&self, fault: &Fault) -> Result<()> {
        let (site, members) = (&self.site, &self.site.members);
        site.note(&format!("{fault:?} begins; members count from 0 here"));
        let victim = match fault {
            Fault::End(victim, _) | Fault::Pause(victim) | Fault::FullDisk(victim) => Some(*victim),
            Fault::Cut(victim, others) => (others.len() > 1).then_some(*victim),
            Fault::LostStore(_) => None,
        };
        self.weather
            .0
            .lock()
            .majority
            .retain(|place| Some(*place) != victim);
        match fault {
            Fault::End(victim, signal) => {
                members[*victim].end(signal)?;
                self.last();
                site.serve(*victim)?;
            }
            Fault::Pause(victim) => {
                members[*victim].signal("STOP")?;
                self.last();
                members[*victim].signal("CONT")?;
            }
            Fault::Cut(victim, others) => {
                others.iter().for_each(|other| site.cut(*victim, *other));
                let between =
                    (0..members.len()).find(|place| place != victim && !others.contains(place));
                thread::scope(|scope| {
                    let lasting = scope.spawn(|| self.last());
                    // A graph that is read does not sleep, so the leader of the cluster cannot simply take it over.
                    while let Some(place) = between.filter(|_| !lasting.is_finished()) {
                        for graph in ["shop", "apart"] {
                            self.read(place, graph, "MATCH (r:Root) RETURN r.stamp");
                        }
                        thread::sleep(2 * PAUSE);
                    }
                });
                site.heal();
            }
            Fault::FullDisk(victim) => {
                members[*victim].preload.set_disk_full(true)?;
                self.last();
                members[*victim].preload.set_disk_full(false)?;
                // A log that has failed stays stopped until its server is started again.
                site.check()?;
                members[*victim].end("TERM")?;
                site.serve(*victim)?;
            }
            Fault::LostStore(victims) => {
                let set = |is_lost| {
                    victims
                        .iter()
                        .try_for_each(|it| members[*it].preload.set_store_unreachable(is_lost))
                };
                set(true)?;
                self.last();
                let taken_over = match victims[..] {
                    [victim] if members.len() > 1 => self.await_failover(victim),
                    _ => Ok(()),
                };
                set(false).and(taken_over)?;
            }
        }
        site.note(&format!("{fault:?} ends"));
        self.await_well()?;
        self.weather.disturb(Duration::ZERO);
        Ok(())
    }

    /// Lets a fault last. A ticker that waits too long reports that itself.
    fn last(&self) {
        if self.site.members.len() == 1 {
            return thread::sleep(ALONE_TIME);
        }
        let begun = Instant::now();
        while !self.weather.have_all_written(begun + FAULT_TIME)
            && begun.elapsed() < 2 * FAULT_TIME + OUTAGE_MAX
        {
            thread::sleep(PAUSE);
        }
        thread::sleep(FAULT_TIME.saturating_sub(begun.elapsed()));
    }

    fn ask(&self, place: usize, text: &str) -> Option<Answer> {
        self.read(place, "system", text)
    }

    fn read(&self, place: usize, graph: &str, text: &str) -> Option<Answer> {
        let request = Request::new(&self.admin, Mode::Read, graph, text);
        request
            .send(&self.site, (place, Protocol::Bolt), Duration::from_secs(3))
            .ok()
    }

    /// Waits until a member that cannot archive leads no graph.
    fn await_failover(&self, victim: usize) -> Result<()> {
        let text = format!(
            "CALL cluster.graphs() YIELD graph, leader WHERE leader = {} RETURN graph",
            victim + 1
        );
        let begun = Instant::now();
        loop {
            let led = self.ask(victim, &text).map(|answer| answer.texts());
            if led.as_ref().is_some_and(Vec::is_empty) {
                return Ok(());
            }
            require!(
                Invariant::Restore,
                begun.elapsed() < FAILOVER_TIME,
                "member {} cannot archive, and still leads {led:?}",
                victim + 1
            );
            thread::sleep(PAUSE);
        }
    }

    /// Waits until every member serves users, and knows that all vote and are up.
    fn await_well(&self) -> Result<()> {
        let count = self.site.members.len();
        let text = match count {
            1 => "RETURN 1",
            _ => {
                "CALL cluster.members() YIELD isUp, role WHERE isUp AND role <> 'joining' RETURN count(*)"
            }
        };
        let begun = Instant::now();
        for place in 0..count {
            let is_well = || {
                let is_whole = self
                    .ask(place, text)
                    .is_some_and(|answer| answer.integer() == count as i64);
                is_whole && self.ask(place, "SHOW CURRENT USER").is_some()
            };
            while !is_well() {
                self.site.check()?;
                require!(
                    Invariant::Availability,
                    begun.elapsed() < PATIENCE,
                    "member {} does not recover",
                    place + 1
                );
                thread::sleep(PAUSE);
            }
        }
        self.weather.0.lock().majority = (0..count).collect();
        Ok(())
    }
}
