//! The requests to a store.

use std::ops::Range;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};
use std::{io, thread};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use object_store::path::Path;
use object_store::{
    Error, GetOptions, GetResult, ObjectMeta, ObjectStore, ObjectStoreExt, PutMode,
};
use retrograph_runtime::Backoff;
use tokio::runtime::{Builder, Runtime};

use crate::connect::connect;
use crate::error::describe;
use crate::{Credentials, ObjectError};

/// No larger object is read into memory.
const OBJECT_BYTES_MAX: u64 = 1 << 30;
/// The objects of a listing that one request asks for.
const PAGE_OBJECTS: usize = 5_000;
/// The pauses before a failed request is repeated.
const PAUSES: Backoff = Backoff {
    first: Duration::from_millis(300),
    max: Duration::from_secs(3),
};
/// How often a request is repeated.
const REPEATS: u32 = 4;
/// An attempt fails if the store is silent for so long.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// The progress of an upload cannot be seen, so an upload gets the time that it takes at so many bytes a second.
const UPLOAD_RATE_MIN: u64 = 32 << 10;
/// A request is not repeated after this time.
const RETRY_TIME: Duration = Duration::from_secs(45);

static RUNTIME: LazyLock<io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread()
        .worker_threads(2)
        .thread_name("retrograph-objects")
        .enable_all()
        .build()
});

fn transient(cause: &str) -> Error {
    Error::Generic {
        store: "object store",
        source: cause.into(),
    }
}

/// Waits for the store, but not for ever. A directory is waited for as long as it takes.
async fn within<T>(
    time: Option<Duration>,
    answer: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let Some(time) = time else {
        return answer.await;
    };
    let answered = tokio::time::timeout(time, answer).await;
    answered.unwrap_or_else(|_| {
        Err(transient(&format!(
            "no answer in {} seconds",
            time.as_secs()
        )))
    })
}

/// An object that was read.
#[derive(Debug)]
pub struct Object {
    /// Its content.
    pub bytes: Vec<u8>,
    /// Its version, in a bucket that keeps versions.
    pub version: Option<String>,
}

/// An object in a listing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Listed {
    /// Its name below the URL of the store.
    pub name: String,
    /// Its size.
    pub bytes: u64,
}

/// The objects below a URL. All methods block, so none may be called by an asynchronous task.
#[derive(Clone, Debug)]
pub struct Objects {
    url: String,
    store: Arc<dyn ObjectStore>,
    runtime: &'static Runtime,
}

impl Objects {
    /// Prepares requests to a store. A directory is created if `creates` says so; a bucket has to exist.
    ///
    /// # Errors
    /// The URL is wrong, or there are no credentials for it.
    pub fn open(url: &str, credentials: &Credentials, creates: bool) -> Result<Self, ObjectError> {
        let store = connect(url, credentials, creates)?;
        let url = url.trim_end_matches('/').to_owned();
        match &*RUNTIME {
            Ok(runtime) => Ok(Self {
                url,
                store,
                runtime,
            }),
            Err(error) => Err(ObjectError::Open {
                url,
                cause: describe(error),
            }),
        }
    }

