//! The integration tests of `retrograph-errors`, linked as one program.

mod page;
