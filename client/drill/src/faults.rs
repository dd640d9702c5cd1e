//! The faults, and what the runbook says about each.

use std::str::FromStr;

/// Something that goes wrong for a while.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The leader is killed, and started again.
    Leader,
    /// A follower is killed, and started again.
    Follower,
    /// The leader and a follower are killed, and started again.
    Majority,
    /// The leader's process is stopped, and continued.
    Pause,
    /// What members send each other is delayed at random.
    Jitter,
    /// The load is ten times as high.
    Spike,
    /// One tenant sends far more heavy queries than the members can run.
    Skew,
    /// A privacy budget is used up, and an appeal is approved.
    Quota,
}

impl Fault {
    /// All faults.
    pub const ALL: [Self; 8] = [
        Self::Leader,
        Self::Follower,
        Self::Majority,
        Self::Pause,
        Self::Jitter,
        Self::Spike,
        Self::Skew,
        Self::Quota,
    ];

    /// Its name on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Majority => "majority",
            Self::Pause => "pause",
            Self::Jitter => "jitter",
            Self::Spike => "spike",
            Self::Skew => "skew",
            Self::Quota => "quota",
        }
    }

    /// The heading of the runbook's section about it.
    pub(crate) const fn runbook(self) -> &'static str {
        match self {
            Self::Leader | Self::Follower | Self::Pause => "RetrographDown",
            Self::Majority => "RetrographNoLeader",
            Self::Jitter | Self::Spike => "Requests are slow",
            Self::Skew => "RetrographQueriesRejected",
            Self::Quota => "RetrographPrivacyBudget",
        }
    }
}

impl FromStr for Fault {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|fault| fault.name() == name);
        found.ok_or_else(|| format!("the faults are: {}", Self::ALL.map(Self::name).join(", ")))
    }
}
