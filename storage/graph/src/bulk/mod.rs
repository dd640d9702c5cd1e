//! Bulk loads: batches of new nodes and relationships whose rows travel in sorted files.
//!
//! A batch sorts its rows itself, writes them as files that the store can take over whole, hashes
//! its effects, on up to four threads, and commits by one small *ingest* entry that names the files with their
//! checksums. Nothing goes through write buffers, and files are merged seldom while the load lasts.
//! The next batch may be filled meanwhile; it is committed only if that one was.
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
//! Rows carry the version of their commit, so the files are written for the version that is next, and other commits wait
//! meanwhile; where the loader writes alone, a `Draft` is begun before. Applying flushes the store, takes the
//! files over, writes the commit's own rows and flushes again: a crash in between leaves the state
//! before the entry and perhaps some of its rows, and replaying the entry writes the same rows. The
//! files are removed once all of that is durable.

mod adjacency;
mod batch;
mod checksums;
mod conflicts;
mod draft;
mod ends;
mod files;
mod ingest;
mod periods;
mod personal;
mod reserved_ids;
mod room;
mod root;
mod taken;
mod unique;

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use adjacency::Link;
use batch::Batch;
use checksums::Algorithm;
use conflicts::View;
use draft::Draft;
use ends::KnownEnds;
use periods::EndPeriods;
use reserved_ids::ReservedIds;
use smallvec::SmallVec;
use taken::TakenValues;

use crate::background;
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, SystemTime, TypeId, Version};
use crate::log::commit::{CommitInfo, Committed};
use crate::log::leadership::Leader;
use crate::log::provenance::PROVENANCE_KEY;
use crate::schema::catalog::Catalog;
use crate::schema::index::fulltext::text_fact;
use crate::schema::index::{RuleDefinition, Target};
use crate::store::blocks::Space;
use crate::store::encoding::record::{Shape, normalize_properties};
use crate::store::rows::meta::TokenKind;
use crate::transaction::Writing;
use crate::transaction::footprint::fact;
use crate::transaction::rules::{check_alone, check_length, named, not_unique};
use crate::valid_time::asserted_times::Stated;
use crate::valid_time::timeline::{Period, TIMELINE_KEY, timeline_of};
use crate::value::Value;

/// The most bytes of records in one batch.
pub const BATCH_BYTES_MAX: usize = 512 << 20;

/// The [level](crate::log::entry::LEVEL) from which on batches state times.
const TIMED_LEVEL: u32 = 4;

/// Loads new nodes and relationships, batch after batch.
///
/// A batch is certified like a transaction that reads the ends of its relationships and its unique values, and others are
/// certified against it. An element that is refused leaves nothing in its batch.
///
/// Values count as unique without regard to stated times. Where there are any, only a transaction can tell.
pub struct BulkLoader {
    graph: Arc<Graph>,
    /// The leadership under which it was begun.
    leader: Arc<Leader>,
    /// The one that is being filled, its relationships, and what it relies on.
    batch: Batch,
    links: Vec<Link>,
    view: View,
    /// The one before it, if that was on its way when this began: the view lacks its names and unique values.
    before: Option<Arc<Batch>>,
    /// The commit of that one, until it is waited for.
    sent: Option<JoinHandle<Result<Committed, CommitError>>>,
    /// The version that it gets unless others commit first.
    expected: Version,
    /// The last commit that was waited for.
    committed: Option<Version>,
    /// Commits that were waited for, and not asked for yet.
    done: Vec<Committed>,
    /// Whether a batch is lost, whose nodes and names later ones may use.
    has_failed: bool,
    catalog: Arc<Catalog>,
    /// Where times were stated as far as the view knows, and the instant that stands for the commit of the batch.
    stated: Option<Arc<Stated>>,
    now: SystemTime,
    ids: ReservedIds,
    ends: KnownEnds,
    end_periods: EndPeriods,
    taken: TakenValues,
}

impl Drop for BulkLoader {
    fn drop(&mut self) {
        self.ids.give_back(&self.leader);
        // Whoever wants to know what became of it has asked.
        if self.settle().is_ok()
            && let Some(version) = self.committed
        {
            self.renew_view(Some(version));
            // A leadership that has ended has forgotten what others wrote.
            if self.leader.is_leading() {
                self.taken.save(version);
            }
        }
    }
}

