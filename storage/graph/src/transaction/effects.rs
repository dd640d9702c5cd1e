//! From own writes to a commit: effects in their order, the keys they write, and the proposal.

use std::sync::Arc;

use super::chunks::{Chunked, Chunker};
use super::footprint::{ReadRanges, fact};
use super::overlay::both_ways;
use super::retry_queue::IsOver;
use super::{Result, SchemaChange, Transaction};
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{ElementId, NodeId, RelationshipId, TypeId};
use crate::log::commit::{CommitInfo, Committed};
use crate::log::effect::{Effect, EffectHasher, encode_effect};
use crate::log::entry::{PARTS_BYTES_MAX, STAGING_LEVEL};
use crate::log::leadership::Leader;
use crate::log::replicate::Pending;
use crate::log::sequencer::{Body, Proposal};
use crate::log::stage::Stage;
use crate::read::ends_of;
use crate::schema::catalog::Catalog;
use crate::schema::index::Target;
use crate::schema::index::fulltext::text_fact;
use crate::store::encoding::record::ElementState;
use crate::store::key_list::KeyList;
use crate::store::rows::label_key;
use crate::store::rows::meta::TokenKind;
use crate::valid_time::timeline::TIMELINE_KEY;

/// A commit on its way, of a transaction that goes on.
#[must_use = "the commit is durable only once it was waited for"]
pub struct PipelinedCommit {
    committed: Committed,
    leader: Arc<Leader>,
    /// `None` if it has been applied.
    pending: Option<Box<dyn Pending>>,
}

impl PipelinedCommit {
    /// The version and the time it gets.
    #[must_use]
    pub fn committed(&self) -> Committed {
        self.committed
    }

    /// Waits until the commit is durable and applied. Those made before it are so too then.
    pub fn wait(self) -> std::result::Result<Committed, CommitError> {
        self.pending.map_or(Ok(()), |it| self.leader.settle(it))?;
        Ok(self.committed)
    }
}

impl Transaction {
    /// Commits: certifies the transaction, gives it a version, and waits until it is durable and
    /// applied. One that wrote nothing returns the version of its view and leaves no trace, unless it
    /// is a step of a job: how far a job has come is worth a commit of its own.
    pub fn commit(self, info: CommitInfo) -> std::result::Result<Committed, CommitError> {
        self.commit_by(info, &|| false, |graph, proposal| {
            let leader = Arc::clone(&proposal.leader);
            leader.commit(graph, proposal)
        })
    }

    /// Commits by a way of putting a proposal into the log.
    pub(crate) fn commit_by(
        self,
        info: CommitInfo,
        is_over: IsOver<'_>,
        commit: impl FnOnce(&Graph, Proposal) -> std::result::Result<Committed, CommitError>,
    ) -> std::result::Result<Committed, CommitError> {
        let graph = &self.state.graph;
        let changes_schema = !self.state.schema.lock().is_empty();
        let Some(proposal) = self.proposal(info, is_over)? else {
            let version = self.state.view;
            let time = graph.version_time(version)?;
            return Ok(Committed { version, time });
        };
        if self.state.overlay.read_as_is().is_staged() {
            // The commit needs the room on disk.
            self.rollback_to(super::Mark::START);
        }
        let committed = commit(graph, proposal).map_err(|error| match error {
            CommitError::Conflict { version, .. } if self.is_restricted() => {
                CommitError::Conflict {
                    version,
                    what: "something that it read or wrote".to_owned(),
                }
            }
            error => error,
        })?;
        if changes_schema {
            graph.build_what_is_new();
        }
        Ok(committed)
    }

    /// Commits what was written so far without waiting, and goes on with what it made: many small
    /// commits in a row share the syncs of the log. Each is certified like any other against what
    /// others commit meanwhile, but for reads of elements that an earlier one of them wrote: those see
    /// what was written, whoever may have changed it since. None if there is nothing to commit.
    ///
    /// The commit is durable and applied only when [`PipelinedCommit::wait`] returns; until then it may be
    /// lost, with all that follow it. Marks made before must not be rolled back to. A transaction that is staged waits for
    /// its commit, and goes on as a new one.
    pub fn commit_pipelined(
        &mut self,
        info: CommitInfo,
    ) -> std::result::Result<Option<PipelinedCommit>, CommitError> {
        if !self.state.schema.lock().is_empty() {
            return Err(CommitError::Graph(GraphError::SchemaAndData));
        }
        let Some(proposal) = self.proposal(info, &|| false)? else {
            return Ok(None);
        };
        let graph = &self.state.graph;
        let footprint = Arc::clone(&proposal.footprint);
        let leader = Arc::clone(&proposal.leader);
        let (committed, pending) = match leader.commit_pipelined(graph, proposal) {
            Ok(committed) => committed,
            Err(error) => {
                // What was read stays read: tried again, it fails again.
                *self.state.footprint.lock() = footprint.get().clone();
                return Err(error);
            }
        };
        let pending = if self.state.overlay.read_as_is().is_staged() {
            leader.settle(pending)?;
            *self = graph.begin(self.state.isolation);
            None
        } else {
            self.state.ahead.lock().push(committed.version);
            self.state.overlay.write().committed_as(committed.version);
            Some(pending)
        };
        Ok(Some(PipelinedCommit {
            committed,
            leader,
            pending,
        }))
    }

