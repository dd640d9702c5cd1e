//! Erasures in a repository. A backup cannot be changed, so every restore carries them out again.
//!
//! Each order is one encrypted object, `erasures/<id of the erasure>-<family of its graphs>`. It names elements and properties,
//! holds no value, and is never removed.

use std::collections::HashSet;

use retrograph_errors::chain;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::redaction::Order;
use retrograph_server::Remainder;

use crate::backups::Backups;
use crate::catalog::Catalog;
use crate::chunks::CHUNKS;
use crate::error::Result;
use crate::index::INDEXES;
use crate::job::in_parallel;
use crate::name::{self, Time};
use crate::repository::{ALTERED, Repository};
use crate::segment::SEGMENTS;
use crate::service::PRUNE_GRACE;

const ERASURES: &str = "erasures";

/// What a bucket with versioning keeps, where the database cannot see it.
const VERSIONS: &str = "the versions of deleted objects";

impl Repository {
    /// Adds the orders that the repository lacks.
    pub(crate) fn record_erasures(&self, orders: &[Order]) -> Result<()> {
        if orders.is_empty() {
            return Ok(());
        }
        let listed = self.objects.list(ERASURES)?.into_iter();
        let mut there = HashSet::<_>::from_iter(listed.map(|object| object.name));
        for order in orders {
            let name = format!(
                "{ERASURES}/{}-{}",
                order.erasure,
                hex::encode(&order.family[..8])
            );
            if there.insert(name.clone()) {
                let created = self
                    .objects
                    .create(&name, self.seal(&name, &order.encode())?);
                // Another thread or member may have come first.
                if created.is_err() && self.objects.size(&name)?.is_none() {
                    created?;
                }
            }
        }
        Ok(())
    }

    /// All orders.
    pub(crate) fn erasures(&self) -> Result<Vec<Order>> {
        in_parallel(&self.objects.list(ERASURES)?, |listed| {
            let bytes = self.objects.get(&listed.name, None)?.map(|it| it.bytes);
            let opened = bytes.and_then(|bytes| self.key.open(&listed.name, bytes));
            let remedy = "put it back from a copy, or delete it and make a backup; a restore without it brings an erased subject back";
            opened
                .and_then(|bytes| Order::decode(&bytes).ok())
                .ok_or_else(|| self.damaged(&listed.name, ALTERED, remedy))
        })
    }

    /// What the repository has from before an instant, if anything.
    fn older_than(&self, before: Time) -> Result<Option<&'static str>> {
        let older = |folder: &str| -> Result<Vec<String>> {
            let names = self
                .objects
                .list(folder)?
                .into_iter()
                .map(|object| object.name);
            Ok(names
                .filter(|it| name::time_of(it).is_some_and(|time| time < before))
                .collect())
        };
        if !older(INDEXES)?.is_empty() {
            return Ok(Some("older backups"));
        }
        if !older(SEGMENTS)?.is_empty() {
            return Ok(Some("the archived log"));
        }
        // A chunk that a later backup uses is a part of a file without the values.
        let later = Catalog::read(self)?.undamaged()?;
        let needed = self.needed_by(&Vec::from_iter(&later))?;
        let is_left = older(CHUNKS)?.iter().any(|chunk| !needed.contains(chunk));
        Ok(match (is_left, self.is_versioned) {
            (true, _) => Some("the files of pruned backups"),
            (false, true) => Some(VERSIONS),
            (false, false) => None,
        })
    }
}

impl Backups {
    /// The configured repository, and all others that this member has backed up to.
    pub(crate) fn all_repositories(&self) -> Vec<String> {
        let mut urls = self.successes.urls();
        let configured = self
            .status
            .get()
            .map(|it| it.schedule.url.trim_end_matches('/'));
        urls.extend(configured.map(str::to_owned));
        urls.sort();
        urls.dedup();
        urls
    }

    /// The same, unless the database is a copy, which leaves them alone.
    pub(crate) fn known_repositories(&self) -> Vec<String> {
        let mut urls = self.all_repositories();
        urls.retain(|_| !self.database.is_unconfirmed());
        urls
    }

    /// What a repository has from before an instant.
    pub(crate) fn remainder_in(&self, url: &str, before: SystemTime) -> Option<Remainder> {
        let found = self
            .open_existing(url)
            .and_then(|repository| repository.map_or(Ok(None), |it| it.older_than(before.0)));
        let what = match found {
            Ok(Some(VERSIONS)) => {
                return Some(Remainder::new(format!(
                    "{VERSIONS} in {url}; once they have expired, run `retrograph erasure write-off`"
                )));
            }
            Ok(what) => what?,
            Err(error) => {
                tracing::warn!(
                    url,
                    cause = chain(&error),
                    "an erasure cannot check a repository"
                );
                return Some(Remainder::new(format!(
                    "the repository {url}, which cannot be read"
                )));
            }
        };
        let schedule = self.status.get().map(|status| &status.schedule);
        let schedule = schedule.filter(|it| it.url.trim_end_matches('/') == url);
        // The next backup has to become old enough, a prune after a backup lists its files, and a later one deletes them.
        let wait = schedule.and_then(|it| Some(3 * it.interval + it.keep? + PRUNE_GRACE));
        let end = wait.map(|wait| SystemTime(before.0.saturating_add(name::micros(wait))));
        let remedy = if end.is_some() {
            ""
        } else {
            "; make a backup there, and prune the repository"
        };
        Some(Remainder::new(format!("{what} in {url}{remedy}")).until(end))
    }
}
