//! Reads that use stored totals, whole pages or statistics.
//!
//! Each of them takes the raw path only where the policy hides nothing that it would look at. Otherwise it falls back on
//! the filtered primitives, or says that it cannot answer, in which case the caller uses these.

use std::collections::BTreeMap;
use std::ops::Range;

use super::Result;
use super::door::{GraphRead, Keys};
use crate::error::GraphError;
use crate::ids::{Direction, ElementId, IndexId, KeyId, LabelId, NodeId, RelationshipId, TypeId};
use crate::read::expand::expansion::Expansion;
use crate::read::{
    Among, Churn, EndCheck, EndLabel, KeySets, LabelSets, NodeData, Noted, RawRead,
    RelationshipData, RelationshipRow, ScanCursor, Selection, place,
};
use crate::store::statistics::Estimates;
use crate::value::column::{Column, IntegerSum};
use crate::value::condition::Filter;

/// The number of nodes that is assumed for a restricted caller, in place of a count that includes hidden ones.
pub const ASSUMED_NODES: u64 = 1_000_000;

/// The number of nodes of each label that is assumed for a restricted caller.
pub const ASSUMED_NODES_OF_LABEL: u64 = 100_000;

/// So many relationships are expanded at a time to count them.
const COUNTED_TOGETHER: usize = 8_192;

const NODES: Among<'static> = Among::Nodes(None);
const RELATIONSHIPS: Among<'static> = Among::Relationships(&[]);

/// Counts and degrees.
impl GraphRead {
    /// The exact number of nodes, or of those of a label.
    pub fn count_nodes(&self, label: Option<LabelId>) -> Result<u64> {
        match self.unfiltered(Among::Nodes(label), Keys::NONE) {
            Some(raw) => raw.count_nodes(label),
            None => self.count_visible(Among::Nodes(label)),
        }
    }

    /// The exact number of relationships, or of those of a type.
    pub fn count_relationships(&self, type_id: Option<TypeId>) -> Result<u64> {
        let among = Among::Relationships(type_id.as_slice());
        match self.unfiltered(among, Keys::NONE) {
            Some(raw) => raw.count_relationships(type_id),
            None => self.count_visible(among),
        }
    }

    fn count_visible(&self, among: Among<'_>) -> Result<u64> {
        let mut count = 0;
        self.find(among, |_| {
            count += 1;
            Ok(false)
        })?;
        Ok(count)
    }

    /// The number of relationships of a node, counted as [`Self::expand`] would.
    pub fn degree(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
    ) -> Result<u64> {
        if let Some(raw) = self.unfiltered(Among::Relationships(types), Keys::NONE) {
            return raw.degree(node, direction, types);
        }
        let mut count = 0;
        self.expand(node, direction, types, |_, _, _| count += 1)?;
        Ok(count)
    }

    /// About the degree of a node, to tell whether its relationships are worth reading; `None` if it is more than `max`.
    pub fn degree_within(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        max: u64,
    ) -> Result<Option<u64>> {
        match self.unfiltered(Among::Relationships(types), Keys::NONE) {
            Some(raw) => raw.degree_within(node, direction, types, max),
            None => Ok(Some(self.degree(node, direction, types)?).filter(|count| *count <= max)),
        }
    }

    /// Appends the degree of each of some nodes.
    pub fn degrees(
        &self,
        mut nodes: &[NodeId],
        direction: Option<Direction>,
        types: &[TypeId],
        out: &mut Vec<u64>,
    ) -> Result<()> {
        if let Some(raw) = self.unfiltered(Among::Relationships(types), Keys::NONE) {
            return raw.degrees(nodes, direction, types, out);
        }
        let mut found = Expansion::default();
        while !nodes.is_empty() {
            found.clear();
            let done =
                self.expand_batch(nodes, direction, types, false, COUNTED_TOGETHER, &mut found)?;
            let first = out.len();
            out.resize(first + done, 0);
            found
                .rows
                .iter()
                .for_each(|row| out[first + *row as usize] += 1);
            nodes = &nodes[done..];
        }
        Ok(())
    }
}

/// Reads of many elements at once.
impl GraphRead {
    /// The keys of the properties of an element, ascending; `None` if it does not exist.
    pub fn keys_of(&self, element: ElementId) -> Result<Option<Vec<KeyId>>> {
        if let Some(raw) = self.unfiltered(Among::all(place(element).0), Keys::All) {
            return raw.keys_of(element);
        }
        let properties = match element {
            ElementId::Node(id) => self.node(id)?.map(|data| data.properties()),
            ElementId::Relationship(id) => self.relationship(id)?.map(|data| data.properties()),
        };
        Ok(properties
            .transpose()?
            .map(|all| all.into_iter().map(|(key, _)| key).collect()))
    }

