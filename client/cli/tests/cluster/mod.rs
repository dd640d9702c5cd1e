//! Several servers as one: the real command in processes of their own, through every protocol.

mod backups;
mod cold;
mod copies;
mod copilot;
mod custody;
mod delegated;
mod history;
mod imports;
mod large;
mod leaders;
mod outcomes;
mod policies;
mod privacy;
mod psi;
mod query_api;
mod reads;
mod receipts;
mod recovery_model;
mod repairs;
mod rights;
mod shared_connections;
mod transfers;
mod views;

use std::io::{BufRead, BufReader, Read, Write as _};
use std::net::{TcpListener, TcpStream};
use std::process::Child;
use std::sync::atomic::{AtomicU16, Ordering};
use std::thread;
use std::time::Duration;

use retrograph_bolt::client::{Client, ClientError};
use retrograph_bolt::message::request::{AuthToken, Extra, Mode, Request, Run};
use retrograph_bolt::value::Map;
use retrograph_bolt::{Value, Version};
use retrograph_graph::kv::{Family, OrderedStore as _, RocksOptions, RocksStore, WriteBatch};
use retrograph_jepsen::fault;
use retrograph_testing::wait::eventually;

use crate::support::{Outcome, Retrograph, interrupt};

/// Far more than anything takes: whoever waits this long waits for something that does not come.
const FOR_EVER: Duration = Duration::from_secs(120);

/// An address that nobody has at the moment, and that no connection is given while a member is down that had it.
fn free_address() -> String {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    loop {
        let port = 20_000 + NEXT.fetch_add(1, Ordering::Relaxed) % 10_000;
        if let Ok(socket) = TcpListener::bind(("127.0.0.1", port)) {
            return socket.local_addr().expect("it is bound").to_string();
        }
    }
}

struct Member {
    retrograph: Retrograph,
    address: String,
    /// What it is always started with. Members that join it have the same.
    flags: Vec<String>,
    running: Option<Running>,
}

struct Running {
    child: Child,
    grpc: String,
    bolt: String,
    http: String,
    /// Ends with the process, and returns what it has logged since it listened.
    log: thread::JoinHandle<Vec<String>>,
}

impl Member {
    fn new() -> Self {
        Self {
            retrograph: Retrograph::empty(),
            address: free_address(),
            flags: Vec::new(),
            running: None,
        }
    }

    fn start(&mut self) {
        self.start_with(&[]);
    }

    fn start_with(&mut self, flags: &[&str]) {
        let listen = ["--listen", "127.0.0.1:0", "--grpc-listen", "127.0.0.1:0"];
        let http = free_address();
        let mut command = self.retrograph.command(&["serve", "--http-listen", &http]);
        let mut child = command
            .args(listen)
            .args(&self.flags)
            .args(flags)
            .spawn()
            .expect("the server starts");
        let mut said = BufReader::new(child.stderr.take().expect("it is piped"));
        let (mut bolt, mut heard) = (String::new(), String::new());
        let grpc = loop {
            let mut line = String::new();
            let read = said.read_line(&mut line).expect("it is text");
            heard.push_str(&line);
            assert!(read > 0, "the server ended before it listened: {heard}");
            if let Some(address) = line.trim().strip_prefix("listening on bolt://") {
                address.clone_into(&mut bolt);
            }
            if let Some(address) = line.trim().strip_prefix("listening on grpc://") {
                break format!("http://{address}");
            }
            if let Some(address) = line.trim().strip_prefix("listening on grpc+s://") {
                break format!("https://{address}");
            }
        };
        // It is shown if the test fails.
        let name = self.address.clone();
        let lines = said.lines().map_while(Result::ok);
        #[allow(
            clippy::print_stderr,
            reason = "the test harness keeps only what the macro prints"
        )]
        let log =
            thread::spawn(move || lines.inspect(|line| eprintln!("{name}: {line}")).collect());
        self.running = Some(Running {
            child,
            grpc,
            bolt,
            http,
            log,
        });
    }

    fn running(&self) -> &Running {
        self.running.as_ref().expect("it runs")
    }

    /// What it says of its health.
    fn health(&self) -> String {
        let mut said = String::new();
        let mut stream = TcpStream::connect(&self.running().http).expect("it listens");
        let asked = b"GET /health/ready HTTP/1.1\r\nhost: here\r\nconnection: close\r\n\r\n";
        stream.write_all(asked).expect("it is sent");
        stream.read_to_string(&mut said).expect("it is text");
        said
    }

    /// Has it do nothing while its connections stay, or go on.
    fn pause(&self, is_paused: bool) {
        let process = self.running().child.id();
        let done = match is_paused {
            true => fault::freeze(process),
            false => fault::signal(process, "CONT"),
        };
        done.expect("it is signalled");
    }

    /// Ends it in good order, so that it has all that it applied when it starts again. Returns its log.
    fn stop(&mut self) -> Vec<String> {
        let mut running = self.running.take().expect("it runs");
        interrupt(&running.child);
        assert!(running.child.wait().expect("it ends").success());
        running.log.join().expect("it is read")
    }

    fn kill(&mut self) {
        if let Some(mut running) = self.running.take() {
            let _ = running.child.kill();
            let _ = running.child.wait();
        }
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        self.kill();
    }
}

