//! What has to hold, whatever the steps and the faults are.

use std::fmt;

/// A promise of the product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Invariant {
    Durability,
    Restore,
    Past,
    Secrecy,
    Revocation,
    Availability,
    Retry,
    Hold,
    Budget,
    Receipt,
    Audit,
    Command,
    Survival,
}

impl Invariant {
    const fn promise(self) -> &'static str {
        match self {
            Self::Durability => "A graph has every acknowledged commit once, and no refused one",
            Self::Restore => "A restore has every commit up to the instant that it reports",
            Self::Past => "The past never changes, except by erasure and retention",
            Self::Secrecy => {
                "Nobody reads a canary that is hidden from them, erased, or of another tenant"
            }
            Self::Revocation => "Nothing commits under a right that was revoked",
            Self::Availability => "A connected majority takes writes within ten seconds",
            Self::Retry => {
                "A request fails only for a cause, and an error of a passing cause is one that drivers retry"
            }
            Self::Hold => "What is held stays",
            Self::Budget => "Spent budget returns only by renewal or approval",
            Self::Receipt => "Every receipt verifies, and none replays as `differs`",
            Self::Audit => "The audit of a past period never changes",
            Self::Command => "A command that succeeds has done its job",
            Self::Survival => "No member panics or ends by itself",
        }
    }

    /// The error for a case in which it does not hold.
    pub(super) fn broken(self, detail: String) -> anyhow::Error {
        Broken {
            invariant: self,
            detail,
        }
        .into()
    }
}

/// An invariant does not hold.
#[derive(Debug)]
pub(super) struct Broken {
    pub invariant: Invariant,
    detail: String,
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}. But {}", self.invariant.promise(), self.detail)
    }
}

impl std::error::Error for Broken {}

/// Returns [`Broken`] unless a condition holds.
macro_rules! require {
    ($invariant:expr, $condition:expr, $($detail:tt)+) => {
        if !$condition {
            return Err($invariant.broken(format!($($detail)+)));
        }
    };
}

pub(super) use require;
