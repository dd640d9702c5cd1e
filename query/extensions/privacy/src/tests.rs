//! The guarantees, on rows that the tests make up.

use std::collections::BTreeMap;

use rand::SeedableRng;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha12Rng;
use retrograph_graph::value::{Map, Value};

use crate::{Model, Plan, Refused, Totals};

const OWNING: &str = "MATCH (p:Person)-[:OWNS]->(a:Account)";

fn declaration(rows: i64) -> BTreeMap<String, Value> {
    let texts =
        |texts: &[&str]| Value::list(Vec::from_iter(texts.iter().map(|text| Value::from(*text))));
    let fields = [
        ("unit", "Person".into()),
        (
            "owns",
            texts(&["(:Person)-[:OWNS]->(:Account)", "(:Account)<-[:OF]-(:Card)"]),
        ),
        ("public", texts(&["City"])),
        ("rowsPerUnit", Value::Int(rows)),
        ("groupsPerUnit", Value::Int(2)),
        (
            "bounds",
            Value::map([("Account.balance", Value::list([-20, 100].map(Value::Int)))]),
        ),
        (
            "keys",
            Value::map([("Account.bank", texts(&["a", "b", "c"]))]),
        ),
    ];
    fields.map(|(name, value)| (name.to_owned(), value)).into()
}

fn plan_with(rows: i64, text: &str) -> Result<Plan, Refused> {
    Plan::new(text, &Map::new(), |_| Model::new(&declaration(rows)))
}

fn plan(text: &str) -> Plan {
    plan_with(3, text).expect("accepted")
}

fn totals<'p>(plan: &'p Plan, rows: &[Vec<Value>]) -> Totals<'p> {
    let mut totals = Totals::new(plan);
    rows.iter().for_each(|row| totals.add(row));
    totals
}

fn account(unit: i64, bank: &str, balance: i64) -> Vec<Value> {
    vec![Value::Int(unit), bank.into(), Value::Int(balance)]
}

fn number(value: &Value) -> f64 {
    crate::term::number(value).expect("a number")
}

#[test]
fn other_shapes_are_refused_with_a_reason_and_a_rewrite() {
    for (text, reason) in [
        ("MATCH (p:Person) RETURN p", "cannot show"),
        ("MATCH (p:Person) RETURN p.name", "needs an aggregate"),
        ("MATCH (p:Person) RETURN max(p.age)", "one unit"),
        (
            "MATCH (p:Person) RETURN count(*) + 1",
            "part of an expression",
        ),
        (
            "MATCH (p:Person) RETURN sum(p.age * 1000)",
            "declared bounds",
        ),
        ("MATCH (p) RETURN count(*)", "one label"),
        ("MATCH (p:Person)-->(a:Account) RETURN count(*)", "one type"),
        (
            "MATCH (p:Person)-[:OWNS*]->(a:Account) RETURN count(*)",
            "variable length",
        ),
        (
            "MATCH (p:Person) WHERE EXISTS { (p)--() } RETURN count(*)",
            "other units",
        ),
        (
            "MATCH (p:Person) WHERE elementId(p) = 'n:1' RETURN count(*)",
            "cannot call",
        ),
        (
            "MATCH (p:Person) UNWIND range(1, 1000) AS x RETURN count(*)",
            "`UNWIND`",
        ),
        (
            "MATCH (p:Person) OPTIONAL MATCH (p)-[:OWNS]->(a:Account) RETURN count(*)",
            "OPTIONAL",
        ),
        ("MATCH (p:Person) DELETE p", "`DELETE`"),
        (
            "AS OF VERSION 1 MATCH (p:Person) RETURN count(*)",
            "release",
        ),
        (
            "MATCH (p:Person) RETURN count(*) AS n ORDER BY COUNT { () }",
            "own columns",
        ),
        (
            "MATCH (p:Person) RETURN count(*) LIMIT COUNT { () }",
            "LIMIT",
        ),
        (
            "MATCH (p:Person) RETURN count(*) AS n, p.x AS n_interval",
            "two columns",
        ),
        ("DROP USER ana", "command"),
        (
            "MATCH (p:Person) RETURN coalesce(), count(*)",
            "cannot call",
        ),
        (
            "MATCH (p:Person) WHERE 1 IN CASE WHEN p.x = 1 THEN [1] END RETURN count(*)",
            "single value",
        ),
        (
            "MATCH (p:Person) WHERE 1 IN coalesce(p.x, [1]) RETURN count(*)",
            "single value",
        ),
    ] {
        let statement = retrograph_cypher::parse(&format!("PRIVATE EPSILON 1 {text}")).expect(text);
        let error = crate::rewriter::call(&statement).expect_err(text);
        assert!(
            error.message.contains(reason) && error.help.is_some(),
            "{text}: {}",
            error.message
        );
    }
}

