//! The key of a repository, and what is derived from it with HKDF-SHA256.
//!
//! ```text
//! object := salt(32) AES-256-GCM(zstd(content))
//! ```
//!
//! Each object has a cipher key of its own, derived with its random salt, so the nonce can be fixed. The name of the object is
//! authenticated with it, so an object that was moved does not open.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};
use ring::{hkdf, hmac};
use zeroize::Zeroizing;

use crate::error::{BackupError, Result};

const SALT_BYTES: usize = 32;
/// The files of the store are compressed already, so more effort would gain little.
const ZSTD_LEVEL: i32 = 1;

/// The secret that encrypts, names and signs everything in a repository.
pub struct RepositoryKey {
    secret: Zeroizing<[u8; 32]>,
    naming: hmac::Key,
    signing: Ed25519KeyPair,
}

impl RepositoryKey {
    /// Writes a new key to a file that must not exist, and that only its owner can read.
    ///
    /// # Errors
    /// The file exists or cannot be written.
    pub fn generate(path: &Path) -> Result<Self> {
        let secret = Zeroizing::new(rand::random::<[u8; 32]>());
        let mut options = OpenOptions::new();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let mut file = options
            .write(true)
            .create_new(true)
            .open(path)
            .map_err(BackupError::file("create", path))?;
        let mut write = || {
            writeln!(file, "{}", *Zeroizing::new(hex::encode(*secret)))?;
            file.sync_all()?;
            File::open(std::path::absolute(path)?.parent().unwrap_or(path))?.sync_all()
        };
        if let Err(error) = write() {
            // Half a key would be in the way of the next attempt.
            let _ = fs::remove_file(path);
            return Err(BackupError::file("write", path)(error));
        }
        Self::read(path)
    }

    /// Reads a key from its file.
    ///
    /// # Errors
    /// The file cannot be read, or holds no key.
    pub fn read(path: &Path) -> Result<Self> {
        let malformed = || BackupError::MalformedKey(path.to_owned());
        let text = Zeroizing::new(retrograph_textfile::read_to_string(path).map_err(|error| {
            match error.kind() {
                ErrorKind::NotFound => BackupError::NoKey(path.to_owned()),
                ErrorKind::InvalidData => malformed(),
                _ => BackupError::file("read", path)(error),
            }
        })?);
        let mut secret = Zeroizing::new([0; 32]);
        hex::decode_to_slice(text.trim(), &mut *secret).map_err(|_| malformed())?;
        Self::of(secret).ok_or_else(malformed)
    }

    fn of(secret: Zeroizing<[u8; 32]>) -> Option<Self> {
        Some(Self {
            naming: hmac::Key::new(
                hmac::HMAC_SHA256,
                &*derive(&secret, &[], b"retrograph backup names")?,
            ),
            signing: Ed25519KeyPair::from_seed_unchecked(&*derive(
                &secret,
                &[],
                b"retrograph backup signatures",
            )?)
            .ok()?,
            secret,
        })
    }

    /// The public key that verifies the indexes, in hexadecimal.
    #[must_use]
    pub fn public(&self) -> String {
        hex::encode(self.signing.public_key())
    }

    pub(crate) fn sign(&self, message: &[u8]) -> String {
        hex::encode(self.signing.sign(message))
    }

    pub(crate) fn has_signed(&self, message: &[u8], signature: &[u8]) -> bool {
        let key = UnparsedPublicKey::new(&ED25519, self.signing.public_key());
        hex::decode(signature).is_ok_and(|signature| key.verify(message, &signature).is_ok())
    }

    /// A hash of content that tells nothing to those without the key.
    pub(crate) fn hash(&self, content: &[u8]) -> String {
        hex::encode(hmac::sign(&self.naming, content))
    }

    /// Compresses and encrypts the content of an object.
    pub(crate) fn seal(&self, name: &str, content: &[u8]) -> io::Result<Vec<u8>> {
        let failed = || io::Error::other("the cipher has failed");
        let salt: [u8; SALT_BYTES] = rand::random();
        let mut body = zstd::bulk::compress(content, ZSTD_LEVEL)?;
        let cipher = self.cipher(&salt).ok_or_else(failed)?;
        cipher
            .seal_in_place_append_tag(nonce(), Aad::from(name), &mut body)
            .map_err(|_| failed())?;
        Ok([&salt[..], &body].concat())
    }

    /// The content of an object; none if it was not sealed with this key under this name.
    pub(crate) fn open(&self, name: &str, mut object: Vec<u8>) -> Option<Vec<u8>> {
        let (salt, body) = object.split_at_mut_checked(SALT_BYTES)?;
        let compressed = self
            .cipher(salt)?
            .open_in_place(nonce(), Aad::from(name), body)
            .ok()?;
        zstd::decode_all(&*compressed).ok()
    }

    fn cipher(&self, salt: &[u8]) -> Option<LessSafeKey> {
        let key = derive(&self.secret, salt, b"retrograph backup object")?;
        UnboundKey::new(&AES_256_GCM, &*key)
            .ok()
            .map(LessSafeKey::new)
    }
}

fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; 12])
}

fn derive(secret: &[u8; 32], salt: &[u8], purpose: &[u8]) -> Option<Zeroizing<[u8; 32]>> {
    let mut key = Zeroizing::new([0; 32]);
    let extracted = hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(secret);
    extracted
        .expand(&[purpose], hkdf::HKDF_SHA256)
        .ok()?
        .fill(&mut *key)
        .ok()?;
    Some(key)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn an_object_opens_only_unchanged_under_its_name_and_key() {
        let [key, other] =
            [1, 2].map(|byte| RepositoryKey::of(Zeroizing::new([byte; 32])).unwrap());
        let object = key.seal("a", b"content").unwrap();
        assert_eq!(key.open("a", object.clone()).unwrap(), b"content");
        assert_ne!(key.seal("a", b"content").unwrap(), object);
        assert_eq!(key.open("b", object.clone()), None);
        assert_eq!(other.open("a", object.clone()), None);
        for at in 0..object.len() {
            let mut flipped = object.clone();
            flipped[at] ^= 1;
            assert_eq!(key.open("a", flipped), None);
            assert_eq!(key.open("a", object[..at].to_vec()), None);
        }
    }

    #[test]
    fn a_key_survives_an_editor_and_is_never_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("key");
        let public = RepositoryKey::generate(&path).unwrap().public();
        assert!(RepositoryKey::generate(&path).is_err());
        let text = fs::read_to_string(&path).unwrap();
        fs::write(&path, format!("\u{feff}{}\r\n", text.trim().to_uppercase())).unwrap();
        assert_eq!(RepositoryKey::read(&path).unwrap().public(), public);
        fs::write(&path, &text[2..]).unwrap();
        assert!(matches!(
            RepositoryKey::read(&path),
            Err(BackupError::MalformedKey(_))
        ));
    }
}
