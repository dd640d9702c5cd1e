//! Policies at a server whose users log in.

mod receipts;
mod rules;
mod statements;
mod time;
mod walk;

use retrograph_bolt::message::request::Extra;
use retrograph_bolt::message::response::Received;
use retrograph_bolt::{Value, Version};
use retrograph_net::grpc;

use crate::fixture::{Client, Fixture, ask_users, basic, pull, run_with, shown};

const PASSWORD: &str = "correct horse";

/// Every hidden value has the word `canary`.
const DATA: &str = "CREATE (bo:Person {name: 'Bo', passport: 'canary 1'}), (ida:Person:Informant {name: 'canary 2', handler: 'canary 3'}), \
    (eu:Account {name: 'A-1', region: 'EU'}), (us:Account {name: 'canary 4', region: 'US'}), \
    (bo)-[:TIPS_OFF {note: 'canary 5'}]->(ida), (bo)-[:OWNS]->(eu), (bo)-[:OWNS]->(us)";

const DENIALS: [&str; 3] = [
    "DENY TRAVERSE ON GRAPH g NODES Informant TO analyst",
    "DENY READ {passport} ON GRAPH g NODES Person TO analyst",
    "DENY TRAVERSE ON GRAPH g FOR (a:Account) WHERE a.region <> 'EU' TO analyst",
];

const NAMES: &str = "MATCH (n) RETURN n.name ORDER BY n.name";
const ALL: &str = "A-1; Bo; canary 2; canary 4";
const ALLOWED: &str = "A-1; Bo";

/// A server with [`DATA`] in `g`, and no policy yet. `ana` edits and has the role `analyst`; `nil` has only the role `guest`.
fn server() -> (Fixture, User) {
    let fixture = Fixture::with_database(|database, options| {
        let users = [
            ("root", "admin"),
            ("ana", "editor"),
            ("aud", "auditor"),
            ("nil", "reader"),
        ];
        ask_users(database, options, PASSWORD, &users);
        options.grpc = Some(grpc::Options::new("127.0.0.1:0".parse().unwrap()));
    });
    let mut root = User::of(&fixture, "root");
    root.does(&[
        DATA,
        "CREATE ROLE analyst",
        "CREATE ROLE guest",
        "GRANT ROLE analyst TO ana",
    ]);
    root.does(&["REVOKE ROLE reader FROM nil", "GRANT ROLE guest TO nil"]);
    (fixture, root)
}

/// A connection, and what it says with each statement.
struct User {
    client: Client,
    extra: Extra,
}

impl User {
    fn of(fixture: &Fixture, name: &str) -> Self {
        let mut client = shown(fixture, Version::new(5, 8), basic(name, PASSWORD));
        client.success();
        Self {
            client,
            extra: Extra::default(),
        }
        .on("g")
    }

    fn on(mut self, graph: &str) -> Self {
        self.extra.database = Some(graph.to_owned());
        self
    }

    fn with(mut self, key: &str, value: impl Into<Value>) -> Self {
        self.extra.metadata.insert(key.to_owned(), value.into());
        self
    }

    /// The rows as one text, or the message of the failure.
    fn tries(&mut self, text: &str) -> Result<String, String> {
        self.client.send(&[
            run_with(text, self.extra.clone()),
            pull(u64::MAX >> 1, None),
        ]);
        let (mut rows, mut summaries) = (Vec::new(), 0);
        while summaries < 2 {
            match self.client.next().unwrap() {
                Received::Record(row) => rows.push(Vec::from_iter(row.iter().map(cell)).join(", ")),
                Received::Success(_) => summaries += 1,
                failure => {
                    if summaries == 0 {
                        self.client.ignored();
                    }
                    self.client.reset();
                    return Err(format!("{failure:?}"));
                }
            }
        }
        Ok(rows.join("; "))
    }

    #[track_caller]
    fn sees(&mut self, text: &str) -> String {
        self.tries(text)
            .unwrap_or_else(|failure| panic!("{text}: {failure}"))
    }

    #[track_caller]
    fn does(&mut self, statements: &[&str]) {
        statements.iter().for_each(|text| drop(self.sees(text)));
    }

    #[track_caller]
    fn is_refused(&mut self, text: &str, reason: &str) {
        let outcome = self.tries(text);
        assert!(
            outcome.as_ref().is_err_and(|said| said.contains(reason)),
            "{text}: {outcome:?}"
        );
    }

    /// The present, as a statement writes it.
    fn now(&mut self) -> String {
        format!(
            "datetime('{}')",
            self.sees("RETURN toString(datetime.realtime())")
        )
    }
}

fn cell(value: &Value) -> String {
    match value {
        Value::Null => "null".to_owned(),
        Value::Bool(flag) => flag.to_string(),
        Value::Int(number) => number.to_string(),
        Value::String(text) => text.clone(),
        Value::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Value::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(cell)).join(", ")),
        other => format!("{other:?}"),
    }
}
