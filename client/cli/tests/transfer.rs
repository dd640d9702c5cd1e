//! Import and export from the outside: what goes in comes out, rejects have their exit code.

use crate::support::Retrograph;

const PEOPLE: &str =
    "id:ID,name,age:int,:LABEL\n1,Ana,41,Person;Analyst\n2,\"Zoë, the second\",,Person\n";

#[test]
fn a_graph_goes_out_and_comes_back() {
    let retrograph = Retrograph::empty();
    let people = retrograph.file("people.csv", PEOPLE);
    let knows = retrograph.file(
        "knows.csv",
        ":START_ID,:END_ID,since:date\n1,2,2020-02-29\n",
    );
    let report = retrograph.run(&[
        "import",
        "csv",
        "--graph",
        "g",
        "--nodes",
        &people,
        "--relationships",
        &format!("KNOWS={knows}"),
    ]);
    let report = report.success();
    assert!(
        report.contains("nodes created") && report.contains("│     2"),
        "{report}"
    );
    let rows = "MATCH (a:Analyst)-[k:KNOWS]->(b) RETURN a.name AS a, b.name AS b, k.since AS since";
    let expected = "a,b,since\nAna,\"Zoë, the second\",2020-02-29\n";
    assert_eq!(retrograph.query(rows).success(), expected);

    let lines = retrograph.run(&["export", "g"]).success();
    assert_eq!(lines.lines().count(), 3, "{lines}");
    let file = retrograph.file("export.jsonl", &lines);
    retrograph
        .run(&["import", "jsonl", "--graph", "copy", &file])
        .success();
    let copied = retrograph
        .run(&["query", "copy", rows, "--output", "csv"])
        .success();
    assert_eq!(copied, expected);

    // Before the import there was nothing.
    let before = retrograph
        .run(&["export", "g", "--as-of-version", "0"])
        .success();
    assert_eq!(before, "");
    let nowhere = retrograph
        .run(&["export", "g", "--format", "csv"])
        .failure(2);
    assert!(nowhere.contains("--to"), "{nowhere}");
}

#[test]
fn an_import_runs_once() {
    let retrograph = Retrograph::empty();
    let people = retrograph.file("people.csv", PEOPLE);
    let import = ["import", "csv", "--graph", "g", "--nodes", &people];
    retrograph.run(&import).success();
    let again = retrograph.run(&import).failure(1);
    assert!(again.contains("job `people` is complete"), "{again}");
    assert_eq!(
        retrograph.query("MATCH (n) RETURN count(n) AS n").success(),
        "n\n2\n"
    );
}

#[test]
fn rejects_stop_an_import_unless_it_may_go_on() {
    let retrograph = Retrograph::empty();
    let people = retrograph.file("people.csv", "id:ID,age:int\n1,41\n2,old\n3,1,1\n4,7\n");
    let import = [
        "import",
        "csv",
        "--graph",
        "g",
        "--nodes",
        &format!("Person={people}"),
    ];
    let error = retrograph.run(&import).failure(4);
    assert!(
        error.contains("people.csv:3") && error.contains("people.rejects.csv"),
        "{error}"
    );
    assert_eq!(
        retrograph.query("MATCH (n) RETURN count(n) AS n").success(),
        "n\n0\n"
    );

    let mut tolerant = import.to_vec();
    tolerant.extend(["--skip-rejects", "--job", "again"]);
    retrograph.run(&tolerant).success();
    assert_eq!(
        retrograph.query("MATCH (n) RETURN count(n) AS n").success(),
        "n\n2\n"
    );
    let rejects = std::fs::read_to_string(retrograph.directory().join("again.rejects.csv"));
    let rejects = rejects.expect("rejects are written beside the command");
    let lines: Vec<&str> = rejects.lines().collect();
    assert_eq!(lines.len(), 3, "{rejects}");
    assert!(lines[0].starts_with("file,line,column,reason"), "{rejects}");
    assert!(
        lines[1].contains(",3,") && lines[2].contains(",4,"),
        "{rejects}"
    );
}

