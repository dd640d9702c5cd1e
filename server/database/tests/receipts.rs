//! Receipts: what they say, and that the versions which they name give the same answers for ever.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use retrograph_differential::generate::{Generator, parameters};
use retrograph_engine::{
    CancelToken, Collected, Control, Parameters, QueryError, RowSink, RunOptions, Views,
};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::Family;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, GraphError};
use retrograph_receipt::{Opening, Statement};
use retrograph_server::{
    Database, OpenOptions, ReceiptPolicy, ReplayError, Scope, Verdict, Wanted,
};

fn open(path: &std::path::Path) -> Arc<Database> {
    let options = OpenOptions {
        create: true,
        ..OpenOptions::default()
    };
    Database::open(path, options).unwrap()
}

/// What a graph keeps of its answers.
fn stated(graph: &Graph) -> Vec<(Statement, Opening)> {
    let mut found = Vec::new();
    // Steps of jobs, such as builds of indexes, have greater ids.
    let each = graph.statements([[0; 16], [0xef; 16]], |stated| {
        let statement = Statement::decode(stated.public).unwrap();
        let opening = Opening::decode(stated.private).unwrap();
        assert_eq!(opening.commitments(), statement.commitments);
        found.push((statement, opening));
        Ok::<_, GraphError>(true)
    });
    each.unwrap();
    found
}

/// Asks random questions of a graph that goes on changing, and gives how many had an answer.
fn ask(database: &Database, graph: &Arc<Graph>, seed: u64, count: u64) -> u64 {
    let options = RunOptions {
        timeout: Some(Duration::from_millis(100)),
        memory_bytes_max: Some(64 << 20),
        ..RunOptions::default()
    };
    let parameters = parameters();
    let change = |text: &str| {
        let mut sink = Collected::default();
        // What fails changes nothing.
        let _ = database
            .engine()
            .run(graph, text, &parameters, &options, &mut sink);
    };
    let mut answered = 0;
    for number in 1..=count {
        // Random changes would have it grow until every question takes too long.
        if number % 100 == 1 {
            let (all, sink) = ("MATCH (n) DETACH DELETE n", &mut Collected::default());
            let engine = database.engine();
            let emptied = engine.run(graph, all, &parameters, &RunOptions::default(), sink);
            emptied.unwrap();
            for statement in Generator::new(seed, number - 1)
                .graph()
                .into_iter()
                .flatten()
            {
                change(&statement);
            }
        }
        let mut generator = Generator::new(seed, number);
        if generator.chance(1, 10) {
            change(&generator.update());
        }
        let mut sink = Collected::default();
        let text = generator.query();
        let asked = database.run(
            Scope::Alone(graph),
            &text,
            &parameters,
            &options,
            false,
            &mut sink,
        );
        answered += u64::from(asked.is_ok());
    }
    answered
}

