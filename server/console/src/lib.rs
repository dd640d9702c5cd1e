//! The files of the browser console, embedded in the program.
//!
//! The sources are in `web/`. The built files in `dist/` are committed, so that compiling the program needs no Node.js.

mod probes;

use std::io::Write as _;
use std::sync::OnceLock;

use flate2::Compression;
use flate2::write::GzEncoder;
use sha2::{Digest, Sha256};

pub use self::probes::is_probe;

/// The policy under which the console runs: it loads its own files, and sends requests to its own server only.
pub const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src 'self' data: blob:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// A file of the console.
#[derive(Debug)]
pub struct Asset {
    name: &'static str,
    /// Its media type.
    pub content_type: &'static str,
    /// Its content.
    pub bytes: &'static [u8],
    gzip: OnceLock<Option<Vec<u8>>>,
    tag: OnceLock<String>,
}

macro_rules! asset {
    ($name:literal, $content_type:literal) => {
        Asset {
            name: $name,
            content_type: concat!($content_type, "; charset=utf-8"),
            bytes: include_bytes!(concat!("../dist/", $name)),
            gzip: OnceLock::new(),
            tag: OnceLock::new(),
        }
    };
}

static ASSETS: [Asset; 6] = [
    asset!("index.html", "text/html"),
    asset!("app.js", "text/javascript"),
    asset!("vendor.js", "text/javascript"),
    asset!("app.css", "text/css"),
    asset!("favicon.svg", "image/svg+xml"),
    asset!("licenses.txt", "text/plain"),
];

impl Asset {
    /// The file with a name. The empty name is the page itself.
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        let name = if name.is_empty() { "index.html" } else { name };
        ASSETS.iter().find(|asset| asset.name == name)
    }

    /// The content in the gzip format. The first call compresses it, which blocks for tens of milliseconds.
    #[must_use]
    pub fn gzip(&self) -> Option<&[u8]> {
        let compress = || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
            encoder.write_all(self.bytes).ok()?;
            encoder.finish().ok()
        };
        self.gzip.get_or_init(compress).as_deref()
    }

    /// The entity tag. It is weak because it stands for both encodings.
    #[must_use]
    pub fn tag(&self) -> &str {
        let hash = || format!("W/\"{}\"", hex::encode(&Sha256::digest(self.bytes)[..12]));
        self.tag.get_or_init(hash)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_built_file_is_embedded() {
        let dist = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/dist")).expect("built");
        for entry in dist {
            let name = entry.expect("readable").file_name();
            assert!(Asset::named(&name.to_string_lossy()).is_some(), "{name:?}");
        }
    }
}