#[test]
fn sources_that_are_none_are_named() {
    let retrograph = Retrograph::empty();
    let missing = retrograph
        .run(&["import", "jsonl", "--graph", "g", "nowhere.jsonl"])
        .failure(1);
    assert!(missing.contains("nowhere.jsonl"), "{missing}");
    let none = retrograph
        .run(&["import", "git", "--graph", "g", "."])
        .failure(1);
    assert!(none.contains("git"), "{none}");
    let header = retrograph.file("h.csv", "id:ID,age:number\n1,2\n");
    let wrong = retrograph
        .run(&["import", "csv", "--graph", "g", "--nodes", &header])
        .failure(1);
    assert!(
        wrong.contains("h.csv:1") && wrong.contains("number"),
        "{wrong}"
    );
}

#[test]
fn a_mended_file_goes_on_and_its_rejects_stand_in_the_file_once() {
    let retrograph = Retrograph::empty();
    let rows = |bad: &str| {
        let rows = (1..=25).map(|row| match row {
            23 => format!("23,{bad}\n"),
            row => format!("{row},{row}\n"),
        });
        format!("id:ID,n:int\n{}", rows.collect::<String>())
    };
    let file = retrograph.file("p.csv", &rows("x1"));
    let import = [
        "import", "csv", "--graph", "g", "--nodes", &file, "--batch", "10",
    ];
    let rejects = retrograph.directory().join("p.rejects.csv");
    for _ in 0..2 {
        let error = retrograph.run(&import).failure(4);
        assert!(
            error.contains("p.csv:24") && error.contains("`x1`"),
            "{error}"
        );
        let lines = std::fs::read_to_string(&rejects).expect("the reject is written");
        assert_eq!(lines.lines().count(), 2, "{lines}");
    }
    retrograph.file("p.csv", &rows("23"));
    retrograph.run(&import).success();
    assert!(!rejects.exists());
    let counted = "MATCH (n) RETURN count(n) AS n, count(DISTINCT n.id) AS ids";
    assert_eq!(retrograph.query(counted).success(), "n,ids\n25,25\n");

    let mut again = import.to_vec();
    again.extend(["--job", "two"]);
    let outcome = retrograph.run(&again);
    assert!(
        outcome.err.contains("job `p`") && outcome.err.contains("25 nodes"),
        "{outcome:?}"
    );
    let mut restart = import.to_vec();
    restart.push("--restart");
    retrograph.run(&restart).success();
    assert_eq!(retrograph.query(counted).success(), "n,ids\n50,25\n");
}

