//! The life of an approval: pending, then approved or refused, then used once. It expires at any point before its use.

use std::sync::Arc;

use retrograph_engine::{Parameters, QueryError, Refusal};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Principal, Proof, Record, Records};
use retrograph_server::{read_parameters, write_parameters};

use crate::refused;

/// For how long a request can be decided and used, unless it says otherwise: a week, in microseconds.
const VALIDITY: i64 = 7 * 86_400_000_000;

/// How many requests of one user may be pending.
const PENDING_MAX: u64 = 20;

/// A user who takes part in an approval.
pub(crate) struct Person {
    pub(crate) principal: Principal,
    roles: Vec<Arc<str>>,
}

impl Person {
    /// The caller, who may be acting for another user.
    pub(crate) fn looking(call: &Call<'_, '_>) -> Result<Self, QueryError> {
        let user = call.user()?;
        Ok(Self {
            principal: user.principal()?,
            roles: user.roles()?,
        })
    }

    /// The caller in person. Otherwise one administrator could be both people.
    pub(crate) fn acting(call: &Call<'_, '_>) -> Result<Self, QueryError> {
        let person = Self::looking(call)?;
        match person.principal.proof {
            Proof::Impersonated(_) => Err(Refusal::Forbidden(
                "approvals cannot be requested or decided for another user".to_owned(),
            )
            .into()),
            _ => Ok(person),
        }
    }

    fn has_role(&self, role: &str) -> bool {
        self.roles.iter().any(|own| **own == *role)
    }

    pub(crate) fn has_requested(&self, approval: &Record) -> bool {
        approval.text("requester") == self.principal.id
    }

    /// Whether they have the approver's role, in the tenant that the request is addressed to.
    pub(crate) fn is_asked(&self, approval: &Record) -> bool {
        let is_in_tenant =
            self.principal.is_operator || approval.text("tenant") == self.principal.tenant;
        is_in_tenant && self.has_role(&approval.text("role"))
    }
}

/// The caller, who must not be acting for another user.
///
/// # Errors
/// The caller is impersonating, or has not logged in.
pub fn in_person(call: &Call<'_, '_>) -> Result<Principal, QueryError> {
    Ok(Person::acting(call)?.principal)
}

/// A request as it stands, for features in which others act on it too.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Approval {
    /// What identifies it.
    pub id: Arc<str>,
    /// `pending`, `approved`, `refused`, `used` or `expired`.
    pub state: Arc<str>,
    /// What it is about.
    pub subject: Arc<str>,
    /// The id of the user who asked.
    pub requester: Arc<str>,
    /// What the approver agrees to.
    pub details: Parameters,
    /// All that is stored.
    pub record: Record,
}

impl Approval {
    /// The requests of a kind, the latest first.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn all(records: &Records<'_>, kind: &str) -> Result<Vec<Self>, QueryError> {
        let text =
            "MATCH (a:Approval {kind: $kind}) RETURN properties(a) ORDER BY a.requested DESC";
        let of = |record: Record| Self {
            id: record.text("id"),
            state: state(&record),
            subject: record.text("subject"),
            requester: record.text("requester"),
            details: details(&record),
            record,
        };
        Ok(records
            .run(text, [("kind", kind.into())])?
            .into_iter()
            .map(of)
            .collect())
    }

    /// Refuses it unless it is approved, unexpired and unused.
    ///
    /// # Errors
    /// It is in another state, which the error names.
    pub fn check_approved(&self) -> Result<(), QueryError> {
        expect_state(&self.record, "approved")
    }

    /// Uses it up. It stays unused if the transaction does not commit.
    ///
    /// # Errors
    /// As [`Self::check_approved`], or the system graph cannot be changed.
    pub fn use_up(&self, records: &Records<'_>) -> Result<(), QueryError> {
        self.check_approved()?;
        mark_used(records, &self.id)
    }
}

