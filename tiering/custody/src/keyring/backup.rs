//! The backup of the keyring: one envelope in an object store, which two custodians can open offline.
//!
//! Its name is `<keyring id>/<epoch>-<revision>-<digest>-<random>.escrow`, where the revision counts changes of the
//! custodians. Each member writes the newest one unless it is there, and deletes all others. That also works for a directory
//! that each member has to itself. The digest of the keyring tells its file from one that a copy of the database has written
//! after erasures of its own.

use std::fs;
use std::io::ErrorKind;

use retrograph_escrow::{Custodian, Envelope, PublicKey};
use retrograph_keyring::Keyring;
use retrograph_objects::Objects;
use retrograph_server::Record;
use sha2::{Digest as _, Sha256};
use url::Url;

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

/// Makes sure that the store has this keyring and no other. Returns the URL of the file.
pub(super) fn write(
    custody: &Custody,
    keyring: &Keyring,
    settings: &Record,
) -> Result<String, String> {
    let store = (custody.open_store)(&settings.text("backup"))?;
    let epoch = format!("{}/{:020}-", keyring.id(), keyring.epoch());
    let digest = Sha256::new_with_prefix("retrograph keyring backup")
        .chain_update(&*keyring.encode())
        .finalize();
    let digest = format!("-{}-", hex::encode(&digest[..8]));
    let start = format!("{epoch}{:06}{digest}", settings.count("revision"));
    let mut names = files(&store, keyring)?;
    if let Some(foreign) = names
        .iter()
        .find(|name| **name > epoch && !(name.starts_with(&epoch) && name.contains(&digest)))
    {
        return Err(format!(
            "{} has undergone erasures that this member does not know. Unless the member is only behind, a copy of this database \
             has written the file: stop that copy, and delete the file",
            store.url_of(foreign)
        ));
    }
    if names.last().is_none_or(|last| *last < start) {
        let id = format!("keyring-{}-{}", keyring.id(), keyring.epoch());
        let (envelope, _) =
            Envelope::seal(&id, &custodians(settings)?, &keyring.encode()).map_err(text_of)?;
        if names.is_empty() {
            check_deletes(&store, &start)?;
        }
        let name = format!("{start}{}.escrow", crate::procedure::new_id());
        store.create(&name, envelope.encode()).map_err(text_of)?;
        names.push(name);
    }
    let newest = names.pop().unwrap_or_default();
    store.delete(&names).map_err(text_of)?;
    remove_unfinished(&store, keyring, keyring.epoch())?;
    match store.version(&newest).map_err(text_of)? {
        Some(_) => Err(keeps_versions(&store)),
        None => Ok(store.url_of(&newest)),
    }
}

/// Deletes what killed processes have left of the backups before an epoch. In a directory, `object_store` writes to `<name>#<number>`
/// first, and neither lists nor deletes such files.
fn remove_unfinished(store: &Objects, keyring: &Keyring, epoch: u64) -> Result<(), String> {
    let url = Url::parse(store.url())
        .ok()
        .filter(|url| url.scheme() == "file");
    let Some(directory) = url.and_then(|url| url.to_file_path().ok()) else {
        return Ok(());
    };
    let (folder, first_kept) = (directory.join(keyring.id()), format!("{epoch:020}"));
    let remove = || {
        for entry in fs::read_dir(&folder)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if name.contains(".escrow#") && name < first_kept {
                match fs::remove_file(folder.join(name)) {
                    // Another member has the same directory.
                    Err(error) if error.kind() == ErrorKind::NotFound => {}
                    removed => removed?,
                }
            }
        }
        std::io::Result::Ok(())
    };
    match remove() {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(format!("cannot clean {}: {error}", folder.display()))
        }
        _ => Ok(()),
    }
}

/// Refuses a bucket that would keep a deleted file, before the keyring is written to it.
fn check_deletes(store: &Objects, start: &str) -> Result<(), String> {
    let name = format!("{start}{}.probe", crate::procedure::new_id());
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
        remove_unfinished(&store, keyring, u64::MAX)?;
        store.delete(&files(&store, keyring)?).map_err(text_of)
    })
}
