//! The signed message that carries a statement to whoever checks it.
//!
//! A receipt is a COSE_Sign1 (RFC 9052) over the statement. In its unprotected header is one COSE
//! Receipt (RFC 9942): a COSE_Sign1 of the ledger over the root of its tree, without the root, which
//! follows from the statement and the proof beside the signature.
//!
//! ```text
//! 18([ << {1: -8, 3: content type, 4: key id, 15: {1: issuer, 2: receipt, 6: time}} >>,
//!      {394: [ << 18([ << {1: -8, 4: key id, 15: {1: ledger, 2: receipt, -65537: size}, 395: 1} >>,
//!                      {396: {-1: [ << [size, index, [hash, …]] >> ]}},
//!                      null, signature ]) >> ]},
//!      statement, signature ])
//! ```
//!
//! The receipt of a commit has the header of the commit in place of a statement: that is the data of its leaf.
//!
//! The root alone does not settle how many leaves the ledger had: the same hashes can lead to it
//! through a tree of 10 leaves and through one of 11. So the ledger signs the size, too, as a
//! private claim.

use coset::cbor::Value;
use coset::{CoseSign1Builder, HeaderBuilder, TaggedCborSerializable, iana};
use retrograph_ledger::Hash;

use crate::cbor::Writer;
use crate::statement::Statement;

/// The content type of a statement.
pub const CONTENT_TYPE: &str = "application/vnd.retrograph.statement+cbor";
/// The content type of a statement that is promised.
pub const PROMISE_CONTENT_TYPE: &str = "application/vnd.retrograph.promise+cbor";
/// The content type of the header of a commit.
pub const COMMIT_CONTENT_TYPE: &str = "application/vnd.retrograph.commit";
/// The header parameter that holds COSE Receipts (RFC 9942).
pub const RECEIPTS: i64 = 394;
/// The header parameter that says of what kind of tree a COSE Receipt is.
pub const TREE: i64 = 395;
/// The header parameter that holds the proofs of a COSE Receipt.
pub const PROOFS: i64 = 396;
/// The value of [`TREE`] for that of RFC 9162 with SHA-256.
pub const RFC9162_SHA256: i64 = 1;
/// The key of [`PROOFS`] under which those of inclusion are.
pub const INCLUSION_PROOFS: i64 = -1;
/// The claim under which a ledger signs the number of its leaves; the first private one.
pub const TREE_SIZE: i64 = -65537;
/// The claim under which a promise says by when it is kept. It is not `exp`: a broken promise is to stay evidence.
pub const DEADLINE: i64 = -65538;

/// A key that signs with Ed25519, wherever it is kept.
#[derive(Clone, Copy)]
pub struct SigningKey<'a> {
    /// The name of the key, by which those who check find the public one. Not empty.
    pub id: &'a [u8],
    /// Signs a message.
    pub sign: &'a dyn Fn(&[u8]) -> [u8; 64],
}

/// The proof that a ledger holds a statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Inclusion {
    /// Which leaf of the ledger the statement is, from 0 on.
    pub index: u64,
    /// The number of leaves that the ledger had.
    pub size: u64,
    /// The root that the ledger had.
    pub root: Hash,
    /// The hashes beside the way from the leaf to the root.
    pub path: Vec<Hash>,
}

/// A commit, as the ledger of its graph holds it.
#[derive(Debug, Clone, Copy)]
pub struct Commit<'a> {
    /// The name of the ledger.
    pub ledger: &'a str,
    /// The version that it made.
    pub version: u64,
    /// Its time, in microseconds since 1970.
    pub time: i64,
    /// Its header.
    pub header: &'a [u8],
}

/// What messages about a commit name as their subject.
#[must_use]
pub fn commit_subject(ledger: &str, version: u64) -> String {
    format!("{ledger}@{version}")
}

/// A leaf of a ledger, and what its receipt says of it.
struct Leaf<'a> {
    ledger: &'a str,
    subject: String,
    content_type: &'a str,
    /// In microseconds since 1970.
    time: i64,
    data: Vec<u8>,
}

/// The receipt of a statement: signed in the name of `issuer` with `key`, with a proof that the
/// ledger signs with `ledger_key`. Equal arguments give equal bytes.
#[must_use]
pub fn receipt(
    statement: &Statement,
    issuer: &str,
    key: SigningKey<'_>,
    inclusion: &Inclusion,
    ledger_key: SigningKey<'_>,
) -> Vec<u8> {
    let leaf = Leaf {
        ledger: &statement.ledger,
        subject: statement.id.to_string(),
        content_type: CONTENT_TYPE,
        time: statement.answered_at,
        data: statement.encode(),
    };
    leaf_receipt(leaf, issuer, key, inclusion, ledger_key)
}

