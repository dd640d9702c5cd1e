//! Labels of ends that are not tested because all relationships have them, and degrees by the label of the other end.

use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_graph::ids::{Direction, NodeId};
use retrograph_graph::{BLOCK_IDS, EndCheck, Isolation, Sequence};

use crate::shortcuts::Runner;

/// The people have gaps, and lie around other nodes, so that their ids prove nothing.
const GRAPH: [&str; 6] = [
    "CREATE INDEX FOR (p:P) ON (p.i)",
    "UNWIND range(0, 4095) AS i CREATE (:P {i: i})",
    "CREATE (:Other)",
    "UNWIND range(4096, 4999) AS i CREATE (:P {i: i})",
    "UNWIND range(0, 10999) AS i MATCH (a:P {i: i * 7 % 4000}), (b:P {i: i * i % 5000}) CREATE (a)-[:K {x: i % 10}]->(b)",
    "MATCH (p:P) WHERE p.i % 100 = 3 DETACH DELETE p",
];

/// Each but the first gives an end without the label, or takes the last such away.
const CHANGES: [&str; 10] = [
    "RETURN 1",
    "MATCH (p:P {i: 4}) REMOVE p:P SET p:Former",
    "MATCH (p:Former) SET p:P",
    "MATCH (p:P {i: 7}), (o:Other) CREATE (p)-[:K {x: 9}]->(o)",
    "MATCH ()-[k]->(:Other) DELETE k",
    "MATCH (p:P {i: 7}), (o:Other) CREATE (o)-[:K {x: 9}]->(p)",
    "MATCH (o:Other) DETACH DELETE o",
    "MATCH (p:P {i: 9}) CREATE (p)-[:L {x: 9}]->(:Other)",
    "MATCH (p:P {i: 4001}) REMOVE p:P SET p:Last",
    "MATCH (p:Last) DETACH DELETE p",
];

/// `A` and `B` stand for the ends with their label.
const QUESTIONS: [&str; 18] = [
    "MATCH (A)-[k:K]->(B) WHERE k.x > 5 RETURN count(*)",
    "MATCH (A)-[k:K]->(B) RETURN sum(k.x), count(*)",
    "MATCH (A)<-[k:K]-(B) RETURN k.x AS x, max(a.i - b.i) ORDER BY x",
    "MATCH (A)-[:K]->(B) RETURN count(*)",
    "MATCH (A)-[:K]-(B) RETURN count(b)",
    "MATCH (A)-->(B) RETURN a.i % 3 AS rest, count(b) ORDER BY rest",
    "MATCH (A)<-[k:K]-(B) WITH a, count(k) AS n RETURN count(*), sum(n * a.i)",
    "MATCH (A) OPTIONAL MATCH (a)-[:K]->(B) WITH a, count(b) AS n RETURN count(*), sum(n * a.i)",
    "MATCH (A) RETURN sum(a.i * COUNT { (a)<-[:K]-(B) })",
    "MATCH (A) WHERE NOT EXISTS { (a)-[:L]->(B) } RETURN count(*)",
    "MATCH (A)-[:K]->(B) RETURN count(DISTINCT b)",
    "MATCH (A)-[:K]->(B) WITH b, count(a) AS n RETURN count(*), sum(n * b.i)",
    "MATCH (A)-[:K]-(B) RETURN b.i % 3 AS rest, count(DISTINCT b), max(b.i), count(b) ORDER BY rest",
    "MATCH (A)-[:K]->(B) WITH DISTINCT a.i AS i RETURN count(*), sum(i)",
    "MATCH (A) OPTIONAL MATCH (a)-[:K]->(B) RETURN count(DISTINCT a), count(b), count(a)",
    "MATCH (A) CALL (a) { MATCH (a)-[:K]->(B) RETURN count(*) AS n } RETURN count(*), sum(n * a.i)",
    "MATCH (A) RETURN sum(a.i * size([(a)-[:K]->(B) | b]))",
    "MATCH (A)-[:K]->(c)-[:K]->(B) RETURN count(*)",
];

/// A question as people write it, and in words that leave no shortcut.
fn spellings(question: &str) -> [String; 2] {
    let by_list = ["(a WHERE 'P' IN labels(a))", "(b WHERE 'P' IN labels(b))"];
    [["(a:P)", "(b:P)"], by_list].map(|[a, b]| question.replace("(A)", a).replace("(B)", b))
}

