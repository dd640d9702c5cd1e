//! Applying a [redaction](crate::redaction), and the removal of openings that follows it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Machine, Outcome, Stop};
use crate::error::GraphError;
use crate::ids::{ElementId, IndexId, Version};
use crate::log::commit::CommitHeader;
use crate::log::replica::Replica;
use crate::proof::receipts::{read_row, statement_row};
use crate::redaction::marker::redacted;
use crate::redaction::salts::timeline_salt;
use crate::redaction::{ErasedOpenings, Redaction};
use crate::schema::catalog::Catalog;
use crate::schema::index::RuleDefinition;
use crate::store::encoding::record::{RecordRef, encode_record};
use crate::store::history::{self, History};
use crate::store::kv::{Family, WriteBatch};
use crate::store::rows::entry::{statement_key, timeline_salt_key};
use crate::store::rows::meta::{REDACTION_FORMAT, erased_opening_key, examined_key, redaction_key};
use crate::store::rows::{Key, VERSION_BYTES, element_key};

/// The rows that redacted versions had in each index, and no longer have.
type LostRows = BTreeMap<IndexId, BTreeSet<Key>>;

/// The record of a version after a redaction; `None` if that does not change it.
fn rewrite(
    (redaction, catalog): (&Redaction, &Catalog),
    element: ElementId,
    record: &[u8],
    lost: &mut LostRows,
) -> Result<Option<Vec<u8>>, GraphError> {
    let record = RecordRef::parse(record)?;
    let before = record.state()?;
    let Some(after) = redacted(&before, redaction.keys_of(element), redaction.extent)? else {
        return Ok(None);
    };
    for rule in catalog.rules_of(&before) {
        let (mut rows, kept) = (
            rule.rows_of_state(element, &before),
            rule.rows_of_state(element, &after),
        );
        rows.retain(|row| kept.binary_search(row).is_err());
        lost.entry(rule.id).or_default().extend(rows);
    }
    let mut bytes = Vec::new();
    encode_record(record.from(), &after, &mut bytes)?;
    Ok(Some(bytes))
}

impl Replica {
    pub(super) fn apply_redaction(
        &self,
        machine: &mut Machine,
        mut batch: WriteBatch,
        kind: u8,
        header: (&[u8], &CommitHeader),
        (secret, record): (&[u8; 32], &[u8]),
    ) -> Result<(), Stop> {
        let version = header.1.version;
        let redaction = Arc::new(Redaction::decode(version, record)?);
        let (catalog, mut outcome) = (self.catalog.load_full(), Outcome::default());
        let mut lost = LostRows::new();
        for &element in redaction.elements.keys() {
            self.rewrite_versions((&redaction, &catalog), element, &mut lost, &mut batch)?;
        }
        for (rule, rows) in lost
            .iter()
            .filter_map(|(id, rows)| Some((catalog.rule(*id)?, rows)))
        {
            self.remove_rows(rule, rows, &mut outcome, &mut batch)?;
            machine.segments.forget(&rule.set());
        }
        for ((from, element, _), replacement) in &redaction.replacements {
            if replacement.after.is_some() {
                let salt = timeline_salt(secret, *from, *element);
                batch.put(Family::Entry, &timeline_salt_key(*from, *element), &salt);
            }
        }
        batch.put(Family::Meta, &redaction_key(version), record);
        self.raise_format(REDACTION_FORMAT, &mut batch);
        let removes_values = redaction.extent.removes_values();
        if removes_values {
            self.redactions
                .count_removal(machine.applied.index, &mut batch);
        }
        outcome.second_leaf = Some(redaction.leaf());
        self.redactions.add(redaction);
        self.finish_commit(machine, batch, kind, header, outcome)?;
        if removes_values {
            self.page_cache.forget_values();
            self.summaries.clear();
            self.lookups.clear();
            self.unindexed.lock().clear();
            self.expect_pages();
        }
        self.redactions.publish(version);
        for observer in self.observers.load().iter() {
            observer.committed(version, &[]);
        }
        Ok(())
    }

    /// Rewrites the versions of an element that the store has.
    fn rewrite_versions(
        &self,
        of: (&Redaction, &Catalog),
        element: ElementId,
        lost: &mut LostRows,
        batch: &mut WriteBatch,
    ) -> Result<(), GraphError> {
        let key = element_key(element);
        if let Some(record) = self.store.get(Family::Element, &key)?
            && let Some(record) = rewrite(of, element, &record, lost)?
        {
            batch.put(Family::Element, &key, &record);
        }
        let mut rows = History::hot(&*self.store).versions_after(element, Version(0))?;
        while rows.valid() {
            if let Some(record) = rewrite(of, element, rows.value(), lost)? {
                history::put(batch, rows.key(), &record);
            }
            rows.next();
        }
        Ok(rows.status()?)
    }

    /// Removes some rows of a rule from the present and from every segment of its history.
    fn remove_rows(
        &self,
        rule: &RuleDefinition,
        rows: &BTreeSet<Key>,
        outcome: &mut Outcome,
        batch: &mut WriteBatch,
    ) -> Result<(), GraphError> {
        for row in rows {
            if self.store.get_with(Family::Index, row, &mut |_| ())? {
                batch.delete(Family::Index, row);
                for (statistic, by) in rule.counts_of_row(row) {
                    *outcome.counts.entry(statistic).or_default() -= by;
                }
            }
        }
        let (set, history) = (rule.set(), History::hot(&*self.store));
        let mut segment = history.segment_from(&set, Version(0))?;
        while let Some(start) = segment {
            let mut closed = history.segment(&set, start, &[], None)?;
            for row in rows {
                let key = set.closed_key(start, &row[set.prefix.len()..], Version(0));
                let prefix = &key[..key.len() - VERSION_BYTES];
                closed.skip_to(&key);
                while closed.key().len() == key.len() && closed.key().starts_with(prefix) {
                    history::remove(batch, closed.key());
                    closed.next();
                }
            }
            closed.status()?;
            segment = history.segment_from(&set, start.next())?;
        }
        Ok(())
    }

    pub(super) fn apply_openings(
        &self,
        machine: &mut Machine,
        mut batch: WriteBatch,
        kind: u8,
        erased: &ErasedOpenings,
    ) -> Result<(), Stop> {
        for (id, rest) in &erased.rests {
            if let Some(row) = self.store.get(Family::Entry, &statement_key(id))? {
                let (leaf, stated) = read_row(*id, &row)?;
                let row = statement_row(leaf, stated.public, rest);
                batch.put(Family::Entry, &statement_key(id), &row);
            }
            // A cold file may have the receipt, or get it from a move that is under way.
            batch.put(Family::Meta, &erased_opening_key(id), rest);
        }
        for erasure in &erased.finished {
            batch.put(Family::Meta, &examined_key(erasure), &[]);
        }
        if !erased.rests.is_empty() {
            self.redactions
                .count_removal(machine.applied.index, &mut batch);
        }
        machine.put_position(kind, &mut batch);
        Ok(self.store.write(batch)?)
    }
}
