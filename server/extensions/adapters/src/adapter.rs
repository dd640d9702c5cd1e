//! The folder of an adapter: `adapter.toml`, and the files of Cypher that it names.

use std::io::Read;
use std::num::NonZeroU64;
use std::path::{Component, Path, PathBuf};

use retrograph_cypher::split_statements;
use retrograph_ingest::{Encoding, Input};
use serde::Deserialize;
use sha2::{Digest, Sha256};

use crate::deletion::DeletionsMax;
use crate::fields::Fields;
use crate::mapping::Mapping;
use crate::writer::Origin;
use crate::{AdapterError, of_file};

pub(crate) const MANIFEST: &str = "adapter.toml";

/// The largest manifest or mapping.
const TEXT_BYTES_MAX: u64 = 1 << 20;
const NAME_BYTES_MAX: usize = 100;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Manifest {
    name: String,
    setup: Option<PathBuf>,
    licence: Licence,
    #[serde(default)]
    limits: Limits,
    streams: Vec<StreamEntry>,
    #[serde(default)]
    expect: Vec<Expectation>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Limits {
    records_per_second: Option<NonZeroU64>,
    throughput_min: Option<u64>,
    #[serde(default)]
    rejects_max: u64,
    #[serde(default)]
    deletions_max: DeletionsMax,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StreamEntry {
    name: String,
    files: Option<PathBuf>,
    #[serde(default)]
    key: Vec<String>,
    #[serde(default)]
    flatten: bool,
    #[serde(default)]
    complete: bool,
    encoding: Option<String>,
    #[serde(default)]
    fields: Fields,
    mapping: PathBuf,
    deletion: Option<PathBuf>,
    listing: Option<PathBuf>,
}

/// Under which terms the data may be used, as its provider declares.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Licence {
    /// An SPDX expression.
    pub spdx: String,
    /// Where the terms are, or what they say.
    pub terms: String,
    /// Whom to credit.
    pub attribution: String,
}

/// What a query returns after the fixtures are loaded.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    /// The query.
    pub query: String,
    /// Its rows, in order.
    pub rows: Vec<Vec<serde_json::Value>>,
}

pub(crate) struct Stream {
    pub files: Option<PathBuf>,
    /// Whether each input has all records, so that the others are deleted.
    pub is_complete: bool,
    pub encoding: Option<Encoding>,
    pub mapping: Mapping,
}

/// An adapter that has been read and checked.
pub struct Adapter {
    /// Its name.
    pub name: String,
    /// The licence of its data.
    pub licence: Licence,
    /// The most records that it writes in a second.
    pub records_per_second: Option<NonZeroU64>,
    /// The fewest records that it must handle in a second without that limit.
    pub throughput_min: Option<u64>,
    /// How many rejects a run passes over.
    pub rejects_max: u64,
    /// How many records a run deletes because an input lacks them.
    pub deletions_max: DeletionsMax,
    /// What its fixtures give.
    pub expectations: Vec<Expectation>,
    /// The SHA-256 of its manifest and mappings.
    pub digest: String,
    /// The folder of its fixtures.
    pub fixtures: PathBuf,
    pub(crate) setup: String,
    pub(crate) streams: Vec<Stream>,
}

impl Adapter {
    /// Reads a folder.
    ///
    /// # Errors
    /// A file is missing or wrong, or lies outside of the folder.
    pub fn read(folder: &Path) -> Result<Self, AdapterError> {
        let root = folder.canonicalize().map_err(of_file(folder))?;
        let wrong = |message: String| {
            AdapterError::Invalid(format!("{}: {message}", folder.join(MANIFEST).display()))
        };
        let mut digest = Sha256::new();
        let mut read = |name: &Path| {
            let path = folder.join(name);
            if !path
                .canonicalize()
                .map_err(of_file(&path))?
                .starts_with(&root)
            {
                return Err(wrong(format!(
                    "`{}` lies outside of the adapter's folder",
                    name.display()
                )));
            }
            let mut text = String::new();
            Input::open(&path, None)
                .and_then(|input| input.take(TEXT_BYTES_MAX + 1).read_to_string(&mut text))
                .map_err(of_file(&path))?;
            digest.update(Sha256::digest(&text));
            match text.len() as u64 > TEXT_BYTES_MAX {
                true => Err(wrong(format!(
                    "`{}` has more than {TEXT_BYTES_MAX} bytes",
                    name.display()
                ))),
                false => Ok(text.replace("\r\n", "\n").replace('\r', "\n")),
            }
        };
        let manifest: Manifest = toml::from_str(&read(Path::new(MANIFEST))?)
            .map_err(|error| wrong(error.to_string()))?;
        manifest.check().map_err(wrong)?;
        let setup = manifest
            .setup
            .as_deref()
            .map(&mut read)
            .transpose()?
            .unwrap_or_default();
        let mut streams = Vec::new();
        for entry in manifest.streams {
            let script = read(&entry.mapping)?;
            if split_statements(&script).is_empty() {
                return Err(wrong(format!(
                    "`{}` has no statement",
                    entry.mapping.display()
                )));
            }
            let mut mapping = Mapping::new(entry.name, entry.key, &script);
            (mapping.flattens, mapping.fields) = (entry.flatten, entry.fields);
            mapping.delete_with(
                entry
                    .deletion
                    .as_deref()
                    .map(&mut read)
                    .transpose()?
                    .as_deref(),
                entry.listing.as_deref().map(&mut read).transpose()?,
            );
            streams.push(Stream {
                files: entry.files,
                is_complete: entry.complete,
                encoding: entry
                    .encoding
                    .as_deref()
                    .map(str::parse)
                    .transpose()
                    .map_err(wrong)?,
                mapping,
            });
        }
        let Limits {
            records_per_second,
            throughput_min,
            rejects_max,
            deletions_max,
        } = manifest.limits;
        let (digest, fixtures) = (hex::encode(digest.finalize()), folder.join("fixtures"));
        Ok(Self {
            name: manifest.name,
            licence: manifest.licence,
            records_per_second,
            throughput_min,
            rejects_max,
            deletions_max,
            expectations: manifest.expect,
            digest,
            fixtures,
            setup,
            streams,
        })
    }

