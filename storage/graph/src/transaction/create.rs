//! Creating nodes and relationships.
//!
//! Many are created together, with each lock taken once: at every lock the processor waits for all memory that it has begun to write.

use super::footprint::IdFact;
use super::{Changed, Result, Transaction, Writing, check_size, check_storable};
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId};
use crate::log::provenance::set_provenance;
use crate::schema::index::Target;
use crate::store::blocks::{BLOCK_IDS, Owner, Space};
use crate::store::encoding::record::{ElementState, normalize_properties};
use crate::value::Value;

/// They need not be sorted; of several values of one key the last counts, and nulls are dropped.
type Properties = Vec<(KeyId, Value)>;

/// A relationship that is to be created.
#[derive(Clone, Debug)]
pub struct NewRelationship {
    /// Its type.
    pub type_id: TypeId,
    /// Its start and its end, which must exist.
    pub ends: [NodeId; 2],
    /// Its properties, as for a [node](Transaction::create_node).
    pub properties: Properties,
}

impl Transaction {
    /// Creates a node. Labels and properties need not be sorted; of several values of one key the
    /// last counts, and nulls are dropped.
    pub fn create_node(
        &self,
        writing: impl Into<Writing>,
        labels: &[LabelId],
        properties: Properties,
    ) -> Result<NodeId> {
        Ok(self.create_nodes(writing, labels, vec![properties])?[0])
    }

    /// The same for the properties of each of several. If that fails, some may have been created.
    pub fn create_nodes(
        &self,
        writing: impl Into<Writing>,
        labels: &[LabelId],
        mut all: Vec<Properties>,
    ) -> Result<Vec<NodeId>> {
        let writing = writing.into();
        self.check_writing(&writing)?;
        self.make_room()?;
        let mut labels = labels.to_vec();
        labels.sort_unstable();
        labels.dedup();
        all.iter_mut().try_for_each(make_storable)?;
        let owner: Owner = labels.iter().map(|label| label.0).collect();
        let owners = all.iter().map(|_| &owner[..]);
        let ids = self.leader()?.allocate_each(Space::Nodes, owners, NodeId)?;
        let states = all.into_iter().map(|properties| ElementState::Node {
            labels: labels.clone(),
            properties,
        });
        self.put_new(&writing, &ids, states)?;
        Ok(ids)
    }

    /// Creates a relationship between nodes that exist.
    pub fn create_relationship(
        &self,
        writing: impl Into<Writing>,
        type_id: TypeId,
        start: NodeId,
        end: NodeId,
        properties: Properties,
    ) -> Result<RelationshipId> {
        let new = NewRelationship {
            type_id,
            ends: [start, end],
            properties,
        };
        Ok(self.create_relationships(writing, vec![new])?[0])
    }

    /// Creates several. If that fails, some may have been created.
    pub fn create_relationships(
        &self,
        writing: impl Into<Writing>,
        mut all: Vec<NewRelationship>,
    ) -> Result<Vec<RelationshipId>> {
        self.make_room()?;
        (all.iter_mut()).try_for_each(|new| make_storable(&mut new.properties))?;
        let writing = writing.into();
        self.check_writing(&writing)?;
        self.check_ends_are_shown(all.iter().flat_map(|new| new.ends))?;
        self.check_ends(all.iter().flat_map(|new| new.ends), writing.valid.is_some())?;
        let owners = all.iter().map(|new| std::slice::from_ref(&new.type_id.0));
        let ids = (self.leader()?).allocate_each(Space::Relationships, owners, RelationshipId)?;
        let is_plain =
            writing.valid.is_none() && !self.has_rules_about(&all) && !self.is_restricted();
        let states = all.into_iter().map(|new| ElementState::Relationship {
            type_id: new.type_id,
            start: new.ends[0],
            end: new.ends[1],
            properties: new.properties,
        });
        match is_plain {
            true => self.defer(&writing, &ids, states)?,
            false => self.put_new(&writing, &ids, states)?,
        }
        Ok(ids)
    }

    /// A rule that comes later has the commit fail, as any change of the schema does.
    fn has_rules_about(&self, all: &[NewRelationship]) -> bool {
        let catalog = self.state.replica.catalog.load();
        let mut runs = all.chunk_by(|one, next| one.type_id == next.type_id);
        runs.any(|run| !catalog.rules_about(Target::Type(run[0].type_id)).is_empty())
    }

    fn defer(
        &self,
        writing: &Writing,
        ids: &[RelationshipId],
        states: impl Iterator<Item = ElementState>,
    ) -> Result<()> {
        let mut overlay = self.state.overlay.write_as_is();
        for (id, mut state) in ids.iter().zip(states) {
            set_provenance(&mut state, writing.provenance.as_deref());
            check_size(&state)?;
            overlay.defer((*id).into(), writing.sequence, state);
            self.state
                .note_write(Space::Relationships, writing.sequence);
        }
        Ok(())
    }

    fn put_new(
        &self,
        writing: &Writing,
        ids: &[impl Into<ElementId> + Copy],
        states: impl Iterator<Item = ElementState>,
    ) -> Result<()> {
        let catalog = self.state.replica.catalog.load();
        let mut overlay = self.state.overlay.write();
        overlay.reserve(ids.len());
        for (id, mut state) in ids.iter().zip(states) {
            let element = (*id).into();
            self.seal_new(element, &mut state)?;
            let mut state = self.created(state, writing.valid);
            set_provenance(&mut state, writing.provenance.as_deref());
            self.put_by(
                &catalog,
                &mut overlay,
                element,
                writing,
                Changed::ALL,
                Some(state),
            )?;
        }
        Ok(())
    }

    /// Fails unless some nodes exist, and has the commit fail if another deletes one of them. Where times are stated they
    /// `may_be_gone`: the check of times decides then.
    pub(super) fn check_ends(
        &self,
        nodes: impl Iterator<Item = NodeId>,
        may_be_gone: bool,
    ) -> Result<()> {
        let (replica, view) = (&self.state.replica, self.state.view);
        let pages = replica.page_cache.record_pages(Space::Nodes, view);
        let overlay = self.state.overlay.read_as_is();
        let mut shared = Vec::with_capacity(nodes.size_hint().0);
        let mut exists = |node: NodeId| {
            if let Some(fate) = overlay.fate(node.into()) {
                // What was committed ahead others may have deleted since.
                shared.extend(fate.is_stored().then_some(node.0));
                return Ok(fate.exists());
            }
            shared.push(node.0);
            match pages.listed(node.0 / BLOCK_IDS) {
                Some(listed) => Ok(listed.page.has(node.0 % BLOCK_IDS, view.0)),
                None => replica.has_record(node.into(), view),
            }
        };
        let checked = { nodes }.try_for_each(|node| match exists(node)? || may_be_gone {
            true => Ok(()),
            false => Err(GraphError::NoSuchEnd(node)),
        });
        self.state.footprint.lock().ids(IdFact::NodeExists, shared);
        checked
    }
}

fn make_storable(properties: &mut Properties) -> Result<()> {
    normalize_properties(properties);
    check_storable(properties)
}