    /// What there is to commit; none if nothing.
    fn proposal(
        &self,
        info: CommitInfo,
        is_over: IsOver<'_>,
    ) -> std::result::Result<Option<Proposal>, CommitError> {
        self.check_statement()?;
        if info.refuses_erased {
            self.check_not_suppressed()?;
        }
        let catalog = self.state.replica.catalog.load_full();
        let mut chunker = self.element_effects(&catalog, is_over)?;
        let effects = self.catalog_effects(&mut chunker)?;
        let (of_elements, keys) = chunker.finish()?;
        if !(effects.is_empty() && of_elements.is_empty()) {
            self.state.footprint.lock().point(&fact::schema());
        } else if info.job.is_none() {
            return Ok(None);
        }
        let body = self.body(effects, of_elements)?;
        let leader = self.state.leader.clone().ok_or(CommitError::NotLeading)?;
        let mut hasher = EffectHasher::with_key(leader.salt_key());
        body.hash(&mut hasher, is_over)?;
        let footprint = ReadRanges::new(std::mem::take(&mut *self.state.footprint.lock()));
        if leader.last_version() > self.state.view {
            // Now, and not under the lock for which other commits wait.
            footprint.get();
        }
        Ok(Some(Proposal {
            leader,
            view: self.state.view,
            ahead: self.state.ahead.lock().clone(),
            info,
            footprint: Arc::new(footprint),
            keys: Arc::new(keys),
            body,
            salt: hasher.commit_salt(),
            effect_count: hasher.count(),
            effects_root: hasher.root(),
        }))
    }

    /// Refuses to write an erased element, to create a node with its identifier, and to write a relationship of such a node.
    fn check_not_suppressed(&self) -> Result<()> {
        let graph = &self.state.graph;
        if graph.last_redaction().0 == 0 {
            return Ok(());
        }
        let overlay = self.state.overlay.read();
        for (element, written) in overlay.elements() {
            let Some(state) = written.latest().filter(|_| written.is_changed()) else {
                continue;
            };
            let is_suppressed = match element {
                ElementId::Node(_) => graph.suppresses(state.labels(), state.properties()),
                ElementId::Relationship(_) => ends_of(state)
                    .into_iter()
                    .flat_map(|(_, start, end)| [start, end])
                    .any(|end| graph.is_erased(end.into())),
            };
            if is_suppressed || graph.is_erased(element) {
                return Err(GraphError::Suppressed);
            }
        }
        Ok(())
    }

    /// The effects on the catalog, which come before those on elements. Adds the keys that they write.
    fn catalog_effects(&self, chunker: &mut Chunker<'_>) -> Result<Vec<u8>> {
        let mut rules = Vec::new();
        for change in self.state.schema.lock().iter() {
            chunker.keys.push(&fact::schema());
            match change {
                SchemaChange::Create(rule) => {
                    for target in &rule.targets {
                        match target {
                            Target::Label(label) => chunker.note_token(TokenKind::Label, label.0),
                            Target::Type(type_id) => chunker.note_token(TokenKind::Type, type_id.0),
                        }
                    }
                    for key in &rule.keys {
                        chunker.note_token(TokenKind::Key, key.0);
                    }
                    rules.push(Effect::CreateRule(rule.clone()));
                }
                SchemaChange::Drop(rule) => rules.push(Effect::DropIndex { id: rule.id }),
            }
        }
        // Drops come before what may take their place.
        rules.sort_by_key(|effect| !matches!(effect, Effect::DropIndex { .. }));
        let mut effects = Vec::new();
        for (kind, id) in std::mem::take(&mut chunker.new_tokens) {
            let own = self.state.tokens.read().name(kind, id);
            let name = own
                .or_else(|| self.state.leader.as_ref()?.token_name(kind, id))
                .or_else(|| {
                    // It may have been applied since the catalog was looked at.
                    let catalog = self.state.replica.catalog.load();
                    catalog
                        .token_name(kind, id)
                        .map(|(name, _)| Arc::clone(name))
                })
                .ok_or(GraphError::UnknownToken {
                    kind: kind.name(),
                    id,
                })?;
            chunker.keys.push(&fact::token(kind, &name));
            encode_effect(&Effect::Token { kind, id, name }, &mut effects)?;
        }
        for effect in &rules {
            encode_effect(effect, &mut effects)?;
        }
        Ok(effects)
    }

