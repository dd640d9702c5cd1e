//! A file of the constraints and indexes that are made before the rows are loaded.

use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;

use retrograph_cypher::split_statements;

use crate::change::Change;
use crate::source::{Event, Item, Place};
use crate::{Encoding, Input};

/// The most bytes of such a file.
const BYTES_MAX: u64 = 16 << 20;

/// An event for each statement. Whether it makes a constraint or an index is seen when it is loaded.
pub(crate) fn read(path: &Path, encoding: Option<Encoding>) -> io::Result<Vec<Event>> {
    let invalid = |reason: String| io::Error::new(io::ErrorKind::InvalidData, reason);
    let mut bytes = Vec::new();
    let mut input = Input::open(path, encoding)?.take(BYTES_MAX + 1);
    if input.read_to_end(&mut bytes)? as u64 > BYTES_MAX {
        return Err(invalid(format!(
            "it has more than {BYTES_MAX} bytes, which is the most for constraints and indexes"
        )));
    }
    let script = std::str::from_utf8(&bytes).map_err(|error| {
        let before = String::from_utf8_lossy(&bytes[..error.valid_up_to()]);
        let line = with_line_feeds(&before).split('\n').count();
        invalid(format!(
            "line {line} is not in UTF-8; another encoding can be named, such as --encoding windows-1252"
        ))
    })?;
    let script = with_line_feeds(script);
    let file: Arc<str> = path.display().to_string().into();
    let (mut line, mut counted) = (1, 0);
    let events = split_statements(&script).into_iter().map(|statement| {
        let start = statement.as_ptr().addr() - script.as_ptr().addr();
        let passed = &script[std::mem::replace(&mut counted, start)..start];
        line += passed.matches('\n').count() as u64;
        let place = Place {
            file: file.clone(),
            line,
            column: 0,
        };
        let statement = statement.into();
        Event::Item(Item::new(Change::Schema { statement }, place))
    });
    Ok(events.collect())
}

/// A text whose lines end with LF: nothing else ends a comment, and a statement is to be the same however it is saved.
fn with_line_feeds(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n")
}
