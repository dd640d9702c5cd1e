//! Checking that every row that an answer or an audit depends on follows from the commits, for all versions that can be
//! read.
//!
//! The commits say what they touched; the records say which rows and counts there have to be, and from when to when. Each
//! pair is compared by [sums](super::sums). All rows are read by cursors that were opened between two entries, and all is
//! cut off at the horizon, so the graph may be written and swept meanwhile.

use std::sync::Arc;

use foldhash::HashMap;

use super::derived::derive;
use super::sums::{Kind, Sums};
use crate::error::GraphError;
use crate::ids::{ElementId, LabelId, Version};
use crate::log::replica::Replica;
use crate::read::place;
use crate::redaction::Redaction;
use crate::schema::catalog::Catalog;
use crate::schema::index::RuleDefinition;
use crate::store::blocks::{BLOCK_IDS, Blocks};
use crate::store::cold::{ColdTable, Span, Tiers, merged};
use crate::store::encoding::record::RecordRef;
use crate::store::history;
use crate::store::holds::Holds;
use crate::store::kv::{Family, RowCursor};
use crate::store::rows::closed::{
    CLOSED_ELEMENT_KEY_BYTES, segment_offset, trailing_version, version_in,
};
use crate::store::rows::meta::{AppliedRow, Statistic, read_integer, statistic_prefix};
use crate::store::rows::{
    ELEMENT_KEY_BYTES, Key, VERSION_BYTES, index_prefix_bytes, label_prefix, prefix_end,
    read_element_key, read_from, version_bytes,
};
use crate::valid_time::asserted_times::Stated;
use crate::valid_time::timeline::{TIMELINE_KEY, Told};

pub(super) type Cursor<'s> = Box<dyn RowCursor + 's>;

/// Why a check has ended early.
pub(super) enum Ended {
    Wrong(GraphError),
    /// The caller wants no more.
    Stopped,
}

impl<E: Into<GraphError>> From<E> for Ended {
    fn from(error: E) -> Self {
        Self::Wrong(error.into())
    }
}

pub(super) type Checked<T = ()> = Result<T, Ended>;

pub(super) fn ensure(holds: bool, what: &str, detail: &str) -> Checked {
    holds
        .then_some(())
        .ok_or_else(|| GraphError::corrupt(what, detail).into())
}

/// One state of a store, and what has been summed up of it.
pub(super) struct History<'s> {
    /// The holds that the entries of the log leave in force.
    pub holds: Holds,
    pub replica: &'s Replica,
    pub applied: AppliedRow,
    pub horizon: Version,
    pub tiers: Arc<Tiers>,
    pub catalog: Arc<Catalog>,
    pub stated: Option<Arc<Stated>>,
    pub redactions: Vec<Arc<Redaction>>,
    pub sums: Sums,
    blocks: Blocks,
    /// The rules whose rows are complete, by the prefix of these.
    online: HashMap<Key, Arc<RuleDefinition>>,
    /// The prefixes of rules that are being built.
    populating: Vec<Key>,
    go_on: &'s dyn Fn() -> bool,
}

/// What no hash that is kept covers.
pub(super) struct Uncovered {
    pub records: u64,
    pub leaves: u64,
}

impl Replica {
    pub(super) fn verify_history(&self, go_on: &dyn Fn() -> bool) -> Checked<Uncovered> {
        let between_entries = self.machine.lock();
        let all = |family| self.store.scan(family, &[], &prefix_end(&[]), false);
        let (entries, mut meta) = (all(Family::Entry)?, all(Family::Meta)?);
        let ended = || history::History::hot(&*self.store).all();
        let (mut elements, versions, mut closed) = (all(Family::Element)?, ended()?, ended()?);
        let (mut ahead, current) = (ended()?, [all(Family::Adjacency)?, all(Family::Index)?]);
        let catalog = self.catalog.load_full();
        let rules = || {
            catalog
                .all_rules()
                .filter(|rule| rule.kind.has_rows() && rule.dropped.is_none())
        };
        let mut history = History {
            replica: self,
            applied: between_entries.applied,
            horizon: self.horizon(),
            tiers: self.cold.tiers(),
            stated: self.stated.get(),
            redactions: self.redactions.all(),
            sums: Sums::default(),
            holds: Holds::default(),
            blocks: self.blocks.read().clone(),
            online: rules()
                .filter(|rule| rule.is_online())
                .map(|rule| (rule.prefix(), Arc::clone(rule)))
                .collect(),
            populating: rules()
                .filter(|rule| rule.is_populating())
                .map(|rule| rule.prefix())
                .collect(),
            catalog: Arc::clone(&catalog),
            go_on,
        };
        let identity = between_entries.identity.clone();
        let incarnation_entries = self.incarnation_entries.load_full();
        drop(between_entries);

        let mut entries = self.with_cold_entries(entries, &history.tiers)?;
        let leaves = history.check_log(&mut entries, identity.as_deref(), &incarnation_entries)?;
        history.check_meta(&mut meta, !incarnation_entries.is_empty())?;
        let mut versions = history.with_cold(
            Some(versions),
            &[ColdTable::Nodes, ColdTable::Relationships],
        )?;
        let records = history.add_records(&mut elements, &mut versions)?;
        history.take_cold_sets()?;
        let open = history.take_closed_sets(&mut closed, &mut ahead)?;
        for (family, mut rows) in [Family::Adjacency, Family::Index].into_iter().zip(current) {
            history.take_current_sets(family, &mut rows, &open)?;
        }
        history.add_redacted_counts();
        history.take_counts(&mut meta)?;
        history.sums.check()?;
        Ok(Uncovered { records, leaves })
    }
}

