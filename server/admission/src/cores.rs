//! Cores that no query uses, lent to queries that can share out their work.
//!
//! A loan is never waited for, and is to be given back as soon as more queries run than the other cores carry.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use crate::ticket::Ticket;

/// The cores of a machine.
#[derive(Debug)]
pub struct Cores {
    count: usize,
    lent: AtomicUsize,
    loans: AtomicU64,
}

/// One core more for a query. Dropping it gives it back.
#[derive(Debug)]
pub struct Loan<'c> {
    cores: &'c Cores,
    ticket: Option<Arc<Ticket>>,
}

impl Cores {
    /// So many, none of them lent.
    #[must_use]
    pub const fn new(count: usize) -> Self {
        Self {
            count,
            lent: AtomicUsize::new(0),
            loans: AtomicU64::new(0),
        }
    }

    /// How often one was lent.
    #[must_use]
    pub fn loans(&self) -> u64 {
        self.loans.load(Ordering::Relaxed)
    }

    /// A free core for the query with a ticket; one without is taken to run alone. Whoever may run only so many queries at
    /// a time gets none, as that limit is on cores too.
    #[must_use]
    pub fn lend(&self, ticket: Option<&Arc<Ticket>>) -> Option<Loan<'_>> {
        let limits = ticket.map(|ticket| ticket.requester());
        let limits = limits.map(|of| [&of.tenant_limits, &of.user_limits]);
        if (limits.iter().flatten()).any(|limits| limits.concurrent_max.is_some()) {
            return None;
        }
        self.lent.fetch_add(1, Ordering::Relaxed);
        let loan = Loan {
            cores: self,
            ticket: ticket.cloned(),
        };
        if loan.is_wanted() {
            return None;
        }
        self.loans.fetch_add(1, Ordering::Relaxed);
        Some(loan)
    }
}

impl Loan<'_> {
    /// Whether other queries want the core.
    #[must_use]
    pub fn is_wanted(&self) -> bool {
        let running = self.ticket.as_ref().map_or(0, |ticket| ticket.running());
        running.max(1) + self.cores.lent.load(Ordering::Relaxed) > self.cores.count
    }
}

impl Drop for Loan<'_> {
    fn drop(&mut self) {
        self.cores.lent.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Admission, Limits, Requester, Settings};

    fn running(admission: &Arc<Admission>, concurrent_max: Option<u32>) -> Arc<Ticket> {
        let limits = Limits {
            concurrent_max,
            ..Limits::default()
        };
        let requester = Requester {
            tenant: "t".into(),
            quota: "t".into(),
            user: "u".into(),
            tenant_limits: Arc::default(),
            user_limits: Arc::new(limits),
        };
        let ticket = Ticket::new(admission, requester);
        ticket
            .begin(crate::Length::Long, [None, None], None)
            .expect("room");
        ticket
    }

    #[test]
    fn only_free_cores_are_lent_and_they_are_wanted_back_by_who_comes() {
        let (cores, admission) = (Cores::new(3), Admission::new(&Settings::default()));
        assert!(cores.lend(Some(&running(&admission, Some(5)))).is_none());
        let first = running(&admission, None);
        let [one, other] = [(); 2].map(|()| cores.lend(Some(&first)).expect("it is free"));
        assert!(cores.lend(Some(&first)).is_none() && !one.is_wanted());
        let second = running(&admission, None);
        assert!(one.is_wanted());
        drop(one);
        assert!(!other.is_wanted() && cores.lend(Some(&second)).is_none());
        assert_eq!(cores.loans(), 2);
    }
}
