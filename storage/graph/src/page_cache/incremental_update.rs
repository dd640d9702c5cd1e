//! Keeping pages of the present up to date: every commit is appended to the deltas of the pages it
//! concerns, after its rows are written and before its version is published.

use std::cell::LazyCell;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use smallvec::SmallVec;

use super::directory::{Directory, Page};
use super::pages::adjacency::AdjacencyChange;
use super::pages::index;
use super::pages::index::IndexChange;
use super::pages::label::LabelChange;
use super::{Shared, ValuesOf, VectorsOf, What, When};
use crate::ids::{Direction, ElementId, IndexId, KeyId, LabelId, NodeId, Version};
use crate::log::apply::{ApplyObserver, Change};
use crate::read::place;
use crate::redaction::marker::is_marker;
use crate::schema::index::{RuleDefinition, Target};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::{ElementState, RecordRef};
use crate::store::rows::Key;
use crate::store::rows::meta::Statistic;
use crate::valid_time::timeline::TIMELINE_KEY;
use crate::valid_time::timeline::columns::{column_value, columns_of};
use crate::value::Value;
use crate::value::key::key_of;

impl ApplyObserver for Shared {
    fn committed(&self, version: Version, changes: &[Change<'_>]) {
        let block = |change: &Change<'_>| {
            let (space, id) = place(change.element);
            (space, id / BLOCK_IDS)
        };
        for of_block in changes.chunk_by(|one, next| block(one) == block(next)) {
            self.elements(version, block(&of_block[0]), of_block);
        }
        self.relationships(version, changes);
        let indexes = LazyCell::new(|| self.live_indexes());
        if changes.is_empty() {
            // It may have dropped one.
            LazyCell::force(&indexes);
        }
        let (vectors, mut labels) = (self.live_vectors(), Relabelled::new());
        for change in changes {
            if let ElementId::Node(id) = change.element {
                self.node(version, id, change, &indexes, &mut labels);
            }
            for of in &vectors {
                self.vector(version, of, change);
            }
        }
        self.relabel(version, labels);
        for rule in self.live(&self.sorted) {
            self.rows(version, &rule, changes);
        }
        self.recorded.store(version.0, Ordering::Release);
    }

    fn ingested(&self, version: Version) {
        self.clear();
        self.recorded.store(version.0, Ordering::Release);
    }
}

/// Labels, and the nodes that got or lost them.
type Relabelled = SmallVec<(LabelId, (NodeId, bool)), 4>;

/// The keys of the values that a record has for a property at any time, each once. What cannot be read here could not have been
/// written a moment ago.
fn indexed_values(record: &RecordRef<'_>, key: KeyId) -> SmallVec<Key, 1> {
    let of = |value: &Value| (!is_marker(value)).then(|| Key::from_vec(key_of(value)));
    if !matches!(record.property_bytes(TIMELINE_KEY), Ok(Some(_))) {
        return record
            .property(key)
            .iter()
            .flatten()
            .filter_map(of)
            .collect();
    }
    let state = record.state();
    let states = state.iter().flat_map(ElementState::at_any_time);
    let mut keys = SmallVec::from_iter(states.filter_map(|it| it.property(key).and_then(of)));
    keys.sort_unstable();
    keys.dedup();
    keys
}

/// In the order of their labels.
type LiveIndexes = SmallVec<ValuesOf, 4>;

impl Shared {
    /// An index, unless it was dropped.
    pub(super) fn standing(&self, index: IndexId) -> Option<Arc<RuleDefinition>> {
        let rule = self.catalog.load().rule(index).cloned();
        rule.filter(|rule| rule.dropped.is_none())
    }

    /// The indexes that have a page of the present in a directory, or are getting one. The pages of dropped ones go.
    fn live<P: Page>(&self, directory: &Directory<P>) -> impl Iterator<Item = Arc<RuleDefinition>> {
        directory.live().into_iter().filter_map(|at| {
            let rule = self.standing(IndexId(at as u32));
            if rule.is_none() {
                directory.forget(at);
            }
            rule
        })
    }

    fn live_indexes(&self) -> LiveIndexes {
        let live = self
            .live(&self.indexes)
            .filter_map(|rule| ValuesOf::new(&rule));
        let mut live: LiveIndexes = live.collect();
        live.sort_unstable_by_key(|of| of.label);
        live
    }

    fn live_vectors(&self) -> SmallVec<VectorsOf, 2> {
        let live = self.live(&self.vectors);
        live.filter_map(|rule| self.vector_definitions.lock().get(&rule.id).copied())
            .collect()
    }

