//! Files as people bring them, read as UTF-8: plain, in gzip or in ZIP, with a byte-order mark or without, in
//! UTF-16 or in the code page of Western Windows.
//!
//! What a file says about itself (a mark, the first bytes) is followed. A code page says nothing of
//! itself, so it has to be named. Bytes that are no text in the encoding of the file reach the reader as
//! a byte that UTF-8 never has, so that it can name their place.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use flate2::read::MultiGzDecoder;

use crate::archive;

const READ_BUFFER_BYTES: usize = 1 << 18;

/// How many bytes are looked at to tell what a file is.
const HEAD_BYTES: usize = 512;

/// A byte that no text in UTF-8 has.
const NO_TEXT: u8 = 0xFF;

/// How the text of a file is written down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// UTF-8.
    Utf8,
    /// UTF-16, the low byte first.
    Utf16Le,
    /// UTF-16, the high byte first.
    Utf16Be,
    /// The code page of Western Windows, of which ISO 8859-1 is the greater part.
    Windows1252,
}

impl Encoding {
    /// The encoding of a name.
    ///
    /// # Errors
    /// If it is not known; the message lists those that are.
    pub fn parse(name: &str) -> Result<Self, String> {
        match name.to_ascii_lowercase().as_str() {
            "utf-8" | "utf8" => Ok(Self::Utf8),
            "utf-16" | "utf16" | "utf-16le" | "utf16le" => Ok(Self::Utf16Le),
            "utf-16be" | "utf16be" => Ok(Self::Utf16Be),
            "windows-1252" | "cp1252" | "iso-8859-1" | "latin1" | "latin-1" => {
                Ok(Self::Windows1252)
            }
            _ => Err(format!(
                "`{name}` is no encoding that is read; there are utf-8, utf-16, utf-16be and windows-1252 \
                 (also called latin1)"
            )),
        }
    }
}

/// An open file, as text in UTF-8 without a byte-order mark.
pub struct Input {
    text: BufReader<Box<dyn Read + Send>>,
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
        if head.starts_with(b"PK\x03\x04") || head.starts_with(b"PK\x05\x06") || member.is_some() {
            (head, rest) = look_ahead(archive::choose(&path, member.as_deref())?.open(open()?)?)?;
        }
        let head = if head.starts_with(b"\x1F\x8B") {
            let unpacked = MultiGzDecoder::new(BufReader::with_capacity(READ_BUFFER_BYTES, rest));
            let (head, unpacked) = look_ahead(Box::new(unpacked))?;
            rest = unpacked;
            head
        } else {
            head
        };
        if let Some(what) = other_format(&head) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, what));
        }
        let (mark_bytes, encoding) = encoding_of(&head, encoding);
        io::copy(&mut (&mut rest).take(mark_bytes), &mut io::sink())?;
        let text: Box<dyn Read + Send> = match encoding {
            Encoding::Utf8 => rest,
            encoding => Box::new(Recoded::new(rest, encoding)),
        };
        Ok(Self {
            text: BufReader::with_capacity(READ_BUFFER_BYTES, text),
            position,
        })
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

/// The length of the byte-order mark, and the encoding of what follows. Letters of the Latin alphabet
/// in UTF-16 have every other byte zero, which tells it without a mark.
fn encoding_of(head: &[u8], named: Option<Encoding>) -> (u64, Encoding) {
    match head {
        [0xEF, 0xBB, 0xBF, ..] => (3, Encoding::Utf8),
        [0xFF, 0xFE, ..] => (2, Encoding::Utf16Le),
        [0xFE, 0xFF, ..] => (2, Encoding::Utf16Be),
        _ if named.is_some() => (0, named.unwrap_or(Encoding::Utf8)),
        [1..=255, 0, 1..=255, 0, ..] => (0, Encoding::Utf16Le),
        [0, 1..=255, 0, 1..=255, ..] => (0, Encoding::Utf16Be),
        _ => (0, Encoding::Utf8),
    }
}

/// Text of another encoding, as UTF-8.
struct Recoded<R> {
    source: R,
    encoding: Encoding,
    /// Read, but not yet converted: part of a character.
    pending: Vec<u8>,
    text: Vec<u8>,
    at: usize,
}

impl<R: Read> Recoded<R> {
    fn new(source: R, encoding: Encoding) -> Self {
        Self {
            source,
            encoding,
            pending: Vec::new(),
            text: Vec::new(),
            at: 0,
        }
    }

    /// Converts what is pending; at the end of the file half a character is no text.
    fn convert(&mut self, is_end: bool) {
        if self.encoding == Encoding::Windows1252 {
            for byte in self.pending.drain(..) {
                push(windows_1252(byte), &mut self.text);
            }
            return;
        }
        let unit = |pair: &[u8]| match self.encoding {
            Encoding::Utf16Be => u16::from_be_bytes([pair[0], pair[1]]),
            _ => u16::from_le_bytes([pair[0], pair[1]]),
        };
        let mut at = 0;
        while let Some(pair) = self.pending.get(at..at + 2) {
            let first = unit(pair);
            let is_half = (0xD800..0xDC00).contains(&first);
            let second = self.pending.get(at + 2..at + 4).map(unit);
            if is_half && second.is_none() && !is_end {
                break;
            }
            let units = [first, second.filter(|_| is_half).unwrap_or(0)];
            match char::decode_utf16(units).next() {
                Some(Ok(character)) => {
                    push(character, &mut self.text);
                    at += 2 * character.len_utf16();
                }
                _ => {
                    self.text.push(NO_TEXT);
                    at += 2;
                }
            }
        }
        self.pending.drain(..at);
        if is_end && !self.pending.is_empty() {
            self.pending.clear();
            self.text.push(NO_TEXT);
        }
    }
}

impl<R: Read> Read for Recoded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.at == self.text.len() {
            let mut piece = [0; 8_192];
            let count = self.source.read(&mut piece)?;
            self.text.clear();
            self.at = 0;
            self.pending.extend_from_slice(&piece[..count]);
            self.convert(count == 0);
            if count == 0 && self.text.is_empty() {
                return Ok(0);
            }
        }
        let count = buffer.len().min(self.text.len() - self.at);
        buffer[..count].copy_from_slice(&self.text[self.at..self.at + count]);
        self.at += count;
        Ok(count)
    }
}

fn push(character: char, text: &mut Vec<u8>) {
    text.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
}

/// A character of the code page. Its five unused bytes are control characters, as browsers have it.
fn windows_1252(byte: u8) -> char {
    const FROM_80: [char; 32] = [
        '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8D}', 'Ž',
        '\u{8F}', '\u{90}', '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9D}',
        'ž', 'Ÿ',
    ];
    match byte {
        0x80..=0x9F => FROM_80[usize::from(byte - 0x80)],
        _ => char::from(byte),
    }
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
        input.read_to_end(&mut text).unwrap();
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
            little.clone(),
            big,
            packed.finish().unwrap(),
        ] {
            let read = String::from_utf8(read(&bytes, None).unwrap()).unwrap();
            assert_eq!(read, text, "{bytes:?}");
        }
        let page = read(b"\x80 \xE4\x96", Some(Encoding::Windows1252)).unwrap();
        assert_eq!(String::from_utf8(page).unwrap(), "€ ä–");
        // Half a character is not guessed at.
        let cut = read(&[b"\xFF\xFE", &little[..little.len() - 1]].concat(), None).unwrap();
        assert_eq!(cut.last(), Some(&NO_TEXT));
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