impl<'s> History<'s> {
    /// Joins all rows of some cold tables to those of a cursor.
    fn with_cold(&self, hot: Option<Cursor<'s>>, tables: &[ColdTable]) -> Checked<Cursor<'s>> {
        let (files, end) = (
            tables.iter().flat_map(|table| self.tiers.of(*table)),
            prefix_end(&[]),
        );
        let spans = files.filter_map(|file| Span::new(file, &[], &end, None));
        Ok(merged(&self.replica.cold, hot, spans.collect(), false)?)
    }

    /// Hands over the rows whose keys begin with a prefix.
    pub(super) fn each(
        &mut self,
        rows: &mut Cursor<'_>,
        prefix: &[u8],
        mut each: impl FnMut(&mut Self, &[u8], &[u8]) -> Checked,
    ) -> Checked {
        rows.seek(prefix);
        while rows.valid() && rows.key().starts_with(prefix) {
            (self.go_on)().then_some(()).ok_or(Ended::Stopped)?;
            each(self, rows.key(), rows.value())?;
            rows.next();
        }
        Ok(rows.status()?)
    }

    /// The rule that a row is of, if its rows are complete.
    fn rule_of(&self, family: Family, row: &[u8]) -> Option<&Arc<RuleDefinition>> {
        let prefix = row
            .get(..index_prefix_bytes(row))
            .filter(|_| family == Family::Index)?;
        self.online.get(prefix)
    }

    /// The first version at which the rows or counts of a rule, or those of none, have to be right.
    fn floor(&self, rule: Option<&Arc<RuleDefinition>>) -> Version {
        rule.map_or(self.horizon, |rule| rule.covers_from.max(self.horizon))
    }

    /// Adds what follows from all versions of all elements. Returns how many were written at or before the horizon.
    fn add_records<'c>(
        &mut self,
        current: &mut Cursor<'c>,
        closed: &mut Cursor<'c>,
    ) -> Checked<u64> {
        let (mut last, mut uncovered) = (None, 0);
        current.seek(&[]);
        closed.seek(&[0]);
        loop {
            (self.go_on)().then_some(()).ok_or(Ended::Stopped)?;
            let ended =
                Some(&*closed).filter(|rows| rows.valid() && rows.key().first() == Some(&0));
            let ended = ended.map(|rows| rows.key());
            ensure(
                ended.is_none_or(|key| key.len() == CLOSED_ELEMENT_KEY_BYTES),
                "elements",
                "a key is malformed",
            )?;
            let ended =
                ended.and_then(|key| Some((&key[1..=ELEMENT_KEY_BYTES], trailing_version(key)?)));
            let (element, to, rows) = match ended {
                Some((key, to)) if !current.valid() || key <= current.key() => {
                    (read_element_key(key)?, to, &mut *closed)
                }
                _ if current.valid() => (
                    read_element_key(current.key())?,
                    Version::MAX,
                    &mut *current,
                ),
                _ => break,
            };
            if to > self.horizon {
                let record = RecordRef::parse(rows.value())?;
                let (from, end_before) = (
                    record.from(),
                    last.filter(|(it, _)| *it == element).map(|(_, end)| end),
                );
                let is_in_order =
                    Version(0) < from && from < to && end_before.is_none_or(|end| end <= from);
                if !is_in_order {
                    return Err(GraphError::corrupt(
                        "elements",
                        format!("versions of {element:?} overlap"),
                    )
                    .into());
                }
                if from <= self.horizon {
                    uncovered += 1;
                } else if end_before != Some(from) {
                    self.sums.add(Kind::Records, (element, from), -1);
                }
                if to != Version::MAX {
                    self.sums.add(Kind::Records, (element, to), -1);
                }
                self.add_record(element, &record, to)?;
                self.check_findable(element, &record)?;
                last = Some((element, to));
            }
            rows.next();
        }
        current.status().and(closed.status())?;
        Ok(uncovered)
    }

