//! The integration tests of `retrograph-policy`, linked as one program.

mod agreement;
mod failing_closed;
mod fixture;
mod privileges;
mod refusals;
