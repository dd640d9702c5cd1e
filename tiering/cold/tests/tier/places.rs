//! Cold files are encrypted, and move between stores and the members.

use std::fs;
use std::path::Path;

use retrograph_graph::cold::{ColdTable, MEMBERS};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::Family;
use retrograph_objects::{Credentials, Objects};
use retrograph_server::ColdTier as _;

use super::faults::{PAST, count_files, fill};
use super::{Tiered, rows};
use crate::support::run;

fn has(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

impl Tiered {
    fn move_to(&mut self, url: &str) {
        self.url = url.to_owned();
        self.moving(&|_| true, |mover| mover.gather()).unwrap();
    }

    /// The size of the pieces that the store has of kept files.
    fn kept_bytes(&self) -> u64 {
        let pieces = self
            .store
            .rows(Family::Entry)
            .into_iter()
            .filter(|(key, _)| key[0] == 9);
        pieces.map(|(_, value)| value.len() as u64).sum()
    }

    fn copy_files(&self, to: &Path) {
        fs::create_dir(to).unwrap();
        for file in &self.graph.tiers().files {
            fs::copy(self.path(file), to.join(file.copy_name())).unwrap();
        }
    }
}

#[test]
fn plain_files_stay_readable_and_become_encrypted_by_keys_that_no_leaf_has() {
    let mut tiered = Tiered {
        is_encrypted: false,
        ..Tiered::uncached()
    };
    let expected = fill(&tiered);
    tiered.move_all();
    let is_parquet = |tiered: &Tiered| {
        let files = tiered.graph.tiers().files.clone();
        Vec::from_iter(
            files
                .iter()
                .map(|file| has(&fs::read(tiered.path(file)).unwrap(), b"retrograph.cold")),
        )
    };
    assert!(is_parquet(&tiered).iter().all(|it| *it));
    assert_eq!(rows(&tiered.graph, PAST).unwrap(), expected);
    tiered.is_encrypted = true;
    tiered.move_to(&tiered.url.clone());
    tiered.cold.tidy(&tiered.holder()).unwrap();
    tiered.kill(false);
    assert!(!is_parquet(&tiered).contains(&true));
    assert_eq!(
        count_files(tiered.folder.path()),
        tiered.graph.tiers().files.len()
    );
    assert_eq!(rows(&tiered.graph, PAST).unwrap(), expected);
    tiered.graph.verify().unwrap();
    let leaves = tiered.store.rows(Family::Entry);
    for file in &tiered.graph.tiers().files {
        assert!(
            leaves
                .iter()
                .all(|(_, value)| !has(value, &file.key.unwrap().0))
        );
    }
}

#[test]
#[ignore = "slow: make test-long"]
fn files_move_to_the_members_and_to_another_store_and_leave_nothing_behind() {
    let mut tiered = Tiered::uncached();
    // One file takes several entries of the log.
    run(&tiered.graph, "UNWIND range(1, 3000) AS i CREATE (:Large {text: reduce(t = '', j IN range(1, 20) | t + randomUUID())})").unwrap();
    run(&tiered.graph, "MATCH (n:Large) SET n.text = null").unwrap();
    let past = "AS OF VERSION 1 MATCH (n) RETURN n.text";
    let (expected, first) = (rows(&tiered.graph, past).unwrap(), tiered.url.clone());
    tiered.move_all();
    assert!(tiered.files(ColdTable::Nodes)[0].bytes > 1 << 20);
    let objects = Objects::open(&first, &Credentials::default(), false).unwrap();
    tiered.cold.leave(&tiered.graph, &objects).unwrap();
    assert!(
        !objects.list("holders").unwrap().is_empty(),
        "a store that is in use was left"
    );

    tiered.move_to(MEMBERS);
    tiered.cold.leave(&tiered.graph, &objects).unwrap();
    assert_eq!(
        (
            objects.list("holders").unwrap().len(),
            objects.list("trash").unwrap().len()
        ),
        (0, 1)
    );
    fs::remove_dir_all(tiered.folder.path().join("cold")).unwrap();
    tiered.kill(false);
    assert_eq!(rows(&tiered.graph, past).unwrap(), expected);
    tiered.graph.verify().unwrap();

    let reader = tiered.graph.tiers();
    let bytes: u64 = reader.files.iter().map(|file| file.bytes).sum();
    tiered.move_to(&first);
    tiered.graph.sweep(&|| true).unwrap();
    assert_eq!(tiered.kept_bytes(), bytes, "a reader has lost its files");
    drop(reader);
    tiered.graph.sweep(&|| true).unwrap();
    assert_eq!(tiered.kept_bytes(), 0);
    assert_eq!(rows(&tiered.graph, past).unwrap(), expected);
}

#[test]
fn the_pieces_of_an_interrupted_move_to_the_members_go_with_the_next_one() {
    let mut tiered = Tiered::uncached();
    tiered.url = MEMBERS.to_owned();
    let expected = fill(&tiered);
    tiered
        .moving(&|moved| moved.files < 2, |mover| mover.advance(Version(3)))
        .unwrap_err();
    assert!(tiered.kept_bytes() > 0 && tiered.graph.tiers().files.is_empty());
    tiered.move_all();
    assert_eq!(
        tiered.kept_bytes(),
        tiered
            .graph
            .tiers()
            .files
            .iter()
            .map(|file| file.bytes)
            .sum::<u64>()
    );
    assert_eq!(rows(&tiered.graph, PAST).unwrap(), expected);
}

#[test]
fn a_restored_graph_relies_on_no_file_that_somebody_may_be_deleting() {
    let tiered = Tiered::uncached();
    let expected = fill(&tiered);
    tiered.move_all();
    let (copies, doomed) = (
        tiered.folder.path().join("copies"),
        tiered.files(ColdTable::Nodes).remove(0),
    );
    tiered.copy_files(&copies);
    // The original has let go of the file, and has found no list that names it.
    let objects = Objects::open(&tiered.url, &Credentials::default(), false).unwrap();
    objects
        .create(
            "trash/00000000000000000001-0",
            format!("[\"{}\"]", doomed.name).into(),
        )
        .unwrap();
    tiered.cold.adopt(&tiered.holder(), &copies, None).unwrap();
    fs::remove_file(tiered.path(&doomed)).unwrap();
    assert_eq!(rows(&tiered.graph, PAST).unwrap(), expected);
    tiered.graph.verify().unwrap();
}

#[test]
fn a_restored_graph_does_not_need_the_store_that_its_source_has_left() {
    let tiered = Tiered::uncached();
    let expected = fill(&tiered);
    tiered.move_all();
    let (copies, former) = (
        tiered.folder.path().join("copies"),
        tiered.folder.path().join("cold"),
    );
    tiered.copy_files(&copies);
    fs::remove_dir_all(&former).unwrap();
    let place = retrograph_server::ColdPlace::at(&tiered.url.replace("/cold", "/next"));
    tiered
        .cold
        .adopt(&tiered.holder(), &copies, Some(&place))
        .unwrap();
    assert!(!former.exists());
    assert_eq!(rows(&tiered.graph, PAST).unwrap(), expected);
}