#[test]
fn a_row_reads_one_unit_what_it_owns_and_public_nodes() {
    let counting = |pattern: &str| {
        plan_with(
            3,
            &format!("PRIVATE EPSILON 1 MATCH {pattern} RETURN count(*)"),
        )
    };
    for pattern in [
        "(c:City)<-[:LIVES_IN]-(p:Person)-[:OWNS]->(:Account)<-[:OF]-(:Card)",
        "(a:Account)-[:PAID]->(b:Account) MATCH (a)<-[:OWNS]-(:Person)-[:OWNS]->(b)",
    ] {
        counting(pattern).expect(pattern);
    }
    for (pattern, reason) in [
        ("(:Person)-[:KNOWS]->(:Person)", "two `Person`"),
        (
            "(:Person)-[:LIVES_IN]->(:City)<-[:LIVES_IN]-(:Person)",
            "two `Person`",
        ),
        ("(a:Account)", "add `(:Person)-[:OWNS]->(a:Account)`"),
        (
            "(:Person)-[:OWNS]->(:Account)-[:PAID]->(:Account)",
            "from its owner",
        ),
        ("(:Person)-[:OWNS]-(:Account)", "from its owner"),
        ("(:Person)<-[:OWNS]-(:Account)", "from its owner"),
        (
            "(:Person)-[:LIVES_IN]->(:City)<-[:AT]-(:Account)",
            "from its owner",
        ),
        ("(:Person)-[:SEEN_AT]->(:Place)", "whose data `Place`"),
        ("(:City)", "no unit"),
        ("(:Person), (:City)", "falls into parts"),
    ] {
        let refused = counting(pattern).expect_err(pattern).to_string();
        assert!(refused.contains(reason), "{pattern}: {refused}");
    }
}

#[test]
fn costs_and_keys_are_checked() {
    for (clause, items, reason) in [
        ("EPSILON -1", "", "from 0.001 to 10.0"),
        ("EPSILON 0", "", "from 0.001"),
        ("EPSILON 0.0 / 0.0", "", "NaN"),
        ("EPSILON 1e300", "", "from 0.001"),
        ("EPSILON '1'", "", "a number"),
        ("EPSILON 1 DELTA 0.5", "", "`DELTA`"),
        ("K 1", "", "at least 2"),
        ("EPSILON 1", "p.name,", "add `DELTA"),
        ("EPSILON 1", "bin(p.age, [5, 5]),", "ascending"),
        ("EPSILON 1", "sum(p.age),", "no declared bounds"),
        ("EPSILON 1", "count(DISTINCT a),", "only the unit"),
        (
            "EPSILON 1",
            "p.a.month, p.b.month, p.c.month, p.d.month,",
            "combinations",
        ),
    ] {
        let refused = plan_with(
            3,
            &format!("PRIVATE {clause} {OWNING} RETURN {items} count(*)"),
        )
        .expect_err(clause);
        assert!(
            refused.to_string().contains(reason),
            "{clause} {items}: {refused}"
        );
    }
}

#[test]
fn a_model_that_contradicts_itself_is_refused() {
    let list = |text: &str| Value::list([Value::from(text)]);
    for (field, value, reason) in [
        ("unit", Value::Null, "`unit`"),
        ("owns", list("(:Person)-[:OWNS]-(:Account)"), "`owns`"),
        (
            "owns",
            list("(:Firm)-[:OWNS]->(:Account)"),
            "neither the unit",
        ),
        ("owns", list("(:Person)-[:RAISES]->(:Person)"), "one owner"),
        ("public", list("Account"), "both private and public"),
        (
            "bounds",
            Value::map([("Account.balance", Value::list([5, 5].map(Value::Int)))]),
            "`bounds`",
        ),
        ("rowsPerUnit", Value::Int(0), "`rowsPerUnit`"),
        ("bound", Value::Null, "no field `bound`"),
    ] {
        let mut fields = declaration(3);
        fields.insert(field.to_owned(), value);
        assert!(
            Model::new(&fields)
                .expect_err(reason)
                .to_string()
                .contains(reason),
            "{reason}"
        );
    }
}

