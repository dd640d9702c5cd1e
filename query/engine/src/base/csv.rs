//! Where LOAD CSV and `apoc.load.json` find their files. The engine opens none by itself: whoever owns it says which files
//! queries may read, and reads them.

use std::sync::Arc;

use retrograph_errors::ErrorCode;
use retrograph_graph::value::Value;

use super::error::{QueryError, RuntimeError, RuntimeKind};

/// Files that queries may read.
pub trait CsvSource: Send + Sync {
    /// Opens the file that a URL names. `is_over` tells whether the query has ended meanwhile.
    ///
    /// # Errors
    /// A message for the user: the URL names no file that queries may read, or it cannot be opened.
    fn open(
        &self,
        url: &str,
        terminator: u8,
        is_over: &dyn Fn() -> bool,
    ) -> Result<Box<dyn CsvFile>, String>;

    /// The same for a file of JSON.
    ///
    /// # Errors
    /// As above.
    fn open_json(&self, url: &str, is_over: &dyn Fn() -> bool) -> Result<JsonFile, String>;
}

/// The values of a file of JSON: its lines, or the items of its list. An error is a message for the user.
pub type JsonFile = Box<dyn Iterator<Item = Result<Value, String>>>;

/// An open CSV file.
pub trait CsvFile {
    /// Reads the next record into `fields`, in place of what they hold: none for a field without
    /// anything in it, which `""` is not. Gives the line on which the record begins, none at the end.
    /// `is_over` tells whether the query has ended while empty lines are passed over.
    ///
    /// # Errors
    /// A message for the user with file, line and column.
    fn read(
        &mut self,
        fields: &mut Vec<Option<Arc<str>>>,
        is_over: &dyn Fn() -> bool,
    ) -> Result<Option<u64>, String>;

    /// Whether the error that was last returned is about one record, behind which reading can go on.
    fn can_go_on(&self) -> bool {
        false
    }

    /// Whether fields beyond those of the header are ignored.
    fn ignores_extra_fields(&self) -> bool {
        false
    }
}

/// The error about a file that cannot be read.
pub(crate) fn failed(message: impl Into<String>) -> QueryError {
    RuntimeError::new(RuntimeKind::ArgumentError, "LoadCsvFailed", message)
        .with_code(ErrorCode::FileNotRead)
        .into()
}

/// The error where queries may read no files at all.
pub(crate) fn no_folder() -> QueryError {
    failed(
        "LOAD CSV reads files of an import folder only, and none is configured; name one with \
         --import-dir, or list hosts in the setting `import_hosts`",
    )
}
