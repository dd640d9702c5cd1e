//! The layout of the repository: folders stay small, no test file is left out of its crate's test program, the
//! history rows have one interface, the core imports no feature, and no command imports another.

use std::fs;
use std::path::{Path, PathBuf};

/// A reader takes in about this many files at a glance.
const FILES_PER_FOLDER_MAX: usize = 25;

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("the folder can be read");
    let paths = entries.map(|entry| entry.expect("the folder can be read").path());
    paths.collect()
}

fn name(path: &Path) -> &str {
    let name = path.file_stem().and_then(|name| name.to_str());
    name.expect("file names are UTF-8")
}

fn is_rust(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "rs")
}

/// The folders below the `src` and `tests` of all crates, and those two themselves.
fn source_folders() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent();
    let mut open = vec![(root.expect("the crate is in a folder").to_owned(), false)];
    let mut found = Vec::new();
    while let Some((folder, is_source)) = open.pop() {
        let is_crate = folder.join("Cargo.toml").exists();
        for path in entries(&folder) {
            let is_generated =
                name(&path).starts_with('.') || ["target", "node_modules"].contains(&name(&path));
            if path.is_dir() && !path.is_symlink() && !is_generated {
                let is_top = is_crate && ["src", "tests"].contains(&name(&path));
                open.push((path, is_source || is_top));
            }
        }
        if is_source {
            found.push(folder);
        }
    }
    assert!(!found.is_empty(), "no source folder was found");
    found
}

#[test]
fn no_folder_has_too_many_rust_files() {
    let mut crowded = source_folders();
    crowded.retain(|folder| {
        entries(folder).iter().filter(|path| is_rust(path)).count() > FILES_PER_FOLDER_MAX
    });
    assert!(
        crowded.is_empty(),
        "sort the files of these folders into subfolders: {crowded:#?}"
    );
}

/// Crates set `autotests = false`, so Cargo would silently ignore a file that `tests/main.rs` does not declare.
#[test]
fn every_test_file_is_part_of_a_test_program() {
    let mut undeclared = Vec::new();
    for folder in source_folders() {
        let manifest = fs::read_to_string(folder.with_file_name("Cargo.toml")).unwrap_or_default();
        if name(&folder) != "tests" || !manifest.contains("autotests = false") {
            continue;
        }
        let program = fs::read_to_string(folder.join("main.rs")).unwrap_or_default();
        for path in entries(&folder) {
            let is_module = is_rust(&path) || path.join("mod.rs").exists();
            let declaration = format!("mod {};", name(&path));
            let is_declared = program.lines().any(|line| line.ends_with(&declaration));
            if is_module && name(&path) != "main" && !is_declared {
                undeclared.push(path);
            }
        }
    }
    assert!(
        undeclared.is_empty(),
        "declare these modules in tests/main.rs: {undeclared:#?}"
    );
}

/// Cargo compiles a crate once more for its unit tests and once more for its examples, even if it has none. Crates that have none
/// say so, and Cargo would then silently ignore the first one that somebody adds.
#[test]
fn a_crate_that_has_unit_tests_or_examples_runs_them() {
    for folder in source_folders() {
        let Some(top) = folder.ancestors().find(|above| above.ends_with("src")) else {
            continue;
        };
        let manifest = fs::read_to_string(top.with_file_name("Cargo.toml")).unwrap_or_default();
        let is_off = |key: &str| {
            manifest.contains(&format!("\n{key} = false")) && manifest.contains("[lib]")
        };
        for path in entries(&folder).into_iter().filter(|path| is_rust(path)) {
            let source = fs::read_to_string(&path).expect("the file can be read");
            let has_tests = source.contains("#[test]") || source.contains("#[tokio::test");
            assert!(
                !has_tests || !is_off("test"),
                "remove `test = false` for {path:?}"
            );
            let fences = source.lines().filter_map(|line| {
                let comment = line.trim_start().strip_prefix("//")?;
                comment
                    .trim_start_matches(['/', '!', ' '])
                    .strip_prefix("```")
            });
            let has_examples = fences
                .step_by(2)
                .any(|language| ["", "rust", "no_run"].contains(&language));
            assert!(
                !has_examples || !is_off("doctest"),
                "remove `doctest = false` for {path:?}"
            );
        }
    }
}

