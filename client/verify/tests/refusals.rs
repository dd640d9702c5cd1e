//! What is accepted, and the reason for which everything else is refused.

use proptest::prelude::*;
use retrograph_ledger::{MemoryTiles, ProofError, TreeReader};
use retrograph_receipt::cbor::{Reader, Reason, Writer};
use retrograph_verify::{
    Checked, Element, Field, Hash, Part, PublicKey, Refusal, TreeHead, check, check_promise,
    check_property, read_property,
};

#[path = "../../../query/receipt/examples/receipt/issue.rs"]
mod issue;

const INDEX: u64 = 5;
const SIZE: u64 = 11;

/// A receipt with what belongs to it.
struct Case {
    receipt: Vec<u8>,
    opening: Vec<u8>,
    row: Vec<u8>,
    issuer: Vec<u8>,
    ledger: Vec<u8>,
    tiles: MemoryTiles,
}

impl Case {
    fn new(id: u8) -> Self {
        let (mut parts, tiles) = issue::issue(id, INDEX, SIZE);
        let mut part = |name| parts.remove(name).unwrap();
        Self {
            issuer: part("issuer_key"),
            ledger: part("ledger_key"),
            receipt: part("receipt"),
            opening: part("opening"),
            row: part("row_proof"),
            tiles,
        }
    }

    fn check(&self, receipt: &[u8]) -> Result<Checked, Refusal> {
        check_with(receipt, &self.issuer, &self.ledger)
    }
}

fn check_with(receipt: &[u8], issuer: &[u8], ledger: &[u8]) -> Result<Checked, Refusal> {
    let key = |id, bytes: &[u8]| PublicKey::new(id, bytes.try_into().unwrap()).unwrap();
    check(
        receipt,
        &[key("issuer-1", issuer)],
        &[key("ledger-1", ledger)],
    )
}

/// The parts of a COSE_Sign1: protected and unprotected header, payload, signature.
fn split(message: &[u8]) -> [Vec<u8>; 4] {
    let mut reader = Reader::new(message);
    reader.tag(18).unwrap();
    reader.list_of(4).unwrap();
    [(); 4].map(|()| reader.item().unwrap().to_vec())
}

fn join(parts: &[Vec<u8>; 4]) -> Vec<u8> {
    [&[0xd2, 0x84][..], &parts.concat()].concat()
}

fn byte_string(bytes: &[u8]) -> Vec<u8> {
    let mut writer = Writer::new();
    writer.bytes(bytes);
    writer.into_bytes()
}

/// The reason for which something malformed is refused, and what it is.
fn reason(refusal: Refusal) -> (Part, Reason) {
    match refusal {
        Refusal::Malformed { part, source } => (part, source.reason),
        other => panic!("refused for another reason: {other}"),
    }
}

#[test]
fn a_receipt_says_what_was_stated_and_where_it_is() {
    let case = Case::new(1);
    let checked = case.check(&case.receipt).unwrap();
    assert_eq!(checked.issuer, "retrograph.example");
    assert_eq!((checked.index, checked.head.size), (INDEX, SIZE));
    assert_eq!(checked.statement.version, 42);

    let opening = checked.check_opening(&case.opening).unwrap();
    assert_eq!(&*opening.principal, "ana");
    let row = checked.check_row(&case.row).unwrap();
    assert_eq!(row.rows, 2);
}

#[test]
fn every_changed_byte_is_refused() {
    let case = Case::new(1);
    for place in 0..case.receipt.len() {
        for flip in [0x01, 0x20, 0x80, 0xff] {
            let mut receipt = case.receipt.clone();
            receipt[place] ^= flip;
            assert!(case.check(&receipt).is_err(), "byte {place} ^ {flip:#x}");
        }
    }
    for length in 0..case.receipt.len() {
        let (_, reason) = reason(case.check(&case.receipt[..length]).unwrap_err());
        assert_eq!(reason, Reason::EndsEarly, "{length} bytes");
    }
}

#[test]
fn every_changed_byte_of_what_is_shown_is_refused() {
    let case = Case::new(1);
    let checked = case.check(&case.receipt).unwrap();
    for place in 0..case.opening.len() {
        let mut opening = case.opening.clone();
        opening[place] ^= 1;
        assert!(checked.check_opening(&opening).is_err(), "opening, {place}");
    }
    for place in 0..case.row.len() {
        let mut row = case.row.clone();
        row[place] ^= 1;
        assert!(checked.check_row(&row).is_err(), "row, {place}");
    }
}

