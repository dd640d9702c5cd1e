//! Which feeds read their next portions now.
//!
//! One commit wakes all feeds of a graph. All at once, they would take a thread each and fill the queue of their tenant. So
//! most wait here, without a thread, and then tell all that was committed meanwhile.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use retrograph_admission::Requester;
use tokio::sync::{Semaphore, SemaphorePermit};

/// A tenant has the turns of so many users: one who waits for request units does so within a turn.
const USERS_AT_ONCE: usize = 4;

/// A tenant, or one of its users.
type Owner = (Arc<str>, Option<Arc<str>>);

/// The turns of all who have feeds.
pub struct FeedTurns {
    /// How many feeds of a user read at a time.
    of_user: usize,
    all: Mutex<HashMap<Owner, Weak<Semaphore>>>,
}

/// The turns of a user and its tenant.
pub struct Turns([Arc<Semaphore>; 2]);

impl Default for FeedTurns {
    /// The feeds of a user take half of the cores.
    fn default() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            of_user: cores.div_ceil(2),
            all: Mutex::default(),
        }
    }
}

impl FeedTurns {
    /// Those of the reader of a feed.
    pub fn of(&self, reader: &Requester) -> Turns {
        let mut all = self.all.lock();
        all.retain(|_, turns| turns.strong_count() > 0);
        let owners = [(Some(&reader.user), 1), (None, USERS_AT_ONCE)];
        Turns(owners.map(|(user, users)| {
            let known = all
                .entry((Arc::clone(&reader.quota), user.cloned()))
                .or_default();
            known.upgrade().unwrap_or_else(|| {
                let turns = Arc::new(Semaphore::new(users * self.of_user));
                *known = Arc::downgrade(&turns);
                turns
            })
        }))
    }
}

impl Turns {
    /// Waits for a turn, which lasts until it is dropped.
    pub async fn take(&self) -> [Option<SemaphorePermit<'_>>; 2] {
        let [user, tenant] = &self.0;
        // Nobody closes them.
        [user.acquire().await.ok(), tenant.acquire().await.ok()]
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn a_feed_waits_for_those_of_its_user_and_its_tenant_only() {
        let all = FeedTurns {
            of_user: 1,
            ..FeedTurns::default()
        };
        let readers = [
            ("a", 1),
            ("a", 1),
            ("a", 2),
            ("a", 3),
            ("a", 4),
            ("a", 5),
            ("b", 1),
        ];
        let feeds = readers.map(|(tenant, user)| {
            all.of(&Requester {
                tenant: tenant.into(),
                quota: tenant.into(),
                user: user.to_string().into(),
                tenant_limits: Arc::default(),
                user_limits: Arc::default(),
            })
        });
        let taken = feeds.each_ref().map(|turns| turns.take().now_or_never());
        assert_eq!(
            taken.map(|turn| turn.is_some()),
            [true, false, true, true, true, false, true]
        );
        assert!(feeds[1].take().now_or_never().is_some());
    }
}
