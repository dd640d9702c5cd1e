//! The sessions of the console and its one-time login codes. Both live in the memory of one member.
//!
//! A session has two secrets: a cookie that scripts cannot read, and a CSRF token that only pages of the console's origin
//! can read. A request needs both. That also protects a session from servers on other ports of the same host, to which
//! browsers send the cookie too.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use retrograph_bolt::Failure;
use retrograph_errors::ErrorCode;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_identity::{Credentials, Proof};
use sha2::{Digest, Sha256};

use crate::authorization::unauthenticated;
use crate::identity::{Access, Identity};

/// How long a login code is valid.
pub(super) const CODE_LIFETIME: Duration = Duration::from_secs(120);

/// How many sessions, and how many codes, one user may have. Another one replaces the least recently used.
const PER_USER_MAX: usize = 100;

/// A new random secret of 256 bits.
pub(super) fn secret() -> String {
    URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>())
}

/// A login that outlives its request.
#[derive(Clone)]
pub(super) struct Login {
    pub(super) identity: Identity,
    /// The user's password at the time, so that a change of it ends the login.
    password_stamp: Option<[u8; 32]>,
}

impl Login {
    /// Checks credentials. It blocks.
    pub(super) fn of(
        access: &Access,
        credentials: Result<Credentials, Failure>,
        peer: IpAddr,
    ) -> Result<Self, Failure> {
        // The stamp is read first. Otherwise a password that is changed during the check would get the new stamp.
        let password_stamp = match (access, &credentials) {
            (Access::Users(users), Ok(Credentials::Basic { user, .. })) => {
                users.directory().database().refresh_users(None);
                password_stamp(access, user)?
            }
            _ => None,
        };
        let identity = Identity::of(access, || credentials, peer)?;
        Ok(Self {
            identity,
            password_stamp,
        })
    }

    /// The user as they are now, unless the credentials of the login have ended. It blocks.
    pub(super) fn renewed(&self, access: &Access) -> Result<Identity, Failure> {
        let identity = Identity::of_recognised(access, self.identity.recognised()?)?;
        let Identity::User { principal, .. } = &identity else {
            return Ok(identity);
        };
        if principal
            .expires
            .is_some_and(|end| end <= MachineClock.now())
        {
            return Err(Failure::new(
                ErrorCode::TokenExpired,
                "the key or token of this session has expired",
            ));
        }
        if principal.proof == Proof::Password
            && password_stamp(access, &principal.name)? != self.password_stamp
        {
            return Err(unauthenticated("the password has changed; log in again"));
        }
        Ok(identity)
    }
}

fn password_stamp(access: &Access, user: &str) -> Result<Option<[u8; 32]>, Failure> {
    let Access::Users(users) = access else {
        return Ok(None);
    };
    let stamp = users.directory().password_stamp(user);
    stamp.map_err(|error| Failure::new(ErrorCode::Unavailable, error.to_string()))
}

struct Entry {
    login: Login,
    created: Instant,
    used: Instant,
}

/// Logins by the hash of their secrets, so that the time of a lookup reveals nothing about a secret.
struct Table {
    entries: HashMap<[u8; 32], Entry>,
    idle: Duration,
    lifetime: Duration,
}

impl Table {
    fn new(idle: Duration, lifetime: Duration) -> Self {
        let entries = HashMap::new();
        Self {
            entries,
            idle,
            lifetime,
        }
    }

    fn insert(&mut self, key: [u8; 32], login: Login, now: Instant) {
        let (idle, lifetime) = (self.idle, self.lifetime);
        self.entries
            .retain(|_, entry| now < entry.used + idle && now < entry.created + lifetime);
        let user = login.identity.actor();
        let own = || {
            self.entries
                .iter()
                .filter(|(_, entry)| entry.login.identity.actor() == user)
        };
        if own().count() >= PER_USER_MAX
            && let Some((&oldest, _)) = own().min_by_key(|(_, entry)| entry.used)
        {
            self.entries.remove(&oldest);
        }
        self.entries.insert(
            key,
            Entry {
                login,
                created: now,
                used: now,
            },
        );
    }

