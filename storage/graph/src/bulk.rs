//! Bulk loads: batches of new nodes and relationships whose rows travel in sorted files.
//!
//! A batch sorts its rows itself, writes them as files that the store can take over whole, hashes
//! its effects, on three threads, and commits by one small *ingest* entry that names the files with their
//! checksums. Nothing goes through write buffers, and files are merged seldom while the load lasts.
//!
//! ```text
//! plan := tokens(length before) counts files touched
//! tokens  := effects, one after the other
//! counts  := count (statistic kind(1) id change)…
//! files   := count (family(1) name(length before) checksum(32))…
//! ```
//!
//! Where the graph has several members, what the files hold goes before the entry, in the parts that a large transaction
//! has, too; a member that lacks the files writes them.
//!
//! ```text
//! contents := (bytes(length before))…               in the order of the plan
//! ```
//!
//! Rows carry the version of their commit, so the files are written for the version that is next,
//! and other commits wait meanwhile. Applying flushes the store, takes the
//! files over, writes the commit's own rows and flushes again: a crash in between leaves the state
//! before the entry and perhaps some of its rows, and replaying the entry writes the same rows. The
//! files are removed once all of that is durable.

mod conflicts;
mod files;
mod ingest;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use roaring::RoaringTreemap;
use smallvec::SmallVec;

use crate::blocks::Space;
use crate::catalog::Catalog;
use crate::commit::{CommitInfo, Committed};
use crate::effect::{Effect, encode_effect};
use crate::encoding::record::{ElementState, encode_record, normalize_properties};
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId, Version};
use crate::leader::Leader;
use crate::overlay::both_ways;
use crate::own_tokens::OwnTokens;
use crate::read::elements::bounds;
use crate::rows::meta::{Statistic, TokenKind};
use crate::rows::{AdjacencyKey, Key, label_key};
use crate::rule::RuleDefinition;
use crate::rule::fulltext::text_fact;
use crate::rule::rows::Rows;
use crate::sequencer::{Body, Proposal};
use crate::transaction::rules::{check_alone, check_length, not_unique};
use crate::value::Value;
use ingest::{contents, remove_files};

/// The most bytes of records in one batch.
pub const BATCH_BYTES_MAX: usize = 512 << 20;

/// A record of a batch: which element, and where in the batch's bytes.
type Entry = (ElementId, u32, u32);

/// Loads new nodes and relationships, batch after batch.
///
/// A batch is certified like a transaction that reads the ends of its relationships and its unique values, and others are
/// certified against it. An element that is refused leaves nothing in its batch.
pub struct BulkLoader {
    graph: Arc<Graph>,
    /// The leadership under which it was begun.
    leader: Arc<Leader>,
    view: Version,
    records: Vec<Entry>,
    bytes: Vec<u8>,
    /// Keys of adjacency, label and property rows to come.
    adjacency: Vec<AdjacencyKey>,
    index: Vec<Key>,
    /// The [facts](text_fact) of the texts that the batch brings into full-text indexes.
    texts: Vec<Key>,
    /// Who in the batch has which values that are to be unique, as their rows begin.
    unique: HashMap<Key, ElementId, foldhash::fast::RandomState>,
    counts: BTreeMap<Statistic, i64>,
    tokens: OwnTokens,
    catalog: Arc<Catalog>,
    /// Nodes that are known to exist in the view, or are of the batch.
    known: RoaringTreemap,
    /// Whether it has sent a batch, so that the store expects more.
    is_loading: bool,
}

impl Drop for BulkLoader {
    fn drop(&mut self) {
        self.leader.leave(self.view);
        if self.is_loading {
            self.leader.replica.end_load(Duration::ZERO);
        }
    }
}

impl Graph {
    /// Has the files of a bulk load merged if no batch has come for so long. Only the member that has its loader knows
    /// when it is over.
    pub fn end_idle_load(&self, idle: Duration) {
        self.replica().end_load(idle);
    }

    /// A loader of new nodes and relationships.
    ///
    /// # Errors
    /// If this member does not lead the graph.
    pub fn bulk(self: &Arc<Self>) -> Result<BulkLoader, GraphError> {
        let leader = self.leader()?;
        Ok(BulkLoader {
            view: leader.enter(),
            catalog: leader.replica.catalog.load_full(),
            leader,
            graph: Arc::clone(self),
            records: Vec::new(),
            bytes: Vec::new(),
            adjacency: Vec::new(),
            index: Vec::new(),
            unique: HashMap::default(),
            texts: Vec::new(),
            counts: BTreeMap::new(),
            tokens: OwnTokens::default(),
            known: RoaringTreemap::new(),
            is_loading: false,
        })
    }
}

