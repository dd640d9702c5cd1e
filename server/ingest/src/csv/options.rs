//! Which CSV files are read, and how.

use std::path::PathBuf;
use std::sync::Arc;

use super::{Brackets, DecimalMark, Pattern};
use crate::Encoding;

/// Some files of one kind that share a header.
#[derive(Clone, Debug)]
pub struct FileGroup {
    /// Labels that every node of the files gets, or the type of their relationships.
    pub names: Vec<Arc<str>>,
    /// The first line of the first file is the header of all of them. A name may have `*` and `?`.
    pub files: Vec<PathBuf>,
}

impl FileGroup {
    /// Reads `[Label1:Label2=]header.csv,data.csv,…`.
    ///
    /// # Errors
    /// If no file is named.
    pub fn parse(text: &str) -> Result<Self, String> {
        let (names, files) = text.split_once('=').unwrap_or(("", text));
        let files: Vec<PathBuf> = files
            .split(',')
            .map(str::trim)
            .filter(|f| !f.is_empty())
            .map(PathBuf::from)
            .collect();
        if files.is_empty() {
            return Err(format!(
                "`{text}` names no file; write [Label=]file.csv[,file.csv…]"
            ));
        }
        let names = names.split(':').map(str::trim).filter(|n| !n.is_empty());
        Ok(Self {
            names: names.map(Arc::from).collect(),
            files,
        })
    }
}

/// How CSV files are read.
#[derive(Clone, Debug)]
pub struct CsvOptions {
    /// A file of statements that make constraints and indexes.
    pub schema: Option<PathBuf>,
    /// Files of nodes.
    pub nodes: Vec<FileGroup>,
    /// Files of relationships.
    pub relationships: Vec<FileGroup>,
    /// Between fields; if none is named, what the header line has between its columns.
    pub delimiter: Option<u8>,
    /// Between the items of a list. If none is named it is a semicolon, and a list of numbers that may have
    /// commas or blanks between its items is refused.
    pub array_delimiter: Option<char>,
    /// What brackets around a list mean; if it is not said, such a list is refused.
    pub brackets: Option<Brackets>,
    /// What columns hold, each written as the header would have it: `from:START_ID` for the column `from`.
    pub columns: Vec<String>,
    /// Around fields; none if quotes are characters like others.
    pub quote: Option<u8>,
    /// Texts that stand for no value. An unquoted `\N` always does.
    pub nulls: Vec<Arc<str>>,
    /// What stands before the decimals of numbers; if it is not said, a number in which a comma could
    /// stand for either is refused.
    pub decimal: Option<DecimalMark>,
    /// How dates are written that do not begin with the year.
    pub date_format: Option<Arc<Pattern>>,
    /// The encoding of files that do not say it themselves; UTF-8 if it is not named.
    pub encoding: Option<Encoding>,
    /// Where the objects of a JSON file have their records, such as `data.results`.
    pub records: Option<String>,
    /// Files after the first of a group begin with a header line of their own, to be skipped, as are lines
    /// that repeat the header. A first line that is the same as the header is skipped anyway.
    pub ignore_data_headers: bool,
    /// How many lines stand above the header of each file that has one.
    pub skip_lines: u64,
    /// Whether ids are integers where their column does not say so.
    pub has_integer_ids: bool,
    /// Whether `\"` within quotes is a quote, and `\\` a backslash.
    pub has_backslash_escapes: bool,
    /// Whether fields beyond those of the header are ignored.
    pub ignores_extra_columns: bool,
    /// Whether an empty string is no value.
    pub ignores_empty_strings: bool,
    /// Whether the blanks around fields are removed.
    pub trims_strings: bool,
    /// Rows are yielded in the order of their times.
    pub sort_by_time: bool,
}

impl Default for CsvOptions {
    fn default() -> Self {
        Self {
            schema: None,
            nodes: Vec::new(),
            relationships: Vec::new(),
            delimiter: None,
            array_delimiter: None,
            brackets: None,
            columns: Vec::new(),
            quote: Some(b'"'),
            nulls: Vec::new(),
            decimal: None,
            date_format: None,
            encoding: None,
            records: None,
            ignore_data_headers: false,
            skip_lines: 0,
            has_integer_ids: false,
            has_backslash_escapes: false,
            ignores_extra_columns: false,
            ignores_empty_strings: false,
            trims_strings: false,
            sort_by_time: false,
        }
    }
}

impl CsvOptions {
    /// What stands between the items of a list.
    pub(crate) fn item_delimiter(&self) -> char {
        self.array_delimiter.unwrap_or(';')
    }
}