    fn add_record(&mut self, element: ElementId, record: &RecordRef<'_>, to: Version) -> Checked {
        let from = record.from();
        let statistics = match record.ends() {
            Some((type_id, ..)) => vec![Statistic::Relationships, Statistic::Type(type_id)],
            None => record
                .labels()
                .map(Statistic::Label)
                .chain([Statistic::Nodes])
                .collect(),
        };
        for statistic in statistics {
            self.sums
                .span(Kind::Counts, statistic, [from.max(self.horizon), to], 1);
        }
        let mut rows = Vec::new();
        derive(&self.catalog, element, record, &mut rows)?;
        for (family, row) in rows {
            let rule = self.rule_of(family, &row);
            let span = [from.max(self.floor(rule)), to];
            for (statistic, by) in rule
                .map(|rule| rule.counts_of_row(&row))
                .unwrap_or_default()
            {
                self.sums.span(Kind::Counts, statistic, span, by);
            }
            self.sums
                .span(Kind::Sets, (family as u8, &row[..]), span, 1);
        }
        Ok(())
    }

    /// Scans go by the blocks of ids, and reads of valid time by the notes of stated times: both have to lead to a record.
    fn check_findable(&self, element: ElementId, record: &RecordRef<'_>) -> Checked {
        let (space, id) = place(element);
        let block = id / BLOCK_IDS;
        let type_id = record.ends().map(|(type_id, ..)| type_id);
        let is_of_owner =
            type_id.is_none_or(|own| self.blocks.type_of(block).is_none_or(|owner| owner == own));
        let is_granted = self.blocks.has(space, block) && id < self.blocks.ids_end(space);
        ensure(
            is_granted && is_of_owner,
            "blocks of ids",
            "an element lies in none, or in one of another type",
        )?;
        if record.property_bytes(TIMELINE_KEY)?.is_none() {
            return Ok(());
        }
        let from = record.from();
        let told = Told::of(record, self.replica.version_time(from)?)?;
        let none = Stated::default();
        let stated = self.stated.as_deref().unwrap_or(&none);
        let is_noted = (!told.is_apart || stated.has(space, id))
            && (!told.varies || stated.varies(space))
            && (!told.is_backdated || from <= self.horizon || stated.is_backdated(from));
        ensure(
            is_noted,
            "notes of stated times",
            "an element has times that they do not lead to",
        )
    }

    /// Subtracts a row of a set for the versions at which it counts.
    fn take_row(&mut self, family: Family, row: &[u8], [from, to]: [Version; 2]) {
        if family == Family::Adjacency
            || !self.populating.iter().any(|prefix| row.starts_with(prefix))
        {
            let floor = self.floor(self.rule_of(family, row));
            self.sums
                .span(Kind::Sets, (family as u8, row), [from.max(floor), to], -1);
        }
    }

    /// Subtracts the cold rows of sets. Those of a dropped rule stay in their files, and nothing reads them.
    fn take_cold_sets(&mut self) -> Checked {
        for (table, family) in [
            (ColdTable::Adjacency, Family::Adjacency),
            (ColdTable::Index, Family::Index),
        ] {
            let mut rows = self.with_cold(None, &[table])?;
            self.each(&mut rows, &[], |history, key, value| {
                let malformed = || GraphError::corrupt("cold rows", "a key is malformed");
                let (offset, to) = segment_offset(key)
                    .zip(trailing_version(key))
                    .ok_or_else(malformed)?;
                let rest = key
                    .get(offset + VERSION_BYTES..key.len() - VERSION_BYTES)
                    .ok_or_else(malformed)?;
                let row = [&key[1..offset], rest].concat();
                let is_of_label = row.starts_with(&label_prefix(LabelId(0))[..1]);
                if family == Family::Adjacency
                    || is_of_label
                    || history.rule_of(family, &row).is_some()
                {
                    history.take_row(family, &row, [read_from(value)?, to]);
                }
                Ok(())
            })?;
        }
        Ok(())
    }

