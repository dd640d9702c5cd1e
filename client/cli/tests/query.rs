//! `retrograph query` as scripts use it: results, formats, parameters, the past, errors.

use crate::support::Retrograph;

#[test]
fn what_is_written_is_read_by_the_next_process() {
    let retrograph = Retrograph::with_graph();
    let nothing = retrograph.query("CREATE (:Person {name: 'Ana', age: 41})-[:KNOWS]->(:Person)");
    assert_eq!(nothing.success(), "");
    let rows =
        retrograph.query("MATCH (p:Person) RETURN p.name AS name, p.age AS age ORDER BY name");
    assert_eq!(rows.success(), "name,age\nAna,41\n,\n");
}

#[test]
fn results_come_in_three_formats() {
    let retrograph = Retrograph::with_graph();
    let text = "RETURN 'Zoë' AS name, 1.5 AS x, [1, null] AS list, date('2026-01-10') AS day";
    let run = |format| {
        retrograph
            .run(&["query", "g", text, "--output", format])
            .success()
    };
    assert_eq!(
        run("table"),
        " name │   x │ list      │ day\n\
         ──────┼─────┼───────────┼────────────\n \
         Zoë  │ 1.5 │ [1, null] │ 2026-01-10\n"
    );
    assert_eq!(
        run("json"),
        "{\"name\":\"Zoë\",\"x\":1.5,\"list\":[1,null],\"day\":{\"$date\":\"2026-01-10\"}}\n"
    );
    assert_eq!(
        run("csv"),
        "name,x,list,day\nZoë,1.5,\"[1,null]\",2026-01-10\n"
    );
}

#[test]
fn elements_are_shown_as_patterns() {
    let retrograph = Retrograph::with_graph();
    retrograph
        .query("CREATE (:A {x: 1})-[:R {since: date('2026-01-10')}]->(:B:C)")
        .success();
    let text = "MATCH p = (a:A)-[r]->(b) RETURN a, r, p";
    let table = retrograph.run(&["query", "g", text]).success();
    assert!(
        table.contains(
            "(:A {x: 1}) │ [:R {since: 2026-01-10}] │ (:A {x: 1})-[:R {since: 2026-01-10}]->(:B:C)"
        ),
        "{table}"
    );
    let json = retrograph
        .run(&["query", "g", text, "--output", "json"])
        .success();
    let row: serde_json::Value = serde_json::from_str(&json).expect("it is JSON");
    assert_eq!(row["a"]["labels"], serde_json::json!(["A"]));
    assert_eq!(row["r"]["type"], "R");
    assert_eq!(row["r"]["start"], row["a"]["$node"]);
    assert_eq!(row["p"]["$path"].as_array().map(Vec::len), Some(3));
}

#[test]
fn parameters_come_from_the_command_line_and_from_files() {
    let retrograph = Retrograph::with_graph();
    let text = "RETURN $id AS id, $n + 1 AS n, $day.year AS year";
    let file = retrograph.file(
        "p.json",
        r#"{"n": 1, "day": {"$date": "2026-01-10"}, "id": "x"}"#,
    );
    let arguments = [
        "query",
        "g",
        text,
        "--params",
        &file,
        "--param",
        "id=A-1177",
        "--output",
        "csv",
    ];
    assert_eq!(
        retrograph.run(&arguments).success(),
        "id,n,year\nA-1177,2,2026\n"
    );
    let missing = retrograph
        .run(&["query", "g", text, "--param", "id=1"])
        .failure(1);
    assert!(
        missing.contains("day") || missing.contains('n'),
        "{missing}"
    );
    let wrong = retrograph
        .run(&["query", "g", text, "--param", "id"])
        .failure(2);
    assert!(wrong.contains("name=value"), "{wrong}");
}