struct Cluster {
    members: Vec<Member>,
    credential: String,
}

impl Cluster {
    fn of_three() -> Self {
        Self::around(Member::new())
    }

    /// Three members, of which the first keeps what its directory has.
    fn around(mut first: Member) -> Self {
        let address = first.address.clone();
        let init = ["cluster", "init", "--address", &address];
        first.retrograph.run(&init).success();
        first.start();
        let data = first.retrograph.directory().join("data");
        let text = |path: std::path::PathBuf| path.to_str().expect("it is UTF-8").to_owned();
        let authority = text(data.join("cluster/authority.pem"));
        let mut members = vec![first];
        for _ in 0..2 {
            let mut member = Member::new();
            member.flags.clone_from(&members[0].flags);
            let own = member.address.clone();
            let join = [
                "cluster",
                "join",
                "--address",
                &own,
                "--authority",
                &authority,
                &address,
            ];
            member.retrograph.run(&join).success();
            member.start();
            members.push(member);
        }
        let cluster = Self {
            members,
            credential: text(data.join("admin.credential")),
        };
        eventually("all are up and have everything", || {
            let listed = cluster.run(0, &["cluster", "status", "--output", "csv"]);
            let rows = listed.out.lines();
            let rows = rows.filter(|line| line.contains(",true,") && !line.contains(",joining,"));
            (rows.filter(|row| row.contains("{}")).count() == 3).then_some(())
        });
        cluster
    }

    /// The command at a member.
    fn run(&self, member: usize, arguments: &[&str]) -> Outcome {
        let member = &self.members[member];
        let mut command = member.retrograph.command(arguments);
        command.args([
            "--server",
            &member.running().grpc,
            "--credential",
            &self.credential,
        ]);
        Outcome::of(command.output().expect("the command starts"))
    }

    fn query(&self, member: usize, text: &str) -> Outcome {
        self.run(member, &["query", "neo4j", text, "--output", "csv"])
    }

    /// The user that the first member made, and the password.
    fn user(&self) -> (String, String) {
        let credential = std::fs::read_to_string(&self.credential).expect("it is there");
        let (user, password) = credential.trim().split_once(':').expect("a password");
        (user.to_owned(), password.to_owned())
    }

    /// The client for Rust at a member.
    async fn grpc(&self, member: usize) -> retrograph_client::Graph {
        let (user, password) = self.user();
        let builder = retrograph_client::Client::builder().user(user, password);
        let client = builder.endpoint(&self.members[member].running().grpc);
        client.connect().await.expect("it is let in").graph("neo4j")
    }

    /// A driver at a member.
    fn connect(&self, member: usize) -> Client<TcpStream> {
        let (user, password) = self.user();
        self.log_in(member, user, password).expect("it is let in")
    }

    fn log_in(
        &self,
        member: usize,
        user: String,
        password: String,
    ) -> Result<Client<TcpStream>, ClientError> {
        let stream = TcpStream::connect(&self.members[member].running().bolt);
        let auth = AuthToken {
            scheme: "basic".to_owned(),
            principal: Some(user),
            credentials: Some(password),
            ..AuthToken::default()
        };
        let version = Version::new(5, 4);
        Client::open(stream.expect("it listens"), version, "test", auth)
    }

    /// Which member leads, as one of them knows.
    fn leader(&self, asked: usize) -> usize {
        let leader = eventually("a member leads", || {
            let listed = self
                .run(asked, &["cluster", "status", "--output", "csv"])
                .out;
            let row = listed.lines().find(|line| line.contains(",leader,true,"))?;
            row.split(',').nth(1).map(str::to_owned)
        });
        let mut members = self.members.iter();
        let found = members.position(|member| member.address == leader);
        found.expect("it is one of them")
    }
}

