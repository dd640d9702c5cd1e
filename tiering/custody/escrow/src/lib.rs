//! Envelopes that only two custodians together can open.
//!
//! The content is encrypted under a key that is derived from two random *shares*, and each share is sealed to one custodian
//! with HPKE (RFC 9180). To release an envelope, each custodian opens their share and seals it to the recipient. Neither a
//! custodian alone nor whoever passes the messages on learns the content.
//!
//! ```
//! use retrograph_escrow::{Custodian, Envelope, PrivateKey};
//!
//! let (ana, ben) = (PrivateKey::generate(), PrivateKey::generate());
//! let custodians = [("ana", &ana), ("ben", &ben)].map(|(name, key)| Custodian { name: name.into(), key: key.public() });
//! let (envelope, _salt) = Envelope::seal("example", &custodians, b"the minutes")?;
//! assert_eq!(*envelope.open([&ben, &ana])?, b"the minutes");
//! assert!(envelope.open([&ana, &ana]).is_err());
//! # Ok::<(), retrograph_escrow::EscrowError>(())
//! ```
//!
//! `docs/reference/escrow.md` specifies the formats. The crate does no I/O.

mod envelope;
mod keys;

pub use envelope::{Custodian, Envelope, SHARE_BYTES, Salt, SealedShare, commitment};
pub use keys::{PrivateKey, PublicKey};

/// An envelope or a key cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EscrowError {
    /// A text is not the key that is wanted.
    #[error("it is not a {0} X25519 key in PEM format, as `retrograph escrow keygen` writes it")]
    NoKey(&'static str),
    /// The two custodians are one.
    #[error("the two custodians must have different names and different keys")]
    SameCustodian,
    /// Nothing can be sealed to a key.
    #[error("the public key {0} is not valid")]
    WeakKey(String),
    /// Bytes are not an envelope.
    #[error("it is not an envelope of this release: {0}")]
    NoEnvelope(String),
    /// The key of a custodian is missing.
    #[error(
        "the key of the custodian `{name}` ({fingerprint}) is needed, and no key that was given is that one"
    )]
    WrongKey {
        /// The custodian.
        name: String,
        /// The fingerprint of their public key.
        fingerprint: String,
    },
    /// A share or the content does not decrypt.
    #[error(
        "the envelope does not open: it was changed, or a share is for another envelope or another key"
    )]
    Damaged,
}
