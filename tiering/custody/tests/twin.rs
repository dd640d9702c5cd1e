//! A graph with personal properties answers as a twin with plain ones does, and stores none of their values.

use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

use crate::support::Site;

const SECRET: &str = "s3cr3t";
const YEARS: [u32; 4] = [2000, 2010, 2200, 2300];

fn some_value(random: &mut ChaCha8Rng) -> String {
    match random.random_range(0..8) {
        0 => "null".to_owned(),
        1 => "7".to_owned(),
        2 => "7.0".to_owned(),
        3 => format!("['{SECRET}', 'x']"),
        other => format!("'{SECRET}{other}'"),
    }
}

/// A write to a few elements. Some fail, in both graphs alike.
fn some_write(random: &mut ChaCha8Rng, k: u32, latest: u64, has_times: bool) -> String {
    let first = random.random_range(0..3);
    let range = format!(
        "FROM '{}-01-01' TO '{}-01-01'",
        YEARS[first],
        YEARS[random.random_range(first + 1..4)]
    );
    let valid = match random.random_range(0..4) {
        0 if has_times => format!("VALID {range}"),
        1 if has_times => "VALID FROM '2000-01-01'".to_owned(),
        _ => String::new(),
    };
    let (value, some) = (
        some_value(random),
        format!("MATCH (n:P WHERE n.k % 3 = {})", random.random_range(0..3)),
    );
    match random.random_range(0..16) {
        0..=2 => format!("CREATE (:P {{k: {k}, e: {value}}}) {valid}"),
        3 => format!("CREATE (n {{k: {k}, e: {value}}}) {valid} SET n:P"),
        4 => format!("UNWIND [1, 2] AS twice MERGE (n:P {{e: {value}}}) ON CREATE SET n.k = {k}"),
        5 | 6 => format!("{some} SET n.e = {value} {valid}"),
        7 => format!("{some} SET n = {{k: n.k, e: n.e, f: {k}}}"),
        8 => format!("{some} SET n += properties(n)"),
        9 => format!("{some} REMOVE n.e {valid}"),
        10 => format!("{some} WITH n ORDER BY n.k LIMIT 1 DETACH DELETE n {valid}"),
        11 | 12 => format!(
            "{some}, (m:P) WITH n, m ORDER BY n.k, m.k DESC LIMIT 1 CREATE (n)-[:R {{k: {k}, e: {value}}}]->(m) {valid}"
        ),
        13 => format!(
            "MATCH ()-[r:R {{e: {}}}]->() SET r.e = {value} {valid}",
            some_value(random)
        ),
        14 => format!(
            "CALL graph.restoreAll({}) YIELD id RETURN count(id)",
            random.random_range(2..=latest)
        ),
        _ => format!("{some} WITH n ORDER BY n.k LIMIT 1 SET n:L{}", k % 2),
    }
}

fn reads(value: &str) -> Vec<String> {
    let mut all = vec![
        format!("MATCH (n:P {{e: {value}}}) RETURN n.k"),
        format!("MATCH (n:P) WHERE n.e IN [{value}, 7, '{SECRET}4'] RETURN n.k"),
        format!("MATCH (n) WHERE n.e = {value} RETURN count(n)"),
        format!("MATCH ()-[r:R {{e: {value}}}]-(n) RETURN r.k, n.e"),
        format!("MATCH (n:P) WHERE n.e STARTS WITH '{SECRET}' OR n.e > 3 RETURN n.k"),
    ];
    all.extend(
        [
            "MATCH (n:P) RETURN n, keys(n), size(keys(n))",
            "MATCH (n:P) WHERE n.e IS NULL RETURN count(*)",
            "MATCH (n:P) RETURN count(n.e), count(DISTINCT n.e)",
            "MATCH (n:P) WHERE n.e = 7 RETURN toFloat(sum(n.e))",
            "MATCH (n:P) RETURN n.k ORDER BY n.e, n.k LIMIT 2",
            "MATCH p = (a:P)-[r]->(b) RETURN p, r.e, a.e = b.e",
            "MATCH (a:P), (b:P {e: a.e}) RETURN a.k, b.k",
        ]
        .map(str::to_owned),
    );
    all
}

fn compare(site: &Site, text: &str, seed: u64) {
    let [sealed, plain] = ["g", "twin"].map(|graph| {
        let rows = site
            .run(None, graph, text, &[])
            .map_err(|error| assert!(!error.contains("syntax"), "{text}: {error}"));
        rows.map(|rows| {
            let mut rows = Vec::from_iter(rows.iter().map(|row| format!("{row:?}")));
            rows.sort();
            rows
        })
    });
    assert_eq!(sealed, plain, "seed {seed}: {text}");
}

#[test]
fn sealed_properties_read_as_plain_ones_at_every_version_and_valid_time() {
    for seed in 0..8 {
        let (site, mut random, has_times) =
            (Site::new(), ChaCha8Rng::seed_from_u64(seed), seed % 2 == 1);
        let twin = site.database.create_graph("twin").unwrap();
        site.owner("g", "CREATE CONSTRAINT FOR (n:P) REQUIRE n.e IS PERSONAL");
        site.owner(
            "g",
            "CREATE CONSTRAINT FOR ()-[r:R]-() REQUIRE r.e IS PERSONAL",
        );
        site.owner("twin", "CREATE CONSTRAINT FOR (n:P) REQUIRE n.e IS :: STRING | INTEGER | FLOAT | LIST<STRING NOT NULL>");
        site.owner("twin", "CREATE CONSTRAINT FOR ()-[r:R]-() REQUIRE r.e IS :: STRING | INTEGER | FLOAT | LIST<STRING NOT NULL>");
        let graph = site.database.graph("g").unwrap();
        for k in 0..60 {
            let write = some_write(&mut random, k, twin.latest().0, has_times);
            compare(&site, &write, seed);
            assert_eq!(graph.latest(), twin.latest(), "seed {seed}: {write}");
            if k == 30 {
                site.move_to_cold("g", graph.latest());
            }
            if k % 20 == 10 {
                graph.warm().unwrap();
            }
            let version = random.random_range(2..=twin.latest().0);
            let year = YEARS[random.random_range(0..4)] + 1;
            let valid = if has_times {
                format!("FOR VALID_TIME AS OF date('{year}-01-01')")
            } else {
                String::new()
            };
            for read in reads(&some_value(&mut random)) {
                compare(&site, &read, seed);
                compare(
                    &site,
                    &format!("{valid} AS OF VERSION {version} {read}"),
                    seed,
                );
            }
        }
        for read in [
            "FOR SYSTEM_TIME ALL MATCH (n:P) RETURN n.k, n.e".to_owned(),
            format!("FOR SYSTEM_TIME ALL MATCH (n:P {{e: '{SECRET}5'}}) RETURN n.k"),
            "FOR VALID_TIME ALL MATCH (n:P) RETURN n.k, properties(n)".to_owned(),
            format!("FOR VALID_TIME ALL MATCH (n:P) WHERE n.e = '{SECRET}6' RETURN n.k"),
            "MATCH (n:P) CALL graph.history(n) YIELD version, change RETURN n.k, version, change"
                .to_owned(),
            "CALL graph.diff(5, 15) YIELD change, before, after RETURN change, before.properties, after.properties, [it IN after.times | it.properties]"
                .to_owned(),
        ] {
            site.owner("g", &read);
            compare(&site, &read, seed);
        }
        graph.verify().unwrap();
        assert!(
            site.stores("twin", SECRET) && !site.stores("g", SECRET),
            "seed {seed}"
        );
    }
}
