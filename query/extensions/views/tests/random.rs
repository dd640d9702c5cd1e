//! Under random writes, corrections of valid time, changes of policy and restarts, each view equals its plain query.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use retrograph_engine::{AsOf, RunOptions};
use retrograph_graph::ids::{SystemTime, Version};

use crate::support::Site;

const VIEWS: [&str; 8] = [
    "MATCH (a:A)-[:R]->()<-[:R]-(b) RETURN a, b, count(*)",
    "MATCH (a)-[r:R|S]-(b:B) WHERE a.x < b.x RETURN a.x, b, count(r.w), sum(r.w)",
    "MATCH (a)-[:R]->(b)-[:S]->(c)-->(a) RETURN a, count(*)",
    "MATCH REPEATABLE ELEMENTS (a:!B)-[r]-(b)-[:S]-(c) WHERE a <> c RETURN r, labels(c), sum(a.x * c.x)",
    "MATCH (a:A), (b:B {x: 1}) RETURN a.x, b.y",
    "MATCH ()-[r:S]->() RETURN count(*), sum(r.w), sum(r.d)",
    "MATCH (a:B)-[r:R]->() RETURN a, avg(r.w), count(DISTINCT r.w)",
    "MATCH (a:A)-[:R*1..2]->(b) RETURN a.id, count(DISTINCT b)",
];

/// These need the rows of the views in another form.
const QUERIES: [&str; 4] = [
    "MATCH (q:B)-[e:S|R]-(p) WHERE q.x > p.x RETURN sum(e.w)",
    "MATCH (p)-[:R]->()<-[:R]-(q:A) WHERE p.x > 0 RETURN q.x, count(*)",
    "MATCH (p)-[:R]->()<-[:R]-(q:A) RETURN p.id, q.y",
    "MATCH (q:B)-[e:S|R]-(p) WHERE q.x > p.x RETURN q.y, count(e.w), count(*)",
];

const WEIGHTS: [&str; 10] = [
    "1", "-3", "0.1", "0.2", "1e16", "-1e16", "-0.0", "null", "7", "1.0 / 0",
];

const POLICIES: [&str; 3] = [
    "READ {x} ON GRAPH films NODES B",
    "TRAVERSE ON GRAPH films RELATIONSHIPS S",
    "READ {unrelated} ON GRAPH films",
];

const HOUR: i64 = 3_600_000_000;

fn write(random: &mut StdRng, has_valid_time: bool) -> String {
    let mut pick = |among: &[&'static str]| *among.choose(random).unwrap();
    let (label, kind, weight, small) = (
        pick(&["A", "B"]),
        pick(&["R", "S"]),
        pick(&WEIGHTS),
        pick(&["0", "1", "2", "null"]),
    );
    let [a, b] = [0; 2].map(|_| random.random_range(0..8));
    // Some periods begin or end while the test runs.
    let instant = |random: &mut StdRng| {
        format!(
            "datetime() + duration({{milliseconds: {}}})",
            [-9_000_000, -40, 15, 60, 5_000_000].choose(random).unwrap()
        )
    };
    let valid = match random.random_range(0..4) {
        0 if has_valid_time => format!("VALID FROM {}", instant(random)),
        1 if has_valid_time => format!(
            "VALID FROM {0} TO {0} + duration({{milliseconds: {1}}})",
            instant(random),
            [30, 7_000_000].choose(random).unwrap()
        ),
        _ => String::new(),
    };
    match random.random_range(0..14) {
        0 | 1 => format!("MERGE (n:{label} {{id: {a}}}) SET n.x = {small}"),
        2..=5 => format!(
            "MATCH (a {{id: {a}}}), (b {{id: {b}}}) CREATE (a)-[:{kind} {{w: {weight}, d: duration({{months: {a}, seconds: {b}.5}})}}]->(b) {valid}"
        ),
        6 => format!("MATCH (n {{id: {a}}}) SET n.x = {small}, n.y = {b} {valid}"),
        7 => format!("MATCH (n {{id: {a}}}) SET n:{label} {valid}"),
        8 => format!("MATCH (n {{id: {a}}}) REMOVE n:{label} {valid}"),
        9 => format!("MATCH ({{id: {a}}})-[r:{kind}]->() SET r.w = {weight} {valid}"),
        10 => format!("MATCH ({{id: {a}}})-[r:{kind}]->() DELETE r {valid}"),
        11 => format!("MATCH (n:{label} {{id: {a}}}) DETACH DELETE n {valid}"),
        12 => format!(
            "CREATE (n:{label} {{id: {a}, x: {small}}})-[:{kind} {{w: {weight}}}]->(n) {valid}"
        ),
        _ => format!("MATCH (n:{label}) SET n.x = (n.x + 1) % 3, n.unrelated = {b}"),
    }
}

fn run(seed: u64, steps: usize) {
    let (mut random, mut site) = (StdRng::seed_from_u64(seed), Site::new());
    site.owner("UNWIND range(0, 7) AS id CREATE (:A:B {id: id, x: id % 3})");
    for (number, query) in VIEWS.iter().enumerate() {
        site.owner(&format!("CREATE MATERIALIZED VIEW v{number} AS {query}"));
    }
    let (mut written, mut served) = (0, [0; 4]);
    for step in 0..steps {
        for _ in 0..random.random_range(1..3) {
            // A relationship cannot hold while one of its nodes does not, so some writes are refused.
            let text = write(&mut random, step > steps / 4);
            let ran = site.text(None, &text);
            eprintln!(
                "seed {seed}, step {step}, version {}: {text}: {ran:?}",
                site.graph().latest().0
            );
            written += usize::from(ran.is_ok());
        }
        match random.random_range(0..24) {
            0 => site = site.reopened(),
            1 | 2 => drop(site.owner(&format!(
                "DENY {} TO fan",
                POLICIES.choose(&mut random).unwrap()
            ))),
            3..=5 => POLICIES
                .iter()
                .for_each(|policy| drop(site.owner(&format!("REVOKE DENY {policy} FROM fan")))),
            _ => {}
        }
        let (owner, latest) = (site.options(None), site.graph().latest());
        for text in VIEWS.iter().chain(&QUERIES) {
            assert!(
                site.compare(&owner, text),
                "seed {seed}, step {step}: not served: {text}"
            );
        }
        let past = Version(latest.0.saturating_sub(random.random_range(0..6)));
        let instant = |hours: i64| Some(SystemTime(site.graph().now().0 + hours * HOUR));
        let others = [
            site.options(Some("ana")),
            RunOptions {
                as_of: Some(AsOf::Version(past)),
                ..owner.clone()
            },
            RunOptions {
                valid_at: instant(2),
                ..owner.clone()
            },
            RunOptions {
                valid_at: instant(-1),
                ..owner.clone()
            },
        ];
        for (options, served) in others.iter().zip(&mut served) {
            *served += VIEWS
                .iter()
                .filter(|text| site.compare(options, text))
                .count();
        }
    }
    assert!(written > steps, "{written} writes");
    assert!(
        served[..3].iter().all(|count| *count > steps) && served[3] == 0,
        "{served:?}"
    );
}

#[test]
fn each_view_equals_its_query_at_every_version() {
    let seeds = std::env::var("RETROGRAPH_VIEW_SEEDS").map_or(2, |count| count.parse().unwrap());
    (0..seeds).for_each(|seed| run(seed, 80));
}
