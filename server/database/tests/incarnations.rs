//! A history that branches gets an identity and a salt key of its own, and a restore owns its data.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::incarnation::Cause;
use retrograph_graph::kv::{Family, WriteBatch};
use retrograph_graph::rows::meta::incarnation_entry_key;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_receipt::ReceiptId;
use retrograph_server::{Database, DatabaseError, OpenOptions, Scope, Wanted};

fn open(path: &Path) -> Arc<Database> {
    Database::open(path, OpenOptions::creating()).unwrap()
}

fn rows(database: &Database, graph: &str, text: &str) -> usize {
    let (graph, mut found) = (database.graph(graph).unwrap(), Collected::default());
    let ran = database.engine().run(
        &graph,
        text,
        &Parameters::new(),
        &RunOptions::default(),
        &mut found,
    );
    ran.unwrap();
    found.rows.len()
}

/// A database whose graph `g` has one node and one receipt.
fn with_graph(path: &Path) -> (Arc<Database>, ReceiptId) {
    let database = open(path);
    let graph = database.create_graph("g").unwrap();
    rows(&database, "g", "CREATE (:N {x: 0})");
    let (parameters, options) = Default::default();
    let (text, sink) = (
        "MATCH (n {x: 'a secret'}) RETURN n",
        &mut Collected::default(),
    );
    let ran = database.run_for(
        Wanted::Receipt,
        Scope::Alone(&graph),
        text,
        &parameters,
        &options,
        sink,
    );
    let id = ran.unwrap().1.unwrap().id.parse().unwrap();
    (database, id)
}

/// The salt with which the same write is hashed in each graph; all graphs verify afterwards.
fn salts(database: &Database, graphs: &[&str], value: i64) -> BTreeSet<[u8; 32]> {
    let salt = |name: &&str| {
        rows(database, name, &format!("MATCH (n:N) SET n.x = {value}"));
        let graph = database.graph(name).unwrap();
        graph.check_rows().unwrap();
        let (read, mut nodes) = (graph.read_latest(), Vec::new());
        let passed = read.pass_nodes(|node, _| {
            nodes.push(node);
            Ok::<_, retrograph_graph::GraphError>(())
        });
        passed.unwrap();
        let key = read.catalog().key("x").unwrap();
        let proven = graph.prove_property(graph.latest(), ElementId::Node(nodes[0]), key);
        proven.unwrap().unwrap().salt
    };
    graphs.iter().map(salt).collect()
}

fn fork(database: &Database, name: &str, to: &str) -> Arc<Graph> {
    database
        .fork_graph_by(name, to, None, CommitInfo::default())
        .unwrap()
}

fn restore(
    database: &Database,
    backup: &Path,
    to: &str,
    moment: Option<Value>,
) -> Result<Arc<Graph>, DatabaseError> {
    database.restore_graph_by(backup, "g", to, moment.as_ref(), CommitInfo::default())
}

/// All files below a directory with their content; a symbolic link fails the test.
fn files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        let (kind, path) = (entry.file_type().unwrap(), entry.path());
        assert!(!kind.is_symlink(), "{}", path.display());
        match kind.is_dir() {
            true => found.extend(files(&path)),
            false => drop(found.insert(path.clone(), fs::read(path).unwrap())),
        }
    }
    found
}

