//! The changes that a client sends, as a source of the loader.

mod table;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use prost_types::Timestamp;
use retrograph_graph::value::Value;
use retrograph_ingest::change::Properties;
use retrograph_ingest::source::{Item, Place, Stated};
use retrograph_ingest::{
    Change, Event, Events, ExternalId, Mode, Progress, Reject, Source, SourceError,
};
use retrograph_proto::v1;
use retrograph_proto::v1::import_request::Part as Sent;
use retrograph_proto::v1::import_response::Part;
use retrograph_proto::v1::imported_change::Change as Kind;
use tokio::runtime::Handle;
use tonic::Streaming;

use self::table::Table;
use super::responses::ResponseSender;
use super::{transaction_options, values};

/// How often somebody who waits for changes looks whether to go on.
const LOOK: Duration = Duration::from_millis(50);

/// What a client sends.
pub struct ImportedSource<'r> {
    requests: Streaming<v1::ImportRequest>,
    responses: &'r ResponseSender<v1::ImportResponse>,
    runtime: Handle,
    description: String,
    fingerprint: String,
    refers_ahead: bool,
    may_change_schema: bool,
    /// How often the client was asked to begin again.
    pass: u32,
    changes: std::vec::IntoIter<v1::ImportedChange>,
    table: Table,
    /// For an event that is asked for by itself.
    one: Events,
    /// Whether nothing follows these.
    is_last: bool,
    progress: Progress,
    /// The file where the last change stands.
    file: Arc<str>,
    /// The labels, types, keys and spaces of ids in the current message, so that its changes share them.
    names: HashSet<Arc<str>, foldhash::fast::RandomState>,
}

fn lost(message: impl Into<String>) -> SourceError {
    SourceError::Command {
        command: "the client".to_owned(),
        message: message.into(),
    }
}

impl<'r> ImportedSource<'r> {
    /// What follows the first message of a call.
    pub fn new(
        options: &v1::ImportOptions,
        requests: Streaming<v1::ImportRequest>,
        responses: &'r ResponseSender<v1::ImportResponse>,
        may_change_schema: bool,
    ) -> Self {
        Self {
            requests,
            responses,
            runtime: responses.runtime().clone(),
            description: options.description.clone(),
            fingerprint: options.fingerprint.clone(),
            refers_ahead: options.refers_ahead,
            may_change_schema,
            pass: 0,
            changes: Vec::new().into_iter(),
            table: Table::default(),
            one: Events::default(),
            is_last: false,
            progress: Progress::default(),
            file: "".into(),
            names: HashSet::default(),
        }
    }

    /// The next message; waits for it as long as for a client that reads nothing.
    fn receive(&mut self) -> Result<v1::ImportBatch, SourceError> {
        let since = Instant::now();
        loop {
            self.responses
                .check()
                .map_err(|status| lost(status.message()))?;
            // What it has begun to read is kept.
            let message = async { tokio::time::timeout(LOOK, self.requests.message()).await };
            match self.runtime.block_on(message) {
                Ok(Ok(Some(message))) => {
                    return match message.part {
                        Some(Sent::Batch(batch)) => Ok(batch),
                        _ => Err(lost("sent something else than changes")),
                    };
                }
                Ok(Ok(None)) => return Err(lost("ended before its last change")),
                Ok(Err(status)) => return Err(lost(status.message())),
                Err(_) => {}
            }
            if since.elapsed() > self.responses.stall() {
                return Err(lost("has sent nothing for too long"));
            }
        }
    }

