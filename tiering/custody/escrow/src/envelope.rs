//! The envelope, its two shares, and the commitment to its content.

use aes_gcm_siv::aead::{Aead as _, KeyInit as _, Payload};
use aes_gcm_siv::{Aes256GcmSiv, Nonce};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use hkdf::Hkdf;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use crate::{EscrowError, PrivateKey, PublicKey};

const FORMAT: &str = "retrograph-escrow-1";

/// The size of a sealed share: the encapsulated key, the share and the tag.
pub const SHARE_BYTES: usize = 80;

/// What keeps the content from being guessed from its commitment. The depositor keeps it, and the envelope has a copy.
pub type Salt = [u8; 16];

/// `SHA-256(0x00 ‖ salt ‖ SHA-256(content))`, as in receipts.
#[must_use]
pub fn commitment(salt: &Salt, content: &[u8]) -> [u8; 32] {
    let hash = Sha256::new()
        .chain_update([0])
        .chain_update(salt)
        .chain_update(Sha256::digest(content));
    hash.finalize().into()
}

/// One of the two people to whom an envelope is sealed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Custodian {
    /// How messages name them.
    pub name: String,
    /// Their key.
    pub key: PublicKey,
}

fn to_base64<S: Serializer>(bytes: impl AsRef<[u8]>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&BASE64_STANDARD.encode(bytes))
}

fn from_base64<'de, D: Deserializer<'de>, T: TryFrom<Vec<u8>>>(
    deserializer: D,
) -> Result<T, D::Error> {
    let bytes = BASE64_STANDARD
        .decode(String::deserialize(deserializer)?)
        .map_err(de::Error::custom)?;
    bytes
        .try_into()
        .map_err(|_| de::Error::custom("a field has the wrong length"))
}

/// A share as its custodian gets it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SealedShare {
    /// The custodian.
    pub name: String,
    /// Their public key.
    #[serde(serialize_with = "to_base64", deserialize_with = "from_base64")]
    pub key: [u8; 32],
    /// The share, sealed to that key.
    #[serde(serialize_with = "to_base64", deserialize_with = "from_base64")]
    pub share: [u8; SHARE_BYTES],
}

/// What ties a sealed share to its purpose and its envelope.
fn info(purpose: &str, id: &str) -> Vec<u8> {
    format!("{FORMAT} {purpose} {id}").into_bytes()
}

impl SealedShare {
    fn open(&self, id: &str, keys: &[&PrivateKey]) -> Result<Zeroizing<Vec<u8>>, EscrowError> {
        let key = keys
            .iter()
            .find(|key| key.public().0 == self.key)
            .ok_or_else(|| EscrowError::WrongKey {
                name: self.name.clone(),
                fingerprint: PublicKey(self.key).fingerprint(),
            })?;
        key.open(&info("share", id), &self.share)
    }

    /// Opens the share of the envelope `id` with its custodian's key, and seals it to a recipient.
    ///
    /// # Errors
    /// The key is not the custodian's, or the share is of another envelope.
    pub fn pass_on(
        &self,
        id: &str,
        key: &PrivateKey,
        recipient: &PublicKey,
    ) -> Result<Vec<u8>, EscrowError> {
        recipient.seal(&info("release", id), &self.open(id, &[key])?)
    }
}

/// Content that is sealed to two custodians.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Envelope {
    format: String,
    /// What its shares are tied to.
    pub id: String,
    /// The [commitment] to the content.
    #[serde(serialize_with = "to_base64", deserialize_with = "from_base64")]
    pub commitment: [u8; 32],
    /// The custodians with their shares.
    pub custodians: [SealedShare; 2],
    #[serde(serialize_with = "to_base64", deserialize_with = "from_base64")]
    ciphertext: Vec<u8>,
}

/// Each key encrypts one message, so the nonce can be zero.
fn cipher(id: &str, [first, second]: [&[u8]; 2]) -> Aes256GcmSiv {
    let (shares, mut key) = (
        Zeroizing::new([first, second].concat()),
        Zeroizing::new([0; 32]),
    );
    let derived = Hkdf::<Sha256>::new(None, &shares).expand(&info("content", id), &mut *key);
    derived.expect("the output is one block");
    Aes256GcmSiv::new((&*key).into())
}

impl Envelope {
    /// Seals content. Returns the salt of its commitment too.
    ///
    /// # Errors
    /// The custodians have the same name or key, or a key is not valid.
    pub fn seal(
        id: &str,
        custodians: &[Custodian; 2],
        content: &[u8],
    ) -> Result<(Self, Salt), EscrowError> {
        let (shares, salt): (Zeroizing<[[u8; 32]; 2]>, Salt) =
            (Zeroizing::new(rand::random()), rand::random());
        let sealed = |at: usize| {
            let Custodian { name, key } = &custodians[at];
            let share = key.seal(&info("share", id), &shares[at])?;
            let share = share.try_into().expect("HPKE adds 48 bytes");
            Ok(SealedShare {
                name: name.clone(),
                key: key.0,
                share,
            })
        };
        let (plain, commitment) = (
            Zeroizing::new([&salt, content].concat()),
            commitment(&salt, content),
        );
        let ciphertext = cipher(id, [&shares[0], &shares[1]]).encrypt(
            &Nonce::default(),
            Payload {
                msg: &plain,
                aad: &commitment,
            },
        );
        let envelope = Self {
            format: FORMAT.to_owned(),
            id: id.to_owned(),
            commitment,
            custodians: [sealed(0)?, sealed(1)?],
            ciphertext: ciphertext.expect("no input comes near the limit of 64 GiB"),
        };
        Ok((envelope.checked()?, salt))
    }

