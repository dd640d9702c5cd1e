//! Patterns over a range of time leave out what has never met their conditions.

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use retrograph_engine::RunOptions;
use retrograph_graph::PageCacheOptions;
use retrograph_graph::ids::Version;
use retrograph_graph::value::text::to_text;

use crate::shortcuts::{Rows, Runner};

/// `@a.n` is a property, `#` the time of a commit.
const PATTERNS: [&str; 18] = [
    "MATCH (a:A) WHERE @a.n = 3",
    "MATCH (a) WHERE @a.n < 2 OR @a.name ENDS WITH '7'",
    "MATCH (a:B) WHERE @a.n IN [1, 2.0, null] AND @a.name CONTAINS '1'",
    "MATCH (a)-[r:R]->(b) WHERE @r.n = 4",
    "MATCH (a)<-[r]-(b) WHERE @r.n >= 38",
    "MATCH (a:A)-[r]-(b) WHERE @r.n = 4 AND @b.n > 20",
    "MATCH (a)-[r]->()<--(b) WHERE @b.k = 12",
    "MATCH (a:B)-[*0..2]->(b) WHERE @b.n = 5",
    "MATCH (a)-[r]->(b)-[s]->(a) WHERE @s.n < 9",
    "MATCH (a:A) OPTIONAL MATCH (a)-[r]->(b) WHERE @r.n = 6",
    "MATCH (a:A) MATCH (a)-[r]-(b) WHERE @b.n = 6",
    "UNWIND [1, 'x', 7, null, 1] AS n MATCH (a:A)-[r]->(b) WHERE @a.n = n AND @r.n < 20",
    "MATCH (a:A) WHERE @a.k < 3 MATCH (b) WHERE @b.n = a.n",
    "MATCH (a:A), (b:A) WHERE @a.k < 2 AND @b.n = a.n",
    "MATCH (a)-[r]->(b) WHERE ~system_to(r)~ IS NOT NULL",
    "MATCH (a)-[r]->(b) WHERE ~system_from(r)~ >= # AND ~system_to(b)~ <= #",
    "MATCH (a:A) WHERE # = ~system_to(a)~",
    "MATCH (a) WHERE # > ~system_from(a)~ AND ~system_from(a)~ > #",
];

/// A text as it is written, and in words that no block or commit answers.
fn spellings(text: &str) -> [String; 2] {
    let plain = ["a", "b", "r", "s"]
        .iter()
        .fold(text.to_owned(), |text, name| {
            text.replace(&format!("@{name}."), &format!("properties({name})."))
        });
    let plain = plain.replace("~system", "head([system").replace('~', "])");
    [text.replace(['@', '~'], ""), plain]
}

fn people(count: usize) -> [String; 2] {
    [
        format!("UNWIND range(0, {count} - 1) AS k CREATE (:A {{k: k, n: k % 40, name: 'n' + k}})"),
        format!(
            "MATCH (a:A), (b:A {{k: a.k * a.k % {count}}}) CREATE (a)-[:R {{n: a.k % 41}}]->(b), (b)-[:S {{n: a.k % 43}}]->(a)"
        ),
    ]
}

fn write(random: &mut SmallRng, has_times: bool) -> String {
    let [k, n, every] = [0..150, 0..40, 2..60].map(|range| random.random_range(range));
    let some = format!("MATCH (a) WHERE (a.k + {k}) % {every} = 0");
    let one = format!("MATCH (a {{k: {k}}})");
    match random.random_range(0..if has_times { 12 } else { 9 }) {
        0 | 1 => format!("{some} SET a.n = (a.k + {n}) % 40"),
        2 => format!("{some} SET a:B, a.name = 'm' + (a.k + {n})"),
        3 => format!("{one} REMOVE a:A, a:B, a.n"),
        4 => format!("{some} MATCH (a)-[r]->() SET r.n = (r.n + {n}) % 41"),
        5 => format!("{one}-[r]-() DELETE r"),
        6 => format!("{one} DETACH DELETE a"),
        7 | 8 => format!("{one} CREATE (a)<-[:R {{n: 4}}]-(:A:B {{k: {k}, n: {n}}})"),
        9 => format!("{one} SET a.n = 3 VALID FROM date('2001-01-01') TO date('2002-01-01')"),
        10 => format!("{one}-[r]->() SET r.n = 4 VALID FROM date('2200-01-01')"),
        _ => format!("{one}-[r]->() DELETE r VALID FROM date('2201-01-01')"),
    }
}

