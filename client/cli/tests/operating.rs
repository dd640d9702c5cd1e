//! A server as whoever runs it and whoever is new to it has to do with it.

use std::io::{BufRead, BufReader, Read};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};

use crate::support::{Outcome, Retrograph};

/// A server on the data directory of `retrograph`; killed when dropped.
struct Serving {
    child: Child,
    /// What it said until it listened.
    said: String,
}

impl Serving {
    fn start(retrograph: &Retrograph, more: &[&str]) -> Self {
        let mut arguments = vec!["serve", "--listen", "127.0.0.1:0"];
        arguments.extend(more);
        Self::of(&mut retrograph.command(&arguments))
    }

    fn of(command: &mut Command) -> Self {
        let mut child = command.spawn().expect("the server starts");
        let mut stderr = BufReader::new(child.stderr.take().expect("it is piped"));
        let mut said = String::new();
        while !said.contains("listening on bolt") || !said.contains("serving") {
            let read = stderr.read_line(&mut said).expect("it is text");
            assert!(read > 0, "the server ended: {said}");
        }
        std::thread::spawn(move || stderr.read_to_end(&mut Vec::new()));
        Self { child, said }
    }

    /// Where it listens for drivers.
    fn bolt(&self) -> &str {
        let (_, rest) = self
            .said
            .split_once("listening on bolt://")
            .expect("it does");
        rest.split_whitespace().next().expect("an address")
    }

    fn signal(&self, name: &str) {
        let sent = Command::new("sh")
            .args(["-c", &format!("kill -{name} {}", self.child.id())])
            .status();
        assert!(sent.expect("sh is there").success());
    }
}

