//! The release of a deposit: a request, its approval, a share from each custodian, and one collection.

use std::sync::Arc;

use retrograph_approvals::{Approval, Request, in_person, reason};
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, Parameters, QueryError};
use retrograph_escrow::{Envelope, PublicKey, SHARE_BYTES};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry, ForUsers, Principal, Records, Rows};
use retrograph_server::{Field, datetime};

use super::Deposit;
use super::{TAKING_PART, bytes, public_key, receipted, step};
use crate::OMBUDSPERSON;
use crate::procedure::{failed, list_of, refused, texts_type};

const KIND: &str = "escrow.release";

pub(super) fn entries() -> Vec<Entry> {
    let request = Signature::new(
        TAKING_PART,
        "escrow.request",
        "Asks an ombudsperson to approve the release of a `deposit` to the holder of a public `key`. It expires after `days`, or a week.",
    );
    let requests = Signature::new(
        Needs::LOGIN,
        "escrow.requests",
        "The requests that the caller has made, or of whose deposit the caller is the depositor or a custodian, the latest first.",
    );
    let share = Signature::new(
        Needs::LOGIN,
        "escrow.share",
        "For a custodian, their sealed share of the deposit of an approved `request`, and the key to pass it on to.",
    );
    let unlock = Signature::new(
        TAKING_PART,
        "escrow.unlock",
        "Records the `share` that a custodian has sealed to the key of an approved `request`.",
    );
    let release = Signature::new(
        TAKING_PART,
        KIND,
        "Gives the requester the envelope and both shares of an approved `request`, once. It refuses if the shares are not for the public `key`.",
    );
    let request = request
        .takes("deposit", Type::String)
        .takes("key", Type::String)
        .takes("reason", Type::String)
        .may_take("days", Type::Integer);
    let requests = [
        "request",
        "state",
        "deposit",
        "description",
        "requester",
        "reason",
        "approver",
        "recipient",
    ]
    .into_iter()
    .fold(requests, |entry, column| entry.gives(column, Type::String));
    let share = share
        .takes("request", Type::String)
        .gives("deposit", Type::String)
        .gives("custodian", Type::String)
        .gives("key", Type::Bytes)
        .gives("share", Type::Bytes);
    vec![
        receipted(request.gives("request", Type::String)).rows(self::request),
        requests
            .gives("waitsFor", texts_type())
            .gives("expires", Type::DateTime)
            .rows(self::requests),
        share.gives("recipient", Type::String).rows(self::share),
        receipted(
            unlock
                .takes("request", Type::String)
                .takes("share", Type::Bytes)
                .gives("waitsFor", texts_type()),
        )
        .rows(self::unlock),
        receipted(
            release
                .takes("request", Type::String)
                .takes("key", Type::String)
                .gives("envelope", Type::Bytes)
                .gives("shares", Type::Any),
        )
        .rows(self::release),
    ]
}

fn deposit_named(records: &Records<'_>, id: &str) -> Result<Option<Deposit>, QueryError> {
    Ok(records.find(&[("id", id.into())])?.pop())
}

/// A request with its deposit.
struct Release {
    approval: Approval,
    deposit: Deposit,
    /// The shares that the custodians have passed on, in their order.
    shares: Vec<Value>,
}

impl Release {
    fn of(records: &Records<'_>, approval: Approval) -> Result<Option<Self>, QueryError> {
        let Some(deposit) = deposit_named(records, &approval.subject)? else {
            return Ok(None);
        };
        let passed = records.run(
            "MATCH (s:ReleasedShare {request: $id}) RETURN properties(s)",
            [("id", Value::String(Arc::clone(&approval.id)))],
        )?;
        let share_of = |custodian: &Arc<str>| {
            passed
                .iter()
                .find(|it| it.text("custodian") == *custodian)
                .map_or(Value::Null, |it| it.value("share"))
        };
        let shares = deposit.custodians.iter().map(share_of).collect();
        Ok(Some(Self {
            approval,
            deposit,
            shares,
        }))
    }

    /// The approved request that the first argument names, if the caller has a part in it.
    fn approved(
        call: &Call<'_, '_>,
        records: &Records<'_>,
        has_part: impl Fn(&Self) -> bool,
        part: &str,
    ) -> Result<Self, QueryError> {
        let id = call.arguments.text(0)?;
        let found = Approval::all(records, KIND)?
            .into_iter()
            .find(|approval| *approval.id == *id);
        let found = found
            .map(|approval| Self::of(records, approval))
            .transpose()?
            .flatten()
            .filter(has_part);
        let found = found.ok_or_else(|| refused(format!("there is no request `{id:.40}` of which you are {part}; `retrograph escrow requests` shows yours")))?;
        found.approval.check_approved()?;
        Ok(found)
    }

    fn place_of(&self, user: &Principal) -> Option<usize> {
        self.deposit
            .custodians
            .iter()
            .position(|custodian| *custodian == user.id)
    }

    /// The custodians who have not passed on their share.
    fn missing(&self) -> Vec<Arc<str>> {
        let names = self
            .deposit
            .custodian_names
            .iter()
            .cloned()
            .zip(&self.shares);
        names
            .filter(|(_, share)| share.is_null())
            .map(|(name, _)| name)
            .collect()
    }

