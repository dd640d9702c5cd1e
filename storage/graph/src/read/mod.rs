//! The unfiltered reads behind a [`GraphRead`].
//!
//! `RawRead` is one version of the graph, and within a transaction the transaction's own writes up to a sequence. It knows
//! nothing of policies and is private to this crate; the module `view` decides who gets at it. Within a serializable
//! transaction each method notes in the footprint what it read, also what it found to be absent.
//!
//! A view is also about an instant of valid time: the present, unless another is asked for.

pub(crate) mod counters;
pub(crate) mod elements;
pub(crate) mod expand;
mod history;
mod index;
mod scan;
pub(crate) mod statistics;
mod valid_time;

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

pub use elements::{NodeData, RelationshipData};

pub use self::expand::end_labels::{EndCheck, EndLabel};
pub use self::history::range_scan::Demand;
pub use self::history::read_set::Noted;
pub use self::history::time_range::Life;
pub use self::history::watch::{ElementWatch, NodeWatch, ViewStamp};
pub use self::index::composite::{NextProperty, RowsSought};
pub use self::index::fulltext::{TextIndex, TextSearch};
pub use self::index::nearest::{Found, Sought};
pub use self::index::ordered::OrderedSeek;
pub(crate) use self::scan::exceptions::keep_taken;
pub use self::scan::key_sets::KeySets;
pub use self::scan::label_sets::LabelSets;
pub use self::scan::membership::Among;
pub use self::scan::selection::Selection;
pub use self::scan::{RelationshipRow, ScanCursor};
pub use self::statistics::churn::Churn;
pub(crate) use self::valid_time::Moment;
pub(crate) use self::valid_time::backdated_elements::{BackdatedElements, Touches};
pub(crate) use self::valid_time::summaries::Summaries;
pub use self::valid_time::validity::Holding;
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{
    ElementId, IndexId, KeyId, LabelId, NodeId, RelationshipId, SystemTime, TypeId, Version,
};
use crate::log::replica::Replica;
use crate::page_cache::PageCache;
use crate::redaction::Redactions;
use crate::schema::catalog::{Catalog, ReadCatalog};
use crate::schema::index::RuleDefinition;
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::ElementState;
use crate::store::rows::Key;
use crate::store::rows::meta::{Statistic, TokenKind};
use crate::store::statistics::Estimates;
use crate::store::versioned_read::Stored;
use crate::transaction::footprint::{Footprint, IdFact, fact};
use crate::transaction::overlay::Seen;
use crate::transaction::{OwnWrites, Sequence};
pub use crate::view::GraphRead;

/// Whether a search may use a property of an element.
pub(crate) type Shows<'s> = &'s dyn Fn(ElementId, KeyId) -> Result<bool>;

type Result<T> = std::result::Result<T, GraphError>;

/// An unfiltered view of the graph: one version, and within a transaction its own writes.
#[derive(Clone)]
pub(crate) struct RawRead {
    graph: Arc<Graph>,
    /// The rows that the view began on.
    replica: Arc<Replica>,
    version: Version,
    /// The version whose rows are read: an earlier one if the view is about an instant before its own.
    pub(crate) rows: Version,
    own: Option<OwnWrites>,
    /// The instant that it is about; `None` if no times were ever stated.
    moment: Option<Moment>,
    /// Whether it was asked for by its version, and so must answer the same for ever.
    is_dated: bool,
    /// Whether values may be [sealed](crate::personal).
    pub(crate) has_personal: bool,
    /// The version of the last redaction when the view was made.
    pub(crate) redacted_at: Version,
}

impl RawRead {
    pub(crate) fn new(
        graph: Arc<Graph>,
        replica: Arc<Replica>,
        version: Version,
        own: Option<OwnWrites>,
    ) -> Self {
        let moment = Moment::now(&replica, own.as_ref(), &*graph.options.clock);
        Self {
            has_personal: replica.catalog.load().has_personal(),
            redacted_at: replica.redactions.last(),
            graph,
            replica,
            version,
            rows: version,
            own,
            moment,
            is_dated: false,
        }
    }

    /// The same view, asked for by its version: every answer is the same for ever. It is about the time of the version.
    pub(crate) fn dated(self) -> Result<Self> {
        let read = Self {
            is_dated: true,
            ..self
        };
        match read.moment {
            Some(_) => read.valid_at(read.time()?),
            None => Ok(read),
        }
    }