impl Drop for Serving {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

const ONE: [&str; 5] = ["query", "g", "RETURN 1 AS n", "--output", "csv"];

#[test]
fn commands_on_a_data_directory_that_is_served_ask_its_server() {
    let retrograph = Retrograph::with_graph();
    let serving = Serving::start(&retrograph, &[]);
    assert_eq!(retrograph.run(&ONE).success(), "n\n1\n");
    let out = retrograph.feed(
        &["shell", "--output", "csv"],
        "CREATE (:A);\nMATCH (a:A) RETURN count(a) AS n;\n",
    );
    assert_eq!(out.success(), "n\n1\n");
    assert!(retrograph.run(&["info"]).success().contains('g'));
    assert_eq!(
        retrograph.run(&["export", "g"]).success().lines().count(),
        1
    );
    retrograph.run(&["graph", "create", "other"]).success();

    let file = retrograph.file("x.jsonl", "{\"type\":\"node\",\"id\":\"1\"}\n");
    retrograph
        .run(&["import", "jsonl", "--graph", "g", &file])
        .success();
    let nodes = retrograph.query("MATCH (n) RETURN count(n) AS n");
    assert_eq!(nodes.success(), "n\n2\n");
    // A server that was killed leaves its address behind, and nobody asks there.
    drop(serving);
    assert_eq!(retrograph.run(&ONE).success(), "n\n1\n");
}

#[test]
fn a_server_that_is_told_no_graph_makes_the_one_that_tools_ask_for() {
    let retrograph = Retrograph::empty();
    let _serving = Serving::start(&retrograph, &[]);
    let query = ["query", "RETURN 1 AS n", "--output", "csv"];
    assert_eq!(retrograph.run(&query).success(), "n\n1\n");
    let listed = retrograph.run(&["graph", "list"]).success();
    assert!(listed.contains("neo4j"), "{listed}");
}

#[test]
fn who_names_the_port_of_drivers_is_told_which_one_is_meant() {
    let retrograph = Retrograph::with_graph();
    let serving = Serving::start(&retrograph, &[]);
    for scheme in ["http", "bolt"] {
        let url = format!("{scheme}://{}", serving.bolt());
        let error = retrograph
            .run(&[&ONE[..], &["--server", &url]].concat())
            .failure(3);
        assert!(
            error.contains("--grpc-listen") && !error.contains("tonic"),
            "{error}"
        );
    }
}

#[cfg(unix)]
#[test]
fn a_server_that_is_to_outlive_its_terminal_does_and_others_end_with_it() {
    for is_ignored in [true, false] {
        let retrograph = Retrograph::with_graph();
        let plain = retrograph.command(&["serve", "--listen", "127.0.0.1:0"]);
        // As `nohup` does it, or not, even if the tests run under it.
        let hangup = if is_ignored { "ignore" } else { "default" };
        let mut server = Command::new("env");
        server.arg(format!("--{hangup}-signal=HUP"));
        server.arg(plain.get_program()).args(plain.get_args());
        server.stdin(Stdio::null()).stderr(Stdio::piped());
        let mut serving = Serving::of(&mut server);
        serving.signal("HUP");
        if is_ignored {
            assert_eq!(retrograph.run(&ONE).success(), "n\n1\n");
            serving.signal("TERM");
        }
        assert!(serving.child.wait().expect("it ends").success());
    }
}

#[test]
fn nothing_is_made_for_a_server_that_cannot_listen() {
    let taken = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = taken.local_addr().expect("it has one").to_string();
    for flag in ["--listen", "--grpc-listen", "--http-listen"] {
        let retrograph = Retrograph::empty();
        let mut arguments = vec!["serve", flag, &address];
        if flag != "--listen" {
            arguments.extend(["--listen", "127.0.0.1:0"]);
        }
        let error = retrograph.run(&arguments).failure(1);
        assert!(error.contains("another program"), "{error}");
        assert!(!retrograph.directory().join("data").exists(), "{flag}");
    }
}

/// The credentials that a file holds, as variables of the environment.
fn variables(credential: &str) -> [(&'static str, String); 2] {
    let (user, password) = credential.trim().split_once(':').expect("it is one");
    [
        ("RETROGRAPH_USER", user.to_owned()),
        ("RETROGRAPH_PASSWORD", password.to_owned()),
    ]
}

#[test]
fn a_new_user_changes_the_first_password_by_the_command() {
    let retrograph = Retrograph::with_graph();
    let _serving = Serving::start(&retrograph, &[]);
    let script = "CREATE USER ana SET PASSWORD 'correct horse'; GRANT ROLE reader TO ana";
    retrograph.query(script).success();
    let run_as = |password: &str, text: &str| {
        let mut command = retrograph.command(&["query", "g", text, "--output", "csv"]);
        command.envs(variables(&format!("ana:{password}")));
        Outcome::of(command.output().expect("the command starts"))
    };
    let refused = run_as("correct horse", "RETURN 1 AS n").failure(1);
    assert!(refused.contains("ALTER CURRENT USER"), "{refused}");
    let change = "ALTER CURRENT USER SET PASSWORD FROM 'correct horse' TO 'battery staple'";
    run_as("correct horse", change).success();
    assert_eq!(
        run_as("battery staple", "RETURN 1 AS n").success(),
        "n\n1\n"
    );
}

#[test]
fn the_owner_of_the_data_sets_a_lost_password_anew() {
    let retrograph = Retrograph::with_graph();
    let credential = retrograph.directory().join("data/admin.credential");
    let mut serving = Serving::start(&retrograph, &[]);
    let before = std::fs::read_to_string(&credential).expect("it is there");
    std::fs::remove_file(&credential).expect("removed");
    let reset = ["user", "reset-password"];
    let refused = retrograph.run(&reset).failure(3);
    assert!(refused.contains("in use"), "{refused}");
    serving.signal("TERM");
    serving.child.wait().expect("it ends");
    retrograph.run(&reset).success();
    let after = std::fs::read_to_string(&credential).expect("it is there again");
    assert_ne!(before, after);

    let serving = Serving::start(&retrograph, &[]);
    assert_eq!(retrograph.run(&ONE).success(), "n\n1\n");
    let mut old = retrograph.command(&ONE);
    old.envs(variables(&before));
    Outcome::of(old.output().expect("it starts")).failure(3);
    drop(serving);
    // A password of one's own, and a user that there is not.
    let outcome = retrograph.feed(
        &["user", "reset-password", "--password-file", "-"],
        "correct horse\n",
    );
    outcome.success();
    assert!(!credential.exists(), "it would not be right any more");
    let nobody = retrograph
        .run(&["user", "reset-password", "eve"])
        .failure(1);
    assert!(nobody.contains("no user `eve`"), "{nobody}");
}

/// What a collector is that speaks TLS but is none, the exporter finds out only if it trusts its certificate.
#[test]
fn an_encrypted_collector_of_traces_is_trusted_by_the_authorities_of_the_system() {
    let collector = Retrograph::with_graph();
    let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
    let certificate = collector.file("server.pem", &made.cert.pem());
    let key = collector.file("server.key", &made.signing_key.serialize_pem());
    let serving = Serving::start(
        &collector,
        &[
            "--grpc-listen",
            "127.0.0.1:0",
            "--tls-certificate",
            &certificate,
            "--tls-key",
            &key,
        ],
    );
    let (_, rest) = serving
        .said
        .split_once("listening on grpc+s://")
        .expect("it does");
    let port = rest
        .split_whitespace()
        .next()
        .and_then(|address| address.rsplit(':').next());
    let endpoint = format!("https://localhost:{}", port.expect("a port"));
    for (variable, expected) in [
        ("SSL_CERT_FILE", "Unimplemented"),
        ("OTEL_EXPORTER_OTLP_CERTIFICATE", "Unimplemented"),
        ("NOTHING", "UnknownIssuer"),
    ] {
        let retrograph = Retrograph::with_graph();
        let mut command = retrograph.command(&[
            "serve",
            "--listen",
            "127.0.0.1:0",
            "--traces-endpoint",
            &endpoint,
        ]);
        let mut child = command
            .env(variable, &certificate)
            .spawn()
            .expect("the server starts");
        let mut stderr = BufReader::new(child.stderr.take().expect("it is piped"));
        let mut said = String::new();
        let mut read_to = |word: &str| {
            while !said.contains(word) {
                let read = stderr.read_line(&mut said).expect("it is text");
                assert!(read > 0, "the server ended: {said}");
            }
        };
        read_to("serving");
        retrograph.run(&ONE).success();
        read_to("traces are not taken");
        let _ = child.kill();
        let _ = child.wait();
        assert!(said.contains(expected), "{variable}: {said}");
    }
}