#[test]
fn the_past_stays_readable() {
    let retrograph = Retrograph::with_graph();
    retrograph
        .query("CREATE (:Account {id: 1, status: 'open'})")
        .success();
    let times = retrograph
        .query("MATCH (a:Account) RETURN toString(system_from(a)) AS t")
        .success();
    let opened = times.lines().nth(1).expect("one row").to_owned();
    retrograph
        .query("MATCH (a:Account) SET a.status = 'frozen'")
        .success();
    retrograph.query("MATCH (a:Account) DELETE a").success();

    let status = "MATCH (a:Account) RETURN a.status AS status";
    let read = |options: &[&str]| {
        let mut arguments = vec!["query", "g", status, "--output", "csv"];
        arguments.extend(options);
        retrograph.run(&arguments)
    };
    assert_eq!(read(&[]).success(), "status\n");
    assert_eq!(
        read(&["--as-of-version", "2"]).success(),
        "status\nfrozen\n"
    );
    assert_eq!(read(&["--as-of-version", "1"]).success(), "status\nopen\n");
    assert_eq!(read(&["--as-of", &opened]).success(), "status\nopen\n");
    let then = format!("AS OF VERSION 2 {status}");
    assert_eq!(retrograph.query(&then).success(), "status\nfrozen\n");

    let future = read(&["--as-of-version", "99"]).failure(1);
    assert!(
        future.contains("99") && future.contains("latest is 3"),
        "{future}"
    );
    let past = read(&["--as-of", "1999-01-01"]).failure(1);
    assert!(
        past.contains("1999-01-01T00:00Z") && past.contains("oldest"),
        "{past}"
    );
    let both = read(&["--as-of", "1999-01-01", "--as-of-version", "1"]).failure(2);
    assert!(both.contains("cannot be used with"), "{both}");
    let write = retrograph
        .run(&["query", "g", "CREATE ()", "--as-of-version", "1"])
        .failure(1);
    assert!(write.starts_with("error"), "{write}");
}

#[test]
fn several_statements_run_in_order_until_one_fails() {
    let retrograph = Retrograph::with_graph();
    let script = "CREATE (:N {i: 1});\n// a remark; not a statement\nCREATE (:N {i: 2});\n\n\
                  MATCH (n:N)\nRETRUN n;\nCREATE (:N {i: 3});";
    let file = retrograph.file("script.cypher", script);
    let error = retrograph.run(&["query", "g", "--file", &file]).failure(1);
    // The place is that in the file.
    assert!(error.contains("script.cypher:6:1"), "{error}");
    assert!(
        error.contains("RETRUN") && error.contains("^^^^^^"),
        "{error}"
    );
    assert_eq!(
        retrograph
            .query("MATCH (n:N) RETURN max(n.i) AS m")
            .success(),
        "m\n2\n"
    );
    let input = retrograph.feed(
        &["query", "g", "-", "--output", "csv"],
        "RETURN 1 AS a; RETURN 2 AS b",
    );
    assert_eq!(input.success(), "a\n1\nb\n2\n");
}

#[test]
fn mistakes_are_shown_where_they_are() {
    let retrograph = Retrograph::with_graph();
    for (text, words) in [
        ("RETURN 1 +", "error["),
        ("RETURN nosuch(1)", "nosuch"),
        ("RETURN x", "x"),
        ("RETURN 1 + true", "error"),
        ("RETURN 1 / 0", "zero"),
        ("RETURN $nobody", "nobody"),
    ] {
        let outcome = retrograph.query(text);
        assert_eq!(outcome.out, "", "{text}");
        let error = outcome.failure(1);
        assert!(
            error.starts_with("error") && error.contains(words),
            "{text}: {error}"
        );
    }
    assert!(retrograph.query(" ; ").failure(1).contains("no statement"));
}

