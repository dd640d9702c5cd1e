//! Reads a set from a plain list or from a column of a CSV file. A message names a line, and never quotes it.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use retrograph_textfile::{Encoding, NAME_THE_ENCODING, decode};

use super::elements::Elements;
use crate::failure::Failure;

/// The largest file.
const FILE_BYTES_MAX: u64 = 1 << 30;

const DELIMITERS: [u8; 4] = *b",;\t|";

/// Adds the elements of a file.
pub fn read(
    path: &Path,
    encoding: Option<Encoding>,
    column: Option<&str>,
    elements: &mut Elements,
) -> Result<(), Failure> {
    let is_table = path.extension().is_some_and(|extension| {
        ["csv", "tsv"]
            .iter()
            .any(|table| extension.eq_ignore_ascii_case(table))
    });
    let added = bytes_of(path, encoding)
        .and_then(text_of)
        .and_then(|text| match column {
            Some(column) => add_column(&text, column, elements),
            None if is_table => {
                Err("this is a table, so name the column of your set with --column".to_owned())
            }
            None => add_lines(&text, elements),
        });
    added.map_err(|reason| Failure::new(format!("{}: {reason}", path.display())))
}

fn bytes_of(path: &Path, encoding: Option<Encoding>) -> Result<Vec<u8>, String> {
    let (file, mut bytes) = (
        File::open(path).map_err(|error| error.to_string())?,
        Vec::new(),
    );
    let is_small = file
        .metadata()
        .is_ok_and(|metadata| metadata.len() <= FILE_BYTES_MAX);
    // A pipe has no length beforehand.
    match is_small
        && decode(file, encoding)
            .and_then(|text| text.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
            .map_err(|error| error.to_string())? as u64
            <= FILE_BYTES_MAX
    {
        true => Ok(bytes),
        false => Err("the file has more than 1 GiB".to_owned()),
    }
}

/// The text, with line feeds between its lines.
fn text_of(bytes: Vec<u8>) -> Result<String, String> {
    if bytes.contains(&0) {
        return Err(format!(
            "this is not a text file in UTF-8; save it as text or CSV, or {NAME_THE_ENCODING}"
        ));
    }
    let text = String::from_utf8(bytes).map_err(|error| {
        let line = error.as_bytes()[..error.utf8_error().valid_up_to()]
            .split(|byte| *byte == b'\n')
            .count();
        format!("line {line} is not UTF-8; {NAME_THE_ENCODING}")
    })?;
    // Programs for DOS end a file with Ctrl-Z.
    let text = text.strip_suffix('\u{1a}').unwrap_or(&text);
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

fn add_lines(text: &str, elements: &mut Elements) -> Result<(), String> {
    let mut lines = (1..)
        .zip(text.lines())
        .filter(|(_, line)| !line.trim().is_empty());
    lines.try_for_each(|(number, line): (u64, _)| {
        elements
            .add(line)
            .map_err(|error| format!("line {number}: {error}"))
    })
}

fn add_column(text: &str, column: &str, elements: &mut Elements) -> Result<(), String> {
    // Excel may name the delimiter in a line of its own.
    let (text, skipped) = match text.split_once('\n') {
        Some((first, rest)) if first.len() == 5 && first.starts_with("sep=") => (rest, 1),
        _ => (text, 0),
    };
    let with_column = |delimiter| {
        let mut reader = csv::ReaderBuilder::new()
            .delimiter(delimiter)
            .flexible(true)
            .from_reader(text.as_bytes());
        let header = reader.headers().ok()?;
        let place = header
            .iter()
            .position(|name| name.trim().to_lowercase() == column.trim().to_lowercase())?;
        Some((header.len(), place, reader))
    };
    let found = DELIMITERS.into_iter().find_map(with_column);
    let (width, place, mut reader) =
        found.ok_or_else(|| format!("its first line names no column `{column}`"))?;
    for record in reader.records() {
        let record = record.map_err(|_| "it cannot be read as CSV")?;
        let line = record.position().map_or(0, csv::Position::line) + skipped;
        let added = match record.get(place) {
            _ if record.iter().all(|field| field.trim().is_empty()) => Ok(()),
            // An unclosed quote would swallow the following rows, and they would silently match nothing.
            _ if record.iter().any(|field| field.contains('\n')) => {
                Err("a field spans several lines, or a quote is not closed".to_owned())
            }
            Some(field) if record.len() == width => {
                elements.add(field).map_err(|error| error.to_string())
            }
            _ => Err(format!(
                "it has {} fields, and the header has {width}",
                record.len()
            )),
        };
        added.map_err(|reason| format!("line {line}: {reason}"))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use retrograph_psi::Rule;

    use super::*;

    fn spellings(name: &str, bytes: &[u8], column: Option<&str>) -> Result<String, String> {
        let (folder, mut elements) = (
            tempfile::tempdir().expect("a folder"),
            Elements::new(Rule::Exact),
        );
        std::fs::write(folder.path().join(name), bytes).expect("written");
        read(&folder.path().join(name), None, column, &mut elements)
            .map_err(|failure| failure.to_string())?;
        Ok(elements.finish().expect("not empty").1.concat().join("/"))
    }

    #[test]
    fn files_as_people_save_them_give_the_same_set() {
        let utf16 = Vec::from_iter(
            "\u{feff}007\r\nÅsa\r\n"
                .encode_utf16()
                .flat_map(u16::to_le_bytes),
        );
        for list in [
            "007\nÅsa".as_bytes(),
            "\u{feff}007\r\n\r\nÅsa\r\n007\r\n".as_bytes(),
            "Åsa\r007\r".as_bytes(),
            &utf16,
        ] {
            assert_eq!(spellings("a.txt", list, None).as_deref(), Ok("007/Åsa"));
        }
        for table in [
            "id\n007\nÅsa\n",
            "n,\"ID\"\r\n\"1,5\",007\r\n2,\"Åsa\"\r\n,\r\n",
            "sep=;\nid;n\n007;1,5\nÅsa;2\n",
            "\u{feff}id \tn\n007\t1\nÅsa\t2",
        ] {
            assert_eq!(
                spellings("a.csv", table.as_bytes(), Some("id")).as_deref(),
                Ok("007/Åsa")
            );
        }
    }

    #[test]
    fn a_refusal_names_the_cause_and_quotes_nothing() {
        let long = format!("a\n{}", "canary".repeat(200));
        for (name, bytes, column, cause) in [
            (
                "a.txt",
                &b"a\ncanary\xe5\n"[..],
                None,
                "line 2 is not UTF-8",
            ),
            (
                "a.txt",
                long.as_bytes(),
                None,
                "line 2: a selector has more than 1024 bytes",
            ),
            ("a.xlsx", b"PK\x03\x04\0canary", None, "not a text file"),
            ("a.csv", b"id\ncanary\n", None, "--column"),
            ("a.csv", b"canary,1\n", Some("id"), "names no column `id`"),
            (
                "a.csv",
                b"id,n\ncanary,1,2\n",
                Some("id"),
                "line 2: it has 3 fields",
            ),
            (
                "a.csv",
                b"id,n\na,\"1\ncanary,2\n",
                Some("id"),
                "line 2: a field spans",
            ),
        ] {
            let refusal = spellings(name, bytes, column).expect_err(cause);
            assert!(
                refusal.contains(cause) && !refusal.contains("canary"),
                "{refusal}"
            );
        }
    }
}
