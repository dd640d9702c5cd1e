//! A first adapter, guessed from a sample of records.

use std::collections::{BTreeMap, HashSet};
use std::fs;
use std::path::Path;
use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_ingest::parse_text;
use retrograph_ingest::records::{Record, flatten};

use crate::adapter::MANIFEST;
use crate::files::Records;
use crate::mapping::{constraint, pattern, quoted};
use crate::{AdapterError, of_file};

/// The largest sample, which is held in memory and copied as a fixture.
const SAMPLE_BYTES_MAX: usize = 32 << 20;

/// The values of each field that are not null, as texts.
type Fields = BTreeMap<Arc<str>, Vec<String>>;

/// Makes the folder of an adapter, and returns the field that it takes for the key.
///
/// # Errors
/// The folder has an adapter already, or the sample is unreadable, too large or has no field that identifies its records.
pub fn scaffold(
    folder: &Path,
    sample: &Path,
    label: Option<&str>,
    key: Option<&str>,
) -> Result<String, AdapterError> {
    let (fields, count) = read(sample)?;
    let key = match key {
        Some(key) => fields.keys().find(|name| ***name == *key),
        None => guess_key(&fields, count),
    };
    let names = || Vec::from_iter(fields.keys().take(30).map(|name| &**name)).join(", ");
    let key = key.ok_or_else(|| {
        AdapterError::Invalid(format!(
            "name the field that identifies a record with --key; the sample has {}",
            names()
        ))
    })?;
    let name_of = |path: &Path| {
        path.file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned()
    };
    let file = name_of(sample);
    let stream = file
        .split('.')
        .next()
        .filter(|stem| !stem.is_empty())
        .unwrap_or("records");
    let label = label.map_or_else(|| label_of(stream), str::to_owned);
    let name = name_of(&std::path::absolute(folder).map_err(of_file(folder))?);
    let text = |text: &str| toml::Value::from(text).to_string();
    let query = format!("MATCH (n:{}) RETURN count(n) AS nodes", quoted(&label));
    let nodes = HashSet::<&String>::from_iter(&fields[key]).len();
    let manifest = format!(
        "name = {}\nsetup = \"setup.cypher\"\n\n# `adapter test` fails until the licence is declared.\n[licence]\nspdx = \"LicenseRef-Unknown\"\nterms = \"\"\nattribution = \"\"\n\n\
         [limits]\nrecords_per_second = 20000\nthroughput_min = 100\nrejects_max = 0\n\n\
         [[streams]]\nname = {}\nfiles = {}\nkey = [{}]\nflatten = true\nmapping = \"mapping.cypher\"\n\n[[expect]]\nquery = {}\nrows = [[{nodes}]]\n",
        text(&name),
        text(stream),
        text(&file),
        text(key),
        text(&query)
    );
    let files = [
        (MANIFEST, manifest),
        (
            "setup.cypher",
            constraint(&label, &[key.to_string()]) + ";\n",
        ),
        ("mapping.cypher", mapping(&label, key, &fields)),
    ];
    let (fixtures, fixture) = (folder.join("fixtures"), folder.join("fixtures").join(&file));
    if let Some((name, _)) = files.iter().find(|(name, _)| folder.join(name).exists()) {
        return Err(AdapterError::Invalid(format!(
            "{} exists already",
            folder.join(name).display()
        )));
    }
    fs::create_dir_all(&fixtures).map_err(of_file(&fixtures))?;
    if !fixture.exists() {
        fs::read(sample)
            .and_then(|bytes| fs::write(&fixture, bytes))
            .map_err(of_file(&fixture))?;
    }
    for (name, text) in files {
        fs::write(folder.join(name), text).map_err(of_file(&folder.join(name)))?;
    }
    Ok(key.to_string())
}

fn read(sample: &Path) -> Result<(Fields, usize), AdapterError> {
    let (mut records, mut fields, mut count, mut bytes) = (
        Records::open(sample).map_err(of_file(sample))?,
        Fields::new(),
        0,
        0,
    );
    let invalid = |reason: String| AdapterError::Invalid(format!("{}: {reason}", sample.display()));
    while let Some(Record { line, value }) = records.read().map_err(of_file(sample))? {
        let Value::Map(record) =
            value.map_err(|reason| invalid(format!("line {line}: {reason}")))?
        else {
            return Err(invalid(format!(
                "line {line}: a record must be a JSON object"
            )));
        };
        (count, bytes) = (count + 1, bytes + records.bytes());
        if bytes > SAMPLE_BYTES_MAX {
            return Err(invalid(format!(
                "a sample has at most {SAMPLE_BYTES_MAX} bytes; take its first records"
            )));
        }
        for (name, value) in flatten(&record)
            .into_iter()
            .filter(|(_, value)| !value.is_null())
        {
            // The mark keeps other values from being taken for texts that have to be converted.
            fields
                .entry(name)
                .or_default()
                .push(if let Value::String(text) = &value {
                    text.to_string()
                } else {
                    format!("\0{value}")
                });
        }
    }
    match count {
        0 => Err(invalid("it has no records".to_owned())),
        _ => Ok((fields, count)),
    }
}

