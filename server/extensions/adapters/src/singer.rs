//! A Singer target: reads the messages of a tap, and passes its state on once the records before that are committed.
//!
//! A stream with a version that no earlier run has activated is a whole table, and the rows that it lacks are deleted after the tap
//! has succeeded. Incremental taps activate the same version in every run, and child streams activate it once for each parent, so
//! an `ACTIVATE_VERSION` message does not end a table. No state is passed on within a table, because the tap would then resume with a
//! part of it.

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

use crate::fields::FieldType;
use crate::job::{activate, active_version};
use crate::mapping::{KeyHash, Mapping, constraint};
use crate::writer::{BATCH_BYTES_MAX, Origin, Pending, Writer};
use crate::{Adapter, AdapterError, Observer, Options, Tally, Tap, Target, of_file};

const INPUT: &str = "tap";

/// The longest that a record waits for others to be committed with.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// What a Singer import is told, apart from how it writes.
#[derive(Clone, Copy)]
pub struct SingerOptions<'o> {
    /// The adapter with mappings for some streams.
    pub adapter: Option<&'o Adapter>,
    /// A name that tells this tap from others whose streams have the same names.
    pub source: Option<&'o str>,
    /// Whether each record of a stream without a key creates a node. Otherwise such a record stops the import.
    pub appends: bool,
}

struct Stream {
    mapping: Mapping,
    /// The feed and the stream, under which the graph records the active version.
    identity: String,
    /// The fields whose texts are dates or instants, with the name of their type.
    temporal: Vec<(Arc<str>, FieldType)>,
    /// Whether the tap sends only what has changed.
    is_incremental: bool,
    /// Whether its records would be duplicated by the next run, and the user has not accepted that.
    needs_key: bool,
    /// The latest version that an earlier run has activated.
    active_version: Option<i64>,
    pending: Vec<Pending>,
    table: Table,
}

/// What is known of a stream that may be a whole table.
#[derive(Default)]
struct Table {
    /// Whether the adapter says that the stream is complete.
    is_declared: bool,
    /// The version of the tap's messages, if it is a new one.
    version: Option<i64>,
    keys: HashSet<KeyHash>,
    /// Whether a record has no key, so that nothing may be deleted.
    has_gap: bool,
    activations: u64,
    /// Whether the latest message is an activation that follows a record.
    ends_activated: bool,
}

impl Stream {
    fn is_table(&self) -> bool {
        self.table.is_declared || self.table.version.is_some()
    }

    /// Notes the version of a message.
    fn see_version(&mut self, message: &Value) {
        if let &Value::Int(version) = member(message, "version")
            && !self.is_incremental
            && Some(version) > self.active_version
        {
            self.table.version = self.table.version.max(Some(version));
        }
    }

    /// Without a recorded version, the graph may have rows of this very version. Taps use the time at which a version began, in
    /// seconds or milliseconds, so rows that were created since then are not of an older version.
    fn begun_at_ms(&self) -> Option<i64> {
        match self
            .table
            .version
            .filter(|_| self.active_version.is_none() && !self.table.is_declared)?
        {
            seconds @ 1_000_000_000..10_000_000_000 => Some(seconds * 1_000 + 999),
            milliseconds @ 1_000_000_000_000..10_000_000_000_000 => Some(milliseconds),
            _ => None,
        }
    }
}