    fn event(&mut self, sent: v1::ImportedChange) -> Event {
        if !sent.file.is_empty() {
            self.file = sent.file.into();
        }
        let place = Place {
            file: Arc::clone(&self.file),
            line: sent.line,
            column: sent.column,
        };
        let instant = |name: &'static str, time: Option<Timestamp>| {
            let time = time
                .map(|time| transaction_options::instant(name, &time))
                .transpose();
            time.map_err(|status| status.message().to_owned())
        };
        let times = instant("time", sent.time).and_then(|time| {
            let stated = Stated {
                valid_from: instant("valid_from", sent.valid_from)?,
                valid_to: instant("valid_to", sent.valid_to)?,
                source: Some(sent.source)
                    .filter(|source| !source.is_empty())
                    .map(Arc::from),
            };
            Ok((time, stated))
        });
        let change = times.and_then(|times| Ok((self.change(sent.change)?, times)));
        match change {
            Ok((change, (time, stated))) => Event::Item(Item {
                change,
                time,
                stated,
                place,
                text: sent.text.map(Into::into),
            }),
            Err(reason) => Event::Reject(Reject {
                place,
                reason,
                text: sent.text.unwrap_or_default(),
            }),
        }
    }

    /// A change, or why it is none.
    fn change(&mut self, sent: Option<Kind>) -> Result<Change, String> {
        match sent {
            Some(Kind::Node(node)) => {
                let mut ids = node.ids.into_iter().map(|id| self.external(id));
                Ok(Change::Node {
                    key: ids.next(),
                    more_keys: ids.collect(),
                    labels: node.labels.iter().map(|label| self.name(label)).collect(),
                    properties: self.properties(node.properties)?,
                    mode: mode(node.mode)?,
                })
            }
            Some(Kind::Relationship(of)) => Ok(Change::Relationship {
                key: of.id.map(|id| self.external(id)),
                type_name: self.name(&of.r#type),
                start: of
                    .start
                    .map(|id| self.external(id))
                    .ok_or("it starts nowhere")?,
                end: of
                    .end
                    .map(|id| self.external(id))
                    .ok_or("it ends nowhere")?,
                properties: self.properties(of.properties)?,
                mode: mode(of.mode)?,
            }),
            Some(Kind::Schema(_)) if !self.may_change_schema => {
                Err("constraints and indexes are for those who have the action `schema`".to_owned())
            }
            Some(Kind::Schema(statement)) => Ok(Change::Schema {
                statement: statement.into(),
            }),
            Some(Kind::Reject(reason)) => Err(reason),
            None => Err("it changes nothing".to_owned()),
        }
    }

    fn name(&mut self, text: &str) -> Arc<str> {
        if text.is_empty() {
            // An empty text points nowhere, and glibc for AVX-512 takes long to compare or copy nothing there.
            return Arc::default();
        }
        self.names.get(text).cloned().unwrap_or_else(|| {
            let name = Arc::from(text);
            self.names.insert(Arc::clone(&name));
            name
        })
    }

    fn external(&mut self, id: v1::ImportId) -> ExternalId {
        ExternalId {
            space: self.name(&id.space),
            id: id.id.into(),
        }
    }

    fn properties(&mut self, sent: Vec<v1::ImportedProperty>) -> Result<Properties, String> {
        let properties = sent.into_iter().map(|property| {
            let value = value(&property.name, property.value.unwrap_or_default())?;
            Ok((self.name(&property.name), value))
        });
        properties.collect()
    }
}

/// The value of a property, or why it is none.
fn value(name: &str, sent: v1::Value) -> Result<Value, String> {
    values::value(sent).map_err(|problem| format!("`{name}`: {problem}"))
}

fn mode(sent: i32) -> Result<Mode, String> {
    match v1::ImportMode::try_from(sent) {
        Ok(v1::ImportMode::Unspecified | v1::ImportMode::Create) => Ok(Mode::Create),
        Ok(v1::ImportMode::Merge) => Ok(Mode::Merge),
        Ok(v1::ImportMode::Update) => Ok(Mode::Update),
        Ok(v1::ImportMode::Replace) => Ok(Mode::Replace),
        Ok(v1::ImportMode::Put) => Ok(Mode::Put),
        Ok(v1::ImportMode::Delete) => Ok(Mode::Delete),
        Err(_) => Err(format!("there is no mode {sent}")),
    }
}

impl Source for ImportedSource<'_> {
    fn describe(&self) -> String {
        self.description.clone()
    }

    fn fingerprint(&self) -> String {
        self.fingerprint.clone()
    }

    fn next(&mut self) -> Result<Option<Event>, SourceError> {
        let mut one = std::mem::take(&mut self.one);
        one.read_one(self)?;
        self.one = one;
        Ok(self.one.pop())
    }

    fn append_next(&mut self, events: &mut Events) -> Result<bool, SourceError> {
        loop {
            if self.table.append_next(events) {
                return Ok(true);
            }
            if let Some(change) = self.changes.next() {
                events.push(self.event(change));
                return Ok(true);
            }
            if self.is_last {
                return Ok(false);
            }
            let batch = self.receive()?;
            // What was on its way when the client was to begin again.
            if batch.pass != self.pass {
                continue;
            }
            self.progress = Progress {
                done: batch.done,
                total: batch.total,
            };
            self.names.clear();
            self.is_last = batch.is_last;
            self.table = Table::new(batch.table.unwrap_or_default(), batch.changes.len())
                .map_err(|problem| lost(format!("sent a wrong table: {problem}")))?;
            self.changes = batch.changes.into_iter();
        }
    }

    fn progress(&self) -> Progress {
        self.progress
    }

    /// A client that knows the size of its input has it at hand.
    fn for_reading_ahead(&mut self) -> Option<&mut (dyn Source + Send)> {
        (self.progress.total > 0).then_some(self)
    }

    fn refers_ahead(&self) -> bool {
        self.refers_ahead
    }

    fn restart(&mut self) -> Result<(), SourceError> {
        self.pass += 1;
        self.changes = Vec::new().into_iter();
        self.table = Table::default();
        self.is_last = false;
        let begin = v1::ImportResponse {
            part: Some(Part::BeginPass(self.pass)),
        };
        let asked = self.responses.send(begin);
        asked.map_err(|status| lost(status.message()))
    }
}
