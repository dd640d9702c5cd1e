//! Why something proves nothing.

use std::fmt;

use retrograph_ledger::ProofError;
use retrograph_receipt::cbor::Malformed;
use retrograph_receipt::{Field, ReceiptId};

/// A part of what is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// The message around the statement.
    Receipt,
    /// The statement itself.
    Statement,
    /// The ledger's word that it holds the statement.
    Inclusion,
    /// The private part.
    Opening,
    /// The proof of a row.
    Row,
    /// The proof that the ledger grew from one tree head to another.
    Consistency,
    /// The word that a statement will be in the ledger.
    Promise,
    /// The proof of a property.
    Property,
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Receipt => "receipt",
            Self::Statement => "statement",
            Self::Inclusion => "proof of inclusion",
            Self::Opening => "opening",
            Self::Row => "proof of a row",
            Self::Consistency => "proof of consistency",
            Self::Promise => "promise",
            Self::Property => "proof of a property",
        })
    }
}

/// The reason for which something is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// It is longer than anything that is read.
    #[error("the {part} has {bytes} bytes; at most {bytes_max} are read")]
    TooLong {
        /// What is too long.
        part: Part,
        /// Its length.
        bytes: usize,
        /// The limit.
        bytes_max: usize,
    },
    /// It does not have its form: bytes were changed, cut off or added, or an encoding is not the
    /// canonical one.
    #[error("the {part} is malformed: {source}")]
    Malformed {
        /// What is malformed.
        part: Part,
        /// What is wrong, and where.
        source: Malformed,
    },
    /// A header is marked as one that must be understood, and is not.
    #[error("the {part} has the critical header {label}, which is not known")]
    CriticalHeader {
        /// Where the header is.
        part: Part,
        /// The label of the header.
        label: String,
    },
    /// It is signed with another algorithm than Ed25519.
    #[error("the {part} is signed with algorithm {algorithm}; only EdDSA, -8, is known")]
    Algorithm {
        /// What is signed.
        part: Part,
        /// The algorithm's number.
        algorithm: i64,
    },
    /// Bytes given as a public key are none, or one that fits signatures of anybody.
    #[error("these 32 bytes are no public key of Ed25519 that can be trusted")]
    PublicKey,
    /// It names a key that was not given.
    #[error("the {part} is signed with the key {key}, which was not given")]
    UnknownKey {
        /// What is signed.
        part: Part,
        /// The id of the key.
        key: String,
    },
    /// The signature does not fit: what is signed was changed, or another key signed it.
    #[error("the signature of the {part} does not fit its bytes and the key given")]
    Signature {
        /// What is signed.
        part: Part,
    },
    /// The message is about something else than a statement.
    #[error("this is no receipt: its content has the type {0:?}")]
    ContentType(String),
    /// The proof of inclusion is about another kind of tree than that of RFC 9162.
    #[error("the proof of inclusion is of a tree of another kind than RFC 9162")]
    OtherTree,
    /// The message names another receipt than the statement in it.
    #[error("the {part} is about receipt {found}, the statement about {expected}")]
    OtherReceipt {
        /// What names another receipt.
        part: Part,
        /// The receipt of the statement.
        expected: ReceiptId,
        /// What it names.
        found: String,
    },
    /// The proof of inclusion comes from another ledger than the statement names.
    #[error("the proof of inclusion is of ledger {found:?}, the statement of {expected:?}")]
    OtherLedger {
        /// The ledger that the statement names.
        expected: String,
        /// The ledger that the proof names.
        found: String,
    },
    /// The proof of inclusion is for a tree of another size than the ledger signed.
    #[error("the proof of inclusion is for {shown} leaves, the ledger signed {signed:?}")]
    TreeSize {
        /// The size that the ledger signed, if any.
        signed: Option<u64>,
        /// The size that the proof is for.
        shown: u64,
    },
    /// The hashes of a proof cannot lead from the leaf to the root.
    #[error("the {part} proves nothing: {source}")]
    Proof {
        /// What proves nothing.
        part: Part,
        /// Why.
        source: ProofError,
    },
    /// The tree head given is older than the receipt.
    #[error("the tree head given has {head} leaves, the receipt is of {receipt}: get a newer one")]
    StaleHead {
        /// The size of the tree head given.
        head: u64,
        /// The size of the ledger when the receipt was made.
        receipt: u64,
    },
    /// The ledger of the receipt is not the one of the tree head: there are two histories.
    #[error("the ledger was forked: that of the receipt is no part of the tree head given")]
    ForkedHead,
    /// The receipt of a commit has something else in it, or names another commit or ledger.
    #[error("the receipt is not of the commit that it names")]
    NoCommit,
    /// A promise does not say by when.
    #[error("the promise has no deadline")]
    NoDeadline,
    /// The ledger holds something else than was promised.
    #[error("the receipt has the id that was promised, and states something else")]
    OtherStatement,
    /// The commit did not write what is shown.
    #[error("the proof of a property proves nothing: {0}")]
    NotWritten(&'static str),
    /// The opening or proof shows another value than the one that the statement commits to.
    #[error("the {field} shown is not the one of the statement")]
    OtherValue {
        /// The field.
        field: Field,
    },
}