    /// The keys of some nodes, or of some relationships. `None` if they have to be read one by one, as they do if an element
    /// does not exist or has more than `keys_max` keys.
    pub fn key_sets<T: Copy + Eq + Into<ElementId>>(
        &self,
        ids: &[T],
        keys_max: usize,
    ) -> Result<Option<KeySets>> {
        let among = ids
            .first()
            .map_or(NODES, |first| Among::all(place((*first).into()).0));
        self.unfiltered(among, Keys::All)
            .map_or(Ok(None), |raw| raw.key_sets(ids, keys_max))
    }

    /// The labels of some nodes. `None` if they have to be read one by one, as they do if a node does not exist.
    pub fn label_sets(&self, ids: &[NodeId]) -> Result<Option<LabelSets>> {
        self.unfiltered(NODES, Keys::NONE)
            .map_or(Ok(None), |raw| raw.label_sets(ids))
    }

    /// The type of each of some relationships; `None` if one does not exist.
    pub fn types_of(&self, ids: &[RelationshipId]) -> Result<Option<Vec<TypeId>>> {
        match self.unfiltered(RELATIONSHIPS, Keys::NONE) {
            Some(raw) => raw.types_of(ids),
            None => ids
                .iter()
                .map(|id| Ok(self.ends(*id)?.map(|(type_id, ..)| type_id)))
                .collect(),
        }
    }

    /// Visits those of some relationships that exist, with their start and end.
    pub fn visit_ends(
        &self,
        ids: impl Iterator<Item = RelationshipId>,
        mut visit: impl FnMut(RelationshipId, [NodeId; 2]),
    ) -> Result<()> {
        if let Some(raw) = self.unfiltered(RELATIONSHIPS, Keys::NONE) {
            return raw.visit_ends(ids, visit);
        }
        for id in ids {
            if let Some((_, start, end)) = self.ends(id)? {
                visit(id, [start, end]);
            }
        }
        Ok(())
    }

    /// As [`Self::node_properties`], for all ids of a range.
    pub fn node_properties_in(&self, ids: Range<u64>, key: KeyId, out: &mut Column) -> Result<()> {
        match self.unfiltered(NODES, Keys::These(&[key])) {
            Some(raw) => raw.node_properties_in(ids, key, out),
            None => self.node_properties(&Vec::from_iter(ids.map(NodeId)), key, out),
        }
    }

    /// As [`Self::scan_relationships`], but hands each relationship to `visit`.
    pub fn visit_relationships(
        &self,
        types: &[TypeId],
        cursor: &mut ScanCursor,
        limit: usize,
        visit: impl FnMut(RelationshipRow),
    ) -> Result<()> {
        if let Some(raw) = self.unfiltered(Among::Relationships(types), Keys::NONE) {
            return raw.visit_relationships(types, cursor, limit, visit);
        }
        let mut rows = Vec::new();
        self.scan_relationships(types, cursor, limit, &mut rows)?;
        rows.into_iter().for_each(visit);
        Ok(())
    }

    /// As [`Self::scan_relationships`], but appends to columns: the ids, and the starts and ends if these are wanted.
    pub fn scan_relationship_columns(
        &self,
        types: &[TypeId],
        cursor: &mut ScanCursor,
        limit: usize,
        ids: &mut Vec<RelationshipId>,
        mut both: Option<[&mut Vec<NodeId>; 2]>,
    ) -> Result<()> {
        if let Some(raw) = self.unfiltered(Among::Relationships(types), Keys::NONE) {
            return raw.scan_relationship_columns(types, cursor, limit, ids, both);
        }
        self.visit_relationships(types, cursor, limit, |(id, _, start, end)| {
            ids.push(id);
            if let Some([starts, ends]) = &mut both {
                starts.push(start);
                ends.push(end);
            }
        })
    }

    /// Visits all nodes in the order of their ids.
    pub fn pass_nodes<E: From<GraphError>>(
        &self,
        visit: impl FnMut(NodeId, NodeData) -> Result<(), E>,
    ) -> Result<(), E> {
        self.pass_nodes_of(None, visit)
    }

    /// Visits the nodes of a label, or all, in the order of their ids.
    pub fn pass_nodes_of<E: From<GraphError>>(
        &self,
        label: Option<LabelId>,
        mut visit: impl FnMut(NodeId, NodeData) -> Result<(), E>,
    ) -> Result<(), E> {
        if let Some(raw) = self
            .unfiltered(Among::Nodes(label), Keys::All)
            .filter(|raw| raw.shows_rows())
        {
            return raw.pass_stored_nodes(label, visit);
        }
        let mut visited = Ok(());
        self.find(Among::Nodes(label), |element| {
            let id = NodeId(place(element).1);
            visited = self.node(id)?.map_or(Ok(()), |data| visit(id, data));
            Ok(visited.is_err())
        })?;
        visited
    }

