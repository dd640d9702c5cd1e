//! Writes one Parquet file row by row. Every column is optional, and holds single values or lists of them.

use std::io::Write;
use std::sync::Arc;

use bytes::Bytes;
use parquet::basic::{
    Compression, Encoding, LogicalType, Repetition, TimeUnit, Type as Physical, ZstdLevel,
};
use parquet::column::writer::ColumnWriter;
use parquet::data_type::ByteArray;
use parquet::errors::ParquetError;
use parquet::file::metadata::KeyValue;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::{ColumnPath, Type};

/// A row group is full at this many rows, which is what DuckDB scans in one piece.
const GROUP_ROWS_MAX: usize = 122_880;

/// A row group is also full when about this much is buffered, so that wide or long rows need no more memory.
const GROUP_BYTES_MAX: usize = 64 << 20;

/// What the levels of one value take in a buffer. A null takes as much.
const LEVEL_BYTES: usize = 4;

const ZSTD_LEVEL: i32 = 3;

/// The type of a single value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scalar {
    Boolean,
    Integer,

    Float,
    Double,
    String,
    Bytes,
    /// Bytes that mostly begin like those of the previous row.
    SortedBytes,
    /// Days since 1970.
    Date,
    /// Microseconds since 1970 in UTC.
    Instant,
    /// Microseconds since 1970 of a local calendar.
    LocalDateTime,
}

impl Scalar {
    /// The encoding of a column of single values, where that is smaller than a dictionary.
    const fn encoding(self) -> Option<Encoding> {
        match self {
            Self::Integer | Self::Instant | Self::LocalDateTime => {
                Some(Encoding::DELTA_BINARY_PACKED)
            }
            Self::SortedBytes => Some(Encoding::DELTA_BYTE_ARRAY),
            Self::Bytes => Some(Encoding::DELTA_LENGTH_BYTE_ARRAY),
            _ => None,
        }
    }

    fn field(self, name: &str, repetition: Repetition) -> Result<Type, ParquetError> {
        let timestamp = |is_utc| Some(LogicalType::timestamp(is_utc, TimeUnit::MICROS));
        let (physical, logical) = match self {
            Self::Boolean => (Physical::BOOLEAN, None),
            Self::Integer => (Physical::INT64, None),
            Self::Float => (Physical::FLOAT, None),
            Self::Double => (Physical::DOUBLE, None),
            Self::String => (Physical::BYTE_ARRAY, Some(LogicalType::String)),
            Self::Bytes | Self::SortedBytes => (Physical::BYTE_ARRAY, None),
            Self::Date => (Physical::INT32, Some(LogicalType::Date)),
            Self::Instant => (Physical::INT64, timestamp(true)),
            Self::LocalDateTime => (Physical::INT64, timestamp(false)),
        };
        Type::primitive_type_builder(name, physical)
            .with_repetition(repetition)
            .with_logical_type(logical)
            .build()
    }
}

/// A column of a file.
#[derive(Clone, Debug)]
pub(crate) struct Column {
    pub name: String,
    pub scalar: Scalar,
    pub is_list: bool,
}

impl Column {
    pub fn single(name: &str, scalar: Scalar) -> Self {
        Self {
            name: name.to_owned(),
            scalar,
            is_list: false,
        }
    }

    fn field(&self) -> Result<Arc<Type>, ParquetError> {
        if !self.is_list {
            return self
                .scalar
                .field(&self.name, Repetition::OPTIONAL)
                .map(Arc::new);
        }
        let element = self.scalar.field("element", Repetition::REQUIRED)?;
        let items = Type::group_type_builder("list")
            .with_repetition(Repetition::REPEATED)
            .with_fields(vec![Arc::new(element)]);
        let list = Type::group_type_builder(&self.name)
            .with_repetition(Repetition::OPTIONAL)
            .with_logical_type(Some(LogicalType::List))
            .with_fields(vec![Arc::new(items.build()?)]);
        list.build().map(Arc::new)
    }
}

/// A single value as Parquet stores it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Cell<'a> {
    Boolean(bool),
    Int32(i32),
    Int64(i64),
    Float(f32),
    Double(f64),
    Bytes(&'a [u8]),
}

