//! Applying rules: their rows follow the elements, and they come and go with their definitions.

use std::sync::Arc;

use smallvec::SmallVec;

use super::Stop;
use super::commit::Application;
use super::new_rows::NewRows;
use crate::error::GraphError;
use crate::ids::{ElementId, LabelId, NodeId, RelationshipId, TypeId};
use crate::schema::catalog::Catalog;
use crate::schema::index::RuleKind;
use crate::schema::index::{RuleDefinition, Target};
use crate::store::encoding::record::RecordRef;
use crate::store::history;
use crate::store::kv::{Family, OrderedStore};
use crate::store::rows::meta::CUSTODY_FORMAT;
use crate::store::rows::meta::{Statistic, rule_row_key};
use crate::store::rows::{
    Key, element_key, from_value, label_prefix, prefix_end, read_element_key, read_trailing_node,
};
use crate::store::versioned_read::Ascending;

/// The rules about an element as recorded.
fn about<'c>(catalog: &'c Catalog, record: &RecordRef<'_>) -> SmallVec<&'c Arc<RuleDefinition>, 4> {
    match record.ends() {
        Some((type_id, ..)) => catalog.rules_about_any(std::iter::once(Target::Type(type_id))),
        None => catalog.rules_about_any(record.labels().map(Target::Label)),
    }
}

/// Whether the build of an index may pass by an element that it ought to see: one that loses a label whose
/// turn is still to come and gets one whose turn is over. The commit then has to make the rows.
fn may_be_passed_by(rule: &RuleDefinition) -> bool {
    rule.is_populating() && rule.targets.len() > 1
}

impl Application<'_> {
    /// Ends the rows that an element no longer has and begins those it has now.
    pub(super) fn rule_rows(
        &mut self,
        element: ElementId,
        old: Option<&RecordRef<'_>>,
        new: Option<&RecordRef<'_>>,
    ) -> Result<(), Stop> {
        let has_rules = |record: &RecordRef<'_>| match record.ends() {
            Some((type_id, ..)) => !self.catalog.rules_about(Target::Type(type_id)).is_empty(),
            None => !self.catalog.has_no_rule(),
        };
        if !new.or(old).is_some_and(has_rules) {
            return Ok(());
        }
        let catalog = Arc::clone(&self.catalog);
        // Rows depend on the properties of the rule alone, and texts take long to analyse.
        let is_unchanged = |rule: &RuleDefinition| match (old, new) {
            (Some(old), Some(new)) if !may_be_passed_by(rule) => rule.has_same_rows(old, new),
            _ => Ok(false),
        };
        // A row starts with its rule, so rows of all rules are one sorted list.
        let rows = |record: Option<&RecordRef<'_>>| {
            let mut rows = Vec::new();
            if let Some(record) = record {
                for rule in about(&catalog, record) {
                    if is_unchanged(rule)? {
                        continue;
                    }
                    let of_rule = rule.rows_of_record(element, record)?;
                    rows.extend(of_rule.into_iter().map(|row| (row, rule)));
                }
            }
            rows.sort_unstable_by(|(left, _), (right, _)| left.cmp(right));
            Ok::<_, Stop>(rows)
        };
        let has = |rows: &[(Key, _)], wanted: &Key| {
            rows.binary_search_by(|(row, _): &(Key, _)| row.cmp(wanted))
                .is_ok()
        };
        let (before, after) = (rows(old)?, rows(new)?);
        for (row, rule) in &before {
            if !has(&after, row) {
                if rule.is_populating() {
                    if self.remove_row(row)? {
                        self.count_row(rule, row, -1);
                    }
                    continue;
                }
                self.closings.index_row(row);
                self.count_row(rule, row, -1);
            }
        }
        for (row, rule) in &after {
            let is_new = match has(&before, row) {
                true => may_be_passed_by(rule) && !self.has_row(row)?,
                false => true,
            };
            if is_new {
                self.batch
                    .put(Family::Index, row, &from_value(self.version));
                self.count_row(rule, row, 1);
            }
        }
        Ok(())
    }

    /// Counts a row that comes or goes.
    fn count_row(&mut self, rule: &RuleDefinition, row: &Key, change: i64) {
        for (statistic, by) in rule.counts_of_row(row) {
            self.count(statistic, change * by);
        }
    }

    /// Makes a rule; with the rows of all elements there are, unless they come in steps. Schema and data do
    /// not change in one commit, so what is in the store is all there is.
    pub(super) fn create_rule(&mut self, rule: RuleDefinition) -> Result<(), Stop> {
        self.touched.schema.push((rule.id, false));
        if rule.kind == RuleKind::Personal {
            self.replica.raise_format(CUSTODY_FORMAT, &mut self.batch);
        }
        if rule.build.is_none() && rule.kind.has_rows() {
            let store = Arc::clone(&self.replica.store);
            let mut written = NewRows::new(store.as_ref(), self.version);
            let mut in_batch = 0;
            let is_cleared = self.clears_rows_of(&rule);
            let mut put = |row: &Key| {
                if is_cleared {
                    // Behind what clears the range.
                    self.batch
                        .put(Family::Index, row, &from_value(self.version));
                    in_batch += 1;
                    return Ok(());
                }
                written.put(row)
            };
            // What is made at once is about one label or type.
            for target in &rule.targets {
                match target {
                    Target::Label(label) => rows_of_nodes(store.as_ref(), &rule, *label, &mut put)?,
                    Target::Type(type_id) => {
                        rows_of_relationships(store.as_ref(), &rule, *type_id, &mut put)?;
                    }
                }
            }
            let count = in_batch + written.finish()?;
            self.count(Statistic::Index(rule.id), count);
        }
        self.put_rule(rule);
        Ok(())
    }

    /// Whether this commit drops what had its rows where those of a new rule go.
    fn clears_rows_of(&self, rule: &RuleDefinition) -> bool {
        let changed = self.changed_catalog.as_ref();
        rule.is_by_property
            && changed.is_some_and(|catalog| {
                let mut rules = catalog.all_rules();
                rules.any(|other| {
                    other.dropped == Some(self.version) && other.prefix() == rule.prefix()
                })
            })
    }

    /// Ends a rule and removes its rows, of the past too.
    pub(super) fn drop_rule(&mut self, rule: &RuleDefinition) {
        let set = rule.set();
        self.batch
            .delete_range(Family::Index, &set.prefix, &prefix_end(&set.prefix));
        history::remove_under(&mut self.batch, &set.closed_prefix());
        self.machine.segments.forget(&set);
        for statistic in rule.statistics() {
            let count = self.replica.count_now(statistic) as i64;
            self.count(statistic, -count);
        }
        self.put_rule(RuleDefinition {
            dropped: Some(self.version),
            ..rule.clone()
        });
    }

    fn put_rule(&mut self, rule: RuleDefinition) {
        self.batch
            .put(Family::Meta, &rule_row_key(rule.id), &rule.encode_row());
        let catalog = &self.catalog;
        self.changed_catalog
            .get_or_insert_with(|| Catalog::clone(catalog))
            .put_rule(rule);
    }
}