struct Feed<'f> {
    writer: Writer<'f>,
    singer: SingerOptions<'f>,
    name: String,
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
    singer: SingerOptions<'_>,
    options: Options,
    target: &mut dyn Target,
    observer: &mut dyn Observer,
) -> Result<Tally, AdapterError> {
    let adapter = singer.adapter;
    let mut origin = adapter.map_or_else(
        || Origin {
            feed: "Singer".to_owned(),
            licence: "licence: not declared".to_owned(),
        },
        Adapter::origin,
    );
    origin
        .feed
        .extend(singer.source.map(|source| format!(" ({source})")));
    let name = origin.feed.clone();
    let mut writer = Writer::new(target, observer, options, origin)?;
    writer.input = adapter.map(|_| "Singer".to_owned());
    writer.set_up(adapter.map_or("", |adapter| &adapter.setup))?;

    let mut feed = Feed {
        writer,
        singer,
        name,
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
            ("ACTIVATE_VERSION", Some(place)) => {
                let stream = &mut self.streams[place];
                stream.see_version(&message);
                stream.table.activations += 1;
                stream.table.ends_activated = !stream.table.keys.is_empty();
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
                temporal.extend(temporal_type(schema).map(|kind| (Arc::clone(field), kind)));
            }
        }
        let own = self.singer.adapter.and_then(|adapter| {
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
        let table = Table {
            is_declared: own.is_some_and(|stream| stream.is_complete && !is_incremental),
            ..Table::default()
        };
        let identity = format!("{}: {name}", self.name);
        let active_version = match is_incremental {
            true => None,
            false => active_version(self.writer.target, &identity)?,
        };
        self.places.insert(name.into(), self.streams.len());
        self.streams.push(Stream {
            mapping,
            identity,
            temporal,
            is_incremental,
            needs_key: own.is_none() && key.is_empty() && !self.singer.appends,
            active_version,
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
        if stream.needs_key {
            return Err(AdapterError::Invalid(format!(
                "the stream `{}` has no `key_properties`, so a repeated delivery would duplicate its records; \
                 give it a key in the tap or in an adapter, or use --append to create a node for every record",
                stream.mapping.stream
            )));
        }
        let is_deletion = !member(&record, "_sdc_deleted_at").is_null();
        if let Value::Map(fields) = &mut record {
            clean(Arc::make_mut(fields), stream);
        }
        stream.see_version(message);
        stream.table.ends_activated = false;
        // An activation may still follow records that have no version.
        if !stream.is_incremental {
            match stream.mapping.key_of(&record) {
                Some(key) => _ = stream.table.keys.insert(key),
                None => stream.table.has_gap = true,
            }
        }
        let fields = self
            .writer
            .admit(&stream.mapping, (&self.file, line), Ok(record), || {
                String::from_utf8_lossy(text.trim_ascii()).into_owned()
            })?;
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
        let may_pass = !self.streams.iter().any(Stream::is_table);
        match self.state.take_if(|_| may_pass) {
            Some(state) => writeln!(self.states, "{state}")
                .and_then(|()| self.states.flush())
                .map_err(of_file(Path::new("standard output"))),
            None => Ok(()),
        }
    }

    /// Deletes what the whole tables lack, once it is known that they are whole, and passes on the last state.
    fn finish(mut self, tap: &mut Tap) -> Result<Tally, AdapterError> {
        self.flush()?;
        let has_succeeded = tap.finish().map_err(of_file(Path::new(INPUT)))?;
        let (writer, mut ended) = (&mut self.writer, Vec::new());
        for stream in self.streams.iter_mut().filter(|stream| stream.is_table()) {
            let table = &stream.table;
            if !has_succeeded && !table.ends_activated {
                writer.tally.uncertain_ends += 1;
                continue;
            }
            let mut missing = None;
            if table.has_gap || self.has_gap {
                writer.tally.with_gaps += 1;
            } else if table.is_declared || table.activations > 0 {
                let found =
                    writer.find_missing(&stream.mapping, &table.keys, stream.begun_at_ms())?;
                // A child stream that is cut off after the activation for its next parent looks complete.
                if !has_succeeded && table.activations > 1 && !found.own.is_empty() {
                    writer.tally.uncertain_ends += 1;
                    continue;
                }
                writer.check_share(&stream.mapping, &found)?;
                missing = Some(found);
            }
            ended.push((stream, missing));
        }
        for (stream, missing) in ended {
            if let Some(missing) = missing {
                writer.delete(&stream.mapping, &missing)?;
            }
            if let Some(version) = std::mem::take(&mut stream.table).version {
                activate(
                    writer.target,
                    &stream.identity,
                    version,
                    writer.tally.last_version,
                )?;
            }
        }
        self.flush().map(|()| self.writer.tally)
    }
}

/// The type of a field whose schema, or one of its alternatives, has the format of a date or an instant.
fn temporal_type(schema: &Value) -> Option<FieldType> {
    match (
        text_of(member(schema, "format")),
        member(schema, "anyOf"),
        member(schema, "oneOf"),
    ) {
        ("date-time", ..) => Some(FieldType::DateTime),
        ("date", ..) => Some(FieldType::Date),
        (_, Value::List(alternatives), _) | (_, _, Value::List(alternatives)) => {
            alternatives.iter().find_map(temporal_type)
        }
        _ => None,
    }
}

/// Removes the fields that differ with each extraction, and gives dates their type. A value gets no day, time or zone that it
/// lacks, and a text that is no whole date stays a text.
fn clean(fields: &mut Map, stream: &Stream) {
    let is_key = |name: &str| stream.mapping.key.iter().any(|field| field == name);
    fields.retain(|name, _| !name.starts_with("_sdc_") || is_key(name));
    for (name, kind) in &stream.temporal {
        if let Some(field) = fields.get_mut(name)
            && let Value::String(text) = &*field
            && !text.is_empty()
        {
            let exact = [
                *kind,
                FieldType::LocalDateTime,
                FieldType::DateTime,
                FieldType::Date,
            ];
            let typed = match is_key(name) {
                // All spellings of a key must find the same node, so a key always gets the declared type.
                true => parse_text(kind.name(), text).ok(),
                false => exact.iter().find_map(|it| it.convert(field)),
            };
            *field = typed.unwrap_or_else(|| field.clone());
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