#[test]
fn versions_repeat_their_answers() {
    let count = std::env::var("RECEIPTS").map_or(600, |count| count.parse().unwrap());
    let worlds = 6;
    let directory = tempfile::tempdir().unwrap();
    let mut answered = 0;
    {
        let database = open(directory.path());
        for world in 0..worlds {
            let name = format!("g{world}");
            let graph = database.create_graph(&name).unwrap();
            let policy = ReceiptPolicy {
                share: 1.0,
                is_required: true,
            };
            let by = CommitInfo::default();
            database.set_receipt_policy_by(&name, policy, by).unwrap();
            answered += ask(&database, &graph, 7 + world, count / worlds);
        }
    }
    let database = open(directory.path());
    let mut verdicts: BTreeMap<String, u64> = BTreeMap::new();
    for world in 0..worlds {
        let graph = database.graph(&format!("g{world}")).unwrap();
        let mut stated = stated(&graph);
        // Those that failed on the way are not counted as answered.
        stated.retain(|(statement, _)| statement.is_complete);
        if world % 2 == 1 {
            let middle = Version(stated[stated.len() / 2].0.version);
            graph.retain_from(middle).unwrap();
            graph.sweep(&|| true).unwrap();
        }
        graph.flush().unwrap();
        for family in Family::ALL {
            graph.store().compact(family).unwrap();
        }
        for (statement, opening) in stated {
            let replayed = database.replay(&graph, &statement, &opening, None);
            let verdict = match replayed.map(|replayed| replayed.verdict) {
                Err(ReplayError::Pruned(_)) if statement.version < graph.horizon().0 => {
                    "pruned".to_owned()
                }
                Err(error) => format!("{error} of {}", opening.text),
                Ok(Verdict::Differs) => format!("differs {:?}: {}", statement.plan, opening.text),
                Ok(other) => format!("{other:?} {:?}", statement.plan),
            };
            *verdicts.entry(verdict).or_default() += 1;
        }
        graph.verify().unwrap();
    }
    println!("{verdicts:#?}");
    let [plain, pinned, pruned, others] = [
        "Identical Deterministic",
        "Identical Pinned",
        "pruned",
        "NotReplayable NotReplayable",
    ]
    .map(|verdict| verdicts.get(verdict).copied().unwrap_or(0));
    assert_eq!(plain + pinned + pruned + others, answered, "{verdicts:#?}");
    assert!(plain > answered / 6 && pruned > 0, "{verdicts:#?}");
}

/// Takes one row.
struct First;

impl RowSink for First {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, _: &[Value], _: &Views) -> Result<Control, QueryError> {
        Ok(Control::Stop)
    }
}

#[test]
fn what_left_before_the_end_is_stated_as_such() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    let graph = database.create_graph("g").unwrap();
    let run = |text: &str, sink: &mut dyn RowSink| {
        let (parameters, options) = (Parameters::new(), RunOptions::default());
        database.run(
            Scope::Alone(&graph),
            text,
            &parameters,
            &options,
            true,
            sink,
        )
    };
    run("UNWIND range(1, 3) AS n RETURN n", &mut First).unwrap();
    let mut all = Collected::default();
    // The third row fails.
    assert!(run("UNWIND [1, 2, 0] AS n RETURN 1 / n", &mut all).is_err());
    assert_eq!(all.rows.len(), 2);
    // No row left, but the message of a failure can hold data, too.
    assert!(run("RETURN 1 / 0", &mut all).is_err());
    drop((graph, database));
    let database = open(directory.path());
    let stated = stated(&database.graph("g").unwrap());
    let seen = stated.iter();
    let seen: Vec<_> = seen
        .map(|(statement, opening)| (opening.rows, statement.is_complete))
        .collect();
    assert_eq!(seen, [(1, false), (2, false), (0, false)]);
    let places: Vec<_> = stated
        .iter()
        .map(|(statement, _)| statement.place.unwrap().number)
        .collect();
    assert_eq!(places, [1, 2, 3]);
}

#[test]
fn an_answer_repeats_though_the_plan_of_today_tests_rows_for_which_a_condition_fails() {
    const ASKED: [&str; 3] = [
        "MATCH (a:A)-[:R]->(:B) WHERE abs(a.x) > 0 RETURN a.x",
        "MATCH (a:A)-[:R]->(:B) WHERE a.x RETURN count(*)",
        "RETURN COUNT { (a:A)-[:R]->(:B) WHERE abs(a.x) > 0 } AS found",
    ];
    let directory = tempfile::tempdir().unwrap();
    let run = |database: &Database, text: &str, wants_receipt| {
        let (parameters, options) = (Parameters::new(), RunOptions::default());
        let (graph, sink) = (database.graph("g").unwrap(), &mut Collected::default());
        let scope = Scope::Alone(&graph);
        database.run(scope, text, &parameters, &options, wants_receipt, sink)
    };
    let database = open(directory.path());
    database.create_graph("g").unwrap();
    let few =
        "CREATE (:A)-[:R]->(:B) WITH 1 AS one UNWIND range(1, 200) AS i CREATE (:A {x: 'text'})";
    run(&database, few, false).unwrap();
    for text in ASKED {
        run(&database, text, true).unwrap();
    }
    let many = "UNWIND range(1, 5000) AS i CREATE (:B)-[:R]->(:B)";
    run(&database, many, false).unwrap();
    drop(database);
    let database = open(directory.path());
    let graph = database.graph("g").unwrap();
    assert!(run(&database, &format!("AS OF VERSION 1 {}", ASKED[0]), false).is_err());
    let verdicts = stated(&graph).into_iter().map(|(statement, opening)| {
        let replayed = database.replay(&graph, &statement, &opening, None);
        replayed.unwrap().verdict
    });
    assert_eq!(verdicts.collect::<Vec<_>>(), [Verdict::Identical; 3]);
}

