//! Trying policies out without a server: a scratch database with users, and the test files that fill it.

mod sandbox;
mod suite;

pub use sandbox::{Sandbox, in_place};
pub use suite::{Case, Suite, User};
