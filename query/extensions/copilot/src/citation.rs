//! Citations. Each is one path, with the version and the receipt of the answer that it supports.
//!
//! ```text
//! <receipt id>@<version>/n:7,r:12,n:9
//! ```

use std::collections::{BTreeMap, HashSet};
use std::fmt;

use retrograph_engine::Output;
use retrograph_engine::output::{element_id, element_of};
use retrograph_graph::ids::{ElementId, Version};
use retrograph_graph::value::Value;
use retrograph_receipt::ReceiptId;
use retrograph_receipt::cbor::Writer;
use retrograph_server::write_output;

/// Nodes and relationships in turn.
pub(crate) type Path = Vec<ElementId>;

#[derive(PartialEq)]
pub(crate) struct Citation {
    pub receipt: ReceiptId,
    pub version: Version,
    pub path: Path,
}

impl fmt::Display for Citation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let elements = Vec::from_iter(self.path.iter().copied().map(element_id));
        write!(
            f,
            "{}@{}/{}",
            self.receipt,
            self.version,
            elements.join(",")
        )
    }
}

impl Citation {
    fn parse(text: &str) -> Option<Self> {
        let (receipt, rest) = text.trim().split_once('@')?;
        let (version, path) = rest.split_once('/')?;
        Some(Self {
            receipt: receipt.parse().ok()?,
            version: Version(version.parse().ok()?),
            path: path.split(',').map(element_of).collect::<Option<_>>()?,
        })
    }

    /// Reads the id of a citation, or its map, whose fields have to agree with the id.
    pub fn read(given: &Value) -> Option<Self> {
        match given {
            Value::String(id) => Self::parse(id),
            Value::Map(fields) => {
                let citation = Self::read(
                    fields
                        .get("id")
                        .filter(|id| matches!(id, Value::String(_)))?,
                )?;
                let agrees = citation
                    .fields()
                    .iter()
                    .all(|(name, value)| fields.get(*name).is_none_or(|given| given == value));
                agrees.then_some(citation)
            }
            _ => None,
        }
    }

    pub fn fields(&self) -> [(&'static str, Value); 4] {
        [
            ("id", Value::string(self.to_string())),
            ("elements", ids(&self.path)),
            ("version", Value::Int(self.version.0.cast_signed())),
            ("receipt", Value::string(self.receipt.to_string())),
        ]
    }
}

/// A list of element ids.
pub(crate) fn ids(elements: &[ElementId]) -> Value {
    Value::List(
        elements
            .iter()
            .map(|element| Value::string(element_id(*element)))
            .collect(),
    )
}

/// A row of a [query with evidence](crate::evidence).
pub(crate) struct Supported {
    /// The canonical bytes of its other columns.
    pub values: Vec<u8>,
    pub paths: Vec<Path>,
}

impl Supported {
    pub fn of(row: &[Output]) -> Self {
        let (mut values, mut paths) = (Writer::default(), Vec::new());
        if let Some((evidence, others)) = row.split_last() {
            others
                .iter()
                .for_each(|value| write_output(value, &mut values));
            gather(evidence, &mut paths);
        }
        Self {
            values: values.into_bytes(),
            paths,
        }
    }
}

/// Finds the paths in nested lists. Each is a list of the ids of its nodes, followed by those of its relationships.
fn gather(evidence: &Output, paths: &mut Vec<Path>) {
    let Output::List(items) = evidence else {
        return;
    };
    let element = |item: &Output| match item {
        Output::Value(Value::String(id)) => element_of(id),
        _ => None,
    };
    match items.iter().map(element).collect::<Option<Vec<_>>>() {
        Some(elements) if elements.is_empty() => {}
        Some(elements) => {
            let nodes = elements.len().div_ceil(2);
            paths.push(
                (0..elements.len())
                    .map(|place| elements[place / 2 + place % 2 * nodes])
                    .collect(),
            );
        }
        None => items.iter().for_each(|item| gather(item, paths)),
    }
}

/// Chooses few paths that support all rows, each with the numbers of its rows.
///
/// Equal rows need the paths of only one of them. That one is chosen which adds the fewest elements to those cited so far.
pub(crate) fn compact(rows: &[Supported]) -> Vec<(&Path, Vec<usize>)> {
    let mut equal: BTreeMap<&[u8], Vec<usize>> = BTreeMap::new();
    for (number, row) in rows.iter().enumerate() {
        equal.entry(&row.values).or_default().push(number);
    }
    let (mut cited, mut elements) = (
        BTreeMap::<&Path, Vec<usize>>::new(),
        HashSet::<ElementId>::new(),
    );
    for numbers in equal.into_values() {
        let alternatives = numbers.iter().map(|number| &rows[*number].paths);
        let chosen = alternatives.min_by_key(|paths| {
            (
                paths
                    .iter()
                    .flatten()
                    .filter(|it| !elements.contains(*it))
                    .count(),
                *paths,
            )
        });
        for path in chosen.into_iter().flatten() {
            elements.extend(path);
            let supported = cited.entry(path).or_default();
            if !supported.ends_with(&numbers) {
                supported.extend(&numbers);
            }
        }
    }
    let mut cited = Vec::from_iter(cited);
    cited.iter_mut().for_each(|(_, rows)| rows.sort_unstable());
    cited.sort_by_key(|(_, rows)| rows.first().copied());
    cited
}
