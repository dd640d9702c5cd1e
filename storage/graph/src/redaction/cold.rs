//! Redacts the rows of a cold file as they are read. A file cannot be changed, so it keeps removed values until it is replaced.

use std::borrow::Cow;
use std::sync::Arc;

use arc_swap::ArcSwap;

use super::Redactions;
use super::marker::redacted;
use crate::error::GraphError;
use crate::proof::receipts::{read_row, statement_row};
use crate::schema::catalog::Catalog;
use crate::schema::index::RuleDefinition;
use crate::store::cold::{Block, ColdFile, ColdTable, FileIndex};
use crate::store::encoding::record::{RecordRef, encode_record};
use crate::store::kv::{Family, OrderedStore};
use crate::store::rows::closed::{segment_offset, trailing_version};
use crate::store::rows::entry::read_statement_key;
use crate::store::rows::meta::erased_opening_key;
use crate::store::rows::{VERSION_BYTES, prefix_end, read_element_key, read_from};

type Result<T> = std::result::Result<T, GraphError>;

/// The value that a row has after all redactions; `None` if they have removed the row.
type Left<'v> = Option<Cow<'v, [u8]>>;

/// What knows the redactions of a graph.
pub(crate) struct ColdFilter {
    pub redactions: Arc<Redactions>,
    pub catalog: Arc<ArcSwap<Catalog>>,
    pub store: Arc<dyn OrderedStore>,
}

impl ColdFilter {
    /// Whether a file was written before a removal that may concern its table.
    pub fn is_outdated(&self, file: &ColdFile) -> bool {
        file.table.holds_values() && file.removals < self.redactions.removals().count
    }

    /// Whether the index of a file leaves it possible that a redaction concerns the file.
    pub fn may_concern(&self, table: ColdTable, index: &FileIndex) -> bool {
        let lists = self.redactions.lists.read();
        let mut elements = lists.by_element.keys().map(|it| crate::read::place(*it).1);
        match table {
            ColdTable::Nodes | ColdTable::Relationships => {
                elements.any(|id| index.ids.contains(id))
            }
            _ => true,
        }
    }

    /// A block after all redactions; `None` if they change nothing in it.
    pub fn redacted(&self, table: ColdTable, block: &Block) -> Result<Option<Block>> {
        if block.is_empty() || (table == ColdTable::Receipts && !self.has_erased_opening(block)?) {
            return Ok(None);
        }
        let (catalog, mut changed) = (self.catalog.load(), None::<Block>);
        let rules = Vec::from_iter(catalog.all_rules().map(|rule| (rule.prefix(), &**rule)));
        for (at, (key, value)) in block.rows().enumerate() {
            let left = match table {
                ColdTable::Nodes | ColdTable::Relationships => self.version(key, value)?,
                ColdTable::Receipts => self.receipt(key, value)?,
                _ => {
                    // Rules of format 1 share their prefix with a dropped one on the same property.
                    let rule = rules
                        .iter()
                        .find(|(prefix, _)| key[1..].starts_with(prefix));
                    let is_removed = rule.map(|(_, rule)| self.has_removed(rule, key, value));
                    (is_removed.transpose()? != Some(true)).then_some(Cow::Borrowed(value))
                }
            };
            if changed.is_none() && !matches!(left, Some(Cow::Borrowed(_))) {
                let earlier = changed.insert(Block::default());
                block
                    .rows()
                    .take(at)
                    .for_each(|(key, value)| earlier.push(key, value));
            }
            if let Some((changed, value)) = changed.as_mut().zip(left) {
                changed.push(key, &value);
            }
        }
        Ok(changed)
    }

    fn version<'v>(&self, key: &[u8], value: &'v [u8]) -> Result<Left<'v>> {
        let element = read_element_key(key.get(1..).unwrap_or_default())?;
        let (to, mut left) = (trailing_version(key), Cow::Borrowed(value));
        for redaction in self.redactions.of_element(element) {
            if to <= Some(redaction.horizon) {
                return Ok(None);
            }
            let record = RecordRef::parse(&left)?;
            let (from, keys) = (record.from(), redaction.keys_of(element));
            if from < redaction.version
                && let Some(state) = redacted(&record.state()?, keys, redaction.extent)?
            {
                let mut bytes = Vec::new();
                encode_record(from, &state, &mut bytes)?;
                left = Cow::Owned(bytes);
            }
        }
        Ok(Some(left))
    }

    /// Whether a redaction has removed a history row of a rule.
    fn has_removed(&self, rule: &RuleDefinition, key: &[u8], value: &[u8]) -> Result<bool> {
        let start = segment_offset(key).unwrap_or_default() + VERSION_BYTES;
        let rest = key.get(start..key.len().saturating_sub(VERSION_BYTES));
        let rest = rest.ok_or_else(|| GraphError::corrupt("cold row", "its key is too short"))?;
        let (element, to) = (rule.element_of(rest)?, trailing_version(key));
        let read = match rest.first().filter(|_| rule.kind.is_fulltext()) {
            Some(&field) => rule.keys.get(field.into()..=field.into()),
            None => Some(&rule.keys[..]),
        };
        let from = read_from(value)?;
        Ok(self.redactions.of_element(element).iter().any(|redaction| {
            let is_erased = |key| redaction.keys_of(element).contains(key);
            to <= Some(redaction.horizon)
                || (from < redaction.version && read.unwrap_or_default().iter().any(is_erased))
        }))
    }

    fn has_erased_opening(&self, block: &Block) -> Result<bool> {
        let key =
            |at| Ok::<_, GraphError>(erased_opening_key(&read_statement_key(block.row(at).0)?));
        let end = prefix_end(&key(block.len() - 1)?);
        let rows = self.store.scan(Family::Meta, &key(0)?, &end, false)?;
        rows.status()?;
        Ok(rows.valid())
    }

    fn receipt<'v>(&self, key: &[u8], value: &'v [u8]) -> Result<Left<'v>> {
        let id = read_statement_key(key)?;
        let (leaf, stated) = read_row(id, value)?;
        Ok(Some(
            match self.store.get(Family::Meta, &erased_opening_key(&id))? {
                Some(rest) if rest != stated.private => {
                    statement_row(leaf, stated.public, &rest).into()
                }
                _ => Cow::Borrowed(value),
            },
        ))
    }
}
