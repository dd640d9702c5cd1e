//! A Singer target: reads the messages of a tap, and passes its state on once the records before that are committed.
//!
//! A stream that the tap gives a version is a whole table, and what it lacks is deleted once it has ended. Taps say
//! `ACTIVATE_VERSION` after the records or, as those of Meltano's SDK do, before them. In the second case only the exit status
//! of the tap tells that the table is whole. No state is passed on within a table, because the tap would then resume with a part of it.

use std::collections::{BTreeMap, HashSet};
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

use retrograph_graph::value::{Map, Value};
use retrograph_ingest::parse_text;
use retrograph_ingest::records::Record;

use serde::de::IgnoredAny;

use crate::mapping::{KeyHash, Mapping, constraint};
use crate::writer::{BATCH_BYTES_MAX, Pending, Writer};
use crate::{Adapter, AdapterError, Observer, Options, Tally, Tap, Target, of_file};

const INPUT: &str = "tap";

/// The longest that a record waits for others to be committed with.
const WAIT_MAX: Duration = Duration::from_secs(1);

struct Stream {
    mapping: Mapping,
    /// The fields whose texts are dates or instants, with the name of their type.
    temporal: Vec<(Arc<str>, &'static str)>,
    /// Whether the tap sends only what has changed.
    is_incremental: bool,
    pending: Vec<Pending>,
    table: Option<Table>,
}

/// A whole table that has begun.
#[derive(Default)]
struct Table {
    keys: HashSet<KeyHash>,
    /// Whether a record has no key, so that nothing may be deleted.
    has_gap: bool,
    /// Whether it is known that the keys of all other records are to be deleted.
    is_active: bool,
}

struct Feed<'f> {
    writer: Writer<'f>,
    adapter: Option<&'f Adapter>,
    file: Arc<str>,
    /// In the order of their first schema, in which they are written too.
    streams: Vec<Stream>,
    places: BTreeMap<Arc<str>, usize>,
    /// The records that wait, and their bytes.
    waiting: (usize, usize),
    flushed_at: Instant,
    /// The last state that has not been passed on.
    state: Option<String>,
    /// Whether a line was unreadable, which may have been a record of any table.
    has_gap: bool,
    states: &'f mut dyn Write,
}

/// Writes the records of a tap, with the mappings of an adapter where it has some. Any other stream becomes nodes of one label.
///
/// # Errors
/// The input cannot be read, the graph refuses, or there are too many rejects. The last state in `states` is still right.
pub fn singer(
    mut tap: Tap,
    states: &mut dyn Write,
    adapter: Option<&Adapter>,
    options: Options,
    target: &mut dyn Target,
    observer: &mut dyn Observer,
) -> Result<Tally, AdapterError> {
    match adapter {
        Some(adapter) => target.describe(
            &format!("adapter {}: Singer", adapter.name),
            Some(&adapter.licence.recorded()),
        ),
        None => target.describe("Singer", None),
    }
    let mut writer = Writer::new(target, observer, options)?;
    writer.set_up(adapter.map_or("", |adapter| &adapter.setup))?;

    let mut feed = Feed {
        writer,
        adapter,
        file: INPUT.into(),
        streams: Vec::new(),
        places: BTreeMap::new(),
        waiting: (0, 0),
        flushed_at: Instant::now(),
        state: None,
        has_gap: false,
        states,
    };
    loop {
        let taken = match tap.lines.recv_timeout(WAIT_MAX / 4) {
            Ok(line) => line
                .map_err(of_file(Path::new(INPUT)))
                .and_then(|(record, text)| feed.take(record, &text)),
            Err(RecvTimeoutError::Timeout) => feed.writer.observer.committed(&feed.writer.tally),
            Err(RecvTimeoutError::Disconnected) => return feed.finish(&mut tap),
        };
        if taken.is_err()
            || feed.waiting.0 >= feed.writer.batch()
            || feed.waiting.1 >= BATCH_BYTES_MAX
            || feed.flushed_at.elapsed() >= WAIT_MAX
        {
            feed.flush()?;
        }
        taken?;
    }
}

fn member<'v>(value: &'v Value, name: &str) -> &'v Value {
    match value {
        Value::Map(map) => map.get(name).unwrap_or(&Value::Null),
        _ => &Value::Null,
    }
}