    /// Appends the rows that came or went to the sorted page of an index.
    fn rows(&self, version: Version, rule: &RuleDefinition, changes: &[Change<'_>]) {
        let (common, mut changed) = (rule.prefix().len(), Vec::new());
        for change in changes {
            let records = [&change.before, &change.after].map(|record| {
                record
                    .as_ref()
                    .filter(|record| rule.is_about_record(record))
            });
            match records {
                [None, None] => continue,
                [Some(old), Some(new)] if rule.has_same_rows(old, new) == Ok(true) => continue,
                _ => {}
            }
            // What cannot be read here could not have been written a moment ago.
            let [old, new] = records
                .map(|record| rule.rows_of_record(change.element, record?).ok())
                .map(Option::unwrap_or_default);
            for (rows, others, is_there) in [(&old, &new, false), (&new, &old, true)] {
                let own = rows.iter().filter(|row| others.binary_search(row).is_err());
                changed.extend(own.map(|row| (0, (Key::from(&row[common..]), is_there))));
            }
        }
        if !changed.is_empty() {
            let what = || What::Sorted(rule.id);
            self.append(&self.sorted, rule.id.0.into(), version, what, || {
                changed.iter().cloned()
            });
            if let Some(found) = self.sorted.present(rule.id.0.into()) {
                found.page.order_few_changes(changes.len());
            }
        }
    }

    /// Appends what an element has from now on to the page of a vector index.
    fn vector(&self, version: Version, of: &VectorsOf, change: &Change<'_>) {
        let id = match (change.element, of.target) {
            (ElementId::Node(id), Target::Label(_)) => id.0,
            (ElementId::Relationship(id), Target::Type(_)) => id.0,
            _ => return,
        };
        // What cannot be read here could not have been written a moment ago.
        let vector = |record: &Option<RecordRef<'_>>| {
            let record = record.as_ref()?;
            of.vector_of(record).ok().flatten()
        };
        let (before, after) = (vector(&change.before), vector(&change.after));
        if before != after {
            let at = of.index.0.into();
            let what = || What::Vectors(*of);
            self.append(&self.vectors, at, version, what, || [(id, after.clone())]);
        }
    }

    /// Appends changes to the pages of a slot, and has the page built anew if there are many.
    fn append<P: Page, C: IntoIterator<Item = (u64, P::Change)>>(
        &self,
        directory: &Directory<P>,
        at: u64,
        version: Version,
        what: impl FnOnce() -> What,
        changes: impl Fn() -> C,
    ) {
        let is_long = directory.record(at, version, self.options.delta_rows, |delta| {
            if P::CHANGES_ARE_SCATTERED {
                delta.fetch(changes().into_iter().map(|(place, _)| place));
            }
            let mut heap = 0;
            for (place, change) in changes() {
                heap += P::heap_of(&change);
                delta.append(place, version.0, change);
            }
            delta.add_heap(heap);
        });
        if is_long == Some(true) {
            self.request(what(), When::Present, version);
        }
    }

    fn relabel(&self, version: Version, mut changes: Relabelled) {
        changes.sort_unstable();
        for changes in changes.chunk_by(|one, next| one.0 == next.0) {
            let label = changes[0].0;
            self.counts.changed(Statistic::Label(label), version);
            let what = || What::Label(label);
            self.append(&self.labels, label.0.into(), version, what, || {
                LabelChange::of(changes.iter().map(|(_, change)| *change))
            });
        }
    }

