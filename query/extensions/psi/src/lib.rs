//! Private set intersection (PSI): the protocol of both sides, without I/O.
//!
//! An *asker* learns which of its elements a *responder* has too, or how many. Neither side sends an element.
//!
//! ```text
//! asker                                                  responder
//!   signed Question (root of its blinded points)  ──▶
//!                                                 ◀──    signed Reply (hash of its evaluated set), and that set
//!   blinded points, chunk by chunk                ──▶
//!                                                 ◀──    lookup: evaluated points with a proof
//!                                                 ◀──    count:  all evaluated points at the end, sorted
//! ```
//!
//! [`lookup`] is the VOPRF of RFC 9497, and [`count`] is the Diffie-Hellman protocol for the size of an intersection. The
//! group, the OPRF and its proofs come from the crate `voprf`. `docs/reference/psi.md` states what each mode protects.
//!
//! An element is a [`Selector`], which cannot be printed, and no [`PsiError`] contains one.

mod asker;
mod commitment;
pub mod count;
mod error;
pub mod lookup;
mod planner;
mod selector;
mod set;
#[cfg(test)]
mod tests;

pub use asker::{Asker, Chunk, Match};
pub use commitment::{Mode, Question, Reply, Signed, Statement, is_offer_name};
pub use error::PsiError;
pub use planner::{Planner, PlannerSettings, Queue, Request};
pub use selector::{Rule, Selector};
pub use set::EvaluatedSet;

/// The size of an element of ristretto255.
pub const POINT_BYTES: usize = 32;

/// The most points in one request. Every chunk of a committed set but the last has exactly this many.
pub const CHUNK_POINTS: usize = 512;

/// The most elements in the set of either side.
pub const SET_ELEMENTS_MAX: usize = 5_000_000;

/// The longest selector before normalisation.
pub const SELECTOR_BYTES_MAX: usize = 1_024;

/// The most metadata of one element, as JSON.
pub const METADATA_BYTES_MAX: usize = 4_096;

/// The largest evaluated set.
pub const SET_BYTES_MAX: usize = 1 << 30;

/// A generator for the traits that `voprf` takes, seeded by the system.
fn random() -> rand_chacha_03::ChaCha20Rng {
    rand_chacha_03::rand_core::SeedableRng::from_seed(rand::random())
}

/// The encoded points of a message.
fn split(points: &[u8]) -> Result<&[[u8; POINT_BYTES]], PsiError> {
    match points.as_chunks() {
        (points, []) => Ok(points),
        _ => Err(PsiError::BadPoint),
    }
}
