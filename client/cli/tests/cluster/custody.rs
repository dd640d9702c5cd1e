//! Holds, erasure and escrow across members and failovers, through the command line.

use std::fs;

use crate::cluster::rights::PASSWORD;
use crate::cluster::{Cluster, eventually};
use crate::support::Outcome;

/// A cluster whose commands share one folder of files.
struct Shared(Cluster);

impl Shared {
    fn new(users: &[&str]) -> Self {
        let shared = Self(Cluster::of_three());
        shared.0.query(0, "CREATE ROLE ombudsperson").success();
        for user in users {
            shared
                .0
                .query(
                    0,
                    &format!("CREATE USER {user} SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED"),
                )
                .success();
            shared.0.members[0]
                .retrograph
                .file(user, &format!("{user}:{PASSWORD}"));
        }
        shared
            .0
            .query(0, "GRANT ROLE ombudsperson TO olga")
            .success();
        for key in ["ana.key", "ben.key", "ida.key"] {
            shared.0.members[0]
                .retrograph
                .run(&["escrow", "keygen", key])
                .success();
        }
        shared
    }

    /// Runs a command, whose words contain no spaces, at a member.
    fn run(&self, member: usize, user: &str, command: &str, more: &[&str]) -> Outcome {
        let credential = if user == "admin" {
            &self.0.credential
        } else {
            user
        };
        let server = [
            "--server",
            &self.0.members[member].running().grpc,
            "--credential",
            credential,
        ];
        self.0.members[0].retrograph.run(&Vec::from_iter(
            command.split(' ').chain(more.iter().copied()).chain(server),
        ))
    }

    /// The first value that a command prints.
    fn first(&self, member: usize, user: &str, command: &str, more: &[&str]) -> String {
        let out = self
            .run(
                member,
                user,
                command,
                &[more, &["--output", "csv"]].concat(),
            )
            .success();
        out.lines()
            .nth(1)
            .and_then(|row| row.split(',').next())
            .expect("a row")
            .to_owned()
    }

    /// Writes the keys of all members to `all.pub`.
    fn gather_signing_keys(&self) {
        let keys = self.0.members.iter().filter_map(|member| {
            fs::read_to_string(member.retrograph.directory().join("data/signing.pub")).ok()
        });
        self.0.members[0]
            .retrograph
            .file("all.pub", &keys.collect::<String>());
    }

    /// Kills the leader, and returns it and a member that has a new one.
    fn fail_over(&mut self) -> (usize, usize) {
        let asked = (0..3)
            .find(|member| self.0.members[*member].running.is_some())
            .expect("one runs");
        let dead = self.0.leader(asked);
        self.0.members[dead].kill();
        let other = (dead + 1) % 3;
        eventually("another member leads", || {
            (self.0.query(other, "CREATE ()").code == 0).then_some(())
        });
        (dead, other)
    }
}

