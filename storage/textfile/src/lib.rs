//! Turns the bytes of a file into text.
//!
//! A byte order mark decides the encoding, and is removed. Without one, a file is UTF-8 unless the user names its encoding.

use std::fs::File;
use std::io::{self, BufReader, Chain, Cursor, Read};
use std::path::Path;
use std::str::FromStr;

use encoding_rs::UTF_8;
use encoding_rs_rw::{DecodingReader, MalformedError};

/// The remedy for a file that is not UTF-8, in commands that have the option.
pub const NAME_THE_ENCODING: &str = "name the encoding of the file with --encoding, such as --encoding windows-1252 or --encoding utf-16";

/// An encoding that the user has named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Encoding(&'static encoding_rs::Encoding);

impl Encoding {
    /// Its standard name.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.0.name()
    }
}

impl FromStr for Encoding {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let label = match &*name.to_ascii_lowercase() {
            "utf16" | "utf16le" => "utf-16le",
            "utf16be" => "utf-16be",
            "latin-1" => "latin1",
            _ => name,
        };
        let encoding = encoding_rs::Encoding::for_label_no_replacement(label.as_bytes());
        encoding.map(Self).ok_or_else(|| {
            format!("`{name}` is no known encoding; examples are utf-8, utf-16, windows-1252, iso-8859-2 and shift_jis")
        })
    }
}

/// The bytes of a file after its byte order mark.
type Unmarked<R> = Chain<Cursor<Vec<u8>>, R>;

enum Text<R> {
    Utf8(Unmarked<R>),
    Other(DecodingReader<BufReader<Unmarked<R>>>, Encoding),
}

impl<R: Read> Read for Text<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Utf8(bytes) => bytes.read(buffer),
            Self::Other(text, encoding) => text.read(buffer).map_err(|error| {
                match MalformedError::wrapped_in(&error) {
                    Some(_) => io::Error::other(format!(
                        "it has bytes that are not valid in {}, so it is damaged or has another encoding",
                        encoding.name()
                    )),
                    None => error,
                }
            }),
        }
    }
}

/// Reads bytes as UTF-8. Bytes that claim to be UTF-8 pass unchecked, so that their reader can say where they are wrong. Bytes that
/// are invalid in another encoding are an error of the read.
///
/// # Errors
/// The first bytes cannot be read.
pub fn decode<R: Read>(mut bytes: R, named: Option<Encoding>) -> io::Result<impl Read + use<R>> {
    let mut head = Vec::new();
    bytes.by_ref().take(3).read_to_end(&mut head)?;
    let (encoding, mark_bytes) =
        encoding_rs::Encoding::for_bom(&head).unwrap_or((named.map_or(UTF_8, |it| it.0), 0));
    let bytes = Cursor::new(head.split_off(mark_bytes)).chain(bytes);
    Ok(if encoding == UTF_8 {
        Text::Utf8(bytes)
    } else {
        let decoder = encoding.new_decoder_without_bom_handling();
        Text::Other(
            DecodingReader::new(BufReader::new(bytes), decoder),
            Encoding(encoding),
        )
    })
}

/// Reads a file of settings, keys or the like.
///
/// # Errors
/// The file cannot be read, or is not UTF-8 and has no byte order mark.
pub fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    io::read_to_string(decode(File::open(path)?, None)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_decides_and_otherwise_the_named_encoding_does() {
        for (bytes, name) in [
            ("ä€".as_bytes(), None),
            ("\u{feff}ä€".as_bytes(), None),
            ("\u{feff}ä€".as_bytes(), Some("latin1")),
            (b"\xFF\xFE\xE4\0\xAC\x20", None),
            (b"\xFE\xFF\0\xE4\x20\xAC", Some("utf-16")),
            (b"\xE4\0\xAC\x20", Some("utf16")),
            (b"\xE4\x80", Some("Windows-1252")),
        ] {
            let decoded = decode(bytes, name.map(|name| name.parse().unwrap())).unwrap();
            assert_eq!(io::read_to_string(decoded).unwrap(), "ä€", "{bytes:?}");
        }
        for name in [None, "utf-8".parse().ok()] {
            assert!(io::read_to_string(decode(&b"\xE4\x80"[..], name).unwrap()).is_err());
        }
    }

    #[test]
    fn invalid_bytes_are_an_error_in_every_encoding() {
        for (bytes, name) in [
            (&b"\xFF\xFEa\0\0\xD8b\0"[..], "UTF-16LE"),
            (b"\xFE\xFF\0a\0", "UTF-16BE"),
            (b"a\x81", "Shift_JIS"),
            (b"a\xAA", "windows-1253"),
        ] {
            let error = io::read_to_string(decode(bytes, name.parse().ok()).unwrap()).unwrap_err();
            assert!(error.to_string().contains(name), "{error}");
        }
    }
}
