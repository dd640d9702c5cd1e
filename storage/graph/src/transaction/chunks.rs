//! The effects of a transaction on elements, and the keys that they write.
//!
//! The effects are cut into chunks if they do not fit one entry, or a member could not apply them in bounded memory.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::effects::{Ends, existence_keys, write_keys};
use super::footprint::{Footprint, WriteKeys, fact};
use super::overlay::Written;
use super::retry_queue::IsOver;
use super::staging::StagingPhase;
use super::texts::{TERM_ROWS_MAX, memory_of_terms};
use super::{Result, Transaction, TransactionState};
use crate::ids::{ElementId, RelationshipId};
use crate::log::effect::{Effect, encode_effect, encode_element};
use crate::log::stage::Chunks;
use crate::read::ends_of;
use crate::schema::catalog::Catalog;
use crate::schema::index::Target;
use crate::store::encoding::record::ElementState;
use crate::store::key_list::KeyList;
use crate::store::rows::meta::{DELETION_FORMAT, TokenKind};
use crate::store::rows::{Key, prefix_end};
use crate::valid_time::timeline::shown;

/// The [level](crate::log::entry::LEVEL) from which on deletions say where they come from.
const DELETION_LEVEL: u32 = 3;

/// A chunk ends at so many bytes of effects. Fewer fit one entry together with a header.
const CHUNK_BYTES: usize = 3 << 20;

/// A chunk of a staged transaction also ends once applying it takes about so much memory.
const CHUNK_MEMORY: usize = 16 << 20;

/// Keys are noted as ranges once their list takes more memory.
const LISTED_BYTES_MAX: usize = 8 << 20;

/// After so many staged elements it is asked whether the transaction is still wanted.
const ELEMENTS_PER_LOOK: u64 = 4_096;

/// The effects on elements, in their order.
pub(super) enum Chunked {
    Whole(Vec<u8>),
    Cut(Chunks),
}

impl Chunked {
    pub const fn is_empty(&self) -> bool {
        matches!(self, Self::Whole(effects) if effects.is_empty())
    }
}

/// Takes the changed elements in ascending order.
pub(super) struct Chunker<'t> {
    state: &'t TransactionState,
    catalog: &'t Catalog,
    has_texts: bool,
    /// Whether all members can apply a deletion that says where it comes from. If not, it has what its commit says.
    keeps_provenance: OnceCell<bool>,
    /// The chunks that have ended, and the effects of the next one with the memory that they take when they are applied.
    chunks: Chunks,
    effects: Vec<u8>,
    memory: usize,
    memory_max: usize,
    /// The keys that are written: listed, of new relationships that no rule is about, and as ranges.
    pub keys: KeyList,
    created: Vec<(RelationshipId, Ends)>,
    unlisted: Option<Footprint>,
    /// The numbers that the catalog does not have. A number counts by being used, wherever the transaction has it from.
    pub new_tokens: BTreeSet<(TokenKind, u32)>,
    /// The last state whose tokens were noted.
    noted: Option<ElementState>,
}

impl Transaction {
    /// Goes through the changed elements. Adds to the footprint what every commit is certified against.
    pub(super) fn element_effects<'t>(
        &'t self,
        catalog: &'t Catalog,
        is_over: IsOver<'_>,
    ) -> Result<Chunker<'t>> {
        self.stage_if_large()?;
        let mut chunker = Chunker::new(&self.state, catalog);
        let is_staged = self.state.overlay.read_as_is().is_staged();
        match self
            .state
            .graph
            .options
            .staging
            .as_ref()
            .filter(|_| is_staged)
        {
            None => chunker.add_from_memory()?,
            Some(staging) => {
                self.stage()?;
                chunker.chunks = Chunks::OnDisk(Box::new(staging.space().create(0)?), Vec::new());
                chunker.memory_max = chunker.memory_max.min(CHUNK_MEMORY);
                chunker.add_staged(is_over)?;
            }
        }
        if self.state.has_personal {
            for row in self.state.sealed.lock().range(Key::new()..prefix_end(&[])) {
                chunker
                    .keys
                    .push(&fact::index(&row[..row.len() - size_of::<u64>()]));
                chunker.keep_keys_small();
            }
        }
        self.state.overlay.read_as_is().check_staged()?;
        Ok(chunker)
    }
}

impl<'t> Chunker<'t> {
    fn new(state: &'t TransactionState, catalog: &'t Catalog) -> Self {
        let mut rules = catalog.all_rules();
        Self {
            state,
            catalog,
            has_texts: rules.any(|rule| rule.is_kept() && rule.kind.is_fulltext()),
            keeps_provenance: OnceCell::new(),
            chunks: Chunks::InMemory(Vec::new()),
            effects: Vec::new(),
            memory: 0,
            memory_max: state.staging_threshold(),
            keys: KeyList::default(),
            created: Vec::new(),
            unlisted: None,
            new_tokens: BTreeSet::new(),
            noted: None,
        }
    }

    fn add_from_memory(&mut self) -> Result<()> {
        let overlay = self.state.overlay.read_as_is();
        let mut footprint = self.state.footprint.lock();
        let changed = overlay.in_memory().filter(|(_, it)| it.is_changed());
        let mut changed = Vec::from_iter(
            changed.map(|(element, it)| (element, Some(it), it.latest().map(Arc::as_ref))),
        );
        changed.extend(
            overlay
                .deferred()
                .map(|(element, state)| (element, None, Some(state))),
        );
        changed.sort_unstable_by_key(|(element, ..)| *element);
        self.effects.reserve(CHUNK_BYTES.min(64 * changed.len()));
        for (element, written, latest) in changed {
            self.add(element, written, latest, &mut footprint)?;
        }
        Ok(())
    }

