//! Keys in a file.

use std::fmt;
use std::fs::{OpenOptions, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ed25519_dalek::{Signer as _, SigningKey};
use parking_lot::{Mutex, RwLock};
use zeroize::Zeroizing;

use retrograph_lock::FileLock;

use crate::durable::private;
use crate::name::KeyName;
use crate::note::{NoteSignature, SignedNote};
use crate::public::{PublicKey, Signature, SignatureType, VerifierKey};
use crate::record::{self, KeyRecord};
use crate::seal::{LockReason, Seal, Secret, random};
use crate::statement::KeyStatement;
use crate::store::{KeyError, KeyStore, StoredKey};

/// Keys in a file, their secret parts sealed with a passphrase or the machine's key.
///
/// The file opens whatever the passphrase: keys whose secret cannot be had are *locked*, with the
/// reason, so that a server can serve, leave out what it would have to sign, and say why.
///
/// One process has the file open at a time, which a lock on `<file>.lock` sees to.
pub struct FileKeys {
    path: PathBuf,
    seal: Seal,
    /// Held while keys change, so that those who sign never wait for the disk.
    changing: Mutex<()>,
    keys: RwLock<Vec<Arc<HeldKey>>>,
    _lock: FileLock,
}

struct HeldKey {
    key: VerifierKey,
    since: u64,
    statements: Vec<SignedNote>,
    /// The secret part as it lies in the file.
    sealed: String,
    secret: Result<Arc<SigningKey>, LockReason>,
}

impl FileKeys {
    /// Opens the keys in `path`; without such a file there are none until one is created.
    pub fn open(path: &Path, seal: Seal) -> Result<Self, KeyError> {
        let lock = lock(path)?;
        let records = record::read(path)?;
        let secret = seal.secret();
        let mut keys: Vec<Arc<HeldKey>> = Vec::with_capacity(records.len());
        for record in records {
            let damaged = |reason: String| KeyError::Damaged {
                path: path.to_owned(),
                reason,
            };
            let held = HeldKey::read(record, &secret).map_err(damaged)?;
            if keys.iter().any(|key| key.key.name() == held.key.name()) {
                return Err(damaged(format!("{} is there twice", held.key.name())));
            }
            keys.push(Arc::new(held));
        }
        Ok(FileKeys {
            path: path.to_owned(),
            seal,
            changing: Mutex::new(()),
            keys: RwLock::new(keys),
            _lock: lock,
        })
    }

    fn held(&self, name: &KeyName) -> Option<Arc<HeldKey>> {
        let keys = self.keys.read();
        keys.iter().find(|held| held.key.name() == name).cloned()
    }

    /// Makes a key that follows `previous`, which vouches for it if it is asked to.
    fn make(
        &self,
        name: &KeyName,
        since: u64,
        previous: Option<&HeldKey>,
        vouching: Option<&SigningKey>,
    ) -> Result<HeldKey, KeyError> {
        if let Some(previous) = previous.filter(|previous| since < previous.since) {
            return Err(KeyError::TooEarly {
                since,
                previous: previous.since,
            });
        }
        let secret = self.seal.secret().map_err(|reason| KeyError::Locked {
            name: name.clone(),
            reason,
        })?;
        let signing = Arc::new(SigningKey::from_bytes(&Zeroizing::new(random()?)));
        let public = PublicKey(signing.verifying_key());
        let key = VerifierKey::new(name.clone(), SignatureType::Note, public);
        let statement = KeyStatement {
            key: key.clone(),
            since,
            replaces: previous.map(|previous| previous.key.clone()),
        };
        let making = |error: crate::NoteError| KeyError::Making(error.to_string());
        let mut note = SignedNote::new(statement.to_string()).map_err(making)?;
        note.add(signed(&note, &signing, &key));
        if let (Some(vouching), Some(previous)) = (vouching, previous) {
            note.add(signed(&note, vouching, &previous.key));
        }
        let mut statements = previous.map_or_else(Vec::new, |previous| previous.statements.clone());
        statements.push(note);
        Ok(HeldKey {
            sealed: secret.seal(&signing)?,
            key,
            since,
            statements,
            secret: Ok(signing),
        })
    }

    /// Writes `new` in place of the key by its name, then signs with it.
    fn install(&self, new: HeldKey) -> Result<StoredKey, KeyError> {
        let mut keys = self.keys.read().clone();
        let new = Arc::new(new);
        match keys
            .iter_mut()
            .find(|held| held.key.name() == new.key.name())
        {
            Some(held) => *held = new.clone(),
            None => keys.push(new.clone()),
        }
        record::write(&self.path, keys.iter().map(|held| held.record()).collect())?;
        *self.keys.write() = keys;
        Ok(new.stored())
    }
}

impl KeyStore for FileKeys {
    fn find(&self, name: &KeyName) -> Result<Option<StoredKey>, KeyError> {
        Ok(self.held(name).map(|held| held.stored()))
    }

    fn create(&self, name: &KeyName, since: u64) -> Result<StoredKey, KeyError> {
        let _changing = self.changing.lock();
        if self.held(name).is_some() {
            return Err(KeyError::Exists(name.clone()));
        }
        // A machine key that is missing beside keys it sealed may come back: a new one would
        // stand in its place.
        if self.keys.read().is_empty() {
            self.seal.make_if_missing()?;
        }
        self.install(self.make(name, since, None, None)?)
    }

    fn rotate(&self, name: &KeyName, since: u64) -> Result<StoredKey, KeyError> {
        let _changing = self.changing.lock();
        let previous = self
            .held(name)
            .ok_or_else(|| KeyError::NoSuchKey(name.clone()))?;
        let vouching = previous.signing()?;
        self.install(self.make(name, since, Some(&previous), Some(vouching))?)
    }

    fn replace(&self, name: &KeyName, since: u64) -> Result<StoredKey, KeyError> {
        let _changing = self.changing.lock();
        let previous = self
            .held(name)
            .ok_or_else(|| KeyError::NoSuchKey(name.clone()))?;
        self.seal.make_if_missing()?;
        self.install(self.make(name, since, Some(&previous), None)?)
    }

    fn certify(&self, certificate: &SignedNote) -> Result<(), KeyError> {
        let _changing = self.changing.lock();
        let is_same = |statement: &SignedNote| statement.text() == certificate.text();
        let keys = self.keys.read().clone();
        for held in keys {
            let Some(place) = held.statements.iter().position(is_same) else {
                continue;
            };
            let mut certified = held.copy();
            for signature in certificate.signatures() {
                certified.statements[place].add(signature.clone());
            }
            return self.install(certified).map(|_| ());
        }
        Err(KeyError::OtherKey)
    }

    fn sign(&self, key: &PublicKey, message: &[u8]) -> Result<Signature, KeyError> {
        let keys = self.keys.read();
        let held = keys.iter().find(|held| held.key.public() == key).cloned();
        drop(keys);
        let held = held.ok_or(KeyError::NotHeld)?;
        Ok(Signature(held.signing()?.sign(message).to_bytes()))
    }
}

impl HeldKey {
    /// Reads a key; that its secret part does not open is no failure.
    fn read(record: KeyRecord, secret: &Result<Secret, LockReason>) -> Result<Self, String> {
        let key: VerifierKey = record.key.parse().map_err(text)?;
        let statements = record.statements.iter();
        let statements = statements.map(|note| SignedNote::parse(note.as_bytes()));
        let statements: Vec<_> = statements.collect::<Result<_, _>>().map_err(text)?;
        let last = statements.last().ok_or("a key has no statement")?;
        let introduced = KeyStatement::read(last).map_err(text)?;
        if introduced.key != key {
            return Err(format!("the last statement of {key} is of another key"));
        }
        let secret = match secret {
            Ok(secret) => secret.open(&record.secret, key.public()).map(Arc::new),
            Err(reason) => Err(reason.clone()),
        };
        Ok(HeldKey {
            key,
            since: introduced.since,
            statements,
            sealed: record.secret,
            secret,
        })
    }

    fn record(&self) -> KeyRecord {
        KeyRecord {
            key: self.key.to_string(),
            secret: self.sealed.clone(),
            statements: self.statements.iter().map(SignedNote::to_string).collect(),
        }
    }

    fn stored(&self) -> StoredKey {
        StoredKey {
            key: self.key.clone(),
            statements: self.statements.clone(),
            locked: self.secret.as_ref().err().cloned(),
        }
    }

    fn copy(&self) -> Self {
        HeldKey {
            key: self.key.clone(),
            since: self.since,
            statements: self.statements.clone(),
            sealed: self.sealed.clone(),
            secret: self.secret.clone(),
        }
    }

    fn signing(&self) -> Result<&SigningKey, KeyError> {
        match &self.secret {
            Ok(signing) => Ok(signing),
            Err(reason) => Err(KeyError::Locked {
                name: self.key.name().clone(),
                reason: reason.clone(),
            }),
        }
    }
}

impl fmt::Debug for FileKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<_> = self
            .keys
            .read()
            .iter()
            .map(|held| held.key.clone())
            .collect();
        f.debug_struct("FileKeys")
            .field("path", &self.path)
            .field("keys", &names)
            .finish_non_exhaustive()
    }
}

fn text(error: impl fmt::Display) -> String {
    error.to_string()
}

fn signed(note: &SignedNote, signing: &SigningKey, key: &VerifierKey) -> NoteSignature {
    let signature = signing.sign(note.text().as_bytes());
    NoteSignature::new(key, signature.to_bytes().to_vec())
}

/// Keeps other processes from the file while the result lives.
fn lock(path: &Path) -> Result<FileLock, KeyError> {
    let mut lock = path.as_os_str().to_owned();
    lock.push(".lock");
    let lock = PathBuf::from(lock);
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false);
    let failed = |source| KeyError::Io {
        action: "lock",
        path: lock.clone(),
        source,
    };
    let file = private(&mut options).open(&lock).map_err(failed)?;
    match FileLock::exclusive(file) {
        Ok(lock) => Ok(lock),
        Err(TryLockError::WouldBlock) => Err(KeyError::InUse {
            path: path.to_owned(),
        }),
        Err(TryLockError::Error(source)) => Err(failed(source)),
    }
}
