//! Legal holds, erasure, the backup of the keyring, and escrow.
//!
//! [`Feature`] gives a database the procedures `hold.*`, `erasure.*`, `keyring.*`, `graph.seal` and `graph.retainTexts`. Where users log in, it
//! adds `hold.release` and `escrow.*`. A server also runs a task, which finishes whatever had to wait.
//!
//! All state is in the graph `system`, so it survives a failover. Holds, erasures and dropped graphs are ordered by its
//! serializable transactions. `docs/internals/custody.md` describes the design.

mod custody;
mod elements;
mod erasure;
mod escrow;
mod holds;
mod keyring;
mod procedure;
mod seal;
mod texts;
mod two_persons;
mod upkeep;

pub use custody::{Custody, Feature, OpenStore};
pub use erasure::RECORD_TITLE;
pub use escrow::{DEPOSIT_BYTES_MAX, deposit_activity};

/// The role whose users approve the release of a hold or of a deposit.
const OMBUDSPERSON: &str = "ombudsperson";