    fn node(
        &self,
        version: Version,
        id: NodeId,
        change: &Change<'_>,
        indexes: &LiveIndexes,
        relabelled: &mut Relabelled,
    ) {
        let (before, after) = (change.before.as_ref(), change.after.as_ref());
        let labels = |record: Option<&RecordRef<'_>>| {
            record.map_or_else(SmallVec::<LabelId, 8>::new, |record| {
                record.labels().collect()
            })
        };
        let (old, new) = (labels(before), labels(after));
        let gone = old
            .iter()
            .filter(|label| !new.contains(label))
            .map(|label| (*label, false));
        let come = new
            .iter()
            .filter(|label| !old.contains(label))
            .map(|label| (*label, true));
        if before.is_none() != after.is_none() {
            self.counts.changed(Statistic::Nodes, version);
        }
        for (label, _) in gone.clone().filter(|_| after.is_some()) {
            self.unlabelled.note(label, version);
        }
        relabelled.extend(gone.chain(come).map(|(label, has)| (label, (id, has))));
        let on = |label: &LabelId| {
            &indexes[indexes.partition_point(|of| of.label < *label)
                ..indexes.partition_point(|of| of.label <= *label)]
        };
        let either = old
            .iter()
            .chain(new.iter().filter(|label| !old.contains(label)));
        for &values in either.flat_map(on) {
            let ValuesOf { label, key, .. } = values;
            let of = |record: Option<&RecordRef<'_>>, labels: &[LabelId]| {
                let record = record.filter(|_| labels.contains(&label));
                record.map_or_else(SmallVec::new, |record| indexed_values(record, key))
            };
            let (had, has) = (of(before, &old), of(after, &new));
            let gone = had.iter().filter(|key| !has.contains(key));
            let come = has.iter().filter(|key| !had.contains(key));
            let what = || What::Index(values);
            for (key, is_there) in gone
                .map(|key| (key, false))
                .chain(come.map(|key| (key, true)))
            {
                self.append(&self.indexes, values.index.0.into(), version, what, || {
                    [(
                        index::hash(key),
                        IndexChange {
                            key: key.clone(),
                            node: id,
                            is_there,
                        },
                    )]
                });
            }
        }
    }

    /// Follows the relationships that came or went: their ends, counts and adjacency, page by page.
    fn relationships(&self, version: Version, changes: &[Change<'_>]) {
        let listed = changes.iter().filter_map(|change| {
            let ElementId::Relationship(relationship) = change.element else {
                return None;
            };
            let (type_id, start, neighbour) =
                change.before.as_ref().xor(change.after.as_ref())?.ends()?;
            let is_there = change.after.is_some();
            Some((
                start,
                AdjacencyChange {
                    type_id,
                    neighbour,
                    relationship,
                    is_there,
                },
            ))
        });
        let mut listed: SmallVec<_, 4> = listed.collect();
        for of_type in listed.chunk_by(|one, next| one.1.type_id == next.1.type_id) {
            self.counts.changed(Statistic::Relationships, version);
            self.counts
                .changed(Statistic::Type(of_type[0].1.type_id), version);
        }
        for (block, listed) in groups(&mut listed, |(_, of)| of.relationship.0 / BLOCK_IDS) {
            let what = || What::Ends(block);
            self.append(&self.ends, block, version, what, || {
                listed.iter().map(|(start, of)| {
                    let ends = of.is_there.then_some((of.type_id, *start, of.neighbour));
                    (of.relationship.0 % BLOCK_IDS, ends)
                })
            });
        }
        self.adjacency(version, Direction::Outgoing, &mut listed);
        for (node, change) in &mut listed {
            std::mem::swap(node, &mut change.neighbour);
        }
        self.adjacency(version, Direction::Incoming, &mut listed);
    }

    fn adjacency(
        &self,
        version: Version,
        direction: Direction,
        changes: &mut [(NodeId, AdjacencyChange)],
    ) {
        let directory = &self.adjacency[direction as usize];
        for (block, changes) in groups(changes, |(node, _)| node.0 / BLOCK_IDS) {
            let what = || What::Adjacency(direction, block);
            self.append(directory, block, version, what, || {
                changes
                    .iter()
                    .map(|(node, change)| (node.0 % BLOCK_IDS, *change))
            });
        }
    }

    /// Follows the records and properties of elements of one block.
    fn elements(&self, version: Version, (space, block): (Space, u64), changes: &[Change<'_>]) {
        let local = |change: &Change<'_>| place(change.element).1 % BLOCK_IDS;
        let what = || What::Records(space, block);
        self.append(&self.records[space as usize], block, version, what, || {
            let record = |change: &Change<'_>| change.after.map(|record| Arc::from(record.bytes()));
            changes
                .iter()
                .map(move |change| (local(change), record(change)))
        });
        let mut properties: SmallVec<(KeyId, usize), 16> = SmallVec::new();
        for (at, change) in changes.iter().enumerate() {
            each_changed_key(change, |key| properties.push((key, at)));
        }
        for (key, properties) in groups(&mut properties, |(key, _)| *key) {
            for &column in columns_of(&key) {
                let Some(directory) = self.column_directory(space, column) else {
                    continue;
                };
                let changed = |(_, at): &(KeyId, usize)| {
                    let change = &changes[*at];
                    let value = change
                        .after
                        .and_then(|after| column_value(&after, column).ok()?);
                    (local(change), directory.intern(value.unwrap_or_default()))
                };
                let what = || What::Column(space, column, block);
                self.append(&directory, block, version, what, || {
                    properties.iter().map(changed)
                });
            }
        }
    }
}

/// Visits the keys of the properties that a change adds, alters or removes.
fn each_changed_key(change: &Change<'_>, mut visit: impl FnMut(KeyId)) {
    if let Some(only) = change.before.as_ref().xor(change.after.as_ref()) {
        return only.keys().for_each(visit);
    }
    let [before, after] = [&change.before, &change.after]
        .map(|record| record.iter().flat_map(RecordRef::keys_and_bytes));
    let mut before = before.peekable();
    for (key, bytes) in after {
        while let Some((removed, _)) = before.next_if(|(other, _)| *other < key) {
            visit(removed);
        }
        if before.next_if(|(other, _)| *other == key) != Some((key, bytes)) {
            visit(key);
        }
    }
    before.for_each(|(removed, _)| visit(removed));
}

/// The items of each key. A commit changes an element once, so their order does not matter.
fn groups<T, K: Ord>(
    items: &mut [T],
    key: impl Fn(&T) -> K + Copy,
) -> impl Iterator<Item = (K, &[T])> {
    items.sort_unstable_by_key(key);
    let groups = items.chunk_by(move |one, next| key(one) == key(next));
    groups.map(move |group| (key(&group[0]), group))
}
