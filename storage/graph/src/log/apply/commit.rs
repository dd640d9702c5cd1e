//! Applying the effects of one commit.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use super::closings::Closings;
use super::{Change, Machine, Stop, lookup};
use crate::ids::{ElementId, IndexId, LabelId, NodeId, RelationshipId, SystemTime, Version};
use crate::log::commit::CommitHeader;
use crate::log::effect::{EffectRef, decode_effect, record_at};
use crate::log::replica::Replica;
use crate::read::place;
use crate::schema::catalog::Catalog;
use crate::schema::index::{IndexSort, RuleDefinition, RuleKind, Target};
use crate::schema::index_build::Build;
use crate::store::blocks::Space;
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::RecordRef;
use crate::store::encoding::varint::Reader;
use crate::store::history;
use crate::store::key_list::KeyList;
use crate::store::kv::{Family, WriteBatch};
use crate::store::rows::closed::closed_element_key;
use crate::store::rows::entry::{CommitRow, Touched, commit_key, deletion_key, time_key};
use crate::store::rows::meta::{
    DELETION_FORMAT, Statistic, TIMELINE_FORMAT, integer_value, job_step_key, job_step_value,
    token_key, token_value,
};
use crate::store::rows::{Key, element_key, from_value, label_key};
use crate::transaction::overlay::both_ways;
use crate::valid_time::timeline::Told;

/// The records that so many effects replace are read together.
const EFFECTS_AT_ONCE: usize = 512;

/// The rows of a new relationship, and about what they take beside its effect. Other effects mostly need less.
const ROWS_PER_EFFECT: usize = 3;
const BYTES_PER_EFFECT: usize = 80;

/// Room is made in advance for the rows of so many effects. Those of fewer fit into what any batch begins with.
const RESERVED_EFFECTS: Range<u64> = 8..16_384;

/// The elements that a commit changes.
#[derive(Default)]
pub(super) struct Changed {
    /// Each with the version of the record that it replaces.
    elements: Vec<(ElementId, Option<Version>)>,
    /// Of each the record before and after; empty if there is none.
    records: KeyList,
}

impl Changed {
    /// Adds an element; `old` is the record that it has, or empty, and `new` that of its effect in a version.
    fn push(
        &mut self,
        (element, previous): (ElementId, Option<Version>),
        old: &[u8],
        new: Option<&[u8]>,
        version: Version,
    ) -> Result<(), DecodeError> {
        self.elements.push((element, previous));
        self.records.push(old);
        self.records
            .push_written(|bytes| new.map_or(Ok(()), |new| record_at(version, new, bytes)))
    }

    /// About its bytes of memory.
    pub fn size(&self) -> usize {
        self.records.size() + self.elements.len() * size_of::<Change<'_>>()
    }

    /// Fails unless each element has the record that its effect names.
    pub fn changes(&self) -> Result<Vec<Change<'_>>, Stop> {
        let mut changes = Vec::with_capacity(self.elements.len());
        for (at, &(element, previous)) in self.elements.iter().enumerate() {
            let before = match previous {
                Some(previous) => Some(record_of(element, previous, self.records.get(2 * at))?),
                None => None,
            };
            let after = match self.records.get(2 * at + 1) {
                [] => None,
                bytes => Some(RecordRef::parse(bytes)?),
            };
            changes.push(Change {
                element,
                before,
                after,
            });
        }
        Ok(changes)
    }
}

/// The record that an element has, if it is of a version.
fn record_of(element: ElementId, version: Version, bytes: &[u8]) -> Result<RecordRef<'_>, Stop> {
    if bytes.is_empty() {
        return Err(Stop::Diverged(format!("{element:?} does not exist")));
    }
    let record = RecordRef::parse(bytes)?;
    match record.from() {
        from if from == version => Ok(record),
        from => Err(Stop::Diverged(format!(
            "{element:?} is of version {from}, not {version}"
        ))),
    }
}

/// What a commit comes to beside the rows of its elements.
#[derive(Default)]
pub(crate) struct Outcome {
    pub touched: Touched,
    /// What it changes in numbers.
    pub counts: BTreeMap<Statistic, i64>,
    /// The catalog with its changes, if it has any.
    pub catalog: Option<Catalog>,
    /// A leaf that follows that of the commit.
    pub second_leaf: Option<Vec<u8>>,
}

/// One commit being applied.
pub(super) struct Application<'a> {
    pub(super) replica: &'a Replica,
    pub(super) machine: &'a mut Machine,
    pub version: Version,
    pub batch: WriteBatch,
    pub(super) catalog: Arc<Catalog>,
    /// The catalog with the commit's changes, if it has any.
    pub(super) changed_catalog: Option<Catalog>,
    pub(super) counts: BTreeMap<Statistic, i64>,
    pub(super) closings: Closings,
    pub(super) touched: Touched,
    pub(super) effects: u64,
    changed: Changed,
    /// The time of the commit.
    time: SystemTime,
    /// Elements whose times it states.
    told: Vec<(Space, u64, Told)>,
}