#[test]
fn an_import_that_goes_on_ends_with_the_indexes_of_its_earlier_run_built() {
    let retrograph = Retrograph::empty();
    let node = |id: u64| {
        let words = Vec::from_iter((0..40).map(|at| format!("w{}", id * at % 5_003))).join(" ");
        format!(r#"{{"type":"node","labels":["P"],"properties":{{"text":"{words}"}},"id":"{id}"}}"#)
    };
    let index =
        r#"{"type":"schema","statement":"CREATE FULLTEXT INDEX texts FOR (p:P) ON EACH [p.text]"}"#;
    let lines = (0..30_000)
        .map(node)
        .chain([index, "no JSON"].map(String::from));
    let file = retrograph.file("texts.jsonl", &Vec::from_iter(lines).join("\n"));
    let import = ["import", "jsonl", "--graph", "g", &file, "--skip-rejects"];
    retrograph.run(&import[..5]).failure(4);
    retrograph.run(&import).success();
    let state =
        retrograph.query("SHOW INDEXES YIELD name, state WHERE name = 'texts' RETURN state");
    assert_eq!(state.success(), "state\nONLINE\n");
}

#[test]
fn an_export_holds_the_schema_or_says_what_it_leaves_out() {
    let retrograph = Retrograph::with_graph();
    for statement in [
        "CREATE (:P {id: 1})",
        "CREATE CONSTRAINT one FOR (p:P) REQUIRE p.id IS UNIQUE",
        "CREATE INDEX names FOR (p:P) ON (p.name)",
    ] {
        retrograph.query(statement).success();
    }
    let lines = retrograph.run(&["export", "g"]).success();
    let file = retrograph.file("g.jsonl", &lines);
    retrograph
        .run(&["import", "jsonl", "--graph", "copy", &file])
        .success();
    let shown = "SHOW INDEXES YIELD name, state WHERE name <> 'label_lookup' AND name <> 'type_lookup' \
                 RETURN name, state ORDER BY name";
    let copied = retrograph.run(&["query", "copy", shown, "--output", "csv"]);
    assert_eq!(copied.success(), "name,state\nnames,ONLINE\none,ONLINE\n");

    let folder = retrograph.directory().join("csv");
    let folder = folder.to_str().expect("temporary paths are UTF-8");
    let csv = retrograph.run(&["export", "g", "--format", "csv", "--to", folder]);
    assert!(csv.err.contains("2 of them are left out"), "{csv:?}");
    csv.success();
}

#[test]
fn rows_say_when_they_hold_and_who_says_so() {
    let retrograph = Retrograph::empty();
    let people = retrograph.file(
        "people.csv",
        "id:ID,name,:VALID_FROM,:VALID_TO,:SOURCE,:LABEL\n\
         1,Ana,2020-01-01,,register,Person\n\
         2,Bob,2021-06-01T12:00:00Z,2024-01-01,,Person\n\
         3,Cy,,,,Person\n\
         4,Di,2024-01-01,2023-01-01,,Person\n\
         5,Ed,,2023-01-01,,Person\n",
    );
    let import = [
        "import",
        "csv",
        "--graph",
        "g",
        "--nodes",
        &people,
        "--skip-rejects",
    ];
    let report = retrograph.run(&import);
    assert!(report.err.contains("2 rejects"), "{report:#?}");
    let holding = |instant: &str| {
        let query = format!(
            "FOR VALID_TIME AS OF '{instant}' MATCH (p:Person) RETURN p.name AS name ORDER BY name"
        );
        retrograph.query(&query).success()
    };
    assert_eq!(holding("2020-06-01T00:00:00Z"), "name\nAna\n");
    assert_eq!(holding("2022-01-01T00:00:00Z"), "name\nAna\nBob\n");
    let now = "MATCH (p:Person) RETURN p.name AS name ORDER BY name";
    assert_eq!(retrograph.query(now).success(), "name\nAna\nCy\n");
    let source = "MATCH (p:Person {name: 'Ana'}) CALL graph.history(p) YIELD source RETURN source";
    assert_eq!(retrograph.query(source).success(), "source\nregister\n");

    // The same as objects; a relationship holds while its ends do.
    let lines = retrograph.file(
        "more.jsonl",
        concat!(
            r#"{"type":"node","id":"a","labels":["City"],"valid_from":"2020-01-01","source":"atlas"}"#,
            "\n",
            r#"{"type":"node","id":"b","labels":["City"],"valid_from":"2022-01-01"}"#,
            "\n",
            r#"{"type":"relationship","label":"ROAD","start":{"id":"a"},"end":{"id":"b"},"valid_from":"2021-01-01"}"#,
            "\n",
            r#"{"type":"relationship","label":"ROAD","start":{"id":"a"},"end":{"id":"b"},"valid_from":"2023-01-01"}"#,
            "\n",
        ),
    );
    let import = ["import", "jsonl", "--graph", "g", &lines, "--skip-rejects"];
    assert!(retrograph.run(&import).err.contains("1 reject"));
    let roads = "MATCH ()-[r:ROAD]->() RETURN valid_from(r) = datetime('2023-01-01') AS right";
    assert_eq!(retrograph.query(roads).success(), "right\ntrue\n");
    let export = retrograph.run(&["export", "g"]);
    assert!(export.err.contains("--times"), "{export:#?}");

    // An export of all times gives the same answers about each.
    let change = "MATCH (p:Person {name: 'Ana'}) SET p.name = 'Di' VALID FROM date('2021-05-01') TO date('2021-08-01') \
                  WITH p MATCH (c:City) WHERE valid_from(c) = datetime('2022-01-01') \
                  SET c.size = 7 VALID FROM date('2022-06-01') TO date('2022-07-01')";
    retrograph.query(change).success();
    retrograph
        .query("MATCH (p:Person {name: 'Ana'}) DELETE p VALID FROM date('2024-01-01') TO date('2025-01-01')")
        .success();
    let times = retrograph.run(&["export", "g", "--times"]).success();
    let times = retrograph.file("times.jsonl", &times);
    retrograph
        .run(&["import", "jsonl", "--graph", "copy", &times])
        .success();
    for instant in [
        "2020-01-15",
        "2021-06-15",
        "2022-06-15",
        "2024-06-15",
        "2025-06-15",
    ] {
        let query = format!(
            "FOR VALID_TIME AS OF date('{instant}') MATCH (n) OPTIONAL MATCH (n)-[r]->(m) \
             RETURN labels(n) AS l, properties(n) AS p, type(r) AS t, properties(m) AS m ORDER BY toString(p.name), l, t"
        );
        let asked = ["g", "copy"].map(|graph| retrograph.run(&["query", graph, &query]).success());
        assert_eq!(asked[0], asked[1], "{instant}");
    }
}

#[test]
fn an_export_of_thousands_of_values_of_one_element_is_imported() {
    let retrograph = Retrograph::empty();
    let series = "CREATE (p:Price) VALID FROM date('2000-01-01') WITH p UNWIND range(1, 4000) AS day \
                  SET p.cents = day, p.currency = 'Swiss francs' VALID FROM date('2000-01-01') + duration({days: day})";
    retrograph.run(&["graph", "create", "g"]).success();
    retrograph.query(series).success();
    let times = retrograph.run(&["export", "g", "--times"]).success();
    let file = retrograph.file("times.jsonl", &times);
    retrograph
        .run(&["import", "jsonl", "--graph", "copy", &file])
        .success();
    assert_eq!(times.lines().count(), 4_001);
    assert_eq!(
        retrograph.run(&["export", "copy", "--times"]).success(),
        times
    );
}

#[test]
fn a_period_that_ends_before_the_horizon_is_refused_by_every_way_of_writing() {
    let retrograph = Retrograph::with_graph();
    retrograph.query("CREATE (:Contract {id: 'old'})").success();
    retrograph.forget_history();
    for write in [
        "CREATE (:Contract)",
        "MERGE (:Contract {id: 'new'})",
        "MATCH (c:Contract) SET c.fee = 1",
        "MATCH (c:Contract) DELETE c",
    ] {
        let text = format!("{write} VALID FROM date('2000-01-01') TO date('2005-01-01')");
        let refusal = retrograph.query(&text).failure(1);
        assert!(refusal.contains("could never be read"), "{refusal}");
    }
    let rows = "id:ID,:VALID_FROM,:VALID_TO\nended,2000-01-01,2005-01-01\nopen,2000-01-01,\n";
    retrograph.file("contracts.csv", rows);
    let import = [
        "import",
        "csv",
        "--graph",
        "g",
        "--nodes",
        "Contract=contracts.csv",
    ];
    let refusal = retrograph.run(&import).failure(4);
    assert!(refusal.contains("could never be read"), "{refusal}");
    retrograph.run(&[&import[..], &["--skip-rejects"]].concat());
    let ids = retrograph.query("MATCH (c:Contract) RETURN c.id AS id ORDER BY id");
    assert_eq!(ids.success(), "id\nold\nopen\n");
}
