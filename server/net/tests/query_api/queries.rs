//! Statements that are their own transaction.

use std::io::Read;

use retrograph_testing::http::{Request, Response};
use serde_json::{Value, json};

use super::{PASSWORD, QUERY, assert_fails, rows, server, server_with, statement};
use crate::fixture::bolt;

fn events(response: &Response) -> Vec<Value> {
    let lines = str::from_utf8(&response.body).unwrap().lines();
    lines
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

#[test]
fn a_path_keeps_the_direction_of_its_relationships_in_every_format() {
    let fixture = server();
    fixture.rows("CREATE (:A {born: date('2020-02-29')})<-[:R]-(:B)");
    let text = "MATCH p = (:A)--() RETURN p, 9007199254740993";
    let ask = |accept| fixture.send_as("ana", statement(text).header("accept", accept));
    let plain = rows(&ask("application/json"));
    let path = &plain[0][0];
    assert_eq!(path[0]["properties"], json!({"born": "2020-02-29"}));
    assert_eq!(path[1]["startNodeElementId"], path[2]["elementId"]);
    assert_eq!(path[1]["endNodeElementId"], path[0]["elementId"]);
    let typed = rows(&ask("application/vnd.neo4j.query"));
    assert_eq!(
        typed[0][1],
        json!({"$type": "Integer", "_value": "9007199254740993"})
    );
    assert_eq!(
        typed[0][0]["_value"][1]["_value"]["_end_node_element_id"],
        path[0]["elementId"]
    );
    for (accept, row) in [
        ("application/jsonl", &plain[0]),
        ("application/vnd.neo4j.query.v1.0+jsonl", &typed[0]),
    ] {
        let response = ask(accept);
        assert_eq!(response.header("content-type"), Some(accept));
        let events = events(&response);
        let names: Vec<_> = events.iter().map(|event| &event["$event"]).collect();
        assert_eq!(names, ["Header", "Record", "Summary"]);
        assert_eq!(&events[1]["_body"], row);
    }
}

#[test]
fn the_past_valid_time_and_receipts_are_asked_for_in_metadata() {
    let fixture = server();
    fixture.rows("CREATE (:A)");
    fixture.rows("CREATE (:A) VALID FROM date('2020-01-01')");
    let count = |path, metadata| {
        let body = json!({"statement": "MATCH (a:A) RETURN count(a)", "txMetadata": metadata});
        fixture.send_as("ana", Request::post(path, &body))
    };
    let past = count(QUERY, json!({"as_of": 1, "receipt": true}));
    assert_eq!(
        (rows(&past), &past.json()["version"]),
        (json!([[1]]), &json!(1))
    );
    assert!(past.json()["receipt"].is_string() && past.json()["opening"].is_string());
    assert_fails(
        &count("/db/g%402000-01-01T00%3A00Z/query/v2", json!({})),
        400,
        "2000-01-01",
    );
    let earlier = count(QUERY, json!({"valid_at": "2021-01-01T00:00:00Z"}));
    assert_eq!(
        (rows(&earlier), &earlier.json()["validAt"]),
        (json!([[1]]), &json!("2021-01-01T00:00Z"))
    );
    assert_eq!(rows(&count(QUERY, json!({}))), json!([[2]]));
}

#[test]
fn a_mistake_has_its_position_in_characters() {
    let response = server().send_as("ana", statement("WITH '😀' AS a\nRETURN missing"));
    assert_fails(&response, 400, "SyntaxError");
    let position = json!({"line": 2, "column": 8, "offset": 21, "length": 7});
    assert_eq!(response.json()["errors"][0]["position"], position);
}

#[test]
fn a_failure_after_rows_is_never_a_success() {
    let fixture = server();
    let failing =
        |rows: usize| statement(&format!("UNWIND range({rows}, 0, -1) AS x RETURN 1 / x"));
    assert_fails(&fixture.send_as("ana", failing(3)), 400, "ArithmeticError");
    let long = fixture.send_as("ana", failing(100_000));
    assert_fails(&long, 202, "ArithmeticError");
    assert_eq!(
        long.json()["data"]["values"].as_array().unwrap().len(),
        100_000
    );
    let streamed =
        events(&fixture.send_as("ana", failing(3).header("accept", "application/jsonl")));
    assert_eq!(
        (streamed.len(), &streamed[4]["$event"]),
        (5, &json!("Error"))
    );
}

#[test]
fn closing_the_request_ends_the_query_and_rolls_it_back() {
    let fixture = server();
    let endless = "UNWIND range(1, 1000000) AS x UNWIND range(1, 1000000) AS y";
    for (text, reads) in [
        (
            format!("CREATE (:A) WITH 1 AS one {endless} RETURN sum(x % 7 * y % 3)"),
            false,
        ),
        (format!("{endless} RETURN x, y"), true),
    ] {
        let request = statement(&text).basic("ana", PASSWORD);
        let mut socket = request.start(fixture.http[0]).unwrap();
        if reads {
            socket.read_exact(&mut [0; 100_000]).unwrap();
        }
        fixture.await_transactions(1);
        drop(socket);
        fixture.await_transactions(0);
    }
    assert_eq!(fixture.rows("MATCH (a:A) RETURN count(a)"), json!([[0]]));
}

#[test]
fn wrong_requests_are_refused_with_their_cause() {
    let fixture = server_with(|options| bolt(options).limits.authenticated.bytes_max = 1_000);
    let with = |body| Request::post(QUERY, &body);
    let slow =
        "UNWIND range(1, 1000000) AS x UNWIND range(1, 1000000) AS y RETURN sum(x % 7 * y % 3)";
    for (request, status, cause) in [
        (with(json!({})), 400, "`statement` is missing"),
        (
            with(json!({"statement": "CREATE ()", "accessMode": "Read"})),
            400,
            "AccessMode",
        ),
        (
            with(json!({"statement": "RETURN 1", "bookmarks": ["x"]})),
            400,
            "InvalidBookmark",
        ),
        (
            with(json!({"statement": slow, "maxExecutionTime": 0.01})),
            400,
            "TimedOut",
        ),
        (
            with(json!({"statement": "RETURN 1", "impersonatedUser": "root"})),
            400,
            "Forbidden",
        ),
        (statement(&"x".repeat(1_000)), 413, "more than 1000 bytes"),
        (
            statement("RETURN 1").header("content-type", "text/plain"),
            415,
            "Content-Type",
        ),
        (
            statement("RETURN 1").header("content-encoding", "gzip"),
            415,
            "compressed",
        ),
        (
            statement("RETURN 1").header("accept", "text/csv"),
            406,
            "Accept",
        ),
        (Request::new("GET", QUERY), 405, "only POST"),
        (
            Request::post("/db/none/query/v2", &json!({"statement": "RETURN 1"})),
            404,
            "DatabaseNotFound",
        ),
        (
            Request::post("/db/g/tx/commit", &json!({})),
            404,
            "/db/GRAPH/query/v2",
        ),
    ] {
        assert_fails(&fixture.send_as("ana", request), status, cause);
    }
}
