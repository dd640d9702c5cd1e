//! One batch of a bulk load: what it holds, and its commit.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use retrograph_ledger::Hash;

use super::adjacency::{Adjacency, Link};
use super::checksums::Algorithm;
use super::conflicts::View;
use super::draft::Draft;
use super::ingest::{contents, remove_files};
use super::periods::Periods;
use super::room::{empty_alike, reserve_times};
use super::unique::UniqueValues;
use crate::background;
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{ElementId, KeyId, LabelId, NodeId, Version};
use crate::log::commit::{CommitInfo, Committed};
use crate::log::effect::root::SaltKey;
use crate::log::effect::{Effect, encode_effect};
use crate::log::sequencer::{Body, Proposal};
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::{Shape, encode_parts};
use crate::store::rows::Key;
use crate::store::rows::meta::Statistic;
use crate::transaction::new_tokens::OwnTokens;
use crate::value::Value;

/// A record of a batch: which element, and where in the batch's bytes.
type Entry = (ElementId, u32, u32);

/// It holds nothing of its graph, so that the thread which hashes it may outlast that.
pub(super) struct Batch {
    pub salt_key: SaltKey,
    /// For the checksums of its files.
    pub algorithm: Algorithm,
    pub records: Vec<Entry>,
    pub bytes: Vec<u8>,
    /// Its relationships once it is closed: for their rows of adjacency, and for the keys that others are certified against.
    pub links: Arc<Vec<Link>>,
    /// The stated times of its relationships.
    pub periods: Periods,
    /// The labels of its nodes. Their rows come before those of rules.
    pub labels: Vec<(LabelId, NodeId)>,
    /// Keys of the rows of rules to come.
    pub index: Vec<Key>,
    /// The [facts](crate::schema::index::fulltext::text_fact) of the texts that the batch brings into full-text indexes, and
    /// those of its personal values.
    pub facts: Vec<Key>,
    /// Who in the batch has which values that are to be unique, as their rows begin.
    pub unique: UniqueValues,
    /// What it adds. Elements, labels and types are counted when it is closed.
    pub counts: BTreeMap<Statistic, i64>,
    pub tokens: OwnTokens,
    /// The number of its effects and their root.
    pub root: OnceLock<Result<(u64, Hash), DecodeError>>,
}

impl Batch {
    pub fn new(salt_key: SaltKey, algorithm: Algorithm) -> Self {
        Self {
            salt_key,
            algorithm,
            records: Vec::new(),
            bytes: Vec::new(),
            links: Arc::default(),
            periods: Periods::default(),
            labels: Vec::new(),
            index: Vec::new(),
            facts: Vec::new(),
            unique: UniqueValues::default(),
            counts: BTreeMap::new(),
            tokens: OwnTokens::default(),
            root: OnceLock::new(),
        }
    }

    /// An empty one with room for about what this one has.
    pub fn empty_alike(&self, algorithm: Algorithm) -> Self {
        Self {
            records: empty_alike(&self.records),
            bytes: empty_alike(&self.bytes),
            labels: empty_alike(&self.labels),
            index: empty_alike(&self.index),
            ..Self::new(self.salt_key.clone(), algorithm)
        }
    }

    /// Makes room for so many times what it has.
    pub fn reserve_times(&mut self, times: usize) {
        reserve_times(&mut self.records, times);
        reserve_times(&mut self.bytes, times);
        reserve_times(&mut self.labels, times);
        reserve_times(&mut self.index, times);
        self.unique.reserve_times(times);
    }

    #[inline(always)]
    pub fn push_record(
        &mut self,
        id: ElementId,
        shape: Shape<'_>,
        properties: &[(KeyId, &Value)],
    ) -> Result<(), GraphError> {
        let start = self.bytes.len();
        encode_parts(Version(0), shape, properties, &mut self.bytes)?;
        let length = self.bytes.len() - start;
        self.records.push((id, start as u32, length as u32));
        Ok(())
    }

    /// The records at some places.
    pub fn records(&self, places: Range<usize>) -> impl Iterator<Item = (ElementId, &[u8])> {
        let records = self.records[places].iter();
        records.map(|&(element, start, length)| {
            (element, &self.bytes[start as usize..][..length as usize])
        })
    }

    /// Puts records and rows of indexes in order, which they mostly are, and has a thread begin with the root: that needs no
    /// version. If none starts, the commit does it.
    pub fn close(mut self, links: Vec<Link>) -> Arc<Self> {
        self.links = Arc::new(links);
        self.records.sort_unstable_by_key(|(element, ..)| *element);
        self.labels.sort_unstable();
        self.index.sort_unstable();
        self.count_elements();
        let batch = Arc::new(self);
        let hashed = Arc::clone(&batch);
        let _ = background::start("bulk-root", move || drop(hashed.root()));
        batch
    }

    fn count_elements(&mut self) {
        let labels = self.labels.chunk_by(|one, next| one.0 == next.0);
        let labels = labels.map(|run| (Statistic::Label(run[0].0), run.len()));
        let types = self.links.chunk_by(|one, next| one.type_id == next.type_id);
        let types = types.map(|run| (Statistic::Type(run[0].type_id), run.len()));
        let all = [
            (Statistic::Nodes, self.records.len() - self.links.len()),
            (Statistic::Relationships, self.links.len()),
        ];
        for (statistic, count) in labels
            .chain(types)
            .chain(all)
            .filter(|(_, count)| *count > 0)
        {
            *self.counts.entry(statistic).or_default() += count as i64;
        }
    }

    /// Commits it as one version. It must be [closed](Self::close).
    pub fn commit(
        &self,
        graph: &Graph,
        view: &View,
        draft: Option<&Draft>,
        info: CommitInfo,
    ) -> Result<Committed, CommitError> {
        // Others wait for what is done within the commit.
        let adjacency = LazyCell::new(|| Adjacency::of(&self.links));
        if draft.is_none() {
            LazyCell::force(&adjacency);
        }
        view.leader.replica.note_batch();
        let tokens = self.token_effects()?;
        let keys = Arc::new(self.write_keys());
        let (leader, mut files) = (&view.leader, Vec::new());
        let committed = leader.commit_as_next(graph, |version| {
            let drafted = draft.and_then(|draft| draft.take(version));
            let written =
                drafted.unwrap_or_else(|| self.write_files(leader, version, &adjacency))?;
            let (effect_count, effects_root) = self.root()?;
            let plan = self.plan(&tokens, &written)?;
            files.extend(written.into_iter().map(|(file, _)| file));
            let is_archived = graph.options.is_log_archived.load(Ordering::Relaxed);
            let contents = match leader.log.is_shared() || is_archived {
                true => contents(&files)?,
                false => Vec::new(),
            };
            Ok(Proposal {
                leader: Arc::clone(leader),
                view: view.version,
                ahead: view.ahead.into_iter().collect(),
                info,
                footprint: Arc::new(self.footprint(view)),
                keys,
                body: Body::Ingest {
                    periods: self.periods.encode(),
                    plan,
                    contents,
                },
                salt: (self.records.first()).map(|first| self.salt_key.commit_salt(first.0, None)),
                effect_count,
                effects_root,
            })
        });
        if let Err(CommitError::Conflict { .. } | CommitError::ViewTooOld { .. }) = committed {
            remove_files(&files);
        }
        committed
    }

    /// The effects that give the batch's own names their numbers.
    pub fn token_effects(&self) -> Result<Vec<u8>, GraphError> {
        let mut effects = Vec::new();
        for (kind, id, name) in self.tokens.all() {
            encode_effect(&Effect::Token { kind, id, name }, &mut effects)?;
        }
        Ok(effects)
    }
}
