//! The integration tests of `retrograph-text`, linked as one program.

mod definition;
mod held;
