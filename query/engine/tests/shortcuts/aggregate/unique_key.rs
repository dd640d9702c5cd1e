//! Groups by a unique property are those of the nodes, in whichever view the constraint holds.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

const CONSTRAINT: &str = "CREATE CONSTRAINT ids FOR (p:P) REQUIRE p.id IS UNIQUE";

/// 3,000 people, of whom a few lack an id, and 500 others that have the same ids. All know some.
fn people() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 2999) AS i
         CREATE (:P {i: i, id: CASE WHEN i % 700 = 650 THEN null WHEN i > 2900 THEN 'p' + i ELSE i * 1000 END, name: 'n' + i % 2, town: i % 30})",
        "UNWIND range(0, 499) AS i CREATE (:Q {i: i, id: i * 1000, name: 'n' + i % 2})",
        "MATCH (p) WITH collect(p) AS all UNWIND all AS a UNWIND range(1, 1 + a.i % 5) AS n
         WITH a, n, all[(a.i * 31 + n * n) % 3500] AS b CREATE (a)-[:K {n: n}]->(b)",
    ])
}

/// Queries in which `$p` is the node whose properties are keys.
const GROUPED: [&str; 7] = [
    "MATCH (p:P)-[:K]->(q) RETURN $p.id, count(q)",
    "MATCH (p:P)-[k:K]->() RETURN $p.name AS name, $p.id AS id, sum(k.n) AS n ORDER BY n DESC, id DESC LIMIT 40",
    "MATCH (q:Q) OPTIONAL MATCH (q)-[k:K]-() MATCH (q)-[:K*1..3]-(p:P) RETURN $p.id, $p.name, $p.none, collect(k.n)[..3]",
    "MATCH (p:P) OPTIONAL MATCH (p)-[:K]-(q) WITH $p.id AS id, q.name AS other, $p.town AS town, count(*) AS n WHERE n > 2 AND town < 21
     RETURN id, other, n + town",
    "MATCH (q:P) WITH q SKIP 0 MATCH (q)-[:K]-(p:P) RETURN q, $p.id, $p.name, count(*) LIMIT 3000",
    "MATCH (p:P) UNWIND [1, 2] AS twice WITH $p.id AS id, count(*) AS n WHERE n > 2 RETURN n",
    "MATCH (p:P)-[:K]-(q:P) RETURN $p.id, $p.name, q.id, q.town, count(*)",
];

/// As people write it, and so that the planner knows no node.
fn spellings(text: &str) -> [String; 2] {
    ["p", "coalesce(p)"].map(|node| text.replace("$p", node))
}

fn assert_alike(runner: &Runner, view: &str) {
    for text in GROUPED {
        let [written, plain] = spellings(&format!("{view} {text}"));
        assert!(runner.rows(&written) == runner.rows(&plain), "{written}");
    }
}

#[test]
fn groups_are_the_same_before_under_and_after_a_constraint() {
    let runner = people();
    let mut versions = Vec::new();
    for change in [
        "MATCH (p:P) WHERE p.i IN [11, 2500] SET p.id = 1000.0",
        "MATCH (p:P) WHERE p.i IN [11, 2500] SET p.id = -p.i",
        CONSTRAINT,
        "DROP CONSTRAINT ids",
        "MATCH (p:P) WHERE p.i IN [12, 2600] SET p.id = 2000",
        "MATCH (p:P) WHERE p.i IN [12, 2600] SET p.id = [p.i]",
        CONSTRAINT,
    ] {
        runner.rows(change);
        versions.push(runner.graph.latest().0);
    }
    for text in GROUPED {
        let plan = runner.plan(&spellings(text)[0]);
        assert!(plan.contains("any(p)"), "{plan}");
    }
    assert_alike(&runner, "");
    for version in versions {
        assert_alike(&runner, &format!("AS OF VERSION {version}"));
    }
}

