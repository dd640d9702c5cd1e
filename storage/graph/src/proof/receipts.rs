//! Statements about answers, in the log and the ledger of the graph that gave them.
//!
//! The graph does not know what they say. The public part of each is a leaf of the ledger, so that it can be proven to
//! have been made; both parts are a row by which it is found again.

use retrograph_ledger::Hash;

use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::log::entry::{ENTRY_BYTES_MAX, Entry, Stated};
use crate::store::encoding::varint::{Reader, put_u64};
use crate::store::rows::entry::{read_statement_key, statement_key};
use crate::store::rows::{put_bytes, read_bytes};

/// The most bytes that statements may have which are made together.
pub const STATED_BYTES_MAX: usize = ENTRY_BYTES_MAX / 2;

/// A statement with the proof that the ledger holds it.
#[derive(Clone, Debug)]
pub struct StatedLeaf {
    /// What the ledger holds.
    pub public: Vec<u8>,
    /// What is kept beside it.
    pub private: Vec<u8>,
    /// Which leaf it is.
    pub index: u64,
    /// The number of leaves of the tree that is spoken of.
    pub size: u64,
    /// The root of that tree.
    pub root: Hash,
    /// The hashes beside the way from the leaf to the root.
    pub path: Vec<Hash>,
}

impl Graph {
    /// Puts statements into the log; returns when they are applied.
    ///
    /// # Errors
    /// This member does not lead the graph, or the log cannot be written.
    pub fn state(&self, statements: Vec<Stated<'_>>) -> Result<(), CommitError> {
        let bytes = statements.iter();
        let bytes = bytes.map(|stated| stated.public.len() + stated.private.len());
        let bytes = bytes.sum();
        self.leader()?
            .put_alone(self, &Entry::Statements(statements), bytes)
    }

    /// The statement with an id, proven to be in the ledger as it is now; `None` if there is none.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn statement(&self, id: &[u8; 16]) -> Result<Option<StatedLeaf>, GraphError> {
        let Some(value) = self.replica().entry(&statement_key(id))? else {
            return Ok(None);
        };
        let (index, stated) = read_row(*id, &value)?;
        let (size, root) = self.ledger_root();
        let path = self.inclusion_proof(index, size)?;
        Ok(Some(StatedLeaf {
            public: stated.public.to_vec(),
            private: stated.private.to_vec(),
            index,
            size,
            root,
            path,
        }))
    }

    /// The hashes beside the way from a leaf to the root that the ledger had at a size.
    ///
    /// # Errors
    /// The ledger has no such leaf or size, or its tiles cannot be read.
    pub fn inclusion_proof(&self, leaf: u64, size: u64) -> Result<Vec<Hash>, GraphError> {
        let path = self.ledger().inclusion_proof(leaf, size);
        path.map_err(GraphError::of_ledger)
    }

    /// The id of the last statement from one id to another, both included.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn last_statement(
        &self,
        [first, last]: [[u8; 16]; 2],
    ) -> Result<Option<[u8; 16]>, GraphError> {
        let (replica, end) = (self.replica(), [&statement_key(&last)[..], &[0]].concat());
        let rows = replica.scan_entries(&statement_key(&first), &end, true)?;
        rows.status()?;
        Ok(rows
            .valid()
            .then(|| read_statement_key(rows.key()))
            .transpose()?)
    }

    /// Hands over the statements from the first to the last id, both included, until one is enough.
    ///
    /// # Errors
    /// The store cannot be read, or `each` fails.
    pub fn statements<E: From<GraphError>>(
        &self,
        [first, last]: [[u8; 16]; 2],
        mut each: impl FnMut(Stated<'_>) -> Result<bool, E>,
    ) -> Result<(), E> {
        let replica = self.replica();
        let mut end = statement_key(&last).to_vec();
        end.push(0);
        let rows = replica.scan_entries(&statement_key(&first), &end, false);
        let mut rows = rows.map_err(GraphError::from)?;
        while rows.valid() {
            let id = read_statement_key(rows.key()).map_err(GraphError::from)?;
            let (_, stated) = read_row(id, rows.value())?;
            if !each(stated)? {
                return Ok(());
            }
            rows.next();
        }
        Ok(rows.status().map_err(GraphError::from)?)
    }
}

/// The row of a statement.
pub(crate) fn statement_row(leaf: u64, public: &[u8], private: &[u8]) -> Vec<u8> {
    let mut row = Vec::with_capacity(public.len() + private.len() + 16);
    put_u64(leaf, &mut row);
    put_bytes(public, &mut row);
    row.extend_from_slice(private);
    row
}

/// The leaf and the parts of the row of a statement.
pub(crate) fn read_row(id: [u8; 16], value: &[u8]) -> Result<(u64, Stated<'_>), GraphError> {
    let mut reader = Reader::new(value);
    let index = reader.varint("leaf of a statement")?;
    let stated = Stated {
        id,
        public: read_bytes(&mut reader, "statement")?,
        private: reader.rest(),
    };
    Ok((index, stated))
}