    /// Checks the URL and the credentials, as far as that needs no request. A directory need not exist yet.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn check(url: &str, credentials: &Credentials) -> Result<(), ObjectError> {
        match connect(url, credentials, false) {
            Err(ObjectError::Open { .. }) if url.starts_with("file:") => Ok(()),
            connected => connected.map(drop),
        }
    }

    /// The URL of the store.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// The URL of an object.
    #[must_use]
    pub fn url_of(&self, name: &str) -> String {
        format!("{}/{name}", self.url)
    }

    /// Writes an object durably, unless one of that name exists. Returns its version, in a bucket that keeps versions.
    ///
    /// # Errors
    /// The request fails.
    pub fn create(&self, name: &str, bytes: Vec<u8>) -> Result<Option<String>, ObjectError> {
        let (path, bytes) = (Path::from(name), Bytes::from(bytes));
        let time = self
            .patience()
            .map(|time| time + Duration::from_secs(bytes.len() as u64 / UPLOAD_RATE_MIN));
        self.request("write", name, async || {
            let put = self
                .store
                .put_opts(&path, bytes.clone().into(), PutMode::Create.into());
            match within(time, put).await {
                // An earlier attempt may have succeeded although its answer was lost.
                Err(Error::AlreadyExists { .. }) => match self.head(&path).await {
                    // S3 also answers so while another conditional write is under way, and asks for a retry.
                    Err(Error::NotFound { .. }) => {
                        Err(transient("the write conflicted with another one"))
                    }
                    found => Ok(found?.version),
                },
                written => Ok(written?.version),
            }
        })
    }

    fn patience(&self) -> Option<Duration> {
        (!self.url.starts_with("file:")).then_some(SILENCE_MAX)
    }

    async fn head(&self, path: &Path) -> Result<ObjectMeta, Error> {
        within(self.patience(), self.store.head(path)).await
    }

    async fn begin_get(&self, path: &Path, options: GetOptions) -> Result<GetResult, Error> {
        within(self.patience(), self.store.get_opts(path, options)).await
    }

    /// The content of an answer, however long it takes while it keeps coming.
    async fn content(&self, found: GetResult) -> Result<Vec<u8>, Error> {
        if self.patience().is_none() {
            return Ok(found.bytes().await?.into());
        }
        let mut content = Vec::with_capacity((found.range.end - found.range.start) as usize);
        let mut pieces = found.into_stream();
        while let Some(piece) = within(self.patience(), pieces.try_next()).await? {
            content.extend_from_slice(&piece);
        }
        Ok(content)
    }

    /// Reads an object, or a version of it. Returns none if there is none.
    ///
    /// # Errors
    /// The request fails, or the object has more than 1 GiB.
    pub fn get(&self, name: &str, version: Option<&str>) -> Result<Option<Object>, ObjectError> {
        let path = Path::from(name);
        let found = self.request("read", name, async || {
            let options = GetOptions {
                version: version.map(str::to_owned),
                ..GetOptions::default()
            };
            let found = match self.begin_get(&path, options).await {
                Err(Error::NotFound { .. }) => return Ok(Ok(None)),
                found => found?,
            };
            if found.meta.size > OBJECT_BYTES_MAX {
                return Ok(Err(found.meta.size));
            }
            let version = found.meta.version.clone();
            Ok(Ok(Some(Object {
                bytes: self.content(found).await?,
                version,
            })))
        })?;
        found.map_err(|bytes| ObjectError::TooLarge {
            url: self.url_of(name),
            bytes,
        })
    }

    /// Reads a part of an object that has a known size. Returns none if there is no such object.
    ///
    /// # Errors
    /// The request fails, or the object has another size.
    pub fn get_range(
        &self,
        name: &str,
        range: Range<u64>,
        size: u64,
    ) -> Result<Option<Bytes>, ObjectError> {
        let path = Path::from(name);
        let found = self.request("read", name, async || {
            let options = GetOptions {
                range: Some(range.clone().into()),
                ..GetOptions::default()
            };
            match self.begin_get(&path, options).await {
                Ok(found) if found.meta.size == size => {
                    Ok(Ok(Some(self.content(found).await?.into())))
                }
                Ok(found) => Ok(Err(found.meta.size)),
                Err(Error::NotFound { .. }) => Ok(Ok(None)),
                // Stores refuse a range that begins after the end of a truncated object, each with an error of its own.
                Err(error) => match self.head(&path).await {
                    Ok(found) if found.size != size => Ok(Err(found.size)),
                    _ => Err(error),
                },
            }
        })?;
        found.map_err(|bytes| ObjectError::OtherSize {
            bytes,
            expected: size,
        })
    }

    /// The current version of an object, in a bucket that keeps versions.
    ///
    /// # Errors
    /// The request fails, or there is no such object.
    pub fn version(&self, name: &str) -> Result<Option<String>, ObjectError> {
        let path = Path::from(name);
        self.request("read", name, async || Ok(self.head(&path).await?.version))
    }

    /// The size of an object; none if there is no such object.
    ///
    /// # Errors
    /// The request fails.
    pub fn size(&self, name: &str) -> Result<Option<u64>, ObjectError> {
        let path = Path::from(name);
        self.request("read", name, async || match self.head(&path).await {
            Err(Error::NotFound { .. }) => Ok(None),
            found => Ok(Some(found?.size)),
        })
    }

    /// All objects below a folder, by name.
    ///
    /// # Errors
    /// The request fails.
    pub fn list(&self, folder: &str) -> Result<Vec<Listed>, ObjectError> {
        let path = Path::from(folder);
        let mut listed = Vec::<Listed>::new();
        // A listing is fetched in parts, so that a failure repeats only one part. Buckets list their objects by name.
        loop {
            let (page, is_last) = self.request("list", folder, async || {
                let mut found = match listed.last() {
                    Some(last) => self
                        .store
                        .list_with_offset(Some(&path), &Path::parse(&last.name)?),
                    None => self.store.list(Some(&path)),
                };
                let (mut page, mut is_ordered) = (Vec::<Listed>::new(), self.patience().is_some());
                while let Some(meta) = within(self.patience(), found.try_next()).await? {
                    let name = String::from(meta.location);
                    is_ordered &= page.last().is_none_or(|last| last.name < name);
                    page.push(Listed {
                        name,
                        bytes: meta.size,
                    });
                    if is_ordered && page.len() == PAGE_OBJECTS {
                        return Ok((page, false));
                    }
                }
                Ok((page, true))
            })?;
            listed.extend(page);
            if is_last {
                break;
            }
        }
        listed.sort_unstable();
        Ok(listed)
    }

    /// The folders directly below a folder, by name.
    ///
    /// # Errors
    /// The request fails.
    pub fn folders(&self, folder: &str) -> Result<Vec<String>, ObjectError> {
        let path = Path::from(folder);
        let found = self.request("list", folder, async || {
            within(self.patience(), self.store.list_with_delimiter(Some(&path))).await
        })?;
        let mut folders: Vec<_> = found
            .common_prefixes
            .into_iter()
            .map(String::from)
            .collect();
        folders.sort_unstable();
        Ok(folders)
    }

    /// Deletes objects. It is no error if some do not exist.
    ///
    /// # Errors
    /// A request fails.
    pub fn delete(&self, names: &[String]) -> Result<(), ObjectError> {
        for batch in names.chunks(256) {
            self.request("delete", &batch[0], async || {
                let paths: Vec<_> = batch
                    .iter()
                    .map(|name| Ok(Path::from(name.as_str())))
                    .collect();
                let mut results = self.store.delete_stream(stream::iter(paths).boxed());
                loop {
                    match within(self.patience(), results.try_next()).await {
                        Ok(None) => return Ok(()),
                        Ok(Some(_)) | Err(Error::NotFound { .. }) => {}
                        Err(error) => return Err(error),
                    }
                }
            })?;
        }
        Ok(())
    }

    /// Sends a request, and repeats it while its failure may pass.
    fn request<T>(
        &self,
        action: &'static str,
        name: &str,
        send: impl AsyncFn() -> Result<T, Error>,
    ) -> Result<T, ObjectError> {
        let (begun, mut pauses) = (
            Instant::now(),
            (1..=REPEATS).map(|failures| PAUSES.pause(failures)),
        );
        loop {
            let error = match self.runtime.block_on(send()) {
                Ok(answer) => return Ok(answer),
                Err(error) => error,
            };
            let (url, cause) = (self.url_of(name), describe(&error));
            if ["InvalidObjectState", "BlobArchived"]
                .iter()
                .any(|code| cause.contains(code))
            {
                return Err(ObjectError::Archived { url });
            }
            let may_pass = matches!(error, Error::Generic { .. })
                && !self.url.starts_with("file:")
                && begun.elapsed() < RETRY_TIME;
            if let Some(pause) = pauses.next().filter(|_| may_pass) {
                thread::sleep(pause);
                continue;
            }
            return Err(match error {
                Error::PermissionDenied { .. } | Error::Unauthenticated { .. } => {
                    ObjectError::Denied { url, cause }
                }
                _ => ObjectError::Request { action, url, cause },
            });
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn an_object_is_never_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let url = format!("file://{}/new folder/", directory.path().display());
        assert!(Objects::open(&url, &Credentials::default(), false).is_err());
        let objects = Objects::open(&url, &Credentials::default(), true).unwrap();
        objects.create("a/b/c", b"first".to_vec()).unwrap();
        objects.create("a/b/c", b"second".to_vec()).unwrap();
        assert_eq!(objects.get("a/b/c", None).unwrap().unwrap().bytes, b"first");
        assert_eq!(objects.folders("a").unwrap(), ["a/b"]);
        objects
            .delete(&["a/none".to_owned(), "a/b/c".to_owned()])
            .unwrap();
        assert_eq!(objects.list("a").unwrap(), []);
    }
}
