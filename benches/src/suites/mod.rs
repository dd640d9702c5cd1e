//! Suites that time each query against a plainer one that does the same work.

pub mod backups;
pub mod changing;
pub mod clauses;
pub mod cold;
pub mod explorers;
pub mod hierarchies;
pub mod history;
pub mod kinds;
pub mod lengths;
pub mod personal;
pub mod policies;
pub mod repeats;
pub mod transfers;