fn text_of(value: &Value) -> &str {
    if let Value::String(text) = value {
        text
    } else {
        ""
    }
}

/// A list of names, for which some taps write a single one.
fn names(value: &Value) -> Vec<String> {
    match value {
        Value::List(items) => items.iter().map(|item| text_of(item).to_owned()).collect(),
        Value::String(name) => vec![name.to_string()],
        _ => Vec::new(),
    }
}

impl Feed<'_> {
    fn take(&mut self, Record { line, value }: Record, text: &[u8]) -> Result<(), AdapterError> {
        let whole = || String::from_utf8_lossy(text.trim_ascii()).into_owned();
        let message = match value {
            Ok(message) if !text_of(member(&message, "type")).is_empty() => message,
            other => {
                self.has_gap = true;
                return self.writer.reject(
                    (&self.file, line),
                    other.err().unwrap_or_else(|| {
                        "it is no Singer message, because it has no `type`".to_owned()
                    }),
                    whole(),
                );
            }
        };
        let name = text_of(member(&message, "stream"));
        match (
            text_of(member(&message, "type"))
                .to_ascii_uppercase()
                .as_str(),
            self.places.get(name).copied(),
        ) {
            ("SCHEMA", place) => self.define(name, place, &message)?,
            ("RECORD", Some(place)) => self.record(place, line, &message, text)?,
            ("RECORD", None) => self.writer.reject(
                (&self.file, line),
                format!("stream `{name}`: the record comes before the SCHEMA"),
                whole(),
            )?,
            ("STATE", _) => self.state = state_of(text),
            ("ACTIVATE_VERSION", Some(place)) if !self.streams[place].is_incremental => {
                match &mut self.streams[place].table {
                    Some(table) if !table.keys.is_empty() => self.end_table(place)?,
                    table => table.get_or_insert_default().is_active = true,
                }
            }
            ("BATCH", _) => {
                return Err(AdapterError::Invalid(format!(
                    "line {line}: BATCH messages are not read; remove `batch_config` from the settings of the tap"
                )));
            }
            // The specification has targets ignore other messages.
            _ => {}
        }
        Ok(())
    }

    fn define(
        &mut self,
        name: &str,
        place: Option<usize>,
        message: &Value,
    ) -> Result<(), AdapterError> {
        let key = names(member(message, "key_properties"));
        let mut temporal = Vec::new();
        if let Value::Map(fields) = member(member(message, "schema"), "properties") {
            for (field, schema) in fields.iter() {
                let formats = [("date-time", "datetime"), ("date", "date")].into_iter();
                temporal.extend(
                    formats
                        .filter(|(format, _)| *format == text_of(member(schema, "format")))
                        .map(|(_, kind)| (Arc::clone(field), kind)),
                );
            }
        }
        let own = self.adapter.and_then(|adapter| {
            adapter
                .streams
                .iter()
                .find(|stream| stream.mapping.stream == name)
        });
        if let Some(stream) = place.map(|place| &mut self.streams[place]) {
            stream.temporal = temporal;
            return match own.is_some() || stream.mapping.key == key {
                true => Ok(()),
                false => Err(AdapterError::Invalid(format!(
                    "the key of the stream `{name}` has changed; an adapter can say how its records are matched"
                ))),
            };
        }
        let label = name.replace(|it: char| !it.is_alphanumeric(), "_");
        let mapping = own.map_or_else(
            || Mapping::of_nodes(name, &label, &key),
            |stream| stream.mapping.clone(),
        );
        if own.is_none() && !key.is_empty() {
            self.writer.set_up(&constraint(&label, &key))?;
        }
        self.writer.check(&mapping)?;
        let is_incremental =
            mapping.listing.is_none() || !names(member(message, "bookmark_properties")).is_empty();
        let table = own
            .is_some_and(|stream| stream.is_complete && !is_incremental)
            .then(|| Table {
                is_active: true,
                ..Table::default()
            });
        self.places.insert(name.into(), self.streams.len());
        self.streams.push(Stream {
            mapping,
            temporal,
            is_incremental,
            pending: Vec::new(),
            table,
        });
        Ok(())
    }

    fn record(
        &mut self,
        place: usize,
        line: u64,
        message: &Value,
        text: &[u8],
    ) -> Result<(), AdapterError> {
        let (stream, mut record) = (&mut self.streams[place], member(message, "record").clone());
        let is_deletion = !member(&record, "_sdc_deleted_at").is_null();
        if let Value::Map(fields) = &mut record {
            clean(Arc::make_mut(fields), &stream.temporal);
        }
        if !stream.is_incremental && !member(message, "version").is_null() {
            stream.table.get_or_insert_default();
        }
        let fields = self
            .writer
            .admit(&stream.mapping, (&self.file, line), Ok(record), || {
                String::from_utf8_lossy(text.trim_ascii()).into_owned()
            })?;
        if let Some(table) = &mut stream.table {
            table.has_gap |= fields.is_none();
            table.keys.extend(
                fields
                    .as_ref()
                    .map(|fields| stream.mapping.key_hash(fields)),
            );
        }
        stream.pending.extend(fields.map(|fields| Pending {
            file: Arc::clone(&self.file),
            line,
            fields,
            is_deletion,
        }));
        self.waiting = (self.waiting.0 + 1, self.waiting.1 + text.len());
        Ok(())
    }

    fn commit(&mut self) -> Result<(), AdapterError> {
        (self.waiting, self.flushed_at) = ((0, 0), Instant::now());
        // If a record is lost on the way, no state may follow it.
        let state = self.state.take();
        for stream in &mut self.streams {
            self.writer
                .write(&stream.mapping, &std::mem::take(&mut stream.pending))?;
        }
        self.state = state;
        Ok(())
    }

    fn flush(&mut self) -> Result<(), AdapterError> {
        self.commit()?;
        let may_pass = self.streams.iter().all(|stream| stream.table.is_none());
        match self.state.take_if(|_| may_pass) {
            Some(state) => writeln!(self.states, "{state}")
                .and_then(|()| self.states.flush())
                .map_err(of_file(Path::new("standard output"))),
            None => Ok(()),
        }
    }

    fn end_table(&mut self, place: usize) -> Result<(), AdapterError> {
        self.commit()?;
        let stream = &mut self.streams[place];
        match stream.table.take() {
            Some(table) if table.has_gap || self.has_gap => self.writer.tally.with_gaps += 1,
            Some(table) => self.writer.delete_others(&stream.mapping, &table.keys)?,
            None => {}
        }
        Ok(())
    }

    fn finish(mut self, tap: &mut Tap) -> Result<Tally, AdapterError> {
        self.flush()?;
        let is_whole = tap.finish().map_err(of_file(Path::new(INPUT)))?;
        for place in 0..self.streams.len() {
            match &self.streams[place].table {
                Some(table) if is_whole && table.is_active => self.end_table(place)?,
                Some(_) if is_whole => self.streams[place].table = None,
                Some(_) => self.writer.tally.uncertain_ends += 1,
                None => {}
            }
        }
        self.flush().map(|()| self.writer.tally)
    }
}

