//! The life of an approval: pending, then approved or refused, then used once. It expires at any point before its use.

use std::cmp::Reverse;
use std::sync::Arc;

use retrograph_engine::{Parameters, QueryError, Refusal};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Principal, Proof, Records};
use retrograph_server::{damaged_record, read_parameters, record, write_parameters};

use crate::refused;

/// For how long a request can be decided and used, unless it says otherwise: a week, in microseconds.
pub(crate) const VALIDITY: i64 = 7 * 86_400_000_000;

/// How many requests of one user may be pending.
const PENDING_MAX: usize = 20;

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

    pub(crate) fn has_requested(&self, approval: &Approval) -> bool {
        approval.requester == self.principal.id
    }

    /// Whether a guarded change concerns them.
    pub(crate) fn is_concerned(&self, approval: &Approval) -> bool {
        approval
            .concerned
            .iter()
            .flatten()
            .any(|id| *id == self.principal.id)
    }

    /// Whether they have the approver's role, in the tenant that the request is addressed to. A guarded change is put to the approvers of
    /// all tenants, because an administrator can move to any tenant.
    pub(crate) fn is_asked(&self, approval: &Approval) -> bool {
        let is_in_tenant = approval.waits_until.is_some()
            || self.principal.is_operator
            || approval.tenant == self.principal.tenant;
        is_in_tenant && self.has_role(&approval.role)
    }
}

/// The caller, who must not be acting for another user.
///
/// # Errors
/// The caller is impersonating, or has not logged in.
pub fn in_person(call: &Call<'_, '_>) -> Result<Principal, QueryError> {
    Ok(Person::acting(call)?.principal)
}

record! {
    /// A request for an approval, with what has become of it.
    #[derive(Debug)]
    pub struct Approval: "Approval" {
        /// What identifies the request.
        "id" => id: Arc<str>,
        /// What is asked for, such as `privacy.appeal`.
        "kind" => kind: Arc<str>,
        /// What the request is about.
        "subject" => subject: Arc<str>,
        /// The encoded [details](Self::details).
        "details" => encoded_details: Arc<[u8]>,
        /// The tenant whose users decide.
        "tenant" => tenant: Arc<str>,
        /// The role that the approver must have.
        "role" => role: Arc<str>,
        /// Why the approval is needed.
        "reason" => reason: Arc<str>,
        /// The id of the user who asked.
        "requester" => requester: Arc<str>,
        /// The name of that user.
        "requesterName" => requester_name: Arc<str>,
        /// When the request was filed.
        "requested" => requested: SystemTime,
        /// Until when the request can be decided and used.
        "expires" => expires: SystemTime,
        /// `pending`, `approved`, `refused` or `used`, whether or not the request has expired since.
        "state" => recorded_state: Arc<str>,
        /// The id of the user who decided.
        "approver" => approver: Option<Arc<str>>,
        /// The name of that user.
        "approverName" => approver_name: Option<Arc<str>>,
        /// What that user had to say.
        "comment" => comment: Option<Arc<str>>,
        /// When the request was decided.
        "decided" => decided: Option<SystemTime>,
        /// When the approval was used.
        "used" => used: Option<SystemTime>,
        /// From when a [guarded change](crate::GuardedChange) can be made without an approval, unless somebody has refused it.
        "waitsUntil" => waits_until: Option<SystemTime>,
        /// The ids of the users whom such a change concerns. They can refuse it.
        "concerned" => concerned: Option<Vec<Arc<str>>>,
    }
}

