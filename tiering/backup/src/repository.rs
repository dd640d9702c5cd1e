//! Opening a repository, and reading and writing its encrypted objects.

use std::path::Path;

use retrograph_objects::{Credentials, Objects};
use serde::{Deserialize, Serialize};

use crate::error::{BackupError, Result};
use crate::index::INDEXES;
use crate::key::RepositoryKey;

const DESCRIPTOR: &str = "repository.json";
const FORMAT: u32 = 1;

pub(crate) const MISSING: &str = "is missing";
pub(crate) const ALTERED: &str = "is truncated, altered or from another repository";

/// What a repository says about itself. Nothing in it is needed to read the other objects.
#[derive(Serialize, Deserialize)]
struct Descriptor {
    format: u32,
    key: String,
    /// The id of the graph `system`, which a restore of everything keeps.
    database: String,
}

/// Encrypted backups and the archived log of one database, at a URL.
pub struct Repository {
    pub(crate) objects: Objects,
    pub(crate) key: RepositoryKey,
    /// The id of its database, unless the descriptor is lost.
    pub(crate) database: Option<String>,
    /// Whether the bucket keeps versions of objects, as it does under Object Lock.
    pub(crate) is_versioned: bool,
}

impl Repository {
    /// Opens a repository that exists.
    ///
    /// # Errors
    /// There is none, it cannot be reached, or it has another key.
    pub fn open(url: &str, credentials: &Credentials, key: RepositoryKey) -> Result<Self> {
        let repository = Self::read(Objects::open(url, credentials, false)?, key)?;
        if repository.database.is_none() && repository.objects.list(INDEXES)?.is_empty() {
            return Err(BackupError::NoRepository(url.to_owned()));
        }
        Ok(repository)
    }

    /// Opens the repository of a database, and creates it if there is none. `key` is told whether the repository is new.
    pub(crate) fn open_to_write(
        url: &str,
        credentials: &Credentials,
        database: &str,
        key: impl FnOnce(bool) -> Result<RepositoryKey>,
    ) -> Result<Self> {
        let objects = Objects::open(url, credentials, true)?;
        let is_described = objects.get(DESCRIPTOR, None)?.is_some();
        let older = if is_described {
            None
        } else {
            objects.list(INDEXES)?.pop()
        };
        let mut repository = Self::read(objects, key(!is_described && older.is_none())?)?;
        if repository.database.is_none() {
            // If the descriptor was lost, the last backup says whose repository it is, and it opens only with the right key.
            let owner = older
                .map(|index| repository.read_index(&index.name))
                .transpose()?;
            let database = owner.map_or_else(|| database.to_owned(), |backup| backup.database);
            let descriptor = Descriptor {
                format: FORMAT,
                key: repository.key.public(),
                database,
            };
            repository
                .objects
                .create(DESCRIPTOR, to_json(&descriptor))?;
            // Another database may have been first.
            repository = Self::read(repository.objects, repository.key)?;
        }
        match repository.database.as_deref() == Some(database) {
            true => Ok(repository),
            false => Err(BackupError::OtherDatabase(url.to_owned())),
        }
    }

    /// Whether a URL has any object of a repository.
    pub(crate) fn exists(url: &str, credentials: &Credentials) -> Result<bool> {
        let objects = Objects::open(url, credentials, true)?;
        Ok(objects.size(DESCRIPTOR)?.is_some() || !objects.list(crate::chunks::CHUNKS)?.is_empty())
    }

    fn read(objects: Objects, key: RepositoryKey) -> Result<Self> {
        let mut repository = Self {
            objects,
            key,
            database: None,
            is_versioned: false,
        };
        let Some(object) = repository.objects.get(DESCRIPTOR, None)? else {
            return Ok(repository);
        };
        let unreadable = |_| {
            repository.damaged(
                DESCRIPTOR,
                ALTERED,
                "delete it, and the next backup writes it again",
            )
        };
        let descriptor: Descriptor = serde_json::from_slice(&object.bytes).map_err(unreadable)?;
        let url = repository.url().to_owned();
        if descriptor.format > FORMAT {
            return Err(BackupError::NewerFormat {
                url,
                format: descriptor.format,
            });
        }
        if descriptor.key != repository.key.public() {
            return Err(BackupError::WrongKey(url));
        }
        repository.database = Some(descriptor.database);
        repository.is_versioned = object.version.is_some_and(|version| version != "null");
        Ok(repository)
    }

    /// Its URL.
    #[must_use]
    pub fn url(&self) -> &str {
        self.objects.url()
    }

    pub(crate) fn damaged(
        &self,
        name: &str,
        fault: &'static str,
        remedy: &'static str,
    ) -> BackupError {
        BackupError::Damaged {
            url: self.objects.url_of(name),
            fault,
            remedy,
        }
    }

    pub(crate) fn seal(&self, name: &str, content: &[u8]) -> Result<Vec<u8>> {
        self.key
            .seal(name, content)
            .map_err(BackupError::file("encrypt", Path::new(name)))
    }

    /// Reads and decrypts an object. An object that is hidden or overwritten is still read by its version.
    pub(crate) fn get(
        &self,
        name: &str,
        version: Option<&str>,
        remedy: &'static str,
    ) -> Result<Vec<u8>> {
        let read = |version| match self.objects.get(name, version)? {
            None => Err(self.damaged(name, MISSING, remedy)),
            Some(object) => self
                .key
                .open(name, object.bytes)
                .ok_or_else(|| self.damaged(name, ALTERED, remedy)),
        };
        // The name comes first, because a copy of the bucket has other versions.
        match read(None) {
            Err(error) if error.is_damage() && version.is_some() => read(version).or(Err(error)),
            read => read,
        }
    }
}

/// The records of this crate have only texts, numbers and lists, which JSON can always hold.
pub(crate) fn to_json(record: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(record).unwrap_or_default()
}
