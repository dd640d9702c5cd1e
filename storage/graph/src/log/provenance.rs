//! Where single changes come from: what a statement says of its writes, beside what is recorded of the whole commit.
//!
//! The record that a change makes keeps it as one more property, under a key that no name has, so the hash of the effect
//! covers it and it lasts as long as that version of the element. A deletion leaves no record: its effect says where it
//! comes from, and a [row of its own](crate::store::rows::entry) keeps that until the horizon passes it.

use std::sync::Arc;

use super::replica::Replica;
use crate::error::GraphError;
use crate::ids::{ElementId, KeyId, Version};
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::{ElementState, set_property};
use crate::store::encoding::varint::Reader;
use crate::store::kv::Family;
use crate::store::rows::entry::deletion_key;
use crate::store::rows::{put_bytes, read_text};
use crate::value::Value;

/// The key of the property that keeps it. Names are numbered from 0 on and never come to it.
pub(crate) const PROVENANCE_KEY: KeyId = KeyId(u32::MAX - 1);

/// Where a change comes from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Provenance {
    /// The document or system that says so.
    pub source: Option<Arc<str>>,
    /// What was being done.
    pub activity: Option<Arc<str>>,
    /// What for.
    pub purpose: Option<Arc<str>>,
}

impl Provenance {
    /// That of the version of an element that a record has.
    pub(crate) fn of(value: Option<Value>) -> Option<Self> {
        let Some(Value::List(parts)) = value else {
            return None;
        };
        let part = |at: usize| match parts.get(at) {
            Some(Value::String(text)) if !text.is_empty() => Some(Arc::clone(text)),
            _ => None,
        };
        Some(Self {
            source: part(0),
            activity: part(1),
            purpose: part(2),
        })
    }

    /// Source, activity and purpose; empty where nothing is said.
    fn parts(&self) -> [Arc<str>; 3] {
        [&self.source, &self.activity, &self.purpose].map(|part| part.clone().unwrap_or_default())
    }

    /// As a record keeps it.
    pub(crate) fn value(&self) -> Value {
        Value::List(self.parts().map(Value::String).into())
    }

    /// About what it takes in an effect.
    pub(crate) fn bytes(&self) -> usize {
        self.parts().iter().map(|part| 2 + part.len()).sum()
    }

    /// Appends the bytes that a deletion has of it.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        for part in self.parts() {
            put_bytes(part.as_bytes(), out);
        }
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut part = || {
            let text = read_text(reader, "provenance")?;
            Ok::<_, DecodeError>((!text.is_empty()).then(|| text.into()))
        };
        Ok(Self {
            source: part()?,
            activity: part()?,
            purpose: part()?,
        })
    }
}

impl Replica {
    /// Where a deletion comes from, if the commit deleted the element and that was said.
    pub(crate) fn provenance_of_deletion(
        &self,
        version: Version,
        element: ElementId,
    ) -> Result<Option<Provenance>, GraphError> {
        let row = self
            .store
            .get(Family::Entry, &deletion_key(version, element))?;
        let decode = |row: Vec<u8>| Provenance::decode(&mut Reader::new(&row));
        Ok(row.map(decode).transpose()?)
    }
}

/// Has a state say where it comes from, in place of what one before it said.
pub(crate) fn set_provenance(state: &mut ElementState, provenance: Option<&Provenance>) {
    let value = provenance.map_or(Value::Null, Provenance::value);
    set_property(state.properties_mut(), PROVENANCE_KEY, value);
}
