//! The passwords that were verified in the last minutes. Every command and every connection of a driver logs in, and a password hash
//! takes tens of milliseconds.
//!
//! Only a keyed hash of the password and of its stored hash is kept, under a key that ends with the process. A new password has
//! another stored hash, so the old one does not match any more. A wrong password never matches, and so always costs the slow hash.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use ring::hmac;

use crate::Secret;

/// For how long a verification counts.
const LIFETIME: Duration = Duration::from_mins(10);

pub(crate) struct RecentLogins {
    key: hmac::Key,
    /// By the stored hash.
    verified: Mutex<HashMap<String, (hmac::Tag, Instant)>>,
}

impl Default for RecentLogins {
    fn default() -> Self {
        Self {
            key: hmac::Key::new(hmac::HMAC_SHA256, &rand::random::<[u8; 32]>()),
            verified: Mutex::default(),
        }
    }
}

fn message(password: &Secret, stored: &str) -> String {
    [stored, password.expose()].concat()
}

impl RecentLogins {
    /// Whether a password was verified against a stored hash lately.
    pub(crate) fn has(&self, password: &Secret, stored: &str, now: Instant) -> bool {
        let verified = self.verified.lock().get(stored).copied();
        verified.is_some_and(|(tag, time)| {
            now - time < LIFETIME
                && hmac::verify(
                    &self.key,
                    message(password, stored).as_bytes(),
                    tag.as_ref(),
                )
                .is_ok()
        })
    }

    /// Notes that a password belongs to a stored hash.
    pub(crate) fn add(&self, password: &Secret, stored: &str, now: Instant) {
        let tag = hmac::sign(&self.key, message(password, stored).as_bytes());
        self.verified.lock().insert(stored.to_owned(), (tag, now));
    }

    /// Forgets the verifications that no longer count.
    pub(crate) fn expire(&self, now: Instant) {
        self.verified
            .lock()
            .retain(|_, (_, time)| now - *time < LIFETIME);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_password_with_the_same_hash_is_known_and_only_for_some_time() {
        let (recent, now, right) = (
            RecentLogins::default(),
            Instant::now(),
            Secret::from("correct horse"),
        );
        assert!(!recent.has(&right, "one", now));
        recent.add(&right, "one", now);
        assert!(recent.has(&right, "one", now + LIFETIME / 2));
        assert!(!recent.has(&"correct horsf".into(), "one", now));
        assert!(!recent.has(&right, "other", now));
        assert!(!recent.has(&right, "one", now + LIFETIME));
        recent.add(&right, "other", now + LIFETIME);
        recent.expire(now + LIFETIME);
        assert_eq!(recent.verified.lock().len(), 1);
    }
}
