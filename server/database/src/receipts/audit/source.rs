//! Reads the entries of one graph in portions: from its ledger, or from what was [saved](super::saved) at its drop.

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::Graph;
use retrograph_receipt::Statement;

use super::saved::entries_of;
use super::{AuditEntry, People, Period};
use crate::database::Database;
use crate::receipts::KeptOpening;
use crate::receipts::procedures::unreadable;

/// So many receipts are read at a time.
const PORTION: usize = 4_096;

/// The statements that are read.
enum Kind {
    /// Receipts, of which those of this incarnation and later ones are the graph's own.
    Receipts { own_since: u64 },
    /// Portions of entries in the ledger of `system`.
    Saved,
}

/// See the module.
pub(super) struct Source {
    ledger: Arc<Graph>,
    kind: Kind,
    /// The first and the last id that are still to be read.
    left: Option<[[u8; 16]; 2]>,
}

impl Source {
    /// The receipts that a graph has for a period now.
    pub fn of_ledger(
        database: &Database,
        graph: Arc<Graph>,
        period: Period,
    ) -> Result<Self, QueryError> {
        let ids = period.ids();
        Ok(Self {
            kind: Kind::Receipts {
                own_since: database.own_since(&graph)?,
            },
            left: graph.last_statement(ids)?.map(|last| [ids[0], last]),
            ledger: graph,
        })
    }

    /// The entries in some statements of `system`.
    pub fn of_saved(database: &Database, ids: [[u8; 16]; 2]) -> Self {
        Self {
            ledger: Arc::clone(database.system_graph()),
            kind: Kind::Saved,
            left: Some(ids),
        }
    }

    /// The graph that has the receipts themselves, unless it was dropped.
    pub fn graph(&self) -> Option<&Arc<Graph>> {
        matches!(self.kind, Kind::Receipts { .. }).then_some(&self.ledger)
    }

    /// The next entries in the order of time, which may be none; `None` after the last.
    pub fn portion(&mut self, people: &People) -> Result<Option<Vec<AuditEntry>>, QueryError> {
        let Some([first, last]) = self.left.take() else {
            return Ok(None);
        };
        let (mut entries, mut count) = (Vec::new(), 0);
        self.ledger.statements([first, last], |stated| {
            if count >= PORTION {
                self.left = Some([stated.id, last]);
                return Ok(false);
            }
            match self.kind {
                Kind::Saved => {
                    entries = entries_of(&stated)?;
                    count = PORTION;
                }
                Kind::Receipts { own_since } => {
                    let statement =
                        Statement::decode(stated.public).map_err(|_| unreadable(&stated.id))?;
                    if statement.incarnation >= own_since {
                        let opening = KeptOpening::read(&self.ledger, &statement, stated.private)?;
                        entries.push(AuditEntry {
                            has_opening: opening.opening().is_some(),
                            ..people.entry(&statement, opening.attribution())
                        });
                    }
                    count += 1;
                }
            }
            Ok::<_, QueryError>(true)
        })?;
        Ok(Some(entries))
    }
}
