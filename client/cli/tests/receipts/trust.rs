//! Published ledgers, their witnesses, and who vouches for keys.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Child;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use retrograph_heads::SignedHead;
use retrograph_ledger::root_of;

use crate::receipts::{KEY, asked, run, verify};
use crate::support::{Retrograph, terminate};

/// A server on a data directory, and where it speaks HTTP.
struct Served {
    server: Child,
    address: String,
}

impl Served {
    fn start(retrograph: &Retrograph) -> Self {
        Self::with(retrograph, &[])
    }

    fn with(retrograph: &Retrograph, more: &[&str]) -> Self {
        let serve = [
            "serve",
            "--listen",
            "127.0.0.1:0",
            "--http-listen",
            "127.0.0.1:0",
        ];
        let mut server = retrograph
            .command(&serve)
            .args(more)
            .spawn()
            .expect("it starts");
        let mut log = BufReader::new(server.stderr.take().expect("it is piped"));
        let address = loop {
            let mut line = String::new();
            assert_ne!(log.read_line(&mut line).expect("it is UTF-8"), 0);
            if let Some(address) = line.trim().strip_prefix("listening on http://") {
                break address.to_owned();
            }
        };
        std::thread::spawn(move || std::io::copy(&mut log, &mut std::io::sink()));
        Self { server, address }
    }

    /// The status and the body of what it has below `/ledger/`, for who shows a user and a password.
    fn get(&self, path: &str, credential: Option<&str>) -> (u16, Vec<u8>) {
        let mut socket = TcpStream::connect(&self.address).expect("it listens");
        let login =
            credential.map(|pair| format!("Authorization: Basic {}\r\n", STANDARD.encode(pair)));
        let login = login.unwrap_or_default();
        write!(
            socket,
            "GET /ledger/{path} HTTP/1.1\r\nHost: x\r\n{login}Connection: close\r\n\r\n"
        )
        .expect("it reads");
        let mut answer = Vec::new();
        socket.read_to_end(&mut answer).expect("it answers");
        let end = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n");
        let status = String::from_utf8_lossy(&answer[9..12]).parse();
        (
            status.expect("a status"),
            answer.split_off(end.expect("a head") + 4),
        )
    }

    /// The id of its only graph.
    fn id(&self) -> String {
        String::from_utf8_lossy(&self.get("", None).1)
            .trim()
            .to_owned()
    }

    /// The address of the ledger of that.
    fn ledger(&self) -> String {
        format!("http://{}/ledger/{}", self.address, self.id())
    }

    /// The address of the ledger that records all.
    fn system(&self) -> String {
        format!("http://{}/ledger/system", self.address)
    }

    fn stop(mut self) {
        terminate(&self.server);
        self.server.wait().expect("it ends");
    }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("room");
    for entry in fs::read_dir(from).expect("it can be read") {
        let entry = entry.expect("it can be read");
        match entry.path().is_dir() {
            true => copy(&entry.path(), &to.join(entry.file_name())),
            false => drop(fs::copy(entry.path(), to.join(entry.file_name())).expect("room")),
        }
    }
}

#[test]
fn a_witness_signs_what_grows_and_refuses_another_past() {
    let retrograph = asked();
    let data = retrograph.directory().join("data");
    let before = retrograph.directory().join("before");
    copy(&data, &before);
    let witness = |served: &Served| {
        let ledger = served.ledger();
        let follow = ["witness", &ledger, "--keep", "witness"];
        retrograph.run(&[&follow[..], &KEY[..]].concat())
    };
    let served = Served::start(&retrograph);
    assert!(witness(&served).err.contains("signed"));
    let ledger = served.ledger();
    let checked = ["verify", "r.cose", "--ledger", &ledger];
    let checked = retrograph.run(&[&checked[..], &KEY[..]].concat());
    assert!(checked.success().contains("goes on"));
    served.stop();
    retrograph.query("CREATE (:Person {name: 'Di'})").success();
    let served = Served::start(&retrograph);
    assert!(witness(&served).err.contains("signed"));
    served.stop();

    // The operator puts back an old copy and lets something else have happened.
    fs::remove_dir_all(&data).expect("it can be removed");
    copy(&before, &data);
    let served = Served::start(&retrograph);
    assert!(witness(&served).failure(1).contains("the ledger is behind"));
    served.stop();
    for name in ["Eve", "Eva"] {
        let other = format!("CREATE (:Person {{name: '{name}'}})");
        retrograph.query(&other).success();
    }
    let served = Served::start(&retrograph);
    let refused = witness(&served).failure(1);
    assert!(refused.contains("not signed"), "{refused}");
    served.stop();
}

