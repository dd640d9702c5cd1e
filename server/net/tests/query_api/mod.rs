//! The HTTP Query API and the endpoints of the console.

mod access;
mod queries;
mod sessions;
mod transactions;

use std::time::{Duration, Instant};

use retrograph_net::Options;
use retrograph_net::http::ConsoleOptions;
use retrograph_testing::http::{Request, Response};
use serde_json::{Value, json};

use crate::fixture::{Fixture, ask_users};

const PASSWORD: &str = "correct horse";
const QUERY: &str = "/db/g/query/v2";
const HOUR: Duration = Duration::from_secs(3_600);

fn switch_on(options: &mut Options) {
    options.http.listen = Some("127.0.0.1:0".parse().unwrap());
    options.http.console = Some(ConsoleOptions {
        transaction_idle: HOUR,
        transactions_max: 4,
        session_idle: HOUR,
        session_lifetime: HOUR,
    });
}

/// A server with the administrator `root` and the editor `ana`.
fn server() -> Fixture {
    server_with(|_| {})
}

fn server_with(change: impl FnOnce(&mut Options)) -> Fixture {
    Fixture::with_database(|database, options| {
        ask_users(
            database,
            options,
            PASSWORD,
            &[("root", "admin"), ("ana", "editor")],
        );
        switch_on(options);
        change(options);
    })
}

fn statement(text: &str) -> Request {
    Request::post(QUERY, &json!({"statement": text}))
}

impl Fixture {
    fn send(&self, request: &Request) -> Response {
        request.send(self.http[0]).unwrap()
    }

    fn send_as(&self, user: &str, request: Request) -> Response {
        self.send(&request.basic(user, PASSWORD))
    }

    /// The rows of a statement that the administrator runs.
    fn rows(&self, text: &str) -> Value {
        rows(&self.send_as("root", statement(text)))
    }

    /// Waits until so many transactions are open besides the one that asks.
    fn await_transactions(&self, count: usize) {
        let begun = Instant::now();
        while self.rows("SHOW TRANSACTIONS").as_array().unwrap().len() != count + 1 {
            assert!(
                begun.elapsed() < Duration::from_secs(120),
                "never {count} transactions"
            );
        }
    }
}

#[track_caller]
fn rows(response: &Response) -> Value {
    let body = response.json();
    assert_eq!(
        (response.status, &body["errors"]),
        (202, &Value::Null),
        "{body}"
    );
    body["data"]["values"].clone()
}

/// Asserts the status, and that the code or the message of the error contains a text.
#[track_caller]
fn assert_fails(response: &Response, status: u16, cause: &str) {
    let error = response.json()["errors"][0].to_string();
    assert!(
        response.status == status && error.contains(cause),
        "{}: {:.300}",
        response.status,
        response.json().to_string()
    );
}
