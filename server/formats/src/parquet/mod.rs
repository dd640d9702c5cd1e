//! A Parquet file as a table. The field `b` of a struct `a` is the column `a_b`, and a list of structs gives a list for each field.

mod values;

use std::fs::File;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use parquet::column::reader::{ColumnReader, ColumnReaderImpl};
use parquet::data_type::DataType;
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::schema::types::{ColumnDescPtr, ColumnDescriptor};
use retrograph_graph::value::Value;
use retrograph_ingest::Progress;
use retrograph_ingest::table::{Next, Table};

use self::values::Meaning;
use crate::invalid;

/// So many rows are decoded at once.
const BATCH_ROWS: usize = 1_024;

/// See the module.
pub struct ParquetTable {
    file: SerializedFileReader<File>,
    names: Vec<String>,
    columns: Vec<Column>,
    /// The next row group, and how many rows are left of the current one and of its decoded batch.
    group: usize,
    left_in_group: usize,
    left_in_batch: usize,
    row: u64,
}

struct Column {
    descriptor: ColumnDescPtr,
    is_ignored: bool,
    reader: Option<ColumnReader>,
    cells: std::vec::IntoIter<Value>,
}

/// The library panics on some damaged files.
fn guarded<T>(read: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    catch_unwind(AssertUnwindSafe(read))
        .unwrap_or_else(|_| Err(invalid("the Parquet file is damaged")))
}

fn name_of(column: &ColumnDescriptor) -> String {
    let is_plumbing = |part: &&str| {
        column.max_rep_level() > 0
            && ["list", "element", "item", "bag", "array", "key_value"].contains(part)
    };
    let mut parts = column.path().parts().iter().map(String::as_str);
    Vec::from_iter(
        parts
            .next()
            .into_iter()
            .chain(parts.filter(|part| !is_plumbing(part))),
    )
    .join("_")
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
        let descriptors = file
            .metadata()
            .file_metadata()
            .schema_descr()
            .columns()
            .to_vec();
        let names = Vec::from_iter(descriptors.iter().map(|it| name_of(it)));
        // pandas stores the numbers of its rows under this name.
        let column = |(descriptor, name): (_, &String)| Column {
            descriptor,
            is_ignored: name == "__index_level_0__",
            reader: None,
            cells: Vec::new().into_iter(),
        };
        let columns = descriptors.into_iter().zip(&names).map(column).collect();
        Ok(Self {
            file,
            names,
            columns,
            group: 0,
            left_in_group: 0,
            left_in_batch: 0,
            row: 0,
        })
    }

    /// Decodes the next rows; none at the end.
    fn decode_batch(&mut self) -> io::Result<()> {
        while self.left_in_group == 0 && self.group < self.file.num_row_groups() {
            let group = self.file.get_row_group(self.group).map_err(invalid)?;
            self.left_in_group = usize::try_from(group.metadata().num_rows()).map_err(invalid)?;
            for (at, column) in self
                .columns
                .iter_mut()
                .enumerate()
                .filter(|(_, it)| !it.is_ignored)
            {
                column.reader = Some(group.get_column_reader(at).map_err(invalid)?);
            }
            self.group += 1;
        }
        let rows = self.left_in_group.min(BATCH_ROWS);
        for (column, name) in self
            .columns
            .iter_mut()
            .zip(&self.names)
            .filter(|_| rows > 0)
        {
            let cells = column
                .decode(rows)
                .map_err(|error| invalid(format!("column `{name}`: {error}")))?;
            column.cells = cells.into_iter();
        }
        (self.left_in_group, self.left_in_batch) = (self.left_in_group - rows, rows);
        Ok(())
    }
}

