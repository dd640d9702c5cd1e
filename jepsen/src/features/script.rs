//! Scripts: what a seed does, as text, and how the script of a failure becomes short.
//!
//! ```text
//! members 3
//! spread 1
//! staged 1
//! cut-link 2841
//! revoke 977
//! ```
//!
//! A step is an operation and a number, from which the step draws its graph, its members, its interfaces and its values. A step
//! makes what it needs, such as a copy to drop, so any selection of steps is a script too.

use std::fmt;
use std::str::FromStr;

use anyhow::{Context as _, Result, anyhow, ensure};
use clap::ValueEnum;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

/// What a step does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Operation {
    Write,
    WriteValidTime,
    AddPerson,
    AddSecret,
    Import,
    Feed,
    Schema,
    View,
    Refactor,
    Undo,
    ReadPast,
    Fork,
    Alias,
    Release,
    Backup,
    RestoreGraph,
    RestoreAll,
    Drop,
    Compare,
    Retain,
    MoveCold,
    Hold,
    Erase,
    Deny,
    Probe,
    Revoke,
    Users,
    Tenants,
    Private,
    Psi,
    Receipt,
    Replay,
    Audit,
    PassDays,
    Kill,
    Restart,
    Pause,
    ChangeLeader,
    Isolate,
    CutLink,
    FillDisk,
    LoseStore,
}

impl Operation {
    /// How often a seed has it.
    const fn times(self) -> usize {
        match self {
            Self::Write | Self::ReadPast => 5,
            Self::WriteValidTime | Self::Deny | Self::Receipt | Self::PassDays => 3,
            Self::Schema
            | Self::MoveCold
            | Self::Erase
            | Self::Probe
            | Self::Refactor
            | Self::Hold
            | Self::Private
            | Self::Audit => 2,
            _ => 1,
        }
    }

    /// Whether it waits for the end of the fault before it.
    const fn is_fault(self) -> bool {
        self as u8 >= Self::Kill as u8
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub operation: Operation,
    pub number: u16,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.operation.to_possible_value().ok_or(fmt::Error)?;
        write!(f, "{} {}", name.get_name(), self.number)
    }
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    pub(super) members: usize,
    /// Whether the members spread the leaders of graphs.
    pub(super) is_spread: bool,
    /// Whether the members stage every transaction.
    pub(super) is_staged: bool,
    pub(super) steps: Vec<Step>,
}

impl Script {
    /// The script of a seed, which has every operation. Seeds take turns: one server, a cluster with spread leaders, and a cluster
    /// with one leader. Even seeds stage every transaction.
    #[must_use]
    pub fn of_seed(seed: u64) -> Self {
        let mut dice = ChaCha8Rng::seed_from_u64(seed);
        let all = Operation::value_variants().iter();
        let mut all = Vec::from_iter(all.flat_map(|it| std::iter::repeat_n(*it, it.times())));
        all.shuffle(&mut dice);
        // The faults are spread evenly, so that few of them wait.
        let (mut faults, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|it| it.is_fault());
        // A cut link needs a delegated graph. After other faults it may take a minute until there is one again.
        faults.sort_by_key(|fault| *fault != Operation::CutLink);
        let stretches = others.chunks(others.len().div_ceil(faults.len() + 1));
        let mut faults = faults.into_iter();
        let all = Vec::from_iter(
            stretches.flat_map(|stretch| stretch.iter().copied().chain(faults.next())),
        );
        Self {
            members: if seed.is_multiple_of(3) { 1 } else { 3 },
            is_spread: seed % 3 == 1,
            is_staged: seed.is_multiple_of(2),
            steps: all
                .into_iter()
                .chain(faults)
                .map(|operation| Step {
                    operation,
                    number: dice.random(),
                })
                .collect(),
        }
    }

    /// Leaves out ever smaller stretches of steps, as long as `go_on` says so. `fails` runs a script, and returns the steps that
    /// it took if it fails as this one does.
    pub(super) fn shrunk(
        mut self,
        go_on: impl Fn() -> bool,
        fails: impl Fn(&Self) -> Result<Option<Self>>,
    ) -> Result<Self> {
        let mut length = self.steps.len().saturating_sub(1);
        while length > 0 && go_on() {
            let mut start = 0;
            while start + 1 < self.steps.len() && go_on() {
                let mut shorter = self.clone();
                // The last step has shown the failure.
                shorter
                    .steps
                    .drain(start..(start + length).min(self.steps.len() - 1));
                match fails(&shorter)? {
                    Some(failed) => self = failed,
                    None => start += length,
                }
            }
            length = length.min(self.steps.len()).div_ceil(2).min(length - 1);
        }
        Ok(self)
    }
}

impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "members {}", self.members)?;
        if self.is_spread {
            writeln!(f, "spread 1")?;
        }
        if self.is_staged {
            writeln!(f, "staged 1")?;
        }
        self.steps.iter().try_for_each(|step| writeln!(f, "{step}"))
    }
}

impl FromStr for Script {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let mut script = Self {
            members: 3,
            is_spread: false,
            is_staged: false,
            steps: Vec::new(),
        };
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let parts = line
                .split_once(' ')
                .and_then(|(name, number)| Some((name, number.trim().parse().ok()?)));
            match parts
                .with_context(|| format!("`{line}` is not a name and a number up to 65535"))?
            {
                ("members", count) => script.members = usize::from(count),
                ("spread", number) => script.is_spread = number > 0,
                ("staged", number) => script.is_staged = number > 0,
                (name, number) => {
                    let operation = Operation::from_str(name, false)
                        .map_err(|_| anyhow!("there is no operation `{name}`"))?;
                    script.steps.push(Step { operation, number });
                }
            }
        }
        ensure!(
            matches!(script.members, 1 | 3),
            "a script runs on 1 or 3 members"
        );
        Ok(script)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_has_every_operation_and_survives_its_text() {
        for seed in 0..20 {
            let script = Script::of_seed(seed);
            let has =
                |wanted: &Operation| script.steps.iter().any(|step| step.operation == *wanted);
            assert!(Operation::value_variants().iter().all(has));
            assert_eq!(script.to_string().parse::<Script>().unwrap(), script);
        }
        assert!("members 2".parse::<Script>().is_err() && "fly 1".parse::<Script>().is_err());
    }

    #[test]
    fn a_failure_is_shrunk_to_the_steps_that_it_needs() {
        let script = Script::of_seed(1);
        let needed = [7, 40, 41, 60].map(|at| script.steps[at]);
        let fails = |script: &Script| {
            let last = script.steps.iter().position(|step| *step == needed[3]);
            let failed = last.filter(|_| needed.iter().all(|step| script.steps.contains(step)));
            Ok(failed.map(|last| Script {
                steps: script.steps[..=last].to_vec(),
                ..*script
            }))
        };
        let failed = fails(&script).unwrap().unwrap();
        assert_eq!(failed.shrunk(|| true, fails).unwrap().steps, needed);
    }
}
