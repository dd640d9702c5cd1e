//! The integration tests of `retrograph-testing`, linked as one program.

mod layout;
mod process;