impl<'a> Cell<'a> {
    pub const fn text(text: &'a str) -> Self {
        Self::Bytes(text.as_bytes())
    }

    /// An id or a version. Both have 48 bits.
    pub const fn number(number: u64) -> Self {
        Self::Int64(number.cast_signed())
    }
}

/// The values of one column in the open row group. Only the list that suits the column's type is used.
#[derive(Default)]
struct Buffer {
    /// How many rows have their levels. The later rows are null.
    rows: usize,
    /// For each value: 0 for null, 1 for a single value or an empty list, and 2 for an item of a list.
    definitions: Vec<i16>,
    /// For each value: 1 if it continues a list, and otherwise 0.
    repetitions: Vec<i16>,
    booleans: Vec<bool>,
    int32s: Vec<i32>,
    int64s: Vec<i64>,
    floats: Vec<f32>,
    doubles: Vec<f64>,
    bytes: Vec<u8>,
    byte_ends: Vec<usize>,
}

impl Buffer {
    fn fill_with_nulls(&mut self, rows: usize) {
        let levels = self.definitions.len() + rows.saturating_sub(self.rows);
        self.definitions.resize(levels, 0);
        self.repetitions.resize(levels, 0);
        self.rows = rows;
    }

    fn begin_row(&mut self, row: usize) {
        self.fill_with_nulls(row);
        self.rows += 1;
    }

    fn push_levels(&mut self, definition: i16, is_continued: bool) {
        self.definitions.push(definition);
        self.repetitions.push(is_continued.into());
    }

    /// Returns about how many bytes the value takes until its row group is written.
    fn push_value(&mut self, cell: Cell<'_>) -> usize {
        match cell {
            Cell::Boolean(value) => self.booleans.push(value),
            Cell::Int32(value) => self.int32s.push(value),
            Cell::Int64(value) => self.int64s.push(value),
            Cell::Float(value) => self.floats.push(value),
            Cell::Double(value) => self.doubles.push(value),
            Cell::Bytes(value) => {
                self.bytes.extend_from_slice(value);
                self.byte_ends.push(self.bytes.len());
                return size_of::<ByteArray>() + value.len();
            }
        }
        size_of::<i64>()
    }

    fn write(self, column: &mut ColumnWriter<'_>) -> Result<usize, ParquetError> {
        let (definitions, repetitions) = (Some(&self.definitions[..]), Some(&self.repetitions[..]));
        match column {
            ColumnWriter::BoolColumnWriter(to) => {
                to.write_batch(&self.booleans, definitions, repetitions)
            }
            ColumnWriter::Int32ColumnWriter(to) => {
                to.write_batch(&self.int32s, definitions, repetitions)
            }
            ColumnWriter::Int64ColumnWriter(to) => {
                to.write_batch(&self.int64s, definitions, repetitions)
            }
            ColumnWriter::FloatColumnWriter(to) => {
                to.write_batch(&self.floats, definitions, repetitions)
            }
            ColumnWriter::DoubleColumnWriter(to) => {
                to.write_batch(&self.doubles, definitions, repetitions)
            }
            ColumnWriter::ByteArrayColumnWriter(to) => {
                let (bytes, ends) = (Bytes::from(self.bytes), self.byte_ends.iter().copied());
                let ranges = std::iter::once(0).chain(ends.clone()).zip(ends);
                let values: Vec<ByteArray> = ranges
                    .map(|(start, end)| bytes.slice(start..end).into())
                    .collect();
                to.write_batch(&values, definitions, repetitions)
            }
            ColumnWriter::Int96ColumnWriter(_) | ColumnWriter::FixedLenByteArrayColumnWriter(_) => {
                Err(ParquetError::General("no column has this type".to_owned()))
            }
        }
    }
}

/// A file that is being written. Each column may be set once in a row, and is null otherwise.
pub(crate) struct TableWriter<W: Write + Send> {
    file: SerializedFileWriter<W>,
    buffers: Vec<Buffer>,
    group_rows: usize,
    group_bytes: usize,
}

