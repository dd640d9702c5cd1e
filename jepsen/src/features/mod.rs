//! All features at once, under faults.
//!
//! A seed gives a [`Script`], whose steps run one after the other against the real program, by its public interfaces only. Each
//! step repeats its requests as a driver would until they succeed, so the [model](model) is exact. Beside the steps, one
//! [writer](ticker) for each graph commits all the time, and a [fault](nemesis) lasts across several steps.
//!
//! A feature joins by a variant of [`script::Operation`], and a method of [`world::World`] that performs and judges it.

mod client;
mod invariant;
mod model;
mod nemesis;
mod operations;
mod relay;
mod script;
mod site;
mod ticker;
mod world;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use retrograph_testing::skip;

use self::invariant::Broken;
pub use self::script::Script;
use self::world::World;
use crate::cluster::preload;

/// How scripts are run.
#[derive(Clone, Debug)]
pub struct Trial {
    /// The program `retrograph`.
    pub program: PathBuf,
    /// For how long the script of a failure is shrunk.
    pub shrinking: Duration,
    /// Whether each request is printed.
    pub is_verbose: bool,
}

/// A run in which an invariant did not hold.
struct Failed {
    broken: Broken,
    /// The steps that had begun.
    script: Script,
    /// The folder with the trace, and with the logs and the data of the members.
    folder: tempfile::TempDir,
}

#[allow(clippy::print_stdout, reason = "the report of a command")]
impl Trial {
    /// Runs some scripts, each with its name, and prints how they went. Returns whether all have passed.
    ///
    /// # Errors
    /// The members cannot be started.
    pub fn run(&self, scripts: &[(String, Script)]) -> Result<bool> {
        if let Some(obstacle) = preload::obstacle() {
            skip::note("features", &obstacle, "Install a C compiler.")?;
            return Ok(true);
        }
        let mut failures = 0;
        for (name, script) in scripts {
            let begun = Instant::now();
            let failed = match self.attempt(script)? {
                Err(failed) => failed,
                Ok(outage) => {
                    let (steps, members, seconds) = (
                        script.steps.len(),
                        script.members,
                        begun.elapsed().as_secs(),
                    );
                    println!(
                        "{name}: held in {seconds} s (steps: {steps}, members: {members}, longest outage: {outage:.1?})"
                    );
                    continue;
                }
            };
            failures += 1;
            let Failed {
                broken,
                script,
                folder,
            } = failed;
            println!("{name}: FAILED at step {}\n{broken}", script.steps.len());
            let folder = folder.keep();
            println!(
                "The trace, the logs and the data are in {}.",
                folder.display()
            );
            let (short, file) = (self.shrink(script, &broken)?, folder.join("script.txt"));
            std::fs::write(&file, short.to_string())?;
            println!(
                "Run `retrograph-jepsen features --script {}`, which is:\n{short}",
                file.display()
            );
        }
        println!("{} passed, {failures} failed", scripts.len() - failures);
        Ok(failures == 0)
    }

    /// Runs a script once. If all invariants hold, returns the longest time for which a graph took no write.
    fn attempt(&self, script: &Script) -> Result<Result<Duration, Failed>> {
        let folder = tempfile::Builder::new()
            .prefix("retrograph-features-")
            .tempdir()?;
        let mut begun = 0;
        let outcome = World::start(self, folder.path(), script).and_then(|mut world| {
            for step in &script.steps {
                begun += 1;
                world.take(*step)?;
            }
            world
                .finish()
                .map(|()| world.nemesis.weather.longest_outage())
        });
        let script = Script {
            steps: script.steps[..begun].to_vec(),
            ..*script
        };
        match outcome.map_err(anyhow::Error::downcast) {
            Ok(outage) => Ok(Ok(outage)),
            Err(Ok(broken)) => Ok(Err(Failed {
                broken,
                script,
                folder,
            })),
            Err(Err(error)) => Err(error.context(format!(
                "step {begun} cannot be taken; see {}",
                folder.keep().display()
            ))),
        }
    }

    /// The shortest script that is found in the time for that, and that breaks the same invariant.
    fn shrink(&self, script: Script, broken: &Broken) -> Result<Script> {
        let end = Instant::now() + self.shrinking;
        script.shrunk(
            || Instant::now() < end,
            |shorter| {
                let failed = self
                    .attempt(shorter)?
                    .err()
                    .filter(|it| it.broken.invariant == broken.invariant);
                Ok(failed.map(|failed| failed.script))
            },
        )
    }
}
