//! Who can reach the Query API, and what they see.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use retrograph_net::{ListenError, Server};
use retrograph_testing::http::{Request, Response};
use serde_json::json;

use super::{PASSWORD, assert_fails, rows, server, server_with, statement, switch_on};
use crate::fixture::{Fixture, ask_users, open, options};
use crate::tls;

#[test]
fn nothing_new_is_served_unless_the_console_is_switched_on() {
    let fixture =
        Fixture::with(|options| options.http.listen = Some("127.0.0.1:0".parse().unwrap()));
    assert_eq!(fixture.send(&statement("RETURN 1")).status, 405);
    for path in ["/", "/console/", "/console/session"] {
        assert_eq!(
            fixture.send(&Request::new("GET", path)).status,
            404,
            "{path}"
        );
    }
}

#[test]
fn the_metrics_port_takes_no_queries() {
    let fixture =
        server_with(|options| options.http.metrics = Some("127.0.0.1:0".parse().unwrap()));
    let request = statement("RETURN 1").basic("ana", PASSWORD);
    assert_eq!(request.send(fixture.http[1]).unwrap().status, 405);
}

#[test]
fn passwords_and_api_keys_log_in_and_policies_apply() {
    let fixture = server();
    let anonymous = fixture.send(&statement("RETURN 1"));
    assert_fails(&anonymous, 401, "Unauthorized");
    assert!(anonymous.header("www-authenticate").is_some());
    assert_fails(
        &fixture.send(&statement("RETURN 1").basic("ana", "wrong")),
        401,
        "Unauthorized",
    );
    for text in [
        "CREATE (:Person), (:Informant)",
        "CREATE ROLE analyst",
        "GRANT ROLE analyst TO ana",
        "DENY TRAVERSE ON GRAPH g NODES Informant TO analyst",
    ] {
        fixture.rows(text);
    }
    let key = fixture.rows("CALL apiKey.create('ana', 'test') YIELD key RETURN key");
    let key = key[0][0].as_str().unwrap();
    let count = || statement("MATCH (n) RETURN count(n)");
    for request in [
        count().basic("ana", PASSWORD),
        count().header("authorization", &format!("Bearer {key}")),
        count().header("authorization", &format!("Bearer {}", STANDARD.encode(key))),
    ] {
        assert_eq!(rows(&fixture.send(&request)), json!([[1]]));
    }
    assert_eq!(rows(&fixture.send_as("root", count())), json!([[2]]));
}

#[test]
fn other_sites_cannot_use_a_browser_against_a_server_without_logins() {
    let fixture = Fixture::with(switch_on);
    let write = || statement("CREATE ()");
    for (request, cause) in [
        (
            write().header("origin", "http://localhost:1"),
            "other sites",
        ),
        (write().header("origin", "null"), "other sites"),
        (write().header("sec-fetch-site", "same-site"), "other sites"),
        (
            write()
                .header("host", "rebound.example")
                .header("sec-fetch-site", "same-origin"),
            "localhost",
        ),
    ] {
        assert_fails(&fixture.send(&request), 403, cause);
    }
    let count = statement("MATCH (n) RETURN count(n)").header("origin", "http://localhost");
    assert_eq!(rows(&fixture.send(&count)), json!([[0]]));
}

#[test]
fn other_machines_reach_the_api_under_the_same_rule_as_bolt() {
    let fixture = Fixture::new();
    let mut options = options("127.0.0.1:0", open());
    switch_on(&mut options);
    options.http.listen = Some("0.0.0.0:0".parse().unwrap());
    let listen = |options| Server::listen(Arc::clone(&fixture.database), options).map(drop);
    assert!(matches!(
        listen(options.clone()),
        Err(ListenError::Exposed(_))
    ));
    ask_users(&fixture.database, &mut options, PASSWORD, &[]);
    assert!(matches!(listen(options), Err(ListenError::Plaintext(_))));
}

#[test]
fn with_a_certificate_queries_need_tls_and_probes_do_not() {
    let folder = tempfile::tempdir().unwrap();
    let files = tls::files(folder.path());
    let trusted = tls::certify(&files);
    let fixture = server_with(|options| options.tls = Some(files));
    let encrypted = |request: Request| {
        let mut stream = tls::connect_to(fixture.http[0], &trusted).unwrap();
        request.write(&mut stream).unwrap();
        Response::read(stream).unwrap()
    };
    assert_eq!(
        fixture.send(&Request::new("GET", "/health/live")).status,
        200
    );
    assert_fails(&fixture.send_as("ana", statement("RETURN 1")), 403, "TLS");
    let page = fixture.send(&Request::new("GET", "/console/"));
    assert_eq!(page.header("location"), Some("https://localhost/console/"));
    assert_eq!(
        rows(&encrypted(statement("RETURN 1").basic("ana", PASSWORD))),
        json!([[1]])
    );
    let discovery = encrypted(Request::new("GET", "/")).json();
    assert_eq!(
        discovery["query"],
        "https://localhost/db/{databaseName}/query/v2"
    );
    let login = encrypted(Request::post(
        "/console/session",
        &json!({"user": "ana", "password": PASSWORD}),
    ));
    assert!(
        login
            .header("set-cookie")
            .unwrap()
            .ends_with("; HttpOnly; SameSite=Strict; Secure")
    );
}

#[test]
fn a_server_that_has_no_connections_left_still_answers_probes() {
    let fixture = Fixture::with(|options| {
        switch_on(options);
        options.connections_max = 1;
    });
    let _only = fixture.client();
    assert_fails(
        &fixture.send(&statement("RETURN 1")),
        503,
        "server.connections_max",
    );
    assert_eq!(
        fixture.send(&Request::new("GET", "/health/live")).status,
        200
    );
}
