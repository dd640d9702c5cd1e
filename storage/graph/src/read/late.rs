//! Late elements: those of which a commit after the rows of a view says something earlier. They are read from the *newer* view, that
//! of all that is known.

use std::sync::Arc;

use roaring::RoaringTreemap;

use super::valid::Moment;
use super::{GraphRead, RelationshipRow, Result, ends_of, id_of, place};
use crate::blocks::{BLOCK_IDS, Space};
use crate::column::Column;
use crate::encoding::record::{ElementState, RecordRef};
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, SystemTime, TypeId, Version};
use crate::replica::Replica;
use crate::rows::Key;
use crate::rows::closed::SetRange;
use crate::timeline::columns::KNOWN_KEYS;
use crate::timeline::record_state_at;

/// A scan judges so many at a time.
const JUDGED_TOGETHER: usize = 256;

/// Elements of which something was said after the rows of a view.
#[derive(Clone)]
pub(super) struct Late {
    elements: Arc<LateElements>,
    /// The rows that say it.
    newer: Arc<GraphRead>,
    /// The time of the first of these commits.
    since: SystemTime,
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
    /// Those of one commit or more, as far as a view knows.
    pub fn new(known: &GraphRead, versions: &[Version]) -> Result<Self> {
        let replica = &known.replica;
        Ok(Self {
            since: replica.version_time(versions[0])?,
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
        let lives = self
            .replica
            .lives(element, self.rows..=late.newer.rows, said_by)?;
        Ok(lives
            .into_iter()
            .rev()
            .find_map(|life| life.state)
            .flatten())
    }

    /// Whether something was said of the view's instant, or others before its rows' end, after them.
    pub(crate) fn has_late(&self) -> bool {
        self.late().is_some()
    }

    /// Whether the view shows no others: it has no rows, and no writes of its own.
    pub(super) fn are_all_late(&self) -> bool {
        self.rows == Version(0) && self.written().is_none()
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

    /// What columns tell of each of some late elements: that it is as the newer view has it, that it does not hold, or nothing.
    fn as_newer<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
    ) -> Result<Vec<Option<bool>>> {
        let Some((moment, late)) = self.late().filter(|_| self.written_in(space).is_none()) else {
            return Ok(vec![None; ids.len()]);
        };
        let bounds = late.newer.stored_bounds(space, ids, KNOWN_KEYS)?;
        let told = ids.iter().zip(bounds).map(|(id, (first, last))| {
            if (first?..=last.unwrap_or(i64::MAX)).contains(&moment.instant.0) {
                return Some(true);
            }
            // It is silent. So is all else if it is the only late version, and the view has no rows.
            let is_only = first? < late.since.0
                && !late.elements.repeated[space as usize].contains(id_of(*id));
            (is_only && self.rows == Version(0)).then_some(false)
        });
        Ok(told.collect())
    }

    /// Whether each of some late nodes holds, with the label if one is given. One that the transaction speaks of does not count.
    pub(super) fn late_nodes_hold(
        &self,
        ids: &[NodeId],
        label: Option<LabelId>,
    ) -> Result<Vec<bool>> {
        let told = self.as_newer(Space::Nodes, ids)?;
        let mut hold = Vec::from_iter(told.iter().map(|told| *told == Some(true)));
        if let Some((newer, label)) = self.newer().zip(label) {
            newer.have_label(ids, label, &mut hold)?;
        }
        for at in (0..ids.len()).filter(|at| told[*at].is_none()) {
            let state = self.unwritten(ids[at].into())?;
            hold[at] = state
                .is_some_and(|state| label.is_none_or(|label| state.labels().contains(&label)));
        }
        Ok(hold)
    }

    /// The same of relationships.
    pub(super) fn late_relationships_hold(&self, ids: &[RelationshipId]) -> Result<Vec<bool>> {
        let told = ids.iter().zip(self.as_newer(Space::Relationships, ids)?);
        told.map(|(id, told)| told.map_or_else(|| Ok(self.unwritten((*id).into())?.is_some()), Ok))
            .collect()
    }

    /// Replaces a column by a property of some elements, if all are late. Returns whether they are.
    pub(super) fn late_properties<T: Copy + Into<ElementId>>(
        &self,
        space: Space,
        ids: &[T],
        key: KeyId,
        out: &mut Column,
    ) -> Result<bool> {
        let Some(newer) = self
            .newer()
            .filter(|_| ids.iter().all(|id| self.is_late((*id).into())))
        else {
            return Ok(false);
        };
        newer.stored_properties(space, ids, key, out)?;
        for (at, told) in self.as_newer(space, ids)?.into_iter().enumerate() {
            if told != Some(true) {
                out.set(at, self.property(ids[at].into(), key)?);
            }
        }
        Ok(true)
    }

    /// Visits the late nodes from `first` on that hold, with the label if one is given, ascending, until `visit` returns false.
    pub(super) fn late_nodes(
        &self,
        first: NodeId,
        label: Option<LabelId>,
        mut visit: impl FnMut(NodeId) -> bool,
    ) -> Result<()> {
        let mut all = self.late_ids(Space::Nodes, first.0).map(NodeId).peekable();
        while all.peek().is_some() {
            let ids = Vec::from_iter(all.by_ref().take(JUDGED_TOGETHER));
            if !ids
                .iter()
                .zip(self.late_nodes_hold(&ids, label)?)
                .all(|(id, holds)| !holds || visit(*id))
            {
                break;
            }
        }
        Ok(())
    }

    /// The same of relationships of some types, of all if none is given.
    pub(super) fn late_relationships(
        &self,
        RelationshipId(mut next): RelationshipId,
        types: &[TypeId],
        mut visit: impl FnMut(RelationshipRow) -> bool,
    ) -> Result<()> {
        let Some(newer) = self.newer() else {
            return Ok(());
        };
        let block_from = |id| {
            self.replica
                .blocks
                .read()
                .relationships_from(id / BLOCK_IDS, types)
        };
        while let Some(block) = block_from(next) {
            let ids = self.late_ids(Space::Relationships, next.max(block * BLOCK_IDS));
            let ids = Vec::from_iter(ids.take(JUDGED_TOGETHER).map(RelationshipId));
            let Some(last) = ids.last() else { break };
            next = last.0 + 1;
            for (id, told) in ids.iter().zip(self.as_newer(Space::Relationships, &ids)?) {
                let ends = match told {
                    Some(true) => newer.ends(*id)?,
                    Some(false) => None,
                    None => self
                        .unwritten((*id).into())?
                        .and_then(|state| ends_of(&state)),
                };
                if let Some((type_id, start, end)) = ends
                    && (types.is_empty() || types.contains(&type_id))
                    && !visit((*id, type_id, start, end))
                {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// The state of a late element that the view's own transaction says nothing of.
    fn unwritten(&self, element: ElementId) -> Result<Option<Arc<ElementState>>> {
        match self.is_written(element) {
            true => Ok(None),
            false => self.late_state(element),
        }
    }

    /// What `read` makes of the rows of a set between bounds whose elements are late and hold, ascending, each once. It also reads whose a row is.
    pub(super) fn late_rows<T: Ord>(
        &self,
        set: &SetRange,
        bounds: (&[u8], Option<&[u8]>),
        read: impl FnMut(&[u8]) -> Result<(ElementId, T)>,
    ) -> Result<Vec<T>> {
        Ok(self
            .some_late_rows(set, bounds, usize::MAX, read, |_, _| true)?
            .0)
    }

    /// The same of [about so many](crate::stored::Stored::some_since) rows, and up to which one none is left out, if any is. `has_row` tells
    /// whether a state of the element has a row.
    pub(super) fn some_late_rows<T: Ord>(
        &self,
        set: &SetRange,
        bounds: (&[u8], Option<&[u8]>),
        most: usize,
        mut read: impl FnMut(&[u8]) -> Result<(ElementId, T)>,
        has_row: impl Fn(&T, &ElementState) -> bool,
    ) -> Result<(Vec<T>, Option<Key>)> {
        let Some((_, late)) = self.late() else {
            return Ok((Vec::new(), None));
        };
        let mut found = Vec::new();
        let stored = late.newer.replica.stored(late.newer.rows);
        let last = stored.some_since(self.rows, set, bounds, most, &mut |rest| {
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
        Ok((rows, last))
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
