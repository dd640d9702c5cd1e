//! The backup of the keyring: one envelope in an object store, which two custodians can open offline.
//!
//! Its name is `<keyring id>/<epoch>-<revision>-<digest>-<random>.escrow`, where the revision counts changes of the
//! custodians. Each member writes the newest one unless it is there, and deletes all others. That also works for a directory
//! that each member has to itself. The digest of the keyring tells its file from one that a copy of the database has written
//! after erasures of its own.

use std::collections::HashMap;
use std::fs;
use std::io::ErrorKind;

use retrograph_escrow::{Custodian, Envelope, PublicKey};
use retrograph_keyring::Keyring;
use retrograph_objects::Objects;
use sha2::{Digest as _, Sha256};
use url::Url;

use super::Settings;
use super::text_of;
use crate::Custody;

/// What has been found out about stores: by URL, for which keyring, and whether the store keeps deleted objects. A probe leaves
/// a version in such a store, so it is repeated only when the keyring or its settings change.
#[derive(Default)]
pub(crate) struct Probes(HashMap<String, (String, bool)>);

impl Probes {
    /// Whether a store gives back an object that was deleted. Some stores number their objects without keeping them.
    fn keeps_versions(&mut self, store: &Objects, start: &str) -> Result<bool, String> {
        if let Some((_, keeps)) = self
            .0
            .get(store.url())
            .filter(|(probed, _)| probed == start)
        {
            return Ok(*keeps);
        }
        let name = format!("{start}{}.probe", crate::procedure::new_id());
        let version = store.create(&name, Vec::new()).map_err(text_of)?;
        store.delete(std::slice::from_ref(&name)).map_err(text_of)?;
        let kept = version
            .map(|version| store.get(&name, Some(&version)))
            .transpose();
        let keeps = kept.map_err(text_of)?.flatten().is_some();
        self.0
            .insert(store.url().to_owned(), (start.to_owned(), keeps));
        Ok(keeps)
    }
}

/// The backup that a store has.
pub(super) struct Written {
    /// The URL of the file.
    pub url: String,
    name: String,
    /// How the names of the files of this keyring and these settings begin.
    start: String,
}

/// The custodians of the record of a keyring.
pub(super) fn custodians(settings: &Settings) -> Result<[Custodian; 2], String> {
    let all = settings.custodians.iter().zip(&settings.custodian_keys);
    let all = all.map(|(name, key)| {
        Ok(Custodian {
            name: name.to_string(),
            key: PublicKey::from_pem(key)?,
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

/// Makes sure that the store has this keyring and no other.
pub(super) fn write(
    custody: &Custody,
    keyring: &Keyring,
    settings: &Settings,
    probes: &mut Probes,
) -> Result<Written, String> {
    let store = (custody.open_store)(&settings.backup)?;
    let epoch = format!("{}/{:020}-", keyring.id(), keyring.epoch());
    let digest = Sha256::new_with_prefix("retrograph keyring backup")
        .chain_update(&*keyring.encode())
        .finalize();
    let digest = format!("-{}-", hex::encode(&digest[..8]));
    let start = format!("{epoch}{:06}{digest}", settings.revision);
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
    if probes.keeps_versions(&store, &start)? {
        return Err(format!(
            "{} keeps the versions of deleted objects, so destroyed keys would stay there; use a bucket without versioning",
            store.url()
        ));
    }
    if names.last().is_none_or(|last| *last < start) {
        let id = format!("keyring-{}-{}", keyring.id(), keyring.epoch());
        let (envelope, _) =
            Envelope::seal(&id, &custodians(settings)?, &keyring.encode()).map_err(text_of)?;
        let name = format!("{start}{}.escrow", crate::procedure::new_id());
        store.create(&name, envelope.encode()).map_err(text_of)?;
        names.push(name);
    }
    let newest = names.pop().unwrap_or_default();
    store.delete(&names).map_err(text_of)?;
    remove_unfinished(&store, keyring, keyring.epoch())?;
    Ok(Written {
        url: store.url_of(&newest),
        name: newest,
        start,
    })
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

/// Deletes the backups in the stores that were used before.
pub(super) fn remove_former(
    custody: &Custody,
    keyring: &Keyring,
    (settings, written): (&Settings, &Written),
    probes: &mut Probes,
) -> Result<(), String> {
    settings.former_backups.iter().try_for_each(|url| {
        let store = (custody.open_store)(url)?;
        let names = files(&store, keyring)?;
        // The name is random, so this is the present store under another URL.
        if names.contains(&written.name) {
            return Ok(());
        }
        remove_unfinished(&store, keyring, u64::MAX)?;
        store.delete(&names).map_err(text_of)?;
        match !url.starts_with("file:") && probes.keeps_versions(&store, &written.start)? {
            true => Err(format!("{url} keeps the versions of deleted objects; delete them there, and run `retrograph keyring write-off {url}`")),
            false => Ok(()),
        }
    })
}

/// Whether a store may keep deleted files by soft delete, which its clients cannot see.
pub(super) fn may_delete_softly(url: &str) -> bool {
    url.starts_with("az://") || url.starts_with("gs://")
}

/// Refuses to rely on deletions in such stores until an administrator has declared that they keep nothing.
pub(super) fn check_soft_delete(settings: &Settings) -> Result<(), String> {
    let (declared, mut urls) = (
        settings.written_off.as_deref().unwrap_or_default(),
        settings.former_backups.clone(),
    );
    urls.push(settings.backup.clone());
    match urls
        .iter()
        .find(|url| may_delete_softly(url) && !declared.contains(url))
    {
        Some(url) => Err(format!(
            "{url} may keep deleted files by soft delete; switch that off, wait until its period has passed, and run `retrograph keyring write-off {url}`"
        )),
        None => Ok(()),
    }
}
