//! What a redaction says, as the log and the store keep it.
//!
//! ```text
//! redaction   := erasure is-last(1) suppresses(1) extent(1) horizon identity(length before) nonce(32)
//!                count element…  count replacement…  count span…  count suppression…  count receipt(16)…
//! element     := element(9) count key…
//! replacement := version element(9) key before(32) 0 | version element(9) key before(32) 1 after(32)
//! span        := key of the statistic at the first version(length before) end count(zigzag)
//! suppression := label key hash(32)
//! leaf        := 02 10 version(6) SHA-256(redaction)
//! openings    := count erasure…  count (receipt(16) private part(length before))…
//! ```
//!
//! Auditors read leaves, so the leaf has only a digest. The nonce keeps them from testing a guess against it.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_ledger::sha256;

use super::order::{Extent, read_element};
use crate::ids::{ElementId, KeyId, LabelId, Version};
use crate::log::entry::{FORMAT, REDACTION};
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::{Reader, put_i64, put_u64};
use crate::store::rows::meta::{Identity, Statistic};
use crate::store::rows::{element_key, put_bytes, read_bytes, read_text, version_bytes};

/// The hash that the leaf of an effect has for a property whose stored value has changed since.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Replacement {
    pub before: [u8; 32],
    /// The hash of what is stored now, if that is a timeline. Otherwise a marker is stored.
    pub after: Option<[u8; 32]>,
}

/// Rows of an index that were removed from some past versions. The counts of these versions stay, so that their searches rank the
/// other texts as they did.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    pub statistic: Statistic,
    pub from: Version,
    /// The redaction ends the span at the latest.
    pub to: Version,
    pub count: i64,
}

/// The keyed hash of a value by which imports recognise a node of a label.
pub(crate) type Suppression = (LabelId, KeyId, [u8; 32]);

/// One commit of an erasure. A large erasure takes several.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Redaction {
    /// The version of its commit.
    pub version: Version,
    /// The id of the erasure.
    pub erasure: Arc<str>,
    /// What it removes from the rows.
    pub extent: Extent,
    /// The receipts whose openings quoted an erased value.
    pub quoting: Vec<[u8; 16]>,
    /// Whether the erasure has no further commit in this graph.
    pub(crate) is_last: bool,
    /// Whether imports are to skip its elements.
    pub(crate) suppresses: bool,
    /// It does not list the versions that had ended by then.
    pub(crate) horizon: Version,
    /// Without its key. It takes the place of the first leaf, which cannot be checked once the key is gone.
    pub(crate) identity: Identity,
    pub(crate) nonce: [u8; 32],
    /// The erased properties of each element, ascending.
    pub(crate) elements: BTreeMap<ElementId, Vec<KeyId>>,
    pub(crate) replacements: Vec<((Version, ElementId, KeyId), Replacement)>,
    pub(crate) spans: Vec<Span>,
    pub(crate) suppressions: Vec<Suppression>,
}

fn put_list<T>(
    items: impl IntoIterator<Item = T, IntoIter: ExactSizeIterator>,
    out: &mut Vec<u8>,
    mut put: impl FnMut(T, &mut Vec<u8>),
) {
    let items = items.into_iter();
    put_u64(items.len() as u64, out);
    items.for_each(|item| put(item, out));
}

fn read_list<'b, T, L: FromIterator<T>>(
    reader: &mut Reader<'b>,
    mut read: impl FnMut(&mut Reader<'b>) -> Result<T, DecodeError>,
) -> Result<L, DecodeError> {
    (0..reader.count(1, "list of a redaction")?)
        .map(|_| read(reader))
        .collect()
}

fn read_key(reader: &mut Reader<'_>) -> Result<KeyId, DecodeError> {
    reader.varint_u32("property key").map(KeyId)
}

impl Redaction {
    /// Its elements, ascending, each with the properties that are erased.
    pub fn erased(&self) -> impl Iterator<Item = (ElementId, &[KeyId])> {
        let elements = self.elements.iter();
        elements.map(|(element, keys)| (*element, &keys[..]))
    }

