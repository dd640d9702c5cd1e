//! Jobs that make no commits: exports, long queries, verifications and builds of indexes. Each states its steps in the ledger
//! of its graph, and goes on from the last one after a kill or at another leader.

mod builds;
mod manifest;
mod procedures;
mod progress;
mod step;
mod verification;

pub(crate) use builds::record_builds;
pub(super) use procedures::procedures;
pub use progress::JobProgress;
pub use step::{JobKind, JobState, JobStep};
