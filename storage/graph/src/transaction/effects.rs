//! From own writes to a commit: effects in their order, the keys they write, and the proposal.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::footprint::{ReadRanges, WriteKeys, fact};
use super::overlay::{Written, both_ways};
use super::{Result, SchemaChange, Transaction, too_large};
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{ElementId, NodeId, RelationshipId, TypeId};
use crate::log::commit::{CommitInfo, Committed};
use crate::log::effect::{Effect, EffectHasher, encode_effect, encode_element};
use crate::log::entry::TRANSACTION_BYTES_MAX;
use crate::log::leadership::Leader;
use crate::log::replicate::Pending;
use crate::log::sequencer::{Body, Proposal};
use crate::read::ends_of;
use crate::schema::catalog::Catalog;
use crate::schema::index::Target;
use crate::schema::index::fulltext::text_fact;
use crate::store::encoding::record::ElementState;
use crate::store::key_list::KeyList;
use crate::store::rows::label_key;
use crate::store::rows::meta::{DELETION_FORMAT, TokenKind};
use crate::valid_time::timeline::{TIMELINE_KEY, shown};

/// The [level](crate::log::entry::LEVEL) from which on deletions say where they come from.
const DELETION_LEVEL: u32 = 3;

/// A commit on its way, of a transaction that goes on.
#[must_use = "the commit is durable only once it was waited for"]
pub struct PipelinedCommit {
    committed: Committed,
    leader: Arc<Leader>,
    pending: Box<dyn Pending>,
}

impl PipelinedCommit {
    /// The version and the time it gets.
    #[must_use]
    pub fn committed(&self) -> Committed {
        self.committed
    }

    /// Waits until the commit is durable and applied. Those made before it are so too then.
    pub fn wait(self) -> std::result::Result<Committed, CommitError> {
        self.leader.settle(self.pending)?;
        Ok(self.committed)
    }
}

impl Transaction {
    /// Commits: certifies the transaction, gives it a version, and waits until it is durable and
    /// applied. One that wrote nothing returns the version of its view and leaves no trace, unless it
    /// is a step of a job: how far a job has come is worth a commit of its own.
    pub fn commit(self, info: CommitInfo) -> std::result::Result<Committed, CommitError> {
        self.commit_by(info, |graph, proposal| {
            let leader = Arc::clone(&proposal.leader);
            leader.commit(graph, proposal)
        })
    }