    /// Subtracts the hot closed rows of sets. Returns where the last segment of a set begins, if it has several.
    ///
    /// The segment that holds the boundary stands in for all earlier ones, and the rows that had ended by then count as cold.
    fn take_closed_sets(
        &mut self,
        closed: &mut Cursor<'_>,
        ahead: &mut Cursor<'_>,
    ) -> Checked<HashMap<Key, Version>> {
        let (mut open, boundary) = (HashMap::default(), self.tiers.boundary);
        let counted_from = |start: Version| if start <= boundary { Version(0) } else { start };
        for (tag, family) in [(1, Family::Adjacency), (2, Family::Index)] {
            let (mut segment, mut next) = (Key::new(), Version::MAX);
            self.each(closed, &[tag], |history, key, value| {
                let malformed = || GraphError::corrupt("closed rows", "a key is malformed");
                let offset = segment_offset(key).ok_or_else(malformed)?;
                let start = version_in(key, offset).ok_or_else(malformed)?;
                let (set, (prefix, rest)) = (&key[..offset], key.split_at(offset + VERSION_BYTES));
                if *segment != *prefix {
                    segment = Key::from(prefix);
                    if start > Version(0) {
                        ensure(rest.is_empty(), "closed rows", "a segment lacks its marker")?;
                        open.insert(Key::from(set), counted_from(start));
                    }
                    ahead.seek(&[set, &version_bytes(start.next())].concat());
                    ahead.status()?;
                    let later =
                        Some(&*ahead).filter(|rows| rows.valid() && rows.key().starts_with(set));
                    next = later
                        .and_then(|rows| version_in(rows.key(), offset))
                        .unwrap_or(Version::MAX);
                }
                if !rest.is_empty() {
                    let to = trailing_version(rest).ok_or_else(malformed)?;
                    let row = [&set[1..], &rest[..rest.len() - VERSION_BYTES]].concat();
                    if to.min(next) > boundary {
                        history.take_row(
                            family,
                            &row,
                            [read_from(value)?.max(counted_from(start)), to.min(next)],
                        );
                    }
                }
                Ok(())
            })?;
        }
        Ok(open)
    }

    fn take_current_sets(
        &mut self,
        family: Family,
        rows: &mut Cursor<'_>,
        open: &HashMap<Key, Version>,
    ) -> Checked {
        let tag = if family == Family::Adjacency { 1 } else { 2 };
        self.each(rows, &[], |history, key, value| {
            let mut set = Key::from(&[tag]);
            set.extend_from_slice_copy(key);
            set.truncate(segment_offset(&set).unwrap_or_default());
            let start = open.get(&set).copied().unwrap_or_default();
            history.take_row(family, key, [read_from(value)?.max(start), Version::MAX]);
            Ok(())
        })
    }

    /// Adds the rows that redactions have removed, which the counts of earlier versions still include.
    fn add_redacted_counts(&mut self) {
        for redaction in self.redactions.clone() {
            for span in &redaction.spans {
                let rule = span.statistic.index().and_then(|id| self.catalog.rule(id));
                if let Some(rule) = rule.filter(|rule| rule.is_online()) {
                    let from = span.from.max(self.floor(Some(rule)));
                    let versions = [from, span.to.min(redaction.version)];
                    self.sums
                        .span(Kind::Counts, span.statistic, versions, span.count);
                }
            }
        }
    }

    /// Subtracts the counts that are stored.
    fn take_counts(&mut self, meta: &mut Cursor<'_>) -> Checked {
        let mut before: Option<(Statistic, u64)> = None;
        self.each(meta, &statistic_prefix(), |history, key, value| {
            let ((statistic, version), count) = (Statistic::read_key(key)?, read_integer(value)?);
            let earlier = before
                .replace((statistic, count))
                .filter(|(of, _)| *of == statistic);
            let rule = match statistic.index() {
                Some(id) => {
                    let Some(rule) = history.catalog.rule(id).filter(|rule| rule.is_online())
                    else {
                        return Ok(());
                    };
                    Some(rule)
                }
                None => None,
            };
            let span = [version.max(history.floor(rule)), Version::MAX];
            let change = earlier.map_or(0, |(_, count)| count).wrapping_sub(count);
            history
                .sums
                .span(Kind::Counts, statistic, span, change.cast_signed());
            Ok(())
        })
    }
}
