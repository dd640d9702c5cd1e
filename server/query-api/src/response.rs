//! The body of a response, written piece by piece as the rows arrive.

use retrograph_bolt::value::{Structure, map};
use retrograph_bolt::{Failure, Map, Value};
use retrograph_errors::{Class, ErrorCode};

use crate::media::{Format, MediaType};
use crate::summary;
use crate::values::ValueWriter;

/// An explicit transaction that is still open after a request.
#[derive(Clone, Copy, Debug)]
pub struct OpenTransaction<'t> {
    /// Its name in paths.
    pub id: &'t str,
    /// When it is rolled back unless it is used, in seconds since 1970.
    pub expires: i64,
}

/// What has been written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    Nothing,
    Header,
    Rows,
}

/// Writes an optional header and rows, followed by either a summary or an error.
#[derive(Debug)]
pub struct ResponseWriter {
    media: MediaType,
    progress: Progress,
    out: Vec<u8>,
}

impl ResponseWriter {
    /// An empty response.
    #[must_use]
    pub const fn new(media: MediaType) -> Self {
        Self {
            media,
            progress: Progress::Nothing,
            out: Vec::new(),
        }
    }

    /// How many bytes are ready to be taken.
    #[must_use]
    pub const fn pending_bytes(&self) -> usize {
        self.out.len()
    }

    /// Takes what has been written since the last call.
    pub fn take(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.out)
    }

    const fn writer(&mut self, format: Format) -> ValueWriter<'_> {
        let out = &mut self.out;
        ValueWriter { out, format }
    }

    fn event(&mut self, name: &str, format: Format, body: impl FnOnce(&mut ValueWriter<'_>)) {
        let mut writer = self.writer(format);
        writer.raw(r#"{"$event":"#);
        writer.string(name);
        writer.raw(r#","_body":"#);
        body(&mut writer);
        writer.raw("}\n");
    }

    /// Writes the names of the columns.
    pub fn header(&mut self, fields: Value) {
        self.progress = Progress::Header;
        let header = map([("fields", fields)]);
        if self.media.is_streamed {
            return self.event("Header", Format::Plain, |it| it.map(&header));
        }
        let mut writer = self.writer(Format::Plain);
        writer.raw(r#"{"data":{"#);
        writer.entries(&header);
        writer.raw(r#","values":["#);
    }

    /// Writes a row.
    pub fn record(&mut self, row: &[Value]) {
        let is_first = std::mem::replace(&mut self.progress, Progress::Rows) != Progress::Rows;
        let format = self.media.format;
        if self.media.is_streamed {
            return self.event("Record", format, |it| it.list(row));
        }
        let mut writer = self.writer(format);
        writer.raw(if is_first { "" } else { "," });
        writer.list(row);
    }

    /// Ends a response that succeeded, with the metadata of Bolt's SUCCESS messages.
    pub fn summary(
        &mut self,
        metadata: Map,
        includes_counters: bool,
        transaction: Option<OpenTransaction<'_>>,
    ) {
        let mut fields = summary::fields(metadata, includes_counters, self.media.format);
        if let Some(OpenTransaction { id, expires }) = transaction {
            let expires = Value::structure(Structure::DateTime {
                seconds: expires,
                nanoseconds: 0,
                offset_seconds: 0,
            });
            let transaction = map([("id", id.into()), ("expires", expires)]);
            fields.insert("transaction".to_owned(), transaction.into());
        }
        if self.media.is_streamed && self.progress == Progress::Nothing {
            self.event("Header", Format::Plain, |it| it.raw("{}"));
        }
        match self.media.is_streamed {
            true => self.event("Summary", Format::Plain, |it| it.map(&fields)),
            false => self.close(&fields),
        }
    }

    /// Ends a response that failed.
    pub fn error(&mut self, failure: &Failure) {
        let mut error = map([
            ("code", failure.code.neo4j()),
            ("message", &failure.message),
        ]);
        if let Some(position) = failure.position {
            error.insert("position".to_owned(), position.to_map().into());
        }
        let errors = vec![error.into()];
        match self.media.is_streamed {
            true => self.event("Error", Format::Plain, |it| it.list(&errors)),
            false => self.close(&map([("errors", errors)])),
        }
    }

    /// Ends the single JSON object with its last fields.
    fn close(&mut self, fields: &Map) {
        let has_data = self.progress != Progress::Nothing;
        let mut writer = self.writer(Format::Plain);
        writer.raw(if has_data { "]}" } else { "{" });
        writer.raw(if has_data && !fields.is_empty() {
            ","
        } else {
            ""
        });
        writer.entries(fields);
        writer.raw("}");
    }
}

/// The HTTP status of a request that fails before its response has begun.
#[must_use]
pub fn status_of(code: ErrorCode) -> u16 {
    match (code, code.class()) {
        (ErrorCode::Unauthenticated | ErrorCode::TokenExpired, _) => 401,
        (ErrorCode::GraphNotFound | ErrorCode::TransactionNotFound, _) => 404,
        (ErrorCode::TooManyLogins, _) => 429,
        (ErrorCode::Internal | ErrorCode::CommitOutcomeUnknown, _) => 500,
        // These are about one transaction, and must not make a load balancer avoid the member.
        (ErrorCode::Conflict | ErrorCode::Terminated, _) => 400,
        (_, Class::TransientError) => 503,
        (_, Class::ClientError | Class::DatabaseError) => 400,
    }
}
