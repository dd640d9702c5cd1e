//! Where a batch goes: into a transaction, into sorted files, or, while an import resumes, nowhere.

use std::sync::Arc;

use retrograph_graph::bulk::BulkLoader;
use retrograph_graph::commit::{CommitInfo, Committed};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::ids::{Direction, ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId};
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitError, Graph, GraphError, Isolation, PipelinedCommit, Sequence, Transaction,
};
use smallvec::SmallVec;

use crate::by_name::ByName;
use crate::events::ItemRef;
use crate::watermark::{Runs, Watermark};

/// Why one event of a batch was not loaded.
pub(crate) enum BatchError {
    /// It is at fault; the rest of the batch goes on.
    Rejected(String),
    /// Its nodes have not come yet: it waits for the second pass.
    Late,
    /// The graph failed.
    Graph(GraphError),
}

impl From<GraphError> for BatchError {
    fn from(error: GraphError) -> Self {
        match error {
            GraphError::NotUnique { .. }
            | GraphError::PropertyMissing { .. }
            | GraphError::PropertyOfWrongType { .. }
            | GraphError::IndexedValueTooLong { .. }
            | GraphError::NoSuchElement(_)
            | GraphError::NoSuchEnd(_)
            | GraphError::OutsideNode { .. }
            | GraphError::NeverHeld { .. }
            | GraphError::EndsBeforeHorizon { .. }
            | GraphError::Encode(_) => Self::Rejected(error.to_string()),
            error => Self::Graph(error),
        }
    }
}

/// What an earlier run made in one commit, to be given again in the same order.
pub(crate) struct Replay<'a> {
    nodes: Box<dyn Iterator<Item = Option<u64>> + 'a>,
    relationships: Box<dyn Iterator<Item = Option<u64>> + 'a>,
    /// Whether more was asked for than there is.
    is_short: bool,
}

impl<'a> Replay<'a> {
    pub(crate) fn new(watermark: &'a Watermark) -> Self {
        Self {
            nodes: Box::new(watermark.nodes.iter()),
            relationships: Box::new(watermark.relationships.iter()),
            is_short: false,
        }
    }

    fn next(&mut self, is_node: bool) -> Result<u64, BatchError> {
        let next = match is_node {
            true => self.nodes.next(),
            false => self.relationships.next(),
        };
        self.is_short |= next.is_none();
        let made = next.flatten();
        made.ok_or_else(|| BatchError::Rejected("rejected by an earlier run".to_owned()))
    }
}

/// Takes the writes of a batch.
pub(crate) enum Writer<'a> {
    /// Gives what an earlier run made, and writes nothing.
    Replay(Replay<'a>),
    /// Writes in a transaction.
    Transaction(Box<Transaction>),
    /// Creates in bulk.
    Bulk(&'a mut BulkLoader),
}

/// A batch: its writer, and what was made in it.
pub(crate) struct Batch<'a> {
    pub(crate) writer: Writer<'a>,
    pub(crate) nodes: Runs,
    /// Those that have a name.
    pub(crate) relationships: Runs,
    /// What is stated of the change that is being made.
    pub(crate) writing: Writing,
    keys: ByName<KeyId>,
    labels: ByName<LabelId>,
    types: ByName<TypeId>,
    /// Whether each element that a transaction makes has to be as constraints, indexes and stated times demand at once, as in bulk.
    pub(crate) checks_each: bool,
    /// The time that its commit asserts, in a history with stated times.
    pub(crate) present: Option<SystemTime>,
}