#[test]
fn a_witness_follows_a_key_that_is_vouched_for_and_no_other() {
    let retrograph = asked();
    let directory = retrograph.directory();
    fs::copy(
        directory.join("data/signing.pub"),
        directory.join("first.pub"),
    )
    .expect("room");
    for (rotation, wanted) in [("", "leaves of"), (" --lost", "no known key vouches")] {
        run(&retrograph, &format!("receipts rotate-key{rotation}")).success();
        let served = recorded(&retrograph);
        let follow = format!(
            "witness {} --keep witness --log-key first.pub",
            served.ledger()
        );
        let said = run(&retrograph, &follow).err;
        assert!(said.contains(wanted), "{said}");
        served.stop();
    }
}

#[test]
fn a_served_backup_has_another_ledger_that_goes_on_from_old_receipts() {
    let retrograph = asked();
    let directory = retrograph.directory();
    run(&retrograph, "backup create backup").success();
    retrograph
        .run(&["query", "g", "RETURN 1", "--receipt", "lost.cose"])
        .success();
    fs::rename(directory.join("data"), directory.join("old")).expect("room");
    fs::rename(directory.join("backup"), directory.join("data")).expect("room");
    let served = Served::start(&retrograph);
    served.get(&format!("{}/checkpoint", served.id()), None);
    let keys = ["old", "data"].map(|of| fs::read_to_string(directory.join(of).join("signing.pub")));
    retrograph.file(
        "keys.pub",
        &keys.map(|key| key.expect("it is there")).concat(),
    );
    let check = |file: &str, ledger: String| {
        run(
            &retrograph,
            &format!("verify {file} --log-key keys.pub --ledger {ledger}"),
        )
    };
    assert!(
        check("r.cose", served.ledger())
            .success()
            .contains("goes on")
    );
    assert!(
        check("lost.cose", served.ledger())
            .failure(1)
            .contains("lost in a restore")
    );
    assert!(
        check("r.cose", served.system())
            .failure(1)
            .contains("give --ledger")
    );
    served.stop();
    assert!(
        run(&retrograph, "replay r.cose")
            .err
            .starts_with("identical")
    );
    run(
        &retrograph,
        "verify --store --head r.cose --replay --log-key keys.pub",
    )
    .success();
}

/// Starts a server that has recorded all there is: it does so when it stops at the latest.
fn recorded(retrograph: &Retrograph) -> Served {
    let served = Served::start(retrograph);
    served.get(&format!("{}/record/1", served.id()), None);
    served.stop();
    Served::start(retrograph)
}

#[test]
fn a_witness_of_the_system_ledger_vouches_for_every_graph() {
    let retrograph = asked();
    retrograph.query("CREATE (:Person {name: 'Di'})").success();
    let served = recorded(&retrograph);
    let (ledger, system) = (served.ledger(), served.system());
    for (url, name) in [(&system, "all"), (&ledger, "one")] {
        let follow = format!(
            "witness {url} --keep {name} --name {name} {}",
            KEY.join(" ")
        );
        run(&retrograph, &follow).success();
    }
    let check = |receipt: &str, head: &str, witness: &str| {
        let by = format!("--head {head}/latest.head --witness-key {witness}/witness.pub");
        verify(&retrograph, &format!("{receipt} --ledger {ledger} {by}"))
    };
    assert!(check("r.cose", "all", "all").success().contains("records"));
    assert!(check("r.cose", "one", "one").success().contains("holds it"));
    let unsigned = check("r.cose", "all", "one").failure(1);
    assert!(
        unsigned.contains("the witness one has not signed it"),
        "{unsigned}"
    );
    retrograph
        .run(&["query", "g", "RETURN 1", "--receipt", "s.cose"])
        .success();
    assert!(
        check("s.cose", "one", "one")
            .failure(1)
            .contains("get a newer one")
    );
    check("s.cose", "all", "all").failure(1);
    served.stop();
    for witness in ["all", "one"] {
        let by =
            format!("--store --head {witness}/latest.head --witness-key {witness}/witness.pub");
        let checked = verify(&retrograph, &by);
        assert!(
            checked.err.contains("goes on from that of the tree head"),
            "{checked:#?}"
        );
    }
}

#[test]
fn entries_are_for_auditors_and_give_the_root() {
    let retrograph = asked();
    let served = Served::start(&retrograph);
    let user = "CREATE USER ana SET PASSWORD 'a long password' CHANGE NOT REQUIRED";
    retrograph.run(&["query", "system", user]).success();
    let id = served.id();
    let head = SignedHead::parse(&served.get(&format!("{id}/checkpoint"), None).1).expect("a head");
    let path = format!("{id}/tile/entries/000.p/{}", head.head().size());
    let admin = fs::read_to_string(retrograph.directory().join("data/admin.credential"));
    let refused = [None, Some("ana:another"), Some("ana:a long password")];
    assert_eq!(refused.map(|who| served.get(&path, who).0), [401, 401, 403]);
    let (status, bundle) = served.get(&path, Some(admin.expect("it is there").trim()));
    assert_eq!(status, 200);
    let mut rest = &bundle[..];
    let entries = std::iter::from_fn(|| {
        let length = rest.split_off(..2)?;
        rest.split_off(..usize::from(u16::from_be_bytes([length[0], length[1]])))
    });
    assert_eq!(root_of(entries), *head.head().root());
    served.stop();
    let open = Served::with(&retrograph, &["--no-auth"]);
    assert_eq!(open.get(&path, None).0, 404);
    open.stop();
}

