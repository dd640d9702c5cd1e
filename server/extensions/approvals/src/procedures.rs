//! The procedures `approval.*`.

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Effect, Needs, Parameters, QueryError, Right};
use retrograph_errors::chain;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry, ForUsers};
use retrograph_server::{Field, SystemRecord, datetime};

use crate::approval::{self, Approval, Person, Request};
use crate::{reason, refused};

/// Anybody may call these; the approval itself says who takes part in it.
const TAKING_PART: Needs = Needs::new(Right::Login, Effect::Administration);

/// The kind of the requests that no feature of the server acts on.
const GENERAL: &str = "general";

pub(crate) fn entries() -> Vec<Entry> {
    vec![
        Signature::new(
            TAKING_PART,
            "approval.request",
            "Asks a user of another role to approve something that a script or a person then does. It expires after `days`, or a week.",
        )
        .takes("subject", Type::String)
        .takes("role", Type::String)
        .takes("reason", Type::String)
        .may_take("days", Type::Integer)
        .gives("id", Type::String)
        .rows(|call| {
            let request = Request {
                kind: GENERAL,
                subject: &reason(&call.arguments, 0)?,
                details: Parameters::new(),
                tenant: &call.user()?.principal()?.tenant,
                role: &call.arguments.text(1)?,
                reason: &reason(&call.arguments, 2)?,
                expires: call.arguments.days(3)?,
            };
            Ok(vec![vec![Value::string(request.file(call)?)]])
        }),
        deciding("approval.approve", "Approves another user's request, and returns the receipt of that commit.", true),
        deciding("approval.refuse", "Refuses another user's request, and returns the receipt of that commit.", false),
        Signature::new(
            TAKING_PART,
            "approval.use",
            "Uses up an approval of `approval.request`. It fails unless the caller's request is approved, unexpired and unused.",
        )
        .takes("id", Type::String)
        .does(use_up),
        list(),
    ]
}

fn deciding(name: &'static str, description: &'static str, is_approved: bool) -> Entry {
    Signature::new(TAKING_PART, name, description)
        .takes("id", Type::String)
        .may_take("comment", Type::String)
        .gives("version", Type::Integer)
        .gives("receipt", Type::Any)
        .rows(move |call| {
            let comment = call
                .arguments
                .optional_text(1)?
                .map(|_| reason(&call.arguments, 1))
                .transpose()?;
            let version = approval::decide(
                call,
                &call.arguments.text(0)?,
                is_approved,
                comment.as_deref(),
            )?;
            Ok(vec![vec![
                Value::Int(version.0.cast_signed()),
                receipt(call, version)?,
            ]])
        })
}

fn receipt(call: &Call<'_, '_>, version: Version) -> Result<Value, QueryError> {
    let database = call.directory.database();
    let receipt = database
        .commit_receipt(database.system_graph(), version)
        .map_err(|error| {
            refused(format!(
                "the decision is recorded as version {version} of `system`, but has no receipt: {}",
                chain(&error)
            ))
        })?;
    Ok(receipt.map_or(Value::Null, |bytes| Value::Bytes(bytes.into())))
}

fn use_up(call: &Call<'_, '_>) -> Result<(), QueryError> {
    let (person, id) = (Person::acting(call)?, call.arguments.text(0)?);
    let used = call.directory.change_records(
        &call.actor(),
        &format!("use approval {id:.40}"),
        |records| {
            let is_own =
                |approval: &Approval| person.has_requested(approval) && &*approval.kind == GENERAL;
            approval::find(records, &id, is_own)?.use_up(records)
        },
    );
    used.map(drop)
}

fn list() -> Entry {
    const TEXTS: [(&str, &str); 9] = [
        ("id", "id"),
        ("kind", "kind"),
        ("subject", "subject"),
        ("requester", "requesterName"),
        ("reason", "reason"),
        ("tenant", "tenant"),
        ("role", "role"),
        ("approver", "approverName"),
        ("comment", "comment"),
    ];
    const TIMES: [&str; 4] = ["requested", "expires", "decided", "used"];
    let description = "The requests that the caller has made or may decide, the latest first. Auditors see those to their tenant, and administrators all.";
    let entry =
        Signature::new(Needs::LOGIN, "approval.list", description).gives("state", Type::String);
    let entry = TEXTS.iter().fold(entry, |entry, (column, _)| {
        entry.gives(column, Type::String)
    });
    let entry = TIMES
        .iter()
        .fold(entry, |entry, column| entry.gives(column, Type::DateTime));
    entry
        .gives("details", Type::Map)
        .gives("waitsUntil", Type::DateTime)
        .rows(|call| {
            let (person, caller) = (Person::looking(call)?, call.context.caller);
            let is_audited = |approval: &Approval| {
                caller.is_auditor && approval.tenant == person.principal.tenant
            };
            let mut found = Approval::matching(&call.directory.records()?, &[])?;
            found.retain(|approval| {
                !caller.is_confined
                    || is_audited(approval)
                    || person.has_requested(approval)
                    || person.is_asked(approval)
                    || person.is_concerned(approval)
            });
            let row = |approval: &Approval| {
                let (mut row, properties) =
                    (vec![approval.state().to_value()], approval.properties());
                row.extend(TEXTS.map(|(_, key)| properties.value(key)));
                row.extend([approval.requested, approval.expires].map(datetime));
                row.extend([approval.decided, approval.used].map(datetime));
                row.extend([
                    Value::map(approval.details()?),
                    datetime(approval.waits_until),
                ]);
                Ok(row)
            };
            found.iter().map(row).collect()
        })
}