#[test]
fn labels_of_ends_follow_own_writes_commits_and_the_past() {
    let runner = Runner::new(&GRAPH);
    let (questions, mut history) = (QUESTIONS.map(spellings), Vec::new());
    for change in CHANGES {
        let own = runner.rows_behind(change, questions.each_ref().map(|[usual, _]| &usual[..]));
        runner.graph.warm().unwrap();
        for ([usual, plain], own) in questions.iter().zip(own) {
            let expected = runner.rows(plain);
            assert_eq!(own, expected, "{change} {usual}");
            // The first finds out, the second goes by what is remembered.
            for _ in 0..2 {
                assert_eq!(runner.rows(usual), expected, "{change} {usual}");
            }
            history.push((runner.graph.latest().0, usual, expected));
        }
    }
    for (version, usual, expected) in history {
        let text = format!("AS OF VERSION {version} {usual}");
        assert_eq!(runner.rows(&text), expected, "{text}");
    }
}

#[test]
fn labels_of_ends_follow_what_only_own_writes_do() {
    let (runner, options) = (Runner::new(&GRAPH), RunOptions::default());
    let questions = QUESTIONS.map(spellings);
    for write in [
        "MATCH (p:P {i: 7}) SET p.x = 1, p:Also",
        "MATCH (:P {i: 7})-[k]->() SET k.x = 1 DELETE k",
        "MATCH (p:P {i: 7}) CREATE (p)-[:K {x: 9}]->(:P)-[:K {x: 9}]->(), (p)-[:L]->()",
        "MATCH (p:P {i: 7}) CREATE (p)-[:K {x: 9}]->(q:P) REMOVE q:P",
        "MATCH (p:P {i: 4}) DETACH DELETE p VALID FROM date('2020-01-01')",
    ] {
        let transaction = runner.engine.begin(&runner.graph, options.clone()).unwrap();
        let run = |text: &str| {
            let (parameters, mut found) = (Parameters::new(), Collected::default());
            (runner.engine)
                .run_in(&transaction, text, &parameters, &options, &mut found)
                .expect(text);
            found.rows
        };
        run(write);
        for [usual, plain] in &questions {
            assert_eq!(run(usual), run(plain), "{write} {usual}");
        }
    }
}

#[test]
fn own_writes_that_leave_the_labels_of_ends_leave_them_untested() {
    let runner = Runner::new(&GRAPH);
    let (transaction, at) = (runner.graph.begin(Isolation::Serializable), Sequence(1));
    let label = transaction.label_id("P").unwrap();
    let [type_id, other_type] = ["K", "L"].map(|name| transaction.type_id(name).unwrap());
    let is_known = |end| {
        let (read, mut check) = (transaction.read(), EndCheck::default());
        read.check_ends(&mut check, &[type_id], &[(end, label)], 100 * BLOCK_IDS)
            .unwrap()
    };
    let [person, other] =
        [&[label][..], &[]].map(|labels| transaction.create_node(at, labels, Vec::new()).unwrap());
    let connect = |type_id, end| {
        (transaction.create_relationship(at, type_id, NodeId(7), end, Vec::new())).unwrap()
    };
    connect(type_id, person);
    connect(other_type, other);
    assert_eq!(Direction::ALL.map(is_known), [true, true]);
    connect(type_id, other);
    assert_eq!(Direction::ALL.map(is_known), [true, false]);
    transaction.remove_labels(at, NodeId(14), &[label]).unwrap();
    assert_eq!(Direction::ALL.map(is_known), [false, false]);
}

#[test]
fn a_transaction_that_tests_no_end_conflicts_with_whoever_changes_its_answer() {
    let (runner, options) = (Runner::new(&GRAPH), RunOptions::default());
    let questions = QUESTIONS.map(spellings).map(|[usual, _]| usual);
    // The ends of the last two are not found by a scan of the label.
    let questions = Vec::from_iter(questions.iter().map(String::as_str).chain([
        "MATCH ()-[k:K]->(:P) WHERE k.x > 0 RETURN sum(k.x)",
        "UNWIND range(0, 3999) AS i MATCH (a:P {i: i}) RETURN sum(COUNT { (a)-[:K]->(:P) })",
    ]));
    let changes = [
        "MATCH (p:P {i: 4096}) REMOVE p:P SET p:Former",
        "MATCH (p:Former) SET p:P",
        "MATCH (p:Other) SET p:Also",
        "MATCH (p:Also) REMOVE p:Also",
    ];
    for change in changes.into_iter().chain(CHANGES) {
        runner.graph.warm().unwrap();
        let open = Vec::from_iter(questions.iter().map(|question| {
            let transaction = runner.engine.begin(&runner.graph, options.clone()).unwrap();
            let [found, _] = [question, "CREATE (:Note)"].map(|text| {
                let mut found = Collected::default();
                (runner.engine.run_in(
                    &transaction,
                    text,
                    &Parameters::new(),
                    &options,
                    &mut found,
                ))
                .expect(text);
                found.rows
            });
            assert_eq!(found, runner.rows(question), "{question}");
            (question, found, transaction)
        }));
        runner.rows(change);
        for (question, found, transaction) in open {
            if found != runner.rows(question) {
                assert!(transaction.commit().is_err(), "{change} {question}");
            } else if change.contains("Also") {
                transaction.commit().expect(question);
            }
        }
    }
}

