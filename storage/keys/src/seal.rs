//! How secret keys lie in a file: as encrypted PKCS#8, which OpenSSL opens, too.
//!
//! The key that encrypts comes by scrypt from a passphrase, or from a *machine key*: a random line
//! in a file of its own, for servers that start without anybody there to type. AES-CBC notices no
//! change, but the public key beside it does: a secret that does not belong to it is refused.

use std::fmt;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::SigningKey;
use ed25519_dalek::pkcs8::{DecodePrivateKey as _, EncodePrivateKey as _, KeypairBytes};
use pkcs8::der::SecretDocument;
use pkcs8::pkcs5::{pbes2, scrypt};
use pkcs8::{EncryptedPrivateKeyInfoRef, LineEnding, PrivateKeyInfoRef};
use rand::TryRng as _;
use rand::rngs::SysRng;
use zeroize::{Zeroize as _, Zeroizing};

use crate::durable;
use crate::public::PublicKey;
use crate::store::KeyError;

/// The PEM label of a sealed key.
const LABEL: &str = "ENCRYPTED PRIVATE KEY";

/// scrypt for passphrases: 16 MiB, five times over. OpenSSL takes no more memory than 32 MiB.
const PASSPHRASE_COST: (u8, u32, u32) = (14, 8, 5);
/// scrypt for machine keys, which nobody can guess however fast he tries.
const MACHINE_KEY_COST: (u8, u32, u32) = (10, 8, 1);
/// The most memory a file may ask scrypt to take: 128 bytes times this.
const BLOCKS_MAX: u64 = 1 << 23;
/// The most iterations that a file may ask of PBKDF2, which OpenSSL uses by default.
const ITERATIONS_MAX: u32 = 10_000_000;

/// The random bytes of a machine key.
const MACHINE_KEY_BYTES: usize = 32;

/// What opens the secrets in a file of keys.
#[derive(Debug, Clone)]
pub enum Seal {
    /// A passphrase.
    Passphrase(Passphrase),
    /// A file with a random line that only its owner can read; made when it is first needed.
    MachineKey(PathBuf),
}

/// A passphrase, which is shown to nobody and wiped from memory.
#[derive(Clone)]
pub struct Passphrase(Zeroizing<String>);

impl Passphrase {
    /// Takes over a passphrase; there is none without a character.
    pub fn new(passphrase: String) -> Option<Self> {
        let passphrase = Zeroizing::new(passphrase);
        (!passphrase.is_empty()).then_some(Passphrase(passphrase))
    }

    fn secret(&self) -> Secret {
        Secret {
            bytes: self.0.clone(),
            cost: PASSPHRASE_COST,
            otherwise: LockReason::WrongPassphrase,
        }
    }

    /// Encrypts a private key of any kind. Both forms are PKCS#8 in PEM.
    ///
    /// # Errors
    /// The text is no private key.
    pub fn encrypt_key(&self, pem: &str) -> Result<String, KeyError> {
        let encrypt = || self.secret().encrypt(&SecretDocument::from_pem(pem)?.1);
        encrypt().map_err(|error| KeyError::Making(error.to_string()))
    }

    /// Reverses [`Self::encrypt_key`], or OpenSSL's encryption of a key.
    ///
    /// # Errors
    /// The passphrase is another, or the text is no encrypted key.
    pub fn decrypt_key(&self, pem: &str) -> Result<Zeroizing<String>, LockReason> {
        let plain = self.secret().decrypt(pem)?;
        plain
            .to_pem("PRIVATE KEY", LineEnding::LF)
            .map_err(|_| LockReason::Damaged)
    }
}

impl fmt::Debug for Passphrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Passphrase(…)")
    }
}

/// Why a secret key cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LockReason {
    /// The passphrase is another.
    #[error("the passphrase does not open it")]
    WrongPassphrase,
    /// The machine key is another.
    #[error("the machine key in {} does not open it", .0.display())]
    WrongMachineKey(PathBuf),
    /// The file of the machine key is gone.
    #[error("the machine key {} is missing", .0.display())]
    NoMachineKey(PathBuf),
    /// The file of the machine key cannot be read, or holds something else.
    #[error("the machine key {} cannot be read: {reason}", path.display())]
    UnreadableMachineKey {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
    /// Others than the owner can read the machine key.
    #[error("others can read the machine key {}: chmod 600 it, start the server again, and rotate the signing key if others may have read it", .0.display())]
    ExposedMachineKey(PathBuf),
    /// What is sealed is not the secret part of this key.
    #[error("its sealed form is damaged")]
    Damaged,
}