#[test]
fn rows_that_were_held_have_the_root_of_rows_hashed_at_once() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    let graph = database.create_graph("g").unwrap();
    for count in [0, 1, 100, 3_000] {
        for order in ["", "ORDER BY rest"] {
            let text = format!("UNWIND range(1, {count}) AS i RETURN i % 7 AS rest {order}");
            let (parameters, options) = (Parameters::new(), RunOptions::default());
            let (scope, sink) = (Scope::Alone(&graph), &mut Collected::default());
            let ran = database.run(scope, &text, &parameters, &options, true, sink);
            ran.unwrap();
        }
    }
    // A replay that compares keeps its rows, and so hashes each as it comes.
    let verdicts = stated(&graph).into_iter().map(|(statement, opening)| {
        let replayed = database.replay(&graph, &statement, &opening, Some(Version::MAX));
        replayed.unwrap().verdict
    });
    assert_eq!(verdicts.collect::<Vec<_>>(), [Verdict::Identical; 8]);
}

#[test]
fn a_replay_ends_with_the_query_that_asked_for_it() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    let graph = database.create_graph("g").unwrap();
    let run = |text: &str, options: RunOptions, wants_receipt| {
        let (scope, sink) = (Scope::Alone(&graph), &mut Collected::default());
        database.run(
            scope,
            text,
            &Parameters::new(),
            &options,
            wants_receipt,
            sink,
        )
    };
    let long =
        "MATCH (n) UNWIND range(1, n.size) AS a UNWIND range(a, n.size) AS b RETURN sum(a % b)";
    for text in ["CREATE ({size: 1})", long, "MATCH (n) SET n.size = 1000000"] {
        run(text, RunOptions::default(), text == long).unwrap();
    }
    let replay = "CALL graph.receipts() YIELD id CALL graph.replay(id, {against: 2}) YIELD verdict RETURN verdict";
    let timeout = Some(Duration::from_millis(200));
    let ended = run(
        replay,
        RunOptions {
            timeout,
            ..RunOptions::default()
        },
        false,
    );
    assert!(
        matches!(ended, Err(QueryError::TimedOut { .. })),
        "{:?}",
        ended.err()
    );
    let token = CancelToken::new();
    let cancel = Some(token.clone());
    let cancelling = std::thread::spawn(move || {
        std::thread::sleep(Duration::from_millis(200));
        token.cancel();
    });
    let ended = run(
        replay,
        RunOptions {
            cancel,
            ..RunOptions::default()
        },
        false,
    );
    assert!(
        matches!(ended, Err(QueryError::Cancelled)),
        "{:?}",
        ended.err()
    );
    cancelling.join().unwrap();
}

