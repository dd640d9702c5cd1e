//! Showing that a commit gave one property a value, without what else it wrote.

use retrograph_ledger::Hash;

use crate::cbor::{Malformed, Reader, Writer};

/// The number of this format.
const FORMAT: u64 = 1;

/// One property of an element as a commit left it, and the proof of that.
///
/// Encoded as a CBOR map: 0 the format, 1; 1 the tree head; 2 the effect on the element; 3 the number of the property;
/// 4 its salt; 5 its value; 6 the effect that names it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PropertyProof {
    /// The signed tree head that the proofs lead to.
    pub head: String,
    /// The effect on the element.
    pub write: EffectProof,
    /// The number of the property.
    pub key: u64,
    /// The salt of its hash.
    pub salt: [u8; 32],
    /// Its value, in the canonical bytes of the store.
    pub value: Vec<u8>,
    /// The effect that gave the number its name, unless that is not kept any more.
    pub name: Option<EffectProof>,
}

/// An effect, the commit that had it, and the ways from one to the other and to the root of the ledger.
///
/// Encoded as a list of its fields.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EffectProof {
    /// Which leaf of the ledger the commit is.
    pub leaf: u64,
    /// The header of the commit.
    pub header: Vec<u8>,
    /// The hashes beside the way from that leaf to the root.
    pub ledger_path: Vec<Hash>,
    /// Which effect of the commit it is, from 0 on.
    pub index: u64,
    /// The data of the leaf of the effect.
    pub effect: Vec<u8>,
    /// The hashes beside the way from there to the root in the header.
    pub path: Vec<Hash>,
}

impl PropertyProof {
    /// The bytes of the proof.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut writer = Writer::new();
        writer.begin_map();
        writer.field(0).unsigned(FORMAT);
        writer.field(1).text(&self.head);
        self.write.write(writer.field(2));
        writer.field(3).unsigned(self.key);
        writer.field(4).bytes(&self.salt);
        writer.field(5).bytes(&self.value);
        if let Some(name) = &self.name {
            name.write(writer.field(6));
        }
        writer.end();
        writer.into_bytes()
    }

    /// Reads a proof. That its form is right says nothing of whether it proves anything.
    pub fn decode(bytes: &[u8]) -> Result<Self, Malformed> {
        let reader = &mut Reader::new(bytes);
        let mut fields = reader.fields()?;
        fields.format(FORMAT, reader)?;
        let proof = Self {
            head: fields.value(1, reader, Reader::text)?.to_owned(),
            write: fields.value(2, reader, EffectProof::read)?,
            key: fields.value(3, reader, Reader::unsigned)?,
            salt: fields.value(4, reader, Reader::array)?,
            value: fields.value(5, reader, Reader::bytes)?.to_vec(),
            name: fields.optional(6, reader, EffectProof::read)?,
        };
        fields.finish(reader)?;
        reader.finish()?;
        Ok(proof)
    }
}

impl EffectProof {
    fn write(&self, writer: &mut Writer) {
        writer.begin_list();
        writer.unsigned(self.leaf);
        writer.bytes(&self.header);
        writer.path(&self.ledger_path);
        writer.unsigned(self.index);
        writer.bytes(&self.effect);
        writer.path(&self.path);
        writer.end();
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        reader.list_of(6)?;
        Ok(Self {
            leaf: reader.unsigned()?,
            header: reader.bytes()?.to_vec(),
            ledger_path: reader.path()?,
            index: reader.unsigned()?,
            effect: reader.bytes()?.to_vec(),
            path: reader.path()?,
        })
    }
}
