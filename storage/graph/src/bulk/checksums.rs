//! The checksums of the sorted files of bulk batches, by which damage is found when their entry is applied.
//!
//! ```text
//! checksum := length(8) CRC-32(4) zeros(20)  |  SHA-256(32)        numbers are big-endian
//! ```

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use retrograph_ledger::Hasher;

use crate::graph::Graph;

/// The [level](crate::log::entry::LEVEL) from which on files are checked by their CRC.
const CRC_LEVEL: u32 = 5;

const PIECE_BYTES: usize = 256 << 10;

pub(super) type Checksum = [u8; 32];

/// How a checksum is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Algorithm {
    Crc32,
    /// That of older programs, which takes many times as long.
    Sha256,
}

impl Algorithm {
    /// The quickest that all members know.
    pub fn for_graph(graph: &Graph) -> Self {
        match graph.can_apply(CRC_LEVEL) {
            true => Self::Crc32,
            false => Self::Sha256,
        }
    }

    /// The one that has given a checksum.
    pub fn of(checksum: &Checksum) -> Self {
        match checksum.ends_with(&[0; 20]) {
            true => Self::Crc32,
            false => Self::Sha256,
        }
    }

    pub fn checksum(self, path: &Path) -> io::Result<Checksum> {
        if self == Self::Sha256 {
            let mut hasher = Hasher::default();
            read_pieces(path, |piece| hasher.update(piece))?;
            return Ok(hasher.finish().0);
        }
        let (mut crc, mut length) = (crc32fast::Hasher::new(), 0);
        read_pieces(path, |piece| {
            crc.update(piece);
            length += piece.len() as u64;
        })?;
        let mut checksum = Checksum::default();
        checksum[..8].copy_from_slice(&length.to_be_bytes());
        checksum[8..12].copy_from_slice(&crc.finalize().to_be_bytes());
        Ok(checksum)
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

    fn checksum(algorithm: Algorithm, bytes: &[u8]) -> Checksum {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), bytes).unwrap();
        algorithm.checksum(file.path()).unwrap()
    }

    #[test]
    fn checksums_are_those_that_logs_have() {
        let (text, crc) = (b"123456789", [0xcb, 0xf4, 0x39, 0x26]);
        let expected = [&9_u64.to_be_bytes()[..], &crc, &[0; 20]].concat();
        assert_eq!(checksum(Algorithm::Crc32, text)[..], expected);
        assert_eq!(checksum(Algorithm::Sha256, text), Sha256::digest(text)[..]);
    }

    #[test]
    fn a_change_anywhere_is_noticed() {
        let whole = Vec::from_iter((0..2 * PIECE_BYTES + 9).map(|at| (at % 7 * (at % 3)) as u8));
        for algorithm in [Algorithm::Crc32, Algorithm::Sha256] {
            let right = checksum(algorithm, &whole);
            assert_eq!(Algorithm::of(&right), algorithm);
            let places = (0..whole.len()).step_by(PIECE_BYTES / 8 + 1);
            for at in places.chain([whole.len() - 1]) {
                let mut changed = whole.clone();
                changed[at] ^= 1;
                assert_ne!(checksum(algorithm, &changed), right);
                assert_ne!(checksum(algorithm, &whole[..at]), right);
            }
            assert_ne!(checksum(algorithm, &[&whole[..], &[0]].concat()), right);
        }
    }
}