    /// The properties of an element that are erased.
    #[must_use]
    pub fn keys_of(&self, element: ElementId) -> &[KeyId] {
        self.elements.get(&element).map_or(&[], |keys| keys)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let (mut bytes, mut identity) = (Vec::new(), Vec::new());
        let out = &mut bytes;
        put_bytes(self.erasure.as_bytes(), out);
        out.extend([
            self.is_last.into(),
            self.suppresses.into(),
            self.extent as u8,
        ]);
        put_u64(self.horizon.0, out);
        self.identity.encode(&mut identity);
        put_bytes(&identity, out);
        out.extend(self.nonce);
        put_list(&self.elements, out, |(element, keys), out| {
            out.extend(element_key(*element));
            put_list(keys, out, |key, out| put_u64(key.0.into(), out));
        });
        put_list(&self.replacements, out, |(place, replacement), out| {
            let (version, element, key) = place;
            put_u64(version.0, out);
            out.extend(element_key(*element));
            put_u64(key.0.into(), out);
            out.extend(replacement.before);
            out.push(replacement.after.is_some().into());
            out.extend(replacement.after.iter().flatten());
        });
        put_list(&self.spans, out, |span, out| {
            put_bytes(&span.statistic.key(span.from), out);
            put_u64(span.to.0, out);
            put_i64(span.count, out);
        });
        put_list(&self.suppressions, out, |(label, key, hash), out| {
            put_u64(label.0.into(), out);
            put_u64(key.0.into(), out);
            out.extend(hash);
        });
        put_list(&self.quoting, out, |id, out| out.extend(id));
        bytes
    }

    pub(crate) fn decode(version: Version, bytes: &[u8]) -> Result<Self, DecodeError> {
        let reader = &mut Reader::new(bytes);
        Ok(Self {
            version,
            erasure: read_text(reader, "id of an erasure")?.into(),
            is_last: reader.flag("end of an erasure")?,
            suppresses: reader.flag("suppression")?,
            extent: Extent::decode(reader)?,
            horizon: Version(reader.varint("horizon")?),
            identity: Identity::decode(&mut Reader::new(read_bytes(reader, "identity")?))?,
            nonce: reader.array("nonce")?,
            elements: read_list(reader, |reader| {
                Ok((read_element(reader)?, read_list(reader, read_key)?))
            })?,
            replacements: read_list(reader, |reader| {
                let version = Version(reader.varint("version")?);
                let place = (version, read_element(reader)?, read_key(reader)?);
                let before = reader.array("hash")?;
                let after = reader.flag("replacement")?.then(|| reader.array("hash"));
                let after = after.transpose()?;
                Ok((place, Replacement { before, after }))
            })?,
            spans: read_list(reader, |reader| {
                let (statistic, from) = Statistic::read_key(read_bytes(reader, "statistic")?)?;
                Ok(Span {
                    statistic,
                    from,
                    to: Version(reader.varint("version")?),
                    count: reader.signed("count")?,
                })
            })?,
            suppressions: read_list(reader, |reader| {
                let label = LabelId(reader.varint_u32("label")?);
                Ok((label, read_key(reader)?, reader.array("hash")?))
            })?,
            quoting: read_list(reader, |reader| reader.array("id of a receipt"))?,
        })
    }

    /// The leaf that follows that of its commit.
    pub(crate) fn leaf(&self) -> Vec<u8> {
        let digest = sha256(&self.encode()).0;
        [
            &[FORMAT, REDACTION],
            &version_bytes(self.version)[..],
            &digest,
        ]
        .concat()
    }
}

/// Openings that an erasure takes from their receipts. They are in no leaf, so neither is this.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ErasedOpenings {
    /// The erasures for which all openings have now been examined.
    pub finished: Vec<Arc<str>>,
    /// The ids of the receipts, each with what is kept beside it from now on.
    pub rests: Vec<([u8; 16], Vec<u8>)>,
}

impl ErasedOpenings {
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        put_list(&self.finished, out, |id, out| put_bytes(id.as_bytes(), out));
        put_list(&self.rests, out, |(id, rest), out| {
            out.extend(id);
            put_bytes(rest, out);
        });
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            finished: read_list(reader, |reader| {
                Ok(Arc::from(read_text(reader, "id of an erasure")?))
            })?,
            rests: read_list(reader, |reader| {
                let id = reader.array("id of a receipt")?;
                Ok((id, read_bytes(reader, "rest of an opening")?.to_vec()))
            })?,
        })
    }
}