#[test]
fn a_version_that_is_gone_is_told() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    let graph = database.create_graph("g").unwrap();
    let run = |text: &str| {
        let (parameters, options) = (Parameters::new(), RunOptions::default());
        let mut sink = Collected::default();
        let scope = Scope::Alone(&graph);
        database.run(scope, text, &parameters, &options, true, &mut sink)
    };
    run("CREATE (:Person {name: 'Ada'})").unwrap();
    run("MATCH (p:Person) RETURN p").unwrap();
    run("CREATE (:Person {name: 'Bob'})").unwrap();
    run("MATCH (p:Person) RETURN p").unwrap();
    graph.retain_from(graph.latest()).unwrap();
    let stated = stated(&graph);
    let replay = |at: usize| {
        let (statement, opening) = &stated[at];
        database.replay(&graph, statement, opening, None)
    };
    assert!(matches!(replay(1), Err(ReplayError::Pruned(_))));
    // What writes is not run again.
    assert_eq!(replay(2).unwrap().verdict, Verdict::NotReplayable);
    assert_eq!(graph.latest().0, 2);
    assert_eq!(replay(3).unwrap().verdict, Verdict::Identical);
    graph.verify().unwrap();
}

#[test]
fn answers_of_graphs_in_incarnation_entries_are_stated_together() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    let graphs = ["a", "b"].map(|name| database.create_graph(name).unwrap());
    let before = graphs[0].applied().index;
    for graph in graphs.iter().cycle().take(2_000) {
        let (parameters, options) = (Parameters::new(), RunOptions::default());
        let (scope, sink) = (Scope::Alone(graph), &mut Collected::default());
        let ran = database.run_for(
            Wanted::Promise,
            scope,
            "RETURN 1",
            &parameters,
            &options,
            sink,
        );
        ran.unwrap();
    }
    database.flush().unwrap();
    assert_eq!(
        graphs.each_ref().map(|graph| stated(graph).len()),
        [1_000; 2]
    );
    assert!(graphs[0].applied().index - before < 500);
}

#[test]
fn more_receipts_than_a_query_can_hold_are_listed_and_their_release_is_stated() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(&directory.path().join("data"));
    let graph = database.create_graph("g").unwrap();
    let parameters = Parameters::from_iter([("long".into(), Value::string("x".repeat(300_000)))]);
    let run = |actor: &str, text: &str| {
        let options = RunOptions {
            commit: CommitInfo {
                actor: actor.into(),
                ..CommitInfo::default()
            },
            memory_bytes_max: Some(12 << 20),
            ..RunOptions::default()
        };
        let mut found = Collected::default();
        database
            .run(
                Scope::Alone(&graph),
                text,
                &parameters,
                &options,
                actor == "ana",
                &mut found,
            )
            .unwrap();
        found.rows
    };
    for _ in 0..100 {
        run("ana", "RETURN size($long)");
    }
    for (bounds, count) in [
        ("'2999-01-01', '2000-01-01'", 0),
        ("null, '2000-01-01'", 0),
        ("", 100),
    ] {
        let listed =
            format!("CALL graph.receipts({bounds}) YIELD id RETURN [count(*), count(DISTINCT id)]");
        assert_eq!(
            run("auditor", &listed),
            run("auditor", &format!("RETURN [{count}, {count}]"))
        );
    }
    // Closing puts the statements that wait into the ledger.
    drop((graph, database));
    let database = open(&directory.path().join("data"));
    let graph = database.graph("g").unwrap();
    let openings = stated(&graph).into_iter().map(|(_, opening)| opening);
    let released = Vec::from_iter(
        openings
            .filter(|opening| &*opening.principal == "auditor")
            .map(|opening| opening.rows),
    );
    assert!(released.len() > 1);
    assert_eq!(released.iter().sum::<u64>(), 100);
}

/// Asks with a receipt, and gives what the graph keeps of that.
fn receipt_of(database: &Database, graph: &Arc<Graph>, text: &str) -> (Statement, Opening) {
    let (parameters, options) = Default::default();
    let (scope, sink) = (Scope::Alone(graph), &mut Collected::default());
    database
        .run(scope, text, &parameters, &options, true, sink)
        .unwrap();
    stated(graph).pop().unwrap()
}

