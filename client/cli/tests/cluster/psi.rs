//! `retrograph psi` with real servers: a plain file over TLS, two clusters, a failover, a killed asker and a restore.

use std::fs;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread;

use base64::Engine as _;
use retrograph_client_harness::certificates::Authority;
use sha2::{Digest, Sha256};

use crate::cluster::rights::PASSWORD;
use crate::cluster::{Cluster, Member, eventually};
use crate::support::{Outcome, Retrograph};

const FLAG: &str = "CALL flag.set('main', 'psi', true, 'test')";

/// Offers the passports `P0` to `P2999` to the user `pat`, with a quota of 10,000.
fn setup() -> String {
    format!(
        "UNWIND range(0, 2999) AS i CREATE (:Person {{passport: 'P' + i, city: '=city' + i}}); \
         CALL tenant.create('acme'); CREATE USER pat SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED; CALL tenant.assignUser('acme', 'pat'); \
         {FLAG}; CALL flag.set('acme', 'psi', true, 'test'); {OFFER}"
    )
}

const OFFER: &str = "CALL psi.offer('people', 'neo4j', 'MATCH (p:Person) RETURN p.passport, p.city AS city', \
    {partner: 'acme', quota: 10000, period: 'total', normalize: 'alphanumeric', metadata: ['city']})";

const REMAINING: &str = "CALL psi.offers() YIELD remaining";

fn responder(flags: &[&str], prepare: impl FnOnce(&Retrograph)) -> Member {
    let mut server = Member::new();
    prepare(&server.retrograph);
    server.start_with(flags);
    query(&server, &setup());
    server
}

fn query(server: &Member, text: &str) -> String {
    server
        .retrograph
        .run(&["query", "neo4j", text, "--output", "csv"])
        .success()
}

/// The arguments of a run as `pat`, whose login is written beside the asker's data.
fn asking<'a>(asker: &Retrograph, peer: &'a str, more: &[&'a str]) -> Vec<&'a str> {
    asker.file("login", &format!("pat:{PASSWORD}\r\n"));
    [
        &["psi", "run", "--peer", peer, "--peer-credential", "login"],
        more,
    ]
    .concat()
}

/// The passports of the even numbers below a limit, spelled differently.
fn list(limit: usize) -> String {
    (0..limit)
        .step_by(2)
        .map(|number| format!("p-{number}\n"))
        .collect()
}

/// Passes connections on, keeps all their bytes, and passes nothing to the server once it has sent a number of bytes.
struct Tap {
    url: String,
    state: Arc<Mutex<(Vec<u8>, usize)>>,
}

impl Tap {
    fn before(server: &str, allowance: usize) -> Self {
        let (listener, server) = (
            TcpListener::bind("127.0.0.1:0").unwrap(),
            server.replace("http://", ""),
        );
        let tap = Self {
            url: format!("http://{}", listener.local_addr().unwrap()),
            state: Arc::new(Mutex::new((Vec::new(), allowance))),
        };
        let state = Arc::clone(&tap.state);
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let Ok(server) = TcpStream::connect(&server) else {
                    continue;
                };
                for (from, to, is_limited) in [(&client, &server, true), (&server, &client, false)]
                {
                    let (from, to, state) = (
                        from.try_clone().unwrap(),
                        to.try_clone().unwrap(),
                        Arc::clone(&state),
                    );
                    thread::spawn(move || Self::pass(from, to, &state, is_limited));
                }
            }
        });
        tap
    }

    fn pass(
        mut from: TcpStream,
        mut to: TcpStream,
        state: &Mutex<(Vec<u8>, usize)>,
        is_limited: bool,
    ) {
        use std::io::{Read as _, Write as _};
        let mut buffer = [0; 4_096];
        while let Ok(read @ 1..) = from.read(&mut buffer) {
            state.lock().unwrap().0.extend(&buffer[..read]);
            if is_limited {
                eventually("the tap is opened", || {
                    let allowance = &mut state.lock().unwrap().1;
                    (*allowance > 0).then(|| *allowance = allowance.saturating_sub(read))
                });
            }
            if to.write_all(&buffer[..read]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both);
    }

    /// Waits until it holds something back.
    fn closes(&self) {
        eventually("the allowance is used", || {
            (self.state.lock().unwrap().1 == 0).then_some(())
        });
    }

    fn open(&self) {
        self.state.lock().unwrap().1 = usize::MAX;
    }
}

/// The bytes of all files under a folder.
fn contents(folder: &Path) -> Vec<u8> {
    let of = |entry: fs::DirEntry| {
        if entry.path().is_dir() {
            contents(&entry.path())
        } else {
            fs::read(entry.path()).unwrap_or_default()
        }
    };
    fs::read_dir(folder)
        .unwrap()
        .flatten()
        .flat_map(of)
        .collect()
}