impl Replica {
    pub(super) fn apply_commit(
        &self,
        machine: &mut Machine,
        batch: WriteBatch,
        kind: u8,
        header: (&[u8], &CommitHeader),
        effects: &[u8],
    ) -> Result<(), Stop> {
        let mut application = Application::new(self, machine, batch, header.1);
        if RESERVED_EFFECTS.contains(&header.1.effect_count) {
            // The commit has some rows of its own.
            let count = header.1.effect_count as usize + 8;
            let bytes = effects.len() + count * BYTES_PER_EFFECT;
            application.batch.reserve(count * ROWS_PER_EFFECT, bytes);
        }
        let changed = application.read(effects)?;
        let changes = changed.changes()?;
        application.change(&changes)?;
        application.close_sets()?;
        application.finish(kind, header)?;
        for observer in self.observers.load_full().iter() {
            observer.committed(header.1.version, &changes);
        }
        Ok(())
    }

    /// Writes what every commit leaves, whatever its effects: counts, its row, its leaf, the
    /// position. Publishes nothing.
    pub(crate) fn finish_commit(
        &self,
        machine: &mut Machine,
        mut batch: WriteBatch,
        kind: u8,
        (header_bytes, header): (&[u8], &CommitHeader),
        outcome: Outcome,
    ) -> Result<(), Stop> {
        let Outcome {
            touched,
            counts,
            catalog,
            second_leaf,
        } = outcome;
        let version = header.version;
        let mut now = self.counts.write();
        for (&statistic, &change) in &counts {
            if change != 0 {
                let count = now.entry(statistic).or_default();
                *count = count.checked_add_signed(change).ok_or_else(|| {
                    Stop::Diverged(format!("{statistic:?} would be counted below zero"))
                })?;
                batch.put(
                    Family::Meta,
                    &statistic.key(version),
                    &integer_value(*count),
                );
            }
        }
        drop(now);
        let leaf = machine.append_leaves([header_bytes], &mut batch);
        if let Some(leaf) = second_leaf {
            machine.append_entry(&leaf, &mut batch);
        }
        let mut touched_bytes = Vec::with_capacity(32);
        touched.encode(&mut touched_bytes);
        let row = CommitRow {
            index: machine.applied.index,
            leaf,
            header: header_bytes,
            touched: &touched_bytes,
        };
        batch.put(Family::Entry, &commit_key(version), &row.encode());
        batch.put(
            Family::Entry,
            &time_key(header.time),
            &integer_value(version.0),
        );
        machine.outcomes.note(self, header, &mut batch)?;
        if let Some(job) = &header.job {
            batch.put(Family::Meta, &job_step_key(version), &job_step_value(job));
        }
        machine.applied.version = version;
        machine.applied.time = header.time;
        machine.applied.observed |= !header.asserted;
        machine.put_position(kind, &mut batch);
        // Readers check for the index they use after making their cursor, so a dropped index leaves
        // the catalog before its rows leave the store. What is new is invisible before its version.
        if let Some(catalog) = catalog {
            self.catalog.store(Arc::new(catalog));
        }
        self.begin_writing(version);
        self.store.write(batch)?;
        self.moments.note_latest(version, header.time);
        Ok(())
    }

    /// Notes the times that a commit states; the first bring the store to its format.
    pub(crate) fn note_stated(
        &self,
        version: Version,
        told: &[(Space, u64, Told)],
        batch: &mut WriteBatch,
    ) {
        if !told.is_empty() {
            self.raise_format(TIMELINE_FORMAT, batch);
            self.stated.note(version, told, &self.blocks.read(), batch);
        }
    }
}

/// The element whose record an effect replaces or deletes.
const fn replaced(effect: &EffectRef<'_>) -> Option<ElementId> {
    match effect {
        EffectRef::Element {
            element,
            previous: Some(_),
            ..
        }
        | EffectRef::Deletion { element, .. } => Some(*element),
        _ => None,
    }
}

impl<'a> Application<'a> {
    pub(super) fn new(
        replica: &'a Replica,
        machine: &'a mut Machine,
        batch: WriteBatch,
        header: &CommitHeader,
    ) -> Self {
        Self {
            replica,
            version: header.version,
            batch,
            catalog: replica.catalog.load_full(),
            changed_catalog: None,
            counts: BTreeMap::new(),
            closings: Closings::default(),
            touched: Touched::default(),
            effects: 0,
            changed: Changed::default(),
            time: header.time,
            told: Vec::new(),
            machine,
        }
    }