fn run(text: &str, mode: Mode) -> Run {
    Run {
        query: text.to_owned(),
        parameters: Map::new(),
        extra: Extra {
            mode,
            ..Extra::default()
        },
    }
}

fn only(rows: &[Vec<Value>]) -> Option<&Value> {
    rows.first().and_then(|row| row.first())
}

#[test]
fn every_member_takes_writes_and_shows_what_was_acknowledged() {
    let mut cluster = Cluster::of_three();
    for member in 0..3 {
        cluster.query(member, "CREATE (:Grpc)").success();
        let mut client = cluster.connect(member);
        client
            .ask(run("CREATE (:Bolt) RETURN 1", Mode::Write))
            .expect("sent");
        client.answer().expect("it is written");
        for reader in 0..3 {
            let count = "MATCH (n) RETURN count(n)";
            let expected = 2 * (member + 1);
            let found = cluster.query(reader, count).success();
            assert_eq!(found, format!("count(n)\n{expected}\n"), "member {reader}");
            let mut client = cluster.connect(reader);
            client.ask(run(count, Mode::Read)).expect("sent");
            let (rows, _) = client.answer().expect("it is read");
            assert_eq!(only(&rows), Some(&Value::Int(expected as i64)));
        }
    }
    let leader = cluster.leader(0);
    cluster.members[leader].kill();
    let others: Vec<_> = (0..3).filter(|member| *member != leader).collect();
    for member in &others {
        cluster.query(*member, "CREATE (:Grpc)").success();
    }
    cluster.members[leader].start();
    let counted = eventually("it has caught up", || {
        let counted = cluster.query(leader, "MATCH (n) RETURN count(n)");
        (counted.code == 0).then_some(counted.out)
    });
    assert_eq!(counted, "count(n)\n8\n");
}

/// Whom it is asked of makes no difference: a member without a copy passes everything on.
#[test]
fn a_graph_on_some_members_is_used_through_all() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let id = |cluster: &Cluster, member: usize| {
        let listed = cluster
            .run(0, &["cluster", "status", "--output", "csv"])
            .out;
        let address = &cluster.members[member].address;
        let row = listed.lines().find(|line| line.contains(address));
        row.and_then(|row| row.split(',').next())
            .expect("it is listed")
            .to_owned()
    };
    let holders: Vec<_> = (0..3)
        .filter(|member| *member != leader)
        .map(|member| id(&cluster, member))
        .collect();
    cluster.query(leader, "CREATE (:N {i: 0})").success();
    let moved = ["cluster", "move-graph", "neo4j", &holders[0], &holders[1]];
    cluster.run(leader, &moved).success();
    let expected = format!("neo4j,\"[{0},{1}]\",\"[{0},{1}]\"", holders[0], holders[1]);
    let listing =
        "CALL cluster.graphs() YIELD graph, members, copies RETURN graph, members, copies";
    eventually("only the others have it", || {
        let listed = cluster.run(leader, &["query", "system", listing, "--output", "csv"]);
        listed.out.contains(&expected).then_some(())
    });

    let count = "MATCH (n:N) RETURN count(n)";
    let mut written = 1;
    for member in 0..3 {
        eventually("gRPC writes", || {
            (cluster.query(member, "CREATE (:N)").code == 0).then_some(())
        });
        let mut client = cluster.connect(member);
        client
            .ask(run("CREATE (:N) RETURN 1", Mode::Write))
            .expect("sent");
        client.answer().expect("it is written");
        client
            .send(&[Request::Begin(Extra::default())])
            .expect("sent");
        client.success().expect("it is begun");
        client
            .ask(run("CREATE (:N) RETURN 1", Mode::Write))
            .expect("sent");
        client.answer().expect("it is written");
        client.send(&[Request::Commit]).expect("sent");
        client.success().expect("it is committed");
        written += 3;
        let file = cluster.members[member]
            .retrograph
            .file("more.csv", "id:ID,:LABEL\n7,N\n8,N\n");
        let job = format!("job-{member}");
        let import = [
            "import", "csv", "--graph", "neo4j", "--nodes", &file, "--job", &job,
        ];
        cluster.run(member, &import).success();
        written += 2;
        for reader in 0..3 {
            let found = cluster.query(reader, count).success();
            assert_eq!(found, format!("count(n)\n{written}\n"), "member {reader}");
            let mut client = cluster.connect(reader);
            client.ask(run(count, Mode::Read)).expect("sent");
            let (rows, _) = client.answer().expect("it is read");
            assert_eq!(only(&rows), Some(&Value::Int(written)));
            let schema = cluster.run(reader, &["info", "neo4j"]);
            assert!(schema.success().contains('N'), "the schema is told");
        }
    }

    // Once the leader of the others is gone, the rest still reaches the graph.
    cluster.members[leader].kill();
    let others: Vec<_> = (0..3).filter(|member| *member != leader).collect();
    for member in &others {
        cluster.query(*member, "CREATE (:N)").success();
    }
    cluster.members[leader].start();
    eventually("it passes on again", || {
        let found = cluster.query(leader, count);
        (found.out == format!("count(n)\n{}\n", written + 2)).then_some(())
    });
}