#[test]
fn an_error_of_a_script_names_the_statement_and_its_line() {
    let retrograph = Retrograph::with_graph();
    let script = "RETURN 1 AS n;\n\n// the second\nRETURN 10 / 0 AS n;\nRETURN 3 AS n;";
    let file = retrograph.file("load.cypher", script);
    let error = retrograph.run(&["query", "g", "--file", &file]).failure(1);
    let place = format!("statement 2 of 3, {file}:4");
    assert!(
        error.contains("(DivideByZero)") && error.contains(&place),
        "{error}"
    );
    let alone = retrograph.query("RETURN 10 / 0").failure(1);
    assert_eq!(alone.lines().count(), 1, "{alone}");
    let fed = retrograph
        .feed(&["shell", "g"], "RETURN 1;\nRETURN\n 10 / 0;\n")
        .failure(1);
    assert!(fed.contains("line 2 of the input"), "{fed}");
}

#[test]
fn the_only_graph_need_not_be_named() {
    let retrograph = Retrograph::with_graph();
    let query = ["query", "RETURN 1 AS n", "--output", "csv"];
    assert_eq!(retrograph.run(&query).success(), "n\n1\n");
    let file = retrograph.file("one.cypher", "RETURN 2 AS n");
    let out = retrograph.run(&["query", "--file", &file, "--output", "csv"]);
    assert_eq!(out.success(), "n\n2\n");
    retrograph.run(&["graph", "create", "other"]).success();
    let error = retrograph.run(&query).failure(2);
    assert!(error.contains("g, other"), "{error}");
    let error = retrograph.run(&["query", "g"]).failure(2);
    assert!(error.contains("there is no query"), "{error}");
}

#[test]
fn unknown_names_are_warned_about() {
    let retrograph = Retrograph::with_graph();
    retrograph.query("CREATE (:Person {name: 'Ana'})").success();
    let outcome = retrograph.query("MATCH (p:Persn) RETURN p.name AS name");
    assert!(
        outcome.err.contains("Persn") && outcome.err.contains("Person"),
        "{outcome:#?}"
    );
    assert_eq!(outcome.success(), "name\n");
}

#[test]
fn an_instant_without_an_answer_is_shown_in_the_query() {
    let retrograph = Retrograph::with_graph();
    let query = "AS OF datetime('2019-01-01T00:00:00Z') MATCH (n) RETURN n";
    let error = retrograph.run(&["query", "g", query]).failure(1);
    let shown = "error[E0421]: `AS OF` lies before the graph existed\n\
                 \u{20} ┌─ query:1:7\n\
                 1 │ AS OF datetime('2019-01-01T00:00:00Z') MATCH (n) RETURN n\n\
                 \u{20} │       ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^ the oldest readable moment is 20";
    assert!(error.contains(shown), "{error}");
    let query = "AS OF '2219-01-01T00:00:00Z' MATCH (n) RETURN n";
    let error = retrograph.run(&["query", "g", query]).failure(1);
    assert!(error.contains("error[E0422]"), "{error}");
}

#[test]
fn a_value_that_is_taken_is_shown_as_it_is_written() {
    let retrograph = Retrograph::with_graph();
    retrograph
        .query("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE")
        .success();
    retrograph.query("CREATE (:Person {id: 1})").success();
    let error = retrograph.query("CREATE (:Person {id: 1})").failure(1);
    assert!(
        error.contains("label Person and property id = 1,"),
        "{error}"
    );
}

#[test]
fn a_query_can_be_given_a_time_limit() {
    let retrograph = Retrograph::with_graph();
    let long = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b \
                WITH a, b WHERE a = -b RETURN count(*)";
    let error = retrograph
        .run(&["query", "g", long, "--timeout", "50ms"])
        .failure(1);
    assert!(error.contains("50 ms"), "{error}");
    let usage = retrograph
        .run(&["query", "g", "RETURN 1", "--timeout", "soon"])
        .failure(2);
    assert!(usage.contains("10s"), "{usage}");
}

#[test]
fn a_reader_that_goes_away_is_no_error() {
    let retrograph = Retrograph::with_graph();
    let mut command = retrograph.command(&[
        "query",
        "g",
        "UNWIND range(1, 1000000) AS n RETURN n",
        "--output",
        "csv",
    ]);
    let mut child = command.spawn().expect("the command starts");
    drop(child.stdout.take());
    assert!(child.wait().expect("the command ends").success());
}