#[test]
fn an_older_receipt_is_excused_only_where_a_fix_or_a_missing_clock_explains_it() {
    let folder = tempfile::tempdir().unwrap();
    let database = open(folder.path());
    let graph = database.create_graph("g").unwrap();
    receipt_of(&database, &graph, "CREATE (:U {secret: 1})");
    let projection = "MATCH (u:U) RETURN u {secret: null, .*}";
    for (text, is_older, is_other, wanted) in [
        ("RETURN datetime()", true, false, "Ok(NotReplayable)"),
        ("RETURN date('2020-01-01')", true, false, "Ok(Identical)"),
        (projection, true, false, "Ok(Identical)"),
        (
            projection,
            true,
            true,
            "Err(OtherSemantics(\"entries before .*",
        ),
        (projection, false, true, "Ok(Differs)"),
        ("MATCH (u:U) RETURN u.secret", true, true, "Ok(Differs)"),
    ] {
        let (mut statement, mut opening) = receipt_of(&database, &graph, text);
        if is_older {
            (statement.plan, opening.pins) = (retrograph_receipt::Plan::Deterministic, None);
        }
        statement.answer.0[0] ^= u8::from(is_other);
        let replayed = database.replay(&graph, &statement, &opening, None);
        let found = format!("{:?}", replayed.map(|replayed| replayed.verdict));
        assert!(found.starts_with(wanted), "{text}: {found}");
    }
    receipt_of(&database, &graph, "MATCH (u:U) SET u.secret = 2");
    let (statement, opening) = receipt_of(
        &database,
        &graph,
        "FOR SYSTEM_TIME ALL MATCH (u:U) RETURN u.secret",
    );
    graph.retain_from(graph.latest()).unwrap();
    let replayed = database.replay(&graph, &statement, &opening, None);
    assert!(matches!(replayed, Err(ReplayError::Pruned(_))));
}

#[test]
fn a_query_that_fails_is_stated_because_its_message_may_hold_data() {
    let folder = tempfile::tempdir().unwrap();
    let database = open(folder.path());
    let graph = database.create_graph("g").unwrap();
    let policy = ReceiptPolicy {
        share: 1.0,
        is_required: true,
    };
    database
        .set_receipt_policy_by("g", policy, CommitInfo::default())
        .unwrap();
    for text in ["UNWIND ['a secret'] AS it RETURN date(it)", "no query"] {
        let (parameters, options) = Default::default();
        let sink = &mut Collected::default();
        database
            .run(
                Scope::Alone(&graph),
                text,
                &parameters,
                &options,
                false,
                sink,
            )
            .unwrap_err();
    }
    let [(statement, opening)] = &stated(&graph)[..] else {
        panic!("the first has run, and the second has not");
    };
    assert!(!statement.is_complete && opening.text.contains("date(it)"));
}

#[test]
fn an_opening_that_was_edited_in_the_store_is_found() {
    let folder = tempfile::tempdir().unwrap();
    let database = open(folder.path());
    let graph = database.create_graph("g").unwrap();
    let (statement, _) = receipt_of(&database, &graph, "RETURN 'before'");
    let check = || retrograph_server::check_openings(&graph, &|| Ok::<_, GraphError>(()));
    assert_eq!(check().unwrap(), 0);
    let key = retrograph_graph::rows::entry::statement_key(&statement.id.0);
    let mut row = graph.store().get(Family::Entry, &key).unwrap().unwrap();
    let at = row.windows(6).position(|bytes| bytes == b"before").unwrap();
    row[at] = b'B';
    let mut batch = retrograph_graph::kv::WriteBatch::new();
    batch.put(Family::Entry, &key, &row);
    graph.store().write(batch).unwrap();
    assert!(
        check()
            .unwrap_err()
            .to_string()
            .contains(&statement.id.to_string())
    );
    database.receipt(&graph, statement.id).unwrap_err();
    let (parameters, options) = Default::default();
    let sink = &mut Collected::default();
    database
        .engine()
        .run(&graph, "CALL graph.receipts()", &parameters, &options, sink)
        .unwrap_err();
}

