//! Elements as a view shows them, and single facts about them.

use std::sync::Arc;

use super::scan::exceptions::places_of;
use super::scan::key_sets::shown_keys;
use super::valid_time::timeline_columns::Verdict;
use super::{RawRead, Result, ends_of, not_a_relationship, place};
use crate::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId, Version};
use crate::log::provenance::{PROVENANCE_KEY, Provenance};
use crate::log::replica::Replica;
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::{ElementState, Record, RecordRef};
use crate::store::kv::Family;
use crate::store::rows::closed::SetRange;
use crate::store::rows::label_prefix;
use crate::transaction::footprint::IdFact;
use crate::transaction::overlay::Seen;
use crate::valid_time::timeline::columns::column_value;
use crate::valid_time::timeline::{TIMELINE_KEY, shown};
use crate::value::Value;

/// Where the content of an element comes from.
#[derive(Clone, Debug)]
pub(crate) enum Source {
    Record(Record),
    Own(Arc<ElementState>),
}

impl Source {
    pub(crate) fn property(&self, key: KeyId) -> Result<Value> {
        Ok(match self {
            Self::Record(record) => record.property(key)?.unwrap_or_default(),
            Self::Own(state) => state.property(key).cloned().unwrap_or_default(),
        })
    }

    pub(crate) fn properties(&self) -> Result<Vec<(KeyId, Value)>> {
        Ok(match self {
            Self::Record(record) => {
                let properties = record.properties();
                let mut all = Vec::with_capacity(properties.len());
                for property in properties {
                    all.push(property?);
                }
                all.truncate(shown(&all).len());
                all
            }
            Self::Own(state) => shown(state.properties()).to_vec(),
        })
    }

    pub(crate) fn state(&self) -> Result<ElementState> {
        Ok(match self {
            Self::Record(record) => record.as_ref().state()?,
            Self::Own(state) => ElementState::clone(state),
        })
    }

    /// False for the record of a deletion, which is kept only for what it says of the past.
    pub(crate) fn ever_holds(&self) -> bool {
        let is_timed = match self {
            Self::Record(record) => {
                !matches!(record.as_ref().property_bytes(TIMELINE_KEY), Ok(None))
            }
            Self::Own(state) => state.has_timeline(),
        };
        !is_timed
            || self
                .state()
                .is_ok_and(|state| !state.at_any_time().is_empty())
    }
}

/// One version of a node.
#[derive(Clone, Debug)]
pub struct NodeData {
    pub(crate) source: Source,
}

impl NodeData {
    pub(super) fn of(record: &RecordRef<'_>) -> Self {
        Self {
            source: Source::Record(record.to_owned()),
        }
    }

    /// Its labels, ascending.
    #[must_use]
    pub fn labels(&self) -> Vec<LabelId> {
        match &self.source {
            Source::Record(record) => record.labels().collect(),
            Source::Own(state) => state.labels().to_vec(),
        }
    }

    /// Whether it has a label.
    #[must_use]
    pub fn has_label(&self, label: LabelId) -> bool {
        match &self.source {
            Source::Record(record) => record.has_label(label),
            Source::Own(state) => state.labels().contains(&label),
        }
    }

    /// One property, null if absent.
    pub fn property(&self, key: KeyId) -> Result<Value> {
        self.source.property(key)
    }

    /// All properties, ascending by key.
    pub fn properties(&self) -> Result<Vec<(KeyId, Value)>> {
        self.source.properties()
    }
}

/// One version of a relationship.
#[derive(Clone, Debug)]
pub struct RelationshipData {
    pub(crate) source: Source,
    id: RelationshipId,
    ends: (TypeId, NodeId, NodeId),
}

impl RelationshipData {
    pub(super) fn of(id: RelationshipId, record: &RecordRef<'_>) -> Result<Self> {
        Ok(Self {
            source: Source::Record(record.to_owned()),
            id,
            ends: record.ends().ok_or_else(|| not_a_relationship(id))?,
        })
    }