    /// Visits all relationships in the order of their ids.
    pub fn pass_relationships<E: From<GraphError>>(
        &self,
        mut visit: impl FnMut(RelationshipData) -> Result<(), E>,
    ) -> Result<(), E> {
        if let Some(raw) = self
            .unfiltered(RELATIONSHIPS, Keys::All)
            .filter(|raw| raw.shows_rows())
        {
            return raw.pass_stored_relationships(visit);
        }
        let mut visited = Ok(());
        self.find(RELATIONSHIPS, |element| {
            let data = self.relationship(RelationshipId(place(element).1))?;
            visited = data.map_or(Ok(()), &mut visit);
            Ok(visited.is_err())
        })?;
        visited
    }
}

/// Answers that cached pages may give at a glance.
impl GraphRead {
    /// Prefetches a property of an element into the processor's cache.
    pub fn prefetch_property(&self, element: ElementId, key: KeyId) {
        if let Some(raw) = self.unrestricted() {
            raw.prefetch_property(element, key);
        }
    }

    /// Prefetches the relationships of the first of some nodes. Returns for how many nodes it need not be called again.
    pub fn prefetch_lists(
        &self,
        nodes: &[NodeId],
        direction: Option<Direction>,
        types: &[TypeId],
    ) -> usize {
        self.unrestricted().map_or(nodes.len(), |raw| {
            raw.prefetch_lists(nodes, direction, types)
        })
    }

    /// Whether all of some nodes are known to have a label, because all ids from the least to the greatest have it.
    #[must_use]
    pub fn are_within_label(&self, ids: &[NodeId], label: LabelId) -> bool {
        let raw = self.unfiltered(Among::Nodes(Some(label)), Keys::NONE);
        raw.is_some_and(|raw| raw.are_within_label(ids, label))
    }

    /// For each of some nodes, whether [`Self::expand_into`] would find a relationship; `None` unless pages alone tell that.
    #[must_use]
    pub fn are_neighbours(
        &self,
        node: NodeId,
        direction: Option<Direction>,
        types: &[TypeId],
        others: &[NodeId],
    ) -> Option<Vec<bool>> {
        let raw = self.unfiltered(Among::Relationships(types), Keys::NONE)?;
        raw.are_neighbours(node, direction, types, others)
    }

    /// Continues to check whether all relationships of some types have some labels at their ends, for about as long as it
    /// takes to test `more` ends. Returns whether that is known by now.
    pub fn check_ends(
        &self,
        check: &mut EndCheck,
        types: &[TypeId],
        wanted: &[EndLabel],
        more: u64,
    ) -> Result<bool> {
        let raw = self.unfiltered(Among::Relationships(types), Keys::NONE);
        raw.map_or(Ok(false), |raw| raw.check_ends(check, types, wanted, more))
    }

    /// Raw access, if the policy hides nothing that an index covers.
    pub(super) fn unfiltered_index(&self, index: IndexId) -> Option<&RawRead> {
        if let Some(raw) = self.unrestricted() {
            return Some(raw);
        }
        let catalog = self.candidate_names();
        let rule = catalog.catalog.rule(index)?;
        let each = rule
            .targets
            .iter()
            .map(|target| self.unfiltered(Among::of(target), Keys::These(&rule.keys)));
        each.reduce(Option::and)?
    }

    /// Whether an index on one property is known to have each node of its label.
    pub fn are_all_indexed(&self, index: IndexId) -> Result<bool> {
        self.unfiltered_index(index)
            .map_or(Ok(false), |raw| raw.are_all_indexed(index))
    }

    /// The next nodes of a label as a range of at most `limit` ids, if a page says that they follow one another without a
    /// gap. Otherwise [`Self::scan_label`] goes on with the same cursor.
    pub fn scan_label_run(
        &self,
        label: LabelId,
        cursor: &mut ScanCursor,
        limit: usize,
    ) -> Option<Range<u64>> {
        let raw = self.unfiltered(Among::Nodes(Some(label)), Keys::NONE)?;
        raw.scan_label_run(label, cursor, limit)
    }

    /// Raw access, if the policy hides none of some elements, and no property that some conditions read.
    fn unfiltered_for(&self, among: Among<'_>, conditions: &[Filter]) -> Option<&RawRead> {
        self.unrestricted()
            .filter(|_| !self.has_concealed())
            .or_else(|| {
                let mut keys = Vec::new();
                conditions
                    .iter()
                    .for_each(|filter| filter.add_keys(&mut keys));
                self.unfiltered(among, Keys::These(&keys))
            })
    }

