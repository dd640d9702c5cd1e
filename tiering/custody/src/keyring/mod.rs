//! The keyring of a database as a whole: who has a copy, and when a destroyed key is gone from all of them.
//!
//! ```text
//! (:Keyring {id, custodians, custodianKeys, backup, revision, formerBackups, earlierBackups, writtenOff, holders})
//! (:KeyDestruction {epoch, ranges})
//! ```
//!
//! `formerBackups` are stores that still have to be emptied. `earlierBackups` describes all earlier stores and custodians, for the
//! records of erasures: a copy that was taken from them is out of reach.
//!
//! `holders` are the members that may have a copy. A member is listed before it is given one, and stays listed after it has
//! left the cluster. A member has *settled* at an epoch when neither its file nor any backup that it reaches is older.

mod backup;
mod members;
mod procedures;

use retrograph_engine::QueryError;
use retrograph_errors::chain;
use retrograph_graph::value::Value;
use retrograph_keyring::KeyRange;
use retrograph_server::{Database, KeyringError, Record, Records};

pub(crate) use self::backup::Probes;
pub(crate) use self::members::{Settled, TOPIC, answer, settle_all};
pub(crate) use self::procedures::procedures;
use crate::custody::{has_records, own};
use crate::procedure::{failed, int, refused};
use crate::{Custody, erasure};

/// The record of the keyring.
pub(crate) fn settings(records: &Records<'_>) -> Result<Record, QueryError> {
    let found = records.run("MATCH (k:Keyring) RETURN properties(k)", [])?;
    found
        .into_iter()
        .next()
        .ok_or_else(|| failed(KeyringError::None))
}

/// The members that may have a copy of the keyring.
pub(crate) fn holders(settings: &Record) -> Vec<u64> {
    settings
        .texts("holders")
        .iter()
        .filter_map(|id| id.parse().ok())
        .collect()
}

/// Has all members destroy some keys, once the transaction commits. Returns the new epoch.
pub(crate) fn order_destruction(
    database: &Database,
    records: &Records<'_>,
    ranges: &[KeyRange],
) -> Result<u64, QueryError> {
    let ordered = records.run(
        "OPTIONAL MATCH (d:KeyDestruction) RETURN {last: max(d.epoch)}",
        [],
    )?;
    // A keyring from a backup may be ahead of a restored `system`.
    let own = database.keyring().current().map_err(failed)?.epoch();
    let epoch = ordered
        .iter()
        .map(|it| it.count("last"))
        .fold(own, u64::max)
        + 1;
    let ranges = Value::Bytes(KeyRange::encode_all(ranges).into());
    records.run(
        "CREATE (:KeyDestruction {epoch: $epoch, ranges: $ranges})",
        [("epoch", int(epoch)), ("ranges", ranges)],
    )?;
    Ok(epoch)
}

/// Lists the members of the cluster as holders.
fn add_holders(custody: &Custody, database: &Database) -> Result<(), QueryError> {
    let members = database
        .members()
        .map_err(failed)?
        .into_iter()
        .map(|member| member.id.0);
    let members = crate::procedure::list_of(
        members
            .chain([custody.member_id()])
            .map(|id| id.to_string()),
    );
    let text = "UNWIND $members AS member WITH DISTINCT member MATCH (k:Keyring) WITH k, collect(member) AS members \
                SET k.holders = k.holders + [member IN members WHERE NOT member IN k.holders]";
    let by = own("give the keyring to new members".to_owned());
    database
        .change_records(&by, |records| {
            records.run(text, [("members", members.clone())])
        })
        .map(drop)
}

/// Brings this member's copy and the backup up to date. The leader also finds out which erasures are final.
pub(crate) fn maintain(custody: &Custody, database: &Database) -> Result<(), QueryError> {
    if !has_records(database, "Keyring") {
        return Ok(());
    }
    if !database.leads() {
        return members::settle(custody, database)
            .map(drop)
            .map_err(refused);
    }
    add_holders(custody, database)?;
    let text = "MATCH (e:Erasure {state: 'erased'}) RETURN {epoch: e.epoch} LIMIT 1";
    let settings = settings(&database.records()?)?;
    if database.records()?.run(text, [])?.is_empty() {
        return members::settle(custody, database)
            .map(drop)
            .map_err(refused);
    }
    let settled = settle_all(custody, database, &settings);
    erasure::finalize(database, &settings, &settled)?;
    let failure = settled
        .into_iter()
        .find_map(|(member, epoch)| Some((member, epoch.err()?)));
    failure.map_or(Ok(()), |(member, cause)| {
        Err(refused(format!(
            "an erasure is not final because of member {member}: {cause}"
        )))
    })
}

fn text_of(error: impl std::error::Error) -> String {
    chain(&error)
}