impl Writer<'_> {
    /// Whether all that an earlier run made was asked for, and no more.
    pub(crate) fn is_replayed(&mut self) -> bool {
        match self {
            Self::Replay(replay) => {
                !replay.is_short
                    && replay.nodes.next().is_none()
                    && replay.relationships.next().is_none()
            }
            Self::Transaction(_) | Self::Bulk(_) => false,
        }
    }

    pub(crate) fn begin(graph: &Arc<Graph>) -> Self {
        // A load that runs beside other writers must not overwrite them, but need not be certified
        // against everything it read.
        Self::Transaction(Box::new(graph.begin(Isolation::Snapshot)))
    }

    /// Commits the batch without waiting, and returns the transaction to go on in.
    pub(crate) fn commit_pipelined(
        self,
        info: CommitInfo,
    ) -> Result<Option<(Box<Transaction>, PipelinedCommit)>, CommitError> {
        let Self::Transaction(mut transaction) = self else {
            return Ok(None);
        };
        let ahead = transaction.commit_pipelined(info)?;
        Ok(ahead.map(|ahead| (transaction, ahead)))
    }

    /// Commits the batch; an empty one too, for the watermark that its commit carries. Gives the commit, unless a bulk loader
    /// tells of it.
    pub(crate) fn commit(
        self,
        graph: &Arc<Graph>,
        info: CommitInfo,
    ) -> Result<Option<Committed>, CommitError> {
        match self {
            Self::Replay(_) => Ok(None),
            Self::Transaction(transaction) => transaction.commit(info).map(Some),
            Self::Bulk(loader) if loader.is_empty() => {
                loader.settle()?;
                graph.begin(Isolation::Snapshot).commit(info).map(Some)
            }
            Self::Bulk(loader) => loader.commit_pipelined(info).map(|()| None),
        }
    }
}

impl<'a> Batch<'a> {
    pub(crate) fn new(writer: Writer<'a>) -> Self {
        Self {
            writer,
            nodes: Runs::default(),
            relationships: Runs::default(),
            writing: Sequence::default().into(),
            keys: ByName::default(),
            labels: ByName::default(),
            types: ByName::default(),
            checks_each: false,
            present: None,
        }
    }

    pub(crate) fn is_replay(&self) -> bool {
        matches!(self.writer, Writer::Replay(_))
    }

