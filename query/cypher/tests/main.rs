//! The integration tests of `retrograph-cypher`, linked as one program.

mod fuzz;
mod generate;
mod golden;
mod limits;
mod names;
mod round_trip;
mod tck_queries;
