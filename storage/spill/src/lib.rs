//! Temporary files for the rows of queries and the changes of transactions that exceed their memory.
//!
//! A [`SpillFile`] has no name, so the system removes it with its process, and it is never synced. Rows may hold personal values in plain
//! text, which an erasure could not reach on a disk. Each file is therefore encrypted with a random key that exists only in memory. That
//! also detects a block that does not come back as it was written.
//!
//! All files of a [`SpillSpace`] share a limit, and leave half of the free disk to the database.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::SystemRandom;

/// Why rows could not be spilled, or read again.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SpillError {
    /// The files have reached their limit.
    #[error("the temporary files of all queries have reached their limit of {bytes_max} bytes")]
    Limit {
        /// The limit.
        bytes_max: u64,
    },
    /// The files would take more than half of the free disk, or leave too little for a commit.
    #[error("the temporary files of all queries would leave too little free disk space")]
    DiskShort,
    /// The system has refused.
    #[error("a temporary file failed: {0}")]
    Io(#[from] std::io::Error),
    /// A block could not be encrypted, or has not come back as it was written.
    #[error("a block of a temporary file is damaged")]
    Damaged,
}

/// A directory for spill files, and how much they may take together.
#[derive(Debug)]
pub struct SpillSpace {
    directory: PathBuf,
    bytes_max: AtomicU64,
    bytes: AtomicU64,
}

impl SpillSpace {
    /// A space in a directory whose files may take so many bytes together.
    #[must_use]
    pub fn new(directory: PathBuf, bytes_max: u64) -> Arc<Self> {
        Arc::new(Self {
            directory,
            bytes_max: AtomicU64::new(bytes_max),
            bytes: AtomicU64::new(0),
        })
    }

    /// Changes the limit. What has been written stays.
    pub fn limit(&self, bytes_max: u64) {
        self.bytes_max.store(bytes_max, Ordering::Relaxed);
    }

    /// How many bytes the files may take together.
    #[must_use]
    pub fn bytes_max(&self) -> u64 {
        self.bytes_max.load(Ordering::Relaxed)
    }

    /// How many bytes the files take now.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Makes an empty file.
    ///
    /// # Errors
    /// The directory cannot be written, or the space has no room for the bytes that are `expected` at least.
    pub fn create(self: &Arc<Self>, expected: u64) -> Result<SpillFile, SpillError> {
        let file = tempfile::tempfile_in(&self.directory)?;
        self.check_room(&file, self.bytes().saturating_add(expected), expected)?;
        let secret: [u8; 32] = ring::rand::generate(&SystemRandom::new())
            .map_err(|_| SpillError::Damaged)?
            .expose();
        let key = UnboundKey::new(&AES_256_GCM, &secret).map_err(|_| SpillError::Damaged)?;
        Ok(SpillFile {
            space: Arc::clone(self),
            file,
            key: LessSafeKey::new(key),
            length: AtomicU64::new(0),
        })
    }

    /// Fails unless the files may take so many bytes, of which some are not written yet.
    fn check_room(&self, file: &File, bytes: u64, unwritten: u64) -> Result<(), SpillError> {
        let bytes_max = self.bytes_max();
        if bytes > bytes_max {
            return Err(SpillError::Limit { bytes_max });
        }
        check_free(file, bytes.saturating_add(unwritten))
    }
}

/// Fails unless the disk of a file has so many bytes free.
fn check_free(file: &File, bytes: u64) -> Result<(), SpillError> {
    let disk = rustix::fs::fstatvfs(file).map_err(std::io::Error::from)?;
    match disk.f_bavail.saturating_mul(disk.f_frsize) < bytes {
        true => Err(SpillError::DiskShort),
        false => Ok(()),
    }
}

/// A file to which blocks are appended. Dropping it gives its room back.
pub struct SpillFile {
    space: Arc<SpillSpace>,
    file: File,
    key: LessSafeKey,
    length: AtomicU64,
}

/// Where a block lies in its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Block {
    offset: u64,
    length: usize,
}

