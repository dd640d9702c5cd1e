//! Counts and estimates.
//!
//! Counts are exact: each commit that changes one writes a dated row, so the count of any version
//! is one seek away. Estimates are what the planner asks for: the counts of the latest version and
//! how many distinct values an index has, which is sampled and remembered until the index has
//! grown or shrunk by half.

use std::collections::BTreeMap;

use super::encoding::DecodeError;
use super::kv::Family;
use super::rows::meta::Statistic;
use super::rows::{Key, prefix_end};
use crate::error::GraphError;
use crate::ids::{IndexId, LabelId, TypeId};
use crate::log::replica::Replica;
use crate::schema::index::{IndexSort, RuleDefinition, RuleKind};
use crate::value::key::skip_key;

/// How many distinct values of an index are looked for before the rest is extrapolated.
const DISTINCT_MAX: u64 = 64;
/// How many rows of each value are walked before it is skipped.
const ROWS_PER_VALUE: u64 = 16;

/// What the planner needs to know about sizes. May be dated.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Estimates {
    /// All nodes.
    pub nodes: u64,
    /// All relationships.
    pub relationships: u64,
    /// Nodes per label.
    pub nodes_by_label: BTreeMap<LabelId, u64>,
    /// Relationships per type.
    pub relationships_by_type: BTreeMap<TypeId, u64>,
    /// Entries and distinct values per index, also those behind constraints.
    pub indexes: BTreeMap<IndexId, IndexEstimate>,
}

/// Something of which [`Estimates`] have a count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counted {
    /// The nodes of a label, or all.
    Nodes(Option<LabelId>),
    /// The relationships of a type, or all.
    Relationships(Option<TypeId>),
    /// The entries of an index.
    Entries(IndexId),
}

impl Counted {
    pub(crate) fn statistic(self) -> Statistic {
        match self {
            Self::Nodes(label) => label.map_or(Statistic::Nodes, Statistic::Label),
            Self::Relationships(type_id) => {
                type_id.map_or(Statistic::Relationships, Statistic::Type)
            }
            Self::Entries(index) => Statistic::Index(index),
        }
    }
}

impl Estimates {
    /// One of the counts.
    #[must_use]
    pub fn count(&self, counted: Counted) -> u64 {
        let count = match counted {
            Counted::Nodes(None) => Some(&self.nodes),
            Counted::Nodes(Some(label)) => self.nodes_by_label.get(&label),
            Counted::Relationships(None) => Some(&self.relationships),
            Counted::Relationships(Some(type_id)) => self.relationships_by_type.get(&type_id),
            Counted::Entries(index) => self.indexes.get(&index).map(|index| &index.entries),
        };
        count.copied().unwrap_or(0)
    }
}

/// The size of an index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IndexEstimate {
    /// How many rows there are.
    pub entries: u64,
    /// How many distinct values the first property has, roughly, the first two together, and so on.
    pub distinct: Vec<u64>,
}

impl Replica {
    /// How many there are of something at the latest version.
    pub(crate) fn count_now(&self, statistic: Statistic) -> u64 {
        self.counts.read().get(&statistic).copied().unwrap_or(0)
    }

    /// The size of the rows of a rule that exists.
    pub(crate) fn index_estimate(&self, rule: &RuleDefinition) -> IndexEstimate {
        let entries = self.count_now(Statistic::Index(rule.id));
        let prefix = rule.prefix();
        let count = rule.keys.len();
        let distinct = (1..=count).map(|keys| {
            let has_values = match rule.kind {
                RuleKind::Index(sort) => matches!(sort, IndexSort::Range | IndexSort::Text),
                _ => true,
            };
            if !has_values || (keys == count && rule.kind.is_unique()) {
                return entries;
            }
            self.distinct_estimate((rule.id, keys), &prefix, entries)
        });
        IndexEstimate {
            distinct: distinct.collect(),
            entries,
        }
    }

    /// How many distinct values the first properties of rows have, as remembered or sampled.
    fn distinct_estimate(&self, of: (IndexId, usize), prefix: &Key, entries: u64) -> u64 {
        let known = self.distinct.lock().get(&of).copied();
        if let Some((at, distinct)) = known
            && entries <= at.saturating_mul(3) / 2
            && entries >= at / 2
        {
            return distinct.min(entries);
        }
        // An index that cannot be read now is estimated when it can; a plan fails for itself.
        let distinct = self.sample_distinct(prefix, of.1, entries);
        let distinct = distinct.unwrap_or(entries);
        self.distinct.lock().insert(of, (entries, distinct));
        distinct
    }

    fn sample_distinct(&self, prefix: &Key, keys: usize, entries: u64) -> Result<u64, GraphError> {
        let end = prefix_end(prefix);
        let mut cursor = self.store.scan(Family::Index, prefix, &end, false)?;
        let (mut distinct, mut walked, mut skipped) = (0_u64, 0_u64, false);
        let mut value = Vec::new();
        let mut of_value = 0;
        while cursor.valid() {
            let found = value_key(cursor.key(), prefix.len(), keys)?;
            if found != value.as_slice() {
                if distinct == DISTINCT_MAX {
                    // Values seen so far had this many rows each, as far as they were walked.
                    let rows = if skipped { walked * 4 } else { walked };
                    return Ok((entries * distinct / rows.max(1)).clamp(distinct, entries.max(1)));
                }
                distinct += 1;
                of_value = 0;
                value = found.to_vec();
            }
            of_value += 1;
            walked += 1;
            if of_value == ROWS_PER_VALUE {
                skipped = true;
                let mut next = prefix.clone();
                next.extend_from_slice_copy(&prefix_end(&value));
                cursor.seek(&next);
            } else {
                cursor.next();
            }
        }
        cursor.status()?;
        Ok(distinct)
    }
}

/// The first ordered values within the key of a row.
fn value_key(row: &[u8], prefix: usize, keys: usize) -> Result<&[u8], DecodeError> {
    let rest = row.get(prefix..).unwrap_or(&[]);
    let mut behind = rest;
    for _ in 0..keys {
        behind = skip_key(behind)?;
    }
    Ok(&rest[..rest.len() - behind.len()])
}
