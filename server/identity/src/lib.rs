//! Who may do what.
//!
//! The state is in the `system` graph, changed by ordinary transactions, so it has versions, commits and
//! replication like any other:
//!
//! ```text
//! (:User {id, name, tenant, password, mustChangePassword, suspended})-[:HAS_ROLE]->(:Role {name})
//! (:Role {name})-[:GRANTS]->(:Grant {graph, actions})
//! (:Tenant {name, quotaOf, weight, concurrent, …})-[:HOLDS]->(:Grant {graph, actions})
//! (:Graph {name, tenant, …})
//! (:ApiKey {id, hash, label, expires})-[:OF]->(:User)
//! (:FailedLogin {user, peer, addresses, count, first, last})
//! ```
//!
//! [`Directory`] reads and changes it, [`Authenticator`] says who a client is, and [`decide`] whether they
//! may do something. [`UserAuthorizer`] asks that for statements, and applies the [policies](retrograph_server::StoredPolicy)
//! of their graph.

mod api_key;
mod audit;
mod authenticator;
mod author;
mod authorizer;
mod directory;
mod failures;
mod first_start;
mod password;
pub mod period;
mod permits;
mod principal;
mod procedures;
mod recent_logins;
mod recovery;
mod restrictions;
mod role;
mod secret;
mod snapshot;
mod throttle;
mod token;
mod user_authorizer;

pub use api_key::NewApiKey;
pub use audit::{AuditedChange, AuditedFailure};
pub use authenticator::{Authenticator, Credentials, LoginError};
pub use author::Author;
pub use authorizer::{Context, Decision, Resource, decide};
pub use directory::{
    ApiKeyInfo, Cap, Directory, DirectoryError, Existing, Guard, Record, Records, RoleGrant,
    STALE_USERS, TenantInfo, UserChange, UserChanges, UserInfo, check_attribute, check_name,
    new_policy, privilege_policies, privilege_statement,
};
pub use failures::FailedLogins;
pub use first_start::{
    CREDENTIAL_FILE, FirstStartError, ensure_admin, leave_credential, new_password, read_credential,
};
pub use password::PasswordError;
pub use principal::{Principal, Proof};
pub use procedures::{Arguments, CHANGE_PASSWORD, Call, Entry, ForUsers, Rows, procedures};
pub use recovery::{Reset, reset_password};
pub use role::{Action, Actions, EVERY_GRAPH, Grant, ROLES};
pub use secret::Secret;
pub use snapshot::ATTRIBUTE;
pub use token::{
    Algorithm, IssuerError, IssuerSettings, KeySource, TokenError, read_issuers, web_agent,
    web_agent_through,
};
pub use user_authorizer::{PrivateView, UserAuthorizer, on_standby};

/// The tenant of users and graphs that name none.
pub const DEFAULT_TENANT: &str = "main";