/// No offset is written twice, not even after a failure, so no nonce is used twice with the key of a file.
fn nonce(offset: u64) -> Nonce {
    let mut nonce = [0; NONCE_LEN];
    nonce[..8].copy_from_slice(&offset.to_le_bytes());
    Nonce::assume_unique_for_key(nonce)
}

impl SpillFile {
    /// Writes some bytes as a block.
    ///
    /// # Errors
    /// There is no room, or the disk fails.
    pub fn append(&self, mut bytes: Vec<u8>) -> Result<Block, SpillError> {
        let length = (bytes.len() + AES_256_GCM.tag_len()) as u64;
        let offset = self.length.fetch_add(length, Ordering::Relaxed);
        let all = self.space.bytes.fetch_add(length, Ordering::Relaxed) + length;
        self.space.check_room(&self.file, all, length)?;
        let sealed = self
            .key
            .seal_in_place_append_tag(nonce(offset), Aad::empty(), &mut bytes);
        sealed.map_err(|_| SpillError::Damaged)?;
        self.file.write_all_at(&bytes, offset)?;
        Ok(Block {
            offset,
            length: bytes.len(),
        })
    }

    /// Checks that its disk has so many bytes free.
    ///
    /// # Errors
    /// The disk has less.
    pub fn check_free(&self, bytes: u64) -> Result<(), SpillError> {
        check_free(&self.file, bytes)
    }

    /// How many bytes it takes.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.length.load(Ordering::Relaxed)
    }

    /// The bytes of a block.
    ///
    /// # Errors
    /// The disk fails, or gives other bytes than were written.
    pub fn read(&self, block: Block) -> Result<Vec<u8>, SpillError> {
        let mut bytes = vec![0; block.length];
        self.file.read_exact_at(&mut bytes, block.offset)?;
        let opened = self
            .key
            .open_in_place(nonce(block.offset), Aad::empty(), &mut bytes);
        let length = opened.map_err(|_| SpillError::Damaged)?.len();
        bytes.truncate(length);
        Ok(bytes)
    }
}

impl Drop for SpillFile {
    fn drop(&mut self) {
        self.space.bytes.fetch_sub(self.bytes(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_come_back_but_the_disk_has_neither_their_text_nor_a_name() {
        let directory = tempfile::tempdir().unwrap();
        let file = SpillSpace::new(directory.path().into(), 1 << 20)
            .create(0)
            .unwrap();
        let texts = [&b"Ada Lovelace"[..], b"", b"Ada Lovelace"];
        let blocks = texts.map(|text| file.append(text.to_vec()).unwrap());
        assert_eq!(blocks.map(|block| file.read(block).unwrap()), texts);
        let mut stored = vec![0; file.bytes() as usize];
        file.file.read_exact_at(&mut stored, 0).unwrap();
        assert!(!stored.windows(8).any(|bytes| bytes == b"Lovelace"));
        assert_ne!(stored[..12], stored[blocks[2].offset as usize..][..12]);
        assert_eq!(directory.path().read_dir().unwrap().count(), 0);

        file.file.write_all_at(&[!stored[3]], 3).unwrap();
        assert!(matches!(file.read(blocks[0]), Err(SpillError::Damaged)));
    }

    #[test]
    fn files_share_the_limit_and_give_their_room_back() {
        let space = SpillSpace::new(std::env::temp_dir(), 1_000);
        let [one, other] = [(); 2].map(|()| space.create(0).unwrap());
        one.append(vec![0; 600]).unwrap();
        assert!(matches!(space.create(600), Err(SpillError::Limit { .. })));
        assert!(matches!(
            other.append(vec![0; 600]),
            Err(SpillError::Limit { bytes_max: 1_000 })
        ));
        drop((one, other));
        assert_eq!(space.bytes(), 0);
        space.limit(u64::MAX);
        assert!(matches!(
            space.create(u64::MAX / 2),
            Err(SpillError::DiskShort)
        ));
    }
}