    /// Reads the files of all streams in an encoding, whatever the manifest says.
    pub fn set_encoding(&mut self, encoding: Encoding) {
        for stream in &mut self.streams {
            stream.encoding = Some(encoding);
        }
    }

    pub(crate) fn origin(&self) -> Origin {
        Origin {
            feed: format!("adapter {}", self.name),
            licence: self.licence.recorded(),
        }
    }
}

impl Manifest {
    fn check(&self) -> Result<(), String> {
        if self.name.is_empty() || self.name.len() > NAME_BYTES_MAX {
            return Err(format!("`name` needs 1 to {NAME_BYTES_MAX} bytes"));
        }
        self.licence.expression()?;
        for (at, stream) in self.streams.iter().enumerate() {
            let mut parts = stream.files.iter().flat_map(|files| files.components());
            let problem = if self.streams[..at]
                .iter()
                .any(|other| other.name == stream.name)
            {
                "stands twice"
            } else if !parts.all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
                "names `files` outside of the folder of the input"
            } else if (stream.complete || stream.listing.is_some())
                && (stream.key.is_empty() || stream.deletion.is_none() || stream.listing.is_none())
            {
                "needs `key`, `listing` and `deletion` to delete what an input lacks"
            } else {
                continue;
            };
            return Err(format!("the stream `{}` {problem}", stream.name));
        }
        Ok(())
    }
}

impl Licence {
    /// The licences that are accepted unless the operator has a list: open ones that ask for no more than attribution.
    pub const OPEN: &str =
        "CC0-1.0 CC-BY-4.0 PDDL-1.0 ODC-By-1.0 CDLA-Permissive-2.0 OGL-UK-3.0 MIT Apache-2.0";

    fn expression(&self) -> Result<spdx::Expression, String> {
        spdx::Expression::parse(&self.spdx).map_err(|error| {
            format!(
                "`{}` is no SPDX expression: {}; write LicenseRef-NAME for terms of your own",
                self.spdx, error.reason
            )
        })
    }

    /// Checks that the data can be used under the licences of a list, in which `#` begins a comment.
    ///
    /// # Errors
    /// It cannot, or the terms or the attribution are not declared.
    pub fn check(&self, list: &str) -> Result<(), String> {
        let listed = Vec::from_iter(
            list.lines()
                .flat_map(|line| {
                    line.split('#')
                        .next()
                        .unwrap_or_default()
                        .split([' ', '\t', ','])
                })
                .filter(|it| !it.is_empty()),
        );
        if !self.expression()?.evaluate(|wanted| {
            listed
                .iter()
                .any(|it| it.eq_ignore_ascii_case(&wanted.license.to_string()))
        }) {
            return Err(format!(
                "`{}` is not on the list: {}",
                self.spdx,
                listed.join(", ")
            ));
        }
        match self.terms.trim().is_empty() || self.attribution.trim().is_empty() {
            true => Err("`terms` and `attribution` must not be empty".to_owned()),
            false => Ok(()),
        }
    }

    /// What is recorded as the activity of commits.
    fn recorded(&self) -> String {
        format!(
            "licence: {}; terms: {}; attribution: {}",
            self.spdx, self.terms, self.attribution
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expression_is_evaluated_against_the_list() {
        let is_accepted = |spdx: &str| {
            Licence {
                spdx: spdx.into(),
                terms: "t".into(),
                attribution: "a".into(),
            }
            .check("MIT, cc0-1.0 # ODbL-1.0\r\nLicenseRef-Partner")
            .is_ok()
        };
        assert!(
            [
                "CC0-1.0",
                "MIT AND CC0-1.0",
                "ODbL-1.0 OR MIT",
                "LicenseRef-Partner"
            ]
            .into_iter()
            .all(is_accepted)
        );
        assert!(
            ![
                "ODbL-1.0",
                "MIT AND ODbL-1.0",
                "LicenseRef-Other",
                "free to use",
                ""
            ]
            .into_iter()
            .any(is_accepted)
        );
    }
}