impl BulkLoader {
    /// The number of elements in the batch so far.
    #[must_use]
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Whether the batch has no elements yet.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// The bytes of the batch's records so far.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes.len()
    }

    fn token(&mut self, kind: TokenKind, name: &str) -> u32 {
        if let Some((id, _)) = self.catalog.token(kind, name) {
            return id;
        }
        if let Some(id) = self.tokens.id(kind, name) {
            return id;
        }
        let name: Arc<str> = name.into();
        let id = self.leader.token(kind, &name);
        self.tokens.insert(kind, id, name);
        id
    }

    /// The label of this name, made with the batch if there is none.
    pub fn label_id(&mut self, name: &str) -> LabelId {
        LabelId(self.token(TokenKind::Label, name))
    }

    /// The relationship type of this name, made with the batch if there is none.
    pub fn type_id(&mut self, name: &str) -> TypeId {
        TypeId(self.token(TokenKind::Type, name))
    }

    /// The property key of this name, made with the batch if there is none.
    pub fn key_id(&mut self, name: &str) -> KeyId {
        KeyId(self.token(TokenKind::Key, name))
    }

    fn count(&mut self, statistic: Statistic) {
        *self.counts.entry(statistic).or_default() += 1;
    }

    /// Takes in an element with its rows under the rules, unless it breaks one.
    fn push(&mut self, element: ElementId, state: &ElementState) -> Result<(), GraphError> {
        if self.bytes.len() > BATCH_BYTES_MAX {
            return Err(GraphError::TransactionTooLarge {
                limit: BATCH_BYTES_MAX,
            });
        }
        let mut rows = SmallVec::<[_; 2]>::new();
        let rules = self.catalog.rules_of(state);
        for rule in rules.iter().copied() {
            let of_rule = self.checked_rows(rule, element, state)?;
            rows.extend(of_rule.into_iter().map(|row| (rule, row)));
        }
        let start = self.bytes.len();
        encode_record(Version(0), state, &mut self.bytes)?;
        let length = self.bytes.len() - start;
        self.records.push((element, start as u32, length as u32));
        for (rule, row) in rows {
            for (statistic, by) in rule.counts_of_row(&row) {
                *self.counts.entry(statistic).or_default() += by;
            }
            if rule.kind.is_unique() {
                self.unique.insert(row[..row.len() - 8].into(), element);
            }
            self.index.push(row);
        }
        let texts = rules.iter().filter(|rule| rule.kind.is_fulltext());
        self.texts
            .extend(texts.map(|rule| text_fact(rule.id, element)));
        Ok(())
    }

    /// The rows of an element under a rule, if it is as that demands.
    fn checked_rows(
        &self,
        rule: &RuleDefinition,
        element: ElementId,
        state: &ElementState,
    ) -> Result<Rows, GraphError> {
        let replica = &self.leader.replica;
        let names = || replica.catalog_at(Version::MAX);
        let property = |key| state.property(key).cloned();
        check_alone(rule, element, &names, property)?;
        let rows = rule.rows_of_state(element, state);
        for row in &rows {
            check_length(rule, element, &names, row)?;
            if rule.kind.is_unique()
                && let Some(existing) = self.having(rule, &row[..row.len() - 8])?
            {
                return Err(not_unique(rule, element, existing, &names, property));
            }
        }
        Ok(rows)
    }

    /// The element of the batch or of the view that has a row with this start.
    fn having(&self, rule: &RuleDefinition, start: &[u8]) -> Result<Option<ElementId>, GraphError> {
        let replica = &self.leader.replica;
        let has_rows = replica.counts.read().get(&Statistic::Index(rule.id)) > Some(&0);
        match self.unique.get(start) {
            None if has_rows => replica.having(rule, start, self.view, |_| true),
            of_batch => Ok(of_batch.copied()),
        }
    }

    /// Creates a node.
    pub fn create_node(
        &mut self,
        labels: &[LabelId],
        mut properties: Vec<(KeyId, Value)>,
    ) -> Result<NodeId, GraphError> {
        normalize_properties(&mut properties);
        let mut labels = labels.to_vec();
        labels.sort_unstable();
        labels.dedup();
        let owner: crate::blocks::Owner = labels.iter().map(|label| label.0).collect();
        let id = self.leader.allocate(Space::Nodes, &owner)?;
        let id = NodeId(id);
        let state = ElementState::Node { labels, properties };
        self.push(id.into(), &state)?;
        for label in state.labels() {
            self.index.push(label_key(*label, id));
            self.count(Statistic::Label(*label));
        }
        self.count(Statistic::Nodes);
        self.known.insert(id.0);
        Ok(id)
    }

    /// Creates a relationship between nodes that exist or were created with the batch.
    pub fn create_relationship(
        &mut self,
        type_id: TypeId,
        start: NodeId,
        end: NodeId,
        mut properties: Vec<(KeyId, Value)>,
    ) -> Result<RelationshipId, GraphError> {
        normalize_properties(&mut properties);
        for node in [start, end] {
            if !self.known.contains(node.0) {
                let stored = self.leader.replica.stored(self.view);
                if stored.element(node.into(), |_| Ok(()))?.is_none() {
                    return Err(GraphError::NoSuchEnd(node));
                }
                self.known.insert(node.0);
            }
        }
        let id = self.leader.allocate(Space::Relationships, &[type_id.0])?;
        let id = RelationshipId(id);
        let state = ElementState::Relationship {
            type_id,
            start,
            end,
            properties,
        };
        self.push(id.into(), &state)?;
        self.adjacency.extend(both_ways(id, type_id, start, end));
        self.count(Statistic::Relationships);
        self.count(Statistic::Type(type_id));
        Ok(id)
    }

    /// Commits the batch as one version and begins the next one. After an error the loader is of no
    /// use any more.
    pub fn commit(&mut self, info: CommitInfo) -> Result<Committed, CommitError> {
        if self.records.is_empty() {
            let time = self.leader.replica.version_time(self.view)?;
            return Ok(Committed {
                version: self.view,
                time,
            });
        }
        self.is_loading = true;
        self.records.sort_unstable_by_key(|(element, ..)| *element);
        let adjacency = Arc::new(sorted(&self.adjacency));
        self.index.sort_unstable();
        let tokens = self.token_effects()?;
        let keys = Arc::new(self.write_keys(Arc::clone(&adjacency)));
        let mut files = Vec::new();
        let committed = self.leader.commit_as_next(&self.graph, |version| {
            let (written, (effect_count, effects_root)) =
                self.write_and_hash(version, &tokens, &adjacency)?;
            let plan = self.plan(&tokens, &written)?;
            files.extend(written.into_iter().map(|(file, _)| file));
            let contents = match self.leader.log.is_shared() {
                true => contents(&files)?,
                false => Vec::new(),
            };
            Ok(Proposal {
                leader: Arc::clone(&self.leader),
                view: self.view,
                ahead: Vec::new(),
                info,
                footprint: Arc::new(self.footprint(&adjacency)),
                keys,
                body: Body::Ingest { plan, contents },
                effect_count,
                effects_root,
            })
        });
        if let Err(CommitError::Conflict { .. } | CommitError::ViewTooOld { .. }) = committed {
            remove_files(&files);
        }
        committed.inspect(|committed| self.begin_next(committed.version))
    }

    /// The effects that give the batch's own names their numbers.
    fn token_effects(&self) -> Result<Vec<u8>, GraphError> {
        let mut effects = Vec::new();
        for (kind, id, name) in self.tokens.all() {
            encode_effect(&Effect::Token { kind, id, name }, &mut effects)?;
        }
        Ok(effects)
    }

    /// Begins the batch behind that of a version.
    fn begin_next(&mut self, committed: Version) {
        let view = self.leader.enter();
        self.forget_changed_nodes(committed);
        self.leader.leave(std::mem::replace(&mut self.view, view));
        self.catalog = self.leader.replica.catalog.load_full();
        self.records.clear();
        self.bytes.clear();
        self.adjacency.clear();
        self.index.clear();
        self.unique.clear();
        self.texts.clear();
        self.counts.clear();
        self.tokens = OwnTokens::default();
    }
}

