//! A block of a table: rows whose keys leave out what they share with the one before.
//!
//! ```text
//! block := row… restart(4)… count of restarts(4)
//! row   := shared  length of the rest  length of the value  rest of the key  value
//! ```
//!
//! A restart is the offset of a row that shares nothing; a seek begins there.

use crate::store::encoding::varint::put_u64;

/// A block that is being filled.
pub(super) struct Block {
    bytes: Vec<u8>,
    restarts: Vec<u32>,
    rows_per_restart: usize,
    rows_to_restart: usize,
}

impl Block {
    pub const fn new(rows_per_restart: usize) -> Self {
        Self {
            bytes: Vec::new(),
            restarts: Vec::new(),
            rows_per_restart,
            rows_to_restart: 0,
        }
    }

    /// The block of a few rows, which ascend.
    pub fn of<'k>(rows: impl IntoIterator<Item = (&'k str, Vec<u8>)>) -> Vec<u8> {
        let mut block = Self::new(1);
        for (key, value) in rows {
            block.push(0, key.as_bytes(), [], &value);
        }
        block.finish(<[u8]>::to_vec)
    }

    /// The bytes of its rows.
    pub const fn size(&self) -> usize {
        self.bytes.len()
    }

    /// Appends a row whose key begins with `shared` bytes of the one before, and is followed by a suffix.
    #[inline]
    pub fn push<const N: usize>(
        &mut self,
        mut shared: usize,
        key: &[u8],
        suffix: [u8; N],
        value: &[u8],
    ) {
        if self.rows_to_restart == 0 {
            self.restarts.push(self.bytes.len() as u32);
            (shared, self.rows_to_restart) = (0, self.rows_per_restart);
        }
        self.rows_to_restart -= 1;
        let rest = &key[shared..];
        let lengths = [shared, rest.len() + N, value.len()];
        if lengths.iter().all(|length| *length < 0x80) {
            self.bytes.extend(lengths.map(|length| length as u8));
        } else {
            for length in lengths {
                put_u64(length as u64, &mut self.bytes);
            }
        }
        self.bytes.extend_from_slice(rest);
        self.bytes.extend_from_slice(&suffix);
        self.bytes.extend_from_slice(value);
    }

    /// Hands over the whole block, which must have a row, and begins the next.
    pub fn finish<T>(&mut self, take: impl FnOnce(&[u8]) -> T) -> T {
        self.restarts.push(self.restarts.len() as u32);
        for number in self.restarts.drain(..) {
            self.bytes.extend_from_slice(&number.to_le_bytes());
        }
        let taken = take(&self.bytes);
        self.bytes.clear();
        self.rows_to_restart = 0;
        taken
    }
}

/// How many bytes two keys begin with alike.
#[inline]
pub(super) fn shared_length(one: &[u8], other: &[u8]) -> usize {
    let mut length = 0;
    for (one, other) in one.as_chunks().0.iter().zip(other.as_chunks().0) {
        match u64::from_le_bytes(*one) ^ u64::from_le_bytes(*other) {
            0 => length += 8,
            differing => return length + differing.trailing_zeros() as usize / 8,
        }
    }
    let rest = one[length..].iter().zip(&other[length..]);
    length + rest.take_while(|(one, other)| one == other).count()
}