#[test]
fn changed_content_and_wrong_keys_do_not_fit_the_signature() {
    let case = Case::new(1);
    let receipt = Refusal::Signature {
        part: Part::Receipt,
    };
    let inclusion = Refusal::Signature {
        part: Part::Inclusion,
    };

    let mut parts = split(&case.receipt);
    // The last byte of the statement, of a commitment.
    *parts[2].last_mut().unwrap() ^= 1;
    assert_eq!(case.check(&join(&parts)).unwrap_err(), receipt);
    let mut parts = split(&case.receipt);
    *parts[3].last_mut().unwrap() ^= 1;
    assert_eq!(case.check(&join(&parts)).unwrap_err(), receipt);

    let wrong_issuer = check_with(&case.receipt, &case.ledger, &case.ledger);
    assert_eq!(wrong_issuer.unwrap_err(), receipt);
    let wrong_ledger = check_with(&case.receipt, &case.issuer, &case.issuer);
    assert_eq!(wrong_ledger.unwrap_err(), inclusion);
    let key = "issuer-1".to_owned();
    let unknown = Refusal::UnknownKey {
        part: Part::Receipt,
        key,
    };
    assert_eq!(check(&case.receipt, &[], &[]).unwrap_err(), unknown);
}

#[test]
fn a_proof_for_another_receipt_is_refused() {
    let (case, other) = (Case::new(1), Case::new(2));
    let mut parts = split(&case.receipt);
    parts[1].clone_from(&split(&other.receipt)[1]);
    assert!(matches!(
        case.check(&join(&parts)).unwrap_err(),
        Refusal::OtherReceipt {
            part: Part::Inclusion,
            ..
        }
    ));
}

#[test]
fn the_opening_and_rows_of_another_receipt_are_refused() {
    let (case, other) = (Case::new(1), Case::new(2));
    let checked = other.check(&other.receipt).unwrap();
    assert_eq!(
        checked.check_opening(&case.opening).unwrap_err(),
        Refusal::OtherValue { field: Field::Text }
    );
    assert_eq!(
        checked.check_row(&case.row).unwrap_err(),
        Refusal::OtherValue { field: Field::Rows }
    );
}

#[test]
fn headers_are_read_strictly() {
    let case = Case::new(1);
    let parts = split(&case.receipt);
    let with_header = |header: &[u8]| {
        let mut parts = parts.clone();
        parts[0] = byte_string(header);
        case.check(&join(&parts)).unwrap_err()
    };
    let malformed = |header: &[u8]| reason(with_header(header)).1;
    assert_eq!(malformed(&[0xa2, 1, 0x27, 1, 0x27]), Reason::DuplicateKey);
    assert_eq!(malformed(&[0xa1, 1, 0x38, 0x07]), Reason::NotCanonical);
    assert_eq!(malformed(&[0xbf, 1, 0x27, 0xff]), Reason::NotCanonical);
    assert_eq!(malformed(&[0xa1, 1, 0x27]), Reason::MissingField(4));
    let part = Part::Receipt;
    let algorithm = -7;
    assert_eq!(
        with_header(&[0xa1, 1, 0x26]),
        Refusal::Algorithm { part, algorithm }
    );
    // {1: -8, 2: [4, 999]}
    let critical = [0xa2, 1, 0x27, 2, 0x82, 4, 0x19, 0x03, 0xe7];
    let label = "999".to_owned();
    assert_eq!(
        with_header(&critical),
        Refusal::CriticalHeader { part, label }
    );

    let longer = [&case.receipt[..], &[0]].concat();
    let trailing = reason(case.check(&longer).unwrap_err());
    assert_eq!(trailing, (Part::Receipt, Reason::TrailingBytes));
    // The unprotected header is not signed; it may hold nothing else all the same.
    let mut more = parts.clone();
    more[1][0] += 1;
    more[1].extend_from_slice(&[0x19, 0xff, 0xff, 0]);
    let unknown = reason(case.check(&join(&more)).unwrap_err());
    assert_eq!(unknown, (Part::Receipt, Reason::UnknownField));

    let long = vec![0; 1 << 20];
    assert!(matches!(case.check(&long), Err(Refusal::TooLong { .. })));
}

