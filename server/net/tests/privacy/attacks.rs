//! The known ways to learn about one person from aggregates.

use std::collections::BTreeSet;

use retrograph_bolt::Value;
use retrograph_errors::ErrorCode;

use super::{User, number, older, server};

#[test]
fn the_right_to_private_queries_gives_nothing_else() {
    let (fixture, _) = server("{epsilon: 1}");
    let mut ana = User::of(&fixture, "ana");
    let inner = "PRIVATE EPSILON 1 MATCH (p:Person) RETURN count(*)";
    for text in [
        "MATCH (p:Person) RETURN p.name",
        "EXPLAIN MATCH (p:Person) RETURN p",
        "CALL db.labels()",
        "CALL graph.diff(0)",
        "SHOW INDEXES",
        "SHOW BUDGETS YIELD name RETURN COUNT { () }",
        "CALL apoc.cypher.run('MATCH (p) RETURN p', {})",
        "CALL privacy.setBudget('g', 'tenant', 'main', null)",
        &format!("CALL privacy.query('{inner}', null)"),
        &format!("{inner} LIMIT COUNT {{ () }}"),
        "PRIVATE EPSILON 1 CALL privacy.query('x', {}) YIELD row RETURN COUNT { () }",
        "PRIVATE EPSILON COUNT { () } MATCH (p:Person) RETURN count(*)",
        "PRIVATE EPSILON 1 CREATE (:Person)",
    ] {
        let failure = ana.ask(text).expect_err(text);
        assert!(
            matches!(failure.code, ErrorCode::Forbidden | ErrorCode::SyntaxError),
            "{text}: {failure:?}"
        );
    }
    let mut rita = User::of(&fixture, "rita");
    rita.is_refused(inner, "`private`");
    rita.is_refused(
        &format!("CALL privacy.query('{inner}', {{}})"),
        "cannot be called directly",
    );
    assert!(
        rita.ask(&format!("CALL apoc.cypher.run('{inner}', {{}})"))
            .is_err()
    );
    assert_eq!(ana.rows("SHOW BUDGETS")[0][5], Value::Float(0.0));
}

#[test]
fn averaging_gets_one_answer_or_pays_for_each() {
    let (fixture, mut root) = server("{epsilon: 0.05}");
    let mut ana = User::of(&fixture, "ana");
    let spellings = [
        "PRIVATE EPSILON 0.01 MATCH (p:Person) RETURN sum(p.age)",
        "private epsilon 0.01 /* again */ match (p:Person) return sum(p.age) as total order by total limit 5",
    ];
    let answers =
        BTreeSet::from_iter((0..10).map(|round| number(&ana.value(spellings[round % 2])) as i64));
    assert_eq!((answers.len(), root.spent()), (1, 0.01));
    let paid = (1..20_i64)
        .take_while(|age| ana.ask(&older(0.01, -age)).is_ok())
        .count();
    assert_eq!((paid, root.spent()), (4, 0.05));
    assert!(
        answers.contains(&(number(&ana.value(spellings[0])) as i64)),
        "a repeat needs no budget"
    );
}

#[test]
fn differencing_does_not_give_the_value_of_one_person() {
    let (fixture, _) = server("{epsilon: 10}");
    let mut ana = User::of(&fixture, "ana");
    let mut sum = |round: usize, left_out: &str| {
        let text = format!(
            "PRIVATE EPSILON 0.1 MATCH (p:Person) WHERE p.name <> '{left_out}' AND {round} = {round} RETURN sum(p.age)"
        );
        number(&ana.value(&text))
    };
    // The noise has the scale 1,000, so a difference is within 10 of the true age once in 200 times.
    let hits = (0..30)
        .filter(|round| (sum(*round, "nobody") - sum(*round, "canary") - 99.0).abs() <= 10.0);
    assert!(hits.count() <= 6);
}

#[test]
fn groups_and_errors_do_not_tell_whether_somebody_exists() {
    let (fixture, mut root) = server("{epsilon: 100, delta: 0.001}");
    let mut ana = User::of(&fixture, "ana");
    let keys = |rows: Vec<Vec<Value>>| Vec::from_iter(rows.into_iter().map(|row| row[0].clone()));
    let declared = ana.rows("PRIVATE EPSILON 1 MATCH (p:Person) RETURN p.city, count(*)");
    assert_eq!(keys(declared), ["Bern", "Oslo", "Riga"].map(Value::from));
    ana.is_refused(
        "PRIVATE EPSILON 1 MATCH (p:Person) RETURN p.name, count(*)",
        "DELTA",
    );
    assert_eq!(
        ana.rows("PRIVATE EPSILON 5 DELTA 1e-15 MATCH (p:Person) RETURN p.name, count(*)"),
        Vec::<Vec<Value>>::new()
    );
    let before = root.spent();
    for name in ["canary", "nobody"] {
        for probe in [
            "1 / 0",
            "1 / (p.age - 99)",
            "p.age * 9223372036854775807",
            "p.name - 1",
            "date(p.name).year",
            "p.missing",
        ] {
            let text = format!(
                "PRIVATE EPSILON 1 MATCH (p:Person {{name: '{name}'}}) WHERE {probe} = 1 RETURN count(*)"
            );
            let (rows, summary) = ana.ask(&text).unwrap();
            assert_eq!(
                (
                    rows.len(),
                    format!("{:?}", summary["statuses"]).contains("neo4j_code")
                ),
                (1, false),
                "{text}"
            );
        }
    }
    assert_eq!(root.spent() - before, 12.0);
}

#[test]
fn versions_releases_and_forks_spend_from_one_account() {
    let (fixture, mut root) = server("{epsilon: 3}");
    root.rows("CREATE (:Person {age: 30})");
    root.rows("FORK GRAPH g AS trial");
    root.rows("CREATE (:Person {age: 31})");
    root.rows("CALL privacy.release('g', 'second')");
    User::of(&fixture, "root")
        .on("trial")
        .rows("CREATE (:Person {age: 32})");
    let (mut ana, mut in_fork) = (
        User::of(&fixture, "ana"),
        User::of(&fixture, "ana").on("trial"),
    );
    let of = |release: &str| {
        format!("PRIVATE EPSILON 1 RELEASE {release} MATCH (p:Person) RETURN sum(p.age)")
    };
    ana.is_refused(
        "PRIVATE EPSILON 1 AS OF VERSION 2 MATCH (p:Person) RETURN count(*)",
        "release",
    );
    ana.extra.metadata.insert("as_of".to_owned(), Value::Int(2));
    ana.is_refused(&older(1.0, 0), "only a release");
    ana.extra.metadata.clear();
    in_fork.is_refused(&of("second"), "`first` (version 1)");
    assert_eq!(ana.value(&of("first")), in_fork.value(&of("first")));
    ana.rows(&of("second"));
    in_fork.rows(&older(1.0, 0));
    assert_eq!(root.spent(), 3.0);
    in_fork.is_refused(&older(1.0, 1), "ε = 0 left");
}
