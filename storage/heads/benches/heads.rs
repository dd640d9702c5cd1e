//! What it costs to sign and verify a tree head, to cosign one, to serve a tile, and to prove a leaf.
#![allow(clippy::unwrap_used, missing_docs)]

use std::hint::black_box;
use std::sync::Arc;

use criterion::{Criterion, criterion_group, criterion_main};
use retrograph_heads::{
    NoEntries, Published, SignedHead, Submission, TreeHead, WatchedLog, Witness,
};
use retrograph_keys::{FileKeys, KeyStore, Seal};
use retrograph_ledger::{Ledger, MemoryTiles, TreeReader, leaf_hash, verify_inclusion};

const ORIGIN: &str = "example.com/ledger";
const SIZE: u64 = 70_000;

fn heads(c: &mut Criterion) {
    let folder = tempfile::tempdir().unwrap();
    let seal = Seal::MachineKey(folder.path().join("machine.key"));
    let keys = Arc::new(FileKeys::open(&folder.path().join("keys.json"), seal).unwrap());
    let key = keys.create(&ORIGIN.parse().unwrap(), 0).unwrap().key;
    let (mut ledger, mut tiles) = (Ledger::new(), MemoryTiles::new());
    for index in 0..SIZE {
        tiles.put(&ledger.append(leaf_hash(&index.to_be_bytes())));
    }
    let head = |size| {
        let root = TreeReader::new(&tiles).root(size).unwrap();
        TreeHead::new(ORIGIN, size, root).unwrap()
    };
    let newest = head(SIZE);
    let sign = |head: &TreeHead| SignedHead::sign(head.clone(), &*keys, &key).unwrap();

    c.bench_function("sign a tree head", |b| b.iter(|| sign(black_box(&newest))));
    let signed = sign(&newest);
    let text = signed.to_string();
    let known = [key.clone()];
    c.bench_function("read and verify a tree head", |b| {
        b.iter(|| {
            let head = SignedHead::parse(black_box(text.as_bytes())).unwrap();
            head.verify(&known).unwrap()
        });
    });
    let published = Published {
        head: &signed,
        tiles: &tiles,
        entries: NoEntries,
    };
    c.bench_function("serve a full tile", |b| {
        b.iter(|| published.get(black_box("tile/0/123")).unwrap());
    });

    let log = WatchedLog {
        origin: ORIGIN.to_owned(),
        keys: known.to_vec(),
    };
    let state = folder.path().join("witness");
    let witness = Witness::open(&state, keys.clone(), ORIGIN.parse().unwrap(), vec![log]).unwrap();
    let mut last = 0;
    c.bench_function("cosign a tree head, on disk", |b| {
        b.iter(|| {
            let new = (last + 1).min(SIZE);
            let proof = TreeReader::new(&tiles)
                .consistency_proof(last, new)
                .unwrap();
            let submission = Submission {
                old_size: last,
                proof,
                head: sign(&head(new)),
            };
            last = new;
            witness.cosign(submission, 1).unwrap()
        });
    });
}

/// The proof of a leaf of ten million, each time another one and with nothing remembered, beside checking it.
fn proofs(c: &mut Criterion) {
    const LEAVES: u64 = 10_000_000;
    let leaf = |index: u64| leaf_hash(&index.to_be_bytes());
    let (mut ledger, mut tiles) = (Ledger::new(), MemoryTiles::new());
    for index in 0..LEAVES {
        tiles.put(&ledger.append(leaf(index)));
    }
    let prove = |index| {
        TreeReader::new(&tiles)
            .inclusion_proof(index, LEAVES)
            .unwrap()
    };
    let mut index = 0;
    c.bench_function("prove a leaf of ten million", |b| {
        b.iter(|| {
            index = (index + 7_654_321) % LEAVES;
            prove(index)
        });
    });
    let (proof, root) = (prove(index), ledger.root());
    c.bench_function("check that proof", |b| {
        b.iter(|| verify_inclusion(&leaf(index), index, LEAVES, &root, black_box(&proof)).unwrap());
    });
}

criterion_group!(benches, heads, proofs);
criterion_main!(benches);