impl Graph {
    /// Says that bulk batches are coming, so that files are merged seldom until [`end_idle_load`](Self::end_idle_load).
    pub fn expect_load(&self) {
        self.replica().note_batch();
    }

    /// Has the files of bulk loads merged if no batch has come for so long. Loads that follow each other sooner count as one.
    pub fn end_idle_load(&self, idle: Duration) {
        self.replica().end_load(idle);
    }

    /// Whether all members can apply batches whose relationships say when they hold.
    #[must_use]
    pub fn can_load_times(&self) -> bool {
        self.can_apply(TIMED_LEVEL)
    }

    /// A loader of new nodes and relationships.
    ///
    /// # Errors
    /// If this member does not lead the graph.
    pub fn bulk(self: &Arc<Self>) -> Result<BulkLoader, GraphError> {
        let leader = self.leader()?;
        Ok(BulkLoader {
            batch: Batch::new(leader.salt_key(), Algorithm::for_graph(self)),
            links: Vec::new(),
            view: View::latest(&leader),
            catalog: leader.replica.catalog.load_full(),
            stated: leader.replica.stated.get(),
            now: leader.replica.now(&*self.options.clock),
            taken: TakenValues::new(&leader),
            leader,
            graph: Arc::clone(self),
            before: None,
            sent: None,
            expected: Version(0),
            committed: None,
            done: Vec::new(),
            has_failed: false,
            ids: ReservedIds::default(),
            ends: KnownEnds::default(),
            end_periods: EndPeriods::default(),
        })
    }
}

fn borrowed(properties: &[(KeyId, Value)]) -> SmallVec<(KeyId, &Value), 8> {
    properties
        .iter()
        .map(|(key, value)| (*key, value))
        .collect()
}

/// A row of a rule without its element.
fn values_of(row: &[u8]) -> &[u8] {
    &row[..row.len().saturating_sub(8)]
}

impl BulkLoader {
    /// The number of elements in the batch so far.
    #[must_use]
    pub fn len(&self) -> usize {
        self.batch.records.len()
    }

