//! The procedures `keyring.*`.

use std::path::Path;

use retrograph_approvals::{GuardedChange, commit_guarded};
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_escrow::PublicKey;
use retrograph_graph::rows::meta::CUSTODY_FORMAT;
use retrograph_graph::value::Value;
use retrograph_identity::{Author, DEFAULT_TENANT, Records, Rows};
use retrograph_keyring::Keyring;
use retrograph_server::Field;
use url::Url;

use super::{Settings, add_holders, backup, find, holders, settings, settle_all};
use crate::OMBUDSPERSON;
use crate::procedure::{Call, Declared, failed, int, list_of, refused, texts_type};
use crate::two_persons::{has_approvers, trusted_from};

pub(crate) fn procedures() -> Vec<Declared> {
    let statuses = || {
        vec![
            ("keyring", Type::String),
            ("member", Type::Integer),
            ("epoch", Type::Integer),
            ("backup", Type::String),
            ("custodians", texts_type()),
            ("problem", Type::String),
        ]
    };
    let configuring = |name, description, body| Declared {
        name,
        needs: Needs::ADMINISTER,
        description,
        parameters: vec![("backup", Type::String), ("custodians", Type::Map)],
        required: 2,
        results: statuses(),
        body,
    };
    vec![
        configuring(
            "keyring.create",
            "Makes the keyring for personal properties. Its `backup` is kept at a URL, sealed to two `custodians`: a map from \
             their names to their public keys.",
            create,
        ),
        configuring(
            "keyring.configure",
            "Moves the backup of the keyring, or seals it to other custodians, which takes a second person.",
            configure,
        ),
        Declared {
            name: "keyring.status",
            needs: Needs::INSPECT,
            description: "For each member that may have the keyring, the epoch of its copy and of the backup, or what is wrong.",
            parameters: Vec::new(),
            required: 0,
            results: statuses(),
            body: status,
        },
        Declared {
            name: "keyring.writeOff",
            needs: Needs::ADMINISTER,
            description: "Declares that the `copy` of the keyring on a former member, or at a former URL, has been destroyed by other means.",
            parameters: vec![("copy", Type::String)],
            required: 1,
            results: statuses(),
            body: write_off,
        },
    ]
}

/// The settings of a new keyring, without its id, with the store and the custodians that the arguments give.
fn given(call: &Call<'_, '_>) -> Result<Settings, QueryError> {
    let url = call.arguments.text(0)?.trim_end_matches('/').to_owned();
    let (mut names, mut keys) = (Vec::new(), Vec::new());
    for (name, key) in call.arguments.map(1)? {
        let Value::String(key) = key else {
            return Err(call.arguments.wrong(
                1,
                "a map from the names of two custodians to their public keys",
            ));
        };
        let key = PublicKey::from_pem(key)
            .map_err(|error| refused(format!("the key of `{name:.40}`: {error}")))?;
        names.push(name.clone());
        keys.push(key.to_pem());
    }
    if names.len() != 2 || keys[0] == keys[1] {
        return Err(refused(
            "the keyring needs two custodians with different names and different keys",
        ));
    }
    let directory = Url::parse(&url)
        .ok()
        .and_then(|url| url.to_file_path().ok());
    let data = call.database.path().canonicalize().map_err(failed)?;
    // The directory may not exist yet, and may be reached by a link.
    let existing = directory
        .as_deref()
        .and_then(|it: &Path| it.ancestors().find_map(|it| it.canonicalize().ok()));
    if existing.is_some_and(|existing| existing.starts_with(&data)) {
        return Err(refused(
            "the backup of the keyring must lie outside the data directory",
        ));
    }
    Ok(Settings {
        id: "".into(),
        backup: url.into(),
        custodians: names,
        custodian_keys: keys.into_iter().map(Into::into).collect(),
        revision: 1,
        former_backups: Vec::new(),
        earlier_backups: None,
        written_off: None,
        holders: vec![call.custody.member_id().to_string().into()],
    })
}

fn create(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (database, mut given, _changing) =
        (call.database, given(call)?, call.custody.changing.lock());
    let exists = || {
        refused(
            "the database has a keyring already; `retrograph keyring configure` changes its backup",
        )
    };
    if find(&database.records()?)?.is_some() {
        return Err(exists());
    }
    if !database.system_graph().require_format(CUSTODY_FORMAT)? {
        return Err(refused(format!(
            "a keyring needs storage format {CUSTODY_FORMAT}, which a member does not allow yet"
        )));
    }
    // The backup is written before the record, so the approval is used up first.
    commit_guarded(
        database,
        &Author::from(call.context.caller),
        "create a keyring",
        |records| {
            let subject = format!(
                "create a keyring that is sealed to {}",
                custodians(&given)?.join(" and ")
            );
            let is_guarded = call.custody.has_token_approvers || has_approvers(records)?;
            is_guarded
                .then(|| sealing(records, subject, &given))
                .transpose()
        },
    )?;
    // One that was restored, or that an interrupted call has left, is taken over.
    let keyring = database
        .keyring()
        .install(Keyring::generate())
        .map_err(failed)?;
    given.id = keyring.id().as_str().into();
    backup::write(
        call.custody,
        &keyring,
        &given,
        &mut call.custody.backing_up.lock(),
    )
    .map_err(refused)?;
    database.change_records(
        &call.by(format!("create keyring {}", keyring.id())),
        |records| {
            if find(records)?.is_some() {
                return Err(exists());
            }
            records.create(&given)
        },
    )?;
    add_holders(call.custody, database)?;
    status(call)
}