/// Removes the fields that differ with each extraction, and gives dates their type. A text that is no date stays a text.
fn clean(fields: &mut Map, temporal: &[(Arc<str>, &'static str)]) {
    fields.retain(|name, _| !name.starts_with("_sdc_"));
    for (name, kind) in temporal {
        if let Some(field) = fields.get_mut(name)
            && let Value::String(text) = field
            && let Ok(typed) = parse_text(kind, text)
        {
            *field = typed;
        }
    }
}

/// The value of a STATE message as the tap wrote it, so that no number of a bookmark changes.
fn state_of(message: &[u8]) -> Option<String> {
    let (mut rest, mut is_wanted) = (
        &message[message.iter().position(|byte| *byte == b'{')?..],
        false,
    );
    // Names and values take turns, each after one of `{`, `:` and `,`.
    loop {
        let (mark, text) = rest.trim_ascii_start().split_first()?;
        let mut values = serde_json::Deserializer::from_slice(text).into_iter::<IgnoredAny>();
        values.next()?.ok()?;
        let piece;
        (piece, rest) = text.split_at(values.byte_offset());
        if is_wanted {
            return Some(String::from_utf8_lossy(piece.trim_ascii()).into_owned());
        }
        is_wanted = *mark != b':' && piece.trim_ascii() == b"\"value\"";
    }
}
