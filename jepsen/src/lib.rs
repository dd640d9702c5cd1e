//! Crash tests: kill, power cut, full disk and bit rot under imports and commits.
//!
//! The tester and the database are apart: a *worker* process opens the data directory, writes, and
//! says on its standard output what was acknowledged, after it was. The tester makes the fault
//! happen, opens the directory again and checks it against what was said ([`history`]):
//!
//! - every acknowledged commit is there, whole;
//! - no commit is there in part;
//! - what was not acknowledged is there whole or not at all;
//! - an index finds what a scan finds, and a constraint holds or is not there ([`schema`]);
//! - a version answers now what it answered when it was acknowledged.
//!
//! [`soak`] does the same through a server: clients over Bolt, kills, and memory that has to stay flat.
//!
//! [`cluster`] has three members on a network of their own, and clients of all of them, under kills, pauses and cuts.
//!
//! [`features`] runs all features together against a model, under faults that need no root.
//!
//! [`contention`] lets many clients want the same, and counts what comes of it.
//!
//! SIGKILL alone proves little about durability, because the page cache survives it; the power cut on a
//! loop-mounted file system is the test of the fsyncs. It needs root, loop devices and `xfs_io`, and is
//! reported as [skipped](retrograph_testing::skip) elsewhere.

pub mod cluster;
pub mod contention;
pub mod fault;
pub mod features;
pub mod graphs;
pub mod history;
pub mod import;
pub mod room;
pub mod scenario;
pub mod schema;
pub mod soak;
pub mod violation;
pub mod worker;
