//! The encryption of a cold file, which lets any part of the file be read alone.
//!
//! ```text
//! file  := frame…
//! frame := AES-256-GCM(16 KiB of the content, or what is left of it) with its tag
//! ```
//!
//! Each file has a random key of its own, so the number of a frame can be its nonce.

use std::ops::Range;

use retrograph_graph::cold::{ColdFile, FileKey};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};

use super::footer::Malformed;

const CONTENT_BYTES: u64 = 16 << 10;
const TAG_BYTES: u64 = 16;
const FRAME_BYTES: u64 = CONTENT_BYTES + TAG_BYTES;

fn cipher(key: FileKey) -> Result<LessSafeKey, Malformed> {
    let key = UnboundKey::new(&AES_256_GCM, &key.0).map_err(|_| "its key is not valid")?;
    Ok(LessSafeKey::new(key))
}

fn nonce(frame: u64) -> Nonce {
    let mut bytes = [0; 12];
    bytes[4..].copy_from_slice(&frame.to_be_bytes());
    Nonce::assume_unique_for_key(bytes)
}

/// Encrypts the content of a file with a new key.
pub(super) fn encrypt(content: &[u8]) -> Result<(FileKey, Vec<u8>), Malformed> {
    let key = FileKey(rand::random());
    let (cipher, mut stored) = (cipher(key)?, Vec::new());
    for (number, part) in (0..).zip(content.chunks(CONTENT_BYTES as usize)) {
        let start = stored.len();
        stored.extend_from_slice(part);
        let tag =
            cipher.seal_in_place_separate_tag(nonce(number), Aad::empty(), &mut stored[start..]);
        stored.extend_from_slice(tag.map_err(|_| "the cipher has failed")?.as_ref());
    }
    Ok((key, stored))
}

/// The size of the content of a file.
pub(super) const fn content_bytes(file: &ColdFile) -> u64 {
    match file.key {
        Some(_) => file
            .bytes
            .saturating_sub(file.bytes.div_ceil(FRAME_BYTES) * TAG_BYTES),
        None => file.bytes,
    }
}

/// The stored bytes that are needed for a range of the content.
pub(super) fn stored_range(file: &ColdFile, content: &Range<u64>) -> Range<u64> {
    match file.key {
        Some(_) => {
            let end = content.end.div_ceil(CONTENT_BYTES) * FRAME_BYTES;
            content.start / CONTENT_BYTES * FRAME_BYTES..end.min(file.bytes)
        }
        None => content.clone(),
    }
}

/// A range of the content, from the bytes of its [`stored_range`].
pub(super) fn content_of(
    file: &ColdFile,
    range: &Range<u64>,
    mut stored: Vec<u8>,
) -> Result<Vec<u8>, Malformed> {
    let Some(key) = file.key else {
        return Ok(stored);
    };
    let (cipher, first, mut content) = (cipher(key)?, range.start / CONTENT_BYTES, Vec::new());
    for (number, frame) in (first..).zip(stored.chunks_mut(FRAME_BYTES as usize)) {
        let part = cipher.open_in_place(nonce(number), Aad::empty(), frame);
        content.extend_from_slice(part.map_err(|_| "it does not open with its key")?);
    }
    let [start, end] = [range.start, range.end].map(|at| (at - first * CONTENT_BYTES) as usize);
    Ok(content.get(start..end).ok_or("it is too short")?.to_vec())
}

#[cfg(test)]
mod tests {
    use retrograph_graph::cold::ColdTable;
    use retrograph_graph::ids::Version;

    use super::*;

    #[test]
    fn any_range_opens_alone_and_only_unchanged() {
        const FRAME: u64 = CONTENT_BYTES;
        for size in [1, FRAME - 1, FRAME, FRAME + 1, 3 * FRAME] {
            let content = Vec::from_iter((0..size).map(|at| (at % 251) as u8));
            let (key, stored) = encrypt(&content).unwrap();
            let file = ColdFile {
                table: ColdTable::Nodes,
                after: Version(0),
                until: Version(1),
                rows: 1,
                bytes: stored.len() as u64,
                index_bytes: 0,
                sha256: [0; 32],
                index_sha256: [0; 32],
                store: "".into(),
                name: "".into(),
                first_key: Vec::new(),
                last_key: Vec::new(),
                removals: 0,
                key: Some(key),
            };
            assert_eq!(content_bytes(&file), size);
            let marks = [0, 1, FRAME - 1, FRAME, FRAME + 1, 2 * FRAME, size - 1, size];
            let ranges = marks.iter().flat_map(|start| marks.map(|end| *start..end));
            for range in ranges.filter(|range| range.start < range.end && range.end <= size) {
                let needed = stored_range(&file, &range);
                let mut part = stored[needed.start as usize..needed.end as usize].to_vec();
                let opened = content_of(&file, &range, part.clone()).unwrap();
                assert_eq!(opened, content[range.start as usize..range.end as usize]);
                part[0] ^= 1;
                assert!(content_of(&file, &range, part).is_err());
            }
        }
    }
}
