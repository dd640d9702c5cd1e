//! Joins backups to a server.

use std::sync::Arc;

use retrograph_errors::chain;
use retrograph_extension::{Extension, Registry};

use crate::remote::TOPIC;
use crate::{Backups, Options, Schedule, Service, metrics};

/// The backups of a server. A stop cancels their jobs, and archives the rest of the log.
///
/// A local command attaches [`Backups`] by itself, with the options of its command line.
pub struct Feature {
    /// How backups and restores run.
    pub options: Options,
    /// The configured repository, if there is one.
    pub schedule: Option<Schedule>,
}

impl Extension for Feature {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        if registry.server().is_none() {
            return Ok(());
        }
        let database = Arc::clone(registry.database());
        let backups = Backups::attach(database, self.options.clone(), registry.members());
        let answering = Arc::downgrade(&backups);
        registry.answer(TOPIC, move |_, question| {
            let backups = answering.upgrade().ok_or("this member is stopping")?;
            backups
                .answer_member(question)
                .map_err(|error| chain(&*error))
        });
        registry.metrics(|database, out| {
            if let Some(statistics) = database.repositories().and_then(|it| it.statistics()) {
                metrics::write(out, &statistics);
            }
        });
        registry.keep(Arc::clone(&backups));
        if let Some(schedule) = &self.schedule {
            registry.keep(Service::start(&backups, schedule.clone())?);
        }
        registry.at_stop(move || backups.cancel_all());
        Ok(())
    }
}