#[test]
fn a_constraint_vouches_for_its_own_label_and_versions_alone() {
    let runner = people();
    let before = runner.graph.read_latest();
    runner.rows(CONSTRAINT);
    let under = runner.graph.read_latest();
    runner.rows("DROP CONSTRAINT ids");
    runner.rows("CREATE INDEX FOR (p:P) ON (p.id)");
    let is_unique = |(read, label, key): (&retrograph_graph::GraphRead, &str, &str)| {
        let catalog = read.catalog();
        read.is_unique(catalog.label(label).unwrap(), catalog.key(key).unwrap())
    };
    let asked = [
        (&under, "P", "id"),
        (&under, "Q", "id"),
        (&under, "P", "i"),
        (&before, "P", "id"),
        (&runner.graph.read_latest(), "P", "id"),
    ];
    assert_eq!(asked.map(is_unique), [true, false, false, false, false]);
}

#[test]
fn nodes_that_may_have_one_value_are_grouped_by_it() {
    let runner = people();
    runner.rows(CONSTRAINT);
    runner.rows("MATCH (p:P) WHERE p.i % 3 = 0 AND p.i < 2000 SET p.id = p.id - 3000");
    for text in [
        "MATCH (:P)-[:K]->(p) RETURN $p.id, count(*)",
        "MATCH (p) WHERE p:P OR p:Q RETURN $p.id, count(*)",
        "MATCH (q:P) OPTIONAL MATCH (q)-[:K]->(p:P) RETURN $p.id, $p.name, count(*)",
        "CALL { MATCH (p:P) RETURN p UNION ALL CALL { AS OF VERSION 4 MATCH (p:P) RETURN p } RETURN p } WITH p WHERE p:P RETURN $p.id, count(*)",
        "FOR SYSTEM_TIME ALL MATCH (p:P) RETURN $p.id, count(*)",
        "FOR SYSTEM_TIME ALL MATCH (q:Q) WITH q MATCH (q)-[:K]-(p:P) RETURN $p.id, count(*)",
    ] {
        let [written, plain] = spellings(text);
        assert!(runner.rows(&written) == runner.rows(&plain), "{written}");
    }
    // The constraint is checked at the end of the statement.
    let passing =
        "MATCH (p:P) SET p.id = 1 WITH count(*) AS all MATCH (p:P) WITH p.id AS id, count(*) AS n
                   WITH collect(n) AS counts MATCH (p:P) SET p.id = p.i RETURN DISTINCT counts";
    assert_eq!(runner.rows(passing), runner.rows("RETURN [3000]"));
}

#[test]
fn groups_are_the_same_behind_own_writes_and_at_stated_times() {
    let runner = people();
    runner.rows(CONSTRAINT);
    let [written, plain] = spellings(GROUPED[0]);
    let write = "MATCH (p:P) WHERE p.i % 9 = 0 REMOVE p.id";
    let [found, expected] = runner.rows_behind(write, [&written, &plain]);
    assert!(found == expected);
    runner.rows(
        "UNWIND range(2000, 2009) AS year CREATE (:P {id: 1000})-[:K {n: 1}]->(:P)
         VALID FROM date({year: year}) TO date({year: year + 1})",
    );
    assert_alike(&runner, "");
    assert_alike(&runner, "FOR VALID_TIME AS OF date('2001-06-01')");
}

#[test]
fn other_keys_are_read_for_the_first_rows_of_an_order_alone() {
    let runner = people();
    runner.rows("MATCH (p:P) SET p.name = reduce(text = '' + p.i, i IN range(1, 8) | text + text)");
    runner.rows(CONSTRAINT);
    let options = RunOptions {
        memory_bytes_max: Some(1_500_000),
        ..RunOptions::default()
    };
    let [written, plain] = spellings(GROUPED[1]);
    assert_eq!(
        runner.run(&written, &options).unwrap().0,
        runner.rows(&plain)
    );
    assert!(runner.run(&plain, &options).is_err());
}
