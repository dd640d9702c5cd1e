//! The integration tests of `retrograph-heads`, linked as one program.

mod model;
mod vectors;
