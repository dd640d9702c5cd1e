//! A first adapter, guessed from a sample of records.

use std::collections::{BTreeMap, HashSet};
use std::fs;
use std::path::Path;
use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_ingest::Encoding;
use retrograph_ingest::records::{Record, flatten};

use crate::adapter::MANIFEST;
use crate::fields::FieldType;
use crate::files::Records;
use crate::mapping::{constraint, is_of_stream, mirror, pattern, quoted};
use crate::{AdapterError, of_file};

/// The largest sample, which is held in memory and copied as a fixture.
const SAMPLE_BYTES_MAX: usize = 32 << 20;

/// The last words of names of identifiers.
const ID_WORDS: [&str; 10] = [
    "id", "uid", "uuid", "guid", "key", "code", "number", "num", "no", "nr",
];

/// After these words, such a name describes a record and does not identify it.
const ATTRIBUTE_WORDS: [&str; 8] = [
    "zip", "post", "postal", "phone", "house", "country", "currency", "status",
];

/// A file of some records, and what the user says about them.
pub struct Sample<'s> {
    /// The file.
    pub path: &'s Path,
    /// Its encoding, unless that is UTF-8.
    pub encoding: Option<Encoding>,
    /// The label of the records' nodes. By default it follows from the name of the file.
    pub label: Option<&'s str>,
    /// The fields that identify a record. If there are none, a field that is named like an identifier is chosen.
    pub key: &'s [String],
}

/// The values of each field, by the number of their record. A record that lacks the field has no entry.
type Columns = BTreeMap<Arc<str>, BTreeMap<usize, Value>>;

