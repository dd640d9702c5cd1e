//! The root over the rows of an answer, while they leave.
//!
//! The tree is that of RFC 9162. Its first leaf commits to the names of the columns, so that even
//! the root of an empty answer tells nothing; each row is one leaf more, salted, so that a proof for
//! one row tells nothing of its neighbours. Two rows that are equal have different leaves.
//!
//! If `ORDER BY` leaves no choice, the leaves are in the order of the rows, and hashing takes the
//! memory of one row. Else another run may bring the same rows in another order, and has to come to
//! the same root. So the salt of a row then depends on the row itself and on how many equal ones
//! there were, and the leaves are put in their own order at the end. Until then 32 bytes a row are
//! kept: its hash, whose place its leaf takes.

use retrograph_ledger::{Builder, Hash};

use crate::cbor::Writer;
use crate::proof::AnswerTree;
use crate::salt::{Salts, Secret, commitment_to_hash, sha256};

/// Whether a query settles the order of its rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowOrder {
    /// Every run over the same state brings the rows in this order.
    Total,
    /// The rows may come in another order; it has no meaning.
    None,
}

/// What a statement says of an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AnswerRoot {
    /// The root over the columns and the rows.
    pub root: Hash,
    /// The number of rows.
    pub rows: u64,
}

/// Hashes an answer row by row.
///
/// ```
/// use retrograph_receipt::{Answer, RowOrder, Secret};
///
/// let mut answer = Answer::new(&Secret([7; 32]), RowOrder::None, ["ship", "port"]);
/// for (ship, port) in [("Ida", "Rotterdam"), ("Nora", "Antwerp")] {
///     let row = answer.row();
///     row.text(ship);
///     row.text(port);
///     answer.end_row();
/// }
/// assert_eq!(answer.finish().rows, 2);
/// ```
pub struct Answer {
    salts: Salts,
    order: RowOrder,
    columns: Vec<u8>,
    writer: Writer,
    rows: u64,
    /// The leaves that have their place: those of an answer in order.
    tree: Builder,
    /// Without order the hashes of the rows; else the leaves, where they are kept for proofs.
    held: Vec<Hash>,
    keeps_leaves: bool,
}

impl Answer {
    /// An answer with these columns and no rows yet.
    pub fn new(
        secret: &Secret,
        order: RowOrder,
        columns: impl IntoIterator<Item: AsRef<str>>,
    ) -> Self {
        let salts = Salts::new(secret);
        let mut writer = Writer::with_capacity(256);
        writer.begin_list();
        for column in columns {
            writer.text(column.as_ref());
        }
        writer.end();
        let mut tree = Builder::new();
        tree.push_hash(commitment_to_hash(
            &salts.columns(),
            &sha256(writer.as_bytes()),
        ));
        Self {
            salts,
            order,
            columns: writer.as_bytes().to_vec(),
            writer,
            rows: 0,
            tree,
            held: Vec::new(),
            keeps_leaves: false,
        }
    }

    /// Keeps 32 bytes a row in any case, so that [`into_tree`](Self::into_tree) can prove rows.
    #[must_use]
    pub const fn keeping_leaves(mut self) -> Self {
        self.keeps_leaves = true;
        self
    }

    /// Begins a row: its values are written one after the other. A row that was begun and not ended
    /// is forgotten.
    pub fn row(&mut self) -> &mut Writer {
        self.writer.clear();
        self.writer.begin_list();
        &mut self.writer
    }

    /// Ends the row, and returns its bytes.
    pub fn end_row(&mut self) -> &[u8] {
        self.writer.end_all();
        self.add(sha256(self.writer.as_bytes()));
        self.writer.as_bytes()
    }

    /// Takes a row that was written before: the list of its values.
    pub fn push_row(&mut self, row: &[u8]) {
        self.add(sha256(row));
    }

    fn add(&mut self, hash: Hash) {
        self.rows += 1;
        match self.order {
            RowOrder::None => self.held.push(hash),
            RowOrder::Total => {
                let salt = self.salts.row(self.order, &hash, self.rows);
                let leaf = commitment_to_hash(&salt, &hash);
                self.tree.push_hash(leaf);
                if self.keeps_leaves {
                    self.held.push(leaf);
                }
            }
        }
    }

    /// The memory held for the rows so far, in bytes.
    #[must_use]
    pub fn held_bytes(&self) -> usize {
        self.held.capacity() * size_of::<Hash>() + self.writer.held_bytes()
    }

    /// The root over the rows that were ended.
    #[must_use]
    pub fn finish(mut self) -> AnswerRoot {
        self.place();
        AnswerRoot {
            root: self.tree.root(),
            rows: self.rows,
        }
    }

    /// The whole tree, from which single rows can be proven; none if the rows have an order and
    /// [`keeping_leaves`](Self::keeping_leaves) was not said before the first.
    #[must_use]
    pub fn into_tree(mut self) -> Option<AnswerTree> {
        self.place();
        if self.held.len() as u64 != self.rows {
            return None;
        }
        Some(AnswerTree::new(
            self.salts,
            self.order,
            self.columns,
            self.held,
        ))
    }

    /// Gives the rows without order their leaves, and the leaves their places.
    fn place(&mut self) {
        if self.order == RowOrder::Total {
            return;
        }
        sort(&mut self.held);
        let mut last = None;
        let mut equal_before = 0;
        for place in &mut self.held {
            let row = *place;
            equal_before = if last == Some(row) {
                equal_before + 1
            } else {
                0
            };
            last = Some(row);
            let salt = self.salts.row(self.order, &row, equal_before);
            *place = commitment_to_hash(&salt, &row);
        }
        sort(&mut self.held);
        for &leaf in &self.held {
            self.tree.push_hash(leaf);
        }
    }
}

/// Puts hashes in the order of their bytes. The first eight nearly always decide, and are compared as one number.
fn sort(hashes: &mut [Hash]) {
    let start = |hash: &Hash| hash.0.first_chunk().copied().map(u64::from_be_bytes);
    hashes.sort_unstable_by(|a, b| start(a).cmp(&start(b)).then_with(|| a.cmp(b)));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn root(order: RowOrder, rows: &[i64]) -> AnswerRoot {
        let mut answer = Answer::new(&Secret([1; 32]), order, ["n"]);
        for &value in rows {
            answer.row().int(value);
            answer.end_row();
        }
        answer.finish()
    }

    #[test]
    fn only_an_order_that_means_something_changes_the_root() {
        let rows = [3, 1, 2, 1, 1];
        let others = [1, 1, 3, 1, 2];
        assert_eq!(root(RowOrder::None, &rows), root(RowOrder::None, &others));
        assert_ne!(root(RowOrder::Total, &rows), root(RowOrder::Total, &others));
        assert_ne!(root(RowOrder::Total, &rows), root(RowOrder::None, &rows));
    }

    #[test]
    fn an_equal_row_more_or_less_changes_the_root() {
        for order in [RowOrder::None, RowOrder::Total] {
            let roots = [&[][..], &[1], &[1, 1], &[1, 1, 1]].map(|rows| root(order, rows).root);
            for (i, one) in roots.iter().enumerate() {
                assert!(!roots[..i].contains(one));
            }
        }
    }

    #[test]
    fn a_row_that_was_not_ended_does_not_count() {
        let mut answer = Answer::new(&Secret([1; 32]), RowOrder::Total, ["n"]);
        answer.row().begin_list();
        answer.row().int(5);
        answer.end_row();
        assert_eq!(answer.finish(), root(RowOrder::Total, &[5]));
    }
}
