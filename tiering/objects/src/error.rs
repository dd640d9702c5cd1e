//! The errors of object stores.

use std::io;
use std::path::PathBuf;

/// An object store cannot be used, or a request to it has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ObjectError {
    /// The URL names no store. It is not repeated, because it may contain a password.
    #[error(
        "the URL is not valid: {0}; write it like s3://bucket/prefix, az://container/prefix, gs://bucket/prefix or file:///directory"
    )]
    Url(&'static str),
    /// The file of credentials cannot be read.
    #[error("cannot read the credentials in {}", path.display())]
    CredentialsFile {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// There are no credentials, and the metadata service may not be asked.
    #[error(
        "there are no credentials for {url}: set {variables} in the environment or in the file of credentials, or allow the \
         cloud's metadata service with the setting `backup.metadata_service` or `cold.metadata_service`"
    )]
    NoCredentials {
        /// The store.
        url: String,
        /// The variables that would do.
        variables: &'static str,
    },
    /// The client cannot be set up.
    #[error("cannot open {url}: {cause}")]
    Open {
        /// The store.
        url: String,
        /// The cause.
        cause: String,
    },
    /// The store does not accept the credentials.
    #[error("access to {url} is denied: {cause}; check the credentials and their permissions")]
    Denied {
        /// The object.
        url: String,
        /// The store's answer.
        cause: String,
    },
    /// A lifecycle rule has moved an object to a class of storage that cannot be read at once.
    #[error(
        "{url} is in an archive class, such as Glacier; thaw it in the store, and remove the lifecycle rule that moved it"
    )]
    Archived {
        /// The object.
        url: String,
    },
    /// An object is larger than any that this program writes.
    #[error("{url} has {bytes} bytes, so another program wrote it; remove it")]
    TooLarge {
        /// The object.
        url: String,
        /// Its size.
        bytes: u64,
    },
    /// An object does not have the size that it was written with.
    #[error("it has {bytes} bytes instead of {expected}")]
    OtherSize {
        /// Its size.
        bytes: u64,
        /// The size that it should have.
        expected: u64,
    },
    /// A request has failed, also when it was repeated.
    #[error(
        "cannot {action} {url}: {cause}; check that the store exists, can be reached and has room, and try again"
    )]
    Request {
        /// What was tried.
        action: &'static str,
        /// The object.
        url: String,
        /// The cause.
        cause: String,
    },
}

/// The message of an error, with those of its causes that it does not quote already.
pub(crate) fn describe(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    for cause in std::iter::successors(error.source(), |cause| cause.source()) {
        let cause = cause.to_string();
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