#[test]
fn keys_are_trusted_through_a_root_and_a_lost_root_through_witnesses() {
    let retrograph = asked();
    retrograph.file("phrase", "\u{feff}open sesame\r\n");
    retrograph.file("wrong", "open barley");
    run(&retrograph, "key root first --passphrase-file phrase").success();
    let certify = |root: &str| {
        retrograph.file("key.note", &run(&retrograph, "key note").success());
        let certify = format!("key certify key.note --root {root} --passphrase-file");
        assert!(
            run(&retrograph, &format!("{certify} wrong"))
                .failure(1)
                .contains("locked")
        );
        retrograph.file(
            "key.cert",
            &run(&retrograph, &format!("{certify} phrase")).success(),
        );
        run(&retrograph, "key record key.cert").success();
    };
    // Which of the receipts the keys prove that follow from the first root.
    let proven = |more: &str| {
        let served = recorded(&retrograph);
        let system = served.system();
        run(
            &retrograph,
            &format!("witness {system} --keep witness {}", KEY.join(" ")),
        );
        let trusted = run(
            &retrograph,
            &format!("key trusted {system} --root first/root.pub{more}"),
        );
        served.stop();
        retrograph.file("trusted.pub", &trusted.out);
        let check = |name| {
            run(
                &retrograph,
                &format!("verify {name}.cose --log-key trusted.pub"),
            )
        };
        ["r", "rotated", "replaced"].map(|name| check(name).code == 0)
    };
    let ask = |name: &str| {
        run(
            &retrograph,
            &format!("query g RETURN(1) --receipt {name}.cose"),
        )
        .success()
    };
    assert_eq!(proven(""), [false; 3]);
    certify("first");
    run(&retrograph, "receipts rotate-key").success();
    ask("rotated");
    run(&retrograph, "receipts rotate-key --lost").success();
    ask("replaced");
    assert_eq!(proven(""), [true, true, false]);

    run(
        &retrograph,
        "key root second --passphrase-file phrase --replaces first/root.pub",
    )
    .success();
    run(&retrograph, "key record second/root.note").success();
    certify("second");
    assert_eq!(proven(""), [true, true, false]);
    let witnessed = " --head witness/latest.head --witness-key witness/witness.pub";
    assert_eq!(proven(witnessed), [true; 3]);
}

#[test]
fn a_server_whose_passphrase_is_forgotten_serves_and_says_why_it_gives_no_receipts() {
    let retrograph = Retrograph::with_graph();
    let serve = |phrase: &str| {
        retrograph.file("phrase", phrase);
        Served::with(&retrograph, &["--receipts-passphrase-file", "phrase"])
    };
    let ask = || run(&retrograph, "query g RETURN(1) --receipt r.cose");
    let served = serve("open sesame");
    let data = retrograph.directory().join("data");
    assert!(data.join("signing.pub").exists() && !data.join("machine.key").exists());
    ask().success();
    served.stop();
    let served = serve("open barley");
    assert!(ask().failure(1).contains("passphrase"));
    retrograph.query("RETURN 1").success();
    served.stop();
    verify(&retrograph, "r.cose").success();
}

#[test]
fn all_answers_to_the_users_of_a_role_are_stated() {
    let retrograph = Retrograph::with_graph();
    let served = Served::start(&retrograph);
    let administer = |text: &str| retrograph.run(&["query", "system", text]).success();
    for name in ["ana", "ben"] {
        administer(&format!(
            "CREATE USER {name} SET PASSWORD 'a long password' CHANGE NOT REQUIRED; CREATE ROLE of_{name}; \
             GRANT READ ON GRAPH g TO of_{name}; GRANT ROLE of_{name} TO {name}"
        ));
        retrograph.file(name, &format!("{name}:a long password"));
    }
    let keep = "receipts keep g --for none --required";
    assert!(
        run(&retrograph, &format!("{keep} --role nobody"))
            .failure(1)
            .contains("no role")
    );
    let ask = || {
        ["ana", "ben"].map(|name| {
            run(
                &retrograph,
                &format!("query g RETURN(1) --credential {name}"),
            )
            .success()
        })
    };
    run(&retrograph, &format!("{keep} --role of_ana")).success();
    administer("RENAME ROLE of_ana TO analyst");
    ask();
    run(&retrograph, keep).success();
    ask();
    let users = "CALL graph.receipts() YIELD user RETURN user";
    assert_eq!(
        retrograph
            .run(&["query", "g", users, "--output", "csv"])
            .success(),
        "user\nana\n"
    );
    served.stop();
}
