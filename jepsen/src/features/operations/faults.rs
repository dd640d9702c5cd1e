//! The steps that begin a fault, change the leader or set the clocks ahead. A single server has no links and no other leader, and is
//! killed instead.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use rand::RngExt as _;
use retrograph_bolt::message::request::Mode;

use crate::features::invariant::Invariant;
use crate::features::nemesis::Fault;
use crate::features::site::PAUSE;
use crate::features::world::{APART, SHOP, World};

/// A fault begins at most this long after its step, and so in the middle of another one.
const DELAY_MAX: Duration = Duration::from_millis(600);

/// A member gets graphs to lead ten seconds after it has become ready.
const DELEGATION_TIME: Duration = Duration::from_secs(15);

const LEADER: &str = "CALL cluster.members() YIELD id, role WHERE role = 'leader' RETURN id - 1";

impl World {
    /// Waits for the end of the last fault, and chooses the victim of the next: the leader of the cluster half of the time.
    fn victim(&mut self) -> Result<usize> {
        self.settle()?;
        let (any, is_leader) = (self.any_member(), self.dice.random::<bool>());
        match is_leader && self.site.members.len() > 1 {
            true => Ok(self
                .read("system", LEADER)?
                .integer()
                .try_into()
                .unwrap_or(any)),
            false => Ok(any),
        }
    }

    fn strike(&mut self, fault: impl FnOnce(&mut Self, usize) -> Fault) -> Result<()> {
        let victim = self.victim()?;
        let (fault, delay) = (fault(self, victim), DELAY_MAX.mul_f64(self.dice.random()));
        self.nemesis.strike(fault, delay)
    }

    pub(super) fn end_member(&mut self, signal: &'static str) -> Result<()> {
        self.strike(|_, victim| Fault::End(victim, signal))
    }

    pub(super) fn pause_member(&mut self) -> Result<()> {
        self.strike(|_, victim| Fault::Pause(victim))
    }

    pub(super) fn fill_disk(&mut self) -> Result<()> {
        self.strike(|_, victim| Fault::FullDisk(victim))
    }

    /// Cuts both links of a member.
    pub(super) fn isolate(&mut self) -> Result<()> {
        self.strike(|world, victim| match world.site.members.len() {
            1 => Fault::End(victim, "KILL"),
            members => Fault::Cut(
                victim,
                (0..members).filter(|other| *other != victim).collect(),
            ),
        })
    }

    /// Cuts the link between the leader of the cluster and the leader of another graph, which then does not hear at once of a revocation
    /// or a denial that follows.
    pub(super) fn cut_link(&mut self) -> Result<()> {
        if self.site.members.len() == 1 {
            return self.end_member("KILL");
        }
        self.settle()?;
        let leader = self.read("system", LEADER)?.integer().rem_euclid(3) as usize;
        let any = (APART, (leader + self.dice.random_range(1..3)) % 3);
        let (at, other) = self.await_delegation(leader)?.unwrap_or(any);
        let cut = |world: &mut Self| {
            world
                .nemesis
                .strike(Fault::Cut(other, vec![leader]), Duration::ZERO)?;
            thread::sleep(PAUSE);
            Ok(Some(leader))
        };
        match self.dice.random() {
            true => self.revoke(at, cut),
            false => {
                let note = self.add_note(at)?;
                let member = cut(self)?;
                self.deny(note, member)
            }
        }
    }

    /// Waits some time until another member than the leader of the cluster leads a graph of the tenant `main`. Returns the place of that
    /// graph, and the member.
    fn await_delegation(&mut self, leader: usize) -> Result<Option<(usize, usize)>> {
        let (begun, dice, mut found) = (Instant::now(), self.dice.clone(), None);
        while self.site.is_spread && found.is_none() && begun.elapsed() < DELEGATION_TIME {
            thread::sleep(2 * PAUSE);
            for at in [SHOP, APART] {
                let name = &self.graphs[at].own_name;
                let text = format!(
                    "CALL cluster.graphs() YIELD graph, leader WHERE graph = '{name}' RETURN leader - 1"
                );
                let member = usize::try_from(self.read("system", &text)?.integer()).ok();
                found = member
                    .filter(|it| *it != leader)
                    .map(|it| (at, it))
                    .or(found);
            }
        }
        self.dice = dice;
        Ok(found)
    }

    /// Takes the object stores from one member, or from all.
    pub(super) fn lose_store(&mut self) -> Result<()> {
        self.strike(|world, victim| match world.dice.random_bool(0.7) {
            true => Fault::LostStore(vec![victim]),
            false => Fault::LostStore((0..world.site.members.len()).collect()),
        })
    }

    pub(super) fn change_leader(&mut self) -> Result<()> {
        if self.site.members.len() == 1 {
            return self.end_member("KILL");
        }
        self.settle()?;
        let next = (self.read("system", LEADER)?.integer() + self.dice.random_range(1..3)) % 3;
        self.nemesis.weather.disturb(Duration::ZERO);
        self.command(&["cluster", "transfer-leader", &(next + 1).to_string()])
            .map(drop)
    }

    pub(super) fn pass_days(&mut self) -> Result<()> {
        let days = self.dice.random_range(1..25);
        self.pass_time(days * 86_400)?;
        // The horizons move once a minute, and when a retention is set.
        self.set("CALL graph.retain('apart', null)").map(drop)
    }

    /// Sets all clocks ahead, and waits until the members go by them. A member trusts the jump only if another one confirms it.
    pub(super) fn pass_time(&mut self, seconds: i64) -> Result<()> {
        self.settle()?;
        self.nemesis.weather.disturb(Duration::ZERO);
        self.site.pass(seconds)?;
        let has_jumped = format!(
            "RETURN datetime().epochSeconds >= {}",
            self.site.now() / 1_000_000 - 1
        );
        for place in 0..self.site.members.len() {
            let request = self.request("admin", Mode::Read, "system", &has_jumped);
            self.await_that(
                Invariant::Availability,
                "the members follow their clocks",
                |world| {
                    Ok(*world.must_at(Some(place), &request)?.value()
                        == retrograph_bolt::Value::Bool(true))
                },
            )?;
        }
        Ok(())
    }
}
