//! Sets cold history up as the settings say.

use std::sync::Arc;

use retrograph_backup::Credentials;
use retrograph_cold::tier::{CacheSettings, ColdStore, Tiering};
use retrograph_config::settings::Cold;
use retrograph_server::{COLD_FOLDER, Database};

/// Lets a database read its cold files, and registers the procedures `tier.*`. No request is sent.
pub fn attach_cold_tier(database: &Arc<Database>, settings: &Cold) -> Arc<Tiering> {
    let cache = CacheSettings {
        bytes_max: settings.cache_bytes_max.size(),
        time_to_live: settings.cache_time,
    };
    let credentials =
        Credentials::from_environment().with_metadata_service(settings.metadata_service);
    let store = ColdStore::new(credentials, cache)
        .with_credentials_file(settings.credentials_file.clone())
        .with_copies(database.path().join(COLD_FOLDER));
    Tiering::attach(database, store, settings.delete_after)
}
