//! Canonical answers and the receipts that state them.
//!
//! A receipt lets somebody who was not there check what a query answered. While the rows of a
//! result leave, an [`Answer`] hashes them as the client gets them, one salted leaf each, into a
//! tree of which only the root remains. The public [`Statement`] says which state was read and what
//! that root is; the private [`Opening`] says who asked what. Each private field stands in the
//! statement as a salted commitment, so the statement can be published and the opening shown later.
//!
//! The statement is a leaf of the ledger. [`receipt`] puts it, signed, and the proof that the
//! ledger holds it into one COSE message that tools of others read. A [`RowProof`] shows one row
//! of an answer without the rest, a [`PropertyProof`] one property of a commit, and [`sd_jwt`] some
//! fields of an opening. A [`promise`] is the statement, signed before the ledger holds it.
//!
//! Every byte that is hashed or signed is deterministic CBOR, written by [`cbor::Writer`]. This
//! crate knows no engine, no store, no clock and no keys: values are written into it, and signing
//! is a function that the caller gives. Receipts are checked by `retrograph-verify`.

mod answer;
pub mod cbor;
mod cose;
mod element;
mod opening;
mod proof;
mod property;
mod salt;
mod sd_jwt;
mod statement;

pub use answer::{Answer, AnswerRoot, RowOrder};
pub use cose::{
    COMMIT_CONTENT_TYPE, CONTENT_TYPE, Commit, DEADLINE, INCLUSION_PROOFS, Inclusion,
    PROMISE_CONTENT_TYPE, PROOFS, RECEIPTS, RFC9162_SHA256, SigningKey, TREE, TREE_SIZE,
    commit_receipt, commit_subject, promise, receipt,
};
pub use element::Temporal;
pub use opening::Opening;
pub use proof::{AnswerTree, RowLeaf, RowProof};
pub use property::{EffectProof, PropertyProof};
pub use salt::{Salt, Secret, commitment};
pub use sd_jwt::{Claim, sd_jwt};
pub use statement::{Commitments, Field, NoReceiptId, Place, Plan, ReceiptId, Statement};
