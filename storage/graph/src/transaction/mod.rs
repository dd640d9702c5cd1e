//! Transactions: own writes over a view, certified and committed as one version.
//!
//! A transaction reads the view it began with, and its own writes. What it reads is noted by
//! its view itself in the footprint; constraints note what they need
//! to hold under either isolation. At the end its writes become effects, which the sequencer
//! certifies.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwapOption;
use parking_lot::{Mutex, RwLock};

use self::footprint::{Footprint, fact};
use self::guard::Guard;
use self::new_tokens::OwnTokens;
use self::overlay::{ElementWrites, KeySet, Overlay, OverlayLock, Seen, size_of_state};
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{ElementId, KeyId, LabelId, SystemTime, TypeId, Version};
use crate::log::leadership::Leader;
use crate::log::provenance::set_provenance;
use crate::log::replica::Replica;
use crate::personal::SubjectTrace;
use crate::read::{RawRead, place};
use crate::schema::catalog::Catalog;
use crate::schema::index::RuleDefinition;
use crate::store::blocks::Space;
use crate::store::encoding::EncodeError;
use crate::store::encoding::record::{ElementState, RECORD_BYTES_MAX};
use crate::store::rows::Key;
use crate::store::rows::meta::TokenKind;
use crate::value::Value;

mod changed;
mod chunks;
mod constraints;
mod corrections;
mod create;
mod effects;
mod ends;
mod existing;
pub(crate) mod footprint;
mod guard;
mod holders;
pub(crate) mod new_tokens;
mod notes;
pub(crate) mod overlay;
pub(crate) mod personal;
pub(crate) mod retry_queue;
pub(crate) mod rules;
pub(crate) mod staging;
mod texts;
mod updates;
mod valid;

pub(crate) use changed::Changed;
pub use create::NewRelationship;
pub use effects::PipelinedCommit;
pub(crate) use effects::write_keys;
pub use existing::GoOn;
pub use texts::TERM_ROWS_MAX;
pub use valid::Writing;

use self::notes::Notes;
use self::staging::Progress;

type Result<T> = std::result::Result<T, GraphError>;

/// Where in a transaction a write was made: statement, turn and clause. A read bound by
/// [`GraphRead::below`](crate::GraphRead::below) sees writes of smaller sequences only.
///
/// A turn is one execution of a part of a statement that is executed several times, such as a
/// subquery for one row: it sees what earlier turns wrote, whatever the clause.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Sequence(pub u64);

impl Sequence {
    /// The sequence of a clause of a statement, in its first turn.
    #[must_use]
    pub const fn new(statement: u16, clause: u16) -> Self {
        Self::in_turn(statement, 0, clause)
    }

    /// The sequence of a clause in a turn of a statement.
    #[must_use]
    pub const fn in_turn(statement: u16, turn: u32, clause: u16) -> Self {
        Self((statement as u64) << 48 | (turn as u64) << 16 | clause as u64)
    }

    /// The least sequence of its statement.
    pub(crate) const fn first_of_statement(self) -> Self {
        Self::new((self.0 >> 48) as u16, 0)
    }
}

/// What a commit is certified against.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Isolation {
    /// Everything that was read: transactions behave as if run one after the other.
    #[default]
    Serializable,
    /// Only what was written, and what constraints need: write skew is possible.
    Snapshot,
}

/// A point within a transaction to which its writes can be rolled back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark {
    journal: usize,
    schema: usize,
}

impl Mark {
    /// The point before any write.
    const START: Self = Self {
        journal: 0,
        schema: 0,
    };
}

/// A transaction. Its writes are gone unless it is committed.
pub struct Transaction {
    state: Arc<TransactionState>,
}