/// A request for an approval.
#[derive(Clone, Debug)]
pub struct Request<'r> {
    /// What is asked for, such as `privacy.appeal`.
    pub kind: &'r str,
    /// What it is about. [`take`] finds the approval by it.
    pub subject: &'r str,
    /// What the approver agrees to, and the feature reads back.
    pub details: Parameters,
    /// The tenant whose users decide. Administrators of all tenants decide too, if they have the role.
    pub tenant: &'r str,
    /// The role that the approver must have, and the requester must not.
    pub role: &'r str,
    /// Why it is needed.
    pub reason: &'r str,
    /// When it expires; in a week if absent.
    pub expires: Option<SystemTime>,
}

impl Request<'_> {
    /// Records the request of the caller, and returns its id.
    ///
    /// # Errors
    /// The role does not exist or is the caller's own, or the caller has too many pending requests.
    pub fn file(&self, call: &Call<'_, '_>) -> Result<String, QueryError> {
        Ok(self.file_as_version(call)?.0)
    }

    /// The same, with the version of `system` that records it.
    ///
    /// # Errors
    /// As [`Self::file`].
    pub fn file_as_version(&self, call: &Call<'_, '_>) -> Result<(String, Version), QueryError> {
        let (person, role, now) = (Person::acting(call)?, self.role, MachineClock.now().0);
        if !call.directory.has_role(role)? {
            return Err(refused(format!("there is no role `{role}`")));
        }
        if person.has_role(role) {
            return Err(refused(format!(
                "you have the role `{role}` yourself; an approval must come from another role"
            )));
        }
        let id = hex::encode(rand::random::<[u8; 6]>());
        let requester = Value::String(Arc::clone(&person.principal.id));
        let approval = Value::map([
            ("id", id.as_str().into()),
            ("kind", self.kind.into()),
            ("subject", self.subject.into()),
            (
                "details",
                Value::Bytes(write_parameters(&self.details).into()),
            ),
            ("tenant", self.tenant.into()),
            ("role", role.into()),
            ("reason", self.reason.into()),
            ("requester", requester.clone()),
            (
                "requesterName",
                Value::String(Arc::clone(&person.principal.name)),
            ),
            ("requested", Value::Int(now)),
            (
                "expires",
                Value::Int(self.expires.map_or(now + VALIDITY, |time| time.0)),
            ),
            ("state", "pending".into()),
        ]);
        let activity = format!(
            "request approval {id} ({}) from the role `{role}`",
            self.kind
        );
        let (_, version) = call.directory.change_records(&call.actor(), &activity, |records| {
            let pending = "MATCH (a:Approval {requester: $requester, state: 'pending'}) WHERE a.expires > $now RETURN {count: count(a)}";
            let pending = records.run(pending, [("requester", requester.clone()), ("now", Value::Int(now))])?;
            if pending.iter().any(|pending| pending.count("count") >= PENDING_MAX) {
                return Err(refused(format!("you have {PENDING_MAX} pending requests; wait until one is decided or expires")));
            }
            records.run("CREATE (a:Approval) SET a = $approval", [("approval", approval.clone())])
        })?;
        Ok((id, version))
    }
}

/// The state of an approval now.
pub(crate) fn state(approval: &Record) -> Arc<str> {
    let stored = approval.text("state");
    let is_open = matches!(&*stored, "pending" | "approved");
    match is_open && approval.time("expires") <= Some(MachineClock.now()) {
        true => "expired".into(),
        false => stored,
    }
}

pub(crate) fn details(approval: &Record) -> Parameters {
    approval
        .bytes("details")
        .and_then(|bytes| read_parameters(&bytes))
        .unwrap_or_default()
}

