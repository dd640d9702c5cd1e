//! Access policies in [Cedar](https://www.cedarpolicy.com), compiled into the predicates by which the store filters a graph.
//!
//! ```
//! use retrograph_policy::{Decision, Policy, Request, Standing};
//!
//! let own_cases = Policy::parse("own_cases", r#"
//!     @properties("owner: String")
//!     forbid (principal in Role::"analyst", action, resource)
//!     when { resource.labels.contains("Case") }
//!     unless { resource has owner && resource.owner == principal.name };"#)?;
//! let decide = |request: &Request| Decision::new(request, [&own_cases]);
//!
//! let ana = Request { name: "ana".into(), reading: Standing::Granted, ..Request::default() };
//! assert!(decide(&ana)?.visibility().hides_nothing());
//! let analyst = Request { roles: vec!["analyst".into()], ..ana };
//! assert!(!decide(&analyst)?.visibility().hides_nothing());
//! # Ok::<(), retrograph_policy::PolicyError>(())
//! ```
//!
//! [`Policy::parse`] validates a text strictly. [`Decision::new`] evaluates policies partially, with everything known but
//! the element, and translates what remains. Cedar by itself skips a `forbid` that fails. Here a `forbid` that fails
//! applies, and reading a value of another type than the declared one is a failure.
//!
//! [`Privilege`] writes Neo4j's `GRANT` and `DENY` in Cedar, and [`Grounds`] records a decision for a receipt.

mod decision;
mod declarations;
mod error;
mod grounds;
mod policy;
mod privilege;
mod proof;
mod request;
mod residual;
mod schema;
mod validation;

pub use decision::{Decision, Element, Reason};
pub use error::{PolicyError, Position};
pub use grounds::{Cited, Digest, Grounds, Layer};
pub use policy::{ONLY_FORBID, Policy, TEXT_BYTES_MAX};
pub use privilege::{Condition, Operator, Privilege, PrivilegeAction};
pub use proof::{Search, find_element};
pub use request::{Request, Standing};
pub use schema::Action;
