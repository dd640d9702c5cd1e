//! Metrics of the configured repository of backups.

use retrograph_extension::{Exposition, Kind};
use retrograph_server::BackupStatistics;

pub(crate) fn write(out: &mut Exposition, statistics: &BackupStatistics) {
    out.single(
        "retrograph_backup_age_seconds",
        Kind::Gauge,
        "The age of the last complete backup, or the time since the start if none is known.",
        statistics.age.as_secs_f64(),
    );
    out.single(
        "retrograph_backup_interval_seconds",
        Kind::Gauge,
        "The time between scheduled backups.",
        statistics.interval.as_secs_f64(),
    );
    out.single(
        "retrograph_backup_failures_total",
        Kind::Counter,
        "Automatic backups, prunes and uploads of log that have failed.",
        statistics.failures as f64,
    );
    if let Some(lag) = statistics.archive_lag {
        out.single(
            "retrograph_archive_lag_seconds",
            Kind::Gauge,
            "For how long commits of the graphs that this member leads may be missing in the archive.",
            lag.as_secs_f64(),
        );
        out.single(
            "retrograph_archive_gaps_total",
            Kind::Counter,
            "How often log was purged before it was archived.",
            statistics.archive_gaps as f64,
        );
    }
}