/// An approval that passes a test. To everybody else it does not exist.
pub(crate) fn find(
    records: &Records<'_>,
    id: &str,
    may_see: impl Fn(&Record) -> bool,
) -> Result<Record, QueryError> {
    let found = records.run(
        "MATCH (a:Approval {id: $id}) RETURN properties(a)",
        [("id", id.into())],
    )?;
    let found = found.into_iter().find(may_see);
    found.ok_or_else(|| {
        refused(format!(
            "there is no approval `{id:.40}` for you; `retrograph approval list` shows yours"
        ))
    })
}

pub(crate) fn expect_state(approval: &Record, expected: &str) -> Result<(), QueryError> {
    match state(approval) {
        state if *state == *expected => Ok(()),
        state => Err(refused(format!(
            "approval {} is {state}, not {expected}",
            approval.text("id")
        ))),
    }
}

/// Approves or refuses a request, and returns the version of `system` that records it.
pub(crate) fn decide(
    call: &Call<'_, '_>,
    id: &str,
    is_approved: bool,
    comment: Option<&str>,
) -> Result<Version, QueryError> {
    let person = Person::acting(call)?;
    let (verb, state) = if is_approved {
        ("approve", "approved")
    } else {
        ("refuse", "refused")
    };
    let decided = call.directory.change_records(
        &call.actor(),
        &format!("{verb} request {id:.40}"),
        |records| {
            let approval = find(records, id, |approval| {
                person.is_asked(approval) || person.has_requested(approval)
            })?;
            if person.has_requested(&approval) {
                return Err(Refusal::Forbidden(
                    "a request must be decided by a second person".to_owned(),
                )
                .into());
            }
            expect_state(&approval, "pending")?;
            let decision = Value::map([
                ("state", state.into()),
                ("approver", Value::String(Arc::clone(&person.principal.id))),
                (
                    "approverName",
                    Value::String(Arc::clone(&person.principal.name)),
                ),
                ("comment", comment.map_or(Value::Null, Value::from)),
                ("decided", Value::Int(MachineClock.now().0)),
            ]);
            records.run(
                "MATCH (a:Approval {id: $id}) SET a += $decision",
                [("id", id.into()), ("decision", decision)],
            )
        },
    );
    Ok(decided?.1)
}

pub(crate) fn mark_used(records: &Records<'_>, id: &str) -> Result<(), QueryError> {
    let text = "MATCH (a:Approval {id: $id}) SET a.state = 'used', a.used = $now";
    records
        .run(
            text,
            [("id", id.into()), ("now", Value::Int(MachineClock.now().0))],
        )
        .map(drop)
}

/// Uses up the oldest valid approval that a user has for a kind and subject, and returns its id and details. It stays
/// unused if the transaction does not commit.
///
/// # Errors
/// The system graph cannot be read or changed.
pub fn take(
    records: &Records<'_>,
    kind: &str,
    subject: &str,
    requester: &str,
) -> Result<Option<(Arc<str>, Parameters)>, QueryError> {
    let text = "MATCH (a:Approval {kind: $kind, subject: $subject, requester: $requester, state: 'approved'}) \
                RETURN properties(a) ORDER BY a.requested";
    let found = records.run(
        text,
        [
            ("kind", kind.into()),
            ("subject", subject.into()),
            ("requester", requester.into()),
        ],
    )?;
    let Some(approval) = found
        .into_iter()
        .find(|approval| &*state(approval) == "approved")
    else {
        return Ok(None);
    };
    mark_used(records, &approval.text("id"))?;
    Ok(Some((approval.text("id"), details(&approval))))
}

/// All requests of a kind and subject, the latest first, for approvals that are kept as evidence and never used. The `state`
/// of each is as it was recorded, whether or not the request has expired since.
///
/// # Errors
/// The system graph cannot be read.
pub fn decisions(
    records: &Records<'_>,
    kind: &str,
    subject: &str,
) -> Result<Vec<Record>, QueryError> {
    let text = "MATCH (a:Approval {kind: $kind, subject: $subject}) RETURN properties(a) ORDER BY a.requested DESC";
    records.run(text, [("kind", kind.into()), ("subject", subject.into())])
}
