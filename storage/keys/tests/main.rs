//! The integration tests of `retrograph-keys`, linked as one program.

mod changed_notes;
mod file_keys;