/// The folders of the features. Crates below them belong to them.
const FEATURES: [&str; 5] = [
    "query/extensions",
    "server/extensions",
    "tiering/backup",
    "tiering/cold",
    "tiering/custody",
];

/// The crates outside those folders that may import a feature. The benchmarks are no part of the product.
const ASSEMBLERS: [&str; 3] = ["server/daemon", "client/cli", "benches"];

#[test]
fn only_the_daemon_the_command_and_features_import_a_feature() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("");
    let read = |folder: &str| {
        fs::read_to_string(root.join(folder).join("Cargo.toml")).expect("the manifest can be read")
    };
    let workspace = read("");
    let (_, members) = workspace
        .split_once("members = [")
        .expect("the workspace has members");
    let members = members
        .split(']')
        .next()
        .unwrap_or_default()
        .split('"')
        .skip(1)
        .step_by(2);
    let (features, core): (Vec<_>, Vec<_>) = members.partition(|folder| {
        FEATURES
            .iter()
            .any(|top| Path::new(folder).starts_with(top))
    });
    let name_of = |folder: &&str| read(folder).split('"').nth(1).map(str::to_owned);
    let features = Vec::from_iter(features.iter().filter_map(name_of));
    assert!(features.contains(&"retrograph-views".to_owned()) && core.contains(&"server/net"));
    for folder in core.into_iter().filter(|it| !ASSEMBLERS.contains(it)) {
        let manifest = read(folder);
        let lines = manifest
            .lines()
            .skip_while(|line| *line != "[dependencies]")
            .skip(1);
        for line in lines.take_while(|line| !line.starts_with('[')) {
            let name = line.split(['.', ' ']).next().unwrap_or_default();
            assert!(
                !features.iter().any(|it| it == name),
                "{folder} imports the feature {name}"
            );
        }
    }
}

#[test]
fn history_rows_are_reached_through_one_module() {
    let is_checked = |folder: &PathBuf| {
        let is_within = |part: &str| folder.ancestors().any(|above| above.ends_with(part));
        is_within("storage/graph/src") && !is_within("store/kv")
    };
    let folders = source_folders().into_iter().filter(is_checked);
    let mut users: Vec<_> = folders.flat_map(|folder| entries(&folder)).collect();
    users.retain(|path| {
        is_rust(path)
            && fs::read_to_string(path)
                .expect("the file can be read")
                .contains("Family::Closed")
    });
    assert!(
        matches!(&users[..], [only] if only.ends_with("store/history/mod.rs")),
        "use `store::history` in these files: {users:#?}"
    );
}

/// What commands share is outside their folder, or in the `mod.rs` of their group.
#[test]
fn no_command_imports_another() {
    let mut folders = source_folders();
    folders.retain(|folder| {
        folder
            .ancestors()
            .any(|it| it.ends_with("cli/src/commands"))
    });
    assert!(!folders.is_empty(), "the commands were not found");
    let mut importing = Vec::new();
    for folder in folders {
        for path in entries(&folder).into_iter().filter(|path| is_rust(path)) {
            let text = fs::read_to_string(&path).expect("the file can be read");
            let top = if name(&path) == "mod" {
                folder.parent()
            } else {
                Some(&*folder)
            };
            let is_command = top.is_some_and(|top| top.ends_with("commands"));
            if text.contains("crate::commands") || is_command && text.contains("\nuse super::") {
                importing.push(path);
            }
        }
    }
    assert!(importing.is_empty(), "{importing:#?}");
}