/// Makes the folder of an adapter, and returns the fields of its key.
///
/// # Errors
/// The folder has an adapter already, or the sample is unreadable, too large or has no field that identifies its records.
pub fn scaffold(folder: &Path, given: &Sample<'_>) -> Result<Vec<String>, AdapterError> {
    let (sample, label) = (given.path, given.label);
    let (columns, count) = read(given)?;
    let key = match given.key {
        [] => guess_key(&columns, count).map(|name| vec![name.to_string()]),
        key => key
            .iter()
            .all(|name| columns.contains_key(name.as_str()))
            .then(|| key.to_vec()),
    };
    let key = key.ok_or_else(|| {
        AdapterError::Invalid(format!(
            "name the field that identifies a record with --key, or several fields as in --key a,b; the sample has {}",
            Vec::from_iter(columns.keys().take(30).map(|name| &**name)).join(", ")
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
    let key_at = |record| {
        Vec::from_iter(
            key.iter()
                .map(|name| columns[name.as_str()].get(&record).map(Value::to_string)),
        )
    };
    let nodes = HashSet::<_>::from_iter((0..count).map(key_at)).len();
    let references = references(&columns, &key);
    let mut settings = String::from_iter(
        given
            .encoding
            .map(|it| format!("encoding = {}\n", text(it.name()))),
    );
    settings += "# A value that its type would change is a reject. A run stops if a field is missing, unless its type ends with `?`.\n";
    for (name, values) in &columns {
        let is_converted = !key.iter().any(|it| *it == **name) && !references.contains(&name);
        let field_type = if is_converted {
            type_of(values)
        } else {
            FieldType::Any
        };
        let mark = if values.len() < count { "?" } else { "" };
        settings += &format!("{} = \"{}{mark}\"\n", field_key(name), field_type.name());
    }
    let manifest = format!(
        "name = {}\nsetup = \"setup.cypher\"\n\n# `adapter test` fails until the licence is declared.\n[licence]\nspdx = \"LicenseRef-Unknown\"\nterms = \"\"\nattribution = \"\"\n\n\
         [limits]\nrecords_per_second = 20000\nthroughput_min = 100\nrejects_max = 0\n\n\
         [[streams]]\nname = {}\nfiles = {}\nkey = [{}]\nflatten = true\nmapping = \"mapping.cypher\"\n{settings}\n[[expect]]\nquery = {}\nrows = [[{nodes}]]\n",
        text(&name),
        text(stream),
        text(&file),
        Vec::from_iter(key.iter().map(|name| text(name))).join(", "),
        text(&query)
    );
    let files = [
        (MANIFEST, manifest),
        ("setup.cypher", constraint(&label, &key) + ";\n"),
        ("mapping.cypher", mapping(&label, &key, &references)),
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
    Ok(key)
}

/// The key with which a stream of a manifest declares a field.
pub(crate) fn field_key(name: &str) -> String {
    let is_bare = !name.is_empty()
        && name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || it == '_');
    match is_bare {
        true => format!("fields.{name}"),
        false => format!("fields.{}", serde_json::Value::from(name)),
    }
}

fn read(given: &Sample<'_>) -> Result<(Columns, usize), AdapterError> {
    let sample = given.path;
    let mut records = Records::open(sample, given.encoding).map_err(of_file(sample))?;
    let (mut fields, mut count, mut bytes) = (Columns::new(), 0, 0);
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
        for (name, value) in flatten(&record) {
            fields.entry(name).or_default().insert(count - 1, value);
        }
    }
    match count {
        0 => Err(invalid("it has no records".to_owned())),
        _ => Ok((fields, count)),
    }
}

/// The words of a name in lower case, such as `order` and `id` for `OrderID`.
fn words(name: &str) -> Vec<String> {
    let letters = Vec::from_iter(name.chars());
    let runs = letters.chunk_by(|one, next| {
        one.is_alphanumeric()
            && next.is_alphanumeric()
            && !(one.is_lowercase() && next.is_uppercase())
    });
    let words = runs.filter(|run| run[0].is_alphanumeric());
    words
        .map(|run| String::from_iter(run).to_lowercase())
        .collect()
}

/// The values of a field that are not null, as texts.
fn texts(values: &BTreeMap<usize, Value>) -> impl Iterator<Item = String> {
    values
        .values()
        .filter(|value| !value.is_null())
        .map(Value::to_string)
}

/// The field that is named like an identifier, if its values are unique. Any field can be unique in a sample by chance, so the
/// name decides: a name such as `id`, or else the only name such as `order_id`.
fn guess_key(columns: &Columns, count: usize) -> Option<&Arc<str>> {
    let is_identifier = |name: &&Arc<str>| match &words(name)[..] {
        [.., before, _] if ATTRIBUTE_WORDS.contains(&&**before) => false,
        [.., last] => ID_WORDS.contains(&&**last),
        [] => false,
    };
    let named = Vec::from_iter(columns.keys().filter(is_identifier));
    let plain = ID_WORDS
        .iter()
        .find_map(|word| named.iter().find(|name| words(name) == [*word]));
    let name = *plain.or(named.first().filter(|_| named.len() == 1))?;
    let values = &columns[name];
    let has_lists = values.values().any(|value| matches!(value, Value::List(_)));
    (!has_lists && HashSet::<_>::from_iter(texts(values)).len() == count).then_some(name)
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

/// The type that all texts of a field have. Values that are no texts have a type already.
fn type_of(values: &BTreeMap<usize, Value>) -> FieldType {
    let has_text = values
        .values()
        .any(|value| matches!(value, Value::String(text) if !text.is_empty()));
    let fits =
        |it: &FieldType| has_text && values.values().all(|value| it.convert(value).is_some());
    FieldType::ALL
        .into_iter()
        .find(fits)
        .unwrap_or(FieldType::Any)
}

/// The fields whose values are all keys of other records.
fn references<'c>(columns: &'c Columns, key: &[String]) -> Vec<&'c Arc<str>> {
    let [key] = key else {
        return Vec::new();
    };
    let own = &columns[key.as_str()];
    let keys = HashSet::<_>::from_iter(texts(own));
    let is_number = |value: &Value| match value {
        Value::String(text) => text.parse::<f64>().is_ok(),
        other => matches!(other, Value::Int(_) | Value::Float(_)),
    };
    let refers = |(name, values): &(&Arc<str>, &BTreeMap<usize, Value>)| {
        // Small numbers are among the keys by chance, unless the name says otherwise.
        let may_refer =
            name.to_ascii_lowercase().ends_with("id") || !values.values().any(is_number);
        may_refer
            && texts(values).next().is_some()
            && !texts(values).eq(texts(own))
            && texts(values).all(|text| keys.contains(&text))
    };
    columns
        .iter()
        .filter(refers)
        .map(|(name, _)| name)
        .collect()
}

fn mapping(label: &str, key: &[String], references: &[&Arc<str>]) -> String {
    let mut script = format!(
        "// Each statement runs for each `record`. A value that has not changed is not written.\n{};\n",
        mirror(label, key)
    );
    let (node, label, key) = (pattern(label, key), quoted(label), quoted(&key[0]));
    for name in references {
        let field = quoted(name);
        let kind = quoted(
            &name
                .to_ascii_lowercase()
                .trim_end_matches("_id")
                .to_uppercase(),
        );
        script += &format!(
            "\n// The values of this field are keys of other records.\nMATCH {node}-[old:{kind}]->(other)\nWHERE record.{field} IS NULL OR other.{key} <> record.{field}\n\
             CALL graph.blame(old) YIELD commit\nWITH old WHERE commit IS NULL OR {}\nDELETE old;\n\
             MATCH {node}\nWHERE record.{field} IS NOT NULL\nMERGE (other:{label} {{{key}: record.{field}}})\nMERGE (n)-[:{kind}]->(other);\n",
            is_of_stream("commit")
        );
    }
    script
}
