//! Formats stay as they are: what is issued equals the bytes in `vectors.txt`.

use std::collections::BTreeMap;

use proptest::prelude::*;
use retrograph_receipt::{Opening, RowProof, Statement, cbor};

#[path = "../examples/receipt/issue.rs"]
mod issue;

fn stored() -> BTreeMap<&'static str, Vec<u8>> {
    let lines = include_str!("vectors.txt").lines();
    let parts = lines.map(|line| line.split_once(' ').unwrap());
    parts.map(|(name, hex)| (name, bytes(hex))).collect()
}

fn bytes(hex: &str) -> Vec<u8> {
    let byte = |i| u8::from_str_radix(&hex[2 * i..2 * i + 2], 16).unwrap();
    (0..hex.len() / 2).map(byte).collect()
}

#[test]
fn receipts_are_issued_as_ever() {
    // A new format comes with new vectors beside these.
    let (issued, _) = issue::issue(0xa1, 3, 6);
    assert_eq!(issued, stored());
}

#[test]
fn the_page_on_receipts_shows_these_bytes() {
    let page = include_str!("../../../docs/reference/receipts.md");
    for name in [
        "row",
        "statement",
        "opening",
        "receipt",
        "promise",
        "row_proof",
    ] {
        let (_, behind) = page
            .split_once(&format!("Test vector `{name}`:\n\n```text\n"))
            .unwrap();
        let (block, _) = behind.split_once("```").unwrap();
        let lines = block.lines().map(|line| line.split('#').next().unwrap());
        let digits: String = lines.flat_map(str::split_whitespace).collect();
        assert_eq!(bytes(&digits), stored()[name], "{name}");
    }
}

#[test]
fn formats_are_read_as_they_were_written() {
    let stored = stored();
    let statement = Statement::decode(&stored["statement"]).unwrap();
    assert_eq!(statement.encode(), stored["statement"]);
    let opening = Opening::decode(&stored["opening"]).unwrap();
    assert_eq!(opening.encode(), stored["opening"]);
    assert_eq!(opening.commitments(), statement.commitments);
    let proof = RowProof::decode(&stored["row_proof"]).unwrap();
    assert_eq!(proof.encode(), stored["row_proof"]);
    assert_eq!(proof.row.bytes, stored["row"]);
    assert_eq!(
        cbor::diagnostic(&stored["row"]).unwrap(),
        "[1380385032([17, [\"Ship\"], {\"name\": \"Ida\", \"length\": 120.5}]), \
         1380385025(\"2026-12-24\")]"
    );
}

proptest! {
    #[test]
    fn changed_bytes_are_refused_or_mean_something_else(
        name in prop::sample::select(&["statement", "opening", "row_proof"][..]),
        place: prop::sample::Index,
        flip in 1..=255u8,
    ) {
        let mut bytes = stored().remove(name).unwrap();
        let place = place.index(bytes.len());
        bytes[place] ^= flip;
        // Whatever is accepted has one encoding: that which was read.
        let again = match name {
            "statement" => Statement::decode(&bytes).map(|read| read.encode()),
            "opening" => Opening::decode(&bytes).map(|read| read.encode()),
            _ => RowProof::decode(&bytes).map(|read| read.encode()),
        };
        if let Ok(again) = again {
            prop_assert_eq!(again, bytes);
        }
    }
}
