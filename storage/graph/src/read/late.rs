//! Late elements: those of which a commit after the rows of a view says something earlier. They are read from the *newer* view, that
//! of all that is known.

use std::sync::Arc;

use roaring::RoaringTreemap;

use super::valid::Moment;
use super::{GraphRead, Result, place};
use crate::blocks::Space;
use crate::encoding::record::{ElementState, RecordRef};
use crate::error::GraphError;
use crate::ids::{ElementId, NodeId, RelationshipId, Version};
use crate::replica::Replica;
use crate::rows::closed::SetRange;
use crate::timeline::record_state_at;

/// Elements of which something was said after the rows of a view.
#[derive(Clone)]
pub(super) struct Late {
    elements: Arc<LateElements>,
    /// The rows that say it.
    newer: Arc<GraphRead>,
}

/// The elements that some commits touched.
#[derive(Clone, Default)]
pub(crate) struct LateElements {
    /// By space.
    all: [RoaringTreemap; 2],
    /// Those that more than one of them touched.
    repeated: [RoaringTreemap; 2],
}

impl LateElements {
    fn add(&mut self, replica: &Replica, versions: &[Version]) -> Result<()> {
        for version in versions {
            let commit = replica.commit_record(*version)?;
            for element in commit.into_iter().flat_map(|commit| commit.touched) {
                let (space, id) = place(element);
                if !self.all[space as usize].insert(id) {
                    self.repeated[space as usize].insert(id);
                }
            }
        }
        Ok(())
    }

    fn contains(&self, element: ElementId) -> bool {
        let (space, id) = place(element);
        self.all[space as usize].contains(id)
    }
}

impl Late {
    /// Those of some commits, as far as a view knows.
    pub fn new(known: &GraphRead, versions: &[Version]) -> Result<Self> {
        let replica = &known.replica;
        Ok(Self {
            elements: replica
                .stated
                .late_elements(versions, |late, more| late.add(replica, more))?,
            newer: Arc::new(GraphRead {
                rows: known.version,
                own: None,
                moment: None,
                ..known.clone()
            }),
        })
    }
}

impl GraphRead {
    pub(super) fn is_late(&self, element: ElementId) -> bool {
        let late = self.moment.as_ref().and_then(|moment| moment.late.as_ref());
        late.is_some_and(|late| late.elements.contains(element))
    }

    /// The state at the view's instant of an element of which something was said later: the last word counts.
    pub(super) fn late_state(&self, element: ElementId) -> Result<Option<Arc<ElementState>>> {
        let Some((moment, late)) = self.late() else {
            return Ok(None);
        };
        let said_by = |record: &RecordRef<'_>| {
            Ok::<_, GraphError>(record_state_at(
                record,
                record.from() <= self.rows,
                moment.instant,
            )?)
        };
        // Its last version is in a page. If that is silent and the only late one, the rows of the view decide.
        let (space, id) = place(element);
        let is_only = |version| {
            moment.stated.is_late(version) && !late.elements.repeated[space as usize].contains(id)
        };
        match late
            .newer
            .record(element, |record| Ok((record.from(), said_by(record)?)))?
        {
            Some((_, Some(state))) => return Ok(state),
            Some((from, None)) if is_only(from) => {
                return Ok(self.record(element, said_by)?.flatten().flatten());
            }
            _ => {}
        }
        let mut last = None;
        late.newer
            .stored()
            .lives(element, self.rows, &mut |record, _| {
                last = said_by(record)?.or(last.take());
                Ok(())
            })?;
        Ok(last.flatten())
    }

    /// Whether something was said of the view's instant, or others before its rows' end, after them.
    pub(crate) fn has_late(&self) -> bool {
        self.late().is_some()
    }

    /// Whether the view is of an instant before the first commit, and all that it knows of then was said from a version on.
    pub(super) fn is_all_said_since(&self, version: Version) -> bool {
        let stated = self.moment.as_ref().map(|moment| &moment.stated);
        let first = stated.and_then(|stated| stated.late_between(self.rows, self.version).first());
        self.rows == Version(0) && version <= *first.unwrap_or(&self.version)
    }

    fn late(&self) -> Option<(&Moment, &Late)> {
        let moment = self.moment.as_ref()?;
        Some((moment, moment.late.as_ref()?))
    }

    /// Visits the late nodes from `first` on that hold, ascending, until `visit` returns false.
    pub(super) fn late_nodes(
        &self,
        first: NodeId,
        mut visit: impl FnMut(NodeId, &ElementState) -> bool,
    ) -> Result<()> {
        let Some((_, late)) = self.late() else {
            return Ok(());
        };
        let mut nodes = late.elements.all[Space::Nodes as usize].iter();
        nodes.advance_to(first.0);
        for id in nodes {
            if let Some(state) = self.unwritten(NodeId(id).into())?
                && !visit(NodeId(id), &state)
            {
                break;
            }
        }
        Ok(())
    }

    /// Visits the late relationships from `first` on that hold, ascending, until `visit` returns false.
    pub(super) fn late_relationships(
        &self,
        first: RelationshipId,
        mut visit: impl FnMut(RelationshipId, &ElementState) -> bool,
    ) -> Result<()> {
        let Some((_, late)) = self.late() else {
            return Ok(());
        };
        let mut relationships = late.elements.all[Space::Relationships as usize].iter();
        relationships.advance_to(first.0);
        for id in relationships {
            if let Some(state) = self.unwritten(RelationshipId(id).into())?
                && !visit(RelationshipId(id), &state)
            {
                break;
            }
        }
        Ok(())
    }

    /// The state of a late element that the view's own transaction says nothing of.
    pub(super) fn unwritten(&self, element: ElementId) -> Result<Option<Arc<ElementState>>> {
        match self.is_written(element) {
            true => Ok(None),
            false => self.late_state(element),
        }
    }

    /// The rows of a set between bounds that late elements have, ascending, each once. `element_of` reads whose a row is;
    /// `has_row` tells whether a state of the element has it.
    pub(super) fn late_rows<T: Ord>(
        &self,
        set: &SetRange,
        (lower, upper): (&[u8], Option<&[u8]>),
        mut read: impl FnMut(&[u8]) -> Result<(ElementId, T)>,
        has_row: impl Fn(&T, &ElementState) -> bool,
    ) -> Result<Vec<T>> {
        let Some((_, late)) = self.late() else {
            return Ok(Vec::new());
        };
        let mut found = Vec::new();
        let stored = late.newer.replica.stored(late.newer.rows);
        stored.set_since(self.rows, set, lower, upper, &mut |rest| {
            let (element, row) = read(rest)?;
            if late.elements.contains(element) {
                found.push((row, element));
            }
            Ok(())
        })?;
        found.sort_unstable();
        found.dedup();
        let mut rows = Vec::with_capacity(found.len());
        for (row, element) in found {
            if self
                .unwritten(element)?
                .is_some_and(|state| has_row(&row, &state))
            {
                rows.push(row);
            }
        }
        Ok(rows)
    }

    /// The view of the rows that tell of late elements, if there are any.
    pub(super) fn newer(&self) -> Option<&Self> {
        Some(&self.late()?.1.newer)
    }

    /// The ids of the late elements of a space from one on, ascending.
    pub(super) fn late_ids(&self, space: Space, first: u64) -> impl Iterator<Item = u64> {
        self.late().into_iter().flat_map(move |(_, late)| {
            let mut ids = late.elements.all[space as usize].iter();
            ids.advance_to(first);
            ids
        })
    }
}