/// A backup that shares no files with its database.
fn copy(from: &Path, to: &Path) {
    for (path, content) in files(from) {
        let path = to.join(path.strip_prefix(from).unwrap());
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
}

#[test]
fn a_fork_names_its_parent_and_shows_neither_its_key_nor_its_queries() {
    let folder = tempfile::tempdir().unwrap();
    let (database, receipt) = with_graph(folder.path());
    let graph = database.graph("g").unwrap();
    let (head, key) = (
        graph.ledger_root(),
        graph.identity().unwrap().salt_key.kept().unwrap(),
    );
    let forked = fork(&database, "g", "a");
    let incarnation_entry = forked.incarnation_entries()[0].clone();
    assert_eq!(
        (
            incarnation_entry.cause,
            (incarnation_entry.leaves, incarnation_entry.root)
        ),
        (Cause::Fork, head)
    );
    let leaves = forked.leaves(0..head.0 + 1).unwrap().unwrap().concat();
    let row = forked
        .store()
        .get(Family::Meta, &incarnation_entry_key(head.0))
        .unwrap()
        .unwrap();
    for key in [&key[..], &row[row.len() - 32..]] {
        assert!(!leaves.windows(32).any(|bytes| bytes == key));
    }
    assert!(database.receipt(&forked, receipt).unwrap().is_none());
    assert_eq!(
        ["g", "a"].map(|name| rows(&database, name, "CALL graph.receipts()").min(1)),
        [1, 0]
    );
    drop((fork(&database, "g", "b"), fork(&database, "a", "c")));
    assert_eq!(salts(&database, &["g", "a", "b", "c"], 1).len(), 4);
    assert!(graph.incarnation_entries().is_empty());

    let mut batch = WriteBatch::new();
    batch.put(
        Family::Meta,
        &incarnation_entry_key(head.0),
        &[&row[..row.len() - 1], &[!row[row.len() - 1]]].concat(),
    );
    forked.store().write(batch).unwrap();
    assert!(
        forked
            .check_rows()
            .unwrap_err()
            .to_string()
            .contains("incarnation entries")
    );
}

/// While format 6 is held back, forks are made as the programs before it made them.
#[test]
fn older_forks_and_their_parents_get_new_keys_once_the_format_is_released() {
    let folder = tempfile::tempdir().unwrap();
    Database::hold_formats(folder.path(), Some(5)).unwrap();
    let (database, _) = with_graph(folder.path());
    assert!(fork(&database, "g", "a").incarnation_entries().is_empty());
    assert_eq!(salts(&database, &["g", "a"], 1).len(), 1);
    drop(database);
    assert!(
        open(folder.path())
            .graph("g")
            .unwrap()
            .incarnation_entries()
            .is_empty()
    );
    Database::hold_formats(folder.path(), None).unwrap();
    for value in [2, 3] {
        let database = open(folder.path());
        assert_eq!(salts(&database, &["g", "a"], value).len(), 2);
        assert_eq!(
            ["g", "a"].map(|name| database.graph(name).unwrap().incarnation_entries().len()),
            [1, 1]
        );
        assert_eq!(rows(&database, "a", "CALL graph.receipts()"), 0);
    }
}

#[test]
fn a_restore_leaves_the_backup_as_it_is_and_outlives_it() {
    let folder = tempfile::tempdir().unwrap();
    let [data, backup, later] = ["data", "backup", "later"].map(|name| folder.path().join(name));
    let (database, receipt) = with_graph(&data);
    database.back_up(&backup).unwrap();
    let before = files(&backup);
    let restored = restore(&database, &backup, "back", None).unwrap();
    assert!(files(&backup) == before);
    assert!(
        !database
            .receipt(&restored, receipt)
            .unwrap()
            .unwrap()
            .opening
            .is_empty()
    );
    assert_eq!(restored.predecessors(), []);
    assert_eq!(salts(&database, &["g", "back"], 1).len(), 2);
    let other = open(&folder.path().join("other"));
    let parent = (database.graph("g").unwrap().identity().unwrap().graph, 1);
    assert_eq!(
        restore(&other, &backup, "g", None).unwrap().predecessors(),
        [(parent, Version(1))]
    );

    fs::remove_dir_all(&backup).unwrap();
    database.back_up(&later).unwrap();
    drop((restored, database));
    for path in [data, later] {
        files(&path);
        assert_eq!(rows(&open(&path), "back", "MATCH (n) RETURN n"), 1);
    }
}

#[test]
fn links_that_older_restores_left_become_files() {
    let folder = tempfile::tempdir().unwrap();
    let (data, outside) = (
        folder.path().join("data"),
        folder.path().join("outside.sst"),
    );
    with_graph(&data).0.flush().unwrap();
    let mut paths = files(&data.join("groups/1")).into_keys();
    let sorted = paths
        .find(|path| path.extension().is_some_and(|it| it == "sst"))
        .unwrap();
    let moved = folder.path().join("moved");
    fs::rename(&sorted, &moved).unwrap();
    std::os::unix::fs::symlink(&outside, &sorted).unwrap();
    let error = retrograph_errors::chain(&open(&data).graph("g").err().unwrap());
    assert!(error.contains("outside.sst"), "{error}");
    fs::rename(&moved, &outside).unwrap();
    assert_eq!(rows(&open(&data), "g", "MATCH (n) RETURN n"), 1);
    files(&data);
}

#[test]
fn a_damaged_backup_and_a_moment_after_a_backup_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let [data, backup, damaged] =
        ["data", "backup", "damaged"].map(|name| folder.path().join(name));
    let (database, _) = with_graph(&data);
    rows(
        &database,
        "g",
        "UNWIND range(1, 5000) AS i CREATE (:Many {i: i})",
    );
    let now = || {
        Some(retrograph_engine::functions::instant_utc(
            database.graph("g").unwrap().now().0,
        ))
    };
    let between = now();
    database.back_up(&backup).unwrap();
    let refused = restore(&database, &backup, "late", now());
    assert!(matches!(refused, Err(DatabaseError::AfterBackup { .. })));
    restore(&database, &backup, "between", between).unwrap();

    copy(&backup, &damaged);
    let sorted = files(&damaged.join("groups/1")).into_iter();
    let sorted = sorted.filter(|(path, _)| path.extension().is_some_and(|it| it == "sst"));
    let (path, mut content) = sorted.max_by_key(|(_, content)| content.len()).unwrap();
    let middle = content.len() / 2;
    content[middle] ^= 1;
    fs::write(path, content).unwrap();
    let refused = restore(&database, &damaged, "damaged", None);
    assert!(matches!(refused, Err(DatabaseError::DamagedBackup { .. })));
    assert_eq!(database.graphs().unwrap().len(), 2);
    let refused = Database::open(&damaged, OpenOptions::default());
    assert!(matches!(refused, Err(DatabaseError::DamagedBackup { .. })));
}

#[test]
fn each_copy_of_a_backup_that_is_served_is_another_incarnation() {
    let folder = tempfile::tempdir().unwrap();
    let [data, backup, older] = ["data", "backup", "older"].map(|name| folder.path().join(name));
    let (database, receipt) = with_graph(&data);
    database.back_up(&backup).unwrap();
    copy(&backup, &older);
    // Programs before format 6 did not mark their backups.
    fs::remove_file(older.join("BACKUP")).unwrap();
    let identity = database.graph("g").unwrap().identity().unwrap();
    drop(database);
    let (mut incarnations, mut all_salts) = (BTreeSet::new(), BTreeSet::new());
    for path in [&data, &backup, &older] {
        for value in [1, 2] {
            Database::notice_backup(path).unwrap();
            let database = open(path);
            let graph = database.graph("g").unwrap();
            assert_eq!(graph.identity().unwrap().graph, identity.graph);
            incarnations.insert(graph.identity().unwrap().incarnation);
            all_salts.extend(salts(&database, &["g"], value));
            assert!(database.receipt(&graph, receipt).unwrap().is_some());
            let kept = Vec::from_iter((*path != data).then_some(((identity.graph, 1), Version(1))));
            assert_eq!(graph.predecessors(), kept);
        }
    }
    assert_eq!((incarnations.len(), all_salts.len()), (3, 6));
}