#[test]
fn explain_prints_a_plan_and_runs_nothing() {
    let retrograph = Retrograph::with_graph();
    let plan = retrograph.query("EXPLAIN CREATE (:N)").success();
    assert!(!plan.trim().is_empty());
    assert_eq!(
        retrograph.query("MATCH (n) RETURN count(n) AS n").success(),
        "n\n0\n"
    );
}

#[test]
fn csv_tells_null_from_empty_and_keeps_formulas_as_text_if_asked() {
    let retrograph = Retrograph::with_graph();
    let nothing = retrograph.query("RETURN null AS a, '' AS b, '\\\\N' AS c");
    assert_eq!(nothing.success(), "a,b,c\n,\"\",\"\\N\"\n");
    let text =
        "UNWIND ['=1+1', '+1', '-1+1', '@SUM(1)', ' =a,b', 'a'] AS t RETURN t AS `=t`, -1 AS n";
    let marked = retrograph.run(&["query", "g", text, "--spreadsheet"]);
    assert!(!marked.err.contains("warning"), "{}", marked.err);
    assert_eq!(
        marked.success(),
        "\u{feff}'=t,n\n'=1+1,-1\n'+1,-1\n'-1+1,-1\n'@SUM(1),-1\n\"' =a,b\",-1\na,-1\n"
    );
    let bare = retrograph.query(text);
    assert!(bare.err.contains("6 cells"), "{}", bare.err);
    assert!(bare.success().starts_with("=t,n\n=1+1,-1\n"));
    let json = ["query", "g", text, "--spreadsheet", "--output", "json"];
    retrograph.run(&json).failure(2);
}

#[test]
fn load_csv_within_a_procedure_reads_the_import_folder() {
    let retrograph = Retrograph::with_graph();
    let folder = tempfile::tempdir().expect("a directory can be made");
    std::fs::write(folder.path().join("p.csv"), "a\nb\n").expect("a file can be written");
    let directory = folder.path().to_str().expect("the path is UTF-8");
    let load = "LOAD CSV FROM \"file:///p.csv\" AS row";
    for text in [
        format!("CALL apoc.cypher.run('{load} RETURN row', {{}}) YIELD value RETURN count(*) AS n"),
        format!("CALL apoc.when(true, '{load} RETURN row', '') YIELD value RETURN count(*) AS n"),
        format!("RETURN size(apoc.cypher.runFirstColumnMany('{load} RETURN row', {{}})) AS n"),
        format!(
            "CALL apoc.periodic.iterate('{load} RETURN row', 'CREATE (:P)', {{}}) \
             YIELD committedOperations RETURN committedOperations AS n"
        ),
        format!(
            "CALL apoc.periodic.iterate('RETURN 1 AS one', '{load} CREATE (:Q)', {{}}) YIELD total \
             RETURN COUNT {{ (:Q) }} AS n"
        ),
    ] {
        let arguments = [
            "query",
            "g",
            &text,
            "--output",
            "csv",
            "--import-dir",
            directory,
        ];
        let error = retrograph.run(&arguments[..5]).failure(1);
        assert!(error.contains("none is configured"), "{text}: {error}");
        assert_eq!(retrograph.run(&arguments).success(), "n\n2\n", "{text}");
    }
}

