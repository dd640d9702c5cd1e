//! Why a message or a set is refused.

use crate::{
    CHUNK_POINTS, METADATA_BYTES_MAX, SELECTOR_BYTES_MAX, SET_BYTES_MAX, SET_ELEMENTS_MAX,
};

/// A refusal. It never contains a selector or anything derived from one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PsiError {
    /// A selector is too long.
    #[error("a selector has more than {SELECTOR_BYTES_MAX} bytes")]
    LongSelector,
    /// A set has too many elements.
    #[error("a set has more than {SET_ELEMENTS_MAX} elements")]
    ManyElements,
    /// An element has too much metadata.
    #[error("the metadata of an element has more than {METADATA_BYTES_MAX} bytes")]
    LongMetadata,
    /// The evaluated set is too large to be sent.
    #[error("the set with its metadata has more than {SET_BYTES_MAX} bytes")]
    LargeSet,
    /// Bytes are not a usable element of the group.
    #[error(
        "a point is not the canonical encoding of an element of ristretto255, or is the identity"
    )]
    BadPoint,
    /// A request is empty or too large.
    #[error("a request must have from 1 to {CHUNK_POINTS} points of 32 bytes each")]
    BadSize,
    /// A count has the same point twice, with which an asker could give elements different weights.
    #[error("a point occurs twice")]
    RepeatedPoint,
    /// Points are not those that the asker has committed to.
    #[error("the points are not chunk {0} of the committed set")]
    NotCommitted(u64),
    /// A signed commitment cannot be read or does not hold.
    #[error("the commitment is invalid: {0}")]
    BadCommitment(String),
    /// The responder has not used the key that it committed to.
    #[error("the responder's proof does not verify under the key of its commitment")]
    BadProof,
    /// The responder has sent something else than it committed to.
    #[error("the responder's set or answer does not match its commitment")]
    BadAnswer,
}
