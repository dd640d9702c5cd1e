//! An answer of two rows over a graph of ships, and its receipt.

use std::collections::BTreeMap;

use ed25519_dalek::{Signer, SigningKey as Ed25519};
use retrograph_ledger::{Ledger, MemoryTiles, TreeReader, leaf_hash};
use retrograph_receipt::cbor::Writer;
use retrograph_receipt::{
    Answer, Inclusion, Opening, Plan, ReceiptId, RowOrder, Secret, SigningKey, Statement, Temporal,
    promise, receipt,
};

/// The secret keys of RFC 8032, section 7.1, tests 1 and 2.
const KEYS: [[u8; 32]; 2] = [
    [
        0x9d, 0x61, 0xb1, 0x9d, 0xef, 0xfd, 0x5a, 0x60, 0xba, 0x84, 0x4a, 0xf4, 0x92, 0xec, 0x2c,
        0xc4, 0x44, 0x49, 0xc5, 0x69, 0x7b, 0x32, 0x69, 0x19, 0x70, 0x3b, 0xac, 0x03, 0x1c, 0xae,
        0x7f, 0x60,
    ],
    [
        0x4c, 0xcd, 0x08, 0x9b, 0x28, 0xff, 0x96, 0xda, 0x9d, 0xb6, 0xc3, 0x46, 0xec, 0x11, 0x4e,
        0x0f, 0x5b, 0x8a, 0x31, 0x9f, 0x35, 0xab, 0xa6, 0x24, 0xda, 0x8c, 0xf6, 0xed, 0x4f, 0xb8,
        0xa6, 0xfb,
    ],
];

/// Issues a receipt with an id made of `id`, for leaf `index` of a ledger of `size` leaves. Returns
/// its parts by name, and the ledger.
pub fn issue(id: u8, index: u64, size: u64) -> (BTreeMap<&'static str, Vec<u8>>, MemoryTiles) {
    let secret = Secret([!id; 32]);
    let mut answer = Answer::new(&secret, RowOrder::None, ["ship", "arrival"]).keeping_leaves();
    let mut rows = Vec::new();
    for (id, name, day) in [(17, "Ida", "2026-12-24"), (4, "Nora", "2026-12-25")] {
        let row = answer.row();
        row.begin_node(id, ["Ship"]);
        row.key("name").text(name);
        row.key("length").float(120.5);
        row.end_element();
        row.temporal(Temporal::Date, day);
        rows.push(answer.end_row().to_vec());
    }
    let tree = answer.into_tree().expect("rows without order keep leaves");
    let row_proof = tree.prove(&rows[0], 0).expect("the first row is there");

    let mut parameters = Writer::new();
    parameters.begin_map();
    parameters.key("port").text("Rotterdam");
    parameters.end();
    let opening = Opening {
        secret,
        text: "MATCH (s:Ship)-[a:ARRIVES]->({name: $port}) RETURN s AS ship, a.day AS arrival"
            .into(),
        parameters: parameters.as_bytes().into(),
        principal: "ana".into(),
        rows: tree.root().rows,
        pins: None,
        purpose: None,
    };
    let statement = Statement {
        id: ReceiptId([id; 16]),
        ledger: "retrograph.example/harbor".into(),
        graph: [0x6a; 16],
        incarnation: 1,
        version: 42,
        system_time: 1_798_100_000_000_000,
        valid_time: None,
        policy_epoch: 3,
        answered_at: 1_798_100_001_500_000,
        answer: tree.root().root,
        order: RowOrder::None,
        plan: Plan::Deterministic,
        is_complete: true,
        place: None,
        commitments: opening.commitments(),
    };
    let statement_bytes = statement.encode();

    let mut ledger = Ledger::new();
    let mut tiles = MemoryTiles::new();
    for leaf in 0..size {
        let other = leaf.to_be_bytes();
        let data = if leaf == index {
            &statement_bytes[..]
        } else {
            &other
        };
        tiles.put(&ledger.append(leaf_hash(data)));
    }
    let inclusion = Inclusion {
        index,
        size,
        root: ledger.root(),
        path: TreeReader::new(&tiles)
            .inclusion_proof(index, size)
            .expect("memory holds every tile"),
    };

    let [issuer, log] = KEYS.map(|key| Ed25519::from_bytes(&key));
    let issuing = SigningKey {
        id: b"issuer-1",
        sign: &|message| issuer.sign(message).to_bytes(),
    };
    let promise = promise(&statement, "retrograph.example", issuing, 1_798_100_012);
    let receipt = receipt(
        &statement,
        "retrograph.example",
        issuing,
        &inclusion,
        SigningKey {
            id: b"ledger-1",
            sign: &|message| log.sign(message).to_bytes(),
        },
    );

    let parts = [
        ("issuer_key", issuer.verifying_key().to_bytes().to_vec()),
        ("ledger_key", log.verifying_key().to_bytes().to_vec()),
        ("ledger_root", inclusion.root.as_bytes().to_vec()),
        ("row", rows.swap_remove(0)),
        ("statement", statement_bytes),
        ("opening", opening.encode()),
        ("row_proof", row_proof.encode()),
        ("receipt", receipt),
        ("promise", promise),
    ];
    (parts.into(), tiles)
}
