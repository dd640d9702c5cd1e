//! The settings and evidence that a privacy review of an offer needs, and the sign-off of that review.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::Arc;

use retrograph_approvals::{Approval, Request, decisions, flag_in_force, reason};
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, Parameters, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry, ForUsers, Records};

use crate::FLAG;
use crate::access::oversees_offer;
use crate::history::{OPEN, RESPONDER};
use crate::offer::Offer;
use crate::quota::Quota;
use crate::source::Source;

/// The kind of the approval.
const SIGN_OFF: &str = "psi.signOff";

/// The results of a check. `review` is a choice that a person has to judge, and `fail` stops runs or lacks a protection.
const OK: &str = "ok";
const REVIEW: &str = "review";
const FAIL: &str = "fail";

/// The name of a check, its result, and the evidence.
type Check = (&'static str, &'static str, String);

pub(crate) fn entries(has_tls: bool) -> Vec<Entry> {
    let checklist = Signature::new(
        Needs::LOGIN,
        "psi.checklist",
        "The settings and evidence that a privacy review needs, for one offer or all. For administrators, and auditors of the graph's tenant.",
    );
    let checklist = ["offer", "check", "status", "evidence"].iter().fold(
        checklist.may_take("offer", Type::String),
        |entry, column| entry.gives(column, Type::String),
    );
    let checklist = checklist.rows(move |call| {
        let (caller, records) = (call.user()?.principal()?, call.directory.records()?);
        let may_see = |offer: &Offer| oversees_offer(call, &caller, offer);
        let offers = match call.arguments.optional_text(0)? {
            Some(name) => vec![Offer::visible(&records, &name, may_see)?],
            None => Offer::all(&records)?.into_iter().filter(may_see).collect(),
        };
        let mut rows = Vec::new();
        for offer in offers {
            let checks = checks(call, &records, &offer, has_tls)?
                .into_iter()
                .chain([sign_off(&records, &offer)?]);
            rows.extend(checks.map(|(name, status, evidence)| {
                vec![
                    Value::String(offer.name.clone()),
                    name.into(),
                    status.into(),
                    Value::string(evidence),
                ]
            }));
        }
        Ok(rows)
    });
    let request = Signature::new(
        Needs::ADMINISTER,
        SIGN_OFF,
        "Asks a user with a `role` to sign off the privacy review of an offer. The request holds the checklist as it is now.",
    );
    let request = request
        .takes("offer", Type::String)
        .takes("role", Type::String)
        .takes("reason", Type::String)
        .gives("id", Type::String)
        .rows(move |call| {
            let records = call.directory.records()?;
            let offer = Offer::visible(&records, &call.arguments.text(0)?, |_| true)?;
            let detail = |(name, status, evidence): Check| {
                (
                    name.to_owned(),
                    Value::string(format!("{status}: {evidence}")),
                )
            };
            let request = Request {
                kind: SIGN_OFF,
                subject: &subject(&offer),
                details: Parameters::from_iter(
                    checks(call, &records, &offer, has_tls)?
                        .into_iter()
                        .map(detail),
                ),
                tenant: &call.directory.tenant_of(&offer.graph)?,
                role: &call.arguments.text(1)?,
                reason: &reason(&call.arguments, 2)?,
                expires: None,
            };
            drop(records);
            Ok(vec![vec![Value::string(request.file(call)?)]])
        });
    vec![checklist, request]
}

/// A sign-off holds for one revision of an offer.
fn subject(offer: &Offer) -> String {
    format!("{}/{}", offer.name, offer.revision)
}

fn checks(
    call: &Call<'_, '_>,
    records: &Records<'_>,
    offer: &Offer,
    has_tls: bool,
) -> Result<Vec<Check>, QueryError> {
    let (graph, modes, quota) = (
        &offer.graph,
        offer.modes.join(", "),
        Quota::of(offer, MachineClock.now()),
    );
    let mut checks = vec![
        match has_tls {
            true => ("transport", OK, "connections use TLS".to_owned()),
            false => (
                "transport",
                FAIL,
                "the server has no TLS certificate".to_owned(),
            ),
        },
        flag(records, "owner's flag", &call.directory.tenant_of(graph)?)?,
        flag(records, "partner's flag", &offer.partner)?,
        match offer.partner_keys.join(", ") {
            keys if keys.is_empty() => (
                "partner's keys",
                REVIEW,
                "any key may sign commitments; only the login identifies the partner".to_owned(),
            ),
            keys => ("partner's keys", OK, keys),
        },
    ];
    checks.extend(source(call, offer));
    checks.extend([
        ("normalisation", OK, offer.normalize.to_string()),
        match offer.metadata.join(", ") {
            columns if columns.is_empty() => ("metadata", OK, "none".to_owned()),
            columns => ("metadata", REVIEW, format!("each match reveals {columns}")),
        },
        match modes.contains("count") {
            true => ("modes", REVIEW, format!("{modes}; counts are exact, and a dishonest partner can learn which elements match")),
            false => ("modes", OK, modes),
        },
        (
            "quota",
            REVIEW,
            format!(
                "{} elements for the period `{}`, of which {} are used; the partner can test that many guesses",
                offer.quota,
                offer.period,
                quota.used
            ),
        ),
        ("key lifetime", OK, format!("{} hours", offer.key_hours)),
        runs(records, offer)?,
    ]);
    Ok(checks)
}

