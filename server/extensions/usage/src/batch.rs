//! The rows of the usage record. Instants are microseconds since 1970.

use serde::{Deserialize, Serialize};

use crate::{Figures, HOUR};

/// The member and the run of the figures that `system` gives, and that whichever member leads writes.
pub const CLUSTER: (u64, i64) = (0, 0);

/// What one member writes at one time.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Batch {
    /// The time that it has counted.
    pub runs: Vec<RunHour>,
    /// The figures that have changed.
    pub tenants: Vec<TenantHour>,
}

/// The part of an hour that one run of a member has counted.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RunHour {
    /// The start of the hour.
    pub hour: i64,
    /// The member. A server without a cluster is member 1.
    pub member: u64,
    /// When the process started.
    pub run: i64,
    /// Up to when it has counted.
    pub until: i64,
    /// Whether the process has stopped in good order.
    pub has_ended: bool,
    /// The member at that time.
    pub host: Host,
}

/// The state of a member.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Host {
    /// The version of its program.
    pub version: String,
    /// The bytes that are free on the disk of its data directory.
    pub disk_free: u64,
    /// The size of that disk; 0 if it is not known.
    pub disk_size: u64,
    /// When the certificate ends that it shows to clients.
    pub certificate_ends: Option<i64>,
}

/// What a tenant has used in an hour, at one run of a member.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct TenantHour {
    /// The start of the hour.
    pub hour: i64,
    /// The member.
    pub member: u64,
    /// When its process started.
    pub run: i64,
    /// The tenant.
    pub tenant: String,
    /// When the figures were taken. Later figures replace earlier ones.
    pub until: i64,
    /// The totals since the start of the hour.
    pub figures: Figures,
}

impl RunHour {
    /// From when it has counted.
    #[must_use]
    pub fn since(&self) -> i64 {
        self.hour.max(self.run)
    }

    /// Whether the run will write nothing more about the hour.
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        self.has_ended || self.until >= self.hour + HOUR
    }

    pub(crate) fn key(&self) -> String {
        format!("{}/{}/{}", self.hour, self.member, self.run)
    }
}

impl TenantHour {
    /// What no other row has.
    #[must_use]
    pub fn key(&self) -> String {
        format!("{}/{}/{}/{}", self.hour, self.member, self.run, self.tenant)
    }
}
