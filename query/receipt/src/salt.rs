//! What hides a value that stands in public as a hash.
//!
//! A [`commitment`] to bytes is `SHA-256(0x00 ‖ salt ‖ SHA-256(bytes))`: nobody can guess the bytes
//! without the salt, and nobody who has shown them can show others. All salts of a receipt follow
//! from one secret, so that whoever has the secret can check everything, and whoever is given one
//! salt can check one thing:
//!
//! | salt of | first 16 bytes of HMAC-SHA-256(secret, …) |
//! | --- | --- |
//! | a private field | `0x00 ‖ number of the field` |
//! | the names of the columns | `0x01` |
//! | row *n* of an answer in order, from 1 | `0x02 ‖ n` |
//! | a row of an answer without order | `0x03 ‖ SHA-256(row) ‖ number of equal rows before it` |
//!
//! Numbers of rows have 8 bytes, big-endian. With the prefix `0x00` a commitment is also the hash
//! of a leaf (RFC 9162) whose data are the salt and the inner hash.

use std::fmt;

pub(crate) use retrograph_ledger::sha256;
use retrograph_ledger::{Hash, leaf_hash};
use ring::hmac;

use crate::answer::RowOrder;
use crate::statement::Field;

/// What makes a commitment unguessable.
pub type Salt = [u8; 16];

/// The secret of one receipt: random, used once, and shown only to those who may see everything.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(pub [u8; 32]);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// The commitment to `bytes` under this salt.
#[must_use]
pub fn commitment(salt: &Salt, bytes: &[u8]) -> Hash {
    commitment_to_hash(salt, &sha256(bytes))
}

/// The commitment to the bytes that have this hash.
pub(crate) fn commitment_to_hash(salt: &Salt, hash: &Hash) -> Hash {
    let mut data = [0; 48];
    data[..16].copy_from_slice(salt);
    data[16..].copy_from_slice(hash.as_bytes());
    leaf_hash(&data)
}

/// Derives the salts of one receipt.
#[derive(Clone)]
pub(crate) struct Salts(hmac::Key);

impl Salts {
    pub(crate) fn new(secret: &Secret) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA256, &secret.0))
    }

    pub(crate) fn field(&self, field: Field) -> Salt {
        self.derive(&[0, field.number()])
    }

    pub(crate) fn columns(&self) -> Salt {
        self.derive(&[1])
    }

    /// The salt of a row: in order, `number` is its place from 1 on; without, how many equal rows
    /// came before it.
    pub(crate) fn row(&self, order: RowOrder, row: &Hash, number: u64) -> Salt {
        let mut message = [0; 41];
        match order {
            RowOrder::Total => {
                message[0] = 2;
                message[1..9].copy_from_slice(&number.to_be_bytes());
                self.derive(&message[..9])
            }
            RowOrder::None => {
                message[0] = 3;
                message[1..33].copy_from_slice(row.as_bytes());
                message[33..].copy_from_slice(&number.to_be_bytes());
                self.derive(&message)
            }
        }
    }

    fn derive(&self, message: &[u8]) -> Salt {
        let code = hmac::sign(&self.0, message);
        let mut salt = Salt::default();
        salt.copy_from_slice(&code.as_ref()[..16]);
        salt
    }
}