    /// What goes into the log for the effects on the catalog and those on elements.
    fn body(&self, mut effects: Vec<u8>, of_elements: Chunked) -> Result<Body> {
        let chunks = match of_elements {
            Chunked::Whole(mut whole) => {
                whole.splice(..0, effects);
                return Ok(Body::Effects(whole));
            }
            Chunked::Cut(chunks) => chunks,
        };
        if self.state.graph.can_apply(STAGING_LEVEL) {
            let progress = Arc::clone(self.state.progress());
            return Ok(Body::Staged(Box::new(Stage {
                effects,
                chunks,
                progress,
            })));
        }
        for chunk in chunks.iter() {
            effects.extend_from_slice(&chunk?);
            if effects.len() > PARTS_BYTES_MAX {
                let limit = PARTS_BYTES_MAX;
                return Err(GraphError::StagingHeldBack { limit });
            }
        }
        Ok(Body::Effects(effects))
    }
}

/// The type, start and end of a relationship.
pub(super) type Ends = (TypeId, NodeId, NodeId);

/// Appends the keys that tell of a relationship that it is there.
pub(super) fn existence_keys(id: RelationshipId, (type_id, start, end): Ends, keys: &mut KeyList) {
    keys.push(&fact::relationship(type_id, id));
    keys.extend(both_ways(id, type_id, start, end).map(|row| fact::adjacency(&row.bytes())));
}

/// Appends the keys that one effect writes.
pub(crate) fn write_keys(
    catalog: &Catalog,
    element: ElementId,
    before: Option<&ElementState>,
    after: Option<&ElementState>,
    keys: &mut KeyList,
) {
    keys.push(&fact::element(element));
    let timeline = |state: Option<&ElementState>| {
        state.and_then(|state| state.property(TIMELINE_KEY).cloned())
    };
    let is_at_other_times = timeline(before) != timeline(after);
    let mut rules = before
        .map(|state| catalog.rules_of(state))
        .unwrap_or_default();
    for rule in after
        .map(|state| catalog.rules_of(state))
        .unwrap_or_default()
    {
        if !before.is_some_and(|before| rule.is_about(before)) {
            rules.push(rule);
        }
    }
    for rule in rules {
        let values_differ = rule.values_differ(before, after);
        if rule.kind.is_fulltext() {
            keys.extend(values_differ.then(|| fact::index(&text_fact(rule.id, element))));
        } else if values_differ || is_at_other_times {
            let rows = |state| rule.rows_of_state(element, state);
            let [old, new] = [before, after].map(|state| state.map(rows).unwrap_or_default());
            let gone = old.iter().filter(|row| new.binary_search(row).is_err());
            let come =
                (new.iter()).filter(|row| is_at_other_times || old.binary_search(row).is_err());
            keys.extend(gone.chain(come).map(|row| fact::index(row)));
        }
    }
    let is_same_existence = before.is_some() == after.is_some();
    match element {
        ElementId::Node(id) => {
            if !is_same_existence || is_at_other_times {
                keys.push(&fact::node(id));
            }
            let [old, new] =
                [before, after].map(|state| state.map_or(&[][..], ElementState::labels));
            let differing = old
                .iter()
                .filter(|label| is_at_other_times || !new.contains(label))
                .chain(new.iter().filter(|label| !old.contains(label)));
            for label in differing {
                keys.push(&fact::index(&label_key(*label, id)));
                if after.is_some() && !new.contains(label) {
                    keys.push(&fact::unlabelled(*label));
                }
            }
        }
        ElementId::Relationship(id) => {
            if is_same_existence && !is_at_other_times {
                return;
            }
            if let Some(ends) = after.or(before).and_then(ends_of) {
                existence_keys(id, ends, keys);
            }
        }
    }
}
