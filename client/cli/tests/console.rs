//! `retrograph console`.

use std::io::{BufRead, BufReader};
use std::process::Child;

use retrograph_testing::http::Request;
use serde_json::json;

use crate::support::{Retrograph, interrupt};

/// A process that is killed if the test fails.
struct Started(Child);

impl Drop for Started {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn host(url: &str) -> &str {
    url.split('/').nth(2).unwrap()
}

/// Who is logged in by the code in an address, if anybody.
fn redeem(url: &str) -> Option<String> {
    let (_, code) = url.trim().split_once("#code=")?;
    let response = Request::post("/console/session", &json!({"code": code})).send(host(url));
    response.unwrap().json()["user"].as_str().map(str::to_owned)
}

#[test]
fn it_serves_a_directory_and_finds_the_server_of_one() {
    let retrograph = Retrograph::with_graph();
    let mut command = retrograph.command(&["console", "g", "--no-browser", "--port", "0"]);
    let mut serving = Started(
        command
            .env("RETROGRAPH_BOLT_LISTEN", "127.0.0.1:0")
            .spawn()
            .unwrap(),
    );
    let mut url = String::new();
    BufReader::new(serving.0.stdout.take().unwrap())
        .read_line(&mut url)
        .unwrap();
    assert!(
        url.starts_with("http://127.0.0.1:") && url.contains("/console/?graph=g#code="),
        "{url}"
    );
    assert_eq!(
        (redeem(&url).as_deref(), redeem(&url)),
        (Some("admin"), None)
    );

    let second = retrograph
        .run(&["console", "g&x", "--no-browser"])
        .success();
    assert!(
        host(&second) == host(&url) && second.contains("?graph=g%26x#"),
        "{second}"
    );
    assert_eq!(redeem(&second).as_deref(), Some("admin"));

    let server = format!("http://{}", host(&url));
    let named = retrograph
        .run(&["console", "--no-browser", "--url", &server])
        .success();
    assert_eq!(
        named,
        format!("{server}/console/\n"),
        "the administrator's password is not sent to a named server"
    );
    let wrong = retrograph.file("credential", "admin:wrong");
    let refused = retrograph.run(&["console", "--no-browser", "--credential", &wrong]);
    assert!(
        refused.err.contains("log in on the page") && !refused.out.contains("#code"),
        "{}",
        refused.err
    );

    interrupt(&serving.0);
    assert!(serving.0.wait().unwrap().success());
    retrograph.query("RETURN 1").success();
}

#[test]
fn it_says_what_is_missing() {
    let empty = Retrograph::empty();
    let said = empty.run(&["console", "--no-browser"]);
    assert!(
        said.code != 0 && said.err.contains("retrograph demo"),
        "{}",
        said.err
    );
    assert!(!empty.directory().join("data").exists());

    let retrograph = Retrograph::with_graph();
    let mut misspelt = retrograph.command(&["console", "h", "--no-browser", "--port", "0"]);
    let said = misspelt
        .env("RETROGRAPH_BOLT_LISTEN", "127.0.0.1:0")
        .output()
        .unwrap();
    assert!(
        !said.status.success() && String::from_utf8_lossy(&said.stderr).contains("does not exist"),
        "{said:?}"
    );

    let mut server = Started(
        retrograph
            .command(&["serve", "--listen", "127.0.0.1:0"])
            .spawn()
            .unwrap(),
    );
    let mut lines = BufReader::new(server.0.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().starts_with("listening on bolt")));
    let said = retrograph.run(&["console", "--no-browser"]);
    assert!(
        said.code != 0 && said.err.contains("--http-console"),
        "{}",
        said.err
    );
}