#[test]
fn a_receipt_does_not_change_an_order_that_the_query_has_asked_for() {
    let folder = tempfile::tempdir().unwrap();
    let database = open(folder.path());
    let graph = database.create_graph("g").unwrap();
    receipt_of(
        &database,
        &graph,
        "UNWIND range(1, 12) AS i CREATE (:N {i: i})",
    );
    let rows = |text, is_stated| {
        let (parameters, options) = Default::default();
        let (scope, mut sink) = (Scope::Alone(&graph), Collected::default());
        let ran = database.run(scope, text, &parameters, &options, is_stated, &mut sink);
        ran.map(|_| sink.rows).unwrap()
    };
    for text in [
        "MATCH (a:N) WITH a ORDER BY a.i DESC LIMIT 3 MATCH (b:N {i: a.i}) RETURN collect(b.i)",
        "UNWIND [5, 3, 1] AS x MATCH (a:N {i: x}) RETURN collect(a.i)",
        "CALL () { MATCH (a:N) RETURN a ORDER BY a.i DESC } MATCH (b:N {i: a.i}) RETURN collect(b.i)",
        "MATCH (a:N) RETURN a ORDER BY a.i DESC NEXT MATCH (b:N {i: a.i}) RETURN collect(b.i)",
    ] {
        assert_eq!(rows(text, true), rows(text, false), "{text}");
    }
}

#[test]
fn a_receipt_replays_whatever_becomes_of_indexes_and_statistics() {
    let folder = tempfile::tempdir().unwrap();
    let database = open(folder.path());
    let graph = database.create_graph("g").unwrap();
    let change = |text: &str| {
        let (parameters, options) = Default::default();
        database
            .engine()
            .run(
                &graph,
                text,
                &parameters,
                &options,
                &mut Collected::default(),
            )
            .unwrap();
    };
    change(
        "UNWIND range(1, 300) AS i CREATE (:P {k: i * 37 % 101, w: 1.0 / i, text: 'ship ' + i % 7})-[:R]->(:Q {k: i % 5})",
    );
    change("CREATE INDEX by_k FOR (p:P) ON (p.k)");
    change("CREATE FULLTEXT INDEX texts FOR (p:P) ON EACH [p.text]");
    change("CALL db.awaitIndexes()");
    let receipts = [
        "MATCH (p:P) WHERE p.k > 20 RETURN p.w LIMIT 5",
        "MATCH (p:P) WHERE p.k > 20 RETURN collect(p.k), sum(p.w)",
        "MATCH (p:P)-->(q:Q) WHERE p.k < 50 RETURN q.k, p.w ORDER BY q.k SKIP 3 LIMIT 7",
        "MATCH (p:P), (q:Q {k: 1}) WHERE p.k IN [9, 3] RETURN head(collect([p.w, id(q)]))",
        "CALL db.index.fulltext.queryNodes('texts', '3') YIELD node, score RETURN node.w, score",
        "CALL graph.diff(0, 1) YIELD id RETURN count(id)",
    ]
    .map(|text| receipt_of(&database, &graph, text));
    for text in [
        "DROP INDEX by_k",
        "UNWIND range(1, 3000) AS i CREATE (:Q {k: 1}), (:P {text: 'ship 3'})",
        "CREATE INDEX FOR (q:Q) ON (q.k)",
        "CALL db.awaitIndexes()",
    ] {
        change(text);
        for (statement, opening) in &receipts {
            let replayed = database.replay(&graph, statement, opening, None);
            let found = format!("{:?}", replayed.map(|replayed| replayed.verdict));
            assert_eq!(found, "Ok(Identical)", "{} after {text}", opening.text);
        }
    }
}