/// What the reads of a transaction share with it.
pub(crate) struct TransactionState {
    graph: Arc<Graph>,
    /// The rows that its view began on.
    replica: Arc<Replica>,
    view: Version,
    /// The leadership under which it was begun, if there was one.
    leader: Option<Arc<Leader>>,
    isolation: Isolation,
    overlay: OverlayLock,
    /// The least sequence of a write to a node, and to a relationship; the greatest there is if there was none.
    first_writes: [AtomicU64; 2],
    footprint: Mutex<Footprint>,
    tokens: RwLock<OwnTokens>,
    schema: Mutex<Vec<SchemaChange>>,
    /// The versions of the commits made ahead, ascending.
    ahead: Mutex<Vec<Version>>,
    /// The present of the transaction, once it was asked for.
    began: OnceLock<SystemTime>,
    /// Whether it has said when something holds.
    states_times: AtomicBool,
    /// See [`Transaction::spare_past`].
    spares_past: AtomicBool,
    /// See [`Transaction::restrict`].
    guard: ArcSwapOption<Guard>,
    /// Whether values may have to be sealed. A declaration after its start has its commit fail, as any change of the schema does.
    has_personal: bool,
    /// The rows of the tokens of the personal values that it has written, each with the id of its element. Locked after the overlay.
    sealed: Mutex<KeySet>,
    /// What others learn of it, once it is staged.
    progress: OnceLock<Arc<Progress>>,
    /// See [`Transaction::trace`].
    trace: ArcSwapOption<SubjectTrace>,
}

impl TransactionState {
    fn new(
        graph: Arc<Graph>,
        replica: Arc<Replica>,
        view: Version,
        leader: Option<Arc<Leader>>,
        isolation: Isolation,
    ) -> Arc<Self> {
        Arc::new(Self {
            has_personal: replica.catalog.load().has_personal(),
            sealed: Mutex::default(),
            progress: OnceLock::new(),
            trace: ArcSwapOption::empty(),
            graph,
            replica,
            view,
            leader,
            isolation,
            overlay: OverlayLock::default(),
            first_writes: [u64::MAX; 2].map(AtomicU64::new),
            footprint: Mutex::default(),
            tokens: RwLock::default(),
            schema: Mutex::default(),
            ahead: Mutex::default(),
            began: OnceLock::new(),
            states_times: AtomicBool::new(false),
            spares_past: AtomicBool::new(false),
            guard: ArcSwapOption::empty(),
        })
    }

    fn note_write(&self, space: Space, sequence: Sequence) {
        let first = &self.first_writes[space as usize];
        if sequence.0 < first.load(Ordering::Relaxed) {
            first.fetch_min(sequence.0, Ordering::Relaxed);
        }
    }

    /// Whether an element of a space may have been written with a sequence below one.
    fn has_written(&self, space: Space, below: u64) -> bool {
        self.first_writes[space as usize].load(Ordering::Relaxed) < below
    }

    /// Whether an element has been written.
    fn has_writes(&self) -> bool {
        let mut spaces = Space::ALL.into_iter();
        spaces.any(|space| self.has_written(space, u64::MAX))
    }

    /// The instant that is the present to the transaction: the later of its start and of the time of its view.
    fn began(&self) -> SystemTime {
        *(self.began).get_or_init(|| self.replica.now(&*self.graph.options.clock))
    }
}

#[derive(Clone)]
enum SchemaChange {
    Create(RuleDefinition),
    Drop(Arc<RuleDefinition>),
}

impl SchemaChange {
    const fn created(&self) -> Option<&RuleDefinition> {
        match self {
            Self::Create(rule) => Some(rule),
            Self::Drop(_) => None,
        }
    }
}

impl Drop for TransactionState {
    fn drop(&mut self) {
        if let Some(leader) = &self.leader {
            leader.leave(self.view);
        }
    }
}

/// The writes of a transaction as far as one read sees them.
#[derive(Clone)]
pub(crate) struct OwnWrites {
    state: Arc<TransactionState>,
    /// Sequences below it are seen.
    below: u64,
    notes: Notes,
}

impl OwnWrites {
    /// None, for ever: for a view that is to note what it reads.
    pub fn none(graph: Arc<Graph>, replica: Arc<Replica>, view: Version) -> Self {
        Self {
            state: TransactionState::new(graph, replica, view, None, Isolation::Serializable),
            below: 0,
            notes: Notes::Together,
        }
    }

    /// Takes what was read so far.
    pub fn take_footprint(&self) -> Footprint {
        std::mem::take(&mut self.state.footprint.lock())
    }

