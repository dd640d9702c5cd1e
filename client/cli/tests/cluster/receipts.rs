//! Receipts and jobs in a cluster.

use std::ops::Range;
use std::time::Duration;

use retrograph_bolt::Value;
use retrograph_bolt::message::request::Mode;
use retrograph_bolt::value::map;
use retrograph_differential::generate::Generator;

use crate::cluster::{Cluster, eventually, run};

#[test]
fn what_members_answer_without_a_leader_is_stated_by_the_next_and_repeats() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let others = [1, 2].map(|next| (leader + next) % 3);
    cluster
        .query(0, "UNWIND range(1, 50) AS i CREATE (:N {i: i})")
        .success();
    cluster
        .run(0, &["receipts", "keep", "neo4j", "--for", "all"])
        .success();
    for member in others {
        eventually("it knows the policy", || {
            let listed = "CALL graph.receiptPolicies() YIELD share RETURN share = 1";
            let mut client = cluster.connect(member);
            let mut asked = run(listed, Mode::Read);
            asked.extra.database = Some("neo4j".to_owned());
            client.ask(asked).expect("sent");
            (client.answer().expect("it is read").0 == [[Value::Bool(true)]]).then_some(())
        });
    }
    let clients = others.map(|member| cluster.connect(member));
    cluster.members[leader].kill();
    for mut client in clients {
        for i in 0..20 {
            let mut read = run(
                &format!("AS OF VERSION 1 MATCH (n) WHERE n.i > {i} RETURN n"),
                Mode::Read,
            );
            if i == 0 {
                read.extra
                    .metadata
                    .insert("receipt".to_owned(), "promise".into());
            }
            client.ask(read).expect("sent");
            let (rows, summary) = client.answer().expect("it is read");
            assert_eq!(
                (rows.len(), summary.contains_key("promise")),
                (50 - i, i == 0)
            );
        }
    }
    let replayed = "CALL graph.receipts() YIELD id, query, run WHERE query STARTS WITH 'AS OF' \
                    CALL graph.replay(id) YIELD verdict RETURN verdict, count(*), count(DISTINCT run)";
    eventually("all are stated", || {
        let found = cluster.query(others[0], replayed).out;
        found.ends_with("\nidentical,40,2\n").then_some(())
    });
}

const SEED: u64 = 7;

/// Asks a member random questions while the graph changes, and gives how many had an answer.
fn ask_at_random(cluster: &Cluster, member: usize, numbers: Range<u64>) -> u64 {
    let mut client = cluster.connect(member);
    let mut is_answered = |text: &str, mode: Mode, purpose: &str| {
        let mut asked = run(text, mode);
        asked.parameters = map([
            ("int", Value::Int(2)),
            ("negative", Value::Int(-1)),
            ("float", Value::Float(1.5)),
            ("text", "ab".into()),
            ("truth", Value::Bool(true)),
            ("none", Value::Null),
            ("list", Value::List([1, 2, 3].map(Value::Int).into())),
            ("map", map([("a", Value::Int(1)), ("b", "x".into())]).into()),
        ]);
        asked.extra.metadata = map([("purpose", purpose)]);
        asked.extra.timeout = Some(Duration::from_millis(200));
        client.ask(asked).expect("sent");
        client.answer().is_ok()
    };
    let mut answered = 0;
    for number in numbers {
        // Random changes would have it grow until every question takes too long.
        if number % 100 == 1 {
            cluster.query(member, "MATCH (n) DETACH DELETE n").success();
            for statement in Generator::new(SEED, number - 1)
                .graph()
                .into_iter()
                .flatten()
            {
                is_answered(&statement, Mode::Write, "change");
            }
        }
        let mut generator = Generator::new(SEED, number);
        if generator.chance(1, 10) {
            is_answered(&generator.update(), Mode::Write, "change");
        }
        answered += u64::from(is_answered(&generator.query(), Mode::Read, "random"));
    }
    answered
}

