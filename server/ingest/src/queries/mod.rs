//! The files that queries may read with `LOAD CSV` and `apoc.load.json`: those of an import folder, and those of listed hosts.

mod folder;
mod web;

use std::io;
use std::path::Path;
use std::sync::Arc;

use retrograph_engine::{CsvFile, CsvSource, JsonFile};
use retrograph_graph::value::Value;

pub use self::folder::ImportFolder;
pub use self::web::{Hosts, Web};
use crate::csv::reader::{Outcome, Reader, Record};
use crate::input::Input;
use crate::records::JsonRecords;

/// Where queries may read, and how strictly.
#[derive(Default)]
pub struct QueryFiles {
    /// For `file:` URLs.
    pub folder: Option<ImportFolder>,
    /// For `https:` URLs.
    pub web: Option<Web>,
    /// Whether the fields of a line beyond those of the header are ignored.
    pub ignores_extra_fields: bool,
    /// Whether `\"` within quotes is a quote.
    pub has_backslash_escapes: bool,
}

impl QueryFiles {
    fn open_with<T>(
        &self,
        url: &str,
        is_over: &dyn Fn() -> bool,
        open: impl Fn(&Path) -> io::Result<T>,
    ) -> Result<T, String> {
        let unreadable = |error: io::Error| format!("`{url}` cannot be read: {error}");
        // `data.zip!people.csv` names a file within an archive.
        let (whole, member) = match url.to_ascii_lowercase().rfind(".zip!") {
            Some(at) => url.split_at(at + ".zip".len()),
            None => (url, ""),
        };
        let within = |path: &Path| {
            let mut path = path.as_os_str().to_owned();
            path.push(member);
            // A file of that whole name would be opened in place of the archive, and nobody has checked where it leads.
            if !member.is_empty() && Path::new(&path).exists() {
                return Err(format!(
                    "`{url}` names both a file and a file within an archive; rename one of them"
                ));
            }
            open(Path::new(&path)).map_err(unreadable)
        };
        let scheme = whole
            .split_once(':')
            .map(|(scheme, _)| scheme.to_ascii_lowercase());
        match (scheme.as_deref(), &self.folder, &self.web) {
            (Some("file"), Some(folder), _) if !member.contains("..") => within(&folder.resolve(whole)?),
            (Some("file"), Some(_), _) => Err(format!("`{url}` leads out of the import folder")),
            (Some("file"), None, _) => Err("queries read files of an import folder only, and none is configured; name one with --import-dir".to_owned()),
            // The download is deleted once it is open.
            (Some("https" | "http"), _, Some(web)) if !member.contains("..") => within(web.download(whole, is_over)?.path()),
            (Some("https" | "http"), ..) => Err(format!("`{url}` is not read over a network, because the setting `import_hosts` does not list its host")),
            _ => Err(format!("`{url}` is no URL of a file; write file:///name.csv or https://host/name.csv")),
        }
    }
}

impl CsvSource for QueryFiles {
    fn open(
        &self,
        url: &str,
        terminator: u8,
        is_over: &dyn Fn() -> bool,
    ) -> Result<Box<dyn CsvFile>, String> {
        let input = self.open_with(url, is_over, |path| Input::open(path, None))?;
        let reader = Reader::new(input, terminator, Some(b'"'))
            .with_backslash_escapes(self.has_backslash_escapes);
        Ok(Box::new(OpenCsv {
            url: url.to_owned(),
            reader,
            record: Record::default(),
            can_go_on: false,
            ignores_extra_fields: self.ignores_extra_fields,
        }))
    }

    fn open_json(&self, url: &str, is_over: &dyn Fn() -> bool) -> Result<JsonFile, String> {
        let (mut records, url) = (
            self.open_with(url, is_over, |path| JsonRecords::open(path, None))?,
            url.to_owned(),
        );
        let mut next = move || -> Result<Option<Value>, String> {
            let record = records
                .read()
                .map_err(|error| format!("`{url}` cannot be read: {error}"))?;
            record
                .map(|record| {
                    record
                        .value
                        .map_err(|reason| format!("{url}:{}: {reason}", record.line))
                })
                .transpose()
        };
        Ok(Box::new(std::iter::from_fn(move || next().transpose())))
    }
}

struct OpenCsv {
    url: String,
    reader: Reader<Input>,
    record: Record,
    can_go_on: bool,
    ignores_extra_fields: bool,
}

impl CsvFile for OpenCsv {
    fn read(
        &mut self,
        fields: &mut Vec<Option<Arc<str>>>,
        is_over: &dyn Fn() -> bool,
    ) -> Result<Option<u64>, String> {
        let record = &mut self.record;
        self.can_go_on = false;
        let outcome = self
            .reader
            .skip_empty_lines(is_over)
            .and_then(|()| self.reader.read(record));
        match outcome.map_err(|error| format!("`{}` cannot be read: {error}", self.url))? {
            Outcome::End => Ok(None),
            Outcome::Malformed(bad) => {
                self.can_go_on = true;
                let hint = if bad.text.contains("\\\"") {
                    "; if a backslash escapes quotes, set `import_backslash_escapes`"
                } else {
                    ""
                };
                Err(format!(
                    "{}:{}:{}: {}{hint}",
                    self.url, bad.line, bad.column, bad.reason
                ))
            }
            Outcome::Record => {
                fields.clear();
                fields.extend((0..record.len()).map(|at| {
                    let text = record.field(at);
                    (!text.is_empty() || record.is_quoted(at)).then(|| Arc::from(text))
                }));
                Ok(Some(record.line))
            }
        }
    }

    fn can_go_on(&self) -> bool {
        self.can_go_on
    }

    fn ignores_extra_fields(&self) -> bool {
        self.ignores_extra_fields
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn no_link_with_the_name_of_an_archives_member_leads_out_of_the_folder() {
        let outer = tempfile::tempdir().unwrap();
        let (root, secret) = (outer.path().join("import"), outer.path().join("secret.csv"));
        std::fs::create_dir(&root).unwrap();
        std::fs::write(&secret, "1\n").unwrap();
        std::fs::write(root.join("a.zip"), "1\n").unwrap();
        std::os::unix::fs::symlink(&secret, root.join("a.zip!b.csv")).unwrap();
        std::os::unix::fs::symlink(outer.path(), root.join("a.zip!")).unwrap();
        let files = QueryFiles {
            folder: ImportFolder::new(&root).ok(),
            ..QueryFiles::default()
        };
        for url in ["file:///a.zip!b.csv", "file:///a.zip!/secret.csv"] {
            for refusal in [
                files.open(url, b',', &|| false).err(),
                files.open_json(url, &|| false).err(),
            ] {
                assert!(
                    refusal.as_ref().is_some_and(|it| it.contains("names both")),
                    "{url}: {refusal:?}"
                );
            }
        }
    }
}