#[test]
fn a_transaction_runs_as_a_whole_at_the_member_that_leads() {
    let cluster = Cluster::of_three();
    let follower = (cluster.leader(0) + 1) % 3;
    let mut client = cluster.connect(follower);
    client
        .send(&[Request::Begin(Extra::default())])
        .expect("sent");
    client.success().expect("it is begun");
    client
        .ask(run(
            "UNWIND range(1, 20000) AS i CREATE (n:N {i: i}) RETURN n",
            Mode::Write,
        ))
        .expect("sent");
    assert_eq!(client.count_rows().expect("all rows come"), 20_000);
    client
        .ask(run("MATCH (n:N) RETURN count(n)", Mode::Write))
        .expect("sent");
    assert_eq!(
        only(&client.answer().expect("it is read").0),
        Some(&Value::Int(20_000))
    );
    client.send(&[Request::Rollback]).expect("sent");
    client.success().expect("it is given up");
    // A mistake ends the transaction, not the way.
    client.ask(run("RETURN 1 / 0", Mode::Write)).expect("sent");
    let failed = client.answer().expect_err("it cannot be");
    assert!(
        matches!(&failed, ClientError::Failed { code, .. } if code.ends_with("ArithmeticError")),
        "{failed}"
    );
    client
        .ask(run("MATCH (n:N) RETURN count(n)", Mode::Write))
        .expect("sent");
    assert_eq!(
        only(&client.answer().expect("it is read").0),
        Some(&Value::Int(0))
    );
}

/// The leader tells its own number for a result too, and a map would hide one of the two.
#[test]
fn a_result_of_a_transaction_that_is_passed_on_has_one_number() {
    let cluster = Cluster::of_three();
    let mut client = cluster.connect((cluster.leader(0) + 1) % 3);
    let begin = Request::Begin(Extra::default());
    client.send(&[begin]).expect("sent");
    client.success().expect("it is begun");
    let create = Request::Run(run("CREATE (n:N) RETURN n", Mode::Write));
    client.send(&[create]).expect("sent");
    let (mut length, socket) = ([0; 2], client.stream());
    socket.read_exact(&mut length).expect("a chunk comes");
    let mut chunk = vec![0; u16::from_be_bytes(length).into()];
    socket.read_exact(&mut chunk).expect("it is whole");
    let numbers = chunk.windows(4).filter(|key| key == b"\x83qid");
    assert_eq!(numbers.count(), 1);
}

#[test]
fn members_leave_and_others_lead() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let next = (leader + 1) % 3;
    let status = cluster
        .run(0, &["cluster", "status", "--output", "csv"])
        .success();
    let address = &cluster.members[next].address;
    let row = status.lines().find(|line| line.contains(address.as_str()));
    let id = row
        .and_then(|row| row.split(',').next())
        .expect("it is listed")
        .to_owned();
    eventually("it leads", || {
        cluster
            .run(leader, &["cluster", "transfer-leader", &id])
            .success();
        (cluster.leader(leader) == next).then_some(())
    });
    cluster.query(leader, "CREATE (:N)").success();
    cluster.run(next, &["cluster", "leave"]).success();
    let others: Vec<_> = (0..3).filter(|member| *member != next).collect();
    eventually("it is gone, and another leads", || {
        let listed = cluster
            .run(others[0], &["cluster", "status", "--output", "csv"])
            .out;
        (listed.lines().count() == 3 && listed.contains(",leader,true,")).then_some(())
    });
    eventually("it knows that it belongs to the cluster no more", || {
        let said = cluster.members[next].health();
        (said.contains(" 503 ") && said.contains("was removed")).then_some(())
    });
    cluster.members[next].kill();
    for member in others {
        cluster.query(member, "CREATE (:N)").success();
    }
    // One that is asked to stop does.
    cluster.members[leader].stop();
}