#[test]
#[ignore = "slow: make test-long"]
fn an_erasure_waits_for_a_hold_and_is_final_only_when_every_member_has_destroyed_the_key() {
    let mut shared = Shared::new(&["olga"]);
    let keys = format!(
        "file://{}/keys",
        shared.0.members[0].retrograph.directory().display()
    );
    let create = "keyring create --custodian ana.pub --custodian ben.pub --output csv --backup";
    let refusal = shared.run(1, "admin", create, &[&keys]).err;
    let (_, request) = refusal.split_once("approval approve ").expect(&refusal);
    shared
        .run(2, "olga", "approval approve", &[&request[..12]])
        .success();
    let created = shared.run(1, "admin", create, &[&keys]).success();
    assert_eq!(created.matches(".escrow").count(), 3, "{created}");
    shared
        .0
        .query(
            2,
            "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.email IS PERSONAL",
        )
        .success();
    shared
        .0
        .query(
            2,
            "CREATE (:Person {id: 1, email: 'one'}), (:Person {id: 2, email: 'two'})",
        )
        .success();
    let emails = |shared: &Shared, member| {
        shared
            .0
            .query(member, "MATCH (p:Person) RETURN collect(p.email) AS all")
            .success()
    };
    (0..3).for_each(|member| {
        assert_eq!(
            emails(&shared, member),
            "all\n\"[\"\"one\"\",\"\"two\"\"]\"\n"
        )
    });
    let subject = "MATCH (p:Person {email: 'two'}) RETURN p";
    let hold = shared.first(
        1,
        "admin",
        "hold place neo4j --case 12 --authority court --query",
        &[subject],
    );
    let erasure = shared.run(2, "admin", "erase neo4j --subject", &[subject]);
    assert!(
        erasure.err.contains(&hold) && erasure.out.contains("deferred"),
        "{erasure:?}"
    );

    let (dead, other) = shared.fail_over();
    assert!(
        shared
            .0
            .query(other, "DROP DATABASE neo4j")
            .failure(1)
            .contains(&hold)
    );
    let release = format!("hold release {hold} --reason closed --output csv");
    let pending = shared.run(other, "admin", &release, &[]).success();
    shared
        .run(
            other,
            "olga",
            "approval approve",
            &[pending.trim().rsplit(',').next().expect("an id")],
        )
        .success();
    assert!(
        shared
            .run(other, "admin", &release, &[])
            .success()
            .contains("released")
    );
    let state = |shared: &Shared| {
        shared
            .run(other, "admin", "erasure list --output csv", &[])
            .success()
    };
    assert!(state(&shared).contains(",erased,"), "{}", state(&shared));
    assert!(
        !emails(&shared, other).contains("two") && !emails(&shared, (dead + 2) % 3).contains("two")
    );

    let keyring = |shared: &Shared, member: usize| {
        fs::read(
            shared.0.members[member]
                .retrograph
                .directory()
                .join("data/keyring"),
        )
        .expect("it has one")
    };
    assert_ne!(keyring(&shared, dead), keyring(&shared, other));
    shared.0.members[dead].start();
    eventually("the erasure is final", || {
        state(&shared)
            .lines()
            .nth(1)?
            .contains(",final,")
            .then_some(())
    });
    assert!(
        (0..3).all(|member| keyring(&shared, member) == keyring(&shared, 0)
            && emails(&shared, member).contains("one"))
    );
    assert!(!emails(&shared, dead).contains("two"));
    let id = shared.first(0, "admin", "erasure list", &[]);
    let record = shared.run(0, "admin", "erasure record", &[&id]).success();
    shared.gather_signing_keys();
    let verify = |record: &str| {
        let first = &shared.0.members[0].retrograph;
        first.run(&[
            "erasure",
            "verify",
            &first.file("record", record),
            "--log-key",
            "all.pub",
        ])
    };
    assert!(
        verify(&record.replace('\n', "\r\n"))
            .success()
            .contains("\"final\": true")
    );
    verify(&record.replace("neo4j", "other")).failure(1);
}

#[test]
fn a_release_from_escrow_goes_on_after_a_failover() {
    let mut shared = Shared::new(&["olga", "ana", "ben", "ida"]);
    let folder = shared.0.members[0].retrograph.directory().to_owned();
    fs::write(folder.join("minutes"), "the minutes").expect("it is written");
    shared.run(1, "ana", "escrow enrol ana.pub", &[]).success();
    shared.run(2, "ben", "escrow enrol ben.pub", &[]).success();
    let deposit = shared.first(0, "ida", "escrow deposit minutes --custodian ana --custodian ben --description Minutes --receipt deposit.cose", &[]);
    let request = shared.first(
        1,
        "ida",
        "escrow request --key ida.pub --reason hearing --receipt request.cose",
        &[&deposit],
    );
    shared
        .run(2, "olga", "approval approve", &[&request])
        .success();
    assert!(
        shared
            .run(0, "ana", "escrow unlock --key ben.key", &[&request])
            .failure(1)
            .contains("custodian `ana`")
    );
    assert!(
        shared
            .run(
                0,
                "ana",
                "escrow unlock --key ana.key --for ben.pub",
                &[&request]
            )
            .failure(1)
            .contains("another key")
    );
    shared
        .run(
            0,
            "ana",
            "escrow unlock --key ana.key --for ida.pub --receipt ana.cose",
            &[&request],
        )
        .success();

    let (_, other) = shared.fail_over();
    let release = "escrow release --key ida.key --to released --receipt release.cose";
    assert!(
        shared
            .run(other, "ida", release, &[&request])
            .failure(1)
            .contains("waits for ben")
    );
    shared
        .run(
            other,
            "ben",
            "escrow unlock --key ben.key --receipt ben.cose",
            &[&request],
        )
        .success();
    shared.run(other, "ida", release, &[&request]).success();
    assert_eq!(
        fs::read_to_string(folder.join("released")).expect("it is there"),
        "the minutes"
    );

    let first = &shared.0.members[0].retrograph;
    shared.gather_signing_keys();
    for step in ["request.cose", "ana.cose", "ben.cose", "release.cose"] {
        assert!(
            first
                .run(&["verify", step, "--log-key", "all.pub"])
                .success()
                .contains(&request)
        );
    }
    let proof = |file| {
        first.run(&[
            "escrow",
            "verify",
            "deposit.cose",
            "--file",
            file,
            "--log-key",
            "all.pub",
        ])
    };
    proof("released").success();
    proof("ana.pub").failure(1);
}
