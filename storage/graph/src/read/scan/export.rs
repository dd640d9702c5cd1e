//! All elements of a view or a label, each whole and once, as exports and imports want them.
//!
//! Where the view shows them as they are stored, this is one pass over the rows, and no read images are built for it.

use std::ops::ControlFlow;

use crate::error::GraphError;
use crate::ids::{LabelId, NodeId, RelationshipId};
use crate::read::{GraphRead, NodeData, RelationshipData, ScanCursor, id_of};
use crate::store::encoding::record::RecordRef;
use crate::store::versioned_read::VisitElement;

/// Other views are scanned for so many ids at a time.
const IDS_TOGETHER: usize = 4_096;

impl GraphRead {
    /// Visits all nodes in the order of their ids.
    pub fn pass_nodes<E: From<GraphError>>(
        &self,
        visit: impl FnMut(NodeId, NodeData) -> Result<(), E>,
    ) -> Result<(), E> {
        self.pass_nodes_of(None, visit)
    }

    /// The same for those of a label, if one is given.
    pub fn pass_nodes_of<E: From<GraphError>>(
        &self,
        label: Option<LabelId>,
        mut visit: impl FnMut(NodeId, NodeData) -> Result<(), E>,
    ) -> Result<(), E> {
        if self.shows_rows() {
            let scan = |visit: &mut VisitElement<'_>| match label {
                Some(label) => self.stored().scan_label(label, visit),
                None => self.stored().scan_elements(NodeId(0).into(), visit),
            };
            return pass_records(scan, |id, record| visit(NodeId(id), NodeData::of(record)));
        }
        let (mut cursor, mut ids) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            match label {
                Some(label) => self.scan_label(label, &mut cursor, IDS_TOGETHER, &mut ids)?,
                None => self.scan_nodes(&mut cursor, IDS_TOGETHER, &mut ids)?,
            }
            for id in ids.drain(..) {
                self.node(id)?.map_or(Ok(()), |data| visit(id, data))?;
            }
        }
        Ok(())
    }

    /// Visits all relationships in the order of their ids.
    pub fn pass_relationships<E: From<GraphError>>(
        &self,
        mut visit: impl FnMut(RelationshipData) -> Result<(), E>,
    ) -> Result<(), E> {
        if self.shows_rows() {
            let first = RelationshipId(0).into();
            let scan = |visit: &mut VisitElement<'_>| self.stored().scan_elements(first, visit);
            return pass_records(scan, |id, record| {
                visit(RelationshipData::of(RelationshipId(id), record)?)
            });
        }
        let (mut cursor, mut rows) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            self.scan_relationships(&[], &mut cursor, IDS_TOGETHER, &mut rows)?;
            for (id, ..) in rows.drain(..) {
                self.relationship(id)?.map_or(Ok(()), &mut visit)?;
            }
        }
        Ok(())
    }

    /// Whether the view is of no transaction, and no times were stated.
    const fn shows_rows(&self) -> bool {
        self.own.is_none() && self.moment.is_none()
    }
}

/// Has a scan of rows visit with errors of another kind.
fn pass_records<E: From<GraphError>>(
    scan: impl FnOnce(&mut VisitElement<'_>) -> Result<(), GraphError>,
    mut visit: impl FnMut(u64, &RecordRef<'_>) -> Result<(), E>,
) -> Result<(), E> {
    let mut visited = Ok(());
    scan(&mut |element, record| {
        visited = visit(id_of(element), record);
        Ok(match visited {
            Ok(()) => ControlFlow::Continue(()),
            Err(_) => ControlFlow::Break(()),
        })
    })?;
    visited
}