impl<W: Write + Send> TableWriter<W> {
    pub fn new(out: W, columns: &[Column]) -> Result<Self, ParquetError> {
        let fields = columns
            .iter()
            .map(Column::field)
            .collect::<Result<_, _>>()?;
        let schema = Type::group_type_builder("schema")
            .with_fields(fields)
            .build()?;
        let mut settings = WriterProperties::builder()
            .set_compression(Compression::ZSTD(ZstdLevel::try_new(ZSTD_LEVEL)?));
        for column in columns.iter().filter(|column| !column.is_list) {
            if let Some(encoding) = column.scalar.encoding() {
                let path = ColumnPath::new(vec![column.name.clone()]);
                settings = settings
                    .set_column_dictionary_enabled(path.clone(), false)
                    .set_column_encoding(path, encoding);
            }
        }
        Ok(Self {
            file: SerializedFileWriter::new(out, Arc::new(schema), Arc::new(settings.build()))?,
            buffers: columns.iter().map(|_| Buffer::default()).collect(),
            group_rows: 0,
            group_bytes: 0,
        })
    }

    /// Sets a column of single values in the current row.
    pub fn set(&mut self, column: usize, cell: Cell<'_>) {
        let buffer = &mut self.buffers[column];
        buffer.begin_row(self.group_rows);
        buffer.push_levels(1, false);
        self.group_bytes += buffer.push_value(cell);
    }

    /// Sets the first columns of the current row, which hold single values.
    pub fn set_first<'a>(&mut self, cells: impl IntoIterator<Item = Option<Cell<'a>>>) {
        for (column, cell) in cells.into_iter().enumerate() {
            if let Some(cell) = cell {
                self.set(column, cell);
            }
        }
    }

    /// Sets a column of lists in the current row.
    pub fn set_list<'a>(&mut self, column: usize, items: impl IntoIterator<Item = Cell<'a>>) {
        let buffer = &mut self.buffers[column];
        buffer.begin_row(self.group_rows);
        let mut is_begun = false;
        for item in items {
            buffer.push_levels(2, is_begun);
            self.group_bytes += LEVEL_BYTES + buffer.push_value(item);
            is_begun = true;
        }
        if !is_begun {
            buffer.push_levels(1, false);
        }
    }

    pub fn end_row(&mut self) {
        self.group_rows += 1;
        self.group_bytes += LEVEL_BYTES * self.buffers.len();
    }

    /// Ends a row, and its row group if that is full.
    pub fn end_row_of_group(&mut self) -> Result<(), ParquetError> {
        self.end_row();
        match self.group_rows < GROUP_ROWS_MAX && self.group_bytes < GROUP_BYTES_MAX {
            true => Ok(()),
            false => self.end_group(),
        }
    }

    /// Writes the rows that are buffered as one row group.
    pub fn end_group(&mut self) -> Result<(), ParquetError> {
        if self.group_rows == 0 {
            return Ok(());
        }
        let mut group = self.file.next_row_group()?;
        let mut buffers = self.buffers.iter_mut().map(std::mem::take);
        while let Some((mut column, mut buffer)) = group.next_column()?.zip(buffers.next()) {
            buffer.fill_with_nulls(self.group_rows);
            buffer.write(column.untyped())?;
            column.close()?;
        }
        group.close()?;
        (self.group_rows, self.group_bytes) = (0, 0);
        Ok(())
    }

    /// The size of the file without the rows that are buffered.
    pub fn bytes_written(&self) -> usize {
        self.file.bytes_written()
    }

    /// The output, once it has all those bytes.
    pub fn flushed(&mut self) -> Result<&W, ParquetError> {
        self.file.flush()?;
        Ok(self.file.inner())
    }

    /// Adds to the metadata of the footer.
    pub fn describe(&mut self, key: &str, value: String) {
        self.file
            .append_key_value_metadata(KeyValue::new(key.to_owned(), value));
    }

    /// Writes the remaining rows and the footer, and returns the output.
    pub fn finish(&mut self) -> Result<&mut W, ParquetError> {
        self.end_group()?;
        // `finish` reports a failed write with its cause, whereas `into_inner` only quotes it.
        self.file.finish()?;
        Ok(self.file.inner_mut())
    }
}
