//! Showing one row of an answer without the rest.
//!
//! A [`RowProof`] carries the row and the names of the columns, the salt of each and its way to the
//! root that the statement names. It also opens the commitment to the number of rows: with that the
//! size of the tree is settled, and so is the place of the row. Who gets a proof learns these, and
//! nothing of other rows.

use std::convert::Infallible;

use retrograph_ledger::{Hash, Ledger, LedgerError, MemoryTiles, TreeReader};

use crate::answer::{AnswerRoot, RowOrder};
use crate::cbor::{Malformed, Reader, Reason, Writer};
use crate::salt::{Salt, Salts, commitment, commitment_to_hash, sha256};
use crate::statement::Field;

/// The number of this format.
const FORMAT: u64 = 1;
/// No tree is higher than this, so no way to its root is longer.
const PATH_LENGTH_MAX: u64 = 64;

/// The leaves of an answer, from which its rows can be proven.
pub struct AnswerTree {
    salts: Salts,
    order: RowOrder,
    columns: Vec<u8>,
    /// The leaves of the rows, in the order of the tree.
    leaves: Vec<Hash>,
    tiles: MemoryTiles,
    root: Hash,
}

impl AnswerTree {
    pub(crate) fn new(salts: Salts, order: RowOrder, columns: Vec<u8>, leaves: Vec<Hash>) -> Self {
        let first = commitment_to_hash(&salts.columns(), &sha256(&columns));
        let mut ledger = Ledger::new();
        let mut tiles = MemoryTiles::new();
        for &leaf in [first].iter().chain(&leaves) {
            tiles.put(&ledger.append(leaf));
        }
        Self {
            salts,
            order,
            columns,
            leaves,
            tiles,
            root: ledger.root(),
        }
    }

    /// What [`Answer::finish`](crate::Answer::finish) returns.
    #[must_use]
    pub fn root(&self) -> AnswerRoot {
        AnswerRoot {
            root: self.root,
            rows: self.leaves.len() as u64,
        }
    }

    /// Proves that the answer has this row, given by its bytes as
    /// [`Answer::end_row`](crate::Answer::end_row) returned them.
    ///
    /// If the rows have an order, `number` is the place of the row, from 1 on. If they have none, it
    /// says which of several equal rows is meant, from 0 on. None if there is no such row.
    #[must_use]
    pub fn prove(&self, row: &[u8], number: u64) -> Option<RowProof> {
        let hash = sha256(row);
        let salt = self.salts.row(self.order, &hash, number);
        let leaf = commitment_to_hash(&salt, &hash);
        let place = match self.order {
            RowOrder::Total => {
                let place = usize::try_from(number).ok()?.checked_sub(1)?;
                (self.leaves.get(place) == Some(&leaf)).then_some(place)?
            }
            RowOrder::None => self.leaves.binary_search(&leaf).ok()?,
        };
        let index = place as u64 + 1;
        Some(RowProof {
            rows: self.leaves.len() as u64,
            rows_salt: self.salts.field(Field::Rows),
            columns: RowLeaf {
                salt: self.salts.columns(),
                bytes: self.columns.clone(),
                path: self.path(0).ok()?,
            },
            index,
            row: RowLeaf {
                salt,
                bytes: row.to_vec(),
                path: self.path(index).ok()?,
            },
        })
    }

    fn path(&self, index: u64) -> Result<Vec<Hash>, LedgerError<Infallible>> {
        let size = self.leaves.len() as u64 + 1;
        TreeReader::new(&self.tiles).inclusion_proof(index, size)
    }
}

/// One row of an answer, and the proof that the answer has it.
///
/// Encoded as a CBOR map: 0 the format, 1; 1 the number of rows; 2 its salt; 3 the columns; 4 the
/// place of the row; 5 the row. Columns and row are lists: salt, value, and the hashes on the way to
/// the root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowProof {
    /// The number of rows that the answer has.
    pub rows: u64,
    /// The salt under which the statement commits to that number.
    pub rows_salt: Salt,
    /// The names of the columns, a list of strings; the first leaf of the tree.
    pub columns: RowLeaf,
    /// Which leaf the row is: its place in the answer, from 1 on, if the rows have an order.
    pub index: u64,
    /// The row, a list of values.
    pub row: RowLeaf,
}

/// A leaf of an answer's tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowLeaf {
    /// The salt of the leaf.
    pub salt: Salt,
    /// The list that the leaf commits to, as canonical CBOR.
    pub bytes: Vec<u8>,
    /// The hashes beside the way to the root.
    pub path: Vec<Hash>,
}

impl RowProof {
    /// The bytes of the proof.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut writer = Writer::new();
        writer.begin_map();
        writer.field(0).unsigned(FORMAT);
        writer.field(1).unsigned(self.rows);
        writer.field(2).bytes(&self.rows_salt);
        self.columns.write(writer.field(3));
        writer.field(4).unsigned(self.index);
        self.row.write(writer.field(5));
        writer.end();
        writer.into_bytes()
    }

    /// Reads a proof. That its form is right says nothing of whether it proves anything.
    pub fn decode(bytes: &[u8]) -> Result<Self, Malformed> {
        let reader = &mut Reader::new(bytes);
        let mut fields = reader.fields()?;
        fields.format(FORMAT, reader)?;
        let proof = Self {
            rows: fields.value(1, reader, Reader::unsigned)?,
            rows_salt: fields.value(2, reader, Reader::array)?,
            columns: fields.value(3, reader, RowLeaf::read)?,
            index: fields.value(4, reader, place)?,
            row: fields.value(5, reader, RowLeaf::read)?,
        };
        fields.finish(reader)?;
        reader.finish()?;
        Ok(proof)
    }
}

impl RowLeaf {
    /// The hash of the leaf.
    #[must_use]
    pub fn hash(&self) -> Hash {
        commitment(&self.salt, &self.bytes)
    }

    fn write(&self, writer: &mut Writer) {
        writer.begin_list();
        writer.bytes(&self.salt);
        writer.item_bytes(&self.bytes);
        writer.path(&self.path);
        writer.end();
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        reader.list_of(3)?;
        Ok(Self {
            salt: reader.array()?,
            bytes: reader.list_bytes()?.to_vec(),
            path: reader.path()?,
        })
    }
}

/// Reads the place of a row; at 0 are the columns.
fn place(reader: &mut Reader<'_>) -> Result<u64, Malformed> {
    let before = reader.clone();
    match reader.unsigned()? {
        0 => Err(before.wrong(Reason::Expected("the place of a row, from 1 on"))),
        place => Ok(place),
    }
}

impl Writer {
    /// Writes the hashes on the way from a leaf to the root of its tree.
    pub(crate) fn path(&mut self, path: &[Hash]) {
        self.begin_list();
        for hash in path {
            self.bytes(hash.as_bytes());
        }
        self.end();
    }
}

impl Reader<'_> {
    /// Reads the hashes on the way from a leaf to the root of its tree.
    pub fn path(&mut self) -> Result<Vec<Hash>, Malformed> {
        let before = self.clone();
        let length = self.list()?;
        if length > PATH_LENGTH_MAX {
            return Err(before.wrong(Reason::Expected("a list of at most 64 hashes")));
        }
        (0..length).map(|_| self.array().map(Hash)).collect()
    }
}
