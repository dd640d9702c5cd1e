//! Shows the progress of indexes while a command waits for them.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use retrograph_daemon::index_builds::{BuildError, Watcher};

use crate::failure::Failure;
use crate::interrupt::interruptible;
use crate::progress::Progress;
use crate::terminal;

/// Has `wait` wait for indexes. Ctrl-C leaves the rest to the next process that opens the database.
pub fn with_progress(
    wait: impl FnOnce(&mut Watcher<'_>) -> Result<(), BuildError>,
) -> Result<(), Failure> {
    let is_stopped = Arc::new(AtomicBool::new(false));
    let stop = is_stopped.clone();
    let _interruptible = interruptible(move || stop.store(true, Ordering::Relaxed));
    let (mut progress, mut left): (Option<Progress>, _) = (None, Vec::new());
    let waited = wait(&mut |builds| {
        if is_stopped.load(Ordering::Relaxed) {
            left.extend(builds.iter().map(|index| (index.name.clone(), index.done)));
            return ControlFlow::Break(());
        }
        let done: f64 = builds.iter().map(|index| index.done).sum();
        let permille = (done / builds.len() as f64 * 1_000.0) as u64;
        let names: Vec<&str> = builds.iter().map(|index| &*index.name).collect();
        progress
            .get_or_insert_with(|| Progress::new("building"))
            .set(permille, 1_000, || names.join(", "));
        ControlFlow::Continue(())
    });
    if let Some(progress) = progress {
        progress.finish();
    }
    for (name, done) in left {
        terminal::remark(&format!(
            "index {name} is built to {:.0} %; the rest follows while the database is open the next time",
            done * 100.0
        ));
    }
    waited.map_err(|error| Failure::new(error.to_string()))
}
