//! Each optimiser rule has an example, is listed where it applies, and can be switched off without changing the rows.
//!
//! `UPDATE_GOLDEN=1 cargo test -p retrograph-engine rules::` writes `docs/reference/optimiser-rules.md` anew.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;

use retrograph_engine::rules::Stress;
use retrograph_engine::{
    Collected, Engine, EngineSettings, Parameters, Rule, RuleSet, RuleSettings, RunOptions,
    SpillSpace, Summary,
};
use retrograph_graph::Graph;

const GRAPH: [&str; 7] = [
    "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE",
    "CREATE INDEX FOR (p:Person) ON (p.name)",
    "UNWIND range(0, 2) AS id CREATE (:City {id: id})",
    "UNWIND range(0, 299) AS id MATCH (c:City {id: id % 3}), (b:City {id: id / 100})
     CREATE (b)<-[:BORN_IN]-(:Person {id: id, name: 'name ' + id, age: id * 7 % 40})-[:LIVES_IN]->(c)",
    "MATCH (a:Person) UNWIND [31, 7, 113, 11] AS factor MATCH (b:Person {id: (a.id * factor + 1) % 300})
     CREATE (a)-[:KNOWS {since: a.id * 4 + factor % 5 + factor * 2000 % 1999}]->(b)",
    "UNWIND range(1, 13000) AS k CREATE (:Filler {k: k})",
    "CREATE (:Later)",
];

fn graph() -> Arc<Graph> {
    let (graph, engine) = (Graph::in_memory().unwrap(), engine(RuleSettings::default()));
    for text in GRAPH {
        run(&engine, &graph, text, &RunOptions::default());
        graph.build_indexes(|| true).unwrap();
    }
    graph.warm().unwrap();
    graph
}

fn engine(rules: RuleSettings) -> Engine {
    let engine = Engine::new(EngineSettings {
        rules,
        cores: 4,
        ..EngineSettings::default()
    });
    engine.spill_to(SpillSpace::new(std::env::temp_dir(), 1 << 30));
    engine
}

fn run(
    engine: &Engine,
    graph: &Arc<Graph>,
    text: &str,
    options: &RunOptions,
) -> (Vec<String>, Summary) {
    let mut found = Collected::default();
    let summary = engine
        .run(graph, text, &Parameters::new(), options, &mut found)
        .expect(text);
    (
        found.rows.iter().map(|row| format!("{row:?}")).collect(),
        summary,
    )
}

/// The sorted rows of a query and the rules that applied. What it writes is rolled back.
fn outcome(engine: &Engine, graph: &Arc<Graph>, text: &str) -> (Vec<String>, RuleSet) {
    let options = RunOptions::default();
    let (mut rows, summary) = if text.contains("MERGE") {
        let (transaction, mut found) = (
            engine.begin(graph, options.clone()).unwrap(),
            Collected::default(),
        );
        let summary = engine.run_in(&transaction, text, &Parameters::new(), &options, &mut found);
        (
            found.rows.iter().map(|row| format!("{row:?}")).collect(),
            summary.expect(text),
        )
    } else {
        // An answer about the past is kept for a later run.
        if text.starts_with("AS OF") {
            run(engine, graph, text, &options);
            run(engine, graph, text, &options);
        }
        run(engine, graph, text, &options)
    };
    rows.sort();
    (rows, summary.rules)
}

#[test]
fn each_rule_applies_to_its_example_and_can_be_switched_off() {
    let lines = include_str!("scripts/rules.txt")
        .lines()
        .filter(|line| !line.starts_with('#'));
    let mut examples: BTreeMap<&str, &str> =
        lines.map(|line| line.split_once(": ").unwrap()).collect();
    let stresses = [(false, 0, 0), (true, 0, 0), (true, 12, 12), (true, 12, 19)].map(
        |(lowers_thresholds, node_doublings, relationship_doublings)| Stress {
            lowers_thresholds,
            node_doublings,
            relationship_doublings,
            ..Stress::default()
        },
    );
    let spilling = Stress {
        spills_early: true,
        ..Stress::default()
    };
    let (graph, mut never_applied, mut without_rows) = (graph(), Vec::new(), Vec::new());
    // One takes a query that runs long, and has its example in `trials.rs`. The other takes the crate `retrograph-views`.
    for rule in Rule::ALL
        .iter()
        .copied()
        .filter(|rule| !matches!(rule, Rule::AdaptiveJoinOrder | Rule::MaterializedView))
    {
        let text = examples
            .remove(rule.name())
            .unwrap_or_else(|| panic!("{} has no example", rule.name()));
        let applied = stresses.into_iter().chain([spilling]).find_map(|stress| {
            let engine = engine(RuleSettings {
                stress,
                ..RuleSettings::default()
            });
            let (rows, rules) = outcome(&engine, &graph, text);
            rules.contains(rule).then_some((engine, rows))
        });
        let Some((engine, rows)) = applied else {
            never_applied.push(rule.name());
            continue;
        };
        if rows.is_empty() {
            without_rows.push(rule.name());
        }
        for disabled in [RuleSet::from_iter([rule]), RuleSet::all()] {
            engine.disable_rules(disabled);
            let (plain, rules) = outcome(&engine, &graph, text);
            assert!(
                rules.iter().all(|rule| !disabled.contains(rule)),
                "{rules} applied to {text}"
            );
            assert_eq!(plain, rows, "without {disabled}: {text}");
        }
    }
    assert_eq!((never_applied, without_rows), (vec![], vec![]));
    assert!(examples.is_empty(), "these are no rules: {examples:?}");
}