#[test]
fn load_csv_reads_the_import_folder_and_nothing_else() {
    let retrograph = Retrograph::with_graph();
    let folder = tempfile::tempdir().expect("a directory can be made");
    let file = |name: &str, text: &str| {
        std::fs::write(folder.path().join(name), text).expect("a file can be written");
    };
    file("people.csv", "name;age\n\"Ada; L\";36\nBob;\n");
    file("bad.csv", "a,b\n1,\"x\n");
    file("wide.csv", "a\n1\n2,3\n");
    let directory = folder.path().to_str().expect("the path is UTF-8");
    let run = |text: &str| {
        retrograph.run(&[
            "query",
            "g",
            text,
            "--output",
            "csv",
            "--import-dir",
            directory,
        ])
    };
    let load = "LOAD CSV WITH HEADERS FROM 'file:///people.csv' AS row FIELDTERMINATOR ';' ";
    let rows = run(&format!(
        "{load} RETURN row.name AS name, toInteger(row.age) AS age, linenumber() AS line, file() AS file"
    ));
    assert_eq!(
        rows.success(),
        "name,age,line,file\nAda; L,36,2,file:///people.csv\nBob,,3,file:///people.csv\n"
    );
    run(&format!(
        "{load} CALL (row) {{ CREATE (:Person {{name: row.name, line: linenumber()}}) }} \
         IN TRANSACTIONS OF 1 ROWS"
    ))
    .success();
    let made = retrograph.query("MATCH (p:Person) RETURN p.name, p.line ORDER BY p.line");
    assert_eq!(made.success(), "p.name,p.line\nAda; L,2\nBob,3\n");
    for matching in [
        "MATCH (p:Person {line: linenumber()}) RETURN p.name AS name",
        "OPTIONAL MATCH (p) WHERE p.line = linenumber() RETURN p.name AS name",
        "MERGE (p:Person {line: linenumber()}) RETURN p.name AS name",
        "MATCH (p) WHERE p.name = row.name OR file() IS NULL RETURN p.name AS name",
        "RETURN COLLECT { MATCH (p {line: linenumber()}) RETURN p.name }[0] AS name",
    ] {
        assert_eq!(
            run(&format!("{load} {matching}")).success(),
            "name\nAda; L\nBob\n",
            "{matching}"
        );
    }
    let lists = run("LOAD CSV FROM 'file:///wide.csv' AS row RETURN size(row) AS n, row[0] AS a");
    assert_eq!(lists.success(), "n,a\n1,a\n1,1\n2,2\n");

    for (url, reason) in [
        (
            "file:///bad.csv",
            "file:///bad.csv:2:3: the quote opened here is never closed",
        ),
        (
            "file:///wide.csv",
            "line 3 has 2 fields, but the header names 1",
        ),
        (
            "file:///nope.csv",
            "there is no file `nope.csv` in the import folder",
        ),
        ("file:///../etc/passwd", "leads out of the import folder"),
        ("https://example.com/a.csv", "is not read over a network"),
    ] {
        let text = format!("LOAD CSV WITH HEADERS FROM '{url}' AS row RETURN row");
        let error = run(&text).failure(1);
        assert!(error.contains(reason), "{url}: {error}");
    }
    let error = retrograph
        .query("LOAD CSV FROM 'file:///people.csv' AS row RETURN row")
        .failure(1);
    assert!(error.contains("none is configured"), "{error}");
}

/// Statements and what they answer.
const PAST: &str = "\
CALL graph.commits() YIELD version, nodes, relationships
version,nodes,relationships
3,1,0
2,1,0
1,2,1

CALL graph.history('n:0', true) YIELD version, change, properties RETURN version, change, properties.status AS status
version,change,status
1,created,open
2,changed,frozen

AS OF VERSION 1 CALL graph.history('n:0') YIELD version, change RETURN version, change
version,change
1,created

CALL graph.diff(1, 2) YIELD kind, change, id, before, after
kind,change,id,before,after
node,changed,n:0,\"{\"\"labels\"\":[\"\"Account\"\"],\"\"properties\"\":{\"\"status\"\":\"\"open\"\"}}\",\"{\"\"labels\"\":[\"\"Account\"\"],\"\"properties\"\":{\"\"status\"\":\"\"frozen\"\"}}\"

CALL graph.diff(2, 2) YIELD id
id

CALL graph.changes(2) YIELD version, kind, change, complete
version,kind,change,complete
2,node,changed,true
3,node,created,true
";

