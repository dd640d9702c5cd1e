//! Refuses a database that needs a feature which this program was built without. Its holds, budgets or approvals would not be
//! enforced, and its history or backups would not be looked after.

use retrograph_config::settings::Backup;
use retrograph_server::{Database, DatabaseError};

use crate::DaemonError;

/// Pairs the name of a feature with whether it is built, and with the labels of its records in `system`.
macro_rules! records {
    ($($feature:literal: $labels:expr,)*) => {
        &[$(($feature, cfg!(feature = $feature), &$labels),)*]
    };
}

const RECORDS: &[(&str, bool, &[&str])] = records! {
    "access": ["AccessApplied"],
    "approvals": ["Approval", "Flag"],
    "copilot": ["Question"],
    "custody": ["Custodian", "Deposit", "Erasure", "Hold", "Keyring", "TextRetention"],
    "privacy": ["PrivacyBudget", "PrivacyDataset"],
    "psi": ["PsiOffer", "PsiRun"],
    "release": ["Release"],
    "usage": ["InternalGraph"],
    "views": ["View"],
};

/// Checks the records of a database.
pub(crate) fn check_records(database: &Database) -> Result<(), DaemonError> {
    let read = database.system_graph().read_latest();
    for (feature, _, labels) in RECORDS.iter().filter(|(_, is_built, _)| !is_built) {
        for label in labels.iter().filter_map(|name| read.catalog().label(name)) {
            if read
                .count_nodes(Some(label))
                .map_err(DaemonError::Records)?
                > 0
            {
                return Err(DaemonError::NotBuilt(feature));
            }
        }
    }
    let has_cold_store = || {
        Ok::<_, DatabaseError>(
            database
                .tier_policies()?
                .iter()
                .any(|it| it.store.is_some()),
        )
    };
    match !cfg!(feature = "cold") && has_cold_store()? {
        true => Err(DaemonError::NotBuilt("cold")),
        false => Ok(()),
    }
}

/// Checks the configured repository, which a program without backups cannot have.
pub(crate) fn check_repository(settings: &Backup) -> Result<(), DaemonError> {
    cfg_select! {
        feature = "backup" => Ok(crate::backups::check(settings)?),
        _ => settings.repository.as_ref().map_or(Ok(()), |_| Err(DaemonError::NotBuilt("backup"))),
    }
}