/// Gives the rows that the nodes of a label have under a rule.
fn rows_of_nodes(
    store: &dyn OrderedStore,
    rule: &RuleDefinition,
    label: LabelId,
    put: &mut dyn FnMut(&Key) -> Result<(), GraphError>,
) -> Result<(), Stop> {
    let prefix = label_prefix(label);
    let mut cursor = store.scan(Family::Index, &prefix, &prefix_end(&prefix), false)?;
    let mut records = Ascending::new(store, NodeId(0))?;
    while cursor.valid() {
        let node = read_trailing_node(cursor.key())?;
        if let Some(record) = records.record(node)? {
            for row in rule.rows_of_record(node.into(), &record)? {
                put(&row)?;
            }
        }
        cursor.next();
    }
    Ok(cursor.status()?)
}

/// Gives the rows that the relationships of a type have under a rule.
fn rows_of_relationships(
    store: &dyn OrderedStore,
    rule: &RuleDefinition,
    type_id: TypeId,
    put: &mut dyn FnMut(&Key) -> Result<(), GraphError>,
) -> Result<(), Stop> {
    let lower = element_key(RelationshipId(0).into());
    let upper = prefix_end(&lower[..1]);
    let mut cursor = store.scan(Family::Element, &lower, &upper, false)?;
    while cursor.valid() {
        let element = read_element_key(cursor.key())?;
        let record = RecordRef::parse(cursor.value())?;
        if record.ends().is_some_and(|(found, ..)| found == type_id) {
            for row in rule.rows_of_record(element, &record)? {
                put(&row)?;
            }
        }
        cursor.next();
    }
    Ok(cursor.status()?)
}
