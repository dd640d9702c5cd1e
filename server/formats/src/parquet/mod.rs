//! A Parquet file as a table. The field `b` of a struct `a` is the column `a_b`, and a list of structs gives a list for each field.

mod column;
mod names;
mod values;

use std::fs::File;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use parquet::basic::Encoding;
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::reader::{FileReader, SerializedFileReader};
use retrograph_graph::value::Value;
use retrograph_ingest::table::{Next, Table};
use retrograph_ingest::{Progress, RECORD_BYTES_MAX, archive};

use self::column::{Column, ITEMS_MAX};
use self::values::Meaning;
use crate::invalid;

/// The most rows that are decoded at once, and about the most bytes of one column.
const BATCH_ROWS_MAX: usize = 1_024;
const BATCH_BYTES_MAX: usize = 16 << 20;

/// An open Parquet file.
pub struct ParquetTable {
    path: PathBuf,
    file: SerializedFileReader<File>,
    /// The names of the file's columns, and then those of its partition.
    names: Vec<String>,
    columns: Vec<Column>,
    partition: Vec<Value>,
    /// Is told of each decimal column that is rounded to floats, and of how many of its values lose digits. Without it, such a
    /// column becomes text.
    on_rounding: Option<fn(&str, u64)>,
    /// The next row group, and how many rows are left of the current one and of its decoded batch.
    group: usize,
    left_in_group: usize,
    left_in_batch: usize,
    batch_rows: usize,
    row: u64,
}

/// The library panics on some damaged files.
fn guarded<T>(read: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    catch_unwind(AssertUnwindSafe(read))
        .unwrap_or_else(|_| Err(invalid("the Parquet file is damaged")))
}

/// How many rows of a column chunk are decoded at once.
fn batch_rows(chunk: &ColumnChunkMetaData, rows: usize) -> usize {
    let mut bytes = chunk.uncompressed_size().unsigned_abs() as usize;
    // Each value may repeat the one before it, and is then a copy.
    if chunk.encodings().any(|it| it == Encoding::DELTA_BYTE_ARRAY) {
        bytes = bytes.saturating_mul(64);
    }
    let bytes = bytes.saturating_add(
        (chunk.num_values().unsigned_abs() as usize).saturating_mul(size_of::<Value>()),
    );
    (BATCH_BYTES_MAX / (bytes / rows.max(1)).max(1)).clamp(1, BATCH_ROWS_MAX)
}

impl ParquetTable {
    /// Opens a file.
    ///
    /// # Errors
    /// It cannot be read, or is no Parquet file.
    pub fn open(path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        let file = guarded(|| {
            SerializedFileReader::new(file)
                .map_err(|error| invalid(format!("it is no whole Parquet file: {error}")))
        })?;
        let schema = file.metadata().file_metadata().schema_descr();
        let mut names = guarded(|| Ok(names::of_columns(schema)))?;
        let mut columns = Vec::from_iter(schema.columns().iter().cloned().map(Column::new));
        // pandas stores the numbers of its rows under this name.
        for (column, name) in columns.iter_mut().zip(&names) {
            column.is_ignored = name == "__index_level_0__";
        }
        let mut partition = Vec::new();
        for (name, value) in names::of_partitions(path) {
            if !names.contains(&name) {
                names.push(name);
                partition.push(value);
            }
        }
        Ok(Self {
            path: path.to_owned(),
            file,
            names,
            columns,
            partition,
            on_rounding: None,
            group: 0,
            left_in_group: 0,
            left_in_batch: 0,
            batch_rows: BATCH_ROWS_MAX,
            row: 0,
        })
    }

    /// Has a column of decimals rounded to floats, rather than read as text, if a float would lose a digit of one of them.
    /// `tell` gets the name of the column and the number of such values.
    #[must_use]
    pub fn rounding(self, tell: fn(&str, u64)) -> Self {
        Self {
            on_rounding: Some(tell),
            ..self
        }
    }

    /// Gives each column of wide numbers one type. If a value fits no number, the column is text or, for fractions, rounded.
    fn choose_types(&mut self) -> io::Result<()> {
        let wide = Vec::from_iter((0..self.columns.len()).filter(|at| {
            let column = &self.columns[*at];
            !column.is_ignored && column.meaning.may_overflow(&column.descriptor)
        }));
        if wide.is_empty() {
            return Ok(());
        }
        let (mut scan, mut row) = (Self::open(&self.path)?, Vec::new());
        for (at, column) in scan.columns.iter_mut().enumerate() {
            column.is_ignored = !wide.contains(&at);
        }
        let mut inexact = vec![0; self.columns.len()];
        while !matches!(scan.next_row(&mut row)?, Next::End) {
            for ((column, cell), inexact) in self.columns.iter_mut().zip(&row).zip(&mut inexact) {
                let is_text = |value: &Value| matches!(value, Value::String(_));
                if is_text(cell) || matches!(cell, Value::List(items) if items.iter().any(is_text))
                {
                    *inexact += 1;
                    column.meaning = match column.meaning {
                        Meaning::Decimal(scale @ 1..) | Meaning::Rounded(scale)
                            if self.on_rounding.is_some() =>
                        {
                            Meaning::Rounded(scale)
                        }
                        other => other.as_text(),
                    };
                }
            }
        }
        for ((column, name), inexact) in self.columns.iter().zip(&self.names).zip(inexact) {
            if let (Meaning::Rounded(_), Some(tell)) = (column.meaning, self.on_rounding) {
                tell(name, inexact);
            }
        }
        Ok(())
    }

