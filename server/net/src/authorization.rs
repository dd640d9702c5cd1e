//! The `authorization` header of gRPC and HTTP, and whom it identifies.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::header::{self, HeaderMap};
use retrograph_bolt::Failure;
use retrograph_errors::ErrorCode;
use retrograph_identity::{Credentials, Secret};
use sha2::{Digest, Sha256};
use tokio::sync::Mutex;

use crate::client_certificate::Certified;
use crate::identity::Identity;
use crate::server::Shared;

/// How long a connection remembers whom an `authorization` belongs to. What they may do is asked anew for
/// every statement in any case.
const REMEMBERED: Duration = Duration::from_secs(60);

/// How many a connection remembers.
const REMEMBERED_MAX: usize = 8;

/// The logins on one connection. They are remembered by the hash of their header, because checking a password is slow
/// on purpose.
pub struct Logins {
    shared: Arc<Shared>,
    peer: IpAddr,
    certified: Option<Certified>,
    recent: Mutex<Vec<([u8; 32], Identity, Instant)>>,
}

impl Logins {
    /// Those of a client that may have shown a certificate.
    pub fn new(shared: Arc<Shared>, peer: IpAddr, certified: Option<Certified>) -> Self {
        Self {
            shared,
            peer,
            certified,
            recent: Mutex::default(),
        }
    }

    /// Whom a header identifies, or without one the client's certificate.
    pub async fn identify(&self, shown: Option<&str>) -> Result<Identity, Failure> {
        let hash: [u8; 32] = Sha256::digest(shown.unwrap_or_default()).into();
        let mut recent = self.recent.lock().await;
        recent.retain(|(_, _, since)| since.elapsed() < REMEMBERED);
        if let Some((_, identity, _)) = recent.iter().find(|(known, _, _)| *known == hash) {
            return Ok(identity.clone());
        }
        let (shared, peer, credentials) =
            (Arc::clone(&self.shared), self.peer, self.credentials(shown));
        let identity = look_up(move || Identity::of(&shared.access, || credentials, peer)).await?;
        if recent.len() >= REMEMBERED_MAX {
            recent.remove(0);
        }
        recent.push((hash, identity.clone(), Instant::now()));
        Ok(identity)
    }

    /// The credentials in a header, or without one those of the client's certificate.
    pub fn credentials(&self, shown: Option<&str>) -> Result<Credentials, Failure> {
        match (shown, &self.certified) {
            (None, Some(certified)) => Ok(certified.credentials()),
            _ => credentials(shown),
        }
    }
}

/// Looks up a user on a thread that may block.
pub async fn look_up<T: Send + 'static>(
    find: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    tokio::task::spawn_blocking(find).await.unwrap_or_else(|_| {
        let message = "the thread that looked up the user has failed";
        Err(Failure::new(ErrorCode::Internal, message))
    })
}

/// What a call shows of who calls.
pub fn authorization(headers: &HeaderMap) -> Result<Option<&str>, Failure> {
    let mut all = headers.get_all(header::AUTHORIZATION).iter();
    let first = all.next();
    if all.next().is_some() {
        return Err(unauthenticated("there is more than one `authorization`"));
    }
    first
        .map(|value| {
            value
                .to_str()
                .map_err(|_| unauthenticated("`authorization` is not text"))
        })
        .transpose()
}

/// The credentials in it.
pub fn credentials(authorization: Option<&str>) -> Result<Credentials, Failure> {
    let Some(text) = authorization else {
        return Err(unauthenticated(
            "this server asks who you are: send `authorization: Bearer <api key>` or `authorization: Basic \
             <user:password in base64>`",
        ));
    };
    let (scheme, rest) = text.trim().split_once(' ').unwrap_or((text, ""));
    let rest = rest.trim();
    if scheme.eq_ignore_ascii_case("bearer") {
        // Clients of Neo4j's Query API encode the token in Base64. No API key or JSON Web Token is valid Base64 itself.
        let decoded = STANDARD.decode(rest).ok();
        let token = decoded.and_then(|bytes| String::from_utf8(bytes).ok());
        return Ok(Credentials::Bearer(Secret::from(
            token.unwrap_or_else(|| rest.to_owned()),
        )));
    }
    if !scheme.eq_ignore_ascii_case("basic") {
        return Err(unauthenticated(
            "the scheme of `authorization` is not known here; `Bearer` and `Basic` are",
        ));
    }
    let decoded = STANDARD.decode(rest).ok();
    let pair = decoded.and_then(|bytes| String::from_utf8(bytes).ok());
    match pair.as_deref().and_then(|pair| pair.split_once(':')) {
        Some((user, secret)) if !user.is_empty() => Ok(Credentials::Basic {
            user: user.to_owned(),
            secret: Secret::from(secret.to_owned()),
        }),
        _ => Err(unauthenticated(
            "`authorization: Basic` is to be `user:password` in base64",
        )),
    }
}

/// A refusal of credentials.
pub fn unauthenticated(message: &str) -> Failure {
    Failure::new(ErrorCode::Unauthenticated, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_bearer_or_basic() {
        let basic = format!("basic {}", STANDARD.encode("ana:a:b"));
        match credentials(Some(&basic)) {
            Ok(Credentials::Basic { user, secret }) => {
                assert_eq!((&*user, secret.expose()), ("ana", "a:b"));
            }
            other => panic!("{other:?}"),
        }
        assert!(matches!(
            credentials(Some("Bearer k")),
            Ok(Credentials::Bearer(key)) if key.expose() == "k"
        ));
        for bad in [
            None,
            Some(""),
            Some("Basic"),
            Some("Basic ?"),
            Some("Basic YW5h"),
            Some("Digest x"),
        ] {
            let failure = credentials(bad).expect_err("bad");
            assert_eq!(failure.code, ErrorCode::Unauthenticated);
        }
    }
}