#[test]
fn stale_and_forked_tree_heads_are_told_apart() {
    let case = Case::new(1);
    let checked = case.check(&case.receipt).unwrap();
    let same = checked.head;
    checked.check_head(&same, &[]).unwrap();

    let stale = TreeHead {
        size: SIZE - 1,
        ..same
    };
    let refusal = Refusal::StaleHead {
        head: SIZE - 1,
        receipt: SIZE,
    };
    assert_eq!(checked.check_head(&stale, &[]).unwrap_err(), refusal);
    let forked = TreeHead {
        root: Hash([7; 32]),
        ..same
    };
    assert_eq!(
        checked.check_head(&forked, &[]).unwrap_err(),
        Refusal::ForkedHead
    );

    // The ledger goes on; and another one, which began otherwise.
    let (_, mut tiles) = issue::issue(1, INDEX, 20);
    let mut reader = TreeReader::new(&tiles);
    let later = TreeHead {
        size: 20,
        root: reader.root(20).unwrap(),
    };
    let proof = reader.consistency_proof(SIZE, 20).unwrap();
    checked.check_head(&later, &proof).unwrap();
    let expected = proof.len();
    assert_eq!(
        checked.check_head(&later, &[]).unwrap_err(),
        Refusal::Proof {
            part: Part::Consistency,
            source: ProofError::Length { expected, found: 0 }
        }
    );
    (_, tiles) = issue::issue(3, INDEX, 20);
    let mut reader = TreeReader::new(&tiles);
    let forked = TreeHead {
        size: 20,
        root: reader.root(20).unwrap(),
    };
    let proof = reader.consistency_proof(SIZE, 20).unwrap();
    assert_eq!(
        checked.check_head(&forked, &proof).unwrap_err(),
        Refusal::ForkedHead
    );
    // What the receipt says of its ledger is what the ledger was.
    assert_eq!(TreeReader::new(&case.tiles).root(SIZE).unwrap(), same.root);
}

#[test]
fn keys_that_fit_every_message_are_refused() {
    // The neutral element of the curve.
    let mut neutral = [0; 32];
    neutral[0] = 1;
    assert_eq!(
        PublicKey::new("k", &neutral).unwrap_err(),
        Refusal::PublicKey
    );
}

proptest! {
    #[test]
    fn no_bytes_make_it_panic(
        bytes in proptest::collection::vec(any::<u8>(), 0..100),
        place: prop::sample::Index,
    ) {
        let case = Case::new(1);
        prop_assert!(case.check(&bytes).is_err());
        // Within a message that is right up to there.
        let mut receipt = case.receipt.clone();
        let place = place.index(receipt.len());
        receipt.splice(place..(place + bytes.len()).min(receipt.len()), bytes.iter().copied());
        prop_assert!(receipt == case.receipt || case.check(&receipt).is_err());
    }
}

#[test]
fn a_promise_is_no_receipt_and_is_kept_by_one_only() {
    let (case, other) = (Case::new(1), Case::new(2));
    let promise = issue::issue(1, INDEX, SIZE).0.remove("promise").unwrap();
    let keys = [PublicKey::new("issuer-1", case.issuer[..].try_into().unwrap()).unwrap()];
    let promised = check_promise(&promise, &keys).unwrap();
    assert_eq!(promised.deadline, 1_798_100_012);
    let mut kept = case.check(&case.receipt).unwrap();
    assert_eq!(promised.check_kept(&kept), Ok(()));
    kept.statement.version += 1;
    assert_eq!(promised.check_kept(&kept), Err(Refusal::OtherStatement));
    let replayed = promised.check_kept(&other.check(&other.receipt).unwrap());
    assert!(matches!(replayed, Err(Refusal::OtherReceipt { .. })));
    assert!(matches!(case.check(&promise), Err(Refusal::ContentType(_))));
    assert!(matches!(
        check_promise(&case.receipt, &keys),
        Err(Refusal::ContentType(_))
    ));
    for at in 0..promise.len() {
        let mut changed = promise.clone();
        changed[at] ^= 1;
        assert!(check_promise(&changed, &keys).is_err(), "{at}");
    }
}

#[test]
fn the_proof_of_a_property_is_read_as_ever_and_no_bit_of_it_can_change() {
    let digits: String = include_str!("property.hex").split_whitespace().collect();
    let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
    let bytes: Vec<u8> = (0..digits.len()).step_by(2).map(byte).collect();
    let head = TreeHead {
        size: 2,
        root: "9b2c60932a813bf58152aae8dceb4f0a34abfb88820133179e99755eb6826bcf"
            .parse()
            .unwrap(),
    };
    let proof = read_property(&bytes).unwrap();
    assert_eq!(
        (&proof.value[..], &proof.encode()),
        (&b"\x63Ida"[..], &bytes)
    );
    let written = check_property(&proof, &head).unwrap();
    assert_eq!((written.version, written.element), (1, Element::Node(0)));
    assert_eq!(
        (&*written.actor, written.name.as_deref()),
        ("ana", Some("name"))
    );
    for bit in 0..8 * bytes.len() {
        let mut changed = bytes.clone();
        changed[bit / 8] ^= 1 << (bit % 8);
        // The signature of the tree head is for the caller to check.
        let read = read_property(&changed)
            .ok()
            .filter(|read| read.head == proof.head);
        assert!(
            read.is_none_or(|read| check_property(&read, &head).is_err()),
            "{bit}"
        );
    }
}
