//! Effects: what a commit does, as data.
//!
//! An effect names the state before (the `from` of the version it replaces) and carries the whole
//! state after, so that applying it is a pure function and a member whose state differs notices.
//! The order within a commit is fixed: tokens, schema changes, nodes by id, relationships by id.
//!
//! ```text
//! effect := tag(1) …     01 node put       id previous length record    (record with from = 0)
//!                        02 node delete    id previous
//!                        03 relationship put     04 relationship delete  (likewise)
//!                        05 node delete    id previous source activity purpose     06 relationship delete
//!                        10 token          kind(1) id name
//!                        11 create index   id label key flags(1) name    1: unique, 2: built in steps;
//!                                          only older programs wrote it, see RuleDefinition::is_by_property
//!                        12 drop index     id (an index or a rule)
//!                        13 create rule    id and what [`crate::schema::index`] writes
//! ```

pub mod root;

use std::sync::Arc;

pub use self::root::EffectHasher;
use super::provenance::Provenance;
use crate::ids::{ElementId, IndexId, KeyId, LabelId, NodeId, RelationshipId, Version};
use crate::schema::index::RuleDefinition;
use crate::store::encoding::record::{ElementState, RecordRef, encode_record};
use crate::store::encoding::varint::{Reader, put_u64};
use crate::store::encoding::{DecodeError, EncodeError};
use crate::store::rows::meta::TokenKind;
use crate::store::rows::{put_bytes, read_bytes, read_text};

const NODE_PUT: u8 = 0x01;
const NODE_DELETE: u8 = 0x02;
const RELATIONSHIP_PUT: u8 = 0x03;
const RELATIONSHIP_DELETE: u8 = 0x04;
const NODE_DELETION: u8 = 0x05;
const RELATIONSHIP_DELETION: u8 = 0x06;
const TOKEN: u8 = 0x10;
const CREATE_INDEX: u8 = 0x11;
const DROP_INDEX: u8 = 0x12;
const CREATE_RULE: u8 = 0x13;

/// One change of a commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// A name gets its number. Said by every commit that may be the first to use the name.
    Token {
        /// What it names.
        kind: TokenKind,
        /// The number.
        id: u32,
        /// The name.
        name: Arc<str>,
    },
    /// An index or a unique constraint on one property of nodes comes to be, as older programs said it.
    CreateIndex {
        /// Never reused.
        id: IndexId,
        /// The label.
        label: LabelId,
        /// The property key.
        key: KeyId,
        /// Whether values are unique.
        unique: bool,
        /// Whether it is built in steps after the commit, not with it.
        in_steps: bool,
        /// The name of the index or constraint.
        name: Arc<str>,
    },
    /// A constraint or an index comes to be.
    CreateRule(RuleDefinition),
    /// An index or constraint ceases.
    DropIndex {
        /// Which.
        id: IndexId,
    },
    /// An element is created, changed or deleted.
    Element {
        /// Which.
        element: ElementId,
        /// The `from` of the version it replaces; `None` for a creation.
        previous: Option<Version>,
        /// The state after; `None` for a deletion.
        state: Option<ElementState>,
    },
    /// An element is deleted, and it is said where that comes from.
    Deletion {
        /// Which.
        element: ElementId,
        /// The `from` of the version it ends.
        previous: Version,
        /// What is said.
        provenance: Provenance,
    },
}

impl Effect {
    /// The effect on an element; `provenance` counts where it is deleted.
    pub(crate) fn on(
        element: ElementId,
        previous: Option<Version>,
        state: Option<ElementState>,
        provenance: Option<Provenance>,
    ) -> Self {
        match (previous, state, provenance) {
            (Some(previous), None, Some(provenance)) => Self::Deletion {
                element,
                previous,
                provenance,
            },
            (previous, state, _) => Self::Element {
                element,
                previous,
                state,
            },
        }
    }
}

