//! A client of HTTP/1.1 that sends exactly what a test says, on a connection of its own for each request.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

/// A request that is being put together.
#[derive(Clone, Debug)]
pub struct Request {
    line: String,
    headers: Vec<(String, String)>,
    body: String,
}

/// A complete response.
#[derive(Debug)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The headers, with names in lower case.
    pub headers: Vec<(String, String)>,
    /// The body, without the framing of chunks.
    pub body: Vec<u8>,
}

impl Request {
    /// A request without a body.
    #[must_use]
    pub fn new(method: &str, path: &str) -> Self {
        let request = Self {
            line: format!("{method} {path} HTTP/1.1"),
            headers: Vec::new(),
            body: String::new(),
        };
        request
            .header("host", "localhost")
            .header("connection", "close")
    }

    /// A POST request with a JSON body.
    #[must_use]
    pub fn post(path: &str, body: &Value) -> Self {
        let body = body.to_string();
        let request = Self::new("POST", path).header("content-type", "application/json");
        let request = request.header("content-length", &body.len().to_string());
        Self { body, ..request }
    }

    /// Sets a header, and replaces one of the same name.
    #[must_use]
    pub fn header(mut self, name: &str, value: &str) -> Self {
        self.headers.retain(|(other, _)| other != name);
        self.headers.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Logs in with a password.
    #[must_use]
    pub fn basic(self, user: &str, password: &str) -> Self {
        let encoded = STANDARD.encode(format!("{user}:{password}"));
        self.header("authorization", &format!("Basic {encoded}"))
    }

    /// Writes the request to a stream.
    ///
    /// # Errors
    /// The stream is closed.
    pub fn write(&self, stream: &mut impl Write) -> io::Result<()> {
        let headers = self
            .headers
            .iter()
            .map(|(name, value)| format!("{name}: {value}\r\n"));
        let text = format!(
            "{}\r\n{}\r\n{}",
            self.line,
            headers.collect::<String>(),
            self.body
        );
        stream.write_all(text.as_bytes())?;
        stream.flush()
    }

    /// Sends the request, and returns the connection without reading from it.
    ///
    /// # Errors
    /// Nobody listens at the address.
    pub fn start(&self, address: impl ToSocketAddrs) -> io::Result<TcpStream> {
        let mut socket = TcpStream::connect(address)?;
        socket.set_read_timeout(Some(Duration::from_secs(120)))?;
        self.write(&mut socket)?;
        Ok(socket)
    }

    /// Sends the request and reads the response.
    ///
    /// # Errors
    /// There is no complete response.
    pub fn send(&self, address: impl ToSocketAddrs) -> io::Result<Response> {
        Response::read(self.start(address)?)
    }
}

impl Response {
    /// Reads one response.
    ///
    /// # Errors
    /// It is incomplete or malformed.
    pub fn read(stream: impl Read) -> io::Result<Self> {
        let mut stream = BufReader::new(stream);
        let status = line(&mut stream)?
            .split(' ')
            .nth(1)
            .and_then(|code| code.parse().ok());
        let mut response = Self {
            status: status.ok_or(io::ErrorKind::InvalidData)?,
            headers: Vec::new(),
            body: Vec::new(),
        };
        while let Some((name, value)) = line(&mut stream)?.split_once(": ") {
            response
                .headers
                .push((name.to_ascii_lowercase(), value.to_owned()));
        }
        if response.header("transfer-encoding").is_none() {
            let length = response
                .header("content-length")
                .and_then(|length| length.parse().ok());
            response.body.resize(length.unwrap_or(0), 0);
            stream.read_exact(&mut response.body)?;
            return Ok(response);
        }
        while let size @ 1.. =
            u64::from_str_radix(&line(&mut stream)?, 16).map_err(io::Error::other)?
        {
            stream.by_ref().take(size).read_to_end(&mut response.body)?;
            line(&mut stream)?;
        }
        Ok(response)
    }

    /// The value of a header.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        let found = self.headers.iter().find(|(other, _)| other == name);
        found.map(|(_, value)| value.as_str())
    }

    /// The body as JSON, or else as a string, so that a failed assertion shows it.
    #[must_use]
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body)
            .unwrap_or_else(|_| String::from_utf8_lossy(&self.body).into())
    }
}

fn line(stream: &mut impl BufRead) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line)?;
    Ok(line.trim_end().to_owned())
}