    /// Applies the effects on the catalog among some, and reads the records that the others replace.
    pub(super) fn read(&mut self, effects: &[u8]) -> Result<Changed, Stop> {
        let mut reader = Reader::new(effects);
        let mut decoded = Vec::new();
        while reader.remaining() > 0 {
            decoded.push(decode_effect(&mut reader)?);
            if decoded.len() == EFFECTS_AT_ONCE || reader.remaining() == 0 {
                self.take_effects(&mut decoded)?;
            }
        }
        Ok(std::mem::take(&mut self.changed))
    }

    /// Puts the rows of some changes into the batch, and gathers the rows of sets that end.
    pub(super) fn change(&mut self, changes: &[Change<'_>]) -> Result<(), Stop> {
        changes.iter().try_for_each(|change| self.element(change))?;
        (self.replica).note_stated(self.version, &self.told, &mut self.batch);
        self.told.clear();
        Ok(())
    }

    /// The number of rows up to which no segment is sealed.
    pub(super) fn segment_rows_min(&self) -> u32 {
        let identity = self.machine.identity.as_ref();
        identity.map_or(0, |identity| identity.segment_rows_min)
    }

    /// Moves the rows that end to the history rows of their sets.
    fn close_sets(&mut self) -> Result<(), Stop> {
        let (store, rows_min) = (self.replica.store.as_ref(), self.segment_rows_min());
        let (segments, batch) = (&mut self.machine.segments, &mut self.batch);
        self.closings.each_family(store, |family, rows| {
            segments.close(store, family, rows, self.version, rows_min, batch)
        })
    }

    pub(super) fn count(&mut self, statistic: Statistic, change: i64) {
        *self.counts.entry(statistic).or_default() += change;
    }

    fn take_effects(&mut self, effects: &mut Vec<EffectRef<'_>>) -> Result<(), Stop> {
        let elements: Vec<_> = effects.iter().filter_map(replaced).collect();
        let records = lookup::Records::of(self.replica, self.machine.applied.version, &elements)?;
        let mut records = records.iter();
        for effect in effects.drain(..) {
            let old = replaced(&effect).and_then(|_| records.next());
            self.effect(effect, old.unwrap_or_default())?;
        }
        Ok(())
    }

    /// Applies an effect, or notes the element that it changes; `old` is the record that it replaces, or empty.
    fn effect(&mut self, effect: EffectRef<'_>, old: &[u8]) -> Result<(), Stop> {
        self.effects += 1;
        match effect {
            EffectRef::Token { kind, id, name } => {
                self.touched.tokens.push((kind, id));
                if self
                    .catalog
                    .token(kind, name)
                    .is_some_and(|(known, _)| known == id)
                {
                    return Ok(());
                }
                let catalog = &self.catalog;
                let changed = self
                    .changed_catalog
                    .get_or_insert_with(|| Catalog::clone(catalog));
                if changed.add_token(kind, id, name, self.version)? {
                    let value = token_value(self.version, name);
                    self.batch.put(Family::Meta, &token_key(kind, id), &value);
                }
                Ok(())
            }
            EffectRef::CreateIndex {
                id,
                label,
                key,
                unique,
                in_steps,
                name,
            } => self.create_rule(RuleDefinition {
                id,
                name: name.into(),
                targets: vec![Target::Label(label)],
                keys: vec![key],
                kind: match unique {
                    true => RuleKind::Unique,
                    false => RuleKind::Index(IndexSort::Range),
                },
                created: self.version,
                covers_from: if in_steps { Version::MAX } else { self.version },
                build: in_steps.then_some(Build::START),
                dropped: None,
                is_by_property: true,
            }),
            EffectRef::CreateRule(rule) => {
                let in_steps = !rule.kind.is_constraint();
                self.create_rule(RuleDefinition {
                    created: self.version,
                    covers_from: if in_steps { Version::MAX } else { self.version },
                    build: in_steps.then_some(Build::START),
                    ..*rule
                })
            }
            EffectRef::DropIndex { id } => self.drop_index(id),
            EffectRef::Element {
                element,
                previous,
                record,
            } => Ok((self.changed).push((element, previous), old, record, self.version)?),
            EffectRef::Deletion {
                element,
                previous,
                provenance,
            } => {
                let mut row = Vec::new();
                provenance.encode(&mut row);
                let key = deletion_key(self.version, element);
                self.batch.put(Family::Entry, &key, &row);
                self.replica.raise_format(DELETION_FORMAT, &mut self.batch);
                Ok((self.changed).push((element, Some(previous)), old, None, self.version)?)
            }
        }
    }

    fn element(&mut self, change: &Change<'_>) -> Result<(), Stop> {
        let element = change.element;
        let (old, new) = (change.before.as_ref(), change.after.as_ref());
        if let Some(old) = old {
            let key = closed_element_key(element, self.version);
            history::put(&mut self.batch, &key, old.bytes());
        }
        let key = element_key(element);
        match new {
            None => self.batch.delete(Family::Element, &key),
            Some(new) => {
                self.batch.put(Family::Element, &key, new.bytes());
                let told = Told::of(new, self.time)?;
                if told != Told::default() {
                    let (space, id) = place(element);
                    self.told.push((space, id, told));
                }
            }
        }
        self.rule_rows(element, old, new)?;
        self.touched.elements.insert(element);
        match element {
            ElementId::Node(id) => self.node(id, old, new),
            ElementId::Relationship(id) => self.relationship(id, old, new),
        }
    }

    fn node(
        &mut self,
        id: NodeId,
        old: Option<&RecordRef<'_>>,
        new: Option<&RecordRef<'_>>,
    ) -> Result<(), Stop> {
        match (old, new) {
            (None, Some(_)) => self.count(Statistic::Nodes, 1),
            (Some(_), None) => self.count(Statistic::Nodes, -1),
            _ => {}
        }
        let labels_of = |record: Option<&RecordRef<'_>>| {
            record.map_or_else(smallvec::SmallVec::<LabelId, 8>::new, |record| {
                record.labels().collect()
            })
        };
        let (before, after) = (labels_of(old), labels_of(new));
        for &label in after.iter().filter(|label| !before.contains(label)) {
            self.batch.put(
                Family::Index,
                &label_key(label, id),
                &from_value(self.version),
            );
            self.count(Statistic::Label(label), 1);
        }
        for &label in before.iter().filter(|label| !after.contains(label)) {
            self.closings.index_row(&label_key(label, id));
            self.count(Statistic::Label(label), -1);
        }
        Ok(())
    }