/// An effect in borrowed bytes.
#[derive(Clone, Debug)]
pub enum EffectRef<'a> {
    /// See [`Effect::Token`].
    Token {
        /// What it names.
        kind: TokenKind,
        /// The number.
        id: u32,
        /// The name.
        name: &'a str,
    },
    /// See [`Effect::CreateIndex`].
    CreateIndex {
        /// Never reused.
        id: IndexId,
        /// The label.
        label: LabelId,
        /// The property key.
        key: KeyId,
        /// Whether values are unique.
        unique: bool,
        /// Whether it is built in steps after the commit, not with it.
        in_steps: bool,
        /// The name.
        name: &'a str,
    },
    /// See [`Effect::CreateRule`].
    CreateRule(Box<RuleDefinition>),
    /// See [`Effect::DropIndex`].
    DropIndex {
        /// Which.
        id: IndexId,
    },
    /// See [`Effect::Element`].
    Element {
        /// Which.
        element: ElementId,
        /// The `from` of the version it replaces.
        previous: Option<Version>,
        /// The record after, with from = 0.
        record: Option<&'a [u8]>,
    },
    /// See [`Effect::Deletion`].
    Deletion {
        /// Which.
        element: ElementId,
        /// The `from` of the version it ends.
        previous: Version,
        /// What is said.
        provenance: Provenance,
    },
}

impl EffectRef<'_> {
    /// A copy that owns its content.
    pub fn to_owned(&self) -> Result<Effect, DecodeError> {
        Ok(match self.clone() {
            Self::CreateRule(rule) => Effect::CreateRule(*rule),
            Self::Token { kind, id, name } => Effect::Token {
                kind,
                id,
                name: name.into(),
            },
            Self::CreateIndex {
                id,
                label,
                key,
                unique,
                in_steps,
                name,
            } => Effect::CreateIndex {
                id,
                label,
                key,
                unique,
                in_steps,
                name: name.into(),
            },
            Self::DropIndex { id } => Effect::DropIndex { id },
            Self::Deletion {
                element,
                previous,
                provenance,
            } => Effect::Deletion {
                element,
                previous,
                provenance,
            },
            Self::Element {
                element,
                previous,
                record,
            } => Effect::Element {
                element,
                previous,
                state: match record {
                    Some(record) => Some(RecordRef::parse(record)?.state()?),
                    None => None,
                },
            },
        })
    }
}

/// Appends the bytes of an effect.
pub fn encode_effect(effect: &Effect, out: &mut Vec<u8>) -> Result<(), EncodeError> {
    match effect {
        Effect::Token { kind, id, name } => {
            out.push(TOKEN);
            out.push(*kind as u8);
            put_u64(u64::from(*id), out);
            put_bytes(name.as_bytes(), out);
        }
        Effect::CreateIndex {
            id,
            label,
            key,
            unique,
            in_steps,
            name,
        } => {
            out.push(CREATE_INDEX);
            put_u64(u64::from(id.0), out);
            put_u64(u64::from(label.0), out);
            put_u64(u64::from(key.0), out);
            out.push(u8::from(*unique) | u8::from(*in_steps) << 1);
            put_bytes(name.as_bytes(), out);
        }
        Effect::CreateRule(rule) => {
            out.push(CREATE_RULE);
            put_u64(u64::from(rule.id.0), out);
            rule.encode(out);
        }
        Effect::DropIndex { id } => {
            out.push(DROP_INDEX);
            put_u64(u64::from(id.0), out);
        }
        Effect::Element {
            element,
            previous,
            state,
        } => encode_element(*element, *previous, state.as_ref(), out)?,
        Effect::Deletion {
            element,
            previous,
            provenance,
        } => {
            let (tag, id) = match element {
                ElementId::Node(id) => (NODE_DELETION, id.0),
                ElementId::Relationship(id) => (RELATIONSHIP_DELETION, id.0),
            };
            out.push(tag);
            put_u64(id, out);
            put_u64(previous.0, out);
            provenance.encode(out);
        }
    }
    Ok(())
}

