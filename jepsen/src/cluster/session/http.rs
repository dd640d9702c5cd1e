//! Requests to one member over the HTTP Query API.

use std::net::SocketAddr;
use std::time::Duration;

use retrograph_bolt::Value;
use retrograph_bolt::client::Answer;
use retrograph_bolt::message::request::{AuthToken, Extra, Mode};
use retrograph_bolt::value::Map;
use retrograph_testing::http::{Request, Response};
use serde_json::{Value as Json, json};

use super::Failure;

/// See the module.
pub(super) struct HttpConnection {
    address: SocketAddr,
    user: AuthToken,
    patience: Duration,
    /// The path of the open transaction.
    transaction: String,
}

impl HttpConnection {
    pub(super) fn new(address: SocketAddr, user: &AuthToken, patience: Duration) -> Self {
        Self {
            address,
            user: user.clone(),
            patience,
            transaction: String::new(),
        }
    }

    pub(super) fn run(
        &self,
        text: &str,
        parameters: &Map,
        extra: &Extra,
    ) -> Result<Answer, Failure> {
        let mut body = options(extra);
        (body["statement"], body["parameters"]) = (text.into(), json_of_map(parameters));
        self.post(&path(extra), &body).map(|it| answer(&it))
    }

    pub(super) fn begin(&mut self, extra: &Extra) -> Result<(), Failure> {
        let path = format!("{}/tx", path(extra));
        let begun = self.post(&path, &options(extra))?;
        self.transaction = format!(
            "{path}/{}",
            begun["transaction"]["id"].as_str().unwrap_or_default()
        );
        Ok(())
    }

    pub(super) fn continue_with(&self, text: &str, parameters: &Map) -> Result<Answer, Failure> {
        let body = json!({"statement": text, "parameters": json_of_map(parameters)});
        self.post(&self.transaction, &body).map(|it| answer(&it))
    }

    pub(super) fn commit(&self) -> Result<Option<String>, Failure> {
        let committed = self.post(&format!("{}/commit", self.transaction), &json!({}))?;
        Ok(committed["bookmarks"][0].as_str().map(str::to_owned))
    }

    fn post(&self, path: &str, body: &Json) -> Result<Json, Failure> {
        let [name, password] = [&self.user.principal, &self.user.credentials]
            .map(|it| it.as_deref().unwrap_or_default());
        let send = || {
            let socket = Request::post(path, body)
                .basic(name, password)
                .start(self.address)?;
            socket.set_read_timeout(Some(self.patience))?;
            Response::read(socket)
        };
        let response =
            send().map_err(|error| Failure::lost("no answer".to_owned(), error.to_string()))?;
        let body = response.json();
        match [&body["errors"][0]["code"], &body["errors"][0]["message"]].map(Json::as_str) {
            [Some(code), message] => Err(Failure::of_code(
                code.to_owned(),
                message.unwrap_or_default().to_owned(),
            )),
            _ if response.status >= 300 => Err(Failure::of_code(
                response.status.to_string(),
                body.to_string(),
            )),
            _ => Ok(body),
        }
    }
}

fn path(extra: &Extra) -> String {
    format!(
        "/db/{}/query/v2",
        extra.database.as_deref().unwrap_or_default()
    )
}

fn options(extra: &Extra) -> Json {
    let mode = match extra.mode {
        Mode::Read => "Read",
        Mode::Write => "Write",
    };
    json!({"accessMode": mode, "bookmarks": extra.bookmarks, "txMetadata": json_of_map(&extra.metadata)})
}

/// Workloads send only integers and strings.
fn json_of_map(map: &Map) -> Json {
    let entries = map.iter().map(|(name, value)| match value {
        Value::Int(number) => (name.clone(), json!(number)),
        Value::String(text) => (name.clone(), json!(text)),
        _ => (name.clone(), Json::Null),
    });
    Json::Object(entries.collect())
}

/// An answer as Bolt gives it.
fn answer(body: &Json) -> Answer {
    let rows = body["data"]["values"].as_array().into_iter().flatten();
    let rows = rows.map(|row| row.as_array().into_iter().flatten().map(value).collect());
    (
        rows.collect(),
        Map::from(["version", "consistency"].map(|key| (key.to_owned(), value(&body[key])))),
    )
}

fn value(json: &Json) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::Bool(value) => Value::Bool(*value),
        Json::Number(number) => number.as_i64().map_or_else(
            || Value::Float(number.as_f64().unwrap_or(f64::NAN)),
            Value::Int,
        ),
        Json::String(text) => Value::String(text.clone()),
        Json::Array(items) => Value::List(items.iter().map(value).collect()),
        Json::Object(entries) => Value::Map(
            entries
                .iter()
                .map(|(name, it)| (name.clone(), value(it)))
                .collect(),
        ),
    }
}
