//! The backup of the keyring: one envelope in an object store, which two custodians can open offline.
//!
//! Its name is `<keyring id>/<epoch>-<revision>-<random>.escrow`, where the revision counts changes of the custodians. Each
//! member writes the newest one unless it is there, and deletes all others. That also works for a directory that each
//! member has to itself.

use retrograph_escrow::{Custodian, Envelope, PublicKey};
use retrograph_keyring::Keyring;
use retrograph_objects::Objects;
use retrograph_server::Record;

use super::text_of;
use crate::Custody;

/// The custodians of the record of a keyring.
pub(super) fn custodians(settings: &Record) -> Result<[Custodian; 2], String> {
    let all = settings
        .texts("custodians")
        .into_iter()
        .zip(settings.texts("custodianKeys"));
    let all = all.map(|(name, key)| {
        Ok(Custodian {
            name: name.to_string(),
            key: PublicKey::from_pem(&key)?,
        })
    });
    let all: Vec<_> = all
        .collect::<Result<_, retrograph_escrow::EscrowError>>()
        .map_err(text_of)?;
    all.try_into()
        .map_err(|_| "a keyring has two custodians".to_owned())
}

fn files(store: &Objects, keyring: &Keyring) -> Result<Vec<String>, String> {
    let mut names = Vec::from_iter(
        store
            .list(&keyring.id())
            .map_err(text_of)?
            .into_iter()
            .map(|object| object.name),
    );
    names.retain(|name| name.ends_with(".escrow"));
    names.sort_unstable();
    Ok(names)
}

/// Makes sure that the store has the keyring or a later one, and no earlier one. Returns the URL of the file.
pub(super) fn write(
    custody: &Custody,
    keyring: &Keyring,
    settings: &Record,
) -> Result<String, String> {
    let store = (custody.open_store)(&settings.text("backup"))?;
    let start = format!(
        "{}/{:020}-{:06}",
        keyring.id(),
        keyring.epoch(),
        settings.count("revision")
    );
    let mut names = files(&store, keyring)?;
    if names.last().is_none_or(|last| *last < start) {
        let id = format!("keyring-{}-{}", keyring.id(), keyring.epoch());
        let (envelope, _) =
            Envelope::seal(&id, &custodians(settings)?, &keyring.encode()).map_err(text_of)?;
        if names.is_empty() {
            check_deletes(&store, &start)?;
        }
        let name = format!("{start}-{}.escrow", crate::procedure::new_id());
        store.create(&name, envelope.encode()).map_err(text_of)?;
        names.push(name);
    }
    let newest = names.pop().unwrap_or_default();
    store.delete(&names).map_err(text_of)?;
    match store.version(&newest).map_err(text_of)? {
        Some(_) => Err(keeps_versions(&store)),
        None => Ok(store.url_of(&newest)),
    }
}

/// Refuses a bucket that would keep a deleted file, before the keyring is written to it.
fn check_deletes(store: &Objects, start: &str) -> Result<(), String> {
    let name = format!("{start}-{}.probe", crate::procedure::new_id());
    let version = store.create(&name, Vec::new()).map_err(text_of)?;
    store.delete(&[name]).map_err(text_of)?;
    version.map_or(Ok(()), |_| Err(keeps_versions(store)))
}

fn keeps_versions(store: &Objects) -> String {
    format!(
        "{} keeps the versions of deleted objects, so destroyed keys would stay there; use a bucket without versioning",
        store.url()
    )
}

/// Deletes the backups in the stores that were used before.
pub(super) fn remove_former(
    custody: &Custody,
    keyring: &Keyring,
    settings: &Record,
) -> Result<(), String> {
    settings.texts("formerBackups").iter().try_for_each(|url| {
        let store = (custody.open_store)(url)?;
        store.delete(&files(&store, keyring)?).map_err(text_of)
    })
}
