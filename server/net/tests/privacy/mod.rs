//! Private queries, budgets, approvals and flags at a server whose users log in.

mod approvals;
mod attacks;
mod budgets;
mod receipts;

use retrograph_bolt::message::request::Extra;
use retrograph_bolt::message::response::Received;
use retrograph_bolt::value::Map;
use retrograph_bolt::{Failure, Value, Version};

use crate::fixture::{Client, Fixture, ask_users, basic, pull, run_with, shown};

const PASSWORD: &str = "correct horse";

/// 200 people, of whom 150 live in Oslo, each with two accounts. One more lives alone in a town of her own.
const DATA: &str = "UNWIND range(1, 200) AS i CREATE (p:Person {name: 'p' + i, age: 20 + i % 50, city: CASE WHEN i <= 150 THEN 'Oslo' ELSE 'Riga' END}), \
    (p)-[:OWNS]->(:Account {balance: 10}), (p)-[:OWNS]->(:Account {balance: 30}) \
    WITH count(*) AS done CREATE (:Person {name: 'canary', age: 99, city: 'canary town'})";

const MODEL: &str = "CALL privacy.declare('g', {unit: 'Person', owns: ['(:Person)-[:OWNS]->(:Account)'], rowsPerUnit: 2, groupsPerUnit: 1, \
    bounds: {`Person.age`: [0, 100], `Account.balance`: [0, 50]}, keys: {`Person.city`: ['Oslo', 'Riga', 'Bern']}})";

/// A server with a release of [`DATA`]. `ana` and `ben` may only run private queries, and their tenant has this budget.
fn server(budget: &str) -> (Fixture, User) {
    let fixture = Fixture::with_database(|database, options| {
        let users = [
            ("root", "admin"),
            ("ana", "reader"),
            ("ben", "reader"),
            ("aud", "auditor"),
            ("rita", "reader"),
        ];
        ask_users(database, options, PASSWORD, &users);
        options.http.metrics = Some("127.0.0.1:0".parse().unwrap());
    });
    let mut root = User::of(&fixture, "root");
    for text in [
        DATA,
        "CREATE ROLE analyst",
        "CALL role.grant('analyst', '*', ['private'])",
        "REVOKE ROLE reader FROM ana, ben",
        "GRANT ROLE analyst TO ana, ben",
        MODEL,
        "CALL privacy.release('g', 'first')",
        &format!("CALL privacy.setBudget('g', 'tenant', 'main', {budget})"),
    ] {
        root.rows(text);
    }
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

    /// The rows and the summary, or the failure.
    fn ask(&mut self, text: &str) -> Result<(Vec<Vec<Value>>, Map), Failure> {
        self.client
            .send(&[run_with(text, self.extra.clone()), pull(1_000_000, None)]);
        let (mut rows, mut summary) = (Vec::new(), None::<Map>);
        loop {
            match (self.client.next().unwrap(), &mut summary) {
                (Received::Record(row), _) => rows.push(row),
                (Received::Success(opened), None) => summary = Some(opened),
                (Received::Success(end), Some(opened)) => {
                    return Ok((rows, opened.clone().into_iter().chain(end).collect()));
                }
                (Received::Failure(failure), opened) => {
                    if opened.is_none() {
                        self.client.ignored();
                    }
                    self.client.reset();
                    return Err(Failure::of_map(&failure));
                }
                (Received::Ignored, _) => panic!("{text} was ignored"),
            }
        }
    }

    #[track_caller]
    fn rows(&mut self, text: &str) -> Vec<Vec<Value>> {
        self.ask(text)
            .unwrap_or_else(|failure| panic!("{text}: {}", failure.message))
            .0
    }

    #[track_caller]
    fn value(&mut self, text: &str) -> Value {
        self.rows(text)[0][0].clone()
    }

    #[track_caller]
    fn text(&mut self, text: &str) -> String {
        match self.value(text) {
            Value::String(found) => found,
            other => panic!("{text}: {other:?}"),
        }
    }

    #[track_caller]
    fn is_refused(&mut self, text: &str, reason: &str) -> Failure {
        let failure = self.ask(text).expect_err(text);
        assert!(
            failure.message.contains(reason),
            "{text}: {}",
            failure.message
        );
        failure
    }

    /// What the tenant has spent, for an administrator.
    #[track_caller]
    fn spent(&mut self) -> f64 {
        number(&self.value("SHOW BUDGETS YIELD scope, spent WHERE scope = 'tenant' RETURN spent"))
    }
}

#[track_caller]
fn number(value: &Value) -> f64 {
    match *value {
        Value::Int(int) => int as f64,
        Value::Float(float) => float,
        _ => panic!("{value:?} is no number"),
    }
}

/// Counts the people who are older than an age. Different ages are different queries.
fn older(epsilon: f64, age: i64) -> String {
    format!("PRIVATE EPSILON {epsilon:?} MATCH (p:Person) WHERE p.age > {age} RETURN count(*)")
}

