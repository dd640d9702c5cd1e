//! A checksum of the events that an import has consumed.
//!
//! It is taken over what was read, not over the bytes of a file: a file may be mended behind the point
//! that an import has reached, or saved in another encoding, and the import goes on. If a consumed row
//! would be read as something else now, it does not.

use retrograph_graph::encoding::value::encode_value;
use retrograph_graph::encoding::varint::put_u64;
use retrograph_graph::{Graph, GraphError};
use retrograph_ledger::Hasher;

use crate::change::IdRef;
use crate::events::{EventRef, ItemRef, Kind};

/// What a watermark keeps of a checksum.
pub type Checksum = [u8; 16];

/// Events are hashed in pieces of so many bytes.
const BUFFER_BYTES: usize = 4 << 10;

/// The checksum so far.
#[derive(Clone, Default)]
pub(crate) struct Digest {
    hasher: Hasher,
    /// Events as they are spelled out, which the hasher has not had yet.
    bytes: Vec<u8>,
}

impl Digest {
    /// Takes in an event.
    pub(crate) fn add(&mut self, event: EventRef<'_>) {
        if self.bytes.len() >= BUFFER_BYTES {
            self.hasher.update(&self.bytes);
            self.bytes.clear();
        }
        let bytes = &mut self.bytes;
        match event {
            Err(reject) => {
                bytes.push(0);
                put_text(&reject.text, bytes);
            }
            Ok(item) => {
                put_change(item, bytes);
                put_u64(item.time().map_or(0, |time| time.0.cast_unsigned()), bytes);
                if let Some(stated) = item.stated() {
                    for time in [stated.valid_from, stated.valid_to] {
                        put_text(
                            &time.map_or_else(String::new, |time| time.0.to_string()),
                            bytes,
                        );
                    }
                    put_text(stated.source.as_deref().unwrap_or_default(), bytes);
                }
            }
        }
    }

    /// The checksum of what was taken in.
    pub(crate) fn checksum(&self) -> Checksum {
        let mut hasher = self.hasher.clone();
        hasher.update(&self.bytes);
        let mut checksum = Checksum::default();
        checksum.copy_from_slice(&hasher.finish().0[..16]);
        checksum
    }
}

/// A checksum as a graph records it. Where rows may hold personal values, it is salted so that it confirms no guess after an
/// erasure.
pub(crate) fn recorded(checksum: Checksum, salt: Option<[u8; 32]>) -> Checksum {
    let Some(salt) = salt else {
        return checksum;
    };
    let mut salted = Digest::default();
    salted.bytes.extend(salt.into_iter().chain(checksum));
    salted.checksum()
}

/// Whether a graph has recorded a checksum, before or after it got personal properties.
pub(crate) fn is_recorded(
    graph: &Graph,
    checksum: Checksum,
    stored: Checksum,
) -> Result<bool, GraphError> {
    Ok(stored == checksum || stored == recorded(checksum, graph.erasable_salt()?))
}

#[inline]
fn put_text(text: &str, bytes: &mut Vec<u8>) {
    put_u64(text.len() as u64, bytes);
    if !text.is_empty() {
        bytes.extend_from_slice(text.as_bytes());
    }
}

#[inline]
fn put_id(id: IdRef<'_>, bytes: &mut Vec<u8>) {
    put_text(id.space, bytes);
    put_text(id.written(), bytes);
}

fn put_change(item: ItemRef<'_>, bytes: &mut Vec<u8>) {
    match item.kind() {
        Kind::Node => {
            bytes.extend([1, item.mode() as u8]);
            put_u64(item.ids().len() as u64, bytes);
            item.ids().for_each(|key| put_id(key, bytes));
            put_u64(item.labels().len() as u64, bytes);
            item.labels().for_each(|label| put_text(label, bytes));
        }
        Kind::Relationship(type_name) => {
            let (key, [start, end]) = (item.key(), item.ends());
            bytes.extend([2, item.mode() as u8, u8::from(key.is_some())]);
            key.into_iter().for_each(|key| put_id(key, bytes));
            put_text(type_name, bytes);
            put_id(start, bytes);
            put_id(end, bytes);
        }
        Kind::Schema(statement) => {
            bytes.push(3);
            return put_text(statement, bytes);
        }
    }
    put_u64(item.properties().len() as u64, bytes);
    for (name, value) in item.properties() {
        put_text(name, bytes);
        let start = bytes.len();
        if encode_value(value, bytes).is_err() {
            // No store takes it, so the event will be rejected; it still has to differ from others.
            bytes.truncate(start);
            put_text(&value.to_string(), bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::Events;
    use crate::events::tests::samples;

    /// Stored jobs have checksums of releases before, and resume by them.
    #[test]
    fn events_of_all_kinds_have_the_checksum_that_releases_gave_them() {
        let (mut events, mut digest) = (Events::default(), Digest::default());
        samples().for_each(|event| events.push(event));
        events.iter().for_each(|event| digest.add(event));
        assert_eq!(
            u128::from_be_bytes(digest.checksum()),
            0x1ae4_fc54_b2cb_0ba7_88a9_3daa_848d_4a3b
        );
    }
}