fn configure(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (database, _changing) = (call.database, call.custody.changing.lock());
    let before = settings(&database.records()?)?;
    let given = given(call)?;
    // The former store is listed before the new one has a copy, and the new one is tried before anything is deleted.
    let earlier = format!(
        "{}, sealed to {}",
        before.backup,
        custodians(&before)?.join(" and ")
    );
    (call.custody.open_store)(&given.backup)
        .and_then(|store| store.list("").map_err(super::text_of))
        .map_err(refused)?;
    let (author, activity) = (
        Author::from(call.context.caller),
        format!("back the keyring up to {}", given.backup),
    );
    commit_guarded(database, &author, &activity, |records| {
        let mut settings = settings(records)?;
        let (old, new) = (custodians(&settings)?, custodians(&given)?);
        settings.former_backups.push(settings.backup);
        settings.former_backups.retain(|url| *url != given.backup);
        settings
            .earlier_backups
            .get_or_insert_default()
            .push(earlier.as_str().into());
        let settings = Settings {
            backup: given.backup.clone(),
            custodians: given.custodians.clone(),
            custodian_keys: given.custodian_keys.clone(),
            revision: settings.revision + 1,
            ..settings
        };
        records.save(&[], &settings)?;
        let subject = format!(
            "seal the keyring to {} in the place of {}",
            new.join(" and "),
            old.join(" and ")
        );
        (old != new)
            .then(|| sealing(records, subject, &given))
            .transpose()
    })?;
    status(call)
}

/// The guarded change that lets the custodians of some settings open the keyring.
fn sealing(
    records: &Records<'_>,
    subject: String,
    settings: &Settings,
) -> Result<GuardedChange, QueryError> {
    Ok(GuardedChange {
        kind: None,
        subject,
        circumstances: settings.custodian_keys.concat(),
        role: OMBUDSPERSON,
        tenant: DEFAULT_TENANT.into(),
        concerned: Vec::new(),
        approvable_from: trusted_from(records)?,
    })
}

/// The names of the custodians, with the fingerprints of their keys.
fn custodians(settings: &Settings) -> Result<[String; 2], QueryError> {
    let custodians = backup::custodians(settings).map_err(refused)?;
    Ok(custodians.map(|it| format!("{} ({})", it.name, it.key.fingerprint())))
}

fn status(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let settings = settings(&call.database.records()?)?;
    let custodians = list_of(custodians(&settings)?);
    let row = |(member, settled): (u64, Result<super::members::Settled, String>)| {
        let [epoch, backup, problem] = match settled {
            Ok(settled) => [
                int(settled.epoch),
                Value::string(settled.backup),
                Value::Null,
            ],
            Err(problem) => [Value::Null, Value::Null, Value::string(problem)],
        };
        vec![
            settings.id.to_value(),
            int(member),
            epoch,
            backup,
            custodians.clone(),
            problem,
        ]
    };
    Ok(settle_all(call.custody, call.database, &settings)
        .into_iter()
        .map(row)
        .collect())
}

fn write_off(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (database, copy) = (
        call.database,
        call.arguments.text(0)?.trim_end_matches('/').to_owned(),
    );
    let members = database
        .members()
        .map_err(failed)?
        .into_iter()
        .map(|member| member.id.0);
    let members = Vec::from_iter(members.chain([call.custody.member_id()]));
    database.change_records(&call.by(format!("write off the copy of the keyring at {copy:.200}")), |records| {
        let settings = settings(records)?;
        let former = holders(&settings).into_iter().filter(|member| !members.contains(member)).map(|member| member.to_string());
        let former = Vec::from_iter(former.chain(settings.former_backups.iter().map(ToString::to_string)));
        let is_present = *settings.backup == *copy && backup::may_delete_softly(&copy);
        if !former.contains(&copy) && !is_present {
            let known = if former.is_empty() { "none".to_owned() } else { former.join(", ") };
            return Err(refused(format!("only a former member or a former backup can be written off, and there are: {known}")));
        }
        let text = "MATCH (k:Keyring) SET k.holders = [it IN k.holders WHERE it <> $copy], \
                    k.formerBackups = [it IN k.formerBackups WHERE it <> $copy], k.writtenOff = coalesce(k.writtenOff, []) + $copy";
        records.run(text, [("copy", copy.as_str().into())])
    })?;
    // What is still wrong is in the rows.
    let _ = call.custody.maintain();
    status(call)
}
