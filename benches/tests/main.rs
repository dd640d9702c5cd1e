//! The integration tests of `retrograph-bench`, linked as one program.

mod quick;
