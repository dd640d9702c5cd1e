//! A connection to one member over gRPC, by the client library for Rust.

use std::net::SocketAddr;
use std::time::Duration;

use retrograph_bolt::Value;
use retrograph_bolt::client::Answer;
use retrograph_bolt::message::request::{AuthToken, Extra, Mode};
use retrograph_bolt::value::{Map, Structure};
use retrograph_client::{
    Client, Consistency, Error, Graph, Moment, Retry, RetryPolicy, Row, Summary, Timestamp,
    Transaction, Value as Given,
};
use tokio::runtime::{Builder, Runtime};

use super::{CONNECT_TIME, Failure};

/// See the module.
pub(super) struct GrpcConnection {
    runtime: Runtime,
    client: Client,
    transaction: Option<Transaction>,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self {
            code: error.code().unwrap_or("no answer").to_owned(),
            message: error.to_string(),
            is_lost: error.as_server().is_none(),
            is_retried: error.retry() == Retry::Safe,
            is_open: error.retry() == Retry::Unknown || error.code() == Some("INTERNAL"),
        }
    }
}

impl Failure {
    /// Of what this client cannot say or understand.
    fn of_client(message: String, is_open: bool) -> Self {
        Self {
            code: "client".to_owned(),
            message,
            is_lost: false,
            is_retried: false,
            is_open,
        }
    }
}

impl GrpcConnection {
    pub(super) fn open(
        address: SocketAddr,
        user: &AuthToken,
        patience: Duration,
    ) -> Result<Self, Failure> {
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| Failure::of_client(error.to_string(), false))?;
        let [name, password] =
            [&user.principal, &user.credentials].map(|it| it.as_deref().unwrap_or_default());
        let client = Client::builder()
            .endpoint(format!("http://{address}"))
            .allow_plaintext()
            .user(name, password)
            .connect_timeout(CONNECT_TIME)
            .timeout(patience)
            .retry(RetryPolicy::never());
        let client = runtime.block_on(client.connect())?;
        Ok(Self {
            runtime,
            client,
            transaction: None,
        })
    }

    pub(super) fn run(
        &mut self,
        text: &str,
        parameters: Map,
        extra: &Extra,
    ) -> Result<Answer, Failure> {
        let query = self.graph(extra).query(text).params(given(parameters)?);
        let query = match extra.metadata.get("token") {
            Some(Value::String(token)) => query.token(token),
            _ => query,
        };
        let bookmarks = extra.bookmarks.iter();
        let query = bookmarks.fold(query.at(moment(extra)?), |query, it| query.after(it));
        let query = match extra.mode {
            Mode::Read => query.read_only(),
            Mode::Write => query,
        };
        Ok(told(self.runtime.block_on(query.fetch_all())?))
    }

    pub(super) fn begin(&mut self, extra: &Extra) -> Result<(), Failure> {
        let transaction = self.graph(extra).transaction().at(moment(extra)?);
        let bookmarks = extra.bookmarks.iter();
        let transaction = bookmarks.fold(transaction, |transaction, it| transaction.after(it));
        let transaction = match extra.mode {
            Mode::Read => transaction.read_only(),
            Mode::Write => transaction,
        };
        self.transaction = Some(self.runtime.block_on(transaction.begin())?);
        Ok(())
    }

    /// Runs a statement of the transaction, which is over if that fails.
    pub(super) fn continue_with(&mut self, text: &str, parameters: Map) -> Result<Answer, Failure> {
        let transaction = self.open_transaction()?;
        let statement = transaction.query(text).params(given(parameters)?);
        match self.runtime.block_on(statement.fetch_all()) {
            Ok(answer) => {
                self.transaction = Some(transaction);
                Ok(told(answer))
            }
            Err(error) => {
                // It ends by itself if it cannot be told.
                let _ = self.runtime.block_on(transaction.rollback());
                Err(error.into())
            }
        }
    }

    pub(super) fn commit(&mut self) -> Result<Option<String>, Failure> {
        let transaction = self.open_transaction()?;
        let bookmark = self.runtime.block_on(transaction.commit())?.bookmark;
        Ok((!bookmark.is_empty()).then_some(bookmark))
    }

    fn graph(&self, extra: &Extra) -> Graph {
        self.client
            .graph(extra.database.as_deref().unwrap_or_default())
    }

    fn open_transaction(&mut self) -> Result<Transaction, Failure> {
        let open = self.transaction.take();
        open.ok_or_else(|| Failure::of_client("there is no transaction".to_owned(), false))
    }
}

/// Which state is to be read, as the metadata of Bolt say it.
fn moment(extra: &Extra) -> Result<Moment, Failure> {
    match extra.metadata.get("as_of") {
        None => Ok(Moment::Latest),
        Some(Value::Int(version)) => Ok(version.cast_unsigned().into()),
        Some(Value::Structure(structure)) => match **structure {
            Structure::DateTime {
                seconds,
                nanoseconds,
                ..
            } => Ok(Timestamp::from_micros(seconds * 1_000_000 + nanoseconds / 1_000).into()),
            ref other => Err(Failure::of_client(format!("{other:?} is no moment"), false)),
        },
        Some(other) => Err(Failure::of_client(format!("{other:?} is no moment"), false)),
    }
}

fn given(parameters: Map) -> Result<Vec<(String, Given)>, Failure> {
    let given = parameters.into_iter().map(|(name, value)| match value {
        Value::Int(value) => Ok((name, Given::Int(value))),
        other => Err(Failure::of_client(
            format!("{other:?} is no integer"),
            false,
        )),
    });
    given.collect()
}

/// An answer as Bolt gives it.
fn told((rows, summary): (Vec<Row>, Summary)) -> Answer {
    let rows = rows
        .into_iter()
        .map(|row| row.into_values().into_iter().map(value).collect());
    let version = summary
        .version
        .map(|version| ("version".to_owned(), Value::Int(version.cast_signed())));
    let bookmark = summary
        .bookmark
        .map(|bookmark| ("bookmark".to_owned(), Value::String(bookmark)));
    let local = (summary.consistency == Some(Consistency::Local))
        .then(|| ("consistency".to_owned(), "local".into()));
    (
        rows.collect(),
        version.into_iter().chain(bookmark).chain(local).collect(),
    )
}

/// A value as Bolt gives it. Of other types than these, workloads only search the text.
fn value(value: Given) -> Value {
    match value {
        Given::Null => Value::Null,
        Given::Bool(value) => Value::Bool(value),
        Given::Int(value) => Value::Int(value),
        Given::Float(value) => Value::Float(value),
        Given::String(value) => Value::String(value),
        Given::List(items) => Value::List(items.into_iter().map(self::value).collect()),
        other => Value::String(format!("{other:?}")),
    }
}