    fn recipient(&self) -> Result<PublicKey, QueryError> {
        match self.approval.details()?.get("key") {
            Some(Value::Bytes(key)) => key[..].try_into().map(PublicKey).map_err(failed),
            _ => Err(refused("the request names no key")),
        }
    }

    fn envelope(&self, records: &Records<'_>) -> Result<Arc<[u8]>, QueryError> {
        let found = records.run(
            "MATCH (e:DepositEnvelope {id: $id}) RETURN properties(e)",
            [("id", self.deposit.id.to_value())],
        )?;
        found
            .first()
            .and_then(|it| it.bytes("envelope"))
            .ok_or_else(|| refused("the deposit has no envelope"))
    }
}

fn request(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (user, id, key) = (
        in_person(call)?,
        call.arguments.text(0)?,
        public_key(call, 1)?,
    );
    let deposit = deposit_named(&call.directory.records()?, &id)?
        .filter(|it| user.is_operator || it.tenant == user.tenant);
    let deposit =
        deposit.ok_or_else(|| refused(format!("there is no deposit `{id:.40}` in your tenant")))?;
    let details = [
        ("description", deposit.description.to_value()),
        ("recipient", Value::string(key.fingerprint())),
        ("key", Value::Bytes(key.0.into())),
    ];
    let request = Request {
        kind: KIND,
        subject: &id,
        details: Parameters::from(details.map(|(name, value)| (name.to_owned(), value))),
        tenant: &deposit.tenant,
        role: OMBUDSPERSON,
        reason: &reason(&call.arguments, 2)?,
        expires: call.arguments.days(3)?,
    };
    let (request, version) = request.file_as_version(call)?;
    Ok(step(call, vec![Value::string(request)], version))
}

fn requests(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (user, records, mut rows) = (
        call.user()?.principal()?,
        call.directory.records()?,
        Rows::new(),
    );
    for approval in Approval::all(&records, KIND)? {
        let release = Release::of(&records, approval)?;
        let Some(release) = release.filter(|it| {
            [&it.approval.requester, &it.deposit.depositor].contains(&&user.id)
                || it.place_of(&user).is_some()
        }) else {
            continue;
        };
        let approval = &release.approval;
        let mut row =
            Vec::from([&approval.id, &approval.state(), &approval.subject].map(Field::to_value));
        row.push(release.deposit.description.to_value());
        row.extend([&approval.requester_name, &approval.reason].map(Field::to_value));
        row.push(approval.approver_name.to_value());
        row.extend([
            Value::string(release.recipient()?.fingerprint()),
            list_of(release.missing()),
            datetime(approval.expires),
        ]);
        rows.push(row);
    }
    Ok(rows)
}

fn share(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (user, records) = (in_person(call)?, call.directory.records()?);
    let release = Release::approved(
        call,
        &records,
        |it| it.place_of(&user).is_some(),
        "a custodian",
    )?;
    let envelope = Envelope::decode(&release.envelope(&records)?).map_err(failed)?;
    let own = &envelope.custodians[release.place_of(&user).unwrap_or(0)];
    let (key, share) = (Value::Bytes(own.key.into()), Value::Bytes(own.share.into()));
    Ok(vec![vec![
        release.deposit.id.to_value(),
        own.name.as_str().into(),
        key,
        share,
        Value::string(release.recipient()?.to_pem()),
    ]])
}

fn unlock(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (user, id, share) = (in_person(call)?, call.arguments.text(0)?, bytes(call, 1)?);
    if share.len() != SHARE_BYTES {
        return Err(call
            .arguments
            .wrong(1, &format!("a sealed share of {SHARE_BYTES} bytes")));
    }
    let activity = format!("pass on a share for escrow request {id:.40}");
    let (missing, version) = call.directory.change_records(&call.actor(), &activity, |records| {
        let find = || Release::approved(call, records, |it| it.place_of(&user).is_some(), "a custodian");
        find()?;
        let text = "MERGE (s:ReleasedShare {request: $request, custodian: $user}) SET s.share = $share";
        records.run(text, [("request", id.as_str().into()), ("user", Value::String(Arc::clone(&user.id))), ("share", Value::Bytes(Arc::clone(&share)))])?;
        Ok(find()?.missing())
    })?;
    Ok(step(call, vec![list_of(missing)], version))
}

fn release(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (user, id, key) = (
        in_person(call)?,
        call.arguments.text(0)?,
        public_key(call, 1)?,
    );
    let activity = format!("collect the deposit of escrow request {id:.40}");
    let (row, version) = call
        .directory
        .change_records(&call.actor(), &activity, |records| {
            let release = Release::approved(
                call,
                records,
                |it| it.approval.requester == user.id,
                "the requester",
            )?;
            if let missing @ [_, ..] = &release.missing()[..] {
                return Err(refused(format!(
                    "both custodians are needed, and the release still waits for {}",
                    missing.join(" and ")
                )));
            }
            let recipient = release.recipient()?;
            if recipient != key {
                return Err(refused(format!(
                    "the shares are sealed to the key of the request, {}, and not to this one",
                    recipient.fingerprint()
                )));
            }
            release.approval.use_up(records)?;
            Ok(vec![
                Value::Bytes(release.envelope(records)?),
                Value::List(release.shares.into()),
            ])
        })?;
    Ok(step(call, row, version))
}
