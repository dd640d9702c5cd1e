//! The checksums of the sorted files of bulk batches.
//!
//! A file is checked when its entry is applied. One that this process has just written is checked by its CRC-32, which was taken
//! together with its SHA-256 and tells damage in a fraction of the time.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use parking_lot::Mutex;
use retrograph_ledger::{Hash, Hasher};

/// More than the files of the batches that can be on their way.
const WRITTEN_MAX: usize = 16;

const PIECE_BYTES: usize = 256 << 10;

/// See the module.
#[derive(Default)]
pub(crate) struct Checksums {
    /// Both sums of the last files that were written, the newest first.
    written: Mutex<VecDeque<(Hash, u32)>>,
}

impl Checksums {
    /// The checksum of a file that was just written.
    pub fn of_new(&self, path: &Path) -> io::Result<Hash> {
        let (mut hasher, mut crc) = (Hasher::default(), crc32fast::Hasher::new());
        read_pieces(path, |piece| {
            hasher.update(piece);
            crc.update(piece);
        })?;
        let (checksum, mut written) = (hasher.finish(), self.written.lock());
        written.push_front((checksum, crc.finalize()));
        written.truncate(WRITTEN_MAX);
        Ok(checksum)
    }

    /// Whether a file has a checksum.
    pub fn is_of(&self, path: &Path, checksum: Hash) -> io::Result<bool> {
        let known = self
            .written
            .lock()
            .iter()
            .copied()
            .find(|sums| sums.0 == checksum);
        if let Some((_, expected)) = known {
            let mut crc = crc32fast::Hasher::new();
            read_pieces(path, |piece| crc.update(piece))?;
            return Ok(crc.finalize() == expected);
        }
        let mut hasher = Hasher::default();
        read_pieces(path, |piece| hasher.update(piece))?;
        Ok(hasher.finish() == checksum)
    }
}

fn read_pieces(path: &Path, mut take: impl FnMut(&[u8])) -> io::Result<()> {
    let (file, mut piece) = (File::open(path)?, Vec::with_capacity(PIECE_BYTES));
    while (&file).take(PIECE_BYTES as u64).read_to_end(&mut piece)? > 0 {
        take(&piece);
        piece.clear();
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn the_writer_and_others_notice_a_change_anywhere() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let whole = Vec::from_iter((0..2 * PIECE_BYTES + 9).map(|at| (at % 7 * (at % 3)) as u8));
        std::fs::write(file.path(), &whole).unwrap();
        let (writer, other) = (Checksums::default(), Checksums::default());
        let checksum = writer.of_new(file.path()).unwrap();
        assert_eq!(checksum.0[..], Sha256::digest(&whole)[..]);
        let is_right = |bytes: &[u8]| {
            std::fs::write(file.path(), bytes).unwrap();
            [&writer, &other].map(|who| who.is_of(file.path(), checksum).unwrap())
        };
        assert_eq!(is_right(&whole), [true; 2]);
        for at in (0..whole.len())
            .step_by(PIECE_BYTES / 8 + 1)
            .chain([whole.len() - 1])
        {
            let mut changed = whole.clone();
            changed[at] ^= 1;
            assert_eq!(
                [is_right(&changed), is_right(&whole[..at])],
                [[false; 2]; 2]
            );
        }
        assert_eq!(is_right(&[&whole[..], &[0]].concat()), [false; 2]);
    }
}