#[test]
fn one_survivor_goes_on_as_a_new_cluster() {
    let mut cluster = Cluster::of_three();
    cluster
        .query(0, "UNWIND range(1, 10) AS i CREATE (:N)")
        .success();
    let survivor = (cluster.leader(0) + 1) % 3;
    cluster
        .query(survivor, "MATCH (n) RETURN count(n)")
        .success();
    cluster.members[survivor].kill();
    let mut client = cluster.connect(cluster.leader((survivor + 1) % 3));
    client
        .ask(run("CREATE (:Lost)", Mode::Write))
        .expect("sent");
    let Value::String(lost) = client.answer().expect("it is written").1["bookmark"].clone() else {
        panic!("there is no bookmark");
    };
    for member in &mut cluster.members {
        member.kill();
    }
    let recovered = cluster.members[survivor]
        .retrograph
        .run(&["cluster", "recover"]);
    assert!(
        [
            "neo4j: up to version",
            "system: up to version",
            "restore confirm"
        ]
        .iter()
        .all(|it| recovered.err.contains(it)),
        "{recovered:?}"
    );
    recovered.success();
    cluster.members[survivor].start();
    // It may lack revocations, so it is a copy until it is confirmed.
    for is_copy in [true, false] {
        let outdated = cluster
            .run(survivor, &["restore", "confirm", "--output", "csv"])
            .success();
        assert_eq!(outdated.contains("users"), is_copy, "{outdated}");
    }
    cluster.query(survivor, "CREATE (:N)").success();
    // Version 2 is another one now.
    let kept = format!("{}1", lost.strip_suffix('2').expect("it is of version 2"));
    for (mode, bookmark) in [Mode::Read, Mode::Write]
        .into_iter()
        .flat_map(|mode| [(mode, &kept), (mode, &lost)])
    {
        let (mut client, mut read) = (cluster.connect(survivor), run("RETURN 1", mode));
        read.extra.bookmarks = vec![bookmark.clone()];
        client.ask(read).expect("sent");
        let refusal = client.answer().err().map(|error| error.to_string());
        assert_eq!(
            refusal.is_some_and(|it| it.contains("was lost")),
            *bookmark == lost
        );
    }
    let counted = cluster
        .query(survivor, "MATCH (n) RETURN count(n)")
        .success();
    assert_eq!(counted, "count(n)\n11\n");
    let listed = cluster
        .run(survivor, &["cluster", "status", "--output", "csv"])
        .success();
    assert_eq!(listed.lines().count(), 2, "{listed}");
    // One of the old cluster does not get in.
    let other = (survivor + 1) % 3;
    cluster.members[other].start();
    thread::sleep(Duration::from_secs(1));
    let listed = cluster
        .run(survivor, &["cluster", "status", "--output", "csv"])
        .success();
    assert_eq!(listed.lines().count(), 2, "{listed}");
}

#[test]
fn a_commit_with_a_name_takes_place_once() {
    let cluster = Cluster::of_three();
    let named = || {
        let mut run = run("CREATE (:N)", Mode::Write);
        let token = Value::String("order 17".to_owned());
        run.extra.metadata = Map::from([("token".to_owned(), token)]);
        run
    };
    for member in 0..3 {
        let mut client = cluster.connect(member);
        client.ask(named()).expect("sent");
        client.answer().expect("it has taken place");
        let outcome = "CALL graph.committed('order 17') YIELD version RETURN count(version)";
        let found = cluster.query(member, outcome).success();
        assert_eq!(found, "count(version)\n1\n");
    }
    let other = cluster.query(
        0,
        "CALL graph.committed('order 18') YIELD version RETURN version",
    );
    assert_eq!(other.success(), "version\n");
    let counted = cluster.query(0, "MATCH (n) RETURN count(n)").success();
    assert_eq!(counted, "count(n)\n1\n");
}