#[test]
fn random_answers_of_two_leaders_repeat_at_a_third_member() {
    let count = std::env::var("RECEIPTS").map_or(200, |count| count.parse().expect("a number"));
    let mut cluster = Cluster::of_three();
    let first = cluster.leader(0);
    let keep = ["receipts", "keep", "neo4j", "--for", "all", "--required"];
    cluster.run(first, &keep).success();
    let mut answered = ask_at_random(&cluster, first, 1..count / 2);
    cluster.members[first].kill();
    let member = (first + 1) % 3;
    eventually("another one leads", || {
        (cluster.query(member, "CREATE ()").code == 0).then_some(())
    });
    let second = cluster.leader(member);
    answered += ask_at_random(&cluster, second, count / 2..count + 1);

    let replayed = "CALL graph.receipts() YIELD id, purpose WHERE purpose = 'random' \
                    CALL graph.replay(id) YIELD verdict RETURN verdict, count(*)";
    let verdicts = cluster.query(3 - first - second, replayed).success();
    println!("{answered} answers\n{verdicts}");
    let mut identical = 0;
    let counts = verdicts.lines().skip(1).map(|line| {
        let (verdict, count) = line.split_once(',').expect("two columns");
        let count: u64 = count.parse().expect("a number");
        match verdict {
            "identical" => identical = count,
            other => assert_eq!(other, "not replayable", "{verdicts}"),
        }
        count
    });
    // What failed behind its first rows is stated, too.
    assert!(counts.sum::<u64>() >= answered, "{answered}: {verdicts}");
    assert!(identical > count / 2, "{verdicts}");
}

#[test]
fn jobs_are_run_listed_and_proven_through_any_member() {
    let cluster = Cluster::of_three();
    let member = (cluster.leader(0) + 1) % 3;
    let here = &cluster.members[member].retrograph;
    let run = |line: &str| cluster.run(member, &line.split(' ').collect::<Vec<_>>());
    here.file("people.csv", "id:ID,name\n1,Ada\n2,Bob\n");
    run("import csv --graph neo4j --nodes people.csv").success();
    let listed = run("job list neo4j --output csv").success();
    assert!(listed.contains("import:neo4j:people,at rest,"), "{listed}");
    run("job watch import:neo4j:people").success();
    assert!(
        run("job show import:neo4j:others")
            .failure(1)
            .contains("no job")
    );
    assert!(
        run("job cancel index:neo4j:none")
            .failure(1)
            .contains("no job")
    );

    run("export neo4j --to g.jsonl --job january").success();
    here.file("g.manifest", &run("manifest neo4j january").success());
    let keys = cluster.members.iter().map(|member| {
        let path = member.retrograph.directory().join("data/signing.pub");
        std::fs::read_to_string(path).expect("the first start has made it")
    });
    here.file("all.pub", &keys.collect::<String>());
    let check = [
        "verify",
        "--manifest",
        "g.manifest",
        "--file",
        "g.jsonl",
        "--log-key",
        "all.pub",
    ];
    here.run(&check).success();
    let listed = run("job list neo4j --output csv").success();
    assert!(
        listed.contains("export:neo4j:january,complete,state,"),
        "{listed}"
    );

    here.file("q.cypher", "MATCH (p) RETURN p.name ORDER BY p.name");
    run("query neo4j --file q.cypher --output csv --job names --to names.csv").success();
    let names = std::fs::read_to_string(here.directory().join("names.csv"));
    assert_eq!(names.ok().as_deref(), Some("p.name\nAda\nBob\n"));
    cluster
        .query(member, "CREATE INDEX names FOR (p:P) ON (p.name)")
        .success();
    for job in [
        "import:neo4j:people",
        "query:neo4j:names",
        "index:neo4j:names",
    ] {
        here.file("g.manifest", &run(&format!("job manifest {job}")).success());
        let checked = here.run(&[&check[..3], &check[5..]].concat());
        assert!(checked.err.contains("is complete"), "{checked:#?}");
    }
    assert!(
        run("job manifest export:neo4j:none")
            .failure(1)
            .contains("no job")
    );
}

#[test]
fn a_verification_goes_on_at_the_next_leader_while_its_manifest_is_followed() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let member = (leader + 1) % 3;
    cluster
        .query(
            member,
            "UNWIND range(1, 500) AS i CREATE (:N {i: i})-[:R]->(:N)",
        )
        .success();
    for job in ["goes_on", "ended"] {
        cluster
            .query(member, &format!("CALL graph.verify('{job}')"))
            .success();
    }
    cluster.members[leader].kill();
    let run = |line: &str| cluster.run(member, &line.split(' ').collect::<Vec<_>>());
    eventually("another one leads", || {
        let shown = run("job show verification:neo4j:ended --output csv");
        shown.out.contains(",running,").then_some(())
    });
    run("job cancel verification:neo4j:ended").success();
    assert!(
        run("job verify neo4j ended")
            .failure(1)
            .contains("was cancelled")
    );
    let manifest = std::thread::scope(|scope| {
        let followed = scope.spawn(|| run("job manifest verification:neo4j:goes_on"));
        let verified = run("job verify neo4j goes_on");
        assert!(
            verified.err.contains("2000 index rows are right"),
            "{verified:#?}"
        );
        followed.join().expect("it ends").success()
    });
    assert!(
        manifest.ends_with("\"state\":\"complete\"}\n"),
        "{manifest}"
    );
}
