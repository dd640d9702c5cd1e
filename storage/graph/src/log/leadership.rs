//! The leadership of a graph as a value: everything that a member gives out while it leads.
//!
//! Ids, names, versions and times are given out in memory before the log has them. They are good for one
//! leadership, so it owns them all: whoever begins to write holds the [`Leader`], and commits under that
//! one or not at all. What another leadership gave out cannot be mixed in.
//!
//! **In the log.** A leadership begins with an entry of its own, which gets the next number there is; every
//! later entry names that number and its place behind it ([`EntryId`]). Once the first entry is applied
//! nothing of an earlier leadership can follow, and where an entry is lost, no later one of the same
//! leadership counts. So what is applied is what the leader has certified, without a gap, on every member.
//!
//! **The end.** A leadership ends once, for the reason in [`End`], and with it every wait for a version that
//! it gave: that version may never come, or be another commit's.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwapOption;
use parking_lot::{Mutex, RwLock};

use super::effect::root::SaltKey;
use super::entry::{Entry, EntryId, Grant};
use super::marks::Marks;
use super::replica::Replica;
use super::replicate::{LeadError, Refusal, Replicate, Room};
use super::sequencer::Order;
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{IndexId, Version};
use crate::schema::catalog::Catalog;
use crate::store::blocks::{Allocator, Space};
use crate::store::rows::meta::{FirstKey, Identity, TokenKind};
use crate::transaction::new_tokens::OwnTokens;
use crate::transaction::retry_queue::{IsOver, LOOK_EVERY};

/// One leadership of this member.
pub(crate) struct Leader {
    /// The number that it has in the log.
    pub number: u64,
    /// The rows that it goes on from.
    pub replica: Arc<Replica>,
    /// Who the graph is.
    pub identity: Arc<Identity>,
    /// The key of the salts, until a redaction gives it up.
    salt_key: ArcSwapOption<SaltKey>,
    pub log: Arc<dyn Replicate>,
    allocator: Mutex<Allocator>,
    names: Mutex<Names>,
    /// What is certified and proposed, in one order. The locks above are taken within it only.
    pub order: Mutex<Order>,
    /// Shared by commits while they take a version. A bulk batch has it alone, as its rows are written for the next one.
    /// Taken before room in the log, and before the order.
    pub versions: RwLock<()>,
    pub marks: Marks,
    end: OnceLock<End>,
}

/// Why a leadership is over.
#[derive(Debug)]
pub(crate) enum End {
    /// The member does not lead any more; the one that does, if known.
    Resigned(Option<Arc<str>>),
    /// The log or the store has failed.
    Failed(String),
}

/// Names and numbers that the leader has given and the catalog does not have yet.
struct Names {
    tokens: OwnTokens,
    next: [u32; 3],
    next_index: u32,
}

impl Names {
    fn new(catalog: &Catalog) -> Self {
        Self {
            tokens: OwnTokens::default(),
            next: TokenKind::ALL.map(|kind| catalog.next_token(kind)),
            next_index: catalog.next_index(),
        }
    }
}

impl Leader {
    /// Whether nothing has ended it.
    pub fn is_leading(&self) -> bool {
        self.end.get().is_none()
    }

    /// The key for the salts of a commit. Once the graph has none, each commit gets a random one and carries its salt.
    pub fn salt_key(&self) -> SaltKey {
        let key = self.salt_key.load();
        key.as_deref()
            .map_or_else(|| SaltKey::new(&rand::random()), SaltKey::clone)
    }

    /// Whether commits carry their salts. The answer changes only while the order is locked.
    pub fn is_keyless(&self) -> bool {
        self.salt_key.load().is_none()
    }

    pub fn give_up_key(&self) {
        self.salt_key.store(None);
    }

    /// Ends it; the first reason counts. Nothing is proposed afterwards, since that takes the order too.
    pub fn end(&self, order: &mut Order, end: End) {
        if self.end.set(end).is_ok() {
            order.clear();
        }
    }

    /// Why the log was given up, if it failed.
    pub fn failure(&self) -> Option<String> {
        match self.end.get() {
            Some(End::Failed(reason)) => Some(reason.clone()),
            _ => None,
        }
    }

    /// Refuses a commit once it is over, or if the graph can only be read.
    pub fn check_commit(&self, graph: &Graph, view: Version) -> Result<(), CommitError> {
        match self.end.get() {
            None => match graph.read_only.get() {
                None => Ok(()),
                Some(reason) => Err(CommitError::Stopped {
                    reason: reason.clone(),
                }),
            },
            Some(_) if !self.is_latest(graph) => Err(CommitError::ViewTooOld { view }),
            Some(End::Resigned(_)) => Err(CommitError::NotLeading),
            Some(End::Failed(reason)) => Err(CommitError::Stopped {
                reason: reason.clone(),
            }),
        }
    }