    /// Whether a row may have a sealed value or a marker. A redaction can write markers while the view is read.
    #[inline]
    pub(crate) fn has_concealed(&self) -> bool {
        self.has_personal || self.replica.redactions.has_markers()
    }

    pub(crate) fn redactions(&self) -> &Redactions {
        &self.replica.redactions
    }

    /// The graph.
    #[must_use]
    pub const fn graph(&self) -> &Arc<Graph> {
        &self.graph
    }

    /// Whether it was asked for by its version, so that every answer is the same for ever.
    #[must_use]
    pub const fn is_dated(&self) -> bool {
        self.is_dated
    }

    /// The version.
    #[must_use]
    pub const fn version(&self) -> Version {
        self.version
    }

    /// The time of the version.
    pub fn time(&self) -> Result<SystemTime> {
        self.replica.version_time(self.version)
    }

    /// The same view, seeing own writes of smaller sequences only.
    #[must_use]
    pub fn below(&self, sequence: Sequence) -> Self {
        Self {
            own: self.own.as_ref().map(|own| own.below(sequence)),
            ..self.clone()
        }
    }

    /// Has this view see the own writes of all sequences below one, be these more or fewer than before.
    pub const fn see_below(&mut self, sequence: Sequence) {
        if let Some(own) = &mut self.own {
            own.see_below(sequence);
        }
    }

    /// The same view for reads on which nothing depends, so that no transaction is certified against them.
    #[must_use]
    pub fn unnoted(&self) -> Self {
        Self {
            own: self.own.as_ref().map(OwnWrites::unnoted),
            ..self.clone()
        }
    }

    /// The same view for another thread. What is read through it is noted without waiting for others, and counts for the
    /// transaction once it and all views made of it are dropped.
    #[must_use]
    pub fn noting_apart(&self) -> Self {
        Self {
            own: self.own.as_ref().map(OwnWrites::noting_apart),
            ..self.clone()
        }
    }

    /// Whether it may see writes of its transaction.
    #[must_use]
    pub fn has_own_writes(&self) -> bool {
        self.written().is_some()
    }

    /// Names and schema as of the view.
    #[must_use]
    pub fn catalog(&self) -> ReadCatalog {
        ReadCatalog {
            own: self.own.clone(),
            rows: self.rows,
            ..self.replica.catalog_at(self.version)
        }
    }

    /// All names that there are, also those of later versions, and those that the transaction has made.
    pub(crate) fn all_names(&self) -> ReadCatalog {
        ReadCatalog {
            own: self.own.clone(),
            ..self.replica.catalog_at(Version::MAX)
        }
    }

    /// Hands all names and rules there ever were to `read`.
    pub(crate) fn with_catalog<T>(&self, read: impl FnOnce(&Catalog) -> T) -> T {
        read(&self.replica.catalog.load())
    }

    /// Hands the definition of an index or constraint to `read`, also that of a dropped one.
    pub(crate) fn with_rule<T>(
        &self,
        index: IndexId,
        read: impl FnOnce(&RuleDefinition) -> Result<T>,
    ) -> Result<T> {
        let catalog = self.replica.catalog.load();
        read(catalog.rule(index).ok_or(GraphError::IndexNotCovering {
            index: index.0,
            version: self.version,
        })?)
    }

    /// Whether the view's own transaction has created an element.
    pub(crate) fn is_created_here(&self, element: ElementId) -> bool {
        self.own.as_ref().is_some_and(|own| {
            own.with(|overlay, _| {
                overlay
                    .written(element)
                    .is_some_and(|written| written.base.is_none())
            })
        })
    }

    pub(crate) fn page_cache(&self) -> &PageCache {
        &self.replica.page_cache
    }

