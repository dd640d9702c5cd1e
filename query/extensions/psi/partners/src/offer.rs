//! An offer as it is stored.

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::Records;
use retrograph_psi::Rule;
use retrograph_server::{damaged_record, record};

use crate::refused;

const HOUR: i64 = 3_600_000_000;

record! {
    /// An offer, with what its partner has used of it.
    pub(crate) struct Offer: "PsiOffer" {
        "name" => name: Arc<str>,
        /// It changes whenever the offer is made again.
        "revision" => revision: Arc<str>,
        /// The [secret](crate::secrets) of an offer that was stored in a format before 11.
        "secret" => secret: Option<[u8; 32]>,
        /// The incarnation of `system` in which the offer was made.
        "incarnation" => incarnation: u64,
        "graph" => graph: Arc<str>,
        "group" => group: u64,
        "query" => query: Arc<str>,
        /// The user as whom the query runs.
        "user" => user: Arc<str>,
        "userId" => user_id: Arc<str>,
        "partner" => partner: Arc<str>,
        "partnerKeys" => partner_keys: Vec<Arc<str>>,
        "modes" => modes: Vec<Arc<str>>,
        "normalize" => normalize: Arc<str>,
        "metadata" => metadata: Vec<Arc<str>>,
        "keyHours" => key_hours: u64,
        "quota" => quota: u64,
        "period" => period: Arc<str>,
        /// How many elements were evaluated, and when that number was last changed. The first run sets both.
        "used" => used: Option<u64>,
        "usedSince" => used_since: Option<SystemTime>,
        "created" => created: SystemTime,
    }
}

impl Offer {
    pub(crate) fn all(records: &Records<'_>) -> Result<Vec<Self>, QueryError> {
        records.read(
            "MATCH (o:PsiOffer) RETURN properties(o) ORDER BY o.name",
            [],
        )
    }

    pub(crate) fn find(records: &Records<'_>, name: &str) -> Result<Option<Self>, QueryError> {
        Ok(records.find(&[("name", name.into())])?.pop())
    }

    pub(crate) fn save(&self, records: &Records<'_>) -> Result<(), QueryError> {
        records.save(&[self.parameter()], self)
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

    pub(crate) fn parameter(&self) -> (&'static str, Value) {
        ("name", (*self.name).into())
    }

    pub(crate) fn rule(&self) -> Result<Rule, QueryError> {
        Rule::from_name(&self.normalize).ok_or_else(|| damaged_record("PsiOffer", "normalize"))
    }

    fn key_lifetime(&self) -> i64 {
        self.key_hours.max(1).cast_signed() * HOUR
    }

    /// The number of the key for lookups that start at an instant.
    pub(crate) fn epoch(&self, started: SystemTime) -> i64 {
        started.0.div_euclid(self.key_lifetime())
    }

    /// Until when a run may go on. So no key is used for more than twice its lifetime.
    pub(crate) fn deadline(&self, started: SystemTime) -> SystemTime {
        SystemTime(started.0 + self.key_lifetime())
    }
}