#[test]
fn counts_sums_averages_and_histograms_are_close_to_the_truth() {
    let (fixture, _) = server("{epsilon: 100, delta: 0.001, k: 20}");
    let mut ana = User::of(&fixture, "ana");
    // Each tolerance is missed with a probability below one in a billion.
    let is_near =
        |value: &Value, truth: f64, tolerance: f64| (number(value) - truth).abs() <= tolerance;
    let text = "PRIVATE EPSILON 10 MATCH (p:Person)-[:OWNS]->(a:Account) \
                RETURN p.city AS city, count(DISTINCT p) AS people, sum(a.balance), avg(a.balance) AS mean ORDER BY city DESC LIMIT 2";
    let (rows, summary) = ana.ask(text).unwrap();
    let fields = [
        "city",
        "people",
        "people_interval",
        "sum(a.balance)",
        "sum(a.balance)_interval",
        "mean",
        "mean_interval",
    ];
    assert_eq!(
        summary["fields"],
        Value::List(fields.map(Value::from).to_vec())
    );
    assert_eq!([&rows[0][0], &rows[1][0]], [&"Riga".into(), &"Oslo".into()]);
    assert!(
        is_near(&rows[1][1], 150.0, 10.0)
            && is_near(&rows[1][3], 6_000.0, 1_000.0)
            && is_near(&rows[1][5], 20.0, 3.0),
        "{rows:?}"
    );
    let bins = ana
        .rows("PRIVATE EPSILON 10 MATCH (p:Person) RETURN bin(p.age, [0, 20, 45, 70]), count(*)");
    assert_eq!(
        Vec::from_iter(bins.iter().map(|row| number(&row[0]))),
        [0.0, 20.0, 45.0]
    );
    assert!(
        bins.iter()
            .zip([0.0, 100.0, 100.0])
            .all(|(row, truth)| is_near(&row[1], truth, 3.0)),
        "{bins:?}"
    );
    let exact = ana.rows("PRIVATE K 60 MATCH (p:Person)-[:OWNS]->(a:Account) RETURN p.city, count(*), avg(a.balance)");
    assert_eq!(
        exact,
        [["Oslo".into(), Value::Int(300), Value::Float(20.0)]]
    );
    ana.is_refused(
        "PRIVATE K 19 MATCH (p:Person) RETURN count(*)",
        "at least 20",
    );
}

#[test]
fn a_private_query_counts_only_what_policies_leave() {
    let (fixture, mut root) = server("{epsilon: 100}");
    let mut ana = User::of(&fixture, "ana");
    assert!(number(&ana.value(&older(10.0, 0))) > 190.0);
    root.rows("DENY TRAVERSE ON GRAPH g FOR (p:Person) WHERE p.city = 'Oslo' TO analyst");
    assert!(
        (45.0..57.0).contains(&number(&ana.value(&older(10.0, 0)))),
        "the stored answer is of another view"
    );
    root.rows("DENY READ {age} ON GRAPH g NODES Person TO analyst");
    assert!(number(&ana.value(&older(10.0, 0))) < 5.0);
    ana.is_refused("MATCH (p) RETURN count(p)", "`read`");
}

#[test]
fn a_version_that_contradicts_the_model_is_not_released() {
    let (_fixture, mut root) = server("{epsilon: 1}");
    root.rows(
        "MATCH (p:Person {name: 'p1'}), (:Person {name: 'p2'})-->(a) CREATE (p)-[:OWNS]->(a)",
    );
    root.is_refused(
        "CALL privacy.release('g', 'second')",
        "2 elements with the label `Account` have more than one owner",
    );
    root.rows("MATCH (p:Person {name: 'p1'}) SET p:Account");
    root.is_refused("CALL privacy.release('g', 'second')", "both the labels");
    root.is_refused("CALL privacy.release('g', 'first', 1)", "already");
    assert_eq!(
        root.value("CALL privacy.release('g', 'second', 1)"),
        Value::Int(1)
    );
}

#[test]
fn limits_that_bias_an_answer_are_stated_by_the_owner_and_told_to_both_sides() {
    let (fixture, mut root) = server("{epsilon: 100, period: 'total'}");
    root.is_refused(
        &MODEL.replace("rowsPerUnit: 2,", ""),
        "must state `rowsPerUnit`",
    );
    root.rows(&MODEL.replace("rowsPerUnit: 2", "rowsPerUnit: 1"));
    let cut_off = root.value("CALL privacy.release('g', 'second') YIELD cutOff RETURN cutOff[0]");
    assert_eq!(
        cut_off,
        "`rowsPerUnit` leaves out 200 of 400 `Account` nodes; one unit owns 2".into()
    );
    root.rows(&MODEL.replace("[0, 50]", "[0, 20]"));
    let clamped = root.value("CALL privacy.release('g', 'narrow') YIELD cutOff RETURN cutOff[0]");
    assert_eq!(
        clamped,
        "`bounds` clamps 200 of 400 values of `Account.balance`".into()
    );
    let counted = "PRIVATE EPSILON 1 MATCH (:Person)-[:OWNS]->(:Account) RETURN count(*)";
    let (_, summary) = User::of(&fixture, "ana").ask(counted).unwrap();
    assert!(
        format!("{summary:?}").contains("at most 2 rows of one unit count"),
        "{summary:?}"
    );
    root.rows("MATCH (a:Account) WITH a LIMIT 1 SET a.balance = 0.49");
    root.is_refused(
        "CALL privacy.release('g', 'third')",
        "have a fraction in `Account.balance`",
    );
}
