//! What forges, mail servers and webhooks have in common: they get secrets, and they may be down.

use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use retrograph_identity::web_agent_through;
use ureq::Agent;
use url::Url;

use crate::failure::{Failure, Kind};
use crate::terminal;

/// The seconds between attempts. A timer tries again later.
const PAUSES: [u64; 4] = [1, 2, 4, 8];

/// The longest that a command waits for the end of a rate limit.
const WAIT_MAX: Duration = Duration::from_mins(15);

fn is_local(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default();
    host == "localhost"
        || host
            .trim_matches(['[', ']'])
            .parse::<std::net::IpAddr>()
            .is_ok_and(|address| address.is_loopback())
}

/// Refuses a connection without encryption to another machine, unless that is allowed.
pub(super) fn check_protected(
    url: &Url,
    is_encrypted: bool,
    allows_plaintext: bool,
) -> Result<(), Failure> {
    let host = url.host_str().unwrap_or_default();
    match is_encrypted || is_local(url) || allows_plaintext {
        true => Ok(()),
        false => Err(Failure::of(
            Kind::Usage,
            format!(
                "the connection to {host} would not be encrypted; use TLS, or say --allow-plaintext"
            ),
        )),
    }
}

/// A client for an address, which follows no redirection. Other machines are reached through the proxy that the environment names.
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
    let proxy = ureq::Proxy::try_from_env().filter(|_| !is_local(url));
    web_agent_through(proxy, authorities, url.scheme() == "https").map_err(|reason| {
        Failure::new(format!(
            "no authorities of certificates can be used: {reason}"
        ))
    })
}

/// Repeats an attempt while its error is transient. `least_pause` says how long to wait at least, or none if the error will stay.
pub(super) fn with_retries<T, E: std::fmt::Display>(
    least_pause: impl Fn(&E) -> Option<Duration>,
    mut attempt: impl FnMut() -> Result<T, E>,
) -> Result<T, E> {
    for pause in PAUSES.map(Duration::from_secs) {
        let error = match attempt() {
            Ok(done) => return Ok(done),
            Err(error) => error,
        };
        let Some(pause) = least_pause(&error)
            .filter(|least| *least <= WAIT_MAX)
            .map(|least| least.max(pause))
        else {
            return Err(error);
        };
        terminal::remark(&format!("{error}; trying again in {} s", pause.as_secs()));
        sleep(pause);
    }
    attempt()
}
