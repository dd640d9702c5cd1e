//! Whether a user may ask about an offer. A run checks this when it opens, and again while it goes on.

use std::sync::Arc;

use retrograph_approvals::flag_in_force;
use retrograph_engine::{QueryError, Refusal};
use retrograph_errors::ErrorCode;
use retrograph_identity::{Call, Directory, EVERY_GRAPH, Principal, Records, UserAuthorizer};
use tracing::warn;

use crate::checklist::standing_refusal;
use crate::offer::Offer;
use crate::source::Source;
use crate::{FLAG, failure};

/// The source of an offer to the user's tenant, if both tenants have the flag.
pub(crate) fn permitted(
    directory: &Arc<Directory>,
    user: &Principal,
    name: &str,
) -> Result<Source, QueryError> {
    require_leader(directory)?;
    let records = directory.records()?;
    let tenant = UserAuthorizer::new(user, directory, EVERY_GRAPH.into())
        .principal()?
        .tenant;
    let offer = Offer::visible(&records, name, |offer| offer.partner == tenant)?;
    require_flag(&records, &tenant)?;
    if let Some(refusal) = standing_refusal(&records, &offer)? {
        let reason = Refusal::Forbidden(format!("its sign-off {} was refused", refusal.id));
        return Err(withhold(name, reason.into()));
    }
    let source = Source::of(directory, offer).map_err(|error| withhold(name, error))?;
    require_flag(&records, &directory.tenant_of(&source.offer.graph)?)?;
    Ok(source)
}

/// Only the leader can charge a quota. The asker tries again, and reaches the new leader.
pub(crate) fn require_leader(directory: &Directory) -> Result<(), QueryError> {
    match directory.database().leads() {
        true => Ok(()),
        false => Err(failure(
            ErrorCode::Unavailable,
            "this member does not lead the cluster at present; try again",
        )),
    }
}

pub(crate) fn require_flag(records: &Records<'_>, tenant: &str) -> Result<(), QueryError> {
    let off = || {
        Refusal::Forbidden(format!(
            "private set intersection is off for the tenant `{tenant}`; an administrator switches it on with \
             `retrograph flag set {FLAG} on --tenant {tenant} --reason TEXT`"
        ))
    };
    Ok(flag_in_force(records, tenant, FLAG)?
        .map(drop)
        .ok_or_else(off)?)
}

/// What a partner is told about trouble with the responder's graph, user or query. The reason goes to the log.
pub(crate) fn withhold(offer: &str, error: QueryError) -> QueryError {
    if matches!(error, QueryError::Cancelled) {
        return error;
    }
    warn!(offer, reason = %error, "an offer cannot be served");
    let code = Some(error.code()).filter(|code| code.is_transient());
    let message = format!(
        "the offer `{offer}` cannot be served at present; its owner sees why with `retrograph psi checklist`"
    );
    failure(code.unwrap_or(ErrorCode::ProcedureCallFailed), message)
}

/// Whether the caller administers the server or audits a tenant.
pub(crate) fn oversees(call: &Call<'_, '_>, caller: &Principal, tenant: &str) -> bool {
    let rights = call.context.caller;
    !rights.is_confined || rights.is_auditor && *caller.tenant == *tenant
}

/// Whether the caller oversees the tenant that owns the graph of an offer.
pub(crate) fn oversees_offer(call: &Call<'_, '_>, caller: &Principal, offer: &Offer) -> bool {
    let owner = call.directory.tenant_of(&offer.graph);
    owner.is_ok_and(|owner| oversees(call, caller, &owner))
}
