//! Hands out tickets for a user without limits of its own.

use std::sync::Arc;

use retrograph_admission::{Admission, Requester};
use retrograph_engine::{QueryError, Ticket, Tickets};

#[derive(Debug)]
pub struct Giver(pub Arc<Admission>);

impl Tickets for Giver {
    fn ticket(&self) -> Result<Arc<Ticket>, QueryError> {
        let requester = Requester {
            tenant: "t".into(),
            quota: "t".into(),
            user: "u".into(),
            tenant_limits: Arc::default(),
            user_limits: Arc::default(),
        };
        Ok(Ticket::new(&self.0, requester))
    }

    fn runs_at_once(&self, _: &str) -> bool {
        false
    }
}
