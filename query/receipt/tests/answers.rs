//! Roots and proofs of random answers, against the formulas of `docs/reference/receipts.md`.

use hmac::{Hmac, KeyInit, Mac};
use proptest::prelude::*;
use retrograph_ledger::{Hash, root_of, verify_inclusion};
use retrograph_receipt::{Answer, RowOrder, RowProof, Secret};
use sha2::{Digest, Sha256};

const SECRET: [u8; 32] = [9; 32];
/// The list of the one name `n`.
const COLUMNS: [u8; 3] = [0x81, 0x61, b'n'];

/// The data of a leaf: the salt that this message gives, and the hash of the bytes.
fn leaf(message: &[u8], bytes: &[u8]) -> Vec<u8> {
    let mut salt = Hmac::<Sha256>::new_from_slice(&SECRET).unwrap();
    salt.update(message);
    [&salt.finalize().into_bytes()[..16], &Sha256::digest(bytes)].concat()
}

fn expected_root(order: RowOrder, rows: &[u8]) -> Hash {
    let row = |i: usize| [0x81, rows[i]];
    let mut leaves: Vec<_> = (0..rows.len())
        .map(|i| match order {
            RowOrder::Total => leaf(&[&[2][..], &(i as u64 + 1).to_be_bytes()].concat(), &row(i)),
            RowOrder::None => {
                let equal = rows[..i].iter().filter(|&&before| before == rows[i]);
                let number = (equal.count() as u64).to_be_bytes();
                let message = [&[3][..], &Sha256::digest(row(i)), &number].concat();
                leaf(&message, &row(i))
            }
        })
        .collect();
    if order == RowOrder::None {
        leaves.sort_by_key(|data| retrograph_ledger::leaf_hash(data));
    }
    root_of([leaf(&[1], &COLUMNS)].iter().chain(&leaves))
}

fn answer(order: RowOrder, rows: &[u8]) -> Answer {
    let mut answer = Answer::new(&Secret(SECRET), order, ["n"]).keeping_leaves();
    for &value in rows {
        answer.row().unsigned(value.into());
        assert_eq!(answer.end_row(), [0x81, value]);
    }
    answer
}

proptest! {
    #[test]
    fn every_row_is_proven_to_be_under_the_root(
        rows in prop::collection::vec(0..6u8, 0..40),
        has_order: bool,
    ) {
        let order = if has_order { RowOrder::Total } else { RowOrder::None };
        let root = answer(order, &rows).finish();
        prop_assert_eq!(root.root, expected_root(order, &rows));
        let tree = answer(order, &rows).into_tree().unwrap();
        prop_assert_eq!(tree.root(), root);

        let size = root.rows + 1;
        let mut places = Vec::new();
        for (i, &value) in rows.iter().enumerate() {
            let equal_before = rows[..i].iter().filter(|&&before| before == value).count();
            let number = if has_order { i + 1 } else { equal_before };
            let proof = tree.prove(&[0x81, value], number as u64).unwrap();
            prop_assert_eq!(&RowProof::decode(&proof.encode()).unwrap(), &proof);
            for (leaf, index) in [(&proof.columns, 0), (&proof.row, proof.index)] {
                let checked = verify_inclusion(&leaf.hash(), index, size, &root.root, &leaf.path);
                prop_assert_eq!(checked, Ok(()));
            }
            places.push(proof.index);
        }
        places.sort_unstable();
        prop_assert!(places.into_iter().eq(1..size));
        prop_assert_eq!(tree.prove(&[0x81, 6], 0), None);
        prop_assert_eq!(tree.prove(&[0x81, 0], u64::MAX), None);
    }

    #[test]
    fn rows_without_order_may_come_in_any(
        (rows, others) in prop::collection::vec(0..6u8, 0..40)
            .prop_flat_map(|rows| (Just(rows.clone()), Just(rows).prop_shuffle())),
    ) {
        let [one, other] = [rows, others].map(|rows| answer(RowOrder::None, &rows).finish());
        prop_assert_eq!(one, other);
    }
}
