//! All elements of a view, each whole and once, as an export wants them.
//!
//! Where the view shows them as they are stored, this is one pass over the rows, and no read images are built for it.

use std::ops::ControlFlow;

use super::{GraphRead, NodeData, RelationshipData, ScanCursor, id_of};
use crate::encoding::record::RecordRef;
use crate::error::GraphError;
use crate::ids::{ElementId, NodeId, RelationshipId};

/// Other views are scanned for so many ids at a time.
const IDS_TOGETHER: usize = 4_096;

impl GraphRead {
    /// Visits all nodes in the order of their ids.
    pub fn pass_nodes<E: From<GraphError>>(
        &self,
        mut visit: impl FnMut(NodeId, NodeData) -> Result<(), E>,
    ) -> Result<(), E> {
        if self.shows_rows() {
            return self.pass_records(NodeId(0).into(), |id, record| {
                visit(NodeId(id), NodeData::of(record))
            });
        }
        let (mut cursor, mut ids) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            self.scan_nodes(&mut cursor, IDS_TOGETHER, &mut ids)?;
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
            return self.pass_records(RelationshipId(0).into(), |id, record| {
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

    fn pass_records<E: From<GraphError>>(
        &self,
        first: ElementId,
        mut visit: impl FnMut(u64, &RecordRef<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut visited = Ok(());
        self.stored().scan_elements(first, &mut |element, record| {
            visited = visit(id_of(element), record);
            Ok(match visited {
                Ok(()) => ControlFlow::Continue(()),
                Err(_) => ControlFlow::Break(()),
            })
        })?;
        visited
    }
}