    /// Refuses to give out anything if another member leads. Why a log has failed is said by the commit.
    pub fn check_write(&self, graph: &Graph) -> Result<(), GraphError> {
        match self.end.get() {
            Some(End::Resigned(leader)) if self.is_latest(graph) => Err(GraphError::NotLeading {
                leader: leader.clone(),
            }),
            _ => Ok(()),
        }
    }

    /// Whether this member has not begun to lead anew since.
    fn is_latest(&self, graph: &Graph) -> bool {
        let latest = graph.leader.load();
        latest
            .as_ref()
            .is_some_and(|latest| std::ptr::eq(Arc::as_ptr(latest), self))
    }

    /// Keeps room in the log for entries of so many bytes. Not to be called with the order locked: it waits.
    pub fn reserve(&self, bytes: usize, is_over: IsOver<'_>) -> Result<Room, CommitError> {
        let refused = match self.log.reserve(bytes, is_over) {
            Ok(room) => return Ok(room),
            Err(refused) => refused,
        };
        Err(self.refused(&mut self.order.lock(), refused))
    }

    /// What a refusal means for a commit. The leadership is over, unless there was only no room.
    pub fn refused(&self, order: &mut Order, refusal: Refusal) -> CommitError {
        match refusal {
            Refusal::Full => CommitError::Refused {
                reason: refusal.to_string(),
            },
            Refusal::NotLeader { leader } => {
                self.end(order, End::Resigned(leader));
                CommitError::NotLeading
            }
            Refusal::Stopped { reason } => {
                self.end(order, End::Failed(reason.clone()));
                CommitError::Stopped { reason }
            }
        }
    }

    /// The next id of an owner.
    pub fn allocate(&self, space: Space, owner: &[u32]) -> Result<u64, GraphError> {
        let mut allocator = self.allocator.lock();
        allocator.allocate(self.replica.store.as_ref(), space, owner)
    }

    /// The same, and those that follow it in its block: one at least, and no more than `most`.
    pub fn allocate_run(
        &self,
        space: Space,
        owner: &[u32],
        most: u64,
    ) -> Result<Range<u64>, GraphError> {
        let mut allocator = self.allocator.lock();
        allocator.allocate_run(self.replica.store.as_ref(), space, owner, most)
    }

    /// Takes back the end of a run, unless later ids have been given out.
    pub fn take_back_ids(&self, space: Space, owner: &[u32], ids: Range<u64>) {
        self.allocator.lock().take_back(space, owner, ids);
    }

    /// The id of each of some owners.
    pub fn allocate_each<'o, Id>(
        &self,
        space: Space,
        owners: impl ExactSizeIterator<Item = &'o [u32]>,
        id: impl Fn(u64) -> Id,
    ) -> Result<Vec<Id>, GraphError> {
        let mut ids = Vec::with_capacity(owners.len());
        let mut allocator = self.allocator.lock();
        for owner in owners {
            ids.push(id(allocator.allocate(
                self.replica.store.as_ref(),
                space,
                owner,
            )?));
        }
        Ok(ids)
    }

    /// The blocks of ids that the next commit has to bring into use.
    pub fn take_ungranted(&self) -> Vec<Grant> {
        self.allocator.lock().take_ungranted()
    }

    /// Takes back blocks that no entry has brought into use.
    pub fn put_back(&self, grants: Vec<Grant>) {
        self.allocator.lock().put_back(grants);
    }

    /// The number of a name that the catalog does not have: the same for all who ask.
    pub fn token(&self, kind: TokenKind, name: &Arc<str>) -> u32 {
        let mut names = self.names.lock();
        // Looked up under the lock: between a miss outside and here it may have been applied.
        if let Some((id, _)) = self.replica.catalog.load().token(kind, name) {
            return id;
        }
        if let Some(id) = names.tokens.id(kind, name) {
            return id;
        }
        let next = &mut names.next[kind as usize];
        let id = *next;
        *next += 1;
        names.tokens.insert(kind, id, Arc::clone(name));
        id
    }

    /// The name of a number that was given out and that the catalog does not have.
    pub fn token_name(&self, kind: TokenKind, id: u32) -> Option<Arc<str>> {
        self.names.lock().tokens.name(kind, id)
    }

    /// The number of a new index.
    pub fn index_id(&self) -> IndexId {
        let mut names = self.names.lock();
        names.next_index += 1;
        IndexId(names.next_index - 1)
    }

    /// Waits until a version that this leadership gave is applied; false if it is over before, or the
    /// leadership is.
    pub fn wait_for(&self, version: Version, is_over: IsOver<'_>) -> bool {
        loop {
            let is_applied = {
                let mut published = self.replica.published.lock();
                if published.version < version {
                    self.replica.advanced.wait_for(&mut published, LOOK_EVERY);
                }
                published.version >= version
            };
            // Asked last: once it is over, the version may be another leadership's.
            if !self.is_leading() {
                return false;
            }
            // Without the lock, which those need who apply.
            if is_applied || is_over() {
                return is_applied;
            }
        }
    }
}

