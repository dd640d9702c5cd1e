//! Policies at a server whose users log in.

mod receipts;
mod rules;
mod statements;
mod time;
mod walk;

use retrograph_net::grpc;

use crate::fixture::user::{PASSWORD, User};
use crate::fixture::{Fixture, ask_users};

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