    /// Commits by a way of putting a proposal into the log.
    pub(crate) fn commit_by(
        self,
        info: CommitInfo,
        commit: impl FnOnce(&Graph, Proposal) -> std::result::Result<Committed, CommitError>,
    ) -> std::result::Result<Committed, CommitError> {
        let graph = &self.state.graph;
        let changes_schema = !self.state.schema.lock().is_empty();
        let Some(proposal) = self.proposal(info)? else {
            let version = self.state.view;
            let time = graph.version_time(version)?;
            return Ok(Committed { version, time });
        };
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
    /// lost, with all that follow it. Marks made before must not be rolled back to.
    pub fn commit_pipelined(
        &mut self,
        info: CommitInfo,
    ) -> std::result::Result<Option<PipelinedCommit>, CommitError> {
        if !self.state.schema.lock().is_empty() {
            return Err(CommitError::Graph(GraphError::SchemaAndData));
        }
        let Some(proposal) = self.proposal(info)? else {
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
        self.state.ahead.lock().push(committed.version);
        self.state.overlay.write().committed_as(committed.version);
        Ok(Some(PipelinedCommit {
            committed,
            leader,
            pending,
        }))
    }

    /// What there is to commit; none if nothing.
    fn proposal(&self, info: CommitInfo) -> std::result::Result<Option<Proposal>, CommitError> {
        self.check_statement()?;
        self.check_texts()?;
        if info.refuses_erased {
            self.check_not_suppressed()?;
        }
        let (effects, keys) = self.effects()?;
        if effects.is_empty() && info.job.is_none() {
            return Ok(None);
        }
        let leader = self.state.leader.clone().ok_or(CommitError::NotLeading)?;
        let mut hasher = EffectHasher::with_key(leader.salt_key());
        hasher.push_bytes(&effects).map_err(GraphError::from)?;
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
            body: Body::Effects(effects),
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
        let changed = overlay
            .elements()
            .filter(|(_, written)| written.is_changed());
        for (element, state) in changed.filter_map(|(element, it)| Some((element, it.latest()?))) {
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

    /// Whether all members can apply a deletion that says where it comes from. If not, it has what its commit says.
    fn keeps_provenance_of_deletions(&self) -> bool {
        self.state.replica.format() >= DELETION_FORMAT || self.state.graph.can_apply(DELETION_LEVEL)
    }

    /// The bytes of the effects in their order, and the keys they write. Adds to the footprint what every
    /// commit is certified against.
    fn effects(&self) -> Result<(Vec<u8>, WriteKeys)> {
        let replica = &self.state.replica;
        let catalog = replica.catalog.load_full();
        let overlay = self.state.overlay.read_as_is();
        let mut footprint = self.state.footprint.lock();
        let mut changed: Vec<_> = overlay
            .elements()
            .filter(|(_, written)| written.is_changed())
            .map(|(element, written)| (element, Some(written), written.latest().map(Arc::as_ref)))
            .collect();
        changed.extend(
            overlay
                .deferred()
                .map(|(element, state)| (element, None, Some(state))),
        );
        changed.sort_unstable_by_key(|(element, ..)| *element);
        let (mut keys, mut created) = (KeyList::default(), Vec::new());
        // A number counts by being used, wherever the transaction has it from.
        let mut new_tokens = BTreeSet::new();
        let mut note_token = |kind: TokenKind, id: u32| {
            if catalog.token_name(kind, id).is_none() {
                new_tokens.insert((kind, id));
            }
        };
        let mut effects = Vec::with_capacity(64 * changed.len());
        let keeps_deletions = LazyCell::new(|| self.keeps_provenance_of_deletions());
        let mut last = None;
        for (element, written, latest) in changed {
            let before = written.and_then(Written::before);
            let (previous, before) = before.map(|(from, state)| (*from, &**state)).unzip();
            let after = latest.map(ElementState::finished).transpose()?;
            let after = after.as_deref();
            if before.is_some() {
                footprint.point(&fact::element(element));
            }
            let is_plain =
                |type_id| before.is_none() && catalog.rules_about(Target::Type(type_id)).is_empty();
            match (element, after.and_then(ends_of)) {
                (ElementId::Relationship(id), Some(ends)) if is_plain(ends.0) => {
                    created.push((id, ends))
                }
                _ => write_keys(&catalog, element, before, after, &mut keys),
            }
            if let Some(after) = after
                && !last.is_some_and(|last| have_same_tokens(last, after))
            {
                each_token(after, &mut note_token);
                last = latest;
            }
            match after {
                Some(_) => encode_element(element, previous, after, &mut effects)?,
                None => {
                    let provenance = written.and_then(Written::provenance_of_deletion);
                    let provenance = provenance.filter(|_| *keeps_deletions).cloned();
                    let deletion = Effect::on(element, previous, None, provenance);
                    encode_effect(&deletion, &mut effects)?;
                }
            }
            if effects.len() > TRANSACTION_BYTES_MAX {
                return Err(too_large());
            }
        }
        keys.extend(
            self.state
                .sealed
                .lock()
                .iter()
                .map(|(token, _)| fact::index(&token.row())),
        );
        let schema = self.state.schema.lock();
        let mut first = Vec::new();
        for change in schema.iter() {
            keys.push(&fact::schema());
            match change {
                SchemaChange::Create(rule) => {
                    for target in &rule.targets {
                        match target {
                            Target::Label(label) => note_token(TokenKind::Label, label.0),
                            Target::Type(type_id) => note_token(TokenKind::Type, type_id.0),
                        }
                    }
                    for key in &rule.keys {
                        note_token(TokenKind::Key, key.0);
                    }
                    first.push(Effect::CreateRule(rule.clone()));
                }
                SchemaChange::Drop(rule) => first.push(Effect::DropIndex { id: rule.id }),
            }
        }
        // Drops come before what may take their place.
        first.sort_by_key(|effect| !matches!(effect, Effect::DropIndex { .. }));
        if !(first.is_empty() && effects.is_empty()) {
            footprint.point(&fact::schema());
        }
        let mut ordered = Vec::new();
        for (kind, id) in new_tokens {
            let own = self.state.tokens.read().name(kind, id);
            let name = own
                .or_else(|| self.state.leader.as_ref()?.token_name(kind, id))
                .or_else(|| {
                    // It may have been applied since the catalog was looked at.
                    let catalog = replica.catalog.load();
                    catalog
                        .token_name(kind, id)
                        .map(|(name, _)| Arc::clone(name))
                })
                .ok_or(GraphError::UnknownToken {
                    kind: kind.name(),
                    id,
                })?;
            keys.push(&fact::token(kind, &name));
            encode_effect(&Effect::Token { kind, id, name }, &mut ordered)?;
        }
        for effect in &first {
            encode_effect(effect, &mut ordered)?;
        }
        effects.splice(..0, ordered);
        match effects.len() > TRANSACTION_BYTES_MAX {
            true => Err(too_large()),
            false => Ok((effects, with_created(keys, created))),
        }
    }
}

/// Visits the labels, type and keys that a state has at any time.
fn each_token(state: &ElementState, mut visit: impl FnMut(TokenKind, u32)) {
    for label in state.labels() {
        visit(TokenKind::Label, label.0);
    }
    if let Some((type_id, ..)) = ends_of(state) {
        visit(TokenKind::Type, type_id.0);
    }
    let mut visit_keys = |state: &ElementState| {
        for (key, _) in shown(state.properties()) {
            visit(TokenKind::Key, key.0);
        }
    };
    match state.has_timeline() {
        true => state.at_any_time().iter().for_each(|it| visit_keys(it)),
        false => visit_keys(state),
    }
}

/// Whether two states plainly have the same of these, as most of a batch do.
fn have_same_tokens(one: &ElementState, other: &ElementState) -> bool {
    let [keys, others] = [one, other].map(|state| state.properties().iter().map(|(key, _)| key));
    let type_of = |state| ends_of(state).map(|ends| ends.0);
    keys.eq(others)
        && !one.has_timeline()
        && one.labels().iter().eq(other.labels())
        && type_of(one) == type_of(other)
}

/// The type, start and end of a relationship.
type Ends = (TypeId, NodeId, NodeId);

/// Some keys, and those of new relationships that no rule is about, which are listed only if somebody asks.
fn with_created(keys: KeyList, created: Vec<(RelationshipId, Ends)>) -> WriteKeys {
    WriteKeys::with_more(keys, 4 * created.len(), |keys| {
        for (id, ends) in created {
            keys.push(&fact::element(id.into()));
            existence_keys(id, ends, keys);
        }
    })
}

/// Appends the keys that tell of a relationship that it is there.
fn existence_keys(id: RelationshipId, (type_id, start, end): Ends, keys: &mut KeyList) {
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
