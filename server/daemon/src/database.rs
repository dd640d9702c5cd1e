//! Applies settings to an open database, for a server and for a session alike.

use std::path::Path;
use std::sync::Arc;

use retrograph_config::settings::{Engine, General};
use retrograph_engine::RuleSet;
use retrograph_engine::rules::UnknownRule;
use retrograph_ingest::{ImportFolder, QueryFiles, Web};
use retrograph_keys::Passphrase;
use retrograph_server::Database;

use crate::DaemonError;

/// Holds queries to what the settings say.
pub(crate) fn limit_queries(database: &Database, settings: &Engine) -> Result<(), DaemonError> {
    database.engine().disable_rules(disabled_rules(settings)?);
    database
        .engine()
        .limit_memory(settings.memory_bytes_max.size());
    database
        .staging()
        .set_threshold(settings.staging_bytes.size());
    if let Some(space) = database.engine().spill_space() {
        space.limit(settings.spill_bytes_max.size() as u64);
    }
    Ok(())
}

/// The optimiser rules that the settings switch off.
pub(crate) fn disabled_rules(settings: &Engine) -> Result<RuleSet, UnknownRule> {
    settings
        .disabled_rules
        .as_deref()
        .unwrap_or_default()
        .parse()
}

/// Lets queries read the files of the import folder and of the listed hosts.
///
/// # Errors
/// The folder, the list or the authorities cannot be used.
pub fn read_csv_from(database: &Database, settings: &General) -> Result<(), DaemonError> {
    let files = QueryFiles {
        folder: settings
            .import_dir
            .as_deref()
            .map(import_folder)
            .transpose()?,
        web: import_hosts(settings)?,
        ignores_extra_fields: settings.import_extra_fields,
        has_backslash_escapes: settings.import_backslash_escapes,
    };
    if files.folder.is_some() || files.web.is_some() {
        database.engine().read_csv_from(Arc::new(files));
    }
    Ok(())
}

pub(crate) fn import_hosts(settings: &General) -> Result<Option<Web>, DaemonError> {
    let web = |hosts: &str| {
        let (hosts, agent) = (
            hosts.parse()?,
            retrograph_identity::web_agent(settings.import_authority.as_deref(), true)?,
        );
        Ok(Web {
            agent,
            hosts,
            bytes_max: settings.import_bytes_max.size() as u64,
        })
    };
    settings
        .import_hosts
        .as_deref()
        .map(web)
        .transpose()
        .map_err(DaemonError::ImportHosts)
}

pub(crate) fn import_folder(path: &Path) -> Result<ImportFolder, DaemonError> {
    ImportFolder::new(path).map_err(|source| DaemonError::ImportFolder {
        path: path.to_owned(),
        source,
    })
}

/// Reads the passphrase in the first line of a file.
///
/// # Errors
/// The file cannot be read, or its first line is empty.
pub fn read_passphrase(path: &Path) -> Result<Passphrase, DaemonError> {
    let text = read_text(path)?;
    let line = text.lines().next();
    line.and_then(|line| Passphrase::new(line.to_owned()))
        .ok_or_else(|| DaemonError::NoPassphrase(path.to_owned()))
}

pub(crate) fn read_text(path: &Path) -> Result<String, DaemonError> {
    retrograph_textfile::read_to_string(path).map_err(|source| DaemonError::Unreadable {
        path: path.to_owned(),
        source,
    })
}

/// Who acts when nobody is named: the user of the system.
#[must_use]
pub fn actor(named: Option<&str>) -> Arc<str> {
    let user = || {
        ["USER", "LOGNAME", "USERNAME"]
            .iter()
            .find_map(|name| std::env::var(name).ok())
    };
    match named {
        Some(name) => name.into(),
        None => user()
            .filter(|user| !user.is_empty())
            .map_or("local".into(), Arc::from),
    }
}