    /// Makes a node, and remembers which, or that it was rejected.
    pub(crate) fn create_node<'n>(
        &mut self,
        labels: impl ExactSizeIterator<Item = &'n Arc<str>>,
        properties: impl ExactSizeIterator<Item = (&'n Arc<str>, &'n Value)>,
    ) -> Result<NodeId, BatchError> {
        let node = match &mut self.writer {
            Writer::Replay(replay) => replay.next(true).map(NodeId),
            Writer::Transaction(transaction) => {
                let labels =
                    label_ids(&mut self.labels, labels, |name| transaction.label_id(name))?;
                let properties =
                    key_ids(&mut self.keys, properties, |name| transaction.key_id(name))?;
                checked(transaction, self.checks_each, || {
                    transaction.create_node(self.writing.clone(), &labels, properties)
                })
            }
            Writer::Bulk(loader) => {
                let labels = label_ids(&mut self.labels, labels, |name| Ok(loader.label_id(name)))?;
                let mut values = Values::new();
                put_values(&mut self.keys, properties, loader, &mut values);
                loader
                    .create_node_from(&labels, &values)
                    .map_err(BatchError::from)
            }
        };
        match &node {
            Ok(node) => self.nodes.push(Some(node.0)),
            Err(BatchError::Rejected(_)) => self.nodes.push(None),
            Err(BatchError::Graph(_) | BatchError::Late) => {}
        }
        node
    }

    pub(crate) fn update_node(
        &mut self,
        node: NodeId,
        item: ItemRef<'_>,
    ) -> Result<(), BatchError> {
        let Writer::Transaction(transaction) = &self.writer else {
            return Ok(());
        };
        let labels = label_ids(&mut self.labels, item.labels(), |name| {
            transaction.label_id(name)
        })?;
        transaction.add_labels(self.writing.clone(), node, &labels)?;
        set_properties(
            transaction,
            &self.writing,
            &mut self.keys,
            node.into(),
            item,
        )
    }

    /// Gives a node exactly these labels and properties.
    pub(crate) fn replace_node(
        &mut self,
        node: NodeId,
        item: ItemRef<'_>,
    ) -> Result<(), BatchError> {
        let Writer::Transaction(transaction) = &self.writer else {
            return Ok(());
        };
        let labels = label_ids(&mut self.labels, item.labels(), |name| {
            transaction.label_id(name)
        })?;
        let mut gone = transaction.read().labels_of(node)?.unwrap_or_default();
        gone.retain(|label| !labels.contains(label));
        transaction.remove_labels(self.writing.clone(), node, &gone)?;
        transaction.add_labels(self.writing.clone(), node, &labels)?;
        let properties = key_ids(&mut self.keys, item.properties(), |name| {
            transaction.key_id(name)
        })?;
        Ok(transaction.replace_properties(self.writing.clone(), node.into(), properties)?)
    }

    /// Has an element hold just so in the period of the change.
    pub(crate) fn put(&mut self, element: ElementId, item: ItemRef<'_>) -> Result<(), BatchError> {
        let Writer::Transaction(transaction) = &self.writer else {
            return Ok(());
        };
        let labels = label_ids(&mut self.labels, item.labels(), |name| {
            transaction.label_id(name)
        })?;
        let properties = key_ids(&mut self.keys, item.properties(), |name| {
            transaction.key_id(name)
        })?;
        Ok(transaction.hold_with(&self.writing, element, Some(&labels), properties)?)
    }

    pub(crate) fn delete_node(&mut self, node: NodeId) -> Result<(), BatchError> {
        let Writer::Transaction(transaction) = &self.writer else {
            return Ok(());
        };
        let mut relationships = Vec::new();
        if self.writing.valid.is_some() || transaction.has_stated_times() {
            relationships = transaction.relationships_within(node, self.writing.valid)?;
        } else {
            transaction
                .read()
                .expand(node, None, &[], |_, id, _| relationships.push(id))?;
        }
        for id in relationships {
            transaction.delete_relationship(self.writing.clone(), id)?;
        }
        Ok(transaction.delete_node(self.writing.clone(), node)?)
    }

    /// Makes a relationship. Which one is only remembered, and told while an import resumes, if it has a
    /// name.
    pub(crate) fn create_relationship(
        &mut self,
        type_name: &Arc<str>,
        [start, end]: [NodeId; 2],
        item: ItemRef<'_>,
        is_named: bool,
    ) -> Result<Option<RelationshipId>, BatchError> {
        let made = match &mut self.writer {
            Writer::Replay(_) if !is_named => return Ok(None),
            Writer::Replay(replay) => replay.next(false).map(RelationshipId),
            Writer::Transaction(transaction) => {
                let properties = key_ids(&mut self.keys, item.properties(), |name| {
                    transaction.key_id(name)
                })?;
                let type_id = transaction.type_id(type_name)?;
                let writing = self.writing.clone();
                checked(transaction, self.checks_each, || {
                    transaction.create_relationship(writing, type_id, start, end, properties)
                })
            }
            Writer::Bulk(loader) => {
                let mut values = Values::new();
                put_values(&mut self.keys, item.properties(), loader, &mut values);
                let type_id = *self.types.entry(type_name, || loader.type_id(type_name));
                loader
                    .create_relationship_as(&self.writing, type_id, [start, end], &values)
                    .map_err(BatchError::from)
            }
        };
        if is_named {
            match &made {
                Ok(made) => self.relationships.push(Some(made.0)),
                Err(BatchError::Rejected(_)) => self.relationships.push(None),
                Err(BatchError::Graph(_) | BatchError::Late) => {}
            }
        }
        made.map(Some)
    }

    /// The relationships of a type from one node to another.
    pub(crate) fn relationships(
        &mut self,
        type_name: &Arc<str>,
        start: NodeId,
        end: NodeId,
    ) -> Result<Vec<RelationshipId>, BatchError> {
        let Writer::Transaction(transaction) = &self.writer else {
            return Ok(Vec::new());
        };
        let types = [transaction.type_id(type_name)?];
        let mut found = Vec::new();
        let direction = Some(Direction::Outgoing);
        transaction
            .read()
            .expand_into(start, direction, &types, end, |_, id, _| found.push(id))?;
        Ok(found)
    }

    pub(crate) fn update_relationship(
        &mut self,
        id: RelationshipId,
        item: ItemRef<'_>,
    ) -> Result<(), BatchError> {
        let Writer::Transaction(transaction) = &self.writer else {
            return Ok(());
        };
        set_properties(transaction, &self.writing, &mut self.keys, id.into(), item)
    }

    /// Gives a relationship exactly these properties.
    pub(crate) fn replace_relationship(
        &mut self,
        id: RelationshipId,
        item: ItemRef<'_>,
    ) -> Result<(), BatchError> {
        let Writer::Transaction(transaction) = &self.writer else {
            return Ok(());
        };
        let properties = key_ids(&mut self.keys, item.properties(), |name| {
            transaction.key_id(name)
        })?;
        Ok(transaction.replace_properties(self.writing.clone(), id.into(), properties)?)
    }

    pub(crate) fn delete_relationship(&mut self, id: RelationshipId) -> Result<(), BatchError> {
        let Writer::Transaction(transaction) = &self.writer else {
            return Ok(());
        };
        Ok(transaction.delete_relationship(self.writing.clone(), id)?)
    }
}

