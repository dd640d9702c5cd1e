//! Building a graph anew from the commits of a copy that is not trusted.
//!
//! Nothing is taken over but effects that have the root of their header, and headers that have the root of a tree head
//! from elsewhere. A marker counts only if a redaction under that tree head names it. All other rows, current and closed, come of applying them. So the new graph answers as the ledger
//! says it must, whatever was done to the copy.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use retrograph_ledger::{Builder, Hash, leaf_hash};

use super::commit::CommitHeader;
use super::effect::{Effect, encode_effect};
use super::entry::{Entry, Grant, StagedCommit};
use super::replica::Replica;
use crate::error::GraphError;
use crate::graph::{Graph, GraphOptions};
use crate::ids::{SystemTime, Version};
use crate::proof::verify::RUN_EFFECTS;
use crate::read::place;
use crate::store::blocks::BLOCK_IDS;
use crate::store::encoding::record::ElementState;
use crate::store::kv::OrderedStore;
use crate::store::rows::entry::LeafRow;

type Result<T> = std::result::Result<T, GraphError>;

impl Graph {
    /// The graph as it was when its ledger had `size` leaves and this root, built anew in an empty store. It takes no commits, and
    /// its history is final up to now.
    ///
    /// # Errors
    /// The rows are not those of that ledger, history was given up, or a store failed.
    pub fn rebuild(
        &self,
        (size, root): (u64, &Hash),
        store: Arc<dyn OrderedStore>,
    ) -> Result<Arc<Self>> {
        let copy = self.replica();
        let identity = copy.identity();
        let identity = identity.ok_or_else(|| GraphError::corrupt("identity", "it is missing"))?;
        let mut building = Building {
            graph: Self::open(
                store,
                GraphOptions {
                    subject_keys: self.options.subject_keys.clone(),
                    ..GraphOptions::default()
                },
            )?,

            granted: HashSet::new(),
        };
        building.apply(&Entry::Genesis((*identity).clone()))?;
        let (mut steps, mut redactions) = (BTreeMap::new(), BTreeMap::new());
        for redaction in copy.redactions.all() {
            let leaf = copy
                .commit_leaf(redaction.version)?
                .map_or(size, |it| it.0 + 1);
            if leaf >= size && !redaction.replacements.is_empty() {
                let detail = format!(
                    "version {} has erased values after this tree head; check against a newer one",
                    redaction.version
                );
                return Err(GraphError::corrupt("ledger", detail));
            }
            redactions.insert(leaf, leaf_hash(&redaction.leaf()));
        }
        copy.leaf_rows(0..size, &mut |leaf, row| {
            if let LeafRow::Entry(entry) = row
                && let Ok((_, Entry::Build(step))) = Entry::decode(0, entry)
            {
                steps.insert(leaf, (step, leaf_hash(entry)));
            }
            Ok(())
        })?;
        let commit_after = |version: Version| match version < copy.latest() {
            true => copy.commit_leaf(version.next()),
            false => Ok(None),
        };
        let (mut ledger, mut next) = (Builder::new(), commit_after(Version(0))?);
        for leaf in 0..size {
            let hash = if let Some((_, header)) = next.take_if(|(at, _)| *at == leaf) {
                next = commit_after(building.commit(&copy, &header)?)?;
                leaf_hash(&header)
            } else if let Some(hash) = redactions.remove(&leaf) {
                hash
            } else if let Some((step, hash)) = steps.remove(&leaf) {
                building.apply(&Entry::Build(step))?;
                hash
            } else {
                // It changes nothing that a query sees. A commit cannot hide here: the next would have the wrong version.
                let missing = || GraphError::corrupt("ledger", format!("leaf {leaf} is missing"));
                copy.leaf_hash(leaf)?.ok_or_else(missing)?
            };
            ledger.push_hash(hash);
        }
        if ledger.root() != *root {
            let detail = format!("its first {size} leaves have another root than the tree head");
            return Err(GraphError::corrupt("ledger", detail));
        }
        let last = building.graph.applied().time;
        building.apply(&Entry::Mark(
            self.now().max(SystemTime(last.0.saturating_add(1))),
        ))?;
        Ok(Arc::new(building.graph))
    }
}

struct Building {
    graph: Graph,

    /// The blocks of ids that have an owner.
    granted: HashSet<(u8, u64)>,
}

impl Building {
    fn apply(&self, entry: &Entry<'_>) -> Result<()> {
        let index = self.graph.applied().index + 1;
        let applied = self.graph.apply(index, &entry.encode(None));
        let failed = |error| GraphError::corrupt("ledger", format!("{error}"));
        applied.map(drop).map_err(failed)
    }

    /// Applies the commit with a header, if the copy has its effects. Gives its version.
    fn commit(&mut self, copy: &Replica, header: &[u8]) -> Result<Version> {
        let said = CommitHeader::decode(header)?;
        let (salts, mut tree) = (copy.salts(said.version)?, Builder::new());
        let is_staged = said.effect_count > RUN_EFFECTS as u64;
        let (mut effects, mut grants, mut chunks) = (Vec::new(), Vec::new(), 0);
        copy.each_effect_run(said.version, |run| {
            tree.push_hashes(salts.leaf_hashes(run)?);
            let mut chunk = Vec::new();
            for effect in run {
                match effect {
                    Effect::Element { .. } | Effect::Deletion { .. } if is_staged => {
                        encode_effect(effect, &mut chunk)?
                    }
                    _ => encode_effect(effect, &mut effects)?,
                }
                grants.extend(self.grant(effect));
            }
            if !chunk.is_empty() {
                self.apply(&Entry::StagedPiece {
                    stage: 0,
                    place: [chunks, 0],
                    bytes: &chunk,
                })?;
                chunks += 1;
            }
            Ok(())
        })?;
        if tree.root() != said.effects_root {
            let what = format!("commit {}", said.version);
            return Err(GraphError::corrupt(
                what,
                "its rows are not those of its header",
            ));
        }
        let redaction = copy
            .redactions
            .at(said.version)
            .filter(|_| tree.size() == 0);
        let record = redaction.map(|redaction| redaction.encode());
        self.apply(&match &record {
            Some(record) => Entry::Redaction {
                header,
                secret: [0; 32],
                record,
            },
            None if is_staged => Entry::StagedCommit(StagedCommit {
                header,
                stage: 0,
                chunks,
                grants,
                effects: &effects,
                salt: None,
            }),
            None => Entry::Commit {
                header,
                parts: 0,
                grants,
                effects: &effects,
                salt: None,
            },
        })?;
        Ok(said.version)
    }

    /// The grant of the block that an effect is the first to use. Those of the copy are under no hash.
    fn grant(&mut self, effect: &Effect) -> Option<Grant> {
        let Effect::Element {
            element,
            state: Some(state),
            ..
        } = effect
        else {
            return None;
        };
        let (space, id) = place(*element);
        let (space, block) = (space as u8, id / BLOCK_IDS);
        self.granted.insert((space, block)).then(|| Grant {
            space,
            block,
            owner: match state {
                ElementState::Node { labels, .. } => labels.iter().map(|label| label.0).collect(),
                ElementState::Relationship { type_id, .. } => vec![type_id.0],
            },
        })
    }
}
