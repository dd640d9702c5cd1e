//! Plans of one question in several spellings, over a real graph: what the planner has to learn from it.

use std::sync::Arc;

use retrograph_engine::{Answers, Collected, Engine, EngineSettings, Parameters, Rule, RunOptions};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, Reads};

struct Runner {
    engine: Engine,
    graph: Arc<Graph>,
}

impl Runner {
    /// People who know each other among many other nodes.
    fn new() -> Self {
        let runner = Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::in_memory().unwrap(),
        };
        for statement in [
            "UNWIND range(0, 199) AS id CREATE (:Person {id: id, city: id % 7})",
            "UNWIND range(1, 1000) AS id CREATE (:Thing {id: id})",
            "MATCH (a:Person), (b:Person) WHERE b.id > a.id AND b.id < a.id + 21 \
             CREATE (a)-[:KNOWS {since: a.id + b.id}]->(b)",
        ] {
            runner.run(statement);
        }
        runner
    }

    /// The plan, if one was asked for, and the rows.
    fn run(&self, text: &str) -> (String, Vec<Vec<retrograph_engine::Output>>) {
        let mut found = Collected::default();
        let parameters = Parameters::from([("since".to_owned(), Value::Int(300))]);
        let options = RunOptions::default();
        let run = self
            .engine
            .run(&self.graph, text, &parameters, &options, &mut found);
        (run.unwrap().plan.unwrap_or_default(), found.rows)
    }

    /// The names of the operators of a plan.
    fn operators(&self, text: &str) -> Vec<String> {
        let (plan, _) = self.run(&format!("EXPLAIN {text}"));
        let names = plan.lines().skip(1).map(str::trim_start);
        names
            .filter_map(|line| Some(line.split_whitespace().next()?.to_owned()))
            .collect()
    }
}

#[test]
fn a_property_of_every_relationship_is_read_in_a_scan_however_the_ends_are_described() {
    let runner = Runner::new();
    let (_, expected) =
        runner.run("MATCH ()-[k:KNOWS]->() WHERE k.since > $since RETURN count(k) AS n");
    for text in [
        "MATCH ()-[k:KNOWS]->() WHERE k.since > $since RETURN count(k) AS n",
        "MATCH (:Person)-[k:KNOWS]->(:Person) WHERE k.since > $since RETURN count(k) AS n",
        "MATCH (:Person)<-[k:KNOWS]-(:Person) WHERE k.since > $since RETURN count(k) AS n",
        "MATCH (a:Person)-[k:KNOWS WHERE k.since > $since]->(b) RETURN count(k) AS n",
        "MATCH (a)-[k:KNOWS]->(b) WHERE a:Person AND b:Person AND $since < k.since RETURN count(k) AS n",
    ] {
        let operators = runner.operators(text);
        assert_eq!(operators[1], "ScanRelationships", "{text}: {operators:?}");
        assert_eq!(runner.run(text).1, expected, "{text}");
    }
}

#[test]
fn a_few_are_walked_to_rather_than_scanned() {
    let runner = Runner::new();
    let text = "MATCH (a:Person {id: 3})-[k:KNOWS]->(:Person) WHERE k.since > 9 RETURN count(k)";
    let operators = runner.operators(text);
    assert!(operators.contains(&"Expand".to_owned()), "{operators:?}");
}

#[test]
fn the_labels_of_ends_are_learnt_from_all_relationships_not_the_first() {
    let runner = Runner::new();
    for label in ["Post", "Comment"] {
        runner.run(&format!(
            "MATCH (p:Person) UNWIND range(1, 100) AS i CREATE (p)-[:WROTE]->(:{label})"
        ));
    }
    let read = runner.graph.read_latest();
    let catalog = read.catalog();
    let wrote = catalog.relationship_type("WROTE").unwrap();
    let shares = read.end_labels(wrote, false).unwrap().unwrap();
    for label in ["Post", "Comment"] {
        let share = shares[&catalog.label(label).unwrap()];
        assert!((0.4..0.6).contains(&share), "{label}: {share}");
    }
}

