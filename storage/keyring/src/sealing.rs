//! Sealing bytes under one key or several, with AES-256-GCM-SIV (RFC 8452).
//!
//! The nonce is zero. That mode then reveals only whether two messages with the same keys and context are equal.

use aes_gcm_siv::aead::{Aead as _, KeyInit as _, Payload};
use aes_gcm_siv::{Aes256GcmSiv, Nonce};
use hkdf::Hkdf;
use sha2::Sha256;
use zeroize::Zeroizing;

use crate::tree::{KeyName, Keyring, Secret, expand};

/// Bytes were changed, or sealed under another keyring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the data was sealed under another keyring, or is damaged")]
pub struct WrongKey;

impl Keyring {
    /// A secret for one purpose that needs all of some keys; `None` if one of them is destroyed.
    fn joint(&self, names: &[KeyName], purpose: &[u8]) -> Option<Secret> {
        let (first, others) = names.split_first()?;
        let mut secret = self.secret(*first)?;
        for name in others {
            let (joined, _) = Hkdf::<Sha256>::extract(Some(&*secret), &*self.secret(*name)?);
            secret = Zeroizing::new(joined.into());
        }
        Some(expand(&secret, purpose))
    }

    fn cipher(&self, names: &[KeyName]) -> Option<Aes256GcmSiv> {
        Some(Aes256GcmSiv::new((&*self.joint(names, b"seal")?).into()))
    }

    /// Encrypts bytes so that each of some keys is needed to open them; `None` if one of them is destroyed.
    #[must_use]
    pub fn seal(&self, names: &[KeyName], context: &[u8], plain: &[u8]) -> Option<Vec<u8>> {
        let sealed = self.cipher(names)?.encrypt(
            &Nonce::default(),
            Payload {
                msg: plain,
                aad: context,
            },
        );
        Some(sealed.expect("no input comes near the limit of 64 GiB"))
    }

    /// Decrypts bytes; `None` if one of their keys is destroyed.
    ///
    /// # Errors
    /// They were not sealed under these keys with this context.
    pub fn open(
        &self,
        names: &[KeyName],
        context: &[u8],
        sealed: &[u8],
    ) -> Result<Option<Vec<u8>>, WrongKey> {
        let open = |cipher: Aes256GcmSiv| {
            cipher.decrypt(
                &Nonce::default(),
                Payload {
                    msg: sealed,
                    aad: context,
                },
            )
        };
        self.cipher(names)
            .map(open)
            .transpose()
            .map_err(|_| WrongKey)
    }

    /// A salt for hashes that nobody can test once a key is destroyed.
    #[must_use]
    pub fn salt(&self, name: KeyName) -> Option<[u8; 32]> {
        self.joint(&[name], b"salt").map(|salt| *salt)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sealed_bytes_need_every_key_and_their_context() {
        let names = [3, 4, 5].map(|number| KeyName { domain: 1, number });
        let keyring = Keyring::generate();
        let sealed = keyring.seal(&names, b"context", b"canary").unwrap();
        assert_eq!(
            keyring.open(&names, b"context", &sealed),
            Ok(Some(b"canary".to_vec()))
        );
        assert_eq!(keyring.open(&names, b"other", &sealed), Err(WrongKey));
        assert_eq!(
            Keyring::generate().open(&names, b"context", &sealed),
            Err(WrongKey)
        );
        for name in names {
            let after = keyring.destroy(&[name.into()], 2);
            assert_eq!(after.open(&names, b"context", &sealed), Ok(None));
            let others = Vec::from_iter(names.into_iter().filter(|other| *other != name));
            assert_eq!(after.open(&others, b"context", &sealed), Err(WrongKey));
        }
    }
}
