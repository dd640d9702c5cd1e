//! The keyring of a database as a whole: who has a copy, and when a destroyed key is gone from all of them.
//!
//! Each order to destroy keys is a node `(:KeyDestruction {epoch, ranges})`.
//!
//! The *holders* are the members that may have a copy. A member is listed before it is given one, and stays listed after it has
//! left the cluster. A member has *settled* at an epoch when neither its file nor any backup that it reaches is older.

mod backup;
mod members;
mod procedures;

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_errors::chain;
use retrograph_graph::value::Value;
use retrograph_keyring::KeyRange;
use retrograph_server::{Database, KeyringError, Records, record};

pub(crate) use self::backup::Probes;
pub(crate) use self::members::{Settled, TOPIC, answer, settle_all};
pub(crate) use self::procedures::procedures;
use crate::custody::{has_records, own};
use crate::procedure::{failed, int, refused};
use crate::{Custody, erasure};

record! {
    /// The record of the keyring.
    #[derive(PartialEq)]
    pub(crate) struct Settings: "Keyring" {
        "id" => id: Arc<str>,
        /// The URL of the store that has the backup.
        "backup" => backup: Arc<str>,
        "custodians" => custodians: Vec<Arc<str>>,
        "custodianKeys" => custodian_keys: Vec<Arc<str>>,
        /// Counts the changes of the store and the custodians.
        "revision" => revision: u64,
        /// The stores that still have to be emptied.
        "formerBackups" => former_backups: Vec<Arc<str>>,
        /// Describes all earlier stores and custodians, for the records of erasures: a copy that was taken from them is out of reach.
        "earlierBackups" => earlier_backups: Option<Vec<Arc<str>>>,
        "writtenOff" => written_off: Option<Vec<Arc<str>>>,
        "holders" => holders: Vec<Arc<str>>,
    }
}

/// The record of the keyring, if there is one.
fn find(records: &Records<'_>) -> Result<Option<Settings>, QueryError> {
    Ok(records.find(&[])?.pop())
}

/// The record of the keyring.
pub(crate) fn settings(records: &Records<'_>) -> Result<Settings, QueryError> {
    find(records)?.ok_or_else(|| failed(KeyringError::None))
}

/// The members that may have a copy of the keyring.
pub(crate) fn holders(settings: &Settings) -> Vec<u64> {
    settings
        .holders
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
    let text = "MATCH (e:Erasure {state: 'erased'}) WHERE e.epoch IS NOT NULL AND e.members IS NULL RETURN {epoch: e.epoch} LIMIT 1";
    let settings = settings(&database.records()?)?;
    if database.records()?.run(text, [])?.is_empty() {
        return members::settle(custody, database)
            .map(drop)
            .map_err(refused);
    }
    let settled = settle_all(custody, database, &settings);
    erasure::note_keys_gone(database, &settings, &settled)?;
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
