//! Whether a table in hand, as `--output json` printed it, is the answer of a receipt.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use retrograph_engine::output::{NodeOutput, Output, PathOutput, RelationshipOutput, element_of};
use retrograph_graph::ids::{ElementId, NodeId};
use retrograph_graph::value::{Value, Vector};
use retrograph_ingest::json;
use retrograph_receipt::{Answer, Opening, RowOrder, Statement};
use retrograph_server::write_output;
use serde_json::{Map, Value as Json};

use crate::failure::{Failure, Kind};
use crate::{evidence, terminal};

type Row = Map<String, Json>;

/// Checks that the rows of a file hash to the root that a statement has.
pub fn check(path: &Path, statement: &Statement, opening: &Opening) -> Result<(), Failure> {
    let wrong =
        |reason: &str| Failure::new(format!("{} is not the answer: {reason}", path.display()));
    let rows = rows_of(path)?;
    if rows.len() as u64 != opening.rows {
        let count = terminal::count(rows.len() as u64, "row");
        return Err(wrong(&format!(
            "it has {count}, and the answer has {}",
            opening.rows
        )));
    }
    // An empty file names no columns; the statement commits to the number of rows.
    let Some(first) = rows.first() else {
        return Ok(());
    };
    // JSON does not tell vectors of 32 bits from those of 64.
    for reader in [Reader { narrows: false }, Reader { narrows: true }] {
        let mut answer = Answer::new(&opening.secret, statement.order, first.keys());
        for (number, row) in (1..).zip(&rows) {
            if !row.keys().eq(first.keys()) {
                return Err(wrong(&format!("row {number} has other columns")));
            }
            let out = answer.row();
            for (column, cell) in row {
                let unreadable = || {
                    wrong(&format!(
                        "`{column}` of row {number} is no value as queries print it"
                    ))
                };
                write_output(&reader.cell(cell).ok_or_else(unreadable)?, out);
            }
            answer.end_row();
        }
        if answer.finish().root == statement.answer {
            return Ok(());
        }
    }
    Err(wrong(match statement.order {
        RowOrder::Total => {
            "a value, the order of the rows, or a name or the order of the columns differs"
        }
        RowOrder::None => "a value, or a name or the order of the columns differs",
    }))
}

/// The objects of a file: one a line, or all in one array.
fn rows_of(path: &Path) -> Result<Vec<Row>, Failure> {
    let text = evidence::read_text(path)?;
    let no_object = |what: String| {
        let message = format!(
            "{what} of {} is no JSON object; only `--output json` keeps the types of values",
            path.display()
        );
        Failure::of(Kind::Usage, message)
    };
    let object = |json: Option<Json>| match json {
        Some(Json::Object(row)) => Some(row),
        _ => None,
    };
    if let Ok(Json::Array(rows)) = json::parse(text.as_bytes()) {
        let rows = (1..).zip(rows);
        return rows
            .map(|(at, row)| object(Some(row)).ok_or_else(|| no_object(format!("item {at}"))))
            .collect();
    }
    let lines = (1..)
        .zip(text.lines())
        .filter(|(_, line)| !line.trim().is_empty());
    lines
        .map(|(at, line)| {
            object(json::parse(line.as_bytes()).ok()).ok_or_else(|| no_object(format!("line {at}")))
        })
        .collect()
}

/// Reads what [`crate::json`] writes.
struct Reader {
    /// Whether vectors are taken to have 32 bits, if their components fit.
    narrows: bool,
}

impl Reader {
    /// The value of a cell, if it would be printed just so. Nothing in the cell is left unchecked then.
    fn cell(&self, cell: &Json) -> Option<Output> {
        let output = self.output(cell)?;
        (serde_json::to_value(crate::json::Json(&output)).ok()? == *cell).then_some(output)
    }

    fn output(&self, json: &Json) -> Option<Output> {
        let entries = |members: &Row| {
            let entries = members
                .iter()
                .map(|(key, json)| Some((key.as_str().into(), self.output(json)?)));
            entries.collect::<Option<_>>().map(Output::Map)
        };
        match json {
            Json::Array(items) => items
                .iter()
                .map(|item| self.output(item))
                .collect::<Option<_>>()
                .map(Output::List),
            Json::Object(members) if members.contains_key("$node") => {
                Some(Output::Node(self.node(json)?))
            }
            Json::Object(members) if members.contains_key("$relationship") => {
                Some(Output::Relationship(self.relationship(json)?))
            }
            Json::Object(members) if members.contains_key("$path") => {
                Some(Output::Path(self.path(json["$path"].as_array()?)?))
            }
            Json::Object(members) if members.contains_key("$map") => {
                entries(json["$map"].as_object()?)
            }
            Json::Object(members) if !members.keys().any(|key| key.starts_with('$')) => {
                entries(members)
            }
            plain => self.value(plain).map(Output::Value),
        }
    }

    fn value(&self, json: &Json) -> Option<Value> {
        let value = json::read(json).ok()?;
        if let (true, Value::Vector(vector)) = (self.narrows, &value)
            && let Vector::F64(wide) = &**vector
        {
            #[allow(
                clippy::cast_possible_truncation,
                reason = "it is used only if nothing is lost"
            )]
            let narrow: Vec<f32> = wide.iter().map(|item| *item as f32).collect();
            if narrow
                .iter()
                .zip(wide)
                .all(|(narrow, wide)| f64::from(*narrow).to_bits() == wide.to_bits())
            {
                return Some(Value::Vector(Arc::new(Vector::F32(narrow))));
            }
        }
        Some(value)
    }

    fn properties(&self, element: &Json) -> Option<BTreeMap<Arc<str>, Value>> {
        let members = element["properties"].as_object()?.iter();
        members
            .map(|(key, json)| Some((key.as_str().into(), self.value(json)?)))
            .collect()
    }

    fn node(&self, json: &Json) -> Option<NodeOutput> {
        let labels = json["labels"].as_array()?.iter();
        Some(NodeOutput {
            id: node_id(&json["$node"])?,
            labels: labels
                .map(|label| label.as_str().map(Arc::from))
                .collect::<Option<_>>()?,
            properties: self.properties(json)?,
        })
    }

    fn relationship(&self, json: &Json) -> Option<RelationshipOutput> {
        let ElementId::Relationship(id) = element_of(json["$relationship"].as_str()?)? else {
            return None;
        };
        Some(RelationshipOutput {
            id,
            type_name: json["type"].as_str()?.into(),
            start: node_id(&json["start"])?,
            end: node_id(&json["end"])?,
            properties: self.properties(json)?,
        })
    }

    fn path(&self, items: &[Json]) -> Option<PathOutput> {
        let nodes: Vec<_> = items
            .iter()
            .step_by(2)
            .map(|node| self.node(node))
            .collect::<Option<_>>()?;
        let steps = items
            .iter()
            .skip(1)
            .step_by(2)
            .zip(&nodes)
            .map(|(json, from)| {
                let relationship = self.relationship(json)?;
                let is_forward = relationship.start == from.id;
                Some((relationship, is_forward))
            });
        let relationships = steps.collect::<Option<_>>()?;
        Some(PathOutput {
            nodes,
            relationships,
        })
    }
}

fn node_id(json: &Json) -> Option<NodeId> {
    match element_of(json.as_str()?)? {
        ElementId::Node(id) => Some(id),
        ElementId::Relationship(_) => None,
    }
}
