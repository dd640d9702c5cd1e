//! The nodes of many values at once, from the pages of an index on one property.

use std::sync::Arc;

use crate::ids::{IndexId, NodeId, Version};
use crate::page_cache::directory::Found;
use crate::page_cache::pages::index::IndexPage;
use crate::read::valid_time::backdated_rows::Ended;
use crate::read::valid_time::timeline_columns::Verdict;
use crate::read::{RawRead, Result, keep_taken};
use crate::schema::index::RuleDefinition;
use crate::store::blocks::Space;
use crate::store::key_list::KeyList;
use crate::transaction::footprint::fact;
use crate::transaction::overlay::Seen;
use crate::value::Value;
use crate::value::key::encode_key;

/// So many values are looked up in one short loop, in which the processor waits for the memory of several at once.
const SOUGHT_TOGETHER: usize = 64;

/// The pages in which a view finds nodes.
#[derive(Default)]
struct IndexPages {
    /// That of its rows, if it has any.
    stored: Option<Found<IndexPage>>,
    /// That of the newer view with its version, and the values of backdated nodes that it may lack.
    backdated: Option<(Found<IndexPage>, Version, Arc<Ended>)>,
}

impl RawRead {
    /// Appends the nodes of several values, each with the number of its value, as long as `out` then has `limit` entries at most.
    /// Returns how many values were done, which may be none: the others are for [`seek_equal`](Self::seek_equal).
    pub fn seek_each(
        &self,
        index: IndexId,
        values: impl Iterator<Item = Value>,
        limit: usize,
        out: &mut Vec<(u32, NodeId)>,
    ) -> Result<usize> {
        let rule = self.index_for(index, true)?;
        let Some(IndexPages { stored, backdated }) = self.index_pages(&rule)? else {
            return Ok(0);
        };
        // They may have been built from rows that were being dropped.
        self.index_for(index, true)?;
        let (mut keys, mut key) = (KeyList::default(), Vec::new());
        for value in values.take(SOUGHT_TOGETHER) {
            key.clear();
            encode_key(&value, &mut key);
            keys.push(&key);
        }
        for found in stored
            .iter()
            .chain(backdated.iter().map(|(found, ..)| found))
        {
            found.page.fetch(&keys);
        }
        let (first, mut done) = (out.len(), 0);
        out.reserve(keys.len());
        while done < keys.len() {
            let (key, before) = (keys.get(done), out.len());
            let mut find = |page: &IndexPage, version: Version, is_backdated| {
                page.find(key, version.0, |node| {
                    if self.is_backdated(node.into()) == is_backdated {
                        out.push((done as u32, node));
                    }
                    out.len() <= limit
                });
            };
            if let Some(found) = &stored {
                find(&found.page, self.rows, false);
            }
            if let Some((found, version, _)) = &backdated {
                find(&found.page, *version, true);
                out[before..].sort_unstable();
            }
            if out.len() > limit || backdated.as_ref().is_some_and(|(.., ended)| ended.has(key)) {
                out.truncate(before);
                break;
            }
            done += 1;
        }
        if !self.is_without_times(Space::Nodes) {
            let holding = self.have_values(&rule, &keys, &out[first..])?;
            keep_taken(out, &holding);
        }
        self.note(|footprint| {
            let index = fact::index(&rule.set().prefix);
            for key in (0..done).map(|at| keys.get(at)) {
                footprint.prefix(&index, key);
            }
        });
        Ok(done)
    }

    /// `None` if one is missing, or the transaction has written nodes.
    fn index_pages(&self, rule: &RuleDefinition) -> Result<Option<IndexPages>> {
        let (mut pages, mut is_whole) = (IndexPages::default(), true);
        if self.written_in(Space::Nodes).is_some() {
            return Ok(None);
        }
        if self.rows > Version(0) {
            pages.stored = self.page_cache().index(rule, self.rows);
            is_whole &= pages.stored.is_some();
        }
        if let Some(newer) = self.newer(Space::Nodes) {
            let both = (self.page_cache().index(rule, newer.rows)).zip(self.ended_values(rule)?);
            pages.backdated = both.map(|(found, ended)| (found, newer.rows, ended));
            is_whole &= pages.backdated.is_some();
        }
        Ok(is_whole.then_some(pages))
    }

    /// Whether each of some nodes has at the instant of the view the value by which an index has found it.
    fn have_values(
        &self,
        rule: &RuleDefinition,
        keys: &KeyList,
        found: &[(u32, NodeId)],
    ) -> Result<Vec<bool>> {
        let ids = Vec::from_iter(found.iter().map(|(_, node)| *node));
        let verdicts = self.verdicts(Space::Nodes, &ids)?.unwrap_or_default();
        let each = found.iter().enumerate().map(|(at, (value, node))| {
            match verdicts.get(at).unwrap_or(&Verdict::Stored) {
                Verdict::Absent => Ok(false),
                Verdict::Newer => Ok(true),
                // A node has rows for its values of all times.
                Verdict::Stored if self.has_all_values(Space::Nodes) => Ok(true),
                Verdict::Stored | Verdict::Unsure => {
                    let Seen::Own(state) = self.see((*node).into())? else {
                        return Ok(true);
                    };
                    let rows = state.map(|state| rule.rows_of_state((*node).into(), &state));
                    let start = rule.set().current_key(keys.get(*value as usize));
                    Ok(rows.is_some_and(|rows| rows.iter().any(|row| row.starts_with(&start))))
                }
            }
        });
        each.collect()
    }
}