#[test]
fn what_cannot_be_a_member_is_told_why() {
    let retrograph = Retrograph::with_graph();
    let bad = retrograph.run(&["cluster", "init", "--address", "here"]);
    assert!(bad.failure(2).contains("is no address of a member"));
    let address = free_address();
    retrograph
        .run(&["cluster", "init", "--address", &address])
        .success();
    let again = retrograph.run(&["cluster", "init", "--address", &address]);
    assert!(again.failure(1).contains("belongs to a cluster already"));
    let opened = retrograph.query("RETURN 1");
    assert!(
        opened
            .failure(3)
            .contains("belongs to a member of a cluster")
    );
    let authority = retrograph.directory().join("data/cluster/authority.pem");
    let authority = authority.to_str().expect("it is UTF-8");
    let join = [
        "cluster",
        "join",
        "--address",
        &free_address(),
        "--authority",
        authority,
        &address,
    ];
    let unreachable = Retrograph::empty().run(&join);
    assert!(unreachable.failure(3).contains(&address));
    let full = Retrograph::with_graph().run(&join);
    assert!(full.failure(1).contains("holds data already"));
}

#[test]
fn a_drained_member_has_no_clients_and_leads_nothing() {
    let cluster = Cluster::of_three();
    let listed = |text: &str| {
        let listed = cluster.run(0, &["query", "system", text, "--output", "csv"]);
        listed.success()
    };
    let writer = "SHOW DATABASES YIELD name, serverID, writer, currentStatus, currentPrimariesCount \
                  WHERE name = 'neo4j' AND writer RETURN serverID, currentStatus, currentPrimariesCount";
    let of_writer = listed(writer);
    let row = of_writer.lines().nth(1).expect("one of three writes");
    let (leader, rest) = row.split_once(',').expect("it has columns");
    assert_eq!(rest, "online,3");
    let copies = "SHOW DATABASES YIELD name WHERE name = 'neo4j' RETURN count(*)";
    assert_eq!(listed(copies), "count(*)\n3\n");

    cluster.run(0, &["cluster", "drain", leader]).success();
    let servers = "SHOW SERVERS YIELD serverId, state, health WHERE state <> 'Enabled' RETURN serverId, health";
    assert_eq!(
        listed(servers),
        format!("serverId,health\n{leader},Available\n")
    );
    eventually("another one writes", || {
        let now = listed(writer);
        let row = now.lines().nth(1)?;
        (!row.starts_with(&format!("{leader},"))).then_some(())
    });
    let route = "CALL dbms.routing.getRoutingTable({}, 'neo4j') YIELD servers \
                 UNWIND servers AS s UNWIND s.addresses AS address RETURN count(DISTINCT address)";
    assert_eq!(listed(route), "count(DISTINCT address)\n2\n");
    cluster.query(0, "CREATE (:N)").success();
    cluster
        .run(0, &["cluster", "drain", leader, "--undo"])
        .success();
    assert_eq!(listed(route), "count(DISTINCT address)\n3\n");
    let none = cluster.run(0, &["cluster", "drain", "9"]).failure(1);
    assert!(none.contains("the members are 1, 2, 3"), "{none}");
}

/// Takes a node out of the files of a member, which does not run.
fn damage(member: &Member) {
    let groups = member.retrograph.directory().join("data/groups");
    let named = std::fs::read_to_string(groups.join("1.store"));
    let store = groups.join(named.as_deref().unwrap_or("1").trim());
    let store = RocksStore::open(&store, &RocksOptions::default()).expect("it is there");
    let first = store
        .scan(Family::Element, &[], &[0xff], false)
        .expect("it is read");
    let mut batch = WriteBatch::default();
    batch.delete(Family::Element, first.key());
    drop(first);
    store.write(batch).expect("it is written");
    store.flush().expect("it is kept");
}

