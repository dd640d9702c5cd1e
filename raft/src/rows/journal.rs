//! The journal: a file of a fixed size in which small rounds become durable before RocksDB has them.
//!
//! Syncing a file that has grown writes its size too, and waits for the file system's own log. This one is overwritten, from its
//! beginning in each *generation*, and past the cache of the system where that can be.
//!
//! ```text
//! file     2,048 sectors of 512 bytes
//! record   8 sectors or a multiple, so that no page with an acknowledged record is written again
//! sector   generation u64 ‖ first sector of its record u32 ‖ bytes of the record u32 ‖ 492 of these ‖ checksum u32
//!          little-endian; the CRC-32 covers the number of the sector and all before it
//! ```
//!
//! A disk writes a sector whole or not at all, and a new file is filled with generation 0. So a power cut leaves every checksum
//! right, and some sectors of the last record in an older generation. Anything else is damage. Damage after a
//! whole sector of an older generation does no harm, because no acknowledged record can lie there.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, Write};
use std::path::Path;
use std::sync::Arc;

use crate::error::LogError;

const FILE_BYTES: usize = 1 << 20;
const PAGE_BYTES: usize = 4096;
const SECTOR_BYTES: usize = 512;
const HEADER_BYTES: usize = 16;
const CHECKSUM_AT: usize = SECTOR_BYTES - 4;
const CONTENT_BYTES: usize = CHECKSUM_AT - HEADER_BYTES;

type Sector = [u8; SECTOR_BYTES];

/// The sector at which a file is damaged, and how.
type Damage = (usize, &'static str);

/// A journal that is being written.
pub(super) struct Journal {
    file: File,
    generation: u64,
    /// The first sector that this generation has not written.
    next: usize,
    buffer: Vec<u8>,
}

impl Journal {
    /// Makes the file durably, in place of one that is there. Its first generation is yet to begin.
    pub fn create(path: &Path) -> io::Result<Self> {
        let mut buffer = Vec::new();
        let blank = aligned(&mut buffer, FILE_BYTES);
        encode(0, 0, &[], blank);
        let mut options = File::options();
        options.write(true).create(true).truncate(true);
        let file = open_direct(path, &options, |file| {
            // A single page first, as records will be.
            file.write_all(&blank[..PAGE_BYTES])?;
            file.write_all(&blank[PAGE_BYTES..])
        })?;
        file.sync_all()?;
        #[cfg(unix)]
        if let Some(directory) = path.parent() {
            File::open(directory)?.sync_all()?;
        }
        Ok(Self {
            file,
            generation: 0,
            next: FILE_BYTES / SECTOR_BYTES,
            buffer: Vec::new(),
        })
    }

    /// The generation to come if this one has records, else this one. It has to be stored with these records before the next
    /// is appended.
    pub fn begin_generation(&mut self) -> io::Result<u64> {
        if self.next > 0 {
            self.file.rewind()?;
            (self.generation, self.next) = (self.generation + 1, 0);
        }
        Ok(self.generation)
    }

    /// Whether a record of so many bytes fits into this generation.
    pub fn has_room(&self, bytes: usize) -> bool {
        (self.next + sectors_for(bytes)) * SECTOR_BYTES <= FILE_BYTES
    }

    /// Makes a record durable for which there is room.
    pub fn append(&mut self, record: &[u8]) -> io::Result<()> {
        let sectors = sectors_for(record.len());
        let bytes = aligned(&mut self.buffer, sectors * SECTOR_BYTES);
        encode(self.generation, self.next, record, bytes);
        self.next += sectors;
        self.file.write_all(bytes)?;
        self.file.sync_data()
    }
}

/// The whole records of a generation in a file, one after the other.
pub(super) fn read(path: &Path, generation: u64) -> Result<Vec<u8>, LogError> {
    let mut buffer = Vec::new();
    let bytes = aligned(&mut buffer, FILE_BYTES);
    let read = open_direct(path, File::options().read(true), |file| {
        file.read_exact(bytes)
    });
    read.map_err(|source| LogError::Check {
        path: path.to_owned(),
        source: Arc::new(source),
    })?;
    decode(bytes, generation).map_err(|(sector, reason)| LogError::DamagedFile {
        path: path.to_owned(),
        offset: (sector * SECTOR_BYTES) as u64,
        reason,
    })
}

/// Opens a file and uses it for the first time: past the cache, unless its file system refuses that.
fn open_direct(
    path: &Path,
    options: &OpenOptions,
    mut first_use: impl FnMut(&mut File) -> io::Result<()>,
) -> io::Result<File> {
    let mut open = |options: &OpenOptions| {
        let mut file = options.open(path)?;
        first_use(&mut file).map(|()| file)
    };
    #[cfg(target_os = "linux")]
    {
        use std::os::unix::fs::OpenOptionsExt;
        let mut direct = options.clone();
        direct.custom_flags(rustix::fs::OFlags::DIRECT.bits().cast_signed());
        match open(&direct) {
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => {}
            opened => return opened,
        }
    }
    open(options)
}

/// So many zeros that begin at a page of memory, as direct reads and writes need them.
fn aligned(buffer: &mut Vec<u8>, bytes: usize) -> &mut [u8] {
    buffer.resize(buffer.len().max(bytes + PAGE_BYTES), 0);
    let start = buffer.as_ptr().addr().wrapping_neg() % PAGE_BYTES;
    let aligned = &mut buffer[start..][..bytes];
    aligned.fill(0);
    aligned
}

fn sectors_for(bytes: usize) -> usize {
    let sectors = bytes.div_ceil(CONTENT_BYTES).max(1);
    sectors.next_multiple_of(PAGE_BYTES / SECTOR_BYTES)
}

/// What all sectors of a record begin with.
#[derive(Clone, Copy)]
struct Header {
    generation: u64,
    first: usize,
    bytes: usize,
}

impl Header {
    fn encode(self) -> [u8; HEADER_BYTES] {
        let (first, bytes) = (self.first as u128, self.bytes as u128);
        (u128::from(self.generation) | first << 64 | bytes << 96).to_le_bytes()
    }

    fn of(sector: &Sector) -> Self {
        let fields = u128::from_le_bytes(std::array::from_fn(|at| sector[at]));
        Self {
            generation: fields as u64,
            first: (fields >> 64) as u32 as usize,
            bytes: (fields >> 96) as usize,
        }
    }
}

fn checksum(number: usize, sector: &Sector) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&(number as u32).to_le_bytes());
    hasher.update(&sector[..CHECKSUM_AT]);
    hasher.finalize().to_le_bytes()
}