    pub fn below(&self, sequence: Sequence) -> Self {
        Self {
            below: sequence.0.min(self.below),
            ..self.clone()
        }
    }

    pub const fn see_below(&mut self, sequence: Sequence) {
        self.below = sequence.0;
    }

    pub fn unnoted(&self) -> Self {
        Self {
            notes: Notes::Nowhere,
            ..self.clone()
        }
    }

    pub fn noting_apart(&self) -> Self {
        Self {
            notes: self.notes.apart(&self.state),
            ..self.clone()
        }
    }

    /// Whether it sees all that another does.
    pub fn includes(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.state, &other.state) && self.below >= other.below
    }

    /// The writes that it does not see, and all from now on.
    pub fn watch(&self) -> Arc<Mutex<ElementWrites>> {
        self.state.overlay.write().watch(self.below)
    }

    /// Whether this read has to look for own writes to elements of a space at all.
    pub fn exist(&self, space: Space) -> bool {
        self.state.has_written(space, self.below)
    }

    pub fn see(&self, element: ElementId) -> Seen {
        if self.exist(place(element).0) {
            self.state.overlay.read().see(element, self.below)
        } else {
            Seen::AsStored
        }
    }

    /// The present of the transaction.
    pub fn began(&self) -> SystemTime {
        self.state.began()
    }

    /// Reads the overlay. `see` must not be called meanwhile.
    pub fn with<T>(&self, read: impl FnOnce(&Overlay, u64) -> T) -> T {
        read(&self.state.overlay.read(), self.below)
    }

    /// Notes what was read, if the transaction is certified against that.
    pub fn note(&self, note: impl FnOnce(&mut Footprint)) {
        let footprint = match &self.notes {
            Notes::Nowhere => return,
            Notes::Together => &self.state.footprint,
            Notes::Apart(apart) => &apart.footprint,
        };
        if self.state.isolation == Isolation::Serializable {
            note(&mut footprint.lock());
        }
    }

    /// The number of a name that the catalog of the view does not have.
    pub fn token(&self, kind: TokenKind, name: &str) -> Option<u32> {
        let found = self.state.tokens.read().id(kind, name);
        if found.is_none() {
            self.note(|footprint| footprint.point(&fact::token(kind, name)));
        }
        found
    }

    pub fn token_name(&self, kind: TokenKind, id: u32) -> Option<Arc<str>> {
        self.state.tokens.read().name(kind, id)
    }

    pub fn tokens(&self, kind: TokenKind) -> Vec<(u32, Arc<str>)> {
        let own = self.state.tokens.read();
        own.all()
            .filter_map(|(of, id, name)| (of == kind).then_some((id, name)))
            .collect()
    }
}

impl Transaction {
    pub(crate) fn begin(graph: Arc<Graph>, isolation: Isolation) -> Self {
        let replica = graph.replica();
        let leader = graph.leader.load_full();
        let leader = leader.filter(|leader| Arc::ptr_eq(&leader.replica, &replica));
        let view = match &leader {
            Some(leader) => leader.enter(),
            None => replica.latest(),
        };
        Self {
            state: TransactionState::new(graph, replica, view, leader, isolation),
        }
    }

    /// The graph.
    #[must_use]
    pub fn graph(&self) -> &Arc<Graph> {
        &self.state.graph
    }

    /// The version of the view.
    #[must_use]
    pub fn view(&self) -> Version {
        self.state.view
    }

    /// The instant that is the present to the transaction.
    pub fn began(&self) -> SystemTime {
        self.state.began()
    }

    /// The unfiltered view with all own writes.
    fn raw_read(&self) -> RawRead {
        let own = OwnWrites {
            state: Arc::clone(&self.state),
            below: u64::MAX,
            notes: Notes::Together,
        };
        let TransactionState { graph, replica, .. } = &*self.state;
        let (graph, replica) = (Arc::clone(graph), Arc::clone(replica));
        RawRead::new(graph, replica, self.state.view, Some(own))
    }

    /// Whether anything has been written.
    #[must_use]
    pub fn has_writes(&self) -> bool {
        self.state.has_writes() || !self.state.schema.lock().is_empty()
    }