    /// All of the overlay must be on disk.
    fn add_staged(&mut self, is_over: IsOver<'_>) -> Result<()> {
        let (overlay, progress) = (self.state.overlay.read(), self.state.progress());
        let mut footprint = self.state.footprint.lock();
        progress.begin(StagingPhase::Preparing, overlay.count());
        for (count, (element, written)) in (1_u64..).zip(overlay.elements()) {
            if written.is_changed() {
                let latest = written.latest().map(Arc::as_ref);
                self.add(element, Some(&written), latest, &mut footprint)?;
            }
            if count.is_multiple_of(ELEMENTS_PER_LOOK) {
                progress.advance(ELEMENTS_PER_LOOK);
                progress.check(is_over)?;
            }
        }
        Ok(())
    }

    /// Adds the effect on an element. A new relationship that nobody has looked at is not `written`.
    fn add(
        &mut self,
        element: ElementId,
        written: Option<&Written>,
        latest: Option<&ElementState>,
        footprint: &mut Footprint,
    ) -> Result<()> {
        if self.effects.len() >= CHUNK_BYTES || self.memory > self.memory_max {
            self.end_chunk()?;
        }
        let (catalog, before) = (self.catalog, written.and_then(Written::before));
        let (previous, before) = before.map(|(from, state)| (*from, &**state)).unzip();
        let after = latest.map(ElementState::finished).transpose()?;
        let after = after.as_deref();
        self.memory += written.map_or(0, Written::memory);
        if self.has_texts {
            self.memory += memory_of_terms(catalog, [before, latest], TERM_ROWS_MAX)?;
        }
        if before.is_some() {
            footprint.record(element);
        }
        let is_plain =
            |type_id| before.is_none() && catalog.rules_about(Target::Type(type_id)).is_empty();
        match (element, after.and_then(ends_of)) {
            (ElementId::Relationship(id), Some(ends)) if is_plain(ends.0) => {
                self.created.push((id, ends))
            }
            _ => write_keys(catalog, element, before, after, &mut self.keys),
        }
        let Some(after) = after else {
            let provenance = written.and_then(Written::provenance_of_deletion);
            let provenance = provenance.filter(|_| self.keeps_provenance()).cloned();
            let deletion = Effect::on(element, previous, None, provenance);
            return Ok(encode_effect(&deletion, &mut self.effects)?);
        };
        if !(self.noted.as_ref()).is_some_and(|noted| have_same_tokens(noted, after)) {
            each_token(after, |kind, id| self.note_token(kind, id));
            // The first element is mostly the only one, and not worth the copy.
            self.noted = (!self.effects.is_empty()).then(|| after.clone());
        }
        Ok(encode_element(
            element,
            previous,
            Some(after),
            &mut self.effects,
        )?)
    }

    fn keeps_provenance(&self) -> bool {
        let TransactionState { replica, graph, .. } = self.state;
        let keeps = || replica.format() >= DELETION_FORMAT || graph.can_apply(DELETION_LEVEL);
        *self.keeps_provenance.get_or_init(keeps)
    }

    pub fn note_token(&mut self, kind: TokenKind, id: u32) {
        if self.catalog.token_name(kind, id).is_none() {
            self.new_tokens.insert((kind, id));
        }
    }

    fn end_chunk(&mut self) -> Result<()> {
        self.memory = 0;
        self.keep_keys_small();
        self.chunks.push(std::mem::take(&mut self.effects))
    }

    fn keep_keys_small(&mut self) {
        let bytes = self.keys.size() + WriteKeys::size_of(4 * self.created.len());
        if matches!(self.chunks, Chunks::OnDisk(..)) && bytes > LISTED_BYTES_MAX {
            let mut keys = std::mem::take(&mut self.keys);
            created_keys(std::mem::take(&mut self.created), &mut keys);
            self.unlisted.get_or_insert_default().add_keys(&keys);
        }
    }

    pub fn finish(mut self) -> Result<(Chunked, WriteKeys)> {
        // A transaction that has been staged is sent ahead whatever its size, unless it has changed nothing.
        let whole_bytes_max = match self.chunks {
            Chunks::InMemory(_) => CHUNK_BYTES,
            Chunks::OnDisk(..) => 1,
        };
        let effects = if self.chunks.len() == 0 && self.effects.len() < whole_bytes_max {
            Chunked::Whole(self.effects)
        } else {
            self.end_chunk()?;
            Chunked::Cut(self.chunks)
        };
        let keys = with_created(self.keys, self.created);
        Ok(match self.unlisted {
            None => (effects, keys),
            Some(ranges) => (effects, keys.with_unlisted(ranges)),
        })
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

/// Some keys, and those of new relationships that no rule is about, which are listed only if somebody asks.
fn with_created(keys: KeyList, created: Vec<(RelationshipId, Ends)>) -> WriteKeys {
    WriteKeys::with_more(keys, 4 * created.len(), |keys| created_keys(created, keys))
}

fn created_keys(created: Vec<(RelationshipId, Ends)>, keys: &mut KeyList) {
    for (id, ends) in created {
        keys.push(&fact::element(id.into()));
        existence_keys(id, ends, keys);
    }
}