/// What scrypt makes a key of, and how much work it takes.
pub(crate) struct Secret {
    bytes: Zeroizing<String>,
    cost: (u8, u32, u32),
    /// What it means when this opens nothing.
    otherwise: LockReason,
}

impl Seal {
    /// The secret, unless it cannot be had.
    pub(crate) fn secret(&self) -> Result<Secret, LockReason> {
        match self {
            Seal::Passphrase(passphrase) => Ok(passphrase.secret()),
            Seal::MachineKey(path) => Ok(Secret {
                bytes: read_machine_key(path)?,
                cost: MACHINE_KEY_COST,
                otherwise: LockReason::WrongMachineKey(path.clone()),
            }),
        }
    }

    /// Makes the machine key if this is one that is missing.
    pub(crate) fn make_if_missing(&self) -> Result<(), KeyError> {
        let Seal::MachineKey(path) = self else {
            return Ok(());
        };
        if path.exists() {
            return Ok(());
        }
        let random = Zeroizing::new(random::<MACHINE_KEY_BYTES>()?);
        let mut line = Zeroizing::new(STANDARD.encode(*random));
        line.push('\n');
        durable::replace(path, line.as_bytes()).map_err(|source| KeyError::Io {
            action: "write the machine key",
            path: path.clone(),
            source,
        })
    }
}

fn read_machine_key(path: &Path) -> Result<Zeroizing<String>, LockReason> {
    let unreadable = |reason: String| LockReason::UnreadableMachineKey {
        path: path.to_owned(),
        reason,
    };
    let file = File::open(path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => LockReason::NoMachineKey(path.to_owned()),
        _ => unreadable(error.to_string()),
    })?;
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let metadata = file
            .metadata()
            .map_err(|error| unreadable(error.to_string()))?;
        if metadata.permissions().mode() & 0o077 != 0 {
            return Err(LockReason::ExposedMachineKey(path.to_owned()));
        }
    }
    drop(file);
    let text = fs::read_to_string(path).map_err(|error| unreadable(error.to_string()))?;
    let text = Zeroizing::new(text);
    let line = text.trim_end();
    match STANDARD.decode(line).map(Zeroizing::new) {
        Ok(bytes) if bytes.len() == MACHINE_KEY_BYTES => Ok(Zeroizing::new(line.to_owned())),
        _ => Err(unreadable(
            "it is not one line of base64 as was written".to_owned(),
        )),
    }
}

/// Random bytes of the system.
pub(crate) fn random<const N: usize>() -> Result<[u8; N], KeyError> {
    let mut bytes = [0; N];
    let filled = SysRng.try_fill_bytes(&mut bytes);
    filled.map_err(|error| KeyError::Making(error.to_string()))?;
    Ok(bytes)
}

impl Secret {
    /// The PEM form of a key that this secret opens.
    pub(crate) fn seal(&self, key: &SigningKey) -> Result<String, KeyError> {
        self.sealed(key)
            .map_err(|error| KeyError::Making(error.to_string()))
    }

    fn sealed(&self, key: &SigningKey) -> Result<String, Box<dyn std::error::Error>> {
        // OpenSSL 3.0 reads no PKCS#8 with the public key inside.
        let mut pair = KeypairBytes {
            secret_key: key.to_bytes(),
            public_key: None,
        };
        let plain = pair.to_pkcs8_der();
        pair.secret_key.zeroize();
        self.encrypt(&plain?)
    }

    fn encrypt(&self, plain: &SecretDocument) -> Result<String, Box<dyn std::error::Error>> {
        let (log_n, r, p) = self.cost;
        let cost = scrypt::Params::new(log_n, r, p)?;
        let (salt, iv) = (random::<16>()?, random::<16>()?);
        let encryption = pbes2::Parameters::generate_scrypt_aes256cbc(cost, &salt, iv)?;
        let sealed = plain
            .decode_msg::<PrivateKeyInfoRef<'_>>()?
            .encrypt_with_params(encryption, self.bytes.as_bytes())?;
        Ok(sealed.to_pem(LABEL, LineEnding::LF)?.to_string())
    }

