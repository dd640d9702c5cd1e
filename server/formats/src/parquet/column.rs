//! One column of a Parquet file. A batch of rows is decoded at once, but becomes values one row at a time, because a few bytes of a
//! file can stand for very many or very long values.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parquet::column::page::{Page, PageMetadata, PageReader};
use parquet::column::reader::{ColumnReader, ColumnReaderImpl, get_column_reader};
use parquet::data_type::DataType;
use parquet::errors::ParquetError;
use parquet::schema::types::ColumnDescPtr;
use retrograph_graph::value::Value;
use retrograph_ingest::json;

use super::values::{self, Meaning};
use crate::invalid;

/// The most items of one list.
pub(super) const ITEMS_MAX: usize = 1 << 22;

/// The most items that the pages of one batch of lists have.
const BATCH_ITEMS_MAX: usize = 8 * ITEMS_MAX;

pub(super) struct Column {
    pub descriptor: ColumnDescPtr,
    pub meaning: Meaning,
    pub is_ignored: bool,
    reader: Option<ColumnReader>,
    /// The items in the pages that were fetched for the current batch.
    fetched: Arc<AtomicUsize>,
    batch: Batch,
}

/// Decoded rows. Definition levels tell nulls and empty lists, and repetition levels tell where a row begins.
struct Batch {
    definitions: Vec<i16>,
    repetitions: Vec<i16>,
    /// The first level that has not been taken.
    at: usize,
    values: Box<dyn Iterator<Item = Value> + Send>,
}

impl Column {
    pub fn new(descriptor: ColumnDescPtr) -> Self {
        Self {
            meaning: Meaning::of(&descriptor),
            descriptor,
            is_ignored: false,
            reader: None,
            fetched: Arc::default(),
            batch: Batch {
                definitions: Vec::new(),
                repetitions: Vec::new(),
                at: 0,
                values: Box::new(std::iter::empty()),
            },
        }
    }

    /// Begins a row group.
    pub fn begin(&mut self, mut pages: Box<dyn PageReader>) -> io::Result<()> {
        match self.descriptor.max_rep_level() {
            0 => {}
            1 => {
                pages = Box::new(CountedPages {
                    pages,
                    fetched: Arc::clone(&self.fetched),
                })
            }
            _ => {
                return Err(invalid(
                    "a property cannot be a list of lists; leave it out with --column NAME:IGNORE",
                ));
            }
        }
        self.reader = Some(get_column_reader(Arc::clone(&self.descriptor), pages));
        Ok(())
    }

    /// Whether the last batch was given up, because its lists have too many items.
    pub fn has_overflowed(&self) -> bool {
        self.fetched.load(Ordering::Relaxed) > BATCH_ITEMS_MAX
    }

    pub fn decode(&mut self, rows: usize) -> io::Result<()> {
        let Some(reader) = &mut self.reader else {
            return Ok(());
        };
        self.fetched.store(0, Ordering::Relaxed);
        let meaning = self.meaning;
        self.batch = match reader {
            ColumnReader::BoolColumnReader(reader) => batch(reader, rows, Value::Bool),
            ColumnReader::Int32ColumnReader(reader)
                if matches!(meaning, Meaning::Unsigned | Meaning::UnsignedText) =>
            {
                batch(reader, rows, |it| Value::Int(it.cast_unsigned().into()))
            }
            ColumnReader::Int32ColumnReader(reader) => {
                batch(reader, rows, move |it| meaning.of_integer(it.into()))
            }
            ColumnReader::Int64ColumnReader(reader) => {
                batch(reader, rows, move |it| meaning.of_integer(it))
            }
            ColumnReader::Int96ColumnReader(reader) => {
                batch(reader, rows, |it| values::of_int96(&it))
            }
            ColumnReader::FloatColumnReader(reader) => {
                batch(reader, rows, |it| Value::Float(it.into()))
            }
            ColumnReader::DoubleColumnReader(reader) => batch(reader, rows, Value::Float),
            ColumnReader::ByteArrayColumnReader(reader) => {
                batch(reader, rows, move |it| meaning.of_bytes(it.data()))
            }
            ColumnReader::FixedLenByteArrayColumnReader(reader) => {
                batch(reader, rows, move |it| meaning.of_bytes(it.data()))
            }
        }?;
        Ok(())
    }

