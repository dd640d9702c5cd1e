//! Legal holds in a repository, so that a prune respects them without asking a server.
//!
//! Each hold in force is one object, `holds/<id>`. Only a database that knows the hold as released removes it, so it also
//! outlives a restore that has lost the hold.

use retrograph_server::HoldInfo;
use serde::{Deserialize, Serialize};

use crate::error::Result;
use crate::name::Time;
use crate::repository::{ALTERED, Repository, to_json};

const HOLDS: &str = "holds";

/// A hold as the repository has it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Held {
    pub id: String,
    pub case: String,
    /// The oldest moment that has to stay restorable.
    pub from: Time,
}

impl Repository {
    /// Adds the holds that are in force, and removes those that were released.
    pub(crate) fn record_holds(&self, holds: &[HoldInfo]) -> Result<()> {
        if holds.is_empty() {
            return Ok(());
        }
        let mut there = Vec::from_iter(
            self.objects
                .list(HOLDS)?
                .into_iter()
                .map(|object| object.name),
        );
        for hold in holds {
            let name = format!("{HOLDS}/{}", hold.id);
            match (hold.is_active, there.contains(&name)) {
                (true, false) => {
                    let held = Held {
                        id: hold.id.to_string(),
                        case: hold.case.to_string(),
                        from: hold.from.0,
                    };
                    let created = self
                        .objects
                        .create(&name, self.seal(&name, &to_json(&held))?);
                    // Another thread or member may have come first.
                    if created.is_err() && self.objects.size(&name)?.is_none() {
                        created?;
                    }
                    there.push(name);
                }
                (false, true) => self.objects.delete(&[name])?,
                _ => {}
            }
        }
        Ok(())
    }

    /// The holds in force.
    pub(crate) fn holds(&self) -> Result<Vec<Held>> {
        let mut holds = Vec::new();
        for listed in self.objects.list(HOLDS)? {
            if let Some(found) = self.objects.get(&listed.name, None)? {
                let held = self
                    .key
                    .open(&listed.name, found.bytes)
                    .and_then(|bytes| serde_json::from_slice(&bytes).ok());
                holds.push(held.ok_or_else(|| {
                    self.damaged(
                        &listed.name,
                        ALTERED,
                        "delete it, and make a backup before you prune again",
                    )
                })?);
            }
        }
        Ok(holds)
    }
}
