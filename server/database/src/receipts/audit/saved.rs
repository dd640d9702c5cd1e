//! The audit trail of a dropped graph. Its ledger goes with it, so its entries are first copied into the ledger of `system`. They
//! have no query texts.
//!
//! ```text
//! id      = f5 ‖ group(4) ‖ instant of the copy(7) ‖ number(4)
//! public  = the SHA-256 of the private part
//! private = entries, as one JSON object after the other
//! ```
//!
//! A copy is whole once it has the number ffffffff. A drop that fails can leave a copy, so the last one counts.

use retrograph_errors::chain;
use retrograph_graph::GraphError;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::entry::Stated;
use retrograph_raft::{GroupId, MemberId};
use sha2::{Digest as _, Sha256};

use super::source::Source;
use super::{AuditEntry, People, Period};
use crate::database::{Database, DatabaseError};
use crate::receipts::records::{SAVED_TRAIL, id_of};

/// Asks a member to save the trail of a graph.
pub(in crate::receipts) type SaveElsewhere =
    Box<dyn Fn(MemberId, &str) -> Result<(), String> + Send + Sync>;

/// A statement is ended once it has so many bytes of entries.
const STATEMENT_BYTES: usize = 1 << 20;

/// The entries of a statement.
pub(super) fn entries_of(stated: &Stated<'_>) -> Result<Vec<AuditEntry>, GraphError> {
    let entries = serde_json::Deserializer::from_slice(stated.private)
        .into_iter()
        .collect::<Result<_, _>>();
    let entries = entries
        .ok()
        .filter(|_| Sha256::digest(stated.private)[..] == *stated.public);
    entries.ok_or_else(|| {
        GraphError::corrupt(
            "the audit trail of a dropped graph",
            "the entries are not those that were stated",
        )
    })
}

/// How the ids of a group's copies begin.
fn prefix(group: u64) -> Vec<u8> {
    [&[SAVED_TRAIL], &group.to_be_bytes()[4..]].concat()
}

impl Database {
    /// Has the trail of a graph copied that is about to be dropped, by a member that holds the graph. A graph that is broken or has no
    /// majority loses its trail, because dropping and restoring it is its repair.
    pub(crate) fn have_audit_trail_saved(&self, name: &str) -> Result<(), DatabaseError> {
        let saved = match self.graph(name) {
            Err(DatabaseError::Elsewhere { members, .. })
                if self.is_elsewhere_with_majority(name) =>
            {
                let ask = |member| {
                    self.receipts
                        .save_elsewhere
                        .get()
                        .map_or(Ok(()), |ask| ask(member, name))
                };
                let unasked = Err("no member holds it".to_owned());
                members
                    .into_iter()
                    .fold(unasked, |saved, member| saved.or_else(|_| ask(member)))
            }
            _ => self.save_audit_trail(name),
        };
        saved.map_err(|cause| DatabaseError::TrailNotSaved {
            graph: name.into(),
            cause,
        })
    }

    /// Says how another member is asked to [save the trail](Self::save_audit_trail) of a graph.
    pub fn save_audit_trails_by(
        &self,
        ask: impl Fn(MemberId, &str) -> Result<(), String> + Send + Sync + 'static,
    ) {
        // It is said once, by who connects the members.
        let _ = self.receipts.save_elsewhere.set(Box::new(ask));
    }

    /// Copies the trail of a graph on this member, as far as its ledger can be read.
    ///
    /// # Errors
    /// The ledger of `system` cannot be written.
    pub fn save_audit_trail(&self, name: &str) -> Result<(), String> {
        let (Ok(graph), Ok(GroupId(group))) = (self.current_graph(name), self.group_named(name))
        else {
            return Ok(());
        };
        self.finish_stating();
        let (people, now) = (
            People::read(self).map_err(|error| chain(&error))?,
            MachineClock.now().0,
        );
        let save = |number: u32, entries: &[u8]| {
            let id = id_of(
                &[
                    &prefix(group),
                    &now.to_be_bytes()[1..],
                    &number.to_be_bytes(),
                ]
                .concat(),
                0,
            );
            self.state_at_leader(
                self.system.graph(),
                Stated {
                    id,
                    public: &Sha256::digest(entries),
                    private: entries,
                },
            )
        };
        let Ok(mut source) = Source::of_ledger(
            self,
            graph,
            Period {
                from: i64::MIN,
                to: now,
            },
        ) else {
            return Ok(());
        };
        let (mut number, mut unsaved) = (0, Vec::new());
        let is_whole = loop {
            let entries = match source.portion(&people) {
                Ok(Some(entries)) => entries,
                ended => break ended.is_ok(),
            };
            for entry in entries {
                let entry = AuditEntry {
                    has_opening: false,
                    ..entry
                };
                unsaved.extend(serde_json::json!(entry).to_string().into_bytes());
                if unsaved.len() >= STATEMENT_BYTES {
                    save(number, &std::mem::take(&mut unsaved))?;
                    number += 1;
                }
            }
        };
        save(if is_whole { u32::MAX } else { number }, &unsaved)
    }

    /// The last copy of the trail of a group, if there is one, and the instant up to which it is whole, if it is.
    pub(super) fn saved_audit_trail(
        &self,
        group: u64,
    ) -> Result<Option<(Source, Option<i64>)>, GraphError> {
        let Some(last) = self
            .system
            .graph()
            .last_statement([0, 0xff].map(|rest| id_of(&prefix(group), rest)))?
        else {
            return Ok(None);
        };
        let until = (u128::from_be_bytes(last) >> 32) as i64 & ((1 << 56) - 1);
        let is_whole = last.ends_with(&u32::MAX.to_be_bytes());
        Ok(Some((
            Source::of_saved(self, [id_of(&last[..12], 0), last]),
            is_whole.then_some(until),
        )))
    }
}
