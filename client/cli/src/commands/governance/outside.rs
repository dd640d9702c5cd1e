//! What forges, mail servers and webhooks have in common: they get secrets, and they may be down.

use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use retrograph_identity::web_agent;
use ureq::Agent;
use url::Url;

use crate::failure::{Failure, Kind};
use crate::terminal;

/// The seconds between attempts. A timer tries again later.
const PAUSES: [u64; 4] = [1, 2, 4, 8];

/// Refuses a connection without encryption to another machine, unless that is allowed.
pub(super) fn check_protected(
    url: &Url,
    is_encrypted: bool,
    allows_plaintext: bool,
) -> Result<(), Failure> {
    let host = url.host_str().unwrap_or_default();
    let is_local = host == "localhost"
        || host
            .trim_matches(['[', ']'])
            .parse::<std::net::IpAddr>()
            .is_ok_and(|address| address.is_loopback());
    match is_encrypted || is_local || allows_plaintext {
        true => Ok(()),
        false => Err(Failure::of(
            Kind::Usage,
            format!(
                "the connection to {host} would not be encrypted; use TLS, or say --allow-plaintext"
            ),
        )),
    }
}

/// A client for an address, which follows no redirection.
pub(super) fn agent(
    url: &Url,
    authorities: Option<&Path>,
    allows_plaintext: bool,
) -> Result<Agent, Failure> {
    if !["http", "https"].contains(&url.scheme()) {
        return Err(Failure::of(
            Kind::Usage,
            "an address begins with https:// or http://",
        ));
    }
    check_protected(url, url.scheme() == "https", allows_plaintext)?;
    web_agent(authorities, url.scheme() == "https").map_err(|reason| {
        Failure::new(format!(
            "no authorities of certificates can be used: {reason}"
        ))
    })
}

/// Repeats an attempt while its error is transient.
pub(super) fn with_retries<T, E: std::fmt::Display>(
    is_transient: impl Fn(&E) -> bool,
    mut attempt: impl FnMut() -> Result<T, E>,
) -> Result<T, E> {
    for pause in PAUSES {
        match attempt() {
            Err(error) if is_transient(&error) => {
                terminal::remark(&format!("{error}; trying again in {pause} s"))
            }
            ended => return ended,
        }
        sleep(Duration::from_secs(pause));
    }
    attempt()
}
