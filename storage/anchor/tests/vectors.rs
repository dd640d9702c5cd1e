//! Roots and proofs are those of OpenZeppelin's `@openzeppelin/merkle-tree`, and nothing panics.

use std::fs;

use retrograph_anchor::{Anchor, AnchorError};

fn values(rows: &[[&str; 2]]) -> Vec<Vec<String>> {
    rows.iter()
        .map(|row| row.map(str::to_owned).into())
        .collect()
}

/// The example in the README of that package.
#[test]
fn the_example_of_openzeppelin_has_its_root_and_proof() {
    let rows = values(&[
        [
            "0x1111111111111111111111111111111111111111",
            "5000000000000000000",
        ],
        [
            "0x2222222222222222222222222222222222222222",
            "2500000000000000000",
        ],
    ]);
    let anchor = Anchor::of(rows, &["address", "uint256"]).unwrap();
    assert_eq!(
        anchor.root,
        "0xd4dee0beab2d53f2cc83e567171bd2820e49898130a22622b10ead383e90bd77"
    );
    assert_eq!(
        anchor.leaves[0].1,
        ["0xb92c48e9d7abe27fd8dfd6b5dfdbfb1c9a463f80c712b66f3a5180a090cccafc"]
    );
}

/// What version 1.0.8 of it makes of these paths and hashes.
#[test]
fn a_folder_has_the_root_of_its_paths_and_hashes() {
    let folder = tempfile::tempdir().unwrap();
    let anchor = || Anchor::of_folder(folder.path());
    assert!(matches!(anchor(), Err(AnchorError::Empty)));
    fs::create_dir_all(folder.path().join("graphs/1")).unwrap();
    for (path, text) in [
        ("FORMAT", "1"),
        ("graphs/1/000007.sst", "rows"),
        ("graphs/ä", ""),
    ] {
        fs::write(folder.path().join(path), text).unwrap();
    }
    let whole = anchor().unwrap();
    assert_eq!(
        whole.root,
        "0x03652186744827148f6817b0d7d5196c2a0f5281b2da250d82532e5f969956de"
    );
    assert_eq!(
        whole.leaves[1].1,
        ["0xf93e752e0bb81859be9bb3948f255c3ab151d3c4cc382a7a04e2b1a294b5e822"]
    );
    fs::write(folder.path().join("FORMAT"), "2").unwrap();
    assert_ne!(anchor().unwrap().root, whole.root);
}

#[test]
fn what_the_library_panics_at_is_an_error() {
    for types in [
        &["address", "string"][..],
        &["string", "uint256"],
        &["bytes32"],
        &["string"; 3],
    ] {
        let refused = Anchor::of(values(&[["one", "two"]]), types);
        assert!(matches!(refused, Err(AnchorError::Values(_))), "{types:?}");
    }
}