    fn decrypt(&self, pem: &str) -> Result<SecretDocument, LockReason> {
        let damaged = |_| LockReason::Damaged;
        let (label, document) = SecretDocument::from_pem(pem).map_err(damaged)?;
        let sealed = EncryptedPrivateKeyInfoRef::try_from(document.as_bytes())
            .map_err(|_| LockReason::Damaged)?;
        if label != LABEL || !is_affordable(&sealed) {
            return Err(LockReason::Damaged);
        }
        sealed
            .decrypt(self.bytes.as_bytes())
            .map_err(|_| self.otherwise.clone())
    }

    /// The secret part of `public` from its PEM form.
    pub(crate) fn open(&self, pem: &str, public: &PublicKey) -> Result<SigningKey, LockReason> {
        let plain = self.decrypt(pem)?;
        let mut pair =
            KeypairBytes::from_pkcs8_der(plain.as_bytes()).map_err(|_| self.otherwise.clone())?;
        let key = SigningKey::from_bytes(&pair.secret_key);
        pair.secret_key.zeroize();
        if key.verifying_key() == public.0 {
            Ok(key)
        } else {
            Err(LockReason::Damaged)
        }
    }
}

/// Whether opening takes no more than a moment: the costs stand in the file.
fn is_affordable(sealed: &EncryptedPrivateKeyInfoRef<'_>) -> bool {
    let kdf = sealed
        .encryption_algorithm
        .pbes2()
        .map(|params| &params.kdf);
    if let Some(cost) = kdf.and_then(|kdf| kdf.pbkdf2()) {
        return cost.iteration_count <= ITERATIONS_MAX;
    }
    kdf.and_then(|kdf| kdf.scrypt()).is_some_and(|cost| {
        let blocks = cost.cost_parameter.checked_mul(cost.block_size.into());
        cost.cost_parameter.is_power_of_two()
            && blocks.is_some_and(|blocks| blocks <= BLOCKS_MAX)
            && cost.parallelization <= 16
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passphrase(text: &str) -> Secret {
        let passphrase = Passphrase::new(text.to_owned()).unwrap();
        assert_eq!(format!("{passphrase:?}"), "Passphrase(…)");
        Seal::Passphrase(passphrase).secret().ok().unwrap()
    }

    #[test]
    fn a_sealed_key_opens_with_its_secret_only() {
        let key = SigningKey::from_bytes(&[7; 32]);
        let public = PublicKey(key.verifying_key());
        let secret = passphrase("correct horse");
        let pem = secret.seal(&key).unwrap();
        assert!(pem.starts_with("-----BEGIN ENCRYPTED PRIVATE KEY-----\n"));
        assert_eq!(secret.open(&pem, &public).unwrap(), key);
        assert_eq!(
            passphrase("battery staple")
                .open(&pem, &public)
                .unwrap_err(),
            LockReason::WrongPassphrase
        );
        let other = PublicKey(SigningKey::from_bytes(&[8; 32]).verifying_key());
        assert_eq!(secret.open(&pem, &other).unwrap_err(), LockReason::Damaged);
        let cut = pem.replacen("MI", "", 1);
        assert_eq!(secret.open(&cut, &public).unwrap_err(), LockReason::Damaged);
        assert!(Passphrase::new(String::new()).is_none());
    }

    #[test]
    fn a_machine_key_is_made_once_and_kept_private() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("machine.key");
        let seal = Seal::MachineKey(path.clone());
        assert_eq!(
            seal.secret().err(),
            Some(LockReason::NoMachineKey(path.clone()))
        );
        seal.make_if_missing().unwrap();
        let first = fs::read_to_string(&path).unwrap();
        seal.make_if_missing().unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), first);
        assert!(seal.secret().is_ok());
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt as _;
            fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
            let exposed = LockReason::ExposedMachineKey(path.clone());
            assert_eq!(seal.secret().err(), Some(exposed));
            fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        }
        fs::write(&path, "too short\n").unwrap();
        assert!(matches!(
            seal.secret(),
            Err(LockReason::UnreadableMachineKey { .. })
        ));
    }
}