/// The text of the time of a commit.
fn time_of(runner: &Runner, version: u64) -> String {
    let rows = runner.rows(&format!(
        "CALL graph.versions({version}, {version}) YIELD time RETURN time"
    ));
    let retrograph_engine::Output::Value(time) = &rows[0][0] else {
        unreachable!("a time is a value")
    };
    format!(
        "datetime('{}')",
        to_text(time).to_string().trim_matches('\'')
    )
}

/// The rows of a query, and how often it found a page or read a row.
fn profile(runner: &Runner, text: &str) -> (Rows, u64) {
    let ran = runner.run(&format!("PROFILE {text}"), &RunOptions::default());
    let (rows, summary) = ran.expect(text);
    let steps = summary.profile.iter().flatten();
    (
        rows,
        steps.map(|step| step.page_hits + step.store_reads).sum(),
    )
}

#[test]
fn conditions_change_no_row_of_a_range_whichever_pages_there_are() {
    let mut compared = [0; PATTERNS.len()];
    for seed in 0..6 {
        let mut random = SmallRng::seed_from_u64(seed);
        let runner = Runner::with_page_cache(PageCacheOptions {
            misses: 1,
            delta_rows: [2, 512][seed as usize % 2],
            background: false,
            ..PageCacheOptions::default()
        });
        people(150).iter().for_each(|text| drop(runner.rows(text)));
        for step in 0..72 {
            // Some stated times are refused.
            let _ = runner.run(&write(&mut random, seed % 3 == 2), &RunOptions::default());
            let (horizon, latest) = (runner.graph.horizon().0, runner.graph.latest().0);
            let first = random.random_range(horizon.max(1)..=latest);
            match random.random_range(0..24) {
                0 => runner.graph.clear_images(),
                1 if seed > 3 => runner.graph.retain_from(Version(first)).unwrap(),
                2..12 => runner.graph.build_images().unwrap(),
                _ => {}
            }
            let last = random.random_range(first..=latest);
            let ranges = [
                "SYSTEM_TIME ALL".to_owned(),
                format!("SYSTEM_TIME BETWEEN {first} AND {last}"),
                format!("SYSTEM_TIME BETWEEN {last} AND {latest}"),
                "VALID_TIME ALL".to_owned(),
                format!(
                    "VALID_TIME BETWEEN {} AND {}",
                    time_of(&runner, first),
                    time_of(&runner, last)
                ),
            ];
            for (place, pattern) in PATTERNS.iter().enumerate().skip(step % 6).step_by(6) {
                let range = &ranges[random.random_range(0..ranges.len())];
                let mut text = format!("FOR {range} {pattern} RETURN *");
                while text.contains('#') {
                    let time = time_of(&runner, random.random_range(first..=latest));
                    text = text.replacen('#', &time, 1);
                }
                let [found, expected] = spellings(&text).map(|text| runner.rows(&text));
                assert!(found == expected, "seed {seed}, step {step}: {text}");
                compared[place] += found.len();
            }
        }
    }
    assert!(compared.iter().all(|rows| *rows > 10), "{compared:?}");
}

#[test]
fn a_range_with_conditions_looks_at_few_elements() {
    let runner = Runner::with_page_cache(PageCacheOptions {
        misses: 1,
        background: false,
        ..PageCacheOptions::default()
    });
    people(3_000)
        .iter()
        .for_each(|text| drop(runner.rows(text)));
    for k in 0..20 {
        runner.rows(&format!(
            "MATCH (a:A {{k: {k}}})-[r:R]->() SET a.n = 100 + a.k, r.n = 100 + a.k"
        ));
    }
    let time = time_of(&runner, 20);
    for text in [
        "SYSTEM_TIME ALL MATCH (a:A) WHERE @a.n = 107",
        "VALID_TIME ALL MATCH (a) WHERE @a.name STARTS WITH 'n299'",
        "SYSTEM_TIME BETWEEN 5 AND 9 MATCH ()-[r:R]->() WHERE @r.n > 100",
        "SYSTEM_TIME ALL MATCH (:A)-[:R]->()-[:S]->(b) WHERE @b.n = 107",
        "SYSTEM_TIME ALL UNWIND [107, 108] AS n MATCH (a:A) WHERE @a.n = n",
        "SYSTEM_TIME BETWEEN 5 AND 9 MATCH ()-[r]->() WHERE ~system_to(r)~ IS NOT NULL",
        &format!("SYSTEM_TIME ALL MATCH (a:A) WHERE ~system_from(a)~ > {time}"),
    ] {
        let [(rows, work), (expected, all)] =
            spellings(&format!("FOR {text} RETURN *")).map(|text| {
                for _ in 0..3 {
                    runner.rows(&text);
                    runner.graph.build_images().unwrap();
                }
                profile(&runner, &text)
            });
        assert!(!rows.is_empty() && rows == expected, "{text}");
        assert!(20 * work < all, "{text}: {work} of {all}");
    }
}

