//! Reads the columns of one row group as values.

use std::sync::Arc;

use bytes::{Buf as _, Bytes};
use parquet::column::reader::{ColumnReader, ColumnReaderImpl, get_column_reader};
use parquet::data_type::DataType;
use parquet::errors::ParquetError;
use parquet::file::metadata::RowGroupMetaData;
use parquet::file::reader::{ChunkReader, Length};
use parquet::file::serialized_reader::SerializedPageReader;
use retrograph_graph::value::Value;

use super::footer::Malformed;

/// The part of a file that holds one row group.
struct Piece {
    offset: u64,
    bytes: Bytes,
}

impl Piece {
    fn slice(&self, start: u64, length: Option<usize>) -> Result<Bytes, ParquetError> {
        let within = || {
            let start = usize::try_from(start.checked_sub(self.offset)?).ok()?;
            let end = length.map_or(Some(self.bytes.len()), |length| start.checked_add(length))?;
            Some(self.bytes.slice_ref(self.bytes.get(start..end)?))
        };
        within().ok_or_else(|| ParquetError::EOF("a page lies outside of its row group".to_owned()))
    }
}

impl Length for Piece {
    fn len(&self) -> u64 {
        self.offset + self.bytes.len() as u64
    }
}

impl ChunkReader for Piece {
    type T = bytes::buf::Reader<Bytes>;

    fn get_read(&self, start: u64) -> Result<Self::T, ParquetError> {
        Ok(self.slice(start, None)?.reader())
    }

    fn get_bytes(&self, start: u64, length: usize) -> Result<Bytes, ParquetError> {
        self.slice(start, Some(length))
    }
}

/// One row group.
pub(super) struct Group<'m> {
    piece: Arc<Piece>,
    metadata: &'m RowGroupMetaData,
    rows: usize,
}

impl<'m> Group<'m> {
    /// The row group whose bytes begin at an offset of its file.
    pub fn new(
        metadata: &'m RowGroupMetaData,
        offset: u64,
        bytes: Bytes,
    ) -> Result<Self, Malformed> {
        Ok(Self {
            piece: Arc::new(Piece { offset, bytes }),
            rows: metadata.num_rows().try_into()?,
            metadata,
        })
    }

    /// The value of a column in each row. Dates and timestamps are given as integers, and strings as bytes.
    pub fn column(&self, number: usize) -> Result<Vec<Value>, Malformed> {
        let chunk = self
            .metadata
            .columns()
            .get(number)
            .ok_or("a column is missing")?;
        let pages = SerializedPageReader::new(Arc::clone(&self.piece), chunk, self.rows, None)?;
        let is_list = chunk.column_descr().max_rep_level() > 0;
        match get_column_reader(chunk.column_descr_ptr(), Box::new(pages)) {
            ColumnReader::BoolColumnReader(reader) => self.read(reader, is_list, Value::Bool),
            ColumnReader::Int32ColumnReader(reader) => {
                self.read(reader, is_list, |value| Value::Int(value.into()))
            }
            ColumnReader::Int64ColumnReader(reader) => self.read(reader, is_list, Value::Int),
            ColumnReader::FloatColumnReader(reader) => {
                self.read(reader, is_list, |value| Value::Float(value.into()))
            }
            ColumnReader::DoubleColumnReader(reader) => self.read(reader, is_list, Value::Float),
            ColumnReader::ByteArrayColumnReader(reader) => {
                self.read(reader, is_list, |value| Value::Bytes(value.data().into()))
            }
            ColumnReader::Int96ColumnReader(_) | ColumnReader::FixedLenByteArrayColumnReader(_) => {
                Err("a column has an unknown type".into())
            }
        }
    }

    fn read<T: DataType>(
        &self,
        mut reader: ColumnReaderImpl<T>,
        is_list: bool,
        value_of: impl Fn(T::T) -> Value,
    ) -> Result<Vec<Value>, Malformed> {
        let (mut definitions, mut repetitions, mut values) = (Vec::new(), Vec::new(), Vec::new());
        let (rows, ..) = reader.read_records(
            self.rows,
            Some(&mut definitions),
            Some(&mut repetitions),
            &mut values,
        )?;
        let (mut values, mut all, mut at) = (
            values.into_iter().map(value_of),
            Vec::with_capacity(rows),
            0,
        );
        while let Some(definition) = definitions.get(at) {
            let later = repetitions
                .get(at + 1..)
                .filter(|_| is_list)
                .unwrap_or_default();
            let items = 1 + later
                .iter()
                .take_while(|repetition| **repetition > 0)
                .count();
            all.push(match (definition, is_list) {
                (0, _) => Value::Null,
                (_, false) => values.next().unwrap_or_default(),
                (1, true) => Value::list([]),
                (_, true) => Value::List(values.by_ref().take(items).collect()),
            });
            at += items;
        }
        match all.len() == self.rows {
            true => Ok(all),
            false => Err("a column has too few rows".into()),
        }
    }
}
