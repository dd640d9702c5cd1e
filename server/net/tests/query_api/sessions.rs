//! The files, sessions and login codes of the console.

use retrograph_testing::http::Request;
use serde_json::{Value, json};

use super::{PASSWORD, assert_fails, rows, server, statement};
use crate::fixture::Fixture;

const SESSION: &str = "/console/session";

struct Session {
    cookie: String,
    token: String,
}

impl Session {
    fn of(fixture: &Fixture, login: &Value) -> Self {
        let response = fixture.send(&Request::post(SESSION, login));
        assert_eq!(response.status, 200, "{}", response.json());
        Self {
            cookie: response
                .header("set-cookie")
                .unwrap()
                .split(';')
                .next()
                .unwrap()
                .to_owned(),
            token: response.json()["csrfToken"].as_str().unwrap().to_owned(),
        }
    }

    fn with(&self, request: Request) -> Request {
        let cookies = format!("other=ö; {}", self.cookie);
        request
            .header("cookie", &cookies)
            .header("x-csrf-token", &self.token)
    }
}

fn ana() -> Value {
    json!({"user": "ana", "password": PASSWORD})
}

#[test]
fn a_request_needs_both_the_cookie_and_the_token_of_one_session() {
    let fixture = server();
    let (session, other) = (Session::of(&fixture, &ana()), Session::of(&fixture, &ana()));
    let ask = || statement("SHOW CURRENT USER YIELD user");
    assert_eq!(rows(&fixture.send(&session.with(ask()))), json!([["ana"]]));
    assert_fails(
        &fixture.send(&ask().header("cookie", &session.cookie)),
        401,
        "Unauthorized",
    );
    let mixed = fixture.send(&session.with(ask()).header("x-csrf-token", &other.token));
    assert_fails(&mixed, 401, "log in again");
    assert_eq!(mixed.header("www-authenticate"), None);
    assert_eq!(
        fixture
            .send(&session.with(Request::new("DELETE", SESSION)))
            .status,
        204
    );
    assert_fails(&fixture.send(&session.with(ask())), 401, "log in again");
    assert_eq!(
        fixture
            .send(&other.with(Request::new("GET", SESSION)))
            .json()["user"],
        "ana"
    );
}

#[test]
fn a_session_ends_with_its_credentials() {
    for (is_by_key, end) in [
        (false, "ALTER USER ana SET PASSWORD 'another long password'"),
        (false, "ALTER USER ana SET STATUS SUSPENDED"),
        (false, "DROP USER ana"),
        (true, "CALL apiKey.drop('ID')"),
    ] {
        let fixture = server();
        let key =
            &fixture.rows("CALL apiKey.create('ana', 'test') YIELD id, key RETURN id, key")[0];
        let login = if is_by_key {
            json!({"token": key[1]})
        } else {
            ana()
        };
        let session = Session::of(&fixture, &login);
        rows(&fixture.send(&session.with(statement("RETURN 1"))));
        fixture.rows(&end.replace("ID", key[0].as_str().unwrap()));
        assert_fails(
            &fixture.send(&session.with(statement("RETURN 1"))),
            401,
            "Unauthorized",
        );
    }
}

#[test]
fn a_code_needs_credentials_and_logs_in_once() {
    let fixture = server();
    let ask = || Request::new("POST", "/console/code");
    let code = json!({"code": fixture.send_as("ana", ask()).json()["code"]});
    let session = Session::of(&fixture, &code);
    assert_eq!(
        fixture
            .send(&session.with(Request::new("GET", SESSION)))
            .json()["user"],
        "ana"
    );
    assert_fails(
        &fixture.send(&Request::post(SESSION, &code)),
        401,
        "used already",
    );
    assert_fails(&fixture.send(&session.with(ask())), 401, "Unauthorized");
    assert_fails(
        &fixture.send(&Request::post(SESSION, &json!({"user": "ana"}))),
        400,
        "a login is",
    );
}

#[test]
fn files_are_compressed_revalidated_and_under_a_strict_policy() {
    let fixture = server();
    let get = |path| Request::new("GET", path);
    let root = fixture.send(&get("/?graph=g").header("accept", "text/html,*/*"));
    assert_eq!(root.header("location"), Some("/console/?graph=g"));
    let page = fixture.send(&get("/console/"));
    assert!(
        page.header("content-security-policy")
            .unwrap()
            .starts_with("default-src 'none'")
    );
    let script = fixture.send(&get("/console/vendor.js"));
    let compressed = fixture.send(&get("/console/vendor.js").header("accept-encoding", "br, gzip"));
    assert_eq!(compressed.header("content-encoding"), Some("gzip"));
    assert!(compressed.body.len() < script.body.len());
    let again = |path| {
        fixture
            .send(&get(path).header("if-none-match", script.header("etag").unwrap()))
            .status
    };
    assert_eq!(
        (again("/console/vendor.js"), again("/console/app.js")),
        (304, 200)
    );
    assert_eq!(fixture.send(&get("/console/../Cargo.toml")).status, 404);
}
