//! X25519 keys in the PEM formats of RFC 8410, and HPKE with them.

use std::fmt;

use hpke::aead::ChaCha20Poly1305;
use hpke::kdf::HkdfSha256;
use hpke::kem::X25519HkdfSha256 as X25519;
use hpke::{Deserializable as _, Kem, OpModeR, OpModeS, Serializable as _};
use pkcs8::der::pem::{self, LineEnding};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use crate::EscrowError;

/// The DER before the 32 bytes of a key, which is the same for all keys.
const PUBLIC_START: &[u8] = b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x6e\x03\x21\x00";
const PRIVATE_START: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x6e\x04\x22\x04\x20";

fn to_pem(label: &str, start: &[u8], key: &[u8]) -> String {
    let der = Zeroizing::new([start, key].concat());
    pem::encode_string(label, LineEnding::LF, &der).expect("the label is valid")
}

/// Editors add byte order marks, carriage returns and blank lines.
fn from_pem(text: &str, start: &[u8]) -> Option<[u8; 32]> {
    let lines = text
        .trim_start_matches('\u{feff}')
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty());
    let text = Zeroizing::new(Vec::from_iter(lines).join("\n"));
    let der = Zeroizing::new(pem::decode_vec(text.as_bytes()).ok()?.1);
    der.strip_prefix(start)?.try_into().ok()
}

/// The key to which shares are sealed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PublicKey(pub [u8; 32]);

impl PublicKey {
    /// Reads a key that `openssl pkey -pubout` could have written.
    ///
    /// # Errors
    /// The text is something else.
    pub fn from_pem(text: &str) -> Result<Self, EscrowError> {
        from_pem(text, PUBLIC_START)
            .map(Self)
            .ok_or(EscrowError::NoKey("public"))
    }

    /// The text of the key.
    #[must_use]
    pub fn to_pem(&self) -> String {
        to_pem("PUBLIC KEY", PUBLIC_START, &self.0)
    }

    /// The first 16 bytes of its SHA-256 in hexadecimal, for people to compare.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        hex::encode(&Sha256::digest(self.0)[..16])
    }

    /// The encapsulated key, followed by the ciphertext.
    pub(crate) fn seal(&self, info: &[u8], plain: &[u8]) -> Result<Vec<u8>, EscrowError> {
        let sealed = <X25519 as Kem>::PublicKey::from_bytes(&self.0).and_then(|key| {
            hpke::single_shot_seal::<ChaCha20Poly1305, HkdfSha256, X25519>(
                &OpModeS::Base,
                &key,
                info,
                plain,
                &[],
            )
        });
        let (encapsulated, ciphertext) =
            sealed.map_err(|_| EscrowError::WeakKey(self.fingerprint()))?;
        Ok([&encapsulated.to_bytes()[..], &ciphertext].concat())
    }
}

/// The key of a custodian or of a recipient. It never reaches a server.
pub struct PrivateKey(<X25519 as Kem>::PrivateKey);

impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PrivateKey({})", self.public().fingerprint())
    }
}

impl PrivateKey {
    /// A new random key.
    #[must_use]
    pub fn generate() -> Self {
        Self(X25519::gen_keypair().0)
    }

    /// Reads a key that `openssl genpkey -algorithm X25519` could have written.
    ///
    /// # Errors
    /// The text is something else.
    pub fn from_pem(text: &str) -> Result<Self, EscrowError> {
        let bytes = from_pem(text, PRIVATE_START).map(Zeroizing::new);
        let key = bytes.and_then(|bytes| <X25519 as Kem>::PrivateKey::from_bytes(&*bytes).ok());
        key.map(Self).ok_or(EscrowError::NoKey("private"))
    }

    /// The text of the key.
    #[must_use]
    pub fn to_pem(&self) -> Zeroizing<String> {
        Zeroizing::new(to_pem("PRIVATE KEY", PRIVATE_START, &self.0.to_bytes()))
    }

    /// Its public key.
    #[must_use]
    pub fn public(&self) -> PublicKey {
        PublicKey(X25519::sk_to_pk(&self.0).to_bytes().into())
    }

    pub(crate) fn open(
        &self,
        info: &[u8],
        sealed: &[u8],
    ) -> Result<Zeroizing<Vec<u8>>, EscrowError> {
        let (encapsulated, ciphertext) = sealed.split_at_checked(32).ok_or(EscrowError::Damaged)?;
        let opened =
            <X25519 as Kem>::EncappedKey::from_bytes(encapsulated).and_then(|encapsulated| {
                hpke::single_shot_open::<ChaCha20Poly1305, HkdfSha256, X25519>(
                    &OpModeR::Base,
                    &self.0,
                    &encapsulated,
                    info,
                    ciphertext,
                    &[],
                )
            });
        opened.map(Zeroizing::new).map_err(|_| EscrowError::Damaged)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_read_as_editors_save_them_and_not_taken_for_each_other() {
        let key = PrivateKey::generate();
        let (private, public) = (key.to_pem(), key.public().to_pem());
        let saved = |text: &str| format!("\u{feff}\r\n{} \r\n", text.replace('\n', "\r\n"));
        assert_eq!(
            PrivateKey::from_pem(&saved(&private)).unwrap().public(),
            key.public()
        );
        assert_eq!(PublicKey::from_pem(&saved(&public)), Ok(key.public()));
        assert!(PublicKey::from_pem(&private).is_err() && PrivateKey::from_pem(&public).is_err());
    }
}