#[test]
fn a_copy_that_differs_from_most_is_taken_out_of_use() {
    let mut cluster = Cluster::of_three();
    cluster
        .query(0, "UNWIND range(1, 100) AS i CREATE (:N)-[:R]->(:N)")
        .success();
    let compare = ["cluster", "compare", "neo4j", "--output", "csv"];
    let rows = cluster.run(0, &compare).success();
    assert_eq!(rows.matches(",true,").count(), 3, "{rows}");
    assert!(
        rows.lines()
            .all(|row| row.ends_with(",300") || row.ends_with("elements")),
        "{rows}"
    );

    let damaged = (cluster.leader(0) + 1) % 3;
    let asked = (damaged + 1) % 3;
    cluster.members[damaged].stop();
    damage(&cluster.members[damaged]);
    cluster.members[damaged].start();
    eventually("it is found out", || {
        let rows = cluster.run(asked, &compare).out;
        (rows.matches(",false,").count() == 1).then_some(())
    });
    // What may write goes to the leader; a read is answered here, or would be.
    let mut client = cluster.connect(damaged);
    let read = run("MATCH (n) RETURN count(n)", Mode::Read);
    client.ask(read).expect("sent");
    let refused = client.answer().expect_err("it has no copy any more");
    let refused = refused.to_string();
    assert!(
        refused.contains("differs from those of the others"),
        "{refused}"
    );
    cluster.query(asked, "CREATE (:N)").success();
    let member = &mut cluster.members[damaged];
    member.kill();
    let refused = member.retrograph.run(&["serve"]).failure(3);
    assert!(refused.contains("join anew"), "{refused}");
}

#[test]
fn an_entry_that_cannot_be_applied_stops_its_graph_and_no_other() {
    let mut cluster = Cluster::of_three();
    cluster.query(0, "CREATE (:N), (:N)").success();
    cluster.query(0, "CREATE DATABASE other").success();
    let damaged = (cluster.leader(0) + 1) % 3;
    let read = |cluster: &Cluster, graph: &str, text: &str| {
        let mut read = run(text, Mode::Read);
        read.extra.database = Some(graph.to_owned());
        let mut client = cluster.connect(damaged);
        client.ask(read).expect("sent");
        client.answer().expect("it is read").0
    };
    read(&cluster, "neo4j", "MATCH (n) RETURN n");
    cluster.members[damaged].stop();
    damage(&cluster.members[damaged]);
    cluster.members[damaged].start();

    cluster.query(damaged, "MATCH (n) SET n.x = 1").success();
    eventually("it says what is wrong", || {
        let said = cluster.members[damaged].health();
        (said.contains("neo4j") && said.contains("cannot be applied")).then_some(())
    });
    let count = "MATCH (n) RETURN count(n)";
    eventually("nobody is sent there to read it", || {
        let readers = |graph: &str| {
            let table = format!(
                "CALL dbms.routing.getRoutingTable({{}}, '{graph}') YIELD servers \
                 RETURN [s IN servers WHERE s.role = 'READ' | s.addresses]"
            );
            let listed = cluster.query((damaged + 1) % 3, &table).success();
            listed.contains(&cluster.members[damaged].running().bolt)
        };
        (!readers("neo4j") && readers("other")).then_some(())
    });
    let before = read(&cluster, "neo4j", &format!("AS OF VERSION 1 {count}"));
    assert_eq!(only(&before), Some(&Value::Int(2)));
    let written = cluster.run(damaged, &["query", "other", "CREATE (:N)"]);
    written.success();
    assert_eq!(only(&read(&cluster, "other", count)), Some(&Value::Int(1)));
}

#[test]
fn each_member_makes_a_fork_of_its_own_copy() {
    let cluster = Cluster::of_three();
    cluster
        .query(0, "UNWIND range(1, 100) AS x CREATE (:N {x: x})")
        .success();
    let mut forks = 0;
    eventually("nobody is sent the fork", || {
        forks += 1;
        let fork = format!("fork{forks}");
        cluster
            .query(forks % 3, &format!("FORK GRAPH neo4j AS {fork}"))
            .success();
        let read = "MATCH (n:N) RETURN count(n) AS n, sum(n.x) AS x";
        let write = "CREATE (:N {x: 1})";
        for (written, member) in (0..3).enumerate() {
            let rows = cluster.run(member, &["query", &fork, read, "--output", "csv"]);
            let expected = format!("n,x\n{},{}\n", 100 + written, 5_050 + written);
            assert_eq!(rows.success(), expected);
            cluster.run(member, &["query", &fork, write]).success();
        }
        // What is sent is kept under another name. The graph itself has the first group.
        let is_own = |member: &Member| {
            let groups = member.retrograph.directory().join("data/groups");
            let group = forks + 1;
            let is_there = groups.join(group.to_string()).exists();
            is_there && !groups.join(format!("{group}.store")).exists()
        };
        cluster.members.iter().all(is_own).then_some(())
    });
    let count = cluster.query(0, "MATCH (n) RETURN count(n) AS n").success();
    assert_eq!(count, "n\n100\n");
}
