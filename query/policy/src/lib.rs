//! Access policies in [Cedar](https://www.cedarpolicy.com), compiled into the predicates by which the store filters a graph.
//!
//! ```
//! use retrograph_policy::{AttributeType, Declarations, Policies, Request};
//! use retrograph_graph::visibility::Kind;
//!
//! let mut declarations = Declarations::default();
//! declarations.properties.insert("owner".into(), AttributeType::One(Kind::String));
//! let own_cases = r#"
//!     forbid (principal in Role::"analyst", action, resource)
//!     when { resource.labels.contains("Case") }
//!     unless { resource has owner && resource.owner == principal.name };"#;
//! let policies = Policies::new(declarations, [("own_cases", own_cases)])?;
//!
//! let ana = Request { name: "ana".into(), may_read: true, may_write: true, ..Request::default() };
//! assert!(policies.visibility(&ana)?.is_none());
//! let analyst = Request { roles: vec!["analyst".into()], ..ana };
//! assert!(policies.visibility(&analyst)?.is_some());
//! # Ok::<(), retrograph_policy::PolicyError>(())
//! ```
//!
//! [`Policies::new`] validates the texts strictly. [`Policies::visibility`] evaluates them partially, with everything known
//! but the element, and translates what remains. Cedar by itself skips a `forbid` that fails. Here a `forbid` that fails
//! applies, and reading a value of another type than the declared one is a failure.

mod error;
mod policies;
mod request;
mod residual;
mod schema;
mod validation;

pub use error::{PolicyError, Position};
pub use policies::{Policies, TEXT_BYTES_MAX};
pub use request::Request;
pub use schema::{AttributeType, Declarations};
