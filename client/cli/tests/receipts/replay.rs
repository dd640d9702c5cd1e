//! An untouched store replays clean, and a table in hand is checked against its receipt.

use std::fs;

use crate::receipts::{KEY, run, verify};
use crate::support::Retrograph;

#[test]
fn honest_receipts_replay_as_identical() {
    let retrograph = Retrograph::with_graph();
    retrograph
        .query("CREATE (:C {v: 1}) VALID FROM '2000-01-01'")
        .success();
    let read = "MATCH (n:C) RETURN n.v AS v";
    let texts = [
        format!("FOR VALID_TIME AS OF '2010-01-01' {read}"),
        format!("FOR VALID_TIME AS OF '2200-01-01' {read}"),
        format!("AS OF datetime() {read}"),
        format!("FOR SYSTEM_TIME ALL {read}"),
        format!("AS OF VERSION 1 CALL {{ FOR VALID_TIME AS OF '2010-01-01' {read} }} RETURN v"),
        "RETURN datetime(), timestamp(), time()".to_owned(),
        "RETURN datetime.transaction(), datetime.statement(), datetime.truncate('microsecond')"
            .to_owned(),
        "WITH {timezone: 'UTC'} AS m RETURN datetime(m)".to_owned(),
        "USE g RETURN graph.names()".to_owned(),
    ];
    for (number, text) in texts.iter().enumerate() {
        retrograph
            .run(&["query", "g", text, "--receipt", &format!("{number}.cose")])
            .success();
    }
    retrograph
        .query("MATCH (n:C) SET n.v = 2 VALID FROM '2005-01-01'")
        .success();
    run(&retrograph, "graph fork g copy").success();
    retrograph.query("MATCH (n:C) SET n.v = 3").success();
    for (number, text) in texts.iter().enumerate() {
        let replayed = run(&retrograph, &format!("replay {number}.cose"));
        assert!(
            replayed.err.starts_with("identical"),
            "{text}: {replayed:?}"
        );
        run(
            &retrograph,
            &format!("disclose {number}.cose --row 1 --to row"),
        )
        .success();
    }
    let changes = run(&retrograph, "replay 0.cose --against now --output csv");
    assert_eq!(changes.success(), "change,v\nremoved,1\nadded,2\n");
    assert!(!verify(&retrograph, "0.cose").success().contains("valid at"));
    run(&retrograph, "replay --all g").success();
    let whole = verify(&retrograph, "--store --head 8.cose --replay");
    assert!(whole.err.contains("9 identical"), "{whole:?}");
}

#[test]
fn a_table_is_the_answer_only_if_nothing_in_it_was_changed() {
    let retrograph = Retrograph::with_graph();
    let create = "CREATE (:A {v: vector([0.5, 0.1], 2, FLOAT32)})<-[:R {w: 1.0}]-(:B {n: 'x'})";
    retrograph.query(create).success();
    let answer = |text: &str| {
        let arguments = [
            "query",
            "g",
            text,
            "--output",
            "json",
            "--receipt",
            "r.cose",
        ];
        retrograph.run(&arguments).success()
    };
    let check = |table: &str| {
        retrograph.file("table", table);
        verify(&retrograph, "r.cose --rows table")
    };
    let all = answer(
        "MATCH p = (a:A)<-[r]-() RETURN a, r, p, [1, 1.0, 0.0/0.0, null] AS numbers, duration('-PT1.5S') AS span, \
         datetime('2026-01-10T12:00[Europe/Oslo]') AS at, point({x: 1, y: 2}) AS place, {`$a`: {b: a}} AS map",
    );
    assert!(check(&all).success().contains("is the answer"));
    for (right, wrong) in [
        ("[1,1.0,", "[1,1,"),
        ("\"x\"", "\"y\""),
        ("\"span\"", "\"other\""),
        ("\"type\":", "\"note\":1,\"type\":"),
    ] {
        assert!(all.contains(right), "{all}");
        assert!(
            check(&all.replacen(right, wrong, 1))
                .failure(1)
                .contains("is not the answer")
        );
    }
    answer("UNWIND [] AS i RETURN i");
    check("").success();

    let [one, two] = ["{\"i\":1}\n", "{\"i\":2}\n"];
    answer("UNWIND [1, 2, 2] AS i RETURN i");
    check(&[two, one, two].concat()).success();
    check("\u{feff}[{\"i\": 1}, {\"i\": 2},\r\n{\"i\": 2}]").success();
    check(&[one, one, two].concat()).failure(1);
    check(&[one, two].concat()).failure(1);
    answer("UNWIND [2, 1] AS i RETURN i ORDER BY i");
    check(&[one, two].concat()).success();
    check(&[two, one].concat()).failure(1);
    assert!(check("i\n1\n2\n").failure(2).contains("--output json"));
    fs::remove_file(retrograph.directory().join("r.open")).expect("it is there");
    assert!(check(one).failure(2).contains("--open"));
}

#[test]
fn a_time_that_an_import_asserts_is_not_shown_as_a_fact() {
    let retrograph = Retrograph::empty();
    retrograph.file(
        "h.jsonl",
        r#"{"type":"node","id":"1","time":"2019-01-01T00:00:00Z","properties":{"x":1}}"#,
    );
    run(&retrograph, "import jsonl h.jsonl --graph g --history").success();
    for is_asserted in [true, false] {
        retrograph
            .run(&["query", "g", "RETURN 1", "--receipt", "r.cose"])
            .success();
        let facts = retrograph
            .run(&[&["verify", "r.cose"], &KEY[..]].concat())
            .success();
        assert_eq!(facts.contains("said to be of"), is_asserted, "{facts}");
        retrograph.query("CREATE ()").success();
    }
}
