//! Sets backups up as the settings say.

use std::num::NonZeroU64;
use std::sync::Arc;

use retrograph_backup::{
    Access, AskMember, BackupError, Backups, Credentials, Options, RepositoryKey, Schedule, Service,
};
use retrograph_config::settings::Backup;
use retrograph_net::Cluster;
use retrograph_raft::MemberId;
use retrograph_server::Database;

use crate::DaemonError;

/// How backups and restores run.
#[must_use]
pub fn backup_options(settings: &Backup) -> Options {
    Options {
        access: Access {
            key_file: settings.key_file.clone(),
            credentials: Credentials::from_environment()
                .with_metadata_service(settings.metadata_service),
            credentials_file: settings.credentials_file.clone(),
        },
        bytes_per_second: settings
            .bandwidth
            .and_then(|bytes| NonZeroU64::new(bytes.0)),
        renew_after: settings.renew_after,
    }
}

/// Checks the key, the URL and the credentials of the configured repository. The store is not asked, because a server has to
/// start while that is down.
pub(crate) fn check(settings: &Backup) -> Result<(), BackupError> {
    let (Some(url), Some(key)) = (&settings.repository, &settings.key_file) else {
        return Ok(());
    };
    RepositoryKey::read(key)?;
    backup_options(settings).access.check(url)
}

/// The backups of a server. Dropping them cancels their jobs, and archives the rest of the log.
pub(crate) struct ServerBackups {
    _service: Option<Service>,
    backups: Arc<Backups>,
}

impl ServerBackups {
    pub fn start(
        settings: &Backup,
        database: &Arc<Database>,
        cluster: Option<&Arc<Cluster>>,
    ) -> Result<Self, DaemonError> {
        let ask_member = cluster.map(Arc::downgrade).map(|cluster| -> AskMember {
            Box::new(move |member, question| {
                cluster
                    .upgrade()
                    .ok_or("this member is stopping")?
                    .ask_about_backup(MemberId(member), question)
            })
        });
        let backups = Backups::attach(Arc::clone(database), backup_options(settings), ask_member);
        let schedule = settings.repository.clone().map(|url| Schedule {
            url,
            interval: settings.interval,
            offset: settings.offset,
            keep: settings.keep,
            archive_interval: settings.archive.then_some(settings.archive_interval),
            log_bytes_max: settings.log_bytes_max.0,
        });
        let service = schedule
            .map(|schedule| Service::start(&backups, schedule))
            .transpose();
        Ok(Self {
            _service: service.map_err(DaemonError::Thread)?,
            backups,
        })
    }
}

impl Drop for ServerBackups {
    fn drop(&mut self) {
        self.backups.cancel_all();
    }
}
