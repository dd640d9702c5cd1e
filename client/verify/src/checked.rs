//! What a receipt proves, and what can be shown beyond it.

use ed25519_dalek::VerifyingKey;
use retrograph_ledger::{
    Hash, ProofError, leaf_hash, root_from_inclusion, verify_consistency, verify_inclusion,
};
use retrograph_receipt::cbor::{Malformed, Reader, Writer};
use retrograph_receipt::{
    CONTENT_TYPE, Field, INCLUSION_PROOFS, Opening, PROOFS, RECEIPTS, RFC9162_SHA256, RowLeaf,
    RowProof, Statement, commitment,
};

use crate::message::{Message, Protected};
use crate::refusal::{Part, Refusal};

/// The longest receipt that is read. One in a ledger of ten million leaves has some 1,500 bytes.
pub const RECEIPT_BYTES_MAX: usize = 64 << 10;
/// The longest opening or proof of a row that is read; they carry values of any length.
pub const SHOWN_BYTES_MAX: usize = 64 << 20;

/// A public key of Ed25519 and the name under which receipts refer to it.
#[derive(Debug, Clone)]
pub struct PublicKey {
    pub(crate) id: Vec<u8>,
    pub(crate) key: VerifyingKey,
}

impl PublicKey {
    /// The key with these bytes.
    pub fn new(id: impl Into<Vec<u8>>, bytes: &[u8; 32]) -> Result<Self, Refusal> {
        let key = VerifyingKey::from_bytes(bytes).map_err(|_| Refusal::PublicKey)?;
        if key.is_weak() {
            return Err(Refusal::PublicKey);
        }
        Ok(Self { id: id.into(), key })
    }
}

/// What a ledger was at some size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TreeHead {
    /// The number of its leaves.
    pub size: u64,
    /// The root over them.
    pub root: Hash,
}

impl TreeHead {
    /// Checks that this ledger is the beginning of the one with another head. `consistency` is the proof of that between the
    /// two sizes; it is empty if they are equal.
    pub fn check_start_of(&self, head: &Self, consistency: &[Hash]) -> Result<(), Refusal> {
        if head.size < self.size {
            return Err(Refusal::StaleHead {
                head: head.size,
                receipt: self.size,
            });
        }
        let receipt = (self.size, &self.root);
        verify_consistency(receipt, (head.size, &head.root), consistency).map_err(|source| {
            match source {
                ProofError::Root => Refusal::ForkedHead,
                source => Refusal::Proof {
                    part: Part::Consistency,
                    source,
                },
            }
        })
    }
}

/// A receipt whose signatures and inclusion were checked.
#[derive(Debug, Clone)]
pub struct Checked {
    /// What was stated.
    pub statement: Statement,
    /// In whose name.
    pub issuer: String,
    /// Which leaf of the ledger the statement is.
    pub index: u64,
    /// The ledger in which it is, as its key signed it.
    pub head: TreeHead,
}

/// Checks a receipt: that one of `issuer_keys` signed the statement, and one of `ledger_keys` a
/// ledger that holds it.
pub fn check(
    receipt: &[u8],
    issuer_keys: &[PublicKey],
    ledger_keys: &[PublicKey],
) -> Result<Checked, Refusal> {
    let (message, statement) = signed(Part::Receipt, receipt, CONTENT_TYPE, issuer_keys)?;
    let (index, head) = check_inclusion(&message, ledger_keys, |of| {
        about(&statement, Part::Inclusion, of.subject)?;
        match *of.issuer == *statement.ledger {
            true => Ok(()),
            false => Err(Refusal::OtherLedger {
                expected: statement.ledger.to_string(),
                found: of.issuer.to_owned(),
            }),
        }
    })?;
    Ok(Checked {
        issuer: message.header.issuer.to_owned(),
        statement,
        index,
        head,
    })
}