    fn checked(self) -> Result<Self, EscrowError> {
        let [first, second] = &self.custodians;
        if self.format != FORMAT {
            return Err(EscrowError::NoEnvelope(format!(
                "its format is {:.40}",
                self.format
            )));
        }
        match first.name == second.name || first.key == second.key {
            true => Err(EscrowError::SameCustodian),
            false => Ok(self),
        }
    }

    /// The envelope as JSON.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("all fields are strings")
    }

    /// Reads [`Self::encode`].
    ///
    /// # Errors
    /// The bytes are something else, or the two custodians are one.
    pub fn decode(bytes: &[u8]) -> Result<Self, EscrowError> {
        let read =
            serde_json::from_slice::<Self>(bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes));
        read.map_err(|error| EscrowError::NoEnvelope(format!("{:.200}", error.to_string())))?
            .checked()
    }

    /// The size of the content.
    #[must_use]
    pub const fn content_bytes(&self) -> usize {
        self.ciphertext.len().saturating_sub(size_of::<Salt>() + 16)
    }

    /// Opens it with the keys of both custodians, in any order.
    ///
    /// # Errors
    /// A key is missing or wrong, or the envelope was changed.
    pub fn open(&self, keys: [&PrivateKey; 2]) -> Result<Zeroizing<Vec<u8>>, EscrowError> {
        let [first, second] = self
            .custodians
            .each_ref()
            .map(|share| share.open(&self.id, &keys));
        self.open_with([&first?, &second?])
    }

    /// Opens it with the shares that the custodians have [passed on](SealedShare::pass_on), in their order.
    ///
    /// # Errors
    /// The key is not the recipient's, or a share or the envelope was changed.
    pub fn open_released(
        &self,
        shares: [&[u8]; 2],
        recipient: &PrivateKey,
    ) -> Result<Zeroizing<Vec<u8>>, EscrowError> {
        let [first, second] = shares.map(|share| recipient.open(&info("release", &self.id), share));
        self.open_with([&first?, &second?])
    }

    fn open_with(&self, shares: [&[u8]; 2]) -> Result<Zeroizing<Vec<u8>>, EscrowError> {
        let sealed = Payload {
            msg: &self.ciphertext,
            aad: &self.commitment,
        };
        let plain = cipher(&self.id, shares).decrypt(&Nonce::default(), sealed);
        let plain = Zeroizing::new(plain.map_err(|_| EscrowError::Damaged)?);
        match plain.split_first_chunk() {
            // A depositor could otherwise prove possession of one document, and deposit another.
            Some((salt, content)) if commitment(salt, content) == self.commitment => {
                Ok(Zeroizing::new(content.to_vec()))
            }
            _ => Err(EscrowError::Damaged),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sealed(id: &str, keys: &[PrivateKey; 2]) -> Envelope {
        let custodians = [0, 1].map(|at| Custodian {
            name: format!("c{at}"),
            key: keys[at].public(),
        });
        let (envelope, salt) = Envelope::seal(id, &custodians, b"minutes").unwrap();
        assert_eq!(envelope.commitment, commitment(&salt, b"minutes"));
        Envelope::decode(&envelope.encode()).unwrap()
    }

    #[test]
    fn a_release_needs_both_shares_of_this_envelope_for_this_recipient() {
        let (keys, recipient) = (
            [(); 2].map(|()| PrivateKey::generate()),
            PrivateKey::generate(),
        );
        let [envelope, other] = ["one", "other"].map(|id| sealed(id, &keys));
        let pass = |of: &Envelope, at: usize| {
            of.custodians[at]
                .pass_on(&of.id, &keys[at], &recipient.public())
                .unwrap()
        };
        let (first, second) = (pass(&envelope, 0), pass(&envelope, 1));
        assert_eq!(
            *envelope
                .open_released([&first, &second], &recipient)
                .unwrap(),
            b"minutes"
        );
        assert!(
            envelope
                .open_released([&first, &first], &recipient)
                .is_err()
        );
        assert!(
            envelope
                .open_released([&first, &pass(&other, 1)], &recipient)
                .is_err()
        );
        assert!(envelope.open_released([&first, &second], &keys[0]).is_err());
        let wrong = envelope.custodians[0].pass_on("one", &keys[1], &recipient.public());
        assert!(matches!(wrong, Err(EscrowError::WrongKey { name, .. }) if name == "c0"));
        let moved = envelope.custodians[0].pass_on("other", &keys[0], &recipient.public());
        assert_eq!(moved, Err(EscrowError::Damaged));
    }

    #[test]
    fn no_changed_envelope_opens_to_other_content() {
        let keys = [(); 2].map(|()| PrivateKey::generate());
        let bytes = sealed("one", &keys).encode();
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            let opened = Envelope::decode(&changed).and_then(|it| it.open([&keys[0], &keys[1]]));
            let is_name =
                bytes[..=at].ends_with(b"\"name\":\"c") || bytes[..at].ends_with(b"\"name\":\"c");
            assert!(
                opened.is_err() || (is_name && *opened.unwrap() == b"minutes"),
                "byte {at}"
            );
        }
    }

    #[test]
    fn one_person_cannot_be_both_custodians() {
        let key = PrivateKey::generate().public();
        let custodians = ["ana", "ben"].map(|name| Custodian {
            name: name.to_owned(),
            key,
        });
        assert_eq!(
            Envelope::seal("one", &custodians, b"").err(),
            Some(EscrowError::SameCustodian)
        );
    }
}
