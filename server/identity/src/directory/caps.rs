//! Caps: emergency limits on the request units of a tenant, which end by themselves.

use retrograph_admission::Limits;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

use super::tenants::known_tenant;
use super::{Directory, DirectoryError, Result};
use crate::Author;

/// See the module.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cap {
    /// The most request units in a second.
    pub units_per_second: u64,
    /// When the cap ends.
    pub until: SystemTime,
}

impl Cap {
    /// The limits while the cap holds. The burst stays, because a smaller one would turn earlier use into debt.
    pub(super) fn apply(self, limits: &Limits) -> Limits {
        let own = limits.units_per_second.unwrap_or(u64::MAX);
        Limits {
            units_per_second: Some(own.min(self.units_per_second)),
            units_burst: limits.burst(),
            ..limits.clone()
        }
    }
}

impl Directory {
    /// Replaces or lifts the cap of a tenant.
    ///
    /// # Errors
    /// There is no such tenant, or it uses the quota of another.
    pub fn cap_tenant(&self, actor: impl Into<Author>, name: &str, cap: Option<Cap>) -> Result<()> {
        let _changing = self.changing.lock();
        let snapshot = self.snapshot()?;
        known_tenant(&snapshot, name)?;
        if let (Some(owner), Some(_)) = (snapshot.quota_of(name), cap) {
            return Err(DirectoryError::CapWithoutQuota {
                tenant: name.into(),
                owner: owner.clone(),
            });
        }
        let (activity, units, until) = match cap {
            None => (
                format!("lift the cap of tenant `{name}`"),
                Value::Null,
                Value::Null,
            ),
            Some(Cap {
                units_per_second,
                until,
            }) => (
                format!("cap tenant `{name}` at {units_per_second} units a second"),
                Value::Int(i64::try_from(units_per_second).unwrap_or(i64::MAX)),
                Value::Int(until.0),
            ),
        };
        let text = "MERGE (t:Tenant {name: $name}) SET t.capUnits = $units, t.capUntil = $until";
        self.change(
            actor,
            &activity,
            text,
            [("name", name.into()), ("units", units), ("until", until)],
        )
    }
}
