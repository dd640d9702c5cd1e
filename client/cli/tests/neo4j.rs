//! Copies a graph over Bolt, as `import neo4j` copies one from Neo4j. The original is a server of our own, which
//! speaks the same protocol; `tests/neo4j_import` does it with Neo4j itself.

use std::io::{BufRead, BufReader};
use std::process::Child;

use crate::support::{Retrograph, interrupt};

const GRAPH: &str = "
CREATE CONSTRAINT person_id FOR (p:Person) REQUIRE p.id IS UNIQUE;
CREATE INDEX knows_since FOR ()-[k:KNOWS]-() ON (k.since);
CREATE FULLTEXT INDEX texts FOR (n:Person|Text) ON EACH [n.name, n.text];
CREATE (a:Person:Analyst {id: 1, name: 'Zoë', score: -953808.5579095037, ok: true, tags: ['a', '', 'b'],
    day: date('2020-02-29'), at: datetime('2024-01-05T12:30:00.5+01:00[Europe/Stockholm]'), clock: time('10:00+01:00'),
    here: localtime('09:05'), then: localdatetime('2024-01-05T00:00'), took: duration('P1M2DT3.5S'),
    place: point({latitude: 55.6, longitude: 12.5}), spot: point({x: 1.5, y: -2, z: 3}), sizes: [1.5, 2.0]})
CREATE (b:Person {id: 2}), (), (a)-[:KNOWS {since: 2019}]->(b), (a)-[:KNOWS]->(b), (b)-[:`IS LIKE` {w: 0.1}]->(b);
";

/// A server on the data of another directory.
struct Served {
    process: Child,
    port: String,
}

impl Served {
    fn start(original: &Retrograph) -> Self {
        let arguments = [
            "serve",
            "--no-auth",
            "--graph",
            "g",
            "--listen",
            "127.0.0.1:0",
        ];
        let mut process = original.command(&arguments).spawn().expect("it starts");
        let log = process.stderr.take().expect("it is piped");
        let mut lines = BufReader::new(log).lines().map_while(Result::ok);
        let port = lines.find_map(|line| {
            let address = line.strip_prefix("listening on bolt://127.0.0.1:")?;
            let digits = address.chars().take_while(char::is_ascii_digit);
            Some(digits.collect())
        });
        // What it logs later has to go somewhere.
        std::thread::spawn(move || lines.for_each(drop));
        Self {
            process,
            port: port.expect("it says where it listens"),
        }
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        interrupt(&self.process);
        let _ = self.process.wait();
    }
}

#[test]
fn a_graph_is_copied_over_bolt_with_every_type_and_its_schema() {
    let original = Retrograph::with_graph();
    original.feed(&["query", "g", "-"], GRAPH).success();
    let copy = Retrograph::empty();
    let served = Served::start(&original);
    let address = format!("bolt://127.0.0.1:{}", served.port);
    let import = ["import", "neo4j", &address, "--graph", "g"];
    let report = copy.run(&import).success();
    assert!(report.contains("(:`Person`)"), "{report}");

    // The same import again does not load everything twice.
    let again = copy.run(&import).failure(1);
    assert!(again.contains("complete"), "{again}");
    drop(served);

    let rows = "MATCH (n) OPTIONAL MATCH (n)-[r]->(m) \
        RETURN apoc.coll.sort(labels(n)) AS l, properties(n) AS n, type(r) AS t, properties(r) AS r, m.id AS m \
        ORDER BY n.id, t, r.since";
    assert_eq!(copy.query(rows).success(), original.query(rows).success());
    let schema =
        "SHOW INDEXES YIELD name, type, labelsOrTypes, properties, owningConstraint RETURN *";
    assert_eq!(
        copy.query(schema).success(),
        original.query(schema).success()
    );
}

#[test]
fn a_neo4j_that_is_not_there_is_named() {
    let copy = Retrograph::empty();
    let import = |address| copy.run(&["import", "neo4j", address, "--graph", "g"]);
    let refused = import("bolt://127.0.0.1:1").failure(1);
    assert!(refused.contains("neo4j:127.0.0.1:1"), "{refused}");
    let wrong = import("http://127.0.0.1:7474").failure(2);
    assert!(wrong.contains("bolt://"), "{wrong}");
}
