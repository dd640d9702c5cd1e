//! Sets legal holds, erasure and escrow up.

use std::sync::Arc;

use retrograph_config::settings::Backup;
use retrograph_custody::{AskMember, Custody};
use retrograph_errors::chain;
use retrograph_objects::Objects;
use retrograph_raft::MemberId;
use retrograph_server::Database;

use crate::backups::backup_options;
use crate::member::Member;

/// Registers the procedures of holds, erasure and the keyring in a database that belongs to no cluster. The backup of the
/// keyring is reached with the credentials for backups. No request is sent.
pub fn attach_custody(database: &Arc<Database>, settings: &Backup) -> Arc<Custody> {
    attach(database, settings, None)
}

pub(crate) fn attach(
    database: &Arc<Database>,
    settings: &Backup,
    member: Option<&Member>,
) -> Arc<Custody> {
    let access = backup_options(settings).access;
    let open_store = move |url: &str| {
        let credentials = access.credentials().map_err(|error| chain(&error))?;
        Objects::open(url, &credentials, true).map_err(|error| chain(&error))
    };
    let member = member.map(|member| {
        let cluster = Arc::downgrade(&member.cluster);
        let ask: AskMember = Box::new(move |other, question| {
            cluster
                .upgrade()
                .ok_or("this member is stopping")?
                .ask_about_keyring(MemberId(other), question)
        });
        (member.id.0, ask)
    });
    Custody::attach(database, Box::new(open_store), member)
}
