//! An offer as it is stored.

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::{Record, Records};
use retrograph_psi::Rule;

use crate::refused;

const HOUR: i64 = 3_600_000_000;

/// The record of an offer.
#[derive(Clone)]
pub(crate) struct Offer(pub(crate) Record);

impl Offer {
    pub(crate) fn all(records: &Records<'_>) -> Result<Vec<Self>, QueryError> {
        let found = records.run(
            "MATCH (o:PsiOffer) RETURN properties(o) ORDER BY o.name",
            [],
        )?;
        Ok(found.into_iter().map(Self).collect())
    }

    pub(crate) fn find(records: &Records<'_>, name: &str) -> Result<Option<Self>, QueryError> {
        let text = "MATCH (o:PsiOffer {name: $name}) RETURN properties(o)";
        Ok(records.run(text, [("name", name.into())])?.pop().map(Self))
    }

    /// An offer that passes a test. To everybody else it does not exist.
    pub(crate) fn visible(
        records: &Records<'_>,
        name: &str,
        may_see: impl Fn(&Self) -> bool,
    ) -> Result<Self, QueryError> {
        let missing = || {
            refused(format!(
                "there is no offer `{name:.63}` for you; `retrograph psi offers` lists yours"
            ))
        };
        Self::find(records, name)?
            .filter(may_see)
            .ok_or_else(missing)
    }

    pub(crate) fn name(&self) -> Arc<str> {
        self.0.text("name")
    }

    pub(crate) fn partner(&self) -> Arc<str> {
        self.0.text("partner")
    }

    /// It changes whenever the offer is made again.
    pub(crate) fn revision(&self) -> Arc<str> {
        self.0.text("revision")
    }

    pub(crate) fn parameter(&self) -> (&'static str, Value) {
        ("name", self.0.value("name"))
    }

    pub(crate) fn rule(&self) -> Result<Rule, QueryError> {
        Rule::from_name(&self.0.text("normalize")).ok_or_else(|| self.unreadable())
    }

    /// The seed of all its keys.
    pub(crate) fn secret(&self) -> Result<[u8; 32], QueryError> {
        let secret = self
            .0
            .bytes("secret")
            .and_then(|bytes| bytes[..].try_into().ok());
        secret.ok_or_else(|| self.unreadable())
    }

    fn key_lifetime(&self) -> i64 {
        self.0.count("keyHours").max(1).cast_signed() * HOUR
    }

    /// The number of the key for lookups that start at an instant.
    pub(crate) fn epoch(&self, started: SystemTime) -> i64 {
        started.0.div_euclid(self.key_lifetime())
    }

    /// Until when a run may go on. So no key is used for more than twice its lifetime.
    pub(crate) fn deadline(&self, started: SystemTime) -> SystemTime {
        SystemTime(started.0 + self.key_lifetime())
    }

    fn unreadable(&self) -> QueryError {
        refused(format!(
            "the offer `{}` was made by a later release, or is damaged",
            self.name()
        ))
    }
}