#[test]
fn the_past_is_told_by_procedures() {
    let retrograph = Retrograph::with_graph();
    for text in [
        "CREATE (:Account {status: 'open'})-[:PAID]->(:Account)",
        "MATCH (a:Account {status: 'open'}) SET a.status = 'frozen'",
        "CREATE (:Account)",
    ] {
        retrograph.query(text).success();
    }
    for block in PAST.split("\n\n") {
        let (text, expected) = block.split_once('\n').expect("a statement and its answer");
        let told = retrograph.query(text).success();
        assert_eq!(told.trim_end(), expected.trim_end(), "{text}");
    }
    for (text, problem) in [
        (
            "CALL graph.diff(1, 9)",
            "version 9 does not exist yet; the latest version is 3",
        ),
        (
            "CALL graph.diff('2001-01-01T00:00Z')",
            "before the graph existed",
        ),
        (
            "CALL graph.diff(datetime('2999-01-01T00:00Z'))",
            "in the future",
        ),
        ("CALL graph.history('A')", "is no element id"),
    ] {
        let outcome = retrograph.query(text);
        assert_ne!(outcome.code, 0, "{text}");
        assert!(outcome.err.contains(problem), "{text}: {}", outcome.err);
    }
}

#[test]
fn the_past_tells_who_changed_what() {
    let retrograph = Retrograph::with_graph();
    let by = |actor: &str, text: &str| {
        let run = retrograph.run(&["query", "g", text, "--actor", actor]);
        run.success();
    };
    by("ana", "CREATE (:Account {id: 'A', status: 'open'})");
    by("ben", "MATCH (a:Account) SET a.status = 'frozen'");
    by("ana", "MATCH (a:Account) SET a.limit = 5");
    let told = |arguments: &[&str]| {
        let output = ["--output", "csv"];
        retrograph.run(&[arguments, &output].concat())
    };
    let log = told(&["log", "g", "--limit", "2"]).success();
    let rows: Vec<&str> = log.lines().skip(1).collect();
    assert!(
        rows.len() == 2 && rows[0].contains(",ana,") && rows[1].contains(",ben,"),
        "{log}"
    );

    let second = rows[1].split(',').next().expect("a version");
    let diff = told(&["diff", "g", second]).success();
    assert!(
        diff.contains("limit") && diff.lines().count() == 2,
        "{diff}"
    );
    let id = diff.lines().nth(1).and_then(|row| row.split(',').nth(2));
    let id = id.expect("an element has an id").to_owned();

    let blame = told(&["blame", "g", &id]).success();
    for (property, actor) in [
        ("(created)", "ana"),
        ("id", "ana"),
        ("status", "ben"),
        ("limit", "ana"),
    ] {
        let mut rows = blame.lines();
        let row = rows.find(|row| row.starts_with(&format!("{property},")));
        assert!(
            row.is_some_and(|row| row.contains(actor)),
            "{property}: {blame}"
        );
    }
    by("eva", "MATCH (a:Account) DELETE a");
    let blame = told(&["blame", "g", &id]).success();
    assert!(
        blame.contains("(deleted)") && blame.contains("eva"),
        "{blame}"
    );
    let undone = told(&["undo", "g", &id, "--to", second]).success();
    assert!(undone.contains("restored"), "{undone}");
    let undone = told(&["undo", "g", second]).success();
    assert!(undone.contains("changed"), "{undone}");
    told(&["undo", "g", &id]).failure(2);
    let set = ["retention", "set", "g", "--keep", "90d"];
    retrograph.run(&set).success();
    let kept = told(&["retention", "list"]).success();
    assert!(kept.contains("g,P90D"), "{kept}");
    let wrong = told(&["diff", "g", "yesterday"]).failure(2);
    assert!(wrong.contains("a version is a number"), "{wrong}");
}

