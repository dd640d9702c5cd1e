//! What happens to members, and how it ends.

use anyhow::Result;
use clap::ValueEnum;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;

use super::members::Members;
use super::network::{self, Host, Network};

/// By how many seconds clocks jump.
const CLOCK_JUMP: i64 = 20;

/// What happens to one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Fault {
    /// It is killed and started again.
    Kill,
    /// It stops for a while and goes on, not knowing of it.
    Pause,
    /// It and the others do not hear each other.
    Partition,
    /// The others do not hear it, while it hears them.
    Mute,
    /// It does not hear the others, while they hear it.
    Deaf,
    /// One in ten packets between it and the others is lost.
    Loss,
    /// What it sends goes through a narrow line, and is late.
    Late,
    /// Its clock goes twenty seconds ahead, and back.
    Ahead,
    /// Its clock goes twenty seconds back, and ahead again.
    Behind,
    /// It loses power, and with it all that was not synced.
    PowerCut,
    /// All members lose power at once.
    Blackout,
    /// Its disk has no more room; once there is some, it is started again.
    FullDisk,
    /// Its syncs fail; once they work, it is started again.
    FailingSync,
    /// It is killed, and started again when the leader can only send it an image of the graph.
    Image,
    /// It is killed and leaves the cluster, and a new member joins in its place.
    Replace,
    /// The graph is moved away from it, and back.
    Move,
}

impl Fault {
    /// Whether each member needs a file system of its own for it.
    pub(crate) const fn needs_disk(self) -> bool {
        matches!(self, Self::PowerCut | Self::Blackout | Self::FullDisk)
    }

    /// Whether each member needs a clock and syncs of its own for it.
    pub(crate) const fn needs_preload(self) -> bool {
        matches!(self, Self::Ahead | Self::Behind | Self::FailingSync)
    }

    /// Whether it needs a line whose width can be set.
    pub(crate) const fn needs_line(self) -> bool {
        matches!(self, Self::Late)
    }

    /// To whom it happens if one member is drawn.
    pub(crate) fn victims(self, drawn: Host, hosts: &[Host]) -> Vec<Host> {
        match self {
            Self::Blackout => hosts.to_vec(),
            _ => vec![drawn],
        }
    }

    pub(crate) fn strike(
        self,
        victim: Host,
        members: &mut Members,
        network: &Network,
    ) -> Result<()> {
        let mut others = network.hosts.iter().filter(|host| **host != victim);
        match self {
            Self::Kill | Self::Image => members.kill(victim),
            Self::FailingSync => members.member(victim)?.preload()?.set_syncs_failing(true),
            Self::Pause => members.pause(victim),
            Self::Partition => others.try_for_each(|&other| {
                network.cut(victim, other)?;
                network.cut(other, victim)
            }),
            Self::Mute => others.try_for_each(|&to| network.cut(victim, to)),
            Self::Deaf => others.try_for_each(|&from| network.cut(from, victim)),
            Self::Loss => others.try_for_each(|&other| {
                network.lose_some(victim, other)?;
                network.lose_some(other, victim)
            }),
            Self::Late => network::narrow(victim),
            Self::Ahead => members.member(victim)?.preload()?.set_clock(CLOCK_JUMP),
            Self::Behind => members.member(victim)?.preload()?.set_clock(-CLOCK_JUMP),
            Self::PowerCut | Self::Blackout => {
                // It must not say anything after the last moment of the disk.
                members.pause(victim)?;
                members.member(victim)?.disk()?.cut_power()?;
                members.kill(victim)
            }
            Self::FullDisk => members.member(victim)?.disk()?.fill(),
            Self::Replace => {
                members.kill(victim)?;
                members.remove(victim)
            }
            Self::Move => members.move_graph(Some(victim)),
        }
    }

    pub(crate) fn end(self, victim: Host, members: &mut Members, network: &Network) -> Result<()> {
        match self {
            Self::Kill | Self::Pause => members.resume(victim),
            Self::Partition | Self::Mute | Self::Deaf | Self::Loss => network.heal(),
            Self::Late => network::widen(victim),
            Self::Ahead | Self::Behind => members.member(victim)?.preload()?.set_clock(0),
            Self::PowerCut | Self::Blackout => {
                members.member(victim)?.disk()?.remount_after_power_cut()?;
                members.resume(victim)
            }
            Self::FullDisk => {
                members.member(victim)?.disk()?.empty()?;
                members.kill(victim)?;
                members.resume(victim)
            }
            Self::FailingSync => {
                members.await_stop(victim)?;
                members
                    .member(victim)?
                    .preload()?
                    .set_syncs_failing(false)?;
                members.kill(victim)?;
                members.resume(victim)
            }
            Self::Image => members.resume_by_image(victim),
            Self::Replace => members.join(victim),
            Self::Move => members.move_graph(None),
        }
    }
}

/// Chooses whom it happens to: the leader half of the time.
pub(crate) fn victim(random: &mut ChaCha8Rng, leader: Option<Host>, hosts: &[Host]) -> Host {
    let is_leader = random.random_bool(0.5);
    let any = hosts[random.random_range(0..hosts.len())];
    match leader {
        Some(leader) if is_leader => leader,
        _ => any,
    }
}
