//! The file of a table: blocks, each compressed and checksummed by itself, and a footer.
//!
//! ```text
//! block  := contents compression(1) checksum(4)      compressed contents have their length before them
//! footer := kind of checksums(1) mark(4) checksum(4) salt(4) size of the last block(4) zeros(24) format(4) magic(8)
//! ```
//!
//! A checksum depends on the salt of its file and on its offset, so that a block in the wrong place is found out.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::num::NonZeroU32;
use std::path::Path;

use zstd::zstd_safe::CParameter;

use crate::store::encoding::varint::put_u64;

/// RocksDB's `format_version`.
pub(super) const FORMAT: u32 = 6;

const CRC32C: u8 = 1;
const FOOTER_MARK: [u8; 4] = [0x3e, 0, 0x7a, 0];
const MAGIC: u64 = 0x88e2_41b7_85f4_cff7;
/// Small records take two thirds of the time of the usual 3 with it, and a twentieth more room.
const ZSTD_LEVEL: i32 = 1;
/// What small rows repeat stands shortly before them. With so few bits for the places that it remembers, Zstandard takes four fifths
/// of the time and a hundredth more room.
const SMALL_ROWS_HASH_BITS: u32 = 10;
const BUFFER_BYTES: usize = 256 << 10;

/// How blocks are packed, with RocksDB's numbers.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Compression {
    None = 0,
    Lz4 = 4,
    Zstd = 7,
}

impl Compression {
    /// What RocksDB calls it.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::None => "NoCompression",
            Self::Lz4 => "LZ4",
            Self::Zstd => "ZSTD",
        }
    }
}

/// Where a block is: its offset, and the size of its contents.
#[derive(Clone, Copy)]
pub(super) struct Handle([u64; 2]);

impl Handle {
    pub fn bytes(self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.0.iter().for_each(|it| put_u64(*it, &mut bytes));
        bytes
    }
}

pub(super) struct TableFile {
    file: BufWriter<File>,
    /// The bytes that it has been given.
    pub size: u64,
    salt: NonZeroU32,
    zstd: zstd::bulk::Compressor<'static>,
    packed: Vec<u8>,
}

impl TableFile {
    pub fn create(path: &Path) -> io::Result<Self> {
        Ok(Self {
            file: BufWriter::with_capacity(BUFFER_BYTES, File::create(path)?),
            size: 0,
            salt: rand::random(),
            zstd: zstd::bulk::Compressor::new(ZSTD_LEVEL)?,
            packed: Vec::new(),
        })
    }

    /// Says whether the rows of the next blocks are small.
    pub fn expect_small_rows(&mut self, are_small: bool) -> io::Result<()> {
        // With 0 the level decides.
        let bits = if are_small { SMALL_ROWS_HASH_BITS } else { 0 };
        self.zstd.set_parameter(CParameter::HashLog(bits))
    }

    /// Appends a block; as it is, if compression saves less than an eighth.
    pub fn append(&mut self, block: &[u8], compression: Compression) -> io::Result<Handle> {
        let packed = self.pack(block, compression)?;
        let (contents, kind) = match packed.filter(|size| *size <= block.len() - block.len() / 8) {
            Some(size) => (&self.packed[..size], [compression as u8]),
            None => (block, [Compression::None as u8]),
        };
        let checksum = self.checksum(crc32c::crc32c_append(crc32c::crc32c(contents), &kind));
        for piece in [contents, &kind, &checksum] {
            self.file.write_all(piece)?;
        }
        let handle = Handle([self.size, contents.len() as u64]);
        self.size += (contents.len() + kind.len() + checksum.len()) as u64;
        Ok(handle)
    }

    /// Compresses a block into the buffer, and tells how much of that it takes.
    fn pack(&mut self, block: &[u8], compression: Compression) -> io::Result<Option<usize>> {
        let mut length = Vec::new();
        put_u64(block.len() as u64, &mut length);
        // More than either library may need.
        let room = block.len() + block.len() / 128 + 128;
        self.packed.resize(self.packed.len().max(room), 0);
        let (head, body) = self.packed.split_at_mut(length.len());
        head.copy_from_slice(&length);
        let size = match compression {
            Compression::None => return Ok(None),
            Compression::Lz4 => lz4::block::compress_to_buffer(block, None, false, body)?,
            Compression::Zstd => self.zstd.compress_to_buffer(block, body)?,
        };
        Ok(Some(length.len() + size))
    }

    /// What is stored of the CRC of that which is appended next.
    fn checksum(&self, crc: u32) -> [u8; 4] {
        let masked = crc.rotate_right(15).wrapping_add(0xa282_ead8);
        let place = (self.size as u32).wrapping_add((self.size >> 32) as u32);
        masked.wrapping_add(self.salt.get() ^ place).to_le_bytes()
    }

    /// Appends the block that names all others and the footer, and makes the file durable.
    pub fn finish(mut self, last: &[u8]) -> io::Result<()> {
        self.append(last, Compression::None)?;
        let footer = |checksum: [u8; 4]| {
            let pieces: [&[u8]; _] = [
                &[CRC32C],
                &FOOTER_MARK,
                &checksum,
                &self.salt.get().to_le_bytes(),
                &(last.len() as u32).to_le_bytes(),
                &[0; 24],
                &FORMAT.to_le_bytes(),
                &MAGIC.to_le_bytes(),
            ];
            pieces.concat()
        };
        let footer = footer(self.checksum(crc32c::crc32c(&footer([0; 4]))));
        self.file.write_all(&footer)?;
        self.file.flush()?;
        self.file.get_ref().sync_all()
    }
}