#[test]
fn what_would_be_an_error_is_null() {
    let values = [
        Value::Int(0),
        Value::Int(i64::MIN),
        Value::Float(f64::NAN),
        "x".into(),
        Value::list([Value::Null]),
        Value::Null,
    ];
    for condition in [
        "1 / a.x = 1",
        "a.x * a.x < 0",
        "abs(a.x) < 0",
        "a.x / -1 = 1",
        "a.x.year = 1",
        "date(a.x) IS NOT NULL",
        "NOT a.x",
        "1 IN a.x",
    ] {
        let plan = plan(&format!(
            "PRIVATE K 2 {OWNING} WHERE {condition} RETURN count(*)"
        ));
        let rows = Vec::from_iter(
            (0..)
                .zip(&values)
                .map(|(unit, value)| vec![Value::Int(unit), value.clone()]),
        );
        assert_eq!(
            totals(&plan, &rows).by_group(),
            BTreeMap::new(),
            "{condition}"
        );
    }
}

#[test]
fn one_unit_changes_the_totals_by_no_more_than_the_sensitivity_in_any_order() {
    let plan = plan(&format!(
        "PRIVATE EPSILON 1 {OWNING} RETURN a.bank, count(*), sum(a.balance), avg(a.balance)"
    ));
    let mut random = ChaCha12Rng::seed_from_u64(1);
    let mut rows = Vec::from_iter((0..300).map(|row| {
        account(
            7,
            ["a", "b", "c", "other"][row % 4],
            [i64::MAX, 1_000, 100][row % 3],
        )
    }));
    for _ in 0..50 {
        rows.shuffle(&mut random);
        let groups = totals(&plan, &rows).by_group();
        assert_eq!(groups.len(), 2);
        for totals in groups.values() {
            let found = Vec::from_iter(totals.tallies.iter().map(|tally| (tally.rows, tally.sum)));
            assert_eq!((totals.units, found), (1, vec![(3, 0), (3, 300), (3, 360)]));
        }
    }
}

#[test]
fn declared_groups_all_appear_and_their_intervals_cover_the_truth() {
    let plan = plan(&format!(
        "PRIVATE EPSILON 4 {OWNING} RETURN a.bank, count(*), sum(a.balance), avg(a.balance)"
    ));
    let rows = Vec::from_iter((0..400).map(|unit| account(unit, "a", unit % 2 * 20)));
    let (mut random, mut misses) = (ChaCha12Rng::seed_from_u64(2), [0; 3]);
    for _ in 0..400 {
        let answer = plan
            .answer(totals(&plan, &rows), &mut random)
            .expect("answered");
        assert_eq!(
            Vec::from_iter(answer.iter().map(|row| row[0].clone())),
            ["a", "b", "c"].map(Value::from)
        );
        for (measure, truth) in [400.0, 4_000.0, 10.0].into_iter().enumerate() {
            let Value::List(interval) = &answer[0][2 + 2 * measure] else {
                panic!("{answer:?}")
            };
            misses[measure] +=
                usize::from(!(number(&interval[0])..=number(&interval[1])).contains(&truth));
        }
    }
    // 20 of 400 are expected. An interval that never misses would be too wide, except that of the average.
    assert!(
        misses[..2].iter().all(|count| (5..=35).contains(count)) && misses[2] <= 20,
        "{misses:?}"
    );
}

