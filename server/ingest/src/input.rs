//! Files as people bring them, read as text: plain, in gzip or in ZIP, and with or without a final Ctrl-Z.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use flate2::read::MultiGzDecoder;
use retrograph_textfile::{Encoding, NAME_THE_ENCODING, decode};

use crate::archive;

const READ_BUFFER_BYTES: usize = 1 << 18;

/// How many bytes are looked at to tell what a file is.
const HEAD_BYTES: usize = 512;

/// Ctrl-Z, with which DOS and some mainframes end a file.
const END_MARK: u8 = 0x1A;

/// An open file, as text in UTF-8 without a byte-order mark.
pub struct Input {
    text: BufReader<WithoutEndMark>,
    is_packed: bool,
    position: Arc<AtomicU64>,
}

impl Input {
    /// Opens a file; `encoding` is that of its text where the file does not say it itself.
    /// `data.zip!people.csv` names a file within an archive; the name is not needed if the archive has only one.
    ///
    /// # Errors
    /// It cannot be read, or is no text.
    pub fn open(path: &Path, encoding: Option<Encoding>) -> io::Result<Self> {
        let (position, (path, member)) = (Arc::new(AtomicU64::new(0)), archive::split(path));
        let open = || {
            position.store(0, Ordering::Relaxed);
            File::open(&path).map(|file| Counted {
                file,
                position: position.clone(),
            })
        };
        let (mut head, mut rest) = look_ahead(Box::new(open()?))?;
        let mut is_packed =
            head.starts_with(b"PK\x03\x04") || head.starts_with(b"PK\x05\x06") || member.is_some();
        if is_packed {
            (head, rest) = look_ahead(archive::choose(&path, member.as_deref())?.open(open()?)?)?;
        }
        if head.starts_with(b"\x1F\x8B") {
            is_packed = true;
            (head, rest) = look_ahead(Box::new(Expanded {
                unpacked: MultiGzDecoder::new(BufReader::with_capacity(READ_BUFFER_BYTES, rest)),
                bytes: 0,
                packed_bytes: Arc::clone(&position),
            }))?;
        }
        if let Some(what) = other_format(&head) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, what));
        }
        let (head, text) = look_ahead(Box::new(decode(rest, encoding)?))?;
        // UTF-16 without a mark is often valid UTF-8, and would give names with zeros between their letters.
        if head
            .iter()
            .take_while(|byte| !b"\r\n".contains(byte))
            .any(|byte| *byte == 0)
        {
            let message = format!(
                "its first line has a zero byte, so it is no text in UTF-8; {NAME_THE_ENCODING}"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        let text = WithoutEndMark {
            text: BufReader::new(text),
            last_byte: None,
        };
        Ok(Self {
            text: BufReader::with_capacity(READ_BUFFER_BYTES, text),
            is_packed,
            position,
        })
    }

    /// Whether a file that has been read to its end may have been cut off within its last line. A packed file has a checksum.
    #[must_use]
    pub fn may_be_cut_off(&self) -> bool {
        !self.is_packed && !matches!(self.text.get_ref().last_byte, None | Some(b'\n' | b'\r'))
    }

    /// How many bytes of the file have been read.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.position.load(Ordering::Relaxed)
    }
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.text.read(buffer)
    }
}

impl BufRead for Input {
    #[inline]
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        self.text.fill_buf()
    }

    #[inline]
    fn consume(&mut self, count: usize) {
        self.text.consume(count);
    }
}

/// A file that says how far it has been read.
struct Counted {
    file: File,
    position: Arc<AtomicU64>,
}

impl Read for Counted {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read(buffer)?;
        self.position.fetch_add(count as u64, Ordering::Relaxed);
        Ok(count)
    }
}

impl Seek for Counted {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file
            .seek(to)
            .inspect(|at| self.position.store(*at, Ordering::Relaxed))
    }
}

/// The content of a gzip file, which is held to the limit of archives.
struct Expanded<R> {
    unpacked: R,
    bytes: u64,
    packed_bytes: Arc<AtomicU64>,
}

impl<R: Read> Read for Expanded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.unpacked.read(buffer)?;
        self.bytes += count as u64;
        archive::check_expansion(self.packed_bytes.load(Ordering::Relaxed), self.bytes)?;
        Ok(count)
    }
}

/// Text without the [`END_MARK`] that may be its last byte.
struct WithoutEndMark {
    text: BufReader<Box<dyn Read + Send>>,
    /// The last byte that has been handed on.
    last_byte: Option<u8>,
}