impl Graph {
    /// Connects the graph to the log: from now on it can be written on this member. Whatever the log had
    /// before is applied first; an empty graph gets its first entry here. Ends the leadership that there was.
    ///
    /// # Errors
    /// If the log takes no entries, or another member began to lead at the same time.
    pub fn lead(&self, log: Arc<dyn Replicate>) -> Result<(), LeadError> {
        let _one_at_a_time = self.beginning.lock();
        self.resign();
        let identity = match self.identity() {
            Some(identity) => identity,
            None => self.begin_log(log.as_ref())?,
        };
        let replica = self.replica();
        let first = EntryId {
            leadership: replica.machine.lock().applied.entry.leadership + 1,
            number: 0,
        };
        log.propose(Entry::Lead.encode(Some(first)), None)?.wait()?;
        if let Some(wanted) = self.due_incarnation_entry() {
            let incarnation_entry =
                Entry::Incarnation(self.incarnation_entry_for(wanted, &identity)?);
            log.propose(
                incarnation_entry.encode(Some(EntryId { number: 1, ..first })),
                None,
            )?
            .wait()?;
            *self.wanted.lock() = None;
        }
        let identity = replica.identity().unwrap_or(identity);
        let key = replica.salt_key_at(replica.latest().next());
        let key = key.filter(|_| replica.redactions.keyless_from().is_none());
        replica.clean_ingest_directory(true)?;
        let closed = log.closed()?;
        let allocator = Allocator::new(&replica.blocks.read());
        let names = Names::new(&replica.catalog.load());
        let order = Order::new(&replica.machine.lock().applied, closed);
        let leader = Leader {
            number: first.leadership,
            replica,
            salt_key: ArcSwapOption::from_pointee(key.map(|key| SaltKey::new(&key))),
            identity,
            log,
            allocator: Mutex::new(allocator),
            names: Mutex::new(names),
            order: Mutex::new(order),
            versions: RwLock::default(),
            marks: Marks::default(),
            end: OnceLock::new(),
        };
        self.leader.store(Some(Arc::new(leader)));
        self.wake_builder();
        Ok(())
    }

    /// Puts the first entry into an empty log: who the graph is.
    fn begin_log(&self, log: &dyn Replicate) -> Result<Arc<Identity>, LeadError> {
        let genesis = &self.options.genesis;
        let identity = Identity {
            graph: genesis.graph,
            incarnation: 1,
            created: self.options.clock.now(),
            salt_key: FirstKey::Kept(genesis.salt_key),
            segment_rows_min: genesis.segment_rows_min,
        };
        let entry = Entry::Genesis(identity.clone()).encode(None);
        log.propose(entry, None)?.wait()?;
        Ok(Arc::new(identity))
    }

    /// Stops leading: writes are refused from now on.
    pub fn resign(&self) {
        if let Some(leader) = self.leader.load_full() {
            leader.end(&mut leader.order.lock(), End::Resigned(None));
        }
    }

    /// Refuses everything that is written from now on. Past instants can still be read.
    pub fn make_read_only(&self, reason: String) {
        // The first reason counts.
        let _ = self.read_only.set(reason);
    }

    /// Whether writes are accepted on this member.
    #[must_use]
    pub fn is_leading(&self) -> bool {
        self.leader
            .load()
            .as_ref()
            .is_some_and(|leader| leader.is_leading())
    }

    /// The version of the last commit, even if it is not applied yet; `None` unless this member leads. Once the graph is
    /// [frozen](crate::graph::Freeze), no commit can follow this version.
    #[must_use]
    pub fn last_sequenced(&self) -> Option<Version> {
        let leader = self.leader.load_full()?;
        leader.is_leading().then(|| leader.last_version())
    }

    /// Why the graph takes no more commits, if its log or store has failed.
    #[must_use]
    pub fn write_failure(&self) -> Option<String> {
        self.leader.load().as_ref()?.failure()
    }

    /// The leadership to write under.
    pub(crate) fn leader(&self) -> Result<Arc<Leader>, GraphError> {
        let leader = self.leader.load_full();
        let leader = leader.ok_or(GraphError::NotLeading { leader: None })?;
        leader.check_write(self)?;
        Ok(leader)
    }
}
