//! The flags of a tenant, which a server tells to the tenant's applications.

use std::sync::Arc;

/// A flag as it is for one key, such as the id of an application's user.
#[derive(Clone, Debug)]
pub struct FlagState {
    /// The name of the flag.
    pub name: Arc<str>,
    /// Whether the flag is on for the key.
    pub is_on: bool,
    /// Whether the flag is on for some keys and off for others.
    pub is_split: bool,
    /// For how many of a hundred keys the flag is on.
    pub percent: f64,
    /// A number that changes with each setting of the flag.
    pub version: u64,
}