    /// Its id.
    #[must_use]
    pub const fn id(&self) -> RelationshipId {
        self.id
    }

    /// Its type.
    #[must_use]
    pub const fn type_id(&self) -> TypeId {
        self.ends.0
    }

    /// Where it starts.
    #[must_use]
    pub const fn start(&self) -> NodeId {
        self.ends.1
    }

    /// Where it ends.
    #[must_use]
    pub const fn end(&self) -> NodeId {
        self.ends.2
    }

    /// One property, null if absent.
    pub fn property(&self, key: KeyId) -> Result<Value> {
        self.source.property(key)
    }

    /// All properties, ascending by key.
    pub fn properties(&self) -> Result<Vec<(KeyId, Value)>> {
        self.source.properties()
    }
}

/// The least and the greatest of some ids. Those that fit 32 bits, as most do, the processor compares several at a time.
pub(crate) fn bounds(ids: impl Iterator<Item = u64> + Clone) -> (u64, u64) {
    let start = (0, u32::MAX, 0);
    let (bits, first, last) = ids.clone().fold(start, |(bits, first, last), id| {
        (bits | id, first.min(id as u32), last.max(id as u32))
    });
    match u32::try_from(bits) {
        Ok(_) => (first.into(), last.into()),
        Err(_) => ids.fold((u64::MAX, 0), |(first, last), id| {
            (first.min(id), last.max(id))
        }),
    }
}

