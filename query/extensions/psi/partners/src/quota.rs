//! The quota of an offer: how many elements its partner may have evaluated in a period.
//!
//! Every change writes the offer's node. So two runs conflict and are ordered, whichever member commits them.

use retrograph_engine::QueryError;
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::SystemTime;
use retrograph_identity::{Records, period};

use crate::failure;
use crate::offer::Offer;

/// The quota at an instant.
pub(crate) struct Quota<'o> {
    offer: &'o Offer,
    now: SystemTime,
    start: SystemTime,
    pub(crate) renews: Option<SystemTime>,
    pub(crate) used: u64,
}

impl<'o> Quota<'o> {
    pub(crate) fn of(offer: &'o Offer, now: SystemTime) -> Self {
        let (start, renews) = period::around(&offer.period, now);
        let is_current = offer.used_since >= Some(start);
        let used = offer.used.filter(|_| is_current).unwrap_or(0);
        Self {
            offer,
            now,
            start,
            renews,
            used,
        }
    }

    pub(crate) fn left(&self) -> u64 {
        self.offer.quota.saturating_sub(self.used)
    }

    pub(crate) fn check(&self, elements: u64) -> Result<(), QueryError> {
        if elements <= self.left() {
            return Ok(());
        }
        let renewal = self.renews.map_or("it does not renew".to_owned(), |time| {
            format!("it renews at {}", time.datetime())
        });
        let (name, left, quota) = (&self.offer.name, self.left(), self.offer.quota);
        let message = format!(
            "the run needs {elements} elements, and the quota of the offer `{name}` has {left} of {quota} left; {renewal}, \
             and an administrator of the responder can raise it"
        );
        Err(failure(ErrorCode::PsiQuotaExceeded, message))
    }

    pub(crate) fn reserve(&self, records: &Records<'_>, elements: u64) -> Result<(), QueryError> {
        self.check(elements)?;
        self.set(records, self.used + elements)
    }

    /// Returns elements, unless they were reserved in an earlier period.
    pub(crate) fn refund(
        &self,
        records: &Records<'_>,
        elements: u64,
        reserved: SystemTime,
    ) -> Result<(), QueryError> {
        match reserved >= self.start {
            true => self.set(records, self.used.saturating_sub(elements)),
            false => Ok(()),
        }
    }

    fn set(&self, records: &Records<'_>, used: u64) -> Result<(), QueryError> {
        // A leader whose clock is behind must not move the count back into a period that is over.
        let offer = Offer {
            used: Some(used),
            used_since: self.offer.used_since.max(Some(self.now)),
            ..self.offer.clone()
        };
        offer.save(records)
    }
}