fn flag(records: &Records<'_>, name: &'static str, tenant: &str) -> Result<Check, QueryError> {
    let Some(flag) = flag_in_force(records, tenant, FLAG)? else {
        return Ok((name, FAIL, format!("off for `{tenant}`")));
    };
    let set = format!(
        "switched on for `{tenant}` by {} ({})",
        flag.user, flag.reason
    );
    Ok(match flag.until {
        Some(until) => (name, OK, format!("{set}, until {}", until.datetime())),
        None => (name, REVIEW, format!("{set}, without an end date")),
    })
}

/// Runs the query, so that the owner sees what a partner is not told. It shows nothing of the result.
fn source(call: &Call<'_, '_>, offer: &Offer) -> Vec<Check> {
    let directory = call.authenticator.directory();
    let source = Source::of(directory, offer.clone());
    let source = source.and_then(|source| {
        source
            .read(directory, None, (call.context.ending)().cancel)
            .map(|_| source)
    });
    let set = format!("on graph `{}`: {}", offer.graph, offer.query);
    match source {
        Err(error) => vec![("set", FAIL, format!("{error}; {set}"))],
        Ok(source) => {
            let (status, seen) = if source.is_restricted {
                (OK, "whom policies restrict")
            } else {
                (REVIEW, "whom no policy restricts")
            };
            vec![
                ("set", OK, set),
                (
                    "policy",
                    status,
                    format!("the query runs as `{}`, {seen}", source.reader.name),
                ),
            ]
        }
    }
}

fn runs(records: &Records<'_>, offer: &Offer) -> Result<Check, QueryError> {
    let text = "MATCH (r:PsiRun {offer: $name, side: $side}) \
                WITH count(r) AS runs, count(CASE r.state WHEN $open THEN 1 END) AS open, sum(toFloat(r.charged)) AS charged \
                RETURN {runs: runs, open: open, charged: toInteger(charged)}";
    let totals = records
        .run(
            text,
            [
                offer.parameter(),
                ("side", RESPONDER.into()),
                ("open", OPEN.into()),
            ],
        )?
        .pop();
    let [runs, open, charged] = ["runs", "open", "charged"]
        .map(|key| totals.as_ref().map_or(0, |totals| totals.count(key)));
    let evidence = format!(
        "runs: {runs}; elements charged: {charged}; open runs, which have no receipt yet: {open}"
    );
    Ok(("runs", if open == 0 { OK } else { REVIEW }, evidence))
}

/// The refusal that stops an offer. Whatever the revision, it holds until the same role approves a later sign-off.
pub(crate) fn standing_refusal(
    records: &Records<'_>,
    offer: &Offer,
) -> Result<Option<Approval>, QueryError> {
    let mut decided = Approval::all(records, SIGN_OFF)?;
    decided.retain(|it| {
        it.decided.is_some()
            && it
                .subject
                .rsplit_once('/')
                .is_some_and(|(name, _)| *name == *offer.name)
    });
    decided.sort_by_key(|it| Reverse(it.decided));
    let mut roles = HashSet::new();
    let mut latest = decided
        .into_iter()
        .filter(|it| roles.insert(Arc::clone(&it.role)));
    Ok(latest.find(|it| &*it.recorded_state == "refused"))
}

fn sign_off(records: &Records<'_>, offer: &Offer) -> Result<Check, QueryError> {
    let requests = match standing_refusal(records, offer)? {
        Some(refusal) => vec![refusal],
        None => decisions(records, SIGN_OFF, &subject(offer))?,
    };
    let decided = requests.iter().find_map(|request| {
        Some((
            request,
            request.decided?.datetime(),
            request.approver_name.as_ref()?,
        ))
    });
    Ok(match (decided, requests.first()) {
        (Some((request, when, approver)), _) => {
            let (state, id) = (&*request.recorded_state, &request.id);
            (
                "sign-off",
                if state == "approved" { OK } else { FAIL },
                format!("{state} by {approver} at {when}, as approval {id}"),
            )
        }
        (None, Some(request)) => (
            "sign-off",
            FAIL,
            format!(
                "request {} to the role `{}` is not decided",
                request.id, request.role
            ),
        ),
        (None, None) => (
            "sign-off",
            FAIL,
            "none for this revision of the offer; ask with `retrograph psi sign-off`".to_owned(),
        ),
    })
}