    /// Checks that it can still be read. Its writes hold copies of whole elements, which a redaction does not reach.
    ///
    /// # Errors
    /// It has written, and values have been erased since its view or may have been. It could not commit either.
    pub fn check_redactions(&self) -> std::result::Result<(), CommitError> {
        let TransactionState {
            graph,
            leader,
            view,
            ..
        } = &*self.state;
        match leader.as_ref().filter(|_| self.state.has_writes()) {
            Some(leader) if leader.is_leading() => leader.check_redactions(*view),
            Some(leader) => leader.check_commit(graph, *view),
            None => Ok(()),
        }
    }

    /// Whether it has created an element.
    #[must_use]
    pub fn has_created(&self, element: ElementId) -> bool {
        self.raw_read().is_created_here(element)
    }

    /// About how much memory its writes take.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.state.overlay.read_as_is().memory_bytes()
    }

    /// The number of the leadership under which it was begun, and alone can commit.
    #[must_use]
    pub fn leadership(&self) -> Option<u64> {
        self.state.leader.as_ref().map(|leader| leader.number)
    }

    /// The leadership to write under.
    fn leader(&self) -> Result<&Leader> {
        let Some(leader) = self.state.leader.as_deref() else {
            // Tells who leads, if that is known.
            self.state.graph.leader()?;
            return Err(GraphError::NotLeading { leader: None });
        };
        leader.check_write(&self.state.graph)?;
        Ok(leader)
    }

    fn token(&self, kind: TokenKind, name: &str) -> Result<u32> {
        let known = self.state.replica.catalog.load().token(kind, name);
        if let Some((id, created)) = known
            && created <= self.state.view
        {
            return Ok(id);
        }
        if let Some(id) = self.state.tokens.read().id(kind, name) {
            return Ok(id);
        }
        let name: Arc<str> = name.into();
        let id = match known {
            Some((id, _)) => id,
            None => self.leader()?.token(kind, &name),
        };
        self.state.tokens.write().insert(kind, id, name);
        if let Some(guard) = &*self.state.guard.load() {
            guard.forget_names();
        }
        Ok(id)
    }

    /// The label of this name, made within the transaction if there is none.
    pub fn label_id(&self, name: &str) -> Result<LabelId> {
        self.token(TokenKind::Label, name).map(LabelId)
    }

    /// The relationship type of this name, made within the transaction if there is none.
    pub fn type_id(&self, name: &str) -> Result<TypeId> {
        self.token(TokenKind::Type, name).map(TypeId)
    }

    /// The property key of this name, made within the transaction if there is none.
    pub fn key_id(&self, name: &str) -> Result<KeyId> {
        self.token(TokenKind::Key, name).map(KeyId)
    }

    /// Notes what must not have changed whatever the isolation.
    fn require(&self, range: (Key, Key)) {
        self.state.footprint.lock().range(&range.0, &range.1);
    }

    /// Prepares a write to elements. No lock of the overlay may be held.
    fn make_room(&self) -> Result<()> {
        if !self.state.schema.lock().is_empty() {
            return Err(GraphError::SchemaAndData);
        }
        self.stage_if_large()
    }

    /// Gives an element a state that it had once. One that was deleted since is there again under its id, and its past
    /// goes on.
    pub fn restore(
        &self,
        sequence: Sequence,
        element: ElementId,
        mut state: ElementState,
    ) -> Result<()> {
        self.refuse_if_restricted("an undo")?;
        self.make_room()?;
        self.leader()?;
        self.seal_anew(element, [&mut state])?;
        if let ElementState::Relationship { start, end, .. } = &state {
            self.check_ends([*start, *end].into_iter(), self.has_stated_times())?;
        }
        // Of two transactions that bring it back, one has to see the other.
        self.state.footprint.lock().record(element);
        let mut overlay = self.state.overlay.write();
        self.put(
            &mut overlay,
            element,
            &sequence.into(),
            Changed::ALL,
            Some(state),
        )
    }

    fn put(
        &self,
        overlay: &mut Overlay,
        element: ElementId,
        writing: &Writing,
        changed: Changed,
        mut state: Option<ElementState>,
    ) -> Result<()> {
        // Without it the commit would create the element over the version that is there, which would be lost.
        self.note_base(overlay, element)?;
        if let Some(state) = &mut state {
            // What the transaction said of an earlier change of its own still counts.
            let own = overlay.provenance(element);
            set_provenance(state, writing.provenance.as_deref().or(own.as_ref()));
        }
        let catalog = self.state.replica.catalog.load();
        self.put_by(&catalog, overlay, element, writing, changed, state)
    }

    /// The same for a state that has its provenance, of an element that is new or whose base is noted.
    fn put_by(
        &self,
        catalog: &Catalog,
        overlay: &mut Overlay,
        element: ElementId,
        writing: &Writing,
        changed: Changed,
        state: Option<ElementState>,
    ) -> Result<()> {
        if let Some(state) = &state {
            check_size(state)?;
            Self::note_values(catalog, overlay, element, &state.recent());
        }
        overlay.put(element, writing, changed, state);
        self.state.note_write(place(element).0, writing.sequence);
        Ok(())
    }

    /// Notes the rows that the next state of an element has in indexes.
    fn note_values(
        catalog: &Catalog,
        overlay: &mut Overlay,
        element: ElementId,
        state: &ElementState,
    ) {
        if !catalog.has_rules_of(state) {
            return;
        }
        let rules = catalog.rules_of(state);
        let before = overlay.latest(element);
        let is_own = overlay.has_state(element);
        let is_noted = is_own
            && !state.has_timeline()
            && before.as_ref().is_some_and(|before| !before.has_timeline());
        for rule in rules.into_iter().filter(|rule| !rule.kind.is_fulltext()) {
            // A search of vectors takes the stored rows too.
            let needs_change = is_noted || rule.vector_settings().is_some();
            if !needs_change || rule.values_differ(before.as_deref(), Some(state)) {
                for row in rule.rows_of_state(element, state) {
                    overlay.note_value(row, is_own);
                }
            }
        }
    }

    /// Reads the state of an element in the view into the overlay, if it is not there.
    fn note_base(&self, overlay: &mut Overlay, element: ElementId) -> Result<()> {
        if overlay.fetch(element) {
            return Ok(());
        }
        let TransactionState { replica, view, .. } = &*self.state;
        let base = replica.record(element, *view, |record| {
            Ok((record.from(), Arc::new(record.state()?)))
        })?;
        if let Some(base) = base {
            overlay.note_base(element, base);
        }
        Ok(())
    }

    /// A point to which [`rollback_to`](Transaction::rollback_to) returns.
    #[must_use]
    pub fn mark(&self) -> Mark {
        Mark {
            journal: self.state.overlay.write().mark(),
            schema: self.state.schema.lock().len(),
        }
    }

    /// Promises that no read from now on is bound by a sequence between `after` and `up_to`: of the
    /// states that an element had there, only the last need be kept.
    pub fn settle(&self, after: Sequence, up_to: Sequence) {
        self.state.overlay.write().settled = (after, up_to);
    }

    /// Takes back every write since a mark. What was read since stays noted.
    pub fn rollback_to(&self, mark: Mark) {
        let mut overlay = self.state.overlay.write();
        overlay.rollback_to(mark.journal);
        if overlay.is_empty() {
            *self.state.sealed.lock() = KeySet::default();
            for first in &self.state.first_writes {
                first.store(u64::MAX, Ordering::Relaxed);
            }
        }
        self.state.schema.lock().truncate(mark.schema);
    }

    /// Drops the transaction. Dropping it does the same.
    pub fn rollback(self) {}
}

/// Refuses a state that no record can hold. One value may be named in a list many times over, and then takes little until it is encoded.
fn check_size(state: &ElementState) -> Result<()> {
    match size_of_state(state) {
        bytes if bytes > RECORD_BYTES_MAX => Err(EncodeError::TooLarge { bytes }.into()),
        _ => Ok(()),
    }
}

fn check_storable(properties: &[(KeyId, Value)]) -> Result<()> {
    for (_, value) in properties {
        if !matches!(value, Value::Null) && !value.is_storable() {
            let mut bytes = Vec::new();
            crate::store::encoding::value::encode_value(value, &mut bytes)?;
        }
    }
    Ok(())
}
