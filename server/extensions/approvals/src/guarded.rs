//! Changes that would let one administrator be both persons of an approval.
//!
//! The first attempt at such a change is refused, and files a request. The same statement succeeds once an approver has agreed, or once
//! the request has waited for a week without a veto. The wait is the way out if no approver can log in any more.

use std::cell::RefCell;
use std::sync::Arc;

use retrograph_engine::{Parameters, QueryError, Refusal};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::{Author, Records};
use retrograph_server::Database;

use crate::approval::{Approval, Request, VALIDITY, decisions};
use crate::refused;

/// The kind of the requests.
const KIND: &str = "guard.change";

/// How long a request waits before it counts without an approval: a week, in microseconds.
pub const WAITING_PERIOD: i64 = 7 * 86_400_000_000;

/// A change that needs a second person.
#[derive(Clone, Debug)]
pub struct GuardedChange {
    /// The kind of a request that only an approval settles. Without one, it is a change of the guard itself, which may also be made
    /// after the waiting period.
    pub kind: Option<&'static str>,
    /// What is changed, in the words that the approver reads.
    pub subject: String,
    /// A digest of the circumstances that the approver relies on. A request does not count in other circumstances.
    pub circumstances: String,
    /// The role of the approvers.
    pub role: &'static str,
    /// The tenant whose auditors see the request.
    pub tenant: Arc<str>,
    /// The ids of the users who can veto it, besides the approvers.
    pub concerned: Vec<Arc<str>>,
    /// An approval that was given before this instant does not count.
    pub approvable_from: Option<SystemTime>,
}

impl GuardedChange {
    fn details(&self) -> Parameters {
        Parameters::from([(
            "circumstances".to_owned(),
            Value::string(&*self.circumstances),
        )])
    }

    /// The request of an author for this change that is pending or approved.
    fn open_request(
        &self,
        records: &Records<'_>,
        author: &Author,
    ) -> Result<Option<Approval>, QueryError> {
        for request in decisions(records, self.kind.unwrap_or(KIND), &self.subject)? {
            let is_open = matches!(&*request.state(), "pending" | "approved");
            if is_open && request.requester == author.id && request.details()? == self.details() {
                return Ok(Some(request));
            }
        }
        Ok(None)
    }

    fn is_allowed_by(&self, request: &Approval) -> bool {
        let is_approved = request
            .decided
            .is_some_and(|decided| self.approvable_from.is_none_or(|from| from <= decided));
        is_approved
            || request
                .waits_until
                .is_some_and(|end| end <= MachineClock.now())
    }

    fn new_request(&self, author: &Author, user: &Arc<str>, activity: &str) -> Approval {
        let waits_until = self
            .kind
            .is_none()
            .then(|| SystemTime(MachineClock.now().0 + WAITING_PERIOD));
        let request = Request {
            kind: self.kind.unwrap_or(KIND),
            subject: &self.subject,
            details: self.details(),
            tenant: &self.tenant,
            role: self.role,
            reason: activity,
            expires: waits_until.map(|end| SystemTime(end.0 + VALIDITY)),
        };
        Approval {
            waits_until,
            concerned: Some(self.concerned.clone()),
            ..request.pending((Arc::clone(&author.id), Arc::clone(user)))
        }
    }

    fn refusal(&self, request: &Approval) -> QueryError {
        let (id, role) = (&request.id, self.role);
        let refusal = |remedy: String| {
            let message = format!(
                "nothing was changed, because it takes two persons to {}. {remedy}",
                self.subject
            );
            Refusal::Forbidden(message).into()
        };
        let Some(end) = request.waits_until.map(SystemTime::datetime) else {
            return refusal(format!(
                "Repeat the statement after a user of the tenant `{}` with the role `{role}` has run `retrograph approval approve {id}`",
                self.tenant
            ));
        };
        let approval = match self
            .approvable_from
            .filter(|from| request.decided.is_some() || MachineClock.now() < *from)
        {
            Some(_) => format!(
                "Request {id} is filed, but the first `{role}` is too new to approve it. Repeat the statement"
            ),
            None => format!(
                "Repeat the statement after a user with the role `{role}` has run `retrograph approval approve {id}`, or"
            ),
        };
        refusal(format!(
            "{approval} from {end} on if nobody has refused the request"
        ))
    }
}

/// Commits `work`, unless that turns out to be a guarded change which the author may not make yet. An author who has not logged in
/// owns the files, and is not held back.
///
/// # Errors
/// The work or its commit fails, or the change needs a second person. A request is then filed, unless one is open.
pub fn commit_guarded(
    database: &Database,
    author: &Author,
    activity: &str,
    work: impl Fn(&Records<'_>) -> Result<Option<GuardedChange>, QueryError>,
) -> Result<Version, QueryError> {
    let unrequested = RefCell::new(None);
    let committed = database.change_records(&author.clone().commit(activity), |records| {
        let Some((change, user)) = work(records)?.zip(author.user.as_ref()) else {
            return Ok(());
        };
        if author.on_behalf_of.is_some() {
            let message = format!(
                "it takes two persons to {}, and that cannot be requested for another user",
                change.subject
            );
            return Err(Refusal::Forbidden(message).into());
        }
        // Nobody could veto during the waiting period, because a restored database admits only administrators.
        let confirmed =
            database.check_confirmed_or_scratch("makes no change that takes two persons");
        confirmed.map_err(|error| refused(error.to_string()))?;
        match change.open_request(records, author)? {
            Some(request) if change.is_allowed_by(&request) => request.mark_used(records),
            Some(request) => Err(change.refusal(&request)),
            None => Err(change.refusal(
                unrequested
                    .borrow_mut()
                    .insert(change.new_request(author, user, activity)),
            )),
        }
    });
    if let Some(request) = unrequested.into_inner() {
        database.change_records(&author.clone().commit(&request.filing()), |records| {
            request.file(records)
        })?;
        tracing::warn!(
            request = &*request.id,
            change = &*request.subject,
            "a guarded change waits for a second person"
        );
    }
    Ok(committed?.1)
}

/// How many guarded changes are requested, and are not yet made, refused or expired.
pub(crate) fn count_open(database: &Database) -> Result<usize, QueryError> {
    let all = Approval::all(&database.records()?, KIND)?;
    Ok(all
        .iter()
        .filter(|it| matches!(&*it.state(), "pending" | "approved"))
        .count())
}