    fn find(&mut self, key: &[u8; 32], now: Instant) -> Option<Login> {
        let entry = self.entries.get_mut(key)?;
        if now >= entry.used + self.idle || now >= entry.created + self.lifetime {
            return None;
        }
        entry.used = now;
        Some(entry.login.clone())
    }
}

/// The two secrets of a session.
pub(super) struct SessionSecrets {
    pub(super) cookie: String,
    pub(super) csrf_token: String,
}

impl SessionSecrets {
    fn key(&self) -> [u8; 32] {
        Sha256::digest(format!("{}\n{}", self.cookie, self.csrf_token)).into()
    }
}

/// See the module.
pub(super) struct Sessions {
    sessions: Mutex<Table>,
    codes: Mutex<Table>,
}

impl Sessions {
    pub(super) fn new(idle: Duration, lifetime: Duration) -> Self {
        Self {
            sessions: Mutex::new(Table::new(idle, lifetime)),
            codes: Mutex::new(Table::new(CODE_LIFETIME, CODE_LIFETIME)),
        }
    }

    pub(super) fn open(&self, login: Login, now: Instant) -> SessionSecrets {
        let secrets = SessionSecrets {
            cookie: secret(),
            csrf_token: secret(),
        };
        self.sessions.lock().insert(secrets.key(), login, now);
        secrets
    }

    pub(super) fn find(&self, secrets: &SessionSecrets, now: Instant) -> Option<Login> {
        self.sessions.lock().find(&secrets.key(), now)
    }

    pub(super) fn close(&self, secrets: &SessionSecrets) {
        self.sessions.lock().entries.remove(&secrets.key());
    }

    pub(super) fn issue_code(&self, login: Login, now: Instant) -> String {
        let code = secret();
        self.codes
            .lock()
            .insert(Sha256::digest(&code).into(), login, now);
        code
    }

    /// The login that a code stands for. The code cannot be used again.
    pub(super) fn redeem_code(&self, code: &str, now: Instant) -> Option<Login> {
        let (mut codes, key) = (self.codes.lock(), Sha256::digest(code).into());
        let login = codes.find(&key, now);
        codes.entries.remove(&key);
        login
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    fn login(name: &str) -> Login {
        Login {
            identity: Identity::Owner(name.into()),
            password_stamp: None,
        }
    }

    #[test]
    fn a_session_ends_when_it_is_idle_and_at_the_end_of_its_lifetime() {
        let (sessions, start) = (Sessions::new(10 * MINUTE, 25 * MINUTE), Instant::now());
        let [idle, busy] = ["ana", "ben"].map(|name| sessions.open(login(name), start));
        let lives =
            |secrets, minutes: u32| sessions.find(secrets, start + minutes * MINUTE).is_some();
        assert!(lives(&busy, 9) && lives(&busy, 18) && lives(&busy, 24));
        assert!(!lives(&idle, 10));
        assert!(!lives(&busy, 25));
    }

    #[test]
    fn a_code_works_once_and_expires() {
        let (sessions, start) = (Sessions::new(MINUTE, MINUTE), Instant::now());
        let [prompt, late] = ["ana", "ana"].map(|name| sessions.issue_code(login(name), start));
        assert!(sessions.redeem_code(&prompt, start).is_some());
        assert!(sessions.redeem_code(&prompt, start).is_none());
        assert!(sessions.redeem_code(&late, start + CODE_LIFETIME).is_none());
    }

    #[test]
    fn the_sessions_of_one_user_displace_only_their_own() {
        let (sessions, start) = (Sessions::new(MINUTE, MINUTE), Instant::now());
        let [other, first] = ["ben", "ana"].map(|name| sessions.open(login(name), start));
        let later = start + Duration::from_secs(1);
        let own: Vec<_> = (0..PER_USER_MAX)
            .map(|_| sessions.open(login("ana"), later))
            .collect();
        assert!(sessions.find(&first, later).is_none());
        assert!(
            own.iter()
                .chain([&other])
                .all(|secrets| sessions.find(secrets, later).is_some())
        );
    }
}
