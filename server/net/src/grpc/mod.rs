//! gRPC: the services of `retrograph.v1`, with health and reflection.
//!
//! ```text
//!   socket ⇄ HTTP/2 (hyper) ─▶ who calls? ─▶ service (tonic) ─▶ worker (blocking thread) ── engine
//!                                                 ◀── bounded stream of messages ──
//! ```
//!
//! Every call says in its header `authorization` whom it acts for; a connection remembers whom it recognised
//! for a while. Work is done on blocking threads, of which each call takes one while it runs and none while
//! it only waits for something to happen. Answers that may be long are streams: the engine pushes rows into
//! a short queue and waits while it is full, so a client that does not read costs a few messages. Dropping
//! a call cancels what it does.

mod api;
pub(crate) mod caller;
mod declarations;
mod elements;
pub mod extension;
mod feed_scheduler;
mod forwarded_answer;
mod import_source;
mod internal_queries;
mod limits;
mod manifests;
mod methods;
mod opaque;
mod page;
mod relay;
mod responses;
pub(crate) mod running;
mod service;
mod services;
mod status;
mod telemetry;
mod transaction_options;
mod values;

pub use service::Options;
pub(crate) use service::Service;
