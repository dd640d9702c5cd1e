//! Reading a COSE_Sign1 (RFC 9052) as strictly as it is written.
//!
//! There are two of them in a receipt. Both name key, signer and receipt in the protected header;
//! what else they hold is for the caller to read.

use coset::{Header, ProtectedHeader, SignatureContext, sig_structure_data};
use ed25519_dalek::Signature;
use retrograph_receipt::cbor::{Malformed, Reader, diagnostic};
use retrograph_receipt::{DEADLINE, TREE, TREE_SIZE};

use crate::checked::PublicKey;
use crate::refusal::{Part, Refusal};

/// The tag of a COSE_Sign1.
const SIGN1: u64 = 18;
/// Ed25519, among the algorithms of COSE.
const EDDSA: i64 = -8;

/// Labels of headers, and below them those of claims.
const ALGORITHM: i64 = 1;
const CRITICAL: i64 = 2;
const CONTENT: i64 = 3;
const KEY: i64 = 4;
const CLAIMS: i64 = 15;
const ISSUER: i64 = 1;
const SUBJECT: i64 = 2;
const ISSUED_AT: i64 = 6;

/// A signed message, as far as both have the same form.
pub struct Message<'a> {
    part: Part,
    protected: &'a [u8],
    pub header: Protected<'a>,
    /// The unprotected header, a map that is not read yet.
    pub unprotected: &'a [u8],
    /// What is signed, unless it is left out.
    pub payload: Option<&'a [u8]>,
    signature: [u8; 64],
}

/// What the protected header says.
pub struct Protected<'a> {
    pub content_type: Option<&'a str>,
    key: &'a [u8],
    /// Who says it.
    pub issuer: &'a str,
    /// The receipt that it is about.
    pub subject: &'a str,
    /// The kind of tree, and the number of its leaves.
    pub tree: Option<i64>,
    pub tree_size: Option<u64>,
    /// By when a promise is to be kept.
    pub deadline: Option<i64>,
}

impl<'a> Message<'a> {
    /// Reads a message; nothing of it is to be trusted before [`verify`](Self::verify).
    pub fn read(part: Part, bytes: &'a [u8]) -> Result<Self, Refusal> {
        let malformed = |source| Refusal::Malformed { part, source };
        let envelope = Envelope::read(bytes).map_err(malformed)?;
        Ok(Self {
            part,
            protected: envelope.protected,
            header: Protected::read(part, envelope.protected)?,
            unprotected: envelope.unprotected,
            payload: envelope.payload,
            signature: envelope.signature,
        })
    }

    /// Checks that one of `keys` signed the header and `payload`.
    pub fn verify(&self, payload: &[u8], keys: &[PublicKey]) -> Result<(), Refusal> {
        let part = self.part;
        let mut named = keys
            .iter()
            .filter(|key| key.id == self.header.key)
            .peekable();
        if named.peek().is_none() {
            // A server's ids have four bytes, which its file of public keys shows as digits.
            let id = self.header.key;
            let key = match id.len() != 4 && id.iter().all(u8::is_ascii_graphic) {
                true => String::from_utf8_lossy(id).into_owned(),
                false => id.iter().map(|byte| format!("{byte:02x}")).collect(),
            };
            return Err(Refusal::UnknownKey { part, key });
        }
        let protected = ProtectedHeader {
            original_data: Some(self.protected.to_vec()),
            header: Header::default(),
        };
        let message =
            sig_structure_data(SignatureContext::CoseSign1, protected, None, &[], payload);
        let signature = Signature::from_bytes(&self.signature);
        // Strict: a signature has one encoding, and no key fits any message.
        let fits = |key: &PublicKey| key.key.verify_strict(&message, &signature).is_ok();
        if named.any(fits) {
            Ok(())
        } else {
            Err(Refusal::Signature { part })
        }
    }
}

/// The four parts of a COSE_Sign1.
struct Envelope<'a> {
    protected: &'a [u8],
    unprotected: &'a [u8],
    payload: Option<&'a [u8]>,
    signature: [u8; 64],
}

impl<'a> Envelope<'a> {
    fn read(bytes: &'a [u8]) -> Result<Self, Malformed> {
        let mut reader = Reader::new(bytes);
        reader.tag(SIGN1)?;
        reader.list_of(4)?;
        let envelope = Self {
            protected: reader.bytes()?,
            unprotected: reader.map_bytes()?,
            payload: match reader.clone().null() {
                Ok(()) => reader.null().map(|()| None)?,
                Err(_) => Some(reader.bytes()?),
            },
            signature: reader.array()?,
        };
        reader.finish()?;
        Ok(envelope)
    }
}

impl<'a> Protected<'a> {
    fn read(part: Part, bytes: &'a [u8]) -> Result<Self, Refusal> {
        let malformed = |source| Refusal::Malformed { part, source };
        let reader = &mut Reader::new(bytes);
        let mut fields = reader.fields().map_err(malformed)?;
        let algorithm = fields.value(ALGORITHM, reader, Reader::int);
        let algorithm = algorithm.map_err(malformed)?;
        let critical = fields.optional(CRITICAL, reader, unknown_label);
        if let Some(label) = critical.map_err(malformed)?.flatten() {
            return Err(Refusal::CriticalHeader { part, label });
        }
        if algorithm != EDDSA {
            return Err(Refusal::Algorithm { part, algorithm });
        }
        let rest = || {
            let content_type = fields.optional(CONTENT, reader, Reader::text)?;
            let key = fields.value(KEY, reader, Reader::bytes)?;
            let (issuer, subject, tree_size, deadline) = fields.value(CLAIMS, reader, claims)?;
            let tree = fields.optional(TREE, reader, Reader::int)?;
            fields.finish(reader)?;
            reader.finish()?;
            Ok(Self {
                content_type,
                key,
                issuer,
                subject,
                tree,
                tree_size,
                deadline,
            })
        };
        rest().map_err(malformed)
    }
}

/// The claims of a header: who says something, of which receipt, the size of a ledger, and a deadline.
type Claims<'a> = (&'a str, &'a str, Option<u64>, Option<i64>);

fn claims<'a>(reader: &mut Reader<'a>) -> Result<Claims<'a>, Malformed> {
    let mut fields = reader.fields()?;
    let issuer = fields.value(ISSUER, reader, Reader::text)?;
    let subject = fields.value(SUBJECT, reader, Reader::text)?;
    // The statement says more exactly when the answer was given.
    fields.optional(ISSUED_AT, reader, Reader::int)?;
    let tree_size = fields.optional(TREE_SIZE, reader, Reader::unsigned)?;
    let deadline = fields.optional(DEADLINE, reader, Reader::int)?;
    fields.finish(reader)?;
    Ok((issuer, subject, tree_size, deadline))
}

/// Reads the labels of headers that must be understood, and returns the first that is not.
fn unknown_label(reader: &mut Reader<'_>) -> Result<Option<String>, Malformed> {
    const KNOWN: [i64; 6] = [ALGORITHM, CRITICAL, CONTENT, KEY, CLAIMS, TREE];
    let mut unknown = None;
    for _ in 0..reader.list()? {
        let label = reader.item()?;
        let is_known = Reader::new(label).int().is_ok_and(|n| KNOWN.contains(&n));
        if !is_known && unknown.is_none() {
            unknown = Some(diagnostic(label)?);
        }
    }
    Ok(unknown)
}
