//! The ways to a database. Each has its request made before the clock runs, and its rows decoded while it does.

use std::fmt::Write as _;
use std::io::{BufReader, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use retrograph_bolt::client::{Client, anonymous};
use retrograph_bolt::message::request::Run;
use retrograph_engine::{Collected, Output, Parameters, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;
use retrograph_server::{Database, OpenOptions};
use serde_json::{Map, Value as Json};

use super::resp::{self, Reply};

pub(super) trait Way {
    type Request;
    type Rows;

    fn request(text: &str, values: &Json) -> anyhow::Result<Self::Request>;
    fn call(&mut self, request: Self::Request) -> anyhow::Result<Self::Rows>;
    fn json(rows: Self::Rows) -> anyhow::Result<Json>;
}

fn connect(port: u16) -> std::io::Result<TcpStream> {
    let socket = TcpStream::connect(("127.0.0.1", port))?;
    socket.set_nodelay(true).map(|()| socket)
}

fn entries(values: &Json) -> anyhow::Result<&Map<String, Json>> {
    values.as_object().context("parameters are a map")
}

/// Rows as JSON, given that of a value.
fn table<T>(rows: Vec<Vec<T>>, json: fn(T) -> anyhow::Result<Json>) -> anyhow::Result<Json> {
    let row = |row: Vec<T>| row.into_iter().map(json).collect::<anyhow::Result<Json>>();
    rows.into_iter().map(row).collect()
}

pub(super) struct Bolt(Client<TcpStream>, String);

impl Bolt {
    pub fn connect(port: u16, graph: &str) -> anyhow::Result<Self> {
        let agent = concat!("retrograph-bench/", env!("CARGO_PKG_VERSION"));
        let client = Client::connect(connect(port)?, agent, anonymous())?;
        Ok(Self(client, graph.to_owned()))
    }

    fn value(of: &Json) -> retrograph_bolt::Value {
        use retrograph_bolt::Value;
        match of {
            Json::String(text) => Value::String(text.clone()),
            Json::Array(items) => Value::List(items.iter().map(Self::value).collect()),
            Json::Object(entries) => Value::Map(Self::map(entries)),
            other => other.as_i64().map_or(Value::Null, Value::Int),
        }
    }

    fn map(entries: &Map<String, Json>) -> retrograph_bolt::value::Map {
        let entry = |(key, value): (&String, _)| (key.clone(), Self::value(value));
        entries.iter().map(entry).collect()
    }
}

impl Way for Bolt {
    type Request = Run;
    type Rows = Vec<Vec<retrograph_bolt::Value>>;

    fn request(text: &str, values: &Json) -> anyhow::Result<Run> {
        Ok(Run {
            query: text.to_owned(),
            parameters: Self::map(entries(values)?),
            ..Run::default()
        })
    }

    fn call(&mut self, mut run: Run) -> anyhow::Result<Self::Rows> {
        run.extra.database = Some(self.1.clone());
        self.0.ask(run)?;
        Ok(self.0.answer()?.0)
    }

    fn json(rows: Self::Rows) -> anyhow::Result<Json> {
        use retrograph_bolt::Value;
        table(rows, |value| match value {
            Value::Int(number) => Ok(number.into()),
            Value::Float(number) => Ok(number.into()),
            Value::String(text) => Ok(text.into()),
            other => bail!("{other:?} is not expected"),
        })
    }
}

pub(super) struct Falkor(BufReader<TcpStream>, String);

/// The types of values in its compact replies (docs.falkordb.com, "Client Specification").
const STRING: i64 = 2;
const INTEGER: i64 = 3;
const DOUBLE: i64 = 5;

impl Falkor {
    pub fn connect(port: u16, graph: &str) -> anyhow::Result<Self> {
        Ok(Self(BufReader::new(connect(port)?), graph.to_owned()))
    }

    /// A parameter is written into the query, as a literal.
    fn literal(of: &Json) -> String {
        match of {
            Json::Array(items) => {
                let items: Vec<_> = items.iter().map(Self::literal).collect();
                format!("[{}]", items.join(","))
            }
            Json::Object(entries) => {
                let entry = |(key, value)| format!("{key}:{}", Self::literal(value));
                let entries: Vec<_> = entries.iter().map(entry).collect();
                format!("{{{}}}", entries.join(","))
            }
            other => other.to_string(),
        }
    }
}

impl Way for Falkor {
    type Request = String;
    /// Columns, rows and statistics; only the last for a query that returns nothing.
    type Rows = Vec<Reply>;

    fn request(text: &str, values: &Json) -> anyhow::Result<String> {
        let mut given = String::new();
        for (key, value) in entries(values)? {
            write!(given, "{key}={} ", Self::literal(value))?;
        }
        Ok(match given.is_empty() {
            true => text.to_owned(),
            false => format!("CYPHER {given}{text}"),
        })
    }

    fn call(&mut self, query: String) -> anyhow::Result<Self::Rows> {
        let command = resp::command(&["GRAPH.QUERY", &self.1, &query, "--compact"]);
        self.0.get_mut().write_all(command.as_bytes())?;
        Reply::read(&mut self.0)?.items()
    }

    fn json(reply: Self::Rows) -> anyhow::Result<Json> {
        let rows = reply.into_iter().nth(1).context("there are no rows")?;
        let rows = rows.items()?.into_iter().map(Reply::items);
        table(rows.collect::<anyhow::Result<_>>()?, |cell| {
            match &cell.items()?[..] {
                [Reply::Integer(INTEGER), Reply::Integer(number)] => Ok((*number).into()),
                [Reply::Integer(STRING), Reply::Text(text)] => Ok(text.as_str().into()),
                [Reply::Integer(DOUBLE), Reply::Text(text)] => Ok(text.parse::<f64>()?.into()),
                other => bail!("{other:?} is not expected"),
            }
        })
    }
}

pub(super) struct Within(Arc<Database>, Arc<Graph>);

impl Within {
    pub fn open(data: &Path, graph: &str) -> anyhow::Result<Self> {
        let database = Database::open(data, OpenOptions::default())?;
        let graph = database.graph(graph)?;
        Ok(Self(database, graph))
    }

    pub fn warm(&self) -> anyhow::Result<()> {
        Ok(self.1.warm()?)
    }

    /// JSON has no times, so one is written `{"$datetime": text}`.
    fn value(of: &Json) -> Value {
        if let Some(Ok(time)) = of["$datetime"].as_str().map(DateTime::parse) {
            return time.into();
        }
        match of {
            Json::String(text) => Value::string(text.as_str()),
            Json::Array(items) => Value::List(items.iter().map(Self::value).collect()),
            Json::Object(entries) => {
                let entry = |(key, value): (&String, _)| (key.as_str().into(), Self::value(value));
                Value::Map(Arc::new(entries.iter().map(entry).collect()))
            }
            other => other.as_i64().map_or(Value::Null, Value::Int),
        }
    }
}

impl Way for Within {
    type Request = (String, Parameters);
    type Rows = Vec<Vec<Output>>;

    fn request(text: &str, values: &Json) -> anyhow::Result<Self::Request> {
        let entry = |(key, value): (&String, _)| (key.clone(), Self::value(value));
        Ok((
            text.to_owned(),
            entries(values)?.iter().map(entry).collect(),
        ))
    }

    fn call(&mut self, (text, parameters): Self::Request) -> anyhow::Result<Self::Rows> {
        let (options, mut found) = (RunOptions::default(), Collected::default());
        let engine = self.0.engine();
        engine.run(&self.1, &text, &parameters, &options, &mut found)?;
        Ok(found.rows)
    }

    fn json(rows: Self::Rows) -> anyhow::Result<Json> {
        table(rows, |value| match value {
            Output::Value(Value::Int(number)) => Ok(number.into()),
            Output::Value(Value::Float(number)) => Ok(number.into()),
            Output::Value(Value::String(text)) => Ok((&*text).into()),
            other => bail!("{other:?} is not expected"),
        })
    }
}
