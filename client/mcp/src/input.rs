//! Standard input, with an answer to each line that is no JSON. The library drops such lines, and the client then waits for good.

use std::fmt;
use std::io::{self, Write as _};

use serde::Deserializer as _;
use serde::de::{IgnoredAny, MapAccess, Visitor};
use serde_json::{Value, json};
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWriteExt as _, BufReader, DuplexStream,
};

/// The longest message.
const LINE_BYTES_MAX: u64 = 16 << 20;

/// The code of JSON-RPC for a message that cannot be parsed.
const PARSE_ERROR: i64 = -32_700;

/// The lines of an input that are JSON. Must be called within a runtime.
pub(crate) fn checked(input: impl AsyncRead + Send + Unpin + 'static) -> DuplexStream {
    let (reader, writer) = tokio::io::duplex(1 << 16);
    // A failure of either side ends the conversation, as the end of the input does.
    tokio::spawn(copy(BufReader::new(input), writer));
    reader
}

async fn copy(
    mut input: BufReader<impl AsyncRead + Unpin>,
    mut output: DuplexStream,
) -> io::Result<()> {
    loop {
        let mut line = Vec::new();
        if (&mut input)
            .take(LINE_BYTES_MAX)
            .read_until(b'\n', &mut line)
            .await?
            == 0
        {
            return Ok(());
        }
        if line.len() as u64 == LINE_BYTES_MAX && !line.ends_with(b"\n") {
            refuse(
                &line,
                &format!("a message has at most {LINE_BYTES_MAX} bytes"),
            )?;
            while !line.is_empty() && !line.ends_with(b"\n") {
                line.clear();
                (&mut input)
                    .take(LINE_BYTES_MAX)
                    .read_until(b'\n', &mut line)
                    .await?;
            }
            continue;
        }
        let message = line.trim_ascii();
        match serde_json::from_slice::<Value>(message) {
            _ if message.is_empty() => {}
            Ok(_) => output.write_all(&[message, b"\n"].concat()).await?,
            Err(error) => refuse(message, &error.to_string())?,
        }
    }
}

/// Answers a line with an error, under its id if that can be found.
fn refuse(line: &[u8], reason: &str) -> io::Result<()> {
    let mut id = Value::Null;
    // The line is known to be wrong somewhere.
    let _ = serde_json::Deserializer::from_slice(line).deserialize_map(IdOf(&mut id));
    let answer = json!({"jsonrpc": "2.0", "id": id, "error": {"code": PARSE_ERROR, "message": format!("Parse error: {reason}")}});
    let mut out = io::stdout().lock();
    writeln!(out, "{answer}")?;
    out.flush()
}

/// Takes the id of a message, and passes over its other fields, however deep they are.
struct IdOf<'a>(&'a mut Value);

impl<'de> Visitor<'de> for IdOf<'_> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a message")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<(), A::Error> {
        while let Some(name) = fields.next_key::<String>()? {
            match &*name {
                "id" => *self.0 = fields.next_value()?,
                _ => drop(fields.next_value::<IgnoredAny>()?),
            }
        }
        Ok(())
    }
}
