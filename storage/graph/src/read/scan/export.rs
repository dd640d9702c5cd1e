//! All elements of a view or a label, each whole and once, as exports and imports want them.
//!
//! Where the view shows them as they are stored, this is one pass over the rows, and no cached pages are built for it.

use std::ops::ControlFlow;

use crate::error::GraphError;
use crate::ids::{ElementId, LabelId, NodeId, RelationshipId};
use crate::read::{Life, NodeData, RawRead, RelationshipData, id_of};
use crate::store::encoding::record::{ElementState, RecordRef};
use crate::store::versioned_read::VisitElement;
use crate::valid_time::timeline::shown;

impl RawRead {
    /// Visits the nodes of a label, or all, in the order of their ids. The view has to [show its rows](Self::shows_rows).
    pub fn pass_stored_nodes<E: From<GraphError>>(
        &self,
        label: Option<LabelId>,
        mut visit: impl FnMut(NodeId, NodeData) -> Result<(), E>,
    ) -> Result<(), E> {
        let scan = |visit: &mut VisitElement<'_>| match label {
            Some(label) => self.stored().scan_label(label, visit),
            None => self.stored().scan_elements(NodeId(0).into(), visit),
        };
        pass_records(scan, |id, record| visit(NodeId(id), NodeData::of(record)))
    }

    /// The same for all relationships.
    pub fn pass_stored_relationships<E: From<GraphError>>(
        &self,
        mut visit: impl FnMut(RelationshipData) -> Result<(), E>,
    ) -> Result<(), E> {
        let first = RelationshipId(0).into();
        let scan = |visit: &mut VisitElement<'_>| self.stored().scan_elements(first, visit);
        pass_records(scan, |id, record| {
            visit(RelationshipData::of(RelationshipId(id), record)?)
        })
    }

    /// Visits the stored versions of the elements of the kind of `first` from it on.
    pub fn pass_stored_lives<E: From<GraphError>>(
        &self,
        first: ElementId,
        mut visit: impl FnMut(ElementId, Life<ElementState>) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut visited = Ok(());
        self.replica
            .stored(self.version)
            .scan_lives(first, &mut |element, record, to| {
                let mut state = record.state()?;
                let named = shown(state.properties()).len();
                state.properties_mut().truncate(named);
                visited = visit(
                    element,
                    Life {
                        from: record.from(),
                        to,
                        state,
                    },
                );
                Ok(match visited {
                    Ok(()) => ControlFlow::Continue(()),
                    Err(_) => ControlFlow::Break(()),
                })
            })?;
        visited
    }

    /// Whether the view is of no transaction, and no times were stated.
    pub const fn shows_rows(&self) -> bool {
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