/// Appends the bytes of an [`Effect::Element`].
pub(crate) fn encode_element(
    element: ElementId,
    previous: Option<Version>,
    state: Option<&ElementState>,
    out: &mut Vec<u8>,
) -> Result<(), EncodeError> {
    put_element_head(element, previous, state.is_some(), out);
    if let Some(state) = state {
        // The length goes before the record, and mostly takes one byte.
        out.push(0);
        let start = out.len();
        encode_record(Version(0), state, out)?;
        let length = out.len() - start;
        out[start - 1] = length as u8;
        if length >= 0x80 {
            out[start - 1] |= 0x80;
            put_u64(length as u64 >> 7, out);
            out[start..].rotate_left(length);
        }
    }
    Ok(())
}

fn put_element_head(
    element: ElementId,
    previous: Option<Version>,
    is_put: bool,
    out: &mut Vec<u8>,
) {
    let (tag, id) = match (element, is_put) {
        (ElementId::Node(id), true) => (NODE_PUT, id.0),
        (ElementId::Node(id), false) => (NODE_DELETE, id.0),
        (ElementId::Relationship(id), true) => (RELATIONSHIP_PUT, id.0),
        (ElementId::Relationship(id), false) => (RELATIONSHIP_DELETE, id.0),
    };
    out.push(tag);
    put_u64(id, out);
    put_u64(previous.map_or(0, |version| version.0), out);
}

/// Reads one effect.
pub fn decode_effect<'a>(reader: &mut Reader<'a>) -> Result<EffectRef<'a>, DecodeError> {
    let offset = reader.offset();
    let tag = reader.u8("effect")?;
    match tag {
        TOKEN => {
            let at = reader.offset();
            Ok(EffectRef::Token {
                kind: TokenKind::from_byte(reader.u8("token kind")?, at)?,
                id: reader.varint_u32("token")?,
                name: read_text(reader, "token name")?,
            })
        }
        CREATE_INDEX => {
            let id = IndexId(reader.varint_u32("index")?);
            let label = LabelId(reader.varint_u32("label")?);
            let key = KeyId(reader.varint_u32("key")?);
            let offset = reader.offset();
            let flags = reader.u8("flags of an index")?;
            if flags > 3 {
                return Err(DecodeError::Unknown {
                    what: "flags of an index",
                    found: flags,
                    offset,
                });
            }
            Ok(EffectRef::CreateIndex {
                id,
                label,
                key,
                unique: flags & 1 != 0,
                in_steps: flags & 2 != 0,
                name: read_text(reader, "index name")?,
            })
        }
        CREATE_RULE => {
            let id = IndexId(reader.varint_u32("rule")?);
            let rule = RuleDefinition::decode(id, reader)?;
            Ok(EffectRef::CreateRule(Box::new(rule)))
        }
        DROP_INDEX => Ok(EffectRef::DropIndex {
            id: IndexId(reader.varint_u32("index")?),
        }),
        NODE_PUT | NODE_DELETE | RELATIONSHIP_PUT | RELATIONSHIP_DELETE => {
            let id = reader.varint("element id")?;
            let element = if matches!(tag, NODE_PUT | NODE_DELETE) {
                ElementId::Node(NodeId(id))
            } else {
                ElementId::Relationship(RelationshipId(id))
            };
            let previous = match reader.varint("previous version")? {
                0 => None,
                version => Some(Version(version)),
            };
            let record = if matches!(tag, NODE_PUT | RELATIONSHIP_PUT) {
                Some(read_bytes(reader, "record")?)
            } else {
                None
            };
            Ok(EffectRef::Element {
                element,
                previous,
                record,
            })
        }
        NODE_DELETION | RELATIONSHIP_DELETION => {
            let id = reader.varint("element id")?;
            Ok(EffectRef::Deletion {
                element: match tag {
                    NODE_DELETION => NodeId(id).into(),
                    _ => RelationshipId(id).into(),
                },
                previous: Version(reader.varint("previous version")?),
                provenance: Provenance::decode(reader)?,
            })
        }
        found => Err(DecodeError::Unknown {
            what: "effect",
            found,
            offset,
        }),
    }
}