impl Approval {
    /// The requests that have some properties, the latest first.
    pub(crate) fn matching(
        records: &Records<'_>,
        key: &[(&'static str, Value)],
    ) -> Result<Vec<Self>, QueryError> {
        let mut found = records.find::<Self>(key)?;
        // A request from before a restore may have been used or refused after the backup.
        if let Some(restore) = records.last_restore()? {
            let end = restore.time.min(MachineClock.now());
            for approval in found.iter_mut().filter(|it| it.requested <= restore.time) {
                approval.expires = approval.expires.min(end);
            }
        }
        found.sort_by_key(|approval| Reverse(approval.requested));
        Ok(found)
    }

    /// The requests of a kind, the latest first.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn all(records: &Records<'_>, kind: &str) -> Result<Vec<Self>, QueryError> {
        Self::matching(records, &[("kind", kind.into())])
    }

    /// The state now: `pending`, `approved`, `refused`, `used` or `expired`.
    #[must_use]
    pub fn state(&self) -> Arc<str> {
        let is_open = matches!(&*self.recorded_state, "pending" | "approved");
        match is_open && self.expires <= MachineClock.now() {
            true => "expired".into(),
            false => Arc::clone(&self.recorded_state),
        }
    }

    /// What the approver agrees to.
    ///
    /// # Errors
    /// The record is damaged.
    pub fn details(&self) -> Result<Parameters, QueryError> {
        read_parameters(&self.encoded_details).ok_or_else(|| damaged_record("Approval", "details"))
    }

    fn expect_state(&self, expected: &str) -> Result<(), QueryError> {
        match self.state() {
            state if *state == *expected => Ok(()),
            state => Err(refused(format!(
                "approval {} is {state}, not {expected}",
                self.id
            ))),
        }
    }

    /// Refuses the request unless it is approved, unexpired and unused.
    ///
    /// # Errors
    /// The request is in another state, which the error names.
    pub fn check_approved(&self) -> Result<(), QueryError> {
        self.expect_state("approved")
    }

    /// Uses the approval up. It stays unused if the transaction does not commit.
    ///
    /// # Errors
    /// As [`Self::check_approved`], or the system graph cannot be changed.
    pub fn use_up(&self, records: &Records<'_>) -> Result<(), QueryError> {
        self.check_approved()?;
        self.mark_used(records)
    }

    pub(crate) fn mark_used(&self, records: &Records<'_>) -> Result<(), QueryError> {
        let used = Self {
            recorded_state: "used".into(),
            used: Some(MachineClock.now()),
            ..self.clone()
        };
        used.save(records)
    }

    /// The activity of the commit that files it.
    pub(crate) fn filing(&self) -> String {
        format!(
            "request approval {} ({}) from the role `{}`",
            self.id, self.kind, self.role
        )
    }

    pub(crate) fn file(&self, records: &Records<'_>) -> Result<(), QueryError> {
        let key = [
            ("requester", (*self.requester).into()),
            ("state", "pending".into()),
        ];
        let pending = Self::matching(records, &key)?;
        if pending
            .iter()
            .filter(|pending| pending.expires > self.requested)
            .count()
            >= PENDING_MAX
        {
            return Err(refused(format!(
                "you have {PENDING_MAX} pending requests; wait until one is decided or expires"
            )));
        }
        records.create(self)
    }

    fn save(&self, records: &Records<'_>) -> Result<(), QueryError> {
        records.save(&[("id", (*self.id).into())], self)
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
        let (person, role) = (Person::acting(call)?, self.role);
        if !call.directory.has_role(role)? {
            return Err(refused(format!("there is no role `{role}`")));
        }
        if person.has_role(role) {
            return Err(refused(format!(
                "you have the role `{role}` yourself; an approval must come from another role"
            )));
        }
        let approval = self.pending((person.principal.id, person.principal.name));
        let (_, version) =
            call.directory
                .change_records(&call.actor(), &approval.filing(), |records| {
                    approval.file(records)
                })?;
        Ok((approval.id.to_string(), version))
    }

    /// The record of a request by the user with an id and a name.
    pub(crate) fn pending(&self, (requester, requester_name): (Arc<str>, Arc<str>)) -> Approval {
        let now = MachineClock.now();
        Approval {
            id: hex::encode(rand::random::<[u8; 6]>()).into(),
            kind: self.kind.into(),
            subject: self.subject.into(),
            encoded_details: write_parameters(&self.details).into(),
            tenant: self.tenant.into(),
            role: self.role.into(),
            reason: self.reason.into(),
            requester,
            requester_name,
            requested: now,
            expires: self.expires.unwrap_or(SystemTime(now.0 + VALIDITY)),
            recorded_state: "pending".into(),
            approver: None,
            approver_name: None,
            comment: None,
            decided: None,
            used: None,
            waits_until: None,
            concerned: None,
        }
    }
}

/// An approval that passes a test. To everybody else it does not exist.
pub(crate) fn find(
    records: &Records<'_>,
    id: &str,
    may_see: impl Fn(&Approval) -> bool,
) -> Result<Approval, QueryError> {
    let found = Approval::matching(records, &[("id", id.into())])?;
    let found = found.into_iter().find(may_see);
    found.ok_or_else(|| {
        refused(format!(
            "there is no approval `{id:.40}` for you; `retrograph approval list` shows yours"
        ))
    })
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
                person.is_asked(approval)
                    || person.has_requested(approval)
                    || person.is_concerned(approval)
            })?;
            if person.has_requested(&approval) {
                return Err(Refusal::Forbidden(
                    "a request must be decided by a second person".to_owned(),
                )
                .into());
            }
            if is_approved && !person.is_asked(&approval) {
                let message = format!(
                    "you can refuse this request, but only the role `{}` can approve it",
                    approval.role
                );
                return Err(Refusal::Forbidden(message).into());
            }
            // A guarded change can be vetoed until it is made.
            let is_veto =
                !is_approved && approval.waits_until.is_some() && &*approval.state() == "approved";
            if !is_veto {
                approval.expect_state("pending")?;
            }
            let decided = Approval {
                recorded_state: state.into(),
                approver: Some(Arc::clone(&person.principal.id)),
                approver_name: Some(Arc::clone(&person.principal.name)),
                comment: comment.map(Arc::from),
                decided: Some(MachineClock.now()),
                ..approval
            };
            decided.save(records)
        },
    );
    Ok(decided?.1)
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
    let is_valid = |it: &Approval| *it.requester == *requester && &*it.state() == "approved";
    let Some(approval) = decisions(records, kind, subject)?
        .into_iter()
        .rfind(is_valid)
    else {
        return Ok(None);
    };
    approval.use_up(records)?;
    Ok(Some((Arc::clone(&approval.id), approval.details()?)))
}

/// All requests of a kind and subject, the latest first, for approvals that are kept as evidence and never used.
///
/// # Errors
/// The system graph cannot be read.
pub fn decisions(
    records: &Records<'_>,
    kind: &str,
    subject: &str,
) -> Result<Vec<Approval>, QueryError> {
    Approval::matching(
        records,
        &[("kind", kind.into()), ("subject", subject.into())],
    )
}
