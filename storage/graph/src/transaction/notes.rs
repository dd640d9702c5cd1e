//! Where a view of a transaction notes what is read through it.

use std::sync::Arc;

use parking_lot::Mutex;

use super::TransactionState;
use super::footprint::Footprint;

/// See the module.
#[derive(Clone)]
pub(super) enum Notes {
    Nowhere,
    /// In the footprint of the transaction.
    Together,
    Apart(Arc<NotesApart>),
}

/// The footprint of one thread. It joins that of the transaction when the last view that has it is dropped.
pub(super) struct NotesApart {
    state: Arc<TransactionState>,
    pub(super) footprint: Mutex<Footprint>,
}

impl Notes {
    /// The same for another thread.
    pub(super) fn apart(&self, state: &Arc<TransactionState>) -> Self {
        match self {
            Self::Nowhere => Self::Nowhere,
            _ => Self::Apart(Arc::new(NotesApart {
                state: Arc::clone(state),
                footprint: Mutex::default(),
            })),
        }
    }
}

impl Drop for NotesApart {
    fn drop(&mut self) {
        self.state.footprint.lock().add(self.footprint.get_mut());
    }
}