impl Column {
    fn decode(&mut self, rows: usize) -> io::Result<Vec<Value>> {
        let Some(reader) = &mut self.reader else {
            return Ok(Vec::new());
        };
        let (of, meaning) = (&*self.descriptor, Meaning::of(&self.descriptor));
        if of.max_rep_level() > 1 {
            return Err(invalid(
                "a property cannot be a list of lists; leave it out with --column NAME:IGNORE",
            ));
        }
        match reader {
            ColumnReader::BoolColumnReader(reader) => cells(reader, of, rows, Value::Bool),
            ColumnReader::Int32ColumnReader(reader) if meaning == Meaning::Unsigned => {
                cells(reader, of, rows, |it| Value::Int(it.cast_unsigned().into()))
            }
            ColumnReader::Int32ColumnReader(reader) => {
                cells(reader, of, rows, |it| meaning.of_integer(it.into()))
            }
            ColumnReader::Int64ColumnReader(reader) => {
                cells(reader, of, rows, |it| meaning.of_integer(it))
            }
            ColumnReader::Int96ColumnReader(reader) => {
                cells(reader, of, rows, |it| values::of_int96(&it))
            }
            ColumnReader::FloatColumnReader(reader) => {
                cells(reader, of, rows, |it| Value::Float(it.into()))
            }
            ColumnReader::DoubleColumnReader(reader) => cells(reader, of, rows, Value::Float),
            ColumnReader::ByteArrayColumnReader(reader) => {
                cells(reader, of, rows, |it| meaning.of_bytes(it.data()))
            }
            ColumnReader::FixedLenByteArrayColumnReader(reader) => {
                cells(reader, of, rows, |it| meaning.of_bytes(it.data()))
            }
        }
    }
}

/// Reads some rows of a column. Definition levels tell nulls and empty lists, and repetition levels tell where a row begins.
fn cells<T: DataType>(
    reader: &mut ColumnReaderImpl<T>,
    of: &ColumnDescriptor,
    rows: usize,
    convert: impl Fn(T::T) -> Value,
) -> io::Result<Vec<Value>> {
    let (mut definitions, mut repetitions, mut values) = (Vec::new(), Vec::new(), Vec::new());
    let (read, ..) = reader
        .read_records(
            rows,
            Some(&mut definitions),
            Some(&mut repetitions),
            &mut values,
        )
        .map_err(invalid)?;
    if read != rows {
        return Err(invalid("it has fewer rows than the file declares"));
    }
    let mut values = values.into_iter().map(convert);
    if of.max_def_level() == 0 {
        return Ok(values.collect());
    }
    let mut value = |level: &i16| {
        if *level == of.max_def_level() {
            values.next().unwrap_or_default()
        } else {
            Value::Null
        }
    };
    if of.max_rep_level() == 0 {
        return Ok(definitions.iter().map(value).collect());
    }
    let (mut cells, mut rest, of_item) = (
        Vec::with_capacity(rows),
        &definitions[..],
        of.repeated_ancestor_def_level(),
    );
    for row in repetitions.chunk_by(|_, next| *next > 0) {
        let (levels, later) = rest
            .split_at_checked(row.len())
            .ok_or_else(|| invalid("its levels are damaged"))?;
        rest = later;
        cells.push(match levels[0] {
            level if level >= of_item => Value::List(levels.iter().map(&mut value).collect()),
            level if level == of_item - 1 => Value::list([]),
            _ => Value::Null,
        });
    }
    Ok(cells)
}

impl Table for ParquetTable {
    fn columns(&self) -> &[String] {
        &self.names
    }

    fn ignore(&mut self, column: usize) {
        self.columns[column].is_ignored = true;
    }

    fn read(&mut self, row: &mut Vec<Value>) -> io::Result<Next> {
        if self.left_in_batch == 0 {
            guarded(|| self.decode_batch())?;
        }
        let Some(left) = self.left_in_batch.checked_sub(1) else {
            return Ok(Next::End);
        };
        (self.left_in_batch, self.row) = (left, self.row + 1);
        row.clear();
        row.extend(
            self.columns
                .iter_mut()
                .map(|column| column.cells.next().unwrap_or_default()),
        );
        Ok(Next::Row(self.row))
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
