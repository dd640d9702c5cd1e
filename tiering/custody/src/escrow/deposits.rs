//! Custodians and deposits.

use std::sync::Arc;

use retrograph_approvals::{in_person, reason};
use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_escrow::{Envelope, PublicKey};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Entry, ForUsers, Principal, Record, Records, Rows};
use retrograph_server::{Field, datetime, record};

use super::{TAKING_PART, bytes, public_key, receipted, step};
use crate::OMBUDSPERSON;
use crate::procedure::{failed, refused, texts_type};

/// The largest content of a deposit. Deposits are in `system`, which every member has.
pub const DEPOSIT_BYTES_MAX: usize = 8 << 20;

/// The most that one user may deposit in all.
const USER_BYTES_MAX: u64 = 64 << 20;

/// What a deposit takes beside its content, so that empty ones count too.
const OVERHEAD_BYTES: u64 = 4 << 10;

/// The activity of the commit that records a deposit. The receipt of that commit thus proves the commitment.
#[must_use]
pub fn deposit_activity(id: &str, commitment: &[u8; 32]) -> String {
    format!(
        "deposit {id} in escrow with commitment {}",
        hex::encode(commitment)
    )
}

record! {
    /// A deposit, without its envelope.
    pub(crate) struct Deposit: "Deposit" {
        "id" => id: Arc<str>,
        "description" => description: Arc<str>,
        "tenant" => tenant: Arc<str>,
        "depositor" => depositor: Arc<str>,
        "depositorName" => depositor_name: Arc<str>,
        "deposited" => deposited: SystemTime,
        /// The ids and the names of the custodians, in the order of their shares.
        "custodians" => custodians: Vec<Arc<str>>,
        "custodianNames" => custodian_names: Vec<Arc<str>>,
        "bytes" => bytes: u64,
        "commitment" => commitment: Arc<str>,
    }
}

pub(super) fn entries() -> Vec<Entry> {
    let enrol = Signature::new(
        TAKING_PART,
        "escrow.enrol",
        "Makes the caller a custodian with a public `key`. Earlier deposits stay sealed to the key of their time.",
    );
    let deposit = Signature::new(
        TAKING_PART,
        "escrow.deposit",
        "Keeps an `envelope` that the client has sealed to two custodians. The receipt proves what was deposited.",
    );
    let custodians = Signature::new(
        Needs::LOGIN,
        "escrow.custodians",
        "The custodians of the caller's tenant, with their public keys: all, or the one with a `name`.",
    );
    let list = Signature::new(
        Needs::LOGIN,
        "escrow.list",
        "The deposits that the caller has made or keeps. Ombudspersons and auditors see those of their tenant.",
    );
    vec![
        receipted(enrol.takes("key", Type::String).gives("fingerprint", Type::String)).rows(self::enrol),
        receipted(deposit.takes("envelope", Type::Bytes).takes("description", Type::String).gives("id", Type::String)).rows(self::deposit),
        custodians.may_take("name", Type::String).gives("name", Type::String).gives("fingerprint", Type::String).gives("key", Type::String).rows(|call| {
            let mut all = enrolled(&call.directory.records()?, &call.user()?.principal()?)?;
            if let Some(name) = call.arguments.optional_text(0)? {
                all.retain(|custodian| *custodian.text("name") == *name);
                all.first().ok_or_else(|| refused(format!("`{name:.64}` is no custodian; a user becomes one with `retrograph escrow enrol`")))?;
            }
            let row = |it: &Record| Ok(vec![it.value("name"), Value::string(key_of(it)?.fingerprint()), it.value("key")]);
            all.iter().map(row).collect()
        }),
        list.gives("id", Type::String)
            .gives("description", Type::String)
            .gives("depositor", Type::String)
            .gives("custodians", texts_type())
            .gives("bytes", Type::Integer)
            .gives("deposited", Type::DateTime)
            .gives("commitment", Type::String)
            .rows(self::list),
    ]
}

fn key_of(custodian: &Record) -> Result<PublicKey, QueryError> {
    PublicKey::from_pem(&custodian.text("key")).map_err(failed)
}

/// The custodians whom a user can name, by the names that they have now.
fn enrolled(records: &Records<'_>, user: &Principal) -> Result<Vec<Record>, QueryError> {
    let text = "MATCH (c:Custodian) WHERE $isOperator OR c.tenant = $tenant OPTIONAL MATCH (u:User {id: c.user}) \
                WITH c, u WHERE u IS NOT NULL OR NOT c.isLocal \
                RETURN c {.user, .key, name: coalesce(u.name, c.name)} AS found ORDER BY found.name";
    records.run(
        text,
        [
            ("isOperator", Value::Bool(user.is_operator)),
            ("tenant", Value::String(Arc::clone(&user.tenant))),
        ],
    )
}