/// The statement in a message of a content type, if one of the keys has signed it.
pub(crate) fn signed<'a>(
    part: Part,
    bytes: &'a [u8],
    content_type: &str,
    keys: &[PublicKey],
) -> Result<(Message<'a>, Statement), Refusal> {
    let message = signed_message(part, bytes, content_type, keys)?;
    let payload = message.payload.unwrap_or_default();
    let statement = Statement::decode(payload).map_err(malformed(Part::Statement))?;
    about(&statement, part, message.header.subject)?;
    Ok((message, statement))
}

/// A message of a content type, if one of the keys has signed it.
pub(crate) fn signed_message<'a>(
    part: Part,
    bytes: &'a [u8],
    content_type: &str,
    keys: &[PublicKey],
) -> Result<Message<'a>, Refusal> {
    limit(part, bytes, RECEIPT_BYTES_MAX)?;
    let message = Message::read(part, bytes)?;
    let header = &message.header;
    if header.content_type != Some(content_type) {
        let found = header.content_type.unwrap_or_default();
        return Err(Refusal::ContentType(found.to_owned()));
    }
    message.verify(message.payload.unwrap_or_default(), keys)?;
    Ok(message)
}

/// What a receipt or a promise claims to state. Nothing is checked but its form: for finding out which receipt a file is.
pub fn stated(receipt: &[u8]) -> Result<Statement, Refusal> {
    limit(Part::Receipt, receipt, RECEIPT_BYTES_MAX)?;
    let message = Message::read(Part::Receipt, receipt)?;
    let payload = message.payload.unwrap_or_default();
    Statement::decode(payload).map_err(malformed(Part::Statement))
}

impl Checked {
    /// Checks that the ledger of the receipt is the beginning of the one with this head, which was
    /// had from a witness, another member or an earlier check. `consistency` is the proof of that
    /// between the two sizes; it is empty if they are equal.
    pub fn check_head(&self, head: &TreeHead, consistency: &[Hash]) -> Result<(), Refusal> {
        self.head.check_start_of(head, consistency)
    }

    /// Checks that this opening is the one of the receipt, and reads it.
    pub fn check_opening(&self, opening: &[u8]) -> Result<Opening, Refusal> {
        check_opening(&self.statement, opening)
    }

    /// Checks that the answer had this row, and reads it.
    pub fn check_row(&self, proof: &[u8]) -> Result<RowProof, Refusal> {
        limit(Part::Row, proof, SHOWN_BYTES_MAX)?;
        let proof = RowProof::decode(proof).map_err(malformed(Part::Row))?;
        let mut rows = Writer::new();
        rows.unsigned(proof.rows);
        if commitment(&proof.rows_salt, rows.as_bytes()) != self.statement.commitments.rows {
            return Err(Refusal::OtherValue { field: Field::Rows });
        }
        // The names of the columns are a leaf, too.
        let size = proof.rows.saturating_add(1);
        let check_leaf = |leaf: &RowLeaf, index| {
            let root = &self.statement.answer;
            verify_inclusion(&leaf.hash(), index, size, root, &leaf.path).map_err(|source| {
                Refusal::Proof {
                    part: Part::Row,
                    source,
                }
            })
        };
        check_leaf(&proof.columns, 0)?;
        check_leaf(&proof.row, proof.index)?;
        Ok(proof)
    }
}

/// Checks that an opening is the one of a statement, and reads it.
pub(crate) fn check_opening(statement: &Statement, opening: &[u8]) -> Result<Opening, Refusal> {
    limit(Part::Opening, opening, SHOWN_BYTES_MAX)?;
    let opening = Opening::decode(opening).map_err(malformed(Part::Opening))?;
    let (shown, stated) = (opening.commitments(), &statement.commitments);
    for (field, is_same) in [
        (Field::Text, shown.text == stated.text),
        (Field::Parameters, shown.parameters == stated.parameters),
        (Field::Principal, shown.principal == stated.principal),
        (Field::Rows, shown.rows == stated.rows),
        (Field::Pins, shown.pins == stated.pins),
        (Field::Purpose, shown.purpose == stated.purpose),
    ] {
        if !is_same {
            return Err(Refusal::OtherValue { field });
        }
    }
    Ok(opening)
}