/// Adjacency rows in their order. They are first spread by their nodes, which leaves few to be compared with each other.
fn sorted(rows: &[AdjacencyKey]) -> Vec<AdjacencyKey> {
    let Some(first) = rows.first() else {
        return Vec::new();
    };
    let (least, most) = bounds(rows.iter().map(|row| row.node.0));
    let shift = u64::BITS - ((most - least) / (rows.len() as u64 + 1)).leading_zeros();
    let bucket = |node: u64| ((node - least) >> shift) as usize;
    // How many rows each bucket has; then where its next one goes; at last where it ends.
    let mut places = vec![0_u32; bucket(most) + 1];
    rows.iter().for_each(|row| places[bucket(row.node.0)] += 1);
    places
        .iter_mut()
        .fold(0, |start, place| start + std::mem::replace(place, start));
    let mut sorted = vec![*first; rows.len()];
    for row in rows {
        let place = &mut places[bucket(row.node.0)];
        sorted[*place as usize] = *row;
        *place += 1;
    }
    let mut start = 0;
    for end in places {
        sorted[start..end as usize].sort_unstable();
        start = end as usize;
    }
    sorted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_sorted_however_their_nodes_are_spread() {
        for count in [0, 1, 2, 7, 1_000_u64] {
            for span in [1, 3, 1_000, 1 << 40, u64::MAX] {
                let node = |at: u64| NodeId(at.wrapping_mul(0x9e37_79b9_7f4a_7c15) % span);
                let ways = |at| {
                    both_ways(
                        RelationshipId(at),
                        TypeId(at as u32 % 3),
                        node(at),
                        node(at % 5 + 1),
                    )
                };
                let mut rows: Vec<_> = (0..count).flat_map(ways).collect();
                let found = sorted(&rows);
                rows.sort_unstable();
                assert_eq!(found, rows);
            }
        }
    }
}
