//! `retrograph mcp`: gives the tools a data directory or a server.

use std::fs::OpenOptions;
use std::io;
use std::io::Write;
use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use retrograph_engine::CancelToken;
use retrograph_graph::ids::Version;
use retrograph_ingest::json;
use retrograph_mcp::{Backend, Limits, Statement, Table, Tools};
use retrograph_server::Wanted;

use crate::conversation::Origin;
use crate::evidence::read_text;
use crate::failure::{Failure, Kind, chain};
use crate::moment::{Moment, parse_instant};
use crate::options::ServerArguments;
use crate::output::{Format, Printer};
use crate::query::{Opener, QueryArguments};
use crate::remote::Place;
use crate::{query, terminal};

const TOKEN_BYTES_MIN: usize = 16;

/// `retrograph mcp`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph mcp harbor --credential ana.credential")]
pub struct McpArguments {
    /// The graph
    pub graph: String,
    /// Also offer a tool that runs any statement that the user may run
    #[arg(long)]
    pub write: bool,
    /// The most rows of a result
    #[arg(long, value_name = "COUNT", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    pub rows: u32,
    /// The most bytes of these rows
    #[arg(long, value_name = "COUNT", default_value_t = 65_536, value_parser = clap::value_parser!(u32).range(256..))]
    pub bytes: u32,
    /// Stop a statement after a time such as 500ms, 10s or 2m
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = retrograph_config::parse_duration)]
    pub timeout: Duration,
    /// Serve streamable HTTP on a loopback address such as 127.0.0.1:8765, in place of standard input and output
    #[arg(long, value_name = "ADDRESS", requires = "token_file")]
    pub http: Option<SocketAddr>,
    /// The file with the bearer token that HTTP clients must send. It is created if it is missing
    #[arg(long, value_name = "FILE", requires = "http")]
    pub token_file: Option<PathBuf>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Serves until the client leaves, or the process is ended.
pub fn run(place: &Place, arguments: &McpArguments) -> Result<(), Failure> {
    arguments.http.map(check_loopback).transpose()?;
    let begin = query::opener(place, &QueryArguments::default())?;
    // A wrong name or password is told to whoever starts the command, and not to the model.
    let mut session = begin()?;
    session.act_as_tool(CancelToken::new());
    session.use_graph(&arguments.graph)?;
    if arguments.graph == "system" {
        return Err(Failure::of(
            Kind::Usage,
            "the graph `system` holds users and policies, and is not offered to tools",
        ));
    }
    if session
        .first_row("EXPLAIN CALL graph.drop('system')", "query")
        .is_ok()
    {
        return Err(Failure::new(
            "the server would let the tools administer; upgrade it, or name a user without that right",
        ));
    }
    drop(session);
    let limits = Limits {
        may_write: arguments.write,
        rows: arguments.rows as usize,
        bytes: arguments.bytes as usize,
        time: arguments.timeout,
        cancel: CancelToken::new(),
    };
    let tools = Tools::new(
        &arguments.graph,
        Arc::new(Conversations {
            begin,
            graph: arguments.graph.clone(),
        }),
        limits,
    );
    let served = match arguments.http.zip(arguments.token_file.as_deref()) {
        None => tools.serve_stdio(),
        Some((address, file)) => {
            let token = token(file)?;
            let listener = TcpListener::bind(address)
                .map_err(|error| Failure::new(format!("cannot listen on {address}: {error}")))?;
            {
                let mut out = terminal::results();
                writeln!(out, "http://{}{}", listener.local_addr()?, Tools::PATH)?;
                out.flush()?;
            }
            tools.serve_http(listener, &token)
        }
    };
    served.map_err(|error| Failure::new(chain(&error)))
}

fn check_loopback(address: SocketAddr) -> Result<(), Failure> {
    let message = format!(
        "{address} is no loopback address, and the traffic is not encrypted; put a proxy with TLS in front of 127.0.0.1"
    );
    address
        .ip()
        .is_loopback()
        .then_some(())
        .ok_or_else(|| Failure::of(Kind::Usage, message))
}

