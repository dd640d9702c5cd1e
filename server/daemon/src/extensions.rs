//! The list of features, and what the settings say of each.

use std::sync::Arc;

use retrograph_config::{Settings, settings};
use retrograph_errors::chain;
use retrograph_extension::{Extension, Registry};
use retrograph_objects::{Credentials, Objects};

use crate::backups;

/// All features. A server stops them in the reverse order, so that the archive gets what the others write at their end.
#[must_use]
pub fn extensions(settings: &Settings) -> Vec<Arc<dyn Extension>> {
    vec![
        Arc::new(backups::feature(&settings.backup)),
        Arc::new(cold(&settings.cold)),
        Arc::new(custody(&settings.backup)),
        Arc::new(TreeHeads),
        Arc::new(retrograph_access::Feature),
        Arc::new(retrograph_approvals::Feature),
        Arc::new(retrograph_budgets::Feature),
        Arc::new(retrograph_copilot::Feature),
        Arc::new(retrograph_gds::Feature),
        Arc::new(retrograph_insights::Feature),
        Arc::new(retrograph_partners::Feature::default()),
        Arc::new(retrograph_release::Feature),
        Arc::new(retrograph_views::Feature),
        Arc::new(usage(&settings.usage)),
    ]
}

/// Records the tree heads and the keys of a server. It belongs to the core, and is in the list for its place in the order of stopping.
struct TreeHeads;

impl Extension for TreeHeads {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        if registry.server().is_some() {
            registry.keep(retrograph_server::keep_records(registry.database())?);
        }
        Ok(())
    }
}

fn cold(settings: &settings::Cold) -> retrograph_cold::tier::Feature {
    retrograph_cold::tier::Feature {
        credentials: Credentials::from_environment()
            .with_metadata_service(settings.metadata_service),
        credentials_file: settings.credentials_file.clone(),
        cache: retrograph_cold::tier::CacheSettings {
            bytes_max: settings.cache_bytes_max.size(),
            time_to_live: settings.cache_time,
        },
        delete_after: settings.delete_after,
        interval: settings.interval,
    }
}

/// The backup of the keyring is reached with the credentials for backups.
fn custody(settings: &settings::Backup) -> retrograph_custody::Feature {
    let access = backups::backup_options(settings).access;
    let open_store = move |url: &str| {
        let credentials = access.credentials().map_err(|error| chain(&error))?;
        Objects::open(url, &credentials, true).map_err(|error| chain(&error))
    };
    retrograph_custody::Feature {
        open_store: Arc::new(open_store),
    }
}

const fn usage(settings: &settings::Usage) -> retrograph_usage::Feature {
    retrograph_usage::Feature {
        is_recorded: settings.record,
        interval: settings.interval,
        sample_ratio: settings.sample_ratio.0,
    }
}