    fn relationship(
        &mut self,
        id: RelationshipId,
        old: Option<&RecordRef<'_>>,
        new: Option<&RecordRef<'_>>,
    ) -> Result<(), Stop> {
        let ends_of = |record: &RecordRef<'_>| {
            record
                .ends()
                .ok_or_else(|| Stop::Diverged(format!("relationship {id} has a node's record")))
        };
        let before = old.map(ends_of).transpose()?;
        let after = new.map(ends_of).transpose()?;
        let rows = |(type_id, start, end)| both_ways(id, type_id, start, end);
        match (before, after) {
            (None, Some(ends)) => {
                let from = from_value(self.version);
                for key in rows(ends) {
                    self.batch.put(Family::Adjacency, &key.bytes(), &from);
                }
                self.count(Statistic::Relationships, 1);
                self.count(Statistic::Type(ends.0), 1);
            }
            (Some(ends), None) => {
                self.closings.relationship(rows(ends));
                self.count(Statistic::Relationships, -1);
                self.count(Statistic::Type(ends.0), -1);
            }
            (Some(before), Some(after)) if before != after => {
                return Err(Stop::Diverged(format!(
                    "relationship {id} would change its type or ends"
                )));
            }
            _ => {}
        }
        Ok(())
    }

    /// Removes a row of an index that is populating, if it is there; returns whether it was. No
    /// version that has it is ever answered from the index, so it has no history row.
    pub(super) fn remove_row(&mut self, row: &Key) -> Result<bool, Stop> {
        let is_there = self.has_row(row)?;
        if is_there {
            self.batch.delete(Family::Index, row);
        }
        Ok(is_there)
    }

    /// Whether the store has a row of an index.
    pub(super) fn has_row(&self, row: &Key) -> Result<bool, Stop> {
        let store = self.replica.store.as_ref();
        Ok(store.get_with(Family::Index, row, &mut |_| ())?)
    }

    fn drop_index(&mut self, id: IndexId) -> Result<(), Stop> {
        self.touched.schema.push((id, true));
        let current = self.changed_catalog.as_ref().unwrap_or(&self.catalog);
        let rule = current.rule(id).filter(|rule| rule.dropped.is_none());
        let Some(rule) = rule.cloned() else {
            return Err(Stop::Diverged(format!("there is no index {id} to drop")));
        };
        self.drop_rule(&rule);
        self.replica.remove_fingerprints(Some(id));
        Ok(())
    }

    pub(super) fn finish(self, kind: u8, header: (&[u8], &CommitHeader)) -> Result<(), Stop> {
        if self.effects != header.1.effect_count {
            return Err(Stop::Diverged(format!(
                "it has {} effects and announces {}",
                self.effects, header.1.effect_count
            )));
        }
        self.replica.finish_commit(
            self.machine,
            self.batch,
            kind,
            header,
            Outcome {
                touched: self.touched,
                counts: self.counts,
                catalog: self.changed_catalog,
                second_leaf: None,
            },
        )
    }
}