/// Makes an element; if it is to be checked and breaks a rule, nothing of it stays.
fn checked<T>(
    transaction: &Transaction,
    is_checked: bool,
    make: impl FnOnce() -> Result<T, GraphError>,
) -> Result<T, BatchError> {
    let mark = is_checked.then(|| transaction.mark());
    let made = make()?;
    if let Some(mark) = mark {
        let checked = transaction.check_statement();
        checked.inspect_err(|_| transaction.rollback_to(mark))?;
    }
    Ok(made)
}

fn label_ids<'n>(
    known: &mut ByName<LabelId>,
    names: impl ExactSizeIterator<Item = &'n Arc<str>>,
    mut id_of: impl FnMut(&str) -> Result<LabelId, GraphError>,
) -> Result<SmallVec<LabelId, 4>, GraphError> {
    let mut ids = SmallVec::new();
    for name in names {
        ids.push(token(known, name, &mut id_of)?);
    }
    ids.sort_unstable();
    ids.dedup();
    Ok(ids)
}

fn key_ids<'n>(
    known: &mut ByName<KeyId>,
    properties: impl ExactSizeIterator<Item = (&'n Arc<str>, &'n Value)>,
    mut id_of: impl FnMut(&str) -> Result<KeyId, GraphError>,
) -> Result<Vec<(KeyId, Value)>, GraphError> {
    let mut ids = Vec::with_capacity(properties.len());
    for (name, value) in properties {
        if !matches!(value, Value::Null) {
            ids.push((token(known, name, &mut id_of)?, value.clone()));
        }
    }
    ids.sort_by_key(|&(id, _)| id);
    Ok(ids)
}

/// Properties whose values stay with their events.
type Values<'v> = SmallVec<(KeyId, &'v Value), 8>;

/// What [`key_ids`] gives, for a bulk loader, which needs no copies.
#[inline]
fn put_values<'v>(
    known: &mut ByName<KeyId>,
    properties: impl Iterator<Item = (&'v Arc<str>, &'v Value)>,
    loader: &mut BulkLoader,
    values: &mut Values<'v>,
) {
    for (name, value) in properties.filter(|(_, value)| !matches!(value, Value::Null)) {
        values.push((*known.entry(name, || loader.key_id(name)), value));
    }
    values.sort_by_key(|&(id, _)| id);
}

/// The token of a name, asked for once in a batch.
fn token<T: Copy>(
    known: &mut ByName<T>,
    name: &Arc<str>,
    id_of: &mut impl FnMut(&str) -> Result<T, GraphError>,
) -> Result<T, GraphError> {
    if let Some(&id) = known.get(name) {
        return Ok(id);
    }
    let id = id_of(name)?;
    Ok(*known.entry(name, || id))
}

fn set_properties(
    transaction: &Transaction,
    writing: &Writing,
    known: &mut ByName<KeyId>,
    element: ElementId,
    item: ItemRef<'_>,
) -> Result<(), BatchError> {
    // Nulls stay among the values, because they remove properties.
    let mut values = Vec::with_capacity(item.properties().len());
    for (name, value) in item.properties() {
        let id = token(known, name, &mut |name| transaction.key_id(name))?;
        values.push((id, value.clone()));
    }
    if values.is_empty() {
        return Ok(());
    }
    values.sort_by_key(|&(id, _)| id);
    Ok(transaction.set_properties(writing.clone(), element, &values)?)
}