/// Checks the word of a ledger that it holds the payload of a receipt, and returns where. `check_names` is given what the
/// ledger says of itself and of the leaf.
pub(crate) fn check_inclusion(
    receipt: &Message<'_>,
    keys: &[PublicKey],
    check_names: impl FnOnce(&Protected<'_>) -> Result<(), Refusal>,
) -> Result<(u64, TreeHead), Refusal> {
    let (part, payload) = (Part::Inclusion, receipt.payload.unwrap_or_default());
    let receipt = inclusion_of(receipt.unprotected).map_err(malformed(Part::Receipt))?;
    let message = Message::read(part, receipt)?;
    let header = &message.header;
    if header.tree != Some(RFC9162_SHA256) {
        return Err(Refusal::OtherTree);
    }
    check_names(header)?;
    let proof = Proof::read(message.unprotected).map_err(malformed(part))?;
    if header.tree_size != Some(proof.size) {
        return Err(Refusal::TreeSize {
            signed: header.tree_size,
            shown: proof.size,
        });
    }
    let leaf = leaf_hash(payload);
    let root = root_from_inclusion(&leaf, proof.index, proof.size, &proof.path)
        .map_err(|source| Refusal::Proof { part, source })?;
    message.verify(root.as_bytes(), keys)?;
    let size = proof.size;
    Ok((proof.index, TreeHead { size, root }))
}

/// The one COSE Receipt in an unprotected header.
fn inclusion_of(unprotected: &[u8]) -> Result<&[u8], Malformed> {
    let reader = &mut Reader::new(unprotected);
    let mut fields = reader.fields()?;
    let receipt = fields.value(RECEIPTS, reader, only)?;
    fields.finish(reader)?;
    Ok(receipt)
}

/// A way through the ledger's tree.
struct Proof {
    size: u64,
    index: u64,
    path: Vec<Hash>,
}

impl Proof {
    /// Reads the one proof of inclusion in the unprotected header of a COSE Receipt.
    fn read(unprotected: &[u8]) -> Result<Self, Malformed> {
        let reader = &mut Reader::new(unprotected);
        let mut fields = reader.fields()?;
        let proof = fields.value(PROOFS, reader, |reader| {
            let mut fields = reader.fields()?;
            let proof = fields.value(INCLUSION_PROOFS, reader, only)?;
            fields.finish(reader)?;
            Ok(proof)
        })?;
        fields.finish(reader)?;
        let reader = &mut Reader::new(proof);
        reader.list_of(3)?;
        let proof = Self {
            size: reader.unsigned()?,
            index: reader.unsigned()?,
            path: reader.path()?,
        };
        reader.finish()?;
        Ok(proof)
    }
}

/// Reads a list of one byte string.
fn only<'a>(reader: &mut Reader<'a>) -> Result<&'a [u8], Malformed> {
    reader.list_of(1)?;
    reader.bytes()
}

fn about(statement: &Statement, part: Part, subject: &str) -> Result<(), Refusal> {
    if statement.id.to_string() == subject {
        return Ok(());
    }
    Err(Refusal::OtherReceipt {
        part,
        expected: statement.id,
        found: subject.to_owned(),
    })
}

pub(crate) fn limit(part: Part, bytes: &[u8], bytes_max: usize) -> Result<(), Refusal> {
    if bytes.len() <= bytes_max {
        return Ok(());
    }
    Err(Refusal::TooLong {
        part,
        bytes: bytes.len(),
        bytes_max,
    })
}

pub(crate) fn malformed(part: Part) -> impl Fn(Malformed) -> Refusal {
    move |source| Refusal::Malformed { part, source }
}
