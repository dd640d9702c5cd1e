//! Keeps the pages of other sites from using a visitor's browser against this server.

use std::net::IpAddr;

use hyper::header::{HOST, HeaderMap, ORIGIN};
use hyper::http::uri::Authority;

/// The host and port by which the client knows the server.
pub(super) fn authority(headers: &HeaderMap) -> Option<Authority> {
    let authority: Authority = headers.get(HOST)?.to_str().ok()?.parse().ok()?;
    Some(authority).filter(|authority| !authority.as_str().contains('@'))
}

/// Whether a browser sends a request on behalf of another origin. Other clients send neither header.
pub(super) fn is_cross_origin(headers: &HeaderMap) -> bool {
    // This header also holds behind a proxy that changes the host.
    if let Some(site) = headers.get("sec-fetch-site") {
        return site != "same-origin" && site != "none";
    }
    headers.get(ORIGIN).is_some_and(|origin| {
        let host = origin
            .to_str()
            .ok()
            .and_then(|origin| origin.split_once("://"));
        let own = authority(headers);
        host.zip(own).is_none_or(|((_, host), own)| own != host)
    })
}

/// Whether the client knows the server by a name that no site can point elsewhere. A site that points its own name at
/// 127.0.0.1 (DNS rebinding) has the same origin as the console.
pub(super) fn names_loopback(headers: &HeaderMap) -> bool {
    authority(headers).is_some_and(|authority| {
        let host = authority.host().trim_matches(['[', ']']);
        host.eq_ignore_ascii_case("localhost")
            || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    })
}
