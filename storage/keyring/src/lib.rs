//! The keyring: practically unlimited keys, each of which can be destroyed by itself.
//!
//! All keys are the leaves of one binary tree, in which a secret derives its two children with HKDF. The keyring stores only
//! the roots of the subtrees that are still whole. Destroying a key replaces the root above it by the siblings along the way
//! down, after which nothing that is stored derives the key. This is the secret tree of RFC 9420, section 9.
//!
//! ```text
//!         ●                 ○                    ● is stored
//!       ╱   ╲             ╱   ╲
//!      ○     ○    ──►    ●     ○                 destroying c keeps a, b and d
//!     ╱ ╲   ╱ ╲         ╱ ╲   ╱ ╲
//!    a   b c   d       a   b ✕   ●
//! ```
//!
//! A keyring therefore changes only when keys are destroyed. A copy of it has every key that is first used later, and all
//! members of a cluster reach the same keyring from a list of destroyed keys, which is no secret.
//!
//! The crate does no I/O.

mod encoding;
mod sealing;
mod tree;

pub use encoding::DamagedKeyring;
pub use sealing::WrongKey;
pub use tree::{KeyName, KeyRange, Keyring};
