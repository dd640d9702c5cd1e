//! Blocking access to object stores: `s3://`, `az://`, `gs://` and `file://`.
//!
//! Objects are written once and never replaced, because that is all that every store supports. Requests that fail are
//! repeated for a bounded time. The crate keeps `object_store` and its HTTP client away from the engine and the store.

mod connect;
mod credentials;
mod error;
mod store;

pub use connect::directory_of;
pub use credentials::Credentials;
pub use error::ObjectError;
pub use store::{Listed, Object, Objects};
