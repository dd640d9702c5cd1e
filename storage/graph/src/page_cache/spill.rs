//! The file that takes the arrays of pages for which there is no memory.
//!
//! It has no name, so the system removes it with the process, and it is never synced. It is given out in chunks, whose
//! checksums stay in memory. Whatever fails here, the page is only missing.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use roaring::RoaringBitmap;

const CHUNK_BYTES: usize = 4_096;

/// The file takes one of so many parts of the room that the disk has for it, at most.
const DISK_PARTS: u64 = 10;

/// See the module.
pub(super) struct SpillFile {
    file: File,
    chunks: Mutex<Chunks>,
}

#[derive(Default)]
struct Chunks {
    /// How many the file has.
    count: u32,
    free: RoaringBitmap,
}

/// Bytes in the file. Dropped, it gives their room back.
pub(crate) struct Span {
    file: Arc<SpillFile>,
    /// The number and the checksum of each chunk.
    chunks: Vec<(u32, u32)>,
    length: usize,
}

fn offset(chunk: u32) -> u64 {
    u64::from(chunk) * CHUNK_BYTES as u64
}

/// The first number and the bytes of each run of chunks that follow one another in the file.
fn runs(chunks: &[(u32, u32)], length: usize) -> impl Iterator<Item = (u32, Range<usize>)> {
    let runs = chunks.chunk_by(|one, next| one.0 + 1 == next.0);
    runs.scan(0, move |end, run| {
        let start = *end;
        *end = length.min(start + run.len() * CHUNK_BYTES);
        Some((run[0].0, start..*end))
    })
}

impl SpillFile {
    pub fn create(directory: &Path) -> std::io::Result<Arc<Self>> {
        Ok(Arc::new(Self {
            file: tempfile::tempfile_in(directory)?,
            chunks: Mutex::default(),
        }))
    }

    /// How long it is.
    pub fn bytes(&self) -> u64 {
        offset(self.chunks.lock().count)
    }

    /// `None` if the disk has no room for them, or fails.
    pub fn write(self: &Arc<Self>, bytes: &[u8]) -> Option<Span> {
        let numbers = self.take(bytes.len().div_ceil(CHUNK_BYTES).try_into().ok()?)?;
        let checksums = bytes.chunks(CHUNK_BYTES).map(crc32fast::hash);
        let span = Span {
            file: Arc::clone(self),
            chunks: numbers.into_iter().zip(checksums).collect(),
            length: bytes.len(),
        };
        for (first, range) in runs(&span.chunks, span.length) {
            self.file.write_all_at(&bytes[range], offset(first)).ok()?;
        }
        Some(span)
    }

    /// The numbers of so many chunks: free ones, then new ones.
    fn take(&self, count: u32) -> Option<Vec<u32>> {
        let disk = rustix::fs::fstatvfs(&self.file).ok()?;
        let mut chunks = self.chunks.lock();
        let mut numbers: Vec<u32> = chunks.free.iter().take(count as usize).collect();
        let end = chunks.count.checked_add(count - numbers.len() as u32)?;
        let room = disk.f_bavail.saturating_mul(disk.f_frsize) + offset(chunks.count);
        if end > chunks.count && offset(end) > room / DISK_PARTS {
            return None;
        }
        chunks.free.remove_smallest(numbers.len() as u64);
        numbers.extend(chunks.count..end);
        chunks.count = end;
        Some(numbers)
    }
}

impl Span {
    pub const fn len(&self) -> usize {
        self.length
    }

    /// What it takes in memory.
    pub fn memory(&self) -> usize {
        size_of_val::<[_]>(&self.chunks)
    }

    /// Hands some of its bytes to `read`; `None` if they cannot be read as they were written.
    pub fn read<T>(&self, range: Range<usize>, read: impl FnOnce(&[u8]) -> Option<T>) -> Option<T> {
        if range.is_empty() {
            return read(&[]);
        }
        let first = range.start / CHUNK_BYTES;
        let chunks = self.chunks.get(first..range.end.div_ceil(CHUNK_BYTES))?;
        let start = first * CHUNK_BYTES;
        let mut bytes = vec![0; (self.length - start).min(chunks.len() * CHUNK_BYTES)];
        for (first, range) in runs(chunks, bytes.len()) {
            let file = &self.file.file;
            file.read_exact_at(&mut bytes[range], offset(first)).ok()?;
        }
        let checksums = bytes.chunks(CHUNK_BYTES).map(crc32fast::hash);
        let is_whole = checksums.eq(chunks.iter().map(|(_, checksum)| *checksum));
        read(
            bytes
                .get(range.start - start..range.end - start)
                .filter(|_| is_whole)?,
        )
    }
}

impl Drop for Span {
    fn drop(&mut self) {
        let mut chunks = self.file.chunks.lock();
        let numbers = self.chunks.iter().map(|(number, _)| *number);
        chunks.free.extend(numbers);
        if chunks.free.len() == u64::from(chunks.count) && self.file.file.set_len(0).is_ok() {
            *chunks = Chunks::default();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file() -> Arc<SpillFile> {
        SpillFile::create(&std::env::temp_dir()).unwrap()
    }

    fn bytes(length: usize) -> Vec<u8> {
        (0..length).map(|at| (at * length % 251) as u8).collect()
    }

    fn read(span: &Span, range: Range<usize>) -> Option<Vec<u8>> {
        span.read(range, |bytes| Some(bytes.to_vec()))
    }

    #[test]
    fn every_part_is_read_as_it_was_written_also_between_other_spans() {
        let file = file();
        let mut spans = Vec::new();
        for round in 0..3 {
            for length in [1, 4_095, 4_096, 4_097, 9_000, 30_000] {
                spans.push(file.write(&bytes(length + round)).unwrap());
            }
            spans.retain(|span| span.len() % 2 == round % 2);
            for span in &spans {
                let (length, all) = (span.len(), bytes(span.len()));
                for range in [0..length, length / 2..length, length / 3..length / 2, 0..0] {
                    assert_eq!(read(span, range.clone()).unwrap(), all[range]);
                }
                assert_eq!(read(span, 0..length + 1), None);
            }
        }
    }

    #[test]
    fn room_is_used_again_and_given_back() {
        let file = file();
        let kept = file.write(&bytes(10)).unwrap();
        for _ in 0..10 {
            file.write(&bytes(2 * CHUNK_BYTES)).unwrap();
        }
        assert_eq!(file.bytes(), offset(3));
        drop(kept);
        assert_eq!((file.bytes(), file.file.metadata().unwrap().len()), (0, 0));
    }

    #[test]
    fn what_was_changed_or_cut_off_is_not_read() {
        let file = file();
        let span = file.write(&bytes(10_000)).unwrap();
        file.file.write_all_at(&[0xff], 5_000).unwrap();
        assert_eq!(read(&span, 4_100..4_108), None);
        assert_eq!(read(&span, 0..8).unwrap(), bytes(10_000)[..8]);
        file.file.set_len(9_000).unwrap();
        assert_eq!(read(&span, 8_200..8_208), None);
    }

    #[test]
    fn the_disk_is_not_filled() {
        let file = file();
        let disk = rustix::fs::fstatvfs(&file.file).unwrap();
        let half = disk.f_bavail * disk.f_frsize / 2 / CHUNK_BYTES as u64;
        assert_eq!(file.take(half.try_into().unwrap_or(u32::MAX)), None);
        assert_eq!(file.bytes(), 0);
    }
}
