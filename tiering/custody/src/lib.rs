//! Legal holds, erasure, the backup of the keyring, and escrow.
//!
//! [`Custody::attach`] gives a database the procedures `hold.*`, `erasure.*`, `keyring.*` and `graph.retainTexts`.
//! [`Custody::entries`] adds those that need users who log in: `hold.release` and `escrow.*`. A server also runs a
//! [`Service`], which finishes whatever had to wait.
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
mod service;
mod texts;

pub use custody::{AskMember, Custody, OpenStore};
pub use erasure::RECORD_TITLE;
pub use escrow::{DEPOSIT_BYTES_MAX, deposit_activity};
pub use service::Service;

/// The role whose users approve the release of a hold or of a deposit.
const OMBUDSPERSON: &str = "ombudsperson";
