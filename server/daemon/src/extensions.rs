//! The list of features, and what the settings say of each.

use std::sync::Arc;

use retrograph_config::Settings;
use retrograph_extension::{Extension, Registry};

/// All features. A server stops them in the reverse order, so that the archive gets what the others write at their end.
#[must_use]
#[cfg_attr(
    not(feature = "all"),
    allow(unused_variables, reason = "not every feature has settings")
)]
pub fn extensions(settings: &Settings) -> Vec<Arc<dyn Extension>> {
    vec![
        #[cfg(feature = "backup")]
        Arc::new(crate::backups::feature(&settings.backup)),
        #[cfg(feature = "cold")]
        Arc::new(cold(&settings.cold)),
        #[cfg(feature = "custody")]
        Arc::new(custody(&settings.backup)),
        Arc::new(TreeHeads),
        #[cfg(feature = "access")]
        Arc::new(retrograph_access::Feature),
        #[cfg(feature = "approvals")]
        Arc::new(retrograph_approvals::Feature),
        #[cfg(feature = "privacy")]
        Arc::new(retrograph_budgets::Feature),
        #[cfg(feature = "copilot")]
        Arc::new(retrograph_copilot::Feature),
        #[cfg(feature = "gds")]
        Arc::new(retrograph_gds::Feature),
        #[cfg(feature = "insights")]
        Arc::new(retrograph_insights::Feature),
        #[cfg(feature = "psi")]
        Arc::new(retrograph_partners::Feature::default()),
        #[cfg(feature = "release")]
        Arc::new(retrograph_release::Feature),
        #[cfg(feature = "views")]
        Arc::new(retrograph_views::Feature),
        #[cfg(feature = "usage")]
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

#[cfg(feature = "cold")]
fn cold(settings: &retrograph_config::settings::Cold) -> retrograph_cold::tier::Feature {
    retrograph_cold::tier::Feature {
        credentials: retrograph_objects::Credentials::from_environment()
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
#[cfg(feature = "custody")]
fn custody(settings: &retrograph_config::settings::Backup) -> retrograph_custody::Feature {
    use retrograph_errors::chain;

    let access = crate::backups::backup_options(settings).access;
    let open_store = move |url: &str| {
        let credentials = access.credentials().map_err(|error| chain(&error))?;
        retrograph_objects::Objects::open(url, &credentials, true).map_err(|error| chain(&error))
    };
    retrograph_custody::Feature {
        open_store: Arc::new(open_store),
    }
}

#[cfg(feature = "usage")]
const fn usage(settings: &retrograph_config::settings::Usage) -> retrograph_usage::Feature {
    retrograph_usage::Feature {
        is_recorded: settings.record,
        interval: settings.interval,
        sample_ratio: settings.sample_ratio.0,
    }
}