#[test]
fn a_group_of_one_unit_appears_with_no_more_than_delta() {
    let plan = plan("PRIVATE EPSILON 2 DELTA 0.001 MATCH (p:Person) RETURN p.name, count(*)");
    let named = |unit: i64, name: String| vec![Value::Int(unit), Value::string(name)];
    let mut rows = Vec::from_iter((0..20_000).map(|unit| named(unit, format!("only {unit}"))));
    rows.extend((-100..0).map(|unit| named(unit, "common".to_owned())));
    let answer = plan
        .answer(totals(&plan, &rows), &mut ChaCha12Rng::seed_from_u64(3))
        .expect("answered");
    assert_eq!(answer[0][0], Value::from("common"));
    assert!(
        (1..=30).contains(&(answer.len() - 1)),
        "{} of 20,000",
        answer.len() - 1
    );
}

/// A lower bound on ε: how much better than chance a threshold on the first value tells two sets of rows apart.
fn audited_epsilon(counting: &Plan, answering: &Plan, neighbours: [&[Vec<Value>]; 2]) -> f64 {
    const RUNS: usize = 4_000;
    let mut random = ChaCha12Rng::seed_from_u64(4);
    let [without, with] = neighbours.map(|rows| {
        let answers = (0..RUNS).map(|_| {
            answering
                .answer(totals(counting, rows), &mut random)
                .expect("answered")
        });
        let mut values = Vec::from_iter(answers.map(|answer| number(&answer[0][0])));
        values.sort_by(f64::total_cmp);
        values
    });
    let ratios = with.iter().step_by(RUNS / 20).map(|threshold| {
        let [rare, common] = [&without, &with]
            .map(|values| (RUNS - values.partition_point(|value| value < threshold)) as f64);
        // Three standard deviations against the finding.
        ((common - 3.0 * common.sqrt()) / (rare + 3.0 * rare.sqrt() + 9.0)).ln()
    });
    ratios.fold(0.0, f64::max)
}

#[test]
fn an_audit_of_neighbouring_graphs_stays_within_epsilon_and_catches_a_planted_fault() {
    let without = Vec::from_iter((0..20).map(|unit| vec![Value::Int(unit), Value::Int(50)]));
    let with = [
        without.clone(),
        vec![vec![Value::Int(99), Value::Int(1_000_000)]; 12],
    ]
    .concat();
    for aggregate in ["count(a.balance)", "sum(a.balance)"] {
        let text = format!("PRIVATE EPSILON 1 {OWNING} RETURN {aggregate}");
        let sound = plan(&text);
        let found = audited_epsilon(&sound, &sound, [&without, &with]);
        assert!((0.6..=1.0).contains(&found), "{aggregate}: {found}");
        // The fault: rows are bounded by 12, and the noise is that for 3.
        let faulty = plan_with(12, &text).expect("accepted");
        assert!(
            audited_epsilon(&faulty, &sound, [&without, &with]) > 2.0,
            "{aggregate}"
        );
    }
}

#[test]
fn an_exact_aggregate_of_too_few_units_is_null() {
    let plan = plan(&format!(
        "PRIVATE K 3 {OWNING} RETURN count(CASE WHEN a.bank = 'a' THEN 1 END), sum(a.balance), count(*)"
    ));
    let without_balance = |unit| vec![Value::Int(unit), "b".into(), Value::Null];
    let rows = [
        account(1, "a", 5),
        account(1, "a", 5),
        account(1, "a", 5),
        without_balance(2),
        without_balance(3),
    ];
    let answer = plan.answer(totals(&plan, &rows), &mut ChaCha12Rng::seed_from_u64(1));
    assert_eq!(
        answer.expect("answered"),
        [[Value::Null, Value::Null, Value::Int(5)]]
    );
}

#[test]
fn the_first_branch_that_holds_and_the_first_value_are_chosen() {
    let plan = plan(&format!(
        "PRIVATE K 2 {OWNING} RETURN coalesce(a.bank, 'x', 'y'), \
         CASE WHEN a.balance > 5 THEN 'high' WHEN a.balance > 0 THEN 'low' ELSE 'none' END, count(*)"
    ));
    let keys =
        |row: [Value; 2]| Vec::from_iter(plan.keys.iter().map(|key| key.term.evaluate(&row)));
    assert_eq!(
        keys(["a".into(), Value::Int(9)]),
        ["a".into(), "high".into()]
    );
    assert_eq!(
        keys([Value::Null, Value::Int(1)]),
        ["x".into(), "low".into()]
    );
    assert_eq!(
        keys([Value::Null, Value::Null]),
        ["x".into(), "none".into()]
    );
}