/// A field that every record has, each with another value. Names like `id` come first, and short values before long ones.
fn guess_key(fields: &Fields, count: usize) -> Option<&Arc<str>> {
    let is_unique = |values: &[String]| {
        HashSet::<&String>::from_iter(values).len() == count
            && !values.iter().any(|value| value.starts_with("\0["))
    };
    let rank = |name: &str| {
        ["id", "key", "code", "number"]
            .iter()
            .position(|word| name.to_ascii_lowercase().ends_with(word))
            .unwrap_or(usize::MAX)
    };
    let candidates = fields.iter().filter(|(_, values)| is_unique(values));
    candidates
        .min_by_key(|(name, values)| {
            (
                !name.eq_ignore_ascii_case("id"),
                rank(name),
                values.iter().map(String::len).sum::<usize>(),
            )
        })
        .map(|(name, _)| name)
}

/// `LeiRecords` for `lei-records`.
fn label_of(stream: &str) -> String {
    let words = stream.split(|it: char| !it.is_alphanumeric());
    let label = String::from_iter(words.flat_map(|word| {
        word.chars()
            .take(1)
            .flat_map(char::to_uppercase)
            .chain(word.chars().skip(1))
    }));
    if label.starts_with(char::is_alphabetic) {
        label
    } else {
        "Record".to_owned()
    }
}

/// The function that gives a field of such texts its type.
fn conversion(values: &[String]) -> Option<&'static str> {
    let all = |test: &dyn Fn(&str) -> bool| values.iter().all(|text| test(text));
    let is_iso = |text: &str| matches!(text.as_bytes().get(4..8), Some([b'-', _, _, b'-']));
    if all(&|text| {
        text.parse::<i64>()
            .is_ok_and(|number| number.to_string() == text)
    }) {
        Some("toInteger")
    } else if all(&|text| is_iso(text) && text.len() == 10 && parse_text("date", text).is_ok()) {
        Some("date")
    } else {
        all(&|text| {
            is_iso(text)
                && text.as_bytes().get(10) == Some(&b'T')
                && parse_text("datetime", text).is_ok()
        })
        .then_some("datetime")
    }
}

fn mapping(label: &str, key: &Arc<str>, fields: &Fields) -> String {
    let keys = HashSet::<&String>::from_iter(&fields[key]);
    let (mut converted, mut references) = (String::new(), String::new());
    let node = pattern(label, &[key.to_string()]);
    for (name, values) in fields.iter().filter(|(name, _)| *name != key) {
        let (field, lower) = (quoted(name), name.to_ascii_lowercase());
        // Small numbers are among the keys by chance, unless the name says otherwise.
        let may_refer = lower.ends_with("id")
            || values
                .iter()
                .all(|value| value.trim_start_matches('\0').parse::<f64>().is_err());
        if may_refer && *values != fields[key] && values.iter().all(|value| keys.contains(value)) {
            let (kind, other) = (
                quoted(&lower.trim_end_matches("_id").to_uppercase()),
                format!(
                    "(other:{} {{{}: record.{field}}})",
                    quoted(label),
                    quoted(key)
                ),
            );
            references += &format!(
                "\n// The values of this field are keys of other records.\nMATCH {node}-[old:{kind}]->(other)\nWHERE record.{field} IS NULL OR other.{} <> record.{field}\nDELETE old;\n\
                 MATCH {node}\nWHERE record.{field} IS NOT NULL\nMERGE {other}\nMERGE (n)-[:{kind}]->(other);\n",
                quoted(key)
            );
        } else if let Some(function) = conversion(values) {
            converted += &format!(",\n  {field}: {function}(record.{field})");
        }
    }
    format!(
        "// Each statement runs for each `record`. A value that has not changed is not written.\nMERGE {node}\nSET n += record {{\n  .*{converted}\n}};\n{references}"
    )
}
