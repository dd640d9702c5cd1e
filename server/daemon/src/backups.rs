//! Sets backups up as the settings say.

use std::num::NonZeroU64;

use retrograph_backup::{
    Access, BackupError, Credentials, Feature, Options, RepositoryKey, Schedule,
};
use retrograph_config::settings::Backup;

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

pub(crate) fn feature(settings: &Backup) -> Feature {
    Feature {
        options: backup_options(settings),
        schedule: settings.repository.clone().map(|url| Schedule {
            url,
            interval: settings.interval,
            offset: settings.offset,
            keep: settings.keep,
            archive_interval: settings.archive.then_some(settings.archive_interval),
            log_bytes_max: settings.log_bytes_max.0,
        }),
    }
}