    /// Decodes the next rows; none at the end. Returns why the rest of the row group cannot be decoded, if it is too large.
    fn decode_batch(&mut self) -> io::Result<Option<String>> {
        let of_column = |name: &str, error: io::Error| format!("column `{name}`: {error}");
        while self.left_in_group == 0 && self.group < self.file.num_row_groups() {
            let group = self.file.get_row_group(self.group).map_err(invalid)?;
            self.left_in_group = usize::try_from(group.metadata().num_rows()).map_err(invalid)?;
            (self.group, self.batch_rows) = (self.group + 1, BATCH_ROWS_MAX);
            for (at, column) in self
                .columns
                .iter_mut()
                .enumerate()
                .filter(|(_, it)| !it.is_ignored)
            {
                let (chunk, name) = (group.metadata().column(at), &self.names[at]);
                let [packed, unpacked] =
                    [chunk.compressed_size(), chunk.uncompressed_size()].map(i64::unsigned_abs);
                if let Err(error) = archive::check_expansion(packed, unpacked) {
                    return Ok(Some(of_column(name, error)));
                }
                self.batch_rows = self.batch_rows.min(batch_rows(chunk, self.left_in_group));
                let pages = group.get_column_page_reader(at).map_err(invalid)?;
                column
                    .begin(pages)
                    .map_err(|error| invalid(of_column(name, error)))?;
            }
        }
        let rows = self.left_in_group.min(self.batch_rows);
        for (column, name) in self
            .columns
            .iter_mut()
            .zip(&self.names)
            .filter(|_| rows > 0)
        {
            match column.decode(rows) {
                Err(_) if column.has_overflowed() => {
                    return Ok(Some(format!(
                        "column `{name}`: a list has more than {ITEMS_MAX} items"
                    )));
                }
                decoded => decoded.map_err(|error| invalid(of_column(name, error)))?,
            }
        }
        (self.left_in_group, self.left_in_batch) = (self.left_in_group - rows, rows);
        Ok(None)
    }

    fn next_row(&mut self, row: &mut Vec<Value>) -> io::Result<Next> {
        row.clear();
        if self.left_in_batch == 0
            && let Some(mut reason) = guarded(|| self.decode_batch())?
        {
            let first = self.row + 1;
            self.row = self
                .row
                .saturating_add(std::mem::take(&mut self.left_in_group) as u64);
            if self.row > first {
                reason += &format!(
                    "; this rejects the rest of the row group, up to row {}",
                    self.row
                );
            }
            return Ok(Next::Malformed(first, reason, String::new()));
        }
        let Some(left) = self.left_in_batch.checked_sub(1) else {
            return Ok(Next::End);
        };
        (self.left_in_batch, self.row) = (left, self.row + 1);
        let (mut room, mut fits) = (RECORD_BYTES_MAX, true);
        for column in &mut self.columns {
            let cell = column.next_cell(&mut room);
            fits &= cell.is_some();
            row.push(cell.unwrap_or_default());
        }
        row.extend(self.partition.iter().cloned());
        Ok(match fits {
            true => Next::Row(self.row),
            false => Next::Malformed(
                self.row,
                format!("the row has more than {RECORD_BYTES_MAX} bytes"),
                String::new(),
            ),
        })
    }
}

impl Table for ParquetTable {
    fn columns(&self) -> &[String] {
        &self.names
    }

    fn ignore(&mut self, column: usize) {
        if let Some(column) = self.columns.get_mut(column) {
            column.is_ignored = true;
        }
    }

    fn read_as_text(&mut self, column: usize) {
        if let Some(column) = self.columns.get_mut(column) {
            column.meaning = column.meaning.as_text();
        }
    }

    fn read(&mut self, row: &mut Vec<Value>) -> io::Result<Next> {
        if self.group == 0 {
            self.choose_types()?;
        }
        self.next_row(row)
    }

    fn has_typed_header(&self) -> bool {
        false
    }

    fn progress(&self) -> Progress {
        Progress {
            done: self.row,
            total: self
                .file
                .metadata()
                .file_metadata()
                .num_rows()
                .unsigned_abs(),
        }
    }
}