#[test]
fn ends_are_tested_once_until_a_node_loses_the_label() {
    let runner = Runner::new(&GRAPH);
    // Blocks of ids that are given out and never used.
    let failing = "MATCH (p:P), (q:P {i: 1}) UNWIND [1, 1, 1] AS i CREATE (p)-[:K]->(q) WITH count(*) AS n RETURN n / 0";
    runner.run(failing, &RunOptions::default()).unwrap_err();
    runner.rows("MATCH (p:P {i: 1}) CREATE (p)-[:K]->(p)");
    runner.graph.warm().unwrap();
    let is_known = |ends| {
        let read = runner.graph.read_latest();
        let wanted = [(Direction::Incoming, read.catalog().label("P").unwrap())];
        read.check_ends(&mut EndCheck::default(), &[], &wanted, ends)
            .unwrap()
    };
    // Enough for the blocks without a page, and not for the others too.
    let (little, much) = (4 * BLOCK_IDS - 1, 100 * BLOCK_IDS);
    assert_eq!([little, much, little].map(is_known), [false, true, true]);
    runner.rows("MATCH (p:P {i: 9}) DETACH DELETE p CREATE (q:P)-[:K]->(q)");
    assert!(is_known(little));
    runner.rows("MATCH (p:P {i: 4002}) REMOVE p:P");
    assert_eq!([little, much, little].map(is_known), [false, true, true]);
    runner.rows("MATCH (p:P {i: 4}) REMOVE p:P");
    assert!(!is_known(much));
}

#[test]
fn the_spelling_of_a_report_does_not_decide_its_plan() {
    // With so many for each node, the pattern by itself is cheapest from these.
    let runner = Runner::new(&[
        "UNWIND range(0, 199) AS i CREATE (:P {i: i})",
        "MATCH (a:P), (b:P) WHERE (a.i + b.i) % 7 = 0 CREATE (a)-[:K {x: a.i}]->(b)",
        "MATCH (p:P) WHERE p.i < 5 SET p:Few CREATE (p)-[:L]->(p)",
    ]);
    let sorted = "MATCH (a:P)<-[k:K]-() RETURN a.i ORDER BY k.x LIMIT 3";
    let by_end = "MATCH (a:P)-[:K]->(b:P) RETURN b.i, count(a) LIMIT 3";
    for (text, operator) in [
        (
            "MATCH (:P)-[k:K]->(:P) RETURN sum(k.x)",
            "ScanRelationships",
        ),
        (sorted, "ScanRelationships"),
        (by_end, "Degree"),
        ("MATCH (a)-[:K]-(b) RETURN b, count(*)", "Degree"),
        ("MATCH (a:P)-[:K]->(:P) RETURN DISTINCT a.i", "Degree"),
        (
            "MATCH (a:P) CALL (a) { MATCH (a)-->(b:P) RETURN count(b) AS n } RETURN n",
            "OptionalDegree",
        ),
        ("MATCH (a:P) RETURN size([(a)-->(b) | b]) AS n", "COUNT"),
        (
            "MATCH (:Few)-[:K*]->(a)-[:L]->() RETURN DISTINCT a",
            "distinct ends",
        ),
        ("MATCH (:Few)-[k:K]->() RETURN sum(k.x)", "Expand"),
        ("MATCH (:Few)-[:K]->(b) RETURN b, count(*)", "Expand"),
        ("MATCH (:P)-[k:K]->(:P) RETURN k.x LIMIT 3", "Expand"),
        (
            "MATCH (:P)-[:K]->(:P) RETURN rand() < 0.5, count(*)",
            "Expand",
        ),
    ] {
        let plan = runner.plan(text);
        assert!(plan.contains(operator), "{plan}");
    }
}