    /// The cell of the next row, or none if it has more than `room` bytes. Its bytes are taken from `room`.
    pub fn next_cell(&mut self, room: &mut usize) -> Option<Value> {
        let (
            of,
            Batch {
                definitions,
                repetitions,
                at,
                values,
            },
        ) = (&*self.descriptor, &mut self.batch);
        if self.reader.is_none() {
            return Some(Value::Null);
        }
        if of.max_def_level() == 0 {
            return within(room, values.next().unwrap_or_default());
        }
        let continued = repetitions
            .iter()
            .skip(*at + 1)
            .take_while(|level| **level > 0)
            .count();
        let levels = definitions.get(*at..=*at + continued).unwrap_or(&[0]);
        *at += continued + 1;
        let mut present = levels
            .iter()
            .filter(|level| **level == of.max_def_level())
            .count();
        let mut item = |level: &i16| match *level == of.max_def_level() {
            true => {
                present -= 1;
                within(room, values.next().unwrap_or_default())
            }
            false => within(room, Value::Null),
        };
        let cell = match (
            of.max_rep_level(),
            levels[0] - of.repeated_ancestor_def_level(),
        ) {
            (0, _) => item(&levels[0]),
            (_, 0..) => levels
                .iter()
                .map(item)
                .collect::<Option<Vec<_>>>()
                .map(storable),
            (_, -1) => Some(Value::list([])),
            _ => Some(Value::Null),
        };
        if let Some(last) = present.checked_sub(1) {
            values.nth(last);
        }
        cell
    }
}

fn within(room: &mut usize, value: Value) -> Option<Value> {
    let bytes = match &value {
        Value::String(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        _ => 0,
    };
    *room = room.checked_sub(bytes + size_of::<Value>())?;
    Some(value)
}

/// A list that a property cannot hold, such as one with a null, becomes JSON text.
fn storable(items: Vec<Value>) -> Value {
    let list = Value::list(items);
    match list.is_storable() {
        true => list,
        false => Value::string(json::write(&list).to_string()),
    }
}

fn batch<T: DataType>(
    reader: &mut ColumnReaderImpl<T>,
    rows: usize,
    convert: impl Fn(T::T) -> Value + Send + 'static,
) -> io::Result<Batch> {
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
    Ok(Batch {
        definitions,
        repetitions,
        at: 0,
        values: Box::new(Converted {
            values: values.into_iter(),
            convert,
        }),
    })
}

/// Like `Iterator::map`, but values that are skipped are not converted.
struct Converted<T, F> {
    values: std::vec::IntoIter<T>,
    convert: F,
}

impl<T, F: Fn(T) -> Value> Iterator for Converted<T, F> {
    type Item = Value;

    fn next(&mut self) -> Option<Value> {
        self.nth(0)
    }

    fn nth(&mut self, skipped: usize) -> Option<Value> {
        self.values.nth(skipped).map(&self.convert)
    }
}

/// The pages of a column of lists. A page is refused before its items are decoded, if they are too many for one batch.
struct CountedPages {
    pages: Box<dyn PageReader>,
    fetched: Arc<AtomicUsize>,
}

impl PageReader for CountedPages {
    fn get_next_page(&mut self) -> Result<Option<Page>, ParquetError> {
        let page = self.pages.get_next_page()?;
        let items = page.as_ref().map_or(0, |page| page.num_values() as usize);
        match self.fetched.fetch_add(items, Ordering::Relaxed) + items > BATCH_ITEMS_MAX {
            true => Err(ParquetError::General("its lists are too long".to_owned())),
            false => Ok(page),
        }
    }

    fn peek_next_page(&mut self) -> Result<Option<PageMetadata>, ParquetError> {
        self.pages.peek_next_page()
    }

    fn skip_next_page(&mut self) -> Result<(), ParquetError> {
        self.pages.skip_next_page()
    }

    fn at_record_boundary(&mut self) -> Result<bool, ParquetError> {
        self.pages.at_record_boundary()
    }
}

impl Iterator for CountedPages {
    type Item = Result<Page, ParquetError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.get_next_page().transpose()
    }
}