/// Appends the record of an effect with the version of its commit in place of the 0.
pub fn record_at(version: Version, record: &[u8], out: &mut Vec<u8>) -> Result<(), DecodeError> {
    let (Some(head), Some(0), Some(rest)) = (record.get(..2), record.get(2), record.get(3..))
    else {
        return Err(DecodeError::Invalid {
            what: "record of an effect",
            offset: 0,
        });
    };
    out.reserve(record.len() + 8);
    out.extend_from_slice(head);
    put_u64(version.0, out);
    out.extend_from_slice(rest);
    Ok(())
}

#[cfg(test)]
mod tests {
    use retrograph_ledger::Hash;

    use super::*;
    use crate::schema::index::{Fulltext, IndexSort, RuleKind, Target};
    use crate::value::Value;

    fn node(id: u64, value: i64) -> Effect {
        Effect::Element {
            element: NodeId(id).into(),
            previous: None,
            state: Some(ElementState::Node {
                labels: vec![LabelId(1)],
                properties: vec![(KeyId(2), Value::Int(value))],
            }),
        }
    }

    fn root(effects: &[Effect], key: [u8; 32]) -> Hash {
        let mut hasher = EffectHasher::new(&key);
        for effect in effects {
            let mut bytes = Vec::new();
            encode_effect(effect, &mut bytes).unwrap();
            hasher.push_bytes(&bytes).unwrap();
        }
        hasher.root()
    }

    #[test]
    fn effects_survive_their_bytes() {
        let effects = [
            Effect::Token {
                kind: TokenKind::Label,
                id: 1,
                name: "Person".into(),
            },
            Effect::CreateIndex {
                id: IndexId(3),
                label: LabelId(1),
                key: KeyId(2),
                unique: true,
                in_steps: false,
                name: "u".into(),
            },
            Effect::CreateIndex {
                id: IndexId(4),
                label: LabelId(1),
                key: KeyId(2),
                unique: false,
                in_steps: true,
                name: "i".into(),
            },
            Effect::DropIndex { id: IndexId(3) },
            node(5, -4),
            Effect::Element {
                element: RelationshipId(9).into(),
                previous: Some(Version(300)),
                state: None,
            },
        ];
        let mut bytes = Vec::new();
        for effect in &effects {
            encode_effect(effect, &mut bytes).unwrap();
        }
        let mut reader = Reader::new(&bytes);
        for effect in &effects {
            assert_eq!(
                &decode_effect(&mut reader).unwrap().to_owned().unwrap(),
                effect
            );
        }
        assert_eq!(reader.remaining(), 0);
    }

    #[test]
    fn an_index_made_at_once_is_told_from_one_built_in_steps() {
        for (bytes, unique, in_steps) in [
            ([0x11, 3, 1, 2, 0, 1, b'i'], false, false),
            ([0x11, 3, 1, 2, 1, 1, b'i'], true, false),
            ([0x11, 3, 1, 2, 2, 1, b'i'], false, true),
        ] {
            let effect = Effect::CreateIndex {
                id: IndexId(3),
                label: LabelId(1),
                key: KeyId(2),
                unique,
                in_steps,
                name: "i".into(),
            };
            let mut written = Vec::new();
            encode_effect(&effect, &mut written).unwrap();
            assert_eq!(written, bytes);
            let read = decode_effect(&mut Reader::new(&bytes)).unwrap();
            assert_eq!(read.to_owned().unwrap(), effect);
        }
        assert!(decode_effect(&mut Reader::new(&[0x11, 3, 1, 2, 4, 1, b'i'])).is_err());
    }

    #[test]
    fn rules_keep_their_bytes() {
        let rule = |kind| RuleDefinition {
            id: IndexId(300),
            name: "r".into(),
            targets: vec![Target::Label(LabelId(1))],
            keys: vec![KeyId(2)],
            kind,
            created: Version::MAX,
            covers_from: Version::MAX,
            build: None,
            dropped: None,
            is_by_property: false,
        };
        let analyzer = retrograph_text::Analyzer::named("keyword");
        let texts = IndexSort::Fulltext(Fulltext::new(analyzer, false));
        for (kind, old) in [
            (RuleKind::Key, &[0, 1, 1, 2, 1, 1, b'r'][..]),
            (
                RuleKind::Index(IndexSort::Point),
                &[0, 1, 1, 2, 4, 2, 1, b'r'],
            ),
            (
                RuleKind::Index(texts),
                b"\x00\x01\x01\x02\x04\x03\x01\x00\x07keyword\x01r",
            ),
        ] {
            let old = [&[0x13, 0xac, 0x02][..], old].concat();
            let effect = Effect::CreateRule(rule(kind));
            let mut written = Vec::new();
            encode_effect(&effect, &mut written).unwrap();
            assert_eq!(written, old);
            let read = decode_effect(&mut Reader::new(&old)).unwrap();
            assert_eq!(read.to_owned().unwrap(), effect);
        }
    }

