//! Damaged files: every row is loaded or rejected, and none is both.

use std::collections::BTreeSet;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use retrograph_graph::Graph;
use retrograph_ingest::csv::{CsvOptions, CsvSource};
use retrograph_ingest::{Event, LoadOptions, Source};

use crate::load::support::{Watch, import, lenient, load_text, query, with_files};

const LINE_ENDS: [&str; 3] = ["\n", "\r\n", "\r"];

#[test]
fn a_stray_quote_costs_its_own_line() {
    for (rows, ids, places) in [
        (&b"1,Ann\n2,\"Bo\n3,Cy\n4,Di\n"[..], "1 3 4", &[(3, 3)][..]),
        (b"1,Ann\r\n2,\"Bo\r\n3,Cy\r\n4,Di", "1 3 4", &[(3, 3)]),
        (b"1,Ann\r2,\"Bo\r3,Cy\r4,Di\r", "1 3 4", &[(3, 3)]),
        (
            b"1,Ann\n2,\"Bo\n3,Cy\n4,\"Di\"\n5,Ed\n",
            "1 3 4 5",
            &[(3, 3)],
        ),
        (b"1,\"A\n2,\"B\n3,C\n", "3", &[(2, 3), (3, 3)]),
        // A sound record with a bad byte is one reject, and its further lines are no rows.
        (b"1,\"a\xFF\n9,b\nc\"\n2,Bo\n", "2", &[(2, 5)]),
    ] {
        let (graph, rejects) = load_text(&[b"id:ID,name\n", rows].concat(), &CsvOptions::default());
        let loaded = query(&graph, "MATCH (p) RETURN p.id ORDER BY p.id", None);
        let rejected: Vec<_> = rejects
            .iter()
            .map(|it| (it.place.line, it.place.column))
            .collect();
        assert_eq!((&*loaded.concat().join(" "), &rejected[..]), (ids, places));
    }
    let hopeless = "a,b\n".to_owned() + &"x\",\"y\n".repeat(100);
    let error = import(&[&hopeless], &[], &CsvOptions::default())
        .err()
        .unwrap();
    assert!(error.contains("--quote none"), "{error}");
}

fn draw<T: Copy>(random: &mut ChaCha8Rng, from: &[T]) -> T {
    from[random.random_range(0..from.len())]
}

/// The rows of a sound file, each with the id `r` and its number.
fn sound_rows(random: &mut ChaCha8Rng, seed: u64) -> Vec<Vec<u8>> {
    let names = [
        "Ann",
        "\"x, y\"",
        "\"say \"\"hi\"\"!\"",
        "",
        "é",
        "\"two\nlines\"",
    ];
    // Large files are loaded in bulk and read ahead, and their records cross the ends of buffers.
    let count = if seed.is_multiple_of(75) {
        30_000
    } else {
        random.random_range(1..=40)
    };
    let rows = (0..count).map(|at| format!("r{at},{},{at}", draw(random, &names)));
    rows.map(String::into_bytes).collect()
}

fn file_of(random: &mut ChaCha8Rng, rows: &[Vec<u8>]) -> Vec<u8> {
    let end = draw(random, &LINE_ENDS).as_bytes();
    let last = draw(random, &[end, b""]);
    [b"id:ID,name,age:int", end, &rows.join(end), last].concat()
}

/// Loads a file, stopping and resuming now and then. Returns the ids of the nodes and the number of rejects.
fn load_in_steps(
    random: &mut ChaCha8Rng,
    options: &CsvOptions,
    rows: usize,
) -> (BTreeSet<String>, usize) {
    let load = LoadOptions {
        batch_events: if rows > 1_000 {
            20_000
        } else {
            draw(random, &[1, 7, 1_000])
        },
        ..lenient()
    };
    let (graph, mut rejects) = (Graph::in_memory().unwrap(), 0);
    loop {
        let mut watch = Watch {
            stop_after: Some(random.random_range(1..=20)),
            ..Watch::default()
        };
        let mut source = CsvSource::open(options.clone()).unwrap();
        let report = watch.load(&graph, &mut source, &load).unwrap();
        rejects += watch.rejects.len();
        if report.is_complete {
            assert_eq!(report.rejects, rejects as u64);
            let ids = query(&graph, "MATCH (p) RETURN p.id", None).concat();
            let distinct = BTreeSet::from_iter(ids.iter().cloned());
            assert_eq!(distinct.len(), ids.len());
            return (distinct, rejects);
        }
    }
}

#[test]
fn exactly_the_damaged_rows_are_rejected() {
    let damages: [&[u8]; 7] = [
        b"x,\"Bo,1",
        b"x,\"a\"b,1",
        b"x,a,1,more",
        b"x,a",
        b"x,\xFF,1",
        b"x,a,old",
        b"id:ID,name,age:int",
    ];
    for seed in 0..150 {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut rows = sound_rows(&mut random, seed);
        let mut sound: BTreeSet<_> = (0..rows.len()).map(|at| format!("r{at}")).collect();
        for _ in 0..random.random_range(0..=5) {
            let at = random.random_range(0..rows.len());
            rows[at] = draw(&mut random, &damages).to_vec();
            sound.remove(&format!("r{at}"));
        }
        let (folder, file) = (tempfile::tempdir().unwrap(), file_of(&mut random, &rows));
        let options = with_files(folder.path(), &[&file], &[], &CsvOptions::default());
        let (ids, rejects) = load_in_steps(&mut random, &options, rows.len());
        assert!(ids == sound, "seed {seed}");
        assert_eq!(ids.len() + rejects, rows.len(), "seed {seed}");
    }
}

/// The lines of a text that hold something.
fn lines(text: &str) -> impl Iterator<Item = String> {
    let lines = text.split(['\r', '\n']);
    let filled = lines.filter(|line| !line.trim_matches([',', '"', ' ']).is_empty());
    filled.map(str::to_owned)
}

#[test]
fn no_line_is_lost_or_doubled_whatever_the_damage() {
    for seed in 0..150 {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let rows = sound_rows(&mut random, seed);
        let mut file = file_of(&mut random, &rows);
        let body = "id:ID,name,age:int\r\n".len();
        for _ in 0..random.random_range(1..=6) {
            let at = random.random_range(body..=file.len());
            match random.random_range(0..10) {
                0 => file.truncate(at),
                1 | 2 if at < file.len() => drop(file.remove(at)),
                _ => file.insert(at, draw(&mut random, b"\"\",\n\r\xFF")),
            }
        }
        let folder = tempfile::tempdir().unwrap();
        let options = with_files(folder.path(), &[&file], &[], &CsvOptions::default());
        let (mut source, mut read, mut events) =
            (CsvSource::open(options.clone()).unwrap(), vec![], 0);
        while let Some(event) = source.next().unwrap() {
            events += 1;
            match event {
                Event::Item(item) => read.extend(lines(&item.text.unwrap())),
                Event::Reject(reject) => read.extend(lines(&reject.text)),
            }
        }
        let written: Vec<_> = lines(&String::from_utf8_lossy(&file)).skip(1).collect();
        assert!(read == written, "seed {seed}");
        let (ids, rejects) = load_in_steps(&mut random, &options, rows.len());
        assert_eq!(ids.len() + rejects, events, "seed {seed}");
    }
}