/// Whether bytes hold a text, in any case, or its hexadecimal, Base64 or SHA-256 form.
fn holds(bytes: &[u8], text: &str) -> bool {
    let (hash, base64) = (
        Sha256::digest(text),
        base64::engine::general_purpose::STANDARD_NO_PAD.encode(text),
    );
    let forms = [
        text.into(),
        text.to_uppercase().into_bytes(),
        hex::encode(text).into_bytes(),
        base64.into_bytes(),
        hash.to_vec(),
        hex::encode(hash).into_bytes(),
    ];
    forms.iter().any(|form: &Vec<u8>| {
        bytes
            .windows(form.len())
            .any(|window| window[0] == form[0] && window == form)
    })
}

#[test]
fn a_partner_with_a_file_asks_over_tls_and_verifies_the_receipt() {
    let (authority, asker) = (Authority::new("servers").unwrap(), Retrograph::empty());
    let mut server = responder(
        &["--tls-certificate", "server.pem", "--tls-key", "server.key"],
        |server| {
            authority
                .server()
                .unwrap()
                .write(server.directory(), "server")
                .unwrap();
        },
    );
    asker.file("ca.pem", &authority.pem());
    asker.file(
        "list.csv",
        "\u{feff}Name;Passport\r\nAna;p 12\r\nBen;P-12\r\nCem;X9\r\nDan;-\r\n",
    );
    let url = server.running().grpc.clone();
    let run = |more: &[&str]| {
        asker.run(&asking(
            &asker,
            &url,
            &[&["--file", "list.csv", "--column", "passport"], more].concat(),
        ))
    };
    assert!(run(&[]).failure(3).contains("the partner: "));
    let found = run(&[
        "--peer-ca",
        "ca.pem",
        "--job",
        "first",
        "--output",
        "spreadsheet",
    ]);
    assert!(
        found
            .err
            .contains("1 of 2 elements matched in the offer `people`; 1 empty value skipped"),
        "{found:?}"
    );
    assert_eq!(
        found
            .success()
            .trim_start_matches('\u{feff}')
            .replace('\r', ""),
        "selector,city\nP-12,'=city12\np 12,'=city12\n"
    );
    assert!(
        run(&["--peer-ca", "ca.pem", "--job", "first"])
            .failure(1)
            .contains("is complete")
    );

    let key = server.retrograph.directory().join("data/signing.pub");
    let key = key.to_str().unwrap();
    assert!(
        asker
            .run(&["verify", "psi-runs/first.responder.cose", "--log-key", key])
            .success()
            .contains("2 of 2 elements charged")
    );
    assert_eq!(
        run(&[
            "--peer-ca",
            "ca.pem",
            "--peer-key",
            key,
            "--count",
            "--output",
            "csv"
        ])
        .success(),
        "matches\n1\n"
    );
    asker.file("own.pub", &asker.run(&["psi", "key"]).success());
    assert!(
        run(&["--peer-ca", "ca.pem", "--peer-key", "own.pub"])
            .failure(1)
            .contains("--peer-key does not list")
    );
    assert!(
        server
            .retrograph
            .run(&["psi", "checklist", "--output", "csv"])
            .success()
            .contains("people,transport,ok")
    );
    let runs = server
        .retrograph
        .run(&["psi", "runs", "--output", "csv"])
        .success();
    let id = &runs.lines().last().unwrap()[..32];
    server
        .retrograph
        .run(&["psi", "receipt", id, "--to", "own.cose"])
        .success();
    assert!(
        server
            .retrograph
            .run(&["verify", "own.cose", "--log-key", key])
            .success()
            .contains(id)
    );

    // A restore may lose charges, so it ends the offer and its keys.
    server
        .retrograph
        .run(&["backup", "create", "copy"])
        .success();
    server.stop();
    let data = server.retrograph.directory().join("data");
    fs::remove_dir_all(&data).unwrap();
    fs::rename(server.retrograph.directory().join("copy"), &data).unwrap();
    server.retrograph.run(&["restore", "confirm"]).success();
    server.start();
    let url = server.running().grpc.clone();
    let count = asking(
        &asker,
        &url,
        &["--file", "list.csv", "--column", "passport", "--count"],
    );
    assert!(asker.run(&count).failure(1).contains("cannot be served"));
}

#[test]
fn a_killed_asker_resumes_and_no_selector_reaches_a_file_or_the_wire() {
    const OURS: &str = "canaryoftheasker";
    const SHARED: &str = "canaryofbothsides";
    let (server, asker) = (responder(&[], |_| {}), Retrograph::empty());
    query(
        &server,
        &format!("CREATE (:Person {{passport: '{SHARED}'}})"),
    );
    let tap = Tap::before(&server.running().grpc, 40_000);
    asker.file("list.txt", &format!("{OURS}\n{SHARED}\n{}", list(6_000)));
    let arguments = asking(
        &asker,
        &tap.url,
        &["--file", "list.txt", "--job", "long", "--output", "csv"],
    );
    let mut child = asker.command(&arguments).spawn().unwrap();
    tap.closes();
    assert!(
        asker
            .run(&arguments)
            .failure(1)
            .contains("running in another process")
    );
    child.kill().unwrap();
    child.wait().unwrap();
    tap.open();
    let (runs, state) = (
        asker.directory().join("psi-runs"),
        asker.directory().join("psi-runs/long.jsonl"),
    );
    let mut seen = contents(&runs);
    assert!(fs::read_to_string(&state).unwrap().contains("\"chunk\":0"));
    fs::write(&state, fs::read_to_string(&state).unwrap() + "{\"chunk\":").unwrap();

    let original = fs::read_to_string(asker.directory().join("list.txt")).unwrap();
    asker.file("list.txt", &original.replace(OURS, "other"));
    assert!(
        asker
            .run(&arguments)
            .failure(1)
            .contains("began with another set")
    );
    asker.file("list.txt", &original);
    let resumed = asker.run(&arguments);
    seen.extend(resumed.err.bytes());
    let found = resumed.success();
    assert!(
        found.contains(&format!("{SHARED},\n"))
            && found.lines().count() == 1_502
            && !state.exists()
    );
    assert_eq!(query(&server, REMAINING), "remaining\n6998\n");

    seen.extend([contents(&runs), tap.state.lock().unwrap().0.clone()].concat());
    assert!(
        holds(&seen, "retrograph-psi/v1 reply") && !holds(&seen, OURS) && !holds(&seen, SHARED)
    );
    let stored = contents(server.retrograph.directory());
    assert!(holds(&stored, SHARED) && !holds(&stored, OURS));
}