impl Replica {
    /// Hands the record that an element has at a version to `read`, from its page if there is one.
    pub(crate) fn record<T>(
        &self,
        element: ElementId,
        version: Version,
        mut read: impl FnMut(&RecordRef<'_>) -> Result<T>,
    ) -> Result<Option<T>> {
        let (space, id) = place(element);
        if let Some(found) = self.page_cache.record(space, id, version) {
            let record = found.page.get(id % BLOCK_IDS, version.0);
            return record
                .map(|bytes| read(&RecordRef::parse(bytes)?))
                .transpose();
        }
        self.stored(version).element(element, read)
    }

    /// Whether an element has a record at a version. That of a page is not looked at.
    pub(crate) fn has_record(&self, element: ElementId, version: Version) -> Result<bool> {
        let (space, id) = place(element);
        Ok(match self.page_cache.record(space, id, version) {
            Some(found) => found.page.has(id % BLOCK_IDS, version.0),
            None => self.stored(version).element(element, |_| Ok(()))?.is_some(),
        })
    }
}

impl RawRead {
    /// Hands the record of an element as stored to `read`.
    pub(super) fn record<T>(
        &self,
        element: ElementId,
        read: impl FnMut(&RecordRef<'_>) -> Result<T>,
    ) -> Result<Option<T>> {
        match self.rows {
            Version(0) => Ok(None),
            rows => self.replica.record(element, rows, read),
        }
    }

    pub(crate) fn source(&self, element: ElementId) -> Result<Option<Source>> {
        match self.see(element)? {
            Seen::Own(state) => Ok(self.seen_or_recorded(element, state)?.map(Source::Own)),
            Seen::AsStored => {
                self.note_record(element);
                self.record(element, |record| Ok(Source::Record(record.to_owned())))
            }
        }
    }

    /// The state that is seen of an element. One that holds at other times only is what its record says: searches do
    /// not find it, so whoever asks has just written it.
    fn seen_or_recorded(
        &self,
        element: ElementId,
        seen: Option<Arc<ElementState>>,
    ) -> Result<Option<Arc<ElementState>>> {
        if seen.is_some() || (self.own.is_none() && self.moment.is_none()) {
            return Ok(seen);
        }
        if let Some(own) = self.written()
            && let Seen::Own(state) = own.see(element)
        {
            return Ok(state.filter(|state| state.has_timeline()));
        }
        let state = self.record(element, |record| Ok(Arc::new(record.state()?)))?;
        Ok(state.filter(|state| state.has_timeline()))
    }

    /// A node; `None` if it does not exist.
    pub fn node(&self, id: NodeId) -> Result<Option<NodeData>> {
        Ok(self.source(id.into())?.map(|source| NodeData { source }))
    }

    /// A relationship; `None` if it does not exist.
    pub fn relationship(&self, id: RelationshipId) -> Result<Option<RelationshipData>> {
        let Some(source) = self.source(id.into())? else {
            return Ok(None);
        };
        let ends = match &source {
            Source::Record(record) => record.ends(),
            Source::Own(state) => ends_of(state),
        };
        let ends = ends.ok_or_else(|| not_a_relationship(id))?;
        Ok(Some(RelationshipData { source, id, ends }))
    }

    /// The keys of the properties of an element, ascending; `None` if it does not exist. No value is decoded.
    pub fn keys_of(&self, element: ElementId) -> Result<Option<Vec<KeyId>>> {
        Ok(self.source(element)?.map(|source| match source {
            Source::Record(record) => shown_keys(&record.as_ref()).collect(),
            Source::Own(state) => shown(state.properties())
                .iter()
                .map(|(key, _)| *key)
                .collect(),
        }))
    }

    /// Whether a node exists.
    pub fn node_exists(&self, id: NodeId) -> Result<bool> {
        match self.see(id.into())? {
            Seen::Own(state) => Ok(state.is_some()),
            Seen::AsStored => {
                self.note_ids(IdFact::NodeExists, [id.0]);
                self.replica.has_record(id.into(), self.rows)
            }
        }
    }

    /// Whether a relationship exists.
    pub fn relationship_exists(&self, id: RelationshipId) -> Result<bool> {
        match self.see(id.into())? {
            Seen::Own(state) => Ok(state.is_some()),
            Seen::AsStored => {
                self.note_record(id.into());
                self.replica.has_record(id.into(), self.rows)
            }
        }
    }

    /// A property of an element; null if it does not have it or does not exist.
    pub fn property(&self, element: ElementId, key: KeyId) -> Result<Value> {
        match self.see(element)? {
            Seen::Own(state) => Ok(self
                .seen_or_recorded(element, state)?
                .and_then(|state| state.property(key).cloned())
                .unwrap_or_default()),
            Seen::AsStored => self.stored_property(element, key),
        }
    }

    /// Prefetches a property of an element, so that the processor waits for it together with what is read before.
    pub fn prefetch_property(&self, element: ElementId, key: KeyId) {
        let (space, id) = place(element);
        let pages = self.page_cache().column_pages(space, key, self.rows);
        if let Some(page) = pages.peek(id / BLOCK_IDS) {
            page.prefetch(id % BLOCK_IDS, self.rows.0);
        }
    }

    /// A property of an element as it is stored.
    #[inline]
    pub(super) fn stored_property(&self, element: ElementId, key: KeyId) -> Result<Value> {
        self.note_record(element);
        let (space, id) = place(element);
        let (block, local) = (id / BLOCK_IDS, id % BLOCK_IDS);
        if let Some(listed) = self
            .page_cache()
            .column_pages(space, key, self.rows)
            .listed(block)
        {
            return Ok(match listed.has_changes {
                true => listed.page.value(local, self.rows.0),
                false => listed.page.unchanged_value(local, self.rows.0),
            });
        }
        if let Some(found) = self.page_cache().column(space, key, block, self.rows) {
            return Ok(found.page.value(local, self.rows.0));
        }
        let value = self.record(element, |record| Ok(column_value(record, key)?))?;
        Ok(value.flatten().unwrap_or_default())
    }

    /// Where the state of an element comes from that the view's rows have, if whoever wrote it said so; for one that the
    /// commit of these rows deleted, where that comes from.
    pub fn provenance(&self, element: ElementId) -> Result<Option<Provenance>> {
        let value = self.record(element, |record| Ok(record.property(PROVENANCE_KEY)?))?;
        match value {
            Some(value) => Ok(Provenance::of(value)),
            None => self.replica.provenance_of_deletion(self.rows, element),
        }
    }

    /// The labels of a node, ascending; `None` if it does not exist.
    pub fn labels_of(&self, id: NodeId) -> Result<Option<Vec<LabelId>>> {
        match self.see(id.into())? {
            Seen::Own(state) => Ok(self
                .seen_or_recorded(id.into(), state)?
                .map(|state| state.labels().to_vec())),
            Seen::AsStored => {
                self.note_record(id.into());
                self.record(id.into(), |record| Ok(record.labels().collect()))
            }
        }
    }

    /// Whether a node exists and has a label.
    pub fn has_label(&self, id: NodeId, label: LabelId) -> Result<bool> {
        match self.see(id.into())? {
            Seen::Own(state) => Ok(state.is_some_and(|state| state.labels().contains(&label))),
            Seen::AsStored => self.has_stored_label(id, label),
        }
    }

    fn has_stored_label(&self, id: NodeId, label: LabelId) -> Result<bool> {
        self.note_ids(IdFact::HasLabel(label), [id.0]);
        if let Some(found) = self.replica.page_cache.label(label, self.rows) {
            return Ok(found.page.contains(id, self.rows.0));
        }
        let set = SetRange::new(Family::Index, label_prefix(label));
        self.stored().set_contains(&set, &id.0.to_be_bytes())
    }

    /// Whether all of some nodes are known at a glance to have a label: so have all ids from the least to the greatest.
    #[must_use]
    pub fn are_within_label(&self, ids: &[NodeId], label: LabelId) -> bool {
        let (first, last) = bounds(ids.iter().map(|id| id.0));
        let covers = |read: &Self| {
            let page = (read.rows > Version(0)).then(|| self.page_cache().label(label, read.rows));
            let page = page.flatten().filter(|_| first <= last);
            page.is_some_and(|found| found.page.covers(NodeId(first), NodeId(last)))
        };
        let verdicts = || self.verdicts(Space::Nodes, ids);
        let are_within = match self.newer(Space::Nodes) {
            _ if covers(self) => matches!(verdicts(), Ok(None)),
            Some(newer) if covers(newer) => {
                matches!(verdicts(), Ok(Some(all)) if all.iter().all(|it| *it == Verdict::Newer))
            }
            _ => false,
        };
        if are_within {
            self.note_ids(IdFact::HasLabel(label), ids.iter().map(|id| id.0));
        }
        are_within
    }

    /// Takes `has` back for each of some nodes that does not exist or has no such label; asks only
    /// about those that have it.
    pub fn have_label(&self, ids: &[NodeId], label: LabelId, has: &mut [bool]) -> Result<()> {
        let Some(verdicts) = self.verdicts(Space::Nodes, ids)? else {
            return self.have_stored_label(ids, label, has);
        };
        let asked = |wanted| {
            let each = verdicts.iter().zip(&*has);
            Vec::from_iter(each.map(|(verdict, has)| *has & (*verdict == wanted)))
        };
        let [mut stored, mut backdated, mut unsure] =
            [Verdict::Stored, Verdict::Newer, Verdict::Unsure].map(asked);
        self.have_stored_label(ids, label, &mut stored)?;
        if let Some(newer) = self.newer(Space::Nodes) {
            newer.have_stored_label(ids, label, &mut backdated)?;
        }
        for at in places_of(&verdicts, |verdict| verdict == Verdict::Unsure) {
            unsure[at] = unsure[at] && self.has_label(ids[at], label)?;
        }
        for (at, has) in has.iter_mut().enumerate().take(ids.len()) {
            *has = stored[at] | backdated[at] | unsure[at];
        }
        Ok(())
    }

    /// The same as the rows have it.
    fn have_stored_label(&self, ids: &[NodeId], label: LabelId, has: &mut [bool]) -> Result<()> {
        if !has.contains(&true) {
            return Ok(());
        }
        let Some(found) = self.replica.page_cache.label(label, self.rows) else {
            for (id, has) in ids.iter().zip(has).filter(|(_, has)| **has) {
                *has = self.has_stored_label(*id, label)?;
            }
            return Ok(());
        };
        let asked = ids.iter().zip(&*has).filter(|(_, has)| **has);
        self.note_ids(IdFact::HasLabel(label), asked.map(|(id, _)| id.0));
        found.page.keep_members(ids, self.rows.0, has);
        Ok(())
    }

    /// Visits those of some relationships that exist, with their start and end.
    pub fn visit_ends(
        &self,
        ids: impl Iterator<Item = RelationshipId>,
        mut visit: impl FnMut(RelationshipId, [NodeId; 2]),
    ) -> Result<()> {
        let pages = self
            .is_plain(Space::Relationships)
            .then(|| self.page_cache().ends_pages(self.rows));
        for id in ids {
            let ends = match pages
                .as_ref()
                .and_then(|pages| pages.listed(id.0 / BLOCK_IDS))
                .map(|listed| listed.page)
            {
                Some(page) => {
                    self.note_record(id.into());
                    page.get(id.0 % BLOCK_IDS, self.rows.0)
                }
                None => self.ends(id)?,
            };
            if let Some((_, start, end)) = ends {
                visit(id, [start, end]);
            }
        }
        Ok(())
    }

    /// Type, start and end of a relationship, also of one that holds at other times only; `None` if there is none.
    pub fn ends(&self, id: RelationshipId) -> Result<Option<(TypeId, NodeId, NodeId)>> {
        let element = id.into();
        if (self.written_in(Space::Relationships).is_some() || self.is_backdated(element))
            && let Seen::Own(state) = self.see(element)?
        {
            let state = self.seen_or_recorded(element, state)?;
            return Ok(state.and_then(|state| ends_of(&state)));
        }
        self.note_record(element);
        let (block, local) = (id.0 / BLOCK_IDS, id.0 % BLOCK_IDS);
        if let Some(found) = self.replica.page_cache.ends(block, self.rows) {
            return Ok(found.page.get(local, self.rows.0));
        }
        self.record(element, |record| {
            record.ends().ok_or_else(|| not_a_relationship(id))
        })
    }

    /// The type of each of some relationships; `None` if one does not exist.
    pub fn types_of(&self, ids: &[RelationshipId]) -> Result<Option<Vec<TypeId>>> {
        let mut types = Vec::with_capacity(ids.len());
        for run in ids.chunk_by(|id, next| id.0 / BLOCK_IDS == next.0 / BLOCK_IDS) {
            let block = run[0].0 / BLOCK_IDS;
            // A relationship has one type, in whichever rows it is.
            let rows = match self.has_backdated_in(Space::Relationships, block) {
                true => self.newer(Space::Relationships).unwrap_or(self).rows,
                false => self.rows,
            };
            let is_written = self.is_written_within(Space::Relationships, block, block);
            let page = (!is_written)
                .then(|| self.page_cache().ends(block, rows))
                .flatten();
            if page.is_some() {
                self.note_ids(IdFact::RelationshipRecord, run.iter().map(|id| id.0));
            }
            for id in run {
                let paged = page
                    .as_ref()
                    .and_then(|it| it.page.get(id.0 % BLOCK_IDS, rows.0));
                let ends = paged.map_or_else(|| self.ends(*id), |ends| Ok(Some(ends)))?;
                types.extend(ends.map(|(type_id, ..)| type_id));
            }
        }
        Ok((types.len() == ids.len()).then_some(types))
    }
}