    /// The nodes of a label, or all, that meet some conditions, in the next block that may have any. `None` unless pages tell.
    pub fn select_label(
        &self,
        label: impl Into<Option<LabelId>>,
        conditions: &[Filter],
        cursor: &mut ScanCursor,
    ) -> Option<Selection> {
        let label = label.into();
        self.unfiltered_for(Among::Nodes(label), conditions)?
            .select_label(label, conditions, cursor)
    }

    /// As [`Self::select_label`], for the relationships of some types, or of all if none is given.
    pub fn select_relationships(
        &self,
        types: &[TypeId],
        conditions: &[Filter],
        cursor: &mut ScanCursor,
    ) -> Option<Selection> {
        let raw = self.unfiltered_for(Among::Relationships(types), conditions)?;
        raw.select_relationships(types, conditions, cursor)
    }

    /// Applies one more condition to selected relationships: that their starts or their ends have some labels. Returns
    /// whether pages could decide that.
    pub fn pass_labels_of_ends(
        &self,
        selection: &mut Selection,
        direction: Direction,
        labels: &[LabelId],
    ) -> bool {
        let raw = self.unfiltered(NODES, Keys::NONE);
        raw.is_some_and(|raw| raw.pass_labels_of_ends(selection, direction, labels))
    }

    /// The sum of a property of selected elements; `None` unless a page has it as integers.
    #[must_use]
    pub fn sum_of(&self, selection: &Selection, key: KeyId) -> Option<IntegerSum> {
        self.unfiltered(Among::all(selection.place().0), Keys::These(&[key]))?
            .sum_of(selection, key)
    }

    /// A property of selected elements; `None` unless a page has it.
    #[must_use]
    pub fn column_of(&self, selection: &Selection, key: KeyId) -> Option<Column> {
        self.unfiltered(Among::all(selection.place().0), Keys::These(&[key]))?
            .column_of(selection, key)
    }
}

/// Statistics, and the reuse of answers. A restricted caller gets neither.
impl GraphRead {
    /// Sizes for the planner. They are those of the latest version, whatever the view.
    #[must_use]
    pub fn estimates(&self) -> Option<Estimates> {
        self.unrestricted().map(RawRead::estimates)
    }

    /// About how many nodes there are, in all or with a label.
    #[must_use]
    pub fn estimate_nodes(&self, label: Option<LabelId>) -> u64 {
        match self.unrestricted() {
            Some(raw) => raw.estimate_nodes(label),
            None => label.map_or(ASSUMED_NODES, |_| ASSUMED_NODES_OF_LABEL),
        }
    }

    /// An estimate of how much the nodes of a label have changed in the history that is kept.
    pub fn churn(&self, label: LabelId) -> Result<Option<Churn>> {
        self.unrestricted().map(|raw| raw.churn(label)).transpose()
    }

    /// The labels of the nodes at which relationships of a type start, or else end, and about what share of them has each.
    /// `None` if there are no such relationships.
    pub fn end_labels(
        &self,
        type_id: TypeId,
        is_start: bool,
    ) -> Result<Option<BTreeMap<LabelId, f64>>> {
        self.unrestricted()
            .map_or(Ok(None), |raw| raw.end_labels(type_id, is_start))
    }

    /// About how many relationships of a type a node with a label has in a direction. `None` for a restricted caller.
    pub fn mean_degree(
        &self,
        label: LabelId,
        type_id: TypeId,
        direction: Direction,
    ) -> Result<Option<f64>> {
        self.unrestricted()
            .map(|raw| raw.mean_degree(label, type_id, direction))
            .transpose()
    }

    /// The same view, which notes what is read through it and is slower for that. `None` unless the view was asked for by
    /// its version, in a graph without stated valid times, personal properties and redacted values.
    #[must_use]
    pub fn noting(&self) -> Option<Self> {
        self.unrestricted()
            .filter(|_| !self.has_concealed())?
            .noting()
            .map(Self::new)
    }

    /// What was read through a [noting](Self::noting) view.
    #[must_use]
    pub fn noted(&self) -> Option<Noted> {
        self.unrestricted()?.noted()
    }

    /// Whether all that was read of another version is the same in this view. It is also false if more than `changes_max`
    /// changes lie between the two.
    pub fn agrees_with(&self, noted: &Noted, changes_max: u64) -> Result<bool> {
        self.unrestricted()
            .map_or(Ok(false), |raw| raw.agrees_with(noted, changes_max))
    }
}
