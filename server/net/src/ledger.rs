//! Who is given what of a published ledger: hashes are for all, entries for auditors who log in.
//!
//! Entries name people and sources. HTTP is plain text here, so they are given to this machine only, where a proxy
//! can encrypt them for others; and not at all by a server that has no users, as the proxy would give them to anybody.

use std::net::IpAddr;

use hyper::HeaderMap;
use retrograph_bolt::Failure;
use retrograph_engine::Authorizer;
use retrograph_errors::ErrorCode;
use retrograph_heads::Response;

use crate::authorization::{authorization, credentials};
use crate::identity::{Access, Identity};
use crate::server::Shared;

/// The answer to a request of a path below `/ledger/`.
pub(crate) fn file(shared: &Shared, path: &str, headers: &HeaderMap, from: IpAddr) -> Response {
    let has_users = matches!(shared.access, Access::Users(_));
    if !has_users || !path.contains("/tile/entries/") {
        return shared.database.ledger_file(path);
    }
    match auditor(shared, headers, from) {
        Ok(auditor) => {
            // Entries tell of all commits, also of those that a policy hides.
            let may_audit = |graph: &_| {
                auditor.may_use(graph).is_ok()
                    && auditor.may_audit(graph)
                    && !auditor.is_restricted_on(graph)
            };
            shared.database.ledger_file_for(path, &may_audit)
        }
        Err(failure) => Response {
            status: failure.code.grpc().http(),
            content_type: "text/plain; charset=utf-8",
            cache_control: "no-store",
            body: format!("{}\n", failure.message).into_bytes(),
        },
    }
}

/// Who asks, if they may audit.
fn auditor(shared: &Shared, headers: &HeaderMap, from: IpAddr) -> Result<Identity, Failure> {
    let forbidden = |reason: &str| Failure::new(ErrorCode::Forbidden, reason);
    if !from.to_canonical().is_loopback() {
        let reason = "entries are given to the server's own machine only: ask through a proxy there that encrypts";
        return Err(forbidden(reason));
    }
    let identity = Identity::of(
        &shared.access,
        || credentials(authorization(headers)?),
        from,
    )?;
    if !shared.database.are_users_recent() {
        return Err(Failure::new(
            ErrorCode::Unavailable,
            retrograph_identity::STALE_USERS,
        ));
    }
    let authorizer = identity.authorizer(&retrograph_identity::EVERY_GRAPH.into());
    match authorizer.is_some_and(|authorizer| authorizer.rights().audits) {
        true => Ok(identity),
        false => Err(forbidden("the entries of a ledger need the action `audit`")),
    }
}
