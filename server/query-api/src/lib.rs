//! The JSON formats of Neo4j's HTTP Query API.
//!
//! The API carries the same information as Bolt, so this crate translates between the two. It opens no socket and
//! runs no query.
//!
//! ```text
//!   request body ──▶ QueryRequest ──▶ RUN or BEGIN
//!   response body ◀── ResponseWriter ◀── SUCCESS, RECORD, FAILURE
//! ```
//!
//! `docs/reference/query-api.md` specifies the formats.

mod json;
mod media;
mod request;
mod response;
mod scalar;
mod summary;
mod typed;
mod values;

pub use media::{Format, MediaType};
pub use request::QueryRequest;
pub use response::{OpenTransaction, ResponseWriter, status_of};