#[test]
fn a_retention_deletes_only_with_its_own_option_and_cuts_off_stated_periods_only_on_request() {
    let retrograph = Retrograph::with_graph();
    let set = |flags: &[&str]| retrograph.run(&[&["retention", "set", "g"], flags].concat());
    let kept = || {
        retrograph
            .run(&["retention", "list", "--output", "csv"])
            .success()
    };
    retrograph.query("CREATE (:Now)").success();
    let moved = set(&["--hot", "1m"]);
    assert!(moved.code == 0 && moved.err.contains("--keep"), "{moved:?}");
    assert!(!kept().contains("PT1M"));
    assert!(!set(&["--keep", "36500d"]).err.contains("warning"));
    let stated = "CREATE (:Then), (:Then) VALID FROM '2001-01-01' TO '2002-01-01'";
    retrograph.query(stated).success();
    for refused in [
        set(&["--keep", "90d"]),
        retrograph.query("CALL graph.retain('g', duration('P90D'))"),
    ] {
        assert!(
            refused.code != 0
                && refused.err.contains("2 nodes and relationships")
                && refused.err.contains("--accept-loss"),
            "{refused:?}"
        );
    }
    assert!(kept().contains("g,P36500D"));
    set(&["--keep", "90d", "--accept-loss"]).success();
    assert!(kept().contains("g,P90D"));
}

#[test]
fn a_command_on_a_data_directory_cannot_write_the_system_graph() {
    let retrograph = Retrograph::with_graph();
    retrograph.file("x.csv", "id:ID\n1\n");
    for command in [
        &["query", "system", "MATCH (g:Graph) DELETE g"][..],
        &["query", "system", "CREATE INDEX FOR (x:X) ON (x.y)"],
        &["undo", "system", "1"],
        &["import", "csv", "--graph", "system", "--nodes", "x.csv"],
    ] {
        let outcome = retrograph.run(command);
        assert!(
            outcome.code != 0 && outcome.err.contains("system"),
            "{outcome:?}"
        );
    }
    retrograph
        .run(&["query", "system", "CREATE DATABASE other"])
        .success();
}

#[test]
fn log_and_blame_mark_a_time_that_an_import_asserted() {
    let retrograph = Retrograph::with_graph();
    let line = r#"{"type":"node","id":"1","properties":{"v":1},"time":"2020-01-01T00:00:00Z"}"#;
    let file = retrograph.file("old.jsonl", line);
    let import = ["import", "jsonl", "--graph", "g", "--history", &file];
    retrograph.run(&import).success();
    for command in [&["log", "g"][..], &["blame", "g", "n:0"]] {
        let told = retrograph.run(&[command, &["--output", "csv"]].concat());
        let told = told.success();
        let old = told.lines().find(|row| row.contains("2020-01-01"));
        assert!(old.is_some_and(|row| row.ends_with(",true")), "{told}");
    }
}

#[test]
fn a_comment_ends_at_any_kind_of_line_end() {
    let retrograph = Retrograph::with_graph();
    for end in ["\n", "\r\n", "\r"] {
        retrograph.file(
            "q.cypher",
            &["// One", "CREATE (:A); // Two", "CREATE (:A);", ""].join(end),
        );
        retrograph
            .run(&["query", "g", "--file", "q.cypher"])
            .success();
    }
    assert_eq!(
        retrograph
            .query("MATCH (a:A) RETURN count(a) AS n")
            .success(),
        "n\n6\n"
    );
}

#[test]
fn an_export_that_fails_leaves_the_one_before_it() {
    let retrograph = Retrograph::with_graph();
    retrograph
        .query("UNWIND range(1, 20000) AS i CREATE (:N {text: 'a long enough text ' + i})")
        .success();
    retrograph.file("g.jsonl", "last night");
    let program = env!("CARGO_BIN_EXE_retrograph");
    let line = "trap '' XFSZ; ulimit -f 1024; exec \"$0\" export g --to g.jsonl --data data";
    let ended = std::process::Command::new("sh")
        .args(["-c", line, program])
        .current_dir(retrograph.directory())
        .output()
        .unwrap();
    assert!(!ended.status.success());
    assert_eq!(
        std::fs::read_to_string(retrograph.directory().join("g.jsonl")).unwrap(),
        "last night"
    );
    assert!(!retrograph.directory().join("g.jsonl.partial").exists());
}
