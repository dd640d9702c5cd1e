//! That a commit gave one property a value.
//!
//! Leaves of effects are read here by what docs/reference/storage-format.md says of them, and by
//! no code of the store.

use retrograph_ledger::{Hash, leaf_hash, verify_inclusion};
use retrograph_receipt::{EffectProof, PropertyProof};
use sha2::{Digest, Sha256};

use crate::checked::{SHOWN_BYTES_MAX, TreeHead, limit, malformed};
use crate::header::{Bytes, Header};
use crate::refusal::{Part, Refusal};

/// The tags of effects: a node is put, a relationship is put, a name gets its number.
const NODE: u8 = 0x01;
const RELATIONSHIP: u8 = 0x03;
const TOKEN: u8 = 0x10;
/// The kind of the names of properties.
const KEY: u8 = 2;

/// A node or a relationship, by its id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Element {
    /// A node.
    Node(u64),
    /// A relationship.
    Relationship(u64),
}

/// What a proof of a property proves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Written {
    /// The commit.
    pub version: u64,
    /// Its time, in microseconds since 1970.
    pub time: i64,
    /// Who made it.
    pub actor: String,
    /// What it left with the property.
    pub element: Element,
    /// What the property is called, if the proof shows that.
    pub name: Option<String>,
}

/// Reads the proof of a property, for the tree head in it to be checked.
pub fn read_property(proof: &[u8]) -> Result<PropertyProof, Refusal> {
    limit(Part::Property, proof, SHOWN_BYTES_MAX)?;
    PropertyProof::decode(proof).map_err(malformed(Part::Property))
}

/// Checks that the ledger with a head has a commit that left an element with the value in a proof.
pub fn check_property(proof: &PropertyProof, head: &TreeHead) -> Result<Written, Refusal> {
    let header = check_effect(&proof.write, head)?;
    let found = hash_of(&proof.write.effect, proof.key);
    let (element, hash) = found.ok_or(Refusal::NotWritten("the element has no such property"))?;
    let shown = Sha256::new()
        .chain_update(proof.salt)
        .chain_update(&proof.value);
    if shown.finalize()[..] != *hash {
        return Err(Refusal::NotWritten("the property has another value"));
    }
    let name = proof.name.as_ref().map(|name| {
        check_effect(name, head)?;
        let found = name_of(&name.effect, proof.key);
        found.ok_or(Refusal::NotWritten("the name is of something else"))
    });
    Ok(Written {
        version: header.version,
        time: header.time,
        actor: header.actor,
        element,
        name: name.transpose()?,
    })
}

/// Checks that the ledger has a commit, and that an effect.
fn check_effect(proof: &EffectProof, head: &TreeHead) -> Result<Header, Refusal> {
    let included = |data: &[u8], index, (size, root), path: &[Hash]| {
        let part = Part::Property;
        verify_inclusion(&leaf_hash(data), index, size, root, path)
            .map_err(|source| Refusal::Proof { part, source })
    };
    let ledger = (head.size, &head.root);
    included(&proof.header, proof.leaf, ledger, &proof.ledger_path)?;
    let header = Header::read(&proof.header).ok_or(Refusal::NotWritten("the leaf is no commit"))?;
    let effects = (header.effects, &header.root);
    included(&proof.effect, proof.index, effects, &proof.path)?;
    Ok(header)
}

/// The element that the leaf of an effect is about, and the hash that it has of a property.
fn hash_of(effect: &[u8], key: u64) -> Option<(Element, &[u8])> {
    let mut bytes = Bytes(effect);
    let (tag, id, _previous) = (bytes.take(1)?[0], bytes.number()?, bytes.number()?);
    // Labels, or the type and the ends.
    let (element, numbers) = match tag {
        NODE => (Element::Node(id), bytes.number()?),
        RELATIONSHIP => (Element::Relationship(id), 3),
        _ => return None,
    };
    for _ in 0..numbers {
        bytes.number()?;
    }
    for _ in 0..bytes.number()? {
        let (found, hash) = (bytes.number()?, bytes.take(Hash::BYTES)?);
        if found == key {
            return Some((element, hash));
        }
    }
    None
}

/// The name that an effect gives the number of a property.
fn name_of(effect: &[u8], key: u64) -> Option<String> {
    let mut bytes = Bytes(effect);
    if bytes.take(2)? != [TOKEN, KEY] || bytes.number()? != key {
        return None;
    }
    bytes.text()
}
