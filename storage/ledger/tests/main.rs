//! The integration tests of `retrograph-ledger`, linked as one program.

mod known_answers;
mod model;
