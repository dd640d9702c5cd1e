//! Copies of deferred erasures beside the backup of the keyring, so that a restore of the database does not forget them.
//!
//! ```text
//! <keyring id>/<erasure id>.deferred     until the erasure is final or cancelled
//! <keyring id>/<erasure id>.cancelled    from then on, if it was cancelled
//! ```
//!
//! A file has the record of the erasure and the holds that it waits for. It is sealed, so nobody can plant an erasure in the store.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use retrograph_engine::{Parameters, QueryError};
use retrograph_graph::value::Value;
use retrograph_keyring::{KeyName, Keyring};
use retrograph_objects::Objects;
use retrograph_server::{
    Database, Field as _, Record, SystemRecord as _, read_parameters, write_parameters,
};

use super::{Erasure, covering_holds};
use crate::custody::{has_records, own};
use crate::procedure::{failed, refused};
use crate::{Custody, keyring};

/// The key of the files, which is never destroyed.
const KEY: [KeyName; 1] = [KeyName {
    domain: 3 << 62,
    number: 0,
}];

const STATES: [&str; 2] = ["deferred", "cancelled"];

type HoldIds = Vec<Arc<str>>;

/// The names of the files in a store.
fn files(store: &Objects, keyring: &Keyring) -> Result<BTreeSet<String>, QueryError> {
    let names = store
        .list(&keyring.id())
        .map_err(failed)?
        .into_iter()
        .map(|object| object.name);
    Ok(names
        .filter(|name| {
            name.rsplit_once('.')
                .is_some_and(|(_, state)| STATES.contains(&state))
        })
        .collect())
}

/// Brings the files in a store up to date with this member's copy of `system`.
pub(crate) fn save(
    database: &Database,
    store: &Objects,
    keyring: &Keyring,
) -> Result<(), QueryError> {
    if !has_records(database, "Erasure") {
        return Ok(());
    }
    let (records, stored, mut outdated) = (database.records()?, files(store, keyring)?, Vec::new());
    for erasure in records.find::<Erasure>(&[])? {
        let name = |state: &str| format!("{}/{}.{state}", keyring.id(), erasure.id);
        let own = name(&erasure.state);
        if STATES.contains(&&*erasure.state) && !stored.contains(&own) {
            let holds = covering_holds(database, &records, &erasure)?
                .into_iter()
                .map(|hold| hold.id);
            let holds = Vec::from_iter(holds.chain(erasure.lost_holds.clone().unwrap_or_default()));
            let content = [
                ("erasure", erasure.properties().fields()),
                ("holds", holds.to_value()),
            ];
            let content = write_parameters(&Parameters::from(
                content.map(|(name, value)| (name.to_owned(), value)),
            ));
            let sealed = keyring
                .seal(&KEY, own.as_bytes(), &content)
                .unwrap_or_default();
            // Another member may have written the file meanwhile.
            if let Err(error) = store.create(&own, sealed)
                && !files(store, keyring)?.contains(&own)
            {
                return Err(failed(error));
            }
        }
        if matches!(&*erasure.state, "final" | "cancelled") {
            outdated.extend(stored.get(&name("deferred")).cloned());
        }
    }
    store.delete(&outdated).map_err(failed)
}

/// The erasure in a file, with the ids of the holds that it has waited for. There is none if the file has gone.
fn read(
    store: &Objects,
    keyring: &Keyring,
    name: &str,
) -> Result<Option<(Erasure, HoldIds)>, QueryError> {
    let Some(sealed) = store.get(name, None).map_err(failed)? else {
        return Ok(None);
    };
    let opened = keyring
        .open(&KEY, name.as_bytes(), &sealed.bytes)
        .ok()
        .flatten();
    let content = opened
        .and_then(|opened| read_parameters(&opened))
        .unwrap_or_default();
    let (Some(Value::Map(fields)), Some(holds)) = (
        content.get("erasure"),
        content.get("holds").and_then(Vec::from_value),
    ) else {
        return Err(refused(format!(
            "{} is not an erasure of this database; delete the file",
            store.url_of(name)
        )));
    };
    let erasure = Erasure::read(&Record::of(
        fields.iter().map(|(name, value)| (&**name, value.clone())),
    ))?;
    Ok(Some((erasure, holds)))
}

/// Gives a restored database the requests and the cancellations from after the restored moment. Only the leader can.
pub(crate) fn recover(custody: &Custody, database: &Database) -> Result<(), QueryError> {
    if custody.has_recovered.load(Ordering::Relaxed) || !has_records(database, "Keyring") {
        return Ok(());
    }
    let (Some(restore), Ok(keyring)) = (
        database.records()?.last_restore()?,
        database.keyring().current(),
    ) else {
        return Ok(());
    };
    let store =
        (custody.open_store)(&keyring::settings(&database.records()?)?.backup).map_err(refused)?;
    // A cancellation sorts before the request that it outdates.
    for name in files(&store, &keyring)? {
        // A later request is one of a copy that runs beside this database.
        let Some((erasure, holds)) =
            read(&store, &keyring, &name)?.filter(|(erasure, _)| erasure.requested <= restore.time)
        else {
            continue;
        };
        let key = [("id", erasure.id.to_value())];
        database.change_records(
            &own(format!("recover erasure {} after a restore", erasure.id)),
            |records| {
                if let Some(known) = records.find::<Erasure>(&key)?.pop() {
                    let is_cancelled =
                        &*known.state == "deferred" && &*erasure.state == "cancelled";
                    return if is_cancelled {
                        records.save(
                            &key,
                            &Erasure {
                                state: "cancelled".into(),
                                ..known
                            },
                        )
                    } else {
                        Ok(())
                    };
                }
                let text = "RETURN {lost: [id IN $holds WHERE NOT EXISTS { (:Hold {id: id}) }]}";
                let lost = records
                    .run(text, [("holds", holds.to_value())])?
                    .pop()
                    .map(|found| found.texts("lost"));
                records.create(&Erasure {
                    lost_holds: lost,
                    ..erasure.clone()
                })
            },
        )?;
    }
    custody
        .has_recovered
        .store(!database.is_unconfirmed(), Ordering::Relaxed);
    Ok(())
}
