//! Openings that are kept under keys, so that they can expire and be erased.
//!
//! An opening has the query text and the parameters, and its secret tests guesses at the rows. In a graph with personal
//! properties or a retention of query texts, it is therefore sealed under all of these [keys](crate::keyring):
//!
//! - that of its graph and time, which the retention of query texts destroys;
//! - those of the subjects whose values the query read or wrote;
//! - in their place, if they are many or unknown, the key of the current generation, which any erasure destroys.
//!
//! ```text
//! sealed = 00 ‖ count(1) ‖ (domain(8) ‖ number(8))… ‖ length(2) ‖ attribution ‖ ciphertext
//! ```
//!
//! The [attribution](super::attribution) stays readable, so that the audit of a past month does not change. An opening that is too
//! long to be kept has this form without a ciphertext. A plain opening is a CBOR map, and does not begin with 00.

use std::sync::Arc;

use retrograph_engine::Parameters;
use retrograph_graph::Graph;
use retrograph_graph::personal::{SubjectTrace, Subjects};
use retrograph_graph::value::Value;
use retrograph_keyring::KeyName;
use retrograph_receipt::{Opening, Statement};

use super::attribution::Attribution;
use crate::keyring::{MemberKeyring, generation_domain, subject_key, text_domain};

const SEALED: u8 = 0;

/// The only key of an opening that a redaction has erased. No keyring has it.
const ERASED: KeyName = KeyName {
    domain: u64::MAX,
    number: u64::MAX,
};

/// What is noted before a query runs whose opening is to be sealed.
#[derive(Clone)]
pub(super) struct Sealing {
    pub trace: Arc<SubjectTrace>,
    /// It is taken before the query, so that an erasure during the query reaches the opening.
    generation: Option<KeyName>,
}

impl Sealing {
    /// `None` if the graph keeps its openings in plain.
    pub fn of(graph: &Graph, text: &str, parameters: &Parameters) -> Option<Self> {
        let sealing = Self::of_graph(graph)?;
        // Shells send all their parameters with each query. One that is not used may be about anybody.
        let is_used = |name: &String| {
            text.split('$').skip(1).any(|rest| {
                let after = rest.strip_prefix(name.as_str());
                after.is_some_and(|after| {
                    !after.starts_with(|next: char| next == '_' || next.is_alphanumeric())
                })
            })
        };
        // The scan of a private query is not traced.
        if !parameters.keys().all(is_used) || retrograph_cypher::is_private(text) {
            sealing.trace.note_any();
        }
        Some(sealing)
    }

    fn of_graph(graph: &Graph) -> Option<Self> {
        let (member, has_personal) = (MemberKeyring::of(graph)?, graph.has_personal_properties());
        (has_personal || member.retains_texts(graph.identity()?.graph)).then(|| Self {
            trace: Arc::default(),
            generation: member
                .current()
                .ok()
                .and_then(|keyring| keyring.first_key(generation_domain(graph))),
        })
    }

    /// The bytes that are kept of an opening. They lack the ciphertext if a key is destroyed already, or the keyring is missing.
    pub fn seal(
        &self,
        graph: &Graph,
        statement: &Statement,
        attribution: Attribution,
        opening: &[u8],
    ) -> Vec<u8> {
        let mut names = vec![text_key(statement)];
        let mut is_covered = true;
        match self.trace.subjects() {
            Subjects::These(keys) => names.extend(keys.into_iter().map(subject_key)),
            Subjects::Any if !graph.has_personal_properties() => {}
            Subjects::Any => {
                names.extend(self.generation);
                is_covered = self.generation.is_some();
            }
        }
        let mut kept = header(&names, attribution);
        let keyring = MemberKeyring::of(graph)
            .and_then(|member| member.current().ok())
            .filter(|_| is_covered);
        let ciphertext = keyring.and_then(|keyring| {
            keyring.seal(&names, &[&statement.id.0, &kept[..]].concat(), opening)
        });
        kept.extend(ciphertext.unwrap_or_default());
        kept
    }
}

/// The key of the openings that a graph has made at the time of a statement.
fn text_key(statement: &Statement) -> KeyName {
    KeyName {
        domain: text_domain(statement.graph),
        number: statement.answered_at.max(0).cast_unsigned() / 1_000,
    }
}

