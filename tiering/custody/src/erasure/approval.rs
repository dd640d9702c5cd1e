//! Which erasures need a second person. An erasure cannot be undone, so one user alone cannot erase many subjects, neither at
//! once nor in a loop.

use std::sync::Arc;

use retrograph_approvals::GuardedChange;
use retrograph_engine::{Caller, QueryError};
use retrograph_graph::value::Value;
use retrograph_identity::DEFAULT_TENANT;
use retrograph_identity::period::DAY;
use retrograph_server::Records;
use sha2::{Digest as _, Sha256};

use super::Erasure;
use crate::OMBUDSPERSON;
use crate::procedure::int;

/// How many elements of a graph and its copies can be erased within a day without an approval.
const UNAPPROVED_MAX: u64 = 100;

/// The approval that an erasure needs, if it needs one. It counts only for the same elements and plain properties.
pub(super) fn needed(
    records: &Records<'_>,
    erasure: &Erasure,
    caller: &Caller,
) -> Result<Option<GuardedChange>, QueryError> {
    let text = "OPTIONAL MATCH (e:Erasure {family: $family}) WHERE e.requested > $since AND e.isApproved IS NULL AND e.state <> 'cancelled' \
                WITH sum(size(e.elements)) AS erased MATCH (g:Graph {group: $group}) RETURN {erased: erased, tenant: g.tenant}";
    let parameters = [
        ("family", int(erasure.family)),
        ("group", int(erasure.group)),
        ("since", Value::Int(erasure.requested.0 - DAY)),
    ];
    let found = records.run(text, parameters)?.pop();
    let count = erasure.elements.len() as u64;
    // Administrators decide how long query texts are kept in any case.
    let erases_texts = erasure.text_domain.is_some();
    if found.as_ref().map_or(0, |it| it.count("erased")) + count <= UNAPPROVED_MAX
        && !(erases_texts && caller.is_confined)
    {
        return Ok(None);
    }
    let tenant = found
        .map(|it| it.text("tenant"))
        .filter(|tenant| !tenant.is_empty());
    let why = match erases_texts {
        true => "and the query texts of all its receipts".to_owned(),
        false => format!("which makes more than {UNAPPROVED_MAX} within 24 hours"),
    };
    let reason = erasure
        .reason
        .as_ref()
        .map(|reason| format!(" ({reason})"))
        .unwrap_or_default();
    let redacted = erasure.redacted.as_ref().filter(|names| !names.is_empty());
    let plain = redacted.map(|names| format!(" with the plain properties {}", names.join(", ")));
    let plain = plain.unwrap_or_default();
    let digest = Sha256::new_with_prefix(erasure.group.to_be_bytes())
        .chain_update(erasure.elements.join(" "))
        .chain_update(&plain);
    Ok(Some(GuardedChange {
        kind: Some("erasure.request"),
        subject: format!(
            "erase {count} of the elements of graph `{}`{plain}, {why}{reason}",
            erasure.graph
        ),
        circumstances: hex::encode(digest.finalize()),
        role: OMBUDSPERSON,
        tenant: tenant.unwrap_or_else(|| Arc::from(DEFAULT_TENANT)),
        concerned: Vec::new(),
        approvable_from: None,
    }))
}
