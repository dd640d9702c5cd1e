//! Why an export failed.

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};

use parquet::errors::ParquetError;
use retrograph_graph::GraphError;

/// A graph was not exported.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ExportError {
    /// The graph cannot be read.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// Another source of rows failed.
    #[error(transparent)]
    Source(Box<dyn Error + Send + Sync>),
    /// A file cannot be written.
    #[error("cannot write {}", path.display())]
    Write {
        /// The file or its directory.
        path: PathBuf,
        /// The cause.
        #[source]
        source: Box<dyn Error + Send + Sync>,
    },
}

impl ExportError {
    pub(crate) fn of_file(path: &Path, error: io::Error) -> Self {
        Self::Write {
            path: path.into(),
            source: error.into(),
        }
    }

    pub(crate) fn of_parquet(path: &Path, error: ParquetError) -> Self {
        let source = match error {
            ParquetError::External(cause) => cause,
            other => other.into(),
        };
        Self::Write {
            path: path.into(),
            source,
        }
    }
}