/// All that comes before the ciphertext.
fn header(names: &[KeyName], attribution: Attribution) -> Vec<u8> {
    let (mut kept, attribution) = (vec![SEALED, names.len() as u8], attribution.encode());
    kept.extend(
        names
            .iter()
            .flat_map(|name| [name.domain, name.number])
            .flat_map(u64::to_be_bytes),
    );
    kept.extend((attribution.len() as u16).to_be_bytes());
    kept.extend(attribution.bytes());
    kept
}

/// The bytes that are kept in place of an opening that is too long.
pub(super) fn without_text(statement: &Statement, attribution: Attribution) -> Vec<u8> {
    header(&[text_key(statement)], attribution)
}

/// The bytes that are kept in place of an opening that is erased.
pub(crate) fn erased_opening(attribution: Attribution) -> Vec<u8> {
    header(&[ERASED], attribution)
}

/// The keys under which some kept bytes have a ciphertext.
pub(crate) fn sealing_keys(kept: &[u8]) -> Vec<KeyName> {
    let sealed = SealedOpening::read(kept).filter(|it| !it.ciphertext.is_empty());
    sealed.map(|it| it.names).unwrap_or_default()
}

/// Parameters with null in place of each opening among them; `None` if there is none. A replay is given the opening of another
/// receipt, and must not keep a copy that outlives the original.
pub(super) fn without_openings(parameters: &Parameters) -> Option<Parameters> {
    fn is_opening(value: &Value) -> bool {
        match value {
            Value::Bytes(bytes) => Opening::decode(bytes).is_ok(),
            Value::Map(options) => options.values().any(is_opening),
            _ => false,
        }
    }
    let kept = |(name, value): (&String, &Value)| {
        (
            name.clone(),
            if is_opening(value) {
                Value::Null
            } else {
                value.clone()
            },
        )
    };
    parameters
        .values()
        .any(is_opening)
        .then(|| parameters.iter().map(kept).collect())
}

/// Why a sealed opening cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Withheld {
    /// It concerned a subject who was erased.
    Erased,
    /// The query texts of its time were destroyed.
    Expired,
    /// This member lacks the keyring or lacked it when the query ran, or the opening was too long to be kept.
    Locked,
}

/// A sealed opening as it is kept.
pub(super) struct SealedOpening<'k> {
    names: Vec<KeyName>,
    pub attribution: &'k str,
    header: &'k [u8],
    ciphertext: &'k [u8],
}

impl<'k> SealedOpening<'k> {
    /// `None` if the bytes are something else.
    pub fn read(kept: &'k [u8]) -> Option<Self> {
        let [SEALED, count @ 1..=u8::MAX, rest @ ..] = kept else {
            return None;
        };
        let (names, rest) = rest.split_at_checked(16 * usize::from(*count))?;
        let (length, rest) = rest.split_first_chunk()?;
        let (attribution, ciphertext) =
            rest.split_at_checked(u16::from_be_bytes(*length).into())?;
        let names = names
            .as_chunks()
            .0
            .iter()
            .map(|name| u128::from_be_bytes(*name));
        Some(Self {
            names: names
                .map(|name| KeyName {
                    domain: (name >> 64) as u64,
                    number: name as u64,
                })
                .collect(),
            attribution: str::from_utf8(attribution).ok()?,
            header: &kept[..kept.len() - ciphertext.len()],
            ciphertext,
        })
    }

    /// The bytes of the opening, or why they cannot be had. They are empty if they do not decrypt.
    pub fn open(&self, graph: &Graph, statement: &Statement) -> Result<Vec<u8>, Withheld> {
        if self.names == [ERASED] {
            return Err(Withheld::Erased);
        }
        let keyring = MemberKeyring::of(graph)
            .and_then(|member| member.current().ok())
            .ok_or(Withheld::Locked)?;
        if self.names[1..]
            .iter()
            .any(|name| keyring.is_destroyed(*name))
        {
            return Err(Withheld::Erased);
        }
        if self.ciphertext.is_empty() && !keyring.is_destroyed(self.names[0]) {
            return Err(Withheld::Locked);
        }
        let opened = keyring.open(
            &self.names,
            &[&statement.id.0, self.header].concat(),
            self.ciphertext,
        );
        opened.unwrap_or(Some(Vec::new())).ok_or(Withheld::Expired)
    }
}
