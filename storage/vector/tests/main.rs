//! The integration tests of `retrograph-vector`, linked as one program.

mod recall;
