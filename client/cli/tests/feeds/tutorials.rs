//! The procedures of APOC and the commands of cypher-shell that tutorials use.

use super::rows;
use crate::support::Retrograph;

#[test]
fn json_is_read_from_the_import_folder_only() {
    let retrograph = Retrograph::with_graph();
    retrograph.file("page.json", r#"{"items": [{"id": 1}, {"id": 2}]}"#);
    let load = "CALL apoc.load.json('file:///page.json', '$.items') YIELD value RETURN sum(value.id) AS sum";
    let within =
        |text: &str| retrograph.run(&["query", "g", text, "--import-dir", ".", "--output", "csv"]);
    assert!(retrograph.query(load).failure(1).contains("--import-dir"));
    assert_eq!(within(load).success(), "sum\n3\n");
    assert!(
        within("CALL apoc.load.json('../page.json')")
            .failure(1)
            .contains("leads out")
    );
    retrograph.file(
        "all.json",
        r#"{"type":"node","id":"0","labels":["A","B"],"properties":{"n":1}}
{"type":"node","id":"1"}
{"type":"relationship","id":"0","label":"TO","properties":{"w":2},"start":{"id":"0"},"end":{"id":"1"}}"#,
    );
    within("CALL apoc.import.json('all.json')").success();
    assert_eq!(
        rows(
            &retrograph,
            "MATCH (a:A:B)-[r:TO]->(b) RETURN a.n, r.w, b.neo4jImportId"
        ),
        "1,2,1"
    );
}

#[test]
fn the_schema_becomes_what_is_asserted() {
    let retrograph = Retrograph::with_graph();
    let assert = |arguments: &str| {
        rows(
            &retrograph,
            &format!(
                "CALL apoc.schema.assert({arguments}) YIELD label, keys, unique, action RETURN label, size(keys), unique, action ORDER BY label"
            ),
        )
    };
    assert_eq!(
        assert("{A: ['x'], `B ```: [['x', 'y']]}, {C: ['x']}"),
        "A,1,false,CREATED;B `,2,false,CREATED;C,1,true,CREATED"
    );
    assert_eq!(assert("{A: ['x']}, null, false"), "A,1,false,KEPT");
    assert_eq!(
        assert("{}, {C: ['x']}"),
        "A,1,false,DROPPED;B `,2,false,DROPPED;C,1,true,KEPT"
    );
    retrograph
        .query("CREATE (:C {x: 1}), (:C {x: 1})")
        .failure(1);
}

#[test]
fn a_script_of_cypher_shell_runs_as_a_file() {
    let retrograph = Retrograph::with_graph();
    retrograph.file(
        "inner.cypher",
        "\u{FEFF}:param c: 4\r\nCREATE ({n: $c});\r\n",
    );
    let script = ":param {a: 1,\n b: '}'}\n:BEGIN\nCREATE ({n: $a});\n:COMMIT\n:source inner.cypher\n:auto UNWIND [2] AS n\nCALL (n) { CREATE ({n: n}) } IN TRANSACTIONS;\n:schema\n";
    retrograph
        .run(&[
            "query",
            "g",
            "--file",
            &retrograph.file("all.cypher", script),
        ])
        .success();
    assert_eq!(rows(&retrograph, "MATCH (n) RETURN sum(n.n)"), "7");
    assert!(
        retrograph
            .run(&[
                "query",
                "g",
                "--file",
                &retrograph.file("loop.cypher", ":source loop.cypher")
            ])
            .failure(1)
            .contains("nested")
    );
}
