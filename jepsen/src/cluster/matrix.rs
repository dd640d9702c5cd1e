//! Each fault by itself, and a table of what held.

use std::process::Command;

use anyhow::Result;

use super::{Trial, names};

/// A run for each of the faults of a trial, with all its workloads.
#[derive(Clone, Debug)]
pub struct Matrix(pub Trial);

impl Matrix {
    /// Runs them one after the other, each in a process of its own, and tells the rows of the table, and of each that
    /// fails what it said. Returns whether all held.
    ///
    /// # Errors
    /// If this program cannot be started again.
    pub fn run(&self, tell: &mut dyn FnMut(String)) -> Result<bool> {
        let Self(trial) = self;
        tell(format!("| fault | {} |", names(&trial.workloads)));
        tell("| --- | --- |".to_owned());
        let mut failures = Vec::new();
        for &fault in &trial.faults {
            let alone = Trial {
                faults: vec![fault],
                ..trial.clone()
            };
            let output = Command::new(std::env::current_exe()?)
                .args(alone.arguments())
                .env_remove("SKIPPED_CHECKS")
                .output()?;
            let said =
                String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
            let verdict = match output.status.success() {
                true if said.contains(retrograph_testing::skip::SKIPPED) => "skipped",
                true => "held",
                false => "FAILED",
            };
            tell(format!("| {} | {verdict} |", names(&[fault])));
            if !output.status.success() {
                failures.push(said);
            }
        }
        let all_held = failures.is_empty();
        failures.into_iter().for_each(tell);
        Ok(all_held)
    }
}