#[test]
fn a_run_between_two_clusters_goes_through_a_failover_and_is_charged_once() {
    let mut theirs = Cluster::of_three();
    let leader = theirs.leader(0);
    theirs.query(leader, &setup()).success();
    let mut ours = Member::new();
    ours.retrograph
        .run(&["cluster", "init", "--address", &ours.address])
        .success();
    ours.start();
    query(
        &ours,
        "UNWIND range(0, 5998, 2) AS i CREATE (:Client {passport: 'p-' + i})",
    );
    let follower = (leader + 1) % 3;
    let tap = Tap::before(&theirs.members[follower].running().grpc, 40_000);
    let set = "MATCH (c:Client) RETURN c.passport";
    let arguments = asking(
        &ours.retrograph,
        &tap.url,
        &["neo4j", "--set", set, "--job", "joint", "--output", "csv"],
    );
    assert!(
        ours.retrograph
            .run(&arguments)
            .failure(1)
            .contains("is off for the tenant `main`")
    );
    query(&ours, FLAG);

    let child = ours.retrograph.command(&arguments).spawn().unwrap();
    tap.closes();
    theirs.query(leader, "MATCH (p:Person) DELETE p").success();
    theirs.members[leader].kill();
    tap.open();
    assert_eq!(
        Outcome::of(child.wait_with_output().unwrap())
            .success()
            .lines()
            .count(),
        1_501
    );
    assert_eq!(
        theirs.query(follower, REMAINING).success(),
        "remaining\n7000\n"
    );
    let receipt = ours
        .retrograph
        .run(&[
            "verify",
            "psi-runs/joint.asker.cose",
            "--log-key",
            "data/signing.pub",
        ])
        .success();
    assert!(receipt.contains("1500 matches"), "{receipt}");
    assert!(
        ours.retrograph
            .run(&["psi", "runs", "--output", "csv"])
            .success()
            .contains(",asker,complete,people,lookup,")
    );

    // The past of the asker's graph is a set like any other, and a failing query quotes nothing.
    let ask = |more: &[&str]| {
        ours.retrograph
            .run(&asking(&ours.retrograph, &tap.url, more))
    };
    theirs
        .query(follower, "CREATE (:Person {passport: 'P2'})")
        .success();
    query(&ours, "MATCH (c:Client) SET c.passport = 'canary'");
    assert_eq!(
        ask(&[
            "--set",
            set,
            "--as-of-version",
            "1",
            "--count",
            "--output",
            "csv"
        ])
        .success(),
        "matches\n1\n"
    );
    assert!(
        ask(&["--set", "MATCH (c:Client) DELETE c RETURN 'x'"])
            .failure(1)
            .contains("change")
    );
    let failed = ask(&["--set", "MATCH (c:Client) RETURN date(c.passport)"]).failure(1);
    assert!(
        failed.contains("has failed") && !failed.contains("canary"),
        "{failed}"
    );
}

#[test]
fn the_owner_of_a_data_directory_asks_with_a_query_that_cannot_write() {
    let (server, asker) = (responder(&[], |_| {}), Retrograph::with_graph());
    asker
        .query("CREATE (:Client {passport: 'P7'}), (:Client {passport: 7}), (:Client)")
        .success();
    let ask = |set| {
        asker.run(&asking(
            &asker,
            &server.running().grpc,
            &["--set", set, "--output", "json"],
        ))
    };
    assert!(
        ask("MATCH (c) DELETE c RETURN 'x'")
            .failure(1)
            .contains("change")
    );
    assert!(
        ask("MATCH (c) RETURN c")
            .failure(1)
            .contains("a string or an integer")
    );
    assert!(ask("MATCH (c) RETURN d").failure(1).contains("`d`"));
    assert_eq!(
        ask("MATCH (c) RETURN c.passport").success(),
        "{\"selector\":\"P7\",\"city\":\"=city7\"}\n"
    );
    assert_eq!(query(&server, REMAINING), "remaining\n9998\n");
}