    #[test]
    fn a_record_of_any_length_stands_behind_that() {
        for length in (100..300).chain(16_360..16_400) {
            let state = ElementState::Node {
                labels: Vec::new(),
                properties: vec![(KeyId(2), Value::string("x".repeat(length)))],
            };
            let (mut record, mut expected, mut written) = (Vec::new(), vec![7], vec![7]);
            encode_record(Version(0), &state, &mut record).unwrap();
            put_element_head(NodeId(5).into(), None, true, &mut expected);
            put_bytes(&record, &mut expected);
            encode_element(NodeId(5).into(), None, Some(&state), &mut written).unwrap();
            assert_eq!(written, expected);
        }
    }

    #[test]
    fn an_effect_keeps_its_bytes() {
        let mut bytes = Vec::new();
        encode_effect(
            &Effect::Element {
                element: NodeId(5).into(),
                previous: Some(Version(300)),
                state: None,
            },
            &mut bytes,
        )
        .unwrap();
        assert_eq!(bytes, [0x02, 5, 0xac, 0x02]);
    }

    #[test]
    fn the_root_binds_values_and_hides_them_behind_the_key() {
        let one = root(&[node(5, 1)], [1; 32]);
        assert_eq!(one, root(&[node(5, 1)], [1; 32]));
        assert_ne!(one, root(&[node(5, 2)], [1; 32]));
        assert_ne!(one, root(&[node(6, 1)], [1; 32]));
        assert_ne!(one, root(&[node(5, 1)], [2; 32]));
        assert_ne!(one, root(&[node(5, 1), node(6, 1)], [1; 32]));
    }

    #[test]
    fn effects_have_the_same_leaves_together_as_one_by_one() {
        let mut effects = Vec::new();
        for id in 0..2_500 {
            let long = if id % 300 == 7 {
                100_000
            } else {
                id as usize % 400
            };
            let properties =
                (0..id as u32 % 9).map(|key| (KeyId(key), Value::string("x".repeat(long >> key))));
            let state = ElementState::Node {
                labels: Vec::new(),
                properties: properties.collect(),
            };
            effects.push(Effect::on(NodeId(id).into(), None, Some(state), None));
            effects.extend((id % 50 == 0).then_some(Effect::DropIndex { id: IndexId(3) }));
        }
        let (mut leaves, mut tree) = (
            root::Leaves::new(root::SaltKey::new(&[1; 32])),
            retrograph_ledger::Builder::new(),
        );
        for effect in &effects {
            let mut bytes = Vec::new();
            encode_effect(effect, &mut bytes).unwrap();
            leaves.push(&bytes).unwrap();
            leaves.hashes();
            tree.push(leaves.data(0));
            leaves.clear();
        }
        assert_eq!(root(&effects, [1; 32]), tree.root());
    }

    #[test]
    fn the_version_takes_the_place_of_the_zero() {
        let state = ElementState::Node {
            labels: vec![LabelId(1)],
            properties: vec![(KeyId(2), Value::Int(7))],
        };
        let (mut zero, mut expected, mut actual) = (Vec::new(), Vec::new(), Vec::new());
        encode_record(Version(0), &state, &mut zero).unwrap();
        encode_record(Version(70_000), &state, &mut expected).unwrap();
        record_at(Version(70_000), &zero, &mut actual).unwrap();
        assert_eq!(actual, expected);
        assert!(record_at(Version(1), &expected, &mut actual).is_err());
    }
}