impl Read for WithoutEndMark {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.text.read(buffer)?;
        let is_marked = buffer[..count].ends_with(&[END_MARK]) && self.text.fill_buf()?.is_empty();
        let count = count - usize::from(is_marked);
        self.last_byte = buffer[..count].last().copied().or(self.last_byte);
        Ok(count)
    }
}

/// The first bytes, and a reader that still has them.
fn look_ahead(mut source: Box<dyn Read + Send>) -> io::Result<(Vec<u8>, Box<dyn Read + Send>)> {
    let mut head = Vec::with_capacity(HEAD_BYTES);
    (&mut source)
        .take(HEAD_BYTES as u64)
        .read_to_end(&mut head)?;
    let whole = Cursor::new(head.clone()).chain(source);
    Ok((head, Box::new(whole)))
}

/// What a file is whose first bytes say that it is no text, and what to do about it.
fn other_format(head: &[u8]) -> Option<&'static str> {
    const FORMATS: &[(usize, &[u8], &str)] = &[
        (
            0,
            b"PK\x03\x04",
            "it is a ZIP archive or a workbook within an archive; unpack it first",
        ),
        (
            0,
            b"\xD0\xCF\x11\xE0",
            "it is an old or encrypted workbook of Excel; save it as .xlsx or CSV",
        ),
        (
            0,
            b"\x28\xB5\x2F\xFD",
            "it is compressed with zstd; unpack it first (gzip is read as it is)",
        ),
        (
            0,
            b"\xFD7zXZ\x00",
            "it is compressed with xz; unpack it first (gzip is read as it is)",
        ),
        (
            4,
            b"1AY&SY",
            "it is compressed with bzip2; unpack it first (gzip is read as it is)",
        ),
        (257, b"ustar", "it is a TAR archive; unpack it first"),
        (0, b"PAR1", "it is a Parquet file; use `import parquet`"),
        (
            0,
            b"\xFF\xFE\x00\x00",
            "its text is in UTF-32; convert it to UTF-8",
        ),
    ];
    let mut formats = FORMATS.iter();
    let found =
        formats.find(|(at, mark, _)| head.get(*at..).is_some_and(|bytes| bytes.starts_with(mark)));
    found.map(|(.., what)| *what)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn read(bytes: &[u8], encoding: Option<Encoding>) -> Result<Vec<u8>, String> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        std::fs::write(&path, bytes).unwrap();
        let mut text = Vec::new();
        let mut input = Input::open(&path, encoding).map_err(|error| error.to_string())?;
        input
            .read_to_end(&mut text)
            .map_err(|error| error.to_string())?;
        assert_eq!(input.position(), bytes.len() as u64);
        Ok(text)
    }

    #[test]
    fn a_file_is_read_as_utf_8_whatever_it_is_written_in() {
        let text = "id,näme\n1,€ 😀\n";
        let units = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes);
        let little: Vec<u8> = units(u16::to_le_bytes).collect();
        let big: Vec<u8> = units(u16::to_be_bytes).collect();
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packed.write_all(b"\xFF\xFE").unwrap();
        packed.write_all(&little).unwrap();
        for bytes in [
            text.as_bytes().to_vec(),
            [b"\xEF\xBB\xBF", text.as_bytes()].concat(),
            [b"\xFF\xFE", &little[..]].concat(),
            [b"\xFE\xFF", &big[..]].concat(),
            [text.as_bytes(), b"\x1A"].concat(),
            packed.finish().unwrap(),
        ] {
            let read = String::from_utf8(read(&bytes, None).unwrap()).unwrap();
            assert_eq!(read, text, "{bytes:?}");
        }
        let page = read(b"\x80\x1A\xE4\x96", "windows-1252".parse().ok()).unwrap();
        assert_eq!(String::from_utf8(page).unwrap(), "€\x1Aä–");
        for unmarked in [little, big] {
            assert!(read(&unmarked, None).unwrap_err().contains("--encoding"));
        }
    }

    #[test]
    fn gzip_expands_no_further_than_an_archive() {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
        packed.write_all(&[b'\n'; 1 << 20]).unwrap();
        let error = read(&packed.finish().unwrap().repeat(70), None).unwrap_err();
        assert!(error.contains("200 times its size"), "{error}");
    }

    #[test]
    fn a_file_that_is_no_text_is_named_for_what_it_is() {
        for (bytes, name) in [
            (&b"PK\x03\x04 and more"[..], "no whole ZIP archive"),
            (b"\x28\xB5\x2F\xFD and more", "zstd"),
            (b"BZh91AY&SY and more", "bzip2"),
        ] {
            let error = read(bytes, None).unwrap_err();
            assert!(error.contains(name), "{error}");
        }
    }
}
