//! The signed commitments with which both sides bind their sets before anything is evaluated.
//!
//! Each is a C2SP signed note of three lines: its kind, the signer's key, and the statement as JSON.

use std::fmt;

use retrograph_keys::{SignedNote, VerifierKey};
use retrograph_ledger::{Hash, leaf_hash, sha256, verify_inclusion};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::set::TAG_BYTES;
use crate::{CHUNK_POINTS, POINT_BYTES, PsiError, Rule, SET_BYTES_MAX, SET_ELEMENTS_MAX};

/// What the asker learns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    /// Which elements of a committed set match, with their metadata.
    Lookup,
    /// How many elements of a committed set match.
    Count,
    /// The same as a lookup, for elements that the asker chooses while the run is open.
    Stream,
}

impl Mode {
    /// All modes.
    pub const ALL: [Self; 3] = [Self::Lookup, Self::Count, Self::Stream];

    /// Its name in offers and commitments.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Lookup => "lookup",
            Self::Count => "count",
            Self::Stream => "stream",
        }
    }

    /// The mode of a name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|mode| mode.name() == name)
    }
}

/// What one side commits to.
pub trait Statement: Serialize + DeserializeOwned {
    /// The first line of its note.
    const KIND: &'static str;

    /// Checks what its types do not.
    ///
    /// # Errors
    /// A field is out of range.
    fn check(&self) -> Result<(), PsiError>;

    /// The statement as one line of JSON.
    fn json(&self) -> String {
        serde_json::to_string(self).expect("texts and numbers can be written")
    }

    /// The note that a key is to sign.
    ///
    /// # Errors
    /// The statement is invalid.
    fn note(&self, key: &VerifierKey) -> Result<SignedNote, PsiError> {
        self.check()?;
        SignedNote::new(format!("{}\n{key}\n{}\n", Self::KIND, self.json())).map_err(invalid)
    }

    /// Reads and checks a statement.
    ///
    /// # Errors
    /// It is invalid.
    fn from_json(json: &str) -> Result<Self, PsiError> {
        // The parser's message would quote the text.
        let statement: Self = serde_json::from_str(json).map_err(|error| {
            invalid(format!(
                "a field is missing, unknown or wrong at column {} of its JSON",
                error.column()
            ))
        })?;
        statement.check().map(|()| statement)
    }
}

/// The asker's commitment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Question {
    /// The id of the run: 16 random bytes in hexadecimal.
    pub run: String,
    /// The name of the responder's offer.
    pub offer: String,
    /// What is asked.
    pub mode: Mode,
    /// The rule that the asker has applied.
    pub normalize: Rule,
    /// The number of points. For a stream, the most that will be sent.
    pub elements: u64,
    /// The RFC 9162 root over the chunks of points, in hexadecimal. A stream has none.
    pub root: Option<String>,
}

impl Statement for Question {
    const KIND: &'static str = "retrograph-psi/v1 question";

    fn check(&self) -> Result<(), PsiError> {
        let is_stream = self.mode == Mode::Stream;
        let elements_max = if is_stream {
            i64::MAX.cast_unsigned()
        } else {
            SET_ELEMENTS_MAX as u64
        };
        let problem = match &self.root {
            _ if !is_hex(&self.run, 16) => "`run` must be 32 hexadecimal digits",
            _ if !is_offer_name(&self.offer) => "`offer` is not the name of an offer",
            _ if self.elements == 0 => "`elements` must be at least 1",
            _ if self.elements > elements_max => return Err(PsiError::ManyElements),
            None if is_stream => return Ok(()),
            Some(root) if !is_stream && is_hex(root, Hash::BYTES) => return Ok(()),
            _ => "`root` must be 64 hexadecimal digits, or null for a stream",
        };
        Err(invalid(problem))
    }
}

impl Question {
    /// The number of chunks.
    #[must_use]
    pub const fn chunks(&self) -> u64 {
        self.elements.div_ceil(CHUNK_POINTS as u64)
    }