/// The same for a commit.
#[must_use]
pub fn commit_receipt(
    commit: &Commit<'_>,
    issuer: &str,
    key: SigningKey<'_>,
    inclusion: &Inclusion,
    ledger_key: SigningKey<'_>,
) -> Vec<u8> {
    let leaf = Leaf {
        ledger: commit.ledger,
        subject: commit_subject(commit.ledger, commit.version),
        content_type: COMMIT_CONTENT_TYPE,
        time: commit.time,
        data: commit.header.to_vec(),
    };
    leaf_receipt(leaf, issuer, key, inclusion, ledger_key)
}

fn leaf_receipt(
    leaf: Leaf<'_>,
    issuer: &str,
    key: SigningKey<'_>,
    inclusion: &Inclusion,
    ledger_key: SigningKey<'_>,
) -> Vec<u8> {
    let proof = ledger_receipt(&leaf, inclusion, ledger_key);
    let issued_at = leaf.time.div_euclid(1_000_000);
    let claim = (iana::CwtClaimName::Iat as i64, issued_at.into());
    let protected = header(&leaf.subject, issuer, key, claim)
        .content_type(leaf.content_type.to_owned())
        .build();
    let proofs = Value::Array(vec![Value::Bytes(proof)]);
    let message = CoseSign1Builder::new()
        .protected(protected)
        .unprotected(HeaderBuilder::new().value(RECEIPTS, proofs).build())
        .payload(leaf.data)
        .create_signature(&[], |message| (key.sign)(message).to_vec());
    encode(message)
}

/// The word of `issuer` that the ledger holds a statement by a deadline, in seconds since 1970.
#[must_use]
pub fn promise(statement: &Statement, issuer: &str, key: SigningKey<'_>, deadline: i64) -> Vec<u8> {
    let protected = header(
        &statement.id.to_string(),
        issuer,
        key,
        (DEADLINE, deadline.into()),
    )
    .content_type(PROMISE_CONTENT_TYPE.to_owned())
    .build();
    let message = CoseSign1Builder::new()
        .protected(protected)
        .payload(statement.encode())
        .create_signature(&[], |message| (key.sign)(message).to_vec());
    encode(message)
}

/// The ledger's word that it holds the leaf.
fn ledger_receipt(leaf: &Leaf<'_>, inclusion: &Inclusion, key: SigningKey<'_>) -> Vec<u8> {
    let mut proof = Writer::new();
    proof.begin_list();
    proof.unsigned(inclusion.size);
    proof.unsigned(inclusion.index);
    proof.path(&inclusion.path);
    proof.end();
    let proofs = Value::Array(vec![Value::Bytes(proof.into_bytes())]);
    let proofs = Value::Map(vec![(INCLUSION_PROOFS.into(), proofs)]);
    let claim = (TREE_SIZE, inclusion.size.into());
    let protected = header(&leaf.subject, leaf.ledger, key, claim)
        .value(TREE, RFC9162_SHA256.into())
        .build();
    let message = CoseSign1Builder::new()
        .protected(protected)
        .unprotected(HeaderBuilder::new().value(PROOFS, proofs).build())
        .create_detached_signature(inclusion.root.as_bytes(), &[], |message| {
            (key.sign)(message).to_vec()
        });
    encode(message)
}

/// What both headers say: the algorithm, the key, who says something of which receipt, and one
/// claim more.
fn header(
    subject: &str,
    issuer: &str,
    key: SigningKey<'_>,
    (claim, value): (i64, Value),
) -> HeaderBuilder {
    let claims = vec![
        ((iana::CwtClaimName::Iss as i64).into(), issuer.into()),
        ((iana::CwtClaimName::Sub as i64).into(), subject.into()),
        (claim.into(), value),
    ];
    HeaderBuilder::new()
        .algorithm(iana::Algorithm::EdDSA)
        .key_id(key.id.to_vec())
        .value(iana::HeaderParameter::CwtClaims as i64, Value::Map(claims))
}

fn encode(message: CoseSign1Builder) -> Vec<u8> {
    let bytes = message.build().to_tagged_vec();
    bytes.expect("no header parameter is given twice")
}
