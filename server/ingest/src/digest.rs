//! A checksum of the events that an import has consumed.
//!
//! It is taken over what was read, not over the bytes of a file: a file may be mended behind the point
//! that an import has reached, or saved in another encoding, and the import goes on. If a consumed row
//! would be read as something else now, it does not.

use retrograph_graph::encoding::value::encode_value;
use retrograph_graph::encoding::varint::put_u64;
use sha2::{Digest as _, Sha256};

use crate::change::{Change, ExternalId, Properties};
use crate::source::{Event, Stated};

/// What a watermark keeps of a checksum.
pub type Checksum = [u8; 16];

/// Events are hashed in pieces of so many bytes.
const BUFFER_BYTES: usize = 4 << 10;

/// The checksum so far.
#[derive(Clone, Default)]
pub(crate) struct Digest {
    hasher: Sha256,
    /// Events as they are spelled out, which the hasher has not had yet.
    bytes: Vec<u8>,
}

impl Digest {
    /// Takes in an event.
    pub(crate) fn add(&mut self, event: &Event) {
        if self.bytes.len() >= BUFFER_BYTES {
            self.hasher.update(&self.bytes);
            self.bytes.clear();
        }
        let bytes = &mut self.bytes;
        match event {
            Event::Reject(reject) => {
                bytes.push(0);
                put_text(&reject.text, bytes);
            }
            Event::Item(item) => {
                put_change(&item.change, bytes);
                put_u64(item.time.map_or(0, |time| time.0.cast_unsigned()), bytes);
                if item.stated != Stated::default() {
                    let Stated {
                        valid_from,
                        valid_to,
                        source,
                    } = &item.stated;
                    for time in [valid_from, valid_to] {
                        put_text(
                            &time.map_or_else(String::new, |time| time.0.to_string()),
                            bytes,
                        );
                    }
                    put_text(source.as_deref().unwrap_or_default(), bytes);
                }
            }
        }
    }

    /// The checksum of what was taken in.
    pub(crate) fn checksum(&self) -> Checksum {
        let whole = self.hasher.clone().chain_update(&self.bytes).finalize();
        let mut checksum = Checksum::default();
        checksum.copy_from_slice(&whole[..16]);
        checksum
    }
}

fn put_text(text: &str, bytes: &mut Vec<u8>) {
    put_u64(text.len() as u64, bytes);
    bytes.extend_from_slice(text.as_bytes());
}

fn put_id(id: &ExternalId, bytes: &mut Vec<u8>) {
    put_text(&id.space, bytes);
    put_text(&id.id, bytes);
}

fn put_properties(properties: &Properties, bytes: &mut Vec<u8>) {
    put_u64(properties.len() as u64, bytes);
    for (name, value) in properties {
        put_text(name, bytes);
        let start = bytes.len();
        if encode_value(value, bytes).is_err() {
            // No store takes it, so the event will be rejected; it still has to differ from others.
            bytes.truncate(start);
            put_text(&value.to_string(), bytes);
        }
    }
}

fn put_change(change: &Change, bytes: &mut Vec<u8>) {
    match change {
        Change::Node {
            key,
            more_keys,
            labels,
            properties,
            mode,
        } => {
            bytes.extend([1, *mode as u8]);
            put_u64((usize::from(key.is_some()) + more_keys.len()) as u64, bytes);
            key.iter()
                .chain(more_keys)
                .for_each(|key| put_id(key, bytes));
            put_u64(labels.len() as u64, bytes);
            labels.iter().for_each(|label| put_text(label, bytes));
            put_properties(properties, bytes);
        }
        Change::Relationship {
            key,
            type_name,
            start,
            end,
            properties,
            mode,
        } => {
            bytes.extend([2, *mode as u8, u8::from(key.is_some())]);
            key.iter().for_each(|key| put_id(key, bytes));
            put_text(type_name, bytes);
            put_id(start, bytes);
            put_id(end, bytes);
            put_properties(properties, bytes);
        }
        Change::Schema { statement } => {
            bytes.push(3);
            put_text(statement, bytes);
        }
    }
}