    /// Checks that points are a chunk of the committed set.
    ///
    /// # Errors
    /// They are not, or there is no such chunk.
    pub fn check_chunk(&self, index: u64, points: &[u8], path: &[Vec<u8>]) -> Result<(), PsiError> {
        let is_included = || {
            let left = self
                .elements
                .checked_sub(index.checked_mul(CHUNK_POINTS as u64)?)?;
            let is_whole =
                points.len() as u64 == left.min(CHUNK_POINTS as u64) * POINT_BYTES as u64;
            let path: Option<Vec<Hash>> = path
                .iter()
                .map(|hash| hash[..].try_into().ok().map(Hash))
                .collect();
            let root = self.root.as_ref()?.parse().ok()?;
            verify_inclusion(&leaf_hash(points), index, self.chunks(), &root, &path?)
                .ok()
                .filter(|()| is_whole)
        };
        is_included().ok_or(PsiError::NotCommitted(index))
    }
}

/// The responder's commitment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Reply {
    /// The [digest](Signed::digest) of the question.
    pub question: String,
    /// The public key of the OPRF, in hexadecimal. A count has none.
    pub public_key: Option<String>,
    /// The names of the columns of metadata.
    pub metadata: Vec<String>,
    /// The number of entries of the evaluated set.
    pub entries: usize,
    /// The size of each.
    pub entry_bytes: usize,
    /// The SHA-256 of all of them, in hexadecimal.
    pub hash: String,
}

impl Statement for Reply {
    const KIND: &'static str = "retrograph-psi/v1 reply";

    fn check(&self) -> Result<(), PsiError> {
        self.set_bytes().map(drop)
    }
}

impl Reply {
    /// The size of the evaluated set.
    ///
    /// # Errors
    /// No set can have that size.
    pub fn set_bytes(&self) -> Result<usize, PsiError> {
        let bytes = self.entries.checked_mul(self.entry_bytes);
        let bytes = bytes.filter(|bytes| self.entry_bytes >= TAG_BYTES && *bytes <= SET_BYTES_MAX);
        bytes.ok_or_else(|| invalid("the size of the set is out of range"))
    }

    /// The public key of the OPRF.
    ///
    /// # Errors
    /// There is none.
    pub fn key(&self) -> Result<Vec<u8>, PsiError> {
        let key = self
            .public_key
            .as_ref()
            .and_then(|key| hex::decode(key).ok());
        key.ok_or_else(|| invalid("it has no public key"))
    }
}

/// A commitment whose signature holds. Whether its key is to be trusted is for the reader to decide.
#[derive(Clone, Debug)]
pub struct Signed<T> {
    /// What was signed.
    pub statement: T,
    /// The key that signed it.
    pub key: VerifierKey,
    /// The SHA-256 of the statement's line, in hexadecimal. Receipts name a commitment by it.
    pub digest: String,
}

impl<T: Statement> Signed<T> {
    /// Reads a note and verifies its signature.
    ///
    /// # Errors
    /// It is not a valid commitment of this kind.
    pub fn read(note: &str) -> Result<Self, PsiError> {
        let note =
            SignedNote::parse(note.as_bytes()).map_err(|_| invalid("it is not a signed note"))?;
        let (key, json) = match Vec::from_iter(note.text().lines())[..] {
            [kind, key, json] if kind == T::KIND => (key, json),
            _ => {
                return Err(invalid(format!(
                    "it must have the three lines `{}`, a key and JSON",
                    T::KIND
                )));
            }
        };
        let key: VerifierKey = key
            .parse()
            .map_err(|_| invalid("its second line is not a key"))?;
        note.verify(std::slice::from_ref(&key))
            .map_err(|_| invalid("its key has not signed it"))?;
        Ok(Self {
            statement: T::from_json(json)?,
            key,
            digest: sha256(json.as_bytes()).to_string(),
        })
    }
}

/// Whether a text can name an offer: up to 63 letters, digits, `.`, `_` and `-`.
#[must_use]
pub fn is_offer_name(name: &str) -> bool {
    (1..=63).contains(&name.len())
        && name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

fn is_hex(text: &str, bytes: usize) -> bool {
    text.len() == 2 * bytes
        && text
            .bytes()
            .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

fn invalid(reason: impl fmt::Display) -> PsiError {
    PsiError::BadCommitment(reason.to_string())
}