    /// Whether the batch has no elements yet.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.batch.records.is_empty()
    }

    /// The bytes of the batch's records so far.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.batch.bytes.len()
    }

    /// Those that the view does not have.
    fn batches(&self) -> impl Iterator<Item = &Batch> {
        std::iter::once(&self.batch).chain(self.before.as_deref())
    }

    fn token(&mut self, kind: TokenKind, name: &str) -> u32 {
        if let Some((id, _)) = self.catalog.token(kind, name) {
            return id;
        }
        if let Some(id) = self.batches().find_map(|batch| batch.tokens.id(kind, name)) {
            return id;
        }
        let name: Arc<str> = name.into();
        let id = self.leader.token(kind, &name);
        self.batch.tokens.insert(kind, id, name);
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

    /// Takes in an element with its rows under the rules, unless it breaks one.
    #[inline(always)]
    fn push(
        &mut self,
        element: ElementId,
        shape: Shape<'_>,
        properties: &[(KeyId, &Value)],
    ) -> Result<(), GraphError> {
        if self.batch.bytes.len() > BATCH_BYTES_MAX {
            return Err(GraphError::TransactionTooLarge {
                limit: BATCH_BYTES_MAX,
            });
        }
        let is_normal = properties.is_sorted_by(|one, next| one.0 < next.0)
            && properties
                .iter()
                .all(|(_, value)| !matches!(value, Value::Null));
        let has_rules = |target| !self.catalog.rules_about(target).is_empty();
        match shape {
            _ if !is_normal => self.push_normalized(element, shape, properties),
            Shape::Relationship(type_id, ..) if !has_rules(Target::Type(type_id)) => {
                self.batch.push_record(element, shape, properties)
            }
            _ => self.push_with_rows(element, shape, properties),
        }
    }

    #[cold]
    fn push_normalized(
        &mut self,
        element: ElementId,
        shape: Shape<'_>,
        properties: &[(KeyId, &Value)],
    ) -> Result<(), GraphError> {
        let mut owned = Vec::from_iter(properties.iter().map(|&(key, value)| (key, value.clone())));
        normalize_properties(&mut owned);
        self.push_with_rows(element, shape, &borrowed(&owned))
    }

    fn push_with_rows(
        &mut self,
        element: ElementId,
        shape: Shape<'_>,
        properties: &[(KeyId, &Value)],
    ) -> Result<(), GraphError> {
        let rules = match shape {
            Shape::Node(labels) => self
                .catalog
                .rules_about_any(labels.iter().copied().map(Target::Label)),
            Shape::Relationship(type_id, ..) => self
                .catalog
                .rules_about(Target::Type(type_id))
                .iter()
                .collect(),
        };
        let (replica, view) = (&*self.leader.replica, self.view.version);
        let names = || replica.catalog_at(Version::MAX);
        self.taken.coming = self.taken.coming.saturating_sub(1);
        let property = |key| {
            let at = properties
                .binary_search_by_key(&key, |(key, _)| *key)
                .ok()?;
            Some(properties[at].1.clone())
        };
        let mut rows = SmallVec::<_, 2>::new();
        for rule in rules.iter().copied() {
            check_alone(rule, element, &names, property)?;
            for row in rule.rows(element, |key| Ok::<_, GraphError>(property(key)))? {
                check_length(rule, element, &names, &row)?;
                if rule.kind.is_unique()
                    && self.taken.may_have(view, rule, values_of(&row))?
                    && let Some(existing) = self.having(rule, values_of(&row))?
                {
                    return Err(not_unique(rule, element, existing, &names, property));
                }
                rows.push((rule, row));
            }
        }
        match self.seal(element, &rules, properties)? {
            None => self.batch.push_record(element, shape, properties)?,
            Some(sealed) => {
                self.batch
                    .push_record(element, shape, &borrowed(&sealed.properties))?;
                self.batch.facts.extend(sealed.rows);
            }
        }
        for (rule, row) in rows {
            for (statistic, by) in rule.counts_of_row(&row) {
                *self.batch.counts.entry(statistic).or_default() += by;
            }
            if rule.kind.is_unique() {
                self.batch.unique.insert(values_of(&row), element);
                self.taken.note_row(&row);
            }
            self.batch.index.push(row);
        }
        let texts = rules.iter().filter(|rule| rule.kind.is_fulltext());
        self.batch
            .facts
            .extend(texts.map(|rule| text_fact(rule.id, element)));
        Ok(())
    }

    /// The element of a batch or of the view that has a row with this start.
    fn having(&self, rule: &RuleDefinition, start: &[u8]) -> Result<Option<ElementId>, GraphError> {
        let replica = &self.leader.replica;
        match self.batches().find_map(|batch| batch.unique.get(start)) {
            None => replica.having(rule, start, self.view.version, |_| true),
            of_batch => Ok(of_batch),
        }
    }

    /// Makes room for so many times the elements that the batch has, which saves time where they come.
    pub fn reserve_times(&mut self, times: usize) {
        self.batch.reserve_times(times);
        room::reserve_times(&mut self.links, times);
    }

    /// Says that so many elements come next. If their unique values are many, those of the graph are read at once and not looked up.
    pub const fn expect(&mut self, elements: usize) {
        self.taken.coming = elements as u64;
    }

    /// Creates a node.
    pub fn create_node(
        &mut self,
        labels: &[LabelId],
        properties: Vec<(KeyId, Value)>,
    ) -> Result<NodeId, GraphError> {
        self.create_node_from(labels, &borrowed(&properties))
    }

    /// The same of values that others keep. It is quickest if their keys ascend.
    pub fn create_node_from(
        &mut self,
        labels: &[LabelId],
        properties: &[(KeyId, &Value)],
    ) -> Result<NodeId, GraphError> {
        let mut labels = SmallVec::<_, 4>::from(labels);
        labels.sort_unstable();
        labels.dedup();
        let owner: crate::store::blocks::Owner = labels.iter().map(|label| label.0).collect();
        let id = NodeId(self.leader.allocate(Space::Nodes, &owner)?);
        self.push(id.into(), Shape::Node(&labels), properties)?;
        self.batch
            .labels
            .extend(labels.iter().map(|label| (*label, id)));
        self.ends.insert(id);
        Ok(id)
    }

    /// Creates a relationship between nodes that exist or were created with the batch.
    pub fn create_relationship(
        &mut self,
        type_id: TypeId,
        start: NodeId,
        end: NodeId,
        properties: Vec<(KeyId, Value)>,
    ) -> Result<RelationshipId, GraphError> {
        self.create_relationship_from(type_id, start, end, &borrowed(&properties))
    }

    /// The same of values that others keep. It is quickest if their keys ascend.
    pub fn create_relationship_from(
        &mut self,
        type_id: TypeId,
        start: NodeId,
        end: NodeId,
        properties: &[(KeyId, &Value)],
    ) -> Result<RelationshipId, GraphError> {
        self.push_relationship(type_id, [start, end], None, properties)
    }

    /// The same with what is stated of it. Times may be stated only if the graph [can load them](Graph::can_load_times).
    pub fn create_relationship_as(
        &mut self,
        writing: &Writing,
        type_id: TypeId,
        ends: [NodeId; 2],
        properties: &[(KeyId, &Value)],
    ) -> Result<RelationshipId, GraphError> {
        if writing.valid.is_none() && writing.provenance.is_none() {
            return self.push_relationship(type_id, ends, None, properties);
        }
        let provenance = writing.provenance.as_ref().map(|it| it.value());
        let timeline = writing.valid.map(timeline_of);
        let mut all = SmallVec::<_, 8>::from(properties);
        all.extend(provenance.as_ref().map(|value| (PROVENANCE_KEY, value)));
        all.extend(timeline.as_ref().map(|value| (TIMELINE_KEY, value)));
        self.push_relationship(type_id, ends, writing.valid, &all)
    }

    #[inline(always)]
    fn push_relationship(
        &mut self,
        type_id: TypeId,
        ends @ [start, end]: [NodeId; 2],
        valid: Option<Period>,
        properties: &[(KeyId, &Value)],
    ) -> Result<RelationshipId, GraphError> {
        for node in ends {
            self.ends
                .check(&self.leader.replica, self.view.version, node)?;
        }
        let id = self.ids.next(&self.leader, type_id)?;
        if valid.is_some() || self.stated.is_some() {
            self.check_within(id, ends, valid)?;
        }
        let shape = Shape::Relationship(type_id, start, end);
        self.push(id.into(), shape, properties)?;
        self.links.push(Link { id, type_id, ends });
        if let Some(period) = valid {
            self.batch.periods.add(id, period);
        }
        Ok(id)
    }

    /// Fails unless the ends of a relationship hold whenever it does.
    fn check_within(
        &mut self,
        relationship: RelationshipId,
        ends: [NodeId; 2],
        valid: Option<Period>,
    ) -> Result<(), GraphError> {
        let period = valid.unwrap_or(Period::since(self.now));
        if period.meet(&Period::ALWAYS).is_none() {
            let element = named(relationship.into());
            return Err(GraphError::NeverHeld { element, period });
        }
        let (replica, view) = (&self.leader.replica, (self.view.version, self.now));
        for node in ends {
            // Any other holds from now on.
            let is_timed = |stated: &Arc<Stated>| stated.has(Space::Nodes, node.0);
            if (valid.is_some() || self.stated.as_ref().is_some_and(is_timed))
                && let Some(period) = self.end_periods.gap(replica, view, node, period)?
            {
                return Err(GraphError::OutsideNode {
                    relationship,
                    node,
                    period,
                });
            }
        }
        Ok(())
    }

    /// Commits the batch as one version and begins the next one. After an error the loader is of no
    /// use any more.
    pub fn commit(&mut self, info: CommitInfo) -> Result<Committed, CommitError> {
        if self.is_empty() {
            self.settle()?;
            let version = self.view.ahead.unwrap_or(self.view.version);
            let time = self.leader.replica.version_time(version)?;
            return Ok(Committed { version, time });
        }
        let (batch, draft) = self.close()?;
        self.commit_closed(&batch, draft.as_ref(), info)
    }

    /// The same, but a thread commits the batch while the next one is filled, unless it is very large. An error may be that of the
    /// batch before. What was committed is told by [`take_commits`](Self::take_commits); an empty batch is not.
    pub fn commit_pipelined(&mut self, info: CommitInfo) -> Result<(), CommitError> {
        if self.is_empty() {
            return Ok(());
        }
        let (batch, draft) = self.close()?;
        if batch.is_large() {
            let committed = self.commit_closed(&batch, draft.as_ref(), info)?;
            self.done.push(committed);
            return Ok(());
        }
        let (view, graph) = (Arc::new(self.renew_view(None)), Arc::clone(&self.graph));
        self.before = Some(Arc::clone(&batch));
        self.expected = self.leader.last_version().next();
        let draft = draft.map(Arc::new);
        let commit = move || batch.commit(&graph, &view, draft.as_deref(), info);
        self.sent = background::start("bulk-commit", commit.clone()).ok();
        match self.sent {
            Some(_) => Ok(()),
            None => self.follow(commit()),
        }
    }

    /// Waits for the commit that is on its way, if there is one.
    pub fn settle(&mut self) -> Result<(), CommitError> {
        let panicked = |_| Err(files::panicked().into());
        match self.sent.take() {
            Some(sent) => self.follow(sent.join().unwrap_or_else(panicked)),
            None if self.has_failed => Err(CommitError::ViewTooOld {
                view: self.view.version,
            }),
            None => Ok(()),
        }
    }

    /// The pipelined commits that have become known since it was last asked, in their order.
    pub fn take_commits(&mut self) -> Vec<Committed> {
        std::mem::take(&mut self.done)
    }

    /// Ends the batch, and waits for the one before. Meanwhile this one is hashed and, unless others write too, drafted.
    fn close(&mut self) -> Result<(Arc<Batch>, Option<Draft>), CommitError> {
        self.ids.give_back(&self.leader);
        let (next, links) = (
            self.batch.empty_alike(Algorithm::for_graph(&self.graph)),
            room::empty_alike(&self.links),
        );
        let links = std::mem::replace(&mut self.links, links);
        let batch = std::mem::replace(&mut self.batch, next).close(links);
        let is_alone = self.sent.is_some() && self.leader.last_version() <= self.expected;
        let begin = || {
            Draft::begin(
                Arc::clone(&batch),
                Arc::clone(&self.leader),
                self.expected.next(),
            )
        };
        let draft = is_alone.then(begin).flatten();
        self.settle().map(|()| (batch, draft))
    }

    fn commit_closed(
        &mut self,
        batch: &Batch,
        draft: Option<&Draft>,
        info: CommitInfo,
    ) -> Result<Committed, CommitError> {
        let committed = batch.commit(&self.graph, &self.view, draft, info);
        self.has_failed = committed.is_err();
        let committed = committed?;
        self.committed = Some(committed.version);
        self.renew_view(self.committed);
        Ok(committed)
    }

    /// Notes what came of the batch before.
    fn follow(&mut self, committed: Result<Committed, CommitError>) -> Result<(), CommitError> {
        self.has_failed = committed.is_err();
        let committed = committed?;
        self.committed = Some(committed.version);
        self.view.ahead = self.committed;
        self.done.push(committed);
        Ok(())
    }

    /// Takes the view of the next batch. Gives that of the closed one, whose version is known if it is committed.
    fn renew_view(&mut self, committed: Option<Version>) -> View {
        let view = std::mem::replace(&mut self.view, View::latest(&self.leader));
        match view.commits_of_others() {
            Some(commits) => {
                let others = commits.iter().filter(|it| Some(it.version) != committed);
                for key in others.flat_map(|commit| commit.keys.iter()) {
                    if let Some(node) = fact::read_node(key) {
                        self.ends.remove(node);
                        self.end_periods.remove(node);
                    } else if let Some(row) = fact::read_index(key) {
                        self.taken.note_row(row);
                    }
                }
            }
            None if committed.is_some() => {
                (self.ends, self.end_periods) = Default::default();
                self.taken = TakenValues::new(&self.leader);
            }
            // Its view is too old, so neither it nor the next will be committed.
            None => {}
        }
        let replica = &self.leader.replica;
        (self.catalog, self.stated) = (replica.catalog.load_full(), replica.stated.get());
        self.now = replica.now(&*self.graph.options.clock);
        self.before = None;
        view
    }
}
