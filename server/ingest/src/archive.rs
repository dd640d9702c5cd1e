//! The file within a ZIP archive, and the limit on how far an archive may expand.

use std::fs::File;
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use flate2::CrcReader;
use flate2::bufread::DeflateDecoder;
use zip::{CompressionMethod, ZipArchive};

/// An archive may expand to so many times its size, and to [`FREE_BYTES`] in any case. Tables seldom compress by more than 50.
const RATIO_MAX: u64 = 200;
const FREE_BYTES: u64 = 64 << 20;

/// A file within an archive.
pub struct Member {
    /// Its path in the archive.
    pub name: String,
    /// Its size when it is unpacked. Reading fails if it has more.
    pub bytes: u64,
    packed: (u64, u64),
    method: CompressionMethod,
    checksum: u32,
}

fn invalid(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message)
}

/// Checks how far compressed data expands. The limit is the same for all formats.
///
/// # Errors
/// It expands past the limit.
pub fn check_expansion(packed_bytes: u64, bytes: u64) -> io::Result<()> {
    let bytes_max = FREE_BYTES.max(packed_bytes.saturating_mul(RATIO_MAX));
    match bytes > bytes_max {
        true => Err(invalid(format!(
            "it expands to more than {bytes_max} bytes, which is past the limit of {RATIO_MAX} times its size; if you trust it, unpack it first"
        ))),
        false => Ok(()),
    }
}

/// The files of an archive.
///
/// # Errors
/// It is no archive, is encrypted, or expands past the limit.
pub fn members(archive: &Path) -> io::Result<Vec<Member>> {
    let file = File::open(archive)?;
    let packed_bytes = file.metadata()?.len();
    let damaged = |error| invalid(format!("it is no whole ZIP archive: {error}"));
    let mut directory = ZipArchive::new(BufReader::new(file)).map_err(damaged)?;
    let (mut members, mut bytes) = (Vec::new(), 0_u64);
    for place in 0..directory.len() {
        let entry = directory.by_index_raw(place).map_err(damaged)?;
        bytes = bytes.saturating_add(entry.size());
        if entry.encrypted() {
            return Err(invalid("it is encrypted; unpack it first".to_owned()));
        }
        check_expansion(packed_bytes, bytes)?;
        if let Some(start) = entry.data_start().filter(|_| entry.is_file()) {
            let name = String::from_utf8_lossy(entry.name_raw()).into_owned();
            members.push(Member {
                name,
                bytes: entry.size(),
                packed: (start, entry.compressed_size()),
                method: entry.compression(),
                checksum: entry.crc32(),
            });
        }
    }
    Ok(members)
}

impl Member {
    /// Unpacks it while it is read. `archive` reads the archive's file.
    ///
    /// # Errors
    /// The archive cannot be read, or uses another method than deflate.
    pub fn open(
        &self,
        mut archive: impl Read + Seek + Send + 'static,
    ) -> io::Result<Box<dyn Read + Send>> {
        archive.seek(SeekFrom::Start(self.packed.0))?;
        let packed = BufReader::with_capacity(1 << 16, archive.take(self.packed.1));
        let unpacked: Box<dyn Read + Send> = match self.method {
            CompressionMethod::STORE => Box::new(packed),
            CompressionMethod::DEFLATE => Box::new(DeflateDecoder::new(packed)),
            other => {
                return Err(invalid(format!(
                    "`{}` is compressed with {other}; unpack it first",
                    self.name
                )));
            }
        };
        Ok(Box::new(Checked {
            unpacked: CrcReader::new(unpacked),
            left: self.bytes,
            checksum: self.checksum,
        }))
    }
}

/// Holds a member to the size and the checksum that the archive declares.
struct Checked {
    unpacked: CrcReader<Box<dyn Read + Send>>,
    left: u64,
    checksum: u32,
}

impl Read for Checked {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.unpacked.read(buffer)?;
        let is_end = count == 0 && !buffer.is_empty();
        self.left = self
            .left
            .checked_sub(count as u64)
            .ok_or_else(|| invalid("it expands to more than the archive declares".to_owned()))?;
        if is_end && (self.left > 0 || self.unpacked.crc().sum() != self.checksum) {
            return Err(invalid(
                "the archive is damaged: a checksum differs".to_owned(),
            ));
        }
        Ok(count)
    }
}

/// Splits `data.zip!people.csv` into the archive and the name within it, and `book.xlsx!People` likewise. Any other path is a file by itself.
#[must_use]
pub fn split(path: &Path) -> (PathBuf, Option<String>) {
    let text = path
        .to_str()
        .filter(|text| text.contains('!') && !path.exists())
        .unwrap_or_default();
    match text
        .match_indices('!')
        .map(|(at, _)| at)
        .find(|at| Path::new(&text[..*at]).is_file())
    {
        Some(at) => (
            text[..at].into(),
            Some(text[at + 1..].trim_start_matches('/').to_owned()),
        ),
        None => (path.to_owned(), None),
    }
}

/// The member of a name, or else the only one that holds data.
pub(crate) fn choose(archive: &Path, name: Option<&str>) -> io::Result<Member> {
    let mut all = members(archive)?;
    if all.iter().any(|it| it.name == "[Content_Types].xml") {
        return Err(invalid("it is a workbook; use `import xlsx`".to_owned()));
    }
    // macOS adds hidden files to archives.
    all.retain(|it| {
        !it.name.starts_with("__MACOSX/")
            && !it
                .name
                .rsplit('/')
                .next()
                .is_some_and(|own| own.starts_with('.'))
    });
    let is_data = |member: &Member| {
        [".csv", ".tsv", ".json", ".jsonl", ".ndjson", ".graphml"]
            .iter()
            .any(|end| member.name.to_ascii_lowercase().ends_with(end))
    };
    let is_wanted = |member: &Member| {
        name.map_or(all.len() == 1 || is_data(member), |name| {
            member.name == name
        })
    };
    match Vec::from_iter((0..all.len()).filter(|at| is_wanted(&all[*at])))[..] {
        [only] => Ok(all.swap_remove(only)),
        [] if all.is_empty() => Err(invalid("the archive is empty".to_owned())),
        _ => {
            let names = Vec::from_iter(all.iter().take(20).map(|it| it.name.as_str())).join(", ");
            Err(invalid(format!(
                "name one of the files in the archive, as in `data.zip!{}`; it has {names}",
                all[0].name
            )))
        }
    }
}