fn enrol(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (user, key) = (in_person(call)?, public_key(call, 0)?);
    let fields = [
        ("name", Value::String(Arc::clone(&user.name))),
        ("tenant", Value::String(Arc::clone(&user.tenant))),
        ("key", Value::string(key.to_pem())),
    ];
    let parameters = || {
        [
            ("user", Value::String(Arc::clone(&user.id))),
            ("fields", Value::map(fields.clone())),
        ]
    };
    let activity = format!("enrol as a custodian with the key {}", key.fingerprint());
    let ((), version) = call.directory.change_users(&call.actor(), &activity, |records| {
        // The holder of the key takes over the deposits of a custodian whose user was dropped.
        let text = "MATCH (c:Custodian {key: $fields.key, isLocal: true}) WHERE NOT EXISTS { (:User {id: c.user}) } \
                    CALL (c) { MATCH (d:Deposit) WHERE c.user IN d.custodians \
                               SET d.custodians = [id IN d.custodians | CASE id WHEN c.user THEN $user ELSE id END] } \
                    DELETE c";
        records.run(text, parameters())?;
        if !records.run("MATCH (c:Custodian {key: $fields.key}) WHERE c.user <> $user RETURN {found: true}", parameters())?.is_empty() {
            return Err(refused("another custodian has this key; each custodian needs a key of their own"));
        }
        let text = "MERGE (c:Custodian {user: $user}) SET c += $fields, c.isLocal = EXISTS { (:User {id: $user}) }, c.enrolled = timestamp()";
        records.run(text, parameters()).map(drop)
    })?;
    Ok(step(call, vec![Value::string(key.fingerprint())], version))
}

fn deposit(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (user, given, description) = (
        in_person(call)?,
        bytes(call, 0)?,
        reason(&call.arguments, 1)?,
    );
    let too_large = || {
        refused(format!(
            "a deposit has at most {} MiB; encrypt a larger document, and deposit its key",
            DEPOSIT_BYTES_MAX >> 20
        ))
    };
    let envelope = Envelope::decode(
        Some(&given)
            .filter(|it| it.len() <= 2 * DEPOSIT_BYTES_MAX)
            .ok_or_else(too_large)?,
    )
    .map_err(failed)?;
    if envelope.content_bytes() > DEPOSIT_BYTES_MAX {
        return Err(too_large());
    }
    // Shares are tied to the id. With that of another envelope, such as a backup of the keyring, the custodians would open that one.
    let id = &envelope.id;
    if id.len() != 32
        || !id
            .bytes()
            .all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'))
    {
        return Err(refused(
            "the id of a deposit is 32 random hexadecimal digits",
        ));
    }
    let size = envelope.content_bytes() as u64;
    let ((), version) = call.directory.change_records(&call.actor(), &deposit_activity(id, &envelope.commitment), |records| {
        let enrolled = enrolled(records, &user)?;
        let custodians = envelope.custodians.iter().map(|share| {
            let found = enrolled.iter().find(|it| *it.text("name") == *share.name && key_of(it).is_ok_and(|key| key.0 == share.key));
            let unknown = || refused(format!("`{:.64}` is no custodian with this key; `escrow.custodians()` lists them", share.name));
            Ok(found.ok_or_else(unknown)?.text("user"))
        });
        let custodians: Vec<_> = custodians.collect::<Result<_, QueryError>>()?;
        let text = "OPTIONAL MATCH (d:Deposit) WHERE d.depositor = $user OR d.id = $id \
                    RETURN {count: count(d), bytes: sum(d.bytes), same: sum(CASE d.id WHEN $id THEN 1 ELSE 0 END)}";
        for earlier in records.run(text, [("user", Value::String(Arc::clone(&user.id))), ("id", id.as_str().into())])? {
            if earlier.count("same") > 0 {
                return Err(refused(format!("there is a deposit {id} already")));
            }
            if earlier.count("bytes") + size + earlier.count("count") * OVERHEAD_BYTES > USER_BYTES_MAX {
                return Err(refused(format!("one user can deposit {} MiB in all; encrypt documents, and deposit their keys", USER_BYTES_MAX >> 20)));
            }
        }
        records.create(&Deposit {
            id: id.as_str().into(),
            description: description.as_str().into(),
            tenant: Arc::clone(&user.tenant),
            depositor: Arc::clone(&user.id),
            depositor_name: Arc::clone(&user.name),
            deposited: MachineClock.now(),
            custodians,
            custodian_names: envelope.custodians.iter().map(|share| share.name.as_str().into()).collect(),
            bytes: size,
            commitment: hex::encode(envelope.commitment).into(),
        })?;
        let text = "CREATE (:DepositEnvelope {id: $id, envelope: $envelope})";
        records.run(text, [("id", id.as_str().into()), ("envelope", Value::Bytes(envelope.encode().into()))]).map(drop)
    })?;
    Ok(step(call, vec![id.as_str().into()], version))
}

fn list(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (user, caller) = (call.user()?.principal()?, call.context.caller);
    let oversees = caller.is_auditor
        || call
            .user()?
            .roles()?
            .iter()
            .any(|role| &**role == OMBUDSPERSON);
    let mut all: Vec<Deposit> = call.directory.records()?.read(
        "MATCH (d:Deposit) RETURN properties(d) ORDER BY d.deposited DESC",
        [],
    )?;
    all.retain(|deposit| {
        let takes_part = deposit.depositor == user.id || deposit.custodians.contains(&user.id);
        !caller.is_confined || takes_part || (oversees && deposit.tenant == user.tenant)
    });
    let row = |deposit: &Deposit| {
        vec![
            deposit.id.to_value(),
            deposit.description.to_value(),
            deposit.depositor_name.to_value(),
            deposit.custodian_names.to_value(),
            deposit.bytes.to_value(),
            datetime(deposit.deposited),
            deposit.commitment.to_value(),
        ]
    };
    Ok(all.iter().map(row).collect())
}