/// Lays a record out over zeros, as the sectors from `first` on.
fn encode(generation: u64, first: usize, record: &[u8], sectors: &mut [u8]) {
    let header = Header {
        generation,
        first,
        bytes: record.len(),
    };
    let mut contents = record.chunks(CONTENT_BYTES);
    for (number, sector) in (first..).zip(sectors.as_chunks_mut().0) {
        let content = contents.next().unwrap_or_default();
        sector[..HEADER_BYTES].copy_from_slice(&header.encode());
        sector[HEADER_BYTES..][..content.len()].copy_from_slice(content);
        let checksum = checksum(number, sector);
        sector[CHECKSUM_AT..].copy_from_slice(&checksum);
    }
}

fn decode(file: &[u8], generation: u64) -> Result<Vec<u8>, Damage> {
    let mut records = Vec::new();
    // Where the record behind the last whole one begins, and its sectors so far.
    let (mut first, mut found) = (0, Vec::<&[u8]>::new());
    let mut is_past_end = false;
    for (number, sector) in file.as_chunks().0.iter().enumerate() {
        let header = Header::of(sector);
        if sector[CHECKSUM_AT..] != checksum(number, sector) {
            if is_past_end {
                continue;
            }
            return Err((number, "the checksum of a sector is wrong"));
        } else if header.generation > generation {
            return Err((number, "it is newer than the rest of the log"));
        } else if header.generation < generation {
            is_past_end = true;
            continue;
        } else if header.first != first {
            return Err((first, "a torn record is followed by another"));
        }
        found.push(&sector[HEADER_BYTES..CHECKSUM_AT]);
        if found.len() == sectors_for(header.bytes) {
            first += found.len();
            records.extend(found.drain(..).flatten().take(header.bytes));
        }
    }
    Ok(records)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    const LENGTHS: [usize; 5] = [1, 8 * CONTENT_BYTES, 0, 8 * CONTENT_BYTES + 1, 300];

    /// The beginning of a file and its records, before and after each of those of the second generation.
    fn states() -> Vec<(Vec<u8>, Vec<u8>)> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("journal");
        let mut journal = Journal::create(&path).unwrap();
        assert_eq!(journal.begin_generation().unwrap(), 1);
        journal.append(&[7; 10_000]).unwrap();
        assert_eq!(journal.begin_generation().unwrap(), 2);
        let file = || fs::read(&path).unwrap()[..7 * PAGE_BYTES].to_vec();
        let (mut states, mut records) = (vec![(file(), Vec::new())], Vec::new());
        for length in LENGTHS {
            let record: Vec<u8> = (0..length).map(|at| (at * length % 251) as u8).collect();
            journal.append(&record).unwrap();
            records.extend(record);
            assert_eq!(read(&path, 2).unwrap(), records);
            states.push((file(), records.clone()));
        }
        states
    }

    #[test]
    fn any_sectors_of_the_last_record_may_be_missing_and_none_of_another() {
        let (states, mut rng) = (states(), SmallRng::seed_from_u64(1));
        for three in states.windows(3).cycle().take(400) {
            let [(before, records), (after, _), (later, _)] = three else {
                unreachable!()
            };
            let (mut torn, mut followed) = (after.clone(), later.clone());
            let share = rng.random();
            for start in (0..before.len()).step_by(SECTOR_BYTES) {
                let sector = start..start + SECTOR_BYTES;
                let old = &before[sector.clone()];
                if *old != after[sector.clone()] && rng.random_bool(share) {
                    torn[sector.clone()].copy_from_slice(old);
                    followed[sector].copy_from_slice(old);
                }
            }
            if torn != *after {
                assert_eq!(decode(&torn, 2).as_ref(), Ok(records));
                assert!(decode(&followed, 2).is_err());
            }
        }
    }

    #[test]
    fn damage_is_noticed_wherever_a_record_may_lie_and_only_there() {
        let (file, records) = states().pop().unwrap();
        let mut sectors = file.as_chunks().0.iter();
        let end = sectors
            .position(|sector| Header::of(sector).generation < 2)
            .unwrap();
        let check = |sector: usize, damage: &dyn Fn(&mut [u8])| {
            let mut file = file.clone();
            damage(&mut file);
            let wanted = if sector <= end {
                Err(sector)
            } else {
                Ok(records.clone())
            };
            assert_eq!(decode(&file, 2).map_err(|damage| damage.0), wanted);
        };
        assert!(end + 1 < file.len() / SECTOR_BYTES);
        for bit in (0..file.len() * 8).step_by(29) {
            check(bit / 8 / SECTOR_BYTES, &|file| {
                file[bit / 8] ^= 1 << (bit % 8)
            });
        }
        for sector in 1..file.len() / SECTOR_BYTES {
            let at = sector * SECTOR_BYTES;
            check(sector, &|file| file[at..][..SECTOR_BYTES].fill(0));
            check(sector, &|file| file.copy_within(at - SECTOR_BYTES..at, at));
        }
    }

    #[test]
    fn only_the_generation_that_the_log_names_counts() {
        let (file, _) = states().pop().unwrap();
        assert_eq!(decode(&file, 3), Ok(Vec::new()));
        assert!(decode(&file, 1).is_err());
    }

    #[test]
    fn the_bytes_of_a_sector_stay() {
        let mut sector = [0; SECTOR_BYTES];
        encode(2, 8, b"abc", &mut sector);
        assert_eq!(
            &sector[..20],
            b"\x02\0\0\0\0\0\0\0\x08\0\0\0\x03\0\0\0abc\0"
        );
        assert_eq!(sector[CHECKSUM_AT..], [176, 58, 55, 144]);
    }
}