#[test]
fn a_larger_step_comes_first_if_few_rows_pass_the_next() {
    let runner = Runner::new();
    runner.run(
        "MATCH (p:Person), (t:Thing) WHERE t.id % 40 = p.id % 40 AND t.id <= 400 \
         CREATE (p)-[:OWNS]->(t)",
    );
    runner.run("MATCH (p:Person {id: 7}) CREATE (p)-[:RUNS]->(:Shop)");
    runner.run("CREATE INDEX FOR (p:Person) ON (p.id)");
    // Two walks of ten each before one of twenty, or that one first and then to the few who run something.
    let text = "MATCH (other:Person)-[:OWNS]->(:Thing)<-[:OWNS]-(p)-[:KNOWS]-(friend)-[:RUNS]->()";
    let text = format!("MATCH (p:Person {{id: 3}}) WITH p LIMIT 1 {text} RETURN collect(other.id)");
    let plan = |answers: Option<Answers>| {
        let options = RunOptions {
            answers: answers.map(Arc::new),
            ..RunOptions::default()
        };
        let (text, mut found) = (format!("PROFILE {text}"), Collected::default());
        let (engine, none) = (&runner.engine, Parameters::new());
        let run = engine.run(&runner.graph, &text, &none, &options, &mut found);
        let run = run.unwrap();
        let rows: u64 = run.profile.unwrap().iter().map(|step| step.rows).sum();
        (rows, run.answers.unwrap(), run.plan.unwrap())
    };
    let (rows, answers, now) = plan(None);
    runner
        .engine
        .disable_rules([Rule::JoinEnumeration].into_iter().collect());
    let (rows_before, _, before) = plan(None);
    assert!(rows * 2 < rows_before, "{now}\n{before}");
    assert_eq!(plan(Some((*answers).clone())).0, rows);
}

#[test]
fn a_sample_passes_what_was_deleted_once() {
    let runner = Runner::new();
    runner.run("MATCH (p:Person) UNWIND range(1, 100) AS i CREATE (p)-[:MET {i: i}]->(p)");
    runner.run("MATCH ()-[met:MET]->() DELETE met");
    runner.run("MATCH (t:Thing {id: 1}) CREATE (t)-[:MET]->(t)");
    runner.graph.clear_images();
    let read = runner.graph.read_latest();
    let met = read.catalog().relationship_type("MET").unwrap();
    let before = Reads::of_thread().rows;
    let shares = read.end_labels(met, true).unwrap().unwrap();
    assert_eq!(shares.into_values().collect::<Vec<_>>(), [1.0]);
    let rows = Reads::of_thread().rows - before;
    assert!(rows < 32, "fewer than one for each place: {rows}");
}

#[test]
fn a_profile_counts_each_row_for_the_step_that_it_leaves() {
    let runner = Runner::new();
    // Behind the first two steps, in the order of their ids: a step, then those within it.
    for (text, expected) in [
        (
            "CALL (i) { UNWIND [i, i] AS j RETURN j } RETURN j",
            &[6, 3, 6][..],
        ),
        (
            "OPTIONAL CALL (i) { UNWIND range(2, i) AS j RETURN j } RETURN j",
            &[4, 3, 3],
        ),
        ("RETURN COUNT { UNWIND [i, i] AS j RETURN j }", &[3, 3, 6]),
        ("MERGE (n:New {i: i}) RETURN n", &[3, 3, 0]),
    ] {
        let text = format!("PROFILE UNWIND [1, 2, 3] AS i {text}");
        let (none, options) = (Parameters::new(), RunOptions::default());
        let run = runner.engine.run(
            &runner.graph,
            &text,
            &none,
            &options,
            &mut Collected::default(),
        );
        let run = run.unwrap();
        let rows = Vec::from_iter(run.profile.unwrap().iter().map(|step| step.rows));
        assert_eq!(rows[2..5], *expected, "{}", run.plan.unwrap());
    }
}