/// The token in a file, which is created if it is missing.
fn token(path: &Path) -> Result<String, Failure> {
    if !path.exists() {
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(path);
        file.and_then(|mut file| writeln!(file, "{}", hex::encode(rand::random::<[u8; 32]>())))
            .map_err(|error| Failure::new(format!("cannot write {}: {error}", path.display())))?;
    }
    let token = read_text(path)?.trim().to_owned();
    match token.len() >= TOKEN_BYTES_MIN && token.bytes().all(|byte| byte.is_ascii_graphic()) {
        true => Ok(token),
        false => Err(Failure::new(format!(
            "{} must hold a token of at least {TOKEN_BYTES_MIN} ASCII characters, without blanks",
            path.display()
        ))),
    }
}

/// Begins a conversation for each statement, so that the tools outlive a restart of the server.
struct Conversations {
    begin: Box<Opener<'static>>,
    graph: String,
}

impl Backend for Conversations {
    fn run(&self, statement: &Statement, limits: &Limits) -> Result<Table, String> {
        self.converse(statement, limits)
            .map_err(|failure| failure.reason().to_owned())
    }
}

impl Conversations {
    fn converse(&self, statement: &Statement, limits: &Limits) -> Result<Table, Failure> {
        if limits.cancel.is_cancelled() {
            return Err(Failure::interrupted("the call was cancelled"));
        }
        let mut session = (self.begin)()?;
        session.act_as_tool(limits.cancel.clone());
        session.use_graph(&self.graph)?;
        session.travel(match &statement.as_of {
            None => Moment::Now,
            Some(retrograph_mcp::Moment::Version(version)) => Moment::Version(Version(*version)),
            Some(retrograph_mcp::Moment::Instant(text)) => {
                Moment::Instant(parse_instant(text).map_err(Failure::new)?)
            }
        })?;
        session.set_timeout(Some(limits.time));
        session.ask_for(Wanted::of(statement.wants_receipt, false));
        if !statement.may_write {
            session.forbid_changes();
        }
        for (name, value) in &statement.parameters {
            let value = json::read(value)
                .map_err(|what| Failure::new(format!("parameter {name}: {what}")))?;
            session.parameters_mut().insert(name.clone(), value);
        }
        let mut lines = Lines {
            text: Vec::new(),
            count: 0,
            limits,
            is_full: false,
            must_end: statement.may_write,
        };
        let origin = Origin {
            script: &statement.text,
            name: "query",
        };
        let ran = session.run(
            &statement.text,
            origin,
            &mut Printer::new(Format::Json, &mut lines, None),
        )?;
        let rows = serde_json::Deserializer::from_slice(&lines.text)
            .into_iter()
            .collect::<Result<_, _>>();
        Ok(Table {
            rows: rows.map_err(|error| {
                Failure::new(format!("the result cannot be given as JSON: {error}"))
            })?,
            is_truncated: lines.is_full,
            version: ran.version,
            receipt: ran.proof.and_then(|proof| {
                Some(
                    retrograph_verify::stated(&proof.receipt)
                        .ok()?
                        .id
                        .to_string(),
                )
            }),
            changes: ran.changes,
            plan: ran.plan,
        })
    }
}

/// Takes the lines of a printer, which writes one at a time, and stops the query at the first that is over a limit.
struct Lines<'l> {
    text: Vec<u8>,
    count: usize,
    limits: &'l Limits,
    is_full: bool,
    /// Whether the query goes on nevertheless, because its summary tells what it has committed.
    must_end: bool,
}

impl Write for Lines<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.is_full |=
            self.count == self.limits.rows || self.text.len() + line.len() > self.limits.bytes;
        if self.is_full {
            return self
                .must_end
                .then_some(line.len())
                .ok_or_else(|| io::ErrorKind::BrokenPipe.into());
        }
        self.count += 1;
        self.text.write(line)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_addresses_are_served() {
        for (address, is_served) in [
            ("127.0.0.1:1", true),
            ("[::1]:1", true),
            ("0.0.0.0:1", false),
            ("[::]:1", false),
            ("192.0.2.1:1", false),
        ] {
            assert_eq!(
                check_loopback(address.parse().expect("an address")).is_ok(),
                is_served,
                "{address}"
            );
        }
    }
}
