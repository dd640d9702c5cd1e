//! Questions and citations on a database in this process.

#![allow(clippy::unwrap_used, clippy::panic)]

mod citations;
mod definitions;
mod questions;
mod support;