#[test]
fn rows_share_what_is_known_of_a_range() {
    let runner = Runner::new(&people(5_000).each_ref().map(String::as_str));
    let text = "FOR SYSTEM_TIME BETWEEN 2 AND 2 MATCH (a:A) MATCH (a)-[r]->() WHERE @r.n = 42 RETURN count(*)";
    let [(rows, work), (expected, all)] = spellings(text).map(|text| profile(&runner, &text));
    assert_eq!(rows, expected);
    assert!(3 * work < all, "{work} of {all}");
}

#[test]
fn a_range_of_valid_time_has_what_holds_at_one_of_its_instants() {
    let runner = Runner::with_page_cache(PageCacheOptions {
        misses: 1,
        background: false,
        ..PageCacheOptions::default()
    });
    for text in [
        "UNWIND range(0, 599) AS k CREATE (:A {k: k}) VALID FROM date({year: 1999 + k / 598 * 20})",
        "MATCH (a:A), (b:A {k: (a.k + 1) % 590}) WHERE a.k < 590 CREATE (a)-[:R {k: a.k}]->(b) VALID FROM date({year: 2000 + a.k % 20}) TO date({year: 2001 + a.k % 20})",
        "MATCH (a:A {k: 1}), (b:A {k: 2}) CREATE (a)-[:R {k: 700}]->(b), (b)-[:R {k: 701}]->(a)",
        "MATCH ()-[r {k: 700}]->() SET r.k = 702 VALID FROM date('2200-01-01') TO date('2201-01-01')",
        "MATCH (a:A {k: 1}) CREATE (a)-[:R {k: 703}]->(a) VALID FROM date('2002-01-01')",
        "MATCH ()-[r {k: 703}]->() DELETE r VALID FROM date('2004-01-01')",
        "MATCH ()-[r {k: 701}]->() DELETE r",
    ] {
        runner.rows(text);
    }
    let latest = runner.graph.latest().0;
    let years = (1998..2022).map(|year| format!("datetime('{year}-01-01')"));
    let instants =
        Vec::from_iter(years.chain((1..=latest).map(|version| time_of(&runner, version))));
    let pattern = "MATCH ()-[r]->() RETURN DISTINCT id(r) AS id";
    for _ in 0..3 {
        // Nothing begins or ends between two of them.
        for pair in instants.windows(2) {
            let [from, to] = [&pair[0], &pair[1]];
            let at =
                |instant| format!("CALL {{ FOR VALID_TIME AS OF {instant} {pattern} }} RETURN id");
            for (range, expected) in [
                (format!("FROM {from} TO {to}"), at(from)),
                (
                    format!("BETWEEN {from} AND {to}"),
                    format!("{} UNION {}", at(from), at(to)),
                ),
            ] {
                assert_eq!(
                    runner.rows(&format!("FOR VALID_TIME {range} {pattern} ORDER BY id")),
                    runner.rows(&format!("CALL {{ {expected} }} RETURN id ORDER BY id")),
                    "{range}"
                );
            }
        }
        runner.graph.build_images().unwrap();
    }
    let [short, all] = ["FROM date('2007-01-01') TO date('2008-01-01')", "ALL"]
        .map(|range| profile(&runner, &format!("FOR VALID_TIME {range} {pattern}")).1);
    assert!(5 * short < all, "{short} of {all}");
}