    fn stored(&self) -> Stored<'_> {
        self.replica.stored(self.rows)
    }

    /// Own writes, if the view may see any.
    pub(crate) fn written(&self) -> Option<&OwnWrites> {
        let mut spaces = Space::ALL.into_iter();
        spaces.find_map(|space| self.written_in(space))
    }

    /// The same for elements of one space.
    pub(crate) fn written_in(&self, space: Space) -> Option<&OwnWrites> {
        self.own.as_ref().filter(|own| own.exist(space))
    }

    /// Whether the view may see own writes in a block from one to another.
    fn is_written_within(&self, space: Space, first: u64, last: u64) -> bool {
        self.written_in(space).is_some_and(|own| {
            let next = own.with(|overlay, _| overlay.ids_from(space, first * BLOCK_IDS).next());
            next.is_some_and(|next| next / BLOCK_IDS <= last)
        })
    }

    /// Whether it is the view of a transaction, which may have to know what it has read.
    #[must_use]
    pub const fn notes_reads(&self) -> bool {
        self.own.is_some()
    }

    #[inline]
    fn note(&self, note: impl FnOnce(&mut Footprint)) {
        if let Some(own) = &self.own {
            own.note(note);
        }
    }

    fn note_ids(&self, fact: IdFact, ids: impl IntoIterator<Item = u64>) {
        self.note(|footprint| footprint.ids(fact, ids));
    }

    fn note_record(&self, element: ElementId) {
        let (space, id) = place(element);
        self.note_ids(record_in(space), [id]);
    }

    fn note_range(&self, range: impl FnOnce() -> (Key, Key)) {
        self.note(|footprint| {
            let (lower, upper) = range();
            footprint.range(&lower, &upper);
        });
    }

    /// Notes that it was read which labels, relationship types and property keys there are.
    pub fn note_names(&self) {
        self.note_range(|| {
            let first = fact::token(TokenKind::Label, "");
            fact::starting_with(Key::from(&first[..1]))
        });
    }

    /// Whether the view sees an element as its own transaction changed it, which no version of the graph has yet.
    #[must_use]
    pub fn is_changed_here(&self, element: ElementId) -> bool {
        let Some(own) = self.written() else {
            return false;
        };
        own.with(|overlay, below| {
            let Seen::Own(Some(now)) = overlay.see(element, below) else {
                return false;
            };
            let before = overlay.written(element).and_then(|it| it.base.clone());
            before.is_none_or(|(_, before)| before != now)
        })
    }

    /// The number of nodes of a label, or of all, as in the [estimates](Self::estimates).
    #[must_use]
    pub fn estimate_nodes(&self, label: Option<LabelId>) -> u64 {
        let statistic = label.map_or(Statistic::Nodes, Statistic::Label);
        self.replica.count_now(statistic)
    }

    /// Sizes for the planner. Those of the latest version, whatever the view: cheap, and near
    /// enough.
    #[must_use]
    pub fn estimates(&self) -> Estimates {
        let mut estimates = Estimates::default();
        for (statistic, count) in self.replica.counts.read().iter() {
            match statistic {
                Statistic::Nodes => estimates.nodes = *count,
                Statistic::Relationships => estimates.relationships = *count,
                Statistic::Label(label) => {
                    estimates.nodes_by_label.insert(*label, *count);
                }
                Statistic::Type(type_id) => {
                    estimates.relationships_by_type.insert(*type_id, *count);
                }
                Statistic::Index(_) | Statistic::Texts(..) | Statistic::TextLength(..) => {}
            }
        }
        estimates.indexes = self.replica.index_estimates();
        estimates
    }
}

impl Replica {
    fn index_estimates(&self) -> BTreeMap<IndexId, crate::store::statistics::IndexEstimate> {
        let catalog = self.catalog.load();
        let current = catalog
            .all_rules()
            .filter(|rule| rule.is_online() && rule.kind.has_rows())
            // Texts are searched by procedures, not by plans.
            .filter(|rule| !rule.kind.is_fulltext());
        current
            .map(|rule| (rule.id, self.index_estimate(rule)))
            .collect()
    }
}

pub(crate) const fn place(element: ElementId) -> (Space, u64) {
    match element {
        ElementId::Node(id) => (Space::Nodes, id.0),
        ElementId::Relationship(id) => (Space::Relationships, id.0),
    }
}

#[inline]
pub(crate) fn id_of(element: impl Into<ElementId>) -> u64 {
    place(element.into()).1
}

const fn record_in(space: Space) -> IdFact {
    match space {
        Space::Nodes => IdFact::NodeRecord,
        Space::Relationships => IdFact::RelationshipRecord,
    }
}

pub(crate) fn ends_of(state: &ElementState) -> Option<(TypeId, NodeId, NodeId)> {
    match state {
        ElementState::Relationship {
            type_id,
            start,
            end,
            ..
        } => Some((*type_id, *start, *end)),
        ElementState::Node { .. } => None,
    }
}

fn not_a_relationship(id: RelationshipId) -> GraphError {
    GraphError::corrupt(format!("relationship {id}"), "it has the record of a node")
}

const fn proceed(go_on: bool) -> ControlFlow<()> {
    if go_on {
        ControlFlow::Continue(())
    } else {
        ControlFlow::Break(())
    }
}