#[test]
fn explain_lists_the_rules_of_the_planner_and_profile_those_of_the_executor_too() {
    let (graph, engine) = (graph(), engine(RuleSettings::default()));
    let last_line = |text: &str| {
        let plan = run(&engine, &graph, text, &RunOptions::default())
            .1
            .plan
            .unwrap();
        plan.lines().last().unwrap().to_owned()
    };
    let text = "MATCH (n:Filler) WHERE id(n) > 12000 RETURN n ORDER BY n.k LIMIT 1";
    assert_eq!(last_line(&format!("EXPLAIN {text}")), "Rules: top_n");
    assert_eq!(
        last_line(&format!("PROFILE {text}")),
        "Rules: top_n, id_range_scan"
    );
    engine.disable_rules("top_n id_range_scan".parse().unwrap());
    assert!(last_line(&format!("PROFILE {text}")).starts_with("Return"));
    let setting =
        "SHOW SETTINGS YIELD name, value WHERE name = 'engine.disabled_rules' RETURN value";
    assert!(
        run(&engine, &graph, setting, &RunOptions::default()).0[0].contains("top_n, id_range_scan")
    );
}

#[test]
fn a_replay_plans_by_the_rules_of_the_first_run() {
    let graph = graph();
    let text =
        "MATCH (a:Person)-[:KNOWS]->(b:Person) WHERE b.id IN [2, 5] RETURN a.id, b.id LIMIT 5";
    let engines = ["", "join_order"].map(|names| {
        engine(RuleSettings {
            disabled: names.parse().unwrap(),
            ..RuleSettings::default()
        })
    });
    let firsts = engines
        .each_ref()
        .map(|engine| run(engine, &graph, text, &RunOptions::default()));
    assert_ne!(firsts[0].0, firsts[1].0, "the rows follow the plan");
    for (rows, summary) in firsts {
        let recorded =
            retrograph_engine::Answers::decode(&summary.answers.unwrap().encode()).unwrap();
        let options = RunOptions {
            answers: Some(Arc::new(recorded)),
            ..RunOptions::default()
        };
        for engine in &engines {
            assert_eq!(run(engine, &graph, text, &options).0, rows);
        }
    }
}

#[test]
fn a_query_that_a_procedure_runs_heeds_the_disabled_rules() {
    let (graph, engine) = (graph(), engine(RuleSettings::default()));
    let text = "CALL apoc.cypher.run('MATCH (a:Person)-[:KNOWS]->(b:Person) WHERE b.id IN [2, 5] RETURN a.id LIMIT 5', {}) YIELD value RETURN value";
    let usual = run(&engine, &graph, text, &RunOptions::default()).0;
    engine.disable_rules("join_order".parse().unwrap());
    assert_ne!(run(&engine, &graph, text, &RunOptions::default()).0, usual);
}

/// Where the generated part of the page begins.
const GENERATED: &str = "## Rules of the planner\n";

#[test]
fn the_page_lists_all_rules() {
    let (mut planner, mut executor) = (String::new(), String::new());
    for rule in Rule::ALL {
        let (name, description) = (rule.name(), rule.description());
        match rule.edition() {
            Some(edition) => writeln!(planner, "| `{name}` | {description} | {} |", edition as u8),
            None => writeln!(executor, "| `{name}` | {description} |"),
        }
        .unwrap();
    }
    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/optimiser-rules.md");
    let page = std::fs::read_to_string(&path).unwrap();
    let expected = format!(
        "{}{GENERATED}\n| Rule | What it does | First edition |\n| --- | --- | --- |\n{planner}\n\
         ## Rules of the executor\n\n| Rule | What it does |\n| --- | --- |\n{executor}",
        page.split_once(GENERATED).unwrap().0
    );
    match std::env::var_os("UPDATE_GOLDEN") {
        Some(_) => std::fs::write(path, expected).unwrap(),
        None => assert!(
            page == expected,
            "the page is out of date; run this test with UPDATE_GOLDEN=1"
        ),
    }
}
