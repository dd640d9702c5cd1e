//! What members ask each other about the keyring. They talk over mutual TLS.

use std::thread;

use std::time::Duration;

use retrograph_keyring::Keyring;
use retrograph_server::{Database, KeyringError};
use serde::{Deserialize, Serialize};

use super::{Settings, backup, holders, settings, text_of};
use crate::Custody;
use crate::erasure::deferred;

/// The topic of the questions that members have for each other about the keyring.
pub(crate) const TOPIC: &str = "keyring";

/// How long another member may take over an answer.
const ANSWER_TIME: Duration = Duration::from_secs(5);

/// A keyring is sent in pieces of so many bytes, because the messages between members are limited.
const PIECE_BYTES: usize = 4 << 20;

#[derive(Serialize, Deserialize)]
enum Question {
    /// The bytes of the keyring from an offset on.
    Fetch(usize),
    /// [`settle`]. The answer is a [`Settled`].
    Settle,
}

/// How far a member has come.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Settled {
    pub epoch: u64,
    /// The URL of the backup as this member sees it.
    pub backup: String,
}

fn ask(custody: &Custody, member: u64, question: &Question) -> Result<Vec<u8>, String> {
    let members = custody
        .members
        .as_ref()
        .ok_or("it is not part of this database any more")?;
    let question = serde_json::to_vec(question).map_err(text_of)?;
    members.ask(member, TOPIC, question, ANSWER_TIME)
}

/// Answers another member.
pub(crate) fn answer(custody: &Custody, member: u64, question: &[u8]) -> Result<Vec<u8>, String> {
    let database = custody.database().map_err(text_of)?;
    database
        .catch_up(database.system_graph())
        .map_err(text_of)?;
    let is_member = database
        .members()
        .map_err(text_of)?
        .iter()
        .any(|listed| listed.id.0 == member);
    if !(is_member && holders(&own_settings(&database)?).contains(&member)) {
        return Err(format!(
            "member {member} is not listed as a holder of the keyring"
        ));
    }
    match serde_json::from_slice(question).map_err(text_of)? {
        Question::Fetch(offset) => {
            let bytes = database.keyring().current().map_err(text_of)?.encode();
            Ok(bytes
                .iter()
                .skip(offset)
                .take(PIECE_BYTES)
                .copied()
                .collect())
        }
        Question::Settle => serde_json::to_vec(&settle(custody, &database)?).map_err(text_of),
    }
}

fn own_settings(database: &Database) -> Result<Settings, String> {
    database
        .records()
        .and_then(|records| settings(&records))
        .map_err(text_of)
}

/// If the keyring changes between two pieces, its checksum does not fit, and the next round tries again.
fn fetch(custody: &Custody, member: u64) -> Result<Keyring, String> {
    let mut bytes = Vec::new();
    loop {
        let piece = ask(custody, member, &Question::Fetch(bytes.len()))?;
        bytes.extend_from_slice(&piece);
        if piece.len() < PIECE_BYTES {
            return Keyring::decode(&bytes).map_err(text_of);
        }
    }
}

/// Gets the keyring if this member lacks it, and removes the destroyed keys from its file and from the backup.
pub(super) fn settle(custody: &Custody, database: &Database) -> Result<Settled, String> {
    let mut probes = custody.backing_up.lock();
    let settings = own_settings(database)?;
    let keyring = match database.keyring().save() {
        Err(missing @ KeyringError::Missing { .. }) => {
            let mut others = holders(&settings)
                .into_iter()
                .filter(|member| *member != custody.member_id());
            let fetched = others
                .find_map(|member| fetch(custody, member).ok())
                .ok_or_else(|| text_of(missing))?;
            database.keyring().install(fetched)
        }
        saved => saved,
    };
    let keyring = keyring.map_err(text_of)?;
    if database.are_holds_unconfirmed().map_err(text_of)? {
        // The restored database may be a copy for a drill, and the backup that of an original which still runs.
        return Err("the database was restored, and leaves the backup of the keyring alone until `retrograph restore confirm`".to_owned());
    }
    database
        .check_confirmed("leaves the backup of the keyring alone")
        .map_err(text_of)?;
    let written = backup::write(custody, &keyring, &settings, &mut probes)?;
    backup::remove_former(custody, &keyring, (&settings, &written), &mut probes)?;
    deferred::save(database, &(custody.open_store)(&settings.backup)?, &keyring)
        .map_err(text_of)?;
    backup::check_soft_delete(&settings)?;
    Ok(Settled {
        epoch: keyring.epoch(),
        backup: written.url,
    })
}

/// Has all holders settle, and returns what became of each.
pub(crate) fn settle_all(
    custody: &Custody,
    database: &Database,
    settings: &Settings,
) -> Vec<(u64, Result<Settled, String>)> {
    let members = database.members().unwrap_or_default();
    let of = |member: u64| match member {
        _ if member == custody.member_id() => settle(custody, database),
        _ if members.iter().all(|listed| listed.id.0 != member) => Err(format!(
            "it has left the cluster with a copy of the keyring; destroy its data directory, and run `retrograph keyring write-off {member}`"
        )),
        _ => serde_json::from_slice(&ask(custody, member, &Question::Settle)?).map_err(text_of),
    };
    thread::scope(|scope| {
        let asked = Vec::from_iter(
            holders(settings)
                .into_iter()
                .map(|member| (member, scope.spawn(move || of(member)))),
        );
        let joined = |(member, asked): (u64, thread::ScopedJoinHandle<'_, _>)| {
            (
                member,
                asked
                    .join()
                    .unwrap_or_else(|_| Err("asking it has failed".to_owned())),
            )
        };
        asked.into_iter().map(joined).collect()
    })
}
